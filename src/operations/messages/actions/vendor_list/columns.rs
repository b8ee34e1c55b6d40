//! Interprets the cells of a vendor's list. Every vendor has its own layout, so columns are
//! recognised by their headings.

use super::times::SendTimes;
use crate::base::text::pattern::{captures, is_match};
use crate::spreadsheet::meaning::comparable;
use crate::spreadsheet::table::{Cell, Row, Sheet};

/// How many rows at the top of a sheet are searched for the headings.
pub(super) const TITLE_ROWS_MAX: usize = 20;

/// What a column holds.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Role {
    Id,
    Recipient,
    Result,
    /// Whether a second channel was tried, or its result.
    Fallback,
    /// Only says that the vendor took the request, however it ended.
    Receipt,
    /// A heading of our own export, which lists every ERROR and proves nothing.
    Ours,
}

impl Role {
    fn of(heading: &str) -> Option<Self> {
        let text = comparable(heading.split(['(', '[']).next()?);
        if text == "oncewardid" || text == "onceward참조번호" {
            Some(Self::Ours)
        } else if is_match!(
            r"^(문자|sms|lms)?(대체|전환|부달|재전송|재발송|2차|fallback|failover|resend)(발송|전송|문자|sms|lms|send|message|msg)*(결과|상태|여부|성공여부|result|status|state)?(코드|code)?$",
            &text
        ) {
            Some(Self::Fallback)
        } else if is_match!(
            r"(결과|상태|result|status|state|rslt)(코드|값|내용|메시지|code|name|message)?$|성공여부$",
            &text
        ) {
            Some(Self::Result)
        } else if is_match!(r"^(접수|요청|accepted|request(ed)?)(여부)?$", &text) {
            Some(Self::Receipt)
        } else if is_match!(
            r"^(c?msg|message|request|vendor|ref|메시지|요청|참조)(id|key|sid|ref|아이디|키|번호)$|^(sid|mid|ref|reference)$",
            &text
        ) {
            Some(Self::Id)
        } else {
            captures!(r"^(to|phone|mobile|recipient|receiver)(no|number)?$|^(수신자?|받는|전화|휴대폰)번호$|^수신자$", &text).map(|_| Self::Recipient)
        }
    }
}

/// What a row says. Of several rows for one message the greatest counts, because a fallback can
/// succeed after a failure.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Verdict {
    /// The vendor has the message, and reports nothing more.
    Accepted,
    Failed,
    Unclear,
    Succeeded,
}

impl Verdict {
    pub(super) fn of_word(text: &str) -> Self {
        let (word, remark) = text.split_once(['(', '[', ':']).unwrap_or((text, ""));
        let remark = comparable(remark);

        // A remark can reverse the word, as in "completed (failed)" or "failed (fallback
        // succeeded)".
        match Self::of_plain_word(word) {
            Self::Accepted
                if is_match!(
                    r"실패|미도착|결번|거부|fail|undelivered|notdelivered|rejected",
                    &remark
                ) =>
            {
                Self::Unclear
            }
            Self::Failed if is_match!(r"성공|succe", &remark) => Self::Unclear,
            verdict => verdict,
        }
    }

    fn of_plain_word(word: &str) -> Self {
        let text = comparable(word);
        if is_match!(
            r"^((발송|전송|수신|전달)?성공|(수신|전달)완료|도착|delivered|success(ful)?|succeeded|read)$",
            &text
        ) {
            Self::Succeeded
        } else if is_match!(
            r"^((발송|전송|수신|전달|접수)?실패|미도착|결번|수신거부|fail(ed|ure)?|undelivered|notdelivered|rejected)$",
            &text
        ) {
            Self::Failed
        } else if is_match!(
            r"^((발송|전송|접수|처리)?완료|접수(성공)?|발송|sent|accepted|completed?|ok)$",
            &text
        ) {
            Self::Accepted
        } else {
            Self::Unclear
        }
    }

    /// Combines the result cells of one row, such as a word and a code.
    pub(super) fn of_row(cells: &[Self]) -> Self {
        if !cells.contains(&Self::Failed) {
            cells.iter().copied().max().unwrap_or(Self::Unclear)
        } else if cells.contains(&Self::Succeeded) {
            Self::Unclear
        } else {
            Self::Failed
        }
    }
}

/// The layout of one sheet.
#[derive(Default)]
pub(super) struct Columns {
    /// Zero if the sheet has no headings.
    pub heading_row: u32,
    roles: Vec<(u32, Role)>,
    /// Columns that count the successes or the failures of a request.
    counts: Vec<(u32, Verdict)>,
    pub send_times: SendTimes,
}

impl Columns {
    /// Takes the row with the most recognised headings for the heading row. `result` is the heading
    /// of the result column, if the user has named it.
    pub(super) fn of(sheet: &Sheet, result: Option<&str>) -> Self {
        let role = |heading: &str| match result {
            Some(name) if comparable(name) == comparable(heading) => Some(Role::Result),
            _ => Role::of(heading).filter(|role| result.is_none() || *role != Role::Result),
        };

        let top = sheet
            .rows()
            .take(TITLE_ROWS_MAX)
            .take_while(|row| !row.cells.iter().any(|cell| cell.text.starts_with("ow-")));
        let candidates = top.map(|row| Self {
            heading_row: row.number,
            roles: row
                .cells
                .iter()
                .filter_map(|cell| Some((cell.column, role(cell.text)?)))
                .collect(),
            counts: row
                .cells
                .iter()
                .flat_map(|cell| counted(cell.text).map(|verdict| (cell.column, verdict)))
                .collect(),
            send_times: SendTimes::of(&row),
        });

        candidates
            .filter(|columns| !columns.roles.is_empty())
            .max_by_key(|columns| columns.roles.len())
            .unwrap_or_default()
    }

    /// Whether the row counts a request with this result. A column such as `success/failure` has a
    /// number for each.
    pub(super) fn counts(&self, row: &Row<'_>, verdict: Verdict) -> bool {
        self.counts
            .chunk_by(|one, other| one.0 == other.0)
            .any(|column| {
                let numbers = row.text_in(column[0].0).unwrap_or_default().split('/');
                column.iter().zip(numbers).any(|((_, counted), number)| {
                    *counted == verdict && is_match!("^ *0*[1-9]", number)
                })
            })
    }

    pub(super) fn has(&self, role: Role) -> bool {
        self.roles.iter().any(|(_, known)| *known == role)
    }

    pub(super) fn cells<'a>(&self, row: &Row<'a>, role: Role) -> Vec<&'a str> {
        row.cells
            .iter()
            .filter(|cell| self.roles.contains(&(cell.column, role)))
            .map(|cell| cell.text)
            .collect()
    }

    /// The cells of the columns whose headings are not understood.
    pub(super) fn other_cells<'a>(&self, row: &Row<'a>) -> impl Iterator<Item = &'a str> {
        row.cells
            .iter()
            .filter(|cell| self.roles.iter().all(|(column, _)| *column != cell.column))
            .map(|cell| cell.text)
    }

    /// The cells that may be message ids. Outside an id column, a short or numeric value could be a
    /// row number or an amount.
    pub(super) fn ids<'a>(&self, row: &Row<'a>) -> Vec<&'a str> {
        let is_id = |cell: &&Cell<'_>| {
            let is_distinctive = cell.text.len() >= 16
                && cell.text.is_ascii()
                && cell.text.contains(char::is_alphabetic);
            is_distinctive
                || cell.text.starts_with("ow-")
                || self.roles.contains(&(cell.column, Role::Id))
        };

        row.cells
            .iter()
            .filter(is_id)
            .map(|cell| {
                cell.text
                    .trim_start_matches(['=', '"', '\''])
                    .trim_end_matches(['"', '\0'])
            })
            .collect()
    }
}

/// What the numbers in a column count.
fn counted(heading: &str) -> impl Iterator<Item = Verdict> {
    let parts = heading
        .split(['(', '['])
        .next()
        .unwrap_or_default()
        .split('/');
    parts.map(|part| {
        let text = comparable(part);
        let word = ["건수", "수량", "건", "수", "count", "cnt", "s"]
            .iter()
            .filter_map(|unit| text.strip_suffix(unit));
        word.chain([text.as_str()])
            .map(Verdict::of_plain_word)
            .find(|verdict| *verdict != Verdict::Unclear)
            .unwrap_or(Verdict::Unclear)
    })
}

/// Whether a heading is that of a column that counts results.
pub(super) fn is_count(heading: &str) -> bool {
    counted(heading).any(|verdict| verdict != Verdict::Unclear)
}

/// Whether a cell of a fallback column says that there was none.
pub(super) fn is_no_fallback(text: &str) -> bool {
    is_match!(
        "^(|n|no|none|null|na|x|0|false|unused|없음|해당없음|미사용|미발송|미설정|안함|사용안함|아니[오요])$",
        &comparable(text)
    )
}

/// Whether a spreadsheet may have rounded an id. Excel keeps 15 digits of a number, and saves a
/// long one in scientific notation. The result may be another message's id.
pub(super) fn is_mangled(id: &str) -> bool {
    id.starts_with(|first: char| first.is_ascii_digit())
        && is_match!(r"^(\d([.,]\d+)?[Ee]\+\d+|\d{15}0+)$", id)
}

/// Whether the text could be a phone number that a spreadsheet has rounded, such as `8.2102E+11`.
pub(super) fn is_rounded_number(text: &str) -> bool {
    is_match!(r"^\d([.,]\d+)?[Ee]\+(0?[89]|1[0-2])$", text)
}

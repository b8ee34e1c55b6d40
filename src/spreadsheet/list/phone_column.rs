//! Chooses the sheet and the phone column of a mailing. Whenever the choice would be a guess, the
//! user has to make it.
//!
//! An empty or hidden column, or one with a heading such as `Staff phone`, needs `--column`. In a
//! file without headings, the numbers need a leading 0, a `+` or hyphens, so that they cannot be
//! ids.

use super::layout::{Column, Layout, is_chosen};
use super::mailing::Choices;
use crate::base::text::pattern::is_match;
use crate::base::text::remark::{Remark, remark};
use crate::model::recipient::Region;
use crate::model::remark_code;
use crate::spreadsheet::meaning::comparable;
use crate::spreadsheet::meaning::heading::Heading;
use crate::spreadsheet::table::Sheet;

/// What a column holds is judged from this many rows.
pub(super) const SAMPLE_ROWS: usize = 200;

/// The layouts of the sheets that have phone numbers. Fails if there is none.
pub(super) fn sheets_with_recipients(
    sheets: &[Sheet],
    region: Region,
) -> Result<Vec<Layout<'_>>, Remark> {
    let has_recipients = |layout: &Layout<'_>| {
        let columns = || layout.columns.values();
        !layout.candidates(false).is_empty()
            || columns().any(|column| column.heading == Some(Heading::Phone))
                && columns().any(|column| column.cells > 0)
    };

    let layouts = sheets
        .iter()
        .map(|sheet| Layout::of_first_rows(sheet, region, SAMPLE_ROWS));
    let layouts = Vec::from_iter(layouts.filter(has_recipients));

    if layouts.is_empty() {
        return Err(no_numbers());
    }
    Ok(layouts)
}

pub(super) fn choose_sheet<'a>(
    sheets: &'a [Sheet],
    name: Option<&str>,
    region: Region,
) -> Result<Layout<'a>, Remark> {
    let mut layouts = sheets_with_recipients(sheets, region)?;
    let names = layouts
        .iter()
        .map(|layout| layout.sheet.name.as_str())
        .collect::<Vec<_>>()
        .join(", ");

    // A CSV file has one sheet without a name.
    layouts.retain(|layout| names.is_empty() || is_chosen(layout.sheet, name));

    if layouts.len() != 1 {
        return Err(remark!(
            "CHOOSE_SHEET",
            "choose one of the sheets that have phone numbers: {names}",
            "전화번호가 있는 시트 중 하나를 지정해 주세요: {names}"
        ));
    }
    Ok(layouts.remove(0))
}

/// A sheet whose last row has the headings, and its phone column. Without that column, the row
/// could be an error message.
pub(super) fn only_headings<'a>(
    sheets: &'a [Sheet],
    choices: &Choices<'_>,
    region: Region,
) -> Option<(Layout<'a>, u32)> {
    let is_wanted = |sheet: &&Sheet| sheet.name.is_empty() || is_chosen(sheet, choices.sheet);
    let is_phone = |column: &Column<'_>| {
        let is_known = matches!(column.heading, Some(Heading::Phone | Heading::Recipient));
        column.title.is_some_and(|title| {
            // An error message can mention a phone too.
            is_known && title.split_whitespace().count() <= 3 && !title.contains(':')
                || is_vague_phone_heading(title)
                || choices
                    .column
                    .is_some_and(|name| comparable(name) == comparable(title))
        })
    };

    sheets.iter().filter(is_wanted).find_map(|sheet| {
        let layout = Layout::with_headings(sheet, sheet.rows().last(), region, 0);
        let column = layout.columns_where(is_phone).next()?;
        Some((layout, column))
    })
}

fn no_numbers() -> Remark {
    remark!(
        remark_code::NO_NUMBERS,
        "the file has no phone numbers",
        "파일에 전화번호가 없습니다"
    )
}

/// The only column that could hold the recipients, if its heading and its content both say that it
/// does.
pub(super) fn detect(layout: &Layout<'_>) -> Result<u32, Remark> {
    let having = |test: fn(&Column<'_>) -> bool| {
        let found = layout.columns_where(test);
        Vec::from_iter(found.filter(|index| !layout.ignored.contains(index)))
    };
    let filled = having(competes);
    let empty = having(|column| column.heading == Some(Heading::Phone) && column.numbers == 0);

    // An empty "home phone" leaves no doubt about a filled "mobile". An empty "phone" does about a
    // filled "guardian's phone".
    let is_certain = |index: &u32| {
        let column = &layout.columns[index];
        agrees(column)
            && !layout.sheet.hides_column(*index)
            && (empty.is_empty() || column.title.is_some_and(is_plain_phone_heading))
    };

    match (&filled[..], &empty[..]) {
        ([only], _) if is_certain(only) => Ok(*only),
        ([_, _, ..], _) => {
            let names = layout.describe_all(&filled);
            Err(remark!(
                "SEVERAL_PHONE_COLUMNS",
                "several columns have phone numbers: {names}. Choose the phone column",
                "전화번호가 있는 열이 여러 개입니다: {names}. 전화번호 열을 지정해 주세요"
            ))
        }
        (_, [first, ..]) => {
            let name = layout.describe(*first);
            let is_empty = layout.columns[first].cells == 0;
            let (english, korean) = if is_empty {
                ("is empty", "비어 있습니다")
            } else {
                ("has no phone numbers", "전화번호가 아닙니다")
            };
            Err(remark!(
                remark_code::NO_NUMBERS,
                "the phone column {name} {english}. Fill it in, or choose another phone column",
                "전화번호 열 {name}이(가) {korean}. 번호를 채우거나 다른 전화번호 열을 지정해 주세요"
            ))
        }
        (_, []) => {
            let possible = if filled.is_empty() {
                layout.candidates(false)
            } else {
                filled
            };
            let names = layout.describe_all(&possible);
            Err(if names.is_empty() {
                no_numbers()
            } else {
                remark!(
                    "UNCERTAIN_PHONE_COLUMN",
                    "it is not certain that the recipients are in column {names}. If they are, choose it as the phone column",
                    "{names} 열이 받는 사람의 번호인지 확실하지 않습니다. 맞다면 전화번호 열로 지정해 주세요"
                )
            })
        }
    }
}

/// Whether somebody could mean this column. A few numbers among remarks, and ids under a heading
/// that says so, do not count.
fn competes(column: &Column<'_>) -> bool {
    match column.heading {
        _ if column.is_toll_free() => false,
        Some(Heading::Phone | Heading::Recipient) => column.numbers > 0,
        _ if column.title.is_some_and(is_vague_phone_heading) && column.certain_phones > 0 => true,
        _ if column.title.is_some_and(is_id_heading) => {
            column.certain_phones > 0 && 2 * column.certain_phones >= column.cells
        }
        _ => column.phones_without_words > 0 && 2 * column.phones_without_words >= column.cells,
    }
}

/// Whether a column's heading and its content both say that it has the recipients' numbers.
fn agrees(column: &Column<'_>) -> bool {
    let is_written_as_phones = column.certain_phones > 0 && column.certain_phones == column.phones;
    match (column.title, column.heading) {
        (None, _) => is_written_as_phones,
        (Some(title), _) if is_about_somebody_else(title) => false,
        (Some(_), Some(Heading::Phone)) => true,
        (Some(_), Some(Heading::Recipient)) => column.phones > 0,
        (Some(title), _) => is_vague_phone_heading(title) && is_written_as_phones,
    }
}

pub(super) fn is_plain_phone_heading(title: &str) -> bool {
    is_match!(
        "^(고객|환자|회원)?(휴대폰|휴대전화|핸드폰|전화|연락처|수신)(번호)?1?$|^(mobile|cell|phone|mobilephone|cellphone)(number|no)?1?$",
        &comparable(title)
    )
}

fn is_vague_phone_heading(title: &str) -> bool {
    is_match!(
        "^(번호|수신(인|처)|(문자)?받(는|을)(분|사람|곳|번호)|문자(번호)?|number|no|contact(number|no)?|sms(number)?|receiver|destination|(patient|customer|client|member)s?(mobile|cell|tel)(number|no)?)$",
        &comparable(title)
    )
}

fn is_id_heading(title: &str) -> bool {
    is_match!(
        "(번호|코드|아이디|사번|id|no|number|code)$",
        &comparable(title)
    )
}

fn is_about_somebody_else(title: &str) -> bool {
    is_match!(
        concat!(
            "담당|직원|사원|의사|원장|기사|지점|매장|병원|약국|업체|회사|대표|발신|회신|팩스|비상|추천|거부|간호|약사|이전|예전|변경전",
            "|staff|employee|manager|agent|doctor|driver|branch|store|clinic|office|company|sender|callback|fax|emergency|referr",
            "|pharmac|hospital|physician|nurse|provider|salesrep|vendor|^from|^old|previous|former"
        ),
        &comparable(title)
    )
}

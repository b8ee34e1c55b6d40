//! Checks every row of a file, and compares it with the batch. Only a few bytes per row stay in memory.

use std::collections::{BTreeMap, BTreeSet};

use ring::digest::{Context, SHA256};

use super::compose::Composer;
use super::key::RowKey;
use super::members::{Members, content_hash};
use super::report::Sample;
use super::{ListError, ListReport, RowRemark};
use crate::base::text::remark::remark;
use crate::config::Settings;
use crate::ingest::render;
use crate::ingest::table::Row;
use crate::model::content::MessageType;
use crate::model::message::{Class, Message};
use crate::operations::opt_outs::verdict;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::queue::limits::RecentTexts;

const ROWS_MAX: usize = 200_000;
const OPT_OUT_CHUNK: usize = 1_000;

#[derive(Clone, Copy)]
pub(super) struct Checked {
    pub(super) row: u32,
    pub(super) key: RowKey,
    pub(super) content: u64,
    pub(super) class: Class,
    pub(super) is_opted_out: bool,
    /// `[limits] same_text` will hold it because of a message that was already sent.
    pub(super) repeats_sent_text: bool,
    message_type: MessageType,
    bytes: usize,
}

pub(super) struct Plan<'a> {
    pub(super) composer: &'a Composer<'a>,
    pub(super) members: &'a Members,
    pub(super) settings: &'a Settings,
    pub(super) report: ListReport,
    pub(super) in_file: BTreeMap<RowKey, Checked>,
    /// The rows to queue, in the order of the file.
    pub(super) additions: Vec<Checked>,
    /// Covers the recipient and the final content of every row.
    pub(super) digest: Context,
}

impl<'a> Plan<'a> {
    pub(super) fn new(
        operator: &'a Operator,
        composer: &'a Composer<'a>,
        members: &'a Members,
        not_before_ms: Option<i64>,
    ) -> Result<Self, ListError> {
        if composer.mailing.rows().nth(ROWS_MAX).is_some() {
            return Err(ListError::Input(remark!(
                "TOO_MANY_ROWS",
                "the file has more than {ROWS_MAX} rows. Split it, and upload the parts under the same name",
                "파일이 {ROWS_MAX}행을 넘습니다. 파일을 나누어 같은 발송 이름으로 올려 주세요"
            )));
        }
        let report = ListReport { not_before_ms, ..ListReport::default() };
        let (in_file, additions) = Default::default();
        let mut plan = Self {
            composer,
            members,
            settings: &operator.settings,
            report,
            in_file,
            additions,
            digest: Context::new(&SHA256),
        };
        if let Some(row) = composer.mailing.sheet().overlong_rows.first() {
            return Err(remark!(
                "TOO_LONG",
                "row {row} is too long to read",
                "{row}행이 너무 길어 읽을 수 없습니다"
            )
            .into());
        }
        for row in composer.mailing.titles() {
            let remark =
                remark!("NOT_A_CUSTOMER", "the row is above the headings", "열 제목보다 위에 있는 행입니다");
            plan.report.leave_out(row.number, remark);
        }
        let mut rows = composer.mailing.rows().peekable();
        while rows.peek().is_some() {
            let unknown = rows.by_ref().take(OPT_OUT_CHUNK).filter_map(|row| plan.read(&row)).collect();
            plan.add(operator, unknown)?;
        }
        plan.leave_out_rekeyed_rows();
        plan.summarize();
        Ok(plan)
    }

    /// Counts a row, or returns it with its rendered message if its key is new.
    fn read(&mut self, row: &Row<'_>) -> Option<(Checked, Message)> {
        let result = self.check(row);
        if result.is_err() && self.composer.mailing.is_annotation(row) {
            let remark = remark!(
                "NOT_A_CUSTOMER",
                "the row is a heading, a comment or a total",
                "제목, 메모 또는 합계 행입니다"
            );
            self.report.leave_out(row.number, remark);
            return None;
        }
        self.report.rows += 1;
        let (checked, outgoing) = result.map_err(|problems| self.report.reject(problems)).ok()?;
        let key_cell = self.composer.key_column.and_then(|column| row.text_in(column)).unwrap_or_default();
        for part in [
            &outgoing.recipient,
            key_cell,
            &outgoing.payload,
            outgoing.class.as_str(),
            outgoing.destination.as_str(),
        ] {
            self.digest.update(part.as_bytes());
            self.digest.update(&[0]);
        }
        let first = *self.in_file.entry(checked.key).or_insert(checked);
        match self.members.get(&checked.key) {
            _ if first.row != checked.row => self.count_repeat(&first, &checked),
            None => return Some((checked, outgoing)),
            Some(known) if known.content.is_none_or(|content| content == checked.content) => {
                self.report.known.add(known)
            }
            Some(_) => {
                self.report.changed += 1;
                let remark = remark!(
                    "CHANGED",
                    "the text differs from the earlier upload. The earlier message stays as it is",
                    "전에 올린 내용과 다릅니다. 먼저 등록한 메시지가 그대로 유지됩니다"
                );
                self.report.leave_out(row.number, remark);
            }
        }
        None
    }

    fn check(&self, row: &Row<'_>) -> Result<(Checked, Message), Vec<RowRemark>> {
        let (key, input) = self.composer.compose(row)?;
        let rendered = render::checked(self.settings, &input)
            .map_err(|unfit| vec![RowRemark::from_reason(row.number, &unfit.reason)])?;
        let checked = Checked {
            row: row.number,
            key,
            content: content_hash(&input.payload),
            class: rendered.class,
            is_opted_out: false,
            repeats_sent_text: false,
            message_type: rendered.message_type,
            bytes: input.payload.len(),
        };
        Ok((checked, rendered.apply(input)))
    }

    fn count_repeat(&mut self, first: &Checked, repeat: &Checked) {
        let row = first.row;
        if first.content == repeat.content {
            self.report.repeated += 1;
            let remark = remark!("REPEATED", "the row repeats row {row}", "{row}행과 같아 한 번만 보냅니다");
            return self.report.leave_out(repeat.row, remark);
        }
        let remark = match self.composer.key_column {
            None => remark!(
                "COLLISION",
                "row {row} has the same number and a different text. Remove one, or choose a key column that tells them apart",
                "{row}행과 번호는 같고 내용이 다릅니다. 한 행을 지우거나 구분 열을 지정해 주세요"
            ),
            Some(_) => remark!(
                "COLLISION",
                "row {row} has the same number and key, and a different text. Remove one, or correct its key",
                "{row}행과 번호, 구분 값은 같고 내용이 다릅니다. 한 행을 지우거나 구분 값을 고쳐 주세요"
            ),
        };
        self.report.reject(vec![RowRemark::new(repeat.row, remark)]);
    }

    fn add(&mut self, operator: &Operator, rows: Vec<(Checked, Message)>) -> Result<(), Refusal> {
        let opted_out =
            verdict::opted_out(operator, &Vec::from_iter(rows.iter().map(|(_, message)| message)));
        if opted_out.len() != rows.len() {
            return Err(Refusal::try_again("the list of opt-outs cannot be read. See `onceward check`"));
        }
        let reader = operator.read()?;
        let recent = RecentTexts::around(&reader, self.settings, self.report.not_before_ms)?;
        for ((row, message), is_opted_out) in rows.into_iter().zip(opted_out) {
            let repeats_sent_text = recent.as_ref().map_or(Ok(false), |recent| recent.contains(&message))?;
            self.additions.push(Checked { is_opted_out, repeats_sent_text, ..row });
        }
        Ok(())
    }

    /// A corrected or reformatted key cell gives an old row a new key. So a customer gets a further message only if the file
    /// still has all of that customer's earlier rows.
    fn leave_out_rekeyed_rows(&mut self) {
        let missing = self.members.keys().filter(|key| !self.in_file.contains_key(key));
        let incomplete: BTreeSet<_> = missing.map(|key| key.recipient).collect();
        for rekeyed in self.additions.extract_if(.., |row| incomplete.contains(&row.key.recipient)) {
            self.report.changed += 1;
            let remark = remark!(
                "KEY_CHANGED",
                "this number was uploaded before with another key. To send a further message, keep the earlier row in the file",
                "전에 다른 구분 값으로 올린 번호입니다. 한 건 더 보내려면 이전 행도 파일에 남겨 주세요"
            );
            self.report.leave_out(rekeyed.row, remark);
        }
    }

    fn summarize(&mut self) {
        for row in &self.additions {
            if row.is_opted_out {
                self.report.opted_out += 1;
            } else {
                self.report.new += 1;
                *self.report.types.entry(row.message_type.as_str().to_owned()).or_default() += 1;
            }
        }
        let longest = self.to_send().min_by_key(|row| std::cmp::Reverse(row.bytes));
        let rows: BTreeSet<u32> = self.to_send().take(1).chain(longest).map(|row| row.row).collect();
        self.report.samples = rows.into_iter().map(|row| self.sample(row)).collect();
    }

    pub(super) fn to_send(&self) -> impl Iterator<Item = &Checked> {
        self.additions.iter().filter(|row| !row.is_opted_out)
    }

    pub(super) fn message(&self, row: u32) -> Message {
        let row = self.composer.mailing.sheet().rows_from(row).next().expect("the row was read before");
        self.composer.compose(&row).expect("the row was checked before").1
    }

    fn sample(&self, row: u32) -> Sample {
        let mut input = self.message(row);
        let outgoing = render::predict(self.settings, &mut input).apply(input);
        Sample {
            row,
            recipient: words::masked(&outgoing.recipient),
            texts: render::final_texts(self.settings, &outgoing),
        }
    }
}

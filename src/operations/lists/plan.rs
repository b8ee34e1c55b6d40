//! Checks every row of a file, and compares it with the batch. Only a few bytes per row stay in memory.

use std::collections::{BTreeMap, BTreeSet};

use ring::digest::{Context, SHA256};

use super::compose::Composer;
use super::doubts::{Doubt, Doubts};
use super::key::RowKey;
use super::members::{Known, Members, content_hash};
use super::report::Sample;
use super::schedule::{self, Timing};
use super::update::Update;
use super::{ListError, ListOptions, ListReport, RowRemark};
use crate::base::clock;
use crate::base::text::remark::{Remark, remark};
use crate::base::text::time;
use crate::config::Settings;
use crate::ingest::list::mailing;
use crate::ingest::render;
use crate::ingest::table::{Flaw, Row};
use crate::model::content::MessageType;
use crate::model::lifecycle::Status;
use crate::model::message::{Class, Message};
use crate::operations::opt_outs::verdict;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::queue::limits::RecentTexts;

const ROWS_MAX: usize = 200_000;
const OPT_OUT_CHUNK: usize = 1_000;
/// More rows than these after an empty one are a further part of the table.
const FOOTER_ROWS_MAX: usize = 3;

#[derive(Clone, Copy)]
pub(super) struct Checked {
    pub(super) row: u32,
    pub(super) key: RowKey,
    pub(super) content: u64,
    pub(super) class: Class,
    pub(super) timing: Timing,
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
    /// The numbers of the rows that are hidden, or excluded by another condition than the batch's. Their earlier messages stay as they are.
    pub(super) kept: BTreeMap<RowKey, u32>,
    pub(super) update: Option<Update>,
    pub(super) doubts: Doubts,
    /// Covers the recipient, the final content and the own times of every row.
    pub(super) digest: Context,
    pub(super) options: &'a ListOptions,
    pub(super) now_ms: i64,
}

impl<'a> Plan<'a> {
    pub(super) fn new(
        operator: &'a Operator,
        composer: &'a Composer<'a>,
        members: &'a Members,
        options: &'a ListOptions,
        update: Option<Update>,
    ) -> Result<Self, ListError> {
        if composer.mailing.rows().nth(ROWS_MAX).is_some() {
            return Err(ListError::Input(remark!(
                "TOO_MANY_ROWS",
                "the file has more than {ROWS_MAX} rows. Split it, and upload the parts under the same name",
                "파일이 {ROWS_MAX}행을 넘습니다. 파일을 나누어 같은 발송 이름으로 올려 주세요"
            )));
        }
        let Message { not_before_ms, expires_at_ms, .. } = composer.blank;
        let report = ListReport {
            not_before_ms: Some(not_before_ms).filter(|ms| *ms != 0),
            expires_at_ms,
            ..ListReport::default()
        };
        let (in_file, additions, kept, doubts) = Default::default();
        let mut plan = Self {
            composer,
            members,
            settings: &operator.settings,
            report,
            in_file,
            additions,
            kept,
            update,
            doubts,
            options,
            now_ms: clock::wall_ms(),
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
            plan.report.skip(row.number, remark);
        }
        let mut rows = composer.mailing.rows().peekable();
        while rows.peek().is_some() {
            let unknown = rows.by_ref().take(OPT_OUT_CHUNK).filter_map(|row| plan.read(&row)).collect();
            plan.add(operator, unknown)?;
        }
        for row in composer.mailing.sheet().hidden_rows() {
            plan.keep(&row, remark!("HIDDEN", "the row is hidden", "숨겨진 행입니다"));
        }
        plan.find_removed_rows();
        plan.leave_out_rekeyed_rows();
        plan.doubt_last_rows();
        plan.summarize();
        Ok(plan)
    }

    /// Counts a row that is no customer to send to. False for any other.
    fn skips(&mut self, row: &Row<'_>) -> bool {
        let (mailing, used) = (&self.composer.mailing, &self.composer.used);
        // A cell can exclude its row only if it is certain what the cell says.
        let is_certain = |column: &u32| {
            row.cell_in(*column).is_none_or(|cell| mailing::check_readable(cell).is_ok())
                && mailing.check_width(row, used).is_ok()
                && mailing.check_structure(row).is_ok()
        };
        let is_struck = |column: &u32| row.cell_in(*column).is_some_and(|cell| cell.is_struck);
        if used.iter().any(is_struck) {
            self.doubts.note(Doubt::Struck, row.number);
            self.report
                .skip(row.number, remark!("STRUCK", "the row is struck through", "취소선이 있는 행입니다"));
        } else if mailing.is_footer(row) {
            self.report.skip(row.number, not_a_customer());
        } else if let Some(column) = mailing.filter.excludes(row).filter(is_certain) {
            let name = mailing.describe(column);
            let remark = remark!(
                "EXCLUDED",
                "column {name} does not meet the condition",
                "{name} 열이 조건에 맞지 않습니다"
            );
            if self.update.as_ref().is_some_and(|update| update.removes_excluded_rows) {
                self.report.skip(row.number, remark);
            } else {
                self.keep(row, remark);
            }
        } else {
            return false;
        }
        true
    }

    fn keep(&mut self, row: &Row<'_>, remark: Remark) {
        self.report.skip(row.number, remark);
        let Some((key, known)) =
            self.composer.key_of(row).and_then(|key| Some((key, self.members.get(&key)?)))
        else {
            return;
        };
        self.kept.insert(key, row.number);
        if known.may_still_go() && !self.in_file.contains_key(&key) {
            self.doubts.note(Doubt::StaysQueued, row.number);
        }
    }

    /// Counts a row, or returns it with its rendered message if it is to be queued.
    fn read(&mut self, row: &Row<'_>) -> Option<(Checked, Message)> {
        if self.skips(row) {
            return None;
        }
        let result = self.check(row);
        if result.is_err() && self.composer.mailing.is_annotation(row) {
            self.report.skip(row.number, not_a_customer());
            return None;
        }
        self.report.rows += 1;
        let (checked, outgoing) = result.map_err(|problems| self.report.reject(problems)).ok()?;
        if self.composer.row_times.is_some() {
            let Timing { not_before_ms, expires_at_ms } = checked.timing;
            self.digest.update(
                format!("{not_before_ms} {expires_at_ms:?} {}", self.is_too_late(&checked)).as_bytes(),
            );
        }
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
        if self.members.get(&checked.key).is_none_or(|known| known.may_still_go() || known.may_return) {
            self.doubt_marks(row);
        }
        match self.members.get(&checked.key) {
            _ if first.row != checked.row => self.count_repeat(&first, &checked),
            None if self.is_too_late(&checked) => self.count_too_late(row.number),
            None => return Some((checked, outgoing)),
            Some(known) if self.update.is_some() => {
                return self.follow(checked, known).then_some((checked, outgoing));
            }
            Some(known) if known.may_return => {
                let remark = remark!(
                    "ROW_REMOVED",
                    "an update has removed this row, and only another update brings it back",
                    "전에 명단에서 빼서 취소한 행입니다. 다시 보내려면 ‘바뀐 내용 반영’을 선택해 주세요"
                );
                self.count_changed(row.number, remark);
            }
            Some(known) if !self.is_outdated(&checked, known) => self.report.known.add(known),
            Some(_) => {
                let remark = remark!(
                    "CHANGED",
                    "the row differs from the earlier upload. Without an update, the earlier message stays as it is",
                    "전에 올린 내용과 다릅니다. ‘바뀐 내용 반영’을 선택하지 않으면 먼저 등록한 메시지가 그대로 유지됩니다"
                );
                self.count_changed(row.number, remark);
            }
        }
        None
    }

    /// Whether the earlier message has another text, or is about another appointment.
    pub(super) fn is_outdated(&self, row: &Checked, known: &Known) -> bool {
        let has_own_times = self.composer.row_times.is_some();
        let has_moved = row.timing.expires_at_ms != known.timing.expires_at_ms
            && self.options.before.is_some()
            || known.is_changeable()
                && self.options.before.is_none()
                && !row.timing.is_like(known.timing, self.now_ms);
        let has_times = known.content.is_some() || known.timing.expires_at_ms.is_some();
        known.content.is_some_and(|content| content != row.content) || has_own_times && has_times && has_moved
    }

    pub(super) fn is_too_late(&self, row: &Checked) -> bool {
        self.composer.row_times.as_ref().is_some_and(|times| {
            row.timing.is_too_late(self.now_ms)
                || !times.catches_up() && schedule::has_passed(row.timing.not_before_ms, self.now_ms)
        })
    }

    pub(super) fn count_too_late(&mut self, row: u32) {
        self.report.too_late += 1;
        let remark = remark!(
            "TOO_LATE",
            "it is too late: the row's time has passed, or comes before its reminder",
            "예약 시각이 이미 지났거나 발송 시각보다 빨라 보내지 않습니다"
        );
        self.report.leave_out(row, remark);
    }

    pub(super) fn count_changed(&mut self, row: u32, remark: Remark) {
        self.report.changed += 1;
        self.report.leave_out(row, remark);
    }

    /// Notes what is odd about a row whose message will be queued or changed.
    pub(super) fn doubt(&mut self, checked: &Checked) {
        let (mailing, zone) = (&self.composer.mailing, &self.settings.agent.timezone);
        let row = self.row(checked.row);
        let time_ms = checked.timing.not_before_ms;
        let is_overdue = self.composer.row_times.is_some() && schedule::has_passed(time_ms, self.now_ms);
        let is_requested = !is_overdue && self.options.at.as_deref().is_some_and(time::names_its_hour);
        let doubts = [
            (Doubt::Short, mailing.is_short(&row)),
            (
                Doubt::Landline,
                mailing.number(&row, self.settings.agent.region).is_ok_and(|number| number.is_landline()),
            ),
            (Doubt::TimePassed, is_overdue),
            (
                Doubt::EarlyAppointment,
                self.options.before.is_some()
                    && checked
                        .timing
                        .expires_at_ms
                        .is_some_and(|ms| (1..7).contains(&clock::local(ms, zone).hour())),
            ),
            (
                Doubt::Night,
                checked.class != Class::Advertising
                    && !is_requested
                    && schedule::is_at_night(time_ms.max(self.now_ms), zone),
            ),
        ];
        doubts
            .into_iter()
            .filter(|(_, applies)| *applies)
            .for_each(|(doubt, _)| self.doubts.note(doubt, row.number));
    }

    /// Notes the marks on a row whose message will go, even if it was queued earlier.
    fn doubt_marks(&mut self, row: &Row<'_>) {
        if row.cells.iter().any(|cell| cell.is_struck || cell.flaw == Some(Flaw::PartlyStruck)) {
            self.doubts.note(Doubt::StruckElsewhere, row.number);
        }
        if self.composer.mailing.says_void(row, &self.composer.used) {
            self.doubts.note(Doubt::SaysVoid, row.number);
        }
        if self.composer.mailing.begins_like_footer(row) {
            self.doubts.note(Doubt::Footer, row.number);
        }
    }

    /// A few rows after the only empty one may be a footer in words that are not known.
    fn doubt_last_rows(&mut self) {
        let sheet = self.composer.mailing.sheet();
        let numbers: BTreeSet<u32> =
            self.composer.mailing.rows().chain(sheet.hidden_rows()).map(|row| row.number).collect();
        let mut after_gaps = numbers.iter().skip(1).filter(|number| !numbers.contains(&(**number - 1)));
        let (Some(first), None) = (after_gaps.next(), after_gaps.next()) else { return };
        if numbers.range(first..).count() <= FOOTER_ROWS_MAX {
            let rows = Vec::from_iter(self.to_send().map(|row| row.row).filter(|row| row >= first));
            rows.into_iter().for_each(|row| self.doubts.note(Doubt::AfterGap, row));
        }
    }

    fn check(&self, row: &Row<'_>) -> Result<(Checked, Message), Vec<RowRemark>> {
        let (key, input) = self.composer.compose(row)?;
        let rendered = render::checked(self.settings, &input)
            .map_err(|unfit| vec![self.composer.locate(row, &unfit.reason)])?;
        let checked = Checked {
            row: row.number,
            key,
            content: content_hash(&input.payload),
            class: rendered.class,
            timing: Timing { not_before_ms: input.not_before_ms, expires_at_ms: input.expires_at_ms },
            is_opted_out: false,
            repeats_sent_text: false,
            message_type: rendered.message_type,
            bytes: input.payload.len(),
        };
        Ok((checked, rendered.apply(input)))
    }

    fn count_repeat(&mut self, first: &Checked, repeat: &Checked) {
        let row = first.row;
        if (first.content, first.timing) == (repeat.content, repeat.timing) {
            self.report.repeated += 1;
            let remark = remark!("REPEATED", "the row repeats row {row}", "{row}행과 같아 한 번만 보냅니다");
            return self.report.leave_out(repeat.row, remark);
        }
        let remark = match self.composer.key_column {
            None => remark!(
                "COLLISION",
                "row {row} has the same number and a different text or time. Remove one, or choose a key column that tells them apart",
                "{row}행과 번호는 같고 내용이나 시각이 다릅니다. 한 행을 지우거나 구분 열을 지정해 주세요"
            ),
            Some(_) => remark!(
                "COLLISION",
                "row {row} has the same number and key, and a different text or time. Remove one, or correct its key",
                "{row}행과 번호, 구분 값은 같고 내용이나 시각이 다릅니다. 한 행을 지우거나 구분 값을 고쳐 주세요"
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
            let recent = recent.as_ref().filter(|_| self.composer.row_times.is_none());
            let repeats_sent_text = recent.map_or(Ok(false), |recent| recent.contains(&message))?;
            self.additions.push(Checked { is_opted_out, repeats_sent_text, ..row });
        }
        Ok(())
    }

    /// The earlier messages whose rows the file does not have.
    pub(super) fn missing(&self) -> impl Iterator<Item = (&'a RowKey, &'a Known)> {
        self.members.iter().filter(|(key, _)| !self.in_file.contains_key(key) && !self.kept.contains_key(key))
    }

    /// A corrected or reformatted key cell gives an old row a new key. So a customer gets a further message only if each of that
    /// customer's earlier rows is still in the file, was certainly never sent because an update has removed it, or is about an appointment
    /// that is past, or cancelled and at another time.
    fn leave_out_rekeyed_rows(&mut self) {
        let is_removed = |known: &Known| {
            !known.was_requested && (known.may_return || self.update.is_some() && known.is_changeable())
        };
        let is_past = |known: &Known| self.options.before.is_some() && known.timing.has_expired(self.now_ms);
        let missing: BTreeMap<RowKey, &Known> = self
            .missing()
            .filter(|(_, known)| !is_removed(known) && !is_past(known))
            .map(|(key, known)| (*key, known))
            .collect();
        let is_another_booking = |row: &Checked, known: &Known| {
            self.options.before.is_some()
                && known.status == Some(Status::Cancelled)
                && !known.was_requested
                && known.content.is_some()
                && known.timing.expires_at_ms != row.timing.expires_at_ms
        };
        let is_rekeyed = |row: &mut Checked| {
            missing.range(row.key.siblings()).any(|(_, known)| !is_another_booking(row, known))
        };
        for rekeyed in self.additions.extract_if(.., is_rekeyed) {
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
        for row in Vec::from_iter(self.to_send().copied()) {
            self.doubt(&row);
        }
        self.count_days();
        self.set_returning_rows_apart();
        self.report.left_out.sort_by_key(|remark| remark.row);
        for row in &self.additions {
            if row.is_opted_out {
                self.report.opted_out += 1;
            } else {
                self.report.new += 1;
                *self.report.types.entry(row.message_type.as_str().to_owned()).or_default() += 1;
            }
        }
        let new_texts = || self.to_change().chain(self.to_send());
        let longest = new_texts().min_by_key(|row| std::cmp::Reverse(row.bytes));
        let rows: BTreeSet<u32> =
            new_texts().take(1).chain(self.to_send().take(1)).chain(longest).map(|row| row.row).collect();
        self.report.samples = rows.into_iter().map(|row| self.sample(row)).collect();
    }

    fn count_days(&mut self) {
        if self.composer.row_times.is_none() {
            return;
        }
        let waiting = self.in_file.values().filter_map(|row| {
            let known = self.members.get(&row.key).filter(|known| known.is_changeable())?;
            if self.update.is_none() {
                Some(known.timing)
            } else {
                (!self.is_too_late(row)).then_some(row.timing)
            }
        });
        let kept = self
            .kept
            .keys()
            .filter(|key| !self.in_file.contains_key(key))
            .filter_map(|key| self.members.get(key));
        let kept = kept.filter(|known| known.is_changeable()).map(|known| known.timing);
        let mut days = BTreeMap::new();
        for timing in waiting.chain(kept).chain(self.to_send().map(|row| row.timing)) {
            let day =
                clock::local(timing.not_before_ms.max(self.now_ms), &self.settings.agent.timezone).date();
            *days.entry(day.to_string()).or_default() += 1;
        }
        self.report.days = days;
    }

    pub(super) fn to_send(&self) -> impl Iterator<Item = &Checked> {
        self.additions.iter().filter(|row| !row.is_opted_out)
    }

    /// The earlier messages that get a new text or time.
    pub(super) fn to_change(&self) -> impl Iterator<Item = &Checked> {
        self.update.iter().flat_map(|update| update.changed.iter().chain(&update.returning))
    }

    pub(super) fn row(&self, number: u32) -> Row<'a> {
        self.composer.mailing.sheet().rows_from(number).next().expect("the row was read before")
    }

    pub(super) fn message(&self, row: u32) -> Message {
        self.composer.compose(&self.row(row)).expect("the row was checked before").1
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

fn not_a_customer() -> Remark {
    remark!(
        "NOT_A_CUSTOMER",
        "the row is a heading, a comment, a total or a footer",
        "제목, 메모 또는 합계 행입니다"
    )
}

//! Checks every row of a file, and compares it with the batch. Only a few bytes per row stay in
//! memory.

mod rows;

use std::collections::{BTreeMap, BTreeSet};

use ring::digest::{Context, SHA256};

use super::appointments::Pairing;
use super::compose::Composer;
use super::doubts::Doubts;
use super::identity::Batch;
use super::key::RowKey;
use super::left_out::{self, LeftOut};
use super::members::{Known, Marks, Members};
use super::overlaps::Claims;
use super::schedule::{self, Appointment, Calendar, Timing};
use super::unreadable::Unreadable;
use super::update::Update;
use super::{ListError, ListOptions, ListReport};
use crate::base::clock;
use crate::base::text::remark::{Remark, remark};
use crate::config::Settings;
use crate::ingest::render;
use crate::model::content::MessageType;
use crate::model::mark;
use crate::model::message::{Class, Message};
use crate::operations::opt_outs::verdict;
use crate::operations::{Operator, Refusal};
use crate::policy::Policy;
use crate::spreadsheet::table::Row;
use crate::store::inbox::queue::limits::RecentTexts;

const ROWS_MAX: usize = 200_000;
const OPT_OUT_CHUNK: usize = 1_000;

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
    pub(super) appointment: Option<Appointment>,
    /// Its message is about another appointment.
    pub(super) has_moved: bool,
    pub(super) message_type: MessageType,
    pub(super) billed_parts: u32,
    pub(super) bytes: usize,
}

pub(super) struct Plan<'a> {
    pub(super) composer: &'a Composer<'a>,
    pub(super) members: &'a Members,
    pub(super) marks: &'a Marks,
    /// After a restore, which holds every new, moved and returning row.
    pub(super) may_lack_rows: bool,
    pub(super) restored_at_ms: Option<i64>,
    pub(super) settings: &'a Settings,
    pub(super) report: ListReport,
    pub(super) in_file: BTreeMap<RowKey, Checked>,
    /// The rows to queue, in the order of the file.
    pub(super) additions: Vec<Checked>,
    /// The numbers of the rows that are hidden, or excluded by another condition than the batch's.
    /// Their earlier messages stay as they are.
    pub(super) kept: BTreeMap<RowKey, u32>,
    pub(super) left_out: LeftOut,
    pub(super) update: Option<Update>,
    pub(super) doubts: Doubts,
    /// Empty unless the rows are appointments.
    pub(super) pairing: Pairing,
    pub(super) unreadable: Unreadable,
    pub(super) claims: Claims,
    pub(super) calendar: Calendar<'a>,
    /// Covers the recipient, the final content and the own times of every row.
    pub(super) digest: Context,
    pub(super) options: &'a ListOptions,
    pub(super) now_ms: i64,
    /// Only for a job that runs in the quiet hours: when they end.
    pub(super) quiet_until_ms: Option<i64>,
}

impl<'a> Plan<'a> {
    pub(super) fn new(
        operator: &'a Operator,
        composer: &'a Composer<'a>,
        batch: &'a Batch,
        options: &'a ListOptions,
        update: Option<Update>,
    ) -> Result<Self, ListError> {
        check_size(composer, options)?;
        let Message {
            not_before_ms,
            expires_at_ms,
            ..
        } = composer.blank;
        let report = ListReport {
            not_before_ms: Some(not_before_ms).filter(|ms| *ms != 0),
            expires_at_ms,
            skips_invalid: options.skip_invalid,
            cancels_related: options.cancel_related,
            ..ListReport::default()
        };
        let (in_file, additions, kept, doubts, pairing, unreadable, claims) = Default::default();
        let now_ms = clock::wall_ms();
        let quiet_until_ms = Policy::new(&operator.settings)
            .quiet_until(now_ms)
            .filter(|_| options.is_job);
        let mut plan = Self {
            composer,
            members: &batch.members,
            marks: &batch.marks,
            may_lack_rows: batch.may_lack_rows,
            restored_at_ms: batch.restored_at_ms,
            pairing,
            unreadable,
            claims,
            calendar: Calendar {
                zone: &operator.settings.agent.timezone,
                now_ms,
                batch: &batch.definition,
            },
            settings: &operator.settings,
            report,
            in_file,
            additions,
            kept,
            left_out: LeftOut::read(operator, &batch.definition)?,
            update,
            doubts,
            options,
            now_ms,
            quiet_until_ms,
            digest: Context::new(&SHA256),
        };
        if composer.has_appointments() {
            plan.pair_appointments();
            plan.kept.clone_from(&plan.pairing.unsure);
        }
        for row in composer.mailing.titles() {
            let remark = remark!(
                "NOT_A_CUSTOMER",
                "the row is above the headings",
                "열 제목보다 위에 있는 행입니다"
            );
            plan.report.skip(row.number, remark);
            plan.report.titles += 1;
        }
        let mut rows = composer.mailing.rows().peekable();
        while rows.peek().is_some() {
            let unknown = rows
                .by_ref()
                .take(OPT_OUT_CHUNK)
                .filter_map(|row| plan.read(&row))
                .collect();
            plan.add(operator, unknown)?;
        }
        for row in composer.mailing.sheet().hidden_rows() {
            plan.keep(
                &row,
                remark!("HIDDEN", "the row is hidden", "숨겨진 행입니다"),
            );
        }
        plan.find_removed_rows();
        plan.leave_out_rekeyed_rows();
        if !options.is_trial {
            plan.compare_with_other_batches(operator)?;
        }
        plan.doubt_last_rows();
        plan.summarize();
        plan.count_notes();
        Ok(plan)
    }

    /// Whether the earlier message has another text, or is about another appointment.
    pub(super) fn is_outdated(&self, row: &Checked, known: &Known) -> bool {
        let has_other_time = self.composer.row_times.is_some()
            && row.appointment.is_none()
            && known.is_changeable()
            && !row.timing.is_like(known.timing, self.now_ms);
        known.content.is_some_and(|content| content != row.content)
            || row.has_moved
            || has_other_time
    }

    pub(super) fn is_too_late(&self, row: &Checked) -> bool {
        self.composer.row_times.as_ref().is_some_and(|times| {
            row.timing.is_too_late(self.now_ms)
                || !times.catches_up()
                    && schedule::has_passed(row.timing.not_before_ms, self.now_ms)
        })
    }

    pub(super) fn count_too_late(&mut self, row: &Checked) {
        self.report.too_late += 1;
        if self.is_upcoming(row) {
            let remark = remark!(
                "TOO_LATE",
                "it is too late for a reminder, although the appointment is still ahead. Tell the customer in another way",
                "예약은 남아 있지만 알림을 보내기에는 늦었습니다. 고객에게 따로 알려 주세요"
            );
            self.report.leave_out_upcoming(row.row, remark);
        } else {
            let remark = remark!(
                "TOO_LATE",
                "it is too late: the row's time or its deadline has passed",
                "이미 지난 예약입니다"
            );
            self.report.leave_out(row.row, remark);
        }
    }

    pub(super) fn is_upcoming(&self, row: &Checked) -> bool {
        row.appointment
            .is_some_and(|appointment| self.calendar.is_ahead(mark::time(appointment.at)))
    }

    /// Counts a row under its message's state.
    pub(super) fn count_known(&mut self, row: &Checked, known: &Known) {
        self.report.known.add(known);
        if let Some(remark) = left_out::why_unreminded(known).filter(|_| self.is_upcoming(row)) {
            self.report.name_unreminded(row.row, remark);
        }
    }

    pub(super) fn count_changed(&mut self, row: u32, remark: Remark) {
        self.report.leave_out_changed(row, remark);
    }

    fn add(&mut self, operator: &Operator, rows: Vec<(Checked, Message)>) -> Result<(), ListError> {
        let opted_out = verdict::opted_out(
            operator,
            &Vec::from_iter(rows.iter().map(|(_, message)| message)),
        );
        if opted_out.len() != rows.len() {
            return Err(ListError::TryAgain(remark!(
                "OPT_OUTS",
                "the list of opt-outs cannot be read. See `onceward check`",
                "수신 거부 목록을 읽을 수 없어 등록하지 않았습니다. 서버 담당자에게 알려 주세요"
            )));
        }
        let reader = operator.read()?;
        let recent = RecentTexts::read(&reader, self.settings).map_err(Refusal::from)?;
        for ((row, message), is_opted_out) in rows.into_iter().zip(opted_out) {
            let repeats_sent_text = recent
                .as_ref()
                .map_or(Ok(false), |recent| recent.contains(&message))
                .map_err(Refusal::from)?;
            let billed_parts = match row.message_type {
                MessageType::Sms => render::final_texts(self.settings, &message)
                    .first()
                    .map_or(1, |text| text.segments),
                _ => 1,
            };
            self.additions.push(Checked {
                is_opted_out,
                repeats_sent_text,
                billed_parts,
                ..row
            });
        }
        Ok(())
    }

    /// The earlier messages whose rows the file does not have.
    pub(super) fn missing(&self) -> impl Iterator<Item = (&'a RowKey, &'a Known)> {
        self.members
            .iter()
            .filter(|(key, _)| !self.in_file.contains_key(key) && !self.kept.contains_key(key))
    }

    /// Those of them whose rows are not among the invalid ones either.
    pub(super) fn deleted(&self) -> impl Iterator<Item = (&'a RowKey, &'a Known)> {
        self.missing()
            .filter(|(key, known)| !self.may_be_invalid(**key, known))
    }

    pub(super) fn may_be_invalid(&self, key: RowKey, known: &Known) -> bool {
        self.unreadable
            .may_own(key, known, self.calendar.appointment_of(known))
    }

    /// A corrected or reformatted key cell gives an old row a new key. So a customer gets a further
    /// message only if each of that customer's earlier rows is still in the file, or was certainly
    /// never sent because an update has removed it.
    fn leave_out_rekeyed_rows(&mut self) {
        if self.composer.has_appointments() {
            return;
        }
        let is_removed = |key: RowKey, known: &Known| {
            !known.was_requested
                && (known.may_return
                    || self.update.is_some()
                        && known.is_changeable()
                        && !self.may_be_invalid(key, known))
        };
        let missing = BTreeSet::from_iter(
            self.missing()
                .filter(|(key, known)| !is_removed(**key, known))
                .map(|(key, _)| *key),
        );
        let is_rekeyed = |row: &mut Checked| missing.range(row.key.siblings()).next().is_some();
        for rekeyed in self.additions.extract_if(.., is_rekeyed) {
            let remark = remark!(
                "KEY_CHANGED",
                "this number was uploaded before with another key. To send a further message, keep the earlier row in the file",
                "전에 다른 구분 값으로 올린 번호입니다. 한 건 더 보내려면 이전 행도 파일에 남겨 주세요"
            );
            self.report.leave_out_changed(rekeyed.row, remark);
        }
    }

    pub(super) fn to_send(&self) -> impl Iterator<Item = &Checked> {
        self.additions.iter().filter(|row| !row.is_opted_out)
    }

    /// The earlier messages that get a new text or time.
    pub(super) fn to_change(&self) -> impl Iterator<Item = &Checked> {
        self.update
            .iter()
            .flat_map(|update| update.changed.iter().chain(&update.returning))
    }

    pub(super) fn row(&self, number: u32) -> Row<'a> {
        self.composer
            .mailing
            .sheet()
            .rows_from(number)
            .next()
            .expect("the row was read before")
    }

    pub(super) fn message(&self, row: u32) -> Message {
        let (key, message, _) = self
            .composer
            .compose(&self.row(row))
            .expect("the row was checked before");
        Message {
            dedup_key: self
                .composer
                .dedup_key(self.pairing.key_of(row).unwrap_or(key)),
            ..message
        }
    }
}

fn check_size(composer: &Composer<'_>, options: &ListOptions) -> Result<(), Remark> {
    let visible = composer.mailing.rows().count();
    let sheet = composer.mailing.sheet();
    if visible > ROWS_MAX {
        return Err(remark!(
            "TOO_MANY_ROWS",
            "the file has more than {ROWS_MAX} rows. Split it, and upload the parts under the same name",
            "파일이 {ROWS_MAX}행을 넘습니다. 파일을 나누어 같은 발송 이름으로 올려 주세요"
        ));
    }
    if let Some(row) = sheet.overlong_rows.first() {
        return Err(remark!(
            "TOO_LONG",
            "row {row} is too long to read",
            "{row}행이 너무 길어 읽을 수 없습니다"
        ));
    }
    let found = visible + sheet.hidden_rows().count();
    match options
        .expect_rows
        .filter(|expected| *expected as usize != found)
    {
        None => Ok(()),
        Some(expected) => Err(remark!(
            "ROW_COUNT",
            "rows below the headings: {found}, but {expected} were expected. The file may be cut short. Nothing was changed",
            "{expected}행이 있어야 하는데 {found}행입니다. 파일이 잘렸을 수 있어 아무것도 바꾸지 않았습니다"
        )),
    }
}

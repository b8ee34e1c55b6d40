//! The plan of an upload: what becomes of each row of the file, and of each earlier message.
//!
//! Making a plan writes nothing, so a preview and its confirmation run the same code. Only a few
//! bytes per row stay in memory (`Checked`), and a message is composed again when it is needed.
//!
//! Each of these steps reads the results of those before it. `Plan::new` runs the first five, and
//! `Plan::finish` the last.
//!
//! | Step | Code | Fills in |
//! |---|---|---|
//! | 1. Find objections, and pair appointments with reminders | `../row/objections.rs`, `reading.rs`, `appointments/` | `objections`, `pairing` |
//! | 2. Decide about each row | `rows.rs`, `contradictions.rs`, `update.rs`, `regions.rs` | `in_file`, `additions`, `contradictions`, `update` |
//! | 3. Keep the messages of hidden rows | `rows.rs` | `kept` |
//! | 4. Decide about messages without a row | `update.rs` | `update` |
//! | 5. Stop rows whose key cell or number was edited | `mod.rs`, `contradictions.rs`, `corrections.rs` | `additions`, `contradictions`, `pairing` |
//! | 6. Leave out duplicates of other batches | `../overlaps/` | `additions`, `update`, `claims` |
//! | 7. Count, and note what needs a warning | `summary.rs`, `doubts.rs` | `report`, `doubts` |
//!
//! # Invariants
//!
//! - **Only `additions` are inserted, and only `update` changes a member.** Without it, a member can
//!   only be held.
//! - **A returning row passes the checks of a new one.** It is in `additions` until step 7 moves it
//!   to `Update::returning`. After that, no addition has the key of a member.
//! - **An invalid, hidden or kept row is not a deleted row.** `missing` excludes the messages in
//!   `kept`, and `may_be_invalid` finds those that may belong to an invalid row.

pub(super) mod appointments;
mod bookings;
pub(super) mod claims;
mod contradictions;
mod corrections;
mod doubts;
pub(super) mod left_out;
mod night;
pub(super) mod reading;
mod regions;
mod rows;
mod succession;
mod summary;
mod unreadable;
pub(super) mod update;

use std::collections::{BTreeMap, BTreeSet};

use ring::digest::{Context, SHA256};

use self::appointments::Pairing;
use self::claims::Claims;
use self::contradictions::Contradictions;
use self::doubts::Doubts;
use self::left_out::LeftOut;
use self::unreadable::Unreadable;
use self::update::Update;
use crate::base::clock;
use crate::base::text::remark::{Remark, remark};
use crate::config::Settings;
use crate::ingest::render;
use crate::lists::options::ListOptions;
use crate::lists::options::error::ListError;
use crate::lists::options::key::RowKey;
use crate::lists::options::schedule::{self, Appointment, Timing};
use crate::lists::report::ListReport;
use crate::lists::row::compose::Composer;
use crate::lists::row::objections::Objections;
use crate::lists::stored::calendar::Calendar;
use crate::lists::stored::identity::Batch;
use crate::lists::stored::members::{Known, Members};
use crate::model::content::MessageType;
use crate::model::lifecycle::Status;
use crate::model::message::{Class, Message};
use crate::model::{mark, remark_code};
use crate::operations::Operator;
use crate::operations::opt_outs::verdict;
use crate::policy::Policy;
use crate::spreadsheet::table::Row;
use crate::store::inbox::queue::limits::RecentTexts;
use crate::store::outbox::list_owner::GivenUp;

const ROWS_MAX: usize = 200_000;
/// Rows per lookup in the opt-outs.
pub(super) const OPT_OUT_CHUNK: usize = 1_000;

/// A valid row, without its text.
#[derive(Clone, Copy)]
pub(super) struct Checked {
    pub(super) row: u32,
    /// The key of its message.
    pub(super) key: RowKey,
    /// A hash of its payload.
    pub(super) content: u64,
    /// A hash of its text as a customer reads it.
    pub(super) wording: u64,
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
    /// The length of its payload.
    pub(super) bytes: usize,
}

/// An upload's inputs, and the decisions made so far. Each `u32` is a row number.
pub(super) struct Plan<'a> {
    pub(super) operator: &'a Operator,
    pub(super) batch: &'a Batch,
    pub(super) composer: &'a Composer<'a>,
    /// The batch's messages before this upload.
    pub(super) members: &'a Members,
    /// The lists with this name or text that were given up with their server.
    predecessors: Vec<&'a GivenUp>,
    pub(super) settings: &'a Settings,
    /// The response, which every step adds to.
    pub(super) report: ListReport,
    /// The valid rows by the key of their message, whether or not they are sent. Listed and
    /// repeated rows are not among them.
    pub(super) in_file: BTreeMap<RowKey, Checked>,
    /// The rows to queue, in the order of the file. Includes the opted-out ones.
    pub(super) additions: Vec<Checked>,
    /// Earlier messages that stay as they are, each with its row. That row is hidden, is excluded
    /// by another condition than the batch's, or is one that the message may be about.
    pub(super) kept: BTreeMap<RowKey, u32>,
    /// The invalid and listed rows, which the batch stores.
    pub(super) left_out: LeftOut,
    /// The changes to earlier messages. `None` without `--update`.
    pub(super) update: Option<Update>,
    /// The rows that refuse their message, or say that they are cancelled.
    pub(super) objections: Objections,
    /// The rows that speak against a waiting message. Empty in an update.
    pub(super) contradictions: Contradictions,
    /// The rows that get a warning.
    pub(super) doubts: Doubts,
    /// The reminder of each row. Empty unless the rows are appointments.
    pub(super) pairing: Pairing,
    /// The results of `check` that step 1 keeps for step 2, as far as memory allows.
    read_ahead: BTreeMap<u32, Box<(Checked, Message)>>,
    /// What can still be read of the invalid rows.
    pub(super) unreadable: Unreadable,
    /// The rows whose reminders other batches have.
    pub(super) claims: Claims,
    pub(super) calendar: Calendar<'a>,
    /// The digest for the confirmation code. It covers the recipient, the final content and the own
    /// times of every row.
    pub(super) digest: Context,
    pub(super) options: &'a ListOptions,
    pub(super) now_ms: i64,
    /// The end of the quiet hours. Only set for a job that runs during them.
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

        let not_before_ms = composer.blank.not_before_ms;
        let expires_at_ms = match composer.row_times {
            Some(_) => composer.blank.expires_at_ms,
            None => composer.deadline_ms(not_before_ms, None),
        };
        let day_words = composer.day_words.as_ref();
        let report = ListReport {
            not_before_ms: Some(not_before_ms).filter(|ms| *ms != 0),
            expires_at_ms,
            day_word: day_words.map(|words| words.first().to_owned()),
            skips_invalid: options.skip_invalid,
            cancels_related: options.cancel_related,
            ..ListReport::default()
        };

        let now_ms = clock::wall_ms();
        let quiet_until_ms = if options.is_job {
            Policy::new(&operator.settings).quiet_until(now_ms)
        } else {
            None
        };
        let mut predecessors = Vec::from_iter(batch.owners.given_up());
        predecessors
            .retain(|old| old.list.name == batch.definition.name || options.has_text_of(&old.list));

        let mut plan = Self {
            operator,
            batch,
            composer,
            members: &batch.members,
            predecessors,
            pairing: Pairing::default(),
            read_ahead: BTreeMap::new(),
            unreadable: Unreadable::default(),
            claims: Claims::default(),
            calendar: Calendar {
                zone: &operator.settings.agent.timezone,
                now_ms,
                batch: &batch.definition,
            },
            settings: &operator.settings,
            report,
            in_file: BTreeMap::new(),
            additions: Vec::new(),
            kept: BTreeMap::new(),
            left_out: LeftOut::read(operator, &batch.definition)?,
            update,
            objections: Objections::find(composer, options.is_trial),
            contradictions: Contradictions::default(),
            doubts: Doubts::default(),
            options,
            now_ms,
            quiet_until_ms,
            digest: Context::new(&SHA256),
        };

        plan.note_guessed_objections();
        if composer.has_appointments() {
            plan.pair_appointments();
            plan.kept.clone_from(&plan.pairing.unsure);
        }

        for row in composer.mailing.titles() {
            let remark = remark!(
                remark_code::NOT_A_CUSTOMER,
                "the row is above the headings",
                "열 제목보다 위에 있는 행입니다"
            );
            plan.report.skip(row.number, remark);
            plan.report.titles += 1;
        }

        plan.prepare_contradictions();
        let last = plan.contradictions.rows.clone();
        let first_rows = composer.mailing.rows();
        let first_rows = first_rows.filter(|row| !last.contains(&row.number));
        let last_rows = composer.mailing.rows().take_while(|_| !last.is_empty());
        let last_rows = last_rows.filter(|row| last.contains(&row.number));
        let mut rows = first_rows.chain(last_rows).peekable();
        while rows.peek().is_some() {
            let to_queue = rows
                .by_ref()
                .take(OPT_OUT_CHUNK)
                .filter_map(|row| plan.read(&row))
                .collect();
            plan.add(to_queue)?;
        }

        for row in composer.mailing.sheet().hidden_rows() {
            plan.read_hidden(&row);
        }

        plan.reject_rows_sent_in_former_region();
        plan.find_removed_rows();
        plan.leave_out_rekeyed_rows();
        plan.reject_changed_numbers();
        plan.hold_renumbered_stops();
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

    /// Whether a row with its own time can no longer be sent: its deadline has passed or, without
    /// an appointment, its send time.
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
                remark_code::TOO_LATE,
                "it is too late for a reminder, but the appointment is still ahead. Contact the customer yourself",
                "예약은 남아 있지만 알림을 보내기에는 늦었습니다. 고객에게 따로 알려 주세요"
            );
            if !self.members.contains_key(&row.key) {
                self.keep_left_out(&self.row(row.row), remark.clone(), None);
            }
            self.report.leave_out_upcoming(row.row, remark);
        } else {
            let remark = remark!(
                remark_code::TOO_LATE,
                "it is too late to send this row",
                "이미 지난 예약입니다"
            );
            self.report.leave_out(row.row, remark);
        }
    }

    pub(super) fn is_upcoming(&self, row: &Checked) -> bool {
        row.appointment
            .is_some_and(|appointment| self.calendar.is_ahead(mark::time(appointment.at)))
    }

    /// Counts a row under its message's state. Names it if its upcoming appointment gets no
    /// reminder.
    pub(super) fn count_known(&mut self, row: &Checked, known: &Known) {
        self.report.known.add(known);
        if let Some(remark) = left_out::why_unreminded(known)
            && self.is_upcoming(row)
        {
            self.report.name_unreminded(row.row, remark);
        }
    }

    /// Adds rows to `additions`, with what the opt-outs and `[limits] same_text` say about them.
    fn add(&mut self, rows: Vec<(Checked, Message)>) -> Result<(), ListError> {
        let messages = Vec::from_iter(rows.iter().map(|(_, message)| message));
        let opted_out = verdict::opted_out(self.operator, &messages);
        if opted_out.len() != rows.len() {
            return Err(ListError::TryAgain(remark!(
                "OPT_OUTS",
                "the list of opt-outs cannot be read. See `onceward check`",
                "수신 거부 목록을 읽을 수 없어 등록하지 않았습니다. 서버 담당자에게 알려 주세요"
            )));
        }

        let reader = self.operator.read()?;
        let recent = RecentTexts::read(&reader, self.settings)?;
        for ((row, message), is_opted_out) in rows.into_iter().zip(opted_out) {
            let repeats_sent_text = match &recent {
                Some(recent) => recent.contains(&message)?,
                None => false,
            };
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

    pub(super) fn may_be_invalid(&self, key: RowKey, known: &Known) -> bool {
        self.unreadable
            .may_own(key, known, self.calendar.appointment_of(known))
    }

    /// Leaves out the rows of a plain list that may be earlier ones under a new key, as after a key
    /// cell was corrected or reformatted. A customer gets a further message only if each of that
    /// customer's earlier rows is still in the file, or was certainly never sent because an update
    /// has removed it.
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
                "this number was uploaded before with another key. To send another message, keep the earlier row in the file",
                "전에 다른 구분 값으로 올린 번호입니다. 한 건 더 보내려면 이전 행도 파일에 남겨 주세요"
            );
            self.report.leave_out_changed(rekeyed.row, remark);
        }
    }

    /// The earlier messages that this upload puts on hold because of an invalid row.
    pub(super) fn held_keys(&self) -> impl Iterator<Item = &RowKey> {
        let by_update = self.update.iter().flat_map(|update| &update.held);
        by_update.chain(&self.contradictions.to_hold)
    }

    /// The earlier messages that no longer go after this upload, if they were waiting.
    pub(super) fn stopped(&self) -> impl Iterator<Item = &RowKey> {
        let by_update = self.update.iter().flat_map(Update::stopped);
        by_update.chain(self.held_keys())
    }

    /// Whether a row's message keeps or gets a hold, apart from those of the limits.
    pub(super) fn is_held_afterwards(&self, row: &Checked) -> bool {
        let known = self.members.get(&row.key);
        self.pairing.to_hold.contains(&row.row)
            || self.was_due_before_move(row)
            || self.batch.is_on_hold
                && known.is_none_or(|known| {
                    known.status != Some(Status::Pending) || self.is_outdated(row, known)
                })
            || self.batch.may_lack_rows
                && known.is_none_or(|known| known.may_return || row.has_moved)
            || known.is_some_and(|known| known.is_held_by_hand() || known.waits_in_doubt())
    }

    /// The additions that are not opted out.
    pub(super) fn to_send(&self) -> impl Iterator<Item = &Checked> {
        self.additions.iter().filter(|row| !row.is_opted_out)
    }

    /// The earlier messages that get a new text or time.
    pub(super) fn to_change(&self) -> impl Iterator<Item = &Checked> {
        self.update
            .iter()
            .flat_map(|update| update.changed.iter().chain(&update.returning))
    }

    /// The rows whose messages this upload queues or changes.
    pub(super) fn new_texts(&self) -> impl Iterator<Item = &Checked> {
        self.to_send().chain(self.to_change())
    }

    pub(super) fn row(&self, number: u32) -> Row<'a> {
        self.composer
            .mailing
            .sheet()
            .rows_from(number)
            .next()
            .expect("the row was read before")
    }

    /// A valid row's message as it would leave.
    pub(super) fn outgoing(&self, row: u32) -> Message {
        let mut input = self.message(row);
        render::predict(self.settings, &mut input).apply(input)
    }

    /// The message that is stored for a row that is queued or changed.
    pub(super) fn to_store(&self, row: &Checked) -> Message {
        Message {
            class: row.class,
            not_before_ms: self.postponed_ms(row).unwrap_or(row.timing.not_before_ms),
            expires_at_ms: row.timing.expires_at_ms,
            ..self.message(row.row)
        }
    }

    /// Composes the message of a valid row again, with the key that the plan gave it.
    pub(super) fn message(&self, row: u32) -> Message {
        let (key, message, _) = self
            .composer
            .compose(&self.row(row))
            .expect("the row was checked before");
        let key = self.pairing.key_of(row).unwrap_or(key);

        Message {
            dedup_key: self.composer.dedup_key(key),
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
    if let Some(expected) = options.expect_rows
        && expected as usize != found
    {
        return Err(remark!(
            "ROW_COUNT",
            "the row count is {found}, not the expected {expected}. The file may be truncated. Nothing was changed",
            "{expected}행이 있어야 하는데 {found}행입니다. 파일이 잘렸을 수 있어 아무것도 바꾸지 않았습니다"
        ));
    }
    Ok(())
}

//! Copies the new rows of a log into its mirror.
//!
//! An id alone cannot serve as the cursor, because a restore, a migration or a new table reuses
//! ids. So the mirror records the identity of every row that it has read, in `log_row`. Each page
//! comes with *anchors*, the rows just before the cursor. If they are not the recorded ones, the
//! log's history has a *break*: a review reads the log again from its start, and skips recorded
//! rows.
//!
//! A row that is not recorded becomes a request, a message or a key conflict, or is dropped as a
//! repeat. During a review, a message with a new key can also be held or skipped (`cursor.rs`).
//!
//! Some cases that the manual leaves out:
//!
//! - After a restore, the source sends again only once `adopt` has read the table. Every unknown
//!   row that it finds is HELD, whatever its creation time. A rescheduled message gets its new time
//!   but stays HELD, and so it does after `source add --existing hold`.
//! - If a row's `dedup_key` is changed after it was read, and the table is read again, the row is
//!   HELD under its new key.
//! - If a cancellation has its key with extra spaces, or as bytes, the waiting message is HELD with
//!   `ROW_CHANGED`.
//! - A reschedule that `adopt` or `source add --existing hold` finds is APPLIED if it was created
//!   before the message was due. Otherwise it is TOO_LATE, because the message may have been sent.
//! - The table does not store the results of requests, so they can differ after a restore. A
//!   cancellation stops a message in doubt but reports TOO_LATE, and a reschedule that was TOO_LATE
//!   only because of an earlier restore takes effect.

use rusqlite::types::Value;
use rusqlite::{Connection, OptionalExtension, Result, params};

use super::cursor::{Cursor, Review, Treatment, application_time_ms};
use super::row::{Identity, Purpose, UNREADABLE, hash};
use super::{Log, LogRow, Mirror, Page, ignored};
use crate::base::{clock, kill};
use crate::config::Settings;
use crate::model::reason::{Holds, ReasonCode};
use crate::store::db::{DbError, Lossy, dropped_sync};
use crate::store::inbox::{self, queries::usage::deleted_until_ms};
use crate::store::outbox::requests;
use crate::store::outbox::sqlite::MESSAGE;

/// Rows per page. A rollback-mode writer waits while a page is read, which takes about a
/// millisecond.
const PAGE_ROWS: u32 = 256;

/// The result of copying one or more pages.
#[derive(Default)]
pub(crate) struct Copied {
    /// Whether every row that was committed before the call is in the mirror.
    pub(crate) is_complete: bool,
    /// Whether the operator's choice for existing rows has been applied to all of them.
    pub(crate) has_passed_existing: bool,
    pub(crate) queued: u32,
    pub(crate) held: u32,
    pub(crate) skipped: u32,
    pub(crate) too_old: u32,
    /// New rows that were dropped because their message is known.
    pub(crate) duplicates: u32,
    /// The latest creation time of a message that any review has copied.
    pub(crate) reviewed_until_ms: Option<i64>,
    pub(crate) abandoned_outbox: Option<String>,
    /// `None` during a review, whose ids say nothing about what is new.
    pub(crate) position: Option<Position>,
}

/// How far the mirror is behind the log.
#[derive(Clone, Copy)]
pub(crate) struct Position {
    pub(crate) last_copied_id: i64,
    pub(crate) last_assigned_id: i64,
}

impl Copied {
    /// Adds the counts of the next page, and takes its other fields.
    pub(crate) fn add(&mut self, next: Self) {
        *self = Self {
            queued: self.queued + next.queued,
            held: self.held + next.held,
            skipped: self.skipped + next.skipped,
            too_old: self.too_old + next.too_old,
            duplicates: self.duplicates + next.duplicates,
            ..next
        };
    }
}

/// What the inbox and the settings contribute to judging a row.
pub(crate) struct CopyRules<'a> {
    /// A message that was created before this time may have been sent, and its key deleted since.
    too_old_before_ms: i64,
    destinations: Vec<&'a str>,
}

impl<'a> CopyRules<'a> {
    /// Rules without effect, for copying a row whose key is known.
    pub(super) const NONE: Self = Self {
        too_old_before_ms: i64::MIN,
        destinations: Vec::new(),
    };

    pub(crate) fn read(inbox: &Connection, settings: &'a Settings) -> Result<Self> {
        let retention = &settings.retention;
        // The inbox's limit is independent of a wrong clock, and the clock's limit protects a new
        // agent's recent rows.
        let by_age_ms = inbox::forgotten_before_ms(inbox, retention.bodies)?
            .min(clock::wall_ms() - clock::ms(retention.keys));
        let deleted_ms = deleted_until_ms(inbox, retention.bodies)?.unwrap_or(i64::MIN);

        Ok(Self {
            too_old_before_ms: by_age_ms.max(deleted_ms),
            destinations: settings
                .destinations
                .iter()
                .map(|destination| destination.name.as_str())
                .collect(),
        })
    }
}

impl Mirror {
    /// Copies the next page of the log, and moves the cursor in the same commit.
    pub(crate) fn copy_page(
        &self,
        log: &mut dyn Log,
        rules: &CopyRules<'_>,
    ) -> Result<Copied, DbError> {
        let failed = |error| self.failed(error);
        let before = Cursor::read(self.connection()).map_err(failed)?;
        let page = log.page_with(before.last_id, PAGE_ROWS, &|columns| {
            before.columns.successors(columns)
        })?;

        let tx = self.begin().map_err(failed)?;
        if Cursor::read(&tx).map_err(failed)? != before {
            // Another connection changed the cursor while the page was read.
            return Ok(Copied::default());
        }

        let mut copier = Copier::new(self, before.clone(), rules);
        copier.page(page).map_err(failed)?;
        if copier.has_written {
            log.sync()?;
        }

        if copier.cursor != before {
            copier.cursor.store(&tx).map_err(failed)?;
            let _ = kill::point("mirror-before-commit");
        }
        tx.commit().map_err(failed)?;
        if copier.has_written {
            dropped_sync::check(self.connection()).map_err(failed)?;
        }
        Ok(copier.copied)
    }
}

/// Copies rows within one transaction of the mirror.
pub(super) struct Copier<'a> {
    mirror: &'a Connection,
    source: &'a str,
    cursor: Cursor,
    rules: &'a CopyRules<'a>,
    now_ms: i64,
    copied: Copied,
    /// Whether the agent will act on any of the rows.
    has_written: bool,
}

impl<'a> Copier<'a> {
    pub(super) fn new(mirror: &'a Mirror, cursor: Cursor, rules: &'a CopyRules<'a>) -> Self {
        Self {
            mirror: mirror.connection(),
            source: &mirror.source.name,
            cursor,
            rules,
            now_ms: clock::wall_ms(),
            copied: Copied::default(),
            has_written: false,
        }
    }

    fn page(&mut self, page: Page) -> Result<()> {
        self.cursor.columns.note(&page, self.cursor.last_id);
        self.copied.abandoned_outbox = page.abandoned_outbox;

        if !knows_all(self.mirror, &page.anchors)? {
            self.cursor.note_break();
            self.cursor.last_id = i64::MIN;
            return Ok(());
        }

        // Without an anchor, only the next row shows whether this is still the same table.
        if page.anchors.is_empty()
            && let Some(first) = page.rows.first()
            && (first.id - 1 > self.cursor.last_id || self.was_read_under_any_id(first)?)
        {
            self.cursor.note_break();
        }

        for row in &page.rows {
            self.cursor.pass_gap_to(row.id - 1, self.now_ms);
            if self
                .existing_until()
                .is_some_and(|last_id| row.id > last_id)
            {
                self.cursor.pass_existing();
            }

            self.row(row)?;
            self.cursor.last_id = row.id;
            if let Some(created_ms) = row.plausible_created_ms() {
                self.cursor.last_created_ms = created_ms;
            }
        }

        if page.is_last {
            // This moves the cursor back after a restore, because the next rows get ids that were
            // read before.
            self.cursor.pass_gap_to(page.last_assigned_id, self.now_ms);
            self.cursor.review = None;
        }

        self.copied.is_complete = page.is_last;
        self.copied.position = self.cursor.review.is_none().then_some(Position {
            last_copied_id: self.cursor.last_id,
            last_assigned_id: page.last_assigned_id,
        });
        self.copied.reviewed_until_ms = self.cursor.reviewed_until_ms;
        self.copied.has_passed_existing = self.existing_until().is_none();
        Ok(())
    }

    fn was_read_under_any_id(&self, row: &LogRow) -> Result<bool> {
        let sql = "SELECT 1 FROM log_row WHERE (dedup_key, created_at_ms, digest) = (?1, ?2, ?3) AND created_at_ms <> 0";
        any_identity(self.mirror, row, |identity| {
            let values = params![identity.key, identity.created_at_ms, identity.digest];
            self.mirror.prepare_cached(sql)?.exists(values)
        })
    }

    /// The last id that the operator's choice for existing rows covers, while that choice applies.
    fn existing_until(&self) -> Option<i64> {
        self.cursor
            .review
            .as_ref()?
            .existing
            .map(|(_, last_id)| last_id)
    }

    /// Copies one row and records it, unless it was read before.
    pub(super) fn row(&mut self, row: &LogRow) -> Result<()> {
        let identity = row.identity();
        let is_known = match self.cursor.review {
            Some(_) => any_identity(self.mirror, row, |identity| self.recognise(row, identity))?,
            None => self.recognise(row, &identity)?,
        };
        if is_known {
            return Ok(());
        }

        // The mirror has a key that is not UTF-8 as the application wrote it.
        let key = if row.lacks_key() {
            &Value::Text(identity.key.clone())
        } else {
            &row.dedup_key
        };
        let repeats_first: Option<bool> = self
            .mirror
            .prepare_cached("SELECT kind, recipient, payload FROM outbox WHERE dedup_key = ?1")?
            .query_row([key], |first| {
                let [kind, recipient, payload] = [0, 1, 2].map(|at| first.lossy::<String>(at));
                Ok(row.has_content([&kind?, &recipient?, &payload?]))
            })
            .optional()?;

        // Hold any message that this row may have been meant to cancel or reschedule.
        match (row.purpose(), repeats_first) {
            (Purpose::InvalidRequest, _) => ignored::dispute(self.mirror, &row.dedup_key)?,
            (Purpose::Message, Some(_)) if self.cursor.columns.may_be_a_request(row) => {
                self.cursor.columns.has_held_rows = true;
                ignored::dispute(self.mirror, &row.dedup_key)?
            }
            (Purpose::Request, None) => {
                ignored::dispute_other_spellings(self.mirror, &row.dedup_key)?
            }
            _ => {}
        }

        let mut skipped = None;
        match (row.purpose(), repeats_first) {
            // Any other request is copied, because the inbox may have its key from the source's
            // former outbox.
            (Purpose::Request, None) if matches!(self.treatment(row)?, Treatment::TooOld) => {}
            (Purpose::Request, _) => {
                self.note_difference(row)?;
                self.insert_request(row, &identity)?;
            }
            (_, Some(true)) => {
                self.note_difference(row)?;
                if self.may_be_news(row)? {
                    self.insert_message(row, key, None)?;
                } else {
                    self.count_duplicate(row);
                }
            }
            (_, Some(false)) => {
                if matches!(self.treatment(row)?, Treatment::Send | Treatment::Hold(_)) {
                    ignored::note_cancelled_correction(self.mirror, self.source, row)?;
                }
                self.insert_message(row, key, None)?
            }
            (_, None) => skipped = self.new_key(row, key, &identity)?,
        }

        self.mirror
            .prepare_cached(
                "INSERT INTO log_row (dedup_key, created_at_ms, log_id, digest, is_message, skipped, reading, read_at_ms)
                 VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)",
            )?
            .execute(params![
                identity.key,
                identity.created_at_ms,
                row.id,
                identity.digest,
                row.purpose() == Purpose::Message,
                skipped,
                self.cursor.reading,
                self.now_ms
            ])
            .map(drop)
    }

    /// Counts a row that is dropped as a repeat, unless a review may be reading it again.
    fn count_duplicate(&mut self, row: &LogRow) {
        let is_message =
            row.purpose() == Purpose::Message && !self.cursor.columns.may_be_a_request(row);
        if is_message && self.cursor.review.is_none() {
            self.copied.duplicates += 1;
        }
    }

    /// Whether the inbox must judge a row that has the content of its key's first one.
    fn may_be_news(&self, row: &LogRow) -> Result<bool> {
        Ok(row.purpose() == Purpose::Message
            && matches!(self.treatment(row)?, Treatment::Send | Treatment::Hold(_))
            && !ignored::is_retry(self.mirror, row, self.now_ms)?)
    }

    fn note_difference(&self, row: &LogRow) -> Result<()> {
        match self.treatment(row)? {
            Treatment::Skip | Treatment::TooOld => Ok(()),
            Treatment::Send | Treatment::Hold(_) => {
                ignored::note_difference(self.mirror, self.source, row)
            }
        }
    }

    /// Whether the row was read before, under this id or, before a break, under another one. During
    /// a review, it moves the record to this id and reading, so that each record matches only one
    /// row per reading.
    fn recognise(&self, row: &LogRow, identity: &Identity) -> Result<bool> {
        let Identity {
            key,
            created_at_ms,
            digest,
        } = identity;
        let is_known = is_recorded(self.mirror, row, identity)?;
        if self.cursor.review.is_none() || !is_known && *created_at_ms == 0 {
            return Ok(is_known);
        }

        let moved = self
            .mirror
            .prepare_cached(
                "UPDATE log_row SET log_id = ?3, reading = ?5 WHERE (dedup_key, created_at_ms, digest) = (?1, ?2, ?4) AND log_id = iif(?6, ?3,
                   (SELECT min(log_id) FROM log_row WHERE (dedup_key, created_at_ms, digest) = (?1, ?2, ?4) AND reading < ?5))",
            )?
            .execute(params![key, created_at_ms, row.id, digest, self.cursor.reading, is_known])?;
        Ok(is_known || moved > 0)
    }

    /// Copies a message whose key the mirror lacks. Returns its fingerprint if it is skipped
    /// instead.
    fn new_key(
        &mut self,
        row: &LogRow,
        key: &Value,
        identity: &Identity,
    ) -> Result<Option<String>> {
        let treatment = match (self.treatment(row)?, self.skipped(identity)?) {
            (Treatment::Send, None) if self.is_renamed(row, identity)? => Treatment::Hold(
                ReasonCode::MayBeSent.with("its row previously had a different dedup_key"),
            ),
            (treatment @ (Treatment::Skip | Treatment::TooOld), _) | (treatment, None) => treatment,
            (_, Some(skipped)) if skipped == row.fingerprint() => {
                self.count_duplicate(row);
                Treatment::Skip
            }
            (_, Some(_)) => Treatment::Hold(
                ReasonCode::OtherContent
                    .with("a skipped row had the same dedup_key, with different content"),
            ),
        };

        let hold = match treatment {
            Treatment::Send => self.hold_for_lost_column(row),
            Treatment::Hold(reason) => Some(reason),
            Treatment::Skip => {
                self.copied.skipped += 1;
                return Ok(Some(row.fingerprint()));
            }
            Treatment::TooOld => {
                self.copied.too_old += 1;
                self.cursor.missed.add_too_old(self.now_ms);
                return Ok(Some(row.fingerprint()));
            }
        };
        if hold.is_some() {
            self.copied.held += 1;
        } else {
            self.copied.queued += 1;
        }

        // The rest of the log is a history that was never read, so each missing id in it counts.
        if let Some(review) = &mut self.cursor.review
            && let Some(gaps_after) = &mut review.gaps_after
        {
            *gaps_after = row.id.min(*gaps_after);
        }

        let reason = Holds::parse(hold.as_deref())
            .with(&Holds::parse(row.damage().as_deref()))
            .to_string();
        let message_id = self.message_id(row, identity);
        self.insert_message(row, key, Some((&message_id, reason)))?;
        Ok(None)
    }

    fn hold_for_lost_column(&mut self, row: &LogRow) -> Option<String> {
        let columns = &mut self.cursor.columns;
        columns.note_message();

        let hold = columns.hold(row, &self.rules.destinations, self.now_ms);
        columns.has_held_rows |= hold.is_some();
        hold
    }

    fn treatment(&self, row: &LogRow) -> Result<Treatment> {
        let treatment = match &self.cursor.review {
            Some(review) => review.treatment(row, self.rules.too_old_before_ms),
            None => Treatment::Send,
        };

        let missing_period = &self.cursor.missing_period;
        let is_missing = row
            .plausible_created_ms()
            .is_some_and(|ms| missing_period.contains(&ms));
        // A period that has not ended was recorded by a clock that was ahead.
        if matches!(treatment, Treatment::Send)
            && is_missing
            && missing_period.end <= application_time_ms(self.mirror)?
        {
            return Ok(Treatment::Hold(Review::restored()));
        }
        Ok(treatment)
    }

    /// The fingerprint of a skipped message with this key.
    fn skipped(&self, identity: &Identity) -> Result<Option<String>> {
        self.mirror
            .prepare_cached("SELECT skipped FROM log_row INDEXED BY log_row_skipped WHERE dedup_key = ?1 AND skipped IS NOT NULL")?
            .query_row([&identity.key], |row| row.get(0))
            .optional()
    }

    /// Whether a message with the same id, time and content was read under another key.
    fn is_renamed(&self, row: &LogRow, identity: &Identity) -> Result<bool> {
        let sql = "SELECT 1 FROM log_row INDEXED BY log_row_id CROSS JOIN outbox USING (dedup_key)
                    WHERE log_id = ?1 AND log_row.created_at_ms IN (?2, ?6) AND is_message AND (kind, recipient, payload) = (?3, ?4, ?5)";
        let values = params![
            row.id,
            identity.created_at_ms,
            row.kind,
            row.recipient,
            row.payload,
            row.written.created_at_ms
        ];
        Ok(self.cursor.review.is_some()
            && identity.created_at_ms != 0
            && self.mirror.prepare_cached(sql)?.exists(values)?)
    }

    /// The id that the application chose, or else one derived from the row, so that a lookup finds
    /// the message after the agent has lost its record.
    fn message_id(&self, row: &LogRow, identity: &Identity) -> Value {
        let created_ms = row.plausible_created_ms().unwrap_or(self.now_ms);
        let suffix = hash(&[self.source.as_bytes(), &identity.digest.to_le_bytes()]);
        match &row.message_id {
            Value::Null => format!("ow-{created_ms:011x}{suffix:016x}").into(),
            chosen => chosen.clone(),
        }
    }

    /// Inserts an original with its message id and reason, or else a key conflict.
    fn insert_message(
        &mut self,
        row: &LogRow,
        key: &Value,
        original: Option<(&Value, String)>,
    ) -> Result<()> {
        let unreadable = UNREADABLE;
        let now = Value::Integer(self.now_ms);
        let or = |value: &'_ Value, default: &Value| {
            if *value == Value::Null {
                default.clone()
            } else {
                value.clone()
            }
        };
        let kind = or(&row.kind, &unreadable);
        let recipient = or(&row.recipient, &unreadable);
        let payload = or(&row.payload, &unreadable);
        let created_at_ms = or(&row.created_at_ms, &now);

        let mut values = Vec::from(params![
            key,
            kind,
            recipient,
            payload,
            row.class,
            row.destination,
            row.ordering_key,
            row.priority,
            row.not_before_ms,
            row.expires_at_ms,
            row.traceparent,
            created_at_ms
        ]);
        let sql = match &original {
            Some((message_id, reason)) => {
                values.extend(params![*message_id, *reason]);
                format!(
                    "INSERT INTO outbox ({MESSAGE}, message_id, reason) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, nullif(?, ''))"
                )
            }
            None => {
                format!(
                    "INSERT INTO outbox_conflict ({MESSAGE}) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"
                )
            }
        };

        if self.cursor.review.is_some() {
            let created_ms = row.plausible_created_ms().unwrap_or(self.now_ms);
            self.cursor.reviewed_until_ms = self.cursor.reviewed_until_ms.max(Some(created_ms));
        }

        self.has_written = true;
        self.mirror
            .prepare_cached(&sql)?
            .execute(&values[..])
            .map(drop)
    }

    /// Inserts a request, and does the work of the trigger `outbox_request_id`. Its id is derived
    /// from the row, so the inbox recognises a request that is copied again.
    fn insert_request(&mut self, row: &LogRow, identity: &Identity) -> Result<()> {
        let request_id = requests::id_of_log_row(row.id, identity.created_at_ms, identity.digest);
        // A reason without a result marks the request as one that a lost history may have applied.
        let reason = match self.treatment(row)? {
            Treatment::Hold(reason) => Some(reason),
            Treatment::Send | Treatment::Skip | Treatment::TooOld => None,
        };

        self.has_written = true;
        self.mirror
            .prepare_cached(
                "INSERT INTO outbox_request (dedup_key, action, not_before_ms, request_id, reason, message_id, last_conflict_id)
                 VALUES (?1, ?2, ?3, ?4, ?5, (SELECT message_id FROM outbox WHERE dedup_key = ?1),
                         (SELECT max(id) FROM outbox_conflict WHERE dedup_key = ?1))",
            )?
            .execute(params![row.dedup_key, row.action, row.not_before_ms, request_id, reason])
            .map(drop)
    }
}

/// Whether the mirror has a record of each of these rows.
pub(super) fn knows_all(mirror: &Connection, rows: &[LogRow]) -> Result<bool> {
    for row in rows {
        if !any_identity(mirror, row, |identity| is_recorded(mirror, row, identity))? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Whether `test` accepts the row's identity, or a former one under which it may have been
/// recorded.
fn any_identity(
    mirror: &Connection,
    row: &LogRow,
    test: impl Fn(&Identity) -> Result<bool>,
) -> Result<bool> {
    if test(&row.identity())? {
        return Ok(true);
    }

    let mut related = mirror.prepare_cached(
        "SELECT 1 FROM log_row WHERE dedup_key = ?1 UNION ALL SELECT 1 FROM log_row WHERE log_id = ?2",
    )?;
    if !related.exists(params![row.named_key(), row.id])? {
        return Ok(false);
    }

    for identity in &row.former_identities(|_| true) {
        if test(identity)? {
            return Ok(true);
        }
    }
    Ok(false)
}

fn is_recorded(mirror: &Connection, row: &LogRow, identity: &Identity) -> Result<bool> {
    mirror
        .prepare_cached("SELECT 1 FROM log_row WHERE (dedup_key, created_at_ms, log_id) = (?1, ?2, ?3) AND (digest = ?4 OR ?5 AND is_message)")?
        .exists(params![identity.key, identity.created_at_ms, row.id, identity.digest, row.is_cleared()])
}

#[cfg(test)]
mod tests;

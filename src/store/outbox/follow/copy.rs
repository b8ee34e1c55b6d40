//! Copies the new rows of a log into its mirror.
//!
//! An id alone is no cursor, because a restore, a migration or a new table uses ids again. So the
//! mirror records every row that it has read. If the rows just before the cursor are not the
//! recorded ones, the log is read again from its start, and recorded rows are skipped.

use rusqlite::types::Value;
use rusqlite::{Connection, OptionalExtension, Result, params};

use super::cursor::{Cursor, Review, Treatment, application_time_ms};
use super::row::{Identity, Purpose, UNREADABLE, hash};
use super::values::Values;
use super::{Log, LogRow, Mirror, Page, ignored};
use crate::base::{clock, kill};
use crate::config::Settings;
use crate::model::fingerprint;
use crate::model::reason::{Holds, ReasonCode};
use crate::store::db::{DbError, Lossy};
use crate::store::inbox::{self, queries::usage::deleted_until_ms};
use crate::store::outbox::requests;
use crate::store::outbox::sqlite::MESSAGE;

/// A rollback-mode writer waits while a page is read, which takes about a millisecond.
const PAGE_ROWS: u32 = 256;

/// What one page did.
#[derive(Default)]
pub(crate) struct Copied {
    /// Every row that was committed before the call is in the mirror.
    pub(crate) is_complete: bool,
    /// The operator's choice for existing rows has been applied to all of them.
    pub(crate) has_passed_existing: bool,
    pub(crate) queued: u32,
    pub(crate) held: u32,
    pub(crate) skipped: u32,
    pub(crate) too_old: u32,
    pub(crate) abandoned_outbox: Option<String>,
}

impl Copied {
    pub(crate) fn add(&mut self, next: Self) {
        let queued = self.queued + next.queued;
        let held = self.held + next.held;
        *self = Self {
            queued,
            held,
            skipped: self.skipped + next.skipped,
            too_old: self.too_old + next.too_old,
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
    /// For a row whose key is known.
    pub(super) const NONE: Self = Self {
        too_old_before_ms: i64::MIN,
        destinations: Vec::new(),
    };

    pub(crate) fn read(inbox: &Connection, settings: &'a Settings) -> Result<Self> {
        let retention = &settings.retention;
        // The first does not follow a wrong clock, and the second protects a new agent's recent
        // rows.
        let by_age_ms = inbox::forgotten_before_ms(inbox, retention.bodies)?
            .min(clock::wall_ms() - clock::ms(retention.keys));
        let deleted_ms = deleted_until_ms(inbox, retention.bodies)?.unwrap_or(i64::MIN);

        Ok(Self {
            too_old_before_ms: by_age_ms.max(deleted_ms),
            destinations: settings
                .destinations
                .iter()
                .map(|one| one.name.as_str())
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
        Ok(copier.copied)
    }
}

/// Works within a transaction of the mirror.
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
        let source = &mirror.source.name;
        let mirror = mirror.connection();
        Self {
            mirror,
            source,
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
        if let (true, Some(first)) = (page.anchors.is_empty(), page.rows.first())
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
            self.cursor.last_created_ms = row
                .plausible_created_ms()
                .unwrap_or(self.cursor.last_created_ms);
        }
        if page.is_last {
            // This moves the cursor back after a restore, because the next rows get ids that were
            // read before.
            self.cursor.pass_gap_to(page.last_assigned_id, self.now_ms);
            self.cursor.review = None;
        }
        self.copied.is_complete = page.is_last;
        self.copied.has_passed_existing = self.existing_until().is_none();
        Ok(())
    }

    fn was_read_under_any_id(&self, row: &LogRow) -> Result<bool> {
        any_identity(
            self.mirror,
            row,
            |Identity {
                 key,
                 created_at_ms,
                 digest,
             }| {
                self.mirror
                .prepare_cached("SELECT 1 FROM log_row WHERE (dedup_key, created_at_ms, digest) = (?1, ?2, ?3) AND created_at_ms <> 0")?
                .exists(params![key, created_at_ms, digest])
            },
        )
    }

    fn existing_until(&self) -> Option<i64> {
        self.cursor
            .review
            .as_ref()?
            .existing
            .map(|(_, last_id)| last_id)
    }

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
        let known: Option<String> = self
            .mirror
            .prepare_cached("SELECT kind, recipient, payload FROM outbox WHERE dedup_key = ?1")?
            .query_row([key], |known| {
                let [kind, recipient, payload] =
                    [0, 1, 2].map(|column| known.lossy::<String>(column));
                Ok(fingerprint::of_parts(&kind?, &recipient?, &payload?))
            })
            .optional()?;
        match (row.purpose(), &known) {
            (Purpose::InvalidRequest, _) => ignored::dispute(self.mirror, &row.dedup_key)?,
            (Purpose::Message, Some(_)) if self.cursor.columns.may_be_a_request(row) => {
                self.cursor.columns.has_held_rows = true;
                ignored::dispute(self.mirror, &row.dedup_key)?
            }
            (Purpose::Request, None) => {
                ignored::dispute_other_spelling(self.mirror, &row.dedup_key)?
            }
            _ => {}
        }

        let mut skipped = None;
        match (row.purpose(), known) {
            // Any other request is copied, because the inbox may have its key from the source's
            // former outbox.
            (Purpose::Request, None) if matches!(self.treatment(row)?, Treatment::TooOld) => {}
            (Purpose::Request, _) => {
                self.note_difference(row)?;
                self.insert_request(row, &identity)?;
            }
            (_, Some(known)) if !fingerprint::tells_apart(&known, &row.fingerprint()) => {
                self.note_difference(row)?
            }
            (_, Some(_)) => self.insert_message(row, key, None)?,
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

    fn note_difference(&self, row: &LogRow) -> Result<()> {
        match self.treatment(row)? {
            Treatment::Skip | Treatment::TooOld => Ok(()),
            Treatment::Send | Treatment::Hold(_) => {
                ignored::note_difference(self.mirror, self.source, row)
            }
        }
    }

    /// Whether the row was read before, under this id or, before a break, under another one. Each
    /// record stands for one row of a reading.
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

    /// Returns the message's fingerprint if it is skipped.
    fn new_key(
        &mut self,
        row: &LogRow,
        key: &Value,
        identity: &Identity,
    ) -> Result<Option<String>> {
        let treatment = match (self.treatment(row)?, self.skipped(identity)?) {
            (Treatment::Send, None) if self.is_renamed(row, identity)? => {
                Treatment::Hold(ReasonCode::MayBeSent.with("its row had another dedup_key before"))
            }
            (treatment @ (Treatment::Skip | Treatment::TooOld), _) | (treatment, None) => treatment,
            (_, Some(skipped)) if skipped == row.fingerprint() => Treatment::Skip,
            (_, Some(_)) => Treatment::Hold(
                ReasonCode::OtherContent
                    .with("a skipped row had its dedup_key, with other content"),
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
        *if hold.is_some() {
            &mut self.copied.held
        } else {
            &mut self.copied.queued
        } += 1;
        // The rest of the log is a history that was never read, so each missing id in it counts.
        if let Some(gaps_after) = self
            .cursor
            .review
            .as_mut()
            .and_then(|review| review.gaps_after.as_mut())
        {
            *gaps_after = row.id.min(*gaps_after);
        }
        let reason = Holds::parse(hold.as_deref())
            .with(&Holds::parse(row.damage().as_deref()))
            .to_string();
        self.insert_message(row, key, Some((&self.message_id(row, identity), reason)))
            .map(|()| None)
    }

    fn hold_for_lost_column(&mut self, row: &LogRow) -> Option<String> {
        let hold = self.cursor.columns.hold(row, &self.rules.destinations);
        self.cursor.columns.has_held_rows |= hold.is_some();
        hold
    }

    fn treatment(&self, row: &LogRow) -> Result<Treatment> {
        let Cursor {
            review,
            missing_period,
            ..
        } = &self.cursor;
        let is_missing = row
            .plausible_created_ms()
            .is_some_and(|ms| missing_period.contains(&ms));
        Ok(
            match review.as_ref().map_or(Treatment::Send, |review| {
                review.treatment(row, self.rules.too_old_before_ms)
            }) {
                // A period that has not ended was recorded by a clock that was ahead.
                Treatment::Send
                    if is_missing && missing_period.end <= application_time_ms(self.mirror)? =>
                {
                    Treatment::Hold(Review::restored())
                }
                treatment => treatment,
            },
        )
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

    /// Derived from the row, so that a lookup finds the message after the agent has lost its
    /// record.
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
        let [kind, recipient, payload] =
            [&row.kind, &row.recipient, &row.payload].map(|value| or(value, &unreadable));
        let Values {
            class,
            destination,
            ordering_key,
            priority,
            not_before_ms,
            expires_at_ms,
            traceparent,
            ..
        } = &**row;
        let created_at_ms = &or(&row.created_at_ms, &now);
        let mut values = Vec::from(params![
            key,
            kind,
            recipient,
            payload,
            class,
            destination,
            ordering_key,
            priority,
            not_before_ms,
            expires_at_ms,
            traceparent,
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
        self.has_written = true;
        self.mirror
            .prepare_cached(&sql)?
            .execute(&values[..])
            .map(drop)
    }

    /// Does the work of the trigger `outbox_request_id`. With an id from the row, the inbox
    /// recognises a request that is copied again.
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

pub(super) fn knows_all(mirror: &Connection, rows: &[LogRow]) -> Result<bool> {
    rows.iter().try_fold(true, |all, row| {
        Ok(all && any_identity(mirror, row, |identity| is_recorded(mirror, row, identity))?)
    })
}

/// Tries the row's identity, and then those under which it may have been recorded.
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
    row.former_identities(|_| true)
        .iter()
        .try_fold(false, |is_found, identity| Ok(is_found || test(identity)?))
}

fn is_recorded(mirror: &Connection, row: &LogRow, identity: &Identity) -> Result<bool> {
    mirror
        .prepare_cached("SELECT 1 FROM log_row WHERE (dedup_key, created_at_ms, log_id) = (?1, ?2, ?3) AND (digest = ?4 OR ?5 AND is_message)")?
        .exists(params![identity.key, identity.created_at_ms, row.id, identity.digest, row.is_cleared()])
}

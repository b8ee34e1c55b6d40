//! The names and times that a reminder had when it may have gone, or was stopped by a person. An update can give the message to another
//! row, and these stay in `sheet_row.former`.

use std::collections::BTreeMap;

use jiff::civil::DateTime;
use rusqlite::{Connection, OptionalExtension, Result, params};
use serde::{Deserialize, Serialize};

use super::sheet_rows::{self, SheetRow};
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::model::reason::ReasonCode;
use crate::store::db::Lossy;
use crate::store::db::migrate::INBOX;
use crate::store::inbox::{Fact, OWN, Record, Turn};

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum Fate {
    /// A request was made.
    Requested,
    /// It was due, and may have gone in a history that is lost.
    InDoubt,
    Held,
    Cancelled,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct FormerRow {
    pub(crate) fate: Fate,
    pub(crate) name: Option<String>,
    pub(crate) key_cell: Option<String>,
    appointment: Option<String>,
    /// Stands in for an appointment that was not stored.
    pub(crate) expires_at_ms: Option<i64>,
}

impl FormerRow {
    pub(crate) fn in_doubt(row: SheetRow, at: DateTime, expires_at_ms: Option<i64>) -> Self {
        let SheetRow { name, key_cell, .. } = row;
        Self { fate: Fate::InDoubt, name, key_cell, appointment: Some(at.to_string()), expires_at_ms }
    }

    /// It then stands for any row of its number that fits its deadline.
    pub(crate) fn anonymous(self) -> Self {
        Self { name: None, key_cell: None, appointment: None, ..self }
    }

    pub(crate) fn appointment(&self) -> Option<DateTime> {
        self.appointment.as_deref()?.parse().ok()
    }

    /// Whether this is a hold of the customer in `row`. It then ends with the message's own hold.
    pub(crate) fn is_hold_of(&self, row: &SheetRow) -> bool {
        self.fate == Fate::Held && self.has_customer_of(row)
    }

    /// A key cell counts only without a name, because it may be a running number.
    fn has_customer_of(&self, row: &SheetRow) -> bool {
        self.name == row.name && (self.name.is_some() || self.key_cell == row.key_cell)
    }
}

fn read(row: &rusqlite::Row<'_>) -> Result<Vec<FormerRow>> {
    serde_json::from_str(&row.lossy::<String>("former")?).map_err(|error| {
        rusqlite::Error::FromSqlConversionFailure(0, rusqlite::types::Type::Text, error.into())
    })
}

/// By the keys of a batch's messages.
pub(crate) fn of_batch(inbox: &Connection, batch_key: &str) -> Result<BTreeMap<String, Vec<FormerRow>>> {
    if INBOX.version(inbox)? < 20 {
        return Ok(BTreeMap::new());
    }
    inbox
        .prepare_cached(
            "SELECT former, dedup_key FROM sheet_row WHERE dedup_key > ?1 || ':' AND dedup_key < ?1 || ';' AND former IS NOT NULL",
        )?
        .query_map([batch_key], |row| Ok((row.lossy("dedup_key")?, read(row)?)))?
        .collect()
}

impl Turn<'_> {
    /// Call this before an update or a restore gives a message of a list another name, appointment or send time.
    pub(in crate::store::inbox) fn keep_former_row(&self, record: &Record) -> Result<()> {
        let (key, expires_at_ms) = (&record.message.dedup_key, record.message.expires_at_ms);
        // Every reminder has a deadline.
        if record.wiped
            || expires_at_ms.is_none()
            || record.relation.is_some()
            || !key.starts_with(super::batches::PREFIX)
        {
            return Ok(());
        }
        let (fates, mut all) = (self.fates(record)?, self.former_rows(key)?);
        if fates.is_empty() && all.is_empty() {
            return Ok(());
        }
        let row = sheet_rows::of_key(self, key)?.unwrap_or_default();
        all.retain(|former| fates.contains(&Fate::Held) || !former.is_hold_of(&row));
        for fate in fates {
            let SheetRow { name, key_cell, appointment, .. } = row.clone();
            let new = FormerRow { fate, name, key_cell, appointment, expires_at_ms };
            // A name that the message got after its request was never sent.
            if !all.iter().any(|known| *known == new || fate == Fate::Requested && known.fate == fate) {
                all.push(new);
            }
        }
        self.set_former_rows(key, &all)
    }

    /// Forgets the former rows that are a waiting message's row again, so that their hold or doubt ends with the message's own. A doubt
    /// stays if the message is no longer due, or has no name: it would not show that it may have gone, or to whom.
    pub(in crate::store::inbox) fn resume_former_row(&self, message: &Message) -> Result<()> {
        let key = &message.dedup_key;
        let mut all = self.former_rows(key)?;
        if all.is_empty() {
            return Ok(());
        }
        let row = sheet_rows::of_key(self, key)?.unwrap_or_default();
        all.retain(|former| {
            let has_its_time = match former.appointment {
                Some(_) => former.appointment == row.appointment,
                None => former.expires_at_ms == message.expires_at_ms,
            };
            let doubt_stays = former.fate == Fate::InDoubt
                && (message.not_before_ms > self.now_ms || former.name.is_none());
            !former.has_customer_of(&row) || !has_its_time || doubt_stays
        });
        self.set_former_rows(key, &all)
    }

    /// Does nothing for a message that is wiped, so that an upload cannot undo an erasure.
    pub(crate) fn add_former_row(&self, key: &str, former: &FormerRow) -> Result<()> {
        let mut all = self.former_rows(key)?;
        let is_wiped = "SELECT 1 FROM inbox WHERE source = ?1 AND dedup_key = ?2 AND fingerprint IS NOT NULL";
        if all.contains(former) || self.prepare_cached(is_wiped)?.exists([OWN, key])? {
            return Ok(());
        }
        all.push(former.clone());
        self.set_former_rows(key, &all)
    }

    fn fates(&self, record: &Record) -> Result<Vec<Fate>> {
        let is_held = if record.may_return() {
            Fact::RemovedOnHold.is_true_of(self, record.message.message_id.as_str())?
        } else {
            record.status == Status::Held && record.holds().has(ReasonCode::Hold)
        };
        let fates = [
            (
                Fate::Requested,
                matches!(record.status, Status::Sending | Status::Sent | Status::Failed | Status::Error),
            ),
            (Fate::InDoubt, record.doubt.is_some() && record.message.not_before_ms <= self.now_ms),
            (Fate::Held, is_held),
            (Fate::Cancelled, record.status == Status::Cancelled && !record.may_return()),
        ];
        Ok(fates.into_iter().filter_map(|(fate, applies)| applies.then_some(fate)).collect())
    }

    fn former_rows(&self, key: &str) -> Result<Vec<FormerRow>> {
        self.prepare_cached("SELECT former FROM sheet_row WHERE dedup_key = ?1 AND former IS NOT NULL")?
            .query_row([key], read)
            .optional()
            .map(Option::unwrap_or_default)
    }

    fn set_former_rows(&self, key: &str, all: &[FormerRow]) -> Result<()> {
        self.prepare_cached(
            "INSERT INTO sheet_row (dedup_key, due_ms, former) VALUES (?1, ?2, nullif(?3, '[]'))
             ON CONFLICT DO UPDATE SET former = excluded.former",
        )?
        .execute(params![key, self.now_ms, serde_json::json!(all).to_string()])
        .map(drop)
    }
}

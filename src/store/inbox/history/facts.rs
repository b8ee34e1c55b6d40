//! The table `fact`: what past actions mean for later decisions. A restore takes the union of both
//! files' facts, and retention deletes them with their message.

use rusqlite::{CachedStatement, Connection, OptionalExtension, Result, params};

use super::{By, Did};
use crate::store::db::Lossy;
use crate::store::db::migrate::{DECLARED_STATE, INBOX};
use crate::store::inbox::Turn;

/// How `By::who` begins when an application asked for the action through `outbox_request`.
pub(in crate::store::inbox) const APPLICATION: &str = "application (";

pub(in crate::store::inbox) fn by_application(source: &str, did: Did) -> By {
    By::new(format!("{APPLICATION}{source})"), did, None)
}

crate::base::named::named_enum! {
    /// A kind of fact. Its subject is a message, by its id, unless the variant names another.
    Fact {
        /// Somebody has cancelled it, in time or too late. The value is who.
        Cancelled = "CANCELLED",
        /// A bulk cancellation has matched it after its request, so bulk resends skip it. The value
        /// is who.
        MatchedCancellation = "MATCHED_CANCELLATION",
        /// `resend` has made a copy.
        Copied = "COPIED",
        /// It is a copy that a filter has made. The value is when its first original was meant to go.
        AgeFrom = "AGE_FROM",
        /// An operator has released it.
        Released = "RELEASED",
        /// `release --replace` has released the version with the id in the value instead.
        ReplacedBy = "REPLACED_BY",
        /// Its outcome was unknown at some time.
        WasUnknown = "WAS_UNKNOWN",
        /// It was queued again although a vendor may have had it.
        Overruled = "OVERRULED",
        /// A lookup has requeued it once, or an operator has stopped its retries.
        NeedsPerson = "NEEDS_PERSON",
        /// It, or the message that it is a copy of, has failed over from the destination in the
        /// value.
        FailedOver = "FAILED_OVER",
        /// Its producer, and not a route, has chosen the destination in the value.
        NamedDestination = "NAMED_DESTINATION",
        /// The job in the value has held it, because that job was new.
        HeldByJob = "HELD_BY_JOB",
        /// A person has released it after the day on which it was due, at the time in the value.
        DayAccepted = "DAY_ACCEPTED",
        /// It was held because its number was read as Korean.
        HeldForRegion = "HELD_FOR_REGION",
        /// The job in the value has queued it for a later time.
        ScheduledByJob = "SCHEDULED_BY_JOB",
        /// The job in the value has printed this key conflict.
        Printed = "PRINTED",
        /// Its application has gone back to an earlier version, or its job prints other content.
        TakenBack = "NO_LONGER_PRINTED",
        /// Its application has gone back to it from another version.
        Returned = "RETURNED",
        /// Its application has repeated or rescheduled it. The value is a `rules::latest::Statement`.
        Stated = "STATED",
        /// A correction with another number has arrived while it could not be held, and nobody has decided on it.
        NumberCorrected = "NUMBER_CORRECTED",
        /// Another list's upload has spoken against it while it could not be held. The value is that hold.
        Contradicted = "CONTRADICTED",
        /// Its send time was changed. Only its history shows that: see `queue/schedule.rs`.
        Rescheduled = "RESCHEDULED",
        /// A vendor may know it by the id in the value.
        FormerId = "FORMER_ID",
        /// It had a hold other than a restore's when an update last removed it from its list.
        RemovedOnHold = "REMOVED_ON_HOLD",
        /// A person has sent it although its list was on hold. The value is when that hold began.
        PassedListHold = "PASSED_LIST_HOLD",
        /// It was cancelled with the rest of its list, and not for the sake of its customer.
        CancelledInBulk = "CANCELLED_IN_BULK",
        /// Its customer may have it, and an update of its list has shown it to be out of date.
        ToCall = "TO_CALL",
        /// Somebody has dealt with the problem in the value, such as REJECTED or TO_CALL.
        Handled = "HANDLED",
        /// Its appointment has moved, and another reminder tells its customer in time.
        Superseded = "SUPERSEDED",
        /// Its appointment has moved. The value is the key of the reminder for the new time.
        MovedTo = "MOVED_TO",
        /// It may have gone, and then lost its row. The value is the reason that would have
        /// cancelled it.
        LostRow = "LOST_ROW",
        /// `erase` has found a customer's number in its key, or its own customer's in a note or
        /// reason. The value is `key` or `notes`.
        NamesErased = "NAMES_ERASED",
        /// Of a source: it was added with the file in the value.
        SourceFile = "SOURCE_FILE",
        /// Of a source: it was added, or removed, at the time in the value.
        SourceAdded = "SOURCE_ADDED",
        SourceRemoved = "SOURCE_REMOVED",
        /// Of an agent: it ran `adopt` at the time in the value.
        Adopted = "ADOPTED",
        /// Of an agent: it ran `adopt --accounted` at the time in the value.
        Accounted = "ACCOUNTED",
        /// Of an agent: this inbox has been adopted from it. The value is when the backup was made, if that
        /// is known.
        FormerAgent = "FORMER_AGENT",
    }
}

/// Prepares a query that has `FROM fact`. The off-site copy and the comparison at boot read facts
/// before the agent has migrated the inbox. If it lacks the table, the query gets the rows with which
/// the migration would fill it.
fn prepare<'a>(inbox: &'a Connection, sql: &str) -> Result<CachedStatement<'a>> {
    let prepared = inbox.prepare_cached(sql);
    if prepared.is_ok() || INBOX.version(inbox)? >= 18 {
        return prepared;
    }

    let (facts, _) = DECLARED_STATE
        .split_once("-- begin facts\n")
        .and_then(|(_, rest)| rest.split_once("-- end"))
        .expect("the migration has these marks");
    inbox.prepare_cached(&sql.replace("FROM fact", &format!("FROM ({facts}) AS fact")))
}

impl Fact {
    /// SQL: whether it is true of the current row of `inbox`.
    pub(in crate::store::inbox) fn sql(self) -> String {
        format!(
            "EXISTS (SELECT 1 FROM fact WHERE subject = inbox.message_id AND fact.kind = '{}')",
            self.as_str()
        )
    }

    /// The values of this fact for one subject, oldest first.
    pub(crate) fn values(self, inbox: &Connection, subject: &str) -> Result<Vec<String>> {
        prepare(
            inbox,
            "SELECT value FROM fact WHERE subject = ?1 AND kind = ?2 ORDER BY id",
        )?
        .query_map([subject, self.as_str()], |row| row.lossy(0))?
        .collect()
    }

    /// Everything of which this fact is true. It reads the whole table.
    pub(crate) fn subjects(self, inbox: &Connection) -> Result<Vec<String>> {
        prepare(inbox, "SELECT subject FROM fact WHERE kind = ?1")?
            .query_map([self.as_str()], |row| row.lossy(0))?
            .collect()
    }

    pub(crate) fn is_true_of(self, inbox: &Connection, subject: &str) -> Result<bool> {
        Ok(!self.values(inbox, subject)?.is_empty())
    }

    pub(crate) fn has_value(self, inbox: &Connection, subject: &str, value: &str) -> Result<bool> {
        Ok(self.values(inbox, subject)?.iter().any(|one| one == value))
    }
}

impl Turn<'_> {
    pub(in crate::store::inbox) fn establish(
        &self,
        fact: Fact,
        subject: &str,
        value: &str,
    ) -> Result<()> {
        self.prepare_cached(
            "INSERT OR IGNORE INTO fact (at_ms, subject, kind, value) VALUES (?1, ?2, ?3, ?4)",
        )?
        .execute(params![self.now_ms, subject, fact.as_str(), value])
        .map(drop)
    }

    pub(in crate::store::inbox) fn retract(&self, fact: Fact, subject: &str) -> Result<()> {
        self.prepare_cached("DELETE FROM fact WHERE subject = ?1 AND kind = ?2")?
            .execute([subject, fact.as_str()])
            .map(drop)
    }

    /// Records the facts that an action implies. The migration to format 18 derives the same facts
    /// from the log of an earlier release.
    pub(super) fn establish_facts(
        &self,
        by: &By,
        subject: &str,
        before: Option<&str>,
        after: Option<&str>,
    ) -> Result<()> {
        let establish = |fact, value: &str| self.establish(fact, subject, value);

        if before == Some("ERROR") {
            establish(Fact::WasUnknown, "")?;
            if after == Some("PENDING") {
                establish(Fact::Overruled, "")?;
            }
        }

        let Some(did) = Did::parse(by.did) else {
            return Ok(());
        };
        match (did, before, after) {
            (Did::LateCancel, ..) | (Did::Cancel, _, Some("CANCELLED")) => {
                establish(Fact::Cancelled, &by.who)
            }
            (Did::Lookup, _, Some("PENDING")) | (Did::Hold | Did::Cancel, _, Some("ERROR")) => {
                establish(Fact::NeedsPerson, "")
            }
            (Did::Release, _, Some("PENDING")) => establish(Fact::Released, ""),
            (Did::Overrule, ..) => establish(Fact::Overruled, ""),
            (Did::Resend, ..) => establish(Fact::Copied, ""),
            (Did::Handled, _, Some(problem)) => establish(Fact::Handled, problem),
            (Did::Failover, Some(destination), _) => establish(Fact::FailedOver, destination),
            (Did::Merge, Some(id), _) => establish(Fact::FormerId, id),
            (Did::AddSource, _, file) => {
                if let Some(file) = file {
                    establish(Fact::SourceFile, file)?;
                }
                establish(Fact::SourceAdded, &self.now_ms.to_string())
            }
            (Did::RemoveSource, ..) => establish(Fact::SourceRemoved, &self.now_ms.to_string()),
            (Did::Adopt, ..) => establish(Fact::Adopted, &self.now_ms.to_string()),
            (Did::AccountFor, ..) => establish(Fact::Accounted, &self.now_ms.to_string()),
            _ => Ok(()),
        }
    }
}

/// Who cancelled the message, in time or too late.
pub(in crate::store::inbox) fn canceller(
    inbox: &Connection,
    id: i64,
) -> rusqlite::Result<Option<String>> {
    inbox.prepare_cached("SELECT value FROM fact WHERE subject = (SELECT message_id FROM inbox WHERE id = ?1) AND kind = ?2",
    )?
    .query_row((id, Fact::Cancelled.as_str()), |row| row.lossy(0))
    .optional()
}

pub(crate) fn was_cancelled(inbox: &Connection, id: i64) -> rusqlite::Result<bool> {
    Ok(canceller(inbox, id)?.is_some())
}

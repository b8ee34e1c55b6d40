//! The keys of the table `meta`, and what a restore does with each.

use std::borrow::Cow;
use std::fmt::Display;

use rusqlite::types::Assign;
use rusqlite::{Connection, OptionalExtension, Result, ToSql};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::store::db::Lossy;

/// Which value a key has after a restore.
#[derive(Clone, Copy)]
pub(crate) enum OnRestore {
    /// The backup's value, because it describes that file, or because the next agent determines it
    /// again.
    Backup,
    /// The backup's value, or else the replaced file's.
    Union,
    /// The replaced file's value, if that file is the newer one.
    Newer,
    /// The higher number.
    Highest,
    /// None: the key is deleted.
    Dropped,
    /// A value that the merge or another rule computes.
    Merged,
}

macro_rules! keys {
    ($($(#[$doc:meta])* $name:ident = $spelling:literal => $rule:ident,)*) => {
        /// A key of `meta`. If its spelling ends in a space or a colon, a subject follows it: see
        /// [`Meta::of`].
        #[derive(Clone, Copy)]
        pub(crate) enum Meta { $($(#[$doc])* $name,)* }

        impl Meta {
            pub(crate) const ALL: &[Self] = &[$(Self::$name),*];

            pub(crate) const fn as_str(self) -> &'static str {
                match self { $(Self::$name => $spelling,)* }
            }

            pub(crate) fn on_restore(self) -> OnRestore {
                match self { $(Self::$name => OnRestore::$rule,)* }
            }
        }
    };
}

keys! {
    Schema = "schema" => Backup,
    Agent = "agent" => Backup,
    Runs = "runs" => Backup,
    Running = "running" => Backup,
    Seen = "seen" => Backup,
    TimeZone = "time zone" => Backup,
    /// The kinds with `hide_text`, as a JSON array of GLOB patterns. Without it, the views show no text.
    HiddenKinds = "hidden kinds" => Dropped,
    ClockEpoch = "clock epoch" => Backup,
    PhonesMissing = "phones missing" => Union,

    // Restores and moves.
    NeedsAdopt = "held" => Backup,
    CopiedAt = "copied at" => Backup,
    RestoreToken = "restore" => Backup,
    /// Kept from a restore until `adopt`. Its value is the last row id in the backup's `outbox.db`.
    /// Outbox rows up to that id still have the message ids that they had before the restore.
    BackupRows = "backup rows" => Backup,
    Witnessed = "witnessed" => Merged,
    MissingPeriod = "missing period" => Merged,
    AdoptedUpTo = "adopted up to" => Merged,
    Unadopted = "unadopted " => Union,
    ForgottenSource = "surviving mirror " => Union,
    NeverServed = "never served " => Dropped,
    /// Kept until `adopt`. It is present if a vendor account or a route differs from the backup's.
    SettingsChanged = "settings changed" => Backup,
    /// The routes that were configured when the agent last started.
    Routes = "routes" => Backup,
    CurrentId = "id " => Union,
    CopySearch = "copy search" => Backup,
    Retired = "retired" => Backup,
    Final = "final" => Backup,

    // Sources and lists.
    Drift = "drift " => Union,
    Table = "table " => Union,
    /// Where the path of a followed file led when the file was last read.
    LinkTarget = "link target of " => Newer,
    LostKeys = "lost keys " => Union,
    CancelsReplayed = "cancels replayed " => Backup,
    NamedDestinationsRead = "named destinations read " => Backup,
    SharedReports = "reports of " => Backup,
    SharedPauses = "pauses of " => Newer,
    SharedJobs = "jobs of " => Union,
    Batch = "batch:" => Merged,
    /// The hold of a whole list. Empty once it has ended.
    ListHold = "hold of " => Newer,
    /// A list that was put on hold because `source reassign` has taken it from this agent.
    ReassignedList = "reassigned " => Union,
    /// See `schedule::sent_ahead_ms`.
    ListsSentAhead = "lists sent ahead" => Highest,
    /// What a job's last success has worked with: see `jobs::Setup`.
    JobSetup = "setup of job " => Union,
    /// Some message may be waiting for this job's next run.
    JobAwaited = "awaited job " => Union,

    // Destinations.
    DestinationNames = "destination names" => Merged,
    /// The destination's account. A restore drops it, so that no lookup requeues a message whose
    /// request may have gone to another account.
    AccountOf = "account of " => Dropped,
    AccountSince = "account since " => Backup,
    LastPause = "last pause of " => Newer,
    /// When the destination stopped being the mock vendor.
    MockUntil = "mock until " => Backup,
    /// The periods before that time in which it was a real vendor, as JSON.
    RealPeriods = "real periods of " => Backup,
    Failovers = "failovers" => Backup,
    /// The time and the id of the last message that was examined for an overdue report.
    ResultsExamined = "results examined" => Backup,
    LimitsClock = "limits clock" => Merged,
    LimitsKey = "limits key" => Merged,

    // Opt-outs.
    Region = "region " => Union,
    /// The highest `opt_out.entry` ever deleted. If that number were reused, `opt_outs/published.rs`
    /// would miss the new row.
    LastDeletedOptOut = "last deleted opt-out entry" => Backup,
    OptOutsPublished = "opt-outs published to " => Backup,
    WipedRecipientsKey = "wiped recipients key" => Union,

    // Retention and erasure.
    WipedUpTo = "wiped " => Backup,
    ForgottenUpTo = "forgotten " => Backup,
    SweptUpTo = "swept " => Backup,
    ForgottenBefore = "outbox rows kept from" => Backup,
    /// The finish time of the newest message that retention has deleted.
    DeletedUntil = "deleted until" => Highest,
    /// Like `DeletedUntil`, but no message with a time in the future moves it ahead of retention.
    KeysDeletedUntil = "keys deleted until" => Backup,
    ErasedEarly = "erased early " => Merged,
    EraseAtStart = "erase at start" => Backup,
    EraseAfterWiping = "erase after wiping" => Backup,
    EraseWiped = "erase wiped" => Backup,
    EraseRebuilt = "erase rebuilt" => Backup,

    // Alerts, events and metrics.
    Alerts = "alerts " => Backup,
    /// The id of the last entry of unused input that was no repeat.
    LastNewUnused = "last new unused input" => Highest,
    Outage = "outage" => Backup,
    LastOutage = "last outage" => Backup,
    EventWebhook = "event webhook" => Backup,
    /// The number of messages ever ingested, unless the highest row id is larger. So it needs no write
    /// until an id is reused.
    Enqueued = "counter enqueued" => Newer,
    /// The destinations that have their own Prometheus series, separated by spaces. The list only grows.
    CounterLabels = "counter labels" => Newer,
}

/// A whole key, including its subject.
pub(crate) struct Key(Cow<'static, str>);

impl Meta {
    /// The key for one source, destination or message.
    pub(crate) fn of(self, subject: impl Display) -> Key {
        Key(format!("{}{subject}", self.as_str()).into())
    }

    /// SQL: whether `key` is this one, with any subject.
    pub(crate) fn sql(self) -> String {
        let spelling = self.as_str();
        let wildcard = if spelling.ends_with([' ', ':']) {
            "*"
        } else {
            ""
        };
        format!("key GLOB '{spelling}{}'", wildcard)
    }

    /// The subject and the value of each key of this kind.
    pub(crate) fn all(self, inbox: &Connection) -> Result<Vec<(String, String)>> {
        inbox
            .prepare_cached("SELECT substr(key, length(?1) + 1), value FROM meta WHERE key >= ?1 AND key < ?1 || char(1114111)")?
            .query_map([self.as_str()], |row| Ok((row.lossy(0)?, row.lossy(1)?)))?
            .collect()
    }
}

impl From<Meta> for Key {
    fn from(meta: Meta) -> Self {
        Self(meta.as_str().into())
    }
}

impl ToSql for Key {
    fn to_sql(&self, place: Assign) -> Result<()> {
        self.0.to_sql(place)
    }
}

impl ToSql for Meta {
    fn to_sql(&self, place: Assign) -> Result<()> {
        self.as_str().to_sql(place)
    }
}

pub(super) fn meta(inbox: &Connection, key: impl Into<Key>) -> Result<Option<String>> {
    inbox
        .prepare_cached("SELECT value FROM meta WHERE key = ?1")?
        .query_row([key.into()], |row| row.get(0))
        .optional()
}

pub(super) fn meta_number(inbox: &Connection, key: impl Into<Key>) -> Result<Option<i64>> {
    Ok(meta(inbox, key)?.and_then(|text| text.parse().ok()))
}

/// A value that is stored as JSON. `None` also if it is unreadable.
pub(super) fn meta_json<T: DeserializeOwned>(
    inbox: &Connection,
    key: impl Into<Key>,
) -> Result<Option<T>> {
    Ok(meta(inbox, key)?.and_then(|json| serde_json::from_str(&json).ok()))
}

pub(super) fn set_meta_json(
    inbox: &Connection,
    key: impl Into<Key>,
    value: &impl Serialize,
) -> Result<()> {
    set_meta(inbox, key, &serde_json::json!(value).to_string())
}

pub(super) fn set_meta(inbox: &Connection, key: impl Into<Key>, value: &str) -> Result<()> {
    inbox
        .prepare_cached("INSERT OR REPLACE INTO meta VALUES (?1, ?2)")?
        .execute((key.into(), value))
        .map(drop)
}

/// Deletes a key. Returns whether it existed.
pub(super) fn remove_meta(inbox: &Connection, key: impl Into<Key>) -> Result<bool> {
    let removed = inbox
        .prepare_cached("DELETE FROM meta WHERE key = ?1")?
        .execute([key.into()])?;
    Ok(removed == 1)
}

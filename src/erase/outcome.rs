//! What `erase` did, and what it could not reach.

use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct Erased {
    /// False for a preview.
    pub erased: bool,
    pub messages: u32,
    /// Those of them that were waiting.
    pub cancelled: u32,
    /// False if the request has to be repeated, here or on another server.
    pub complete: bool,
    pub leftovers: Vec<Leftover>,
}

#[derive(PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct Leftover {
    pub code: Remainder,
    /// A source, a server, a count or an error, depending on the code.
    pub detail: String,
    pub text: String,
}

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Remainder {
    InFlight,
    Unreachable,
    FileBytes,
    WaitingElsewhere,
    OtherAgent,
    ApplicationFile,
    LogRows,
    Postgres,
    RemovedSource,
    Keys,
    UnknownOutcomes,
    Copies,
    Replica,
    Offsite,
    Conditions,
    Jobs,
    // They need not wait, but the API shows this name.
    WaitingVersions,
}

impl Remainder {
    pub(crate) fn needs_repeat(self) -> bool {
        matches!(
            self,
            Self::InFlight | Self::Unreachable | Self::FileBytes | Self::WaitingElsewhere
        )
    }

    pub(super) fn with(self, detail: &str) -> Leftover {
        let text = match self {
            Self::InFlight => "Some messages are still being sent or ingested. Run `erase` again while the agent is running.".into(),
            Self::Unreachable => format!("An outbox cannot be reached, and its messages may still be sent ({detail}). Run `erase` again."),
            Self::FileBytes => format!("Deleted text may remain in the database files ({detail}). Stop the program that is reading them, or fix the error, then run `erase` again."),
            Self::WaitingElsewhere => format!("The server {detail} has not confirmed the cancellation, and may still send. Run `erase` on that server, or again here once its agent is running."),
            Self::OtherAgent => format!("The server {detail} keeps its own copies. Run `erase` there too."),
            Self::ApplicationFile => format!("The application {detail} has its own tables, and its file may keep deleted text until it runs VACUUM, and then PRAGMA wal_checkpoint(TRUNCATE)."),
            Self::LogRows => format!("Only the application can delete the customer's rows from its table onceward_log (source and ids: {detail})."),
            Self::Postgres => format!("PostgreSQL ({detail}) keeps old row versions until VACUUM FULL, and in its WAL archives."),
            Self::RemovedSource => format!("The source {detail} was removed, so the rows in its application's database are not erased."),
            Self::Keys => format!("Keys are kept to prevent duplicates, including {detail} containing the number."),
            Self::UnknownOutcomes => format!("Unknown outcomes remain unsettled ({detail}). They can be settled, but not sent again."),
            Self::Copies => "Backups, the .old-* files of a restore, downloaded files, notes typed by staff and the vendor's records are not erased. Opt-outs stay.".into(),
            Self::Offsite => format!("Off-site snapshots keep the data for up to {detail} days, as long as `backup --offsite` keeps running."),
            Self::Conditions => format!("The list {detail} remembers its --where conditions, except for values unique to this customer. If a condition may have referred to the customer, specify the conditions again in the next update."),
            Self::Jobs => format!("{detail} can bring the customer's messages back. Run `erase` again afterwards."),
            Self::WaitingVersions => format!("Other versions of the customer's messages have another number, so they are not erased: {detail}. They may name the customer. Cancel any that still waits and should not go. You can erase that number too, but that also takes its other messages."),
            Self::Replica => "A replica, such as Litestream's, still has the data. Once the erasure is complete with Litestream stopped, delete the replica and the hidden .*-litestream folder beside each database, and start Litestream again.".into(),
        };
        Leftover {
            code: self,
            detail: detail.to_owned(),
            text,
        }
    }
}

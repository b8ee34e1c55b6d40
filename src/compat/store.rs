//! The public modules `inbox` and `outbox`: those of `store`, and the released functions that the
//! agent no longer calls.

/// The agent's database, `inbox.db`, which owns the state of every message.
pub mod inbox {
    pub use crate::store::inbox::*;

    /// The reason prefix of a message that now belongs to another agent.
    pub const GIVEN_AWAY: &str = "GIVEN_AWAY:";
}

/// The tables into which applications insert their messages.
pub mod outbox {
    pub use crate::store::outbox::*;

    /// Whether the path of a source is the URL of a database that several agents share.
    pub fn is_shared(path: &str) -> bool {
        crate::store::inbox::SourceKind::of(path) == crate::store::inbox::SourceKind::Shared
    }

    /// The table `suppress` in `outbox.db`.
    pub mod suppress {
        pub use crate::compat::opt_outs::{add, remove};
        pub use crate::store::outbox::suppress::*;
    }

    /// An outbox in PostgreSQL, which several agents share.
    #[cfg(feature = "postgres")]
    pub mod postgres {
        pub use crate::store::outbox::postgres::*;

        #[doc(hidden)]
        pub mod people {
            pub use crate::store::outbox::postgres::people::*;

            /// The reason prefix of a row that another agent may have sent.
            pub const REASSIGNED: &str = "REASSIGNED:";
        }
    }

    /// An outbox in a SQLite file.
    pub mod sqlite {
        pub use crate::store::outbox::sqlite::*;

        #[doc(hidden)]
        pub mod adopt {
            pub use super::functions::rows_after;
            pub use crate::store::outbox::sqlite::adopt::*;
        }

        pub use self::functions::install;

        #[doc(hidden)]
        pub mod waiting {
            pub use super::functions::list;
            pub use crate::store::outbox::sqlite::waiting::*;
        }

        mod functions {
            use std::path::Path;

            use crate::model::lifecycle::Status;
            use crate::model::reason::Holds;
            use crate::model::recipient::Region;
            use crate::store::db::DbError;
            use crate::store::inbox::lists::update::REMOVED;
            use crate::store::inbox::recovery::adopt::{MAY_BE_SENT, RowState};
            use crate::store::inbox::{Filter, InitialStatus};
            use crate::store::outbox::Row;
            use crate::store::outbox::sqlite::adopt::states_after;
            use crate::store::outbox::sqlite::install::install_as;
            use crate::store::outbox::sqlite::waiting::list_before;

            /// Up to `max` rows after `id`, each with its initial status: its final status in the
            /// outbox, or else HELD.
            pub fn rows_after(
                path: &Path,
                id: i64,
                max: u32,
            ) -> Result<Vec<(Row, InitialStatus)>, DbError> {
                let initial = |state| match state {
                    RowState::Ended(status, reason) => InitialStatus::Ended(status, reason),
                    RowState::Removed => {
                        InitialStatus::Ended(Status::Cancelled, Some(REMOVED.into()))
                    }
                    RowState::Open { holds, .. } => {
                        let may_be_sent = Holds::parse(Some(MAY_BE_SENT));
                        let holds = Holds::parse(Some(&holds)).with(&may_be_sent);
                        InitialStatus::Hold(holds.to_string())
                    }
                };

                Ok(states_after(path, id, max, 0)?
                    .into_iter()
                    .map(|(row, adopted)| (row, initial(adopted.state)))
                    .collect())
            }

            /// Creates the outbox tables in an application's file. Returns the agent that owns the
            /// outbox: `agent` if it is new.
            pub fn install(path: &Path, name: &str, agent: &str) -> Result<String, DbError> {
                install_as(path, name, agent, None)
                    .map(|installed| installed.owner.unwrap_or_default())
            }

            /// The matching rows that are not yet ingested, newest first.
            pub fn list(path: &Path, filter: &Filter, limit: u32) -> Result<Vec<Row>, DbError> {
                list_before(Region::KOREA, path, &filter.clone().into(), i64::MAX, limit)
            }
        }
    }
}

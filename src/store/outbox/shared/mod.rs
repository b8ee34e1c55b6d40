//! The interface to a database that several agents share as their outbox.
//!
//! Other modules reach that database only through [`SharedStore`]. The relay's round for it is in
//! `src/engine/relay/shared/`, and `src/store/outbox/postgres/mod.rs` explains why no two agents
//! send the same message.
//!
//! To support another database, implement [`SharedStore`] in a folder beside `postgres/`, and select
//! it by its URL's scheme in [`connect`] and in the settings' validation.

mod member;
mod opt_outs;
pub(crate) mod report_log;
mod reports;
mod store;
mod types;

use std::time::Duration;

pub(crate) use self::member::{Session, SharedOutbox};
pub(crate) use self::opt_outs::{OptOutReplica, open_for_sharing, stay_local};
pub(crate) use self::reports::ReportExchange;
pub(crate) use self::store::SharedStore;
pub(crate) use self::types::Among;
pub(crate) use self::types::{ImportCounts, OptOutChange, PauseOrders, ReportLog, SearchPage};
pub(crate) use self::types::{Reassigned, SharedRow, SharingAgent};
use crate::config::SourceSettings;
use crate::store::db::DbError;

/// How long after its last stored heartbeat an agent can no longer start a request. It covers the
/// lease, the interval between stored heartbeats, and a margin for clock drift.
pub(crate) const SILENCE_MIN: Duration = Duration::from_secs(45);

/// The store of a `[[source]]`, which connects on first use. Fails only if this build does not
/// support its database.
pub(crate) fn connect(source: &SourceSettings) -> Result<Box<dyn SharedStore>, DbError> {
    cfg_select! {
        feature = "postgres" => Ok(Box::new(super::postgres::Server::new(source))),
        _ => Err(DbError::unusable(
            source.name.as_ref(),
            "this program was built without PostgreSQL support",
        )),
    }
}

/// An agent's name in a shared outbox. It includes the source, so that a database configured twice
/// does not send each message twice.
pub(crate) fn name_there(agent: &str, source: &str) -> String {
    format!("{agent}:{source}")
}

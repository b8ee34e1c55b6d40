//! The interface to a database that several agents share. To support another database, implement [`SharedStore`] in a folder beside
//! `postgres/`, and select it in [`connect`].

mod member;
mod opt_outs;
mod reports;
mod store;
mod types;

pub(crate) use self::member::{Session, SharedOutbox};
pub(crate) use self::opt_outs::OptOutReplica;
pub(crate) use self::reports::ReportExchange;
pub(crate) use self::store::SharedStore;
pub use self::types::{Among, Reassigned, SharedRow, SharingAgent};
pub(crate) use self::types::{ImportCounts, OptOutChange, PauseOrders, ReportLog, SearchPage};
use crate::config::SourceSettings;
use crate::db::DbError;

/// The store of a `[[source]]`, which connects on first use. Fails only if this build does not support its database.
pub(crate) fn connect(source: &SourceSettings) -> Result<Box<dyn SharedStore>, DbError> {
    #[cfg(feature = "postgres")]
    if super::is_shared(&source.url) {
        return Ok(Box::new(super::postgres::Server::new(source)));
    }
    Err(DbError::unusable(source.name.as_ref(), "this program was built without PostgreSQL support"))
}

/// How an agent is called there. Two names for one database, by mistake, are two agents: else each message would go twice.
pub fn name_there(agent: &str, source: &str) -> String {
    format!("{agent}:{source}")
}

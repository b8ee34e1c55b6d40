//! The operations that a database must provide to be a shared outbox.

use std::time::Duration;

use super::report_log::LogEntry;
use super::{
    Among, ImportCounts, OptOutChange, PauseOrders, Reassigned, ReportLog, SearchPage, SharedRow,
    SharingAgent,
};
use crate::config::{Route, Settings};
use crate::model::recipient::{RecipientSearch, Region};
use crate::policy::consent::OptOut;
use crate::store::db::DbError;
use crate::store::db::migrate::Migrations;
use crate::store::inbox::actions::requests::{AnsweredCancel, Decision};
use crate::store::inbox::jobs::shared::SharedJob;
use crate::store::inbox::lists::batches::{Member, MemberQuery};
use crate::store::inbox::opt_outs::OptOutRow;
use crate::store::inbox::shared::pauses::PauseOrder;
use crate::store::inbox::shared::report_exchange::{ReportPage, SharedReport};
use crate::store::inbox::{Filter, Load, Record};
use crate::store::outbox::Outbox;
use crate::store::outbox::drift::Drift;
use crate::store::outbox::list_owner::ListOwner;
use crate::store::outbox::sqlite::waiting::OutboxPage;
use crate::store::outbox::waker::Waker;

/// A connection to a shared outbox. Each change is one durable transaction. `this` is the caller's
/// [`name_there`](super::name_there).
pub(crate) trait SharedStore: Send {
    /// Sets the timeout of each call.
    fn with_patience(self: Box<Self>, timeout: Duration) -> Box<dyn SharedStore>;
    /// Sets the region that searches assume for phone numbers without a country code.
    fn in_region(self: Box<Self>, region: Region) -> Box<dyn SharedStore>;
    /// Turns the connection into the outbox from which the relay of `agent` ingests.
    fn into_outbox(
        self: Box<Self>,
        agent: &str,
        settings: &Settings,
        waker: Waker,
    ) -> Box<dyn Outbox>;

    /// Whether the database has every key. False after a failover or restore, until every agent has
    /// put back the keys that it lost.
    fn has_all_keys(&mut self) -> Result<bool, DbError>;
    fn batch_definitions(&mut self) -> Result<Vec<String>, DbError>;
    /// Stores batch definitions, given as (key, JSON). Replaces another batch of the same name only if its
    /// secret is `replaceable`.
    fn define_batches(
        &mut self,
        definitions: &[(String, String)],
        replaceable: &[String],
    ) -> Result<(), DbError>;
    /// Visits every key of a batch, including those whose rows were deleted.
    fn batch_members(
        &mut self,
        query: MemberQuery<'_>,
        visit: &mut dyn FnMut(Member),
    ) -> Result<(), DbError>;
    fn list_owner(&mut self) -> Result<ListOwner, DbError>;
    /// Changes that record under a lock, and returns the result.
    fn change_list_owner(
        &mut self,
        change: &mut dyn FnMut(&mut ListOwner),
    ) -> Result<ListOwner, DbError>;

    fn migrations(&self) -> &'static Migrations;
    /// The SQL that [`Self::migrate`], and optionally [`Self::refuse_old_agents`], would run.
    fn migration_script(&mut self, refuses_old_agents: bool) -> Result<String, DbError>;

    fn drift(&mut self) -> Result<Drift, DbError>;
    /// Repairs drift and migrates to the latest version.
    fn migrate(&mut self, drift: &Drift) -> Result<(), DbError>;
    /// Makes the outbox refuse agents of an earlier release than this one. Fails while such an
    /// agent is registered.
    fn refuse_old_agents(&mut self) -> Result<(), DbError>;
    /// Tries a transaction, and returns warnings about durability.
    fn check(&mut self) -> Result<Vec<&'static str>, DbError>;
    /// Warnings about the database's encoding, publications and foreign keys.
    fn setup_warnings(&mut self) -> Result<Vec<String>, DbError>;

    /// Fails if the database may hide rows from this agent.
    fn require_all_rows(&mut self) -> Result<(), DbError>;
    /// For a test system: fails while an agent that may be in production is registered.
    fn refuse_production(&mut self, this: &str) -> Result<(), DbError>;
    fn lacks_replica_identity(&mut self) -> Result<bool, DbError>;
    fn set_replica_identity(&mut self) -> Result<(), DbError>;

    /// Counts unclaimed messages, up to `limit` for each combination of kind, destination, class
    /// and priority.
    fn waiting(&mut self, limit: u32) -> Result<Load, DbError>;
    /// The ids of a few rows whose due time has too many digits for epoch milliseconds.
    fn never_due(&mut self) -> Result<Vec<String>, DbError>;
    /// The keys that this agent has claimed and may not have ingested yet.
    fn claimed_keys(&mut self, this: &str, limit: u32) -> Result<Vec<String>, DbError>;
    fn find(&mut self, name: &str, this: &str) -> Result<Option<SharedRow>, DbError>;
    /// The unclaimed messages with these ids or keys.
    fn free(&mut self, names: &[String], this: &str) -> Result<Vec<SharedRow>, DbError>;
    /// Up to `limit` matching messages that `this` agent does not own, or is still ingesting.
    fn search(
        &mut self,
        filter: &Filter,
        routes: &[Route],
        this: &str,
        limit: u32,
        among: Among,
    ) -> Result<Vec<SharedRow>, DbError> {
        let first_page = SearchPage {
            among,
            before: i64::MAX,
            limit,
        };
        let rows = self.search_page(filter, routes, this, first_page)?;
        Ok(rows.into_iter().map(|(_, row)| row).collect())
    }
    /// One page of [`Self::search`], with the id of each row.
    fn search_page(
        &mut self,
        filter: &Filter,
        routes: &[Route],
        this: &str,
        page: SearchPage,
    ) -> Result<Vec<(i64, SharedRow)>, DbError>;
    /// Up to `limit` of this agent's rows, with `id > after`.
    fn page(&mut self, this: &str, after: i64, limit: u32) -> Result<OutboxPage, DbError>;

    /// Claims the messages `ids`, for this agent to ingest as HELD with `reason`. Returns the ids
    /// that it has claimed.
    fn fetch(&mut self, ids: &[String], this: &str, reason: &str) -> Result<Vec<String>, DbError>;
    /// Inserts a reschedule request, and returns its row id. `None` if the outbox needs a
    /// migration.
    fn request_reschedule(&mut self, key: &str, not_before_ms: i64)
    -> Result<Option<i64>, DbError>;
    /// The answer to a request, once an agent has given one.
    fn decision(&mut self, request: i64) -> Result<Option<Decision>, DbError>;
    /// Up to `limit` cancel requests answered APPLIED or TOO_LATE, with `id > after`.
    fn answered_cancels(&mut self, after: i64, limit: u32) -> Result<Vec<AnsweredCancel>, DbError>;
    /// Adds the deduplication keys of another source's `records`, so that their events are not sent
    /// again.
    fn import_keys(&mut self, records: &[Record], counts: &mut ImportCounts)
    -> Result<(), DbError>;

    /// Publishes opt-outs, or with `opt_in` their removal. Returns the database's time.
    fn tell_opt_outs(
        &mut self,
        recipients: &[&str],
        covers: &OptOut,
        note: Option<&str>,
        opt_in: bool,
    ) -> Result<i64, DbError>;
    /// How many of these recipients the database's encoding cannot hold in any spelling.
    fn count_unpublishable(&mut self, recipients: &[&str]) -> Result<usize, DbError>;
    /// Publishes existing opt-outs with their original times. Returns false after a short wait if
    /// another transaction blocks the write.
    fn publish_opt_outs(&mut self, rows: &[OptOutRow]) -> Result<bool, DbError>;
    /// The next page of the opt-out log.
    fn opt_outs_after(&mut self, position: i64) -> Result<Vec<OptOutChange>, DbError>;
    /// Replaces this agent's jobs of opt-outs. False if the outbox needs a migration.
    fn publish_jobs(&mut self, this: &str, jobs: &[SharedJob]) -> Result<bool, DbError>;
    /// The jobs of opt-outs of the other agents, also of lost ones.
    fn jobs_of_others(&mut self, this: &str) -> Result<Vec<SharedJob>, DbError>;
    /// Deletes those with this name.
    fn retire_job(&mut self, this: &str, name: &str) -> Result<(), DbError>;

    fn agents(&mut self, this: &str) -> Result<Vec<SharingAgent>, DbError>;
    /// The number of the last status change that `this` agent has written back. `None` if the agent
    /// is not registered.
    fn last_applied_change(&mut self, this: &str) -> Result<Option<i64>, DbError>;
    /// Gives the messages of a lost agent to another one. `longest` is the longest request timeout
    /// of any destination.
    fn reassign(
        &mut self,
        from: &str,
        to: &str,
        last_seen: &str,
        longest: Duration,
    ) -> Result<Reassigned, DbError>;

    /// Every row that matches a customer, whichever agent owns it.
    fn rows_of_customer(
        &mut self,
        customer: &RecipientSearch,
        this: &str,
    ) -> Result<Vec<SharedRow>, DbError>;
    /// Inserts a request to cancel the messages of each key, including copies and retries. Returns
    /// each key with its request's row id. Does nothing if the outbox needs a migration, or if a
    /// registered agent is too old to read requests.
    fn request_cancels(&mut self, keys: &[&str]) -> Result<Vec<(String, i64)>, DbError>;
    /// Writes the final status of one of this agent's rows.
    fn finish_own(&mut self, record: &Record, this: &str) -> Result<(), DbError>;
    /// Cancels those of `rows` that are unclaimed, and wipes the finished ones.
    fn wipe(&mut self, rows: &[SharedRow]) -> Result<(), DbError>;

    /// Stores an order to pause or resume a destination, and returns the order's revision number.
    /// `None` if the outbox needs a migration.
    fn order_pause(&mut self, order: &PauseOrder) -> Result<Option<i64>, DbError>;
    /// The latest pause or resume order for each destination. `None` if the outbox needs a
    /// migration.
    fn pause_orders(&mut self, this: &str) -> Result<Option<PauseOrders>, DbError>;
    /// Records that this agent has applied these orders, and restores those that the database has
    /// lost.
    fn confirm_pauses(&mut self, this: &str, orders: &[PauseOrder]) -> Result<(), DbError>;
    /// The registered agents that have not applied the pause or resume order with this revision.
    fn unconfirmed_agents(&mut self, revision: i64) -> Result<Vec<String>, DbError>;

    /// The state of the report log. `None` if the outbox needs a migration, in which case the next
    /// three calls fail.
    fn report_log(&mut self) -> Result<Option<ReportLog>, DbError>;
    /// Appends the entries that the log does not have yet, and publishes their
    /// [opt-outs](super::report_log::new_opt_outs).
    fn append_to_report_log(&mut self, entries: &[LogEntry]) -> Result<(), DbError>;
    /// The reports in the next page of the log.
    fn reports_after(&mut self, position: i64) -> Result<ReportPage, DbError>;
    /// The reports about these ids. A report is found by its message id, or by the vendor's id if
    /// it has no message id.
    fn reports_about(&mut self, ids: &[&str]) -> Result<Vec<SharedReport>, DbError>;
}

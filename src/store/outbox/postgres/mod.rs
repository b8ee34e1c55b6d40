//! An outbox in PostgreSQL, which several agents share. `schema.postgres.sql` has its tables.
//!
//! The application may insert into all columns of the outbox, because an ORM names them all. A
//! trigger keeps it from claiming a row.
//!
//! # Ownership
//!
//! A claim makes a PENDING row PUBLISHING, and writes the agent to `claimed_by`. The agent ingests
//! the row, and marks it PUBLISHED in its next exchange (`exchange.rs`). It sends only while it has
//! a lease, which each heartbeat renews (`look.rs`). It gets a lease after reconciling: writing
//! back whatever the outbox lacks (`compare.rs`). Rows change their owner in a hand-back
//! (`hand_back.rs`), or when an operator reassigns those of a lost agent (`agents.rs`).
//!
//! # Invariants
//!
//! - **Each claimed row has one owner,** which sends the message only after PostgreSQL has
//!   committed both the ownership and the status PUBLISHED. A PUBLISHING row was therefore not
//!   sent, and can be reassigned at any time.
//! - **A PUBLISHED row may have been sent,** so after a reassignment its next owner ingests it as
//!   ERROR. Until then, the row is PUBLISHING with a `reason` that `onceward.is_doubtful`
//!   recognizes.
//! - **No state outlives a transaction, and statements are unnamed,** to support PgBouncer in
//!   transaction mode.

mod agents;
mod aside;
mod batches;
mod compare;
mod drift;
mod early;
mod encoding;
mod erase;
mod exchange;
mod hand_back;
mod insert;
mod jobs;
mod keys;
mod line;
mod look;
mod migrate;
mod opt_outs;
mod pause;
pub(crate) mod people;
mod repair;
mod reports;
mod requests;
mod retention;
mod row;
mod server;
mod setup;
mod shape;
mod store;
mod test_system;
mod typed;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use self::compare::{Comparing, Joined};
use self::row::{MESSAGE, read};
pub use self::server::Server;
use super::drift::Drift;
use super::requests::RequestTable;
pub(crate) use super::shared::name_there;
use super::shared::{OptOutReplica, SharedOutbox};
use super::waker::Waker;
use super::{Compared, Look, Outbox, Row, Taken, Wanted};
use crate::base::clock;
use crate::config::Route;
use crate::store::db::DbError;
use crate::store::inbox::{Record, StatusChange};

/// Poll interval for new rows. LISTEN does not work behind PgBouncer.
const POLL: Duration = Duration::from_millis(250);

/// Begins a durable transaction, which the server aborts if the agent vanishes. The `search_path`
/// excludes other users' functions and operators. JIT is off, because compiling takes longer than
/// any of our statements. Warnings are on, because only a warning reveals that a commit did not
/// wait for its standby.
const BEGIN: &str = "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL synchronous_commit = on; SET LOCAL statement_timeout = '10s';
                     SET LOCAL idle_in_transaction_session_timeout = '10s'; SET LOCAL search_path = pg_catalog, pg_temp;
                     SET LOCAL jit = off; SET LOCAL client_min_messages = warning";

/// An SQL condition: the agent is registered, `$2` is the id of its latest start, and it has
/// reconciled with this PostgreSQL server.
const IS_KNOWN: &str =
    "seen_at IS NOT NULL AND run = $2 AND compared = (SELECT onceward.server_id())";

/// One agent's connection to a shared outbox.
pub struct PostgresOutbox {
    server: Server,
    agent: String,
    is_production: bool,
    /// The id of this start of the agent. Empty before the first reconciliation.
    run: String,
    last_server_id: Option<String>,
    /// The database's heartbeat counter for this agent. A decrease reveals a restore.
    beats: Option<i64>,
    /// When an agent with this id was last seen on another machine. If that time advances, one of
    /// the two agents is a copy.
    seen_elsewhere_ms: Option<i64>,
    opt_outs: OptOutReplica,
    waker: Waker,
    key_retention: Duration,
    needs_reconcile: bool,
    /// The ids of the registered agents, kept to register them again if a failover loses one.
    agents: Vec<String>,
    /// The number of the last status change that was written back.
    cursor: i64,
    /// The changes that are not written back yet, because an application has locked their rows.
    deferred: Vec<StatusChange>,
    retention_cursor: i64,
    /// Whether this machine's clock agrees with the database's. If not, the agent claims nothing.
    clocks_agree: bool,
    request_table_exists: bool,
    next_unowned_requests: Instant,
    early: early::EarlyRows,
    lines: line::LineWatch,
}

impl PostgresOutbox {
    /// Creates the outbox without connecting. `agent` comes from [`name_there`], and `own` is the
    /// path of `outbox.db`.
    pub fn new(
        server: Server,
        agent: String,
        own: PathBuf,
        waker: Waker,
        key_retention: Duration,
    ) -> Self {
        Self {
            opt_outs: OptOutReplica::new(&server.settings.name, own),
            server,
            agent,
            is_production: true,
            run: String::new(),
            last_server_id: None,
            beats: None,
            seen_elsewhere_ms: None,
            waker,
            key_retention,
            needs_reconcile: false,
            agents: Vec::new(),
            cursor: 0,
            deferred: Vec::new(),
            retention_cursor: 0,
            clocks_agree: true,
            request_table_exists: false,
            next_unowned_requests: clock::mono(),
            early: early::EarlyRows::default(),
            lines: line::LineWatch::default(),
        }
    }
}

impl Outbox for PostgresOutbox {
    fn look(&mut self) -> Result<Look, DbError> {
        self.refuse_production()?;
        self.heartbeat()
    }

    fn exchange(
        &mut self,
        taken: &[Taken],
        changes: &[StatusChange],
        wanted: &Wanted<'_>,
    ) -> Result<Vec<Row>, DbError> {
        self.write_and_claim(taken, changes, wanted)
    }

    fn compare(
        &mut self,
        runs: &[String],
        mine: &[Record],
        told: i64,
        last: bool,
    ) -> Result<Option<Compared>, DbError> {
        let comparing = Comparing {
            agent: &self.agent,
            version: &self.version(),
            runs,
            last_server_id: self.last_server_id.as_deref(),
            known_agents: &self.agents,
            mine,
            cursor: told,
            is_last: last,
        };
        let joined = self
            .server
            .run(async |client| comparing.run(client).await)?;

        self.run = runs.last().cloned().unwrap_or_default();
        if last {
            self.needs_reconcile = false;
        }
        // A restored database may predate the migration that added the table.
        self.request_table_exists = false;

        match joined {
            Joined::Compared(compared) => Ok(Some(compared)),
            Joined::IsCopy => Ok(None),
            Joined::SeenElsewhere(at_ms) => match self.seen_elsewhere_ms.replace(at_ms) {
                Some(before_ms) if before_ms < at_ms => Ok(None),
                _ => Err(self.server.error(
                    "an agent with the same identity was just seen on another machine, or on this one before a reboot. \
                     Unless it is still running, this agent resumes within 30 seconds",
                )),
            },
        }
    }

    fn delete_old(
        &mut self,
        before_ms: i64,
        is_retained: &dyn Fn(&str) -> bool,
    ) -> Result<bool, DbError> {
        self.delete_page(before_ms, is_retained)
    }

    fn requests(&mut self) -> Option<&mut dyn RequestTable> {
        Some(self)
    }

    fn shared(&mut self) -> Option<&mut dyn SharedOutbox> {
        Some(self)
    }

    fn drift(&mut self) -> Result<Drift, DbError> {
        self.server.drift_before_claim()
    }

    fn rows_with_keys(&mut self, keys: &[&str]) -> Result<Vec<Row>, DbError> {
        self.server.rows_with_keys(keys)
    }

    fn wait(&mut self, longest: Duration) {
        let timeout = Timespec::try_from(longest.min(POLL)).ok();

        let mut fds = [PollFd::new(self.waker.fd(), PollFlags::IN)];
        if poll(&mut fds, timeout.as_ref()).unwrap_or(0) > 0 {
            self.waker.drain();
        }
    }
}

/// The routes as arguments for `onceward.goes_to`.
fn patterns(routes: &[Route]) -> (Vec<String>, Vec<&str>) {
    routes
        .iter()
        .map(|route| (like(&route.kind), route.destination.as_str()))
        .unzip()
}

/// Converts a pattern with `*` into one for SQL's LIKE.
fn like(pattern: &str) -> String {
    pattern
        .replace('\\', "\\\\")
        .replace('%', "\\%")
        .replace('_', "\\_")
        .replace('*', "%")
}

//! An outbox in PostgreSQL, which several agents share. `schema.postgres.sql` has its tables.
//!
//! Why no message is sent by two agents: a row belongs to the agent in `claimed_by`, and an agent begins to send only after
//! PostgreSQL has committed that the row is PUBLISHED *and* its own. So a row that is PUBLISHING was not sent by this agent, and can be
//! given to another one at any time; one that is PUBLISHED may have been sent, and another agent gets it as ERROR. Until it has
//! done so, the row is PUBLISHING with a `reason` that says so: `onceward.is_doubtful`.
//!
//! All of it works behind PgBouncer in transaction mode: nothing outlives a transaction, and statements have no names.

mod agents;
mod batches;
mod compare;
mod drift;
mod erase;
mod exchange;
mod hand_back;
mod insert;
mod keys;
mod look;
mod migrate;
mod opt_outs;
mod pause;
pub mod people;
mod repair;
mod reports;
mod requests;
mod retention;
mod row;
mod server;
mod shape;
mod store;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use self::compare::{Comparing, Joined};
use self::row::{MESSAGE, read};
pub use self::server::Server;
use super::drift::Drift;
use super::requests::RequestTable;
pub use super::shared::name_there;
use super::shared::{OptOutReplica, SharedOutbox};
use super::waker::Waker;
use super::{Compared, Look, Outbox, Row, Taken, Wanted};
use crate::base::clock;
use crate::config::Route;
use crate::store::db::DbError;
use crate::store::inbox::{Record, StatusChange};

/// New rows are looked for this often: behind PgBouncer nobody can wake us.
const POLL: Duration = Duration::from_millis(250);

/// Begins a transaction that is on disk once it is committed, and that the server ends if we vanish. Nobody else's functions or
/// operators come in between. JIT compilation would take far longer than any of our statements. Only a warning reveals that a commit
/// has not waited for its standby.
const BEGIN: &str = "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL synchronous_commit = on; SET LOCAL statement_timeout = '10s';
                     SET LOCAL idle_in_transaction_session_timeout = '10s'; SET LOCAL search_path = pg_catalog, pg_temp;
                     SET LOCAL jit = off; SET LOCAL client_min_messages = warning";

/// This agent is listed, this is its latest start, and it has compared its messages with this server.
const IS_KNOWN: &str = "seen_at IS NOT NULL AND run = $2 AND compared = (SELECT onceward.server_id())";

/// One agent's view of it.
pub struct PostgresOutbox {
    server: Server,
    agent: String,
    /// Which start of it this is. Empty until it has compared.
    run: String,
    /// The server's identity at the last look.
    looked_at: Option<String>,
    /// How often the server had seen this agent at the last look. It never counts down.
    beat: Option<i64>,
    /// When it was seen last in another place, by the server's clock. If that goes on, one of the two is a copy.
    seen_elsewhere: Option<i64>,
    opt_outs: OptOutReplica,
    waker: Waker,
    /// Keys are remembered this long after their rows are gone.
    keys: Duration,
    /// Messages were not ours any more. They have to be compared.
    doubts: bool,
    /// Who shares the outbox. After a failover, the server may have forgotten one of them.
    agents: Vec<String>,
    /// The last change of status that rows have heard of here, and changes that have to wait: a program has locked their rows.
    told: i64,
    untold: Vec<StatusChange>,
    /// Old rows are looked for after this one.
    cleaned_to: i64,
    /// The server's clock shows about the same as this agent's. If not, it claims nothing.
    has_right_clock: bool,
    /// Whether `onceward.outbox_request` is known to exist.
    has_requests: bool,
    next_unowned_requests: Instant,
}

impl PostgresOutbox {
    /// Connects to nothing yet. `agent` is its [`name_there`], `own` its `outbox.db`.
    pub fn new(server: Server, agent: String, own: PathBuf, waker: Waker, keys: Duration) -> Self {
        Self {
            opt_outs: OptOutReplica::new(&server.settings.name, own),
            server,
            agent,
            run: String::new(),
            looked_at: None,
            beat: None,
            seen_elsewhere: None,
            waker,
            keys,
            doubts: false,
            agents: Vec::new(),
            told: 0,
            untold: Vec::new(),
            cleaned_to: 0,
            has_right_clock: true,
            has_requests: false,
            next_unowned_requests: clock::mono(),
        }
    }
}

impl Outbox for PostgresOutbox {
    fn look(&mut self) -> Result<Look, DbError> {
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
            runs,
            looked_at: self.looked_at.as_deref(),
            others: &self.agents,
            mine,
            told,
            last,
        };
        let joined = self.server.run(async |client| comparing.run(client).await)?;
        self.run = runs.last().cloned().unwrap_or_default();
        self.doubts &= !last;
        self.has_requests = false; // a restored database may be from before the migration
        match joined {
            Joined::Compared(compared) => Ok(Some(compared)),
            Joined::IsCopy => Ok(None),
            Joined::SeenElsewhere(at_ms) => match self.seen_elsewhere.replace(at_ms) {
                Some(before_ms) if before_ms < at_ms => Ok(None),
                _ => Err(self.server.error(
                    "an agent with the same identity was just seen on another machine, or on this one before a reboot. \
                     Unless it is still running, this agent resumes within 30 seconds",
                )),
            },
        }
    }

    fn delete_old(&mut self, before_ms: i64) -> Result<bool, DbError> {
        self.delete_old_except(before_ms, &|_| false)
    }

    fn delete_old_except(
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
        self.server.recent_drift()
    }

    fn rows_with_keys(&mut self, keys: &[&str]) -> Result<Vec<Row>, DbError> {
        self.server.rows_with_keys(keys)
    }

    fn wait(&mut self, longest: Duration) {
        let wait = longest.min(POLL);
        let timeout = Timespec { tv_sec: wait.as_secs() as i64, tv_nsec: i64::from(wait.subsec_nanos()) };
        let mut fds = [PollFd::new(self.waker.fd(), PollFlags::IN)];
        if poll(&mut fds, Some(&timeout)).unwrap_or(0) > 0 {
            self.waker.drain();
        }
    }
}

/// The routes as `onceward.goes_to` knows them.
fn patterns(routes: &[Route]) -> (Vec<String>, Vec<&str>) {
    routes.iter().map(|route| (like(&route.kind), route.destination.as_str())).unzip()
}

/// A pattern as LIKE knows it.
fn like(pattern: &str) -> String {
    pattern.replace('\\', "\\\\").replace('%', "\\%").replace('_', "\\_").replace('*', "%")
}

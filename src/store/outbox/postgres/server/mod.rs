//! The connection to a PostgreSQL server. Each call has a timeout, and reconnects after an error.

mod connect;
mod errors;
mod resolve;
mod stagger;
mod tls;
mod verifier;

use std::net::IpAddr;
use std::path::Path;
use std::time::{Duration, Instant};

use futures_util::future::join3;
use tokio::runtime::{Builder, Runtime};
use tokio_postgres::{Client, Row};

use self::connect::{Session, connect};
use self::errors::{describe, no_response};
use super::typed::{self, Values};
use crate::base::clock;
use crate::config::SourceSettings;
use crate::model::recipient::Region;
use crate::net::client::date::is_own_address;
use crate::store::db::DbError;
use crate::store::db::migrate::POSTGRES;

const TIMEOUT: Duration = Duration::from_secs(15);

const VERSION_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A PostgreSQL server, connected on first use.
pub struct Server {
    pub(super) settings: SourceSettings,
    pub(super) timeout: Duration,
    /// The region that searches assume for phone numbers without a country code.
    pub(super) region: Region,
    runtime: Option<Runtime>,
    session: Option<Session>,
    /// Whether the database runs on another machine, as of the last version check.
    pub(super) has_own_clock: bool,
    /// The format version, as of the last successful check.
    version: u32,
    next_version_check: Instant,
    pub(super) last_comparison: Option<super::drift::LastComparison>,
}

impl Drop for Server {
    /// Does not wait for a pending DNS lookup, which can take half a minute.
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

impl Server {
    /// Creates the server's handle without connecting.
    pub fn new(settings: &SourceSettings) -> Self {
        Self {
            settings: settings.clone(),
            timeout: TIMEOUT,
            region: Region::KOREA,
            runtime: None,
            session: None,
            has_own_clock: false,
            version: 0,
            next_version_check: clock::mono(),
            last_comparison: None,
        }
    }

    /// Sets the timeout of each call.
    pub fn with_patience(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Runs a read-only query. The server cancels it before the client's timeout, so that it is
    /// never left running.
    pub(super) fn ask(&mut self, sql: &str, values: Values<'_>) -> Result<Vec<Row>, DbError> {
        let longest = self.timeout.as_millis() / 2;
        self.run(async |client| {
            client
                .batch_execute(&format!(
                    "BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY; SET LOCAL statement_timeout = {longest}; SET LOCAL jit = off"
                ))
                .await?;
            let rows = typed::query(client, sql, values).await?;
            client.batch_execute("COMMIT").await?;
            Ok(rows)
        })
    }

    /// Runs one statement in its own transaction, in one round trip.
    pub(super) fn query(&mut self, sql: &str, values: Values<'_>) -> Result<Vec<Row>, DbError> {
        self.run(async |client| statement(client, sql, values).await)
    }

    /// Runs `work` between [`super::BEGIN`] and the commit.
    pub(super) fn transaction<T>(
        &mut self,
        work: impl AsyncFnOnce(&Client) -> Result<T, tokio_postgres::Error>,
    ) -> Result<T, DbError> {
        self.run(async |client| {
            client.batch_execute(super::BEGIN).await?;
            let done = work(client).await?;
            client.batch_execute("COMMIT").await?;
            Ok(done)
        })
    }

    /// Runs one statement in a [`Self::transaction`]. Returns the number of changed rows.
    pub(super) fn commit(&mut self, sql: &str, values: Values<'_>) -> Result<u64, DbError> {
        self.transaction(async |client| typed::execute(client, sql, values).await)
    }

    /// Runs `work`. An error closes the connection, which rolls back any open transaction.
    ///
    /// Unless it reads only the system catalogs, `work` must start with [`super::BEGIN`], which
    /// sets the isolation level.
    pub(super) fn run<T>(
        &mut self,
        work: impl AsyncFnOnce(&Client) -> Result<T, tokio_postgres::Error>,
    ) -> Result<T, DbError> {
        let runtime = match self.runtime.take() {
            Some(runtime) => runtime,
            None => Builder::new_current_thread()
                .enable_all()
                .build()
                .map_err(|error| self.error(error.to_string()))?,
        };

        let done = runtime.block_on(self.run_in_session(work));
        self.runtime = Some(runtime);

        // After an error, forget the cached schema comparison, because drift may be the cause.
        if done.is_err() {
            self.last_comparison = None;
        }
        done.map_err(|what| self.error(what))
    }

    async fn run_in_session<T>(
        &mut self,
        work: impl AsyncFnOnce(&Client) -> Result<T, tokio_postgres::Error>,
    ) -> Result<T, String> {
        let timeout = self.timeout;
        let mut deadline = tokio::time::Instant::now() + timeout;

        let open = self
            .session
            .take()
            .filter(|session| !session.client.is_closed());
        let is_check_due = open.is_none() || self.next_version_check <= clock::mono();
        let session = match open {
            Some(session) => session,
            None => {
                let session = connect(&self.settings, timeout).await?;
                deadline = session.first_deadline;
                session
            }
        };

        let work = async {
            if is_check_due {
                self.inspect(&session).await?;
            }
            work(&session.client)
                .await
                .map_err(|error| describe(&error))
        };
        let done = tokio::time::timeout_at(deadline, work)
            .await
            .map_err(|_| no_response(timeout))??;

        self.session = Some(session);
        Ok(done)
    }

    /// Reads the format version and the server's address. Behind a pooler, even the address can
    /// change within a session.
    async fn inspect(&mut self, session: &Session) -> Result<(), String> {
        let sql =
            "SELECT pg_catalog.to_regclass('onceward.schema_version') IS NOT NULL AS has_version,
                          pg_catalog.inet_server_addr() AS address";
        let row = statement(&session.client, sql, &[])
            .await
            .map_err(|error| describe(&error))?
            .remove(0);
        self.has_own_clock = is_another_machine(session.peer, row.get("address"), is_own_address)
            || clock::is_set_by_a_test();

        let stored: String = if row.get("has_version") {
            // Format version 2 added this table, so an empty table means version 2. The drift check
            // reports the missing row.
            let sql =
                "SELECT coalesce(pg_catalog.max(version), 2)::text FROM onceward.schema_version";
            let rows = statement(&session.client, sql, &[])
                .await
                .map_err(|error| describe(&error))?;
            rows[0].get(0)
        } else {
            "1".into()
        };

        self.version = POSTGRES.supported(Some(stored.as_str()))?;
        self.next_version_check = clock::mono() + VERSION_CHECK_INTERVAL;
        Ok(())
    }

    /// Reads the outbox's format version again.
    pub(crate) fn format_version(&mut self) -> Result<u32, DbError> {
        self.next_version_check = clock::mono();
        // This query fails if there is no outbox at all.
        self.ask("SELECT 'onceward'::regnamespace::oid", &[])?;
        Ok(self.version)
    }

    pub(super) fn error(&self, what: impl Into<String>) -> DbError {
        DbError::unusable(Path::new(&self.settings.url), what)
    }
}

/// Runs one statement at READ COMMITTED, whatever the database's default. It uses a transaction,
/// because a pooler would not keep a session setting. BEGIN, the statement and COMMIT are
/// pipelined: the driver sends them in the order in which they are first polled.
pub(super) async fn statement(
    client: &Client,
    sql: &str,
    values: Values<'_>,
) -> Result<Vec<Row>, tokio_postgres::Error> {
    let begin = "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = '10s'";
    let (begun, rows, committed) = join3(
        client.batch_execute(begin),
        typed::query(client, sql, values),
        client.batch_execute("COMMIT"),
    )
    .await;

    let rows = begun.and(rows)?;
    committed.map(|()| rows)
}

/// Whether the database runs on another machine. `peer` is the address that the agent connected to,
/// which may be a pooler's. `server` is where PostgreSQL accepted the connection. A local peer
/// counts as this machine, because even a container shares its clock.
fn is_another_machine(
    peer: Option<IpAddr>,
    server: Option<IpAddr>,
    is_own: fn(IpAddr) -> bool,
) -> bool {
    let leads_back_here = server.is_some_and(|address| !address.is_loopback() && is_own(address));
    peer.is_some_and(|address| !is_own(address)) && !leads_back_here
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pooler_does_not_hide_where_the_database_runs() {
        let is_own =
            |address: IpAddr| address.is_loopback() || address == IpAddr::from([192, 0, 2, 1]);
        for (peer, server, expected) in [
            ("192.0.2.2", "192.0.2.2", true),
            ("192.0.2.2", "127.0.0.1", true), // a pooler beside the database
            ("192.0.2.2", "socket", true),
            ("192.0.2.2", "192.0.2.1", false), // a remote pooler, and the database on this machine
            ("127.0.0.1", "192.0.2.2", false),
            ("socket", "socket", false),
        ] {
            assert_eq!(
                is_another_machine(peer.parse().ok(), server.parse().ok(), is_own),
                expected,
                "{peer} {server}"
            );
        }
    }
}

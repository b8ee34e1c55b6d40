//! The connection to a PostgreSQL server. Gives up on one that does not answer, and connects anew after every error.

use std::path::Path;
use std::time::{Duration, Instant};

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::runtime::{Builder, Runtime};
use tokio_postgres::config::SslMode;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{AsyncMessage, Client, Config, Connection, NoTls, Row, Socket};
use tokio_postgres_rustls::MakeRustlsConnect;

use crate::adapter::client::{tls, tls_reason};
use crate::clock;
use crate::config::SourceSettings;
use crate::db::DbError;
use crate::db::migrate::POSTGRES;
use crate::recipient::Region;

/// Longest time of one piece of work, with connecting.
const PATIENCE: Duration = Duration::from_secs(15);

/// How often an open connection checks whether the schema has been migrated.
const VERSION_EVERY: Duration = Duration::from_secs(1);

/// A server, connected or not.
pub struct Server {
    pub(super) settings: SourceSettings,
    pub(super) patience: Duration,
    /// For searches by recipient.
    pub(super) region: Region,
    runtime: Option<Runtime>,
    client: Option<Client>,
    /// The format version, as of the last successful check.
    version: u32,
    next_version_check: Instant,
    pub(super) last_comparison: Option<super::drift::LastComparison>,
}

impl Drop for Server {
    /// The system may still look up a name, for half a minute. Nobody waits for that.
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

impl Server {
    /// Connects to nothing yet.
    pub fn new(settings: &SourceSettings) -> Self {
        Self {
            settings: settings.clone(),
            patience: PATIENCE,
            region: Region::KOREA,
            runtime: None,
            client: None,
            version: 0,
            next_version_check: clock::mono(),
            last_comparison: None,
        }
    }

    pub(crate) fn in_region(mut self, region: Region) -> Self {
        self.region = region;
        self
    }

    /// The same for somebody who does not wait so long.
    pub fn with_patience(mut self, patience: Duration) -> Self {
        self.patience = patience;
        self
    }

    /// Asks one question, which ends on the server, too, before nobody waits for it any more.
    pub(super) fn ask(
        &mut self,
        sql: &str,
        values: &[(&(dyn ToSql + Sync), Type)],
    ) -> Result<Vec<Row>, DbError> {
        let longest = self.patience.as_millis() / 2;
        self.run(async |client| {
            client
                .batch_execute(&format!("BEGIN READ ONLY; SET LOCAL statement_timeout = {longest}"))
                .await?;
            let rows = client.query_typed(sql, values).await?;
            client.batch_execute("COMMIT").await?;
            Ok(rows)
        })
    }

    /// Does a piece of work on the connection. After an error nothing of an open transaction stays.
    pub(super) fn run<T>(
        &mut self,
        work: impl AsyncFnOnce(&Client) -> Result<T, tokio_postgres::Error>,
    ) -> Result<T, DbError> {
        let known = self.client.take().filter(|client| !client.is_closed());
        let runtime = match self.runtime.take() {
            Some(runtime) => runtime,
            None => Builder::new_current_thread()
                .enable_all()
                .build()
                .map_err(|error| self.error(error.to_string()))?,
        };
        let (settings, patience) = (&self.settings, self.patience);
        let checks_version = known.is_none() || self.next_version_check <= clock::mono();
        let work = async {
            let client = match known {
                Some(client) => client,
                None => connect(settings).await?,
            };
            if checks_version {
                let stored = stored_version(&client).await.map_err(|error| in_words(&error))?;
                self.version = POSTGRES.supported(stored.as_deref())?;
                self.next_version_check = clock::mono() + VERSION_EVERY;
            }
            let done = work(&client).await.map_err(|error| in_words(&error))?;
            Ok::<_, String>((done, client))
        };
        // The timer is made inside, where there is a runtime.
        let done = runtime.block_on(async { tokio::time::timeout(patience, work).await });
        self.runtime = Some(runtime);
        // Drift may be the cause of an error.
        self.last_comparison.take_if(|_| !matches!(done, Ok(Ok(_))));
        match done {
            Ok(Ok((done, client))) => {
                self.client = Some(client);
                Ok(done)
            }
            Ok(Err(what)) => Err(self.error(what)),
            Err(_) => Err(self.error(format!("did not respond within {} s", patience.as_secs()))),
        }
    }

    /// The format version of the shared outbox.
    pub(crate) fn format_version(&mut self) -> Result<u32, DbError> {
        self.next_version_check = clock::mono();
        self.ask("SELECT 'onceward'::regnamespace::oid", &[])?; // fails if there is no outbox at all
        Ok(self.version)
    }

    /// An error with the server's name.
    pub(super) fn error(&self, what: impl Into<String>) -> DbError {
        DbError::unusable(Path::new(&self.settings.url), what)
    }
}

async fn stored_version(client: &Client) -> Result<Option<String>, tokio_postgres::Error> {
    let is_first = "SELECT pg_catalog.to_regclass('onceward.schema_version') IS NULL";
    if client.query_typed_one(is_first, &[]).await?.try_get(0)? {
        return Ok(Some("1".into()));
    }
    // Version 2 added the table. If it is empty, that is reported as drift.
    client
        .query_typed_one(
            "SELECT coalesce(pg_catalog.max(version), 2)::text FROM onceward.schema_version",
            &[],
        )
        .await?
        .try_get(0)
}

/// Runs a connection. When its wait for a synchronous standby is cancelled, PostgreSQL only warns and reports the commit as successful.
/// Closing the connection at that warning makes the commit an error.
async fn drive<T: AsyncRead + AsyncWrite + Unpin>(mut connection: Connection<Socket, T>) {
    while let Some(Ok(message)) = std::future::poll_fn(|context| connection.poll_message(context)).await {
        if matches!(message, AsyncMessage::Notice(notice) if notice.routine() == Some("SyncRepWaitForLSN")) {
            return;
        }
    }
}

async fn connect(settings: &SourceSettings) -> Result<Client, String> {
    let mut config: Config = settings.url.parse().map_err(|error| in_words(&error))?;
    if let Some(password) = &settings.password {
        config.password(password.reveal());
    }
    config
        .application_name("onceward")
        .connect_timeout(Duration::from_secs(5))
        .tcp_user_timeout(PATIENCE)
        .keepalives_idle(PATIENCE);
    // "prefer" would trust anybody who says that there is no TLS. So it is asked for, or it is not there.
    if config.get_ssl_mode() == SslMode::Require {
        let tls = MakeRustlsConnect::new(tls::config(settings.ca_file.as_deref())?);
        let (client, connection) = config.connect(tls).await.map_err(|error| in_words(&error))?;
        tokio::spawn(drive(connection));
        Ok(client)
    } else {
        let (client, connection) = config.connect(NoTls).await.map_err(|error| in_words(&error))?;
        tokio::spawn(drive(connection));
        Ok(client)
    }
}

/// What is wrong, and what to do. Details are left out: they may repeat a row.
fn in_words(error: &tokio_postgres::Error) -> String {
    if let Some(said) = error.as_db_error() {
        return match *said.code() {
            SqlState::INVALID_SCHEMA_NAME | SqlState::UNDEFINED_TABLE | SqlState::UNDEFINED_FUNCTION => {
                "has no tables for Onceward. Create them with `onceward schema --postgres | psql -1 DATABASE`"
                    .into()
            }
            SqlState::LOCK_NOT_AVAILABLE => {
                "the agent is blocked by an uncommitted transaction that changed or deleted outbox rows"
                    .into()
            }
            _ => said.message().to_owned(),
        };
    }
    let cause = std::error::Error::source(error);
    match cause.and_then(|cause| tls_reason(cause.downcast_ref()?)).or_else(|| cause.map(ToString::to_string))
    {
        Some(cause) => format!("{error}: {cause}"),
        None => error.to_string(),
    }
}

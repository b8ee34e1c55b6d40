//! Opens a connection: finds a suitable server among the URL's hosts and their addresses, and
//! negotiates TLS as `sslmode` says.

use std::future::poll_fn;
use std::net::IpAddr;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::{Instant, timeout_at};
use tokio_postgres::{AsyncMessage, Client, Config, Connection, NoTls, Socket, config as driver};
use tokio_postgres_rustls::MakeRustlsConnect;

use super::errors::{describe, may_depend_on_tls, no_response};
use super::resolve::resolve;
use super::stagger::first_success;
use super::{TIMEOUT, statement, tls};
use crate::base::name_lookup;
use crate::config::SourceSettings;
use crate::settings::postgres_url::{ChannelBinding, Host, PostgresUrl, SslMode, Target};

/// Longest wait for one address before the next is tried as well.
const HEAD_START: Duration = Duration::from_secs(2);
const TCP_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct Session {
    pub(super) client: Client,
    /// The address of the server or of its pooler. `None` for a Unix socket.
    pub(super) peer: Option<IpAddr>,
    /// The deadline of the call that has connected.
    pub(super) first_deadline: Instant,
}

pub(super) async fn connect(
    settings: &SourceSettings,
    timeout: Duration,
) -> Result<Session, String> {
    let mut url = PostgresUrl::parse(&settings.url, settings.ca_file.as_deref())
        .map_err(|problem| format!("the URL {problem}"))?;
    url.password = settings.password.clone().or(url.password);
    if url.shuffles_hosts {
        shuffle(&mut url.hosts);
    }

    let connector = &Connector {
        url: &url,
        timeout,
        deadline: Instant::now() + timeout,
    };

    let count = url.hosts.len();
    let attempts = url.hosts.iter().map(|host| async move {
        let with_name = |error| {
            if count == 1 {
                error
            } else {
                format!("{} port {}: {error}", host.name, host.port)
            }
        };
        connector.try_host(host).await.map_err(with_name)
    });
    first_success(attempts, connector.head_start(count)).await
}

fn shuffle<T>(items: &mut [T]) {
    items.sort_by_cached_key(|_| getrandom::u32().unwrap_or(0));
}

struct Connector<'a> {
    url: &'a PostgresUrl,
    timeout: Duration,
    deadline: Instant,
}

struct Failure {
    text: String,
    may_depend_on_tls: bool,
}

impl From<tokio_postgres::Error> for Failure {
    fn from(error: tokio_postgres::Error) -> Self {
        Self {
            text: describe(&error),
            may_depend_on_tls: may_depend_on_tls(&error),
        }
    }
}

impl Connector<'_> {
    /// How long each of `alternatives` connection attempts runs before the next starts. At least
    /// half the timeout remains for the last one.
    fn head_start(&self, alternatives: usize) -> Duration {
        HEAD_START.min(self.timeout / 2 / alternatives.max(1) as u32)
    }

    async fn within_timeout<T>(
        &self,
        step: impl Future<Output = Result<T, String>>,
    ) -> Result<T, String> {
        let limit = self
            .url
            .tcp
            .connect_timeout
            .unwrap_or(TIMEOUT)
            .min(self.timeout);
        timeout_at(self.deadline.min(Instant::now() + limit), step)
            .await
            .map_err(|_| no_response(limit))?
    }

    async fn try_host(&self, host: &Host) -> Result<Session, String> {
        if self.timeout >= name_lookup::WITH_RETRY {
            let peers = self.within_timeout(resolve(host, false)).await?;
            return self.try_addresses(host, peers).await;
        }

        // So short a timeout cannot include a retry of the resolver, so the lookup has its own.
        let begun = Instant::now();
        let lookup = Self {
            timeout: name_lookup::WITH_RETRY,
            deadline: begun + name_lookup::WITH_RETRY,
            ..*self
        };
        let peers = lookup.within_timeout(resolve(host, true)).await?;

        let rest = Self {
            deadline: self.deadline + begun.elapsed(),
            ..*self
        };
        rest.try_addresses(host, peers).await
    }

    async fn try_addresses(
        &self,
        host: &Host,
        mut peers: Vec<Option<IpAddr>>,
    ) -> Result<Session, String> {
        if self.url.shuffles_hosts {
            shuffle(&mut peers);
        }

        let attempts = peers
            .iter()
            .map(|peer| self.within_timeout(self.try_address(host, *peer)));
        first_success(attempts, self.head_start(peers.len())).await
    }

    async fn try_address(&self, host: &Host, peer: Option<IpAddr>) -> Result<Session, String> {
        let mut config = driver_config(self.url);
        config.host(&host.name).port(host.port);
        let client = match peer {
            Some(address) => {
                self.negotiate(config.hostaddr(address), self.url.tls.mode)
                    .await?
            }
            None => self.negotiate(&mut config, SslMode::Disable).await?,
        };

        check_target(&client, self.url.target).await?;
        Ok(Session {
            client,
            peer,
            first_deadline: self.deadline,
        })
    }

    /// Connects as `mode` says. With `allow` and `prefer`, a failure that may depend on TLS is
    /// retried with the opposite choice.
    async fn negotiate(&self, config: &mut Config, mode: SslMode) -> Result<Client, String> {
        use driver::SslMode::{Disable, Prefer, Require};
        let (first, fallback) = match mode {
            SslMode::Disable => (Disable, None),
            SslMode::Allow => (Disable, Some((Prefer, "with TLS"))),
            SslMode::Prefer => (Prefer, Some((Disable, "without TLS"))),
            SslMode::Require | SslMode::VerifyCa | SslMode::VerifyFull => (Require, None),
        };

        let failure = match self.handshake(config.ssl_mode(first)).await {
            Ok(client) => return Ok(client),
            Err(failure) => failure,
        };
        let (second, how) = match fallback {
            Some(fallback) if failure.may_depend_on_tls => fallback,
            _ => return Err(failure.text),
        };

        match self.handshake(config.ssl_mode(second)).await {
            Ok(client) => {
                log::warn!(
                    "connected to PostgreSQL {how}, because the first attempt failed: {}",
                    failure.text
                );
                Ok(client)
            }
            Err(other) if other.text == failure.text => Err(failure.text),
            Err(other) => Err(format!("{}; {how}: {}", failure.text, other.text)),
        }
    }

    async fn handshake(&self, config: &Config) -> Result<Client, Failure> {
        if config.get_ssl_mode() == driver::SslMode::Disable {
            let (client, connection) = config.connect(NoTls).await?;
            tokio::spawn(drive(connection));
            return Ok(client);
        }

        let tls = tls::config(&self.url.tls).map_err(|text| Failure {
            text,
            may_depend_on_tls: true,
        })?;
        let (client, connection) = config.connect(MakeRustlsConnect::new(tls)).await?;
        tokio::spawn(drive(connection));
        Ok(client)
    }
}

/// Fails if the server is not of the kind that the URL asks for.
async fn check_target(client: &Client, target: Target) -> Result<(), String> {
    let (sql, problem) = match target {
        Target::Any => return Ok(()),
        Target::ReadWrite => (
            "SELECT WHERE pg_catalog.current_setting('transaction_read_only')::boolean",
            "the server is read-only",
        ),
        Target::Primary => (
            "SELECT WHERE pg_catalog.pg_is_in_recovery()",
            "the server is a standby",
        ),
    };

    let rows = statement(client, sql, &[])
        .await
        .map_err(|error| describe(&error))?;
    if rows.is_empty() {
        Ok(())
    } else {
        Err(problem.into())
    }
}

fn driver_config(url: &PostgresUrl) -> Config {
    let mut config = Config::new();
    config
        .application_name(url.application_name.as_deref().unwrap_or("onceward"))
        .connect_timeout(url.tcp.connect_timeout.unwrap_or(TCP_TIMEOUT))
        .tcp_user_timeout(url.tcp.user_timeout.unwrap_or(TIMEOUT))
        .keepalives(url.tcp.keepalives)
        .keepalives_idle(url.tcp.keepalives_idle.unwrap_or(TIMEOUT))
        .channel_binding(match url.tls.channel_binding {
            ChannelBinding::Disable => driver::ChannelBinding::Disable,
            ChannelBinding::Prefer => driver::ChannelBinding::Prefer,
            ChannelBinding::Require => driver::ChannelBinding::Require,
        });

    if url.tls.is_direct {
        config.ssl_negotiation(driver::SslNegotiation::Direct);
    }
    if let Some(user) = &url.user {
        config.user(user);
    }
    if let Some(password) = &url.password {
        config.password(password.reveal());
    }
    if let Some(database) = &url.database {
        config.dbname(database);
    }
    if let Some(options) = &url.server_options {
        config.options(options);
    }
    if let Some(interval) = url.tcp.keepalives_interval {
        config.keepalives_interval(interval);
    }
    if let Some(count) = url.tcp.keepalives_count {
        config.keepalives_retries(count);
    }
    config
}

/// Runs a connection. If a commit's wait for a synchronous standby is cancelled, PostgreSQL only
/// warns, and reports success. This function closes the connection at that warning, so that the
/// commit fails.
async fn drive<T: AsyncRead + AsyncWrite + Unpin>(mut connection: Connection<Socket, T>) {
    while let Some(Ok(message)) = poll_fn(|context| connection.poll_message(context)).await {
        if matches!(message, AsyncMessage::Notice(notice) if notice.routine() == Some("SyncRepWaitForLSN"))
        {
            return;
        }
    }
}

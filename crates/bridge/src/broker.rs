//! A blocking RabbitMQ client with a timeout on each operation.

use std::error::Error;
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};

use async_rs::Tokio;
use async_rs::traits::{Reactor, RuntimeKit};
use async_rs::util::RuntimeParts;
use lapin::options::{BasicPublishOptions, ConfirmSelectOptions, QueueDeclareOptions};
use lapin::protocol::{AMQPErrorKind, AMQPSoftError};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use lapin::uri::{AMQPScheme, AMQPUri};
use lapin::{
    AsyncTcpStream, BasicProperties, Channel, Confirmation, Connection, ConnectionProperties,
    ErrorKind,
};
use onceward::internal::config::Secret;
use onceward_bridge::Result;
use tokio::net::lookup_host;
use tokio::runtime::{Builder, Runtime};
use tokio::time::timeout;

use crate::tls::Tls;

/// Timeout of one operation. Connecting and publishing together stay below the agent's timeout of
/// 15 s.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout of DNS and connecting together. It includes the 5 s after which the system's resolver gives
/// up on a dead name server.
const TIMEOUT_WITH_LOOKUP: Duration = Duration::from_secs(8);

/// The broker's connection settings.
pub struct Broker {
    address: AMQPUri,
    tls: Option<Tls>,
    runtime: Runtime,
}

/// A connection with one channel, for one thread.
pub struct Link {
    connection: Connection,
    /// The channel, which has publisher confirms enabled.
    pub channel: Channel,
    /// Whether the last publish failed. Its confirmation may still arrive, so the link must not
    /// publish again.
    is_spent: bool,
}

/// The outcome of publishing a message.
#[must_use]
pub enum Published {
    /// A queue has the message.
    Confirmed,
    /// It is certain that no queue has the message.
    Refused(String),
    /// A queue may have the message.
    Unknown(String),
}

impl Broker {
    /// Parses the broker's URL, without connecting.
    pub fn new(address: &Secret, ca_file: Option<&Path>) -> std::result::Result<Self, String> {
        let mut address: AMQPUri = address.reveal().parse()?;
        // TLS is handled in the transport, below lapin.
        let tls = match std::mem::take(&mut address.scheme) {
            AMQPScheme::AMQPS => Some(Tls::new(&address.authority.host, ca_file)?),
            AMQPScheme::AMQP => None,
        };

        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()
            .map_err(|error| error.to_string())?;
        Ok(Self {
            address,
            tls,
            runtime,
        })
    }

    /// The virtual host in the broker's URL.
    pub fn virtual_host(&self) -> &str {
        &self.address.vhost
    }

    /// Opens a new connection.
    pub fn connect(&self) -> Result<Link> {
        self.open()
            .map_err(|error| format!("cannot connect to RabbitMQ: {error}").into())
    }

    /// Only a slow name lookup takes this beyond [`TIMEOUT`]. A broker that hangs must be refused
    /// before the agent's own timeout, which would make the outcome unknown.
    fn open(&self) -> Result<Link> {
        let begun = Instant::now();
        let peers = self.look_up()?;
        let limit = TIMEOUT.min(TIMEOUT_WITH_LOOKUP.saturating_sub(begun.elapsed()));

        self.wait_up_to(limit, async {
            let address = self.address.clone();
            let connection = match self.tls.clone() {
                None => handshake(address, peers, async_rs::Runtime::tokio_current()).await?,
                Some(tls) => {
                    let runtime = RuntimeParts::new(Tokio::current(), tls).into();
                    handshake(address, peers, runtime).await?
                }
            };

            let channel = connection.create_channel().await?;
            channel
                .confirm_select(ConfirmSelectOptions::default())
                .await?;

            Ok(Link {
                connection,
                channel,
                is_spent: false,
            })
        })
    }

    /// The addresses of the broker's host.
    fn look_up(&self) -> Result<Vec<SocketAddr>> {
        let authority = &self.address.authority;
        let lookup = lookup_host((authority.host.as_str(), authority.port));

        let found = self
            .block_on(async { timeout(TIMEOUT_WITH_LOOKUP, lookup).await })
            .map_err(|_| {
                let seconds = TIMEOUT_WITH_LOOKUP.as_secs();
                format!("DNS did not respond within {seconds} s")
            })?;
        Ok(found?.collect())
    }

    /// Declares a quorum queue. With `None`, only checks that a queue of any type exists.
    pub fn declare(
        &self,
        link: &Link,
        queue: &ShortString,
        arguments: Option<&[(&str, AMQPValue)]>,
    ) -> Result<()> {
        let mut table = FieldTable::default();
        for (name, value) in arguments.unwrap_or_default() {
            table.insert((*name).into(), value.clone());
        }
        table.insert(
            "x-queue-type".into(),
            AMQPValue::LongString("quorum".into()),
        );

        self.wait(async {
            // A refusal closes its channel, so each declaration has a channel of its own.
            let channel = link.connection.create_channel().await?;
            let options = QueueDeclareOptions {
                passive: arguments.is_none(),
                durable: true,
                ..Default::default()
            };
            channel.queue_declare(queue.clone(), options, table).await?;
            channel.close(200, "".into()).await
        })
    }

    /// Runs an operation with a timeout.
    pub fn wait<T>(&self, operation: impl Future<Output = lapin::Result<T>>) -> Result<T> {
        self.wait_up_to(TIMEOUT, operation)
    }

    fn wait_up_to<T>(
        &self,
        limit: Duration,
        operation: impl Future<Output = lapin::Result<T>>,
    ) -> Result<T> {
        let result = self
            .block_on(async { timeout(limit, operation).await })
            .map_err(|_| format!("RabbitMQ did not respond within {} s", limit.as_secs()))?;
        Ok(result?)
    }

    /// Runs a future without a timeout.
    pub fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        self.runtime.block_on(future)
    }

    /// Publishes a message, and waits until a queue has it on disk.
    pub fn publish(
        &self,
        link: &mut Link,
        exchange: &ShortString,
        routing_key: &ShortString,
        properties: BasicProperties,
        body: &[u8],
    ) -> Published {
        const PERSISTENT: u8 = 2;

        let confirmation = self.wait(async {
            let options = BasicPublishOptions {
                mandatory: true,
                ..Default::default()
            };
            let properties = properties.with_delivery_mode(PERSISTENT);
            let exchange = exchange.clone();
            let routing_key = routing_key.clone();
            link.channel
                .basic_publish(exchange, routing_key, options, body, properties)
                .await?
                .await
        });

        // Only one message may be in flight: with two, lapin can attribute a returned message to
        // the wrong one.
        link.is_spent = confirmation.is_err();

        let error = match confirmation {
            Ok(Confirmation::Ack(None)) => return Published::Confirmed,
            Ok(Confirmation::Ack(Some(_))) => {
                let why = format!(
                    "no queue is bound to exchange '{exchange}' with routing key '{routing_key}'"
                );
                return Published::Refused(why);
            }
            // With several queues behind an exchange, a single rejection causes a nack.
            Ok(_) => {
                return Published::Unknown(
                    "a queue rejected the message, but other queues may have accepted it".into(),
                );
            }
            Err(error) => error,
        };

        // RabbitMQ checks the exchange and the permissions before it gives a message to any queue.
        match refusal(&*error) {
            Some(AMQPSoftError::NOTFOUND | AMQPSoftError::ACCESSREFUSED) => {
                Published::Refused(error.to_string())
            }
            _ => Published::Unknown(error.to_string()),
        }
    }
}

/// Logs in at the first of `peers` that accepts a connection. On its own, lapin would look the host
/// up again.
async fn handshake<Kit: RuntimeKit + Send + Sync + Clone + 'static>(
    address: AMQPUri,
    peers: Vec<SocketAddr>,
    runtime: async_rs::Runtime<Kit>,
) -> lapin::Result<Connection> {
    let properties = ConnectionProperties::default().with_connection_name("onceward-bridge".into());

    let connect = async move |address: AMQPUri, runtime: async_rs::Runtime<Kit>| {
        let limit = address.query.connection_timeout();
        let stream = runtime
            .tcp_connect_with_timeouts(peers.clone(), None, limit)
            .await?;
        Ok(AsyncTcpStream::Plain(stream))
    };
    Connection::connector(address, runtime, connect, properties).await
}

impl Link {
    /// Whether the link can publish another message.
    pub fn is_usable(&self) -> bool {
        self.channel.status().connected() && !self.is_spent
    }

    /// Whether RabbitMQ has blocked this connection because of a memory or disk alarm.
    pub fn is_blocked(&self) -> bool {
        self.channel.status().connected() && self.connection.status().blocked()
    }
}

/// The AMQP channel error, if RabbitMQ rejected the operation.
pub fn refusal(error: &(dyn Error + Send + Sync + 'static)) -> Option<AMQPSoftError> {
    match error.downcast_ref().map(lapin::Error::kind) {
        Some(ErrorKind::ProtocolError(error)) => match error.kind() {
            AMQPErrorKind::Soft(refusal) => Some(refusal.clone()),
            AMQPErrorKind::Hard(_) => None,
        },
        _ => None,
    }
}

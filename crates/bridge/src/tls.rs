//! A TLS transport for lapin that verifies certificates as the agent does.

use std::io::{self, Read, Write};
use std::net::SocketAddr;
use std::os::fd::{AsFd, AsRawFd};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_compat::Compat;
use async_rs::Tokio;
use async_rs::traits::Reactor;
use futures_io::{AsyncRead, AsyncWrite};
use onceward::internal::net::tls_config;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::ClientConfig;
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_stream::Stream;

/// Tokio's reactor, with TLS on the connections that it opens.
#[derive(Clone, Debug)]
pub struct Tls {
    tokio: Tokio,
    config: Arc<ClientConfig>,
    host: ServerName<'static>,
}

impl Tls {
    /// A transport that expects a certificate for `host`.
    pub fn new(host: &str, ca_file: Option<&Path>) -> Result<Self, String> {
        let host = ServerName::try_from(host.to_owned()).map_err(|error| error.to_string())?;
        Ok(Self {
            tokio: Tokio::default(),
            config: Arc::new(tls_config(ca_file)?),
            host,
        })
    }
}

impl Reactor for Tls {
    type TcpStream = Compat<TlsStream<TcpStream>>;
    type Sleep = <Tokio as Reactor>::Sleep;

    fn tcp_connect_addr(
        &self,
        address: SocketAddr,
    ) -> impl Future<Output = io::Result<Self::TcpStream>> + Send + 'static {
        let connector = TlsConnector::from(self.config.clone());
        let host = self.host.clone();
        async move {
            let plain = TcpStream::connect(address).await?;
            let encrypted = connector.connect(host, plain).await?;
            Ok(Compat::new(encrypted))
        }
    }

    fn register<H: Read + Write + AsFd + AsRawFd + Send + 'static>(
        &self,
        socket: H,
    ) -> io::Result<impl AsyncRead + AsyncWrite + Send + Unpin + 'static> {
        self.tokio.register(socket)
    }

    fn sleep(&self, time: Duration) -> Self::Sleep {
        self.tokio.sleep(time)
    }

    fn interval(&self, time: Duration) -> impl Stream<Item = Instant> + Send + 'static {
        self.tokio.interval(time)
    }
}

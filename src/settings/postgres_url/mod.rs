//! A PostgreSQL connection URL with libpq's options. The driver's own parser lacks most TLS
//! options.

#![cfg_attr(
    not(feature = "postgres"),
    allow(dead_code, reason = "URLs are then only validated")
)]

mod options;
mod syntax;

use std::net::IpAddr;
use std::num::NonZeroU16;
use std::path::{Path, PathBuf};
use std::time::Duration;

use self::options::Options;
pub(super) use self::syntax::NOT_A_URL;
use super::secret::Secret;

/// Where Debian's and Red Hat's libpq connect if no host is given.
const DEFAULT_SOCKET_DIRECTORY: &str = "/var/run/postgresql";

/// The connection parameters of a shared outbox.
pub(crate) struct PostgresUrl {
    /// The servers to try. Never empty.
    pub(crate) hosts: Vec<Host>,
    pub(crate) shuffles_hosts: bool,
    pub(crate) target: Target,
    pub(crate) user: Option<String>,
    pub(crate) password: Option<Secret>,
    pub(crate) database: Option<String>,
    pub(crate) application_name: Option<String>,
    pub(crate) server_options: Option<String>,
    pub(crate) tls: TlsOptions,
    pub(crate) tcp: TcpOptions,
}

pub(crate) struct Host {
    /// A host name, an IP address, or the directory of a Unix socket.
    pub(crate) name: String,
    /// `hostaddr`, which replaces the name lookup.
    pub(crate) address: Option<IpAddr>,
    pub(crate) port: u16,
}

/// The values of `target_session_attrs` that can select a writable server.
#[derive(Clone, Copy)]
pub(crate) enum Target {
    Any,
    ReadWrite,
    Primary,
}

pub(crate) struct TlsOptions {
    pub(crate) mode: SslMode,
    /// The CA certificates. `None` stands for the system's CA store.
    pub(crate) ca_file: Option<PathBuf>,
    pub(crate) client: Option<ClientCertificate>,
    pub(crate) channel_binding: ChannelBinding,
    /// `sslnegotiation=direct`
    pub(crate) is_direct: bool,
    pub(crate) sends_sni: bool,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum SslMode {
    Disable,
    Allow,
    Prefer,
    /// Verifies the certificate and the host name, unlike libpq.
    Require,
    VerifyCa,
    VerifyFull,
}

#[derive(Clone, Copy)]
pub(crate) enum ChannelBinding {
    Disable,
    Prefer,
    Require,
}

pub(crate) struct ClientCertificate {
    pub(crate) chain: PathBuf,
    pub(crate) key: PathBuf,
}

pub(crate) struct TcpOptions {
    pub(crate) connect_timeout: Option<Duration>,
    pub(crate) user_timeout: Option<Duration>,
    pub(crate) keepalives: bool,
    pub(crate) keepalives_idle: Option<Duration>,
    pub(crate) keepalives_interval: Option<Duration>,
    pub(crate) keepalives_count: Option<u32>,
}

impl PostgresUrl {
    /// Parses a connection string. `ca_file` is the default for `sslrootcert`. An error continues a
    /// sentence whose subject is the URL.
    pub(crate) fn parse(text: &str, ca_file: Option<&Path>) -> Result<Self, String> {
        let mut options = Options(syntax::keywords(text)?);
        let hosts = read_hosts(&mut options)?;
        let targets = [
            ("any", Target::Any),
            ("read-write", Target::ReadWrite),
            ("primary", Target::Primary),
        ];
        let default_target = if hosts.len() > 1 {
            Target::ReadWrite
        } else {
            Target::Any
        };

        let url = Self {
            hosts,
            shuffles_hosts: options
                .choice(
                    "load_balance_hosts",
                    &[("disable", false), ("random", true)],
                )?
                .unwrap_or(false),
            target: options
                .choice("target_session_attrs", &targets)?
                .unwrap_or(default_target),
            user: options.text("user"),
            password: options.text("password").map(Secret::new),
            database: options.text("dbname"),
            application_name: options
                .text("application_name")
                .or(options.text("fallback_application_name")),
            server_options: options.text("options"),
            tls: TlsOptions::read(&mut options, ca_file)?,
            tcp: TcpOptions::read(&mut options)?,
        };

        // These values describe what the driver does anyway.
        options.choice("client_encoding", &[("UTF8", ()), ("UTF-8", ())])?;
        options.choice("gssencmode", &[("disable", ()), ("prefer", ())])?;
        options.choice("ssl_min_protocol_version", &[("TLSv1.2", ())])?;
        options.choice("sslcompression", &[("0", ())])?;
        options.refuse_unread()?;

        Ok(url)
    }

    /// Validates a URL in the settings file, which holds no secrets and is read from any working
    /// directory.
    pub(super) fn validate_setting(text: &str, ca_file: Option<&Path>) -> Result<(), String> {
        let keywords = syntax::keywords(text)?;

        if keywords.contains_key("password")
            || (text.contains("password=") && !keywords.contains_key("sslpassword"))
        {
            return Err("contains a password; use password = \"credential:NAME\" instead".into());
        }
        if ca_file.is_some() && keywords.contains_key("sslrootcert") {
            return Err("has `sslrootcert`, and `ca_file` is also set; remove one of them".into());
        }

        for key in ["sslrootcert", "sslcert", "sslkey"] {
            let is_relative = keywords.get(key).is_some_and(|path| {
                !path.starts_with('/') && (key, path.as_str()) != ("sslrootcert", "system")
            });
            if is_relative {
                return Err(format!("needs an absolute path for `{key}`"));
            }
        }

        Self::parse(text, ca_file).map(drop)
    }
}

/// Combines the lists `host`, `hostaddr` and `port` by position. A single port serves all hosts.
fn read_hosts(options: &mut Options) -> Result<Vec<Host>, String> {
    let names = options.list::<String>("host")?;
    let addresses = options.list::<IpAddr>("hostaddr")?;
    let ports = options.list::<NonZeroU16>("port")?;
    let count = names.len().max(addresses.len()).max(1);
    if !names.is_empty() && !addresses.is_empty() && names.len() != addresses.len() {
        return Err("needs one `hostaddr` for each host".into());
    }
    if ports.len() > 1 && ports.len() != count {
        return Err("needs a single `port`, or one for each host".into());
    }

    let host = |index: usize| {
        let address = addresses.get(index).copied().flatten();
        let name = names
            .get(index)
            .cloned()
            .flatten()
            .or(address.map(|address| address.to_string()));
        let port = ports
            .get(index)
            .or(ports.first())
            .copied()
            .flatten()
            .map_or(5432, NonZeroU16::get);
        Host {
            name: name.unwrap_or_else(|| DEFAULT_SOCKET_DIRECTORY.into()),
            address,
            port,
        }
    };
    Ok((0..count).map(host).collect())
}

impl TlsOptions {
    fn read(options: &mut Options, default_ca_file: Option<&Path>) -> Result<Self, String> {
        use SslMode::{Allow, Disable, Prefer, Require, VerifyCa, VerifyFull};
        let modes = [
            ("disable", Disable),
            ("allow", Allow),
            ("prefer", Prefer),
            ("require", Require),
            ("verify-ca", VerifyCa),
            ("verify-full", VerifyFull),
        ];
        let named_mode = options.choice("sslmode", &modes)?;
        let root_certificate = options.text("sslrootcert");
        let (mode, ca_file) = match (named_mode, root_certificate.as_deref()) {
            (None | Some(Require | VerifyFull), Some("system")) => (VerifyFull, None),
            (_, Some("system")) => {
                return Err("has sslrootcert=system, which needs sslmode=verify-full".into());
            }
            (mode, file) => {
                // `prefer` would answer a certificate of another CA by connecting without TLS.
                let file = file.map(Path::new).or(default_ca_file);
                let default = if file.is_some() { VerifyCa } else { Prefer };
                (mode.unwrap_or(default), file.map(Path::to_owned))
            }
        };

        // Without a host name check, any certificate from a public CA would pass.
        if mode == VerifyCa && ca_file.is_none() {
            return Err(
                "has sslmode=verify-ca, which needs the server's CA in `sslrootcert` or `ca_file`"
                    .into(),
            );
        }

        let is_direct = options
            .choice("sslnegotiation", &[("postgres", false), ("direct", true)])?
            .unwrap_or(false);
        if is_direct && matches!(mode, Allow | Prefer) {
            return Err(
                "has sslnegotiation=direct, which needs sslmode=require, verify-ca or verify-full"
                    .into(),
            );
        }

        let client = match (options.text("sslcert"), options.text("sslkey")) {
            (Some(chain), Some(key)) => Some(ClientCertificate {
                chain: chain.into(),
                key: key.into(),
            }),
            (None, None) => None,
            _ => return Err("needs both `sslcert` and `sslkey` for a client certificate".into()),
        };

        let bindings = [
            ("disable", ChannelBinding::Disable),
            ("prefer", ChannelBinding::Prefer),
            ("require", ChannelBinding::Require),
        ];
        let channel_binding = options
            .choice("channel_binding", &bindings)?
            .unwrap_or(ChannelBinding::Prefer);
        let sends_sni = options
            .choice("sslsni", &[("0", false), ("1", true)])?
            .unwrap_or(true);

        Ok(Self {
            mode,
            ca_file,
            client,
            channel_binding,
            is_direct,
            sends_sni,
        })
    }
}

impl TcpOptions {
    fn read(options: &mut Options) -> Result<Self, String> {
        Ok(Self {
            connect_timeout: options.duration("connect_timeout", Duration::from_secs)?,
            user_timeout: options.duration("tcp_user_timeout", Duration::from_millis)?,
            keepalives: options.number::<u64>("keepalives")? != Some(0),
            keepalives_idle: options.duration("keepalives_idle", Duration::from_secs)?,
            keepalives_interval: options.duration("keepalives_interval", Duration::from_secs)?,
            keepalives_count: options
                .number::<u32>("keepalives_count")?
                .filter(|count| *count > 0),
        })
    }
}

//! The settings file. It can contain passwords, so errors never quote its lines.

use std::fs::File;
use std::io::Read;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use onceward::internal::config::Secret;
use onceward_bridge::receiver::Receiver;
use serde::Deserialize;

use crate::error::{Error, Result};
use crate::properties::Properties;

const FILE_BYTES_MAX: u64 = 1 << 20;
/// Kafka's limit of 249, less the suffix `.parked`.
const NAME_LENGTH_MAX: usize = 242;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    #[serde(default = "default_socket")]
    pub socket: PathBuf,
    pub kafka: Properties,
    pub consume: Option<ConsumeSettings>,
    pub results: Option<ResultSettings>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ConsumeSettings {
    pub topic: String,
    pub group: String,
    /// The URL of a shared outbox. Without it, messages go to the local agent.
    outbox: Option<String>,
    outbox_ca_file: Option<PathBuf>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ResultSettings {
    pub topic: String,
    #[serde(default = "default_state_dir")]
    pub state_dir: PathBuf,
}

fn default_socket() -> PathBuf {
    "/run/onceward/onceward.sock".into()
}

fn default_state_dir() -> PathBuf {
    "/var/lib/onceward-kafka".into()
}

impl Settings {
    pub fn load(path: &Path) -> Result<Self> {
        Self::read(path).map_err(|problem| Error::Fatal(format!("{}: {problem}", path.display())))
    }

    fn read(path: &Path) -> onceward_bridge::Result<Self> {
        let file = File::open(path)?;
        let text = std::io::read_to_string((&file).take(FILE_BYTES_MAX + 1))?;
        if text.len() as u64 > FILE_BYTES_MAX {
            return Err("the file is larger than 1 MiB".into());
        }

        // The group bits are not checked, because systemd shares a credential through an ACL.
        if file.metadata()?.permissions().mode() & 0o007 != 0 {
            return Err(
                "the file can contain passwords, but is accessible to all users. Run `chmod 600` on it"
                    .into(),
            );
        }

        let settings: Self = toml::from_str(&text).map_err(|error| {
            let before = text.bytes().take(error.span().map_or(0, |span| span.start));
            let line = before.filter(|&byte| byte == b'\n').count() + 1;
            format!("line {}: {}", line, error.message())
        })?;
        settings.validate()?;
        Ok(settings)
    }

    fn validate(&self) -> onceward_bridge::Result<()> {
        if let Some(consume) = &self.consume {
            consume.validate()?;
        }
        if let Some(results) = &self.results {
            validate_name("[results] topic", &results.topic)?;
            if !results.state_dir.is_absolute() {
                return Err("[results] state_dir must be an absolute path".into());
            }
        }

        match (&self.consume, &self.results) {
            (None, None) => Err("add a [consume] section, a [results] section, or both".into()),
            (Some(consume), Some(results))
                if [&consume.topic, &consume.parked_topic()].contains(&&results.topic) =>
            {
                Err(
                    "[results] topic must differ from the consumed topic and its parked topic"
                        .into(),
                )
            }
            _ => Ok(()),
        }
    }
}

impl ConsumeSettings {
    pub fn parked_topic(&self) -> String {
        format!("{}.parked", self.topic)
    }

    pub fn receiver(&self, socket: &Path) -> Receiver {
        match &self.outbox {
            Some(url) => Receiver::postgres(&Secret::new(url.clone()), self.outbox_ca_file.clone()),
            None => Receiver::Agent(socket.to_owned()),
        }
    }

    fn validate(&self) -> onceward_bridge::Result<()> {
        validate_name("[consume] topic", &self.topic)?;
        validate_name("[consume] group", &self.group)?;

        match &self.outbox {
            Some(url) if !url.starts_with("postgres://") && !url.starts_with("postgresql://") => {
                Err(
                    "[consume] outbox must have the form postgres://USER:PASSWORD@HOST/DATABASE"
                        .into(),
                )
            }
            None if self.outbox_ca_file.is_some() => {
                Err("[consume] outbox_ca_file requires outbox".into())
            }
            _ => Ok(()),
        }
    }
}

/// Checks the name of a topic or group. This also excludes `^`, with which librdkafka would
/// subscribe to a pattern.
fn validate_name(setting: &str, name: &str) -> onceward_bridge::Result<()> {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    if (1..=NAME_LENGTH_MAX).contains(&name.len()) && name.bytes().all(is_legal) {
        return Ok(());
    }
    Err(format!(
        "{setting} must have 1 to {NAME_LENGTH_MAX} ASCII letters, digits, dots, underscores or hyphens"
    )
    .into())
}

//! The settings file that `onceward init` writes.

use std::path::{Path, PathBuf};

use jiff::tz::TimeZone;

use super::DEFAULT_PATH;
use crate::adapters::contract::AdapterType;
use crate::adapters::http::presets::{HttpPreset, PRESETS};
use crate::adapters::{bizppurio, registry};

/// The default settings of `onceward init`, for BizPpurio.
pub fn sample(state_dir: &Path, socket: &Path) -> String {
    Preset::default().settings(state_dir, socket)
}

/// The sample settings for one vendor.
#[derive(Clone)]
pub(crate) struct Preset {
    /// The vendor's name, which is also that of the destination.
    pub name: &'static str,
    /// The destination's keys, except `name`. They point to the sandbox.
    keys: String,
    /// The files that `keys` refers to with `file:`.
    pub secrets: &'static [&'static str],
}

impl Preset {
    /// The contents of each new secret file.
    pub(crate) const SECRET: &str = "change-me\n";

    pub(crate) fn all() -> impl Iterator<Item = Self> {
        registry::TYPES
            .iter()
            .copied()
            .map(Self::of)
            .chain(PRESETS.iter().map(Self::of_http))
    }

    fn of_http(preset: &HttpPreset) -> Self {
        let HttpPreset {
            name,
            url,
            sandbox_path,
            keys,
            secrets,
        } = preset;

        let advice =
            format!("# The mock vendor, `onceward sandbox`. To send real messages, use {url}");
        let keys = format!(
            "type = \"http\"\n{advice}\nurl = \"http://127.0.0.1:7790{sandbox_path}\"\n{keys}"
        );
        Self {
            name,
            keys,
            secrets,
        }
    }

    fn of(kind: &AdapterType) -> Self {
        let AdapterType {
            name,
            default_url,
            sample,
            sample_secrets,
            ..
        } = kind;

        let advice = if default_url.is_some() {
            "remove this line"
        } else {
            "enter your vendor's URL"
        };
        let url = format!(
            "url = \"http://127.0.0.1:7790\"    # the mock vendor, `onceward sandbox`; {advice} to send real messages"
        );
        Self {
            name,
            keys: format!("type = \"{name}\"\n{url}\n{sample}"),
            secrets: sample_secrets,
        }
    }

    /// The text that `init` writes into a settings file at this absolute path.
    pub(crate) fn settings_for(&self, file: &Path) -> String {
        if file == Path::new(DEFAULT_PATH) {
            let socket = Path::new("/run/onceward/onceward.sock");
            return self.settings(Path::new("/var/lib/onceward"), socket);
        }
        self.settings(
            &file.with_file_name("state"),
            &file.with_file_name("onceward.sock"),
        )
    }

    /// Whether a file is a secret or the settings of `init`, with no value of a person's. Comments
    /// do not count, nor does the time zone, which comes from the system.
    pub(crate) fn has_written(file: &Path, bytes: &[u8]) -> bool {
        let values = |text: &str| {
            let mut table: toml::Table = text.parse().ok()?;
            table.get_mut("agent")?.as_table_mut()?.remove("timezone");
            Some(table)
        };

        let text = String::from_utf8_lossy(bytes);
        let Some(found) = values(&text) else {
            return text == Self::SECRET || text.trim().is_empty();
        };

        let file = as_init_spelled(file, &found).unwrap_or_else(|| file.to_owned());
        Self::all().any(|preset| values(&preset.settings_for(&file)).as_ref() == Some(&found))
    }

    /// The time zone that `init` writes on this system.
    pub(crate) fn zone() -> String {
        system_zone().unwrap_or_else(|| "Asia/Seoul".into())
    }

    /// Whether [`Self::zone`] is only the fallback.
    pub(crate) fn lacks_system_zone() -> bool {
        system_zone().is_none()
    }

    /// The text of the settings file.
    pub(crate) fn settings(&self, state_dir: &Path, socket: &Path) -> String {
        let quoted = |path: &Path| serde_json::Value::from(path.to_string_lossy()).to_string();

        include_str!("sample.toml")
            .replace("@NAME@", self.name)
            .replace("@KEYS@", self.keys.trim_end())
            .replace("@STATE_DIR@", &quoted(state_dir))
            .replace("@SOCKET@", &quoted(socket))
            .replace("@TIMEZONE@", &Self::zone())
    }
}

impl Default for Preset {
    fn default() -> Self {
        Self::of(&bizppurio::TYPE)
    }
}

/// The path of a settings file as its `state_dir` spells it, perhaps with a link or `..`. `None` if the
/// state is not beside the file.
fn as_init_spelled(file: &Path, settings: &toml::Table) -> Option<PathBuf> {
    let state_dir = settings.get("agent")?.get("state_dir")?.as_str()?;
    let spelled = Path::new(state_dir).with_file_name(file.file_name()?);
    (spelled.canonicalize().ok()? == file.canonicalize().ok()?).then_some(spelled)
}

/// The system's time zone, unless it is UTC or similar: many servers use UTC wherever their
/// customers are.
fn system_zone() -> Option<String> {
    let zone = TimeZone::try_system().ok()?;
    let name = zone.iana_name()?;
    let is_place = name.contains('/') && !name.starts_with("Etc/") && TimeZone::get(name).is_ok();
    is_place.then(|| name.to_owned())
}

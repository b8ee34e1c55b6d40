//! Loads and validates the settings. The keys and their defaults are defined in `src/settings/` and
//! `src/adapters/`.
//!
//! Reading always produces complete settings and a list of problems, with stand-ins for invalid
//! values (`src/settings/reader.rs`). The ways to load differ in which secrets they read, and in
//! which problems they tolerate.
//!
//! Some errors only forbid sending: every value is understood, but messages would reach the wrong
//! people. No agent starts or ingests with them, but the commands for an emergency still work.

mod abroad;
mod intact;
pub(crate) mod job_file;
mod lines;
mod references;
mod reread;
mod route;
mod sample;

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use rustix::io::Errno;

use toml::de::DeTable;

use self::reread::SourceText;
pub(crate) use self::route::{Fallback, Route};
pub(crate) use self::sample::Preset;
pub use self::sample::sample;
pub use crate::adapters::DestinationSettings;
pub use crate::adapters::bizppurio::settings::SAMPLE_PASSWORD_FILE;
pub(crate) use crate::adapters::{Capabilities, FollowUp, Idempotency};
use crate::base::text::invisible;
pub(crate) use crate::settings::events::EventSettings;
pub(crate) use crate::settings::events::EventWebhookSettings;
pub(crate) use crate::settings::limits::LimitSettings;
pub(crate) use crate::settings::public_url::PublicUrl;
pub(crate) use crate::settings::reader::Problem;
use crate::settings::reader::{Notes, Section};
pub(crate) use crate::settings::secret::Reference;
pub use crate::settings::secret::Secret;
use crate::settings::secret::{Reading, Secrets};
pub use crate::settings::sections::SourceSettings;
pub(crate) use crate::settings::sections::{
    AgentSettings, AlertSettings, ListenSettings, RelaySettings, RetentionSettings, RetrySettings,
    WindowSettings,
};
pub(crate) use crate::settings::values::Rate;
pub use crate::settings::values::parse_duration;
use crate::settings::values::whole;
use std::time::Duration;

/// The default settings file.
pub(crate) const DEFAULT_PATH: &str = "/etc/onceward/onceward.toml";
/// The folder beside the settings that has the files of `onceward job`.
pub(crate) const JOBS_FOLDER: &str = "jobs";

/// All settings.
#[derive(Clone, PartialEq, Debug)]
pub struct Settings {
    /// The absolute path of the settings file.
    pub file: PathBuf,
    /// The path as it was given. If it is relative, so are the paths derived from it.
    pub(crate) file_as_named: PathBuf,
    /// The file's text, for reading it again with other secrets.
    pub(crate) text: SourceText,
    /// `[agent]`
    pub agent: AgentSettings,
    /// `[relay]`
    pub relay: RelaySettings,
    /// `[retry]`
    pub retry: RetrySettings,
    /// `[limits]`
    pub limits: LimitSettings,
    /// `[[destination]]`
    pub destinations: Vec<DestinationSettings>,
    /// `[[route]]`
    pub routes: Vec<Route>,
    /// The fallbacks of those routes that have one.
    pub fallbacks: Vec<Fallback>,
    /// `[[template]]`
    pub(crate) templates: Vec<crate::model::content::Template>,
    /// `[[source]]`
    pub sources: Vec<SourceSettings>,
    /// `[class.ADVERTISING]`
    pub advertising: WindowSettings,
    /// `[listen]`
    pub listen: ListenSettings,
    /// `[alert]`
    pub alert: AlertSettings,
    /// `[events]`
    pub events: EventSettings,
    /// `[retention]`
    pub retention: RetentionSettings,
    /// Whether the secrets were read. Without them nothing can be sent.
    pub with_secrets: bool,
    /// Whether they were loaded despite an error that forbids sending.
    pub(crate) forbids_sending: bool,
}

/// Why the settings could not be loaded.
#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    /// There is no such file.
    #[error(
        "{0}: no such file. Create it with `onceward init`, or specify a settings file with --config"
    )]
    Missing(PathBuf),
    /// The file cannot be read.
    #[error("{0}: cannot be read: {1}")]
    Unreadable(PathBuf, std::io::Error),
    /// Everything that is wrong in the file.
    #[error("{}", in_lines(.0, .1))]
    Wrong(PathBuf, Vec<Problem>),
}

impl SettingsError {
    /// Whether all values are usable, though not for sending.
    pub(crate) fn only_forbids_sending(&self) -> bool {
        matches!(self, Self::Wrong(_, problems) if problems.iter().all(|one| one.only_forbids_sending))
    }

    /// Whether another attempt may succeed with the same settings. A problem has only the text of its
    /// error.
    pub(crate) fn may_pass(&self) -> bool {
        let passing = [
            Errno::IO,
            Errno::NOMEM,
            Errno::NFILE,
            Errno::MFILE,
            Errno::STALE,
        ];
        let may_pass = |problem: &Problem| {
            passing
                .iter()
                .any(|error| problem.what.contains(&error.to_string()))
        };

        match self {
            Self::Missing(_) => false,
            Self::Unreadable(..) => true,
            Self::Wrong(_, problems) => problems.iter().any(may_pass),
        }
    }
}

fn in_lines(path: &Path, problems: &[Problem]) -> String {
    let line = |problem: &Problem| {
        let text = format!("{} {}", problem.place, problem.what);
        format!("{}:{}: {}", path.display(), problem.line, text.trim_start())
    };
    problems.iter().map(line).collect::<Vec<_>>().join("\n")
}

/// The settings file: `cli` is `--config`, `env` the value of `ONCEWARD_CONFIG`.
pub(crate) fn find(cli: Option<&Path>, env: Option<&str>) -> PathBuf {
    let named = cli.or(env.filter(|path| !path.is_empty()).map(Path::new));
    named.unwrap_or(Path::new(DEFAULT_PATH)).to_owned()
}

impl Settings {
    /// Loads the settings without secrets: every [`Secret`] is empty, and only the syntax of its
    /// reference is checked. For all commands but `run`, because only the service can read a
    /// systemd credential. It tolerates the errors that only forbid sending.
    pub fn load(path: &Path) -> Result<Self, SettingsError> {
        require_usable(path, read(path, &text(path)?, Reading::Nothing))
    }

    /// Like [`Settings::load`], but tolerates no error.
    pub(crate) fn load_strictly(path: &Path) -> Result<Self, SettingsError> {
        require_valid(path, read(path, &text(path)?, Reading::Nothing))
    }

    /// Loads the settings and all their secrets, as needed to call a vendor.
    pub fn load_with_secrets(path: &Path) -> Result<Self, SettingsError> {
        require_valid(path, read(path, &text(path)?, Reading::All))
    }

    /// Whether the settings are valid apart from the secrets that only the service is given.
    pub(crate) fn is_valid_outside_service(path: &Path) -> bool {
        let Ok(text) = text(path) else {
            return false;
        };
        let (_, problems) = read(path, &text, Reading::Files);
        problems.is_empty()
    }

    /// Like [`Settings::load`], but tolerates errors outside `[agent]` and `[listen]`, so that
    /// emergency commands work despite a typo. An invalid key has its default, and a section with a
    /// syntax error is left out.
    pub fn load_despite_mistakes(
        path: &Path,
    ) -> Result<(Self, Option<SettingsError>), SettingsError> {
        let text = text(path)?;
        let (settings, problems) = read(path, &text, Reading::Nothing);
        if problems.is_empty() {
            return Ok((settings, None));
        }

        let is_vital = |problem: &Problem| {
            !problem.only_forbids_sending
                && ["[agent]", "[listen]"]
                    .iter()
                    .any(|section| problem.place.starts_with(section))
        };
        let mistakes = SettingsError::Wrong(path.to_owned(), problems);
        match read_intact(path, &text, Reading::Nothing) {
            Some((settings, problems)) if !problems.iter().any(is_vital) => {
                Ok((settings, Some(mistakes)))
            }
            _ => Err(mistakes),
        }
    }

    /// Whether any route has `hide_text`.
    pub(crate) fn hides_some_texts(&self) -> bool {
        self.routes.iter().any(|route| route.hides_text)
    }

    /// The longest time for which a request to a vendor can be in flight.
    pub(crate) fn longest_timeout(&self) -> Duration {
        let timeouts = self.destinations.iter().map(|one| one.timeout);
        timeouts.max().unwrap_or_default()
    }

    /// The destination of this name, if it takes vendor-neutral payloads.
    pub(crate) fn neutral_destination(&self, name: &str) -> Option<&DestinationSettings> {
        self.destination(name)
            .filter(|destination| destination.capabilities().neutral.is_some())
    }

    /// The destination of this name.
    pub fn destination(&self, name: &str) -> Option<&DestinationSettings> {
        self.destinations
            .iter()
            .find(|destination| destination.name == name)
    }
}

/// Settings from text, as [`Settings::load`] reads them.
impl FromStr for Settings {
    type Err = SettingsError;
    fn from_str(text: &str) -> Result<Self, SettingsError> {
        let path = Path::new("onceward.toml");
        require_usable(path, read(path, text, Reading::Nothing))
    }
}

fn text(path: &Path) -> Result<String, SettingsError> {
    crate::base::text::lines::read_file(path).map_err(|error| match error.kind() {
        ErrorKind::NotFound => SettingsError::Missing(path.to_owned()),
        _ => SettingsError::Unreadable(path.to_owned(), error),
    })
}

fn require_valid(
    path: &Path,
    (settings, problems): (Settings, Vec<Problem>),
) -> Result<Settings, SettingsError> {
    if problems.is_empty() {
        Ok(settings)
    } else {
        Err(SettingsError::Wrong(path.to_owned(), problems))
    }
}

fn require_usable(
    path: &Path,
    (settings, problems): (Settings, Vec<Problem>),
) -> Result<Settings, SettingsError> {
    if problems.iter().all(|one| one.only_forbids_sending) {
        Ok(settings)
    } else {
        Err(SettingsError::Wrong(path.to_owned(), problems))
    }
}

/// Reads `text` as the content of the file `path`.
fn read(path: &Path, text: &str, reading: Reading<'_>) -> (Settings, Vec<Problem>) {
    let secrets = Secrets::new(reading, path.parent().unwrap_or(Path::new("")));
    let (settings, problems) = read_text(text, secrets);

    // Absolute, because the agent reloads the file for `onceward check`.
    let file = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let settings = Settings {
        file,
        file_as_named: path.to_owned(),
        text: SourceText::new(text),
        forbids_sending: problems.iter().any(|one| one.only_forbids_sending),
        ..settings
    };
    (settings, problems)
}

/// Like [`read`], without the sections that have a syntax error. `None` if that may include
/// `[agent]` or `[listen]`.
fn read_intact(path: &Path, text: &str, reading: Reading<'_>) -> Option<(Settings, Vec<Problem>)> {
    if DeTable::parse(text).is_ok() {
        return Some(read(path, text, reading));
    }

    let (mut settings, problems) = read(path, &intact::sections(text)?, reading);
    settings.text = SourceText::new(text);
    Some((settings, problems))
}

fn read_text(text: &str, secrets: Secrets<'_>) -> (Settings, Vec<Problem>) {
    let (document, errors) = DeTable::parse_recoverable(text);
    let notes = Notes::new(text);

    for error in errors {
        let at = error.span().map_or(0, |span| span.start);
        let lines_before = text.bytes().take(at).filter(|byte| *byte == b'\n').count();
        let hint = invisible::in_line(text, lines_before);
        let message = format!("{}{hint}", error.message());
        notes.syntax_error(at, &message);
    }

    let settings = read_sections(Section::root(&notes, document.get_ref()), secrets);
    let (problems, _) = notes.into_parts();
    (settings, problems)
}

/// Reads every section. The fields that describe the file itself are left empty.
fn read_sections(root: Section<'_>, secrets: Secrets<'_>) -> Settings {
    let agent_section = root.table("agent");
    let agent = AgentSettings::read(&agent_section, secrets);
    let state_dir = agent.state_dir.clone();
    let secrets = Secrets {
        state_dir: Some(&state_dir),
        ..secrets
    };
    let threads = root.table("worker").get("threads", "5", whole(1, 256));

    let sections = root.tables("destination");
    if sections.is_empty() && !root.has("destination") {
        root.missing(
            "[destination]",
            "is missing: at least one destination is required",
        );
    }

    let mut destinations: Vec<DestinationSettings> = Vec::new();
    let mut names = Vec::new();
    for section in sections {
        let (name, destination) =
            DestinationSettings::read(section, threads, &agent, secrets, &destinations, &names);
        names.push(name);
        destinations.extend(destination);
    }

    let mut routes = Vec::new();
    let mut fallbacks = Vec::new();
    for section in root.tables("route") {
        let route = Route::read(&section, &names);
        fallbacks.extend(Fallback::read(&section, &route, &names, &destinations));
        route.check_order(&section, &routes);
        routes.push(route);
    }

    let mut sources = Vec::new();
    for section in root.tables("source") {
        sources.push(SourceSettings::read(section, secrets, &sources));
    }

    let retention = RetentionSettings::read(root.table("retention"));
    let settings = Settings {
        file: PathBuf::new(),
        file_as_named: PathBuf::new(),
        text: SourceText::default(),
        agent,
        relay: RelaySettings::read(root.table("relay")),
        retry: RetrySettings::read(root.table("retry")),
        limits: LimitSettings::read(root.table("limits")),
        destinations,
        routes,
        fallbacks,
        templates: crate::settings::content::templates(&root),
        sources,
        advertising: WindowSettings::read(root.table("class").table("ADVERTISING")),
        listen: ListenSettings::read(root.table("listen"), secrets),
        alert: AlertSettings::read(root.table("alert"), secrets),
        events: EventSettings::read(root.table("events"), secrets),
        retention,
        with_secrets: secrets.read == Reading::All,
        forbids_sending: false,
    };
    settings.check_place(&agent_section);
    settings
}

/// Every key with its default: what `docs/reference/settings.md` has to list.
#[cfg(test)]
fn keys() -> Vec<crate::settings::reader::Key> {
    // Reading records every key that is asked for, so this reads one section of every kind.
    let destinations = crate::adapters::registry::TYPES.iter().map(|one| {
        format!(
            "[[destination]]\ntype = '{}'\n{}\n",
            one.name, one.optional_tables
        )
    });
    let text = &(destinations.collect::<String>()
        + "[[route]]\n[[source]]\n[[template]]\nalimtalk = {}\nbrand = {}\n");

    let document = DeTable::parse(text).expect("TOML");
    let notes = Notes::new(text);
    read_sections(
        Section::root(&notes, document.get_ref()),
        Secrets::new(Reading::Nothing, Path::new("")),
    );
    let (_, keys) = notes.into_parts();
    keys
}

#[cfg(test)]
mod tests;

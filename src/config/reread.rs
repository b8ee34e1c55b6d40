//! Reading the settings again: for a reload, for changed secrets, and for the alert about a failed
//! start.

use std::fmt;
use std::path::Path;
use std::sync::Arc;

use super::{
    AlertSettings, Problem, Settings, SettingsError, SourceSettings, read, read_intact, text,
};
use crate::settings::secret::Reading;

/// The text that the settings were read from. Comparisons ignore it, because a new comment changes
/// no setting.
#[derive(Clone, Default)]
pub(crate) struct SourceText(Arc<str>);

impl SourceText {
    pub(super) fn new(text: &str) -> Self {
        Self(text.into())
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}

impl PartialEq for SourceText {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl fmt::Debug for SourceText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}

impl Settings {
    /// Whatever is valid in a settings file that may be invalid or missing, without secrets. All
    /// other keys have their defaults.
    pub(crate) fn salvage(path: &Path) -> Self {
        let text = text(path).unwrap_or_default();
        let (settings, _) = read_intact(path, &text, Reading::Nothing)
            .unwrap_or_else(|| read(path, &text, Reading::Nothing));
        settings
    }

    /// Whether sections were left out, because the file is not valid TOML.
    pub(crate) fn has_syntax_error(&self) -> bool {
        toml::de::DeTable::parse(self.text.as_str()).is_err()
    }

    /// Whether the file has been edited since these settings were read from it.
    pub(crate) fn is_outdated(&self) -> bool {
        text(&self.file_as_named).is_ok_and(|current| current != self.text.as_str())
    }

    /// Gives the keys that only a restart can apply their `running` values, and names those that
    /// differed.
    pub(crate) fn keep_fixed_keys_of(&mut self, running: &Self) -> Vec<&'static str> {
        /// Restores the running value, and returns whether the new one differed.
        fn keep<T: Clone + PartialEq>(new: &mut T, running: &T) -> bool {
            std::mem::replace(new, running.clone()) != *running
        }

        // Of the sources, only the passwords can change without a restart.
        let mut sources = running.sources.clone();
        for source in &mut sources {
            let is_same =
                |new: &&SourceSettings| (&new.name, &new.url) == (&source.name, &source.url);
            if let Some(new) = self.sources.iter().find(is_same) {
                source.password.clone_from(&new.password);
            }
        }
        for destination in &mut self.destinations {
            destination.region = running.agent.region;
        }
        if self.agent.region != running.agent.region {
            self.agent.has_region = running.agent.has_region;
        }

        let keys = [
            (
                "[agent] state_dir",
                keep(&mut self.agent.state_dir, &running.agent.state_dir),
            ),
            (
                "[agent] region",
                keep(&mut self.agent.region, &running.agent.region),
            ),
            (
                "[listen] socket",
                keep(&mut self.listen.socket, &running.listen.socket),
            ),
            (
                "[listen] http",
                keep(&mut self.listen.http, &running.listen.http),
            ),
            ("[[source]]", keep(&mut self.sources, &sources)),
        ];
        keys.into_iter()
            .filter_map(|(key, differed)| differed.then_some(key))
            .collect()
    }

    /// These settings with the secrets of the named destinations as they are now, or `None` if
    /// those are unchanged or unreadable. Edits of the settings file have no effect here, because
    /// they may be unfinished.
    pub(crate) fn with_current_secrets(&self, names: &[String]) -> Option<Self> {
        let (mut current, problems) = read(&self.file_as_named, self.text.as_str(), Reading::All);
        current.keep_fixed_keys_of(self);

        // A problem belongs to the last `[[destination]]` header above it. If the sections are
        // written in another way, it may be about any of them.
        let header_lines: Vec<usize> = (1..)
            .zip(self.text.as_str().lines())
            .filter(|(_, text)| text.trim_start().starts_with("[[destination]]"))
            .map(|(line, _)| line)
            .collect();
        let is_unreadable = |index: usize| {
            problems
                .iter()
                .filter(|problem| problem.place.starts_with("[[destination]]"))
                .any(|problem| {
                    header_lines.len() != self.destinations.len()
                        || header_lines.partition_point(|start| *start <= problem.line) == index + 1
                })
        };

        let mut settings = self.clone();
        let pairs = settings.destinations.iter_mut().zip(current.destinations);
        for (index, (old, new)) in pairs.enumerate() {
            if names.contains(&old.name) && !is_unreadable(index) {
                *old = new;
            }
        }

        (settings != *self).then_some(settings)
    }
}

impl AlertSettings {
    /// The `[alert]` section of `text`, which is or was the content of the file `path`. Invalid
    /// keys have their defaults.
    pub(crate) fn from_text(path: &Path, text: &str) -> Self {
        read(path, text, Reading::All).0.alert
    }
}

impl SettingsError {
    /// Says where the errors are, for an alert. The full text quotes values, which may be phone
    /// numbers or misplaced secrets.
    pub(crate) fn outline(&self) -> String {
        let Self::Wrong(path, problems) = self else {
            return self.to_string();
        };

        let place = |problem: &Problem| {
            format!("line {} {}", problem.line, problem.place)
                .trim_end()
                .to_owned()
        };
        let places: Vec<String> = problems.iter().take(5).map(place).collect();
        format!("{} has errors: {}", path.display(), places.join(", "))
    }
}

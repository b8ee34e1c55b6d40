//! Errors in the settings that only the state of the machine reveals. They name their line like
//! all others.

use toml::de::DeTable;

use super::{Problem, Settings, SettingsError};

impl Settings {
    /// An error about `[agent] state_dir`.
    pub(crate) fn state_dir_error(&self, what: String) -> SettingsError {
        self.error("[agent].state_dir", what, |file| {
            let agent = file.get("agent")?;
            let value = agent.get_ref().get("state_dir").unwrap_or(agent);
            Some(value.span().start)
        })
    }

    /// An error about the name of the `[[source]]` with this index.
    pub(crate) fn source_name_error(&self, index: usize, what: String) -> SettingsError {
        self.error("[[source]].name", what, |file| {
            let source = file.get("source")?.get_ref().get(index)?;
            Some(source.get_ref().get("name")?.span().start)
        })
    }

    /// An error that keeps the destination with this name from sending.
    pub(crate) fn destination_error(&self, name: &str, why: &str) -> SettingsError {
        self.error("[[destination]]", format!("cannot send: {why}"), |file| {
            let index = self.destinations.iter().position(|one| one.name == name)?;
            Some(file.get("destination")?.get_ref().get(index)?.span().start)
        })
    }

    /// `find` returns the byte offset of the error in the file.
    fn error(
        &self,
        place: &str,
        what: String,
        find: impl FnOnce(&DeTable<'_>) -> Option<usize>,
    ) -> SettingsError {
        let text = self.text.as_str();
        let file = DeTable::parse(text).ok();
        let at = file.and_then(|file| find(file.get_ref())).unwrap_or(0);

        let problem = Problem {
            line: 1 + text[..at].matches('\n').count(),
            place: place.to_owned(),
            what,
            only_forbids_sending: true,
        };
        SettingsError::Wrong(self.file_as_named.clone(), vec![problem])
    }
}

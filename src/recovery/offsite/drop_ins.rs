//! The drop-ins that `systemctl edit` has written for our units, and the secrets that they provide.

use std::fs;
use std::path::{Path, PathBuf};

use crate::config::DEFAULT_PATH;

const UNITS: &str = "/etc/systemd/system";

/// The paths in a folder. Empty if it cannot be read.
pub(super) fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path())
}

#[derive(Default)]
pub(super) struct DropIns {
    pub(super) files: Vec<PathBuf>,
    /// The contents of all `files`.
    text: String,
}

impl DropIns {
    /// Reads the drop-ins. There are none unless the units use these settings.
    pub(super) fn read(settings_file: &Path) -> Self {
        let name = |path: &Path| {
            path.file_name()
                .unwrap_or_default()
                .to_string_lossy()
                .into_owned()
        };
        let folders = entries(Path::new(UNITS))
            .filter(|path| name(path).starts_with("onceward") && name(path).ends_with(".d"));
        let files = Vec::from_iter(
            folders
                .flat_map(|folder| entries(&folder))
                .filter(|path| name(path).ends_with(".conf")),
        );
        let text = Vec::from_iter(files.iter().flat_map(fs::read_to_string)).join("\n");

        let is_used = settings_file == Path::new(DEFAULT_PATH)
            || text.contains(&*settings_file.to_string_lossy());
        if is_used {
            Self { files, text }
        } else {
            Self::default()
        }
    }

    /// The value of each line that sets `key`.
    fn values<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a str> {
        self.text
            .lines()
            .filter_map(move |line| line.split_once('=').filter(|(name, _)| name.trim() == key))
            .map(|(_, value)| value.trim())
    }

    /// The name and the file of each credential. An encrypted one is left out, because only its
    /// server can decrypt it.
    fn credentials(&self) -> impl Iterator<Item = (&str, &str)> {
        self.values("LoadCredential")
            .filter_map(|value| value.split_once(':'))
            .filter(|(_, path)| path.starts_with('/'))
    }

    fn environment_files(&self) -> impl Iterator<Item = &str> {
        self.values("EnvironmentFile")
            .map(|path| path.trim_start_matches('-'))
            .filter(|path| path.starts_with('/'))
    }

    /// The files from which the units load credentials and variables.
    pub(super) fn named_files(&self) -> impl Iterator<Item = PathBuf> {
        self.credentials()
            .map(|(_, path)| path)
            .chain(self.environment_files())
            .map(PathBuf::from)
    }

    pub(super) fn has_credential(&self, name: &str) -> bool {
        let set = self
            .values("SetCredential")
            .filter_map(|value| value.split_once(':'));
        self.credentials()
            .chain(set)
            .any(|(known, _)| known == name)
    }

    pub(super) fn has_variable(&self, name: &str) -> bool {
        let texts = self
            .values("Environment")
            .map(str::to_owned)
            .chain(self.environment_files().flat_map(fs::read_to_string));
        let assigns = |word: &str| {
            word.trim_start_matches(['"', '\''])
                .split_once('=')
                .is_some_and(|(known, _)| known == name)
        };
        texts
            .into_iter()
            .any(|text| text.split_whitespace().any(assigns))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drop_ins_say_which_secrets_are_in_files() {
        let text = "[Service]\nLoadCredential=a:/etc/a\n#LoadCredential=b:/etc/b\nLoadCredentialEncrypted=c:/etc/c\n\
                    Environment=D=1 \"E=2\"\nEnvironmentFile=-/missing";
        let drop_ins = DropIns {
            files: Vec::new(),
            text: text.into(),
        };
        assert_eq!(
            Vec::from_iter(drop_ins.named_files()),
            ["/etc/a", "/missing"].map(PathBuf::from)
        );
        assert_eq!(
            ["a", "b", "c"].map(|name| drop_ins.has_credential(name)),
            [true, false, false]
        );
        assert_eq!(
            ["D", "E", "F"].map(|name| drop_ins.has_variable(name)),
            [true, true, false]
        );
    }
}

//! Resolves secrets. The settings file contains only references to them.

use std::cell::RefCell;
use std::fmt;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use ring::digest::{SHA256, digest};
use toml::de::DeValue;

use crate::base::text::invisible;
use crate::base::text::lines::read_file;
use crate::base::user;

/// A value that is redacted in debug output. Empty if the settings were loaded without secrets.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Secret(String);

impl Secret {
    /// Wraps a value.
    pub fn new(value: String) -> Self {
        Self(value)
    }
    /// Resolves a reference such as `file:PATH`.
    pub fn read(place: &str) -> Result<Self, String> {
        Secrets::new(Reading::All, Path::new("")).get(|_| Ok(()))(&DeValue::String(place.into()))
    }
    /// The plain value.
    pub fn reveal(&self) -> &str {
        &self.0
    }
    /// Whether `given` equals the secret. Compares digests, to prevent timing attacks.
    pub fn is(&self, given: &str) -> bool {
        digest(&SHA256, given.as_bytes()).as_ref() == digest(&SHA256, self.0.as_bytes()).as_ref()
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("****")
    }
}

#[derive(Clone, Copy)]
pub(crate) struct Secrets<'a> {
    pub(crate) read: Reading<'a>,
    /// The folder of the settings file, where relative paths start.
    pub(crate) beside: &'a Path,
    /// The agent runs as the owner of this folder.
    pub(crate) state_dir: Option<&'a Path>,
}

/// Which secrets are read. The others are empty, and only the form of their references is checked.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Reading<'a> {
    Nothing,
    /// Like `Nothing`, but collects the references.
    References(&'a RefCell<Vec<Reference>>),
    /// Not credentials and environment variables, which only the service is given.
    Files,
    All,
}

/// Something outside the settings file that the settings name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Reference {
    /// `file:PATH`, or the `sslkey` of a PostgreSQL URL.
    SecretFile(PathBuf),
    /// `credential:NAME`
    Credential(String),
    /// `env:NAME`
    Variable(String),
    /// A CA bundle or a client certificate.
    Certificate(PathBuf),
    /// The program of `[alert] command`.
    Program(PathBuf),
}

const PLACES: &str =
    "must be a reference to a secret: \"credential:NAME\" (systemd), \"file:PATH\" or \"env:NAME\"";

impl<'a> Secrets<'a> {
    pub(crate) fn new(read: Reading<'a>, beside: &'a Path) -> Self {
        Self {
            read,
            beside,
            state_dir: None,
        }
    }
}

impl Secrets<'_> {
    /// Parses a secret and validates it with `check`. Errors never quote an invalid reference,
    /// which may be the secret itself.
    pub(crate) fn get(
        self,
        check: impl Fn(&str) -> Result<(), String>,
    ) -> impl Fn(&DeValue<'_>) -> Result<Secret, String> {
        move |value| {
            let place = value.as_str().and_then(place).ok_or(PLACES)?;
            if let Reading::References(found) = self.read {
                found.borrow_mut().push(self.reference(place));
            }
            if !(self.read == Reading::All || self.read == Reading::Files && place.0 == "file") {
                return Ok(Secret::default());
            }
            let credentials = std::env::var_os("CREDENTIALS_DIRECTORY");
            let text = self.fetch(place, credentials.as_deref().map(Path::new));
            let text = text.and_then(|text| {
                one_line(text).and_then(|line| {
                    check(&line)
                        .map_err(|error| invisible::explain(error, &line))
                        .map(|()| line)
                })
            });
            text.map(Secret)
                .map_err(|what| format!("({}:{}) {what}", place.0, place.1))
        }
    }

    fn reference(self, (kind, name): (&str, &str)) -> Reference {
        match kind {
            "credential" => Reference::Credential(name.to_owned()),
            "env" => Reference::Variable(name.to_owned()),
            _ => Reference::SecretFile(self.beside.join(name)),
        }
    }

    fn fetch(
        self,
        (kind, name): (&str, &str),
        credentials: Option<&Path>,
    ) -> Result<String, String> {
        let read = |path: &Path| read_file(path).map_err(|error| unreadable(path, &error));
        match kind {
            "credential" => read(&credentials.map(|folder| folder.join(name)).ok_or_else(|| {
                format!(
                    "can only be read by the service: systemd provides it if the unit has LoadCredential={name}:PATH"
                )
            })?),
            "env" => std::env::var(name).map_err(|_| "is not set, or is not valid UTF-8".into()),
            _ => self.read_private(&self.beside.join(name)),
        }
    }

    /// An error has the whole remedy, so that mending the mode does not just reveal the wrong
    /// owner.
    fn read_private(self, path: &Path) -> Result<String, String> {
        let file = std::fs::metadata(path).map_err(|error| match error.kind() {
            ErrorKind::PermissionDenied => format!(
                "{}. The agent's user must be able to enter every folder above it, and must own the file",
                unreadable(path, &error)
            ),
            _ => unreadable(path, &error),
        })?;
        let agent = self
            .state_dir
            .and_then(|folder| std::fs::metadata(folder).ok())
            .map(|folder| folder.uid());
        let chmod = format!("chmod 600 '{}'", path.display());
        let remedy = agent.filter(|agent| ![0, file.uid()].contains(agent)).map(|agent| {
            let agent = user::name(agent).unwrap_or_else(|| agent.to_string());
            format!(
                "does not belong to the agent's user; run: sudo chown {agent} '{}' && sudo {chmod}",
                path.display()
            )
        });
        if file.mode() & 0o077 != 0 {
            return Err(match remedy {
                Some(remedy) => format!("is accessible to other users, and {remedy}"),
                None => format!("is accessible to other users; run: {chmod}"),
            });
        }
        read_file(path).map_err(|error| {
            remedy
                .filter(|_| error.kind() == ErrorKind::PermissionDenied)
                .unwrap_or_else(|| unreadable(path, &error))
        })
    }
}

fn unreadable(path: &Path, error: &std::io::Error) -> String {
    match error.kind() {
        ErrorKind::NotFound => format!("{} does not exist", path.display()),
        _ => format!("{} cannot be read: {error}", path.display()),
    }
}

pub(crate) fn place(text: &str) -> Option<(&str, &str)> {
    text.split_once(':')
        .filter(|(kind, name)| ["credential", "file", "env"].contains(kind) && !name.is_empty())
}

fn one_line(text: String) -> Result<String, String> {
    let mut lines = text
        .trim_start_matches('\u{feff}')
        .split(['\n', '\r'])
        .filter(|line| !line.trim().is_empty());
    match (lines.next(), lines.next()) {
        (Some(line), None) if !line.contains(char::is_control) => Ok(line.to_owned()),
        (Some(line), None) => Err(invisible::explain(
            "must not contain control characters".into(),
            line,
        )),
        (Some(_), Some(_)) => Err("has more than one line".into()),
        (None, _) => Err("is empty".into()),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_secret_is_one_line_in_a_file_of_its_owner() {
        let folder = tempfile::tempdir().expect("a folder");
        let secrets = Secrets::new(Reading::All, folder.path());
        let path = folder.path().join("gateway");
        for (content, mode, expected) in [
            ("hunter2\n", 0o600, Ok("hunter2")),
            ("hunter2", 0o400, Ok("hunter2")),
            ("hunter2\n", 0o640, Err("chmod 600")),
            ("hunter2\nhunter2\n", 0o600, Err("more than one line")),
            ("\n", 0o600, Err("is empty")),
        ] {
            let _ = std::fs::remove_file(&path);
            std::fs::write(&path, content).expect("written");
            std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode))
                .expect("changed");
            let read = secrets.get(|_| Ok(()))(&DeValue::String("file:gateway".into()));
            match (read, expected) {
                (Ok(secret), Ok(expected)) => assert_eq!(secret.reveal(), expected),
                (Err(what), Err(expected)) => {
                    assert!(
                        what.contains(expected) && !what.contains("hunter2"),
                        "{what}"
                    )
                }
                (read, expected) => panic!("{read:?}, expected {expected:?}"),
            }
        }
    }

    #[test]
    fn a_credential_is_read_in_the_service_only() {
        let folder = tempfile::tempdir().expect("a folder");
        std::fs::write(folder.path().join("gateway"), "hunter2").expect("written");
        let secrets = Secrets::new(Reading::All, Path::new("/"));
        let place = ("credential", "gateway");
        assert_eq!(
            secrets.fetch(place, Some(folder.path())).as_deref(),
            Ok("hunter2")
        );
        assert!(
            secrets
                .fetch(place, None)
                .expect_err("no service")
                .contains("LoadCredential=gateway")
        );
    }
}

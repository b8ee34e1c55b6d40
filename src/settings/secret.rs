//! Resolves secrets. The settings file contains only references to them: `credential:NAME`,
//! `file:PATH` or `env:NAME`.
//!
//! # Invariants
//!
//! - **Every reference passes through `Secrets::resolve`.** That is how all of them can be listed,
//!   and how most commands load the settings without reading any.
//! - **No error or debug output shows a secret.** An invalid reference is not quoted either,
//!   because it may be the secret itself.
//! - **A `file:` secret is private.** It is refused if the group or others have any access to it.

use std::cell::RefCell;
use std::fmt;
use std::fs::File;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use ring::digest::{SHA256, digest};
use toml::de::DeValue;

use crate::base::text::lines::read_file;
use crate::base::text::pattern::is_match;
use crate::base::text::{invisible, limits, shell};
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

/// How secrets are resolved while one settings file is read.
#[derive(Clone, Copy)]
pub(crate) struct Secrets<'a> {
    pub(crate) read: Reading<'a>,
    /// The folder of the settings file, where relative paths start.
    pub(crate) beside: &'a Path,
    /// The state directory, whose owner is the agent's user.
    pub(crate) state_dir: Option<&'a Path>,
}

/// Which secrets are read. The others are empty, and only the form of their references is checked.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Reading<'a> {
    Nothing,
    /// Like `Nothing`, but collects the references.
    References(&'a RefCell<Vec<Reference>>),
    /// Only files. Credentials and environment variables are given only to the service.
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

/// Reads a file as text or as bytes.
type Reader<T> = fn(&Path) -> std::io::Result<T>;

pub(crate) const PLACES: &str =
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
        self.resolve(read_file, move |text| {
            let line = one_line(text)?;
            match check(&line) {
                Ok(()) => Ok(line),
                Err(error) if is_quoted(&line) => {
                    Err(format!("has quotation marks around it, and {error}"))
                }
                Err(error) => Err(invisible::explain(error, &line)),
            }
        })
    }

    /// Like [`Secrets::get`], for a secret in any format. `parse` returns what to keep.
    pub(crate) fn get_bytes(
        self,
        parse: impl Fn(Vec<u8>) -> Result<String, String>,
    ) -> impl Fn(&DeValue<'_>) -> Result<Secret, String> {
        self.resolve(|path| limits::SETTINGS_FILE.read(File::open(path)?), parse)
    }

    fn resolve<T: From<String>>(
        self,
        read: Reader<T>,
        parse: impl Fn(T) -> Result<String, String>,
    ) -> impl Fn(&DeValue<'_>) -> Result<Secret, String> {
        move |value| {
            let place = value.as_str().and_then(place).ok_or(PLACES)?;
            if let Reading::References(found) = self.read {
                found.borrow_mut().push(self.reference(place));
            }

            let (kind, name) = place;
            let is_wanted = self.read == Reading::All || self.reads_files() && kind == "file";
            if !is_wanted {
                return Ok(Secret::default());
            }

            let resolve = || {
                let credentials = std::env::var_os("CREDENTIALS_DIRECTORY");
                let content = self.fetch(place, credentials.as_deref().map(Path::new), read)?;
                parse(content).map(Secret)
            };
            resolve().map_err(|what: String| format!("({}:{}) {what}", kind, name))
        }
    }

    /// Whether the files that the settings name are read.
    pub(crate) fn reads_files(self) -> bool {
        matches!(self.read, Reading::Files | Reading::All)
    }

    fn reference(self, (kind, name): (&str, &str)) -> Reference {
        match kind {
            "credential" => Reference::Credential(name.to_owned()),
            "env" => Reference::Variable(name.to_owned()),
            _ => Reference::SecretFile(self.beside.join(name)),
        }
    }

    fn fetch<T: From<String>>(
        self,
        (kind, name): (&str, &str),
        credentials: Option<&Path>,
        read: Reader<T>,
    ) -> Result<T, String> {
        match kind {
            "credential" => {
                let Some(folder) = credentials else {
                    return Err(format!(
                        "can only be read by the service: systemd provides it if the unit has LoadCredential={name}:PATH"
                    ));
                };
                let path = folder.join(name);
                read(&path).map_err(|error| unreadable(&path, &error))
            }
            "env" => std::env::var(name)
                .map(T::from)
                .map_err(|_| "is not set, or is not valid UTF-8".into()),
            _ => self.read_private(&self.beside.join(name), read),
        }
    }

    /// Reads a file that only its owner may access. An error gives the whole remedy, so that
    /// mending the mode does not just reveal the wrong owner.
    fn read_private<T>(self, path: &Path, read: Reader<T>) -> Result<T, String> {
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
        let word = shell::path(path);
        let chmod = format!("chmod 600 {word}");
        // Root can read the file whoever owns it.
        let other_user = agent.filter(|agent| ![0, file.uid()].contains(agent));
        let remedy = other_user.map(|agent| {
            let agent = user::name(agent).unwrap_or_else(|| agent.to_string());
            format!("does not belong to the agent's user; run: sudo chown {agent} {word} && sudo {chmod}")
        });

        if file.mode() & 0o077 != 0 {
            return Err(match remedy {
                Some(remedy) => format!("is accessible to other users, and {remedy}"),
                None => format!("is accessible to other users; run: {chmod}"),
            });
        }

        read(path).map_err(|error| match remedy {
            Some(remedy) if error.kind() == ErrorKind::PermissionDenied => remedy,
            _ => unreadable(path, &error),
        })
    }
}

fn unreadable(path: &Path, error: &std::io::Error) -> String {
    match error.kind() {
        ErrorKind::NotFound => format!("{} does not exist", path.display()),
        _ => format!("{} cannot be read: {error}", path.display()),
    }
}

/// Splits a reference to a secret into its kind and its name. `None` for any other text.
pub(crate) fn place(text: &str) -> Option<(&str, &str)> {
    text.split_once(':')
        .filter(|(kind, name)| ["credential", "file", "env"].contains(kind) && !name.is_empty())
}

/// Whether a secret seems to have been copied with its quotation marks, also after a word such as
/// Bearer.
pub(crate) fn is_quoted(secret: &str) -> bool {
    is_match!(
        r#"^(?:[A-Za-z]+ )?(?:".*"|'.*'|`.*`|[“”„].*[“”]|[‘’].*’)[,;]?$"#,
        secret.trim()
    )
}

/// The only line of a secret. Blank lines and a byte order mark are ignored.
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
    fn only_a_pair_of_quotation_marks_around_a_secret_counts() {
        for secret in [
            "\"k\"",
            "'k' ",
            "“k”",
            "‘k’",
            "`k`",
            "\"k\",",
            "Bearer \"k\"",
        ] {
            assert!(is_quoted(secret), "{secret}");
        }
        for secret in ["k", "\"", "'k", "\"k'", "Token token=\"k\""] {
            assert!(!is_quoted(secret), "{secret}");
        }
    }

    #[test]
    fn a_credential_is_read_in_the_service_only() {
        let folder = tempfile::tempdir().expect("a folder");
        std::fs::write(folder.path().join("gateway"), "hunter2").expect("written");
        let secrets = Secrets::new(Reading::All, Path::new("/"));
        let place = ("credential", "gateway");
        assert_eq!(
            secrets
                .fetch(place, Some(folder.path()), read_file)
                .as_deref(),
            Ok("hunter2")
        );
        assert!(
            secrets
                .fetch(place, None, read_file)
                .expect_err("no service")
                .contains("LoadCredential=gateway")
        );
    }
}

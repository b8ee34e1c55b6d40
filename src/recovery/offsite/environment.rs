//! restic's environment variables: those of this process if they name a repository, and otherwise
//! those in `restic.env` beside the settings.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use crate::base::text::{lines, shell};
use crate::base::user;
use crate::operations::{Kind, Refusal};
pub(super) use crate::service::offsite::ENVIRONMENT_FILE as FILE;

const REPOSITORY: &str = "RESTIC_REPOSITORY";
const REPOSITORY_FILE: &str = "RESTIC_REPOSITORY_FILE";
const PASSWORDS: [&str; 3] = [
    "RESTIC_PASSWORD",
    "RESTIC_PASSWORD_FILE",
    "RESTIC_PASSWORD_COMMAND",
];
/// The manual and the sample inventory have this password, with or without a number after it.
const SAMPLE_PASSWORD: &str = "A-LONG-PASSWORD";
const BLANKS: [char; 2] = [' ', '\t'];

pub(super) struct Environment {
    /// A URL, which may contain a password, or an absolute path.
    pub(super) repository: String,
    /// All other variables.
    pub(super) variables: BTreeMap<String, String>,
    /// The path of `restic.env`. `None` if the variables are the process's own.
    file: Option<PathBuf>,
}

impl Environment {
    pub(super) fn is_set_up(settings_file: &Path) -> bool {
        let is_set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
        is_set(REPOSITORY) || is_set(REPOSITORY_FILE) || settings_file.with_file_name(FILE).exists()
    }

    pub(super) fn load(settings_file: &Path) -> Result<Self, Refusal> {
        let texts = std::env::vars_os()
            .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
        let mut variables = BTreeMap::from_iter(texts.filter(|(_, value)| !value.is_empty()));

        let names_repository =
            variables.contains_key(REPOSITORY) || variables.contains_key(REPOSITORY_FILE);
        let mut file = None;
        if !names_repository {
            let path = settings_file.with_file_name(FILE);
            variables.extend(read(&path)?);
            file = Some(path);
        }
        let missing = |name: &str| {
            let place = file
                .as_ref()
                .map_or("the environment".into(), |file| file.display().to_string());
            Refusal::new(Kind::Settings, format!("{place} has no {name}"))
        };

        // Paths must be absolute, because restic runs in another directory.
        let folder = file
            .as_deref()
            .and_then(Path::parent)
            .unwrap_or(Path::new("."));
        let absolute = |path: &str| {
            std::path::absolute(folder.join(path)).map(|path| path.display().to_string())
        };
        for name in [
            REPOSITORY_FILE,
            "RESTIC_PASSWORD_FILE",
            "RESTIC_CACHE_DIR",
            "RESTIC_CACERT",
        ] {
            if let Some(path) = variables.get_mut(name) {
                *path = absolute(path)?;
            }
        }

        if let Some(file) = variables.get(REPOSITORY_FILE) {
            require_own(file.as_ref())?;
        }
        let repository = if let Some(repository) = variables.remove(REPOSITORY) {
            repository
        } else if let Some(file) = variables.get(REPOSITORY_FILE) {
            let text = lines::read_file(file.as_ref())
                .map_err(|error| Refusal::unreadable(file.as_ref(), &error))?;
            text.trim().to_owned()
        } else {
            return Err(missing(REPOSITORY));
        };
        if !PASSWORDS.iter().any(|name| variables.contains_key(*name)) {
            return Err(missing(PASSWORDS[0]));
        }

        let repository = match folder_of(&repository) {
            Some(path) => absolute(path)?,
            None => repository,
        };
        Ok(Self {
            repository,
            variables,
            file,
        })
    }

    /// The repository, if it is a folder.
    pub(super) fn folder(&self) -> Option<&Path> {
        folder_of(&self.repository).map(Path::new)
    }

    pub(super) fn has_sample_password(&self) -> bool {
        let in_file =
            || lines::read_file(self.variables.get("RESTIC_PASSWORD_FILE")?.as_ref()).ok();
        let password = in_file()
            .or_else(|| self.variables.get("RESTIC_PASSWORD").cloned())
            .unwrap_or_default();

        let stem = password
            .trim()
            .trim_end_matches(|letter: char| letter.is_ascii_digit() || letter == '-');
        stem.eq_ignore_ascii_case(SAMPLE_PASSWORD)
    }

    /// What the owner must keep elsewhere, in words.
    pub(super) fn needed_for_restore(&self) -> String {
        let mut all = vec![match &self.file {
            Some(file) => file.display().to_string(),
            None => "restic's variables".into(),
        }];

        for name in [REPOSITORY_FILE, "RESTIC_PASSWORD_FILE"] {
            if let Some(path) = self.variables.get(name) {
                all.push(path.clone());
            }
        }
        if self.variables.contains_key("RESTIC_PASSWORD_COMMAND") {
            all.push("the password itself".into());
        }
        if self.repository.starts_with("sftp:") {
            all.push("the SSH key and known_hosts".into());
        }
        all.join(" and ")
    }

    /// Removes the secrets from a text that may end up in an alert.
    pub(super) fn redact(&self, text: &str) -> String {
        let is_secret = |name: &str| {
            ["PASSWORD", "SECRET", "KEY", "TOKEN", "SAS"]
                .iter()
                .any(|word| name.contains(word))
                && !name.ends_with("_FILE")
        };
        let secrets = self
            .variables
            .iter()
            .filter(|(name, _)| is_secret(name))
            .map(|(_, value)| value.as_str());
        let login = self
            .repository
            .split_once("//")
            .and_then(|(_, rest)| rest.rsplit_once('@')?.0.split_once(':'));

        // Replacing a very short secret would garble the text, and so reveal the secret.
        let secrets = secrets
            .chain(login.map(|(_, password)| password))
            .filter(|secret| secret.len() > 3);
        let text = secrets.fold(text.to_owned(), |text, secret| text.replace(secret, "***"));

        // restic takes these characters for the end of the host, and quotes what precedes them as
        // an invalid port.
        match login.and_then(|(_, password)| password.split_once(['#', '/', '?'])) {
            Some((start, _)) if !start.is_empty() => text.replace(&format!(":{start}"), ":***"),
            _ => text,
        }
    }
}

fn folder_of(repository: &str) -> Option<&str> {
    let is_path = repository.starts_with(['/', '.']) || !repository.contains(':');
    repository
        .strip_prefix("local:")
        .or(is_path.then_some(repository))
}

/// Fails unless the file belongs to the caller or to root. Whoever can write it can make restic run
/// a program as the caller.
fn require_own(file: &Path) -> Result<(), Refusal> {
    let caller = user::caller().as_raw();
    let name = |uid: u32| user::name(uid).unwrap_or_else(|| uid.to_string());

    for (found, option) in [(file.metadata(), ""), (file.symlink_metadata(), "-h ")] {
        let Ok(owner) = found.map(|found| found.uid()) else {
            continue;
        };
        if owner != caller && owner != 0 {
            let text = format!(
                "{} belongs to {}, who could make restic run any program. Check its contents, then run `sudo chown {option}{} {}`",
                file.display(),
                name(owner),
                name(caller),
                shell::path(file)
            );
            return Err(Refusal::new(Kind::Settings, text));
        }
    }
    Ok(())
}

fn read(file: &Path) -> Result<Vec<(String, String)>, Refusal> {
    let invalid = |what: &str| Refusal::new(Kind::Settings, format!("{}{what}", file.display()));
    let unreadable = |error: std::io::Error| match error.kind() {
        ErrorKind::NotFound => {
            invalid(" does not exist. Create it with RESTIC_REPOSITORY and RESTIC_PASSWORD")
        }
        _ => Refusal::unreadable(file, &error),
    };

    require_own(file)?;
    if std::fs::metadata(file).map_err(unreadable)?.mode() & 0o077 != 0 {
        return Err(invalid(&format!(
            " is accessible to other users. Run `sudo chmod 600 {}`",
            shell::path(file)
        )));
    }

    parse(&lines::read_file(file).map_err(unreadable)?).map_err(|line| {
        invalid(&format!(
            ":{line}: must be NAME=value. Use single quotes around a value that contains spaces, quotes, $, ~ or \\, and put a space before a comment's #"
        ))
    })
}

/// Parses the assignments that have a value. It accepts only what a shell reads in the same way, so
/// that restic can be run by hand with the same password. The error is a line's number.
fn parse(text: &str) -> Result<Vec<(String, String)>, usize> {
    let mut variables = Vec::new();
    for (line, number) in text.lines().map(str::trim_ascii).zip(1_usize..) {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }

        let (name, value) = assignment(line).ok_or(number)?;
        if !value.is_empty() {
            variables.push((name, value));
        }
    }
    Ok(variables)
}

fn assignment(line: &str) -> Option<(String, String)> {
    let (name, rest) = line
        .strip_prefix("export ")
        .unwrap_or(line)
        .split_once('=')?;
    let is_name = !name.is_empty()
        && name
            .chars()
            .all(|letter| letter.is_ascii_alphanumeric() || letter == '_');

    let quoted = |quote: char| rest.strip_prefix(quote)?.split_once(quote);
    let ((value, after), special) = match (quoted('\''), quoted('"')) {
        (Some(parts), _) => (parts, ""),
        (_, Some(parts)) => (parts, "$`\\"),
        _ => (
            rest.split_at(rest.find(BLANKS).unwrap_or(rest.len())),
            "'\"$`\\;&|<>()~",
        ),
    };
    let is_literal = !value.contains(|letter| special.contains(letter) || letter == '\0');
    let is_comment = after.starts_with(BLANKS) && after.trim_start_matches(BLANKS).starts_with('#');

    if !is_name || !is_literal || !(after.is_empty() || is_comment) {
        return None;
    }
    Some((name.to_owned(), value.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_read_as_a_shell_would_or_refused() {
        for (line, value) in [
            ("A=b/c+d=#", "b/c+d=#"),
            ("export A='b $c\"'\r", "b $c\""),
            (" A=\"b c\"", "b c"),
            ("A=b\u{a0}", "b\u{a0}"),
            ("A=b # it's a note", "b"),
            ("A='b # c'\t# 'd'", "b # c"),
        ] {
            assert_eq!(
                parse(&format!("# note\n\n{line}\nB=")),
                Ok(vec![("A".into(), value.into())])
            );
        }
        for line in [
            "A",
            "A = b",
            "A=b c",
            "A='b'#c",
            "A=b c # d",
            "A=$b",
            "A=\"$b\"",
            "A='b",
            "A=b;c",
            "=b",
            "A=~/b",
        ] {
            assert_eq!(parse(&format!("\n{line}")), Err(2), "{line}");
        }
    }

    #[test]
    fn secrets_are_removed_from_errors() {
        let variables = [
            ("AWS_SECRET_ACCESS_KEY", "wJalr"),
            ("RESTIC_PASSWORD_FILE", "/root/pw"),
        ];
        let environment = Environment {
            repository: "rest:https://branch:hunter2@host.example/".into(),
            variables: variables
                .map(|(name, value)| (name.into(), value.into()))
                .into(),
            file: None,
        };
        assert_eq!(
            environment.redact("wJalr /root/pw branch:hunter2@"),
            "*** /root/pw branch:***@"
        );
        let environment = Environment {
            repository: "rest:http://u:hun#ter2@host/".into(),
            ..environment
        };
        assert_eq!(
            environment.redact(r#""http://u:hun": invalid port ":hun""#),
            r#""http://u:***": invalid port ":***""#
        );
    }
}

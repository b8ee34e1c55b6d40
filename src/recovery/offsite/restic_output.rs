//! Interprets restic's warnings and errors.

use std::io;

use crate::operations::{Kind, Refusal};
use crate::service::offsite::is_snapshot_id;

const ERROR_CHARS_MAX: usize = 400;
const NOT_LOADED: &str = "could not load snapshot";
const RETRYING: &str = "retrying after";

/// Part of restic's error for a missing bucket, which `restic init` creates.
pub(super) const NO_BUCKET: &str = "bucket does not exist";
pub(super) const RACE: &str = "Several servers may have created it at once. Name a new repository in restic.env, one for each branch";

pub(super) fn version(text: &str) -> Option<(u32, u32)> {
    let mut numbers = text
        .strip_prefix("restic ")?
        .split('.')
        .map(|number| number.parse().ok());
    numbers.next()?.zip(numbers.next()?)
}

pub(super) fn cannot_start(error: io::Error) -> Refusal {
    match error.kind() {
        io::ErrorKind::NotFound => Refusal::unavailable(
            "restic is not installed. Install it, for example with `sudo apt install restic`",
        ),
        _ => Refusal::unavailable(format!("restic cannot be started: {error}")),
    }
}

/// Converts errors to plain text. With `--json`, recent releases print them as objects.
pub(super) fn without_json(errors: &str) -> String {
    let plain = |line: &str| {
        let object: serde_json::Value = serde_json::from_str(line).unwrap_or_default();
        format!("{}\n", object["message"].as_str().unwrap_or(line))
    };
    errors.lines().map(plain).collect()
}

/// Classifies restic's `errors`, which must have no secrets. `otherwise` is the reason if they are
/// empty.
pub(super) fn refusal(what: &str, errors: &str, otherwise: &str) -> Refusal {
    if errors.contains("repository is already locked") {
        return Refusal::try_again(
            "another restic process has locked the repository. The next run tries again",
        );
    }

    let mut text = format!(
        "{what}: {}",
        summary(errors).as_deref().unwrap_or(otherwise)
    );
    if errors.contains("config or key") {
        text += &format!(". {RACE}");
    }

    let may_be_missing = errors.contains("Is there a repository at") || errors.contains(NO_BUCKET);
    let kind = if may_be_missing {
        Kind::NotFound
    } else {
        Kind::Unavailable
    };
    Refusal::new(kind, text)
}

/// How far a failed attempt has come, which decides whether another can succeed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Reach {
    Unreachable,
    /// The place has no repository.
    Missing,
    /// The login, the password or the setup is wrong.
    Refused,
}

/// Network errors have too many forms to list, so an unknown error counts as one. That includes a
/// failure of the password's command, which may need the network, and every 403. A cloud answers so
/// while the clock is wrong, which NTP may correct within seconds.
pub(super) fn reach(errors: &str, repository: &str) -> Reach {
    const REFUSED: &[&str] = &[
        "401 unauthorized",
        "(401)",
        "config or key",
        "executable file not found",
        "host key verification failed",
        "invalid backend",
        "parsing repository location failed",
        "permission denied",
        "wrong password",
    ];
    const MISSING: &[&str] = &["does not exist", "no such file"];

    // restic goes on without its cache.
    let lines = errors.lines().filter(|line| !line.contains("open cache"));
    let errors = String::from_iter(lines).to_lowercase();

    // Errors quote the repository's address, or parts of it, so its words prove nothing.
    let address = repository.to_lowercase();
    let says = |words: &&str| errors.contains(words) && !address.contains(words);
    let has_any = |all: &[&str]| all.iter().any(says);

    if has_any(REFUSED) {
        Reach::Refused
    } else if has_any(MISSING) {
        Reach::Missing
    } else {
        Reach::Unreachable
    }
}

/// Whether restic waits to repeat a request. One for a single snapshot does not count, because
/// restic skips a damaged snapshot in the end.
pub(super) fn is_retrying(errors: &str) -> bool {
    errors
        .lines()
        .any(|line| line.contains(RETRYING) && !line.contains("<snapshot/"))
}

/// The id of each snapshot that a listing has skipped. One that another branch has expired
/// meanwhile does not count. The error is a line that names no snapshot, so that any may be missing.
pub(super) fn unreadable(warnings: &str) -> Result<Vec<String>, &str> {
    let mut ids = Vec::new();
    for line in warnings.lines() {
        let skipped = ["Ignoring", NOT_LOADED]
            .into_iter()
            .find_map(|words| line.split_once(words));
        let Some((_, rest)) = skipped else {
            continue;
        };

        let id = rest
            .split([' ', '"', ':', ','])
            .find(|word| !word.is_empty())
            .filter(|word| is_snapshot_id(word));
        let has_expired = line.contains("does not exist") || line.contains("no such file");

        match id {
            Some(id) if !has_expired => ids.push(id.to_owned()),
            None if line.contains(NOT_LOADED) => return Err(line),
            // A password's command or SSH can print anything.
            _ => {}
        }
    }
    Ok(ids)
}

/// The first error, which is usually the cause, and the fatal one. Without either, the last one
/// that restic has retried.
fn summary(errors: &str) -> Option<String> {
    let lines = errors
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty());
    let (retried, others): (Vec<_>, Vec<_>) = lines.partition(|line| line.contains(RETRYING));

    let first = others
        .first()
        .copied()
        .or_else(|| Some(retried.last()?.split_once(": ")?.1))?;
    let fatal = others
        .into_iter()
        .skip(1)
        .find(|line| line.starts_with("Fatal:"));

    let parts = [first].into_iter().chain(fatal);
    let parts: Vec<&str> = parts
        .map(|line| line.trim_start_matches("Fatal: "))
        .collect();
    let text = parts.join(". ");
    let printable = text.chars().filter(|letter| !letter.is_control());
    Some(printable.take(ERROR_CHARS_MAX).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_line_with_an_id_is_about_one_snapshot() {
        for (line, expected) in [
            ("could not load snapshot 1a2b3c4d: invalid data", Some(1)),
            (r#"Ignoring "1a2b3c4d", could not load snapshot"#, Some(1)),
            (r#"Ignoring "1a2b3c4d": it does not exist"#, Some(0)),
            ("Ignoring ffi-1.15.5 because it is not built", Some(0)),
            ("could not load snapshots: request 1a2b3c4d failed", None),
            ("could not load snapshots: no such file", None),
        ] {
            let found = unreadable(line).ok().map(|ids| ids.len());
            assert_eq!(found, expected, "{line}");
        }
    }

    #[test]
    fn only_an_answer_ends_the_attempts() {
        for (errors, expected) in [
            ("", Reach::Unreachable),
            (
                "Resolving password failed: exit status 1",
                Reach::Unreachable,
            ),
            ("dial tcp: lookup nas: no such host", Reach::Unreachable),
            (
                "unable to open cache: permission denied",
                Reach::Unreachable,
            ),
            ("Fatal: wrong password or no key found", Reach::Refused),
            ("Stat: Access Denied.", Reach::Unreachable),
            (
                "unexpected HTTP response (403): 403 Forbidden",
                Reach::Unreachable,
            ),
            (
                "unexpected HTTP response (401): 401 Unauthorized",
                Reach::Refused,
            ),
            (
                "List: the request's signature does not match",
                Reach::Unreachable,
            ),
            (
                "ssh: Access denied\nssh: Permission denied (publickey)",
                Reach::Refused,
            ),
            (
                "stat /mnt/nas/config: no such file or directory",
                Reach::Missing,
            ),
        ] {
            assert_eq!(reach(errors, "/mnt/nas"), expected, "{errors}");
        }
    }

    #[test]
    fn no_word_of_the_address_ends_the_attempts() {
        let errors = "stat /mnt/Wrong Password/config: host is down";
        let reach_of = |repository| reach(errors, repository);

        assert_eq!(reach_of("/mnt/Wrong Password"), Reach::Unreachable);
        assert_eq!(reach_of("/mnt/nas"), Reach::Refused);
    }
}

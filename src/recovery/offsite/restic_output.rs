//! Interprets restic's warnings and errors.

use std::io;

use crate::operations::{Kind, Refusal};

const ERROR_CHARS_MAX: usize = 400;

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

/// The id of each snapshot that a listing has skipped. One that another branch has expired
/// meanwhile does not count.
pub(super) fn unreadable(warnings: &str) -> Vec<String> {
    let id = |line: &str| {
        let id = line
            .split(|letter: char| !letter.is_ascii_hexdigit())
            .find(|word| word.len() >= 8);
        id.unwrap_or("?").to_owned()
    };
    let is_skip =
        |line: &&str| line.contains("could not load snapshot") || line.contains("Ignoring");
    let exists = |line: &&str| !line.contains("does not exist") && !line.contains("no such file");
    warnings
        .lines()
        .filter(is_skip)
        .filter(exists)
        .map(id)
        .collect()
}

/// The first error, which is usually the cause, and the fatal one. Without either, the last one
/// that restic has retried.
fn summary(errors: &str) -> Option<String> {
    let lines = errors
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty());
    let (retried, others): (Vec<_>, Vec<_>) =
        lines.partition(|line| line.contains("retrying after"));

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

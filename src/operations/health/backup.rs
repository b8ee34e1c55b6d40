//! The verdict of `check` on the last backup.

use std::path::Path;

use crate::operations::maintenance::last_backup;
use crate::operations::text::words;
use crate::operations::verdicts::{Grade, Verdicts};

/// A daily backup has been missed by then.
const AGE_MAX_MS: i64 = 48 * 3_600_000;
const ADVICE: &str = "Run `onceward backup`, or enable onceward-backup.timer";

pub(super) fn check(verdicts: &mut Verdicts, state_dir: &Path) {
    let last = |age_ms| format!("the last backup was made {} ago", words::span(age_ms));
    let (grade, text) = match last_backup::age_ms(state_dir) {
        Some(age_ms) if age_ms <= AGE_MAX_MS => (Grade::Ok, last(age_ms)),
        Some(age_ms) => (Grade::Warning, format!("{}. {ADVICE}", last(age_ms))),
        None => (Grade::Warning, format!("no backup is recorded. {ADVICE}")),
    };
    verdicts.add(grade, "backup", text);
}

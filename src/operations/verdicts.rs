//! The findings of `check`.

use serde::{Deserialize, Serialize};

use crate::model::reason;
use crate::store::db::migrate::Migrations;
use crate::store::outbox::drift::Drift;

/// The answer to [`Check`](super::Check).
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Verdicts {
    /// One verdict per checked item.
    pub verdicts: Vec<Checked>,
}

/// The verdict on one item.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Checked {
    /// The grade.
    pub verdict: Grade,
    /// The item, such as `disk`.
    pub what: String,
    /// What was found, and what to do.
    pub text: String,
}

/// The severity of a verdict.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Grade {
    /// No problem was found.
    Ok,
    /// It works, but may not behave as expected.
    Warning,
    /// It does not work.
    Bad,
}

impl Verdicts {
    /// Adds a verdict.
    pub fn add(&mut self, verdict: Grade, what: &str, text: impl Into<String>) {
        self.verdicts.push(Checked { verdict, what: what.to_owned(), text: text.into() });
    }

    /// Points to `onceward migrate` if a source has drifted or has an earlier format version.
    pub(super) fn schema(&mut self, source: &str, drift: &Drift, migrations: &Migrations) {
        let (version, latest) = (drift.version, migrations.latest());
        if let Some(why) = drift.reason(source) {
            let grade = if drift.needs_repair() { Grade::Bad } else { Grade::Warning };
            self.add(grade, &format!("source {source}"), reason::detail(&why));
        } else if version < latest {
            let text = format!(
                "has format version {version} and keeps working. `onceward migrate {source}` upgrades it to version {latest}"
            );
            self.add(Grade::Warning, &format!("source {source}"), text);
        }
    }

    pub(super) fn tell(&mut self, what: &str, found: Result<String, String>) {
        match found {
            Ok(text) => self.add(Grade::Ok, what, text),
            Err(text) => self.add(Grade::Bad, what, text),
        }
    }
}

//! The findings of `check`, and the verdict that each kind of problem gets.
//!
//! The match on `ProblemKind` is exhaustive, so a new kind does not compile without a verdict.

use serde::{Deserialize, Serialize};

use crate::model::condition::Scope;
use crate::model::problem::{Problem, ProblemKind, Severity};
use crate::model::reason;
use crate::service::last_backup::Damage;
use crate::store::db::migrate::Migrations;
use crate::store::outbox::drift::Drift;

/// The answer to [`Check`](super::Check).
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Verdicts {
    /// One verdict per checked item.
    pub verdicts: Vec<Checked>,
}

/// The verdict on one item.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Checked {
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
pub(crate) enum Grade {
    /// No problem was found.
    Ok,
    /// It works, but may not behave as expected.
    Warning,
    /// It does not work.
    Bad,
}

impl Verdicts {
    /// Adds a verdict.
    pub(crate) fn add(&mut self, verdict: Grade, what: &str, text: impl Into<String>) {
        self.verdicts.push(Checked {
            verdict,
            what: what.to_owned(),
            text: text.into(),
        });
    }

    /// Adds the verdict on a problem, unless a probe of `check` tests the same thing and has the
    /// more recent answer.
    pub(super) fn add_problem(&mut self, problem: &Problem) {
        use ProblemKind::*;

        let subject = &problem.subject;
        let explanation = problem.explanation();
        let whole = problem.text().trim_end_matches('.').to_owned();

        let (grade, what, text) = match problem.kind {
            SourceUnusable if self.has_bad(&format!("source {subject}")) => return,
            NotRunning | SourceDrift | ClockUntrusted | BalanceLow | BalanceUnknown
            | CertificateExpiring | SettingsInvalid => {
                return;
            }
            OffsiteFailing if subject == Damage::SUBJECT => (Grade::Bad, "backup".into(), whole),
            OffsiteFailing if problem.severity == Severity::Critical => {
                (Grade::Bad, "off-site copy".into(), whole)
            }
            Crashed => (Grade::Warning, "agent".into(), whole),
            OutageEnded => (Grade::Warning, "outage".into(), whole),
            ThreadFailed => (Grade::Bad, format!("{subject} thread"), explanation),
            OptOutsInvalid if problem.severity == Severity::Critical => {
                (Grade::Bad, "opt-outs".into(), explanation)
            }
            OptOutsInvalid => (Grade::Warning, "opt-outs".into(), explanation),
            NeedsAdopt | InboxUnwritable | OutboxMoved | DiskFull => (
                Grade::Warning,
                "sending".into(),
                format!("Sending is suspended: {explanation}"),
            ),
            Stopping => (Grade::Warning, "sending".into(), whole),
            Paused if Scope::parse(subject) == Scope::All => {
                (Grade::Warning, "sending".into(), whole)
            }
            // Only a warning, because the cause may have been fixed since the last request.
            AccountTrouble | DestinationDown => (
                Grade::Warning,
                format!("destination {subject}"),
                format!("sending has stopped: {explanation}"),
            ),
            Paused | Throttled | KindsWait | FailingOver | Late | ReportsFailing | NoResult
            | VendorOptOutsFailing | SandboxVendor => {
                (Grade::Warning, format!("destination {subject}"), whole)
            }
            SourceUnusable | SourceWarning | RowsMissed => {
                (Grade::Warning, format!("source {subject}"), explanation)
            }
            UnknownOutcome | Held | Parked | Rejected | Undelivered | Expired | ToCall
            | FarAhead => (Grade::Warning, "messages".into(), whole),
            JobFailed | JobOverdue | JobGap | JobCancelledMost | JobOutputDamaged
            | JobRefusalsKept | JobRefusalsDoubled => {
                (Grade::Warning, format!("job {subject}"), whole)
            }
            InputUnused => (Grade::Warning, "input".into(), whole),
            AlertHookFailing => (Grade::Warning, format!("alert {subject}"), explanation),
            EventWebhookFailing => (Grade::Warning, "event webhook".into(), explanation),
            OffsiteFailing | OffsiteOverdue => (Grade::Warning, "off-site copy".into(), whole),
            PeriodMissing => (Grade::Warning, "restore".into(), whole),
            ClockDiffers => (Grade::Warning, "clock".into(), explanation),
            DiskLow => (Grade::Warning, "disk".into(), whole),
            WalBlocked => (Grade::Warning, subject.clone(), whole),
            // Listed last, with the other missing safety nets.
            BackupMissing => return,
            FallbackIncomplete => (Grade::Warning, format!("route {subject}"), explanation),
            ErasureIncomplete => (Grade::Warning, "retention".into(), explanation),
        };

        self.add(grade, &what, text);
    }

    fn has_bad(&self, what: &str) -> bool {
        self.verdicts
            .iter()
            .any(|checked| checked.verdict == Grade::Bad && checked.what == what)
    }

    /// Adds a verdict that points to `onceward migrate`, if a source has drifted or has an earlier
    /// format version.
    pub(super) fn add_schema(&mut self, source: &str, drift: &Drift, migrations: &Migrations) {
        let version = drift.version;
        let latest = migrations.latest();

        if let Some(why) = drift.reason(source) {
            let grade = if drift.stops_sending() {
                Grade::Bad
            } else {
                Grade::Warning
            };
            self.add(grade, &format!("source {source}"), reason::detail(&why));
        } else if version < latest {
            let text = format!(
                "has format version {version} and keeps working. `onceward migrate {source}` upgrades it to version {latest}"
            );
            self.add(Grade::Warning, &format!("source {source}"), text);
        }
    }

    /// Adds the result of a test as a good or a bad verdict.
    pub(super) fn add_result(&mut self, what: &str, found: Result<String, String>) {
        match found {
            Ok(text) => self.add(Grade::Ok, what, text),
            Err(text) => self.add(Grade::Bad, what, text),
        }
    }
}

//! Which problems become alerts, and after how long.

use std::path::Path;
use std::time::Duration;

use super::POLL_EVERY;
use super::korean;
use super::memory::{Lasting, REPEAT_EVERY};
use super::words::Alert;
use crate::base::clock;
use crate::model::problem::{Problem, ProblemKind, Severity};
use crate::service::last_backup;
use crate::service::last_crash::Crash;
use crate::service::offsite::{Record, Step};

/// The delay for vendors, outboxes and hooks, whose brief outages are normal, and for a time
/// daemon that is about to correct the clock.
const GRACE: Duration = Duration::from_secs(30);
/// The delay for problems that often end by themselves. It outlasts the ten minutes after which an
/// unsynchronised clock is trusted, the read of an ordinary backup or report, and correcting a
/// typo.
const SLOW: Duration = Duration::from_secs(15 * 60);
/// The delay for failing polls, which can wait because vendors keep reports and opt-outs for days.
const POLLS: Duration = Duration::from_secs(3_600);
/// The delay for a missed backup. After a boot, the timer makes up for it within a quarter of an
/// hour, and the backup takes time.
const CATCH_UP: Duration = Duration::from_secs(3_600);

/// The alert for a problem, or `None` if it is not reported as an ongoing one.
pub(super) fn alert(problem: &Problem, state_dir: &Path) -> Option<Lasting> {
    use ProblemKind::*;
    let after = match problem.kind {
        NeedsAdopt | DiskFull | DiskLow | ThreadFailed | AccountTrouble | KindsWait
        | FailingOver | Late | SourceDrift | RowsMissed | OptOutsInvalid | CertificateExpiring
        | BalanceLow | FarAhead => Duration::ZERO,
        // In a crash loop, a run may deliver the alert and die before it has stored that.
        Crashed if Crash::recent(state_dir).is_some_and(|crash| crash.is_repeated()) => SLOW,
        Crashed => Duration::ZERO,
        ErasureIncomplete | PeriodMissing => REPEAT_EVERY,
        OffsiteFailing if may_be_an_outage(problem, state_dir) => CATCH_UP,
        OffsiteFailing | InputUnused | JobFailed | JobOverdue | JobGap | JobCancelledMost
        | JobOutputDamaged | JobRefusalsKept | JobRefusalsDoubled => Duration::ZERO,
        // After a boot, the timer catches up by then.
        OffsiteOverdue => SLOW,
        InboxUnwritable | OutboxMoved => POLL_EVERY,
        DestinationDown | SourceUnusable | SourceWarning | AlertHookFailing
        | EventWebhookFailing | ClockDiffers => GRACE,
        ClockUntrusted | WalBlocked | SettingsInvalid => SLOW,
        NoResult | ReportsFailing | BalanceUnknown | VendorOptOutsFailing => POLLS,
        // A new installation gets as long for its first backup as an old one for its next.
        BackupMissing
            if last_backup::age_ms(state_dir).is_some()
                || clock::wall_ms() - problem.since_ms > last_backup::AGE_MAX_MS =>
        {
            CATCH_UP
        }
        // Each new message is counted by its cause instead. Those that need a decision are recalled
        // after a day.
        UnknownOutcome | Held | Parked | ToCall
            if clock::wall_ms() - problem.since_ms >= clock::ms(REPEAT_EVERY) =>
        {
            let mut alert = Alert::of_problem(problem);
            alert.text = format!("{}, the oldest for over a day.", problem.headline);
            alert.korean = korean::reminder(problem);
            return Some(Lasting {
                name: format!("{} for over a day", problem.kind.as_str()),
                alert,
                resolved: "the messages that waited for over a day have been dealt with".into(),
                korean_resolved: korean::reminder_resolved(problem.kind),
                after: Duration::ZERO,
                newest: None,
            });
        }
        UnknownOutcome | Held | Parked | Rejected | Undelivered | Expired | ToCall => return None,
        // Reported once, as a summary.
        OutageEnded => return None,
        // An operator has caused these, or they end without one.
        Stopping | NotRunning | Paused | Throttled | SandboxVendor => return None,
        BackupMissing | FallbackIncomplete => return None,
    };

    // The headline names an alert in the stored history, unless it changes while the problem lasts.
    let subject = &problem.subject;
    let (name, resolved) = match problem.kind {
        DestinationDown => (
            format!("{subject} is down"),
            format!("the outage of {subject} is over"),
        ),
        AccountTrouble => (
            format!("account of {subject}"),
            format!("the trouble with the account of {subject} is over"),
        ),
        CertificateExpiring => (
            problem.headline.clone(),
            format!("the client certificate of {subject} has been renewed, or is no longer used"),
        ),
        ClockUntrusted => (
            problem.headline.clone(),
            "the clock is trusted again".into(),
        ),
        FarAhead => (
            "send times far ahead".into(),
            "no send time over ten years ahead needs attention any more".into(),
        ),
        InputUnused => (
            "unused input".into(),
            "refused input no longer needs attention".into(),
        ),
        _ => (problem.headline.clone(), problem.headline.clone()),
    };

    Some(Lasting {
        name,
        alert: Alert::of_problem(problem),
        resolved,
        korean_resolved: korean::problem_resolved(problem),
        after,
        newest: None,
    })
}

/// Whether a failed step of the off-site copy is not overdue yet, so that the next run can make up
/// for it.
fn may_be_an_outage(problem: &Problem, state_dir: &Path) -> bool {
    if problem.severity == Severity::Critical {
        return false;
    }

    let step = match problem.subject.as_str() {
        "copy" => Step::Copy,
        "proof" => Step::Proof,
        _ => return false,
    };
    Record::read(state_dir).is_some_and(|record| !record.is_overdue(step))
}

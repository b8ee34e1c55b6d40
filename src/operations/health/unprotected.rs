//! The last lines of `check`: the safety nets that this installation lacks, each with the command or setting that adds it.
//!
//! They are warnings, because the agent sends without them.

use crate::config::AlertSettings;
use crate::model::problem::{Problem, ProblemKind};
use crate::operations::verdicts::{Grade, Verdicts};

/// A missing safety net.
struct Gap {
    what: &'static str,
    /// What is missing, and how to add it.
    text: String,
}

/// Reports every gap.
pub(super) fn check(verdicts: &mut Verdicts, alert: &AlertSettings, problems: &[Problem]) {
    report(verdicts, [alerts(alert), heartbeat(alert), backup(problems), time_daemon()]);
}

/// Reports the gaps in `[alert]`.
pub(super) fn check_hooks(verdicts: &mut Verdicts, alert: &AlertSettings) {
    report(verdicts, [alerts(alert), heartbeat(alert)]);
}

fn report(verdicts: &mut Verdicts, gaps: impl IntoIterator<Item = Option<Gap>>) {
    for Gap { what, text } in gaps.into_iter().flatten() {
        verdicts.add(Grade::Warning, what, format!("not protected: {text}"));
    }
}

fn alerts(alert: &AlertSettings) -> Option<Gap> {
    (alert.webhook.is_none() && alert.command.is_empty()).then(|| Gap {
        what: "alerts",
        text: "alerts reach only the log. Set `webhook` or `command` under [alert]".into(),
    })
}

fn heartbeat(alert: &AlertSettings) -> Option<Gap> {
    alert.heartbeat.is_none().then(|| Gap {
        what: "heartbeat",
        text: "no monitor is told that this server is alive. Set `heartbeat` under [alert]".into(),
    })
}

fn backup(problems: &[Problem]) -> Option<Gap> {
    let problem = problems.iter().find(|problem| problem.kind == ProblemKind::BackupMissing)?;
    Some(Gap { what: "backup", text: problem.explanation() })
}

/// The agent also trusts a clock that merely runs steadily, but such a clock drifts.
fn time_daemon() -> Option<Gap> {
    (!kernel_clock::is_synchronised()).then(|| Gap {
        what: "time daemon",
        text: "nothing corrects the clock. Run `sudo apt install systemd-timesyncd`, or see `timedatectl` if a time daemon is installed"
            .into(),
    })
}

//! The last lines of `check`: the safety nets that this installation lacks, each with the command
//! or setting that adds it.
//!
//! They are warnings, because the agent sends without them.

use std::path::Path;

use crate::base::text::format::span;
use crate::config::{AlertSettings, Settings};
use crate::model::problem::{Problem, ProblemKind};
use crate::operations::verdicts::{Grade, Verdicts};
use crate::service::offsite::{Record, SAMPLE_PASSWORD, Step};

const OFFSITE: &str = "off-site copy";

/// Reports every gap.
pub(super) fn check(verdicts: &mut Verdicts, settings: &Settings, problems: &[Problem]) {
    let offsite_gap = offsite(verdicts, &settings.agent.state_dir);
    check_hooks(verdicts, &settings.alert);

    let lacks_backup = |problem: &&Problem| problem.kind == ProblemKind::BackupMissing;
    if let Some(problem) = problems.iter().find(lacks_backup) {
        report(verdicts, "backup", &problem.explanation());
    }
    if let Some(text) = offsite_gap {
        report(verdicts, OFFSITE, text);
    }

    // The agent also trusts a clock that merely runs steadily, but such a clock drifts.
    if !kernel_clock::is_synchronised() {
        let text = "the kernel does not report a synchronised clock. Run `sudo apt install systemd-timesyncd`. If a time daemon is installed, see `timedatectl` and docs/operators/offline.md";
        report(verdicts, "time daemon", text);
    }
}

/// Reports the gaps in `[alert]`.
pub(super) fn check_hooks(verdicts: &mut Verdicts, alert: &AlertSettings) {
    if alert.webhook.is_none() && alert.command.is_empty() {
        let text = "alerts reach only the log. Set `webhook` or `command` under [alert]";
        report(verdicts, "alerts", text);
    }
    if alert.heartbeat.is_none() {
        let text =
            "no monitor would notice if this server went down. Set `heartbeat` under [alert]";
        report(verdicts, "heartbeat", text);
    }
}

/// Reports a missing safety net. `text` says what is missing, and how to add it.
fn report(verdicts: &mut Verdicts, what: &str, text: &str) {
    verdicts.add(Grade::Warning, what, format!("not protected: {text}"));
}

/// The gap in the off-site copy, which counts only once it has been read back. Also adds the
/// verdict on a good copy, and the warning about a sample password.
fn offsite(verdicts: &mut Verdicts, state_dir: &Path) -> Option<&'static str> {
    let Some(record) = Record::read(state_dir) else {
        return Some(
            "the data would be lost with this disk. Name a repository in restic.env beside the settings, and run `sudo onceward backup --offsite`",
        );
    };
    if record.has_sample_password {
        verdicts.add(Grade::Warning, OFFSITE, SAMPLE_PASSWORD);
    }
    if record.is_on_local_disk {
        return Some("the repository is on this server's own disk. Name another one in restic.env");
    }
    let Some((copy_ms, proof_ms)) = record.age_ms(Step::Copy).zip(record.age_ms(Step::Proof))
    else {
        return Some("no copy has been read back yet. Run `sudo onceward backup --offsite`");
    };

    // A failed or overdue step is a problem, which has a line of its own.
    let is_healthy = [Step::Copy, Step::Proof]
        .into_iter()
        .all(|step| !record.has_failed(step) && !record.is_overdue(step));
    if is_healthy {
        let branch = record.branch.as_deref().unwrap_or_default();
        let text = format!(
            "branch {branch}, checked {} ago, read back {} ago",
            span(copy_ms),
            span(proof_ms)
        );
        verdicts.add(Grade::Ok, OFFSITE, text);
    }
    None
}

//! Problems of the agent as a whole: faults that suspend sending, crashes, and failing hooks.

use std::path::Path;

use serde::Deserialize;

use super::{Survey, add};
use crate::base::disk;
use crate::base::text::language::Language::En;
use crate::base::text::shell;
use crate::config::{DEFAULT_PATH, Settings};
use crate::engine::dispatcher::{Suspension, ToDispatcher};
use crate::model::problem::Problem;
use crate::model::problem::ProblemKind::*;
use crate::model::problem::Severity::{Critical, Notice, Warning};
use crate::service::last_crash::Crash;
use crate::service::loss::{own_files, revert, unrestored};
use crate::service::offsite::Standing;
use crate::service::offsite::other_server::{
    IF_ALONE, KOREAN_IF_ALONE, KOREAN_OLD_MACHINE, OLD_MACHINE,
};
use crate::store::db;
use crate::store::inbox::recovery::moving::{FinalMark, Retirement};
use crate::store::inbox::{self, EventWebhookStatus, Revocation, Witness};

/// The alert hooks that the settings have, besides the log.
pub(crate) fn hook_names(settings: &Settings) -> impl Iterator<Item = &'static str> {
    let webhook = settings.alert.webhook.is_some().then_some("webhook");
    let command = (!settings.alert.command.is_empty()).then_some("command");
    let heartbeat = settings.alert.heartbeat.is_some().then_some("heartbeat");
    [webhook, command, heartbeat].into_iter().flatten()
}

/// The part of a hook's stored history that says why its last delivery failed.
#[derive(Deserialize)]
struct HookHistory {
    failure: Option<String>,
}

impl Survey<'_> {
    /// The faults that stop all sending. The dispatcher publishes only its first, so those that can
    /// be seen from outside are checked here.
    pub(super) fn suspensions(&mut self) -> rusqlite::Result<()> {
        match self.dispatcher {
            None => self.not_running()?,
            Some(dispatcher) => self.found.extend(Self::without_inbox(dispatcher)),
        }

        // The inbox learns of a revoked witness only in the agent's next turn.
        let revoked = Witness::revocation(&self.settings.agent.state_dir);
        let why = inbox::needs_adopt(self.inbox)?.or(revoked.map(|why| why.reason().into()));
        if let Some(why) = why {
            self.needs_adopt(why)?;
        }

        let folder = &self.settings.agent.state_dir;
        if disk::is_low(folder) {
            self.add(DiskFull, Critical, "", "The disk is full")
                .because(format!(
                    "the disk of {} has less than {} MiB free",
                    folder.display(),
                    disk::FREE_MIN >> 20
                ))
                .advise("Free up disk space, and sending resumes");
        }
        Ok(())
    }

    fn needs_adopt(&mut self, mut detail: String) -> rusqlite::Result<()> {
        let settings = self.settings;
        let is_restored = inbox::restore_token(self.inbox)?.is_some();
        let is_final = FinalMark::read(self.inbox)?.is_some();

        let problem = self.add(NeedsAdopt, Critical, "", "Sending is suspended");
        let advice = match Standing::read(&settings.agent.state_dir) {
            Standing::Suspended(found) if found.continued_branch.is_some() => {
                problem.may_be_replaced = true;
                problem.korean_steps = Some(format!(
                    "{KOREAN_OLD_MACHINE} 두 서버의 이름이 같을 수 있으니, `onceward status`에 이 경고가 나오는 서버만 끄세요. \
                     {KOREAN_IF_ALONE} 절차는 `onceward check`로 확인할 수 있습니다."
                ));
                format!(
                    "Do not run `onceward adopt`. {}. {OLD_MACHINE}. {IF_ALONE}, follow the steps of `onceward check`",
                    revert::headline(&found, En)
                )
            }
            Standing::Suspended(_) => "Do not run `onceward adopt` yet. This machine was reverted, or a clone of it has run, and `onceward check` has the steps for each case".into(),
            Standing::Revoked(cause) if !is_restored => {
                // An alert has the whole detail, but only the start of the advice.
                let advice = unrestored::advice(cause, settings);
                detail += &format!(". {}", advice.english);
                problem.may_lack_opt_outs = cause != Revocation::Behind;
                problem.korean_steps = Some(advice.korean);
                "Until then, new messages wait".into()
            }
            _ if is_final => "To send from this data, run `onceward adopt --moved` if no server has run from this final backup, and otherwise `onceward adopt`".into(),
            _ => "First make sure that the old server stays off, and add the opt-outs since the backup. Then run `onceward adopt`, which on a terminal lists the steps under \"Before adopt\" in docs/administrators/backup.md, and asks".into(),
        };

        problem.because(detail).advise(advice);
        Ok(())
    }

    /// The problems that a running agent knows from its memory, even if `inbox.db` cannot be read.
    pub(crate) fn without_inbox(dispatcher: &ToDispatcher) -> Vec<Problem> {
        let mut found = Vec::new();
        match dispatcher.suspension() {
            Some(Suspension::Stopping) => {
                add(&mut found, Stopping, Critical, "", "The agent is stopping")
                    .advise("Wait for the requests in flight to finish");
            }
            Some(Suspension::Unwritable(why)) => {
                add(&mut found, InboxUnwritable, Critical, "", "inbox.db cannot be written")
                    .because(why)
                    .advise("Sending is suspended until writes succeed. Outcomes that are not recorded yet become ERROR if you restart the agent. After a disk error, see \"A read-only file system\" in the runbook");
            }
            Some(Suspension::OutboxMoved(why)) if why.contains(db::UNEXAMINED) => {
                add(&mut found, OutboxMoved, Critical, "", "outbox.db cannot be examined")
                    .because(why)
                    .advise("That file has the opt-outs, so nothing is sent from any source until the error has passed. Look for disk errors with `sudo dmesg`");
            }
            Some(Suspension::OutboxMoved(why)) => {
                let headline = "outbox.db was moved or replaced";
                add(&mut found, OutboxMoved, Critical, "", headline)
                    .because(why)
                    .advise("Until then, nothing is sent from any source, because that file has the opt-outs");
            }
            None | Some(Suspension::NoWorkers | Suspension::DiskFull | Suspension::NeedsAdopt) => {}
        }

        if let Some(why) = dispatcher.reloads.settings_error() {
            let headline = "The settings file is invalid";
            add(&mut found, SettingsInvalid, Warning, "", headline)
                .because(format!(
                    "{why}. The agent runs with its earlier settings, but could not start again"
                ))
                .advise("Correct what `onceward check` lists, then run `onceward reload`");
        }

        for failure in dispatcher.health.failures() {
            let thread = failure.thread.as_str();
            let headline = failure.headline();
            add(&mut found, ThreadFailed, Critical, thread, headline)
                .because(failure.cause)
                .advise("See the agent's log");
        }
        found
    }

    fn not_running(&mut self) -> rusqlite::Result<()> {
        let start = match self.settings.file.as_path() {
            file if file == Path::new(DEFAULT_PATH) => {
                "sudo systemctl enable --now onceward".to_owned()
            }
            file => format!("onceward --config {} run", shell::path(file)),
        };
        let is_retired = Retirement::exists(self.inbox)?;
        let (why, action) = if is_retired {
            match Retirement::EXPLANATION.split_once(". ") {
                Some((why, action)) => (why, action.into()),
                None => (Retirement::EXPLANATION, String::new()),
            }
        } else {
            (
                "the agent is not running",
                format!("Start it with `{start}`"),
            )
        };
        let why = match own_files::last_failure(&self.settings.agent.state_dir) {
            Some(failure) => format!("{why}. Its last start failed: {}", failure.why),
            None => why.to_owned(),
        };

        let seen_ms = inbox::inspection::last_seen_ms(self.inbox)?;
        self.add(NotRunning, Critical, "", "Sending is suspended")
            .because(why)
            .since(seen_ms)
            .advise(action)
            .run(if is_retired { "onceward check" } else { &start });
        Ok(())
    }

    pub(super) fn last_crash(&mut self) {
        if let Some(crash) = Crash::recent(&self.settings.agent.state_dir) {
            self.add(Crashed, Notice, "", "The agent has restarted after a crash")
                .because("it crashed, hung or was killed, or the server lost power")
                .since(Some(crash.restarted_ms))
                .advise("See `journalctl -u onceward` for the cause");
        }
    }

    /// Alerts and events that do not arrive.
    pub(super) fn notifications(&mut self) -> rusqlite::Result<()> {
        for name in hook_names(self.settings) {
            let history = inbox::heard(self.inbox, name)?
                .and_then(|json| serde_json::from_str::<HookHistory>(&json).ok());
            if let Some(why) = history.and_then(|history| history.failure) {
                let headline = format!("The alert {name} is failing");
                self.add(AlertHookFailing, Warning, name, headline)
                    .because(why)
                    .advise("Test it with `onceward check --alerts`");
            }
        }

        let event_webhook = EventWebhookStatus::read(self.inbox, self.settings)?;
        if let Some(why) = event_webhook.and_then(|status| status.problem) {
            let headline = "The event webhook is failing";
            self.add(EventWebhookFailing, Warning, "", headline)
                .because(why)
                .advise("Check the receiving application. Sending continues");
        }
        Ok(())
    }

    /// Whether an agent with workers is running. A command has none: it sends nothing, and has not
    /// watched the clock for long enough to trust it.
    pub(super) fn has_workers(&self) -> bool {
        self.dispatcher
            .is_some_and(|dispatcher| dispatcher.suspension() != Some(Suspension::NoWorkers))
    }
}

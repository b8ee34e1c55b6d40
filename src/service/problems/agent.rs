//! Problems of the agent as a whole, and of its host.

use std::path::Path;

use serde::Deserialize;

use super::{Survey, add};
use crate::base::text::format;
use crate::base::{clock, disk};
use crate::config::{DEFAULT_PATH, Settings};
use crate::engine::dispatcher::{Suspension, ToDispatcher};
use crate::model::problem::Problem;
use crate::model::problem::ProblemKind::*;
use crate::model::problem::Severity::{Critical, Notice, Warning};
use crate::service::last_backup;
use crate::service::last_crash::Crash;
use crate::service::last_start::Failure;
use crate::store::db;
use crate::store::inbox::queries::overview::wait_for_clock_up_to;
use crate::store::inbox::queries::views::COUNT_MAX;
use crate::store::inbox::recovery::moving::{FinalMark, Retirement};
use crate::store::inbox::{self, Erasure, EventWebhookStatus};
use crate::store::outbox::sqlite;

const DAILY_BACKUPS: &str = "Run `sudo systemctl start onceward-backup` for one now. If daily backups are off, run `sudo systemctl enable --now onceward-backup.timer`";

/// SQLite's `journal_size_limit` for our files. A WAL has more content only while it cannot be
/// restarted.
const WAL_BYTES_MAX: u64 = 32 << 20;

/// The alert hooks that the settings have, besides the log.
pub(crate) fn hook_names(settings: &Settings) -> impl Iterator<Item = &'static str> {
    let webhook = settings.alert.webhook.is_some().then_some("webhook");
    let command = (!settings.alert.command.is_empty()).then_some("command");
    [
        webhook,
        command,
        settings.alert.heartbeat.is_some().then_some("heartbeat"),
    ]
    .into_iter()
    .flatten()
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
        if let Some(why) = inbox::needs_adopt(self.inbox)? {
            let command = match FinalMark::read(self.inbox)? {
                Some(_) => {
                    "`onceward adopt --moved` if no server has run from this final backup, and otherwise `onceward adopt`"
                }
                None => "`onceward adopt`",
            };
            self.add(NeedsAdopt, Critical, "", "Nothing is sent")
                .because(why)
                .advise(format!("To send from this data, run {command}"));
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
                    .advise("Sending is suspended until writes succeed. Outcomes that are not recorded yet become ERROR if you restart the agent");
            }
            Some(Suspension::OutboxMoved(why)) => {
                add(
                    &mut found,
                    OutboxMoved,
                    Critical,
                    "",
                    "outbox.db was moved or replaced",
                )
                .because(why)
                .advise("No source sends until then, because that file has the opt-outs");
            }
            None | Some(Suspension::NoWorkers | Suspension::DiskFull | Suspension::NeedsAdopt) => {}
        }
        if let Some(why) = dispatcher.reloads.settings_error() {
            add(
                &mut found,
                SettingsInvalid,
                Warning,
                "",
                "The settings file is invalid",
            )
            .because(format!(
                "{why}. The agent runs with its earlier settings, but could not start again"
            ))
            .advise("Correct what `onceward check` lists, then run `onceward reload`");
        }
        for failure in dispatcher.health.failures() {
            add(
                &mut found,
                ThreadFailed,
                Critical,
                failure.thread.name(),
                failure.headline(),
            )
            .because(failure.cause)
            .advise("See the agent's log");
        }
        found
    }

    fn not_running(&mut self) -> rusqlite::Result<()> {
        let start = match self.settings.file.as_path() {
            file if file == Path::new(DEFAULT_PATH) => "sudo systemctl start onceward".to_owned(),
            file => format!("onceward --config {} run", file.display()),
        };
        let (why, action) = match Retirement::exists(self.inbox)? {
            true => Retirement::EXPLANATION
                .split_once(". ")
                .map_or((Retirement::EXPLANATION, String::new()), |(why, action)| {
                    (why, action.into())
                }),
            false => (
                "the agent is not running",
                format!("Start it with `{start}`"),
            ),
        };
        let failure = Failure::read(&self.settings.agent.state_dir);
        let why = failure.map_or(why.to_owned(), |failure| {
            format!("{why}. Its last start failed: {}", failure.why)
        });
        let seen_ms = inbox::inspection::last_seen_ms(self.inbox)?;
        self.add(NotRunning, Critical, "", "Sending is suspended")
            .because(why)
            .since(seen_ms)
            .advise(action);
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
                self.add(
                    AlertHookFailing,
                    Warning,
                    name,
                    format!("The alert {name} is failing"),
                )
                .because(why)
                .advise("Test it with `onceward check --alerts`");
            }
        }
        if let Some(why) =
            EventWebhookStatus::read(self.inbox, self.settings)?.and_then(|status| status.problem)
        {
            self.add(
                EventWebhookFailing,
                Warning,
                "",
                "The event webhook is failing",
            )
            .because(why)
            .advise("Check the receiving application. Sending continues");
        }
        Ok(())
    }

    /// The clock, the disk and the files on it.
    pub(super) fn host(&mut self) -> rusqlite::Result<()> {
        if self.has_workers() && !clock::now().trusted {
            let (severity, which) = match wait_for_clock_up_to(self.inbox, self.now_ms, COUNT_MAX)?
            {
                0 => (
                    Notice,
                    "messages that depend on the time stay queued".to_owned(),
                ),
                count => (
                    Warning,
                    format::count(
                        count,
                        "time-dependent message is delayed",
                        "time-dependent messages are delayed",
                    ),
                ),
            };
            self.add(ClockUntrusted, severity, "", "The clock may be wrong")
                .because(which)
                .advise("Check time synchronisation");
        }
        let folder = &self.settings.agent.state_dir;
        if let Some(free) =
            disk::free_bytes(folder).filter(|free| *free < self.settings.alert.disk_free)
        {
            self.add(DiskLow, Warning, "", "The disk is nearly full")
                .because(format!("{} MiB free in {}", free >> 20, folder.display()))
                .advise(format!(
                    "Free up disk space. Sending stops below {} MiB",
                    disk::FREE_MIN >> 20
                ));
        }
        self.blocked_wal("inbox.db", &inbox::path(folder));
        self.blocked_wal("outbox.db", &sqlite::own_path(folder));
        let backup = match last_backup::age_ms(folder) {
            None => Some("no backup is recorded".to_owned()),
            Some(age_ms) => (age_ms > last_backup::AGE_MAX_MS)
                .then(|| format!("the last backup was made {} ago", format::span(age_ms))),
        };
        if let Some(why) = backup {
            let advice = match self.settings.file.as_path() {
                file if file == Path::new(DEFAULT_PATH) => DAILY_BACKUPS.to_owned(),
                file => format!(
                    "Run `onceward --config {} backup --keep 7 FOLDER` daily",
                    file.display()
                ),
            };
            self.add(BackupMissing, Notice, "", "A backup is due")
                .because(why)
                .advise(advice);
        }
        if Erasure::read(self.inbox)?.needs_rebuild() {
            let why = match disk::free_bytes(folder)
                .is_some_and(|free| free < db::scrub::FREE_BYTES_MIN)
            {
                true => {
                    format!(
                        ". Erasing them needs {} MiB of free disk space",
                        db::scrub::FREE_BYTES_MIN >> 20
                    )
                }
                false => String::new(),
            };
            self.add(ErasureIncomplete, Notice, "", "Erasure is incomplete")
                .because(format!(
                    "fragments of deleted text may remain in the database files{why}"
                ))
                .advise("The running agent erases them by itself, and so does `onceward purge`");
        }
        Ok(())
    }

    fn blocked_wal(&mut self, name: &str, path: &Path) {
        let bytes = std::fs::metadata(db::beside(path, "-wal")).map_or(0, |file| file.len());
        let holders = if bytes > WAL_BYTES_MAX {
            db::holder::in_words(path)
        } else {
            String::new()
        };
        // A file that a rebuild has enlarged keeps its size while Litestream runs, but is reused
        // from its start.
        if !holders.is_empty() && db::wal::used_bytes(path).unwrap_or(bytes) > WAL_BYTES_MAX {
            self.add(WalBlocked, Warning, name, format!("The write-ahead log of {name} cannot shrink"))
                .because(format!("it has {} MiB{holders}", bytes >> 20))
                .advise("End that process's transaction, for example a forgotten sqlite3 session, before the disk fills up");
        }
    }

    /// False in a command, which has not watched the clock for long enough to trust it, and sends
    /// nothing.
    pub(super) fn has_workers(&self) -> bool {
        self.dispatcher
            .is_some_and(|dispatcher| dispatcher.suspension() != Some(Suspension::NoWorkers))
    }
}

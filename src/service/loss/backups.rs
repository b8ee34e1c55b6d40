//! Which backup to restore, as whole commands.
//!
//! The off-site copy is at most a quarter of an hour old, so it is preferred. If both are restored,
//! it comes last, because the last restore determines where the missing period begins.

use std::path::Path;

use super::own_files::{self, LostFile};
use crate::base::storage;
use crate::base::text::shell;
use crate::config::{DEFAULT_PATH, Settings};
use crate::service::offsite::{ENVIRONMENT_FILE, Record, Step};
use crate::store::inbox;

/// The default in `onceward-backup.service`. Only root can list it, so `restore` does that.
const DAILY_FOLDER: &str = "/var/backups/onceward";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Offsite {
    NotSetUp,
    Current,
    Failing,
    /// Their record was lost too.
    Unknown,
    /// The newest snapshot is from before a revert, or is a clone's.
    Ahead,
}

pub(crate) struct Backups<'a> {
    settings: &'a Settings,
    offsite: Offsite,
}

impl Offsite {
    fn of(settings: &Settings) -> Self {
        let state_dir = &settings.agent.state_dir;
        if !settings.file.with_file_name(ENVIRONMENT_FILE).exists() {
            return Self::NotSetUp;
        }
        let Some(record) = Record::read(state_dir) else {
            return Self::Unknown;
        };
        if record.ahead.is_some() {
            return Self::Ahead;
        }

        // The loss itself makes a run fail, which says nothing against the earlier copies.
        let has_other_failure = record
            .failure(Step::Copy)
            .is_some_and(|why| LostFile::named_in(why, state_dir).is_none());
        let is_failing = has_other_failure
            || record.has_failed(Step::Proof)
            || record.is_overdue(Step::Copy)
            || !record.has_snapshots();
        if is_failing {
            Self::Failing
        } else {
            Self::Current
        }
    }
}

impl<'a> Backups<'a> {
    pub(crate) fn of(settings: &'a Settings) -> Self {
        Self {
            settings,
            offsite: Offsite::of(settings),
        }
    }

    /// The command that restores the off-site copy, if there is one.
    pub(crate) fn offsite_command(&self) -> Option<String> {
        (self.offsite != Offsite::NotSetUp).then(|| self.command("restore --offsite"))
    }

    /// The restores to run, in order. There is at least one.
    pub(super) fn commands(&self) -> Vec<String> {
        let needs_daily = matches!(
            self.offsite,
            Offsite::NotSetUp | Offsite::Failing | Offsite::Ahead
        );
        let daily = needs_daily.then(|| daily_command(&self.settings.file));
        Vec::from_iter(daily.into_iter().chain(self.offsite_command()))
    }

    pub(crate) fn first_command(&self) -> String {
        self.commands().remove(0)
    }

    /// The same as sentences, without their final full stops.
    pub(crate) fn steps(&self) -> Vec<String> {
        let daily = format!(
            "a daily backup, which `{}` lists",
            daily_command(&self.settings.file)
        );
        let offsite = format!("the off-site copy: `{}`", self.command("restore --offsite"));

        match self.offsite {
            Offsite::NotSetUp => vec![format!("Restore {daily}")],
            Offsite::Current => vec![format!("Restore {offsite}")],
            Offsite::Failing => vec![
                format!("The off-site copies were failing or overdue, so first restore {daily}"),
                format!("Then also restore {offsite}"),
            ],
            Offsite::Unknown => vec![
                format!("Restore {offsite}"),
                format!("If it cannot be reached, or is over a day old, also restore {daily}"),
            ],
            Offsite::Ahead => vec![
                format!("Restore {daily}"),
                format!("Unless a clone of this machine has run, also restore {offsite}"),
            ],
        }
    }

    /// Whether a clone may have stored the newest snapshot.
    pub(crate) fn may_have_a_clone(&self) -> bool {
        self.offsite == Offsite::Ahead
    }

    /// A whole command for these settings.
    pub(crate) fn command(&self, arguments: &str) -> String {
        command(&self.settings.file, arguments)
    }

    pub(crate) fn how_to_stop(&self) -> &'static str {
        if self.is_for_the_service() && !storage::is_in_container() {
            "stop your applications, and run `sudo systemctl stop onceward`"
        } else {
            "stop your applications and the agent"
        }
    }

    /// Whether anything of an earlier agent, or of its backups, is left on this machine.
    pub(super) fn has_had_an_agent(&self) -> bool {
        let state_dir = &self.settings.agent.state_dir;
        let may_exist = |path: &Path| path.try_exists().unwrap_or(true);
        let has_witness = may_exist(&inbox::witness_dir(state_dir).join("witness"));
        let has_database = own_files::all(state_dir).iter().any(|path| may_exist(path));
        let has_daily = self.is_for_the_service() && Path::new(DAILY_FOLDER).exists();

        has_witness || has_database || has_daily || self.offsite != Offsite::NotSetUp
    }

    fn is_for_the_service(&self) -> bool {
        self.settings.file == Path::new(DEFAULT_PATH)
    }
}

/// The command that lists the daily backups.
pub(crate) fn daily_command(settings_file: &Path) -> String {
    command(settings_file, &format!("restore {DAILY_FOLDER}"))
}

/// A whole command for this settings file.
pub(crate) fn command(settings_file: &Path, arguments: &str) -> String {
    if settings_file == Path::new(DEFAULT_PATH) {
        let sudo = if storage::is_in_container() {
            ""
        } else {
            "sudo "
        };
        return format!("{sudo}onceward {arguments}");
    }

    let file = shell::path(settings_file);
    format!("onceward {arguments} --config {file}")
}

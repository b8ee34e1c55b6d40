//! `restore --offsite`: rebuilds a branch from its repository. It writes nothing there, so it also
//! serves for a drill.

use std::path::Path;

use jiff::tz::TimeZone;

use super::environment::Environment;
use super::restic::{Cache, Locking, Restic};
use super::snapshots::{Snapshot, Snapshots};
use super::{ahead, continued, samples, state, store};
use crate::base::text::shell;
use crate::base::{clock, user};
use crate::config::{Preset, Settings, SettingsError};
use crate::operations::maintenance::init;
use crate::operations::{Kind, Refusal};
use crate::recovery::restore;
use crate::service::loss;
use crate::service::offsite::RunningTime;
use crate::store::db;
use crate::store::inbox;
use crate::store::lock::Lock;
use crate::store::outbox::sqlite;

/// The maximum number of earlier snapshots that an error names.
const EARLIER_SHOWN: usize = 5;

pub(crate) struct Repository {
    restic: Restic,
    snapshots: Snapshots,
}

impl Repository {
    pub(crate) fn open(settings_file: &Path) -> Result<Self, Refusal> {
        let restic = Restic(Environment::load(settings_file)?);
        let snapshots = restic.open(Cache::Bypass)?;
        if snapshots.newest_of_each().next().is_none() {
            return Err(Refusal::not_found(
                "the repository has no Onceward snapshots",
            ));
        }
        Ok(Self { restic, snapshots })
    }

    /// The name of each branch, and the time of its newest snapshot.
    pub(crate) fn branches(&self) -> Vec<(String, String)> {
        self.snapshots
            .newest_of_each()
            .map(|newest| (newest.branch.clone(), time(newest)))
            .collect()
    }

    /// Restores the branch `name`, or the snapshot with that id. `confirm` gets a warning, and
    /// fails unless the operator accepts it. Returns the settings that are in place afterwards.
    pub(crate) fn restore(
        &self,
        name: &str,
        settings_file: &Path,
        say: &dyn Fn(String),
        confirm: &dyn Fn(String) -> Result<(), Refusal>,
    ) -> Result<Settings, Refusal> {
        let snapshot = self.choose(name)?;
        let present = match Settings::load_despite_mistakes(settings_file) {
            Ok((settings, _)) => Some(settings.agent),
            Err(SettingsError::Missing(_)) => None,
            Err(error) => return Err(error.into()),
        };

        let mut may_have_samples = false;
        if let Some(agent) = &present {
            let state_dir = &agent.state_dir;
            let usage = usage(state_dir)?;
            let is_used = usage == Usage::HasHistory;
            let is_own = is_used && self.is_own(&snapshot.branch, state_dir)?;

            // After a purge, `init` writes its samples beside the branch's used databases.
            let has_sample = |bytes: Vec<u8>| Preset::has_written(settings_file, &bytes);
            let was_reinstalled = is_own
                && agent.timezone.iana_name() == Some(&*Preset::zone())
                && std::fs::read(settings_file).is_ok_and(has_sample);
            may_have_samples = usage == Usage::Initialised || was_reinstalled;

            if is_used && !is_own {
                confirm(format!(
                    "This server has messages of its own, and the branch {} was backed up by another server. Restoring merges the two permanently, so continue only if this server replaces that one.",
                    snapshot.branch
                ))?;
            }
        }

        super::Workspace::remove_abandoned();
        let (workspace, setup) = super::read_back(&self.restic, snapshot, Locking::None)
            .map_err(|refusal| self.with_earlier(snapshot, refusal, settings_file))?;
        say(format!(
            "Snapshot {} of the branch {}, from {}, is intact.",
            snapshot.short_id(),
            snapshot.branch,
            time(snapshot)
        ));

        for line in setup.put_back(settings_file, may_have_samples)? {
            say(line);
        }
        if !setup.left_out.is_empty() {
            say(format!(
                "The snapshot does not contain {}. Provide that before you start the agent.",
                setup.left_out.join(", ")
            ));
        }

        let (settings, _) = Settings::load_despite_mistakes(settings_file)?;
        let state_dir = &settings.agent.state_dir;
        if present.as_ref().map(|agent| &agent.state_dir) != Some(state_dir)
            && matches!(usage(state_dir), Ok(Usage::HasHistory) | Err(_))
        {
            let text = format!(
                "the restored settings name {}, which already has databases. Repeating this command restores over them. For a drill, first set another state_dir and socket in {}",
                state_dir.display(),
                settings_file.display()
            );
            return Err(Refusal::new(Kind::Conflict, text));
        }

        init::make_folders_for_restore(&settings)?;
        let restored = restore::run(state_dir, &workspace.databases())?;

        let mut record = super::read_record(state_dir)?;
        match &record.ahead {
            Some(found) if ahead::is_still_ahead(found, snapshot, &self.snapshots) => say(format!(
                "The snapshot {:.8} is still ahead, so nothing is stored or pruned. After a revert, restore it too. If it is a clone's, or cannot be read, name a new repository in restic.env.",
                found.snapshot
            )),
            _ => record.catch_up(),
        }

        let newest = &self.snapshots.of(&snapshot.branch)[0];
        if record.branch.as_ref() != Some(&newest.branch) {
            record.time = RunningTime::from_ms(newest.label.running_ms);
            if record.namesakes.contains(&newest.branch) && restored.has_read_all() {
                record.merged = record.continues(state_dir).map(str::to_owned);
            }
            let lacks = snapshot.label.lacks.clone();
            record.namesakes =
                Vec::from_iter(lacks.filter(|name| !self.snapshots.of(name).is_empty()));
        }
        record.continue_from(
            &newest.id,
            &newest.branch,
            store::location(&self.restic),
            state_dir,
        );
        continued::note_agents(&mut record, &self.snapshots, newest);
        super::write_record(&record, state_dir)?;

        say(restored.in_words(&settings.agent.timezone));
        if let Some(name) = record.namesakes.first() {
            say(format!(
                "This branch was started without the opt-outs and keys of {name}. Before `adopt`, also run `sudo onceward restore --offsite {}`.",
                shell::quoted(name)
            ));
        }

        let advice = samples::advice(
            &self.restic,
            &self.snapshots,
            snapshot,
            &setup,
            settings_file,
        );
        if let Some(advice) = advice {
            say(advice);
        }
        Ok(settings)
    }

    /// Whether this server has stored the branch, or was restored from it.
    fn is_own(&self, branch: &str, state_dir: &Path) -> Result<bool, Refusal> {
        if super::read_record(state_dir)?.branch.as_deref() == Some(branch) {
            return Ok(true);
        }

        let has_stored = |agent| {
            let snapshots = self.snapshots.of(branch);
            snapshots
                .iter()
                .any(|snapshot| snapshot.label.agent == agent)
        };
        Ok(user::as_owner_of(state_dir, || state::agent(state_dir)).is_ok_and(has_stored))
    }

    fn choose(&self, name: &str) -> Result<&Snapshot, Refusal> {
        let Some(snapshot) = self.snapshots.find(name) else {
            let branches =
                Vec::from_iter(self.branches().into_iter().map(|(name, _)| name)).join(", ");
            return Err(Refusal::not_found(format!(
                "the repository has no branch or snapshot {name:?}. Its branches are: {branches}"
            )));
        };

        if !self.snapshots.unreadable.is_empty() && snapshot.branch == name {
            let text = format!(
                "some snapshots in the repository are unreadable, and may be newer. To restore the one from {}, run `onceward restore --offsite {}`",
                time(snapshot),
                snapshot.short_id()
            );
            return Err(Refusal::new(Kind::BadData, text));
        }
        Ok(snapshot)
    }

    /// Adds a list of earlier snapshots to an error. Falling back automatically would mistake a
    /// broken connection for damage, and lose what the newest snapshot has.
    fn with_earlier(&self, failed: &Snapshot, refusal: Refusal, settings_file: &Path) -> Refusal {
        let daily = format!(
            "restore a daily backup, which `{}` lists",
            loss::daily_command(settings_file)
        );
        let earlier = self
            .snapshots
            .before(failed)
            .take(EARLIER_SHOWN)
            .map(|snapshot| format!("  {}  {}", snapshot.short_id(), time(snapshot)))
            .collect::<Vec<_>>();

        let advice = if earlier.is_empty() {
            daily
        } else {
            let earlier = earlier.join("\n");
            format!(
                "add the id of an earlier snapshot to the command:\n{earlier}\nIf none can be read, {daily}"
            )
        };
        let text = format!("{}.\nIf that happens again, {advice}", refusal.text);
        Refusal { text, ..refusal }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Usage {
    NoDatabases,
    /// The databases have had no message or opt-out yet.
    Initialised,
    /// The server has been in use, so its own settings are at least as new as a snapshot's.
    HasHistory,
}

/// How far the state directory has been used. Fails while the server's agent runs.
fn usage(state_dir: &Path) -> Result<Usage, Refusal> {
    user::as_owner_of(state_dir, || {
        let has_inbox = db::exists(&inbox::path(state_dir))?;
        if !has_inbox && !db::exists(&sqlite::own_path(state_dir))? {
            return Ok(Usage::NoDatabases);
        }

        let _lock = if has_inbox {
            Some(Lock::take(state_dir)?)
        } else {
            None
        };
        Ok(if state::is_fresh(state_dir).unwrap_or(false) {
            Usage::Initialised
        } else {
            Usage::HasHistory
        })
    })
}

/// A snapshot's time in UTC, because the settings, which have the time zone, are not restored yet.
pub(super) fn time(snapshot: &Snapshot) -> String {
    clock::local(snapshot.at_ms, &TimeZone::UTC)
        .strftime("%Y-%m-%d %H:%M UTC")
        .to_string()
}

//! `offsite.json`, the record of what `backup --offsite` has done on this server.
//!
//! # Invariants
//!
//! - **Only `backup --offsite` and `restore --offsite` write the file.** The agent reads it for its
//!   problems and metrics.

pub(crate) mod other_server;
mod running_time;
mod standing;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};

pub(crate) use self::running_time::RunningTime;
pub(crate) use self::standing::Standing;
use super::last_backup;
use crate::base::clock::{self, HOUR_MS};
use crate::store::inbox;

pub(crate) const FILE: &str = "offsite.json";
/// The file beside the settings that names the repository.
pub(crate) const ENVIRONMENT_FILE: &str = "restic.env";
/// Snapshots expire at this age.
pub(crate) const KEPT_DAYS: i64 = 14;
pub(crate) const SAMPLE_PASSWORD: &str = "the repository's password is the one from the manual, so anyone with a copy \
    can read it. Set your own password and a new repository in restic.env, and delete the old repository";

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Step {
    /// Storing a snapshot, or finding that the newest one is current.
    Copy,
    /// Reading the newest snapshot back.
    Proof,
    /// Removing old snapshots.
    Expiry,
}

impl Step {
    /// The ages at which it is due, and overdue. A copy may miss three runs, which outlasts the
    /// lock of a server that has died.
    fn limits_ms(self) -> (i64, i64) {
        match self {
            Self::Copy => (0, HOUR_MS),
            Self::Proof => (7 * 24 * HOUR_MS, 8 * 24 * HOUR_MS),
            Self::Expiry => (24 * HOUR_MS, 3 * 24 * HOUR_MS),
        }
    }
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Record {
    /// The time from which a step that has never succeeded becomes overdue.
    began_ms: i64,
    succeeded_ms: BTreeMap<Step, i64>,
    /// Why the last attempt failed. It has no secret.
    failures: BTreeMap<Step, String>,
    /// A digest of the place in which this server has found a repository.
    location: Option<String>,
    /// Whether this file was unreadable, so that the server may have had a repository in any place.
    has_lost_location: bool,
    pub(crate) is_on_local_disk: bool,
    /// Whether the repository has the manual's password. `check` cannot read `restic.env`, which
    /// belongs to root.
    pub(crate) has_sample_password: bool,
    /// The newest snapshot of this server's branch, as of its last run or restore.
    newest: Option<String>,
    pub(crate) branch: Option<String>,
    /// A digest of each agent that has stored `newest`, or an earlier snapshot of this server's branch.
    pub(crate) known_agents: BTreeSet<String>,
    /// The machine and the state directory. A copy of either has this file too.
    home: String,
    pub(crate) time: RunningTime,
    /// The ids of snapshots that restic cannot read, of any branch.
    pub(crate) unreadable: Vec<String>,
    /// The branch that another server has continued, and when that was noticed.
    fork: Option<(String, i64)>,
    /// The branches that had this server's name when it began its own, until it is restored from
    /// one.
    pub(crate) namesakes: Vec<String>,
    /// A digest of the repository's place, if a person decides about its namesakes by `adopt`, or
    /// has done so. They then cause no further suspension, and no problem.
    pub(crate) namesakes_settled_in: Option<String>,
    /// The last snapshot of the branch that this server had until that restore. All of that branch
    /// expires.
    pub(crate) merged: Option<String>,
    /// The snapshot that was read back last.
    pub(crate) proven: Option<String>,
    /// Whether snapshots may have been removed without their data.
    pub(crate) must_prune: bool,
    /// Identifies the database files at the last failure.
    pub(crate) databases: String,
    /// While this is set, nothing is stored or expired.
    pub(crate) ahead: Option<Ahead>,
}

/// A snapshot with commits that the inbox lacks. Either the machine was reverted, or a clone of it
/// has run, or another server has replaced it.
#[derive(PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Ahead {
    pub(crate) snapshot: String,
    /// A digest of the repository's place.
    pub(crate) location: String,
    /// The argument with which `restore --offsite` chooses it, if it needs one.
    pub(crate) argument: Option<String>,
    /// This server's branch, if another agent has continued it.
    pub(crate) continued_branch: Option<String>,
}

impl Record {
    pub(crate) fn read_or_begin(state_dir: &Path) -> Self {
        Self::read(state_dir).unwrap_or_else(|| Self {
            began_ms: clock::wall_ms(),
            ..Self::default()
        })
    }

    /// Reads the record, or returns `None` if the command has never run. An unreadable file counts
    /// as long overdue.
    pub(crate) fn read(state_dir: &Path) -> Option<Self> {
        let record = match std::fs::read(state_dir.join(FILE)) {
            Ok(bytes) => serde_json::from_slice(&bytes).ok(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => return None,
            Err(_) => None,
        };

        let mut record = record.unwrap_or_else(|| Self {
            has_lost_location: true,
            ..Self::default()
        });
        // Releases up to 0.10.0 recorded a failed listing as the snapshot `?`.
        record.unreadable.retain(|id| is_snapshot_id(id));
        Some(record)
    }

    pub(crate) fn write(&self, state_dir: &Path) -> io::Result<()> {
        last_backup::replace(&state_dir.join(FILE), &serde_json::to_string_pretty(self)?)
    }

    pub(crate) fn succeed(&mut self, step: Step) {
        self.succeeded_ms.insert(step, clock::wall_ms());
        self.failures.remove(&step);
    }

    pub(crate) fn fail(&mut self, step: Step, why: &str) {
        self.failures.insert(step, why.to_owned());
    }

    /// Ends the problem of a snapshot that was ahead.
    pub(crate) fn catch_up(&mut self) {
        if self.ahead.take().is_some() {
            self.postpone();
        }
    }

    /// Restarts every step's deadline, because the repository works but this state must not be
    /// stored.
    pub(crate) fn postpone(&mut self) {
        self.began_ms = clock::wall_ms();
        self.succeeded_ms.clear();
        self.failures.clear();
    }

    /// Whether a missing repository in this place may be one that this server has used.
    pub(crate) fn may_have_used(&self, location: &str) -> bool {
        self.has_lost_location || self.is_about(location)
    }

    /// Records the newest snapshot of this server's branch, and where both the repository and the
    /// state are.
    pub(crate) fn continue_from(
        &mut self,
        snapshot: &str,
        branch: &str,
        location: String,
        state_dir: &Path,
    ) {
        if let Some(former) = &self.location
            && *former != location
        {
            // The proof applied to the former repository.
            self.succeeded_ms.remove(&Step::Proof);
            self.began_ms = clock::wall_ms();
            self.proven = None;
        }

        self.newest = Some(snapshot.to_owned());
        self.branch = Some(branch.to_owned());
        self.home = home(state_dir);
        self.location = Some(location);
        self.has_lost_location = false;
    }

    /// The snapshot that this server continues. `None` if the record was copied from another
    /// machine or folder.
    pub(crate) fn continues(&self, state_dir: &Path) -> Option<&str> {
        let newest = self.newest.as_deref()?;
        (self.home == home(state_dir)).then_some(newest)
    }

    /// Whether the branch and its newest snapshot were recorded for the repository in this place.
    pub(crate) fn is_about(&self, location: &str) -> bool {
        self.location.as_deref() == Some(location)
    }

    pub(crate) fn fork_from(&mut self, branch: &str) {
        self.fork = Some((branch.to_owned(), clock::wall_ms()));
    }

    /// The branch that another server has continued within the last week.
    pub(crate) fn recent_fork(&self) -> Option<&str> {
        self.fork
            .as_ref()
            .filter(|(_, ms)| distance_ms(*ms) < 7 * 24 * HOUR_MS)
            .map(|(branch, _)| branch.as_str())
    }

    pub(crate) fn has_snapshots(&self) -> bool {
        self.newest.is_some()
    }

    /// The time since a step last succeeded. A time in the future counts by its distance, so that a
    /// wrong clock cannot hide missing copies.
    pub(crate) fn age_ms(&self, step: Step) -> Option<i64> {
        self.succeeded_ms.get(&step).map(|ms| distance_ms(*ms))
    }

    pub(crate) fn failure(&self, step: Step) -> Option<&str> {
        self.failures.get(&step).map(String::as_str)
    }

    pub(crate) fn has_failed(&self, step: Step) -> bool {
        self.failures.contains_key(&step)
    }

    pub(crate) fn is_due(&self, step: Step) -> bool {
        let (due_ms, _) = step.limits_ms();
        self.has_failed(step) || self.age_ms(step).is_none_or(|age_ms| age_ms >= due_ms)
    }

    pub(crate) fn is_overdue(&self, step: Step) -> bool {
        let (_, overdue_ms) = step.limits_ms();
        let age_ms = self
            .age_ms(step)
            .unwrap_or_else(|| distance_ms(self.began_ms));
        age_ms > overdue_ms
    }
}

/// Whether this is a snapshot's whole or short id. Only such a text may go into a file pattern.
pub(crate) fn is_snapshot_id(text: &str) -> bool {
    (8..=64).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn home(state_dir: &Path) -> String {
    let folder = state_dir
        .canonicalize()
        .unwrap_or_else(|_| state_dir.to_owned());
    format!("{}:{}", inbox::machine(), folder.display())
}

fn distance_ms(ms: i64) -> i64 {
    clock::wall_ms().saturating_sub(ms).saturating_abs()
}

//! Decides whether a repository suspends a server that may send. The decision reads no file.
//!
//! | Newly found | The comparison at boot | An off-site run |
//! |---|---|---|
//! | A continued branch | Suspends | Begins another branch |
//! | A snapshot that is ahead | Suspends | Suspends if it is older than the agent's start. A later one is a running clone's, and only alerts |
//! | A namesake, while this server has no snapshot there | Suspends | Suspends |
//! | A former agent's branch that is newer than the restored backup, likewise | Suspends | Suspends |
//!
//! # Invariants
//!
//! - **Each cause is judged once.** A recorded finding and a settled namesake suspend nothing, so that
//!   no boot undoes an `adopt`.
//! - **The suspension is durable before its cause is recorded.** The other order could lose the
//!   suspension in a reboot.

use std::path::Path;

use super::local::Local;
use super::snapshots::{Snapshot, Snapshots};
use super::{ahead, continued};
use crate::config::Settings;
use crate::operations::maintenance::init::cannot;
use crate::operations::{Kind, Refusal};
use crate::service::loss::{revert, unrestored};
use crate::service::offsite::other_server::NOT_RESTORED;
use crate::service::offsite::{Ahead, Record};
use crate::store::inbox::{self, Revocation, Witness};

/// The snapshots of a repository, and a digest of its place.
pub(super) struct Listing {
    pub(super) snapshots: Snapshots,
    pub(super) location: String,
}

impl Listing {
    pub(super) fn evidence<'a>(&'a self, local: &'a Local, record: &'a Record) -> Evidence<'a> {
        Evidence {
            local,
            record,
            snapshots: &self.snapshots,
            location: &self.location,
        }
    }
}

pub(super) struct Evidence<'a> {
    pub(super) local: &'a Local,
    pub(super) record: &'a Record,
    pub(super) snapshots: &'a Snapshots,
    /// A digest of the repository's place.
    pub(super) location: &'a str,
}

/// Why the agent must not send.
#[derive(PartialEq, Debug)]
pub(super) enum Cause {
    Behind(Ahead),
    Namesakes(Vec<String>),
}

impl Evidence<'_> {
    pub(super) fn at_boot(&self) -> Option<Cause> {
        match continued::find(self) {
            Some(found) => Some(Cause::Behind(found)),
            None => self.in_a_run(i64::MAX),
        }
    }

    /// `started_ms` is the agent's start.
    pub(super) fn in_a_run(&self, started_ms: i64) -> Option<Cause> {
        if self.record.ahead.is_some() {
            return None;
        }
        let Some(found) = ahead::find(self) else {
            return self.unsettled_namesakes().map(Cause::Namesakes);
        };

        // A replaced server can also have been reverted. The continued branch comes first, because
        // the steps for a revert would make a second live server.
        let is_older = ahead::all(self).any(|snapshot| snapshot.at_ms < started_ms);
        is_older.then(|| Cause::Behind(continued::find(self).unwrap_or(found)))
    }

    /// The namesakes, if the server probably replaces one of them.
    fn unsettled_namesakes(&self) -> Option<Vec<String>> {
        // Its snapshots may have expired, or be those of an agent that a rebuilt inbox does not know.
        let has_branch = self.local.continues.as_ref().is_some_and(|id| {
            self.record.is_about(self.location) || self.snapshots.find(id).is_some()
        });
        if has_branch || self.has_own_snapshot() || self.has_suspended() {
            return None;
        }

        // The `adopt` that follows a restore settles none of these, because nobody has been told of them.
        let newer = self.newer_than_backup();
        if !newer.is_empty() {
            return Some(newer);
        }

        let mut snapshots = self.snapshots.all();
        let has_stored = snapshots.any(|one| self.local.is_or_was(&one.label.agent));
        let namesakes = self.namesakes();
        let is_fine = has_stored || namesakes.is_empty() || self.are_settled(&namesakes);
        (!is_fine).then_some(namesakes)
    }

    pub(super) fn has_own_snapshot(&self) -> bool {
        let mut snapshots = self.snapshots.all();
        snapshots.any(|one| one.label.agent == self.local.agent)
    }

    /// Whether namesakes in this repository have suspended the server before.
    fn has_suspended(&self) -> bool {
        self.record.namesakes_settled_in.as_deref() == Some(self.location)
    }

    /// The branches with this host's name, and those that count as such whatever their name.
    pub(super) fn namesakes(&self) -> Vec<String> {
        let mut names = self.snapshots.namesakes(&self.local.host);
        names.extend(self.newer_than_backup());
        names.sort();
        names.dedup();
        names
    }

    /// The branches of former agents that went on after the backup from which the inbox was restored.
    pub(super) fn newer_than_backup(&self) -> Vec<String> {
        let mut names = Vec::new();
        for newest in self.snapshots.newest_of_each() {
            let branch = self.snapshots.of(&newest.branch).iter();
            let backup_ms = branch.filter_map(|one| self.local.backup_ms(one)).max();
            if backup_ms.is_some_and(|backup_ms| newest.at_ms > backup_ms) {
                names.push(newest.branch.clone());
            }
        }
        names
    }

    /// The newest snapshot of a namesake, if this server has no branch yet, and was restored from a later
    /// backup of that agent. By continuing it, the server gets the old one suspended at its next boot.
    pub(super) fn inherited(&self) -> Option<&Snapshot> {
        let may_have_later = !self.snapshots.unreadable.is_empty();
        if self.local.continues.is_some() || self.has_own_snapshot() || may_have_later {
            return None;
        }

        let namesakes = self.snapshots.namesakes(&self.local.host);
        self.snapshots.newest_of_each().find(|newest| {
            namesakes.contains(&newest.branch) && Some(newest.at_ms) <= self.local.backup_ms(newest)
        })
    }

    /// Whether these namesakes have suspended the server before, or existed at its last `adopt`.
    pub(super) fn are_settled(&self, namesakes: &[String]) -> bool {
        let precedes_adopt = |name: &String| {
            let mut snapshots = self.snapshots.of(name).iter();
            snapshots.any(|snapshot| Some(snapshot.at_ms) <= self.local.adopted_ms)
        };
        self.has_suspended() || namesakes.iter().all(precedes_adopt)
    }
}

impl Cause {
    /// Suspends sending, and enters the cause in the record, which the caller must write. Returns the
    /// error that has the ways out. Call it as the owner of the state.
    pub(super) fn suspend(
        self,
        record: &mut Record,
        location: &str,
        settings: &Settings,
    ) -> Result<Refusal, Refusal> {
        let state_dir = &settings.agent.state_dir;
        let text = match self {
            Self::Behind(found) => {
                revoke(state_dir, Revocation::Behind)?;
                revert::in_lines(record.ahead.insert(found), settings)
            }
            Self::Namesakes(names) => {
                revoke(state_dir, Revocation::Namesake)?;
                note_namesakes(names, record, location, settings)
            }
        };
        Ok(Refusal::new(Kind::Conflict, text))
    }
}

/// Enters in the record that a person is told of these namesakes, and returns what to tell.
pub(super) fn note_namesakes(
    names: Vec<String>,
    record: &mut Record,
    location: &str,
    settings: &Settings,
) -> String {
    let advice = unrestored::beside_namesakes(&names, true, settings).english;
    record.namesakes = names;
    record.namesakes_settled_in = Some(location.to_owned());
    format!("{NOT_RESTORED}. Sending is suspended.\n{advice}.")
}

fn revoke(state_dir: &Path, why: Revocation) -> Result<(), Refusal> {
    Witness::revoke(state_dir, why).map_err(|error| cannot(&inbox::witness_dir(state_dir), &error))
}

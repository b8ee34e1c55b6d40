//! Ends the retention of what a restore leaves behind: the `.old-` files, and the daily backups of
//! former agents.
//!
//! Their period begins when the agent first sees them by a trusted clock, because neither a file's
//! date nor the clock of a new server proves anything. `leftovers.json` has those times. The agent
//! deletes the files. It cannot reach the backups, and `backup --keep` cannot judge the clock, so the
//! record tells that command when they are due.
//!
//! # Invariants
//!
//! - **Nothing is deleted while `adopt` or a missing period is open.** The leftovers may be the only
//!   evidence of that period.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use crate::base::clock::{self, DAY_MS, Now};
use crate::service::last_start;
use crate::store::inbox;
use crate::store::inbox::identity::missing::MissingPeriod;
use crate::store::outbox::follow::files;

const FILE: &str = "leftovers.json";
/// A short `[retention] bodies` must leave the time to notice a bad restore.
pub(crate) const KEPT_MIN_MS: i64 = 30 * DAY_MS;

pub(crate) fn kept_ms(bodies: Duration) -> i64 {
    clock::ms(bodies).max(KEPT_MIN_MS)
}

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Leftovers {
    /// When each `.old-` file was first seen, by its name.
    files: BTreeMap<String, i64>,
    /// The agent that the last `adopt` has made, and when it was first seen.
    adopted: Option<(String, i64)>,
    /// Whether the backups of the agents before that one are due.
    are_backups_due: bool,
}

impl Leftovers {
    /// An unreadable record begins each period again.
    pub(crate) fn read(state_dir: &Path) -> Self {
        let bytes = fs::read(state_dir.join(FILE)).unwrap_or_default();
        serde_json::from_slice(&bytes).unwrap_or_default()
    }

    /// Whether the daily backups of the agents that this inbox has continued may be deleted.
    pub(crate) fn are_backups_due(&self, inbox: &Connection) -> rusqlite::Result<bool> {
        let agent = inbox::agent_id(inbox)?;
        let is_about_agent = self.adopted.as_ref().is_some_and(|(id, _)| *id == agent);
        Ok(self.are_backups_due && is_about_agent && !is_recovering(inbox)?)
    }

    /// Notes the new leftovers, and deletes the files that are due.
    pub(super) fn expire(
        &mut self,
        state_dir: &Path,
        inbox: &Connection,
        bodies: Duration,
        now: Now,
    ) -> io::Result<()> {
        // A clock that was reset to a past date is steady too.
        if !now.trusted || now.ms < clock::built_ms() {
            return Ok(());
        }

        let read = || -> rusqlite::Result<_> {
            let agent = inbox::agent_id(inbox)?;
            let adopted = inbox::last_adoption_ms(inbox)?.map(|_| agent);
            Ok((adopted, is_recovering(inbox)?))
        };
        let (adopted, is_recovering) = read().map_err(io::Error::other)?;
        let since = |known: Option<i64>| known.map_or(now.ms, |ms| ms.min(now.ms));
        let is_due = |since_ms: i64| !is_recovering && now.ms - since_ms >= kept_ms(bodies);

        let mut next = Self::default();
        if let Some(agent) = adopted {
            let known = self.adopted.as_ref().filter(|(id, _)| *id == agent);
            let since_ms = since(known.map(|(_, ms)| *ms));
            next.adopted = Some((agent, since_ms));
            next.are_backups_due = is_due(since_ms);
        }

        let mut due = Vec::new();
        for path in old_files(state_dir) {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            let since_ms = since(self.files.get(&*name).copied());
            next.files.insert(name.into_owned(), since_ms);
            due.extend(is_due(since_ms).then_some(path));
        }

        // Deleting comes first, because a full disk prevents the record.
        let mut result = Ok(());
        for path in due {
            match fs::remove_file(&path) {
                Ok(()) => log::info!("deleted {}, which a restore had left", path.display()),
                Err(error) => {
                    result = Err(io::Error::other(format!("{}: {error}", path.display())))
                }
            }
        }

        if next != *self {
            last_start::replace(&state_dir.join(FILE), &serde_json::to_string(&next)?)?;
            *self = next;
        }
        result
    }
}

fn is_recovering(inbox: &Connection) -> rusqlite::Result<bool> {
    Ok(inbox::needs_adopt(inbox)?.is_some() || MissingPeriod::read(inbox)?.is_some())
}

/// The databases that a restore has replaced, with their `-wal` and `-shm`.
pub(crate) fn old_files(state_dir: &Path) -> Vec<PathBuf> {
    let folders = [
        state_dir.join("inbox"),
        state_dir.join("outbox"),
        files::folder(state_dir),
    ];
    // Only the last `.db` counts, because a mirror's name begins with that of its source.
    let is_old = |entry: &fs::DirEntry| {
        let name = entry.file_name();
        let ending = name.to_str().and_then(|name| name.rsplit_once(".db"));
        ending.is_some_and(|(_, ending)| ending.starts_with(".old-"))
            && entry.file_type().is_ok_and(|kind| kind.is_file())
    };

    let entries = folders.iter().flat_map(fs::read_dir).flatten().flatten();
    entries.filter(is_old).map(|entry| entry.path()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::tests::Server;
    use crate::store::tests::run;

    const OLD: &str = "inbox/inbox.db.old-20010101T000000Z";

    /// A server with an old file, and an adopted agent.
    fn restored() -> Server {
        let server = Server::new();
        fs::write(server.state_dir().join(OLD), "").unwrap();
        let fact = format!(
            "INSERT INTO fact (at_ms, subject, kind, value) VALUES (0, '{}', 'ADOPTED', '0')",
            server.agent_id()
        );
        run(&server.inbox(), &fact);
        server
    }

    fn day(number: i64) -> Now {
        Now::sure(clock::built_ms() + number * DAY_MS)
    }

    /// Returns whether the file has gone, and asserts that the backups are due exactly then.
    fn has_expired(server: &Server, bodies_days: u64, now: Now) -> bool {
        let (state_dir, inbox) = (server.state_dir(), server.inbox());
        let bodies = Duration::from_secs(bodies_days * 86_400);
        Leftovers::read(&state_dir)
            .expire(&state_dir, &inbox, bodies, now)
            .unwrap();

        let has_gone = !state_dir.join(OLD).exists();
        let record = Leftovers::read(&state_dir);
        assert_eq!(record.are_backups_due(&inbox).unwrap(), has_gone);
        has_gone
    }

    #[test]
    fn they_stay_for_bodies_and_at_least_30_days_from_when_they_were_first_seen() {
        for (bodies, kept) in [(1, 30), (45, 45)] {
            let server = restored();
            assert!(!has_expired(&server, bodies, day(100)));
            assert!(!has_expired(&server, bodies, day(99 + kept)));
            assert!(has_expired(&server, bodies, day(100 + kept)));
        }
    }

    #[test]
    fn a_doubtful_clock_neither_begins_nor_ends_the_period() {
        let untrusted = |number| Now {
            trusted: false,
            ..day(number)
        };

        let server = restored();
        for now in [day(-900), untrusted(0), day(100), untrusted(900)] {
            assert!(!has_expired(&server, 30, now));
        }
        assert!(has_expired(&server, 30, day(130)));
    }

    #[test]
    fn they_stay_while_adopt_or_a_missing_period_is_open() {
        for key in ["held", "missing period"] {
            let server = restored();
            run(
                &server.inbox(),
                &format!("INSERT INTO meta VALUES ('{key}', '')"),
            );
            assert!(!has_expired(&server, 30, day(0)));
            assert!(!has_expired(&server, 30, day(90)));

            run(
                &server.inbox(),
                &format!("DELETE FROM meta WHERE key = '{key}'"),
            );
            assert!(has_expired(&server, 30, day(90)));
        }
    }

    #[test]
    fn no_other_file_is_a_leftover() {
        let server = restored();
        let state_dir = server.state_dir();
        fs::create_dir(state_dir.join("inbox/folder.db.old-1")).unwrap();
        for name in ["damaged.db", "notes.old-1", "shop.db.old-1.mirror.db"] {
            fs::write(state_dir.join("inbox").join(name), "").unwrap();
        }

        assert_eq!(old_files(&state_dir), [state_dir.join(OLD)]);
    }
}

//! The *witness*: a file beside the state directory that shows whether `inbox.db` is the one that
//! was written last on this machine.
//!
//! The dispatcher writes the turn number into it after each commit, so it never runs ahead of the
//! inbox that it belongs to. A restored inbox has an earlier turn or another agent's id, and a copy
//! of the state directory has no witness.

use std::fs::File;
use std::io;
use std::os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use crate::base::storage;
use crate::store::db;
use crate::store::db::DbError;

pub(in crate::store::inbox) const MISSING: &str =
    "the state directory is a copy, or its witness directory was deleted";
/// The width of the turn number, with which the file begins.
const TURN_WIDTH: usize = 20;

crate::base::named::named_enum! {
    /// Why a witness confirms no inbox until `adopt`.
    Revocation {
        /// An off-site snapshot is ahead, or another agent has continued the branch.
        Behind = "an off-site snapshot was ahead of inbox.db when this machine booted",
        Namesake = "the off-site repository has another server's data under this server's name",
        FailedRestore = "`restore` has failed, and these databases are new",
        NewInbox = "`init` has created a new inbox.db in place of one that was used",
    }
}

impl Revocation {
    /// The reason for the suspension, which is also the whole text of the witness. It has no turn, so
    /// it counts as a missing witness, in earlier releases too.
    pub(crate) fn reason(self) -> &'static str {
        self.as_str()
    }

    /// A running agent may have written one more turn number over the start of the text.
    fn of(text: &str) -> Option<Self> {
        Self::ALL
            .iter()
            .copied()
            .find(|one| text.get(TURN_WIDTH..) == one.reason().get(TURN_WIDTH..))
    }
}

/// The witness file: the last turn, the agent's id and the machine's id, one per line. A copy of
/// the state directory omits it.
#[derive(Debug)]
pub struct Witness {
    file: File,
    folder: PathBuf,
}

/// The directory of the witness file.
pub(crate) fn witness_dir(state_dir: &Path) -> PathBuf {
    // Strip any trailing slash first, or the witness directory would end up inside the state
    // directory.
    db::beside(&state_dir.components().collect::<PathBuf>(), "-witness")
}

impl Witness {
    /// Opens the file, or creates an empty one, which matches no inbox.
    pub fn open(state_dir: &Path) -> io::Result<Self> {
        let dir = witness_dir(state_dir);
        let open = || {
            std::fs::DirBuilder::new()
                .recursive(true)
                .mode(0o700)
                .create(&dir)?;

            let mut options = File::options();
            options
                .read(true)
                .write(true)
                .create(true)
                .truncate(false)
                .mode(0o600)
                .open(dir.join("witness"))
        };

        let named = |error: io::Error| {
            let remedy = if error.kind() == io::ErrorKind::ReadOnlyFilesystem {
                storage::READ_ONLY_REMEDY.to_owned()
            } else if storage::is_in_container() {
                format!(
                    "On the host, give that folder to the user {}",
                    rustix::process::geteuid().as_raw()
                )
            } else {
                "Run `onceward init` as root to fix this".to_owned()
            };
            let what = format!(
                "{}: {error}. {remedy}. The files in that folder must belong to the agent's user too",
                dir.display()
            );
            io::Error::new(error.kind(), what)
        };

        Ok(Self {
            file: open().map_err(named)?,
            folder: dir,
        })
    }

    /// Opens the file read-only, for commands that must not create it.
    pub(crate) fn open_to_read(state_dir: &Path) -> io::Result<Self> {
        let folder = witness_dir(state_dir);
        Ok(Self {
            file: File::open(folder.join("witness"))?,
            folder,
        })
    }

    /// Like [`Self::open_to_read`]. `None` if the file is absent, and an error if it cannot be read.
    pub(crate) fn find(state_dir: &Path) -> Result<Option<Self>, DbError> {
        match Self::open_to_read(state_dir).and_then(|witness| witness.text().and(Ok(witness))) {
            Ok(witness) => Ok(Some(witness)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => {
                let path = witness_dir(state_dir).join("witness");
                Err(DbError::unusable(&path, format!("cannot be read: {error}")))
            }
        }
    }

    /// Makes the witness confirm no inbox, durably. A running agent notices that in its next turn.
    pub(crate) fn revoke(state_dir: &Path, why: Revocation) -> io::Result<()> {
        Self::open(state_dir)?.rewrite(why.reason())
    }

    /// Why the witness was revoked, unless `adopt` has followed.
    pub(crate) fn revocation(state_dir: &Path) -> Option<Revocation> {
        Self::open_to_read(state_dir).ok()?.revoked()
    }

    pub(in crate::store::inbox) fn revoked(&self) -> Option<Revocation> {
        Revocation::of(&self.text().ok()?)
    }

    /// Makes the witness confirm a new inbox, unless an earlier one has committed here. The new one
    /// would send without that inbox's keys, and perhaps without its opt-outs.
    pub(crate) fn begin_new_inbox(&self, agent: &str) -> io::Result<()> {
        let is_unused = self
            .text()?
            .lines()
            .next()
            .is_none_or(|turn| turn.parse() == Ok(0));
        if is_unused {
            self.begin(agent, 0)
        } else {
            self.rewrite(Revocation::NewInbox.reason())
        }
    }

    /// Whether an inbox with this agent and turn is the one that was written last on this machine.
    pub(crate) fn confirms(&self, agent: &str, turn: i64) -> bool {
        matches!(self.mismatch(agent, turn), Ok(None))
    }

    /// Like [`Witness::confirms`], but safe while the agent commits. It reads the inbox's turn
    /// after the witness, which never runs ahead of the inbox.
    pub(crate) fn confirms_running(&self, agent: &str, turn: impl FnOnce() -> i64) -> bool {
        self.text()
            .is_ok_and(|text| Self::compare(&text, agent, turn()).is_none())
    }

    /// Whether this agent has committed a later turn on this machine.
    pub(crate) fn saw_later_turn(&self, agent: &str, turn: i64) -> bool {
        self.confirms(agent, i64::MAX) && !self.confirms(agent, turn)
    }

    /// Rewrites and syncs the file for this agent and turn.
    pub fn begin(&self, agent: &str, turn: i64) -> io::Result<()> {
        self.rewrite(&format!("{turn:0TURN_WIDTH$}\n{agent}\n{}\n", machine()))
    }

    fn rewrite(&self, text: &str) -> io::Result<()> {
        self.file.set_len(0)?;
        self.file.write_all_at(text.as_bytes(), 0)?;
        self.file.sync_all()
    }

    /// Records a committed turn. The file is not synced, because a witness that lags is harmless.
    pub(in crate::store::inbox) fn saw(&self, turn: i64) {
        let _ = self
            .file
            .write_all_at(format!("{turn:0TURN_WIDTH$}").as_bytes(), 0);
    }

    /// Why an inbox with this agent and turn is not the one written last, or `None` if it is.
    pub(in crate::store::inbox) fn mismatch(
        &self,
        agent: &str,
        turn: i64,
    ) -> io::Result<Option<&'static str>> {
        Ok(Self::compare(&self.text()?, agent, turn))
    }

    /// Says why the witness is gone, if it was revoked or its volume is missing.
    pub(in crate::store::inbox) fn explain(&self, mismatch: &str) -> String {
        if let Some(why) = self.revoked() {
            return why.reason().to_owned();
        }

        match storage::loss_of(&self.folder) {
            Some(loss) if mismatch == MISSING => format!("{mismatch}. {loss}"),
            _ => mismatch.to_owned(),
        }
    }

    fn text(&self) -> io::Result<String> {
        let mut bytes = [0; 4096];
        let length = self.file.read_at(&mut bytes, 0)?;
        Ok(String::from_utf8_lossy(&bytes[..length]).into_owned())
    }

    fn compare(text: &str, agent: &str, turn: i64) -> Option<&'static str> {
        let mut lines = text.lines();
        let seen: Option<i64> = lines.next().and_then(|line| line.parse().ok());
        let of_agent = lines.next();
        let of_machine = lines.next();

        match seen {
            None => Some(MISSING),
            Some(_) if of_agent != Some(agent) => Some("inbox.db belongs to another agent"),
            Some(_) if of_machine != Some(&machine()) => {
                Some("this machine is a copy of another machine")
            }
            Some(seen) if seen > turn => Some(
                "inbox.db is older than this agent's last commit: it was restored, or the disk lost data",
            ),
            Some(_) => None,
        }
    }
}

/// The contents of `/etc/machine-id`. A cloned machine has a different id only if the clone was
/// prepared properly.
pub(crate) fn machine() -> String {
    std::fs::read_to_string("/etc/machine-id")
        .unwrap_or_default()
        .trim()
        .to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_witness_fits_only_the_inbox_that_its_agent_wrote_last() {
        let folder = tempfile::tempdir().expect("a folder");
        let witness = Witness::open(&folder.path().join("state/")).expect("made");
        let fits = |agent, turn| witness.mismatch(agent, turn).expect("read").is_none();
        assert!(!fits("a", 0), "there was none");
        witness.begin("a", 5).expect("written");
        witness.saw(7);
        for (agent, turn, expected) in [
            ("a", 6, false),
            ("a", 7, true),
            ("a", 8, true),
            ("b", 7, false),
        ] {
            assert_eq!(fits(agent, turn), expected, "{agent} {turn}");
        }
        let text =
            std::fs::read_to_string(folder.path().join("state-witness/witness")).expect("there");
        let elsewhere = text.replace(&format!("{}\n", machine()), "another machine\n");
        std::fs::write(folder.path().join("state-witness/witness"), elsewhere).expect("written");
        assert!(!fits("a", 7), "this is a clone");
    }

    #[test]
    fn a_revocation_outlasts_a_commit_that_was_under_way() {
        use Revocation::*;

        let folder = tempfile::tempdir().unwrap();
        let state_dir = folder.path().join("state");
        let witness = Witness::open(&state_dir).unwrap();
        for why in [Behind, Namesake, FailedRestore, NewInbox] {
            witness.begin("a", 5).unwrap();
            assert_eq!(Witness::revocation(&state_dir), None);

            Witness::revoke(&state_dir, why).unwrap();
            witness.saw(6);
            assert_eq!(Witness::revocation(&state_dir), Some(why));
            assert!(!witness.confirms("a", 6));
        }
    }

    #[test]
    fn a_new_inbox_is_confirmed_only_where_none_has_committed() {
        let folder = tempfile::tempdir().unwrap();
        let witness = Witness::open(&folder.path().join("state")).unwrap();
        for agent in ["first", "after an interrupted init"] {
            witness.begin_new_inbox(agent).unwrap();
            assert!(witness.confirms(agent, 0));
        }

        witness.saw(1);
        for agent in ["after a loss", "after another"] {
            witness.begin_new_inbox(agent).unwrap();
            assert_eq!(witness.revoked(), Some(Revocation::NewInbox));
        }
    }
}

//! Recognises that one of the agent's own databases is lost, and says how to get it back.
//!
//! Errors, `status`, `check` and the alerts all take their advice from here. `backups.rs` chooses
//! the backup, and `own_files.rs` finds the file that an error is about. `revert.rs` has the
//! advice for a machine that has lost its latest hours, and `unrestored.rs` for one that has begun
//! anew.
//!
//! # Invariants
//!
//! - **On a machine that has had an agent, `init` is advised only for the case without a backup.**
//!   It makes a branch that works, but that has forgotten what it sent.

mod backups;
pub(crate) mod own_files;
pub(crate) mod revert;
pub(crate) mod unrestored;

pub(crate) use self::backups::{Backups, command, daily_command};
use self::own_files::{Fate, LostFile};
use crate::config::Settings;
use crate::store::outbox::follow::files;

const NO_REPAIR: &str = "Do not repair a database with sqlite3, which can lose messages silently";

/// What `restore` and `init` say after they have replaced a lost `outbox.db`.
pub(crate) const LOST_OUTBOX: &str = "The rows of outbox.db that the agent had not read may be lost. If programs write to that file, \
    insert those messages, cancellations and opt-outs again, under the same keys, before you start the agent.";

/// What `init` and `adopt` say about a rebuilt inbox.
pub(crate) const WRITTEN_OUTBOXES: &str = "An application's own outbox, added without --follow, leaves no trace here. \
    If `onceward source list` lacks one, add it again under its old name with `onceward source add NAME FILE`, and then run `onceward adopt`.";

/// A damaged or missing `inbox.db` or `outbox.db`, or a damaged mirror.
pub(crate) struct Loss<'a> {
    file: LostFile,
    pub(crate) backups: Backups<'a>,
}

impl<'a> Loss<'a> {
    /// The loss that the text of an error reports, if any.
    pub(crate) fn shown_by(error: &str, settings: &'a Settings) -> Option<Self> {
        Some(Self {
            file: LostFile::named_in(error, &settings.agent.state_dir)?,
            backups: Backups::of(settings),
        })
    }

    /// What to do, in order. The steps have no final full stop.
    pub(crate) fn steps(&self) -> Vec<String> {
        let backups = &self.backups;
        let mut steps = Vec::new();

        if let Fate::FolderMissing(folder) = &self.file.fate {
            steps.push(format!(
                "Is the disk of {} mounted? If not, mount it and restart the agent, and nothing is lost",
                folder.display()
            ));
        }
        if self.file.fate == Fate::Damaged {
            steps.push(format!(
                "Look for disk errors with `sudo dmesg`. If there are any, reboot, and run `{}` before you restore",
                backups.command("check")
            ));
        }
        if !backups.has_had_an_agent() {
            steps.push("For a new installation, run `onceward init` first".into());
            steps.push(format!(
                "If this server replaces another, restore that server's backup instead: `{}`",
                backups.first_command()
            ));
            return steps;
        }

        steps.push(NO_REPAIR.into());
        steps.push(format!("To recover, {}", backups.how_to_stop()));
        steps.extend(backups.steps());
        steps.push(format!(
            "Only if there is no backup at all, {}",
            self.last_resort()
        ));
        steps
    }

    fn last_resort(&self) -> String {
        let path = &self.file.path;
        let init = self.backups.command("init");

        if files::is_mirror(path) {
            format!("rename {}, and start the agent", path.display())
        } else if self.file.fate == Fate::Damaged {
            format!("rename {}, and run `{init}`", path.display())
        } else {
            format!("run `{init}`")
        }
    }

    /// The main steps for a Korean alert, as whole sentences.
    pub(crate) fn korean(&self) -> String {
        let first = match self.file.fate {
            Fate::FolderMissing(_) => "먼저 디스크가 마운트되어 있는지 확인하세요. ",
            Fate::Damaged => {
                "먼저 `sudo dmesg`로 디스크 오류를 확인하세요. 오류가 있으면 재부팅하고, 복원하기 전에 `onceward check`를 실행하세요. "
            }
            Fate::Missing => "",
        };
        format!(
            "서버 담당자용 안내: {first}데이터베이스를 sqlite3로 고치지 마세요. 에이전트를 중지한 뒤 백업을 복원하세요: `{}`",
            self.backups.commands().join("`, `")
        )
    }
}

/// Whether a text already has the steps of a [`Loss`].
pub(crate) fn is_explained(text: &str) -> bool {
    text.contains(NO_REPAIR)
}

/// Appends the steps to an error that reports a loss, one in each line.
pub(crate) fn explain(error: &mut String, settings: &Settings) {
    if !is_explained(error)
        && let Some(loss) = Loss::shown_by(error, settings)
    {
        *error += &format!("\n{}.", loss.steps().join(".\n"));
    }
}

//! Finds the applications' databases that a restored agent cannot read. A backup of the agent
//! includes neither those files nor its membership of their groups.

use std::path::Path;

use rusqlite::Connection;
use rustix::fs::{Access, AtFlags, CWD, accessat};

use crate::store::inbox::identity::forgotten;
use crate::store::inbox::sources::followed_path::followed_file;
use crate::store::inbox::{self, OWN, SourceKind};
use crate::store::outbox::Source;
use crate::store::outbox::follow::files;

/// For each such source, the steps that bring it back. Call this as the agent's user.
pub(crate) fn steps_for_all(inbox: &Connection) -> rusqlite::Result<Vec<String>> {
    let mut all = Vec::new();
    for source in inbox::sources(inbox)? {
        if source.kind() == SourceKind::Shared || source.name == OWN {
            continue;
        }

        // Opening and closing the file would drop this process's locks on it.
        let path = followed_file(inbox, &source.name)?.unwrap_or(source.path);
        if accessat(CWD, &path, Access::READ_OK, AtFlags::EACCESS).is_err() {
            all.push(steps(&source.name, &path));
        }
    }
    Ok(all)
}

fn steps(name: &str, path: &str) -> String {
    format!(
        "The source {name} cannot be read, so none of its messages can be sent.\n  \
         - Put the application's database back at {path}, from its own backup, with its owner and group.\n  \
         - Add the agent to that GROUP: `sudo usermod -aG GROUP onceward`, and `sudo systemctl restart onceward`.\n  \
         - Start the application once `onceward adopt` has succeeded. Its earlier rows are held."
    )
}

/// A step for each mirror whose source the inbox has never known, as after restoring a backup that
/// is older than the source. Unlike a forgotten source, it is not blocked.
pub(crate) fn unknown_mirrors(
    inbox: &Connection,
    state_dir: &Path,
) -> rusqlite::Result<Vec<String>> {
    let mut steps = Vec::new();
    for Source { name, .. } in files::all(state_dir) {
        if !forgotten::is_explained(inbox, &name)? && !forgotten::contains(inbox, &name)? {
            steps.push(format!(
                "The backup does not know the source {name}, so its new messages and cancellations are not read. If it is still in use, run `{}` before you release anything. FILE is the application's database.",
                forgotten::command(&name)
            ));
        }
    }
    Ok(steps)
}

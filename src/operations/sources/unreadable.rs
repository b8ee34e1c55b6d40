//! Finds the applications' databases that a restored agent cannot read. A backup of the agent
//! includes neither those files nor its membership of their groups.

use rusqlite::Connection;
use rustix::fs::{Access, AtFlags, CWD, accessat};

use crate::store::inbox::sources::followed_path::followed_file;
use crate::store::inbox::{self, OWN, SourceKind};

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

//! The applications' databases that a restored agent cannot read. No backup of the agent has them, or its membership of their groups.

use rusqlite::Connection;
use rustix::fs::{Access, AtFlags, CWD, accessat};

use crate::store::inbox::admin::sources::followed_file;
use crate::store::inbox::{self, OWN};

/// The steps that bring one source back. `None` if its file is in place. Call this as the agent's user.
fn steps_for(inbox: &Connection, name: &str) -> rusqlite::Result<Option<String>> {
    let source = inbox::sources(inbox)?.into_iter().find(|source| source.name == name && name != OWN);
    let Some(path) = followed_file(inbox, name)?.or(source.map(|source| source.path)) else {
        return Ok(None);
    };

    // Opening and closing the file would drop this process's locks on it.
    if accessat(CWD, &path, Access::READ_OK, AtFlags::EACCESS).is_ok() {
        return Ok(None);
    }

    Ok(Some(format!(
        "The source {name} cannot be read, so none of its messages is sent.\n  \
         - Put the application's database back at {path}, from its own backup, with its owner and group.\n  \
         - Add the agent to that GROUP: `sudo usermod -aG GROUP onceward`, and `sudo systemctl restart onceward`.\n  \
         - Start the application only after `onceward adopt`, which holds the rows that it finds."
    )))
}

pub(crate) fn steps_for_all(inbox: &Connection) -> rusqlite::Result<Vec<String>> {
    inbox::sources(inbox)?.iter().filter_map(|source| steps_for(inbox, &source.name).transpose()).collect()
}

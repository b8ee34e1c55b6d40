//! Keeps a `[[source]]` from taking the name of a file that was added as a source. The file would
//! no longer be read, with its messages and cancellations.

use rusqlite::Connection;

use super::{Mode, StartError};
use crate::config::{Settings, SettingsError};
use crate::store::db::DbError;
use crate::store::inbox::sources::followed_path::followed_file;
use crate::store::inbox::{self, Inbox, SourceKind};

/// The error for the first `[[source]]` that has a file's name. Earlier releases replaced the
/// file's path, which only a followed table still shows.
pub(crate) fn conflict(
    inbox: &Connection,
    settings: &Settings,
) -> rusqlite::Result<Option<SettingsError>> {
    let files = names_of_files(inbox)?;

    for (index, source) in settings.sources.iter().enumerate() {
        let name = &source.name;
        if files.contains(name) || followed_file(inbox, name)?.is_some() {
            let what = format!(
                "is {name:?}, which is also the name of an added SQLite file, whose messages would not be read. Write another \
                 name here. Only if that file is no longer used, run `onceward source remove {name}` instead"
            );
            return Ok(Some(settings.source_name_error(index, what)));
        }
    }
    Ok(None)
}

/// The settings to start with. An agent refuses a conflict. A command leaves out each `[[source]]`
/// that would replace a file, so that `source remove` still works.
pub(super) fn admit(settings: &Settings, mode: Mode) -> Result<Settings, StartError> {
    let mut admitted = settings.clone();
    if settings.sources.is_empty() {
        return Ok(admitted);
    }

    let path = inbox::path(&settings.agent.state_dir);
    let inbox = Inbox::open_reader(&path)?;
    let unreadable = |error| DbError::new(&path, error);
    if mode == Mode::Send
        && let Some(error) = conflict(&inbox, settings).map_err(unreadable)?
    {
        return Err(StartError::Settings(error.to_string()));
    }

    let files = names_of_files(&inbox).map_err(unreadable)?;
    admitted.sources.retain(|one| !files.contains(&one.name));
    Ok(admitted)
}

fn names_of_files(inbox: &Connection) -> rusqlite::Result<Vec<String>> {
    let sources = inbox::sources(inbox)?.into_iter();
    let files = sources.filter(|source| source.kind() == SourceKind::File);
    Ok(files.map(|source| source.name).collect())
}

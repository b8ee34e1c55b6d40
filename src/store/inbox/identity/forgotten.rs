//! The followed sources that a rebuilt inbox knows only by their surviving mirrors.
//!
//! A mirror does not say which file it follows, so a person must add the source again. Until then,
//! nobody reads its cancellations, and none of its messages is released or resent.
//!
//! Only `init` makes such a record. Its value lists the tables that were added under new names
//! since, because one of them may be this source under a wrong name.

use rusqlite::{Connection, Result};

use crate::store::inbox::sources::followed_path::followed_file;
use crate::store::inbox::sources::former_names;
use crate::store::inbox::{Fact, Meta, meta, needs_adopt, remove_meta, set_meta, sources};

/// A forgotten source that nobody has added again.
pub(crate) struct Forgotten {
    pub(crate) name: String,
    /// The name and the file of each table that has been followed under a new name since.
    pub(crate) newcomers: Vec<(String, String)>,
}

impl Forgotten {
    pub(crate) fn command(&self) -> String {
        command(&self.name)
    }

    pub(crate) fn cause(&self) -> &'static str {
        "inbox.db was rebuilt, so the application's new messages and cancellations are not read under this name, and its waiting messages are blocked"
    }

    /// The advice as one of the steps of a recovery.
    pub(crate) fn step(&self) -> String {
        format!("Add the source {} again. {}.", self.name, self.advice())
    }

    /// What to do, without a final full stop.
    pub(crate) fn advice(&self) -> String {
        let name = &self.name;
        let mut advice = String::new();
        for (newcomer, file) in &self.newcomers {
            advice += &format!(
                "If {file} is its database, {newcomer} is the wrong name: first run `onceward source remove {newcomer}`. "
            );
        }

        format!(
            "{advice}Run `{}`, where FILE is the application's database. If that application is gone for good, run `onceward source remove {name}`",
            self.command()
        )
    }
}

pub(crate) fn command(name: &str) -> String {
    format!("onceward source add {name} FILE --follow")
}

pub(crate) fn record(inbox: &Connection, name: &str) -> Result<()> {
    set_meta(inbox, Meta::ForgottenSource.of(name), "")
}

/// Ends the record. Returns whether there was one.
pub(crate) fn clear(inbox: &Connection, name: &str) -> Result<bool> {
    remove_meta(inbox, Meta::ForgottenSource.of(name))
}

/// Whether the source's messages are blocked. That lasts until it is both added and adopted.
pub(crate) fn contains(inbox: &Connection, name: &str) -> Result<bool> {
    Ok(meta(inbox, Meta::ForgottenSource.of(name))?.is_some())
}

pub(crate) fn names(inbox: &Connection) -> Result<Vec<String>> {
    let all = Meta::ForgottenSource.all(inbox)?;
    Ok(all.into_iter().map(|(name, _)| name).collect())
}

pub(crate) fn unregistered(inbox: &Connection) -> Result<Vec<Forgotten>> {
    let mut all = Vec::new();
    for (name, added_since) in Meta::ForgottenSource.all(inbox)? {
        if followed_file(inbox, &name)?.is_some() {
            continue;
        }

        let mut newcomers = Vec::new();
        for newcomer in added_since.split_whitespace() {
            if let Some(file) = followed_file(inbox, newcomer)? {
                newcomers.push((newcomer.to_owned(), file));
            }
        }
        all.push(Forgotten { name, newcomers });
    }
    Ok(all)
}

/// Notes in every record that a table is now followed under a new name.
pub(crate) fn note_newcomer(inbox: &Connection, newcomer: &str) -> Result<()> {
    for (name, earlier) in Meta::ForgottenSource.all(inbox)? {
        let list = format!("{earlier} {newcomer}");
        set_meta(inbox, Meta::ForgottenSource.of(name), &list)?;

        if needs_adopt(inbox)?.is_some() {
            set_meta(inbox, Meta::NeverServed.of(newcomer), "")?;
        }
    }
    Ok(())
}

/// Call this once `adopt` has read a source. If it is a newcomer that was added during the suspension,
/// the lost inbox has sent nothing under its name. Its messages keep only the doubt that
/// `--existing hold` gives after `adopt`, which does not hold their twins.
pub(crate) fn narrow_doubt_of_newcomer(inbox: &Connection, source: &str) -> Result<()> {
    if remove_meta(inbox, Meta::NeverServed.of(source))? {
        inbox.execute(
            "UPDATE doubt SET cause = 'UNRECORDED'
              WHERE cause = 'RESTORE' AND (SELECT source FROM inbox WHERE id = message) = ?1",
            [source],
        )?;
    }
    Ok(())
}

/// The other names under which a followed source's file has been added.
pub(crate) fn wrong_names(inbox: &Connection, name: &str) -> Result<Vec<String>> {
    let file = followed_file(inbox, name)?;
    let Some(real) = file.and_then(|file| std::fs::canonicalize(file).ok()) else {
        return Ok(Vec::new());
    };

    let mut names = former_names(inbox, &real.to_string_lossy())?;
    names.retain(|other| other != name);
    names.sort();
    names.dedup();
    Ok(names)
}

/// Whether the inbox has this source, or knows that it was removed.
pub(crate) fn is_explained(inbox: &Connection, name: &str) -> Result<bool> {
    let is_registered = sources(inbox)?.iter().any(|source| source.name == name);
    Ok(is_registered || Fact::SourceRemoved.is_true_of(inbox, name)?)
}

/// Ends the records that a restore has made needless. `adopt` ends one with a wrong name.
pub(crate) fn clear_explained(inbox: &Connection) -> Result<()> {
    for name in names(inbox)? {
        if is_explained(inbox, &name)? && wrong_names(inbox, &name)?.is_empty() {
            clear(inbox, &name)?;
        }
    }
    Ok(())
}

//! `source add`: creates the outbox tables in an application's database, and registers it.

use std::path::{Path, PathBuf};

use onceward_client::TableName;
use serde::{Deserialize, Serialize};

use super::forgotten::not_ingested;
use super::registration::{check_name, check_not_registered, real_path, with_warnings};
use crate::base::storage;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::store::db::{self, DbError, location};
use crate::store::inbox::identity::forgotten;
use crate::store::inbox::sources::followed_path::followed_file;
use crate::store::inbox::{self, By, Did};
use crate::store::outbox::follow::{Mirror, files};
use crate::store::outbox::sqlite::install::{Installed, install_as};

/// Creates the outbox tables in an application's database, and registers it as a source.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct AddSource {
    /// The source's name. It scopes the deduplication keys, so it can never change.
    pub name: String,
    /// The absolute path of the application's database.
    pub path: PathBuf,
    /// The name of the outbox table, if it is not the default.
    pub table: Option<String>,
}

impl Request for AddSource {
    const NAME: &'static str = "add_source";
    const ACTS: bool = true;
    type Answer = String;

    fn answer(&self, operator: &Operator, who: &str) -> Result<String, Refusal> {
        let name = &self.name;
        check_name(name)?;
        let table = self
            .table
            .as_deref()
            .map(str::parse::<TableName>)
            .transpose();
        let table = table.map_err(|error| Refusal::new(Kind::Usage, error.to_string()))?;
        let path = real_path(&self.path, &operator.settings.agent.state_dir, with_advice)?;
        check_not_registered(operator, name, &path)?;

        let reader = operator.read()?;
        if followed_file(&reader, name)?.is_some() || forgotten::contains(&reader, name)? {
            let text = format!(
                "the source {name} is followed. Add --follow, or run `onceward source remove {name}` first"
            );
            return Err(Refusal::new(Kind::Conflict, text));
        }
        let mirror = files::of(&operator.settings.agent.state_dir, name);
        let former_mirror = db::exists(&mirror.path)?.then_some(mirror);
        if not_ingested(operator, name)? > 0 {
            return Err(Refusal::try_again(format!(
                "the mirror of the former source {name} has rows that are not ingested yet. See `onceward status`"
            )));
        }

        let agent = inbox::agent_id(&reader)?;
        let installed = install_as(Path::new(&path), name, &agent, table).map_err(with_advice)?;
        // Two outboxes cannot share a name. The inbox keeps the keys.
        if let Some(mirror) = &former_mirror {
            Mirror::delete(mirror)?;
        }

        // New tables in a registered file: the rows of its queued messages are gone.
        let was_reset = installed.is_new
            && inbox::sources(&reader)?
                .iter()
                .any(|known| known.name == *name);

        let by = By::new(who, Did::AddSource, None);
        let source = name.clone();
        let file = path.clone();
        let table = installed.table.to_string();
        operator.write(move |turn| {
            turn.add_source(&source, &file)?;
            turn.remember_table(&source, &table)?;
            if was_reset {
                turn.suspend_source(&source)?;
            }
            turn.audit(&by, &source, None, Some(&file))
        })?;

        let warnings = location::warnings(Path::new(&path))
            .into_iter()
            .chain(location::group_warning(Path::new(&path)));
        let text = describe(&installed, name, &path, &agent);
        Ok(with_warnings(text, &path, warnings))
    }
}

/// The response to `source add`: the file is ready, has drifted, or belongs to another agent.
fn describe(installed: &Installed, name: &str, path: &str, agent: &str) -> String {
    let Installed {
        owner,
        table,
        drift,
        ..
    } = installed;

    if let Some(why) = drift.reason(name) {
        format!("Added {path}, but {}.", crate::model::reason::detail(&why))
    } else if owner.as_deref() == Some(agent) {
        format!(
            "Applications can now insert messages into the {table} table in {path}.\n\
             The agent also writes to this file. Set a busy timeout and start transactions with BEGIN IMMEDIATE, or a transaction that reads before it writes can fail with \"database is locked\". The agent never writes to a source that is added with --follow."
        )
    } else {
        format!(
            "{path} belongs to another agent ({}). Run `onceward adopt` to transfer it to this agent and put its unfinished \
             messages on hold.",
            owner.as_deref().unwrap_or("unknown")
        )
    }
}

/// Adds advice for the usual cause: the service may write only to its own folder.
fn with_advice(error: DbError) -> Refusal {
    let advice = match &error {
        // The error has said how to edit the unit.
        DbError::NotPermitted(path) if storage::is_read_only(path) => format!(
            ". This file needs ReadWritePaths={}. With --follow, read access is enough",
            path.parent().unwrap_or(path).display()
        ),
        DbError::NotPermitted(path) => format!(
            ". The agent's user needs write access to the file and its directory. Under systemd, also run `systemctl edit \
             onceward` and add: [Service] ReadWritePaths={}. With --follow, read access is enough",
            path.parent().unwrap_or(path).display()
        ),
        _ => String::new(),
    };

    Refusal::from(error).with_advice(&advice)
}

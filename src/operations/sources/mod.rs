//! `source`: outboxes in applications' SQLite files. A running agent picks up changes within a
//! second.

pub(crate) mod follow;
pub(crate) mod import_keys;
pub(crate) mod sharing;
pub(crate) mod status;
pub(crate) mod store;
pub(crate) mod unreadable;

use std::path::{Path, PathBuf};

use onceward_client::TableName;
use serde::{Deserialize, Serialize};

use self::status::SourceStatus;
use super::{Kind, Operator, Refusal, Request};
use crate::config::SourceSettings;
use crate::store::db::{self, DbError, location};
use crate::store::inbox::sources::followed_path::followed_file;
use crate::store::inbox::sources::leads_to;
use crate::store::inbox::{self, By, Did, SourceKind};
use crate::store::outbox::OWN;
use crate::store::outbox::follow::{Mirror, files};
use crate::store::outbox::sqlite::install::{Installed, install_as};
use crate::store::outbox::sqlite::waiting;

/// Creates the outbox tables in an application's database, and registers it as a source.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AddSource {
    /// The source's name. It scopes the deduplication keys, so it can never change.
    pub name: String,
    /// The absolute path of the application's database.
    pub path: PathBuf,
}

/// [`AddSource`] with the optional name of the outbox table.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct AddSourceTable {
    pub(crate) name: String,
    pub(crate) path: PathBuf,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) table: Option<String>,
}

/// Serves an outbox no more. Its file stays as it is, and what was taken over from it is still
/// sent.
#[derive(Clone, Debug, Serialize, Deserialize, clap::Args)]
#[serde(deny_unknown_fields)]
pub struct RemoveSource {
    /// Name of the source
    pub name: String,
}

/// Lists the outboxes, and the agents that share them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListSources {}

impl Request for AddSource {
    const NAME: &'static str = "add_source";
    const ACTS: bool = true;
    type Answer = String;

    fn answer(&self, operator: &Operator, who: &str) -> Result<String, Refusal> {
        let Self { name, path } = self.clone();
        AddSourceTable {
            name,
            path,
            table: None,
        }
        .answer(operator, who)
    }
}

impl Request for AddSourceTable {
    const NAME: &'static str = AddSource::NAME;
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
        if followed_file(&reader, name)?.is_some() {
            let text = format!(
                "the source {name} is followed. Add --follow, or run `onceward source remove {name}` first"
            );
            return Err(Refusal::new(Kind::Conflict, text));
        }
        let former_mirror = Some(files::of(&operator.settings.agent.state_dir, name))
            .filter(|mirror| mirror.path.exists());
        if let Some(mirror) = &former_mirror
            && waiting::count(&mirror.path, |key| inbox::has_key(&reader, name, key))?.0 > 0
        {
            return Err(Refusal::try_again(format!(
                "the mirror of the former source {name} has rows that are not ingested yet. See `onceward status`"
            )));
        }
        let agent = inbox::agent_id(&reader)?;
        let installed = install_as(Path::new(&path), name, &agent, table).map_err(with_advice)?;
        // Two outboxes cannot share a name. The inbox keeps the keys.
        former_mirror.iter().try_for_each(Mirror::delete)?;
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
        Ok(with_warnings(
            describe(&installed, name, &path, &agent),
            &path,
            warnings,
        ))
    }
}

fn describe(
    Installed {
        owner,
        table,
        drift,
        ..
    }: &Installed,
    name: &str,
    path: &str,
    agent: &str,
) -> String {
    if let Some(why) = drift.reason(name) {
        format!("Added {path}, but {}.", crate::model::reason::detail(&why))
    } else if owner.as_deref() == Some(agent) {
        format!(
            "Applications can now insert messages into the {table} table in {path}.\n\
             The agent also writes to this file. Set a busy timeout and start transactions with BEGIN IMMEDIATE, or one that reads \
             before it writes can fail with \"database is locked\". The agent never writes to a source that is added with --follow."
        )
    } else {
        format!(
            "{path} belongs to another agent ({}). Run `onceward adopt` to transfer it to this agent and put its unfinished \
             messages on hold.",
            owner.as_deref().unwrap_or("unknown")
        )
    }
}

fn with_warnings(text: String, path: &str, warnings: impl IntoIterator<Item = String>) -> String {
    warnings.into_iter().fold(text, |text, warning| {
        format!("{text}\nWarning: {path} {warning}.")
    })
}

fn real_path(
    path: &Path,
    state_dir: &Path,
    with_advice: fn(DbError) -> Refusal,
) -> Result<String, Refusal> {
    let shown = path.display();
    let real = path.canonicalize().map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => Refusal::not_found(format!(
            "{shown}: no such file. Start the application first, so that it creates its database"
        )),
        std::io::ErrorKind::PermissionDenied => with_advice(DbError::NotPermitted(path.to_owned())),
        _ => Refusal::new(Kind::Io, format!("{shown}: {error}")),
    })?;
    if state_dir
        .canonicalize()
        .is_ok_and(|own| real.starts_with(own))
        || files::is_mirror(&real)
    {
        return Err(Refusal::new(
            Kind::Usage,
            format!("{shown} is the agent's own database and does not need `source add`"),
        ));
    }
    real.into_os_string().into_string().map_err(|_| {
        Refusal::new(
            Kind::Usage,
            format!("{shown}: the path must be valid UTF-8"),
        )
    })
}

/// Fails if the name has another file, or the file another name. A hard link or a bind mount is the
/// same file.
fn check_not_registered(operator: &Operator, name: &str, path: &str) -> Result<(), Refusal> {
    let reader = operator.read()?;
    let id = db::place(Path::new(path));
    for other in inbox::sources(&reader)? {
        let file = followed_file(&reader, &other.name)?.unwrap_or(other.path);
        let is_same_file = leads_to(&file, path)
            || other.name != name && id.is_some() && db::place(Path::new(&file)) == id;
        if (other.name == name) != is_same_file {
            let text = format!(
                "the source {0} is already registered as {file}. To change its path, run `onceward source remove {0}` first",
                other.name
            );
            return Err(Refusal::new(Kind::Conflict, text));
        }
    }
    Ok(())
}

/// Adds advice for the usual cause: the service may write only to its own folder.
fn with_advice(error: DbError) -> Refusal {
    let advice = match &error {
        DbError::NotPermitted(path) => format!(
            ". The agent's user needs write access to the file and its directory. Under systemd, also run `systemctl edit \
             onceward` and add: [Service] ReadWritePaths={}. With --follow, read access is enough",
            path.parent().unwrap_or(path).display()
        ),
        _ => String::new(),
    };
    let refusal = Refusal::from(error);
    Refusal {
        text: refusal.text + &advice,
        ..refusal
    }
}

fn check_name(name: &str) -> Result<(), Refusal> {
    if !SourceSettings::can_be_called(name) {
        let text = format!(
            "invalid source name {name:?}: use up to 40 letters, digits, - and _. The name {OWN:?} is reserved"
        );
        return Err(Refusal::new(Kind::Usage, text));
    }
    Ok(())
}

impl Request for RemoveSource {
    const NAME: &'static str = "remove_source";
    const ACTS: bool = true;
    type Answer = String;

    fn answer(&self, operator: &Operator, who: &str) -> Result<String, Refusal> {
        let name = self.name.clone();
        if name == OWN {
            return Err(Refusal::new(
                Kind::Usage,
                "outbox.db is the built-in outbox and cannot be removed",
            ));
        }
        let is_it = |source: &inbox::SourceState| {
            source.name == name && source.kind() == SourceKind::Shared
        };
        if inbox::sources(&*operator.read()?)?.iter().any(is_it) {
            let text = "this is a shared outbox. Remove its [[source]] from the settings, and restart the agent";
            return Err(Refusal::new(Kind::Usage, text));
        }
        let requests = match followed_file(&*operator.read()?, &name)? {
            Some(_) => "Rows of onceward_log",
            None => "Rows of outbox_request",
        };
        let by = By::new(who, Did::RemoveSource, None);
        let (removed, is_held) = operator.write(move |turn| {
            let removed = turn.remove_source(&name)?;
            if removed {
                turn.audit(&by, &name, None, None)?;
            }
            Ok((removed, turn.hold_if_suspended(&name)?))
        })?;
        if !removed {
            return Err(Refusal::not_found(format!(
                "unknown source {:?}. See `onceward source list`. For a job, add --job",
                self.name
            )));
        }
        let fate = if is_held {
            "are on hold, because its schema had drifted"
        } else {
            "will still be sent"
        };
        Ok(format!(
            "Removed the source {}. Messages that were already ingested {fate}. {requests} will no longer cancel or reschedule them. Its file is unchanged.",
            self.name
        ))
    }
}

impl Request for ListSources {
    const NAME: &'static str = "sources";
    type Answer = Vec<SourceStatus>;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Vec<SourceStatus>, Refusal> {
        let mut sources = status::sources(operator, &*operator.read()?)?;
        for shared in &operator.settings.sources {
            if let Some(source) = sources.iter_mut().find(|source| source.name == shared.name) {
                source.agents = operator
                    .ask_shared(shared, |server, this| server.agents(this))
                    .unwrap_or_default();
            }
        }
        Ok(sources)
    }
}

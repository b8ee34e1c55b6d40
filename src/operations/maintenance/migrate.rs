//! `migrate`: the only way in which the schema of an application's database changes after it was set up.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::operations::{Kind, Operator, Refusal, Request};
use crate::store::db::DbError;
use crate::store::db::migrate::OUTBOX;
use crate::store::inbox;
use crate::store::inbox::By;
use crate::store::outbox::drift::Drift;
use crate::store::outbox::sqlite::migrate::Migration;
use crate::store::outbox::{OWN, Source, sqlite};

/// Migrates outboxes to the current format version, and repairs schema drift.
#[derive(Clone, Debug, Serialize, Deserialize, clap::Args)]
#[serde(deny_unknown_fields)]
pub(crate) struct Migrate {
    /// The source to migrate, as named by `source list` [default: all sources]
    source: Option<String>,
    /// Also make a PostgreSQL outbox refuse agents older than this one. Fails while such an agent is registered
    #[arg(long, requires = "source")]
    #[serde(default)]
    refuse_old_agents: bool,
}

/// Returns the SQL of a [`Migrate`] instead of running it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct MigrationScript(pub(crate) Migrate);

/// An outbox to migrate.
struct Target {
    name: String,
    location: Location,
}

enum Location {
    File(PathBuf),
    Shared,
}

impl Request for Migrate {
    const NAME: &'static str = "migrate";
    const ACTS: bool = true;
    /// One result per source: a source that fails does not keep the others back.
    type Answer = Vec<Result<String, Refusal>>;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Self::Answer, Refusal> {
        let mut results = Vec::new();
        for target in self.targets(operator)? {
            let migrated = target.migrate(operator, who);
            let is_current = migrated.is_ok();
            results.push(migrated);
            if self.refuse_old_agents && is_current {
                results.push(target.refuse_old_agents(operator, who));
            }
        }
        Ok(results)
    }
}

impl Request for MigrationScript {
    const NAME: &'static str = "migration_script";
    type Answer = String;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<String, Refusal> {
        let mut targets = self.0.targets(operator)?;
        if targets.len() > 1 {
            targets.retain(|target| target.name != OWN);
        }
        let [target] = &targets[..] else {
            return Err(Refusal::new(
                Kind::Usage,
                format!("a script applies to one database. Name one source: {}", names(&targets)),
            ));
        };
        let script = match &target.location {
            Location::File(path) => target.with_file(operator, path, |migration| migration.script())?,
            Location::Shared => {
                let (mut server, _) = operator.connect(&target.name)?;
                server.migration_script(self.0.refuse_old_agents)?
            }
        };
        Ok(if script.is_empty() { format!("-- {} is up to date.\n", target.name) } else { script })
    }
}

impl Migrate {
    fn targets(&self, operator: &Operator) -> Result<Vec<Target>, Refusal> {
        let files = operator.sources(&*operator.read()?)?.into_iter();
        let mut targets: Vec<Target> = files
            .map(|source| Target { name: source.name, location: Location::File(source.path.into()) })
            .collect();
        for source in &operator.settings.sources {
            targets.push(Target { name: source.name.clone(), location: Location::Shared });
        }
        if let Some(name) = &self.source {
            if targets.iter().all(|target| target.name != *name) {
                return Err(Refusal::not_found(format!(
                    "unknown source {name:?}. Available sources: {}",
                    names(&targets)
                )));
            }
            targets.retain(|target| target.name == *name);
        }
        if self.refuse_old_agents && targets.iter().any(|target| matches!(target.location, Location::File(_)))
        {
            return Err(Refusal::new(
                Kind::Usage,
                "--refuse-old-agents applies only to an outbox in PostgreSQL",
            ));
        }
        Ok(targets)
    }
}

impl Target {
    fn migrate(&self, operator: &Operator, who: &str) -> Result<String, Refusal> {
        let name = &self.name;
        let (drift, latest) = match &self.location {
            Location::File(path) => {
                (self.with_file(operator, path, |migration| migration.run())?, OUTBOX.migrations.latest())
            }
            Location::Shared => {
                (self.migrate_shared(operator)?, operator.connect(name)?.0.migrations().latest())
            }
        };
        let previous = drift.version;
        let change = match (drift.is_empty(), previous == latest) {
            (true, true) => return Ok(format!("{name}: up to date (format version {latest}).")),
            (true, false) => format!("migrated from format version {previous} to {latest}"),
            (false, _) => format!("repaired {drift}. The format version is {latest}"),
        };
        Ok(self.audit(operator, who, change)? + &self.advice(&drift)?)
    }

    fn with_file<T>(
        &self,
        operator: &Operator,
        path: &Path,
        work: impl FnOnce(&Migration<'_>) -> Result<T, DbError>,
    ) -> Result<T, Refusal> {
        let (reader, source) = (operator.read()?, &self.name);
        let table = inbox::admin::drift::table_of(&reader, source)?
            .and_then(|name| name.parse().ok())
            .unwrap_or_default();
        let is_known = |key: &str| inbox::has_key(&reader, source, key);
        Ok(work(&Migration { path, source, agent: &inbox::agent_id(&reader)?, table, is_known: &is_known })?)
    }

    fn migrate_shared(&self, operator: &Operator) -> Result<Drift, Refusal> {
        let (server, _) = operator.connect(&self.name)?;
        let mut server = server.with_patience(crate::operations::sources::sharing::LONG);
        let drift = server.drift()?;
        if drift.stops_sending() {
            // A stopped agent has not seen the drift.
            let source = self.name.clone();
            operator.write(move |turn| turn.suspend_source(&source))?;
        }
        server.migrate(&drift)?;
        Ok(drift)
    }

    /// What the operator still has to do after a repair.
    fn advice(&self, drift: &Drift) -> Result<String, Refusal> {
        if !drift.stops_sending() {
            return Ok(String::new());
        }
        let mut advice = String::from(
            "\nMessages whose rows were changed, deleted or duplicated meanwhile are put on hold: see `onceward queue --state HELD`.\n\
             Without the triggers, ON CONFLICT DO NOTHING drops new content under a known key. Insert any such correction again.",
        );
        match &self.location {
            Location::File(path) => {
                if sqlite::adopt::served_by(&Source { name: self.name.clone(), path: path.clone() })?
                    .is_none()
                {
                    advice += "\nAnother agent may have sent from this file. Run `onceward adopt` to resume sending.";
                }
            }
            Location::Shared => {
                advice += "\nIf tables were recreated, grant the application its privileges again."
            }
        }
        Ok(advice)
    }

    fn refuse_old_agents(&self, operator: &Operator, who: &str) -> Result<String, Refusal> {
        let (mut server, _) = operator.connect(&self.name)?;
        server.refuse_old_agents()?;
        self.audit(operator, who, format!("agents older than {} are refused", env!("CARGO_PKG_VERSION")))
    }

    /// Records a change in the audit log, and returns it as a line for the user.
    fn audit(&self, operator: &Operator, who: &str, change: String) -> Result<String, Refusal> {
        let (name, line) = (self.name.clone(), format!("{}: {change}.", self.name));
        let by = By { who: who.to_owned(), did: "MIGRATE", note: Some(change) };
        operator.write(move |turn| turn.audit(&by, &name, None, None))?;
        Ok(line)
    }
}

fn names(targets: &[Target]) -> String {
    targets.iter().map(|target| target.name.as_str()).collect::<Vec<_>>().join(", ")
}

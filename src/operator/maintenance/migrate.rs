//! `migrate`: the only way in which the schema of an application's database changes after it was set up.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::db::Use;
use crate::db::migrate::{OUTBOX, POSTGRES};
use crate::inbox::By;
use crate::operator::{Kind, Operator, Refusal, Request};
#[cfg(feature = "postgres")]
use crate::outbox::postgres;
use crate::outbox::{OWN, sqlite};

/// Migrates outboxes to the current format version.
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
    #[cfg(feature = "postgres")]
    Postgres,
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
            #[cfg(feature = "postgres")]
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
            Location::File(path) => {
                match OUTBOX.statements(sqlite::format_version(path)?, target.name == OWN) {
                    statements if statements.is_empty() => statements,
                    statements => format!("BEGIN IMMEDIATE;\n{statements}COMMIT;\n"),
                }
            }
            #[cfg(feature = "postgres")]
            Location::Postgres => {
                let (mut server, _) = operator.connect(&target.name)?;
                let fence = if self.0.refuse_old_agents { postgres::migrate::REFUSE_OLD_AGENTS } else { "" };
                postgres::migrate::script(server.format_version()?) + fence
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
        #[cfg(feature = "postgres")]
        for source in &operator.settings.sources {
            targets.push(Target { name: source.name.clone(), location: Location::Postgres });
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
        let (previous, latest) = match &self.location {
            Location::File(path) => {
                let (version, latest) = (sqlite::format_version(path)?, OUTBOX.migrations.latest());
                if version < latest {
                    OUTBOX.migrate(&mut OUTBOX.open(path, Use::Application)?, path)?;
                }
                (version, latest)
            }
            #[cfg(feature = "postgres")]
            Location::Postgres => {
                let (server, _) = operator.connect(name)?;
                (server.with_patience(crate::operator::sources::sharing::LONG).migrate()?, POSTGRES.latest())
            }
        };
        if previous == latest {
            return Ok(format!("{name}: up to date (format version {latest})."));
        }
        self.audit(operator, who, format!("migrated from format version {previous} to {latest}"))
    }

    #[cfg(feature = "postgres")]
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

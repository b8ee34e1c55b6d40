//! `migrate`: the only way in which the schema of an application's database changes after it was
//! set up.

use serde::{Deserialize, Serialize};

use crate::operations::sources::store::{AnySource, Timeout};
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::store::inbox::{By, Did, SourceKind};
use crate::store::outbox::drift::Drift;
use crate::store::outbox::{OWN, SET_REPLICA_IDENTITY};

/// Migrates outboxes to the current format version, and repairs schema drift.
#[derive(Clone, Debug, Serialize, Deserialize, clap::Args)]
#[serde(deny_unknown_fields)]
pub(crate) struct Migrate {
    /// The source to migrate, as named by `source list` [default: all sources]
    source: Option<String>,
    /// Also make a PostgreSQL outbox refuse agents older than this one. Fails while such an agent
    /// is registered
    #[arg(long, requires = "source")]
    #[serde(default)]
    refuse_old_agents: bool,
}

/// Returns the SQL of a [`Migrate`] instead of running it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct MigrationScript(pub(crate) Migrate);

struct Target<'a> {
    name: String,
    source: AnySource<'a>,
}

impl Request for Migrate {
    const NAME: &'static str = "migrate";
    const ACTS: bool = true;
    /// One result per source: a source that fails does not keep the others back.
    type Answer = Vec<Result<String, Refusal>>;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Self::Answer, Refusal> {
        let mut results = Vec::new();
        for mut target in self.targets(operator)? {
            let migrated = target.migrate(operator, who);
            let is_current = migrated.is_ok();
            results.push(migrated);
            if is_current
                && operator
                    .settings
                    .sources
                    .iter()
                    .any(|one| one.name == target.name)
            {
                results.extend(target.set_replica_identity(operator, who).transpose());
            }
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
        let [target] = &mut targets[..] else {
            let text = format!(
                "a script applies to one database. Name one source: {}",
                names(&targets)
            );
            return Err(Refusal::new(Kind::Usage, text));
        };

        let script = target.source.migration_script(self.0.refuse_old_agents)?;
        if script.is_empty() {
            return Ok(format!("-- {} is up to date.\n", target.name));
        }
        Ok(script)
    }
}

impl Migrate {
    fn targets<'a>(&self, operator: &'a Operator) -> Result<Vec<Target<'a>>, Refusal> {
        let sources = operator.served_sources(&*operator.read()?, None, Timeout::Full)?;
        let mut targets: Vec<_> = sources
            .into_iter()
            .map(|source| Target {
                name: source.state().name.clone(),
                source,
            })
            .collect();

        if let Some(name) = &self.source {
            if targets.iter().all(|target| target.name != *name) {
                return Err(Refusal::not_found(format!(
                    "unknown source {name:?}. Available sources: {}",
                    names(&targets)
                )));
            }
            targets.retain(|target| target.name == *name);
        }

        let is_file = |target: &Target<'_>| target.source.state().kind() == SourceKind::File;
        if self.refuse_old_agents && targets.iter().any(is_file) {
            return Err(Refusal::new(
                Kind::Usage,
                "--refuse-old-agents applies only to an outbox in PostgreSQL",
            ));
        }

        Ok(targets)
    }
}

impl Target<'_> {
    fn migrate(&mut self, operator: &Operator, who: &str) -> Result<String, Refusal> {
        let name = &self.name;
        let drift = self.source.migrate()?;
        let latest = self.source.migrations()?.latest();
        let previous = drift.version;
        if drift.is_empty() && previous == latest {
            return Ok(format!("{name}: up to date (format version {latest})."));
        }

        let change = if drift.is_empty() {
            format!("migrated from format version {previous} to {latest}")
        } else {
            format!("repaired {drift}. The format version is {latest}")
        };
        Ok(self.audit(operator, who, change)? + &self.advice(&drift)?)
    }

    /// What to do after a repair. Empty if the drift did not stop sending.
    fn advice(&mut self, drift: &Drift) -> Result<String, Refusal> {
        if !drift.stops_sending() {
            return Ok(String::new());
        }

        let mut advice = String::from(
            "\nMessages whose rows were changed, deleted or duplicated meanwhile are put on hold: see `onceward queue --state HELD`.\n\
             Without the triggers, ON CONFLICT DO NOTHING drops new content under a known key. Insert any such correction again.",
        );
        if let Some(more) = self.source.advice_after_repair()? {
            advice += &format!("\n{more}");
        }
        Ok(advice)
    }

    /// `None` if it is set already. Few databases need it, so a role that may not set it is no failure.
    fn set_replica_identity(
        &self,
        operator: &Operator,
        who: &str,
    ) -> Result<Option<String>, Refusal> {
        let (mut server, _) = operator.connect(&self.name)?;
        if !server.lacks_replica_identity()? {
            return Ok(None);
        }

        let line = match server.set_replica_identity() {
            Ok(()) => self.audit(
                operator,
                who,
                "set the replica identity of onceward.server".into(),
            )?,
            Err(error) => format!(
                "{}: the replica identity was not set ({error}). If a publication includes these tables, their owner must run:\n{SET_REPLICA_IDENTITY}",
                self.name
            ),
        };
        Ok(Some(line))
    }

    fn refuse_old_agents(&self, operator: &Operator, who: &str) -> Result<String, Refusal> {
        let (mut server, _) = operator.connect(&self.name)?;
        server.refuse_old_agents()?;

        let change = format!(
            "agents older than {} are refused",
            env!("CARGO_PKG_VERSION")
        );
        self.audit(operator, who, change)
    }

    /// Records a change in the audit log, and returns it as a line for the user.
    fn audit(&self, operator: &Operator, who: &str, change: String) -> Result<String, Refusal> {
        let name = self.name.clone();
        let line = format!("{}: {change}.", self.name);
        let by = By::new(who, Did::Migrate, Some(change));
        operator.write(move |turn| turn.audit(&by, &name, None, None))?;
        Ok(line)
    }
}

fn names(targets: &[Target<'_>]) -> String {
    targets
        .iter()
        .map(|target| target.name.as_str())
        .collect::<Vec<_>>()
        .join(", ")
}

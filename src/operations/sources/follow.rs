//! `source add --follow`: a source that the agent only reads.
//!
//! The agent copies the application's table `onceward_log` into a *mirror*, an outbox of its own. A
//! new source gets its mirror here, once the operator has chosen what happens to the rows that
//! exist already. A source that was followed before keeps its mirror, and continues where it
//! stopped.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::forgotten::{unblock, wrong_file};
use super::registration::{check_name, check_not_registered, real_path, with_warnings};
use crate::operations::text::words;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::store::db::{self, DbError, descriptors, location};
use crate::store::inbox::identity::forgotten;
use crate::store::inbox::sources::followed_path::{FollowedPath, followed_file};
use crate::store::inbox::sources::former_names;
use crate::store::inbox::{self, By, Did};
use crate::store::outbox::Source;
use crate::store::outbox::follow::{
    Copied, CopyRules, Description, Existing, Mirror, Review, SqliteLog, TABLE, files,
};
use crate::store::outbox::sqlite::adopt;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FollowSource {
    pub(crate) name: String,
    pub(crate) path: PathBuf,
    pub(crate) existing: Option<Existing>,
    /// The last row that the operator was asked about. Later rows are new.
    pub(crate) last_id: Option<i64>,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Followed {
    Added(String),
    /// Nothing was changed, because the table has rows and `existing` is not set.
    NeedsChoice {
        question: String,
        last_id: i64,
    },
}

impl Request for FollowSource {
    const NAME: &'static str = "follow_source";
    const ACTS: bool = true;
    type Answer = Followed;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Followed, Refusal> {
        let name = &self.name;
        let state_dir = &operator.settings.agent.state_dir;
        check_name(name)?;
        let path = real_path(&self.path, state_dir, with_advice)?;
        check_not_registered(operator, name, &path)?;

        let mut log = SqliteLog::new(Path::new(&path));
        let mut table = log.describe().map_err(with_advice)?;
        let former_names = former_names(&*operator.read()?, &path)?;
        let is_forgotten = forgotten::contains(&*operator.read()?, name)?;
        if !former_names.contains(name) && !is_forgotten {
            for former in former_names {
                if table.former_source.is_none() && db::exists(&files::of(state_dir, &former).path)?
                {
                    table.former_source = Some(former);
                }
            }
        }
        check_table(name, &path, &table)?;

        let agent = inbox::agent_id(&*operator.read()?)?;
        let mirror = files::of(state_dir, name);
        let named = with_its_links(&self.path).unwrap_or_else(|| path.clone());
        // A command has a dispatcher too, but only an agent can reload.
        let follows = if operator.reloader.is_some() {
            "The agent now follows"
        } else {
            "The agent is not running. Once started, it follows"
        };
        let mut lines = vec![format!(
            "{follows} the table {TABLE} in {named}, and never writes to that file."
        )];

        let has_mirror = db::exists(&mirror.path)?;
        if !has_mirror
            && !is_forgotten
            && let Some(why) = &table.swallowed_actions
        {
            return Err(Refusal::new(Kind::BadData, format!("{path} {why}")));
        }

        let is_adopted = !has_mirror || adopt::served_by(&mirror)?.as_ref() == Some(&agent);
        if has_mirror {
            let is_followed = followed_file(&*operator.read()?, name)?.is_some();
            if is_forgotten && !is_followed {
                table.warnings.extend(wrong_file(&mirror, &mut log)?);
            }

            let kept = Mirror::open(&mirror)?;
            kept.dismiss_missed()?;
            if kept.accept_columns(&table.columns)? {
                lines.push(
                    "The table is accepted without its missing columns. Messages on hold stay on hold."
                        .into(),
                );
            }

            if let Some(choice) = self.existing {
                let line = if is_followed {
                    "--existing has no effect, because the source is already followed."
                } else {
                    kept.choose_for_unread(choice, table.last_assigned_id)?;
                    "--existing applies to the rows that were inserted since the source was removed."
                };
                lines.push(line.into());
            }

            // `adopt` could not read the table, which may have cancelled the held messages.
            if is_forgotten && is_adopted && !is_followed {
                let rules = CopyRules::read(&*operator.read()?, &operator.settings)?;
                while !kept.copy_page(&mut log, &rules)?.is_complete {}
                lines.push("`onceward status` has the next steps for its held messages.".into());
            }

            let line = if is_adopted {
                "Its mirror is kept, so reading continues where it left off."
            } else {
                "Its mirror belongs to another agent. Run `onceward adopt` to transfer it to this agent."
            };
            lines.push(line.into());
        } else {
            let last_id = self.last_id.unwrap_or(table.last_assigned_id);
            let choice = match self.existing {
                Some(choice) => choice,
                None if table.rows == 0 => Existing::Send,
                None => {
                    let question = question(&path, &table);
                    return Ok(Followed::NeedsChoice { question, last_id });
                }
            };

            let review = Review::of_existing(choice, last_id);
            let copied = create_mirror(operator, &mirror, &agent, &mut log, review)?;
            lines.extend(describe(&copied));
        }

        let by = By::new(who, Did::AddSource, None);
        let source = name.clone();
        let file = path.clone();
        let entry = by.clone();
        operator.write(move |turn| {
            turn.follow_source(&source, &files::stored_path(&source), &named)?;
            let link = FollowedPath {
                named: named.clone(),
                target: file.clone(),
            };
            turn.remember_link_target(&source, &link)?;
            if !has_mirror && !is_forgotten {
                forgotten::note_newcomer(turn, &source)?;
            }
            turn.audit(&entry, &source, None, Some(&file))
        })?;
        if is_adopted {
            lines.extend(unblock(operator, name, &by)?);
        }

        lines.push(format!(
            "Applications can read the results from the table outbox in {}.",
            mirror.path.display()
        ));
        if !table.unknown_columns.is_empty() {
            lines.push(format!(
                "These columns are ignored: {}.",
                table.unknown_columns.join(", ").escape_debug()
            ));
        }
        let warnings = table
            .warnings
            .into_iter()
            .chain(location::warnings(Path::new(&path)));
        let text = with_warnings(lines.join("\n"), &path, warnings);
        Ok(Followed::Added(text))
    }
}

/// Tells the operator how many rows await a choice.
fn question(path: &str, table: &Description) -> String {
    let at_least = if table.rows == Description::ROWS_MAX {
        "at least "
    } else {
        ""
    };
    let rows = format!("{at_least}{}", words::count(table.rows, "row", "rows"));
    format!("{TABLE} in {path} already has {rows}")
}

/// The absolute path to store. Its links stay unresolved, so that a deployment can move one. Only
/// the part up to the last `..` is resolved, so that the path does not depend on a folder that it
/// merely passes through.
fn with_its_links(path: &Path) -> Option<String> {
    let stored = match path.ancestors().find(|start| start.ends_with("..")) {
        Some(start) => start
            .canonicalize()
            .ok()?
            .join(path.strip_prefix(start).ok()?),
        None => std::path::absolute(path).ok()?,
    };
    stored.into_os_string().into_string().ok()
}

/// Refuses a table whose rows could be missed or sent twice.
fn check_table(name: &str, path: &str, table: &Description) -> Result<(), Refusal> {
    let refuse = |kind, why: String| Err(Refusal::new(kind, format!("{path} {why}")));

    if !table.has_autoincrement {
        return refuse(
            Kind::BadData,
            format!("{NO_AUTOINCREMENT}. `onceward schema --follow` prints the table"),
        );
    }

    if let Some(former) = table
        .former_source
        .as_ref()
        .filter(|former| *former != name)
    {
        return refuse(
            Kind::Conflict,
            format!(
                "was added as the source {former:?}. Use that name again, because keys are deduplicated per source"
            ),
        );
    }

    if let Some(outbox) = &table.abandoned_outbox {
        return refuse(
            Kind::TryAgain,
            format!(
                "has rows in its table {outbox} that the agent has not ingested. Let the application write only to {TABLE}, wait until `onceward source list` shows nothing queued, and try again"
            ),
        );
    }

    if descriptors::is_marked_elsewhere(Path::new(path)) {
        return refuse(
            Kind::Conflict,
            "is followed by another agent, and both would send each message. Remove the source there first"
                .into(),
        );
    }

    Ok(())
}

pub(super) const NO_AUTOINCREMENT: &str = "has no AUTOINCREMENT on onceward_log.id, so rows deleted before they are read can go unnoticed";

/// Creates the mirror. It appears with the operator's choice applied to every existing row, or not
/// at all.
fn create_mirror(
    operator: &Operator,
    mirror: &Source,
    agent: &str,
    log: &mut SqliteLog,
    review: Review,
) -> Result<Copied, Refusal> {
    let rules = CopyRules::read(&*operator.read()?, &operator.settings)?;

    let mut total = Copied::default();
    Mirror::create(mirror, agent, review, |mirror| {
        while !total.has_passed_existing {
            total.add(mirror.copy_page(log, &rules)?);
        }
        // The response to this request has the counts.
        mirror.dismiss_missed()
    })
    .map_err(with_advice)?;
    Ok(total)
}

fn describe(copied: &Copied) -> Option<String> {
    let counts = [
        (copied.queued, "queued unless their keys are known"),
        (copied.held, "on hold (see `onceward queue --state HELD`)"),
        (copied.skipped, "skipped"),
        (copied.too_old, "skipped as older than the retained keys"),
    ];
    let counts = Vec::from_iter(
        counts
            .iter()
            .filter(|(count, _)| *count > 0)
            .map(|(count, what)| format!("{count} {what}")),
    );
    (!counts.is_empty()).then(|| format!("Existing messages: {}.", counts.join(", ")))
}

fn with_advice(error: DbError) -> Refusal {
    let advice = match error {
        DbError::NotPermitted(_) => {
            ". The agent's user needs read access to the database and its directory. After adding it to a group, restart the agent"
        }
        _ => "",
    };

    Refusal::from(error).with_advice(advice)
}

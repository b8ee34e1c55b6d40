//! `source` and `migrate`, which manage the outboxes in applications' databases.

use std::io::IsTerminal;
use std::path::{Path, PathBuf};

use clap::ValueEnum;

use super::print::{self, errln, outln};
use super::reach::Context;
use super::status::print_sources;
use super::{input, lockout};
use crate::base::clock;
use crate::config::SourceSettings;
use crate::jobs::RemoveJob;
use crate::operations::sources::follow::Followed;
use crate::operations::sources::forgotten::CheckSourceName;
use crate::operations::{
    AddSource, FollowSource, ImportKeys, Kind, ListSources, Migrate, MigrationScript, Reassign,
    Refusal, RemoveSource,
};
use crate::store::outbox::follow::Existing;
use crate::store::outbox::shared::SharingAgent;

/// What to do with outboxes.
#[derive(clap::Subcommand)]
pub(super) enum Source {
    /// Start sending from an application's SQLite database
    #[command(after_help = "Example:\n  onceward source add shop /srv/shop/shop.db --follow")]
    Add {
        /// Name of the source; it cannot be changed later
        name: String,
        /// The application's database
        file: PathBuf,
        /// Only read the application's table onceward_log. Without this, the agent creates outbox
        /// tables in the file, and writes to them
        #[arg(long, conflicts_with = "table")]
        follow: bool,
        /// What to do with the rows that onceward_log already has [default: ask]
        #[arg(long, value_name = "CHOICE", requires = "follow")]
        existing: Option<Existing>,
        /// Name of the outbox table, and prefix of Onceward's other tables [default: outbox]
        #[arg(long, value_name = "NAME")]
        table: Option<String>,
    },
    /// List the outboxes
    List {
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Take over the messages of a permanently lost agent in a shared PostgreSQL outbox
    Reassign(Reassign),
    /// Copy a source's deduplication keys to the PostgreSQL outbox that replaces it
    ImportKeys(ImportKeys),
    /// Stop reading an outbox or watching a job. The database file is not changed
    Remove {
        #[command(flatten)]
        source: RemoveSource,
        /// Remove a job (from `enqueue --job` or `send --job`) instead of an outbox
        #[arg(long)]
        job: bool,
        /// With --job: do not ask
        #[arg(long, requires = "job")]
        yes: bool,
    },
}

pub(super) fn run(context: &Context, what: Source) -> Result<(), Refusal> {
    match what {
        Source::Add {
            name,
            file,
            follow: is_followed,
            existing,
            table,
        } => {
            if let Some(advice) = SourceSettings::advice_for_mysql(&file.to_string_lossy()) {
                return Err(Refusal::not_found(format!("this URL {advice}")));
            }

            // The agent runs in a different working directory.
            let path = std::path::absolute(&file).map_err(|error| {
                Refusal::new(Kind::Usage, format!("{}: {error}", file.display()))
            })?;

            let added = if is_followed {
                let request = FollowSource {
                    name,
                    path: path.clone(),
                    existing,
                    last_id: None,
                };
                follow(context, request)
            } else {
                let path = path.clone();
                context.ask(&AddSource { name, path, table })
            };
            let text = added.map_err(|refusal| explain_private_tmp(refusal, &path))?;
            outln!("{text}");
            if is_followed {
                lockout::warn_of_followed(&path);
            }
            if let Some(note) = resolved_path_note(&file, is_followed) {
                errln!("Note: {note}.");
            }

            // An agent whose own state is temporary is not the service.
            if is_temporary(&path) && !is_temporary(&context.settings.agent.state_dir) {
                errln!("Warning: {PRIVATE_TMP}.");
            }
        }
        Source::Remove {
            source, job: false, ..
        } => outln!("{}", context.ask(&source)?),
        Source::Remove { source, yes, .. } => remove_job(context, source.name, yes)?,
        Source::Reassign(request) => outln!("{}", context.ask(&request)?),
        Source::ImportKeys(request) => outln!("{}", context.ask(&request)?),
        Source::List { json } => list(context, json)?,
    }
    Ok(())
}

/// A note if the registered path may have lost a link that a deployment moves. The working directory
/// has its links resolved, and `sudo` drops `PWD`, so every relative path gets one.
fn resolved_path_note(given: &Path, is_followed: bool) -> Option<String> {
    if !is_followed {
        let real = given.canonicalize().ok().filter(|real| real != given)?;
        return Some(format!(
            "the resolved path {} will not follow a link such as `current`. If the file moves, run `onceward source remove`, and add it again under the same name",
            real.display()
        ));
    }

    let folder = match given.ancestors().find(|start| start.ends_with("..")) {
        Some(start) => start.canonicalize().ok()?,
        None if given.is_relative() => std::env::current_dir().ok()?,
        None => return None,
    };
    Some(format!(
        "the resolved path begins with {}, and will not follow a link to that folder, such as `current`. \
         If your application uses such a link, repeat this command now with the application's own full path",
        folder.display()
    ))
}

const PRIVATE_TMP: &str = "onceward.service has its own /tmp and /var/tmp, so it cannot see an \
                           application's files there. Keep the database elsewhere, such as in /srv";

/// Whether the path names, or leads to, a folder that the unit's `PrivateTmp=` replaces.
fn is_temporary(path: &Path) -> bool {
    let is_inside = |path: &Path| path.starts_with("/tmp") || path.starts_with("/var/tmp");
    is_inside(path) || path.canonicalize().is_ok_and(|real| is_inside(&real))
}

/// Says why the agent has not found a temporary file. Only the command can tell whether it exists.
fn explain_private_tmp(refusal: Refusal, path: &Path) -> Refusal {
    let shown = path.display().to_string();
    let is_not_found = refusal.kind == Kind::NotFound && refusal.field.as_ref() == Some(&shown);
    if !is_not_found || !is_temporary(path) {
        return refusal;
    }

    let text = match path.try_exists() {
        Ok(false) => format!("{}. Note that {PRIVATE_TMP}", refusal.text),
        Ok(true) | Err(_) => PRIVATE_TMP.to_owned(),
    };
    Refusal { text, ..refusal }
}

/// Adds a followed source. If its table already has rows, asks what to do with them, and repeats
/// the request with the answer.
fn follow(context: &Context, mut request: FollowSource) -> Result<String, Refusal> {
    const CHOICES: &str =
        "skip (never send them), hold (review them) or send (nothing has sent them yet)";

    confirm_name(context, &request)?;
    loop {
        let (question, last_id) = match context.ask(&request)? {
            Followed::Added(text) => return Ok(text),
            Followed::NeedsChoice { question, last_id } => (question, last_id),
        };
        if !std::io::stdin().is_terminal() {
            return Err(Refusal::new(
                Kind::Usage,
                format!("{question}. Add --existing with {CHOICES}"),
            ));
        }

        errln!("{question}.\nType {CHOICES}:");
        let mut line = String::new();
        std::io::stdin().read_line(&mut line)?;
        let choice = Existing::from_str(line.trim(), true)
            .map_err(|_| Refusal::new(Kind::No, "the source was not added"))?;

        request.existing = Some(choice);
        request.last_id = Some(last_id);
    }
}

/// Warns if the name does not fit a forgotten source, and asks on a terminal.
fn confirm_name(context: &Context, request: &FollowSource) -> Result<(), Refusal> {
    let name = request.name.clone();
    match context.ask(&CheckSourceName { name }) {
        Ok(Some(warning)) => input::confirm_on_terminal(&warning, false),
        // The next request reports an error.
        Ok(None) | Err(_) => Ok(()),
    }
}

fn list(context: &Context, json: bool) -> Result<(), Refusal> {
    let sources = context.ask(&ListSources {})?;
    if json {
        return print::json(&sources);
    }

    print_sources(&sources);

    for source in sources.iter().filter(|source| !source.agents.is_empty()) {
        outln!("\nAgents that share {}:", source.name);
        print::table(
            &["AGENT", "SEEN", "HAS", "OLDEST", "VERSION"],
            source.agents.iter().map(agent_row),
        );
    }
    Ok(())
}

/// The age at which a heartbeat's lease expires. A clean stop backdates the heartbeat by this much.
const INACTIVE_AFTER_MS: i64 = 25_000;

fn agent_row(agent: &SharingAgent) -> Vec<String> {
    let id = if agent.is_this {
        format!("{} (this one)", agent.id)
    } else {
        agent.id.clone()
    };
    let seen = match agent.seen_at_ms {
        None => "unregistered".to_owned(),
        Some(at_ms) if clock::wall_ms() - at_ms < INACTIVE_AFTER_MS => print::ago(at_ms),
        Some(at_ms) => format!("{} (stopped or disconnected)", print::ago(at_ms)),
    };

    vec![
        id,
        seen,
        agent.holds.to_string(),
        agent.since_ms.map(print::ago).unwrap_or_default(),
        agent.version.clone(),
    ]
}

#[derive(clap::Args)]
pub(super) struct MigrateArgs {
    #[command(flatten)]
    request: Migrate,
    /// Print the SQL statements instead of running them
    #[arg(long)]
    sql: bool,
}

/// Runs `migrate`. The exit code is that of the first source that failed.
pub(super) fn migrate(context: &Context, args: MigrateArgs) -> Result<(), Refusal> {
    if args.sql {
        print::document(&context.ask(&MigrationScript(args.request))?);
        return Ok(());
    }

    let mut outcome = Ok(());
    for result in context.ask(&args.request)? {
        match result {
            Ok(line) => outln!("{line}"),
            Err(refusal) => {
                errln!("onceward: {}", refusal.text);
                outcome = outcome.and(Err(Refusal::new(refusal.kind, "")));
            }
        }
    }
    outcome
}

fn remove_job(context: &Context, name: String, yes: bool) -> Result<(), Refusal> {
    let mut request = RemoveJob { name, yes: false };
    let text = match context.ask(&request) {
        Err(question) if question.field.as_deref() == Some("yes") => {
            super::input::confirm(&question.text, yes)?;
            request.yes = true;
            context.ask(&request)?
        }
        answer => answer?,
    };
    outln!("{text}");
    Ok(())
}

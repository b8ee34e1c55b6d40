//! `backup`, `restore`, `adopt`, `migrate`, `source` and `purge`.

use std::io::IsTerminal;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use clap::ValueEnum;

use super::flow::source_row;
use super::print::{self, errln, outln};
use super::reach::Context;
use super::{input, offsite};
use crate::base::user;
use crate::config::Settings;
use crate::jobs::RemoveJob;
use crate::operations::sources::follow::Followed;
use crate::operations::text::words;
use crate::operations::{
    AddSourceTable, FollowSource, ImportKeys, Kind, ListSources, Migrate, MigrationScript, Purge,
    Reassign, Refusal, RemoveSource,
};
use crate::recovery::adopt::{AccountForPeriod, Adopt, AdoptMoved};
use crate::recovery::{backup, moving, restore, rotation};
use crate::service::problems::Recorder;
use crate::store::outbox::follow::Existing;
use crate::store::outbox::shared::SharingAgent;

/// What to do with outboxes.
#[derive(clap::Subcommand)]
pub enum Source {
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
    /// Copy the deduplication keys of a source into a PostgreSQL outbox, when an application moves
    /// there
    ImportKeys(ImportKeys),
    /// Stop reading an outbox, whose database file is not changed; or stop watching a job
    Remove {
        #[command(flatten)]
        source: RemoveSource,
        /// NAME is a retired job of `enqueue --job` or `send --job`
        #[arg(long)]
        job: bool,
    },
}

pub fn source(context: &Context, what: Source) -> Result<(), Refusal> {
    match what {
        Source::Add {
            name,
            file,
            follow: is_followed,
            existing,
            table,
        } => {
            // The agent runs in a different working directory.
            let path = std::path::absolute(&file).map_err(|error| {
                Refusal::new(Kind::Usage, format!("{}: {error}", file.display()))
            })?;
            match is_followed {
                true => follow(
                    context,
                    FollowSource {
                        name,
                        path,
                        existing,
                        last_id: None,
                    },
                )?,
                false => outln!("{}", context.ask(&AddSourceTable { name, path, table })?),
            }
        }
        Source::Remove { source, job: false } => outln!("{}", context.ask(&source)?),
        Source::Remove { source, job: true } => {
            outln!("{}", context.ask(&RemoveJob { name: source.name })?)
        }
        Source::Reassign(request) => outln!("{}", context.ask(&request)?),
        Source::ImportKeys(request) => outln!("{}", context.ask(&request)?),
        Source::List { json } => list(context, json)?,
    }
    Ok(())
}

fn follow(context: &Context, mut request: FollowSource) -> Result<(), Refusal> {
    const CHOICES: &str =
        "skip (never send them), hold (review them) or send (nothing has sent them yet)";
    loop {
        let (question, last_id) = match context.ask(&request)? {
            Followed::Added(text) => {
                outln!("{text}");
                return Ok(());
            }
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
        (request.existing, request.last_id) = (Some(choice), Some(last_id));
    }
}

fn list(context: &Context, json: bool) -> Result<(), Refusal> {
    let sources = context.ask(&ListSources {})?;
    if json {
        return print::json(&sources);
    }
    print::table(
        &["OUTBOX", "STATE", "QUEUED", "LOCATION", "REASON"],
        sources.iter().map(source_row),
    );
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

fn agent_row(one: &SharingAgent) -> Vec<String> {
    let id = if one.is_this {
        format!("{} (this one)", one.id)
    } else {
        one.id.clone()
    };
    let seen = match one.seen_at_ms {
        None => "unregistered".to_owned(),
        Some(at_ms) if crate::base::clock::wall_ms() - at_ms < INACTIVE_AFTER_MS => {
            print::ago(at_ms)
        }
        Some(at_ms) => format!("{} (stopped or disconnected)", print::ago(at_ms)),
    };
    vec![
        id,
        seen,
        one.holds.to_string(),
        one.since_ms.map(print::ago).unwrap_or_default(),
        one.version.clone(),
    ]
}

#[derive(clap::Args)]
#[command(
    after_help = "Examples:\n  onceward backup --keep 7 /var/backups/onceward\n  onceward backup --offsite"
)]
pub struct BackupArgs {
    /// Backup directory; it must be new or empty, except with --keep
    #[arg(required_unless_present = "offsite")]
    folder: Option<PathBuf>,
    /// Store the databases, settings and secrets in the restic repository that restic.env, beside
    /// the settings, names
    #[arg(long, conflicts_with_all = ["folder", "keep", "is_final"])]
    offsite: bool,
    /// Create a dated backup inside the directory, and keep only the newest N of them
    #[arg(long, value_name = "N", value_parser = backups_to_keep)]
    keep: Option<NonZeroUsize>,
    /// Retire this server, and make the backup from which another one continues; stop the agent
    /// first
    #[arg(long = "final", conflicts_with = "keep")]
    is_final: bool,
}

#[derive(clap::Args)]
pub struct AdoptArgs {
    /// State that the data is from `backup --final`, and that no server has run from that backup.
    /// Nothing is put on hold
    #[arg(long)]
    moved: bool,
    /// State that nothing of the period that a restore has lost is left to repeat. New messages of
    /// lists and jobs are then no longer held
    #[arg(long, conflicts_with = "moved")]
    accounted: bool,
    /// Confirm --accounted
    #[arg(long, requires = "accounted")]
    yes: bool,
}

fn backups_to_keep(text: &str) -> Result<NonZeroUsize, &'static str> {
    text.parse()
        .map_err(|_| "must be a whole number of at least 1, because the new backup counts too")
}

#[derive(clap::Args)]
pub struct RestoreArgs {
    /// Backup directory
    #[arg(required_unless_present = "offsite")]
    folder: Option<PathBuf>,
    /// Restore the settings and databases from the restic repository that restic.env names: a
    /// branch's newest snapshot, or one by its id
    #[arg(long, value_name = "BRANCH", conflicts_with = "folder")]
    offsite: Option<Option<String>>,
    /// Merge another server's branch into this one's messages without asking
    #[arg(long, requires = "offsite")]
    yes: bool,
}

/// Bypasses the agent, so that root can save the backup anywhere.
pub fn backup(settings: &Path, args: &BackupArgs) -> Result<(), Refusal> {
    let (settings, _) = Settings::load_despite_mistakes(settings)?;
    let state_dir = &settings.agent.state_dir;
    let zone = &settings.agent.timezone;
    let Some(folder) = &args.folder else {
        return offsite::backup(&settings);
    };
    if args.is_final {
        moving::final_backup(state_dir, zone, folder)?;
        outln!(
            "This server is retired: it sends nothing, and outbox.db refuses new messages. Its final backup is in {}.\n\
             Restore that on the new server, and run `onceward adopt --moved` there. To call the move off, do the same here.",
            folder.display()
        );
        return Ok(());
    }
    let Some(keep) = args.keep else {
        backup::backup(state_dir, zone, folder)?;
        outln!("Backed up the databases to {}.", folder.display());
        return Ok(());
    };
    let rotated = rotation::rotate(state_dir, zone, folder, keep)?;
    outln!("Backed up the databases to {}.", rotated.created.display());
    for folder in &rotated.deleted {
        outln!("Deleted the older backup {}.", folder.display());
    }
    if rotated.unmanaged > 0 {
        let backups = words::count(rotated.unmanaged as u32, "backup was", "backups were");
        outln!(
            "{backups} changed, made on another server or made before a restore, and will not be deleted automatically."
        );
    }
    Ok(())
}

pub fn restore(settings: &Path, args: &RestoreArgs) -> Result<(), Refusal> {
    let settings = match &args.folder {
        Some(folder) => {
            let (settings, _) = Settings::load_despite_mistakes(settings)?;
            outln!(
                "{}",
                restore::run(&settings.agent.state_dir, folder)?.in_words(&settings.agent.timezone)
            );
            settings
        }
        None => offsite::restore(
            settings,
            args.offsite.as_ref().and_then(Option::as_deref),
            args.yes,
        )?,
    };
    user::become_owner_of(&settings.agent.state_dir)?;
    if let Err(error) = Recorder::record_restore(&settings) {
        log::warn!("the SQL views are incomplete until the next start: {error}");
    }
    Ok(())
}

/// Root does not expect to be denied a file.
pub fn explain_to_root(mut refusal: Refusal) -> Refusal {
    if user::is_root() && refusal.kind == Kind::NotPermitted {
        refusal.text += ". Root opens the state as the owner of state_dir, who must be able to reach it and must own its files";
    }
    refusal
}

pub fn purge(context: &Context) -> Result<(), Refusal> {
    let purged = context.ask(&Purge {})?;
    outln!(
        "Deleted the texts and numbers of {} messages, and the complete records of {} more.",
        purged.wiped,
        purged.forgotten
    );
    Ok(())
}

pub fn adopt(context: &Context, args: &AdoptArgs) -> Result<(), Refusal> {
    if args.accounted {
        return account_for_period(context, args.yes);
    }
    let adopted = if args.moved {
        context.ask(&AdoptMoved {})?
    } else {
        context.ask(&Adopt {})?
    };
    outln!("{}", adopted.text);
    for (name, why) in &adopted.left {
        errln!("{name}: {why}");
    }
    if adopted.left.is_empty() {
        Ok(())
    } else {
        Err(Refusal::new(Kind::TryAgain, ""))
    }
}

fn account_for_period(context: &Context, yes: bool) -> Result<(), Refusal> {
    let Some(period) = context.ask(&AccountForPeriod { dry_run: true })? else {
        outln!("No period is missing.");
        return Ok(());
    };
    let warning = format!(
        "A list that was sent {period}, and is uploaded again after this, reaches its customers twice. \
         So does a --job that has not run since the restore."
    );
    input::confirm(&warning, yes)?;
    context.ask(&AccountForPeriod { dry_run: false })?;
    outln!(
        "The period is accounted for. New messages of lists and jobs are no longer held. Those that are on hold stay on hold."
    );
    Ok(())
}

#[derive(clap::Args)]
pub struct MigrateArgs {
    #[command(flatten)]
    request: Migrate,
    /// Print the SQL statements instead of running them
    #[arg(long)]
    sql: bool,
}

/// Runs `migrate`. The exit code is that of the first source that failed.
pub fn migrate(context: &Context, args: MigrateArgs) -> Result<(), Refusal> {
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

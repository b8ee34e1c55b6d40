//! `backup` and `restore`. Both bypass the agent, and open the state themselves.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use super::offsite;
use super::print::{errln, outln};
use super::reach::load_despite_mistakes;
use crate::base::user;
use crate::config::{Settings, SettingsError};
use crate::operations::text::words;
use crate::operations::{Kind, Refusal};
use crate::recovery::offsite::{compare, store};
use crate::recovery::{backup, moving, restore, rotation};
use crate::service::loss;
use crate::service::offsite::ENVIRONMENT_FILE;
use crate::service::problems::Recorder;

#[derive(clap::Args)]
#[command(
    after_help = "Examples:\n  onceward backup --keep 7 /var/backups/onceward\n  onceward backup --offsite"
)]
pub(super) struct BackupArgs {
    /// Backup directory; it must be new or empty, except with --keep
    #[arg(required_unless_present = "offsite")]
    folder: Option<PathBuf>,
    /// Store the databases, settings and secrets in the restic repository named in restic.env, next
    /// to the settings file
    #[arg(long, conflicts_with_all = ["folder", "keep", "is_final"])]
    offsite: bool,
    /// Store nothing, but suspend sending if a snapshot shows that this machine was reverted or
    /// replaced; run it before the agent starts
    #[arg(long, requires = "offsite", conflicts_with_all = ["folder", "keep", "is_final"])]
    compare: bool,
    /// Create a dated backup inside the directory, and keep only the newest N of them
    #[arg(long, value_name = "N", value_parser = backups_to_keep)]
    keep: Option<NonZeroUsize>,
    /// Retire this server and make a final backup for its replacement; stop the agent
    /// first
    #[arg(long = "final", conflicts_with = "keep")]
    is_final: bool,
}

fn backups_to_keep(text: &str) -> Result<NonZeroUsize, &'static str> {
    text.parse()
        .map_err(|_| "must be a whole number of at least 1, because the new backup counts too")
}

#[derive(clap::Args)]
pub(super) struct RestoreArgs {
    /// Backup directory
    #[arg(required_unless_present = "offsite")]
    folder: Option<PathBuf>,
    /// Restore the settings and databases from the restic repository named in restic.env. Give a
    /// branch for its newest snapshot, or a snapshot ID
    #[arg(long, value_name = "BRANCH", conflicts_with = "folder")]
    offsite: Option<Option<String>>,
    /// Merge another server's backup with this server's messages without asking
    #[arg(long, requires = "offsite")]
    yes: bool,
}

/// Runs `backup`. It bypasses the agent, so that root can save the backup anywhere.
pub(super) fn backup(settings: &Path, args: &BackupArgs) -> Result<(), Refusal> {
    let (settings, _) = load_despite_mistakes(settings)?;
    let state_dir = &settings.agent.state_dir;
    let zone = &settings.agent.timezone;

    if args.compare {
        return compare::run(&settings, &|line| outln!("{line}"));
    }
    let Some(folder) = &args.folder else {
        return store::run(&settings, &|line| outln!("{line}"));
    };

    if args.is_final {
        let warning = moving::final_backup(state_dir, zone, folder)?;
        outln!(
            "This server is retired: it sends nothing, and outbox.db refuses new messages. Its final backup is in {}.\n\
             Restore that on the new server, and run `onceward adopt --moved` there. To cancel the move, do the same here.",
            folder.display()
        );
        warn(warning);
        return Ok(());
    }

    let Some(keep) = args.keep else {
        let warning = backup::backup(state_dir, zone, folder)?;
        outln!("Backed up the databases to {}.", folder.display());
        warn(warning);
        return Ok(());
    };

    let rotated = rotation::rotate(state_dir, zone, folder, keep)?;
    let created = rotated.created.display();
    if rotated.damage.is_some() {
        outln!("The backup is damaged. It was kept as {created}, and displaces no sound one.");
    } else {
        outln!("Backed up the databases to {created}.");
    }
    for folder in &rotated.deleted {
        outln!("Deleted the older backup {}.", folder.display());
    }
    if rotated.unmanaged > 0 {
        let backups = words::count(rotated.unmanaged as u32, "backup was", "backups were");
        outln!(
            "{backups} changed or made by an unrelated agent, and will not be deleted automatically."
        );
    }
    rotated.damage.map_or(Ok(()), Err)
}

fn warn(warning: Option<String>) {
    if let Some(warning) = warning {
        errln!("Warning: {warning}");
    }
}

pub(super) fn restore(settings: &Path, args: &RestoreArgs) -> Result<(), Refusal> {
    // Restored settings can name another state, such as the live one during a drill.
    let before = Settings::load_despite_mistakes(settings);

    restore_and_record(settings, args).map_err(|mut refusal| {
        // A state that cannot be opened cannot send either.
        let suspended = before.map(|(settings, _)| restore::suspend_if_new(&settings.agent.state_dir));
        if let Ok(Ok(true)) = suspended {
            refusal.text += "\nThese databases are new, so nothing is sent until a restore has succeeded. If there is nothing to restore, run `onceward adopt`.";
        }
        refusal
    })
}

fn restore_and_record(settings: &Path, args: &RestoreArgs) -> Result<(), Refusal> {
    let settings = match &args.folder {
        Some(folder) => {
            let (settings, _) = load_despite_mistakes(settings)?;
            let restored = restore::from_folder(&settings, folder)?;
            outln!("{}", restored.in_words(&settings.agent.timezone));
            settings
        }
        None => {
            let branch = args.offsite.as_ref().and_then(Option::as_deref);
            offsite::restore(settings, branch, args.yes)?
        }
    };

    user::become_owner_of(&settings.agent.state_dir)?;
    if let Err(error) = Recorder::record_restore(&settings) {
        log::warn!("the SQL views are incomplete until the next start: {error}");
    }
    Ok(())
}

/// Explains a permission error to root, who does not expect one.
pub(super) fn explain_to_root(mut refusal: Refusal) -> Refusal {
    if user::is_root() && refusal.kind == Kind::NotPermitted {
        refusal.text += ". When run as root, this command switches to the owner of state_dir, who needs access to that directory and must own its files";
    }
    refusal
}

/// Adds the way back to an error about a lost database, or about the settings of a lost server.
pub(super) fn explain_loss(refusal: &mut Refusal, settings: &Path) {
    // Root looks into the state only as its owner.
    if loss::own_files::may_be_named_in(&refusal.text) {
        let settings = Settings::salvage(settings);
        if user::become_owner_of(&settings.agent.state_dir).is_ok() {
            loss::explain(&mut refusal.text, &settings);
        }
    }
}

/// The refusal for settings that cannot be loaded. If they are missing, `init` alone would begin a
/// branch without the opt-outs and keys of a lost one. Nothing need be left of that branch on this
/// machine, so the restore is always named.
pub(super) fn explain_settings(error: SettingsError) -> Refusal {
    let SettingsError::Missing(path) = &error else {
        return error.into();
    };

    Refusal::not_found(format!(
        "{error}\nIf this server replaces another, or its settings were lost, do not run `init`. {}",
        how_to_restore_settings(path)
    ))
}

/// The sentences that say how to get lost settings back.
pub(super) fn how_to_restore_settings(settings: &Path) -> String {
    let restore = loss::command(settings, "restore --offsite");
    let environment = settings.with_file_name(ENVIRONMENT_FILE);
    if environment.exists() {
        return format!("The off-site copy has the settings: `{restore}`");
    }

    format!(
        "Put your saved {} back, and run `{restore}`. Without an off-site copy, put your own copy of the settings back",
        environment.display()
    )
}

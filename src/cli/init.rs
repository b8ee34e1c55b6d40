//! `init`: creates a settings file and both databases. Existing files are kept.

use std::fs::{OpenOptions, Permissions};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use clap::builder::{PossibleValuesParser, TypedValueParser};

use super::data::how_to_restore_settings;
use super::print::{errln, outln};
use crate::base::storage;
use crate::base::text::shell;
use crate::config::{DEFAULT_PATH, Preset, Settings};
use crate::operations::health::volumes;
pub(super) use crate::operations::maintenance::init::make_folder;
use crate::operations::maintenance::init::{self, Made, Owner, cannot};
use crate::operations::{Kind, Refusal};
use crate::service::loss::{Backups, LOST_OUTBOX, WRITTEN_OUTBOXES};
use crate::store::db::Use;
use crate::store::db::migrate::{INBOX, OUTBOX};
use crate::store::inbox;
use crate::store::inbox::identity::forgotten;
use crate::store::inbox::recovery::progress;
use crate::store::outbox::follow::files;
use crate::store::outbox::sqlite;

#[derive(clap::Args)]
#[command(after_help = "\
By default, the settings file is /etc/onceward/onceward.toml and the databases are in /var/lib/onceward. If --config or \
ONCEWARD_CONFIG names another settings file, new files are created in its directory. Existing files are never overwritten.")]
pub(super) struct Args {
    /// Create all files in this directory, for example to try Onceward out
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Write the settings for this vendor [default: bizppurio]
    #[arg(long, value_name = "NAME", value_parser = presets())]
    vendor: Option<Preset>,
}

fn presets() -> impl TypedValueParser<Value = Preset> {
    PossibleValuesParser::new(Preset::all().map(|preset| preset.name)).try_map(|name| {
        Preset::all()
            .find(|preset| preset.name == name)
            .ok_or("unknown vendor")
    })
}

pub(super) fn run(config: &Path, args: &Args) -> Result<(), Refusal> {
    let config = match &args.dir {
        Some(dir) => dir.join("onceward.toml"),
        None => config.to_owned(),
    };
    let config = std::path::absolute(&config).map_err(|error| cannot(&config, &error))?;
    let folder = config.parent().unwrap_or(Path::new("/"));
    make_folder(folder, 0o755)?;

    let preset = args.vendor.clone().unwrap_or_default();
    let writes_settings = !config.exists();
    let mut samples = Vec::new();
    if writes_settings {
        let mut write_sample = |path: PathBuf, mode, text: &str| -> Result<(), Refusal> {
            let is_new = write_new(&path, mode, text)?;
            print_file(&path, is_new);
            samples.extend(is_new.then_some(path));
            Ok(())
        };
        write_sample(config.clone(), 0o644, &preset.settings_for(&config))?;
        for name in preset.secrets {
            write_sample(folder.join(name), 0o600, Preset::SECRET)?;
        }
    } else {
        print_file(&config, false);
    }

    let settings = Settings::load(&config)?;
    if let Some(preset) = &args.vendor {
        require_vendor(&settings, preset.name)?;
    }

    let state_dir = &settings.agent.state_dir;
    let initialised = init::init_with(Owner::of(&settings), &settings)?;
    let made = initialised.made;
    print_file(&sqlite::own_path(state_dir), made.outbox);
    print_file(&inbox::path(state_dir), made.inbox);
    print_place(&settings, writes_settings && Preset::lacks_system_zone());

    let errors = [
        Settings::load_strictly(&config).err(),
        volumes::state_error(&settings),
    ];
    for error in errors.into_iter().flatten() {
        errln!("\nThe agent will not start until you correct this:\n{error}.");
    }
    if let Some(warning) = volumes::witness_warning(&settings) {
        errln!("\nWarning: {warning}.");
    }
    if let Some(obstacle) = &initialised.obstacle {
        errln!("\nWarning: {obstacle}");
    }
    for secret in &initialised.unowned_secrets {
        outln!(
            "\n{} keeps its owner, because it is outside {} or is a link. To let the agent read it: sudo chown --reference={} {}",
            secret.display(),
            folder.display(),
            shell::path(state_dir),
            shell::path(secret)
        );
    }

    let has_survivor = !made.inbox || !made.outbox || !files::all(state_dir).is_empty();
    let has_past = has_survivor || initialised.had_witness;
    if has_past {
        explain_loss(made, has_survivor, &settings);
    }

    let start = if config != Path::new(DEFAULT_PATH) {
        format!("onceward --config {} run", shell::path(&config))
    } else if storage::is_in_container() {
        "onceward run".to_owned()
    } else {
        "sudo systemctl enable --now onceward".to_owned()
    };
    if writes_settings {
        outln!(
            "\nTo send real messages, enter your vendor account in {} and replace or remove the mock vendor's url. To start the agent: {start}",
            config.display()
        );
    } else {
        outln!("\nTo start the agent: {start}");
    }
    if has_past && made.inbox {
        let restore = Backups::of(&settings).first_command();
        outln!("Do that only if there is no backup. Otherwise, run this now: {restore}");
    }
    if writes_settings && !made.inbox && is_used(state_dir) {
        warn_of_lost_settings(&config, state_dir, &samples);
    }
    Ok(())
}

fn print_place(settings: &Settings, is_fallback_zone: bool) {
    let agent = &settings.agent;
    let remark = if is_fallback_zone {
        " (only a fallback, because this system's zone names no place)"
    } else {
        ""
    };
    outln!("\nTime zone of send times: {}{remark}", agent.zone_name());

    if settings.lacks_region() {
        outln!("Region of phone numbers without a country code: not set");
        return;
    }

    let remark = if agent.has_region {
        ""
    } else {
        " (the default)"
    };
    outln!(
        "Region of phone numbers without a country code: {}{remark}",
        agent.region
    );
    outln!(
        "If your customers are elsewhere, set timezone and region under [agent] before you start the agent."
    );
}

/// Whether the databases have had a message or an opt-out. One that cannot be read counts as used.
fn is_used(state_dir: &Path) -> bool {
    let is_fresh = || -> Result<bool, Refusal> {
        let inbox = INBOX.open(&inbox::path(state_dir), Use::Reading)?;
        let outbox = OUTBOX.open(&sqlite::own_path(state_dir), Use::Reading)?;
        Ok(progress::is_fresh(&inbox)? && sqlite::progress::is_fresh(&outbox)?)
    };
    !is_fresh().unwrap_or(false)
}

/// The samples go first, so that no off-site run stores them as the newest snapshot.
fn warn_of_lost_settings(config: &Path, state_dir: &Path, samples: &[PathBuf]) {
    let samples = samples.iter().map(|path| shell::path(path));
    errln!(
        "\nWarning: the databases in {} have been used, but the new settings are only a sample. Jobs that are \
         written again with other keys would repeat their messages.\n\
         If the settings were lost, do not start the agent. Delete what was just created: {}\n{}.",
        state_dir.display(),
        Vec::from_iter(samples).join(" "),
        how_to_restore_settings(config)
    );
}

/// Says what to do if the new databases replace lost ones.
fn explain_loss(made: Made, has_survivor: bool, settings: &Settings) {
    let state_dir = &settings.agent.state_dir;

    if made.inbox {
        let lost = if made.outbox {
            "its databases are"
        } else {
            "its inbox.db is"
        };
        errln!(
            "\nWarning: an agent has used {} before, and {lost} gone. Messages that it already sent could be \
             sent again. If a disk or volume is not mounted, mount it.\n\
             If there is a backup, do not start the agent yet. {}.",
            state_dir.display(),
            Backups::of(settings).steps().join(". ")
        );

        outln!(
            "\nWithout a backup, the applications must be added again, or nothing of theirs is sent."
        );
        for mirror in files::all(state_dir) {
            outln!(
                "Run `{}`, where FILE is that application's database.",
                forgotten::command(&mirror.name)
            );
        }
        if has_survivor {
            outln!("{WRITTEN_OUTBOXES}");
        } else {
            outln!(
                "Use `onceward source add` with their old names. For a followed table, add `--follow --existing hold`."
            );
        }
        outln!(
            "Finally, run `onceward adopt` to put unfinished messages on hold and start sending new ones."
        );
    }

    if made.outbox {
        let opt_outs = if made.inbox {
            "Without a backup, all opt-outs are lost. Add them with `onceward suppress add` before you start the agent."
        } else {
            "At its next start, the agent restores the opt-outs from inbox.db. Check them with `onceward suppress list`."
        };
        outln!("\n{LOST_OUTBOX}\n{opt_outs}");
    }
}

/// Fails unless the settings have a destination for this vendor. Existing settings are never
/// rewritten, so `--vendor` must not appear to have changed them.
fn require_vendor(settings: &Settings, name: &str) -> Result<(), Refusal> {
    if settings
        .destinations
        .iter()
        .any(|destination| destination.name == name || destination.type_name == name)
    {
        return Ok(());
    }

    let text = format!(
        "{} exists and has no destination for {name}. Add one as described in docs/administrators/vendors.md, or move the file away and run this command again.",
        settings.file.display()
    );
    Err(Refusal::new(Kind::CannotCreate, text))
}

fn print_file(path: &Path, is_new: bool) {
    let verb = if is_new { "created" } else { "kept" };
    outln!("{} {}", verb, path.display());
}

/// Creates and syncs a file. Returns false if it already exists.
pub(super) fn write_new(path: &Path, mode: u32, text: &str) -> Result<bool, Refusal> {
    let write = || {
        let mut file = OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(mode)
            .open(path)?;
        // Root's umask must not hide the settings from the service.
        file.set_permissions(Permissions::from_mode(mode))?;
        file.write_all(text.as_bytes())?;
        file.sync_all()
    };

    match write() {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(false),
        Err(error) => Err(cannot(path, &error)),
    }
}

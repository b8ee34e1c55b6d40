//! Runs restic, which does all encryption and transport. It is tested with releases 0.14 and 0.18.
//!
//! Locks of dead processes are removed. Another server's lock counts as dead after 30 minutes.
//! Pruning removes all unused data, and fails while an expired snapshot is still listed.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use jiff::Timestamp;

use super::environment::Environment;
use super::restic_output::{self as output, Reach, cannot_start};
use super::snapshots::{Label, Snapshot, Snapshots, TAG};
use super::watch;
use super::workspace::Workspace;
use crate::operations::{Kind, Refusal};

/// The oldest supported release. Earlier ones neither split tags at commas nor prune all unused
/// data.
const VERSION_MIN: (u32, u32) = (0, 12);
/// The timeout of the first contact. Recent releases retry a wrong key or address for a quarter of
/// an hour.
const CONTACT_TIMEOUT: Duration = Duration::from_secs(45);

const LIST: [&str; 5] = ["snapshots", "--json", "--no-lock", "--tag", TAG];

pub(super) struct Restic(pub(super) Environment);

/// Why one attempt to list the snapshots has failed.
pub(super) struct Failure {
    pub(super) refusal: Refusal,
    pub(super) reach: Reach,
}

/// Whether a read keeps other branches from pruning meanwhile. A restore must not wait for the lock
/// of a dead server.
#[derive(Clone, Copy)]
pub(super) enum Locking {
    Shared,
    None,
}

/// Whether to use restic's cache. It saves a download for each snapshot in a list, but also keeps a
/// damaged one.
#[derive(Clone, Copy)]
pub(super) enum Cache {
    Use,
    Bypass,
}

impl Restic {
    /// Checks restic's version and the connection, and lists the snapshots. [`Kind::NotFound`]
    /// means that there may be no repository.
    pub(super) fn open(&self, cache: Cache) -> Result<Snapshots, Refusal> {
        let (text, _) = self.run(&["version"], None)?;
        if let Some((major, minor)) = output::version(&text)
            && (major, minor) < VERSION_MIN
        {
            return Err(Refusal::unavailable(format!(
                "restic {major}.{minor} is too old. Install 0.14 or later"
            )));
        }

        if self.0.folder().is_none() {
            self.make_contact()?;
        }
        self.snapshots(cache)
    }

    /// Checks that the repository responds. It reads the smallest file, so that the timeout can be
    /// short.
    fn make_contact(&self) -> Result<(), Refusal> {
        let arguments = ["cat", "config", "--no-lock", "--no-cache"];
        let deadline = Instant::now() + CONTACT_TIMEOUT;
        let lacks_bucket = |errors: &str| errors.contains(output::NO_BUCKET);

        let ended = watch::run(self.command(&arguments), deadline, lacks_bucket)?;
        if ended.has_succeeded {
            return Ok(());
        }
        Err(self.cannot_open(&ended.errors))
    }

    fn cannot_open(&self, errors: &str) -> Refusal {
        output::refusal(
            "restic cannot open the repository",
            &self.0.redact(errors),
            "it is not responding",
        )
    }

    /// Lists the snapshots, and writes nothing to the repository.
    pub(super) fn snapshots(&self, cache: Cache) -> Result<Snapshots, Refusal> {
        let mut arguments = Vec::from(LIST);
        if matches!(cache, Cache::Bypass) {
            arguments.push("--no-cache");
        }

        let (json, warnings) = self.run(&arguments, None)?;
        self.read_list(&json, &warnings)
    }

    /// One attempt to list the snapshots. It ends restic's own retries, whose delays soon grow
    /// longer than the time that is left.
    pub(super) fn snapshots_by(&self, deadline: Instant) -> Result<Snapshots, Failure> {
        let ended = watch::run(self.command(&LIST), deadline, output::is_retrying);
        let ended = ended.map_err(|refusal| Failure {
            refusal,
            reach: Reach::Refused,
        })?;
        let errors = output::without_json(&ended.errors);

        let listed = if ended.has_succeeded {
            self.read_list(&ended.output, &errors)
        } else {
            Err(self.cannot_open(&errors))
        };
        listed.map_err(|refusal| Failure {
            reach: match refusal.kind {
                Kind::BadData => Reach::Refused,
                _ => output::reach(&errors, &self.0.repository),
            },
            refusal,
        })
    }

    /// restic prints an empty or partial list, and exits with 0, if it cannot get the whole one.
    fn read_list(&self, json: &str, warnings: &str) -> Result<Snapshots, Refusal> {
        let unreadable = output::unreadable(warnings).map_err(|line| {
            let what = "restic cannot list the snapshots";
            let refusal = output::refusal(what, &self.0.redact(line), "");
            Refusal::unavailable(refusal.text)
        })?;
        Snapshots::parse(json, unreadable)
    }

    /// Reads one file of a snapshot, without a lock.
    pub(super) fn read_file(&self, snapshot: &Snapshot, path: &str) -> Result<String, Refusal> {
        let (text, _) = self.run(&["dump", "--no-lock", &snapshot.id, path], None)?;
        Ok(text)
    }

    /// Creates the repository. restic refuses if it exists.
    pub(super) fn create(&self) -> Result<(), Refusal> {
        self.run(&["init"], None)?;
        self.require_one_creator()
    }

    /// Fails if the new repository has several keys. Servers that create one repository at the same
    /// time each leave a key, and only one of those opens it.
    pub(super) fn require_one_creator(&self) -> Result<(), Refusal> {
        let arguments = ["list", "keys", "--quiet", "--no-lock", "--no-cache"];
        let (keys, _) = self.run(&arguments, None)?;
        if keys.lines().count() > 1 {
            return Err(Refusal::unavailable(format!(
                "the new repository has several keys. {}",
                output::RACE
            )));
        }
        Ok(())
    }

    /// Whether the repository is a folder on the file system of the state or of the operating
    /// system, as it is when a mount is missing. Removable disks are mounted below `/run`, which is
    /// in memory.
    pub(super) fn is_on_local_disk(&self, state_dir: &Path) -> bool {
        let device = |path: &Path| {
            path.ancestors()
                .find_map(|path| path.metadata().ok())
                .map(|found| found.dev())
        };
        self.0.folder().is_some_and(|folder| {
            [state_dir, Path::new("/"), Path::new("/run")]
                .map(device)
                .contains(&device(folder))
        })
    }

    pub(super) fn store(
        &self,
        workspace: &Workspace,
        branch: &str,
        label: &Label,
        now_ms: i64,
    ) -> Result<(), Refusal> {
        let time = Timestamp::from_millisecond(now_ms)
            .unwrap_or_default()
            .strftime("%Y-%m-%d %H:%M:%S")
            .to_string();
        let arguments = [
            "backup",
            "--quiet",
            "--force",
            "--host",
            branch,
            "--time",
            &time,
            "--tag",
            &label.tags(),
            ".",
        ];
        self.run_unlocking(&arguments, Some(workspace))
    }

    /// Downloads a snapshot into the workspace: from the repository itself, never from restic's
    /// cache.
    pub(super) fn fetch(
        &self,
        snapshot: &Snapshot,
        workspace: &Workspace,
        locking: Locking,
    ) -> Result<(), Refusal> {
        let mut arguments = vec!["restore", "--no-cache", "--target", ".", &snapshot.id];
        if matches!(locking, Locking::None) {
            arguments.push("--no-lock");
        }
        self.run_unlocking(&arguments, Some(workspace))
    }

    pub(super) fn forget(&self, snapshots: &[&Snapshot]) -> Result<(), Refusal> {
        let mut arguments = vec!["forget", "--quiet"];
        arguments.extend(snapshots.iter().map(|snapshot| snapshot.id.as_str()));
        self.run_unlocking(&arguments, None)?;

        // Some releases exit with 0 although they could not delete.
        let listed = self.snapshots(Cache::Bypass)?;
        match snapshots
            .iter()
            .find(|snapshot| listed.find(&snapshot.id).is_some())
        {
            Some(kept) => Err(Refusal::unavailable(format!(
                "the repository still lists the expired snapshot {}. Give this server permission to delete snapshots",
                kept.short_id()
            ))),
            None => Ok(()),
        }
    }

    /// Deletes all unused data, because any of it may be an erased customer's.
    pub(super) fn prune(&self) -> Result<(), Refusal> {
        self.run_unlocking(&["prune", "--quiet", "--max-unused", "0"], None)
    }

    /// Runs a command, and retries it after `unlock` if the repository is locked. `unlock` removes
    /// only the locks of dead processes, and those that nobody has refreshed for half an hour.
    fn run_unlocking(
        &self,
        arguments: &[&str],
        workspace: Option<&Workspace>,
    ) -> Result<(), Refusal> {
        match self.run(arguments, workspace) {
            Err(refusal) if refusal.kind == Kind::TryAgain => {
                self.run(&["unlock"], None)?;
                self.run(arguments, workspace).map(drop)
            }
            result => result.map(drop),
        }
    }

    /// Runs a command, and returns its output and its warnings. [`Kind::TryAgain`] means that the
    /// repository is locked.
    fn run(
        &self,
        arguments: &[&str],
        workspace: Option<&Workspace>,
    ) -> Result<(String, String), Refusal> {
        let mut command = self.command(arguments);
        if let Some(workspace) = workspace {
            command
                .current_dir(workspace.contents())
                .env("TMPDIR", workspace.root());
        }

        let done = command.output().map_err(cannot_start)?;
        let errors = output::without_json(&String::from_utf8_lossy(&done.stderr));
        if done.status.success() {
            return Ok((String::from_utf8_lossy(&done.stdout).into_owned(), errors));
        }

        let what = format!("restic {} failed", arguments[0]);
        Err(output::refusal(
            &what,
            &self.0.redact(&errors),
            &done.status.to_string(),
        ))
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new("restic");
        command
            .args(arguments)
            .env_clear()
            .envs(&self.0.variables)
            .stdin(Stdio::null());
        command.env_remove("RESTIC_REPOSITORY_FILE");
        // It would hide the other branches, and this one after a move.
        command.env_remove("RESTIC_HOST");
        command.envs([
            ("RESTIC_REPOSITORY", self.0.repository.as_str()),
            ("TZ", "UTC"),
        ]);
        command
    }
}

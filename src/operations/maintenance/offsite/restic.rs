//! Runs restic, which does all encryption and transport. Everything here works with its release 0.14.

use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::{Command, Stdio};

use jiff::Timestamp;

use super::environment::Environment;
use super::snapshots::{Label, Snapshot, Snapshots, TAG};
use super::workspace::Workspace;
use crate::operations::{Kind, Refusal};

const ERROR_CHARS_MAX: usize = 400;

pub(super) struct Restic(pub(super) Environment);

/// Whether a read keeps other branches from pruning meanwhile. A restore must not wait for the lock of a dead server.
#[derive(Clone, Copy)]
pub(super) enum Locking {
    Shared,
    None,
}

/// restic's cache saves a download for each snapshot in a list, but also keeps a damaged one.
#[derive(Clone, Copy)]
pub(super) enum Cache {
    Use,
    Bypass,
}

impl Restic {
    /// Writes nothing to the repository. [`Kind::NotFound`] means that there may be none.
    pub(super) fn snapshots(&self, cache: Cache) -> Result<Snapshots, Refusal> {
        let mut arguments = vec!["snapshots", "--json", "--no-lock", "--tag", TAG];
        arguments.extend(matches!(cache, Cache::Bypass).then_some("--no-cache"));
        let (json, warnings) = self.run(&arguments, None)?;
        Snapshots::parse(&json, unreadable(&warnings))
    }

    /// restic refuses if the repository exists.
    pub(super) fn create(&self) -> Result<(), Refusal> {
        self.run(&["init"], None).map(drop)
    }

    /// Whether the repository is a folder on the file system of the state or of the operating system, as it is when a mount is missing.
    /// Removable disks are mounted below `/run`, which is in memory.
    pub(super) fn is_on_local_disk(&self, state_dir: &Path) -> bool {
        let device =
            |path: &Path| path.ancestors().find_map(|path| path.metadata().ok()).map(|found| found.dev());
        self.0.folder().is_some_and(|folder| {
            [state_dir, Path::new("/"), Path::new("/run")].map(device).contains(&device(folder))
        })
    }

    pub(super) fn store(
        &self,
        workspace: &Workspace,
        branch: &str,
        label: &Label,
        now_ms: i64,
    ) -> Result<(), Refusal> {
        let time =
            Timestamp::from_millisecond(now_ms).unwrap_or_default().strftime("%Y-%m-%d %H:%M:%S").to_string();
        let arguments =
            ["backup", "--quiet", "--force", "--host", branch, "--time", &time, "--tag", &label.tags(), "."];
        self.run_unlocking(&arguments, Some(workspace))
    }

    /// Reads from the repository itself, never from restic's cache.
    pub(super) fn fetch(
        &self,
        snapshot: &Snapshot,
        workspace: &Workspace,
        locking: Locking,
    ) -> Result<(), Refusal> {
        let mut arguments = vec!["restore", "--no-cache", "--target", ".", &snapshot.id];
        arguments.extend(matches!(locking, Locking::None).then_some("--no-lock"));
        self.run_unlocking(&arguments, Some(workspace))
    }

    pub(super) fn forget(&self, snapshots: &[&Snapshot]) -> Result<(), Refusal> {
        let ids = snapshots.iter().map(|snapshot| snapshot.id.as_str());
        self.run_unlocking(&Vec::from_iter(["forget", "--quiet"].into_iter().chain(ids)), None)
    }

    /// Leaves no unused data, because it may be an erased customer's.
    pub(super) fn prune(&self) -> Result<(), Refusal> {
        self.run_unlocking(&["prune", "--quiet", "--max-unused", "0"], None)
    }

    /// `unlock` removes only the locks of dead processes, and those that nobody has refreshed for half an hour.
    fn run_unlocking(&self, arguments: &[&str], workspace: Option<&Workspace>) -> Result<(), Refusal> {
        match self.run(arguments, workspace) {
            Err(refusal) if refusal.kind == Kind::TryAgain => {
                self.run(&["unlock"], None)?;
                self.run(arguments, workspace).map(drop)
            }
            result => result.map(drop),
        }
    }

    /// Returns the output and the warnings. [`Kind::TryAgain`] means that the repository is locked.
    fn run(&self, arguments: &[&str], workspace: Option<&Workspace>) -> Result<(String, String), Refusal> {
        let mut command = Command::new("restic");
        command.args(arguments).env_clear().envs(&self.0.variables).stdin(Stdio::null());
        command.env_remove("RESTIC_REPOSITORY_FILE");
        command.envs([("RESTIC_REPOSITORY", self.0.repository.as_str()), ("TZ", "UTC")]);
        if let Some(workspace) = workspace {
            command.current_dir(workspace.contents()).env("TMPDIR", workspace.root());
        }
        let output = command.output().map_err(|error| match error.kind() {
            ErrorKind::NotFound => {
                Refusal::unavailable("restic is not installed. Install it, as with `sudo apt install restic`")
            }
            _ => Refusal::unavailable(format!("restic cannot be started: {error}")),
        })?;
        let [out, errors] =
            [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        if output.status.success() {
            return Ok((out, errors));
        }
        if errors.contains("repository is already locked") {
            return Err(Refusal::try_again(
                "another restic process has locked the repository. The next run tries again",
            ));
        }
        let kind =
            if errors.contains("Is there a repository at") { Kind::NotFound } else { Kind::Unavailable };
        let why = summary(&self.0.redact(&errors)).unwrap_or_else(|| output.status.to_string());
        Err(Refusal::new(kind, format!("restic {} failed: {why}", arguments[0])))
    }
}

/// The id of each snapshot that a listing has skipped.
fn unreadable(warnings: &str) -> Vec<String> {
    let id = |line: &str| {
        let id = line.split(|letter: char| !letter.is_ascii_hexdigit()).find(|word| word.len() >= 8);
        id.unwrap_or("?").to_owned()
    };
    let is_skip = |line: &&str| line.contains("could not load snapshot") || line.contains("Ignoring");
    warnings.lines().filter(is_skip).map(id).collect()
}

/// The first error, which is usually the cause, and the fatal one.
fn summary(errors: &str) -> Option<String> {
    let mut lines =
        errors.lines().map(str::trim).filter(|line| !line.is_empty() && !line.contains("retrying after"));
    let first = lines.next()?;
    let fatal = lines.find(|line| line.starts_with("Fatal:"));
    let parts = Vec::from_iter(
        [Some(first), fatal].into_iter().flatten().map(|line| line.trim_start_matches("Fatal: ")),
    );
    Some(parts.join(". ").chars().filter(|letter| !letter.is_control()).take(ERROR_CHARS_MAX).collect())
}

//! A restic repository in a folder that is not on the disk of a world's state.

use std::collections::BTreeMap;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::Command;

use super::{World, programs};

pub struct Repository(tempfile::TempDir);

impl Repository {
    /// The first `backup --offsite` creates it.
    pub fn new() -> Self {
        Self(tempfile::tempdir_in("/dev/shm").expect("a folder"))
    }

    pub fn path(&self) -> PathBuf {
        self.0.path().join("repository")
    }

    fn variables(&self) -> [(&str, String); 3] {
        [
            ("RESTIC_REPOSITORY", self.path().display().to_string()),
            ("RESTIC_PASSWORD", "correct horse".into()),
            (
                "RESTIC_CACHE_DIR",
                self.0.path().join("cache").display().to_string(),
            ),
        ]
    }

    /// Writes the world's `restic.env`.
    pub fn give_to(&self, world: &World) {
        world.write(
            "restic.env",
            &self
                .variables()
                .map(|(name, value)| format!("{name}='{value}'\n"))
                .concat(),
        );
        std::fs::set_permissions(world.path("restic.env"), Permissions::from_mode(0o600))
            .expect("set");
    }

    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = programs::command(programs::find("restic"));
        command.args(arguments).env_clear().envs(self.variables());
        command
    }

    pub fn run(&self, arguments: &[&str]) -> String {
        let output = self.command(arguments).output().expect("it runs");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).expect("text")
    }

    /// The number of snapshots of each branch, by its name.
    pub fn branches(&self) -> Vec<usize> {
        let all: Option<Vec<serde_json::Value>> =
            serde_json::from_str(&self.run(&["snapshots", "--json"])).expect("JSON");
        let mut counts = BTreeMap::new();
        for snapshot in all.unwrap_or_default() {
            *counts
                .entry(snapshot["hostname"].as_str().expect("a name").to_owned())
                .or_default() += 1;
        }
        counts.into_values().collect()
    }
}

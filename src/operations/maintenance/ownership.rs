//! Notices that the default state directory does not belong to the service's user.
//!
//! Root's commands take the directory's owner for the agent's user. That is wrong once the user
//! has a new uid, as after a reinstallation of the system, when the old uid may be a stranger's.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Command;

use crate::base::text::shell;
use crate::base::user;
use crate::config::{Reference, Settings};
use crate::store::inbox;

const DEFAULT_STATE_DIR: &str = "/var/lib/onceward";

/// The user and group of `onceward.service`, with its drop-ins.
pub(crate) struct ServiceUser {
    name: String,
    pub(super) uid: u32,
    /// A name or a number.
    group: String,
}

impl ServiceUser {
    /// `None` for another state directory, if systemd has no such unit, or if the unit's user needs
    /// no files of its own.
    pub(crate) fn of(settings: &Settings) -> Option<Self> {
        if settings.agent.state_dir != Path::new(DEFAULT_STATE_DIR) {
            return None;
        }

        let shown = Command::new("systemctl")
            .args(["show", "--property=User,Group,DynamicUser"])
            .arg("onceward.service")
            .output()
            .ok()?;
        let shown = String::from_utf8_lossy(&shown.stdout);
        let property = |key: &str| {
            let value = shown.lines().find_map(|line| line.strip_prefix(key));
            value.filter(|value| !value.is_empty())
        };
        if property("DynamicUser=") == Some("yes") {
            return None;
        }

        let name = property("User=")?;
        let (uid, gid) = user::ids(name).filter(|(uid, _)| *uid != 0)?;
        Some(Self {
            name: name.to_owned(),
            uid,
            group: property("Group=").map_or_else(|| gid.to_string(), str::to_owned),
        })
    }

    /// Why the service cannot use the state, and the commands that mend it. Call this as the owner
    /// of the state directory.
    pub(crate) fn obstacle(&self, settings: &Settings) -> Option<String> {
        let state_dir = &settings.agent.state_dir;
        let witness_dir = inbox::witness_dir(state_dir);

        // Root may own these two, as it does a mount point.
        let tops = [state_dir.clone(), witness_dir.clone()]
            .into_iter()
            .filter(|folder| user::owner_of(folder).is_some());
        let private = [
            state_dir.join("inbox"),
            inbox::path(state_dir),
            witness_dir.join("witness"),
        ];
        let (path, found) = tops.chain(private).find_map(|path| {
            let found = path.metadata().ok()?;
            (found.uid() != self.uid).then_some((path, found))
        })?;

        let owner = match user::name(found.uid()) {
            Some(name) => format!("{name} (uid {})", found.uid()),
            None => format!("uid {}", found.uid()),
        };
        Some(format!(
            "{} belongs to {owner}, but onceward.service runs as {} (uid {}), so the service cannot start. To mend that, run: {}",
            path.display(),
            self.name,
            self.uid,
            self.commands(settings, found.uid(), found.gid())
                .join(" && ")
        ))
    }

    /// Only files of the former group change their group, and a secret that a third user owns keeps
    /// its owner. Those may have been shared on purpose.
    fn commands(&self, settings: &Settings, former_uid: u32, former_gid: u32) -> Vec<String> {
        let state_dir = &settings.agent.state_dir;
        let name = shell::quoted(&self.name);

        // With the slash, chown follows a link to another disk.
        let folders = [state_dir.clone(), inbox::witness_dir(state_dir)];
        let folders = folders.iter().filter(|folder| folder.exists());
        let folders = Vec::from_iter(folders.map(|folder| format!("{}/", shell::path(folder))));
        let folders = folders.join(" ");

        let group = shell::quoted(&self.group);
        let mut commands = vec![
            format!("sudo chown -R {name} {folders}"),
            format!("sudo chown -R --from=:{former_gid} :{group} {folders}"),
        ];

        let mut secrets = BTreeSet::new();
        for reference in settings.references() {
            if let Reference::SecretFile(path) = reference
                && path
                    .metadata()
                    .is_ok_and(|file| [former_uid, 0].contains(&file.uid()))
            {
                secrets.insert(shell::path(&path));
            }
        }
        if !secrets.is_empty() {
            let secrets = Vec::from_iter(secrets).join(" ");
            commands.push(format!("sudo chown {name} {secrets}"));
        }
        commands
    }
}

//! Recognises folders that do not outlast a container or a reboot.

use std::path::{Path, PathBuf};

use rustix::fs::{Access, access};
use rustix::io::Errno;

/// Files that Docker and Podman create in a container.
const CONTAINER_MARKS: [&str; 2] = ["/.dockerenv", "/run/.containerenv"];

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Storage {
    /// Persistent storage, or storage of an unknown kind.
    Lasting,
    ContainerLayer,
    Memory,
}

/// What to do about a place that must be written, and is on a read-only file system.
pub(crate) const READ_ONLY_REMEDY: &str = "Under systemd, run `sudo systemctl edit onceward`, and add the directory to \
    [Service] ReadWritePaths=. A state_dir also needs STATE_DIR-witness there. Otherwise look for disk errors with `sudo dmesg`";

/// Whether a file can be read, and only its file system forbids writing.
pub(crate) fn is_read_only(path: &Path) -> bool {
    access(path, Access::READ_OK).is_ok() && access(path, Access::WRITE_OK) == Err(Errno::ROFS)
}

/// The mount that contains a folder.
#[derive(PartialEq, Debug)]
pub(crate) struct Mount {
    pub(crate) point: PathBuf,
    pub(crate) storage: Storage,
}

impl Mount {
    pub(crate) fn of(folder: &Path) -> Option<Self> {
        let table = std::fs::read("/proc/self/mountinfo").ok()?;
        let table = String::from_utf8_lossy(&table);
        let folder = folder.canonicalize().ok()?;
        Self::find(&table, &folder, is_in_container())
    }

    /// The nearest mount above `folder`. `table` has the format of proc_pid_mountinfo(5), in which
    /// a later mount hides an earlier one at the same point.
    fn find(table: &str, folder: &Path, is_in_container: bool) -> Option<Self> {
        let mounts = table
            .lines()
            .filter_map(|line| Self::parse(line, is_in_container));
        mounts
            .filter(|mount| folder.starts_with(&mount.point))
            .max_by_key(|mount| mount.point.components().count())
    }

    fn parse(line: &str, is_in_container: bool) -> Option<Self> {
        let (mount, file_system) = line.split_once(" - ")?;
        let point = PathBuf::from(mount.split(' ').nth(4)?.replace("\\040", " "));
        let is_root = point == Path::new("/");

        let storage = match file_system.split(' ').next()? {
            "tmpfs" | "ramfs" => Storage::Memory,
            "overlay" | "fuse.fuse-overlayfs" | "aufs" if is_root => Storage::ContainerLayer,
            // Other storage drivers use the host's own type.
            _ if is_root && is_in_container => Storage::ContainerLayer,
            _ => Storage::Lasting,
        };
        Some(Self { point, storage })
    }
}

pub(crate) fn is_in_container() -> bool {
    // Other values of this variable denote whole machines, whose root file system is persistent.
    let is_podman = std::env::var_os("container").is_some_and(|engine| engine == "podman");
    is_podman || CONTAINER_MARKS.iter().any(|mark| Path::new(mark).exists())
}

/// Why this folder will be lost, and the remedy. `None` if it is persistent.
pub(crate) fn loss_of(folder: &Path) -> Option<String> {
    let shown = folder.display();
    match Mount::of(folder)?.storage {
        Storage::Lasting => None,
        Storage::ContainerLayer => Some(format!(
            "{shown} is in the container's own layer, and is lost when the container is recreated. Mount a volume at {shown}"
        )),
        Storage::Memory => Some(format!(
            "{shown} is on tmpfs, and is lost at a restart. Mount a volume or a disk at {shown}"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_nearest_mount_counts() {
        let table = "1 0 0:1 / / rw - overlay overlay rw\n\
                     2 1 8:1 /v /var/lib/onceward rw shared:1 - ext4 /dev/sda1 rw\n\
                     3 1 8:1 /v /my\\040data rw - ext4 /dev/sda1 rw\n\
                     4 3 0:2 / /my\\040data rw - tmpfs tmpfs rw";
        let on_btrfs = table.replace("- overlay", "- btrfs");

        for (table, folder, is_in_container, expected) in [
            (table, "/var/lib/onceward/inbox", true, Storage::Lasting),
            (
                table,
                "/var/lib/onceward-witness",
                false,
                Storage::ContainerLayer,
            ),
            (table, "/my data/state", false, Storage::Memory),
            (
                &on_btrfs,
                "/var/lib/onceward-witness",
                true,
                Storage::ContainerLayer,
            ),
            (
                &on_btrfs,
                "/var/lib/onceward-witness",
                false,
                Storage::Lasting,
            ),
        ] {
            let mount = Mount::find(table, Path::new(folder), is_in_container).expect(folder);
            assert_eq!(mount.storage, expected, "{folder}");
        }
    }
}

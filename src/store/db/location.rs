//! Warns about places where SQLite cannot share a database between programs.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rustix::fs::{AtFlags, CWD, StatxAttributes, StatxFlags, statfs, statx};

/// File systems whose locks or mapped memory may not reach every program, by the magic numbers of
/// statfs(2).
const UNSHARED: [(u32, &str); 10] = [
    (0x6969, "NFS"),
    (0x517b, "SMB"),
    (0xff53_4d42, "CIFS"),
    (0xfe53_4d42, "SMB2"),
    (0x6573_5546, "FUSE"),
    (0x0102_1997, "9p"),
    (0x00c3_6400, "Ceph"),
    (0x5346_414f, "AFS"),
    (0x6b41_4653, "AFS"),
    (0x786f_4256, "a VirtualBox share"),
];

/// What is wrong with the location of this database. Each text is meant to follow its path.
pub(crate) fn warnings(path: &Path) -> Vec<String> {
    let mut warnings = Vec::new();

    if let Some(name) = unshared_file_system(path) {
        warnings.push(format!(
            "is on {name}, which may not share locks and memory between programs. Messages can be lost, and the database damaged. \
             Move it to a local disk"
        ));
    }
    if is_mount_point(path) {
        let warning = "is mounted without its folder, so programs do not share its -wal or -journal file. Messages can be lost, and the database \
         damaged. Mount the folder instead";
        warnings.push(warning.to_owned());
    }
    warnings
}

/// The name of the file's file system, if it is one of [`UNSHARED`].
fn unshared_file_system(path: &Path) -> Option<&'static str> {
    let found = statfs(path).ok()?.f_type as u32;
    let (_, name) = UNSHARED.iter().find(|(magic, _)| *magic == found)?;
    Some(name)
}

/// Whether the file itself is a mount point. Always false before Linux 5.8.
fn is_mount_point(path: &Path) -> bool {
    statx(CWD, path, AtFlags::empty(), StatxFlags::empty())
        .is_ok_and(|found| found.stx_attributes.contains(StatxAttributes::MOUNT_ROOT))
}

/// A warning if the side files that the agent creates get another group than the database, and may
/// lock its owner out.
pub(crate) fn group_warning(path: &Path) -> Option<String> {
    const SET_GROUP_ID: u32 = 0o2000;

    let file = std::fs::metadata(path).ok()?;
    let folder = std::fs::metadata(path.parent()?).ok()?;
    let user = rustix::process::geteuid().as_raw();
    let group = rustix::process::getegid().as_raw();

    let new_group = if folder.mode() & SET_GROUP_ID == 0 {
        group
    } else {
        folder.gid()
    };
    let is_usable =
        user == 0 || user == file.uid() || new_group == file.gid() || file.mode() & 0o002 != 0;
    if is_usable {
        return None;
    }

    let warning = "has a different group from the files that the agent creates next to it, which \
        can lock the application out. Give its folder the \
         same group, and run `chmod g+s` on the folder";
    Some(warning.to_owned())
}

//! Drops root privileges to the owner of the state directory, so that root never creates a file that the service cannot use.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Command;
use std::sync::OnceLock;

use rustix::process::{Gid, Uid, geteuid, getuid};
use rustix::thread::{set_thread_groups, set_thread_res_gid, set_thread_res_uid};

const SERVICE_USER: &str = "onceward";

/// The original user, once the process has switched to another one.
static CALLER: OnceLock<Uid> = OnceLock::new();

/// The process could not switch users.
#[derive(Debug, thiserror::Error)]
#[error("cannot switch from root to the owner of the state directory: {0}")]
pub struct NotPossible(#[from] rustix::io::Errno);

/// If run as root, switches to the folder's owner and that user's groups. Call it before starting threads or opening a database, and after
/// opening any file that needs root.
pub fn become_owner_of(folder: &Path) -> Result<(), NotPossible> {
    let Ok(folder) = std::fs::metadata(folder) else { return Ok(()) };
    if !is_root() || folder.uid() == 0 {
        return Ok(());
    }
    // An application's database may be accessible only through a supplementary group.
    let groups = run_id("-G", &folder.uid().to_string()).into_iter().map(Gid::from_raw).collect::<Vec<_>>();
    let (uid, gid) = (Uid::from_raw(folder.uid()), Gid::from_raw(folder.gid()));
    CALLER.get_or_init(getuid);
    set_thread_groups(&groups)?;
    set_thread_res_gid(gid, gid, gid)?;
    set_thread_res_uid(uid, uid, uid)?;
    Ok(())
}

/// The user who started this process, even after [`become_owner_of`].
pub(crate) fn caller() -> Uid {
    CALLER.get().copied().unwrap_or_else(getuid)
}

/// Whether the effective user is root.
pub fn is_root() -> bool {
    geteuid().is_root()
}

/// The user's name in `/etc/passwd`.
pub(crate) fn name(uid: u32) -> Option<String> {
    let users = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    users.lines().find_map(|line| {
        let mut fields = line.split(':');
        let name = fields.next()?;
        (fields.nth(1)?.parse() == Ok(uid)).then(|| name.to_owned())
    })
}

/// The service's user and group ids, if the package has created them.
pub fn service() -> Option<(u32, u32)> {
    Some((*run_id("-u", SERVICE_USER).first()?, *run_id("-g", SERVICE_USER).first()?))
}

/// Whether the file modes let the service's user reach `state_dir` and create `socket`, if it owned `state_dir`.
/// A missing folder is no obstacle: `init` or systemd creates it.
pub(crate) fn service_can_use(state_dir: &Path, socket: &Path) -> bool {
    const SEARCH: u32 = 0o1;
    const WRITE: u32 = 0o2;
    let Some((uid, _)) = service() else { return false };
    let groups = run_id("-G", SERVICE_USER);
    let permits = |folder: &Path, access: u32| {
        let mode = match std::fs::metadata(folder) {
            Ok(found) if found.uid() == uid || folder == state_dir => found.mode() >> 6,
            Ok(found) if groups.contains(&found.gid()) => found.mode() >> 3,
            Ok(found) => found.mode(),
            Err(_) => return true,
        };
        mode & access != 0
    };
    state_dir.ancestors().chain(socket.ancestors().skip(1)).all(|folder| permits(folder, SEARCH))
        && socket.parent().is_some_and(|folder| permits(folder, WRITE))
}

/// Unlike `/etc/passwd`, `id` covers every kind of user directory.
fn run_id(flag: &str, user: &str) -> Vec<u32> {
    let answer = Command::new("id").args([flag, user]).output().map(|output| output.stdout);
    let answer = String::from_utf8(answer.unwrap_or_default()).unwrap_or_default();
    answer.split_whitespace().filter_map(|number| number.parse().ok()).collect()
}

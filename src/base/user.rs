//! Switches from root to the owner of the state directory.
//!
//! The owner can put links in that directory, which root must not follow with its own privileges.
//! The owner must also be able to use every file that a command creates there.
//!
//! # Invariants
//!
//! - **Root touches the state only as its owner.** Most commands switch permanently, with
//!   `become_owner_of`. `backup` and `restore` also use files outside the state, so they switch for
//!   each step, with `as_owner_of` and `as_caller`. `tests/integrations/root_and_links.rs` traces
//!   their system calls.

use std::cell::RefCell;
use std::ffi::CString;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::OnceLock;

use nix::unistd::{User, getgrouplist};
use rustix::process::{Gid, Uid, getegid, geteuid, getgroups, getuid};
use rustix::thread::{set_thread_groups, set_thread_res_gid, set_thread_res_uid};

const SERVICE_USER: &str = "onceward";
/// The user of `onceward-job@.service`.
pub(crate) const JOB_USER: &str = "onceward_job";

/// The original user, once the process has switched to another one.
static CALLER: OnceLock<Uid> = OnceLock::new();

thread_local! {
    /// Root's own ids, while this thread can return to them.
    static ROOT: RefCell<Option<Ids>> = const { RefCell::new(None) };
}

/// The process could not switch users.
#[derive(Debug, thiserror::Error)]
#[error(
    "cannot switch from root to the owner of the state directory: {0}. In a unit, allow CAP_SETUID and CAP_SETGID"
)]
pub struct NotPossible(#[from] rustix::io::Errno);

#[derive(Clone)]
struct Ids {
    user: Uid,
    group: Gid,
    groups: Vec<Gid>,
}

impl Ids {
    fn current() -> Result<Self, NotPossible> {
        Ok(Self {
            user: geteuid(),
            group: getegid(),
            groups: getgroups()?,
        })
    }

    /// The ids of a folder's owner. `None` unless the process is root and the folder has another
    /// owner.
    fn of_owner(folder: &Path) -> Option<Self> {
        if !is_root() {
            return None;
        }
        let (user, group) = owner_of(folder)?;

        // An application's database may be accessible only through a supplementary group.
        let groups = groups(user).into_iter().map(Gid::from_raw).collect();
        Some(Self {
            user: Uid::from_raw(user),
            group: Gid::from_raw(group),
            groups,
        })
    }

    /// Gives this thread the ids. It can switch again only if `saved_user` is root.
    fn apply(&self, saved_user: Uid) -> Result<(), NotPossible> {
        set_thread_res_uid(Uid::ROOT, Uid::ROOT, Uid::ROOT)?;
        set_thread_groups(&self.groups)?;
        set_thread_res_gid(self.group, self.group, self.group)?;
        set_thread_res_uid(self.user, self.user, saved_user)?;
        Ok(())
    }
}

/// The user and group that own a folder, unless that user is root. If another user owns a link to
/// root's folder, the link's owner counts.
pub(crate) fn owner_of(folder: &Path) -> Option<(u32, u32)> {
    let without_final_slash = folder.components().as_path();
    let candidates = [
        fs::metadata(folder),
        fs::symlink_metadata(without_final_slash),
    ];
    let found = candidates
        .into_iter()
        .flatten()
        .find(|found| found.uid() != 0)?;
    Some((found.uid(), found.gid()))
}

/// If run as root, switches to the folder's owner and that user's groups. Call it before starting
/// threads or opening a database, and after opening any file that needs root.
pub(crate) fn become_owner_of(folder: &Path) -> Result<(), NotPossible> {
    let Some(owner) = Ids::of_owner(folder) else {
        return Ok(());
    };

    CALLER.get_or_init(getuid);
    owner.apply(owner.user)
}

/// Like [`become_owner_of`], but only for `work`. Closing a database touches its folder too, so
/// `work` must not return a connection.
pub(crate) fn as_owner_of<T, E: From<NotPossible>>(
    folder: &Path,
    work: impl FnOnce() -> Result<T, E>,
) -> Result<T, E> {
    let Some(owner) = Ids::of_owner(folder) else {
        return work();
    };
    CALLER.get_or_init(getuid);

    let outer = ROOT.replace(Some(Ids::current()?));
    let result = with_ids(&owner, work);
    ROOT.set(outer);
    result
}

/// Within [`as_owner_of`], returns to root for files outside the state, such as a backup.
pub(crate) fn as_caller<T, E: From<NotPossible>>(
    work: impl FnOnce() -> Result<T, E>,
) -> Result<T, E> {
    match ROOT.with_borrow(Option::clone) {
        Some(root) => with_ids(&root, work),
        None => work(),
    }
}

/// Runs `work` with these ids, and then restores the thread's previous ids.
fn with_ids<T, E: From<NotPossible>>(
    ids: &Ids,
    work: impl FnOnce() -> Result<T, E>,
) -> Result<T, E> {
    let before = Ids::current()?;
    ids.apply(Uid::ROOT)?;
    let result = work();
    before.apply(Uid::ROOT)?;
    result
}

/// The user who started this process, even after [`become_owner_of`].
pub(crate) fn caller() -> Uid {
    CALLER.get().copied().unwrap_or_else(getuid)
}

/// Whether the effective user is root.
pub(crate) fn is_root() -> bool {
    geteuid().is_root()
}

fn with_id(uid: u32) -> Option<User> {
    User::from_uid(uid.into()).ok()?
}

/// The user's name, if the system knows that user.
pub(crate) fn name(uid: u32) -> Option<String> {
    Some(with_id(uid)?.name)
}

/// The ids of a user's groups. Empty if the user is unknown.
pub(crate) fn groups(uid: u32) -> Vec<u32> {
    let found =
        with_id(uid).and_then(|user| getgrouplist(&CString::new(user.name).ok()?, user.gid).ok());
    found.into_iter().flatten().map(u32::from).collect()
}

/// The service's user and group ids, if the package has created them.
pub(crate) fn service() -> Option<(u32, u32)> {
    ids(SERVICE_USER)
}

/// A user's id and the id of its primary group, if that user exists. As in a unit's `User=`, the
/// name may be a number.
pub(crate) fn ids(name: &str) -> Option<(u32, u32)> {
    let named = User::from_name(name).ok().flatten();
    let user = named.or_else(|| with_id(name.parse().ok()?))?;
    Some((user.uid.into(), user.gid.into()))
}

/// The id of [`JOB_USER`], if the package has created it.
pub(crate) fn job_user() -> Option<u32> {
    ids(JOB_USER).map(|(uid, _)| uid)
}

/// Whether the file modes let the service's user reach `state_dir` and create `socket`, if it owned
/// `state_dir`. A missing folder is no obstacle: `init` or systemd creates it.
pub(crate) fn service_can_use(state_dir: &Path, socket: &Path) -> bool {
    const SEARCH: u32 = 0o1;
    const WRITE: u32 = 0o2;

    let Some((uid, _)) = service() else {
        return false;
    };

    let groups = groups(uid);
    let permits = |folder: &Path, access: u32| {
        let mode = match fs::metadata(folder) {
            Ok(found) if found.uid() == uid || folder == state_dir => found.mode() >> 6,
            Ok(found) if groups.contains(&found.gid()) => found.mode() >> 3,
            Ok(found) => found.mode(),
            Err(_) => return true,
        };
        mode & access != 0
    };

    let mut folders_above = state_dir.ancestors().chain(socket.ancestors().skip(1));
    folders_above.all(|folder| permits(folder, SEARCH))
        && socket.parent().is_some_and(|folder| permits(folder, WRITE))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_is_found_by_name_and_by_number() {
        assert_eq!(name(0).as_deref(), Some("root"));
        assert_eq!([ids("root"), ids("0")], [Some((0, 0)); 2]);
        assert!(groups(0).contains(&0));

        let unknown = 3_999_999_999;
        assert_eq!((name(unknown), groups(unknown)), (None, vec![]));
        assert_eq!([ids("no such user"), ids("3999999999")], [None; 2]);
    }
}

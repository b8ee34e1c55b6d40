//! `init`: creates both databases, with their folders and permissions. Existing files are kept.
//!
//! # Invariants
//!
//! - **A database appears complete or not at all.** It is built under a temporary name, and then
//!   renamed. Whatever was at its path is set aside, never overwritten.
//! - **A new inbox beside a used witness sends nothing until `adopt`.**
//! - **Root creates only the top folders,** and gives them and the secret files to the owner of the
//!   state. It creates everything inside them as that owner.

use std::fs::{DirBuilder, File, Permissions};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt, fchown, lchown};
use std::path::{Path, PathBuf};

use jiff::tz::TimeZone;
use rusqlite::Connection;
use rustix::fs::{Mode, OFlags, open, openat};

use super::ownership::ServiceUser;
use crate::base::{clock, user};
use crate::config::{DEFAULT_PATH, Reference, Settings};
use crate::operations::{Kind, Refusal};
use crate::store::db::{self, DbError, Use};
use crate::store::inbox::identity::forgotten;
use crate::store::inbox::{self, Inbox, Witness};
use crate::store::lock::Lock;
use crate::store::outbox::follow::files;
use crate::store::outbox::{OWN, sqlite};

/// The folders inside the state folder, with their modes. Applications in the group write to the
/// outbox. Only the agent uses the inbox.
const FOLDERS: [(&str, u32); 2] = [("outbox", 0o2770), ("inbox", 0o700)];

/// Which databases were created. A new inbox beside an existing outbox means that the inbox was
/// lost, and needs `adopt`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Made {
    /// `inbox.db`
    pub inbox: bool,
    /// `outbox.db`
    pub outbox: bool,
}

/// Who owns a state folder that root creates.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Owner {
    /// The service's user, if it exists.
    Service,
    Caller,
}

impl Owner {
    /// Chooses the service only if it can use these settings. Root continues as the owner of the
    /// state folder, so an owner that cannot use it would lock root out, too.
    pub(crate) fn of(settings: &Settings) -> Self {
        let is_for_service = settings.file == Path::new(DEFAULT_PATH)
            || (user::is_root()
                && user::service_can_use(&settings.agent.state_dir, &settings.listen.socket));
        if is_for_service {
            Self::Service
        } else {
            Self::Caller
        }
    }
}

/// Creates the missing folders and databases. An initialised state folder keeps its owner.
pub(crate) fn init_for(
    new_owner: Owner,
    state_dir: &Path,
    secrets: &[PathBuf],
) -> Result<Made, Refusal> {
    make_top_folders(new_owner, state_dir, secrets)?;
    user::become_owner_of(state_dir)?;
    make_databases(state_dir)
}

/// What [`init_with`] has done and found.
pub(crate) struct Initialised {
    pub(crate) made: Made,
    /// The files that [`give_secrets`] has left.
    pub(crate) unowned_secrets: Vec<PathBuf>,
    /// An agent has used this state folder before.
    pub(crate) had_witness: bool,
    /// Why the service cannot use the state folder, and how to mend that.
    pub(crate) obstacle: Option<String>,
}

/// [`init_for`] with the secret files that the settings name.
pub(crate) fn init_with(new_owner: Owner, settings: &Settings) -> Result<Initialised, Refusal> {
    let state_dir = &settings.agent.state_dir;
    make_top_folders(new_owner, state_dir, &[])?;
    let service = ServiceUser::of(settings);
    let unowned_secrets = give_secrets(settings, service.as_ref())?;

    user::become_owner_of(state_dir)?;
    let witness = inbox::witness_dir(state_dir).join("witness");
    let had_witness = match witness.symlink_metadata() {
        Ok(file) => file.len() > 0,
        Err(error) => error.kind() != std::io::ErrorKind::NotFound,
    };

    Ok(Initialised {
        made: make_databases(state_dir)?,
        unowned_secrets,
        had_witness,
        obstacle: service.and_then(|service| service.obstacle(settings)),
    })
}

/// If run as root, gives the secret files in the settings' folder to the owner of the state folder,
/// unless the service runs as another user. Returns the files that have another owner but are
/// outside the settings' folder, or have a second name that may be.
fn give_secrets(
    settings: &Settings,
    service: Option<&ServiceUser>,
) -> Result<Vec<PathBuf>, Refusal> {
    let state_dir = &settings.agent.state_dir;
    let Some((uid, gid)) = user::owner_of(state_dir) else {
        return Ok(Vec::new());
    };
    if !user::is_root() || service.is_some_and(|service| service.uid != uid) {
        return Ok(Vec::new());
    }

    let folder = settings.file.parent().unwrap_or(Path::new("/"));
    let folder = folder
        .canonicalize()
        .map_err(|error| cannot(folder, &error))?;

    let mut left = Vec::new();
    for reference in settings.references() {
        let Reference::SecretFile(path) = reference else {
            continue;
        };
        if !std::fs::metadata(&path).is_ok_and(|file| file.uid() != uid) {
            continue;
        }

        let failed = |error| cannot(&path, &error);
        match open_beneath(&folder, &path).map_err(failed)? {
            Some(file) => fchown(file, Some(uid), Some(gid)).map_err(failed)?,
            None => left.push(path),
        }
    }
    Ok(left)
}

/// Opens `path` if it is a regular file whose only name is below `folder`, which must be canonical.
fn open_beneath(folder: &Path, path: &Path) -> std::io::Result<Option<File>> {
    let path = path.canonicalize()?;
    let Ok(inside) = path.strip_prefix(folder) else {
        return Ok(None);
    };

    let mut file = File::open(folder)?;
    // The path has no links now, but whoever can write to a folder could add one.
    for name in inside {
        let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
        file = openat(&file, name, flags, Mode::empty())?.into();
    }

    let found = file.metadata()?;
    Ok((found.is_file() && found.nlink() == 1).then_some(file))
}

/// Call this as the owner of the state folder.
fn make_databases(state_dir: &Path) -> Result<Made, Refusal> {
    make_inner_folders(state_dir)?;

    // A running agent has the lock, and both files.
    let is_complete =
        db::exists(&inbox::path(state_dir))? && db::exists(&sqlite::own_path(state_dir))?;
    let _lock = if is_complete {
        None
    } else {
        Some(Lock::take(state_dir)?)
    };

    let [inbox_pages, outbox_pages] = page_bytes(state_dir);
    let path = inbox::path(state_dir);
    let made_inbox = make(&path, 0o600, db::schema("inbox"), inbox_pages, |inbox| {
        let agent = inbox::new_agent_id(state_dir);
        inbox::set_agent_id(inbox, &agent)?;
        let mirrors = files::sources_in(&files::folder(state_dir)).map_err(|error| {
            db::other(format!("the folder of the mirrors cannot be read: {error}"))
        })?;
        for name in mirrors {
            forgotten::record(inbox, &name)?;
        }

        let witness = Witness::open(state_dir).and_then(|witness| witness.begin_new_inbox(&agent));
        witness.map_err(|error| db::other(error.to_string()))
    })?;

    let agent = inbox::agent_id(&Inbox::open_reader(&path)?)?;
    let schema = [db::schema("outbox"), db::schema("opt-outs")].concat();
    let path = sqlite::own_path(state_dir);
    let made_outbox = make(&path, 0o660, &schema, outbox_pages, |outbox| {
        sqlite::bind(outbox, OWN, &agent)
    })?;

    Ok(Made {
        inbox: made_inbox,
        outbox: made_outbox,
    })
}

/// The page sizes of a new inbox and outbox. If the surviving file has the former size, so had the
/// lost one, and its successor keeps it: a Litestream replica cannot continue with a different page
/// size.
fn page_bytes(state_dir: &Path) -> [u32; 2] {
    let has_former_size = |path: PathBuf| {
        db::open(&path, Use::Reading)
            .is_ok_and(|file| db::whole_file::page_bytes(&file) == Ok(db::FORMER_PAGE_BYTES))
    };

    let files = [inbox::path(state_dir), sqlite::own_path(state_dir)];
    if files.into_iter().any(has_former_size) {
        [db::FORMER_PAGE_BYTES; 2]
    } else {
        [db::INBOX_PAGE_BYTES, db::OUTBOX_PAGE_BYTES]
    }
}

/// Creates the folders that may need root. Root looks into them only while they are its own.
fn make_top_folders(
    new_owner: Owner,
    state_dir: &Path,
    secrets: &[PathBuf],
) -> Result<(), Refusal> {
    make_folder(state_dir, 0o755)?;
    make_folder(&inbox::witness_dir(state_dir), 0o700)?;
    give_top_folders(new_owner, state_dir, secrets)
}

fn give_top_folders(
    new_owner: Owner,
    state_dir: &Path,
    secrets: &[PathBuf],
) -> Result<(), Refusal> {
    let witness_dir = inbox::witness_dir(state_dir);
    if !user::is_root() {
        return Ok(());
    }

    let mut owner = user::owner_of(state_dir);
    if owner.is_none() && new_owner == Owner::Service && !state_dir.join("inbox").exists() {
        owner = user::service();
    }
    let Some(owner) = owner else { return Ok(()) };

    give(state_dir, owner)?;
    if user::owner_of(&witness_dir).is_none() {
        give(&witness_dir.join("witness"), owner)?;
    }
    give(&witness_dir, owner)?;
    for secret in secrets {
        give(secret, owner)?;
    }
    Ok(())
}

/// Changes the owner of a file or folder, if it exists. It follows only a link that root has made.
fn give(path: &Path, (uid, gid): (u32, u32)) -> Result<(), Refusal> {
    let path = path.components().as_path();
    let (Ok(entry), Ok(target)) = (path.symlink_metadata(), path.metadata()) else {
        return Ok(());
    };
    if target.uid() == uid {
        return Ok(());
    }

    let mut flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::CLOEXEC;
    if !entry.is_symlink() {
        flags |= OFlags::NOFOLLOW;
    } else if entry.uid() != 0 {
        let text = format!(
            "{} is a link that root did not create. Remove it, or recreate it as root",
            path.display()
        );
        return Err(Refusal::new(Kind::NotPermitted, text));
    }

    let file = open(path, flags, Mode::empty()).map_err(|error| cannot(path, &error.into()))?;
    fchown(file, Some(uid), Some(gid)).map_err(|error| cannot(path, &error))
}

fn make_inner_folders(state_dir: &Path) -> Result<(), Refusal> {
    for (name, mode) in FOLDERS {
        make_folder(&state_dir.join(name), mode)?;
    }
    Ok(())
}

/// Creates the folders without databases, so that a restore does not take empty ones for the
/// replaced state.
pub(crate) fn make_folders_for_restore(settings: &Settings) -> Result<(), Refusal> {
    let state_dir = &settings.agent.state_dir;

    // The witness of a deleted state still belongs to its agent's user.
    make_folder(state_dir, 0o755)?;
    let is_unclaimed =
        user::is_root() && user::owner_of(state_dir).is_none() && !state_dir.join("inbox").exists();
    if is_unclaimed && let Some(owner) = user::owner_of(&inbox::witness_dir(state_dir)) {
        give(state_dir, owner)?;
    }

    // Only the agent needs this folder, and its start says how to create it.
    let _ = make_folder(&inbox::witness_dir(state_dir), 0o700);
    give_top_folders(Owner::of(settings), state_dir, &[])?;
    user::as_owner_of(state_dir, || make_inner_folders(state_dir))
}

/// Creates a folder with exactly this mode, unless it exists.
pub(crate) fn make_folder(path: &Path, mode: u32) -> Result<(), Refusal> {
    if path.is_dir() {
        return Ok(());
    }

    // mkdir applies the umask, and ignores the set-group-id bit.
    let made = DirBuilder::new()
        .recursive(true)
        .mode(mode & 0o777)
        .create(path);
    made.and_then(|()| std::fs::set_permissions(path, Permissions::from_mode(mode)))
        .map_err(|error| cannot(path, &error))
}

/// Creates a database under a temporary name, then renames it. Returns false if it already exists.
fn make(
    path: &Path,
    mode: u32,
    schema: &str,
    page_bytes: u32,
    first_rows: impl FnOnce(&Connection) -> rusqlite::Result<()>,
) -> Result<bool, Refusal> {
    if db::exists(path)? {
        return Ok(false);
    }

    let new = db::beside(path, ".new");
    remove(&new)?;
    let connection = db::create_with_pages(&new, schema, page_bytes)?;
    first_rows(&connection).map_err(|error| DbError::new(&new, error))?;
    connection
        .close()
        .map_err(|(_, error)| DbError::new(&new, error))?;

    put_in_place(&new, path, mode)?;
    Ok(true)
}

/// Renames a closed database to `path`. Existing files are set aside, never overwritten. That
/// includes the `-wal` and `-shm` of a lost file, which would corrupt the new one.
pub(crate) fn put_in_place(new: &Path, path: &Path, mode: u32) -> Result<(), Refusal> {
    let time = clock::local(clock::wall_ms(), &TimeZone::UTC);
    let name = time.strftime(".old-%Y%m%dT%H%M%SZ").to_string();
    let mut aside = db::beside(path, &name);
    for count in 2_u32.. {
        if !db::exists(&aside)? {
            break;
        }
        aside = db::beside(path, &format!("{name}-{count}"));
    }

    for suffix in ["-wal", "-shm", ""] {
        let old = db::beside(path, suffix);
        let aside = db::beside(&aside, suffix);
        // A link leaves the database in place until the new one replaces it, so that a restore
        // after a crash still finds one to merge.
        if db::exists(&old)? && !(suffix.is_empty() && std::fs::hard_link(&old, &aside).is_ok()) {
            std::fs::rename(&old, aside).map_err(|error| cannot(&old, &error))?;
        }
    }

    let folder = path.parent().unwrap_or(Path::new("."));
    // Readers may rely on the folder's group. This fails if the user is not in it.
    let group = std::fs::metadata(folder)
        .map_err(|error| cannot(folder, &error))?
        .gid();
    let _ = lchown(new, None, Some(group));

    std::fs::set_permissions(new, Permissions::from_mode(mode))
        .and_then(|()| std::fs::rename(new, path))
        .and_then(|()| File::open(folder)?.sync_all())
        .map_err(|error| cannot(path, &error))
}

/// Deletes a database and the files that SQLite keeps beside it.
pub(crate) fn remove(path: &Path) -> Result<(), Refusal> {
    for suffix in ["", "-wal", "-shm", "-journal"] {
        let file = db::beside(path, suffix);
        if db::exists(&file)? {
            std::fs::remove_file(&file).map_err(|error| cannot(&file, &error))?;
        }
    }
    Ok(())
}

/// The error for a file or folder that cannot be created.
pub(crate) fn cannot(path: &Path, error: &std::io::Error) -> Refusal {
    let kind = match error.kind() {
        std::io::ErrorKind::PermissionDenied => Kind::NotPermitted,
        _ => Kind::CannotCreate,
    };
    Refusal::new(kind, format!("{}: {error}", path.display()))
}

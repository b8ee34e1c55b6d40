//! Writes a file under a temporary name and renames it, so that it appears whole, with its mode and
//! its owner.
//!
//! The temporary file is a *draft*. Its name is random and must be new, so two writers never share
//! one, and none follows a link. A kill can leave a draft behind, which nothing reads.

use std::fs::{self, File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::Path;

use tempfile::NamedTempFile;

const DRAFT_PREFIX: &str = ".onceward-draft-";

/// The permissions of a new file.
#[derive(Clone, Copy)]
pub(crate) enum Mode {
    Exactly(u32),
    ByUmask,
}

/// A file that is not in its place yet. Dropping it deletes it.
pub(crate) struct Draft<'a> {
    file: NamedTempFile,
    path: &'a Path,
}

impl<'a> Draft<'a> {
    /// Writes a draft for `path`.
    pub(crate) fn new(path: &'a Path, bytes: &[u8], mode: Mode) -> io::Result<Self> {
        Self::with_owner(path, bytes, mode, |_| Ok(()))
    }

    /// Like [`Self::new`]. `set_owner` runs before the mode lets a group read the file.
    pub(crate) fn with_owner(
        path: &'a Path,
        bytes: &[u8],
        mode: Mode,
        set_owner: impl FnOnce(&File) -> io::Result<()>,
    ) -> io::Result<Self> {
        let mut options = File::options();
        options.write(true).create_new(true);
        if let Mode::Exactly(_) = mode {
            options.mode(0o600);
        }
        let file = tempfile::Builder::new()
            .prefix(DRAFT_PREFIX)
            .make_in(folder_of(path), |draft| options.open(draft))?;

        set_owner(file.as_file())?;
        file.as_file().write_all(bytes)?;
        if let Mode::Exactly(mode) = mode {
            file.as_file()
                .set_permissions(Permissions::from_mode(mode))?;
        }
        Ok(Self { file, path })
    }

    /// Durably puts the file in its place, instead of any that is there.
    pub(crate) fn replace(self) -> io::Result<()> {
        self.file.as_file().sync_all()?;
        self.file.persist(self.path)?;
        File::open(folder_of(self.path))?.sync_all()
    }

    /// Puts the file in its place without a sync, and fails if one is there. It is closed first,
    /// because closing it later would drop the locks that SQLite has taken on it meanwhile.
    pub(crate) fn create(self) -> io::Result<()> {
        Ok(self.file.into_temp_path().persist_noclobber(self.path)?)
    }
}

pub(crate) fn is_draft(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default();
    name.as_encoded_bytes().starts_with(DRAFT_PREFIX.as_bytes())
}

/// Deletes the drafts that kills have left beside `path`. A writer that is at work there fails.
pub(crate) fn remove_drafts_beside(path: &Path) {
    for entry in folder_of(path).read_dir().into_iter().flatten().flatten() {
        if is_draft(&entry.path()) {
            let _ = fs::remove_file(entry.path());
        }
    }
}

pub(crate) fn folder_of(path: &Path) -> &Path {
    match path.parent() {
        Some(folder) if !folder.as_os_str().is_empty() => folder,
        _ => Path::new("."),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mode_of(path: &Path) -> u32 {
        path.metadata().unwrap().permissions().mode() & 0o7777
    }

    #[test]
    fn a_file_is_replaced_with_its_mode_and_no_link_is_followed() {
        let folder = tempfile::tempdir().unwrap();
        let [path, other] = ["file", "other"].map(|name| folder.path().join(name));
        fs::write(&other, "other").unwrap();
        std::os::unix::fs::symlink(&other, &path).unwrap();

        for (mode, expected) in [
            (Mode::Exactly(0o600), 0o600),
            (Mode::Exactly(0o666), 0o666),
            (Mode::ByUmask, mode_of(&other)),
        ] {
            Draft::new(&path, b"new", mode).unwrap().replace().unwrap();
            assert_eq!(mode_of(&path), expected);
        }

        assert_eq!(fs::read(&path).unwrap(), b"new");
        assert_eq!(fs::read(&other).unwrap(), b"other");
        assert_eq!(folder.path().read_dir().unwrap().count(), 2);
    }

    #[test]
    fn a_failure_keeps_the_old_file_and_leaves_no_draft() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        let draft = |bytes| Draft::new(&path, bytes, Mode::ByUmask).unwrap();
        draft(b"old").create().unwrap();

        let error = draft(b"new").create().unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::AlreadyExists);
        let denied = |_: &File| Err(io::ErrorKind::PermissionDenied.into());
        assert!(Draft::with_owner(&path, b"new", Mode::ByUmask, denied).is_err());

        assert_eq!(fs::read(&path).unwrap(), b"old");
        assert_eq!(folder.path().read_dir().unwrap().count(), 1);
    }
}

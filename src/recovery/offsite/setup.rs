//! The files besides the databases that a branch needs: its settings, its jobs, their secrets and
//! its units' drop-ins.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown, lchown};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::drop_ins::{DropIns, entries};
use super::environment;
use crate::base::file::{Draft, Mode, is_draft, remove_drafts_beside};
use crate::base::{clock, user};
use crate::config::{DEFAULT_PATH, JOBS_FOLDER, Preset, Reference, Settings};
use crate::operations::maintenance::init::{cannot, make_folder};
use crate::operations::{Kind, Refusal};
use crate::store::db;

const MANIFEST: &str = "setup.json";
const FOLDER: &str = "setup";
const FORMAT: u32 = 1;
const FILE_BYTES_MAX: u64 = 4 << 20;

/// The setup files of a snapshot. Its JSON is stored there as [`MANIFEST`].
#[derive(Serialize, Deserialize)]
pub(super) struct Setup {
    format: u32,
    /// The files, beginning with the settings.
    files: Vec<SetupFile>,
    /// What a restored branch lacks.
    pub(super) left_out: Vec<String>,
}

#[derive(Serialize, Deserialize)]
struct SetupFile {
    /// Its name in [`FOLDER`].
    name: String,
    /// Its path, relative to the folder of the settings if it is in there.
    path: PathBuf,
    mode: u32,
    /// This and the next two fields replace the owner's and the group's ids, which differ between
    /// servers.
    belongs_to_root: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    belongs_to_job_user: bool,
    has_service_group: bool,
    /// The mode of its folder, if that has to be created.
    folder_mode: u32,
    #[serde(default)]
    folder_has_service_group: bool,
    #[serde(skip)]
    bytes: Vec<u8>,
}

impl Setup {
    /// Reads the files, and notes what cannot be stored.
    pub(super) fn collect(settings: &Settings) -> Result<Self, Refusal> {
        let folder = settings.file.parent().unwrap_or(Path::new("/"));
        let drop_ins = DropIns::read(&settings.file);
        let is_default = settings.file == Path::new(DEFAULT_PATH);

        let mut paths =
            BTreeSet::from_iter(drop_ins.files.iter().cloned().chain(drop_ins.named_files()));
        let is_current_file = |path: &PathBuf| {
            path.is_file() && !is_draft(path) && !path.to_string_lossy().contains(".old-")
        };
        if is_default {
            paths.extend(entries(folder).filter(is_current_file));
        }

        // Jobs are stored too, because a query that somebody has to write again may give the old
        // events new keys.
        let is_job = |path: &PathBuf| {
            is_default || path.extension().is_some_and(|extension| extension == "sql")
        };
        let jobs = entries(&folder.join(JOBS_FOLDER));
        paths.extend(jobs.filter(is_current_file).filter(is_job));

        let mut left_out = Vec::new();
        for reference in settings.references() {
            match reference {
                Reference::SecretFile(path) | Reference::Certificate(path) => {
                    paths.insert(path);
                }
                Reference::Credential(name) if !drop_ins.has_credential(&name) => {
                    left_out.push(format!("the secret credential:{name}"))
                }
                Reference::Variable(name) if !drop_ins.has_variable(&name) => {
                    left_out.push(format!("the secret env:{name}"))
                }
                Reference::Program(path) if !paths.contains(&path) => {
                    left_out.push(format!("the program {}", path.display()))
                }
                _ => {}
            }
        }
        paths.retain(|path| *path != settings.file && *path != folder.join(environment::FILE));

        let settings_file = SetupFile::read(&settings.file, folder, 0)
            .map_err(|error| Refusal::unreadable(&settings.file, &error))?;
        let mut files = vec![settings_file];
        for path in paths {
            match SetupFile::read(&path, folder, files.len()) {
                Ok(file) => files.push(file),
                Err(error) => left_out.push(format!("{} ({error})", path.display())),
            }
        }

        Ok(Self {
            format: FORMAT,
            files,
            left_out,
        })
    }

    /// The contents of the settings file.
    pub(super) fn settings(&self) -> &[u8] {
        &self.files[0].bytes
    }

    /// The path of the settings file within a snapshot.
    pub(super) fn settings_path(&self) -> String {
        format!("/{FOLDER}/{}", self.files[0].name)
    }

    /// Everything that is stored, for a digest.
    pub(super) fn parts(&self) -> impl Iterator<Item = Vec<u8>> {
        self.files
            .iter()
            .map(|file| file.bytes.clone())
            .chain([self.manifest()])
    }

    fn manifest(&self) -> Vec<u8> {
        serde_json::to_vec_pretty(self).expect("the paths are UTF-8")
    }

    pub(super) fn write(&self, contents: &Path) -> Result<(), Refusal> {
        let folder = contents.join(FOLDER);
        make_folder(&folder, 0o700)?;

        let write = |path: PathBuf, bytes: &[u8]| {
            let file = File::options()
                .write(true)
                .create_new(true)
                .mode(0o600)
                .open(&path);
            file.and_then(|mut file| file.write_all(bytes))
                .map_err(|error| cannot(&path, &error))
        };
        for file in &self.files {
            write(folder.join(&file.name), &file.bytes)?;
        }
        write(contents.join(MANIFEST), &self.manifest())
    }

    pub(super) fn read(contents: &Path) -> Result<Self, Refusal> {
        let damaged = |why: &dyn std::fmt::Display| {
            Refusal::new(Kind::BadData, format!("its settings are unreadable: {why}"))
        };
        let manifest = fs::read(contents.join(MANIFEST)).map_err(|error| damaged(&error))?;
        let mut setup: Self = serde_json::from_slice(&manifest).map_err(|error| damaged(&error))?;
        if setup.format > FORMAT || setup.files.is_empty() {
            return Err(damaged(&"they were stored by a later release of Onceward"));
        }

        for file in &mut setup.files {
            file.bytes = fs::read(contents.join(FOLDER).join(&file.name))
                .map_err(|error| damaged(&error))?;
        }
        Ok(setup)
    }

    /// Writes the missing files, and returns a line for each that was missing or differs. With
    /// `replaces_samples`, it also replaces the unchanged files of `init`. Any other file may be
    /// newer than the snapshot's, and is kept.
    pub(super) fn put_back(
        &self,
        settings_file: &Path,
        replaces_samples: bool,
    ) -> Result<Vec<String>, Refusal> {
        let folder = settings_file.parent().unwrap_or(Path::new("/"));
        let service = user::service();
        let service = if user::is_root() { service } else { None };

        let mut lines = Vec::new();
        // The settings come last, so that a restore that is interrupted can be repeated.
        for (at, file) in self.files.iter().enumerate().rev() {
            let path = if at == 0 {
                settings_file.to_owned()
            } else {
                folder.join(&file.path)
            };
            let shown = path.display();
            match fs::read(&path) {
                Ok(bytes) if bytes == file.bytes => continue,
                Ok(bytes) if !replaces_samples || !Preset::has_written(&path, &bytes) => {
                    lines.push(format!("Kept {shown}, which differs from the snapshot's. To get the snapshot's instead, move it away and repeat this command."));
                    continue;
                }
                Ok(_) => {
                    let aside = db::beside(&path, &format!(".old-{}", clock::wall_ms() / 1_000));
                    fs::rename(&path, &aside).map_err(|error| cannot(&path, &error))?;
                    lines.push(format!(
                        "Restored {shown}. The previous file is {}.",
                        aside.display()
                    ));
                }
                Err(error) if error.kind() == io::ErrorKind::NotFound => {
                    lines.push(format!("Restored {shown}."))
                }
                Err(error) => return Err(Refusal::unreadable(&path, &error)),
            }

            file.make_folders(path.parent().unwrap_or(folder), service)?;
            file.write(&path, service)
                .map_err(|error| cannot(&path, &error))?;
        }

        lines.reverse();
        Ok(lines)
    }
}

impl SetupFile {
    fn read(path: &Path, settings_folder: &Path, number: usize) -> io::Result<Self> {
        let found = fs::metadata(path)?;
        if !found.is_file() || found.len() > FILE_BYTES_MAX || path.to_str().is_none() {
            return Err(io::Error::other(
                "not an ordinary file of at most 4 MiB with a UTF-8 name",
            ));
        }

        let folder = fs::metadata(path.parent().unwrap_or(path))?;
        let is_service_group =
            |id: u32| id != 0 && user::service().is_some_and(|(_, gid)| gid == id);

        Ok(Self {
            name: format!(
                "{number}-{}",
                path.file_name().unwrap_or_default().display()
            ),
            path: path
                .strip_prefix(settings_folder)
                .unwrap_or(path)
                .to_owned(),
            mode: found.mode() & 0o777,
            belongs_to_root: found.uid() == 0,
            belongs_to_job_user: user::name(found.uid()).as_deref() == Some(user::JOB_USER),
            has_service_group: is_service_group(found.gid()),
            folder_mode: folder.mode() & 0o755,
            folder_has_service_group: is_service_group(folder.gid()),
            bytes: fs::read(path)?,
        })
    }

    /// Creates the file's folder and those above it. Folders that exist stay as they are.
    fn make_folders(&self, parent: &Path, service: Option<(u32, u32)>) -> Result<(), Refusal> {
        if parent.is_dir() {
            return Ok(());
        }

        let ancestors = Vec::from_iter(parent.ancestors().skip(1));
        for above in ancestors.into_iter().rev() {
            make_folder(above, 0o755)?;
        }
        let mode = if self.belongs_to_root {
            self.folder_mode
        } else {
            0o755
        };
        make_folder(parent, mode)?;

        let group = match service {
            Some((_, gid)) if self.folder_has_service_group => Some(gid),
            _ => None,
        };
        lchown(parent, None, group).map_err(|error| cannot(parent, &error))
    }

    /// Writes the file atomically. `service` has the service's user and group ids, if this process
    /// may change owners.
    fn write(&self, path: &Path, service: Option<(u32, u32)>) -> io::Result<()> {
        let set_owner = |file: &File| {
            let Some((service_uid, gid)) = service else {
                return Ok(());
            };
            let uid = if self.belongs_to_job_user {
                user::job_user().unwrap_or(service_uid)
            } else {
                service_uid
            };
            let owner = (!self.belongs_to_root).then_some(uid);
            let group = self.has_service_group.then_some(gid);
            fchown(file, owner, group)
        };

        // An interrupted restore may have left a secret there.
        remove_drafts_beside(path);
        Draft::with_owner(
            path,
            &self.bytes,
            Mode::Exactly(self.mode & 0o777),
            set_owner,
        )?
        .replace()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_restore_deletes_the_secret_that_a_kill_has_left() {
        let folder = tempfile::tempdir().expect("a folder");
        let [path, other] = ["key", "other"].map(|name| folder.path().join(name));
        fs::write(&other, "secret").expect("written");
        let file = SetupFile::read(&other, folder.path(), 0).expect("read");
        std::mem::forget(Draft::new(&path, b"sec", Mode::Exactly(0o600)).expect("written"));
        assert_eq!(entries(folder.path()).count(), 2);

        file.write(&path, None).expect("written");

        let left = BTreeSet::from_iter(entries(folder.path()));
        assert_eq!(left, [path, other].into());
    }

    /// Root gives the files to a made-up service user, and any other user to itself.
    #[test]
    fn a_file_and_its_missing_folder_get_their_modes_and_the_new_group() {
        let root = tempfile::tempdir().expect("a folder");
        let own = fs::metadata("/proc/self").expect("it exists");
        let (uid, gid) = if user::is_root() {
            (4_241, 4_242)
        } else {
            (own.uid(), own.gid())
        };
        let file = SetupFile {
            name: "0-key".into(),
            path: root.path().join("above/private/key"),
            mode: 0o640,
            belongs_to_root: true,
            belongs_to_job_user: false,
            has_service_group: true,
            folder_mode: 0o750,
            folder_has_service_group: true,
            bytes: b"secret".into(),
        };
        file.make_folders(&root.path().join("above/private"), Some((uid, gid)))
            .expect("made");
        file.write(&file.path, Some((uid, gid))).expect("written");
        let found = ["above", "above/private", "above/private/key"].map(|name| {
            let found = fs::metadata(root.path().join(name)).expect("it exists");
            (found.mode() & 0o777, found.uid(), found.gid())
        });
        assert_eq!(
            found,
            [
                (0o755, own.uid(), own.gid()),
                (0o750, own.uid(), gid),
                (0o640, own.uid(), gid)
            ]
        );
    }
}

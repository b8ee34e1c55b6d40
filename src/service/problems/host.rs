//! Problems of the agent's host: the disk and the files on it.

use std::path::Path;

use super::Survey;
use crate::base::disk;
use crate::base::text::{format, shell};
use crate::config::DEFAULT_PATH;
use crate::model::problem::ProblemKind::{
    BackupMissing, DiskLow, ErasureIncomplete, OffsiteFailing, WalBlocked,
};
use crate::model::problem::Severity::{Critical, Notice, Warning};
use crate::service::last_backup::{self, Damage};
use crate::service::loss::own_files;
use crate::store::db;
use crate::store::inbox::{self, Erasure};
use crate::store::outbox::sqlite;

const DAILY_BACKUPS: &str = "Run `sudo systemctl start onceward-backup` for one now. If daily backups are off, run `sudo systemctl enable --now onceward-backup.timer`";

/// SQLite's `journal_size_limit` for our files. A WAL has more content only while it cannot be
/// restarted.
const WAL_BYTES_MAX: u64 = 32 << 20;

impl Survey<'_> {
    pub(super) fn host(&mut self) -> rusqlite::Result<()> {
        let folder = &self.settings.agent.state_dir;

        self.low_disk(folder);
        self.blocked_wal("inbox.db", &inbox::path(folder));
        self.blocked_wal("outbox.db", &sqlite::own_path(folder));
        self.missing_backup(folder);
        self.damaged_backup(folder);
        self.incomplete_erasure(folder)
    }

    fn low_disk(&mut self, folder: &Path) {
        if let Some(free) = disk::free_bytes(folder)
            && free < self.settings.alert.disk_free
        {
            self.add(DiskLow, Warning, "", "The disk is nearly full")
                .because(format!("{} MiB free in {}", free >> 20, folder.display()))
                .advise(format!(
                    "Free up disk space. Sending stops below {} MiB",
                    disk::FREE_MIN >> 20
                ));
        }
    }

    fn blocked_wal(&mut self, name: &str, path: &Path) {
        let bytes = std::fs::metadata(db::beside(path, "-wal")).map_or(0, |file| file.len());
        let holders = if bytes > WAL_BYTES_MAX {
            db::holder::in_words(path)
        } else {
            String::new()
        };

        // A file that a rebuild has enlarged keeps its size while Litestream runs, but is reused
        // from its start.
        if !holders.is_empty() && db::wal::used_bytes(path).unwrap_or(bytes) > WAL_BYTES_MAX {
            self.add(WalBlocked, Warning, name, format!("The write-ahead log of {name} cannot shrink"))
                .because(format!("it has {} MiB{holders}", bytes >> 20))
                .advise("End that process's transaction, for example a forgotten sqlite3 session, before the disk fills up");
        }
    }

    fn missing_backup(&mut self, folder: &Path) {
        let why = match last_backup::age_ms(folder) {
            None => "no backup is recorded".to_owned(),
            Some(age_ms) if age_ms > last_backup::AGE_MAX_MS => {
                format!("the last backup was made {} ago", format::span(age_ms))
            }
            Some(_) => return,
        };
        let file = self.settings.file.clone();
        let problem = self
            .add(BackupMissing, Notice, "", "A backup is due")
            .because(why)
            .advise(DAILY_BACKUPS);

        // The packaged unit knows only the default settings.
        if file != Path::new(DEFAULT_PATH) {
            let command = format!(
                "onceward --config {} backup --keep 7 FOLDER",
                shell::path(&file)
            );
            problem
                .advise(format!("Run `{command}` daily"))
                .run(command);
        }
    }

    /// The same problem as when an off-site run finds the damage. `losses.rs` adds the way back.
    fn damaged_backup(&mut self, folder: &Path) {
        if let Some(damage) = Damage::read(folder)
            && !own_files::is_outdated(&damage.error, &damage.databases, folder)
        {
            let headline = "The daily backup has found a damaged database";
            self.add(OffsiteFailing, Critical, Damage::SUBJECT, headline)
                .because(damage.error)
                .run("onceward check");
        }
    }

    fn incomplete_erasure(&mut self, folder: &Path) -> rusqlite::Result<()> {
        if !Erasure::read(self.inbox)?.needs_rebuild() {
            return Ok(());
        }

        let lacks_space =
            disk::free_bytes(folder).is_some_and(|free| free < db::scrub::FREE_BYTES_MIN);
        let why = if lacks_space {
            format!(
                ". Erasing them needs {} MiB of free disk space",
                db::scrub::FREE_BYTES_MIN >> 20
            )
        } else {
            String::new()
        };

        self.add(ErasureIncomplete, Notice, "", "Erasure is incomplete")
            .because(format!(
                "fragments of deleted text may remain in the database files{why}"
            ))
            .advise("The running agent erases them by itself, and so does `onceward purge`");
        Ok(())
    }
}

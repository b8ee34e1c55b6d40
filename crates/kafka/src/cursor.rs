//! The position in the agent's event feed, stored in one file per result topic.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Read, Write};
use std::path::PathBuf;

use crate::error::{Error, Result, cannot};
use crate::settings::ResultSettings;

/// Far longer than any cursor.
const BYTES_MAX: u64 = 1024;

pub struct CursorFile {
    pub path: PathBuf,
    /// The state directory. It is locked, so that two processes do not overwrite each other's
    /// position.
    directory: File,
    value: Option<String>,
}

impl CursorFile {
    pub fn open(settings: &ResultSettings) -> Result<Self> {
        Self::read(settings).map_err(|error| {
            Error::Fatal(format!(
                "[results] state_dir {}: {error}",
                settings.state_dir.display()
            ))
        })
    }

    fn read(settings: &ResultSettings) -> io::Result<Self> {
        fs::create_dir_all(&settings.state_dir)?;
        let directory = File::open(&settings.state_dir)?;
        directory.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => {
                io::Error::other("another onceward-kafka is using this directory")
            }
            TryLockError::Error(error) => error,
        })?;

        let path = settings
            .state_dir
            .join(format!("{}.cursor", settings.topic));
        let mut bytes = Vec::new();
        let read = File::open(&path).and_then(|file| file.take(BYTES_MAX).read_to_end(&mut bytes));
        let value = match read {
            // The cursor is not validated here, because the agent rejects a damaged one.
            Ok(_) => Some(String::from_utf8_lossy(&bytes).trim().to_owned()),
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };

        Ok(Self {
            path,
            directory,
            value,
        })
    }

    pub fn get(&self) -> Option<&str> {
        self.value.as_deref()
    }

    /// Replaces the file atomically and durably.
    pub fn save(&mut self, cursor: &str) -> Result<()> {
        if self.get() != Some(cursor) {
            self.write(cursor)
                .map_err(cannot(format!("write {}", self.path.display())))?;
            self.value = Some(cursor.to_owned());
        }
        Ok(())
    }

    fn write(&self, cursor: &str) -> io::Result<()> {
        let temporary = self.path.with_extension("new");

        // Root may run this in the service's directory, so it must not write through a link.
        let _ = fs::remove_file(&temporary);
        let mut file = File::create_new(&temporary)?;
        writeln!(file, "{cursor}")?;
        file.sync_all()?;

        fs::rename(&temporary, &self.path)?;
        self.directory.sync_all()
    }
}

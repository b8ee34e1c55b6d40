//! File locks, and the shared memory of WAL mode with its locks.

use crate::{Disk, Done, Handle, REGION, Refusal};

// SQLite's lock levels.
const UNLOCKED: i32 = 0;
const SHARED: i32 = 1;
const RESERVED: i32 = 2;
const PENDING: i32 = 3;
const EXCLUSIVE: i32 = 4;

impl Disk {
    /// The other handles of the same file.
    fn others(&self, id: u64, file: usize) -> impl Iterator<Item = &Handle> {
        self.handles
            .iter()
            .filter(move |(other, handle)| **other != id && handle.file == file)
            .map(|(_, handle)| handle)
    }

    /// Raises a handle's lock to `level`.
    pub(crate) fn lock(&mut self, id: u64, level: i32) -> Done {
        let handle = self.handle(id)?;
        if handle.level >= level {
            return Ok(());
        }

        let highest = self
            .others(id, handle.file)
            .map(|other| other.level)
            .max()
            .unwrap_or(UNLOCKED);
        let is_free = match level {
            SHARED => highest < PENDING,
            RESERVED => highest < RESERVED,
            _ => highest == UNLOCKED,
        };
        if is_free {
            self.set_level(id, level);
            return Ok(());
        }

        // On the way to EXCLUSIVE, PENDING keeps new readers out.
        if level == EXCLUSIVE && highest <= SHARED {
            self.set_level(id, PENDING);
        }
        Err(Refusal::Busy)
    }

    pub(crate) fn set_level(&mut self, id: u64, level: i32) {
        if let Some(handle) = self.handles.get_mut(&id) {
            handle.level = level;
        }
    }

    pub(crate) fn reserved(&self, id: u64) -> Done<bool> {
        let handle = self.handle(id)?;
        Ok(handle.level >= RESERVED
            || self
                .others(id, handle.file)
                .any(|other| other.level >= RESERVED))
    }

    /// Maps a region of shared memory. The pointer is null if it does not exist and `extend` is
    /// false.
    pub(crate) fn region(&mut self, id: u64, number: usize, extend: bool) -> Done<*mut u8> {
        let file = self.handle(id)?.file;
        if let Some(handle) = self.handles.get_mut(&id) {
            handle.mapped = true;
        }

        let regions = &mut self.files[file].regions;
        if regions.len() <= number && !extend {
            return Ok(std::ptr::null_mut());
        }
        while regions.len() <= number {
            regions.push(Box::new([0; REGION]));
        }
        Ok(regions[number].as_mut_ptr())
    }

    pub(crate) fn shm_lock(&mut self, id: u64, mask: u8, lock: bool, exclusive: bool) -> Done {
        let handle = self.handle(id)?;
        if lock {
            let taken = self.others(id, handle.file).any(|other| {
                other.shm_exclusive & mask != 0 || (exclusive && other.shm_shared & mask != 0)
            });
            if taken {
                return Err(Refusal::Busy);
            }
        }

        if let Some(handle) = self.handles.get_mut(&id) {
            let held = if exclusive {
                &mut handle.shm_exclusive
            } else {
                &mut handle.shm_shared
            };
            if lock { *held |= mask } else { *held &= !mask }
        }
        Ok(())
    }

    pub(crate) fn unmap(&mut self, id: u64) {
        if let Some(handle) = self.handles.get_mut(&id) {
            handle.mapped = false;
            handle.shm_shared = 0;
            handle.shm_exclusive = 0;
        }
        self.free_unused();
    }
}

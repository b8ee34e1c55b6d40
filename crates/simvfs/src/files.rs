//! Opens, changes, syncs and deletes files, and injects the armed faults into those calls.

use crate::{Change, Dice, Disk, Done, Fault, File, Handle, Refusal};

impl Disk {
    /// An open file, unless its process is dead.
    pub(crate) fn handle(&self, id: u64) -> Done<Handle> {
        match self.handles.get(&id) {
            Some(handle) if !handle.dead && !self.dead => Ok(*handle),
            _ => Err(Refusal::Io),
        }
    }

    fn has_suffix(&self, file: usize, suffix: Option<&str>) -> bool {
        suffix.is_some_and(|suffix| {
            self.names
                .iter()
                .any(|(name, number)| *number == file && name.ends_with(suffix))
        })
    }

    /// Counts a call, and returns the fault that strikes it, if any.
    fn strike(&mut self) -> Done<Option<Fault>> {
        if self.dead {
            return Err(Refusal::Io);
        }

        let now = self.calls;
        self.calls += 1;

        let Some(place) = self.faults.iter().position(|(at, _)| *at <= now) else {
            return Ok(None);
        };

        let (_, fault) = self.faults.remove(place);
        self.struck += 1;
        match fault {
            Fault::Die => {
                self.dead = true;
                Err(Refusal::Io)
            }
            Fault::Fails => Err(Refusal::Io),
            Fault::Full => Err(Refusal::Full),
            Fault::Torn | Fault::Lies | Fault::Forgets => Ok(Some(fault)),
        }
    }

    pub(crate) fn change(&mut self, id: u64, mut change: Change) -> Done {
        let file = self.handle(id)?.file;
        if let Change::Write { at, bytes } = &change
            && self.has_suffix(file, self.drops_rewrites)
            && self.files[file].live.get(*at..at + bytes.len()) == Some(bytes)
        {
            return Ok(());
        }

        if let Change::Write { at, bytes } = &change
            && self.has_suffix(file, self.garbles_rewrites)
            && self.files[file].live.get(*at..at + bytes.len()) == Some(bytes)
        {
            let garbage = Change::Write {
                at: *at,
                bytes: vec![0; bytes.len()],
            };
            garbage.apply(&mut self.files[file].durable);
            self.dead = true;
            return Err(Refusal::Io);
        }

        let grows = match &change {
            Change::Write { at, bytes } => at + bytes.len() > self.files[file].live.len(),
            Change::Truncate(_) => false,
        };
        let struck = self.strike()?;
        if self.full && grows {
            return Err(Refusal::Full);
        }
        if struck == Some(Fault::Forgets) {
            return Err(Refusal::Io); // this call is not a sync, so it only fails
        }
        if struck == Some(Fault::Torn) {
            let seed = self.calls;
            match change.torn(seed) {
                Some(torn) => change = torn,
                None => return Err(Refusal::Io),
            }
        }

        let file = &mut self.files[file];
        change.apply(&mut file.live);
        file.unsynced.push(change);

        if struck.is_some() {
            Err(Refusal::Io)
        } else {
            Ok(())
        }
    }

    pub(crate) fn sync(&mut self, id: u64) -> Done {
        let file = self.handle(id)?.file;

        if self.has_suffix(file, self.failing_sync) {
            self.failing_sync = None;
            self.faults.insert(0, (self.calls, Fault::Forgets));
        }

        let struck = self.strike()?;
        if struck == Some(Fault::Torn) {
            return Err(Refusal::Io);
        }
        if struck == Some(Fault::Forgets) {
            let forgetful = self
                .names
                .iter()
                .any(|(name, number)| *number == file && name.contains(self.forgetful));
            if forgetful {
                self.files[file].unsynced.clear();
            }
            return Err(Refusal::Io);
        }

        let forgotten = self.names.iter().any(|(name, number)| {
            *number == file && self.unsynced_names.iter().any(|known| known == name)
        });
        let file = &mut self.files[file];
        file.named = true;
        if !forgotten {
            for change in file.unsynced.drain(..) {
                change.apply(&mut file.durable);
            }
        }

        if struck.is_some() {
            Err(Refusal::Io)
        } else {
            Ok(())
        }
    }

    pub(crate) fn open(&mut self, name: Option<&str>, create: bool) -> Done<u64> {
        if self.dead {
            return Err(Refusal::Io);
        }

        let known = name.and_then(|name| self.names.get(name).copied());
        let file = match known {
            Some(number) => number,
            None if create || name.is_none() => {
                self.files.push(File::default());
                let number = self.files.len() - 1;
                if let Some(name) = name {
                    self.names.insert(name.to_owned(), number);
                }
                number
            }
            None => return Err(Refusal::Io),
        };

        let id = self.next_handle;
        self.next_handle += 1;
        let handle = Handle {
            file,
            foreign: self.opens_foreign,
            ..Handle::default()
        };
        self.handles.insert(id, handle);
        Ok(id)
    }

    pub(crate) fn close(&mut self, id: u64) {
        self.handles.remove(&id);
        self.free_unused();
    }

    pub(crate) fn delete(&mut self, name: &str, sync_folder: bool) -> Done {
        if self.strike()?.is_some() {
            return Err(Refusal::Io);
        }

        if let Some(number) = self.names.remove(name)
            && self.files[number].named
        {
            self.ghosts.insert(name.to_owned(), number);
        }
        if sync_folder {
            self.ghosts.clear();
        }

        self.free_unused();
        Ok(())
    }

    pub(crate) fn sync_folder(&mut self) -> Done {
        if self.strike()?.is_some() {
            return Err(Refusal::Io);
        }

        self.ghosts.clear();
        for number in self.names.values() {
            self.files[*number].named = true;
        }
        self.free_unused();
        Ok(())
    }

    /// Frees the contents of unreachable files, and shared memory that nobody has mapped. File
    /// numbers stay valid.
    pub(crate) fn free_unused(&mut self) {
        let mut used = vec![false; self.files.len()];
        let open = self.handles.values().map(|handle| handle.file);
        let named = self.names.values().copied();
        let deleted = self.ghosts.values().copied();
        for number in open.chain(named).chain(deleted) {
            used[number] = true;
        }
        for (file, used) in self.files.iter_mut().zip(used) {
            if !used {
                *file = File::default();
            }
        }

        let files_mapped: Vec<usize> = self
            .handles
            .values()
            .filter(|handle| handle.mapped)
            .map(|handle| handle.file)
            .collect();
        for (number, file) in self.files.iter_mut().enumerate() {
            if !files_mapped.contains(&number) {
                file.regions.clear();
            }
        }
    }

    pub(crate) fn random(&mut self) -> u64 {
        let mut dice = Dice(self.random);
        let number = dice.next();
        self.random = dice.0;
        number
    }
}

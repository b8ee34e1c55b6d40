//! Derives the disk that the next process finds after a kill or a power cut.
//!
//! After a kill, all live contents remain. After a power cut, each file independently keeps its
//! durable contents and any subset of its unsynced changes, and a write may be torn at a sector.
//! Files whose creation or deletion was not synced may or may not exist.
//!
//! # Invariants
//!
//! - The result depends only on the disk and the seed, so a failing run can be repeated.

use crate::{End, File, Handle, disk};

/// Turns the disk into the one that the next process finds. Files that are still open return only
/// errors, except those of another process after a kill.
pub fn revive(end: End, seed: u64) {
    let mut disk = disk();
    let mut dice = Dice(seed);

    let mut names = std::mem::take(&mut disk.names);
    let ghosts = std::mem::take(&mut disk.ghosts);
    if end == End::Power {
        for (name, number) in ghosts {
            if !names.contains_key(&name) && dice.below(2) == 0 {
                names.insert(name, number);
            }
        }
        names.retain(|_, number| disk.files[*number].named || dice.below(2) == 0);
    }

    for handle in disk.handles.values_mut() {
        if end == End::Kill && handle.foreign {
            continue;
        }
        *handle = Handle {
            file: handle.file,
            mapped: handle.mapped,
            dead: true,
            ..Handle::default()
        };
    }

    for number in names.values_mut() {
        let is_still_open = disk
            .handles
            .values()
            .any(|handle| handle.file == *number && !handle.dead);
        if is_still_open {
            continue;
        }

        let old = &disk.files[*number];
        let bytes = match end {
            End::Kill => old.live.clone(),
            End::Power => after_power_cut(old, &mut dice),
        };
        // After a kill, the unsynced changes can still be lost in a later power cut.
        let (durable, unsynced) = match end {
            End::Kill => (old.durable.clone(), old.unsynced.clone()),
            End::Power => (bytes.clone(), Vec::new()),
        };
        let named = old.named || end == End::Power;

        disk.files.push(File {
            live: bytes,
            durable,
            unsynced,
            named,
            regions: Vec::new(),
        });
        *number = disk.files.len() - 1;
    }

    disk.names = names;
    disk.faults.clear();
    disk.dead = false;
    disk.free_unused();
}

/// Which unsynced changes of a file survive a power cut.
#[derive(Clone, Copy)]
enum Survivors {
    Nothing,
    All,
    /// Those before a random point, at which a write is torn.
    Prefix,
    /// A random subset. Some of the other writes are torn.
    Subset,
}

/// The contents of a file after a power cut.
fn after_power_cut(file: &File, dice: &mut Dice) -> Vec<u8> {
    let survivors = match dice.below(4) {
        0 => Survivors::Nothing,
        1 => Survivors::All,
        2 => Survivors::Prefix,
        _ => Survivors::Subset,
    };
    let prefix_length = dice.below(file.unsynced.len() as u64 + 1) as usize;

    let mut bytes = file.durable.clone();
    for (place, change) in file.unsynced.iter().enumerate() {
        let survives = match survivors {
            Survivors::Nothing => false,
            Survivors::All => true,
            Survivors::Prefix => place < prefix_length,
            Survivors::Subset => dice.below(2) == 0,
        };
        if survives {
            change.apply(&mut bytes);
            continue;
        }

        let is_torn = match survivors {
            Survivors::Nothing | Survivors::All => false,
            Survivors::Prefix => place == prefix_length,
            Survivors::Subset => dice.below(4) == 0,
        };
        if is_torn && let Some(torn) = change.torn(dice.next()) {
            torn.apply(&mut bytes);
        }
    }
    bytes
}

/// A SplitMix64 random number generator.
pub(crate) struct Dice(pub u64);

impl Dice {
    pub(crate) fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        z ^ (z >> 31)
    }

    fn below(&mut self, bound: u64) -> u64 {
        self.next() % bound.max(1)
    }
}

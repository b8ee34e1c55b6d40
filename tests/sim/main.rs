//! The simulation: the real relay, dispatcher and worker on a disk in memory that fails, fills up,
//! lies and loses power, one step at a time. A number decides everything that
//! happens in a world, so a failure can be seen again:
//! `SIM_SEED=N cargo test --test sim -- --nocapture` tells its story.
//!
//! Each run explores new worlds. `SIM_WORLDS` says how many.
//!
//! Worlds run with and without another process that keeps read transactions open, and beside a
//! followed application that dies in its commits. Others have concurrent requests.
#![cfg(debug_assertions)] // the clocks of the simulation exist in debug builds only

#[path = "../support/load.rs"]
mod load;
mod vendor;
mod world;

use std::sync::{Mutex, PoisonError};

use simvfs::Fault;
use world::readers::{self, INBOX, INBOX_WAL, OUTBOX_WAL};
use world::{followed, requests};

/// There is one disk for the whole process, so one test runs at a time.
static DISK: Mutex<()> = Mutex::new(());

/// A damaged file can break any check of a world.
const ANY_FAILURE: &str = "";

fn number(name: &str) -> Option<u64> {
    std::env::var(name).ok()?.parse().ok()
}

#[test]
fn no_world_sends_twice_or_loses_a_message() {
    let _disk = DISK.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(seed) = number("SIM_SEED") {
        world::run(seed, true);
        followed::run(seed, true);
        requests::run(seed, true);
        return;
    }
    let first = load::seed("SIM_FIRST_SEED", 1);
    let worlds = number("SIM_WORLDS").unwrap_or(load::size(16, 400));
    let mut figures = world::Figures::default();
    world::run(1_797_504_486_000_920, false); // it once found a log with a hole
    for seed in first..first + worlds {
        figures.add(&world::run(seed, false));
        figures.add(&followed::run(seed, false));
        figures.add(&requests::run(seed, false));
    }
    println!("{worlds} worlds from SIM_SEED={first} on: {figures:?}");
    figures.have_tried_everything();
}

#[test]
fn a_failed_commit_acknowledges_no_request_of_its_group() {
    let _disk = DISK.lock().unwrap_or_else(PoisonError::into_inner);
    for fault in [Fault::Torn, Fault::Lies, Fault::Full] {
        requests::fail_each_step_of_a_commit(fault);
    }
}

/// A request that is made before its claim is on the disk must be found by the simulation; else it
/// proves nothing.
#[test]
fn a_disk_that_never_syncs_is_found_out() {
    let _disk = DISK.lock().unwrap_or_else(PoisonError::into_inner);
    // Such a disk also loses messages and damages files. Only the check for duplicates counts here.
    let found = search_from(12)
        .find(|&seed| fails_with(world::DUPLICATE, move || world::run_on_a_lying_disk(seed)));
    let seed = found.expect("2,000 worlds on a disk that loses claims, and nothing was sent twice");
    println!("world {seed} sends twice");
}

#[test]
fn a_hole_in_the_inbox_wal_is_repaired_despite_readers() {
    let _disk = DISK.lock().unwrap_or_else(PoisonError::into_inner);
    readers::hole_in_the_inbox_wal(None);
    assert!(fails_with(world::DUPLICATE, || {
        readers::hole_in_the_inbox_wal(Some(INBOX_WAL))
    }));
}

#[test]
fn the_inbox_wal_is_not_rewritten_after_a_reboot_unless_the_former_boot_is_unknown() {
    let _disk = DISK.lock().unwrap_or_else(PoisonError::into_inner);
    readers::two_power_cuts(world::EARLIER_BOOT);
    for unknown in ["", &world::EARLIER_BOOT[..20]] {
        assert!(fails_with(world::DUPLICATE, move || {
            readers::two_power_cuts(unknown)
        }));
    }
}

#[test]
fn a_claim_that_appears_after_the_start_does_not_stay_sending() {
    let _disk = DISK.lock().unwrap_or_else(PoisonError::into_inner);
    readers::claim_that_appears_after_the_start();
}

#[test]
fn a_hole_in_the_inbox_file_is_repaired_despite_readers() {
    let _disk = DISK.lock().unwrap_or_else(PoisonError::into_inner);
    readers::hole_in_the_inbox_file(None);
    assert!(fails_with(ANY_FAILURE, || readers::hole_in_the_inbox_file(
        Some(INBOX)
    )));
}

#[test]
fn a_hole_in_the_outbox_wal_is_repaired_despite_readers() {
    let _disk = DISK.lock().unwrap_or_else(PoisonError::into_inner);
    readers::hole_in_the_outbox_wal(None);
    assert!(fails_with(ANY_FAILURE, || readers::hole_in_the_outbox_wal(
        Some(OUTBOX_WAL)
    )));
}

#[test]
fn random_worlds_send_twice_if_the_wal_is_not_rewritten() {
    let _disk = DISK.lock().unwrap_or_else(PoisonError::into_inner);
    let found = search_from(20).find(|&seed| {
        fails_with(world::DUPLICATE, move || {
            readers::run(seed, false, Some(INBOX_WAL))
        })
    });
    let seed = found.expect("2,000 worlds with holes in the WAL, and nothing was sent twice");
    println!("world {seed} sends twice");
    readers::run(seed, false, None);
}

#[test]
fn nothing_is_sent_for_a_row_beside_a_hot_journal() {
    let _disk = DISK.lock().unwrap_or_else(PoisonError::into_inner);
    assert!(
        followed::die_in_each_step_of_a_commit() > 0,
        "no step left a hot journal"
    );
}

#[test]
fn followed_rows_are_taken_back_if_the_agent_does_not_sync_them() {
    let _disk = DISK.lock().unwrap_or_else(PoisonError::into_inner);
    let found = search_from(0).find(|&seed| {
        fails_with(followed::TAKEN_BACK, move || {
            followed::run_without_sync(seed)
        })
    });
    println!(
        "world {} sends a lost row",
        found.expect("2,000 worlds without a sync, and no row was taken back")
    );
}

/// The seeds in which to look for a failure. The first one has failed before, but any change to the
/// agent can move the failure.
fn search_from(seed: u64) -> std::ops::Range<u64> {
    seed..seed + 2_000
}

/// Whether a world fails with a message that contains `text`.
fn fails_with<T: Send + 'static>(text: &str, world: impl FnOnce() -> T + Send + 'static) -> bool {
    // A world that fails leaves files open until its thread ends.
    let panic = std::thread::spawn(world).join().err();
    panic
        .and_then(|panic| panic.downcast::<String>().ok())
        .is_some_and(|message| message.contains(text))
}

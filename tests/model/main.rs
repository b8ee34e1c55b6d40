//! The protocol as a model. To learn the protocol, read `protocol.rs`; `world.rs` has the things
//! that it speaks of. Then `search.rs` looks at every world that these steps can lead to, with
//! kills, power cuts, failed commits, lost answers, old copies and hasty people, and `mistakes.rs`
//! shows that it would find what is wrong. `shared.rs` does the same for two agents that share an
//! outbox, `doubt.rs` for retries at a receiver that deduplicates, and `requests.rs` for cancelling
//! and rescheduling.
//!
//! With `--nocapture`, the tests print how many worlds there are, and the shortest way to the harm
//! that each mistake does.

mod doubt;
mod failover;
mod hand_back;
mod mistakes;
mod order;
mod protocol;
mod requests;
mod search;
mod shared;
mod world;

use mistakes::Mistake;
use search::Promise::*;

#[test]
fn every_promise_holds_in_every_world() {
    match search::run(None, &[AtMostOnce, AlwaysARecord, ComesToRest]) {
        Ok(worlds) => println!("{worlds} worlds"),
        Err(broken) => panic!("{broken}"),
    }
}

#[test]
fn every_mistake_is_found() {
    for (mistake, promise) in Mistake::ALL {
        match search::run(Some(*mistake), &[*promise]) {
            Ok(worlds) => panic!("{mistake:?} breaks nothing in {worlds} worlds"),
            Err(broken) => println!("{mistake:?}: {broken}"),
        }
    }
}

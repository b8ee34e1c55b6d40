//! One message on a route with a fallback destination.
//!
//! Only a PENDING message moves, in one commit, and only if no request for it ever had an unknown
//! outcome. Both vendors deduplicate and answer lookups, which is the hardest case: each is right
//! about itself and knows nothing about the other.

use onceward::internal::model::Status::{self, *};

use crate::search::explore;
use Mistake::*;

const PRIMARY: usize = 0;
const FALLBACK: usize = 1;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Mistake {
    MovesInFlight,
    MovesInDoubt,
    MovesAnError,
    MovesWhilePaused,
    ChecksOnlyCurrentOptOuts,
    StoresTheMoveWithTheOutcome,
    TrustsLookupsAfterARestore,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Row {
    status: Status,
    destination: usize,
    has_moved: bool,
    was_unknown: bool,
    is_restored: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Worker {
    Idle,
    Claimed {
        vendor: usize,
    },
    Finished {
        vendor: usize,
        next: Status,
        is_unknown: bool,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct World {
    row: Row,
    backup: Option<Row>,
    worker: Worker,
    is_paused: bool,
    opted_out: [bool; 2],
    accepted: [bool; 2],
    /// A request or a move went against an opt-out or a pause.
    broke_a_rule: bool,
}

type Step = (&'static str, World);

impl World {
    const START: Self = Self {
        row: Row {
            status: Pending,
            destination: PRIMARY,
            has_moved: false,
            was_unknown: false,
            is_restored: false,
        },
        backup: None,
        worker: Worker::Idle,
        is_paused: false,
        opted_out: [false; 2],
        accepted: [false; 2],
        broke_a_rule: false,
    };

    fn with(mut self, change: impl FnOnce(&mut Self)) -> Self {
        change(&mut self);
        self
    }

    fn is_safe(self) -> bool {
        self.accepted != [true; 2] && !self.broke_a_rule
    }

    fn restarted(mut self) -> Self {
        self.worker = Worker::Idle;
        if self.row.status == Sending {
            (self.row.status, self.row.was_unknown) = (Error, true);
        }
        self
    }

    fn environment(self) -> Vec<Step> {
        let mut steps = vec![
            ("the agent is killed", self.restarted()),
            (
                "a backup is made",
                Self {
                    backup: Some(self.row),
                    ..self
                },
            ),
            (
                "a person pauses or resumes",
                Self {
                    is_paused: !self.is_paused,
                    ..self
                },
            ),
            (
                "opt-out of the primary",
                self.with(|world| world.opted_out[PRIMARY] = true),
            ),
            (
                "opt-out of the fallback",
                self.with(|world| world.opted_out[FALLBACK] = true),
            ),
        ];
        if let Some(row) = self.backup {
            let status = if row.status == Pending {
                Held
            } else {
                row.status
            };
            let row = Row {
                status,
                is_restored: true,
                ..row
            };
            steps.push((
                "the backup is restored and adopted",
                Self { row, ..self }.restarted(),
            ));
        }
        steps
    }

    /// A destination may look down at any time, so the move does not depend on it here.
    fn dispatcher(self, mistake: Option<Mistake>) -> Vec<Step> {
        let (row, has) = (self.row, |one| mistake == Some(one));
        let other = 1 - row.destination;
        let mut steps = Vec::new();
        let may_move = match row.status {
            Pending => !row.was_unknown || has(MovesInDoubt),
            Sending => has(MovesInFlight),
            Error => has(MovesAnError),
            _ => false,
        };
        if may_move && (!self.is_paused || has(MovesWhilePaused)) {
            let row = Row {
                status: Pending,
                destination: other,
                has_moved: true,
                ..row
            };
            steps.push((
                "the message moves",
                Self {
                    row,
                    broke_a_rule: self.is_paused,
                    ..self
                },
            ));
        }
        if row.status == Pending && self.worker == Worker::Idle {
            let claim = |vendor| Self {
                row: Row {
                    status: Sending,
                    ..row
                },
                worker: Worker::Claimed { vendor },
                ..self
            };
            steps.push(("it is claimed", claim(row.destination)));
            if may_move && has(StoresTheMoveWithTheOutcome) {
                steps.push((
                    "it is claimed for the other vendor",
                    claim(other).with(|world| world.row.has_moved = true),
                ));
            }
        }
        let trusts_lookups = !row.is_restored || has(TrustsLookupsAfterARestore);
        if row.status == Error && !self.accepted[row.destination] && trusts_lookups {
            steps.push((
                "a lookup says never received",
                self.with(|world| world.row.status = Pending),
            ));
        }
        if let Worker::Finished {
            vendor,
            next,
            is_unknown,
        } = self.worker
        {
            let recorded = Row {
                status: next,
                destination: vendor,
                was_unknown: row.was_unknown || is_unknown,
                ..row
            };
            let row = if row.status == Sending { recorded } else { row };
            steps.push((
                "the outcome is recorded",
                Self {
                    row,
                    worker: Worker::Idle,
                    ..self
                },
            ));
        }
        steps
    }

    fn worker(self, mistake: Option<Mistake>) -> Vec<Step> {
        let Worker::Claimed { vendor } = self.worker else {
            return Vec::new();
        };
        let finish = |world: Self, next, is_unknown| Self {
            worker: Worker::Finished {
                vendor,
                next,
                is_unknown,
            },
            ..world
        };
        let checks_both = self.row.has_moved && mistake != Some(ChecksOnlyCurrentOptOuts);
        if self.opted_out[vendor] || checks_both && self.opted_out[PRIMARY] {
            let next = if self.opted_out[PRIMARY] {
                Skipped
            } else {
                Pending
            };
            return vec![(
                "the final check finds an opt-out",
                finish(self, next, false),
            )];
        }
        let accepted = self.with(|world| {
            world.accepted[vendor] = true;
            world.broke_a_rule = world.opted_out[PRIMARY] || world.opted_out[vendor];
        });
        vec![
            ("the vendor accepts", finish(accepted, Sent, false)),
            (
                "the response is lost, and a retry is planned",
                finish(accepted, Pending, true),
            ),
            ("the response is lost", finish(accepted, Error, true)),
            ("the request is lost", finish(self, Error, true)),
            (
                "the vendor is unreachable or out of credit",
                finish(self, Pending, false),
            ),
        ]
    }
}

fn check(mistake: Option<Mistake>, invariant: impl Fn(World) -> bool) -> Result<usize, String> {
    let steps = |world: World| {
        [
            world.dispatcher(mistake),
            world.worker(mistake),
            world.environment(),
        ]
        .concat()
    };
    explore([("a message is due", World::START)], steps, invariant)
}

#[test]
fn no_message_reaches_both_vendors_or_evades_an_opt_out_or_a_pause() {
    println!(
        "{} worlds",
        check(None, World::is_safe).unwrap_or_else(|trace| panic!("{trace}"))
    );
}

/// A protocol that never fails over would be safe too.
#[test]
fn the_fallback_can_be_reached() {
    assert!(check(None, |world| !world.accepted[FALLBACK]).is_err());
}

#[test]
fn every_mistake_is_found() {
    for mistake in [
        MovesInFlight,
        MovesInDoubt,
        MovesAnError,
        MovesWhilePaused,
        ChecksOnlyCurrentOptOuts,
        StoresTheMoveWithTheOutcome,
        TrustsLookupsAfterARestore,
    ] {
        match check(Some(mistake), World::is_safe) {
            Ok(worlds) => panic!("{mistake:?} breaks nothing in {worlds} worlds"),
            Err(trace) => println!("{mistake:?}:\n  {trace}"),
        }
    }
}

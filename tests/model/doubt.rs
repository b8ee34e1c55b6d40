//! One message at a receiver that deduplicates by an idempotency key: the only case in which an
//! unknown outcome is retried.
//!
//! The commit that makes such a message PENDING also stores its [`Doubt`]. A retry needs the same
//! receiver and key header and the same boot, and must begin before the deadline. Acceptance makes
//! the message SENT; every other exit is ERROR.
//!
//! Assumptions: a receiver remembers a key for the window and no longer, counted from the request
//! that it accepted, and a request arrives when it begins. (In practice the receiver's memory must
//! exceed the window by the request timeout.)

use onceward::internal::model::Status::{self, *};

use Mistake::*;
use Promise::*;

/// `idempotency_window`, in ticks.
const WINDOW: u8 = 2;
/// The search covers this uptime in each of two boots: enough for a window to start late and still
/// end.
const LAST_TICK: u8 = WINDOW + 1;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Promise {
    /// The customer gets the message at most once.
    AtMostOnce,
    /// No status says "not sent" for a message that the customer got, and none says SENT for one
    /// that they did not get.
    TruthfulStatus,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Mistake {
    /// The behaviour of release 0.1.0.
    DoubtIsNotStored,
    DoubtIsStoredInALaterCommit,
    RetriesWithoutAKey,
    IgnoresReceiver,
    IgnoresKeyHeader,
    IgnoresBoot,
    DeadlineIsCheckedOnlyAtTheClaim,
    DeadlineIsInclusive,
    WindowStartsAtTheOutcome,
    EachUnknownOutcomeRenewsTheWindow,
    UnsentRetryClearsDoubt,
    RestartRetriesRequestsInFlight,
    /// This exit applies to a message in doubt as to any other.
    ExitIgnoresDoubt(Status),
    ClosedWindowMeansExpired,
    OldReleaseCanCommit,
    MigrationIgnoresAttempts,
}

const MISTAKES: &[(Mistake, Promise)] = &[
    (DoubtIsNotStored, AtMostOnce),
    (DoubtIsStoredInALaterCommit, AtMostOnce),
    (RetriesWithoutAKey, AtMostOnce),
    (IgnoresReceiver, AtMostOnce),
    (IgnoresKeyHeader, AtMostOnce),
    (IgnoresBoot, AtMostOnce),
    (DeadlineIsCheckedOnlyAtTheClaim, AtMostOnce),
    (DeadlineIsInclusive, AtMostOnce),
    (WindowStartsAtTheOutcome, AtMostOnce),
    (EachUnknownOutcomeRenewsTheWindow, AtMostOnce),
    (UnsentRetryClearsDoubt, AtMostOnce),
    (RestartRetriesRequestsInFlight, AtMostOnce),
    (ExitIgnoresDoubt(Failed), TruthfulStatus),
    (ExitIgnoresDoubt(Held), TruthfulStatus),
    (ExitIgnoresDoubt(Cancelled), TruthfulStatus),
    (ExitIgnoresDoubt(Skipped), TruthfulStatus),
    (ExitIgnoresDoubt(Expired), TruthfulStatus),
    (ExitIgnoresDoubt(Parked), TruthfulStatus),
    (ClosedWindowMeansExpired, TruthfulStatus),
    (OldReleaseCanCommit, AtMostOnce),
    (MigrationIgnoresAttempts, AtMostOnce),
];

/// The settings that decide whether a repeat is recognised.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Destination {
    receiver: u8,
    key_header: Option<u8>,
}

const ORIGINAL: Destination = Destination {
    receiver: 0,
    key_header: Some(0),
};

/// Stored with the message after an unknown outcome.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Doubt {
    destination: Destination,
    boot: u8,
    /// An uptime, so it is meaningless in another boot.
    deadline: u8,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Outcome {
    Accepted,
    Unknown,
    /// Unreachable, throttled or too late: this request sent nothing, and may be retried.
    NotSent,
    /// The receiver or the final check refused this request. Without doubt, the message gets this
    /// status.
    Refused(Status),
}

/// The agent's memory, which a kill erases.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Agent {
    Stopped,
    Idle,
    Claimed,
    Finished {
        began: u8,
        outcome: Outcome,
    },
    /// Only with [`DoubtIsStoredInALaterCommit`].
    StoringDoubt(Doubt),
}

/// The key of the request that a receiver accepted.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct RememberedKey {
    destination: Destination,
    ticks_left: u8,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct World {
    status: Status,
    doubt: Option<Doubt>,
    /// The inbox is not migrated yet, and its `attempt` table has an unknown outcome that 0.1.0
    /// ignored.
    forgotten_doubt: bool,
    agent: Agent,
    /// `None` if the destination was removed.
    destination: Option<Destination>,
    boot: u8,
    uptime: u8,
    remembered: Option<RememberedKey>,
    /// How often the customer got the message.
    deliveries: u8,
}

type Step = (&'static str, World);

fn initial_worlds() -> [Step; 3] {
    let new = World {
        status: Pending,
        doubt: None,
        forgotten_doubt: false,
        agent: Agent::Stopped,
        destination: Some(ORIGINAL),
        boot: 0,
        uptime: 0,
        remembered: None,
        deliveries: 0,
    };
    let upgraded = World {
        forgotten_doubt: true,
        ..new.accept(ORIGINAL)
    };
    [
        ("a new message is PENDING", new),
        (
            "0.1.0 lost a response and left the message PENDING",
            upgraded,
        ),
        (
            "0.1.0 lost a response and the message was put on hold",
            World {
                status: Held,
                ..upgraded
            },
        ),
    ]
}

impl World {
    /// The receiver accepts a request, and delivers it unless it recognises the key.
    fn accept(self, destination: Destination) -> Self {
        if self
            .remembered
            .is_some_and(|key| key.destination == destination)
        {
            return self;
        }
        let remembered = destination.key_header.map(|_| RememberedKey {
            destination,
            ticks_left: WINDOW,
        });
        Self {
            remembered,
            deliveries: self.deliveries + 1,
            ..self
        }
    }

    /// What can happen around the agent at any moment.
    fn environment_steps(self) -> Vec<Step> {
        let stopped = Self {
            agent: Agent::Stopped,
            ..self
        };
        let mut steps = vec![("the agent is killed", stopped)];
        if self.uptime < LAST_TICK {
            let aged = self.remembered.map(|key| RememberedKey {
                ticks_left: key.ticks_left - 1,
                ..key
            });
            let remembered = aged.filter(|key| key.ticks_left > 0);
            steps.push((
                "time passes",
                Self {
                    uptime: self.uptime + 1,
                    remembered,
                    ..self
                },
            ));
        }
        if self.boot == 0 {
            steps.push((
                "the machine reboots",
                Self {
                    boot: 1,
                    uptime: 0,
                    ..stopped
                },
            ));
        }
        if self.agent == Agent::Stopped {
            let edits = [
                (
                    "the receiver is replaced",
                    Some(Destination {
                        receiver: 1,
                        ..ORIGINAL
                    }),
                ),
                (
                    "the key header is renamed",
                    Some(Destination {
                        key_header: Some(1),
                        ..ORIGINAL
                    }),
                ),
                (
                    "the key header is removed",
                    Some(Destination {
                        key_header: None,
                        ..ORIGINAL
                    }),
                ),
                ("the destination is removed", None),
                ("the original settings return", Some(ORIGINAL)),
            ];
            steps.extend(edits.map(|(edit, destination)| {
                (
                    edit,
                    Self {
                        destination,
                        ..self
                    },
                )
            }));
        }
        steps
    }

    fn keeps(self, promise: Promise) -> bool {
        match (promise, self.status) {
            (AtMostOnce, _) => self.deliveries <= 1,
            (TruthfulStatus, Sent) => self.deliveries > 0,
            (TruthfulStatus, Sending | Error) => true,
            (TruthfulStatus, Pending) if self.doubt.is_some() => true,
            (TruthfulStatus, _) => self.deliveries == 0 || self.forgotten_doubt,
        }
    }
}

/// The agent's rules, with at most one seeded mistake.
struct Protocol(Option<Mistake>);

impl Protocol {
    fn has(&self, mistake: Mistake) -> bool {
        self.0 == Some(mistake)
    }

    fn steps(&self, world: World) -> Vec<Step> {
        let idle = World {
            agent: Agent::Idle,
            ..world
        };
        match (world.agent, world.destination) {
            (Agent::Stopped, _) => {
                vec![
                    ("the agent starts", self.start(idle)),
                    ("0.1.0 runs", self.downgrade(world)),
                ]
            }
            (Agent::Idle, _) => self.dispatch(world),
            (Agent::Claimed, Some(destination)) => self.request(world, destination),
            (Agent::Finished { began, outcome }, Some(destination)) => {
                vec![(
                    "the outcome is committed",
                    self.record(idle, destination, began, outcome),
                )]
            }
            (Agent::StoringDoubt(doubt), _) => {
                vec![(
                    "the doubt is committed",
                    World {
                        doubt: Some(doubt),
                        ..idle
                    },
                )]
            }
            (_, None) => unreachable!("a claim needs a destination"),
        }
    }

    fn start(&self, world: World) -> World {
        let status = match world.status {
            _ if world.forgotten_doubt && !self.has(MigrationIgnoresAttempts) => Error,
            Sending if self.has(RestartRetriesRequestsInFlight) => Pending,
            Sending => Error,
            status => status,
        };
        World {
            status,
            forgotten_doubt: false,
            ..world
        }
    }

    /// Release 0.1.0 would ignore the doubt, but it cannot commit a claim to a migrated inbox.
    fn downgrade(&self, world: World) -> World {
        let claims =
            self.has(OldReleaseCanCommit) && !world.forgotten_doubt && world.status == Pending;
        match world.destination {
            Some(destination) if claims => World {
                status: Sent,
                ..world.accept(destination)
            },
            _ => world,
        }
    }

    fn dispatch(&self, world: World) -> Vec<Step> {
        let cancel = ("a person cancels it", self.exit(world, Cancelled));
        match world.status {
            Pending => vec![
                self.claim(world),
                cancel,
                ("a person holds it", self.exit(world, Held)),
                ("the customer opts out", self.exit(world, Skipped)),
                ("it expires", self.exit(world, Expired)),
            ],
            Held | Parked => vec![
                cancel,
                (
                    "a person releases it",
                    World {
                        status: Pending,
                        ..world
                    },
                ),
            ],
            Error if world.deliveries == 0 => {
                vec![(
                    "a person rightly settles it as not sent",
                    World {
                        status: Pending,
                        doubt: None,
                        ..world
                    },
                )]
            }
            _ => Vec::new(),
        }
    }

    /// Moves the message to a status that means "not sent", or to ERROR if it is in doubt.
    fn exit(&self, world: World, status: Status) -> World {
        let in_doubt = world.doubt.is_some() && !self.has(ExitIgnoresDoubt(status));
        World {
            status: if in_doubt { Error } else { status },
            ..world
        }
    }

    fn claim(&self, world: World) -> Step {
        let Some(destination) = world.destination else {
            return ("it has no destination", self.exit(world, Parked));
        };
        let is_unchanged = |doubt: Doubt| {
            (doubt.destination.receiver == destination.receiver || self.has(IgnoresReceiver))
                && (doubt.destination.key_header == destination.key_header
                    || self.has(IgnoresKeyHeader))
                && (doubt.boot == world.boot || self.has(IgnoresBoot))
        };
        if !world.doubt.is_none_or(is_unchanged) {
            return (
                "the destination or the boot differs",
                World {
                    status: Error,
                    ..world
                },
            );
        }
        if self.is_too_late(world) {
            let status = if self.has(ClosedWindowMeansExpired) {
                Expired
            } else {
                Error
            };
            return ("the window is over", World { status, ..world });
        }
        (
            "the claim is committed",
            World {
                status: Sending,
                agent: Agent::Claimed,
                ..world
            },
        )
    }

    fn is_too_late(&self, world: World) -> bool {
        let grace = u8::from(self.has(DeadlineIsInclusive));
        world
            .doubt
            .is_some_and(|doubt| world.uptime >= doubt.deadline + grace)
    }

    fn request(&self, world: World, destination: Destination) -> Vec<Step> {
        let finish = |world: World, outcome| World {
            agent: Agent::Finished {
                began: world.uptime,
                outcome,
            },
            ..world
        };
        if self.is_too_late(world) && !self.has(DeadlineIsCheckedOnlyAtTheClaim) {
            return vec![(
                "the request would begin too late",
                finish(world, Outcome::NotSent),
            )];
        }
        let accepted = world.accept(destination);
        vec![
            ("the receiver accepts", finish(accepted, Outcome::Accepted)),
            (
                "the receiver accepts, and the response is lost",
                finish(accepted, Outcome::Unknown),
            ),
            ("the request is lost", finish(world, Outcome::Unknown)),
            (
                "the receiver is unreachable or responds 429",
                finish(world, Outcome::NotSent),
            ),
            (
                "the receiver refuses",
                finish(world, Outcome::Refused(Failed)),
            ),
            (
                "the final check finds an opt-out",
                finish(world, Outcome::Refused(Skipped)),
            ),
            (
                "the final check finds it expired",
                finish(world, Outcome::Refused(Expired)),
            ),
        ]
    }

    fn record(&self, world: World, destination: Destination, began: u8, outcome: Outcome) -> World {
        let pending = World {
            status: Pending,
            ..world
        };
        let start = if self.has(WindowStartsAtTheOutcome) {
            world.uptime
        } else {
            began
        };
        let earlier = world
            .doubt
            .filter(|_| !self.has(EachUnknownOutcomeRenewsTheWindow));
        let doubt = earlier.unwrap_or(Doubt {
            destination,
            boot: world.boot,
            deadline: start + WINDOW,
        });
        let deduplicates = destination.key_header.is_some() || self.has(RetriesWithoutAKey);
        match outcome {
            Outcome::Accepted => World {
                status: Sent,
                doubt: None,
                ..world
            },
            Outcome::Refused(status) => self.exit(world, status),
            Outcome::NotSent if self.has(UnsentRetryClearsDoubt) => World {
                doubt: None,
                ..pending
            },
            Outcome::NotSent => pending,
            Outcome::Unknown if !deduplicates => World {
                status: Error,
                ..world
            },
            Outcome::Unknown if self.has(DoubtIsNotStored) => pending,
            Outcome::Unknown if self.has(DoubtIsStoredInALaterCommit) => World {
                agent: Agent::StoringDoubt(doubt),
                ..pending
            },
            Outcome::Unknown => World {
                doubt: Some(doubt),
                ..pending
            },
        }
    }

    fn check(&self, invariant: impl Fn(World) -> bool) -> Result<usize, String> {
        let steps = |world| {
            self.steps(world)
                .into_iter()
                .chain(world.environment_steps())
                .collect()
        };
        crate::search::explore(initial_worlds(), steps, invariant)
    }
}

#[test]
fn both_promises_hold_in_every_world() {
    match Protocol(None).check(|world| world.keeps(AtMostOnce) && world.keeps(TruthfulStatus)) {
        Ok(worlds) => println!("{worlds} worlds"),
        Err(trace) => panic!("a promise is broken:\n  {trace}"),
    }
}

/// A protocol that never retries would keep both promises too.
#[test]
fn a_retry_can_be_accepted() {
    let is_accepted_retry = |world: World| {
        world.doubt.is_some()
            && matches!(
                world.agent,
                Agent::Finished {
                    outcome: Outcome::Accepted,
                    ..
                }
            )
    };
    assert!(
        Protocol(None)
            .check(|world| !is_accepted_retry(world))
            .is_err()
    );
}

#[test]
fn every_mistake_is_found() {
    for &(mistake, promise) in MISTAKES {
        match Protocol(Some(mistake)).check(|world| world.keeps(promise)) {
            Ok(worlds) => panic!("{mistake:?} breaks nothing in {worlds} worlds"),
            Err(trace) => println!("{mistake:?} breaks {promise:?}:\n  {trace}"),
        }
    }
}

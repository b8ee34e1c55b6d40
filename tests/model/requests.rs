//! One scheduled message, and two requests of its application to cancel or reschedule it.
//!
//! The relay notes the time, reads the unanswered requests, and has them applied in a commit that
//! also stores their answers. It then writes the answers back, together with the message's state.
//! The dispatcher claims the message only if a complete read began after it was due. A row is
//! ingested in the same commit as its requests.

use Mistake::*;
use Promise::*;

const FIRST_DUE: u8 = 1;
const LAST_TICK: u8 = 2;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Promise {
    /// The message is sent only as the requests allow that were committed before it was due, taken
    /// in commit order.
    TimelyRequestsWin,
    /// No answer contradicts what happens to the message.
    TruthfulAnswers,
    /// A request keeps its first answer, and is not applied again.
    AppliedOnce,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Mistake {
    ClaimsWithoutARead,
    AnyEarlierReadCounts,
    TimeIsNotedAfterTheRead,
    FailedReadCounts,
    PartialReadCounts,
    IngestsWithoutItsRequests,
    AppliesNewestFirst,
    RowInTheOutboxIsUnknown,
    CancelsASentMessage,
    AdoptedCountsAsUnsent,
    AnswersAreNotStored,
    StateIsNotWrittenBack,
    AdoptKeepsItsOwnTime,
}

const MISTAKES: &[(Mistake, Promise)] = &[
    (ClaimsWithoutARead, TimelyRequestsWin),
    (AnyEarlierReadCounts, TimelyRequestsWin),
    (TimeIsNotedAfterTheRead, TimelyRequestsWin),
    (FailedReadCounts, TimelyRequestsWin),
    (PartialReadCounts, TimelyRequestsWin),
    (IngestsWithoutItsRequests, TimelyRequestsWin),
    (AppliesNewestFirst, TimelyRequestsWin),
    (RowInTheOutboxIsUnknown, TruthfulAnswers),
    (CancelsASentMessage, TruthfulAnswers),
    (AdoptedCountsAsUnsent, TruthfulAnswers),
    (AnswersAreNotStored, AppliedOnce),
    (StateIsNotWrittenBack, TruthfulAnswers),
    (AdoptKeepsItsOwnTime, TruthfulAnswers),
];

/// What a request asks for, and the state of an unsent message.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Plan {
    At(u8),
    Cancelled,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Answer {
    Applied,
    TooLate,
    Refused,
    UnknownKey,
}

/// One value for each of the two requests, in commit order.
type Each<T> = [Option<T>; 2];

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Outbox {
    plan: Plan,
    requests: Each<Plan>,
    answers: Each<Answer>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
struct Inbox {
    /// `None` until the row is ingested.
    plan: Option<Plan>,
    is_sent: bool,
    /// Held after a restore, because it may have been sent.
    is_adopted: bool,
    answers: Each<Answer>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Relay {
    Idle,
    Read {
        at: u8,
        requests: Each<Plan>,
        ingests: bool,
    },
    Applied {
        answers: Each<Answer>,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct World {
    now: u8,
    outbox: Outbox,
    inbox: Inbox,
    relay: Relay,
    /// When the last complete read began. In memory only.
    read_at: Option<u8>,
    was_restored: bool,
    // The rest is known only to the observer.
    /// The result of the timely requests. `None` once a late one has made either outcome
    /// acceptable.
    wanted: Option<Plan>,
    sent_at: Option<u8>,
    was_replayed: bool,
}

const START: World = World {
    now: 0,
    outbox: Outbox {
        plan: Plan::At(FIRST_DUE),
        requests: [None; 2],
        answers: [None; 2],
    },
    inbox: Inbox {
        plan: None,
        is_sent: false,
        is_adopted: false,
        answers: [None; 2],
    },
    relay: Relay::Idle,
    read_at: None,
    was_restored: false,
    wanted: Some(Plan::At(FIRST_DUE)),
    sent_at: None,
    was_replayed: false,
};

type Step = (&'static str, World);

impl World {
    fn keeps(self, promise: Promise) -> bool {
        let obeys = |plan| {
            self.sent_at
                .is_none_or(|sent| matches!(plan, Plan::At(due) if due <= sent))
        };
        let Outbox {
            requests, answers, ..
        } = self.outbox;
        match promise {
            TimelyRequestsWin => self.wanted.is_none_or(obeys),
            TruthfulAnswers => (0..2).all(|nth| match (requests[nth], answers[nth]) {
                (Some(Plan::At(_)), Some(Answer::Applied)) if nth == 0 && requests[1].is_some() => {
                    true
                }
                (Some(plan), Some(Answer::Applied)) => obeys(plan),
                (_, Some(Answer::TooLate)) => self.sent_at.is_some() || self.was_restored,
                (_, answer) => answer != Some(Answer::UnknownKey),
            }),
            AppliedOnce => !self.was_replayed,
        }
    }

    fn commit(mut self, request: Plan) -> Self {
        if let Some(free) = self.outbox.requests.iter_mut().find(|slot| slot.is_none()) {
            *free = Some(request);
            self.wanted = match self.wanted {
                Some(Plan::At(due)) => (self.now < due).then_some(request),
                settled => settled,
            };
        }
        self
    }

    fn killed(self) -> Self {
        Self {
            relay: Relay::Idle,
            read_at: None,
            ..self
        }
    }
}

struct Protocol(Option<Mistake>);

impl Protocol {
    fn has(&self, mistake: Mistake) -> bool {
        self.0 == Some(mistake)
    }

    fn steps(&self, world: World) -> Vec<Step> {
        let mut steps = vec![
            (
                "time passes",
                World {
                    now: LAST_TICK.min(world.now + 1),
                    ..world
                },
            ),
            ("the application cancels", world.commit(Plan::Cancelled)),
            (
                "the application postpones",
                world.commit(Plan::At(LAST_TICK)),
            ),
            (
                "the application moves it back",
                world.commit(Plan::At(FIRST_DUE)),
            ),
            (
                "the application moves it earlier",
                world.commit(Plan::At(0)),
            ),
            ("the agent is killed", world.killed()),
        ];
        if self.may_claim(world) {
            let inbox = Inbox {
                is_sent: true,
                ..world.inbox
            };
            steps.push((
                "the message is sent",
                World {
                    inbox,
                    sent_at: Some(world.now),
                    ..world
                },
            ));
        }
        if world.inbox.is_adopted && world.sent_at.is_none() {
            let inbox = Inbox {
                is_adopted: false,
                ..world.inbox
            };
            steps.push((
                "an operator finds it unsent and releases it",
                World { inbox, ..world },
            ));
        }
        if !world.was_restored {
            steps.extend(self.restores(World {
                was_restored: true,
                ..world
            }));
        }
        steps.extend(self.relay_steps(world));
        steps
    }

    fn may_claim(
        &self,
        World {
            inbox,
            now,
            read_at,
            ..
        }: World,
    ) -> bool {
        let Some(Plan::At(due)) = inbox.plan else {
            return false;
        };
        let is_read = read_at.is_some_and(|at| due <= at || self.has(AnyEarlierReadCounts));
        due <= now
            && !inbox.is_sent
            && !inbox.is_adopted
            && (is_read || self.has(ClaimsWithoutARead))
    }

    fn restores(&self, world: World) -> [Step; 2] {
        let outbox = Outbox {
            requests: world.outbox.requests,
            ..START.outbox
        };
        let plan = match world.outbox.plan {
            Plan::At(_) if self.has(AdoptKeepsItsOwnTime) => START.outbox.plan,
            plan => plan,
        };
        let inbox = Inbox {
            plan: Some(plan),
            is_adopted: true,
            ..Inbox::default()
        };
        [
            (
                "the application's file is restored",
                World { outbox, ..world },
            ),
            // An adopted message cannot be rescheduled, so only the answers bind from here on.
            (
                "the inbox is restored and adopted",
                World {
                    inbox,
                    wanted: None,
                    ..world.killed()
                },
            ),
        ]
    }

    fn relay_steps(&self, mut world: World) -> Vec<Step> {
        match world.relay {
            Relay::Idle => self.reads(world),
            Relay::Read {
                at,
                requests,
                ingests,
            } => {
                if ingests {
                    world.inbox.plan.get_or_insert(world.outbox.plan);
                } else {
                    world.read_at = Some(if self.has(TimeIsNotedAfterTheRead) {
                        world.now
                    } else {
                        at
                    });
                }
                let mut answers = [None; 2];
                for nth in if self.has(AppliesNewestFirst) {
                    [1, 0]
                } else {
                    [0, 1]
                } {
                    answers[nth] =
                        requests[nth].and_then(|request| self.apply(&mut world, nth, request));
                }
                vec![(
                    "the dispatcher commits",
                    World {
                        relay: Relay::Applied { answers },
                        ..world
                    },
                )]
            }
            Relay::Applied { answers } => {
                world.outbox.answers = [0, 1].map(|nth| answers[nth].or(world.outbox.answers[nth]));
                if !self.has(StateIsNotWrittenBack) {
                    world.outbox.plan = world.inbox.plan.unwrap_or(world.outbox.plan);
                }
                vec![(
                    "the relay writes back",
                    World {
                        relay: Relay::Idle,
                        ..world
                    },
                )]
            }
        }
    }

    fn reads(&self, world: World) -> Vec<Step> {
        let World { outbox, now, .. } = world;
        let pending =
            [0, 1].map(|nth| outbox.requests[nth].filter(|_| outbox.answers[nth].is_none()));
        let read = |requests, ingests| World {
            relay: Relay::Read {
                at: now,
                requests,
                ingests,
            },
            ..world
        };
        let with_row = if self.has(IngestsWithoutItsRequests) {
            [None; 2]
        } else {
            pending
        };
        let after_a_batch = if self.has(PartialReadCounts) {
            Some(now)
        } else {
            world.read_at
        };
        vec![
            ("the relay reads the requests", read(pending, false)),
            ("the relay claims the row", read(with_row, true)),
            (
                "the relay reads a full batch for other keys",
                World {
                    read_at: after_a_batch,
                    ..world
                },
            ),
            (
                "the file is locked",
                World {
                    read_at: self.has(FailedReadCounts).then_some(now),
                    ..world
                },
            ),
        ]
    }

    /// `None`: the request waits for its row.
    fn apply(&self, world: &mut World, nth: usize, request: Plan) -> Option<Answer> {
        let inbox = &mut world.inbox;
        match inbox.answers[nth] {
            Some(_) if self.has(AnswersAreNotStored) => world.was_replayed = true,
            Some(answer) => return Some(answer),
            None => {}
        }
        let Some(plan) = inbox.plan else {
            return self
                .has(RowInTheOutboxIsUnknown)
                .then_some(Answer::UnknownKey);
        };
        let may_be_sent = inbox.is_sent && !self.has(CancelsASentMessage)
            || inbox.is_adopted && !self.has(AdoptedCountsAsUnsent);
        let answer = match (plan, request) {
            _ if may_be_sent => Answer::TooLate,
            (Plan::Cancelled, Plan::At(_)) => Answer::Refused,
            _ => Answer::Applied,
        };
        if answer == Answer::Applied || inbox.is_adopted && request == Plan::Cancelled {
            inbox.plan = Some(request);
        }
        inbox.answers[nth] = Some(answer);
        Some(answer)
    }

    fn check(&self, invariant: impl Fn(World) -> bool) -> Result<usize, String> {
        crate::search::explore(
            [("the application inserts the message", START)],
            |world| self.steps(world),
            invariant,
        )
    }
}

#[test]
fn every_promise_holds_in_every_world() {
    let promises = [TimelyRequestsWin, TruthfulAnswers, AppliedOnce];
    match Protocol(None).check(|world| promises.iter().all(|promise| world.keeps(*promise))) {
        Ok(worlds) => println!("{worlds} worlds"),
        Err(trace) => panic!("a promise is broken:\n  {trace}"),
    }
}

/// A protocol that never sends would keep the promises too.
#[test]
fn a_message_that_was_moved_earlier_can_be_sent_earlier() {
    assert!(
        Protocol(None)
            .check(|world| world.sent_at != Some(0))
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

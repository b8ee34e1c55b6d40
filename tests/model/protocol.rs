//! The protocol, step by step. Read it from top to bottom: a message goes from the program through
//! relay, dispatcher and worker to the vendor; then comes all that can get in its way.
//!
//! What the parts do by themselves is `to.work(...)`. What may happen to them is `to.may(...)`.

use onceward::internal::model::Status::{self, *};

use crate::mistakes::Mistake::*;
use crate::world::{Event, Inbox, OldCopy, Outbox, Outcome, Relay, Row, RowStatus, Worker, World};

impl World {
    /// All that can happen next.
    pub fn steps(&self) -> Vec<Step> {
        let mut to = Steps {
            from: *self,
            list: Vec::new(),
        };
        self.program(&mut to);
        self.relay(&mut to);
        self.dispatcher(&mut to);
        self.worker(&mut to);
        self.reports(&mut to);
        self.person(&mut to);
        self.crashes(&mut to);
        self.old_copies(&mut to);
        self.adopt(&mut to);
        to.list
    }

    /// The program inserts its event, as often as it likes: while there is a row, that adds
    /// nothing. Perhaps its commit is not synced.
    fn program(&self, to: &mut Steps) {
        let insert = |event| {
            self.with(|next| {
                next.outbox.row = Some(Row {
                    event,
                    status: RowStatus::Pending,
                })
            })
        };
        match self.outbox.row {
            None => {
                to.may("the program inserts the event", insert(Event::Ours));
                if self.inbox.message.is_some() {
                    to.may(
                        "the program inserts another event under the same key",
                        insert(Event::Another),
                    );
                }
            }
            Some(Row {
                status: RowStatus::Ended(_),
                ..
            }) if self.inbox.message.is_some() => {
                to.may(
                    "the outbox is cleaned",
                    self.with(|next| next.outbox.row = None),
                );
            }
            Some(_) => {}
        }
    }

    /// The relay does everything in one transaction of the outbox: it marks the row that the agent
    /// has, tells how the message stands, and claims what waits. Then it hands over what it has
    /// claimed. It needs no memory: a row that was claimed and never marked comes again.
    fn relay(&self, to: &mut Steps) {
        match self.relay {
            Relay::Looks { .. } if self.waits_for_adopt() => {}
            Relay::Looks { taken } => {
                let told = self.with(|next| {
                    next.relay = Relay::Looks { taken: false };
                    if taken {
                        next.outbox.mark();
                    }
                    next.outbox.tell(next.inbox.message);
                });
                // After an error, the commit may be in the file all the same.
                let failed = Relay::Looks {
                    taken: taken && RemembersMarksThatFailed.is_made(),
                };
                // This is not worth a sync: what a power cut takes back is told again.
                to.work("the relay tells", told);
                to.may(
                    "the relay tells, and its commit reports an error",
                    Self {
                        relay: failed,
                        ..told
                    },
                );

                if let Some(Row {
                    event,
                    status: RowStatus::Pending | RowStatus::Publishing,
                }) = told.outbox.row
                {
                    let claimed = told.with(|next| {
                        next.outbox.row = Some(Row {
                            event,
                            status: RowStatus::Publishing,
                        });
                        // Synced, and the program's own commit with it: no customer hears of an
                        // order that a power cut takes back.
                        if !ClaimsInTheOutboxAreNotSynced.is_made() {
                            next.outbox_on_disk = next.outbox;
                        }
                        if PublishedBeforeItIsOnDisk.is_made() {
                            next.outbox.mark();
                        }
                    });
                    to.work(
                        "the relay claims",
                        Self {
                            relay: Relay::HandsOver(event),
                            ..claimed
                        },
                    );
                    to.may(
                        "the relay claims, and its commit reports an error",
                        Self {
                            relay: failed,
                            ..claimed
                        },
                    );
                }
            }
            Relay::HandsOver(event) => {
                // It waits; it can never be sent; it is not allowed.
                for first in [Pending, Parked, Skipped] {
                    let write = |inbox: &mut Inbox| inbox.take_over(event, first);
                    let answer = |next: &mut Self, is_on_disk| {
                        next.relay = Relay::Looks { taken: is_on_disk }
                    };
                    self.turn(to, "the relay hands over", write, answer);
                }
            }
        }
    }

    /// One turn of the dispatcher: what has arrived and the next claim go into one synced commit.
    /// Only then does the sender get its answer, and a worker the job. If the commit reports an
    /// error, it may be in the file all the same; the sender still has what it sent.
    fn turn(
        &self,
        to: &mut Steps,
        what: &'static str,
        write: impl Fn(&mut Inbox),
        answer: impl Fn(&mut Self, bool),
    ) {
        if self.claim_in_doubt {
            return;
        }
        let written = self.with(|next| write(&mut next.inbox));
        let done = written.with(|next| answer(next, true));
        let failed = |next: &mut Self| {
            answer(next, false);
            next.claim_in_doubt = TakesBackEveryClaim.is_made();
        };
        to.work(what, done);
        to.may_also(what, "; the commit fails", self.with(failed));
        to.may_also(
            what,
            "; the commit reports an error, but is in the file",
            written.with(failed),
        );

        if written.inbox.is(Pending) && done.worker == Worker::Free && !self.inbox.is_a_copy {
            let claim = |next: &mut Self| {
                if !RequestBeforeTheClaimIsOnDisk.is_made() {
                    next.inbox.set(Sending);
                }
            };
            let claimed = Self {
                worker: Worker::HasAJob,
                ..done.with(claim)
            };
            to.work_also(what, "; the dispatcher claims the message", claimed);
            let in_doubt = written.with(claim).with(|next| {
                answer(next, false);
                next.claim_in_doubt = true;
                if UsesClaimsOfAFailedCommit.is_made() {
                    next.worker = Worker::HasAJob;
                }
            });
            to.may_also(
                what,
                "; the dispatcher claims the message; the commit reports an error, but is in the file",
                in_doubt,
            );
        }
    }

    /// After a failed commit, the dispatcher opens the file anew. The number of the turn tells
    /// whether the commit is there. If so, it takes back the claims of that turn, and only those:
    /// nobody has sent them.
    fn dispatcher(&self, to: &mut Steps) {
        if self.claim_in_doubt {
            to.work(
                "the dispatcher takes its claim back",
                self.with(|next| {
                    next.claim_in_doubt = false;
                    if next.inbox.is(Sending) {
                        next.inbox.set(Pending);
                    }
                }),
            );
        }
        self.turn(to, "nothing arrives", |_| {}, |_, _| {});
        if RetentionForgetsKeysTooEarly.is_made() && self.inbox.is(Sent) {
            to.may(
                "retention deletes the message",
                self.with(|next| next.inbox.message = None),
            );
        }
    }

    /// A worker sends one request for one claim, and the vendor does as it likes.
    fn worker(&self, to: &mut Steps) {
        let knows = |outcome| Self {
            worker: Worker::Knows(outcome),
            ..*self
        };
        match self.worker {
            Worker::Free => {}
            Worker::HasAJob => {
                let requests = 2.min(self.requests + 1);
                to.work(
                    "the worker sends the request",
                    Self {
                        worker: Worker::Asks,
                        requests,
                        ..*self
                    },
                );
                to.may(
                    "the final check says no, or there is no connection",
                    knows(Outcome::NotSent),
                );
            }
            Worker::Asks => {
                let heard = Self {
                    worker: Worker::IsHeard,
                    customer_has_it: true,
                    ..*self
                };
                to.work("the vendor accepts the message", heard);
                to.may("the vendor refuses the message", knows(Outcome::Refused));
                to.may(
                    "the request is lost, and nobody answers",
                    knows(Outcome::Unknown),
                );
                let requests = self.requests.saturating_sub(1);
                to.may(
                    "the vendor says that nothing was sent",
                    Self {
                        requests,
                        ..knows(Outcome::NotSent)
                    },
                );
            }
            Worker::IsHeard => {
                to.work("the answer arrives", knows(Outcome::Accepted));
                to.may("the answer is lost", knows(Outcome::Unknown));
            }
            Worker::Knows(outcome) => {
                let endings: &[Status] = match outcome {
                    Outcome::Accepted => &[Sent],
                    Outcome::Refused => &[Failed],
                    // Later again; the same would happen again; not allowed any more.
                    Outcome::NotSent => &[Pending, Parked, Skipped],
                    Outcome::Unknown if ResendsAfterATimeout.is_made() => &[Pending],
                    Outcome::Unknown => &[Error],
                };
                for ending in endings {
                    // If the commit fails, the dispatcher keeps the outcome.
                    let answer = |next: &mut Self, is_on_disk| {
                        if is_on_disk {
                            next.worker = Worker::Free;
                        }
                    };
                    self.turn(
                        to,
                        "the dispatcher records the outcome",
                        |inbox| inbox.finish(*ending),
                        answer,
                    );
                }
            }
        }
    }

    /// The vendor reports the delivery: soon, late, or while the request is still under way.
    fn reports(&self, to: &mut Steps) {
        if self.customer_has_it && !self.inbox.delivered {
            self.turn(
                to,
                "a report says that the customer has it",
                Inbox::learn_delivered,
                |_, _| {},
            );
        }
    }

    /// A person decides. Where the agent warns that the message may have been sent, a person can be
    /// wrong.
    fn person(&self, to: &mut Steps) {
        let Some(message) = self.inbox.message else {
            return;
        };
        let decisions: &[(&'static str, Status)] = match message.status {
            Pending => &[
                ("a person holds it", Held),
                ("a person cancels it", Cancelled),
            ],
            Held | Parked => &[
                ("a person releases it", Pending),
                ("a person cancels it", Cancelled),
            ],
            Error => &[
                ("a person settles it as sent", Sent),
                ("a person settles it as failed", Failed),
                ("a person settles it as not sent", Pending),
            ],
            _ => &[],
        };
        for (what, status) in decisions {
            let mut next = self.with(|next| next.inbox.move_on(*status));
            if *status == Pending && (message.status == Error || message.warns) {
                if self.customer_has_it {
                    next.person_was_wrong = true;
                } else {
                    next.requests = 0;
                }
            }
            to.may(what, next);
        }
    }

    /// The agent may die at any moment. The program's file may lose what was not synced.
    fn crashes(&self, to: &mut Steps) {
        to.may(
            "the agent is killed, and starts again",
            self.with(Self::start),
        );
        let after_power_cut = Self {
            outbox: self.outbox_on_disk,
            ..*self
        };
        to.may(
            "the power goes, and the agent starts again",
            after_power_cut.with(Self::start),
        );
        to.may(
            "the system writes the outbox to the disk",
            Self {
                outbox_on_disk: self.outbox,
                ..*self
            },
        );
    }

    /// Memory is gone. What was SENDING may have been sent, and nobody knows: ERROR.
    fn start(&mut self) {
        self.relay = Relay::Looks { taken: false };
        self.claim_in_doubt = false;
        self.worker = Worker::Free;
        self.inbox.finish(if StartResendsWhatWasSending.is_made() {
            Pending
        } else {
            Error
        });
    }

    /// Somebody copies a file, and puts it back later; or the inbox is lost. As long as one of the
    /// two files knows the message, the promises hold.
    fn old_copies(&self, to: &mut Steps) {
        let knows = |outbox: Outbox| outbox.row.is_some_and(|row| row.event == Event::Ours);
        let outbox_knows = knows(self.outbox) && knows(self.outbox_on_disk);
        match self.copy {
            // Only copies in which the message still waits are dangerous.
            OldCopy::None => {
                if !matches!(
                    self.outbox.row,
                    Some(Row {
                        status: RowStatus::Ended(_),
                        ..
                    })
                ) {
                    to.may(
                        "somebody copies the outbox",
                        Self {
                            copy: OldCopy::Outbox(self.outbox),
                            ..*self
                        },
                    );
                }
                if self
                    .inbox
                    .message
                    .is_none_or(|message| message.status == Pending)
                {
                    to.may(
                        "somebody copies the inbox",
                        Self {
                            copy: OldCopy::Inbox(self.inbox),
                            ..*self
                        },
                    );
                }
            }
            // The agent may run meanwhile.
            OldCopy::Outbox(outbox) if self.inbox.message.is_some() || knows(outbox) => {
                let told = if NumbersAreNotKeptInTheOutbox.is_made() {
                    self.outbox.told
                } else {
                    outbox.told
                };
                let outbox = Outbox { told, ..outbox };
                to.may(
                    "the old copy of the outbox is put back",
                    Self {
                        copy: OldCopy::None,
                        outbox,
                        outbox_on_disk: outbox,
                        ..*self
                    },
                );
            }
            // The next start compares the inbox with a witness outside its folder, which remembers
            // the last turn.
            OldCopy::Inbox(inbox) if inbox.message.is_some() || outbox_knows => {
                let inbox = Inbox {
                    is_a_copy: !CopiesAreNotNoticed.is_made(),
                    ..inbox
                };
                let restored = Self {
                    copy: OldCopy::None,
                    inbox,
                    ..*self
                };
                to.may(
                    "the old copy of the inbox is put back, and the agent starts",
                    restored.with(Self::start),
                );
            }
            _ => {}
        }
        if outbox_knows {
            let lost = Self {
                inbox: Inbox::new(NEW_AGENT),
                ..*self
            };
            to.may(
                "the inbox is lost, and the agent starts with a new one",
                lost.with(Self::start),
            );
        }
    }

    /// Nothing is taken over or sent from a copy, or from another agent's outbox, until a person
    /// adopts it. The agent gets a new identity first: older copies of the outbox have the numbers
    /// of another count, and must not pass for its own.
    fn adopt(&self, to: &mut Steps) {
        if !self.waits_for_adopt() || self.claim_in_doubt {
            return;
        }
        let in_inbox = self.with(|next| {
            if self.inbox.is_a_copy && !AdoptKeepsTheIdentity.is_made() {
                next.inbox.agent = NEW_AGENT;
            }
            next.inbox.adopt(next.outbox.row);
        });
        to.may(
            "a person adopts, and it breaks off between the files",
            in_inbox,
        );
        to.may(
            "a person adopts",
            in_inbox.with(|next| {
                next.outbox = Outbox {
                    agent: next.inbox.agent,
                    told: 0,
                    ..next.outbox
                };
                next.outbox_on_disk = next.outbox;
                next.inbox.is_a_copy = false;
            }),
        );
    }

    pub fn waits_for_adopt(&self) -> bool {
        self.inbox.is_a_copy || self.outbox.agent != self.inbox.agent
    }
}

/// An identity that no file has yet.
const NEW_AGENT: u8 = 2;

/// One thing that can happen.
pub struct Step {
    pub what: [&'static str; 2],
    /// The parts do it by themselves, when nothing fails and nobody interferes.
    pub is_work: bool,
    pub next: World,
}

struct Steps {
    from: World,
    list: Vec<Step>,
}

impl Steps {
    fn work(&mut self, what: &'static str, next: World) {
        self.add([what, ""], true, next);
    }

    fn work_also(&mut self, what: &'static str, also: &'static str, next: World) {
        self.add([what, also], true, next);
    }

    fn may(&mut self, what: &'static str, next: World) {
        self.add([what, ""], false, next);
    }

    fn may_also(&mut self, what: &'static str, also: &'static str, next: World) {
        self.add([what, also], false, next);
    }

    fn add(&mut self, what: [&'static str; 2], is_work: bool, next: World) {
        let next = next.simplified();
        if next != self.from {
            self.list.push(Step {
                what,
                is_work,
                next,
            });
        }
    }
}

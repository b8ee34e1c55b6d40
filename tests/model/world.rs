//! What there is: two files, the parts of the agent, and the truth at the vendor. The methods of
//! the files are what SQL does in `src/store/`; `protocol.rs` says who uses it when.

use std::cmp::Ordering;

use onceward::internal::model::Status::{self, *};

use crate::mistakes::Mistake::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct World {
    /// As every program sees it.
    pub outbox: Outbox,
    /// As a power cut would leave it.
    pub outbox_on_disk: Outbox,
    /// Each commit is synced, so a power cut changes nothing here.
    pub inbox: Inbox,
    /// An old copy of one of the files, which somebody keeps.
    pub copy: OldCopy,

    pub relay: Relay,
    /// The dispatcher's last commit reported an error, and is in the file all the same, with a
    /// claim.
    pub claim_in_doubt: bool,
    pub worker: Worker,

    /// Requests to the vendor, not counting those that were certainly not sent.
    pub requests: u8,
    pub customer_has_it: bool,
    /// Somebody has said "it was not sent", and it was.
    pub person_was_wrong: bool,
}

/// `outbox.db`, or an application's file.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Outbox {
    pub row: Option<Row>,
    /// The number of the last change of a status that was written here.
    pub told: u8,
    /// The agent that serves it.
    pub agent: u8,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Row {
    pub event: Event,
    pub status: RowStatus,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Event {
    /// The one whose message we follow.
    Ours,
    /// Another one under the same key: an application got an old copy of its file back, and counts
    /// its orders from there.
    Another,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum RowStatus {
    /// The row belongs to the program.
    Pending,
    /// Claimed by the relay.
    Publishing,
    /// On the agent's disk.
    Published,
    Ended(Status),
}

/// `inbox.db`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Inbox {
    pub message: Option<Message>,
    /// The other event is here too: HELD, under a key of its own.
    pub has_another: bool,
    /// A report has said that the customer has our message.
    pub delivered: bool,
    pub agent: u8,
    /// It is a restored backup or a clone, and nobody has adopted it.
    pub is_a_copy: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Message {
    pub status: Status,
    /// The number of its last change that the outbox should know.
    pub change: u8,
    /// Its reason says that it may have been sent before.
    pub warns: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum OldCopy {
    None,
    Outbox(Outbox),
    Inbox(Inbox),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Relay {
    /// Looks for something to do. `taken`: its last row is on the agent's disk, and not marked yet.
    Looks { taken: bool },
    /// Has claimed a row, and waits until the dispatcher has written the message.
    HandsOver(Event),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Worker {
    Free,
    /// The SENDING row is on disk.
    HasAJob,
    /// The request has left.
    Asks,
    /// The vendor has accepted it. The answer is on its way.
    IsHeard,
    /// The outcome is not written yet.
    Knows(Outcome),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Outcome {
    Accepted,
    Refused,
    NotSent,
    Unknown,
}

impl RowStatus {
    /// What the program reads: PUBLISHED until the message has ended.
    pub fn of(status: Status) -> Self {
        if status.is_finished() {
            Self::Ended(status)
        } else {
            Self::Published
        }
    }
}

impl Outbox {
    /// The agent has the row on its disk.
    pub fn mark(&mut self) {
        if let Some(Row {
            status: status @ RowStatus::Publishing,
            ..
        }) = &mut self.row
        {
            *status = RowStatus::Published;
        }
    }

    /// Writes how the message stands, with the number of that change, if it is newer than the last
    /// one here.
    pub fn tell(&mut self, message: Option<Message>) {
        let Some(message) = message.filter(|message| message.change > self.told) else {
            return;
        };
        self.told = message.change;
        if let Some(row) = &mut self.row {
            let is_taken_over = !matches!(row.status, RowStatus::Pending | RowStatus::Publishing);
            if is_taken_over && row.event == Event::Ours || TellsRowsThatWereNotTakenOver.is_made()
            {
                row.status = RowStatus::of(message.status);
            }
        }
    }
}

impl Inbox {
    pub const fn new(agent: u8) -> Self {
        Self {
            message: None,
            has_another: false,
            delivered: false,
            agent,
            is_a_copy: false,
        }
    }

    pub fn is(&self, status: Status) -> bool {
        self.message.is_some_and(|message| message.status == status)
    }

    /// Changes the status, by the table of legal moves.
    pub fn set(&mut self, status: Status) {
        let message = self.message.as_mut().expect("there is a message");
        assert!(
            message.status.may_become(status),
            "{} -> {status} is not in the table",
            message.status
        );
        message.status = status;
        message.warns = false;
    }

    /// Changes the status, and lets the outbox know.
    pub fn move_on(&mut self, status: Status) {
        self.set(status);
        self.tell_again();
    }

    fn tell_again(&mut self) {
        self.message.as_mut().expect("there is a message").change += 1;
    }

    /// The same event again changes nothing, but its outbox hears anew how it stands. Another event
    /// under the same key is HELD, under a key of its own.
    pub fn take_over(&mut self, event: Event, first: Status) {
        match (event, self.message) {
            (Event::Another, _) => self.has_another = true,
            (Event::Ours, Some(_)) if !NoUniqueKey.is_made() => self.tell_again(),
            (Event::Ours, _) => {
                self.message = Some(Message {
                    status: first,
                    change: 0,
                    warns: false,
                });
                if first != Pending {
                    self.tell_again();
                }
            }
        }
    }

    /// Records what came of a request, if the message is still SENDING. An early report knows
    /// better.
    pub fn finish(&mut self, ending: Status) {
        if self.is(Sending) {
            match ending {
                _ if self.delivered && !ForgetsEarlyReports.is_made() => self.move_on(Sent),
                Pending => self.set(Pending),
                _ => self.move_on(ending),
            }
        }
    }

    /// Whatever we thought of it, the customer has it. While a request is under way, its outcome
    /// comes first.
    pub fn learn_delivered(&mut self) {
        self.delivered = true;
        let believed: &[Status] = if IgnoresReportsAfterNotSent.is_made() {
            &[Error]
        } else {
            &[Error, Pending, Held, Parked, Failed]
        };
        if believed.iter().any(|status| self.is(*status)) {
            self.move_on(Sent);
        }
    }

    /// Believes what the outbox knows to be finished. All else that waits is HELD, and says that it
    /// may have been sent.
    pub fn adopt(&mut self, row: Option<Row>) {
        let held = if AdoptSends.is_made() { Pending } else { Held };
        if let Some(message) = &mut self.message
            && matches!(message.status, Pending | Held | Parked)
        {
            message.warns |= message.status != Held || !AdoptDoesNotWarnOfHeldMessages.is_made();
            message.status = held;
            self.tell_again();
        }
        match row {
            Some(Row {
                event: Event::Another,
                ..
            }) => self.has_another = true,
            Some(Row { status, .. }) => {
                let known = if let RowStatus::Ended(status) = status {
                    status
                } else {
                    held
                };
                match self.message {
                    None => {
                        self.message = Some(Message {
                            status: known,
                            change: 1,
                            warns: known == held,
                        });
                        if self.delivered && !AdoptForgetsReports.is_made() {
                            self.learn_delivered();
                        }
                    }
                    Some(message)
                        if message.status != Sending && message.status.may_become(known) =>
                    {
                        self.move_on(known);
                    }
                    Some(_) => {}
                }
            }
            None => {}
        }
    }
}

impl World {
    pub const START: Self = {
        let outbox = Outbox {
            row: None,
            told: 0,
            agent: 0,
        };
        Self {
            outbox,
            outbox_on_disk: outbox,
            inbox: Inbox::new(0),
            copy: OldCopy::None,
            relay: Relay::Looks { taken: false },
            claim_in_doubt: false,
            worker: Worker::Free,
            requests: 0,
            customer_has_it: false,
            person_was_wrong: false,
        }
    };

    /// The same world with one change.
    pub fn with(mut self, change: impl FnOnce(&mut Self)) -> Self {
        change(&mut self);
        self
    }

    /// Forgets what makes no difference. Without this, there would be no end of worlds.
    pub fn simplified(mut self) -> Self {
        // Only which numbers are equal and which are newer matters.
        let agent = std::mem::take(&mut self.inbox.agent);
        let mut change = 0;
        if let Some(message) = &mut self.inbox.message {
            change = message.change;
            message.change = change.min(1);
        }
        let count = |outbox: &mut Outbox| {
            let is_served = outbox.agent == agent;
            outbox.agent = u8::from(!is_served);
            outbox.told = match outbox.told.cmp(&change) {
                Ordering::Equal if is_served => change.min(1),
                Ordering::Greater if is_served => 2,
                _ => 0,
            };
        };
        count(&mut self.outbox);
        count(&mut self.outbox_on_disk);
        match &mut self.copy {
            OldCopy::None => {}
            OldCopy::Outbox(outbox) => count(outbox),
            OldCopy::Inbox(inbox) => {
                inbox.agent = u8::from(inbox.agent != agent);
                inbox.message = inbox.message.map(|message| Message {
                    change: message.change.min(1),
                    ..message
                });
            }
        }
        // If the other event is in no outbox any more, its message is none of our business.
        let copied = if let OldCopy::Outbox(outbox) = self.copy {
            outbox.row
        } else {
            None
        };
        let rows = [self.outbox.row, self.outbox_on_disk.row, copied];
        let is_gone = rows.iter().flatten().all(|row| row.event == Event::Ours);
        if is_gone && self.relay != Relay::HandsOver(Event::Another) {
            self.inbox.has_another = false;
            if let OldCopy::Inbox(inbox) = &mut self.copy {
                inbox.has_another = false;
            }
        }
        // Nobody counts requests after a person was wrong.
        if self.person_was_wrong {
            self.requests = 0;
        }
        self
    }
}

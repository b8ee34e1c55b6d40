//! Hand-back as a model: one message and two agents that stop cleanly or are killed at any step. An
//! operator holds, releases and cancels. At most once, the database fails over to an earlier state
//! or an inbox is restored, and an agent can be lost for good.

use std::collections::HashSet;
use std::hash::BuildHasherDefault;

use Mistake::*;

use crate::search::Quick;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Mistake {
    FreesTheRowFirst,
    HandsBackAnUnknownOutcome,
    HandsBackACancelledMessage,
    DropsTheHold,
    AppliesATombstoneTwice,
    DoesNotCompleteAtTheNextStart,
    FreesTheRowAfterAFailover,
    GivesUpWhileReconciling,
    DoesNotRestoreHolds,
    AStaleCopyClearsTheHold,
    ReassignSkipsClaimedRows,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Hold {
    No,
    ByOperator,
    /// MAY_BE_SENT or REASSIGNED.
    Doubt,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Row {
    Missing,
    Free(Hold),
    Publishing(usize, Hold),
    Published(usize),
    Ended,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Message {
    None,
    Waiting(Hold),
    Sending,
    Sent,
    Error,
    Cancelled,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Phase {
    /// Stopped, or started and not reconciled.
    Down,
    Running,
    /// It has given up its messages in the inbox.
    Stopping,
    /// It has reconciled for the last time.
    Leaving,
    Lost,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Inbox {
    message: Message,
    /// Whether the outbox has confirmed the message as this agent's.
    is_confirmed: bool,
    tombstone: Option<Hold>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Database {
    row: Row,
    /// Whether each agent's cursor has passed its tombstone.
    applied: [bool; 2],
    /// Whether each agent has reconciled with this server, or was reassigned.
    known: [bool; 2],
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Fault {
    None,
    Standby(Database),
    /// Of agent 0. It is dropped once that agent sends or obeys an operator, because the witness
    /// detects such a restore.
    Backup(Inbox),
    Happened,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct World {
    db: Database,
    inboxes: [Inbox; 2],
    phases: [Phase; 2],
    fault: Fault,
    requests: u8,
    /// An operator has held or cancelled the message before any request.
    is_forbidden: bool,
    was_ingested: bool,
}

/// Changes the world for one agent, or returns `None` if the step is impossible.
type Step = fn(&mut World, usize, Option<Mistake>) -> Option<()>;

const STEPS: [(&str, Step); 11] = [
    ("relays", World::relay),
    ("sends", World::send),
    ("holds or releases", World::toggle_hold),
    ("cancels", World::cancel),
    ("stops", World::stop),
    ("reconciles", World::reconcile),
    ("leaves", World::leave),
    ("is killed", World::kill),
    ("is reassigned", World::reassign),
    (
        "takes a copy (0: of its inbox, 1: of the database)",
        World::copy,
    ),
    ("goes back to the copy", World::restore),
];

fn only_if(condition: bool) -> Option<()> {
    condition.then_some(())
}

impl World {
    fn relay(&mut self, me: usize, _: Option<Mistake>) -> Option<()> {
        only_if(self.phases[me] == Phase::Running)?;
        let inbox = &mut self.inboxes[me];
        match (self.db.row, inbox.message) {
            (Row::Free(hold), _) => self.db.row = Row::Publishing(me, hold),
            (Row::Publishing(owner, _) | Row::Published(owner), _) if owner != me => return None,
            (Row::Publishing(_, hold), Message::None) => {
                (inbox.message, inbox.is_confirmed, self.was_ingested) =
                    (Message::Waiting(hold), false, true)
            }
            (Row::Publishing(..), _) => {
                (self.db.row, inbox.is_confirmed) = (Row::Published(me), true)
            }
            (Row::Published(_), Message::Sent | Message::Error | Message::Cancelled) => {
                self.db.row = Row::Ended
            }
            _ => return None,
        }
        Some(())
    }

    fn send(&mut self, me: usize, _: Option<Mistake>) -> Option<()> {
        only_if(self.phases[me] == Phase::Running && self.inboxes[me].is_confirmed)?;
        match self.inboxes[me].message {
            Message::Waiting(Hold::No) => {
                self.requests += 1;
                self.record(me, Message::Sending)
            }
            Message::Sending => self.record(me, Message::Sent),
            _ => None,
        }
    }

    fn record(&mut self, me: usize, message: Message) -> Option<()> {
        if me == 0 && matches!(self.fault, Fault::Backup(_)) {
            self.fault = Fault::None;
        }
        self.inboxes[me].message = message;
        Some(())
    }

    /// An operator acts on the agent that owns the message, whether it runs or not.
    fn operate(&mut self, me: usize, message: Message) -> Option<()> {
        only_if(self.db.row == Row::Published(me) && self.db.known == [true; 2])?;
        only_if(matches!(
            self.inboxes[me].message,
            Message::Waiting(Hold::No | Hold::ByOperator)
        ))?;
        self.is_forbidden = self.requests == 0 && message != Message::Waiting(Hold::No);
        self.record(me, message)
    }

    fn toggle_hold(&mut self, me: usize, _: Option<Mistake>) -> Option<()> {
        let is_held = self.inboxes[me].message == Message::Waiting(Hold::ByOperator);
        self.operate(
            me,
            Message::Waiting(if is_held { Hold::No } else { Hold::ByOperator }),
        )
    }

    fn cancel(&mut self, me: usize, _: Option<Mistake>) -> Option<()> {
        self.operate(me, Message::Cancelled)
    }

    fn stop(&mut self, me: usize, mistake: Option<Mistake>) -> Option<()> {
        let inbox = &mut self.inboxes[me];
        let is_reconciling = self.phases[me] == Phase::Down;
        only_if(
            (self.phases[me] == Phase::Running
                || is_reconciling && mistake == Some(GivesUpWhileReconciling))
                && inbox.message != Message::Sending
                && inbox.tombstone.is_none(),
        )?;
        inbox.tombstone = match (inbox.message, mistake) {
            (Message::Waiting(hold), Some(FreesTheRowFirst))
                if self.db.row == Row::Published(me) =>
            {
                self.db.row = Row::Free(hold);
                return Some(());
            }
            (Message::Waiting(_), Some(DropsTheHold))
            | (Message::Error, Some(HandsBackAnUnknownOutcome))
            | (Message::Cancelled, Some(HandsBackACancelledMessage)) => Some(Hold::No),
            (Message::Waiting(hold), _) => Some(hold),
            _ => None,
        };
        if inbox.tombstone.is_some() {
            inbox.message = Message::None;
        }
        self.phases[me] = Phase::Stopping;
        Some(())
    }

    fn owns_without_doubt(&self, me: usize) -> bool {
        matches!(self.db.row, Row::Published(owner) | Row::Publishing(owner, Hold::No | Hold::ByOperator) if owner == me)
    }

    fn apply_tombstone(&mut self, me: usize, hold: Hold, mistake: Option<Mistake>) {
        let is_own = self.owns_without_doubt(me);
        let is_same_server =
            self.db.known[me] || mistake == Some(FreesTheRowAfterAFailover) && is_own;
        self.db.row = match self.db.row {
            row if is_same_server && !is_own => row,
            _ if is_same_server && hold == Hold::No => Row::Free(hold),
            _ if is_same_server => Row::Publishing(me, hold),
            row if is_own || row == Row::Missing => Row::Publishing(me, Hold::Doubt),
            Row::Free(Hold::No) if hold != Hold::No => Row::Publishing(me, Hold::Doubt),
            Row::Publishing(owner, Hold::No) if hold != Hold::No => {
                Row::Publishing(owner, Hold::Doubt)
            }
            row => row,
        };
        self.db.applied[me] = true;
    }

    fn reconcile(&mut self, me: usize, mistake: Option<Mistake>) -> Option<()> {
        let (phase, tombstone) = (self.phases[me], self.inboxes[me].tombstone);
        // A cursor that is ahead of the inbox reveals a restore.
        only_if(
            matches!(phase, Phase::Down | Phase::Stopping)
                && (tombstone.is_some() || !self.db.applied[me]),
        )?;
        let is_due = match mistake {
            Some(AppliesATombstoneTwice) => true,
            Some(DoesNotCompleteAtTheNextStart) => phase == Phase::Stopping,
            _ => !self.db.applied[me],
        };
        // Changes are written in batches, so a kill can come between this and the rest.
        let before = self.db;
        if let Some(hold) = tombstone.filter(|_| is_due) {
            self.apply_tombstone(me, hold, mistake);
        }
        if self.db == before {
            self.db.known[me] = true;
            self.put_back(me, mistake);
            if self.db.known == [true; 2] {
                self.inboxes[me].is_confirmed = true;
                self.phases[me] = if phase == Phase::Down {
                    Phase::Running
                } else {
                    Phase::Leaving
                };
            }
        }
        Some(())
    }

    fn put_back(&mut self, me: usize, mistake: Option<Mistake>) {
        let is_held =
            matches!(self.db.row, Row::Free(hold) | Row::Publishing(_, hold) if hold != Hold::No);
        match self.inboxes[me].message {
            Message::None if self.db.row == Row::Published(me) => {
                self.db.row = Row::Publishing(me, Hold::Doubt)
            }
            Message::None => {}
            Message::Waiting(Hold::No) if is_held && mistake != Some(AStaleCopyClearsTheHold) => {
                self.inboxes[me].message = Message::None
            }
            Message::Waiting(_) if self.owns_without_doubt(me) => self.db.row = Row::Published(me),
            Message::Waiting(hold) => {
                if let Row::Free(reason @ Hold::No) | Row::Publishing(_, reason @ Hold::No) =
                    &mut self.db.row
                    && mistake != Some(DoesNotRestoreHolds)
                {
                    *reason = hold;
                }
                match self.db.row {
                    Row::Free(_) | Row::Missing if self.db.known == [true; 2] => {
                        self.db.row = Row::Published(me)
                    }
                    Row::Free(_) | Row::Missing => {}
                    _ => self.inboxes[me].message = Message::None,
                }
            }
            _ => self.db.row = Row::Ended,
        }
    }

    fn leave(&mut self, me: usize, _: Option<Mistake>) -> Option<()> {
        only_if(self.phases[me] == Phase::Leaving)?;
        self.db.row = match self.db.row {
            Row::Publishing(owner, Hold::No) if owner == me => Row::Free(Hold::No),
            Row::Publishing(owner, hold) if owner == me && self.phases[1 - me] != Phase::Lost => {
                Row::Publishing(1 - me, hold)
            }
            row => row,
        };
        self.phases[me] = Phase::Down;
        Some(())
    }

    fn kill(&mut self, me: usize, _: Option<Mistake>) -> Option<()> {
        only_if(self.phases[me] != Phase::Lost)?;
        if self.inboxes[me].message == Message::Sending {
            self.inboxes[me].message = Message::Error;
        }
        self.phases[me] = Phase::Down;
        Some(())
    }

    fn reassign(&mut self, me: usize, mistake: Option<Mistake>) -> Option<()> {
        let is_open =
            self.phases[me] == Phase::Down || self.phases[me] == Phase::Lost && !self.db.known[me];
        only_if(is_open && self.phases[1 - me] != Phase::Lost)?;
        let (is_known, doubtful) = (self.db.known[me], Row::Publishing(1 - me, Hold::Doubt));
        self.db.row = match self.db.row {
            Row::Publishing(_, hold) if is_known && self.owns_without_doubt(me) => Row::Free(hold),
            Row::Publishing(owner, _) | Row::Published(owner) if owner == me => doubtful,
            Row::Free(_) if !is_known => doubtful,
            Row::Publishing(..) if !is_known && mistake != Some(ReassignSkipsClaimedRows) => {
                doubtful
            }
            row => row,
        };
        (self.phases[me], self.db.known[me]) = (Phase::Lost, true);
        Some(())
    }

    fn copy(&mut self, me: usize, _: Option<Mistake>) -> Option<()> {
        only_if(self.fault == Fault::None)?;
        self.fault = if me == 0 {
            Fault::Backup(self.inboxes[0])
        } else {
            Fault::Standby(self.db)
        };
        Some(())
    }

    fn restore(&mut self, _: usize, mistake: Option<Mistake>) -> Option<()> {
        match std::mem::replace(&mut self.fault, Fault::Happened) {
            Fault::Backup(inbox) => self.inboxes[0] = inbox,
            Fault::Standby(db) => {
                self.db = Database {
                    known: [false; 2],
                    ..db
                };
                self.kill(1, mistake); // the fence outlasts every lease
            }
            Fault::None | Fault::Happened => return None,
        }
        self.kill(0, mistake);
        Some(())
    }

    fn broken_promise(&self) -> Option<&'static str> {
        let had_fault = self.fault == Fault::Happened || self.phases.contains(&Phase::Lost);
        let is_stranded =
            |me: usize| self.phases[me] == Phase::Leaving && self.db.row == Row::Published(me);
        let promises = [
            (self.requests > 1, "sent twice"),
            (
                self.requests > 0 && self.is_forbidden,
                "sent although it was held or cancelled",
            ),
            (
                !had_fault && matches!(self.db.row, Row::Publishing(_, Hold::Doubt)),
                "in doubt without a cause",
            ),
            (
                !had_fault && (is_stranded(0) || is_stranded(1)),
                "stranded by a clean stop",
            ),
            (
                self.was_ingested
                    && self.phases == [Phase::Running; 2]
                    && self.db.row == Row::Missing,
                "lost",
            ),
        ];
        promises
            .into_iter()
            .find_map(|(is_broken, what)| is_broken.then_some(what))
    }
}

/// Returns the number of worlds, or the shortest way to a broken promise.
fn search(mistake: Option<Mistake>) -> Result<usize, String> {
    let db = Database {
        row: Row::Free(Hold::No),
        applied: [false; 2],
        known: [true; 2],
    };
    let inboxes = [Inbox {
        message: Message::None,
        is_confirmed: false,
        tombstone: None,
    }; 2];
    let start = |fault| World {
        db,
        inboxes,
        phases: [Phase::Running; 2],
        fault,
        requests: 0,
        is_forbidden: false,
        was_ingested: false,
    };
    let before_the_insert = Fault::Standby(Database {
        row: Row::Missing,
        ..db
    });
    let mut worlds = vec![(start(Fault::None), None), (start(before_the_insert), None)];
    let (mut seen, mut at) = (HashSet::<_, BuildHasherDefault<Quick>>::default(), 0);
    while let Some(&(world, came_by)) = worlds.get(at) {
        if let Some(what) = world.broken_promise() {
            let way =
                std::iter::successors(came_by, |&(from, ..): &(usize, usize, &str)| worlds[from].1);
            return Err(way.fold(what.to_owned(), |rest, (_, me, name)| {
                format!("{me} {name}; {rest}")
            }));
        }
        for ((name, step), me) in STEPS.into_iter().flat_map(|step| [(step, 0), (step, 1)]) {
            let mut next = world;
            if step(&mut next, me, mistake).is_some() && next != world && seen.insert(next) {
                worlds.push((next, Some((at, me, name))));
            }
        }
        at += 1;
    }
    Ok(at)
}

#[test]
fn a_hand_back_keeps_every_promise() {
    println!(
        "{} worlds",
        search(None).unwrap_or_else(|way| panic!("{way}"))
    );
}

#[test]
fn every_mistake_in_a_hand_back_is_found() {
    for mistake in [
        FreesTheRowFirst,
        HandsBackAnUnknownOutcome,
        HandsBackACancelledMessage,
        DropsTheHold,
        AppliesATombstoneTwice,
        DoesNotCompleteAtTheNextStart,
        FreesTheRowAfterAFailover,
        GivesUpWhileReconciling,
        DoesNotRestoreHolds,
        AStaleCopyClearsTheHold,
        ReassignSkipsClaimedRows,
    ] {
        match search(Some(mistake)) {
            Ok(worlds) => panic!("{mistake:?} does no harm in {worlds} worlds"),
            Err(way) => println!("{mistake:?}: {way}"),
        }
    }
}

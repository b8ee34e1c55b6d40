//! A shared outbox as a model of its own: one message, two agents, and a server that can forget. An
//! agent dies, is cut off, comes back; answers get lost; a person gives its message to the other
//! one, or settles an ERROR after asking the vendor. Or there is one agent, and somebody copies its
//! machine.
//!
//! `src/store/outbox/postgres/` says why it is safe. Here every order of steps is tried.

use std::collections::HashMap;
use std::hash::BuildHasherDefault;

use crate::search::Quick;

use Mistake::*;
use Owner::*;

/// What somebody might get wrong. Each has to be found.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Mistake {
    SendsWhatIsNotPublishedYet,
    GivesAwayWhatMayBeSentAsNew,
    SendsAgainWithoutComparing,
    ClaimsRightAfterAFailover,
    ForgetsWhatItHadMarked,
    KeepsWhatWasDeletedSince,
    TakesACopyForTheAgent,
}

const MISTAKES: [Mistake; 7] = [
    SendsWhatIsNotPublishedYet,
    GivesAwayWhatMayBeSentAsNew,
    SendsAgainWithoutComparing,
    ClaimsRightAfterAFailover,
    ForgetsWhatItHadMarked,
    KeepsWhatWasDeletedSince,
    TakesACopyForTheAgent,
];

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Owner {
    Nobody,
    /// PUBLISHING: claimed. `doubt`: the agent that had it before may have sent it.
    Claimed {
        by: usize,
        doubt: bool,
    },
    /// PUBLISHED: from here on, it may be sent.
    Published {
        by: usize,
    },
    /// SENT or ERROR.
    Ended {
        by: usize,
        sent: bool,
    },
    /// Its program has deleted it after its end, and only the key is left.
    Deleted,
}

/// What an agent has in its inbox.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Message {
    None,
    /// `behind`: the server has not confirmed yet that it is this agent's.
    Pending {
        behind: bool,
    },
    Sending,
    Sent,
    Error,
    /// Until a person releases it.
    Held,
}

/// What a relay has to do next.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Relay {
    /// Its messages with the server's.
    Compare,
    Look,
    HandOver {
        doubt: bool,
    },
    Mark,
    Confirm,
    /// Nothing until `adopt`: this is a copy.
    None,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Agent {
    message: Message,
    relay: Relay,
    /// It has heard from the server a moment ago, and may begin to send.
    lease: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Server {
    row: Owner,
    /// Who has compared its messages with this server. Nobody claims before all have, but for those
    /// that a person has given up.
    known: [bool; 2],
    given_up: [bool; 2],
    /// Which of two copies has come since they were made.
    run: Option<usize>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct World {
    server: Server,
    /// A standby that is behind, or a backup.
    copy: Option<Server>,
    agents: [Agent; 2],
    /// The second agent is a copy of the first, and has its name.
    cloned: bool,
    requests: u8,
}

/// Which agent does it, and what.
type What = (usize, &'static str);

struct Steps {
    /// The next world; who does what; whether it happens by itself, sooner or later.
    list: Vec<(World, What, bool)>,
}

impl Steps {
    /// What happens by itself, sooner or later.
    fn work(&mut self, what: What, next: World) {
        self.list.push((next, what, true));
    }
    /// What may happen, or not.
    fn may(&mut self, what: What, next: World) {
        self.list.push((next, what, false));
    }
}

impl World {
    fn with(mut self, change: impl FnOnce(&mut Self)) -> Self {
        change(&mut self);
        self
    }

    fn steps(&self, mistake: Option<Mistake>) -> Steps {
        let mut to = Steps { list: Vec::new() };
        for me in [0, 1] {
            self.relay(me, mistake, &mut to);
            self.sender(me, mistake, &mut to);
            self.person(me, mistake, &mut to);
        }
        // Not both: a server that has forgotten which of two copies it has seen takes the first
        // that comes.
        if self.copy.is_none() && !self.cloned {
            to.may(
                (0, "somebody copies the server"),
                Self {
                    copy: Some(self.server),
                    ..*self
                },
            );
            let is_alone = self.agents[1] == NEW
                && !self.server.known[1]
                && self.server.given_up == [false; 2];
            if is_alone
                && !matches!(
                    self.server.row,
                    Claimed { by: 1, .. } | Published { by: 1 } | Ended { by: 1, .. }
                )
            {
                let stopped = self.with(|next| next.agents[0].die());
                let cloned = Self {
                    agents: [stopped.agents[0]; 2],
                    cloned: true,
                    ..stopped
                };
                to.may((0, "is stopped and copied, and both start"), cloned);
            }
        }
        if matches!(self.server.row, Ended { .. }) {
            to.may(
                (0, "has its row deleted by a program"),
                self.with(|next| next.server.row = Deleted),
            );
        }
        if let Some(copy) = self.copy {
            let known = if mistake == Some(ClaimsRightAfterAFailover) {
                copy.known
            } else {
                [false; 2]
            };
            // If it has forgotten that an agent came back, the others remember it, or it shows up
            // within 30 s.
            let given_up = [0, 1].map(|one| copy.given_up[one] && self.server.given_up[one]);
            let server = Server {
                known,
                given_up,
                ..copy
            };
            to.may(
                (0, "the copy takes over"),
                Self {
                    server,
                    copy: None,
                    ..*self
                },
            );
        }
        to
    }

    fn relay(&self, me: usize, mistake: Option<Mistake>, to: &mut Steps) {
        let (agent, name) = (self.agents[me], self.name(me));
        let next = |relay| self.with(|next| next.agents[me].relay = relay);
        if !self.server.known[me] && !matches!(agent.relay, Relay::Compare | Relay::None) {
            to.work((me, "is not known any more"), next(Relay::Compare));
            return;
        }
        match agent.relay {
            // From its first step on nothing new is sent, and what is under way comes to its end.
            Relay::Compare if agent.lease => {
                to.work(
                    (me, "stops sending"),
                    self.with(|next| next.agents[me].lease = false),
                );
            }
            Relay::Compare if agent.message == Message::Sending => {}
            Relay::Compare
                if self.server.run.is_some_and(|run| run != me)
                    && mistake != Some(TakesACopyForTheAgent) =>
            {
                to.work((me, "finds that it is a copy"), next(Relay::None));
            }
            // Twice, if others have still to put back what they know.
            Relay::Compare if !self.server.known[me] || self.all_known() => {
                to.work(
                    (me, "compares"),
                    self.with(|next| next.compare(me, mistake)),
                );
            }
            Relay::Compare | Relay::None => {}
            Relay::Look => {
                if !agent.lease {
                    to.work(
                        (me, "may send"),
                        self.with(|next| next.agents[me].lease = true),
                    );
                }
                match self.server.row {
                    Nobody if self.all_known() => {
                        let claimed = self.with(|next| {
                            next.server.row = Claimed {
                                by: name,
                                doubt: false,
                            }
                        });
                        let hands_over = claimed
                            .with(|next| next.agents[me].relay = Relay::HandOver { doubt: false });
                        to.work((me, "claims"), hands_over);
                        let lost = claimed.with(|next| next.agents[me].relay = Relay::Compare);
                        to.may((me, "claims, and the answer is lost"), lost);
                    }
                    Claimed { by, doubt } if by == name => {
                        to.work(
                            (me, "gets its claim again"),
                            next(Relay::HandOver { doubt }),
                        );
                    }
                    Published { by }
                        if by == name
                            && matches!(agent.message, Message::Sent | Message::Error) =>
                    {
                        let sent = agent.message == Message::Sent;
                        to.work(
                            (me, "tells"),
                            self.with(|next| next.server.row = Ended { by, sent }),
                        );
                    }
                    _ => {}
                }
            }
            Relay::HandOver { doubt } => {
                let taken = self.with(|next| {
                    let agent = &mut next.agents[me];
                    agent.relay = Relay::Mark;
                    if agent.message == Message::None {
                        let behind = mistake != Some(SendsWhatIsNotPublishedYet);
                        agent.message = if doubt {
                            Message::Error
                        } else {
                            Message::Pending { behind }
                        };
                    }
                });
                to.work((me, "takes it over"), taken);
            }
            Relay::Mark => match self.server.row {
                Claimed { by, .. } if by == name => {
                    let marked = self.with(|next| next.server.row = Published { by });
                    to.work(
                        (me, "marks it"),
                        marked.with(|next| next.agents[me].relay = Relay::Confirm),
                    );
                    let after = if mistake == Some(ForgetsWhatItHadMarked) {
                        Relay::Look
                    } else {
                        Relay::Compare
                    };
                    let lost = marked.with(|next| next.agents[me].relay = after);
                    to.may((me, "marks it, and the answer is lost"), lost);
                }
                _ => to.work((me, "finds that it is not its own"), next(Relay::Compare)),
            },
            Relay::Confirm => {
                let confirmed = self.with(|next| {
                    next.agents[me].relay = Relay::Look;
                    next.agents[me].confirm();
                });
                to.work((me, "may send it"), confirmed);
            }
        }
    }

    fn all_known(&self) -> bool {
        let is_known = |one| self.server.known[one] || self.server.given_up[one];
        if self.cloned {
            is_known(0) || is_known(1)
        } else {
            is_known(0) && is_known(1)
        }
    }

    /// Under which name the server knows an agent.
    fn name(&self, me: usize) -> usize {
        if self.cloned { 0 } else { me }
    }

    /// One transaction of the server, then one of the inbox. (If the agent dies in between, it does
    /// both again.)
    fn compare(&mut self, me: usize, mistake: Option<Mistake>) {
        let (row, was_given_up, name) = (self.server.row, self.server.given_up[me], self.name(me));
        if self.cloned {
            self.server.run = Some(me);
            self.server.known = [false; 2];
        }
        self.server.known[me] = true;
        self.server.given_up[me] = false;
        let all_known = self.all_known();
        if all_known {
            self.agents[me].relay = Relay::Look;
        }
        let agent = &mut self.agents[me];
        let ended = matches!(agent.message, Message::Sent | Message::Error);
        if agent.message == Message::None {
            // It was given away, and the server has forgotten that: a person looks at it.
            if row == (Published { by: name }) {
                self.server.row = Claimed {
                    by: name,
                    doubt: true,
                };
            }
            return;
        }
        let is_mine = match row {
            // Another agent may have sent it since. That is known only when all have put back what
            // they know.
            Nobody if !ended && !all_known => return,
            Nobody => true,
            Claimed { by, doubt } if by == name => ended || !doubt,
            Published { by } | Ended { by, .. } if by == name => true,
            Ended { .. } => false,
            Deleted if ended && !was_given_up => return,
            Deleted if mistake == Some(KeepsWhatWasDeletedSince) => return agent.confirm(),
            Deleted if was_given_up => false,
            // Another agent may have sent it, or a person has settled it here since.
            Deleted => return agent.message = Message::Held,
            // What was sent was sent, whoever else has put the message back.
            Claimed { .. } | Published { .. } => ended && !was_given_up,
        };
        if is_mine {
            let sent = agent.message == Message::Sent;
            self.server.row = if ended {
                Ended { by: name, sent }
            } else {
                Published { by: name }
            };
            agent.confirm();
        } else if agent.message != Message::Sent && mistake != Some(SendsAgainWithoutComparing) {
            agent.message = Message::None; // CANCELLED, and its names are free
        }
    }

    fn sender(&self, me: usize, mistake: Option<Mistake>, to: &mut Steps) {
        let agent = self.agents[me];
        let ends = |message| self.with(|next| next.agents[me].message = message);
        match agent.message {
            Message::Pending { behind: false } if agent.lease => {
                let request =
                    ends(Message::Sending).with(|next| next.requests = 2.min(next.requests + 1));
                to.work((me, "sends it"), request);
            }
            Message::Sending => {
                to.work((me, "has an answer"), ends(Message::Sent));
                to.may((me, "gets no answer"), ends(Message::Error));
                let not_sent = ends(Message::Pending { behind: false });
                to.may(
                    (me, "has certainly not sent it"),
                    not_sent.with(|next| next.requests -= 1),
                );
            }
            _ => {}
        }
        if agent.lease {
            to.may(
                (me, "hears nothing from the server"),
                self.with(|next| next.agents[me].lease = false),
            );
        }
        let died = self.with(|next| {
            next.agents[me].die();
            if mistake == Some(SendsAgainWithoutComparing) && next.server.known[me] {
                next.agents[me].relay = Relay::Look;
            }
        });
        to.may((me, "dies, and starts again"), died);
    }

    fn person(&self, me: usize, mistake: Option<Mistake>, to: &mut Steps) {
        let (agent, other, name) = (self.agents[me], 1 - me, self.name(me));
        if agent.relay == Relay::None {
            return;
        }
        // It was silent for a minute: its lease is over, and its requests are, too.
        if !agent.lease
            && agent.message != Message::Sending
            && !self.server.given_up[me]
            && !self.cloned
        {
            let given = self.with(|next| {
                // After a restored backup, people have to repeat this:
                // docs/administrators/postgresql.md.
                next.copy = None;
                next.server.given_up[me] = true;
                next.server.known[me] = mistake == Some(SendsAgainWithoutComparing);
                next.server.row = match next.server.row {
                    // The server has forgotten commits, and nobody is left who knows what this
                    // agent has sent.
                    Nobody if !self.server.known[me] => Claimed {
                        by: other,
                        doubt: true,
                    },
                    Claimed { by, doubt: false } if by == me && self.server.known[me] => Nobody,
                    Published { by }
                        if by == me && mistake == Some(GivesAwayWhatMayBeSentAsNew) =>
                    {
                        Nobody
                    }
                    Claimed { by, .. } | Published { by } | Ended { by, sent: false }
                        if by == me =>
                    {
                        Claimed {
                            by: other,
                            doubt: true,
                        }
                    }
                    row => row,
                }
            });
            to.may(
                (me, "has its messages given to the other one by a person"),
                given,
            );
        }
        // The vendor's list is right.
        if agent.message == Message::Held && self.requests == 0 {
            let released =
                self.with(|next| next.agents[me].message = Message::Pending { behind: false });
            to.may((me, "has it released by a person"), released);
        }
        let row = self.server.row;
        if agent.message == Message::Error
            && self.requests == 0
            && (row.is_of(name) || row == Deleted)
        {
            let again =
                self.with(|next| next.agents[me].message = Message::Pending { behind: false });
            let again = again.with(|next| {
                next.server.row = if row == Deleted {
                    row
                } else {
                    Published { by: name }
                };
            });
            to.may((me, "is told by a person that it was not sent"), again);
        }
    }

    /// Whatever happened, the message has ended, and the server says so; or a person has to decide.
    fn is_at_rest(&self) -> bool {
        let has_ended = match self.server.row {
            Ended { .. } | Deleted => true,
            Published { by } => (0..2).any(|one| {
                self.name(one) == by
                    && self.server.known[one]
                    && self.agents[one].message == Message::Held
            }),
            _ => false,
        };
        has_ended
            && self
                .agents
                .iter()
                .all(|agent| matches!(agent.relay, Relay::Look | Relay::None))
    }
}

impl Owner {
    fn is_of(self, me: usize) -> bool {
        matches!(self, Published { by } | Ended { by, .. } if by == me)
    }
}

/// Has never run.
const NEW: Agent = Agent {
    message: Message::None,
    relay: Relay::Compare,
    lease: false,
};

impl Agent {
    /// Dies, and starts again.
    fn die(&mut self) {
        self.lease = false;
        if self.relay != Relay::None {
            self.relay = Relay::Compare;
        }
        if self.message == Message::Sending {
            self.message = Message::Error;
        }
    }

    fn confirm(&mut self) {
        if let Message::Pending { behind } = &mut self.message {
            *behind = false;
        }
    }
}

/// Looks at every world. Returns how many there are, or the way to one in which something is wrong.
fn search(mistake: Option<Mistake>) -> Result<usize, String> {
    let server = Server {
        row: Nobody,
        known: [false; 2],
        given_up: [false; 2],
        run: None,
    };
    let start = World {
        server,
        copy: None,
        agents: [NEW; 2],
        cloned: false,
        requests: 0,
    };
    let (mut worlds, mut numbers) = (
        vec![(start, 0, (0, ""))],
        HashMap::<_, _, BuildHasherDefault<Quick>>::from_iter([(start, 0)]),
    );
    let mut leads_here: Vec<Vec<usize>> = vec![Vec::new()];
    let way = |worlds: &[(World, usize, What)], mut at: usize| {
        let mut way = Vec::new();
        while at != 0 {
            let (who, what) = worlds[at].2;
            way.push(format!("{who} {what}"));
            at = worlds[at].1;
        }
        way.reverse();
        way.join("\n  ")
    };
    let mut at = 0;
    while at < worlds.len() {
        let world = worlds[at].0;
        if world.requests > 1 {
            return Err(format!("sent twice:\n  {}", way(&worlds, at)));
        }
        for (next, what, is_work) in world.steps(mistake).list {
            let number = *numbers.entry(next).or_insert(worlds.len());
            if number == worlds.len() {
                worlds.push((next, at, what));
                leads_here.push(Vec::new());
            }
            if is_work {
                leads_here[number].push(at);
            }
        }
        at += 1;
    }
    // From everywhere the parts come to rest by themselves.
    let mut ends: Vec<bool> = worlds
        .iter()
        .map(|(world, ..)| world.is_at_rest())
        .collect();
    let mut open: Vec<usize> = (0..worlds.len()).filter(|at| ends[*at]).collect();
    while let Some(at) = open.pop() {
        for before in &leads_here[at] {
            if !std::mem::replace(&mut ends[*before], true) {
                open.push(*before);
            }
        }
    }
    match ends.iter().position(|ends| !ends) {
        Some(at) => Err(format!(
            "it never ends: {:?}\n  {}",
            worlds[at].0,
            way(&worlds, at)
        )),
        None => Ok(worlds.len()),
    }
}

#[test]
fn a_shared_outbox_sends_nothing_twice_and_leaves_nothing_behind() {
    match search(None) {
        Ok(worlds) => println!("{worlds} worlds"),
        Err(wrong) => panic!("{wrong}"),
    }
}

#[test]
fn every_mistake_with_a_shared_outbox_is_found() {
    for mistake in MISTAKES {
        match search(Some(mistake)) {
            Ok(worlds) => panic!("{mistake:?} does no harm in {worlds} worlds"),
            Err(wrong) => println!("{mistake:?}: {wrong}"),
        }
    }
}

//! Looks at every world that can be reached, and asks whether the promises hold in it.

use std::collections::{HashMap, VecDeque};
use std::fmt;
use std::hash::{BuildHasherDefault, Hash, Hasher};

use onceward::internal::model::Status;

use crate::mistakes::Mistake;
use crate::world::{Event, Relay, Row, RowStatus, Worker, World};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Promise {
    /// Never more than one request that was not proven "not sent". A person may be wrong about
    /// that; even then, a delivery report stops the next one.
    AtMostOnce,
    /// What an outbox calls PUBLISHED or finished is in the inbox, and no power cut takes back the
    /// event behind it.
    AlwaysARecord,
    /// When nothing fails any more, the message ends or waits for a person, and its outbox says the
    /// same.
    ComesToRest,
}

/// A promise that does not hold, and the shortest way there.
pub struct Broken(Promise, Vec<String>);

/// Looks until one of these promises is broken, or until everything was seen. Returns how many
/// worlds there are.
pub fn run(mistake: Option<Mistake>, promises: &[Promise]) -> Result<usize, Broken> {
    Mistake::make(mistake);
    let mut search = Search::default();
    search.reach(World::START, 0, [""; 2]);
    let mut at = 0;
    while at < search.worlds.len() {
        let world = search.worlds[at];
        let mut works = Vec::new();
        for step in world.steps() {
            let next = search.reach(step.next, at, step.what);
            if step.is_work {
                works.push(next);
            }
        }
        if let Some(promise) = promises
            .iter()
            .find(|promise| !promise.holds(&world, works.is_empty()))
        {
            return Err(search.broken(*promise, at));
        }
        search.works.push(works);
        at += 1;
    }
    let mut known = vec![None; at];
    match (0..at).find(|at| !search.ends(*at, &mut known)) {
        Some(at) => Err(search.broken(Promise::ComesToRest, at)),
        None => Ok(at),
    }
}

#[derive(Default)]
struct Search {
    /// The nearest first.
    worlds: Vec<World>,
    numbers: HashMap<World, usize, BuildHasherDefault<Quick>>,
    /// From where, and by which step, each world was reached first.
    came: Vec<(usize, [&'static str; 2])>,
    /// Where the parts lead it by themselves.
    works: Vec<Vec<usize>>,
}

impl Search {
    fn reach(&mut self, world: World, from: usize, what: [&'static str; 2]) -> usize {
        let next = self.worlds.len();
        let number = *self.numbers.entry(world).or_insert(next);
        if number == next {
            self.worlds.push(world);
            self.came.push((from, what));
        }
        number
    }

    /// Whether the parts come to an end by themselves, in whatever order they work, and do not go
    /// round in circles.
    fn ends(&self, at: usize, known: &mut [Option<bool>]) -> bool {
        if let Some(ends) = known[at] {
            return ends;
        }
        known[at] = Some(false); // for whoever comes back here meanwhile
        let ends = self.works[at].iter().all(|next| self.ends(*next, known));
        known[at] = Some(ends);
        ends
    }

    fn broken(&self, promise: Promise, mut at: usize) -> Broken {
        let mut way = Vec::new();
        while at != 0 {
            let (from, what) = self.came[at];
            way.push(what.concat());
            at = from;
        }
        way.reverse();
        Broken(promise, way)
    }
}

impl Promise {
    /// `is_over`: the parts have nothing left to do.
    fn holds(self, world: &World, is_over: bool) -> bool {
        let World {
            outbox,
            outbox_on_disk,
            inbox,
            ..
        } = world;
        match self {
            Self::AtMostOnce => {
                let goes_again_after_a_report = inbox.delivered && inbox.is(Status::Pending);
                (world.requests <= 1 || world.person_was_wrong) && !goes_again_after_a_report
            }
            Self::AlwaysARecord => outbox.row.is_none_or(|row| {
                let is_taken_over =
                    !matches!(row.status, RowStatus::Pending | RowStatus::Publishing);
                let is_on_disk = outbox_on_disk
                    .row
                    .is_some_and(|on_disk| on_disk.event == row.event);
                !is_taken_over
                    || is_on_disk && (has_message_of(row, world) || world.waits_for_adopt())
            }),
            Self::ComesToRest => !is_over || is_at_rest(world) || world.waits_for_adopt(),
        }
    }
}

fn is_at_rest(world: &World) -> bool {
    let status = world.inbox.message.map(|message| message.status);
    let outbox_agrees = world.outbox.row.is_none_or(|row| {
        let expected = match row.event {
            Event::Ours => status.map(RowStatus::of),
            Event::Another => Some(RowStatus::Published), // as long as it is HELD
        };
        has_message_of(row, world) && Some(row.status) == expected
    });
    status.is_none_or(|status| status.is_finished() || status.needs_a_person())
        && outbox_agrees
        && world.relay == Relay::Looks { taken: false }
        && world.worker == Worker::Free
}

/// Whether the inbox has it.
fn has_message_of(row: Row, World { inbox, .. }: &World) -> bool {
    match row.event {
        Event::Ours => inbox.message.is_some(),
        Event::Another => inbox.has_another,
    }
}

/// Breadth-first search. Returns the number of worlds, or the shortest trace to one that violates
/// the invariant.
pub fn explore<W: Copy + Eq + Hash>(
    initial: impl IntoIterator<Item = (&'static str, W)>,
    steps: impl Fn(W) -> Vec<(&'static str, W)>,
    invariant: impl Fn(W) -> bool,
) -> Result<usize, String> {
    let mut origins = HashMap::<W, (&str, Option<W>), BuildHasherDefault<Quick>>::default();
    let mut queue = VecDeque::from_iter(initial.into_iter().map(|step| (step, None)));
    while let Some(((action, world), previous)) = queue.pop_front() {
        if origins.contains_key(&world) {
            continue;
        }
        origins.insert(world, (action, previous));
        if !invariant(world) {
            let backwards = std::iter::successors(Some(world), |world| origins[world].1);
            let mut trace: Vec<&str> = backwards.map(|world| origins[&world].0).collect();
            trace.reverse();
            return Err(trace.join("\n  "));
        }
        queue.extend(steps(world).into_iter().map(|step| (step, Some(world))));
    }
    Ok(origins.len())
}

/// In a debug build, the standard hasher would take most of the time.
#[derive(Default)]
pub struct Quick(u64);

impl Hasher for Quick {
    fn write_u8(&mut self, byte: u8) {
        self.0 = (self.0 ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
    }
    fn write_isize(&mut self, number: isize) {
        self.write_u8(number as u8);
    }
    fn write(&mut self, bytes: &[u8]) {
        bytes.iter().for_each(|byte| self.write_u8(*byte));
    }
    fn finish(&self) -> u64 {
        self.0
    }
}

impl fmt::Display for Broken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} is broken:\n  {}", self.0, self.1.join("\n  "))
    }
}

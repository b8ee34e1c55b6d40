//! Worlds in which several requests queue messages at once, and share a commit.
//!
//! Each request has a thread, but only one runs at a time, so the seed still decides everything.

use std::cell::RefCell;

use crossbeam_channel::{Receiver, Sender, bounded};
use onceward::internal::operations::{Enqueue, Operator, Request};
use onceward::{NewMessage, Put};
use simvfs::{End, Fault};

use super::{Duration, Figures, STEPS, TIME, World, pass, simulated};

thread_local! {
    /// A request says on the first channel that it is queued, and waits until the second closes.
    static GATE: RefCell<Option<(Sender<()>, Receiver<()>)>> = const { RefCell::new(None) };
}

/// A random world. Those with odd seeds have readers.
pub fn run(seed: u64, story: bool) -> Figures {
    let mut world = World::new(seed, story);
    for step in 0..STEPS {
        match world.dice.below(100) {
            0..20 => {
                let count = 1 + world.dice.below(5);
                let keys = Vec::from_iter((0..count).map(|_| step / 4 + world.dice.below(4)));
                world.enqueue(&keys);
            }
            20..23 => world.end_process(End::Power),
            23..28 if seed % 2 == 1 => world.begin_reading(),
            _ => world.step(),
        }
        if simvfs::is_dead() {
            world.end_process(End::Kill);
        }
    }
    world.finish()
}

/// The fault strikes each call of a group's commit in turn. Another group follows, and a power cut.
pub fn fail_each_step_of_a_commit(fault: Fault) {
    for call in 0.. {
        let mut world = World::new(call, false);
        assert_eq!(world.enqueue(&[0]), 1);

        simvfs::arm(call, fault);
        let stored = world.enqueue(&[1, 2, 1, 0]);
        let has_struck = simvfs::figures().1 > 0;
        assert_eq!(
            stored,
            if has_struck { 0 } else { 4 },
            "{fault:?} at call {call}"
        );

        simvfs::heal();
        assert_eq!(world.enqueue(&[1, 3]), 2);
        world.end_process(End::Power);
        world.finish();

        if !has_struck {
            assert!(call > 0, "the group wrote nothing");
            return;
        }
    }
}

impl World {
    /// Makes a request for each number at once, and returns how many were acknowledged.
    fn enqueue(&mut self, numbers: &[u64]) -> usize {
        let keys = Vec::from_iter(numbers.iter().map(|number| format!("REQUEST:{number}")));
        let Some(agent) = self.agent() else { return 0 };
        let acknowledged = together(&agent.operator, &keys);
        self.say(|| format!("requests for {keys:?}, acknowledged: {acknowledged:?}"));
        if simvfs::is_dead() {
            return 0;
        }

        let count = acknowledged.len();
        self.events.extend(acknowledged);
        self.figures.shared_commits += u64::from(count > 1);
        count
    }
}

/// Returns the keys that were reported as stored or as known.
fn together(operator: &Operator, keys: &[String]) -> Vec<String> {
    let time = TIME.with_borrow(|time| *time);

    std::thread::scope(|scope| {
        let mut requests = Vec::new();
        for key in keys {
            let (queued, is_queued) = bounded(1);
            let (gate, opened) = bounded(0);
            let request = scope.spawn(move || {
                TIME.set(time);
                pass(Duration::ZERO);
                GATE.set(Some((queued, opened)));
                simulated::on_wait(wait_at_gate);

                let messages = vec![NewMessage::new(
                    key,
                    "K",
                    "01000000001",
                    &serde_json::json!({}),
                )];
                Enqueue { messages }.answer(operator, "a program")
            });
            is_queued.recv().expect("the request is queued");
            requests.push((key, gate, request));
        }

        let mut acknowledged = Vec::new();
        for (key, gate, request) in requests {
            drop(gate);
            if let Ok(done) = request.join().expect("no panic") {
                assert!(
                    matches!(done.messages[..], [Put::New { .. } | Put::Same { .. }]),
                    "{done:?}"
                );
                acknowledged.push(key.clone());
            }
        }
        acknowledged
    })
}

fn wait_at_gate() {
    let (queued, opened) = GATE.take().expect("a request waits once");
    queued.send(()).expect("the world listens");
    let _ = opened.recv();
}

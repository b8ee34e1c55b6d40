//! Random rows for a few keys, with bulk actions and restarts between them.

use std::time::Duration;

use super::LOCAL;
use super::application::Source::{self, Job, Postgres};
use super::application::{Application, NUMBERS, Row, row};
use crate::support::{side_by_side, wait};

const KEYS: [&str; 2] = ["a", "b"];
const TIMES: [i64; 2] = [5, 30];

/// What the application and the staff have said about one key.
#[derive(Default)]
struct Said {
    latest: Option<Row>,
    was_cancelled: bool,
    /// The staff have cancelled its corrections since its last new row.
    is_chosen: bool,
}

struct History {
    application: Application,
    random: fastrand::Rng,
    keys: [Said; 2],
    steps: Vec<String>,
}

impl History {
    fn write(&mut self) {
        let random = &mut self.random;
        let index = random.usize(..KEYS.len());
        let (key, said) = (KEYS[index], &mut self.keys[index]);
        let has_times = self.application.source != Job;
        let hours = TIMES[usize::from(has_times && random.u8(..5) == 0)];

        match (random.u8(..16), &mut said.latest) {
            (0, Some(_)) => {
                self.steps.push(format!("cancel {key}"));
                self.application.cancel(key);
                (said.latest, said.was_cancelled) = (None, true);
            }
            (1 | 2, Some(latest)) if has_times => {
                latest.hours = TIMES[random.usize(..2)];
                self.steps
                    .push(format!("reschedule {key} {}", latest.hours));
                self.application.reschedule(key, latest.hours);
            }
            (choice, latest) => {
                let new = Row {
                    to: NUMBERS[usize::from(random.u8(..6) == 0)],
                    hours,
                    ..row(["A", "B", "C"][random.usize(..3)])
                };
                let new = latest.clone().filter(|_| choice == 3).unwrap_or(new);
                self.steps.push(format!("{key}: {}", describe(&new)));
                self.application.say(key, &new);

                let is_retry = |old: &Row| (old.to, &old.payload) == (new.to, &new.payload);
                said.is_chosen &= latest.as_ref().is_some_and(is_retry);
                *latest = Some(new);
            }
        }
    }

    fn step(&mut self) {
        let command = match self.random.u8(..12) {
            0 => "release --all --yes",
            1..=3 => "release --all --replace --yes",
            4 => "cancel --all --state HELD",
            5 => return self.restart(),
            _ => return self.write(),
        };

        self.steps.push(command.into());
        let said = self.application.attempt(command);
        if command.starts_with("cancel") && !said.contains("No message") {
            for key in &mut self.keys {
                (key.is_chosen, key.was_cancelled) = (true, true);
            }
        }
    }

    fn restart(&mut self) {
        self.steps.push("kill".into());
        self.application.kill();
        for _ in 0..self.random.u8(..4) {
            self.write();
        }
        self.steps.push("start".into());
        self.application.start();
        self.application.settle();
    }

    fn check(&self) {
        for (key, said) in KEYS.iter().zip(&self.keys) {
            let going = self.application.going(key);
            let latest = said.latest.as_ref().map(describe);
            let is_right = match &going[..] {
                [] => {
                    let held = self.application.select(key, "1", "status = 'HELD'");
                    latest.is_none() || said.was_cancelled || !held.is_empty()
                }
                [one] => Some(one) == latest.as_ref() || said.is_chosen && latest.is_some(),
                _ => false,
            };

            let versions =
                self.application
                    .select(key, "recipient, payload, status, reason", "TRUE");
            assert!(
                is_right,
                "{:?}: {key} sends {going:?} after {:#?}, and has {versions:#?}",
                self.application.source, self.steps
            );
        }
    }
}

fn describe(row: &Row) -> String {
    let text = row.payload["text"].as_str().unwrap();
    format!("{}|{text}|{}", &row.to[10..], row.hours)
}

fn run(source: Source, seed: u64) {
    let mut history = History {
        application: Application::new(source),
        random: fastrand::Rng::with_seed(seed),
        keys: Default::default(),
        steps: vec![format!("seed {seed}")],
    };
    for _ in 0..30 {
        history.step();
        history.check();
    }

    // PostgreSQL would refuse an agent whose clock is that far ahead.
    if source != Postgres {
        let world = &history.application.world;
        let going = world.count("PENDING");
        world.skip(Duration::from_secs(31 * 3_600));
        wait("what was queued is sent", || world.count("SENT") == going);
        assert_eq!(
            world.vendor.ledger().totals().accepted,
            going.unsigned_abs()
        );
        history.check();
    }
}

fn seeds() -> std::ops::Range<u64> {
    let is_full_size = std::env::var_os("ONCEWARD_FULL_SIZE").is_some();
    0..if is_full_size { 12 } else { 1 }
}

#[test]
fn no_random_history_sends_an_outdated_version() {
    side_by_side(LOCAL, |source| {
        seeds().for_each(|seed| run(source, 4 * seed + source as u64));
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn no_random_history_in_postgresql_sends_an_outdated_version() {
    seeds().for_each(|seed| run(Postgres, seed));
}

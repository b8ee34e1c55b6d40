//! Many households in one sheet, whose members come, go, move and are respelled at random, between
//! holds, cancellations and dead disks. `HOUSEHOLDS_SEED=N` repeats a run.

use std::collections::{BTreeMap, BTreeSet};

use super::appointments::{messages, run};
use super::reminders::day;
use super::{clinic, json};
use crate::support::{World, load};

/// The spellings of three people. One person's have nothing in common, and two people's are often
/// alike.
const NAMES: [[&str; 3]; 3] = [
    ["Bob", "Robert", "김민수"],
    ["Peggy", "Margaret", "김민주"],
    ["Rob", "Mrs Hall", "Margret"],
];
const HOURS: [u32; 3] = [14, 15, 16];
/// Few enough for a report to list every row.
const HOUSEHOLDS: usize = 30;
const UPLOADS: u32 = 12;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Visit {
    household: usize,
    person: usize,
    hour: u32,
}

struct Desk {
    world: World,
    dice: fastrand::Rng,
    /// Each visit with the spelling of its name.
    sheet: Vec<(Visit, usize)>,
    /// By household and text.
    texts: BTreeMap<(usize, String), Visit>,
    /// By message id.
    requests: BTreeMap<String, u32>,
    reminded: BTreeSet<Visit>,
    in_doubt: BTreeSet<Visit>,
    /// Households and people.
    held: BTreeSet<(usize, usize)>,
    stories: Vec<String>,
}

impl Desk {
    fn edit(&mut self) {
        let before = std::mem::take(&mut self.sheet);
        for household in 0..HOUSEHOLDS {
            let people = if lives_alone(household) {
                1
            } else {
                NAMES.len()
            };
            for (person, spellings) in NAMES.iter().enumerate().take(people) {
                let known = before
                    .iter()
                    .find(|(one, _)| (one.household, one.person) == (household, person));
                let visit = Visit {
                    household,
                    person,
                    hour: HOURS[self.dice.usize(..HOURS.len())],
                };
                let spelling = self.dice.usize(..spellings.len());
                self.sheet.extend(match (known, self.dice.u8(..6)) {
                    (None, 0..4) | (Some(_), 0..2) => None,
                    (Some(known), 2) => Some(*known),
                    (Some(known), 3) => Some((known.0, spelling)),
                    (Some(known), 4) => Some((visit, known.1)),
                    _ => Some((visit, spelling)),
                });
            }
        }
        self.dice.shuffle(&mut self.sheet);
    }

    fn upload(&mut self, version: u32) {
        self.tell_all("\nupload");
        let mut csv = String::from("Name,Phone,Visit,Text\n");
        for (
            visit @ Visit {
                household,
                person,
                hour,
            },
            spelling,
        ) in self.sheet.clone()
        {
            let name = if has_names(household) {
                NAMES[person][spelling]
            } else {
                ""
            };
            // A namesake in another household would count as a corrected number.
            let name = match name {
                "" => String::new(),
                name => format!("{name} {household}"),
            };
            let quoted = if lives_alone(household) {
                ""
            } else {
                NAMES[person][spelling]
            };
            let text = match household % 3 {
                0 => format!("Dear {quoted}: {hour}"),
                1 => format!("Dear {quoted}: {hour}; room {version}"),
                _ => format!("Ticket {version}{person}: {hour}"),
            };
            csv += &format!(
                "{name},010-2000-{household:04},{} {hour}:00,{text}\n",
                day(&self.world, 1)
            );
            self.stories[household] += &format!(" [{quoted} {hour}]");
            self.texts.insert((household, text), visit);
        }
        let flags = [
            "--text",
            "#{Text}",
            "--update",
            "--cancel-most",
            "--yes",
            "--json",
        ];
        let report = json(&run(&self.world, &csv, &flags));
        self.world.exits(0, &["pause"]);
        let agent = self.world.start();
        self.wait_for_ingest();
        agent.stop();
        self.world.exits(0, &["resume"]);
        self.check_omissions(&report);
    }

    fn wait_for_ingest(&self) {
        let new = "SELECT count(*) FROM outbox WHERE status IN ('PENDING', 'PUBLISHING')";
        crate::support::wait("the rows are ingested", || {
            self.world.ask("outbox", new) == Some(0)
        });
    }

    /// A visit goes without a reminder only if the report says so, and if its number may have been
    /// reminded of its time.
    fn check_omissions(&self, report: &serde_json::Value) {
        let all = |list: &serde_json::Value| list.as_array().expect("a list").clone();
        let calls = all(&report["update"]["changes"])
            .into_iter()
            .filter(|one| one["action"] == "call");
        let left_out = all(&report["left_out"])
            .into_iter()
            .map(|one| one["row"].as_u64());
        let listed =
            BTreeSet::from_iter(left_out.chain(calls.map(|one| one["row"]["number"].as_u64())));
        let waiting = BTreeSet::from_iter(self.find("status IN ('PENDING', 'HELD')").into_values());
        let cancelled = BTreeSet::from_iter(self.find("reason GLOB 'CANCEL:*'").into_values());
        for ((visit, _), row) in self.sheet.iter().zip(2..) {
            let may_have_gone = self
                .reminded
                .union(&self.in_doubt)
                .any(|one| (one.household, one.hour) == (visit.household, visit.hour));
            let is_served = waiting.contains(visit)
                || self.reminded.contains(visit)
                || cancelled.contains(visit);
            self.check(
                is_served || may_have_gone && listed.contains(&Some(row)),
                *visit,
                "has no reminder",
            );
        }
        for visit in waiting {
            self.check(
                self.sheet.iter().any(|(one, _)| *one == visit),
                visit,
                "waits without a row",
            );
        }
    }

    /// By message id.
    fn find(&self, condition: &str) -> BTreeMap<String, Visit> {
        let sql = format!(
            "SELECT message_id, substr(recipient, -4), payload ->> 'text' FROM inbox WHERE {condition}"
        );
        let read = |line: &str| {
            let [id, household, text] = line.split('|').collect::<Vec<_>>()[..] else {
                panic!("{line}")
            };
            (
                id.to_owned(),
                self.texts[&(household.parse().expect("a number"), text.to_owned())],
            )
        };
        self.world.rows("inbox", &sql).lines().map(read).collect()
    }

    fn stop_some(&mut self) {
        let mut chosen = Vec::from_iter(self.find("status = 'PENDING'"));
        chosen.sort_by_key(|(_, visit)| *visit); // the ids differ in each run
        chosen.retain(|_| self.dice.u8(..8) == 0);
        for (
            id,
            Visit {
                household, person, ..
            },
        ) in chosen
        {
            let stop = if self.dice.bool() { "hold" } else { "cancel" };
            self.world.exits(0, &[stop, &id]);
            self.held.insert((household, person));
            self.stories[household] += &format!("; {stop} {person}");
        }
    }

    /// A release does not prove to the program that a message was not sent.
    fn note_doubts(&mut self) {
        let released = "message_id IN (SELECT subject FROM fact WHERE kind = 'OVERRULED')";
        self.in_doubt.extend(
            self.find(&format!("id IN (SELECT message FROM doubt) OR {released}"))
                .into_values(),
        );
    }

    /// As somebody would who has looked up each message in doubt at the vendor.
    fn release_unsent(&mut self) {
        self.tell_all("; release");
        let held =
            self.find("status = 'HELD' AND reason GLOB 'ADOPTED:*' AND reason NOT GLOB '*HOLD:*'");
        for id in held.keys().filter(|id| self.world.requests(id) == 0) {
            self.world.exits(0, &["release", id, "--yes"]);
        }
    }

    fn send(&mut self) {
        self.tell_all("; send");
        let agent = self.world.start();
        messages(&self.world);
        agent.stop();
        for (id, visit) in self.find("status = 'SENT'") {
            let requests = self.world.requests(&id);
            if self.requests.insert(id, requests) != Some(requests) {
                let is_first = self.reminded.insert(visit);
                self.check(is_first, visit, "was reminded twice");
                self.check(
                    !self.held.contains(&(visit.household, visit.person)),
                    visit,
                    "has lost its hold",
                );
            }
        }
    }

    fn lose_disk(&mut self, version: u32) {
        let backup = self
            .world
            .path(&format!("backup-{version}"))
            .display()
            .to_string();
        self.world.exits(0, &["backup", &backup]);
        if self.dice.u8(..3) > 0 {
            self.send();
        }
        self.world.lose_disk();
        for command in [
            &["restore", &backup][..],
            &["adopt"],
            &["adopt", "--accounted", "--yes"],
        ] {
            self.world.exits(0, command);
        }
        self.tell_all("; dead disk");
    }

    fn tell_all(&mut self, what: &str) {
        self.stories.iter_mut().for_each(|story| *story += what);
    }

    #[track_caller]
    fn check(&self, is_right: bool, visit: Visit, fault: &str) {
        assert!(
            is_right,
            "{visit:?} {fault}:{}",
            self.stories[visit.household]
        );
    }
}

fn lives_alone(household: usize) -> bool {
    household.is_multiple_of(10)
}

/// In the column for names. A text may still quote them.
fn has_names(household: usize) -> bool {
    !household.is_multiple_of(5)
}

#[test]
#[ignore = "a long scenario"]
fn no_household_is_reminded_twice_or_loses_a_hold() {
    let given = std::env::var("HOUSEHOLDS_SEED")
        .ok()
        .map(|seed| seed.parse().expect("a number"));
    for seed in given.map_or(0..load::size(2, 12), |seed: u64| seed..seed + 1) {
        println!("HOUSEHOLDS_SEED={seed}");
        let (sheet, texts, requests, reminded, in_doubt, held) = Default::default();
        let (dice, stories) = (
            fastrand::Rng::with_seed(seed),
            vec![String::new(); HOUSEHOLDS],
        );
        let mut desk = Desk {
            world: clinic(""),
            dice,
            sheet,
            texts,
            requests,
            reminded,
            in_doubt,
            held,
            stories,
        };
        for version in 0..UPLOADS {
            desk.edit();
            desk.upload(version);
            if desk.dice.u8(..3) == 0 {
                desk.release_unsent();
            }
            desk.stop_some();
            match desk.dice.u8(..6) {
                0 => desk.lose_disk(version),
                1..3 if version + 1 < UPLOADS => {}
                _ => desk.send(),
            }
            desk.note_doubts();
        }
        assert!(desk.reminded.len() > HOUSEHOLDS && !desk.held.is_empty());
    }
}

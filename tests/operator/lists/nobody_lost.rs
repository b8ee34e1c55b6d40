//! A script uploads and updates random sheets under several names. Each customer has a message in
//! some list or has caused an alert, and no number gets one text twice. No advertisement goes to a
//! number that the file plainly refuses it for.

use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;

use super::desk::{Desk, REMINDERS};
use crate::support::{load, wait};

const CUSTOMERS: u32 = 6;
const UPLOADS: u32 = 8;

/// Three lists with one text, for customers whom no other round has.
struct Round<'a> {
    desk: &'a Desk,
    number: u32,
    has_appointments: bool,
    /// For each list, the customers whom its sheets have booked.
    wanted: BTreeMap<String, BTreeSet<u32>>,
    /// The customers who have had no message since an alert about them.
    alerted: BTreeSet<u32>,
    history: String,
}

impl Round<'_> {
    fn phone(&self, customer: u32) -> String {
        format!("0102{:03}000{customer}", self.number)
    }

    fn upload(&mut self, dice: &mut Rng) {
        let batch = format!("r{}-{}", self.number, dice.char('a'..='c'));
        let mut customers = Vec::from_iter(0..CUSTOMERS);
        dice.shuffle(&mut customers);
        customers.truncate(dice.usize(1..=5));

        let mut csv = "Name,Phone,Visit,Status\n".to_owned();
        // One list is only for the unconfirmed.
        let is_for_all = !batch.ends_with('a');
        let condition = if is_for_all {
            "Status!=Cancelled"
        } else {
            "Status=Booked"
        };
        let mut booked = BTreeSet::new();
        let mut cancelled = BTreeSet::new();
        for customer in &customers {
            let hour = if dice.u8(..6) == 0 { 15 } else { 14 };
            let status = match dice.u8(..8) {
                0 => "Cancelled",
                1 | 2 => "Confirmed",
                _ => "Booked",
            };
            if status == "Cancelled" {
                cancelled.insert(*customer);
            } else if status == "Booked" || is_for_all {
                booked.insert(*customer);
            }
            let phone = self.phone(*customer);
            csv += &format!("P{customer},{phone},2036-01-15 {hour}:00,{status}\n");
        }

        let (text, times) = match self.has_appointments {
            true => ("#{Name}: #{Visit}", REMINDERS),
            false if dice.u8(..5) == 0 => ("Hello, #{Name}", "--at=now"),
            false => ("Hello, #{Name}", "--at=15:00"),
        };
        let is_update = dice.bool();
        let update = if is_update {
            "--update|--cancel-most"
        } else {
            ""
        };
        let flags = format!("{times}|{update}|--where={condition}|--skip-invalid");
        let done = self.desk.write(&csv).run(&batch, text, &flags);
        self.history += &format!("\n{batch} {flags}\n{csv}{}", done.text());

        if done.code != 0 {
            let is_reported = self.lists_with_alert().contains(&batch);
            assert!(is_reported, "{}", self.history);
            return;
        }
        let wanted = self.wanted.entry(batch).or_default();
        wanted.retain(|customer| !is_update && !customers.contains(customer));
        wanted.extend(&booked);

        // The user has excluded these, whichever list has them.
        self.alerted.extend(cancelled);
    }

    fn lists_with_alert(&self) -> BTreeSet<String> {
        let keys = self.desk.unused();
        let names = keys.split(' ').filter_map(|key| key.split(':').nth(1));
        names.map(str::to_owned).collect()
    }

    fn check(&mut self) {
        let world = &self.desk.world;
        let unread = "SELECT count(*) FROM outbox WHERE status IN ('PENDING', 'PUBLISHING')";
        wait("all are ingested", || {
            world.ask("outbox", unread) == Some(0)
        });
        let lists_with_alert = self.lists_with_alert();

        for customer in 0..CUSTOMERS {
            let texts = |states: &str| {
                let phone = self.phone(customer);
                let sql = format!(
                    "SELECT payload FROM inbox WHERE recipient = '{phone}' AND status IN ({states})"
                );
                Vec::from_iter(world.rows("inbox", &sql).lines().map(str::to_owned))
            };
            let going = texts("'PENDING', 'SENDING', 'SENT'");
            let held = texts("'HELD'");
            let is_held = !held.is_empty();
            let different = BTreeSet::from_iter(going.iter().chain(&held)).len();
            assert_eq!(
                different,
                going.len() + held.len(),
                "P{customer}: {}",
                self.history
            );

            let mut lists = self
                .wanted
                .iter()
                .filter(|(_, all)| all.contains(&customer));
            let is_wanted = lists.clone().next().is_some();
            if !going.is_empty() {
                self.alerted.remove(&customer);
            } else if is_held || lists.any(|(list, _)| lists_with_alert.contains(list)) {
                self.alerted.insert(customer);
            } else {
                let is_seen = !is_wanted || self.alerted.contains(&customer);
                assert!(is_seen, "P{customer} is lost: {}", self.history);
            }
        }
    }
}

#[test]
fn each_customer_gets_the_message_once_or_an_alert_is_raised() {
    let mut dice = Rng::with_seed(load::seed("LISTS_SEED", 1));
    let desk = Desk::new(false);
    desk.listen();
    let _agent = desk.world.start();

    for number in 0..load::size(4, 40) {
        let mut round = Round {
            desk: &desk,
            number,
            has_appointments: number % 2 == 1,
            wanted: BTreeMap::new(),
            alerted: BTreeSet::new(),
            history: String::new(),
        };
        for _ in 0..UPLOADS {
            // Each loss needs an entry of its own upload.
            let _ = desk.world.command(&["handled", "--unused"]);
            round.upload(&mut dice);
            round.check();
        }
    }

    // The signs that `check` has taken for alerts are such.
    let has_holds = desk.world.count("HELD") > 0;
    let has_unused_input = !desk.unused().is_empty();
    desk.world.hurry("both have alerted", || {
        let alerts = desk.alerts();
        (!has_holds || alerts.contains("on hold"))
            && (!has_unused_input || alerts.contains("partly ignored"))
    });
}

/// A random sheet in which customers have several rows, and the numbers that refuse in any of them.
fn sheet_with_refusals(
    dice: &mut Rng,
    round: u32,
    ignores_note: bool,
) -> (String, BTreeSet<String>) {
    let mut csv = "Id,Phone,Visit,SMS consent,Marketing Opt-In,수신거부일,Note\n".to_owned();
    let mut refusing = BTreeSet::new();
    for id in 0..12 {
        let phone = format!("0103{round:03}000{}", id % 7);
        let mut cell = |usual: &'static str, refusals: [&'static str; 2]| match dice.usize(..24) {
            index @ 0..2 => refusals[index],
            _ => usual,
        };
        let cells = [
            cell("Y", ["N", "수신거부"]),
            cell("Yes", ["No", "unsubscribed"]),
            cell("", ["2035-12-01", "2035.12.02"]),
            cell("", ["STOP", "광고수신거부"]),
        ];

        if cells[..3] != ["Y", "Yes", ""] || !ignores_note && !cells[3].is_empty() {
            refusing.insert(phone.clone());
        }
        csv += &format!(
            "{id},{phone},2036-01-{} 14:00,{}\n",
            15 + id,
            cells.join(",")
        );
    }
    (csv, refusing)
}

#[test]
fn no_advertisement_goes_to_a_number_that_plainly_refuses_in_a_column_that_is_not_ignored() {
    let mut dice = Rng::with_seed(load::seed("LISTS_SEED", 1));
    let desk = Desk::new(false);
    let _agent = desk.world.start();

    for round in 0..load::size(4, 40) {
        let ignores_note = dice.bool();
        let flags = [
            "--advertising|--where=SMS consent=Y|--skip-invalid",
            [
                "--where=Marketing Opt-In=Yes",
                "--where=Marketing Opt-In!=No",
            ][dice.usize(..2)],
            ["--at=3d|--key-column=Id", REMINDERS][round as usize % 2],
            if ignores_note {
                "--ignore-column=Note"
            } else {
                ""
            },
        ];

        let mut history = String::new();
        for upload in 0..4 {
            let (csv, refusing) = sheet_with_refusals(&mut dice, round, ignores_note);
            let is_update = upload == 0 || dice.bool();
            let update = if is_update {
                "--update|--cancel-most"
            } else {
                ""
            };
            let flags = format!("{}|{update}", flags.join("|"));
            let done = desk
                .write(&csv)
                .run(&format!("sale{round}"), "Sale #{Id}", &flags);
            history += &format!("\n{flags}\n{csv}{}", done.text());
            assert_eq!(done.code, 0, "{history}");

            let unread = "SELECT count(*) FROM outbox WHERE status IN ('PENDING', 'PUBLISHING')";
            wait("all are ingested", || {
                desk.world.ask("outbox", unread) == Some(0)
            });
            let going = format!(
                "SELECT recipient FROM inbox WHERE status = 'PENDING' AND dedup_key GLOB 'batch:sale{round}:*'"
            );
            let going =
                BTreeSet::from_iter(desk.world.rows("inbox", &going).lines().map(str::to_owned));
            assert!(going.is_disjoint(&refusing), "{going:?}: {history}");
            if upload == 0 {
                assert_eq!(going.len() + refusing.len(), 7, "{history}");
            }
        }
    }
}

#[test]
fn a_heading_with_an_unknown_word_never_sends_advertising_without_an_answer_and_never_forbids_one()
{
    let subjects = [
        "advertising",
        "SMS",
        "marketing consent",
        "texts opt-out",
        "광고 수신",
        "문자 수신거부",
    ];
    let negations = [
        "Refused {}",
        "Never {}",
        "{} unwanted",
        "Not {}",
        "{} 안함",
        "{} 해제",
        "{} 싫음",
    ];
    let mut dice = Rng::with_seed(load::seed("LISTS_SEED", 1));
    let desk = Desk::new(false);

    for round in 0..load::size(6, 200) {
        let heading = dice
            .choice(negations)
            .unwrap()
            .replace("{}", dice.choice(subjects).unwrap());
        let mut answers = dice
            .choice([["Y", "N"], ["Yes", "No"], ["1", "0"], ["O", "X"]])
            .unwrap();
        dice.shuffle(&mut answers);
        let [agreed, refused] = answers;
        // The third number says both.
        desk.write(&format!(
            "Phone,Consent,{heading}\n010-2000-0001,Y,{agreed}\n010-2000-0002,Y,{refused}\n010-2000-0003,Y,{agreed}\n010-2000-0003,Y,{refused}\n"
        ));

        let name = format!("sale{round}");
        let flags = "--advertising|--where=Consent=Y";
        let unanswered = desk.run(&name, &name, &format!("{flags}|--skip-invalid"));
        assert_eq!(unanswered.code, 65, "{heading}: {}", unanswered.text());

        let condition = dice
            .choice([format!("={agreed}"), format!("!={refused}")])
            .unwrap();
        let answered = desk.run(
            &name,
            &name,
            &format!("{flags}|--where={heading}{condition}"),
        );
        assert_eq!(
            answered.code,
            0,
            "{heading}{condition}: {}",
            answered.text()
        );
        let sql = format!("SELECT recipient FROM outbox WHERE dedup_key GLOB 'batch:{name}:*'");
        assert_eq!(
            desk.world.rows("outbox", &sql),
            "01020000001",
            "{heading}{condition}"
        );
    }
}

//! An application that only inserts messages and cancellations, and a job that prints all of them:
//! with kills, a correction, a resend, an erasure and a restore. Each customer has one key, so the
//! vendor's count says who got what. The same happens with an output of more than 10 MiB.

use std::time::Duration;

use serde_json::{Value, json};

use crate::support::{World, wait};

const DAY: Duration = Duration::from_secs(86_400);
/// More than a turn takes.
const CROWD: u32 = 300;

struct Application {
    world: World,
    rows: Vec<Value>,
    /// Blank lines before the rows.
    padding: String,
}

fn recipient(customer: u32) -> String {
    format!("0104000{customer:04}")
}

impl Application {
    fn insert(&mut self, customer: u32, text: &str, not_before_ms: Option<i64>) {
        self.rows.push(json!({
            "action": null, "dedup_key": format!("visit:{customer}"), "kind": "VISIT", "recipient": recipient(customer),
            "payload": {"text": text}, "not_before_ms": not_before_ms,
        }));
    }

    fn send(&mut self, customer: u32) {
        self.insert(customer, "Booked", None);
    }

    fn schedule(&mut self, customer: u32, text: &str) {
        let tomorrow_ms = self.world.now_ms() + DAY.as_millis() as i64;
        self.insert(customer, text, Some(tomorrow_ms));
    }

    fn cancel(&mut self, customer: u32) {
        self.rows.push(
            json!({"action": "cancel", "dedup_key": format!("visit:{customer}"), "kind": null}),
        );
    }

    #[track_caller]
    fn run_job(&self, code: i32) -> String {
        let lines = String::from_iter(self.rows.iter().map(|row| format!("{row}\n")));
        self.world.write("rows", &(self.padding.clone() + &lines));

        let file = self.world.path("rows").display().to_string();
        self.world.exits(
            code,
            &[
                "enqueue",
                "--job",
                "visits",
                "--overdue",
                "7d",
                "--",
                "cat",
                &file,
            ],
        )
    }

    /// Waits for the statuses of a customer's messages, oldest first.
    #[track_caller]
    fn has(&self, customer: u32, statuses: &str) {
        let sql = format!(
            "SELECT status FROM inbox WHERE dedup_key || '#' GLOB 'visit:{customer}#*' ORDER BY id"
        );
        wait(&format!("{customer} has {statuses}"), || {
            self.world.rows("inbox", &sql).replace('\n', " ") == statuses
        });
    }

    /// The keys that the vendor has accepted, each as often as it has.
    fn at_vendor(&self) -> Vec<String> {
        let mut keys = Vec::new();
        for (id, requests) in self.world.vendor.ledger().all() {
            let sql = format!("SELECT dedup_key FROM inbox WHERE message_id = '{id}'");
            keys.extend((0..requests.accepted).map(|_| self.world.rows("inbox", &sql)));
        }
        keys.sort();
        keys
    }
}

#[test]
#[ignore = "a long scenario"]
fn what_a_job_has_cancelled_never_reaches_the_vendor() {
    cancel_through_faults(String::new());
}

#[test]
#[ignore = "a long scenario"]
fn what_a_large_run_has_cancelled_never_reaches_the_vendor() {
    cancel_through_faults((" ".repeat(100 << 10) + "\n").repeat(110));
}

fn cancel_through_faults(padding: String) {
    let mut shop = Application {
        world: World::new(),
        rows: Vec::new(),
        padding,
    };
    let agent = shop.world.start();
    shop.send(1);
    shop.run_job(0);
    shop.world.exits(0, &["release", "--job", "visits"]);
    shop.has(1, "SENT");

    // Two texts fail, and one of them has a resent copy. One reminder has a released correction.
    shop.world.faults(&["status=400"]);
    shop.send(2);
    shop.send(3);
    for customer in 4..=7 {
        shop.schedule(customer, "At 14:00");
    }
    shop.schedule(4, "At 15:00");
    shop.run_job(0);
    shop.has(2, "FAILED");
    shop.has(3, "FAILED");
    shop.world.faults(&[]);
    shop.world.exits(0, &["pause", "gateway"]);
    shop.world.exits(0, &["resend", "visit:3"]);
    shop.world
        .exits(0, &["release", "--all", "--replace", "--yes"]);
    shop.has(4, "CANCELLED PENDING");

    let backup = shop.world.path("backup").display().to_string();
    shop.world.exits(0, &["backup", &backup]);
    for customer in 1..=5 {
        shop.cancel(customer);
    }
    shop.run_job(0);
    shop.world.exits(0, &["resume", "gateway"]);
    agent.kill();

    // The crowd's texts are due, and each run that brings them is killed.
    for customer in 100..100 + CROWD {
        shop.send(customer);
        shop.cancel(customer);
    }
    for point in ["job-after-chunk", "job-before-record"] {
        let mut agent = shop.world.start_with(&[("KILL_AT", point)]);
        shop.run_job(69);
        agent.wait_for_end();
    }

    // The job still prints the erased customer's rows, and cancels them later.
    let agent = shop.world.start();
    shop.world
        .exits(0, &["erase", "--to", &recipient(6), "--yes"]);
    shop.cancel(6);
    shop.send(8);
    shop.run_job(0);
    shop.has(8, "SENT");
    let erased = format!(
        "SELECT count(*) FROM inbox WHERE recipient = '{}'",
        recipient(6)
    );
    assert_eq!(shop.world.rows("inbox", &erased), "0");
    assert!(shop.run_job(0).contains("0 messages cancelled, 0 too late"));
    assert_eq!(shop.at_vendor(), ["visit:1", "visit:8"]);

    // The backup knows of no cancellation, nor that 8 was sent.
    agent.kill();
    shop.world.lose_disk();
    shop.world.exits(0, &["restore", &backup]);
    let agent = shop.world.start();
    shop.world.exits(0, &["adopt", "--yes"]);
    shop.world.exits(0, &["resume", "gateway"]);
    shop.cancel(8);
    shop.run_job(0);
    assert!(shop.run_job(0).contains("0 messages cancelled, 0 too late"));
    shop.has(3, "FAILED CANCELLED");
    shop.has(4, "CANCELLED CANCELLED");
    shop.has(8, "CANCELLED");

    // A careless operator sends whatever can be sent.
    shop.world.exits(0, &["adopt", "--accounted", "--yes"]);
    for command in [
        &["resend", "visit:2"][..],
        &["resend", "--all", "--yes"],
        &["release", "--restored", "--yes"],
        &["release", "--all", "--yes"],
    ] {
        shop.world.command(command).exited_with_one_of(&[0, 1]);
    }
    shop.world.skip(DAY);
    shop.world.hurry("nothing is left to send", || {
        shop.world.count("PENDING") + shop.world.count("SENDING") == 0
    });
    agent.stop();

    assert_eq!(shop.at_vendor(), ["visit:1", "visit:7", "visit:8"]);
    assert_eq!(shop.world.count("HELD"), 0);
    shop.world.exits(0, &["check", "--ledger"]);

    // After the erasure and the restore, each invalid row still raises an alert of its own.
    let agent = shop.world.start();
    for (customer, alert) in [(20, "1 message could not"), (21, "2 messages could not")] {
        shop.insert(customer, "Booked", Some(12));
        shop.run_job(0);
        shop.world.skip(Duration::from_secs(15 * 60));
        shop.world.hurry(alert, || agent.log().contains(alert));
    }
}

//! The Django example under load, while the agent is killed at random. `ONCEWARD_CLINIC_KILLS`
//! makes the run longer.

use std::io::{BufRead, BufReader, Write};
use std::process::Stdio;
use std::time::Duration;

use super::app::App;
use crate::support::{programs, wait};

const SECRET: &str = "whsec_b25jZXdhcmQtY2xpbmljLXRlc3Qtc2VjcmV0";

const UNFINISHED: &str = "
    SELECT dedup_key FROM outbox
     WHERE status IS NOT (SELECT status FROM clinic_messageevent WHERE dedup_key = outbox.dedup_key ORDER BY id DESC)
    UNION SELECT dedup_key FROM outbox_request WHERE result IS NULL";

#[test]
#[ignore = "needs Django and standardwebhooks"]
fn no_transaction_fails_no_cancelled_reminder_is_sent_and_every_result_is_heard() {
    let kills =
        std::env::var("ONCEWARD_CLINIC_KILLS").map_or(12, |kills| kills.parse().expect("a number"));
    let seed = crate::support::load::seed("CLINIC_SEED", 1);
    let app = App::new().with_example("django");
    app.shell("python3 manage.py migrate");
    app.onceward("source add shop app.db");
    app.faults(&["delay=20ms"]);
    // It ends when its standard input is closed, also after a panic here.
    let mut django = programs::command("python3")
        .args(["busy_clinic.py", &seed.to_string()])
        .current_dir(app.folder.path())
        .env("ONCEWARD_WEBHOOK_SECRET", SECRET)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("python3 starts");
    let mut lines = BufReader::new(django.stdout.take().expect("piped"))
        .lines()
        .map_while(Result::ok);
    let port = lines.next().expect("Django starts");
    app.configure(&format!(
        "[events]\nwebhook = 'http://127.0.0.1:{port}/onceward'\nsecret = 'env:ONCEWARD_WEBHOOK_SECRET'"
    ));

    let start = || app.start_with(&[("WEBHOOK_SECRET", SECRET)]);
    let mut random = fastrand::Rng::with_seed(seed);
    for _ in 0..kills {
        let agent = start();
        std::thread::sleep(Duration::from_millis(random.u64(..700)));
        agent.kill();
        std::thread::sleep(Duration::from_millis(random.u64(..300)));
    }
    let agent = start();
    writeln!(django.stdin.as_ref().expect("piped")).expect("Django still runs");
    let in_time: Vec<String> =
        serde_json::from_str(&lines.next().expect("no transaction fails")).expect("JSON");
    wait("the webhook has heard every final status", || {
        app.query(UNFINISHED).is_empty()
    });
    agent.stop();
    assert!(django.wait().expect("Django ends").success());

    assert_vendor_agrees(&app, &in_time);
    app.onceward("check --ledger");
    println!("{} cancelled before they were due", in_time.len());
    println!(
        "{}",
        app.query("SELECT status, count(*) FROM outbox GROUP BY 1")
    );
    println!(
        "{}",
        app.query("SELECT action, result, count(*) FROM outbox_request GROUP BY 1, 2")
    );
}

fn assert_vendor_agrees(app: &App, cancelled_in_time: &[String]) {
    assert!(
        !cancelled_in_time.is_empty() && app.count("SENT") > 0,
        "the run proves nothing"
    );
    let rows = app.query(
        "SELECT dedup_key, outbox.message_id, status, result
           FROM outbox LEFT JOIN (SELECT * FROM outbox_request WHERE action = 'cancel') USING (dedup_key)",
    );
    let mut total = 0;
    for row in rows.lines() {
        let [key, id, status, cancel] = row.split('|').collect::<Vec<_>>()[..] else {
            panic!("{row}")
        };
        let requests = app.requests(id);
        let is_right = match (status, cancel, requests) {
            ("CANCELLED", "APPLIED" | "TOO_LATE", 0) => true,
            ("SENT", "" | "TOO_LATE", 1) | ("ERROR", "" | "TOO_LATE", 0 | 1) => {
                cancelled_in_time.iter().all(|other| other != key)
            }
            _ => false,
        };
        assert!(is_right, "{row}: {requests} requests");
        total += u64::from(requests);
    }
    assert_eq!(app.vendor.ledger().totals().arrived, total);
}

//! F1 to F5, F7, F11, F13, F23, F24, F28: from the program into the outbox, from there into the
//! inbox, and the way back.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use crate::support::{World, programs, wait};

const DAY: Duration = Duration::from_secs(86_400);

/// A program that is killed in the middle of its transaction.
fn dies_before_its_commit(database: &Path, sql: &str) {
    let mut program = programs::command("sqlite3")
        .arg(database)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("sqlite3 runs");
    let stdin = program.stdin.as_mut().expect("piped");
    writeln!(stdin, "BEGIN IMMEDIATE; {sql}; SELECT 'inserted';").expect("written");
    let mut answer = String::new();
    BufReader::new(program.stdout.as_mut().expect("piped"))
        .read_line(&mut answer)
        .expect("an answer");
    program
        .kill()
        .and_then(|()| program.wait())
        .expect("killed");
    assert_eq!(answer, "inserted\n");
}

#[test]
#[ignore = "needs sqlite3"]
fn f01_a_program_that_dies_before_its_commit_can_do_it_again() {
    let world = World::new();
    let agent = world.start();
    let insert =
        "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('order', 'K', '1', '{}')";
    dies_before_its_commit(&world.database("outbox"), insert);
    assert_eq!(world.ask("outbox", "SELECT count(*) FROM outbox"), Some(0));
    let id = world.insert("order");
    world.ends(&id, "SENT", 1);
    agent.stop();
}

#[test]
#[ignore = "needs sqlite3"]
fn f01_people_see_what_waits_in_a_file_whose_program_has_died_in_its_transaction() {
    let world = World::new();
    let till = world.path("till.db");
    rusqlite::Connection::open(&till)
        .and_then(|till| till.execute_batch("CREATE TABLE sale (text)"))
        .expect("made");
    let added = world.command(&["source", "add", "till", till.to_str().expect("UTF-8")]);
    assert_eq!(added.code, 0, "{}", added.text());
    // Too much for the cache: some of it is in the file already, and has to be taken back by
    // whoever opens it next.
    let insert = "PRAGMA cache_size = 5; INSERT INTO sale SELECT randomblob(2000) FROM generate_series(1, 1000)";
    dies_before_its_commit(&till, insert);
    assert!(world.path("till.db-journal").exists());
    let ledger = world.command(&["check", "--ledger"]);
    assert_eq!(ledger.code, 0, "{}", ledger.text());
}

#[test]
fn f02_what_waited_for_days_goes_out_unless_its_deadline_has_passed() {
    let world = World::new();
    let order = world.insert("order");
    let in_a_day = (world.now_ms() + DAY.as_millis() as i64).to_string();
    let offer = world.insert_with("offer", &[("expires_at_ms", &in_a_day)]);
    world.skip(3 * DAY);
    let agent = world.start();
    world.ends(&order, "SENT", 1);
    world.ends(&offer, "EXPIRED", 0);
    wait("people hear of it", || {
        agent
            .log()
            .contains("alert: 1 message for gateway has expired")
    });
    agent.stop();
}

#[test]
fn f03_dies_after_the_claim_in_the_outbox() {
    let world = World::new();
    let id = world.insert("order");
    world.dies_at("relay-before-handover");
    assert_eq!(
        (world.told(&id).as_str(), world.status(&id).as_str()),
        ("PUBLISHING", "")
    );
    let agent = world.start();
    world.ends(&id, "SENT", 1);
    agent.stop();
}

#[test]
fn f04_a_handover_whose_answer_is_lost_is_made_again() {
    let world = World::new();
    let agent = world.start_with(&[("FAIL_AT", "relay-after-handover:1:3")]);
    let id = world.insert("order");
    wait("the answer is lost", || {
        agent.log().contains("a test loses the answer")
    });
    world.ends(&id, "SENT", 1);
    agent.stop();
}

#[test]
fn f05_dies_before_published_is_written() {
    let world = World::new();
    let id = world.insert("order");
    world.dies_at("relay-after-handover");
    assert_eq!(world.told(&id), "PUBLISHING");
    let agent = world.start();
    // It may have died while the request was under way.
    wait("it has ended", || {
        matches!(world.status(&id).as_str(), "SENT" | "ERROR")
    });
    world.ends(&id, &world.status(&id), world.requests(&id).min(1));
    agent.stop();
}

#[test]
fn a_message_is_found_also_while_it_is_taken_over() {
    let world = World::new();
    let id = world.insert("order");
    let wait_at = format!("find-between-looks:{}", world.path("go").display());
    let mut show = world.program(&["show", &id]);
    let mut show = show
        .env("ONCEWARD_WAIT_AT", wait_at)
        .stdout(Stdio::null())
        .spawn()
        .expect("it runs");
    wait("it has begun to look", || {
        let mut files = std::fs::read_dir(format!("/proc/{}/fd", show.id())).expect("its files");
        files.any(|file| {
            file.and_then(|file| std::fs::read_link(file.path()))
                .is_ok_and(|file| file.ends_with("inbox.db"))
        })
    });
    let agent = world.start();
    world.ends(&id, "SENT", 1);
    world.write("go", "");
    assert!(show.wait().expect("it ends").success());
    agent.stop();
}

#[test]
fn f07_dies_before_the_claim() {
    let world = World::new();
    let in_a_day = (world.now_ms() + DAY.as_millis() as i64).to_string();
    let id = world.insert_with("reminder", &[("not_before_ms", &in_a_day)]);
    let agent = world.start();
    wait("it is taken over", || world.status(&id) == "PENDING");
    agent.kill();
    world.skip(DAY);
    world.dies_at("turn-before-commit");
    assert_eq!(
        (world.status(&id).as_str(), world.requests(&id)),
        ("PENDING", 0)
    );
    let agent = world.start();
    world.ends(&id, "SENT", 1);
    agent.stop();
}

#[test]
fn f11_dies_before_the_outbox_hears_the_outcome() {
    let world = World::new();
    // After its start the agent commits twice: the claim and the outcome.
    let mut agent = world.start_with(&[("KILL_AT", "turn-commit-lies:3")]);
    let id = world.insert("order");
    agent.wait_for_end();
    assert_eq!(world.status(&id), "SENT");
    assert_ne!(world.told(&id), "SENT");
    let agent = world.start();
    world.ends(&id, "SENT", 1);
    agent.stop();
}

#[test]
fn f13_copies_that_arrive_at_once_are_one_message() {
    let world = World::new();
    let agent = world.start();
    let keys: Vec<String> = (0..20).map(|number| format!("order:{number}")).collect();
    let insert_all = || keys.iter().map(|key| world.insert(key)).collect::<Vec<_>>();
    let ids = std::thread::scope(|scope| {
        let programs: Vec<_> = (0..8).map(|_| scope.spawn(insert_all)).collect();
        programs
            .into_iter()
            .map(|program| program.join().expect("inserted"))
            .last()
            .expect("eight")
    });
    wait("all are sent", || world.count("SENT") == 20);
    world.ends(&ids[0], "SENT", 1);
    let totals = world.vendor.ledger().totals();
    assert_eq!((totals.arrived, totals.messages), (20, 20));
    agent.stop();
}

#[test]
fn f23_other_content_under_a_known_key_waits_for_a_person() {
    let world = World::new();
    let agent = world.start();
    let first = world.insert("order");
    world.insert_with("order", &[("payload", "'{\"other\":1}'")]);
    world.insert_with("order", &[("payload", "'{\"other\":2}'")]);
    world.ends(&first, "SENT", 1);
    wait("the others are held", || world.count("HELD") == 2);
    wait("people hear of it", || {
        agent.log().contains(" on hold. The key")
    });
    let id = |wanted: &str| -> String {
        let sql = format!("SELECT {wanted}(message_id) FROM inbox WHERE status = 'HELD'");
        world.ask("inbox", &sql).expect("held")
    };
    let (released, cancelled) = (id("min"), id("max"));
    assert_eq!(world.command(&["release", &released]).code, 0);
    assert_eq!(world.command(&["cancel", &cancelled]).code, 0);
    world.ends(&released, "SENT", 1);
    world.ends(&cancelled, "CANCELLED", 0);
    world.ends(&first, "SENT", 1);
    agent.stop();
}

#[test]
fn f23_other_content_after_the_outbox_was_cleaned_has_a_row_of_its_own() {
    let world = World::new();
    let agent = world.start();
    let first = world.insert("order");
    world.ends(&first, "SENT", 1);
    world
        .open("outbox")
        .execute("DELETE FROM outbox", [])
        .expect("cleaned");
    world.insert_with("order", &[("payload", r#"'{"other":1}'"#)]);
    wait("it is held", || {
        world.ask("outbox", "SELECT status FROM outbox") == Some("PUBLISHED".to_owned())
    });
    let second: String = world
        .ask("outbox", "SELECT message_id FROM outbox")
        .expect("a row");
    world.ends(&second, "HELD", 0);
    let ledger = world.command(&["check", "--ledger"]);
    assert_eq!(ledger.code, 0, "{}", ledger.text());
    agent.stop();
}

#[test]
fn f24_an_event_that_comes_again_after_the_outbox_was_cleaned_is_known() {
    let world = World::new();
    let agent = world.start();
    let first = world.insert("order");
    world.ends(&first, "SENT", 1);
    assert_eq!(
        world
            .open("outbox")
            .execute("DELETE FROM outbox", [])
            .expect("cleaned"),
        1
    );
    let again = world.insert("order");
    wait("the new row learns of the first", || {
        world.told(&first) == "SENT"
    });
    assert_eq!((world.requests(&first), world.requests(&again)), (1, 0));
    assert_eq!(world.ask("inbox", "SELECT count(*) FROM inbox"), Some(1));
    agent.stop();
}

#[test]
fn f28_a_message_that_can_never_be_sent_is_parked_and_holds_nobody_up() {
    let world = World::with("threads = 1");
    let no_json = world.insert_with("no json", &[("payload", "'{'")]);
    let to_nowhere = world.insert_with("to nowhere", &[("destination", "'nowhere'")]);
    let good = world.insert("good");
    let agent = world.start();
    world.ends(&good, "SENT", 1);
    world.ends(&no_json, "PARKED", 0);
    world.ends(&to_nowhere, "PARKED", 0);
    wait("people hear of it", || agent.log().contains(" parked. "));
    agent.stop();
}

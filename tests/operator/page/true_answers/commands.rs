//! The commands share the page's decisions.

use super::{run_job, schedule, send, shop};

#[test]
fn never_received_ends_a_message_that_cannot_go_and_sends_one_that_can() {
    let page = shop();
    let world = &page.world;
    let erased = send(world, "erased", "0500", "ERROR");
    world.exits(0, &["erase", "--to", "01020000500", "--yes"]);
    let [cancelled, wanted] = ["cancelled", "wanted"].map(|key| send(world, key, "0500", "ERROR"));
    world.exits(1, &["cancel", &cancelled]);
    world.faults(&[]);

    let settle = ["settle", "--not-sent", "--note", "asked"];
    let said = world.exits(0, &[&settle[..], &[&erased, &wanted]].concat());
    assert!(said.contains("1 message is FAILED"), "{said}");

    // A script that expects a cancelled message to go must hear that it does not.
    world.exits(1, &[&settle[..], &[&cancelled]].concat());
    let browser = page.log_in(&[]);
    let story = browser.get("/message?id=cancelled");
    assert!(story.contains("Record as not sent") && !story.contains("Send again now"));
    let answer = browser.post("/settle?id=cancelled", "fate=not_sent&asked=yes");
    assert_eq!(answer.status, 303);

    world.exits(0, &["check", "biz"]);
    world.hurry("the third goes", || world.status(&wanted) == "SENT");
    for id in [&erased, &cancelled] {
        world.ends(id, "FAILED", 1);
        world.exits(1, &["resend", id]);
        assert!(!world.exits(0, &["show", id]).contains("rejected"));
    }
}

#[test]
fn never_received_waits_for_a_late_request_of_an_erased_customer_too() {
    let page = shop();
    let world = &page.world;
    world.faults(&["recipient=0505,reset,report=no"]);
    let id = send(world, "erased", "0505", "ERROR");
    world.exits(0, &["erase", "--to", "01020000505", "--yes"]);

    let said = world.exits(1, &["settle", "--not-sent", "--note", "asked", &id]);
    assert!(said.contains("can still reach the vendor"), "{said}");
}

#[test]
fn an_opt_out_does_not_use_up_the_only_copy() {
    let page = shop();
    let world = &page.world;
    let id = send(world, "order", "0400", "FAILED");
    world.exits(0, &["suppress", "add", "01020000400"]);

    assert!(world.exits(1, &["resend", &id]).contains("opted out"));
    let bulk = ["resend", "--state", "FAILED", "--yes"];
    assert!(world.exits(0, &bulk).contains("because of an opt-out"));
    assert_eq!(world.rows("inbox", "SELECT count(*) FROM inbox"), "1");

    world.faults(&[]);
    world.exits(0, &["suppress", "remove", "01020000400"]);
    world.exits(0, &bulk);
    world.hurry("the copy goes", || world.count("SENT") == 1);
}

#[test]
fn a_held_message_can_be_rescheduled_and_a_cancellation_names_its_holds() {
    let page = shop();
    let world = &page.world;
    let id = schedule(world, "visit", "0001");
    world.exits(0, &["hold", &id, "--note", "wrong price"]);

    assert!(world.exits(0, &["show", &id]).contains("reschedule"));
    let plan = world.command(&["cancel", "--all", "--state", "HELD", "--dry-run"]);
    assert!(plan.unwrapped().contains("1 HOLD \"wrong price\""));

    let nobody = world.exits(0, &["erase", "--to", "01020000009", "--yes"]);
    assert!(nobody.starts_with("No message has this number"), "{nobody}");
}

#[test]
#[ignore = "needs sqlite3"]
fn a_removal_says_that_only_the_shops_software_ends_a_jobs_refusal() {
    let page = shop();
    run_job(&page.world);

    let remove = [
        "suppress",
        "remove",
        "01020000007",
        "--class",
        "ADVERTISING",
    ];
    let said = page.world.command(&remove).unwrapped();
    for words in ["0 opt-outs removed", "A refusal of the job withdrawals"] {
        assert!(said.contains(words), "{said}");
    }
}

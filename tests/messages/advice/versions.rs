//! Which version of a key an action takes, and the warnings about a correction.

use super::branch::{Branch, INVALID, REJECTED};
use super::{assert_has, on_terminal, run};
use crate::support::{World, wait};

#[test]
fn an_id_sends_what_a_filter_skips() {
    let mut branch = Branch::quiet("K");
    let invalid = branch.order("invalid", &branch.customer(INVALID), "Hello");
    let corrected = branch.order("corrected", &branch.customer(REJECTED), "Hello");
    branch.reaches(&invalid, "UNDELIVERED");
    branch.reaches(&corrected, "FAILED");
    let correction = branch.order("corrected", &branch.customer(""), "Hello");
    branch.begin();

    let said = branch.run("onceward resend --all --yes");
    assert_has(
        &said,
        &[
            &format!("{invalid}: skipped"),
            &format!("{corrected}: skipped"),
            &correction,
        ],
    );
    assert_has(
        &branch.run("onceward queue --trouble --json"),
        &[&invalid, &corrected],
    );
    assert_has(
        &branch.run("onceward show invalid"),
        &["source orders", "only messages in outbox.db"],
    );

    branch.run(&format!("onceward resend {invalid} {corrected}"));
    branch.sends(&[&branch.newest("invalid"), &branch.newest("corrected")]);
}

#[test]
fn only_a_first_run_is_skipped_and_other_cancelled_originals_are_counted() {
    let mut branch = Branch::quiet("K");
    let numbers = [REJECTED, REJECTED, ""].map(|digits| branch.customer(digits));
    let print = |text: &str| {
        branch.job(
            "shipped",
            &[
                ("dropped", &numbers[0], text),
                ("replaced", &numbers[1], text),
                ("released", &numbers[2], text),
            ],
        );
    };
    branch.run("onceward pause");
    print("First");
    branch.run("onceward release released && onceward cancel released");
    print("Second");
    branch.run("onceward release --replace replaced && onceward cancel --job shipped");

    let preview = branch.run("onceward release --all --replace --dry-run");
    assert_has(
        &preview,
        &[
            "1 message would be released",
            "1 message has an original that was cancelled",
            "1 message would be skipped",
        ],
    );

    branch.run("onceward release --replace dropped && onceward resume");
    for key in ["dropped", "replaced"] {
        branch.reaches(&branch.newest(key), "FAILED");
    }
    branch.begin();
    let said = branch.run("onceward resend --state FAILED");
    assert_has(&said, &[&format!("{}: skipped", branch.newest("dropped"))]);
    branch.sends(&[&branch.newest("replaced")]);
}

#[test]
fn a_correction_that_its_job_has_withdrawn_waits_until_it_is_printed_again() {
    let branch = Branch::quiet("K");
    let [customer, stranger, other] = ["", "", ""].map(|digits| branch.customer(digits));
    let print = |to: &str| {
        branch.job(
            "shipped",
            &[("order", to, "Shipped"), ("by-hand", &other, "Shipped")],
        )
    };
    let plan = || branch.run("onceward release --all --replace --dry-run");
    branch.run("onceward pause");
    print(&customer);
    branch.run("onceward release --job shipped");

    run(
        &branch.world,
        1,
        &format!("onceward enqueue --key by-hand --kind K --to {other} --text Corrected"),
    );
    wait("it is held", || branch.world.count("HELD") == 1);
    print(&stranger);
    assert_has(&plan(), &["2 messages would be released"]);

    print(&customer);
    let withdrawn = branch.newest("order");
    assert_eq!(branch.world.status(&withdrawn), "HELD");
    assert_has(&plan(), &["would cancel 2 other versions"]);
    assert_has(
        &branch.run(&format!("onceward release --replace {withdrawn} --dry-run")),
        &["has taken this correction back"],
    );
    assert_has(
        &branch.log_in().get(&format!("/replace?id={withdrawn}")),
        &["has taken this correction back"],
    );

    print(&stranger);
    branch.run("onceward release --all --replace --yes && onceward resume");
    branch.sends(&[&withdrawn, &branch.newest("by-hand")]);
}

#[test]
fn a_restore_does_not_send_an_original_whose_correction_waits() {
    let mut branch = Branch::quiet("K");
    let original = branch.schedule("corrected", 120);
    let other = branch.schedule("other", 120);
    let customer = "SELECT recipient FROM inbox WHERE dedup_key = 'corrected'";
    branch.order(
        "corrected",
        &branch.world.rows("inbox", customer),
        "Corrected",
    );
    branch.reaches(&original, "HELD");
    branch.run(&format!("onceward release {original} --yes"));
    // A stop writes the release back. Otherwise the backup's mirror could still have the hold.
    branch.restart();
    branch.run("onceward backup backup");
    branch.restore();

    let said = branch.run("onceward release --restored --yes");
    assert_has(
        &said,
        &[&format!(
            "{original}: skipped, because a newer version is waiting"
        )],
    );

    let steps = branch.run("onceward adopt");
    assert_has(&steps, &["Decide on 1 message that is skipped"]);
    assert!(!steps.contains("Release 1 message"), "{steps}");
    branch.sends(&[&other]);
}

#[test]
fn after_a_restore_a_route_that_keeps_the_first_text_still_sends_it() {
    let mut branch = Branch::quiet("K");
    branch.edit_settings(
        "destination = 'biz'",
        "destination = 'biz'\non_conflict = 'keep_first'",
    );
    branch.run("onceward reload && onceward pause");
    let customer = branch.customer("");
    let first = branch.order("grade", &customer, "First");
    branch.run("onceward backup backup");
    branch.restore();
    branch.order("grade", &customer, "Recomputed");

    branch.run("onceward release --restored --yes && onceward resume");
    branch.sends(&[&first]);
}

/// A scheduled advertisement whose correction is neither. Returns the id of the correction.
fn careless_correction(branch: &Branch) -> String {
    let customer = branch.customer("");
    branch.advertise("sale", &customer, "Sale");
    branch.order("sale", &customer, "Big sale")
}

#[test]
fn a_careless_correction_gets_warnings_and_a_script_must_confirm_it() {
    let branch = Branch::quiet("K");
    let correction = careless_correction(&branch);
    let warnings = ["no longer advertising", "scheduled for later"];

    let browser = branch.log_in();
    assert_has(
        &browser.get(&format!("/replace?id={correction}")),
        &warnings,
    );
    assert_has(
        &browser.get(&format!("/replace?id={correction}&lang=ko")),
        &["광고가 아닙니다", "먼저 발송"],
    );

    let refused = super::run(&branch.world, 1, "onceward release --replace sale");
    assert_has(&refused, &["no longer advertising", "--yes"]);
    assert_eq!(branch.world.status(&correction), "HELD");
    let confirmed = branch.run("onceward release --replace sale --yes");
    assert_has(&confirmed, &warnings);
}

#[test]
fn only_a_notice_that_replaces_an_advertisement_needs_a_confirmation() {
    let branch = Branch::quiet("K");
    let correction = careless_correction(&branch);
    let post = |route: &str, body: &str| {
        branch.post_to_api(&format!("/v1/messages/{correction}/{route}"), body)
    };
    assert_has(&post("replace", "{}"), &["409", "no longer advertising"]);
    assert_has(&post("release", r#"{"replace": true}"#), &["409"]);
    assert_has(&post("replace", r#"{"yes": true}"#), &["200 OK"]);

    let customer = branch.customer("");
    branch.advertise("spring", &customer, "Sale");
    branch.advertise("spring", &customer, "Big sale");
    branch.run("onceward release --replace spring");

    let customer = branch.customer("");
    branch.advertise("notice", &customer, "Closed");
    let notice = branch.order("notice", &customer, "Closed today");
    let page = format!("/message?id={notice}");
    branch.log_in().press(&page, "Send this one instead");
    branch.reaches(&notice, "DELIVERED");
}

#[test]
#[ignore = "needs script"]
fn a_terminal_is_asked_about_a_careless_correction() {
    let branch = Branch::quiet("K");
    let world = &branch.world;
    let correction = careless_correction(&branch);

    assert_eq!(
        on_terminal(world, "onceward release --replace sale", "n").code,
        1
    );
    assert_eq!(world.status(&correction), "HELD");
    assert_eq!(
        on_terminal(world, "onceward release --replace sale --yes", "n").code,
        0
    );

    let by_hand = "onceward enqueue --key sale --kind OTHER --to 01040000001 --text Corrected";
    let queued = || world.rows("outbox", "SELECT count(*) FROM outbox");
    assert_eq!(on_terminal(world, by_hand, "n").code, 1);
    assert_eq!(queued(), "0");
    assert_eq!(on_terminal(world, &format!("{by_hand} --yes"), "n").code, 0);
    assert_eq!(queued(), "1");
}

#[test]
fn erase_names_the_waiting_versions_that_it_leaves() {
    let branch = Branch::quiet("K");
    let original = branch.schedule("order", 120);
    let customer = branch.customer("");
    let correction = branch.order("order", &customer, "Hello, Kim");

    for (code, flag) in [(64, ""), (0, "--yes")] {
        let said = run(
            &branch.world,
            code,
            &format!("onceward erase --to {customer} {flag}"),
        );
        assert_has(&said, &[&format!("are not erased: {original}.")]);
        assert!(!said.contains(&correction), "{said}");
    }
}

#[test]
fn erase_names_the_replaced_version_with_her_mistyped_number_until_that_is_erased() {
    let branch = Branch::quiet("K");
    let [mistyped, customer] = ["", ""].map(|digits| branch.customer(digits));
    branch.run("onceward pause");
    let original = branch.order("order", &mistyped, "Hello, Kim");
    branch.order("order", &customer, "Hello, Kim");
    branch.run("onceward release --replace order");

    let said = branch.run(&format!("onceward erase --to {customer} --yes"));
    assert_has(&said, &[&original, "also takes its other messages"]);
    let said = branch.run(&format!("onceward erase --to {mistyped} --yes"));
    assert!(!said.contains("Other versions"), "{said}");
}

#[test]
fn a_reschedule_drops_no_alert_and_raises_none_for_an_operators_hold() {
    let world = World::new();
    world.start().stop();

    // All this happens before the agent can raise an alert.
    let enqueue = "onceward enqueue --kind K --text Hello --at 2h";
    run(&world, 0, &format!("{enqueue} --key held --to 01040000001"));
    run(
        &world,
        0,
        &format!("{enqueue} --key order --to 01040000002"),
    );
    run(
        &world,
        1,
        &format!("{enqueue} --key order --to 01040000003"),
    );
    run(&world, 0, "onceward hold held");
    run(&world, 0, "onceward reschedule held --at 5h");
    run(&world, 0, "onceward reschedule order --at 5h");

    let agent = world.start();
    world.hurry("the alert", || agent.log().contains("OTHER_CONTENT"));
    assert!(!agent.log().contains("HOLD"), "{}", agent.log());
}

#[test]
fn a_job_can_go_back_to_an_earlier_correction() {
    let branch = Branch::quiet("K");
    let [first, wanted, stranger] = ["", "", ""].map(|digits| branch.customer(digits));
    let print = |to: &str| branch.job("shipped", &[("order", to, "Shipped")]);
    branch.run("onceward pause");
    print(&first);
    branch.run("onceward release --job shipped");

    print(&wanted);
    let correction = branch.newest("order");
    print(&stranger);
    print(&wanted);

    branch.run("onceward release --all --replace --yes && onceward resume");
    branch.sends(&[&correction]);
}

#[test]
fn replacing_a_message_that_a_colleague_has_held_gets_a_warning() {
    let branch = Branch::quiet("K");
    branch.schedule("order", 120);
    branch.run("onceward hold order --note 'asked not to be told yet'");
    branch.order("order", &branch.customer(""), "Corrected");

    let done = on_terminal(&branch.world, "onceward release --replace order", "n");
    assert_has(&done.text(), &["that hold does not stop the correction"]);
    assert_eq!(branch.world.count("HELD"), 2);
}

#[test]
fn a_withdrawn_correction_does_not_revive_one_that_its_job_never_printed() {
    let branch = Branch::quiet("K");
    let [first, stale, stranger] = ["", "", ""].map(|digits| branch.customer(digits));
    let print = |to: &str| branch.job("shipped", &[("order", to, "Shipped")]);
    branch.run("onceward pause");
    print(&first);
    let original = branch.newest("order");
    branch.run("onceward release --job shipped");

    let by_hand = format!("onceward enqueue --key order --kind K --to {stale} --text Shipped");
    run(&branch.world, 1, &by_hand);
    wait("both are held", || branch.world.count("HELD") == 2);
    print(&stranger);
    print(&first);

    let said = branch.run("onceward release --all --replace --yes && onceward resume");
    assert_has(&said, &["cancelled 2 other versions"]);
    branch.sends(&[&original]);
}

/// A rejected message whose correction has gone to another number. Returns the id of the original.
fn rejected_and_corrected(branch: &Branch) -> String {
    let original = branch.order("order", &branch.customer(REJECTED), "Hello");
    branch.reaches(&original, "FAILED");
    let correction = branch.order("order", &branch.customer(""), "Hello");
    branch.run(&format!("onceward release {correction}"));
    branch.reaches(&correction, "DELIVERED");
    original
}

#[test]
fn resending_a_corrected_message_gets_a_warning_and_a_script_goes_on() {
    let branch = Branch::quiet("K");
    let original = rejected_and_corrected(&branch);

    assert_has(
        &branch.log_in().get(&format!("/resend?id={original}")),
        &["old number and text"],
    );
    assert_has(
        &branch.run(&format!("onceward resend {original}")),
        &["1 message is queued again", "old number and text"],
    );
}

#[test]
#[ignore = "needs script"]
fn a_terminal_is_asked_before_a_corrected_message_is_resent() {
    let branch = Branch::quiet("K");
    let world = &branch.world;
    let resend = format!("onceward resend {}", rejected_and_corrected(&branch));
    let copies = || world.rows("inbox", "SELECT count(*) FROM inbox WHERE role = 'COPY'");

    assert_eq!(on_terminal(world, &resend, "n").code, 1);
    assert_eq!(copies(), "0");
    assert_eq!(on_terminal(world, &format!("{resend} --yes"), "n").code, 0);
    assert_eq!(copies(), "1");
}

#[test]
fn a_job_that_repeats_a_cancelled_correction_does_not_hold_the_original_again() {
    let branch = Branch::quiet("K");
    let [first, second] = ["", ""].map(|digits| branch.customer(digits));
    let print = |to: &str| branch.job("shipped", &[("order", to, "Shipped")]);
    branch.run("onceward pause");
    print(&first);
    let original = branch.newest("order");
    branch.run("onceward release --job shipped");

    print(&second);
    let correction = branch.newest("order");
    assert_eq!(branch.world.status(&original), "HELD");
    let browser = branch.log_in();
    for action in ["cancel", "release"] {
        let question = browser.get(&format!("/{action}?id={correction}"));
        assert_has(&question, &["to the uncorrected number"]);
    }

    branch.run(&format!("onceward cancel {correction}"));
    print(&second);
    branch.run("onceward resume");
    branch.sends(&[&original]);
}

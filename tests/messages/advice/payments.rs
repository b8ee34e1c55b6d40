//! Resending on an agent that sends texts and also charges cards.

use super::branch::{Branch, REJECTED};
use super::{assert_has, on_terminal, run};
use crate::support::{World, ports, wait};

const NO_BULK: &str = "bulk_resend = false";

/// An HTTP destination with an account of its own.
fn destination(name: &str, path: &str, more: &str) -> String {
    format!(
        "[[destination]]\nname = '{name}'\ntype = 'http'\nurl = 'http://VENDOR/{path}'\n{more}\n"
    )
}

/// Gives the kind PAYMENT this route. `gateway` takes all other kinds.
fn configure(world: &World, destinations: &str, route: &str) {
    world.configure(destinations);
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let routes = format!("[[route]]\nkind = 'PAYMENT'\n{route}\n[[route]]");
    world.write("onceward.toml", &settings.replace("[[route]]", &routes));
}

/// The vendor has rejected a text and a charge, and the agent has stopped. Also returns the id of
/// the charge.
fn declined(key: &str) -> (World, String) {
    let world = World::new();
    let charges = destination("charges", "pay", key);
    configure(&world, &charges, "destination = 'charges'");
    world.faults(&["status=400"]);

    let agent = world.start();
    let charge = world.insert_with("charge", &[("kind", "'PAYMENT'")]);
    world.ends(&charge, "FAILED", 0);
    world.ends(&world.insert("text"), "FAILED", 0);
    agent.stop();
    world.faults(&[]);
    (world, charge)
}

fn copies(world: &World) -> String {
    let sql = "SELECT parent FROM inbox WHERE role = 'COPY' ORDER BY parent";
    world.rows("inbox", sql)
}

#[test]
fn every_filter_skips_and_names_a_charge_and_its_id_resends_it() {
    let (world, charge) = declined(NO_BULK);
    let skipped = format!("{charge}: skipped, because the destination charges has `{NO_BULK}`");

    let without_agent = run(&world, 0, "onceward resend --trouble --state FAILED");
    assert_has(&without_agent, &[&skipped, "Kinds: K (1)."]);

    let _agent = world.start();
    for filter in [
        "--all --yes",
        "--dest charges",
        "--key charge",
        "--kind 'PAY*'",
    ] {
        let said = run(&world, 0, &format!("onceward resend {filter}"));
        assert_has(&said, &[&skipped]);
    }
    assert_eq!(copies(&world), "text");
    assert_has(
        &world.command(&["status", "--json"]).out,
        &["decide for each message"],
    );

    run(&world, 0, &format!("onceward resend {charge}"));
    wait("both copies are sent", || world.count("SENT") == 2);
}

#[test]
fn the_key_can_be_set_and_removed_without_a_change_of_account() {
    let (world, _) = declined("");
    let sql = "SELECT destination, account FROM vendor_account ORDER BY 1";
    let accounts = || world.rows("inbox", sql);
    let before = accounts();
    assert!(before.contains("charges"), "{before}");

    let _agent = world.start();
    for (key, expected) in [(NO_BULK, "text"), ("bulk_resend = true", "charge\ntext")] {
        let charges = destination("charges", "pay", key);
        configure(&world, &charges, "destination = 'charges'");
        run(&world, 0, "onceward reload && onceward resend --all --yes");

        assert_eq!(copies(&world), expected);
        assert_eq!(accounts(), before);
    }
}

#[test]
fn a_renamed_removed_or_replaced_destination_keeps_its_charges_out() {
    for (before, path, after, expected) in [
        (NO_BULK, "pay", NO_BULK, "text"),
        (NO_BULK, "pay", "", "charge\ntext"),
        (NO_BULK, "other", "", "text"),
        ("", "other", NO_BULK, "text"),
        ("", "other", "", "charge\ntext"),
    ] {
        let (world, _) = declined(before);
        let cards = destination("cards", path, after);
        configure(&world, &cards, "destination = 'cards'");

        run(&world, 0, "onceward resend --state FAILED");
        assert_eq!(copies(&world), expected, "{before:?}, /{path}, {after:?}");
    }
}

#[test]
fn a_failover_does_not_take_a_charge_out_of_the_rule() {
    const NEUTRAL: &str = "payload = 'neutral'\nbody = '{\"text\": {{ text }}}'";
    const FAILING_OVER: &str = "destination = 'charges'\nfallback = 'spare'\nfallback_after = '0s'";
    let unreachable = destination("charges", "pay", &format!("{NEUTRAL}\n{NO_BULK}"))
        .replace("VENDOR", &ports::reserve().to_string());
    let destinations = unreachable + &destination("spare", "spare", NEUTRAL);

    let world = World::new();
    configure(&world, &destinations, FAILING_OVER);
    world.faults(&["status=400"]);
    let _agent = world.start();
    let columns = [("kind", "'PAYMENT'"), ("payload", r#"'{"text": "Pay"}'"#)];
    let moved = world.insert_with("moved", &columns);
    world.ends(&moved, "FAILED", 0);

    // The route no longer leads to the destination that the charge has left.
    configure(&world, &destinations, "destination = 'spare'");
    run(&world, 0, "onceward reload");
    let direct = world.insert_with("direct", &columns);
    world.ends(&direct, "FAILED", 0);
    let plan = || run(&world, 0, "onceward resend --all --dry-run");
    assert_has(
        &plan(),
        &["1 message would be resent", &format!("{moved}: skipped")],
    );

    // Now a copy of the other one could move there.
    configure(&world, &destinations, FAILING_OVER);
    run(&world, 0, "onceward reload");
    assert_has(&plan(), &["2 messages would be skipped"]);
}

#[test]
fn a_script_is_not_asked_and_reads_the_kinds() {
    let (world, _) = declined("");
    let named = [
        "Kinds: K (1), PAYMENT (1).",
        "Destinations: charges (1), gateway (1).",
    ];

    assert_has(&run(&world, 64, "onceward resend --all"), &named);
    assert_has(&run(&world, 0, "onceward resend --state FAILED"), &named);
    assert_eq!(copies(&world), "charge\ntext");
}

#[test]
#[ignore = "needs script"]
fn a_terminal_is_asked_about_several_destinations() {
    for (flags, answer, code, expected) in [
        ("--state FAILED", "n", 1, ""),
        ("--state FAILED", "y", 0, "charge\ntext"),
        ("--state FAILED --yes", "n", 0, "charge\ntext"),
        ("--kind K", "n", 0, "text"),
    ] {
        let (world, _) = declined("");
        let done = on_terminal(&world, &format!("onceward resend {flags}"), answer);

        assert_eq!(done.code, code, "{flags}: {}", done.text());
        assert_has(&done.text(), &["Kinds: K (1)"]);
        assert_eq!(copies(&world), expected, "{flags}");
    }
}

#[test]
fn the_page_and_the_api_name_the_kinds_and_skip_a_charge() {
    let mut branch = Branch::quiet("ORDER_READY");
    branch.world.faults(&["path=/send,status=400", "code=2000"]);
    let text = branch.order("text", &branch.customer(REJECTED), "Ready");
    let columns = [("kind", "'PAYMENT'"), ("destination", "'gateway'")];
    let charge = branch.world.insert_with("charge", &columns);
    branch.reaches(&text, "FAILED");
    branch.reaches(&charge, "FAILED");
    branch.begin();

    let browser = branch.log_in();
    for (language, kinds, count) in [("en", "Kinds", "1"), ("ko", "종류", "1건")] {
        assert_has(
            &browser.get(&format!("/resend?problem=REJECTED&lang={language}")),
            &[kinds, &format!("{count} · PAYMENT"), "biz, gateway"],
        );
    }

    branch.edit_settings("name = 'gateway'", &format!("name = 'gateway'\n{NO_BULK}"));
    branch.run("onceward reload");
    let question = browser.press("/list?problem=REJECTED", "Send all again");
    assert_has(
        &question,
        &[
            "Send 1 message again?",
            "one at a time",
            "PAYMENT charge</a>",
        ],
    );
    assert_eq!(question.matches("PAYMENT").count(), 1, "{question}");

    let response = branch.post_to_api("/v1/ask/resend", r#"{"all": {}}"#);
    assert_has(&response, &[r#""skipped":1"#, &charge]);
    branch.sends(&[&branch.newest("text")]);

    branch.post_to_api(&format!("/v1/messages/{charge}/resend"), "{}");
    assert_eq!(copies(&branch.world), "charge\ntext");
}

#[test]
fn a_filter_skips_a_message_whose_copy_could_fail_over_to_the_charges() {
    const NEUTRAL: &str = "payload = 'neutral'\nbody = '{\"text\": {{ text }}}'";
    let destinations = destination("first", "first", NEUTRAL)
        + &destination("charges", "pay", &format!("{NEUTRAL}\n{NO_BULK}"));

    let world = World::new();
    let route = "destination = 'first'\nfallback = 'charges'";
    configure(&world, &destinations, route);
    world.faults(&["status=400"]);
    let _agent = world.start();
    let columns = [("kind", "'PAYMENT'"), ("payload", r#"'{"text": "Pay"}'"#)];
    world.ends(&world.insert_with("charge", &columns), "FAILED", 0);

    run(&world, 0, "onceward resend --state FAILED");
    assert_eq!(copies(&world), "");
}

//! Credentials, the balance and the vendors' opt-outs.

use super::*;

fn is_closed(world: &World) -> bool {
    world.ask(
        "inbox",
        "SELECT state = 'CLOSED' FROM destination WHERE name = 'vendor'",
    ) == Some(true)
}

#[test]
fn a_wrong_secret_and_an_empty_balance_cost_no_attempts() {
    for_each(&[SOLAPI, NHN, TWILIO], |vendor| {
        let world = vendor.behind_nat();
        let id = insert(&world, "01000000001", &text());
        let is_spared = || {
            is_closed(&world)
                && world.ask(
                    "inbox",
                    "SELECT status = 'PENDING' AND attempts = 0 FROM inbox",
                ) == Some(true)
        };
        std::fs::write(world.path("password"), "wrong").expect("written");
        let agent = world.start();
        wait("the secret is refused", is_spared);
        assert!(
            world
                .command(&["status", "--json"])
                .out
                .contains("ACCESS_DENIED")
        );
        agent.stop();

        std::fs::write(world.path("password"), SECRET).expect("written");
        world.vendor.set_balance(0);
        let refused = world.vendor.ledger().totals().refused;
        let _agent = world.start();
        wait("the message is refused", || {
            world.vendor.ledger().totals().refused > refused && is_spared()
        });
        let cause = if vendor == NHN {
            "ACCOUNT_LIMIT"
        } else {
            "NO_BALANCE"
        };
        assert!(world.command(&["status", "--json"]).out.contains(cause));

        world.vendor.set_balance(987_654);
        world.skip(Duration::from_secs(90));
        reaches(&world, &id, "SENT DELIVERED");
        assert_eq!(world.vendor.ledger().totals().accepted, 1);
        assert_eq!(
            world.command(&["check"]).text().contains("is 987654"),
            vendor != NHN
        );
    });
}

#[test]
fn every_page_of_an_opt_out_list_is_imported() {
    for_each(&[SOLAPI, NHN], |vendor| {
        let world = vendor.behind_nat();
        let page = if vendor == SOLAPI { 500 } else { 1000 };
        world
            .vendor
            .set_opt_outs(&[vec!["01000000001"; page], vec!["010-0000-0002"]].concat());
        let _agent = world.start();
        wait("all are imported", || {
            world.ask(
                "outbox",
                "SELECT count(*) FROM suppress WHERE class = 'ADVERTISING'",
            ) == Some(2)
        });
    });
}

#[test]
fn a_refusal_for_an_opt_out_is_remembered() {
    for_each(&[SOLAPI, NHN, TWILIO], |vendor| {
        let world = vendor.behind_nat();
        let (fault, next) = match vendor {
            SOLAPI => ("vendor_code=1061,first=1", "SENT DELIVERED"),
            NHN => ("vendor_code=-6001,first=1", "SENT DELIVERED"),
            // Unlike an 080 opt-out, STOP covers transactional texts.
            _ => ("vendor_code=21610,first=1", "SKIPPED"),
        };
        world.faults(&[fault]);
        let _agent = world.start();
        reaches(&world, &insert(&world, "01000000001", &text()), "FAILED");
        wait("it is listed", || {
            world.ask("outbox", "SELECT count(*) FROM suppress") == Some(1)
        });
        reaches(&world, &insert(&world, "+821000000001", &text()), next);
    });
}

#[test]
fn a_check_that_has_logged_in_does_not_advise_itself() {
    let world = BIZPPURIO.behind_nat();
    world.faults(&["code=3009"]);
    let _agent = world.start();
    insert(&world, "01000000001", &text());
    wait("the account is refused", || is_closed(&world));
    let out = world.command(&["check", "vendor"]).out;
    assert!(
        out.contains("login accepted") && out.contains("account suspended"),
        "{out}"
    );
    assert!(!out.contains("onceward check"), "{out}");
}

//! Lost responses: our own id settles them, and nothing else does.

use super::*;

/// The circuit breaker has its default, and the clock is not advanced.
fn settle_two_hundred(world: &World) {
    world.faults(&[
        "reset,every=4",
        "cut=head,every=3",
        "close,every=2",
        "cut=body",
    ]);
    let _agent = world.start();
    let insert = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200)
                  INSERT INTO outbox (dedup_key, kind, recipient, payload)
                  SELECT 'k' || i, 'K', printf('010%08d', i % 50), CASE i % 3 WHEN 0 THEN ?1 WHEN 1 THEN ?2 ELSE ?3 END FROM n";
    let payloads = [text(), long_text(), alimtalk()].map(|payload| payload.to_string());
    world
        .open("outbox")
        .execute(insert, payloads)
        .expect("inserted");
    let inbox = world.open("inbox");
    let delivered = "SELECT count(*) FROM inbox WHERE status = 'SENT' AND delivery = 'DELIVERED'";
    let mut delivered = inbox.prepare(delivered).expect("valid SQL");
    wait("all are settled", || {
        delivered.query_row([], |row| row.get(0)) == Ok(200)
    });
    let totals = world.vendor.ledger().totals();
    assert_eq!(
        (totals.arrived, totals.accepted, totals.messages),
        (200, 200, 200)
    );
}

#[test]
fn two_hundred_lost_responses_settle_behind_nat() {
    for_each(&[BIZPPURIO, SOLAPI, NHN], |vendor| {
        settle_two_hundred(&vendor.behind_nat())
    });
}

#[test]
fn two_hundred_lost_responses_settle_by_twilios_callback() {
    settle_two_hundred(&TWILIO.with_webhook());
}

#[test]
fn another_message_with_the_same_text_settles_nothing() {
    for_each(&[SOLAPI, NHN, TWILIO], |vendor| {
        let world = vendor.behind_nat();
        world.faults(&["reset,accepted=no,after=1"]);
        let _agent = world.start();
        reaches(
            &world,
            &insert(&world, "01000000001", &text()),
            "SENT DELIVERED",
        );
        let lost = insert(&world, "010-0000-0001", &text());
        wait("it has been looked up", || {
            world.ask("inbox", "SELECT count(*) FROM lookup") == Some(1)
        });
        assert_eq!(
            (
                world.status(&lost).as_str(),
                world.vendor.ledger().totals().arrived
            ),
            ("ERROR", 2)
        );
    });
}

#[test]
fn without_a_callback_twilio_only_shows_a_resemblance() {
    let world = TWILIO.behind_nat();
    world.faults(&["reset"]);
    let id = insert(&world, "01000000001", &text());
    let _agent = world.start();
    wait("Twilio's id is shown", || {
        world.command(&["show", &id]).out.contains("SM0000")
    });
    assert_eq!(
        (
            world.status(&id).as_str(),
            world.vendor.ledger().totals().arrived
        ),
        ("ERROR", 1)
    );
}

//! The command line and the Rust client. `tests/operator/same_answers.rs` compares them with the
//! API and the page.

use std::time::SystemTime;

use onceward_client::{Message, Outbox, RequestResult};

use super::{HOUR, Shop};
use crate::support::wait;

#[test]
fn the_command_moves_a_message_and_its_outbox_row_with_the_agent_stopped() {
    let shop = Shop::new();
    shop.commit(&[&shop.book("a", 1)]);
    shop.run(&["hold", "a"]);
    assert!(
        shop.run(&["reschedule", "a", "--at", &shop.hour(5).to_string()])
            .contains("HELD")
    );
    assert_ne!(
        shop.world.command(&["reschedule", "a", "--at", "30h"]).code,
        0,
        "past its deadline"
    );
    assert!(
        shop.world
            .command(&["reschedule", "a", "--at", "2099-12-01 22:00-02:00"])
            .text()
            .contains("range")
    );
    shop.run(&["release", "a"]);
    let _agent = shop.world.start();
    wait("the row has the time", || {
        shop.query("SELECT not_before_ms FROM outbox") == shop.hour(5).to_string()
    });
    assert_eq!(shop.due_ms("a"), Some(shop.hour(5)));
    shop.run(&["reschedule", "a", "--at", "now"]);
    shop.wait_for("a", "SENT");
}

#[test]
fn enqueue_of_a_known_key_names_its_status() {
    let shop = Shop::new();
    let enqueue = |more: &[&str]| {
        shop.run(
            &[
                &["enqueue", "--key=a", "--kind=K", "--to=1", "--payload={}"],
                more,
            ]
            .concat(),
        )
    };
    enqueue(&["--at=1h"]);
    assert!(enqueue(&["--at=2h"]).contains("onceward reschedule"));
    shop.run(&["cancel", "a"]);
    assert!(enqueue(&["--at=2h"]).contains("CANCELLED"));
    assert!(enqueue(&["--json"]).contains(r#""status":"CANCELLED""#));

    let agent = shop.world.start();
    let delete = "DELETE FROM outbox WHERE status = 'CANCELLED'";
    wait("its row is deleted", || {
        shop.world.open("outbox").execute(delete, []) == Ok(1)
    });
    agent.stop();
    for _ in 0..2 {
        assert!(
            enqueue(&[]).contains("CANCELLED"),
            "the inbox still knows the key"
        );
    }
}

#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "an application reads its own clock"
)]
fn the_client_makes_requests_and_reads_their_results() -> rusqlite::Result<()> {
    let shop = Shop::new();
    let mut connection = shop.open();
    let tx = connection.transaction()?;
    Outbox::enqueue(&tx, &Message::new("a", "K", "1", serde_json::json!({})))?;
    let later = SystemTime::now() + HOUR;
    let requests = [
        Outbox::reschedule(&tx, "a", later)?,
        Outbox::cancel(&tx, "a")?,
        Outbox::reschedule(&tx, "a", later)?,
        Outbox::cancel(&tx, "b")?,
    ];
    tx.commit()?;
    assert_eq!(Outbox::request_result(&connection, requests[0])?, None);
    let _agent = shop.world.start();
    shop.results();
    let results = requests.map(|request| {
        Outbox::request_result(&connection, request)
            .expect("read")
            .expect("answered")
    });
    use RequestResult::*;
    assert!(
        matches!(results, [Applied, Applied, Refused(_), UnknownKey]),
        "{results:?}"
    );
    Ok(())
}

#[test]
fn a_message_that_is_named_twice_counts_once() {
    let shop = Shop::new();
    shop.commit(&[&shop.book("a", 1)]);
    assert!(shop.run(&["hold", "a", "a"]).starts_with("1 message"));
}

//! Reason codes as programs see them: in JSON, and as the prefix of stored reasons.

use crate::support::{World, wait};
use serde_json::Value;

fn json(world: &World, arguments: &[&str]) -> Value {
    let done = world.command(&[arguments, &["--json"]].concat());
    serde_json::from_str(&done.out).unwrap_or_else(|_| panic!("{}", done.text()))
}

#[test]
fn messages_and_attempts_have_the_same_code_as_in_data_of_0_1_0() {
    let world = World::new();
    world.faults(&["status=500"]);
    let agent = world.start();
    let id = world.insert("A");
    world.ends(&id, "ERROR", 1);
    agent.stop();
    assert_eq!(
        world.ask(
            "outbox",
            "SELECT reason GLOB 'UNCLEAR_RESPONSE: *' FROM outbox"
        ),
        Some(true)
    );
    let check = || {
        let shown = json(&world, &["show", &id]);
        assert_eq!(shown["message"]["reason_code"], "UNCLEAR_RESPONSE");
        assert_eq!(shown["attempts"][0]["reason_code"], "UNCLEAR_RESPONSE");
    };
    check();
    for table in ["inbox", "attempt"] {
        let sql = format!(
            "UPDATE {table} SET reason = 'status 500: no rule in the settings matches this answer'"
        );
        world.open("inbox").execute(&sql, []).expect("updated");
    }
    check();
}

#[test]
fn sources_and_destinations_have_codes() {
    let world = World::new();
    let _agent = world.start();
    let shop = world.path("shop.db");
    rusqlite::Connection::open(&shop)
        .and_then(|file| file.execute_batch("CREATE TABLE orders (id)"))
        .expect("created");
    assert_eq!(
        world
            .command(&["source", "add", "shop", shop.to_str().expect("UTF-8")])
            .code,
        0
    );
    std::fs::remove_file(&shop).expect("removed");
    wait("the relay stores the code", || {
        world.ask(
            "inbox",
            "SELECT count(*) FROM source WHERE reason GLOB 'SOURCE_MISSING: *'",
        ) == Some(1)
    });
    assert_eq!(
        world
            .command(&["pause", "--note", "TIMEOUT: only a note"])
            .code,
        0
    );
    let status = json(&world, &["status"]);
    assert_eq!(status["destinations"][0]["reason_code"], "PAUSED");
    assert_eq!(status["sources"][0].get("reason_code"), Some(&Value::Null));
    assert_eq!(status["sources"][1]["reason_code"], "SOURCE_MISSING");
}

//! Whatever has happened to the data, SQL and the commands tell the same about it.

use serde_json::Value;

use crate::support::{World, wait};

pub fn agree(world: &World) {
    let sql = |sql: &str| world.rows("inbox", sql);
    let json = |arguments: &[&str]| {
        serde_json::from_str::<Value>(&world.command(arguments).out).expect("JSON")
    };
    let sorted = |mut lines: Vec<String>| {
        lines.sort();
        lines.join("\n")
    };
    assert_eq!(
        sql("SELECT message_id FROM inbox WHERE (recipient = '') <> (phone IS NULL)"),
        "",
        "a number is kept only with its recipient"
    );
    assert_eq!(
        sql("SELECT (SELECT count(*) FROM inbox) - (SELECT count(*) FROM v_record)"),
        "0"
    );

    // Reports can arrive between two questions.
    wait("status and SQL count the same problems", || {
        let status = json(&["status", "--json"]);
        let counted = status["problems"]
            .as_array()
            .expect("a list")
            .iter()
            .filter(|one| one["count"].is_number());
        let counted = counted.filter(|one| one["kind"] != "INPUT_UNUSED"); // it has no messages
        let told = counted
            .map(|one| format!("{}|{}", one["kind"].as_str().expect("a kind"), one["count"]));
        sorted(told.collect())
            == sql("SELECT problem, count(*) FROM v_attention GROUP BY 1 ORDER BY problem || '|'")
    });
    wait("queue and SQL list the same waiting messages", || {
        let page = json(&[
            "queue",
            "--json",
            "--state",
            "PENDING,SENDING,HELD,PARKED,ERROR",
            "--limit",
            "1000",
        ]);
        let waiting = page["messages"]
            .as_array()
            .expect("a list")
            .iter()
            .filter(|one| one["in_outbox"] == false);
        let told = waiting.map(|one| {
            format!(
                "{}|{}",
                one["message_id"].as_str().expect("an id"),
                u8::from(one["waits_for"] == "OPERATOR")
            )
        });
        sorted(told.collect())
            == sql(
                "SELECT message_id, waits_for = 'OPERATOR' FROM v_queue ORDER BY message_id || '|'",
            )
    });
}

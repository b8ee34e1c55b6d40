//! Holds the databases against the vendor's own count, when all is at rest.

use std::collections::{BTreeMap, HashMap};

use rusqlite::Connection;
use rusqlite::types::FromSql;

use crate::support::World;
use crate::{Database, has_two_prices};

/// Panics if anything does not agree. Returns how many messages have ended how.
pub fn judge(world: &World, databases: &[Database]) -> BTreeMap<String, u32> {
    let inbox = world.open("inbox");
    let ends = the_vendor_agrees(world, &inbox);
    one_after_another(world, &inbox);
    is_whole(&inbox);
    for (name, path) in databases {
        each_event_has_its_message(&inbox, name);
        let outbox = Connection::open(path).expect("opened");
        is_whole(&outbox);
        outbox
            .execute("ATTACH ?1 AS agent", [world.database("inbox").to_str()])
            .expect("attached");
        let other = "SELECT count(*) FROM outbox LEFT JOIN agent.inbox AS message USING (message_id)
                      WHERE outbox.status IS NOT iif(message.status = 'PARKED', 'PUBLISHED', message.status)";
        let other: u32 = outbox
            .query_row(other, [], |row| row.get(0))
            .expect("a number");
        assert_eq!(other, 0, "rows of {name} say something else than the inbox");
    }
    let ledger = world.command(&["check", "--ledger"]);
    assert_eq!(ledger.code, 0, "{}", ledger.text());
    ends
}

/// What the vendor has accepted is SENT or ERROR, and nothing came again unless it was turned away
/// at the door.
fn the_vendor_agrees(world: &World, inbox: &Connection) -> BTreeMap<String, u32> {
    let (mut ends, mut wrong, mut arrived) = (BTreeMap::new(), Vec::new(), 0);
    for (id, status) in pairs::<String, String>(inbox, "SELECT message_id, status FROM inbox") {
        let counts = world.vendor.ledger().counts(&id);
        let is_right = match status.as_str() {
            "SENT" => counts.accepted == 1,
            "ERROR" => counts.accepted <= 1,
            "FAILED" | "SKIPPED" | "PARKED" | "CANCELLED" => counts.accepted == 0,
            _ => false, // it has not ended
        };
        if !is_right || counts.arrived - counts.refused > 1 {
            wrong.push(id);
        }
        arrived += u64::from(counts.arrived);
        *ends.entry(status).or_insert(0) += 1;
    }
    for id in wrong.iter().take(3) {
        println!(
            "{:?}\n{}",
            world.vendor.ledger().counts(id),
            world.command(&["show", id]).text()
        );
    }
    assert!(
        wrong.is_empty(),
        "{} messages are not as the vendor says",
        wrong.len()
    );
    assert_eq!(
        arrived,
        world.vendor.ledger().totals().arrived,
        "requests for messages that the inbox knows"
    );
    ends
}

/// Requests of one ordering_key come in the order of its messages.
fn one_after_another(world: &World, inbox: &Connection) {
    let ordered = "SELECT message_id, id FROM inbox WHERE ordering_key IS NOT NULL";
    let places: HashMap<String, i64> = pairs(inbox, ordered).into_iter().collect();
    let ordered =
        "SELECT message_id, source || ordering_key FROM inbox WHERE ordering_key IS NOT NULL";
    let lines: HashMap<String, String> = pairs(inbox, ordered).into_iter().collect();
    let mut last = HashMap::new();
    for id in world
        .vendor
        .ledger()
        .order()
        .iter()
        .filter(|id| lines.contains_key(*id))
    {
        let before = last.insert(&lines[id], places[id]);
        assert!(
            before <= Some(places[id]),
            "a later message of its ordering_key went before {id}"
        );
    }
}

fn each_event_has_its_message(inbox: &Connection, source: &str) {
    // The second price has the key EVENT#FINGERPRINT.
    let events = format!(
        "SELECT CAST(dedup_key AS INTEGER), count(*) FROM inbox WHERE source = '{source}' GROUP BY 1"
    );
    let found: Vec<(u32, u32)> = pairs(inbox, &events);
    let posted = if source == "outbox" {
        crate::clients::events()
    } else {
        0
    };
    assert_eq!(
        found.len(),
        (crate::events() + posted) as usize,
        "events of {source}"
    );
    for (event, messages) in found {
        assert_eq!(
            messages,
            1 + u32::from(has_two_prices(event)),
            "messages for event {event} of {source}"
        );
    }
}

fn is_whole(database: &Connection) {
    let found: String = database
        .query_row("PRAGMA integrity_check", [], |row| row.get(0))
        .expect("an answer");
    assert_eq!(found, "ok", "{:?}", database.path());
}

fn pairs<A: FromSql, B: FromSql>(database: &Connection, sql: &str) -> Vec<(A, B)> {
    let mut rows = database.prepare(sql).expect("SQL");
    let rows = rows
        .query_map([], |row| Ok((row.get(0)?, row.get(1)?)))
        .expect("rows");
    rows.map(|row| row.expect("a row")).collect()
}

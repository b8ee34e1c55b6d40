//! An application that inserts all its events again every day, while the periods of retention change.
//! That meets an erasure, a resend, an outage, kills and a restore.

use std::time::Duration;

use crate::support::{World, wait};

const KEY_DAYS: usize = 12;

fn settings(body_days: u32) -> String {
    format!("[retention]\nbodies = '{body_days}d'\nkeys = '{KEY_DAYS}d'")
}

#[test]
#[ignore = "a long scenario"]
fn no_event_goes_twice_within_its_period_and_no_text_outlasts_its_own() {
    let world = World::with(&settings(1));
    let backup = world.path("backup").display().to_string();
    world.faults(&["first=1,status=400"]);

    for day in 0..24_usize {
        if day == 5 {
            world.configure(&settings(10));
        }
        if day == 8 {
            world.exits(0, &["restore", &backup]);
            world.exits(0, &["adopt", "--yes"]);
        }
        let is_down = (10..12).contains(&day);
        world.vendor.refuse(is_down).unwrap();

        let agent = world.start();
        world.hurry("retention has run", || world.command(&["purge"]).code == 0);
        world
            .open("outbox")
            .execute("DELETE FROM outbox WHERE status = 'SENT'", [])
            .unwrap();
        for event in day.saturating_sub(KEY_DAYS - 1)..=day {
            world.insert_with(
                &format!("day-{event}"),
                &[("recipient", &format!("'010200000{event:02}'"))],
            );
        }

        let unread = "SELECT count(*) FROM outbox WHERE status IN ('NEW', 'PUBLISHING')";
        wait("all are ingested", || {
            world.ask("outbox", unread) == Some(0)
        });
        if day == 0 {
            wait("it is rejected", || world.count("FAILED") == 1);
            world.exits(0, &["resend", "day-0", "--yes"]);
        }
        if !is_down {
            world.exits(0, &["drain", "--timeout", "2m"]);
        }
        if day == 6 {
            world.exits(0, &["backup", &backup]);
            world.exits(0, &["erase", "--to", "01020000006", "--yes"]);
        }

        if is_down {
            agent.stop();
        } else {
            agent.kill();
        }
        world.skip(Duration::from_secs(86_400));
    }

    assert_eq!(world.vendor.ledger().totals().accepted, 24);
    let oldest_text = "SELECT min(updated_at_ms) FROM inbox WHERE recipient <> ''";
    let age_ms = world.now_ms() - world.ask::<i64>("inbox", oldest_text).unwrap();
    assert!(age_ms / 86_400_000 <= 13, "{age_ms}");
}

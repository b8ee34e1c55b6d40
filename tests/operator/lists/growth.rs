//! Lists that are old, large or slow.

use std::time::Duration;

use rustix::process::{Pid, Resource, Rlimit, prlimit};

use super::appointments::{messages, run, send, sheet, update};
use super::{clinic, json, says};
use crate::support::wait;

#[test]
#[ignore = "a long scenario"]
fn a_list_of_reminders_outlives_its_keys() {
    let world = clinic("[retention]\nbodies = '1d'\nkeys = '8d'");
    let _agent = world.start();
    for day in 1..=18 {
        let report = send(
            &world,
            &[("Ga", 1, "1 14:00"), ("Ga", 1, "2 14:00")],
            &["--update"],
        );
        assert_eq!(
            [
                &report["held"],
                &report["changed"],
                &report["update"]["to_call"]
            ],
            [0, 0, 0],
            "{day}: {report}"
        );
        wait("the day's reminder is sent", || {
            world.vendor.ledger().totals().accepted == day && world.count("SENDING") == 0
        });
        world.skip(Duration::from_secs(86_400));
        world.exits(0, &["purge"]);
    }
    for table in ["inbox", "mark", "sheet_row"] {
        assert!(
            world
                .ask::<u32>("inbox", &format!("SELECT count(*) FROM {table}"))
                .expect("a count")
                < 15,
            "{table}"
        );
    }

    let long_overdue = sheet(&world, &[("Na", 2, "1 14:00")]);
    says(
        &run(&world, &long_overdue, &["--before", "20d", "--yes"]),
        1,
        "older than [retention] keys",
    );
}

#[test]
fn an_update_that_would_exceed_the_memory_limit_is_refused() {
    let world = clinic("");
    let agent = world.start();
    let limit = Rlimit {
        current: Some(4 << 20),
        maximum: None,
    };
    prlimit(Pid::from_raw(agent.pid() as i32), Resource::Rss, limit).expect("it is our child");

    let visits = Vec::from_iter((1..2_000).map(|number| ("Ga", number, "4 14:00")));
    update(&world, &visits[..1], &[]);
    says(
        &run(&world, &sheet(&world, &visits), &["--update", "--yes"]),
        65,
        "the limit is 4 MiB",
    );
    assert_eq!(messages(&world), ["Ga 14:00 PENDING"]);
}

/// The confirmation code covers the recipient, the text and the times of every row.
#[test]
fn a_plan_is_the_same_if_only_some_messages_fit_into_its_cache() {
    let world = clinic("");
    let agent = world.start();
    let cells = Vec::from_iter((1..=700).map(|number| {
        let time = format!("{} 14:{:02}", 4 + number % 7, number % 60);
        (format!("P{number}"), number, time)
    }));
    let visits = Vec::from_iter(
        cells
            .iter()
            .map(|(name, number, time)| (&**name, *number, &**time)),
    );
    let csv = sheet(&world, &visits);
    let preview = json(&run(&world, &csv, &["--dry-run", "--json"]));

    // The cache then has room for about half of the rows.
    let limit = Rlimit {
        current: Some(4 << 20),
        maximum: None,
    };
    prlimit(Pid::from_raw(agent.pid() as i32), Resource::Rss, limit).expect("it is our child");

    let code = preview["confirmation"].as_str().expect("a code");
    let report = json(&run(&world, &csv, &["--confirm", code, "--json"]));
    assert_eq!(report["queued"], 700, "{report}");
}

#[test]
#[ignore = "a long scenario"]
fn only_a_confirmed_upload_of_its_own_list_delays_a_hold() {
    for (point, batch, held) in [
        ("previewed", "week", 1),
        ("planned", "other", 1),
        ("planned", "week", 2),
    ] {
        let world = clinic("");
        send(&world, &[("Ga", 1, "4 14:00")], &[]);
        let _agent = world.start_with(&[(
            "WAIT_AT",
            &format!("list-{point}:{}", world.path("go").display()),
        )]);
        std::thread::scope(|scope| {
            scope.spawn(|| send(&world, &[("Na", 2, "4 15:00")], &["--batch", batch]));
            wait("the upload has stopped", || {
                world.path("go.reached").exists()
            });

            // With a state, it does not hold the list itself, which later rows would inherit.
            let hold = ["hold", "--batch", "week", "--state", "PENDING"];
            let world = &world;
            let hold = scope.spawn(move || world.exits(0, &hold));
            if held == 1 {
                hold.join().expect("it does not wait");
            }
            world.write("go", "");
        });
        assert_eq!(world.count("HELD"), held, "{point} {batch}");
    }
}

//! The second year of a branch, and its second machine.

use super::*;

const DAY: Duration = Duration::from_secs(86_400);
const RETENTION: &str = "[retention]\nbodies = '2d'\nundecided = '3d'";
const IN_LINE: (&str, &str) = ("ordering_key", "'01012345678'");

/// Each is one counted day, however far the clock moves.
fn pass_days(world: &World, count: u32, length: Duration) {
    for _ in 0..count {
        world.skip(length);
        let query = format!(
            "SELECT max(began_ms) > {} FROM day",
            world.now_ms() - HOUR_MS
        );
        hurry(world, "the day has begun", || sql(world, &query) == "1");
    }
}

fn states(world: &World) -> String {
    sql(
        world,
        "SELECT dedup_key || ' ' || status || iif(recipient = '', ' wiped', '') FROM inbox ORDER BY id",
    )
    .replace('\n', ", ")
}

fn hold(world: &World, key: &str, columns: &[(&str, &str)]) {
    world.exits(0, &["pause"]);
    let id = world.insert_with(key, columns);
    wait("it waits", || world.told(&id) == "PUBLISHED");
    world.exits(0, &["hold", key]);
    world.exits(0, &["resume"]);
}

#[test]
fn undecided_messages_end_after_counted_days_and_send_nothing() {
    let world = World::with(RETENTION);
    let backup = world.path("backup").display().to_string();
    let agent = world.start();
    hold(&world, "doubt", &[]);
    world.exits(0, &["backup", &backup]);
    agent.stop();
    world.lose_disk();
    world.exits(0, &["restore", &backup]);
    let agent = world.start();
    world.exits(0, &["adopt"]);

    hold(&world, "held", &[IN_LINE]);
    world.insert_with("behind", &[IN_LINE]);
    hold(
        &world,
        "later",
        &[(
            "not_before_ms",
            &(world.now_ms() + 24 * 300 * HOUR_MS).to_string(),
        )],
    );
    world.ends(
        &world.insert_with("parked", &[("destination", "'unknown'")]),
        "PARKED",
        0,
    );
    pass_days(&world, 1, 100 * DAY);
    pass_days(&world, 1, DAY);
    assert_eq!(
        states(&world),
        "doubt HELD, held HELD, behind PENDING, later HELD, parked PARKED"
    );

    pass_days(&world, 2, DAY);
    hurry(&world, "they have ended", || {
        states(&world).contains("parked EXPIRED")
    });
    assert_eq!(
        states(&world),
        "doubt ERROR wiped, held EXPIRED, behind HELD, later HELD, parked EXPIRED"
    );
    hurry(&world, "it alerts", || {
        agent
            .log()
            .lines()
            .any(|line| line.contains("alert: ") && line.contains("[retention] undecided"))
    });

    assert!(
        world
            .exits(0, &["queue", "--trouble"])
            .matches(" EXPIRED ")
            .count()
            == 2
    );

    pass_days(&world, 12, DAY);
    let kept = "SELECT dedup_key FROM outbox WHERE recipient <> '' OR ordering_key NOT NULL";
    hurry(&world, "they are wiped", || {
        world.rows("outbox", kept) == "later"
    });
    assert_eq!(sql(&world, "SELECT count(ordering_key) FROM inbox"), "0");

    // The backup still has the first one's text.
    let before = states(&world);
    agent.stop();
    world.exits(0, &["restore", &backup]);
    world.exits(0, &["adopt"]);
    assert_eq!(states(&world), before);
    assert!(world.command(&["check"]).out.contains("inbox.db.old-"));
    assert_eq!(world.vendor.ledger().totals().accepted, 0);
}

#[test]
fn without_the_setting_they_stay_and_their_age_is_named() {
    let world = World::new();
    let _agent = world.start();
    assert!(!world.exits(0, &["init"]).contains("created"));
    hold(&world, "held", &[]);
    pass_days(&world, 4, 100 * DAY);
    world.exits(0, &["purge"]);

    assert_eq!(states(&world), "held HELD");
    assert!(
        world
            .command(&["check"])
            .out
            .contains("1 message has waited over")
    );
    assert!(
        world
            .exits(64, &["release", "--all"])
            .contains("The oldest was due 400 days ago.")
    );
}

#[test]
fn an_erasure_reaches_a_lists_condition_and_a_restore_asks_to_repeat_it() {
    let world = World::with(BIZPPURIO);
    let [file, backup] = ["list.csv", "backup"].map(|name| world.path(name).display().to_string());
    world.write(
        "list.csv",
        "Phone,Guardian\n010-2000-0001,Zenobia\n010-2000-0002,Yuri\n",
    );
    let conditions = ["--where", "Guardian=Zenobia", "--where", "Guardian=Yuri"];
    world.exits(
        0,
        &[
            &[
                "send",
                &file,
                "--batch",
                "b",
                "--dest",
                "biz",
                "--text",
                "Dear #{Guardian}",
                "--yes",
            ][..],
            &conditions,
        ]
        .concat(),
    );
    world.exits(0, &["backup", &backup]);

    assert!(
        world
            .exits(0, &["erase", "--to", "010-2000-0001", "--yes"])
            .contains("The list b remembers")
    );
    for (database, table) in [("inbox", "meta"), ("outbox", "outbox_meta")] {
        let stored = world.rows(
            database,
            &format!("SELECT value FROM {table} WHERE key = 'batch:b'"),
        );
        assert!(
            stored.contains("Yuri") && !stored.contains("Zenobia"),
            "{stored}"
        );
    }
    let update = world.command(&[
        "send",
        &file,
        "--batch",
        "b",
        "--text",
        "Dear #{Guardian}",
        "--update",
        "--yes",
    ]);
    assert!(
        update.code != 0 && update.text().contains("Give all its conditions again"),
        "{}",
        update.text()
    );

    assert!(
        world
            .exits(0, &["restore", &backup])
            .contains("run `onceward erase` for them again")
    );
    for (database, table) in [("inbox", "meta"), ("outbox", "outbox_meta")] {
        assert!(
            !world
                .rows(
                    database,
                    &format!("SELECT value FROM {table} WHERE key = 'batch:b'")
                )
                .contains("Zenobia")
        );
    }
}

#[test]
fn a_restore_names_the_application_that_is_missing() {
    let world = World::new();
    let [shop, away, backup] =
        ["shop.db", "away.db", "backup"].map(|name| world.path(name).display().to_string());
    rusqlite::Connection::open(&shop)
        .unwrap()
        .execute_batch(&world.exits(0, &["schema", "--follow"]))
        .unwrap();
    world.exits(0, &["source", "add", "shop", &shop, "--follow"]);
    world.exits(0, &["backup", &backup]);
    world.lose_disk();
    std::fs::rename(&shop, &away).unwrap();

    for said in [
        world.exits(0, &["restore", &backup]),
        world.exits(75, &["adopt"]),
    ] {
        assert!(
            said.contains(&shop) && said.contains("usermod") && !said.contains("as usual"),
            "{said}"
        );
    }
    std::fs::rename(&away, &shop).unwrap();
    assert!(world.exits(0, &["adopt"]).contains("as usual"));
}

#[test]
fn a_list_still_cancels_by_its_conditions_after_an_erasure() {
    let world = World::with(BIZPPURIO);
    let file = world.path("list.csv").display().to_string();
    let upload = |rows: &str| {
        world.write("list.csv", &format!("Phone,Plan,Consent\n{rows}"));
        let send = [
            "send",
            &file,
            "--batch",
            "b",
            "--dest",
            "biz",
            "--text",
            "Your #{Plan} plan",
            "--at",
            "2090-01-05 10:00",
        ];
        world.exits(
            0,
            &[
                &send[..],
                &[
                    "--where",
                    "Plan=basic",
                    "--where",
                    "Consent=yes",
                    "--update",
                    "--yes",
                ],
            ]
            .concat(),
        );
    };
    upload("010-2000-0001,basic,yes\n");
    world.exits(0, &["erase", "--to", "010-2000-0001", "--yes"]);

    upload("010-2000-0002,basic,yes\n010-2000-0003,basic,yes\n");
    upload("010-2000-0002,basic,no\n010-2000-0003,basic,yes\n");
    assert_eq!(
        sql(
            &world,
            "SELECT status FROM inbox WHERE recipient LIKE '%0002'"
        ),
        "CANCELLED"
    );
}

//! Tables as ORMs write them.

use std::time::Duration;

use super::{DAY_MS, Shop, insert};
use crate::support::{World, side_by_side, wait};

impl Shop {
    /// Also returns what `source add` has said.
    fn with_own_table(world: World, sql: &str) -> (Self, String) {
        let shop = Self(world);
        std::fs::create_dir(shop.path("app")).unwrap();
        shop.sql(sql);
        let said = shop.add(0, &["--existing", "send"]);
        (shop, said)
    }

    fn unused(&self) -> String {
        self.rows(
            "inbox",
            "SELECT dedup_key, field FROM unused_input ORDER BY 1",
        )
    }
}

fn with_route(option: &str) -> World {
    let world = World::new();
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write(
        "onceward.toml",
        &settings.replace("[[route]]", &format!("[[route]]\n{option}")),
    );
    world
}

#[test]
fn values_with_one_meaning_are_read_and_the_others_parked() {
    let shop = Shop::followed("WAL");
    let _agent = shop.start();
    for sql in [
        include_str!("iso-times.sql"),
        include_str!("fraction.sql"),
        include_str!("jsonb.sql"),
        include_str!("zero.sql"),
    ] {
        shop.sql(sql);
    }
    shop.sql(&insert(
        "bytes",
        &[
            ("payload", r#"CAST('{"a": 1}' AS BLOB)"#),
            ("class", "'transactional'"),
        ],
    ));
    shop.sql(&insert(
        "local",
        &[("not_before_ms", "datetime('now', '+1 day')")],
    ));
    shop.sql(&insert(
        "seconds",
        &[
            ("created_at_ms", "unixepoch()"),
            ("not_before_ms", "unixepoch('now', '+7 days')"),
        ],
    ));

    shop.expect(
        "ORDER:=SENT ORDER:=SENT VISIT:=SENT VISIT:=SENT bytes=SENT local=PARKED seconds=PENDING",
    );
    assert!(
        shop.reason("local").contains("not_before_ms") && shop.reason("local").contains("offset")
    );
    assert_eq!(
        shop.rows(
            "inbox",
            "SELECT payload FROM inbox WHERE dedup_key = 'ORDER:2'"
        ),
        r#"{"text":"a"}"#
    );
    assert_eq!(
        shop.rows(
            "inbox",
            "SELECT min(updated_at_ms - created_at_ms) > 1900 FROM inbox WHERE dedup_key GLOB 'VISIT*'"
        ),
        "1"
    );
}

#[test]
fn generated_columns_and_seconds_are_read() {
    let cases = [
        (include_str!("table-generated.sql"), "VISIT:=PENDING|7"),
        (include_str!("table-seconds.sql"), "ORDER:=EXPIRED|-1"),
    ];
    side_by_side(cases, |(sql, expected)| {
        let (shop, _) = Shop::with_own_table(with_route("max_age = '6h'"), sql);
        let _agent = shop.start();
        let (status, days) = expected.split_once('|').unwrap();
        shop.expect(status);
        assert_eq!(
            shop.rows(
                "inbox",
                "SELECT CAST(round((not_before_ms - taken_at_ms) / 86400000.0) AS INTEGER) FROM inbox"
            ),
            days
        );
    });
}

#[test]
fn pitfalls_are_named_and_stop_nothing() {
    let standard = include_str!("../../../../schema.follow.sql");
    let with_default = |default: &str| {
        format!(
            "CREATE TABLE onceward_log (id INTEGER PRIMARY KEY AUTOINCREMENT, created_at_ms DEFAULT {default}, dedup_key, kind, recipient, payload)"
        )
    };
    let cases = [
        (
            include_str!("table-class.sql").to_owned(),
            "If it means class,",
        ),
        (
            standard.replace("  expires_at_ms", "expiresAt"),
            "If it means expires_at_ms,",
        ),
        (
            include_str!("table-seconds.sql").to_owned(),
            "created_at_ms in row 1 that is in seconds",
        ),
        (
            format!(
                "{};{}",
                with_default("(unixepoch() * 1000)"),
                include_str!("unique.sql")
            ),
            "unique index \"one_key\"",
        ),
        (with_default("CURRENT_TIMESTAMP"), "so messages are PARKED"),
        (with_default("1700000000000"), "is not the current time"),
        (
            with_default("(unixepoch('now', '+9 hours') * 1000)"),
            "in the future",
        ),
    ];
    side_by_side(cases, |(sql, warning)| {
        let (shop, added) = Shop::with_own_table(World::new(), &sql);
        assert!(added.contains(warning), "{added}");
        assert!(shop.exits(0, &["check"]).contains(warning));
    });

    let harmless = "CREATE UNIQUE INDEX one ON onceward_log (dedup_key) WHERE action IS NULL; ALTER TABLE onceward_log ADD send_at;";
    let (_, added) = Shop::with_own_table(
        World::new(),
        &format!("{standard}{harmless}{}", insert("a", &[])),
    );
    assert!(!added.contains("shop.db has"), "{added}");
}

#[test]
fn a_unique_key_beside_the_column_action_is_refused_unless_the_table_is_followed() {
    let standard = include_str!("../../../../schema.follow.sql");
    let unique = "CREATE UNIQUE INDEX one_key ON onceward_log (dedup_key)";
    let shop = Shop(World::new());
    std::fs::create_dir(shop.path("app")).unwrap();
    shop.sql(&format!("{standard}{unique}"));
    assert!(shop.add(65, &[]).contains("unique index \"one_key\""));

    shop.sql("DROP INDEX one_key; CREATE UNIQUE INDEX one_key ON onceward_log (lower(dedup_key))");
    assert!(shop.add(65, &[]).contains("unique index \"one_key\""));

    shop.sql("DROP INDEX one_key");
    shop.add(0, &[]);
    shop.sql(unique);
    assert!(shop.add(0, &[]).contains("unique index \"one_key\""));
}

#[test]
fn a_repeat_that_differs_is_reported_unless_its_route_keeps_the_first() {
    let reported = "VISIT:41|dedup_key\nVISIT:42|not_before_ms\nb|payload";
    side_by_side(
        [
            ("", reported, "HELD a=HELD"),
            ("on_conflict = 'keep_first'", "b|payload", "SENT a=PENDING"),
        ],
        |(option, expected, moved)| {
            let shop = Shop::new(with_route(option), "WAL");
            shop.add(0, &[]);
            let _agent = shop.start();
            shop.sql(include_str!("booked-again.sql"));
            shop.sql(include_str!("moved.sql"));

            let [first, second] = [1, 2].map(|days| (shop.now_ms() + days * DAY_MS).to_string());
            let book = |key, time: &str| insert(key, &[("not_before_ms", time)]);
            shop.sql(
                &[
                    book("a", &first),
                    insert(
                        "a",
                        &[("action", "'reschedule'"), ("not_before_ms", &second)],
                    ),
                    book("a", &second),
                    book("a", &first),
                ]
                .concat(),
            );
            shop.sql(
                &[
                    book("b", &first),
                    insert(
                        "b",
                        &[
                            ("action", "'reschedule'"),
                            ("not_before_ms", &second),
                            ("payload", "'[1]'"),
                        ],
                    ),
                ]
                .concat(),
            );
            shop.order("last");

            shop.expect(&format!(
                "VISIT:=CANCELLED VISIT:={moved} b=PENDING last=SENT"
            ));
            assert_eq!(shop.unused(), expected);
            assert!(shop.exits(0, &["status"]).contains("source shop"));
            shop.exits(0, &["handled", "b"]);
            assert!(!shop.unused().contains("b|"));
        },
    );
}

#[test]
fn an_invalid_cancel_holds_its_message_at_once() {
    let shop = Shop::followed("WAL");
    let _agent = shop.start();
    let invalid = |key| insert(key, &[("action", "'cancelled'")]);
    shop.schedule("a", DAY_MS);
    shop.has("a=PENDING");

    shop.sql(&format!(
        "BEGIN IMMEDIATE; {} {} {} COMMIT",
        invalid("a"),
        insert("b", &[]),
        invalid("b")
    ));
    shop.expect("a=HELD b=HELD invalid-row:=PARKED invalid-row:=PARKED");
    shop.exits(0, &["release", "a", "b"]);
    shop.skip(Duration::from_secs(86_400));
    shop.expect("a=SENT b=SENT invalid-row:=PARKED invalid-row:=PARKED");
    assert!(
        shop.exits(0, &["source", "remove", "shop"])
            .contains("no longer cancel")
    );
}

#[test]
fn a_deployment_can_move_a_link() {
    let shop = Shop::new(World::new(), "WAL");
    let deploy = |release: &str| {
        std::os::unix::fs::symlink(release, shop.path("next")).unwrap();
        std::fs::rename(shop.path("next"), shop.path("app")).unwrap();
    };
    std::fs::rename(shop.path("app"), shop.path("one")).unwrap();
    deploy("one");
    // As release 0.4.0 has stored it.
    shop.exits(
        0,
        &[
            "source",
            "add",
            "shop",
            shop.path("one/shop.db").to_str().unwrap(),
            "--follow",
        ],
    );
    shop.add(0, &[]);
    let _agent = shop.start();
    shop.order("a");
    shop.expect("a=SENT");

    std::fs::create_dir(shop.path("two")).unwrap();
    shop.save("two/shop.db");
    deploy("two");
    shop.sql(include_str!("row.sql"));
    shop.expect("ORDER:=SENT a=SENT");
    shop.assert_no_warning();

    shop.exits(0, &["source", "remove", "shop"]);
    shop.exits(
        1,
        &[
            "source",
            "add",
            "other",
            shop.path("two/shop.db").to_str().unwrap(),
            "--follow",
        ],
    );
}

#[test]
fn an_added_column_edits_no_row() {
    let shop = Shop::new(World::new(), "WAL");
    shop.sql("ALTER TABLE onceward_log DROP priority; ALTER TABLE onceward_log DROP expires_at_ms; ALTER TABLE onceward_log DROP ordering_key");
    shop.add(0, &[]);
    let _agent = shop.start();
    shop.schedule("a", DAY_MS);
    shop.has("a=PENDING");

    shop.sql("ALTER TABLE onceward_log ADD priority DEFAULT 0; ALTER TABLE onceward_log ADD ordering_key AS (dedup_key); ALTER TABLE onceward_log ADD expires_at_ms");
    shop.schedule("edited", DAY_MS);
    shop.has("a=PENDING edited=PENDING");
    assert_eq!(shop.mirror("SELECT count(*) FROM log_row"), "2");

    shop.sql("UPDATE onceward_log SET expires_at_ms = created_at_ms WHERE dedup_key = 'edited'");
    shop.skip(Duration::from_secs(86_400));
    shop.expect("a=SENT edited=HELD");
}

#[test]
fn the_rows_that_0_4_0_has_recorded_are_neither_new_nor_edited() {
    let world = World::new();
    world.set_now_ms(1_798_761_600_000);
    let (shop, _) = Shop::with_own_table(world, include_str!("upgrade-table.sql"));
    let mirror = rusqlite::Connection::open(shop.mirror_file()).unwrap();
    mirror.execute_batch("DELETE FROM log_row; UPDATE outbox_meta SET value = json_remove(value, '$.columns') WHERE key = 'log'").unwrap();
    mirror
        .execute_batch(include_str!("upgrade-records.sql"))
        .unwrap();

    let _agent = shop.start();
    wait("the reschedule is answered", || {
        shop.mirror("SELECT result FROM outbox_request") == "APPLIED"
    });
    shop.skip(Duration::from_secs(3_600));
    // Release 0.4.0 could not read the reschedule, and has disputed its message.
    shop.expect("fraction=SENT generated=SENT iso=HELD jsonb=SENT seconds=SENT");
    assert_eq!(
        shop.mirror("SELECT count(*), max(reading) FROM log_row"),
        "6|1"
    );
    assert_eq!(shop.unused(), "");
}

#[test]
fn a_cancel_with_a_respelled_key_or_column_holds_its_message() {
    let shop = Shop::followed("WAL");
    let _agent = shop.start();
    for key in ["a", "b", "c"] {
        shop.schedule(key, DAY_MS);
    }
    shop.sql(
        "INSERT INTO onceward_log (dedup_key, action) VALUES (CAST('a' AS BLOB), 'cancel'), ('b ', 'cancel')",
    );
    shop.has("a=HELD b=HELD c=PENDING");

    shop.sql("ALTER TABLE onceward_log RENAME action TO verb; INSERT INTO onceward_log (dedup_key, verb) VALUES ('c', 'cancel')");
    wait("c is held", || {
        shop.rows("inbox", "SELECT status FROM inbox WHERE dedup_key = 'c'") == "HELD"
    });
}

#[test]
fn an_edit_of_a_row_that_0_4_0_has_read_is_noticed() {
    let shop = Shop::followed("WAL");
    let agent = shop.start();
    shop.schedule("a", DAY_MS);
    shop.has("a=PENDING");
    agent.stop();
    let mirror = rusqlite::Connection::open(shop.mirror_file()).unwrap();
    mirror
        .execute_batch(
            "UPDATE outbox_meta SET value = json_remove(value, '$.columns') WHERE key = 'log'",
        )
        .unwrap();

    shop.sql("UPDATE onceward_log SET expires_at_ms = created_at_ms");
    let _agent = shop.start();
    shop.skip(Duration::from_secs(86_400));
    shop.expect("a=HELD");
}

//! Recipients and scopes are understood, refused or reported.

use super::{A, B, C};
use crate::support::{World, wait};

const HTTP: &str = "[[destination]]\nname = 'other'\ntype = 'http'\nurl = 'http://VENDOR/send'";

/// A world that sends through BizPpurio.
fn bizppurio(more: &str) -> World {
    let world = World::with(more);
    let password = world.path("password");
    let settings = format!(
        "type = 'bizppurio'\naccount = 'shop'\nfrom = '0212345678'\npassword = 'file:{}'",
        password.display()
    );
    world.edit_settings("type = 'http'", &settings);
    world.edit_settings("/send", "");
    world
}

/// Enqueues a file, and returns the final statuses.
fn send(world: &World, file: &str) -> String {
    world.run(&[
        "enqueue",
        &format!(
            "{}/tests/messages/opt_outs/inputs/{file}",
            env!("CARGO_MANIFEST_DIR")
        ),
    ]);
    let _agent = world.start();
    let total = world.ask("outbox", "SELECT count(*) FROM outbox");
    wait("all are finished", || {
        Some(world.count("SENT") + world.count("SKIPPED")) == total
    });
    world
        .ask(
            "inbox",
            "SELECT group_concat(status, ' ' ORDER BY id) FROM inbox",
        )
        .expect("statuses")
}

#[test]
fn scopes_are_understood_or_refused() {
    for more in ["", HTTP] {
        let world = bizppurio(more);
        world.run(&[
            "suppress",
            "add",
            A,
            "--channel",
            "all",
            "--dest",
            "all",
            "--class",
            "all",
        ]);
        world.run(&["suppress", "add", B, "--channel", "kakao"]);
        world.sql(&format!(
            "INSERT INTO suppress (recipient, destination, channel) VALUES ('{C}', 'Gateway ', '문자')"
        ));
        let refused = world.command(&["suppress", "add", B, "--channel", "smss"]);
        assert!(
            refused.code == 65 && refused.error.contains("kakao"),
            "{}",
            refused.text()
        );
        for damaged in ["1.01E+09", "010-****-2002", "010-0000-200"] {
            assert_eq!(
                world.command(&["suppress", "add", damaged]).code,
                65,
                "{damaged}"
            );
        }
        let ignored =
            format!("INSERT OR IGNORE INTO suppress (recipient, class) VALUES ('{B}', 'ads')");
        assert!(world.open("outbox").execute_batch(&ignored).is_err());
        world.insert_with(
            "kakao",
            &[
                ("recipient", &format!("'{B}'")),
                ("payload", r#"'{"type":"at"}'"#),
            ],
        );
        assert_eq!(
            send(&world, "to-three.jsonl"),
            "SKIPPED SKIPPED SENT SKIPPED"
        );
        world.run(&["check"]);
    }
}

#[test]
fn a_foreign_trunk_prefix_does_not_hide_a_recipient() {
    let world = bizppurio("");
    world.run(&["suppress", "add", "+7 900 000 2001"]);
    assert_eq!(send(&world, "messages-abroad.jsonl"), "SKIPPED");
}

#[test]
fn pasted_numbers_are_sent_to() {
    assert_eq!(
        send(&bizppurio(""), "messages-pasted-number.jsonl"),
        "SENT SENT"
    );
}

#[test]
fn a_row_with_a_name_blocks_and_an_unreadable_row_stops_nothing() {
    let world = bizppurio(HTTP);
    world.sql(include_str!("inputs/optout-with-name.sql"));
    world.sql(include_str!("inputs/optout-cp949-row.sql"));
    assert_eq!(send(&world, "to-three.jsonl"), "SKIPPED SENT SENT");
    let check = world.command(&["check"]);
    assert!(
        check.code != 0 && check.text().contains("row 2 "),
        "{}",
        check.text()
    );
    world.run(&["suppress", "list"]);
    assert!(
        world
            .run(&["suppress", "remove", A])
            .starts_with("1 opt-out removed")
    );
    world.sql("DELETE FROM suppress WHERE id = 2");
    world.run(&["check"]);
}

#[test]
fn rows_that_match_nothing_alert_by_id_without_their_content() {
    let world = bizppurio("[alert]\ncommand = ['/bin/sh', '-c', 'cat >> ALERTS']");
    world.edit_settings("ALERTS", &world.path("alerts").display().to_string());
    world.sql(&format!(
        "INSERT INTO suppress (id, recipient, destination, channel) VALUES (71, 'Kim', '', ''), (72, 'Lee', '{A}', ''), (73, '{A}', '', 'smss')"
    ));
    let agent = world.start();
    let alerts = || std::fs::read_to_string(world.path("alerts")).unwrap_or_default();
    wait("the alert names the rows", || {
        ["row 71", "row 72", "row 73"]
            .iter()
            .all(|row| alerts().contains(row))
    });
    assert!(!(alerts() + &agent.log()).contains(A));
    assert!(
        world
            .run(&["suppress", "remove", A, "--channel", "smss"])
            .starts_with("1 opt-out removed")
    );
}

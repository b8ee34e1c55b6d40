//! A run that went wrong is no success.

use serde_json::json;

use super::{HOUR, JOB, established, has, line, line_with, problems, run, status};
use crate::support::World;

pub const NEUTRAL: &str = r#"payload = 'neutral'
body = '{"to": {{ recipient }}, "text": {{ text }}}'
accepted = { status = [200] }"#;

/// The codes of the only job's warnings.
pub fn warnings(world: &World) -> String {
    let status = status(world);
    let codes = status["jobs"][0]["warnings"]
        .as_array()
        .unwrap()
        .iter()
        .map(|one| one["code"].as_str().unwrap());
    Vec::from_iter(codes).join(" ")
}

#[track_caller]
fn run_script(world: &World, code: i32, script: &str) -> String {
    world.exits(code, &[&JOB[..], &["sh", "-c", script]].concat())
}

#[test]
fn text_without_json_fails_the_run_but_not_beside_a_message() {
    let world = World::new();
    let _agent = established(&world);

    assert!(run_script(&world, 1, "echo Could not connect to the database").contains("no JSON"));
    assert_eq!(problems(&world), "JOB_FAILED");

    run_script(
        &world,
        0,
        &format!("echo Deprecated: this; echo '{}'", line("b")),
    );
    has(&world, "a=SENT b=SENT");
    run(&world, 0, &[json!({"dedup_key": "c"})]);
    assert_eq!(problems(&world), "INPUT_UNUSED");

    run_script(&world, 0, "echo");
    assert_eq!(problems(&world), "");
}

#[test]
fn a_clients_error_fails_the_run_however_much_follows_it() {
    let world = World::new();
    let _agent = established(&world);
    let message = line("b");

    for error in [
        "psql: error: connection to server failed",
        "Parse error near line 1: no such table: a",
    ] {
        run_script(
            &world,
            1,
            &format!("echo '{error}' >&2; seq 50000 >&2; echo '{message}'"),
        );
        assert_eq!(problems(&world), "JOB_FAILED");
    }
    has(&world, "a=SENT");

    run_script(&world, 0, "echo 'mysql: [Warning] Using a password' >&2");
    assert_eq!([problems(&world), warnings(&world)], ["", "ERROR_OUTPUT"]);
}

#[test]
fn a_line_with_damaged_text_is_invalid() {
    let world = World::with(NEUTRAL);
    let _agent = established(&world);
    let with_text = |key, text| line_with(key, "payload", json!({"text": text}));
    let lost_name = json!({"text": "#{name}님", "variables": {"name": "???"}});
    let mut lines = vec![
        with_text("b", "Are you coming???"),
        line_with("c", "payload", lost_name),
        with_text("d", "Shipped.\\nTracking: 1"),
        with_text("e", "Dear ZoÃ«"),
        with_text("f", "Dear \u{1b}[1mAnn"),
    ];

    let said = run(&world, 0, &lines);
    assert!(
        said.contains("1 new, 0 already known, 4 rejected"),
        "{said}"
    );
    has(&world, "a=SENT b=SENT");
    assert_eq!(problems(&world), "INPUT_UNUSED");

    lines[3] = with_text("e", "Dear Zoe");
    run(&world, 0, &lines);
    has(&world, "a=SENT b=SENT e=SENT");

    world.skip(HOUR / 12);
    run(&world, 0, &[]);
    assert_eq!([problems(&world), warnings(&world)], ["", "INVALID_INPUT"]);
    world.skip(24 * HOUR);
    run(&world, 0, &[]);
    assert_eq!(warnings(&world), "");
}

#[test]
fn a_raw_record_may_have_any_text() {
    let world = World::new();
    let _agent = established(&world);
    run(
        &world,
        0,
        &[line_with("b", "payload", json!({"name": "???"}))],
    );
    has(&world, "a=SENT b=SENT");
}

#[test]
fn a_dismissed_line_stays_dismissed_after_its_deadline() {
    let world = World::with(NEUTRAL);
    let _agent = established(&world);
    let mut invalid = line_with("b", "recipient", "12");
    invalid["expires_at_ms"] = (world.now_ms() + 60_000).into();
    let lines = [invalid];

    run(&world, 0, &lines);
    assert_eq!(problems(&world), "INPUT_UNUSED");
    world.exits(0, &["handled", "b"]);

    world.skip(HOUR / 12);
    run(&world, 0, &lines);
    assert_eq!(problems(&world), "");

    // A line that is only too late is news.
    run(
        &world,
        0,
        &[line_with("c", "expires_at_ms", world.now_ms() - 1)],
    );
    assert_eq!(problems(&world), "INPUT_UNUSED");
}

#[test]
fn only_a_job_that_has_never_printed_a_line_says_so() {
    let world = World::new();
    let _agent = world.start();
    let says_so = || {
        let preview = world.exits(
            0,
            &["enqueue", "--job", "shipped", "--dry-run", "--", "true"],
        );
        let outputs = [
            preview,
            run(&world, 0, &[]),
            world.command(&["check"]).text(),
            world.exits(0, &["status"]),
        ];
        outputs.map(|said| said.contains("never printed"))
    };

    assert_eq!(says_so(), [true; 4]);
    assert_eq!(problems(&world), "");

    run(&world, 0, &[line("a")]);
    world.exits(0, &["release", "--job", "shipped"]);
    assert_eq!(says_so(), [false; 4]);
}

#[test]
fn a_dry_run_takes_a_whole_decimal_number_and_shows_the_masked_recipient() {
    let world = World::new();
    let preview = |time: &str| {
        let text = line_with("a", "not_before_ms", "TIME")
            .to_string()
            .replace("\"TIME\"", time);
        world.exits(
            0,
            &[
                "enqueue",
                "--job",
                "shipped",
                "--dry-run",
                "--",
                "echo",
                &text,
            ],
        )
    };

    let said = preview("4102444800000.000000");
    assert!(
        said.contains("1 new") && said.contains("to 010****01") && !said.contains("01020000001"),
        "{said}"
    );
    assert!(preview("4102444800.000000").contains("1 rejected"));
}

#[test]
fn the_invalid_lines_are_those_of_the_last_run() {
    let world = World::new();
    let _agent = established(&world);
    let keys = || {
        world.rows(
            "inbox",
            "SELECT ifnull(dedup_key, '-') FROM unused_input ORDER BY 1",
        )
    };
    let lines = [
        line_with("b", "recipient", ()),
        line_with("c", "dedup_key", ()),
    ];
    run(&world, 0, &lines);

    world.exits(0, &["erase", "--to", "01020000009", "--yes"]);
    assert_eq!(keys(), "-\nb");
    for _ in 0..2 {
        world.skip(4 * 24 * HOUR);
        run(&world, 0, &lines);
    }
    assert_eq!(status(&world)["unused_input"].as_array().unwrap().len(), 2);

    run(&world, 0, &lines[..1]);
    assert_eq!(keys(), "b");
    run(&world, 0, &[]);
    assert_eq!(keys(), "");
}

#[test]
fn a_brand_message_warns_of_its_audience_and_only_a_rare_character_of_its_text() {
    let world = World::with(
        "[[destination]]\nname = 'biz'\ntype = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'shop'
         password = 'file:password'\nfrom = '0212345678'\nkakao_channel = 'CHANNEL'
         advertising = { name = 'Shop', opt_out_number = '080-123-4567' }",
    );
    let _agent = world.start();
    let to_biz = |key, payload| {
        let mut line = line_with(key, "payload", payload);
        line["destination"] = "biz".into();
        line
    };

    let text = "Our sale begins today.";
    let sale = to_biz("a", json!({"text": text, "brand": {"text": text}}));
    run(&world, 0, &[sale]);
    assert_eq!(warnings(&world), "PARTIAL_AUDIENCE");
    assert!(!world.exits(0, &["status"]).contains("characters"));

    run(&world, 0, &[to_biz("b", json!({"text": "똠얌꿍"}))]);
    assert_eq!(warnings(&world), "DOUBTFUL_TEXT PARTIAL_AUDIENCE");
}

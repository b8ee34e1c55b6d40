//! The cookbook of `docs/operators/sql.md`, in the system's sqlite3.

use std::fs::Permissions;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::process::CommandExt;
use std::process::{Command, Output};

use super::{SOLAPI, Scene, TEXT, documented, in_an_hour, slowly};
use crate::support::{World, manual, programs, rows_as_text};

const PAGE: &str = "docs/operators/sql.md";
const DAY_MS: i64 = 86_400_000;

pub(super) fn cookbook() -> Vec<String> {
    let page = std::fs::read_to_string(manual::path(PAGE)).expect("the page");
    page.split("```")
        .filter_map(|block| block.strip_prefix("sql\n"))
        .map(str::to_owned)
        .collect()
}

fn sqlite3(world: &World, sql: &str) -> Command {
    let mut command = programs::command(programs::find("sqlite3"));
    // No answer may depend on the zone of the host.
    command
        .env("TZ", "America/Los_Angeles")
        .args(["-readonly", "-bail"])
        .arg(world.database("inbox"))
        .arg(sql);
    command
}

#[track_caller]
fn answer(command: &mut Command) -> String {
    let Output {
        status,
        stdout,
        stderr,
    } = command.output().expect("it runs");
    assert!(
        status.success() && stderr.is_empty(),
        "{command:?}: {}",
        String::from_utf8_lossy(&stderr)
    );
    String::from_utf8_lossy(&stdout).trim_end().to_owned()
}

/// Yesterday, an order was delivered, one was refused, and a list of two was sent. Today a reminder
/// waits, and its customer opts out.
fn two_days() -> Scene {
    let world = World::with(SOLAPI);
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
    world.write(
        "onceward.toml",
        &settings.replace("destination = 'gateway'", "destination = 'sol'"),
    );
    world.faults(&["recipient=0400,code=2000"]);
    world.move_to_zone_at_noon();
    world.set_clock_off(-DAY_MS);
    world.insert_with(
        "ORDER_READY:1843",
        &[TEXT, ("recipient", "'010-1234-5678'")],
    );
    world.insert_with("ORDER_READY:1844", &[TEXT, ("recipient", "'01000000400'")]);
    world.write("flu.csv", "phone\n010-2000-0001\n010-2000-0002\n");
    let mut scene = Scene::start(world);
    let list = scene.world.path("flu.csv").display().to_string();
    scene.world.exits(
        0,
        &[
            "send",
            &list,
            "--batch",
            "flu",
            "--text",
            "Flu shots",
            "--yes",
        ],
    );
    slowly("all have ended", || {
        scene.sql("SELECT sum(delivered), sum(failed) FROM v_day") == "3|1"
    });
    scene.agent.take().expect("it runs").stop();

    let world = &scene.world;
    world.set_clock_off(0);
    world.insert_with(
        "it",
        &[
            TEXT,
            ("recipient", "'+82 10 1234 5678'"),
            ("not_before_ms", &in_an_hour(world)),
        ],
    );
    scene.agent = Some(world.start());
    slowly("the problem is stored", || {
        scene.sql("SELECT count FROM v_problem WHERE kind = 'REJECTED'") == "1"
    });
    scene.reaches("PENDING").after(&[
        "suppress",
        "add",
        "01012345678",
        "--class",
        "ADVERTISING",
        "--note",
        "by phone",
    ])
}

#[test]
#[ignore = "needs sqlite3"]
fn the_cookbook_answers_with_the_agent_running_and_stopped() {
    let mut scene = two_days();
    let expected: [&[&str]; 10] = [
        &[
            "Z|it|PENDING||0|SCHEDULED|",
            "Z|ORDER_READY:1843|SENT|DELIVERED|0||",
        ],
        &["SCHEDULED|sol|1|"],
        &[],
        &[
            "Z|INSERTED|K",
            "Z|INGESTED|",
            "Z|ATTEMPT|ACCEPTED",
            "Z|STATUS|SENT",
            "Z|REPORT|DELIVERED",
        ],
        &["|3|3|0|1|0|0|0|0"],
        &["Z|ORDER_READY:1844|+821000000400|FAILED||"],
        &["warning|REJECTED||"],
        &["REJECTED|ORDER_READY:1844|+821000000400|"],
        &["Z|||ADVERTISING|by phone"],
        &["SENT|DELIVERED|2"],
    ];
    assert_eq!(cookbook().len(), expected.len());
    for state in ["RUNNING", "STOPPED"] {
        assert_eq!(
            answer(&mut sqlite3(&scene.world, "SELECT state FROM v_agent")),
            state
        );
        for (query, rows) in cookbook().iter().zip(expected) {
            let text = answer(&mut sqlite3(&scene.world, query));
            let lines: Vec<&str> = text
                .lines()
                .filter(|line| !line.contains("NOT_RUNNING") && !line.starts_with("notice"))
                .collect();
            let fits = lines.len() == rows.len()
                && lines.iter().zip(rows).all(|(line, row)| line.contains(row));
            assert!(fits, "{query}{text}");
        }
        if let Some(agent) = scene.agent.take() {
            agent.stop();
        }
    }
}

#[test]
fn the_views_show_the_text_and_the_number_as_written_unless_hidden_or_erased() {
    let hiding =
        |kind| format!("[[route]]\nkind = '{kind}'\ndestination = 'gateway'\nhide_text = true\n");
    let world = World::with(&hiding("CODE[1]*"));
    world.exits(0, &["pause"]);
    for (kind, payload) in [
        (
            "TEXT",
            r#"{"text": "At #{time}", "variables": {"time": "14:00"}, "alimtalk": {"template": "T", "text": "Kakao"}}"#,
        ),
        (
            "CODE1",
            r#"{"type": "sms", "content": {"sms": {"message": "Native"}}}"#,
        ),
        ("CODE[1]_A", r#"{"text": "123456"}"#),
        ("UNRENDERED", r#"{"template": "missing"}"#),
        ("OWN", r#"{"type": "\"", "content": "x"}"#),
        ("BROKEN", "{"),
    ] {
        let [quoted, payload] = [kind, payload].map(|text| format!("'{text}'"));
        let columns = [
            ("kind", &*quoted),
            ("payload", &*payload),
            ("recipient", "'010-1234-5678'"),
        ];
        world.insert_with(kind, &columns);
    }
    let _agent = world.start();
    let texts = || {
        let sql = "SELECT group_concat(kind || '=' || text, ' ') FROM (SELECT * FROM v_record ORDER BY id)";
        world.rows("inbox", sql)
    };
    let written = "SELECT count(*) FROM v_queue WHERE recipient = '010-1234-5678'";
    slowly("all are ingested", || world.rows("inbox", written) == "6");
    assert_eq!(texts(), "TEXT=Kakao CODE1=Native UNRENDERED=missing");
    assert!(world.rows("inbox", &cookbook()[0]).contains("Native"));

    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write("onceward.toml", &settings.replace("CODE[1]*", "*E?"));
    world.exits(0, &["reload"]);
    assert!(texts().contains("123456"));
    world.write("onceward.toml", &settings.replace("CODE[1]*", "CODE*"));
    world.exits(0, &["reload"]);
    assert_eq!(texts(), "TEXT=Kakao UNRENDERED=missing");

    world.exits(0, &["erase", "--to", "01012345678", "--yes"]);
    let left = "SELECT count(text), count(recipient), count(*) FROM v_record";
    assert_eq!(world.rows("inbox", left), "0|0|6");
}

#[test]
fn the_cookbook_selects_by_age_within_one_day() {
    let world = World::new();
    world.exits(0, &["pause"]);
    for (key, minutes) in [("older", 61), ("it", 50)] {
        let created_ms = world.now_ms() - minutes * 60_000;
        world.insert_with(key, &[("created_at_ms", &created_ms.to_string())]);
    }
    let scene = Scene::start(world).reaches("PENDING");

    let by_age = cookbook().into_iter().find(|sql| sql.contains("-1 hour"));
    let rows = scene.sql(&by_age.expect("a query"));
    assert_eq!(rows.split_once('|').expect("a row").1, "older|PAUSED");
}

#[test]
fn the_manual_lists_the_columns_of_every_stable_view() {
    let scene = Scene {
        agent: None,
        _cause: Box::new(()),
        world: World::new(),
    };
    let page = std::fs::read_to_string(manual::path(PAGE)).expect("the page");
    let views = scene.sql("SELECT name FROM sqlite_schema WHERE name GLOB 'v_*' AND name NOT IN ('v_message', 'v_waiting', 'v_trouble', 'v_today')");
    assert_eq!(documented(PAGE, "Views").join("\n"), views);
    let columns = |view: &str| scene.sql(&format!("SELECT name FROM pragma_table_info('{view}')"));
    fn listed(page: &str, view: &str) -> String {
        let row = page
            .lines()
            .find(|line| line.starts_with(&format!("| `{view}` |")))
            .expect("a row");
        let cell = row.split('|').nth(3).expect("columns");
        let names = cell
            .split(['(', ')'])
            .step_by(2)
            .flat_map(|part| part.split('`').skip(1).step_by(2));
        names
            .map(|name| {
                if name == "v_record" {
                    listed(page, name)
                } else {
                    name.to_owned()
                }
            })
            .collect::<Vec<_>>()
            .join("\n")
    }
    views
        .lines()
        .for_each(|view| assert_eq!(listed(&page, view), columns(view), "{view}"));
}

#[test]
fn no_query_of_the_cookbook_scans_the_history() {
    let scene = Scene {
        agent: None,
        _cause: Box::new(()),
        world: World::new(),
    };
    let by_id = ["v_record", "v_history"]
        .map(|view| format!("SELECT * FROM {view} WHERE message_id = 'x'"));
    for query in cookbook().iter().chain(&by_id) {
        let plan = scene.sql(&format!("EXPLAIN QUERY PLAN {query}"));
        for table in [
            "inbox",
            "first",
            "copy",
            "latest",
            "origin",
            "newer",
            "named",
            "attempt",
            "report",
            "request",
            "audit",
            "doubt",
            "opt_out",
            "opt_out_key",
        ] {
            let is_scan = |line: &&str| {
                line.ends_with(&format!("|SCAN {table}"))
                    || line.contains(&format!("SEARCH {table} USING AUTOMATIC"))
            };
            assert_eq!(plan.lines().find(is_scan), None, "{query}{plan}");
        }
    }
}

/// Tools such as Datasette pass a filter's value as text.
#[test]
fn every_number_in_a_view_can_be_selected_as_text() {
    let scene = two_days().after(&["pause"]);
    scene.world.exits(
        0,
        &["enqueue", "--job", "j", "--overdue", "1h", "--", "true"],
    );
    let inbox = scene.world.open("inbox");
    inbox.execute_batch("BEGIN").expect("a snapshot");
    let ask = |sql: &str| rows_as_text(&inbox, sql).expect(sql);

    let mut numbers = Vec::new();
    for view in ask("SELECT name FROM sqlite_schema WHERE name GLOB 'v_*'").lines() {
        assert_ne!(ask(&format!("SELECT count(*) FROM {view}")), "0", "{view}");

        for column in ask(&format!("SELECT name FROM pragma_table_info('{view}')")).lines() {
            let is_number = format!("typeof({column}) IN ('integer', 'real')");
            let value = ask(&format!(
                "SELECT max({column}) FROM {view} WHERE {is_number}"
            ));
            if value.is_empty() {
                continue;
            }

            // `now_ms` changes between queries, so this is no test for equality.
            let count = |value: &str| {
                ask(&format!(
                    "SELECT count(*) FROM {view} WHERE {column} >= {value}"
                ))
            };
            assert_eq!(
                count(&format!("'{value}'")),
                count(&value),
                "{view}.{column}"
            );
            numbers.push(format!("{view}.{column}"));
        }
    }

    for expected in ["v_problem.count", "v_result.in_doubt", "v_batch.messages"] {
        assert!(numbers.iter().any(|name| name == expected), "{numbers:?}");
    }
}

/// It once drew the count of undelivered messages to all that were sent in a week.
#[test]
fn the_index_of_ended_messages_attracts_no_other_query() {
    let scene = Scene {
        agent: None,
        _cause: Box::new(()),
        world: World::new(),
    };
    let query = "SELECT count(*) FROM inbox WHERE delivery = 'UNDELIVERED' AND status = 'SENT' AND updated_at_ms > 1";
    let plan = scene.sql(&format!("EXPLAIN QUERY PLAN {query}"));
    assert!(plan.contains("inbox_undelivered"), "{plan}");
}

#[test]
fn a_killed_agent_turns_silent_and_a_command_knows_better() {
    let world = World::new();
    world.set_clock_off(-151_000);
    let mut scene = Scene::start(world);
    scene.agent.take().expect("it runs").kill();
    let answer = "SELECT state, suspension, (SELECT count(*) FROM v_problem WHERE kind = 'NOT_RUNNING') FROM v_agent";
    scene.world.set_clock_off(0);
    assert_eq!(scene.sql(answer), "SILENT|NOT_RUNNING|1");
    scene.world.exits(0, &["pause"]);
    assert_eq!(scene.sql(answer), "STOPPED|NOT_RUNNING|1");
    assert_eq!(
        scene.sql("SELECT subject FROM v_problem WHERE kind = 'PAUSED'"),
        "ALL"
    );

    // The heartbeat goes on while nothing is sent.
    scene.world.set_clock_off(-151_000);
    scene.agent = Some(scene.world.start());
    scene.world.skip(std::time::Duration::from_secs(151));
    slowly("the next heartbeat", || scene.sql(answer) == "RUNNING||0");
}

#[test]
#[ignore = "needs root and sqlite3"]
fn the_group_can_read_once_it_is_allowed_to() {
    programs::require_root();
    let mut scene = Scene::after_fault("", "delay=1ms").reaches("SENT");
    let folder = scene.world.path("state/inbox");
    std::fs::set_permissions(scene.world.folder.path(), Permissions::from_mode(0o755))
        .expect("set");
    let group = folder.metadata().expect("a folder").gid();
    let as_member = |world: &World, sql: &str| {
        let mut command = sqlite3(world, sql);
        command.uid(65_534).gid(group).env("HOME", world.path(""));
        command
    };
    let can_read = |world: &World| {
        as_member(world, "SELECT phone FROM v_record")
            .output()
            .expect("it runs")
            .stdout
            == b"+821000000001\n"
    };
    assert!(!can_read(&scene.world), "nobody has access by default");
    scene.agent.take().expect("it runs").stop();

    let world = &scene.world;
    answer(programs::command("chmod").args(["-R", "g+rX"]).arg(&folder));
    world.exits(0, &["status"]);
    assert!(can_read(world), "granted while the agent is stopped");
    let agent = world.start();
    assert!(can_read(world), "while it runs");
    agent.stop();
    assert!(can_read(world), "after a stop");
    world.start().kill();
    assert!(can_read(world), "after a crash");
    let backup = world.path("backup").display().to_string();
    for command in [
        &["pause"][..],
        &["backup", &backup],
        &["restore", &backup],
        &["purge"],
        &["check"],
        &["init"],
    ] {
        world.exits(0, command);
        assert!(can_read(world), "after {command:?}");
    }
    assert!(
        folder.read_dir().expect("a folder").all(|file| file
            .expect("a file")
            .metadata()
            .expect("a file")
            .mode()
            & 0o027
            == 0)
    );

    answer(programs::command("chmod").args(["-R", "g-rX"]).arg(&folder));
    world.start().stop();
    assert!(!can_read(world), "revoked");
}

#[test]
fn the_trouble_of_a_parked_message_leads_to_show() {
    let world = World::new();
    let id = world.insert_with("it", &[("destination", "'nowhere'")]);
    let scene = Scene::start(world).reaches("PARKED");

    let advice = scene.sql("SELECT to_do FROM v_trouble WHERE what = 'message'");
    assert_eq!(advice, format!("onceward show {id}"));
}

//! The refusals of a job of opt-outs follow the shop's flag, and nothing else.

use std::io::{Read, Write};
use std::process::Stdio;
use std::time::Duration;

use serde_json::Value;

use super::members::{coupon, job_command, number, run, set_flags, write_job};
use super::problems;
use crate::support::{Agent, World, programs, reason, wait};

pub(super) const JOB: [&str; 1] = ["withdrawals"];
const FORGET: [&str; 4] = ["suppress", "remove", "--job=withdrawals", "--yes"];
const REMOVE: [&str; 4] = ["source", "remove", "--job", "withdrawals"];

pub(super) fn shop() -> (World, Agent) {
    let world = World::new();
    world.set_time_of_day(10);
    write_job(&world, "withdrawals", "ADVERTISING");
    let agent = world.start();
    (world, agent)
}

#[track_caller]
pub(super) fn read<'a>(world: &World, flags: impl IntoIterator<Item = (u32, &'a str)>) -> String {
    set_flags(world, flags);
    run(world, &JOB)
}

/// Members 1 to 200, of whom these refuse.
pub(super) fn refusing(
    members: std::ops::RangeInclusive<u32>,
) -> impl Iterator<Item = (u32, &'static str)> {
    (1..=200).map(move |id| (id, if members.contains(&id) { "N" } else { "Y" }))
}

pub(super) fn refused(world: &World) -> String {
    let sql =
        "SELECT CAST(substr(phone, -4) AS INTEGER) FROM v_opt_out WHERE job IS NOT NULL ORDER BY 1";
    world.rows("inbox", sql).replace('\n', " ")
}

pub(super) fn count(world: &World) -> i64 {
    world
        .ask("inbox", "SELECT count(*) FROM v_opt_out")
        .unwrap()
}

#[track_caller]
pub(super) fn waits_for_the_job(world: &World, id: &str) {
    wait("it waits for the job", || {
        let sql = format!("SELECT reason GLOB 'JOB_WAIT:*' FROM inbox WHERE message_id = '{id}'");
        world.ask("inbox", &sql) == Some(true)
    });
}

/// The message waits for the job, whose next run skips it.
#[track_caller]
fn is_skipped_by_a_run(world: &World, id: &str) {
    waits_for_the_job(world, id);
    run(world, &JOB);
    world.ends(id, "SKIPPED", 0);
}

#[track_caller]
pub(super) fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "{text}");
}

#[test]
fn only_a_yes_ends_a_refusal() {
    let (world, _agent) = shop();
    read(&world, (1..=8).map(|id| (id, "N")));

    let flags = [
        (1, "Y"),
        (2, "동의"),
        (3, "t"),
        (4, ""),
        (5, "Y"),
        (5, "N"),
        (6, "maybe"),
        (7, "0"),
        (9, ""),
        (10, "maybe"),
    ];
    set_flags(&world, flags);
    let said = run(&world, &["withdrawals", "--dry-run"]);
    assert_has(&said, "2 refusals would be added, 3 would be ended");
    assert_has(&said, "\"maybe\" is neither yes nor no");
    assert_has(&said, "4 refuse, 4 agree, 2 have no flag");
    assert_eq!(count(&world), 8);

    let said = run(&world, &JOB);
    assert_eq!(refused(&world), "4 5 6 7 8 9 10");
    assert_eq!(said.matches("neither yes nor no").count(), 1, "{said}");
    assert!(!said.contains("maybe"), "{said}");
    let audit = "SELECT target, note FROM audit WHERE did = 'OPT_IN' ORDER BY 1 LIMIT 1";
    assert_eq!(world.rows("inbox", audit), "010****01|job withdrawals");

    // A run without news says and writes nothing more.
    let writes = "SELECT count(*), (SELECT max(id) FROM job_refusal) FROM audit";
    let before = world.rows("inbox", writes);
    assert_eq!(run(&world, &JOB).lines().count(), 1);
    read(&world, []);
    assert_eq!(world.rows("inbox", writes), before);
    assert_eq!(refused(&world), "4 5 6 7 8 9 10");
}

#[test]
#[ignore = "needs sqlite3"]
fn a_flag_that_is_a_byte_refuses_although_sqlite3_prints_it_as_nothing() {
    let (world, _agent) = shop();
    let database = world.path("shop.db");
    rusqlite::Connection::open(&database)
        .and_then(|shop| shop.execute_batch("CREATE TABLE members (id)"))
        .unwrap();

    let file = format!(
        "/*\ntype = 'sqlite'\ndatabase = '{}'\n[opt_outs]\nclass = 'ADVERTISING'\n*/
         SELECT '01020000001' AS Phone, x'01' AS Consent UNION ALL SELECT '01020000002', x'00';",
        database.display()
    );
    world.write("jobs/withdrawals.sql", &file);
    world.exits(0, &["job", "withdrawals"]);
    assert_eq!(refused(&world), "2");
}

#[test]
fn a_refusal_and_an_opt_out_and_another_job_end_only_their_own() {
    let (world, _agent) = shop();
    write_job(&world, "club", "ADVERTISING");
    let by_phone = |verb, member| {
        world.exits(
            0,
            &["suppress", verb, &number(member), "--class=ADVERTISING"],
        )
    };

    by_phone("add", 1);
    read(&world, (1..=5).map(|id| (id, "N")));
    by_phone("add", 2);
    set_flags(&world, [(3, "N")]);
    run(&world, &["club"]);

    by_phone("add", 5);
    assert_has(
        &by_phone("remove", 5),
        "refusal of the job withdrawals ends only when",
    );
    let listed = world.exits(0, &["suppress", "list", &number(5)]);
    assert_has(&listed, "refusal of the job withdrawals");
    assert_has(&listed, "changed in the shop’s software");

    read(&world, (1..=4).map(|id| (id, "Y")));
    let coupons = [1, 2, 3, 4, 5].map(|id| coupon(&world, &format!("coupon:{id}"), id));
    is_skipped_by_a_run(&world, &coupons[4]);
    read(&world, []);
    run(&world, &["club"]);
    for (id, status) in coupons
        .iter()
        .zip(["SKIPPED", "SKIPPED", "SKIPPED", "SENT", "SKIPPED"])
    {
        world.ends(id, status, u32::from(status == "SENT"));
    }
    assert_has(
        &reason(&world, &coupons[2]),
        "the job club. If she agrees, change her flag",
    );
    assert!(!reason(&world, &coupons[0]).contains("job"));

    let order = world.insert_with("order", &[("recipient", &format!("'{}'", number(5)))]);
    world.ends(&order, "SENT", 1);
}

#[test]
fn the_list_pages_through_opt_outs_and_then_refusals() {
    let (world, _agent) = shop();
    world.exits(0, &["suppress", "add", &number(9)]);
    read(&world, [(1, "N"), (2, "N")]);

    let mut rows = Vec::new();
    let mut after = Value::Null;
    for _ in 0..4 {
        let socket = std::os::unix::net::UnixStream::connect(world.path("socket")).unwrap();
        let request = serde_json::json!({"limit": 1, "after": after}).to_string();
        let (_, body) =
            onceward_wire::post(socket, "/v1/ask/opt_outs", &[], request.as_bytes()).unwrap();

        let page: Value = serde_json::from_slice(&body).unwrap();
        let listed = page["opt_outs"].as_array().unwrap();
        rows.extend(
            listed
                .iter()
                .map(|row| format!("{} {}", row["recipient"], row["job"])),
        );
        after = page["next"].clone();
    }
    assert_eq!(after, Value::Null);
    assert_eq!(
        rows.join(" ").replace('"', ""),
        "010****09 null 010****02 withdrawals 010****01 withdrawals"
    );
}

#[test]
fn a_new_refusal_stops_a_scheduled_message_and_one_that_is_claimed() {
    let (world, agent) = shop();
    read(&world, [(1, "Y")]);
    agent.stop();
    let gate = format!("worker-before-request:{}", world.path("go").display());
    let _agent = world.start_with(&[("WAIT_AT", &gate)]);

    let claimed = coupon(&world, "now", 1);
    waits_for_the_job(&world, &claimed);
    run(&world, &JOB);
    let later = [
        "enqueue",
        "--key=later",
        "--kind=K",
        "--class=ADVERTISING",
        "--at=1h",
        "--payload={}",
        "--to",
        &number(1),
    ];
    world.exits(0, &later);
    wait("one is claimed, and one waits", || {
        world.path("go.reached").exists() && world.count("PENDING") == 1
    });

    read(&world, [(1, "N")]);
    assert_has(
        &world.command(&["show", "later"]).unwrapped(),
        "It will be SKIPPED",
    );
    world.write("go", "");
    world.ends(&claimed, "SKIPPED", 0);
    world.skip(Duration::from_secs(3_700));
    wait("both are skipped", || world.count("SKIPPED") == 2);
}

#[test]
fn fifty_refusals_end_by_themselves() {
    let (world, _agent) = shop();
    read(&world, refusing(1..=150));
    assert_has(
        &read(&world, refusing(51..=200)),
        "50 refusals added, 50 ended",
    );
    assert_eq!(problems(&world), "");
}

#[test]
fn an_inverted_query_ends_nothing_until_a_person_confirms() {
    let (world, mut agent) = shop();
    read(&world, refusing(1..=51));

    let said = read(&world, refusing(52..=200));
    assert_has(&said, "149 refusals added, 0 ended");
    assert_has(&said, "this run would end 51");
    assert_eq!(problems(&world), "JOB_REFUSALS_KEPT JOB_REFUSALS_DOUBLED");

    assert_has(
        &world.exits(0, &["suppress", "list", &number(99)]),
        "until an administrator confirms",
    );

    // Later runs would end only a few, also after a restart and as a new job.
    agent.stop();
    agent = world.start();
    world.exits(0, &["source", "remove", "--job", "withdrawals"]);
    for members in [41..=200, 2..=200, 1..=200, 3..=200] {
        read(&world, refusing(members));
        assert_eq!(count(&world), 200);
    }

    set_flags(&world, refusing(1..=51));
    assert_has(
        &run(&world, &["withdrawals", "--yes"]),
        "This ends 149 refusals",
    );
    assert_eq!(count(&world), 51);
    assert_has(&read(&world, refusing(2..=51)), "1 ended");
    world.skip(Duration::from_secs(86_500));
    assert!(!problems(&world).contains("JOB_REFUSALS"));
    drop(agent);
}

#[test]
fn only_a_later_run_that_more_than_doubles_the_refusals_by_over_100_alerts() {
    for (before, after, alert) in [
        (0, 100, ""),
        (101, 202, ""),
        (100, 201, "JOB_REFUSALS_DOUBLED"),
    ] {
        let (world, _agent) = shop();
        read(&world, (1..=before).map(|id| (id, "N")));
        assert_eq!(problems(&world), "");

        read(&world, (1..=after).map(|id| (id, "N")));
        assert_eq!(
            (count(&world), problems(&world).as_str()),
            (after.into(), alert)
        );
    }
}

#[test]
#[ignore = "needs script"]
fn a_terminal_asks_and_its_answer_does_not_outlast_a_later_run() {
    let (world, _agent) = shop();
    read(&world, refusing(1..=60));

    // `meanwhile` happens while the question is open.
    let answer = |typed: &str, meanwhile: &dyn Fn()| {
        set_flags(&world, refusing(0..=0));
        let job = job_command(&world, &JOB);
        let words = std::iter::once(job.get_program()).chain(job.get_args());
        let line = String::from_iter(words.map(|word| format!("'{}' ", word.display())));

        let mut script = programs::command(programs::find("script"));
        script.envs(
            job.get_envs()
                .filter_map(|(name, value)| Some((name, value?))),
        );
        script
            .args(["-qec", &line, "/dev/null"])
            .env("SHELL", "/bin/sh");
        let mut script = script
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();

        let mut screen = Vec::new();
        while !screen.ends_with(b"[y/N]") {
            let mut byte = [0];
            script
                .stdout
                .as_mut()
                .unwrap()
                .read_exact(&mut byte)
                .unwrap();
            screen.extend(byte);
        }
        assert_has(&String::from_utf8_lossy(&screen), "This ends 60 refusals");

        meanwhile();
        let mut keyboard = script.stdin.take().unwrap();
        writeln!(keyboard, "{typed}").unwrap();
        script.wait_with_output().unwrap().status.success()
    };

    assert!(!answer("n", &|| {}));
    assert!(!answer("y", &|| drop(read(&world, refusing(1..=60)))));
    assert_eq!(count(&world), 60);
    assert!(answer("y", &|| {}));
    assert_eq!((count(&world), problems(&world).as_str()), (0, ""));
}

#[test]
fn after_its_refusals_are_forgotten_their_messages_wait_for_a_run() {
    let (world, _agent) = shop();
    read(&world, [(1, "N"), (2, "N"), (3, "N")]);
    world.exits(0, &["suppress", "add", &number(3), "--class=ADVERTISING"]);

    assert_has(&world.exits(64, &FORGET[..3]), "This forgets 3 refusals");
    world.exits(66, &["suppress", "remove", "--job=other", "--yes"]);
    world.exits(64, &["suppress", "remove"]);
    world.exits(0, &FORGET);
    assert_eq!((refused(&world).as_str(), count(&world)), ("", 1));

    let coupons = [1, 2].map(|id| coupon(&world, &format!("coupon:{id}"), id));
    waits_for_the_job(&world, &coupons[1]);
    assert_eq!(problems(&world), "JOB_FAILED");
    assert_has(
        &world.exits(0, &["suppress", "list", &number(1)]),
        "It is not known whether",
    );

    // Neither time, nor a run without an answer, nor an unconfirmed removal ends the wait.
    for result in ["", "phone,consent\n", "phone,consent\nx1,N\n"] {
        world.write("members", result);
        let output = job_command(&world, &JOB).output().unwrap();
        assert_has(&String::from_utf8_lossy(&output.stderr), "no valid answer");
    }
    assert_has(
        &world.exits(64, &REMOVE),
        "also to the customers who refuse",
    );
    world.skip(Duration::from_secs(3_600));
    world.ends(&world.insert("order"), "SENT", 1);
    assert_has(
        &world.command(&["show", "coupon:1"]).unwrapped(),
        "next run of the job withdrawals",
    );
    wait("the status says what waits", || {
        world
            .command(&["status"])
            .unwrapped()
            .contains("wait until it succeeds")
    });

    read(&world, [(1, "N"), (2, "Y")]);
    world.ends(&coupons[0], "SKIPPED", 0);
    world.ends(&coupons[1], "SENT", 1);
}

#[test]
fn refusals_outlast_their_job_until_they_are_forgotten() {
    let (world, _agent) = shop();
    read(&world, [(1, "N")]);
    for command in [&REMOVE[..], &["suppress", "list", &number(1)]] {
        assert_has(
            &world.exits(0, command),
            "suppress remove --job withdrawals",
        );
    }
    world.exits(0, &["erase", "--to", &number(1), "--yes"]);
    world.ends(&coupon(&world, "first", 1), "SKIPPED", 0);

    assert_has(&world.exits(0, &FORGET), "get messages again");
    world.ends(&coupon(&world, "second", 1), "SENT", 1);
}

#[test]
fn a_narrower_scope_replaces_the_refusals() {
    let (world, _agent) = shop();
    write_job(&world, "withdrawals", "");
    read(&world, [(1, "N")]);
    let order = |key| world.insert_with(key, &[("recipient", &format!("'{}'", number(1)))]);
    is_skipped_by_a_run(&world, &order("first"));

    write_job(&world, "withdrawals", "ADVERTISING");
    run(&world, &JOB);
    world.ends(&order("second"), "SENT", 1);
    is_skipped_by_a_run(&world, &coupon(&world, "coupon", 1));
}

#[test]
fn a_restore_keeps_the_refusals_of_both_files_and_a_new_server_forgets_no_job() {
    let (world, agent) = shop();
    let backup = world.path("backup").display().to_string();
    read(&world, [(1, "N")]);
    world.exits(0, &["backup", &backup]);
    read(&world, [(2, "N")]);
    agent.stop();

    world.exits(0, &["restore", &backup]);
    assert_eq!(refused(&world), "1 2");

    world.lose_disk();
    world.exits(0, &["restore", &backup]);
    let _agent = world.start();
    world.exits(0, &["adopt", "--yes"]);

    // The backup lacks member 2, so the usual limit does not apply.
    let second = coupon(&world, "second", 2);
    waits_for_the_job(&world, &second);
    world.skip(Duration::from_secs(3_600));
    world.ends(&world.insert("order"), "SENT", 1);
    wait("its wait is shown", || {
        let status = world.command(&["status"]).unwrapped();
        let parts = [
            "1 waits for the next run of a job",
            "are late",
            "one waits for the next run of the job withdrawals",
        ];
        parts.iter().all(|part| status.contains(part)) && !status.contains("scheduled")
    });
    run(&world, &JOB);
    world.ends(&second, "SKIPPED", 0);
}

#[test]
fn after_a_rebuilt_inbox_their_messages_wait_for_a_run() {
    let (world, agent) = shop();
    read(&world, [(1, "N"), (2, "Y")]);
    agent.stop();
    std::fs::remove_file(world.database("inbox")).unwrap();
    world.exits(0, &["init"]);

    let _agent = world.start();
    assert_has(
        &world.exits(0, &["adopt", "--yes"]),
        "the job withdrawals may refuse wait",
    );
    let coupons = [1, 2].map(|id| coupon(&world, &format!("coupon:{id}"), id));
    waits_for_the_job(&world, &coupons[0]);
    world.ends(&world.insert("order"), "SENT", 1);
    assert_eq!(problems(&world), "JOB_FAILED");

    run(&world, &JOB);
    world.ends(&coupons[0], "SKIPPED", 0);
    world.ends(&coupons[1], "SENT", 1);
}

#[test]
fn after_a_restore_that_loses_nothing_the_wait_has_its_usual_limit() {
    let (world, agent) = shop();
    let backup = world.path("backup").display().to_string();
    read(&world, [(1, "N")]);
    world.exits(0, &["backup", &backup]);
    agent.stop();
    world.exits(0, &["restore", &backup]);

    let _agent = world.start();
    world.exits(0, &["adopt", "--yes"]);
    let id = coupon(&world, "coupon", 2);
    waits_for_the_job(&world, &id);
    world.skip(Duration::from_secs(16 * 60));
    world.ends(&id, "SENT", 1);
}

#[test]
fn a_retired_job_without_refusals_stops_nothing_after_a_rebuild() {
    let (world, agent) = shop();
    read(&world, [(1, "N")]);
    world.exits(0, &FORGET);
    world.exits(0, &[&REMOVE[..], &["--yes"]].concat());
    // It can return as a job for which nobody refuses.
    read(&world, []);
    world.exits(0, &REMOVE);
    std::fs::remove_file(world.path("jobs/withdrawals.sql")).unwrap();
    agent.stop();
    std::fs::remove_file(world.database("inbox")).unwrap();
    world.exits(0, &["init"]);

    let _agent = world.start();
    world.exits(0, &["adopt", "--yes"]);
    world.ends(&coupon(&world, "coupon", 1), "SENT", 1);
}

#[test]
fn a_wider_scope_ends_nothing_and_asks_nobody() {
    let (world, _agent) = shop();
    read(&world, refusing(1..=60));

    write_job(&world, "withdrawals", "");
    assert_has(
        &read(&world, refusing(2..=60)),
        "59 refusals added, 1 ended",
    );
    assert_eq!((count(&world), problems(&world).as_str()), (59, ""));
    assert_eq!(
        world.rows("inbox", "SELECT count(*) FROM audit WHERE did = 'OPT_IN'"),
        "1"
    );
}

#[test]
fn a_run_that_doubles_the_refusals_ends_most_of_them_only_with_a_person() {
    for (refusers, ended) in [(31..=200, "0 ended"), (2..=200, "1 ended")] {
        let (world, _agent) = shop();
        read(&world, refusing(1..=30));
        assert_has(
            &read(&world, refusing(refusers)),
            &format!("170 refusals added, {ended}"),
        );
    }
}

#[test]
fn a_run_that_began_before_they_were_forgotten_adds_nothing() {
    let (world, _agent) = shop();
    read(&world, [(1, "N")]);

    // The client waits for its result in a pipe.
    let path = world.path("members");
    std::fs::remove_file(&path).unwrap();
    assert!(
        programs::command(programs::find("mkfifo"))
            .arg(&path)
            .status()
            .unwrap()
            .success()
    );
    let mut slow = job_command(&world, &JOB)
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    let mut result = std::fs::File::create(&path).unwrap();

    world.exits(0, &FORGET);
    writeln!(result, "phone\n{}", number(1)).unwrap();
    drop(result);
    assert!(slow.wait().unwrap().success());
    assert_eq!(count(&world), 0);
    waits_for_the_job(&world, &coupon(&world, "coupon", 2));
}

#[test]
fn a_dry_run_masks_numbers_in_the_wrong_column() {
    let (world, _agent) = shop();
    world.write("members", "phone,consent\nY,010-2000-0001\n");
    assert_has(
        &run(&world, &["withdrawals", "--dry-run"]),
        "\"010****01\" is neither",
    );
}

#[test]
fn without_its_inbox_the_list_does_not_deny_a_refusal() {
    let (world, agent) = shop();
    read(&world, [(1, "N")]);
    agent.stop();
    std::fs::remove_file(world.database("inbox")).unwrap();
    assert_ne!(world.command(&["suppress", "list", &number(1)]).code, 0);
}

#[test]
fn the_changelogs_step_before_a_downgrade_turns_the_refusals_into_opt_outs() {
    let (world, _agent) = shop();
    read(&world, [(1, "N"), (2, "Y"), (3, "N")]);

    let page = include_str!("../../../CHANGELOG.md");
    let step = page
        .lines()
        .find(|line| line.contains("FROM v_opt_out"))
        .unwrap();
    let program = world.program(&[]);
    let words = std::iter::once(program.get_program()).chain(program.get_args());
    let words = String::from_iter(words.map(|word| format!("'{}' ", word.display())));

    let mut shell = programs::command("/bin/sh");
    shell.envs(
        program
            .get_envs()
            .filter_map(|(name, value)| Some((name, value?))),
    );
    let output = shell
        .args(["-c", &step.replace("sudo onceward", &words)])
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");

    let opt_outs = world.rows("outbox", "SELECT recipient, class FROM suppress ORDER BY 1");
    assert_eq!(opt_outs, "01020000001|ADVERTISING\n01020000003|ADVERTISING");
}

#[test]
#[ignore = "a long scenario"]
fn the_flags_of_200_000_members_fit_the_units_memory() {
    let (world, agent) = shop();
    let flags = ["Y", "N", "", "", "", "", "", "", "", ""];
    let row = |id: usize| format!("0102{id:07},{}\n", flags[id % 10]);
    world.write(
        "members",
        &format!(
            "phone,consent\n{}",
            String::from_iter((0..200_000).map(row))
        ),
    );
    assert_has(&run(&world, &JOB), "180000 refusals added");
    assert_has(&run(&world, &JOB), "0 refusals added, 0 ended");

    let status = std::fs::read_to_string(format!("/proc/{}/status", agent.pid())).unwrap();
    let peak = status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:"))
        .unwrap();
    let kilobytes: u32 = peak
        .trim_matches(|c: char| !c.is_ascii_digit())
        .parse()
        .unwrap();
    assert!(kilobytes < 200 * 1024, "{kilobytes} kB");
}

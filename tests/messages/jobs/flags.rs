//! A job of opt-outs gives the same answer as the shop's flag, also through faults.

use std::time::Duration;

use super::consent::{JOB, assert_has, count, read, refused, refusing, shop, waits_for_the_job};
use super::members::{coupon, job_command, number, run, set_flags, write_job};
use super::problems;
use crate::support::{Agent, World, programs, wait};

const MINUTE: Duration = Duration::from_secs(60);

fn order(world: &World, key: &str, member: u32) -> String {
    world.insert_with(key, &[("recipient", &format!("'{}'", number(member)))])
}

fn scopes(world: &World) -> String {
    let sql = "SELECT substr(phone, -1) || ifnull(class, 'ALL') FROM v_opt_out ORDER BY 1";
    world.rows("inbox", sql).replace('\n', " ")
}

#[test]
fn an_empty_flag_refuses_only_advertising_and_narrows_no_earlier_no() {
    let (world, _agent) = shop();
    write_job(&world, "withdrawals", "");
    read(&world, [(1, "Y"), (2, "N"), (6, "")]);

    let flags = [
        (1, ""),
        (2, ""),
        (3, ""),
        (3, "Y"),
        (4, ""),
        (4, "N"),
        (6, "N"),
    ];
    assert_has(
        &read(&world, flags),
        "3 refusals added, 0 ended, 1 already known",
    );
    assert_eq!(scopes(&world), "1ADVERTISING 2ALL 4ALL 6ALL");
    world.ends(&order(&world, "order", 1), "SENT", 1);
    assert_has(
        &run(&world, &JOB),
        "0 refusals added, 0 ended, 4 already known",
    );

    read(&world, [(1, ""), (1, "Y")]);
    assert_eq!(scopes(&world), "2ALL 4ALL 6ALL");

    write_job(&world, "notices", "TRANSACTIONAL");
    set_flags(&world, [(7, "")]);
    assert_has(&run(&world, &["notices"]), "0 refusals added");
}

#[test]
fn a_refusal_is_judged_when_the_coupon_is_due_by_a_run_that_began_after_its_insert() {
    let (world, _agent) = shop();
    read(&world, (1..=4).map(|member| (member, "N")));
    world.exits(0, &["suppress", "add", &number(4), "--class=ADVERTISING"]);

    let at = (world.now_ms() + 3_600_000).to_string();
    let [agrees_later, refuses_later] = [3, 2].map(|member| {
        let recipient = format!("'{}'", number(member));
        let columns = [
            ("class", "'ADVERTISING'"),
            ("recipient", &recipient),
            ("not_before_ms", &at),
        ];
        world.insert_with(&format!("later:{member}"), &columns)
    });
    let [agrees, refuses, by_phone] =
        [1, 2, 4].map(|member| coupon(&world, &format!("now:{member}"), member));
    world.ends(&by_phone, "SKIPPED", 0);
    waits_for_the_job(&world, &refuses);
    assert_has(
        &world.command(&["show", &agrees]).unwrapped(),
        "It goes only if her flag is yes then",
    );

    read(&world, [(1, "Y")]);
    world.ends(&agrees, "SENT", 1);
    world.ends(&refuses, "SKIPPED", 0);

    read(&world, [(3, "Y")]);
    world.skip(60 * MINUTE);
    world.ends(&agrees_later, "SENT", 1);
    world.ends(&refuses_later, "SKIPPED", 0);
}

#[test]
fn a_list_sends_to_nobody_whom_its_preview_has_left_out() {
    let (world, _agent) = shop();
    write_job(&world, "withdrawals", "");
    read(&world, [(1, "N")]);
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write(
        "onceward.toml",
        &format!("{settings}payload = 'neutral'\nbody = '{{{{ text }}}}'\n"),
    );
    world.exits(0, &["reload"]);

    world.write(
        "list.csv",
        &format!("Phone\n{}\n{}\n", number(1), number(2)),
    );
    let file = world.path("list.csv").display().to_string();
    let said = world.exits(
        0,
        &[
            "send",
            &file,
            "--batch=news",
            "--text=Closed",
            "--at=2h",
            "--yes",
        ],
    );
    assert_has(&said, "1 opted out");
    wait("her row is skipped", || {
        [world.count("SKIPPED"), world.count("PENDING")] == [1, 1]
    });
}

#[test]
fn a_run_that_began_before_the_insert_does_not_decide() {
    let (world, _agent) = shop();
    read(&world, [(1, "N")]);

    // The client has read the old flag, and takes its time.
    let (began, go) = (world.path("began"), world.path("go"));
    let client = std::fs::read_to_string(world.path("bin/psql")).unwrap();
    let slow = format!(
        ": > '{}'; until [ -e '{}' ]; do /bin/sleep 0.02; done\nexec",
        began.display(),
        go.display()
    );
    std::fs::write(world.path("bin/psql"), client.replace("exec", &slow)).unwrap();
    let mut early = job_command(&world, &JOB)
        .stdout(std::process::Stdio::null())
        .spawn()
        .unwrap();
    wait("it has begun", || began.exists());
    std::thread::sleep(Duration::from_millis(50));

    let id = coupon(&world, "welcome", 1);
    waits_for_the_job(&world, &id);
    world.write("go", "");
    assert!(early.wait().unwrap().success());
    waits_for_the_job(&world, &id);

    read(&world, [(1, "Y")]);
    world.ends(&id, "SENT", 1);
}

#[test]
fn the_wait_ends_after_overdue_at_a_deadline_and_with_the_job() {
    let (world, agent) = shop();
    read(&world, [(1, "N")]);
    let deadline = (world.now_ms() + 5 * 60_000).to_string();
    let recipient = format!("'{}'", number(1));
    let columns = [
        ("class", "'ADVERTISING'"),
        ("recipient", &recipient),
        ("expires_at_ms", &deadline),
    ];
    let pressing = world.insert_with("pressing", &columns);
    let patient = coupon(&world, "patient", 1);
    waits_for_the_job(&world, &patient);
    world.skip(6 * MINUTE);
    world.ends(&pressing, "SKIPPED", 0);

    // The time counts anew from a start.
    agent.stop();
    world.skip(60 * MINUTE);
    let _agent = world.start();
    world.ends(&order(&world, "first", 2), "SENT", 1);
    world.skip(14 * MINUTE);
    world.ends(&order(&world, "second", 2), "SENT", 1);
    waits_for_the_job(&world, &patient);
    world.skip(2 * MINUTE);
    world.ends(&patient, "SKIPPED", 0);

    let last = coupon(&world, "last", 1);
    waits_for_the_job(&world, &last);
    world.exits(0, &["source", "remove", "--job", "withdrawals"]);
    world.ends(&last, "SKIPPED", 0);
}

#[test]
fn a_drive_for_sign_ups_keeps_its_coupons_until_a_person_confirms_and_is_not_late() {
    let (world, _agent) = shop();
    read(&world, (1..=61).map(|member| (member, "")));
    let [agrees, refuses] =
        [1, 61].map(|member| coupon(&world, &format!("coupon:{member}"), member));
    waits_for_the_job(&world, &refuses);
    assert_has(
        &read(&world, (1..=60).map(|member| (member, "Y"))),
        "would end 60",
    );

    world.skip(120 * MINUTE);
    run(&world, &JOB);
    world.ends(&order(&world, "order", 1), "SENT", 1);
    waits_for_the_job(&world, &refuses);
    assert!(!world.command(&["status"]).unwrapped().contains("late"));

    run(&world, &["withdrawals", "--yes"]);
    world.ends(&agrees, "SENT", 1);
    world.ends(&refuses, "SKIPPED", 0);
}

/// Runs the job with an agent that dies after the first thousand refusals.
fn kill_a_run(world: &World, agent: Agent) -> Agent {
    agent.stop();
    let mut agent = world.start_with(&[("KILL_AT", "job-after-refusals")]);
    assert!(!job_command(world, &JOB).output().unwrap().status.success());
    agent.wait_for_end();
    world.start()
}

#[test]
fn an_inverted_run_that_is_killed_lets_the_next_end_nothing() {
    let (world, agent) = shop();
    read(&world, refusing(1..=40));
    set_flags(
        &world,
        (1..=1_500).map(|member| (member, if member <= 40 { "Y" } else { "N" })),
    );

    let _agent = kill_a_run(&world, agent);
    assert_has(&run(&world, &JOB), "460 refusals added, 0 ended");
    assert_eq!(problems(&world), "JOB_REFUSALS_KEPT JOB_REFUSALS_DOUBLED");
}

#[test]
fn after_a_first_run_that_is_killed_advertising_waits_and_the_next_is_the_first() {
    let (world, agent) = shop();
    set_flags(&world, (1..=2_500).map(|member| (member, "N")));

    let _agent = kill_a_run(&world, agent);
    let id = coupon(&world, "coupon", 2_500);
    waits_for_the_job(&world, &id);
    run(&world, &JOB);
    world.ends(&id, "SKIPPED", 0);
    assert_eq!((count(&world), problems(&world).as_str()), (2_500, ""));
}

#[test]
fn a_yes_ends_a_refusal_that_was_read_under_a_wrong_region() {
    let (world, agent) = shop();
    let members = |first: &str| {
        world.write(
            "members",
            &format!("phone,consent\n720-555-0100,{first}\n720-555-0101,N\n"),
        )
    };
    members("N");
    run(&world, &JOB);
    agent.stop();

    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let corrected = "[agent]\nregion = 'US'\ntimezone = 'America/Denver'\n";
    world.write("onceward.toml", &settings.replace("[agent]\n", corrected));
    let _agent = world.start();
    assert_has(&run(&world, &JOB), "2 refusals added, 0 ended");
    members("Y");
    assert_has(&run(&world, &JOB), "1 ended");

    let blocked = "SELECT DISTINCT substr(phone, -4) FROM v_opt_out";
    assert_eq!(world.rows("inbox", blocked), "0101");
}

/// Restores a backup on an empty disk, and returns what `adopt` says.
fn lose_the_disk(world: &World, agent: Agent) -> (Agent, String) {
    agent.stop();
    world.lose_disk();
    world.exits(0, &["restore", &world.path("backup").display().to_string()]);
    let agent = world.start();

    // The timer fires before the shop's database is back.
    let failing = job_command(world, &JOB).env("PATH", "/nowhere").output();
    assert!(!failing.unwrap().status.success());
    (agent, world.exits(0, &["adopt", "--yes"]))
}

fn back_up(world: &World) {
    world.exits(0, &["backup", &world.path("backup").display().to_string()]);
}

#[test]
fn after_a_loss_messages_wait_for_a_job_that_had_no_refusal_or_is_newer_or_wider() {
    for before_backup in [None, Some("Y"), Some("N")] {
        let (world, agent) = shop();
        if let Some(flag) = before_backup {
            read(&world, [(2, flag)]);
        }
        back_up(&world);
        write_job(&world, "withdrawals", "");
        read(&world, [(1, "N")]);

        let (_agent, said) = lose_the_disk(&world, agent);
        assert_has(&said, "the job withdrawals may refuse wait");
        let notice = order(&world, "notice", 1);
        waits_for_the_job(&world, &notice);
        world.skip(60 * MINUTE);
        run(&world, &JOB);
        world.ends(&notice, "SKIPPED", 0);
    }
}

#[test]
fn a_known_job_without_a_file_is_awaited_in_its_scope_and_may_still_have_no_refuser() {
    let (world, agent) = shop();
    read(&world, []);
    back_up(&world);
    std::fs::remove_file(world.path("jobs/withdrawals.sql")).unwrap();

    let (_agent, _) = lose_the_disk(&world, agent);
    let id = coupon(&world, "coupon", 1);
    waits_for_the_job(&world, &id);
    world.skip(60 * MINUTE);
    world.ends(&order(&world, "order", 1), "SENT", 1);
    assert_eq!(world.status(&id), "PENDING");

    write_job(&world, "withdrawals", "ADVERTISING");
    run(&world, &JOB);
    world.ends(&id, "SENT", 1);
}

#[test]
fn a_restore_that_loses_nothing_does_not_wait_for_a_file_that_has_never_run() {
    let (world, agent) = shop();
    back_up(&world);
    agent.stop();
    world.exits(0, &["restore", &world.path("backup").display().to_string()]);

    let _agent = world.start();
    world.exits(0, &["adopt", "--yes"]);
    world.ends(&coupon(&world, "coupon", 1), "SENT", 1);
}

#[test]
fn a_run_names_once_whom_only_its_ordinary_opt_outs_block_and_its_command_lifts_those() {
    let (world, _agent) = shop();
    let opt_out = |member, class: &str, note: &str| {
        world.exits(
            0,
            &[
                "suppress",
                "add",
                &number(member),
                "--class",
                class,
                "--note",
                note,
            ],
        );
    };
    for member in 1..=3 {
        opt_out(member, "ADVERTISING", "job:withdrawals");
    }
    opt_out(3, "", "she has called");
    opt_out(4, "ADVERTISING", "she has called");

    let said = read(&world, [(1, "Y"), (2, "N"), (3, "Y"), (4, "Y")]);
    assert_has(&said, "still block them: 010****01. ");
    assert!(!said.contains(&number(1)), "{said}");
    assert_eq!(problems(&world), "INPUT_UNUSED");
    assert_eq!(run(&world, &JOB).lines().count(), 1);

    let said = run(&world, &["withdrawals", "--dry-run"]);
    let command = said.lines().find(|line| line.contains("xargs")).unwrap();
    let program = world.program(&[]);
    let words = std::iter::once(program.get_program()).chain(program.get_args());
    let words = String::from_iter(words.map(|word| format!("'{}' ", word.display())));
    let output = programs::command("/bin/sh")
        .envs(
            program
                .get_envs()
                .filter_map(|(name, value)| Some((name, value?))),
        )
        .args(["-c", &command.replace("sudo onceward", &words)])
        .output()
        .unwrap();
    assert_has(
        &String::from_utf8_lossy(&output.stdout),
        "1 opt-out removed",
    );

    let id = coupon(&world, "coupon", 1);
    waits_for_the_job(&world, &id);
    run(&world, &JOB);
    world.ends(&id, "SENT", 1);
    assert_eq!(
        (refused(&world).as_str(), problems(&world).as_str()),
        ("2", "")
    );
}

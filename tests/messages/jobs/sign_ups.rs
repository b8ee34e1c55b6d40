//! An advertisement waits for a run that began after its ingest, because its customer may be new.

use std::time::Duration;

use super::consent::{JOB, assert_has, read, shop, waits_for_the_job};
use super::members::{coupon, job_command, number, run, write_job};
use super::problems;
use crate::support::{Agent, World, wait};

const MINUTE: Duration = Duration::from_secs(60);

fn advertise(world: &World, key: &str, member: u32, column: &str, in_minutes: i64) -> String {
    let columns = [
        ("class", "'ADVERTISING'"),
        ("recipient", &format!("'{}'", number(member))),
        ("created_at_ms", &world.now_ms().to_string()),
        (column, &(world.now_ms() + in_minutes * 60_000).to_string()),
    ];
    world.insert_with(key, &columns)
}

/// An order goes, and the advertisement still waits.
#[track_caller]
fn still_waits(world: &World, id: &str) {
    let order = world.insert(&format!("order:{}", world.now_ms()));
    world.ends(&order, "SENT", 1);
    waits_for_the_job(world, id);
    assert_eq!(world.status(id), "PENDING");
}

fn edit_job(world: &World, old: &str, new: &str) {
    let file = std::fs::read_to_string(world.path("jobs/withdrawals.sql")).unwrap();
    world.write("jobs/withdrawals.sql", &file.replace(old, new));
}

#[test]
fn only_a_new_member_who_agrees_gets_the_welcome_coupon() {
    let (world, _agent) = shop();
    read(&world, [(9, "Y")]);

    let [agrees, refuses, silent, stranger] =
        [1, 2, 3, 4].map(|member| coupon(&world, &format!("welcome:{member}"), member));
    still_waits(&world, &stranger);
    assert_has(
        &world.command(&["show", &agrees]).unwrapped(),
        "the job withdrawals has not read this customer's flag",
    );

    read(&world, [(1, "Y"), (2, "N"), (3, "")]);
    world.ends(&agrees, "SENT", 1);
    world.ends(&refuses, "SKIPPED", 0);
    world.ends(&silent, "SKIPPED", 0);
    world.ends(&stranger, "SENT", 1);
}

#[test]
fn a_scheduled_coupon_goes_at_its_time_if_a_run_has_followed_its_ingest() {
    let (world, _agent) = shop();
    read(&world, [(1, "Y")]);
    let id = advertise(&world, "later", 1, "not_before_ms", 5);
    wait("it is ingested", || world.count("PENDING") == 1);
    world.skip(MINUTE);
    run(&world, &JOB);

    world.skip(5 * MINUTE);
    world.ends(&id, "SENT", 1);
}

#[test]
fn the_last_run_decides_after_overdue_and_before_a_deadline() {
    let (world, _agent) = shop();
    read(&world, [(1, "Y")]);
    let pressing = advertise(&world, "pressing", 1, "expires_at_ms", 10);
    let patient = coupon(&world, "patient", 2);
    waits_for_the_job(&world, &patient);

    // A run that fails decides nothing.
    let failing = job_command(&world, &JOB).env("PATH", "/nowhere").output();
    assert!(!failing.unwrap().status.success());
    world.skip(4 * MINUTE);
    still_waits(&world, &pressing);

    world.skip(2 * MINUTE);
    world.ends(&pressing, "SENT", 1);
    world.skip(8 * MINUTE);
    still_waits(&world, &patient);
    world.skip(2 * MINUTE);
    world.ends(&patient, "SENT", 1);
}

#[test]
fn a_coupon_whose_deadline_passes_in_a_pause_expires_and_is_not_called_refused() {
    let (world, _agent) = shop();
    read(&world, [(1, "Y")]);
    let id = advertise(&world, "pressing", 1, "expires_at_ms", 10);
    waits_for_the_job(&world, &id);

    world.exits(0, &["pause"]);
    world.skip(11 * MINUTE);
    world.ends(&id, "EXPIRED", 0);
}

#[test]
fn the_wait_for_a_daily_job_outlasts_the_evening_and_is_not_late() {
    let (world, _agent) = shop();
    edit_job(&world, "[opt_outs]", "overdue = '26h'\n[opt_outs]");
    world.skip(10 * 60 * MINUTE);
    read(&world, [(9, "Y")]);
    let agrees = advertise(&world, "agrees", 1, "expires_at_ms", 30 * 24 * 60);
    let refuses = coupon(&world, "refuses", 2);
    waits_for_the_job(&world, &refuses);

    world.skip(35 * MINUTE);
    still_waits(&world, &agrees);
    assert!(!problems(&world).contains("LATE"));
    world.skip(6 * 60 * MINUTE);
    read(&world, [(1, "Y"), (2, "N")]);

    world.skip(6 * 60 * MINUTE);
    world.ends(&agrees, "SENT", 1);
    world.ends(&refuses, "SKIPPED", 0);
}

#[test]
fn nothing_outside_the_jobs_scope_waits_and_nothing_but_advertising() {
    let (world, _agent) = shop();
    write_job(&world, "withdrawals", "");
    read(&world, [(1, "Y")]);
    still_waits(&world, &coupon(&world, "first", 1));

    write_job(&world, "withdrawals", "TRANSACTIONAL");
    run(&world, &JOB);
    world.ends(&coupon(&world, "second", 1), "SENT", 1);
}

/// Returns the path of a list with the members 1 and 2.
fn shop_with_list() -> (World, Agent, String) {
    let (world, agent) = shop();
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let more = "payload = 'neutral'\nbody = '{{ text }}'\naccepted = { status = [200] }\nadvertising = { name = 'Shop', opt_out_number = '080-123-4567' }";
    world.write("onceward.toml", &format!("{settings}{more}\n"));
    world.exits(0, &["reload"]);
    read(&world, [(9, "Y")]);

    world.write(
        "list.csv",
        &format!("Phone\n{}\n{}\n", number(1), number(2)),
    );
    let file = world.path("list.csv").display().to_string();
    (world, agent, file)
}

const SALE: [&str; 5] = [
    "send",
    "--batch=sale",
    "--text=Sale",
    "--advertising",
    "--yes",
];

#[test]
fn a_list_that_a_person_uploads_does_not_wait() {
    let (world, _agent, file) = shop_with_list();
    world.exits(0, &[&SALE[..], &[&file]].concat());
    wait("both go", || world.count("SENT") == 2);
}

#[test]
fn a_jobs_list_waits_even_while_its_first_run_lasts() {
    let (world, agent, file) = shop_with_list();
    agent.stop();
    let gate = format!("job-before-record:{}", world.path("go").display());
    world.write("go", "");
    let _agent = world.start_with(&[("WAIT_AT", &gate)]);
    run(&world, &JOB);
    std::fs::remove_file(world.path("go")).unwrap();

    let job = ["--job=weekly", "--overdue=15m", "--", "/bin/cat", &file];
    let mut upload = world.spawn(world.program(&[&SALE[..], &job].concat()));
    let waiting = "SELECT count(*) FROM inbox WHERE reason GLOB 'JOB_WAIT:*'";
    wait("both wait", || world.ask("inbox", waiting) == Some(2));
    world.write("go", "");
    assert!(upload.wait_for_end().success());

    read(&world, [(1, "Y"), (2, "N")]);
    wait("one goes", || {
        [world.count("SENT"), world.count("SKIPPED")] == [1, 1]
    });
}

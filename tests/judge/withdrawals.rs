//! Members withdraw their consent in the shop's database, which a job reads. That meets a pause, a
//! kill, a restore, a lifted opt-out, an erasure and a long outage.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

use crate::support::{World, wait};

const JOB: &str =
    "/*\ntype = 'postgresql'\ndatabase = 'shop'\n[opt_outs]\nclass = 'ADVERTISING'\n*/ SELECT 1";

/// Runs the job, whose client prints the members with these numbers.
fn run_job(world: &World, members: &[u32]) {
    let rows = String::from_iter(members.iter().map(|id| format!("0102000000{id}\n")));
    world.write("members", &format!("phone\n{rows}"));

    let mut job = world.program(&["job", "withdrawals"]);
    let output = job.env("PATH", world.path("bin")).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

#[test]
fn no_member_who_has_withdrawn_gets_a_coupon() {
    let world = World::new();
    for folder in ["bin", "jobs"] {
        std::fs::create_dir(world.path(folder)).unwrap();
    }
    world.write("jobs/withdrawals.sql", JOB);
    let client = format!(
        "#!/bin/sh\nexec /bin/cat '{}'",
        world.path("members").display()
    );
    world.write("bin/psql", &client);
    std::fs::set_permissions(world.path("bin/psql"), Permissions::from_mode(0o755)).unwrap();
    let backup = world.path("backup").display().to_string();
    world.set_time_of_day(10);

    let agent = world.start();
    world.exits(0, &["pause"]);
    run_job(&world, &[1]);
    world.exits(0, &["resume"]);
    world.exits(0, &["backup", &backup]);
    run_job(&world, &[1, 2]);
    agent.kill();

    // The backup lacks member 2, and the job runs before `adopt`.
    world.lose_disk();
    world.exits(0, &["restore", &backup]);
    let agent = world.start();
    run_job(&world, &[1, 2]);
    world.exits(0, &["adopt", "--yes"]);

    // Somebody lifts an opt-out that the shop still has, and hears that it will return.
    let lift = ["suppress", "remove", "01020000002", "--class=ADVERTISING"];
    assert!(world.exits(0, &lift).contains("The job withdrawals"));
    run_job(&world, &[1, 2]);

    world.exits(0, &["erase", "--to=01020000001", "--yes"]);
    let stored = || world.rows("outbox", "SELECT recipient FROM suppress ORDER BY id");
    let after_erasure = stored();
    run_job(&world, &[1, 2]);
    assert_eq!(stored(), after_erasure);
    agent.stop();

    // Member 3 withdraws during the outage.
    world.skip(Duration::from_secs(9 * 86_400));
    let coupons = [1, 2, 3, 4].map(|id| {
        let number = format!("'0102000000{id}'");
        let columns = [
            ("class", "'ADVERTISING'"),
            ("recipient", &number),
            ("created_at_ms", &world.now_ms().to_string()),
        ];
        world.insert_with(&format!("coupon:{id}"), &columns)
    });
    let _agent = world.start();
    let waiting =
        "SELECT count(*) FROM inbox WHERE status = 'PENDING' AND reason GLOB '*first run*'";
    wait("two coupons wait for the job", || {
        world.ask("inbox", waiting) == Some(2)
    });

    run_job(&world, &[1, 2, 3]);
    for id in &coupons[..3] {
        world.ends(id, "SKIPPED", 0);
    }
    world.ends(&coupons[3], "SENT", 1);
}

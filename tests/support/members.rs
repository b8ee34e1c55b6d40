//! The job of opt-outs `withdrawals`, whose client only prints a file.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use crate::support::World;

pub fn number(member: u32) -> String {
    format!("0102000{member:04}")
}

pub fn write_job(world: &World, name: &str, class: &str) {
    for folder in ["bin", "jobs"] {
        std::fs::create_dir_all(world.path(folder)).unwrap();
    }
    let file = format!(
        "/*\ntype = 'postgresql'\ndatabase = 'shop'\n[opt_outs]\nclass = '{class}'\n*/ SELECT 1"
    );
    world.write(&format!("jobs/{name}.sql"), &file);

    let client = format!(
        "#!/bin/sh\nexec /bin/cat '{}'",
        world.path("members").display()
    );
    world.write("bin/psql", &client);
    std::fs::set_permissions(world.path("bin/psql"), Permissions::from_mode(0o755)).unwrap();
}

/// Sets what the query returns.
pub fn set_flags<'a>(world: &World, flags: impl IntoIterator<Item = (u32, &'a str)>) {
    let row = |(member, flag)| format!("{},{flag}\n", number(member));
    let rows = String::from_iter(flags.into_iter().map(row));
    world.write("members", &format!("phone,consent\n{rows}"));
}

pub fn job_command(world: &World, arguments: &[&str]) -> Command {
    let mut job = world.program(&[&["job"], arguments].concat());
    job.env("PATH", world.path("bin"));
    job
}

/// Runs a job, which must succeed, and returns what it has printed.
#[track_caller]
pub fn run(world: &World, arguments: &[&str]) -> String {
    let output = job_command(world, arguments).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

/// Queues an advertisement, and returns its id.
pub fn coupon(world: &World, key: &str, member: u32) -> String {
    let columns = [
        ("class", "'ADVERTISING'"),
        ("recipient", &format!("'{}'", number(member))),
        ("payload", &format!(r#"'{{"text": "{key}"}}'"#)),
        ("created_at_ms", &world.now_ms().to_string()),
    ];
    world.insert_with(key, &columns)
}

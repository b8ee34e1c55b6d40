//! A person wants a message sent again while its delivery report is waiting at the vendor.

use crate::support::World;
use crate::support::run;

/// A message at a vendor with reports. It is sent while polling is off, so its report waits.
fn world_and_message() -> (World, String) {
    let world = World::with(&settings("'off'"));
    let payload = r#"'{"type":"sms","content":{"sms":{"message":"hello"}}}'"#;
    let id = world.insert_with("order", &[("destination", "'biz'"), ("payload", payload)]);
    (world, id)
}

fn settings(reports: &str) -> String {
    format!(
        "[[destination]]\nname = 'biz'\ntype = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'branch'\n
         password = 'file:password'\nfrom = '0212345678'\nreports = {reports}"
    )
}

#[test]
fn settle_not_sent_fetches_reports_first() {
    for is_running in [false, true] {
        let (world, id) = world_and_message();
        world.faults(&["reset", "path=/v1/result,status=500"]);
        let agent = world.start();
        world.ends(&id, "ERROR", 1);
        agent.stop();
        world.configure(&settings("{ poll = '10m' }"));
        let _agent = is_running.then(|| world.start());
        world.outwait_requests();
        let settle = || {
            world
                .command(&["settle", &id, "--not-sent", "--note", "asked"])
                .code
        };
        assert_eq!((settle(), world.status(&id).as_str()), (1, "ERROR"));
        world.faults(&[]);
        assert_eq!(settle(), 1);
        world.ends(&id, "SENT", 1);
    }
}

#[test]
fn release_after_a_restore_fetches_reports_first() {
    let (world, id) = world_and_message();
    let backup = world.path("backup").display().to_string();
    run(&world, &["backup", &backup]);
    let agent = world.start();
    world.ends(&id, "SENT", 1);
    agent.stop();
    world.configure(&settings("{ poll = '10m' }"));
    run(&world, &["restore", &backup]);
    run(&world, &["adopt"]);
    assert_eq!(
        (
            world.command(&["release", &id]).code,
            world.status(&id).as_str()
        ),
        (1, "SENT")
    );
}

#[test]
fn any_report_rules_out_a_resend_even_after_the_destination_is_renamed() {
    let (world, id) = world_and_message();
    world.faults(&["reset,report=7305"]); // delivery uncertain
    let agent = world.start();
    world.ends(&id, "ERROR", 1);
    agent.stop();
    world.configure(&settings("{ poll = '10m' }").replace("'biz'", "'renamed'"));
    assert_eq!(
        world
            .command(&["settle", &id, "--not-sent", "--note", "asked"])
            .code,
        1
    );
    world.ends(&id, "SENT", 1);
}

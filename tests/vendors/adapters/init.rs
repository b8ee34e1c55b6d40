//! `init --vendor`.

use super::*;

#[test]
fn the_written_settings_send_through_the_sandbox() {
    for_each(&ALL, |vendor| {
        let world = World::new();
        let init = || world.command(&["init", "--vendor", vendor.name]).code;
        assert_ne!(init(), 0, "the existing settings are for another vendor");
        std::fs::remove_file(world.path("onceward.toml")).expect("removed");
        assert_eq!([init(), init()], [0, 0]);
        edit_settings(
            &world,
            "127.0.0.1:7790",
            &world.vendor.address().to_string(),
        );
        if vendor == TWILIO {
            world.exits(78, &["run"]);
            edit_settings(&world, "#region = \"US\"", "region = \"KR\"");
        }

        let id = insert(&world, "01000000001", &text());
        let _agent = world.start();
        wait("it is sent", || world.status(&id) == "SENT");
    });
}

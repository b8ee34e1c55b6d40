//! A server without settings is told of the restore, although it has no `restic.env`.

use std::fs;

use super::{has, lacks};
use crate::support::World;

const RESTORE: [&str; 2] = ["restic.env back", "onceward restore --offsite"];

#[test]
fn the_error_for_missing_settings_names_the_restore() {
    let world = World::new();
    fs::remove_file(world.path("onceward.toml")).unwrap();

    for command in [&["status"][..], &["check"], &["run"], &["restore", "any"]] {
        has(&world.exits(66, command), &RESTORE);
    }
}

#[test]
fn init_names_the_restore_if_it_writes_settings_beside_used_databases() {
    let init_without_settings = |world: &World| {
        fs::remove_file(world.path("onceward.toml")).unwrap();
        world.exits(0, &["init"])
    };
    lacks(&init_without_settings(&World::new()), "restore");

    let with_message = World::new();
    with_message.insert("order");
    let with_opt_out = World::new();
    with_opt_out.exits(0, &["suppress", "add", "010-0000-2001"]);

    for world in [with_message, with_opt_out] {
        lacks(&world.exits(0, &["init"]), "restore");

        let said = init_without_settings(&world);
        has(&said, &RESTORE);
        let samples = ["onceward.toml", "bizppurio.password"].map(|name| world.path(name));
        let delete = format!("created: {} {}", samples[0].display(), samples[1].display());
        has(&said, &[&delete]);
    }
}

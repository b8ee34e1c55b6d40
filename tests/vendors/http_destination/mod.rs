//! `type = "http"` from outside: authentication, secrets, the shipped settings and delivery
//! reports.
//!
//! The authentication methods are checked against the Python packages `oauthlib`,
//! `standardwebhooks` and Naver's `ncloud-server`.

mod auth;
mod presets;
mod receiver;
mod reports;
mod settings;

use std::os::unix::fs::PermissionsExt;

use crate::support::{World, wait};

const SECRET: &str = "hunter2&+:=";
const SIGNING_SECRET: &str = "whsec_dGVzdC1zZWNyZXQtdGVzdC1zZWNyZXQh";

/// A world whose destination `gateway` has this URL and these settings.
fn world_for(url: &str, settings: &str) -> World {
    let world = World::new();
    for name in ["key", "sens.secret", "aligo.key"] {
        write_secret(&world, name, SECRET);
    }
    write_secret(&world, "signing", SIGNING_SECRET);
    world.configure(settings);
    edit_settings(
        &world,
        &format!("http://{}/send", world.vendor.address()),
        url,
    );
    world
}

fn edit_settings(world: &World, from: &str, to: &str) {
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    assert!(settings.contains(from), "{from}");
    world.write("onceward.toml", &settings.replace(from, to));
}

fn write_secret(world: &World, name: &str, secret: &str) {
    world.write(name, secret);
    std::fs::set_permissions(world.path(name), PermissionsExt::from_mode(0o600)).unwrap();
}

#[track_caller]
fn wait_for_status(world: &World, id: &str, status: &str) {
    wait(&format!("{id} is {status}"), || world.status(id) == status);
}

#[track_caller]
fn wait_until_denied(world: &World) {
    let denied =
        "SELECT count(*) FROM destination WHERE state = 'CLOSED' AND reason LIKE 'ACCESS_DENIED%'";
    wait("the destination is denied", || {
        world.ask("inbox", denied) == Some(1)
    });
}

fn column(world: &World, id: &str, name: &str) -> String {
    world
        .ask(
            "inbox",
            &format!("SELECT coalesce({name}, '') || '' FROM inbox WHERE message_id = '{id}'"),
        )
        .unwrap()
}

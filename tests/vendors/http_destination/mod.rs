//! `type = "http"` from outside: templates, authentication, rules, the shipped settings, delivery
//! reports, and what `check` and a dry run show.
//!
//! The authentication methods are checked against the Python packages `oauthlib`,
//! `standardwebhooks` and Naver's `ncloud-server`.

mod auth;
mod bodies;
mod certificates;
mod early_reports;
mod links;
mod login;
pub(crate) mod lookups;
mod mistakes;
mod nginx;
pub(crate) mod non_answers;
mod other_values;
mod presets;
mod ready_settings;
mod ready_troubles;
mod receiver;
mod recipes;
mod refusals;
mod reports;
mod rules;
mod settings;
mod showing;
mod signing;
mod stale_tokens;
mod templates;
mod warnings;

use std::os::unix::fs::PermissionsExt;

use crate::support::{World, programs, wait};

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

/// Inserts a message with this payload.
fn insert_json(world: &World, key: &str, payload: &serde_json::Value) -> String {
    let sql = format!("'{}'", payload.to_string().replace('\'', "''"));
    world.insert_with(key, &[("payload", &sql)])
}

/// Waits until the destination is closed, and returns the reason.
#[track_caller]
fn wait_until_closed(world: &World) -> String {
    let reason = || {
        world.ask(
            "inbox",
            "SELECT reason FROM destination WHERE state = 'CLOSED'",
        )
    };
    let mut found: Option<String> = None;
    wait("the destination is closed", || {
        found = reason();
        found.is_some()
    });
    found.unwrap()
}

/// Runs the calling test again in network and mount namespaces of its own, which have only
/// loopback. Returns true in there.
fn is_isolated() -> bool {
    const MARK: &str = "TEST_IS_ISOLATED";
    if std::env::var_os(MARK).is_some() {
        return true;
    }

    let thread = std::thread::current();
    let output = programs::command("unshare")
        .args(["--map-root-user", "--net", "--mount", "sh", "-ec"])
        .arg("ip link set lo up; exec \"$0\" \"$@\"")
        .arg(std::env::current_exe().unwrap())
        .args(["--include-ignored", "--exact", thread.name().unwrap()])
        .env(MARK, "1")
        .output()
        .expect("unshare is installed");

    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(said.contains("test result: ok. 1 passed"), "{said}");
    false
}

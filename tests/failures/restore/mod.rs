//! Restores and moves on the real program, and the events, holds and doubts that must survive them.

mod both_sources;
mod declared;
mod doubt;
mod events;
mod merge;
mod moving;
mod outboxes;
mod question;
mod replica;

use rusqlite::Connection;

use crate::support::{World, rows_as_text, wait};

const LOOKUP: &str =
    "lookup = { url = 'http://VENDOR/messages/{message_id}', accepted = { status = [200] } }";
const SOLAPI: &str = "[[destination]]\nname = 'sol'\ntype = 'solapi'\nurl = 'http://VENDOR'\napi_key = 'K'\napi_secret = 'file:password'
                      from = '0212345678'\nrate = ''\nreports = { poll = '1s' }";
const BIZPPURIO: &str =
    "[[destination]]\nname = 'biz'\ntype = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'branch'\nrate = ''
                         password = 'file:password'\nfrom = '0212345678'\nreports = { poll = '1s' }";

fn path(world: &World, name: &str) -> String {
    world.path(name).display().to_string()
}

fn back_up(world: &World) {
    world.exits(0, &["backup", &path(world, "backup")]);
}

fn restore(world: &World) -> String {
    world.exits(0, &["restore", &path(world, "backup")])
}

/// Restores the backup after a dead disk. Returns what `adopt` says.
fn recover(world: &World) -> String {
    world.lose_disk();
    restore(world);
    world.exits(0, &["adopt"])
}

fn text_to(world: &World, destination: &str, key: &str, text: &str) -> String {
    world.insert_with(
        key,
        &[
            ("destination", &format!("'{destination}'")),
            ("payload", &format!(r#"'{{"text":"{text}"}}'"#)),
        ],
    )
}

fn in_nine_days(world: &World, key: &str) -> String {
    world.insert_with(
        key,
        &[(
            "not_before_ms",
            &(world.now_ms() + 9 * 86_400_000).to_string(),
        )],
    )
}

/// Registers `shop.db` as a source.
fn shop(world: &World) -> Connection {
    let shop = Connection::open(world.path("shop.db")).expect("opened");
    shop.execute_batch("PRAGMA busy_timeout = 60000; CREATE TABLE sale (id INTEGER PRIMARY KEY)")
        .expect("created");
    world.exits(0, &["source", "add", "shop", &path(world, "shop.db")]);
    shop
}

/// The key is the message id, too.
fn sell(shop: &Connection, key: &str) {
    let sql = "INSERT INTO outbox (dedup_key, message_id, kind, recipient, payload) VALUES (?1, ?1, 'K', '01000000001', '{}')";
    shop.execute(sql, [key]).expect("inserted");
}

fn inbox(world: &World, sql: &str) -> String {
    rows_as_text(&world.open("inbox"), sql).expect("valid SQL")
}

/// The status and the reason, such as `HELD|HOLD: wrong price`.
fn state(world: &World, id: &str) -> String {
    inbox(
        world,
        &format!("SELECT status, reason FROM inbox WHERE message_id = '{id}'"),
    )
}

/// The id of the message whose key matches a pattern, once there is one.
fn id_of(world: &World, pattern: &str) -> String {
    let find = || {
        inbox(
            world,
            &format!(
                "SELECT message_id FROM inbox WHERE dedup_key GLOB '{pattern}' ORDER BY id LIMIT 1"
            ),
        )
    };
    wait(pattern, || !find().is_empty());
    find()
}

#[track_caller]
fn has(text: &str, part: &str) {
    assert!(text.contains(part), "{part:?} is not in: {text}");
}

//! An idle relay makes one round for each poll, whatever its own reads do to the application's
//! folder.

use std::mem::MaybeUninit;
use std::time::{Duration, Instant};

use rusqlite::Connection;
use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};

use crate::support::{SOON, World, side_by_side, wait};

const POLL: Duration = Duration::from_millis(200);
/// A round can open the file more than once, and the start causes a few more rounds.
const OPENS_PER_POLL_MAX: u128 = 4;
const OPENS_AT_START_MAX: u128 = 40;

fn run_as_application(world: &World, sql: &str) {
    let shop = Connection::open(world.path("app/shop.db")).unwrap();
    shop.busy_timeout(SOON).unwrap();
    shop.execute_batch(sql).unwrap();
}

/// Each round opens the application's file, which counts the rounds from outside. Returns the
/// count, and the time that it took.
fn count_opens(world: &World) -> (u128, Duration) {
    let events = inotify::init(CreateFlags::NONBLOCK).unwrap();
    // The closes keep the kernel from merging the opens.
    inotify::add_watch(
        &events,
        world.path("app/shop.db"),
        WatchFlags::OPEN | WatchFlags::CLOSE,
    )
    .unwrap();
    let mut buffer = [MaybeUninit::uninit(); 4096];
    let mut reader = inotify::Reader::new(&events, &mut buffer);

    let begun = Instant::now();
    let mut opens = 0;
    wait("the relay polls", || {
        while let Ok(event) = reader.next() {
            opens += u128::from(event.events().contains(ReadFlags::OPEN));
        }
        opens >= 3 && begun.elapsed() >= 15 * POLL
    });
    (opens, begun.elapsed())
}

#[test]
fn a_source_that_no_program_keeps_open_is_only_polled() {
    side_by_side(
        [
            ("WAL", "outbox"),
            ("DELETE", "outbox"),
            ("WAL", "onceward_log"),
        ],
        |(mode, table)| {
            let world = World::with(&format!("[relay]\npoll = '{}ms'", POLL.as_millis()));
            std::fs::create_dir(world.path("app")).unwrap();
            let schema = match table {
                "outbox" => "CREATE TABLE orders (id)".to_owned(),
                _ => world.exits(0, &["schema", "--follow"]),
            };
            run_as_application(&world, &format!("PRAGMA journal_mode = {mode}; {schema}"));

            let file = world.path("app/shop.db").display().to_string();
            let follow: &[&str] = if table == "outbox" {
                &[]
            } else {
                &["--follow"]
            };
            world.exits(0, &[&["source", "add", "shop", &file], follow].concat());
            let _agent = world.start();

            let (opens, time) = count_opens(&world);
            let polls = time.as_millis() / POLL.as_millis();
            assert!(
                opens <= OPENS_AT_START_MAX + OPENS_PER_POLL_MAX * polls,
                "{mode}, {table}: {opens} opens in {time:?}"
            );

            let columns = "dedup_key, kind, recipient, payload";
            run_as_application(
                &world,
                &format!(
                    "INSERT INTO {table} ({columns}) VALUES ('a', 'K', '01000000001', '{{}}')"
                ),
            );
            wait("it is sent", || world.count("SENT") == 1);
        },
    );
}

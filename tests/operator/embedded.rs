//! The agent inside this process.

use onceward::internal::config::Settings;
use onceward::internal::service::Agent;
use onceward::{Embedded, Kind, NewMessage, Put};
use serde_json::json;

use crate::support::{World, manual, wait, wait_limit};

/// The child processes of other tests share our locks for a moment.
fn once_unlocked<T, E: ToString>(start: impl Fn() -> Result<T, E>) -> T {
    let mut started = None;
    wait("it starts", || {
        started = start()
            .inspect_err(|error| println!("{}", error.to_string()))
            .ok();
        started.is_some()
    });
    started.unwrap()
}

#[test]
fn a_dropped_agent_finishes_its_request_and_starts_no_other() {
    let world = World::new();
    world.faults(&["delay=500ms"]);
    let first = world.insert("first");
    let agent = Agent::start(
        &Settings::load_with_secrets(&world.path("onceward.toml")).unwrap(),
        true,
    )
    .unwrap();
    let dispatcher = agent.dispatcher().clone();
    assert!(world.vendor.ledger().wait_for(1, wait_limit()));

    drop(agent);
    assert_eq!(world.status(&first), "SENT");
    assert!(dispatcher.write(|_| Ok(())).is_err());
}

#[test]
fn it_queues_offline_and_answers_the_commands() {
    let world = World::new();
    let settings = world.path("onceward.toml");
    let message = |key| NewMessage::new(key, "K", "01000000001", &json!({"text": "Hello"}));
    world.vendor.refuse(true).unwrap();

    let agent = Embedded::start(&settings).unwrap();
    let Ok(Put::New { message_id, .. }) = agent.enqueue(message("a")) else {
        panic!("not new")
    };
    assert_eq!(agent.enqueue(message("")).unwrap_err().kind, Kind::BadData);
    assert_eq!(
        Embedded::start(&settings).err().unwrap().kind,
        Kind::TryAgain
    );
    world.exits(0, &["reload"]);
    assert!(agent.is_alive());
    agent.stop();

    world.vendor.refuse(false).unwrap();
    let agent = once_unlocked(|| Embedded::start(&settings));
    assert!(matches!(agent.enqueue(message("a")), Ok(Put::Same { .. })));
    world.ends(&message_id, "SENT", 1);
    assert!(!world.path("state/last-crash.json").exists());
}

#[test]
fn a_failed_start_leaves_nothing_running() {
    let world = World::new();
    let settings = world.path("onceward.toml");
    let socket = Settings::load(&settings).unwrap().listen.socket;
    std::fs::create_dir(&socket).unwrap();
    assert!(
        Embedded::start(&settings)
            .err()
            .unwrap()
            .text
            .contains("[listen]")
    );

    let open = std::fs::read_dir("/proc/self/fd")
        .unwrap()
        .flat_map(|entry| entry.unwrap().path().read_link());
    let left: Vec<_> = open
        .filter(|file| file.starts_with(world.path("state")))
        .collect();
    assert!(left.is_empty(), "{left:?}");

    std::fs::remove_dir(&socket).unwrap();
    let _agent = once_unlocked(|| Embedded::start(&settings));
    world.ends(&world.insert("a"), "SENT", 1);
}

#[test]
fn the_front_page_shows_the_code_of_the_example() {
    let read = |file| std::fs::read_to_string(manual::path(file)).unwrap();
    let (page, example) = (read("src/lib.rs"), read("examples/embedded.rs"));
    let code = page
        .split("```")
        .find_map(|block| block.strip_prefix("no_run"))
        .unwrap();
    assert!(example.contains(&code.replace("//! ", "").replace("//!", "")));
}

#[test]
#[cfg(feature = "postgres")]
fn it_starts_in_async_code_with_a_shared_outbox() {
    let closed = crate::support::ports::reserve();
    let world = World::with(&format!(
        "[[source]]\nname = 'shop'\nurl = 'postgres://agent@{closed}/shop'"
    ));
    let runtime = tokio::runtime::Builder::new_current_thread().build();

    runtime.unwrap().block_on(async {
        let agent = once_unlocked(|| Embedded::start(world.path("onceward.toml")));
        assert!(agent.is_alive());
        agent.stop();
    });
}

#[test]
fn debug_output_has_no_number_and_no_text() {
    let world = World::new();
    let agent = once_unlocked(|| Embedded::start(world.path("onceward.toml")));
    let message = NewMessage::new("order:7", "K", "01020005678", &json!({"text": "Hello"}));

    let shown = format!("{message:?} {agent:?} {:?}", onceward_client::Outbox);
    assert!(shown.contains("order:7") && shown.contains("Embedded"));
    assert!(!shown.contains("20005678") && !shown.contains("Hello"));
}

//! Causes every reason to wait, and finds it in `show`, `queue`, the API, the page and SQL.

use onceward::internal::model::WaitReason::{self, *};
use serde_json::Value;

use super::{HANGS, Scene, documented, has_korean, in_an_hour, move_outbox, side_by_side, slowly};
use crate::postgres::Server;
use crate::support::World;

#[test]
fn every_reason_to_wait_is_in_every_view() {
    let reasons: Vec<_> = WaitReason::ALL
        .iter()
        .copied()
        .filter(|reason| *reason != OtherAgent)
        .collect();
    side_by_side(&reasons, WaitReason::as_str, is_in_every_view);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_message_of_another_agent_is_so_in_every_view() {
    is_in_every_view(OtherAgent);
}

#[test]
fn the_manual_lists_every_reason_to_wait() {
    let reasons: Vec<&str> = WaitReason::ALL
        .iter()
        .map(|reason| reason.as_str())
        .collect();
    assert_eq!(
        documented("docs/operators/sql.md", "Reasons to wait"),
        reasons
    );
}

/// Makes the message with the key `it` wait. Also returns what `show`, `queue` and the page say.
fn cause(reason: WaitReason) -> (Scene, [&'static str; 3]) {
    let insert = |world: World, columns: &[(&str, &str)]| {
        world.insert_with("it", columns);
        Scene::start(world)
    };
    let paused = || {
        let scene = Scene::start(World::new()).after(&["pause"]);
        scene.world.insert("it");
        scene.reaches("PENDING")
    };
    let later = in_an_hour(&World::new());
    let scheduled = ("not_before_ms", later.as_str());
    match reason {
        Scheduled => (
            insert(World::new(), &[scheduled]),
            ["It is", "due ", "Will be sent at"],
        ),
        Suspended => {
            let scene = paused();
            move_outbox(&scene.world);
            (
                scene,
                [
                    "Sending is suspended",
                    "sending is suspended",
                    "Waiting until sending is started again",
                ],
            )
        }
        Paused => (
            paused(),
            [
                "onceward resume",
                "paused",
                "Waiting until sending is started again",
            ],
        ),
        EarlierMessage => {
            let (world, line) = (World::new(), ("ordering_key", "'line'"));
            world.insert_with("first", &[scheduled, line]);
            (
                insert(world, &[line]),
                [
                    "blocked by",
                    "behind an earlier message",
                    "An earlier message must be sent first",
                ],
            )
        }
        Source => {
            let scene = paused();
            scene
                .world
                .open("outbox")
                .execute_batch("DROP TRIGGER outbox_delete")
                .expect("dropped");
            slowly("it is noticed", || {
                scene.sql("SELECT count(*) FROM v_problem WHERE kind = 'SOURCE_DRIFT'") == "1"
            });
            (
                scene.after(&["resume"]),
                [
                    "waits until",
                    "waits for its outbox",
                    "database can be read",
                ],
            )
        }
        SendingHours => {
            let is_morning = (World::new().now_ms() / 3_600_000 + 9) % 24 < 12;
            let window = if is_morning {
                "'18:00', '19:00'"
            } else {
                "'08:00', '09:00'"
            };
            let world = World::with(&format!("[class.ADVERTISING]\nwindow = [{window}]"));
            (
                insert(world, &[("class", "'ADVERTISING'")]),
                ["advertising", "advertising", "Will be sent at"],
            )
        }
        Destination => (
            Scene::unreachable(World::new()),
            [
                "gateway is unreachable",
                "its destination is unavailable",
                "gateway: ",
            ],
        ),
        Throttled => (
            Scene::after_fault("", "status=429,retry_after=600"),
            ["gateway is limiting the rate", "is throttled", "gateway: "],
        ),
        Clock => {
            let world = World::new();
            world.write("steady", "86400000");
            (
                insert(world, &[("class", "'ADVERTISING'")]),
                ["clock", "clock", "clock is confirmed"],
            )
        }
        Retry => {
            let settings =
                "not_sent = { status = [409] }\n[retry]\nquick = { times = 1, every = '10m' }";
            (
                Scene::after_fault(settings, "status=409"),
                ["It is", "due ", "Will be tried again at"],
            )
        }
        Turn => {
            let world = World::with(HANGS);
            world.faults(&["hang"]);
            world.insert_with("first", &[("priority", "0")]);
            let scene = insert(world, &[]);
            slowly("the worker is busy", || scene.world.count("SENDING") == 1);
            (scene, ["It is", "waits for its turn", "Will be sent soon"])
        }
        Response => (
            Scene::after_fault(HANGS, "hang"),
            ["SENDING", "SENDING", "Waiting for the vendor"],
        ),
        Operator => (
            paused().after(&["hold", "it"]),
            ["onceward release", "HELD", "on hold"],
        ),
        Ingest => {
            let world = World::new();
            let never = format!("relay-before-handover:{}", world.path("never").display());
            let scene = Scene::start_with(world, &[("WAIT_AT", &never)]);
            scene.world.insert("it");
            (scene, ["outbox", "not ingested yet", "Will be sent soon"])
        }
        OtherAgent => {
            let server = Server::start();
            let [owner, world] = [(); 2].map(|()| World::with(&Server::settings(server.port)));
            owner.vendor.refuse(true).expect("closed");
            server.sql("INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload) VALUES ('it', 'K', '01000000001', '{}')");
            let owner = Scene::start(owner).reaches("PENDING");
            slowly("it owns it", || server.count("PUBLISHED") == 1);
            (
                Scene::start(world).keeping((owner, server)),
                ["agent", "at ", "Handled by"],
            )
        }
    }
}

fn is_in_every_view(reason: WaitReason) {
    let ((scene, [shown, listed, on_page]), name) = (cause(reason), reason.as_str());
    let is_so = |message: &Value| message["waits_for"] == name;
    let is_listed = |page: &Value| {
        page["messages"]
            .as_array()
            .is_some_and(|all| all.iter().any(|one| one["dedup_key"] == "it" && is_so(one)))
    };
    // A destination that is down retries now and then, so each view may need a second look.
    slowly("the API's message", || {
        is_so(&scene.api("/v1/messages/it")["message"])
    });
    slowly("the API's list", || {
        is_listed(&scene.api("/v1/messages?key=it"))
    });
    slowly("show --json", || {
        is_so(&scene.json(&["show", "it"])["message"])
    });
    slowly("queue --json", || {
        is_listed(&scene.json(&["queue", "--key", "it"]))
    });
    slowly("show", || {
        scene.world.command(&["show", "it"]).out.contains(shown)
    });
    slowly("queue", || {
        scene
            .world
            .command(&["queue", "--key", "it"])
            .out
            .contains(listed)
    });
    let cookie = scene.log_in();
    for path in ["/message?id=it", "/list?q=it*"] {
        slowly(path, || {
            scene
                .get(&format!("{path}&lang=en"), &cookie)
                .contains(on_page)
        });
        let korean = scene.get(&format!("{path}&lang=ko"), &cookie);
        assert!(
            has_korean(&korean) && !korean.contains(on_page) || on_page == "gateway: ",
            "{korean}"
        );
    }
    // These two are not in this inbox.
    let in_sql = if matches!(reason, Ingest | OtherAgent) {
        ""
    } else {
        name
    };
    slowly("SQL", || {
        scene.sql("SELECT waits_for FROM v_queue WHERE dedup_key = 'it'") == in_sql
    });
}

//! Clients post messages and opt-outs at once, while the agent is killed. A client repeats a request
//! only until it is acknowledged, so the verdict finds any acknowledged one that was lost.

use std::os::unix::net::UnixStream;
use std::thread::sleep;
use std::time::Duration;

use fastrand::Rng;
use serde_json::{Value, json};

use crate::support::{World, load, side_by_side, wait};

const CLIENTS: u32 = 8;

/// The number of the clients' events, which follow those of the jobs in `outbox.db`.
pub fn events() -> u32 {
    load::size(160, 800)
}

/// Returns once every request is acknowledged.
pub fn run(world: &World, mut dice: Rng) {
    let clients = (0..CLIENTS).map(|client| (client, dice.fork()));
    side_by_side(clients, |(client, mut dice)| {
        for number in 0..events() {
            // A second client repeats every third event.
            let is_repeat = number % 3 == 0 && (number + 1) % CLIENTS == client;
            if number % CLIENTS != client && !is_repeat {
                continue;
            }

            let key = (crate::events() + number).to_string();
            let to = "01000000001";
            let message =
                json!({"dedup_key": key, "kind": "POSTED", "recipient": to, "payload": {"to": to}});
            post(world, "/v1/messages", &message);
            if number % 5 == 0 {
                let opt_out =
                    json!({"recipients": [format!("0102000{number:04}")], "note": "posted"});
                post(world, "/v1/opt-outs", &opt_out);
            }
            sleep(Duration::from_millis(dice.u64(..50)));
        }
    });

    let opt_outs = "SELECT count(*) FROM suppress WHERE note = 'posted'";
    assert_eq!(world.ask("outbox", opt_outs), Some(events() / 5));
}

fn post(world: &World, path: &str, body: &Value) {
    wait("the request is acknowledged", || {
        let response = UnixStream::connect(world.path("socket"))
            .and_then(|socket| onceward_wire::post(socket, path, &[], body.to_string().as_bytes()));
        match response {
            Ok((200 | 201, _)) => true,
            Ok((503, _)) | Err(_) => false,
            Ok((status, text)) => panic!("{status}: {}", String::from_utf8_lossy(&text)),
        }
    });
}

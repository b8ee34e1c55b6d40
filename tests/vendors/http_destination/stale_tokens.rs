//! However a vendor refuses a stale token, a new login follows.

use std::net::TcpListener;
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use onceward_wire::{Answer, Connection, Head};

use super::{wait_for_status, wait_until_closed, wait_until_denied, world_for};
use crate::support::{SOON, World, wait};

const LOGIN: &str = "auth.login.url = 'ORIGIN/token'";
const OAUTH2: &str =
    "auth.oauth2 = { token_url = 'ORIGIN/token', client_id = 'shop', client_secret = 'file:key' }";
const MINUTE: Duration = Duration::from_secs(60);

/// A vendor with one valid token at a time. A message's payload can ask for a status.
#[derive(Clone, Default)]
struct Gateway(Arc<(Mutex<State>, Condvar)>);

#[derive(Default)]
struct State {
    /// The status for a stale token. Its body has the code `EXPIRED`.
    refusal: u16,
    /// Further fields of a login's response.
    lifetime: &'static str,
    token: Option<String>,
    /// The login requests, also the failed ones.
    logins: u32,
    refuses_logins: bool,
    is_blocked: bool,
    /// Whether the request of a `slow` message is waiting. It goes on once this is cleared.
    holds_request: bool,
    requests: u32,
}

impl Gateway {
    /// `ORIGIN` in the settings stands for the gateway.
    fn start(refusal: u16, settings: &str) -> (Self, World) {
        let gateway = Self::default();
        gateway.state().refusal = refusal;

        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let origin = format!("http://{}", listener.local_addr().unwrap());
        let server = gateway.clone();
        std::thread::spawn(move || {
            for socket in listener.incoming() {
                let server = server.clone();
                std::thread::spawn(move || {
                    let mut connection = Connection::new(socket.unwrap(), SOON, SOON);
                    let Ok(head) = connection.head() else { return };
                    let body = String::from_utf8_lossy(connection.body(&head).unwrap()).to_string();
                    let _ = connection.answer(&server.respond(&head, &body), false);
                });
            }
        });

        let settings = format!(
            "accepted = {{ status = [200], json = '/code', equals = ['OK'] }}\n{}",
            settings.replace("ORIGIN", &origin)
        );
        (gateway, world_for(&format!("{origin}/send"), &settings))
    }

    fn respond(&self, head: &Head, body: &str) -> Answer {
        let mut state = self.state();
        if head.path() == "/token" {
            return state.log_in();
        }

        state.requests += 1;
        if body.contains("slow") {
            state.holds_request = true;
            let (_, released) = &*self.0;
            state = released
                .wait_while(state, |state| state.holds_request)
                .unwrap();
        }

        let valid = state.token.as_ref().map(|token| format!("Bearer {token}"));
        if state.is_blocked || head.header("Authorization") != valid.as_deref() {
            return Answer::json(state.refusal, r#"{"code": "EXPIRED"}"#);
        }

        let payload: serde_json::Value = serde_json::from_str(body).unwrap_or_default();
        if payload["portal"] == true {
            return Answer::new(503, "text/html", "<html>Sign in</html>");
        }
        match payload["status"].as_u64() {
            Some(status) => Answer::json(status as u16, r#"{"code": "NO"}"#),
            None => Answer::json(200, r#"{"code": "OK"}"#),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.0.lock().unwrap()
    }

    fn revoke(&self) {
        self.state().token = None;
    }

    fn logins(&self) -> u32 {
        self.state().logins
    }

    fn release_request(&self) {
        self.state().holds_request = false;
        self.0.1.notify_all();
    }
}

impl State {
    fn log_in(&mut self) -> Answer {
        self.logins += 1;
        if self.refuses_logins {
            return Answer::json(401, "{}");
        }

        let token = self.token.insert(format!("t{}", self.logins));
        let body = format!(r#"{{{} "access_token": "{token}"}}"#, self.lifetime);
        Answer::json(200, body)
    }
}

/// Inserts a message that a valid token gets this status for.
fn insert_refused(world: &World, key: &str, status: u16) -> String {
    super::insert_json(world, key, &serde_json::json!({ "status": status }))
}

#[track_caller]
fn send(world: &World, key: &str) {
    wait_for_status(world, &world.insert(key), "SENT");
}

#[track_caller]
fn reject(world: &World, keys: std::ops::Range<u32>) {
    for key in keys {
        let id = insert_refused(world, &format!("bad-{key}"), 400);
        wait_for_status(world, &id, "FAILED");
    }
}

/// The requests that have counted as account trouble.
fn alarms(world: &World) -> i64 {
    let sql = "SELECT count(*) FROM attempt WHERE reason LIKE '%check the credentials%'";
    world.ask("inbox", sql).unwrap()
}

#[test]
fn a_stale_token_costs_three_messages_of_a_backlog_and_none_is_retried() {
    for (auth, refusal, status) in [
        (LOGIN, 400, "FAILED"),
        (LOGIN, 200, "ERROR"),
        (OAUTH2, 500, "ERROR"),
    ] {
        let (gateway, world) = Gateway::start(refusal, &format!("{auth}\nthreads = 1"));
        let _agent = world.start();
        send(&world, "first");

        gateway.revoke();
        (0..12).for_each(|key| drop(world.insert(&key.to_string())));
        wait("the rest is sent", || world.count("SENT") == 10);

        assert_eq!(world.count(status), 3);
        assert_eq!(gateway.logins(), 2);
        assert_eq!(gateway.state().requests, 13);
    }
}

#[test]
fn real_rejections_cause_one_login_a_minute() {
    let (gateway, world) = Gateway::start(400, LOGIN);
    let _agent = world.start();

    reject(&world, 0..3);
    assert_eq!(gateway.logins(), 1);
    reject(&world, 3..11);
    assert_eq!(gateway.logins(), 2);

    world.skip(MINUTE);
    reject(&world, 11..16);
    assert_eq!(gateway.logins(), 3);
}

#[test]
fn each_trial_follows_a_login() {
    let (gateway, world) = Gateway::start(200, &format!("{LOGIN}\nclose_after_unknown = 1"));
    let _agent = world.start();
    send(&world, "first");

    gateway.revoke();
    wait_for_status(&world, &world.insert("lost"), "ERROR");
    wait_until_closed(&world);

    let unclear = insert_refused(&world, "unclear", 500);
    world.skip(MINUTE);
    wait_for_status(&world, &unclear, "ERROR");
    assert_eq!(gateway.logins(), 2);

    gateway.revoke();
    let trial = world.insert("trial");
    world.skip(2 * MINUTE);
    wait_for_status(&world, &trial, "SENT");
    assert_eq!(gateway.logins(), 3);
}

#[test]
fn the_last_quick_retry_follows_a_login() {
    for times in [1, 2] {
        let settings = format!(
            "{LOGIN}
             denied = {{ status = [401, 403] }}
             not_sent = {{ status = [200], json = '/code', equals = ['EXPIRED'] }}
             [retry]
             quick = {{ times = {times}, every = '20ms' }}"
        );
        let (gateway, world) = Gateway::start(200, &settings);
        let _agent = world.start();
        send(&world, "first");

        gateway.revoke();
        send(&world, "second");
        assert_eq!(gateway.logins(), 2);
        assert_eq!(gateway.state().requests, 2 + times);
    }
}

#[test]
fn the_login_waits_for_a_request_in_flight() {
    let (gateway, world) = Gateway::start(400, &format!("{LOGIN}\ntimeout = '2m'"));
    let _agent = world.start();
    let slow = super::insert_json(&world, "slow", &serde_json::json!({"slow": true}));
    wait("it is in flight", || gateway.state().holds_request);

    reject(&world, 0..3);
    let next = world.insert("next");
    wait("it is queued", || world.told(&next) == "PUBLISHED");
    world.exits(0, &["queue"]);
    assert_eq!(world.status(&next), "PENDING");
    assert_eq!(gateway.logins(), 1);

    gateway.release_request();
    wait_for_status(&world, &slow, "SENT");
    wait_for_status(&world, &next, "SENT");
    assert_eq!(gateway.logins(), 2);
}

#[test]
fn the_renewal_of_an_expiring_token_waits_for_a_request_in_flight() {
    let (gateway, world) = Gateway::start(400, &format!("{LOGIN}\ntimeout = '2m'"));
    gateway.state().lifetime = r#""expiresIn": 1,"#;
    let _agent = world.start();
    let slow = super::insert_json(&world, "slow", &serde_json::json!({"slow": true}));
    wait("it is in flight", || gateway.state().holds_request);

    // The token is due after a second, and the next message then needs a login.
    let begun = Instant::now();
    let mut keys = 0..;
    wait("a message has met the due token", || {
        let id = world.insert(&keys.next().unwrap().to_string());
        wait("it is queued", || {
            world
                .ask::<i64>(
                    "inbox",
                    &format!("SELECT 1 FROM inbox WHERE message_id = '{id}'"),
                )
                .is_some()
        });
        begun.elapsed() > Duration::from_secs(2)
    });

    gateway.release_request();
    wait_for_status(&world, &slow, "SENT");
}

#[test]
fn a_probe_of_a_suspect_link_logs_in_once_whether_or_not_the_token_has_expired() {
    let (gateway, world) = Gateway::start(400, &format!("{LOGIN}\ntimeout = '2m'"));
    gateway.state().lifetime = r#""expiresIn": 1,"#;
    let _agent = world.start();
    let payload = serde_json::json!({"slow": true, "portal": true});
    let unknown = super::insert_json(&world, "slow", &payload);
    wait("it is in flight", || gateway.state().holds_request);

    let begun = Instant::now();
    gateway.state().lifetime = "";
    let logins = gateway.logins();
    wait("the token has expired", || begun.elapsed().as_secs() >= 1);
    gateway.release_request();
    wait_for_status(&world, &unknown, "ERROR");

    send(&world, "after an expired token");
    assert_eq!(gateway.logins(), logins + 1);

    let unknown = super::insert_json(&world, "portal", &serde_json::json!({"portal": true}));
    wait_for_status(&world, &unknown, "ERROR");
    send(&world, "after a fresh token");
    assert_eq!(gateway.logins(), logins + 2);
}

#[test]
fn a_probe_of_a_suspect_link_adds_no_login_to_a_refused_precaution() {
    let (gateway, world) = Gateway::start(400, LOGIN);
    let _agent = world.start();
    reject(&world, 0..2);

    gateway.state().refuses_logins = true;
    let unknown = super::insert_json(&world, "portal", &serde_json::json!({"portal": true}));
    wait_for_status(&world, &unknown, "ERROR");
    world.insert("next");

    wait_until_denied(&world);
    assert_eq!(gateway.logins(), 2);
}

#[test]
fn after_a_failed_login_the_old_token_stays_and_nothing_closes() {
    let (gateway, world) = Gateway::start(400, LOGIN);
    let agent = world.start();
    reject(&world, 0..3);

    gateway.state().refuses_logins = true;
    reject(&world, 3..7);
    send(&world, "good");

    assert_eq!(gateway.logins(), 2);
    let log = agent.log();
    assert!(log.contains("keeps its access token"), "{log}");
}

#[test]
fn failed_lookups_lead_to_a_login_too() {
    let lookup = "lookup = { url = 'ORIGIN/{message_id}', accepted = { status = [200] } }";
    let (gateway, world) = Gateway::start(500, &format!("{LOGIN}\n{lookup}"));
    let _agent = world.start();
    send(&world, "first");

    gateway.revoke();
    let id = world.insert("unknown");
    wait("a lookup finds it", || {
        world.skip(Duration::from_secs(5));
        world.status(&id) == "SENT"
    });
    assert_eq!(gateway.logins(), 2);
}

#[test]
fn a_lifetime_under_another_name_renews_the_token() {
    for auth in [LOGIN, OAUTH2] {
        let (gateway, world) = Gateway::start(400, auth);
        gateway.state().lifetime = r#""expiresIn": 1,"#;
        let _agent = world.start();

        let mut keys = 0..;
        wait("the token is renewed", || {
            send(&world, &keys.next().unwrap().to_string());
            gateway.logins() > 1
        });
    }
}

#[test]
fn the_denial_of_a_token_that_has_worked_raises_no_alarm() {
    let by_code = "denied = { status = [400], json = '/code', equals = ['EXPIRED'] }";
    for (refusal, rule) in [(403, ""), (401, ""), (400, by_code)] {
        let (gateway, world) = Gateway::start(refusal, &format!("{LOGIN}\n{rule}"));
        let _agent = world.start();

        // A rejection proves the first token, and an acceptance the second.
        reject(&world, 0..1);
        for key in ["a", "b"] {
            gateway.revoke();
            send(&world, key);
        }
        assert_eq!((alarms(&world), gateway.logins()), (0, 3), "{refusal}");
    }
}

#[test]
fn a_blocked_account_raises_the_alarm_after_one_login() {
    let (gateway, world) = Gateway::start(403, LOGIN);
    let _agent = world.start();
    send(&world, "first");

    gateway.state().is_blocked = true;
    let id = world.insert("second");
    wait_until_denied(&world);

    let sql = "SELECT reason FROM attempt WHERE reason IS NOT NULL ORDER BY number";
    let first: String = world.ask("inbox", sql).unwrap();
    assert!(first.contains("will be renewed"), "{first}");
    assert_eq!(gateway.logins(), 1 + alarms(&world) as u32);
    assert_eq!(world.status(&id), "PENDING");
}

#[test]
fn a_quiet_denial_still_ends_the_retries_of_a_message_in_doubt() {
    let settings = format!(
        "{LOGIN}\nidempotency_header = 'Idempotency-Key'\n[retry]\nquick = {{ times = 5, every = '1m' }}"
    );
    let (gateway, world) = Gateway::start(500, &settings);
    let _agent = world.start();
    send(&world, "first");

    gateway.revoke();
    let id = world.insert("in-doubt");
    wait("its outcome is unknown", || {
        gateway.state().requests == 2 && world.status(&id) == "PENDING"
    });

    gateway.state().refusal = 403;
    world.skip(MINUTE);
    wait_for_status(&world, &id, "ERROR");
    assert_eq!((alarms(&world), gateway.state().requests), (0, 3));
}

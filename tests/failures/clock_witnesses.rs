//! Which responses can speak for the clock or against it, and for how long.

use std::net::TcpListener;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use onceward_wire::{Answer, Connection};

use crate::support::{Agent, SOON, World, run, wait};
use crate::unsynchronised::{is_trusted, unsynchronised, waits_for_the_clock};

const TEN_MINUTES: Duration = Duration::from_secs(600);
const NINE_HOURS_MS: i64 = 9 * 3_600_000;
const SUCCESS: &str = r#"{"access_token": "t", "accesstoken": "t", "balance": 50000}"#;
const DENIAL: &str = r#"{"code": 3007, "errorCode": "RequestTimeTooSkewed"}"#;
const HTTP: &str = "type = 'http'\nurl = 'ORIGIN/'\nthreads = 1
    accepted = { status = [200], json = '/access_token', equals = ['t'] }
    denied = { status = [200, 403], json = '/code', equals = [3007] }";

/// A server with a clock of its own.
struct Server {
    origin: String,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    /// The status with which it denies every request.
    denial: Option<u16>,
    ahead_ms: i64,
    requests: u32,
}

impl Server {
    fn start(world: &World) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let origin = format!("http://{}", listener.local_addr().unwrap());
        let state = Arc::<Mutex<State>>::default();

        let shared = state.clone();
        let skipped = world.path("skipped");
        std::thread::spawn(move || {
            for socket in listener.incoming() {
                let mut connection = Connection::new(socket.unwrap(), SOON, SOON);
                let Ok(head) = connection.head() else {
                    continue;
                };
                let _ = connection.body(&head);

                let skipped = std::fs::read_to_string(&skipped).unwrap_or_default();
                let answer = shared.lock().unwrap().respond(skipped.parse().unwrap_or(0));
                let _ = connection.answer(&answer, false);
            }
        });
        Self { origin, state }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

impl State {
    fn respond(&mut self, skipped_ms: i64) -> Answer {
        self.requests += 1;
        let now_ms = onceward::internal::clock::wall_ms() + skipped_ms + self.ahead_ms;
        let now = jiff::Timestamp::from_millisecond(now_ms).unwrap();

        let answer = match self.denial {
            Some(status) => Answer::json(status, DENIAL),
            None => Answer::json(200, SUCCESS),
        };
        answer.header("Date", &now.strftime("%a, %d %b %Y %T GMT").to_string())
    }
}

/// A branch without NTP, whose destination `dated` has these settings.
fn branch(settings: &str) -> (World, Server) {
    let world = unsynchronised("");
    let server = Server::start(&world);
    let settings = settings.replace("ORIGIN", &server.origin);
    world.configure(&format!("[[destination]]\nname = 'dated'\n{settings}"));
    // With any offset, a test's server stands for another machine.
    world.set_clock_off(1);
    (world, server)
}

fn insert(world: &World, key: &str) -> String {
    world.insert_with(
        key,
        &[
            ("destination", "'dated'"),
            ("payload", r#"'{"text": "a"}'"#),
        ],
    )
}

fn send(world: &World, key: &str) {
    let id = insert(world, key);
    wait("it is sent", || world.status(&id) == "SENT");
}

/// Our clock jumps, and the server then denies a message, or its login, again and again.
fn denials_contradict_the_clock(world: &World, server: &Server, status: u16) {
    server.state().denial = Some(status);
    world.set_clock_off(NINE_HOURS_MS);
    run(world, &["reload"]);

    let before = server.state().requests;
    insert(world, "denied");
    world.hurry("it is denied three times", || {
        world.skip(Duration::from_secs(9));
        server.state().requests >= before + 3
    });
    wait("the difference is known", || {
        world.skip(Duration::from_secs(20));
        world.command(&["status"]).unwrapped().contains("9 h ahead")
    });

    world.skip(TEN_MINUTES);
    assert!(!is_trusted(world));
}

#[test]
fn a_denial_can_disagree_but_never_agree() {
    let (world, server) = branch(HTTP);
    server.state().denial = Some(200);
    let _agent = world.start();

    let id = insert(&world, "first");
    world.hurry("it is denied twice", || server.state().requests > 1);
    assert!(!is_trusted(&world));

    server.state().denial = None;
    world.hurry("it is sent", || world.status(&id) == "SENT");

    // Hurrying can have outdated that response's date before the agent read it.
    send(&world, "unhurried");
    assert!(is_trusted(&world));
    denials_contradict_the_clock(&world, &server, 403);
}

fn refused_logins_contradict_the_clock(settings: &str, status: u16) {
    let (world, server) = branch(settings);
    let _agent = world.start();
    run(&world, &["check", "dated"]);
    denials_contradict_the_clock(&world, &server, status);
}

#[test]
fn a_login_on_a_server_of_its_own_can_disagree() {
    let settings = "type = 'http'\nurl = 'http://VENDOR/send'\nauth.login.url = 'ORIGIN/token'";
    refused_logins_contradict_the_clock(settings, 400);
}

#[test]
fn the_refusals_of_built_in_vendors_can_disagree() {
    for (keys, status) in [
        (
            "type = 'solapi'\napi_key = 'K'\napi_secret = 'file:password'",
            403,
        ),
        (
            "type = 'bizppurio'\naccount = 'a'\npassword = 'file:password'",
            400,
        ),
    ] {
        let settings = format!("{keys}\nurl = 'ORIGIN'\nfrom = '0212345678'\nreports = 'off'");
        refused_logins_contradict_the_clock(&settings, status);
    }
}

#[test]
fn the_receiver_of_events_does_not_vouch() {
    let (world, server) = branch(HTTP);
    std::fs::write(
        world.path("password"),
        "whsec_MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIz",
    )
    .unwrap();
    let url = &server.origin;
    world.configure(&format!(
        "[events]\nwebhook = '{url}/'\nsecret = 'file:password'"
    ));

    let _agent = world.start();
    world.insert("a");
    world.insert("b");
    world.hurry("events have arrived", || server.state().requests > 1);
    assert!(!is_trusted(&world));
}

/// Our clock is right, and the gateway's is wrong. Returns the id of a reminder that waits.
fn with_a_wrong_gateway(world: &World, server: &Server) -> (Agent, String) {
    let agent = world.start();
    send(world, "before");

    world.set_clock_off(5_000);
    server.state().ahead_ms = NINE_HOURS_MS;
    for key in ["a", "b", "c"] {
        send(world, key);
    }

    let due = (world.now_ms() + 300_000).to_string();
    let reminder = world.insert_with("reminder", &[("not_before_ms", &due)]);
    world.skip(TEN_MINUTES);
    waits_for_the_clock(world, &reminder);
    (agent, reminder)
}

#[test]
fn the_advised_command_asks_a_corrected_gateway_again() {
    let (world, server) = branch(HTTP);
    let (_agent, reminder) = with_a_wrong_gateway(&world, &server);
    let said = run(&world, &["check"]);
    assert!(said.contains("check dated --send-to NUMBER"), "{said}");

    server.state().ahead_ms = 0;
    run(
        &world,
        &["check", "dated", "--send-to", "01000000002", "--yes"],
    );
    world.hurry("it is sent", || world.status(&reminder) == "SENT");
}

#[test]
fn a_former_destination_is_forgotten_at_a_reload_or_a_start() {
    for restarts in [false, true] {
        let (world, server) = branch(HTTP);
        let (mut agent, reminder) = with_a_wrong_gateway(&world, &server);

        world.configure("");
        if restarts {
            agent.stop();
            agent = world.start();
        } else {
            run(&world, &["reload"]);
        }

        assert!(!world.command(&["status"]).unwrapped().contains("differ"));
        world.hurry("it is sent", || world.status(&reminder) == "SENT");
        agent.kill();
    }
}

//! A world whose BizPpurio destination, `biz`, records every request body.

use std::net::{SocketAddr, TcpListener};
use std::sync::{Arc, Mutex};

use onceward_wire::{Answer, Connection};
use serde_json::{Value, json};

use crate::support::{Done, SOON, World, wait};

/// The vendor gives no clear answer to a text that contains this.
pub const UNCLEAR: &str = "UNCLEAR";

pub struct Shop {
    pub world: World,
    address: SocketAddr,
    bodies: Arc<Mutex<Vec<Value>>>,
}

impl Shop {
    /// `settings` continue the section of `biz`.
    pub fn new(settings: &str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let shop = Self {
            world: World::new(),
            address: listener.local_addr().expect("bound"),
            bodies: Arc::default(),
        };
        let bodies = shop.bodies.clone();
        std::thread::spawn(move || serve(&listener, &bodies));
        shop.configure(settings);
        shop.world.set_time_of_day(12);
        shop
    }

    pub fn configure(&self, settings: &str) {
        self.world.configure(&format!(
            "[[destination]]\nname = 'biz'\ntype = 'bizppurio'\nurl = 'http://{}'\naccount = 'shop'\npassword = 'file:password'
             from = '0212345678'\nreports = 'off'\nrate = ''\nkakao_channel = 'CHANNEL'\n{settings}",
            self.address
        ));
    }

    pub fn insert(&self, key: &str, payload: &Value, more: &[(&str, &str)]) -> String {
        let payload = format!("'{payload}'");
        self.world.insert_with(
            key,
            &[&[("destination", "'biz'"), ("payload", &payload)], more].concat(),
        )
    }

    #[must_use]
    pub fn enqueue(&self, flags: &[&str]) -> Done {
        self.world.command(
            &[
                &[
                    "enqueue",
                    "--key",
                    "K:1",
                    "--kind",
                    "K",
                    "--to",
                    "010-0000-0001",
                ],
                flags,
            ]
            .concat(),
        )
    }

    #[track_caller]
    pub fn run(&self, arguments: &[&str]) -> String {
        let done = self.world.command(arguments);
        assert_eq!(done.code, 0, "{}", done.text());
        done.out
    }

    pub fn column(&self, id: &str, column: &str) -> String {
        self.world
            .ask(
                "inbox",
                &format!("SELECT {column} FROM inbox WHERE message_id = '{id}'"),
            )
            .unwrap_or_default()
    }

    /// Waits until the message leaves the queue, and returns the requests for it.
    #[track_caller]
    pub fn ends(&self, id: &str, status: &str) -> Vec<Value> {
        wait("it leaves the queue", || {
            !["", "PENDING", "SENDING"].contains(&self.world.status(id).as_str())
        });
        assert_eq!(
            self.world.status(id),
            status,
            "{}",
            self.column(id, "payload")
        );
        self.bodies
            .lock()
            .expect("not poisoned")
            .iter()
            .filter(|body| body["refkey"] == id)
            .cloned()
            .collect()
    }

    #[track_caller]
    pub fn sent(&self, id: &str) -> Value {
        let [body] = self
            .ends(id, "SENT")
            .try_into()
            .expect("exactly one request");
        body
    }

    #[track_caller]
    pub fn sent_sms(&self, id: &str) -> Value {
        self.sent(id)["content"]["sms"]["message"].take()
    }

    /// Returns the code of the reason.
    #[track_caller]
    pub fn stopped(&self, id: &str, status: &str) -> String {
        assert!(self.ends(id, status).is_empty());
        self.column(id, "substr(reason, 1, instr(reason, ':') - 1)")
    }
}

fn serve(listener: &TcpListener, bodies: &Mutex<Vec<Value>>) {
    for socket in listener.incoming().flatten() {
        let mut connection = Connection::new(socket, SOON, SOON);
        let Ok(head) = connection.head() else {
            continue;
        };
        let body: Value =
            serde_json::from_slice(connection.body(&head).expect("a body")).unwrap_or_default();
        let answer = match &body {
            Value::Null => json!({"accesstoken": "token"}),
            _ if body.to_string().contains(UNCLEAR) => json!({"code": 9000}),
            _ => json!({"code": 1000, "refkey": body["refkey"], "messagekey": body["refkey"]}),
        };
        bodies.lock().expect("not poisoned").push(body);
        let _ = connection.answer(&Answer::json(200, answer.to_string()), false);
    }
}

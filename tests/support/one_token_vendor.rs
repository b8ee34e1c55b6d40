//! A vendor that keeps one token, and refuses any other with status 400. It serves an HTTP
//! destination, and also BizPpurio's login, messages and polls.

#![allow(dead_code, reason = "each test uses its part of it")]

use std::collections::HashSet;
use std::net::TcpListener;
use std::sync::{Arc, Condvar, Mutex, MutexGuard};

use onceward_wire::{Answer, Connection, Head};
use serde_json::json;

use crate::support::SOON;

#[derive(Clone)]
pub struct OneTokenVendor {
    pub origin: String,
    state: Arc<Mutex<State>>,
    released: Arc<Condvar>,
}

#[derive(Default)]
pub struct State {
    /// The successful logins. The valid token is this number.
    pub logins: u32,
    pub refuses_logins: bool,
    /// Logins beyond this number are refused.
    pub logins_max: Option<u32>,
    /// Requests to a path with this part wait for [`OneTokenVendor::release`].
    pub hangs_at: Option<&'static str>,
    /// The polls and lookups that were answered.
    pub queries: u32,
    /// The requests that had another token.
    pub stale: u32,
    /// Whether lookups find every message, except that another token gets a 404.
    pub hides_records: bool,
    /// Whether a login revokes the token, but its response is a gateway's timeout.
    pub loses_logins: bool,
    /// The bodies of the accepted messages.
    pub accepted: Vec<String>,
    /// Whether a request waits for [`OneTokenVendor::release`], as a message with the word `slow` does.
    pub holds_request: bool,
    /// The messages with the word `unclear`, whose first request gets a server error.
    unclear: HashSet<String>,
}

impl OneTokenVendor {
    pub fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let vendor = Self {
            origin: format!("http://{}", listener.local_addr().unwrap()),
            state: Arc::default(),
            released: Arc::default(),
        };

        let server = vendor.clone();
        std::thread::spawn(move || {
            for socket in listener.incoming() {
                let server = server.clone();
                std::thread::spawn(move || {
                    let mut connection = Connection::new(socket.unwrap(), SOON, SOON);
                    let Ok(head) = connection.head() else { return };
                    let Ok(body) = connection.body(&head) else {
                        return;
                    };
                    let answer = server.respond(&head, &String::from_utf8_lossy(body));
                    let _ = connection.answer(&answer, false);
                });
            }
        });
        vendor
    }

    /// An HTTP destination with a login, and a lookup that finds nothing.
    pub fn http(&self, name: &str) -> String {
        let origin = &self.origin;
        format!(
            "[[destination]]\nname = '{name}'\ntype = 'http'\nurl = '{origin}/send'\ntimeout = '3m'
             auth.login = {{ url = '{origin}/token', headers.X-User = 'shop' }}
             lookup = {{ url = '{origin}/{{message_id}}', accepted = {{ status = [200] }} }}\n"
        )
    }

    pub fn bizppurio(&self, name: &str) -> String {
        format!(
            "[[destination]]\nname = '{name}'\ntype = 'bizppurio'\nurl = '{}'\ntimeout = '3m'
             account = 'shop'\npassword = 'file:password'\nfrom = '0212345678'
             reports = {{ poll = '10s' }}\n",
            self.origin
        )
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    pub fn release(&self) {
        self.state().hangs_at = None;
        self.state().holds_request = false;
        self.released.notify_all();
    }

    fn respond(&self, head: &Head, body: &str) -> Answer {
        let mut state = self.state();
        if body.contains("slow")
            || state
                .hangs_at
                .is_some_and(|part| head.path().contains(part))
        {
            state.holds_request = true;
            state = self
                .released
                .wait_while(state, |state| state.holds_request)
                .unwrap();
        }
        if head.path().ends_with("/token") {
            return state.log_in();
        }

        if head.header("Authorization") != Some(&format!("Bearer {}", state.logins)) {
            state.stale += 1;
            let status = if state.hides_records { 404 } else { 400 };
            return Answer::json(status, r#"{"code": 3002}"#);
        }

        state.queries += u32::from(head.method == "GET" || head.path().starts_with("/v1/result"));
        if head.method == "GET" {
            return Answer::json(if state.hides_records { 200 } else { 404 }, "{}");
        }
        if body.contains("unclear") && state.unclear.insert(body.to_owned()) {
            return Answer::json(500, "{}");
        }
        if !head.path().starts_with("/v1/result") {
            state.accepted.push(body.to_owned());
        }
        let key = state.accepted.len().to_string();
        Answer::json(200, json!({"code": 1000, "messagekey": key}).to_string())
    }
}

impl State {
    fn log_in(&mut self) -> Answer {
        if self.refuses_logins || self.logins_max == Some(self.logins) {
            return Answer::json(400, r#"{"code": 3007}"#);
        }

        self.logins += 1;
        if self.loses_logins {
            return Answer::json(504, "{}");
        }

        let token = self.logins.to_string();
        Answer::json(
            200,
            json!({"access_token": token, "accesstoken": token}).to_string(),
        )
    }
}

//! An application's webhook endpoint that records what it gets.

use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use onceward_wire::{Answer, Connection};
use serde_json::{Value, json};

use crate::support::SOON;

pub struct Receiver {
    pub address: SocketAddr,
    state: Arc<Mutex<State>>,
}

struct State {
    /// `None`: it never responds.
    status: Option<u16>,
    requests: Vec<Value>,
}

impl Receiver {
    pub fn start(status: Option<u16>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let state = Arc::new(Mutex::new(State {
            status,
            requests: Vec::new(),
        }));
        let receiver = Self {
            address: listener.local_addr().expect("bound"),
            state: state.clone(),
        };
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let state = state.clone();
                std::thread::spawn(move || serve(stream, &state));
            }
        });
        receiver
    }

    pub fn respond_with(&self, status: u16) {
        self.state.lock().expect("no panic").status = Some(status);
    }

    /// The body and the `webhook-*` headers of each request.
    pub fn requests(&self) -> Vec<Value> {
        self.state.lock().expect("no panic").requests.clone()
    }

    pub fn events(&self) -> Vec<Value> {
        self.requests()
            .iter()
            .map(|request| serde_json::from_str(super::text(&request["body"])).expect("JSON"))
            .collect()
    }
}

fn serve(stream: TcpStream, state: &Mutex<State>) {
    let mut connection = Connection::new(stream, SOON, SOON);
    while let Ok(head) = connection.head() {
        let Ok(body) = connection.body(&head) else {
            return;
        };
        let names = ["webhook-id", "webhook-timestamp", "webhook-signature"];
        let headers: Value = names
            .into_iter()
            .map(|name| (name, head.header(name)))
            .collect();
        let mut state = state.lock().expect("no panic");
        state
            .requests
            .push(json!({ "headers": headers, "body": String::from_utf8_lossy(body) }));
        if let Some(status) = state.status {
            let _ = connection.answer(&Answer::text(status, ""), true);
        }
    }
}

//! Receivers on loopback: one that a test scripts, and one that is built from other projects'
//! libraries.

use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};

use onceward_wire::{Answer, Connection, Head};

use crate::support::SOON;

pub struct Receiver {
    pub url: String,
    bodies: Arc<Mutex<Vec<String>>>,
}

impl Receiver {
    pub fn start(mut respond: impl FnMut(&Head, &str) -> Answer + Send + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let receiver = Self {
            url: format!("http://{}/send", listener.local_addr().unwrap()),
            bodies: Arc::default(),
        };
        let bodies = receiver.bodies.clone();
        std::thread::spawn(move || {
            for socket in listener.incoming() {
                let mut connection = Connection::new(socket.unwrap(), SOON, SOON);
                let Ok(head) = connection.head() else {
                    continue;
                };
                let body = String::from_utf8(connection.body(&head).unwrap().to_vec()).unwrap();
                let answer = respond(&head, &body);
                bodies.lock().unwrap().push(body);
                connection.answer(&answer, false).unwrap();
            }
        });
        receiver
    }

    pub fn bodies(&self) -> Vec<String> {
        self.bodies.lock().unwrap().clone()
    }
}

/// A running `oracle.py serve`.
pub struct Oracle {
    pub url: String,
    child: Child,
}

impl Oracle {
    pub fn command() -> Command {
        let mut command = Command::new("python3");
        command.arg(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/tests/vendors/http_destination/oracle.py"
        ));
        command
            .env("SECRET", super::SECRET)
            .env("SIGNING_SECRET", super::SIGNING_SECRET);
        command
    }

    pub fn start() -> Self {
        let mut child = Self::command()
            .arg("serve")
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let url = BufReader::new(child.stdout.take().unwrap())
            .lines()
            .next()
            .expect("the oracle starts")
            .unwrap();
        Self { url, child }
    }
}

impl Drop for Oracle {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

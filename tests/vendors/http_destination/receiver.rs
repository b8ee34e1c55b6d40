//! Receivers on loopback: one that a test scripts, and one that is built from other projects'
//! libraries.

use std::io::{BufRead, BufReader};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};

use onceward_wire::{Answer, Connection, Head};

use crate::support::{SOON, programs, wait};

pub struct Receiver {
    pub url: String,
    requests: Arc<Mutex<Vec<(Head, String)>>>,
}

impl Receiver {
    pub fn start(mut respond: impl FnMut(&Head, &str) -> Answer + Send + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let receiver = Self {
            url: format!("http://{}/send", listener.local_addr().unwrap()),
            requests: Arc::default(),
        };
        let requests = receiver.requests.clone();
        std::thread::spawn(move || {
            for socket in listener.incoming() {
                let mut connection = Connection::new(socket.unwrap(), SOON, SOON);
                let Ok(head) = connection.head() else {
                    continue;
                };
                let body = String::from_utf8(connection.body(&head).unwrap().to_vec()).unwrap();
                let answer = respond(&head, &body);
                requests.lock().unwrap().push((head, body));
                connection.answer(&answer, false).unwrap();
            }
        });
        receiver
    }

    pub fn bodies(&self) -> Vec<String> {
        Vec::from_iter(self.requests().into_iter().map(|(_, body)| body))
    }

    pub fn requests(&self) -> Vec<(Head, String)> {
        self.requests.lock().unwrap().clone()
    }

    /// The scheme, host and port.
    pub fn origin(&self) -> &str {
        self.url.trim_end_matches("/send")
    }
}

/// A server of another project, which ends with the test.
pub struct Daemon(Child);

impl Daemon {
    /// Starts it, and waits until it listens on `address`.
    pub fn start(command: &mut Command, address: SocketAddr) -> Self {
        let mut daemon = Self::spawn(command);
        wait(&format!("{command:?} listens"), || {
            assert!(
                daemon.0.try_wait().unwrap().is_none(),
                "{command:?} has ended"
            );
            TcpStream::connect(address).is_ok()
        });
        daemon
    }

    pub fn spawn(command: &mut Command) -> Self {
        Self(
            command
                .spawn()
                .unwrap_or_else(|error| panic!("{command:?}: {error}")),
        )
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A running `oracle.py serve`.
pub struct Oracle {
    pub url: String,
    child: Child,
}

impl Oracle {
    pub fn command() -> Command {
        let mut command = programs::command("python3");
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

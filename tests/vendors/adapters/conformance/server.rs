//! A server that responds as each test scripts it, and records what arrives.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::JoinHandle;

use serde_json::json;

use super::{PATIENCE, TOKEN};

/// What the server does with the next message request (the login has its own list).
#[derive(Clone)]
pub enum Act {
    /// Answers with these bytes and closes.
    Say(Vec<u8>),
    /// Closes the connection without reading.
    CloseAtOnce,
    /// Reads the request and closes.
    CloseAfterReading,
    /// Reads the request and says no more until the client hangs up.
    Silence,
}

pub struct Request {
    pub path: String,
    pub head: String,
    pub body: Vec<u8>,
}

impl Request {
    pub fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().find_map(|line| {
            let (key, value) = line.split_once(':')?;
            key.eq_ignore_ascii_case(name).then(|| value.trim())
        })
    }
}

/// Chooses the response to a request, or leaves it to the rest of the desk.
pub type Script = Box<dyn FnMut(&Request) -> Option<Act> + Send>;

#[derive(Default)]
pub struct Desk {
    pub script: Option<Script>,
    pub act: Option<Act>,
    pub logins: Vec<Act>,
    pub tokens: usize,
    pub seen: Vec<Request>,
}

pub struct Server {
    pub address: SocketAddr,
    pub desk: Arc<Mutex<Desk>>,
    pub stopping: Arc<AtomicBool>,
    pub acceptor: Option<JoinHandle<()>>,
}

impl Server {
    pub fn start() -> Self {
        let listener = TcpListener::bind(crate::support::ports::reserve()).expect("a free port");
        let address = listener.local_addr().expect("its address");
        let (desk, stopping) = (
            Arc::new(Mutex::new(Desk::default())),
            Arc::new(AtomicBool::new(false)),
        );
        let acceptor = {
            let (desk, stopping) = (desk.clone(), stopping.clone());
            std::thread::spawn(move || {
                let mut connections = Vec::new();
                for stream in listener.incoming() {
                    if stopping.load(Ordering::SeqCst) {
                        break;
                    }
                    let desk = desk.clone();
                    connections.push(std::thread::spawn(move || {
                        serve(stream.expect("accepted"), &desk)
                    }));
                }
                // Dropping is not enough: a process that another test is starting holds a copy
                // until its exec.
                rustix::net::shutdown(listener, rustix::net::Shutdown::Both)
                    .expect("stops listening");
                for connection in connections {
                    connection.join().expect("the server does not panic");
                }
            })
        };
        Self {
            address,
            desk,
            stopping,
            acceptor: Some(acceptor),
        }
    }

    pub fn desk(&self) -> MutexGuard<'_, Desk> {
        self.desk.lock().expect("the server does not panic")
    }

    pub fn messages(&self) -> usize {
        self.desk()
            .seen
            .iter()
            .filter(|request| request.head.starts_with("POST ") && request.path != "/v1/token")
            .count()
    }

    pub fn logins(&self) -> usize {
        self.desk()
            .seen
            .iter()
            .filter(|request| request.path == "/v1/token")
            .count()
    }

    /// Closes the door; every connection has ended when this returns.
    pub fn stop(&mut self) {
        if let Some(acceptor) = self.acceptor.take() {
            self.stopping.store(true, Ordering::SeqCst);
            // Wakes the acceptor; refused if it has gone already.
            let _ = TcpStream::connect(self.address);
            acceptor.join().expect("the server does not panic");
        }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.stop();
        }
    }
}

fn serve(mut stream: TcpStream, desk: &Mutex<Desk>) {
    stream.set_read_timeout(Some(PATIENCE)).expect("a timeout");
    stream.set_write_timeout(Some(PATIENCE)).expect("a timeout");
    if matches!(desk.lock().expect("no panic").act, Some(Act::CloseAtOnce)) {
        return;
    }
    let Some(request) = read_request(&mut stream) else {
        return;
    };
    let act = {
        let mut desk = desk.lock().expect("no panic");
        let act = if let Some(act) = desk.script.as_mut().and_then(|script| script(&request)) {
            act
        } else if request.path == "/v1/token" {
            let scripted = (!desk.logins.is_empty()).then(|| desk.logins.remove(0));
            scripted.unwrap_or_else(|| {
                desk.tokens += 1;
                token_answer(&format!("{TOKEN}{}", desk.tokens - 1))
            })
        } else if request.head.starts_with("GET ") {
            // Satisfies the probe of every adapter that logs in with a query.
            say(200, "", r#"{"balance": 1, "header": {"resultCode": 0}}"#)
        } else {
            desk.act.clone().expect("the test says what comes")
        };
        desk.seen.push(request);
        act
    };
    match act {
        Act::Say(bytes) => {
            // The client may hang up in the middle of an answer that is too large.
            let _ = stream.write_all(&bytes);
            let _ = stream.shutdown(Shutdown::Write);
            drain(&mut stream);
        }
        Act::Silence => drain(&mut stream),
        Act::CloseAfterReading | Act::CloseAtOnce => {}
    }
}

fn read_request(stream: &mut TcpStream) -> Option<Request> {
    let mut bytes = Vec::new();
    let mut piece = [0; 4096];
    loop {
        if let Some(end) = bytes.windows(4).position(|window| window == b"\r\n\r\n") {
            let head = String::from_utf8(bytes[..end].to_vec()).expect("an ASCII head");
            let mut request = Request {
                path: String::new(),
                body: bytes[end + 4..].to_vec(),
                head,
            };
            request.path = request.head.split(' ').nth(1).expect("a target").to_owned();
            let length: usize = request
                .header("content-length")
                .map_or(0, |text| text.parse().expect("a length"));
            while request.body.len() < length {
                let read = stream.read(&mut piece).ok().filter(|&read| read > 0)?;
                request.body.extend_from_slice(&piece[..read]);
            }
            return Some(request);
        }
        let read = stream.read(&mut piece).ok().filter(|&read| read > 0)?;
        bytes.extend_from_slice(&piece[..read]);
    }
}

fn drain(stream: &mut TcpStream) {
    let mut piece = [0; 4096];
    while stream.read(&mut piece).is_ok_and(|read| read > 0) {}
}

pub fn say(status: u16, headers: &str, body: &str) -> Act {
    let length = body.len();
    Act::Say(
        format!("HTTP/1.1 {status} X\r\nContent-Length: {length}\r\n{headers}\r\n{body}")
            .into_bytes(),
    )
}

pub fn token_answer(token: &str) -> Act {
    say(
        200,
        "",
        &json!({"accesstoken": token, "type": "Bearer"}).to_string(),
    )
}

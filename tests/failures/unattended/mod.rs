//! A branch that nobody watches: long outages, links that half work, heartbeats, failed starts and
//! reloads.

mod broken_settings;
mod head_office;
mod lasting;
mod late;
mod links;
mod offsite;
mod reload;
mod silence;
mod three_days;
mod years;

use std::fs::Permissions;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::support::{World, wait};

const HOUR_MS: i64 = 3_600_000;
const HOUR: Duration = Duration::from_secs(3_600);
const QUIET: &str = "quiet_hours = ['21:00', '08:00']";
const BIZPPURIO: &str = "[[destination]]\nname = 'biz'\ntype = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'branch'
                         password = 'file:password'\nfrom = '0212345678'\nreports = 'off'\nrate = ''\ntimeout = '2s'";
const TEXT: (&str, &str) = ("payload", r#"'{"text":"hello"}'"#);

/// Replaces a part of the settings file.
#[track_caller]
fn edit(world: &World, old: &str, new: &str) {
    let text = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
    assert!(text.contains(old), "{old} is not in:\n{text}");
    world.write("onceward.toml", &text.replacen(old, new, 1));
}

fn set_quiet_hours(world: &World) {
    edit(world, "[agent]", &format!("[agent]\n{QUIET}"));
}

pub fn write_secret(world: &World, name: &str, text: &str) {
    let new = world.path("secret.new");
    std::fs::write(&new, text).expect("written");
    std::fs::set_permissions(&new, Permissions::from_mode(0o600)).expect("set");
    std::fs::rename(new, world.path(name)).expect("renamed");
}

fn sql(world: &World, sql: &str) -> String {
    world.rows("inbox", sql)
}

fn state(world: &World, destination: &str) -> String {
    sql(
        world,
        &format!("SELECT state FROM destination WHERE name = '{destination}'"),
    )
}

/// Lets time pass at a hundred times its speed until it is so.
#[track_caller]
fn hurry(world: &World, what: &str, mut is_so: impl FnMut() -> bool) {
    wait(what, || {
        is_so() || {
            world.skip(Duration::from_secs(5));
            std::thread::sleep(Duration::from_millis(40));
            false
        }
    });
}

/// Advances both clocks to the next such hour in Seoul. Unlike `set_time_of_day`, this is no jump.
fn skip_to(world: &World, hour: i64) {
    let ms = (hour * HOUR_MS - (world.now_ms() + 9 * HOUR_MS)).rem_euclid(24 * HOUR_MS);
    world.skip(Duration::from_millis(ms as u64 + 1_000));
}

/// An HTTP server that records every request, and gives each the same response.
pub struct Receiver {
    address: SocketAddr,
    requests: Arc<Mutex<Vec<String>>>,
    /// The status and the body. With `None`, the connection stays open and silent.
    response: Arc<Mutex<Option<(u16, &'static str)>>>,
}

impl Receiver {
    pub fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let this = Self {
            address: listener.local_addr().expect("bound"),
            requests: Arc::default(),
            response: Arc::new(Mutex::new(Some((200, "OK")))),
        };
        let (requests, response) = (this.requests.clone(), this.response.clone());
        std::thread::spawn(move || {
            let mut silent = Vec::new();
            for mut stream in listener.incoming().flatten() {
                let Some(request) = read_request(&stream) else {
                    continue;
                };
                let response = *response.lock().expect("sound");
                requests.lock().expect("sound").push(request);
                match response {
                    Some((status, body)) => drop(write!(
                        stream,
                        "HTTP/1.1 {status} X\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}",
                        body.len()
                    )),
                    None => silent.push(stream),
                }
            }
        });
        this
    }

    pub fn url(&self, path: &str) -> String {
        format!("http://{}{path}", self.address)
    }

    fn respond(&self, response: Option<(u16, &'static str)>) {
        *self.response.lock().expect("sound") = response;
    }

    /// The requests so far that contain this text.
    pub fn with(&self, text: &str) -> Vec<String> {
        self.requests
            .lock()
            .expect("sound")
            .iter()
            .filter(|request| request.contains(text))
            .cloned()
            .collect()
    }
}

fn read_request(stream: &TcpStream) -> Option<String> {
    let (mut reader, mut head) = (BufReader::new(stream), String::new());
    while !head.ends_with("\r\n\r\n") {
        reader.read_line(&mut head).ok().filter(|read| *read > 0)?;
    }
    let length = head
        .to_lowercase()
        .lines()
        .find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    reader
        .take(length.unwrap_or(0))
        .read_to_string(&mut head)
        .ok()
        .map(|_| head)
}

//! The local HTTP API, on a unix socket for members of its group and, if the settings want it, on a loopback address with a
//! token. `api/` has what can be asked, `guard.rs` who may.
//!
//! One thread waits for connections, and each connection has a thread of its own for as long as it lasts. Their number and
//! every wait are bounded, so that slow or hostile clients cost nothing but their own connection.

mod api;
mod ask;
mod downloads;
mod guard;
mod page;
mod proxy;
mod uploads;

use std::io;
use std::net::TcpListener;
use std::os::fd::OwnedFd;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use onceward_wire::{Answer, Connection, Head, NoRequest};
use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::Errno;
use rustix::net::{SocketFlags, accept_with, sockopt};

use self::guard::Token;
pub(crate) use self::page::{Language, Spreadsheet};
use crate::base::health::{CRASHED, Thread};
use crate::config::ListenSettings;
use crate::operations::Operator;
use crate::operations::access::who;
use crate::store::outbox::waker::Waker;

/// Most connections at once, for each of the two ways in: strangers on one never keep people off the other.
const CONNECTIONS_MAX: usize = 32;
/// Longest silence between two requests.
const IDLE: Duration = Duration::from_secs(5);
/// Longest time from a request's first byte to its last, and for a client to take its answer.
const SLOWEST: Duration = Duration::from_secs(10);
/// At the stop, requests under way may take so long.
const LAST_ANSWERS: Duration = Duration::from_secs(5);

/// The running server.
pub struct Server {
    shared: Arc<Shared>,
    thread: JoinHandle<()>,
    socket: PathBuf,
}

struct Shared {
    operator: Arc<Operator>,
    /// Rings at the stop.
    waker: Waker,
    stopping: AtomicBool,
    /// Cloned by each request while it is answered.
    answering: Arc<()>,
    uploads: uploads::Slots,
}

/// One way in: the unix socket, or the loopback address with its token.
struct Door {
    listener: OwnedFd,
    token: Option<Token>,
    /// Cloned by each connection.
    open: Arc<()>,
}

impl Server {
    /// Listens, and answers from now on.
    pub fn start(settings: &ListenSettings, operator: Arc<Operator>) -> io::Result<Self> {
        let named = |place: &dyn std::fmt::Display| {
            let place = place.to_string();
            move |error: io::Error| io::Error::new(error.kind(), format!("[listen] {place}: {error}"))
        };
        let socket = settings.socket.clone();
        let listener = bind_socket(&socket).map_err(named(&socket.display()))?;
        let mut doors = vec![Door { listener: listener.into(), token: None, open: Arc::default() }];
        if let Some(address) = settings.http {
            let listener = TcpListener::bind(address).map_err(named(&address))?;
            listener.set_nonblocking(true)?;
            let token = Some(Token::new(listener.local_addr()?, settings.token.clone()));
            doors.push(Door { listener: listener.into(), token, open: Arc::default() });
        }
        let shared = Arc::new(Shared {
            operator,
            waker: Waker::new()?,
            stopping: AtomicBool::new(false),
            answering: Arc::default(),
            uploads: uploads::Slots::default(),
        });
        let accepting = shared.clone();
        let thread =
            std::thread::Builder::new().name("listen".into()).spawn(move || accept(&accepting, &doors))?;
        Ok(Self { shared, thread, socket })
    }

    /// Accepts nothing more, and gives requests under way a moment to end.
    pub fn stop(self) {
        self.shared.stopping.store(true, Ordering::SeqCst);
        self.shared.waker.wake();
        let _ = self.thread.join();
        let _ = std::fs::remove_file(&self.socket);
        let end = Instant::now() + LAST_ANSWERS;
        while Arc::strong_count(&self.shared.answering) > 1 && Instant::now() < end {
            std::thread::sleep(Duration::from_millis(10));
        }
    }
}

/// Binds the socket. A file that nobody answers on is left from an agent that died.
fn bind_socket(path: &Path) -> io::Result<UnixListener> {
    match UnixStream::connect(path) {
        Ok(_) => {
            return Err(io::Error::new(
                io::ErrorKind::AddrInUse,
                "another process is already listening on it",
            ));
        }
        Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => std::fs::remove_file(path)?,
        Err(_) => {}
    }
    let listener = UnixListener::bind(path).map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => io::Error::new(
            error.kind(),
            "the directory does not exist. Create it, or set `socket` to another path",
        ),
        _ => error,
    })?;
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o660))?;
    listener.set_nonblocking(true)?;
    Ok(listener)
}

/// Hands each connection to a thread of its own.
fn accept(shared: &Arc<Shared>, doors: &[Door]) {
    while !shared.stopping.load(Ordering::SeqCst) {
        let mut fds = vec![PollFd::new(shared.waker.fd(), PollFlags::IN)];
        fds.extend(doors.iter().map(|door| PollFd::new(&door.listener, PollFlags::IN)));
        let _ = poll(&mut fds, None);
        for door in doors {
            let begun = match accept_with(&door.listener, SocketFlags::CLOEXEC) {
                Err(Errno::WOULDBLOCK) => continue,
                // Of std's types for sockets this one does for both doors.
                accepted => {
                    accepted.map_err(Into::into).and_then(|socket| serve(shared, socket.into(), door))
                }
            };
            if let Err(error) = begun {
                shared.operator.health().report(Thread::Api, format!("cannot serve a connection: {error}"));
                // Most likely there are no file descriptors left.
                std::thread::sleep(Duration::from_millis(100));
            }
        }
    }
}

/// Answers one connection's requests, in a thread of its own.
fn serve(shared: &Arc<Shared>, stream: UnixStream, door: &Door) -> io::Result<()> {
    if Arc::strong_count(&door.open) > CONNECTIONS_MAX {
        return Ok(()); // closes it
    }
    stream.set_write_timeout(Some(SLOWEST))?;
    if door.token.is_some() {
        sockopt::set_tcp_nodelay(&stream, true)?;
    }
    let (shared, open, token) = (shared.clone(), door.open.clone(), door.token.clone());
    let work = move || {
        let _open = open;
        let mut connection = Connection::new(stream, IDLE, SLOWEST).with_body_limit(uploads::BYTES_MAX);
        while !shared.stopping.load(Ordering::SeqCst) {
            let head = match connection.head() {
                Ok(head) => head,
                Err(NoRequest::Gone) => return,
                Err(NoRequest::Bad(answer)) => return connection.refuse(&answer),
            };
            let _answering = shared.answering.clone();
            let is_upload = uploads::is_upload(&shared.operator, &head);
            let slot = match shared.uploads.admit(&head, is_upload) {
                Ok(slot) => slot,
                Err(answer) => return connection.refuse(&answer),
            };
            if let Err(answer) = shared.admit(&head, token.as_ref()) {
                drop(slot);
                return connection.refuse(&answer);
            }
            let who = match token {
                Some(_) => "API token".to_owned(),
                None => who::peer(&connection.socket, head.header("Onceward-User")),
            };
            if is_upload {
                connection.extend_deadline(uploads::TIMEOUT);
            }
            let Ok(body) = connection.body(&head) else { return };
            let answer = shared
                .operator
                .health()
                .guard(Thread::Api, || shared.answer(&head, body, &who, token.is_none()));
            let answer =
                answer.unwrap_or_else(|| Answer::text(500, format!("The request failed: {CRASHED}\n")));
            // Closing the connection frees the buffer of a large body.
            let keep_alive = head.keep_alive && slot.is_none();
            if connection.answer(&answer, keep_alive).is_err() || !keep_alive {
                return;
            }
        }
    };
    std::thread::Builder::new().name("request".into()).spawn(work).map(drop)
}

impl Shared {
    /// `token` is `None` on the Unix socket.
    fn admit(&self, head: &Head, token: Option<&Token>) -> Result<(), Answer> {
        match proxy::public_url(&self.operator, head) {
            Some(url) => proxy::admit(url, head),
            None => token.map_or(Ok(()), |token| token.admits(head)),
        }
    }

    fn answer(&self, head: &Head, body: &[u8], who: &str, on_socket: bool) -> Answer {
        let _ = crate::base::kill::point("api-before-answer");
        match head.path().strip_prefix("/v1/ask/") {
            Some(name) if on_socket => ask::by_name(&self.operator, name, body, who),
            _ if page::is_at(head.path()) => page::answer(&self.operator, head, body),
            _ => api::answer(&self.operator, head, body, who),
        }
    }
}

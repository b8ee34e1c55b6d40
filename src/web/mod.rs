//! The HTTP server, on a Unix socket for members of its group, and optionally on a loopback address
//! with a token. `api/` has the routes, and `guard.rs` the access control.
//!
//! One thread accepts connections, and each connection has its own thread. A request then goes to
//! `ask.rs` (the command line's requests), `page/` or `api/`.
//!
//! # Invariants
//!
//! - The number of connections and every wait are bounded, so that a slow or hostile client blocks
//!   only its own connection.
//! - No connection is dropped for lack of a thread. It waits in the kernel's queue.
//! - A body is read only after its request is admitted, by `guard.rs` or `proxy.rs`.
//! - `/v1/ask/` is served only on the Unix socket.
//! - A request keeps the settings that it began with, even if they are reloaded meanwhile.

mod api;
pub(crate) mod ask;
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
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use onceward_wire::{Answer, Connection, Head, NoRequest};
use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::Errno;
use rustix::net::{SocketFlags, accept_with, listen, sockopt};

use self::guard::Token;
pub(crate) use self::page::{Language, ListResults, Spreadsheet};
use crate::base::current::Current;
use crate::base::health::{CRASHED, Thread};
use crate::config::ListenSettings;
use crate::operations::Operator;
use crate::operations::access::who;
use crate::store::outbox::waker::Waker;

/// Maximum connections that are served per listener, so that a flood on one never blocks the other.
const CONNECTIONS_MAX: usize = 32;
/// Connections that can wait for a thread. A Unix socket has the kernel's maximum by default.
const TCP_BACKLOG: i32 = 1_024;
const IDLE_TIMEOUT: Duration = Duration::from_secs(5);
/// Bounds both reading a whole request and writing its response.
const IO_TIMEOUT: Duration = Duration::from_secs(10);
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

/// The running server.
pub struct Server {
    shared: Arc<Shared>,
    thread: JoinHandle<()>,
    socket: PathBuf,
}

struct Shared {
    operator: Current<Operator>,
    waker: Waker,
    stopping: AtomicBool,
    /// Counts the requests in flight, each of which holds a clone.
    in_flight: Arc<()>,
    uploads: uploads::Slots,
    gate: uploads::Gate,
}

struct Listener {
    fd: OwnedFd,
    /// The access control of the loopback listener. `None` for the Unix socket.
    token: Option<Token>,
    open: Arc<OpenConnections>,
}

/// The number of connections that a listener serves.
#[derive(Default)]
struct OpenConnections(AtomicUsize);

impl OpenConnections {
    fn is_full(&self) -> bool {
        self.0.load(Ordering::SeqCst) >= CONNECTIONS_MAX
    }
}

/// Counts a connection until it is dropped, and then lets the next one in.
struct Seat {
    open: Arc<OpenConnections>,
    waker: Waker,
}

impl Seat {
    fn take(open: &Arc<OpenConnections>, waker: &Waker) -> Self {
        open.0.fetch_add(1, Ordering::SeqCst);
        Self {
            open: open.clone(),
            waker: waker.clone(),
        }
    }
}

impl Drop for Seat {
    fn drop(&mut self) {
        if self.open.0.fetch_sub(1, Ordering::SeqCst) == CONNECTIONS_MAX {
            self.waker.interrupt();
        }
    }
}

impl Server {
    /// Binds the listeners and starts serving.
    pub fn start(settings: &ListenSettings, operator: Arc<Operator>) -> io::Result<Self> {
        let named = |place: &dyn std::fmt::Display| {
            let place = place.to_string();
            move |error: io::Error| {
                io::Error::new(error.kind(), format!("[listen] {place}: {error}"))
            }
        };

        let socket = settings.socket.clone();
        let listener = bind_socket(&socket).map_err(named(&socket.display()))?;
        let mut listeners = vec![Listener {
            fd: listener.into(),
            token: None,
            open: Arc::default(),
        }];

        if let Some(address) = settings.http {
            let listener = TcpListener::bind(address).map_err(named(&address))?;
            listener.set_nonblocking(true)?;
            listen(&listener, TCP_BACKLOG)?;
            let token = Some(Token::new(listener.local_addr()?, settings.token.clone()));
            listeners.push(Listener {
                fd: listener.into(),
                token,
                open: Arc::default(),
            });
        }

        let shared = Arc::new(Shared {
            operator: Current::new(operator),
            waker: Waker::new()?,
            stopping: AtomicBool::new(false),
            in_flight: Arc::default(),
            uploads: uploads::Slots::default(),
            gate: uploads::Gate::default(),
        });
        let accepting = shared.clone();
        let thread = std::thread::Builder::new()
            .name("listen".into())
            .spawn(move || accept(&accepting, &listeners))?;

        Ok(Self {
            shared,
            thread,
            socket,
        })
    }

    /// Stops accepting connections, and waits briefly for requests in flight.
    pub fn stop(self) {
        self.shared.stopping.store(true, Ordering::SeqCst);
        self.shared.waker.wake();
        let _ = self.thread.join();
        let _ = std::fs::remove_file(&self.socket);

        let end = Instant::now() + SHUTDOWN_TIMEOUT;
        while Arc::strong_count(&self.shared.in_flight) > 1 && Instant::now() < end {
            std::thread::sleep(Duration::from_millis(10));
        }
    }
}

/// Binds the Unix socket. A socket file that refuses connections was left by a crashed agent, and
/// is replaced.
fn bind_socket(path: &Path) -> io::Result<UnixListener> {
    match UnixStream::connect(path) {
        Ok(_) => {
            return Err(io::Error::new(
                io::ErrorKind::AddrInUse,
                "another process is already listening on it",
            ));
        }
        Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => {
            std::fs::remove_file(path)?
        }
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

fn accept(shared: &Arc<Shared>, listeners: &[Listener]) {
    while !shared.stopping.load(Ordering::SeqCst) {
        let with_room = || listeners.iter().filter(|one| !one.open.is_full());

        let mut fds = vec![PollFd::new(shared.waker.fd(), PollFlags::IN)];
        for listener in with_room() {
            fds.push(PollFd::new(&listener.fd, PollFlags::IN));
        }
        let _ = poll(&mut fds, None);
        if !fds[0].revents().is_empty() {
            shared.waker.drain();
        }

        for listener in with_room() {
            let begun = match accept_with(&listener.fd, SocketFlags::CLOEXEC) {
                Err(Errno::WOULDBLOCK) => continue,
                Err(error) => Err(error.into()),
                // `UnixStream` also works for a TCP socket.
                Ok(socket) => start_connection(shared, socket.into(), listener),
            };
            if let Err(error) = begun {
                let text = format!("cannot serve a connection: {error}");
                shared.operator.get().health().report(Thread::Api, text);
                // Most likely there are no file descriptors left.
                std::thread::sleep(Duration::from_millis(100));
            }
        }
    }
}

/// Starts the thread of a connection.
fn start_connection(
    shared: &Arc<Shared>,
    stream: UnixStream,
    listener: &Listener,
) -> io::Result<()> {
    stream.set_write_timeout(Some(IO_TIMEOUT))?;
    if listener.token.is_some() {
        sockopt::set_tcp_nodelay(&stream, true)?;
    }

    let shared = shared.clone();
    let seat = Seat::take(&listener.open, &shared.waker);
    let token = listener.token.clone();
    let work = move || serve(&shared, stream, token.as_ref(), &seat);
    std::thread::Builder::new()
        .name("request".into())
        .spawn(work)?;
    Ok(())
}

/// Answers the requests of one connection, until it closes or the server stops.
fn serve(shared: &Shared, stream: UnixStream, token: Option<&Token>, seat: &Seat) {
    let on_socket = token.is_none();
    let body_limit = uploads::body_limit(on_socket);
    let mut connection = Connection::new(stream, IDLE_TIMEOUT, IO_TIMEOUT);

    while !shared.stopping.load(Ordering::SeqCst) {
        // The size is checked below, where the head tells whether a person reads the refusal.
        connection = connection.with_body_limit(uploads::ANNOUNCED_BYTES_MAX);
        let head = match connection.head() {
            Ok(head) => head,
            Err(NoRequest::Gone) => return,
            Err(NoRequest::Bad(answer)) => return connection.refuse(&answer),
        };
        let _in_flight = shared.in_flight.clone();
        let operator = shared.operator();

        connection = connection.with_body_limit(body_limit);
        if head.body_bytes > body_limit {
            let answer = uploads::too_large(body_limit);
            return connection.refuse(&for_its_reader(&operator, &head, token, answer));
        }
        if on_socket && uploads::is_large_run(&head) {
            return serve_large_run(shared, connection, &head);
        }

        let is_upload = uploads::is_upload(&operator, &head);
        let slot = match shared.uploads.admit(&head, is_upload) {
            Ok(slot) => slot,
            Err(answer) => {
                if admit(&operator, &head, token).is_ok() {
                    api::note_unread_body(&operator, &head);
                }
                return connection.refuse(&for_its_reader(&operator, &head, token, answer));
            }
        };
        if let Err(answer) = admit(&operator, &head, token) {
            drop(slot);
            return connection.refuse(&answer);
        }
        let who = if on_socket {
            who::peer(&connection.socket, head.header("Onceward-User"))
        } else {
            "API token".to_owned()
        };

        if is_upload {
            connection.extend_deadline(uploads::TIMEOUT);
        }
        let Ok(body) = connection.body(&head) else {
            return api::note_unread_body(&operator, &head);
        };

        let answer = guarded(&operator, || {
            let needs_memory = is_upload && !uploads::is_small_run(&head);
            let _no_large_run = needs_memory.then(|| shared.gate.enter());
            answer(&operator, &head, body, &who, on_socket)
        });

        // Closing the connection frees the buffer of a large body, or a thread for the next client.
        let keep_alive = head.keep_alive && slot.is_none() && !seat.open.is_full();
        let is_open = connection.answer(&answer, keep_alive).is_ok() && keep_alive;
        if is_upload {
            drop(answer);
            onceward_allocator::trim();
        }
        if !is_open {
            return;
        }
    }
}

/// The refusal of an unread body: a page if a signed-in person has posted a file, or else `answer`.
fn for_its_reader(
    operator: &Operator,
    head: &Head,
    token: Option<&Token>,
    answer: Answer,
) -> Answer {
    if admit(operator, head, token).is_ok() && page::is_upload(operator, head) {
        page::refuse_upload(operator, head, &answer)
    } else {
        answer
    }
}

/// Answers a job's large run on the socket, and closes its connection.
fn serve_large_run(shared: &Shared, mut connection: Connection<UnixStream>, head: &Head) {
    if let Err(answer) = admit(&shared.operator(), head, None) {
        return connection.refuse(&answer);
    }

    let alone = shared.gate.enter_alone();
    let operator = shared.operator();
    connection.extend_deadline(uploads::TIMEOUT);
    if let Ok(output) = connection.body(head) {
        let answer = guarded(&operator, || ask::large_run(&operator, head, output));
        let _ = connection.answer(&answer, false);
    }

    // The buffer is freed before the next one is filled.
    drop(connection);
    onceward_allocator::trim();
    drop(alone);
}

/// Turns a panic into a response.
fn guarded(operator: &Operator, work: impl FnOnce() -> Answer) -> Answer {
    let answer = operator.health().guard(Thread::Api, work);
    answer.unwrap_or_else(|| Answer::text(500, format!("The request failed: {CRASHED}\n")))
}

impl Shared {
    /// The operator for a new request, with the settings of the last reload.
    fn operator(&self) -> Arc<Operator> {
        let operator = self.operator.get();
        let Some(successor) = operator.successor().map(Arc::new) else {
            return operator;
        };

        self.operator.set(successor.clone());
        successor
    }
}

/// Admits a request, or returns the error response. `token` is `None` on the Unix socket.
fn admit(operator: &Operator, head: &Head, token: Option<&Token>) -> Result<(), Answer> {
    if let Some(url) = proxy::public_url(operator, head) {
        proxy::admit(url, head)
    } else if let Some(token) = token {
        token.admits(head, operator.reloaded_settings().as_deref())
    } else {
        Ok(())
    }
}

fn answer(operator: &Operator, head: &Head, body: &[u8], who: &str, on_socket: bool) -> Answer {
    let _ = crate::base::kill::point("api-before-answer");

    match head.path().strip_prefix("/v1/ask/") {
        Some(name) if on_socket => ask::by_name(operator, name, body, who),
        _ if page::takes(head) => page::answer(operator, head, body),
        _ => api::answer(operator, head, body, who),
    }
}

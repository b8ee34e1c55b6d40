//! Accepts connections, and can refuse them for a while.
//!
//! Linux lets a listening socket be shut down and listen again. In between it keeps its port, and
//! the kernel refuses every connection, as if no program were there.

use std::io::{self, ErrorKind};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use rustix::net::{AddressFamily, SocketType, sockopt};

/// Maximum number of connections that wait to be accepted.
const BACKLOG: i32 = 1024;

pub(crate) struct Listener {
    pub address: SocketAddr,
    socket: TcpListener,
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    refusing: bool,
    stopped: bool,
    connections: Vec<Weak<TcpStream>>,
}

impl Listener {
    pub fn bind(wanted: SocketAddr) -> io::Result<Self> {
        // A port that the kernel picks is lost when the socket is shut down. So one socket finds a
        // free port, and the one that listens asks for it by number.
        let family = if wanted.is_ipv4() {
            AddressFamily::INET
        } else {
            AddressFamily::INET6
        };
        let finder = rustix::net::socket(family, SocketType::STREAM, None)?;
        sockopt::set_socket_reuseaddr(&finder, true)?;
        rustix::net::bind(&finder, &wanted)?;
        let address = rustix::net::getsockname(&finder)?.try_into()?;

        let socket = TcpListener::bind(address)?;
        Ok(Self {
            address,
            socket,
            state: Mutex::default(),
            changed: Condvar::new(),
        })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Serves each connection in a thread of its own.
    pub fn accept_until_stop(&self, serve: impl Fn(&TcpStream) + Clone + Send + 'static) {
        loop {
            let accepted = self.socket.accept();
            let mut state = self.state();
            match accepted {
                Ok((stream, _)) if !state.refusing && !state.stopped => {
                    let stream = Arc::new(stream);
                    state
                        .connections
                        .retain(|connection| connection.strong_count() > 0);
                    state.connections.push(Arc::downgrade(&stream));

                    let serve = serve.clone();
                    // Without a thread the connection just ends, as at any overloaded server.
                    let _ = std::thread::Builder::new().spawn(move || serve(&stream));
                }
                Ok(_) => {}
                // After a shutdown, wait until the socket listens again. Any other error, such as
                // too many open files, may be temporary.
                Err(error) => {
                    let pause = self
                        .changed
                        .wait_while(state, |state| state.refusing && !state.stopped);
                    if pause.unwrap_or_else(PoisonError::into_inner).stopped {
                        return;
                    }
                    if error.kind() != ErrorKind::InvalidInput {
                        std::thread::sleep(Duration::from_millis(10));
                    }
                }
            }
        }
    }

    pub fn refuse(&self, refuse: bool) -> io::Result<()> {
        let mut state = self.state();
        if refuse == state.refusing {
            return Ok(());
        }

        if refuse {
            rustix::net::shutdown(&self.socket, rustix::net::Shutdown::Both)?;
            // Requests in flight are still answered.
            state.end_connections(Shutdown::Read);
        } else {
            rustix::net::listen(&self.socket, BACKLOG)?;
        }

        state.refusing = refuse;
        self.changed.notify_all();
        Ok(())
    }

    pub fn stop(&self) {
        let mut state = self.state();
        state.stopped = true;
        // This fails if the socket is already shut down.
        let _ = rustix::net::shutdown(&self.socket, rustix::net::Shutdown::Both);
        state.end_connections(Shutdown::Both);
        self.changed.notify_all();
    }
}

impl State {
    fn end_connections(&mut self, how: Shutdown) {
        for connection in self.connections.drain(..) {
            if let Some(connection) = connection.upgrade() {
                let _ = connection.shutdown(how); // fails if the client has disconnected
            }
        }
    }
}

//! A connection that waits for a busy agent, but not for a frozen one, whose socket still accepts
//! connections.

use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::{Duration, Instant};

use crate::base::clock;

/// Generous, because a backup of a large database takes minutes.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(600);
const PING_EVERY: Duration = Duration::from_secs(2);
const PING_TIMEOUT: Duration = Duration::from_secs(8);

pub(super) struct AgentStream<'a> {
    stream: UnixStream,
    socket: &'a Path,
    deadline: Instant,
}

impl<'a> AgentStream<'a> {
    pub(super) fn new(stream: UnixStream, socket: &'a Path) -> io::Result<Self> {
        stream.set_read_timeout(Some(PING_EVERY))?;
        stream.set_write_timeout(Some(PING_EVERY))?;
        Ok(Self {
            stream,
            socket,
            deadline: clock::mono() + RESPONSE_TIMEOUT,
        })
    }

    /// Retries `transfer` until it completes, the agent fails to answer a ping, or the deadline
    /// passes.
    fn while_alive(
        &mut self,
        mut transfer: impl FnMut(&mut UnixStream) -> io::Result<usize>,
    ) -> io::Result<usize> {
        let mut is_frozen = false;
        loop {
            match transfer(&mut self.stream) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                // A command that handles a signal still needs the response.
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                done => return done,
            }

            if is_frozen || clock::mono() >= self.deadline {
                return Err(io::Error::new(
                    ErrorKind::TimedOut,
                    "timed out; it may be frozen, or have too many connections or open files",
                ));
            }

            is_frozen = self
                .ping()
                .is_err_and(|error| error.kind() == ErrorKind::WouldBlock);
        }
    }

    /// Checks on a second connection that the agent responds. Every release refuses an unknown
    /// request at once, without using a database.
    fn ping(&self) -> io::Result<()> {
        let stream = UnixStream::connect(self.socket)?;
        stream.set_read_timeout(Some(PING_TIMEOUT))?;
        onceward_wire::post(stream, "/v1/ask/ping", &[], b"{}").map(drop)
    }
}

impl Read for AgentStream<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.while_alive(|stream| stream.read(buffer))
    }
}

impl Write for AgentStream<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.while_alive(|stream| stream.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}

//! HTTP/1.1 on one connection: read a request, write its answer, and again.
//!
//! ```no_run
//! # use std::{net::TcpListener, time::Duration};
//! # use onceward_wire::{Answer, Connection, NoRequest};
//! # let (socket, _) = TcpListener::bind("127.0.0.1:0").unwrap().accept().unwrap();
//! let mut connection = Connection::new(socket, Duration::from_secs(5), Duration::from_secs(10));
//! loop {
//!     let head = match connection.head() {
//!         Ok(head) => head,
//!         Err(NoRequest::Gone) => return,
//!         Err(NoRequest::Bad(answer)) => return connection.refuse(&answer),
//!     };
//!     let Ok(body) = connection.body(&head) else { return };
//!     let answer = Answer::text(200, format!("{} bytes for {}\n", body.len(), head.path()));
//!     if connection.answer(&answer, head.keep_alive).is_err() || !head.keep_alive {
//!         return;
//!     }
//! }
//! ```
//!
//! Everything is bounded in size and time. A request body has a `Content-Length` or is chunked.

mod answer;
mod chunked;
mod client;
mod head;

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::os::unix::net::UnixStream;
use std::time::{Duration, Instant};

pub use answer::Answer;
pub use client::post;
pub use head::{BODY_BYTES_MAX, HEAD_BYTES_MAX, Head};

const CONTINUE: &[u8] = b"HTTP/1.1 100 Continue\r\n\r\n";

/// What a connection runs over: TCP, a unix socket, or bytes in a test.
pub trait Socket: Read + Write {
    /// As [`TcpStream::set_read_timeout`].
    fn set_read_timeout(&self, timeout: Option<Duration>) -> io::Result<()>;
}

impl Socket for TcpStream {
    fn set_read_timeout(&self, timeout: Option<Duration>) -> io::Result<()> {
        self.set_read_timeout(timeout)
    }
}

impl Socket for &TcpStream {
    fn set_read_timeout(&self, timeout: Option<Duration>) -> io::Result<()> {
        TcpStream::set_read_timeout(self, timeout)
    }
}

impl Socket for UnixStream {
    fn set_read_timeout(&self, timeout: Option<Duration>) -> io::Result<()> {
        self.set_read_timeout(timeout)
    }
}

/// Why there is no request to answer.
#[derive(Debug)]
pub enum NoRequest {
    /// The client closed the connection, broke off or took too long.
    Gone,
    /// It sent something that is no acceptable request: [`Connection::refuse`] with this.
    Bad(Answer),
}

/// The server's side of one connection.
pub struct Connection<S> {
    /// The socket itself, for what goes beyond plain answers.
    pub socket: S,
    buffer: Vec<u8>,
    filled: usize,
    /// Length of the last request, which leaves the buffer when the next one is asked for.
    used: usize,
    idle: Duration,
    whole_request: Duration,
    /// Set by a request's first byte.
    deadline: Option<Instant>,
    timeout: Option<Duration>,
    /// The answer to a HEAD request has no body.
    without_body: bool,
    body_limit: usize,
}

impl<S: Socket> Connection<S> {
    /// `idle` is the longest silence between two requests, `whole_request` the longest time from a
    /// request's first byte to its last. A limit for writing is the socket's own
    /// (`set_write_timeout`).
    pub fn new(socket: S, idle: Duration, whole_request: Duration) -> Self {
        Self {
            socket,
            buffer: vec![0; 4 * 1024],
            filled: 0,
            used: 0,
            idle,
            whole_request,
            deadline: None,
            timeout: None,
            without_body: false,
            body_limit: BODY_BYTES_MAX,
        }
    }

    /// Accepts a `Content-Length` of up to `bytes` instead of [`BODY_BYTES_MAX`].
    #[must_use]
    pub fn with_body_limit(self, bytes: usize) -> Self {
        Self {
            body_limit: bytes,
            ..self
        }
    }

    /// Gives the client this long, from now, to send the rest of the current request.
    pub fn extend_deadline(&mut self, time: Duration) {
        self.deadline = Some(Instant::now() + time);
    }

    /// Waits for the next request and reads its head, so that it can be refused before its body is
    /// read. A chunked body is read here as well, because its length is not known otherwise.
    pub fn head(&mut self) -> Result<Head, NoRequest> {
        if self.used > self.filled {
            // nobody read the last body, so the next request cannot be found
            return Err(NoRequest::Gone);
        }
        self.buffer.copy_within(self.used..self.filled, 0);
        self.filled -= self.used;
        self.used = 0;
        self.without_body = false;
        self.deadline = (self.filled > 0).then(|| Instant::now() + self.whole_request);
        loop {
            // An earlier body may have made the buffer larger than a head may be.
            let readable = self.filled.min(HEAD_BYTES_MAX);
            if let Some(mut head) =
                Head::parse(&self.buffer[..readable], self.body_limit).map_err(NoRequest::Bad)?
            {
                self.used = head.bytes + head.body_bytes;
                self.without_body = head.method == "HEAD";
                if head.chunked {
                    head.body_bytes = self.read_chunks(&head)?;
                }
                return Ok(head);
            }
            if self.filled >= HEAD_BYTES_MAX {
                return Err(NoRequest::Bad(Answer::text(
                    431,
                    "The request headers are too large.\n",
                )));
            }
            self.read_more().map_err(|_| NoRequest::Gone)?;
        }
    }

    /// Reads the body that belongs to `head`. An error means that the client is gone.
    pub fn body(&mut self, head: &Head) -> io::Result<&[u8]> {
        let end = head.bytes + head.body_bytes;
        if self.filled < end && head.expects_continue {
            self.socket.write_all(CONTINUE)?;
        }
        while self.filled < end {
            self.read_more()?;
        }
        Ok(&self.buffer[head.bytes..end])
    }

    /// Writes an answer. With `keep_alive` false it announces the end of the connection, which the
    /// caller then drops.
    pub fn answer(&mut self, answer: &Answer, keep_alive: bool) -> io::Result<()> {
        let mut bytes = answer.head(keep_alive);
        if !self.without_body {
            bytes.extend_from_slice(&answer.body);
        }
        self.socket.write_all(&bytes)
    }

    /// Answers a request whose body was not read; the caller then drops the connection.
    ///
    /// Closing a socket over unread bytes resets it, and the client may lose the answer. So this
    /// reads on for a moment.
    pub fn refuse(&mut self, answer: &Answer) {
        let reading = self
            .socket
            .set_read_timeout(Some(Duration::from_millis(100)));
        if self.answer(answer, false).is_err() || reading.is_err() {
            return;
        }
        let until = Instant::now() + Duration::from_millis(500);
        while Instant::now() < until && matches!(self.socket.read(&mut self.buffer), Ok(1..)) {}
    }

    fn read_more(&mut self) -> io::Result<()> {
        let timeout = match self.deadline {
            None => self.idle,
            Some(deadline) => deadline.saturating_duration_since(Instant::now()),
        };
        if timeout.is_zero() {
            return Err(ErrorKind::TimedOut.into());
        }
        // A small request on a kept connection comes in one piece and needs no change.
        if self.timeout != Some(timeout) {
            self.socket.set_read_timeout(Some(timeout))?;
            self.timeout = Some(timeout);
        }
        if self.filled == self.buffer.len() {
            self.buffer.resize(self.filled * 2, 0);
        }
        let count = loop {
            match self.socket.read(&mut self.buffer[self.filled..]) {
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                other => break other?,
            }
        };
        if count == 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        self.filled += count;
        self.deadline
            .get_or_insert_with(|| Instant::now() + self.whole_request);
        Ok(())
    }
}

#[cfg(test)]
mod tests;

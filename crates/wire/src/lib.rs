//! The server side of an HTTP/1.1 connection: it reads requests and writes their responses in turn.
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
//!
//! One buffer holds the current request from its first byte, followed by any bytes of the next. The
//! head is parsed before the body is read, so that a server can refuse a request early.
//!
//! # Invariants
//!
//! - A request whose end is ambiguous is refused, so that a proxy cannot split the stream
//!   differently (`head.rs`, `chunked.rs`).
//! - A request is read only if the whole body of the previous one was received.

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

/// The transport of a connection: TCP, a Unix socket, or bytes in a test.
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
    /// The client closed the connection, was disconnected or timed out.
    Gone,
    /// The request is invalid. Pass this response to [`Connection::refuse`].
    Bad(Answer),
}

/// The server's side of one connection.
pub struct Connection<S> {
    /// The socket, for responses that [`Connection::answer`] cannot write.
    pub socket: S,
    buffer: Vec<u8>,
    /// Number of bytes in `buffer` that were received.
    filled: usize,
    /// Length of the last request, which is removed from the buffer before the next one is read.
    used: usize,
    idle: Duration,
    whole_request: Duration,
    /// When the current request must be complete. Its first byte sets this.
    deadline: Option<Instant>,
    /// The socket's current read timeout.
    timeout: Option<Duration>,
    /// Whether the current request is a HEAD request, whose response has no body.
    without_body: bool,
    body_limit: usize,
}

impl<S: Socket> Connection<S> {
    /// Wraps a socket. `idle` is the longest wait between two requests, and `whole_request` the
    /// longest time from a request's first byte to its last. Set a write timeout on the socket
    /// itself (`set_write_timeout`).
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
            // The last body was not read, so the start of the next request is unknown.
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
            let parsed = Head::parse(&self.buffer[..readable], self.body_limit);
            if let Some(mut head) = parsed.map_err(NoRequest::Bad)? {
                self.used = head.bytes + head.body_bytes;
                self.without_body = head.method == "HEAD";
                if head.chunked {
                    head.body_bytes = self.read_chunks(&head)?;
                }
                return Ok(head);
            }

            if self.filled >= HEAD_BYTES_MAX {
                let answer = Answer::text(431, "The request headers are too large.\n");
                return Err(NoRequest::Bad(answer));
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

        // Doubling would touch up to twice the size of a large body. The pages of this buffer count
        // only once they are written. With a high limit, it is also too large for the allocator to
        // keep after the request.
        if head.body_bytes > BODY_BYTES_MAX && self.buffer.len() < end {
            let mut buffer = vec![0; head.bytes + self.body_limit.max(head.body_bytes)];
            buffer[..self.filled].copy_from_slice(&self.buffer[..self.filled]);
            self.buffer = buffer;
        }

        while self.filled < end {
            self.read_more()?;
        }
        Ok(&self.buffer[head.bytes..end])
    }

    /// Writes a response. With `keep_alive` false it announces the end of the connection, which the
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
    /// Closing a socket that has unread bytes resets the connection, and the client may lose the
    /// response. So this discards the client's input for a short time.
    pub fn refuse(&mut self, answer: &Answer) {
        let timeout_set = self
            .socket
            .set_read_timeout(Some(Duration::from_millis(100)));
        if self.answer(answer, false).is_err() || timeout_set.is_err() {
            return;
        }

        let until = Instant::now() + Duration::from_millis(500);
        while Instant::now() < until && matches!(self.socket.read(&mut self.buffer), Ok(1..)) {}
    }

    /// Appends at least one byte from the socket to the buffer, or fails.
    fn read_more(&mut self) -> io::Result<()> {
        let timeout = match self.deadline {
            None => self.idle,
            Some(deadline) => deadline.saturating_duration_since(Instant::now()),
        };
        if timeout.is_zero() {
            return Err(ErrorKind::TimedOut.into());
        }

        // A small request on a keep-alive connection arrives in one read, so the timeout rarely
        // changes.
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

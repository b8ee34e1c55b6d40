//! Writes the head and the body of a request together. ureq writes them apart, which costs a second
//! packet, and wakes the server twice.
//!
//! This layer lies above the guard. So bytes that wait here have reached no connection, and the guard
//! counts them, or refuses them, only when they leave. If the call fails before that, ureq drops them
//! with the connection.

use std::time::Instant;

use ureq::Error;
use ureq::unversioned::transport::{Buffers, NextTimeout, Transport};

use super::BUFFER_BYTES;

#[derive(Debug)]
pub(super) struct Joining {
    inner: Box<dyn Transport>,
    unwritten: Vec<u8>,
}

impl Joining {
    pub(super) fn new(inner: Box<dyn Transport>) -> Self {
        Self {
            inner,
            unwritten: Vec::new(),
        }
    }

    /// Writes the bytes that wait, and returns what is left of the timeout.
    fn flush(&mut self, timeout: NextTimeout) -> Result<NextTimeout, Error> {
        let began = Instant::now();
        let time_left = || NextTimeout {
            after: timeout.after.saturating_sub(began.elapsed()).into(),
            ..timeout
        };

        // They are taken first, so that a failed write is never repeated.
        for part in std::mem::take(&mut self.unwritten).chunks(BUFFER_BYTES) {
            self.inner.buffers().output()[..part.len()].copy_from_slice(part);
            self.inner.transmit_output(part.len(), time_left())?;
        }
        Ok(time_left())
    }
}

impl Transport for Joining {
    fn buffers(&mut self) -> &mut dyn Buffers {
        self.inner.buffers()
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), Error> {
        let buffers = self.inner.buffers();
        self.unwritten.extend(&buffers.output()[..amount]);

        // ureq would take input that is already here for the response, and never await any.
        if self.unwritten.len() >= BUFFER_BYTES || !buffers.input().is_empty() {
            self.flush(timeout)?;
        }
        Ok(())
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, Error> {
        let time_left = self.flush(timeout)?;
        self.inner.await_input(time_left)
    }

    fn is_open(&mut self) -> bool {
        self.inner.is_open()
    }

    fn is_tls(&self) -> bool {
        self.inner.is_tls()
    }
}

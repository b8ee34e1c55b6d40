//! Request bodies with `Transfer-Encoding: chunked`. Framing that a proxy could read differently is
//! refused.

use std::ops::Range;

use crate::head::body_too_large;
use crate::{Answer, BODY_BYTES_MAX, CONTINUE, Connection, Head, NoRequest, Socket};

/// Longest chunk header or trailer field, with its line ending.
const LINE_BYTES_MAX: usize = 1024;
/// Largest request including its framing. Bounds the buffer when chunks are tiny or trailers never
/// end.
const ENCODED_BYTES_MAX: usize = 2 * BODY_BYTES_MAX;

impl<S: Socket> Connection<S> {
    /// Decodes the body in place, so that it follows the head like any other body, and returns its
    /// length.
    pub(crate) fn read_chunks(&mut self, head: &Head) -> Result<usize, NoRequest> {
        if head.expects_continue && self.filled == head.bytes {
            self.socket
                .write_all(CONTINUE)
                .map_err(|_| NoRequest::Gone)?;
        }

        let mut length = 0;
        loop {
            let size = chunk_size(self.take_line()?).ok_or_else(malformed)?;
            if size == 0 {
                break;
            }
            if size > BODY_BYTES_MAX - length {
                return Err(NoRequest::Bad(body_too_large(BODY_BYTES_MAX)));
            }

            let data = self.take(size)?;
            self.buffer.copy_within(data, head.bytes + length);
            length += size;

            if !self.take_line()?.is_empty() {
                return Err(malformed());
            }
        }

        self.skip_trailers()?;
        Ok(length)
    }

    fn skip_trailers(&mut self) -> Result<(), NoRequest> {
        loop {
            let line = self.take_line()?;
            if line.is_empty() {
                return Ok(());
            }

            let colon = line
                .iter()
                .position(|byte| *byte == b':')
                .ok_or_else(malformed)?;
            http::HeaderName::from_bytes(&line[..colon]).map_err(|_| malformed())?;
        }
    }

    /// Consumes a line, and returns it without its CRLF.
    fn take_line(&mut self) -> Result<&[u8], NoRequest> {
        let start = self.used;
        while self.used - start < LINE_BYTES_MAX {
            let at = self.take(1)?.start;
            if self.buffer[at] == b'\n' {
                let is_text = |byte: &u8| *byte == b'\t' || !byte.is_ascii_control();
                return match self.buffer[start..at].strip_suffix(b"\r") {
                    Some(line) if line.iter().all(is_text) => Ok(line),
                    _ => Err(malformed()),
                };
            }
        }
        Err(malformed())
    }

    /// Consumes `count` bytes, and returns their place in the buffer.
    fn take(&mut self, count: usize) -> Result<Range<usize>, NoRequest> {
        let taken = self.used..self.used + count;
        if taken.end > ENCODED_BYTES_MAX {
            return Err(NoRequest::Bad(body_too_large(BODY_BYTES_MAX)));
        }

        while self.filled < taken.end {
            self.read_more().map_err(|_| NoRequest::Gone)?;
        }
        self.used = taken.end;
        Ok(taken)
    }
}

/// The size in a chunk header. Extensions are ignored.
fn chunk_size(line: &[u8]) -> Option<usize> {
    let digits = line.split(|byte| *byte == b';').next()?.trim_ascii_end();
    // `from_str_radix` would also accept a sign.
    if !digits.iter().all(u8::is_ascii_hexdigit) {
        return None;
    }

    usize::from_str_radix(str::from_utf8(digits).ok()?, 16).ok()
}

fn malformed() -> NoRequest {
    NoRequest::Bad(Answer::text(
        400,
        "The chunked request body is malformed.\n",
    ))
}

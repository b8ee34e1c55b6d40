//! Mends a `Transfer-Encoding` that breaks the standard, but leaves no doubt where the body ends.
//!
//! A server that passes on another's headers doubles `chunked`, and some send `identity`. ureq would
//! discard such a response with its status, although the vendor has taken the message. Any other
//! coding is left for ureq to refuse.
//!
//! This layer lies below the guard, and changes only what is read.

use std::ops::Range;

use httparse::{EMPTY_HEADER, Response, Status};
use ureq::Error;
use ureq::unversioned::transport::{Buffers, NextTimeout, Transport};

/// As many as ureq reads.
const HEADERS_MAX: usize = 128;
const CHUNKED: &str = "chunked";

#[derive(Debug)]
pub(super) struct Mending {
    inner: Box<dyn Transport>,
    /// A request was written, and the head of its response is not complete yet.
    awaits_head: bool,
}

impl Mending {
    pub(super) fn new(inner: Box<dyn Transport>) -> Self {
        Self {
            inner,
            awaits_head: false,
        }
    }
}

impl Transport for Mending {
    fn buffers(&mut self) -> &mut dyn Buffers {
        self.inner.buffers()
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), Error> {
        self.awaits_head = true;
        self.inner.transmit_output(amount, timeout)
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, Error> {
        let more = self.inner.await_input(timeout)?;
        let buffers = self.inner.buffers();
        if self.awaits_head
            && let Some(lines) = coding_lines(buffers.input())
        {
            self.awaits_head = false;
            if let Some(input) = mended(buffers.input(), &lines) {
                buffers.input_consume(input.len());
                buffers.input_append_buf()[..input.len()].copy_from_slice(&input);
                buffers.input_appended(input.len());
            }
        }
        Ok(more)
    }

    fn is_open(&mut self) -> bool {
        self.inner.is_open()
    }

    fn is_tls(&self) -> bool {
        self.inner.is_tls()
    }
}

/// Where a `Transfer-Encoding` header stands in the input.
struct Line {
    name: usize,
    value: Range<usize>,
}

/// Those headers of the final response. `None` while its head is incomplete or malformed.
fn coding_lines(input: &[u8]) -> Option<Vec<Line>> {
    let offset = |part: &[u8]| part.as_ptr().addr() - input.as_ptr().addr();

    let mut rest = input;
    loop {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let mut response = Response::new(&mut headers);
        let Ok(Status::Complete(length)) = response.parse(rest) else {
            return None;
        };
        if matches!(response.code?, 100 | 102..200) {
            rest = &rest[length..];
            continue;
        }

        let headers = response.headers.iter();
        let codings = headers.filter(|one| one.name.eq_ignore_ascii_case("transfer-encoding"));
        let lines = codings.map(|header| {
            let name = offset(header.name.as_bytes());
            let value = match header.value {
                [] => name..name,
                value => offset(value)..offset(value) + value.len(),
            };
            Line { name, value }
        });
        return Some(lines.collect());
    }
}

/// The input with at most one coding. It keeps its length, because ureq remembers how far it has
/// searched. `None` if there is nothing that can be mended.
fn mended(input: &[u8], lines: &[Line]) -> Option<Vec<u8>> {
    let value = |line: &Line| String::from_utf8_lossy(&input[line.value.clone()]).to_lowercase();
    let values = Vec::from_iter(lines.iter().map(value));
    let mut codings = values.iter().flat_map(|value| value.split(','));
    let is_clear = codings.all(|coding| ["", "identity", CHUNKED].contains(&coding.trim()));
    if !is_clear || values.is_empty() || values == [CHUNKED] {
        return None;
    }

    let kept = values.iter().position(|value| value.contains(CHUNKED));
    let mut input = input.to_vec();
    for (at, line) in lines.iter().enumerate() {
        if Some(at) == kept {
            let value = &mut input[line.value.clone()];
            value.fill(b' ');
            value[..CHUNKED.len()].copy_from_slice(CHUNKED.as_bytes());
        } else {
            input[line.name] = b'X'; // now an unknown header
        }
    }
    Some(input)
}

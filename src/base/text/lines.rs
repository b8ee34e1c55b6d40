//! Reads lines in any supported encoding and with any line ending, in bounded memory. Every text
//! file is read through here.
//!
//! The first bytes show whether the input is UTF-16, which is then converted to UTF-8 as it is
//! read. Whether it is CP949 is decided at the first line that is not ASCII, from that line and the
//! rest of the buffer. Each line is then decoded separately, so a line that is invalid or too long
//! does not affect its neighbours.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read};
use std::path::Path;

use encoding_rs_io::DecodeReaderBytesBuilder;

use super::encoding;
use super::limits::{self, Limit, invalid};

/// The size of the sample that is examined for UTF-16.
const START_BYTES: u64 = 512;
/// The read buffer, which is also the sample that is examined for CP949.
const BUFFER_BYTES: usize = 64 << 10;

/// A line without its line ending.
pub(crate) struct Line {
    /// Counted from 1.
    pub(crate) number: u64,
    pub(crate) text: Result<String, LineError>,
}

/// Why one line is unreadable. The following lines are not affected.
#[derive(Debug, PartialEq, thiserror::Error)]
pub(crate) enum LineError {
    #[error("is too long: the limit is {}", limits::LINE)]
    TooLong,
    #[error("is not valid UTF-8, UTF-16 or CP949; save the file as UTF-8")]
    Encoding {
        /// The line with U+FFFD in place of the invalid bytes.
        lossy: String,
    },
}

/// An iterator over lines. Callers stop at the first `io::Error`.
pub(crate) struct Lines<'a> {
    input: BufReader<Box<dyn Read + 'a>>,
    limit: Limit,
    bytes_read: u64,
    number: u64,
    is_utf16: bool,
    /// Whether the input is CP949. It is decided at the first line that is not ASCII.
    is_cp949: Option<bool>,
    /// Whether the last line ended in CR, so that an LF after it ends no further line.
    follows_cr: bool,
    /// Whether the rest of a line that was reported as too long remains to be skipped.
    is_inside_long_line: bool,
}

impl<'a> Lines<'a> {
    /// Starts reading. `limit` applies to the whole input.
    pub(crate) fn new(mut input: impl Read + 'a, limit: Limit) -> io::Result<Self> {
        let mut start = Vec::new();
        input.by_ref().take(START_BYTES).read_to_end(&mut start)?;
        let utf16 = encoding::detect_utf16(&start);

        // Fills the first sample with what is available, without waiting for a slow pipe to fill it
        // completely.
        let has_more = start.len() as u64 == START_BYTES;
        if has_more {
            start.extend_from_slice(BufReader::with_capacity(BUFFER_BYTES, &mut input).fill_buf()?);
        }

        // A terminal reports the end of input only once.
        let input = Cursor::new(start).chain(input.take(if has_more { u64::MAX } else { 0 }));
        let input: Box<dyn Read> = match utf16 {
            Some(_) => Box::new(DecodeReaderBytesBuilder::new().encoding(utf16).build(input)),
            None => Box::new(input),
        };

        Ok(Self {
            input: BufReader::with_capacity(BUFFER_BYTES, input),
            limit,
            bytes_read: 0,
            number: 0,
            is_utf16: utf16.is_some(),
            is_cp949: None,
            follows_cr: false,
            is_inside_long_line: false,
        })
    }

    fn read_line(&mut self) -> io::Result<Option<Line>> {
        let mut bytes = Vec::new();
        loop {
            let buffer = self.input.fill_buf()?;
            match buffer.first() {
                None if bytes.is_empty() => return Ok(None),
                None => break,
                Some(first) if std::mem::take(&mut self.follows_cr) && *first == b'\n' => {
                    self.input.consume(1);
                    continue;
                }
                Some(_) => {}
            }

            let end = memchr::memchr2(b'\r', b'\n', buffer);
            let is_skipped = self.is_inside_long_line;
            if !is_skipped {
                bytes.extend_from_slice(&buffer[..end.unwrap_or(buffer.len())]);
            }

            self.follows_cr = end.is_some_and(|end| buffer[end] == b'\r');
            let used = end.map_or(buffer.len(), |end| end + 1);
            self.input.consume(used);
            self.bytes_read += used as u64;
            self.limit.check("the file", self.bytes_read)?;

            let is_too_long = bytes.len() as u64 > limits::LINE.0;
            self.is_inside_long_line = end.is_none() && (is_skipped || is_too_long);
            if is_too_long || (end.is_some() && !is_skipped) {
                break;
            }
        }

        self.number += 1;
        if self.is_cp949.is_none() && !bytes.is_ascii() {
            let sample = [&bytes[..], b"\n", self.input.buffer()].concat();
            self.is_cp949 = Some(encoding::is_cp949(&sample));
        }

        Ok(Some(Line {
            number: self.number,
            text: self.decode(&bytes),
        }))
    }

    fn decode(&self, mut bytes: &[u8]) -> Result<String, LineError> {
        if bytes.len() as u64 > limits::LINE.0 {
            return Err(LineError::TooLong);
        }

        // Concatenated files have byte order marks on later lines too.
        while let Some(rest) = bytes.strip_prefix("\u{feff}".as_bytes()) {
            bytes = rest;
        }
        // The end-of-file mark of `copy` on Windows.
        let bytes = bytes.strip_suffix(b"\x1a").unwrap_or(bytes);

        encoding::decode_line(bytes, self.is_cp949 == Some(true))
            .filter(|text| !(self.is_utf16 && text.contains(char::REPLACEMENT_CHARACTER)))
            .ok_or_else(|| LineError::Encoding {
                lossy: String::from_utf8_lossy(bytes).into_owned(),
            })
    }
}

impl Iterator for Lines<'_> {
    type Item = io::Result<Line>;

    fn next(&mut self) -> Option<Self::Item> {
        self.read_line().transpose()
    }
}

/// Reads a settings or secret file, in which every line must be readable.
pub(crate) fn read_file(path: &Path) -> io::Result<String> {
    let bytes = limits::SETTINGS_FILE.read(File::open(path)?)?;

    // A multi-line body template is sent with the line endings that it was written with.
    let is_plain = |text: &&str| text.contains('\n') && !text.contains(['\0', '\u{1a}']);
    if let Some(text) = str::from_utf8(&bytes).ok().filter(is_plain) {
        return Ok(text.trim_start_matches('\u{feff}').to_owned());
    }

    let mut all = String::new();
    for line in Lines::new(&bytes[..], limits::SETTINGS_FILE)? {
        let Line { number, text } = line?;
        all += &text.map_err(|error| invalid(format!("line {number} {error}")))?;
        all.push('\n');
    }
    all.pop();
    Ok(all)
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Checks a property for many seeds. The last seed in a failed test's output reproduces the
    /// failure.
    pub(crate) fn for_seeds(count: u64, property: impl Fn(&mut fastrand::Rng)) {
        for seed in 0..count {
            println!("seed {seed}");
            property(&mut fastrand::Rng::with_seed(seed));
        }
    }

    /// Saves text with a random encoding and line ending.
    pub(crate) fn save(text: &str, random: &mut fastrand::Rng) -> Vec<u8> {
        let text = text.replace('\n', ["\n", "\r\n", "\r"][random.usize(..3)]);
        let marked = if random.bool() {
            format!("\u{feff}{text}")
        } else {
            text.clone()
        };
        match random.u8(..4) {
            0 => marked.into_bytes(),
            1 => marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            2 => marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            _ => encoding_rs::EUC_KR.encode(&text).0.into_owned(),
        }
    }

    fn read(input: impl Read) -> Vec<Result<String, LineError>> {
        Lines::new(input, limits::TABLE_FILE)
            .unwrap()
            .map(|line| line.unwrap().text)
            .collect()
    }

    #[test]
    fn lines_survive_any_encoding_line_ending_and_read_boundary() {
        for_seeds(300, |random| {
            let choices = [
                "",
                "order:1842",
                "예약 확인 2026-12-01",
                "똠방각하 010-0000-2001",
            ];
            let lines: Vec<&str> = (0..random.usize(1..200))
                .map(|_| choices[random.usize(..4)])
                .collect();
            let bytes = save(&(lines.join("\n") + "\n"), random);
            let (first, second) = bytes.split_at(random.usize(..bytes.len()));
            assert_eq!(
                read(first.chain(second))
                    .into_iter()
                    .map(Result::unwrap)
                    .collect::<Vec<_>>(),
                lines
            );
        });
    }

    #[test]
    fn cp949_that_is_also_valid_utf8_follows_the_rest_of_the_file() {
        let padding = " ".repeat(1_000);
        let text = format!("홍\n{padding}예약\n");
        assert_eq!(
            read(&*encoding_rs::EUC_KR.encode(&text).0)[0],
            Ok("홍".into())
        );
        assert_eq!(read("café\n예약\n".as_bytes())[0], Ok("café".into()));
    }

    #[test]
    fn a_bad_line_does_not_affect_its_neighbours() {
        let long = vec![b'1'; 3 * limits::LINE.0 as usize];
        for bad in [
            &long[..],
            &long[..=limits::LINE.0 as usize],
            b"\xa1Hola!",
            &"예약".as_bytes()[..4],
        ] {
            let lines = read(&[b"a\r\n", bad, b"\r\nb"].concat()[..]);
            assert!(matches!(&lines[..], [Ok(a), Err(_), Ok(b)] if a == "a" && b == "b"));
        }
    }

    #[test]
    fn endless_input_stops_at_the_limit() {
        assert!(
            Lines::new(io::repeat(b'1'), Limit(1 << 20))
                .unwrap()
                .any(|line| line.is_err())
        );
    }
}

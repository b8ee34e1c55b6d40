//! Reads lines in any supported encoding and with any line ending, in bounded memory. Every text
//! file is read through here.
//!
//! A byte order mark decides the encoding. Without one, `guess` does, at the first line that is not
//! ASCII. Each line is then decoded separately, so a line that is invalid or too long is refused
//! alone.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read};
use std::path::Path;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{EUC_KR, Encoding, UTF_8};
use encoding_rs_io::DecodeReaderBytes;

use super::limits::{self, Limit, invalid};

/// The length of the longest byte order mark.
const MARK_BYTES: u64 = 3;
const SAMPLE_BYTES: u64 = 64 << 10;

/// The encoding of a file without a byte order mark. The detector gets no hint, because `kr` makes
/// it take Western names for Korean. Its other guesses are too often wrong to send a message by.
fn guess(sample: &[u8]) -> &'static Encoding {
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(sample, false);

    if detector.guess(None, Utf8Detection::Allow) == EUC_KR {
        EUC_KR
    } else {
        UTF_8
    }
}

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
    #[error("has unreadable characters; save the file as UTF-8")]
    Encoding {
        /// The line with U+FFFD in place of the invalid bytes.
        lossy: String,
    },
}

/// An iterator over lines. Callers stop at the first `io::Error`.
pub(crate) struct Lines<'a> {
    input: Box<dyn BufRead + 'a>,
    limit: Limit,
    bytes_read: u64,
    number: u64,
    /// Whether `input` is converted from UTF-16, with U+FFFD in place of what was invalid.
    is_utf16: bool,
    /// The encoding of `input`. `None` while it has been ASCII.
    encoding: Option<&'static Encoding>,
    /// Whether the last line ended in CR, so that an LF after it ends no further line.
    follows_cr: bool,
    /// Whether the rest of a line that was reported as too long remains to be skipped.
    is_inside_long_line: bool,
}

impl<'a> Lines<'a> {
    /// Starts reading. `limit` applies to the whole input.
    pub(crate) fn new(input: impl Read + 'a, limit: Limit) -> io::Result<Self> {
        let mut input: Box<dyn BufRead> = Box::new(BufReader::new(input));
        let marked = Encoding::for_bom(&peek(&mut input, MARK_BYTES)?);

        let is_utf16 = marked.is_some_and(|(encoding, _)| encoding != UTF_8);
        if is_utf16 {
            input = Box::new(BufReader::new(DecodeReaderBytes::new(input)));
        }

        Ok(Self {
            input,
            limit,
            bytes_read: 0,
            number: 0,
            is_utf16,
            encoding: marked.map(|_| UTF_8),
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
            let part = &buffer[..end.unwrap_or(buffer.len())];
            if self.encoding.is_none() && !part.is_ascii() {
                self.encoding = Some(guess(&peek(&mut self.input, SAMPLE_BYTES)?));
                continue;
            }

            let is_skipped = self.is_inside_long_line;
            if !is_skipped {
                bytes.extend_from_slice(part);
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

        let encoding = self.encoding.unwrap_or(UTF_8);
        let (text, has_errors) = encoding.decode_without_bom_handling(bytes);
        let text = text.into_owned();

        // A line that was appended in UTF-8 would be read as other syllables.
        let is_mixed = encoding == EUC_KR
            && str::from_utf8(bytes).is_ok_and(|utf8| utf8.contains(|c| matches!(c, '가'..='힣')));
        if is_mixed {
            let lossy = text.replace(|c: char| !c.is_ascii(), "\u{fffd}");
            return Err(LineError::Encoding { lossy });
        }

        // No text has a NUL, although it is valid in each encoding.
        if has_errors
            || text.contains('\0')
            || self.is_utf16 && text.contains(char::REPLACEMENT_CHARACTER)
        {
            return Err(LineError::Encoding { lossy: text });
        }
        Ok(text)
    }
}

/// The next `count` bytes, or all that are left. They remain to be read.
fn peek<'a>(input: &mut Box<dyn BufRead + 'a>, count: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    input.take(count).read_to_end(&mut bytes)?;

    // A terminal reports the end of input only once.
    let has_more = bytes.len() as u64 == count;
    let rest = std::mem::replace(input, Box::new(io::empty()));
    let rest = rest.take(if has_more { u64::MAX } else { 0 });

    *input = Box::new(Cursor::new(bytes.clone()).chain(rest));
    Ok(bytes)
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
        let marked = format!("\u{feff}{text}");
        match random.u8(..5) {
            0 => marked.into_bytes(),
            1 => marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            2 => marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            3 => text.into_bytes(),
            _ => EUC_KR.encode(&text).0.into_owned(),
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
    fn the_sample_is_whole_wherever_the_first_korean_line_is() {
        let korean = EUC_KR.encode("홍\n예약이 확정되었습니다\n").0;
        for ascii_bytes in [0, (8 << 10) - 3, (64 << 10) - 3, 200_000] {
            let bytes = [&vec![b'\n'; ascii_bytes][..], &korean].concat();
            let (first, second) = bytes.split_at(ascii_bytes + 3);
            assert_eq!(read(first.chain(second))[ascii_bytes], Ok("홍".into()));
        }
    }

    #[test]
    fn other_encodings_are_refused_and_never_read_as_korean() {
        let unmarked_utf16 = "Bob".encode_utf16().flat_map(u16::to_le_bytes).collect();
        let western = |text| encoding_rs::WINDOWS_1252.encode(text).0.into_owned();
        for bytes in [
            western("CONCEIÇÃO"),
            western("O’Brien"),
            western("Müller"),
            encoding_rs::SHIFT_JIS.encode("ご予約の確認").0.into_owned(),
            unmarked_utf16,
            b"\xff\xfea\0\0\xd8b\0".to_vec(),
        ] {
            let lines = read(&bytes[..]);
            let is_refused = matches!(lines[..], [Err(LineError::Encoding { .. })]);
            assert!(is_refused, "{lines:?}");
        }
    }

    #[test]
    fn a_file_has_one_encoding_and_its_mark_decides() {
        let cp949 = EUC_KR.encode("예약이 확정되었습니다").0;
        for first in ["\u{feff}a\n", "예약이 취소되었습니다\n"] {
            let lines = read(first.as_bytes().chain(&*cp949));
            assert!(matches!(lines[..], [Ok(_), Err(_)]), "{lines:?}");
        }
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

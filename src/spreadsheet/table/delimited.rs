//! Reads CSV and other delimited text, and detects its separator.
//!
//! In standard CSV, one unclosed quote swallows all following rows. So the parser stops before such
//! a line, splits it without regard to quotes, and starts again after it.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::io::{self, Read};

use csv::{ReaderBuilder, StringRecord};

use super::sheet::{Flaw, Sheet, Shown, Usage};
use crate::base::text::limits::{self, invalid};
use crate::base::text::lines::{Line, LineError, Lines};
use crate::base::text::pattern::is_match;

/// The possible separators. In a tie the later one wins, because it is less likely to be part of a
/// cell.
const SEPARATORS: [u8; 4] = *b",|;\t";
/// Stands in for an overlong line. A NUL in the file itself becomes U+FFFD.
const OVERLONG: char = '\0';
/// Maximum number of unclosed quotes, each of which restarts the parser.
const UNCLOSED_QUOTES_MAX: usize = 100;

pub(super) fn read(input: impl Read) -> io::Result<Sheet> {
    let text = decode(input)?;
    if is_match!(
        r"^(?i)\s*(<(\?xml|!doctype|html|head|meta|style|table)|%pdf|\{\\rtf|mime-version)",
        &text
    ) {
        return Err(not_a_table());
    }

    let (separator, body) = match text.as_bytes() {
        // Excel does not show this line as a row.
        [b's', b'e', b'p', b'=', separator, b'\n', ..] if separator.is_ascii() => {
            (*separator, &text[6..])
        }
        _ => (detect_separator(&text), &text[..]),
    };
    let body = without_spaces_before_quotes(body, separator);

    let mut rest = &*body;
    let mut parser = Parser {
        separator,
        ..Parser::default()
    };
    for _ in 0..=UNCLOSED_QUOTES_MAX {
        rest = parser.read_records(rest)?;
        let Some((line, after)) = rest.split_once('\n') else {
            return Ok(parser.sheet);
        };
        let fields = line.split(char::from(separator));
        parser.push_row(fields.map(|field| (field, field.starts_with('"'))))?;
        rest = after;
    }

    Err(invalid(format!(
        "row {} and many rows before it have an unclosed quote",
        parser.row
    )))
}

/// Decodes the text, with LF after each line. Refuses a file that seems to be binary.
fn decode(input: impl Read) -> io::Result<String> {
    let mut all = String::new();
    let mut overlong = None;
    let mut text_lines = 0;
    let mut binary_lines = 0;
    for line in Lines::new(input, limits::TABLE_FILE)? {
        let Line { number, text } = line.map_err(|error| match overlong {
            Some(number) => invalid(format!("line {number} {}; {error}", LineError::TooLong)),
            None => error,
        })?;
        match text {
            Err(LineError::Encoding { lossy: text }) if text.contains('\0') => {
                binary_lines += 1;
                all += &text.replace('\0', "\u{fffd}");
            }
            Ok(text) | Err(LineError::Encoding { lossy: text }) => {
                text_lines += 1;
                all += &text;
            }
            Err(LineError::TooLong) => {
                overlong = Some(number);
                all.push(OVERLONG);
            }
        }
        all.push('\n');
        limits::TABLE_FILE.check("the file", all.len() as u64)?;
    }

    if 2 * binary_lines > text_lines {
        Err(not_a_table())
    } else {
        Ok(all)
    }
}

fn not_a_table() -> io::Error {
    invalid(
        "the file is neither CSV text nor an Excel workbook. Open it in a spreadsheet and save it as xlsx or CSV (UTF-8)",
    )
}

/// The separator that occurs outside quotes in the most lines.
fn detect_separator(text: &str) -> u8 {
    let lines_with = |separator: &u8| {
        let has_it = |line: &&str| {
            line.trim()
                .split('"')
                .step_by(2)
                .any(|part| part.as_bytes().contains(separator))
        };

        text.lines()
            .filter(|line| !line.is_empty())
            .take(1_000)
            .filter(has_it)
            .count()
    };

    SEPARATORS
        .into_iter()
        .filter(|separator| lines_with(separator) > 0)
        .max_by_key(lines_with)
        .unwrap_or(b',')
}

/// Removes the spaces before a quoted field. In `"a", "b"` the library would take the second pair
/// of quotes for text, and split the field at any separator inside.
fn without_spaces_before_quotes(text: &str, separator: u8) -> Cow<'_, str> {
    if !text.contains(" \"") {
        return text.into();
    }

    let is_end = |c: char| c == char::from(separator) || c == '\n';
    let mut result = String::with_capacity(text.len());
    let mut rest = text;
    while !rest.is_empty() {
        let trimmed = rest.trim_start_matches(' ');
        let is_whole_field = |length: &usize| {
            trimmed[*length..]
                .trim_start_matches(' ')
                .starts_with(is_end)
                && !trimmed[..*length].contains('\n')
        };
        let quoted = quoted_length(trimmed)
            .filter(|length| trimmed.len() == rest.len() || is_whole_field(length));
        let (field, start) = quoted.map_or((rest, 0), |length| (trimmed, length));

        let end = field[start..]
            .find(is_end)
            .map_or(field.len(), |at| start + at + 1);
        result += &field[..end];
        rest = &field[end..];
    }
    result.into()
}

/// The length of the quoted part with which a text begins.
fn quoted_length(text: &str) -> Option<usize> {
    let mut rest = text.strip_prefix('"')?;
    loop {
        rest = rest.split_once('"')?.1;
        match rest.strip_prefix('"') {
            Some(after_doubled) => rest = after_doubled,
            None => return Some(text.len() - rest.len()),
        }
    }
}

/// The positions of a record's fields that have text after their closing quote. The library joins
/// that text to the rest, so `"24\" monitor"` becomes `24\ monitor"`.
fn fields_with_broken_quotes(mut raw: &str, separator: char) -> BTreeSet<usize> {
    let mut broken = BTreeSet::new();
    for index in 0.. {
        if !raw.contains('"') {
            break;
        }

        let quoted = quoted_length(raw);
        let after_quotes = &raw[quoted.unwrap_or(0)..];
        let (tail, rest) = after_quotes
            .split_once(separator)
            .unwrap_or((after_quotes, ""));
        if quoted.is_some() && !tail.trim().is_empty() {
            broken.insert(index);
        }
        raw = rest;
    }
    broken
}

/// Whether a record is really several rows. Two ditto marks make valid CSV: one cell that holds the
/// rows between them. Unlike a multi-line note, such a record has a long number in the same column
/// of its first line and of a later one.
fn joins_rows(record: &StringRecord, raw: &str, separator: char) -> bool {
    if !record
        .iter()
        .any(|cell| cell.contains('\n') && cell.contains(separator))
    {
        return false;
    }

    let is_number = |field: &str| is_match!(r"^[+(']*\d[-\d ().]{7,}$", field.trim());
    let mut lines = raw.lines().map(|line| line.split(separator).map(is_number));
    let first: Vec<bool> = lines.next().into_iter().flatten().collect();
    lines.any(|line| line.zip(&first).any(|(here, above)| here && *above))
}

#[derive(Default)]
struct Parser {
    separator: u8,
    row: u32,
    sheet: Sheet,
    usage: Usage,
}

impl Parser {
    /// Reads records, and returns the unread text. Stops before a line whose unclosed quote would
    /// swallow the following rows.
    fn read_records<'t>(&mut self, text: &'t str) -> io::Result<&'t str> {
        let mut reader = ReaderBuilder::new()
            .has_headers(false)
            .flexible(true)
            .delimiter(self.separator)
            .from_reader(text.as_bytes());
        let mut record = StringRecord::new();
        let mut start = 0;

        while reader.read_record(&mut record)? {
            let end = reader.position().byte() as usize;
            let raw = text[start..end].trim_start_matches('\n');
            // The library skips empty lines, but a spreadsheet counts them.
            self.row += (end - start - raw.len()) as u32;
            if record.as_slice().contains('\n') && raw.matches('"').count() % 2 == 1 {
                return Ok(&text[end - raw.len()..]);
            }

            let broken = fields_with_broken_quotes(raw, char::from(self.separator));
            let fields = record.iter().enumerate();
            self.push_row(fields.map(|(index, field)| (field, broken.contains(&index))))?;
            if joins_rows(&record, raw, char::from(self.separator)) {
                self.sheet.joined_rows.push(self.row);
            }
            start = end;
        }
        Ok("")
    }

    /// Each cell comes with whether its quotes are broken.
    fn push_row<'c>(&mut self, cells: impl Iterator<Item = (&'c str, bool)>) -> io::Result<()> {
        self.row += 1;
        let mut fields = 0;
        for (column, (text, is_broken)) in (0..).zip(cells) {
            fields += 1;
            if text.contains(OVERLONG) || text.len() as u64 > limits::LINE.0 {
                self.sheet.overlong_rows.push(self.row);
                continue;
            }

            if is_broken {
                let shown = Shown {
                    text: text.to_owned(),
                    flaw: Some(Flaw::BrokenQuotes),
                    ..Shown::default()
                };
                self.sheet
                    .push_shown(self.row, column, &shown, &mut self.usage)?;
                continue;
            }

            // Exporters write ="010…" to keep leading zeros.
            let text = text
                .strip_prefix("=\"")
                .and_then(|text| text.strip_suffix('"'))
                .unwrap_or(text);
            self.sheet.push(self.row, column, text, &mut self.usage)?;
        }
        self.sheet.set_width(self.row, fields);
        Ok(())
    }
}

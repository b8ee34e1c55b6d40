//! The output of a database client, whose format is known. Nothing is guessed, and no cell can
//! change how another is read.

use std::io;

use csv::ReaderBuilder;
use serde::{Deserialize, Serialize};

use super::sheet::{Sheet, Usage};
use crate::base::text::limits;

/// Both are UTF-8, with the headings in the first row.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Format {
    /// RFC 4180, as `psql --csv` and `sqlite3 -csv` print it.
    Csv,
    /// What `mysql --batch` prints: tabs between the cells, backslash escapes in them, and no
    /// quoting.
    EscapedTabs,
}

pub(crate) fn read(bytes: &[u8], format: Format) -> io::Result<Sheet> {
    limits::UPLOAD.check("the output", bytes.len() as u64)?;
    let text = String::from_utf8_lossy(bytes);
    let mut sheet = Sheet::default();
    sheet.is_exact = true;

    let mut usage = Usage::default();
    let mut push_row = |row, cells: &mut dyn Iterator<Item = String>| -> io::Result<()> {
        let mut width = 0;
        for cell in cells {
            let text = cell.replace("\r\n", "\n").replace('\r', "\n");
            sheet.push(row, width, &text, &mut usage)?;
            width += 1;
        }
        sheet.set_width(row, width);
        Ok(())
    };

    match format {
        Format::Csv => {
            let mut reader = ReaderBuilder::new()
                .has_headers(false)
                .from_reader(text.as_bytes());
            for (row, record) in (1..).zip(reader.records()) {
                push_row(row, &mut record?.iter().map(str::to_owned))?;
            }
        }
        Format::EscapedTabs => {
            for (row, line) in (1..).zip(text.split_terminator('\n')) {
                push_row(row, &mut line.split('\t').map(unescape))?;
            }
        }
    }
    Ok(sheet)
}

fn unescape(cell: &str) -> String {
    // The other clients print nothing for NULL.
    if cell == "NULL" {
        return String::new();
    }

    let mut text = String::with_capacity(cell.len());
    let mut characters = cell.chars();
    while let Some(character) = characters.next() {
        text.push(match character {
            '\\' => match characters.next() {
                Some('n') => '\n',
                Some('t') => '\t',
                Some('0') => '\0',
                other => other.unwrap_or('\\'),
            },
            other => other,
        });
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_format_gives_back_its_cells() {
        let cells = ["a\nb", "\"c", "d\\n\te", "=\"1\"", "f,;|g\""];
        let tabs = "a\r\\nb\t\"c\tNULL\nd\\\\n\\te\t=\"1\"\tf,;|g\"\n";
        let csv = "\"a\r\nb\",\"\"\"c\",\r\nd\\n\te,\"=\"\"1\"\"\",\"f,;|g\"\"\"\r\n";

        for (output, format) in [(tabs, Format::EscapedTabs), (csv, Format::Csv)] {
            let sheet = read(output.as_bytes(), format).expect("read");
            let found =
                Vec::from_iter(sheet.rows().flat_map(|row| row.cells).map(|cell| cell.text));
            assert_eq!(found, cells, "{format:?}");
            assert_eq!(sheet.rows().count(), 2);
        }
    }
}

//! Writes CSV that spreadsheets open unchanged. Quoting alone does not stop them from evaluating or
//! converting a cell.

use super::pattern::captures;

/// The start of a CSV file in UTF-8. Without it, Korean Excel reads the file as CP949.
pub(crate) const BYTE_ORDER_MARK: char = '\u{feff}';

pub(crate) enum Cell {
    /// A number, date or phone number that we formatted for the spreadsheet.
    Value(String),
    /// Anything that must stay text.
    Text(String),
}

impl Cell {
    pub(crate) fn text(text: &str) -> Self {
        Self::Text(text.to_owned())
    }

    fn into_field(self) -> String {
        match self {
            Self::Value(value) => value,
            Self::Text(text) => {
                let mark = if stays_unchanged(&text) { "" } else { "'" };
                format!("{mark}{}", text.replace(char::is_control, " "))
            }
        }
    }
}

/// Whether a spreadsheet shows this text as it is, rather than as a formula, date or rounded
/// number.
fn stays_unchanged(text: &str) -> bool {
    /// The longest number that is shown in full. Excel uses scientific notation from twelve digits.
    const DIGITS_MAX: usize = 11;

    match text.chars().next() {
        None => true,
        Some('1'..='9') => text.len() <= DIGITS_MAX && text.bytes().all(|byte| byte.is_ascii_digit()),
        Some(first) if first.is_alphabetic() => captures!(
            r"(?i)^(true|false|(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[-/., 0-9]+)$",
            text
        )
        .is_none(),
        Some(_) => false,
    }
}

/// Formats rows as CSV, with one line for each row, ending in CRLF.
pub(crate) fn lines(rows: impl IntoIterator<Item = Vec<Cell>>) -> String {
    let mut writer = csv::WriterBuilder::new()
        .flexible(true)
        .terminator(csv::Terminator::CRLF)
        .from_writer(Vec::new());
    for row in rows {
        writer
            .write_record(row.into_iter().map(Cell::into_field))
            .expect("writing to memory cannot fail");
    }

    let bytes = writer.into_inner().expect("writing to memory cannot fail");
    String::from_utf8(bytes).expect("all cells are UTF-8")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_text_that_a_spreadsheet_would_change_is_marked() {
        for text in [
            "=1+1",
            "+1",
            "-1",
            "@A1",
            " =1",
            "＝1",
            "007",
            "1-2",
            "1e5",
            "123456789012",
            "MAR-1",
            "true",
            "'a",
        ] {
            assert_eq!(Cell::text(text).into_field(), format!("'{text}"));
        }
        for text in ["", "1000", "ORDER:7", "예약", "MARKETING"] {
            assert_eq!(Cell::text(text).into_field(), text);
        }
        assert_eq!(
            lines([vec![Cell::text("a\r=1,\""), Cell::text("\t=1")]]),
            "\"a =1,\"\"\",' =1\r\n"
        );
    }
}

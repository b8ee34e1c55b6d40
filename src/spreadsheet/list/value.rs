//! Whether the text of a cell is fit to show to a customer.

use crate::base::text::pattern::is_match;
use crate::base::text::remark::{Remark, remark};
use crate::base::text::time;
use crate::ingest::damage::{self, is_garbled};
use crate::model::content::typed_break;
use crate::model::remark_code;
use crate::spreadsheet::table::{Cell, Flaw, Row};

/// What exports write for a missing value. The case matters: `Nan` and `Null` are names.
const PLACEHOLDERS: [&str; 23] = [
    "(NULL)",
    "inf",
    "-inf",
    "NULL",
    "null",
    "(null)",
    "<null>",
    "[NULL]",
    "\\N",
    "nan",
    "NaN",
    "NaT",
    "<NA>",
    "NA",
    "N/A",
    "n/a",
    "None",
    "nil",
    "undefined",
    "(blank)",
    "[object Object]",
    "Invalid Date",
    "&nbsp;",
];

/// The text of a cell that is not empty, and that is what the person sees and means.
pub(crate) fn value<'a>(row: &Row<'a>, column: u32) -> Result<&'a str, Remark> {
    let cell = row
        .cell_in(column)
        .ok_or_else(|| remark!("EMPTY_CELL", "the cell is empty", "칸이 비어 있습니다"))?;
    check_readable(cell)?;
    if !row.is_exact {
        check_not_debris(cell.text)?;
    }
    Ok(cell.text)
}

/// Removes the apostrophe that keeps a spreadsheet from reading the cell as a number. A key cell
/// keeps it, because stored keys depend on it.
pub(crate) fn without_text_mark(text: &str) -> &str {
    // `'24` is a year.
    text.strip_prefix('\'')
        .filter(|rest| is_match!(r"^(0|[-+]?\d[-\d.,:/ ]{2,})$", rest))
        .unwrap_or(text)
}

/// Refuses a cell whose text may not be what the person sees, or that shows a formula's error.
pub(crate) fn check_readable(cell: &Cell<'_>) -> Result<(), Remark> {
    let text = cell.text;
    if let Some(character) = text.chars().find(|c| c.is_control() && !c.is_whitespace()) {
        let code = u32::from(character);
        return Err(remark!(
            "UNREADABLE_CELL",
            "the cell has the invisible character U+{code:04X}. Retype it",
            "보이지 않는 글자(U+{code:04X})가 있습니다. 다시 입력해 주세요"
        ));
    }

    Err(match cell.flaw {
        _ if text.contains(char::REPLACEMENT_CHARACTER) || is_garbled(text) => unreadable(),
        Some(Flaw::Uncalculated) => remark!(
            "UNCALCULATED_FORMULA",
            "the cell is a formula that has not been calculated. Open the file in a spreadsheet, recalculate it and save it",
            "계산되지 않은 수식입니다. 엑셀에서 파일을 열어 저장한 뒤 다시 올려 주세요"
        ),
        Some(Flaw::UnsupportedFormat) => remark!(
            "UNSUPPORTED_FORMAT",
            "the cell's number format is not supported. Choose a simpler format, or save the file as CSV (UTF-8)",
            "지원하지 않는 표시 형식입니다. 더 간단한 형식으로 바꾸거나 CSV(UTF-8)로 저장해 주세요"
        ),
        Some(Flaw::PartlyStruck) => remark!(
            "PARTLY_STRUCK",
            "part of the cell is struck through. Delete that part",
            "칸의 일부에 취소선이 있습니다. 그 부분을 지워 주세요"
        ),
        Some(Flaw::Covered) => remark!(
            "COVERED_CELL",
            "a merged cell covers this one, which has other content. Unmerge the cells",
            "병합된 칸 아래에 다른 내용이 숨어 있습니다. 병합을 풀어 주세요"
        ),
        Some(Flaw::EmptyDate) => remark!(
            "EMPTY_CELL",
            "the cell is formatted as a date, but has no date",
            "날짜 형식이지만 날짜가 비어 있습니다. 날짜를 적어 주세요"
        ),
        _ if text.starts_with(['#', 'E'])
            && is_match!(
                r"^(#(##+|N/A( .*)?|GETTING_DATA|[A-Z/0_]+[!?])|Err:\d{3})$",
                text
            ) =>
        {
            remark!(
                "UNREADABLE_CELL",
                "the cell shows {text}. Correct its formula or its format",
                "칸에 {text} 오류가 있습니다. 수식이나 표시 형식을 고쳐 주세요"
            )
        }
        Some(Flaw::BrokenQuotes) | None => return Ok(()),
    })
}

/// Refuses a cell that would look damaged in a message. It may still serve as a key or a time.
pub(crate) fn check_quotable(cell: &Cell<'_>) -> Result<(), Remark> {
    let text = cell.text;
    Err(if text.contains(typed_break::TYPED) {
        remark!(
            remark_code::TYPED_LINE_BREAK,
            "the cell has \\n, which the customer would read as two characters. For a line break, press Alt+Enter in the cell",
            "칸의 \\n은 줄바꿈이 되지 않고 글자 그대로 발송됩니다. 줄을 바꾸려면 엑셀 칸에서 Alt+Enter를 눌러 주세요"
        )
    } else if cell.flaw == Some(Flaw::BrokenQuotes) {
        remark!(
            "BROKEN_QUOTES",
            "the cell's quotation marks are not valid CSV. Write a mark inside quotes twice, as in \"24\"\" monitor\", or save the file as xlsx",
            "칸의 따옴표가 CSV 형식에 맞지 않습니다. 따옴표를 지우거나 xlsx로 저장해 주세요"
        )
    } else if let Some(markup) = damage::html_in(text) {
        remark!(
            "HTML",
            "the cell has the HTML code {markup}, which the customer would read as it is. Write it as plain text",
            "칸의 HTML 코드 {markup}이(가) 글자 그대로 발송됩니다. 일반 글자로 고쳐 주세요"
        )
    } else if time::after_dummy_date(text).is_some() {
        remark!(
            "DUMMY_DATE",
            "the cell has a dummy date, such as 12/30/1899, which the customer would read. Export only its time of day",
            "칸에 1899-12-30 같은 가짜 날짜가 있어 그대로 발송됩니다. 시각만 적어 주세요"
        )
    } else if damage::is_in_text(text) {
        unreadable()
    } else {
        return Ok(());
    })
}

fn unreadable() -> Remark {
    remark!(
        "UNREADABLE_CELL",
        "the cell has unreadable characters. Retype it, or save the file as xlsx or CSV (UTF-8)",
        "읽을 수 없는 글자가 있습니다. 다시 입력하거나 xlsx나 CSV(UTF-8)로 저장해 주세요"
    )
}

/// Refuses what an export leaves in place of a value: a placeholder, or a number in scientific
/// notation.
fn check_not_debris(text: &str) -> Result<(), Remark> {
    let is_numeric = text.starts_with(|first: char| first.is_ascii_digit() || first == '-');
    let is_zero_date = || {
        time::after_dummy_date(text).is_some()
            && is_match!(
                r"^(0000-00-00|0001-01-01|1899-12-3[01]|1900-01-00|1/0/1900)([ T]0?0:00(:00(\.0+)?)?Z?)?$",
                text
            )
    };
    // Such as a first and a last name that were both missing.
    let is_joined = || text.split(' ').all(|word| PLACEHOLDERS.contains(&word));

    if PLACEHOLDERS.contains(&text) || is_joined() || is_numeric && is_zero_date() {
        return Err(remark!(
            "EMPTY_CELL",
            "the cell has {text}, which exports use for a missing value",
            "칸에 값 대신 {text}이(가) 들어 있습니다. 값을 채워 주세요"
        ));
    }

    if is_numeric
        && text.contains(['E', 'e'])
        && is_match!(
            r"^-?\d([.,]\d+[Ee][-+]?|[Ee][-+])\d{1,3}( ?[^ -~]{1,2})?$",
            text
        )
    {
        return Err(remark!(
            remark_code::DIGITS_LOST,
            "the spreadsheet has shortened the number to {text}. Format the column as text and enter it again",
            "엑셀에서 숫자가 {text}(으)로 줄었습니다. 열을 텍스트 형식으로 바꾸고 다시 입력해 주세요"
        ));
    }
    Ok(())
}

//! Excel's number formats, with the Korean parts that the library lacks.

use calamine::Data;
use jiff::SignedDuration;
use jiff::civil::{DateTime, date};
use ssfmt::ast::{DatePart, FormatPart};
use ssfmt::{DateSystem, FormatOptions, Locale, NumberFormat};

use super::supported::{self, Supported};
use crate::model::recipient::Region;
use crate::spreadsheet::table::sheet::{Flaw, Shown};
use crate::spreadsheet::table::workbook::DATES;

/// What Excel shows for a value that does not fit its format.
const UNPRINTABLE: &str = "#####";
/// Excel keeps 15 digits.
const EXACT_MAX: f64 = 1e15;
/// A tenth of a millisecond in days. A computed 10:00 is often stored as 09:59:59.99999.
const ROUNDING_MARGIN: f64 = 1e-4 / 86_400.0;

/// What the libraries report for a built-in format that the workbook does not define.
const STANDARD_CODES: [&str; 4] = ["General", "mm-dd-yy", "m/d/yy", "m/d/yy h:mm"];

pub(super) struct CellFormat {
    /// `None` if the format code is invalid.
    parsed: Option<NumberFormat>,
    /// `None` if numbers may come out differently from a spreadsheet.
    supported: Option<Supported>,
    is_general: bool,
    /// The section for text is empty, as in `;;;`.
    hides_text: bool,
    options: FormatOptions,
}

impl CellFormat {
    pub(super) fn new(id: u32, code: Option<&str>, region: Region, is_1904: bool) -> Self {
        let stored = code.or(ssfmt::format_code_from_id(id));
        let is_built_in = code.is_none_or(|code| STANDARD_CODES.contains(&code));
        let built_in_id = is_built_in.then_some(id);
        let known = regional(built_in_id, stored.unwrap_or_default(), region).or(stored);
        let code = known.unwrap_or("General");

        let supported = known.and_then(supported::check);
        let quoted = supported.as_ref().map_or(code, |supported| &supported.code);
        let date_system = if is_1904 {
            DateSystem::Date1904
        } else {
            DateSystem::Date1900
        };

        Self {
            parsed: NumberFormat::parse(&with_standard_weekdays(quoted))
                .ok()
                .map(with_months_after_hours),
            supported,
            is_general: code.eq_ignore_ascii_case("General") || code == "@",
            hides_text: code.ends_with(';') && code.matches(';').count() == 3,
            options: FormatOptions {
                date_system,
                locale: locale(code),
            },
        }
    }

    pub(super) fn show(&self, value: &Data) -> Shown {
        let plain = |text: String| Shown {
            text,
            ..Shown::default()
        };
        let number = match value {
            Data::Int(number) => Some(*number as f64),
            Data::Float(number) => Some(*number),
            Data::DateTime(time) => Some(time.as_f64()),
            Data::DateTimeIso(text) => self.serial_number(text),
            Data::Bool(value) => return plain(value.to_string().to_uppercase()),
            Data::String(text) => {
                return Shown {
                    flaw: self.hides_text.then_some(Flaw::UnsupportedFormat),
                    ..plain(self.show_text(text))
                };
            }
            other => return plain(other.to_string()),
        };

        let is_inexact = !self.is_general && number.is_some_and(|number| number.abs() >= EXACT_MAX);
        // A formula that refers to an empty cell has the value 0.
        let is_empty_date = self
            .supported
            .as_ref()
            .is_some_and(|format| format.shows_date)
            && number.is_some_and(|number| (0.0..1.0).contains(&number));
        let flaw = if self.supported.is_none() || is_inexact {
            Some(Flaw::UnsupportedFormat)
        } else if is_empty_date {
            Some(Flaw::EmptyDate)
        } else {
            None
        };

        let time = number.and_then(|number| self.shown_time(number));
        let text = number
            .and_then(|number| self.show_number(number))
            .unwrap_or_else(|| UNPRINTABLE.to_owned());
        Shown {
            time,
            flaw,
            ..plain(text)
        }
    }

    fn shown_time(&self, number: f64) -> Option<String> {
        if !DATES.contains(&number) {
            return None;
        }

        let format = self.supported.as_ref()?;
        let pattern = match (format.shows_date, format.shows_time) {
            (true, true) => "%F %T",
            (true, false) => "%F",
            (false, true) => "%T",
            (false, false) => return None,
        };

        let since_epoch = SignedDuration::from_secs((number * 86_400.0).round() as i64);
        let time = self.epoch().checked_add(since_epoch).ok()?;
        Some(time.strftime(pattern).to_string())
    }

    fn epoch(&self) -> DateTime {
        match self.options.date_system {
            DateSystem::Date1900 => date(1899, 12, 30).into(),
            DateSystem::Date1904 => date(1904, 1, 1).into(),
        }
    }

    fn show_text(&self, text: &str) -> String {
        match self.parsed.as_ref().map(NumberFormat::sections) {
            // Such as `@"님"`. The library looks for a text section only in the fourth place.
            Some([.., last])
                if !self.is_general && !text.is_empty() && last.has_text_placeholder() =>
            {
                NumberFormat::from_sections(vec![last.clone(); 4]).format_text(text, &self.options)
            }
            _ => text.to_owned(),
        }
    }

    fn show_number(&self, mut number: f64) -> Option<String> {
        // Excel would abbreviate a long phone or order number as 8.21E+11.
        if self.is_general && number.fract() == 0.0 {
            return Some(if number.abs() < EXACT_MAX {
                number.to_string()
            } else {
                format!("{number:E}")
            });
        }

        let format = self.parsed.as_ref()?;
        if format.is_date_format() {
            if !DATES.contains(&number) {
                return None;
            }
            number += ROUNDING_MARGIN;
        } else if !self.is_general
            && number.fract() != 0.0
            && format
                .sections()
                .iter()
                .all(|section| section.condition.is_none())
        {
            // Excel rounds the decimal value, but 1.005 is stored as 1.00499999999999989.
            number *= 1.0 + f64::EPSILON;
        }

        let text = format.try_format(number, &self.options).ok()?;
        if number >= 0.0 {
            return Some(text);
        }

        let is_zero = !text.contains(|c| ('1'..='9').contains(&c));
        if is_zero && format.sections().len() == 1 {
            return format.try_format(0.0, &self.options).ok();
        }

        // A colour does not reach the customer, so the number needs a mark that a positive one lacks.
        let positive = format.try_format(-number, &self.options).ok()?;
        let is_mark =
            |c: char| !c.is_numeric() && !" .,%$€£¥₩원".contains(c) && !positive.contains(c);
        if is_zero || text.contains(is_mark) || text.trim_start().starts_with('-') {
            Some(text)
        } else {
            Some(format!("-{}", text.trim_start()))
        }
    }

    /// The serial number of a date or time in ISO text, as Strict Open XML stores them.
    fn serial_number(&self, text: &str) -> Option<f64> {
        let text = text.trim_end_matches('Z');
        let epoch = self.epoch();
        let time = text
            .parse()
            .or_else(|_| text.parse().map(|time| epoch.date().to_datetime(time)))
            .ok()?;
        Some(epoch.duration_until(time).as_secs_f64() / 86_400.0)
    }
}

/// The formats that a file names without defining them (ECMA-376, 18.8.30). `id` is `None` if it
/// defines one.
fn regional(id: Option<u32>, code: &str, region: Region) -> Option<&'static str> {
    let starts_with = |tags: [&str; 2]| tags.iter().any(|tag| code.starts_with(tag));
    Some(match (id.unwrap_or(0), region.as_str()) {
        (14, "US") => "m/d/yyyy",
        (22, "US") => "m/d/yyyy h:mm",
        (22, _) => "yyyy-mm-dd h:mm",
        (27 | 36 | 50 | 57, "KR") => r#"yyyy"年" mm"月" dd"日""#,
        (28 | 29 | 51 | 54 | 58, "KR") => "mm-dd",
        (30, "KR") => "mm-dd-yy",
        (31, "KR") => r#"yyyy"년" mm"월" dd"일""#,
        (32, "KR") => r#"h"시" mm"분""#,
        (33, "KR") => r#"h"시" mm"분" ss"초""#,
        (32, _) => "h:mm",
        (33, _) => "h:mm:ss",
        (14 | 27..=36 | 50..=58, _) => "yyyy-mm-dd",
        (_, "KR") if starts_with(["[$-F800]", "[$-x-sysdate]"]) => r#"yyyy"년" m"월" d"일" aaaa"#,
        (_, "KR") if starts_with(["[$-F400]", "[$-x-systime]"]) => "[$-412]AM/PM h:mm:ss",
        _ => return None,
    })
}

/// Replaces the library's American code for a built-in currency format, which Excel shows in the
/// reader's own currency.
pub(super) fn without_dollars(id: u32, region: Region) -> Option<&'static str> {
    match (id, region.as_str()) {
        (_, "US" | "CA" | "AU" | "NZ" | "SG" | "HK" | "TW" | "MX") => None,
        (5..=8, _) => Some("General"),
        (42, "KR") => Some(r#"_(* #,##0_);_(* (#,##0);_(* "-"_);_(@_)"#),
        (44, "KR") => Some(r#"_(* #,##0.00_);_(* (#,##0.00);_(* "-"??_);_(@_)"#),
        _ => None,
    }
}

/// Corrects the library, which takes every `m` after an hour for minutes. In Excel it means minutes
/// only next to the hour or the seconds.
fn with_months_after_hours(format: NumberFormat) -> NumberFormat {
    use DatePart::{Hour, Hour2, Minute, Minute2, Month, Month2, Second, Second2};

    let mut sections = format.sections().to_vec();
    for section in &mut sections {
        let mut parts = Vec::from_iter(section.parts.iter_mut().filter_map(|part| match part {
            FormatPart::DatePart(part) => Some(part),
            _ => None,
        }));
        for at in 0..parts.len() {
            let is_in_time = matches!(parts[..at].last(), Some(Hour | Hour2))
                || matches!(parts.get(at + 1), Some(Second | Second2));
            match *parts[at] {
                Minute if !is_in_time => *parts[at] = Month,
                Minute2 if !is_in_time => *parts[at] = Month2,
                _ => {}
            }
        }
    }
    NumberFormat::from_sections(sections)
}

/// Replaces `aaa` and `aaaa`, Korean Excel's weekday, with `ddd` and `dddd` outside quotes.
fn with_standard_weekdays(code: &str) -> String {
    let convert = |(index, part): (usize, &str)| match index % 2 {
        0 => ["aaaa", "AAAA", "aaa", "AAA"]
            .iter()
            .fold(part.to_owned(), |part, weekday| {
                part.replace(weekday, &"d".repeat(weekday.len()))
            }),
        _ => part.to_owned(),
    };
    code.split('"')
        .enumerate()
        .map(convert)
        .collect::<Vec<_>>()
        .join("\"")
}

fn locale(code: &str) -> Locale {
    let mut locale = Locale::en_us();
    let code = code.to_lowercase();
    let is_korean = code.contains("412]") || code.contains("-ko-kr");

    if is_korean {
        locale.am_string = "오전";
        locale.pm_string = "오후";
        locale.month_names_short = [
            "1", "2", "3", "4", "5", "6", "7", "8", "9", "10", "11", "12",
        ];
        locale.month_names_full = [
            "1월", "2월", "3월", "4월", "5월", "6월", "7월", "8월", "9월", "10월", "11월", "12월",
        ];
    }
    if is_korean || code.contains("aaa") {
        locale.day_names_short = ["일", "월", "화", "수", "목", "금", "토"];
        locale.day_names_full = [
            "일요일",
            "월요일",
            "화요일",
            "수요일",
            "목요일",
            "금요일",
            "토요일",
        ];
    }
    locale
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_workbook_may_define_a_built_in_format() {
        for (id, code, expected) in [
            (14, None, "2027-01-05"),
            (14, Some("mm-dd-yy"), "2027-01-05"),
            (14, Some("dd/mm/yyyy"), "05/01/2027"),
            (57, Some(r#"m"월" d"일""#), "1월 5일"),
        ] {
            assert_eq!(
                CellFormat::new(id, code, Region::KOREA, false)
                    .show(&Data::Float(46_392.0))
                    .text,
                expected
            );
        }
    }

    #[test]
    fn decimal_halves_are_rounded_away_from_zero() {
        for (number, code, expected) in [
            (1.005, "0.00", "1.01"),
            (-1.005, "0.00", "-1.01"),
            (1.004_999_999_999, "0.00", "1.00"),
            (0.285, "0%", "29%"),
            (1_234.5, "#,##0", "1,235"),
            (0.1, "General", "0.1"),
            (0.1, r#"General" ml""#, "0.1 ml"),
            (0.5, r#"[=0.5]"half";0.0"#, "half"),
        ] {
            assert_eq!(
                CellFormat::new(164, Some(code), Region::KOREA, false)
                    .show(&Data::Float(number))
                    .text,
                expected
            );
        }
    }
}

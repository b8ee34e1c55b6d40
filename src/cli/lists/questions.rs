//! What `send` asks a person at a terminal. Each question changes the options, and returns the flags
//! with which a script gives the same answer.

use crate::base::text::remark::{ColumnValues, Remedy};
use crate::base::text::shell;
use crate::base::text::time::DateOrder;
use crate::cli::input;
use crate::cli::print::outln;
use crate::lists::ListOptions;
use crate::operations::{Kind, Refusal};

/// A column with more values, such as dates, needs a condition on its empty cells instead.
const VALUES_MAX: usize = 12;

fn unanswered() -> Refusal {
    Refusal::new(Kind::No, "nothing was queued")
}

pub(super) fn class(why: &str, options: &mut ListOptions) -> Result<String, Refusal> {
    outln!("{why}.\nIs this text a notice or advertising? [notice/advertising]");
    let answer = input::reads_word()?;
    let answer = answer.trim_start_matches('-');
    match answer {
        // "n" may be meant as no.
        "notice" => options.notice = true,
        "advertising" => options.advertising = true,
        _ => return Err(unanswered()),
    }
    Ok(format!("--{answer}"))
}

pub(super) fn date_order(options: &mut ListOptions) -> Result<String, Refusal> {
    outln!(
        "A date such as 06/04/2027 is 6 April if the day comes first, and June 4 if the month does."
    );
    outln!("Which comes first in this file? [day/month]");
    let order = format!("{}-first", input::reads_word()?.trim_end_matches("-first"));
    options.date_order = Some(DateOrder::parse(&order).ok_or_else(unanswered)?);
    Ok(format!("--date-order {order}"))
}

pub(super) fn values(
    remedy: Remedy,
    why: String,
    options: &mut ListOptions,
) -> Result<String, Refusal> {
    let ColumnValues {
        column,
        values,
        may_ignore,
    } = match remedy {
        Remedy::Values(found) if found.values.len() <= VALUES_MAX => *found,
        _ => return Err(Refusal::new(Kind::BadData, why)),
    };

    outln!("Which of these mean that the customer has agreed to advertising?");
    for (number, value) in (1..).zip(&values) {
        let value = if value.is_empty() { "(empty)" } else { value };
        outln!("  {number}. {column}: {value}");
    }
    let ignore = if may_ignore {
        ", or \"ignore\" if the column is about something else"
    } else {
        ""
    };
    outln!("Enter their numbers{ignore}.");

    let answer = input::reads_word()?;
    if may_ignore && answer == "ignore" {
        let flag = format!("--ignore-column {}", shell::quoted(&column));
        options.ignored.push(column);
        return Ok(flag);
    }

    let mut flags = Vec::new();
    for number in answer.replace(',', " ").split_whitespace() {
        let index = number
            .parse::<usize>()
            .ok()
            .and_then(|number| number.checked_sub(1));
        let value = index
            .and_then(|index| values.get(index))
            .ok_or_else(unanswered)?;
        let condition = format!("{column}={value}");
        flags.push(format!("--where {}", shell::quoted(&condition)));
        options.conditions.push(condition);
    }
    if flags.is_empty() {
        Err(unanswered())
    } else {
        Ok(flags.join(" "))
    }
}

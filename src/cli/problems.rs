//! The top of `status`: one line on sending, and a row for each problem.

use jiff::tz::TimeZone;

use super::print::{self, outln};
use crate::base::clock;
use crate::model::problem::{Problem, ProblemKind, Severity};
use crate::operations::health::status::Overview;
use crate::operations::text::words;

/// The width of the output, unless it goes to a terminal.
const WIDTH: usize = 80;

pub(super) fn print(overview: &Overview, zone: &TimeZone) {
    let width = match console::Term::stdout().size_checked() {
        Some((_, columns)) => usize::from(columns),
        None => WIDTH,
    };
    for line in wrap(&overview.brief, width) {
        outln!("{line}");
    }

    if !overview.problems.is_empty() {
        outln!();
        print_rows(overview, zone, width);
    }

    if !overview.steps.is_empty() {
        outln!();
        for step in &overview.steps {
            outln!("{step}");
        }
    }
}

fn print_rows(overview: &Overview, zone: &TimeZone, width: usize) {
    let now_ms = clock::wall_ms();
    let times = Vec::from_iter(
        overview
            .problems
            .iter()
            .map(|problem| since(problem.since_ms, now_ms, zone)),
    );
    let time_width = times
        .iter()
        .map(String::len)
        .fold("SINCE".len(), usize::max);

    // Two columns for the mark, and two after the time.
    let indent = time_width + 4;
    let text_width = width.saturating_sub(indent).max(20);

    print::emphasised(
        "",
        &format!("  {:time_width$}  PROBLEM, AND WHAT TO RUN", "SINCE"),
    );
    for (problem, time) in overview.problems.iter().zip(times) {
        let mark = if problem.severity == Severity::Critical {
            '!'
        } else {
            ' '
        };
        let mut start = format!("{mark} {time:time_width$}  ");

        for line in wrap(&describe(problem, overview, now_ms), text_width) {
            outln!("{start}{line}");
            start = " ".repeat(indent);
        }
        if !problem.command.is_empty() {
            print::emphasised(&start, &problem.command);
            continue;
        }

        let advice = problem.action.split(". ").next().unwrap_or_default();
        for line in wrap(advice, text_width) {
            outln!("{start}{line}");
        }
    }
}

/// The time of day, or for an older problem its date.
fn since(since_ms: i64, now_ms: i64, zone: &TimeZone) -> String {
    let then = clock::local(since_ms, zone);
    let is_today = then.date() == clock::local(now_ms, zone).date();
    then.strftime(if is_today { "%H:%M" } else { "%-d %b" })
        .to_string()
}

/// What is wrong and, for a destination that is down, when it is tried again.
fn describe(problem: &Problem, overview: &Overview, now_ms: i64) -> String {
    let what = problem.what();
    if !matches!(
        problem.kind,
        ProblemKind::DestinationDown | ProblemKind::AccountTrouble
    ) {
        return what;
    }

    let destination = overview
        .destinations
        .iter()
        .find(|one| one.name == problem.subject);
    match destination.and_then(|one| one.until_ms) {
        Some(until_ms) => format!("{what}. Next retry in {}", words::span(until_ms - now_ms)),
        None => what,
    }
}

/// Breaks a text at spaces. A longer word, such as a path, stays whole.
fn wrap(text: &str, width: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in print::plain(text).split_whitespace() {
        let word_width = console::measure_text_width(word);
        match lines.last_mut() {
            Some(line) if console::measure_text_width(line) + 1 + word_width <= width => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

//! Output of commands: tables, JSON and times. Colours and truncation apply only on a terminal.
//!
//! A failed write, as to a full disk, does not interrupt an action. It is remembered, and
//! [`check`] reports it.

use std::ffi::OsString;
use std::io::{self, ErrorKind, Write};
use std::sync::OnceLock;

use jiff::tz::TimeZone;
use serde::Serialize;
use tabwriter::TabWriter;

use crate::base::clock;
use crate::base::text::invisible::with_visible_controls;
use crate::operations::text::words;
use crate::operations::{Kind, Refusal};

/// `println!` that escapes control characters.
macro_rules! outln {
    () => { $crate::cli::print::line("") };
    ($($format:tt)+) => { $crate::cli::print::line(&format!($($format)+)) };
}

/// `eprintln!` that escapes control characters.
macro_rules! errln {
    ($($format:tt)+) => { $crate::cli::print::error_line(&format!($($format)+)) };
}
pub(super) use errln;
pub(super) use outln;

/// The error of the first write that has failed.
static FAILURE: OnceLock<String> = OnceLock::new();

/// Writes a line that is already escaped to standard output.
macro_rules! put {
    ($($format:tt)+) => { remember(writeln!(io::stdout(), $($format)+)) };
}

/// A closed pipe is no failure, because its reader has seen enough.
fn remember(written: io::Result<()>) {
    if let Err(error) = written
        && error.kind() != ErrorKind::BrokenPipe
    {
        FAILURE.get_or_init(|| error.to_string());
    }
}

/// Fails if some output was lost.
pub(super) fn check() -> Result<(), Refusal> {
    remember(io::stdout().flush());

    match FAILURE.get() {
        Some(error) => Err(Refusal::new(
            Kind::Io,
            format!("cannot write the output: {error}. The command may still have taken effect"),
        )),
        None => Ok(()),
    }
}

/// Ends a command that has no use without its output. The program reports why at its exit.
pub(super) fn end_if_failed() -> Result<(), Refusal> {
    check().map_err(|refusal| Refusal::new(refusal.kind, ""))
}

/// Sets the exit code of a command that has already printed what went wrong.
pub(super) fn fail_if(has_failed: bool, kind: Kind) -> Result<(), Refusal> {
    if has_failed {
        return Err(Refusal::new(kind, ""));
    }
    Ok(())
}

pub(super) fn line(text: &str) {
    put!("{}", plain(text));
}

pub(super) fn error_line(text: &str) {
    remember(writeln!(io::stderr(), "{}", plain(text)));
}

/// Prints to standard error in colours that do not depend on the terminal's theme.
pub(super) fn white_on_black(text: &str) {
    let styled = console::style(plain(text))
        .for_stderr()
        .color256(231)
        .on_color256(16);
    remember(writeln!(io::stderr(), "{styled}"));
}

/// Prints text that already ends with a line break.
pub(super) fn document(text: &str) {
    verbatim(plain(text).as_bytes());
}

/// Prints foreign text with an indent, so that none of its lines passes for one of ours.
pub(super) fn quoted(text: &str) {
    for line in text.lines() {
        put!("{}", plain(&format!("    {line}")).trim_end());
    }
}

/// Prints the program's own text, such as a manual page, without escaping.
pub(super) fn verbatim(text: &[u8]) {
    remember(io::stdout().write_all(text));
}

/// Prints CSV with CRLF line endings. An export ends at its first failed write.
pub(super) fn csv(text: &str) -> Result<(), Refusal> {
    let text: String = text.lines().map(|line| plain(line) + "\r\n").collect();
    verbatim(text.as_bytes());
    end_if_failed()
}

pub(super) fn labelled(label: &console::StyledObject<&'static str>, text: &str) {
    put!("{label}  {}", plain(text));
}

/// Prints a line whose second part is bold.
pub(super) fn emphasised(start: &str, text: &str) {
    put!("{}{}", plain(start), console::style(plain(text)).bold());
}

pub(super) fn command(purpose: &str, command: &str) {
    emphasised(&format!("  {purpose} "), command);
}

/// Prints help or a usage error. An error can quote an argument, so it has colours only if all
/// arguments are harmless.
pub(super) fn usage(error: &clap::Error, mut arguments: impl Iterator<Item = OsString>) {
    let needs_escaping = |argument: OsString| {
        let text = argument.to_string_lossy();
        plain(&text) != text
    };

    if error.use_stderr() && arguments.any(needs_escaping) {
        error_line(error.to_string().trim_end());
    } else {
        remember(error.print());
    }
}

pub(super) fn table(heads: &[&str], rows: impl IntoIterator<Item = Vec<String>>) {
    let mut table = TabWriter::new(Vec::new()).padding(2).ansi(true);
    let heads = heads
        .iter()
        .map(|head| console::style(head).bold().to_string())
        .collect();
    let rows = rows
        .into_iter()
        .map(|row| row.iter().map(|text| cell(text)).collect());
    for row in std::iter::once::<Vec<String>>(heads).chain(rows) {
        let _ = writeln!(table, "{}", row.join("\t")); // writing to a Vec cannot fail
    }

    let text = String::from_utf8(table.into_inner().unwrap_or_default()).unwrap_or_default();
    let terminal = console::Term::stdout();
    for line in text.lines().map(str::trim_end) {
        match terminal.size_checked() {
            Some((_, width)) => put!(
                "{}",
                console::truncate_str(line, usize::from(width), "\u{2026}")
            ),
            None => put!("{line}"),
        }
    }
}

/// Prints a line for each name that has a value.
pub(super) fn facts(facts: &[(&str, Option<String>)]) {
    for (name, fact) in facts {
        if let Some(fact) = fact {
            put!("{:<14} {}", console::style(name).dim(), cell(fact));
        }
    }
}

/// On a terminal, truncates a long text to its last `width` characters.
pub(super) fn end_of(text: &str, width: usize) -> String {
    let length = text.chars().count();
    if length <= width || !console::Term::stdout().is_term() {
        return text.to_owned();
    }
    std::iter::once('\u{2026}')
        .chain(text.chars().skip(length - width + 1))
        .collect()
}

/// The time since `ms`, such as `3 min`.
pub(super) fn ago(ms: i64) -> String {
    words::span(clock::wall_ms().saturating_sub(ms))
}

pub(super) fn time(ms: i64, zone: &TimeZone) -> String {
    clock::local(ms, zone)
        .strftime("%Y-%m-%d %H:%M:%S")
        .to_string()
}

/// Escapes a cell, and colours status words.
fn cell(text: &str) -> String {
    let text = plain(text).replace('\n', " ");
    let styled = console::style(&text);
    match text.as_str() {
        "ERROR" | "PARKED" | "FAILED" | "EXPIRED" | "CLOSED" | "TROUBLE" => {
            styled.red().to_string()
        }
        "HELD" | "WAITING" | "PAUSED" => styled.yellow().to_string(),
        "SENT" | "OK" | "OPEN" | "ok" => styled.green().to_string(),
        _ => text,
    }
}

pub(super) fn json(answer: &impl Serialize) -> Result<(), Refusal> {
    let text = serde_json::to_string_pretty(answer)
        .map_err(|error| Refusal::new(Kind::Io, error.to_string()))?;
    put!("{}", plain(&text));
    Ok(())
}

/// Escapes terminal control and bidirectional characters as JSON does. Keeps line breaks.
pub(super) fn plain(text: &str) -> String {
    let lines = text.split('\n').map(with_visible_controls);
    Vec::from_iter(lines).join("\n")
}

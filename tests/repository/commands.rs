//! The reference of commands is what the program's help says.

use std::fs;
use std::sync::LazyLock;

use crate::support::{manual, programs};

const PAGE: &str = "docs/reference/commands.md";
const INTRODUCTION: &str = "# Commands

<!-- Generated from the program. To update: UPDATE_DOCS=1 cargo test --test repository commands -->

Every command takes `--config FILE`. The default is `$ONCEWARD_CONFIG`, or else `/etc/onceward/onceward.toml`.
`MESSAGES` are message IDs or keys, and `-` reads them from standard input, one per line.
`onceward COMMAND --help` and `man onceward-COMMAND` have the same text.
An LMS is Korea's long text message. The [glossary](guarantees.md#glossary) explains the other terms.
";
/// The argument that all actions on messages share. The introduction explains it once.
const MESSAGES: &str = "Arguments:
  [MESSAGES]...  Message ids or keys; - reads them from standard input, one per line

";

static FILTERS: LazyLock<String> = LazyLock::new(|| {
    let text = without_common_options(&help(&["queue"]));
    filters(&text).expect("filters").to_owned()
});

fn help(command: &[&str]) -> String {
    let output = programs::command(env!("CARGO_BIN_EXE_onceward"))
        .args(command)
        .arg("--help")
        .env("COLUMNS", "100")
        .env_remove("ONCEWARD_CONFIG")
        .output()
        .expect("it runs");
    assert!(output.status.success(), "{command:?}");
    String::from_utf8(output.stdout).expect("text")
}

/// The names in an indented list of commands.
fn names(list: &str) -> Vec<&str> {
    let rows = list.lines().filter_map(|line| line.strip_prefix("  "));
    let names = rows.filter_map(|row| row.split(' ').next());
    names.filter(|name| !["", "help"].contains(name)).collect()
}

/// Leaves out the options that every command has, and their heading if there is no other.
fn without_common_options(text: &str) -> String {
    let mut kept = String::new();
    let mut is_common = false;
    for line in text.lines() {
        let option = line.trim_start();
        let is_continued = line.starts_with("        ") && !option.starts_with("--");
        if !is_continued {
            is_common = option.starts_with("--config <FILE>") || option.starts_with("-h, --help");
        }

        if !is_common {
            kept += line.trim_end();
            kept += "\n";
        }
    }

    let kept = kept
        .replace("Options:\n\n ", "Options:\n ")
        .replace("Options:\n\n", "");
    kept.trim_end()
        .trim_end_matches("Options:")
        .trim_end()
        .to_owned()
}

/// The lines from `--state` to `--source`, which are a command's filters.
fn filters(text: &str) -> Option<&str> {
    let text = &text[text.find("      --state <")?..];
    let last = text.find("      --source <")?;
    Some(&text[..=last + text[last..].find('\n')?])
}

/// The filters of a command, if they are those of `queue` word for word.
fn shared_filters(text: &str) -> Option<&str> {
    let own = filters(text)?;
    let words = own.split_whitespace();
    words.eq(FILTERS.split_whitespace()).then_some(own)
}

fn section(command: &[&str]) -> String {
    let text = help(command);
    let (summary, rest) = text.split_once("\n\n").expect("a summary");
    let summary = summary.replace('\n', " ");
    let summary = summary.trim_end_matches('.');

    // Each subcommand gets its own section, so their list is left out.
    let subcommands = rest
        .split_inclusive("\n\n")
        .find(|part| part.starts_with("Commands:"))
        .unwrap_or_default();
    let rest = without_common_options(&rest.replace(subcommands, "").replace(MESSAGES, ""));
    let (rest, link) = match shared_filters(&rest) {
        Some(lines) => (
            rest.replace(lines, ""),
            " Also takes the [filters](#filters).",
        ),
        None => (rest, ""),
    };
    let name = command.join(" ");
    let mut page = format!("\n### {name}\n\n{summary}.{link}\n");
    // A usage line says nothing if the command has no option or argument of its own.
    if rest.trim_end_matches(" <COMMAND>") != format!("Usage: onceward {name} [OPTIONS]") {
        page += &format!("\n```text\n{rest}\n```\n");
    }

    for name in names(subcommands) {
        page += &section(&[command, &[name]].concat());
    }
    page
}

fn generate() -> String {
    let overview = help(&[]);
    let mut page = INTRODUCTION.to_owned();

    for part in overview.split("\n\n") {
        if let Some(codes) = part.strip_prefix("Exit codes: ") {
            page += &format!("\n## Filters\n\n```text\n{}```\n", *FILTERS);
            page += &format!("\n## Exit codes\n\n{codes}.\n");
        } else if let Some((group, list)) = part.split_once(":\n") {
            page += &format!("\n## {group}\n");
            for name in names(list) {
                page += &section(&[name]);
            }
        }
    }
    page
}

#[test]
fn the_reference_of_commands_is_current() {
    let page = generate();
    assert!(page.contains("### source add") && page.contains("## Exit codes"));

    if std::env::var_os("UPDATE_DOCS").is_some() {
        fs::write(manual::path(PAGE), &page).expect("written");
    }
    let stored = fs::read_to_string(manual::path(PAGE)).expect("text");
    assert!(
        stored == page,
        "run: UPDATE_DOCS=1 cargo test --test repository commands"
    );
}

#[test]
fn the_help_names_the_demo_before_it_lists_the_commands() {
    let overview = help(&[]);
    let (introduction, _) = overview.split_once(":\n").expect("a group");
    assert!(introduction.contains("`onceward demo`"), "{overview}");
}

//! The advice for an option's value that begins with a hyphen, as in `--text '-10%'`.
//!
//! Such a value stays refused, or `--text $EMPTY --json` would send "--json". clap's own tip, to put
//! `--` before it, works only for positional arguments.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};

/// Replaces the error's tip if such a value has caused it.
pub(super) fn advise(
    error: &mut clap::Error,
    table: clap::Command,
    arguments: impl Iterator<Item = OsString>,
) {
    let words = Vec::from_iter(arguments.map(|word| word.to_string_lossy().into_owned()));
    let Some(option) = option_before_hyphen(table, &words) else {
        return;
    };

    // clap either takes the value for an unknown option, or misses it before a known one.
    let Some(ContextValue::String(blamed)) = error.get(ContextKind::InvalidArg) else {
        return;
    };
    let is_cause = match error.kind() {
        ErrorKind::UnknownArgument => option.value.starts_with(blamed.as_str()),
        ErrorKind::InvalidValue => blamed.split(' ').next() == Some(option.name),
        _ => false,
    };
    if !is_cause {
        return;
    }

    let tip = format!(
        "to pass a value that begins with '-', write '{}=VALUE'",
        option.name
    );
    error.remove(ContextKind::SuggestedArg);
    super::set_tip(error, tip);
}

/// An option, and the word after it.
struct Given<'a> {
    name: &'a str,
    value: &'a str,
}

/// The first option that takes a value, and is followed by a word with a leading hyphen.
fn option_before_hyphen(mut table: clap::Command, words: &[String]) -> Option<Given<'_>> {
    table.build(); // gives each command the global options
    let mut command = &table;

    for (name, value) in words.iter().zip(words.iter().skip(1)) {
        if name == "--" {
            break;
        }
        let Some(long) = name.strip_prefix("--") else {
            command = command.find_subcommand(name).unwrap_or(command);
            continue;
        };

        let takes_value = command
            .get_arguments()
            .any(|option| option.get_long() == Some(long) && option.get_action().takes_values());
        if takes_value && value.starts_with('-') && value != "-" {
            return Some(Given { name, value });
        }
    }
    None
}

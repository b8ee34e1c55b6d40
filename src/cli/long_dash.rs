//! Refuses a flag whose `--` a word processor has turned into a dash, as in `release A –dry-run`.
//!
//! Such a word would count as a key or a recipient, and the command would act without the flag.
//! Commands that only stop messages still act, because stopping has to stay easy.

use std::ffi::OsString;

use clap::error::ErrorKind;
use clap::{ArgMatches, Command};

/// Fails if an argument before `--` is such a flag.
pub(super) fn check(
    table: &Command,
    matches: &ArgMatches,
    words: impl Iterator<Item = OsString>,
) -> Result<(), clap::Error> {
    let mut command = table;
    let mut given = matches;
    let mut path = Vec::new();
    while let Some((name, inner)) = given.subcommand() {
        command = command.find_subcommand(name).unwrap_or(command);
        given = inner;
        path.push(name);
    }

    let options = command.get_arguments().chain(table.get_arguments());
    let all_flags = options.filter_map(clap::Arg::get_long).chain(["help"]);
    let (positional, flags) = match path[..] {
        ["release" | "resend" | "settle"] => ("messages", Vec::from_iter(all_flags)),
        ["suppress", "remove"] => ("recipients", Vec::from_iter(all_flags)),
        ["cancel"] => ("messages", vec!["dry-run"]),
        _ => return Ok(()),
    };

    let arguments = Vec::from_iter(given.get_many::<String>(positional).into_iter().flatten());
    let escaped = words.skip_while(|word| word != "--").skip(1).count();

    for argument in arguments
        .iter()
        .take(arguments.len().saturating_sub(escaped))
    {
        if let Some(flag) = meant_flag(argument).filter(|flag| flags.contains(&flag.as_str())) {
            let text = format!(
                "'{argument}' has a long dash, so nothing was changed. Type '--{flag}' with plain hyphens\n"
            );
            return Err(clap::Error::raw(ErrorKind::UnknownArgument, text));
        }
    }
    Ok(())
}

/// The name in a word such as `–dry-run` or `—class=ADVERTISING`.
fn meant_flag(word: &str) -> Option<String> {
    let name = word.strip_prefix(is_long_dash)?;
    let name = name
        .split(|sign: char| sign == '=' || sign.is_whitespace())
        .next()?;
    let name = name.replace(is_long_dash, "-");
    Some(name.trim_start_matches('-').to_owned())
}

/// Unicode's hyphens and dashes, the minus sign, and their small and full-width forms.
fn is_long_dash(sign: char) -> bool {
    matches!(
        sign,
        '\u{2010}'..='\u{2015}' | '\u{2212}' | '\u{fe58}' | '\u{fe63}' | '\u{ff0d}'
    )
}

//! Asks on a terminal before a command acts on arguments that may be a slip.
//!
//! Without quotes, the words of a note become arguments: `settle A --not-sent --note vendor has only B`
//! would send B too. Its other words name no message, and that gives the slip away.

use std::io::{IsTerminal, stdin};

use super::input::confirm_on_terminal;
use super::print::errln;
use super::question::Question;
use super::reach::Context;
use crate::operations::messages::queries::look::{Look, LookAtNames};
use crate::operations::{Fate, Refusal, Settle};

/// How many arguments a question quotes, of those that name a message and of the others.
const QUOTED_MAX: usize = 10;

/// For `release`, `resend` and `cancel`: asks if only some of the arguments name a message.
pub(super) fn confirm(
    context: &Context,
    names: &[String],
    source: Option<&str>,
) -> Result<(), Refusal> {
    if names.len() < 2 {
        return Ok(());
    }

    match look(context, names, source).and_then(|look| stray_words(names, &look)) {
        Some(warning) => confirm_on_terminal(&warning, false),
        None => Ok(()),
    }
}

/// For `settle`: also asks if a message would follow a later one with its ordering key. A yes does
/// not cover a request that is made while the question waits.
pub(super) fn confirm_settlement<'a>(
    context: &'a Context,
    request: &Settle,
) -> Result<Question<'a>, Refusal> {
    // Without a note, the request is refused.
    let requeues = request.fate == Fate::NotSent && request.note.is_some();
    if request.dry_run || !requeues && request.messages.len() < 2 {
        return Ok(Question::never(context));
    }
    let Some(look) = look(context, &request.messages, request.source.as_deref()) else {
        return Ok(Question::never(context));
    };

    let mut warnings = Vec::from_iter(stray_words(&request.messages, &look));
    if requeues {
        let plan = context.ask(&Settle {
            dry_run: true,
            ..request.clone()
        })?;
        if plan.overtaken > 0 {
            warnings.push(plan.overtaken_warning());
        }
    }

    let question = Question::since(context, look.seen.strictly());
    if !warnings.is_empty() {
        question.confirm(&warnings.join("\n"), false)?;
    }
    Ok(question)
}

/// `None` if no question is possible.
fn look(context: &Context, names: &[String], source: Option<&str>) -> Option<Look> {
    if !stdin().is_terminal() {
        return None;
    }
    let request = LookAtNames {
        messages: names.to_vec(),
        source: source.map(Into::into),
    };

    // A hold or a cancellation must not depend on this look.
    let warn = |refusal: &Refusal| {
        errln!("Warning: the messages could not be checked beforehand: {refusal}");
    };
    context.ask(&request).inspect_err(warn).ok()
}

fn stray_words(names: &[String], look: &Look) -> Option<String> {
    let (unknown, known): (Vec<&String>, Vec<&String>) =
        names.iter().partition(|name| look.unknown.contains(name));
    if known.is_empty() {
        return None;
    }
    if unknown.is_empty() {
        return name_after_note(names).map(|name| {
            format!(
                "{name:?} follows the note, and counts as a message. If it belongs to the note, put the note in quotes.\nThe command would act on: {}.",
                quoted(&known)
            )
        });
    }

    Some(format!(
        "These arguments name no message: {}. If they belong to a note, put the note in quotes.\nThe command would act on: {}.",
        quoted(&unknown),
        quoted(&known)
    ))
}

/// The `B` in `A --note only B`: a name after a note of one word, although the first name precedes it.
fn name_after_note(names: &[String]) -> Option<&String> {
    let mut words = Vec::new();
    for word in std::env::args_os() {
        let word = word.to_string_lossy();
        match word.strip_prefix("--note=") {
            Some(note) => words.extend(["--note".to_owned(), note.to_owned()]),
            None => words.push(word.into_owned()),
        }
    }

    let (before, after) = words.split_at(words.iter().position(|word| word == "--note")?);
    let [_, note, next, ..] = after else {
        return None;
    };

    let (first, others) = names.split_first()?;
    let may_be_cut = before.contains(first) && !note.contains(char::is_whitespace);
    others.iter().find(|name| may_be_cut && *name == next)
}

fn quoted(names: &[&String]) -> String {
    let mut first = Vec::from_iter(
        names
            .iter()
            .take(QUOTED_MAX)
            .map(|name| format!("{name:?}")),
    );
    if names.len() > QUOTED_MAX {
        first.push(format!("and {} more", names.len() - QUOTED_MAX));
    }
    first.join(", ")
}

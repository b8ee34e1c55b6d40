//! The messages that a command names: its arguments, or a list on standard input.

use std::path::Path;

use super::input::unreadable;
use super::print::{errln, outln};
use crate::base::text::limits;
use crate::base::text::lines::{Line, Lines};
use crate::operations::messages::actions::outcome::Changed;
use crate::operations::{Kind, Refusal};

/// Longer than any id or key, including the encoded form of a key that is not UTF-8.
const ID_BYTES_MAX: usize = 4_096;
/// Maximum bytes of ids per request, leaving room for the rest of the request.
const BATCH_BYTES: usize = onceward_wire::BODY_BYTES_MAX / 2;

/// Runs `request` for the named messages, in as many batches as the API's body limit requires, and
/// reports the results.
pub(super) fn apply(
    arguments: Vec<String>,
    mut request: impl FnMut(Vec<String>) -> Result<Changed, Refusal>,
) -> Result<(), Refusal> {
    if arguments != ["-"] {
        return report(request(arguments)?);
    }

    let io = |error| unreadable(Path::new("standard input"), &error);
    // The whole list is read first: the command that writes it may still be querying these
    // messages.
    let bytes = limits::ID_LIST.read(std::io::stdin()).map_err(io)?;

    let mut batch = Vec::new();
    let mut batch_bytes = 0;
    let mut outcome = Ok(());
    for line in Lines::new(&bytes[..], limits::ID_LIST).map_err(io)? {
        let Line { number, text } = line.map_err(io)?;
        match text.as_deref().map(str::trim) {
            Ok("") => {}
            Ok(id) if id.len() <= ID_BYTES_MAX => {
                if batch_bytes > BATCH_BYTES {
                    batch_bytes = 0;
                    outcome = outcome.and(report(request(std::mem::take(&mut batch))?));
                }
                batch_bytes += serde_json::Value::from(id).to_string().len() + 1;
                batch.push(id.to_owned());
            }
            rejected => {
                let problem = match rejected {
                    Ok(_) => "is too long for an id or key".into(),
                    Err(error) => error.to_string(),
                };
                errln!("line {number}: {problem}");
                outcome = Err(Refusal::new(Kind::BadData, ""));
            }
        }
    }

    if batch.is_empty() {
        let text = "standard input has no message ids or keys";
        return outcome.and(Err(Refusal::new(Kind::Usage, text)));
    }
    outcome.and(report(request(batch)?))
}

/// Ends a command that has `--all`, but neither a filter nor `--yes`. `plan` is its dry run.
pub(super) fn refuse_unfiltered(plan: Changed, example: &str) -> Result<(), Refusal> {
    if plan.changed == 0 {
        return report(plan);
    }
    let advice = format!("Add a filter such as {example}, or confirm with --yes");
    Err(Refusal::new(Kind::Usage, format!("{} {advice}", plan.text)))
}

/// Prints the result. Refused messages determine the exit code, and skipped ones do not.
pub(super) fn report(changed: Changed) -> Result<(), Refusal> {
    outln!("{}", changed.text);
    for refused in &changed.refused {
        errln!("{}: {}", refused.message, refused.why);
    }
    for skipped in &changed.skipped_messages {
        errln!("{}: skipped, because {}", skipped.message, skipped.why);
    }

    match changed.refused.as_slice() {
        [] if changed.in_outboxes > 0 => Err(Refusal::try_again("")),
        [] => Ok(()),
        refused if refused.iter().any(|one| one.unknown) => Err(Refusal::not_found("")),
        _ => Err(Refusal::new(Kind::No, "")),
    }
}

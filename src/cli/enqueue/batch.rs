//! Enqueues a batch, prints what became of each message, and counts the results.

use std::collections::{HashMap, HashSet};

use super::ORIGIN;
use crate::base::text::shell;
use crate::cli::print::{self, errln, outln};
use crate::cli::reach::Context;
use crate::cli::unused::Unused;
use crate::model::lifecycle::Status;
use crate::model::unused::UnusedInput;
use crate::model::{fingerprint, first};
use crate::operations::messages::intake::enqueue::{NewMessage, Preview, PreviewEnqueue, Put};
use crate::operations::{Enqueue, Kind, Refusal};
use crate::policy::route;

/// The results of all batches so far.
#[derive(Default)]
pub(super) struct Tally {
    pub(super) ids: Vec<String>,
    pub(super) new: usize,
    same: usize,
    /// Messages whose key is already used with different content.
    pub(super) other: usize,
    pub(super) bad: usize,
    /// Whether `ids` is needed. Without it, a file of any size is read in constant memory.
    keeps_ids: bool,
    /// In a dry run: the fingerprint of each key that would have been queued.
    previewed: Option<HashMap<String, String>>,
    /// In a dry run: the agent has used older settings than the file has.
    pub(super) needs_reload: bool,
    has_shown_request: bool,
    shown_warnings: HashSet<String>,
}

impl Tally {
    pub(super) fn new(keeps_ids: bool, is_dry_run: bool) -> Self {
        Self {
            keeps_ids,
            previewed: is_dry_run.then(HashMap::new),
            ..Self::default()
        }
    }

    /// Corrects the result of a dry run for a key that an earlier batch had. The agent cannot
    /// detect that, because a dry run stores nothing.
    fn correct_preview(&mut self, context: &Context, message: &NewMessage, put: Put) -> Put {
        let (Some(previewed), Put::New { message_id, .. }) = (&mut self.previewed, &put) else {
            return put;
        };

        let digest = if route::keeps_first(&context.settings, &message.kind) {
            first::identity
        } else {
            fingerprint::of_parts
        };
        let content = digest(&message.kind, &message.recipient, &message.payload_text());

        match previewed.get(&message.dedup_key) {
            Some(first) if *first == content => Put::Same {
                message_id: message_id.clone(),
            },
            Some(_) => Put::OtherContent {
                message_id: message_id.clone(),
            },
            None => {
                previewed.insert(message.dedup_key.clone(), content);
                put
            }
        }
    }

    fn keep_id(&mut self, id: String) {
        if self.keeps_ids {
            self.ids.push(id);
        }
    }

    pub(super) fn summary(&self) -> String {
        summary(self.new, self.same, self.other, self.bad)
    }
}

pub(in crate::cli) fn summary(
    new: usize,
    known: usize,
    conflicts: usize,
    rejected: usize,
) -> String {
    let conflicts = match conflicts {
        0 => String::new(),
        count => {
            format!(
                ", {count} HELD for reusing a key with different content (`onceward queue --state HELD`, then `release --replace ID`)"
            )
        }
    };
    format!("{new} new, {known} already known{conflicts}, {rejected} rejected")
}

/// Enqueues a batch and prints its problems. The line number 0 marks a message from flags.
pub(super) fn put(
    context: &Context,
    batch: Vec<(u64, NewMessage)>,
    json: bool,
    tally: &mut Tally,
    unused: &mut Unused<'_>,
) -> Result<(), Refusal> {
    if batch.is_empty() {
        return Ok(());
    }

    let (numbers, messages): (Vec<u64>, Vec<NewMessage>) = batch.into_iter().unzip();
    let request = Enqueue { messages };
    let is_dry_run = tally.previewed.is_some();
    let done = if is_dry_run {
        context.ask(&PreviewEnqueue(request.clone()))
    } else {
        context.ask(&request)
    };
    let done = done.inspect_err(|refusal| {
        for message in &request.messages {
            let input = refusal.as_unused(ORIGIN, Some(&message.dedup_key));
            unused.add(input.for_recipient(&message.recipient, context.settings.agent.region));
        }
    })?;

    tally.needs_reload |= done.needs_reload;

    let mut previews = done.previews.clone();
    // A default stands in for an invalid key, so the request would be a wrong one.
    if context.has_mistakes() {
        for preview in previews.iter_mut().flatten() {
            preview.request = None;
        }
    }

    let mut previews = previews.into_iter();
    let numbered = numbers.into_iter().zip(&request.messages);
    for ((line, message), put) in numbered.zip(done.messages.clone()) {
        let line = (line > 0).then_some(line);
        if json {
            outln!(
                "{}",
                serde_json::to_string(&done.with_status(&put)).unwrap_or_default()
            );
        }

        // In a file, a vendor-specific payload is already its own preview. Scripts read the summary
        // of such a file from standard output, so one sample of its requests goes beside that.
        let mut preview = previews.next().flatten();
        let plain = preview
            .take_if(|preview| !preview.is_neutral && line.is_some() && preview.notes.is_empty());
        for warning in plain.iter().flat_map(|preview| &preview.text_warnings) {
            if tally.shown_warnings.insert(warning.clone()) {
                errln!("Warning, first for {}: {warning}.", message.dedup_key);
            }
        }
        if let Some(request) = plain.and_then(|preview| preview.request)
            && !std::mem::replace(&mut tally.has_shown_request, true)
        {
            errln!("The first request, for {}:\n{request}", message.dedup_key);
        }
        if let Some(preview) = &preview {
            print_preview(&message.dedup_key, preview);
        }
        let is_printed = |remark: &String| {
            preview
                .as_ref()
                .is_some_and(|preview| preview.notes.contains(remark))
        };

        match tally.correct_preview(context, message, put) {
            Put::New {
                message_id,
                remarks,
            } => {
                tally.new += 1;
                let name = if is_dry_run {
                    &message.dedup_key
                } else {
                    &message_id
                };
                for remark in remarks.iter().filter(|remark| !is_printed(remark)) {
                    errln!("{name}: {remark}");
                }
                tally.keep_id(message_id);
            }
            Put::Same { message_id } => {
                tally.same += 1;
                let status = done.known.get(&message_id).copied();
                // Repeats are normal in a file, so only those that will never be sent are named.
                let is_lost =
                    status.is_some_and(|status| status.is_finished() && status != Status::Sent);
                if !json && (line.is_none() || is_lost) {
                    errln!("{}", already_known(message, &message_id, status));
                }
                tally.keep_id(message_id);
            }
            Put::OtherContent { .. } if is_dry_run => {
                tally.other += 1;
                let text = "the key is already used with different content";
                print_at_line(line, Refusal::new(Kind::No, text));
            }
            Put::OtherContent { message_id } => {
                tally.other += 1;
                let text = key_conflict(&message.dedup_key, &message_id);
                print_at_line(line, Refusal::new(Kind::No, text));
            }
            Put::Bad { field, why } => {
                let input = UnusedInput::new(ORIGIN, Some(&message.dedup_key), &field, &why);
                unused.add(input.for_recipient(&message.recipient, context.settings.agent.region));
                tally.bad += 1;
                print_at_line(line, Refusal::in_field(Kind::BadData, &field, why));
            }
        }
    }
    Ok(())
}

pub(in crate::cli) fn print_preview(key: &str, preview: &Preview) {
    outln!(
        "{key}: {} through {}, to {}",
        preview.class,
        preview.destination,
        preview.recipient
    );
    for text in &preview.texts {
        outln!("{text}");
    }
    if let Some(request) = &preview.request {
        outln!("Request:");
        print::quoted(request);
    }
    for note in preview.notes.iter().chain(&preview.text_warnings) {
        outln!("Warning: {note}.");
    }
}

pub(super) fn print_at_line(line: Option<u64>, refusal: Refusal) {
    errln!("{}", Refusal { line, ..refusal });
}

fn key_conflict(key: &str, original_id: &str) -> String {
    // Such a key would be read as a flag.
    let (after_flag, before_name) = if key.starts_with('-') {
        ("=", "-- ")
    } else {
        (" ", "")
    };
    let key = shell::quoted(key);

    format!(
        "message {original_id} already has this key, with different content. The new message is HELD: see `onceward queue \
         --key{after_flag}{key}`. If it corrects a message that has not reached the customer, `onceward release --replace \
         {before_name}{key}` sends it instead. If several versions are held, name its id. If the number differs, a waiting original is \
         held too"
    )
}

fn already_known(message: &NewMessage, id: &str, status: Option<Status>) -> String {
    let advice = match status {
        Some(Status::Pending | Status::Held) if message.not_before_ms.is_some() => {
            let id = shell::quoted(id);
            format!(
                " It keeps its time, and is held if the new one differs by over an hour. To move it, run `onceward reschedule {id} --at TIME`, and release it."
            )
        }
        Some(Status::Cancelled | Status::Expired | Status::Skipped | Status::Failed) => {
            " Nothing was changed. To send it, use a new key, unless a correction has replaced it."
                .into()
        }
        _ => " Nothing was changed.".into(),
    };
    let status = status
        .map(|status| format!(", and its message is {status}"))
        .unwrap_or_default();

    format!(
        "The key {:?} is already known{status}.{advice}",
        message.dedup_key
    )
}

//! `batch`: the progress of one list, or the names of all.

use super::preview::{print_rows, when};
use crate::base::text::remark::Remark;
use crate::base::text::shell;
use crate::cli::print::{self, outln};
use crate::cli::reach::Context;
use crate::lists::{ListBatches, RowRemark, ShowBatch, explain};
use crate::model::reason::{self, ReasonCode};
use crate::operations::Refusal;

#[derive(clap::Args)]
pub(in crate::cli) struct BatchArgs {
    /// The list to show; without it, shows all lists
    name: Option<String>,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub(in crate::cli) fn batch(context: &Context, args: BatchArgs) -> Result<(), Refusal> {
    let Some(name) = args.name else {
        return list_batches(context, args.json);
    };

    let progress = context.ask(&ShowBatch { name })?;
    let zone = &context.settings.agent.timezone;
    if args.json {
        return print::json(&progress);
    }

    let name = &progress.batch.name;
    let sent = progress.counts.sent;
    let cancelled = progress.states.get("CANCELLED").copied().unwrap_or(0);
    let total = progress.total - cancelled;
    match (progress.delivered, progress.undelivered) {
        _ if total == 0 && cancelled > 0 => outln!("{name}: all cancelled."),
        (0, 0) => outln!("{name}: {sent} of {total} sent."),
        (delivered, _) => outln!("{name}: {delivered} delivered, {sent} of {total} sent."),
    }

    let has_failures = progress.undelivered > 0 || progress.states.contains_key("FAILED");
    let has_invalid_numbers = progress
        .reasons
        .keys()
        .any(|text| reason::code(Some(text)) == Some(ReasonCode::InvalidRecipient));

    let period = |(first_ms, last_ms): (i64, i64)| {
        let first = when((first_ms > 0).then_some(first_ms), zone);
        let last = print::time(last_ms, zone);
        if first == last {
            first
        } else {
            format!("{first} to {last}")
        }
    };
    print::facts(&[
        ("Key column", progress.batch.key_column),
        ("Send time", progress.due_ms.map(period)),
        (
            "Undelivered",
            (progress.undelivered > 0).then(|| progress.undelivered.to_string()),
        ),
    ]);

    let states = progress
        .states
        .into_iter()
        .map(|(status, count)| vec![status, count.to_string()]);
    print::table(&["STATUS", "MESSAGES"], states);
    for (reason, count) in &progress.reasons {
        outln!("{count} x {reason}");
    }

    let left_out = progress.left_out.into_iter().map(|one| RowRemark {
        row: one.row.number.unwrap_or(0),
        column: None,
        name: one.row.name,
        appointment: None,
        remark: Remark {
            text: explain(&one.remark),
            ..one.remark
        },
    });
    print_rows("Rows without a message", &Vec::from_iter(left_out));

    if progress.is_uncovered {
        outln!(
            "\nSome rows were left to another list, which has cancelled or reworded their messages. To send them, upload this list again."
        );
    }
    if let Some(note) = &progress.hold {
        let (name, note) = (shell::quoted(name), shell::quoted(note));
        print::command(
            "The whole list is on hold. To continue",
            &format!("onceward release --batch {name} --operator-hold={note}"),
        );
    } else if has_failures && has_invalid_numbers {
        print::command(
            "Some numbers are invalid. To see them",
            &format!("onceward queue --batch {} --csv", progress.batch.name),
        );
    } else if has_failures {
        print::command(
            "Once the cause is fixed",
            &format!("onceward resend --batch {}", progress.batch.name),
        );
    }
    Ok(())
}

fn list_batches(context: &Context, json: bool) -> Result<(), Refusal> {
    let all = context.ask(&ListBatches {})?;
    let zone = &context.settings.agent.timezone;
    if json {
        return print::json(&all);
    }

    let rows = all.batches.into_iter().map(|batch| {
        vec![
            batch.name,
            batch.source,
            print::time(batch.created_at_ms, zone),
        ]
    });
    print::table(&["LIST", "SOURCE", "CREATED"], rows);
    Ok(())
}

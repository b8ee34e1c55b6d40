//! `send` and `batch`.

use std::ffi::OsString;
use std::io::{IsTerminal, stdin, stdout};
use std::path::Path;

use jiff::tz::TimeZone;

use super::input;
use super::input::{Input, unreadable};
use super::job::{self, Job, JobArgs};
use super::print::{self, errln, outln};
use super::reach::Context;
use super::unused::Unused;
use crate::base::clock;
use crate::base::text::limits;
use crate::lists::{
    Line, ListBatches, ListOptions, ListReport, PreviewList, RelatedReminder, RowAction, RowChange,
    RowRemark, SendList, ShowBatch, explain,
};
use crate::model::lifecycle::Status;
use crate::model::reason::{self, ReasonCode};
use crate::operations::text::file::FileBytes;
use crate::operations::text::words;
use crate::operations::{Kind, Refusal};

/// Of unused input.
const ORIGIN: &str = "send";

#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  onceward send patients.xlsx --batch flu-2027 --template reminder --at 'tomorrow 09:00'
  onceward send next-week.xlsx --batch week-2 --template reminder \\
      --at-column Visit --before 1d --at 10:00 --expires sending-day
  onceward send members.csv --batch closed-may-5 --text '#{name}, we are closed on 5 May.' --yes

To queue a single message, use `onceward enqueue`.")]
pub(super) struct SendArgs {
    /// CSV, xlsx or xls file with one row per message; - reads standard input. With --job: --
    /// PROGRAM [ARGUMENT]..., which prints CSV or TSV
    #[arg(value_name = "FILE", required = true)]
    input: Vec<OsString>,
    #[command(flatten)]
    job: JobArgs,
    #[command(flatten)]
    options: ListOptions,
    /// Queue the new rows without asking
    #[arg(long)]
    yes: bool,
    /// Queue the new rows only if they match the preview that printed this code
    #[arg(long, value_name = "CODE", conflicts_with = "job")]
    confirm: Option<String>,
    /// Only show the preview
    #[arg(long, conflicts_with_all = ["yes", "confirm"])]
    dry_run: bool,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn send(path: &Path, args: &SendArgs) -> Result<(), Refusal> {
    if args.job.job.is_some() {
        if !args.yes && !args.dry_run {
            return Err(Refusal::new(
                Kind::Usage,
                "--job needs --yes, because nobody confirms its runs. To preview one, use --dry-run",
            ));
        }
        let run = args.job.run_program(&args.input, args.dry_run)?;
        return Job {
            settings: path,
            dry_run: args.dry_run,
            json: args.json,
        }
        .send(run, &args.options);
    }

    let file = read(job::only_file(&args.input)?.expect("the argument is required"));
    let context = match Context::load(path) {
        Ok(context) => context,
        Err(refusal) => return file.and(Err(refusal)),
    };

    let mut unused = Unused::new(&context, !args.yes && args.confirm.is_none());
    file.and_then(|file| upload(&context, file, args, &mut unused))
        .inspect_err(|refusal| {
            unused.add_if_first(refusal.as_unused(ORIGIN, Some(&args.options.key())))
        })
}

fn read(path: &Path) -> Result<FileBytes, Refusal> {
    let Input { reader, name, .. } = Input::open(path)?;
    limits::UPLOAD
        .read(reader)
        .map(FileBytes)
        .map_err(|error| unreadable(&name, &error))
}

fn upload(
    context: &Context,
    file: FileBytes,
    args: &SendArgs,
    unused: &mut Unused<'_>,
) -> Result<(), Refusal> {
    let mut list = PreviewList {
        file,
        options: args.options.clone(),
    };
    let zone = &context.settings.agent.timezone;
    let confirmation = match &args.confirm {
        Some(code) => Some(code.clone()),
        None => {
            let preview = context.ask(&list)?;
            if let Some(problem) = preview
                .problems
                .first()
                .filter(|_| preview.is_stopped_by_rows())
            {
                unused.add(problem.as_unused(ORIGIN, &args.options.key()));
            }
            review(&preview, args, &mut list.options, zone)?
        }
    };
    let Some(confirmation) = confirmation else {
        return Ok(());
    };
    let report = context.ask(&SendList { list, confirmation })?;
    if !context.has_agent() {
        errln!("The agent is not running. Queued messages wait until it starts.");
    }
    if args.json {
        return print::json(&report);
    }
    if args.confirm.is_some() {
        // The warnings may have changed since the preview.
        report
            .warnings
            .iter()
            .for_each(|warning| outln!("Warning: {}.", explain(warning)));
    }
    if let Some(update) = &report.update {
        let to_call = Vec::from_iter(
            update
                .lines()
                .into_iter()
                .filter(|line| line.call.is_some()),
        );
        print_changes("Call these customers", &to_call, zone);
        outln!(
            "Updated {}, brought back {}, cancelled {}.",
            update.updated,
            update.returned,
            update.removed
        );
    }
    if report.has_new_options && report.update.is_some() {
        outln!("Saved the new options for later uploads.");
    }
    if report.cancels_related {
        outln!("Cancelled in other lists: {}.", report.related.len());
    }
    if report.invalid > 0 {
        if args.confirm.is_some() {
            print_rows("Problems", &report.problems);
        }
        outln!(
            "Went on without {}.",
            words::count(report.invalid, "invalid row", "invalid rows")
        );
    }
    let queued = words::count(report.queued.unwrap_or(0), "row", "rows");
    outln!(
        "Added {queued} to the list. Follow it with `onceward batch {}`.",
        report.batch
    );
    Ok(())
}

/// Shows the preview, and returns its confirmation if the list is to be queued.
fn review(
    report: &ListReport,
    args: &SendArgs,
    options: &mut ListOptions,
    zone: &TimeZone,
) -> Result<Option<String>, Refusal> {
    if !args.json {
        print_preview(report, zone);
    } else if !args.yes || report.confirmation.is_none() {
        print::json(report)?;
    }
    let Some(code) = &report.confirmation else {
        let rows = words::count(report.invalid, "row", "rows");
        return Err(Refusal::new(
            Kind::BadData,
            format!(
                "nothing was queued. Fix {rows} and run the command again, or add --skip-invalid"
            ),
        ));
    };
    let has_additions = report.has_work();
    let can_ask = !args.dry_run && !args.json && stdin().is_terminal() && stdout().is_terminal();
    if args.yes {
        return Ok(Some(code.clone()));
    }
    if has_additions && can_ask && agrees(report)? {
        options.cancel_most = true;
        return Ok(Some(code.clone()));
    }
    if has_additions {
        let aim = if report.changes_messages() {
            "send".to_owned()
        } else {
            format!("remember {}", to_remember(report))
        };
        errln!(
            "Nothing was queued. To {aim}, add --yes, or --confirm {code} for exactly this preview."
        );
    }
    // A script that forgot --yes must not appear to have sent the list.
    if report.has_work_on_rows() && !args.dry_run {
        Err(Refusal::new(Kind::No, ""))
    } else {
        Ok(None)
    }
}

/// For an upload that changes no message.
fn to_remember(report: &ListReport) -> &'static str {
    if report.has_new_options {
        "the new options"
    } else if report.new_duplicates + report.new_doubts > 0 {
        "the rows left out"
    } else {
        "its rows as they now are"
    }
}

fn agrees(report: &ListReport) -> Result<bool, Refusal> {
    match &report.update {
        _ if !report.changes_messages() => {
            outln!(
                "Nothing new to send. Save the list, so that it remembers {}? [y/N]",
                to_remember(report)
            );
        }
        None => outln!(
            "Queue {}? [y/N]",
            words::count(report.new, "message", "messages")
        ),
        Some(update) => {
            if update.cancels_most {
                outln!(
                    "This cancels most of the waiting messages: {}. Is it the right file? [y/N]",
                    update.removed
                );
                if !input::reads_yes()? {
                    return Ok(false);
                }
            }
            outln!(
                "Apply {}? [y/N]",
                words::count(report.new + update.total(), "change", "changes")
            );
        }
    }
    input::reads_yes()
}

pub(super) fn print_preview(report: &ListReport, zone: &TimeZone) {
    let types: Vec<_> = report
        .types
        .iter()
        .map(|(name, count)| format!("{count} {name}"))
        .collect();
    let has_row_times = report
        .columns
        .iter()
        .any(|column| column.roles.iter().any(|role| role == "time"));
    print::facts(&[
        (
            "List",
            Some(format!(
                "{} in {}",
                report.batch,
                words::outbox(&report.source)
            )),
        ),
        ("Sheet", report.sheet.clone()),
        ("Phone column", Some(report.phone_column.clone())),
        ("Key column", report.key_column.clone()),
        ("Destination", Some(report.destination.clone())),
        (
            "Send time",
            (!has_row_times && (report.new == 0 || report.held < report.new))
                .then(|| when(report.not_before_ms, zone)),
        ),
        (
            "Deadline",
            report.expires_at_ms.map(|ms| print::time(ms, zone)),
        ),
        ("To send", (report.new > 0).then(|| types.join(", "))),
        (
            "Billed as",
            (report.billed_parts > report.new).then(|| format!("{} parts", report.billed_parts)),
        ),
        (
            "To be held",
            (report.held > 0).then(|| report.held.to_string()),
        ),
    ]);
    outln!("\nColumns:");
    for one in &report.columns {
        let values = Vec::from_iter(
            one.values
                .iter()
                .map(|one| format!("{:?} ({})", one.value, one.rows)),
        )
        .join(", ");
        outln!(
            "  {}: {}{}{values}",
            one.column,
            one.roles.join(", "),
            if values.is_empty() { "" } else { ". It has " }
        );
    }
    if !report.days.is_empty() {
        outln!("\nMessages per day:");
        for (day, count) in &report.days {
            let hour = |time_ms: i64| clock::local(time_ms, zone).strftime("%H:%M").to_string();
            match report
                .hours
                .get(day)
                .map(|(first_ms, last_ms)| (hour(*first_ms), hour(*last_ms)))
            {
                Some((first, last)) if first == last => outln!("  {day}: {count}, at {first}"),
                Some((first, last)) => outln!("  {day}: {count}, from {first} to {last}"),
                None => outln!("  {day}: {count}"),
            }
        }
    }
    for sample in &report.samples {
        sample
            .texts
            .iter()
            .for_each(|text| outln!("\nRow {}, to {}: {text}", sample.row, sample.recipient));
    }
    if let Some(update) = &report.update {
        print_changes("Changes", &update.lines(), zone);
    }
    print_related(report, zone);
    print_rows("Left out", &report.left_out);
    print_rows("Also without a reminder", &report.unreminded);
    print_rows("Problems", &report.problems);
    outln!();
    report
        .warnings
        .iter()
        .for_each(|warning| outln!("Warning: {}.", explain(warning)));
    outln!("{}", summary(report));
    if let Some(update) = report
        .update
        .as_ref()
        .filter(|update| update.removed + update.to_call > 0)
    {
        let most = if update.cancels_most {
            " That is most of the waiting messages, and needs --cancel-most."
        } else {
            ""
        };
        outln!(
            "Customers to call: {}. Messages to cancel: {}.{most}",
            update.to_call,
            update.removed
        );
    }
}

fn when(time_ms: Option<i64>, zone: &TimeZone) -> String {
    time_ms.map_or("now".to_owned(), |time_ms| print::time(time_ms, zone))
}

fn print_changes(title: &str, lines: &[Line<'_>], zone: &TimeZone) {
    if !lines.is_empty() {
        outln!("\n{title}:");
    }
    for line in lines {
        let RowChange { row, recipient, .. } = line.change;
        let number = row.number.map(|number| format!("row {number}"));
        let who = Vec::from_iter(
            [&number, &row.name, &row.key_cell]
                .into_iter()
                .flatten()
                .chain([recipient])
                .map(String::as_str),
        );

        let mut parts = Vec::from_iter(appointments(line));
        let old_name = line
            .old_row()
            .and_then(|old| old.name.as_deref())
            .filter(|name| Some(*name) != row.name.as_deref());
        parts.extend(
            old_name
                .into_iter()
                .chain(line.old_recipient())
                .map(|old| format!("was {old}")),
        );
        if line
            .replaced
            .is_some_and(|old| old.action == RowAction::Remove)
        {
            parts.push("the earlier message is cancelled".to_owned());
        }
        let change = Some(line.change).filter(|change| change.action != RowAction::Call);
        parts.extend(
            change
                .into_iter()
                .chain(line.call)
                .map(|change| outcome(change, zone)),
        );
        let advice = if line.call.is_some() {
            what_to_tell(line)
        } else {
            ""
        };
        outln!("  {}: {}{advice}", who.join(", "), parts.join("; "));
    }
}

fn appointments(line: &Line<'_>) -> Option<String> {
    let [old, new] = [line.old_row(), line.new_row()]
        .map(|row| Some(row?.appointment()?.strftime("%F %H:%M").to_string()));
    match (old, new) {
        (Some(old), Some(new)) if old != new => Some(format!("appointment {old} becomes {new}")),
        (old, new) => new.or(old).map(|at| format!("appointment {at}")),
    }
}

fn what_to_tell(line: &Line<'_>) -> &'static str {
    match [line.old_row(), line.new_row()].map(|row| row?.appointment()) {
        [None, None] => "",
        _ if line.old_recipient().is_some() => {
            " at the old number, and say that the text may not have been for them"
        }
        [_, None] => ", and say that it is no longer booked",
        [old, new] if old != new => ", and give the new time",
        _ => ", and say who is booked at that time",
    }
}

fn outcome(change: &RowChange, zone: &TimeZone) -> String {
    let RowChange {
        action,
        status,
        from_ms,
        to_ms,
        has_new_text,
        is_held,
        dedup_key,
        ..
    } = change;
    let from = when(*from_ms, zone);
    let to = when(*to_ms, zone);
    let what = match action {
        RowAction::Call if status.is_some_and(Status::is_waiting) => {
            "the earlier text may have been sent already. Call the customer".to_owned()
        }
        RowAction::Call => {
            let what = if change.row.number.is_some() {
                "changed"
            } else {
                "removed or moved"
            };
            let status = status.map_or("not queued", |status| status.as_str());
            format!(
                "{what}, but the earlier message is {status} and is not sent again. Call the customer"
            )
        }
        RowAction::Hold => "put on hold, because its row may be an invalid one".to_owned(),
        RowAction::Remove => "cancelled".to_owned(),
        RowAction::Update if from_ms != to_ms => {
            format!(
                "the send time moves from {from} to {to}{}",
                if *has_new_text {
                    ", with a new text"
                } else {
                    ""
                }
            )
        }
        RowAction::Update => (if *has_new_text {
            "new text"
        } else {
            "new deadline or class, or no longer held for its row"
        })
        .to_owned(),
        RowAction::Return if *is_held => "returns".to_owned(),
        RowAction::Add if *is_held => "new".to_owned(),
        RowAction::Return => format!("returns, to be sent {to}"),
        RowAction::Add => format!("new, to be sent {to}"),
    };
    if *is_held {
        format!("{what}; on hold as {dedup_key}")
    } else {
        what
    }
}

fn print_related(report: &ListReport, zone: &TimeZone) {
    if !report.related.is_empty() {
        outln!("\nReminders in other lists whose appointments are gone or have moved:");
    }
    for RelatedReminder {
        batch,
        row,
        recipient,
        not_before_ms,
        ..
    } in &report.related
    {
        let who = Vec::from_iter(
            [batch]
                .into_iter()
                .chain(&row.name)
                .chain([recipient])
                .map(String::as_str),
        )
        .join(", ");
        let what = if report.cancels_related {
            "cancelled".to_owned()
        } else {
            format!("still goes {}", when(*not_before_ms, zone))
        };
        outln!("  {who}: {what}");
    }
}

fn print_rows(title: &str, rows: &[RowRemark]) {
    if !rows.is_empty() {
        outln!("\n{title}:");
    }
    for RowRemark {
        row,
        column,
        name,
        remark,
        ..
    } in rows
    {
        let column = column
            .as_ref()
            .map(|column| format!(", column {column}"))
            .unwrap_or_default();
        let name = name
            .as_ref()
            .map(|name| format!(" ({name})"))
            .unwrap_or_default();
        outln!("  row {row}{column}: {}{name}", remark.text);
    }
}

pub(super) fn summary(report: &ListReport) -> String {
    let counts = [
        (report.known.sent, "already sent"),
        (report.known.waiting, "already queued"),
        (report.known.held, "on hold"),
        (report.known.not_sent, "ended unsent"),
        (report.known.unknown, "possibly sent"),
        (
            report.update.as_ref().map_or(0, |update| update.updated),
            "updated",
        ),
        (
            report.update.as_ref().map_or(0, |update| update.returned),
            "returning",
        ),
        (report.changed, "changed"),
        (report.repeated, "repeated"),
        (report.duplicates, "in another list"),
        (report.opted_out, "opted out"),
        (report.too_late, "too late"),
        (report.file_rows() - report.rows, "left out"),
        (report.invalid, "invalid"),
    ];
    let parts: String = counts
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, what)| format!("{count} {what}, "))
        .collect();
    format!(
        "{}: {parts}{} new.",
        words::count(report.file_rows(), "row", "rows"),
        report.new
    )
}

#[derive(clap::Args)]
pub(super) struct BatchArgs {
    /// The list to show; without it, shows all lists
    name: Option<String>,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn batch(context: &Context, args: BatchArgs) -> Result<(), Refusal> {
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
    let total = progress.total;
    match (progress.delivered, progress.undelivered) {
        (0, 0) => outln!("{name}: {sent} of {total} sent."),
        (delivered, _) => outln!("{name}: {delivered} delivered, {sent} of {total} sent."),
    }
    let has_failures = progress.undelivered > 0 || progress.states.contains_key("FAILED");
    let has_invalid_numbers = progress
        .reasons
        .keys()
        .any(|text| reason::code(Some(text)) == Some(ReasonCode::InvalidRecipient));
    let period = |(first_ms, last_ms)| match (
        when(Some(first_ms).filter(|ms| *ms > 0), zone),
        print::time(last_ms, zone),
    ) {
        (first, last) if first == last => first,
        (first, last) => format!("{first} to {last}"),
    };
    print::facts(&[
        ("Key column", progress.batch.key_column),
        ("Send time", progress.due_ms.map(period)),
        (
            "Undelivered",
            (progress.undelivered > 0).then(|| progress.undelivered.to_string()),
        ),
    ]);
    print::table(
        &["STATUS", "MESSAGES"],
        progress
            .states
            .into_iter()
            .map(|(status, count)| vec![status, count.to_string()]),
    );
    progress
        .reasons
        .iter()
        .for_each(|(reason, count)| outln!("{count} x {reason}"));
    let left_out = progress.left_out.into_iter().map(|one| RowRemark {
        row: one.row.number.unwrap_or(0),
        column: None,
        name: one.row.name,
        appointment: None,
        remark: one.remark,
    });
    print_rows("Rows without a message", &Vec::from_iter(left_out));
    if has_failures && has_invalid_numbers {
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

//! Prints the report of an upload: its columns, samples, changes and problems.

use jiff::civil::DateTime;
use jiff::tz::TimeZone;

use crate::base::clock;
use crate::cli::print::{self, outln};
use crate::lists::{Line, ListReport, RelatedReminder, RowAction, RowChange, RowRemark, explain};
use crate::model::lifecycle::Status;
use crate::operations::text::words;

pub(in crate::cli) fn print_preview(report: &ListReport, own_zone: &TimeZone) {
    // Until a reload, the agent's zone can differ from that in the settings file.
    let zone = &clock::zone_named(&report.time_zone).unwrap_or_else(|| own_zone.clone());

    print_facts(report, zone);
    print_columns(report);
    print_days(report, zone);
    for sample in &report.samples {
        for text in &sample.texts {
            outln!("\nRow {}, to {}: {text}", sample.row, sample.recipient);
        }
    }

    if let Some(update) = &report.update {
        print_changes("Changes", &update.lines(), zone);
    }
    print_related(report, zone);
    print_rows("Left out", &report.left_out);
    print_rows("Also without a reminder", &report.unreminded);
    print_rows("Problems", &report.problems);

    outln!();
    print_warnings(report);
    outln!("{}", summary(report));
    if let Some(update) = &report.update
        && update.removed + update.to_call > 0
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

fn print_facts(report: &ListReport, zone: &TimeZone) {
    let list = format!("{} in {}", report.batch, words::outbox(&report.source));
    let types: Vec<_> = report
        .types
        .iter()
        .map(|(name, count)| format!("{count} {name}"))
        .collect();
    let has_role = |role: &str| {
        let mut roles = report.columns.iter().flat_map(|column| &column.roles);
        roles.any(|one| one == role)
    };
    let consent = if has_role("filter") {
        "no column is known as consent, so everybody whom the conditions select must have agreed"
    } else {
        "no column is used, so everybody in the file must have agreed to advertising"
    };
    let has_one_time = !has_role("time") && (report.new == 0 || report.held < report.new);

    print::facts(&[
        ("List", Some(list)),
        ("Sheet", report.sheet.clone()),
        ("Phone column", Some(report.phone_column.clone())),
        ("Key column", report.key_column.clone()),
        ("Consent", report.lacks_consent.then(|| consent.to_owned())),
        ("Destination", Some(report.destination.clone())),
        ("Time zone", zone.iana_name().map(str::to_owned)),
        (
            "Send time",
            has_one_time.then(|| when(report.not_before_ms, zone)),
        ),
        ("Deadline", deadline(report, zone)),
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
}

fn deadline(report: &ListReport, zone: &TimeZone) -> Option<String> {
    let time = report.expires_at_ms.map(|ms| print::time(ms, zone));
    let Some(word) = &report.day_word else {
        return time;
    };

    let time = time.map(|time| format!("{time}; ")).unwrap_or_default();
    Some(format!(
        "{time}no later than its sending day, because the text says {word:?}"
    ))
}

fn print_columns(report: &ListReport) {
    outln!("\nColumns:");
    for column in &report.columns {
        let values = column
            .values
            .iter()
            .map(|one| format!("{:?} ({})", one.value, one.rows));
        let values = Vec::from_iter(values).join(", ");
        outln!(
            "  {}: {}{}{values}",
            column.column,
            column.roles.join(", "),
            if values.is_empty() { "" } else { ". Values: " }
        );
    }
}

fn print_days(report: &ListReport, zone: &TimeZone) {
    if !report.days.is_empty() {
        outln!("\nMessages per day:");
    }

    let hour = |time_ms: i64| clock::local(time_ms, zone).strftime("%H:%M").to_string();
    for (day, count) in &report.days {
        let hours = report.hours.get(day);
        match hours.map(|(first_ms, last_ms)| (hour(*first_ms), hour(*last_ms))) {
            Some((first, last)) if first == last => outln!("  {day}: {count}, at {first}"),
            Some((first, last)) => outln!("  {day}: {count}, from {first} to {last}"),
            None => outln!("  {day}: {count}"),
        }
    }
}

pub(super) fn print_warnings(report: &ListReport) {
    for warning in &report.warnings {
        outln!("Warning: {}.", explain(warning));
    }
}

pub(super) fn when(time_ms: Option<i64>, zone: &TimeZone) -> String {
    time_ms.map_or("now".to_owned(), |time_ms| print::time(time_ms, zone))
}

pub(super) fn print_changes(title: &str, lines: &[Line<'_>], zone: &TimeZone) {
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
        parts.extend(old_name.map(|old| format!("was {old}")));
        parts.extend(number_change(line));
        if line
            .replaced
            .is_some_and(|old| old.action == RowAction::Remove)
        {
            parts.push("the earlier message is cancelled".to_owned());
        }
        if line.change.action != RowAction::Call {
            parts.push(outcome(line, line.change, zone));
        }
        if let Some(call) = line.call {
            parts.push(outcome(line, call, zone));
        }

        let advice = if line.call.is_some() {
            what_to_tell(line)
        } else {
            ""
        };
        outln!("  {}: {}{advice}", who.join(", "), parts.join("; "));
    }
}

/// Says that the phone number has changed, which two masked numbers may not show.
fn number_change(line: &Line<'_>) -> Option<String> {
    match line.old_recipient() {
        Some(old) if old == line.change.recipient => {
            Some("new phone number (the hidden digits changed)".to_owned())
        }
        Some(old) => Some(format!("new phone number, was {old}")),
        None if line.has_lookalike => {
            Some("not the same number as the removed row (the hidden digits differ)".to_owned())
        }
        None => None,
    }
}

fn appointments(line: &Line<'_>) -> Option<String> {
    let text = |at: DateTime| at.strftime("%F %H:%M").to_string();
    let old = line.old_row().and_then(|row| row.appointment()).map(text);
    let new = line.new_row().and_then(|row| row.appointment()).map(text);

    match (old, new) {
        (Some(old), Some(new)) if old != new => {
            Some(format!("appointment moved from {old} to {new}"))
        }
        (old, new) => new.or(old).map(|at| format!("appointment {at}")),
    }
}

/// The end of the sentence "Call the customer".
fn what_to_tell(line: &Line<'_>) -> &'static str {
    let old = line.old_row().and_then(|row| row.appointment());
    let new = line.new_row().and_then(|row| row.appointment());

    if old.is_none() && new.is_none() {
        ""
    } else if line.old_recipient().is_some() {
        " at the old number, and say that the text may not have been for them"
    } else if new.is_none() {
        " if it is no longer booked"
    } else if old != new {
        " with the new time"
    } else {
        " to check who the appointment is for"
    }
}

fn outcome(line: &Line<'_>, change: &RowChange, zone: &TimeZone) -> String {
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
            let what = if line.new_row().is_some() {
                "changed"
            } else {
                "no longer in the list"
            };
            let status = status.map_or("not queued", |status| status.as_str());
            format!(
                "{what}, but the earlier message is {status} and is not sent again. Call the customer"
            )
        }
        RowAction::Hold => "put on hold, because its row may be one of the invalid rows".to_owned(),
        RowAction::Remove => "cancelled".to_owned(),
        RowAction::Update if from_ms != to_ms => {
            let text = if *has_new_text {
                ", with a new text"
            } else {
                ""
            };
            format!("the send time moves from {from} to {to}{}", text)
        }
        RowAction::Update if *has_new_text => "new text".to_owned(),
        RowAction::Update => "updated, with the same text and send time".to_owned(),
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

    for reminder in &report.related {
        let RelatedReminder {
            batch,
            row,
            recipient,
            ..
        } = reminder;
        let names = [batch].into_iter().chain(&row.name).chain([recipient]);
        let who = Vec::from_iter(names.map(String::as_str)).join(", ");
        let what = if report.cancels_related {
            "cancelled".to_owned()
        } else if reminder.is_held {
            "on hold until its own list is updated. To cancel it, add --cancel-related".to_owned()
        } else {
            format!(
                "its hold was lifted, so it is sent {}",
                when(reminder.not_before_ms, zone)
            )
        };
        outln!("  {who}: {what}");
    }
}

pub(super) fn print_rows(title: &str, rows: &[RowRemark]) {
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

pub(in crate::cli) fn summary(report: &ListReport) -> String {
    let update = report.update.as_ref();
    let counts = [
        (report.known.sent, "already sent"),
        (report.known.waiting, "already queued"),
        (report.known.held, "on hold"),
        (report.known.not_sent, "ended unsent"),
        (report.known.unknown, "possibly sent"),
        (update.map_or(0, |update| update.updated), "updated"),
        (update.map_or(0, |update| update.returned), "returning"),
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

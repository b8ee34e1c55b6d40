//! `settle --from`: settles messages from a history that was downloaded from the vendor.

use std::path::{Path, PathBuf};

use jiff::tz::TimeZone;

use super::input;
use super::print::{self, errln, outln};
use super::reach::Context;
use crate::operations::messages::actions::vendor_list::{Finding, ListMatch, Settlements};
use crate::operations::{Kind, Refusal, SettleFromList};

// Clap waives `requires` if the required argument conflicts with a given one, so the whole group
// excludes the ids.
#[derive(clap::Args)]
#[group(conflicts_with_all = ["messages", "source"], requires = "from")]
pub(super) struct ListArgs {
    /// Settle from a CSV file or workbook downloaded from the vendor; - reads standard input
    #[arg(long, value_name = "FILE", group = "fate")]
    pub from: Option<PathBuf>,
    /// With --from: the heading of the result column [default: detected]
    #[arg(long, value_name = "HEADING")]
    result_column: Option<String>,
    /// With --from: the vendor's codes or words for success
    #[arg(long, value_name = "VALUES", value_delimiter = ',')]
    sent_values: Vec<String>,
    /// With --from: the vendor's codes or words for failure
    #[arg(long, value_name = "VALUES", value_delimiter = ',')]
    failed_values: Vec<String>,
    /// With --from: the file has no result column, and lists only sent messages
    #[arg(long, conflicts_with = "result_column")]
    assume_sent: bool,
    /// With --from: print JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn run(
    settings: &Path,
    file: &Path,
    args: ListArgs,
    note: Option<String>,
    dry_run: bool,
) -> Result<(), Refusal> {
    let request = SettleFromList {
        file: input::read_upload(file)?,
        dry_run,
        result_column: args.result_column,
        sent_values: args.sent_values,
        failed_values: args.failed_values,
        assume_sent: args.assume_sent,
        note,
    };
    let context = Context::load(settings)?;
    let done = context.ask(&request)?;

    if args.json {
        print::json(&done)?;
    } else {
        print_matches(&done, &context.settings.agent.timezone);
        print_summary(&done);
    }

    if done.count(Finding::Unclear) > 0 {
        let text = if done.has_result_column {
            "some results were not understood. Name them with --sent-values and --failed-values, or choose --result-column"
        } else {
            "no result column was recognised. Name it with --result-column, or use --assume-sent if the file lists only sent messages"
        };
        return Err(Refusal::new(Kind::BadData, text));
    }
    Ok(())
}

fn print_matches(done: &Settlements, zone: &TimeZone) {
    let rows = done.matches.iter().map(|one| {
        let finding = match one.finding {
            Finding::Sent => "SENT",
            Finding::Failed => "FAILED",
            Finding::Unclear => "unclear",
            Finding::Proposed => "proposed",
        };
        vec![
            one.message_id.clone(),
            one.recipient.clone(),
            finding.to_owned(),
            row_numbers(one),
            results(one),
            one.dedup_key.clone(),
            one.send_at_ms
                .map_or_else(|| "unknown".into(), |ms| print::time(ms, zone)),
        ]
    });

    if !done.matches.is_empty() {
        print::table(
            &[
                "MESSAGE",
                "TO",
                "FINDING",
                "ROW",
                "RESULT",
                "KEY",
                "SEND TIME",
            ],
            rows,
        );
    }
}

/// Such as `2, 3, 5, 8, 9 and 4 more`.
fn row_numbers(one: &ListMatch) -> String {
    let mut text = one.row.clone();
    for other in &one.other_rows {
        text += &format!(", {}", other.row);
    }
    if one.more_rows > 0 {
        text += &format!(" and {} more", one.more_rows);
    }
    text
}

/// The results of the named rows in their order, or the one that they share.
fn results(one: &ListMatch) -> String {
    let mut results = vec![one.result.as_str()];
    results.extend(one.other_rows.iter().map(|other| other.result.as_str()));

    if results.iter().all(|result| *result == one.result) {
        results.truncate(1);
    }
    results.join(", ")
}

fn print_summary(done: &Settlements) {
    let sent = done.count(Finding::Sent);
    let failed = done.count(Finding::Failed);
    let unclear = done.count(Finding::Unclear);
    let proposed = done.count(Finding::Proposed);
    let verb = if done.dry_run {
        "Would settle"
    } else {
        "Settled"
    };
    outln!(
        "{verb} {sent} as SENT and {failed} as FAILED. Not settled: {unclear} unclear, {proposed} proposed, {} not in the list.",
        done.absent
    );

    if done.absent_by_time > 0 {
        errln!(
            "Warning: {} of the messages that were not found have rows with their number at other times. Times are read in [agent] timezone, on a 24-hour clock. If the file uses another zone or clock, delete that column and repeat this, because a release would send those messages again.",
            done.absent_by_time
        );
    }
    if proposed > 0 {
        errln!(
            "A proposed match is based on the phone number, not the ID. Check each row against the key and the send time. If one is that message, run `onceward settle ID --sent` or `--failed`, because a release would send it again. Otherwise, do not settle it."
        );
    }
    if done.matches.iter().any(|one| one.send_at_ms.is_none()) {
        errln!(
            "A message with an unknown send time may have gone at any time in the period that the restore has lost."
        );
    }
    if done.matches.iter().any(|one| one.more_rows > 0) {
        errln!(
            "Some messages have more possible rows than are shown. Search the file for their phone numbers, or download a shorter period."
        );
    }
    if done.mangled_ids > 0 {
        errln!(
            "A spreadsheet has rounded the id in {} of {} rows. Use the file as downloaded, without saving it.",
            done.mangled_ids,
            done.rows
        );
    }
    if done.absent > 0 {
        errln!("Absence from the list does not prove that a message was not sent.");
    }
}

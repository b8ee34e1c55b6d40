//! The options of an upload, and what a batch remembers of them.
//!
//! An update that changes no message can still change the list's times, deadline and class. They
//! are saved only if the update is confirmed, and the deadline is in the future and after the send
//! time.

mod conditions;
pub(super) mod error;
pub(super) mod key;
pub(super) mod schedule;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use self::key::BatchName;
use self::schedule::{NO_DEADLINE, SENDING_DAY};
use crate::base::text::time::{self, DateOrder};
use crate::model::mark;
use crate::spreadsheet::list::mailing::{Choices, Mailing};
use crate::spreadsheet::table::exact::Format;
use crate::store::inbox::record::list_keys::PREFIX;
use crate::store::outbox::batches::Definition;

#[derive(Clone, Default, Serialize, Deserialize, clap::Args)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ListOptions {
    /// Name of this list; uploads under the same name never send a row twice
    #[arg(long, value_name = "NAME")]
    pub(crate) batch: String,
    /// Template from the settings; columns fill its variables
    #[arg(long, value_name = "NAME", required_unless_present = "text", conflicts_with_all = ["text", "subject"])]
    pub(crate) template: Option<String>,
    /// Message text, in which #{heading} stands for a column
    #[arg(long)]
    pub(crate) text: Option<String>,
    /// Subject for --text
    #[arg(long)]
    pub(crate) subject: Option<String>,
    /// Send time, such as 'tomorrow 09:00' (default: that of the list, or now); with --at-column,
    /// the time of day
    #[arg(long, value_name = "TIME")]
    pub(crate) at: Option<String>,
    /// Column with each row's appointment or send time; repeat it if the date and the time are two
    /// columns
    #[arg(long = "at-column", value_name = "COLUMN")]
    pub(crate) at_columns: Vec<String>,
    /// Whether 06/04/2027 in that column is 6 April or June 4 (default: that of the list)
    #[arg(long, value_name = "ORDER")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) date_order: Option<DateOrder>,
    /// Send this long before the appointment, such as 1d or 2h; a reminder expires at its
    /// appointment
    #[arg(long, value_name = "SPAN")]
    pub(crate) before: Option<String>,
    /// Deadline after which the messages expire unsent; same formats as --at, or sending-day for
    /// the end of the day on which each is due (the default if the text says "tomorrow"), or none
    #[arg(long, value_name = "TIME")]
    pub(crate) expires: Option<String>,
    /// Update the list to match the file: change waiting messages, and cancel those of removed rows
    #[arg(long)]
    pub(crate) update: bool,
    /// Confirm an update that cancels most of the waiting messages
    #[arg(long, requires = "update")]
    pub(crate) cancel_most: bool,
    /// Cancel, instead of holding, the reminders that other lists have for the appointments that an
    /// update removes or moves
    #[arg(long, requires = "update")]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) cancel_related: bool,
    /// Skip invalid rows, and hold the waiting messages that they may contradict
    #[arg(long)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) skip_invalid: bool,
    /// Refuse the file unless it has this many rows below its headings; 0 allows an empty list
    #[arg(long, value_name = "COUNT")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) expect_rows: Option<u32>,
    /// The file is the output of a job, so it may be empty.
    #[arg(skip)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_job: bool,
    /// No person sees the preview, as in a script or through the API.
    #[arg(skip)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_unattended: bool,
    /// A command prints the report, so the remarks on rows name the options that resolve them.
    #[arg(skip)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_printed: bool,
    /// The format of a job's output, if the job has declared it.
    #[arg(skip)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) format: Option<Format>,
    /// A person has seen every value of the conditions' columns, and ticked those to send. An
    /// update then removes the other rows.
    #[arg(skip)]
    #[serde(skip)]
    pub(crate) has_picked_values: bool,
    /// Only the invalid rows are of interest.
    #[arg(skip)]
    #[serde(skip)]
    pub(crate) is_trial: bool,
    /// The report gets an outlook, which only the page shows.
    #[arg(skip)]
    #[serde(skip)]
    pub(crate) wants_outlook: bool,
    /// Send only to the rows with this value, or with != to those without it; can be repeated
    #[arg(long = "where", value_name = "COLUMN=VALUE")]
    pub(crate) conditions: Vec<String>,
    /// Ignore this column, even if it looks like consent or phone numbers; can be repeated
    #[arg(long = "ignore-column", value_name = "COLUMN")]
    pub(crate) ignored: Vec<String>,
    /// Column that distinguishes rows with the same number (not needed for appointments); can
    /// be repeated
    #[arg(long = "key-column", value_name = "COLUMN")]
    #[serde(rename = "key_column")] // as the page's field, which a preview writes from this
    pub(crate) key_columns: Vec<String>,
    /// Phone column, if it is not detected: a heading, a letter or a position
    #[arg(long)]
    pub(crate) column: Option<String>,
    /// Sheet to read, if several have phone numbers
    #[arg(long, value_name = "NAME")]
    pub(crate) sheet: Option<String>,
    /// Send as advertising, with its marks, hours and opt-outs
    #[arg(long)]
    pub(crate) advertising: bool,
    /// Say that this is no advertising, so that it also goes to the rows that refuse only
    /// advertising
    #[arg(long, conflicts_with = "advertising")]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) notice: bool,
    /// The column in which, as a person has said on the page, the consent to advertising is.
    #[arg(skip)]
    #[serde(skip)]
    pub(crate) consent: Option<String>,
    /// Kind of the messages, for routes and reports (default: that of the list, or LIST)
    #[arg(long)]
    pub(crate) kind: Option<String>,
    /// Destination (default: that of the list, or selected by the routes)
    #[arg(long = "dest", value_name = "NAME")]
    pub(crate) destination: Option<String>,
}

impl ListOptions {
    /// Whether a batch has the same text or template, before it is filled in.
    pub(crate) fn has_text_of(&self, batch: &Definition) -> bool {
        let text = |text: &Option<String>| text.as_deref().map(mark::fold_name);
        batch.template == self.template && text(&batch.written.text) == text(&self.text)
    }

    /// The options with which the page offers to upload a batch again. A local batch with a time
    /// for each row usually changes, so it is offered as an update.
    pub(super) fn of_batch(batch: Definition) -> Self {
        let key_columns = batch.key_columns();
        let written = batch.written;
        let has_row_times = !written.at_columns.is_empty();
        let is_keyword = |text: &String| [SENDING_DAY, NO_DEADLINE].contains(&text.as_str());

        Self {
            batch: batch.name,
            template: batch.template,
            at: if has_row_times { batch.at } else { None },
            update: has_row_times,
            key_columns,
            expires: written.expires.filter(is_keyword),
            advertising: batch.is_advertising,
            destination: batch.destination,
            text: written.text,
            subject: written.subject,
            at_columns: written.at_columns,
            date_order: written.date_order,
            before: written.before,
            conditions: written.conditions,
            ignored: written.ignored,
            column: written.column,
            sheet: written.sheet,
            skip_invalid: written.skip_invalid,
            consent: written.consent,
            ..Self::default()
        }
    }

    /// The key under which the list is recorded as unused input, even if its name is invalid.
    pub(crate) fn key(&self) -> String {
        let name = match BatchName::parse(&self.batch) {
            Ok(name) => name.as_str().to_owned(),
            Err(_) => self.batch.clone(),
        };
        format!("{PREFIX}{name}")
    }

    pub(super) fn choices(&self) -> Choices<'_> {
        Choices {
            sheet: self.sheet.as_deref(),
            column: self.column.as_deref(),
            conditions: &self.conditions,
            ignored: &self.ignored,
            consent: self.consent.as_deref(),
            allows_only_headings: self.is_job || self.expect_rows == Some(0),
            allows_nothing: self.is_job,
        }
    }

    /// These options, with the omitted time options inherited from the batch: a forgotten option
    /// must not send next week's reminders today. An update may also inherit its conditions.
    pub(super) fn continuing(&self, batch: &Definition, mailing: &Mailing<'_>) -> Self {
        let mut options = self.clone();

        let has_column = |name: &String| mailing.column(name).is_ok();
        options.ignored.retain(has_column);
        options.consent = options.consent.or_else(|| batch.written.consent.clone());
        options.date_order = options.date_order.or(batch.written.date_order);
        if self.inherits_conditions(batch, mailing) {
            options.conditions = batch.own_conditions().to_vec();
        }

        if options.expires.is_none() && batch.written.expires.as_deref() == Some(SENDING_DAY) {
            options.expires.clone_from(&batch.written.expires);
        }

        if !batch.written.at_columns.is_empty() {
            if options.at_columns.is_empty() {
                options.at_columns.clone_from(&batch.written.at_columns);
            }
            if options.before.is_none() {
                options.before.clone_from(&batch.written.before);
            }
            if options.takes_time_of_day() {
                options.at = options.at.or_else(|| batch.at.clone());
            }
        }

        options
    }

    /// Whether `--at` can be combined with `--before`, which must then be whole days.
    pub(crate) fn takes_time_of_day(&self) -> bool {
        self.before
            .as_deref()
            .and_then(time::lead_time)
            .is_none_or(|span| !schedule::has_hours(span))
    }

    /// Whether the conditions count as the batch's own, so that an update removes the rows that
    /// fail them.
    pub(super) fn has_conditions_of(&self, batch: &Definition) -> bool {
        self.update && self.has_picked_values
            || !self.conditions.is_empty()
                && BTreeSet::from_iter(&self.conditions)
                    == BTreeSet::from_iter(batch.own_conditions())
    }
}

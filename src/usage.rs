//! `report`: a month's messages by day, kind, list, destination and type. It shows how sending
//! went, and can be compared with an invoice.

use std::collections::BTreeMap;

use jiff::civil::Date;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

use crate::base::clock;
use crate::base::text::normalize;
use crate::base::text::pattern::captures;
use crate::base::text::spreadsheet::Cell;
use crate::lists::{BatchName, ShowBatch};
use crate::model::lifecycle::Status;
use crate::model::reports::Delivery;
use crate::operations::messages::queries::summary::batch_of;
use crate::operations::text::days;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::store::inbox::queries::usage::{self, Used};

#[derive(Clone, Debug, Default, Serialize, Deserialize, clap::Args)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct MonthlyReport {
    /// The month, such as 2026-12, in the configured time zone [default: this month]
    #[arg(long)]
    pub month: Option<String>,
    /// Count only this list (the name given to `send`)
    #[arg(long, value_name = "NAME")]
    pub batch: Option<String>,
}

#[derive(Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct Usage {
    pub month: String,
    pub timezone: String,
    pub rows: Vec<UsageRow>,
    pub total: Counts,
    /// Retention has deleted messages up to this date, so the month's counts are too low.
    pub deleted_until: Option<String>,
    /// The date of the last `adopt`, unless it precedes the month. Messages sent after the restored
    /// backup may be missing.
    pub restored_on: Option<String>,
    /// Other agents may send from the same outbox, and have their own reports.
    pub this_server_only: bool,
}

#[derive(Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct UsageRow {
    #[serde(flatten)]
    pub group: Group,
    #[serde(flatten)]
    pub counts: Counts,
    /// The name of the list, for messages from one.
    pub list: Option<String>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct Group {
    pub day: String,
    pub kind: String,
    pub destination: String,
    pub message_type: String,
}

/// `delivered` and `undelivered` are parts of `sent`.
#[derive(Clone, Copy, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "UsageCounts")]
pub(crate) struct Counts {
    pub sent: u32,
    pub delivered: u32,
    pub undelivered: u32,
    pub failed: u32,
    pub unknown: u32,
    pub skipped: u32,
    pub expired: u32,
    /// `delivered` as a share of `delivered`, `undelivered` and `failed`, from 0 to 1. Null if no
    /// message has a delivery report.
    pub delivery_rate: Option<f64>,
}

impl Counts {
    fn of(status: Status, delivery: Option<Delivery>) -> Self {
        let is_sent = status == Status::Sent;
        Self {
            sent: is_sent.into(),
            delivered: (is_sent && delivery == Some(Delivery::Delivered)).into(),
            undelivered: (is_sent && delivery == Some(Delivery::Undelivered)).into(),
            failed: (status == Status::Failed).into(),
            unknown: (status == Status::Error).into(),
            skipped: (status == Status::Skipped).into(),
            expired: (status == Status::Expired).into(),
            delivery_rate: None,
        }
    }

    fn add(&mut self, other: Self) {
        self.sent += other.sent;
        self.delivered += other.delivered;
        self.undelivered += other.undelivered;
        self.failed += other.failed;
        self.unknown += other.unknown;
        self.skipped += other.skipped;
        self.expired += other.expired;
        self.delivery_rate = self
            .known_results()
            .map(|known| f64::from(self.delivered) / f64::from(known));
    }

    /// The base of the delivery rate. Without any report, a rate would show only the rejections.
    fn known_results(self) -> Option<u32> {
        let reported = self.delivered + self.undelivered;
        (reported > 0).then_some(reported + self.failed)
    }

    /// The delivery rate, such as `97.7%`. It is never rounded up to 100%, which means no
    /// failure.
    pub(crate) fn rate_text(self) -> String {
        let Some(known) = self.known_results() else {
            return String::new();
        };
        let delivered = u64::from(self.delivered);
        let known = u64::from(known);
        let highest = if delivered == known { 1_000 } else { 999 };
        let per_mille = ((1_000 * delivered + known / 2) / known).min(highest);
        format!("{}.{}%", per_mille / 10, per_mille % 10)
    }

    /// The counts, in the order of every table's columns.
    pub(crate) fn figures(self) -> [u32; 7] {
        [
            self.sent,
            self.delivered,
            self.undelivered,
            self.failed,
            self.unknown,
            self.skipped,
            self.expired,
        ]
    }

    /// The counts and the delivery rate as text.
    pub(crate) fn columns(self) -> Vec<String> {
        let mut columns = self.figures().map(|count| count.to_string()).to_vec();
        columns.push(self.rate_text());
        columns
    }
}

impl UsageRow {
    /// The row, in the order of every table's columns.
    pub(crate) fn cells(&self) -> Vec<Cell> {
        let group = &self.group;
        let mut cells = vec![Cell::Value(group.day.clone())];
        for name in [&group.kind, &group.destination, &group.message_type] {
            cells.push(Cell::text(name));
        }
        cells.extend(self.counts.columns().into_iter().map(Cell::Value));
        cells.push(Cell::Text(self.list.clone().unwrap_or_default()));
        cells
    }
}

impl Usage {
    pub(crate) fn totals_by<K: Ord>(&self, label: impl Fn(&UsageRow) -> K) -> BTreeMap<K, Counts> {
        let mut totals = BTreeMap::<K, Counts>::new();
        for row in &self.rows {
            totals.entry(label(row)).or_default().add(row.counts);
        }
        totals
    }
}

impl Request for MonthlyReport {
    const NAME: &'static str = "report";
    type Answer = Usage;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Usage, Refusal> {
        let settings = &operator.settings;
        let zone = &operator.settings.agent.timezone;
        let first = self.first_day(zone)?;
        let period = days::period(first, zone).start..days::period(first.last_of_month(), zone).end;
        let day_of = |ms| clock::local(ms, zone).date().to_string();
        let key_pattern = self.key_pattern(operator)?;

        let reader = operator.read()?;
        let snapshot = reader.unchecked_transaction()?;
        let mut groups = BTreeMap::<(Group, Option<String>), Counts>::new();
        let mut total = Counts::default();
        let count = |used: Used| {
            let counts = Counts::of(used.status, used.delivery);
            let group = Group {
                day: day_of(used.at_ms),
                kind: used.kind,
                destination: used.destination,
                message_type: used.message_type,
            };
            let list = batch_of(&used.dedup_key).map(str::to_owned);
            groups.entry((group, list)).or_default().add(counts);
            total.add(counts);
        };
        usage::visit(&snapshot, period.clone(), key_pattern.as_deref(), count)?;

        let deleted_ms = usage::deleted_until_ms(&snapshot, settings.retention.bodies)?;
        let adopted_ms = crate::store::inbox::last_adoption_ms(&snapshot)?;
        Ok(Usage {
            month: first.strftime("%Y-%m").to_string(),
            timezone: zone.iana_name().unwrap_or("UTC").to_owned(),
            rows: groups
                .into_iter()
                .map(|((group, list), counts)| UsageRow {
                    group,
                    counts,
                    list,
                })
                .collect(),
            total,
            deleted_until: deleted_ms.filter(|ms| *ms >= period.start).map(day_of),
            restored_on: adopted_ms.filter(|ms| *ms >= period.start).map(day_of),
            this_server_only: !settings.sources.is_empty(),
        })
    }
}

impl MonthlyReport {
    /// The key pattern of the chosen batch. A misspelled batch is refused, because it would appear
    /// to have sent nothing.
    fn key_pattern(&self, operator: &Operator) -> Result<Option<String>, Refusal> {
        let Some(name) = self.batch.clone() else {
            return Ok(None);
        };
        BatchName::pattern(&ShowBatch { name }.find(operator)?.name).map(Some)
    }

    pub(crate) fn first_day(&self, zone: &TimeZone) -> Result<Date, Refusal> {
        let Some(month) = &self.month else {
            return Ok(clock::local(clock::wall_ms(), zone).date().first_of_month());
        };

        let month = normalize::for_parsing(month);
        captures!(r"^(2\d{3})[-./년] ?(\d\d?)월?$", month.trim())
            .and_then(|parts| format!("{}-{:0>2}-01", &parts[1], &parts[2]).parse().ok())
            .ok_or_else(invalid_month)
    }
}

fn invalid_month() -> Refusal {
    Refusal::in_field(
        Kind::Usage,
        "month",
        "must be a year and a month, such as 2026-12",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_is_rounded_but_never_up_to_all() {
        for (delivered, undelivered, text) in [
            (6, 3, "66.7%"),
            (3, 6, "33.3%"),
            (9_999, 1, "99.9%"),
            (9, 0, "100.0%"),
        ] {
            let counts = Counts {
                delivered,
                undelivered,
                ..Counts::default()
            };
            assert_eq!(counts.rate_text(), text);
        }
    }
}

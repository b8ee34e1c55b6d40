//! `report`: a month's messages by day, kind, destination and type, to compare with an invoice.

use std::collections::BTreeMap;

use jiff::ToSpan;
use jiff::civil::{Date, DateTime};
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

use crate::base::clock;
use crate::base::text::normalize;
use crate::base::text::pattern::captures;
use crate::lists::{BatchName, ShowBatch};
use crate::model::lifecycle::Status;
use crate::model::reports::Delivery;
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
        }
    }

    fn add(&mut self, other: Self) {
        self.sent += other.sent;
        self.delivered += other.delivered;
        self.undelivered += other.undelivered;
        self.failed += other.failed;
        self.unknown += other.unknown;
    }

    /// The counts as text, in the order of every table's columns.
    pub(crate) fn columns(self) -> [String; 5] {
        [
            self.sent,
            self.delivered,
            self.undelivered,
            self.failed,
            self.unknown,
        ]
        .map(|count| count.to_string())
    }
}

impl Usage {
    pub(crate) fn totals_by(&self, label: impl Fn(&Group) -> String) -> BTreeMap<String, Counts> {
        let mut totals = BTreeMap::<String, Counts>::new();
        for row in &self.rows {
            totals.entry(label(&row.group)).or_default().add(row.counts);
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
        let period = start_ms(first, zone)?..start_ms(first.saturating_add(1.month()), zone)?;
        let day_of = |ms| clock::local(ms, zone).date().to_string();
        let key_pattern = self.key_pattern(operator)?;

        let reader = operator.read()?;
        let snapshot = reader.unchecked_transaction()?;
        let mut groups = BTreeMap::<Group, Counts>::new();
        let mut total = Counts::default();
        let count = |used: Used| {
            let counts = Counts::of(used.status, used.delivery);
            let group = Group {
                day: day_of(used.at_ms),
                kind: used.kind,
                destination: used.destination,
                message_type: used.message_type,
            };
            groups.entry(group).or_default().add(counts);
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
                .map(|(group, counts)| UsageRow { group, counts })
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

fn start_ms(day: Date, zone: &TimeZone) -> Result<i64, Refusal> {
    let start = DateTime::from(day)
        .to_zoned_datetime(zone.clone())
        .map_err(|_| invalid_month())?;
    Ok(start.timestamp().as_millisecond())
}

fn invalid_month() -> Refusal {
    Refusal::in_field(
        Kind::Usage,
        "month",
        "must be a year and a month, such as 2026-12",
    )
}

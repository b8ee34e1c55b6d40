//! The arguments that filter messages.

use jiff::tz::TimeZone;

use crate::lists::BatchName;
use crate::model::lifecycle::Status;
use crate::operations::text::moment::{Towards, moment};
use crate::operations::{Filter, Refusal, Selection};

/// The same for lists and for actions.
#[derive(clap::Args)]
pub struct Filters {
    /// Filter by state, such as ERROR,PARKED
    #[arg(long, value_name = "STATE", value_delimiter = ',', value_parser = state)]
    state: Vec<Status>,
    /// Filter by recipient: a number in any format, or its last four digits
    #[arg(long, value_name = "NUMBER")]
    to: Option<String>,
    /// Filter by deduplication key, including conflicting messages; * is a wildcard
    #[arg(long)]
    key: Option<String>,
    /// Filter by list (the name given to `send`)
    #[arg(long, value_name = "NAME", conflicts_with = "key")]
    pub batch: Option<String>,
    /// Filter by kind; * is a wildcard
    #[arg(long)]
    kind: Option<String>,
    /// Filter by destination
    #[arg(long, value_name = "NAME")]
    dest: Option<String>,
    /// Only messages queued since this time: 2h (ago), 08:00, yesterday or '2026-12-01 08:00'
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Only messages that were due before this time: 2d (ago), 08:00 or yesterday. A scheduled
    /// message is due at its send time
    #[arg(long, value_name = "TIME")]
    older_than: Option<String>,
    /// Only messages that the vendor reported as undelivered
    #[arg(long)]
    undelivered: bool,
    /// Only messages that are ERROR, HELD or PARKED, were undelivered in the last 7 days, or need a
    /// call
    #[arg(long)]
    trouble: bool,
}

impl Filters {
    /// `source` is `--source`, which the callers declare because it also disambiguates keys.
    pub fn build(self, source: Option<String>, zone: &TimeZone) -> Result<Selection, Refusal> {
        let since_ms = self
            .since
            .map(|text| moment(&text, Towards::Past, zone))
            .transpose()?;
        let meant_before_ms = self
            .older_than
            .map(|text| moment(&text, Towards::Past, zone))
            .transpose()?;
        let filter = Filter {
            source,
            states: self.state,
            to: self.to,
            key: self
                .batch
                .as_deref()
                .map(BatchName::pattern)
                .transpose()?
                .or(self.key),
            kind: self.kind,
            destination: self.dest,
            as_of: None,
            since_ms,
            undelivered: self.undelivered,
            trouble: self.trouble,
        };
        Ok(Selection {
            filter,
            meant_before_ms,
        })
    }
}

fn state(text: &str) -> Result<Status, String> {
    Status::parse(&text.to_ascii_uppercase()).ok_or_else(|| {
        "unknown state. Choose from PENDING, SENDING, SENT, FAILED, ERROR, HELD, PARKED, SKIPPED, EXPIRED or CANCELLED"
            .into()
    })
}

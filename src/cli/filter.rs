//! The arguments that filter messages.

use jiff::tz::TimeZone;

use crate::lists::BatchName;
use crate::model::lifecycle::Status;
use crate::operations::text::days;
use crate::operations::text::moment::{Towards, moment};
use crate::operations::{Filter, Kind, Refusal};

// `--source` is not in `Filters`, because it also disambiguates keys, and so must not conflict with
// the arguments that exclude that group.
#[derive(clap::Args)]
pub(super) struct FilterArgs {
    #[command(flatten)]
    filters: Filters,
    /// Filter by source (the name of an outbox)
    #[arg(long, value_name = "NAME")]
    source: Option<String>,
}

/// The filters that `queue` and the actions share.
#[derive(clap::Args)]
struct Filters {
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
    batch: Option<String>,
    /// Leave out the messages of lists
    #[arg(long, conflicts_with = "batch")]
    no_lists: bool,
    /// Filter by kind; * is a wildcard
    #[arg(long)]
    kind: Option<String>,
    /// Filter by destination
    #[arg(long, value_name = "NAME")]
    dest: Option<String>,
    /// Only messages queued since this time: 2h (ago), 08:00, yesterday or '2026-12-01 08:00'. It
    /// counts from when the agent ingested them
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Only messages that were due before this time: 2d (ago), 08:00 or yesterday. A scheduled
    /// message is due at its send time
    #[arg(long, value_name = "TIME")]
    older_than: Option<String>,
    /// Only messages sent or due on or after this day, as `report` counts them: 2026-12-01, today
    /// or yesterday
    #[arg(long, value_name = "DAY")]
    from: Option<String>,
    /// Only messages sent or due on or before this day
    #[arg(long, value_name = "DAY")]
    until: Option<String>,
    /// Only messages that the vendor reported as delivered
    #[arg(long, conflicts_with = "undelivered")]
    delivered: bool,
    /// Only messages that the vendor reported as undelivered
    #[arg(long)]
    undelivered: bool,
    /// Only messages that need attention. Without --state, an action selects only those that are
    /// ERROR, HELD or PARKED, were undelivered in the last 7 days, or need a call
    #[arg(long)]
    trouble: bool,
}

impl FilterArgs {
    pub(super) fn has_batch(&self) -> bool {
        self.filters.batch.is_some()
    }

    pub(super) fn build(self, zone: &TimeZone) -> Result<Filter, Refusal> {
        let Self { filters, source } = self;
        let past = |text: String| moment(&text, Towards::Past, zone);
        let since_ms = filters.since.map(past).transpose()?;
        let meant_before_ms = filters.older_than.map(past).transpose()?;
        let batch_keys = filters
            .batch
            .as_deref()
            .map(BatchName::pattern)
            .transpose()?;
        let days = days::between(filters.from.as_deref(), filters.until.as_deref(), zone)?;

        Ok(Filter {
            source,
            states: filters.state,
            to: filters.to,
            key: batch_keys.or(filters.key),
            kind: filters.kind,
            destination: filters.dest,
            since_ms,
            undelivered: filters.undelivered,
            trouble: filters.trouble,
            meant_before_ms,
            delivered: filters.delivered,
            no_lists: filters.no_lists,
            ..days
        })
    }
}

/// Whether any filter is set that cannot select everything. `--source` and `--no-lists` can, and so
/// can a pattern of only `*`, as when the variable in `--key "$PREFIX*"` is empty.
pub(super) fn narrows(selection: &Filter) -> bool {
    let is_wildcard =
        |pattern: &String| !pattern.is_empty() && pattern.chars().all(|sign| sign == '*');
    let everything = Filter {
        source: selection.source.clone(),
        no_lists: selection.no_lists,
        key: selection.key.clone().filter(is_wildcard),
        kind: selection.kind.clone().filter(is_wildcard),
        ..Filter::default()
    };
    *selection != everything
}

/// For a command in which any filter implies `--all`: refuses one that selects nothing in particular.
pub(super) fn require_selection(names: &[String], is_bulk: bool) -> Result<(), Refusal> {
    if names.is_empty() && !is_bulk {
        let text = "specify message ids or keys, or a filter that leaves some out. For every message, use --all";
        return Err(Refusal::new(Kind::Usage, text));
    }
    Ok(())
}

fn state(text: &str) -> Result<Status, String> {
    Status::parse(&text.to_ascii_uppercase()).ok_or_else(|| {
        "unknown state. Choose from PENDING, SENDING, SENT, FAILED, ERROR, HELD, PARKED, SKIPPED, EXPIRED or CANCELLED"
            .into()
    })
}

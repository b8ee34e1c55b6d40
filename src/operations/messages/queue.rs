//! `queue`: lists messages, newest first, including those not ingested yet. A search by recipient
//! or key also finds other agents' messages in shared outboxes.

use std::cmp::Reverse;
use std::collections::HashSet;

use serde::{Deserialize, Serialize};

use super::named::MAY_MISS;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::model::reason::{self, ReasonCode};
use crate::model::wait::WaitReason;
use crate::operations::destinations::obstacle::Obstacles;
use crate::operations::opt_outs::verdict;
use crate::operations::sources::store::{SourceStore, Timeout};
use crate::operations::text::words;
use crate::operations::{Filter, Operator, Refusal, Request, Selection};
use crate::policy::{consent, number};
use crate::store::inbox::lists::sheet_rows::{self, SheetRow};
use crate::store::inbox::{self, Record, SourceKind};
use crate::store::outbox::shared::SharedRow;

const LIMIT_MAX: u32 = 1_000;

/// Requests a page of matching messages.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Queue {
    /// Selects the messages.
    pub filter: Filter,
    /// `next` of the previous page.
    pub after: Option<i64>,
    /// The page size; 0 means 50.
    pub limit: u32,
}

/// The answer to [`Queue`].
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "MessagePage")]
pub struct Page {
    /// Notes on the list, for example that nothing matches or that an outbox has more messages.
    pub remarks: Vec<String>,
    /// The messages.
    pub messages: Vec<Summary>,
    /// Number of distinct recipients, however their numbers are written.
    pub recipients: u32,
    /// Outboxes that could not be read. Their queued messages, and those of other agents, may be
    /// missing.
    pub unread: Vec<String>,
    /// Pass this as `after` to get the next page. A search of sent messages by kind, destination or
    /// source can return empty pages before its end.
    pub next: Option<i64>,
}

/// A message in a list. Names are those of the table `inbox`.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "MessageSummary")]
pub struct Summary {
    /// The message ID, which is sent to the vendor as a reference.
    pub message_id: String,
    /// `outbox`, or an application's name.
    pub source: String,
    /// The event's key.
    pub dedup_key: String,
    /// The kind, which selects the route.
    pub kind: String,
    /// TRANSACTIONAL or ADVERTISING.
    pub class: String,
    /// The destination's name.
    pub destination: String,
    /// The masked recipient.
    pub recipient: String,
    /// The current status.
    pub status: Status,
    /// The message is not ingested yet.
    pub in_outbox: bool,
    /// The agent that owns the message, if it is another agent of a shared outbox.
    pub agent: Option<String>,
    /// A code and a detail, like `WINDOW: advertising goes out from 08:00 to 20:50`.
    pub reason: Option<String>,
    /// The code of the reason, for programs.
    pub reason_code: Option<ReasonCode>,
    /// DELIVERED or UNDELIVERED, if the vendor has reported it.
    pub delivery: Option<String>,
    /// Number of attempts.
    pub attempts: u32,
    /// When the application inserted it, UTC milliseconds.
    pub created_at_ms: i64,
    /// The next attempt of a PENDING message, UTC milliseconds.
    pub due_ms: Option<i64>,
    /// When the last request for it began, UTC milliseconds.
    pub asked_at_ms: Option<i64>,
    /// Time of the last change, UTC milliseconds.
    pub updated_at_ms: i64,
    /// The message is unfinished, and an opt-out will stop it.
    #[serde(default)]
    pub opted_out: bool,
    /// The customer may have it although its status does not say so, for example after a restore.
    #[serde(default)]
    pub in_doubt: bool,
    /// What it waits for, such as SCHEDULED or DESTINATION. Null once it needs nothing more.
    #[serde(default)]
    pub waits_for: Option<WaitReason>,
    /// For a message from a list, until its text is wiped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sheet_row: Option<SheetRow>,
}

/// [`Queue`] for a [`Selection`].
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct QueueSelection {
    pub(crate) filter: Selection,
    pub(crate) after: Option<i64>,
    pub(crate) limit: u32,
}

impl Request for Queue {
    const NAME: &'static str = "queue";
    type Answer = Page;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Page, Refusal> {
        QueueSelection {
            filter: self.filter.clone().into(),
            after: self.after,
            limit: self.limit,
        }
        .answer(operator, who)
    }
}

impl Request for QueueSelection {
    const NAME: &'static str = "queue_selection";
    type Answer = Page;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Page, Refusal> {
        let limit = if self.limit == 0 {
            50
        } else {
            self.limit.min(LIMIT_MAX)
        };
        let obstacles = Obstacles::now(operator)?;
        let reader = operator.read()?;
        let mut page = Page {
            remarks: Vec::new(),
            messages: Vec::new(),
            recipients: 0,
            unread: Vec::new(),
            next: None,
        };
        let mut recipients = HashSet::new();
        // Outboxes first, so that a message ingested meanwhile is found in the inbox.
        let may_wait = self.filter.can_match_waiting();
        if self.after.is_none() && (may_wait || self.filter.is_specific()) {
            for mut source in
                operator.served_sources(&reader, self.filter.source.as_deref(), Timeout::Short)?
            {
                self.search(operator, source.as_mut(), limit, &mut page, &mut recipients);
            }
        }
        let snapshot = reader.unchecked_transaction()?;
        let mut not_here = Vec::new();
        for message in std::mem::take(&mut page.messages) {
            if !inbox::has_key(&snapshot, &message.source, &message.dedup_key)? {
                not_here.push(message);
            }
        }
        let others: Vec<String> = not_here
            .iter()
            .filter(|one| one.agent.is_some())
            .map(|one| format!("{}#", one.message_id))
            .collect();
        let found = self.filter.find_in(
            operator.settings.agent.region,
            &snapshot,
            self.after.unwrap_or(i64::MAX),
            limit,
        )?;
        page.next = found.next;
        page.messages = not_here;
        let mut records = inbox::records(&snapshot, &found.ids)?;
        // A message that went to another agent leaves a record here with the id `ID#...`. List it
        // only once.
        records.retain(|record| {
            !others
                .iter()
                .any(|id| record.message.message_id.as_str().starts_with(id))
        });
        let outgoing: Vec<Message> = records.iter().map(Record::outgoing).collect();
        page.messages.extend(with_opt_outs(
            operator,
            records.iter().map(Summary::from).zip(&outgoing),
        ));
        page.messages
            .iter_mut()
            .try_for_each(|message| message.explain_wait(&snapshot, &obstacles))?;
        page.messages
            .iter_mut()
            .try_for_each(|message| message.add_sheet_row(&snapshot))?;
        if !others.is_empty() {
            page.messages
                .sort_by_key(|message| Reverse(message.created_at_ms));
        }
        recipients.extend(
            records
                .iter()
                .map(|record| recipient_key(operator, &record.message)),
        );
        page.recipients = recipients.len() as u32;

        if page.messages.is_empty() && page.next.is_none() && self.after.is_none() {
            page.remarks.push(nothing_selected(&self.filter, &[]));
            page.remarks
                .extend(inbox::needs_adopt(&snapshot)?.map(|why| format!("{}. {MAY_MISS}.", why)));
        }

        let omits_others = !operator.settings.sources.is_empty() && !self.filter.is_specific();
        if omits_others && self.after.is_none() && (!may_wait || page.messages.is_empty()) {
            page.remarks.push(Queue::OMITS_OTHER_SERVERS.into());
        }
        Ok(page)
    }
}

impl Page {
    /// The messages with these values of `inbox.id`, which are in descending order, from `after`
    /// on.
    pub(crate) fn of_ids(
        operator: &Operator,
        ids: &[i64],
        after: Option<i64>,
        limit: u32,
    ) -> Result<Self, Refusal> {
        let obstacles = Obstacles::now(operator)?;
        let reader = operator.read()?;
        let rest = &ids[ids.partition_point(|id| after.is_some_and(|after| *id >= after))..];
        let (shown, later) = rest.split_at(rest.len().min(limit as usize));
        let records = inbox::records(&reader, shown)?;
        let recipients: HashSet<_> = records
            .iter()
            .map(|record| recipient_key(operator, &record.message))
            .collect();
        let outgoing: Vec<Message> = records.iter().map(Record::outgoing).collect();
        let mut messages =
            with_opt_outs(operator, records.iter().map(Summary::from).zip(&outgoing));
        for message in &mut messages {
            message.explain_wait(&reader, &obstacles)?;
            message.add_sheet_row(&reader)?;
        }
        let next = shown.last().copied().filter(|_| !later.is_empty());
        Ok(Self {
            remarks: Vec::new(),
            messages,
            recipients: recipients.len() as u32,
            unread: Vec::new(),
            next,
        })
    }
}

impl Queue {
    pub(crate) const OMITS_OTHER_SERVERS: &str = "Messages that other servers have queued, held or sent are not listed. Run this command there, or search with --to or --key.";
}

impl QueueSelection {
    /// Adds the messages of one source that are not in the inbox.
    fn search(
        &self,
        operator: &Operator,
        source: &mut dyn SourceStore,
        limit: u32,
        page: &mut Page,
        recipients: &mut HashSet<String>,
    ) {
        let outbox = words::outbox(&source.state().name);
        let (more, unread) = match source.state().kind() {
            SourceKind::File => ("More messages are queued", format!("queued in {outbox}")),
            SourceKind::Shared => (
                "There are more messages",
                format!("in {outbox}, including those that other servers have sent"),
            ),
        };
        let rows = source
            .search(&self.filter, i64::MAX, limit)
            .unwrap_or_else(|why| {
                page.remarks
                    .push(format!("Cannot list the messages {unread}: {why}."));
                page.unread.push(source.state().name.clone());
                Vec::new()
            });
        if rows.len() == limit as usize {
            page.remarks.push(format!("{more} in {outbox}."));
        }
        recipients.extend(
            rows.iter()
                .map(|(_, row)| recipient_key(operator, &row.record.message)),
        );
        page.messages.extend(with_opt_outs(
            operator,
            rows.iter()
                .map(|(_, row)| (Summary::of_row(row), &row.record.message)),
        ));
    }
}

/// The same for all spellings of a recipient.
fn recipient_key(operator: &Operator, message: &Message) -> String {
    consent::keys(message, operator.settings.agent.region).swap_remove(0)
}

impl From<&Record> for Summary {
    fn from(record: &Record) -> Self {
        let message = record.outgoing();
        Self {
            message_id: message.message_id.to_string(),
            source: record.source.clone(),
            class: message.class.as_str().into(),
            destination: message.destination.to_string(),
            recipient: words::masked(&message.recipient),
            dedup_key: message.dedup_key,
            kind: message.kind,
            created_at_ms: message.created_at_ms,
            status: record.status,
            in_outbox: false,
            reason: record.reason.clone(),
            reason_code: reason::code(record.reason.as_deref()),
            delivery: record.delivery.clone(),
            attempts: record.attempts,
            due_ms: (record.status == Status::Pending).then_some(record.due_ms),
            asked_at_ms: record.asked_at_ms,
            in_doubt: record.doubt.is_some(),
            updated_at_ms: record.updated_at_ms,
            agent: None,
            opted_out: false,
            waits_for: None,
            sheet_row: None,
        }
    }
}

pub(super) fn with_opt_outs<'a>(
    operator: &Operator,
    all: impl IntoIterator<Item = (Summary, &'a Message)>,
) -> Vec<Summary> {
    let mut all = Vec::from_iter(all);
    let unsent = all.iter_mut().filter(|(summary, _)| {
        matches!(
            summary.status,
            Status::Pending | Status::Held | Status::Parked | Status::Error
        )
    });
    let (summaries, messages): (Vec<_>, Vec<_>) =
        unsent.map(|(summary, message)| (summary, *message)).unzip();
    for (summary, opted_out) in summaries
        .into_iter()
        .zip(verdict::opted_out(operator, &messages))
    {
        summary.opted_out = opted_out;
    }
    all.into_iter().map(|(summary, _)| summary).collect()
}

impl Summary {
    pub(super) fn add_sheet_row(&mut self, inbox: &rusqlite::Connection) -> rusqlite::Result<()> {
        self.sheet_row = sheet_rows::of_key(inbox, &self.dedup_key)?;
        Ok(())
    }

    /// The name of the batch, for a message from a list.
    pub(crate) fn batch(&self) -> Option<&str> {
        Some(
            self.dedup_key
                .strip_prefix(inbox::lists::batches::PREFIX)?
                .split_once(':')?
                .0,
        )
    }

    pub(super) fn of_row(SharedRow { record, agent }: &SharedRow) -> Self {
        Self {
            in_outbox: agent.is_none(),
            agent: agent.clone(),
            ..Self::from(record)
        }
    }

    /// The summary of a message that is not ingested yet.
    pub fn in_outbox(message: &Message, source: &str) -> Self {
        Self {
            in_outbox: true,
            ..Self::from(&Record::not_ingested(message.clone(), source))
        }
    }
}

/// Says that nothing matches, and lists the filters. `fitting` has the states that the action
/// applies to.
pub fn nothing_matches(filter: &Filter, fitting: &[Status]) -> String {
    nothing_selected(&filter.clone().into(), fitting)
}

pub(super) fn nothing_selected(filter: &Selection, fitting: &[Status]) -> String {
    if fitting.is_empty()
        && *filter
            == (Filter {
                trouble: true,
                ..Filter::default()
            })
            .into()
    {
        return "No message waits for a decision or a call.".into();
    }
    let mut narrowed = Vec::new();
    let given = [
        ("source", &filter.source),
        ("key", &filter.key),
        ("kind", &filter.kind),
        ("destination", &filter.destination),
    ];
    narrowed.extend(
        given
            .iter()
            .filter_map(|(name, value)| Some(format!("{name} {}", value.as_ref()?))),
    );
    narrowed.extend(filter.to.as_ref().map(|_| "this recipient".to_owned()));
    narrowed.extend(filter.since_ms.map(|_| "the given time".to_owned()));
    narrowed.extend(filter.meant_before_ms.map(|_| "the given age".to_owned()));
    narrowed.extend(filter.undelivered.then(|| "UNDELIVERED".to_owned()));
    narrowed.extend(
        filter
            .states()
            .map(|wanted| format!("state {}", words::any_of(&wanted))),
    );
    let mut text = match (narrowed.as_slice(), fitting) {
        ([], []) => return "No messages yet.".into(),
        ([], fitting) => return format!("No message is {}.", words::any_of(fitting)),
        (narrowed, _) => format!("No message matches {}.", narrowed.join(" and ")),
    };
    if !fitting.is_empty() {
        text.push_str(&format!(
            " This command applies to messages that are {}.",
            words::any_of(fitting)
        ));
    }
    if filter
        .to
        .as_ref()
        .is_some_and(|to| to.chars().count() != 4 && number::check(to).is_err())
    {
        text.push_str(" Enter the full number or its last four digits.");
    }
    text
}

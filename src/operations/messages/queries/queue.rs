//! `queue`: lists messages, newest first, including those not ingested yet. A search by recipient
//! or key also finds other agents' messages in shared outboxes.

use std::cmp::Reverse;
use std::collections::HashSet;

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use super::named::MAY_MISS;
pub(crate) use super::summary::Summary;
use super::summary::with_opt_outs;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::operations::destinations::obstacle::Obstacles;
use crate::operations::sources::store::{SourceStore, Timeout};
use crate::operations::text::words;
use crate::operations::{Filter, Operator, Refusal, Request};
use crate::policy::{consent, number};
use crate::store::inbox::queries::brief::{self, Brief};
use crate::store::inbox::rules::lost_fallback;
use crate::store::inbox::{self, Record, SourceKind};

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
#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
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
    /// For the page: the inbox's matches if there are too many to describe in `messages`.
    #[serde(skip)]
    pub(crate) undescribed: Vec<Brief>,
}

/// How much of a search is read.
#[derive(Clone, Copy)]
pub(crate) struct Extent {
    /// Maximum number of matches.
    pub(crate) limit: u32,
    /// If the inbox has more matches than this, all of them go into [`Page::undescribed`].
    pub(crate) described_max: u32,
}

impl Extent {
    /// Describes every match.
    pub(crate) fn of(limit: u32) -> Self {
        Self {
            limit,
            described_max: limit,
        }
    }

    fn read(self, inbox: &Connection, ids: &[i64]) -> rusqlite::Result<(Vec<Record>, Vec<Brief>)> {
        if ids.len() > self.described_max as usize {
            Ok((Vec::new(), brief::of_ids(inbox, ids)?))
        } else {
            Ok((inbox::records(inbox, ids)?, Vec::new()))
        }
    }
}

impl Request for Queue {
    const NAME: &'static str = "queue";
    type Answer = Page;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Page, Refusal> {
        let limit = if self.limit == 0 {
            50
        } else {
            self.limit.min(LIMIT_MAX)
        };
        self.up_to(operator, Extent::of(limit))
    }
}

impl Queue {
    /// A page that may have more messages than a request can ask for.
    pub(crate) fn up_to(&self, operator: &Operator, extent: Extent) -> Result<Page, Refusal> {
        let limit = extent.limit;
        let obstacles = Obstacles::now(operator)?;
        let reader = operator.read()?;
        let mut page = Page::default();
        let mut recipients = HashSet::new();

        // Outboxes first, so that a message ingested meanwhile is found in the inbox.
        let may_wait = self.filter.can_match_waiting();
        if self.after.is_none() && (may_wait || self.filter.is_specific()) {
            let wanted = self.filter.source.as_deref();
            for mut source in operator.served_sources(&reader, wanted, Timeout::Short)? {
                self.search(operator, source.as_mut(), limit, &mut page, &mut recipients);
            }
        }

        // Of those, keep the messages that the inbox does not have.
        let snapshot = reader.unchecked_transaction()?;
        let mut not_here = Vec::new();
        for message in std::mem::take(&mut page.messages) {
            if !inbox::has_key(&snapshot, &message.source, &message.dedup_key)? {
                not_here.push(message);
            }
        }
        let tombstone_prefixes: Vec<String> = not_here
            .iter()
            .filter(|one| one.agent.is_some())
            .map(|one| format!("{}#", one.message_id))
            .collect();

        let region = operator.settings.agent.region;
        let before = self.after.unwrap_or(i64::MAX);
        let found = self
            .filter
            .for_listing()
            .find_in(region, &snapshot, before, limit)?;
        page.next = found.next;
        page.messages = not_here;

        let (mut records, mut undescribed) = extent.read(&snapshot, &found.ids)?;
        // A message that went to another agent leaves a record here with the id `ID#...`. List it
        // only once.
        let is_tombstone = |id: &str| tombstone_prefixes.iter().any(|one| id.starts_with(one));
        records.retain(|record| !is_tombstone(record.message.message_id.as_str()));
        undescribed.retain(|one| !is_tombstone(&one.message_id));
        let outgoing: Vec<Message> = records.iter().map(Record::outgoing).collect();
        let summaries = records.iter().map(Summary::from).zip(&outgoing);
        page.messages.extend(with_opt_outs(operator, summaries));

        for message in &mut page.messages {
            message.explain_wait(&snapshot, &obstacles)?;
            message.probably_undelivered = message.status == Status::Sent
                && message.delivery.is_none()
                && lost_fallback::applies_to(&snapshot, &message.message_id)?;
            message.add_sheet_row(&snapshot)?;
        }
        if !tombstone_prefixes.is_empty() {
            page.messages
                .sort_by_key(|message| Reverse(message.created_at_ms));
        }

        for record in &records {
            recipients.insert(recipient_key(operator, &record.message));
        }
        recipients.extend(undescribed.iter().map(|one| one.phone.clone()));
        page.recipients = recipients.len() as u32;
        page.undescribed = undescribed;

        if page.count() == 0 && page.next.is_none() && self.after.is_none() {
            // First, where a command that knows better can skip it.
            page.remarks.insert(0, nothing_selected(&self.filter, &[]));
            if let Some(why) = inbox::needs_adopt(&snapshot)? {
                page.remarks.push(format!("{}. {MAY_MISS}.", why));
            }
        }

        let omits_others = !operator.settings.sources.is_empty() && !self.filter.is_specific();
        if omits_others && self.after.is_none() && (!may_wait || page.count() == 0) {
            page.remarks.push(Queue::OMITS_OTHER_SERVERS.into());
        }
        Ok(page)
    }
}

impl Page {
    /// The number of matches, whether they are described or not.
    pub(crate) fn count(&self) -> usize {
        self.messages.len() + self.undescribed.len()
    }

    pub(crate) fn has(&self, message_id: &str) -> bool {
        self.messages.iter().any(|one| one.message_id == message_id)
            || self
                .undescribed
                .iter()
                .any(|one| one.message_id == message_id)
    }

    /// The messages with these values of `inbox.id`, which are in descending order, from `after`
    /// on.
    pub(crate) fn of_ids(
        operator: &Operator,
        ids: &[i64],
        after: Option<i64>,
        extent: Extent,
    ) -> Result<Self, Refusal> {
        let obstacles = Obstacles::now(operator)?;
        let reader = operator.read()?;

        let rest = &ids[ids.partition_point(|id| after.is_some_and(|after| *id >= after))..];
        let (shown, later) = rest.split_at(rest.len().min(extent.limit as usize));
        let (records, undescribed) = extent.read(&reader, shown)?;

        let recipients: HashSet<_> = records
            .iter()
            .map(|record| recipient_key(operator, &record.message))
            .chain(undescribed.iter().map(|one| one.phone.clone()))
            .collect();
        let outgoing: Vec<Message> = records.iter().map(Record::outgoing).collect();
        let mut messages =
            with_opt_outs(operator, records.iter().map(Summary::from).zip(&outgoing));
        for message in &mut messages {
            message.explain_wait(&reader, &obstacles)?;
            message.add_sheet_row(&reader)?;
        }

        let next = if later.is_empty() {
            None
        } else {
            shown.last().copied()
        };
        Ok(Self {
            remarks: Vec::new(),
            messages,
            recipients: recipients.len() as u32,
            unread: Vec::new(),
            next,
            undescribed,
        })
    }
}

impl Queue {
    pub(crate) const OMITS_OTHER_SERVERS: &str = "Messages that other servers have queued, held or sent are not listed. Run this command there, or search with --to or --key.";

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

        let rows = match source.search(&self.filter, i64::MAX, limit) {
            Ok(rows) => rows,
            Err(why) => {
                page.remarks
                    .push(format!("Cannot list the messages {unread}: {why}."));
                page.unread.push(source.state().name.clone());
                Vec::new()
            }
        };
        if rows.len() == limit as usize {
            page.remarks.push(format!("{more} in {outbox}."));
        }

        for (_, row) in &rows {
            recipients.insert(recipient_key(operator, &row.record.message));
        }
        let summaries = rows
            .iter()
            .map(|(_, row)| (Summary::of_row(row), &row.record.message));
        page.messages.extend(with_opt_outs(operator, summaries));
    }
}

/// A key that is the same for all spellings of a recipient.
fn recipient_key(operator: &Operator, message: &Message) -> String {
    consent::keys(message, operator.settings.agent.region).swap_remove(0)
}

pub(crate) fn nothing_selected(filter: &Filter, fitting: &[Status]) -> String {
    if fitting.is_empty() && filter.is_only_trouble() {
        return "No message needs attention.".into();
    }

    let mut narrowed = Vec::new();
    let given = [
        ("source", &filter.source),
        ("key", &filter.key),
        ("kind", &filter.kind),
        ("destination", &filter.destination),
    ];
    for (name, value) in given {
        if let Some(value) = value {
            narrowed.push(format!("{name} {}", value));
        }
    }
    for (is_given, words) in [
        (filter.to.is_some(), "this recipient"),
        (filter.since_ms.is_some(), "the given time"),
        (filter.meant_before_ms.is_some(), "the given age"),
        (filter.period().is_some(), "the given dates"),
        (filter.no_lists, "--no-lists"),
        (filter.delivered, "DELIVERED"),
        (filter.undelivered, "UNDELIVERED"),
    ] {
        if is_given {
            narrowed.push(words.to_owned());
        }
    }
    // An action passes the states that it applies to, and a listing passes none.
    if filter.trouble && fitting.is_empty() {
        narrowed.push("--trouble".to_owned());
        if !filter.states.is_empty() {
            narrowed.push(format!("state {}", words::any_of(&filter.states)));
        }
    } else if let Some(wanted) = filter.states() {
        narrowed.push(format!("state {}", words::any_of(&wanted)));
    }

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

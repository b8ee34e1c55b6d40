//! `check --ledger`: proves that every message is in exactly one state, and that inbox and outboxes
//! agree.

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use crate::model::lifecycle::Status;
use crate::operations::sources::store::{SourceStore, Timeout};
use crate::operations::text::words;
use crate::operations::{Operator, Refusal, Request};
use crate::store::inbox::queries::ledger;

/// Compares every row of the inbox and of each outbox (where agents share one, this agent's). Takes
/// about a second for 100,000 messages.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Ledger {}

/// The answer to [`Ledger`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Books {
    /// One sentence: "120,000 messages, each in exactly one state. Inbox and outboxes agree."
    pub text: String,
    /// Whether the inbox and the outboxes agree.
    pub agree: bool,
    /// All messages, by state.
    pub messages: Vec<(Status, u32)>,
    /// Inconsistencies, and outboxes that could not be compared.
    pub findings: Vec<Finding>,
}

/// One kind of inconsistency.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Finding {
    /// The problem, as a sentence.
    pub text: String,
    /// The number of affected messages.
    pub count: u32,
    /// An affected message or source.
    pub example: Option<String>,
}

/// Outbox rows per read. Applications can write between reads.
const PAGE: u32 = 1_000;

impl Request for Ledger {
    const NAME: &'static str = "ledger";
    type Answer = Books;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Books, Refusal> {
        let reader = operator.read()?;
        let messages = ledger::by_state(&reader)?;
        let mut findings = Findings::default();
        for id in ledger::sent_twice(&reader)? {
            findings.add("The vendor has accepted a message more than once.", &id);
        }
        for id in ledger::stuck(&reader)? {
            findings.add(
                "A message is blocked by its ordering_key, but no earlier message has that key.",
                &id,
            );
        }

        let mut late = 0;
        for mut source in operator.served_sources(&reader, None, Timeout::Short)? {
            late += compare(&reader, source.as_mut(), &mut findings)?;
        }

        let total = messages.iter().map(|(_, count)| count).sum();
        let total = words::count(total, "message", "messages");
        let agree = findings.0.is_empty();
        let end = if agree {
            "Inbox and outboxes agree."
        } else {
            "Inconsistencies were found."
        };
        let mut text = format!("{total}, each in exactly one state. {end}");
        if late > 0 {
            text += &format!(
                " {} not up to date yet.",
                words::count(late, "outbox row is", "outbox rows are")
            );
        }

        Ok(Books {
            text,
            agree,
            messages,
            findings: findings.0,
        })
    }
}

/// Checks the statuses in an outbox against the inbox. Returns the number that are not written back
/// yet.
fn compare(
    reader: &Connection,
    source: &mut dyn SourceStore,
    findings: &mut Findings,
) -> Result<u32, Refusal> {
    let name = &source.state().name.clone();
    let outbox = words::outbox(name);
    let mut after = 0;
    let mut late = 0;
    loop {
        let page = match source.page(after, PAGE) {
            Ok(page) => page,
            Err(error) => {
                let text = format!("The comparison with {outbox} is incomplete: {error}.");
                findings.add(&text, name);
                return Ok(late);
            }
        };
        let Some((last, ..)) = page.rows.last() else {
            return Ok(late);
        };
        after = *last;

        for (_, key, message_id, status) in &page.rows {
            let entry = ledger::entry(reader, name, key, message_id)?;
            if status == "PENDING" || status == "PUBLISHING" {
                // It may not be ingested yet.
                continue;
            }

            match entry {
                None if status == "PUBLISHED" => {
                    let text = format!("A message is in {outbox}, but missing from the inbox.");
                    findings.add(&text, message_id);
                }
                None => {} // finished, and deleted by retention
                Some(entry) if entry.change.is_some_and(|change| change > page.last_change) => {
                    late += 1
                }
                Some(entry)
                    if entry.status.in_outbox() != status || entry.message_id != *message_id =>
                {
                    let text = format!("The inbox and {outbox} show different statuses.");
                    findings.add(&text, message_id);
                }
                Some(_) => {}
            }
        }
    }
}

#[derive(Default)]
struct Findings(Vec<Finding>);

impl Findings {
    fn add(&mut self, text: &str, example: &str) {
        match self.0.iter_mut().find(|known| known.text == text) {
            Some(known) => known.count += 1,
            None => self.0.push(Finding {
                text: text.to_owned(),
                count: 1,
                example: Some(example.to_owned()),
            }),
        }
    }
}

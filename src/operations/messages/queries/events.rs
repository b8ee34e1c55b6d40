//! `events`: reads the feed of status and delivery changes, and optionally waits for the next one.

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use crate::operations::{Kind, Operator, Refusal, Request};
use crate::store::inbox;
use crate::store::inbox::events::{self, Cursor, Feed, InvalidCursor, ResultEvent};

const LIMIT_DEFAULT: u32 = 100;
pub(crate) const LIMIT_MAX: u32 = 1_000;
const WAIT_MAX: Duration = Duration::from_secs(60);

/// Reads one page of events. An invalid cursor is the only refusal of the kind [`Kind::Conflict`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ReadEvents {
    /// A cursor, or `now`. Without it, the page begins with the oldest retained event.
    pub(crate) after: Option<String>,
    /// How long a running agent waits if there is no event yet.
    pub(crate) wait: Duration,
    pub(crate) limit: Option<u32>,
}

/// The answer to [`ReadEvents`].
#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct EventPage {
    pub(crate) events: Vec<PagedEvent>,
    /// Continues after this page.
    pub(crate) cursor: String,
    /// Further events are available now.
    pub(crate) more: bool,
}

#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct PagedEvent {
    #[serde(flatten)]
    pub(crate) event: ResultEvent,
    /// Continues after this event.
    pub(crate) cursor: String,
}

#[derive(Clone, Copy)]
enum Start {
    Oldest,
    Now,
    After(Cursor),
}

impl Start {
    fn parse(after: Option<&str>) -> Result<Self, Refusal> {
        match after {
            None => Ok(Self::Oldest),
            Some("now") => Ok(Self::Now),
            Some(text) => Cursor::parse(text).map(Self::After).ok_or_else(|| {
                Refusal::in_field(
                    Kind::Usage,
                    "after",
                    "must be `now`, or the `cursor` of an event or a response",
                )
            }),
        }
    }
}

impl Request for ReadEvents {
    const NAME: &'static str = "events";
    type Answer = EventPage;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<EventPage, Refusal> {
        let limit = self.limit.unwrap_or(LIMIT_DEFAULT);
        if !(1..=LIMIT_MAX).contains(&limit) {
            return Err(Refusal::in_field(
                Kind::Usage,
                "limit",
                format!("must be from 1 to {LIMIT_MAX}"),
            ));
        }
        if self.wait > WAIT_MAX {
            return Err(Refusal::in_field(
                Kind::Usage,
                "wait",
                format!("must be at most {WAIT_MAX:?}"),
            ));
        }

        let page = read(operator, Start::parse(self.after.as_deref())?, limit)?;
        if !page.events.is_empty() || self.wait.is_zero() || operator.dispatcher.is_none() {
            return Ok(page);
        }

        let start = Start::parse(Some(&page.cursor))?;
        long_poll(operator, start, limit, Instant::now() + self.wait)
    }
}

/// Waits for the next event, until the deadline or until the agent stops. It holds no database
/// connection while it waits.
fn long_poll(
    operator: &Operator,
    start: Start,
    limit: u32,
    deadline: Instant,
) -> Result<EventPage, Refusal> {
    let signal = &operator.running()?.feed;
    let _slot = signal.reserve_long_poll().ok_or_else(|| {
        Refusal::try_again(
            "too many requests are waiting for events. Try again later, or omit `wait`",
        )
    })?;

    loop {
        let version = signal.version();
        let page = read(operator, start, limit)?;
        let left = deadline.saturating_duration_since(Instant::now());
        if !page.events.is_empty() || left.is_zero() || !signal.wait(version, left) {
            return Ok(page);
        }
    }
}

fn read(operator: &Operator, start: Start, limit: u32) -> Result<EventPage, Refusal> {
    let reader = operator.read()?;
    let snapshot = reader.unchecked_transaction()?;
    if let Some(why) = inbox::needs_adopt(&snapshot)? {
        return Err(match start {
            Start::After(_) => invalid(InvalidCursor::OtherHistory),
            _ => Refusal::try_again(format!(
                "events are unavailable until `onceward adopt`: {why}"
            )),
        });
    }

    let feed = Feed::read(&snapshot)?;
    let from = match start {
        Start::Oldest => feed.start,
        Start::Now => feed.end,
        Start::After(cursor) => feed.locate(&snapshot, cursor)?.map_err(invalid)?,
    };
    let entries = if from == feed.end {
        Vec::new()
    } else {
        events::after(&snapshot, from.seq, limit)?
    };

    let last = entries.last().map_or(from, |entry| entry.position);
    let events = entries
        .into_iter()
        .map(|entry| PagedEvent {
            cursor: feed.cursor(entry.position).to_string(),
            event: entry.event,
        })
        .collect();
    Ok(EventPage {
        events,
        cursor: feed.cursor(last).to_string(),
        more: last != feed.end,
    })
}

fn invalid(cause: InvalidCursor) -> Refusal {
    let text = format!(
        "{cause}. Start again without a cursor, and check the status of the messages that you are still waiting for"
    );
    Refusal::in_field(Kind::Conflict, "after", text)
}

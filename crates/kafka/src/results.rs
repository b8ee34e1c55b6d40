//! From the local agent's event feed to a topic. The cursor advances only after the broker's
//! acknowledgement, so each event is published at least once.

use std::collections::HashSet;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use onceward::{Kind, Refusal};
use rdkafka::message::{Header, OwnedHeaders};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::cursor::CursorFile;
use crate::error::{Error, OutageLog, RETRY_INTERVAL, Result, cannot};
use crate::publisher::{Outgoing, Publisher};
use crate::record::{TRACEPARENT, is_traceparent};
use crate::settings::{ResultSettings, Settings};
use crate::{properties, topics};

/// How long the agent may wait for an event. It is short, because a shutdown waits for it.
const LONG_POLL: Duration = Duration::from_secs(1);
const AGENT_TIMEOUT: Duration = Duration::from_secs(20);
const PAGE_SIZE: u32 = 500;
/// Minimum interval between pages that are not full, which limits the syncs of the cursor file.
const LINGER: Duration = Duration::from_millis(50);
/// A longer `traceparent` is left out. Outboxes accept any length, and an event that is too large
/// for the broker would block all later ones.
const TRACEPARENT_BYTES_MAX: usize = 512;

#[derive(Deserialize)]
struct Page {
    events: Vec<Event>,
    cursor: String,
    more: bool,
}

#[derive(Serialize, Deserialize)]
struct Event {
    #[serde(rename = "cursor", skip_serializing)]
    _cursor: String,
    #[serde(flatten)]
    other: Map<String, Value>,
    data: EventData,
}

#[derive(Serialize, Deserialize)]
struct EventData {
    dedup_key: String,
    #[serde(flatten)]
    other: Map<String, Value>,
    traceparent: Option<String>,
}

pub fn run(settings: &Settings, results: &ResultSettings, stop: &AtomicBool) -> Result<()> {
    let mut cursor = CursorFile::open(results)?;
    let mut publisher = Publisher::new(&settings.kafka, results.topic.clone());
    publisher.start().map_err(properties::unusable)?;

    let start = if cursor.get().is_some() {
        "the saved cursor"
    } else {
        "the oldest retained event"
    };
    eprintln!("{}: publishing results from {start}", results.topic);

    let mut outage = OutageLog::new(&results.topic);
    let mut has_checked_topic = false;
    while !stop.load(Ordering::Relaxed) {
        let outcome = if has_checked_topic {
            forward_page(&settings.socket, &mut cursor, &mut publisher)
        } else {
            let checked = topics::check_target(&settings.kafka, &results.topic);
            has_checked_topic = checked.is_ok();
            checked
        };

        match outcome {
            Ok(()) => outage.succeeded(),
            Err(Error::Transient(cause)) => {
                outage.failed(cause);
                std::thread::sleep(RETRY_INTERVAL);
            }
            Err(fatal) => return Err(fatal),
        }
    }
    Ok(())
}

/// Publishes the next page of events, and then saves its cursor.
fn forward_page(socket: &Path, cursor: &mut CursorFile, publisher: &mut Publisher) -> Result<()> {
    let mut page = read_page(socket, cursor)?;
    for event in &mut page.events {
        event
            .data
            .traceparent
            .take_if(|text| text.len() > TRACEPARENT_BYTES_MAX);
    }

    let mut pending: Vec<&Event> = page.events.iter().collect();
    while !pending.is_empty() {
        // With one event per key in flight, a partial failure cannot reorder the results of a
        // message.
        let mut keys = HashSet::new();
        let (first, later): (Vec<_>, _) = pending
            .into_iter()
            .partition(|&event| keys.insert(&event.data.dedup_key));
        publish(publisher, &first)?;
        pending = later;
    }

    cursor.save(&page.cursor)?;
    if !page.more {
        std::thread::sleep(LINGER);
    }
    Ok(())
}

fn publish(publisher: &mut Publisher, events: &[&Event]) -> Result<()> {
    let values: Vec<_> = events
        .iter()
        .map(|event| serde_json::to_vec(event).expect("JSON stays JSON"))
        .collect();

    let records = events.iter().zip(&values).map(|(event, value)| {
        let mut headers = OwnedHeaders::new();
        if let Some(traceparent) = event.data.traceparent.as_deref()
            && is_traceparent(traceparent)
        {
            headers = headers.insert(Header {
                key: TRACEPARENT,
                value: Some(traceparent),
            });
        }
        Outgoing {
            key: Some(event.data.dedup_key.as_bytes()),
            value: Some(value),
            headers,
        }
    });

    publisher
        .publish(records)
        .map_err(cannot("publish results"))
}

fn read_page(socket: &Path, cursor: &CursorFile) -> Result<Page> {
    let action = format!("read events from the agent at {}", socket.display());
    match request_page(socket, cursor.get()).map_err(cannot(&action))? {
        Ok(page) => Ok(page),
        Err(Refusal {
            kind: kind @ (Kind::Conflict | Kind::Usage),
            text,
            ..
        }) => {
            let cause = if kind == Kind::Conflict {
                text.as_str()
            } else {
                "the cursor is damaged"
            };
            Err(Error::Fatal(format!(
                "{}: {}. Some results may never be published. To continue with the oldest retained event, delete this file and restart",
                cursor.path.display(),
                cause
            )))
        }
        Err(refusal) => Err(cannot(&action)(refusal)),
    }
}

/// Makes the same request as `onceward events`.
fn request_page(
    socket: &Path,
    after: Option<&str>,
) -> std::io::Result<std::result::Result<Page, Refusal>> {
    let stream = UnixStream::connect(socket)?;
    stream.set_read_timeout(Some(AGENT_TIMEOUT))?;

    let request = json!({"after": after, "wait": LONG_POLL, "limit": PAGE_SIZE}).to_string();
    let (status, body) = onceward_wire::post(stream, "/v1/ask/events", &[], request.as_bytes())?;

    if status == 200 {
        Ok(Ok(serde_json::from_slice(&body)?))
    } else {
        Ok(Err(serde_json::from_slice(&body)?))
    }
}

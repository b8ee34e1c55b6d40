//! What can be asked over HTTP. Each route builds the request that the command of the same name builds.

use onceward_wire::{Answer, Head};
use percent_encoding::percent_decode_str;
use prometheus_client::encoding::prometheus_text::CONTENT_TYPE;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::ask::{json, refused, typed};
use super::downloads::MessageFile;
use crate::adapter::contract::WebhookRequest;
use crate::ingest;
use crate::lifecycle::Status as State;
use crate::operator::messages::batch::Changed;
use crate::operator::messages::enqueue::Put;
use crate::operator::text::moment::{Towards, moment};
use crate::operator::{
    Action, Change, Enqueue, Fate, GetStatus, Kind, Metrics, Operator, Pause, Probe, Queue, Refusal, Request,
    Resume, Settle, Show,
};

/// Answers one request.
pub fn answer(operator: &Operator, head: &Head, body: &[u8], who: &str) -> Answer {
    let decoded: Vec<String> = head
        .path()
        .split('/')
        .skip(1)
        .map(|part| percent_decode_str(part).decode_utf8_lossy().into_owned())
        .collect();
    let path: Vec<&str> = decoded.iter().map(String::as_str).collect();
    let method = if head.method == "HEAD" { "GET" } else { &head.method };
    let answer = match (method, path.as_slice()) {
        ("GET", ["healthz"]) => Ok(Answer::text(200, "ok\n")),
        ("GET", ["readyz"]) => ready(operator),
        ("GET", ["metrics"]) => {
            Metrics {}.answer(operator, who).map(|text| Answer::new(200, CONTENT_TYPE, text))
        }
        ("GET", ["v1", "status"]) => {
            let destination = head.parameter("destination").map(Into::into);
            Ok(typed(operator, &GetStatus { destination, by_age: head.parameter("by_age").is_some() }, who))
        }
        ("GET", ["v1", "events"]) => super::events::answer(operator, head, who),
        ("GET", ["v1", "messages"]) => {
            queue(operator, head, &[]).map(|request| typed(operator, &request, who))
        }
        ("GET", ["v1", "messages.csv"]) => {
            MessageFile::parse(operator, head).and_then(|file| file.answer(operator, who))
        }
        ("POST", ["v1", "messages"]) => enqueue(operator, body, who),
        ("GET", ["v1", "messages", id]) => {
            let source = head.parameter("source").map(Into::into);
            let reveal = head.parameter("reveal").is_some();
            Ok(typed(operator, &Show { message: (*id).to_owned(), source, reveal }, who))
        }
        ("POST", ["v1", "messages", id, "reschedule"]) => super::reschedule::answer(operator, id, body, who),
        ("POST", ["v1", "messages", id, action @ ("hold" | "release" | "cancel" | "settle")]) => {
            change(operator, id, action, body, who)
        }
        (_, ["v1", "reports", destination, path @ ..]) => {
            let (query, headers, now_ms) = (head.query(), head.headers(), crate::clock::wall_ms());
            operator
                .take_webhook(destination, &WebhookRequest { method, path, query, headers, body, now_ms })
                .map(|()| Answer::text(200, "ok\n"))
        }
        ("POST", ["v1", "limits", name, "release"]) => {
            super::limits::change(operator, name, Action::Release, body, who)
        }
        ("POST", ["v1", "limits", name, "cancel"]) => {
            super::limits::change(operator, name, Action::Cancel, body, who)
        }
        ("POST", ["v1", "destinations", name, action @ ("pause" | "resume" | "probe")]) => {
            let destination = Some((*name).to_owned());
            fields(body).map(|Fields { note, .. }| match *action {
                "pause" => typed(operator, &Pause { destination, note }, who),
                "resume" => typed(operator, &Resume { destination }, who),
                _ => typed(operator, &Probe { destination }, who),
            })
        }
        _ => Err(Refusal::not_found(format!("no such route: {} {}", head.method, head.path()))),
    };
    answer.unwrap_or_else(|refusal| refused(&refusal))
}

/// Ready is who can commit.
fn ready(operator: &Operator) -> Result<Answer, Refusal> {
    operator.write(|_| Ok(()))?;
    Ok(Answer::text(200, "ready\n"))
}

/// `others` are the parameters that the caller reads itself.
pub(super) fn queue(operator: &Operator, head: &Head, others: &[&str]) -> Result<Queue, Refusal> {
    let bad = |name: &str, text| Refusal::in_field(Kind::Usage, name, text);
    let mut queue = Queue::default();
    for (name, value) in head.parameters() {
        let number = || value.parse().map_err(|_| bad(&name, "is not a number"));
        let text = Some(value.to_string());
        match &*name {
            "state" => {
                for state in value.split(',') {
                    queue
                        .filter
                        .states
                        .push(State::parse(state).ok_or_else(|| bad(&name, "is not a state"))?);
                }
            }
            "source" => queue.filter.source = text,
            "to" => queue.filter.to = text,
            "key" => queue.filter.key = text,
            "kind" => queue.filter.kind = text,
            "dest" => queue.filter.destination = text,
            "since" => {
                queue.filter.since_ms =
                    Some(moment(&value, Towards::Past, &operator.settings.agent.timezone)?);
            }
            "undelivered" => queue.filter.undelivered = true,
            "trouble" => queue.filter.trouble = true,
            "after" => queue.after = Some(number()?),
            "limit" => queue.limit = u32::try_from(number()?).unwrap_or(u32::MAX),
            other if others.contains(&other) => {}
            _ => return Err(bad(&name, "is not a known parameter")),
        }
    }
    Ok(queue)
}

/// One object, whose result decides the status; or several, which have a list of results.
fn enqueue(operator: &Operator, body: &[u8], who: &str) -> Result<Answer, Refusal> {
    let parsed = ingest::json::body(body).map_err(|error| Refusal::new(Kind::BadData, error))?;
    let mut results: Vec<Option<Put>> = Vec::new();
    let mut messages = Vec::new();
    for message in parsed {
        results.push(match message {
            Ok(message) => {
                messages.push(message);
                None
            }
            Err(error) => Some(error.into()),
        });
    }
    let done = Enqueue { messages }.answer(operator, who)?;
    let mut put = done.messages.iter().cloned();
    let results: Vec<Put> = results.into_iter().filter_map(|bad| bad.or_else(|| put.next())).collect();
    let [one] = results.as_slice() else {
        let results: Vec<_> = results.iter().map(|put| done.with_status(put)).collect();
        return Ok(json(200, &serde_json::json!({ "messages": results })));
    };
    let status = match one {
        Put::New { .. } => 201,
        Put::Same { .. } => 200,
        Put::OtherContent { .. } => 409,
        Put::Bad { .. } => 422,
    };
    Ok(json(status, &done.with_status(one)))
}

/// What an action may be given. An empty body is fine.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Fields {
    note: Option<String>,
    source: Option<String>,
    now: bool,
    fate: Option<Fate>,
}

pub(super) fn fields<T: DeserializeOwned + Default>(body: &[u8]) -> Result<T, Refusal> {
    if body.trim_ascii().is_empty() {
        return Ok(T::default());
    }
    Ok(ingest::json::parse(body)?)
}

fn change(operator: &Operator, id: &str, action: &str, body: &[u8], who: &str) -> Result<Answer, Refusal> {
    let Fields { note, source, now, fate } = fields(body)?;
    let messages = vec![id.to_owned()];
    let action = match action {
        "hold" => Action::Hold,
        "release" if now => Action::ReleaseNow,
        "release" => Action::Release,
        "cancel" => Action::Cancel,
        _ => {
            let text = "must be sent, failed or not_sent";
            let fate = fate.ok_or_else(|| Refusal::in_field(Kind::BadData, "fate", text))?;
            return changed(Settle { messages, source, fate, note }.answer(operator, who)?);
        }
    };
    changed(Change { action, messages, all: None, source, dry_run: false, note }.answer(operator, who)?)
}

fn changed(changed: Changed) -> Result<Answer, Refusal> {
    match changed.refused.first() {
        None => Ok(json(200, &changed)),
        Some(refused) if refused.unknown => Err(Refusal::not_found(refused.why.clone())),
        Some(refused) => Err(Refusal::new(Kind::Conflict, refused.why.clone())),
    }
}

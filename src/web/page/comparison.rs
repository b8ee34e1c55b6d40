//! A correction beside its original, with the words and the parts that differ marked.

use std::time::{Duration, Instant};

use minijinja::value::Serde;
use minijinja::{Value, context};
use serde::Serialize;
use similar::{Algorithm, DiffTag};

use super::Visit;
use super::conflict::is_conflict;
use super::hidden::{Content, conceal};
use super::story::text_in;
use crate::ingest::render;
use crate::model::fingerprint::canonical;
use crate::model::message::Class;
use crate::operations::Refusal;
use crate::operations::messages::actions::correction::Part;
use crate::operations::messages::queries::show::Story;
use crate::store::inbox::Record;
use crate::store::inbox::rules::latest::newer_versions;

/// After this time, a comparison marks more than it has to.
const DIFF_TIMEOUT: Duration = Duration::from_millis(200);

/// A run of words that either all differ from the other version, or are all in it too.
#[derive(Serialize)]
struct Run {
    text: String,
    differs: bool,
}

/// One of the two messages of a comparison.
struct Version<'a> {
    story: &'a Story,
    record: Record,
    /// All that the customer reads, on every channel. `None` if the payload has no known text.
    text: Option<String>,
    /// The payload as it is sent. `None` if it was deleted, or is hidden.
    payload: Option<String>,
    /// The payload without its texts, such as an amount or an image.
    rest: String,
    /// The name and value of each option that is shown only if it differs.
    options: [(&'static str, String); 3],
}

impl Version<'_> {
    fn text_or_payload(&self) -> Option<&str> {
        self.text.as_deref().or(self.payload.as_deref())
    }

    fn options_unlike(&self, other: &Self) -> Vec<(&'static str, String)> {
        let mut options = self.options.to_vec();
        options.retain(|option| !other.options.contains(option));
        options
    }
}

impl Content for Version<'_> {
    fn remove(&mut self) {
        self.text = None;
        self.payload = None;
        self.rest.clear();
    }
}

impl Visit<'_> {
    /// The values of `versions.html`. It has texts only if the stories have revealed them.
    pub(super) fn compare(&self, other: &Story, correction: &Story) -> Result<Value, Refusal> {
        let old = self.version(other)?;
        let new = self.version(correction)?;
        let parts = if old.record.wiped || new.record.wiped {
            Vec::new()
        } else {
            Part::between(
                &old.record,
                &new.record,
                self.operator.settings.agent.region,
            )
        };

        let is_hidden = self.is_hidden(&other.message) || self.is_hidden(&correction.message);
        let text_differs = is_hidden || old.text_or_payload() != new.text_or_payload();
        let data = differing_data(&old, &new, &parts);

        let mut differs = Vec::new();
        for part in parts
            .iter()
            .filter(|part| **part != Part::Text || text_differs)
        {
            let (english, korean) = part.names();
            differs.push(self.words.say(english, korean));
        }
        if data.is_some() {
            differs.push(self.words.say("data outside the text", "본문 외 데이터"));
        }
        differs.extend(new.options_unlike(&old).iter().map(|(name, _)| *name));

        let [old_text, new_text] = mark_differences(old.text_or_payload(), new.text_or_payload());
        let [old_data, new_data] = match data {
            Some([old, new]) => mark_differences(Some(old), Some(new)),
            None => Default::default(),
        };
        Ok(context! {
            original => self.describe_version(&old, &new, old_text, old_data)?,
            correction => self.describe_version(&new, &old, new_text, new_data)?,
            is_older => newer_versions(&*self.operator.read()?, &new.record)?.iter().any(|newer| newer.id == old.record.id),
            differs => differs.join(", "),
            parts => Serde(&parts),
        })
    }

    fn describe_version(
        &self,
        version: &Version<'_>,
        other: &Version<'_>,
        text: Vec<Run>,
        data: Vec<Run>,
    ) -> Result<Value, Refusal> {
        let Story {
            message, details, ..
        } = version.story;
        let (icon, state) = self.version_state(message)?;
        let is_revealed = details.payload.is_some();

        let mut options = version.options_unlike(other);
        for (_, value) in &mut options {
            *value = self.masked(value, &message.full_recipient);
        }

        Ok(context! {
            icon, state,
            url => self.message_url(&message.message_id),
            to => message.recipient.as_str(),
            kind => self.words.kind(message),
            time => self.words.day_at(self.send_time(message)?),
            is_advertising => message.class == Class::Advertising.as_str(),
            is_correction => is_conflict(message),
            is_wiped => details.wiped,
            is_hidden => self.is_hidden(message),
            options => Serde(options),
            text => Serde(is_revealed.then_some(text)),
            data => Serde(is_revealed.then_some(data)),
        })
    }

    /// Reads a message whole, because a masked page also says which parts differ.
    fn version<'s>(&self, story: &'s Story) -> Result<Version<'s>, Refusal> {
        let id = &story.message.message_id;
        let source = Some(story.message.source.as_str());
        let found = self.operator.find(&*self.operator.read()?, id, source)?;
        let mut record = found.into_record();
        if record.rendered.is_none() && !record.status.is_finished() {
            record.rendered = Some(render::predict(
                &self.operator.settings,
                &mut record.message,
            ));
        }

        let payload = record.outgoing().payload;
        let texts = self.customer_texts(&record);
        let mut rest = canonical(&payload).into_owned();
        for text in &texts {
            let in_json = serde_json::Value::from(text.as_str()).to_string();
            rest = rest.replacen(&in_json, "", 1);
        }

        let mut version = Version {
            story,
            text: (!texts.is_empty()).then(|| texts.join("\n")),
            payload: (!record.wiped).then_some(payload),
            rest,
            options: self.compared_options(&record),
            record,
        };
        conceal(&self.operator.settings, &story.message.kind, &mut version);
        Ok(version)
    }

    fn compared_options(&self, Record { message, .. }: &Record) -> [(&'static str, String); 3] {
        let words = self.words;
        let or_none =
            |value: Option<String>| value.unwrap_or_else(|| words.say("none", "없음").into());
        let deadline = message.expires_at_ms.map(|ms| words.day_at(ms));

        [
            (words.say("deadline", "발송 기한"), or_none(deadline)),
            (
                words.say("destination", "발송 업체"),
                message.destination.to_string(),
            ),
            (
                words.say("priority", "우선순위"),
                message.priority.to_string(),
            ),
        ]
    }

    /// All that the customer reads, on every channel. Empty if the payload has no known text.
    fn customer_texts(&self, record: &Record) -> Vec<String> {
        let message = record.outgoing();
        let mut texts = Vec::new();
        for one in render::final_texts(&self.operator.settings, &message) {
            if one.fallback {
                let heading = self.words.say(
                    "\nIf that cannot be delivered:",
                    "\n전달되지 않을 때 보내는 내용:",
                );
                texts.push(heading.to_owned());
            }
            texts.extend(one.subject);
            texts.extend(one.parts);
            texts.push(one.text);
            texts.extend(one.buttons);
        }

        if texts.is_empty()
            && let Ok(json) = serde_json::from_str(&message.payload)
        {
            texts.extend(text_in(&json).map(str::to_owned));
        }
        texts
    }
}

/// Both payloads, if they differ in something that their texts do not show.
fn differing_data<'a>(
    old: &'a Version<'_>,
    new: &'a Version<'_>,
    parts: &[Part],
) -> Option<[&'a str; 2]> {
    let payloads = [old.payload.as_deref()?, new.payload.as_deref()?];
    let has_text = old.text.is_some() || new.text.is_some();
    if has_text && old.rest != new.rest {
        return Some(payloads);
    }

    // Rendering can drop the difference, as with a variable that the template does not use.
    let is_dropped = parts.contains(&Part::Text) && old.text_or_payload() == new.text_or_payload();
    is_dropped.then_some([
        old.record.message.payload.as_str(),
        new.record.message.payload.as_str(),
    ])
}

/// Splits both texts into runs. If one is missing, nothing is known to differ.
fn mark_differences(old: Option<&str>, new: Option<&str>) -> [Vec<Run>; 2] {
    let old_words = words(old.unwrap_or_default());
    let new_words = words(new.unwrap_or_default());
    let deadline = Some(Instant::now() + DIFF_TIMEOUT);
    let steps =
        similar::capture_diff_slices_deadline(Algorithm::Myers, &old_words, &new_words, deadline);

    let mut marked = [Vec::new(), Vec::new()];
    for step in steps {
        let differs = step.tag() != DiffTag::Equal && old.is_some() && new.is_some();
        let sides = [&old_words[step.old_range()], &new_words[step.new_range()]];

        for (runs, words) in marked.iter_mut().zip(sides) {
            if !words.is_empty() {
                let text = words.concat();
                runs.push(Run { text, differs });
            }
        }
    }
    marked
}

/// The words of a text, and each character between them. A quotation mark ends a word too, because
/// JSON may have no spaces.
fn words(text: &str) -> Vec<&str> {
    let mut words = Vec::new();
    let mut start = 0;
    for (at, separator) in text.match_indices(|one: char| one.is_whitespace() || one == '"') {
        words.extend([&text[start..at], separator]);
        start = at + separator.len();
    }
    words.push(&text[start..]);

    words.retain(|word| !word.is_empty());
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_brackets(runs: Vec<Run>) -> String {
        let show = |run: Run| match run.differs {
            true => format!("[{}]", run.text),
            false => run.text,
        };
        runs.into_iter().map(show).collect()
    }

    #[test]
    fn whole_words_are_marked_and_nothing_is_lost() {
        for expected in [
            ["내일 [14:00] 예약입니다.", "내일 [15:00] 예약입니다."],
            ["[Kim,] see you\nat [two]", "[Lee,] see you\nat [three]"],
            ["Come", "Come[ today]"],
            [r#"{"image":"[a.png]"}"#, r#"{"image":"[b.png]"}"#],
            ["the same", "the same"],
            ["", "[new]"],
        ] {
            let [old, new] = expected.map(|text| text.replace(['[', ']'], ""));
            let marked = mark_differences(Some(&old), Some(&new));
            assert_eq!(marked.map(with_brackets), expected);
        }
    }

    #[test]
    fn nothing_differs_from_a_deleted_text() {
        let marked = mark_differences(None, Some("at two"));
        assert_eq!(marked.map(with_brackets), ["", "at two"]);
    }
}

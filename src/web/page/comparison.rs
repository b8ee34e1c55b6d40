//! A correction beside its original, with the words and the parts that differ marked.

use std::time::{Duration, Instant};

use minijinja::value::Serde;
use minijinja::{Value, context};
use serde::Serialize;
use similar::{Algorithm, DiffTag};

use super::Visit;
use super::conflict::is_conflict;
use super::story::text_in;
use crate::model::message::Class;
use crate::operations::Refusal;
use crate::operations::messages::correction::Part;
use crate::operations::messages::show::{Details, Story};

/// After this time, a comparison marks more than it has to.
const DIFF_TIMEOUT: Duration = Duration::from_millis(200);

/// A run of words that either all differ from the other version, or are all in it too.
#[derive(Serialize)]
struct Run {
    text: String,
    differs: bool,
}

impl Visit<'_> {
    /// The values of `versions.html`. It has texts only if the stories have revealed them.
    pub(super) fn compare(
        &self,
        original: &Story,
        correction: &Story,
        parts: &[Part],
    ) -> Result<Value, Refusal> {
        let details = [&original.details, &correction.details];
        let texts = details.map(|details| self.customer_text(details));
        let payloads = details.map(payload);

        // A payload can differ in something that has no text, such as an image.
        let only_data_differs = texts[0] == texts[1] && payloads[0] != payloads[1];
        let [old, new] = if only_data_differs || texts == [None, None] {
            mark_differences(payloads[0], payloads[1])
        } else {
            mark_differences(
                texts[0].as_deref().or(payloads[0]),
                texts[1].as_deref().or(payloads[1]),
            )
        };

        Ok(context! {
            original => self.describe_version(original, old)?,
            correction => self.describe_version(correction, new)?,
            parts => Serde(parts),
        })
    }

    fn describe_version(&self, story: &Story, text: Vec<Run>) -> Result<Value, Refusal> {
        let message = &story.message;
        let (icon, state) = self.words.state(message.status, message.delivery());

        Ok(context! {
            icon, state,
            url => self.message_url(&message.message_id),
            to => message.recipient.as_str(),
            kind => self.words.kind(message),
            time => self.words.day_at(self.send_time(message)?),
            is_advertising => message.class == Class::Advertising.as_str(),
            is_correction => is_conflict(message),
            is_wiped => story.details.wiped,
            text => Serde(text),
        })
    }

    /// All that the customer reads, on every channel. `None` if the payload has no known text.
    fn customer_text(&self, details: &Details) -> Option<String> {
        let payload = payload(details)?;
        if details.texts.is_empty() {
            let json = serde_json::from_str(payload).ok()?;
            return text_in(&json).map(str::to_owned);
        }

        let mut lines = Vec::new();
        for one in &details.texts {
            if one.fallback {
                lines.push(self.words.say(
                    "\nIf that cannot be delivered:",
                    "\n전달되지 않을 때 보내는 내용:",
                ));
            }
            lines.extend(one.subject.as_deref());
            lines.extend(one.parts.iter().map(String::as_str));
            lines.push(&one.text);
            lines.extend(one.buttons.iter().map(String::as_str));
        }
        Some(lines.join("\n"))
    }
}

fn payload(details: &Details) -> Option<&str> {
    details.payload.as_deref().filter(|_| !details.wiped)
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

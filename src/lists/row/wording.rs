//! Tells whether two messages say the same to a customer. White space, the subject and the marks of
//! advertising make no difference.
//!
//! This runs for every message of every recent list, so it uses no regular expression.

use std::borrow::Cow;

use serde::Deserialize;

use super::person::content_hash;
use crate::config::Settings;
use crate::model::content::advertising;

pub(crate) struct Wording {
    /// The names that the marks of advertising put before a text.
    senders: Vec<String>,
}

#[derive(Deserialize)]
struct Texts<'a> {
    #[serde(borrow)]
    text: Option<Cow<'a, str>>,
    alimtalk: Option<KakaoText>,
    brand: Option<KakaoText>,
}

#[derive(Deserialize)]
struct KakaoText {
    text: String,
}

impl Wording {
    pub(crate) fn new(settings: &Settings) -> Self {
        let destinations = settings.destinations.iter();
        let advertisers = destinations.filter_map(|one| one.content.advertiser.as_ref());
        let names = advertisers.map(|one| from_first_word(&squeezed(&one.name)).to_owned());
        Self {
            senders: names.collect(),
        }
    }

    /// A hash for comparisons within one request.
    pub(crate) fn of(&self, payload: &str) -> u64 {
        content_hash(&self.words(payload))
    }

    /// What the message says, without what makes no difference.
    pub(crate) fn words(&self, payload: &str) -> String {
        let text = serde_json::from_str::<Texts<'_>>(payload)
            .ok()
            .and_then(|texts| match texts.alimtalk.or(texts.brand) {
                Some(kakao) => Some(Cow::Owned(kakao.text)),
                None => texts.text,
            });
        let text = squeezed(text.as_deref().unwrap_or(payload));

        let mut body = from_first_word(&text);
        if let Some(rest) = body.strip_prefix("광고")
            && !rest.starts_with(char::is_alphanumeric)
        {
            body = from_first_word(rest);
        }
        if let Some(rest) = self.senders.iter().find_map(|name| body.strip_prefix(name)) {
            body = from_first_word(rest);
        }

        match without_notice(body) {
            body if body.is_empty() || body.len() == text.len() => text,
            body => body.to_owned(),
        }
    }
}

/// Whether a payload is advertising by its marks or its channel, whatever its list's class.
pub(crate) fn is_marked(payload: &str) -> bool {
    (payload.contains("광고") || payload.contains("brand"))
        && serde_json::from_str::<Texts<'_>>(payload).is_ok_and(|texts| {
            texts.brand.is_some() || texts.text.is_some_and(|text| advertising::is_marked(&text))
        })
}

fn squeezed(text: &str) -> String {
    text.split_whitespace().collect()
}

fn from_first_word(text: &str) -> &str {
    text.trim_start_matches(|c: char| !c.is_alphanumeric())
}

/// A text without a final notice such as `무료수신거부080-123-4567`.
fn without_notice(text: &str) -> &str {
    let words = text.trim_end_matches(|c: char| !c.is_alphabetic());
    match words.strip_suffix("거부") {
        Some(rest) if text[words.len()..].contains("080") => rest
            .trim_end_matches("수신")
            .trim_end_matches("무료")
            .trim_end_matches(['(', '[', '*', '※']),
        _ => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn white_space_and_the_marks_of_advertising_make_no_difference() {
        let wording = Wording {
            senders: vec!["반찬가게".to_owned()],
        };
        let of = |text: &str| wording.of(&serde_json::json!({ "text": text }).to_string());

        for (text, is_same) in [
            ("김치\n20%  할인!", true),
            ("(광고) 김치 20% 할인!", true),
            (
                "(광고)반찬가게\n김치 20% 할인!\n무료수신거부 080-123-4567",
                true,
            ),
            (
                "[광고][반찬가게] 김치 20% 할인! (무료거부: 0801234567)",
                true,
            ),
            ("김치 30% 할인!", false),
            ("광고판 김치 20% 할인!", false),
        ] {
            assert_eq!(of(text) == of("김치 20% 할인!"), is_same, "{text}");
        }
    }
}

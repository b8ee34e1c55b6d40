//! JSON or XML that is written out inside another format. A value is escaped only for the outer
//! one, so a quotation mark in it breaks the inner one, or even changes it.

use percent_encoding::percent_decode_str;

use super::outline::{ANY_TEXT, Outline};
use crate::adapters::http::template::Target;
use crate::adapters::http::template::xml::{CDATA_END, CDATA_START, has_element, has_tags};
use crate::base::text::pattern::{captures, is_match};

pub(super) fn json(outline: &Outline, target: Target) -> Option<String> {
    let mut texts = vec![decoded(&outline.printed, target)];
    texts.extend(outline.joined.iter().cloned());
    // In a JSON body, a block that is JSON is escaped as JSON.
    if target != Target::Json {
        texts.extend(outline.blocks.iter().cloned());
    }
    if !texts.iter().any(|text| has_text_in_json(text)) {
        return None;
    }

    let (filters, other_way) = match target {
        Target::Json => ("tojson | tojson", ", without quotes around it"),
        Target::Plain => ("tojson", ", or set `content_type` to application/json"),
        _ => ("tojson", ""),
    };
    Some(format!(
        "has JSON that is written out inside another format, so a quotation mark or a line break in a value breaks it. \
         Write it as {{{{ {{\"text\": payload.text}} | {filters} }}}}{other_way}"
    ))
}

pub(super) fn xml(outline: &Outline, target: Target) -> Option<String> {
    let advice = match target {
        Target::Form => "Add | replace(\"&\", \"&amp;\") | replace(\"<\", \"&lt;\") to each value",
        Target::Plain => "Set `content_type` to text/xml",
        _ => return None,
    };

    // A text with a few tags in it, as for Telegram, is no document.
    let text = decoded(&outline.printed, target);
    let has_text_in_xml = is_match!(
        r"(?s)(?:^|=)\s*(?:<\?xml|<[^<>]+>\s*<\w).*>[^<>]*\x01[^<>]*</",
        &text
    );
    has_text_in_xml.then(|| {
        format!("has XML that is written out inside another format, so & or < in a value breaks it. {advice}")
    })
}

/// A label such as `<AD>` looks like a tag, so the section's values are escaped.
pub(super) fn label_in_cdata(text: &str) -> Option<String> {
    let sections = text.split(CDATA_START).skip(1);
    let mut sections = sections.filter_map(|rest| rest.split(CDATA_END).next());

    let is_doubtful = |one: &str| one.contains(ANY_TEXT) && has_tags(one) && !has_element(one);
    sections.any(is_doubtful).then(|| {
        "has a tag in CDATA that is never closed, so the values beside it are escaped for a second parser. \
         If the tag is ordinary text, write it as a value, as in {{ \"<AD>\" }}"
            .into()
    })
}

/// The text as the parser of the outer format passes it on.
fn decoded(text: &str, target: Target) -> String {
    match target {
        Target::Form | Target::Url => percent_decode_str(text).decode_utf8_lossy().into_owned(),
        Target::Xml | Target::Html => text.replace("&quot;", "\"").replace("&#34;", "\""),
        // Only the quotes that are inside a string remain.
        Target::Json => {
            let parts = text.split("\\\"").map(|part| part.replace('"', "`"));
            Vec::from_iter(parts).join("\"")
        }
        Target::Multipart | Target::Plain | Target::Header => text.to_owned(),
    }
}

/// Whether a value that can be any text stands inside a JSON object, or a list of strings.
fn has_text_in_json(mut text: &str) -> bool {
    while let Some(found) = captures!(r#"\{\s*"[^"]*"\s*:|\[\s*"[^"]*"\s*[,\]]"#, text) {
        text = &text[found.get(0).map_or(0, |start| start.start())..];

        let mut depth = 0;
        let end = text.find(|character| {
            match character {
                '{' | '[' => depth += 1,
                '}' | ']' => depth -= 1,
                _ => {}
            }
            depth == 0
        });

        let (json, rest) = text.split_at(end.unwrap_or(text.len()));
        if json.contains(ANY_TEXT) {
            return true;
        }
        text = rest;
    }
    false
}

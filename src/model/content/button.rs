//! The buttons, quick replies and links of Kakao messages. Types and fields have Kakao's names,
//! except that `url_mobile` is `url`.

use std::collections::BTreeMap;

use http::uri::Authority;
use serde::Serialize;
use serde_json::Value;

use super::fields::Fields;
use super::{ContentError, check_chars};

const NAME_CHARS_MAX: usize = 28;
const QUICK_REPLY_CHARS_MAX: usize = 14;
const URL_CHARS_MAX: usize = 1_000;
const WEB_LINK: &str = "WL";
pub(super) const ADD_CHANNEL: &str = "AC";
const QUICK_REPLY_TYPES: [&str; 6] = ["WL", "AL", "BK", "BC", "BT", "BF"];
const LINK_FIELDS: &[&str] = &["url", "scheme_android", "scheme_ios", "url_pc"];
const FORM_ID: &str = "biz_form_id";

/// A button type: its code, its fields, and the rule `(choices, needed)`. A button must have at
/// least `needed` of the first `choices` fields.
type Type = (&'static str, &'static [&'static str], (usize, usize));

const TYPES: [Type; 14] = [
    (WEB_LINK, &["url", "url_pc", "target"], (1, 1)),
    ("AL", LINK_FIELDS, (3, 2)),
    ("DS", &[], (0, 0)),
    ("BK", &[], (0, 0)),
    ("MD", &[], (0, 0)),
    ("BC", &["chat_extra"], (0, 0)),
    ("BT", &["chat_extra", "chat_event"], (0, 0)),
    (ADD_CHANNEL, &[], (0, 0)),
    ("BF", &[FORM_ID], (1, 1)),
    ("P1", &["plugin_id", "relay_id"], (0, 0)),
    ("P2", &["plugin_id", "relay_id"], (0, 0)),
    (
        "P3",
        &["oneclick_id", "product_id", "plugin_id", "relay_id"],
        (2, 1),
    ),
    ("TN", &["tel_number"], (1, 1)),
    ("MP", &["map_address", "map_coordinates"], (2, 1)),
];

#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub(crate) struct Button {
    pub name: String,
    /// The type's code. It is not stored for a web link, as releases that know no other type
    /// expect.
    #[serde(rename = "type", skip_serializing_if = "is_web_link")]
    pub kind: &'static str,
    #[serde(flatten)]
    link: Link,
}

/// The target of a button or a message, as values by field name.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub(crate) struct Link(BTreeMap<&'static str, String>);

fn is_web_link(kind: &str) -> bool {
    kind == WEB_LINK
}

impl Button {
    pub(crate) fn parse(json: &str) -> Result<Self, ContentError> {
        Self::read(Fields::parse("it".to_owned(), json)?)
    }

    pub(super) fn read(mut fields: Fields<'_>) -> Result<Self, ContentError> {
        let name = fields.required_text("name")?;
        let kind = fields.text("type")?;
        let (kind, names, (choices, needed)) = TYPES
            .into_iter()
            .find(|(known, ..)| known.eq_ignore_ascii_case(kind.as_deref().unwrap_or(WEB_LINK)))
            .ok_or_else(|| {
                ContentError::invalid(format_args!(
                    "a button's type must be one of {}",
                    TYPES.map(|(kind, ..)| kind).join(", ")
                ))
            })?;

        let link = Link::take(&mut fields, names)?;
        let given = names[..choices]
            .iter()
            .filter(|name| link.0.contains_key(*name));
        if given.count() < needed {
            let count = if choices == 1 {
                String::new()
            } else {
                format!("{needed} of ")
            };
            return Err(ContentError::missing(format_args!(
                "a button of type {kind} needs {count}{}",
                names[..choices].join(", ")
            )));
        }

        let expected: Vec<&str> = ["name", "type"].iter().chain(names).copied().collect();
        fields.finish(&expected.join(", "))?;
        Ok(Self { name, kind, link })
    }

    pub(super) fn texts_mut(&mut self) -> impl Iterator<Item = &mut String> {
        [&mut self.name].into_iter().chain(self.link.texts_mut())
    }

    pub(super) fn validate(&self) -> Result<(), ContentError> {
        self.link.validate()?;

        check_chars("a button's name", &self.name, NAME_CHARS_MAX)
    }

    /// Checks that the button has one of the names that Kakao prescribes for its type.
    pub(super) fn require_name(&self, names: &[&str]) -> Result<(), ContentError> {
        if names.contains(&self.name.as_str()) {
            return Ok(());
        }

        let names = names.join(" or ");
        Err(ContentError::invalid(format_args!(
            "a button of type {} must be named {names}",
            self.kind
        )))
    }

    pub(super) fn validate_as_quick_reply(&self) -> Result<(), ContentError> {
        if !QUICK_REPLY_TYPES.contains(&self.kind) {
            return Err(ContentError::invalid(format_args!(
                "alimtalk.quick_replies can only have the types {}",
                QUICK_REPLY_TYPES.join(", ")
            )));
        }

        self.link.validate()?;
        check_chars("a quick reply's name", &self.name, QUICK_REPLY_CHARS_MAX)
    }

    /// The button as JSON. `field_name` returns the vendor's name for each field.
    pub(crate) fn to_json(&self, field_name: fn(&'static str) -> &'static str) -> Value {
        let mut fields = self.link.to_json(field_name);
        fields["name"] = self.name.as_str().into();
        fields["type"] = self.kind.into();
        fields
    }

    pub(crate) fn has(&self, field: &str) -> bool {
        self.link.0.contains_key(field)
    }

    /// The name and the target, or else the type, for a preview.
    pub(super) fn describe(&self) -> String {
        let target = self.link.0.get("url").or(self.link.0.values().next());
        let target = target.map_or(self.kind, String::as_str);
        format!("{}: {}", self.name, target)
    }
}

impl Link {
    pub(crate) fn parse(json: &str) -> Result<Self, ContentError> {
        Self::read(Fields::parse("it".to_owned(), json)?)
    }

    pub(super) fn read(mut fields: Fields<'_>) -> Result<Self, ContentError> {
        let link = Self::take(&mut fields, LINK_FIELDS)?;
        fields.finish(&LINK_FIELDS.join(", "))?;

        if link.0.is_empty() {
            return Err(ContentError::missing("alimtalk.link is empty"));
        }
        Ok(link)
    }

    /// Takes the fields with these names. Blank ones count as absent.
    fn take(fields: &mut Fields<'_>, names: &[&'static str]) -> Result<Self, ContentError> {
        let mut found = BTreeMap::new();
        for name in names {
            let text = match *name {
                FORM_ID => fields
                    .take::<Value>(name, "a number")?
                    .map(|id| id.as_str().map_or_else(|| id.to_string(), str::to_owned)),
                _ => fields.text(name)?,
            };
            if let Some(text) = text
                && !text.trim().is_empty()
            {
                found.insert(*name, text);
            }
        }
        Ok(Self(found))
    }

    pub(super) fn texts_mut(&mut self) -> impl Iterator<Item = &mut String> {
        self.0.values_mut()
    }

    pub(super) fn validate(&self) -> Result<(), ContentError> {
        for (name, text) in &self.0 {
            if *name == FORM_ID && text.parse::<u64>().is_err() {
                return Err(ContentError::invalid(
                    "a button's biz_form_id must be a whole number",
                ));
            }
            if name.starts_with("url") && !is_web_address(text) {
                return Err(ContentError::invalid(format_args!(
                    "a button's {name} must begin with https:// or http://, name a host, and have no spaces"
                )));
            }
            if LINK_FIELDS.contains(name) {
                check_chars(&format!("a button's {name}"), text, URL_CHARS_MAX)?;
            }
        }
        Ok(())
    }

    pub(crate) fn to_json(&self, field_name: fn(&'static str) -> &'static str) -> Value {
        let value = |name, text: &String| match text.parse::<u64>() {
            Ok(id) if name == FORM_ID => Value::from(id),
            _ => text.as_str().into(),
        };
        self.0
            .iter()
            .map(|(name, text)| (field_name(name), value(*name, text)))
            .collect()
    }
}

/// Whether a text is an HTTP or HTTPS URL with a host, which can be in Hangul. The rest is not
/// checked, because browsers encode it.
fn is_web_address(text: &str) -> bool {
    let Some(rest) = text
        .strip_prefix("https://")
        .or_else(|| text.strip_prefix("http://"))
    else {
        return false;
    };
    if text.contains(|letter: char| letter.is_whitespace() || letter.is_control()) {
        return false;
    }

    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    let ascii = authority.replace(
        |letter: char| !letter.is_ascii() && letter.is_alphanumeric(),
        "x",
    );
    let Ok(parsed) = ascii.parse::<Authority>() else {
        return false;
    };

    let host = parsed.host();
    let has_labels = !host
        .strip_suffix('.')
        .unwrap_or(host)
        .split('.')
        .any(str::is_empty);
    let has_valid_end = ascii.ends_with(host) || parsed.port_u16().is_some();
    has_labels && has_valid_end
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_needs_a_host() {
        for url in [
            "https://shop.example",
            "http://가게.한국/주문?no=7#끝",
            "https://u:p@shop.example:8443/{a}",
            "http://[::1]/",
        ] {
            assert!(is_web_address(url), "{url}");
        }
        for url in [
            "https://",
            "https:///order",
            "https://?no=7",
            "https://.example",
            "https://shop..example",
            "https://https://shop.example",
            "https://shop.example:port",
            "https://shop.example/a b",
            "shop.example",
        ] {
            assert!(!is_web_address(url), "{url}");
        }
    }
}

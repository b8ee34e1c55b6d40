//! `[[template]]`, and the keys of `[[destination]]` that apply to neutral payloads.

use std::collections::BTreeMap;

use toml::de::DeValue;

use super::reader::{Section, wrong};
use super::values::{list, text, unless_empty};
use crate::base::text::pattern::captures;
use crate::base::text::{euckr, normalize};
use crate::model::content::advertising::Advertiser;
use crate::model::content::{
    Alimtalk, Audience, Brand, Button, ContentError, Item, Link, Neutral, Template, variables,
};
use crate::model::message::Class;
use crate::model::reason;

/// Maximum length of `default_subject`. It leaves room for `(광고)` within the 40 bytes that every
/// vendor allows.
const DEFAULT_SUBJECT_BYTES_MAX: usize = 34;
const ADVERTISER_BYTES_MAX: usize = 60;

/// How one destination completes neutral payloads.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct ContentSettings {
    /// The subject of an LMS that has none.
    pub default_subject: Option<String>,
    pub advertiser: Option<Advertiser>,
    /// This vendor's codes for the Alimtalk templates that payloads name.
    pub alimtalk_templates: BTreeMap<String, String>,
}

impl ContentSettings {
    pub(crate) fn read(section: &Section<'_>, takes_neutral: bool) -> Self {
        for key in ["default_subject", "advertising", "alimtalk_templates"] {
            if section.has(key) && !takes_neutral {
                section.problem(
                    key,
                    "applies only to neutral payloads; add payload = \"neutral\" or remove it",
                );
            }
        }

        let codes = section.table("alimtalk_templates");
        let default_subject = section.get(
            "default_subject",
            "''",
            unless_empty(korean_line(DEFAULT_SUBJECT_BYTES_MAX)),
        );
        // The table is read even if it is absent, so that its keys are known.
        let advertiser = advertiser(section);

        let mut alimtalk_templates = BTreeMap::new();
        for (name, code) in codes.entries() {
            match word(code) {
                Ok(code) => {
                    alimtalk_templates.insert(name.to_owned(), code);
                }
                Err(what) => codes.problem(name, what),
            }
        }

        Self {
            default_subject,
            advertiser: section.has("advertising").then_some(advertiser),
            alimtalk_templates,
        }
    }
}

fn advertiser(destination: &Section<'_>) -> Advertiser {
    let section = destination.table("advertising");
    for key in ["name", "opt_out_number"] {
        if destination.has("advertising") && !section.has(key) {
            section.missing(key, r#"is missing; for example: advertising = { name = "Shop", opt_out_number = "080-123-4567" }"#);
        }
    }

    let toll_free = text("a toll-free number such as \"080-123-4567\"", |number| {
        captures!(r"^080-?\d{3,4}-?\d{4}$", number).map(|_| number.to_owned())
    });
    Advertiser {
        name: section
            .optional("name", "", korean_line(ADVERTISER_BYTES_MAX))
            .unwrap_or_default(),
        opt_out_number: section
            .optional("opt_out_number", "", toll_free)
            .unwrap_or_default(),
    }
}

pub(crate) fn templates(root: &Section<'_>) -> Vec<Template> {
    let mut templates: Vec<Template> = Vec::new();
    for section in root.tables("template") {
        let template = template(&section);
        let taken = templates.iter().map(|other| &other.name);
        section.check_name_is_free("template", &template.name, taken);
        templates.push(template);
    }
    templates
}

fn template(section: &Section<'_>) -> Template {
    let has_content = ["text", "alimtalk", "brand"]
        .iter()
        .any(|key| section.has(key));
    if !has_content {
        section.missing_like("text", "\"Order #{no} is ready.\"");
    }
    if section.has("alimtalk") && section.has("brand") {
        section.problem(
            "brand",
            "cannot be combined with alimtalk; use two templates",
        );
    }

    let body = section.optional("text", "", with_placeholders);
    let alimtalk_section = section.table("alimtalk");
    let brand_section = section.table("brand");
    let class = section.get(
        "class",
        "'TRANSACTIONAL'",
        text("\"TRANSACTIONAL\" or \"ADVERTISING\"", Class::parse),
    );

    Template {
        name: section.required("name", "\"order_ready\"", word),
        class: if section.has("brand") {
            Class::Advertising
        } else {
            class
        },
        content: Neutral {
            subject: section.get("subject", "''", unless_empty(with_placeholders)),
            alimtalk: section
                .has("alimtalk")
                .then(|| alimtalk(&alimtalk_section, body.as_deref())),
            brand: section
                .has("brand")
                .then(|| brand(&brand_section, body.as_deref())),
            text: body,
            region: None,
        },
    }
}

fn brand(section: &Section<'_>, default_text: Option<&str>) -> Brand {
    let advice = "for example: brand.text = \"#{name}, your coupon has arrived.\"";
    let brand = Brand {
        text: kakao_text(section, default_text, advice),
        template: section.get("template", "''", unless_empty(word)),
        buttons: section.get("buttons", "[]", list(part(Button::parse))),
        audience: section.get(
            "audience",
            "'friends'",
            text(Audience::NAMES, Audience::parse),
        ),
        ..Brand::default()
    };

    if let Err(error) = brand.validate_fixed_parts() {
        let key = if section.has("buttons") {
            "buttons"
        } else {
            "template"
        };
        section.problem(
            key,
            format!("can never be sent: {}", reason::detail(&error.reason)),
        );
    }
    brand
}

fn alimtalk(section: &Section<'_>, default_text: Option<&str>) -> Alimtalk {
    let advice = "write the text that is registered with Kakao";
    let alimtalk = Alimtalk {
        text: kakao_text(section, default_text, advice),
        template: section.required("template", "\"order_1\"", word),
        buttons: section.get("buttons", "[]", list(part(Button::parse))),
        quick_replies: section.get("quick_replies", "[]", list(part(Button::parse))),
        title: section.get("title", "''", unless_empty(with_placeholders)),
        header: section.get("header", "''", unless_empty(with_placeholders)),
        highlight: section.optional("highlight", "", part(Item::parse)),
        items: section.get("items", "[]", list(part(Item::parse))),
        summary: section.optional("summary", "", part(Item::parse)),
        link: section.optional("link", "", part(Link::parse)),
        ..Alimtalk::default()
    };

    if let Err(error) = alimtalk.validate_fixed_parts()
        && section.are_sound(&["text", "title", "header", "highlight", "items", "summary"])
    {
        section.problem(
            "template",
            format!("can never be sent: {}", reason::detail(&error.reason)),
        );
    }
    alimtalk
}

/// The text of a Kakao message, which defaults to that of its template.
fn kakao_text(section: &Section<'_>, default_text: Option<&str>, advice: &str) -> String {
    if default_text.is_none() && !section.has("text") {
        section.missing("text", format!("is missing; {advice}"));
    }

    let own_text = section.optional("text", "the value of text", with_placeholders);
    own_text.unwrap_or_else(|| default_text.unwrap_or_default().to_owned())
}

/// Parses a table of texts, which is read like the same part of a payload.
fn part<T>(
    parse: fn(&str) -> Result<T, ContentError>,
) -> impl Fn(&DeValue<'_>) -> Result<T, String> {
    move |value| {
        let table = value.as_table().ok_or_else(|| {
            wrong(
                value,
                r#"a table such as { name = "Open", url = "https://shop.example/#{no}" }"#,
            )
        })?;

        let mut fields = serde_json::Map::new();
        for (key, field) in table {
            let text = match field.get_ref().as_integer() {
                Some(number) => number.to_string(),
                None => with_placeholders(field.get_ref())?,
            };
            fields.insert(key.get_ref().to_string(), text.into());
        }

        parse(&serde_json::Value::from(fields).to_string())
            .map_err(|error| format!("is invalid: {}", reason::detail(&error.reason)))
    }
}

/// Parses a text that may contain placeholders such as `#{name}`.
fn with_placeholders(value: &DeValue<'_>) -> Result<String, String> {
    let text = value
        .as_str()
        .filter(|text| !text.trim().is_empty())
        .ok_or_else(|| wrong(value, "a text"))?;
    variables::names(text)
        .map_err(|error| format!("is invalid: {}", reason::detail(&error.reason)))?;

    // The file's line endings are no part of the message, and Kakao compares texts exactly.
    Ok(text.replace("\r\n", "\n"))
}

fn word(value: &DeValue<'_>) -> Result<String, String> {
    let is_word = |text: &&str| {
        !text.is_empty() && !text.contains(|c: char| c.is_whitespace() || c.is_control())
    };
    value
        .as_str()
        .filter(is_word)
        .map(normalize::for_unicode)
        .ok_or_else(|| wrong(value, "a name without spaces"))
}

/// Parses one line of at most `bytes_max` bytes that a Korean text message can carry.
fn korean_line(bytes_max: usize) -> impl Fn(&DeValue<'_>) -> Result<String, String> {
    move |value| {
        let line = normalize::for_euc_kr(value.as_str().unwrap_or_default().trim());
        let size = euckr::measure(&line);
        let fits = (1..=bytes_max).contains(&size.bytes)
            && size.unencodable.is_none()
            && !line.contains(char::is_control);

        if !fits {
            let expected = format!("one line of at most {bytes_max} bytes in EUC-KR");
            return Err(wrong(value, &expected));
        }
        Ok(line)
    }
}

//! A KakaoTalk notification, with every part of its template except images. Vendors refuse a
//! message that lacks one of them.

use serde::Serialize;
use serde_json::{Value, json};

use super::button::{Button, Link};
use super::fields::Fields;
use super::variables::{self, Variables};
use super::{ContentError, check_chars, check_size};
use crate::base::text::normalize;

/// Kakao's limits, which apply at every vendor.
const TEXT_CHARS_MAX: usize = 1_300;
const TITLE_CHARS_MAX: usize = 50;
const HEADER_CHARS_MAX: usize = 16;
const BUTTONS_MAX: usize = 5;
const BUTTONS_BESIDE_QUICK_REPLIES_MAX: usize = 2;
const QUICK_REPLIES_MAX: usize = 10;
const ITEMS: std::ops::RangeInclusive<usize> = 2..=10;

/// An Alimtalk with both its finished texts and its variables, because vendors take one or the
/// other.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub(crate) struct Alimtalk {
    /// The code under which the template is registered with the vendor.
    pub template: String,
    pub text: String,
    pub variables: Variables,
    pub buttons: Vec<Button>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub quick_replies: Vec<Button>,
    /// The emphasised title.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub header: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub highlight: Option<Item>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub items: Vec<Item>,
    /// The total below the items.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub summary: Option<Item>,
    /// Where a tap on the message itself leads.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub link: Option<Link>,
    /// The payload's placeholders have been replaced, so any `#{` that is left belongs to a value.
    pub rendered: bool,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub(crate) struct Item {
    pub title: String,
    pub description: String,
}

impl Item {
    pub(crate) fn parse(json: &str) -> Result<Self, ContentError> {
        Self::read(Fields::parse("it".to_owned(), json)?)
    }

    fn read(mut fields: Fields<'_>) -> Result<Self, ContentError> {
        let item = Self {
            title: fields.required_text("title")?,
            description: fields.required_text("description")?,
        };
        fields.finish("title and description")?;
        Ok(item)
    }

    fn validate(
        &self,
        part: &str,
        title_max: usize,
        description_max: usize,
    ) -> Result<(), ContentError> {
        check_chars(&format!("alimtalk.{part}.title"), &self.title, title_max)?;
        check_chars(
            &format!("alimtalk.{part}.description"),
            &self.description,
            description_max,
        )
    }
}

impl Alimtalk {
    pub(super) fn read(mut fields: Fields<'_>) -> Result<Self, ContentError> {
        let alimtalk = Self {
            template: fields.required_text("template")?,
            text: fields.required_text("text")?,
            variables: variables::read(&mut fields)?.unwrap_or_default(),
            buttons: fields.objects("buttons", Button::read)?,
            quick_replies: fields.objects("quick_replies", Button::read)?,
            title: fields.text("title")?,
            header: fields.text("header")?,
            highlight: fields.object("highlight")?.map(Item::read).transpose()?,
            items: fields.objects("items", Item::read)?,
            summary: fields.object("summary")?.map(Item::read).transpose()?,
            link: fields.object("link")?.map(Link::read).transpose()?,
            rendered: fields.take("rendered", "true or false")?.unwrap_or(false),
        };
        fields.finish("template, text, variables, buttons, quick_replies, title, header, highlight, items, summary and link")?;
        Ok(alimtalk)
    }

    /// All texts that can have placeholders.
    fn parts_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let items = self
            .highlight
            .iter_mut()
            .chain(&mut self.items)
            .chain(&mut self.summary);
        let buttons = self.buttons.iter_mut().chain(&mut self.quick_replies);

        [&mut self.text]
            .into_iter()
            .chain(buttons.flat_map(Button::texts_mut))
            .chain(self.title.iter_mut().chain(&mut self.header))
            .chain(items.flat_map(|item| [&mut item.title, &mut item.description]))
            .chain(self.link.iter_mut().flat_map(Link::texts_mut))
    }

    pub(super) fn parts(&self) -> Vec<String> {
        self.clone().parts_mut().map(std::mem::take).collect()
    }

    /// Replaces the placeholders in every part, and keeps the values that were used.
    pub(super) fn fill(&mut self, values: &Variables) -> Result<(), ContentError> {
        let mut used = std::mem::take(&mut self.variables);
        for text in self.parts_mut() {
            // The vendor gets no values that only other texts use.
            for name in variables::names(text)? {
                if let Some(value) = values.get(&name) {
                    used.insert(name, normalize::for_unicode(value));
                }
            }
            *text = normalize::for_unicode(&variables::fill(text, values)?);
        }

        self.variables = used;
        self.rendered = true;
        Ok(())
    }

    pub(super) fn validate(&self) -> Result<(), ContentError> {
        let texts = [
            ("text", Some(&self.text), TEXT_CHARS_MAX),
            ("title", self.title.as_ref(), TITLE_CHARS_MAX),
            ("header", self.header.as_ref(), HEADER_CHARS_MAX),
        ];
        for (part, text, chars_max) in texts {
            let chars = text.map_or(0, |text| text.chars().count());
            check_size(&format!("alimtalk.{part}"), chars, "characters", chars_max)?;
        }

        let buttons_max = if self.quick_replies.is_empty() {
            BUTTONS_MAX
        } else {
            BUTTONS_BESIDE_QUICK_REPLIES_MAX
        };
        check_size("alimtalk", self.buttons.len(), "buttons", buttons_max)?;
        check_size(
            "alimtalk",
            self.quick_replies.len(),
            "quick_replies",
            QUICK_REPLIES_MAX,
        )?;

        let has_list = !self.items.is_empty() || self.summary.is_some();
        if has_list && !ITEMS.contains(&self.items.len()) {
            return Err(ContentError::invalid(format_args!(
                "alimtalk.items needs {} to {} items",
                ITEMS.start(),
                ITEMS.end()
            )));
        }
        if let Some(highlight) = &self.highlight {
            highlight.validate("highlight", 30, 19)?;
        }
        for item in &self.items {
            item.validate("items", 6, 23)?;
        }
        if let Some(summary) = &self.summary {
            summary.validate("summary", 6, 14)?;
        }

        if let Some(link) = &self.link {
            link.validate()?;
        }
        for button in &self.buttons {
            button.validate()?;
        }
        for quick_reply in &self.quick_replies {
            quick_reply.validate_as_quick_reply()?;
        }
        Ok(())
    }

    /// Checks that a template fits the limits if all of its variables are empty. The text and the
    /// buttons are checked with each message instead.
    pub(crate) fn validate_fixed_parts(&self) -> Result<(), ContentError> {
        let mut fixed = Self {
            text: String::new(),
            buttons: Vec::new(),
            quick_replies: Vec::new(),
            link: None,
            ..self.clone()
        };

        for part in fixed.parts_mut() {
            let empty: Variables = variables::names(part)?
                .into_iter()
                .map(|name| (name, String::new()))
                .collect();
            *part = variables::fill(part, &empty).unwrap_or_default();
        }

        fixed.validate()
    }

    /// The items and their summary in Kakao's own shape, which BizPpurio and NHN share.
    pub(crate) fn item_list(&self) -> Option<Value> {
        if self.items.is_empty() {
            return None;
        }

        Some(match &self.summary {
            Some(summary) => json!({"list": self.items, "summary": summary}),
            None => json!({"list": self.items}),
        })
    }

    /// One line for each part besides the text and the buttons, for a preview.
    pub(super) fn other_parts(&self) -> Vec<String> {
        let items = self
            .highlight
            .iter()
            .chain(&self.items)
            .chain(&self.summary);
        let headings = self.title.iter().chain(&self.header).cloned();
        headings
            .chain(items.map(|item| format!("{}: {}", item.title, item.description)))
            .collect()
    }
}

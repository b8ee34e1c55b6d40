//! The vendor-neutral payload: a text message, or an Alimtalk or a brand message with an optional
//! text message as its fallback.

use serde::Serialize;

use super::fields::Fields;
use super::variables::{self, Variables};
use super::{Alimtalk, Brand, ContentError, Limits, MessageType, Number, Sms};
use crate::base::text::normalize;
use crate::model::message::Message;
use crate::model::reason::{self, ReasonCode};
use crate::model::recipient::Region;

/// A neutral payload. It has `text`, one of `alimtalk` and `brand`, or both.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub(crate) struct Neutral {
    /// The text message. With a Kakao message, it is the fallback.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub alimtalk: Option<Alimtalk>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub brand: Option<Brand>,
    /// The region of a recipient without a country code, if it is not Korea. Rendering copies it
    /// from the settings.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub region: Option<String>,
}

/// Whether a payload has the neutral shape, valid or not. This includes a reference to a template.
pub(crate) fn is_neutral(payload: &str) -> bool {
    neutral_fields(payload).is_some()
}

/// The channels of a rendered neutral payload, by the names that opt-outs use.
pub(crate) fn channels(message: &Message) -> Option<Vec<&'static str>> {
    let content = Neutral::of(message).ok()??;
    let channels = [
        content.alimtalk.map(|_| "at"),
        content.brand.map(|_| "ut"),
        content.text.map(|_| "sms"),
    ];
    Some(channels.into_iter().flatten().collect())
}

/// The region in which the adapter reads the recipient, if a rendered payload names one.
pub(crate) fn region(payload: &str) -> Option<Region> {
    if !payload.contains("\"region\"") {
        return None;
    }

    let mut fields = neutral_fields(payload)?;
    fields.text("region").ok()??.parse().ok()
}

/// The fields of a payload, if it has the neutral shape.
pub(super) fn neutral_fields(payload: &str) -> Option<Fields<'_>> {
    let fields = Fields::parse("payload".to_owned(), payload).ok()?;
    let has_any = |keys: &[&str]| keys.iter().any(|key| fields.has(key));

    let has_content = has_any(&["text", "alimtalk", "template"]) || has_brand(&fields);
    let is_vendor_format = has_any(&["type", "content"]);
    (has_content && !is_vendor_format).then_some(fields)
}

/// Whether `brand` is an object. In an application's own format, it is usually a name.
///
/// Any object counts, so that an invalid brand message is refused instead of being passed on. The
/// test in `src/model/recipient/payload.rs` is stricter, and explains the difference.
fn has_brand(fields: &Fields<'_>) -> bool {
    fields
        .remaining()
        .any(|(key, json)| key == "brand" && json.starts_with('{'))
}

/// Whether a payload is neutral and has a brand part, valid or not.
pub(crate) fn is_brand(payload: &str) -> bool {
    neutral_fields(payload).is_some_and(|fields| has_brand(&fields))
}

impl Neutral {
    /// The finished content of a message, or `None` if its payload is vendor-specific. Fails for an
    /// unrendered template.
    pub(crate) fn of(message: &Message) -> Result<Option<Self>, ContentError> {
        neutral_fields(&message.payload)
            .map(|fields| Self::read(fields, None))
            .transpose()
    }

    /// Like [`Neutral::of`], for a vendor that has no payload format of its own.
    pub(crate) fn required(message: &Message) -> Result<Self, ContentError> {
        Self::of(message)?.ok_or_else(|| {
            ContentError::invalid(
                r#"this destination takes only neutral payloads, such as {"text": "Hello"}"#,
            )
        })
    }

    pub(crate) fn recipient(&self, message: &Message) -> Result<Number, ContentError> {
        let region = self.region.as_deref().map_or(Ok(Region::KOREA), str::parse);
        let region =
            region.map_err(|why| ContentError::invalid(format_args!("payload.region {why}")))?;
        Number::parse(&message.recipient, region)
    }

    /// The text as an SMS or LMS. `None` for a Kakao message without a fallback.
    pub(crate) fn sms(&self, to: &Number, limits: &Limits) -> Result<Option<Sms>, ContentError> {
        let Some(text) = &self.text else {
            return Ok(None);
        };
        match Sms::new(text, self.subject.as_deref(), to, limits) {
            Err(error)
                if error.code == ReasonCode::InvalidCharacter && self.kakao_type().is_some() =>
            {
                let detail = format!(
                    "the fallback text cannot be sent: {}. Remove that character, or omit the outer \
                     text to send the Kakao message without a fallback",
                    reason::detail(&error.reason)
                );
                Err(ContentError::new(error.code, detail))
            }
            sms => sms.map(Some),
        }
    }

    /// The channel that comes before `text`, if any.
    pub(crate) fn kakao_type(&self) -> Option<MessageType> {
        match (&self.alimtalk, &self.brand) {
            (Some(_), _) => Some(MessageType::Alimtalk),
            (None, Some(_)) => Some(MessageType::Brand),
            (None, None) => None,
        }
    }

    pub(super) fn texts(&self) -> impl Iterator<Item = &str> {
        let alimtalk = self.alimtalk.iter().map(|alimtalk| &alimtalk.text);
        self.subject
            .iter()
            .chain(&self.text)
            .chain(alimtalk)
            .map(String::as_str)
    }

    /// `default` stands in for missing `variables`. With `None`, the texts are then finished, and any
    /// `#{` in them is a part of a value.
    pub(super) fn read(
        mut fields: Fields<'_>,
        default: Option<Variables>,
    ) -> Result<Self, ContentError> {
        if fields.text("template")?.is_some() {
            return Err(ContentError::invalid(
                "the template has not been rendered; release the message to render it",
            ));
        }

        let mut values = variables::read(&mut fields)?;
        let mut neutral = Self {
            text: fields.text("text")?,
            subject: fields.text("subject")?,
            alimtalk: fields.object("alimtalk")?.map(Alimtalk::read).transpose()?,
            brand: fields.object("brand")?.map(Brand::read).transpose()?,
            region: fields.text("region")?,
        };
        fields.finish("text, subject, alimtalk, brand, region, template and variables")?;

        if let Some(alimtalk) = &neutral.alimtalk
            && !alimtalk.rendered
        {
            values
                .get_or_insert_default()
                .extend(alimtalk.variables.clone());
        }
        if let Some(brand) = &neutral.brand
            && !brand.rendered
        {
            values
                .get_or_insert_default()
                .extend(brand.variables.clone());
        }
        let is_finished = neutral.kakao_type().is_some() && values.is_none();
        if let Some(values) = &values.or(default.filter(|_| !is_finished)) {
            neutral.fill(values)?;
        }

        neutral.validated()
    }

    /// A payload that renders as this finished content. A `#{` that came with a value is written so
    /// that it is not taken for a placeholder.
    pub(crate) fn into_payload(mut self) -> String {
        #[derive(Serialize)]
        struct Payload {
            #[serde(flatten)]
            content: Neutral,
            #[serde(skip_serializing_if = "Variables::is_empty")]
            variables: Variables,
        }

        let mut variables = Variables::new();
        // A Kakao message records that it is finished.
        if self.kakao_type().is_none() {
            for text in self.text.iter_mut().chain(&mut self.subject) {
                if text.contains("#{") {
                    *text = text.replace("#{", "#{hash}{");
                    variables.insert("hash".into(), "#".into());
                }
            }
        }

        let payload = Payload {
            content: self,
            variables,
        };
        serde_json::to_string(&payload).expect("the content consists of strings")
    }

    pub(super) fn fill(&mut self, values: &Variables) -> Result<(), ContentError> {
        for text in self.text.iter_mut().chain(&mut self.subject) {
            *text = variables::fill(text, values)?;
        }
        if let Some(brand) = &mut self.brand {
            brand.fill(values)?;
        }
        if let Some(alimtalk) = &mut self.alimtalk {
            alimtalk.fill(values)?;
        }
        Ok(())
    }

    /// Drops a blank text or subject, and checks what is left.
    pub(super) fn validated(mut self) -> Result<Self, ContentError> {
        self.text.take_if(|text| is_blank(text));
        self.subject.take_if(|subject| is_blank(subject));

        match (&self.alimtalk, &self.brand) {
            (Some(_), Some(_)) => {
                return Err(ContentError::invalid(
                    "a message takes alimtalk or brand, not both",
                ));
            }
            (Some(alimtalk), None) => alimtalk.validate()?,
            (None, Some(brand)) => brand.validate()?,
            (None, None) if self.text.is_none() => {
                return Err(ContentError::missing("the text is empty"));
            }
            (None, None) => {}
        }
        Ok(self)
    }
}

fn is_blank(text: &str) -> bool {
    !text.contains(char::is_alphanumeric) && normalize::for_euc_kr(text).trim().is_empty()
}

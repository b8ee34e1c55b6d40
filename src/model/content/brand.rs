//! A Kakao brand message of text and buttons, free or from a registered template. It is always
//! advertising, which Kakao marks itself.

use serde::Serialize;

use super::button::{ADD_CHANNEL, Button};
use super::fields::Fields;
use super::variables::{self, Variables};
use super::{ContentError, check_chars, check_size};
use crate::base::named::named_enum;
use crate::base::text::normalize;

/// Kakao's limits, from BIZAPI v3.11.1.
const TEXT_CHARS_MAX: usize = 1_300;
const LINE_BREAKS_MAX: usize = 99;
const TEMPLATE_CHARS_MAX: usize = 64;
const BUTTONS_MAX: usize = 5;
const BUTTON_CHARS_MAX: usize = 14;
const BUTTON_TYPES: [&str; 8] = ["WL", "AL", "BK", "MD", "BC", "BT", "BF", ADD_CHANNEL];
const ADD_CHANNEL_NAME: &str = "채널 추가";
const FORM_BUTTON_NAMES: [&str; 3] = ["톡에서 예약하기", "톡에서 설문하기", "톡에서 응모하기"];

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub(crate) struct Brand {
    pub text: String,
    /// The code under which the template is registered with the vendor. `None` for a free text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub template: Option<String>,
    /// Values that are still to be filled in.
    #[serde(skip)]
    pub variables: Variables,
    pub buttons: Vec<Button>,
    pub audience: Audience,
    /// The payload's placeholders have been replaced, so any `#{` that is left belongs to a value.
    pub rendered: bool,
}

named_enum! {
    /// The customers to whom Kakao delivers a brand message. *Consenting* customers have agreed to
    /// the sender's advertising.
    #[derive(Default)]
    Audience {
        /// The friends of the sender's Kakao channel.
        #[default]
        Friends = "friends",
        Consenting = "consenting",
        ConsentingFriends = "consenting_friends",
        ConsentingNonFriends = "consenting_non_friends",
    }
}

impl Audience {
    pub(crate) const NAMES: &str =
        r#""friends", "consenting", "consenting_friends" or "consenting_non_friends""#;
}

impl Brand {
    pub(super) fn read(mut fields: Fields<'_>) -> Result<Self, ContentError> {
        let audience = match fields.text("audience")? {
            None => Audience::default(),
            Some(name) => Audience::parse(&name).ok_or_else(|| {
                ContentError::invalid(format_args!("brand.audience must be {}", Audience::NAMES))
            })?,
        };

        let brand = Self {
            text: fields.required_text("text")?,
            template: fields
                .text("template")?
                .filter(|code| !code.trim().is_empty()),
            variables: variables::read(&mut fields)?.unwrap_or_default(),
            buttons: fields.objects("buttons", Button::read)?,
            audience,
            rendered: fields.take("rendered", "true or false")?.unwrap_or(false),
        };
        fields.finish("text, template, variables, buttons and audience. Pictures and carousels need the vendor's own format")?;
        Ok(brand)
    }

    /// All texts that can have placeholders.
    fn parts_mut(&mut self) -> impl Iterator<Item = &mut String> {
        [&mut self.text]
            .into_iter()
            .chain(self.buttons.iter_mut().flat_map(Button::texts_mut))
    }

    pub(super) fn parts(&self) -> Vec<String> {
        self.clone().parts_mut().map(std::mem::take).collect()
    }

    pub(super) fn fill(&mut self, values: &Variables) -> Result<(), ContentError> {
        for text in self.parts_mut() {
            *text = normalize::for_unicode(&variables::fill(text, values)?);
        }
        self.variables.clear();
        self.rendered = true;
        Ok(())
    }

    pub(super) fn validate(&self) -> Result<(), ContentError> {
        self.validate_fixed_parts()?;

        if self.text.trim().is_empty() {
            return Err(ContentError::missing("brand.text is empty"));
        }
        check_chars("brand.text", &self.text, TEXT_CHARS_MAX)?;
        let line_breaks = self.text.matches('\n').count();
        check_size("brand.text", line_breaks, "line breaks", LINE_BREAKS_MAX)?;

        for button in &self.buttons {
            check_chars("a button's name", &button.name, BUTTON_CHARS_MAX)?;
            button.validate()?;
            match button.kind {
                ADD_CHANNEL => button.require_name(&[ADD_CHANNEL_NAME])?,
                "BF" => button.require_name(&FORM_BUTTON_NAMES)?,
                _ => {}
            }
        }
        Ok(())
    }

    /// Checks the rules that no variable affects.
    pub(crate) fn validate_fixed_parts(&self) -> Result<(), ContentError> {
        let code = self.template.as_deref().unwrap_or_default();
        check_chars("brand.template", code, TEMPLATE_CHARS_MAX)?;
        check_size("brand", self.buttons.len(), "buttons", BUTTONS_MAX)?;

        let is_for_friends = matches!(
            self.audience,
            Audience::Friends | Audience::ConsentingFriends
        );
        for (position, button) in self.buttons.iter().enumerate() {
            if !BUTTON_TYPES.contains(&button.kind) || button.has("target") {
                let types = BUTTON_TYPES.join(", ");
                return Err(ContentError::invalid(format_args!(
                    "brand.buttons can only have the types {types}, and no target"
                )));
            }
            if button.kind == ADD_CHANNEL && (position > 0 || is_for_friends) {
                return Err(ContentError::invalid(
                    "a button of type AC must come first, and needs an audience that includes non-friends",
                ));
            }
        }
        Ok(())
    }
}

//! Whether a list is a notice or advertising. A person must choose, unless the text is marked or an
//! earlier list has had it: a discount that goes as a notice reaches the customers who have refused
//! advertising.

use minijinja::context;
use minijinja::value::Value;

use crate::lists::{ListOptions, Survey};
use crate::model::content::advertising;
use crate::model::message::Class;
use crate::operations::Refusal;
use crate::web::page::Visit;

/// The values of the field `class`.
pub(super) const ADVERTISING: &str = "advertising";
const NOTICE: &str = "notice";

const MARK: &str = "(광고)";

fn without_spaces(text: &str) -> String {
    text.split_whitespace().collect()
}

impl Visit<'_> {
    /// Gives the form the chosen class, or else the one that needs no choice.
    pub(super) fn classify(&self, form: &mut ListOptions) -> Result<(), Refusal> {
        match self.field("class") {
            Some(ADVERTISING) => form.advertising = true,
            Some(_) => form.notice = true,
            None if self.is_plainly_advertising(form)? => form.advertising = true,
            None => form.notice = Survey::was_notice(self.operator, form)?,
        }
        Ok(())
    }

    /// The values of `class.html`. `known` are the options of the list, if it exists.
    pub(super) fn class_question(
        &self,
        form: &ListOptions,
        known: Option<&ListOptions>,
    ) -> Result<Value, Refusal> {
        // A list of advertising stays one.
        let is_fixed = known.is_some_and(|known| known.advertising);
        let is_notice = self.field("class") == Some(NOTICE) && self.chosen_start().is_none();
        let chosen = if is_fixed || form.advertising {
            Some(ADVERTISING)
        } else if is_notice {
            Some(NOTICE)
        } else {
            self.is_plainly_advertising(form)?.then_some(ADVERTISING)
        };

        let earlier = Survey::advertisements(self.operator)?;
        let texts = Vec::from_iter(earlier.iter().map(|(_, text)| without_spaces(text)));
        // The script selects such a notice, because only it can undo that when the text is rewritten.
        let was_notice = Survey::was_notice(self.operator, form)?;
        Ok(context! { chosen, is_fixed, was_notice, mark => MARK, texts => texts.join(" ") })
    }

    /// Whether the class needs no choice, because the text is marked or was advertising before.
    fn is_plainly_advertising(&self, form: &ListOptions) -> Result<bool, Refusal> {
        let mut templates = self.operator.settings.templates.iter();
        let template = templates.find(|template| Some(&template.name) == form.template.as_ref());
        let is_marked =
            |text: &String| without_spaces(text).contains(MARK) || advertising::is_marked(text);

        Ok(template.is_some_and(|one| one.class == Class::Advertising)
            || form.text.as_ref().is_some_and(is_marked)
            || self.advertised_by(form)?.is_some())
    }

    /// The latest list that has had the form's text as advertising.
    pub(super) fn advertised_by(&self, form: &ListOptions) -> Result<Option<String>, Refusal> {
        let Some(text) = form.text.as_deref().map(without_spaces) else {
            return Ok(None);
        };

        let mut earlier = Survey::advertisements(self.operator)?.into_iter();
        let same = earlier.find(|(_, theirs)| without_spaces(theirs) == text);
        Ok(same.map(|(name, _)| name))
    }
}

//! The form for one message, its preview and the confirmation. It needs the right to send to a
//! list.

use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::Answer;

use crate::lists::{ListError, SingleMessage};
use crate::model::fingerprint;
use crate::operations::Refusal;
use crate::web::page::{Visit, as_refused, redirect, url_encode};

/// The prefix of a variable's name in the name of its field.
const VALUE: &str = "value:";

impl Visit<'_> {
    pub(in crate::web::page) fn ask_for_message(&self) -> Result<Answer, Refusal> {
        self.require_lists()?;

        let form = SingleMessage {
            form_id: fingerprint::random::<16>(),
            ..self.single_message()
        };
        Ok(self.message_form(&form, context! {}))
    }

    pub(in crate::web::page) fn send_message(&self) -> Result<Answer, Refusal> {
        self.require_lists()?;
        if let Some(key) = self.field("listed") {
            return match self.listed_message(key)? {
                Some(form) => Ok(self.message_form(&form, context! {})),
                None => self.nothing(),
            };
        }

        let message = self.single_message();
        if message.form_id.is_empty() {
            return self.ask_for_message();
        }
        if self.field("edit").is_some() {
            return Ok(self.message_form(&message, context! {}));
        }

        let open = |id: String| redirect(&format!("/message?id={}", url_encode(&id)));
        let confirmation = self.field("confirm");
        let answer = match confirmation {
            Some(code) => message.send(self.operator, code, &self.login.who).map(open),
            None => self.preview_message(&message),
        };

        // An error advises a change of the form, which would repeat the message under a new key.
        if answer.is_err()
            && let Some(id) = message.queued_id(self.operator, confirmation)?
        {
            return Ok(open(id));
        }

        Ok(answer.unwrap_or_else(|error| {
            let (kind, error) = self.list_error(error);
            as_refused(kind, self.message_form(&message, context! { error }))
        }))
    }

    fn preview_message(&self, message: &SingleMessage) -> Result<Answer, ListError> {
        let preview = message.preview(self.operator)?;
        let warnings = preview.warnings.iter().map(|warning| self.remark(warning));

        let values = context! {
            queued => message.queued_id(self.operator, None)?,
            time => preview.time_ms.map(|time_ms| self.full_time(time_ms)),
            warnings => Vec::from_iter(warnings),
            stopped => self.words.all_stopped(&self.overview),
            preview => Serde(&preview),
            form => Serde(message),
        };
        Ok(self.render("lists/compose_preview.html", values))
    }

    fn single_message(&self) -> SingleMessage {
        let field = |name: &str| self.field(name).map(str::to_owned);
        let values = self
            .fields
            .iter()
            .filter_map(|(name, _)| Some((name.strip_prefix(VALUE)?.to_owned(), field(name)?)));

        SingleMessage {
            form_id: field("form_id").unwrap_or_default(),
            number: field("number").unwrap_or_default(),
            template: field("template"),
            text: field("text"),
            values: values.collect(),
            at: field("at"),
            advertising: field("advertising").is_some(),
            destination: field("destination"),
        }
    }

    fn message_form(&self, form: &SingleMessage, findings: Value) -> Answer {
        let variables = form.variables(self.operator);
        let offers = self.offers(SingleMessage::KIND);
        let values = context! { form => Serde(form), variables, offers, ..findings };
        self.render("lists/compose.html", values)
    }
}

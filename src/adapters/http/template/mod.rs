//! A destination's `body` template, which renders a message as a request body.
//!
//! Message data can never change the structure of the body. Errors never quote a value.

mod escaping;
mod filters;
mod variables;

use std::fmt;

use minijinja::{AutoEscape, Environment, Error, ErrorKind, UndefinedBehavior};

pub use self::escaping::{ENCODED, Escaping};
use self::escaping::{MARKS, insert, walk};
use self::filters::BadInput;
pub(crate) use self::variables::{Scope, Variables};
use crate::base::json::place;
use crate::base::text::pattern::is_match;
use crate::model::reason::ReasonCode;

/// Why a message cannot be rendered.
pub(crate) struct RenderError {
    pub code: ReasonCode,
    pub detail: String,
}

impl RenderError {
    fn payload(detail: String) -> Self {
        Self {
            code: ReasonCode::InvalidPayload,
            detail,
        }
    }
}

/// A compiled template.
#[derive(Clone)]
pub struct Template {
    environment: Environment<'static>,
    escaping: Escaping,
    /// Whether it may have a filter that reads a phone number.
    pub(crate) reads_numbers: bool,
}

impl PartialEq for Template {
    fn eq(&self, other: &Self) -> bool {
        format!("{self:?}") == format!("{other:?}")
    }
}

// Part of the stored account hash, so the format must not change.
impl fmt::Debug for Template {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let template = self.environment.get_template("body");
        write!(
            f,
            "{:?} {:?}",
            self.escaping,
            template.map(|template| template.source().to_owned()).ok()
        )
    }
}

impl Template {
    /// Compiles a template that may use the variables of `scope`, and tries it on a sample message.
    pub(crate) fn compile_in(
        source: &str,
        escaping: Escaping,
        scope: Scope<'_>,
    ) -> Result<Self, String> {
        if source.contains(MARKS) {
            return Err("contains a control character".to_owned());
        }

        let mut environment = Environment::empty();
        environment.set_undefined_behavior(UndefinedBehavior::Strict);
        // The formatter does the escaping. This only makes the engine treat `set` blocks as already
        // escaped.
        environment.set_auto_escape_callback(|_| AutoEscape::Custom("row".into()));
        environment.set_formatter(move |output, _, value| insert(output, value, escaping));
        filters::add_all(&mut environment, escaping);

        environment
            .add_template_owned("body", source.to_owned())
            .map_err(|error| {
                format!(
                    "is not a valid template: {}",
                    without_values(&error, source)
                )
            })?;

        let reads_numbers = is_match!(
            r"(\||filter)\s*(e164|national|country_code|without_country)\b",
            source
        );
        let template = Self {
            environment,
            escaping,
            reads_numbers,
        };
        template.try_out(source, scope)?;
        Ok(template)
    }

    /// Renders a sample message. Only errors that are independent of the payload count: a real
    /// payload may take another branch, or have a number where the sample has a string.
    fn try_out(&self, source: &str, scope: Scope<'_>) -> Result<(), String> {
        let template = self
            .environment
            .get_template("body")
            .map_err(|error| without_values(&error, source))?;
        let sample = scope.sample(&template.undeclared_variables(true))?;

        let fails_for_any_message = |error: &Error| {
            matches!(
                error.kind(),
                ErrorKind::TemplateNotFound
                    | ErrorKind::UnknownFilter
                    | ErrorKind::UnknownFunction
                    | ErrorKind::UnknownMethod
                    | ErrorKind::UnknownTest
            )
        };
        match template.render(sample) {
            Err(error) if fails_for_any_message(&error) => Err(format!(
                "cannot be rendered for any message: {}",
                without_values(&error, source)
            )),
            Ok(body) if !source.contains("{%") => self.finish(&body).map(drop),
            _ => Ok(()),
        }
    }

    /// Renders the body for a message.
    pub(crate) fn fill(&self, variables: &Variables<'_>) -> Result<Vec<u8>, RenderError> {
        let context = variables.context().map_err(RenderError::payload)?;
        let template = self
            .environment
            .get_template("body")
            .expect("`compile` has added it");

        let body = template.render(context).map_err(|error| RenderError {
            code: BadInput::behind(&error).map_or(ReasonCode::InvalidPayload, BadInput::code),
            detail: format!(
                "the body template cannot be rendered: {}",
                without_values(&error, template.source())
            ),
        })?;
        self.finish(&body)
            .map_err(|what| RenderError::payload(format!("the body template {what}")))
    }

    /// Completes a rendered body. In JSON, that resolves the marks of `escaping.rs` and validates
    /// the result.
    fn finish(&self, body: &str) -> Result<Vec<u8>, String> {
        if self.escaping != Escaping::Json {
            return Ok(body.as_bytes().to_vec());
        }

        let body = walk(body)?;
        match serde_json::from_str::<serde::de::IgnoredAny>(&body) {
            Ok(_) => Ok(body.into_bytes()),
            Err(error) => Err(format!("does not produce valid JSON: {}", place(&error))),
        }
    }
}

/// Describes the error and its position. The library's own text could quote a value.
fn without_values(error: &Error, source: &str) -> String {
    let what = match error.kind() {
        ErrorKind::UndefinedError => "a field is missing".to_owned(),
        ErrorKind::BadSerialization => "a value is not allowed at this position".to_owned(),
        kind => BadInput::behind(error).map_or_else(|| kind.to_string(), |input| input.to_string()),
    };
    let place = error
        .range()
        .and_then(|range| source.get(..range.end))
        .and_then(|before| {
            let tag = before.rfind("{{").max(before.rfind("{%"))?;
            Some(before[tag + 2..].trim_start_matches(['-', ' ']))
        });

    match (place, error.line()) {
        (Some(place), Some(line)) => format!("{what}: {place} (line {line})"),
        (None, Some(line)) => format!("{what} (line {line})"),
        _ => what,
    }
}

#[cfg(test)]
mod tests;

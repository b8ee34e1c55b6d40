//! The templates that render a message as a request: its body, its URL and its headers.
//!
//! Message data can never change the structure of the request. Errors never quote a value.

mod escaping;
mod filters;
pub(super) mod url;
mod variables;

use std::collections::{BTreeMap, HashSet};
use std::fmt;

use minijinja::{AutoEscape, Environment, Error, ErrorKind, UndefinedBehavior, Value};

pub(crate) use self::escaping::Target;
pub use self::escaping::{ENCODED, Escaping};
use self::escaping::{MARKS, insert, walk};
use self::filters::BadInput;
pub(crate) use self::variables::{Input, Scope, Variables};
use crate::base::json::place;
use crate::base::text::pattern::is_match;
use crate::model::reason::ReasonCode;
use crate::settings::secret::Secret;

/// The name of a template in its own environment.
const NAME: &str = "body";
const EVERYDAY_WORDS: [&str; 3] = ["kind", "class", "priority"];
const HEADER_BYTES_MAX: usize = 4_096;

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

/// What the text of `url` or of a header turns out to be. Such texts were once always literal, and
/// some vendors have templates of their own.
pub(crate) enum Recognised {
    Plain,
    /// It has braces, but they are sent literally, for this reason.
    Literal(String),
    Template(Box<Template>),
}

/// A compiled template.
#[derive(Clone)]
pub struct Template {
    environment: Environment<'static>,
    target: Target,
    source: String,
    /// The variables that it uses, without their fields.
    variables: HashSet<String>,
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
        match self.target {
            Target::Body(escaping) => write!(f, "{escaping:?} {:?}", Some(&self.source)),
            target => write!(f, "{target:?} {:?}", self.source),
        }
    }
}

impl Template {
    /// Compiles a template that may use the variables of `scope`, and tries it on a sample message.
    pub(crate) fn compile_in(
        source: &str,
        target: Target,
        scope: Scope<'_>,
    ) -> Result<Self, String> {
        let template = Self::parse(source, target)?;
        template.try_out(scope)?;
        Ok(template)
    }

    /// Compiles a text if it parses, and uses one of our variables.
    pub(crate) fn recognise(
        source: &str,
        target: Target,
        scope: Scope<'_>,
    ) -> Result<Recognised, String> {
        if !source.contains("{{") && !source.contains("{%") {
            return Ok(Recognised::Plain);
        }

        let template = match Self::parse(source, target) {
            Ok(template) if template.variables.is_empty() => {
                return Ok(Recognised::Literal("uses no variable".into()));
            }
            Ok(template) => template,
            Err(why) => return Ok(Recognised::Literal(why)),
        };

        // Beside an unknown name, an everyday word is more likely a part of the vendor's own template.
        let names = || template.variables.iter().map(String::as_str);
        let is_clearly_ours =
            names().any(|name| scope.check_name(name).is_ok() && !EVERYDAY_WORDS.contains(&name));
        let unknown = names()
            .filter_map(|name| scope.check_name(name).err())
            .min();
        if let Some(why) = unknown.filter(|_| !is_clearly_ours) {
            return Ok(Recognised::Literal(why));
        }

        template.try_out(scope)?;
        Ok(Recognised::Template(Box::new(template)))
    }

    fn parse(source: &str, target: Target) -> Result<Self, String> {
        if source.contains(MARKS) {
            return Err("contains a control character".to_owned());
        }

        let mut environment = Environment::empty();
        environment.set_undefined_behavior(UndefinedBehavior::Strict);
        // The formatter does the escaping. This only makes the engine treat `set` blocks as already
        // escaped.
        environment.set_auto_escape_callback(|_| AutoEscape::Custom("row".into()));
        environment.set_formatter(move |output, _, value| insert(output, value, target));
        filters::add_all(&mut environment, target);

        environment
            .add_template_owned(NAME, source.to_owned())
            .map_err(|error| {
                format!(
                    "is not a valid template: {}",
                    without_values(&error, source)
                )
            })?;

        let mut template = Self {
            environment,
            target,
            source: source.to_owned(),
            variables: HashSet::new(),
            reads_numbers: is_match!(
                r"(\||filter)\s*(e164|national|country_code|without_country)\b",
                source
            ),
        };
        template.variables = template.compiled().undeclared_variables(false);
        Ok(template)
    }

    fn compiled(&self) -> minijinja::Template<'_, '_> {
        let compiled = self.environment.get_template(NAME);
        compiled.expect("`parse` has added it")
    }

    pub(crate) fn source(&self) -> &str {
        &self.source
    }

    pub(crate) fn target(&self) -> Target {
        self.target
    }

    /// Whether it uses anything but secrets.
    pub(crate) fn needs_message(&self) -> bool {
        self.variables.iter().any(|name| name != "secrets")
    }

    pub(crate) fn has_secrets(&self) -> bool {
        self.variables.contains("secrets")
    }

    /// Whether it names this secret.
    pub(crate) fn uses_secret(&self, name: &str) -> bool {
        let paths = self.compiled().undeclared_variables(true);
        paths.contains(&format!("secrets.{name}"))
    }

    /// Renders a sample message. Only errors that are independent of the payload count: a real
    /// payload may take another branch, or have a number where the sample has a string.
    fn try_out(&self, scope: Scope<'_>) -> Result<(), String> {
        let template = self.compiled();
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
                without_values(&error, &self.source)
            )),
            Ok(marked) if !self.source.contains("{%") => match self.finish(marked) {
                // The sample's own values are harmless.
                Err(what) if self.has_secrets() && !matches!(self.target, Target::Body(_)) => {
                    Err(format!("{what}. The cause may be in one of its secrets"))
                }
                finished => finished.map(drop),
            },
            _ => Ok(()),
        }
    }

    /// Renders it for a message.
    pub(crate) fn fill(&self, variables: &Variables<'_>) -> Result<String, RenderError> {
        self.complete(self.marked(variables)?)
    }

    /// Renders a template that needs no message.
    pub(crate) fn fill_secrets(
        &self,
        secrets: &BTreeMap<String, Secret>,
    ) -> Result<String, RenderError> {
        self.complete(self.evaluate(variables::only_secrets(secrets))?)
    }

    /// Renders it for a message, but leaves the marks around each value, and checks nothing.
    pub(super) fn marked(&self, variables: &Variables<'_>) -> Result<String, RenderError> {
        let reads_payload = match self.target {
            Target::Body(_) => !self.source.is_empty(),
            Target::Url | Target::Header => self.variables.contains("payload"),
        };
        let context = variables.context(reads_payload);
        self.evaluate(context.map_err(RenderError::payload)?)
    }

    fn evaluate(&self, context: Value) -> Result<String, RenderError> {
        let rendered = self.compiled().render(context);
        rendered.map_err(|error| RenderError {
            code: BadInput::behind(&error).map_or(ReasonCode::InvalidPayload, BadInput::code),
            detail: format!(
                "{} cannot be rendered: {}",
                self.label(),
                without_values(&error, &self.source)
            ),
        })
    }

    fn complete(&self, marked: String) -> Result<String, RenderError> {
        self.finish(marked)
            .map_err(|what| RenderError::payload(format!("{} {what}", self.label())))
    }

    fn label(&self) -> &'static str {
        match self.target {
            Target::Body(_) => "the body template",
            Target::Url => "the template of `url`",
            Target::Header => "the template of a header",
        }
    }

    /// Resolves the marks of `escaping.rs`, and validates the result.
    fn finish(&self, marked: String) -> Result<String, String> {
        match self.target {
            Target::Body(Escaping::Json) if !self.source.is_empty() => {
                let body = walk(&marked)?;
                match serde_json::from_str::<serde::de::IgnoredAny>(&body) {
                    Ok(_) => Ok(body),
                    Err(error) => Err(format!("does not produce valid JSON: {}", place(&error))),
                }
            }
            Target::Body(_) => Ok(marked),
            Target::Url => url::finish(&marked),
            Target::Header => check_header(&marked).map(|()| marked),
        }
    }
}

/// Refuses a header that would not arrive as it is.
fn check_header(value: &str) -> Result<(), String> {
    if !value.bytes().all(|byte| matches!(byte, b' '..=b'~')) {
        return Err("produces a character that is not printable ASCII".into());
    }
    if value.trim() != value {
        return Err("produces a space at its start or end".into());
    }
    if value.len() > HEADER_BYTES_MAX {
        return Err(format!("produces more than {HEADER_BYTES_MAX} bytes"));
    }
    Ok(())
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

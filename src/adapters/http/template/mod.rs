//! The templates that render a message as a request: its body, its URL and its headers.
//!
//! The rule is that **the vendor's parser reads back exactly the value, or the message is refused.**
//! Errors never quote a value. Where the parser cannot be known, `warnings/` has a warning.
//!
//! 1. `rewrite.rs` adapts the source, and `trial.rs` checks it while the settings are read.
//! 2. The engine renders it. `values.rs` writes each value between the marks of `marks.rs`.
//! 3. `json.rs`, `xml.rs`, `multipart.rs` or `url.rs` escapes each value for its position.
//!
//! `filters/table.rs` has each filter, and `usage.rs` finds those that a template applies.

mod escaping;
mod filters;
pub(super) mod identity;
mod json;
mod marks;
mod multipart;
mod observer;
mod own_text;
mod payload;
mod refusal;
mod rewrite;
mod stand_ins;
mod syntax;
mod trial;
pub(super) mod url;
mod usage;
mod values;
mod variables;
pub(super) mod warnings;
mod wrong_dates;
mod xml;

use std::collections::BTreeSet;
use std::fmt;

use minijinja::value::Rest;
use minijinja::{
    AutoEscape, Environment, Error, ErrorKind, HtmlEscape, State, UndefinedBehavior, Value,
};

pub(crate) use self::escaping::{Target, percent_encoded};
use self::filters::Setup;
use self::marks::{Kind, MARKS};
use self::multipart::Parts;
pub(crate) use self::observer::Observer;
use self::own_text::OwnText;
use self::refusal::BadInput;
use self::rewrite::Edits;
pub(crate) use self::stand_ins::{SECRET, TOKEN};
use self::syntax::Tree;
use self::variables::GENERAL;
pub(crate) use self::variables::{Attempt, General, Input, Scope, Variables};
use crate::model::reason::ReasonCode;

/// The name of a template in its own environment.
const NAME: &str = "body";
/// Our variables that a vendor's own template could have, too.
const EVERYDAY_WORDS: [&str; 4] = ["kind", "class", "priority", "request"];
const HEADER_BYTES_MAX: usize = 4_096;
const JOIN_LINES: &str =
    "Write {%- ... -%} and {{- ... -}}, which remove the white space around them";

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
pub(crate) struct Template {
    environment: Environment<'static>,
    target: Target,
    source: String,
    edits: Edits,
    /// The variables that it uses, with their fields, such as `payload.text`.
    paths: BTreeSet<String>,
    /// Those that the settings must provide. Templates with a mistake in another one have always
    /// loaded.
    checked_paths: BTreeSet<String>,
    parts: Parts,
    /// Only for a multipart body.
    own_text: Option<Box<OwnText>>,
    /// Whether it may have a digest.
    pub(crate) signs: bool,
    /// Whether it may have a filter that reads a phone number.
    pub(crate) reads_numbers: bool,
}

impl PartialEq for Template {
    fn eq(&self, other: &Self) -> bool {
        format!("{self:?}") == format!("{other:?}")
    }
}

// Part of a destination's stored profile, which should not depend on the compiler.
impl fmt::Debug for Template {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&identity::of_template(self))
    }
}

impl Template {
    /// Compiles a template that may use the variables of `scope`, and tries it on a sample message.
    pub(crate) fn compile(source: &str, target: Target, scope: Scope<'_>) -> Result<Self, String> {
        let template = Self::parse(source, target)?;
        template.try_out(scope)?;
        Ok(template)
    }

    /// Like [`Self::compile`], for a body of this type.
    pub(crate) fn compile_body(
        source: &str,
        content_type: &str,
        scope: Scope<'_>,
    ) -> Result<Self, String> {
        let mut template = Self::compile(source, Target::body(content_type), scope)?;
        if template.target == Target::Multipart {
            template.parts = Parts::new(content_type, source, template.tree().constants());
            template.own_text = OwnText::of(&template).map(Box::new);
        }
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
            Ok(template) if template.paths.is_empty() => {
                return Ok(Recognised::Literal("uses no variable".into()));
            }
            Ok(template) => template,
            Err(why) => return Ok(Recognised::Literal(why)),
        };

        // Beside an unknown name, an everyday word is more likely a part of the vendor's own template.
        let check = |path: &String| scope.check_available(path, target);
        let is_ours = |path| check(path).is_ok() && !EVERYDAY_WORDS.contains(&variable_of(path));
        let is_clearly_ours = template.checked_paths.iter().any(is_ours);
        let unknown = template
            .paths
            .iter()
            .filter_map(|path| check(path).err())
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
        let invalid = |error: Error| {
            let what = describe(&error, source, &Edits::default());
            format!("is not a valid template: {what}")
        };

        let tree = Tree::parse(source).map_err(invalid)?;
        let edits = Edits::of(source, &tree, target);

        let mut environment = environment(tree.setup(target));
        let as_written = environment.template_from_str(source).map_err(invalid)?;
        let mut checked_paths = BTreeSet::from_iter(as_written.undeclared_variables(true));
        let mut paths = tree.overlooked_paths();
        checked_paths.extend(
            paths
                .iter()
                .filter(|path| variable_of(path) == "request")
                .cloned(),
        );
        paths.extend(checked_paths.iter().cloned());

        environment
            .add_template_owned(NAME, edits.apply(source))
            .map_err(invalid)?;

        Ok(Self {
            environment,
            target,
            source: source.to_owned(),
            edits,
            paths,
            checked_paths,
            parts: Parts::default(),
            own_text: None,
            signs: tree.signs(),
            reads_numbers: tree.reads_numbers(),
        })
    }

    fn compiled(&self) -> minijinja::Template<'_, '_> {
        let compiled = self.environment.get_template(NAME);
        compiled.expect("`parse` has added it")
    }

    fn tree(&self) -> Tree<'_> {
        Tree::parse(&self.source).expect("`parse` has parsed it")
    }

    pub(crate) fn source(&self) -> &str {
        &self.source
    }

    pub(crate) fn target(&self) -> Target {
        self.target
    }

    /// Whether it uses this variable or field, such as `payload` or `request.token`.
    pub(crate) fn uses(&self, path: &str) -> bool {
        let mut rests = self.paths.iter().filter_map(|one| one.strip_prefix(path));
        rests.any(|rest| rest.is_empty() || rest.starts_with('.'))
    }

    pub(crate) fn needs_message(&self) -> bool {
        let mut variables = self.paths.iter().map(|path| variable_of(path));
        variables.any(|name| !GENERAL.contains(&name))
    }

    /// Whether only a message's own request has all of its values. A lookup has just the secrets
    /// and the token.
    pub(crate) fn needs_post(&self) -> bool {
        let of_attempt = ["request.time_ms", "request.nonce", "request.body"];
        self.needs_message() || of_attempt.iter().any(|path| self.uses(path))
    }

    /// Whether it uses a secret or the token.
    pub(crate) fn has_secrets(&self) -> bool {
        self.uses("secrets") || self.uses("request.token")
    }

    /// Renders it for a message.
    pub(crate) fn fill(&self, variables: &Variables<'_>) -> Result<String, RenderError> {
        self.complete(self.context(variables)?)
    }

    /// Renders a template that needs no message.
    pub(crate) fn fill_general(&self, general: General<'_>) -> Result<String, RenderError> {
        self.complete(general.context(self.uses("request")))
    }

    /// Renders a URL for a message, but leaves the marks around each value, and checks nothing.
    pub(super) fn marked_url(&self, variables: &Variables<'_>) -> Result<String, RenderError> {
        let marked = self.evaluate(self.context(variables)?)?;
        Ok(url::encode_values(&marked))
    }

    fn context(&self, variables: &Variables<'_>) -> Result<Value, RenderError> {
        let reads_payload = if self.target.is_body() {
            !self.source.is_empty()
        } else {
            self.uses("payload")
        };
        let context = variables.context(reads_payload, self.uses("request"));
        context.map_err(RenderError::payload)
    }

    fn evaluate(&self, context: Value) -> Result<String, RenderError> {
        let rendered = self.compiled().render(context);
        rendered.map_err(|error| RenderError {
            code: BadInput::behind(&error).map_or(ReasonCode::InvalidPayload, BadInput::code),
            detail: format!(
                "{} cannot be rendered: {}",
                self.label(),
                self.without_values(&error)
            ),
        })
    }

    fn complete(&self, context: Value) -> Result<String, RenderError> {
        let marked = self.evaluate(context.clone())?;

        let mut finished = self.finish(&marked);
        if finished.is_err()
            && let Some(own_text) = &self.own_text
            && let Some(narrowed) = own_text.narrow(&marked, context)
        {
            finished = self.parts.finish_narrowed(&narrowed);
        }
        finished.map_err(|what| RenderError::payload(format!("{} {what}", self.label())))
    }

    fn label(&self) -> &'static str {
        match self.target {
            Target::Url => "the template of `url`",
            Target::Header => "the template of a header",
            _ => "the body template",
        }
    }

    /// Escapes the marked values, and validates the result.
    fn finish(&self, marked: &str) -> Result<String, String> {
        let each_value = |escape: fn(&str) -> String| {
            String::from_iter(marks::pieces(marked).map(|piece| match piece.kind {
                Kind::Literal | Kind::Encoded => piece.text,
                _ => escape(&piece.text).into(),
            }))
        };

        match self.target {
            Target::Json if !self.source.is_empty() => json::finish(marked).map_err(|what| {
                if self.tree().has_set_block() {
                    return format!(
                        "{what}. A set block with text needs quotes around it, or `| tojson`"
                    );
                }
                what
            }),
            Target::Json | Target::Plain => Ok(marks::unmarked(marked)),
            Target::Form => Ok(each_value(percent_encoded)),
            Target::Html => Ok(each_value(|value| HtmlEscape(value).to_string())),
            Target::Xml => xml::finish(marked),
            Target::Multipart => self.parts.finish(marked),
            Target::Url => url::finish(marked).map_err(|what| blame_lines(marked, what)),
            Target::Header => {
                checked_header(marks::unmarked(marked)).map_err(|what| blame_lines(marked, what))
            }
        }
    }

    fn without_values(&self, error: &Error) -> String {
        describe(error, &self.source, &self.edits)
    }
}

fn environment(setup: Setup) -> Environment<'static> {
    let target = setup.target;
    let mut environment = Environment::empty();
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    // This only makes the engine flag the output of a `set` block, which already has its marks.
    environment.set_auto_escape_callback(|_| AutoEscape::Custom("row".into()));
    environment.set_formatter(move |output, state, value| {
        let marked = values::marked(state, value, target)?;
        Ok(output.write_str(&marked)?)
    });

    filters::add_all(&mut environment, setup);
    environment.add_function(rewrite::CONCAT, move |state: &State, parts: Rest<Value>| {
        values::concat(state, &parts, target)
    });

    let plain = move |value: Value| values::sliceable(&value, target);
    let all_plain = move |value: Value| values::all_plain(&value, target);
    environment.add_function(rewrite::PLAIN, plain);
    environment.add_filter(rewrite::PLAIN, plain);
    environment.add_function(rewrite::ALL_PLAIN, all_plain);
    environment.add_filter(rewrite::ALL_PLAIN, all_plain);
    environment
}

fn variable_of(path: &str) -> &str {
    path.split('.').next().unwrap_or_default()
}

/// Refuses a header that would not arrive as it is.
fn checked_header(value: String) -> Result<String, String> {
    if !value.bytes().all(|byte| matches!(byte, b' '..=b'~')) {
        return Err("produces a character that is not printable ASCII".into());
    }
    if value.trim() != value {
        return Err("produces a space at its start or end".into());
    }
    if value.len() > HEADER_BYTES_MAX {
        return Err(format!("produces more than {HEADER_BYTES_MAX} bytes"));
    }
    Ok(value)
}

/// Names the template's own line break, if that is why its URL or header is refused.
fn blame_lines(marked: &str, what: String) -> String {
    if marks::pieces(marked).any(|one| one.kind == Kind::Literal && one.text.contains('\n')) {
        return format!("has a line break of its own, which is not printable ASCII. {JOIN_LINES}");
    }
    what
}

/// Describes the error and its position. The library's own text could quote a value.
fn describe(error: &Error, source: &str, edits: &Edits) -> String {
    let what = match error.kind() {
        ErrorKind::UndefinedError => "a field is missing".to_owned(),
        ErrorKind::BadSerialization => "a value is not allowed at this position".to_owned(),
        kind => BadInput::behind(error).map_or_else(|| kind.to_string(), |input| input.to_string()),
    };
    let place = error
        .range()
        .and_then(|range| source.get(..edits.original_offset(range.end)))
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

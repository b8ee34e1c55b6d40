//! Finds the mistakes in a template that no message could avoid, while the settings are read.

use minijinja::machinery::ast::{Expr, Filter, Stmt};
use minijinja::{Error, ErrorKind};

use super::Template;
use super::filters::Gives;
use super::filters::signing::decode_base64;
use super::refusal::BadInput;
use super::syntax::{Tree, argument, as_filter, as_path, joined_parts};
use super::variables::{General, Scope};
use super::wrong_dates::{self, WrongDate};

impl Template {
    /// Renders a sample message. Only errors that are independent of the payload count: a real
    /// payload may take another branch, or have a number where the sample has a string.
    pub(super) fn try_out(&self, scope: Scope<'_>) -> Result<(), String> {
        let sample = scope.sample(&self.checked_paths, self.target)?;

        // The sample may stop early, and takes only one branch.
        let tree = self.tree();
        check_no_bytes_are_printed(&tree)?;
        for filter in tree.filters() {
            check_base64(filter, scope)?;
        }

        let dates = wrong_dates::find(&tree);
        if let Some(date) = dates
            .iter()
            .find(|date| date.is_literal && !date.is_in_branch)
        {
            return Err(date.what.clone());
        }

        match self.compiled().render(sample) {
            Err(error) if self.is_from_avoidable_date(&error, &dates) => Ok(()),
            Err(error) if self.is_from_unloaded_number(&error, scope) => Ok(()),
            Err(error) if self.fails_for_any_message(&error) => Err(format!(
                "cannot be rendered for any message: {}",
                self.without_values(&error)
            )),
            Ok(marked) if !self.source.contains("{%") => match self.finish(&marked) {
                // The sample's own values are harmless.
                Err(what) if self.has_secrets() && !self.target.is_body() => {
                    Err(format!("{what}. The cause may be in one of its secrets"))
                }
                finished => finished.map(drop),
            },
            _ => Ok(()),
        }
    }

    /// Whether the sample has met a wrong `date` in a branch, which a real message may not take.
    fn is_from_avoidable_date(&self, error: &Error, dates: &[WrongDate]) -> bool {
        let end = error
            .range()
            .map(|range| self.edits.original_offset(range.end));
        self.needs_message()
            && dates
                .iter()
                .any(|date| date.is_in_branch && Some(date.end) == end)
    }

    /// Whether the sample may have read a secret's stand-in as a phone number.
    fn is_from_unloaded_number(&self, error: &Error, scope: Scope<'_>) -> bool {
        BadInput::is_about_number(error)
            && General::new(scope.secrets).lacks_secrets()
            && self.tree().setup(self.target).reads_secret_number
    }

    fn fails_for_any_message(&self, error: &Error) -> bool {
        let is_unknown_name = matches!(
            error.kind(),
            ErrorKind::TemplateNotFound
                | ErrorKind::UnknownFilter
                | ErrorKind::UnknownFunction
                | ErrorKind::UnknownMethod
                | ErrorKind::UnknownTest
        );

        let has_wrong_arguments = matches!(
            error.kind(),
            ErrorKind::MissingArgument | ErrorKind::TooManyArguments
        );

        let applies_digest = self.tree().setup(self.target).applies_digest;
        match BadInput::behind(error) {
            Some(BadInput::Bytes | BadInput::NotBase64) => true,
            Some(BadInput::UnknownZone | BadInput::DateFormat) => !self.dates_use_payload(),
            // These are guesses about a value.
            Some(BadInput::Seconds | BadInput::DateDigits) => false,
            _ if is_unknown_name => true,
            // Other templates have always loaded with such an error.
            _ if applies_digest || self.uses("request") => {
                has_wrong_arguments || !self.needs_message()
            }
            _ => false,
        }
    }

    /// Whether the payload may choose the format or the zone of a `date`.
    fn dates_use_payload(&self) -> bool {
        let tree = self.tree();
        let mut sources = Vec::new();
        for date in tree.calls().iter().filter(|call| call.name == Some("date")) {
            sources.extend(date.arguments.iter().map(argument));
        }
        tree.origins(sources).contains("payload")
    }
}

fn check_no_bytes_are_printed(tree: &Tree<'_>) -> Result<(), String> {
    let mut printed: Vec<&Expr<'_>> = Vec::new();
    for statement in tree.statements() {
        match statement {
            Stmt::EmitExpr(print) => printed.push(&print.expr),
            Stmt::FilterBlock(block) => printed.push(&block.filter),
            _ => {}
        }
    }
    printed.extend(
        tree.expressions()
            .into_iter()
            .filter_map(joined_parts)
            .flatten(),
    );

    let mut names = printed
        .into_iter()
        .filter_map(as_filter)
        .map(|one| one.name);
    match names.find(|name| matches!(Gives::of(name), Gives::Bytes | Gives::Digest)) {
        Some(name) => Err(format!("inserts the result of {name}: {}", BadInput::Bytes)),
        None => Ok(()),
    }
}

fn check_base64(filter: &Filter<'_>, scope: Scope<'_>) -> Result<(), String> {
    let input = filter.expr.as_ref().and_then(as_path).unwrap_or_default();
    let name = input.strip_prefix("secrets.").unwrap_or_default();

    if filter.name == "from_base64"
        && let Some(secret) = scope.secrets.get(name)
        && decode_base64(secret.reveal().as_bytes()).is_none()
    {
        return Err(format!(
            "applies from_base64 to the secret {name}, which is not base64"
        ));
    }
    Ok(())
}

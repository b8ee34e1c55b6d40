//! Named texts from the settings, which a payload selects with
//! `{"template": NAME, "variables": {...}}`.

use super::fields::Fields;
use super::neutral::neutral_fields;
use super::{Alimtalk, Brand, ContentError, Neutral, quoted_name, variables};
use crate::base::text::normalize;
use crate::model::message::Class;
use crate::model::reason::ReasonCode;

/// A `[[template]]` in the settings.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Template {
    pub name: String,
    pub class: Class,
    /// The content, with placeholders.
    pub content: Neutral,
}

impl Template {
    /// The variables that a payload must provide, in the order of their first use.
    pub(crate) fn variable_names(&self) -> Vec<String> {
        let mut parts = self
            .content
            .alimtalk
            .as_ref()
            .map(Alimtalk::parts)
            .unwrap_or_default();
        parts.extend(self.content.brand.iter().flat_map(Brand::parts));
        let texts = self.content.texts().chain(parts.iter().map(String::as_str));

        // Malformed placeholders are refused when the settings are loaded.
        let mut names: Vec<String> = texts
            .flat_map(|text| variables::names(text).unwrap_or_default())
            .collect();
        let mut seen = std::collections::BTreeSet::new();
        names.retain(|name| seen.insert(name.clone()));
        names
    }

    pub(crate) fn named_in<'a>(payload: &str, templates: &'a [Self]) -> Option<&'a Self> {
        find(templates, &neutral_fields(payload)?.text("template").ok()??).ok()
    }

    pub(crate) fn fill(&self, values: &variables::Variables) -> Result<Neutral, ContentError> {
        let names = self.variable_names();
        let missing: Vec<String> = names
            .into_iter()
            .filter(|name| !values.contains_key(name))
            .collect();
        if !missing.is_empty() {
            let detail = format!(
                "the template {:?} needs a value for {}; each must be a string or a number",
                self.name,
                missing.join(", ")
            );
            return Err(ContentError::new(ReasonCode::MissingVariable, detail));
        }

        let mut content = self.content.clone();
        content.fill(values)?;
        content.validated()
    }
}

/// A neutral payload with its template and variables filled in.
pub(crate) struct Expanded {
    pub content: Neutral,
    /// Whether its template, its channel or its marks make it advertising.
    pub is_advertising: bool,
}

pub(crate) fn names_template(payload: &str) -> bool {
    neutral_fields(payload).is_some_and(|fields| fields.has("template"))
}

/// Reads a producer's payload. `None` if it is vendor-specific.
pub(crate) fn expand(
    payload: &str,
    templates: &[Template],
) -> Result<Option<Expanded>, ContentError> {
    let expanded = neutral_fields(payload).map(|fields| expand_fields(fields, templates));
    expanded
        .transpose()
        .map_err(|error| variables::true_cause(error, payload))
}

fn expand_fields(mut fields: Fields<'_>, templates: &[Template]) -> Result<Expanded, ContentError> {
    let (content, class) = match fields.text("template")? {
        None => (
            Neutral::read(fields, Some(variables::Variables::new()))?,
            Class::Transactional,
        ),
        Some(name) => {
            let values = variables::read(&mut fields)?.unwrap_or_default();
            fields.finish("only variables beside a template")?;
            let template = find(templates, &name)?;
            (template.fill(&values)?, template.class)
        }
    };

    let is_advertising = class == Class::Advertising
        || content.brand.is_some()
        || content.texts().any(super::advertising::is_marked);
    Ok(Expanded {
        content,
        is_advertising,
    })
}

fn find<'a>(templates: &'a [Template], name: &str) -> Result<&'a Template, ContentError> {
    let name = normalize::for_unicode(name);
    templates
        .iter()
        .find(|template| template.name == name)
        .ok_or_else(|| {
            let detail = format!(
                "the agent's settings have no template {}",
                quoted_name(&name)
            );
            ContentError::new(ReasonCode::NoTemplate, detail)
        })
}

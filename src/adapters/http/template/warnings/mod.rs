//! Templates that render, but that the vendor will probably not read as they were meant. These are
//! guesses, so they only warn. No text here quotes the template, which may have a credential.

mod form;
mod lines;
mod nested;
mod outline;
mod placeholders;

use minijinja::machinery::ast::{Expr, Stmt};

use self::outline::Outline;
use super::syntax::{Tree, as_filter, as_path, as_string, expressions_of, joined_parts, operands};
use super::usage::Call;
use super::variables::GENERAL;
use super::{Target, Template, wrong_dates};
use crate::base::text::pattern::is_match;

/// The warnings about a template, each to follow the name of its setting.
pub(in crate::adapters::http) fn about(template: &Template) -> Vec<String> {
    let tree = template.tree();
    let outline = Outline::of(&tree);
    let target = template.target;

    let mut warnings = Vec::new();
    for date in wrong_dates::find(&tree) {
        warnings.push(format!(
            "{}. A message that reaches it is PARKED",
            date.what
        ));
    }
    warnings.dedup();

    warnings.extend(nested::json(&outline, target));
    warnings.extend(nested::xml(&outline, target));
    warnings.extend(nested::form(&outline, target));
    if encodes_only(&tree) && target != Target::Url {
        warnings.extend(nested::form_in_block(&outline));
    }
    warnings.extend(form::joined_fields(&outline, target));
    warnings.extend(lines::misplaced(&outline, target));
    warnings.extend(lines::typed(&outline, target));

    // Together, so that a placeholder meets the value that the vendor gets for it.
    let texts = [&outline.printed]
        .into_iter()
        .chain(&outline.blocks)
        .chain(&outline.strings);
    let texts = Vec::from_iter(texts.map(String::as_str)).join("\n");
    warnings.extend(
        placeholders::inside_string(&outline.strings).or_else(|| placeholders::stray(&texts)),
    );

    match target {
        Target::Form => warnings.extend(form::misread(&outline.printed)),
        Target::Url => {
            warnings.extend(form::plus_in_query(&outline.printed));
            warnings.extend(ignored_urlencode(&tree));
        }
        _ => {}
    }
    warnings
}

/// Like [`about`], for a URL or a header that is no template.
pub(in crate::adapters::http) fn about_literal(text: &str) -> Option<String> {
    placeholders::stray(text)
}

/// The warnings that a dry run repeats, because its request looks right without them.
pub(in crate::adapters::http) fn about_text(body: &Template) -> Vec<String> {
    let outline = Outline::of(&body.tree());
    let mut warnings = Vec::new();
    warnings.extend(lines::typed(&outline, body.target));
    warnings.extend(lines::misplaced(&outline, body.target));

    Vec::from_iter(warnings.iter().map(|what| format!("the request {what}")))
}

/// Whether a form passes the result of `urlencode` on to a filter or to `~`, which gives a value that
/// is encoded again. That is right for a nested form, and for a text that is signed or encoded.
pub(in crate::adapters::http) fn form_encodes_twice(template: &Template) -> bool {
    let tree = template.tree();
    if template.target != Target::Form || template.signs || encodes_only(&tree) {
        return false;
    }

    let is_urlencode = |one: &&Expr<'_>| as_filter(one).is_some_and(|one| one.name == "urlencode");
    let is_field = |one: &&Expr<'_>| as_string(one).is_some_and(|text| text.contains('='));
    let is_whole_slice = |one: &Expr<'_>| matches!(one, Expr::Slice(slice) if slice.start.is_none() && slice.stop.is_none());
    let expressions = tree.expressions();
    if expressions
        .iter()
        .any(|one| is_whole_slice(one) || is_field(one))
    {
        return false;
    }

    let passes_on = |one: &Expr<'_>| {
        let is_text_filter =
            as_filter(one).is_some_and(|one| !["base64", "hex"].contains(&one.name));
        (is_text_filter || joined_parts(one).is_some()) && operands(one).iter().any(is_urlencode)
    };
    expressions.into_iter().any(passes_on)
        || is_match!(r#"\bmap\(\s*["']urlencode"#, &template.source)
}

/// Whether a template applies `urlencode` to the result of `urlencode`.
pub(in crate::adapters::http) fn urlencodes_twice(template: &Template) -> bool {
    let tree = template.tree();
    let is_urlencode = |call: &Call<'_, '_>| call.name == Some("urlencode");

    let outer = tree.calls().into_iter().filter(is_urlencode);
    let mut inner = outer.filter_map(|call| tree.as_call(call.input?));
    inner.any(|call| is_urlencode(&call))
}

/// Whether the path of a URL's template uses more of the message than its id.
pub(in crate::adapters::http) fn has_variable_path(template: &Template) -> bool {
    let tree = template.tree();

    let mut before_query = Vec::new();
    for statement in tree.statements() {
        if matches!(statement, Stmt::EmitRaw(text) if text.raw.contains('?')) {
            break;
        }
        before_query.extend(expressions_of(statement));
    }

    let is_fixed = |name: &str| GENERAL.contains(&name) || ["message_id", "loop"].contains(&name);
    let origins = tree.origins(before_query);
    origins.iter().any(|name| !is_fixed(name))
}

/// Whether it may encode a `set` block, and has no digest for which the block could be meant.
fn encodes_only(tree: &Tree<'_>) -> bool {
    tree.has_set_block() && !tree.signs() && (tree.applies("base64") || tree.applies("hex"))
}

fn ignored_urlencode(tree: &Tree<'_>) -> Option<String> {
    let signs_only_in_map = tree.signs() && !tree.setup(Target::Url).applies_digest;
    (signs_only_in_map && tree.applies("urlencode")).then(|| {
        "has its digest inside `map`, which signs a value without its `urlencode`. To sign it encoded, apply the digest outside `map`".into()
    })
}

/// The fields that stand in a template's lists and maps, but that this payload lacks.
pub(in crate::adapters::http) fn missing_fields(template: &Template, payload: &str) -> Vec<String> {
    let payload: serde_json::Value = serde_json::from_str(payload).unwrap_or_default();
    let is_missing = |path: &String| {
        let fields = path.strip_prefix("payload.");
        fields.is_some_and(|fields| {
            payload
                .pointer(&format!("/{}", fields.replace('.', "/")))
                .is_none()
        })
    };

    let tree = template.tree();
    let mut containers = tree.expressions();
    containers.retain(|one| matches!(one, Expr::Map(_) | Expr::List(_) | Expr::Tuple(_)));

    let items = containers.into_iter().flat_map(operands);
    items.filter_map(as_path).filter(is_missing).collect()
}

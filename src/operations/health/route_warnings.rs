//! Routes that are valid, but probably never apply.

use crate::base::text::pattern::is_match;
use crate::config::{Route, Settings};
use crate::operations::verdicts::{Grade, Verdicts};
use crate::policy::route;

pub(super) fn check(verdicts: &mut Verdicts, settings: &Settings) {
    for (index, route) in settings.routes.iter().enumerate() {
        let warnings = [
            hidden(route, &settings.routes[..index]),
            foreign_syntax(&route.kind).map(str::to_owned),
        ];
        for text in warnings.into_iter().flatten() {
            verdicts.add(Grade::Warning, &format!("route {}", route.kind), text);
        }
    }
}

/// A route with `hide_text` is valid below a wider one, but its destination is not used there.
fn hidden(route: &Route, above: &[Route]) -> Option<String> {
    let first = route::first_match(above, &route.kind)?;
    (first.destination != route.destination).then(|| {
        format!(
            "only hides texts, because the earlier route {:?} matches first. Move it above that one",
            first.kind
        )
    })
}

fn foreign_syntax(kind: &str) -> Option<&'static str> {
    if is_match!(r"[%?\[\]{}\\]|^\^|\$$|\.\+|(^|[_-])\.\*", kind) {
        return Some(
            "probably never applies, because the only wildcard is *. Any other character stands for itself",
        );
    }

    // Kinds with dots, such as `order.shipped`, are usually in lower case.
    is_match!(r"[A-Z]\.\*", kind).then_some(
        "applies only to kinds that have this dot, because `kind` is no regular expression. If yours do not, remove it",
    )
}

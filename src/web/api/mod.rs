//! The public API. One table of routes drives both request handling and the OpenAPI document.
//!
//! To add a route, add a [`Route`] to the `routes` function of its subject, and derive `JsonSchema`
//! for its body and response. A handler builds the same request as the command of the same name.

mod actions;
mod batches;
mod call;
mod destinations;
mod events;
mod health;
mod holds;
mod limits;
mod lists;
mod messages;
mod office;
mod openapi;
mod opt_outs;
mod reports;
mod reschedule;
mod route;

use std::borrow::Cow;
use std::sync::LazyLock;

use onceward_wire::{Answer, Head};
use percent_encoding::percent_decode_str;

use self::call::Call;
use self::route::Route;
use super::ask::{json, refused};
use crate::model::unused::UnusedInput;
use crate::operations::{NoteUnused, Operator, Refusal, Request};

/// The origin under which unused input is recorded.
const ORIGIN: &str = "API";

static ROUTES: LazyLock<Vec<Route>> = LazyLock::new(|| {
    let subjects = [
        ("Messages", messages::routes()),
        ("Messages", lists::routes()),
        ("Messages", actions::routes()),
        ("Messages", reschedule::routes()),
        ("Messages", holds::routes()),
        ("Limits", limits::routes()),
        ("Batches", batches::routes()),
        ("Events", events::routes()),
        ("Opt-outs", opt_outs::routes()),
        ("Office", office::routes()),
        ("Destinations", destinations::routes()),
        ("Reports", reports::routes()),
        ("Agent", health::routes()),
        ("Agent", openapi::routes()),
    ];
    subjects
        .into_iter()
        .flat_map(|(tag, routes)| routes.into_iter().map(move |route| Route { tag, ..route }))
        .collect()
});

/// Whether a path is a route, or lies where the routes are.
pub(super) fn may_have(path: &str) -> bool {
    let segments = Vec::from_iter(path.split('/').map(Cow::from));
    path.starts_with("/v1/") || ROUTES.iter().any(|one| one.arguments(&segments).is_some())
}

pub(super) fn answer(operator: &Operator, head: &Head, body: &[u8], who: &str) -> Answer {
    let segments: Vec<_> = head
        .path()
        .split('/')
        .map(|segment| percent_decode_str(segment).decode_utf8_lossy())
        .collect();
    let method = if head.method == "HEAD" {
        "GET"
    } else {
        &head.method
    };

    let mut allowed = Vec::new();
    for route in ROUTES.iter() {
        let Some(arguments) = route.arguments(&segments) else {
            continue;
        };
        if route.method == method {
            let call = Call {
                operator,
                head,
                method,
                arguments,
                body,
                who,
            };
            return (route.handler)(&call).unwrap_or_else(|refusal| refused(&refusal));
        }
        allowed.push(route.method);
    }

    let refusal = Refusal::not_found(format!("no such route: {} {}", head.method, head.path()));
    if allowed.is_empty() {
        refused(&refusal)
    } else {
        json(405, &refusal).header("Allow", &allowed.join(", "))
    }
}

/// Records unused input for an authenticated request whose body was too large, malformed or cut
/// short.
pub(super) fn note_unread_body(operator: &Operator, head: &Head) {
    if head.method == "POST" && head.path() == "/v1/messages" {
        let cause = "the request's body is too large or incomplete";
        let input = UnusedInput::new(ORIGIN, None, "", cause);
        let _ = NoteUnused(vec![input]).answer(operator, "");
    }
}

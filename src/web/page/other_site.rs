//! Links from other sites. The session cookie is `SameSite=Lax`, so that an alert's link opens the
//! page, and any site can therefore make a signed-in browser send a GET.
//!
//! Some GETs do work: the question of a resend calls the vendor, for example. So only the screens
//! listed here open at once. Every other one, including any new one, takes a click on our own page.

use minijinja::context;
use onceward_wire::{Answer, Head};

use super::words::Words;
use super::{came_from, is_same_origin, proxy, render, url_encode};
use crate::operations::Operator;

/// Screens whose GET writes nothing and calls no vendor, whatever its query is.
const ONLY_READ: [&str; 5] = ["/", "/list", "/message", "/opt-outs", "/report"];

/// Whether another site began this request. A sibling domain or another port counts as one.
pub(super) fn has_begun(operator: &Operator, head: &Head) -> bool {
    if let Some(site) = head.header("Sec-Fetch-Site") {
        return !matches!(site, "same-origin" | "none");
    }

    // An older browser, or a script.
    let has_other_referrer = head
        .header("Referer")
        .is_some_and(|url| url != proxy::origin(operator, head))
        && came_from(operator, head).is_none();
    has_other_referrer || !is_same_origin(operator, head)
}

pub(super) fn may_open(path: &str) -> bool {
    ONLY_READ.contains(&path)
}

/// A page with only a link to the requested screen.
pub(super) fn ask_to_continue(head: &Head, words: &Words) -> Answer {
    let mut onward = head.path().to_owned();
    for (at, (name, value)) in head.parameters().enumerate() {
        let separator = if at == 0 { '?' } else { '&' };
        onward += &format!("{separator}{}={}", url_encode(&name), url_encode(&value));
    }

    let title = words.say(
        "You came from another site.",
        "다른 사이트에서 연 링크입니다.",
    );
    let text = words.say(
        "Continue if you meant to open this page.",
        "이 화면을 열려면 ‘계속’을 눌러 주세요.",
    );
    render(200, "said.html", words, context! { title, text, onward })
}

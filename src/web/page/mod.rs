//! The web page for shop staff, rendered from the templates beside this file. JavaScript is
//! optional, and refreshes marked regions.
//!
//! Users log in with a link from `onceward page` (`login.rs`). A request of a logged-in user is a
//! `Visit`, and each screen is a method of it. `PAGES` maps the paths to those methods. English and
//! Korean texts stand side by side, in the code and in the templates.
//!
//! # Invariants
//!
//! - Every change by a logged-in user is a POST from a same-origin form with a CSRF token.
//!   `Visit::answer` checks that before any handler runs and, except for logging out, also the
//!   login's right to act.
//! - A GET from another site changes nothing and calls no vendor (`other_site.rs`). Sign-in links
//!   and the choice of language are exempt.
//! - A form that sends, settles or cancels acts only on what its question showed (`confirm.rs`).
//! - Back after an action neither says that it failed, nor offers it again (`back.rs`).
//! - No login gets the content of a message whose route has `hide_text` (`hidden.rs`).
//! - A read-only login gets no full number, also not in a key or a note. No login gets an erased
//!   one from a message (`masking.rs`), but the customer's opt-out can still show it.

mod account_failures;
mod act;
mod advice;
mod all_servers;
mod back;
mod causes;
mod comparison;
mod confirm;
mod conflict;
mod download;
mod filters;
mod handled;
mod headline;
mod hidden;
mod home;
mod icons;
mod list;
mod lists;
mod login;
mod many;
mod masking;
mod names;
mod offers;
mod office;
mod other_site;
mod pause;
mod problems;
mod reasons;
mod refusals;
mod relying;
mod reschedule;
mod resend;
mod search;
mod second_tap;
mod spreadsheets;
mod story;
mod templates;
mod timeline;
mod times;
mod trials;
mod unused;
mod upload;
mod visit;
mod words;

use std::borrow::Cow;

use minijinja::context;
use minijinja::value::Value;
use onceward_wire::{Answer, Head};

pub(crate) use self::spreadsheets::{Language, ListResults, Spreadsheet};
pub(super) use self::upload::is_upload;
use self::visit::Visit;
use self::words::{Words, say};
use super::{api, proxy};
use crate::base::clock;
use crate::operations::{Action, Kind, Operator, Refusal};

/// No foreign resources, inline scripts or framing.
const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; connect-src 'self'; \
                      form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

const STATIC_FILES: [(&str, &str, &str); 3] = [
    ("/style.css", "text/css", include_str!("style.css")),
    ("/script.js", "text/javascript", include_str!("script.js")),
    ("/icon.svg", "image/svg+xml", include_str!("icon.svg")),
];

type Handler = fn(&Visit<'_>) -> Result<Answer, Refusal>;

/// Whether a screen or a file shows full numbers and texts. Revealing them is recorded in the audit
/// log.
#[derive(Clone, Copy, PartialEq)]
enum Privacy {
    Masked,
    Revealed,
}

/// Each path, with its GET and POST handlers. A browser test reads this table as text, to find the
/// screens.
const PAGES: &[(&str, Handler, Handler)] = &[
    ("/", |visit| visit.home(), |visit| visit.nothing()),
    ("/list", |visit| visit.list(), |visit| visit.nothing()),
    ("/report", |visit| visit.report(), |visit| visit.nothing()),
    (
        "/reconcile",
        |visit| visit.reconcile_form(),
        |visit| visit.reconcile(),
    ),
    ("/erase", |visit| visit.erase_form(), |visit| visit.erase()),
    (
        "/opt-outs",
        |visit| visit.opt_outs(),
        |visit| visit.nothing(),
    ),
    (
        "/opt-outs/add",
        |visit| visit.ask_for_opt_out(),
        |visit| visit.add_opt_out(),
    ),
    (
        "/opt-outs/lift",
        |visit| visit.ask_to_lift(),
        |visit| visit.lift(),
    ),
    (
        "/opt-outs/import",
        |visit| visit.ask_for_opt_out_file(),
        |visit| visit.import_opt_outs(),
    ),
    (
        "/download",
        |visit| visit.download(Privacy::Masked),
        |visit| visit.download(Privacy::Revealed),
    ),
    (
        "/send",
        |visit| visit.ask_for_list(),
        |visit| visit.send_list(),
    ),
    (
        "/compose",
        |visit| visit.ask_for_message(),
        |visit| visit.send_message(),
    ),
    (
        "/batches",
        |visit| visit.batches(),
        |visit| visit.change_batch(),
    ),
    (
        "/message",
        |visit| visit.story(Privacy::Masked),
        |visit| visit.story(Privacy::Revealed),
    ),
    (
        "/settle",
        |visit| visit.ask_to_settle(),
        |visit| visit.settle(),
    ),
    ("/logins", |visit| visit.logins(), |visit| visit.nothing()),
    (
        "/revoke",
        |visit| visit.ask_to_revoke(),
        |visit| visit.revoke(),
    ),
    (
        "/logout",
        |visit| visit.ask_to_log_out(),
        |visit| visit.log_out(),
    ),
    (
        "/trial",
        |visit| visit.ask_for_trial(),
        |visit| visit.start_trial(),
    ),
    ("/stop", |visit| visit.ask_to_stop(), |visit| visit.stop()),
    (
        "/start",
        |visit| visit.ask_to_start(),
        |visit| visit.start(),
    ),
    (
        "/hold",
        |visit| visit.ask(),
        |visit| visit.change(Action::Hold),
    ),
    (
        "/release",
        |visit| visit.ask(),
        |visit| visit.change(Action::Release),
    ),
    ("/replace", |visit| visit.ask(), |visit| visit.replace()),
    (
        "/resend",
        |visit| visit.ask_to_resend(),
        |visit| visit.resend(),
    ),
    (
        "/handled",
        |visit| visit.ask_if_handled(),
        |visit| visit.mark_handled(),
    ),
    (
        "/now",
        |visit| visit.ask(),
        |visit| visit.change(Action::ReleaseNow),
    ),
    (
        "/cancel",
        |visit| visit.ask(),
        |visit| visit.change(Action::Cancel),
    ),
    (
        "/reschedule",
        |visit| visit.reschedule_form(None),
        |visit| visit.reschedule(),
    ),
];

/// Whether the page answers a request: one for its own paths, or a browser's for an address that the
/// API does not have either.
pub(super) fn takes(head: &Head) -> bool {
    let path = head.path();
    let is_from_browser = head.method == "GET"
        && head
            .header("Accept")
            .is_some_and(|types| types.contains("text/html"));

    PAGES.iter().any(|(known, ..)| *known == path)
        || STATIC_FILES.iter().any(|(known, ..)| *known == path)
        || login::link_code(path).is_some()
        || is_from_browser && !api::may_have(path)
}

pub(super) fn answer(operator: &Operator, head: &Head, body: &[u8]) -> Answer {
    let answer = match STATIC_FILES.iter().find(|(path, ..)| *path == head.path()) {
        Some((_, kind, text)) => Answer::new(200, &format!("{kind}; charset=utf-8"), *text),
        None => page(operator, head, body),
    };
    with_protections(answer)
}

/// Explains why a form's file was not read. `refusal` is the response that a program would get.
pub(super) fn refuse_upload(operator: &Operator, head: &Head, refusal: &Answer) -> Answer {
    let words = words_for(operator, head);
    let text = match refusal.status {
        413 => upload::too_large(&words),
        _ => say!(
            words,
            "Other files are being uploaded. Try again in a moment.",
            "다른 파일을 올리는 중입니다. 잠시 후 다시 시도해 주세요."
        ),
    };

    let back = came_from(operator, head);
    with_protections(notice(
        &words,
        refusal.status,
        words.not_done(),
        &text,
        back,
    ))
}

fn with_protections(answer: Answer) -> Answer {
    answer
        .header("Content-Security-Policy", CONTENT_SECURITY_POLICY)
        .header("X-Content-Type-Options", "nosniff")
        .header("Referrer-Policy", "same-origin")
        .header("Cache-Control", "no-store")
}

fn words_for(operator: &Operator, head: &Head) -> Words {
    Words {
        ko: speaks_korean(head),
        zone: operator.settings.agent.timezone.clone(),
        now_ms: clock::wall_ms(),
    }
}

fn page(operator: &Operator, head: &Head, body: &[u8]) -> Answer {
    let words = words_for(operator, head);

    let answer = route(operator, head, body, &words).unwrap_or_else(|refusal| {
        let status = refusal.kind.codes().1;
        let text = words.refusal(&refusal);
        let back = came_from(operator, head);
        notice(&words, status, words.not_done(), &text, back)
    });

    match head.parameter("lang") {
        Some(lang) if lang == "ko" || lang == "en" => {
            let attributes = login::cookie_attributes(operator, head);
            let cookie = format!("lang={lang}; {attributes}; Max-Age=31536000");
            answer.header("Set-Cookie", &cookie)
        }
        _ => answer,
    }
}

/// Opens a login link, or else answers the request if it has a valid session.
fn route(operator: &Operator, head: &Head, body: &[u8], words: &Words) -> Result<Answer, Refusal> {
    if let Some(code) = login::link_code(head.path()) {
        return login::open_link(operator, head, body, code, words);
    }

    let Some(cookie) = login::session_cookie(operator, head) else {
        return Ok(login::required(words));
    };
    let Some(login) = operator.session(cookie)? else {
        return Ok(login::ended(words));
    };

    let is_own = head.method == "POST" || !other_site::has_begun(operator, head);
    if is_own || other_site::may_open(head.path()) {
        Visit::new(operator, head, body, words, login, cookie)?.answer()
    } else {
        Ok(other_site::ask_to_continue(head, words))
    }
}

/// Whether to answer in Korean. The language switch overrides `Accept-Language`.
fn speaks_korean(head: &Head) -> bool {
    if let Some(chosen) = chosen_language(head) {
        return chosen == "ko";
    }

    let prefers_korean = |languages: &str| {
        let first = |mark| languages.find(mark).unwrap_or(usize::MAX);
        first("ko") < first("en")
    };
    head.header("Accept-Language").is_some_and(prefers_korean)
}

fn chosen_language(head: &Head) -> Option<Cow<'_, str>> {
    head.parameter("lang")
        .or_else(|| cookie(head, "lang").map(Into::into))
}

fn cookie<'a>(head: &'a Head, name: &str) -> Option<&'a str> {
    let mut cookies = head
        .header("Cookie")?
        .split(';')
        .filter_map(|cookie| cookie.trim().split_once('='));
    cookies
        .find(|(found, _)| *found == name)
        .map(|(_, value)| value)
}

/// A page with a single notice, which needs neither a login nor the agent's status.
fn notice(words: &Words, status: u16, title: &str, text: &str, back: Option<&str>) -> Answer {
    render(status, "said.html", words, context! { title, text, back })
}

/// The path of the referring page, if it has our origin.
fn came_from<'a>(operator: &Operator, head: &'a Head) -> Option<&'a str> {
    let path = head
        .header("Referer")?
        .strip_prefix(&proxy::origin(operator, head))?;
    (path.starts_with('/') && !path.starts_with("//")).then_some(path)
}

fn is_same_origin(operator: &Operator, head: &Head) -> bool {
    head.header("Origin")
        .is_none_or(|origin| origin == proxy::origin(operator, head))
}

/// A form that is shown again because it was refused.
fn as_refused(kind: Kind, mut form: Answer) -> Answer {
    form.status = kind.codes().1;
    form
}

/// Redirects, so that a reload does not repeat the action.
fn redirect(path: &str) -> Answer {
    Answer::text(303, "").header("Location", path)
}

fn url_encode(value: &str) -> String {
    percent_encoding::utf8_percent_encode(value, percent_encoding::NON_ALPHANUMERIC).to_string()
}

/// Renders a template. If that fails, it logs the error, and the page is empty.
fn render(status: u16, template: &str, words: &Words, values: Value) -> Answer {
    let values = context! { words => Value::from_object(words.clone()), ..values };
    let page = templates::all()
        .get_template(template)
        .and_then(|page| page.render(values));

    let text = page.unwrap_or_else(|error| {
        log::error!(
            "cannot render the template {template}: error in line {}",
            error.line().unwrap_or(0)
        );
        String::new()
    });
    Answer::new(status, "text/html; charset=utf-8", text)
}

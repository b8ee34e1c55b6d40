//! The web page for shop staff, rendered from the templates beside this file. JavaScript is
//! optional, and refreshes marked regions.
//!
//! Users log in with a link from `onceward page`. Every change is a same-origin form with a CSRF
//! token.

mod act;
mod all_servers;
mod conflict;
mod download;
mod handled;
mod home;
mod icons;
mod list;
mod lists;
mod login;
mod many;
mod offers;
mod office;
mod problems;
mod reasons;
mod refusals;
mod reschedule;
mod resend;
mod search;
mod spreadsheets;
mod story;
mod upload;
mod words;

use std::sync::{Arc, OnceLock};

use minijinja::value::{Serde, Value};
use minijinja::{Environment, HtmlEscape, State, context};
use onceward_wire::{Answer, Head};

pub(crate) use self::spreadsheets::{Language, ListResults, Spreadsheet};
pub(super) use self::upload::is_upload;
use self::words::Words;
use super::proxy;
use crate::base::clock;
use crate::base::text::remark::Remark;
use crate::model::condition::Scope;
use crate::model::reason::Reason;
use crate::operations::access::page::digest_of;
use crate::operations::health::status::Overview;
use crate::operations::text::words::sentence;
use crate::operations::{Action, GetStatus, Kind, Operator, Refusal, Request};
use crate::store::inbox::StoredLogin;

/// No foreign resources, inline scripts or framing.
const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; connect-src 'self'; \
                      form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

const STATIC_FILES: [(&str, &str, &str); 3] = [
    ("/style.css", "text/css", include_str!("style.css")),
    ("/script.js", "text/javascript", include_str!("script.js")),
    ("/icon.svg", "image/svg+xml", include_str!("icon.svg")),
];

type Handler = fn(&Visit<'_>) -> Result<Answer, Refusal>;

/// Each path, with its GET and POST handlers.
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
        |visit| visit.opt_out_form(false),
        |visit| visit.add_opt_out(),
    ),
    (
        "/opt-outs/import",
        |visit| visit.opt_out_form(true),
        |visit| visit.import_opt_outs(),
    ),
    (
        "/download",
        |visit| visit.download(false),
        |visit| visit.download(true),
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
        |visit| visit.story(false),
        |visit| visit.story(true),
    ),
    ("/settle", |visit| visit.ask(), |visit| visit.settle()),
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

pub fn is_at(path: &str) -> bool {
    PAGES
        .iter()
        .map(|page| page.0)
        .chain(STATIC_FILES.map(|file| file.0))
        .any(|known| known == path)
        || login::link_code(path).is_some()
}

pub fn answer(operator: &Operator, head: &Head, body: &[u8]) -> Answer {
    let answer = match STATIC_FILES.iter().find(|(path, ..)| *path == head.path()) {
        Some((_, kind, text)) => Answer::new(200, &format!("{kind}; charset=utf-8"), *text),
        None => page(operator, head, body),
    };
    answer
        .header("Content-Security-Policy", CONTENT_SECURITY_POLICY)
        .header("X-Content-Type-Options", "nosniff")
        .header("Referrer-Policy", "same-origin")
        .header("Cache-Control", "no-store")
}

fn page(operator: &Operator, head: &Head, body: &[u8]) -> Answer {
    let zone = operator.settings.agent.timezone.clone();
    let words = Words {
        ko: speaks_korean(head),
        zone,
        now_ms: clock::wall_ms(),
    };
    let answer = match (
        login::link_code(head.path()),
        login::session_cookie(operator, head),
    ) {
        (Some(code), _) => login::open_link(operator, head, code, &words),
        (None, Some(cookie)) => match operator.session(cookie) {
            Ok(Some(login)) => Visit::new(operator, head, body, &words, login, cookie)
                .and_then(|visit| visit.answer()),
            Ok(None) => Ok(login::required(&words)),
            Err(refusal) => Err(refusal),
        },
        _ => Ok(login::required(&words)),
    };
    let answer = answer.unwrap_or_else(|refusal| {
        alone(
            &words,
            refusal.kind.codes().1,
            words.not_done(),
            &words.refusal(&refusal),
            came_from(operator, head),
        )
    });
    match head.parameter("lang") {
        Some(lang) if lang == "ko" || lang == "en" => {
            let attributes = login::cookie_attributes(operator, head);
            answer.header(
                "Set-Cookie",
                &format!("lang={lang}; {attributes}; Max-Age=31536000"),
            )
        }
        _ => answer,
    }
}

/// The language switch overrides `Accept-Language`.
fn speaks_korean(head: &Head) -> bool {
    let chosen = head
        .parameter("lang")
        .or_else(|| cookie(head, "lang").map(Into::into));
    let korean = |languages: &str| {
        let first = |mark| languages.find(mark).unwrap_or(usize::MAX);
        first("ko") < first("en")
    };
    chosen.map_or_else(
        || head.header("Accept-Language").is_some_and(korean),
        |chosen| chosen == "ko",
    )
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
fn alone(words: &Words, status: u16, title: &str, text: &str, back: Option<&str>) -> Answer {
    html(
        status,
        render("said.html", words, context! { title, text, back }),
    )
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

fn html(status: u16, text: String) -> Answer {
    Answer::new(status, "text/html; charset=utf-8", text)
}

/// One request of a logged-in user.
struct Visit<'a> {
    operator: &'a Operator,
    head: &'a Head,
    body: &'a [u8],
    /// From the form body and the query.
    fields: Vec<(String, String)>,
    words: &'a Words,
    login: StoredLogin,
    /// The CSRF token.
    token: String,
    overview: Overview,
}

impl<'a> Visit<'a> {
    fn new(
        operator: &'a Operator,
        head: &'a Head,
        body: &'a [u8],
        words: &'a Words,
        login: StoredLogin,
        cookie: &str,
    ) -> Result<Self, Refusal> {
        let fields = upload::form(head, body)
            .into_iter()
            .chain(head.parameters());
        let fields = fields
            .map(|(name, value)| (name.into_owned(), value.into_owned()))
            .collect();
        let token = digest_of(&format!("form {cookie}"));
        let overview = GetStatus::default().answer(operator, &login.who)?;
        Ok(Self {
            operator,
            head,
            body,
            fields,
            words,
            login,
            token,
            overview,
        })
    }

    fn field(&self, name: &str) -> Option<&str> {
        let found = self.fields.iter().find(|(known, _)| known == name)?;
        Some(found.1.trim()).filter(|value| !value.is_empty())
    }

    /// The lines of a field that takes a list, however often it is given.
    fn lines(&self, name: &str) -> Vec<String> {
        let values = self
            .fields
            .iter()
            .filter(|(known, _)| known == name)
            .flat_map(|(_, value)| value.lines());
        values
            .map(str::trim)
            .filter(|line| !line.is_empty())
            .map(str::to_owned)
            .collect()
    }

    fn remark(&self, Remark { code, text, korean }: &Remark) -> String {
        match self.words.ko {
            false => sentence(text),
            true if korean.is_empty() => {
                format!(
                    "{}.",
                    self.words
                        .explain(Reason::parse(&format!("{code}: {text}")))
                )
            }
            true => format!("{korean}."),
        }
    }

    fn answer(&self) -> Result<Answer, Refusal> {
        let acts = self.head.method == "POST";
        if acts {
            self.check_form()?;
        }
        match PAGES.iter().find(|(path, ..)| *path == self.head.path()) {
            Some((_, _, act)) if acts => act(self),
            Some((_, show, _)) => show(self),
            None => self.nothing(),
        }
    }

    fn nothing(&self) -> Result<Answer, Refusal> {
        Ok(self.refused(
            Kind::NotFound,
            self.words
                .say("There is no such page.", "없는 페이지입니다."),
        ))
    }

    /// Checks the origin, the CSRF token and the login's rights.
    fn check_form(&self) -> Result<(), Refusal> {
        if !is_same_origin(self.operator, self.head) || self.field("token") != Some(&self.token) {
            let text = self.words.say(
                "Reload the page and try again.",
                "페이지를 새로 열고 다시 시도해 주세요.",
            );
            return Err(Refusal::new(Kind::NotPermitted, text));
        }
        if self.head.path() == "/logout" {
            Ok(())
        } else {
            self.require_changes()
        }
    }

    fn require_changes(&self) -> Result<(), Refusal> {
        if self.login.may_act {
            return Ok(());
        }
        Err(Refusal::new(
            Kind::NotPermitted,
            self.words
                .say("You have view-only access.", "조회 권한만 있습니다."),
        ))
    }

    fn require_lists(&self) -> Result<(), Refusal> {
        if self.login.may_send_lists {
            return Ok(());
        }
        let text = self.words.say(
            "You are not allowed to send to a list. Ask your administrator for a link from `onceward page --send-lists`.",
            "명단 발송 권한이 없습니다. 서버 담당자에게 `onceward page --send-lists`로 만든 접속 링크를 요청해 주세요.",
        );
        Err(Refusal::new(Kind::NotPermitted, text))
    }

    /// Renders a template that extends `frame.html`.
    fn render(&self, template: &str, values: Value) -> Answer {
        let path = self.head.path();
        let query = self.head.parameters().filter(|(name, _)| name != "lang");
        let query: String = query
            .map(|(name, value)| format!("{name}={}&", url_encode(&value)))
            .collect();
        let page = context! {
            all => Serde(&self.overview),
            shared => self.operator.shared(),
            all_stopped => self.operator.is_paused_everywhere(Scope::All),
            q => self.field("q"),
            token => self.token.as_str(),
            may_act => self.login.may_act,
            may_send_lists => self.login.may_send_lists,
            login_ends => self.login_ends(),
            host => display_host_name(),
            zone => self.words.zone(),
            version => env!("CARGO_PKG_VERSION"),
            at_path => path,
            here => format!("{path}?{query}lang="),
            ..values
        };
        html(200, render(template, self.words, page))
    }

    /// The selected tab or state.
    fn shown(&self) -> &str {
        self.field("show").unwrap_or_default()
    }

    fn message_url(&self, id: &str) -> String {
        format!("/message?{}", self.meant(id, self.shown()))
    }

    /// The query for a message, or for a list if `id` is empty. It keeps the list's filters for the
    /// back link.
    fn meant(&self, id: &str, show: &str) -> String {
        let given = |name| self.field(name).unwrap_or_default();
        let parts = [
            ("id", id),
            ("batch", given("batch")),
            ("q", given("q")),
            ("to", given("to")),
            ("problem", given("problem")),
            ("show", show),
        ];
        let parts = parts.into_iter().filter(|(_, value)| !value.is_empty());
        let parts: Vec<_> = parts
            .map(|(name, value)| format!("{name}={}", url_encode(value)))
            .collect();
        parts.join("&")
    }
}

/// Redirects, so that a reload does not repeat the action.
fn redirect(path: &str) -> Answer {
    Answer::text(303, "").header("Location", path)
}

fn url_encode(value: &str) -> String {
    percent_encoding::utf8_percent_encode(value, percent_encoding::NON_ALPHANUMERIC).to_string()
}

fn display_host_name() -> String {
    let info = std::fs::read_to_string("/etc/machine-info").unwrap_or_default();
    let pretty = info
        .lines()
        .find_map(|line| line.strip_prefix("PRETTY_HOSTNAME="));
    let pretty = pretty
        .map(|name| name.trim_matches(['"', '\'']).to_owned())
        .filter(|name| !name.is_empty());
    pretty.unwrap_or_else(|| {
        rustix::system::uname()
            .nodename()
            .to_string_lossy()
            .into_owned()
    })
}

fn render(template: &str, words: &Words, values: Value) -> String {
    static TEMPLATES: OnceLock<Environment<'static>> = OnceLock::new();
    let templates = TEMPLATES.get_or_init(|| {
        let mut all = Environment::new();
        for (name, text) in [
            ("frame.html", include_str!("frame.html")),
            ("welcome.html", include_str!("welcome.html")),
            ("login.html", include_str!("login.html")),
            ("logins.html", include_str!("logins.html")),
            ("original.html", include_str!("original.html")),
            ("said.html", include_str!("said.html")),
            ("search.html", include_str!("search.html")),
            ("handled.html", include_str!("handled.html")),
            ("home.html", include_str!("home.html")),
            ("list.html", include_str!("list.html")),
            ("office.html", include_str!("office/office.html")),
            ("report.html", include_str!("office/report.html")),
            ("reconcile.html", include_str!("office/reconcile.html")),
            ("erase.html", include_str!("office/erase.html")),
            ("opt_outs.html", include_str!("office/opt_outs.html")),
            (
                "opt_out_form.html",
                include_str!("office/opt_out_form.html"),
            ),
            (
                "opt_outs_added.html",
                include_str!("office/opt_outs_added.html"),
            ),
            ("download.html", include_str!("download.html")),
            ("lists/batch.html", include_str!("lists/batch.html")),
            ("lists/batches.html", include_str!("lists/batches.html")),
            ("lists/call.html", include_str!("lists/call.html")),
            ("lists/line.html", include_str!("lists/line.html")),
            ("lists/question.html", include_str!("lists/question.html")),
            ("lists/summary.html", include_str!("lists/summary.html")),
            ("lists/change.html", include_str!("lists/change.html")),
            ("lists/changes.html", include_str!("lists/changes.html")),
            ("lists/compose.html", include_str!("lists/compose.html")),
            (
                "lists/compose_preview.html",
                include_str!("lists/compose_preview.html"),
            ),
            (
                "lists/destination.html",
                include_str!("lists/destination.html"),
            ),
            ("lists/file.html", include_str!("lists/file.html")),
            ("lists/table.html", include_str!("lists/table.html")),
            ("lists/text.html", include_str!("lists/text.html")),
            ("resend.html", include_str!("resend.html")),
            ("lists/preview.html", include_str!("lists/preview.html")),
            ("lists/rows.html", include_str!("lists/rows.html")),
            ("lists/send.html", include_str!("lists/send.html")),
            ("story.html", include_str!("story.html")),
            ("ask.html", include_str!("ask.html")),
            ("one.html", include_str!("one.html")),
            ("reschedule.html", include_str!("reschedule.html")),
            ("many.html", include_str!("many.html")),
            ("step.html", include_str!("step.html")),
            ("left.html", include_str!("left.html")),
            ("stop.html", include_str!("stop.html")),
            ("start.html", include_str!("start.html")),
        ] {
            all.add_template(name, text).expect("a test renders each");
        }
        // Both languages stand side by side in the templates.
        all.add_function(
            "t",
            |state: &State<'_, '_>, english: Value, korean: Value| {
                if words_of(state).ko { korean } else { english }
            },
        );
        all.add_function("at", |state: &State<'_, '_>, ms: i64| {
            words_of(state).at(ms)
        });
        all.add_function("appointment", |state: &State<'_, '_>, at: &str| {
            words_of(state).appointment(at)
        });
        all.add_function("now", |state: &State<'_, '_>, form: &str| {
            let words = words_of(state);
            words.time(words.now_ms, form)
        });
        all.add_function("age", |state: &State<'_, '_>, since_ms: i64| {
            let words = words_of(state);
            words.span(words.now_ms - since_ms)
        });
        all.add_function("icon", |name: &str| {
            Value::from_safe_string(icons::svg(name))
        });
        all.add_function("fact", |sign: &str, text: &str, detail: Option<&str>| {
            let detail = detail.map(|detail| format!("<small>{}</small>", HtmlEscape(detail)));
            let sign = icons::svg(sign);
            let text = HtmlEscape(text);
            let detail = detail.unwrap_or_default();
            Value::from_safe_string(format!("<li>{sign}<div>{text}{detail}</div></li>"))
        });
        // Lets a long name wrap after an underscore.
        all.add_function("name", |text: &str| {
            Value::from_safe_string(HtmlEscape(text).to_string().replace('_', "_<wbr>"))
        });
        all.add_function("url", |value: &str| url_encode(value));
        all
    });
    let values = context! { words => Value::from_object(words.clone()), ..values };
    let page = templates
        .get_template(template)
        .and_then(|page| page.render(values));
    page.unwrap_or_else(|error| {
        log::error!(
            "cannot render the template {template}: error in line {}",
            error.line().unwrap_or(0)
        );
        String::new()
    })
}

fn words_of(state: &State<'_, '_>) -> Arc<Words> {
    let words = state
        .lookup("words")
        .and_then(|words| words.downcast_object());
    words.expect("`render` puts them there")
}

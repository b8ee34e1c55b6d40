//! A request of a logged-in user: its fields, its rights, and the frame around each screen.

use std::str::FromStr;

use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::{Answer, Head};

use super::words::Words;
use super::{PAGES, is_same_origin, render, search, upload, url_encode};
use crate::base::text::remark::Remark;
use crate::model::condition::Scope;
use crate::model::reason::Reason;
use crate::operations::access::page::digest_of;
use crate::operations::destinations::status::DestinationStatus;
use crate::operations::health::status::Overview;
use crate::operations::text::words::sentence;
use crate::operations::{GetStatus, Kind, Operator, Refusal, Request};
use crate::store::inbox::StoredLogin;
use crate::store::inbox::rules::seen::Seen;

/// One request of a logged-in user.
pub(super) struct Visit<'a> {
    pub(super) operator: &'a Operator,
    pub(super) head: &'a Head,
    pub(super) body: &'a [u8],
    /// The names and values in the form body, followed by those in the query.
    pub(super) fields: Vec<(String, String)>,
    pub(super) words: &'a Words,
    pub(super) login: StoredLogin,
    /// The CSRF token.
    token: String,
    pub(super) overview: Overview,
    /// How far the inbox had come before this request read anything.
    pub(super) seen: Seen,
}

impl<'a> Visit<'a> {
    pub(super) fn new(
        operator: &'a Operator,
        head: &'a Head,
        body: &'a [u8],
        words: &'a Words,
        login: StoredLogin,
        cookie: &str,
    ) -> Result<Self, Refusal> {
        let fields = upload::form(head, body)
            .into_iter()
            .chain(head.parameters())
            .map(|(name, value)| match name.as_ref() {
                "q" => (name.into_owned(), search::with_plain_digits(&value)),
                _ => (name.into_owned(), value.into_owned()),
            })
            .collect();
        let token = digest_of(&format!("form {cookie}"));
        let seen = operator.seen()?;
        let overview = GetStatus::default().answer(operator, &login.who)?;

        let visit = Self {
            operator,
            head,
            body,
            fields,
            words,
            login,
            token,
            overview,
            seen,
        };
        Ok(visit.with_masked_pauses())
    }

    /// Runs a request in the user's name.
    pub(super) fn run<R: Request>(&self, request: &R) -> Result<R::Answer, Refusal> {
        request.answer(self.operator, &self.login.who)
    }

    /// The trimmed value of a field, or `None` if it is missing or empty.
    pub(super) fn field(&self, name: &str) -> Option<&str> {
        let (_, value) = self.fields.iter().find(|(known, _)| known == name)?;
        Some(value.trim()).filter(|value| !value.is_empty())
    }

    pub(super) fn number<T: FromStr>(&self, name: &str) -> Option<T> {
        self.field(name)?.parse().ok()
    }

    /// The lines of a field that takes a list, however often it is given.
    pub(super) fn lines(&self, name: &str) -> Vec<String> {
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

    /// A remark as a sentence in the user's language.
    pub(super) fn remark(
        &self,
        Remark {
            code, text, korean, ..
        }: &Remark,
    ) -> String {
        if !self.words.ko {
            sentence(text)
        } else if korean.is_empty() {
            let reason = format!("{code}: {text}");
            format!("{}.", self.words.explain(Reason::parse(&reason)))
        } else {
            format!("{korean}.")
        }
    }

    pub(super) fn answer(self) -> Result<Answer, Refusal> {
        let acts = self.head.method == "POST";
        if acts {
            self.check_form()?;
        }

        match PAGES.iter().find(|(path, ..)| *path == self.head.path()) {
            Some((_, ask, act)) if acts => self.act_once(*act, *ask),
            Some((_, show, _)) => show(&self),
            None => self.nothing(),
        }
    }

    pub(super) fn nothing(&self) -> Result<Answer, Refusal> {
        let text = self
            .words
            .say("There is no such page.", "없는 페이지입니다.");
        Ok(self.refused(Kind::NotFound, text))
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

    pub(super) fn require_changes(&self) -> Result<(), Refusal> {
        if self.login.may_act {
            return Ok(());
        }
        let text = self
            .words
            .say("You have view-only access.", "조회 권한만 있습니다.");
        Err(Refusal::new(Kind::NotPermitted, text))
    }

    pub(super) fn require_lists(&self) -> Result<(), Refusal> {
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
    pub(super) fn render(&self, template: &str, values: Value) -> Answer {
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
            seen => self.seen_field(),
            outdated => self.outdated(),
            may_act => self.login.may_act,
            may_send_lists => self.login.may_send_lists,
            login_ends => self.login_ends(),
            host => display_host_name(),
            zone => self.words.zone(),
            version => env!("CARGO_PKG_VERSION"),
            at_path => path,
            is_posted => self.head.method == "POST",
            here => format!("{path}?{query}lang="),
            ..values
        };
        render(200, template, self.words, page)
    }

    pub(super) fn destination(&self, name: &str) -> Option<&DestinationStatus> {
        let mut destinations = self.overview.destinations.iter();
        destinations.find(|one| one.name == name)
    }

    /// The selected tab or state.
    pub(super) fn shown(&self) -> &str {
        self.field("show").unwrap_or_default()
    }

    pub(super) fn message_url(&self, id: &str) -> String {
        format!("/message?{}", self.query(id, self.shown()))
    }

    /// The query for a message, or for a list if `id` is empty. It keeps the list's filters for the
    /// back link.
    pub(super) fn query(&self, id: &str, show: &str) -> String {
        let given = |name| self.field(name).unwrap_or_default();
        let parts = [
            ("id", id),
            ("batch", given("batch")),
            ("q", given("q")),
            ("to", given("to")),
            ("problem", given("problem")),
            ("kind", given("kind")),
            ("from", given("from")),
            ("until", given("until")),
            ("no_lists", given("no_lists")),
            ("account", given("account")),
            ("cause", given("cause")),
            ("latest", given("latest")),
            ("show", show),
        ];

        let parts: Vec<_> = parts
            .into_iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(name, value)| format!("{name}={}", url_encode(value)))
            .collect();
        parts.join("&")
    }
}

/// The machine's pretty host name, or else its node name.
fn display_host_name() -> String {
    let info = std::fs::read_to_string("/etc/machine-info").unwrap_or_default();
    let pretty = info
        .lines()
        .find_map(|line| line.strip_prefix("PRETTY_HOSTNAME="));
    let pretty = pretty.unwrap_or_default().trim_matches(['"', '\'']);
    if !pretty.is_empty() {
        return pretty.to_owned();
    }

    let system = rustix::system::uname();
    system.nodename().to_string_lossy().into_owned()
}

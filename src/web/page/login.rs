//! Signing in and out, the session cookie, and the list of logins.
//!
//! A link works once, and opening it sets the session cookie. Browsers and other programs may fetch
//! a link that nobody has clicked, so a GET only shows a form, whose POST uses up the link. The
//! exception is a plain GET of a loopback link, on which scripts rely.

use minijinja::{Value, context};
use onceward_wire::{Answer, Head};

use super::words::{Words, say};
use super::{Visit, cookie, is_same_origin, notice, redirect, render, upload};
use crate::operations::access::page::{LOCAL_LINK, PUBLIC_LINK, lifetime_ms, new_nonce};
use crate::operations::{Kind, ListLogins, Operator, Refusal, RevokeLogins};
use crate::store::inbox::StoredLogin;
use crate::web::proxy;

/// How long before the end of a login the page warns.
const WARNING_MS: i64 = 7 * 86_400_000;

pub(super) fn link_code(path: &str) -> Option<&str> {
    path.strip_prefix(LOCAL_LINK)
        .or_else(|| path.strip_prefix(PUBLIC_LINK))
}

pub(super) fn session_cookie<'a>(operator: &Operator, head: &'a Head) -> Option<&'a str> {
    cookie(head, &cookie_name(operator, head))
}

/// The name of the session cookie. It includes the port, because browsers share cookies between
/// ports, and an administrator of several branches has a tunnel to each. The prefix `__Host-` keeps
/// sibling domains and plain HTTP from setting the cookie.
fn cookie_name(operator: &Operator, head: &Head) -> String {
    let port = head
        .header("Host")
        .and_then(|host| host.rsplit_once(':'))
        .map(|(_, port)| port);
    match proxy::public_url(operator, head) {
        Some(_) => format!("__Host-onceward-{}", port.unwrap_or("443")),
        None => format!("onceward-{}", port.unwrap_or("80")),
    }
}

pub(super) fn cookie_attributes(operator: &Operator, head: &Head) -> String {
    let secure = if proxy::public_url(operator, head).is_some() {
        "; Secure"
    } else {
        ""
    };
    format!("Path=/; HttpOnly; SameSite=Lax{secure}")
}

fn set_session(operator: &Operator, head: &Head, value: &str, lifetime_ms: i64) -> String {
    let name = cookie_name(operator, head);
    let attributes = cookie_attributes(operator, head);
    format!(
        "{name}={value}; {attributes}; Max-Age={}",
        lifetime_ms / 1_000
    )
}

pub(super) fn open_link(
    operator: &Operator,
    head: &Head,
    body: &[u8],
    code: &str,
    words: &Words,
) -> Result<Answer, Refusal> {
    if is_deliberate(operator, head) {
        let form = upload::form(head, body);
        let nonce = form.iter().find(|(name, _)| name == "nonce");
        if let Some(cookie) = operator.sign_in(code, nonce.map(|(_, value)| value.as_ref()))? {
            // Not a redirect, because scripts expect the status 200.
            let page = render(200, "welcome.html", words, context! {});
            let session = set_session(operator, head, &cookie, lifetime_ms(code));
            return Ok(page.header("Set-Cookie", &session));
        }
    } else if let Some(link) = operator.unused_link(code)? {
        let values = context! {
            step => "in",
            login => describe(&link, words),
            nonce => new_nonce(),
            period => period(words, lifetime_ms(code)),
        };
        return Ok(render(200, "login.html", words, values));
    }

    if let Some(cookie) = session_cookie(operator, head)
        && operator.session(cookie)?.is_some()
    {
        return Ok(redirect("/"));
    }
    Ok(invalid_link(words))
}

/// A login's lifetime to the minute: `365 days`, `1 hour 30 minutes`.
fn period(words: &Words, ms: i64) -> String {
    let minutes = ms / 60_000;
    let units = [
        (minutes / 1_440, words.say("day", "일")),
        (minutes / 60 % 24, words.say("hour", "시간")),
        (minutes % 60, words.say("minute", "분")),
    ];

    let mut parts = Vec::new();
    for (count, unit) in units {
        if count > 0 {
            let plural = if count == 1 { "" } else { "s" };
            parts.push(say!(words, "{count} {unit}{plural}", "{count}{unit}"));
        }
    }
    parts.join(" ")
}

/// Whether this request may use up the link. Scripts rely on a plain GET of a loopback link.
fn is_deliberate(operator: &Operator, head: &Head) -> bool {
    let is_local =
        head.path().starts_with(LOCAL_LINK) && proxy::public_url(operator, head).is_none();
    let is_prefetch = ["Sec-Purpose", "Purpose", "X-Purpose", "X-Moz"]
        .iter()
        .any(|name| head.header(name).is_some());

    match head.method.as_str() {
        "POST" => is_same_origin(operator, head),
        "GET" => is_local && !is_prefetch,
        _ => false,
    }
}

fn invalid_link(words: &Words) -> Answer {
    let title = words.say(
        "This link is used or has expired.",
        "이미 사용했거나 만료된 링크입니다.",
    );
    let text = words.say(
        "If you have signed in with it, open it in that browser, because chat apps have their own. A link works once, within 10 minutes. If you have not used it, tell your administrator and ask for a new one.",
        "이미 로그인했다면 메신저 안이 아닌, 로그인했던 브라우저에서 열어 주세요. 링크는 10분 안에 한 번만 쓸 수 있습니다. 사용한 적이 없다면 서버 담당자에게 알리고 새 링크를 받아 주세요.",
    );
    unauthorized(words, title, text)
}

/// The notice for a browser without a cookie, such as the one inside a chat app.
pub(super) fn required(words: &Words) -> Answer {
    let title = words.say(
        "Open this link in the browser where you signed in.",
        "로그인했던 브라우저에서 이 링크를 열어 주세요.",
    );
    let ask = ask_for_link(words);
    let text = say!(
        words,
        "Chat apps have their own browser, so choose “Open in browser” in the app’s menu. If you have never signed in, or your sign-in has ended, you need a sign-in link. {ask}",
        "메신저는 자체 브라우저를 쓰므로 메뉴에서 ‘다른 브라우저로 열기’를 선택하세요. 로그인한 적이 없거나 로그인이 종료되었다면 접속 링크가 필요합니다. {ask}"
    );
    unauthorized(words, title, &text)
}

/// The notice for a cookie whose login has expired or was revoked.
pub(super) fn ended(words: &Words) -> Answer {
    let title = words.say("You need a sign-in link.", "접속 링크가 필요합니다.");
    let ask = ask_for_link(words);
    let text = say!(
        words,
        "Your sign-in has ended. {ask}",
        "로그인이 종료되었습니다. {ask}"
    );
    unauthorized(words, title, &text)
}

fn ask_for_link(words: &Words) -> &'static str {
    words.say(
        "Ask your administrator to run “onceward page --name NAME”, with “--send-lists” if you also send messages.",
        "서버 담당자에게 요청해 주세요. ‘onceward page --name 이름’으로 만들며, 메시지도 보내려면 ‘--send-lists’를 붙입니다.",
    )
}

/// A notice with the status 401, and a link to the home page.
fn unauthorized(words: &Words, title: &str, text: &str) -> Answer {
    let values = context! { title, text, offers_home => true };
    render(401, "said.html", words, values)
}

fn describe(login: &StoredLogin, words: &Words) -> Value {
    let rights = if !login.may_act {
        words.say("Can only view", "조회만 가능")
    } else if login.may_send_lists {
        words.say(
            "Can view, make changes and send to a list",
            "조회, 변경, 명단 발송 가능",
        )
    } else {
        words.say("Can view and make changes", "조회, 변경 가능")
    };

    let state = if login.is_link {
        let at = words.at(login.expires_at_ms);
        say!(
            words,
            "Unused link, valid until {at}",
            "사용 전 링크, {at}까지 유효"
        )
    } else {
        let form = words.say("%-d %b %Y %H:%M", "%Y년 %-m월 %-d일 %H:%M");
        let at = words.time(login.expires_at_ms, form);
        say!(words, "Signed in until {at}", "{at}까지 로그인 유지")
    };

    context! { id => login.id.as_str(), who => words.person(&login.who), rights, state }
}

impl Visit<'_> {
    /// The warning that this login is about to end.
    pub(super) fn login_ends(&self) -> Option<String> {
        let words = self.words;
        if self.login.expires_at_ms - words.now_ms > WARNING_MS {
            return None;
        }

        let at = words.day_at(self.login.expires_at_ms);
        Some(say!(
            words,
            "Your sign-in ends soon ({at}). Ask your administrator for a new link. Sending is not affected.",
            "{at}에 로그인이 만료됩니다. 서버 담당자에게 새 접속 링크를 요청해 주세요. 발송에는 영향이 없습니다."
        ))
    }

    pub(super) fn ask_to_log_out(&self) -> Result<Answer, Refusal> {
        let values = context! { step => "out", login => describe(&self.login, self.words) };
        Ok(self.render("login.html", values))
    }

    pub(super) fn log_out(&self) -> Result<Answer, Refusal> {
        self.operator.log_out(&self.login)?;

        let title = self.words.say("You are signed out.", "로그아웃했습니다.");
        let text = self.words.say(
            "To sign in again, ask your administrator for a link.",
            "다시 접속하려면 서버 담당자에게 링크를 요청해 주세요.",
        );
        let cookie = set_session(self.operator, self.head, "", 0);
        Ok(notice(self.words, 200, title, text, None).header("Set-Cookie", &cookie))
    }

    pub(super) fn logins(&self) -> Result<Answer, Refusal> {
        let logins: Vec<Value> = self
            .all_logins()?
            .iter()
            .map(|login| describe(login, self.words))
            .collect();
        let values = context! { logins, own => self.login.id.as_str() };
        Ok(self.render("logins.html", values))
    }

    pub(super) fn ask_to_revoke(&self) -> Result<Answer, Refusal> {
        let logins = self.all_logins()?;
        let id = self.field("login");
        let Some(login) = logins.iter().find(|login| Some(login.id.as_str()) == id) else {
            return Ok(redirect("/logins"));
        };

        let values = context! { step => "revoke", login => describe(login, self.words) };
        Ok(self.render("login.html", values))
    }

    pub(super) fn revoke(&self) -> Result<Answer, Refusal> {
        let ids = vec![self.field("login").unwrap_or_default().to_owned()];
        match self.run(&RevokeLogins { ids, all: false }) {
            // A second tap finds the login gone.
            Err(refusal) if refusal.kind != Kind::NotFound => Err(refusal),
            _ => Ok(redirect("/logins")),
        }
    }

    fn all_logins(&self) -> Result<Vec<StoredLogin>, Refusal> {
        self.require_changes()?;
        Ok(self.run(&ListLogins {})?.logins)
    }
}

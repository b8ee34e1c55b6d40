//! `page`: one-time login links, and the browser sessions that they create.
//!
//! A link carries a random code. Opening it uses the code up, and gives the browser a new random
//! cookie. The inbox stores only the SHA-256 digest of each.
//!
//! After a double tap, a browser drops the first response with its cookie. So each sign-in form has
//! a random nonce, and the cookie is derived from the code and that nonce. The same form gets the
//! same cookie again, while another browser has another nonce, and gets none.

use jiff::Span;
use jiff::tz::TimeZone;
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

use crate::base::clock;
use crate::model::fingerprint::random;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::store::inbox::StoredLogin;
use crate::store::inbox::logins;

const LINK_LIFETIME_MS: i64 = 10 * 60_000;
/// The default lifetime of a browser session.
pub(crate) const BROWSER_MS: i64 = 30 * 86_400_000;
/// The lifetimes that `--for` accepts. Browsers keep no cookie for longer than 400 days. The
/// minimum refuses `6m`, which means minutes but is typed for months.
const LIFETIMES_MS: std::ops::RangeInclusive<i64> = 3_600_000..=400 * 86_400_000;

/// The path of a link to the loopback address, which logs in as soon as it is opened.
pub(crate) const LOCAL_LINK: &str = "/login/";
/// The path of a link to the public address. Chat previews and QR scanners fetch these, so logging
/// in takes a button.
pub(crate) const PUBLIC_LINK: &str = "/sign-in/";
const NAME_LENGTH_MAX: usize = 60;
const NONCE_BYTES: usize = 16;

/// A link that logs one browser in.
#[derive(Clone, Debug, Default, Serialize, Deserialize, clap::Args)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct CreateLogin {
    /// Create a read-only login
    #[arg(long)]
    pub read_only: bool,
    /// Also allow this login to send to a list
    #[arg(long)]
    pub send_lists: bool,
    /// Person or device that the login is for; shown in the list of logins and in the audit log
    #[arg(long)]
    pub name: Option<String>,
    /// Link to the loopback address even if a public URL is configured
    #[arg(long)]
    pub local: bool,
    /// How long the login lasts once the link is opened, like 8h, 90d or 1y [default: 30d]
    #[arg(long = "for", value_name = "DURATION")]
    #[serde(rename = "for")]
    pub(crate) lifetime: Option<String>,
}

impl CreateLogin {
    /// The secret of a new link, followed by the login's lifetime. The stored digest covers both,
    /// so an edited link does not work.
    fn new_code(&self) -> Result<String, Refusal> {
        let Some(text) = &self.lifetime else {
            return Ok(random::<16>());
        };

        let today = clock::local(clock::wall_ms(), &TimeZone::UTC).date();
        let lifetime = text
            .parse::<Span>()
            .and_then(|span| span.to_duration(today))
            .ok();
        let ms = lifetime.and_then(|lifetime| i64::try_from(lifetime.as_millis()).ok());
        let Some(ms) = ms.filter(|ms| LIFETIMES_MS.contains(ms)) else {
            return Err(Refusal::new(
                Kind::Usage,
                "--for must be a duration from 1h to 400d, like 8h, 90d, 6mo or 1y",
            ));
        };

        Ok(format!("{}-{ms}", random::<16>()))
    }

    /// The login's name in the audit log. It includes the creator, so that a chosen name cannot
    /// impersonate another user.
    fn audit_name(&self, creator: &str) -> Result<String, Refusal> {
        let Some(name) = self.name.as_deref().map(str::trim) else {
            return Ok(creator.to_owned());
        };
        if !(1..=NAME_LENGTH_MAX).contains(&name.chars().count()) || name.contains(char::is_control)
        {
            let text = format!("--name must be one line of 1 to {NAME_LENGTH_MAX} characters");
            return Err(Refusal::new(Kind::Usage, text));
        }

        Ok(format!("{name} ({creator})"))
    }
}

/// The answer to [`CreateLogin`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Link {
    /// The URL to open in a browser.
    pub url: String,
}

impl Request for CreateLogin {
    const NAME: &'static str = "page";
    type Answer = Link;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Link, Refusal> {
        if self.read_only && self.send_lists {
            let text =
                "a read-only login cannot send to a list. Use either --read-only or --send-lists";
            return Err(Refusal::new(Kind::Usage, text));
        }
        let Some(address) = operator.settings.listen.http else {
            let text = "the web page is not enabled. Set http = \"127.0.0.1:7780\" under [listen] in the settings, and restart the agent";
            return Err(Refusal::unavailable(text));
        };

        let code = self.new_code()?;
        let link = digest_of(&code);
        let name = self.audit_name(who)?;
        let may_act = !self.read_only;
        let send_lists = self.send_lists;
        operator.write(move |turn| {
            turn.add_login_link(&link, &name, may_act, turn.now_ms + LINK_LIFETIME_MS)?;
            if send_lists {
                turn.allow_sending_lists(&link)?;
            }
            Ok(())
        })?;

        let url = match &operator.settings.listen.public_url {
            Some(public) if !self.local => format!("{public}{PUBLIC_LINK}{code}"),
            _ => format!("http://{address}{LOCAL_LINK}{code}"),
        };
        Ok(Link { url })
    }
}

impl Operator {
    /// Exchanges a link's code for a cookie. A form with a nonce can be repeated for as long as a link lasts.
    pub(crate) fn sign_in(
        &self,
        code: &str,
        nonce: Option<&str>,
    ) -> Result<Option<String>, Refusal> {
        let cookie = match nonce.filter(|nonce| nonce.len() == 2 * NONCE_BYTES) {
            Some(nonce) => digest_of(&format!("session {code} {nonce}")),
            None => random::<16>(),
        };

        // Reading first keeps strangers from causing commits.
        if self.unused_link(code)?.is_some() && self.use_link(code, &cookie)? {
            return Ok(Some(cookie));
        }

        let Some(session) = self.session(&cookie)? else {
            return Ok(None);
        };
        let opened_ms = session.expires_at_ms - lifetime_ms(code);
        Ok((clock::wall_ms() < opened_ms + LINK_LIFETIME_MS).then_some(cookie))
    }

    /// Turns a link into the session with this cookie. False if the link is used or expired.
    fn use_link(&self, code: &str, cookie: &str) -> Result<bool, Refusal> {
        let link = digest_of(code);
        let browser = digest_of(cookie);
        let lifetime_ms = lifetime_ms(code);

        self.write(move |turn| turn.open_login_link(&link, &browser, turn.now_ms + lifetime_ms))
    }

    /// Looks a link up without using it.
    pub(crate) fn unused_link(&self, code: &str) -> Result<Option<StoredLogin>, Refusal> {
        let found = logins::find_login(&*self.read()?, &digest_of(code), clock::wall_ms())?;
        Ok(found.filter(|login| login.is_link))
    }

    /// The browser session that has this cookie.
    pub(crate) fn session(&self, cookie: &str) -> Result<Option<StoredLogin>, Refusal> {
        let found = logins::find_login(&*self.read()?, &digest_of(cookie), clock::wall_ms())?;
        Ok(found.filter(|login| !login.is_link))
    }
}

/// The secret of one sign-in form.
pub(crate) fn new_nonce() -> String {
    random::<NONCE_BYTES>()
}

/// The lifetime of the login that a link with this code creates.
pub(crate) fn lifetime_ms(code: &str) -> i64 {
    let given = code.split_once('-').and_then(|(_, ms)| ms.parse().ok());
    given
        .filter(|ms| LIFETIMES_MS.contains(ms))
        .unwrap_or(BROWSER_MS)
}

/// SHA-256 in hexadecimal digits.
pub(crate) fn digest_of(text: &str) -> String {
    hex::encode(digest(&SHA256, text.as_bytes()).as_ref())
}

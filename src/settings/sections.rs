//! The settings sections that do not depend on an adapter, each with its parser and defaults.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use jiff::civil::Time;
use jiff::tz::TimeZone;
use toml::de::DeValue;

use super::postgres_url::{NOT_A_URL, PostgresUrl};
use super::proxy;
use super::public_url::PublicUrl;
use super::reader::Section;
use super::secret::{Secret, Secrets};
use super::values::{
    duration, list, path, size, text, text_if, time_of_day, unless_empty, url, whole, yes_or_no,
    zone,
};
use crate::base::clock::zone_named;
use crate::base::text::language::Language;
use crate::base::text::pattern::is_match;
use crate::model::recipient::Region;

/// `[agent]`
#[derive(Clone, PartialEq, Debug)]
pub struct AgentSettings {
    /// The directory of `inbox.db` and `outbox.db`.
    pub state_dir: PathBuf,
    /// Any value but `production` restricts sending to `allowed_recipients`.
    pub environment: String,
    /// The only recipients outside production.
    pub allowed_recipients: Vec<String>,
    /// The time zone of sending hours and displayed times.
    pub timezone: TimeZone,
    /// The region of phone numbers that have no country code.
    pub region: Region,
    /// Whether `region` is written, and not only the default.
    pub(crate) has_region: bool,
    /// The daily period in which late messages wait.
    pub(crate) quiet_hours: Option<(Time, Time)>,
}

impl AgentSettings {
    pub(crate) fn zone_name(&self) -> &str {
        self.timezone.iana_name().unwrap_or("UTC")
    }

    pub(crate) fn is_production(&self) -> bool {
        self.environment == "production"
    }

    pub(crate) fn read(section: &Section<'_>, secrets: Secrets<'_>) -> Self {
        const ZONE: &str = "'Asia/Seoul'";
        // Errors must not quote phone numbers.
        let recipient = |entry: &DeValue<'_>| match entry.as_str() {
            Some(number) => Ok(number.to_owned()),
            None => Err("is not a quoted string".into()),
        };
        let default_zone = || {
            zone_named("Asia/Seoul").unwrap_or_else(|| {
                section.problem(
                    "timezone",
                    "defaults to Asia/Seoul, which is not installed; install the tzdata package",
                );
                TimeZone::UTC
            })
        };
        let region = |value: &DeValue<'_>| some_text(value)?.parse().map_err(str::to_owned);
        let period = |value: &DeValue<'_>| match list(time_of_day)(value)?[..] {
            [] => Ok(None),
            [from, until] if from != until => Ok(Some((from, until))),
            _ => Err(
                "is not a period, expected two different times like [\"21:00\", \"08:00\"], or []"
                    .into(),
            ),
        };

        let region: Option<Region> = section.optional("region", "'KR'", region);

        let agent = Self {
            state_dir: section.get("state_dir", "'/var/lib/onceward'", path(secrets.beside)),
            environment: section.get("environment", "'production'", some_text),
            allowed_recipients: section.get("allowed_recipients", "[]", list(recipient)),
            timezone: section
                .optional("timezone", ZONE, zone)
                .unwrap_or_else(default_zone),
            region: region.unwrap_or_default(),
            has_region: region.is_some(),
            quiet_hours: section.get("quiet_hours", "[]", period),
        };

        if section.are_sound(&["environment", "allowed_recipients"]) {
            agent.check_environment(section);
        }
        agent
    }

    fn check_environment(&self, section: &Section<'_>) {
        match (self.is_production(), self.allowed_recipients.is_empty()) {
            (false, true) => section.problem(
                "environment",
                format!(
                    "is {:?}, which is a test environment, but allowed_recipients is empty, so nothing would be sent. List the \
                     test recipients, or use \"production\"",
                    self.environment
                ),
            ),
            (true, false) => section.forbid_sending(
                "allowed_recipients",
                "is set, but environment is \"production\", which sends to anyone. On a live server, delete this list, because \
                 another environment would skip real orders. Only on a test system, write environment = \"test\"",
            ),
            _ => {}
        }
    }
}

/// `[relay]`
#[derive(Clone, PartialEq, Debug)]
pub struct RelaySettings {
    /// Poll interval when no commit is detected.
    pub poll: Duration,
}

impl RelaySettings {
    pub(crate) fn read(section: Section<'_>) -> Self {
        Self {
            poll: section.get("poll", "'2s'", duration("100ms", "1m")),
        }
    }
}

/// `[retry]`: for messages that were certainly not sent. After the last attempt they are PARKED.
#[derive(Clone, PartialEq, Debug)]
pub struct RetrySettings {
    /// The first retries.
    pub quick: Repeat,
    /// The retries that follow the quick ones.
    pub later: Repeat,
}

/// `{ times = 2, every = "1s" }`
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Repeat {
    /// The number of retries.
    pub times: u32,
    /// The delay before each retry.
    pub every: Duration,
}

impl RetrySettings {
    pub(crate) fn read(section: Section<'_>) -> Self {
        let repeat = |key, times, every| {
            let repeat = section.table(key);
            Repeat {
                times: repeat.get("times", times, whole(0, 1_000)),
                every: repeat.get("every", every, duration("0s", "7d")),
            }
        };
        Self {
            quick: repeat("quick", "2", "'1s'"),
            later: repeat("later", "3", "'10m'"),
        }
    }
}

/// `[[source]]`: an outbox in PostgreSQL, which several agents may share.
#[derive(Clone, PartialEq, Debug)]
pub struct SourceSettings {
    /// The source's name, which scopes its deduplication keys.
    pub name: String,
    /// `postgres://USER@HOST/DATABASE`, without a password.
    pub url: String,
    /// The password, if the server asks for one.
    pub password: Option<Secret>,
    /// CA certificates that replace the system's, if the URL uses TLS.
    pub ca_file: Option<PathBuf>,
}

impl SourceSettings {
    /// Whether this is a valid source name. `outbox` is reserved for the built-in source.
    pub fn can_be_called(name: &str) -> bool {
        let fits = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
        (1..=40).contains(&name.len()) && name.bytes().all(fits) && name != "outbox"
    }

    /// The way to send instead, if this is a URL of MySQL or MariaDB in any framework's spelling. It
    /// continues a sentence about the URL, and does not quote it.
    pub(crate) fn advice_for_mysql(url: &str) -> Option<&'static str> {
        is_match!(r"(?i)^(\w+:)*(mysql|mariadb)[\w+:-]*://", url).then_some(
            "is for MySQL or MariaDB, which cannot be a source. A job sends and cancels from a table there: see docs/developers/mysql.md",
        )
    }

    fn validate_url(&self) -> Result<(), String> {
        if let Some(advice) = Self::advice_for_mysql(&self.url) {
            return Err(advice.to_owned());
        }

        match self.url.split_once("://") {
            Some(("postgres" | "postgresql", _)) => {
                PostgresUrl::validate_setting(&self.url, self.ca_file.as_deref())
            }
            _ => Err(NOT_A_URL.to_owned()),
        }
    }

    pub(crate) fn read(section: Section<'_>, secrets: Secrets<'_>, above: &[Self]) -> Self {
        // Errors must not quote the URL, which may contain a password.
        let address = |value: &DeValue<'_>| {
            value
                .as_str()
                .filter(|url| !url.is_empty())
                .map(str::to_owned)
                .ok_or_else(|| NOT_A_URL.to_owned())
        };
        let name = text_if(
            "up to 40 letters, digits, - and _, and not \"outbox\"",
            Self::can_be_called,
        );

        let source = Self {
            name: section.required("name", "\"shop\"", name),
            url: section.required(
                "url",
                "\"postgres://onceward@db.example.com/shop\"",
                address,
            ),
            password: section.get("password", "''", unless_empty(secrets.get(|_| Ok(())))),
            ca_file: section.get("ca_file", "''", unless_empty(path(secrets.beside))),
        };

        if section.are_sound(&["url", "ca_file"])
            && !source.url.is_empty()
            && let Err(problem) = source.validate_url()
        {
            section.problem("url", problem);
        }

        section.check_name_is_free(
            "source",
            &source.name,
            above.iter().map(|other| &other.name),
        );

        source
    }
}

/// `[class.ADVERTISING]`: when advertising may be sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WindowSettings {
    /// Opening, local time.
    pub opens: Time,
    /// Closing, local time. If it is before `opens`, on the next day.
    pub closes: Time,
    /// No advertising is claimed after this time, so that requests in flight finish before
    /// `closes`.
    pub relay_until: Time,
    /// Whether `window` is in the file. If not, a Korean number gets these hours in Korean time.
    pub(crate) is_written: bool,
}

impl WindowSettings {
    pub(crate) fn read(section: Section<'_>) -> Self {
        let window = |value: &DeValue<'_>| match list(time_of_day)(value)?[..] {
            [opens, closes] if opens != closes => Ok((opens, closes)),
            _ => Err(
                "is not a time window, expected two different times like [\"08:00\", \"20:50\"]"
                    .into(),
            ),
        };
        let (opens, closes) = section.get("window", "['08:00', '20:50']", window);

        let before_closing = closes.wrapping_sub(jiff::SignedDuration::from_mins(10));
        let relay_until =
            section.optional("relay_until", "ten minutes before the end", time_of_day);
        let relay_until = relay_until.unwrap_or(before_closing);

        // The window may span midnight, so times are compared by their distance to the next
        // opening.
        let until_opening = |time: Time| time.duration_until(opens).as_secs().rem_euclid(86_400);
        let is_inside = relay_until != opens && until_opening(relay_until) >= until_opening(closes)
            || relay_until == closes;
        if section.are_sound(&["window", "relay_until"]) && !is_inside {
            section.problem("relay_until", "is not inside the window");
        }

        Self {
            opens,
            closes,
            relay_until,
            is_written: section.has("window"),
        }
    }
}

/// `[listen]`
#[derive(Clone, PartialEq, Debug)]
pub struct ListenSettings {
    /// The Unix socket of the local API.
    pub socket: PathBuf,
    /// The loopback address of the page, API and metrics.
    pub http: Option<SocketAddr>,
    /// The bearer token for the API on `http`.
    pub token: Option<Secret>,
    /// The address of a TLS proxy that forwards to `http`.
    pub public_url: Option<PublicUrl>,
}

impl ListenSettings {
    pub(crate) fn read(section: Section<'_>, secrets: Secrets<'_>) -> Self {
        let loopback = text("a loopback address like \"127.0.0.1:7780\"", |text| {
            text.parse()
                .ok()
                .filter(|address: &SocketAddr| address.ip().is_loopback())
        });
        let long_enough = |token: &str| match token.len() {
            16.. => Ok(()),
            _ => Err("is too short, expected at least 16 characters".into()),
        };

        let listen = Self {
            socket: section.get(
                "socket",
                "'/run/onceward/onceward.sock'",
                path(secrets.beside),
            ),
            http: section.get("http", "''", unless_empty(loopback)),
            token: section.get("token", "''", unless_empty(secrets.get(long_enough))),
            public_url: section.get("public_url", "''", unless_empty(PublicUrl::read)),
        };

        if listen.public_url.is_some() && listen.http.is_none() && section.are_sound(&["http"]) {
            section.problem(
                "public_url",
                "requires an address for the proxy to forward to. Set http = \"127.0.0.1:7780\"",
            );
        }

        listen
    }
}

/// `[alert]`
#[derive(Clone, PartialEq, Debug)]
pub struct AlertSettings {
    /// The URL of a Slack-compatible webhook.
    pub webhook: Option<Secret>,
    /// Proxy for the webhook.
    pub proxy: Option<String>,
    pub(crate) proxy_password: Option<Secret>,
    /// The URL that is called while the agent can send.
    pub(crate) heartbeat: Option<Secret>,
    pub(crate) heartbeat_interval: Duration,
    /// Trusted certificates for the webhook, instead of the system's.
    pub ca_file: Option<PathBuf>,
    /// A program and its arguments.
    pub command: Vec<String>,
    /// The timeout of `command`.
    pub command_timeout: Duration,
    /// The language of the alerts to `webhook` and `command`.
    pub(crate) language: Language,
    /// Minimum interval between alerts about the same problem.
    pub interval: Duration,
    /// Alert when a vendor permanently rejects a message.
    pub failed: bool,
    /// Alert when a due message has waited longer than this.
    pub backlog_age: Duration,
    /// Alert when `state_dir` has fewer free bytes than this. 0 disables the alert.
    pub disk_free: u64,
}

impl AlertSettings {
    pub(crate) fn read(section: Section<'_>, secrets: Secrets<'_>) -> Self {
        let command = |value: &DeValue<'_>| {
            let words = list(some_text)(value)?;
            // The service's PATH differs from that of the administrator's shell.
            if words
                .first()
                .is_some_and(|program| !program.starts_with('/'))
            {
                return Err(
                    "must start with an absolute path, for example [\"/usr/local/bin/notify\"]"
                        .into(),
                );
            }
            Ok(words)
        };
        let language = text("\"en\" or \"ko\"", |name| match name {
            "en" => Some(Language::En),
            "ko" => Some(Language::Ko),
            _ => None,
        });
        let secret_url = || unless_empty(secrets.get(|text| url(text).map(drop)));
        let (proxy, proxy_password) = proxy::read(&section, secrets);

        Self {
            webhook: section.get("webhook", "''", secret_url()),
            heartbeat: section.get("heartbeat", "''", secret_url()),
            heartbeat_interval: section.get("heartbeat_interval", "'1m'", duration("1s", "1d")),
            proxy,
            proxy_password,
            ca_file: section.get("ca_file", "''", unless_empty(path(secrets.beside))),
            command: section.get("command", "[]", command),
            command_timeout: section.get("command_timeout", "'30s'", duration("1s", "5m")),
            language: section.get("language", "'en'", language),
            interval: section.get("interval", "'15m'", duration("1s", "7d")),
            failed: section.get("failed", "true", yes_or_no),
            backlog_age: section.get("backlog_age", "'30m'", duration("1s", "30d")),
            disk_free: section.get("disk_free", "'256MiB'", size),
        }
    }
}

/// `[retention]`
#[derive(Clone, PartialEq, Debug)]
pub struct RetentionSettings {
    /// How long a finished message keeps its text and recipient.
    pub bodies: Duration,
    /// How long keys are kept for deduplication.
    pub keys: Duration,
    /// How long a message that waits for a person keeps its text and recipient. `None` is for ever.
    pub undecided: Option<Duration>,
}

impl RetentionSettings {
    pub(crate) fn read(section: Section<'_>) -> Self {
        let retention = Self {
            bodies: section.get("bodies", "'30d'", duration("1h", "3650d")),
            keys: section.get("keys", "'400d'", duration("1d", "3650d")),
            undecided: section.optional("undecided", "", duration("1d", "3650d")),
        };
        if section.are_sound(&["bodies", "keys"]) && retention.bodies > retention.keys {
            section.problem("bodies", "must not be longer than [retention].keys");
        }

        // `undecided` must fit in the whole days between the two limits.
        let days = retention.keys.saturating_sub(retention.bodies).as_secs() / 86_400;
        if section.are_sound(&["bodies", "keys"])
            && retention.undecided > Some(Duration::from_secs(days * 86_400))
        {
            section.problem(
                "undecided",
                "must not be longer than [retention].keys minus bodies",
            );
        }

        retention
    }
}

pub(crate) fn some_text(value: &DeValue<'_>) -> Result<String, String> {
    text_if("a non-empty quoted string", |text| !text.is_empty())(value)
}

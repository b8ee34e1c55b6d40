//! `[[destination]]`: where messages go. What every destination has, and what each type adds.

use std::path::PathBuf;
use std::time::Duration;

use toml::de::DeValue;

use super::http::HttpSettings;
use super::reader::Section;
use super::secret::{Secret, Secrets};
use super::values::{Rate, duration, path, rate, safe_url, text, unless_empty, url, whole, yes_or_no};

/// `[[destination]]`
#[derive(Clone, PartialEq, Debug)]
pub struct DestinationSettings {
    /// Unique.
    pub name: String,
    /// Its type, and what that needs.
    pub vendor: VendorSettings,
    /// `https://`, or `http://` to this machine.
    pub url: String,
    /// Longest time of a whole request.
    pub timeout: Duration,
    /// Longest time until it is connected.
    pub connect_timeout: Duration,
    /// Requests at the same time.
    pub threads: usize,
    /// Most requests.
    pub rate: Option<Rate>,
    /// So many unknown outcomes in a row close it; 0 = never.
    pub close_after_unknown: u32,
    /// A connection is used again only if it was idle for less.
    pub keep_alive: Duration,
    /// Trusted certificates; otherwise the system's.
    pub ca_file: Option<PathBuf>,
    /// Proxy for all requests.
    pub proxy: Option<String>,
}

/// What the type of a destination needs.
#[derive(Clone, PartialEq, Debug)]
#[expect(clippy::large_enum_variant, reason = "a handful per program, made once")]
pub enum VendorSettings {
    /// `type = "bizppurio"`
    BizPpurio(BizPpurioSettings),
    /// `type = "http"`
    Http(HttpSettings),
}

impl DestinationSettings {
    /// None if its type is not known: then nobody can say which keys it has. `above` are the destinations before it.
    pub(super) fn read(
        section: Section<'_>,
        threads: u32,
        secrets: Secrets<'_>,
        above: &[Self],
    ) -> Option<Self> {
        let kind = section.required(
            "type",
            "\"bizppurio\"",
            text("\"bizppurio\" or \"http\"", |text| {
                ["bizppurio", "http"].contains(&text).then(|| text.to_owned())
            }),
        );
        // With an unknown type, the keys that all types share are still checked, against the wider limits.
        let is_http = kind != "bizppurio";
        let insecure_http = section.get("insecure_http", "false", yes_or_no);
        let address = |value: &DeValue<'_>| {
            safe_url(insecure_http)(value).map(|_| value.as_str().unwrap_or_default().to_owned())
        };
        let timeout = section.get("timeout", "'15s'", duration("1s", "5m"));
        let connect_timeout =
            section.optional("connect_timeout", "a third of timeout, at most 5s", duration("100ms", "5m"));
        let threads_here = section.optional("threads", "as in [worker]", whole(1, 256));
        let destination = Self {
            name: section.required(
                "name",
                "\"gateway\"",
                text("1 to 40 characters from a-z, 0-9, _ and -", name),
            ),
            url: match is_http {
                true if kind.is_empty() => section.optional("url", "", address).unwrap_or_default(),
                true => section.required("url", "\"https://api.example.com/send\"", address),
                false => section.get("url", "'https://api.bizppurio.com'", address),
            },
            timeout,
            connect_timeout: connect_timeout.unwrap_or((timeout / 3).min(Duration::from_secs(5))),
            threads: threads_here.unwrap_or(threads) as usize,
            rate: section.get("rate", if is_http { "''" } else { "'20/s'" }, unless_empty(rate)),
            close_after_unknown: section.get("close_after_unknown", "10", whole(0, 1_000_000)),
            // BizPpurio closes idle connections after 4 s. A request on a closing one has an unknown outcome.
            keep_alive: section.get("keep_alive", "'1s'", duration("0s", if is_http { "1m" } else { "4s" })),
            ca_file: section.get("ca_file", "''", unless_empty(path(secrets.beside))),
            proxy: section.get("proxy", "''", unless_empty(proxy)),
            vendor: match is_http {
                true if kind.is_empty() => {
                    section.allow_any_key();
                    return None;
                }
                true => VendorSettings::Http(HttpSettings::read(&section, secrets)),
                false => VendorSettings::BizPpurio(BizPpurioSettings::read(&section, secrets)),
            },
        };
        if section.are_sound(&["timeout", "connect_timeout"]) && destination.connect_timeout > timeout {
            section.problem(
                "connect_timeout",
                "must not be longer than timeout, which covers the whole request",
            );
        }
        if above.iter().any(|other| other.name == destination.name && !other.name.is_empty()) {
            section.problem(
                "name",
                format!("is {:?}, which another destination already uses", destination.name),
            );
        }
        let account = destination.polled_account();
        if account.is_some() && above.iter().any(|other| other.polled_account() == account) {
            let what = "conflicts with another destination that polls this account's delivery reports. Each report is returned \
                        only once, so set reports = \"off\" here";
            section.problem("reports", what);
        }
        Some(destination)
    }

    /// So many messages can be sent within about a second, at most four times as many as there are workers.
    pub fn soon(&self) -> u32 {
        let by_rate = self.rate.map_or(u128::MAX, |rate| 1 + 1_000_000_000 / rate.gap().as_nanos().max(1));
        by_rate.min(4 * self.threads as u128) as u32
    }

    /// Whether this is the practice vendor, `onceward sandbox`: nobody gets what goes there.
    pub fn is_practice(&self) -> bool {
        self.url.trim_end_matches('/') == "http://127.0.0.1:7790"
    }

    /// Whether this destination fetches the delivery reports of the account that `other` sends with.
    pub(crate) fn polls_for(&self, other: &Self) -> bool {
        matches!(&other.vendor, VendorSettings::BizPpurio(vendor) if self.polled_account() == Some((&other.url, &vendor.account)))
    }

    /// Where it asks for reports.
    fn polled_account(&self) -> Option<(&str, &str)> {
        match &self.vendor {
            VendorSettings::BizPpurio(vendor) if matches!(vendor.reports, Reports::Poll(_)) => {
                Some((&self.url, &vendor.account))
            }
            _ => None,
        }
    }
}

fn name(text: &str) -> Option<String> {
    let fits = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"_-".contains(&byte);
    ((1..=40).contains(&text.len()) && text.bytes().all(fits)).then(|| text.to_owned())
}

pub(super) fn proxy(value: &DeValue<'_>) -> Result<String, String> {
    let uri = url(value.as_str().unwrap_or_default())?;
    match uri.path() {
        "" | "/" => Ok(uri.to_string()),
        _ => Err("has a path, expected only scheme, host and port, like \"http://proxy:3128\"".into()),
    }
}

/// `type = "bizppurio"`
#[derive(Clone, PartialEq, Debug)]
pub struct BizPpurioSettings {
    /// The account's id.
    pub account: String,
    /// Its password.
    pub password: Secret,
    /// The sender's number, as registered with the vendor.
    pub from: String,
    /// How delivery reports come back.
    pub reports: Reports,
}

/// How delivery reports come back.
#[derive(Clone, PartialEq, Debug)]
pub enum Reports {
    /// Not at all.
    Off,
    /// The agent asks for them this often.
    Poll(Duration),
    /// The vendor calls us. The secret is part of the address.
    Webhook(Secret),
}

impl BizPpurioSettings {
    fn read(section: &Section<'_>, secrets: Secrets<'_>) -> Self {
        // The login is `account:password`.
        let account = text("an account of at most 20 letters and digits", |text| {
            let fits = text.len() <= 20 && text.bytes().all(|byte| byte.is_ascii_graphic() && byte != b':');
            (fits && !text.is_empty()).then(|| text.to_owned())
        });
        let digits = text("a registered sender number, digits only, in quotes", |text| {
            let fits = (1..=16).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit());
            fits.then(|| text.to_owned())
        });
        Self {
            account: section.required("account", "\"branch01\"", account),
            password: section.required("password", "\"credential:bizppurio\"", secrets.get(|_| Ok(()))),
            from: section.required("from", "\"0212345678\"", digits),
            reports: Reports::read(section, secrets),
        }
    }
}

impl Reports {
    fn read(section: &Section<'_>, secrets: Secrets<'_>) -> Self {
        if section.is_off("reports") {
            return Self::Off;
        }
        let reports = section.table("reports");
        let poll = reports.optional("poll", "'30s'", duration("1s", "1h"));
        let fits = |secret: &str| {
            let usable = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
            match (16..=200).contains(&secret.len()) && secret.bytes().all(usable) {
                true => Ok(()),
                false => {
                    Err("is not valid in the webhook URL, expected 16 to 200 letters, digits, - and _".into())
                }
            }
        };
        let secret = reports.optional("webhook_secret", "", secrets.get(fits));
        if poll.is_some() && secret.is_some() {
            section.problem("reports", "has both poll and webhook_secret, expected one of them");
        }
        secret.map_or(Self::Poll(poll.unwrap_or(Duration::from_secs(30))), Self::Webhook)
    }
}

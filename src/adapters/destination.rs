//! The settings of a `[[destination]]`.

use std::any::Any;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use toml::de::{DeTable, DeValue};

use super::bizppurio::settings::BizPpurioSettings;
use super::{Capabilities, destination_type};
use crate::adapters::contract::Adapter;
use crate::adapters::http::{self, HttpSettings};
use crate::model::recipient::Region;
use crate::net::client::date::server_of;
use crate::net::sandbox_mark;
use crate::settings::content::ContentSettings;
use crate::settings::proxy;
use crate::settings::reader::{Notes, Section};
use crate::settings::secret::{Reading, Secret, Secrets};
use crate::settings::values::{
    Rate, duration, path, rate, safe_url, text, unless_empty, whole, yes_or_no,
};

/// `[[destination]]`
#[derive(Clone, PartialEq, Debug)]
pub struct DestinationSettings {
    /// Unique among the destinations.
    pub name: String,
    /// The value of `type`.
    pub type_name: &'static str,
    /// The settings of the types `bizppurio` and `http`. Other types have unused `http` defaults
    /// here.
    pub vendor: VendorSettings,
    /// The settings of a type that has no variant in [`VendorSettings`].
    other_vendor: Option<Arc<dyn Adapter>>,
    pub(crate) content: ContentSettings,
    /// `https://`, or `http://` to this machine. For `type = "http"`, it can be a template.
    pub url: String,
    /// `[agent] region`
    pub(crate) region: Region,
    /// Timeout of a whole request.
    pub timeout: Duration,
    /// Timeout for connecting.
    pub connect_timeout: Duration,
    /// The default of `connect_timeout`, which a slow name lookup may extend. `None` if it was set.
    pub(crate) default_connect_timeout: Option<Duration>,
    /// Maximum concurrent requests.
    pub threads: usize,
    /// Maximum request rate.
    pub rate: Option<Rate>,
    /// Consecutive unknown outcomes that trip the circuit breaker; 0 = never.
    pub close_after_unknown: u32,
    /// Whether a filter may resend its messages. Otherwise each must be named.
    pub(crate) bulk_resend: bool,
    /// A lower balance causes a warning; 0 = never. The default depends on the currency.
    pub low_balance: Option<u32>,
    /// Maximum idle time of a reused connection.
    pub keep_alive: Duration,
    /// Trusted certificates; otherwise the system's.
    pub ca_file: Option<PathBuf>,
    /// Proxy for all requests.
    pub proxy: Option<String>,
    pub(crate) proxy_password: Option<Secret>,
}

/// The settings specific to a destination type.
#[derive(Clone, PartialEq, Debug)]
#[expect(
    clippy::large_enum_variant,
    reason = "a handful per program, made once"
)]
pub enum VendorSettings {
    /// `type = "bizppurio"`
    BizPpurio(BizPpurioSettings),
    /// `type = "http"`
    Http(HttpSettings),
}

impl VendorSettings {
    /// Copies an adapter's settings, if their type has a variant here.
    fn of(adapter: &dyn Any) -> Option<Self> {
        if let Some(settings) = adapter.downcast_ref::<BizPpurioSettings>() {
            return Some(Self::BizPpurio(settings.clone()));
        }
        adapter.downcast_ref().cloned().map(Self::Http)
    }

    /// The placeholder for a type without a variant: the defaults of `http`.
    fn unused() -> Self {
        let notes = Notes::default();
        let empty = DeTable::new();
        let secrets = Secrets::new(Reading::Nothing, Path::new(""));
        Self::Http(HttpSettings::read(&Section::root(&notes, &empty), secrets))
    }
}

impl DestinationSettings {
    /// Reads one `[[destination]]`. Returns the name, and the settings unless the type is
    /// unrecognizable. `above` and `names` describe the earlier destinations.
    pub(crate) fn read(
        section: Section<'_>,
        threads: u32,
        region: Region,
        secrets: Secrets<'_>,
        above: &[Self],
        names: &[String],
    ) -> (String, Option<Self>) {
        // Without a type, the keys that all types share are still checked, against the widest
        // limits.
        let kind = destination_type::read(&section);
        let adapter = kind.map(|kind| (kind.read)(&section, secrets));
        let vendor = adapter
            .as_deref()
            .and_then(|adapter| VendorSettings::of(adapter));

        let insecure_http = section.get("insecure_http", "false", yes_or_no);
        let address = |value: &DeValue<'_>| {
            let text = value.as_str().unwrap_or_default();
            match &vendor {
                // It has reported what is wrong with the template.
                Some(VendorSettings::Http(_)) if !section.are_sound(&["url"]) => {}
                Some(VendorSettings::Http(http)) if http.url_template(text).is_some() => {
                    safe_url(insecure_http)(&DeValue::String(http::origin(text).into()))?;
                }
                _ => drop(safe_url(insecure_http)(value)?),
            }
            Ok(text.to_owned())
        };
        let timeout = section.get("timeout", "'15s'", duration("1s", "5m"));
        let connect_timeout = section.optional(
            "connect_timeout",
            "a third of timeout, at most 5s",
            duration("100ms", "5m"),
        );
        let third = (timeout / 3).min(Duration::from_secs(5));
        let threads_here = section.optional("threads", "as in [worker]", whole(1, 256));
        let (proxy, proxy_password) = proxy::read(&section, secrets);
        let takes_neutral = adapter
            .as_ref()
            .is_none_or(|adapter| adapter.capabilities().neutral.is_some());

        let destination = Self {
            name: section.required(
                "name",
                "\"gateway\"",
                text("1 to 40 characters from a-z, 0-9, _ and -", name),
            ),
            url: match kind.map(|kind| kind.default_url) {
                None => section.optional("url", "", address).unwrap_or_default(),
                Some(None) => section.required("url", "\"https://api.example.com/send\"", address),
                Some(Some(default)) => section.get("url", default, address),
            },
            region,
            timeout,
            connect_timeout: connect_timeout.unwrap_or(third),
            default_connect_timeout: connect_timeout.is_none().then_some(third),
            threads: threads_here.unwrap_or(threads) as usize,
            rate: section.get(
                "rate",
                kind.map_or("''", |kind| kind.default_rate),
                unless_empty(rate),
            ),
            close_after_unknown: section.get("close_after_unknown", "10", whole(0, 1_000_000)),
            bulk_resend: section.get("bulk_resend", "true", yes_or_no),
            low_balance: section.optional(
                "low_balance",
                "10000 for KRW, otherwise 10",
                whole(0, 1_000_000_000),
            ),
            keep_alive: section.get(
                "keep_alive",
                "'1s'",
                duration("0s", kind.map_or("1m", |kind| kind.keep_alive_max)),
            ),
            ca_file: section.get("ca_file", "''", unless_empty(path(secrets.beside))),
            proxy,
            proxy_password,
            content: ContentSettings::read(&section, takes_neutral),
            other_vendor: if vendor.is_none() { adapter } else { None },
            vendor: vendor.unwrap_or_else(VendorSettings::unused),
            type_name: kind.map_or("", |kind| kind.name),
        };

        if section.are_sound(&["timeout", "connect_timeout"])
            && destination.connect_timeout > timeout
        {
            section.problem(
                "connect_timeout",
                "must not be longer than timeout, which covers the whole request",
            );
        }

        if kind.is_some()
            && destination.low_balance.is_some()
            && !destination.capabilities().balance
        {
            section.problem(
                "low_balance",
                "has no effect, because this vendor does not report a balance. Remove it",
            );
        }

        let name = &destination.name;
        if !name.is_empty() && names.contains(name) {
            section.problem(
                "name",
                format!("is {:?}, which another destination already uses", name),
            );
        }

        if destination.capabilities().polling_consumes
            && destination.polls_for(&destination)
            && above.iter().any(|other| other.polls_for(&destination))
        {
            let what = "conflicts with another destination that polls this account's delivery reports. Each report is returned \
                        only once, so set reports = \"off\" here";
            section.problem("reports", what);
        }

        (destination.name.clone(), kind.map(|_| destination))
    }

    /// How many messages the rate limit allows in about a second, capped at four per worker.
    pub fn soon(&self) -> u32 {
        let by_rate = self.rate.map_or(u128::MAX, |rate| {
            1 + 1_000_000_000 / rate.gap().as_nanos().max(1)
        });
        by_rate.min(4 * self.threads as u128) as u32
    }

    /// Whether this is the mock vendor, `onceward sandbox`, which delivers nothing. At another
    /// address than its default, it is recognised only while it runs on this machine.
    pub fn is_practice(&self) -> bool {
        self.url.trim_end_matches('/') == "http://127.0.0.1:7790"
            || self.url.starts_with("http://127.0.0.1:7790/sandbox/")
            || sandbox_mark::is_on(self.origin())
    }

    /// The scheme, host and port of `url`, which are literal even in a template.
    pub(crate) fn origin(&self) -> &str {
        http::origin(&self.url)
    }

    /// Every server that gets its messages, logins or queries, as `host:port`.
    pub(crate) fn servers(&self) -> Vec<String> {
        let others = self.adapter().other_urls(self);
        let urls = others.iter().chain([&self.url]);
        urls.filter_map(|url| server_of(http::origin(url)))
            .collect()
    }

    /// The file that `client_cert` names.
    pub(crate) fn client_cert(&self) -> Option<&Path> {
        self.http()?.client_cert()
    }

    /// The settings of `type = "http"`. `None` for any other type.
    fn http(&self) -> Option<&HttpSettings> {
        match (&self.other_vendor, &self.vendor) {
            (None, VendorSettings::Http(settings)) => Some(settings),
            _ => None,
        }
    }

    /// Whether this destination fetches the delivery reports of the account that `other` sends
    /// with.
    pub(crate) fn polls_for(&self, other: &Self) -> bool {
        self.capabilities().poll_reports.is_some() && self.account() == other.account()
    }

    /// Names the vendor account. Contains no secret.
    pub(crate) fn account(&self) -> String {
        format!(
            "{} {} {}",
            self.type_name,
            self.url.trim_end_matches('/'),
            self.adapter().account()
        )
    }

    /// Whether the request depends on `[agent] region` at the time of sending.
    pub(crate) fn reads_numbers_late(&self) -> bool {
        self.http().is_some_and(HttpSettings::reads_numbers_late)
    }

    /// The settings of the destination's type, whichever field holds them.
    pub(crate) fn adapter(&self) -> &dyn Adapter {
        match (&self.other_vendor, &self.vendor) {
            (Some(settings), _) => settings.as_ref(),
            (None, VendorSettings::BizPpurio(settings)) => settings,
            (None, VendorSettings::Http(settings)) => settings,
        }
    }

    pub(crate) fn capabilities(&self) -> Capabilities {
        self.adapter().capabilities()
    }
}

/// Validates a destination's name.
fn name(text: &str) -> Option<String> {
    let fits =
        |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"_-".contains(&byte);
    ((1..=40).contains(&text.len()) && text.bytes().all(fits)).then(|| text.to_owned())
}

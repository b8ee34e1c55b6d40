//! The settings of a `[[destination]]`.

use std::any::Any;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use toml::de::DeValue;

use super::{Capabilities, destination_type};
use crate::adapters::contract::Adapter;
use crate::adapters::http::presets::PRESETS;
use crate::adapters::http::{self, HttpSettings};
use crate::model::recipient::Region;
use crate::net::client::ClientSettings;
use crate::net::client::date::server_of;
use crate::net::sandbox_mark;
use crate::settings::content::ContentSettings;
use crate::settings::proxy;
use crate::settings::reader::Section;
use crate::settings::secret::{Secret, Secrets};
use crate::settings::sections::AgentSettings;
use crate::settings::values::{
    Rate, duration, is_loopback, path, rate, safe_url, text_if, unless_empty, whole, yes_or_no,
};

/// `[[destination]]`
#[derive(Clone, PartialEq, Debug)]
pub struct DestinationSettings {
    /// Unique among the destinations.
    pub name: String,
    /// The value of `type`.
    pub type_name: &'static str,
    /// The settings of its type.
    adapter: AdapterSettings,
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

/// An [`Adapter`] that can be compared.
#[derive(Clone, Debug)]
struct AdapterSettings(Arc<dyn Adapter>);

impl PartialEq for AdapterSettings {
    fn eq(&self, other: &Self) -> bool {
        self.0.as_ref().same_as(other.0.as_ref())
    }
}

impl DestinationSettings {
    /// Reads one `[[destination]]`. Returns the name, and the settings unless the type is
    /// unrecognizable. `above` and `names` describe the earlier destinations.
    pub(crate) fn read(
        section: Section<'_>,
        threads: u32,
        agent: &AgentSettings,
        secrets: Secrets<'_>,
        above: &[Self],
        names: &[String],
    ) -> (String, Option<Self>) {
        // Without a type, the keys that all types share are still checked, against the widest
        // limits.
        let kind = destination_type::read(&section);
        let adapter = kind.map(|kind| (kind.read)(&section, secrets));
        let http_settings = adapter.as_deref().and_then(as_http);

        let insecure_http = section.get("insecure_http", "false", yes_or_no);
        let address = |value: &DeValue<'_>| {
            let text = value.as_str().unwrap_or_default();
            match http_settings {
                // It has reported what is wrong with the template.
                Some(_) if !section.are_sound(&["url"]) => {}
                Some(http) if http.url_template().is_some() => {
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

        let name = section.required(
            "name",
            "\"gateway\"",
            text_if("1 to 40 characters from a-z, 0-9, _ and -", is_name),
        );
        let url = match kind.map(|kind| kind.default_url) {
            None => section.optional("url", "", address).unwrap_or_default(),
            Some(None) => section.required("url", "\"https://api.example.com/send\"", address),
            Some(Some(default)) => section.get("url", default, address),
        };
        let default_rate = kind.map_or("''", |kind| kind.default_rate);
        let rate = section.get("rate", default_rate, unless_empty(rate));
        let close_after_unknown = section.get("close_after_unknown", "10", whole(0, 1_000_000));
        let bulk_resend = section.get("bulk_resend", "true", yes_or_no);
        let low_balance = section.optional(
            "low_balance",
            "10000 for KRW, otherwise 10",
            whole(0, 1_000_000_000),
        );
        let keep_alive_max = kind.map_or("1m", |kind| kind.keep_alive_max);
        let keep_alive = section.get("keep_alive", "'1s'", duration("0s", keep_alive_max));
        let ca_file = section.get("ca_file", "''", unless_empty(path(secrets.beside)));
        let content = ContentSettings::read(&section, takes_neutral);

        if section.are_sound(&["timeout", "connect_timeout"]) && connect_timeout > Some(timeout) {
            section.problem(
                "connect_timeout",
                "must not be longer than timeout, which covers the whole request",
            );
        }
        section.check_name_is_free("destination", &name, names);

        let Some((kind, adapter)) = kind.zip(adapter) else {
            return (name, None);
        };
        let mut destination = Self {
            name: name.clone(),
            type_name: kind.name,
            adapter: AdapterSettings(adapter),
            content,
            url,
            region: agent.region,
            timeout,
            connect_timeout: connect_timeout.unwrap_or(third),
            default_connect_timeout: connect_timeout.is_none().then_some(third),
            threads: threads_here.unwrap_or(threads) as usize,
            rate,
            close_after_unknown,
            bulk_resend,
            low_balance,
            keep_alive,
            ca_file,
            proxy,
            proxy_password,
        };

        // A copy of production must not take that account's reports. A vendor on loopback is taken
        // for the mock.
        if !agent.is_production()
            && !destination.is_on_loopback()
            && !section.has_nested("reports", "poll")
            && let Some(adapter) = destination.adapter().without_consuming_polls()
        {
            destination.adapter = AdapterSettings(adapter);
        }

        destination.check_capabilities(&section, above);
        (name, Some(destination))
    }

    /// Refuses the keys that do not fit what the vendor can do.
    fn check_capabilities(&self, section: &Section<'_>, above: &[Self]) {
        if self.low_balance.is_some() && !self.capabilities().balance {
            section.problem(
                "low_balance",
                "has no effect, because this vendor does not report a balance. Remove it",
            );
        }

        if self.capabilities().polling_consumes
            && self.polls_for(self)
            && above.iter().any(|other| other.polls_for(self))
        {
            let what = "conflicts with another destination that polls this account's delivery reports. Each report is returned \
                        only once, so set reports = \"off\" here";
            section.problem("reports", what);
        }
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

    pub(crate) fn is_on_loopback(&self) -> bool {
        self.origin().parse().is_ok_and(|uri| is_loopback(&uri))
    }

    /// Whether the vendor is known to be Korean, as those of all presets are.
    pub(crate) fn is_korean(&self) -> bool {
        matches!(self.type_name, "bizppurio" | "solapi" | "nhn")
            || PRESETS.iter().any(|preset| {
                self.origin() == http::origin(preset.url) || self.url.ends_with(preset.sandbox_path)
            })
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

    pub(super) fn client_settings(&self) -> ClientSettings {
        ClientSettings {
            timeout: self.timeout,
            connect_timeout: self.connect_timeout,
            keep_alive: self.keep_alive,
            idle_max: self.threads,
            ca_file: self.ca_file.clone(),
            proxy: proxy::with_password(self.proxy.as_deref(), self.proxy_password.as_ref()),
        }
    }

    /// The file that `client_cert` names.
    pub(crate) fn client_cert(&self) -> Option<&Path> {
        self.http()?.client_cert()
    }

    /// The settings of `type = "http"`. `None` for any other type.
    pub(super) fn http(&self) -> Option<&HttpSettings> {
        as_http(self.adapter())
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

    pub(crate) fn adapter(&self) -> &dyn Adapter {
        self.adapter.0.as_ref()
    }

    pub(crate) fn capabilities(&self) -> Capabilities {
        self.adapter().capabilities()
    }
}

fn as_http(adapter: &dyn Adapter) -> Option<&HttpSettings> {
    (adapter as &dyn Any).downcast_ref()
}

/// Validates a destination's name.
fn is_name(text: &str) -> bool {
    let fits =
        |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"_-".contains(&byte);
    (1..=40).contains(&text.len()) && text.bytes().all(fits)
}

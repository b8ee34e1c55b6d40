// Written by pin.py from commit 6a01214. Never remove or change a line.
use onceward::adapter as _;
use onceward::adapter::Fetched as _;
use onceward::adapter::NoReports as _;
use onceward::adapter::Prepared as _;
use onceward::adapter::ReportSource as _;
use onceward::adapter::Unfit as _;
use onceward::adapter::Vendor as _;
use onceward::adapter::bizppurio as _;
use onceward::adapter::bizppurio::BizPpurio as _;
use onceward::adapter::bizppurio::Sized as _;
use onceward::adapter::bizppurio::check as _;
use onceward::adapter::bizppurio::codes as _;
use onceward::adapter::bizppurio::codes::CODES as _;
use onceward::adapter::bizppurio::codes::Class as _;
use onceward::adapter::bizppurio::codes::Code as _;
use onceward::adapter::bizppurio::codes::look_up as _;
use onceward::adapter::bizppurio::report_codes as _;
use onceward::adapter::bizppurio::report_codes::REPORT_CODES as _;
use onceward::adapter::bizppurio::report_codes::ReportCode as _;
use onceward::adapter::bizppurio::report_codes::look_up as _;
use onceward::adapter::bizppurio::reports as _;
use onceward::adapter::bizppurio::reports::read_body as _;
use onceward::adapter::bizppurio::sizes as _;
use onceward::adapter::build as _;
use onceward::adapter::client as _;
use onceward::adapter::client::ANSWER_BYTES_MAX as _;
use onceward::adapter::client::Answer as _;
use onceward::adapter::client::Client as _;
use onceward::adapter::client::ClientSettings as _;
use onceward::adapter::client::Exchange as _;
use onceward::adapter::client::tls as _;
use onceward::adapter::client::tls::config as _;
use onceward::adapter::euckr as _;
use onceward::adapter::euckr::Measured as _;
use onceward::adapter::euckr::measure as _;
use onceward::adapter::euckr::measure_abroad as _;
use onceward::adapter::fitness as _;
use onceward::adapter::fitness::Fit as _;
use onceward::adapter::fitness::check as _;
use onceward::adapter::http as _;
use onceward::adapter::http::Http as _;
use onceward::adapter::http::HttpSettings as _;
use onceward::adapter::http::LookUpSettings as _;
use onceward::adapter::http::Match as _;
use onceward::adapter::http::template as _;
use onceward::adapter::http::template::ENCODED as _;
use onceward::adapter::http::template::Escaping as _;
use onceward::adapter::http::template::Template as _;
use onceward::adapter::token as _;
use onceward::adapter::token::Issued as _;
use onceward::adapter::token::Tokens as _;
use onceward::config::EventSettings as _;
use onceward::config::Fallback as _;
use onceward::config::LimitSettings as _;
use onceward::config::PublicUrl as _;
use onceward::inbox::AccountBalance as _;
use onceward::inbox::EventWebhookStatus as _;
use onceward::inbox::StoredLogin as _;
use onceward::operator::CreateLogin as _;
use onceward::reason as _;
use onceward::reason::ReasonCode as _;
use onceward::recipient as _;
use onceward::recipient::Region as _;
use onceward::recipient::frozen as _;
use onceward::recipient::frozen::abroad as _;
use onceward::recipient::frozen::canonical as _;
use onceward::recipient::frozen::check as _;
use onceward::recipient::frozen::country as _;
use onceward::recipient::frozen::forms as _;
use onceward::recipient::frozen::in_country as _;
use onceward::recipient::frozen::recipient as _;
use onceward::recipient::frozen::sender as _;
use onceward::recipient::frozen::stored as _;
use onceward::reports::Resemblance as _;
use onceward::vendor::http::HttpSettings as _;
use onceward::vendor::http::LookUpSettings as _;
use onceward::vendor::http::Match as _;
use onceward::vendor::http::template as _;
use onceward::vendor::http::template::ENCODED as _;
use onceward::vendor::http::template::Escaping as _;
use onceward::vendor::http::template::Template as _;
pin! { fn f(it: &onceward::adapter::Fetched) { is::<Vec<onceward::reports::Report>>(&it.reports); } }
pin! { fn f(it: &onceward::adapter::Fetched) { is::<Vec<String>>(&it.receipts); } }
pin! { fn f(it: &onceward::adapter::Fetched) { is::<bool>(&it.more); } }
pin! { fn f(it: &onceward::adapter::Fetched) { let onceward::adapter::Fetched { reports: _, receipts: _, more: _ } = it; } }
implements! { onceward::adapter::Fetched: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::adapter::NoReports) { is::<String>(&it.reason); } }
pin! { fn f(it: &onceward::adapter::NoReports) { is::<Option<std::time::Duration>>(&it.wait); } }
pin! { fn f(it: &onceward::adapter::NoReports) { let onceward::adapter::NoReports { reason: _, wait: _ } = it; } }
implements! { onceward::adapter::NoReports: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::adapter::Prepared) { is::<Vec<u8>>(&it.body); } }
pin! { fn f(it: &onceward::adapter::Prepared) { is::<Vec<(String, String,)>>(&it.headers); } }
pin! { fn f(it: &onceward::adapter::Prepared) { is::<Option<std::time::Instant>>(&it.begin_before); } }
pin! { fn f(it: &onceward::adapter::Prepared) { let onceward::adapter::Prepared { body: _, headers: _, begin_before: _ } = it; } }
implements! { onceward::adapter::Prepared: Send + Sync }
implement! { onceward::adapter::ReportSource { fn account(self: &Self) -> String { any() } fn fetch(self: &Self) -> Result<onceward::adapter::Fetched, onceward::adapter::NoReports> { any() } fn confirm(self: &Self, _: &[String]) -> Result<(), onceward::adapter::NoReports> { any() } } }
pin! { fn f(it: &onceward::adapter::Unfit) { is::<String>(&it.reason); } }
pin! { fn f(it: &onceward::adapter::Unfit) { let onceward::adapter::Unfit { reason: _ } = it; } }
pin! { fn f(a0: impl Into<String>) -> onceward::adapter::Unfit { onceward::adapter::Unfit::new(a0) } }
implements! { onceward::adapter::Unfit: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
implement! { onceward::adapter::Vendor { fn prepare(self: &Self, _: &onceward::message::Message) -> Result<onceward::adapter::Prepared, onceward::adapter::Unfit> { any() } fn send(self: &Self, _: &onceward::message::Sending, _: &onceward::message::Message, _: &onceward::adapter::Prepared) -> onceward::message::Reply { any() } fn probe(self: &Self) -> Result<String, String> { any() } } }
implement! { onceward::adapter::Vendor { fn prepare(self: &Self, _: &onceward::message::Message) -> Result<onceward::adapter::Prepared, onceward::adapter::Unfit> { any() } fn ready(self: &Self) -> Result<(), Box<onceward::message::Reply>> { any() } fn is_ready(self: &Self) -> bool { any() } fn send(self: &Self, _: &onceward::message::Sending, _: &onceward::message::Message, _: &onceward::adapter::Prepared) -> onceward::message::Reply { any() } fn deduplicates(self: &Self) -> bool { any() } fn report_source(self: &Self) -> Option<&(dyn onceward::adapter::ReportSource)> { any() } fn look_up(self: &Self, _: &onceward::message::MessageId) -> Option<onceward::reports::LookedUp> { any() } fn probe(self: &Self) -> Result<String, String> { any() } } }
pin! { fn f(a0: &onceward::config::DestinationSettings, a1: &onceward::config::BizPpurioSettings, a2: &onceward::adapter::client::ClientSettings) -> Result<onceward::adapter::bizppurio::BizPpurio, String> { onceward::adapter::bizppurio::BizPpurio::new(a0, a1, a2) } }
implements! { onceward::adapter::bizppurio::BizPpurio: Send + Sync + onceward::adapter::ReportSource + onceward::adapter::Vendor }
pin! { fn f(it: &onceward::adapter::bizppurio::Sized) { is::<String>(&it.what); } }
pin! { fn f(it: &onceward::adapter::bizppurio::Sized) { is::<usize>(&it.measured); } }
pin! { fn f(it: &onceward::adapter::bizppurio::Sized) { is::<&'static str>(&it.unit); } }
pin! { fn f(it: &onceward::adapter::bizppurio::Sized) { is::<usize>(&it.allowed); } }
pin! { fn f(it: &onceward::adapter::bizppurio::Sized) { is::<usize>(&it.outside_ksx1001); } }
pin! { fn f(it: &onceward::adapter::bizppurio::Sized) { let onceward::adapter::bizppurio::Sized { what: _, measured: _, unit: _, allowed: _, outside_ksx1001: _ } = it; } }
implements! { onceward::adapter::bizppurio::Sized: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display }
pin! { fn f(a0: &onceward::config::BizPpurioSettings, a1: &onceward::message::Message) -> Result<(), onceward::adapter::Unfit> { onceward::adapter::bizppurio::check(a0, a1) } }
pin! { fn f() { is::<&[onceward::adapter::bizppurio::codes::Code]>(&onceward::adapter::bizppurio::codes::CODES); } }
pin! { fn f(it: &onceward::adapter::bizppurio::codes::Class) { use onceward::adapter::bizppurio::codes::Class as Enum; match it { Enum::Accepted {} => {} Enum::Rejected {} => {} Enum::TokenInvalid {} => {} Enum::Denied {} => {} Enum::Throttled {} => {} Enum::Unknown {} => {} } } }
implements! { onceward::adapter::bizppurio::codes::Class: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::adapter::bizppurio::codes::Code) { is::<u16>(&it.code); } }
pin! { fn f(it: &onceward::adapter::bizppurio::codes::Code) { is::<onceward::adapter::bizppurio::codes::Class>(&it.class); } }
pin! { fn f(it: &onceward::adapter::bizppurio::codes::Code) { is::<&'static str>(&it.meaning); } }
pin! { fn f(it: &onceward::adapter::bizppurio::codes::Code) { let onceward::adapter::bizppurio::codes::Code { code: _, class: _, meaning: _ } = it; } }
implements! { onceward::adapter::bizppurio::codes::Code: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: u16) -> Option<&'static onceward::adapter::bizppurio::codes::Code> { onceward::adapter::bizppurio::codes::look_up(a0) } }
pin! { fn f() { is::<&[onceward::adapter::bizppurio::report_codes::ReportCode]>(&onceward::adapter::bizppurio::report_codes::REPORT_CODES); } }
pin! { fn f(it: &onceward::adapter::bizppurio::report_codes::ReportCode) { is::<u16>(&it.code); } }
pin! { fn f(it: &onceward::adapter::bizppurio::report_codes::ReportCode) { is::<Option<onceward::reports::Delivery>>(&it.delivery); } }
pin! { fn f(it: &onceward::adapter::bizppurio::report_codes::ReportCode) { is::<&'static str>(&it.meaning); } }
pin! { fn f(it: &onceward::adapter::bizppurio::report_codes::ReportCode) { let onceward::adapter::bizppurio::report_codes::ReportCode { code: _, delivery: _, meaning: _ } = it; } }
implements! { onceward::adapter::bizppurio::report_codes::ReportCode: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &str) -> Option<&'static onceward::adapter::bizppurio::report_codes::ReportCode> { onceward::adapter::bizppurio::report_codes::look_up(a0) } }
pin! { fn f(a0: &[u8]) -> Option<Vec<onceward::reports::Report>> { onceward::adapter::bizppurio::reports::read_body(a0) } }
pin! { fn f(a0: &serde_json::Value) -> Vec<onceward::adapter::bizppurio::Sized> { onceward::adapter::bizppurio::sizes(a0) } }
pin! { fn f(a0: &onceward::config::DestinationSettings) -> Result<std::sync::Arc<(dyn onceward::adapter::Vendor)>, String> { onceward::adapter::build(a0) } }
pin! { fn f() { is::<u64>(&onceward::adapter::client::ANSWER_BYTES_MAX); } }
pin! { fn f(it: &onceward::adapter::client::Answer) { is::<u16>(&it.status); } }
pin! { fn f(it: &onceward::adapter::client::Answer) { is::<Vec<u8>>(&it.body); } }
pin! { fn f(it: &onceward::adapter::client::Answer) { is::<bool>(&it.framed); } }
pin! { fn f(it: &onceward::adapter::client::Answer) { is::<Vec<(String, String,)>>(&it.headers); } }
pin! { fn f<'s>(a0: &'s onceward::adapter::client::Answer) -> Option<serde_json::Value> { onceward::adapter::client::Answer::json(a0) } }
pin! { fn f<'s>(a0: &'s onceward::adapter::client::Answer, a1: &str) -> Option<&'s str> { onceward::adapter::client::Answer::header(a0, a1) } }
implements! { onceward::adapter::client::Answer: Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &onceward::adapter::client::ClientSettings) -> Result<onceward::adapter::client::Client, String> { onceward::adapter::client::Client::new(a0) } }
pin! { fn f(a0: onceward::adapter::client::Client, a1: u64) -> onceward::adapter::client::Client { onceward::adapter::client::Client::with_answers_up_to(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::adapter::client::Client, a1: &str, a2: &[(&str, &str,)], a3: &[u8]) -> (onceward::adapter::client::Exchange, onceward::message::Timing,) { onceward::adapter::client::Client::post_once(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s onceward::adapter::client::Client, a1: Option<std::time::Instant>, a2: &str, a3: &[(&str, &str,)], a4: &[u8]) -> (onceward::adapter::client::Exchange, onceward::message::Timing,) { onceward::adapter::client::Client::post_before(a0, a1, a2, a3, a4) } }
pin! { fn f<'s>(a0: &'s onceward::adapter::client::Client, a1: &str, a2: &[(&str, &str,)]) -> (onceward::adapter::client::Exchange, onceward::message::Timing,) { onceward::adapter::client::Client::get_once(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::adapter::client::Client, a1: &str) -> Result<String, String> { onceward::adapter::client::Client::connect_only(a0, a1) } }
implements! { onceward::adapter::client::Client: Send + Sync }
pin! { fn f(it: &onceward::adapter::client::ClientSettings) { is::<std::time::Duration>(&it.timeout); } }
pin! { fn f(it: &onceward::adapter::client::ClientSettings) { is::<std::time::Duration>(&it.connect_timeout); } }
pin! { fn f(it: &onceward::adapter::client::ClientSettings) { is::<std::time::Duration>(&it.keep_alive); } }
pin! { fn f(it: &onceward::adapter::client::ClientSettings) { is::<usize>(&it.idle_max); } }
pin! { fn f(it: &onceward::adapter::client::ClientSettings) { is::<Option<std::path::PathBuf>>(&it.ca_file); } }
pin! { fn f(it: &onceward::adapter::client::ClientSettings) { is::<Option<String>>(&it.proxy); } }
pin! { fn f(it: &onceward::adapter::client::ClientSettings) { let onceward::adapter::client::ClientSettings { timeout: _, connect_timeout: _, keep_alive: _, idle_max: _, ca_file: _, proxy: _ } = it; } }
implements! { onceward::adapter::client::ClientSettings: Clone + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::adapter::client::Exchange) { use onceward::adapter::client::Exchange as Enum; match it { Enum::NotSent { reason: f0, proof: f1, too_late: f2 } => { is::<String>(f0); is::<onceward::message::NotSentProof>(f1); is::<bool>(f2); } Enum::Answered { 0: f0 } => { is::<onceward::adapter::client::Answer>(f0); } Enum::Unknown { status: f0, reason: f1 } => { is::<Option<u16>>(f0); is::<String>(f1); } } } }
implements! { onceward::adapter::client::Exchange: Send + Sync + std::fmt::Debug }
pin! { fn f(a0: Option<&std::path::Path>) -> Result<rustls::ClientConfig, String> { onceward::adapter::client::tls::config(a0) } }
pin! { fn f(it: &onceward::adapter::euckr::Measured) { is::<usize>(&it.bytes); } }
pin! { fn f(it: &onceward::adapter::euckr::Measured) { is::<usize>(&it.outside_ksx1001); } }
pin! { fn f(it: &onceward::adapter::euckr::Measured) { is::<Option<char>>(&it.unencodable); } }
pin! { fn f(it: &onceward::adapter::euckr::Measured) { let onceward::adapter::euckr::Measured { bytes: _, outside_ksx1001: _, unencodable: _ } = it; } }
implements! { onceward::adapter::euckr::Measured: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &str) -> onceward::adapter::euckr::Measured { onceward::adapter::euckr::measure(a0) } }
pin! { fn f(a0: &str) -> usize { onceward::adapter::euckr::measure_abroad(a0) } }
pin! { fn f(it: &onceward::adapter::fitness::Fit) { is::<Option<String>>(&it.recipient); } }
pin! { fn f(it: &onceward::adapter::fitness::Fit) { is::<Vec<onceward::adapter::bizppurio::Sized>>(&it.sizes); } }
pin! { fn f(it: &onceward::adapter::fitness::Fit) { let onceward::adapter::fitness::Fit { recipient: _, sizes: _ } = it; } }
implements! { onceward::adapter::fitness::Fit: Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &onceward::config::Settings, a1: &onceward::message::Message) -> Result<onceward::adapter::fitness::Fit, onceward::adapter::Unfit> { onceward::adapter::fitness::check(a0, a1) } }
pin! { fn f(a0: &onceward::config::DestinationSettings, a1: &onceward::config::HttpSettings, a2: &onceward::adapter::client::ClientSettings) -> Result<onceward::adapter::http::Http, String> { onceward::adapter::http::Http::new(a0, a1, a2) } }
implements! { onceward::adapter::http::Http: Send + Sync + onceward::adapter::Vendor }
pin! { fn f(it: &onceward::adapter::token::Issued) { is::<onceward::config::Secret>(&it.token); } }
pin! { fn f(it: &onceward::adapter::token::Issued) { is::<std::time::Duration>(&it.life); } }
pin! { fn f(it: &onceward::adapter::token::Issued) { let onceward::adapter::token::Issued { token: _, life: _ } = it; } }
implements! { onceward::adapter::token::Issued: Send + Sync }
pin! { fn f<'s>(a0: &'s onceward::adapter::token::Tokens) -> bool { onceward::adapter::token::Tokens::is_fresh(a0) } }
pin! { fn f<'s>(a0: &'s onceward::adapter::token::Tokens, a1: impl std::ops::FnOnce() -> Result<onceward::adapter::token::Issued, Box<onceward::message::Reply>>) -> Result<(), Box<onceward::message::Reply>> { onceward::adapter::token::Tokens::renew(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::adapter::token::Tokens) -> Option<onceward::config::Secret> { onceward::adapter::token::Tokens::at_hand(a0) } }
pin! { fn f<'s>(a0: &'s onceward::adapter::token::Tokens, a1: &onceward::config::Secret) { onceward::adapter::token::Tokens::forget(a0, a1) } }
implements! { onceward::adapter::token::Tokens: Default + Send + Sync }
pin! { fn f(it: &onceward::config::AgentSettings) { is::<onceward::recipient::Region>(&it.region); } }
pin! { fn f(it: &onceward::config::AlertSettings) { is::<Option<String>>(&it.proxy); } }
pin! { fn f(it: &onceward::config::AlertSettings) { is::<Option<std::path::PathBuf>>(&it.ca_file); } }
pin! { fn f(it: &onceward::config::BizPpurioSettings) { is::<Option<String>>(&it.kakao_channel); } }
pin! { fn f(it: &onceward::config::DestinationSettings) { is::<&'static str>(&it.type_name); } }
pin! { fn f(it: &onceward::config::DestinationSettings) { is::<Option<u32>>(&it.low_balance); } }
implements! { onceward::config::EventSettings: Clone + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::Fallback) { is::<onceward::config::Route>(&it.route); } }
pin! { fn f(it: &onceward::config::Fallback) { is::<String>(&it.destination); } }
pin! { fn f(it: &onceward::config::Fallback) { is::<std::time::Duration>(&it.after); } }
implements! { onceward::config::Fallback: Clone + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::HttpSettings) { is::<std::time::Duration>(&it.idempotency_window); } }
implements! { onceward::config::LimitSettings: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::ListenSettings) { is::<Option<onceward::config::PublicUrl>>(&it.public_url); } }
implements! { onceward::config::PublicUrl: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display }
pin! { fn f(it: &onceward::config::Settings) { is::<onceward::config::LimitSettings>(&it.limits); } }
pin! { fn f(it: &onceward::config::Settings) { is::<Vec<onceward::config::Fallback>>(&it.fallbacks); } }
pin! { fn f(it: &onceward::config::Settings) { is::<onceward::config::EventSettings>(&it.events); } }
pin! { fn f<'s>(a0: &'s mut onceward::destination::Destination, a1: Result<bool, &onceward::adapter::NoReports>, a2: std::time::Instant) { onceward::destination::Destination::finish_fetch(a0, a1, a2) } }
pin! { fn f(it: &onceward::dispatcher::Event) { use onceward::dispatcher::Event as Enum; match it { Enum::Finished { 0: f0 } => { is::<onceward::dispatcher::FinishedRequest>(f0); } Enum::Probed { destination: f0, outcome: f1 } => { is::<usize>(f0); is::<Result<(), onceward::message::Outcome>>(f1); } Enum::Fetched { destination: f0, outcome: f1 } => { is::<usize>(f0); is::<Result<bool, onceward::adapter::NoReports>>(f1); } Enum::LookedUp { destination: f0, id: f1, message_id: f2, answer: f3 } => { is::<usize>(f0); is::<i64>(f1); is::<onceward::message::MessageId>(f2); is::<Option<onceward::reports::LookedUp>>(f3); } Enum::Write { 0: f0 } => { is::<Box<(dyn onceward::dispatcher::Write)>>(f0); } Enum::Permission { 0: f0 } => { is::<onceward::dispatcher::SourcePermission>(f0); } Enum::TryNow { 0: f0 } => { is::<Option<String>>(f0); } Enum::Stop {} => {} Enum::End {} => {} } } }
pin! { fn f(it: &onceward::dispatcher::Workers) { is::<std::sync::Arc<(dyn onceward::adapter::Vendor)>>(&it.vendor); } }
pin! { fn f(it: &onceward::inbox::AccountBalance) { is::<f64>(&it.amount); } }
pin! { fn f(it: &onceward::inbox::AccountBalance) { is::<String>(&it.unit); } }
pin! { fn f(it: &onceward::inbox::AccountBalance) { is::<i64>(&it.at_ms); } }
pin! { fn f(it: &onceward::inbox::AccountBalance) { is::<bool>(&it.low); } }
implements! { onceward::inbox::AccountBalance: Clone + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display }
pin! { fn f(it: &onceward::inbox::Attempt) { is::<Option<onceward::reason::ReasonCode>>(&it.reason_code); } }
implements! { onceward::inbox::Attempt: Clone + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
implements! { onceward::inbox::AuditEntry: Clone + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::EventWebhookStatus) { is::<i64>(&it.pending); } }
pin! { fn f(it: &onceward::inbox::EventWebhookStatus) { is::<Option<i64>>(&it.oldest_ms); } }
pin! { fn f(it: &onceward::inbox::EventWebhookStatus) { is::<Option<String>>(&it.problem); } }
implements! { onceward::inbox::EventWebhookStatus: Clone + Default + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::KeptReport) { is::<Option<onceward::reason::ReasonCode>>(&it.reason_code); } }
implements! { onceward::inbox::KeptReport: Clone + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
implements! { onceward::inbox::Load: Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::SourceState) { is::<Option<onceward::reason::ReasonCode>>(&it.reason_code); } }
pin! { fn f(it: &onceward::inbox::StoredLogin) { is::<String>(&it.id); } }
pin! { fn f(it: &onceward::inbox::StoredLogin) { is::<String>(&it.who); } }
pin! { fn f(it: &onceward::inbox::StoredLogin) { is::<bool>(&it.is_link); } }
pin! { fn f(it: &onceward::inbox::StoredLogin) { is::<bool>(&it.may_act); } }
pin! { fn f(it: &onceward::inbox::StoredLogin) { is::<bool>(&it.may_send_lists); } }
pin! { fn f(it: &onceward::inbox::StoredLogin) { is::<i64>(&it.expires_at_ms); } }
implements! { onceward::inbox::StoredLogin: Clone + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
implements! { onceward::lifecycle::Status: Clone + Copy + Eq + PartialEq + Send + Sync + rusqlite::types::FromSql + rusqlite::types::ToSql + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::cmp::Ord + std::cmp::PartialOrd + std::fmt::Debug + std::fmt::Display + std::hash::Hash }
implements! { onceward::operator::AddOptOuts: Clone + Default + Send + Sync + clap::Args + clap::FromArgMatches + onceward::operator::Request<Answer = onceward::operator::opt_outs::OptOutsChanged> + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::CreateLogin) { is::<bool>(&it.read_only); } }
pin! { fn f(it: &onceward::operator::CreateLogin) { is::<bool>(&it.send_lists); } }
pin! { fn f(it: &onceward::operator::CreateLogin) { is::<Option<String>>(&it.name); } }
pin! { fn f(it: &onceward::operator::CreateLogin) { is::<bool>(&it.local); } }
implements! { onceward::operator::CreateLogin: Clone + Default + Send + Sync + clap::Args + clap::FromArgMatches + onceward::operator::Request<Answer = onceward::operator::page::Link> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
implements! { onceward::operator::Fate: Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
implements! { onceward::operator::Kind: Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
implements! { onceward::operator::Refusal: Clone + Eq + From<onceward::agent::StartError> + From<onceward::config::SettingsError> + From<onceward::db::DbError> + From<onceward::lock::LockError> + From<onceward::user::NotPossible> + From<rusqlite::Error> + From<std::io::Error> + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display }
implements! { onceward::operator::RemoveOptOuts: Clone + Default + Send + Sync + clap::Args + clap::FromArgMatches + onceward::operator::Request<Answer = onceward::operator::opt_outs::OptOutsChanged> + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::change::Changed) { is::<u32>(&it.retries_stopped); } }
pin! { fn f(it: &onceward::operator::change::Changed) { is::<u32>(&it.conflicts); } }
pin! { fn f(it: &onceward::operator::change::Changed) { is::<bool>(&it.has_list_rows); } }
implements! { onceward::operator::change::Changed: Clone + Default + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
implements! { onceward::operator::changes::Unchanged: Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::enqueue::Enqueued) { is::<std::collections::BTreeMap<String, onceward::lifecycle::Status>>(&it.known); } }
pin! { fn f<'s>(a0: &'s onceward::operator::enqueue::NewMessage) -> Result<(), String> { onceward::operator::enqueue::NewMessage::validate(a0) } }
implements! { onceward::operator::enqueue::NewMessage: Clone + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
implements! { onceward::operator::enqueue::Put: Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
implements! { onceward::operator::flow::Flow: Clone + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
implements! { onceward::operator::opt_outs::Covers: Clone + Default + Eq + PartialEq + Send + Sync + clap::Args + clap::FromArgMatches + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
implements! { onceward::operator::opt_outs::Listed: Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
implements! { onceward::operator::opt_outs::OptOutPage: Clone + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::opt_outs::OptOutsChanged) { is::<Vec<String>>(&it.warnings); } }
implements! { onceward::operator::opt_outs::OptOutsChanged: Clone + Default + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
implements! { onceward::operator::queue::Page: Clone + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<Option<onceward::reason::ReasonCode>>(&it.reason_code); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<bool>(&it.opted_out); } }
implements! { onceward::operator::queue::Summary: Clone + From<&'static onceward::inbox::Record> + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
implements! { onceward::operator::show::Choice: Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::show::Details) { is::<Vec<onceward::reports::Resemblance>>(&it.resemblances); } }
pin! { fn f(it: &onceward::operator::show::Details) { is::<Option<String>>(&it.input); } }
pin! { fn f(it: &onceward::operator::show::Details) { is::<Option<String>>(&it.message_type); } }
pin! { fn f(it: &onceward::operator::show::Details) { let _ = &it.texts; } }
implements! { onceward::operator::show::Details: Clone + Default + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
implements! { onceward::operator::show::Story: Clone + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::status::DestinationStatus) { is::<Option<onceward::reason::ReasonCode>>(&it.reason_code); } }
pin! { fn f(it: &onceward::operator::status::DestinationStatus) { is::<Option<onceward::inbox::AccountBalance>>(&it.balance); } }
implements! { onceward::operator::status::DestinationStatus: Clone + Default + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<Vec<String>>(&it.failing_threads); } }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<u32>(&it.waiting_for_clock); } }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<Option<onceward::inbox::EventWebhookStatus>>(&it.event_webhook); } }
implements! { onceward::operator::status::Overview: Clone + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::status::SourceStatus) { is::<Option<onceward::reason::ReasonCode>>(&it.reason_code); } }
implements! { onceward::operator::status::SourceStatus: Clone + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
implement! { onceward::outbox::Outbox { fn look(self: &mut Self) -> Result<onceward::outbox::Look, onceward::db::DbError> { any() } fn exchange(self: &mut Self, _: &[onceward::outbox::Taken], _: &[onceward::inbox::StatusChange], _: &onceward::outbox::Wanted<'_>) -> Result<Vec<onceward::outbox::Row>, onceward::db::DbError> { any() } fn compare(self: &mut Self, _: &[String], _: &[onceward::inbox::Record], _: i64, _: bool) -> Result<Option<onceward::outbox::Compared>, onceward::db::DbError> { any() } fn batch_limit(self: &Self) -> Option<u32> { any() } fn delete_old(self: &mut Self, _: i64) -> Result<bool, onceward::db::DbError> { any() } fn delete_old_except(self: &mut Self, _: i64, _: &(dyn std::ops::Fn(&str) -> bool)) -> Result<bool, onceward::db::DbError> { any() }    fn rows_with_keys(self: &mut Self, _: &[&str]) -> Result<Vec<onceward::outbox::Row>, onceward::db::DbError> { any() } fn acknowledge_repair(self: &mut Self) -> Result<(), onceward::db::DbError> { any() } fn wait(self: &mut Self, _: std::time::Duration) { any() } } }
implements! { onceward::outbox::postgres::people::SharingAgent: Clone + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(a0: &std::path::Path, a1: &str, a2: &str) -> rusqlite::Result<String, onceward::db::DbError> { onceward::outbox::sqlite::install(a0, a1, a2) } }
pin! { fn f(it: &onceward::reason::ReasonCode) { use onceward::reason::ReasonCode as Enum; match it { Enum::Consent {} => {} Enum::OptOuts {} => {} Enum::Environment {} => {} Enum::Deadline {} => {} Enum::Window {} => {} Enum::Clock {} => {} Enum::KindWaits {} => {} Enum::LimitSameText {} => {} Enum::LimitPerRecipient {} => {} Enum::LimitTotal {} => {} Enum::NoRoute {} => {} Enum::NoDestination {} => {} Enum::OtherContent {} => {} Enum::Damaged {} => {} Enum::TooLong {} => {} Enum::InvalidRecipient {} => {} Enum::InvalidSender {} => {} Enum::InvalidCharacter {} => {} Enum::InvalidJson {} => {} Enum::MissingField {} => {} Enum::InvalidPayload {} => {} Enum::NoTemplate {} => {} Enum::MissingVariable {} => {} Enum::AdvertisingMarks {} => {} Enum::Unreachable {} => {} Enum::TlsFailed {} => {} Enum::Misconfigured {} => {} Enum::TooLate {} => {} Enum::Timeout {} => {} Enum::ConnectionLost {} => {} Enum::UnclearResponse {} => {} Enum::VendorBusy {} => {} Enum::AccessDenied {} => {} Enum::VendorRefused {} => {} Enum::VendorRejected {} => {} Enum::AgentDied {} => {} Enum::Internal {} => {} Enum::InDoubt {} => {} Enum::ClaimFailed {} => {} Enum::Adopted {} => {} Enum::Reassigned {} => {} Enum::MayBeSent {} => {} Enum::GivenAway {} => {} Enum::Outbox {} => {} Enum::Hold {} => {} Enum::Cancel {} => {} Enum::Settle {} => {} Enum::Paused {} => {} Enum::Withdrawn {} => {} Enum::OriginalDelivered {} => {} Enum::AlreadyStarted {} => {} Enum::AlreadyEnded {} => {} Enum::PastDeadline {} => {} Enum::UnknownKey {} => {} Enum::Lookup {} => {} Enum::NeverReceived {} => {} Enum::Report {} => {} Enum::Delivered {} => {} Enum::Undelivered {} => {} Enum::DeliveryUncertain {} => {} Enum::UnknownReport {} => {} Enum::Spam {} => {} Enum::RecipientBlocked {} => {} Enum::Blocklisted {} => {} Enum::NoKakaotalk {} => {} Enum::TemplateMismatch {} => {} Enum::UnknownTemplate {} => {} Enum::OutsideHours {} => {} Enum::RepeatLimit {} => {} Enum::NoBalance {} => {} Enum::AccountLimit {} => {} Enum::SourceLocked {} => {} Enum::SourceDenied {} => {} Enum::SourceMissing {} => {} Enum::SourceUnusable {} => {} Enum::SourceDrift {} => {} Enum::RowChanged {} => {} Enum::SourceRemoved {} => {} Enum::SourceStarting {} => {} Enum::SourceReconciling {} => {} Enum::AgentMissing {} => {} Enum::InboxFailed {} => {} Enum::Other {} => {} _ => {} } } }
pin! { fn f(a0: onceward::reason::ReasonCode) -> &'static str { onceward::reason::ReasonCode::as_str(a0) } }
implements! { onceward::reason::ReasonCode: Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash }
pin! { fn f() { is::<onceward::recipient::Region>(&onceward::recipient::Region::KOREA); } }
pin! { fn f<'s>(a0: &'s onceward::recipient::Region) -> &'s str { onceward::recipient::Region::as_str(a0) } }
implements! { onceward::recipient::Region: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::str::FromStr<Err = &'static str> }
pin! { fn f(it: &onceward::relay::Intake) { is::<Vec<(String, std::sync::Arc<(dyn onceward::adapter::Vendor)>,)>>(&it.vendors); } }
pin! { fn f(it: &onceward::reports::Resemblance) { is::<String>(&it.vendor_ref); } }
pin! { fn f(it: &onceward::reports::Resemblance) { is::<Option<i64>>(&it.at_ms); } }
pin! { fn f(it: &onceward::reports::Resemblance) { is::<String>(&it.status); } }
implements! { onceward::reports::Resemblance: Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::worker::Worker) { is::<std::sync::Arc<(dyn onceward::adapter::Vendor)>>(&it.vendor); } }
use onceward_client::InvalidTableName as _;
use onceward_client::RequestId as _;
use onceward_client::RequestResult as _;
use onceward_client::TableName as _;
implements! { onceward_client::InvalidTableName: Clone + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
pin! { fn f(a0: &mut rusqlite::Connection, a1: &onceward_client::TableName) -> rusqlite::Result<()> { onceward_client::Outbox::install_as(a0, a1) } }
pin! { fn f(a0: &rusqlite::Transaction<'_>, a1: &str) -> rusqlite::Result<onceward_client::RequestId> { onceward_client::Outbox::cancel(a0, a1) } }
pin! { fn f(a0: &rusqlite::Transaction<'_>, a1: &str, a2: std::time::SystemTime) -> rusqlite::Result<onceward_client::RequestId> { onceward_client::Outbox::reschedule(a0, a1, a2) } }
pin! { fn f(a0: &rusqlite::Connection, a1: onceward_client::RequestId) -> rusqlite::Result<Option<onceward_client::RequestResult>> { onceward_client::Outbox::request_result(a0, a1) } }
pin! { fn f(it: &onceward_client::RequestId) { is::<i64>(&it.0); } }
pin! { fn f(it: &onceward_client::RequestId) { let onceward_client::RequestId { 0: _ } = it; } }
implements! { onceward_client::RequestId: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash }
pin! { fn f(it: &onceward_client::RequestResult) { use onceward_client::RequestResult as Enum; match it { Enum::Applied {} => {} Enum::TooLate { 0: f0 } => { is::<String>(f0); } Enum::Refused { 0: f0 } => { is::<String>(f0); } Enum::UnknownKey {} => {} _ => {} } } }
implements! { onceward_client::RequestResult: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &rusqlite::Connection) -> rusqlite::Result<Option<onceward_client::TableName>> { onceward_client::TableName::find(a0) } }
pin! { fn f<'s, 'a>(a0: &'s onceward_client::TableName, a1: &'a str) -> std::borrow::Cow<'a, str> { onceward_client::TableName::rename(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward_client::TableName) -> String { onceward_client::TableName::schema(a0) } }
implements! { onceward_client::TableName: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display + std::str::FromStr<Err = onceward_client::InvalidTableName> }
use onceward_sandbox::Request as _;
pin! { fn f(it: &onceward_sandbox::Request) { is::<onceward_wire::Head>(&it.head); } }
pin! { fn f(it: &onceward_sandbox::Request) { is::<Vec<u8>>(&it.body); } }
pin! { fn f<'s>(a0: &'s onceward_sandbox::Request) -> serde_json::Value { onceward_sandbox::Request::fields(a0) } }
implements! { onceward_sandbox::Request: Clone + Send + Sync + std::fmt::Debug }
pin! { fn f<'s>(a0: &'s onceward_sandbox::Sandbox, a1: u32) { onceward_sandbox::Sandbox::set_balance(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward_sandbox::Sandbox, a1: &[&str]) { onceward_sandbox::Sandbox::set_opt_outs(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward_sandbox::Sandbox, a1: &str) { onceward_sandbox::Sandbox::set_webhook_secret(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward_sandbox::Sandbox, a1: &str) -> Option<onceward_sandbox::Request> { onceward_sandbox::Sandbox::last_request(a0, a1) } }
pin! { fn f<S: onceward_wire::Socket>(a0: onceward_wire::Connection<S>, a1: usize) -> onceward_wire::Connection<S> { onceward_wire::Connection::with_body_limit(a0, a1) } }
pin! { fn f<'s, S: onceward_wire::Socket>(a0: &'s mut onceward_wire::Connection<S>, a1: std::time::Duration) { onceward_wire::Connection::extend_deadline(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward_wire::Head) -> &'s [(String, String,)] { onceward_wire::Head::headers(a0) } }

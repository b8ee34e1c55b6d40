// Written by pin.py from commit 1e4a0476. Never remove or change a line.
use onceward::Embedded as _;
use onceward::Kind as _;
use onceward::NewMessage as _;
use onceward::Put as _;
use onceward::Refusal as _;
pin! { fn f(a0: impl std::convert::AsRef<std::path::Path>) -> Result<(), onceward::Refusal> { onceward::Embedded::init(a0) } }
pin! { fn f(a0: impl std::convert::AsRef<std::path::Path>) -> Result<onceward::Embedded, onceward::Refusal> { onceward::Embedded::start(a0) } }
pin! { fn f<'s>(a0: &'s onceward::Embedded, a1: onceward::NewMessage) -> Result<onceward::Put, onceward::Refusal> { onceward::Embedded::enqueue(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::Embedded) -> bool { onceward::Embedded::is_alive(a0) } }
pin! { fn f(a0: onceward::Embedded) { onceward::Embedded::stop(a0) } }
implements! { onceward::Embedded: Send + Sync }
pin! { fn f(it: &onceward::Kind) { use onceward::Kind as Enum; match it { Enum::No {} => {} Enum::Usage {} => {} Enum::BadData {} => {} Enum::NotFound {} => {} Enum::Conflict {} => {} Enum::Unavailable {} => {} Enum::CannotCreate {} => {} Enum::Io {} => {} Enum::TryAgain {} => {} Enum::NotPermitted {} => {} Enum::Settings {} => {} } } }
pin! { fn f(a0: onceward::Kind) -> (u8, u16,) { onceward::Kind::codes(a0) } }
implements! { onceward::Kind: Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::NewMessage) { is::<String>(&it.dedup_key); } }
pin! { fn f(it: &onceward::NewMessage) { is::<String>(&it.kind); } }
pin! { fn f(it: &onceward::NewMessage) { is::<String>(&it.recipient); } }
pin! { fn f(it: &onceward::NewMessage) { is::<Box<serde_json::value::RawValue>>(&it.payload); } }
pin! { fn f(it: &onceward::NewMessage) { is::<Option<String>>(&it.class); } }
pin! { fn f(it: &onceward::NewMessage) { is::<Option<String>>(&it.destination); } }
pin! { fn f(it: &onceward::NewMessage) { is::<Option<String>>(&it.ordering_key); } }
pin! { fn f(it: &onceward::NewMessage) { is::<Option<u8>>(&it.priority); } }
pin! { fn f(it: &onceward::NewMessage) { is::<Option<i64>>(&it.not_before_ms); } }
pin! { fn f(it: &onceward::NewMessage) { is::<Option<i64>>(&it.expires_at_ms); } }
pin! { fn f(it: &onceward::NewMessage) { is::<Option<String>>(&it.traceparent); } }
pin! { fn f(it: &onceward::NewMessage) { let onceward::NewMessage { dedup_key: _, kind: _, recipient: _, payload: _, class: _, destination: _, ordering_key: _, priority: _, not_before_ms: _, expires_at_ms: _, traceparent: _ } = it; } }
pin! { fn f(a0: &str, a1: &str, a2: &str, a3: &serde_json::Value) -> onceward::NewMessage { onceward::NewMessage::new(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s onceward::NewMessage) -> String { onceward::NewMessage::payload_text(a0) } }
pin! { fn f<'s>(a0: &'s onceward::NewMessage) -> Result<(), String> { onceward::NewMessage::validate(a0) } }
implements! { onceward::NewMessage: Clone + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::Put) { use onceward::Put as Enum; match it { Enum::New { message_id: f0, remarks: f1 } => { is::<String>(f0); is::<Vec<String>>(f1); } Enum::Same { message_id: f0 } => { is::<String>(f0); } Enum::OtherContent { message_id: f0 } => { is::<String>(f0); } Enum::Bad { field: f0, why: f1 } => { is::<String>(f0); is::<String>(f1); } } } }
implements! { onceward::Put: Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::Refusal) { is::<onceward::Kind>(&it.kind); } }
pin! { fn f(it: &onceward::Refusal) { is::<String>(&it.text); } }
pin! { fn f(it: &onceward::Refusal) { is::<Option<String>>(&it.field); } }
pin! { fn f(it: &onceward::Refusal) { is::<Option<u64>>(&it.line); } }
pin! { fn f(it: &onceward::Refusal) { let onceward::Refusal { kind: _, text: _, field: _, line: _ } = it; } }
pin! { fn f(a0: onceward::Kind, a1: impl Into<String>) -> onceward::Refusal { onceward::Refusal::new(a0, a1) } }
pin! { fn f(a0: onceward::Kind, a1: &str, a2: impl Into<String>) -> onceward::Refusal { onceward::Refusal::in_field(a0, a1, a2) } }
pin! { fn f(a0: &std::path::Path, a1: &std::io::Error) -> onceward::Refusal { onceward::Refusal::unreadable(a0, a1) } }
pin! { fn f(a0: impl Into<String>) -> onceward::Refusal { onceward::Refusal::not_found(a0) } }
pin! { fn f(a0: impl Into<String>) -> onceward::Refusal { onceward::Refusal::unavailable(a0) } }
pin! { fn f(a0: impl Into<String>) -> onceward::Refusal { onceward::Refusal::try_again(a0) } }
implements! { onceward::Refusal: Clone + Eq + From<onceward::agent::StartError> + From<onceward::config::SettingsError> + From<onceward::db::DbError> + From<onceward::lock::LockError> + From<onceward::user::NotPossible> + From<rusqlite::Error> + From<std::io::Error> + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display }
pin! { fn f(a0: &std::path::Path) -> Result<onceward::cli::reach::Context, onceward::Refusal> { onceward::cli::reach::Context::load(a0) } }
pin! { fn f(a0: onceward::config::Settings) -> Result<onceward::cli::reach::Context, onceward::Refusal> { onceward::cli::reach::Context::new(a0) } }
pin! { fn f<'s, R: onceward::operator::Request>(a0: &'s onceward::cli::reach::Context, a1: &R) -> Result<R::Answer, onceward::Refusal> { onceward::cli::reach::Context::ask(a0, a1) } }
pin! { fn f<R: onceward::operator::Request>(a0: &std::path::Path, a1: &R) -> Result<Option<R::Answer>, onceward::Refusal> { onceward::cli::reach::ask_agent(a0, a1) } }
pin! { fn f(it: &onceward::operator::Enqueue) { is::<Vec<onceward::NewMessage>>(&it.messages); } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator, a1: &str) -> Result<Option<String>, onceward::Refusal> { onceward::operator::Operator::open_link(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator, a1: &str) -> Result<Option<onceward::inbox::Login>, onceward::Refusal> { onceward::operator::Operator::login(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator, a1: &rusqlite::Connection, a2: &str, a3: Option<&str>) -> Result<onceward::operator::named::Found, onceward::Refusal> { onceward::operator::Operator::find(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator, a1: &rusqlite::Connection, a2: &str, a3: Option<&str>) -> Result<onceward::inbox::Record, onceward::Refusal> { onceward::operator::Operator::find_taken(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator, a1: &str, a2: &[u8], a3: &str) -> Result<Vec<u8>, onceward::Refusal> { onceward::operator::Operator::answer(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator) -> Result<onceward::db::pool::Reader<'s>, onceward::Refusal> { onceward::operator::Operator::read(a0) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator, a1: &rusqlite::Connection) -> Result<Vec<onceward::inbox::SourceState>, onceward::Refusal> { onceward::operator::Operator::sources(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator, a1: &str) -> onceward::Refusal { onceward::operator::Operator::no_destination(a0, a1) } }
pin! { fn f<'s, T: Send + 'static>(a0: &'s onceward::operator::Operator, a1: impl std::ops::FnMut(&onceward::inbox::Turn<'_>) -> rusqlite::Result<T> + Send + 'static) -> Result<T, onceward::Refusal> { onceward::operator::Operator::write(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator, a1: &str, a2: &str, a3: &[u8]) -> Result<(), onceward::Refusal> { onceward::operator::Operator::take_reports(a0, a1, a2, a3) } }
implement! { onceward::operator::Request { const NAME: &'static str = any(); type Answer = (); fn answer(self: &Self, _: &onceward::operator::Operator, _: &str) -> Result<Self::Answer, onceward::Refusal> { any() } } }
implement! { onceward::operator::Request { const NAME: &'static str = any(); const ACTS: bool = any(); type Answer = (); fn answer(self: &Self, _: &onceward::operator::Operator, _: &str) -> Result<Self::Answer, onceward::Refusal> { any() } } }
pin! { fn f(a0: &std::path::Path, a1: &jiff::tz::TimeZone, a2: &std::path::Path) -> Result<(), onceward::Refusal> { onceward::operator::backup::backup(a0, a1, a2) } }
pin! { fn f(a0: &std::path::Path, a1: &std::path::Path) -> Result<Option<usize>, onceward::Refusal> { onceward::operator::backup::restore(a0, a1) } }
pin! { fn f(it: &onceward::operator::change::Changed) { is::<u32>(&it.oldest_days); } }
pin! { fn f<'s>(a0: &'s onceward::operator::changes::Changes<'_>, a1: &[String], a2: Option<&str>, a3: &mut onceward::operator::change::Changed) -> Result<(), onceward::Refusal> { onceward::operator::changes::Changes::named(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s onceward::operator::changes::Changes<'_>, a1: &onceward::inbox::Filter, a2: &mut onceward::operator::change::Changed) -> Result<(), onceward::Refusal> { onceward::operator::changes::Changes::all(a0, a1, a2) } }
pin! { fn f(it: &onceward::operator::enqueue::Enqueued) { is::<Vec<onceward::Put>>(&it.messages); } }
pin! { fn f(a0: &std::path::Path, a1: &std::io::Error) -> onceward::Refusal { onceward::operator::init::cannot(a0, a1) } }
pin! { fn f(a0: &std::path::Path, a1: &std::path::Path) -> Result<onceward::operator::init::Made, onceward::Refusal> { onceward::operator::init::init(a0, a1) } }
pin! { fn f(a0: &std::path::Path, a1: u32) -> Result<(), onceward::Refusal> { onceward::operator::init::make_folder(a0, a1) } }
pin! { fn f(a0: &str) -> Result<onceward::NewMessage, onceward::Refusal> { onceward::operator::lines::read(a0) } }
pin! { fn f(a0: &str, a1: &jiff::tz::TimeZone) -> Result<i64, onceward::Refusal> { onceward::operator::moment::future(a0, a1) } }
pin! { fn f(a0: &str, a1: onceward::operator::moment::Towards, a2: &jiff::tz::TimeZone) -> Result<i64, onceward::Refusal> { onceward::operator::moment::moment(a0, a1, a2) } }
pin! { fn f<'a>(a0: &'a onceward::operator::Operator) -> Result<onceward::operator::obstacle::Obstacles<'a>, onceward::Refusal> { onceward::operator::obstacle::Obstacles::now(a0) } }
pin! { fn f(it: &onceward::operator::show::Details) { is::<Vec<String>>(&it.warnings); } }
pin! { fn f(a0: &onceward::operator::Operator, a1: &rusqlite::Connection) -> Result<Vec<onceward::operator::status::SourceStatus>, onceward::Refusal> { onceward::operator::status::files(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::operator::story::Telling<'_>) -> Result<(String, String,), onceward::Refusal> { onceward::operator::story::Telling::sentences(a0) } }
pin! { fn f(it: &onceward::problem::ProblemKind) { use onceward::problem::ProblemKind as Enum; match it { Enum::Stopping {} => {} Enum::NeedsAdopt {} => {} Enum::NotRunning {} => {} Enum::InboxUnwritable {} => {} Enum::OutboxMoved {} => {} Enum::DiskFull {} => {} Enum::ThreadFailed {} => {} Enum::Crashed {} => {} Enum::Paused {} => {} Enum::AccountTrouble {} => {} Enum::DestinationDown {} => {} Enum::HtmlResponses {} => {} Enum::Throttled {} => {} Enum::KindsWait {} => {} Enum::FailingOver {} => {} Enum::Late {} => {} Enum::SourceDrift {} => {} Enum::SourceUnusable {} => {} Enum::SourceWarning {} => {} Enum::RowsMissed {} => {} Enum::JobFailed {} => {} Enum::JobOverdue {} => {} Enum::JobGap {} => {} Enum::JobCancelledMost {} => {} Enum::InputUnused {} => {} Enum::OptOutsInvalid {} => {} Enum::UnknownOutcome {} => {} Enum::Held {} => {} Enum::Parked {} => {} Enum::Rejected {} => {} Enum::Undelivered {} => {} Enum::Expired {} => {} Enum::ToCall {} => {} Enum::BalanceLow {} => {} Enum::BalanceUnknown {} => {} Enum::ReportsFailing {} => {} Enum::NoResult {} => {} Enum::VendorOptOutsFailing {} => {} Enum::AlertHookFailing {} => {} Enum::EventWebhookFailing {} => {} Enum::SettingsInvalid {} => {} Enum::OffsiteFailing {} => {} Enum::OffsiteOverdue {} => {} Enum::PeriodMissing {} => {} Enum::DiskLow {} => {} Enum::WalBlocked {} => {} Enum::ClockUntrusted {} => {} Enum::SandboxVendor {} => {} Enum::OutageEnded {} => {} Enum::BackupMissing {} => {} Enum::FallbackIncomplete {} => {} Enum::ErasureIncomplete {} => {} _ => {} } } }
pin! { fn f(it: &onceward::reason::ReasonCode) { use onceward::reason::ReasonCode as Enum; match it { Enum::Consent {} => {} Enum::OptOuts {} => {} Enum::Environment {} => {} Enum::Deadline {} => {} Enum::Window {} => {} Enum::QuietHours {} => {} Enum::MaxAge {} => {} Enum::Clock {} => {} Enum::KindWaits {} => {} Enum::LimitSameText {} => {} Enum::LimitPerRecipient {} => {} Enum::LimitTotal {} => {} Enum::NewJob {} => {} Enum::NoRoute {} => {} Enum::NoDestination {} => {} Enum::OtherContent {} => {} Enum::Damaged {} => {} Enum::TooLong {} => {} Enum::InvalidRecipient {} => {} Enum::InvalidSender {} => {} Enum::InvalidCharacter {} => {} Enum::InvalidJson {} => {} Enum::MissingField {} => {} Enum::InvalidPayload {} => {} Enum::NoTemplate {} => {} Enum::MissingVariable {} => {} Enum::AdvertisingMarks {} => {} Enum::Unreachable {} => {} Enum::TlsFailed {} => {} Enum::Misconfigured {} => {} Enum::TooLate {} => {} Enum::Timeout {} => {} Enum::ConnectionLost {} => {} Enum::UnclearResponse {} => {} Enum::HtmlResponse {} => {} Enum::VendorBusy {} => {} Enum::AccessDenied {} => {} Enum::VendorRefused {} => {} Enum::VendorRejected {} => {} Enum::AgentDied {} => {} Enum::Internal {} => {} Enum::InDoubt {} => {} Enum::ClaimFailed {} => {} Enum::Adopted {} => {} Enum::Reassigned {} => {} Enum::MayBeSent {} => {} Enum::GivenAway {} => {} Enum::Outbox {} => {} Enum::Hold {} => {} Enum::Cancel {} => {} Enum::Settle {} => {} Enum::Paused {} => {} Enum::Withdrawn {} => {} Enum::RowRemoved {} => {} Enum::OriginalDelivered {} => {} Enum::AlreadyStarted {} => {} Enum::AlreadyEnded {} => {} Enum::PastDeadline {} => {} Enum::UnknownKey {} => {} Enum::Lookup {} => {} Enum::NeverReceived {} => {} Enum::Report {} => {} Enum::Delivered {} => {} Enum::Undelivered {} => {} Enum::DeliveryUncertain {} => {} Enum::UnknownReport {} => {} Enum::NoResult {} => {} Enum::Spam {} => {} Enum::RecipientBlocked {} => {} Enum::Blocklisted {} => {} Enum::NoKakaotalk {} => {} Enum::TemplateMismatch {} => {} Enum::UnknownTemplate {} => {} Enum::OutsideHours {} => {} Enum::RepeatLimit {} => {} Enum::NoBalance {} => {} Enum::AccountLimit {} => {} Enum::SourceLocked {} => {} Enum::SourceDenied {} => {} Enum::SourceMissing {} => {} Enum::SourceUnusable {} => {} Enum::SourceDrift {} => {} Enum::RowChanged {} => {} Enum::RowInvalid {} => {} Enum::RowsMissed {} => {} Enum::RowsUnread {} => {} Enum::SourceRemoved {} => {} Enum::SourceStarting {} => {} Enum::SourceReconciling {} => {} Enum::AgentMissing {} => {} Enum::InboxFailed {} => {} Enum::Other {} => {} _ => {} } } }
use onceward_client::Log as _;
pin! { fn f(a0: &rusqlite::Connection) -> rusqlite::Result<()> { onceward_client::Log::install(a0) } }
pin! { fn f(a0: &rusqlite::Transaction<'_>, a1: &onceward_client::Message) -> rusqlite::Result<()> { onceward_client::Log::enqueue(a0, a1) } }
pin! { fn f(a0: &rusqlite::Transaction<'_>, a1: &str) -> rusqlite::Result<()> { onceward_client::Log::cancel(a0, a1) } }
pin! { fn f(a0: &rusqlite::Transaction<'_>, a1: &str, a2: std::time::SystemTime) -> rusqlite::Result<()> { onceward_client::Log::reschedule(a0, a1, a2) } }
implements! { onceward_client::Log: Send + Sync }

// Written by pin.py from commit d888ddf. Never remove or change a line.
use onceward::problem as _;
use onceward::problem::Problem as _;
use onceward::problem::ProblemKind as _;
use onceward::problem::Severity as _;
use onceward::wait as _;
use onceward::wait::WaitReason as _;
pin! { fn f(it: &onceward::operator::change::Changed) { is::<u32>(&it.unverified); } }
pin! { fn f(it: &onceward::operator::change::Changed) { is::<u32>(&it.still_held); } }
pin! { fn f<'s>(a0: &'s onceward::operator::obstacle::Obstacles<'_>) -> impl std::iter::Iterator<Item = String> { onceward::operator::obstacle::Obstacles::practice(a0) } }
pin! { fn f<'s>(a0: &'s onceward::operator::obstacle::Obstacles<'_>) -> impl std::iter::Iterator<Item = String> { onceward::operator::obstacle::Obstacles::without_reports(a0) } }
pin! { fn f<'s>(a0: &'s onceward::operator::obstacle::Obstacles<'_>, a1: &str) -> bool { onceward::operator::obstacle::Obstacles::lacks_reports(a0, a1) } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<bool>(&it.in_doubt); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<Option<onceward::wait::WaitReason>>(&it.waits_for); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { let _ = &it.sheet_row; } }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<Vec<onceward::problem::Problem>>(&it.problems); } }
implement! { onceward::outbox::Outbox { fn look(self: &mut Self) -> Result<onceward::outbox::Look, onceward::db::DbError> { any() } fn exchange(self: &mut Self, _: &[onceward::outbox::Taken], _: &[onceward::inbox::StatusChange], _: &onceward::outbox::Wanted<'_>) -> Result<Vec<onceward::outbox::Row>, onceward::db::DbError> { any() } fn compare(self: &mut Self, _: &[String], _: &[onceward::inbox::Record], _: i64, _: bool) -> Result<Option<onceward::outbox::Compared>, onceward::db::DbError> { any() } fn batch_limit(self: &Self) -> Option<u32> { any() } fn delete_old(self: &mut Self, _: i64) -> Result<bool, onceward::db::DbError> { any() } fn delete_old_except(self: &mut Self, _: i64, _: &(dyn std::ops::Fn(&str) -> bool)) -> Result<bool, onceward::db::DbError> { any() }   fn glance(self: &mut Self) -> Result<Option<onceward::outbox::Look>, onceward::db::DbError> { any() }  fn rows_with_keys(self: &mut Self, _: &[&str]) -> Result<Vec<onceward::outbox::Row>, onceward::db::DbError> { any() } fn acknowledge_repair(self: &mut Self) -> Result<(), onceward::db::DbError> { any() } fn wait(self: &mut Self, _: std::time::Duration) { any() } } }
pin! { fn f(it: &onceward::problem::Problem) { is::<onceward::problem::ProblemKind>(&it.kind); } }
pin! { fn f(it: &onceward::problem::Problem) { is::<String>(&it.subject); } }
pin! { fn f(it: &onceward::problem::Problem) { is::<onceward::problem::Severity>(&it.severity); } }
pin! { fn f(it: &onceward::problem::Problem) { is::<i64>(&it.since_ms); } }
pin! { fn f(it: &onceward::problem::Problem) { is::<Option<u32>>(&it.count); } }
pin! { fn f(it: &onceward::problem::Problem) { is::<Option<onceward::reason::ReasonCode>>(&it.reason_code); } }
pin! { fn f(it: &onceward::problem::Problem) { is::<String>(&it.headline); } }
pin! { fn f(it: &onceward::problem::Problem) { is::<String>(&it.detail); } }
pin! { fn f(it: &onceward::problem::Problem) { is::<String>(&it.action); } }
implements! { onceward::problem::Problem: Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::problem::ProblemKind) { use onceward::problem::ProblemKind as Enum; match it { Enum::Stopping {} => {} Enum::NeedsAdopt {} => {} Enum::NotRunning {} => {} Enum::InboxUnwritable {} => {} Enum::OutboxMoved {} => {} Enum::DiskFull {} => {} Enum::ThreadFailed {} => {} Enum::Paused {} => {} Enum::AccountTrouble {} => {} Enum::DestinationDown {} => {} Enum::HtmlResponses {} => {} Enum::Throttled {} => {} Enum::KindsWait {} => {} Enum::FailingOver {} => {} Enum::Late {} => {} Enum::SourceDrift {} => {} Enum::SourceUnusable {} => {} Enum::SourceWarning {} => {} Enum::OptOutsInvalid {} => {} Enum::UnknownOutcome {} => {} Enum::Held {} => {} Enum::Parked {} => {} Enum::Rejected {} => {} Enum::Undelivered {} => {} Enum::Expired {} => {} Enum::BalanceLow {} => {} Enum::BalanceUnknown {} => {} Enum::ReportsFailing {} => {} Enum::NoResult {} => {} Enum::VendorOptOutsFailing {} => {} Enum::AlertHookFailing {} => {} Enum::EventWebhookFailing {} => {} Enum::SettingsInvalid {} => {} Enum::DiskLow {} => {} Enum::WalBlocked {} => {} Enum::ClockUntrusted {} => {} Enum::SandboxVendor {} => {} Enum::OutageEnded {} => {} Enum::BackupMissing {} => {} Enum::FallbackIncomplete {} => {} Enum::ErasureIncomplete {} => {} _ => {} } } }
pin! { fn f() { is::<&[onceward::problem::ProblemKind]>(&onceward::problem::ProblemKind::ALL); } }
pin! { fn f(a0: onceward::problem::ProblemKind) -> &'static str { onceward::problem::ProblemKind::as_str(a0) } }
pin! { fn f(a0: &str) -> Option<onceward::problem::ProblemKind> { onceward::problem::ProblemKind::parse(a0) } }
implements! { onceward::problem::ProblemKind: Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::cmp::Ord + std::cmp::PartialOrd + std::fmt::Debug }
pin! { fn f(it: &onceward::problem::Severity) { use onceward::problem::Severity as Enum; match it { Enum::Critical {} => {} Enum::Warning {} => {} Enum::Notice {} => {} _ => {} } } }
pin! { fn f() { is::<&[onceward::problem::Severity]>(&onceward::problem::Severity::ALL); } }
pin! { fn f(a0: onceward::problem::Severity) -> &'static str { onceward::problem::Severity::as_str(a0) } }
pin! { fn f(a0: &str) -> Option<onceward::problem::Severity> { onceward::problem::Severity::parse(a0) } }
implements! { onceward::problem::Severity: Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::cmp::Ord + std::cmp::PartialOrd + std::fmt::Debug }
pin! { fn f(it: &onceward::reason::ReasonCode) { use onceward::reason::ReasonCode as Enum; match it { Enum::Consent {} => {} Enum::OptOuts {} => {} Enum::Environment {} => {} Enum::Deadline {} => {} Enum::Window {} => {} Enum::QuietHours {} => {} Enum::MaxAge {} => {} Enum::Clock {} => {} Enum::KindWaits {} => {} Enum::LimitSameText {} => {} Enum::LimitPerRecipient {} => {} Enum::LimitTotal {} => {} Enum::NoRoute {} => {} Enum::NoDestination {} => {} Enum::OtherContent {} => {} Enum::Damaged {} => {} Enum::TooLong {} => {} Enum::InvalidRecipient {} => {} Enum::InvalidSender {} => {} Enum::InvalidCharacter {} => {} Enum::InvalidJson {} => {} Enum::MissingField {} => {} Enum::InvalidPayload {} => {} Enum::NoTemplate {} => {} Enum::MissingVariable {} => {} Enum::AdvertisingMarks {} => {} Enum::Unreachable {} => {} Enum::TlsFailed {} => {} Enum::Misconfigured {} => {} Enum::TooLate {} => {} Enum::Timeout {} => {} Enum::ConnectionLost {} => {} Enum::UnclearResponse {} => {} Enum::HtmlResponse {} => {} Enum::VendorBusy {} => {} Enum::AccessDenied {} => {} Enum::VendorRefused {} => {} Enum::VendorRejected {} => {} Enum::AgentDied {} => {} Enum::Internal {} => {} Enum::InDoubt {} => {} Enum::ClaimFailed {} => {} Enum::Adopted {} => {} Enum::Reassigned {} => {} Enum::MayBeSent {} => {} Enum::GivenAway {} => {} Enum::Outbox {} => {} Enum::Hold {} => {} Enum::Cancel {} => {} Enum::Settle {} => {} Enum::Paused {} => {} Enum::Withdrawn {} => {} Enum::RowRemoved {} => {} Enum::OriginalDelivered {} => {} Enum::AlreadyStarted {} => {} Enum::AlreadyEnded {} => {} Enum::PastDeadline {} => {} Enum::UnknownKey {} => {} Enum::Lookup {} => {} Enum::NeverReceived {} => {} Enum::Report {} => {} Enum::Delivered {} => {} Enum::Undelivered {} => {} Enum::DeliveryUncertain {} => {} Enum::UnknownReport {} => {} Enum::NoResult {} => {} Enum::Spam {} => {} Enum::RecipientBlocked {} => {} Enum::Blocklisted {} => {} Enum::NoKakaotalk {} => {} Enum::TemplateMismatch {} => {} Enum::UnknownTemplate {} => {} Enum::OutsideHours {} => {} Enum::RepeatLimit {} => {} Enum::NoBalance {} => {} Enum::AccountLimit {} => {} Enum::SourceLocked {} => {} Enum::SourceDenied {} => {} Enum::SourceMissing {} => {} Enum::SourceUnusable {} => {} Enum::SourceDrift {} => {} Enum::RowChanged {} => {} Enum::SourceRemoved {} => {} Enum::SourceStarting {} => {} Enum::SourceReconciling {} => {} Enum::AgentMissing {} => {} Enum::InboxFailed {} => {} Enum::Other {} => {} _ => {} } } }
pin! { fn f(it: &onceward::wait::WaitReason) { use onceward::wait::WaitReason as Enum; match it { Enum::Scheduled {} => {} Enum::Suspended {} => {} Enum::Paused {} => {} Enum::EarlierMessage {} => {} Enum::Source {} => {} Enum::SendingHours {} => {} Enum::Destination {} => {} Enum::Throttled {} => {} Enum::Clock {} => {} Enum::Retry {} => {} Enum::Turn {} => {} Enum::Response {} => {} Enum::Operator {} => {} Enum::Ingest {} => {} Enum::OtherAgent {} => {} _ => {} } } }
pin! { fn f() { is::<&[onceward::wait::WaitReason]>(&onceward::wait::WaitReason::ALL); } }
pin! { fn f(a0: onceward::wait::WaitReason) -> &'static str { onceward::wait::WaitReason::as_str(a0) } }
pin! { fn f(a0: &str) -> Option<onceward::wait::WaitReason> { onceward::wait::WaitReason::parse(a0) } }
implements! { onceward::wait::WaitReason: Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::de::DeserializeOwned + serde::ser::Serialize + std::cmp::Ord + std::cmp::PartialOrd + std::fmt::Debug }
use onceward_wal::LastCommit as _;
use onceward_wal::LockedWal as _;
pin! { fn f(it: &onceward_wal::LastCommit) { is::<u32>(&it.frame); } }
pin! { fn f(it: &onceward_wal::LastCommit) { is::<[u32; 2]>(&it.checksum); } }
implements! { onceward_wal::LastCommit: Clone + Copy + Send + Sync + std::fmt::Debug }
pin! { fn f<'a>(a0: &'a mut rusqlite::Connection) -> rusqlite::Result<onceward_wal::LockedWal<'a>> { onceward_wal::LockedWal::new(a0) } }
pin! { fn f<'s, 'a>(a0: &'s onceward_wal::LockedWal<'a>) -> onceward_wal::LastCommit { onceward_wal::LockedWal::last_commit(a0) } }
pin! { fn f<'s, 'a>(a0: &'s onceward_wal::LockedWal<'a>, a1: &mut [u8], a2: i64) -> rusqlite::Result<()> { onceward_wal::LockedWal::read_at(a0, a1, a2) } }
pin! { fn f<'s, 'a>(a0: &'s onceward_wal::LockedWal<'a>, a1: &[u8], a2: i64) -> rusqlite::Result<()> { onceward_wal::LockedWal::write_at(a0, a1, a2) } }
pin! { fn f<'s, 'a>(a0: &'s onceward_wal::LockedWal<'a>) -> rusqlite::Result<()> { onceward_wal::LockedWal::sync(a0) } }
pin! { fn f<'a>(a0: onceward_wal::LockedWal<'a>) { onceward_wal::LockedWal::invalidate_index(a0) } }

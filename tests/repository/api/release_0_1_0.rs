// Written by pin.py from commit f1ebbfb. Never remove or change a line.
use onceward::agent as _;
use onceward::agent::Agent as _;
use onceward::agent::StartError as _;
use onceward::alert as _;
use onceward::alert::Alerts as _;
use onceward::alert::try_hooks as _;
use onceward::cli as _;
use onceward::cli::main as _;
use onceward::cli::reach as _;
use onceward::cli::reach::Context as _;
use onceward::cli::reach::ask_agent as _;
use onceward::clock as _;
use onceward::clock::JUMP_MS as _;
use onceward::clock::Now as _;
use onceward::clock::built_ms as _;
use onceward::clock::compared as _;
use onceward::clock::local as _;
use onceward::clock::mono as _;
use onceward::clock::ms as _;
use onceward::clock::now as _;
use onceward::clock::simulated as _;
use onceward::clock::simulated::on_wait as _;
use onceward::clock::simulated::set as _;
use onceward::clock::us as _;
use onceward::clock::wall_ms as _;
use onceward::config as _;
use onceward::config::AgentSettings as _;
use onceward::config::AlertSettings as _;
use onceward::config::BizPpurioSettings as _;
use onceward::config::DEFAULT_PATH as _;
use onceward::config::DestinationSettings as _;
use onceward::config::HttpSettings as _;
use onceward::config::Key as _;
use onceward::config::ListenSettings as _;
use onceward::config::LookUpSettings as _;
use onceward::config::Match as _;
use onceward::config::Problem as _;
use onceward::config::Rate as _;
use onceward::config::RelaySettings as _;
use onceward::config::Repeat as _;
use onceward::config::Reports as _;
use onceward::config::RetentionSettings as _;
use onceward::config::RetrySettings as _;
use onceward::config::Route as _;
use onceward::config::SAMPLE_PASSWORD_FILE as _;
use onceward::config::Secret as _;
use onceward::config::Settings as _;
use onceward::config::SettingsError as _;
use onceward::config::SourceSettings as _;
use onceward::config::VendorSettings as _;
use onceward::config::WindowSettings as _;
use onceward::config::find as _;
use onceward::config::keys as _;
use onceward::config::parse_duration as _;
use onceward::config::sample as _;
use onceward::config::template as _;
use onceward::config::template::ENCODED as _;
use onceward::config::template::Escaping as _;
use onceward::config::template::Template as _;
use onceward::db as _;
use onceward::db::BUSY_TIMEOUT as _;
use onceward::db::DbError as _;
use onceward::db::FilePlace as _;
use onceward::db::Use as _;
use onceward::db::begin_new_log as _;
use onceward::db::beside as _;
use onceward::db::check_file as _;
use onceward::db::create as _;
use onceward::db::holder as _;
use onceward::db::holder::in_words as _;
use onceward::db::holder::of_folder as _;
use onceward::db::is_about_the_file as _;
use onceward::db::open as _;
use onceward::db::other as _;
use onceward::db::place as _;
use onceward::db::pool as _;
use onceward::db::pool::Pool as _;
use onceward::db::pool::Reader as _;
use onceward::db::schema as _;
use onceward::destination as _;
use onceward::destination::Destination as _;
use onceward::destination::Permit as _;
use onceward::destination::State as _;
use onceward::disk as _;
use onceward::disk::FREE_MIN as _;
use onceward::disk::free_bytes as _;
use onceward::disk::is_low as _;
use onceward::dispatcher as _;
use onceward::dispatcher::Dispatcher as _;
use onceward::dispatcher::Event as _;
use onceward::dispatcher::FinishedRequest as _;
use onceward::dispatcher::Job as _;
use onceward::dispatcher::Rules as _;
use onceward::dispatcher::SourcePermission as _;
use onceward::dispatcher::ToDispatcher as _;
use onceward::dispatcher::Workers as _;
use onceward::dispatcher::Write as _;
use onceward::dispatcher::WriteError as _;
use onceward::inbox as _;
use onceward::inbox::Aged as _;
use onceward::inbox::Arrival as _;
use onceward::inbox::Attempt as _;
use onceward::inbox::AuditEntry as _;
use onceward::inbox::By as _;
use onceward::inbox::DestinationRow as _;
use onceward::inbox::DestinationState as _;
use onceward::inbox::EVER as _;
use onceward::inbox::Filter as _;
use onceward::inbox::GIVEN_AWAY as _;
use onceward::inbox::Inbox as _;
use onceward::inbox::InitialStatus as _;
use onceward::inbox::KeptReport as _;
use onceward::inbox::Load as _;
use onceward::inbox::Login as _;
use onceward::inbox::MAY_BE_SENT as _;
use onceward::inbox::Matches as _;
use onceward::inbox::Move as _;
use onceward::inbox::NewTrouble as _;
use onceward::inbox::NextStatus as _;
use onceward::inbox::Record as _;
use onceward::inbox::ReportsTaken as _;
use onceward::inbox::SourceState as _;
use onceward::inbox::StatusChange as _;
use onceward::inbox::Turn as _;
use onceward::inbox::UNDELIVERED as _;
use onceward::inbox::Waiting as _;
use onceward::inbox::Witness as _;
use onceward::inbox::actions as _;
use onceward::inbox::agent_id as _;
use onceward::inbox::ages as _;
use onceward::inbox::ahead as _;
use onceward::inbox::attempts as _;
use onceward::inbox::busy as _;
use onceward::inbox::changed_after as _;
use onceward::inbox::changes_after as _;
use onceward::inbox::could_be_sent as _;
use onceward::inbox::count as _;
use onceward::inbox::deadlines as _;
use onceward::inbox::delivered_on as _;
use onceward::inbox::destinations as _;
use onceward::inbox::ended_on as _;
use onceward::inbox::first_in_line as _;
use onceward::inbox::forgotten_before_ms as _;
use onceward::inbox::has_key as _;
use onceward::inbox::heard as _;
use onceward::inbox::is_sending_from as _;
use onceward::inbox::last_change as _;
use onceward::inbox::last_changes_of as _;
use onceward::inbox::ledger as _;
use onceward::inbox::ledger::Entry as _;
use onceward::inbox::ledger::by_state as _;
use onceward::inbox::ledger::entry as _;
use onceward::inbox::ledger::sent_twice as _;
use onceward::inbox::ledger::stuck as _;
use onceward::inbox::loads as _;
use onceward::inbox::login as _;
use onceward::inbox::mark_as_copy as _;
use onceward::inbox::named as _;
use onceward::inbox::needs_adopt as _;
use onceward::inbox::new_agent_id as _;
use onceward::inbox::new_message_id as _;
use onceward::inbox::new_trouble as _;
use onceward::inbox::next_due_ms as _;
use onceward::inbox::on_hold as _;
use onceward::inbox::other_content as _;
use onceward::inbox::path as _;
use onceward::inbox::reason_in_outbox as _;
use onceward::inbox::records as _;
use onceward::inbox::reports as _;
use onceward::inbox::set_agent_id as _;
use onceward::inbox::sources as _;
use onceward::inbox::taken_over as _;
use onceward::inbox::unfinished as _;
use onceward::inbox::wait_for_clock as _;
use onceward::inbox::witness_dir as _;
use onceward::json as _;
use onceward::json::payload_text as _;
use onceward::json::place as _;
use onceward::json::strict as _;
use onceward::kill as _;
use onceward::kill::Fail as _;
use onceward::kill::point as _;
use onceward::lifecycle as _;
use onceward::lifecycle::MOVES as _;
use onceward::lifecycle::Status as _;
use onceward::lock as _;
use onceward::lock::Lock as _;
use onceward::lock::LockError as _;
use onceward::message as _;
use onceward::message::Class as _;
use onceward::message::DestinationName as _;
use onceward::message::Finished as _;
use onceward::message::Message as _;
use onceward::message::MessageId as _;
use onceward::message::NotSentKind as _;
use onceward::message::NotSentProof as _;
use onceward::message::Outcome as _;
use onceward::message::Reply as _;
use onceward::message::Sending as _;
use onceward::message::Timing as _;
use onceward::operator as _;
use onceward::operator::Action as _;
use onceward::operator::AddOptOuts as _;
use onceward::operator::AddSource as _;
use onceward::operator::Adopt as _;
use onceward::operator::Adopted as _;
use onceward::operator::Change as _;
use onceward::operator::Check as _;
use onceward::operator::Enqueue as _;
use onceward::operator::Fate as _;
use onceward::operator::Filter as _;
use onceward::operator::GetStatus as _;
use onceward::operator::Kind as _;
use onceward::operator::Ledger as _;
use onceward::operator::ListOptOuts as _;
use onceward::operator::ListSources as _;
use onceward::operator::Metrics as _;
use onceward::operator::OpenPage as _;
use onceward::operator::Operator as _;
use onceward::operator::Pause as _;
use onceward::operator::Probe as _;
use onceward::operator::Purge as _;
use onceward::operator::Purged as _;
use onceward::operator::Queue as _;
use onceward::operator::REQUESTS as _;
use onceward::operator::Reassign as _;
use onceward::operator::Refusal as _;
use onceward::operator::RemoveOptOuts as _;
use onceward::operator::RemoveSource as _;
use onceward::operator::Request as _;
use onceward::operator::Resume as _;
use onceward::operator::Settle as _;
use onceward::operator::Show as _;
use onceward::operator::TryAlerts as _;
use onceward::operator::adopt as _;
use onceward::operator::adopt::Adopt as _;
use onceward::operator::adopt::Adopted as _;
use onceward::operator::alerts as _;
use onceward::operator::alerts::TryAlerts as _;
use onceward::operator::backup as _;
use onceward::operator::backup::backup as _;
use onceward::operator::backup::restore as _;
use onceward::operator::change as _;
use onceward::operator::change::Action as _;
use onceward::operator::change::Change as _;
use onceward::operator::change::Changed as _;
use onceward::operator::change::FETCHED as _;
use onceward::operator::change::NO_NOTE as _;
use onceward::operator::change::can_go as _;
use onceward::operator::change::nothing_matches as _;
use onceward::operator::changes as _;
use onceward::operator::changes::Changed as _;
use onceward::operator::changes::Changes as _;
use onceward::operator::changes::Unchanged as _;
use onceward::operator::check as _;
use onceward::operator::check::Check as _;
use onceward::operator::check::Checked as _;
use onceward::operator::check::Grade as _;
use onceward::operator::check::Verdicts as _;
use onceward::operator::count as _;
use onceward::operator::count::Count as _;
use onceward::operator::count::LastCount as _;
use onceward::operator::enqueue as _;
use onceward::operator::enqueue::Enqueue as _;
use onceward::operator::enqueue::Enqueued as _;
use onceward::operator::enqueue::NewMessage as _;
use onceward::operator::enqueue::Put as _;
use onceward::operator::flow as _;
use onceward::operator::flow::Flow as _;
use onceward::operator::flow::Pause as _;
use onceward::operator::flow::Probe as _;
use onceward::operator::flow::Resume as _;
use onceward::operator::init as _;
use onceward::operator::init::Made as _;
use onceward::operator::init::cannot as _;
use onceward::operator::init::init as _;
use onceward::operator::init::make_folder as _;
use onceward::operator::ledger as _;
use onceward::operator::ledger::Books as _;
use onceward::operator::ledger::Finding as _;
use onceward::operator::ledger::Ledger as _;
use onceward::operator::lines as _;
use onceward::operator::lines::read as _;
use onceward::operator::metrics as _;
use onceward::operator::metrics::Metrics as _;
use onceward::operator::moment as _;
use onceward::operator::moment::Towards as _;
use onceward::operator::moment::future as _;
use onceward::operator::moment::moment as _;
use onceward::operator::named as _;
use onceward::operator::named::Found as _;
use onceward::operator::named::MAY_MISS as _;
use onceward::operator::obstacle as _;
use onceward::operator::obstacle::Obstacles as _;
use onceward::operator::obstacle::PRACTICE as _;
use onceward::operator::opt_outs as _;
use onceward::operator::opt_outs::AddOptOuts as _;
use onceward::operator::opt_outs::Covers as _;
use onceward::operator::opt_outs::ListOptOuts as _;
use onceward::operator::opt_outs::Listed as _;
use onceward::operator::opt_outs::OptOutPage as _;
use onceward::operator::opt_outs::OptOutsChanged as _;
use onceward::operator::opt_outs::RemoveOptOuts as _;
use onceward::operator::page as _;
use onceward::operator::page::BROWSER_MS as _;
use onceward::operator::page::Link as _;
use onceward::operator::page::OpenPage as _;
use onceward::operator::page::digest_of as _;
use onceward::operator::purge as _;
use onceward::operator::purge::Purge as _;
use onceward::operator::purge::Purged as _;
use onceward::operator::queue as _;
use onceward::operator::queue::Page as _;
use onceward::operator::queue::Queue as _;
use onceward::operator::queue::Summary as _;
use onceward::operator::refusal as _;
use onceward::operator::refusal::Kind as _;
use onceward::operator::refusal::Refusal as _;
use onceward::operator::reports as _;
use onceward::operator::settle as _;
use onceward::operator::settle::Fate as _;
use onceward::operator::settle::Settle as _;
use onceward::operator::sharing as _;
use onceward::operator::sharing::Reassign as _;
use onceward::operator::show as _;
use onceward::operator::show::Choice as _;
use onceward::operator::show::Details as _;
use onceward::operator::show::Show as _;
use onceward::operator::show::Story as _;
use onceward::operator::sources as _;
use onceward::operator::sources::AddSource as _;
use onceward::operator::sources::ListSources as _;
use onceward::operator::sources::RemoveSource as _;
use onceward::operator::status as _;
use onceward::operator::status::AGES_S as _;
use onceward::operator::status::DestinationStatus as _;
use onceward::operator::status::GetStatus as _;
use onceward::operator::status::Overview as _;
use onceward::operator::status::SourceStatus as _;
use onceward::operator::status::files as _;
use onceward::operator::story as _;
use onceward::operator::story::Telling as _;
use onceward::operator::who as _;
use onceward::operator::who::peer as _;
use onceward::operator::who::this_user as _;
use onceward::operator::words as _;
use onceward::operator::words::any_of as _;
use onceward::operator::words::count as _;
use onceward::operator::words::host as _;
use onceward::operator::words::masked as _;
use onceward::operator::words::may_be_sent as _;
use onceward::operator::words::outbox as _;
use onceward::operator::words::reason as _;
use onceward::operator::words::sentence as _;
use onceward::operator::words::span as _;
use onceward::operator::words::time as _;
use onceward::outbox as _;
use onceward::outbox::Compared as _;
use onceward::outbox::Look as _;
use onceward::outbox::OWN as _;
use onceward::outbox::Outbox as _;
use onceward::outbox::Permission as _;
use onceward::outbox::Place as _;
use onceward::outbox::Row as _;
use onceward::outbox::Source as _;
use onceward::outbox::Taken as _;
use onceward::outbox::Wanted as _;
use onceward::outbox::is_shared as _;
use onceward::outbox::opt_outs as _;
use onceward::outbox::opt_outs::OptOutList as _;
use onceward::outbox::postgres as _;
use onceward::outbox::postgres::PostgresOutbox as _;
use onceward::outbox::postgres::Server as _;
use onceward::outbox::postgres::name_there as _;
use onceward::outbox::postgres::people as _;
use onceward::outbox::postgres::people::Among as _;
use onceward::outbox::postgres::people::REASSIGNED as _;
use onceward::outbox::postgres::people::Reassigned as _;
use onceward::outbox::postgres::people::SharedRow as _;
use onceward::outbox::postgres::people::SharingAgent as _;
use onceward::outbox::sqlite as _;
use onceward::outbox::sqlite::SqliteOutbox as _;
use onceward::outbox::sqlite::adopt as _;
use onceward::outbox::sqlite::adopt::MAY_BE_SENT as _;
use onceward::outbox::sqlite::adopt::rows_after as _;
use onceward::outbox::sqlite::adopt::served_by as _;
use onceward::outbox::sqlite::adopt::take as _;
use onceward::outbox::sqlite::bind as _;
use onceward::outbox::sqlite::install as _;
use onceward::outbox::sqlite::own_path as _;
use onceward::outbox::sqlite::prove as _;
use onceward::outbox::sqlite::put as _;
use onceward::outbox::sqlite::put::Inserted as _;
use onceward::outbox::sqlite::put::put as _;
use onceward::outbox::sqlite::waiting as _;
use onceward::outbox::sqlite::waiting::OutboxPage as _;
use onceward::outbox::sqlite::waiting::count as _;
use onceward::outbox::sqlite::waiting::list as _;
use onceward::outbox::sqlite::waiting::named as _;
use onceward::outbox::sqlite::waiting::page as _;
use onceward::outbox::suppress as _;
use onceward::outbox::suppress::Listed as _;
use onceward::outbox::suppress::add as _;
use onceward::outbox::suppress::copy as _;
use onceward::outbox::suppress::count as _;
use onceward::outbox::suppress::list as _;
use onceward::outbox::suppress::remove as _;
use onceward::outbox::waker as _;
use onceward::outbox::waker::Waker as _;
use onceward::outbox::waker::Wakers as _;
use onceward::policy as _;
use onceward::policy::Policy as _;
use onceward::policy::Stage as _;
use onceward::policy::Verdict as _;
use onceward::policy::consent as _;
use onceward::policy::consent::OptOut as _;
use onceward::policy::consent::OptOuts as _;
use onceward::policy::environment as _;
use onceward::policy::environment::Environment as _;
use onceward::policy::fingerprint as _;
use onceward::policy::fingerprint::canonical as _;
use onceward::policy::fingerprint::of as _;
use onceward::policy::fingerprint::of_parts as _;
use onceward::policy::fingerprint::of_wiped as _;
use onceward::policy::fingerprint::tells_apart as _;
use onceward::policy::number as _;
use onceward::policy::number::abroad as _;
use onceward::policy::number::canonical as _;
use onceward::policy::number::check as _;
use onceward::policy::number::country as _;
use onceward::policy::number::forms as _;
use onceward::policy::number::in_country as _;
use onceward::policy::number::recipient as _;
use onceward::policy::number::sender as _;
use onceward::policy::number::stored as _;
use onceward::policy::retry as _;
use onceward::policy::retry::pause as _;
use onceward::policy::route as _;
use onceward::policy::route::destination as _;
use onceward::policy::window as _;
use onceward::policy::window::Hours as _;
use onceward::policy::window::Window as _;
use onceward::relay as _;
use onceward::relay::Intake as _;
use onceward::relay::Relay as _;
use onceward::relay::RelayContext as _;
use onceward::reports as _;
use onceward::reports::Delivery as _;
use onceward::reports::LookedUp as _;
use onceward::reports::Report as _;
use onceward::user as _;
use onceward::user::NotPossible as _;
use onceward::user::become_owner_of as _;
use onceward::user::is_root as _;
use onceward::user::service as _;
use onceward::vendor as _;
use onceward::vendor::Fetched as _;
use onceward::vendor::NoReports as _;
use onceward::vendor::Prepared as _;
use onceward::vendor::ReportSource as _;
use onceward::vendor::Unfit as _;
use onceward::vendor::Vendor as _;
use onceward::vendor::bizppurio as _;
use onceward::vendor::bizppurio::BizPpurio as _;
use onceward::vendor::bizppurio::Sized as _;
use onceward::vendor::bizppurio::check as _;
use onceward::vendor::bizppurio::codes as _;
use onceward::vendor::bizppurio::codes::CODES as _;
use onceward::vendor::bizppurio::codes::Class as _;
use onceward::vendor::bizppurio::codes::Code as _;
use onceward::vendor::bizppurio::codes::look_up as _;
use onceward::vendor::bizppurio::report_codes as _;
use onceward::vendor::bizppurio::report_codes::REPORT_CODES as _;
use onceward::vendor::bizppurio::report_codes::ReportCode as _;
use onceward::vendor::bizppurio::report_codes::look_up as _;
use onceward::vendor::bizppurio::reports as _;
use onceward::vendor::bizppurio::reports::read_body as _;
use onceward::vendor::bizppurio::sizes as _;
use onceward::vendor::build as _;
use onceward::vendor::client as _;
use onceward::vendor::client::ANSWER_BYTES_MAX as _;
use onceward::vendor::client::Answer as _;
use onceward::vendor::client::Client as _;
use onceward::vendor::client::ClientSettings as _;
use onceward::vendor::client::Exchange as _;
use onceward::vendor::client::tls as _;
use onceward::vendor::client::tls::config as _;
use onceward::vendor::euckr as _;
use onceward::vendor::euckr::Measured as _;
use onceward::vendor::euckr::measure as _;
use onceward::vendor::euckr::measure_abroad as _;
use onceward::vendor::fitness as _;
use onceward::vendor::fitness::Fit as _;
use onceward::vendor::fitness::check as _;
use onceward::vendor::http as _;
use onceward::vendor::http::Http as _;
use onceward::vendor::token as _;
use onceward::vendor::token::Issued as _;
use onceward::vendor::token::Tokens as _;
use onceward::web as _;
use onceward::web::Server as _;
use onceward::worker as _;
use onceward::worker::Fetcher as _;
use onceward::worker::Worker as _;
pin! { fn f(a0: &onceward::config::Settings, a1: bool) -> Result<onceward::agent::Agent, onceward::agent::StartError> { onceward::agent::Agent::start(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::agent::Agent) -> &'s onceward::dispatcher::ToDispatcher { onceward::agent::Agent::dispatcher(a0) } }
pin! { fn f<'s>(a0: &'s onceward::agent::Agent) -> bool { onceward::agent::Agent::has_died(a0) } }
pin! { fn f(a0: onceward::agent::Agent) { onceward::agent::Agent::stop(a0) } }
implements! { onceward::agent::Agent: Send + Sync }
pin! { fn f(it: &onceward::agent::StartError) { use onceward::agent::StartError as Enum; match it { Enum::Lock { 0: f0 } => { is::<onceward::lock::LockError>(f0); } Enum::Db { 0: f0 } => { is::<onceward::db::DbError>(f0); } Enum::Settings { 0: f0 } => { is::<String>(f0); } Enum::Io { 0: f0 } => { is::<std::io::Error>(f0); } } } }
implements! { onceward::agent::StartError: From<onceward::db::DbError> + From<onceward::lock::LockError> + From<std::io::Error> + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
pin! { fn f(a0: &onceward::config::Settings, a1: &onceward::dispatcher::ToDispatcher) -> Result<onceward::alert::Alerts, String> { onceward::alert::Alerts::start(a0, a1) } }
pin! { fn f<'s>(a0: &'s mut onceward::alert::Alerts) { onceward::alert::Alerts::stop(a0) } }
implements! { onceward::alert::Alerts: Send + Sync }
pin! { fn f(a0: &onceward::config::Settings, a1: impl std::ops::FnMut(&str, Result<(), String>)) -> Result<(), String> { onceward::alert::try_hooks(a0, a1) } }
pin! { fn f() -> std::process::ExitCode { onceward::cli::main() } }
pin! { fn f(it: &onceward::cli::reach::Context) { is::<std::sync::Arc<onceward::config::Settings>>(&it.settings); } }
pin! { fn f(a0: &std::path::Path) -> Result<onceward::cli::reach::Context, onceward::operator::Refusal> { onceward::cli::reach::Context::load(a0) } }
pin! { fn f(a0: onceward::config::Settings) -> Result<onceward::cli::reach::Context, onceward::operator::Refusal> { onceward::cli::reach::Context::new(a0) } }
pin! { fn f<'s>(a0: &'s onceward::cli::reach::Context) -> bool { onceward::cli::reach::Context::has_agent(a0) } }
pin! { fn f<'s, R: onceward::operator::Request>(a0: &'s onceward::cli::reach::Context, a1: &R) -> Result<R::Answer, onceward::operator::Refusal> { onceward::cli::reach::Context::ask(a0, a1) } }
implements! { onceward::cli::reach::Context: Send + Sync }
pin! { fn f<R: onceward::operator::Request>(a0: &std::path::Path, a1: &R) -> Result<Option<R::Answer>, onceward::operator::Refusal> { onceward::cli::reach::ask_agent(a0, a1) } }
pin! { fn f() { is::<i64>(&onceward::clock::JUMP_MS); } }
pin! { fn f(it: &onceward::clock::Now) { is::<i64>(&it.ms); } }
pin! { fn f(it: &onceward::clock::Now) { is::<bool>(&it.trusted); } }
pin! { fn f(it: &onceward::clock::Now) { is::<i64>(&it.trusted_from_ms); } }
pin! { fn f(it: &onceward::clock::Now) { let onceward::clock::Now { ms: _, trusted: _, trusted_from_ms: _ } = it; } }
pin! { fn f(a0: i64) -> onceward::clock::Now { onceward::clock::Now::sure(a0) } }
implements! { onceward::clock::Now: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f() -> i64 { onceward::clock::built_ms() } }
pin! { fn f(a0: bool) { onceward::clock::compared(a0) } }
pin! { fn f(a0: i64, a1: &jiff::tz::TimeZone) -> jiff::ZonedDateTime { onceward::clock::local(a0, a1) } }
pin! { fn f() -> std::time::Instant { onceward::clock::mono() } }
pin! { fn f(a0: std::time::Duration) -> i64 { onceward::clock::ms(a0) } }
pin! { fn f() -> onceward::clock::Now { onceward::clock::now() } }
pin! { fn f(a0: fn()) { onceward::clock::simulated::on_wait(a0) } }
pin! { fn f(a0: std::time::Instant, a1: onceward::clock::Now) { onceward::clock::simulated::set(a0, a1) } }
pin! { fn f(a0: std::time::Duration) -> i64 { onceward::clock::us(a0) } }
pin! { fn f() -> i64 { onceward::clock::wall_ms() } }
pin! { fn f(it: &onceward::config::AgentSettings) { is::<std::path::PathBuf>(&it.state_dir); } }
pin! { fn f(it: &onceward::config::AgentSettings) { is::<String>(&it.environment); } }
pin! { fn f(it: &onceward::config::AgentSettings) { is::<Vec<String>>(&it.allowed_recipients); } }
pin! { fn f(it: &onceward::config::AgentSettings) { is::<jiff::tz::TimeZone>(&it.timezone); } }
implements! { onceward::config::AgentSettings: Clone + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::AlertSettings) { is::<Option<onceward::config::Secret>>(&it.webhook); } }
pin! { fn f(it: &onceward::config::AlertSettings) { is::<Vec<String>>(&it.command); } }
pin! { fn f(it: &onceward::config::AlertSettings) { is::<std::time::Duration>(&it.command_timeout); } }
pin! { fn f(it: &onceward::config::AlertSettings) { is::<std::time::Duration>(&it.interval); } }
pin! { fn f(it: &onceward::config::AlertSettings) { is::<bool>(&it.failed); } }
pin! { fn f(it: &onceward::config::AlertSettings) { is::<std::time::Duration>(&it.backlog_age); } }
pin! { fn f(it: &onceward::config::AlertSettings) { is::<u64>(&it.disk_free); } }
implements! { onceward::config::AlertSettings: Clone + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::BizPpurioSettings) { is::<String>(&it.account); } }
pin! { fn f(it: &onceward::config::BizPpurioSettings) { is::<onceward::config::Secret>(&it.password); } }
pin! { fn f(it: &onceward::config::BizPpurioSettings) { is::<String>(&it.from); } }
pin! { fn f(it: &onceward::config::BizPpurioSettings) { is::<onceward::config::Reports>(&it.reports); } }
implements! { onceward::config::BizPpurioSettings: Clone + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f() { is::<&str>(&onceward::config::DEFAULT_PATH); } }
pin! { fn f(it: &onceward::config::DestinationSettings) { is::<String>(&it.name); } }
pin! { fn f(it: &onceward::config::DestinationSettings) { is::<onceward::config::VendorSettings>(&it.vendor); } }
pin! { fn f(it: &onceward::config::DestinationSettings) { is::<String>(&it.url); } }
pin! { fn f(it: &onceward::config::DestinationSettings) { is::<std::time::Duration>(&it.timeout); } }
pin! { fn f(it: &onceward::config::DestinationSettings) { is::<std::time::Duration>(&it.connect_timeout); } }
pin! { fn f(it: &onceward::config::DestinationSettings) { is::<usize>(&it.threads); } }
pin! { fn f(it: &onceward::config::DestinationSettings) { is::<Option<onceward::config::Rate>>(&it.rate); } }
pin! { fn f(it: &onceward::config::DestinationSettings) { is::<u32>(&it.close_after_unknown); } }
pin! { fn f(it: &onceward::config::DestinationSettings) { is::<std::time::Duration>(&it.keep_alive); } }
pin! { fn f(it: &onceward::config::DestinationSettings) { is::<Option<std::path::PathBuf>>(&it.ca_file); } }
pin! { fn f(it: &onceward::config::DestinationSettings) { is::<Option<String>>(&it.proxy); } }
pin! { fn f<'s>(a0: &'s onceward::config::DestinationSettings) -> u32 { onceward::config::DestinationSettings::soon(a0) } }
pin! { fn f<'s>(a0: &'s onceward::config::DestinationSettings) -> bool { onceward::config::DestinationSettings::is_practice(a0) } }
implements! { onceward::config::DestinationSettings: Clone + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::HttpSettings) { is::<Vec<(String, onceward::config::Secret,)>>(&it.headers); } }
pin! { fn f(it: &onceward::config::HttpSettings) { is::<String>(&it.reference_header); } }
pin! { fn f(it: &onceward::config::HttpSettings) { is::<usize>(&it.reference_bytes_max); } }
pin! { fn f(it: &onceward::config::HttpSettings) { is::<String>(&it.idempotency_header); } }
pin! { fn f(it: &onceward::config::HttpSettings) { is::<String>(&it.content_type); } }
pin! { fn f(it: &onceward::config::HttpSettings) { is::<Option<onceward::config::template::Template>>(&it.body); } }
pin! { fn f(it: &onceward::config::HttpSettings) { is::<onceward::config::Match>(&it.accepted); } }
pin! { fn f(it: &onceward::config::HttpSettings) { is::<onceward::config::Match>(&it.rejected); } }
pin! { fn f(it: &onceward::config::HttpSettings) { is::<onceward::config::Match>(&it.not_sent); } }
pin! { fn f(it: &onceward::config::HttpSettings) { is::<Option<String>>(&it.vendor_ref); } }
pin! { fn f(it: &onceward::config::HttpSettings) { is::<Option<onceward::config::LookUpSettings>>(&it.lookup); } }
implements! { onceward::config::HttpSettings: Clone + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::Key) { is::<String>(&it.section); } }
pin! { fn f(it: &onceward::config::Key) { is::<String>(&it.name); } }
pin! { fn f(it: &onceward::config::Key) { is::<String>(&it.default); } }
pin! { fn f(it: &onceward::config::Key) { let onceward::config::Key { section: _, name: _, default: _ } = it; } }
implements! { onceward::config::Key: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::ListenSettings) { is::<std::path::PathBuf>(&it.socket); } }
pin! { fn f(it: &onceward::config::ListenSettings) { is::<Option<std::net::SocketAddr>>(&it.http); } }
pin! { fn f(it: &onceward::config::ListenSettings) { is::<Option<onceward::config::Secret>>(&it.token); } }
implements! { onceward::config::ListenSettings: Clone + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::LookUpSettings) { is::<String>(&it.url); } }
pin! { fn f(it: &onceward::config::LookUpSettings) { is::<onceward::config::Match>(&it.accepted); } }
pin! { fn f(it: &onceward::config::LookUpSettings) { is::<onceward::config::Match>(&it.rejected); } }
pin! { fn f(it: &onceward::config::LookUpSettings) { is::<onceward::config::Match>(&it.never_received); } }
pin! { fn f(it: &onceward::config::LookUpSettings) { is::<std::time::Duration>(&it.never_received_after); } }
implements! { onceward::config::LookUpSettings: Clone + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::Match) { is::<Vec<std::ops::RangeInclusive<u16>>>(&it.status); } }
pin! { fn f(it: &onceward::config::Match) { is::<Option<(String, Vec<serde_json::Value>,)>>(&it.json); } }
pin! { fn f(it: &onceward::config::Match) { let onceward::config::Match { status: _, json: _ } = it; } }
implements! { onceward::config::Match: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::Problem) { is::<usize>(&it.line); } }
pin! { fn f(it: &onceward::config::Problem) { is::<String>(&it.place); } }
pin! { fn f(it: &onceward::config::Problem) { is::<String>(&it.what); } }
pin! { fn f(it: &onceward::config::Problem) { let onceward::config::Problem { line: _, place: _, what: _ } = it; } }
implements! { onceward::config::Problem: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: onceward::config::Rate) -> std::time::Duration { onceward::config::Rate::gap(a0) } }
implements! { onceward::config::Rate: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display }
pin! { fn f(it: &onceward::config::RelaySettings) { is::<std::time::Duration>(&it.poll); } }
implements! { onceward::config::RelaySettings: Clone + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::Repeat) { is::<u32>(&it.times); } }
pin! { fn f(it: &onceward::config::Repeat) { is::<std::time::Duration>(&it.every); } }
pin! { fn f(it: &onceward::config::Repeat) { let onceward::config::Repeat { times: _, every: _ } = it; } }
implements! { onceward::config::Repeat: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::Reports) { use onceward::config::Reports as Enum; match it { Enum::Off {} => {} Enum::Poll { 0: f0 } => { is::<std::time::Duration>(f0); } Enum::Webhook { 0: f0 } => { is::<onceward::config::Secret>(f0); } } } }
implements! { onceward::config::Reports: Clone + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::RetentionSettings) { is::<std::time::Duration>(&it.bodies); } }
pin! { fn f(it: &onceward::config::RetentionSettings) { is::<std::time::Duration>(&it.keys); } }
implements! { onceward::config::RetentionSettings: Clone + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::RetrySettings) { is::<onceward::config::Repeat>(&it.quick); } }
pin! { fn f(it: &onceward::config::RetrySettings) { is::<onceward::config::Repeat>(&it.later); } }
implements! { onceward::config::RetrySettings: Clone + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::Route) { is::<String>(&it.kind); } }
pin! { fn f(it: &onceward::config::Route) { is::<String>(&it.destination); } }
pin! { fn f(it: &onceward::config::Route) { let onceward::config::Route { kind: _, destination: _ } = it; } }
implements! { onceward::config::Route: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f() { is::<&str>(&onceward::config::SAMPLE_PASSWORD_FILE); } }
pin! { fn f(a0: String) -> onceward::config::Secret { onceward::config::Secret::new(a0) } }
pin! { fn f(a0: &str) -> Result<onceward::config::Secret, String> { onceward::config::Secret::read(a0) } }
pin! { fn f<'s>(a0: &'s onceward::config::Secret) -> &'s str { onceward::config::Secret::reveal(a0) } }
pin! { fn f<'s>(a0: &'s onceward::config::Secret, a1: &str) -> bool { onceward::config::Secret::is(a0, a1) } }
implements! { onceward::config::Secret: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::Settings) { is::<std::path::PathBuf>(&it.file); } }
pin! { fn f(it: &onceward::config::Settings) { is::<onceward::config::AgentSettings>(&it.agent); } }
pin! { fn f(it: &onceward::config::Settings) { is::<onceward::config::RelaySettings>(&it.relay); } }
pin! { fn f(it: &onceward::config::Settings) { is::<onceward::config::RetrySettings>(&it.retry); } }
pin! { fn f(it: &onceward::config::Settings) { is::<Vec<onceward::config::DestinationSettings>>(&it.destinations); } }
pin! { fn f(it: &onceward::config::Settings) { is::<Vec<onceward::config::Route>>(&it.routes); } }
pin! { fn f(it: &onceward::config::Settings) { is::<Vec<onceward::config::SourceSettings>>(&it.sources); } }
pin! { fn f(it: &onceward::config::Settings) { is::<onceward::config::WindowSettings>(&it.advertising); } }
pin! { fn f(it: &onceward::config::Settings) { is::<onceward::config::ListenSettings>(&it.listen); } }
pin! { fn f(it: &onceward::config::Settings) { is::<onceward::config::AlertSettings>(&it.alert); } }
pin! { fn f(it: &onceward::config::Settings) { is::<onceward::config::RetentionSettings>(&it.retention); } }
pin! { fn f(it: &onceward::config::Settings) { is::<bool>(&it.with_secrets); } }
pin! { fn f(a0: &std::path::Path) -> Result<onceward::config::Settings, onceward::config::SettingsError> { onceward::config::Settings::load(a0) } }
pin! { fn f(a0: &std::path::Path) -> Result<onceward::config::Settings, onceward::config::SettingsError> { onceward::config::Settings::load_with_secrets(a0) } }
pin! { fn f(a0: &std::path::Path) -> Result<(onceward::config::Settings, Option<onceward::config::SettingsError>,), onceward::config::SettingsError> { onceward::config::Settings::load_despite_mistakes(a0) } }
pin! { fn f<'s>(a0: &'s onceward::config::Settings, a1: &str) -> Option<&'s onceward::config::DestinationSettings> { onceward::config::Settings::destination(a0, a1) } }
implements! { onceward::config::Settings: Clone + PartialEq + Send + Sync + std::fmt::Debug + std::str::FromStr<Err = onceward::config::SettingsError> }
pin! { fn f(it: &onceward::config::SettingsError) { use onceward::config::SettingsError as Enum; match it { Enum::Missing { 0: f0 } => { is::<std::path::PathBuf>(f0); } Enum::Unreadable { 0: f0, 1: f1 } => { is::<std::path::PathBuf>(f0); is::<std::io::Error>(f1); } Enum::Wrong { 0: f0, 1: f1 } => { is::<std::path::PathBuf>(f0); is::<Vec<onceward::config::Problem>>(f1); } } } }
pin! { fn f<'s>(a0: &'s onceward::config::SettingsError) -> bool { onceward::config::SettingsError::is_for_the_service(a0) } }
implements! { onceward::config::SettingsError: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
pin! { fn f(it: &onceward::config::SourceSettings) { is::<String>(&it.name); } }
pin! { fn f(it: &onceward::config::SourceSettings) { is::<String>(&it.url); } }
pin! { fn f(it: &onceward::config::SourceSettings) { is::<Option<onceward::config::Secret>>(&it.password); } }
pin! { fn f(it: &onceward::config::SourceSettings) { is::<Option<std::path::PathBuf>>(&it.ca_file); } }
pin! { fn f(a0: &str) -> bool { onceward::config::SourceSettings::can_be_called(a0) } }
implements! { onceward::config::SourceSettings: Clone + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::VendorSettings) { use onceward::config::VendorSettings as Enum; match it { Enum::BizPpurio { 0: f0 } => { is::<onceward::config::BizPpurioSettings>(f0); } Enum::Http { 0: f0 } => { is::<onceward::config::HttpSettings>(f0); } } } }
implements! { onceward::config::VendorSettings: Clone + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::config::WindowSettings) { is::<jiff::civil::Time>(&it.opens); } }
pin! { fn f(it: &onceward::config::WindowSettings) { is::<jiff::civil::Time>(&it.closes); } }
pin! { fn f(it: &onceward::config::WindowSettings) { is::<jiff::civil::Time>(&it.relay_until); } }
implements! { onceward::config::WindowSettings: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: Option<&std::path::Path>, a1: Option<&str>) -> std::path::PathBuf { onceward::config::find(a0, a1) } }
pin! { fn f() -> Vec<onceward::config::Key> { onceward::config::keys() } }
pin! { fn f(a0: &str) -> Option<std::time::Duration> { onceward::config::parse_duration(a0) } }
pin! { fn f(a0: &std::path::Path, a1: &std::path::Path) -> String { onceward::config::sample(a0, a1) } }
pin! { fn f() { is::<&percent_encoding::AsciiSet>(&onceward::config::template::ENCODED); } }
pin! { fn f(it: &onceward::config::template::Escaping) { use onceward::config::template::Escaping as Enum; match it { Enum::Json {} => {} Enum::Form {} => {} Enum::Markup {} => {} Enum::Plain {} => {} } } }
pin! { fn f(a0: &str) -> onceward::config::template::Escaping { onceward::config::template::Escaping::of(a0) } }
implements! { onceward::config::template::Escaping: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &str, a1: onceward::config::template::Escaping) -> Result<onceward::config::template::Template, String> { onceward::config::template::Template::compile(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::config::template::Template, a1: &onceward::message::Message) -> Result<Vec<u8>, String> { onceward::config::template::Template::render(a0, a1) } }
implements! { onceward::config::template::Template: Clone + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f() { is::<std::time::Duration>(&onceward::db::BUSY_TIMEOUT); } }
pin! { fn f(it: &onceward::db::DbError) { use onceward::db::DbError as Enum; match it { Enum::Missing { 0: f0 } => { is::<std::path::PathBuf>(f0); } Enum::NotPermitted { 0: f0 } => { is::<std::path::PathBuf>(f0); } Enum::Locked { path: f0, holder: f1 } => { is::<std::path::PathBuf>(f0); is::<String>(f1); } Enum::Unusable { path: f0, reason: f1 } => { is::<std::path::PathBuf>(f0); is::<String>(f1); } Enum::Sqlite { path: f0, source: f1 } => { is::<std::path::PathBuf>(f0); is::<rusqlite::Error>(f1); } } } }
pin! { fn f(a0: &std::path::Path, a1: rusqlite::Error) -> onceward::db::DbError { onceward::db::DbError::new(a0, a1) } }
pin! { fn f(a0: &std::path::Path, a1: impl Into<String>) -> onceward::db::DbError { onceward::db::DbError::unusable(a0, a1) } }
implements! { onceward::db::DbError: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
pin! { fn f(a0: &std::path::Path) -> onceward::db::FilePlace { onceward::db::FilePlace::of(a0) } }
pin! { fn f<'s>(a0: &'s onceward::db::FilePlace) -> Result<(), String> { onceward::db::FilePlace::check(a0) } }
implements! { onceward::db::FilePlace: Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::db::Use) { use onceward::db::Use as Enum; match it { Enum::Own {} => {} Enum::Application {} => {} Enum::Reading {} => {} } } }
implements! { onceward::db::Use: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &rusqlite::Connection) -> rusqlite::Result<()> { onceward::db::begin_new_log(a0) } }
pin! { fn f(a0: &std::path::Path, a1: &str) -> std::path::PathBuf { onceward::db::beside(a0, a1) } }
pin! { fn f(a0: &std::path::Path) -> Result<(), onceward::db::DbError> { onceward::db::check_file(a0) } }
pin! { fn f(a0: &std::path::Path, a1: &str) -> Result<rusqlite::Connection, onceward::db::DbError> { onceward::db::create(a0, a1) } }
pin! { fn f(a0: &std::path::Path) -> String { onceward::db::holder::in_words(a0) } }
pin! { fn f(a0: &std::path::Path) -> Option<String> { onceward::db::holder::of_folder(a0) } }
pin! { fn f(a0: &rusqlite::Error) -> bool { onceward::db::is_about_the_file(a0) } }
pin! { fn f(a0: &std::path::Path, a1: onceward::db::Use) -> Result<rusqlite::Connection, onceward::db::DbError> { onceward::db::open(a0, a1) } }
pin! { fn f(a0: impl Into<String>) -> rusqlite::Error { onceward::db::other(a0) } }
pin! { fn f(a0: &std::path::Path) -> Option<(u64, u64,)> { onceward::db::place(a0) } }
pin! { fn f(a0: &std::path::Path) -> onceward::db::pool::Pool { onceward::db::pool::Pool::new(a0) } }
pin! { fn f<'s>(a0: &'s onceward::db::pool::Pool) -> Result<onceward::db::pool::Reader<'s>, onceward::db::DbError> { onceward::db::pool::Pool::get(a0) } }
implements! { onceward::db::pool::Pool: Send + Sync }
implements! { onceward::db::pool::Reader<'static>: Send + std::ops::Deref<Target = rusqlite::Connection> }
pin! { fn f(a0: &str) -> &'static str { onceward::db::schema(a0) } }
pin! { fn f(it: &onceward::destination::Destination) { is::<onceward::message::DestinationName>(&it.name); } }
pin! { fn f(it: &onceward::destination::Destination) { is::<usize>(&it.free); } }
pin! { fn f(it: &onceward::destination::Destination) { is::<bool>(&it.paused); } }
pin! { fn f(it: &onceward::destination::Destination) { is::<u32>(&it.agents); } }
pin! { fn f<'s>(a0: &'s onceward::destination::Destination, a1: std::time::Instant) -> bool { onceward::destination::Destination::may_poll(a0, a1) } }
pin! { fn f<'s>(a0: &'s mut onceward::destination::Destination, a1: std::time::Instant) -> bool { onceward::destination::Destination::start_fetch(a0, a1) } }
pin! { fn f<'s>(a0: &'s mut onceward::destination::Destination, a1: Result<bool, &onceward::vendor::NoReports>, a2: std::time::Instant) { onceward::destination::Destination::finish_fetch(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::destination::Destination) -> Option<&'s str> { onceward::destination::Destination::reports_trouble(a0) } }
pin! { fn f<'s>(a0: &'s onceward::destination::Destination) -> bool { onceward::destination::Destination::may_look_up(a0) } }
pin! { fn f<'s>(a0: &'s mut onceward::destination::Destination, a1: std::time::Instant) { onceward::destination::Destination::start_look_up(a0, a1) } }
pin! { fn f<'s>(a0: &'s mut onceward::destination::Destination, a1: i64) { onceward::destination::Destination::forget_look_ups(a0, a1) } }
pin! { fn f<'s>(a0: &'s mut onceward::destination::Destination, a1: i64, a2: bool, a3: std::time::Instant) -> bool { onceward::destination::Destination::finish_look_up(a0, a1, a2, a3) } }
pin! { fn f(a0: &onceward::config::DestinationSettings, a1: bool, a2: std::time::Instant) -> onceward::destination::Destination { onceward::destination::Destination::new(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::destination::Destination, a1: std::time::Instant) -> onceward::destination::Permit { onceward::destination::Destination::permit(a0, a1) } }
pin! { fn f<'s>(a0: &'s mut onceward::destination::Destination, a1: &str, a2: std::time::Instant) { onceward::destination::Destination::start_message(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s mut onceward::destination::Destination, a1: std::time::Instant) { onceward::destination::Destination::start_probe(a0, a1) } }
pin! { fn f<'s>(a0: &'s mut onceward::destination::Destination, a1: &str, a2: std::time::Instant, a3: &onceward::message::Outcome, a4: Option<std::time::Duration>, a5: std::time::Instant) { onceward::destination::Destination::finish_message(a0, a1, a2, a3, a4, a5) } }
pin! { fn f<'s>(a0: &'s mut onceward::destination::Destination, a1: Result<(), &onceward::message::Outcome>, a2: std::time::Instant) { onceward::destination::Destination::finish_probe(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s mut onceward::destination::Destination, a1: std::time::Instant) { onceward::destination::Destination::try_now(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::destination::Destination) -> bool { onceward::destination::Destination::is_unclear(a0) } }
pin! { fn f<'s>(a0: &'s onceward::destination::Destination, a1: &str, a2: std::time::Instant) -> Option<std::time::Duration> { onceward::destination::Destination::kind_waits(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::destination::Destination) -> Vec<String> { onceward::destination::Destination::unclear_kinds(a0) } }
pin! { fn f<'s>(a0: &'s onceward::destination::Destination) -> impl std::iter::Iterator<Item = &'s str> { onceward::destination::Destination::closed_kinds(a0) } }
pin! { fn f<'s>(a0: &'s onceward::destination::Destination, a1: std::time::Instant) -> onceward::destination::State<'s> { onceward::destination::Destination::state(a0, a1) } }
implements! { onceward::destination::Destination: Clone + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::destination::Permit) { use onceward::destination::Permit as Enum; match it { Enum::Messages { 0: f0 } => { is::<usize>(f0); } Enum::OneOfAnotherKind {} => {} Enum::Probe {} => {} Enum::Nothing { 0: f0 } => { is::<Option<std::time::Instant>>(f0); } } } }
implements! { onceward::destination::Permit: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f<'a>(it: &onceward::destination::State<'a>) { use onceward::destination::State as Enum; match it { Enum::Open {} => {} Enum::Waiting { 0: f0, 1: f1 } => { is::<&'a str>(f0); is::<std::time::Instant>(f1); } Enum::Closed { 0: f0, 1: f1 } => { is::<&'a str>(f0); is::<Option<std::time::Instant>>(f1); } } } }
implements! { onceward::destination::State<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f() { is::<u64>(&onceward::disk::FREE_MIN); } }
pin! { fn f(a0: &std::path::Path) -> Option<u64> { onceward::disk::free_bytes(a0) } }
pin! { fn f(a0: &std::path::Path) -> bool { onceward::disk::is_low(a0) } }
pin! { fn f(a0: onceward::inbox::Inbox, a1: &onceward::config::Settings, a2: onceward::dispatcher::Rules, a3: Vec<onceward::dispatcher::Workers>, a4: bool, a5: onceward::outbox::waker::Wakers) -> Result<(onceward::dispatcher::Dispatcher, onceward::dispatcher::ToDispatcher,), onceward::db::DbError> { onceward::dispatcher::Dispatcher::start(a0, a1, a2, a3, a4, a5) } }
pin! { fn f(a0: onceward::dispatcher::Dispatcher) { onceward::dispatcher::Dispatcher::run(a0) } }
pin! { fn f<'s>(a0: &'s mut onceward::dispatcher::Dispatcher, a1: Option<onceward::dispatcher::Event>) -> bool { onceward::dispatcher::Dispatcher::turn(a0, a1) } }
implements! { onceward::dispatcher::Dispatcher: Send }
pin! { fn f(it: &onceward::dispatcher::Event) { use onceward::dispatcher::Event as Enum; match it { Enum::Finished { 0: f0 } => { is::<onceward::dispatcher::FinishedRequest>(f0); } Enum::Probed { destination: f0, outcome: f1 } => { is::<usize>(f0); is::<Result<(), onceward::message::Outcome>>(f1); } Enum::Fetched { destination: f0, outcome: f1 } => { is::<usize>(f0); is::<Result<bool, onceward::vendor::NoReports>>(f1); } Enum::LookedUp { destination: f0, id: f1, message_id: f2, answer: f3 } => { is::<usize>(f0); is::<i64>(f1); is::<onceward::message::MessageId>(f2); is::<Option<onceward::reports::LookedUp>>(f3); } Enum::Write { 0: f0 } => { is::<Box<(dyn onceward::dispatcher::Write)>>(f0); } Enum::Permission { 0: f0 } => { is::<onceward::dispatcher::SourcePermission>(f0); } Enum::TryNow { 0: f0 } => { is::<Option<String>>(f0); } Enum::Stop {} => {} Enum::End {} => {} } } }
implements! { onceward::dispatcher::Event: Send }
implements! { onceward::dispatcher::FinishedRequest: Send + Sync }
pin! { fn f(it: &onceward::dispatcher::Job) { use onceward::dispatcher::Job as Enum; match it { Enum::Send { 0: f0, 1: f1, 2: f2 } => { is::<onceward::message::Sending>(f0); is::<onceward::message::Message>(f1); is::<Option<std::time::Instant>>(f2); } Enum::Probe {} => {} Enum::FetchReports {} => {} Enum::LookUp { 0: f0, 1: f1 } => { is::<i64>(f0); is::<onceward::message::MessageId>(f1); } } } }
implements! { onceward::dispatcher::Job: Send }
pin! { fn f(it: &onceward::dispatcher::Rules) { is::<std::sync::Arc<onceward::policy::Policy>>(&it.policy); } }
pin! { fn f(it: &onceward::dispatcher::Rules) { is::<std::sync::Arc<onceward::outbox::opt_outs::OptOutList>>(&it.opt_outs); } }
pin! { fn f(it: &onceward::dispatcher::Rules) { is::<onceward::config::RetrySettings>(&it.retry); } }
pin! { fn f(it: &onceward::dispatcher::Rules) { let onceward::dispatcher::Rules { policy: _, opt_outs: _, retry: _ } = it; } }
implements! { onceward::dispatcher::Rules: Send + Sync }
pin! { fn f(it: &onceward::dispatcher::SourcePermission) { is::<String>(&it.source); } }
pin! { fn f(it: &onceward::dispatcher::SourcePermission) { is::<std::time::Instant>(&it.until); } }
pin! { fn f(it: &onceward::dispatcher::SourcePermission) { is::<u32>(&it.agents); } }
pin! { fn f(it: &onceward::dispatcher::SourcePermission) { let onceward::dispatcher::SourcePermission { source: _, until: _, agents: _ } = it; } }
implements! { onceward::dispatcher::SourcePermission: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f<'s>(a0: &'s onceward::dispatcher::ToDispatcher) -> Option<String> { onceward::dispatcher::ToDispatcher::trouble(a0) } }
pin! { fn f<'s, T: Send + 'static>(a0: &'s onceward::dispatcher::ToDispatcher, a1: impl std::ops::FnMut(&onceward::inbox::Turn<'_>) -> rusqlite::Result<T> + Send + 'static) -> Result<T, onceward::dispatcher::WriteError> { onceward::dispatcher::ToDispatcher::write(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::dispatcher::ToDispatcher, a1: onceward::dispatcher::Event) { onceward::dispatcher::ToDispatcher::send(a0, a1) } }
implements! { onceward::dispatcher::ToDispatcher: Clone + Send + Sync }
pin! { fn f(it: &onceward::dispatcher::Workers) { is::<std::sync::Arc<(dyn onceward::vendor::Vendor)>>(&it.vendor); } }
pin! { fn f(it: &onceward::dispatcher::Workers) { is::<Option<crossbeam_channel::Sender<onceward::dispatcher::Job>>>(&it.jobs); } }
pin! { fn f(it: &onceward::dispatcher::Workers) { let onceward::dispatcher::Workers { vendor: _, jobs: _ } = it; } }
implements! { onceward::dispatcher::Workers: Send + Sync }
implement! { onceward::dispatcher::Write { fn apply(self: &mut Self, _: &onceward::inbox::Turn<'_>) -> rusqlite::Result<()> { any() } fn answer(self: Box<Self>, _: Option<&str>) { any() } } }
pin! { fn f(it: &onceward::dispatcher::WriteError) { use onceward::dispatcher::WriteError as Enum; match it { Enum::NotNow { 0: f0 } => { is::<String>(f0); } Enum::Refused { 0: f0 } => { is::<rusqlite::Error>(f0); } } } }
implements! { onceward::dispatcher::WriteError: From<rusqlite::Error> + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
pin! { fn f(it: &onceward::inbox::Aged) { is::<usize>(&it.wiped); } }
pin! { fn f(it: &onceward::inbox::Aged) { is::<usize>(&it.forgotten); } }
pin! { fn f(it: &onceward::inbox::Aged) { is::<bool>(&it.more); } }
pin! { fn f(it: &onceward::inbox::Aged) { let onceward::inbox::Aged { wiped: _, forgotten: _, more: _ } = it; } }
implements! { onceward::inbox::Aged: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::Arrival) { is::<onceward::message::Message>(&it.message); } }
pin! { fn f(it: &onceward::inbox::Arrival) { is::<onceward::inbox::InitialStatus>(&it.initial); } }
pin! { fn f(it: &onceward::inbox::Arrival) { let onceward::inbox::Arrival { message: _, initial: _ } = it; } }
implements! { onceward::inbox::Arrival: Clone + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::Attempt) { is::<i64>(&it.started_at_ms); } }
pin! { fn f(it: &onceward::inbox::Attempt) { is::<String>(&it.outcome); } }
pin! { fn f(it: &onceward::inbox::Attempt) { is::<Option<u16>>(&it.http_status); } }
pin! { fn f(it: &onceward::inbox::Attempt) { is::<Option<String>>(&it.code); } }
pin! { fn f(it: &onceward::inbox::Attempt) { is::<Option<String>>(&it.reason); } }
pin! { fn f(it: &onceward::inbox::Attempt) { is::<i64>(&it.connect_us); } }
pin! { fn f(it: &onceward::inbox::Attempt) { is::<i64>(&it.answer_us); } }
implements! { onceward::inbox::Attempt: Clone + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::AuditEntry) { is::<i64>(&it.at_ms); } }
pin! { fn f(it: &onceward::inbox::AuditEntry) { is::<String>(&it.who); } }
pin! { fn f(it: &onceward::inbox::AuditEntry) { is::<String>(&it.did); } }
pin! { fn f(it: &onceward::inbox::AuditEntry) { is::<Option<String>>(&it.before); } }
pin! { fn f(it: &onceward::inbox::AuditEntry) { is::<Option<String>>(&it.after); } }
pin! { fn f(it: &onceward::inbox::AuditEntry) { is::<Option<String>>(&it.note); } }
implements! { onceward::inbox::AuditEntry: Clone + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::By) { is::<String>(&it.who); } }
pin! { fn f(it: &onceward::inbox::By) { is::<&'static str>(&it.did); } }
pin! { fn f(it: &onceward::inbox::By) { is::<Option<String>>(&it.note); } }
pin! { fn f(it: &onceward::inbox::By) { let onceward::inbox::By { who: _, did: _, note: _ } = it; } }
implements! { onceward::inbox::By: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::DestinationRow) { is::<String>(&it.name); } }
pin! { fn f(it: &onceward::inbox::DestinationRow) { is::<Option<i64>>(&it.paused_at_ms); } }
pin! { fn f(it: &onceward::inbox::DestinationRow) { is::<Option<String>>(&it.paused_note); } }
pin! { fn f(it: &onceward::inbox::DestinationRow) { is::<String>(&it.state); } }
pin! { fn f(it: &onceward::inbox::DestinationRow) { is::<Option<String>>(&it.reason); } }
pin! { fn f(it: &onceward::inbox::DestinationRow) { is::<Option<i64>>(&it.since_ms); } }
pin! { fn f(it: &onceward::inbox::DestinationRow) { is::<Option<i64>>(&it.until_ms); } }
pin! { fn f(it: &onceward::inbox::DestinationRow) { is::<Option<String>>(&it.reports); } }
pin! { fn f(it: &onceward::inbox::DestinationRow) { let onceward::inbox::DestinationRow { name: _, paused_at_ms: _, paused_note: _, state: _, reason: _, since_ms: _, until_ms: _, reports: _ } = it; } }
implements! { onceward::inbox::DestinationRow: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::DestinationState) { is::<&'static str>(&it.state); } }
pin! { fn f(it: &onceward::inbox::DestinationState) { is::<Option<String>>(&it.reason); } }
pin! { fn f(it: &onceward::inbox::DestinationState) { is::<Option<i64>>(&it.until_ms); } }
pin! { fn f(it: &onceward::inbox::DestinationState) { is::<Option<String>>(&it.reports); } }
pin! { fn f(it: &onceward::inbox::DestinationState) { let onceward::inbox::DestinationState { state: _, reason: _, until_ms: _, reports: _ } = it; } }
implements! { onceward::inbox::DestinationState: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f() { is::<&str>(&onceward::inbox::EVER); } }
pin! { fn f(it: &onceward::inbox::Filter) { is::<Option<String>>(&it.source); } }
pin! { fn f(it: &onceward::inbox::Filter) { is::<Vec<onceward::lifecycle::Status>>(&it.states); } }
pin! { fn f(it: &onceward::inbox::Filter) { is::<Option<String>>(&it.to); } }
pin! { fn f(it: &onceward::inbox::Filter) { is::<Option<String>>(&it.key); } }
pin! { fn f(it: &onceward::inbox::Filter) { is::<Option<String>>(&it.kind); } }
pin! { fn f(it: &onceward::inbox::Filter) { is::<Option<String>>(&it.destination); } }
pin! { fn f(it: &onceward::inbox::Filter) { is::<Option<i64>>(&it.as_of); } }
pin! { fn f(it: &onceward::inbox::Filter) { is::<Option<i64>>(&it.since_ms); } }
pin! { fn f(it: &onceward::inbox::Filter) { is::<bool>(&it.undelivered); } }
pin! { fn f(it: &onceward::inbox::Filter) { is::<bool>(&it.trouble); } }
pin! { fn f(it: &onceward::inbox::Filter) { let onceward::inbox::Filter { source: _, states: _, to: _, key: _, kind: _, destination: _, as_of: _, since_ms: _, undelivered: _, trouble: _ } = it; } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Filter) -> Option<Vec<onceward::lifecycle::Status>> { onceward::inbox::Filter::states(a0) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Filter, a1: &rusqlite::Connection, a2: i64, a3: u32) -> rusqlite::Result<onceward::inbox::Matches> { onceward::inbox::Filter::find(a0, a1, a2, a3) } }
implements! { onceward::inbox::Filter: Clone + Default + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f() { is::<&str>(&onceward::inbox::GIVEN_AWAY); } }
pin! { fn f<'s>(a0: &'s mut onceward::inbox::Inbox, a1: onceward::inbox::Witness) -> Result<(), onceward::db::DbError> { onceward::inbox::Inbox::compare_with(a0, a1) } }
pin! { fn f(a0: &std::path::Path) -> Result<onceward::inbox::Inbox, onceward::db::DbError> { onceward::inbox::Inbox::open(a0) } }
pin! { fn f<'s>(a0: &'s mut onceward::inbox::Inbox) -> Result<(), onceward::db::DbError> { onceward::inbox::Inbox::reopen(a0) } }
pin! { fn f(a0: &std::path::Path) -> Result<rusqlite::Connection, onceward::db::DbError> { onceward::inbox::Inbox::open_reader(a0) } }
pin! { fn f<'s>(a0: &'s mut onceward::inbox::Inbox, a1: i64, a2: &str) -> rusqlite::Result<onceward::inbox::Turn<'s>> { onceward::inbox::Inbox::begin(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Inbox) -> Result<(), String> { onceward::inbox::Inbox::check_place(a0) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Inbox, a1: &onceward::message::DestinationName) -> Option<i64> { onceward::inbox::Inbox::next_due_ms(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Inbox) -> i64 { onceward::inbox::Inbox::last_turn(a0) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Inbox) -> &'s std::path::Path { onceward::inbox::Inbox::path(a0) } }
implements! { onceward::inbox::Inbox: Send + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::InitialStatus) { use onceward::inbox::InitialStatus as Enum; match it { Enum::Wait {} => {} Enum::Park { 0: f0 } => { is::<String>(f0); } Enum::Skip { 0: f0 } => { is::<String>(f0); } Enum::Hold { 0: f0 } => { is::<String>(f0); } Enum::Ended { 0: f0, 1: f1 } => { is::<onceward::lifecycle::Status>(f0); is::<Option<String>>(f1); } } } }
implements! { onceward::inbox::InitialStatus: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::KeptReport) { is::<i64>(&it.at_ms); } }
pin! { fn f(it: &onceward::inbox::KeptReport) { is::<Option<String>>(&it.delivery); } }
pin! { fn f(it: &onceward::inbox::KeptReport) { is::<Option<String>>(&it.code); } }
pin! { fn f(it: &onceward::inbox::KeptReport) { is::<Option<String>>(&it.text); } }
implements! { onceward::inbox::KeptReport: Clone + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::Load) { is::<u32>(&it.waiting); } }
pin! { fn f(it: &onceward::inbox::Load) { is::<Option<i64>>(&it.oldest_ms); } }
pin! { fn f(it: &onceward::inbox::Load) { is::<u32>(&it.later); } }
pin! { fn f(it: &onceward::inbox::Load) { is::<Option<i64>>(&it.next_ms); } }
pin! { fn f(it: &onceward::inbox::Load) { is::<u32>(&it.sending); } }
pin! { fn f(it: &onceward::inbox::Load) { is::<u32>(&it.needs_you); } }
pin! { fn f(it: &onceward::inbox::Load) { is::<u32>(&it.undelivered); } }
pin! { fn f(it: &onceward::inbox::Load) { let onceward::inbox::Load { waiting: _, oldest_ms: _, later: _, next_ms: _, sending: _, needs_you: _, undelivered: _ } = it; } }
pin! { fn f<'s>(a0: &'s mut onceward::inbox::Load, a1: &onceward::inbox::Load) { onceward::inbox::Load::add(a0, a1) } }
implements! { onceward::inbox::Load: Clone + Default + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::Login) { is::<String>(&it.who); } }
pin! { fn f(it: &onceward::inbox::Login) { is::<bool>(&it.may_act); } }
pin! { fn f(it: &onceward::inbox::Login) { let onceward::inbox::Login { who: _, may_act: _ } = it; } }
implements! { onceward::inbox::Login: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f() { is::<&str>(&onceward::inbox::MAY_BE_SENT); } }
pin! { fn f(it: &onceward::inbox::Matches) { is::<Vec<i64>>(&it.ids); } }
pin! { fn f(it: &onceward::inbox::Matches) { is::<Option<i64>>(&it.next); } }
implements! { onceward::inbox::Matches: Default + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::Move) { is::<i64>(&it.id); } }
pin! { fn f(it: &onceward::inbox::Move) { is::<onceward::message::MessageId>(&it.message_id); } }
pin! { fn f(it: &onceward::inbox::Move) { is::<onceward::lifecycle::Status>(&it.from); } }
pin! { fn f(it: &onceward::inbox::Move) { is::<onceward::lifecycle::Status>(&it.to); } }
pin! { fn f(it: &onceward::inbox::Move) { is::<Option<String>>(&it.reason); } }
pin! { fn f(it: &onceward::inbox::Move) { is::<bool>(&it.at_once); } }
pin! { fn f(it: &onceward::inbox::Move) { is::<Option<String>>(&it.destination); } }
pin! { fn f(it: &onceward::inbox::Move) { let onceward::inbox::Move { id: _, message_id: _, from: _, to: _, reason: _, at_once: _, destination: _ } = it; } }
implements! { onceward::inbox::Move: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::NewTrouble) { is::<onceward::lifecycle::Status>(&it.status); } }
pin! { fn f(it: &onceward::inbox::NewTrouble) { is::<String>(&it.destination); } }
pin! { fn f(it: &onceward::inbox::NewTrouble) { is::<String>(&it.cause); } }
pin! { fn f(it: &onceward::inbox::NewTrouble) { is::<u32>(&it.count); } }
pin! { fn f(it: &onceward::inbox::NewTrouble) { let onceward::inbox::NewTrouble { status: _, destination: _, cause: _, count: _ } = it; } }
implements! { onceward::inbox::NewTrouble: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::NextStatus) { is::<onceward::lifecycle::Status>(&it.status); } }
pin! { fn f(it: &onceward::inbox::NextStatus) { is::<Option<i64>>(&it.due_ms); } }
pin! { fn f(it: &onceward::inbox::NextStatus) { is::<bool>(&it.counts); } }
pin! { fn f(it: &onceward::inbox::NextStatus) { let onceward::inbox::NextStatus { status: _, due_ms: _, counts: _ } = it; } }
implements! { onceward::inbox::NextStatus: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::Record) { is::<i64>(&it.id); } }
pin! { fn f(it: &onceward::inbox::Record) { is::<String>(&it.source); } }
pin! { fn f(it: &onceward::inbox::Record) { is::<onceward::message::Message>(&it.message); } }
pin! { fn f(it: &onceward::inbox::Record) { is::<onceward::lifecycle::Status>(&it.status); } }
pin! { fn f(it: &onceward::inbox::Record) { is::<bool>(&it.behind); } }
pin! { fn f(it: &onceward::inbox::Record) { is::<i64>(&it.due_ms); } }
pin! { fn f(it: &onceward::inbox::Record) { is::<i64>(&it.taken_at_ms); } }
pin! { fn f(it: &onceward::inbox::Record) { is::<i64>(&it.updated_at_ms); } }
pin! { fn f(it: &onceward::inbox::Record) { is::<Option<i64>>(&it.asked_at_ms); } }
pin! { fn f(it: &onceward::inbox::Record) { is::<u32>(&it.attempts); } }
pin! { fn f(it: &onceward::inbox::Record) { is::<Option<String>>(&it.reason); } }
pin! { fn f(it: &onceward::inbox::Record) { is::<Option<String>>(&it.vendor_code); } }
pin! { fn f(it: &onceward::inbox::Record) { is::<Option<String>>(&it.vendor_ref); } }
pin! { fn f(it: &onceward::inbox::Record) { is::<Option<String>>(&it.delivery); } }
pin! { fn f(it: &onceward::inbox::Record) { is::<bool>(&it.wiped); } }
implements! { onceward::inbox::Record: Clone + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::ReportsTaken) { is::<usize>(&it.new); } }
pin! { fn f(it: &onceward::inbox::ReportsTaken) { is::<usize>(&it.settled); } }
pin! { fn f(it: &onceward::inbox::ReportsTaken) { is::<usize>(&it.strange); } }
pin! { fn f(it: &onceward::inbox::ReportsTaken) { let onceward::inbox::ReportsTaken { new: _, settled: _, strange: _ } = it; } }
pin! { fn f<'s>(a0: &'s onceward::inbox::ReportsTaken, a1: &onceward::message::DestinationName) { onceward::inbox::ReportsTaken::log(a0, a1) } }
implements! { onceward::inbox::ReportsTaken: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::SourceState) { is::<String>(&it.name); } }
pin! { fn f(it: &onceward::inbox::SourceState) { is::<String>(&it.path); } }
pin! { fn f(it: &onceward::inbox::SourceState) { is::<String>(&it.state); } }
pin! { fn f(it: &onceward::inbox::SourceState) { is::<Option<String>>(&it.reason); } }
pin! { fn f(it: &onceward::inbox::SourceState) { is::<Option<i64>>(&it.since_ms); } }
implements! { onceward::inbox::SourceState: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::inbox::StatusChange) { is::<i64>(&it.change); } }
pin! { fn f(it: &onceward::inbox::StatusChange) { is::<String>(&it.dedup_key); } }
pin! { fn f(it: &onceward::inbox::StatusChange) { is::<onceward::message::MessageId>(&it.message_id); } }
pin! { fn f(it: &onceward::inbox::StatusChange) { is::<onceward::lifecycle::Status>(&it.status); } }
pin! { fn f(it: &onceward::inbox::StatusChange) { is::<Option<String>>(&it.reason); } }
pin! { fn f(it: &onceward::inbox::StatusChange) { is::<i64>(&it.at_ms); } }
pin! { fn f(it: &onceward::inbox::StatusChange) { is::<Option<String>>(&it.fingerprint); } }
pin! { fn f(it: &onceward::inbox::StatusChange) { let onceward::inbox::StatusChange { change: _, dedup_key: _, message_id: _, status: _, reason: _, at_ms: _, fingerprint: _ } = it; } }
implements! { onceward::inbox::StatusChange: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f<'a>(it: &onceward::inbox::Turn<'a>) { is::<i64>(&it.now_ms); } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &[i64], a2: &str) -> rusqlite::Result<()> { onceward::inbox::Turn::hold(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &str, a2: &str) -> rusqlite::Result<()> { onceward::inbox::Turn::note_heard(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &onceward::message::DestinationName, a2: u32) -> rusqlite::Result<Vec<onceward::inbox::Waiting>> { onceward::inbox::Turn::due(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &onceward::message::DestinationName, a2: &[String]) -> rusqlite::Result<Vec<onceward::inbox::Waiting>> { onceward::inbox::Turn::due_of_another_kind(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: i64) -> rusqlite::Result<bool> { onceward::inbox::Turn::claim(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: i64, a2: i64, a3: &str) -> rusqlite::Result<()> { onceward::inbox::Turn::postpone(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &onceward::message::DestinationName, a2: i64, a3: &onceward::message::Finished, a4: &onceward::inbox::NextStatus) -> rusqlite::Result<bool> { onceward::inbox::Turn::finish(a0, a1, a2, a3, a4) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &[i64]) -> rusqlite::Result<()> { onceward::inbox::Turn::take_back(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>) -> rusqlite::Result<usize> { onceward::inbox::Turn::recover(a0) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: u32) -> rusqlite::Result<usize> { onceward::inbox::Turn::expire(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>) -> rusqlite::Result<usize> { onceward::inbox::Turn::forget_waits(a0) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &[&str]) -> rusqlite::Result<usize> { onceward::inbox::Turn::park_removed(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &str, a2: &onceward::inbox::DestinationState) -> rusqlite::Result<()> { onceward::inbox::Turn::show_destination(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>) -> rusqlite::Result<Vec<String>> { onceward::inbox::Turn::closed(a0) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>) -> rusqlite::Result<Vec<String>> { onceward::inbox::Turn::paused(a0) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>) -> rusqlite::Result<Vec<String>> { onceward::inbox::Turn::begin_run(a0) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>) -> rusqlite::Result<()> { onceward::inbox::Turn::clear_copy_mark(a0) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &str, a2: &onceward::inbox::Login, a3: i64) -> rusqlite::Result<()> { onceward::inbox::Turn::add_login_link(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &str, a2: &str, a3: i64) -> rusqlite::Result<bool> { onceward::inbox::Turn::open_login_link(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &onceward::message::DestinationName) -> rusqlite::Result<Option<(i64, onceward::message::MessageId,)>> { onceward::inbox::Turn::next_lookup(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: i64) -> rusqlite::Result<bool> { onceward::inbox::Turn::look_up_later(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: i64, a2: &onceward::message::MessageId, a3: &onceward::reports::LookedUp) -> rusqlite::Result<bool> { onceward::inbox::Turn::settle_by_lookup(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &onceward::inbox::Move, a2: &onceward::inbox::By) -> rusqlite::Result<bool> { onceward::inbox::Turn::change(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &str, a2: &onceward::inbox::By) -> rusqlite::Result<()> { onceward::inbox::Turn::pause(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &str, a2: &onceward::inbox::By) -> rusqlite::Result<bool> { onceward::inbox::Turn::resume(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &onceward::inbox::By, a2: &str, a3: Option<&str>, a4: Option<&str>) -> rusqlite::Result<()> { onceward::inbox::Turn::audit(a0, a1, a2, a3, a4) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &onceward::message::DestinationName, a2: &[onceward::reports::Report]) -> rusqlite::Result<onceward::inbox::ReportsTaken> { onceward::inbox::Turn::take_reports(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &onceward::config::RetentionSettings, a2: bool) -> rusqlite::Result<onceward::inbox::Aged> { onceward::inbox::Turn::age(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &str, a2: &onceward::inbox::Arrival) -> rusqlite::Result<onceward::message::MessageId> { onceward::inbox::Turn::take_over_shared(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &[onceward::message::MessageId]) -> rusqlite::Result<()> { onceward::inbox::Turn::confirm(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &[i64]) -> rusqlite::Result<()> { onceward::inbox::Turn::give_away(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &str) -> rusqlite::Result<usize> { onceward::inbox::Turn::outbox_answers(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &[(&str, &str,)]) -> rusqlite::Result<Vec<String>> { onceward::inbox::Turn::list_shared(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &str, a2: &str) -> rusqlite::Result<()> { onceward::inbox::Turn::add_source(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &str) -> rusqlite::Result<bool> { onceward::inbox::Turn::remove_source(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &str, a2: &str, a3: Option<&str>) -> rusqlite::Result<()> { onceward::inbox::Turn::show_source(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: &str, a2: &onceward::inbox::Arrival) -> rusqlite::Result<onceward::message::MessageId> { onceward::inbox::Turn::take_over(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>) -> i64 { onceward::inbox::Turn::number(a0) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>) -> bool { onceward::inbox::Turn::has_changes(a0) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>) -> rusqlite::Result<()> { onceward::inbox::Turn::prove(a0) } }
pin! { fn f<'s, T>(a0: &'s onceward::inbox::Turn<'_>, a1: impl std::ops::FnOnce(&onceward::inbox::Turn<'_>) -> rusqlite::Result<T>) -> rusqlite::Result<T> { onceward::inbox::Turn::alone(a0, a1) } }
pin! { fn f(a0: onceward::inbox::Turn<'_>) -> rusqlite::Result<()> { onceward::inbox::Turn::commit(a0) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Turn<'_>, a1: i64, a2: onceward::lifecycle::Status, a3: onceward::lifecycle::Status, a4: Option<&str>) -> rusqlite::Result<bool> { onceward::inbox::Turn::move_on(a0, a1, a2, a3, a4) } }
implements! { onceward::inbox::Turn<'static>: std::ops::Deref<Target = rusqlite::Connection> }
pin! { fn f() { is::<&str>(&onceward::inbox::UNDELIVERED); } }
pin! { fn f(it: &onceward::inbox::Waiting) { is::<i64>(&it.id); } }
pin! { fn f(it: &onceward::inbox::Waiting) { is::<u32>(&it.attempts); } }
pin! { fn f(it: &onceward::inbox::Waiting) { is::<onceward::message::Message>(&it.message); } }
pin! { fn f(it: &onceward::inbox::Waiting) { is::<String>(&it.source); } }
implements! { onceward::inbox::Waiting: Clone + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &std::path::Path) -> std::io::Result<onceward::inbox::Witness> { onceward::inbox::Witness::open(a0) } }
pin! { fn f<'s>(a0: &'s onceward::inbox::Witness, a1: &str, a2: i64) -> std::io::Result<()> { onceward::inbox::Witness::begin(a0, a1, a2) } }
implements! { onceward::inbox::Witness: Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &rusqlite::Connection, a1: &str) -> rusqlite::Result<Vec<onceward::inbox::AuditEntry>> { onceward::inbox::actions(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection) -> rusqlite::Result<String> { onceward::inbox::agent_id(a0) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &str, a2: i64) -> rusqlite::Result<Vec<i64>> { onceward::inbox::ages(a0, a1, a2) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &onceward::inbox::Record, a2: i64) -> rusqlite::Result<u32> { onceward::inbox::ahead(a0, a1, a2) } }
pin! { fn f(a0: &rusqlite::Connection, a1: i64) -> rusqlite::Result<Vec<onceward::inbox::Attempt>> { onceward::inbox::attempts(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &[(String, u32,)], a2: i64) -> rusqlite::Result<Vec<String>> { onceward::inbox::busy(a0, a1, a2) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &str, a2: i64, a3: u32) -> rusqlite::Result<Vec<(i64, i64,)>> { onceward::inbox::changed_after(a0, a1, a2, a3) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &str, a2: i64, a3: u32) -> rusqlite::Result<Vec<onceward::inbox::StatusChange>> { onceward::inbox::changes_after(a0, a1, a2, a3) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &str) -> rusqlite::Result<Vec<i64>> { onceward::inbox::could_be_sent(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection, a1: onceward::lifecycle::Status) -> rusqlite::Result<Vec<(String, u32,)>> { onceward::inbox::count(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection, a1: i64) -> rusqlite::Result<(u32, Option<i64>,)> { onceward::inbox::deadlines(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &str) -> rusqlite::Result<u32> { onceward::inbox::delivered_on(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection) -> rusqlite::Result<Vec<onceward::inbox::DestinationRow>> { onceward::inbox::destinations(a0) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &str) -> rusqlite::Result<Vec<(String, onceward::lifecycle::Status, u32,)>> { onceward::inbox::ended_on(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &onceward::inbox::Record) -> rusqlite::Result<Option<(onceward::message::MessageId, onceward::lifecycle::Status,)>> { onceward::inbox::first_in_line(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection, a1: std::time::Duration) -> rusqlite::Result<i64> { onceward::inbox::forgotten_before_ms(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &str, a2: &str) -> rusqlite::Result<bool> { onceward::inbox::has_key(a0, a1, a2) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &str) -> rusqlite::Result<Option<String>> { onceward::inbox::heard(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &str) -> rusqlite::Result<bool> { onceward::inbox::is_sending_from(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection) -> rusqlite::Result<i64> { onceward::inbox::last_change(a0) } }
pin! { fn f(a0: &rusqlite::Connection, a1: i64, a2: &[&onceward::message::MessageId]) -> rusqlite::Result<Vec<onceward::inbox::StatusChange>> { onceward::inbox::last_changes_of(a0, a1, a2) } }
pin! { fn f(it: &onceward::inbox::ledger::Entry) { is::<String>(&it.message_id); } }
pin! { fn f(it: &onceward::inbox::ledger::Entry) { is::<onceward::lifecycle::Status>(&it.status); } }
pin! { fn f(it: &onceward::inbox::ledger::Entry) { is::<Option<i64>>(&it.change); } }
implements! { onceward::inbox::ledger::Entry: Send + Sync }
pin! { fn f(a0: &rusqlite::Connection) -> rusqlite::Result<Vec<(onceward::lifecycle::Status, u32,)>> { onceward::inbox::ledger::by_state(a0) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &str, a2: &str, a3: &str) -> rusqlite::Result<Option<onceward::inbox::ledger::Entry>> { onceward::inbox::ledger::entry(a0, a1, a2, a3) } }
pin! { fn f(a0: &rusqlite::Connection) -> rusqlite::Result<Vec<String>> { onceward::inbox::ledger::sent_twice(a0) } }
pin! { fn f(a0: &rusqlite::Connection) -> rusqlite::Result<Vec<String>> { onceward::inbox::ledger::stuck(a0) } }
pin! { fn f(a0: &rusqlite::Connection, a1: i64) -> rusqlite::Result<Vec<(String, onceward::inbox::Load,)>> { onceward::inbox::loads(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &str, a2: i64) -> rusqlite::Result<Option<onceward::inbox::Login>> { onceward::inbox::login(a0, a1, a2) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &str) -> rusqlite::Result<bool> { onceward::inbox::mark_as_copy(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &str, a2: Option<&str>) -> rusqlite::Result<Vec<i64>> { onceward::inbox::named(a0, a1, a2) } }
pin! { fn f(a0: &rusqlite::Connection) -> rusqlite::Result<Option<String>> { onceward::inbox::needs_adopt(a0) } }
pin! { fn f(a0: &std::path::Path) -> String { onceward::inbox::new_agent_id(a0) } }
pin! { fn f() -> onceward::message::MessageId { onceward::inbox::new_message_id() } }
pin! { fn f(a0: &rusqlite::Connection, a1: i64) -> rusqlite::Result<(Vec<onceward::inbox::NewTrouble>, i64,)> { onceward::inbox::new_trouble(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &onceward::message::DestinationName) -> rusqlite::Result<Option<i64>> { onceward::inbox::next_due_ms(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection) -> rusqlite::Result<u32> { onceward::inbox::on_hold(a0) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &onceward::inbox::Record) -> rusqlite::Result<Option<onceward::message::MessageId>> { onceward::inbox::other_content(a0, a1) } }
pin! { fn f(a0: &std::path::Path) -> std::path::PathBuf { onceward::inbox::path(a0) } }
pin! { fn f<'a>(a0: onceward::lifecycle::Status, a1: Option<&str>, a2: Option<&'a str>) -> Option<&'a str> { onceward::inbox::reason_in_outbox(a0, a1, a2) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &[i64]) -> rusqlite::Result<Vec<onceward::inbox::Record>> { onceward::inbox::records(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &onceward::message::MessageId) -> rusqlite::Result<Vec<onceward::inbox::KeptReport>> { onceward::inbox::reports(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &str) -> rusqlite::Result<()> { onceward::inbox::set_agent_id(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection) -> rusqlite::Result<Vec<onceward::inbox::SourceState>> { onceward::inbox::sources(a0) } }
pin! { fn f(a0: &rusqlite::Connection) -> rusqlite::Result<i64> { onceward::inbox::taken_over(a0) } }
pin! { fn f(a0: &rusqlite::Connection, a1: Option<&str>, a2: i64, a3: u32) -> rusqlite::Result<Vec<i64>> { onceward::inbox::unfinished(a0, a1, a2, a3) } }
pin! { fn f(a0: &rusqlite::Connection, a1: i64) -> rusqlite::Result<u32> { onceward::inbox::wait_for_clock(a0, a1) } }
pin! { fn f(a0: &std::path::Path) -> std::path::PathBuf { onceward::inbox::witness_dir(a0) } }
pin! { fn f(a0: &serde_json::Value) -> String { onceward::json::payload_text(a0) } }
pin! { fn f(a0: &serde_json::Error) -> String { onceward::json::place(a0) } }
pin! { fn f(a0: &[u8]) -> Option<serde_json::Value> { onceward::json::strict(a0) } }
pin! { fn f(it: &onceward::kill::Fail) { let onceward::kill::Fail {  } = it; } }
implements! { onceward::kill::Fail: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &str) -> Result<(), onceward::kill::Fail> { onceward::kill::point(a0) } }
pin! { fn f() { is::<&[(onceward::lifecycle::Status, &[onceward::lifecycle::Status], &str,)]>(&onceward::lifecycle::MOVES); } }
pin! { fn f(it: &onceward::lifecycle::Status) { use onceward::lifecycle::Status as Enum; match it { Enum::Pending {} => {} Enum::Sending {} => {} Enum::Sent {} => {} Enum::Failed {} => {} Enum::Error {} => {} Enum::Held {} => {} Enum::Parked {} => {} Enum::Skipped {} => {} Enum::Expired {} => {} Enum::Cancelled {} => {} } } }
pin! { fn f() { is::<[onceward::lifecycle::Status; 10]>(&onceward::lifecycle::Status::ALL); } }
pin! { fn f(a0: onceward::lifecycle::Status) -> &'static str { onceward::lifecycle::Status::as_str(a0) } }
pin! { fn f(a0: &str) -> Option<onceward::lifecycle::Status> { onceward::lifecycle::Status::parse(a0) } }
pin! { fn f(a0: onceward::lifecycle::Status) -> &'static str { onceward::lifecycle::Status::in_outbox(a0) } }
pin! { fn f(a0: onceward::lifecycle::Status) -> bool { onceward::lifecycle::Status::is_finished(a0) } }
pin! { fn f(a0: onceward::lifecycle::Status) -> bool { onceward::lifecycle::Status::needs_a_person(a0) } }
pin! { fn f(a0: onceward::lifecycle::Status, a1: onceward::lifecycle::Status) -> bool { onceward::lifecycle::Status::may_become(a0, a1) } }
implements! { onceward::lifecycle::Status: Clone + Copy + Eq + PartialEq + Send + Sync + rusqlite::types::FromSql + rusqlite::types::ToSql + serde::de::DeserializeOwned + serde::ser::Serialize + std::cmp::Ord + std::cmp::PartialOrd + std::fmt::Debug + std::fmt::Display + std::hash::Hash }
pin! { fn f(a0: &std::path::Path) -> Result<onceward::lock::Lock, onceward::lock::LockError> { onceward::lock::Lock::take(a0) } }
implements! { onceward::lock::Lock: Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::lock::LockError) { use onceward::lock::LockError as Enum; match it { Enum::InUse { state_dir: f0, holder: f1 } => { is::<std::path::PathBuf>(f0); is::<String>(f1); } Enum::Io { folder: f0, error: f1 } => { is::<std::path::PathBuf>(f0); is::<std::io::Error>(f1); } } } }
implements! { onceward::lock::LockError: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
pin! { fn f(it: &onceward::message::Class) { use onceward::message::Class as Enum; match it { Enum::Transactional {} => {} Enum::Advertising {} => {} } } }
pin! { fn f(a0: onceward::message::Class) -> &'static str { onceward::message::Class::as_str(a0) } }
pin! { fn f(a0: &str) -> Option<onceward::message::Class> { onceward::message::Class::parse(a0) } }
implements! { onceward::message::Class: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash }
pin! { fn f(a0: impl std::convert::AsRef<str>) -> onceward::message::DestinationName { onceward::message::DestinationName::new(a0) } }
pin! { fn f<'s>(a0: &'s onceward::message::DestinationName) -> &'s str { onceward::message::DestinationName::as_str(a0) } }
implements! { onceward::message::DestinationName: Clone + Eq + PartialEq + Send + Sync + rusqlite::types::FromSql + rusqlite::types::ToSql + std::cmp::Ord + std::cmp::PartialOrd + std::fmt::Debug + std::fmt::Display + std::hash::Hash }
pin! { fn f(it: &onceward::message::Finished) { is::<i64>(&it.started_at_ms); } }
pin! { fn f(it: &onceward::message::Finished) { is::<onceward::message::Reply>(&it.reply); } }
pin! { fn f(it: &onceward::message::Finished) { let onceward::message::Finished { started_at_ms: _, reply: _ } = it; } }
implements! { onceward::message::Finished: Clone + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::message::Message) { is::<onceward::message::MessageId>(&it.message_id); } }
pin! { fn f(it: &onceward::message::Message) { is::<String>(&it.dedup_key); } }
pin! { fn f(it: &onceward::message::Message) { is::<String>(&it.kind); } }
pin! { fn f(it: &onceward::message::Message) { is::<onceward::message::Class>(&it.class); } }
pin! { fn f(it: &onceward::message::Message) { is::<onceward::message::DestinationName>(&it.destination); } }
pin! { fn f(it: &onceward::message::Message) { is::<String>(&it.recipient); } }
pin! { fn f(it: &onceward::message::Message) { is::<String>(&it.payload); } }
pin! { fn f(it: &onceward::message::Message) { is::<Option<String>>(&it.ordering_key); } }
pin! { fn f(it: &onceward::message::Message) { is::<u8>(&it.priority); } }
pin! { fn f(it: &onceward::message::Message) { is::<i64>(&it.not_before_ms); } }
pin! { fn f(it: &onceward::message::Message) { is::<Option<i64>>(&it.expires_at_ms); } }
pin! { fn f(it: &onceward::message::Message) { is::<i64>(&it.created_at_ms); } }
pin! { fn f(it: &onceward::message::Message) { is::<Option<String>>(&it.traceparent); } }
pin! { fn f(it: &onceward::message::Message) { let onceward::message::Message { message_id: _, dedup_key: _, kind: _, class: _, destination: _, recipient: _, payload: _, ordering_key: _, priority: _, not_before_ms: _, expires_at_ms: _, created_at_ms: _, traceparent: _ } = it; } }
pin! { fn f<'s>(a0: &'s onceward::message::Message) -> Option<&'s str> { onceward::message::Message::trace_context(a0) } }
pin! { fn f(a0: &str) -> onceward::message::Message { onceward::message::Message::for_tests(a0) } }
pin! { fn f<'s>(a0: &'s onceward::message::Message) -> String { onceward::message::Message::traced(a0) } }
implements! { onceward::message::Message: Clone + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: impl std::convert::AsRef<str>) -> onceward::message::MessageId { onceward::message::MessageId::new(a0) } }
pin! { fn f<'s>(a0: &'s onceward::message::MessageId) -> &'s str { onceward::message::MessageId::as_str(a0) } }
implements! { onceward::message::MessageId: Clone + Eq + PartialEq + Send + Sync + rusqlite::types::FromSql + rusqlite::types::ToSql + std::cmp::Ord + std::cmp::PartialOrd + std::fmt::Debug + std::fmt::Display + std::hash::Hash }
pin! { fn f(it: &onceward::message::NotSentKind) { use onceward::message::NotSentKind as Enum; match it { Enum::Unreachable {} => {} Enum::Throttled { 0: f0 } => { is::<Option<std::time::Duration>>(f0); } Enum::Denied {} => {} Enum::Postponed {} => {} Enum::NotAllowed {} => {} Enum::Expired {} => {} Enum::Refused {} => {} } } }
implements! { onceward::message::NotSentKind: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f() -> onceward::message::NotSentProof { onceward::message::NotSentProof::for_tests() } }
implements! { onceward::message::NotSentProof: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::message::Outcome) { use onceward::message::Outcome as Enum; match it { Enum::Accepted { code: f0, vendor_ref: f1 } => { is::<String>(f0); is::<Option<String>>(f1); } Enum::Rejected { code: f0, reason: f1 } => { is::<String>(f0); is::<String>(f1); } Enum::NotSent { kind: f0, code: f1, reason: f2, proof: f3 } => { is::<onceward::message::NotSentKind>(f0); is::<Option<String>>(f1); is::<String>(f2); is::<onceward::message::NotSentProof>(f3); } Enum::Unknown { code: f0, reason: f1 } => { is::<Option<String>>(f0); is::<String>(f1); } } } }
implements! { onceward::message::Outcome: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::message::Reply) { is::<onceward::message::Outcome>(&it.outcome); } }
pin! { fn f(it: &onceward::message::Reply) { is::<Option<u16>>(&it.http_status); } }
pin! { fn f(it: &onceward::message::Reply) { is::<onceward::message::Timing>(&it.timing); } }
pin! { fn f(it: &onceward::message::Reply) { is::<Option<std::time::Duration>>(&it.pause); } }
pin! { fn f(it: &onceward::message::Reply) { let onceward::message::Reply { outcome: _, http_status: _, timing: _, pause: _ } = it; } }
pin! { fn f(a0: onceward::message::Outcome) -> onceward::message::Reply { onceward::message::Reply::without_answer(a0) } }
implements! { onceward::message::Reply: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: onceward::message::MessageId) -> onceward::message::Sending { onceward::message::Sending::for_tests(a0) } }
pin! { fn f<'s>(a0: &'s onceward::message::Sending) -> &'s onceward::message::MessageId { onceward::message::Sending::message_id(a0) } }
pin! { fn f(a0: onceward::message::Sending, a1: onceward::message::Finished) { onceward::message::Sending::finish(a0, a1) } }
implements! { onceward::message::Sending: Send }
pin! { fn f(it: &onceward::message::Timing) { is::<std::time::Duration>(&it.connecting); } }
pin! { fn f(it: &onceward::message::Timing) { is::<std::time::Duration>(&it.answering); } }
pin! { fn f(it: &onceward::message::Timing) { let onceward::message::Timing { connecting: _, answering: _ } = it; } }
implements! { onceward::message::Timing: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Action) { use onceward::operator::Action as Enum; match it { Enum::Hold {} => {} Enum::Release {} => {} Enum::ReleaseNow {} => {} Enum::Cancel {} => {} } } }
pin! { fn f(a0: onceward::operator::Action) -> &'static [onceward::lifecycle::Status] { onceward::operator::Action::states(a0) } }
implements! { onceward::operator::Action: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::AddOptOuts) { is::<Vec<String>>(&it.recipients); } }
pin! { fn f(it: &onceward::operator::AddOptOuts) { is::<onceward::operator::opt_outs::Covers>(&it.covers); } }
pin! { fn f(it: &onceward::operator::AddOptOuts) { is::<Option<String>>(&it.note); } }
pin! { fn f(it: &onceward::operator::AddOptOuts) { let onceward::operator::AddOptOuts { recipients: _, covers: _, note: _ } = it; } }
implements! { onceward::operator::AddOptOuts: Clone + Default + Send + Sync + clap::Args + clap::FromArgMatches + onceward::operator::Request<Answer = onceward::operator::opt_outs::OptOutsChanged> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::AddSource) { is::<String>(&it.name); } }
pin! { fn f(it: &onceward::operator::AddSource) { is::<std::path::PathBuf>(&it.path); } }
pin! { fn f(it: &onceward::operator::AddSource) { let onceward::operator::AddSource { name: _, path: _ } = it; } }
implements! { onceward::operator::AddSource: Clone + Send + Sync + onceward::operator::Request<Answer = String> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Adopt) { let onceward::operator::Adopt {  } = it; } }
implements! { onceward::operator::Adopt: Clone + Default + Send + Sync + onceward::operator::Request<Answer = onceward::operator::Adopted> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Adopted) { is::<String>(&it.text); } }
pin! { fn f(it: &onceward::operator::Adopted) { is::<Vec<String>>(&it.sources); } }
pin! { fn f(it: &onceward::operator::Adopted) { is::<Vec<(String, String,)>>(&it.left); } }
pin! { fn f(it: &onceward::operator::Adopted) { is::<u32>(&it.held); } }
implements! { onceward::operator::Adopted: Clone + Default + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Change) { is::<onceward::operator::Action>(&it.action); } }
pin! { fn f(it: &onceward::operator::Change) { is::<Vec<String>>(&it.messages); } }
pin! { fn f(it: &onceward::operator::Change) { is::<Option<onceward::inbox::Filter>>(&it.all); } }
pin! { fn f(it: &onceward::operator::Change) { is::<Option<String>>(&it.source); } }
pin! { fn f(it: &onceward::operator::Change) { is::<bool>(&it.dry_run); } }
pin! { fn f(it: &onceward::operator::Change) { is::<Option<String>>(&it.note); } }
pin! { fn f(it: &onceward::operator::Change) { let onceward::operator::Change { action: _, messages: _, all: _, source: _, dry_run: _, note: _ } = it; } }
implements! { onceward::operator::Change: Clone + Default + Send + Sync + onceward::operator::Request<Answer = onceward::operator::change::Changed> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Check) { is::<Option<String>>(&it.destination); } }
pin! { fn f(it: &onceward::operator::Check) { is::<Option<std::path::PathBuf>>(&it.file); } }
pin! { fn f(it: &onceward::operator::Check) { let onceward::operator::Check { destination: _, file: _ } = it; } }
implements! { onceward::operator::Check: Clone + Default + Send + Sync + onceward::operator::Request<Answer = onceward::operator::check::Verdicts> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Enqueue) { is::<Vec<onceward::operator::enqueue::NewMessage>>(&it.messages); } }
pin! { fn f(it: &onceward::operator::Enqueue) { let onceward::operator::Enqueue { messages: _ } = it; } }
implements! { onceward::operator::Enqueue: Clone + Send + Sync + onceward::operator::Request<Answer = onceward::operator::enqueue::Enqueued> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Fate) { use onceward::operator::Fate as Enum; match it { Enum::Sent {} => {} Enum::Failed {} => {} Enum::NotSent {} => {} } } }
implements! { onceward::operator::Fate: Clone + Copy + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::GetStatus) { is::<Option<String>>(&it.destination); } }
pin! { fn f(it: &onceward::operator::GetStatus) { is::<bool>(&it.by_age); } }
pin! { fn f(it: &onceward::operator::GetStatus) { let onceward::operator::GetStatus { destination: _, by_age: _ } = it; } }
implements! { onceward::operator::GetStatus: Clone + Default + Send + Sync + clap::Args + clap::FromArgMatches + onceward::operator::Request<Answer = onceward::operator::status::Overview> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Kind) { use onceward::operator::Kind as Enum; match it { Enum::No {} => {} Enum::Usage {} => {} Enum::BadData {} => {} Enum::NotFound {} => {} Enum::Conflict {} => {} Enum::Unavailable {} => {} Enum::CannotCreate {} => {} Enum::Io {} => {} Enum::TryAgain {} => {} Enum::NotPermitted {} => {} Enum::Settings {} => {} } } }
pin! { fn f(a0: onceward::operator::Kind) -> (u8, u16,) { onceward::operator::Kind::codes(a0) } }
implements! { onceward::operator::Kind: Clone + Copy + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Ledger) { let onceward::operator::Ledger {  } = it; } }
implements! { onceward::operator::Ledger: Clone + Default + Send + Sync + onceward::operator::Request<Answer = onceward::operator::ledger::Books> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::ListOptOuts) { is::<Option<String>>(&it.recipient); } }
pin! { fn f(it: &onceward::operator::ListOptOuts) { is::<bool>(&it.reveal); } }
pin! { fn f(it: &onceward::operator::ListOptOuts) { is::<Option<i64>>(&it.after); } }
pin! { fn f(it: &onceward::operator::ListOptOuts) { is::<u32>(&it.limit); } }
pin! { fn f(it: &onceward::operator::ListOptOuts) { let onceward::operator::ListOptOuts { recipient: _, reveal: _, after: _, limit: _ } = it; } }
implements! { onceward::operator::ListOptOuts: Clone + Default + Send + Sync + clap::Args + clap::FromArgMatches + onceward::operator::Request<Answer = onceward::operator::opt_outs::OptOutPage> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::ListSources) { let onceward::operator::ListSources {  } = it; } }
implements! { onceward::operator::ListSources: Clone + Default + Send + Sync + onceward::operator::Request<Answer = Vec<onceward::operator::status::SourceStatus>> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Metrics) { let onceward::operator::Metrics {  } = it; } }
implements! { onceward::operator::Metrics: Clone + Default + Send + Sync + onceward::operator::Request<Answer = String> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::OpenPage) { is::<bool>(&it.read_only); } }
pin! { fn f(it: &onceward::operator::OpenPage) { let onceward::operator::OpenPage { read_only: _ } = it; } }
implements! { onceward::operator::OpenPage: Clone + Default + Send + Sync + clap::Args + clap::FromArgMatches + onceward::operator::Request<Answer = onceward::operator::page::Link> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Operator) { is::<std::sync::Arc<onceward::config::Settings>>(&it.settings); } }
pin! { fn f(it: &onceward::operator::Operator) { is::<Option<onceward::dispatcher::ToDispatcher>>(&it.dispatcher); } }
pin! { fn f(it: &onceward::operator::Operator) { is::<std::sync::atomic::AtomicBool>(&it.is_stopping); } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator, a1: &rusqlite::Connection, a2: i64) -> rusqlite::Result<onceward::operator::count::Count> { onceward::operator::Operator::count(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator, a1: &rusqlite::Connection, a2: &str, a3: Option<&str>) -> Result<onceward::operator::named::Found, onceward::operator::Refusal> { onceward::operator::Operator::find(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator, a1: &rusqlite::Connection, a2: &str, a3: Option<&str>) -> Result<onceward::inbox::Record, onceward::operator::Refusal> { onceward::operator::Operator::find_taken(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator, a1: &str) -> Result<Option<String>, onceward::operator::Refusal> { onceward::operator::Operator::open_link(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator, a1: &str) -> Result<Option<onceward::inbox::Login>, onceward::operator::Refusal> { onceward::operator::Operator::login(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator, a1: &str, a2: &str, a3: &[u8]) -> Result<(), onceward::operator::Refusal> { onceward::operator::Operator::take_reports(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator, a1: &str, a2: &[u8], a3: &str) -> Result<Vec<u8>, onceward::operator::Refusal> { onceward::operator::Operator::answer(a0, a1, a2, a3) } }
pin! { fn f(a0: std::sync::Arc<onceward::config::Settings>, a1: Option<onceward::dispatcher::ToDispatcher>) -> onceward::operator::Operator { onceward::operator::Operator::new(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator) -> Option<String> { onceward::operator::Operator::not_running(a0) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator) -> Result<onceward::db::pool::Reader<'s>, onceward::operator::Refusal> { onceward::operator::Operator::read(a0) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator, a1: &rusqlite::Connection) -> Result<Vec<onceward::inbox::SourceState>, onceward::operator::Refusal> { onceward::operator::Operator::sources(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator, a1: &str) -> onceward::operator::Refusal { onceward::operator::Operator::no_destination(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::operator::Operator) -> String { onceward::operator::Operator::shared(a0) } }
pin! { fn f<'s, T: Send + 'static>(a0: &'s onceward::operator::Operator, a1: impl std::ops::FnMut(&onceward::inbox::Turn<'_>) -> rusqlite::Result<T> + Send + 'static) -> Result<T, onceward::operator::Refusal> { onceward::operator::Operator::write(a0, a1) } }
implements! { onceward::operator::Operator: Send + Sync }
pin! { fn f(it: &onceward::operator::Pause) { is::<Option<String>>(&it.destination); } }
pin! { fn f(it: &onceward::operator::Pause) { is::<Option<String>>(&it.note); } }
pin! { fn f(it: &onceward::operator::Pause) { let onceward::operator::Pause { destination: _, note: _ } = it; } }
implements! { onceward::operator::Pause: Clone + Default + Send + Sync + clap::Args + clap::FromArgMatches + onceward::operator::Request<Answer = onceward::operator::flow::Flow> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Probe) { is::<Option<String>>(&it.destination); } }
pin! { fn f(it: &onceward::operator::Probe) { let onceward::operator::Probe { destination: _ } = it; } }
implements! { onceward::operator::Probe: Clone + Default + Send + Sync + onceward::operator::Request<Answer = onceward::operator::flow::Flow> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Purge) { let onceward::operator::Purge {  } = it; } }
implements! { onceward::operator::Purge: Clone + Default + Send + Sync + onceward::operator::Request<Answer = onceward::operator::Purged> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Purged) { is::<usize>(&it.wiped); } }
pin! { fn f(it: &onceward::operator::Purged) { is::<usize>(&it.forgotten); } }
pin! { fn f(it: &onceward::operator::Purged) { let onceward::operator::Purged { wiped: _, forgotten: _ } = it; } }
implements! { onceward::operator::Purged: Clone + Default + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Queue) { is::<onceward::inbox::Filter>(&it.filter); } }
pin! { fn f(it: &onceward::operator::Queue) { is::<Option<i64>>(&it.after); } }
pin! { fn f(it: &onceward::operator::Queue) { is::<u32>(&it.limit); } }
pin! { fn f(it: &onceward::operator::Queue) { let onceward::operator::Queue { filter: _, after: _, limit: _ } = it; } }
implements! { onceward::operator::Queue: Clone + Default + Send + Sync + onceward::operator::Request<Answer = onceward::operator::queue::Page> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f() { is::<&[&str]>(&onceward::operator::REQUESTS); } }
pin! { fn f(it: &onceward::operator::Reassign) { is::<String>(&it.source); } }
pin! { fn f(it: &onceward::operator::Reassign) { is::<String>(&it.from); } }
pin! { fn f(it: &onceward::operator::Reassign) { let onceward::operator::Reassign { source: _, from: _ } = it; } }
implements! { onceward::operator::Reassign: Clone + Send + Sync + clap::Args + clap::FromArgMatches + onceward::operator::Request<Answer = String> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Refusal) { is::<onceward::operator::Kind>(&it.kind); } }
pin! { fn f(it: &onceward::operator::Refusal) { is::<String>(&it.text); } }
pin! { fn f(it: &onceward::operator::Refusal) { is::<Option<String>>(&it.field); } }
pin! { fn f(it: &onceward::operator::Refusal) { is::<Option<u64>>(&it.line); } }
pin! { fn f(it: &onceward::operator::Refusal) { let onceward::operator::Refusal { kind: _, text: _, field: _, line: _ } = it; } }
pin! { fn f(a0: onceward::operator::Kind, a1: impl Into<String>) -> onceward::operator::Refusal { onceward::operator::Refusal::new(a0, a1) } }
pin! { fn f(a0: onceward::operator::Kind, a1: &str, a2: impl Into<String>) -> onceward::operator::Refusal { onceward::operator::Refusal::in_field(a0, a1, a2) } }
pin! { fn f(a0: &std::path::Path, a1: &std::io::Error) -> onceward::operator::Refusal { onceward::operator::Refusal::unreadable(a0, a1) } }
pin! { fn f(a0: impl Into<String>) -> onceward::operator::Refusal { onceward::operator::Refusal::not_found(a0) } }
pin! { fn f(a0: impl Into<String>) -> onceward::operator::Refusal { onceward::operator::Refusal::unavailable(a0) } }
pin! { fn f(a0: impl Into<String>) -> onceward::operator::Refusal { onceward::operator::Refusal::try_again(a0) } }
implements! { onceward::operator::Refusal: Clone + Eq + From<onceward::agent::StartError> + From<onceward::config::SettingsError> + From<onceward::db::DbError> + From<onceward::lock::LockError> + From<onceward::user::NotPossible> + From<rusqlite::Error> + From<std::io::Error> + PartialEq + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display }
pin! { fn f(it: &onceward::operator::RemoveOptOuts) { is::<Vec<String>>(&it.recipients); } }
pin! { fn f(it: &onceward::operator::RemoveOptOuts) { is::<onceward::operator::opt_outs::Covers>(&it.covers); } }
pin! { fn f(it: &onceward::operator::RemoveOptOuts) { let onceward::operator::RemoveOptOuts { recipients: _, covers: _ } = it; } }
implements! { onceward::operator::RemoveOptOuts: Clone + Default + Send + Sync + clap::Args + clap::FromArgMatches + onceward::operator::Request<Answer = onceward::operator::opt_outs::OptOutsChanged> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::RemoveSource) { is::<String>(&it.name); } }
pin! { fn f(it: &onceward::operator::RemoveSource) { let onceward::operator::RemoveSource { name: _ } = it; } }
implements! { onceward::operator::RemoveSource: Clone + Send + Sync + clap::Args + clap::FromArgMatches + onceward::operator::Request<Answer = String> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
implement! { onceward::operator::Request { const NAME: &'static str = any(); type Answer = (); fn answer(self: &Self, _: &onceward::operator::Operator, _: &str) -> Result<Self::Answer, onceward::operator::Refusal> { any() } } }
implement! { onceward::operator::Request { const NAME: &'static str = any(); const ACTS: bool = any(); type Answer = (); fn answer(self: &Self, _: &onceward::operator::Operator, _: &str) -> Result<Self::Answer, onceward::operator::Refusal> { any() } } }
pin! { fn f(it: &onceward::operator::Resume) { is::<Option<String>>(&it.destination); } }
pin! { fn f(it: &onceward::operator::Resume) { let onceward::operator::Resume { destination: _ } = it; } }
implements! { onceward::operator::Resume: Clone + Default + Send + Sync + clap::Args + clap::FromArgMatches + onceward::operator::Request<Answer = onceward::operator::flow::Flow> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Settle) { is::<Vec<String>>(&it.messages); } }
pin! { fn f(it: &onceward::operator::Settle) { is::<Option<String>>(&it.source); } }
pin! { fn f(it: &onceward::operator::Settle) { is::<onceward::operator::Fate>(&it.fate); } }
pin! { fn f(it: &onceward::operator::Settle) { is::<Option<String>>(&it.note); } }
pin! { fn f(it: &onceward::operator::Settle) { let onceward::operator::Settle { messages: _, source: _, fate: _, note: _ } = it; } }
implements! { onceward::operator::Settle: Clone + Send + Sync + onceward::operator::Request<Answer = onceward::operator::change::Changed> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::Show) { is::<String>(&it.message); } }
pin! { fn f(it: &onceward::operator::Show) { is::<Option<String>>(&it.source); } }
pin! { fn f(it: &onceward::operator::Show) { is::<bool>(&it.reveal); } }
pin! { fn f(it: &onceward::operator::Show) { let onceward::operator::Show { message: _, source: _, reveal: _ } = it; } }
implements! { onceward::operator::Show: Clone + Default + Send + Sync + clap::Args + clap::FromArgMatches + onceward::operator::Request<Answer = onceward::operator::show::Story> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::TryAlerts) { let onceward::operator::TryAlerts {  } = it; } }
implements! { onceward::operator::TryAlerts: Clone + Default + Send + Sync + onceward::operator::Request<Answer = onceward::operator::check::Verdicts> + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(a0: &std::path::Path, a1: &jiff::tz::TimeZone, a2: &std::path::Path) -> Result<(), onceward::operator::Refusal> { onceward::operator::backup::backup(a0, a1, a2) } }
pin! { fn f(a0: &std::path::Path, a1: &std::path::Path) -> Result<Option<usize>, onceward::operator::Refusal> { onceward::operator::backup::restore(a0, a1) } }
pin! { fn f(it: &onceward::operator::change::Changed) { is::<String>(&it.text); } }
pin! { fn f(it: &onceward::operator::change::Changed) { is::<u32>(&it.changed); } }
pin! { fn f(it: &onceward::operator::change::Changed) { is::<u32>(&it.left); } }
pin! { fn f(it: &onceward::operator::change::Changed) { is::<Vec<onceward::operator::changes::Unchanged>>(&it.refused); } }
pin! { fn f(it: &onceward::operator::change::Changed) { is::<u32>(&it.may_repeat); } }
pin! { fn f(it: &onceward::operator::change::Changed) { is::<u32>(&it.in_outboxes); } }
pin! { fn f(it: &onceward::operator::change::Changed) { is::<Option<i64>>(&it.as_of); } }
pin! { fn f<'s>(a0: &'s mut onceward::operator::change::Changed, a1: &str, a2: &str) { onceward::operator::change::Changed::say(a0, a1, a2) } }
implements! { onceward::operator::change::Changed: Clone + Default + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f() { is::<&str>(&onceward::operator::change::FETCHED); } }
pin! { fn f() { is::<&str>(&onceward::operator::change::NO_NOTE); } }
pin! { fn f(a0: &onceward::inbox::Record, a1: &onceward::operator::Operator) -> Result<Option<String>, String> { onceward::operator::change::can_go(a0, a1) } }
pin! { fn f(a0: &onceward::inbox::Filter, a1: &[onceward::lifecycle::Status]) -> String { onceward::operator::change::nothing_matches(a0, a1) } }
pin! { fn f<'a>(it: &onceward::operator::changes::Changes<'a>) { is::<&'a onceward::operator::Operator>(&it.operator); } }
pin! { fn f<'a>(it: &onceward::operator::changes::Changes<'a>) { is::<onceward::inbox::By>(&it.by); } }
pin! { fn f<'a>(it: &onceward::operator::changes::Changes<'a>) { is::<bool>(&it.dry_run); } }
pin! { fn f<'a>(it: &onceward::operator::changes::Changes<'a>) { is::<&'a (dyn std::ops::Fn(&onceward::inbox::Record) -> Result<onceward::inbox::Move, String>)>(&it.plan); } }
pin! { fn f<'a>(it: &onceward::operator::changes::Changes<'a>) { let onceward::operator::changes::Changes { operator: _, by: _, dry_run: _, plan: _ } = it; } }
pin! { fn f<'s>(a0: &'s onceward::operator::changes::Changes<'_>, a1: &[String], a2: Option<&str>, a3: &mut onceward::operator::change::Changed) -> Result<(), onceward::operator::Refusal> { onceward::operator::changes::Changes::named(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s onceward::operator::changes::Changes<'_>, a1: &onceward::inbox::Filter, a2: &mut onceward::operator::change::Changed) -> Result<(), onceward::operator::Refusal> { onceward::operator::changes::Changes::all(a0, a1, a2) } }
pin! { fn f(it: &onceward::operator::changes::Unchanged) { is::<String>(&it.message); } }
pin! { fn f(it: &onceward::operator::changes::Unchanged) { is::<bool>(&it.unknown); } }
pin! { fn f(it: &onceward::operator::changes::Unchanged) { is::<String>(&it.why); } }
pin! { fn f(it: &onceward::operator::changes::Unchanged) { let onceward::operator::changes::Unchanged { message: _, unknown: _, why: _ } = it; } }
implements! { onceward::operator::changes::Unchanged: Clone + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::check::Checked) { is::<onceward::operator::check::Grade>(&it.verdict); } }
pin! { fn f(it: &onceward::operator::check::Checked) { is::<String>(&it.what); } }
pin! { fn f(it: &onceward::operator::check::Checked) { is::<String>(&it.text); } }
implements! { onceward::operator::check::Checked: Clone + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::check::Grade) { use onceward::operator::check::Grade as Enum; match it { Enum::Ok {} => {} Enum::Warning {} => {} Enum::Bad {} => {} } } }
implements! { onceward::operator::check::Grade: Clone + Copy + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::check::Verdicts) { is::<Vec<onceward::operator::check::Checked>>(&it.verdicts); } }
pin! { fn f<'s>(a0: &'s mut onceward::operator::check::Verdicts, a1: onceward::operator::check::Grade, a2: &str, a3: impl Into<String>) { onceward::operator::check::Verdicts::add(a0, a1, a2, a3) } }
implements! { onceward::operator::check::Verdicts: Clone + Default + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::count::Count) { is::<Vec<(String, onceward::inbox::Load,)>>(&it.loads); } }
pin! { fn f(it: &onceward::operator::count::Count) { is::<u32>(&it.for_clock); } }
implements! { onceward::operator::count::Count: Clone + Send + Sync + std::fmt::Debug }
implements! { onceward::operator::count::LastCount: Default + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::enqueue::Enqueued) { is::<Vec<onceward::operator::enqueue::Put>>(&it.messages); } }
implements! { onceward::operator::enqueue::Enqueued: Clone + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::enqueue::NewMessage) { is::<String>(&it.dedup_key); } }
pin! { fn f(it: &onceward::operator::enqueue::NewMessage) { is::<String>(&it.kind); } }
pin! { fn f(it: &onceward::operator::enqueue::NewMessage) { is::<String>(&it.recipient); } }
pin! { fn f(it: &onceward::operator::enqueue::NewMessage) { is::<Box<serde_json::value::RawValue>>(&it.payload); } }
pin! { fn f(it: &onceward::operator::enqueue::NewMessage) { is::<Option<String>>(&it.class); } }
pin! { fn f(it: &onceward::operator::enqueue::NewMessage) { is::<Option<String>>(&it.destination); } }
pin! { fn f(it: &onceward::operator::enqueue::NewMessage) { is::<Option<String>>(&it.ordering_key); } }
pin! { fn f(it: &onceward::operator::enqueue::NewMessage) { is::<Option<u8>>(&it.priority); } }
pin! { fn f(it: &onceward::operator::enqueue::NewMessage) { is::<Option<i64>>(&it.not_before_ms); } }
pin! { fn f(it: &onceward::operator::enqueue::NewMessage) { is::<Option<i64>>(&it.expires_at_ms); } }
pin! { fn f(it: &onceward::operator::enqueue::NewMessage) { is::<Option<String>>(&it.traceparent); } }
pin! { fn f<'s>(a0: &'s onceward::operator::enqueue::NewMessage) -> String { onceward::operator::enqueue::NewMessage::payload_text(a0) } }
implements! { onceward::operator::enqueue::NewMessage: Clone + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::enqueue::Put) { use onceward::operator::enqueue::Put as Enum; match it { Enum::New { message_id: f0, remarks: f1 } => { is::<String>(f0); is::<Vec<String>>(f1); } Enum::Same { message_id: f0 } => { is::<String>(f0); } Enum::OtherContent { message_id: f0 } => { is::<String>(f0); } Enum::Bad { field: f0, why: f1 } => { is::<String>(f0); is::<String>(f1); } } } }
implements! { onceward::operator::enqueue::Put: Clone + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::flow::Flow) { is::<String>(&it.text); } }
pin! { fn f(it: &onceward::operator::flow::Flow) { is::<bool>(&it.sends); } }
implements! { onceward::operator::flow::Flow: Clone + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::init::Made) { is::<bool>(&it.inbox); } }
pin! { fn f(it: &onceward::operator::init::Made) { is::<bool>(&it.outbox); } }
pin! { fn f(it: &onceward::operator::init::Made) { let onceward::operator::init::Made { inbox: _, outbox: _ } = it; } }
implements! { onceward::operator::init::Made: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &std::path::Path, a1: &std::io::Error) -> onceward::operator::Refusal { onceward::operator::init::cannot(a0, a1) } }
pin! { fn f(a0: &std::path::Path, a1: &std::path::Path) -> Result<onceward::operator::init::Made, onceward::operator::Refusal> { onceward::operator::init::init(a0, a1) } }
pin! { fn f(a0: &std::path::Path, a1: u32) -> Result<(), onceward::operator::Refusal> { onceward::operator::init::make_folder(a0, a1) } }
pin! { fn f(it: &onceward::operator::ledger::Books) { is::<String>(&it.text); } }
pin! { fn f(it: &onceward::operator::ledger::Books) { is::<bool>(&it.agree); } }
pin! { fn f(it: &onceward::operator::ledger::Books) { is::<Vec<(onceward::lifecycle::Status, u32,)>>(&it.messages); } }
pin! { fn f(it: &onceward::operator::ledger::Books) { is::<Vec<onceward::operator::ledger::Finding>>(&it.findings); } }
implements! { onceward::operator::ledger::Books: Clone + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::ledger::Finding) { is::<String>(&it.text); } }
pin! { fn f(it: &onceward::operator::ledger::Finding) { is::<u32>(&it.count); } }
pin! { fn f(it: &onceward::operator::ledger::Finding) { is::<Option<String>>(&it.example); } }
pin! { fn f(it: &onceward::operator::ledger::Finding) { let onceward::operator::ledger::Finding { text: _, count: _, example: _ } = it; } }
implements! { onceward::operator::ledger::Finding: Clone + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(a0: &str) -> Result<onceward::operator::enqueue::NewMessage, onceward::operator::Refusal> { onceward::operator::lines::read(a0) } }
pin! { fn f(it: &onceward::operator::moment::Towards) { use onceward::operator::moment::Towards as Enum; match it { Enum::Past {} => {} Enum::Future {} => {} } } }
implements! { onceward::operator::moment::Towards: Clone + Copy + PartialEq + Send + Sync }
pin! { fn f(a0: &str, a1: &jiff::tz::TimeZone) -> Result<i64, onceward::operator::Refusal> { onceward::operator::moment::future(a0, a1) } }
pin! { fn f(a0: &str, a1: onceward::operator::moment::Towards, a2: &jiff::tz::TimeZone) -> Result<i64, onceward::operator::Refusal> { onceward::operator::moment::moment(a0, a1, a2) } }
pin! { fn f(it: &onceward::operator::named::Found) { use onceward::operator::named::Found as Enum; match it { Enum::Taken { 0: f0 } => { is::<onceward::inbox::Record>(f0); } Enum::InOutbox { 0: f0, 1: f1, 2: f2 } => { is::<onceward::message::Message>(f0); is::<String>(f1); is::<Option<String>>(f2); } Enum::Elsewhere { 0: f0, 1: f1 } => { is::<onceward::inbox::Record>(f0); is::<String>(f1); } } } }
implements! { onceward::operator::named::Found: Send + Sync }
pin! { fn f() { is::<&str>(&onceward::operator::named::MAY_MISS); } }
pin! { fn f<'a>(a0: &'a onceward::operator::Operator) -> Result<onceward::operator::obstacle::Obstacles<'a>, onceward::operator::Refusal> { onceward::operator::obstacle::Obstacles::now(a0) } }
pin! { fn f<'s, 'a>(a0: &'s onceward::operator::obstacle::Obstacles<'a>) -> Option<String> { onceward::operator::obstacle::Obstacles::stopped(a0) } }
pin! { fn f<'s, 'a>(a0: &'s onceward::operator::obstacle::Obstacles<'a>) -> [(&'static str, Option<String>,); 4] { onceward::operator::obstacle::Obstacles::causes(a0) } }
pin! { fn f<'s, 'a>(a0: &'s onceward::operator::obstacle::Obstacles<'a>) -> Vec<String> { onceward::operator::obstacle::Obstacles::stops(a0) } }
pin! { fn f<'s, 'a>(a0: &'s onceward::operator::obstacle::Obstacles<'a>, a1: &str) -> onceward::operator::status::DestinationStatus { onceward::operator::obstacle::Obstacles::of(a0, a1) } }
pin! { fn f<'s, 'a>(a0: &'s onceward::operator::obstacle::Obstacles<'a>) -> Option<(i64, Option<String>,)> { onceward::operator::obstacle::Obstacles::all_paused(a0) } }
pin! { fn f<'s, 'a>(a0: &'s onceward::operator::obstacle::Obstacles<'a>, a1: &str) -> Option<String> { onceward::operator::obstacle::Obstacles::pause(a0, a1) } }
pin! { fn f<'s, 'a>(a0: &'s onceward::operator::obstacle::Obstacles<'a>, a1: &str) -> bool { onceward::operator::obstacle::Obstacles::is_practice(a0, a1) } }
pin! { fn f<'s, 'a>(a0: &'s onceward::operator::obstacle::Obstacles<'a>) -> impl std::iter::Iterator<Item = String> { onceward::operator::obstacle::Obstacles::practice(a0) } }
pin! { fn f<'s, 'a>(a0: &'s onceward::operator::obstacle::Obstacles<'a>) -> impl std::iter::Iterator<Item = String> { onceward::operator::obstacle::Obstacles::without_reports(a0) } }
pin! { fn f<'s, 'a>(a0: &'s onceward::operator::obstacle::Obstacles<'a>, a1: &str) -> bool { onceward::operator::obstacle::Obstacles::lacks_reports(a0, a1) } }
pin! { fn f<'s, 'a>(a0: &'s onceward::operator::obstacle::Obstacles<'a>, a1: i64) -> String { onceward::operator::obstacle::Obstacles::time(a0, a1) } }
implements! { onceward::operator::obstacle::Obstacles<'static>: Send + Sync }
pin! { fn f() { is::<&str>(&onceward::operator::obstacle::PRACTICE); } }
pin! { fn f(it: &onceward::operator::opt_outs::Covers) { is::<String>(&it.destination); } }
pin! { fn f(it: &onceward::operator::opt_outs::Covers) { is::<String>(&it.channel); } }
pin! { fn f(it: &onceward::operator::opt_outs::Covers) { is::<String>(&it.class); } }
pin! { fn f(it: &onceward::operator::opt_outs::Covers) { let onceward::operator::opt_outs::Covers { destination: _, channel: _, class: _ } = it; } }
implements! { onceward::operator::opt_outs::Covers: Clone + Default + Eq + PartialEq + Send + Sync + clap::Args + clap::FromArgMatches + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::opt_outs::Listed) { is::<i64>(&it.id); } }
pin! { fn f(it: &onceward::operator::opt_outs::Listed) { is::<String>(&it.recipient); } }
pin! { fn f(it: &onceward::operator::opt_outs::Listed) { is::<onceward::operator::opt_outs::Covers>(&it.covers); } }
pin! { fn f(it: &onceward::operator::opt_outs::Listed) { is::<Option<String>>(&it.note); } }
pin! { fn f(it: &onceward::operator::opt_outs::Listed) { is::<i64>(&it.at_ms); } }
pin! { fn f(it: &onceward::operator::opt_outs::Listed) { let onceward::operator::opt_outs::Listed { id: _, recipient: _, covers: _, note: _, at_ms: _ } = it; } }
implements! { onceward::operator::opt_outs::Listed: Clone + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::opt_outs::OptOutPage) { is::<String>(&it.text); } }
pin! { fn f(it: &onceward::operator::opt_outs::OptOutPage) { is::<Vec<onceward::operator::opt_outs::Listed>>(&it.opt_outs); } }
pin! { fn f(it: &onceward::operator::opt_outs::OptOutPage) { is::<Option<i64>>(&it.next); } }
implements! { onceward::operator::opt_outs::OptOutPage: Clone + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::opt_outs::OptOutsChanged) { is::<String>(&it.text); } }
pin! { fn f(it: &onceward::operator::opt_outs::OptOutsChanged) { is::<u32>(&it.changed); } }
pin! { fn f(it: &onceward::operator::opt_outs::OptOutsChanged) { is::<u32>(&it.unchanged); } }
pin! { fn f(it: &onceward::operator::opt_outs::OptOutsChanged) { is::<Vec<(usize, String,)>>(&it.bad); } }
implements! { onceward::operator::opt_outs::OptOutsChanged: Clone + Default + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f() { is::<i64>(&onceward::operator::page::BROWSER_MS); } }
pin! { fn f(it: &onceward::operator::page::Link) { is::<String>(&it.url); } }
implements! { onceward::operator::page::Link: Clone + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(a0: &str) -> String { onceward::operator::page::digest_of(a0) } }
pin! { fn f(it: &onceward::operator::queue::Page) { is::<Vec<String>>(&it.remarks); } }
pin! { fn f(it: &onceward::operator::queue::Page) { is::<Vec<onceward::operator::queue::Summary>>(&it.messages); } }
pin! { fn f(it: &onceward::operator::queue::Page) { is::<u32>(&it.recipients); } }
pin! { fn f(it: &onceward::operator::queue::Page) { is::<Vec<String>>(&it.unread); } }
pin! { fn f(it: &onceward::operator::queue::Page) { is::<Option<i64>>(&it.next); } }
implements! { onceward::operator::queue::Page: Clone + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<String>(&it.message_id); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<String>(&it.source); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<String>(&it.dedup_key); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<String>(&it.kind); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<String>(&it.class); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<String>(&it.destination); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<String>(&it.recipient); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<onceward::lifecycle::Status>(&it.status); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<bool>(&it.in_outbox); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<Option<String>>(&it.agent); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<Option<String>>(&it.reason); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<Option<String>>(&it.delivery); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<u32>(&it.attempts); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<i64>(&it.created_at_ms); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<Option<i64>>(&it.due_ms); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<Option<i64>>(&it.asked_at_ms); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<i64>(&it.updated_at_ms); } }
pin! { fn f(a0: &onceward::message::Message, a1: &str) -> onceward::operator::queue::Summary { onceward::operator::queue::Summary::in_outbox(a0, a1) } }
implements! { onceward::operator::queue::Summary: Clone + From<&'static onceward::inbox::Record> + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::show::Choice) { is::<String>(&it.text); } }
pin! { fn f(it: &onceward::operator::show::Choice) { is::<String>(&it.command); } }
pin! { fn f(it: &onceward::operator::show::Choice) { is::<String>(&it.action); } }
pin! { fn f(it: &onceward::operator::show::Choice) { let onceward::operator::show::Choice { text: _, command: _, action: _ } = it; } }
pin! { fn f(a0: &onceward::message::MessageId, a1: &str, a2: &str, a3: &str) -> onceward::operator::show::Choice { onceward::operator::show::Choice::new(a0, a1, a2, a3) } }
pin! { fn f(a0: &onceward::message::MessageId) -> Vec<onceward::operator::show::Choice> { onceward::operator::show::Choice::to_stop(a0) } }
implements! { onceward::operator::show::Choice: Clone + Eq + PartialEq + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::show::Details) { is::<Option<String>>(&it.ordering_key); } }
pin! { fn f(it: &onceward::operator::show::Details) { is::<u8>(&it.priority); } }
pin! { fn f(it: &onceward::operator::show::Details) { is::<i64>(&it.not_before_ms); } }
pin! { fn f(it: &onceward::operator::show::Details) { is::<Option<i64>>(&it.expires_at_ms); } }
pin! { fn f(it: &onceward::operator::show::Details) { is::<Option<i64>>(&it.taken_at_ms); } }
pin! { fn f(it: &onceward::operator::show::Details) { is::<Option<String>>(&it.traceparent); } }
pin! { fn f(it: &onceward::operator::show::Details) { is::<Option<String>>(&it.vendor_code); } }
pin! { fn f(it: &onceward::operator::show::Details) { is::<Option<String>>(&it.vendor_ref); } }
pin! { fn f(it: &onceward::operator::show::Details) { is::<Option<String>>(&it.behind); } }
pin! { fn f(it: &onceward::operator::show::Details) { is::<Vec<String>>(&it.sizes); } }
pin! { fn f(it: &onceward::operator::show::Details) { is::<bool>(&it.wiped); } }
pin! { fn f(it: &onceward::operator::show::Details) { is::<Option<String>>(&it.recipient); } }
pin! { fn f(it: &onceward::operator::show::Details) { is::<Option<String>>(&it.payload); } }
implements! { onceward::operator::show::Details: Clone + Default + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::show::Story) { is::<String>(&it.happened); } }
pin! { fn f(it: &onceward::operator::show::Story) { is::<String>(&it.next); } }
pin! { fn f(it: &onceward::operator::show::Story) { is::<Vec<onceward::operator::show::Choice>>(&it.you_can); } }
pin! { fn f(it: &onceward::operator::show::Story) { is::<onceward::operator::queue::Summary>(&it.message); } }
pin! { fn f(it: &onceward::operator::show::Story) { is::<onceward::operator::show::Details>(&it.details); } }
pin! { fn f(it: &onceward::operator::show::Story) { is::<Vec<onceward::inbox::Attempt>>(&it.attempts); } }
pin! { fn f(it: &onceward::operator::show::Story) { is::<Vec<onceward::inbox::KeptReport>>(&it.reports); } }
pin! { fn f(it: &onceward::operator::show::Story) { is::<Vec<onceward::inbox::AuditEntry>>(&it.audit); } }
implements! { onceward::operator::show::Story: Clone + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f() { is::<[i64; 6]>(&onceward::operator::status::AGES_S); } }
pin! { fn f(it: &onceward::operator::status::DestinationStatus) { is::<String>(&it.name); } }
pin! { fn f(it: &onceward::operator::status::DestinationStatus) { is::<String>(&it.state); } }
pin! { fn f(it: &onceward::operator::status::DestinationStatus) { is::<Option<String>>(&it.reason); } }
pin! { fn f(it: &onceward::operator::status::DestinationStatus) { is::<Option<String>>(&it.text); } }
pin! { fn f(it: &onceward::operator::status::DestinationStatus) { is::<Option<i64>>(&it.since_ms); } }
pin! { fn f(it: &onceward::operator::status::DestinationStatus) { is::<Option<i64>>(&it.until_ms); } }
pin! { fn f(it: &onceward::operator::status::DestinationStatus) { is::<onceward::inbox::Load>(&it.load); } }
pin! { fn f(it: &onceward::operator::status::DestinationStatus) { is::<Vec<(onceward::lifecycle::Status, u32,)>>(&it.today); } }
pin! { fn f(it: &onceward::operator::status::DestinationStatus) { is::<Vec<u32>>(&it.by_age); } }
pin! { fn f<'s>(a0: &'s onceward::operator::status::DestinationStatus) -> bool { onceward::operator::status::DestinationStatus::sends(a0) } }
pin! { fn f<'s>(a0: &'s onceward::operator::status::DestinationStatus) -> bool { onceward::operator::status::DestinationStatus::is_stopped_alone(a0) } }
implements! { onceward::operator::status::DestinationStatus: Clone + Default + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<String>(&it.agent); } }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<String>(&it.text); } }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<Vec<String>>(&it.remarks); } }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<bool>(&it.sends); } }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<Option<i64>>(&it.paused_at_ms); } }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<Option<String>>(&it.paused_note); } }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<Option<(String, String,)>>(&it.fault); } }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<u32>(&it.delivered_today); } }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<u32>(&it.expiring); } }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<Option<i64>>(&it.expires_at_ms); } }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<onceward::inbox::Load>(&it.total); } }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<bool>(&it.more); } }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<Vec<onceward::operator::status::DestinationStatus>>(&it.destinations); } }
pin! { fn f(it: &onceward::operator::status::Overview) { is::<Vec<onceward::operator::status::SourceStatus>>(&it.sources); } }
implements! { onceward::operator::status::Overview: Clone + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(it: &onceward::operator::status::SourceStatus) { is::<String>(&it.name); } }
pin! { fn f(it: &onceward::operator::status::SourceStatus) { is::<String>(&it.path); } }
pin! { fn f(it: &onceward::operator::status::SourceStatus) { is::<String>(&it.state); } }
pin! { fn f(it: &onceward::operator::status::SourceStatus) { is::<Option<String>>(&it.reason); } }
pin! { fn f(it: &onceward::operator::status::SourceStatus) { is::<Option<i64>>(&it.since_ms); } }
pin! { fn f(it: &onceward::operator::status::SourceStatus) { is::<Option<u32>>(&it.waiting); } }
pin! { fn f(it: &onceward::operator::status::SourceStatus) { is::<Option<i64>>(&it.oldest_ms); } }
pin! { fn f(it: &onceward::operator::status::SourceStatus) { is::<u32>(&it.later); } }
pin! { fn f(it: &onceward::operator::status::SourceStatus) { is::<Option<i64>>(&it.next_ms); } }
pin! { fn f(it: &onceward::operator::status::SourceStatus) { is::<Vec<onceward::outbox::postgres::people::SharingAgent>>(&it.agents); } }
implements! { onceward::operator::status::SourceStatus: Clone + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(a0: &onceward::operator::Operator, a1: &rusqlite::Connection) -> Result<Vec<onceward::operator::status::SourceStatus>, onceward::operator::Refusal> { onceward::operator::status::files(a0, a1) } }
pin! { fn f<'a>(it: &onceward::operator::story::Telling<'a>) { is::<&'a onceward::operator::Operator>(&it.operator); } }
pin! { fn f<'a>(it: &onceward::operator::story::Telling<'a>) { is::<&'a onceward::operator::obstacle::Obstacles<'a>>(&it.obstacles); } }
pin! { fn f<'a>(it: &onceward::operator::story::Telling<'a>) { is::<&'a rusqlite::Connection>(&it.reader); } }
pin! { fn f<'a>(it: &onceward::operator::story::Telling<'a>) { is::<&'a onceward::inbox::Record>(&it.record); } }
pin! { fn f<'a>(it: &onceward::operator::story::Telling<'a>) { let onceward::operator::story::Telling { operator: _, obstacles: _, reader: _, record: _ } = it; } }
pin! { fn f<'s>(a0: &'s onceward::operator::story::Telling<'_>) -> Result<(String, String,), onceward::operator::Refusal> { onceward::operator::story::Telling::sentences(a0) } }
pin! { fn f<'s>(a0: &'s onceward::operator::story::Telling<'_>) -> Vec<onceward::operator::show::Choice> { onceward::operator::story::Telling::choices(a0) } }
pin! { fn f(a0: &std::os::unix::net::UnixStream, a1: Option<&str>) -> String { onceward::operator::who::peer(a0, a1) } }
pin! { fn f() -> String { onceward::operator::who::this_user() } }
pin! { fn f<T: std::string::ToString>(a0: &[T]) -> String { onceward::operator::words::any_of(a0) } }
pin! { fn f(a0: u32, a1: &str, a2: &str) -> String { onceward::operator::words::count(a0, a1, a2) } }
pin! { fn f(a0: &str) -> &str { onceward::operator::words::host(a0) } }
pin! { fn f(a0: &str) -> String { onceward::operator::words::masked(a0) } }
pin! { fn f(a0: Option<&str>) -> bool { onceward::operator::words::may_be_sent(a0) } }
pin! { fn f(a0: &str) -> String { onceward::operator::words::outbox(a0) } }
pin! { fn f(a0: &str) -> &str { onceward::operator::words::reason(a0) } }
pin! { fn f(a0: &str) -> String { onceward::operator::words::sentence(a0) } }
pin! { fn f(a0: i64) -> String { onceward::operator::words::span(a0) } }
pin! { fn f(a0: i64, a1: i64, a2: &jiff::tz::TimeZone) -> String { onceward::operator::words::time(a0, a1, a2) } }
pin! { fn f(it: &onceward::outbox::Compared) { is::<Vec<i64>>(&it.lost); } }
pin! { fn f(it: &onceward::outbox::Compared) { is::<Vec<i64>>(&it.doubtful); } }
pin! { fn f(it: &onceward::outbox::Compared) { is::<bool>(&it.may_send); } }
pin! { fn f(it: &onceward::outbox::Compared) { let onceward::outbox::Compared { lost: _, doubtful: _, may_send: _ } = it; } }
implements! { onceward::outbox::Compared: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::outbox::Look) { is::<i64>(&it.last_change); } }
pin! { fn f(it: &onceward::outbox::Look) { is::<u32>(&it.waiting); } }
pin! { fn f(it: &onceward::outbox::Look) { is::<Option<onceward::outbox::Permission>>(&it.permission); } }
pin! { fn f(it: &onceward::outbox::Look) { let onceward::outbox::Look { last_change: _, waiting: _, permission: _ } = it; } }
implements! { onceward::outbox::Look: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f() { is::<&str>(&onceward::outbox::OWN); } }
implement! { onceward::outbox::Outbox { fn look(self: &mut Self) -> Result<onceward::outbox::Look, onceward::db::DbError> { any() } fn exchange(self: &mut Self, _: &[onceward::outbox::Taken], _: &[onceward::inbox::StatusChange], _: &onceward::outbox::Wanted<'_>) -> Result<Vec<onceward::outbox::Row>, onceward::db::DbError> { any() } fn delete_old(self: &mut Self, _: i64) -> Result<bool, onceward::db::DbError> { any() } fn wait(self: &mut Self, _: std::time::Duration) { any() } } }
implement! { onceward::outbox::Outbox { fn look(self: &mut Self) -> Result<onceward::outbox::Look, onceward::db::DbError> { any() } fn exchange(self: &mut Self, _: &[onceward::outbox::Taken], _: &[onceward::inbox::StatusChange], _: &onceward::outbox::Wanted<'_>) -> Result<Vec<onceward::outbox::Row>, onceward::db::DbError> { any() } fn compare(self: &mut Self, _: &[String], _: &[onceward::inbox::Record], _: i64, _: bool) -> Result<Option<onceward::outbox::Compared>, onceward::db::DbError> { any() } fn delete_old(self: &mut Self, _: i64) -> Result<bool, onceward::db::DbError> { any() } fn wait(self: &mut Self, _: std::time::Duration) { any() } } }
pin! { fn f(it: &onceward::outbox::Permission) { is::<Option<std::time::Instant>>(&it.until); } }
pin! { fn f(it: &onceward::outbox::Permission) { is::<u32>(&it.agents); } }
pin! { fn f(it: &onceward::outbox::Permission) { is::<Option<String>>(&it.held); } }
pin! { fn f(it: &onceward::outbox::Permission) { is::<bool>(&it.is_new); } }
pin! { fn f(it: &onceward::outbox::Permission) { is::<Option<String>>(&it.notice); } }
pin! { fn f(it: &onceward::outbox::Permission) { let onceward::outbox::Permission { until: _, agents: _, held: _, is_new: _, notice: _ } = it; } }
implements! { onceward::outbox::Permission: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::outbox::Place) { use onceward::outbox::Place as Enum; match it { Enum::Outbox { 0: f0 } => { is::<i64>(f0); } Enum::Conflict { 0: f0 } => { is::<i64>(f0); } } } }
pin! { fn f(a0: onceward::outbox::Place) -> i64 { onceward::outbox::Place::id(a0) } }
implements! { onceward::outbox::Place: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::outbox::Row) { is::<onceward::outbox::Place>(&it.place); } }
pin! { fn f(it: &onceward::outbox::Row) { is::<onceward::message::Message>(&it.message); } }
pin! { fn f(it: &onceward::outbox::Row) { is::<Option<onceward::inbox::InitialStatus>>(&it.initial); } }
implements! { onceward::outbox::Row: Clone + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::outbox::Source) { is::<String>(&it.name); } }
pin! { fn f(it: &onceward::outbox::Source) { is::<std::path::PathBuf>(&it.path); } }
pin! { fn f(it: &onceward::outbox::Source) { let onceward::outbox::Source { name: _, path: _ } = it; } }
implements! { onceward::outbox::Source: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::outbox::Taken) { is::<onceward::outbox::Place>(&it.place); } }
pin! { fn f(it: &onceward::outbox::Taken) { is::<onceward::message::MessageId>(&it.message_id); } }
pin! { fn f(it: &onceward::outbox::Taken) { let onceward::outbox::Taken { place: _, message_id: _ } = it; } }
implements! { onceward::outbox::Taken: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f<'a>(it: &onceward::outbox::Wanted<'a>) { is::<u32>(&it.most); } }
pin! { fn f<'a>(it: &onceward::outbox::Wanted<'a>) { is::<&'a [String]>(&it.busy); } }
pin! { fn f<'a>(it: &onceward::outbox::Wanted<'a>) { is::<&'a [onceward::config::Route]>(&it.routes); } }
pin! { fn f<'a>(it: &onceward::outbox::Wanted<'a>) { is::<bool>(&it.advertising); } }
pin! { fn f<'a>(it: &onceward::outbox::Wanted<'a>) { let onceward::outbox::Wanted { most: _, busy: _, routes: _, advertising: _ } = it; } }
implements! { onceward::outbox::Wanted<'static>: Clone + Default + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &str) -> bool { onceward::outbox::is_shared(a0) } }
pin! { fn f(a0: &std::path::Path) -> onceward::outbox::opt_outs::OptOutList { onceward::outbox::opt_outs::OptOutList::new(a0) } }
pin! { fn f<'s>(a0: &'s onceward::outbox::opt_outs::OptOutList) -> Result<(), onceward::db::DbError> { onceward::outbox::opt_outs::OptOutList::check_place(a0) } }
pin! { fn f<'s>(a0: &'s onceward::outbox::opt_outs::OptOutList) -> std::sync::Arc<onceward::policy::consent::OptOuts> { onceward::outbox::opt_outs::OptOutList::last_known(a0) } }
pin! { fn f<'s>(a0: &'s onceward::outbox::opt_outs::OptOutList) -> Result<std::sync::Arc<onceward::policy::consent::OptOuts>, onceward::db::DbError> { onceward::outbox::opt_outs::OptOutList::current(a0) } }
implements! { onceward::outbox::opt_outs::OptOutList: Send + Sync + std::fmt::Debug }
pin! { fn f(a0: onceward::outbox::postgres::Server, a1: String, a2: std::path::PathBuf, a3: onceward::outbox::waker::Waker, a4: std::time::Duration) -> onceward::outbox::postgres::PostgresOutbox { onceward::outbox::postgres::PostgresOutbox::new(a0, a1, a2, a3, a4) } }
implements! { onceward::outbox::postgres::PostgresOutbox: Send + Sync + onceward::outbox::Outbox }
pin! { fn f<'s>(a0: &'s mut onceward::outbox::postgres::Server) -> Result<String, onceward::db::DbError> { onceward::outbox::postgres::Server::id(a0) } }
pin! { fn f<'s>(a0: &'s mut onceward::outbox::postgres::Server, a1: &[String]) -> Result<Vec<Option<String>>, onceward::db::DbError> { onceward::outbox::postgres::Server::insert(a0, a1) } }
pin! { fn f<'s>(a0: &'s mut onceward::outbox::postgres::Server, a1: &[&str], a2: &onceward::operator::opt_outs::Covers, a3: Option<&str>, a4: bool) -> Result<i64, onceward::db::DbError> { onceward::outbox::postgres::Server::tell_opt_outs(a0, a1, a2, a3, a4) } }
pin! { fn f<'s>(a0: &'s mut onceward::outbox::postgres::Server, a1: u32) -> Result<onceward::inbox::Load, onceward::db::DbError> { onceward::outbox::postgres::Server::waiting(a0, a1) } }
pin! { fn f<'s>(a0: &'s mut onceward::outbox::postgres::Server, a1: &str, a2: &str) -> Result<Option<onceward::outbox::postgres::people::SharedRow>, onceward::db::DbError> { onceward::outbox::postgres::Server::find(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s mut onceward::outbox::postgres::Server, a1: &[String], a2: &str) -> Result<Vec<onceward::outbox::postgres::people::SharedRow>, onceward::db::DbError> { onceward::outbox::postgres::Server::free(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s mut onceward::outbox::postgres::Server, a1: &onceward::inbox::Filter, a2: &[onceward::config::Route], a3: &str, a4: u32, a5: onceward::outbox::postgres::people::Among) -> Result<Vec<onceward::outbox::postgres::people::SharedRow>, onceward::db::DbError> { onceward::outbox::postgres::Server::search(a0, a1, a2, a3, a4, a5) } }
pin! { fn f<'s>(a0: &'s mut onceward::outbox::postgres::Server, a1: &[String], a2: &str, a3: &str) -> Result<Vec<String>, onceward::db::DbError> { onceward::outbox::postgres::Server::fetch(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s mut onceward::outbox::postgres::Server, a1: &str, a2: i64, a3: u32) -> Result<onceward::outbox::sqlite::waiting::OutboxPage, onceward::db::DbError> { onceward::outbox::postgres::Server::page(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s mut onceward::outbox::postgres::Server, a1: &str) -> Result<Vec<onceward::outbox::postgres::people::SharingAgent>, onceward::db::DbError> { onceward::outbox::postgres::Server::agents(a0, a1) } }
pin! { fn f<'s>(a0: &'s mut onceward::outbox::postgres::Server, a1: &String, a2: &String, a3: &str, a4: std::time::Duration) -> Result<onceward::outbox::postgres::people::Reassigned, onceward::db::DbError> { onceward::outbox::postgres::Server::reassign(a0, a1, a2, a3, a4) } }
pin! { fn f<'s>(a0: &'s mut onceward::outbox::postgres::Server) -> Result<Vec<&'static str>, onceward::db::DbError> { onceward::outbox::postgres::Server::check(a0) } }
pin! { fn f(a0: &onceward::config::SourceSettings) -> onceward::outbox::postgres::Server { onceward::outbox::postgres::Server::new(a0) } }
pin! { fn f(a0: onceward::outbox::postgres::Server, a1: std::time::Duration) -> onceward::outbox::postgres::Server { onceward::outbox::postgres::Server::with_patience(a0, a1) } }
implements! { onceward::outbox::postgres::Server: Send + Sync }
pin! { fn f(a0: &str, a1: &str) -> String { onceward::outbox::postgres::name_there(a0, a1) } }
pin! { fn f(it: &onceward::outbox::postgres::people::Among) { use onceward::outbox::postgres::people::Among as Enum; match it { Enum::All {} => {} Enum::Waiting {} => {} Enum::WaitingInLine {} => {} } } }
implements! { onceward::outbox::postgres::people::Among: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f() { is::<&str>(&onceward::outbox::postgres::people::REASSIGNED); } }
pin! { fn f(it: &onceward::outbox::postgres::people::Reassigned) { use onceward::outbox::postgres::people::Reassigned as Enum; match it { Enum::Done { doubtful: f0, held: f1, free: f2 } => { is::<u64>(f0); is::<u64>(f1); is::<u64>(f2); } Enum::TooEarly { 0: f0, 1: f1 } => { is::<i64>(f0); is::<i64>(f1); } } } }
implements! { onceward::outbox::postgres::people::Reassigned: Send + Sync }
pin! { fn f(it: &onceward::outbox::postgres::people::SharedRow) { is::<onceward::inbox::Record>(&it.record); } }
pin! { fn f(it: &onceward::outbox::postgres::people::SharedRow) { is::<Option<String>>(&it.agent); } }
implements! { onceward::outbox::postgres::people::SharedRow: Clone + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::outbox::postgres::people::SharingAgent) { is::<String>(&it.id); } }
pin! { fn f(it: &onceward::outbox::postgres::people::SharingAgent) { is::<bool>(&it.is_this); } }
pin! { fn f(it: &onceward::outbox::postgres::people::SharingAgent) { is::<String>(&it.version); } }
pin! { fn f(it: &onceward::outbox::postgres::people::SharingAgent) { is::<Option<i64>>(&it.seen_at_ms); } }
pin! { fn f(it: &onceward::outbox::postgres::people::SharingAgent) { is::<i64>(&it.holds); } }
pin! { fn f(it: &onceward::outbox::postgres::people::SharingAgent) { is::<Option<i64>>(&it.since_ms); } }
implements! { onceward::outbox::postgres::people::SharingAgent: Clone + Send + Sync + serde::de::DeserializeOwned + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f(a0: onceward::outbox::Source, a1: &str, a2: onceward::outbox::waker::Waker) -> onceward::outbox::sqlite::SqliteOutbox { onceward::outbox::sqlite::SqliteOutbox::new(a0, a1, a2) } }
implements! { onceward::outbox::sqlite::SqliteOutbox: Send + onceward::outbox::Outbox }
pin! { fn f() { is::<&str>(&onceward::outbox::sqlite::adopt::MAY_BE_SENT); } }
pin! { fn f(a0: &std::path::Path, a1: i64, a2: u32) -> Result<Vec<(onceward::outbox::Row, onceward::inbox::InitialStatus,)>, onceward::db::DbError> { onceward::outbox::sqlite::adopt::rows_after(a0, a1, a2) } }
pin! { fn f(a0: &onceward::outbox::Source) -> Result<Option<String>, onceward::db::DbError> { onceward::outbox::sqlite::adopt::served_by(a0) } }
pin! { fn f(a0: &onceward::outbox::Source, a1: &str) -> Result<(), onceward::db::DbError> { onceward::outbox::sqlite::adopt::take(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &str, a2: &str) -> rusqlite::Result<()> { onceward::outbox::sqlite::bind(a0, a1, a2) } }
pin! { fn f(a0: &std::path::Path, a1: &str, a2: &str) -> Result<String, onceward::db::DbError> { onceward::outbox::sqlite::install(a0, a1, a2) } }
pin! { fn f(a0: &std::path::Path) -> std::path::PathBuf { onceward::outbox::sqlite::own_path(a0) } }
pin! { fn f(a0: &rusqlite::Connection) -> rusqlite::Result<()> { onceward::outbox::sqlite::prove(a0) } }
pin! { fn f(it: &onceward::outbox::sqlite::put::Inserted) { use onceward::outbox::sqlite::put::Inserted as Enum; match it { Enum::New { 0: f0 } => { is::<String>(f0); } Enum::Same { 0: f0 } => { is::<String>(f0); } Enum::OtherContent { 0: f0 } => { is::<String>(f0); } Enum::Refused { 0: f0 } => { is::<String>(f0); } } } }
implements! { onceward::outbox::sqlite::put::Inserted: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &mut rusqlite::Connection, a1: &[onceward::message::Message]) -> rusqlite::Result<Vec<onceward::outbox::sqlite::put::Inserted>> { onceward::outbox::sqlite::put::put(a0, a1) } }
pin! { fn f(it: &onceward::outbox::sqlite::waiting::OutboxPage) { is::<i64>(&it.last_change); } }
pin! { fn f(it: &onceward::outbox::sqlite::waiting::OutboxPage) { is::<Vec<(i64, String, String, String,)>>(&it.rows); } }
implements! { onceward::outbox::sqlite::waiting::OutboxPage: Send + Sync }
pin! { fn f(a0: &std::path::Path, a1: impl std::ops::Fn(&str) -> rusqlite::Result<bool>) -> Result<(u32, Option<i64>,), onceward::db::DbError> { onceward::outbox::sqlite::waiting::count(a0, a1) } }
pin! { fn f(a0: &std::path::Path, a1: &onceward::inbox::Filter, a2: u32) -> Result<Vec<onceward::outbox::Row>, onceward::db::DbError> { onceward::outbox::sqlite::waiting::list(a0, a1, a2) } }
pin! { fn f(a0: &std::path::Path, a1: &str) -> Result<Option<onceward::outbox::Row>, onceward::db::DbError> { onceward::outbox::sqlite::waiting::named(a0, a1) } }
pin! { fn f(a0: &std::path::Path, a1: i64, a2: u32) -> Result<onceward::outbox::sqlite::waiting::OutboxPage, onceward::db::DbError> { onceward::outbox::sqlite::waiting::page(a0, a1, a2) } }
pin! { fn f(a0: &mut rusqlite::Connection, a1: &[&str], a2: &onceward::operator::opt_outs::Covers, a3: Option<&str>, a4: i64) -> rusqlite::Result<usize> { onceward::outbox::suppress::add(a0, a1, a2, a3, a4) } }
pin! { fn f(a0: &rusqlite::Connection, a1: &mut rusqlite::Connection) -> rusqlite::Result<usize> { onceward::outbox::suppress::copy(a0, a1) } }
pin! { fn f(a0: &rusqlite::Connection) -> rusqlite::Result<u32> { onceward::outbox::suppress::count(a0) } }
pin! { fn f(a0: &rusqlite::Connection, a1: Option<&str>, a2: i64, a3: u32) -> rusqlite::Result<Vec<onceward::operator::opt_outs::Listed>> { onceward::outbox::suppress::list(a0, a1, a2, a3) } }
pin! { fn f(a0: &mut rusqlite::Connection, a1: &[&str], a2: &onceward::operator::opt_outs::Covers, a3: i64) -> rusqlite::Result<usize> { onceward::outbox::suppress::remove(a0, a1, a2, a3) } }
pin! { fn f() -> std::io::Result<onceward::outbox::waker::Waker> { onceward::outbox::waker::Waker::new() } }
pin! { fn f<'s>(a0: &'s onceward::outbox::waker::Waker) { onceward::outbox::waker::Waker::wake(a0) } }
pin! { fn f<'s>(a0: &'s onceward::outbox::waker::Waker) -> bool { onceward::outbox::waker::Waker::was_woken(a0) } }
pin! { fn f<'s>(a0: &'s onceward::outbox::waker::Waker) { onceward::outbox::waker::Waker::reset(a0) } }
pin! { fn f<'s>(a0: &'s onceward::outbox::waker::Waker) { onceward::outbox::waker::Waker::stop(a0) } }
pin! { fn f<'s>(a0: &'s onceward::outbox::waker::Waker) -> bool { onceward::outbox::waker::Waker::is_stopped(a0) } }
pin! { fn f<'s>(a0: &'s onceward::outbox::waker::Waker) -> &'s std::os::fd::OwnedFd { onceward::outbox::waker::Waker::fd(a0) } }
implements! { onceward::outbox::waker::Waker: Clone + Send + Sync + std::fmt::Debug }
pin! { fn f<'s>(a0: &'s onceward::outbox::waker::Wakers) -> std::io::Result<onceward::outbox::waker::Waker> { onceward::outbox::waker::Wakers::add(a0) } }
pin! { fn f<'s>(a0: &'s onceward::outbox::waker::Wakers) { onceward::outbox::waker::Wakers::wake_all(a0) } }
implements! { onceward::outbox::waker::Wakers: Clone + Default + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &onceward::config::Settings) -> onceward::policy::Policy { onceward::policy::Policy::new(a0) } }
pin! { fn f<'s>(a0: &'s onceward::policy::Policy, a1: i64) -> String { onceward::policy::Policy::day(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::policy::Policy, a1: onceward::clock::Now) -> bool { onceward::policy::Policy::advertises(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::policy::Policy, a1: &onceward::message::Message, a2: onceward::policy::Stage, a3: onceward::clock::Now) -> onceward::policy::Verdict { onceward::policy::Policy::judge(a0, a1, a2, a3) } }
implements! { onceward::policy::Policy: Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::policy::Stage) { use onceward::policy::Stage as Enum; match it { Enum::TakeOver {} => {} Enum::Claim {} => {} Enum::Request {} => {} } } }
implements! { onceward::policy::Stage: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::policy::Verdict) { use onceward::policy::Verdict as Enum; match it { Enum::Go { 0: f0 } => { is::<Option<i64>>(f0); } Enum::Wait { until_ms: f0, reason: f1 } => { is::<i64>(f0); is::<String>(f1); } Enum::Skip { 0: f0 } => { is::<String>(f0); } Enum::Expire { 0: f0 } => { is::<String>(f0); } } } }
implements! { onceward::policy::Verdict: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: std::sync::Arc<onceward::policy::consent::OptOuts>) -> onceward::policy::consent::OptOuts { onceward::policy::consent::OptOuts::beyond(a0) } }
pin! { fn f<'s>(a0: &'s mut onceward::policy::consent::OptOuts, a1: &str, a2: onceward::operator::opt_outs::Covers) { onceward::policy::consent::OptOuts::add(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::policy::consent::OptOuts, a1: &onceward::message::Message) -> Option<String> { onceward::policy::consent::OptOuts::judge(a0, a1) } }
implements! { onceward::policy::consent::OptOuts: Default + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &str, a1: &[String]) -> onceward::policy::environment::Environment { onceward::policy::environment::Environment::new(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::policy::environment::Environment, a1: &str) -> bool { onceward::policy::environment::Environment::allows(a0, a1) } }
implements! { onceward::policy::environment::Environment: Clone + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &str) -> std::borrow::Cow<'_, str> { onceward::policy::fingerprint::canonical(a0) } }
pin! { fn f(a0: &onceward::message::Message) -> String { onceward::policy::fingerprint::of(a0) } }
pin! { fn f(a0: &str, a1: &str, a2: &str) -> String { onceward::policy::fingerprint::of_parts(a0, a1, a2) } }
pin! { fn f<'p>(a0: &str, a1: &'p str) -> Option<&'p str> { onceward::policy::fingerprint::of_wiped(a0, a1) } }
pin! { fn f(a0: &str, a1: &str) -> bool { onceward::policy::fingerprint::tells_apart(a0, a1) } }
pin! { fn f(a0: Option<&str>) -> Option<&str> { onceward::policy::number::abroad(a0) } }
pin! { fn f(a0: &str) -> String { onceward::policy::number::canonical(a0) } }
pin! { fn f(a0: &str) -> Result<(), String> { onceward::policy::number::check(a0) } }
pin! { fn f(a0: &str) -> Option<String> { onceward::policy::number::country(a0) } }
pin! { fn f(a0: &str, a1: Option<&str>) -> Vec<String> { onceward::policy::number::forms(a0, a1) } }
pin! { fn f(a0: &str, a1: Option<&str>) -> String { onceward::policy::number::in_country(a0, a1) } }
pin! { fn f(a0: &str, a1: Option<&str>) -> Result<String, String> { onceward::policy::number::recipient(a0, a1) } }
pin! { fn f(a0: &str) -> Result<String, String> { onceward::policy::number::sender(a0) } }
pin! { fn f(a0: &str, a1: Option<&str>) -> Result<String, String> { onceward::policy::number::stored(a0, a1) } }
pin! { fn f(a0: &onceward::config::RetrySettings, a1: u32) -> Option<std::time::Duration> { onceward::policy::retry::pause(a0, a1) } }
pin! { fn f<'a>(a0: &'a [onceward::config::Route], a1: &str) -> Option<&'a str> { onceward::policy::route::destination(a0, a1) } }
pin! { fn f(it: &onceward::policy::window::Hours) { use onceward::policy::window::Hours as Enum; match it { Enum::Open { 0: f0 } => { is::<i64>(f0); } Enum::Opens { 0: f0 } => { is::<i64>(f0); } Enum::Over {} => {} } } }
implements! { onceward::policy::window::Hours: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: jiff::tz::TimeZone, a1: onceward::config::WindowSettings) -> onceward::policy::window::Window { onceward::policy::window::Window::new(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::policy::window::Window, a1: i64, a2: onceward::policy::Stage, a3: i64) -> onceward::policy::window::Hours { onceward::policy::window::Window::judge(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s onceward::policy::window::Window) -> String { onceward::policy::window::Window::describe(a0) } }
implements! { onceward::policy::window::Window: Clone + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::relay::Intake) { is::<Vec<onceward::config::Route>>(&it.routes); } }
pin! { fn f(it: &onceward::relay::Intake) { is::<Vec<(String, std::sync::Arc<(dyn onceward::vendor::Vendor)>,)>>(&it.vendors); } }
pin! { fn f(it: &onceward::relay::Intake) { is::<std::sync::Arc<onceward::policy::Policy>>(&it.policy); } }
pin! { fn f(it: &onceward::relay::Intake) { is::<std::sync::Arc<onceward::outbox::opt_outs::OptOutList>>(&it.opt_outs); } }
implements! { onceward::relay::Intake: Send + Sync }
pin! { fn f(a0: onceward::outbox::Source, a1: Box<(dyn onceward::outbox::Outbox)>, a2: onceward::outbox::waker::Waker, a3: rusqlite::Connection, a4: std::sync::Arc<onceward::relay::RelayContext>) -> onceward::relay::Relay { onceward::relay::Relay::new(a0, a1, a2, a3, a4) } }
pin! { fn f(a0: onceward::relay::Relay) { onceward::relay::Relay::run(a0) } }
pin! { fn f<'s>(a0: &'s mut onceward::relay::Relay, a1: bool) -> Result<Option<std::time::Duration>, String> { onceward::relay::Relay::round(a0, a1) } }
implements! { onceward::relay::Relay: Send }
pin! { fn f(it: &onceward::relay::RelayContext) { is::<onceward::relay::Intake>(&it.intake); } }
pin! { fn f(it: &onceward::relay::RelayContext) { is::<onceward::dispatcher::ToDispatcher>(&it.dispatcher); } }
pin! { fn f(it: &onceward::relay::RelayContext) { is::<std::path::PathBuf>(&it.state_dir); } }
pin! { fn f(it: &onceward::relay::RelayContext) { is::<std::time::Duration>(&it.wiped_after); } }
pin! { fn f(it: &onceward::relay::RelayContext) { is::<std::time::Duration>(&it.poll); } }
pin! { fn f(it: &onceward::relay::RelayContext) { is::<Vec<(String, u32,)>>(&it.enough); } }
pin! { fn f(it: &onceward::relay::RelayContext) { let onceward::relay::RelayContext { intake: _, dispatcher: _, state_dir: _, wiped_after: _, poll: _, enough: _ } = it; } }
implements! { onceward::relay::RelayContext: Send + Sync }
pin! { fn f(it: &onceward::reports::Delivery) { use onceward::reports::Delivery as Enum; match it { Enum::Delivered {} => {} Enum::Undelivered {} => {} } } }
pin! { fn f(a0: onceward::reports::Delivery) -> &'static str { onceward::reports::Delivery::as_str(a0) } }
pin! { fn f(a0: onceward::reports::Delivery, a1: onceward::lifecycle::Status) -> Option<onceward::lifecycle::Status> { onceward::reports::Delivery::settles(a0, a1) } }
implements! { onceward::reports::Delivery: Clone + Copy + Eq + PartialEq + Send + Sync + rusqlite::types::FromSql + rusqlite::types::ToSql + std::fmt::Debug }
pin! { fn f(it: &onceward::reports::LookedUp) { is::<onceward::lifecycle::Status>(&it.status); } }
pin! { fn f(it: &onceward::reports::LookedUp) { is::<String>(&it.code); } }
pin! { fn f(it: &onceward::reports::LookedUp) { is::<Option<String>>(&it.vendor_ref); } }
pin! { fn f(it: &onceward::reports::LookedUp) { let onceward::reports::LookedUp { status: _, code: _, vendor_ref: _ } = it; } }
implements! { onceward::reports::LookedUp: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::reports::Report) { is::<String>(&it.item); } }
pin! { fn f(it: &onceward::reports::Report) { is::<onceward::message::MessageId>(&it.message_id); } }
pin! { fn f(it: &onceward::reports::Report) { is::<Option<onceward::reports::Delivery>>(&it.delivery); } }
pin! { fn f(it: &onceward::reports::Report) { is::<Option<String>>(&it.code); } }
pin! { fn f(it: &onceward::reports::Report) { is::<String>(&it.text); } }
pin! { fn f(it: &onceward::reports::Report) { let onceward::reports::Report { item: _, message_id: _, delivery: _, code: _, text: _ } = it; } }
implements! { onceward::reports::Report: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
implements! { onceward::user::NotPossible: From<rustix::io::Errno> + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
pin! { fn f(a0: &std::path::Path) -> Result<(), onceward::user::NotPossible> { onceward::user::become_owner_of(a0) } }
pin! { fn f() -> bool { onceward::user::is_root() } }
pin! { fn f() -> Option<(u32, u32,)> { onceward::user::service() } }
pin! { fn f(it: &onceward::vendor::Fetched) { is::<Vec<onceward::reports::Report>>(&it.reports); } }
pin! { fn f(it: &onceward::vendor::Fetched) { is::<Vec<String>>(&it.receipts); } }
pin! { fn f(it: &onceward::vendor::Fetched) { is::<bool>(&it.more); } }
pin! { fn f(it: &onceward::vendor::Fetched) { let onceward::vendor::Fetched { reports: _, receipts: _, more: _ } = it; } }
implements! { onceward::vendor::Fetched: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::vendor::NoReports) { is::<String>(&it.reason); } }
pin! { fn f(it: &onceward::vendor::NoReports) { is::<Option<std::time::Duration>>(&it.wait); } }
pin! { fn f(it: &onceward::vendor::NoReports) { let onceward::vendor::NoReports { reason: _, wait: _ } = it; } }
implements! { onceward::vendor::NoReports: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::vendor::Prepared) { is::<Vec<u8>>(&it.body); } }
pin! { fn f(it: &onceward::vendor::Prepared) { is::<Vec<(String, String,)>>(&it.headers); } }
pin! { fn f(it: &onceward::vendor::Prepared) { is::<Option<std::time::Instant>>(&it.begin_before); } }
pin! { fn f(it: &onceward::vendor::Prepared) { let onceward::vendor::Prepared { body: _, headers: _, begin_before: _ } = it; } }
implements! { onceward::vendor::Prepared: Send + Sync }
implement! { onceward::vendor::ReportSource { fn account(self: &Self) -> String { any() } fn fetch(self: &Self) -> Result<onceward::vendor::Fetched, onceward::vendor::NoReports> { any() } fn confirm(self: &Self, _: &[String]) -> Result<(), onceward::vendor::NoReports> { any() } } }
pin! { fn f(it: &onceward::vendor::Unfit) { is::<String>(&it.reason); } }
pin! { fn f(it: &onceward::vendor::Unfit) { let onceward::vendor::Unfit { reason: _ } = it; } }
pin! { fn f(a0: impl Into<String>) -> onceward::vendor::Unfit { onceward::vendor::Unfit::new(a0) } }
implements! { onceward::vendor::Unfit: Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
implement! { onceward::vendor::Vendor { fn prepare(self: &Self, _: &onceward::message::Message) -> Result<onceward::vendor::Prepared, onceward::vendor::Unfit> { any() } fn send(self: &Self, _: &onceward::message::Sending, _: &onceward::message::Message, _: &onceward::vendor::Prepared) -> onceward::message::Reply { any() } fn probe(self: &Self) -> Result<String, String> { any() } } }
implement! { onceward::vendor::Vendor { fn prepare(self: &Self, _: &onceward::message::Message) -> Result<onceward::vendor::Prepared, onceward::vendor::Unfit> { any() } fn ready(self: &Self) -> Result<(), Box<onceward::message::Reply>> { any() } fn is_ready(self: &Self) -> bool { any() } fn send(self: &Self, _: &onceward::message::Sending, _: &onceward::message::Message, _: &onceward::vendor::Prepared) -> onceward::message::Reply { any() } fn deduplicates(self: &Self) -> bool { any() } fn report_source(self: &Self) -> Option<&(dyn onceward::vendor::ReportSource)> { any() } fn look_up(self: &Self, _: &onceward::message::MessageId) -> Option<onceward::reports::LookedUp> { any() } fn probe(self: &Self) -> Result<String, String> { any() } } }
pin! { fn f(a0: &onceward::config::DestinationSettings, a1: &onceward::config::BizPpurioSettings, a2: &onceward::vendor::client::ClientSettings) -> Result<onceward::vendor::bizppurio::BizPpurio, String> { onceward::vendor::bizppurio::BizPpurio::new(a0, a1, a2) } }
implements! { onceward::vendor::bizppurio::BizPpurio: Send + Sync + onceward::vendor::ReportSource + onceward::vendor::Vendor }
pin! { fn f(it: &onceward::vendor::bizppurio::Sized) { is::<String>(&it.what); } }
pin! { fn f(it: &onceward::vendor::bizppurio::Sized) { is::<usize>(&it.measured); } }
pin! { fn f(it: &onceward::vendor::bizppurio::Sized) { is::<&'static str>(&it.unit); } }
pin! { fn f(it: &onceward::vendor::bizppurio::Sized) { is::<usize>(&it.allowed); } }
pin! { fn f(it: &onceward::vendor::bizppurio::Sized) { is::<usize>(&it.outside_ksx1001); } }
pin! { fn f(it: &onceward::vendor::bizppurio::Sized) { let onceward::vendor::bizppurio::Sized { what: _, measured: _, unit: _, allowed: _, outside_ksx1001: _ } = it; } }
implements! { onceward::vendor::bizppurio::Sized: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display }
pin! { fn f(a0: &onceward::config::BizPpurioSettings, a1: &onceward::message::Message) -> Result<(), onceward::vendor::Unfit> { onceward::vendor::bizppurio::check(a0, a1) } }
pin! { fn f() { is::<&[onceward::vendor::bizppurio::codes::Code]>(&onceward::vendor::bizppurio::codes::CODES); } }
pin! { fn f(it: &onceward::vendor::bizppurio::codes::Class) { use onceward::vendor::bizppurio::codes::Class as Enum; match it { Enum::Accepted {} => {} Enum::Rejected {} => {} Enum::TokenInvalid {} => {} Enum::Denied {} => {} Enum::Throttled {} => {} Enum::Unknown {} => {} } } }
implements! { onceward::vendor::bizppurio::codes::Class: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::vendor::bizppurio::codes::Code) { is::<u16>(&it.code); } }
pin! { fn f(it: &onceward::vendor::bizppurio::codes::Code) { is::<onceward::vendor::bizppurio::codes::Class>(&it.class); } }
pin! { fn f(it: &onceward::vendor::bizppurio::codes::Code) { is::<&'static str>(&it.meaning); } }
pin! { fn f(it: &onceward::vendor::bizppurio::codes::Code) { let onceward::vendor::bizppurio::codes::Code { code: _, class: _, meaning: _ } = it; } }
implements! { onceward::vendor::bizppurio::codes::Code: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: u16) -> Option<&'static onceward::vendor::bizppurio::codes::Code> { onceward::vendor::bizppurio::codes::look_up(a0) } }
pin! { fn f() { is::<&[onceward::vendor::bizppurio::report_codes::ReportCode]>(&onceward::vendor::bizppurio::report_codes::REPORT_CODES); } }
pin! { fn f(it: &onceward::vendor::bizppurio::report_codes::ReportCode) { is::<u16>(&it.code); } }
pin! { fn f(it: &onceward::vendor::bizppurio::report_codes::ReportCode) { is::<Option<onceward::reports::Delivery>>(&it.delivery); } }
pin! { fn f(it: &onceward::vendor::bizppurio::report_codes::ReportCode) { is::<&'static str>(&it.meaning); } }
pin! { fn f(it: &onceward::vendor::bizppurio::report_codes::ReportCode) { let onceward::vendor::bizppurio::report_codes::ReportCode { code: _, delivery: _, meaning: _ } = it; } }
implements! { onceward::vendor::bizppurio::report_codes::ReportCode: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &str) -> Option<&'static onceward::vendor::bizppurio::report_codes::ReportCode> { onceward::vendor::bizppurio::report_codes::look_up(a0) } }
pin! { fn f(a0: &[u8]) -> Option<Vec<onceward::reports::Report>> { onceward::vendor::bizppurio::reports::read_body(a0) } }
pin! { fn f(a0: &serde_json::Value) -> Vec<onceward::vendor::bizppurio::Sized> { onceward::vendor::bizppurio::sizes(a0) } }
pin! { fn f(a0: &onceward::config::DestinationSettings) -> Result<std::sync::Arc<(dyn onceward::vendor::Vendor)>, String> { onceward::vendor::build(a0) } }
pin! { fn f() { is::<u64>(&onceward::vendor::client::ANSWER_BYTES_MAX); } }
pin! { fn f(it: &onceward::vendor::client::Answer) { is::<u16>(&it.status); } }
pin! { fn f(it: &onceward::vendor::client::Answer) { is::<Vec<u8>>(&it.body); } }
pin! { fn f(it: &onceward::vendor::client::Answer) { is::<bool>(&it.framed); } }
pin! { fn f(it: &onceward::vendor::client::Answer) { is::<Vec<(String, String,)>>(&it.headers); } }
pin! { fn f<'s>(a0: &'s onceward::vendor::client::Answer) -> Option<serde_json::Value> { onceward::vendor::client::Answer::json(a0) } }
pin! { fn f<'s>(a0: &'s onceward::vendor::client::Answer, a1: &str) -> Option<&'s str> { onceward::vendor::client::Answer::header(a0, a1) } }
implements! { onceward::vendor::client::Answer: Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &onceward::vendor::client::ClientSettings) -> Result<onceward::vendor::client::Client, String> { onceward::vendor::client::Client::new(a0) } }
pin! { fn f(a0: onceward::vendor::client::Client, a1: u64) -> onceward::vendor::client::Client { onceward::vendor::client::Client::with_answers_up_to(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::vendor::client::Client, a1: &str, a2: &[(&str, &str,)], a3: &[u8]) -> (onceward::vendor::client::Exchange, onceward::message::Timing,) { onceward::vendor::client::Client::post_once(a0, a1, a2, a3) } }
pin! { fn f<'s>(a0: &'s onceward::vendor::client::Client, a1: Option<std::time::Instant>, a2: &str, a3: &[(&str, &str,)], a4: &[u8]) -> (onceward::vendor::client::Exchange, onceward::message::Timing,) { onceward::vendor::client::Client::post_before(a0, a1, a2, a3, a4) } }
pin! { fn f<'s>(a0: &'s onceward::vendor::client::Client, a1: &str, a2: &[(&str, &str,)]) -> (onceward::vendor::client::Exchange, onceward::message::Timing,) { onceward::vendor::client::Client::get_once(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward::vendor::client::Client, a1: &str) -> Result<String, String> { onceward::vendor::client::Client::connect_only(a0, a1) } }
implements! { onceward::vendor::client::Client: Send + Sync }
pin! { fn f(it: &onceward::vendor::client::ClientSettings) { is::<std::time::Duration>(&it.timeout); } }
pin! { fn f(it: &onceward::vendor::client::ClientSettings) { is::<std::time::Duration>(&it.connect_timeout); } }
pin! { fn f(it: &onceward::vendor::client::ClientSettings) { is::<std::time::Duration>(&it.keep_alive); } }
pin! { fn f(it: &onceward::vendor::client::ClientSettings) { is::<usize>(&it.idle_max); } }
pin! { fn f(it: &onceward::vendor::client::ClientSettings) { is::<Option<std::path::PathBuf>>(&it.ca_file); } }
pin! { fn f(it: &onceward::vendor::client::ClientSettings) { is::<Option<String>>(&it.proxy); } }
pin! { fn f(it: &onceward::vendor::client::ClientSettings) { let onceward::vendor::client::ClientSettings { timeout: _, connect_timeout: _, keep_alive: _, idle_max: _, ca_file: _, proxy: _ } = it; } }
implements! { onceward::vendor::client::ClientSettings: Clone + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward::vendor::client::Exchange) { use onceward::vendor::client::Exchange as Enum; match it { Enum::NotSent { reason: f0, proof: f1, too_late: f2 } => { is::<String>(f0); is::<onceward::message::NotSentProof>(f1); is::<bool>(f2); } Enum::Answered { 0: f0 } => { is::<onceward::vendor::client::Answer>(f0); } Enum::Unknown { status: f0, reason: f1 } => { is::<Option<u16>>(f0); is::<String>(f1); } } } }
implements! { onceward::vendor::client::Exchange: Send + Sync + std::fmt::Debug }
pin! { fn f(a0: Option<&std::path::Path>) -> Result<rustls::ClientConfig, String> { onceward::vendor::client::tls::config(a0) } }
pin! { fn f(it: &onceward::vendor::euckr::Measured) { is::<usize>(&it.bytes); } }
pin! { fn f(it: &onceward::vendor::euckr::Measured) { is::<usize>(&it.outside_ksx1001); } }
pin! { fn f(it: &onceward::vendor::euckr::Measured) { is::<Option<char>>(&it.unencodable); } }
pin! { fn f(it: &onceward::vendor::euckr::Measured) { let onceward::vendor::euckr::Measured { bytes: _, outside_ksx1001: _, unencodable: _ } = it; } }
implements! { onceward::vendor::euckr::Measured: Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &str) -> onceward::vendor::euckr::Measured { onceward::vendor::euckr::measure(a0) } }
pin! { fn f(a0: &str) -> usize { onceward::vendor::euckr::measure_abroad(a0) } }
pin! { fn f(it: &onceward::vendor::fitness::Fit) { is::<Option<String>>(&it.recipient); } }
pin! { fn f(it: &onceward::vendor::fitness::Fit) { is::<Vec<onceward::vendor::bizppurio::Sized>>(&it.sizes); } }
pin! { fn f(it: &onceward::vendor::fitness::Fit) { let onceward::vendor::fitness::Fit { recipient: _, sizes: _ } = it; } }
implements! { onceward::vendor::fitness::Fit: Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: &onceward::config::Settings, a1: &onceward::message::Message) -> Result<onceward::vendor::fitness::Fit, onceward::vendor::Unfit> { onceward::vendor::fitness::check(a0, a1) } }
pin! { fn f(a0: &onceward::config::DestinationSettings, a1: &onceward::config::HttpSettings, a2: &onceward::vendor::client::ClientSettings) -> Result<onceward::vendor::http::Http, String> { onceward::vendor::http::Http::new(a0, a1, a2) } }
implements! { onceward::vendor::http::Http: Send + Sync + onceward::vendor::Vendor }
pin! { fn f(it: &onceward::vendor::token::Issued) { is::<onceward::config::Secret>(&it.token); } }
pin! { fn f(it: &onceward::vendor::token::Issued) { is::<std::time::Duration>(&it.life); } }
pin! { fn f(it: &onceward::vendor::token::Issued) { let onceward::vendor::token::Issued { token: _, life: _ } = it; } }
implements! { onceward::vendor::token::Issued: Send + Sync }
pin! { fn f<'s>(a0: &'s onceward::vendor::token::Tokens) -> bool { onceward::vendor::token::Tokens::is_fresh(a0) } }
pin! { fn f<'s>(a0: &'s onceward::vendor::token::Tokens, a1: impl std::ops::FnOnce() -> Result<onceward::vendor::token::Issued, Box<onceward::message::Reply>>) -> Result<(), Box<onceward::message::Reply>> { onceward::vendor::token::Tokens::renew(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward::vendor::token::Tokens) -> Option<onceward::config::Secret> { onceward::vendor::token::Tokens::at_hand(a0) } }
pin! { fn f<'s>(a0: &'s onceward::vendor::token::Tokens, a1: &onceward::config::Secret) { onceward::vendor::token::Tokens::forget(a0, a1) } }
implements! { onceward::vendor::token::Tokens: Default + Send + Sync }
pin! { fn f(a0: &onceward::config::ListenSettings, a1: std::sync::Arc<onceward::operator::Operator>) -> std::io::Result<onceward::web::Server> { onceward::web::Server::start(a0, a1) } }
pin! { fn f(a0: onceward::web::Server) { onceward::web::Server::stop(a0) } }
implements! { onceward::web::Server: Send + Sync }
pin! { fn f(a0: &str) -> onceward::worker::Fetcher { onceward::worker::Fetcher::new(a0) } }
implements! { onceward::worker::Fetcher: Send + Sync }
pin! { fn f(it: &onceward::worker::Worker) { is::<usize>(&it.destination); } }
pin! { fn f(it: &onceward::worker::Worker) { is::<std::sync::Arc<(dyn onceward::vendor::Vendor)>>(&it.vendor); } }
pin! { fn f(it: &onceward::worker::Worker) { is::<crossbeam_channel::Receiver<onceward::dispatcher::Job>>(&it.jobs); } }
pin! { fn f(it: &onceward::worker::Worker) { is::<onceward::dispatcher::ToDispatcher>(&it.dispatcher); } }
pin! { fn f(it: &onceward::worker::Worker) { is::<std::sync::Arc<onceward::policy::Policy>>(&it.policy); } }
pin! { fn f(it: &onceward::worker::Worker) { is::<std::sync::Arc<onceward::outbox::opt_outs::OptOutList>>(&it.opt_outs); } }
pin! { fn f(it: &onceward::worker::Worker) { is::<std::sync::Arc<onceward::worker::Fetcher>>(&it.reports); } }
pin! { fn f(it: &onceward::worker::Worker) { let onceward::worker::Worker { destination: _, vendor: _, jobs: _, dispatcher: _, policy: _, opt_outs: _, reports: _ } = it; } }
pin! { fn f(a0: onceward::worker::Worker) { onceward::worker::Worker::run(a0) } }
pin! { fn f<'s>(a0: &'s onceward::worker::Worker, a1: onceward::dispatcher::Job) { onceward::worker::Worker::work(a0, a1) } }
implements! { onceward::worker::Worker: Send + Sync }
use onceward_client::Class as _;
use onceward_client::Enqueued as _;
use onceward_client::Message as _;
use onceward_client::OnceError as _;
use onceward_client::Outbox as _;
use onceward_client::once as _;
pin! { fn f(it: &onceward_client::Class) { use onceward_client::Class as Enum; match it { Enum::Transactional {} => {} Enum::Advertising {} => {} } } }
implements! { onceward_client::Class: Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward_client::Enqueued) { use onceward_client::Enqueued as Enum; match it { Enum::New { message_id: f0 } => { is::<String>(f0); } Enum::Again { message_id: f0 } => { is::<String>(f0); } Enum::OtherContent {} => {} } } }
implements! { onceward_client::Enqueued: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward_client::Message) { is::<String>(&it.dedup_key); } }
pin! { fn f(it: &onceward_client::Message) { is::<String>(&it.kind); } }
pin! { fn f(it: &onceward_client::Message) { is::<String>(&it.recipient); } }
pin! { fn f(it: &onceward_client::Message) { is::<serde_json::Value>(&it.payload); } }
pin! { fn f(it: &onceward_client::Message) { is::<onceward_client::Class>(&it.class); } }
pin! { fn f(it: &onceward_client::Message) { is::<Option<String>>(&it.destination); } }
pin! { fn f(it: &onceward_client::Message) { is::<Option<String>>(&it.ordering_key); } }
pin! { fn f(it: &onceward_client::Message) { is::<u8>(&it.priority); } }
pin! { fn f(it: &onceward_client::Message) { is::<Option<std::time::SystemTime>>(&it.not_before); } }
pin! { fn f(it: &onceward_client::Message) { is::<Option<std::time::SystemTime>>(&it.expires_at); } }
pin! { fn f(it: &onceward_client::Message) { is::<Option<String>>(&it.traceparent); } }
pin! { fn f(it: &onceward_client::Message) { let onceward_client::Message { dedup_key: _, kind: _, recipient: _, payload: _, class: _, destination: _, ordering_key: _, priority: _, not_before: _, expires_at: _, traceparent: _ } = it; } }
pin! { fn f(a0: impl Into<String>, a1: impl Into<String>, a2: impl Into<String>, a3: serde_json::Value) -> onceward_client::Message { onceward_client::Message::new(a0, a1, a2, a3) } }
implements! { onceward_client::Message: Clone + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f<E>(it: &onceward_client::OnceError<E>) { use onceward_client::OnceError as Enum; match it { Enum::Effect { 0: f0 } => { is::<E>(f0); } Enum::OtherContent {} => {} Enum::Database { 0: f0 } => { is::<rusqlite::Error>(f0); } Enum::Result { 0: f0 } => { is::<serde_json::Error>(f0); } } } }
pin! { fn f(it: &onceward_client::Outbox) { let onceward_client::Outbox {  } = it; } }
pin! { fn f(a0: &mut rusqlite::Connection) -> rusqlite::Result<()> { onceward_client::Outbox::install(a0) } }
pin! { fn f(a0: &rusqlite::Transaction<'_>, a1: &onceward_client::Message) -> rusqlite::Result<onceward_client::Enqueued> { onceward_client::Outbox::enqueue(a0, a1) } }
implements! { onceward_client::Outbox: Send + Sync }
pin! { fn f<R, E>(a0: &mut rusqlite::Connection, a1: &str, a2: &str, a3: &str, a4: impl std::ops::FnOnce(&rusqlite::Transaction<'_>) -> Result<R, E>) -> Result<R, onceward_client::OnceError<E>> where R: serde::ser::Serialize + serde::de::DeserializeOwned { onceward_client::once(a0, a1, a2, a3, a4) } }
use onceward_sandbox::Counts as _;
use onceward_sandbox::FAULTS_HELP as _;
use onceward_sandbox::Fault as _;
use onceward_sandbox::FaultError as _;
use onceward_sandbox::Ledger as _;
use onceward_sandbox::MAGIC_HELP as _;
use onceward_sandbox::Options as _;
use onceward_sandbox::Sandbox as _;
use onceward_sandbox::Totals as _;
use onceward_sandbox::magic_faults as _;
pin! { fn f(it: &onceward_sandbox::Counts) { is::<u32>(&it.arrived); } }
pin! { fn f(it: &onceward_sandbox::Counts) { is::<u32>(&it.refused); } }
pin! { fn f(it: &onceward_sandbox::Counts) { is::<u32>(&it.accepted); } }
pin! { fn f(it: &onceward_sandbox::Counts) { let onceward_sandbox::Counts { arrived: _, refused: _, accepted: _ } = it; } }
implements! { onceward_sandbox::Counts: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f() { is::<&str>(&onceward_sandbox::FAULTS_HELP); } }
implements! { onceward_sandbox::Fault: Clone + Default + PartialEq + Send + Sync + std::fmt::Debug + std::str::FromStr<Err = onceward_sandbox::FaultError> }
implements! { onceward_sandbox::FaultError: Clone + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display }
pin! { fn f<'s>(a0: &'s onceward_sandbox::Ledger, a1: &str) -> onceward_sandbox::Counts { onceward_sandbox::Ledger::counts(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward_sandbox::Ledger) -> std::collections::BTreeMap<String, onceward_sandbox::Counts> { onceward_sandbox::Ledger::all(a0) } }
pin! { fn f<'s>(a0: &'s onceward_sandbox::Ledger) -> Vec<String> { onceward_sandbox::Ledger::order(a0) } }
pin! { fn f<'s>(a0: &'s onceward_sandbox::Ledger) -> onceward_sandbox::Totals { onceward_sandbox::Ledger::totals(a0) } }
pin! { fn f<'s>(a0: &'s onceward_sandbox::Ledger, a1: usize, a2: std::time::Duration) -> bool { onceward_sandbox::Ledger::wait_for(a0, a1, a2) } }
implements! { onceward_sandbox::Ledger: Default + Send + Sync }
pin! { fn f() { is::<&str>(&onceward_sandbox::MAGIC_HELP); } }
pin! { fn f(it: &onceward_sandbox::Options) { is::<std::net::SocketAddr>(&it.listen); } }
pin! { fn f(it: &onceward_sandbox::Options) { is::<Vec<onceward_sandbox::Fault>>(&it.faults); } }
pin! { fn f(it: &onceward_sandbox::Options) { is::<Option<(String, String,)>>(&it.login); } }
pin! { fn f(it: &onceward_sandbox::Options) { is::<Option<String>>(&it.webhook); } }
pin! { fn f(it: &onceward_sandbox::Options) { is::<std::time::Duration>(&it.report_delay); } }
pin! { fn f(it: &onceward_sandbox::Options) { let onceward_sandbox::Options { listen: _, faults: _, login: _, webhook: _, report_delay: _ } = it; } }
implements! { onceward_sandbox::Options: Clone + Default + Send + Sync + std::fmt::Debug }
pin! { fn f(a0: onceward_sandbox::Options) -> std::io::Result<onceward_sandbox::Sandbox> { onceward_sandbox::Sandbox::start(a0) } }
pin! { fn f<'s>(a0: &'s onceward_sandbox::Sandbox) -> std::net::SocketAddr { onceward_sandbox::Sandbox::address(a0) } }
pin! { fn f<'s>(a0: &'s onceward_sandbox::Sandbox) -> &'s onceward_sandbox::Ledger { onceward_sandbox::Sandbox::ledger(a0) } }
pin! { fn f<'s>(a0: &'s onceward_sandbox::Sandbox, a1: Vec<onceward_sandbox::Fault>) { onceward_sandbox::Sandbox::set_faults(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward_sandbox::Sandbox, a1: bool) -> std::io::Result<()> { onceward_sandbox::Sandbox::refuse(a0, a1) } }
implements! { onceward_sandbox::Sandbox: Send + Sync }
pin! { fn f(it: &onceward_sandbox::Totals) { is::<u64>(&it.arrived); } }
pin! { fn f(it: &onceward_sandbox::Totals) { is::<u64>(&it.refused); } }
pin! { fn f(it: &onceward_sandbox::Totals) { is::<u64>(&it.accepted); } }
pin! { fn f(it: &onceward_sandbox::Totals) { is::<u64>(&it.messages); } }
pin! { fn f(it: &onceward_sandbox::Totals) { is::<u64>(&it.repeated); } }
pin! { fn f(it: &onceward_sandbox::Totals) { is::<u64>(&it.duplicates); } }
pin! { fn f(it: &onceward_sandbox::Totals) { let onceward_sandbox::Totals { arrived: _, refused: _, accepted: _, messages: _, repeated: _, duplicates: _ } = it; } }
implements! { onceward_sandbox::Totals: Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug }
pin! { fn f() -> Vec<onceward_sandbox::Fault> { onceward_sandbox::magic_faults() } }
use onceward_wire::Answer as _;
use onceward_wire::BODY_BYTES_MAX as _;
use onceward_wire::Connection as _;
use onceward_wire::HEAD_BYTES_MAX as _;
use onceward_wire::Head as _;
use onceward_wire::NoRequest as _;
use onceward_wire::Socket as _;
use onceward_wire::post as _;
pin! { fn f(it: &onceward_wire::Answer) { is::<u16>(&it.status); } }
pin! { fn f(it: &onceward_wire::Answer) { is::<Vec<(String, String,)>>(&it.headers); } }
pin! { fn f(it: &onceward_wire::Answer) { is::<Vec<u8>>(&it.body); } }
pin! { fn f(it: &onceward_wire::Answer) { let onceward_wire::Answer { status: _, headers: _, body: _ } = it; } }
pin! { fn f(a0: u16, a1: &str, a2: impl Into<Vec<u8>>) -> onceward_wire::Answer { onceward_wire::Answer::new(a0, a1, a2) } }
pin! { fn f(a0: u16, a1: impl Into<Vec<u8>>) -> onceward_wire::Answer { onceward_wire::Answer::text(a0, a1) } }
pin! { fn f(a0: u16, a1: impl Into<Vec<u8>>) -> onceward_wire::Answer { onceward_wire::Answer::json(a0, a1) } }
pin! { fn f(a0: onceward_wire::Answer, a1: &str, a2: &str) -> onceward_wire::Answer { onceward_wire::Answer::header(a0, a1, a2) } }
pin! { fn f<'s>(a0: &'s onceward_wire::Answer, a1: bool) -> Vec<u8> { onceward_wire::Answer::head(a0, a1) } }
implements! { onceward_wire::Answer: Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f() { is::<usize>(&onceward_wire::BODY_BYTES_MAX); } }
pin! { fn f<S>(it: &onceward_wire::Connection<S>) { is::<S>(&it.socket); } }
pin! { fn f<S: onceward_wire::Socket>(a0: S, a1: std::time::Duration, a2: std::time::Duration) -> onceward_wire::Connection<S> { onceward_wire::Connection::new(a0, a1, a2) } }
pin! { fn f<'s, S: onceward_wire::Socket>(a0: &'s mut onceward_wire::Connection<S>) -> Result<onceward_wire::Head, onceward_wire::NoRequest> { onceward_wire::Connection::head(a0) } }
pin! { fn f<'s, S: onceward_wire::Socket>(a0: &'s mut onceward_wire::Connection<S>, a1: &onceward_wire::Head) -> std::io::Result<&'s [u8]> { onceward_wire::Connection::body(a0, a1) } }
pin! { fn f<'s, S: onceward_wire::Socket>(a0: &'s mut onceward_wire::Connection<S>, a1: &onceward_wire::Answer, a2: bool) -> std::io::Result<()> { onceward_wire::Connection::answer(a0, a1, a2) } }
pin! { fn f<'s, S: onceward_wire::Socket>(a0: &'s mut onceward_wire::Connection<S>, a1: &onceward_wire::Answer) { onceward_wire::Connection::refuse(a0, a1) } }
pin! { fn f() { is::<usize>(&onceward_wire::HEAD_BYTES_MAX); } }
pin! { fn f(it: &onceward_wire::Head) { is::<String>(&it.method); } }
pin! { fn f(it: &onceward_wire::Head) { is::<String>(&it.target); } }
pin! { fn f(it: &onceward_wire::Head) { is::<usize>(&it.body_bytes); } }
pin! { fn f(it: &onceward_wire::Head) { is::<bool>(&it.keep_alive); } }
pin! { fn f<'s>(a0: &'s onceward_wire::Head) -> &'s str { onceward_wire::Head::path(a0) } }
pin! { fn f<'s>(a0: &'s onceward_wire::Head) -> &'s str { onceward_wire::Head::query(a0) } }
pin! { fn f<'s>(a0: &'s onceward_wire::Head) -> impl std::iter::Iterator<Item = (std::borrow::Cow<'s, str>, std::borrow::Cow<'s, str>,)> { onceward_wire::Head::parameters(a0) } }
pin! { fn f(a0: &[u8]) -> impl std::iter::Iterator<Item = (std::borrow::Cow<'_, str>, std::borrow::Cow<'_, str>,)> { onceward_wire::Head::form(a0) } }
pin! { fn f<'s>(a0: &'s onceward_wire::Head, a1: &str) -> Option<std::borrow::Cow<'s, str>> { onceward_wire::Head::parameter(a0, a1) } }
pin! { fn f<'s>(a0: &'s onceward_wire::Head, a1: &str) -> Option<&'s str> { onceward_wire::Head::header(a0, a1) } }
implements! { onceward_wire::Head: Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug }
pin! { fn f(it: &onceward_wire::NoRequest) { use onceward_wire::NoRequest as Enum; match it { Enum::Gone {} => {} Enum::Bad { 0: f0 } => { is::<onceward_wire::Answer>(f0); } } } }
implements! { onceward_wire::NoRequest: Send + Sync + std::fmt::Debug }
pin! { fn f<'s, T: onceward_wire::Socket>(a0: &'s T, a1: Option<std::time::Duration>) -> std::io::Result<()> { T::set_read_timeout(a0, a1) } }
pin! { fn f(a0: impl std::io::Read + std::io::Write, a1: &str, a2: &[(&str, &str,)], a3: &[u8]) -> std::io::Result<(u16, Vec<u8>,)> { onceward_wire::post(a0, a1, a2, a3) } }
use kernel_clock::is_synchronised as _;
pin! { fn f() -> bool { kernel_clock::is_synchronised() } }

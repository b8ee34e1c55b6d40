//! Every public path of release 0.1.0 still resolves. The test is that this file compiles: never remove a name from it.
#![allow(unused_imports)]

use kernel_clock::is_synchronised as _;
use onceward::agent::{Agent as _, StartError as _};
use onceward::alert::{Alerts as _, try_hooks as _};
use onceward::cli::main as _;
use onceward::cli::reach::{Context as _, ask_agent as _};
#[cfg(debug_assertions)]
use onceward::clock::simulated::{on_wait as _, set as _};
use onceward::clock::{
    JUMP_MS as _, Now as _, built_ms as _, compared as _, local as _, mono as _, ms as _, now as _, us as _,
    wall_ms as _,
};
use onceward::config::template::{ENCODED as _, Escaping as _, Template as _};
use onceward::config::{
    AgentSettings as _, AlertSettings as _, BizPpurioSettings as _, DEFAULT_PATH as _,
    DestinationSettings as _, HttpSettings as _, Key as _, ListenSettings as _, LookUpSettings as _,
    Match as _, Problem as _, Rate as _, RelaySettings as _, Repeat as _, Reports as _,
    RetentionSettings as _, RetrySettings as _, Route as _, SAMPLE_PASSWORD_FILE as _, Secret as _,
    Settings as _, SettingsError as _, SourceSettings as _, VendorSettings as _, WindowSettings as _,
    find as _, keys as _, parse_duration as _, sample as _,
};
use onceward::db::holder::{in_words as _, of_folder as _};
use onceward::db::pool::{Pool as _, Reader as _};
use onceward::db::{
    BUSY_TIMEOUT as _, DbError as _, FilePlace as _, Use as _, begin_new_log as _, beside as _,
    check_file as _, create as _, is_about_the_file as _, open as _, other as _, place as _, schema as _,
};
use onceward::destination::{Destination as _, Permit as _, State as _};
use onceward::disk::{FREE_MIN as _, free_bytes as _, is_low as _};
use onceward::dispatcher::{
    Dispatcher as _, Event as _, FinishedRequest as _, Job as _, Rules as _, SourcePermission as _,
    ToDispatcher as _, Workers as _, Write as _, WriteError as _,
};
use onceward::inbox::ledger::{Entry as _, by_state as _, entry as _, sent_twice as _, stuck as _};
use onceward::inbox::{
    Aged as _, Arrival as _, Attempt as _, AuditEntry as _, By as _, DestinationRow as _,
    DestinationState as _, EVER as _, Filter as _, GIVEN_AWAY as _, Inbox as _, InitialStatus as _,
    KeptReport as _, Load as _, Login as _, MAY_BE_SENT as _, Matches as _, Move as _, NewTrouble as _,
    NextStatus as _, Record as _, ReportsTaken as _, SourceState as _, StatusChange as _, Turn as _,
    UNDELIVERED as _, Waiting as _, Witness as _, actions as _, agent_id as _, ages as _, ahead as _,
    attempts as _, busy as _, changed_after as _, changes_after as _, could_be_sent as _, count as _,
    deadlines as _, delivered_on as _, destinations as _, ended_on as _, first_in_line as _,
    forgotten_before_ms as _, has_key as _, heard as _, is_sending_from as _, last_change as _,
    last_changes_of as _, loads as _, login as _, mark_as_copy as _, named as _, needs_adopt as _,
    new_agent_id as _, new_message_id as _, new_trouble as _, next_due_ms as _, on_hold as _,
    other_content as _, path as _, reason_in_outbox as _, records as _, reports as _, set_agent_id as _,
    sources as _, taken_over as _, unfinished as _, wait_for_clock as _, witness_dir as _,
};
use onceward::json::{payload_text as _, place as _, strict as _};
use onceward::kill::Fail as _;
#[cfg(debug_assertions)]
use onceward::kill::point as _;
#[cfg(not(debug_assertions))]
use onceward::kill::point as _;
use onceward::lifecycle::{MOVES as _, Status as _};
use onceward::lock::{Lock as _, LockError as _};
use onceward::message::{
    Class as _, DestinationName as _, Finished as _, Message as _, MessageId as _, NotSentKind as _,
    NotSentProof as _, Outcome as _, Reply as _, Sending as _, Timing as _,
};
#[cfg(feature = "postgres")]
use onceward::operator::Reassign as _;
use onceward::operator::adopt::{Adopt as _, Adopted as _};
use onceward::operator::alerts::TryAlerts as _;
use onceward::operator::backup::{backup as _, restore as _};
use onceward::operator::change::{
    Action as _, Change as _, Changed as _, FETCHED as _, NO_NOTE as _, can_go as _, nothing_matches as _,
};
use onceward::operator::changes::{Changed as _, Changes as _, Unchanged as _};
use onceward::operator::check::{Check as _, Checked as _, Grade as _, Verdicts as _};
use onceward::operator::count::{Count as _, LastCount as _};
use onceward::operator::enqueue::{Enqueue as _, Enqueued as _, NewMessage as _, Put as _};
use onceward::operator::flow::{Flow as _, Pause as _, Probe as _, Resume as _};
use onceward::operator::init::{Made as _, cannot as _, init as _, make_folder as _};
use onceward::operator::ledger::{Books as _, Finding as _, Ledger as _};
use onceward::operator::lines::read as _;
use onceward::operator::metrics::Metrics as _;
use onceward::operator::moment::{Towards as _, future as _, moment as _};
use onceward::operator::named::{Found as _, MAY_MISS as _};
use onceward::operator::obstacle::{Obstacles as _, PRACTICE as _};
use onceward::operator::opt_outs::{
    AddOptOuts as _, Covers as _, ListOptOuts as _, Listed as _, OptOutPage as _, OptOutsChanged as _,
    RemoveOptOuts as _,
};
use onceward::operator::page::{BROWSER_MS as _, Link as _, OpenPage as _, digest_of as _};
use onceward::operator::purge::{Purge as _, Purged as _};
use onceward::operator::queue::{Page as _, Queue as _, Summary as _};
use onceward::operator::refusal::{Kind as _, Refusal as _};
use onceward::operator::reports as _;
use onceward::operator::settle::{Fate as _, Settle as _};
#[cfg(feature = "postgres")]
use onceward::operator::sharing::Reassign as _;
use onceward::operator::show::{Choice as _, Details as _, Show as _, Story as _};
use onceward::operator::sources::{AddSource as _, ListSources as _, RemoveSource as _};
use onceward::operator::status::{
    AGES_S as _, DestinationStatus as _, GetStatus as _, Overview as _, SourceStatus as _, files as _,
};
use onceward::operator::story::Telling as _;
use onceward::operator::who::{peer as _, this_user as _};
use onceward::operator::words::{
    any_of as _, count as _, host as _, masked as _, may_be_sent as _, outbox as _, reason as _,
    sentence as _, span as _, time as _,
};
use onceward::operator::{
    Action as _, AddOptOuts as _, AddSource as _, Adopt as _, Adopted as _, Change as _, Check as _,
    Enqueue as _, Fate as _, Filter as _, GetStatus as _, Kind as _, Ledger as _, ListOptOuts as _,
    ListSources as _, Metrics as _, OpenPage as _, Operator as _, Pause as _, Probe as _, Purge as _,
    Purged as _, Queue as _, REQUESTS as _, Refusal as _, RemoveOptOuts as _, RemoveSource as _,
    Request as _, Resume as _, Settle as _, Show as _, TryAlerts as _,
};
use onceward::outbox::opt_outs::OptOutList as _;
#[cfg(feature = "postgres")]
use onceward::outbox::postgres::people::{
    Among as _, REASSIGNED as _, Reassigned as _, SharedRow as _, SharingAgent as _,
};
#[cfg(feature = "postgres")]
use onceward::outbox::postgres::{PostgresOutbox as _, Server as _, name_there as _};
use onceward::outbox::sqlite::adopt::{MAY_BE_SENT as _, rows_after as _, served_by as _, take as _};
use onceward::outbox::sqlite::put::{Inserted as _, put as _};
use onceward::outbox::sqlite::waiting::{OutboxPage as _, count as _, list as _, named as _, page as _};
use onceward::outbox::sqlite::{SqliteOutbox as _, bind as _, install as _, own_path as _, prove as _};
use onceward::outbox::suppress::{Listed as _, add as _, copy as _, count as _, list as _, remove as _};
use onceward::outbox::waker::{Waker as _, Wakers as _};
use onceward::outbox::{
    Compared as _, Look as _, OWN as _, Outbox as _, Permission as _, Place as _, Row as _, Source as _,
    Taken as _, Wanted as _, is_shared as _,
};
use onceward::policy::consent::{OptOut as _, OptOuts as _};
use onceward::policy::environment::Environment as _;
use onceward::policy::fingerprint::{
    canonical as _, of as _, of_parts as _, of_wiped as _, tells_apart as _,
};
use onceward::policy::number::{
    abroad as _, canonical as _, check as _, country as _, forms as _, in_country as _, recipient as _,
    sender as _, stored as _,
};
use onceward::policy::retry::pause as _;
use onceward::policy::route::destination as _;
use onceward::policy::window::{Hours as _, Window as _};
use onceward::policy::{Policy as _, Stage as _, Verdict as _};
use onceward::relay::{Intake as _, Relay as _, RelayContext as _};
use onceward::reports::{Delivery as _, LookedUp as _, Report as _};
use onceward::user::{NotPossible as _, become_owner_of as _, is_root as _, service as _};
use onceward::vendor::bizppurio::codes::{CODES as _, Class as _, Code as _, look_up as _};
use onceward::vendor::bizppurio::report_codes::{REPORT_CODES as _, ReportCode as _, look_up as _};
use onceward::vendor::bizppurio::reports::read_body as _;
use onceward::vendor::bizppurio::{BizPpurio as _, Sized as _, check as _, sizes as _};
use onceward::vendor::client::tls::config as _;
use onceward::vendor::client::{
    ANSWER_BYTES_MAX as _, Answer as _, Client as _, ClientSettings as _, Exchange as _,
};
use onceward::vendor::euckr::{Measured as _, measure as _, measure_abroad as _};
use onceward::vendor::fitness::{Fit as _, check as _};
use onceward::vendor::http::Http as _;
use onceward::vendor::token::{Issued as _, Tokens as _};
use onceward::vendor::{
    Fetched as _, NoReports as _, Prepared as _, ReportSource as _, Unfit as _, Vendor as _, build as _,
};
use onceward::web::Server as _;
use onceward::worker::{Fetcher as _, Worker as _};
use onceward_sandbox::{
    Counts as _, FAULTS_HELP as _, Fault as _, FaultError as _, Ledger as _, MAGIC_HELP as _, Options as _,
    Sandbox as _, Totals as _, magic_faults as _,
};
use onceward_wire::{
    Answer as _, BODY_BYTES_MAX as _, Connection as _, HEAD_BYTES_MAX as _, Head as _, NoRequest as _,
    Socket as _, post as _,
};

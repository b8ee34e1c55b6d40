//! What this repository's bridges, tests, benchmarks and fuzzers use of the crate. **It promises
//! nothing, and changes freely.**
//!
//! Each item is named. A glob or a public module would keep rustc from finding dead code.

pub mod adapters {
    pub use crate::adapters::{Prepared, Unfit, Vendor};

    /// The sending side of a destination's adapter.
    pub fn build(
        settings: &crate::adapters::DestinationSettings,
    ) -> Result<std::sync::Arc<dyn Vendor>, String> {
        Ok(crate::adapters::build(settings)?)
    }
}

pub mod clock {
    pub use crate::base::clock::{Now, built_ms, local, mono, ms, wall_ms};

    #[cfg(debug_assertions)]
    pub mod simulated {
        pub use crate::base::clock::simulated::{on_wait, set};
    }
}

pub mod config {
    pub use crate::config::{
        DestinationSettings, SAMPLE_PASSWORD_FILE, Secret, Settings, SettingsError, SourceSettings,
        parse_duration, sample,
    };
}

pub mod db {
    pub use crate::store::db::pool::Pool;
    pub use crate::store::db::{DbError, Use, beside, create, open, other, schema};
}

pub mod engine {
    pub use crate::engine::dispatcher::{Dispatcher, Job, Rules, Workers};
    pub use crate::engine::relay::{Intake, Relay, RelayContext};
    pub use crate::engine::worker::{Fetcher, Worker};
    pub use crate::policy::Policy;
}

pub mod inbox {
    pub use crate::store::inbox::{
        Arrival, DestinationState, Inbox, InitialStatus, NextStatus, Record, StatusChange, Turn,
        agent_id, changes_after, path, records, set_agent_id,
    };
}

pub mod model {
    pub use crate::model::lifecycle::Status;
    pub use crate::model::message::{
        DestinationName, Finished, Message, MessageId, NotSentKind, NotSentProof, Outcome, Reply,
        Sending,
    };
    pub use crate::model::problem::ProblemKind;
    pub use crate::model::wait::WaitReason;

    /// The reason codes that make a message HELD.
    pub fn hold_codes() -> Vec<&'static str> {
        let all = crate::model::reason::ReasonCode::ALL.iter();
        Vec::from_iter(all.filter(|code| code.is_hold()).map(|code| code.as_str()))
    }
}

pub mod net {
    pub use crate::net::client::tls::config as tls_config;
    pub use crate::net::client::{ANSWER_BYTES_MAX, Client, ClientSettings, Exchange};
}

pub mod operations {
    pub use crate::cli::reach::ask_agent;
    pub use crate::ingest::json::message as read_lines;
    pub use crate::operations::access::who::this_user;
    pub use crate::operations::text::moment::{Towards, moment};
    pub use crate::operations::{
        Action, AddOptOuts, Change, Enqueue, Fate, Filter, GetStatus, Ledger, ListOptOuts,
        Operator, Pause, Queue, RemoveOptOuts, Request, Resume, Settle, Show,
    };
}

pub mod outbox {
    pub use crate::store::outbox::opt_outs::OptOutList;
    #[cfg(feature = "postgres")]
    pub use crate::store::outbox::postgres::{PostgresOutbox, Server};
    pub use crate::store::outbox::sqlite::{SqliteOutbox, bind, own_path};
    pub use crate::store::outbox::waker::{Waker, Wakers};
    pub use crate::store::outbox::{Compared, OWN, Outbox, Place, Row, Source, Taken, Wanted};
}

pub mod service {
    pub use crate::base::disk::free_bytes;
    pub use crate::service::agent::{Agent, StartError};
    pub use crate::store::lock::LockError;
    pub use crate::web::Server;
    pub use crate::web::ask::REQUESTS;
}

//! Released methods that the agent no longer calls. Their names keep *take over*, the older term
//! for ingest.

use std::collections::BTreeMap;
use std::time::Instant;

use rusqlite::Connection;

use crate::adapters::contract::WebhookRequest;
use crate::adapters::http::template::{Escaping, General, Input, Scope, Template, Variables};
use crate::base::clock;
use crate::config::{Problem, SettingsError};
use crate::engine::destination::{Destination, UNNAMED};
use crate::model::lifecycle::Status;
use crate::model::message::{DestinationName, Message, MessageId};
use crate::model::recipient::Region;
use crate::model::reports::{Delivery, Report, status_after_report};
use crate::operations::destinations::obstacle::{Obstacles, PRACTICE};
use crate::operations::messages::batch::{Changed, Changes};
use crate::operations::messages::versions::{VersionRule, Versions};
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::policy::environment::Environment;
use crate::store::db::DbError;
use crate::store::inbox::{
    Arrival, DestinationRow, Filter, Inbox, Matches, ReportsTaken, Selection, Turn,
};

const PLAIN: Scope<'static> = Scope {
    input: Input::Message,
    secrets: &BTreeMap::new(),
    has_login: false,
};

impl Delivery {
    /// The status that this report gives a message, if it changes.
    pub fn settles(self, status: Status) -> Option<Status> {
        status_after_report(status, Some(self))
    }
}

impl Template {
    /// Compiles a template. Fails if no message could fill it.
    pub fn compile(source: &str, escaping: Escaping) -> Result<Self, String> {
        Self::compile_in(source, escaping.into(), PLAIN)
    }

    /// Renders a message. Errors contain none of its values.
    pub fn render(&self, message: &Message) -> Result<Vec<u8>, String> {
        let variables = Variables {
            message,
            recipient: &message.recipient,
            sms: None,
            region: Region::default(),
            general: General::new(PLAIN.secrets),
        };
        let body = self.fill(&variables).map_err(|error| error.detail)?;
        Ok(body.into_bytes())
    }
}

impl SettingsError {
    /// Whether the only problems are missing secrets that only the service receives (`credential:`,
    /// `env:`).
    pub fn is_for_the_service(&self) -> bool {
        let is_service_secret = |problem: &Problem| {
            ["(credential:", "(env:"]
                .iter()
                .any(|kind| problem.what.starts_with(kind))
        };
        matches!(self, Self::Wrong(_, problems) if problems.iter().all(is_service_secret))
    }
}

impl Environment {
    /// From `[agent] environment` and `allowed_recipients`.
    pub fn new(environment: &str, allowed_recipients: &[String]) -> Self {
        Self::in_region(environment, allowed_recipients, Region::KOREA)
    }
}

impl Inbox {
    /// Reopens the file and makes its WAL durable. Call it after a failed commit, which may still
    /// have been written.
    pub fn reopen(&mut self) -> Result<(), DbError> {
        self.distrust_wal();
        self.reconnect()
    }
}

impl Filter {
    /// Up to `limit` matching messages with an id below `before`, newest first.
    pub fn find(&self, inbox: &Connection, before: i64, limit: u32) -> rusqlite::Result<Matches> {
        Selection::from(self.clone()).find_in(Region::KOREA, inbox, before, limit)
    }
}

impl Turn<'_> {
    /// The message that should be looked up next.
    pub fn next_lookup(
        &self,
        destination: &DestinationName,
    ) -> rusqlite::Result<Option<(i64, MessageId)>> {
        self.next_lookup_except(destination, &[])
    }

    /// Stores a destination's delivery reports.
    pub fn take_reports(
        &self,
        destination: &DestinationName,
        reports: &[Report],
    ) -> rusqlite::Result<ReportsTaken> {
        let reports: Vec<_> = reports.iter().cloned().map(Into::into).collect();
        self.take_vendor_reports(destination, &reports)
    }

    /// Ingests a message, and returns its id in the inbox. Idempotent.
    pub fn take_over(&self, source: &str, arrival: &Arrival) -> rusqlite::Result<MessageId> {
        self.ingest(source, arrival, None)
    }

    /// Ingests a message, blocked until [`Turn::confirm`]. Unless it arrives HELD, it does not wait
    /// for others with its `ordering_key`.
    pub fn take_over_shared(&self, source: &str, arrival: &Arrival) -> rusqlite::Result<MessageId> {
        self.ingest_shared(source, arrival, None)
    }
}

impl Destination {
    /// Whether the vendor has lookups, and none is in flight.
    pub fn may_look_up(&self) -> bool {
        self.settings.capabilities().lookup && self.look_ups_in_flight().is_empty()
    }

    /// Records that a lookup has started.
    pub fn start_look_up(&mut self, now: Instant) {
        self.start_look_up_of(UNNAMED, now);
    }
}

impl Operator {
    /// Why nothing is sent while no agent runs.
    pub fn not_running(&self) -> Option<String> {
        match Obstacles::now(self) {
            Ok(obstacles) => {
                let mut causes = obstacles.causes().into_iter();
                let (_, text) = causes.find(|(cause, _)| *cause == "not_running")?;
                text
            }
            Err(_) if self.dispatcher.is_none() => Some("the agent is not running".into()),
            Err(_) => None,
        }
    }

    /// Stores the reports of a webhook call. They are durable on success; otherwise the vendor must
    /// post them again.
    pub fn take_reports(
        &self,
        destination: &str,
        secret: &str,
        body: &[u8],
    ) -> Result<(), Refusal> {
        let request = WebhookRequest {
            method: "POST",
            path: &[secret],
            body,
            now_ms: clock::wall_ms(),
            ..WebhookRequest::default()
        };
        self.take_webhook(destination, &request)
    }
}

impl Changes<'_> {
    /// Applies the change to all matching messages.
    pub fn all(&self, filter: &Filter, done: &mut Changed) -> Result<(), Refusal> {
        let versions = Versions::new(VersionRule::Independent);
        self.all_where(&versions, &filter.clone().into(), |_| true, done)
    }
}

impl Obstacles<'_> {
    /// A warning for each destination that is the sandbox vendor.
    pub fn practice(&self) -> impl Iterator<Item = String> {
        let destinations = self.operator.settings.destinations.iter();
        destinations
            .filter(|one| one.is_practice())
            .map(|one| format!("{} is {PRACTICE}.", one.name))
    }

    /// A warning for each destination whose delivery reports cannot be fetched.
    pub fn without_reports(&self) -> impl Iterator<Item = String> {
        self.all.iter().filter_map(|one: &DestinationRow| {
            let name = &one.name;
            let why = words::reason(one.reports.as_deref()?);
            Some(format!(
                "Delivery reports from {name} cannot be fetched: {why}."
            ))
        })
    }

    /// Whether the reports of this destination cannot be fetched.
    pub fn lacks_reports(&self, name: &str) -> bool {
        self.all
            .iter()
            .any(|one| one.name == name && one.reports.is_some())
    }
}

//! `metrics`: Prometheus metrics. Most come from `status`, and none scans old messages.
//!
//! An application cannot put arbitrary text into a label: an unknown destination is `OTHER`, and so
//! is a kind that is rare or could be personal. Counters keep the series of a removed destination.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, NoLabelSet, prometheus_text};
use prometheus_client::metrics::MetricType;
use prometheus_client::registry::Registry;
use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use crate::base::health::Thread;
use crate::base::{clock, disk};
use crate::model::condition::Scope;
use crate::model::lifecycle::Status as State;
use crate::model::problem::{Problem, ProblemKind};
use crate::operations::destinations::obstacle::Obstacles;
use crate::operations::destinations::status::DestinationStatus;
use crate::operations::health::jobs::JobStatus;
use crate::operations::health::status::Overview;
use crate::operations::sources::status::SourceStatus;
use crate::operations::{GetStatus, Operator, Refusal, Request};
use crate::service::{last_backup, offsite, problems};
use crate::store::db;
use crate::store::inbox::queue::counters::{self, OTHER};
use crate::store::inbox::{self, SourceKind};
use crate::store::outbox::sqlite;

/// All metrics.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Metrics {}

impl Request for Metrics {
    const NAME: &'static str = "metrics";
    /// The text format of Prometheus.
    type Answer = String;

    fn answer(&self, operator: &Operator, who: &str) -> Result<String, Refusal> {
        let mut registry = Registry::with_prefix("onceward");
        registry.register_collector(Box::new(Figures::now(operator, who)?));
        let mut text = String::new();
        prometheus_text::encode(&mut text, &registry).expect("a String takes everything");
        Ok(text)
    }
}

/// All metrics, each with its type, name, help text and series.
#[derive(Debug)]
struct Figures(Vec<(MetricType, &'static str, &'static str, Vec<Series>)>);

/// The labels and the value of one time series.
pub(super) type Series = (Vec<(&'static str, String)>, f64);

/// What the subjects share, so that they describe the same moment.
struct Facts<'a> {
    operator: &'a Operator,
    overview: Overview,
    now_ms: i64,
}

impl Facts<'_> {
    /// The seconds since a time, or 0 without one.
    fn age(&self, since_ms: Option<i64>) -> f64 {
        since_ms.map_or(0.0, |ms| (self.now_ms - ms).max(0) as f64 / 1_000.0)
    }

    fn has_problem(&self, kind: ProblemKind, subject: &str) -> bool {
        self.overview
            .problems
            .iter()
            .any(|one| one.kind == kind && one.subject == subject)
    }

    fn is_paused(&self, destination: &str) -> bool {
        self.has_problem(ProblemKind::Paused, Scope::All.as_str())
            || self.has_problem(ProblemKind::Paused, destination)
    }

    fn configured_destinations(&self) -> BTreeSet<String> {
        let destinations = &self.operator.settings.destinations;
        destinations.iter().map(|one| one.name.clone()).collect()
    }

    fn per_destination(&self, value: impl Fn(&DestinationStatus) -> f64) -> Vec<Series> {
        let settings = &self.operator.settings;
        self.overview
            .destinations
            .iter()
            .filter(|one| settings.destination(&one.name).is_some())
            .map(|one| (vec![("destination", one.name.clone())], value(one)))
            .collect()
    }

    fn per_source(&self, value: impl Fn(&SourceStatus) -> Option<f64>) -> Vec<Series> {
        let one = |one: &SourceStatus| Some((vec![("source", one.name.clone())], value(one)?));
        self.overview.sources.iter().filter_map(one).collect()
    }
}

impl Figures {
    fn now(operator: &Operator, who: &str) -> Result<Self, Refusal> {
        let state_dir = &operator.settings.agent.state_dir;
        let overview = GetStatus::default().answer(operator, who)?;
        let obstacles = Obstacles::now(operator)?;
        let reader = operator.read()?;
        let facts = Facts {
            operator,
            overview,
            now_ms: clock::wall_ms(),
        };

        let mut page = Self(Vec::new());
        page.add_agent(&facts, &obstacles);
        page.add_jobs(&facts);
        page.add_messages(&facts, &reader)?;
        page.add_destinations(&facts);
        page.add_outboxes(&facts);
        page.add_alert_hooks(&facts);
        page.add_event_webhook(&facts);
        page.add_disk(state_dir);
        page.add_backups(state_dir);
        page.add_clock(operator);
        page.add_counters(&facts, &reader)?;
        Ok(page)
    }

    fn gauge(&mut self, name: &'static str, help: &'static str, series: Vec<Series>) {
        self.0.push((MetricType::Gauge, name, help, series));
    }

    /// The encoder appends `_total` to the name.
    fn counter(&mut self, name: &'static str, help: &'static str, series: Vec<Series>) {
        self.0.push((MetricType::Counter, name, help, series));
    }

    fn add_agent(&mut self, facts: &Facts<'_>, obstacles: &Obstacles<'_>) {
        let versions = vec![
            ("version", env!("CARGO_PKG_VERSION").into()),
            ("sqlite_version", rusqlite::version().into()),
        ];
        self.gauge(
            "build_info",
            "Versions of Onceward and its bundled SQLite.",
            vec![(versions, 1.0)],
        );

        let held = obstacles
            .causes()
            .map(|(reason, why)| (vec![("reason", reason.into())], flag(why.is_some())));
        self.gauge(
            "held",
            "1 if sending is suspended for this reason.",
            held.into(),
        );

        let labels = |one: &Problem| {
            vec![
                ("kind", one.kind.as_str().into()),
                ("subject", one.subject.clone()),
                ("severity", one.severity.as_str().into()),
            ]
        };
        // A route can fail over to several fallbacks, and a series must not repeat.
        let series: BTreeMap<_, _> = facts
            .overview
            .problems
            .iter()
            .map(|one| (labels(one), f64::from(one.count.unwrap_or(1))))
            .collect();
        self.gauge(
            "problem",
            "Number of messages that this problem affects, or 1 if it has no count. Absent once it is resolved.",
            series.into_iter().collect(),
        );

        let threads = Thread::ALL.iter().map(|thread| {
            let name = thread.as_str().to_owned();
            let is_ok = !facts.overview.failing_threads.contains(&name);
            (vec![("thread", name)], flag(is_ok))
        });
        self.gauge(
            "thread_ok",
            "0 if a thread of this kind failed within the last two minutes.",
            threads.collect(),
        );
    }

    fn add_jobs(&mut self, facts: &Facts<'_>) {
        let job_ages = |time_ms: fn(&JobStatus) -> Option<i64>| -> Vec<Series> {
            let one = |job: &JobStatus| {
                Some((
                    vec![("name", job.name.clone())],
                    facts.age(Some(time_ms(job)?)),
                ))
            };
            facts.overview.jobs.iter().filter_map(one).collect()
        };
        self.gauge(
            "job_success_age_seconds",
            "Time since this job's last successful run.",
            job_ages(|job| job.last_success_ms),
        );
        self.gauge(
            "job_new_message_age_seconds",
            "Time since this job last queued a new message.",
            job_ages(|job| job.last_new_message_ms),
        );
    }

    fn add_messages(&mut self, facts: &Facts<'_>, reader: &Connection) -> Result<(), Refusal> {
        let unfinished = unfinished(facts, reader)?;
        self.gauge(
            "messages",
            "Messages that are unfinished or need attention.",
            unfinished,
        );
        self.gauge(
            "messages_due",
            "Queued messages that are due.",
            facts.per_destination(|one| one.load.waiting.into()),
        );
        let help = "How long the oldest due message has been waiting; 0 if none is due.";
        self.gauge(
            "oldest_due_age_seconds",
            help,
            facts.per_destination(|one| facts.age(one.load.oldest_ms)),
        );
        let undelivered = facts.per_destination(|one| one.load.undelivered.into());
        self.gauge(
            "messages_undelivered",
            "Undelivered messages from the last 7 days that have not been handled.",
            undelivered,
        );

        self.gauge(
            "messages_today",
            super::kind_metrics::HELP,
            super::kind_metrics::today(facts.operator, reader, facts.now_ms)?,
        );
        Ok(())
    }

    fn add_destinations(&mut self, facts: &Facts<'_>) {
        self.gauge(
            "destination_open",
            "1 if the agent can send to this destination.",
            facts.per_destination(|one| flag(one.sends())),
        );
        self.gauge(
            "destination_paused",
            "1 if an operator has paused this destination.",
            facts.per_destination(|one| flag(facts.is_paused(&one.name))),
        );
        let ok = facts.per_destination(|one| {
            flag(!facts.has_problem(ProblemKind::ReportsFailing, &one.name))
        });
        self.gauge(
            "destination_reports_ok",
            "0 if the vendor's delivery reports cannot be fetched.",
            ok,
        );

        let balances = facts.overview.destinations.iter().filter_map(|one| {
            let balance = one.balance.as_ref()?;
            let labels = vec![
                ("destination", one.name.clone()),
                ("currency", balance.unit.clone()),
            ];
            Some((labels, balance.amount))
        });
        self.gauge(
            "destination_balance",
            "Balance of the vendor account, if the vendor reports it.",
            balances.collect(),
        );
        let low = facts
            .per_destination(|one| flag(facts.has_problem(ProblemKind::BalanceLow, &one.name)));
        self.gauge(
            "destination_balance_low",
            "1 if the balance is below low_balance.",
            low,
        );
    }

    fn add_outboxes(&mut self, facts: &Facts<'_>) {
        let ok = facts.per_source(|one| Some(flag(one.is_ok())));
        self.gauge("outbox_ok", "0 if the agent cannot use this outbox.", ok);
        let waiting = facts.per_source(|one| one.waiting.map(f64::from));
        self.gauge(
            "outbox_messages",
            "Messages in this outbox that have not been ingested yet.",
            waiting,
        );

        // PostgreSQL rows wait for any agent, and perhaps for a paused destination, so their age
        // indicates no problem.
        let oldest = facts.per_source(|one| {
            let has_age = one.kind() == SourceKind::File && one.waiting.is_some();
            has_age.then(|| facts.age(one.oldest_ms))
        });
        let help = "Age of the oldest message that has not been ingested yet; 0 if there is none.";
        self.gauge("outbox_oldest_age_seconds", help, oldest);
    }

    fn add_alert_hooks(&mut self, facts: &Facts<'_>) {
        let ok = problems::hook_names(&facts.operator.settings).map(|name| {
            let is_failing = facts.has_problem(ProblemKind::AlertHookFailing, name);
            (vec![("hook", name.into())], flag(!is_failing))
        });
        self.gauge(
            "alert_hook_ok",
            "0 if alerts cannot be delivered to this hook.",
            ok.collect(),
        );
    }

    fn add_event_webhook(&mut self, facts: &Facts<'_>) {
        let webhook = |value: &dyn Fn(&inbox::EventWebhookStatus) -> f64| {
            facts
                .overview
                .event_webhook
                .iter()
                .map(value)
                .map(plain)
                .collect()
        };

        let ok = webhook(&|status| flag(status.problem.is_none()));
        self.gauge(
            "event_webhook_ok",
            "0 if the event webhook fails or is more than 5 minutes behind.",
            ok,
        );
        let pending = webhook(&|status| status.pending as f64);
        self.gauge(
            "event_webhook_pending",
            "Events that the webhook has not acknowledged.",
            pending,
        );
        let lag = webhook(&|status| facts.age(status.oldest_ms));
        self.gauge(
            "event_webhook_lag_seconds",
            "Age of the oldest pending event; 0 if there is none.",
            lag,
        );
    }

    fn add_disk(&mut self, state_dir: &Path) {
        let file_sizes = |suffix: &str| -> Vec<Series> {
            let size = |path: &Path| {
                std::fs::metadata(db::beside(path, suffix)).map_or(0, |file| file.len())
            };
            [
                ("inbox", inbox::path(state_dir)),
                ("outbox", sqlite::own_path(state_dir)),
            ]
            .map(|(name, path)| (vec![("database", name.into())], size(&path) as f64))
            .into()
        };

        self.gauge(
            "database_size_bytes",
            "Size of the database file.",
            file_sizes(""),
        );
        self.gauge(
            "wal_size_bytes",
            "Size of the database's write-ahead log.",
            file_sizes("-wal"),
        );

        let free = disk::free_bytes(state_dir).map(|free| free as f64);
        self.gauge(
            "disk_free_bytes",
            "Free disk space in the state directory.",
            free.map(plain).into_iter().collect(),
        );
    }

    fn add_backups(&mut self, state_dir: &Path) {
        let seconds =
            |age_ms: Option<i64>| Vec::from_iter(age_ms.map(|ms| plain(ms as f64 / 1_000.0)));
        let backup_age = seconds(last_backup::age_ms(state_dir));
        let help = "Time since the last backup completed; absent if there has been none.";
        self.gauge("last_backup_age_seconds", help, backup_age);

        let offsite = offsite::Record::read(state_dir);
        let age = |step| seconds(offsite.as_ref().and_then(|record| record.age_ms(step)));
        let help = "Time since the off-site backup was last uploaded or found up to date; absent if there is none.";
        self.gauge("offsite_copy_age_seconds", help, age(offsite::Step::Copy));
        let help = "Time since the off-site backup was last verified; absent if it never was.";
        self.gauge("offsite_proof_age_seconds", help, age(offsite::Step::Proof));
    }

    fn add_clock(&mut self, operator: &Operator) {
        // Only a running agent has watched the clock for long enough.
        let is_trusted = operator.dispatcher.is_none() || clock::now().trusted;
        self.gauge(
            "clock_trusted",
            "0 if the clock may be wrong, which delays advertising and messages with a send time or deadline.",
            vec![plain(flag(is_trusted))],
        );
    }

    fn add_counters(&mut self, facts: &Facts<'_>, reader: &Connection) -> Result<(), Refusal> {
        // A starting agent changes labels and counts together.
        let snapshot = reader.unchecked_transaction()?;
        let labels =
            counters::labels(&snapshot)?.unwrap_or_else(|| facts.configured_destinations());
        let finished = by_state(
            &labels,
            "outcome",
            State::is_finished,
            counters::finished(&snapshot)?,
        );
        let enqueued = inbox::taken_over(&snapshot)?;
        drop(snapshot);

        self.counter(
            "messages_enqueued",
            "Messages ingested from all outboxes.",
            vec![plain(enqueued as f64)],
        );
        let help = "Messages that ended in this status. A message in ERROR is counted again when it is settled.";
        self.counter("messages_finished", help, finished);
        self.counter(
            "duplicates_suppressed",
            "Duplicates from this source that the agent has ignored since it started. Excludes those that the database drops on INSERT.",
            duplicates(facts.operator, &facts.overview.sources),
        );
        Ok(())
    }
}

impl Collector for Figures {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        for (kind, name, help, series) in &self.0 {
            let mut metric = encoder.encode_descriptor(name, help, None, *kind)?;
            for (labels, value) in series {
                let mut one = metric.encode_family(labels)?;
                match kind {
                    MetricType::Counter => {
                        one.encode_counter::<NoLabelSet, f64, f64>(value, None)?
                    }
                    _ => one.encode_gauge(value)?,
                }
            }
        }
        Ok(())
    }
}

/// The messages that are unfinished or need attention, by destination and state.
fn unfinished(facts: &Facts<'_>, reader: &Connection) -> Result<Vec<Series>, Refusal> {
    let mut unfinished = Vec::new();
    for one in &facts.overview.destinations {
        let queued = one.load.waiting + one.load.later;
        unfinished.push((one.name.clone(), State::Pending, queued));
        unfinished.push((one.name.clone(), State::Sending, one.load.sending));
    }
    for state in State::ALL {
        if !state.needs_a_person() {
            continue;
        }
        let counts = inbox::count(reader, state)?;
        unfinished.extend(counts.into_iter().map(|(name, count)| (name, state, count)));
    }

    Ok(by_state(
        &facts.configured_destinations(),
        "state",
        |state| !state.is_finished() || state.needs_a_person(),
        unfinished,
    ))
}

/// The running agent's count of duplicates. A source without any has a series too, so that its
/// first increase is visible.
fn duplicates(operator: &Operator, sources: &[SourceStatus]) -> Vec<Series> {
    let mut counts = match &operator.dispatcher {
        Some(dispatcher) => dispatcher.duplicates.by_source(),
        None => BTreeMap::new(),
    };
    for source in sources {
        counts.entry(source.name.clone()).or_default();
    }

    counts
        .into_iter()
        .map(|(source, count)| (vec![("source", source)], count as f64))
        .collect()
}

/// A series without labels.
fn plain(value: f64) -> Series {
    (Vec::new(), value)
}

fn flag(is_so: bool) -> f64 {
    f64::from(u8::from(is_so))
}

/// Counts by destination and state. Missing series are 0, so that their first increase is visible.
fn by_state(
    destinations: &BTreeSet<String>,
    label: &'static str,
    states: fn(State) -> bool,
    counts: Vec<(String, State, impl Into<i64>)>,
) -> Vec<Series> {
    let mut table = BTreeMap::new();
    for name in destinations.iter().map(String::as_str).chain([OTHER]) {
        for state in State::ALL {
            if states(state) {
                table.insert((name, state), 0_i64);
            }
        }
    }

    for (name, state, count) in counts {
        let name = destinations.get(&name).map_or(OTHER, String::as_str);
        *table.entry((name, state)).or_default() += count.into();
    }

    let labels = |name: &str, state: State| {
        vec![
            ("destination", name.to_owned()),
            (label, state.as_str().to_lowercase()),
        ]
    };
    table
        .into_iter()
        .map(|((name, state), count)| (labels(name, state), count as f64))
        .collect()
}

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
use serde::{Deserialize, Serialize};

use crate::base::health::Thread;
use crate::base::{clock, disk};
use crate::model::condition::Scope;
use crate::model::lifecycle::Status as State;
use crate::model::problem::Problem;
use crate::model::problem::ProblemKind;
use crate::operations::destinations::obstacle::Obstacles;
use crate::operations::destinations::status::DestinationStatus;
use crate::operations::health::jobs::JobStatus;
use crate::operations::sources::status::SourceStatus;
use crate::operations::{GetStatus, Operator, Refusal, Request};
use crate::service::{last_backup, offsite, problems};
use crate::store::db;
use crate::store::inbox::queries::counters::{self, OTHER};
use crate::store::inbox::{self, SourceKind};
use crate::store::outbox::sqlite;

/// All metrics.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Metrics {}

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
type Series = (Vec<(&'static str, String)>, f64);

impl Figures {
    fn now(operator: &Operator, who: &str) -> Result<Self, Refusal> {
        let settings = &operator.settings;
        let state_dir = &settings.agent.state_dir;
        let overview = GetStatus::default().answer(operator, who)?;
        let obstacles = Obstacles::now(operator)?;
        let reader = operator.read()?;

        let mut unfinished = Vec::new();
        for one in &overview.destinations {
            let queued = one.load.waiting + one.load.later;
            unfinished.push((one.name.clone(), State::Pending, queued));
            unfinished.push((one.name.clone(), State::Sending, one.load.sending));
        }
        for state in State::ALL {
            if !state.needs_a_person() {
                continue;
            }
            let counts = inbox::count(&reader, state)?;
            unfinished.extend(counts.into_iter().map(|(name, count)| (name, state, count)));
        }

        let configured: BTreeSet<String> = settings
            .destinations
            .iter()
            .map(|one| one.name.clone())
            .collect();
        let unfinished = by_state(
            &configured,
            "state",
            |state| !state.is_finished() || state.needs_a_person(),
            unfinished,
        );

        // A starting agent changes labels and counts together.
        let snapshot = reader.unchecked_transaction()?;
        let labels = counters::labels(&snapshot)?.unwrap_or(configured);
        let finished = by_state(
            &labels,
            "outcome",
            State::is_finished,
            counters::finished(&snapshot)?,
        );
        let enqueued = inbox::taken_over(&snapshot)?;
        drop(snapshot);

        let now_ms = clock::wall_ms();
        let age = |since_ms: Option<i64>| {
            since_ms.map_or(0.0, |ms| (now_ms - ms).max(0) as f64 / 1_000.0)
        };
        let per_destination = |value: &dyn Fn(&DestinationStatus) -> f64| -> Vec<Series> {
            let known = overview
                .destinations
                .iter()
                .filter(|one| settings.destination(&one.name).is_some());
            known
                .map(|one| (vec![("destination", one.name.clone())], value(one)))
                .collect()
        };
        let has_problem = |kind, subject: &str| {
            overview
                .problems
                .iter()
                .any(|one| one.kind == kind && one.subject == subject)
        };
        let is_paused = |name: &str| {
            has_problem(ProblemKind::Paused, Scope::All.as_str())
                || has_problem(ProblemKind::Paused, name)
        };
        let per_source = |value: &dyn Fn(&SourceStatus) -> Option<f64>| -> Vec<Series> {
            let one = |one: &SourceStatus| Some((vec![("source", one.name.clone())], value(one)?));
            overview.sources.iter().filter_map(one).collect()
        };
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

        let held = obstacles
            .causes()
            .map(|(reason, why)| (vec![("reason", reason.into())], flag(why.is_some())));
        let versions = vec![
            ("version", env!("CARGO_PKG_VERSION").into()),
            ("sqlite_version", rusqlite::version().into()),
        ];
        let free = disk::free_bytes(state_dir).map(|free| free as f64);

        let mut page = Self(Vec::new());
        let mut gauge = |name, help, series| page.0.push((MetricType::Gauge, name, help, series));
        gauge(
            "build_info",
            "Versions of Onceward and its bundled SQLite.",
            vec![(versions, 1.0)],
        );
        gauge(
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
        let series: BTreeMap<_, _> = overview
            .problems
            .iter()
            .map(|one| (labels(one), f64::from(one.count.unwrap_or(1))))
            .collect();
        gauge(
            "problem",
            "Number of messages that this problem affects, or 1 if it has no count. Absent once it is resolved.",
            series.into_iter().collect(),
        );

        let threads = Thread::ALL.map(|thread| {
            let name = thread.name().to_owned();
            let is_ok = !overview.failing_threads.contains(&name);
            (vec![("thread", name)], flag(is_ok))
        });
        gauge(
            "thread_ok",
            "0 if a thread of this kind failed within the last two minutes.",
            threads.into(),
        );

        let job_ages = |time_ms: fn(&JobStatus) -> Option<i64>| -> Vec<Series> {
            let one = |job: &JobStatus| {
                Some((vec![("name", job.name.clone())], age(Some(time_ms(job)?))))
            };
            overview.jobs.iter().filter_map(one).collect()
        };
        gauge(
            "job_success_age_seconds",
            "Time since this job's last successful run.",
            job_ages(|job| job.last_success_ms),
        );
        gauge(
            "job_new_message_age_seconds",
            "Time since this job last queued a new message.",
            job_ages(|job| job.last_new_message_ms),
        );

        gauge(
            "messages",
            "Messages that are unfinished or need attention.",
            unfinished,
        );
        gauge(
            "messages_due",
            "Queued messages that are due.",
            per_destination(&|one| one.load.waiting.into()),
        );
        let help = "How long the oldest due message has been waiting; 0 if none is due.";
        gauge(
            "oldest_due_age_seconds",
            help,
            per_destination(&|one| age(one.load.oldest_ms)),
        );
        let undelivered = per_destination(&|one| one.load.undelivered.into());
        gauge(
            "messages_undelivered",
            "Undelivered messages from the last 7 days that have not been handled.",
            undelivered,
        );

        gauge(
            "messages_today",
            super::kind_metrics::HELP,
            super::kind_metrics::today(operator, &reader, now_ms)?,
        );

        gauge(
            "destination_open",
            "1 if the agent can send to this destination.",
            per_destination(&|one| flag(one.sends())),
        );
        gauge(
            "destination_paused",
            "1 if an operator has paused this destination.",
            per_destination(&|one| flag(is_paused(&one.name))),
        );
        let ok = per_destination(&|one| flag(!has_problem(ProblemKind::ReportsFailing, &one.name)));
        gauge(
            "destination_reports_ok",
            "0 if the vendor's delivery reports cannot be fetched.",
            ok,
        );
        let balances = overview.destinations.iter().filter_map(|one| {
            let balance = one.balance.as_ref()?;
            let labels = vec![
                ("destination", one.name.clone()),
                ("currency", balance.unit.clone()),
            ];
            Some((labels, balance.amount))
        });
        gauge(
            "destination_balance",
            "Balance of the vendor account, if the vendor reports it.",
            balances.collect(),
        );
        let low = per_destination(&|one| flag(has_problem(ProblemKind::BalanceLow, &one.name)));
        gauge(
            "destination_balance_low",
            "1 if the balance is below low_balance.",
            low,
        );

        let ok = per_source(&|one| Some(flag(one.is_ok())));
        gauge("outbox_ok", "0 if the agent cannot use this outbox.", ok);
        let waiting = per_source(&|one| one.waiting.map(f64::from));
        gauge(
            "outbox_messages",
            "Messages in this outbox that have not been ingested yet.",
            waiting,
        );
        // PostgreSQL rows wait for any agent, and perhaps for a paused destination, so their age
        // indicates no problem.
        let oldest = per_source(&|one| {
            let has_age = one.kind() == SourceKind::File && one.waiting.is_some();
            has_age.then(|| age(one.oldest_ms))
        });
        let help = "Age of the oldest message that has not been ingested yet; 0 if there is none.";
        gauge("outbox_oldest_age_seconds", help, oldest);

        let ok = problems::hook_names(settings).map(|name| {
            let is_failing = has_problem(ProblemKind::AlertHookFailing, name);
            (vec![("hook", name.into())], flag(!is_failing))
        });
        gauge(
            "alert_hook_ok",
            "0 if alerts cannot be delivered to this hook.",
            ok.collect(),
        );

        let webhook = |value: &dyn Fn(&inbox::EventWebhookStatus) -> f64| {
            overview
                .event_webhook
                .iter()
                .map(value)
                .map(plain)
                .collect()
        };
        let ok = webhook(&|status| flag(status.problem.is_none()));
        gauge(
            "event_webhook_ok",
            "0 if the event webhook fails or is more than 5 minutes behind.",
            ok,
        );
        let pending = webhook(&|status| status.pending as f64);
        gauge(
            "event_webhook_pending",
            "Events that the webhook has not acknowledged.",
            pending,
        );
        let lag = webhook(&|status| age(status.oldest_ms));
        gauge(
            "event_webhook_lag_seconds",
            "Age of the oldest pending event; 0 if there is none.",
            lag,
        );

        gauge(
            "database_size_bytes",
            "Size of the database file.",
            file_sizes(""),
        );
        gauge(
            "wal_size_bytes",
            "Size of the database's write-ahead log.",
            file_sizes("-wal"),
        );
        gauge(
            "disk_free_bytes",
            "Free disk space in the state directory.",
            free.map(plain).into_iter().collect(),
        );

        let backup_age = last_backup::age_ms(state_dir).map(|ms| plain(ms as f64 / 1_000.0));
        let help = "Time since the last backup completed; absent if there has been none.";
        gauge(
            "last_backup_age_seconds",
            help,
            backup_age.into_iter().collect(),
        );
        let offsite = offsite::Record::read(state_dir);
        let age = |step| {
            let age_ms = offsite.as_ref().and_then(|record| record.age_ms(step));
            Vec::from_iter(age_ms.map(|ms| plain(ms as f64 / 1_000.0)))
        };
        let help = "Time since the off-site backup was last uploaded or found up to date; absent if there is none.";
        gauge("offsite_copy_age_seconds", help, age(offsite::Step::Copy));
        let help = "Time since the off-site backup was last verified; absent if it never was.";
        gauge("offsite_proof_age_seconds", help, age(offsite::Step::Proof));

        // Only a running agent has watched the clock for long enough.
        let is_trusted = operator.dispatcher.is_none() || clock::now().trusted;
        gauge(
            "clock_trusted",
            "0 if the clock may be wrong, which delays advertising and messages with a send time or deadline.",
            vec![plain(flag(is_trusted))],
        );

        // The encoder appends `_total` to these names.
        let mut counter =
            |name, help, series| page.0.push((MetricType::Counter, name, help, series));
        counter(
            "messages_enqueued",
            "Messages ingested from all outboxes.",
            vec![plain(enqueued as f64)],
        );
        let help = "Messages that ended in this status. A message in ERROR is counted again when it is settled.";
        counter("messages_finished", help, finished);
        counter(
            "duplicates_suppressed",
            "Duplicates from this source that the agent has ignored since it started. Excludes those that the database drops on INSERT.",
            duplicates(operator, &overview.sources),
        );

        Ok(page)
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

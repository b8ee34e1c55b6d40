//! `status`: the sending state, the backlog, and what needs attention.

use serde::{Deserialize, Serialize};

use super::count::Backlog;
use super::jobs;
use super::status_summary::{backlog, brief, summarize};
use crate::base::clock::{self, DAY_MS};
use crate::model::problem::{Problem, ProblemKind};
use crate::model::unused::UnusedInput;
use crate::operations::destinations::obstacle::Obstacles;
use crate::operations::destinations::status::{AGES_S, DestinationStatus};
use crate::operations::health::adopt_review::unfinished_steps;
use crate::operations::health::jobs::JobStatus;
use crate::operations::sources::status::{COUNT_LIMIT, SourceStatus, sources};
use crate::operations::{Operator, Refusal, Request};
use crate::policy::Policy;
use crate::service::unused;
use crate::store::inbox::queries::later::Later;
use crate::store::inbox::rules::views;
use crate::store::inbox::{self, EventWebhookStatus, Load, SourceKind};

/// How everything stands.
#[derive(Clone, Debug, Default, Serialize, Deserialize, clap::Args)]
#[serde(default, deny_unknown_fields)]
pub struct GetStatus {
    /// Limit the command to this destination [default: all destinations]
    #[arg(value_name = "DESTINATION")]
    pub destination: Option<String>,
    /// Count queued messages by age
    #[arg(long)]
    pub by_age: bool,
}

/// The answer to [`GetStatus`].
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Overview {
    /// The agent's id, which its outboxes also record.
    pub agent: String,
    /// A summary: "Sending. 14 queued (oldest 3 min). 2 need attention."
    pub text: String,
    /// Problems and warnings with advice, the most serious first. Empty if all is well.
    pub remarks: Vec<String>,
    /// Everything that is wrong now, the most urgent first. Includes notices, which `remarks`
    /// omits.
    #[serde(default)]
    pub problems: Vec<Problem>,
    /// Whether at least one destination can send now.
    pub sends: bool,
    /// When an operator paused all sending, UTC milliseconds.
    pub paused_at_ms: Option<i64>,
    /// The operator's note on that pause.
    pub paused_note: Option<String>,
    /// A fault that stops all sending: its name and an explanation.
    pub fault: Option<(String, String)>,
    /// Kinds of threads that failed within the last two minutes, such as `relay`. `remarks` has the
    /// causes.
    #[serde(default)]
    pub failing_threads: Vec<String>,
    /// Messages reported as delivered today.
    pub delivered_today: u32,
    /// Messages that wait and expire within 24 hours.
    pub expiring: u32,
    /// The earliest of those deadlines, UTC milliseconds.
    pub expires_at_ms: Option<i64>,
    /// Messages that wait only because the clock is not trusted. `total` counts them as due later.
    #[serde(default)]
    pub waiting_for_clock: u32,
    /// The total backlog, including outboxes.
    pub total: Load,
    /// The count of a PostgreSQL outbox reached its limit, so the backlog may be larger.
    pub more: bool,
    /// Each destination of the settings, and others that messages still name.
    pub destinations: Vec<DestinationStatus>,
    /// Each outbox.
    pub sources: Vec<SourceStatus>,
    /// The state of `[events] webhook`, if it is set.
    #[serde(default)]
    pub event_webhook: Option<EventWebhookStatus>,
    /// The watched jobs.
    #[serde(default)]
    pub(crate) jobs: Vec<JobStatus>,
    /// The latest 20 inputs that were refused or partly ignored.
    #[serde(default)]
    pub(crate) unused_input: Vec<UnusedInput>,
    /// Like `text`, but without the cause of a stop, which `problems` has.
    #[serde(default)]
    pub(crate) brief: String,
    /// What is left to do after `adopt`. `remarks` ends with these.
    #[serde(default)]
    pub(crate) steps: Vec<String>,
    /// The parts of `total.later`, for the summary and the page.
    #[serde(skip)]
    pub(crate) later: Later,
}

const UNUSED_SHOWN: usize = 20;

impl Overview {
    /// The names of the sources that are not being read.
    pub(crate) fn unusable_sources(&self) -> Vec<&str> {
        let failing = self.sources.iter().filter(|source| !source.is_ok());
        let mut names = Vec::from_iter(failing.map(|source| source.name.as_str()));

        // A source that a rebuilt inbox has forgotten is only among the problems.
        for problem in &self.problems {
            let name = problem.subject.as_str();
            if problem.kind == ProblemKind::SourceUnusable && !names.contains(&name) {
                names.push(name);
            }
        }
        names
    }
}

impl Request for GetStatus {
    const NAME: &'static str = "status";
    type Answer = Overview;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Overview, Refusal> {
        let obstacles = Obstacles::now(operator)?;
        let reader = operator.read()?;
        let settings = &operator.settings;

        // Count outboxes before the inbox, so that a message ingested meanwhile is counted twice
        // rather than missed.
        let sources = if self.destination.is_none() {
            sources(operator, &reader)?
        } else {
            Vec::new()
        };

        let now_ms = clock::wall_ms();
        let Backlog {
            mut loads,
            for_clock,
            later,
        } = operator.backlog(&reader, now_ms)?;

        for known in &settings.destinations {
            if !loads.iter().any(|(name, _)| *name == known.name) {
                loads.push((known.name.clone(), Load::default()));
            }
        }
        if let Some(wanted) = &self.destination {
            loads.retain(|(name, _)| name == wanted);
            if loads.is_empty() {
                return Err(operator.no_destination(wanted));
            }
        }
        // The order of the settings, and then the destinations that are not in them.
        loads.sort_by_key(|(name, _)| {
            let position = settings
                .destinations
                .iter()
                .position(|one| one.name == *name);
            position.unwrap_or(usize::MAX)
        });

        let day = Policy::new(settings).day(now_ms);
        let ended = inbox::ended_on(&reader, &day)?;
        let mut total = Load::default();
        let mut destinations = Vec::new();
        for (name, load) in loads {
            total.add(&load);
            if name.is_empty() {
                continue; // PARKED, since no route has named one
            }

            let by_age = if self.by_age {
                by_age(&inbox::ages(&reader, &name, now_ms)?)
            } else {
                Vec::new()
            };
            let today = ended
                .iter()
                .filter(|(destination, ..)| *destination == name)
                .map(|(_, status, count)| (*status, *count))
                .collect();
            destinations.push(DestinationStatus {
                load,
                today,
                by_age,
                ..obstacles.of(&name)
            });
        }

        let mut all_later = Later::default();
        for (name, later) in &later {
            if self
                .destination
                .as_ref()
                .is_none_or(|wanted| name == wanted)
            {
                all_later.add(later);
            }
        }

        for source in &sources {
            all_later.add(&Later::scheduled(source.later, source.next_ms));
            total.add(&Load {
                waiting: source.waiting.unwrap_or(0),
                oldest_ms: source.oldest_ms,
                later: source.later,
                next_ms: source.next_ms,
                ..Load::default()
            });
        }

        let (expiring, expires_at_ms) = inbox::deadlines(&reader, now_ms + DAY_MS)?;
        let is_cut = |source: &SourceStatus| {
            source.kind() == SourceKind::Shared
                && source.waiting.unwrap_or(0) + source.later >= COUNT_LIMIT
        };
        let stops = obstacles.stops();
        let (paused_at_ms, paused_note) = obstacles.all_paused().unzip();

        let observed: Vec<_> = sources.iter().map(SourceStatus::observed).collect();
        let mut problems = operator.survey(&reader).all(&observed)?;
        if let Some(wanted) = &self.destination {
            // Counts of messages cover all destinations.
            problems.retain(|problem| {
                problem.count.is_none() && problem.destination().is_none_or(|name| name == wanted)
            });
        }
        let failed_threads = problems
            .iter()
            .filter(|problem| problem.kind == ProblemKind::ThreadFailed);

        let mut unused_input = unused::all(
            &reader,
            &settings.agent.state_dir,
            operator.dispatcher.as_ref(),
        )?;
        if self.destination.is_none() {
            unused_input.truncate(UNUSED_SHOWN);
        } else {
            unused_input.clear();
        }

        let mut overview = Overview {
            jobs: jobs::all(&reader, &problems)?,
            unused_input,
            agent: inbox::agent_id(&reader)?,
            text: String::new(),
            brief: String::new(),
            steps: Vec::new(),
            later: all_later,
            remarks: Vec::new(),
            sends: stops.is_empty() && destinations.iter().any(DestinationStatus::sends),
            paused_at_ms,
            paused_note: paused_note.flatten(),
            fault: obstacles
                .causes()
                .into_iter()
                .find_map(|(cause, why)| Some((cause.to_owned(), why?))),
            failing_threads: failed_threads
                .map(|problem| problem.subject.clone())
                .collect(),
            delivered_today: inbox::delivered_on(&reader, &day)?,
            expiring,
            expires_at_ms,
            waiting_for_clock: for_clock,
            total,
            more: sources.iter().any(is_cut),
            event_webhook: EventWebhookStatus::read(&reader, settings)?,
            destinations,
            sources,
            problems,
        };

        let troubled = match &self.destination {
            Some(name) => views::troubled_at(&reader, name, now_ms)?,
            None => overview
                .problems
                .iter()
                .filter_map(|problem| problem.count)
                .sum(),
        };
        let counts = backlog(&overview, &obstacles, troubled, now_ms);
        overview.brief = brief(&overview, &counts);
        (overview.text, overview.remarks) = summarize(&overview, &stops, counts);

        if self.destination.is_none() {
            overview.steps = unfinished_steps(operator, &reader)?;
            overview.remarks.extend(overview.steps.clone());
        }

        for status in &mut overview.destinations {
            let Some(destination) = settings.destination(&status.name) else {
                continue;
            };
            status.balance = inbox::AccountFacts::read(&reader, destination)?.balance;
        }
        Ok(overview)
    }
}

/// Counts ages in the buckets of [`AGES_S`], and a last one for all that are older.
fn by_age(ages: &[i64]) -> Vec<u32> {
    let mut counts = vec![0; AGES_S.len() + 1];
    for age_ms in ages {
        let bucket = AGES_S.iter().position(|step| *age_ms < step * 1_000);
        counts[bucket.unwrap_or(AGES_S.len())] += 1;
    }
    counts
}

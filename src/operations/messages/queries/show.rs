//! `show`: a message's status, history and available actions.

use serde::{Deserialize, Serialize};

use super::named::Found;
use super::story::{Choice, Telling};
use super::successor::Successor;
use super::summary::{Summary, with_opt_outs};
use crate::base::clock;
use crate::base::text::remark::Remark;
use crate::ingest::render;
pub(crate) use crate::model::content::FinalText;
use crate::model::content::Rendered;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::model::problem::ProblemKind;
use crate::model::reason::ReasonCode;
use crate::model::reports::Resemblance;
use crate::model::unused::UnusedInput;
use crate::operations::destinations::obstacle::Obstacles;
use crate::operations::messages::actions::correction::Part;
use crate::operations::messages::actions::resend::offers;
use crate::operations::text::words;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::policy::fitness;
use crate::service::unused;
use crate::store::inbox::history::time_changes::{TimeChange, time_changes};
use crate::store::inbox::queries::attention;
use crate::store::inbox::{self, Attempt, AuditEntry, By, Did, KeptReport};

/// One message.
#[derive(Clone, Debug, Default, Serialize, Deserialize, clap::Args)]
#[serde(deny_unknown_fields)]
pub struct Show {
    /// Message ID or deduplication key
    pub message: String,
    /// Source to use if the key exists in several outboxes
    #[serde(default)]
    #[arg(long, value_name = "NAME")]
    pub source: Option<String>,
    /// Show the full recipient and the payload
    #[serde(default)]
    #[arg(long)]
    pub reveal: bool,
}

/// The answer to [`Show`].
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "MessageHistory")]
pub struct Story {
    /// What happened: "The vendor accepted it at 15:04." The result of a `successor` comes first.
    pub happened: String,
    /// What happens next: "It is due at 08:00." Empty if nothing does.
    pub next: String,
    /// The actions that its state allows.
    pub you_can: Vec<Choice>,
    /// The fields that lists show.
    pub message: Summary,
    /// The correction or copy that has taken the place of this message, if this one has not arrived.
    /// Its result says whether the customer was notified.
    pub successor: Option<Successor>,
    /// The remaining fields.
    pub details: Details,
    /// Each request to the vendor.
    pub attempts: Vec<Attempt>,
    /// The vendor's delivery reports.
    pub reports: Vec<KeptReport>,
    /// Operator actions, and settlements by lookup.
    pub audit: Vec<AuditEntry>,
    /// For the page: why it cannot be resent. `next` says that too.
    #[serde(skip)]
    pub(crate) no_resend: Option<Remark>,
    /// For the page.
    #[serde(skip)]
    pub(crate) time_changes: Vec<TimeChange>,
}

/// The fields of a message that lists omit.
#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "MessageDetails")]
pub struct Details {
    /// Messages with the same ordering key are sent one at a time, in order.
    pub ordering_key: Option<String>,
    /// 0 (first) to 9.
    pub priority: u8,
    /// The earliest send time, UTC milliseconds.
    pub not_before_ms: i64,
    /// Its deadline, UTC milliseconds.
    pub expires_at_ms: Option<i64>,
    /// When the agent ingested it, UTC milliseconds.
    pub taken_at_ms: Option<i64>,
    /// W3C trace context.
    pub traceparent: Option<String>,
    /// The vendor's last code.
    pub vendor_code: Option<String>,
    /// The vendor's own id.
    pub vendor_ref: Option<String>,
    /// Messages at the vendor that may be this one. Only a person can decide that.
    pub resemblances: Vec<Resemblance>,
    /// The earlier message with the same ordering key that blocks this one.
    pub behind: Option<String>,
    /// Its texts as the vendor counts them, like `sms message: 84 of 90 bytes`.
    pub sizes: Vec<String>,
    /// The text and the number have been deleted.
    pub wiped: bool,
    /// The full recipient; only with `reveal`.
    pub recipient: Option<String>,
    /// What is sent, as JSON text; only with `reveal`.
    pub payload: Option<String>,
    /// The payload as the application wrote it, if rendering changed it; only with `reveal`.
    pub input: Option<String>,
    /// Such as SMS, LMS or ALIMTALK.
    pub message_type: Option<String>,
    /// What the customer reads on each channel; only with `reveal`.
    pub texts: Vec<FinalText>,
    /// What is wrong with its content but does not stop it, such as a missing mark of advertising.
    pub warnings: Vec<String>,
    /// For a held correction: the parts that differ from its original. Null if the original or its
    /// content is gone.
    pub differs: Option<Vec<Part>>,
}

/// The latest input with this key that was refused or partly ignored.
fn unused_input(
    operator: &Operator,
    reader: &rusqlite::Connection,
    key: &str,
) -> Result<Option<UnusedInput>, Refusal> {
    let state_dir = &operator.settings.agent.state_dir;
    let inputs = unused::all(reader, state_dir, operator.dispatcher.as_ref())?;
    Ok(inputs
        .into_iter()
        .find(|input| input.dedup_key.as_deref() == Some(key)))
}

/// Explains a key that has no message, because its input was refused.
fn refused(key: &str, input: &UnusedInput) -> String {
    let age = words::span(clock::wall_ms() - input.at_ms);
    format!(
        "{key:?} could not be queued. It came from {} {age} ago ({}). Correct the input and repeat it, or dismiss it with `onceward handled` and this key",
        input.origin,
        input.explanation()
    )
}

impl Request for Show {
    const NAME: &'static str = "show";
    type Answer = Story;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Story, Refusal> {
        let obstacles = Obstacles::now(operator)?;
        let reader = operator.read()?;

        let mut found = match operator.find(&reader, &self.message, self.source.as_deref()) {
            Err(mut refusal) if refusal.kind == Kind::NotFound => {
                if let Some(input) = unused_input(operator, &reader, &self.message)? {
                    refusal.text = refused(&self.message, &input);
                }
                return Err(refusal);
            }
            found => found?,
        };

        let telling = |record| Telling {
            operator,
            obstacles: &obstacles,
            reader: &reader,
            record,
        };
        let mut story = match &mut found {
            Found::Taken(record) => {
                if record.rendered.is_none() && !record.status.is_finished() {
                    let mut input = record.message.clone();
                    record.rendered = Some(render::predict(&operator.settings, &mut input));
                }
                self.in_inbox(&telling(record))?
            }
            Found::InOutbox(row, trouble) => {
                let trouble = trouble.take();
                self.in_outbox(operator, &obstacles, &row.message, &row.source, trouble)
            }
            Found::Elsewhere(record, agent) => {
                self.at_other_agent(&telling(record), agent.clone())?
            }
        };

        story.message.explain_wait(&reader, &obstacles)?;
        story.message.add_sheet_row(&reader)?;
        if story.message.opted_out {
            story.explain_opt_out();
        }

        // Not audited without an agent: the caller can then read the databases directly anyway.
        if self.reveal && operator.dispatcher.is_some() {
            let by = By::new(who, Did::Show, None);
            operator.audit(by, story.message.message_id.clone())?;
        }
        if let Some(shown) = &story.details.recipient {
            story.message.recipient.clone_from(shown);
        }

        Ok(story)
    }
}

impl Show {
    /// Asks for a message of any source, with personal data masked.
    pub(crate) fn of(message: &str) -> Self {
        Self {
            message: message.to_owned(),
            ..Self::default()
        }
    }

    /// The story of a message in this agent's inbox.
    fn in_inbox(&self, telling: &Telling<'_>) -> Result<Story, Refusal> {
        let Telling {
            operator,
            obstacles,
            reader,
            record,
        } = *telling;
        let message = &record.outgoing();

        let (mut happened, mut next) = telling.sentences()?;
        let mut successor = Successor::of(reader, record, operator.settings.agent.region)?;
        if let Some(successor) = &mut successor {
            let rows = inbox::named(reader, &successor.message.message_id, None)?;
            for next in inbox::records(reader, &rows)? {
                successor.message =
                    with_opt_out(operator, successor.message.clone(), &next.message);
            }
            happened = successor.lead(&happened);
        }

        let differs = Part::differing(reader, record, operator.settings.agent.region)?;
        if let Some(parts @ [_, ..]) = differs.as_deref() {
            let names = Vec::from_iter(parts.iter().map(|part| part.names().0));
            next += &format!(" It differs from its original in: {}.", names.join(", "));
        }
        let is_corrected = successor.as_ref().is_some_and(|one| one.is_correction);
        if !is_corrected {
            next += &telling.explain_invalid_number()?;
            next += &telling.explain_lost_fallback()?;
            next += telling.explain_matched_cancellation()?;
        }
        next += &telling.explain_corrections()?;

        let no_resend = match successor {
            None => offers::why_impossible(record, operator, reader)?,
            Some(_) => None,
        };
        if let Some(why) = &no_resend {
            next += &format!(" {}", words::sentence(&why.text));
        }

        let findings = telling.lookup_findings()?;
        next += &telling.explain_findings(&findings);

        let problems =
            attention::of_message(reader, message.message_id.as_str(), clock::wall_ms())?;
        if problems.contains(&ProblemKind::ToCall) {
            next += " Its list has changed since, so it is out of date: call the customer, then use `onceward handled`.";
        }
        if problems.contains(&ProblemKind::FarAhead) {
            next += " That is over ten years ahead. If it is no mistake, use `onceward handled`.";
        }
        let destination = message.destination.as_str();
        if matches!(record.status, Status::Pending | Status::Sent)
            && obstacles.is_practice(destination)
        {
            next += &format!(" {destination} is the mock vendor, which delivers no real messages.");
        }

        let you_can = telling.choices();
        let behind = if record.behind {
            inbox::first_in_line(reader, record)?.map(|(id, _)| id.to_string())
        } else {
            None
        };
        let details = Details {
            taken_at_ms: Some(record.taken_at_ms),
            vendor_code: record.vendor_code.clone(),
            vendor_ref: record.vendor_ref.clone(),
            resemblances: findings.resemblances,
            wiped: record.wiped,
            behind,
            differs,
            ..Details::new(
                &record.message,
                record.rendered.as_ref(),
                self.reveal,
                operator,
            )
        };

        Ok(Story {
            happened,
            next: next.trim_start().to_owned(),
            you_can,
            successor,
            details,
            no_resend,
            time_changes: time_changes(reader, message.message_id.as_str())?,
            attempts: inbox::attempts(reader, record.id)?,
            reports: inbox::reports(reader, &message.message_id)?,
            audit: inbox::actions(reader, message.message_id.as_str())?,
            message: with_opt_out(operator, Summary::from(record), message),
        })
    }

    /// The story of a message that is not ingested yet. `trouble` is what is wrong with its source.
    fn in_outbox(
        &self,
        operator: &Operator,
        obstacles: &Obstacles<'_>,
        message: &Message,
        source: &str,
        trouble: Option<String>,
    ) -> Story {
        let happened = format!("It was inserted {}.", obstacles.at(message.created_at_ms));
        let next = if let Some(why) = trouble {
            format!(
                "The agent cannot ingest it from {}: {why}.",
                words::outbox(source)
            )
        } else if let Some(why) = obstacles.stopped() {
            format!("The agent has not ingested it yet. {why}")
        } else if message.not_before_ms > clock::wall_ms() {
            format!("It is due {}.", obstacles.at(message.not_before_ms))
        } else {
            "The agent is about to ingest it.".into()
        };
        let you_can = if operator.is_shared(source) {
            Choice::to_stop(&message.message_id)
        } else {
            Vec::new()
        };

        let mut input = message.clone();
        let rendered = render::predict(&operator.settings, &mut input);
        let details = Details::new(&input, Some(&rendered), self.reveal, operator);
        let summary = with_opt_out(operator, Summary::in_outbox(message, source), message);
        Story {
            happened,
            next,
            you_can,
            details,
            ..Story::of(summary)
        }
    }

    /// The story of a message that another agent of a shared outbox has claimed.
    fn at_other_agent(&self, telling: &Telling<'_>, agent: String) -> Result<Story, Refusal> {
        let record = telling.record;
        let happened = match record.status {
            Status::Pending => {
                let at = telling.obstacles.at(record.taken_at_ms);
                format!("An agent ingested it {at}, and it has no final status yet.")
            }
            _ => telling.sentences()?.0,
        };
        let next = format!(
            "It belongs to the agent {agent}. For details, run this command on that agent's server."
        );

        let details = Details {
            taken_at_ms: Some(record.taken_at_ms),
            wiped: record.wiped,
            ..Details::new(&record.message, None, self.reveal, telling.operator)
        };
        let summary = Summary {
            agent: Some(agent),
            ..Summary::from(record)
        };
        Ok(Story {
            happened,
            next,
            details,
            ..Story::of(summary)
        })
    }
}

fn with_opt_out(operator: &Operator, summary: Summary, message: &Message) -> Summary {
    with_opt_outs(operator, [(summary, message)]).remove(0)
}

impl Story {
    /// Whether this is the `action` of one of its choices.
    pub(crate) fn offers(&self, action: &str) -> bool {
        self.you_can.iter().any(|choice| choice.action == action)
    }

    /// Says that the recipient has opted out, in place of every promise to send the message.
    fn explain_opt_out(&mut self) {
        if self.message.status == Status::Pending {
            // A job's next run may still end its refusal.
            if self.message.reason_code != Some(ReasonCode::JobWait) {
                self.next = "It will be SKIPPED: the recipient has opted out.".into();
            }
            self.you_can.retain(|choice| choice.action != "release");
            return;
        }

        self.next = format!(
            "{} The recipient has opted out, so it will be SKIPPED if you queue it again.",
            self.next
        )
        .trim_start()
        .into();
        for choice in &mut self.you_can {
            if choice.action == "release" {
                choice.text =
                    "To release it (it is sent only if the opt-out is removed first):".into();
            }
        }
    }

    fn of(message: Summary) -> Self {
        Self {
            happened: String::new(),
            next: String::new(),
            you_can: Vec::new(),
            message,
            successor: None,
            details: Details::default(),
            attempts: Vec::new(),
            reports: Vec::new(),
            audit: Vec::new(),
            no_resend: None,
            time_changes: Vec::new(),
        }
    }
}

impl Details {
    fn new(
        input: &Message,
        rendered: Option<&Rendered>,
        reveal: bool,
        operator: &Operator,
    ) -> Self {
        let message = &match rendered {
            Some(rendered) => rendered.apply(input.clone()),
            None => input.clone(),
        };
        let fit = fitness::check(&operator.settings, message);

        Self {
            ordering_key: message.ordering_key.clone(),
            priority: message.priority,
            not_before_ms: message.not_before_ms,
            expires_at_ms: message.expires_at_ms,
            traceparent: message.traceparent.clone(),
            sizes: fit
                .unwrap_or_default()
                .sizes
                .iter()
                .map(ToString::to_string)
                .collect(),
            recipient: reveal.then(|| message.recipient.clone()),
            payload: reveal.then(|| message.payload.clone()),
            input: (reveal && input.payload != message.payload).then(|| input.payload.clone()),
            message_type: rendered.map(|rendered| rendered.message_type.as_str().to_owned()),
            warnings: Vec::from_iter(render::kakao::audience_warning(&operator.settings, message)),
            texts: if reveal && rendered.is_some() {
                render::final_texts(&operator.settings, message)
            } else {
                Vec::new()
            },
            ..Self::default()
        }
    }
}

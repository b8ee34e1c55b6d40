//! `show`: a message's status, history and available actions.

use serde::{Deserialize, Serialize};

use super::named::Found;
use super::queue::{Summary, with_opt_outs};
use super::story::{Choice, Telling};
use crate::base::clock;
use crate::ingest::render;
pub use crate::model::content::FinalText;
use crate::model::content::Rendered;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::model::problem::ProblemKind;
use crate::model::reports::Resemblance;
use crate::operations::destinations::obstacle::Obstacles;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal, Request};
use crate::policy::fitness;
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
    /// What happened: "The vendor accepted it at 15:04."
    pub happened: String,
    /// What happens next: "It is due at 08:00." Empty if nothing does.
    pub next: String,
    /// The actions that its state allows.
    pub you_can: Vec<Choice>,
    /// The fields that lists show.
    pub message: Summary,
    /// The remaining fields.
    pub details: Details,
    /// Each request to the vendor.
    pub attempts: Vec<Attempt>,
    /// The vendor's delivery reports.
    pub reports: Vec<KeptReport>,
    /// Operator actions, and settlements by lookup.
    pub audit: Vec<AuditEntry>,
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
    #[serde(default)]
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
    #[serde(default)]
    pub texts: Vec<FinalText>,
    /// What is wrong with its content but does not stop it, such as a missing mark of advertising.
    #[serde(default)]
    pub warnings: Vec<String>,
}

impl Request for Show {
    const NAME: &'static str = "show";
    type Answer = Story;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Story, Refusal> {
        let obstacles = Obstacles::now(operator)?;
        let reader = operator.read()?;
        let summary =
            |summary, message: &Message| with_opt_outs(operator, [(summary, message)]).remove(0);
        let mut story = match operator.find(&reader, &self.message, self.source.as_deref())? {
            Found::Taken(mut record) => {
                if record.rendered.is_none() && !record.status.is_finished() {
                    record.rendered = Some(render::predict(
                        &operator.settings,
                        &mut record.message.clone(),
                    ));
                }
                let message = &record.outgoing();
                let telling = Telling {
                    operator,
                    obstacles: &obstacles,
                    reader: &reader,
                    record: &record,
                };
                let (happened, mut next) = telling.sentences()?;
                next += &telling.explain_corrections()?;
                let findings = telling.lookup_findings()?;
                next += &telling.explain_findings(&findings);
                let problems =
                    attention::of_message(&reader, message.message_id.as_str(), clock::wall_ms())?;
                if problems.contains(&ProblemKind::ToCall) {
                    next += " An update of its list has outdated it: call the customer, then use `onceward handled`.";
                }
                let destination = message.destination.as_str();
                if matches!(record.status, Status::Pending | Status::Sent)
                    && obstacles.is_practice(destination)
                {
                    next += &format!(
                        " {destination} is the mock vendor, which delivers no real messages."
                    );
                }
                Story {
                    happened,
                    next: next.trim_start().to_owned(),
                    you_can: telling.choices(),
                    details: Details {
                        taken_at_ms: Some(record.taken_at_ms),
                        vendor_code: record.vendor_code.clone(),
                        vendor_ref: record.vendor_ref.clone(),
                        resemblances: findings.resemblances,
                        wiped: record.wiped,
                        behind: match record.behind {
                            true => inbox::first_in_line(&reader, &record)?
                                .map(|(id, _)| id.to_string()),
                            false => None,
                        },
                        ..Details::new(
                            &record.message,
                            record.rendered.as_ref(),
                            self.reveal,
                            operator,
                        )
                    },
                    attempts: inbox::attempts(&reader, record.id)?,
                    reports: inbox::reports(&reader, &message.message_id)?,
                    audit: inbox::actions(&reader, message.message_id.as_str())?,
                    message: summary(Summary::from(&record), message),
                }
            }
            Found::InOutbox(message, source, trouble) => Story {
                happened: format!(
                    "It was inserted at {}.",
                    obstacles.time(message.created_at_ms)
                ),
                next: match (trouble, obstacles.stopped()) {
                    (Some(why), _) => {
                        format!(
                            "The agent cannot ingest it from {}: {why}.",
                            words::outbox(&source)
                        )
                    }
                    (None, Some(why)) => format!("The agent has not ingested it yet. {why}"),
                    (None, None) if message.not_before_ms > clock::wall_ms() => {
                        format!("It is due at {}.", obstacles.time(message.not_before_ms))
                    }
                    (None, None) => "The agent is about to ingest it.".into(),
                },
                you_can: match operator.is_shared(&source) {
                    true => Choice::to_stop(&message.message_id),
                    false => Vec::new(),
                },
                details: Details::predicted(message.clone(), self.reveal, operator),
                ..Story::of(summary(Summary::in_outbox(&message, &source), &message))
            },
            Found::Elsewhere(record, agent) => {
                let telling = Telling {
                    operator,
                    obstacles: &obstacles,
                    reader: &reader,
                    record: &record,
                };
                let happened = match record.status {
                    Status::Pending => {
                        let at = obstacles.time(record.taken_at_ms);
                        format!("An agent ingested it at {at}, and it has no final status yet.")
                    }
                    _ => telling.sentences()?.0,
                };
                Story {
                    happened,
                    next: format!(
                        "It belongs to the agent {agent}. For details, run this command on that agent's server."
                    ),
                    details: Details {
                        taken_at_ms: Some(record.taken_at_ms),
                        wiped: record.wiped,
                        ..Details::new(&record.message, None, self.reveal, operator)
                    },
                    ..Story::of(Summary {
                        agent: Some(agent),
                        ..Summary::from(&record)
                    })
                }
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
            let id = story.message.message_id.clone();
            operator.write(move |turn| turn.audit(&by, &id, None, None))?;
        }
        if let Some(shown) = &story.details.recipient {
            story.message.recipient.clone_from(shown);
        }
        Ok(story)
    }
}

impl Story {
    /// Replaces every promise to send the message.
    fn explain_opt_out(&mut self) {
        if self.message.status == Status::Pending {
            self.next = "It will be SKIPPED: the recipient has opted out.".into();
            self.you_can.retain(|choice| choice.action != "release");
            return;
        }
        self.next = format!(
            "{} The recipient has opted out, so it will be SKIPPED if you queue it again.",
            self.next
        )
        .trim_start()
        .into();
        for choice in self
            .you_can
            .iter_mut()
            .filter(|choice| choice.action == "release")
        {
            choice.text = "To release it (it is sent only if the opt-out is removed first):".into();
        }
    }

    fn of(message: Summary) -> Self {
        Self {
            happened: String::new(),
            next: String::new(),
            you_can: Vec::new(),
            message,
            details: Details::default(),
            attempts: Vec::new(),
            reports: Vec::new(),
            audit: Vec::new(),
        }
    }
}

impl Details {
    fn predicted(mut input: Message, reveal: bool, operator: &Operator) -> Self {
        let rendered = render::predict(&operator.settings, &mut input);
        Self::new(&input, Some(&rendered), reveal, operator)
    }

    fn new(
        input: &Message,
        rendered: Option<&Rendered>,
        reveal: bool,
        operator: &Operator,
    ) -> Self {
        let message =
            &rendered.map_or_else(|| input.clone(), |rendered| rendered.apply(input.clone()));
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
            warnings: render::warnings(&operator.settings, message),
            texts: if reveal && rendered.is_some() {
                render::final_texts(&operator.settings, message)
            } else {
                Vec::new()
            },
            ..Self::default()
        }
    }
}

//! The fields of a message that lists show.

use serde::{Deserialize, Serialize};

use crate::base::clock;
use crate::model::lifecycle::Status;
use crate::model::message::{Class, Message};
use crate::model::reason::{self, Reason, ReasonCode};
use crate::model::reports::Delivery;
use crate::model::wait::WaitReason;
use crate::operations::Operator;
use crate::operations::opt_outs::verdict;
use crate::operations::text::words;
use crate::policy::Policy;
use crate::store::inbox::Record;
use crate::store::inbox::lists::sheet_rows::{self, SheetRow};
use crate::store::inbox::record::list_keys;
use crate::store::outbox::shared::SharedRow;

/// A message in a list. Names are those of the table `inbox`.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "MessageSummary")]
pub struct Summary {
    /// The message ID, which is sent to the vendor as a reference.
    pub message_id: String,
    /// `outbox`, or an application's name.
    pub source: String,
    /// The event's key.
    pub dedup_key: String,
    /// The kind, which selects the route.
    pub kind: String,
    /// TRANSACTIONAL or ADVERTISING.
    pub class: String,
    /// The destination's name.
    pub destination: String,
    /// The masked recipient.
    pub recipient: String,
    /// The current status.
    pub status: Status,
    /// The message is not ingested yet.
    pub in_outbox: bool,
    /// The agent that owns the message, if it is another agent of a shared outbox.
    pub agent: Option<String>,
    /// A code and a detail, like `WINDOW: advertising goes out from 08:00 to 20:50`.
    pub reason: Option<String>,
    /// The code of the reason, for programs.
    pub reason_code: Option<ReasonCode>,
    /// DELIVERED or UNDELIVERED, if the vendor has reported it.
    pub delivery: Option<String>,
    /// Number of attempts.
    pub attempts: u32,
    /// When the application inserted it, UTC milliseconds.
    pub created_at_ms: i64,
    /// The next attempt of a PENDING message, UTC milliseconds.
    pub due_ms: Option<i64>,
    /// When the last request for it began, UTC milliseconds.
    pub asked_at_ms: Option<i64>,
    /// Time of the last change, UTC milliseconds.
    pub updated_at_ms: i64,
    /// The message is unfinished, and an opt-out will stop it.
    pub opted_out: bool,
    /// The customer may have it although its status does not say so, for example after a restore.
    pub in_doubt: bool,
    /// What it waits for, such as SCHEDULED or DESTINATION. Null once it needs nothing more.
    pub waits_for: Option<WaitReason>,
    /// For a message from a list, until its text is wiped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sheet_row: Option<SheetRow>,
    /// In a list: it has no result yet, but the account could not pay for its fallback.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) probably_undelivered: bool,
    /// For the page, which masks it in the key and the notes. Empty once it is wiped.
    #[serde(skip)]
    pub(crate) full_recipient: String,
    /// For the page: whether its recipient and payload were deleted.
    #[serde(skip)]
    pub(crate) is_wiped: bool,
    /// For the page: when the advertising hours begin, if it is scheduled outside them.
    #[serde(skip)]
    pub(crate) hours_ms: Option<i64>,
}

impl From<&Record> for Summary {
    fn from(record: &Record) -> Self {
        let message = record.outgoing();
        Self {
            message_id: message.message_id.to_string(),
            source: record.source.clone(),
            class: message.class.as_str().into(),
            destination: message.destination.to_string(),
            recipient: words::masked(&message.recipient),
            full_recipient: message.recipient,
            dedup_key: message.dedup_key,
            kind: message.kind,
            created_at_ms: message.created_at_ms,
            status: record.status,
            in_outbox: false,
            reason: record.reason.clone(),
            reason_code: reason::code(record.reason.as_deref()),
            delivery: record.delivery.clone(),
            attempts: record.attempts,
            due_ms: (record.status == Status::Pending).then_some(record.due_ms),
            asked_at_ms: record.asked_at_ms,
            in_doubt: record.doubt.is_some(),
            updated_at_ms: record.updated_at_ms,
            agent: None,
            opted_out: false,
            waits_for: None,
            sheet_row: None,
            probably_undelivered: false,
            is_wiped: record.wiped,
            hours_ms: None,
        }
    }
}

/// The name of the batch, for the key of a message from a list.
pub(crate) fn batch_of(dedup_key: &str) -> Option<&str> {
    let rest = dedup_key.strip_prefix(list_keys::PREFIX)?;
    let (name, _) = rest.split_once(':')?;
    Some(name)
}

/// Sets `opted_out` in the summary of each message that may still be sent.
pub(super) fn with_opt_outs<'a>(
    operator: &Operator,
    all: impl IntoIterator<Item = (Summary, &'a Message)>,
) -> Vec<Summary> {
    let mut all = Vec::from_iter(all);
    let policy = Policy::new(&operator.settings);
    for (summary, message) in &mut all {
        summary.wait_for_hours(message, &policy);
    }

    let unsent = all.iter_mut().filter(|(summary, _)| {
        matches!(
            summary.status,
            Status::Pending | Status::Held | Status::Parked | Status::Error
        )
    });

    let (summaries, messages): (Vec<_>, Vec<_>) =
        unsent.map(|(summary, message)| (summary, *message)).unzip();

    let verdicts = verdict::opted_out(operator, &messages);
    for (summary, opted_out) in summaries.into_iter().zip(verdicts) {
        summary.opted_out = opted_out;
    }
    all.into_iter().map(|(summary, _)| summary).collect()
}

impl Summary {
    /// See [`Reason::cause`].
    pub(crate) fn cause(&self) -> Option<ReasonCode> {
        Some(Reason::parse(self.reason.as_deref()?).cause())
    }

    pub(crate) fn delivery(&self) -> Option<Delivery> {
        self.delivery.as_deref().and_then(Delivery::parse)
    }

    pub(crate) fn is_delivered(&self) -> bool {
        self.delivery() == Some(Delivery::Delivered)
    }

    pub(crate) fn is_undelivered(&self) -> bool {
        self.delivery() == Some(Delivery::Undelivered)
    }

    /// The time at which a queued message is to go. `None` while it waits for the clock, because
    /// `due_ms` then says only when the clock is looked at again.
    pub(crate) fn expected_ms(&self) -> Option<i64> {
        self.due_ms
            .filter(|_| self.reason_code != Some(ReasonCode::Clock))
    }

    /// The dispatcher looks at a scheduled advertisement's hours only once it is due.
    fn wait_for_hours(&mut self, message: &Message, policy: &Policy) {
        let is_scheduled = message.not_before_ms > clock::wall_ms();
        if self.due_ms.is_some() && is_scheduled && self.class == Class::Advertising.as_str() {
            let advertisement = Message {
                class: Class::Advertising,
                ..message.clone()
            };
            self.hours_ms = policy.opens_at(&advertisement, message.not_before_ms);
        }
    }

    pub(super) fn add_sheet_row(&mut self, inbox: &rusqlite::Connection) -> rusqlite::Result<()> {
        self.sheet_row = sheet_rows::of_key(inbox, &self.dedup_key)?;
        Ok(())
    }

    /// The appointment, for a reminder.
    pub(crate) fn appointment(&self) -> Option<jiff::civil::DateTime> {
        self.sheet_row.as_ref()?.appointment()
    }

    /// The name of the batch, for a message from a list.
    pub(crate) fn batch(&self) -> Option<&str> {
        batch_of(&self.dedup_key)
    }

    pub(super) fn of_row(SharedRow { record, agent }: &SharedRow) -> Self {
        Self {
            in_outbox: agent.is_none(),
            agent: agent.clone(),
            ..Self::from(record)
        }
    }

    /// The summary of a message that is not ingested yet.
    pub fn in_outbox(message: &Message, source: &str) -> Self {
        Self {
            in_outbox: true,
            ..Self::from(&Record::not_ingested(message.clone(), source))
        }
    }
}

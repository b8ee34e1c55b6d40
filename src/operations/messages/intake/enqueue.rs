//! `enqueue`: inserts messages into `outbox.db`, and rejects invalid ones immediately.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::known::Stored;
use crate::base::{clock, disk};
use crate::config::Settings;
use crate::ingest::new_message::Accepted;
pub(crate) use crate::ingest::new_message::NewMessage;
use crate::ingest::render;
use crate::ingest::validate::FieldError;
use crate::model::content::{FinalText, typed_break};
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::operations::sources::store::OwnOutbox;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal, Request};
use crate::store::db::migrate::INBOX;
use crate::store::db::{self, Use};
use crate::store::inbox;
use crate::store::outbox::OWN;
use crate::store::outbox::sqlite::put;

/// Inserts messages in one transaction. An invalid message does not affect the others.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Enqueue {
    /// A few hundred at most; a file is sent in batches.
    pub messages: Vec<NewMessage>,
}

/// The response to [`Enqueue`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Enqueued {
    /// One result per message, in request order.
    pub messages: Vec<Put>,
    /// The status of each [`Put::Same`], by message id.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub known: BTreeMap<String, Status>,
    /// In a dry run, one for each message. `None` if the message is invalid.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) previews: Vec<Option<Preview>>,
    /// In a dry run: the settings file has edits that the running agent does not use yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) needs_reload: bool,
}

/// What a dry run shows of one message.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Preview {
    pub destination: String,
    pub class: String,
    /// The masked recipient.
    #[serde(default)]
    pub recipient: String,
    pub is_neutral: bool,
    pub texts: Vec<FinalText>,
    /// Warnings, such as who else gets the fallback.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// Why the customer may read another text than was meant.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub text_warnings: Vec<String>,
    /// The request to an HTTP destination, without secrets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
}

impl Preview {
    /// Builds a preview. `outgoing` is the routed and rendered `input`.
    pub(crate) fn of(input: &Message, outgoing: &Message, settings: &Settings) -> Self {
        let routed = Message {
            destination: outgoing.destination.clone(),
            ..input.clone()
        };
        Self {
            notes: render::kakao::notes(settings, &routed)
                .into_iter()
                .map(|note| note.text)
                .collect(),
            text_warnings: text_warnings(outgoing, settings),
            destination: outgoing.destination.to_string(),
            class: outgoing.class.as_str().to_owned(),
            recipient: words::masked(&outgoing.recipient),
            is_neutral: render::is_neutral(settings, outgoing),
            texts: render::final_texts(settings, outgoing),
            request: None,
        }
    }

    /// Like [`Self::of`], with the request.
    fn with_request(accepted: &Accepted, settings: &Settings) -> Self {
        let outgoing = &accepted.outgoing;
        let destination = settings.destination(outgoing.destination.as_str());

        let mut preview = Self::of(&accepted.message, outgoing, settings);
        if let Some(destination) = destination {
            let adapter = destination.adapter();
            preview.request = adapter.show_request(destination, outgoing);
            preview
                .notes
                .extend(adapter.request_notes(destination, outgoing));
        }
        preview
    }
}

fn text_warnings(outgoing: &Message, settings: &Settings) -> Vec<String> {
    const TYPED_BREAK: &str = "the text has \\n as two characters, not as a line break. For a line break, press Enter inside the quotes, \
        or write $'a\\nb' in Bash, or \"a\\nb\" in JSON and TOML";

    let mut warnings = Vec::new();
    if typed_break::is_in_payload(&outgoing.payload) {
        warnings.push(TYPED_BREAK.to_owned());
    }
    if let Some(destination) = settings.destination(outgoing.destination.as_str()) {
        warnings.extend(destination.adapter().text_warnings(destination));
    }
    warnings
}

/// The result of enqueueing one message.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case", tag = "result")]
pub enum Put {
    /// The message was added to the outbox.
    New {
        /// The new message's id.
        message_id: String,
        /// Warnings for the sender.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        remarks: Vec<String>,
    },
    /// A duplicate of an existing message. Nothing was added.
    Same {
        /// The id of the existing message.
        message_id: String,
    },
    /// The key exists with different content. The existing message is unchanged, and the new one is
    /// HELD for review.
    OtherContent {
        /// The id of the existing message.
        message_id: String,
    },
    /// The message is invalid, and was not added.
    Bad {
        /// The invalid field.
        field: String,
        /// What is wrong.
        why: String,
    },
}

impl From<FieldError> for Put {
    fn from(error: FieldError) -> Self {
        Self::Bad {
            field: error.field,
            why: error.problem,
        }
    }
}

/// A dry run of [`Enqueue`]. The ids of new messages are never used.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct PreviewEnqueue(pub(crate) Enqueue);

impl Request for PreviewEnqueue {
    const NAME: &'static str = "preview_enqueue";
    type Answer = Enqueued;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Enqueued, Refusal> {
        self.0.run(operator, Mode::DryRun)
    }
}

impl Request for Enqueue {
    const NAME: &'static str = "enqueue";
    type Answer = Enqueued;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Enqueued, Refusal> {
        self.run(operator, Mode::Insert)
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Mode {
    Insert,
    DryRun,
}

impl Enqueue {
    fn run(&self, operator: &Operator, mode: Mode) -> Result<Enqueued, Refusal> {
        let settings = &operator.settings;
        if disk::is_low(&settings.agent.state_dir) {
            return Err(Refusal::try_again(
                "the disk is nearly full, so nothing can be queued until space is freed",
            ));
        }

        // No agent of this release would send the messages if the inbox is too new. Producers may
        // be unable to open it at all.
        let inbox = inbox::path(&settings.agent.state_dir);
        if operator.dispatcher.is_none()
            && let Ok(reader) = db::open(&inbox, Use::Reading)
        {
            INBOX.check(&reader, &inbox)?;
        }

        let now_ms = clock::wall_ms();
        let checked: Vec<_> = self
            .messages
            .iter()
            .map(|one| one.accept(settings, now_ms))
            .collect();
        let valid: Arc<[Message]> = checked
            .iter()
            .flatten()
            .map(|accepted| accepted.message.clone())
            .collect();

        let stored = match mode {
            Mode::Insert => insert(operator, valid.clone())?,
            Mode::DryRun => preview(operator, &valid)?,
        };
        let mut inserted = stored.results.clone();
        super::known::correct_by_inbox(operator, &valid, &mut inserted);
        super::known::keep_first(operator, &stored, &valid, &mut inserted);
        if mode == Mode::Insert {
            count_duplicates(operator, &stored.results, &inserted);
        }

        let mut previews = Vec::new();
        if mode == Mode::DryRun {
            for result in &checked {
                let accepted = result.as_ref().ok();
                previews.push(accepted.map(|one| Preview::with_request(one, settings)));
            }
        }

        let mut inserted = inserted.into_iter();
        let result_of = |checked: Result<Accepted, FieldError>| match checked {
            Err(error) => error.into(),
            Ok(Accepted { remarks, .. }) => {
                match inserted.next().expect("one for each good message") {
                    put::Inserted::New(message_id) => Put::New {
                        message_id,
                        remarks,
                    },
                    put::Inserted::Same(message_id) => Put::Same { message_id },
                    put::Inserted::OtherContent(message_id) => Put::OtherContent { message_id },
                    put::Inserted::Refused(text) => {
                        let (field, why) = text.split_once(' ').unwrap_or_default();
                        Put::Bad {
                            field: field.to_owned(),
                            why: why.to_owned(),
                        }
                    }
                }
            }
        };
        let messages: Vec<Put> = checked.into_iter().map(result_of).collect();

        let known = super::known::statuses(operator, &stored, &self.messages, &messages);
        Ok(Enqueued {
            needs_reload: mode == Mode::DryRun && settings.is_outdated(),
            previews,
            messages,
            known,
        })
    }
}

fn insert(operator: &Operator, messages: Arc<[Message]>) -> Result<Stored, Refusal> {
    Ok(operator.outbox.write(messages.len(), move |tx| {
        let results = put::put(tx, &messages)?;
        Stored::read(tx, &messages, results)
    })?)
}

/// A dry run has a connection of its own, because it rolls its transaction back.
fn preview(operator: &Operator, messages: &[Message]) -> Result<Stored, Refusal> {
    OwnOutbox::open_for(Use::Own, operator)?.run(|outbox| {
        let results = put::preview(outbox, messages)?;
        Stored::read(outbox, messages, results)
    })
}

/// Counts the duplicates for which the outbox has stored no row. The relay counts the others when
/// it ingests their rows.
fn count_duplicates(
    operator: &Operator,
    outbox_results: &[put::Inserted],
    final_results: &[put::Inserted],
) {
    let Some(dispatcher) = &operator.dispatcher else {
        return;
    };

    let mut count = 0;
    for results in outbox_results.iter().zip(final_results) {
        if let (put::Inserted::Same(_), put::Inserted::Same(_)) = results {
            count += 1;
        }
    }
    dispatcher.duplicates.add(OWN, count);
}

//! The actions that `show` offers for a message, each with its command.

use serde::{Deserialize, Serialize};

use super::story::Telling;
use crate::base::clock;
use crate::base::text::shell;
use crate::model::lifecycle::Status;
use crate::model::message::{Class, MessageId};
use crate::operations::messages::actions::change::{Action, way_to_send};
use crate::operations::messages::actions::replace;
use crate::operations::messages::actions::resend::offers;
use crate::operations::messages::actions::settle::{NeverReceived, may_arrive_until};
use crate::policy::Policy;
use crate::store::inbox::rules::line::may_go_ahead;
use crate::store::inbox::rules::resend::Proof;
use crate::store::inbox::rules::same_text::SameTexts;

/// An action that is available for a message.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "AvailableAction")]
pub struct Choice {
    /// A label, such as "To cancel it:".
    pub text: String,
    /// The command, like `onceward release ow-1`.
    pub command: String,
    /// The last part of the API's path, like `release`. The command's flags, such as `--replace`,
    /// are fields of that request's body.
    pub action: String,
}

/// The action of `release --replace`. It has a name of its own, because a plain `release` would send
/// both versions.
const REPLACE: &str = "replace";

impl Choice {
    /// Builds the command `onceward ACTION ID FLAGS`.
    pub fn new(id: &MessageId, text: &str, action: &str, flags: &str) -> Self {
        Self {
            text: text.into(),
            command: format!("onceward {action} {}{flags}", shell::quoted(id.as_str())),
            action: action.into(),
        }
    }

    pub(crate) fn replaces(&self) -> bool {
        self.action == REPLACE
    }

    /// The actions that hold, cancel or reschedule a queued message.
    pub fn to_stop(id: &MessageId) -> Vec<Self> {
        vec![
            Self::new(id, "To put it on hold:", "hold", ""),
            Self::new(id, "To cancel it:", "cancel", ""),
            Self::to_reschedule(id),
        ]
    }

    fn to_reschedule(id: &MessageId) -> Self {
        Self::new(id, "To change its time:", "reschedule", " --at TIME")
    }
}

impl Telling<'_> {
    /// Whether it is due, and its deadline or the advertising hours need a trusted clock.
    fn waits_for_the_clock_anyway(&self) -> bool {
        let (message, now) = (self.record.outgoing(), clock::now());
        let needs_clock = message.class == Class::Advertising || message.expires_at_ms.is_some();
        needs_clock && !now.trusted && message.not_before_ms <= now.ms
    }

    /// The actions that the message's state allows. A message with an unknown outcome is resent
    /// only on explicit request.
    pub(crate) fn choices(&self) -> Vec<Choice> {
        let id = &self.record.message.message_id;
        let choice = |text: &str, action: &str, flags: &str| Choice::new(id, text, action, flags);

        let can_move = self.record.can_be_rescheduled(clock::wall_ms());

        match self.record.status {
            Status::Pending => {
                let mut all = Choice::to_stop(id);
                all.retain(|choice| can_move || *choice != Choice::to_reschedule(id));
                if self.record.due_ms > clock::wall_ms()
                    && !self.waits_for_the_clock_anyway()
                    && way_to_send(self.record, self.operator).is_some()
                {
                    // No release gets round the advertising hours.
                    let policy = Policy::new(&self.operator.settings);
                    let text = match policy.opens_at(&self.record.outgoing(), clock::wall_ms()) {
                        None => "To send it ahead of schedule:",
                        Some(begin_ms) if begin_ms < self.record.due_ms => {
                            "To send it when the advertising hours next begin:"
                        }
                        Some(_) => return all,
                    };
                    all.insert(0, choice(text, "release", " --now"));
                } else if may_go_ahead(self.reader, self.record, clock::wall_ms()) == Ok(true) {
                    all.insert(
                        0,
                        choice(
                            "To send it before that earlier message:",
                            "release",
                            " --now",
                        ),
                    );
                }
                all
            }
            Status::Held | Status::Parked => {
                let mut all = vec![choice("To cancel it:", "cancel", "")];
                if let Some(action) = way_to_send(self.record, self.operator) {
                    let now = if action == Action::ReleaseNow {
                        " --now"
                    } else {
                        ""
                    };
                    let send = if self.record.doubt.is_some() {
                        "To send it (a duplicate, if it was already sent):"
                    } else if self.record.is_held_conflict() {
                        "To send it as a second message for the same key:"
                    } else {
                        "To send it:"
                    };
                    all.insert(0, choice(send, "release", now));
                    all.extend(can_move.then(|| Choice::to_reschedule(id)));

                    if replace::is_possible(self.reader, self.record) {
                        let instead = "To send it instead of the other versions:";
                        let release = choice(instead, "release", &format!(" --replace{now}"));
                        let replacement = Choice {
                            action: REPLACE.into(),
                            ..release
                        };
                        all.insert(0, replacement);
                    }
                }
                all
            }
            Status::Error => {
                let mut all = vec![
                    choice("Ask the vendor. If it was sent:", "settle", " --sent"),
                    choice(
                        "If it did not arrive and should not be sent again:",
                        "settle",
                        " --failed",
                    ),
                ];
                let text = match NeverReceived::of(self.reader, self.record) {
                    NeverReceived::Sends => {
                        "If the vendor never received it and it should be sent again:"
                    }
                    NeverReceived::Fails => "If the vendor never received it (nothing is sent):",
                    NeverReceived::IsUnwanted | NeverReceived::IsRefused => return all,
                };
                let text = match may_arrive_until(self.reader, self.record) {
                    Ok(Some(until_ms)) => {
                        let time = self.obstacles.time(until_ms);
                        format!("Its request can still arrive, so ask again after {time}. {text}")
                    }
                    _ => text.to_owned(),
                };
                all.push(choice(
                    &text,
                    "settle",
                    " --not-sent --note \"HOW YOU KNOW\"",
                ));
                all
            }
            Status::Failed | Status::Sent
                if offers::is_possible(
                    self.record,
                    Proof::Complete,
                    self.operator,
                    self.reader,
                ) =>
            {
                let settings = &self.operator.settings;
                let Ok(Some(other)) = SameTexts::default().find(self.reader, self.record, settings)
                else {
                    return vec![choice("To send a new copy:", "resend", "")];
                };

                let text = format!("{other} has the same number and text. If that one is enough:");
                vec![
                    choice(&text, "handled", ""),
                    choice("To send a new copy as well:", "resend", ""),
                ]
            }
            _ => Vec::new(),
        }
    }
}

//! Records input that was refused or partly ignored, and ends its entries once they are handled.

use rusqlite::TransactionBehavior;
use serde::{Deserialize, Serialize};

use crate::base::clock;
use crate::model::problem::ProblemKind;
use crate::model::unused::{UnusedInput, without_values};
use crate::operations::sources::store::OwnOutbox;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::service;
use crate::store::db::Use;
use crate::store::inbox::By;
use crate::store::inbox::problems::unused::Handled;
use crate::store::outbox::OWN;
use crate::store::outbox::sqlite::unused::{self, Note};

/// Records unused input: in the inbox, or in `outbox.db` while the agent is stopped. Callers ignore
/// its failure, because their own response must stay as it is.
#[derive(Serialize, Deserialize)]
pub(crate) struct NoteUnused(pub(crate) Vec<UnusedInput>);

impl Request for NoteUnused {
    const NAME: &'static str = "note_unused";
    type Answer = ();

    fn answer(&self, operator: &Operator, _who: &str) -> Result<(), Refusal> {
        if self.0.is_empty() {
            return Ok(());
        }

        let inputs = self.0.clone();
        if operator.dispatcher.is_some() {
            return operator.write(move |turn| turn.note_unused(OWN, &inputs));
        }

        OwnOutbox::open_for(Use::Own, operator)?.run(|outbox| {
            let tx = outbox.transaction_with_behavior(TransactionBehavior::Immediate)?;
            for input in inputs {
                let note = Note {
                    input,
                    repeated_kind: None,
                };
                unused::add(&tx, &note)?;
            }
            tx.commit()
        })
    }
}

/// Ends the entry with this key, because its input has now been used.
#[derive(Serialize, Deserialize)]
pub(crate) struct AcceptUnused(pub(crate) String);

impl Request for AcceptUnused {
    const NAME: &'static str = "accept_unused";
    const ACTS: bool = true;
    type Answer = ();

    fn answer(&self, operator: &Operator, _who: &str) -> Result<(), Refusal> {
        operator.accept_unused(self.0.clone())
    }
}

impl Refusal {
    pub(crate) fn as_unused(&self, origin: &str, key: Option<&str>) -> UnusedInput {
        let field = self.field.as_deref().unwrap_or_default();
        UnusedInput::new(origin, key, field, &self.cause())
    }

    /// The cause of the refusal in a form that may be stored, without values from the input.
    pub(crate) fn cause(&self) -> String {
        let cause = match self.kind {
            Kind::BadData | Kind::Usage | Kind::Conflict | Kind::No => &self.text,
            Kind::NotFound => "a file or name was not found",
            Kind::Settings => "the settings are invalid",
            Kind::NotPermitted => "permission was denied",
            Kind::Unavailable | Kind::CannotCreate | Kind::Io | Kind::TryAgain => {
                "it could not be read or stored"
            }
        };
        without_values(cause)
    }
}

impl Operator {
    /// Like [`NoteUnused`] in an agent, but does not wait for the disk.
    pub(crate) fn note_unused_later(&self, inputs: Vec<UnusedInput>) {
        if let Some(dispatcher) = &self.dispatcher {
            dispatcher.write_later(move |turn| turn.note_unused(OWN, &inputs));
        }
    }

    /// Moves the entries that were noted outside the inbox into it. Call this before ending or
    /// erasing entries.
    pub(crate) fn collect_unused(&self) -> Result<(), Refusal> {
        let state_dir = &self.settings.agent.state_dir;
        Ok(service::unused::collect(state_dir, self.running()?)?)
    }

    pub(crate) fn count_unused(&self, handled: &Handled) -> Result<u32, Refusal> {
        Ok(handled.ids(&*self.read()?, clock::wall_ms())?.len() as u32)
    }

    pub(crate) fn handle_unused(&self, handled: Handled, by: By) -> Result<u32, Refusal> {
        self.write(move |turn| {
            turn.audit(&by, ProblemKind::InputUnused.as_str(), None, None)?;
            Ok(turn.end_unused(&handled)? as u32)
        })
    }

    /// Ends the entry of a list, of its rows or of an import, whose key is not that of a message.
    pub(crate) fn accept_unused(&self, key: String) -> Result<(), Refusal> {
        service::unused::forget(&self.settings.agent.state_dir, &key)?;
        let handled = Handled {
            key: Some(key),
            source: Some(OWN.into()),
            until_ms: i64::MAX,
        };
        if self.count_unused(&handled)? > 0 {
            self.write(move |turn| turn.end_unused(&handled))?;
        }
        Ok(())
    }
}

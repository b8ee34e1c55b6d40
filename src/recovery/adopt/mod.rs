//! `adopt`: resumes from a restored or copied inbox, and takes over outboxes that belong to another
//! agent. Waiting messages are put on hold, and only `release` sends them.
//!
//! A copy first gets a new agent id, so that no outbox belongs to it any more. Each outbox file is
//! then read and taken over (`outboxes.rs`), and the waiting messages are held. The last step
//! clears the mark that suspends sending.
//!
//! # Invariants
//!
//! - **`adopt` can be interrupted at any point and repeated.** Sending resumes only after its last
//!   step.
//! - **Nothing of a source is released before `adopt` has read it,** because the source may have a
//!   result or a cancellation that the inbox lacks. It stays marked as unadopted until then.

mod accounting;
mod mirrors;
mod moved;
mod outboxes;
mod preparation;

use serde::{Deserialize, Serialize};

pub(crate) use self::accounting::AccountForPeriod;
pub(crate) use self::moved::AdoptMoved;
use self::outboxes::take_all;
pub(super) use self::preparation::STEPS_BEFORE_ADOPT;
pub(crate) use self::preparation::StepsBeforeAdopt;
use crate::base::text::shell;
use crate::engine::dispatcher::Event;
use crate::lists::with_two_secrets;
use crate::operations::health::adopt_review::Review;
use crate::operations::opt_outs::await_lost_refusals;
use crate::operations::sources::forgotten::unblock;
use crate::operations::sources::unreadable;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::service::loss::{WRITTEN_OUTBOXES, revert};
use crate::store::inbox::identity::forgotten;
use crate::store::inbox::{self, By, Did, OWN, Revocation, Witness};
use crate::store::outbox::sqlite::{adopt, own_path};

const ROWS_PER_TURN: u32 = 256;

/// Adopts restored or copied databases.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Adopt {}

/// The answer to [`Adopt`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Adopted {
    /// What was done and what comes next, in a few sentences.
    pub text: String,
    /// Outboxes that this agent has taken over.
    pub sources: Vec<String>,
    /// Outboxes that it could not take over, and why. Running `adopt` again tries them again.
    pub left: Vec<(String, String)>,
    /// Messages that are HELD now.
    pub held: u32,
}

impl Request for Adopt {
    const NAME: &'static str = "adopt";
    const ACTS: bool = true;
    type Answer = Adopted;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Adopted, Refusal> {
        let is_copy = awaits_adopt(operator)?;
        let has_new_inbox = unrestored_revocation(operator)? == Some(Revocation::NewInbox);
        let has_forgotten = !forgotten::names(&*operator.read()?)?.is_empty();
        let former_agent = inbox::agent_id(&*operator.read()?)?;
        let mut awaited_jobs = String::new();
        if is_copy {
            check_restore_is_complete(operator)?;
            let id = inbox::new_agent_id(&operator.settings.agent.state_dir);
            let files = source_names(operator)?;
            awaited_jobs = await_lost_refusals(operator)?;
            operator.write(move |turn| {
                turn.become_new_agent(&id)?;
                turn.mark_unadopted(&files)
            })?;
        }

        let by = By::new(who, Did::Adopt, None);
        let mut adopted = take_all(operator, &by)?;
        if is_copy {
            hold(operator, None, Hold::Plain)?;
            for batch in with_two_secrets(operator)? {
                operator.write(move |turn| turn.hold_batch_with_two_secrets(&batch))?;
            }
        }

        let has_changed = is_copy || !adopted.sources.is_empty();
        if has_changed {
            operator.write(move |turn| {
                turn.settle_by_stored_reports()?;
                turn.clear_copy_mark()?;
                turn.audit(&by, &inbox::agent_id(turn)?, None, None)
            })?;
            // Starts a round of lookups for the messages in doubt.
            operator.running()?.send(Event::TryNow(None));
        }

        adopted.unblock_forgotten(operator, &By::new(who, Did::Adopt, None))?;

        adopted.held = inbox::on_hold(&*operator.read()?)?;
        let outcome = if has_changed || !adopted.left.is_empty() {
            adopted.in_words(operator, "New messages")?
        } else {
            format!(
                "Nothing to adopt: all databases already belong to this agent.{}",
                Review::of_all(operator)?
            )
        };

        let is_rebuilt =
            has_new_inbox || !is_copy && adopted.sources.iter().any(|name| name == OWN);
        if is_rebuilt || has_forgotten {
            adopted.text += &format!("{WRITTEN_OUTBOXES}\n");
        }
        if is_copy {
            adopted.text += "If these databases come from another server, keep the old server off for good, or both send the same messages.\n";
        }
        if (is_copy || is_rebuilt) && adopted.left.is_empty() {
            adopted.text += "Start any application that you have stopped.\n";
        }
        adopted.text += &awaited_jobs;
        adopted.text += &outcome;

        if let Some(ahead) = revert::finding(&operator.settings) {
            adopted.text += &format!("\n{}", revert::in_lines(&ahead, &operator.settings));
        }

        if is_copy {
            for source in &operator.settings.sources {
                adopted.text += &format!(
                    "\nThe messages of the shared outbox {0} stay with the agent that was restored or copied. If that one no longer runs, wait a \
  minute and take them over: `onceward source reassign {0} --from {1}`",
                    source.name,
                    shell::quoted(&former_agent)
                );
            }
        }
        Ok(adopted)
    }
}

/// Whether sending is suspended. It first lets the dispatcher notice a witness that was just revoked.
fn awaits_adopt(operator: &Operator) -> Result<bool, Refusal> {
    if Witness::revocation(&operator.settings.agent.state_dir).is_some() {
        operator.write(|turn| turn.check_for_copy())?;
    }
    Ok(inbox::needs_adopt(&*operator.read()?)?.is_some())
}

/// Why the witness was revoked, unless a restore has followed.
fn unrestored_revocation(operator: &Operator) -> Result<Option<Revocation>, Refusal> {
    let is_restored = inbox::restore_token(&*operator.read()?)?.is_some();
    Ok(Witness::revocation(&operator.settings.agent.state_dir).filter(|_| !is_restored))
}

/// Fails if the last restore has replaced `inbox.db`, which comes first, but not `outbox.db`. The
/// rows that were not ingested yet would be lost.
fn check_restore_is_complete(operator: &Operator) -> Result<(), Refusal> {
    let Some(token) = inbox::restore_token(&*operator.read()?)? else {
        return Ok(());
    };
    if adopt::restore_token(&own_path(&operator.settings.agent.state_dir))? == Some(token) {
        return Ok(());
    }

    let text = "the last restore was interrupted, and has not replaced outbox.db. Stop the agent and repeat `onceward restore`";
    Err(Refusal::new(Kind::Conflict, text))
}

/// The names of the sources that are outbox files.
fn source_names(operator: &Operator) -> Result<Vec<String>, Refusal> {
    let sources = operator.sources(&*operator.read()?)?;
    Ok(sources.into_iter().map(|source| source.name).collect())
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Hold {
    Plain,
    /// Also records that the message may have been sent.
    InDoubt,
}

/// Holds the waiting messages in the inbox, from one source or from all.
fn hold(operator: &Operator, source: Option<&str>, kind: Hold) -> Result<(), Refusal> {
    let mut after = 0;
    loop {
        let ids = inbox::unfinished(&*operator.read()?, source, after, ROWS_PER_TURN)?;
        let Some(last) = ids.last() else {
            return Ok(());
        };
        after = *last;

        operator.write(move |turn| {
            for id in &ids {
                turn.hold_for_restore(*id, kind == Hold::InDoubt)?;
            }
            Ok(())
        })?;
    }
}

impl Adopted {
    /// Ends the block of each forgotten source that was added again. That needs the relays, which
    /// run only once the inbox is adopted.
    fn unblock_forgotten(&mut self, operator: &Operator, by: &By) -> Result<(), Refusal> {
        let mut names = forgotten::names(&*operator.read()?)?;
        names.retain(|name| self.left.iter().all(|(left, _)| left != name));

        for name in names {
            match unblock(operator, &name, by) {
                Ok(lines) => self.text.extend(lines.into_iter().map(|line| line + "\n")),
                Err(why) => self.left.push((name, why.text)),
            }
        }
        Ok(())
    }

    /// The text for the operator. `messages` is the subject of the sentence that says what is sent.
    fn in_words(&self, operator: &Operator, messages: &str) -> Result<String, Refusal> {
        let left = self.left.iter().map(|(name, why)| {
            format!("The outbox {name} could not be adopted: {why}. Run `onceward adopt` again when that is fixed. ")
        });

        let mut missing = unreadable::steps_for_all(&*operator.read()?)?;
        for source in &operator.settings.sources {
            if let Err(why) = operator.batch_source(&source.name).has_all_keys() {
                missing.push(format!(
                    "The source {} cannot be read: {}. See `onceward check`.",
                    source.name, why.text
                ));
            }
        }

        for source in forgotten::unregistered(&*operator.read()?)? {
            missing.push(format!(
                "The source {} is missing: {}.",
                source.name,
                source.cause()
            ));
        }

        let state_dir = &operator.settings.agent.state_dir;
        let unknown = unreadable::unknown_mirrors(&*operator.read()?, state_dir)?;
        let has_all = self.left.is_empty() && missing.is_empty() && unknown.is_empty();
        let outcome = if has_all {
            "are sent as usual"
        } else {
            "from the other sources are sent"
        };
        let missing: String = missing.into_iter().map(|steps| steps + "\n").collect();
        Ok(format!(
            "{}{}{messages} {outcome}, unless sending is paused.{}{}",
            missing,
            left.collect::<String>(),
            mirrors::warn_of_missed_rows(operator),
            Review::of_all(operator)?
        ))
    }
}

#[cfg(test)]
mod tests;

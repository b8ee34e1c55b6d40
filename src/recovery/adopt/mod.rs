//! `adopt`: resumes from a restored or copied inbox, and takes over outboxes that belong to another
//! agent. Waiting messages are put on hold, and only `release` sends them.
//!
//! It can be interrupted at any point and repeated. Sending resumes only after its last step.

mod accounting;
mod mirrors;
mod moved;

use serde::{Deserialize, Serialize};

pub(crate) use self::accounting::AccountForPeriod;
pub(crate) use self::moved::AdoptMoved;
use crate::base::kill;
use crate::engine::dispatcher::{Event, RequestProgress};
use crate::ingest::route;
use crate::lists::with_two_secrets;
use crate::operations::health::adopt_review::Review;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::policy;
use crate::store::inbox::destinations::names::Names;
use crate::store::inbox::doubt::trace;
use crate::store::inbox::recovery::adopt::{AdoptedRow, Knowledge};
use crate::store::inbox::recovery::unadopted;
use crate::store::inbox::{self, By, Did, Witnessed};
use crate::store::outbox::follow::files;
use crate::store::outbox::sqlite::adopt::{self, Position};
use crate::store::outbox::sqlite::own_path;
use crate::store::outbox::{OWN, Source};

const ROWS_PER_TURN: u32 = 256;

/// Adopts restored or copied databases.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Adopt {}

/// The answer to [`Adopt`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Adopted {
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
        let is_copy = inbox::needs_adopt(&*operator.read()?)?.is_some();
        let former_agent = inbox::agent_id(&*operator.read()?)?;
        if is_copy {
            check_restore_is_complete(operator)?;
            let id = inbox::new_agent_id(&operator.settings.agent.state_dir);
            let files = Vec::from_iter(
                operator
                    .sources(&*operator.read()?)?
                    .into_iter()
                    .map(|source| source.name),
            );
            operator.write(move |turn| {
                turn.become_new_agent(&id)
                    .and_then(|()| turn.mark_unadopted(&files))
            })?;
        }
        let by = By::new(who, Did::Adopt, None);
        let mut adopted = take_all(operator, &by)?;
        if is_copy {
            hold(operator, None, false)?;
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
        adopted.held = inbox::on_hold(&*operator.read()?)?;
        adopted.text = match has_changed || !adopted.left.is_empty() {
            true => adopted.in_words(operator, "New messages")?,
            false => format!(
                "Nothing to adopt: all databases already belong to this agent.{}",
                Review::of_all(operator)?
            ),
        };
        for source in operator.settings.sources.iter().filter(|_| is_copy) {
            adopted.text += &format!(
                "\nThe messages of the shared outbox {0} stay with the agent that was restored or copied. If that one no longer runs, wait a \
  minute and take them over: `onceward source reassign {0} --from {former_agent}`",
                source.name
            );
        }
        Ok(adopted)
    }
}

/// A restore replaces `inbox.db` first. Without its `outbox.db`, the rows that were not ingested
/// yet would be lost.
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

/// Takes over each outbox file that does not belong to this agent yet.
fn take_all(operator: &Operator, by: &By) -> Result<Adopted, Refusal> {
    let (agent, witnessed, sources) = {
        let reader = operator.read()?;
        (
            inbox::agent_id(&reader)?,
            Witnessed::read(&reader)?,
            operator.sources(&reader)?,
        )
    };
    let mut adopted = Adopted::default();
    let removed = files::of_removed(
        &operator.settings.agent.state_dir,
        &inbox::sources(&*operator.read()?)?,
    );
    for source in sources
        .into_iter()
        .map(|source| Source {
            name: source.name,
            path: source.path.into(),
        })
        .chain(removed)
    {
        let taken = mirrors::create_if_lost(&source)
            .and_then(|()| Ok(adopt::served_by(&source)?))
            .and_then(|owner| {
                if owner.as_ref() == Some(&agent) {
                    return resume(operator, &source).map(|()| false);
                }
                let complete_after_ms = witnessed
                    .as_ref()
                    .filter(|one| owner.as_ref() == Some(&one.agent))
                    .map(|one| one.complete_after_ms);
                // `restore` has compared the messages of `outbox.db` already.
                let is_current =
                    complete_after_ms.is_some() || witnessed.is_some() && source.name == OWN;
                take(
                    operator,
                    &source,
                    &agent,
                    Knowledge {
                        is_current,
                        complete_after_ms,
                    },
                    by,
                )
                .map(|()| true)
            });
        if taken.is_ok() && unadopted::contains(&*operator.read()?, &source.name)? {
            let name = source.name.clone();
            operator.write(move |turn| turn.mark_adopted(&name))?;
        }
        match taken {
            Ok(true) => adopted.sources.push(source.name),
            Ok(false) => {}
            Err(why) => adopted.left.push((source.name, why.text)),
        }
    }
    Ok(adopted)
}

/// After a move, an outbox belongs to this agent already, but its application may have made
/// requests since the backup.
fn resume(operator: &Operator, source: &Source) -> Result<(), Refusal> {
    if !unadopted::contains(&*operator.read()?, &source.name)? {
        return Ok(());
    }
    mirrors::check_log(operator, source)?;
    await_requests(operator, source)
}

/// No message may overtake a cancellation that the relay has yet to apply.
fn await_requests(operator: &Operator, source: &Source) -> Result<(), Refusal> {
    let last_row = inbox::last_row(&*operator.read()?)?;
    operator
        .running()?
        .requests
        .report(&source.name, RequestProgress::CatchingUp { last_row });
    Ok(())
}

fn take(
    operator: &Operator,
    source: &Source,
    agent: &str,
    knowledge: Knowledge,
    by: &By,
) -> Result<(), Refusal> {
    // Stop the other agent's claims first, or it could send messages that the scan below has
    // already read.
    adopt::take(source, &adopt::interim_owner(agent))?;
    let name = source.name.clone();
    operator.write(move |turn| turn.add_unadopted(&name))?;
    hold(operator, Some(&source.name), !knowledge.is_current)?;

    let is_mirror = files::is_mirror(&source.path);
    if is_mirror {
        mirrors::doubt_unknown_rows(operator, source)?;
        mirrors::replay_requests(operator, source, Position::BeforeItsMessage)?;
    }

    let backup_rows = if source.name == OWN {
        trace::backup_rows(&*operator.read()?)?
    } else {
        0
    };
    let mut after = 0;
    loop {
        let (read, mut rows): (Vec<_>, Vec<_>) =
            adopt::states_after(&source.path, after, ROWS_PER_TURN, backup_rows)?
                .into_iter()
                .unzip();
        let Some(last) = read.last() else { break };
        after = last.place.id();
        for row in &mut rows {
            row.keeps_first = policy::route::keeps_first(&operator.settings, &row.message.kind);
        }
        import(operator, source, rows, knowledge, by)?;
    }
    import(
        operator,
        source,
        adopt::corrections(&source.path)?,
        knowledge,
        by,
    )?;
    // An inbox that was lost may have sent a row of a list before `outbox.db` heard of its return.
    if source.name == OWN && inbox::needs_adopt(&*operator.read()?)?.is_none() {
        operator.write(|turn| turn.note_missing_history())?;
    }

    replay_cancels(operator, source)?;
    if is_mirror {
        mirrors::replay_requests(operator, source, Position::AfterItsMessage)?;
    }

    await_requests(operator, source)?;
    let _ = kill::point("adopt-before-last-step");
    // Rows inserted since then are new, and are ingested as usual.
    Ok(adopt::take(source, agent)?)
}

fn import(
    operator: &Operator,
    source: &Source,
    mut rows: Vec<AdoptedRow>,
    knowledge: Knowledge,
    by: &By,
) -> Result<(), Refusal> {
    let names = Names::read(&*operator.read()?)?;
    for AdoptedRow { message, .. } in &mut rows {
        names.update(message);
        route::assign(message, &operator.settings.routes);
    }
    let name = source.name.clone();
    let by = by.doing(Did::Erase);
    let new_ids = operator.write(move |turn| {
        let mut new_ids = Vec::new();
        for row @ AdoptedRow { message, .. } in &rows {
            let new_id = |to| adopt::NewId {
                dedup_key: message.dedup_key.clone(),
                from: message.message_id.clone(),
                to,
            };
            new_ids.extend(turn.adopt_row(&name, row, knowledge, &by)?.map(new_id));
        }
        Ok(new_ids)
    })?;
    Ok(adopt::change_ids(&source.path, &new_ids)?)
}

fn replay_cancels(operator: &Operator, source: &Source) -> Result<(), Refusal> {
    let mut after = 0;
    loop {
        let cancels = adopt::answered_cancels(&source.path, after, ROWS_PER_TURN)?;
        let Some(last) = cancels.last() else {
            return Ok(());
        };
        after = last.row;
        let name = source.name.clone();
        operator.write(move |turn| turn.replay_cancels(&name, &cancels))?;
    }
}

/// Holds the waiting messages in the inbox, from one source or from all.
fn hold(operator: &Operator, source: Option<&str>, adds_doubt: bool) -> Result<(), Refusal> {
    let mut after = 0;
    loop {
        let ids = inbox::unfinished(&*operator.read()?, source, after, ROWS_PER_TURN)?;
        let Some(last) = ids.last() else {
            return Ok(());
        };
        after = *last;
        operator.write(move |turn| {
            ids.iter()
                .try_for_each(|id| turn.hold_for_restore(*id, adds_doubt))
        })?;
    }
}

impl Adopted {
    fn in_words(&self, operator: &Operator, messages: &str) -> Result<String, Refusal> {
        let left = self.left.iter().map(|(name, why)| {
            format!("The outbox {name} could not be adopted: {why}. Run `onceward adopt` again when that is fixed. ")
        });
        let mut missing =
            crate::operations::sources::unreadable::steps_for_all(&*operator.read()?)?;
        for source in &operator.settings.sources {
            if let Err(why) = operator.batch_source(&source.name).has_all_keys() {
                missing.push(format!(
                    "The source {} cannot be read: {}. See `onceward check`.",
                    source.name, why.text
                ));
            }
        }

        let has_all = self.left.is_empty() && missing.is_empty();
        let outcome = if has_all {
            "are sent as usual"
        } else {
            "of the other sources are sent"
        };
        Ok(format!(
            "{}{}{messages} {outcome}, unless sending is paused.{}{}",
            missing
                .into_iter()
                .map(|steps| steps + "\n")
                .collect::<String>(),
            left.collect::<String>(),
            mirrors::warn_of_missed_rows(operator),
            Review::of_all(operator)?
        ))
    }
}

//! Takes over the outbox files that belong to another agent, or to this agent's former id.
//!
//! The file first gets an interim owner, which stops the other agent's claims. Its rows and
//! cancellations are then applied to the inbox. Only the last step names this agent as the owner,
//! so a repeated `adopt` reads an unfinished file again.

use super::{Adopted, Hold, ROWS_PER_TURN, hold, mirrors};
use crate::base::kill;
use crate::engine::dispatcher::RequestProgress;
use crate::ingest::route;
use crate::operations::{Operator, Refusal};
use crate::policy;
use crate::store::inbox::doubt::trace;
use crate::store::inbox::identity::{forgotten, unadopted};
use crate::store::inbox::recovery::adopt::{AdoptedRow, Knowledge};
use crate::store::inbox::rules::names::Names;
use crate::store::inbox::{self, By, Did, Witnessed};
use crate::store::outbox::follow::files;
use crate::store::outbox::sqlite::adopt::{self, Position};
use crate::store::outbox::{OWN, Source};

enum Outcome {
    Taken,
    AlreadyOwn,
}

/// Takes over each outbox file that does not belong to this agent yet. A file that fails is listed
/// in [`Adopted::left`], and does not stop the others.
pub(super) fn take_all(operator: &Operator, by: &By) -> Result<Adopted, Refusal> {
    let reader = operator.read()?;
    let agent = inbox::agent_id(&reader)?;
    let witnessed = Witnessed::read(&reader)?;
    let sources = operator.sources(&reader)?;
    drop(reader);

    let current = sources.into_iter().map(|source| Source {
        name: source.name,
        path: source.path.into(),
    });
    let removed = files::of_removed(
        &operator.settings.agent.state_dir,
        &inbox::sources(&*operator.read()?)?,
    );

    let mut adopted = Adopted::default();
    for source in current.chain(removed) {
        let outcome = take_or_resume(operator, &source, &agent, witnessed.as_ref(), by);
        if outcome.is_ok() && unadopted::contains(&*operator.read()?, &source.name)? {
            // The review and the release that follow must not count a message that is cancelled.
            operator.await_requests(&source.name)?;

            let name = source.name.clone();
            operator.write(move |turn| turn.mark_adopted(&name))?;
        }

        match outcome {
            Ok(Outcome::Taken) => adopted.sources.push(source.name),
            Ok(Outcome::AlreadyOwn) => {}
            Err(why) => adopted.left.push((source.name, why.text)),
        }
    }
    Ok(adopted)
}

fn take_or_resume(
    operator: &Operator,
    source: &Source,
    agent: &str,
    witnessed: Option<&Witnessed>,
    by: &By,
) -> Result<Outcome, Refusal> {
    mirrors::create_if_lost(source)?;
    let owner = adopt::served_by(source)?;
    if owner.as_deref() == Some(agent) {
        resume(operator, source)?;
        return Ok(Outcome::AlreadyOwn);
    }

    let complete_after_ms = witnessed
        .filter(|witnessed| owner.as_ref() == Some(&witnessed.agent))
        .map(|witnessed| witnessed.complete_after_ms);
    // `restore` has compared the messages of `outbox.db` already.
    let is_current = complete_after_ms.is_some() || witnessed.is_some() && source.name == OWN;
    let knowledge = Knowledge {
        is_current,
        complete_after_ms,
    };

    take(operator, source, agent, knowledge, by)?;
    Ok(Outcome::Taken)
}

/// Catches up with an outbox that belongs to this agent already, as after a move. Its application
/// may have made requests since the backup.
fn resume(operator: &Operator, source: &Source) -> Result<(), Refusal> {
    if !unadopted::contains(&*operator.read()?, &source.name)? {
        return Ok(());
    }
    mirrors::check_log(operator, source)?;
    await_requests(operator, source)
}

/// Makes the source's messages wait until the relay has read its requests, so that none overtakes a
/// cancellation.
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
    let kind = if knowledge.is_current {
        Hold::Plain
    } else {
        Hold::InDoubt
    };
    hold(operator, Some(&source.name), kind)?;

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

    let corrections = adopt::corrections(&source.path)?;
    import(operator, source, corrections, knowledge, by)?;
    // An inbox that was lost may have sent a row of a list before `outbox.db` heard of its return.
    if source.name == OWN && inbox::needs_adopt(&*operator.read()?)?.is_none() {
        operator.write(|turn| turn.note_missing_history())?;
    }

    replay_cancels(operator, source)?;
    if is_mirror {
        mirrors::replay_requests(operator, source, Position::AfterItsMessage)?;

        let name = source.name.clone();
        operator.write(move |turn| forgotten::narrow_doubt_of_newcomer(turn, &name))?;
    }

    await_requests(operator, source)?;
    let _ = kill::point("adopt-before-last-step");
    // Rows inserted since then are new, and are ingested as usual.
    Ok(adopt::take(source, agent)?)
}

/// Applies rows to the inbox, and writes any new message ids back to the outbox.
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
        for row in &rows {
            if let Some(to) = turn.adopt_row(&name, row, knowledge, &by)? {
                new_ids.push(adopt::NewId {
                    dedup_key: row.message.dedup_key.clone(),
                    from: row.message.message_id.clone(),
                    to,
                });
            }
        }
        Ok(new_ids)
    })?;

    Ok(adopt::change_ids(&source.path, &new_ids)?)
}

/// Applies the outbox's answered cancellations to the inbox.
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

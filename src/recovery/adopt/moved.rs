//! `adopt --moved`: continues from a final backup as the same agent, so that nothing needs a
//! review.
//!
//! The messages of a source that cannot be read are held, because it may have their cancellations.

use serde::{Deserialize, Serialize};

use super::{Adopted, Hold, source_names, take_all};
use crate::lists::witness;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::service::loss::{self, revert};
use crate::store::inbox::recovery::moving::{self, FinalMark};
use crate::store::inbox::{self, By, Did, Witness};
use crate::store::outbox::Source;
use crate::store::outbox::sqlite::{adopt, waiting};

const NO_MOVE: &str = "no move is pending, because no final backup has been restored here. \
    Stop the agent, and run `onceward restore` with the folder that `onceward backup --final` has made";

/// The operator states that no server has run from this backup.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct AdoptMoved {}

impl Request for AdoptMoved {
    const NAME: &'static str = "adopt_moved";
    const ACTS: bool = true;
    type Answer = Adopted;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Adopted, Refusal> {
        if !super::awaits_adopt(operator)? {
            // A repetition takes over the outboxes that could not be read before.
            if moving::has_moved(&*operator.read()?)? {
                return super::Adopt {}.answer(operator, who);
            }
            return Err(Refusal::new(Kind::Conflict, NO_MOVE));
        }
        if super::unrestored_revocation(operator)?.is_some() {
            return Err(Refusal::new(Kind::Conflict, NO_MOVE));
        }

        super::check_restore_is_complete(operator)?;
        let mark = FinalMark::read(&*operator.read()?)?;
        let mark = mark
            .ok_or_else(|| refuse("this data is not from an unused `onceward backup --final`"))?;
        check_unused(operator, &mark)?;

        let by = By::new(who, Did::Move, None);
        let files = source_names(operator)?;
        operator.write(move |turn| turn.mark_unadopted(&files))?;
        let mut adopted = take_all(operator, &by)?;
        // A file that is missing may have cancelled any of its messages.
        for (name, _) in &adopted.left {
            super::hold(operator, Some(name), Hold::Plain)?;
        }

        witness::import(operator, &mark)?;
        let agent = mark.retirement.agent;
        operator.write(move |turn| {
            turn.complete_move()?;
            turn.audit(&by, &agent, None, None)
        })?;

        adopted.held = inbox::on_hold(&*operator.read()?)?;
        adopted.text = adopted.in_words(operator, "The move is complete. Queued messages")?;
        if revert::finding(&operator.settings).is_some() {
            let store = loss::command(&operator.settings.file, "backup --offsite");
            adopted.text += &format!(
                "\nRun `{store}`, to see whether this move has ended the problem of the off-site copy."
            );
        }
        Ok(adopted)
    }
}

fn refuse(why: &str) -> Refusal {
    let text = format!(
        "{why}. Run `onceward adopt` without --moved, which puts the waiting messages on hold"
    );
    Refusal::new(Kind::Conflict, text)
}

/// Fails if there is evidence against the operator's statement.
fn check_unused(operator: &Operator, mark: &FinalMark) -> Result<(), Refusal> {
    let reader = operator.read()?;
    let retired = &mark.retirement;
    if inbox::agent_id(&reader)? != retired.agent {
        return Err(refuse("`adopt` has already been run without --moved"));
    }

    let witness = Witness::open_to_read(&operator.settings.agent.state_dir)?;
    if witness.saw_later_turn(&retired.agent, retired.turn) {
        return Err(refuse("this server has run since that backup was made"));
    }

    for source in operator.sources(&reader)? {
        if !mark.sources.contains(&source.name) {
            continue;
        }

        let source = Source {
            name: source.name,
            path: source.path.into(),
        };
        // An outbox that cannot be read is reported afterwards.
        let (Ok(owner), Ok(page)) = (adopt::served_by(&source), waiting::page(&source.path, 0, 0))
        else {
            continue;
        };
        if owner.as_ref() != Some(&retired.agent) || page.last_change > mark.last_change {
            return Err(refuse(&format!(
                "another server has used the outbox {} since that backup was made",
                source.name
            )));
        }
    }
    Ok(())
}

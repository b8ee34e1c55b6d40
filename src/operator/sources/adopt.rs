//! `adopt`: goes on with a restored or copied inbox, and takes over outboxes that belong to another agent. What may have been
//! sent already is HELD then: only `release` sends it.
//!
//! It can be interrupted at any point and repeated. Messages flow again only after its last step.

use serde::{Deserialize, Serialize};

use crate::inbox::{self, Arrival, By};
use crate::ingest::route;
use crate::kill;
use crate::operator::text::words;
use crate::operator::{Operator, Refusal, Request};
use crate::outbox::Source;
use crate::outbox::sqlite::adopt::{self, MAY_BE_SENT};

/// Rows of one turn.
const BATCH: u32 = 256;

/// Goes on with copies.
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
        if is_copy {
            // Whatever this is a copy of may live on. With another id, each outbox has to be taken over from it.
            let id = inbox::new_agent_id(&operator.settings.agent.state_dir);
            operator.write(move |turn| inbox::set_agent_id(turn, &id))?;
        }
        let (agent, sources) = {
            let reader = operator.read()?;
            (inbox::agent_id(&reader)?, operator.sources(&reader)?)
        };
        let mut adopted = Adopted::default();
        for source in sources {
            let source = Source { name: source.name, path: source.path.into() };
            match take(operator, &source, &agent) {
                Ok(true) => adopted.sources.push(source.name),
                Ok(false) => {}
                Err(why) => adopted.left.push((source.name, why.text)),
            }
        }
        if is_copy {
            hold(operator, None)?;
        }
        if is_copy || !adopted.sources.is_empty() {
            let by = By { who: who.to_owned(), did: "ADOPT", note: None };
            operator.write(move |turn| {
                turn.clear_copy_mark()?;
                turn.audit(&by, &agent, None, None)
            })?;
        }
        adopted.held = inbox::on_hold(&*operator.read()?)?;
        adopted.text = adopted.in_words(is_copy);
        Ok(adopted)
    }
}

/// Takes over an outbox, unless it is this agent's already.
fn take(operator: &Operator, source: &Source, agent: &str) -> Result<bool, Refusal> {
    if adopt::served_by(source)?.as_deref() == Some(agent) {
        return Ok(false);
    }
    // From now on the other agent claims nothing more: it would send what we do not see any more.
    adopt::take(source, &format!("{agent}, which has not taken all of it over yet"))?;
    hold(operator, Some(&source.name))?;
    let mut after = 0;
    loop {
        let rows = adopt::rows_after(&source.path, after, BATCH)?;
        let Some((last, _)) = rows.last() else { break };
        let times = adopt::send_times(&source.path, after, last.place.id())?;
        after = last.place.id();
        let arrivals: Vec<Arrival> = rows
            .into_iter()
            .map(|(row, initial)| {
                let mut message = row.message;
                route::assign(&mut message, &operator.settings.routes);
                Arrival { message, initial }
            })
            .collect();
        let name = source.name.clone();
        operator.write(move |turn| {
            arrivals.iter().try_for_each(|arrival| turn.take_over(&name, arrival).map(drop))?;
            times.iter().try_for_each(|row| turn.adopt_send_time(&name, row))
        })?;
    }
    replay_cancels(operator, source)?;
    let _ = kill::point("adopt-before-last-step");
    // Rows that were inserted since are new, and go their usual way.
    adopt::take(source, agent)?;
    Ok(true)
}

fn replay_cancels(operator: &Operator, source: &Source) -> Result<(), Refusal> {
    let mut after = 0;
    loop {
        let cancels = adopt::answered_cancels(&source.path, after, BATCH)?;
        let Some(last) = cancels.last() else { return Ok(()) };
        after = last.row;
        let name = source.name.clone();
        operator.write(move |turn| turn.replay_cancels(&name, &cancels))?;
    }
}

/// Puts on hold what waits in the inbox, of one outbox or of all.
fn hold(operator: &Operator, source: Option<&str>) -> Result<(), Refusal> {
    let mut after = 0;
    loop {
        let ids = inbox::unfinished(&*operator.read()?, source, after, BATCH)?;
        let Some(last) = ids.last() else { return Ok(()) };
        after = *last;
        operator.write(move |turn| turn.hold(&ids, MAY_BE_SENT))?;
    }
}

impl Adopted {
    fn in_words(&self, was_copy: bool) -> String {
        if !was_copy && self.sources.is_empty() && self.left.is_empty() {
            return "Nothing to adopt: all databases already belong to this agent.".into();
        }
        let mut text = String::new();
        for (name, why) in &self.left {
            text += &format!(
                "The outbox {name} could not be adopted: {why}. Run `onceward adopt` again when that is fixed. "
            );
        }
        text += "New messages are sent as usual, unless sending is paused.";
        if self.held > 0 {
            let held = words::count(
                self.held,
                "message is on hold, because it may have been sent before",
                "messages are on hold, because they may have been sent before",
            );
            text += &format!(" {held}: see `onceward queue --state HELD`, then `release` or `cancel`.");
        }
        text
    }
}

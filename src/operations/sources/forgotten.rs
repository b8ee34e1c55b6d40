//! Brings back a followed source that a rebuilt inbox has forgotten.
//!
//! That takes `source add` and `adopt`, in either order. Whichever comes last calls [`unblock`].

use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::operations::text::words;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::store::db;
use crate::store::inbox::identity::forgotten;
use crate::store::inbox::recovery::twins;
use crate::store::inbox::sources::followed_path::followed_file;
use crate::store::inbox::{self, By};
use crate::store::outbox::Source;
use crate::store::outbox::follow::{Kinship, Mirror, SqliteLog, files};
use crate::store::outbox::sqlite::waiting;

const TWINS_PER_TURN: usize = 256;
/// How many of the relay's rounds may pass without an ingest.
const IDLE_ROUNDS_MAX: u32 = 10;

/// Asks whether a table that is about to be followed may be a forgotten source under a wrong name.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CheckSourceName {
    pub(crate) name: String,
}

impl Request for CheckSourceName {
    const NAME: &'static str = "check_source_name";
    /// A warning.
    type Answer = Option<String>;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Option<String>, Refusal> {
        let reader = operator.read()?;
        let all = forgotten::unregistered(&reader)?;
        let names = Vec::from_iter(all.into_iter().map(|source| source.name));
        if names.contains(&self.name)
            || names.is_empty()
            || followed_file(&reader, &self.name)?.is_some()
        {
            return Ok(None);
        }

        Ok(Some(format!(
            "Warning: before inbox.db was rebuilt, the agent followed a table as {}. If this is the same application, use its old name. Under the name {}, its messages can be sent twice.",
            names.join(", and another as "),
            self.name
        )))
    }
}

/// A warning, to follow the file's name, if this may not be the forgotten source's table.
pub(super) fn wrong_file(mirror: &Source, log: &mut SqliteLog) -> Result<Option<String>, Refusal> {
    if Mirror::kinship(&mirror.path, log)? != Kinship::Other {
        return Ok(None);
    }

    let name = &mirror.name;
    Ok(Some(format!(
        "lacks the rows that the agent last read from {name}, so it may be the wrong file. If it is, the application's cancellations are not read: release nothing, run `onceward source remove {name}`, and add the right file"
    )))
}

/// Refuses to give up a forgotten source whose table is followed under a wrong name. Its messages
/// could then be released under both names.
pub(super) fn check_removal(operator: &Operator, name: &str) -> Result<(), Refusal> {
    let mirror = files::of(&operator.settings.agent.state_dir, name);
    if !db::exists(&mirror.path)? {
        return Ok(());
    }

    let all = forgotten::unregistered(&*operator.read()?)?;
    let own = all.into_iter().filter(|source| source.name == name);
    for (newcomer, file) in own.flat_map(|source| source.newcomers) {
        if Mirror::kinship(&mirror.path, &mut SqliteLog::new(Path::new(&file)))? == Kinship::Same {
            let text = format!(
                "the table of {name} is now followed as {newcomer}, so its messages could go under both names. Run `onceward source remove {newcomer}`, and then `{}`, where FILE is {file}",
                forgotten::command(name)
            );
            return Err(Refusal::new(Kind::Conflict, text));
        }
    }
    Ok(())
}

/// Ends the block of a forgotten source, if it is registered. Its mirror must be adopted, and have
/// the whole log. Returns a line for each wrong name under which its messages were read.
pub(crate) fn unblock(operator: &Operator, name: &str, by: &By) -> Result<Vec<String>, Refusal> {
    let reader = operator.read()?;
    if !forgotten::contains(&reader, name)? || followed_file(&reader, name)?.is_none() {
        return Ok(Vec::new());
    }
    let wrong_names = forgotten::wrong_names(&reader, name)?;
    drop(reader);

    operator.await_requests(name)?;
    let mut lines = Vec::new();
    for wrong_name in &wrong_names {
        let count = cancel_twins(operator, name, wrong_name, by)?;
        lines.push(format!(
            "The table of {name} was also read as {wrong_name}. Cancelled {}, so that each message goes only once.",
            words::count(count, "duplicate", "duplicates")
        ));
    }

    let name = name.to_owned();
    operator.write(move |turn| forgotten::clear(turn, &name))?;
    Ok(lines)
}

/// Cancels one of each pair of messages that the two names have. Returns how many.
fn cancel_twins(
    operator: &Operator,
    name: &str,
    wrong_name: &str,
    by: &By,
) -> Result<u32, Refusal> {
    if followed_file(&*operator.read()?, wrong_name)?.is_some() {
        let text = format!(
            "its table is also followed as {wrong_name}. Run `onceward source remove {wrong_name}`"
        );
        return Err(Refusal::new(Kind::Conflict, text));
    }
    await_ingest(operator, name, wrong_name)?;

    let all = twins::all(&*operator.read()?, name, wrong_name)?;
    let mut total = 0;
    for batch in all.chunks(TWINS_PER_TURN) {
        let batch = batch.to_vec();
        let by = by.clone();
        total += operator.write(move |turn| {
            let mut count = 0;
            for twins in &batch {
                count += u32::from(turn.keep_one_twin(*twins, &by)?);
            }
            Ok(count)
        })?;
    }
    Ok(total)
}

/// Waits until the inbox has every row of both mirrors.
fn await_ingest(operator: &Operator, name: &str, wrong_name: &str) -> Result<(), Refusal> {
    let mut least = u32::MAX;
    let mut idle_rounds = 0;

    while idle_rounds < IDLE_ROUNDS_MAX {
        let left = not_ingested(operator, name)? + not_ingested(operator, wrong_name)?;
        if left == 0 {
            return Ok(());
        }

        idle_rounds = if left < least { 0 } else { idle_rounds + 1 };
        least = least.min(left);
        operator.await_requests(name)?;
    }
    Err(Refusal::try_again(format!(
        "the rows of the source {name} are not all ingested yet, so its messages stay blocked. Repeat this command"
    )))
}

pub(super) fn not_ingested(operator: &Operator, name: &str) -> Result<u32, Refusal> {
    let mirror = files::of(&operator.settings.agent.state_dir, name);
    if !db::exists(&mirror.path)? {
        return Ok(0);
    }

    let reader = operator.read()?;
    let (count, _) = waiting::count(&mirror.path, |key| inbox::has_key(&reader, name, key))?;
    Ok(count)
}

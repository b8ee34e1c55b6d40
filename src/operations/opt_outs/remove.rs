//! `suppress remove`.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Covers, OptOutsChanged, find, of_jobs, origin, record, replicate, scope, sync};
use crate::base::text::remark::remark;
use crate::base::text::shell;
use crate::model::recipient::{self, Recipient, RecipientError};
use crate::operations::{Operator, Refusal, Request};
use crate::store::inbox::rules::names::Names;
use crate::store::inbox::{By, Did};
use crate::store::outbox::suppress::log;
use crate::store::outbox::suppress::search::Matches;

/// Removes the opt-outs that have exactly this scope.
#[derive(Clone, Debug, Default, Serialize, Deserialize, clap::Args, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveOptOuts {
    /// Phone numbers in any format, or other recipients of an HTTP destination
    #[arg(value_name = "NUMBERS", required = true)]
    pub recipients: Vec<String>,
    /// The scope of the opt-outs.
    #[serde(default)]
    #[command(flatten)]
    pub covers: Covers,
}

impl Request for RemoveOptOuts {
    const NAME: &'static str = "remove_opt_outs";
    const ACTS: bool = true;
    type Answer = OptOutsChanged;

    fn answer(&self, operator: &Operator, who: &str) -> Result<OptOutsChanged, Refusal> {
        let scope = scope::normalize(&self.covers, operator)?;
        let mut result = OptOutsChanged::default();
        let (mut places, mut valid) = (Vec::new(), Vec::new());
        for (at, text) in self.recipients.iter().enumerate() {
            match Recipient::parse(text, operator.settings.agent.region) {
                Err(error @ (RecipientError::Empty | RecipientError::TooLong)) => {
                    result.bad.push((at, error.to_string()))
                }
                _ => {
                    places.push(at);
                    valid.push(text.trim().to_owned());
                }
            }
        }

        if let Some(dispatcher) = &operator.dispatcher {
            // A merge that is still pending would undo the removal.
            dispatcher
                .sync_opt_outs()
                .map_err(|error| Refusal::try_again(error.to_string()))?;
        }

        let matches = find(operator, &valid)?;
        let is_listed = |scope: &Covers| {
            valid
                .iter()
                .any(|text| !matches.exact(text, scope).is_empty())
        };
        // An existing row can be removed even if its scope is invalid.
        if !is_listed(&scope) {
            scope::validate(&scope, operator)?;
        }

        // Rows keep the name that their destination had when they were added.
        let mut scopes: Vec<Covers> = Names::read(&*operator.read()?)?
            .aliases(&scope.destination)
            .map(|name| Covers {
                destination: name.clone(),
                ..scope.clone()
            })
            .filter(is_listed)
            .collect();
        scopes.push(scope);

        let mut notes = BTreeSet::new();
        for scope in &scopes {
            let rows = valid.iter().flat_map(|text| matches.exact(text, scope));
            notes.extend(rows.filter_map(|row| row.note));
        }
        let ways_back = origin::ways_back(operator, &notes)?;

        for (at, text) in places.into_iter().zip(&valid) {
            let is_removed = |scope| !matches.exact(text, scope).is_empty();
            if scopes.iter().any(is_removed) {
                continue;
            }
            let commands = commands_to_lift(operator, &matches, text).join(" and ");
            if !commands.is_empty() {
                let why = format!(
                    "nothing was removed, because its opt-out has another scope. To lift that, run {commands}"
                );
                result.bad.push((at, why));
            }
        }
        result.bad.sort();

        let deleted = delete(operator, matches, valid.clone(), scopes.clone())?;
        let spellings = [valid.clone(), deleted.spellings].concat();
        result.changed = deleted.recipients;
        result.unchanged = (self.recipients.len() - result.bad.len()) as u32;
        result.unchanged = result.unchanged.saturating_sub(result.changed);

        for scope in &scopes {
            replicate::removals(operator, &spellings, scope, &mut result);
        }
        sync(operator, &mut result);
        if find(operator, &valid)?.rows().next().is_some() {
            result.warn(remark!(
                "OTHERS_APPLY",
                "other opt-outs still apply: see `onceward suppress list NUMBER`",
                "이 고객의 다른 수신 거부는 그대로 적용됩니다"
            ));
        }
        for remark in of_jobs::remarks(operator, &valid)? {
            result.warn(remark);
        }
        if result.changed > 0 {
            ways_back.into_iter().for_each(|one| result.warn(one));
        }
        let by = By::new(who, Did::OptIn, None);
        record(operator, by, &valid, &mut result);

        Ok(result.summarize("removed", "not there"))
    }
}

/// The commands that remove each of a recipient's opt-outs.
fn commands_to_lift(operator: &Operator, matches: &Matches, text: &str) -> Vec<String> {
    let mut commands = BTreeSet::new();
    for scope in matches.scopes(&recipient::keys(text, operator.settings.agent.region)) {
        let mut command = format!("`onceward suppress remove {}", shell::quoted(text));
        for (flag, value) in [
            ("dest", &scope.destination),
            ("channel", &scope.channel),
            ("class", &scope.class),
        ] {
            if !value.is_empty() {
                command += &format!(" --{flag} {}", shell::quoted(value));
            }
        }
        if !matches.exact(text, &scope).is_empty() {
            commands.insert(command + "`");
        }
    }
    Vec::from_iter(commands)
}

#[derive(Default)]
struct Deleted {
    /// The number of recipients that had an opt-out.
    recipients: u32,
    /// The recipient of each deleted row, as it was stored.
    spellings: Vec<String>,
}

fn delete(
    operator: &Operator,
    mut matches: Matches,
    recipients: Vec<String>,
    scopes: Vec<Covers>,
) -> Result<Deleted, Refusal> {
    Ok(operator.outbox.write(recipients.len(), move |tx| {
        let mut deleted = Deleted::default();
        for text in &recipients {
            let mut rows = Vec::new();
            for scope in &scopes {
                rows.extend(matches.delete(tx, text, scope, i64::MAX)?);
            }

            deleted.recipients += u32::from(!rows.is_empty());
            for row in &rows {
                deleted.spellings.push(row.recipient.lossy().into_owned());
            }
        }

        log::mark_audited(tx, deleted.spellings.len())?;
        Ok(deleted)
    })?)
}

//! Publishes changes to the agents that share a PostgreSQL outbox, in a form that release 0.1.0
//! understands too.
//!
//! For older agents, commands also publish each number's E.164 form and the single types of
//! `kakao`.

use std::collections::{BTreeSet, HashSet};

use super::{Covers, OptOutsChanged};
use crate::model::recipient;
use crate::operations::{Operator, Refusal};
use crate::policy::{channel, number};
use crate::store::inbox::opt_outs::Identity;
use crate::store::outbox::shared::stay_local;
use crate::store::outbox::suppress::rows;

#[derive(Clone, Copy, PartialEq)]
enum Change {
    Addition,
    Removal,
}

/// Publishes new opt-outs, and gives their local rows the time of the shared outbox.
pub(super) fn additions(
    operator: &Operator,
    recipients: &[String],
    scope: &Covers,
    note: Option<&str>,
    result: &mut OptOutsChanged,
) -> Result<(), Refusal> {
    let Some(at_ms) = publish(operator, recipients, scope, note, Change::Addition, result) else {
        return Ok(());
    };

    // Removals are compared by time, so all agents use the server's clock.
    let added = Vec::from_iter(recipients.iter().map(|text| Identity::new(text, scope)));
    Ok(operator.outbox.write(added.len(), move |tx| {
        for identity in &added {
            rows::set_time(tx, identity, at_ms)?;
        }
        Ok(())
    })?)
}

/// Publishes the removal of opt-outs.
pub(super) fn removals(
    operator: &Operator,
    recipients: &[String],
    scope: &Covers,
    result: &mut OptOutsChanged,
) {
    publish(operator, recipients, scope, None, Change::Removal, result);
}

/// Publishes a change in every shared outbox, with a warning for each one that fails. Returns the
/// time of the change at the first server that accepted it.
fn publish(
    operator: &Operator,
    recipients: &[String],
    scope: &Covers,
    note: Option<&str>,
    change: Change,
    result: &mut OptOutsChanged,
) -> Option<i64> {
    if operator.settings.sources.is_empty() || recipients.is_empty() {
        return None;
    }

    let opt_in = change == Change::Removal;
    let region = operator.settings.agent.region;
    let forms: Vec<String> = recipients
        .iter()
        .flat_map(|text| recipient::replicated_forms(text, region))
        .collect();
    let mut seen = HashSet::new();
    let is_needed = |form: &&str| {
        !opt_in || seen.insert((number::canonical(form), recipient::keys(form, region)))
    };
    let forms: Vec<&str> = forms.iter().map(String::as_str).filter(is_needed).collect();

    // Release 0.1.0 knows neither aliases nor groups of channels.
    let standard = channel::normalize(&scope.channel);
    let mut channels = BTreeSet::from([scope.channel.as_str(), &standard]);
    channels.extend(channel::members(&standard));

    let mut first_ms = None;
    for source in &operator.settings.sources {
        let published = operator.ask_shared(source, |server, _| {
            let mut at_ms = 0;
            for &channel in &channels {
                let covers = Covers {
                    channel: channel.to_owned(),
                    ..scope.clone()
                };
                at_ms = server.tell_opt_outs(&forms, &covers, note, opt_in)?;
            }

            let unusual = Vec::from_iter(
                recipients
                    .iter()
                    .map(String::as_str)
                    .filter(|text| !text.is_ascii()),
            );
            if opt_in || unusual.is_empty() {
                return Ok((at_ms, 0));
            }
            Ok((at_ms, server.count_unpublishable(&unusual)?))
        });

        match published {
            Ok((at_ms, unpublished)) => {
                first_ms = first_ms.or(Some(at_ms));
                result
                    .warnings
                    .extend((unpublished > 0).then(|| stay_local(unpublished)));
            }
            Err(error) => {
                let remedy = if opt_in {
                    "Run this command again later"
                } else {
                    "The agent retries while it runs"
                };
                result.warnings.push(format!(
                    "The change was not replicated to other servers: {error}. {remedy}."
                ));
            }
        }
    }
    first_ms
}

//! Publishes changes to the agents that share a PostgreSQL outbox, in a form that release 0.1.0
//! understands too.

use std::collections::{BTreeSet, HashSet};

use rusqlite::TransactionBehavior;

use super::{Covers, OptOutsChanged, in_outbox};
use crate::model::recipient;
use crate::operations::{Operator, Refusal};
use crate::policy::{channel, number};
use crate::store::db::Use;
use crate::store::inbox::opt_outs::Identity;
use crate::store::outbox::suppress::rows;

pub(super) fn additions(
    operator: &Operator,
    recipients: &[String],
    scope: &Covers,
    note: Option<&str>,
    result: &mut OptOutsChanged,
) -> Result<(), Refusal> {
    let Some(at_ms) = publish(operator, recipients, scope, note, false, result) else {
        return Ok(());
    };
    // Removals are compared by time, so all agents use the server's clock.
    in_outbox(operator, Use::Own, |outbox| {
        let tx = outbox.transaction_with_behavior(TransactionBehavior::Immediate)?;
        recipients
            .iter()
            .try_for_each(|text| rows::set_time(&tx, &Identity::new(text, scope), at_ms))?;
        tx.commit()
    })
}

pub(super) fn removals(
    operator: &Operator,
    recipients: &[String],
    scope: &Covers,
    result: &mut OptOutsChanged,
) {
    publish(operator, recipients, scope, None, true, result);
}

/// Returns the time of the change at the first server that accepted it.
fn publish(
    operator: &Operator,
    recipients: &[String],
    scope: &Covers,
    note: Option<&str>,
    opt_in: bool,
    result: &mut OptOutsChanged,
) -> Option<i64> {
    if operator.settings.sources.is_empty() || recipients.is_empty() {
        return None;
    }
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
            channels.iter().try_fold(0, |_, &channel| {
                server.tell_opt_outs(
                    &forms,
                    &Covers {
                        channel: channel.to_owned(),
                        ..scope.clone()
                    },
                    note,
                    opt_in,
                )
            })
        });
        match published {
            Ok(at_ms) => first_ms = first_ms.or(Some(at_ms)),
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

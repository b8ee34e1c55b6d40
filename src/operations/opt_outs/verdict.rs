//! Predicts which queued messages an opt-out will stop, for `show`, `queue` and the page.

use super::in_outbox;
use crate::ingest::render;
use crate::model::content::MessageType;
use crate::model::message::Message;
use crate::operations::Operator;
use crate::policy::consent;
use crate::store::inbox::opt_outs::refusals;
use crate::store::inbox::rules::names::Names;
use crate::store::outbox::suppress::search::Matches;

/// For each message, whether an opt-out covers it now. Empty if the list is unreadable, which must
/// not hide the messages themselves.
pub(crate) fn opted_out(operator: &Operator, messages: &[&Message]) -> Vec<bool> {
    if messages.is_empty() {
        return Vec::new();
    }

    let region = operator.settings.agent.region;
    let inbox = operator.read().ok();
    let keys = Vec::from_iter(
        messages
            .iter()
            .map(|message| consent::keys(message, region)),
    );
    let Ok(matches) = in_outbox(operator, |outbox| {
        Matches::of_keys(
            outbox,
            inbox.as_deref(),
            region,
            keys.iter().flatten().cloned(),
        )
    }) else {
        return Vec::new();
    };

    let inbox = inbox.and_then(|inbox| inbox.snapshot().ok());
    let names = inbox
        .as_deref()
        .and_then(|inbox| Names::under(inbox, &operator.settings).ok())
        .unwrap_or_default();
    let is_covered = |(message, keys): (&&Message, &Vec<String>)| {
        let mut scopes = matches.scopes(keys);
        if let Some(inbox) = &inbox {
            let refused = refusals::with_keys(inbox, keys).unwrap_or_default();
            scopes.extend(refused.into_iter().map(|refusal| refusal.scope));
        }
        if scopes.is_empty() {
            return false;
        }

        let mut routed = (*message).clone();
        names.update(&mut routed);
        // Rendering a rendered message changes neither its class nor its channels.
        let rendered = render::predict(&operator.settings, &mut routed);
        names.extend_opt_outs(&mut scopes);
        scopes.retain(|scope| {
            rendered.message_type != MessageType::Invalid || scope.covers_all_channels()
        });
        consent::judge_at(&operator.settings, &scopes, &rendered.apply(routed)).is_some()
    };

    messages.iter().zip(&keys).map(is_covered).collect()
}

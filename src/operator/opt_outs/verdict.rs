//! Predicts which queued messages an opt-out will stop, for `show`, `queue` and the page.

use super::in_outbox;
use crate::db::Use;
use crate::ingest::route;
use crate::message::Message;
use crate::operator::Operator;
use crate::outbox::suppress::search::Matches;
use crate::policy::consent;

/// For each message, whether an opt-out covers it now. Empty if the list is unreadable, which must not hide the messages themselves.
pub(crate) fn opted_out(operator: &Operator, messages: &[&Message]) -> Vec<bool> {
    if messages.is_empty() {
        return Vec::new();
    }
    let (region, inbox) = (operator.settings.agent.region, operator.read().ok());
    let keys = messages.iter().flat_map(|message| consent::keys(message, region));
    let Ok(matches) =
        in_outbox(operator, Use::Reading, |outbox| Matches::of_keys(outbox, inbox.as_deref(), region, keys))
    else {
        return Vec::new();
    };
    let is_covered = |message: &Message| {
        let mut routed = message.clone();
        route::assign(&mut routed, &operator.settings.routes);
        consent::judge(&matches.scopes(&consent::keys(message, region)), &routed).is_some()
    };
    messages.iter().copied().map(is_covered).collect()
}

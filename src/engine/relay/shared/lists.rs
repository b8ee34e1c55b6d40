//! Holds the lists that `source reassign` has taken from this agent, because another server may send
//! to their customers now. See `src/store/outbox/list_owner.rs`.

use super::ask;
use crate::engine::relay::{Link, RelayError};
use crate::store::inbox;
use crate::store::outbox::batches::Definition;

pub(super) fn follow(link: &mut Link) -> Result<(), RelayError> {
    let owner = ask(link, |store, _| store.list_owner())?;
    if owner.given_up.is_empty() && owner.heirs.is_empty() {
        return Ok(());
    }

    for list in Definition::parse_all(&inbox::lists::batches::definitions(&link.inbox)?) {
        let key = list.key();
        if owner.has_taken(&link.inbox, &list)?
            && !inbox::lists::batches::was_reassigned(&link.inbox, &key)?
        {
            link.write(move |turn| turn.hold_reassigned_list(&key))?;
        }
    }
    Ok(())
}

//! Loads the messages that a batch already has: the union of its outbox and the inbox, because
//! either may have lost some. The copies that `resend` made are merged into their originals, so
//! each row has one member.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::DateTime;

use crate::lists::options::key::RowKey;
use crate::lists::options::schedule::Timing;
use crate::lists::row::person::{Person, content_hash};
use crate::lists::row::wording::{Wording, is_marked};
use crate::model::lifecycle::Status;
use crate::model::mark::{self, Identity, Mark, MarkKind};
use crate::model::reason::{self, Holds, ReasonCode};
use crate::operations::{Operator, Refusal};
use crate::store::inbox::lists::batches::{self, Member, MemberQuery, RowFacts};
use crate::store::inbox::lists::{marks, sheet_rows};
use crate::store::inbox::privacy::erase::cancel_reason;
use crate::store::inbox::record::relation::list_row_key;
use crate::store::inbox::rules::holds::whole_list::ListHold;
use crate::store::outbox::OWN;
use crate::store::outbox::batches::Definition;

pub(crate) type Members = BTreeMap<RowKey, Known>;

/// The stored marks, under the key of a message or of a number.
pub(crate) type Marks = BTreeMap<RowKey, BTreeSet<Mark>>;

/// A message from an earlier upload: a [`Member`] in a few bytes.
pub(crate) struct Known {
    /// `None` if only its deduplication key is still known.
    pub(crate) status: Option<Status>,
    /// The [`content_hash`] of its payload. `None` if it was wiped, or loaded without payloads.
    pub(crate) content: Option<u64>,
    /// See [`Self::wording`].
    wording: u64,
    /// Its text makes it advertising. Only set with `wording`.
    pub(crate) is_marked: bool,
    pub(crate) timing: Timing,
    /// Its reason, kept only if it has not arrived and will not go by itself.
    pub(crate) reason: Option<Box<str>>,
    /// It is HELD with the code `HOLD`, and not as part of its whole list.
    has_own_hold: bool,
    /// An update has cancelled it, and may bring it back.
    pub(crate) may_return: bool,
    /// A request for it, or for a copy, has or may have reached a vendor.
    pub(crate) was_requested: bool,
    /// Its text must stay as it is: it is a copy, or repeats a request.
    is_fixed: bool,
    pub(crate) is_delivered: bool,
    pub(crate) is_undelivered: bool,
    /// It was cancelled after a restore or failover, and may have been sent before.
    pub(crate) is_in_doubt: bool,
    pub(crate) changed_at_ms: Option<i64>,
    /// What earlier updates and calls have established. This field and the following ones are only
    /// set by [`load_with_rows`].
    pub(crate) facts: RowFacts,
    pub(crate) person: Person,
    pub(crate) appointment: Option<DateTime>,
    pub(crate) identity: Identity,
    /// The latest update had its row, as far as that is known.
    pub(crate) has_row: bool,
    /// It has moved while in doubt. A vendor's record of its id does not show which time the
    /// customer was told.
    pub(crate) may_have_told_another_time: bool,
    /// The uploaded batch has left a row to a text that this message has lost unsent.
    pub(crate) was_reworded: bool,
}

impl Known {
    fn of(member: &Member, list_hold: Option<&ListHold>) -> Self {
        let status = member.status;
        let is_copy = member.key != list_row_key(&member.key);
        let is_removed = reason::code(member.reason.as_deref()) == Some(ReasonCode::RowRemoved);
        let has_trouble = member.is_undelivered
            || !matches!(
                status,
                Some(Status::Pending | Status::Sending | Status::Sent)
            );
        let reason = if has_trouble {
            member.reason.as_deref()
        } else {
            None
        };
        let has_own_hold = status == Some(Status::Held)
            && ListHold::others(list_hold, Holds::parse(reason)).has(ReasonCode::Hold);

        Self {
            status,
            content: member.payload.as_deref().map(content_hash),
            wording: 0,
            is_marked: false,
            timing: Timing {
                not_before_ms: member.not_before_ms.unwrap_or(0),
                expires_at_ms: member.expires_at_ms,
            },
            reason: reason.map(Into::into),
            has_own_hold,
            may_return: status == Some(Status::Cancelled) && is_removed && member.payload.is_some(),
            was_requested: member.has_doubt || is_copy || follows_request(status),
            is_fixed: member.is_retrying || is_copy,
            is_delivered: member.is_delivered,
            is_undelivered: member.is_undelivered,
            is_in_doubt: member.is_in_doubt,
            changed_at_ms: member.changed_at_ms,
            facts: member.facts,
            person: Person::default(),
            appointment: None,
            identity: Identity::default(),
            has_row: true,
            may_have_told_another_time: false,
            was_reworded: false,
        }
    }

    /// The hash of its [`Wording`], if it was loaded by [`load_to_compare`] and is not wiped.
    pub(crate) fn wording(&self) -> Option<u64> {
        self.content.map(|_| self.wording)
    }

    /// Whether it was sent, and no report has said that it was lost.
    pub(crate) fn has_arrived(&self) -> bool {
        self.status == Some(Status::Sent) && !self.is_undelivered
    }

    pub(crate) fn was_skipped_for_opt_out(&self) -> bool {
        self.status == Some(Status::Skipped)
            && reason::code(self.reason.as_deref()) == Some(ReasonCode::Consent)
    }

    pub(crate) fn may_still_go(&self) -> bool {
        matches!(
            self.status,
            Some(Status::Pending | Status::Held | Status::Parked)
        )
    }

    /// Whether a request was made for it, and a retry, `settle` or `resend` may yet make another.
    pub(crate) fn may_go_again(&self) -> bool {
        self.has_gone() && self.status.is_some() && !self.is_delivered
    }

    /// Whether an update has cancelled it, even if it can no longer return.
    pub(crate) fn was_removed(&self) -> bool {
        self.status == Some(Status::Cancelled)
            && reason::code(self.reason.as_deref()) == Some(ReasonCode::RowRemoved)
    }

    /// Whether an upload holds it until an update has a valid row for it.
    pub(crate) fn is_held_for_its_row(&self) -> bool {
        self.status == Some(Status::Held)
            && Holds::parse(self.reason.as_deref()).has(ReasonCode::RowInvalid)
    }

    pub(crate) fn is_held_only_for_its_row(&self) -> bool {
        self.is_held_for_its_row()
            && Holds::parse(self.reason.as_deref())
                .without(ReasonCode::RowInvalid)
                .is_empty()
    }

    /// Whether somebody has put it on hold, even if it was removed since.
    pub(crate) fn is_held_by_hand(&self) -> bool {
        self.may_return && self.facts.was_removed_on_hold || self.has_own_hold
    }

    pub(crate) fn is_cancelled_by_hand(&self) -> bool {
        self.status == Some(Status::Cancelled)
            && !self.was_removed()
            && self.reason.as_deref() != Some(&cancel_reason())
    }

    /// Whether a request was made for it. Unlike `was_requested`, a mere doubt does not count.
    pub(crate) fn has_gone(&self) -> bool {
        self.is_fixed || follows_request(self.status)
    }

    /// Whether it is held in doubt, or would return so.
    pub(crate) fn waits_in_doubt(&self) -> bool {
        self.may_return && self.is_in_doubt
            || self.status == Some(Status::Held)
                && Holds::parse(self.reason.as_deref())
                    .iter()
                    .any(|hold| hold.code.implies_doubt())
    }

    /// Whether it became SENT before it was due. It then went in a lost history, in which it had
    /// another time.
    pub(crate) fn was_found_early(&self) -> bool {
        self.status == Some(Status::Sent)
            && self
                .changed_at_ms
                .is_some_and(|ms| ms < self.timing.not_before_ms)
    }

    /// Whether it waits, and an update may change its text and time.
    pub(crate) fn is_changeable(&self) -> bool {
        self.may_still_go() && !self.is_fixed
    }
}

/// A message without a status has only left its key, and so counts too.
fn follows_request(status: Option<Status>) -> bool {
    use Status::{Error, Failed, Sending, Sent};
    matches!(status, None | Some(Sending | Sent | Failed | Error))
}

pub(crate) fn load(operator: &Operator, batch: &Definition) -> Result<Members, Refusal> {
    load_members(operator, batch, false, None)
}

fn load_members(
    operator: &Operator,
    batch: &Definition,
    with_payloads: bool,
    wording: Option<&Wording>,
) -> Result<Members, Refusal> {
    let source = &batch.source;
    let query = MemberQuery {
        batch_key: &batch.key(),
        with_payloads,
    };
    let list_hold = ListHold::of(&*operator.read()?, query.batch_key)?;
    let mut members = Members::new();
    // The copies, by row and generation. As in `members`, a store that is read later wins.
    let mut copies = BTreeMap::new();
    let mut delivered = BTreeSet::new();
    let mut last = (None, 0, false);

    let mut add = |member: Member| {
        let original_key = list_row_key(&member.key);
        let Some(row) = RowKey::parse(original_key) else {
            return;
        };
        // A copy's key is its original's with a suffix, which grows with each generation.
        let generation = member.key.len() - original_key.len();

        if member.is_delivered {
            delivered.insert(row);
        }
        let mut known = Known::of(&member, list_hold.as_ref());
        if let Some((wording, payload)) = wording.zip(member.payload.as_deref()) {
            // Most lists have one text, and most messages are in two stores.
            let texts = |one: &Known| (one.content, one.wording, one.is_marked);
            last = [Some(last), members.get(&row).map(texts)]
                .into_iter()
                .flatten()
                .find(|(content, ..)| *content == known.content)
                .unwrap_or_else(|| (known.content, wording.of(payload), is_marked(payload)));
            (_, known.wording, known.is_marked) = last;
        }
        if generation == 0 {
            members.insert(row, known);
        } else {
            copies.insert((row, generation), known);
        }
    };

    if source != OWN {
        operator
            .batch_source(source)
            .batch_members(query, &mut add)?;
    }
    operator.batch_source(OWN).batch_members(query, &mut add)?;
    // Last, because it has the latest status.
    batches::members(&*operator.read()?, query, &mut add)?;

    // An event has the status of its latest copy, unless that copy ended unsent.
    for ((row, _), copy) in copies {
        let is_unsent = matches!(
            copy.status,
            Some(Status::Cancelled | Status::Skipped | Status::Expired)
        ) && !copy.is_in_doubt;
        match members.get_mut(&row) {
            Some(_) if is_unsent => {}
            Some(known) => {
                *known = Known {
                    content: known.content,
                    wording: known.wording,
                    timing: known.timing,
                    facts: known.facts,
                    ..copy
                }
            }
            None => {
                members.insert(row, copy);
            }
        }
    }

    // One delivered version is enough.
    for row in delivered {
        if let Some(known) = members.get_mut(&row) {
            known.status = Some(Status::Sent);
            known.is_delivered = true;
            known.is_undelivered = false;
            known.is_in_doubt = false;
            known.reason = None;
        }
    }

    Ok(members)
}

/// Like [`load`], with everything that an upload compares: texts, sheet rows and marks.
pub(crate) fn load_with_rows(
    operator: &Operator,
    batch: &Definition,
) -> Result<(Members, Marks), Refusal> {
    add_rows(operator, batch, load_members(operator, batch, true, None)?)
}

/// Loads another batch, with the wording of its messages. Only a comparison with appointments needs
/// its sheet rows and marks.
pub(crate) fn load_to_compare(
    operator: &Operator,
    batch: &Definition,
    wording: &Wording,
    with_rows: bool,
) -> Result<(Members, Marks), Refusal> {
    let members = load_members(operator, batch, true, Some(wording))?;
    if with_rows {
        add_rows(operator, batch, members)
    } else {
        Ok((members, Marks::new()))
    }
}

fn add_rows(
    operator: &Operator,
    batch: &Definition,
    mut members: Members,
) -> Result<(Members, Marks), Refusal> {
    let batch_key = &batch.key();
    let secret = batch.digest_key();

    let reader = operator.read()?;
    sheet_rows::visit(&reader, batch_key, |key, row, identity| {
        let Some(known) = RowKey::parse(key).and_then(|key| members.get_mut(&key)) else {
            return;
        };

        known.person = Person::of(row);
        known.appointment = row.appointment();
        known.has_row = row.number.is_some();
        known.identity = identity.unwrap_or_else(|| Identity {
            name: row
                .name
                .as_deref()
                .map(|name| mark::name_digest(&secret, name)),
            key_cell: row
                .key_cell
                .as_deref()
                .map(|cell| mark::key_digest(&secret, cell)),
        });
    })?;

    let mut all = Marks::new();
    for (key, mark) in marks::of_batch(&reader, batch_key)? {
        let Some(key) = RowKey::parse(&key) else {
            continue;
        };

        if mark.kind == MarkKind::InDoubt
            && let Some(known) = members.get_mut(&key)
        {
            let own = if mark.is_deadline {
                known.timing.expires_at_ms
            } else {
                known.appointment.map(mark::time)
            };
            known.may_have_told_another_time |= own != Some(mark.time);
        }
        all.entry(key).or_default().insert(mark);
    }

    Ok((members, all))
}

/// The most common send time of the unsent messages. It follows a rescheduled batch, but not one
/// rescheduled message.
pub(crate) fn usual_time(members: &Members) -> Option<i64> {
    let mut counts = BTreeMap::<i64, u32>::new();
    for known in members.values().filter(|known| known.may_still_go()) {
        *counts.entry(known.timing.not_before_ms).or_default() += 1;
    }

    counts
        .into_iter()
        .max_by_key(|(_, count)| *count)
        .map(|(time_ms, _)| time_ms)
}

pub(crate) fn has_failed(known: &Known) -> bool {
    known.status == Some(Status::Failed)
        || known.status == Some(Status::Sent) && known.is_undelivered
}

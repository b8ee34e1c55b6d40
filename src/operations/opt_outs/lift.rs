//! Lifts one row of the list of opt-outs, for the page, which knows only its masked number.

use std::collections::BTreeSet;

use super::{
    Listed, OptOutsChanged, RemoveOptOuts, find, in_outbox, list, of_jobs, origin, repeats,
};
use crate::base::text::remark::Remark;
use crate::operations::{Operator, Refusal, Request};
use crate::store::outbox::suppress;

/// An opt-out, and what lifting it would mean.
pub(crate) struct Lifting {
    /// With its full number.
    pub(crate) opt_out: Listed,
    /// The recipient's opt-outs with other scopes, and the refusals of jobs, which stay.
    pub(crate) remaining: Vec<Listed>,
    pub(crate) ways_back: Vec<Remark>,
    /// Changes whenever somebody may have asked for an opt-out of this recipient.
    pub(crate) requests: u64,
}

impl Lifting {
    /// `None` if the row is gone. Its time tells it from a later row that has got the same id.
    pub(crate) fn of(operator: &Operator, id: i64, at_ms: i64) -> Result<Option<Self>, Refusal> {
        let row = in_outbox(operator, |outbox| suppress::with_id(outbox, id))?;
        let Some(opt_out) = row.filter(|row| row.at_ms == at_ms) else {
            return Ok(None);
        };

        let matches = find(operator, &[&opt_out.recipient])?;
        let (lifted, mut remaining): (Vec<_>, Vec<_>) =
            suppress::newest(&matches, i64::MAX, u32::MAX)
                .into_iter()
                .partition(|other| other.covers.is_same(&opt_out.covers));
        let recipient = Some(opt_out.recipient.as_str());
        let inbox = operator.read()?;
        remaining.extend(of_jobs::list(
            operator,
            &inbox,
            recipient,
            i64::MAX,
            u32::MAX,
        )?);
        drop(inbox);

        let notes = lifted.iter().chain([&opt_out]);
        let notes = BTreeSet::from_iter(notes.filter_map(|one| one.note.clone()));
        let mut ways_back = origin::ways_back(operator, &notes)?;
        ways_back.extend(of_jobs::remarks(
            operator,
            std::slice::from_ref(&opt_out.recipient),
        )?);

        Ok(Some(Self {
            ways_back,
            requests: repeats::stamp(&opt_out.recipient, operator.settings.agent.region),
            opt_out,
            remaining,
        }))
    }

    /// Records that somebody looks at the full number.
    pub(crate) fn reveal(&self, operator: &Operator, who: &str) -> Result<(), Refusal> {
        list::audit_reveal(operator, who, 1)
    }

    pub(crate) fn apply(&self, operator: &Operator, who: &str) -> Result<OptOutsChanged, Refusal> {
        let request = RemoveOptOuts {
            recipients: vec![self.opt_out.recipient.clone()],
            covers: self.opt_out.covers.clone(),
        };
        request.answer(operator, who)
    }
}

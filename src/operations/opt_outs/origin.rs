//! Where an opt-out came from, and what can bring it back once it is lifted.

use std::collections::BTreeSet;

use crate::base::text::remark::{Remark, remark};
use crate::operations::{Operator, Refusal};
use crate::store::inbox::opt_outs::reported::VENDOR_NOTE;
use crate::store::inbox::rules::names::Names;
use crate::store::outbox::suppress::rows::JOB_NOTE;

/// Who has added an opt-out, according to its note.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Origin<'a> {
    /// The destination with this name has reported it.
    Vendor(&'a str),
    Job {
        name: &'a str,
        note: Option<&'a str>,
    },
    /// A person or an application, with this note.
    Other(Option<&'a str>),
}

impl<'a> Origin<'a> {
    /// The destinations that can have reported an opt-out.
    pub(crate) fn names(operator: &Operator) -> Result<Names, Refusal> {
        Ok(Names::under(&*operator.read()?, &operator.settings)?)
    }

    pub(crate) fn of(note: Option<&'a str>, names: &Names) -> Self {
        let text = note.unwrap_or_default();
        if let Some(rest) = text.strip_prefix(JOB_NOTE) {
            let (name, note) = rest.split_once(' ').unzip();
            let name = name.unwrap_or(rest);
            return Self::Job { name, note };
        }

        // A person can write "reported by phone".
        match text
            .strip_prefix(VENDOR_NOTE)
            .filter(|name| names.has_had(name))
        {
            Some(destination) => Self::Vendor(destination),
            None => Self::Other(note),
        }
    }
}

/// What can add the opt-outs with these notes again.
pub(super) fn ways_back(
    operator: &Operator,
    notes: &BTreeSet<String>,
) -> Result<Vec<Remark>, Refusal> {
    let names = Origin::names(operator)?;
    let mut remarks = Vec::new();
    for note in notes {
        if let Origin::Vendor(name) = Origin::of(Some(note), &names) {
            remarks.push(remark!(
                "VENDOR_BRINGS_BACK",
                "the opt-out comes back if {name} reports it again. Have it removed at the vendor too",
                "{name} 업체에서 다시 알려 오면 수신 거부가 다시 등록됩니다. 업체에서도 해제해 주세요"
            ));
        }
    }
    Ok(remarks)
}

//! Finds the members who agree, and are blocked only by ordinary opt-outs that runs have added
//! before 0.19.0. No yes ends those, because a person may have asked for one too.

use std::collections::{BTreeMap, HashSet};

use super::run::digest_of;
use crate::base::text::shell;
use crate::model::recipient;
use crate::operations::opt_outs::Covers;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::jobs::Digest;
use crate::store::inbox::opt_outs::{self, refusals};
use crate::store::outbox::suppress::rows::JOB_NOTE;

/// The most opt-outs that one run names. Later runs name the others, once these are lifted.
const NAMED_MAX: usize = 1_000;
/// The most numbers that are shown.
const SHOWN_MAX: usize = 20;

/// One of those opt-outs.
pub(super) struct LeftBehind {
    entry: i64,
    masked: String,
    scope: Covers,
}

impl LeftBehind {
    /// `agreeing` has the normalised numbers.
    pub(super) fn find(
        operator: &Operator,
        job: &str,
        agreeing: &HashSet<String>,
    ) -> Result<Vec<Self>, Refusal> {
        let inbox = operator.snapshot()?;
        let is_from_job = |note: &Option<String>| {
            let name = note.as_deref().and_then(|note| note.strip_prefix(JOB_NOTE));
            name.and_then(|name| name.split(' ').next()) == Some(job)
        };

        let mut found = Vec::new();
        for (entry, phone, scope) in opt_outs::noted_among(&inbox, JOB_NOTE, agreeing)? {
            let all = opt_outs::with_key(&inbox, &phone)?;
            let refused = refusals::with_keys(&inbox, std::slice::from_ref(&phone))?;
            let is_only_cause = all.iter().all(|one| is_from_job(&one.row.note))
                && refused
                    .iter()
                    .all(|one| one.scope.job.as_deref() == Some(job));
            if is_only_cause {
                let number = recipient::stored_form(&phone, operator.settings.agent.region);
                found.push(Self {
                    entry,
                    masked: words::masked(&number),
                    scope,
                });
            }
            if found.len() == NAMED_MAX {
                break;
            }
        }
        Ok(found)
    }

    pub(super) fn digest(&self) -> Digest {
        digest_of(&format!("opt-out {}", self.entry))
    }
}

/// For each scope, the members and a command that lifts their opt-outs. The command has no number,
/// because a run's output goes to the journal.
pub(super) fn explain<'a>(all: impl IntoIterator<Item = &'a LeftBehind>) -> Vec<String> {
    let mut by_scope = BTreeMap::<String, Vec<&LeftBehind>>::new();
    for one in all {
        by_scope.entry(flags(&one.scope)).or_default().push(one);
    }

    let explain = |(flags, all): (String, Vec<&LeftBehind>)| {
        let mut numbers = Vec::from_iter(all.iter().map(|one| one.masked.as_str()));
        numbers.dedup();
        let more = if numbers.len() > SHOWN_MAX {
            ", and more"
        } else {
            ""
        };
        numbers.truncate(SHOWN_MAX);
        let query = opt_outs::query_for_recipients(all.iter().map(|one| one.entry), JOB_NOTE);

        format!(
            "These members agree, but opt-outs that this job has added still block them: {}{more}. Unless they have also refused in \
             another way, lift those with:\n  sudo onceward sql \"{query}\" | tail -n +3 | xargs -r sudo onceward suppress remove{flags}",
            numbers.join(", ")
        )
    };
    by_scope.into_iter().map(explain).collect()
}

fn flags(scope: &Covers) -> String {
    [
        ("class", &scope.class),
        ("channel", &scope.channel),
        ("dest", &scope.destination),
    ]
    .iter()
    .filter(|(_, value)| !value.is_empty())
    .map(|(flag, value)| format!(" --{flag} {}", shell::quoted(value)))
    .collect()
}

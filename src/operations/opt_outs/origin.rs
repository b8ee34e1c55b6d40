//! Where an opt-out came from, and what can bring it back once it is lifted.

use std::collections::BTreeSet;

use crate::base::text::remark::{Remark, remark};
use crate::operations::{Operator, Refusal};
use crate::store::inbox::jobs;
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

/// What can add the opt-outs with these notes again. A job takes over no existing opt-out, so any
/// job may have the number too.
pub(super) fn ways_back(
    operator: &Operator,
    notes: &BTreeSet<String>,
) -> Result<Vec<Remark>, Refusal> {
    let names = Origin::names(operator)?;
    let origins = Vec::from_iter(notes.iter().map(|note| Origin::of(Some(note), &names)));
    let mut remarks = Vec::new();

    for origin in &origins {
        if let Origin::Vendor(name) = origin {
            remarks.push(remark!(
                "VENDOR_BRINGS_BACK",
                "the opt-out comes back if {name} reports it again. Have it removed at the vendor too",
                "{name} 업체에서 다시 알려 오면 수신 거부가 다시 등록됩니다. 업체에서도 해제해 주세요"
            ));
        }
    }

    // Only beside other agents do jobs add opt-outs.
    if !jobs::shared::has_peers(&*operator.read()?)? {
        return Ok(remarks);
    }

    let all_jobs = jobs::all(&*operator.read()?)?;
    for job in all_jobs.iter().filter(|job| job.command == jobs::SUPPRESS) {
        let name = &job.name;
        let has_added =
            |origin: &Origin<'_>| matches!(origin, Origin::Job { name: own, .. } if own == name);

        remarks.push(if origins.iter().any(has_added) {
            remark!(
                "JOB_BRINGS_BACK",
                "the job {name} adds the opt-out again at its next run, unless the customer’s consent has been changed in the application",
                "연동 프로그램에서 수신 동의로 바꾸지 않으면, 자동 작업({name})이 다음 실행 때 수신 거부를 다시 등록합니다"
            )
        } else {
            remark!(
                "JOB_MAY_BRING_BACK",
                "if the application has a refusal too, the job {name} adds an opt-out at its next run",
                "연동 프로그램에도 수신 거부로 되어 있으면, 자동 작업({name})이 다음 실행 때 수신 거부를 등록합니다"
            )
        });
    }
    Ok(remarks)
}

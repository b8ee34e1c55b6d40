//! `resend`: queues one copy of each message that provably never reached the customer.

use serde::{Deserialize, Serialize};

use super::batch::{BATCH, Changed};
use super::change::can_go;
use super::report_check::ReportCheck;
use crate::clock;
use crate::inbox::resend::{Eligibility, eligibility};
use crate::inbox::{self, By, Record};
use crate::lifecycle::Status;
use crate::operator::text::words;
use crate::operator::{Filter, Kind, Operator, Refusal, Request};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Resend {
    /// Ids or keys.
    pub(crate) messages: Vec<String>,
    /// Instead of `messages`: the failed and undelivered messages that match, except copies.
    pub(crate) all: Option<Filter>,
    pub(crate) source: Option<String>,
    pub(crate) dry_run: bool,
    pub(crate) note: Option<String>,
}

impl Request for Resend {
    const NAME: &'static str = "resend";
    const ACTS: bool = true;
    type Answer = Changed;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Changed, Refusal> {
        let mut run = Run {
            operator,
            reports: ReportCheck::new(operator),
            by: By { who: who.to_owned(), did: "RESEND", note: self.note.clone() },
            dry_run: self.dry_run,
            changed: Changed::default(),
            already_copied: 0,
        };
        match (&self.all, self.messages.as_slice()) {
            (Some(filter), []) => run.matching(filter)?,
            (None, [_, ..]) => run.named(&self.messages, self.source.as_deref())?,
            _ => {
                return Err(Refusal::new(
                    Kind::Usage,
                    "specify either message IDs or keys, or a filter, but not both",
                ));
            }
        }
        Ok(run.summary())
    }
}

struct Run<'a> {
    operator: &'a Operator,
    reports: ReportCheck<'a>,
    by: By,
    dry_run: bool,
    changed: Changed,
    already_copied: u32,
}

impl Run<'_> {
    fn named(&mut self, names: &[String], source: Option<&str>) -> Result<(), Refusal> {
        for names in names.chunks(BATCH) {
            let mut records = Vec::new();
            for name in names {
                match self.operator.find_taken(&*self.operator.read()?, name, source) {
                    Ok(record) => records.push(record),
                    Err(refusal) => self.changed.refuse(name, refusal.kind == Kind::NotFound, refusal.text),
                }
            }
            self.copy(records)?;
        }
        Ok(())
    }

    /// Copies are made oldest first, so that those with the same `ordering_key` keep their order.
    fn matching(&mut self, filter: &Filter) -> Result<(), Refusal> {
        let mut ids = Vec::new();
        for status in [Status::Failed, Status::Sent] {
            let narrower = Filter {
                states: vec![status],
                undelivered: filter.undelivered || status == Status::Sent,
                ..filter.clone()
            };
            let mut before =
                filter.states().is_none_or(|states| states.contains(&status)).then_some(i64::MAX);
            while let Some(last) = before {
                let found = narrower.find(&*self.operator.read()?, last, u32::MAX)?;
                ids.extend(found.ids);
                before = found.next;
            }
        }
        ids.sort_unstable();
        for ids in ids.chunks(BATCH) {
            let mut records = inbox::records(&*self.operator.read()?, ids)?;
            // Otherwise repeating the command would copy the copies that have failed again.
            records.retain(|record| !record.message.dedup_key.ends_with(inbox::resend::KEY_SUFFIX));
            self.copy(records)?;
        }
        Ok(())
    }

    fn copy(&mut self, records: Vec<Record>) -> Result<(), Refusal> {
        let mut planned = Vec::new();
        for record in records {
            let eligibility = eligibility(&*self.operator.read()?, &record)?;
            let is_eligible = matches!(eligibility, Eligibility::Copy | Eligibility::CopyOnHold);
            match is_eligible.then(|| self.prepare(&record)) {
                Some(Err(why)) => self.changed.refuse(record.message.message_id.as_str(), false, why),
                Some(Ok(destination)) if !self.dry_run => planned.push((record, destination)),
                _ => self.count(record.message.message_id.as_str(), &eligibility),
            }
        }
        if planned.is_empty() {
            return Ok(());
        }
        let by = self.by.clone();
        let results: Vec<_> = self.operator.write(move |turn| {
            let resend = |(record, destination): &(Record, Option<String>)| {
                Ok((record.message.message_id.clone(), turn.resend(record.id, destination.as_deref(), &by)?))
            };
            planned.iter().map(resend).collect()
        })?;
        results.iter().for_each(|(id, eligibility)| self.count(id.as_str(), eligibility));
        Ok(())
    }

    /// Checks that a copy could be sent. Returns its destination if the original's is no longer in the settings.
    fn prepare(&self, record: &Record) -> Result<Option<String>, String> {
        if record.message.expires_at_ms.is_some_and(|deadline_ms| deadline_ms <= clock::wall_ms()) {
            return Err("its deadline has passed".into());
        }
        if !self.dry_run && record.delivery.is_some() {
            self.reports.fetch_reports(record.message.destination.as_str(), record)?; // a late "delivered" may be waiting
        }
        can_go(record, self.operator)
    }

    fn count(&mut self, id: &str, eligibility: &Eligibility) {
        match eligibility {
            Eligibility::Copy => self.changed.changed += 1,
            Eligibility::CopyOnHold => {
                self.changed.changed += 1;
                self.changed.may_repeat += 1;
            }
            Eligibility::AlreadyCopied => self.already_copied += 1,
            Eligibility::Refused(why) => self.changed.refuse(id, false, (*why).to_owned()),
        }
    }

    fn summary(self) -> Changed {
        let Self { mut changed, already_copied, dry_run, .. } = self;
        if already_copied > 0 {
            changed.text +=
                &format!(" {} already resent.", words::count(already_copied, "message was", "messages were"));
        } else if changed.changed + changed.left == 0 {
            changed.text += " No failed or undelivered message matches.";
        }
        if changed.may_repeat > 0 {
            let held = words::count(changed.may_repeat, "copy starts", "copies start");
            changed.text +=
                &format!(" {held} on hold, because a restore may have lost the record of an earlier resend.");
        }
        if dry_run {
            changed.say("would be resent", "would be resent");
        } else {
            changed.say("is queued again, as a copy", "are queued again, as copies");
        }
        changed
    }
}

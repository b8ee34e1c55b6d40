//! Problems of sources, messages and opt-outs.

use super::Survey;
use crate::base::clock;
use crate::base::text::format;
use crate::model::examples;
use crate::model::message::MessageId;
use crate::model::problem::ProblemKind::{self, *};
use crate::model::problem::Severity::{Critical, Warning};
use crate::model::reason::ReasonCode;
use crate::model::unused::{CONSENT, KEPT_MAX, OPT_OUTS};
use crate::policy::opt_out_validity::Defect;
use crate::service::unused;
use crate::store::inbox::identity::missing::MissingPeriod;
use crate::store::inbox::queries::attention;
use crate::store::inbox::rules::resend::{
    Proof, forbidding_bulk_resend, has_invalid_number, is_advisable,
};
use crate::store::inbox::rules::views::{self, COUNT_MAX};
use crate::store::inbox::{self, Record, SourceState};

/// The advice for held messages among which is a key conflict.
const REPLACE: &str = "Compare the versions with `onceward show ID`. If the held one is right, use `onceward release --replace ID`, and otherwise `cancel ID`. See `onceward queue --trouble`";

impl Survey<'_> {
    pub(super) fn sources(&mut self, sources: &[SourceState]) {
        for source in sources {
            let name = &source.name;
            let severity = if source.is_ok() { Warning } else { Critical };
            let (kind, headline, action) = match (source.reason_code, source.is_ok()) {
                (Some(ReasonCode::SourceDrift), _) => (
                    SourceDrift,
                    format!("The outbox {name} needs repair"),
                    format!("To preview the repair, run `onceward migrate {name} --sql`"),
                ),
                (_, false) => (
                    SourceUnusable,
                    format!("The outbox {name} cannot be used"),
                    "Fix the cause, which `onceward source list` shows. Until then, new messages wait there"
                        .into(),
                ),
                (Some(ReasonCode::RowsMissed), true) => (
                    RowsMissed,
                    format!("Rows of the source {name} may not have been sent"),
                    "Let the application insert any that are still needed again, under the same keys. Do not use `enqueue`, whose keys belong to outbox.db. To dismiss this, repeat `onceward source add --follow`".into(),
                ),
                (Some(ReasonCode::RowChanged), true) => (
                    SourceWarning,
                    format!("The columns of the source {name} have changed"),
                    format!(
                        "If a column was renamed, restore its former name. Otherwise accept the table as it is: `onceward source add {name} FILE --follow`"
                    ),
                ),
                (_, true) if source.reason.is_some() => (
                    SourceWarning,
                    format!("Messages wait in the outbox {name}"),
                    "See `onceward source list`".into(),
                ),
                (_, true) => continue,
            };

            let since_ms = if source.reason.is_some() {
                source.since_ms
            } else {
                None
            };
            self.add(kind, severity, name, headline)
                .because(source.reason.as_ref().unwrap_or(&source.state))
                .since(since_ms)
                .advise(action)
                .reason_code = source.reason_code;
        }
    }

    /// Input that was refused or partly ignored. It gives only the count, because a key can contain
    /// a phone number.
    pub(super) fn unused_input(&mut self) -> rusqlite::Result<()> {
        let inputs = unused::all(self.inbox, &self.settings.agent.state_dir, self.dispatcher)?;
        let Some(oldest) = inputs.last() else {
            return Ok(());
        };

        let count = inputs.len() as u32;
        let at_least = if inputs.len() == KEPT_MAX {
            "At least "
        } else {
            ""
        };
        let are_refused_messages = inputs.iter().all(|input| {
            input.origin != "send" && !input.origin.starts_with("source ") && input.field != CONSENT
        });
        let headline = if inputs.iter().any(|input| input.field == OPT_OUTS) {
            format::count(count, "input was", "inputs were") + " refused, so opt-outs are missing"
        } else if are_refused_messages {
            format::count(count, "message", "messages") + " could not be queued"
        } else {
            format::count(count, "input was", "inputs were") + " refused or partly ignored"
        };

        self.add(InputUnused, Warning, "", format!("{at_least}{headline}"))
            .since(Some(oldest.at_ms))
            .advise("Correct the input where it came from and repeat it, or dismiss it with `onceward handled --unused`. See `onceward queue --trouble`")
            .count = Some(count);
        Ok(())
    }

    pub(super) fn messages(&mut self) -> rusqlite::Result<()> {
        for (kind, one, many, action) in [
            (
                UnknownOutcome,
                "has an unknown outcome",
                "have unknown outcomes",
                "Ask the vendor, then use `onceward settle`. See `onceward queue --trouble`",
            ),
            (
                Held,
                "is on hold",
                "are on hold",
                "Decide for each cause, and use `onceward release ID` or `cancel ID`. To lift only the holds of `hold`, use `onceward release --operator-hold`. See `onceward queue --trouble`",
            ),
            (
                Parked,
                "is parked",
                "are parked",
                "Fix the cause, then use `onceward release` or `cancel`. See `onceward queue --trouble`",
            ),
            (
                Rejected,
                "was rejected",
                "were rejected",
                "Tell the customers in another way, then use `onceward handled`. See `onceward queue --state FAILED`",
            ),
            (
                Undelivered,
                "was not delivered",
                "were not delivered",
                "Tell the customers in another way, then use `onceward handled`. See `onceward queue --undelivered`",
            ),
            (
                Expired,
                "has expired",
                "have expired",
                "Tell the customers in another way, then use `onceward handled`. See `onceward queue --state EXPIRED`",
            ),
            (
                ToCall,
                "is out of date, and its customer needs a call",
                "are out of date, and their customers need a call",
                "Call the customers, then use `onceward handled`. See `onceward queue --trouble`",
            ),
            (
                FarAhead,
                "is scheduled for over ten years from now",
                "are scheduled for over ten years from now",
                "If the time is a mistake, use `onceward reschedule` or `cancel`, and otherwise `onceward handled`. See `onceward queue --trouble`",
            ),
        ] {
            if kind == FarAhead && !clock::now().trusted {
                continue;
            }
            let Some((count, since_ms)) = views::troubled(self.inbox, kind, self.now_ms)? else {
                continue;
            };

            let headline = match count {
                COUNT_MAX => format!("At least {count} messages {many}"),
                _ => format::count(
                    count,
                    &format!("message {one}"),
                    &format!("messages {many}"),
                ),
            };
            let action = self.special_advice(kind)?.unwrap_or(action);

            let only_id = if count == 1 {
                self.only_id(kind)?
            } else {
                None
            };

            let problem = self.add(kind, Warning, "", headline);
            if action == REPLACE {
                let which = if count == 1 { "it" } else { "at least one" };
                problem.because(format!(
                    "{which} reuses a key. For a correction, see `release --replace`"
                ));
            }
            problem.since(Some(since_ms)).advise(action).count = Some(count);
            if let Some(id) = only_id {
                problem.run(format!("onceward show {id}"));
            }
        }
        Ok(())
    }

    /// The id of the one message with this problem, unless the id could be personal.
    fn only_id(&self, kind: ProblemKind) -> rusqlite::Result<Option<MessageId>> {
        let ids = attention::still_current(self.inbox, kind, self.now_ms, 1)?;
        let Some(Record { message, .. }) = inbox::records(self.inbox, &ids)?.pop() else {
            return Ok(None);
        };

        let is_harmless = examples::may_show(message.message_id.as_str(), &message.dedup_key);
        Ok(is_harmless.then_some(message.message_id))
    }

    /// Advice that fits the messages better than the usual one for their kind. It judges by a
    /// sample, because every `status` asks.
    fn special_advice(&self, kind: ProblemKind) -> rusqlite::Result<Option<&'static str>> {
        if !matches!(kind, Held | Rejected | Undelivered) {
            return Ok(None);
        }

        let current = attention::still_current(self.inbox, kind, self.now_ms, 20)?;
        let sample = inbox::records(self.inbox, &current)?;

        let can_resend = || {
            sample.iter().any(|record| {
                matches!(
                    is_advisable(self.inbox, record, Proof::WithoutFallback),
                    Ok(true)
                )
            })
        };
        let has_invalid_numbers = || {
            sample
                .iter()
                .any(|record| matches!(has_invalid_number(self.inbox, record), Ok(true)))
        };
        let forbids_bulk_resend = || {
            sample.iter().any(|record| {
                let forbidding = forbidding_bulk_resend(self.inbox, record, self.settings);
                matches!(forbidding, Ok(Some(_)))
            })
        };

        Ok(Some(match kind {
            Held if sample.iter().any(Record::is_held_conflict) => REPLACE,
            Held => return Ok(None),
            _ if !can_resend() => return Ok(None),
            _ if has_invalid_numbers() => {
                "Some numbers are invalid, so decide for each message: `onceward show` has its choices. See `onceward queue --state FAILED` and `onceward queue --undelivered`"
            }
            _ if forbids_bulk_resend() => {
                "A destination has `bulk_resend = false`, so ask whether the application has tried again itself, and decide for each message: `onceward show` has its choices. See `onceward queue --state FAILED` and `onceward queue --undelivered`"
            }
            Rejected => {
                "Fix the cause, then use `onceward resend`; or tell the customers and use `onceward handled`. See `onceward queue --state FAILED`"
            }
            _ => {
                "If the cause was temporary, use `onceward resend`; or tell the customers and use `onceward handled`. See `onceward queue --undelivered`"
            }
        }))
    }

    pub(super) fn missing_period(&mut self) -> rusqlite::Result<()> {
        let Some(period) = MissingPeriod::read(self.inbox)? else {
            return Ok(());
        };

        let words = period.in_words(&self.settings.agent.timezone);
        self.add(PeriodMissing, Warning, "", "New messages of lists and jobs are put on hold")
            .because(format!("the restore has lost the period {words}"))
            .since(Some(period.until_ms))
            .advise(
                "Repeat that period's opt-outs, uploads and job runs, and only then its cancellations and erasures. Follow the steps in `onceward status`, which end with `onceward adopt --accounted`",
            );
        Ok(())
    }

    pub(super) fn opt_outs(&mut self) -> rusqlite::Result<()> {
        for rows in inbox::opt_outs::defective_rows(self.inbox, self.settings)? {
            let (subject, severity) = match rows.defect {
                Defect::Unreadable => ("recipient", Critical),
                Defect::NotAPhoneNumber => ("phone number", Critical),
                Defect::Destination => ("destination", Critical),
                Defect::Channel => ("channel", Critical),
                Defect::CustomChannel => ("custom channel", Warning),
            };
            self.add(OptOutsInvalid, severity, subject, rows.headline())
                .because(rows.cause())
                .advise(rows.remedy());
        }
        Ok(())
    }
}

//! Shows stored reasons with the sentences of `crate::wording`. Details are in English, so the
//! Korean page shows none except for notes that people wrote.

use super::Visit;
use super::words::{Words, say};
use crate::base::text::language::Language;
use crate::base::text::pattern::captures;
use crate::model::lifecycle::Status;
use crate::model::reason::{Holds, Reason, ReasonCode};
use crate::operations::messages::queries::queue::Summary;
use crate::operations::text::words;
use crate::policy::consent;
use crate::store::inbox::KeptReport;
use crate::store::inbox::rules::versions;
use crate::wording::{notes, reasons, rejections};

impl Visit<'_> {
    /// Whether a message was parked for something that the settings have since supplied. Whether it
    /// `can_go` is decided by testing those causes again.
    pub(super) fn is_fixed(&self, message: &Summary, can_go: bool) -> bool {
        use ReasonCode::{
            AdvertisingMarks, MissingVariable, NoDestination, NoRoute, NoTemplate, TooLong,
        };
        let is_supplied = match message.reason_code {
            Some(NoTemplate | NoRoute | MissingVariable | AdvertisingMarks | TooLong) => true,
            // Without its destination it can go too, by its route.
            Some(NoDestination) => self
                .operator
                .settings
                .destination(&message.destination)
                .is_some(),
            _ => false,
        };
        can_go && is_supplied && message.status == Status::Parked && message.attempts == 0
    }
}

/// Whether this is the note that a replacement leaves, which is English and ends with an id.
pub(super) fn names_replacement(reason: Reason<'_>) -> bool {
    reason.code == ReasonCode::Cancel && versions::names_replacement(reason.detail)
}

impl Words {
    /// Replaces the sentence `reason` if [`Visit::is_fixed`] holds.
    pub(super) fn fixed(&self, reason: &str) -> String {
        say!(
            self,
            "The cause has been fixed, so it can be sent now. The reason was: {reason}",
            "원인이 해결되어 이제 보낼 수 있습니다. 당시 사유: {reason}"
        )
    }

    /// A stored reason as a sentence without its full stop.
    pub(super) fn reason(&self, stored: Option<&str>) -> String {
        match stored {
            None | Some("") => self
                .say("No reason was given", "기록된 사유가 없습니다")
                .to_owned(),
            Some(stored) => Holds::parse(Some(stored))
                .iter()
                .map(|reason| self.explain(reason))
                .collect::<Vec<_>>()
                .join(". "),
        }
    }

    pub(super) fn explain(&self, reason: Reason<'_>) -> String {
        use ReasonCode::{InvalidJson, InvalidPayload, MissingField, Other};
        if self.ko && reason.detail == super::hidden::HIDDEN_NOTE {
            return "메모는 숨겨져 있습니다".to_owned();
        }
        if let Some(note) = reason.note() {
            // The agent's own notes begin in lower case. A person's stays as it was written.
            let is_own = notes::translate(Language::Ko, note) != note;
            let note = notes::translate(self.language(), note);
            if is_own {
                return words::sentence(note).trim_end_matches('.').to_owned();
            }
            return note.trim_end_matches('.').to_owned();
        }

        if reason.code == ReasonCode::NoTemplate
            && let Some(quoted) = captures!(r#""([^"]+)""#, reason.detail)
        {
            return reasons::no_template(self.language(), &quoted[1]);
        }

        if reason.code == ReasonCode::Consent
            && let Some(job) = consent::refusing_job(reason.detail)
        {
            return say!(
                self,
                "The customer has not agreed, according to the job {job}. If she agrees, change that in the shop’s software. If that is done already, find her under Opt-outs",
                "자동 작업({job})에 따르면 수신에 동의하지 않은 고객입니다. 고객이 동의하면 연동 프로그램에서 변경해 주세요. 이미 변경했다면 수신 거부에서 번호를 찾아보세요"
            );
        }

        // The author of the sending program needs these details to fix it.
        let needs_detail = matches!(
            reason.code,
            InvalidJson | InvalidPayload | MissingField | Other
        );
        if !self.ko && needs_detail && !reason.detail.is_empty() {
            return words::sentence(reason.detail)
                .trim_end_matches('.')
                .to_owned();
        }

        reasons::explain(self.language(), reason).to_owned()
    }

    /// What a report says beyond that the message was not delivered.
    pub(super) fn report_reason(&self, report: &KeptReport) -> Option<String> {
        let why = self.explain(Reason {
            code: report.reason_code?,
            detail: report.text.as_deref().unwrap_or_default(),
        });
        (why != reasons::explain_code(self.language(), ReasonCode::Undelivered)).then_some(why)
    }

    /// Why the vendor rejected a message, without saying that it did. `None` if the stored reason
    /// adds nothing to that.
    pub(super) fn rejection(&self, stored: Option<&str>) -> Option<String> {
        let reason = Reason::parse(stored?);
        match reason.code {
            ReasonCode::Settle | ReasonCode::Lookup | ReasonCode::Other => None,
            ReasonCode::VendorRejected => rejections::explain(self.language(), reason.detail),
            _ => Some(self.explain(reason)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::reason::markers;

    #[test]
    fn korean_has_no_english_except_for_notes() {
        let words = Words {
            ko: true,
            zone: jiff::tz::TimeZone::UTC,
            now_ms: 0,
        };
        let coded = ReasonCode::ALL
            .iter()
            .map(|code| code.with(markers::NO_NOTE));
        let others = [
            markers::FETCHED,
            "ntalk is empty",
            "FUTURE_CODE: detail",
            "REPORT: anything",
            "",
        ];
        for stored in coded.chain(others.map(str::to_owned)) {
            let shown = words.reason(Some(&stored));
            assert!(
                !shown.is_empty() && !shown.contains(|c: char| c.is_ascii_alphabetic()),
                "{stored}: {shown}"
            );
        }
        assert_eq!(words.reason(Some("HOLD: wrong price")), "wrong price");
        for stored in ["REPORT: SMS: blocked as spam", "REPORT: SPAM: any wording"] {
            assert_eq!(
                words.reason(Some(stored)),
                reasons::explain_code(words.language(), ReasonCode::Spam)
            );
        }
    }
}

//! The page's advice on messages that need a decision. It names only the buttons that this login
//! has for them.

use super::Visit;
use super::words::{has_generated_key, say};
use crate::model::lifecycle::Status;
use crate::operations::Refusal;
use crate::operations::messages::actions::sendable::content_fault;
use crate::operations::messages::queries::queue::Summary;
use crate::service::problems::corrections::{can_be_replaced, is_template_at_fault, uncorrected};
use crate::store::inbox::record::event_group;
use crate::store::inbox::{self, Record};
use crate::wording::buttons::{self, Button};
use crate::wording::messages::{self, Trouble};
use crate::wording::{corrections, reasons};

impl Visit<'_> {
    /// The sentences that point to these buttons, with a leading space. A read-only login has none.
    pub(super) fn point_to(&self, offered: impl IntoIterator<Item = Button>) -> String {
        if !self.login.may_act {
            return String::new();
        }
        buttons::point_to(self.words.language(), offered)
    }

    /// "Send this one instead", if a correction of this message would have it.
    pub(super) fn button_of_correction(&self, one: &Summary) -> Result<Option<Button>, Refusal> {
        let Some(record) = self.in_inbox(&one.message_id)? else {
            return Ok(None);
        };

        let is_offered =
            !has_generated_key(one) && can_be_replaced(&*self.operator.read()?, &record)?;
        Ok(is_offered.then_some(Button::SendInstead))
    }

    pub(super) fn has_faulty_template(&self, one: &Summary) -> Result<bool, Refusal> {
        let record = self.in_inbox(&one.message_id)?;
        Ok(record.as_ref().is_some_and(is_template_at_fault))
    }

    /// Why a held correction cannot be sent. Its stored reason says only that it is a correction.
    pub(super) fn fault_of_correction(&self, one: &Summary) -> Result<Option<String>, Refusal> {
        let fault = self
            .in_inbox(&one.message_id)?
            .filter(|record| record.is_held_conflict())
            .and_then(|record| content_fault(&record, &self.operator.settings));
        let Some(code) = fault else {
            return Ok(None);
        };

        let why = reasons::explain_code(self.words.language(), code);
        Ok(Some(say!(
            self.words,
            "The correction cannot be sent as it is. {why}. Have it corrected again, or contact your administrator.",
            "고친 메시지를 이대로는 보낼 수 없습니다. {why}. 다시 고치거나 서버 담당자에게 알려 주세요."
        )))
    }

    /// Replaces the request for a correction, once the message has one.
    pub(super) fn advice_if_corrected(&self, one: &Summary) -> Result<Option<String>, Refusal> {
        let Some(record) = self.in_inbox(&one.message_id)? else {
            return Ok(None);
        };

        let later = event_group::later_versions(&*self.operator.read()?, &record)?;
        let is_released = |version: &Record| {
            matches!(
                version.status,
                Status::Pending | Status::Sending | Status::Sent | Status::Error
            )
        };

        Ok(if later.iter().any(is_released) {
            Some(say!(
                self.words,
                "A correction has already been approved for sending. Check its result.",
                "고친 메시지를 이미 발송하도록 처리했습니다. 그 결과를 확인해 주세요."
            ))
        } else if later.iter().any(Record::is_held_conflict) {
            Some(say!(
                self.words,
                "A correction is already on hold. Open it for the next step.",
                "고친 메시지가 이미 접수되어 확인 대기 중입니다. 그 메시지를 열어 안내를 따라 주세요."
            ))
        } else {
            None
        })
    }

    /// What to do about a parked message that cannot be sent as it is.
    pub(super) fn parked_advice(&self, one: &Summary) -> Result<Option<String>, Refusal> {
        let (Status::Parked, Some(code), None) = (one.status, one.cause(), &one.agent) else {
            return Ok(None);
        };

        if self.has_faulty_template(one)? {
            return Ok(Some(messages::mend_template(self.words.language()).into()));
        }

        let mut advice =
            messages::advice(self.words.language(), Trouble::Parked, Some(code)).to_owned();
        if messages::needs_correction(code) {
            if let Some(corrected) = self.advice_if_corrected(one)? {
                return Ok(Some(corrected));
            }
            advice += &self.point_to(self.button_of_correction(one)?);
        }
        Ok(Some(advice))
    }

    /// The warning that the originals of these corrections go. Empty if none does.
    pub(super) fn warn_of_originals(&self, message_ids: &[String]) -> Result<String, Refusal> {
        let mut records = Vec::new();
        for id in message_ids {
            records.extend(self.in_inbox(id)?);
        }
        self.original_warning(&records)
    }

    /// The one of these corrections whose original goes first.
    pub(super) fn most_urgent(&self, message_ids: &[String]) -> Result<Option<String>, Refusal> {
        let mut times = Vec::new();
        for id in message_ids {
            let record = self.in_inbox(id)?;
            let reader = self.operator.read()?;
            for version in uncorrected(&reader, &self.operator.settings, record.as_slice())? {
                times.push((version.at_ms, id));
            }
        }

        let first = times.into_iter().min_by_key(|(at_ms, _)| *at_ms);
        Ok(first.map(|(_, id)| id.clone()))
    }

    /// The warning for the page of a correction, or of the version that it corrects.
    pub(super) fn warn_of_original(&self, one: &Summary) -> Result<String, Refusal> {
        let Some(record) = self.in_inbox(&one.message_id)? else {
            return Ok(String::new());
        };

        if record.status != Status::Pending {
            return self.original_warning(&[record]);
        }

        let corrections = event_group::later_versions(&*self.operator.read()?, &record)?;
        let warning = self.original_warning(&corrections)?;
        if warning.is_empty() {
            return Ok(warning);
        }
        Ok(say!(
            self.words,
            "A correction of this message is waiting.{warning}",
            "이 메시지를 고친 메시지가 확인을 기다리고 있습니다.{warning}"
        ))
    }

    fn original_warning(&self, records: &[Record]) -> Result<String, Refusal> {
        let words = self.words;
        let versions = uncorrected(&*self.operator.read()?, &self.operator.settings, records)?;
        Ok(corrections::warning(words.language(), &versions, |ms| {
            words.at(ms)
        }))
    }

    pub(super) fn in_inbox(&self, message_id: &str) -> Result<Option<Record>, Refusal> {
        let reader = self.operator.read()?;
        let ids = inbox::named(&reader, message_id, None)?;
        Ok(inbox::records(&reader, &ids)?.pop())
    }
}

//! A message that reuses a key with different content. The page shows both, and offers to send this
//! one instead.

use minijinja::{Value, context};

use super::words::say;
use super::{Privacy, Visit};
use crate::model::fingerprint::original_key;
use crate::model::lifecycle::Status;
use crate::model::reason::ReasonCode;
use crate::operations::messages::actions::correction::Caution;
use crate::operations::messages::queries::named::Found;
use crate::operations::messages::queries::queue::Summary;
use crate::operations::messages::queries::show::Story;
use crate::operations::messages::queries::story::Choice;
use crate::operations::opt_outs::verdict;
use crate::operations::{Kind, Refusal, Show};
use crate::store::inbox::Record;
use crate::store::inbox::record::event_group;
use crate::store::inbox::rules::handled::is_result_handled;
use crate::store::inbox::rules::holds::corrected::{self, Decided, Freed};
use crate::store::inbox::rules::resend::{Proof, eligibility, forbidding_bulk_resend};
use crate::store::inbox::rules::skips::has_matched_cancellation;
use crate::store::inbox::rules::versions::{self, OtherVersions, Standing};
use crate::store::inbox::rules::{latest, lost_fallback};

/// Whether a message reuses a key. The key has no fingerprint if the original never reached this
/// agent, so the reason counts too.
pub(super) fn is_conflict(message: &Summary) -> bool {
    original_key(&message.dedup_key).is_some()
        || message.reason_code == Some(ReasonCode::OtherContent)
}

impl Visit<'_> {
    /// Both versions and a warning, if this is a conflict that can still be sent.
    pub(super) fn conflict(
        &self,
        story: &Story,
        privacy: Privacy,
    ) -> Result<Option<Value>, Refusal> {
        let message = &story.message;
        let can_be_sent = matches!(
            message.status,
            Status::Held | Status::Parked | Status::Pending
        );
        if !is_conflict(message) || !can_be_sent {
            return Ok(None);
        }

        let original = self.original(message, privacy)?;
        let record = self.record_of(&message.message_id)?;
        let others = match &record {
            Some(record) => OtherVersions::of(&*self.operator.read()?, record)?.all,
            None => Vec::new(),
        };

        // Once another correction has taken the original's place, the choice is between the two.
        let original_waits = original
            .as_ref()
            .is_some_and(|story| story.message.status == Status::Pending);
        let released = match &record {
            Some(record) if !original_waits => self.released_correction(record, privacy)?,
            _ => None,
        };
        let versions = match released.as_ref().or(original.as_ref()) {
            Some(other) => Some(self.compare(other, story)?),
            None => None,
        };

        let warning = if released.is_some() {
            self.words.say(
                "Another version was already chosen. If you send this one too, the customer can get both.",
                "이미 다른 버전을 보내기로 했습니다. 이 메시지도 보내면 고객이 둘 다 받을 수 있습니다.",
            )
        } else if self.corrects_number(message)? {
            self.words.say(
                "If you send this one too, both will go out, and the original to the uncorrected number.",
                "이 메시지도 보내면 둘 다 발송되며, 원본은 고치기 전 번호로 갑니다.",
            )
        } else if let Some(lost) = self.lost_original(&others)? {
            self.loss_warning(lost)?
        } else {
            self.conflict_warning(original.as_ref().map(|story| &story.message), &others)
        };
        let copies = others
            .iter()
            .filter(|(other, standing)| other.is_copy() && *standing != Standing::Failed)
            .map(|(copy, _)| self.version_link(copy))
            .collect::<Result<Vec<_>, _>>()?;

        // Without a version that has gone or can go, "too" would do the same as "instead".
        let can_replace = story.you_can.iter().any(Choice::replaces);
        let is_dropped =
            |other: &Record| matches!(other.status, Status::Cancelled | Status::Skipped);
        let only_replaces = can_replace && others.iter().all(|(other, _)| is_dropped(other));

        Ok(Some(context! {
            warning, versions, copies, can_replace, only_replaces,
            cautions => self.cautions(message)?,
            newer_url => self.newer_correction_url(message)?,
            other_version => self.other_version(message)?,
        }))
    }

    /// Another correction that the customer may get, if there is one.
    fn released_correction(
        &self,
        record: &Record,
        privacy: Privacy,
    ) -> Result<Option<Story>, Refusal> {
        let Some(other) = versions::correction_gone(&*self.operator.read()?, record)? else {
            return Ok(None);
        };

        let show = Show {
            message: other.message.message_id.to_string(),
            source: None,
            reveal: privacy == Privacy::Revealed,
        };
        self.show(&show).map(Some)
    }

    /// The latest version, if that is another one and on hold. A replacement would cancel it.
    fn newer_correction_url(&self, message: &Summary) -> Result<Option<String>, Refusal> {
        let Some(record) = self.record_of(&message.message_id)? else {
            return Ok(None);
        };

        let newer = latest::newer_versions(&*self.operator.read()?, &record)?;
        let newest = newer.into_iter().rfind(|one| one.status == Status::Held);
        Ok(newest.map(|one| self.message_url(one.message.message_id.as_str())))
    }

    /// Replaces the reason of a hold with what the application has said last, if that is another time or this
    /// very version.
    pub(super) fn explain_return(&self, message: &Summary) -> Result<Option<String>, Refusal> {
        let Some(record) = self.record_of(&message.message_id)? else {
            return Ok(None);
        };
        let reader = self.operator.read()?;
        if let Some(ms) = latest::disputed_time(&reader, &record)? {
            let at = self.words.day_at(ms);
            return Ok(Some(say!(
                self.words,
                "The application has since asked for another send time: {at}. The message keeps its own unless you change that.",
                "프로그램에서 발송 시각을 {at}(으)로 바꿔 요청했습니다. 직접 바꾸지 않으면 원래 시각에 발송됩니다."
            )));
        }

        let is_wanted = latest::is_wanted_again(&reader, &record)?;
        Ok(is_wanted.then(|| say!(
            self.words,
            "The application has gone back to this version, so it is the latest. Another version is still on hold.",
            "프로그램에서 이 내용으로 되돌렸으므로 이 메시지가 최신입니다. 다른 버전은 아직 확인 대기 중입니다."
        )))
    }

    /// `None` unless the message is in this agent's inbox.
    pub(super) fn record_of(&self, id: &str) -> Result<Option<Record>, Refusal> {
        match self.operator.find(&*self.operator.read()?, id, None)? {
            Found::Taken(record) => Ok(Some(record)),
            _ => Ok(None),
        }
    }

    /// A link to another correction of the key that the customer may get. For an original without
    /// one, it leads to the newest that is held.
    pub(super) fn other_version(&self, message: &Summary) -> Result<Option<Value>, Refusal> {
        let reader = self.operator.read()?;
        let Ok(Found::Taken(record)) = self.operator.find(&reader, &message.message_id, None)
        else {
            return Ok(None);
        };

        let mut other = versions::correction_gone(&reader, &record)?;
        if other.is_none() && !is_conflict(message) && versions::may_have_others(&reader, &record)?
        {
            let later = event_group::later_versions(&reader, &record)?;
            other = later.into_iter().rfind(Record::is_held_conflict);
        }
        drop(reader);

        other.map(|other| self.version_link(&other)).transpose()
    }

    /// A link to another version or a copy, with its state.
    pub(super) fn version_link(&self, record: &Record) -> Result<Value, Refusal> {
        let other = Summary::from(record);
        let (icon, state) = self.version_state(&other)?;
        let what = if record.is_copy() {
            self.words.say("A resent copy", "재발송한 메시지")
        } else {
            self.words
                .say("Another message with this key", "같은 키의 다른 메시지")
        };

        let text = format!("{what}: {state} {}", other.recipient);
        Ok(context! { icon, text, url => self.message_url(&other.message_id) })
    }

    /// The icon and the name of a version's state.
    pub(super) fn version_state(
        &self,
        version: &Summary,
    ) -> Result<(&'static str, &'static str), Refusal> {
        if lost_fallback::applies_to(&*self.operator.read()?, &version.message_id)? {
            let state = self.words.say("Probably not delivered", "미도착 추정");
            return Ok(("cross", state));
        }
        Ok(self.words.state(version.status, version.delivery()))
    }

    /// A sentence on the version that cancelling this correction leaves waiting, and its link.
    pub(super) fn version_still_waiting(
        &self,
        message: &Summary,
        frees_original: bool,
    ) -> Result<Option<Value>, Refusal> {
        if !is_conflict(message) {
            return Ok(None);
        }

        let original = self.original(message, Privacy::Masked)?;
        let original = original.filter(|story| !story.message.opted_out);
        let original = original.map(|story| (story.message.status, story.message.message_id));
        let mut freed = self.freed(message)?;
        freed.retain(|one| frees_original && one.record.is_conflict());
        let (id, english, korean) = match (original, self.queued_version(message)?) {
            _ if !freed.is_empty() => (
                freed[0].record.message.message_id.to_string(),
                "The earlier correction will then go.",
                "먼저 고친 메시지가 발송됩니다.",
            ),
            (Some((Status::Pending, id)), _) => (
                id,
                "The original will still go, without the correction.",
                "원본은 고치기 전 내용 그대로 발송됩니다.",
            ),
            (Some((_, id)), _) if frees_original && !self.corrects_number(message)? => (
                id,
                "The original will then go, without the correction.",
                "원본이 고치기 전 내용 그대로 발송됩니다.",
            ),
            (Some((_, id)), _) if frees_original => (
                id,
                "The original will then go, to the uncorrected number.",
                "원본이 고치기 전 번호로 발송됩니다.",
            ),
            (_, Some(id)) => (
                id,
                "Another version of this message will still go.",
                "이 메시지의 다른 버전은 그대로 발송됩니다.",
            ),
            (Some((Status::Held | Status::Parked, id)), None) => (
                id,
                "The original is not cancelled, and still needs a decision.",
                "원본은 취소되지 않으므로, 보낼지 따로 결정해 주세요.",
            ),
            _ => return Ok(None),
        };

        let text = self.words.say(english, korean);
        Ok(Some(context! { text, url => self.message_url(&id) }))
    }

    /// The versions that a cancellation of this correction lets go.
    fn freed(&self, message: &Summary) -> Result<Vec<Freed>, Refusal> {
        let record = self.record_of(&message.message_id)?;
        let Some(record) = record.filter(Record::is_held_conflict) else {
            return Ok(Vec::new());
        };
        let decided = Decided {
            named: vec![record.id],
            cancelled: vec![record.id],
        };
        let mut freed = corrected::freed_by(&*self.operator.read()?, &decided)?;
        freed.retain(Freed::has_no_other_hold);
        Ok(freed)
    }

    /// Whether cancelling or releasing this correction lets a version go to another number.
    fn corrects_number(&self, message: &Summary) -> Result<bool, Refusal> {
        Ok(self.freed(message)?.iter().any(Freed::was_for_number))
    }

    /// The id of another message with this key that is waiting to be sent.
    fn queued_version(&self, message: &Summary) -> Result<Option<String>, Refusal> {
        let reader = self.operator.read()?;
        let Found::Taken(record) = self.operator.find(&reader, &message.message_id, None)? else {
            return Ok(None);
        };

        let mut others = OtherVersions::of(&reader, &record)?.all.into_iter();
        let queued = others.find(|(other, _)| {
            other.status == Status::Pending
                && verdict::opted_out(self.operator, &[&other.message]) != [true]
        });
        Ok(queued.map(|(other, _)| other.message.message_id.to_string()))
    }

    /// What staff should know before they send this correction.
    fn cautions(&self, message: &Summary) -> Result<Vec<String>, Refusal> {
        let reader = self.operator.read()?;
        let Found::Taken(record) = self.operator.find(&reader, &message.message_id, None)? else {
            return Ok(Vec::new());
        };

        let cautions = Caution::of(&reader, &record, &OtherVersions::of(&reader, &record)?)?;
        let sentence = |caution: Caution| self.remark(&caution.remark());
        Ok(cautions.into_iter().map(sentence).collect())
    }

    fn original(&self, message: &Summary, privacy: Privacy) -> Result<Option<Story>, Refusal> {
        if original_key(&message.dedup_key).is_none() {
            return Ok(None);
        }

        // The summary's key may be masked.
        let found = self
            .operator
            .find(&*self.operator.read()?, &message.message_id, None)?;
        let own_key = found.into_record().message.dedup_key;
        let Some(key) = original_key(&own_key) else {
            return Ok(None);
        };

        let show = Show {
            message: key.to_owned(),
            source: Some(message.source.clone()),
            reveal: privacy == Privacy::Revealed,
        };
        match self.show(&show) {
            Err(refusal) if refusal.kind == Kind::NotFound => Ok(None),
            story => story.map(Some),
        }
    }

    /// The original or its latest copy, if that was lost with its fallback, and the customer gets no
    /// other version.
    fn lost_original<'r>(
        &self,
        others: &'r [(Record, Standing)],
    ) -> Result<Option<&'r Record>, Refusal> {
        let reader = self.operator.read()?;
        let mut lost = None;
        for (other, standing) in others {
            if lost_fallback::applies_to(&reader, other.message.message_id.as_str())? {
                lost = Some(other);
            } else if *standing != Standing::Failed && !other.is_held_conflict() {
                return Ok(None);
            }
        }
        Ok(lost)
    }

    fn loss_warning(&self, lost: &Record) -> Result<&'static str, Refusal> {
        let reader = self.operator.read()?;
        let id = lost.message.message_id.as_str();
        let is_left_to_button = eligibility(&reader, lost, Proof::WithoutFallback)?.is_ok()
            && !has_matched_cancellation(&reader, id)?
            && !is_result_handled(&reader, id, lost.status, lost.delivery())?
            && forbidding_bulk_resend(&reader, lost, &self.operator.settings)?.is_none();

        Ok(if is_left_to_button {
            self.words.say(
                "The original was probably not delivered, but the vendor has not confirmed that. If you drop this correction, “Send all again” on the home page can send the original.",
                "원본은 도착하지 않은 것으로 보이지만, 업체가 확인해 주지는 않았습니다. 이 메시지를 보내지 않기로 하면, 홈 화면의 ‘모두 다시 보내기’로 원본이 발송될 수 있습니다.",
            )
        } else {
            self.words.say(
                "The original was probably not delivered, but the vendor has not confirmed that.",
                "원본은 도착하지 않은 것으로 보이지만, 업체가 확인해 주지는 않았습니다.",
            )
        })
    }

    /// What sending this one too would mean, if a copy has gone or waits.
    fn copy_warning(&self, others: &[(Record, Standing)]) -> Option<&'static str> {
        let has_copy = |wanted| {
            others
                .iter()
                .any(|(other, standing)| other.is_copy() && *standing == wanted)
        };

        if has_copy(Standing::Sent) {
            Some(self.words.say(
                "A resent copy of another version has been sent. If you send this one too, both will have gone out.",
                "다른 버전이 이미 재발송되었습니다. 이 메시지도 보내면 둘 다 발송됩니다.",
            ))
        } else if has_copy(Standing::MayHaveArrived) {
            Some(self.words.say(
                "A resent copy of another version may have been sent. If you send this one too, the customer can get both.",
                "다른 버전이 이미 재발송되었을 수 있습니다. 이 메시지도 보내면 고객이 둘 다 받을 수 있습니다.",
            ))
        } else if has_copy(Standing::Queued) || has_copy(Standing::OnHold) {
            Some(self.words.say(
                "A resent copy of another version is waiting. If it goes as well as this one, the customer gets both.",
                "다른 버전이 재발송을 기다리고 있습니다. 그 메시지까지 발송되면 고객이 둘 다 받게 됩니다.",
            ))
        } else {
            None
        }
    }

    fn conflict_warning(
        &self,
        original: Option<&Summary>,
        others: &[(Record, Standing)],
    ) -> &'static str {
        if let Some(warning) = self.copy_warning(others) {
            return warning;
        }

        let certain = original.filter(|original| !original.in_doubt);
        let is_undelivered = certain.is_some_and(|original| original.is_undelivered());

        // A failure may not be final, and a restore may have lost a copy.
        let is_unproven = others
            .iter()
            .any(|(_, standing)| *standing == Standing::MayHaveArrived);

        match certain.map(|original| original.status) {
            Some(status) if is_unproven && (is_undelivered || status == Status::Failed) => self.words.say(
                "The original or a resent copy may have arrived after all. If you send this one too, the customer can get both.",
                "원본이나 재발송한 메시지가 도착했을 수도 있습니다. 이 메시지도 보내면 고객이 둘 다 받을 수 있습니다.",
            ),
            Some(Status::Sent) if is_undelivered => self.words.say(
                "The original was not delivered.",
                "원본은 도착하지 않았습니다.",
            ),
            Some(Status::Sent | Status::Sending) => self.words.say(
                "The original has been sent. If you send this one too, both will have gone out.",
                "원본은 이미 발송되었습니다. 이 메시지도 보내면 둘 다 발송됩니다.",
            ),
            Some(Status::Pending) if certain.is_some_and(|one| one.opted_out) => self.words.say(
                "The original will not be sent: its customer has opted out.",
                "수신 거부 고객이므로 원본은 발송하지 않습니다.",
            ),
            Some(Status::Pending) => self.words.say(
                "If you send this one too, both will go out.",
                "이 메시지도 보내면 둘 다 발송됩니다.",
            ),
            Some(Status::Held | Status::Parked) => self.words.say(
                "The original can still be sent, and then both will go out.",
                "보류 중인 원본까지 보내면 둘 다 발송됩니다.",
            ),
            Some(Status::Failed | Status::Skipped | Status::Expired | Status::Cancelled) => self
                .words
                .say("The original was not sent.", "원본은 발송되지 않았습니다."),
            Some(Status::Error) | None => self.words.say(
                "The original may have been sent. If you send this one too, both may go out.",
                "원본이 이미 발송되었을 수 있습니다. 이 메시지도 보내면 둘 다 발송될 수 있습니다.",
            ),
        }
    }
}

//! What a button that sends would really do: when and where the message goes, and which other
//! versions of it stay.

use std::collections::BTreeSet;

use minijinja::{Value, context};

use crate::model::lifecycle::Status;
use crate::model::wait::WaitReason;
use crate::operations::destinations::obstacle::Obstacles;
use crate::operations::messages::actions::departures::Departures;
use crate::operations::messages::actions::outcome::Changed;
use crate::operations::messages::actions::settle::{NeverReceived, may_arrive_until};
use crate::operations::messages::queries::queue::Summary;
use crate::operations::{Fate, Refusal, Settle};
use crate::store::inbox::Record;
use crate::web::page::Visit;
use crate::web::page::words::{full_stop, say};

impl Visit<'_> {
    /// When the message goes after the release whose dry run is `plan`.
    pub(super) fn after_release(&self, one: &Summary, plan: &Changed) -> Result<String, Refusal> {
        let soon = || say!(self.words, "Will be sent soon.", "곧 발송합니다.");
        Ok(self.delay_after(one, plan)?.unwrap_or_else(soon))
    }

    /// What keeps the message from going at once after the action whose dry run is `plan`.
    fn delay_after(&self, one: &Summary, plan: &Changed) -> Result<Option<String>, Refusal> {
        let words = self.words;
        if plan.still_held > 0 {
            return Ok(Some(say!(
                words,
                "It will keep waiting for another reason.",
                "다른 사유가 있어 계속 확인 대기로 남습니다."
            )));
        }

        let mut routed = one.clone();
        if let Some(name) = plan.departures.rerouted.keys().next() {
            routed.destination.clone_from(name);
        }
        let obstacles = Obstacles::now(self.operator)?;
        let not_before_ms = plan.departures.first_ms.unwrap_or(0);
        let released = routed.if_released(not_before_ms, &*self.operator.read()?, &obstacles)?;
        if released.opted_out || released.waits_for != Some(WaitReason::Turn) {
            return Ok(Some(full_stop(&words.waits(&released, &self.overview))));
        }

        let mut destinations = self.overview.destinations.iter();
        let is_held_back =
            destinations.any(|to| to.name == routed.destination && to.holds_back(&one.kind));
        Ok(is_held_back.then(|| {
            say!(
                words,
                "It may have to wait, because earlier messages of this kind have unknown outcomes.",
                "먼저 보낸 같은 종류의 메시지 결과가 확인되지 않아 발송이 늦어질 수 있습니다."
            )
        }))
    }

    pub(in crate::web::page) fn describe_departures(&self, departures: &Departures) -> Vec<String> {
        let words = self.words;
        let mut sentences = Vec::new();
        if let Some(begin_ms) = departures.hours_begin_ms {
            let at = words.at(begin_ms);
            sentences.push(say!(
                words,
                "Advertising waits for its sending hours, which begin at {at}.",
                "광고는 발송 가능 시간이 시작되는 {at}까지 기다립니다."
            ));
        }

        for name in departures.rerouted.keys() {
            sentences.push(say!(
                words,
                "A message whose destination is not in the settings goes through {name} instead.",
                "설정에 없는 발송 업체의 메시지는 {name} 업체로 대신 발송합니다."
            ));
        }
        sentences
    }

    /// The reasons for which the agent holds messages instead of queueing them, each once.
    pub(in crate::web::page) fn describe_new_holds(&self, plan: &Changed) -> String {
        let holds = plan.newly_held.iter().flat_map(|(_, holds)| holds);
        let sentences = holds.map(|one| full_stop(&self.words.reason(Some(one.as_str()))));
        Vec::from_iter(BTreeSet::from_iter(sentences)).join(" ")
    }

    pub(super) fn warn_of_overtaken(&self, plan: &Changed) -> Option<&str> {
        (plan.overtaken > 0).then(|| self.words.say(
            "A message that was meant to follow this one has gone, or goes first. Sending this one again can replace newer information with older.",
            "이 메시지보다 나중 순서의 메시지가 이미 발송되었거나 먼저 발송됩니다. 다시 보내면 최신 내용이 이전 내용으로 바뀔 수 있습니다.",
        ))
    }

    /// The warning for an original that is sent beside other versions, and the links to those.
    pub(super) fn versions_beside(&self, one: &Summary, plan: &Changed) -> Result<Value, Refusal> {
        let others = &plan.other_versions;

        let warning = if others.iter().any(Record::is_conflict)
            && self.explain_return(one)?.is_none()
        {
            self.words.say(
                "This message has been corrected. It goes with the old number and text, and does not replace the correction.",
                "고친 메시지가 따로 있습니다. 이 메시지는 고치기 전의 번호와 내용으로 발송되며, 고친 메시지는 그대로 남습니다.",
            )
        } else {
            self.words.say(
                "This message has another version, so the customer can get both.",
                "이 메시지의 다른 버전이 있어 고객이 둘 다 받을 수 있습니다.",
            )
        };

        let newest = others.iter().rev().take(super::OTHERS_SHOWN as usize);
        let links = newest.map(|other| self.version_link(other));
        Ok(context! { warning, links => links.collect::<Result<Vec<_>, _>>()? })
    }

    /// Whether the message's page has the button "Never received", and what that would do.
    pub(in crate::web::page) fn offer_never_received(
        &self,
        one: &Summary,
    ) -> Result<Value, Refusal> {
        let (Status::Error, Some(record)) = (one.status, self.in_inbox(&one.message_id)?) else {
            return Ok(context! {});
        };
        let effect = NeverReceived::of(&*self.operator.read()?, &record);
        if effect == NeverReceived::IsRefused {
            return Ok(context! { denial_fails => true });
        }

        let until_ms = may_arrive_until(&*self.operator.read()?, &record)?;
        if let Some(until_ms) = until_ms {
            let at = self.words.at(until_ms);
            let note = say!(
                self.words,
                "The request can still reach the vendor. If the vendor has no record of it, ask again after {at}.",
                "요청이 아직 업체에 도착할 수 있습니다. 업체에 내역이 없다면 {at} 이후에 다시 확인해 주세요."
            );
            return Ok(context! { denial_notes => vec![note] });
        }

        let settle = Settle {
            messages: vec![one.message_id.clone()],
            source: None,
            fate: Fate::NotSent,
            note: None,
            dry_run: true,
        };
        // The button itself explains a denial.
        let plan = settle
            .apply_to_one(self.operator, &self.login.who)
            .unwrap_or_default();
        let mut notes = self.describe_departures(&plan.departures);
        if !plan.newly_held.is_empty() {
            let held = self.words.say(
                "It goes on hold instead of being sent.",
                "발송되지 않고 확인 대기로 남습니다.",
            );
            notes.push(format!("{held} {}", self.describe_new_holds(&plan)));
        }
        let is_explained = plan.departures.outside_hours + plan.still_held > 0;
        let delay = self.delay_after(one, &plan)?;
        Ok(context! {
            can_deny => true,
            denial_fails => effect != NeverReceived::Sends,
            goes_later => is_explained || delay.is_some(),
            delay => delay.filter(|_| !is_explained),
            denial_notes => notes,
            overtaken => self.warn_of_overtaken(&plan),
        })
    }
}

//! Trials of a closed account: when the next one is, and the button that starts one now. The
//! dispatcher decides, in `src/engine/dispatcher/trials.rs`.

use std::time::Instant;

use minijinja::context;
use onceward_wire::Answer;

use super::problems::Card;
use super::words::say;
use super::{Visit, redirect, url_encode};
use crate::base::clock;
use crate::engine::destination::NextTrial;
use crate::model::message::DestinationName;
use crate::model::problem::{Problem, ProblemKind};
use crate::operations::Refusal;
use crate::operations::messages::actions::resend::Resent;
use crate::store::inbox::queue::signal::{Occasion, TrialRequest};
use crate::wording::buttons::Button;

pub(super) fn trial_url(destination: &str) -> String {
    format!("/trial?to={}", url_encode(destination))
}

impl Visit<'_> {
    /// Adds the next trial and its button to the card of an account's trouble.
    pub(super) fn explain_trial(&self, problem: &Problem, card: &mut Card) {
        if problem.kind != ProblemKind::AccountTrouble {
            return;
        }
        let Some(next) = self.next_trial(&problem.subject) else {
            return;
        };

        card.advice += &format!(" {}", self.describe_trial(next));
        if matches!(next, NextTrial::OnRequest(_)) {
            card.trial = Some(trial_url(&problem.subject));
            card.advice += &self.point_to([Button::StartTrial]);
        }
    }

    pub(super) fn ask_for_trial(&self) -> Result<Answer, Refusal> {
        let to = self.field("to").unwrap_or_default();
        let Some(next) = self.next_trial(to) else {
            return Ok(redirect("/"));
        };

        let values = context! {
            to,
            can_start => matches!(next, NextTrial::OnRequest(_)),
            when => self.describe_trial(next),
        };
        Ok(self.render("trial.html", values))
    }

    /// The home page then says whether the trial has started.
    pub(super) fn start_trial(&self) -> Result<Answer, Refusal> {
        self.request_trial(self.field("to").unwrap_or_default(), Occasion::Confirmed)?;
        Ok(redirect("/"))
    }

    /// The closed accounts whose next message will be a trial.
    pub(super) fn due_trials(&self) -> Vec<&str> {
        let destinations = &self.operator.settings.destinations;
        let names = destinations.iter().map(|one| one.name.as_str());
        names
            .filter(|name| self.next_trial(name) == Some(NextTrial::Due))
            .collect()
    }

    /// Asks for a trial of each closed account for which "Send all again" has queued copies.
    /// `were_due` is [`Self::due_trials`] before that. Returns what became of each request.
    pub(super) fn start_trials_for(&self, resent: &Resent, were_due: &[&str]) -> Vec<String> {
        let mut results = Vec::new();
        for name in resent.destinations.keys() {
            let could_start = matches!(self.next_trial(name), Some(NextTrial::OnRequest(_)));
            let occasion = if were_due.contains(&name.as_str()) {
                Occasion::ResendWhileDue
            } else {
                Occasion::Resend
            };

            // The copies are queued all the same, so the action must not seem to have failed.
            if let Err(refusal) = self.request_trial(name, occasion) {
                log::warn!("cannot start a trial of {name}: {}", refusal.text);
            }

            if let Some(next) = self.next_trial(name) {
                let result = self.describe_request(could_start, next);
                results.push(format!("{name}: {result}"));
            }
        }
        results
    }

    /// `next` is the state after the dispatcher has decided.
    fn describe_request(&self, could_start: bool, next: NextTrial) -> String {
        let words = self.words;
        let when = self.describe_trial(next);

        match next {
            NextTrial::Awaited(_) | NextTrial::TooSoon(_) if could_start => say!(
                words,
                "A trial was started with one message. If it gets through, the others follow.",
                "한 건으로 시험 발송을 시작했습니다. 성공하면 나머지를 발송합니다."
            ),
            NextTrial::Awaited(_) | NextTrial::Due | NextTrial::Stopped => when,
            NextTrial::TooSoon(_) => say!(
                words,
                "No trial was started. {when} Wait for the next, or start one from the home page in a minute.",
                "시험 발송은 시작하지 않았습니다. {when} 그대로 기다리거나, 1분 뒤 홈 화면에서 직접 시작해 주세요."
            ),
            NextTrial::Fixed(_) | NextTrial::OnRequest(_) => say!(
                words,
                "No trial was started. {when} It starts automatically.",
                "시험 발송은 시작하지 않았습니다. {when} 기다리면 자동으로 시작됩니다."
            ),
        }
    }

    fn request_trial(&self, destination: &str, occasion: Occasion) -> Result<(), Refusal> {
        let destination = DestinationName::new(destination);
        let who = self.login.who.clone();
        let request = TrialRequest { who, occasion };

        self.operator.write(move |turn| {
            turn.request_trial(&destination, request.clone());
            Ok(())
        })
    }

    pub(super) fn next_trial(&self, destination: &str) -> Option<NextTrial> {
        self.operator.running().ok()?.next_trials.of(destination)
    }

    pub(super) fn describe_trial(&self, next: NextTrial) -> String {
        let words = self.words;
        let scheduled = |moment: Instant| {
            let wait = moment.saturating_duration_since(clock::mono());
            let at = words.at(clock::wall_ms() + clock::ms(wait));
            say!(
                words,
                "The next trial is at {at}.",
                "다음 시험 발송은 {at}입니다."
            )
        };

        match next {
            NextTrial::Stopped => say!(
                words,
                "There is no trial while sending is stopped.",
                "발송이 중지된 동안에는 시험 발송을 하지 않습니다."
            ),
            NextTrial::Due => say!(
                words,
                "The next message goes as a trial, as soon as it is due.",
                "다음 메시지를 보낼 때가 되면 자동으로 시험 발송합니다."
            ),
            NextTrial::Awaited(moment) => {
                let awaited = words.say(
                    "A trial is under way, and sending resumes if it gets through.",
                    "시험 발송의 결과를 기다리고 있으며, 성공하면 발송이 재개됩니다.",
                );
                match moment {
                    Some(moment) => format!("{awaited} {}", scheduled(moment)),
                    None => awaited.to_owned(),
                }
            }
            NextTrial::TooSoon(moment) => {
                let limit = words.say(
                    "At most one a minute can be started by hand.",
                    "직접 하는 시험 발송은 1분에 한 번만 가능합니다.",
                );
                format!("{} {limit}", scheduled(moment))
            }
            NextTrial::Fixed(moment) | NextTrial::OnRequest(moment) => scheduled(moment),
        }
    }
}

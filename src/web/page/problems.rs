//! The home page's card for a problem, with the sentences of `crate::wording`.

use serde::Serialize;

use super::account_failures::top_up::{TopUp, is_out_of_credit};
use super::words::{Words, say};
use super::{Visit, url_encode};
use crate::base::text::language::Language;
use crate::model::problem::{Problem, ProblemKind, Severity};
use crate::operations::Refusal;
use crate::service::loss::revert;
use crate::store::inbox::problems::outages::Summary;
use crate::store::inbox::queries::later::kinds_held_back;
use crate::wording::problems::{self, Explanation};
use crate::wording::{messages, outages};

/// A problem as the home page shows it.
#[derive(Serialize)]
pub(super) struct Card {
    pub(super) kind: ProblemKind,
    severity: Severity,
    pub(super) title: String,
    pub(super) advice: String,
    since: String,
    /// The list of the affected messages.
    pub(super) link: Option<String>,
    /// The address of "Send all again".
    pub(super) resend: Option<String>,
    /// The address of "Start a trial now".
    pub(super) trial: Option<String>,
    /// Takes the place of the three addresses above.
    pub(super) top_up: Option<TopUp>,
}

impl Visit<'_> {
    /// `None` if another card reports the same fault, or if it concerns no message at present.
    pub(super) fn card(&self, problem: &Problem) -> Result<Option<Card>, Refusal> {
        let words = self.words;
        let all = &self.overview;
        let mut card = words.problem(problem);
        card.advice += &self.point_to(problems::button(problem));

        if problem.kind == ProblemKind::InputUnused {
            self.explain_unused(&mut card)?;
        }

        if problem.kind == ProblemKind::OutageEnded
            && let Some(summary) = Summary::recent(&*self.operator.read()?, words.now_ms)?
        {
            let explanation = outages::explain(words.language(), &summary, &words.zone);
            card.title = explanation.title;
            card.advice = explanation.advice;
        }

        if problem.kind == ProblemKind::KindsWait {
            let name = &problem.subject;
            let kinds = kinds_held_back(&*self.operator.read()?, name, words.now_ms)?;
            if kinds.is_empty() {
                return Ok(None);
            }

            let kinds = Vec::from_iter(kinds.iter().map(|kind| words.kind_name(kind))).join(", ");
            card.title = say!(
                words,
                "These kinds of messages for {name} are delayed: {kinds}",
                "{name} 발송 업체에서 다음 종류의 메시지가 지연되고 있습니다: {kinds}"
            );
        }

        if is_about_a_revert(problem) {
            self.explain_revert(&mut card);
        }
        if problem.kind == ProblemKind::NeedsAdopt
            && all.problems.iter().any(is_about_a_revert)
            && revert::is_suspending(&self.operator.settings)
        {
            return Ok(None);
        }

        if is_about_the_clock(problem) {
            // The first of these problems says most.
            if all.problems.iter().find(|one| is_about_the_clock(one)) != Some(problem) {
                return Ok(None);
            }
            if let Some(waiting) = words.wait_for_clock(&all.total) {
                card.advice = format!("{waiting}. {}", card.advice);
            }
        }

        if is_out_of_credit(problem) {
            self.explain_top_up(&problem.subject, &mut card)?;
            return Ok(Some(card));
        }
        if self.is_covered_by_top_up(problem)? {
            return Ok(None);
        }

        self.explain_trial(problem, &mut card);
        self.explain_account_failures(problem, &mut card)?;
        Ok(Some(card))
    }

    /// Names all causes and their remedies, because this card may be all that anybody reads.
    fn explain_revert(&self, card: &mut Card) {
        let settings = &self.operator.settings;
        let Some(ahead) = revert::finding(settings) else {
            return;
        };

        let language = self.words.language();
        let steps = match language {
            Language::En => {
                let explanation = revert::explain(&ahead, settings).join(". ");
                format!("For the administrator: {explanation}.")
            }
            Language::Ko => revert::korean(&ahead, settings),
        };

        card.title = revert::headline(&ahead, language).into();
        card.advice = format!("{} {steps}", problems::tell_administrator(language));
    }
}

fn is_about_a_revert(problem: &Problem) -> bool {
    problem.kind == ProblemKind::OffsiteFailing && problem.subject == revert::SUBJECT
}

fn is_about_the_clock(problem: &Problem) -> bool {
    matches!(
        problem.kind,
        ProblemKind::ClockDiffers | ProblemKind::ClockUntrusted
    )
}

impl Words {
    /// Names one of [`ProblemKind::TO_HANDLE`].
    pub(super) fn problem_heading(&self, kind: ProblemKind) -> &'static str {
        messages::heading(self.language(), kind)
    }

    pub(super) fn problem(&self, problem: &Problem) -> Card {
        let Explanation { title, mut advice } = problems::explain(self.language(), problem);
        if problem.kind == ProblemKind::NeedsAdopt {
            advice += self.say(
                " `onceward check` names the steps.",
                " 절차는 `onceward check`로 확인할 수 있습니다.",
            );
        }

        let at = self.at(problem.since_ms);
        Card {
            kind: problem.kind,
            severity: problem.severity,
            title,
            advice,
            link: link(problem),
            resend: None,
            trial: None,
            top_up: None,
            since: say!(self, "Since {at}", "{at}부터"),
        }
    }
}

fn link(problem: &Problem) -> Option<String> {
    use ProblemKind::*;

    let to = url_encode(&problem.subject);
    match problem.kind {
        DestinationDown | KindsWait => Some(format!("/list?show=waiting&to={to}")),
        Late => Some(format!("/list?show=due&to={to}")),
        _ => None,
    }
}

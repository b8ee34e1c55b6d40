//! The one card for an account that is out of credit. It has a title, two sentences, and at most one
//! button, which does what is due: it resends the lost messages, or else starts a trial.

use serde::Serialize;

use crate::engine::destination::NextTrial;
use crate::model::problem::{Problem, ProblemKind};
use crate::model::reason::ReasonCode;
use crate::operations::Refusal;
use crate::store::inbox::queries::attention;
use crate::web::page::problems::Card;
use crate::web::page::trials::trial_url;
use crate::web::page::words::say;
use crate::web::page::{Visit, url_encode};

#[derive(Serialize)]
pub(in crate::web::page) struct TopUp {
    button: Option<Link>,
    /// The lists of the lost and of the waiting messages.
    lists: Vec<Link>,
}

#[derive(Serialize)]
struct Link {
    label: String,
    url: String,
}

pub(in crate::web::page) fn is_out_of_credit(problem: &Problem) -> bool {
    problem.kind == ProblemKind::AccountTrouble
        && problem.reason_code == Some(ReasonCode::NoBalance)
}

impl Visit<'_> {
    pub(in crate::web::page) fn explain_top_up(
        &self,
        destination: &str,
        card: &mut Card,
    ) -> Result<(), Refusal> {
        let next = self.next_trial(destination);
        let button = self.due_button(destination, next)?;

        card.advice = self.top_up_advice(next, button.as_ref());
        card.top_up = Some(TopUp {
            button,
            lists: self.affected_lists(destination)?,
        });
        Ok(())
    }

    /// Whether the card of an empty balance already has the step that ends this problem.
    pub(in crate::web::page) fn is_covered_by_top_up(
        &self,
        problem: &Problem,
    ) -> Result<bool, Refusal> {
        Ok(match problem.kind {
            ProblemKind::BalanceLow | ProblemKind::Late => {
                self.empty_accounts().any(|name| name == problem.subject)
            }
            ProblemKind::Undelivered => problem.count <= Some(self.resent_after_top_up()?),
            _ => false,
        })
    }

    /// How many undelivered messages belong to a card that offers to resend them.
    pub(super) fn resent_after_top_up(&self) -> Result<u32, Refusal> {
        let mut count = 0;
        for destination in self.empty_accounts() {
            if self.resend_url(Some(destination))?.is_some() {
                count += self.lost_at(destination)?;
            }
        }
        Ok(count)
    }

    fn empty_accounts(&self) -> impl Iterator<Item = &str> {
        let problems = self.overview.problems.iter();
        problems
            .filter(|one| is_out_of_credit(one))
            .map(|one| one.subject.as_str())
    }

    fn lost_at(&self, destination: &str) -> Result<u32, Refusal> {
        let reader = self.operator.read()?;
        Ok(attention::account_failures(&reader, Some(destination), self.words.now_ms)?.count)
    }

    fn due_button(
        &self,
        destination: &str,
        next: Option<NextTrial>,
    ) -> Result<Option<Link>, Refusal> {
        if !self.login.may_act {
            return Ok(None);
        }

        // This also starts a trial.
        if let Some(url) = self.resend_url(Some(destination))? {
            let label = say!(self.words, "Send all again", "모두 다시 보내기");
            return Ok(Some(Link { label, url }));
        }

        Ok(matches!(next, Some(NextTrial::OnRequest(_))).then(|| Link {
            label: say!(self.words, "Start a trial now", "지금 시험 발송"),
            url: trial_url(destination),
        }))
    }

    fn top_up_advice(&self, next: Option<NextTrial>, button: Option<&Link>) -> String {
        let words = self.words;
        let step = match (next, button) {
            // Whoever has just paid must not be asked to pay. But the trial may be an automatic one.
            (Some(NextTrial::Awaited(_)), _) => say!(
                words,
                "If the account has been topped up, there is no need to pay again; if not, it still needs credit.",
                "이미 충전했다면 다시 충전하지 않아도 되고, 아직이라면 충전이 필요합니다."
            ),
            (_, Some(Link { label, .. })) => say!(
                words,
                "Top up the account, unless that has been done, and then choose “{label}”.",
                "충전을 마친 뒤 ‘{label}’ 버튼을 눌러 주세요."
            ),
            (_, None) => say!(
                words,
                "Top up the account, unless that has been done.",
                "아직 충전하지 않았다면 충전해 주세요."
            ),
        };

        // Each of these descriptions has one sentence.
        match next {
            None => step,
            Some(NextTrial::Awaited(_)) => {
                format!("{} {step}", self.describe_trial(NextTrial::Awaited(None)))
            }
            Some(NextTrial::TooSoon(at)) => {
                format!("{step} {}", self.describe_trial(NextTrial::Fixed(at)))
            }
            Some(next) => format!("{step} {}", self.describe_trial(next)),
        }
    }

    fn affected_lists(&self, destination: &str) -> Result<Vec<Link>, Refusal> {
        let to = url_encode(destination);
        let lost = self.lost_at(destination)?;
        let status = self.destination(destination);
        let waiting = status.map_or(0, |one| one.load.waiting);

        let mut lists = Vec::new();
        if lost > 0 {
            lists.push(Link {
                label: say!(self.words, "{lost} not delivered", "미도착 {lost}건"),
                url: format!("/list?problem=UNDELIVERED&account=1&to={to}"),
            });
        }
        if waiting > 0 {
            lists.push(Link {
                label: say!(self.words, "{waiting} waiting", "대기 {waiting}건"),
                url: format!("/list?show=due&to={to}"),
            });
        }
        Ok(lists)
    }
}

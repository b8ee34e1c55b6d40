//! The home page's advice on messages that were undelivered because of the account, such as for
//! lack of credit. They do not go by themselves once the account is mended.

pub(super) mod top_up;

use super::Visit;
use super::problems::Card;
use crate::model::problem::{Problem, ProblemKind};
use crate::operations::{Filter, Refusal};
use crate::store::inbox::queries::attention;
use crate::wording::buttons::Button;
use crate::wording::messages;

/// Selects only these messages, because the others would fail again.
const RESEND_URL: &str = "/resend?problem=UNDELIVERED&account=1";

impl Visit<'_> {
    /// Adds their cause and "Send all again" to the card of the undelivered messages.
    pub(super) fn explain_account_failures(
        &self,
        problem: &Problem,
        card: &mut Card,
    ) -> Result<(), Refusal> {
        if problem.kind != ProblemKind::Undelivered {
            return Ok(());
        }

        let words = self.words;
        let destination = problem.destination();
        let failures =
            attention::account_failures(&*self.operator.read()?, destination, words.now_ms)?;
        if failures.count == 0 {
            return Ok(());
        }

        if self.resent_after_top_up()? < failures.count {
            card.resend = self.resend_url(destination)?;
        }
        let pointer = self.point_to(card.resend.is_some().then_some(Button::SendAllAgain));

        let total = problem.count.unwrap_or(0);
        let why =
            messages::account_causes(words.language(), &failures.causes, failures.count, total);
        let remedy = match card.resend {
            Some(_) => messages::mend_account(words.language(), &failures.causes),
            None => &card.advice,
        };
        card.advice = why + remedy + &pointer;
        Ok(())
    }

    /// `None` if the action would send none of them.
    fn resend_url(&self, destination: Option<&str>) -> Result<Option<String>, Refusal> {
        let selection = Filter {
            destination: destination.map(Into::into),
            undelivered: true,
            trouble: true,
            account_trouble: true,
            ..Filter::default()
        };
        if !self.can_resend_any(&selection)? {
            return Ok(None);
        }

        Ok(Some(match destination {
            Some(name) => format!("{RESEND_URL}&to={}", super::url_encode(name)),
            None => RESEND_URL.to_owned(),
        }))
    }
}

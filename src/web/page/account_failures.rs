//! The home page's advice on messages that were undelivered because of the account, such as for
//! lack of credit. They do not go by themselves once the account is mended.

use super::Visit;
use super::problems::Card;
use super::words::say;
use crate::model::problem::{Problem, ProblemKind};
use crate::operations::{Filter, Refusal, Selection};
use crate::store::inbox::queries::attention;
use crate::wording::{messages, reasons};

/// Selects only these messages, because the others would fail again.
const RESEND_URL: &str = "/resend?problem=UNDELIVERED&account=1";

impl Visit<'_> {
    /// Adds their cause and "Send all again" to the cards of the account and of the messages.
    pub(super) fn explain_account_failures(
        &self,
        problem: &Problem,
        card: &mut Card,
    ) -> Result<(), Refusal> {
        use ProblemKind::{AccountTrouble, Undelivered};
        if !matches!(problem.kind, AccountTrouble | Undelivered) {
            return Ok(());
        }

        let words = self.words;
        let destination = problem.destination();
        let causes =
            attention::account_failures(&*self.operator.read()?, destination, words.now_ms)?;
        let Some((cause, count)) = causes.of_account() else {
            return Ok(());
        };
        card.resend = self.resend_url(destination)?;

        if problem.kind == AccountTrouble {
            // Its link leads to the waiting messages.
            if self.overview.total.waiting == 0 {
                card.link = None;
            }
            return Ok(());
        }

        let why = reasons::explain_code(words.language(), cause);
        let has_others = problem.count != Some(count);
        let mut advice = if has_others {
            say!(
                words,
                "{count} of them: {why}. ",
                "이 중 {count}건: {why}. "
            )
        } else {
            format!("{why}. ")
        };

        if card.resend.is_none() {
            advice += &card.advice;
        } else {
            advice += messages::send_all_again(words.language(), cause);
            if has_others {
                advice += messages::open_the_others(words.language());
            }
        }
        card.advice = advice;
        Ok(())
    }

    /// `None` if the action would send none of them.
    fn resend_url(&self, destination: Option<&str>) -> Result<Option<String>, Refusal> {
        let mut selection = Selection::from(Filter {
            destination: destination.map(Into::into),
            undelivered: true,
            trouble: true,
            ..Filter::default()
        });
        selection.refinement.account_trouble = true;
        if !self.can_resend_any(&selection)? {
            return Ok(None);
        }

        Ok(Some(match destination {
            Some(name) => format!("{RESEND_URL}&to={}", super::url_encode(name)),
            None => RESEND_URL.to_owned(),
        }))
    }
}

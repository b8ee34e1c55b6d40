//! The home page's card for a problem, with the sentences of `crate::wording`.

use serde::Serialize;

use super::words::{Words, say};
use crate::model::problem::{Problem, ProblemKind, Severity};
use crate::model::reason::ReasonCode;
use crate::wording::messages;
use crate::wording::problems::{self, Explanation};

/// A problem as the home page shows it.
#[derive(Serialize)]
pub(super) struct Card {
    pub(super) kind: ProblemKind,
    severity: Severity,
    pub(super) title: String,
    pub(super) advice: String,
    since: String,
    /// The list of the affected messages.
    pub(super) link: Option<&'static str>,
    /// The address of "Send all again".
    pub(super) resend: Option<String>,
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
            since: say!(self, "Since {at}", "{at}부터"),
        }
    }
}

fn link(problem: &Problem) -> Option<&'static str> {
    use ProblemKind::*;
    const WAITING: &str = "/list?show=waiting";

    match problem.kind {
        AccountTrouble if problem.reason_code == Some(ReasonCode::NoBalance) => Some(WAITING),
        DestinationDown | Late => Some(WAITING),
        UnknownOutcome => Some("/list?show=ERROR"),
        Held => Some("/list?show=HELD"),
        Parked => Some("/list?show=PARKED"),
        _ => None,
    }
}

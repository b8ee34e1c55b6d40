//! Problems that follow from a lost database.

use super::Survey;
use crate::config::Settings;
use crate::model::problem::Problem;
use crate::model::problem::ProblemKind::SourceUnusable;
use crate::model::problem::Severity::Critical;
use crate::model::reason::ReasonCode;
use crate::service::loss::Loss;
use crate::store::inbox::identity::forgotten;

impl Survey<'_> {
    /// The followed sources that a rebuilt inbox knows only by their mirrors.
    pub(super) fn forgotten_sources(&mut self) -> rusqlite::Result<()> {
        for source in forgotten::unregistered(self.inbox)? {
            let headline = format!("The source {} must be added again", source.name);
            self.add(SourceUnusable, Critical, &source.name, headline)
                .because(format!("{}. {}", source.cause(), source.advice()))
                .advise("Use the old name, because it identifies the messages that were sent")
                .run(source.command())
                .reason_code = Some(ReasonCode::SourceMissing);
        }
        Ok(())
    }
}

/// Gives the restore as the command of each problem that a lost database has caused. The first of
/// them gets the steps in its detail, which is the part that `status` and every alert show whole.
pub(super) fn lead_to_backup(problems: &mut [Problem], settings: &Settings) {
    let mut is_first = true;
    for problem in problems {
        let Some(loss) = Loss::shown_by(&problem.detail, settings) else {
            continue;
        };

        if is_first {
            problem.detail += &format!(". {}", loss.steps().join(". "));
            problem.korean_steps = Some(loss.korean());
            is_first = false;
        }
        problem.severity = Critical;
        problem
            .advise("After the restore, follow the steps that it prints")
            .run(loss.backups.first_command());
    }
}

//! Problems of the off-site copy. None of them stops sending by itself.

use super::Survey;
use crate::base::text::format;
use crate::base::text::language::Language::{En, Ko};
use crate::model::problem::ProblemKind::{OffsiteFailing, OffsiteOverdue};
use crate::model::problem::Severity::{Critical, Warning};
use crate::service::loss::{own_files, revert, unrestored};
use crate::service::offsite::other_server::{self, NOT_RESTORED, TWO_SERVERS};
use crate::service::offsite::{Record, Step};
use crate::store::inbox;
use crate::store::inbox::recovery::moving::Retirement;

const RETRY: &str = "Fix the cause, then run `sudo onceward backup --offsite`";
const LOOK: &str = "Run `sudo onceward backup --offsite`, and see `journalctl -u onceward-offsite`";
const REPAIR: &str = "If that lasts, the repository is damaged: name a new one in restic.env, and run `sudo onceward backup --offsite`";

impl Survey<'_> {
    /// Problems of the repository, and of the first step that is in trouble. Later steps wait for
    /// that one.
    pub(super) fn offsite(&mut self) -> rusqlite::Result<()> {
        let state_dir = &self.settings.agent.state_dir;
        let Some(record) = Record::read(state_dir) else {
            return Ok(());
        };
        if let Some(ahead) = &record.ahead {
            let explanation = revert::explain(ahead, self.settings).join(". ");
            let korean = revert::korean(ahead, self.settings);
            self.add(
                OffsiteFailing,
                Critical,
                revert::SUBJECT,
                revert::headline(ahead, En),
            )
            .because(explanation)
            .advise(revert::how_to_tell(ahead))
            .run("onceward check")
            .korean_steps = Some(format!("{}. {korean}", revert::headline(ahead, Ko)));
            return Ok(());
        }
        if inbox::needs_adopt(self.inbox)?.is_some() || Retirement::exists(self.inbox)? {
            return Ok(());
        }

        if !record.namesakes.is_empty() && record.namesakes_settled_in.is_none() {
            let advice = unrestored::beside_namesakes(&record.namesakes, false, self.settings);
            self.add(OffsiteFailing, Critical, "restore", NOT_RESTORED)
                .because("this server sends without the opt-outs and keys of that branch")
                .advise(&advice.english)
                .run("onceward check")
                .korean_steps = Some(advice.korean);
        }

        if let Some(branch) = record.recent_fork() {
            let headline = "Another server was restored from this one's off-site copy";
            let advice = other_server::after_fork(branch);
            self.add(OffsiteFailing, Warning, "branch", headline)
                .because(format!(
                    "it has continued the branch {branch}. {}",
                    advice.english
                ))
                .advise(format!("{TWO_SERVERS}. This is shown for a week"))
                .run("onceward check")
                .korean_steps = Some(advice.korean);
        }

        if let Some(id) = record.unreadable.first() {
            let headline = "An off-site snapshot is damaged";
            self.add(OffsiteFailing, Warning, "snapshot", headline)
                .because(format!(
                    "restic cannot read the file snapshots/{id}* of the repository"
                ))
                .advise(
                    "If that lasts, delete that file, and run `sudo onceward backup --offsite`",
                );
        }

        for (step, subject, failing, overdue) in [
            (
                Step::Copy,
                "copy",
                Some(("The off-site copy has failed", RETRY)),
                "The off-site copy is overdue",
            ),
            (
                Step::Proof,
                "proof",
                Some(("The off-site copy cannot be read back", REPAIR)),
                "Reading the off-site copy back is overdue",
            ),
            (
                Step::Expiry,
                "expiry",
                None,
                "Old off-site snapshots are not being removed",
            ),
        ] {
            let failure = record.failure(step).filter(|why| {
                step != Step::Copy || !own_files::is_outdated(why, &record.databases, state_dir)
            });
            if let Some(((headline, action), why)) = failing.zip(failure) {
                self.add(OffsiteFailing, Warning, subject, headline)
                    .because(why)
                    .advise(action);
                break;
            }

            if record.is_overdue(step) {
                let last = match record.age_ms(step) {
                    Some(ms) => format!("it last succeeded {} ago", format::span(ms)),
                    None => "it has never succeeded".into(),
                };
                self.add(OffsiteOverdue, Warning, subject, overdue)
                    .because(failure.unwrap_or(&last))
                    .advise(LOOK);
                break;
            }
        }
        Ok(())
    }
}

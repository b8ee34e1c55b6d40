//! `LATE`: due messages that wait too long, and what they wait for.

use super::Survey;
use crate::base::clock;
use crate::base::text::format;
use crate::model::examples;
use crate::model::message::DestinationName;
use crate::model::problem::ProblemKind::*;
use crate::model::problem::Severity::Warning;
use crate::model::reason;
use crate::store::inbox;
use crate::store::inbox::queries::blocked::{Blocked, InLine};

const SEE_QUEUE: &str = "`onceward queue --state PENDING` says what they wait for";
const GO_AHEAD: &str = "To let a message go before an earlier one, run `onceward release --now` with its ID, which `onceward queue --state PENDING` lists";

impl Survey<'_> {
    /// Call this after the problems of sources are found.
    pub(super) fn late_messages(&mut self) -> rusqlite::Result<()> {
        if !self.has_workers() || !clock::now().trusted {
            return Ok(());
        }
        let settings = self.settings;
        settings
            .destinations
            .iter()
            .try_for_each(|one| self.lateness(&one.name))
    }

    fn lateness(&mut self, name: &str) -> rusqlite::Result<()> {
        let blocked = Blocked {
            inbox: self.inbox,
            destination: name,
            now_ms: self.now_ms,
            late_ms: self.now_ms - clock::ms(self.settings.alert.backlog_age),
        };

        // When each wait began, and its cause unless that is the queue itself.
        let mut waits = Vec::new();
        let next_ms = inbox::next_due_ms(self.inbox, &DestinationName::new(name))?;
        waits.extend(
            next_ms
                .filter(|ms| *ms < blocked.late_ms)
                .map(|ms| (ms, None)),
        );

        let in_line = blocked.by_earlier_message()?;
        waits.extend(
            in_line
                .as_ref()
                .map(|one| (one.due_ms, Some(self.earlier_message(one)))),
        );
        for (source, due_ms) in blocked.by_source()? {
            if !self.has_source_problem(&source) {
                let cause = format!(
                    "one waits until the requests in the source {source} are answered, or that source confirms it"
                );
                waits.push((due_ms, Some(cause)));
            }
        }
        if let Some((stored, due_ms)) = blocked.by_job()? {
            waits.push((
                due_ms,
                Some(reason::detail(&stored).replacen("it ", "one ", 1)),
            ));
        }

        let Some(since_ms) = waits.iter().map(|(due_ms, _)| *due_ms).min() else {
            return Ok(());
        };
        let minutes = self.now_ms.saturating_sub(since_ms) / 60_000;
        let mut details = vec![format!("the oldest has been due for {minutes} min")];
        details.extend(waits.into_iter().filter_map(|(_, cause)| cause));

        self.add(Late, Warning, name, format!("Messages for {name} are late"))
            .because(details.join(", and "))
            .since(Some(since_ms))
            .advise(if in_line.is_some() {
                GO_AHEAD
            } else {
                SEE_QUEUE
            })
            .newest = in_line.as_ref().map(|one| one.row);
        Ok(())
    }

    fn earlier_message(&self, line: &InLine) -> String {
        let time = format::date_and_time(line.first_due_ms, &self.settings.agent.timezone);
        let id = if examples::may_show(&line.first_id, &line.first_key) {
            format!(", {},", line.first_id)
        } else {
            ",".to_owned()
        };
        format!(
            "one waits behind an earlier message with its ordering_key{id} which is not due until {time}"
        )
    }

    /// Whether another problem explains the waits for this source.
    fn has_source_problem(&self, source: &str) -> bool {
        self.found.iter().any(|problem| {
            let is_about_it = matches!(problem.kind, SourceUnusable | SourceDrift | SourceWarning);
            problem.kind.suspends() || is_about_it && problem.subject == source
        })
    }
}

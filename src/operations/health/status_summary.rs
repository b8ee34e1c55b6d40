//! The sentences of `status`: its first line, and the remarks below it.

use super::status::Overview;
use crate::base::clock::Fault;
use crate::model::problem::{Problem, ProblemKind, Severity};
use crate::operations::destinations::obstacle::Obstacles;
use crate::operations::text::words;
use crate::store::inbox::queries::later::Later;

/// Returns the first line and the remarks. `stops` are the reasons why all sending is stopped, and
/// `counts` is the result of [`backlog`].
pub(super) fn summarize(
    overview: &Overview,
    stops: &[String],
    counts: String,
) -> (String, Vec<String>) {
    let blocked: Vec<&String> = overview
        .destinations
        .iter()
        .filter_map(|one| one.text.as_ref())
        .collect();

    let mut remarks: Vec<String> = stops.iter().skip(1).cloned().collect();
    let mut text = match (stops.first(), blocked.as_slice()) {
        (None, [why]) if !overview.sends => format!("Not sending. {why}"),
        (first, blocked) => {
            remarks.extend(blocked.iter().copied().cloned());
            match first {
                Some(why) => why.clone(),
                None if !overview.sends => "Not sending: no destination is available.".into(),
                None => sending_state(overview),
            }
        }
    };

    if overview.sends {
        text += &format!(" {counts}");
    } else {
        // The reason is long, so the counts get their own line.
        remarks.insert(stops.len().saturating_sub(1), counts);
    }

    remarks.extend(overview.problems.iter().filter_map(remark));
    (text, remarks)
}

/// The first line of `status`, above the table of problems.
pub(super) fn brief(overview: &Overview, counts: &str) -> String {
    let state = if overview.sends {
        sending_state(overview)
    } else {
        "Not sending.".to_owned()
    };
    format!("{state} {counts}")
}

/// The first sentence for an agent that can send.
fn sending_state(overview: &Overview) -> String {
    let begin = if overview.total.waiting + overview.total.sending > 0 {
        "Sending"
    } else {
        "Ready"
    };
    let unusable = Vec::from_iter(overview.unusable_sources().into_iter().map(words::outbox));
    let may_lack_data = overview.problems.iter().any(|problem| {
        problem.kind == ProblemKind::OffsiteFailing && problem.severity == Severity::Critical
    });

    match unusable.as_slice() {
        [] if may_lack_data => format!("{begin}, but data may be missing."),
        [] if overview.failing_threads.is_empty() => format!("{begin}."),
        [] => format!("{begin}, but a thread has failed."),
        names => format!("{begin}, but {} cannot be used.", names.join(" and ")),
    }
}

/// How many messages are queued, are scheduled, and need attention (`troubled`).
pub(super) fn backlog(
    overview: &Overview,
    obstacles: &Obstacles<'_>,
    troubled: u32,
    now_ms: i64,
) -> String {
    let Overview { total, sources, .. } = overview;
    let plus = if overview.more { "+" } else { "" };
    let age = total
        .oldest_ms
        .map(|ms| words::span(now_ms.saturating_sub(ms)));

    let is_incomplete = sources.iter().any(|source| source.waiting.is_none());
    let nothing = if is_incomplete {
        "Nothing else"
    } else {
        "Nothing"
    };

    let mut counts = match (total.waiting, age) {
        // A message that waits for a retry is queued, but not due.
        (0, _) if overview.later.for_job > 0 => format!("{nothing} can go now."),
        (0, _) if total.later > 0 => format!("{nothing} is due now."),
        (0, _) => format!("{nothing} queued."),
        (1, Some(age)) => format!("1 queued (for {age})."),
        (many, Some(age)) => format!("{many}{plus} queued (oldest {age})."),
        (many, None) => format!("{many} queued."),
    };
    if total.later > 0 && Fault::current().is_some() {
        // Waiting does not mend such a clock, so there is no time to name.
        let wait = if total.later == 1 { "waits" } else { "wait" };
        counts += &format!(
            " {}{plus} {wait} for the clock to be corrected.",
            total.later
        );
    } else {
        counts += &due_later(&overview.later, plus, obstacles);
    }
    if troubled > 0 {
        counts += &format!(
            " {}.",
            words::count(troubled, "needs attention", "need attention")
        );
    }
    counts
}

/// The sentences on the messages that are not due now, each after a space.
fn due_later(later: &Later, plus: &str, obstacles: &Obstacles<'_>) -> String {
    let mut text = String::new();

    for (count, cause) in [
        (later.for_kind, "after unknown outcomes of the same kind"),
        (later.for_clock, "for the clock to be synchronised"),
        (later.for_job, "for the next run of a job"),
    ] {
        if count > 0 {
            text += &format!(" {} {cause}.", words::count(count, "waits", "wait"));
        }
    }

    if let Some(next_ms) = later.next_ms {
        let count = later.scheduled;
        let are = if count == 1 { "is" } else { "are" };
        text += &format!(
            " {count}{plus} {are} scheduled, the first {}.",
            obstacles.at(next_ms)
        );
    }
    text
}

/// The remark on a problem. `None` for a notice, and for a problem that the summary has already
/// explained with the next retry.
fn remark(problem: &Problem) -> Option<String> {
    use ProblemKind::*;
    let is_explained = problem.kind.suspends()
        || matches!(
            problem.kind,
            Paused | AccountTrouble | DestinationDown | Throttled | KindsWait
        );
    (!is_explained && problem.severity != Severity::Notice).then(|| problem.text())
}

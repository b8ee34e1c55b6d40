//! Response rules and lookups that are valid, but decide less, or more, than they seem to.

use super::HttpSettings;
use super::matching::{Rule, RuleKind, RuleSet};
use super::template::warnings::has_variable_path;

pub(super) fn all(settings: &HttpSettings) -> Vec<String> {
    let warnings = [
        dropped_rejections(settings),
        unlisted_refusals(settings),
        hidden_throttling(settings),
        literal_placeholder(settings),
        unproven_absence(settings),
        absence_by_status(settings),
    ];
    let mut warnings = Vec::from_iter(warnings.into_iter().flatten());

    warnings.extend(only_absence("", &settings.rules()));
    warnings.extend(without_values("", &settings.rules()));
    if let Some(lookup) = &settings.lookup {
        warnings.extend(only_absence("lookup.", &lookup.rules()));
        warnings.extend(without_values("lookup.", &lookup.rules()));
    }
    warnings
}

/// `equals = []` looks like a test for an empty array.
fn without_values(prefix: &str, all_rules: &[RuleSet<'_>]) -> Option<String> {
    fn has_empty_list(rule: &Rule) -> bool {
        let mut fields = rule.parts.iter().filter_map(|part| part.json.as_ref());
        fields.any(|(_, values)| values.is_empty())
    }

    let rules = all_rules
        .iter()
        .find(|rules| !rules.only(has_empty_list).is_empty())?;
    Some(format!(
        "a rule of `{prefix}{}` lists no value, so it never matches. To test whether a field is empty, use json with present",
        rules.kind.key()
    ))
}

/// A rule for a refusal's body shows that the vendor refuses with a status of success.
fn unlisted_refusals(settings: &HttpSettings) -> Option<String> {
    // The default of `accepted` has a warning of its own.
    if !settings.is_written(RuleKind::Accepted) {
        return None;
    }

    let [refusals @ .., accepted] = settings.rules();
    let status = accepted
        .bare_statuses()
        .find(|status| refusals.iter().any(|rules| rules.covers(*status)))?;
    Some(format!(
        "the vendor also refuses with status {status}, but `accepted` tests only that status, so a refusal that no rule lists means SENT. \
         Make it test the body, as with json = \"/id\", present = true"
    ))
}

fn hidden_throttling(settings: &HttpSettings) -> Option<String> {
    let [denied, throttled, ..] = settings.rules();
    let comes_first = |status| {
        status == 403
            && !settings.is_written(RuleKind::Denied)
            && throttled.naming(403).testing_body().covers(403)
    };

    let status = denied
        .bare_statuses()
        .find(|status| throttled.naming(*status).covers(*status) && !comes_first(*status))?;
    Some(format!(
        "`denied` takes every {status}, so the rule of `throttled` for {status} never applies. Write `denied` without that status"
    ))
}

fn only_absence(prefix: &str, all_rules: &[RuleSet<'_>]) -> Vec<String> {
    let mut warnings = Vec::new();
    for rules in all_rules {
        let by_absence = rules.only(|rule| rule.tests_body() && !rule.needs_content());
        if !by_absence.is_empty() {
            warnings.push(format!(
                "`{prefix}{}` tests the body only with present = false, which any unexpected JSON object also matches. \
                 Test a field that the response has",
                rules.kind.key()
            ));
        }
    }
    warnings
}

/// A written `rejected` replaces its default. One that covers 400 is taken for the vendor's whole
/// list. One for the body of a 403 alone is the manual's rule for a declined card.
fn dropped_rejections(settings: &HttpSettings) -> Option<String> {
    let all_rules @ [.., rejected, _] = settings.rules();
    let mut rules = rejected.show_rules();
    let is_only_for_declines = rules == rejected.naming(403).testing_body().show_rules();
    if !settings.is_written(RuleKind::Rejected) || is_only_for_declines {
        return None;
    }

    let is_listed = |status: &u16| {
        rejected.covers(*status) || all_rules.iter().any(|rules| rules.has_bare(*status))
    };
    if is_listed(&400) {
        return None;
    }

    let dropped = [400, 404, 422].iter().filter(|one| !is_listed(one));
    let dropped = Vec::from_iter(dropped.map(u16::to_string)).join(", ");
    rules.push(format!("{{ status = [{dropped}] }}"));
    Some(format!(
        "`rejected` replaces its default rule, so the status {dropped} now means an unknown outcome. \
         Write it in full: rejected = [{}]",
        rules.join(", ")
    ))
}

fn literal_placeholder(settings: &HttpSettings) -> Option<String> {
    settings.lookup.as_ref()?.has_literal_placeholder().then(|| {
        "`lookup.url` has a placeholder that is sent literally, so \"not found\" proves nothing, \
         and `never_received` is ignored. It is no template, and takes only {message_id}"
            .into()
    })
}

/// `never_received` sends a message again, so the lookup must be able to find every message.
fn unproven_absence(settings: &HttpSettings) -> Option<String> {
    if !settings.lookup.as_ref()?.can_resend() {
        return None;
    }

    let warning = if settings.lookup_lacks_parts() {
        "`lookup.never_received` is ignored, because a lookup lacks the parts of a request that depend on a message \
         or on `request`, and so may miss one that the vendor has"
    } else if settings.url_template().is_some_and(has_variable_path) {
        "the path of `url` depends on the message, but a lookup knows only its ID. If `lookup.url` cannot find \
         the messages of every path, `lookup.never_received` sends one twice: remove that rule"
    } else {
        return None;
    };
    Some(warning.into())
}

fn absence_by_status(settings: &HttpSettings) -> Option<String> {
    if settings.lookup_may_miss() {
        return None;
    }

    let [.., never_received] = settings.lookup.as_ref()?.rules();
    let status = never_received.bare_statuses().next()?;
    Some(format!(
        "`lookup.never_received` tests only the status, so a proxy's {status} that is empty or JSON can send a message twice. \
         Test the vendor's own body, as with json = \"/code\", equals = [\"NOT_FOUND\"], or with `matches` for a text"
    ))
}

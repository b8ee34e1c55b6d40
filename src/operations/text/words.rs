//! Phrases for the texts of commands.

pub(crate) use crate::base::text::format::{count, span, span_parts, time};
use crate::model::reason;
use crate::store::outbox::OWN;

/// Lists alternatives: `A`, `A or B`, `A, B or C`.
pub(crate) fn any_of<T: ToString>(all: &[T]) -> String {
    let all: Vec<String> = all.iter().map(ToString::to_string).collect();
    match all.as_slice() {
        [many @ .., one, last] => [many, &[format!("{one} or {last}")]].concat().join(", "),
        few => few.concat(),
    }
}

/// A reason without its code: `WINDOW: advertising goes out from ...` becomes
/// `advertising goes out from ...`.
pub(crate) fn reason(text: &str) -> &str {
    reason::detail(text).trim_end_matches('.')
}

/// An outbox: `outbox.db`, or `the outbox of shop`.
pub(crate) fn outbox(source: &str) -> String {
    if source == OWN {
        "outbox.db".into()
    } else {
        format!("the outbox of {source}")
    }
}

/// The host name at the start of an agent's id.
pub(crate) fn host(agent: &str) -> &str {
    agent.split(':').next().unwrap_or(agent)
}

/// A whole sentence: `it is held` becomes `It is held.`
pub(crate) fn sentence(text: &str) -> String {
    let mut rest = text.chars();
    let first = rest
        .next()
        .map(|first| first.to_uppercase().to_string())
        .unwrap_or_default();
    format!("{first}{}.", rest.as_str())
}

/// Masks a number as `010****78`: enough to recognise it, not to call it. Many shops ask customers
/// for their last four digits as a proof of who they are, so these are not shown.
pub(crate) fn masked(recipient: &str) -> String {
    let all: Vec<char> = recipient.chars().collect();
    match all.len() {
        0 => String::new(),
        1..9 => "****".into(),
        length => all[..3]
            .iter()
            .chain(&['*'; 4])
            .chain(&all[length - 2..])
            .collect(),
    }
}

/// Lists the names, or the first of them if there are many.
pub(crate) fn first_few(mut names: Vec<String>) -> String {
    const NAMED_MAX: usize = 20;

    if names.len() > NAMED_MAX {
        let more = format!("and {} more", names.len() - NAMED_MAX);
        names.truncate(NAMED_MAX);
        names.push(more);
    }
    names.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_masked_number_cannot_be_called() {
        for (recipient, shown) in [("01012345678", "010****78"), ("12345678", "****"), ("", "")] {
            assert_eq!(masked(recipient), shown);
        }
    }
}

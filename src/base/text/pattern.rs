//! Helpers for parsers that use regular expressions, and patterns with stars.

/// A regular expression, which is compiled on first use.
macro_rules! regex {
    ($pattern:expr) => {{
        static PATTERN: std::sync::LazyLock<regex_lite::Regex> =
            std::sync::LazyLock::new(|| regex_lite::Regex::new($pattern).expect("a valid pattern"));
        &*PATTERN
    }};
}
pub(crate) use regex;

/// The captures of a [`regex`].
macro_rules! captures {
    ($pattern:expr, $text:expr) => {
        $crate::base::text::pattern::regex!($pattern).captures($text)
    };
}
pub(crate) use captures;

/// Whether a [`regex`] matches.
macro_rules! is_match {
    ($pattern:expr, $text:expr) => {
        $crate::base::text::pattern::regex!($pattern).is_match($text)
    };
}
pub(crate) use is_match;

/// Whether `text` matches a pattern in which `*` stands for any text.
pub(crate) fn matches_stars(pattern: &str, text: &str) -> bool {
    let mut parts = pattern.split('*');
    let Some(mut rest) = text.strip_prefix(parts.next().unwrap_or_default()) else {
        return false;
    };

    let mut parts: Vec<&str> = parts.collect();
    let Some(last) = parts.pop() else {
        return rest.is_empty(); // no star at all
    };

    for part in parts {
        match rest.find(part) {
            Some(at) => rest = &rest[at + part.len()..],
            None => return false,
        }
    }
    rest.ends_with(last)
}

/// The number in a capture group, or zero if the group did not match.
pub(super) fn number<T: std::str::FromStr + Default>(
    found: &regex_lite::Captures<'_>,
    group: usize,
) -> T {
    found
        .get(group)
        .and_then(|digits| digits.as_str().parse().ok())
        .unwrap_or_default()
}

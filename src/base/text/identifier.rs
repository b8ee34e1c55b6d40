//! Which of an application's or a vendor's names may be repeated in errors, logs and alerts.

/// Whether a name is safe to repeat. It is not if it could be a phone number, an address, a
/// sentence or markup.
pub(crate) fn is_plain(name: &str) -> bool {
    name.chars().count() <= 40
        && name
            .chars()
            .all(|character| character.is_alphanumeric() || "_-.".contains(character))
        && name.matches(char::is_numeric).count() < 7
}

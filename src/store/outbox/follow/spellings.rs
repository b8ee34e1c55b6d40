//! Finds the keys that an application may have meant by one that matches no message. Two parts of a
//! program can print one id differently: a GUID in capitals, or a number as `1842.0`.

use std::collections::BTreeSet;

use rusqlite::types::Value;
use rusqlite::{Connection, Result};

use crate::base::text::pattern::captures;

/// The keys in the mirror that differ from this one in their type, padding, letter case or `.0`.
pub(super) fn of(mirror: &Connection, key: &str) -> Result<Vec<Value>> {
    let trimmed = key.trim();
    let with_point = format!("{trimmed}.0");
    let mut forms = BTreeSet::from([trimmed.to_owned(), without_points(trimmed)]);
    forms.extend(
        trimmed
            .ends_with(|last: char| last.is_ascii_digit())
            .then_some(with_point),
    );

    let mut candidates = vec![Value::Blob(key.as_bytes().into())];
    for form in forms {
        candidates.extend(in_any_case(mirror, &form)?.into_iter().map(Value::Text));
    }

    let mut exists = mirror.prepare_cached("SELECT 1 FROM outbox WHERE dedup_key = ?1")?;
    let mut found = Vec::new();
    for candidate in candidates {
        if exists.exists([&candidate])? {
            found.push(candidate);
        }
    }
    Ok(found)
}

/// The key with each number such as `1842.0` written as `1842`.
fn without_points(key: &str) -> String {
    match captures!(r"(?s)^(.*?\d)\.0+((?:\D.*)?)$", key) {
        Some(parts) => parts[1].to_owned() + &without_points(&parts[2]),
        None => key.to_owned(),
    }
}

/// The ways to write this key's letters with which any key begins. It follows the index letter by
/// letter, so the cost does not grow with the mirror.
fn in_any_case(mirror: &Connection, key: &str) -> Result<Vec<String>> {
    let mut begins = mirror.prepare_cached(
        "SELECT 1 FROM outbox WHERE dedup_key >= ?1 AND dedup_key < ?1 || char(1114111)",
    )?;

    let mut beginnings = vec![String::new()];
    for letter in key.chars() {
        let cases = [
            letter.to_string(),
            letter.to_lowercase().collect(),
            letter.to_uppercase().collect(),
        ];
        let cases = BTreeSet::from(cases);

        for beginning in std::mem::take(&mut beginnings) {
            for longer in cases.iter().map(|case| format!("{beginning}{case}")) {
                if cases.len() == 1 || begins.exists([&longer])? {
                    beginnings.push(longer);
                }
            }
        }
    }
    Ok(beginnings)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_another_spelling_of_the_whole_key_is_found() {
        let mirror = Connection::open_in_memory().unwrap();
        let fill = "CREATE TABLE outbox (dedup_key TEXT UNIQUE);
            INSERT INTO outbox VALUES ('Visit:AB-1'), ('visit:ab-12'), ('É:1842:a'), ('7.0'), ('8'), ('80'), ('예약:1')";
        mirror.execute_batch(fill).unwrap();

        for (key, found) in [
            ("VISIT:ab-1", &["Visit:AB-1"][..]),
            ("é:1842.0:A ", &["É:1842:a"]),
            ("7", &["7.0"]),
            ("8.00", &["8"]),
            ("예약:1.0", &["예약:1"]),
            ("8.01", &[]),
            ("visit:ab", &[]),
            ("", &[]),
        ] {
            let found = Vec::from_iter(found.iter().map(|key| Value::Text((*key).into())));
            assert_eq!(of(&mirror, key).unwrap(), found, "{key}");
        }
    }
}

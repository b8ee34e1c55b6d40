//! The destination types. A new adapter is a folder beside this file and one line in [`TYPES`].

use super::contract::AdapterType;

/// All types, in the order in which the documentation lists them.
#[rustfmt::skip]
pub(crate) const TYPES: &[&AdapterType] = &[
    &super::bizppurio::TYPE,
    &super::solapi::TYPE,
    &super::nhn::TYPE,
    &super::twilio::TYPE,
    &super::http::TYPE,
];

pub(crate) fn find(name: &str) -> Option<&'static AdapterType> {
    TYPES.iter().copied().find(|known| known.name == name)
}

/// All names, for error messages: `"a", "b" or "c"`.
pub(crate) fn names() -> String {
    let mut names: Vec<String> = TYPES
        .iter()
        .map(|known| format!("{:?}", known.name))
        .collect();
    let last = names.pop().unwrap_or_default();
    format!("{} or {last}", names.join(", "))
}

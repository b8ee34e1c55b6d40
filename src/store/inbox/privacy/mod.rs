//! Removes personal data, on request or by age.

pub(crate) mod erase;
pub(super) mod hash_key;
pub(super) mod remnants;
pub(super) mod retention;
pub(crate) mod undecided;

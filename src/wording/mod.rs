//! The one catalogue of what shop staff are told about problems and reasons, in English and Korean.
//! The page and the Korean alerts both render it, so they use the same words.
//!
//! # Invariants
//!
//! - **Every match on a problem's kind or a reason's code is exhaustive,** so a new one does not
//!   compile without its Korean text.
//! - A sentence quotes no reason's detail except a vendor's code, so it is safe in an alert.
//! - **Only `buttons.rs` names a button.** Whoever shows a text adds the sentences of the buttons
//!   that its reader has.
//!
//! Korean is polite (-습니다, -해 주세요), and labels are nouns. No particle follows a name from the
//! settings if its form would depend on the name's last sound.

pub(crate) mod buttons;
pub(crate) mod corrections;
pub(crate) mod messages;
pub(crate) mod notes;
pub(crate) mod outages;
pub(crate) mod problems;
pub(crate) mod reasons;
pub(crate) mod rejections;
pub(crate) mod removals;
mod undelivered;

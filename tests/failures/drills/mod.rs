//! Recovery drills on the shop of "A safe branch", judged by the vendor's count. `procedures.rs`
//! and `routine.rs` follow the manual, and the other modules follow what the program says.

mod advice;
mod boot;
mod healthy_boots;
mod history;
mod lost_settings;
mod procedures;
mod rebuilt;
mod replaced;
mod reverted;
mod routine;
mod shop;
mod stale_index;
mod unrestored;

/// Whether a text has these words, however `status` has wrapped them.
fn says(text: &str, words: &str) -> bool {
    Vec::from_iter(text.split_whitespace())
        .join(" ")
        .contains(words)
}

#[track_caller]
fn has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(says(text, part), "{part:?} is not in: {text}");
    }
}

#[track_caller]
fn lacks(text: &str, part: &str) {
    assert!(!says(text, part), "{part:?} is in: {text}");
}

//! From input to result: parsing, content, keys, limits, opt-outs, cancellations and result events,
//! on the real program.

#[path = "../support/postgres.rs"]
mod postgres;
#[path = "../support/mod.rs"]
mod support;

mod advice;
mod content;
mod corrections;
mod doubtful;
mod events;
mod going_live;
mod inputs;
mod jobs;
mod keep_first;
mod keys;
mod late_words;
mod later_rows;
mod latest_word;
mod limits;
mod memory;
mod opt_outs;
mod overtaken;
mod reasons;
mod requests;
mod same_text;
mod waiting;
mod walk;

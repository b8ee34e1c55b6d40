//! Sends one message to each row of a spreadsheet. The same file, or a corrected one, can be
//! uploaded any number of times under the same name, and no row is sent twice.
//!
//! # The three rules
//!
//! 1. **A guess may refuse an upload or a row, or hold a message with an alert.** It never cancels,
//!    and its advice loses nobody.
//! 2. **Only a fact cancels or leaves out:** a person's decision, a condition, a status or consent
//!    that plainly says so, or an equal number and text.
//! 3. **If a customer gets nothing because of the agent, a person sees that,** in the preview or
//!    else as an alert.
//!
//! # The stages of an upload
//!
//! Each stage imports only from those before it, which `tests/repository/layers.rs` checks. A new rule
//! belongs in the first stage that has all the facts that it needs.
//!
//! | Stage | Decides |
//! |---|---|
//! | `options/` | What the sender has asked for: the list's name and keys, and its times. |
//! | `row/` | What a row says by itself, without the store. `src/spreadsheet/` has read the file, and knows what its headings and cells mean. |
//! | `stored/` | What the list has from earlier uploads. |
//! | `report/` | Nothing. It is the response, which the later stages fill in. |
//! | `plan/` | What becomes of each row, and of each earlier message. Only this stage has methods of `Plan`. |
//! | `overlaps/` | What the file means for other lists, and they for its rows. |
//! | `preview/` | What a person should know before confirming. A preview ends here. |
//! | `apply/` | How a confirmed plan is written. |
//! | `requests/` | The entry points. `upload.rs` runs the stages, for a preview and for its confirmation. |
//!
//! # Terms
//!
//! | Term | Meaning |
//! |---|---|
//! | batch | A list: all uploads under one name. Public names use this word. |
//! | member | A message that the batch has from an earlier upload (`Known`). |
//! | update | An upload with `--update`, which also changes and cancels members. |
//! | number | A phone number, except in `Row` and `SheetRow`, where it is the row number. |
//! | key cell | A row's value in a `--key-column`, such as a booking number. |
//! | sheet row | The row number, name, key cell and appointment that are stored for a message. |
//! | objection | A cell that refuses the row's message, or says that the row is cancelled. |
//! | plain list | A list without `--before`. With it, the rows are appointments. |
//! | call | A request that a person phone a customer, whose message may be out of date. |
//! | missing period | A period whose records a restore has lost. |
//!
//! `plan/appointments/mod.rs` defines the terms of reminders: slot, name, mark, stop and listed row.

mod apply;
mod options;
mod overlaps;
mod plan;
mod preview;
mod report;
mod requests;
mod row;
mod stored;

pub(crate) use self::options::ListOptions;
pub(crate) use self::options::error::{ListError, explain, rows_need_class};
pub(crate) use self::options::key::BatchName;
pub(crate) use self::report::lines::Line;
pub(crate) use self::report::outlook::Waiting;
pub(crate) use self::report::{Counts, ListReport, RelatedReminder, RowAction, RowChange};
pub(crate) use self::requests::progress::{BatchRow, Batches, ListBatches, Progress, ShowBatch};
pub(crate) use self::requests::single::SingleMessage;
pub(crate) use self::requests::survey::{Column, Survey};
pub(crate) use self::requests::upload::{PreviewList, PreviewOrAsk, Previewed, SendList};
pub(crate) use self::row::compose::DEFAULT_KIND;
pub(crate) use self::row::remark::RowRemark;
pub(crate) use self::stored::erased_rows::erase_sheet_rows;
pub(crate) use self::stored::identity::with_two_secrets;
pub(crate) use self::stored::statuses::SeenValues;
pub(crate) use self::stored::{erased_conditions, witness};

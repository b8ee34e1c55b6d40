//! Recognises a vendor's summary, which has a row for each request but names no message. Every
//! message would be "not in the list".

use std::collections::BTreeSet;

use super::columns::{Columns, Role, TITLE_ROWS_MAX, is_rounded_number};
use super::matching::may_be_an_address;
use super::times::looks_like_time;
use crate::base::text::pattern::is_match;
use crate::model::recipient::strict;
use crate::spreadsheet::meaning::comparable;
use crate::spreadsheet::table::{Cell, Sheet};

/// Whether any cell can be a recipient or an id. A time is neither, and nor is the sender's number.
pub(super) fn can_name_a_message(sheet: &Sheet, columns: &Columns) -> bool {
    let top = sheet.rows().take(TITLE_ROWS_MAX);
    let headings = top.flat_map(|row| row.cells).filter(is_sender_heading);
    let senders = BTreeSet::from_iter(headings.map(|cell| cell.column));

    let mut rows = sheet.rows().filter(|row| row.number > columns.heading_row);
    rows.any(|row| {
        let is_named = |role| !columns.cells(&row, role).is_empty();
        let others = row
            .cells
            .iter()
            .filter(|cell| !senders.contains(&cell.column));

        is_named(Role::Id)
            || is_named(Role::Recipient)
            || columns.ids(&row).into_iter().any(may_be_an_id)
            || others.map(|cell| cell.text).any(may_be_a_number)
    })
}

fn is_sender_heading(cell: &Cell<'_>) -> bool {
    let heading = cell.text.split(['(', '[']).next().unwrap_or_default();
    is_match!(
        r"^(발신자?|회신|발송|보낸|보내는)(사람|(전화)?번호)$|^발신자$|^(from|send|sender|callback)(phone)?(no|number)?$|^callerid$",
        &comparable(heading)
    )
}

/// A message's text can be as long as an id.
fn may_be_an_id(text: &str) -> bool {
    !text.contains(' ') && text.contains(|one: char| one.is_ascii_digit()) && !is_time(text)
}

/// The matching looks for no number in a longer cell, so it would miss every message there.
fn may_be_a_number(text: &str) -> bool {
    is_rounded_number(text) || text.len() < 20 && may_be_an_address(text) && !is_time(text)
}

fn is_time(text: &str) -> bool {
    looks_like_time(text) || strict::is_date(text) || is_match!(r"^20\d{6}$", text)
}

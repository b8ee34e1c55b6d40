//! What to tell a customer whose reminder is out of date, and the way to send a listed row's text
//! by hand.

use minijinja::context;
use minijinja::value::Value;

use crate::lists::SingleMessage;
use crate::model::message::Class;
use crate::operations::messages::queue::Summary;
use crate::operations::{Refusal, Show};
use crate::store::inbox::lists::left_out;
use crate::store::inbox::lists::sheet_rows::{self, SheetRow};
use crate::web::page::Visit;

const BOOKINGS_SHOWN: usize = 20;

impl Visit<'_> {
    /// What the reminder said, and what its list now has for that number. `None` for any other
    /// message.
    pub(in crate::web::page) fn call(&self, message: &Summary) -> Result<Option<Value>, Refusal> {
        let Some(told) = &message.sheet_row else {
            return Ok(None);
        };
        let Some(at) = told.appointment() else {
            return Ok(None);
        };

        let reader = self.operator.read()?;
        let listed = left_out::with_prefix(&reader, sheet_rows::number_of(&message.dedup_key))?;
        let others = sheet_rows::of_number(&reader, &message.dedup_key)?;

        let booking = |row: &SheetRow, unsent: Option<&str>| {
            let at = row.appointment().filter(|at| self.words.is_ahead(*at))?;
            Some(context! { name => row.name.as_deref(), time => self.words.booked(at), unsent })
        };
        let listed = listed
            .iter()
            .filter_map(|one| booking(&one.row, one.text.as_ref().and(Some(&one.key))));
        let bookings = listed
            .chain(others.iter().filter_map(|row| booking(row, None)))
            .take(BOOKINGS_SHOWN);

        Ok(Some(context! {
            name => told.name.as_deref(),
            time => self.words.booked(at),
            is_gone => told.number.is_none(),
            bookings => Vec::from_iter(bookings),
        }))
    }

    /// Fills the form for one message. Its id is the row's, so the same text cannot be sent twice
    /// from here.
    pub(super) fn listed_message(&self, key: &str) -> Result<Option<SingleMessage>, Refusal> {
        let message = self.field("id").unwrap_or_default().to_owned();
        let story = self.run(&Show {
            message,
            source: None,
            reveal: true,
        })?;
        let listed = left_out::with_prefix(
            &*self.operator.read()?,
            sheet_rows::number_of(&story.message.dedup_key),
        )?;

        let row = listed
            .into_iter()
            .find(|one| one.key == key && one.text.is_some());
        let (Some(row), Some(number)) = (row, story.details.recipient) else {
            return Ok(None);
        };

        Ok(Some(SingleMessage {
            form_id: row.key,
            number,
            template: None,
            text: row.text,
            values: Default::default(),
            at: None,
            advertising: story.message.class == Class::Advertising.as_str(),
            destination: Some(story.message.destination),
        }))
    }
}

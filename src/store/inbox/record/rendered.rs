//! The rendered form of a message, which is what the vendor gets. `payload` and `class` stay as the
//! application wrote them, because fingerprints and shared outboxes compare them, and a release
//! renders them again.

use std::borrow::Cow;

use crate::config::Settings;
use crate::ingest::render;
use crate::model::content::{self, MessageType, Rendered};
use crate::model::message::{Class, Message};
use crate::model::recipient::{Region, for_sending, region_that_reads};
use crate::store::db::NamedRow;
use crate::store::inbox::Record;

/// The columns that [`read`] reads.
pub(in crate::store::inbox) const RENDERED: &str =
    "rendered_payload, coalesce(rendered_class, class) AS rendered_class, message_type";

/// Reads a row's rendering. `None` if it has none, or if it is unreadable and must be repeated.
pub(in crate::store::inbox) fn read(row: &NamedRow<'_>) -> rusqlite::Result<Option<Rendered>> {
    let text = |column| {
        row.get_ref(column)
            .map(|value| value.as_str().unwrap_or_default())
    };

    let Some(message_type) = MessageType::parse(text("message_type")?) else {
        return Ok(None);
    };
    let Some(class) = Class::parse(text("rendered_class")?) else {
        return Ok(None);
    };

    Ok(Some(Rendered {
        payload: row.lossy("rendered_payload")?,
        class,
        message_type,
    }))
}

pub(in crate::store::inbox) fn apply(rendered: Option<&Rendered>, input: Message) -> Message {
    match rendered {
        Some(rendered) => rendered.apply(input),
        None => input,
    }
}

impl Record {
    /// The region in which the recipient was read, if `current` would read it differently. A number
    /// that was invalid has none, so that correcting `[agent] region` repairs it.
    pub(in crate::store::inbox) fn former_region(&self, current: Region) -> Option<Region> {
        let read_in = |region| for_sending(&self.message.recipient, region);
        let is_rendered = self.message_type() != Some(MessageType::Invalid)
            && render::was_neutral(&self.message, self.message_type());

        if is_rendered {
            let region = content::region(&self.outgoing().payload).unwrap_or(Region::KOREA);
            if region == current || read_in(current) == Some(read_in(region)?) {
                return None;
            }
            return Some(region);
        }

        let region = self.region_of_phone(current)?;
        if !content::is_neutral(&self.message.payload) {
            return None;
        }
        Some(region)
    }

    pub(in crate::store::inbox) fn region_of_phone(&self, current: Region) -> Option<Region> {
        // `phone` is only the most likely reading, so it may prevent a send to another number, but
        // not make an invalid one valid.
        let phone = self.phone.as_ref()?;
        let current_number = for_sending(&self.message.recipient, current)?;
        if current_number == *phone {
            return None;
        }
        region_that_reads(&self.message.recipient, phone)
    }

    /// The settings with which to render this message again, so that it keeps its number after a
    /// change of `[agent] region`.
    pub(crate) fn settings_to_render<'a>(&self, settings: &'a Settings) -> Cow<'a, Settings> {
        let mut settings = Cow::Borrowed(settings);
        if let Some(region) = self.former_region(settings.agent.region) {
            settings.to_mut().agent.region = region;
        }
        settings
    }
}

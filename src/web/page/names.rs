//! Names messages for staff, to whom an ID says nothing.

use minijinja::{Value, context};

use super::{Visit, url_encode};
use crate::operations::Show;

impl Visit<'_> {
    /// For each message, its `url`, and a `label` with its masked number and what it is about.
    pub(super) fn message_links(
        &self,
        ids: impl IntoIterator<Item = impl AsRef<str>>,
    ) -> Vec<Value> {
        let mut links = Vec::new();
        for id in ids {
            let id = id.as_ref();
            let story = self.show(&Show::of(id));

            let label = match story.map(|story| story.message) {
                Ok(one) => format!("{} · {}", one.recipient, self.words.label(&one)),
                Err(_) => id.to_owned(),
            };
            links.push(context! { label, url => format!("/message?id={}", url_encode(id)) });
        }
        links
    }
}

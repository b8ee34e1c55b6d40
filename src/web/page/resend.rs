//! Sends a copy of a message that provably did not reach the customer.

use onceward_wire::Answer;

use super::{Visit, redirect};
use crate::operations::messages::show::Story;
use crate::operations::{Kind, Refusal, Request, Resend, Show};

pub(super) fn copy_id(story: &Story) -> Option<&str> {
    story.audit.iter().find(|entry| entry.did == "RESEND")?.after.as_deref()
}

pub(super) fn original_id(story: &Story) -> Option<&str> {
    story.audit.iter().find(|entry| entry.did == "COPY")?.before.as_deref()
}

impl Visit<'_> {
    /// Redirects to the copy, even if an earlier click created it.
    pub(super) fn resend(&self) -> Result<Answer, Refusal> {
        let (id, who) = (self.field("id").unwrap_or_default(), &self.login.who);
        let changed =
            Resend { messages: vec![id.to_owned()], ..Resend::default() }.answer(self.operator, who)?;
        if let Some(refused) = changed.refused.first() {
            return Err(Refusal::new(Kind::Conflict, refused.why.clone()));
        }
        let story = Show { message: id.to_owned(), ..Show::default() }.answer(self.operator, who)?;
        Ok(redirect(&self.message_url(copy_id(&story).unwrap_or(id))))
    }
}

//! Renders messages that did not come through a relay of this release, such as the backlog of an earlier one. Every claim passes
//! here, so no path can send an unrendered template or overlook an advertising mark.

use super::plan::Planner;
use crate::ingest::render;
use crate::model::lifecycle::Status;
use crate::store::inbox::Waiting;

impl Planner<'_> {
    /// `None` if the message cannot be rendered, and has been parked.
    pub(super) fn ensure_rendered(&self, waiting: Waiting) -> rusqlite::Result<Option<Waiting>> {
        let settings = self.rules.policy.settings();
        if !render::is_needed(settings, &waiting.message, waiting.message_type) {
            return Ok(Some(waiting));
        }
        let input = self.turn.input(waiting.id)?;
        match render::again(settings, &input, waiting.message_type) {
            Ok(rendered) => {
                self.turn.store_rendered(waiting.id, &rendered)?;
                Ok(Some(Waiting {
                    message: rendered.apply(input),
                    message_type: Some(rendered.message_type),
                    ..waiting
                }))
            }
            Err(unfit) => {
                self.turn.store_rendered(waiting.id, &render::invalid(settings, &input))?;
                self.turn.move_on(waiting.id, Status::Pending, Status::Parked, Some(&unfit.reason))?;
                Ok(None)
            }
        }
    }
}

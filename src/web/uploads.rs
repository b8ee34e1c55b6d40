//! Requests that carry a file. They may be larger and slower than others, so only a few are read at
//! a time.

use std::sync::Arc;
use std::time::Duration;

use onceward_wire::{Answer, BODY_BYTES_MAX, Head};

use super::page;
use crate::operations::Operator;

/// Maximum size of an upload's body. It holds the largest file in base64.
pub(super) const BYTES_MAX: usize = 16 << 20;
pub(super) const TIMEOUT: Duration = Duration::from_secs(120);
const CONCURRENT_MAX: usize = 2;

const UPLOAD_PATHS: &[&str] = &[
    "/v1/batches",
    "/v1/ask/preview_list",
    "/v1/ask/send_list",
    "/v1/ask/enqueue_job",
    "/v1/ask/preview_job",
    "/v1/ask/send_job",
    "/v1/ask/preview_list_job",
    "/v1/settlements",
    "/v1/ask/settle_from_list",
];

/// Counts the large requests in progress, each of which holds a clone.
#[derive(Clone, Default)]
pub(super) struct Slots(Arc<()>);

/// Whether the request may take up to [`TIMEOUT`] and [`BYTES_MAX`].
pub(super) fn is_upload(operator: &Operator, head: &Head) -> bool {
    head.method == "POST"
        && (UPLOAD_PATHS.contains(&head.path()) || page::is_upload(operator, head))
}

impl Slots {
    /// Reserves a slot before the body is read. A body of ordinary size needs none.
    pub(super) fn admit(&self, head: &Head, is_upload: bool) -> Result<Option<Self>, Answer> {
        if head.body_bytes <= BODY_BYTES_MAX {
            return Ok(None);
        }
        if !is_upload {
            return Err(Answer::text(
                413,
                format!("The request body exceeds the limit of {BODY_BYTES_MAX} bytes.\n"),
            ));
        }

        let slot = self.clone();
        if Arc::strong_count(&slot.0) > 1 + CONCURRENT_MAX {
            let answer = Answer::text(503, "Other uploads are in progress. Try again.\n");
            return Err(answer.header("Retry-After", "10"));
        }
        Ok(Some(slot))
    }
}

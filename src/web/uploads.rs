//! Requests that carry a file. They may be larger and slower than others, so only a few are read at
//! a time.
//!
//! A job's large run needs so much memory that it is served alone. It waits for the other uploads,
//! and they wait for it. A small run of lines only waits for the run in progress (`jobs/run.rs`).

use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::time::Duration;

use onceward_wire::{Answer, BODY_BYTES_MAX, Head};

use super::page;
use crate::base::text::limits;
use crate::jobs::LargeRun;
use crate::operations::Operator;
use crate::operations::upload_lock::BUSY;

/// Maximum size of an upload's body. It holds the largest file in base64.
const BYTES_MAX: usize = 16 << 20;
/// The largest `Content-Length` with which a head is still read. Such a body never is.
pub(super) const ANNOUNCED_BYTES_MAX: usize = usize::MAX / 2;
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
    "/v1/ask/opt_out_job",
    "/v1/settlements",
    "/v1/ask/settle_from_list",
];

/// Counts the large requests in progress, each of which holds a clone.
#[derive(Clone, Default)]
pub(super) struct Slots(Arc<()>);

/// Keeps a large run and any other upload from being served at the same time.
#[derive(Default)]
pub(super) struct Gate(RwLock<()>);

impl Gate {
    /// Waits until no upload is being served.
    pub(super) fn enter_alone(&self) -> RwLockWriteGuard<'_, ()> {
        self.0.write().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until no large run is being served.
    pub(super) fn enter(&self) -> RwLockReadGuard<'_, ()> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The largest body that any route of a listener takes.
pub(super) fn body_limit(on_socket: bool) -> usize {
    if on_socket {
        limits::JOB_OUTPUT.0 as usize
    } else {
        BYTES_MAX
    }
}

pub(super) fn too_large(limit: usize) -> Answer {
    let text = format!("The request body exceeds the limit of {limit} bytes.\n");
    Answer::text(413, text)
}

/// Whether a request on the socket has the output of a large run.
pub(super) fn is_large_run(head: &Head) -> bool {
    head.method == "POST" && head.path() == LargeRun::PATH && head.body_bytes > 0
}

/// Whether it needs little memory, so that its cancellations need not queue behind large runs. A
/// small list does not count, because a workbook can unpack to far more.
pub(super) fn is_small_run(head: &Head) -> bool {
    head.body_bytes <= BODY_BYTES_MAX
        && matches!(head.path(), "/v1/ask/enqueue_job" | "/v1/ask/preview_job")
}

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

        let limit = if is_upload { BYTES_MAX } else { BODY_BYTES_MAX };
        if head.body_bytes > limit {
            return Err(too_large(limit));
        }

        let slot = self.clone();
        if Arc::strong_count(&slot.0) > 1 + CONCURRENT_MAX {
            let answer = Answer::text(503, format!("{BUSY}\n"));
            return Err(answer.header("Retry-After", "10"));
        }
        Ok(Some(slot))
    }
}

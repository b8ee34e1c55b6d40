//! Refuses an upload that needs more memory than the agent's limit, now or when it is repeated. The
//! kernel would kill the agent, and its requests in flight would become ERROR. `bench/run updates`
//! measures the constants.

use super::identity::Batch;
use crate::base::memory;
use crate::base::text::remark::{Remark, remark};
use crate::lists::row::compose::Composer;
use crate::spreadsheet::table::Sheet;

/// Memory for the agent with full caches, and for another list that the file is compared with.
const AGENT_BYTES: usize = 80 << 20;
/// A request has the file in base64 and decoded.
const FILE_COPIES: usize = 3;
const UPDATED_APPOINTMENT_BYTES: usize = 1_000;
const APPOINTMENT_BYTES: usize = 600;
const UPDATED_ROW_BYTES: usize = 400;
const ROW_BYTES: usize = 200;
const MESSAGE_BYTES: usize = 300;

/// The memory in which a plan may keep messages while it reads the file. It is part of
/// [`AGENT_BYTES`], because no other list is loaded yet.
pub(crate) fn cache_bytes() -> usize {
    const BYTES_MAX: u64 = 16 << 20;
    memory::limit().map_or(BYTES_MAX, |limit| BYTES_MAX.min(limit / 16)) as usize
}

pub(crate) fn check(
    composer: &Composer<'_>,
    batch: &Batch,
    sheets: &[Sheet],
    file: &[u8],
    is_update: bool,
) -> Result<(), Remark> {
    let row_bytes = match (composer.has_appointments(), is_update) {
        (true, true) => UPDATED_APPOINTMENT_BYTES,
        (true, false) => APPOINTMENT_BYTES,
        (false, true) => UPDATED_ROW_BYTES,
        (false, false) => ROW_BYTES,
    };
    let rows = composer.mailing.rows().count();
    let of_rows = rows * row_bytes + batch.members.len().max(rows) * MESSAGE_BYTES;
    let of_file = FILE_COPIES * file.len() + sheets.iter().map(Sheet::bytes).sum::<usize>();
    let Some(limit) = memory::limit() else {
        return Ok(());
    };

    // An agent that runs under a low limit is evidently smaller.
    let needed = (of_rows + of_file) as u64 + (AGENT_BYTES as u64).min(limit / 4 * 3);
    if needed <= limit {
        return Ok(());
    }

    let needed = (of_rows + of_file + AGENT_BYTES).div_ceil(1 << 20);
    let limit = limit >> 20;
    Err(remark!(
        "TOO_LARGE",
        "this list needs about {needed} MiB of memory, and the limit is {limit} MiB. Nothing was changed. \
         Remove past rows and unused columns, or raise MemoryMax with `systemctl edit onceward`",
        "이 명단을 반영하려면 메모리가 약 {needed}MiB 필요한데 한도는 {limit}MiB입니다. 아무것도 바꾸지 않았습니다. \
         지난 행과 쓰지 않는 열을 지우거나 서버 담당자에게 알려 주세요"
    ))
}

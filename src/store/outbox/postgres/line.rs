//! Finds a due row that waits too long behind a scheduled one with its ordering key. Nobody claims
//! either, so no inbox shows that wait.

use std::time::{Duration, Instant};

use super::Server;
use super::encoding::{Bytes, as_bytes};
use crate::base::clock::{self, DAY_MS};
use crate::base::text::shell;
use crate::model::examples::may_show;
use crate::model::reason::ReasonCode;
use crate::store::db::DbError;

const SEARCH_EVERY: Duration = Duration::from_secs(60);
/// The most due rows with an ordering key that one search examines.
const EXAMINED_MAX: usize = 10_000;

#[derive(Default)]
pub(super) struct LineWatch {
    /// `[alert] backlog_age`.
    pub(super) patience: Duration,
    notice: Option<String>,
    next_search: Option<Instant>,
}

impl LineWatch {
    /// Searches, if it is time to. Returns the source's notice about the newest such wait.
    pub(super) fn notice(&mut self, server: &mut Server) -> Result<Option<String>, DbError> {
        let now = clock::mono();
        if self.next_search.is_none_or(|moment| moment <= now) {
            self.notice = search(server, clock::ms(self.patience))?;
            self.next_search = Some(now + SEARCH_EVERY);
        }
        Ok(self.notice.clone())
    }
}

/// An earlier row with a reason is on hold or has failed, and so has its own alert.
fn search(server: &mut Server, patience_ms: i64) -> Result<Option<String>, DbError> {
    let keys = as_bytes(&["first_key", "later_key"]);
    let sql = format!(
        "WITH now AS MATERIALIZED (SELECT onceward.now_ms() AS ms),
         due AS MATERIALIZED (
           SELECT id, ordering_key, message_id AS later_id, dedup_key AS later_key, greatest(not_before_ms, created_at_ms) AS due_ms
             FROM onceward.outbox
            WHERE ordering_key IS NOT NULL AND status = 'PENDING' AND reason IS NULL AND coalesce(not_before_ms, 0) <= (TABLE now)
            LIMIT {EXAMINED_MAX}),
         lines AS MATERIALIZED (SELECT DISTINCT ON (ordering_key) * FROM due ORDER BY ordering_key, id)
         SELECT first_id, later_id, {keys} FROM lines, LATERAL (
           SELECT message_id AS first_id, dedup_key AS first_key, not_before_ms, reason FROM onceward.outbox
            WHERE id = (SELECT onceward.first_of(lines.ordering_key)) OFFSET 0) AS first
          WHERE reason IS NULL AND not_before_ms > (TABLE now) AND (due_ms < (TABLE now) - $1 OR not_before_ms - {DAY_MS} > due_ms)
          ORDER BY id DESC LIMIT 1"
    );
    let Some(row) = server.ask(&sql, &[&patience_ms])?.pop() else {
        return Ok(None);
    };

    let name = |id: &str, key: &str| {
        let id: String = row.get(id);
        may_show(&id, &row.get::<_, Bytes<'_>>(key).key()).then_some(id)
    };
    let first = name("first_id", "first_key").map_or(String::new(), |id| format!(", {id}"));
    let later = name("later_id", "later_key").unwrap_or_else(|| "ID".into());
    let later = shell::quoted(&later);
    Ok(Some(ReasonCode::OrderingKey.with(format_args!(
        "a due message waits behind a scheduled one with its ordering_key{first}. To let it go ahead, run `onceward hold {later}`, \
         and then `onceward release {later}`"
    ))))
}

-- The table that Onceward follows. The agent only reads it. To send a message, insert a row in the transaction that records the event:
--   INSERT INTO onceward_log (dedup_key, kind, recipient, payload) VALUES (...);
-- To cancel or reschedule one, insert another row:
--   INSERT INTO onceward_log (dedup_key, action, not_before_ms) VALUES (?, 'reschedule', ?);
CREATE TABLE onceward_log (
  id            INTEGER PRIMARY KEY AUTOINCREMENT,
  created_at_ms INTEGER DEFAULT (CAST((julianday('now') - 2440587.5) * 86400000.0 AS INTEGER)),
  dedup_key     TEXT,     -- identifies the event, for deduplication
  kind          TEXT,     -- event type, such as ORDER_READY; used for routing
  recipient     TEXT,     -- phone number, or another address that the destination accepts
  payload       TEXT,     -- message content as JSON
  -- Optional columns. The table may omit those that you do not use.
  action        TEXT,     -- NULL for a message; or cancel, or reschedule
  not_before_ms INTEGER,  -- earliest send time; NULL: immediately
  expires_at_ms INTEGER,  -- deadline, after which an unsent message is EXPIRED
  class         TEXT,     -- ADVERTISING is limited to the sending window; NULL: TRANSACTIONAL
  destination   TEXT,     -- NULL: selected by the routes in the settings
  ordering_key  TEXT,     -- messages with the same key are sent one at a time, in order
  priority      INTEGER,  -- 0 (highest) to 9 (lowest); NULL: 5
  traceparent   TEXT,     -- W3C trace context
  message_id    TEXT      -- reference sent to the vendor; NULL: derived from the row
);

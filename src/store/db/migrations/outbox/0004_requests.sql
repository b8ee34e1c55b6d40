-- Requests to cancel or reschedule a message, inserted in the transaction that changes the event:
--   INSERT INTO outbox_request (dedup_key, action, not_before_ms) VALUES (?, 'reschedule', ?);
CREATE TABLE IF NOT EXISTS outbox_request (
  id             INTEGER PRIMARY KEY,         -- requests for one key are applied in this order
  dedup_key      TEXT NOT NULL,
  action         TEXT NOT NULL,               -- cancel or reschedule
  not_before_ms  INTEGER,                     -- the new send time; NULL for cancel
  -- Columns written by a trigger and by the agent.
  request_id     TEXT,                        -- random, so that a request in a restored file is recognised
  message_id     TEXT,                        -- the message that had this key when the request was made
  result         TEXT,                        -- NULL, then APPLIED, TOO_LATE, REFUSED or UNKNOWN_KEY
  reason         TEXT,
  answered_at_ms INTEGER,
  last_conflict_id INTEGER                    -- later rows of outbox_conflict are not cancelled
);
CREATE INDEX IF NOT EXISTS outbox_request_new ON outbox_request (id) WHERE result IS NULL;
CREATE INDEX IF NOT EXISTS outbox_request_key ON outbox_request (dedup_key) WHERE result IS NULL;
CREATE TRIGGER IF NOT EXISTS outbox_request_insert BEFORE INSERT ON outbox_request
BEGIN
  SELECT CASE
    WHEN typeof(NEW.dedup_key) <> 'text' OR length(NEW.dedup_key) NOT BETWEEN 1 AND 200
      THEN RAISE(ABORT, 'onceward: dedup_key must be text of 1 to 200 characters')
    WHEN NEW.action IS NOT 'cancel' AND NEW.action IS NOT 'reschedule'
      THEN RAISE(ABORT, 'onceward: action must be cancel or reschedule')
    WHEN NEW.action = 'cancel' AND NEW.not_before_ms IS NOT NULL
      THEN RAISE(ABORT, 'onceward: cancel takes no not_before_ms')
    WHEN NEW.action = 'reschedule' AND (typeof(NEW.not_before_ms) <> 'integer' OR NEW.not_before_ms NOT BETWEEN 1000000000000 AND 9999999999999)
      THEN RAISE(ABORT, 'onceward: reschedule needs not_before_ms in whole milliseconds since 1970 (13 digits)')
    WHEN coalesce(NEW.request_id, NEW.result, NEW.answered_at_ms) IS NOT NULL OR EXISTS (SELECT 1 FROM outbox_request WHERE id = NEW.id)
      THEN RAISE(ABORT, 'onceward: leave id, request_id, result and answered_at_ms NULL')
  END;
END;
-- Not a column default, because ORMs insert NULL and schema dumps turn expressions into constants.
CREATE TRIGGER IF NOT EXISTS outbox_request_id AFTER INSERT ON outbox_request
BEGIN
  UPDATE outbox_request SET request_id = lower(hex(randomblob(16))), message_id = (SELECT message_id FROM outbox WHERE dedup_key = NEW.dedup_key),
                            last_conflict_id = (SELECT max(id) FROM outbox_conflict WHERE dedup_key = NEW.dedup_key)
   WHERE id = NEW.id;
END;
CREATE TRIGGER IF NOT EXISTS outbox_request_update BEFORE UPDATE OF dedup_key, action, not_before_ms ON outbox_request
BEGIN
  SELECT RAISE(ABORT, 'onceward: a request cannot be changed; insert another one');
END;
-- A test database has no agent, and can be emptied.
CREATE TRIGGER IF NOT EXISTS outbox_request_delete BEFORE DELETE ON outbox_request
WHEN OLD.result IS NULL AND EXISTS (SELECT 1 FROM outbox_meta WHERE key = 'served_by')
BEGIN
  SELECT RAISE(ABORT, 'onceward: the agent may have applied this request already; wait for its result');
END;

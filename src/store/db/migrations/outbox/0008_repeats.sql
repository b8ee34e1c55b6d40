DROP TRIGGER IF EXISTS outbox_same_key;
CREATE TRIGGER outbox_same_key BEFORE INSERT ON outbox
WHEN EXISTS (SELECT 1 FROM outbox WHERE dedup_key = NEW.dedup_key)
BEGIN
  INSERT INTO outbox_conflict (dedup_key, kind, recipient, payload, class, destination, ordering_key, priority,
                               not_before_ms, expires_at_ms, traceparent, created_at_ms)
  SELECT NEW.dedup_key, NEW.kind, NEW.recipient, NEW.payload, NEW.class, NEW.destination, NEW.ordering_key, NEW.priority,
         NEW.not_before_ms, NEW.expires_at_ms, NEW.traceparent, NEW.created_at_ms
   WHERE NOT EXISTS (
           SELECT 1 FROM (SELECT id, kind, recipient, payload, not_before_ms, 1 AS may_wait FROM outbox_conflict WHERE dedup_key = NEW.dedup_key
                          UNION ALL
                          SELECT 0, kind, recipient, payload, not_before_ms, status IN ('PENDING', 'PUBLISHING', 'PUBLISHED') FROM outbox
                           WHERE dedup_key = NEW.dedup_key AND NOT EXISTS (SELECT 1 FROM outbox_meta WHERE key = 'repeated:' || NEW.dedup_key)
                          ORDER BY 1 DESC LIMIT 1) AS latest
            WHERE (kind, recipient, payload) = (NEW.kind, NEW.recipient, NEW.payload)
              AND (NOT may_wait OR ifnull(not_before_ms, 0) - ifnull(NEW.not_before_ms, 0) BETWEEN -3600000 AND 3600000))
      OR EXISTS (SELECT 1 FROM outbox_request WHERE dedup_key = NEW.dedup_key AND result IS NULL AND action = 'reschedule'
                    AND not_before_ms - ifnull(NEW.not_before_ms, 0) NOT BETWEEN -3600000 AND 3600000);
  SELECT RAISE(IGNORE);
END;
-- Unchanged. The trigger that was created last runs first, and an invalid row must fail even if its key is known.
DROP TRIGGER IF EXISTS outbox_insert;
CREATE TRIGGER outbox_insert BEFORE INSERT ON outbox
BEGIN
  SELECT CASE
    WHEN typeof(NEW.dedup_key) <> 'text' OR length(NEW.dedup_key) NOT BETWEEN 1 AND 200
      THEN RAISE(ABORT, 'onceward: dedup_key must be text of 1 to 200 characters')
    WHEN typeof(NEW.kind) <> 'text' OR length(NEW.kind) NOT BETWEEN 1 AND 200
      THEN RAISE(ABORT, 'onceward: kind must be text of 1 to 200 characters')
    WHEN typeof(NEW.recipient) <> 'text' OR length(NEW.recipient) > 200
      THEN RAISE(ABORT, 'onceward: recipient must be text of at most 200 characters')
    WHEN typeof(NEW.payload) <> 'text' OR length(CAST(NEW.payload AS BLOB)) > 65536
      THEN RAISE(ABORT, 'onceward: payload must be JSON text of at most 64 KiB')
    WHEN NEW.class <> 'TRANSACTIONAL' AND NEW.class <> 'ADVERTISING'
      THEN RAISE(ABORT, 'onceward: class must be TRANSACTIONAL or ADVERTISING')
    WHEN length(NEW.ordering_key) NOT BETWEEN 1 AND 200
      THEN RAISE(ABORT, 'onceward: ordering_key must have 1 to 200 characters')
    WHEN NEW.priority NOT BETWEEN 0 AND 9
      THEN RAISE(ABORT, 'onceward: priority must be 0 to 9')
    WHEN NEW.not_before_ms IS NOT NULL AND (typeof(NEW.not_before_ms) <> 'integer' OR length(NEW.not_before_ms) IN (10, 16, 19))
      THEN RAISE(ABORT, 'onceward: not_before_ms must be in whole milliseconds, not in seconds')
    WHEN NEW.expires_at_ms IS NOT NULL AND (typeof(NEW.expires_at_ms) <> 'integer' OR length(NEW.expires_at_ms) IN (10, 16, 19))
      THEN RAISE(ABORT, 'onceward: expires_at_ms must be in whole milliseconds, not in seconds')
    WHEN NEW.message_id IS NULL OR length(NEW.message_id) NOT BETWEEN 1 AND 32 OR NEW.message_id GLOB '*[^!-~]*'
      THEN RAISE(ABORT, 'onceward: message_id must have 1 to 32 ASCII characters and no spaces')
    WHEN instr(NEW.dedup_key || NEW.kind || NEW.recipient || NEW.message_id, char(0)) -- length() and GLOB stop at a NUL
      THEN RAISE(ABORT, 'onceward: dedup_key, kind, recipient and message_id must not contain a NUL')
    WHEN NEW.status IS NOT 'PENDING' OR EXISTS (SELECT 1 FROM outbox WHERE id = NEW.id)
      THEN RAISE(ABORT, 'onceward: leave id and status to their defaults')
  END;
END;
INSERT OR IGNORE INTO outbox_meta (key, value)
SELECT 'repeated:' || dedup_key, 1 FROM outbox WHERE reason GLOB '*_CORRECTED:*' OR reason GLOB 'CANCEL: replaced by *'
UNION ALL
SELECT 'repeated:' || json_extract(value, '$.dedup_key'), 1 FROM outbox_meta WHERE key GLOB 'correction:*' AND json_valid(value);
-- A mirror now passes a repeat for another time on as a row.
UPDATE OR REPLACE outbox_meta SET key = 'disputed:' || substr(key, 9) WHERE key GLOB 'retimed:*';

-- Messages that may have been sent although they are not in ERROR: a request to a receiver that deduplicates had an unknown outcome.
CREATE TABLE doubt (
  message         INTEGER PRIMARY KEY,        -- inbox.id
  scope           INTEGER NOT NULL,           -- hash of the receiver's settings and the boot id; a retry needs the same
  until_uptime_ms INTEGER,                    -- end of the idempotency window since boot; NULL: finished under release 0.1.0
  until_ms        INTEGER NOT NULL            -- the same by the wall clock
) STRICT;
CREATE INDEX doubt_until ON doubt (until_uptime_ms);

-- Release 0.1.0 kept doubt only in `attempt`. An unknown outcome is resolved if the message left ERROR afterwards. The counts are
-- compared as well as the times, because the clock may have been wrong. The receiver was not recorded, so the window is over.
INSERT INTO doubt (message, scope, until_uptime_ms, until_ms)
SELECT id, 0, iif(is_unfinished, 0, NULL), 0
  FROM (SELECT id, message_id, delivery, status IN ('PENDING', 'HELD', 'PARKED') AS is_unfinished,
               count(*) AS unknowns, max(started_at_ms) AS last_ms
          FROM inbox JOIN attempt ON attempt.message = inbox.id
         WHERE status NOT IN ('SENDING', 'SENT', 'ERROR') AND outcome = 'UNKNOWN' GROUP BY id)
 WHERE (is_unfinished OR delivery IS NULL)
   AND (SELECT count(*) < unknowns OR max(at_ms) < last_ms FROM audit WHERE target = message_id AND before = 'ERROR');

ALTER TABLE turn ADD COLUMN checked INTEGER NOT NULL DEFAULT 0;
-- Release 0.1.0 ignores the format version and does not set `checked`, so this trigger refuses all of its commits.
CREATE TRIGGER turn_format BEFORE UPDATE OF number ON turn WHEN NEW.number <> OLD.number AND NEW.checked <> NEW.number
BEGIN
  SELECT RAISE(ABORT, 'the format version is 2 or later, and this program supports only version 1. Install the newer Onceward again');
END;

-- Release 0.1.0 left deleted text in free pages. The next start rebuilds both files once.
INSERT INTO meta (key, value) VALUES ('erase at start', '1');

-- Release 0.1.0 replaced a key that is not UTF-8 with the message id. The relays of these sources recover such keys from their outboxes.
INSERT INTO meta (key, value) SELECT DISTINCT 'lost keys ' || source, '1' FROM inbox WHERE dedup_key = message_id;

-- Doubt about a restored message was part of its reason, which the next hold replaced.
ALTER TABLE doubt ADD COLUMN cause TEXT NOT NULL DEFAULT 'RETRY';
ALTER TABLE doubt ADD COLUMN is_traceable INTEGER NOT NULL DEFAULT 1;
UPDATE doubt SET cause = 'UNRECORDED' WHERE until_uptime_ms IS NULL;
INSERT OR IGNORE INTO doubt (message, scope, until_ms, cause)
SELECT id, 0, 0, 'UNRECORDED' FROM inbox
 WHERE (status = 'HELD' OR status = 'CANCELLED') AND (reason GLOB 'ADOPTED:*' OR reason GLOB 'MAY_BE_SENT:*');

-- A backup, or a copy that still waits for `adopt`.
INSERT OR IGNORE INTO doubt (message, scope, until_ms, cause)
SELECT id, 0, 0, 'RESTORE' FROM meta CROSS JOIN inbox
 WHERE key = 'held' AND status IN ('PENDING', 'SENDING', 'HELD', 'PARKED', 'ERROR');

-- A message that was cancelled in doubt can turn out to have been sent.
DROP TRIGGER IF EXISTS inbox_move;
CREATE TRIGGER inbox_move BEFORE UPDATE OF status ON inbox
WHEN OLD.status <> NEW.status AND NOT (
  OLD.status = 'PENDING'
  OR (OLD.status = 'SENDING' AND NEW.status <> 'HELD' AND NEW.status <> 'CANCELLED' AND (NEW.status <> 'PENDING' OR NEW.reason IS NOT OLD.reason))
  OR ((OLD.status = 'HELD' OR OLD.status = 'PARKED') AND NEW.status <> 'SENDING')
  OR (OLD.status = 'ERROR' AND (NEW.status = 'SENT' OR NEW.status = 'FAILED' OR NEW.status = 'CANCELLED' OR (NEW.status = 'PENDING' AND NEW.reason IS NOT OLD.reason)))
  OR (OLD.status = 'FAILED' AND NEW.status = 'SENT')
  OR (OLD.status = 'CANCELLED' AND (NEW.status = 'SENT' OR NEW.status = 'FAILED' OR NEW.status = 'ERROR')
      AND EXISTS (SELECT 1 FROM doubt WHERE message = OLD.id)))
BEGIN
  SELECT RAISE(ABORT, 'onceward: this change of status is not allowed; use onceward hold, release, cancel or settle');
END;

DROP VIEW IF EXISTS v_message;
CREATE VIEW v_message AS
SELECT id, message_id, source, dedup_key, kind, destination,
       CASE WHEN length(recipient) > 8 THEN substr(recipient, 1, 3) || '****' || substr(recipient, -2) ELSE '****' END AS recipient,
       status, delivery, attempts, reason,
       datetime(created_at_ms / 1000, 'unixepoch', 'localtime') AS created,
       datetime(updated_at_ms / 1000, 'unixepoch', 'localtime') AS since,
       EXISTS (SELECT 1 FROM doubt WHERE message = inbox.id) AS in_doubt
  FROM inbox;

-- An undelivered message is no trouble while its copy is under way or has been sent.
DROP VIEW IF EXISTS v_trouble;
CREATE VIEW v_trouble AS
SELECT 'destination' AS what, name, 'PAUSED' AS state, datetime(paused_at_ms / 1000, 'unixepoch', 'localtime') AS since,
       paused_note AS why, 'onceward resume' || CASE name WHEN 'ALL' THEN '' ELSE ' ' || name END AS to_do
  FROM destination WHERE paused_at_ms IS NOT NULL
UNION ALL
SELECT 'destination', name, state, datetime(since_ms / 1000, 'unixepoch', 'localtime'), reason,
       'It is tried again at ' || datetime(until_ms / 1000, 'unixepoch', 'localtime')
  FROM destination WHERE state <> 'OPEN'
UNION ALL
SELECT 'destination', name, 'NO REPORTS', NULL, reports, 'They are fetched when it is possible again' FROM destination WHERE reports <> ''
UNION ALL
SELECT 'outbox', name, state, datetime(since_ms / 1000, 'unixepoch', 'localtime'), reason, 'Its messages wait there'
  FROM source WHERE state <> 'OK'
UNION ALL
SELECT 'message', message_id, status, since, reason,
       CASE status WHEN 'ERROR' THEN 'Ask the vendor, then: onceward settle ' || message_id || ' --sent, --failed or --not-sent'
                   WHEN 'HELD' THEN CASE WHEN in_doubt THEN 'It may have been sent. Ask the vendor, then: ' ELSE '' END
                                    || 'onceward release ' || message_id || ', or cancel'
                   WHEN 'PARKED' THEN CASE WHEN in_doubt THEN 'It may have been sent. Ask the vendor, then: ' ELSE '' END
                                    || 'onceward release ' || message_id || ', or cancel'
                   ELSE 'It was not sent' END
  FROM v_message
 WHERE (status = 'ERROR' OR status = 'PARKED' OR status = 'HELD'
     OR status = 'FAILED' OR status = 'SKIPPED' OR status = 'EXPIRED' OR status = 'CANCELLED')
   AND (status = 'ERROR' OR status = 'PARKED' OR status = 'HELD'
     OR (status <> 'CANCELLED' AND since > datetime('now', 'localtime', '-7 days')))
UNION ALL
SELECT 'message', message_id, delivery, since, reason, 'It was sent and did not arrive: onceward show ' || message_id
  FROM v_message WHERE delivery = 'UNDELIVERED' AND status = 'SENT' AND since > datetime('now', 'localtime', '-7 days')
   AND NOT EXISTS (SELECT 1 FROM inbox AS copy WHERE copy.source = v_message.source AND copy.dedup_key = v_message.dedup_key || '#resend'
                      AND copy.status NOT IN ('CANCELLED', 'SKIPPED', 'EXPIRED', 'FAILED'));

ALTER TABLE admission ADD COLUMN message_id TEXT;

ALTER TABLE inbox ADD COLUMN former_options TEXT;
UPDATE inbox SET former_options = (SELECT json_group_array(json_array(not_before_ms, before)) FROM audit WHERE target = message_id AND did = 'FAILOVER')
 WHERE message_id IN (SELECT target FROM audit WHERE did = 'FAILOVER') AND status IN ('PENDING', 'SENDING', 'HELD', 'PARKED', 'ERROR');

-- The outbox row keeps the destination that the application wrote, and gets a new time only later. After schema drift, these values tell
-- the agent's own changes from the application's.
CREATE TRIGGER inbox_former_options AFTER UPDATE OF not_before_ms, destination ON inbox
WHEN NEW.not_before_ms <> OLD.not_before_ms OR NEW.destination <> OLD.destination
BEGIN
  UPDATE inbox SET former_options = json_insert(iif(json_valid(former_options), former_options, '[]'), '$[#]', json_array(OLD.not_before_ms, OLD.destination))
   WHERE id = NEW.id;
END;

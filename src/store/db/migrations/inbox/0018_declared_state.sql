-- src/store/inbox/formats.rs runs the marked parts on files that have not been migrated.
ALTER TABLE inbox ADD COLUMN role TEXT;
ALTER TABLE inbox ADD COLUMN parent TEXT;
ALTER TABLE inbox ADD COLUMN revision TEXT;

UPDATE inbox SET role =
-- begin role
  CASE WHEN inbox.status = 'CANCELLED' AND inbox.dedup_key GLOB '#handed-back:*' THEN 'TOMBSTONE'
       WHEN inbox.dedup_key GLOB '*#resend' AND inbox.message_id GLOB 'ow-r*' THEN 'COPY'
       WHEN substr(inbox.dedup_key, -35) GLOB '#[0-9]:*' AND length(inbox.dedup_key) >= 35 AND substr(inbox.dedup_key, -32) NOT GLOB '*[^0-9a-f]*'
       THEN iif(substr(inbox.dedup_key, -35) GLOB '#0:*', 'SHARED_CONFLICT', 'CONFLICT') END
-- end
 WHERE instr(dedup_key, '#');
UPDATE inbox SET parent =
-- begin parent
  CASE WHEN inbox.status = 'CANCELLED' AND inbox.dedup_key GLOB '#handed-back:*'
       THEN substr(inbox.dedup_key, 14 + instr(substr(inbox.dedup_key, 14), ':'))
       WHEN inbox.dedup_key GLOB '*#resend' THEN substr(inbox.dedup_key, 1, length(inbox.dedup_key) - 7)
       ELSE substr(inbox.dedup_key, 1, length(inbox.dedup_key) - 35) END
-- end
 WHERE role IS NOT NULL;

-- Two copies of a message get the same revision if their logs agree, and are forks otherwise.
UPDATE inbox SET revision = log.revision
  FROM (SELECT target, 'o' || count(*) || '-' || max(at_ms) || '.' || iif(max(did = 'RESCHEDULE'), 't.', '')
                       || iif(max(did = 'UPDATE_ROW'), 'c.', '') AS revision
          FROM audit WHERE did IN ('HOLD', 'RELEASE', 'RESCHEDULE', 'UPDATE_ROW', 'REMOVE_ROW') GROUP BY target) AS log
 WHERE inbox.message_id = log.target;
UPDATE inbox SET revision = ifnull(revision, 'o.') || 'r.' WHERE status = 'CANCELLED' AND reason GLOB 'ROW_REMOVED:*';

CREATE TABLE fact (
  id      INTEGER PRIMARY KEY,
  at_ms   INTEGER NOT NULL,
  subject TEXT NOT NULL,                      -- message id, source or agent
  kind    TEXT NOT NULL,                      -- CANCELLED, COPIED, OVERRULED, ...: see src/store/inbox/history/facts.rs
  value   TEXT NOT NULL,
  UNIQUE (subject, kind, value)
) STRICT;
INSERT OR IGNORE INTO fact (at_ms, subject, kind, value) SELECT at_ms, subject, kind, value FROM (
-- begin facts
  SELECT id, at_ms, target AS subject, meaning.column1 AS kind,
         CASE meaning.column1 WHEN 'CANCELLED' THEN who WHEN 'FAILED_OVER' THEN before WHEN 'FORMER_ID' THEN before
                              WHEN 'SOURCE_FILE' THEN after
                              ELSE iif(meaning.column1 IN ('SOURCE_ADDED', 'SOURCE_REMOVED', 'ADOPTED'), CAST(at_ms AS TEXT), '') END AS value
    FROM audit CROSS JOIN (VALUES ('CANCELLED'), ('COPIED'), ('RELEASED'), ('WAS_UNKNOWN'), ('OVERRULED'), ('NEEDS_PERSON'), ('FAILED_OVER'),
                                  ('FORMER_ID'), ('REMOVED_ON_HOLD'), ('SOURCE_FILE'), ('SOURCE_ADDED'), ('SOURCE_REMOVED'), ('ADOPTED')) AS meaning
   WHERE CASE meaning.column1
           WHEN 'CANCELLED' THEN did = 'LATE_CANCEL' OR did = 'CANCEL' AND after = 'CANCELLED'
           WHEN 'COPIED' THEN did = 'RESEND'
           WHEN 'RELEASED' THEN did = 'RELEASE' AND after = 'PENDING'
           WHEN 'WAS_UNKNOWN' THEN before = 'ERROR'
           WHEN 'OVERRULED' THEN did = 'OVERRULE' OR before = 'ERROR' AND after = 'PENDING'
           WHEN 'NEEDS_PERSON' THEN did = 'LOOKUP' AND after = 'PENDING' OR did IN ('HOLD', 'CANCEL') AND after = 'ERROR'
           WHEN 'FAILED_OVER' THEN did = 'FAILOVER' AND before IS NOT NULL
           WHEN 'FORMER_ID' THEN did = 'MERGE' AND before <> target
           WHEN 'REMOVED_ON_HOLD' THEN did = 'REMOVE_ROW' AND before = 'HELD' AND NOT EXISTS (
             SELECT 1 FROM audit AS later WHERE later.target = audit.target AND later.did = 'REMOVE_ROW' AND later.id > audit.id)
           WHEN 'SOURCE_FILE' THEN did = 'ADD_SOURCE' AND after IS NOT NULL
           WHEN 'SOURCE_ADDED' THEN did = 'ADD_SOURCE'
           WHEN 'SOURCE_REMOVED' THEN did = 'REMOVE_SOURCE'
           WHEN 'ADOPTED' THEN did = 'ADOPT' END
-- end
) ORDER BY id;

DROP VIEW troubled_message;
CREATE VIEW troubled_message AS
SELECT id, 'UNKNOWN_OUTCOME' AS problem, updated_at_ms FROM inbox WHERE status = 'ERROR'
UNION ALL SELECT id, 'HELD', updated_at_ms FROM inbox WHERE status = 'HELD'
UNION ALL SELECT id, 'PARKED', updated_at_ms FROM inbox WHERE status = 'PARKED'
UNION ALL
SELECT id, problem, updated_at_ms
  FROM (SELECT id, source, dedup_key, 'REJECTED' AS problem, updated_at_ms FROM ended_message
         WHERE status = 'FAILED' AND coalesce(reason, '') NOT GLOB 'SETTLE:*'  -- an operator has already dealt with those
        UNION ALL SELECT id, source, dedup_key, 'EXPIRED', updated_at_ms FROM ended_message WHERE status = 'EXPIRED'
        UNION ALL SELECT id, source, dedup_key, 'UNDELIVERED', updated_at_ms FROM inbox INDEXED BY inbox_undelivered
                   WHERE delivery = 'UNDELIVERED' AND status = 'SENT') AS ended
 WHERE updated_at_ms > (SELECT (now_ms / 86400000 - 7) * 86400000 FROM v_agent)
   AND NOT EXISTS (SELECT 1 FROM inbox AS copy WHERE copy.source = ended.source AND copy.parent = ended.dedup_key AND copy.role = 'COPY'
                      AND copy.dedup_key > ended.dedup_key || '#' AND copy.dedup_key < ended.dedup_key || '$'  -- for the index
                      AND copy.status NOT IN ('CANCELLED', 'SKIPPED'));

DROP VIEW v_record;
CREATE VIEW v_record AS
SELECT id, message_id, source, dedup_key, kind, destination, phone, status, delivery,
       EXISTS (SELECT 1 FROM doubt WHERE message = inbox.id) AS in_doubt,
       EXISTS (SELECT 1 FROM inbox AS copy WHERE copy.source = inbox.source AND copy.parent = inbox.dedup_key AND copy.role = 'COPY'
                  AND copy.dedup_key > inbox.dedup_key || '#' AND copy.dedup_key < inbox.dedup_key || '$'
                  AND copy.status NOT IN ('CANCELLED', 'SKIPPED')) AS resent,
       (SELECT waits_for FROM wait_reason WHERE wait_reason.id = inbox.id) AS waits_for,
       iif(delivery = 'UNDELIVERED' AND status = 'SENT',
           (SELECT text FROM report WHERE report.message_id = inbox.message_id AND report.delivery = 'UNDELIVERED' ORDER BY report.id DESC),
           reason) AS reason,
       attempts, vendor_ref, strftime('%Y-%m-%dT%H:%M:%SZ', created_at_ms / 1000, 'unixepoch') AS created_at,
       iif(status = 'PENDING', strftime('%Y-%m-%dT%H:%M:%SZ', due_ms / 1000, 'unixepoch'), NULL) AS due_at,
       strftime('%Y-%m-%dT%H:%M:%SZ', updated_at_ms / 1000, 'unixepoch') AS changed_at,
       (SELECT iif(updated_at_ms < ends_ms, day, NULL) FROM calendar
         WHERE starts_ms <= updated_at_ms ORDER BY starts_ms DESC LIMIT 1) AS day
  FROM inbox WHERE source IN known_source AND role IS NOT 'TOMBSTONE';

DROP VIEW v_result;
CREATE VIEW v_result AS
SELECT calendar.day, strftime('%Y-%m-%dT%H:%M:%SZ', updated_at_ms / 1000, 'unixepoch') AS ended_at,
       message_id, source, dedup_key, kind, destination, phone, status, delivery,
       (SELECT in_doubt FROM v_record WHERE v_record.id = inbox.id) AS in_doubt,
       (SELECT resent FROM v_record WHERE v_record.id = inbox.id) AS resent,
       (SELECT reason FROM v_record WHERE v_record.id = inbox.id) AS reason
  FROM calendar CROSS JOIN ended_message AS inbox ON updated_at_ms >= starts_ms AND updated_at_ms < ends_ms
 WHERE status IN ('SENT', 'FAILED', 'ERROR', 'SKIPPED', 'EXPIRED', 'CANCELLED')
   AND role IS NOT 'TOMBSTONE';

DROP VIEW v_history;
CREATE VIEW v_history AS
SELECT message_id, source, dedup_key, at_ms * 10 + rank AS position,
       strftime('%Y-%m-%dT%H:%M:%SZ', at_ms / 1000, 'unixepoch') AS at, step, detail
  FROM (SELECT message_id, source, dedup_key, created_at_ms AS at_ms, 0 AS rank, 'INSERTED' AS step, kind AS detail
          FROM inbox WHERE source IN known_source AND role IS NOT 'TOMBSTONE'
        UNION ALL
        SELECT message_id, source, dedup_key, taken_at_ms, 1, 'INGESTED', NULL FROM inbox WHERE source IN known_source AND role IS NOT 'TOMBSTONE'
        UNION ALL
        SELECT message_id, source, dedup_key, started_at_ms, 2, 'ATTEMPT', outcome || coalesce(': ' || coalesce(attempt.reason, code), '')
          FROM inbox CROSS JOIN attempt ON message = inbox.id WHERE source IN known_source AND role IS NOT 'TOMBSTONE'
        UNION ALL
        SELECT inbox.message_id, inbox.source, dedup_key, at_ms, 3, 'APPLICATION', result || coalesce(': ' || request.reason, '')
          FROM inbox CROSS JOIN request USING (message_id) WHERE inbox.source IN known_source AND role IS NOT 'TOMBSTONE'
        UNION ALL
        SELECT message_id, source, dedup_key, at_ms, 4, 'ACTION', did || ' by ' || who || coalesce(': ' || note, '')
          FROM inbox CROSS JOIN audit ON target = message_id WHERE source IN known_source AND role IS NOT 'TOMBSTONE'
        UNION ALL
        SELECT inbox.message_id, source, dedup_key, at_ms, 5, 'REPORT',
               iif(text GLOB report.delivery || ':*', text, coalesce(report.delivery, 'NO RESULT') || coalesce(': ' || text, ''))
          FROM inbox CROSS JOIN report USING (message_id) WHERE source IN known_source AND role IS NOT 'TOMBSTONE'
        UNION ALL
        SELECT message_id, source, dedup_key, updated_at_ms, 6, 'STATUS', status || coalesce(': ' || reason, '')
          FROM inbox WHERE source IN known_source AND role IS NOT 'TOMBSTONE');

DROP VIEW v_day;
CREATE VIEW v_day AS
SELECT day,
       (SELECT count(*) FROM ended_message WHERE status = 'SENT' AND updated_at_ms BETWEEN starts_ms AND ends_ms - 1) AS sent,
       (SELECT count(*) FROM ended_message WHERE status = 'SENT' AND updated_at_ms BETWEEN starts_ms AND ends_ms - 1
                                             AND delivery = 'DELIVERED') AS delivered,
       (SELECT count(*) FROM ended_message WHERE status = 'SENT' AND updated_at_ms BETWEEN starts_ms AND ends_ms - 1
                                             AND delivery = 'UNDELIVERED') AS undelivered,
       (SELECT count(*) FROM ended_message WHERE status = 'FAILED' AND updated_at_ms BETWEEN starts_ms AND ends_ms - 1) AS failed,
       (SELECT count(*) FROM ended_message WHERE status = 'ERROR' AND updated_at_ms BETWEEN starts_ms AND ends_ms - 1) AS unknown,
       (SELECT count(*) FROM ended_message WHERE status = 'SKIPPED' AND updated_at_ms BETWEEN starts_ms AND ends_ms - 1) AS skipped,
       (SELECT count(*) FROM ended_message WHERE status = 'EXPIRED' AND updated_at_ms BETWEEN starts_ms AND ends_ms - 1) AS expired,
       (SELECT count(*) FROM ended_message WHERE status = 'CANCELLED' AND updated_at_ms BETWEEN starts_ms AND ends_ms - 1
                                             AND role IS NOT 'TOMBSTONE') AS cancelled
  FROM calendar WHERE starts_ms <= (SELECT now_ms FROM v_agent);

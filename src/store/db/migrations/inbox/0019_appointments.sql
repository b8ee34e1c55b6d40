ALTER TABLE sheet_row ADD COLUMN appointment TEXT;

CREATE INDEX fact_to_call ON fact (kind) WHERE kind = 'TO_CALL';

DROP VIEW troubled_message;
CREATE VIEW troubled_message AS
SELECT id, 'UNKNOWN_OUTCOME' AS problem, updated_at_ms FROM inbox WHERE status = 'ERROR'
UNION ALL SELECT id, 'HELD', updated_at_ms FROM inbox WHERE status = 'HELD'
UNION ALL SELECT id, 'PARKED', updated_at_ms FROM inbox WHERE status = 'PARKED'
UNION ALL
SELECT inbox.id, 'TO_CALL', at_ms FROM fact CROSS JOIN inbox ON message_id = subject
 WHERE fact.kind = 'TO_CALL' AND fingerprint IS NULL
   AND NOT EXISTS (SELECT 1 FROM fact WHERE subject = inbox.message_id AND fact.kind = 'HANDLED' AND value = 'TO_CALL')
UNION ALL
SELECT id, problem, updated_at_ms
  FROM (SELECT id, message_id, source, dedup_key, 'REJECTED' AS problem, updated_at_ms FROM ended_message
         WHERE status = 'FAILED' AND coalesce(reason, '') NOT GLOB 'SETTLE:*'  -- an operator has already dealt with those
        UNION ALL SELECT id, message_id, source, dedup_key, 'EXPIRED', updated_at_ms FROM ended_message WHERE status = 'EXPIRED'
        UNION ALL SELECT id, message_id, source, dedup_key, 'UNDELIVERED', updated_at_ms FROM inbox INDEXED BY inbox_undelivered
                   WHERE delivery = 'UNDELIVERED' AND status = 'SENT'
        UNION ALL SELECT id, message_id, source, dedup_key, 'NO_RESULT', updated_at_ms FROM inbox
                   WHERE reason GLOB 'NO_RESULT:*' AND destination IN (SELECT name FROM destination)) AS ended  -- for the index
 WHERE updated_at_ms > (SELECT (now_ms / 86400000 - 7) * 86400000 FROM v_agent)
   AND NOT EXISTS (SELECT 1 FROM fact WHERE subject = ended.message_id AND fact.kind = 'HANDLED' AND value = problem)
   AND NOT EXISTS (SELECT 1 FROM inbox AS copy WHERE copy.source = ended.source AND copy.parent = ended.dedup_key AND copy.role = 'COPY'
                      AND copy.dedup_key > ended.dedup_key || '#' AND copy.dedup_key < ended.dedup_key || '$'  -- for the index
                      AND copy.status NOT IN ('CANCELLED', 'SKIPPED'));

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
SELECT 'message', message_id, iif(status = 'SENT', delivery, status), since, (SELECT reason FROM v_record WHERE v_record.id = v_message.id),
       CASE status WHEN 'ERROR' THEN 'Ask the vendor, then: onceward settle ' || message_id || ' --sent, --failed or --not-sent'
                   WHEN 'HELD' THEN CASE WHEN in_doubt THEN 'It may have been sent. Ask the vendor, then: ' ELSE '' END
                                    || 'onceward release ' || message_id || ', or cancel'
                   WHEN 'PARKED' THEN CASE WHEN in_doubt THEN 'It may have been sent. Ask the vendor, then: ' ELSE '' END
                                    || 'onceward release ' || message_id || ', or cancel'
                   WHEN 'SENT' THEN 'It was sent and did not arrive: onceward show ' || message_id
                   ELSE 'It was not sent' END
  FROM v_message
 WHERE id IN (SELECT id FROM troubled_message WHERE problem NOT IN ('TO_CALL', 'NO_RESULT')
              UNION ALL SELECT id FROM ended_message
                         WHERE status IN ('SKIPPED', 'FAILED') AND (status = 'SKIPPED' OR reason GLOB 'SETTLE:*')
                           AND updated_at_ms > (SELECT (now_ms / 86400000 - 7) * 86400000 FROM v_agent));

ALTER TABLE job ADD COLUMN has_strict_quoting INTEGER NOT NULL DEFAULT 0;

CREATE VIEW replacement AS
SELECT inbox.id, coalesce(
         (SELECT named.message_id FROM fact CROSS JOIN inbox AS named ON named.message_id = fact.value
           WHERE subject = inbox.message_id AND fact.kind = 'REPLACED_BY' AND named.status NOT IN ('CANCELLED', 'SKIPPED')
           ORDER BY fact.id DESC),
         (SELECT newer.message_id FROM inbox AS origin CROSS JOIN inbox AS newer INDEXED BY inbox_derived
           WHERE origin.source = inbox.source
             AND origin.dedup_key = iif(inbox.role = 'COPY', replace(inbox.parent, '#resend', ''), inbox.dedup_key)
             AND newer.source = origin.source AND newer.parent = coalesce(origin.parent, origin.dedup_key) AND newer.id > origin.id
             AND newer.role IN ('CONFLICT', 'SHARED_CONFLICT') AND newer.status IN ('PENDING', 'SENDING', 'SENT', 'FAILED', 'ERROR')
             AND newer.role IS NOT NULL AND newer.dedup_key > coalesce(origin.parent, origin.dedup_key) || '#'  -- for the index
             AND newer.dedup_key < coalesce(origin.parent, origin.dedup_key) || '$'
             AND (newer.phone = inbox.phone OR inbox.reason GLOB 'CANCEL: replaced by *'
                  OR EXISTS (SELECT 1 FROM fact AS ended CROSS JOIN fact AS released  -- in one turn, as before format 26
                              WHERE ended.subject = inbox.message_id AND ended.kind IN ('HANDLED', 'CANCELLED')
                                AND released.subject = newer.message_id AND released.kind = 'RELEASED' AND released.at_ms = ended.at_ms))
           ORDER BY newer.delivery IS 'DELIVERED' DESC, newer.id DESC),
         (SELECT named.message_id FROM inbox AS named
           WHERE inbox.reason GLOB 'CANCEL: replaced by *' AND named.message_id = substr(inbox.reason, 21)
             AND named.status NOT IN ('CANCELLED', 'SKIPPED'))) AS replaced_by
  FROM inbox
 WHERE delivery IS NOT 'DELIVERED' AND NOT EXISTS (SELECT 1 FROM doubt WHERE message = inbox.id)
   AND (status IN ('CANCELLED', 'SKIPPED', 'FAILED', 'EXPIRED') OR delivery = 'UNDELIVERED');

DROP VIEW IF EXISTS v_problem;
CREATE VIEW v_problem AS
SELECT 'NOT_RUNNING' AS kind, '' AS subject, 'critical' AS severity, seen_at AS since, CAST(NULL AS INTEGER) AS count,
       iif(state = 'STOPPED', 'The agent is not running', 'The agent has crashed, hangs, or cannot write')
         || '. The other rows may be out of date' AS what,
       'Run `onceward status`' AS to_do
  FROM v_agent WHERE state <> 'RUNNING'
UNION ALL
SELECT kind, subject, severity, strftime('%Y-%m-%dT%H:%M:%SZ', since_ms / 1000, 'unixepoch'), count, what, to_do FROM problem;

DROP VIEW IF EXISTS v_record;
CREATE VIEW v_record AS
SELECT id, message_id, source, dedup_key, kind, destination, phone, status, delivery,
       CAST(EXISTS (SELECT 1 FROM doubt WHERE message = inbox.id) AS INTEGER) AS in_doubt,
       CAST(EXISTS (SELECT 1 FROM inbox AS copy WHERE copy.source = inbox.source AND copy.parent = inbox.dedup_key AND copy.role = 'COPY'
                       AND copy.dedup_key > inbox.dedup_key || '#' AND copy.dedup_key < inbox.dedup_key || '$'
                       AND copy.status NOT IN ('CANCELLED', 'SKIPPED')) AS INTEGER) AS resent,
       (SELECT waits_for FROM wait_reason WHERE wait_reason.id = inbox.id) AS waits_for,
       iif(delivery = 'UNDELIVERED' AND status = 'SENT',
           (SELECT text FROM report WHERE report.message_id = inbox.message_id AND report.delivery = 'UNDELIVERED' ORDER BY report.id DESC),
           reason) AS reason,
       attempts, vendor_ref, strftime('%Y-%m-%dT%H:%M:%SZ', created_at_ms / 1000, 'unixepoch') AS created_at,
       iif(status = 'PENDING', strftime('%Y-%m-%dT%H:%M:%SZ', due_ms / 1000, 'unixepoch'), NULL) AS due_at,
       strftime('%Y-%m-%dT%H:%M:%SZ', updated_at_ms / 1000, 'unixepoch') AS changed_at,
       (SELECT iif(updated_at_ms < ends_ms, day, NULL) FROM calendar
         WHERE starts_ms <= updated_at_ms ORDER BY starts_ms DESC LIMIT 1) AS day,
       (SELECT replaced_by FROM replacement WHERE replacement.id = inbox.id) AS replaced_by
  FROM inbox WHERE source IN known_source AND role IS NOT 'TOMBSTONE';

DROP VIEW IF EXISTS v_result;
CREATE VIEW v_result AS
SELECT calendar.day, strftime('%Y-%m-%dT%H:%M:%SZ', updated_at_ms / 1000, 'unixepoch') AS ended_at,
       message_id, source, dedup_key, kind, destination, phone, status, delivery,
       (SELECT in_doubt FROM v_record WHERE v_record.id = inbox.id) AS in_doubt,
       (SELECT resent FROM v_record WHERE v_record.id = inbox.id) AS resent,
       (SELECT reason FROM v_record WHERE v_record.id = inbox.id) AS reason,
       (SELECT replaced_by FROM replacement WHERE replacement.id = inbox.id) AS replaced_by
  FROM calendar CROSS JOIN ended_message AS inbox ON updated_at_ms >= starts_ms AND updated_at_ms < ends_ms
 WHERE status IN ('SENT', 'FAILED', 'ERROR', 'SKIPPED', 'EXPIRED', 'CANCELLED')
   AND role IS NOT 'TOMBSTONE';

DROP VIEW IF EXISTS v_history;
CREATE VIEW v_history AS
SELECT message_id, source, dedup_key, CAST(at_ms * 10 + rank AS INTEGER) AS position,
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

DROP VIEW IF EXISTS v_day;
CREATE VIEW v_day AS
SELECT day,
       (SELECT CAST(count(*) AS INTEGER) FROM ended_message
         WHERE status = 'SENT' AND updated_at_ms BETWEEN starts_ms AND ends_ms - 1) AS sent,
       (SELECT CAST(count(*) AS INTEGER) FROM ended_message
         WHERE status = 'SENT' AND updated_at_ms BETWEEN starts_ms AND ends_ms - 1 AND delivery = 'DELIVERED') AS delivered,
       (SELECT CAST(count(*) AS INTEGER) FROM ended_message
         WHERE status = 'SENT' AND updated_at_ms BETWEEN starts_ms AND ends_ms - 1 AND delivery = 'UNDELIVERED') AS undelivered,
       (SELECT CAST(count(*) AS INTEGER) FROM ended_message
         WHERE status = 'FAILED' AND updated_at_ms BETWEEN starts_ms AND ends_ms - 1) AS failed,
       (SELECT CAST(count(*) AS INTEGER) FROM ended_message
         WHERE status = 'ERROR' AND updated_at_ms BETWEEN starts_ms AND ends_ms - 1) AS unknown,
       (SELECT CAST(count(*) AS INTEGER) FROM ended_message
         WHERE status = 'SKIPPED' AND updated_at_ms BETWEEN starts_ms AND ends_ms - 1) AS skipped,
       (SELECT CAST(count(*) AS INTEGER) FROM ended_message
         WHERE status = 'EXPIRED' AND updated_at_ms BETWEEN starts_ms AND ends_ms - 1) AS expired,
       (SELECT CAST(count(*) AS INTEGER) FROM ended_message
         WHERE status = 'CANCELLED' AND updated_at_ms BETWEEN starts_ms AND ends_ms - 1 AND role IS NOT 'TOMBSTONE') AS cancelled
  FROM calendar WHERE starts_ms <= (SELECT now_ms FROM v_agent);

DROP VIEW IF EXISTS v_batch;
CREATE VIEW v_batch AS
SELECT substr(batch.key, 7) AS batch, latest.status, latest.delivery, CAST(count(*) AS INTEGER) AS messages
  FROM meta AS batch
 CROSS JOIN inbox AS first ON first.source IN known_source AND first.dedup_key > batch.key || ':' AND first.dedup_key < batch.key || ';'
 CROSS JOIN inbox AS latest ON latest.id = (
         SELECT id FROM inbox
          WHERE source = first.source AND dedup_key >= first.dedup_key AND dedup_key < first.dedup_key || '$'
            AND replace(dedup_key, '#resend', '') = first.dedup_key
            AND (id = first.id OR status NOT IN ('CANCELLED', 'SKIPPED', 'EXPIRED') OR id IN (SELECT message FROM doubt))
          ORDER BY delivery IS 'DELIVERED' DESC, dedup_key DESC)
 WHERE batch.key > 'batch:' AND batch.key < 'batch;' AND first.dedup_key NOT GLOB '*#*'
 GROUP BY 1, 2, 3;

DROP VIEW IF EXISTS v_message;
CREATE VIEW v_message AS
SELECT id, message_id, source, dedup_key, kind, destination,
       CASE WHEN length(recipient) > 8 THEN substr(recipient, 1, 3) || '****' || substr(recipient, -2) ELSE '****' END AS recipient,
       status, delivery, attempts, reason,
       datetime(created_at_ms / 1000, 'unixepoch', 'localtime') AS created,
       datetime(updated_at_ms / 1000, 'unixepoch', 'localtime') AS since,
       CAST(EXISTS (SELECT 1 FROM doubt WHERE message = inbox.id) AS INTEGER) AS in_doubt
  FROM inbox;

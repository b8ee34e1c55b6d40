-- Filling `phone` needs the numbering plans, so the agent does it at its next start.
ALTER TABLE inbox ADD COLUMN phone TEXT;
INSERT OR REPLACE INTO meta (key, value) VALUES ('phones missing', '');
CREATE INDEX inbox_phone ON inbox (phone) WHERE phone IS NOT NULL;
-- Only for the view `ended_message`. With `status = ...` as its condition, SQLite would prefer it to better indexes in other queries.
CREATE INDEX inbox_ended ON inbox (status, updated_at_ms) WHERE status NOT IN ('PENDING', 'SENDING', 'HELD', 'PARKED');

-- The list of problems, as the agent last stored it for v_problem.
CREATE TABLE problem (
  kind     TEXT NOT NULL,
  subject  TEXT NOT NULL,
  severity TEXT NOT NULL,
  since_ms INTEGER NOT NULL,
  count    INTEGER,
  what     TEXT NOT NULL,
  to_do    TEXT NOT NULL,
  suspends INTEGER NOT NULL,                  -- 1: it suspends all sending
  PRIMARY KEY (kind, subject)
) STRICT, WITHOUT ROWID;

-- Days in the configured time zone, which SQLite does not know. The agent keeps more than a year in advance.
CREATE TABLE calendar (starts_ms INTEGER PRIMARY KEY, ends_ms INTEGER NOT NULL, day TEXT NOT NULL UNIQUE) STRICT;

-- The stable SQL interface, described in docs/operators/sql.md. These views must work in a stock sqlite3 3.37.

CREATE VIEW v_agent AS
SELECT (SELECT value FROM meta WHERE key = 'agent') AS agent, state, strftime('%Y-%m-%dT%H:%M:%SZ', seen_ms / 1000, 'unixepoch') AS seen_at,
       CASE WHEN EXISTS (SELECT 1 FROM meta WHERE key = 'held') THEN 'NEEDS_ADOPT'
            WHEN state <> 'RUNNING' THEN 'NOT_RUNNING'
            ELSE (SELECT min(kind) FROM problem WHERE suspends) END AS suspension,
       (SELECT value FROM meta WHERE key = 'time zone') AS time_zone,
       (SELECT iif(now_ms < ends_ms, day, NULL) FROM calendar WHERE starts_ms <= now_ms ORDER BY starts_ms DESC LIMIT 1) AS today, now_ms
  FROM (SELECT now_ms, seen_ms,
               CASE WHEN NOT EXISTS (SELECT 1 FROM meta WHERE key = 'running') THEN 'STOPPED'
                    WHEN abs(now_ms - seen_ms) <= 150000 THEN 'RUNNING' ELSE 'SILENT' END AS state
          FROM (SELECT CAST((julianday('now') - 2440587.5) * 86400000 AS INTEGER) AS now_ms,
                       (SELECT CAST(value AS INTEGER) FROM meta WHERE key = 'seen') AS seen_ms));

CREATE VIEW v_problem AS
SELECT 'NOT_RUNNING' AS kind, '' AS subject, 'critical' AS severity, seen_at AS since, NULL AS count,
       iif(state = 'STOPPED', 'The agent is not running', 'The agent has crashed, hangs, or cannot write')
         || '. The other rows may be out of date' AS what,
       'Run `onceward status`' AS to_do
  FROM v_agent WHERE state <> 'RUNNING'
UNION ALL
SELECT kind, subject, severity, strftime('%Y-%m-%dT%H:%M:%SZ', since_ms / 1000, 'unixepoch'), count, what, to_do FROM problem;

-- Not part of the interface. Lets a lookup by key alone use the index on (source, dedup_key).
CREATE VIEW known_source AS
WITH RECURSIVE known (name) AS (
  SELECT min(source) FROM inbox UNION ALL SELECT (SELECT min(source) FROM inbox WHERE source > name) FROM known WHERE name IS NOT NULL)
SELECT name FROM known WHERE name IS NOT NULL;

-- Not part of the interface. The messages that `inbox_ended` finds by status and time.
CREATE VIEW ended_message AS
SELECT * FROM inbox INDEXED BY inbox_ended WHERE status NOT IN ('PENDING', 'SENDING', 'HELD', 'PARKED');

-- Not part of the interface. The only definition of why a message waits: the agent runs this text too, so it must also work on every
-- earlier format. The first reason that applies is the one that will last longest.
CREATE VIEW wait_reason AS
SELECT inbox.id, CASE
         WHEN status IN ('HELD', 'PARKED', 'ERROR') THEN 'OPERATOR'
         WHEN status = 'SENDING' THEN iif((SELECT suspension FROM v_agent) IN ('NOT_RUNNING', 'NEEDS_ADOPT'), 'SUSPENDED', 'RESPONSE')
         WHEN status <> 'PENDING' THEN NULL
         WHEN min(not_before_ms, due_ms) > (SELECT now_ms FROM v_agent) THEN 'SCHEDULED'
         WHEN (SELECT suspension FROM v_agent) IS NOT NULL THEN 'SUSPENDED'
         WHEN EXISTS (SELECT 1 FROM destination WHERE name IN ('ALL', inbox.destination) AND paused_at_ms IS NOT NULL) THEN 'PAUSED'
         WHEN behind & 1 THEN 'EARLIER_MESSAGE'
         WHEN behind OR EXISTS (SELECT 1 FROM meta WHERE key = 'drift ' || source) THEN 'SOURCE'
         WHEN due_ms > (SELECT now_ms FROM v_agent) AND reason GLOB 'OUTBOX:*' THEN 'SOURCE'
         WHEN due_ms > (SELECT now_ms FROM v_agent) AND reason GLOB 'WINDOW:*' THEN 'SENDING_HOURS'
         WHEN EXISTS (SELECT 1 FROM destination WHERE name = inbox.destination AND state = 'CLOSED') THEN 'DESTINATION'
         WHEN EXISTS (SELECT 1 FROM destination WHERE name = inbox.destination AND state = 'WAITING') THEN 'THROTTLED'
         WHEN due_ms > (SELECT now_ms FROM v_agent) THEN iif(reason GLOB 'CLOCK:*', 'CLOCK', 'RETRY')
         ELSE 'TURN' END AS waits_for
  FROM inbox;

-- Not part of the interface. The only definition of the messages that are a problem: the agent runs this text too. One that has ended
-- counts for seven days, unless `resend` has made a copy that was not cancelled or skipped.
-- If that copy fails too, it counts instead.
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
   AND NOT EXISTS (SELECT 1 FROM inbox AS copy WHERE copy.source = ended.source AND copy.dedup_key = ended.dedup_key || '#resend'
                      AND copy.status NOT IN ('CANCELLED', 'SKIPPED'));

-- A message that was handed back to a shared outbox belongs to another agent, so its tombstone is in no view.
CREATE VIEW v_record AS
SELECT id, message_id, source, dedup_key, kind, destination, phone, status, delivery,
       EXISTS (SELECT 1 FROM doubt WHERE message = inbox.id) AS in_doubt,
       EXISTS (SELECT 1 FROM inbox AS copy WHERE copy.source = inbox.source AND copy.dedup_key = inbox.dedup_key || '#resend'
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
  FROM inbox WHERE source IN known_source AND (status <> 'CANCELLED' OR dedup_key NOT GLOB '#handed-back:*');

CREATE VIEW v_queue AS
SELECT * FROM v_record
 WHERE id IN (SELECT id FROM inbox WHERE status = 'PENDING' UNION ALL SELECT id FROM inbox WHERE status = 'SENDING'
              UNION ALL SELECT id FROM inbox WHERE status = 'HELD' UNION ALL SELECT id FROM inbox WHERE status = 'PARKED'
              UNION ALL SELECT id FROM inbox WHERE status = 'ERROR');

CREATE VIEW v_attention AS
SELECT problem, v_record.* FROM troubled_message CROSS JOIN v_record USING (id);

CREATE VIEW v_result AS
SELECT calendar.day, strftime('%Y-%m-%dT%H:%M:%SZ', updated_at_ms / 1000, 'unixepoch') AS ended_at,
       message_id, source, dedup_key, kind, destination, phone, status, delivery,
       (SELECT in_doubt FROM v_record WHERE v_record.id = inbox.id) AS in_doubt,
       (SELECT resent FROM v_record WHERE v_record.id = inbox.id) AS resent,
       (SELECT reason FROM v_record WHERE v_record.id = inbox.id) AS reason
  FROM calendar CROSS JOIN ended_message AS inbox ON updated_at_ms >= starts_ms AND updated_at_ms < ends_ms
 WHERE status IN ('SENT', 'FAILED', 'ERROR', 'SKIPPED', 'EXPIRED', 'CANCELLED')
   AND (status <> 'CANCELLED' OR dedup_key NOT GLOB '#handed-back:*');

CREATE VIEW v_history AS
SELECT message_id, source, dedup_key, at_ms * 10 + rank AS position,
       strftime('%Y-%m-%dT%H:%M:%SZ', at_ms / 1000, 'unixepoch') AS at, step, detail
  FROM (SELECT message_id, source, dedup_key, created_at_ms AS at_ms, 0 AS rank, 'INSERTED' AS step, kind AS detail
          FROM inbox WHERE source IN known_source
        UNION ALL
        SELECT message_id, source, dedup_key, taken_at_ms, 1, 'INGESTED', NULL FROM inbox WHERE source IN known_source
        UNION ALL
        SELECT message_id, source, dedup_key, started_at_ms, 2, 'ATTEMPT', outcome || coalesce(': ' || coalesce(attempt.reason, code), '')
          FROM inbox CROSS JOIN attempt ON message = inbox.id WHERE source IN known_source
        UNION ALL
        SELECT inbox.message_id, inbox.source, dedup_key, at_ms, 3, 'APPLICATION', result || coalesce(': ' || request.reason, '')
          FROM inbox CROSS JOIN request USING (message_id) WHERE inbox.source IN known_source
        UNION ALL
        SELECT message_id, source, dedup_key, at_ms, 4, 'ACTION', did || ' by ' || who || coalesce(': ' || note, '')
          FROM inbox CROSS JOIN audit ON target = message_id WHERE source IN known_source
        UNION ALL
        SELECT inbox.message_id, source, dedup_key, at_ms, 5, 'REPORT',
               iif(text GLOB report.delivery || ':*', text, coalesce(report.delivery, 'NO RESULT') || coalesce(': ' || text, ''))
          FROM inbox CROSS JOIN report USING (message_id) WHERE source IN known_source
        UNION ALL
        SELECT message_id, source, dedup_key, updated_at_ms, 6, 'STATUS', status || coalesce(': ' || reason, '')
          FROM inbox WHERE source IN known_source)
 WHERE dedup_key NOT GLOB '#handed-back:*';

-- Counts the rows of v_result. `tally` would not follow a change of time zone, or count messages that a restore has recovered.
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
                                             AND dedup_key NOT GLOB '#handed-back:*') AS cancelled
  FROM calendar WHERE starts_ms <= (SELECT now_ms FROM v_agent);

CREATE VIEW v_opt_out AS
SELECT key AS phone, recipient, nullif(destination, '') AS destination, nullif(channel, '') AS channel, nullif(class, '') AS class, note,
       strftime('%Y-%m-%dT%H:%M:%SZ', at_ms / 1000, 'unixepoch') AS since
  FROM opt_out_key CROSS JOIN opt_out USING (entry);

-- A row of the list counts once: as its delivered version, or else as its latest copy that has not ended unsent.
CREATE VIEW v_batch AS
SELECT substr(batch.key, 7) AS batch, latest.status, latest.delivery, count(*) AS messages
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

DROP VIEW IF EXISTS v_waiting;
CREATE VIEW v_waiting AS
SELECT inbox.message_id, inbox.source, inbox.dedup_key, inbox.kind, inbox.destination,
       datetime(inbox.due_ms / 1000, 'unixepoch', 'localtime') AS due,
       CASE (SELECT waits_for FROM wait_reason WHERE wait_reason.id = inbox.id)
            WHEN 'RESPONSE' THEN 'the vendor''s answer'
            WHEN 'SUSPENDED' THEN 'the agent: see v_problem'
            WHEN 'PAUSED' THEN 'onceward resume' || iif((SELECT paused_at_ms FROM destination WHERE name = 'ALL'), '', ' ' || to_it.name)
            WHEN 'EARLIER_MESSAGE' THEN 'an earlier message of its ordering_key'
            WHEN 'SOURCE' THEN CASE WHEN behind = 4 THEN 'its outbox, which may have a request to cancel it'
                                    WHEN behind THEN 'its outbox, which several agents share' ELSE 'its outbox: see v_problem' END
            WHEN 'DESTINATION' THEN 'its destination: ' || coalesce(to_it.reason, to_it.state)
            WHEN 'THROTTLED' THEN 'its destination: ' || coalesce(to_it.reason, to_it.state)
            WHEN 'TURN' THEN 'its turn'
            ELSE 'its time: ' || coalesce(inbox.reason, 'it is due later') END AS waits_for
  FROM inbox LEFT JOIN destination AS to_it ON to_it.name = inbox.destination
 WHERE inbox.id IN (SELECT id FROM inbox WHERE status = 'PENDING' UNION ALL SELECT id FROM inbox WHERE status = 'SENDING');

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
 WHERE id IN (SELECT id FROM troubled_message
              UNION ALL SELECT id FROM ended_message
                         WHERE status IN ('SKIPPED', 'FAILED') AND (status = 'SKIPPED' OR reason GLOB 'SETTLE:*')
                           AND updated_at_ms > (SELECT (now_ms / 86400000 - 7) * 86400000 FROM v_agent));

DROP VIEW IF EXISTS v_today;
CREATE VIEW v_today AS
SELECT day, destination, status, count FROM tally
 WHERE day = (SELECT max(day) FROM tally WHERE day <= date('now', '+1 day')) AND day > '' AND count > 0 AND status <> 'DELIVERED';

-- The answers to rows of `outbox_request`. After a crash, or in a restored file, a request gets its answer again and is not reapplied.
CREATE TABLE request (
  id         INTEGER PRIMARY KEY,
  at_ms      INTEGER NOT NULL,
  source     TEXT NOT NULL,
  request_id TEXT NOT NULL,
  message_id TEXT NOT NULL,                   -- empty if the key was unknown
  result     TEXT NOT NULL,
  reason     TEXT,
  UNIQUE (source, request_id)
) STRICT;
CREATE INDEX request_message ON request (message_id);

DROP VIEW IF EXISTS v_waiting;
CREATE VIEW v_waiting AS
SELECT inbox.message_id, inbox.source, inbox.dedup_key, inbox.kind, inbox.destination,
       datetime(inbox.due_ms / 1000, 'unixepoch', 'localtime') AS due,
       CASE WHEN inbox.status = 'SENDING' THEN 'the vendor''s answer'
            WHEN inbox.behind & 1 THEN 'an earlier message of its ordering_key'
            WHEN inbox.behind = 4 THEN 'its outbox, which may have a request to cancel it'
            WHEN inbox.behind THEN 'its outbox, which several agents share'
            WHEN (SELECT paused_at_ms FROM destination WHERE name = 'ALL') THEN 'onceward resume'
            WHEN to_it.paused_at_ms THEN 'onceward resume ' || to_it.name
            WHEN to_it.state <> 'OPEN' THEN 'its destination: ' || coalesce(to_it.reason, to_it.state)
            WHEN inbox.due_ms / 1000 > CAST(strftime('%s', 'now') AS INTEGER) THEN 'its time: ' || coalesce(inbox.reason, 'it is due later')
            ELSE 'its turn' END AS waits_for
  FROM inbox LEFT JOIN destination AS to_it ON to_it.name = inbox.destination
 WHERE inbox.id IN (SELECT id FROM inbox WHERE status = 'PENDING' UNION ALL SELECT id FROM inbox WHERE status = 'SENDING');

-- For the claim, which takes close deadlines first.
CREATE INDEX inbox_close_deadline ON inbox (destination, behind, urgency, expires_at_ms, due_ms) WHERE status = 'PENDING' AND expires_at_ms IS NOT NULL;

DROP INDEX admission_recipient;
ALTER TABLE admission DROP COLUMN recipient_seq;
CREATE INDEX admission_recipient ON admission (recipient, due_ms);

ALTER TABLE vendor_account ADD COLUMN answers_plainly INTEGER NOT NULL DEFAULT 0;
ALTER TABLE vendor_account ADD COLUMN html_responses TEXT;

DROP VIEW wait_reason;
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
         WHEN due_ms > (SELECT now_ms FROM v_agent) AND (reason GLOB 'WINDOW:*' OR reason GLOB 'QUIET_HOURS:*') THEN 'SENDING_HOURS'
         WHEN EXISTS (SELECT 1 FROM destination WHERE name = inbox.destination AND state = 'CLOSED') THEN 'DESTINATION'
         WHEN EXISTS (SELECT 1 FROM destination WHERE name = inbox.destination AND state = 'WAITING') THEN 'THROTTLED'
         WHEN due_ms > (SELECT now_ms FROM v_agent) THEN iif(reason GLOB 'CLOCK:*', 'CLOCK', 'RETRY')
         ELSE 'TURN' END AS waits_for
  FROM inbox;

-- Replace what constant defaults have written into new rows.
UPDATE onceward.outbox SET status = 'PENDING' WHERE status IN ('', 'pending');
UPDATE onceward.outbox SET created_at_ms = DEFAULT WHERE status = 'PENDING' AND created_at_ms = 0;
UPDATE onceward.outbox SET message_id = DEFAULT
 WHERE status = 'PENDING'
   AND (message_id !~ '^[!-~]{1,32}$' OR message_id IN (SELECT message_id FROM onceward.outbox GROUP BY 1 HAVING count(*) > 1));
-- A row whose key was used before gets a derived key. An agent holds it if it has not been sent.
UPDATE onceward.outbox AS o
   SET dedup_key = o.dedup_key || '#duplicate:' || o.id,
       reason = CASE WHEN o.status NOT IN ('PENDING', 'PUBLISHING') THEN o.reason
                     ELSE 'MAY_BE_SENT: its dedup_key was inserted again while the schema had drifted' END
  FROM (SELECT id, row_number() OVER (PARTITION BY dedup_key ORDER BY status IN ('PENDING', 'PUBLISHING'), id) AS nth
          FROM onceward.outbox) AS ranked
 WHERE ranked.id = o.id
   AND (ranked.nth > 1 OR o.status IN ('PENDING', 'PUBLISHING') AND EXISTS (
         SELECT FROM onceward.outbox_key AS k WHERE k.dedup_key = o.dedup_key AND k.deleted_ms IS NOT NULL));
-- Record the keys of inserted and deleted rows. The content of a deleted row is unknown, so a repeat of its event is held.
INSERT INTO onceward.outbox_key (dedup_key)
SELECT dedup_key FROM onceward.outbox AS o WHERE NOT EXISTS (SELECT FROM onceward.outbox_key AS k WHERE k.dedup_key = o.dedup_key);
UPDATE onceward.outbox_key AS k SET content = 'unknown', deleted_ms = onceward.now_ms()
 WHERE deleted_ms IS NULL AND content IS NULL -- not the definition of a batch
   AND NOT EXISTS (SELECT FROM onceward.outbox AS o WHERE o.dedup_key = k.dedup_key);
-- Without this row nothing is claimed. The agents treat the unknown identity like a failover.
IF NOT EXISTS (SELECT FROM onceward.server) THEN
  INSERT INTO onceward.server (id, since) VALUES ('', clock_timestamp());
  UPDATE onceward.agent SET compared = NULL;
END IF;

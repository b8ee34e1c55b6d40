-- The last `pause --all-servers` or `resume --all-servers` of each destination. Agents restore a row that a failover has lost.
CREATE TABLE onceward.pause (
  destination text PRIMARY KEY,                        -- ALL stands for every destination
  revision    bigint NOT NULL,                         -- time of the command in milliseconds; increases across all rows
  is_paused   boolean NOT NULL,
  who         text NOT NULL,
  note        text
);
-- The last revision that each agent has applied.
CREATE TABLE onceward.pause_confirmation (agent text PRIMARY KEY, revision bigint NOT NULL);

-- Delivery reports that an agent received for messages that may belong to another one. They contain no recipient or text, and are
-- deleted after 30 days.
CREATE TABLE onceward.report (
  id      bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, -- assigned in commit order
  digest  text NOT NULL UNIQUE,                        -- identifies the report
  subject text NOT NULL,                               -- hash of the message id, or else of the vendor's id
  body    text NOT NULL,                               -- the report as JSON
  at_ms   bigint NOT NULL DEFAULT onceward.now_ms()
);
CREATE INDEX report_subject ON onceward.report (subject);

-- Agents that do not own the tables, and backups, get the privileges on the new tables that they have on the list of agents.
EXECUTE (
  SELECT coalesce(string_agg(format(CASE privilege_type
                                      WHEN 'SELECT' THEN 'GRANT SELECT ON %2$s, onceward.report_id_seq TO %1$s;'
                                      ELSE 'GRANT INSERT, UPDATE, DELETE ON %2$s TO %1$s;' END,
                                    CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,
                                    'onceward.pause, onceward.pause_confirmation, onceward.report'), ' '), '')
    FROM pg_class, aclexplode(relacl)
   WHERE oid = 'onceward.agent'::regclass AND grantee <> relowner AND privilege_type IN ('SELECT', 'UPDATE'));

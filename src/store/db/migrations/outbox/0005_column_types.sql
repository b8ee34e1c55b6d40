-- Rails does not dump a table with an untyped column, and Drizzle makes such a column NUMERIC, which drops a leading zero.
CREATE TABLE onceward_copy AS SELECT * FROM outbox_conflict;
DROP TABLE outbox_conflict;
CREATE TABLE outbox_conflict (
  id INTEGER PRIMARY KEY, dedup_key TEXT NOT NULL, kind TEXT, recipient TEXT, payload TEXT, class TEXT, destination TEXT,
  ordering_key TEXT, priority INTEGER, not_before_ms INTEGER, expires_at_ms INTEGER, traceparent TEXT, created_at_ms INTEGER
);
CREATE INDEX outbox_conflict_key ON outbox_conflict (dedup_key);
INSERT INTO outbox_conflict
SELECT id, dedup_key, kind, recipient, payload, class, destination, ordering_key, priority, not_before_ms, expires_at_ms, traceparent,
       created_at_ms FROM onceward_copy;
DROP TABLE onceward_copy;

CREATE TABLE onceward_copy AS SELECT * FROM outbox_meta;
DROP TABLE outbox_meta;
CREATE TABLE outbox_meta (key TEXT PRIMARY KEY NOT NULL, value BLOB) WITHOUT ROWID;
INSERT INTO outbox_meta SELECT key, value FROM onceward_copy;
DROP TABLE onceward_copy;

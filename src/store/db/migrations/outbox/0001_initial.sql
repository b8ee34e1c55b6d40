-- The outbox of release 0.1.0. With the later files, it defines what each format version looks like.
CREATE TABLE outbox (
  id            INTEGER PRIMARY KEY,
  dedup_key     TEXT NOT NULL UNIQUE,
  kind          TEXT NOT NULL,
  recipient     TEXT NOT NULL,
  payload       TEXT NOT NULL,
  class         TEXT DEFAULT 'TRANSACTIONAL',
  destination   TEXT DEFAULT '',
  ordering_key  TEXT,
  priority      INTEGER DEFAULT 5,
  not_before_ms INTEGER,
  expires_at_ms INTEGER,
  traceparent   TEXT,
  created_at_ms INTEGER DEFAULT (CAST((julianday('now') - 2440587.5) * 86400000.0 AS INTEGER)),
  status        TEXT NOT NULL DEFAULT 'PENDING',
  message_id    TEXT NOT NULL DEFAULT ('ow-' || printf('%011x', CAST((julianday('now') - 2440587.5) * 86400000.0 AS INTEGER))
                                             || lower(hex(randomblob(8)))),
  reason        TEXT,
  updated_at_ms INTEGER
);
CREATE INDEX outbox_new ON outbox (id) WHERE status = 'PENDING' OR status = 'PUBLISHING';
CREATE TABLE outbox_conflict (
  id INTEGER PRIMARY KEY, dedup_key TEXT NOT NULL, kind, recipient, payload, class, destination, ordering_key, priority,
  not_before_ms, expires_at_ms, traceparent, created_at_ms
);
CREATE TRIGGER outbox_same_key BEFORE INSERT ON outbox
WHEN EXISTS (SELECT 1 FROM outbox WHERE dedup_key = NEW.dedup_key)
BEGIN
  INSERT INTO outbox_conflict (dedup_key, kind, recipient, payload, class, destination, ordering_key, priority,
                               not_before_ms, expires_at_ms, traceparent, created_at_ms)
  SELECT NEW.dedup_key, NEW.kind, NEW.recipient, NEW.payload, NEW.class, NEW.destination, NEW.ordering_key, NEW.priority,
         NEW.not_before_ms, NEW.expires_at_ms, NEW.traceparent, NEW.created_at_ms
   WHERE (NEW.kind, NEW.recipient, NEW.payload) NOT IN (
           SELECT kind, recipient, payload FROM outbox WHERE dedup_key = NEW.dedup_key
           UNION ALL SELECT kind, recipient, payload FROM outbox_conflict WHERE dedup_key = NEW.dedup_key);
  SELECT RAISE(IGNORE);
END;
CREATE TRIGGER outbox_insert BEFORE INSERT ON outbox
BEGIN
  SELECT CASE
    WHEN typeof(NEW.dedup_key) <> 'text' OR length(NEW.dedup_key) NOT BETWEEN 1 AND 200
      THEN RAISE(ABORT, 'onceward: dedup_key must be text of 1 to 200 characters')
    WHEN typeof(NEW.kind) <> 'text' OR length(NEW.kind) NOT BETWEEN 1 AND 200
      THEN RAISE(ABORT, 'onceward: kind must be text of 1 to 200 characters')
    WHEN typeof(NEW.recipient) <> 'text' OR length(NEW.recipient) > 200
      THEN RAISE(ABORT, 'onceward: recipient must be text of at most 200 characters')
    WHEN typeof(NEW.payload) <> 'text' OR length(CAST(NEW.payload AS BLOB)) > 65536
      THEN RAISE(ABORT, 'onceward: payload must be JSON text of at most 64 KiB')
    WHEN NEW.class <> 'TRANSACTIONAL' AND NEW.class <> 'ADVERTISING'
      THEN RAISE(ABORT, 'onceward: class must be TRANSACTIONAL or ADVERTISING')
    WHEN length(NEW.ordering_key) NOT BETWEEN 1 AND 200
      THEN RAISE(ABORT, 'onceward: ordering_key must have 1 to 200 characters')
    WHEN NEW.priority NOT BETWEEN 0 AND 9
      THEN RAISE(ABORT, 'onceward: priority must be 0 to 9')
    WHEN NEW.not_before_ms IS NOT NULL AND (typeof(NEW.not_before_ms) <> 'integer' OR length(NEW.not_before_ms) IN (10, 16, 19))
      THEN RAISE(ABORT, 'onceward: not_before_ms must be in whole milliseconds, not in seconds')
    WHEN NEW.expires_at_ms IS NOT NULL AND (typeof(NEW.expires_at_ms) <> 'integer' OR length(NEW.expires_at_ms) IN (10, 16, 19))
      THEN RAISE(ABORT, 'onceward: expires_at_ms must be in whole milliseconds, not in seconds')
    WHEN NEW.message_id IS NULL OR length(NEW.message_id) NOT BETWEEN 1 AND 32 OR NEW.message_id GLOB '*[^!-~]*'
      THEN RAISE(ABORT, 'onceward: message_id must have 1 to 32 ASCII characters and no spaces')
    WHEN instr(NEW.dedup_key || NEW.kind || NEW.recipient || NEW.message_id, char(0))
      THEN RAISE(ABORT, 'onceward: dedup_key, kind, recipient and message_id must not contain a NUL')
    WHEN NEW.status IS NOT 'PENDING' OR EXISTS (SELECT 1 FROM outbox WHERE id = NEW.id)
      THEN RAISE(ABORT, 'onceward: leave id and status to their defaults')
  END;
END;
CREATE TRIGGER outbox_update BEFORE UPDATE OF dedup_key, kind, recipient, payload, class, destination, not_before_ms, expires_at_ms ON outbox
WHEN OLD.status = 'PUBLISHING' OR OLD.status = 'PUBLISHED'
BEGIN
  SELECT RAISE(ABORT, 'onceward: the agent has this message already; use onceward hold or cancel');
END;
CREATE TRIGGER outbox_delete BEFORE DELETE ON outbox
WHEN OLD.status = 'PUBLISHING' OR OLD.status = 'PUBLISHED'
BEGIN
  SELECT RAISE(ABORT, 'onceward: the agent has this message already; use onceward cancel, or wait for its final status');
END;
CREATE TABLE outbox_meta (key TEXT PRIMARY KEY NOT NULL, value) WITHOUT ROWID;
INSERT INTO outbox_meta (key, value) VALUES ('schema', 1), ('told', 0);

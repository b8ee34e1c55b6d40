-- Onceward uses two SQLite databases. Applications insert messages into the outbox, and the agent tracks their state in the
-- inbox. Timestamps are Unix time in milliseconds. The outbox works with SQLite 3.26 or later, in any journal mode.
--
-- The README's table `onceward_log` is in schema.follow.sql. It stays in the application's database, and the agent copies its rows
-- into an outbox of its own.
--
-- Where to start
--
-- Open inbox.db with `sqlite3 -readonly`, or use `onceward sql`. Read its views first. They are a stable interface, with a cookbook
-- in docs/operators/sql.md, whereas its tables can change in any release.
--
--   v_agent, v_problem    Is the agent running, and what is wrong?
--   v_record, v_history   What is the state of this message, and what has happened to it?
--   v_queue, v_attention  Which messages wait, and why? Which need a person?
--   v_day, v_result       How many messages ended on a day, and which?
--
-- Of the tables, read `outbox` and `inbox` first, then `attempt` and `report`: they hold the path of a message. A message that is
-- not ingested yet is only in its outbox.
--
-- Contents
--
-- outbox.db has the first two parts. An application's own database has only the first.
--
--   Part "outbox"                     outbox, outbox_conflict, outbox_request, outbox_meta
--   Part "opt-outs"                   suppress, suppress_log
--
-- inbox.db has the part "inbox", in these sections:
--
--    1. Messages                      inbox
--    2. Attempts and doubt            attempt, doubt
--    3. What vendors report           report, awaited_report, lookup, vendor_account, vendor_opt_out, wiped_recipient
--    4. The event feed                event
--    5. Actions, limits and requests  audit, fact, admission, request
--    6. Lists and reminders           sheet_row, mark
--    7. The agent's state             page_login, destination, source, tally, day, problem, calendar, turn
--    8. The opt-out index             opt_out, opt_out_key, opt_out_cursor
--    9. Unused input and jobs         unused_input, job
--   10. Metadata                      meta
--   11. Views of the agent            v_agent, v_problem
--   12. Internal views                known_source, ended_message, wait_reason, troubled_message, replacement
--   13. Views of messages             v_record, v_queue, v_attention, v_result, v_history, v_day
--   14. Views of features             v_job, v_opt_out, v_batch
--   15. Older views                   v_message, v_waiting, v_trouble, v_today
--
-- The agent and the client library cut this file at the three lines that name a part, so keep those lines as they are.

-- part: outbox
-- Onceward's tables for applications. To send a message, insert a row in the transaction that records the event:
--   INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES (...);

CREATE TABLE outbox (
  id            INTEGER PRIMARY KEY,                      -- insertion order
  dedup_key     TEXT NOT NULL UNIQUE,                     -- identifies the event, for deduplication
  kind          TEXT NOT NULL,                            -- event type, such as ORDER_READY; used for routing
  recipient     TEXT NOT NULL,                            -- phone number, or another address that the destination accepts
  payload       TEXT NOT NULL,                            -- message content as JSON
  -- Optional columns.
  class         TEXT DEFAULT 'TRANSACTIONAL',             -- or ADVERTISING, which is limited to the sending window
  destination   TEXT DEFAULT '',                          -- empty: selected by the routes in the settings
  ordering_key  TEXT,                                     -- messages with the same key are sent one at a time, in order
  priority      INTEGER DEFAULT 5,                        -- 0 (highest) to 9 (lowest)
  not_before_ms INTEGER,                                  -- earliest send time; NULL: immediately
  expires_at_ms INTEGER,                                  -- deadline, after which an unsent message is EXPIRED
  traceparent   TEXT,                                     -- W3C trace context
  created_at_ms INTEGER DEFAULT (CAST((julianday('now') - 2440587.5) * 86400000.0 AS INTEGER)),
  -- Columns written by the agent. The application may update or delete a row while it is PENDING.
  status        TEXT NOT NULL DEFAULT 'PENDING',          -- PUBLISHING, PUBLISHED, then SENT, FAILED, ERROR, ...
  message_id    TEXT NOT NULL                             -- reference sent to the vendor
    DEFAULT ('ow-' || printf('%011x', CAST((julianday('now') - 2440587.5) * 86400000.0 AS INTEGER)) || lower(hex(randomblob(8)))),
  reason        TEXT,                                     -- explanation of the status
  updated_at_ms INTEGER                                   -- time of the last status change
);
CREATE INDEX outbox_queue ON outbox (priority) WHERE status = 'PENDING' OR status = 'PUBLISHING';
CREATE INDEX outbox_line ON outbox (ordering_key) WHERE ordering_key IS NOT NULL AND (status = 'PENDING' OR status = 'PUBLISHING');

-- Inserting an existing dedup_key never changes the original row, even with INSERT OR REPLACE. A retry of the key's latest
-- row is ignored: kind, recipient and payload match, and the send time is within an hour. Any other row is stored here for the agent,
-- which holds what it contradicts. Once it has taken such a row, it notes the key in outbox_meta, and judges further repeats itself.
CREATE TABLE outbox_conflict (
  id INTEGER PRIMARY KEY, dedup_key TEXT NOT NULL, kind TEXT, recipient TEXT, payload TEXT, class TEXT, destination TEXT,
  ordering_key TEXT, priority INTEGER, not_before_ms INTEGER, expires_at_ms INTEGER, traceparent TEXT, created_at_ms INTEGER
);
CREATE INDEX outbox_conflict_key ON outbox_conflict (dedup_key);
CREATE TRIGGER outbox_same_key BEFORE INSERT ON outbox
WHEN EXISTS (SELECT 1 FROM outbox WHERE dedup_key = NEW.dedup_key)
BEGIN
  INSERT INTO outbox_conflict (dedup_key, kind, recipient, payload, class, destination, ordering_key, priority,
                               not_before_ms, expires_at_ms, traceparent, created_at_ms)
  SELECT NEW.dedup_key, NEW.kind, NEW.recipient, NEW.payload, NEW.class, NEW.destination, NEW.ordering_key, NEW.priority,
         NEW.not_before_ms, NEW.expires_at_ms, NEW.traceparent, NEW.created_at_ms
   WHERE NOT EXISTS (
           SELECT 1 FROM (SELECT id, kind, recipient, payload, not_before_ms, 1 AS may_wait FROM outbox_conflict WHERE dedup_key = NEW.dedup_key
                          UNION ALL
                          SELECT 0, kind, recipient, payload, not_before_ms, status IN ('PENDING', 'PUBLISHING', 'PUBLISHED') FROM outbox
                           WHERE dedup_key = NEW.dedup_key AND NOT EXISTS (SELECT 1 FROM outbox_meta WHERE key = 'repeated:' || NEW.dedup_key)
                          ORDER BY 1 DESC LIMIT 1) AS latest
            WHERE (kind, recipient, payload) = (NEW.kind, NEW.recipient, NEW.payload)
              AND (NOT may_wait OR ifnull(not_before_ms, 0) - ifnull(NEW.not_before_ms, 0) BETWEEN -3600000 AND 3600000))
      OR EXISTS (SELECT 1 FROM outbox_request WHERE dedup_key = NEW.dedup_key AND result IS NULL AND action = 'reschedule'
                    AND not_before_ms - ifnull(NEW.not_before_ms, 0) NOT BETWEEN -3600000 AND 3600000);
  SELECT RAISE(IGNORE);
END;

-- Validates new rows. This is a trigger because INSERT OR IGNORE would silently drop a row that fails a CHECK constraint.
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
    WHEN instr(NEW.dedup_key || NEW.kind || NEW.recipient || NEW.message_id, char(0)) -- length() and GLOB stop at a NUL
      THEN RAISE(ABORT, 'onceward: dedup_key, kind, recipient and message_id must not contain a NUL')
    WHEN NEW.status IS NOT 'PENDING' OR EXISTS (SELECT 1 FROM outbox WHERE id = NEW.id)
      THEN RAISE(ABORT, 'onceward: leave id and status to their defaults')
  END;
END;

-- Rejects changes to a claimed row, because updating or deleting it would not stop the message.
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
-- The key `writing` exists only within the agent's own transactions. A test database has no agent.
CREATE TRIGGER outbox_status BEFORE UPDATE OF status, message_id ON outbox
WHEN (OLD.status = 'PUBLISHING' OR OLD.status = 'PUBLISHED') AND (NEW.status IS NOT OLD.status OR NEW.message_id IS NOT OLD.message_id)
 AND NOT EXISTS (SELECT 1 FROM outbox_meta WHERE key = 'writing') AND EXISTS (SELECT 1 FROM outbox_meta WHERE key = 'served_by')
BEGIN
  SELECT RAISE(ABORT, 'onceward: the agent has this message already; insert into outbox_request to cancel it');
END;

-- Requests to cancel or reschedule a message, inserted in the transaction that changes the event:
--   INSERT INTO outbox_request (dedup_key, action, not_before_ms) VALUES (?, 'reschedule', ?);
CREATE TABLE outbox_request (
  id             INTEGER PRIMARY KEY,         -- requests for one key are applied in this order
  dedup_key      TEXT NOT NULL,
  action         TEXT NOT NULL,               -- cancel or reschedule
  not_before_ms  INTEGER,                     -- the new send time; NULL for cancel
  -- Columns written by a trigger and by the agent.
  request_id     TEXT,                        -- random, so that a request in a restored file is recognised
  message_id     TEXT,                        -- the message that had this key when the request was made
  result         TEXT,                        -- NULL, then APPLIED, TOO_LATE, REFUSED or UNKNOWN_KEY
  reason         TEXT,
  answered_at_ms INTEGER,
  last_conflict_id INTEGER                    -- later rows of outbox_conflict are not cancelled
);
CREATE INDEX outbox_request_new ON outbox_request (id) WHERE result IS NULL;
CREATE INDEX outbox_request_key ON outbox_request (dedup_key) WHERE result IS NULL;
CREATE TRIGGER outbox_request_insert BEFORE INSERT ON outbox_request
BEGIN
  SELECT CASE
    WHEN typeof(NEW.dedup_key) <> 'text' OR length(NEW.dedup_key) NOT BETWEEN 1 AND 200
      THEN RAISE(ABORT, 'onceward: dedup_key must be text of 1 to 200 characters')
    WHEN NEW.action IS NOT 'cancel' AND NEW.action IS NOT 'reschedule'
      THEN RAISE(ABORT, 'onceward: action must be cancel or reschedule')
    WHEN NEW.action = 'cancel' AND NEW.not_before_ms IS NOT NULL
      THEN RAISE(ABORT, 'onceward: cancel takes no not_before_ms')
    WHEN NEW.action = 'reschedule' AND (typeof(NEW.not_before_ms) <> 'integer' OR NEW.not_before_ms NOT BETWEEN 1000000000000 AND 9999999999999)
      THEN RAISE(ABORT, 'onceward: reschedule needs not_before_ms in whole milliseconds since 1970 (13 digits)')
    WHEN coalesce(NEW.request_id, NEW.result, NEW.answered_at_ms) IS NOT NULL OR EXISTS (SELECT 1 FROM outbox_request WHERE id = NEW.id)
      THEN RAISE(ABORT, 'onceward: leave id, request_id, result and answered_at_ms NULL')
  END;
END;
-- Not a column default, because ORMs insert NULL and schema dumps turn expressions into constants.
CREATE TRIGGER outbox_request_id AFTER INSERT ON outbox_request
BEGIN
  UPDATE outbox_request SET request_id = lower(hex(randomblob(16))), message_id = (SELECT message_id FROM outbox WHERE dedup_key = NEW.dedup_key),
                            last_conflict_id = (SELECT max(id) FROM outbox_conflict WHERE dedup_key = NEW.dedup_key)
   WHERE id = NEW.id;
END;
CREATE TRIGGER outbox_request_update BEFORE UPDATE OF dedup_key, action, not_before_ms ON outbox_request
BEGIN
  SELECT RAISE(ABORT, 'onceward: a request cannot be changed; insert another one');
END;
-- A test database has no agent, and can be emptied.
CREATE TRIGGER outbox_request_delete BEFORE DELETE ON outbox_request
WHEN OLD.result IS NULL AND EXISTS (SELECT 1 FROM outbox_meta WHERE key = 'served_by')
BEGIN
  SELECT RAISE(ABORT, 'onceward: the agent may have applied this request already; wait for its result');
END;

-- Keys: schema (format version), name (source name), served_by (agent id), told (cursor of the last status change written back).
-- BLOB affinity stores both text and numbers unchanged.
CREATE TABLE outbox_meta (key TEXT PRIMARY KEY NOT NULL, value BLOB) WITHOUT ROWID;
INSERT INTO outbox_meta (key, value) VALUES ('schema', 8), ('told', 0);

-- part: opt-outs
-- The opt-out list, in outbox.db only. Messages that match a row are SKIPPED. An empty destination, channel or class matches all.
CREATE TABLE suppress (
  id          INTEGER PRIMARY KEY,
  recipient   TEXT NOT NULL,                -- phone number in any format
  destination TEXT NOT NULL DEFAULT '',
  channel     TEXT NOT NULL DEFAULT '',     -- payload type; sms includes lms and mms
  class       TEXT NOT NULL DEFAULT '',
  note        TEXT,
  at_ms       INTEGER NOT NULL DEFAULT (CAST((julianday('now') - 2440587.5) * 86400000.0 AS INTEGER)),
  UNIQUE (recipient, destination, channel, class),
  CONSTRAINT recipient_has_1_to_200_characters CHECK (typeof(recipient) = 'text' AND length(recipient) BETWEEN 1 AND 200),
  CONSTRAINT class_is_empty_transactional_or_advertising CHECK (class IN ('', 'TRANSACTIONAL', 'ADVERTISING'))
);
-- Counts changes, for readers that cache the list.
INSERT INTO outbox_meta (key, value) VALUES ('opt_outs', 0);
CREATE TRIGGER suppress_insert AFTER INSERT ON suppress BEGIN UPDATE outbox_meta SET value = value + 1 WHERE key = 'opt_outs'; END;
CREATE TRIGGER suppress_update AFTER UPDATE ON suppress BEGIN UPDATE outbox_meta SET value = value + 1 WHERE key = 'opt_outs'; END;
CREATE TRIGGER suppress_delete AFTER DELETE ON suppress BEGIN UPDATE outbox_meta SET value = value + 1 WHERE key = 'opt_outs'; END;

-- Changes of `suppress` that the agent copies to inbox.db. Programs do not write this table.
CREATE TABLE suppress_log (
  seq    INTEGER PRIMARY KEY,
  token  INTEGER DEFAULT (random()),  -- distinguishes entries with the same seq in different copies of this file
  action TEXT,                        -- ADD, DELETE (by SQL), REMOVE (by command), MERGE (compare both lists), or NULL
  id INTEGER, recipient TEXT, destination TEXT, channel TEXT, class TEXT, note TEXT, at_ms INTEGER
);
CREATE TRIGGER suppress_log_insert AFTER INSERT ON suppress
BEGIN
  INSERT INTO suppress_log (action, id, recipient, destination, channel, class, note, at_ms)
  VALUES ('ADD', NEW.id, NEW.recipient, NEW.destination, NEW.channel, NEW.class, NEW.note, NEW.at_ms);
END;
CREATE TRIGGER suppress_log_update AFTER UPDATE ON suppress
BEGIN
  INSERT INTO suppress_log (action, id, recipient, destination, channel, class, note, at_ms)
  VALUES ('ADD', NEW.id, NEW.recipient, NEW.destination, NEW.channel, NEW.class, NEW.note, NEW.at_ms);
  INSERT INTO suppress_log (action, id, recipient, destination, channel, class)
  SELECT 'DELETE', OLD.id, OLD.recipient, OLD.destination, OLD.channel, OLD.class
   WHERE (OLD.recipient, OLD.destination, OLD.channel, OLD.class) <> (NEW.recipient, NEW.destination, NEW.channel, NEW.class);
  INSERT INTO suppress_log (action) SELECT 'MERGE' WHERE OLD.id <> NEW.id;
END;
CREATE TRIGGER suppress_log_delete AFTER DELETE ON suppress
BEGIN
  INSERT INTO suppress_log (action, id, recipient, destination, channel, class)
  VALUES ('DELETE', OLD.id, OLD.recipient, OLD.destination, OLD.channel, OLD.class);
END;
CREATE TRIGGER suppress_log_check BEFORE INSERT ON suppress
BEGIN
  -- INSERT OR IGNORE would drop these rows without an error.
  SELECT CASE
    WHEN NEW.class NOT IN ('', 'TRANSACTIONAL', 'ADVERTISING')
      THEN RAISE(ABORT, 'onceward: class must be empty, TRANSACTIONAL or ADVERTISING')
    WHEN 'blob' IN (typeof(NEW.recipient), typeof(NEW.destination), typeof(NEW.channel)) OR length(NEW.recipient) > 200
      THEN RAISE(ABORT, 'onceward: recipient, destination and channel must be text, and recipient at most 200 characters')
  END;
  -- It would also drop a row with a NULL. This inserts that row with the defaults.
  INSERT INTO suppress (recipient, destination, channel, class, note, at_ms)
  SELECT NEW.recipient, ifnull(NEW.destination, ''), ifnull(NEW.channel, ''), ifnull(NEW.class, ''), NEW.note,
         ifnull(NEW.at_ms, strftime('%s', 'now') * 1000)
   WHERE NEW.destination || NEW.channel || NEW.class || NEW.at_ms IS NULL;
  -- REPLACE by id deletes another opt-out without running the delete trigger.
  INSERT INTO suppress_log (action) SELECT 'MERGE' FROM suppress
   WHERE id = NEW.id AND id <> -1
     AND (recipient, destination, channel, class) IS NOT (NEW.recipient, NEW.destination, NEW.channel, NEW.class);
END;
INSERT INTO suppress_log (seq, token) VALUES (0, 0);

-- part: inbox
-- These tables are in inbox.db, which only the agent's dispatcher writes. The inbox table has one row per message, from all
-- sources.

-- ==== 1. Messages ================================================================================================================
-- One row holds the state of a message from its ingest on. The triggers guard its status and keep the order of an ordering_key.

CREATE TABLE inbox (
  id            INTEGER PRIMARY KEY,          -- insertion order
  message_id    TEXT NOT NULL UNIQUE,         -- reference sent to the vendor
  source        TEXT NOT NULL,                -- 'outbox', or the source name of an application's database
  dedup_key     TEXT NOT NULL,
  kind          TEXT NOT NULL,
  class         TEXT NOT NULL,
  destination   TEXT NOT NULL,
  recipient     TEXT NOT NULL,                -- recipient and payload are redacted after [retention] bodies
  payload       TEXT NOT NULL,
  fingerprint   TEXT,                         -- hash of the content, set on redaction
  ordering_key  TEXT,
  behind        INTEGER NOT NULL DEFAULT 0,   -- bit mask. 1: blocked by an earlier message with the same ordering_key
                                              -- 2: blocked until the shared outbox confirms that this agent may send it
                                              -- 4: blocked until the requests in its outbox have been read
  priority      INTEGER NOT NULL,
  urgency       INTEGER NOT NULL,             -- sort key: 2 * priority, plus 1 for advertising
  not_before_ms INTEGER NOT NULL,             -- earliest send time requested by the application
  due_ms        INTEGER NOT NULL,             -- time of the next attempt
  expires_at_ms INTEGER,
  traceparent   TEXT,
  created_at_ms INTEGER NOT NULL,             -- when the application inserted the message
  taken_at_ms   INTEGER NOT NULL,             -- when the agent ingested the message
  status        TEXT NOT NULL,
  attempts      INTEGER NOT NULL DEFAULT 0,
  reason        TEXT,                         -- CODE: detail. A HELD message can have several, separated by semicolons
  vendor_code   TEXT,
  vendor_ref    TEXT,                         -- id assigned by the vendor
  delivery      TEXT,                         -- DELIVERED or UNDELIVERED, from delivery reports
  change        INTEGER,                      -- sequence number of the last change to write back to the outbox
  updated_at_ms INTEGER NOT NULL,
  rendered_payload TEXT,                      -- what is sent, if it differs from payload; redacted with it
  rendered_class   TEXT,                      -- the class that applies, if the content makes it stricter than class
  message_type     TEXT,                      -- SMS, LMS, ALIMTALK, ...; NULL until the message is rendered
  limit_state   TEXT,                         -- COUNTED against [limits], or HELD by one, which a release overrides
  former_options TEXT,                        -- JSON array of each [not_before_ms, destination] that the agent has replaced
  phone         TEXT,                         -- the recipient in E.164, or else as a normalised id; redacted with it
  role          TEXT,                         -- NULL: an original. Otherwise CONFLICT, SHARED_CONFLICT, COPY or TOMBSTONE
  parent        TEXT,                         -- the dedup_key from which it derives
  revision      TEXT,                         -- its real changes, which order two copies of it: see src/model/revision.rs
  UNIQUE (source, dedup_key),
  CONSTRAINT status_is_known CHECK (status = 'PENDING' OR status = 'SENDING' OR status = 'SENT' OR status = 'FAILED' OR status = 'ERROR'
    OR status = 'HELD' OR status = 'PARKED' OR status = 'SKIPPED' OR status = 'EXPIRED' OR status = 'CANCELLED')
) STRICT;

-- No condition on this table has an `IN` list, for which SQLite would build a temporary table at every write.
CREATE INDEX inbox_due ON inbox (status, destination, behind, urgency, due_ms) WHERE status = 'PENDING' OR status = 'SENDING';
CREATE INDEX inbox_not_sent ON inbox (status, id, destination)
  WHERE status = 'ERROR' OR status = 'PARKED' OR status = 'HELD'
     OR status = 'FAILED' OR status = 'SKIPPED' OR status = 'EXPIRED' OR status = 'CANCELLED';
CREATE INDEX inbox_undelivered ON inbox (updated_at_ms DESC, destination) WHERE delivery = 'UNDELIVERED' AND status = 'SENT';
CREATE INDEX inbox_alert ON inbox (change)
  WHERE status = 'ERROR' OR status = 'HELD' OR status = 'PARKED' OR status = 'FAILED' OR status = 'EXPIRED' OR delivery = 'UNDELIVERED';
CREATE INDEX inbox_deadline ON inbox (expires_at_ms) WHERE status = 'PENDING' AND expires_at_ms IS NOT NULL;
-- For the claim, which takes close deadlines first.
CREATE INDEX inbox_close_deadline ON inbox (destination, behind, urgency, expires_at_ms, due_ms) WHERE status = 'PENDING' AND expires_at_ms IS NOT NULL;
CREATE INDEX inbox_line ON inbox (source, ordering_key, id)
  WHERE ordering_key IS NOT NULL AND (status = 'PENDING' OR status = 'SENDING' OR status = 'HELD' OR status = 'PARKED');
CREATE INDEX inbox_change ON inbox (source, change) WHERE change IS NOT NULL;
-- Finds recipients by their last four digits, whatever the number format. Grouping by id range keeps new entries on adjacent
-- index pages.
CREATE INDEX inbox_to ON inbox (id / 2000, substr(recipient, -4)) WHERE recipient <> '';
-- Finds some of a key's conflicts and copies without reading the others, of which a job can insert thousands.
CREATE INDEX inbox_derived ON inbox (source, role, status, dedup_key) WHERE role IS NOT NULL;
CREATE INDEX inbox_phone ON inbox (phone) WHERE phone IS NOT NULL;
-- Only for the view `ended_message`. With `status = ...` as its condition, SQLite would prefer it to better indexes in other queries.
CREATE INDEX inbox_ended ON inbox (status, updated_at_ms) WHERE status <> 'PENDING' AND status <> 'SENDING' AND status <> 'HELD' AND status <> 'PARKED';

-- Enforces the state transitions in src/model/lifecycle.rs. SENDING and ERROR can return to PENDING only with a new reason, so that a
-- careless manual UPDATE cannot cause a duplicate send.
CREATE TRIGGER inbox_move BEFORE UPDATE OF status ON inbox
WHEN OLD.status <> NEW.status AND NOT (
  OLD.status = 'PENDING'
  OR (OLD.status = 'SENDING' AND NEW.status <> 'HELD' AND NEW.status <> 'CANCELLED' AND (NEW.status <> 'PENDING' OR NEW.reason IS NOT OLD.reason))
  OR ((OLD.status = 'HELD' OR OLD.status = 'PARKED') AND NEW.status <> 'SENDING')
  OR (OLD.status = 'ERROR' AND (NEW.status = 'SENT' OR NEW.status = 'FAILED' OR NEW.status = 'CANCELLED' OR (NEW.status = 'PENDING' AND NEW.reason IS NOT OLD.reason)))
  OR (OLD.status = 'FAILED' AND NEW.status = 'SENT')
  OR (OLD.status = 'CANCELLED' AND (NEW.status = 'SENT' OR NEW.status = 'FAILED' OR NEW.status = 'ERROR')
      AND EXISTS (SELECT 1 FROM doubt WHERE message = OLD.id))
  OR (OLD.status = 'CANCELLED' AND NEW.status = 'PENDING' AND ifnull(OLD.reason, '') GLOB 'ROW_REMOVED:*' AND OLD.fingerprint IS NULL
      AND NOT EXISTS (SELECT 1 FROM doubt WHERE message = OLD.id)))
BEGIN
  SELECT RAISE(ABORT, 'onceward: this change of status is not allowed; use onceward hold, release, cancel or settle');
END;

-- Messages with the same ordering_key are sent one at a time, in insertion order. All but the first unfinished one have bit 1 of behind.
CREATE TRIGGER inbox_line_enter AFTER INSERT ON inbox WHEN NEW.ordering_key IS NOT NULL
BEGIN
  UPDATE inbox SET behind = 1 WHERE id = NEW.id AND EXISTS (
    SELECT 1 FROM inbox AS other WHERE other.source = NEW.source AND other.ordering_key = NEW.ordering_key AND other.id <> NEW.id
       AND (other.status = 'PENDING' OR other.status = 'SENDING' OR other.status = 'HELD' OR other.status = 'PARKED'));
END;
CREATE TRIGGER inbox_line_leave AFTER UPDATE OF status ON inbox
WHEN NEW.ordering_key IS NOT NULL AND OLD.behind & 1 = 0
 AND (OLD.status = 'PENDING' OR OLD.status = 'SENDING' OR OLD.status = 'HELD' OR OLD.status = 'PARKED')
 AND NOT (NEW.status = 'PENDING' OR NEW.status = 'SENDING' OR NEW.status = 'HELD' OR NEW.status = 'PARKED')
BEGIN
  UPDATE inbox SET behind = behind & 2 WHERE id = (
    SELECT min(id) FROM inbox AS next WHERE next.source = NEW.source AND next.ordering_key = NEW.ordering_key
       AND (next.status = 'PENDING' OR next.status = 'SENDING' OR next.status = 'HELD' OR next.status = 'PARKED'));
END;
CREATE TRIGGER inbox_line_return AFTER UPDATE OF status ON inbox
WHEN NEW.ordering_key IS NOT NULL AND OLD.status = 'ERROR' AND NEW.status = 'PENDING'
BEGIN
  UPDATE inbox SET behind = behind & 2 | EXISTS (
    SELECT 1 FROM inbox AS other WHERE other.source = NEW.source AND other.ordering_key = NEW.ordering_key
       AND other.id <> NEW.id AND other.behind & 1 = 0
       AND (other.status = 'PENDING' OR other.status = 'SENDING' OR other.status = 'HELD' OR other.status = 'PARKED'))
   WHERE id = NEW.id;
END;

-- The outbox row keeps the destination that the application wrote, and gets a new time only later. After schema drift, these values tell
-- the agent's own changes from the application's.
CREATE TRIGGER inbox_former_options AFTER UPDATE OF not_before_ms, destination ON inbox
WHEN NEW.not_before_ms <> OLD.not_before_ms OR NEW.destination <> OLD.destination
BEGIN
  UPDATE inbox SET former_options = json_insert(iif(json_valid(former_options), former_options, '[]'), '$[#]', json_array(OLD.not_before_ms, OLD.destination))
   WHERE id = NEW.id;
END;

-- ==== 2. Attempts and doubt ======================================================================================================
-- What was sent, and what may have been sent. Both refer to a message by inbox.id.

-- One row per recorded outcome. A request that a crash has cut off has none.
CREATE TABLE attempt (
  message       INTEGER NOT NULL,             -- inbox.id
  number        INTEGER NOT NULL,
  started_at_ms INTEGER NOT NULL,
  connect_us    INTEGER NOT NULL,             -- time for DNS, TCP and TLS; 0 on a reused connection
  answer_us     INTEGER NOT NULL,
  outcome       TEXT NOT NULL,                -- ACCEPTED, REJECTED, NOT_SENT, UNKNOWN
  http_status   INTEGER,
  code          TEXT,
  reason        TEXT,
  PRIMARY KEY (message, number)
) STRICT, WITHOUT ROWID;

-- Messages that the customer may have, whatever their status and their holds say.
CREATE TABLE doubt (
  message         INTEGER PRIMARY KEY,        -- inbox.id
  scope           INTEGER NOT NULL,           -- hash of the receiver's settings and the boot id; a retry needs the same
  until_uptime_ms INTEGER,                    -- end of the idempotency window since boot; NULL unless the cause is RETRY
  until_ms        INTEGER NOT NULL,           -- the same by the wall clock
  cause           TEXT NOT NULL DEFAULT 'RETRY', -- RETRY: a request to a receiver that deduplicates had an unknown outcome
                                              -- RESTORE: the last restore may have lost a send
                                              -- UNRECORDED: an earlier restore, or another agent, may have sent it
  is_traceable    INTEGER NOT NULL DEFAULT 1  -- 0 if it may have been sent under another id, account or route, so that a lookup can miss it
) STRICT;
CREATE INDEX doubt_until ON doubt (until_uptime_ms);

-- ==== 3. What vendors report =====================================================================================================
-- Delivery reports, lookups, the state of each account, and reported opt-outs. inbox.delivery is derived from `report`.

-- Delivery reports, deduplicated by destination and item.
CREATE TABLE report (
  id          INTEGER PRIMARY KEY,
  at_ms       INTEGER NOT NULL,
  destination TEXT NOT NULL,
  item        TEXT NOT NULL,                  -- identifies the report by the vendor's ids and result
  message_id  TEXT NOT NULL,                  -- empty if the report has no message id
  delivery    TEXT,                           -- DELIVERED or UNDELIVERED; NULL if the report has no delivery result
  code        TEXT,
  text        TEXT,                           -- description of the code
  vendor_ref  TEXT,                           -- identifies the message while message_id is empty
  failed_channel  TEXT,                       -- the channel that has failed for good, or 'all'
  fallback_open   INTEGER NOT NULL DEFAULT 0, -- 1: another channel may still deliver the message
  final_failure   INTEGER NOT NULL DEFAULT 0, -- 1: the message has provably failed on every channel
  account_trouble INTEGER NOT NULL DEFAULT 0, -- 1: the cause is the account, such as an empty balance
  opt_out     TEXT,                           -- if the cause is an opt-out: its scope as JSON
  UNIQUE (destination, item)
) STRICT;
CREATE INDEX report_message ON report (message_id);
CREATE INDEX report_unmatched ON report (vendor_ref) WHERE message_id = '';
CREATE INDEX report_fallback ON report (at_ms) WHERE fallback_open;
CREATE INDEX inbox_vendor_ref ON inbox (vendor_ref) WHERE vendor_ref IS NOT NULL;
CREATE INDEX inbox_lookup ON inbox (destination, due_ms) WHERE status = 'ERROR';

-- Accepted messages that still had no final report after a day.
CREATE INDEX inbox_no_result ON inbox (destination, updated_at_ms) WHERE reason GLOB 'NO_RESULT:*';

-- Accepted messages whose final report has to be requested from the vendor.
CREATE TABLE awaited_report (
  message     INTEGER PRIMARY KEY,            -- inbox.id
  destination TEXT NOT NULL,
  since_ms    INTEGER NOT NULL,
  due_ms      INTEGER NOT NULL                -- time of the next request
) STRICT;
CREATE INDEX awaited_report_due ON awaited_report (destination, due_ms);

-- What is known about messages that lookups have not settled.
CREATE TABLE lookup (
  message       INTEGER PRIMARY KEY,          -- inbox.id
  claimed_at_ms INTEGER,                      -- start of a request that a crash kept out of `attempt`
  resemblances  TEXT,                         -- JSON array of the vendor's records that resemble the message
  error         TEXT                          -- why the last lookup failed
) STRICT;

-- The vendor account behind each destination. A row is reset when the destination gets another account.
CREATE TABLE vendor_account (
  destination     TEXT PRIMARY KEY,
  account         TEXT NOT NULL,              -- hash of the type, URL and account name
  trouble         TEXT,                       -- why the account cannot send
  is_reported     INTEGER NOT NULL DEFAULT 0, -- 1: the trouble shows only in delivery reports
  reports_from_ms INTEGER NOT NULL DEFAULT 0, -- reports of earlier requests neither stop nor resume sending
  report_cursor   TEXT,
  opt_out_cursor  TEXT,
  opt_out_error   TEXT,
  balance         REAL,
  balance_unit    TEXT,
  balance_at_ms   INTEGER,
  balance_error   TEXT,
  answers_plainly INTEGER NOT NULL DEFAULT 0, -- 1: it has accepted a message with a response that was no HTML document
  html_responses  TEXT                        -- JSON: the latest series of responses that were HTML documents
) STRICT, WITHOUT ROWID;

-- Opt-outs that vendors have reported. The hash remains, so that a repeated entry does not undo a removal.
CREATE TABLE vendor_opt_out (
  digest     TEXT PRIMARY KEY,
  seen_at_ms INTEGER NOT NULL,
  pending    TEXT,                            -- the opt-out as JSON, until it is in `suppress`
  is_copied  INTEGER NOT NULL DEFAULT 0       -- 1: it has been added to `suppress`
) STRICT, WITHOUT ROWID;
CREATE INDEX vendor_opt_out_pending ON vendor_opt_out (is_copied) WHERE pending IS NOT NULL;
CREATE INDEX vendor_opt_out_seen ON vendor_opt_out (seen_at_ms);

-- Keyed hashes of the recipients of recent messages that are wiped, in case the vendor still reports an opt-out.
CREATE TABLE wiped_recipient (
  message_id TEXT NOT NULL,
  digest     TEXT NOT NULL,
  at_ms      INTEGER NOT NULL,                -- the message's last change of status
  PRIMARY KEY (message_id, digest)
) STRICT, WITHOUT ROWID;
CREATE INDEX wiped_recipient_age ON wiped_recipient (at_ms);

-- ==== 4. The event feed ==========================================================================================================
-- Results for applications, which read them through the API or a webhook. Triggers on `inbox` write them.

-- The event feed: a snapshot of a message at each change of its status or delivery, without recipient or text. The first row is not an
-- event: it marks how far retention has deleted. There are no constraints, so that a damaged message can still change its status.
CREATE TABLE event (
  seq         INTEGER PRIMARY KEY,
  token       INTEGER,                        -- random; tells apart events that get the same seq after a restore
  at_ms       INTEGER,
  is_delivery INTEGER,                        -- 0: the status changed; 1: the delivery changed
  message_id  TEXT,
  source      TEXT,
  dedup_key   TEXT,
  kind        TEXT,
  destination TEXT,
  status      TEXT,
  delivery    TEXT,
  reason_code TEXT,
  vendor_code TEXT,
  vendor_ref  TEXT,
  traceparent TEXT
);
INSERT INTO event (seq, token, at_ms) VALUES (0, 0, 0);

CREATE TRIGGER event_arrival AFTER INSERT ON inbox WHEN NEW.status <> 'PENDING'
BEGIN
  INSERT INTO event VALUES (NULL, random(), NEW.updated_at_ms, 0, NEW.message_id, NEW.source, NEW.dedup_key, NEW.kind, NEW.destination,
    NEW.status, NEW.delivery, substr(NEW.reason, 1, instr(NEW.reason || ':', ':') - 1), NEW.vendor_code, NEW.vendor_ref, NEW.traceparent);
END;
-- Every statement that records a result sets `change`. A claim does not, so it pays nothing for these triggers.
-- A message that is given to another agent is CANCELLED only in this inbox, and its new owner reports the result.
CREATE TRIGGER event_status AFTER UPDATE OF change ON inbox
WHEN NEW.status <> OLD.status AND NOT (OLD.status = 'SENDING' AND NEW.status = 'PENDING')
 AND NOT (NEW.status = 'CANCELLED' AND ifnull(NEW.reason, '') GLOB 'GIVEN_AWAY:*')
BEGIN
  INSERT INTO event VALUES (NULL, random(), NEW.updated_at_ms, 0, NEW.message_id, NEW.source, NEW.dedup_key, NEW.kind, NEW.destination,
    NEW.status, NEW.delivery, substr(NEW.reason, 1, instr(NEW.reason || ':', ':') - 1), NEW.vendor_code, NEW.vendor_ref, NEW.traceparent);
END;
CREATE TRIGGER event_delivery AFTER UPDATE OF change ON inbox WHEN NEW.delivery IS NOT NULL AND NEW.delivery IS NOT OLD.delivery
BEGIN
  INSERT INTO event
  SELECT NULL, random(), ifnull(at_ms, NEW.updated_at_ms), 1, NEW.message_id, NEW.source, NEW.dedup_key, NEW.kind, NEW.destination,
         NEW.status, NEW.delivery, substr(text, 1, instr(text || ':', ':') - 1), code, NEW.vendor_ref, NEW.traceparent
    FROM (SELECT max(id), at_ms, text, code FROM report WHERE message_id = NEW.message_id AND delivery = NEW.delivery);
END;

-- ==== 5. Actions, limits and requests ============================================================================================
-- `audit` is the history for people. The other three are the history from which the agent decides.

-- Audit log of operator actions and of messages settled by lookups. Whether a message may be sent does not depend on it.
CREATE TABLE audit (
  id     INTEGER PRIMARY KEY,
  at_ms  INTEGER NOT NULL,
  who    TEXT NOT NULL,
  did    TEXT NOT NULL,                       -- HOLD, RELEASE, CANCEL, SETTLE, PAUSE, ...
  target TEXT NOT NULL,                       -- message id, destination or source
  before TEXT,
  after  TEXT,
  note   TEXT
) STRICT;
CREATE INDEX audit_target ON audit (target);

-- What past actions mean for later ones. Never delete from it: that could let a cancelled or sent message go again.
CREATE TABLE fact (
  id      INTEGER PRIMARY KEY,
  at_ms   INTEGER NOT NULL,
  subject TEXT NOT NULL,                      -- message id, source or agent
  kind    TEXT NOT NULL,                      -- CANCELLED, COPIED, OVERRULED, ...: see src/store/inbox/history/facts.rs
  value   TEXT NOT NULL,
  UNIQUE (subject, kind, value)
) STRICT;
CREATE INDEX fact_to_call ON fact (kind) WHERE kind = 'TO_CALL';

-- Messages that count against [limits]. Times are by a clock that never jumps: see src/store/inbox/queue/limits/steady.rs.
CREATE TABLE admission (
  seq           INTEGER PRIMARY KEY,
  at_ms         INTEGER NOT NULL,
  recipient     INTEGER NOT NULL,             -- keyed hash of the normalised recipient
  content       INTEGER NOT NULL,             -- keyed hash of the recipient and the rendered payload
  due_ms        INTEGER NOT NULL,             -- when the message was meant to go
  message_id    TEXT                          -- NULL if it was counted before format version 11
) STRICT;
CREATE INDEX admission_recipient ON admission (recipient, due_ms);
CREATE INDEX admission_content ON admission (content, due_ms);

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

-- ==== 6. Lists and reminders =====================================================================================================
-- What the agent keeps about uploaded spreadsheets. The keys of their messages begin with `batch:`.

-- What a list's sheet says about each of its messages. A row is deleted when its message is wiped.
CREATE TABLE sheet_row (
  dedup_key TEXT PRIMARY KEY,
  number    INTEGER,                          -- as the spreadsheet numbers it; NULL if the latest update no longer had the row
  key_cell  TEXT,
  name      TEXT,
  due_ms    INTEGER NOT NULL,                 -- retention counts from here if the message never reaches this inbox
  appointment TEXT,                           -- the local time that the message reminds of, such as 2027-01-05T14:30:00; NULL if unknown
  former    TEXT,                             -- always NULL since format 23, which has the table mark
  starts_held INTEGER NOT NULL DEFAULT 0,     -- holds from its ingest. Bit 1: an earlier message was stopped. Bit 2: a lost server may have sent it
  name_digest INTEGER,                        -- a reminder's name and key cell under the batch's secret; NULL if unknown
  key_digest INTEGER,
  statuses  BLOB,                             -- short digests of the cells that may be its status
  remark    TEXT,                             -- JSON: why the row got no message. The key of such a row has a `!`
  text      TEXT                              -- the text of such a row, if a person may send it by hand
) STRICT, WITHOUT ROWID;
CREATE INDEX sheet_row_due ON sheet_row (due_ms);

-- The appointments that were reminded or stopped, as far as their messages no longer show it. Deleted some days after the appointment.
CREATE TABLE mark (
  dedup_key   TEXT NOT NULL,                  -- the reminder that left it or that it holds, or only the key's part for the number
  kind        TEXT NOT NULL,                  -- REMINDED, IN_DOUBT, HELD, CANCELLED, ERASED or WIPED
  time        INTEGER NOT NULL,               -- the appointment's local time, in seconds since 1970
  is_deadline INTEGER NOT NULL,               -- 1: the appointment is unknown, and `time` is the reminder's expires_at_ms
  name_digest INTEGER NOT NULL,               -- 0: unknown, wiped or erased
  key_digest  INTEGER NOT NULL,               -- 0: none
  PRIMARY KEY (dedup_key, kind, time, is_deadline, name_digest, key_digest)
) STRICT, WITHOUT ROWID;
CREATE INDEX mark_time ON mark (is_deadline, time);

-- ==== 7. The agent's state =======================================================================================================
-- Logins, destinations, sources, daily counts and problems, which `onceward status` and the page read, and the last commit.

-- Logins for the web page: single-use links from `onceward page`, and browser sessions.
CREATE TABLE page_login (
  digest   TEXT PRIMARY KEY,                  -- hash of the link code or session cookie; cannot be used to log in
  is_link  INTEGER NOT NULL,                  -- 1: unused link; 0: browser session
  who      TEXT NOT NULL,
  may_act  INTEGER NOT NULL,                  -- 0: read-only
  until_ms INTEGER NOT NULL,
  may_send_lists INTEGER NOT NULL DEFAULT 0,
  id       TEXT                               -- for `onceward logins`; NULL: the first 8 characters of `digest`
) STRICT, WITHOUT ROWID;

-- State of each destination, maintained by the dispatcher.
CREATE TABLE destination (
  name         TEXT PRIMARY KEY,
  paused_at_ms INTEGER,                       -- set by `onceward pause`; the row named ALL pauses every destination
  paused_note  TEXT,
  state        TEXT NOT NULL DEFAULT 'OPEN',  -- OPEN (sending), WAITING (rate limited by the vendor), CLOSED (not sending)
  reason       TEXT,
  since_ms     INTEGER,
  until_ms     INTEGER,                       -- time of the next attempt
  reports      TEXT                           -- error from fetching delivery reports
) STRICT, WITHOUT ROWID;

-- The outboxes that the agent serves, with the state reported by each relay.
CREATE TABLE source (
  name        TEXT PRIMARY KEY,
  path        TEXT NOT NULL,                  -- a relative path starts at the state directory
  added_at_ms INTEGER NOT NULL,
  state       TEXT NOT NULL DEFAULT 'OK',     -- or TROUBLE
  reason      TEXT,
  since_ms    INTEGER,
  follows     TEXT                            -- for a followed source: the application's file. `path` is then its mirror
) STRICT, WITHOUT ROWID;
INSERT INTO source (name, path, added_at_ms) VALUES ('outbox', 'outbox/outbox.db', 0);

-- Daily counts of finished messages by status. Settling an ERROR moves it from one count to another.
CREATE TABLE tally (
  day         TEXT NOT NULL,                  -- local date (2026-12-31); empty: running total, never decremented
  destination TEXT NOT NULL,
  status      TEXT NOT NULL,                  -- DELIVERED counts delivery reports; those messages also count as SENT
  count       INTEGER NOT NULL,
  PRIMARY KEY (day, destination, status)
) STRICT, WITHOUT ROWID;

-- The change sequence number at the start of each day. Retention uses it to find old messages.
CREATE TABLE day (
  day      TEXT PRIMARY KEY,                  -- local date
  began_ms INTEGER NOT NULL,
  change   INTEGER NOT NULL                   -- last change before this day
) STRICT, WITHOUT ROWID;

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

-- Sequence numbers of the dispatcher's last write transaction and of the last status change.
CREATE TABLE turn (number INTEGER NOT NULL, change INTEGER NOT NULL, checked INTEGER NOT NULL DEFAULT 0) STRICT;
INSERT INTO turn (number, change) VALUES (0, 0);
-- Release 0.1.0 ignores the format version and does not set `checked`, so this trigger refuses all of its commits.
CREATE TRIGGER turn_format BEFORE UPDATE OF number ON turn WHEN NEW.number <> OLD.number AND NEW.checked <> NEW.number
BEGIN
  SELECT RAISE(ABORT, 'the format version is 2 or later, and this program supports only version 1. Install the newer Onceward again');
END;

-- ==== 8. The opt-out index =======================================================================================================
-- The opt-outs that the agent checks before it sends, by normalised recipient. Read them through v_opt_out.

-- The agent's copy of `suppress` in outbox.db. Only a removal in `suppress_log` deletes a row.
CREATE TABLE opt_out (
  entry       INTEGER PRIMARY KEY,
  id          INTEGER NOT NULL,               -- id to at_ms: as in `suppress`
  recipient   TEXT NOT NULL,
  destination TEXT NOT NULL,
  channel     TEXT NOT NULL,
  class       TEXT NOT NULL,
  note        TEXT,
  at_ms       INTEGER NOT NULL,
  keys        TEXT NOT NULL,                  -- JSON array of normalised recipients, the most likely reading first
  shape       TEXT,                           -- groups rows whose validity depends on the settings; NULL if always valid
  UNIQUE (recipient, destination, channel, class)
);
CREATE INDEX opt_out_shape ON opt_out (shape) WHERE shape IS NOT NULL;
CREATE TABLE opt_out_key (key TEXT NOT NULL, entry INTEGER NOT NULL, PRIMARY KEY (key, entry)) WITHOUT ROWID;
-- The last entry of `suppress_log` that was applied. Empty while the two lists are being merged.
CREATE TABLE opt_out_cursor (seq INTEGER NOT NULL, token INTEGER NOT NULL);
INSERT INTO opt_out_cursor VALUES (0, 0);

-- The refusals that jobs of opt-outs have read. They block messages as opt-outs do, but only their own job ends them.
CREATE TABLE job_refusal (
  id          INTEGER PRIMARY KEY,
  job         TEXT NOT NULL,
  phone       TEXT NOT NULL,                  -- the most likely reading of the number, normalised
  key         TEXT NOT NULL,                  -- a reading that it blocks; an ambiguous number has a row for each
  destination TEXT NOT NULL,                  -- destination to class: as in `suppress`
  channel     TEXT NOT NULL,
  class       TEXT NOT NULL,
  at_ms       INTEGER NOT NULL,
  UNIQUE (key, job, phone, destination, channel, class)
) STRICT;
-- Each job that has read refusals. Like those, its row outlasts the one in `job`.
CREATE TABLE refusing_job (
  name           TEXT PRIMARY KEY,
  note           TEXT,
  unconfirmed    INTEGER,                     -- set while no run may end a refusal: how many the last one would have ended
  doubled_at_ms  INTEGER,                     -- the last run that more than doubled them
  awaited_scopes TEXT                         -- JSON: the scopes of forgotten refusals, whose messages wait for the next run
) STRICT;

-- ==== 9. Unused input and jobs ===================================================================================================
-- The facts behind the problems of producers: input that was not used, and jobs that have failed or are overdue.

-- Input that was refused or partly ignored: the latest 1,000 of the last seven days.
CREATE TABLE unused_input (
  id        INTEGER PRIMARY KEY,
  at_ms     INTEGER NOT NULL,
  source    TEXT NOT NULL,
  dedup_key TEXT,                             -- NULL if it had none, or can be an erased customer's
  origin    TEXT NOT NULL,                    -- API, enqueue, send, job NAME or source NAME
  field     TEXT NOT NULL,
  cause     TEXT NOT NULL,
  recipient_clue TEXT NOT NULL DEFAULT '',    -- for `erase`: a pattern with four characters of the recipient, or empty if it can be anybody
  UNIQUE (source, dedup_key)
) STRICT;

-- The watched jobs of `enqueue --job` and `send --job`. Read them through v_job.
CREATE TABLE job (
  name            TEXT PRIMARY KEY,
  command         TEXT NOT NULL,              -- enqueue, send, or suppress for a job of opt-outs
  overdue_ms      INTEGER NOT NULL,
  is_new          INTEGER NOT NULL,           -- 1: `enqueue` holds its messages
  failure         TEXT,                       -- why the last run failed
  since_ms        INTEGER NOT NULL,           -- the last success, or else the first run
  boot_id         TEXT NOT NULL,              -- the same moment by a clock that never jumps
  uptime_ms       INTEGER NOT NULL,
  agent           TEXT,                       -- the agent that has seen the last success; NULL: there was none
  last_new_ms     INTEGER,                    -- the last new message
  oldest_key_ms   INTEGER,                    -- since when the oldest key of the last success has been retained
  gap_from_ms     INTEGER,                    -- the last two successes that were more than overdue_ms apart
  gap_until_ms    INTEGER,
  cancelled_at_ms INTEGER,                    -- the last run that cancelled most of its list
  doubted         BLOB NOT NULL DEFAULT x'',  -- digests of the keys that were invalid while a period was missing
  reported        BLOB NOT NULL DEFAULT x'',  -- digests of the invalid lines of the last success
  started_boot_id TEXT NOT NULL DEFAULT '',   -- when the program of the latest run started
  started_uptime_ms INTEGER NOT NULL DEFAULT 0,
  has_printed     INTEGER NOT NULL DEFAULT 0, -- 1: some run had a line, or a row below its headings
  warnings        TEXT NOT NULL DEFAULT '{}', -- JSON: for each code, the last success that had this warning
  time_zone       TEXT,                       -- of the database session in which `onceward job` last selected messages
  has_strict_quoting INTEGER NOT NULL DEFAULT 0  -- read only by releases before 0.16.0
) STRICT;

-- ==== 10. Metadata ===============================================================================================================

-- src/store/inbox/meta_keys.rs lists the keys. They include schema (format version), agent (its id) and held (why it waits for `adopt`).
CREATE TABLE meta (key TEXT PRIMARY KEY, value TEXT NOT NULL) STRICT, WITHOUT ROWID;
INSERT INTO meta (key, value) VALUES ('schema', '27');

-- ==== 11. Views of the agent =====================================================================================================
-- The views named v_* are the stable SQL interface, described in docs/operators/sql.md. All views must work in a stock sqlite3 3.37.
-- Each computed number has a CAST, which gives it an affinity. It then also equals the text '1', as tools such as Datasette pass it.
-- SQLite keeps only the comments inside a statement, so each view explains itself there, for those who read `.schema`.

CREATE VIEW v_agent AS
  -- One row: whether the agent is running, and why sending is suspended.
  -- To inspect a branch, also read v_problem, v_queue and v_record. Their times are in UTC.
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
  -- What is wrong now? One row per problem, with what to do about it. v_attention lists the affected messages.
SELECT 'NOT_RUNNING' AS kind, '' AS subject, 'critical' AS severity, seen_at AS since, CAST(NULL AS INTEGER) AS count,
       iif(state = 'STOPPED', 'The agent is not running', 'The agent has crashed, hangs, or cannot write')
         || '. The other rows may be out of date' AS what,
       'Run `onceward status`' AS to_do
  FROM v_agent WHERE state <> 'RUNNING'
UNION ALL
SELECT kind, subject, severity, strftime('%Y-%m-%dT%H:%M:%SZ', since_ms / 1000, 'unixepoch'), count, what, to_do FROM problem;

-- ==== 12. Internal views =========================================================================================================
-- The other views are built on these. They can change in any release.

CREATE VIEW known_source AS
  -- Internal view. Lets a lookup by key alone use the index on (source, dedup_key).
WITH RECURSIVE known (name) AS (
  SELECT min(source) FROM inbox UNION ALL SELECT (SELECT min(source) FROM inbox WHERE source > name) FROM known WHERE name IS NOT NULL)
SELECT name FROM known WHERE name IS NOT NULL;

CREATE VIEW ended_message AS
  -- Internal view. The messages that `inbox_ended` finds by status and time.
SELECT * FROM inbox INDEXED BY inbox_ended WHERE status <> 'PENDING' AND status <> 'SENDING' AND status <> 'HELD' AND status <> 'PARKED';

CREATE VIEW wait_reason AS
  -- Internal view. The only definition of why a message waits: the agent runs this text too.
  -- The first reason that applies is the one that will last longest.
SELECT inbox.id, CASE
         WHEN status IN ('HELD', 'PARKED', 'ERROR') THEN 'OPERATOR'
         WHEN status = 'SENDING' THEN iif((SELECT suspension FROM v_agent) IN ('NOT_RUNNING', 'NEEDS_ADOPT'), 'SUSPENDED', 'RESPONSE')
         WHEN status <> 'PENDING' THEN NULL
         WHEN min(not_before_ms, due_ms) > (SELECT now_ms FROM v_agent) THEN 'SCHEDULED'
         WHEN (SELECT suspension FROM v_agent) IS NOT NULL THEN 'SUSPENDED'
         WHEN EXISTS (SELECT 1 FROM destination WHERE name IN ('ALL', inbox.destination) AND paused_at_ms IS NOT NULL) THEN 'PAUSED'
         WHEN behind & 1 THEN 'EARLIER_MESSAGE'
         WHEN behind OR EXISTS (SELECT 1 FROM meta WHERE key = 'drift ' || source) THEN 'SOURCE'
         WHEN due_ms > (SELECT now_ms FROM v_agent) AND (reason GLOB 'OUTBOX:*' OR reason GLOB 'JOB_WAIT:*') THEN 'SOURCE'
         WHEN due_ms > (SELECT now_ms FROM v_agent) AND (reason GLOB 'WINDOW:*' OR reason GLOB 'QUIET_HOURS:*') THEN 'SENDING_HOURS'
         WHEN EXISTS (SELECT 1 FROM destination WHERE name = inbox.destination AND state = 'CLOSED') THEN 'DESTINATION'
         WHEN EXISTS (SELECT 1 FROM destination WHERE name = inbox.destination AND state = 'WAITING') THEN 'THROTTLED'
         WHEN due_ms > (SELECT now_ms FROM v_agent) THEN iif(reason GLOB 'CLOCK:*', 'CLOCK', 'RETRY')
         ELSE 'TURN' END AS waits_for
  FROM inbox;

CREATE VIEW troubled_message AS
  -- Internal view. The only definition of the messages that are a problem: the agent runs this text too. One that has ended
  -- counts for seven days, unless `resend` has made a resent copy that was not cancelled or skipped.
  -- If that copy fails too, it counts instead. A customer to call counts for as long as the number is kept.
  -- The fact HANDLED ends the one problem that it names. An erased customer's message has none once it has ended.
  -- A message counts as undelivered at once if its fallback has no report, and the account could not pay for one.
SELECT id, 'UNKNOWN_OUTCOME' AS problem, updated_at_ms FROM inbox WHERE status = 'ERROR'
UNION ALL SELECT id, 'HELD', updated_at_ms FROM inbox WHERE status = 'HELD'
UNION ALL SELECT id, 'PARKED', updated_at_ms FROM inbox WHERE status = 'PARKED'
UNION ALL
SELECT inbox.id, 'TO_CALL', at_ms FROM fact CROSS JOIN inbox ON message_id = subject
 WHERE fact.kind = 'TO_CALL' AND fingerprint IS NULL
   AND NOT EXISTS (SELECT 1 FROM fact WHERE subject = inbox.message_id AND fact.kind = 'HANDLED' AND value = 'TO_CALL')
UNION ALL
SELECT id, 'FAR_AHEAD', updated_at_ms
  FROM (SELECT id, message_id, updated_at_ms, due_ms AS send_ms, max((SELECT now_ms FROM v_agent), updated_at_ms) AS today_ms
          FROM inbox INDEXED BY inbox_due
         WHERE status = 'PENDING' AND destination IN (SELECT name FROM destination) AND behind IN (0, 1, 2, 3, 4)
           AND urgency IN (0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19)  -- for the index
           AND due_ms > (SELECT now_ms FROM v_agent) + 315619200000) AS scheduled
 WHERE -- begin far_ahead
       send_ms > today_ms + 315619200000 AND send_ms < 253370678400000  -- in over ten years, and before the year 9999
       AND send_ms NOT BETWEEN 32472000000000 AND 32503766400000 AND CAST(send_ms AS text) NOT LIKE '999%'  -- 2999 and nines mean never
       -- end
   AND NOT EXISTS (SELECT 1 FROM problem AS other WHERE other.kind = 'CLOCK_UNTRUSTED')
   AND NOT EXISTS (SELECT 1 FROM fact WHERE subject = scheduled.message_id AND fact.kind = 'HANDLED' AND value = 'FAR_AHEAD')
UNION ALL
SELECT id, problem, updated_at_ms
  FROM (WITH lost_fallback AS (SELECT message_id FROM report AS unpaid WHERE fallback_open AND
          -- begin unpaid
          account_trouble AND code IN ('9070', '9071', '2230') AND NOT final_failure
          AND NOT EXISTS (SELECT 1 FROM report AS other WHERE other.message_id = unpaid.message_id AND other.delivery IS NULL
                             AND (other.id > unpaid.id OR coalesce(other.text, '') NOT GLOB 'REPORT:*'))  -- may be about the fallback
          -- end
        )
        SELECT id, message_id, source, dedup_key, 'REJECTED' AS problem, updated_at_ms FROM ended_message
         WHERE status = 'FAILED' AND coalesce(reason, '') NOT GLOB 'SETTLE:*'  -- an operator has already dealt with those
        UNION ALL SELECT id, message_id, source, dedup_key, 'EXPIRED', updated_at_ms FROM ended_message WHERE status = 'EXPIRED'
        UNION ALL SELECT id, message_id, source, dedup_key, 'UNDELIVERED', updated_at_ms FROM inbox INDEXED BY inbox_undelivered
                   WHERE delivery = 'UNDELIVERED' AND status = 'SENT'
        UNION ALL SELECT id, message_id, source, dedup_key, 'UNDELIVERED', updated_at_ms FROM inbox
                   WHERE message_id IN lost_fallback AND delivery IS NULL AND +status = 'SENT'
        UNION ALL SELECT id, message_id, source, dedup_key, 'NO_RESULT', updated_at_ms FROM inbox
                   WHERE reason GLOB 'NO_RESULT:*' AND message_id NOT IN lost_fallback
                     AND destination IN (SELECT name FROM destination)) AS ended  -- for the index
 WHERE updated_at_ms > (SELECT (now_ms / 86400000 - 7) * 86400000 FROM v_agent)
   AND NOT EXISTS (SELECT 1 FROM fact WHERE subject = ended.message_id AND fact.kind = 'HANDLED' AND value = problem)
   AND NOT EXISTS (SELECT 1 FROM audit WHERE target = ended.message_id AND did = 'ERASE')
   AND NOT EXISTS (SELECT 1 FROM inbox AS copy WHERE copy.source = ended.source AND copy.parent = ended.dedup_key AND copy.role = 'COPY'
                      AND copy.dedup_key > ended.dedup_key || '#' AND copy.dedup_key < ended.dedup_key || '$'  -- for the index
                      AND copy.status NOT IN ('CANCELLED', 'SKIPPED'));

CREATE VIEW replacement AS
  -- Internal view. The messages that did not arrive, each with the version of its key that goes instead: one that was released
  -- with --replace, or a later one for the same number. Any other may be for another customer, because a key can be reused by mistake.
  -- The reason counts too, because a restore can lose the fact. An operator's note can begin with the same words, so it must name a
  -- version of the same key, or a generated id that the inbox lacks. `origin` is the message itself, or the one that it is a resent copy of.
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
             AND (newer.phone = inbox.phone
                  OR inbox.reason GLOB 'CANCEL: replaced by *' AND coalesce(
                       (SELECT named.source = origin.source AND instr(named.dedup_key || '#', newer.parent || '#') = 1
                          FROM inbox AS named WHERE named.message_id = substr(inbox.reason, 21)),
                       inbox.reason GLOB 'CANCEL: replaced by ow-*' AND inbox.reason NOT GLOB 'CANCEL: replaced by * *')
                  OR EXISTS (SELECT 1 FROM fact AS ended CROSS JOIN fact AS released  -- in one turn, as before format 26
                              WHERE ended.subject = inbox.message_id AND ended.kind IN ('HANDLED', 'CANCELLED')
                                AND released.subject = newer.message_id AND released.kind = 'RELEASED' AND released.at_ms = ended.at_ms))
           ORDER BY newer.delivery IS 'DELIVERED' DESC, newer.id DESC),
         (SELECT named.message_id FROM inbox AS named
           WHERE inbox.reason GLOB 'CANCEL: replaced by *' AND named.message_id = substr(inbox.reason, 21) AND named.source = inbox.source
             AND instr(named.dedup_key || '#', substr(inbox.dedup_key, 1, instr(inbox.dedup_key || '#', '#') - 1) || '#') = 1  -- the same key
             AND named.status NOT IN ('CANCELLED', 'SKIPPED'))) AS replaced_by
  FROM inbox
 WHERE delivery IS NOT 'DELIVERED' AND NOT EXISTS (SELECT 1 FROM doubt WHERE message = inbox.id)
   AND (status IN ('CANCELLED', 'SKIPPED', 'FAILED', 'EXPIRED') OR delivery = 'UNDELIVERED');

-- ==== 13. Views of messages ======================================================================================================
-- Times are in UTC, and days in the configured time zone.

CREATE VIEW v_record AS
  -- Was this customer told? One row per message, with its state and what it waits for. Times are in UTC.
  -- phone is in international form: search for '+821012345678'. recipient is the number as the application wrote it.
  -- text is what the customer reads, or else the template's name. It is NULL for a kind with hide_text.
  -- All three become NULL after [retention] bodies (30 days by default), or after `onceward erase`. Search by dedup_key then.
  -- Input that was refused, as for a mistyped number, has no row here. The table unused_input has its key and cause.
  -- SENT means only that the vendor has accepted the message. It has arrived if delivery = 'DELIVERED'.
  -- With ERROR or in_doubt = 1, the customer may have it. With resent = 1, a resent copy has its own result, in a newer row.
  -- replaced_by is the message_id of the correction that went instead.
  -- A message that was handed back to a shared outbox belongs to another agent, so its tombstone is in no view.
SELECT id, message_id, source, dedup_key, kind, destination, phone, status, delivery,
       CAST(EXISTS (SELECT 1 FROM doubt WHERE message = inbox.id) AS INTEGER) AS in_doubt,
       CAST(EXISTS (SELECT 1 FROM inbox AS copy WHERE copy.source = inbox.source AND copy.parent = inbox.dedup_key AND copy.role = 'COPY'
                       AND copy.dedup_key > inbox.dedup_key || '#' AND copy.dedup_key < inbox.dedup_key || '$'
                       AND copy.status NOT IN ('CANCELLED', 'SKIPPED')) AS INTEGER) AS resent,
       (SELECT waits_for FROM wait_reason WHERE wait_reason.id = inbox.id) AS waits_for,
       iif(delivery = 'UNDELIVERED' AND status = 'SENT' AND coalesce(reason, '') NOT GLOB 'UNDELIVERED:*',
           (SELECT text FROM report WHERE report.message_id = inbox.message_id AND report.delivery = 'UNDELIVERED' ORDER BY report.id DESC),
           reason) AS reason,
       attempts, vendor_ref, strftime('%Y-%m-%dT%H:%M:%SZ', created_at_ms / 1000, 'unixepoch') AS created_at,
       iif(status = 'PENDING', strftime('%Y-%m-%dT%H:%M:%SZ', due_ms / 1000, 'unixepoch'), NULL) AS due_at,
       strftime('%Y-%m-%dT%H:%M:%SZ', updated_at_ms / 1000, 'unixepoch') AS changed_at,
       (SELECT iif(updated_at_ms < ends_ms, day, NULL) FROM calendar
         WHERE starts_ms <= updated_at_ms ORDER BY starts_ms DESC LIMIT 1) AS day,
       (SELECT replaced_by FROM replacement WHERE replacement.id = inbox.id) AS replaced_by,
       (SELECT coalesce(
                 -- The customer gets the fallback from a vendor without Kakao, and after a failure there.
                 iif(message_type IN ('SMS', 'LMS'), json_extract(body, '$.text'), NULL),
                 (SELECT coalesce(json_extract(body, '$.text'), json_extract(body, '$.recontent.sms.message'),
                                  json_extract(body, '$.recontent.lms.message'))
                    FROM report WHERE report.message_id = inbox.message_id AND failed_channel NOT IN ('', 'sms', 'all')),
                 json_extract(body, '$.alimtalk.text'), json_extract(body, '$.brand.text'), json_extract(body, '$.text'),
                 (SELECT json_extract(part.value, '$.message') FROM json_each(body, '$.content') AS part
                   WHERE part.key = json_extract(body, '$.type') AND part.type = 'object'),
                 json_extract(body, '$.template'), json_extract(body, '$.alimtalk.template'))
          FROM (SELECT coalesce(rendered_payload, payload) AS body)
         WHERE fingerprint IS NULL AND json_valid(body) AND NOT EXISTS (
                 SELECT 1 FROM json_each(coalesce((SELECT value FROM meta WHERE key = 'hidden kinds'), '["*"]')) AS pattern
                  WHERE inbox.kind GLOB pattern.value)) AS text,
       nullif(recipient, '') AS recipient
  FROM inbox WHERE source IN known_source AND role IS NOT 'TOMBSTONE';

CREATE VIEW v_queue AS
  -- What is waiting, and why? The messages that wait, are in flight, or are in ERROR. See waits_for, reason and created_at.
  -- waits_for = 'OPERATOR' means that a person must decide, and `onceward show ID` says how. For 'SUSPENDED', see v_problem.
  -- A message that the agent has not ingested yet is in no view. It is only in its outbox, or in the application's onceward_log.
SELECT * FROM v_record
 WHERE id IN (SELECT id FROM inbox WHERE status = 'PENDING' UNION ALL SELECT id FROM inbox WHERE status = 'SENDING'
              UNION ALL SELECT id FROM inbox WHERE status = 'HELD' UNION ALL SELECT id FROM inbox WHERE status = 'PARKED'
              UNION ALL SELECT id FROM inbox WHERE status = 'ERROR');

CREATE VIEW v_attention AS
  -- Which messages need a person? One row per problem of a message.
SELECT problem, v_record.* FROM troubled_message CROSS JOIN v_record USING (id);

CREATE VIEW v_result AS
  -- The messages that have ended or are in ERROR, with their day in the configured time zone. See v_record for the columns.
SELECT calendar.day, strftime('%Y-%m-%dT%H:%M:%SZ', updated_at_ms / 1000, 'unixepoch') AS ended_at,
       message_id, source, dedup_key, kind, destination, phone, status, delivery,
       (SELECT in_doubt FROM v_record WHERE v_record.id = inbox.id) AS in_doubt,
       (SELECT resent FROM v_record WHERE v_record.id = inbox.id) AS resent,
       (SELECT reason FROM v_record WHERE v_record.id = inbox.id) AS reason,
       (SELECT replaced_by FROM replacement WHERE replacement.id = inbox.id) AS replaced_by
  FROM calendar CROSS JOIN ended_message AS inbox ON updated_at_ms >= starts_ms AND updated_at_ms < ends_ms
 WHERE status IN ('SENT', 'FAILED', 'ERROR', 'SKIPPED', 'EXPIRED', 'CANCELLED')
   AND role IS NOT 'TOMBSTONE';

CREATE VIEW v_history AS
  -- One row per step of a message. Order them by `position`.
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

CREATE VIEW v_day AS
  -- One row per day in the configured time zone. `delivered` and `undelivered` are parts of `sent`.
  -- Counts the rows of v_result. `tally` would not follow a change of time zone, or count messages that a restore has recovered.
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

-- ==== 14. Views of features ======================================================================================================

CREATE VIEW v_job AS
  -- One row per job, with its state.
SELECT name, command,
       CASE WHEN failure IS NOT NULL THEN 'FAILED'
            WHEN EXISTS (SELECT 1 FROM problem WHERE kind = 'JOB_OVERDUE' AND subject = name AND since_ms = job.since_ms + overdue_ms) THEN 'OVERDUE'
            WHEN is_new AND command = 'enqueue' THEN 'NEW'
            ELSE 'OK' END AS state,
       iif(agent IS NULL, NULL, strftime('%Y-%m-%dT%H:%M:%SZ', since_ms / 1000, 'unixepoch')) AS last_success,
       strftime('%Y-%m-%dT%H:%M:%SZ', last_new_ms / 1000, 'unixepoch') AS last_new_message,
       strftime('%Y-%m-%dT%H:%M:%SZ', gap_from_ms / 1000, 'unixepoch') AS gap_from,
       strftime('%Y-%m-%dT%H:%M:%SZ', gap_until_ms / 1000, 'unixepoch') AS gap_until,
       failure
  FROM job;

CREATE VIEW v_opt_out AS
  -- One row per opted-out number and scope. `phone` is in international form, such as '+821012345678'. A NULL scope means all.
  -- `job` is set for the refusal of a job.
SELECT key AS phone, recipient, nullif(destination, '') AS destination, nullif(channel, '') AS channel, nullif(class, '') AS class, note,
       strftime('%Y-%m-%dT%H:%M:%SZ', at_ms / 1000, 'unixepoch') AS since, CAST(NULL AS TEXT) AS job
  FROM opt_out_key CROSS JOIN opt_out USING (entry)
UNION ALL
SELECT key, phone, nullif(destination, ''), nullif(channel, ''), nullif(class, ''), (SELECT note FROM refusing_job WHERE name = job),
       strftime('%Y-%m-%dT%H:%M:%SZ', at_ms / 1000, 'unixepoch'), job
  FROM job_refusal;

CREATE VIEW v_batch AS
  -- The messages of each list, counted by status and delivery.
  -- A row of the list counts once: as its delivered version, or else as its latest resent copy that has not ended unsent.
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

-- ==== 15. Older views ============================================================================================================
-- The views of release 0.1.0, with masked recipients, and times in the zone of the process that reads them.

CREATE VIEW v_message AS
  -- Older view: use v_record. This one masks the recipient, so a search for a number finds nothing.
SELECT id, message_id, source, dedup_key, kind, destination,
       CASE WHEN length(recipient) > 8 THEN substr(recipient, 1, 3) || '****' || substr(recipient, -2) ELSE '****' END AS recipient,
       status, delivery, attempts, reason,
       datetime(created_at_ms / 1000, 'unixepoch', 'localtime') AS created,
       datetime(updated_at_ms / 1000, 'unixepoch', 'localtime') AS since,
       CAST(EXISTS (SELECT 1 FROM doubt WHERE message = inbox.id) AS INTEGER) AS in_doubt
  FROM inbox;

CREATE VIEW v_waiting AS
  -- Older view: use v_queue. This one omits the messages that are HELD, PARKED or in ERROR.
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

CREATE VIEW v_trouble AS
  -- Older view: use v_problem and v_attention. This one omits many kinds of problem, such as a stopped agent or a failed job.
  -- Failed, skipped, expired and undelivered messages are listed for seven days.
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
SELECT 'message', message_id, iif(status = 'SENT', 'UNDELIVERED', status), since, (SELECT reason FROM v_record WHERE v_record.id = v_message.id),
       CASE status WHEN 'ERROR' THEN 'Ask the vendor, then: onceward settle ' || message_id || ' --sent, --failed or --not-sent'
                   WHEN 'HELD' THEN CASE WHEN in_doubt THEN 'It may have been sent. Ask the vendor, then: ' ELSE '' END
                                    || 'onceward release ' || message_id || ', or cancel'
                   WHEN 'PARKED' THEN CASE WHEN in_doubt THEN 'It may have been sent. Ask the vendor, then: ' ELSE '' END
                                    || 'onceward show ' || message_id
                   WHEN 'SENT' THEN 'It was sent and did not arrive: onceward show ' || message_id
                   ELSE 'It was not sent' END
  FROM v_message
 WHERE id IN (SELECT id FROM troubled_message WHERE problem NOT IN ('TO_CALL', 'NO_RESULT', 'FAR_AHEAD')
              UNION ALL SELECT id FROM ended_message
                         WHERE status IN ('SKIPPED', 'FAILED') AND (status = 'SKIPPED' OR reason GLOB 'SETTLE:*')
                           AND updated_at_ms > (SELECT (now_ms / 86400000 - 7) * 86400000 FROM v_agent));

CREATE VIEW v_today AS
  -- Older view: use v_day. This one counts the latest day that has finished messages, which may not be today.
SELECT day, destination, status, count FROM tally
 WHERE day = (SELECT max(day) FROM tally WHERE day <= date('now', '+1 day')) AND day > '' AND count > 0 AND status <> 'DELIVERED';

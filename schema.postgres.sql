-- Shared outbox for PostgreSQL 13 or later. Run this script once in the application's database, as the role that the agents use.
-- See docs/administrators/postgresql.md.
--
-- To send a message, insert a row in the transaction that records the event:
--   INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload) VALUES (...);

CREATE SCHEMA onceward;

-- Current Unix time in milliseconds.
CREATE FUNCTION onceward.now_ms() RETURNS bigint LANGUAGE sql VOLATILE AS
$$ SELECT (extract(epoch FROM clock_timestamp()) * 1000)::bigint $$;

CREATE TABLE onceward.outbox (
  id            bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  -- Identifies the event, for deduplication. The "C" collation keeps the index valid when an OS upgrade changes locale sort
  -- orders.
  dedup_key     text COLLATE "C" NOT NULL UNIQUE,
  kind          text NOT NULL,                         -- event type, such as ORDER_READY; used for routing
  recipient     text NOT NULL,                         -- phone number, or another address that the destination accepts
  payload       text NOT NULL,                         -- message content as JSON
  -- Optional columns.
  class         text NOT NULL DEFAULT 'TRANSACTIONAL', -- or ADVERTISING, which is limited to the sending window
  destination   text NOT NULL DEFAULT '',              -- empty: selected by the routes in the settings
  ordering_key  text,                                  -- messages with the same key are sent one at a time, in order
  priority      integer NOT NULL DEFAULT 5,            -- 0 (highest) to 9 (lowest)
  not_before_ms bigint,                                -- earliest send time; NULL: immediately
  expires_at_ms bigint,                                -- deadline, after which an unsent message is EXPIRED
  traceparent   text,                                  -- W3C trace context
  created_at_ms bigint DEFAULT onceward.now_ms(),
  -- Columns written by the agents. The application may withdraw a message by deleting its row while it is PENDING.
  status        text NOT NULL DEFAULT 'PENDING',       -- PUBLISHING (claimed, not sent yet), PUBLISHED, then SENT, FAILED, ERROR, ...
  message_id    text NOT NULL DEFAULT 'ow-' || lpad(to_hex(onceward.now_ms()), 11, '0') || left(md5(gen_random_uuid()::text), 16),
  reason        text,                                  -- explanation of the status
  updated_at_ms bigint,                                -- time of the last status change
  claimed_by    text,                                  -- id of the agent that claimed the message
  claimed_at_ms bigint,
  is_aside      boolean NOT NULL DEFAULT false         -- blocked by its ordering_key and excluded from the claim scan
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 1000);

CREATE INDEX outbox_id ON onceward.outbox (message_id);
CREATE INDEX outbox_new ON onceward.outbox (kind, destination, class, priority, coalesce(not_before_ms, 0), id)
  WHERE status = 'PENDING' AND NOT is_aside;
CREATE INDEX outbox_aside ON onceward.outbox (ordering_key) WHERE is_aside;
CREATE INDEX outbox_expires ON onceward.outbox (expires_at_ms) WHERE status = 'PENDING' AND expires_at_ms IS NOT NULL;
CREATE INDEX outbox_claimed ON onceward.outbox (claimed_by, id) WHERE status IN ('PUBLISHING', 'PUBLISHED', 'ERROR');
CREATE INDEX outbox_line ON onceward.outbox (ordering_key, (status = 'PENDING' OR reason IS NOT NULL), id)
  WHERE ordering_key IS NOT NULL AND status IN ('PENDING', 'PUBLISHING', 'PUBLISHED');
CREATE INDEX outbox_to ON onceward.outbox (right(recipient, 4)) WHERE recipient <> ''; -- search by recipient

-- The distinct groups of pending messages, found with one index lookup each. Claiming by group prevents a large backlog of
-- scheduled or paused messages from delaying other groups.
CREATE VIEW onceward.waiting AS
WITH RECURSIVE known AS (
  (SELECT kind, destination, class, priority FROM onceward.outbox WHERE status = 'PENDING' AND NOT is_aside
    ORDER BY kind, destination, class, priority LIMIT 1)
  UNION ALL
  SELECT next.* FROM known CROSS JOIN LATERAL (
    SELECT kind, destination, class, priority FROM onceward.outbox AS row WHERE status = 'PENDING' AND NOT is_aside
       AND (row.kind, row.destination, row.class, row.priority) > (known.kind, known.destination, known.class, known.priority)
     ORDER BY kind, destination, class, priority LIMIT 1) AS next)
SELECT * FROM known;

-- Append-only log of opt-outs, which every agent applies in order. An empty destination, channel or class matches all. To remove
-- an opt-out, insert the same values with opt_in = true. Deleting a row has no effect.
CREATE TABLE onceward.suppress (
  id          bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  recipient   text NOT NULL CHECK (length(recipient) BETWEEN 1 AND 200), -- phone number in any format
  destination text NOT NULL DEFAULT '',
  channel     text NOT NULL DEFAULT '',                -- payload type; sms includes lms and mms
  class       text NOT NULL DEFAULT '' CHECK (class IN ('', 'TRANSACTIONAL', 'ADVERTISING')),
  opt_in      boolean NOT NULL DEFAULT false,
  note        text,
  at_ms       bigint NOT NULL DEFAULT onceward.now_ms()
);
-- Assigns ids in commit order, so that an agent reading by id misses no row.
CREATE FUNCTION onceward.suppress_insert() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM pg_advisory_xact_lock('onceward.suppress'::regclass::oid::bigint);
  NEW.id := nextval('onceward.suppress_id_seq');
  RETURN NEW;
END $$;
CREATE TRIGGER suppress_insert BEFORE INSERT ON onceward.suppress FOR EACH ROW EXECUTE FUNCTION onceward.suppress_insert();

-- Deduplication keys, kept after their outbox rows are deleted. They are stored here because each agent knows only its own
-- messages.
CREATE TABLE onceward.outbox_key (
  dedup_key  text COLLATE "C" PRIMARY KEY,
  content    text,                                     -- content hash, set when the outbox row is deleted
  deleted_ms bigint,
  latest     text,                                     -- content hash of the key's latest row, unless that is its first
  latest_ms  bigint                                    -- send time of its latest row or reschedule, unless that is its first row
);
CREATE INDEX outbox_key_deleted ON onceward.outbox_key (deleted_ms) WHERE deleted_ms IS NOT NULL;

-- The agents that share this outbox.
CREATE TABLE onceward.agent (
  id       text PRIMARY KEY,                           -- host name, state directory and a random suffix
  version  text NOT NULL,
  seen_at  timestamptz,                                -- last heartbeat; NULL after `onceward source reassign`
  told     bigint NOT NULL,                            -- cursor of the last status change that the agent wrote back
  beats    bigint NOT NULL DEFAULT 0,                  -- heartbeat counter
  compared text,                                       -- id of the server that the agent last reconciled with
  run      text                                        -- id of the agent run that reconciled; distinguishes clones of an agent
);

-- The last known identity of this database server. It changes after a failover, restore or copy, any of which can lose the record
-- of sent messages. Claims then stop until every agent has reconciled. Each claim locks this row.
CREATE TABLE onceward.server (id text NOT NULL, since timestamptz NOT NULL, line text NOT NULL DEFAULT '');
ALTER TABLE onceward.server REPLICA IDENTITY FULL; -- without it, a publication FOR ALL TABLES would make its updates fail
CREATE FUNCTION onceward.server_id() RETURNS text LANGUAGE sql VOLATILE AS
$$ SELECT system_identifier || '/' || left(pg_walfile_name(pg_current_wal_lsn()), 8) || '/' || 'onceward.outbox'::regclass::oid
            || '/' || oid
     FROM pg_control_system(), pg_database WHERE datname = current_database() $$;
-- A new schema has lost nothing, so only 3 of the 30 seconds below remain. Any other identity restarts the whole wait, and so does an
-- agent that remembers an earlier database.
INSERT INTO onceward.server VALUES (onceward.server_id(), clock_timestamp() - interval '27 s');

-- True when every registered agent has reconciled with this server, and agents whose registration was lost have had time to
-- reconnect.
CREATE FUNCTION onceward.all_known() RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE this_server text := onceward.server_id();
BEGIN
  RETURN EXISTS (SELECT FROM onceward.server WHERE id = this_server AND since < clock_timestamp() - interval '30 s')
     AND NOT EXISTS (SELECT FROM onceward.agent WHERE seen_at IS NOT NULL AND compared IS DISTINCT FROM this_server);
END $$;

-- Records a heartbeat and returns the outbox state. Each agent polls this at least four times per second, so it is a function,
-- whose plans are cached per connection.
CREATE FUNCTION onceward.look(me text, my_run text, last_beat bigint, OUT this_server text, OUT is_new boolean, OUT now_ms bigint,
                              OUT is_remote boolean, OUT beat bigint, OUT told bigint, OUT is_known boolean, OUT rows_waiting bigint,
                              OUT agents_alive bigint, OUT all_agents text[], OUT must_compare text, OUT missing text, OUT last_opt_out bigint)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '5s'
  -- The cached plan may be made for a nearly empty table, but must scale to millions of rows.
  SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off AS $$
BEGIN
  this_server := onceward.server_id();
  now_ms := onceward.now_ms();
  is_remote := inet_client_addr() IS DISTINCT FROM inet_server_addr();
  -- A lower heartbeat count means that a disk snapshot was restored: the server has the same identity, but has lost commits.
  IF last_beat > (SELECT a.beats FROM onceward.agent AS a WHERE a.id = me) THEN
    UPDATE onceward.server SET id = '';
    UPDATE onceward.agent SET compared = NULL, beats = greatest(beats, last_beat) WHERE seen_at IS NOT NULL;
  END IF;
  -- Blocks while an operator is reassigning this agent's messages.
  UPDATE onceward.agent AS a SET seen_at = clock_timestamp(), beats = a.beats + 1
   WHERE a.id = me AND a.seen_at < clock_timestamp() - interval '5 s' AND a.run = my_run AND a.compared = this_server;
  SELECT a.beats, a.told, a.seen_at IS NOT NULL AND a.run = my_run AND a.compared = this_server INTO beat, told, is_known
    FROM onceward.agent AS a WHERE a.id = me;
  rows_waiting := (SELECT count(*) FROM (SELECT FROM onceward.waiting AS kind CROSS JOIN LATERAL (
                     SELECT FROM onceward.outbox AS o
                      WHERE o.status = 'PENDING' AND NOT o.is_aside AND (o.kind, o.destination, o.class, o.priority) = (kind.kind, kind.destination, kind.class, kind.priority)
                        AND coalesce(o.not_before_ms, 0) <= now_ms
                      ORDER BY coalesce(o.not_before_ms, 0), o.id LIMIT 1) AS due LIMIT 1) AS new)
                  + (SELECT count(*) FROM (SELECT FROM onceward.outbox AS o WHERE o.is_aside LIMIT 1) AS aside)
                  + (SELECT count(*) FROM onceward.outbox AS o WHERE o.status = 'PUBLISHING' AND o.claimed_by = me);
  SELECT count(*) FILTER (WHERE a.seen_at > clock_timestamp() - interval '25 s'), array_agg(a.id),
         min(a.id) FILTER (WHERE a.compared IS DISTINCT FROM this_server) INTO agents_alive, all_agents, must_compare
    FROM onceward.agent AS a WHERE a.seen_at IS NOT NULL;
  is_new := (SELECT s.since > clock_timestamp() - interval '30 s' FROM onceward.server AS s);
  last_opt_out := (SELECT max(s.id) FROM onceward.suppress AS s);
  missing := (SELECT split_part(a.id, ':', 1) FROM onceward.agent AS a WHERE a.seen_at < clock_timestamp() - interval '1 min'
     AND EXISTS (SELECT FROM onceward.outbox AS o WHERE o.claimed_by = a.id AND o.status IN ('PUBLISHING', 'PUBLISHED')) LIMIT 1);
END $$;

-- The row at the head of an ordering group. Only that row is claimed, so one agent at a time sends from the group. Held rows have
-- a reason and block only later rows.
CREATE FUNCTION onceward.first_of(line text) RETURNS bigint LANGUAGE sql STABLE AS
$$ SELECT id FROM onceward.outbox WHERE ordering_key = line AND status IN ('PENDING', 'PUBLISHING', 'PUBLISHED')
    ORDER BY (status = 'PENDING' OR reason IS NOT NULL), id LIMIT 1 $$;

-- The destination of a row: its destination column, or else the first route that matches its kind.
CREATE FUNCTION onceward.goes_to(destination text, kind text, route_kinds text[], route_destinations text[]) RETURNS text
LANGUAGE sql IMMUTABLE AS
$$ SELECT coalesce(nullif(destination, ''), (
     SELECT route.destination FROM unnest(route_kinds, route_destinations) WITH ORDINALITY AS route (pattern, destination, place)
      WHERE kind LIKE pattern ORDER BY place LIMIT 1), '') $$;

-- claim() sets is_aside on large numbers of blocked rows to avoid rescanning them. This function clears the flag on the head of
-- each ordering group, for up to 1,000 groups per call. onceward.server.line is its cursor.
CREATE FUNCTION onceward.bring_back() RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  last text := (SELECT line FROM onceward.server);
  next text := last;
BEGIN
  FOR nth IN 1..1000 LOOP
    next := (SELECT o.ordering_key FROM onceward.outbox AS o WHERE o.is_aside AND o.ordering_key > next
              ORDER BY o.ordering_key LIMIT 1);
    EXIT WHEN next IS NULL;
    UPDATE onceward.outbox SET is_aside = false
     WHERE id = (SELECT o.id FROM onceward.outbox AS o WHERE o.id = onceward.first_of(next) AND o.is_aside FOR UPDATE SKIP LOCKED);
  END LOOP;
  IF last <> coalesce(next, '') THEN UPDATE onceward.server SET line = coalesce(next, ''); END IF;
END $$;

-- Returns the rows that an agent has claimed but not marked PUBLISHED. If there are none, first claims new rows for it.
CREATE FUNCTION onceward.claim(me text, most bigint, advertising boolean, route_kinds text[], route_destinations text[], busy text[])
RETURNS SETOF onceward.outbox LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = 0
  SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off AS $$
DECLARE
  now_ms bigint := onceward.now_ms();
  kind record;
  new record;
  enough bigint;
  chosen bigint[] := '{}';
  blocked bigint[] := '{}';
BEGIN
  -- Serialize claims, so that each one sees the rows and ordering keys that other agents have claimed.
  PERFORM FROM onceward.server FOR UPDATE;
  -- An agent must ingest its earlier claims before it can claim more.
  IF onceward.all_known() AND NOT EXISTS (SELECT FROM onceward.outbox AS o WHERE o.claimed_by = me AND o.status = 'PUBLISHING') THEN
    PERFORM onceward.bring_back();
    FOR kind IN
      SELECT * FROM onceward.waiting AS w
       WHERE (advertising OR w.class <> 'ADVERTISING')
         AND onceward.goes_to(w.destination, w.kind, route_kinds, route_destinations) <> ALL (busy)
    LOOP
      enough := cardinality(chosen) + most;
      FOR new IN
        SELECT o.id, o.ordering_key IS NULL OR o.id = onceward.first_of(o.ordering_key) AS is_first FROM onceward.outbox AS o
         WHERE o.status = 'PENDING' AND NOT o.is_aside
           AND (o.kind, o.destination, o.class, o.priority) = (kind.kind, kind.destination, kind.class, kind.priority)
           AND coalesce(o.not_before_ms, 0) <= now_ms
         ORDER BY coalesce(o.not_before_ms, 0), o.id FOR UPDATE SKIP LOCKED -- the application may be deleting the row
      LOOP
        IF NOT new.is_first THEN
          blocked := blocked || new.id;
          EXIT WHEN cardinality(blocked) >= 5000;
          CONTINUE;
        END IF;
        chosen := chosen || new.id;
        EXIT WHEN cardinality(chosen) = enough;
      END LOOP;
    END LOOP;
    IF cardinality(blocked) > 100 THEN
      UPDATE onceward.outbox SET is_aside = true WHERE id IN (
        SELECT o.id FROM onceward.outbox AS o WHERE o.id = ANY (blocked) AND o.status = 'PENDING' FOR UPDATE SKIP LOCKED);
    END IF;
    -- Claim expired messages even if their destination is busy. The margin allows for five minutes of clock skew.
    chosen := chosen || ARRAY(SELECT o.id FROM onceward.outbox AS o WHERE o.status = 'PENDING' AND o.expires_at_ms <= now_ms - 300000
                               ORDER BY o.expires_at_ms LIMIT most FOR UPDATE SKIP LOCKED);
    UPDATE onceward.outbox AS o SET status = 'PUBLISHING', claimed_by = me, claimed_at_ms = now_ms, is_aside = false
     WHERE o.id = ANY (ARRAY(SELECT c.id FROM onceward.outbox AS c WHERE c.id = ANY (chosen)
                              ORDER BY c.priority, c.class DESC, c.id LIMIT most));
  END IF;
  RETURN QUERY SELECT * FROM onceward.outbox AS o WHERE o.claimed_by = me AND o.status = 'PUBLISHING' ORDER BY o.id LIMIT 500;
END $$;

-- True if this row was reassigned and another agent may already have sent it.
CREATE FUNCTION onceward.is_doubtful(onceward.outbox) RETURNS boolean LANGUAGE sql STABLE AS
$$ SELECT $1.status = 'PUBLISHING' AND coalesce($1.reason ~ '^(REASSIGNED|MAY_BE_SENT):', false) $$;

-- Content hash that ignores JSON whitespace and key order. The fixed search_path stops other roles from substituting functions
-- that agents would then run.
CREATE FUNCTION onceward.content(kind text, recipient text, payload text) RETURNS text LANGUAGE plpgsql STABLE
  SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF recipient = '' AND payload LIKE 'content:%' THEN RETURN payload; END IF; -- retention has replaced the payload with its hash
  BEGIN
    payload := payload::jsonb::text;
  EXCEPTION WHEN others THEN NULL; -- not JSON: hash the text unchanged
  END;
  RETURN 'content:' || md5(concat_ws(E'\n', kind, recipient, payload));
END $$;

-- An ORM names every column in an INSERT, and passes NULL or '' for those it has no value for. So applications need the privilege for
-- all columns, and this trigger keeps them from claiming a row. Its name makes it run before outbox_insert.
CREATE FUNCTION onceward.outbox_defaults() RETURNS trigger LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF NEW.claimed_by <> '' THEN
    IF has_column_privilege(TG_RELID, 'claimed_by', 'UPDATE') THEN RETURN NEW; END IF;
    RAISE EXCEPTION 'onceward: leave claimed_by to its default' USING ERRCODE = 'check_violation';
  END IF;
  NEW.claimed_by := NULL;
  NEW.is_aside := false;
  NEW.status := coalesce(nullif(NEW.status, ''), 'PENDING');
  NEW.reason := nullif(NEW.reason, '');
  IF NEW.created_at_ms IS NULL THEN NEW.created_at_ms := onceward.now_ms(); END IF;
  IF coalesce(NEW.message_id, '') = '' THEN
    NEW.message_id := 'ow-' || lpad(to_hex(onceward.now_ms()), 11, '0') || left(md5(gen_random_uuid()::text), 16);
  END IF;
  RETURN NEW;
END $$;
CREATE TRIGGER outbox_defaults BEFORE INSERT ON onceward.outbox FOR EACH ROW EXECUTE FUNCTION onceward.outbox_defaults();

-- Validates and deduplicates new rows. Inserting an existing dedup_key never changes the original row. A retry of the key's
-- latest row is ignored: kind, recipient and payload match, and the send time is within an hour. Any other row gets a derived key, and
-- an agent holds what it contradicts. The agent deletes such a row again if it has a message with that content already.
CREATE FUNCTION onceward.outbox_insert() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  wrong text := CASE
    WHEN length(NEW.dedup_key) NOT BETWEEN 1 AND 200 THEN 'dedup_key must have 1 to 200 characters'
    WHEN length(NEW.kind) NOT BETWEEN 1 AND 200 THEN 'kind must have 1 to 200 characters'
    WHEN length(NEW.recipient) > 200 THEN 'recipient must have at most 200 characters'
    WHEN octet_length(NEW.payload) > 65536 THEN 'payload must be JSON text of at most 64 KiB'
    WHEN NEW.class NOT IN ('TRANSACTIONAL', 'ADVERTISING') THEN 'class must be TRANSACTIONAL or ADVERTISING'
    WHEN length(NEW.ordering_key) NOT BETWEEN 1 AND 200 THEN 'ordering_key must have 1 to 200 characters'
    WHEN length(NEW.destination) > 200 THEN 'destination must have at most 200 characters'
    WHEN NEW.priority NOT BETWEEN 0 AND 9 THEN 'priority must be 0 to 9'
    WHEN length(NEW.not_before_ms::text) IN (10, 16, 19) THEN 'not_before_ms must be in milliseconds'
    WHEN length(NEW.expires_at_ms::text) IN (10, 16, 19) THEN 'expires_at_ms must be in milliseconds'
    WHEN NEW.message_id !~ '^[!-~]{1,32}$' THEN 'message_id must have 1 to 32 ASCII characters and no spaces'
    WHEN NEW.status <> 'PENDING' OR NEW.reason IS NOT NULL THEN 'leave status and reason to their defaults' END;
  first_key text := NEW.dedup_key;
  new_content text;
  known text;
BEGIN
  NEW.class := coalesce(NEW.class, 'TRANSACTIONAL');
  NEW.destination := coalesce(NEW.destination, '');
  NEW.priority := coalesce(NEW.priority, 5);
  IF NEW.claimed_by IS NOT NULL THEN -- an agent is restoring a row that the database lost
    UPDATE onceward.outbox_key SET latest = 'unknown' WHERE dedup_key = substring(NEW.dedup_key FROM '^(.*)#0:[0-9a-f]{32}$');
    RETURN NEW;
  END IF;
  IF wrong IS NOT NULL THEN RAISE EXCEPTION 'onceward: %', wrong USING ERRCODE = 'check_violation'; END IF;
  FOR try IN 1..6 LOOP
    -- Blocks until any concurrent transaction that inserts the same key has ended.
    INSERT INTO onceward.outbox_key (dedup_key, latest_ms) VALUES (NEW.dedup_key, coalesce(NEW.not_before_ms, 0)) ON CONFLICT DO NOTHING;
    IF FOUND THEN
      IF NEW.dedup_key <> first_key THEN
        UPDATE onceward.outbox_key SET latest = new_content, latest_ms = coalesce(NEW.not_before_ms, 0) WHERE dedup_key = first_key;
      END IF;
      RETURN NEW;
    END IF;
    new_content := onceward.content(NEW.kind, NEW.recipient, NEW.payload);
    known := coalesce((SELECT onceward.content(o.kind, o.recipient, o.payload) FROM onceward.outbox o WHERE o.dedup_key = NEW.dedup_key),
                      (SELECT k.content FROM onceward.outbox_key k WHERE k.dedup_key = NEW.dedup_key));
    IF known = new_content THEN
      PERFORM FROM onceward.outbox_key AS k LEFT JOIN onceward.outbox AS o USING (dedup_key)
       WHERE k.dedup_key = first_key AND coalesce(k.latest = known, NEW.dedup_key = first_key)
         AND (coalesce(k.latest_ms, o.not_before_ms, 0)::numeric - coalesce(NEW.not_before_ms, 0) BETWEEN -3600000 AND 3600000 OR NOT EXISTS (
               SELECT FROM onceward.outbox AS version WHERE version.status IN ('PENDING', 'PUBLISHING', 'PUBLISHED') AND (
                 version.dedup_key = first_key OR version.dedup_key > first_key || '#0:' AND version.dedup_key < first_key || '#0;')));
      IF FOUND THEN RETURN NULL; END IF;
      -- Only the agent that has the earlier row can judge its repeat. It gets the repeat at once, unless that would pass another version.
      SELECT a.id INTO NEW.claimed_by FROM onceward.outbox AS o JOIN onceward.agent AS a ON a.id = o.claimed_by
       WHERE o.dedup_key = NEW.dedup_key AND a.seen_at IS NOT NULL AND NOT EXISTS (
               SELECT FROM onceward.outbox AS version WHERE version.status = 'PENDING' AND (
                 version.dedup_key = first_key OR version.dedup_key > first_key || '#0:' AND version.dedup_key < first_key || '#0;'));
      IF FOUND THEN NEW.status := 'PUBLISHING'; NEW.claimed_at_ms := onceward.now_ms(); END IF;
      NEW.reason := 'OTHER_CONTENT: it repeats an earlier row with its dedup_key';
      NEW.dedup_key := first_key || '#0:' || md5(gen_random_uuid()::text);
      NEW.message_id := 'ow-' || lpad(to_hex(onceward.now_ms()), 11, '0') || left(md5(gen_random_uuid()::text), 16);
    ELSIF known IS NOT NULL THEN
      NEW.reason := 'OTHER_CONTENT: its dedup_key stands for other content';
      NEW.dedup_key := NEW.dedup_key || '#0:' || substr(new_content, 9); -- the format that agents use for a key conflict
    END IF; -- otherwise the application has just deleted the row, so retry
  END LOOP;
  RAISE EXCEPTION 'onceward: this dedup_key is being changed by others; try again' USING ERRCODE = 'serialization_failure';
END $$;
CREATE TRIGGER outbox_insert BEFORE INSERT ON onceward.outbox FOR EACH ROW EXECUTE FUNCTION onceward.outbox_insert();

-- Rejects changes to a claimed row, because updating or deleting it would not stop the message.
CREATE FUNCTION onceward.outbox_keep() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF TG_OP = 'TRUNCATE' THEN
    RAISE EXCEPTION 'onceward: use DELETE, which remembers what was sent';
  ELSIF OLD.status IN ('PUBLISHING', 'PUBLISHED') THEN
    RAISE EXCEPTION 'onceward: an agent has this message already; use onceward hold or cancel, or wait for its final status';
  ELSIF TG_OP = 'UPDATE' THEN
    IF NEW.dedup_key <> OLD.dedup_key AND NEW.reason IS NULL THEN RAISE EXCEPTION 'onceward: delete the row, and insert it again under its new dedup_key'; END IF;
    RETURN NEW;
  ELSIF OLD.status = 'PENDING' THEN
    DELETE FROM onceward.outbox_key WHERE dedup_key = OLD.dedup_key;
  ELSE
    UPDATE onceward.outbox_key SET content = onceward.content(OLD.kind, OLD.recipient, OLD.payload), deleted_ms = onceward.now_ms()
     WHERE dedup_key = OLD.dedup_key;
  END IF;
  RETURN OLD;
END $$;
CREATE TRIGGER outbox_update BEFORE UPDATE OF dedup_key, kind, recipient, payload, class, destination, not_before_ms, expires_at_ms
  ON onceward.outbox FOR EACH ROW EXECUTE FUNCTION onceward.outbox_keep();
CREATE TRIGGER outbox_delete BEFORE DELETE ON onceward.outbox FOR EACH ROW EXECUTE FUNCTION onceward.outbox_keep();
CREATE TRIGGER outbox_truncate BEFORE TRUNCATE ON onceward.outbox FOR EACH STATEMENT EXECUTE FUNCTION onceward.outbox_keep();

-- The format version of this schema, and the oldest release whose agents may use it. `onceward migrate` maintains both.
CREATE TABLE onceward.schema_version (version integer PRIMARY KEY, oldest_agent text NOT NULL);
INSERT INTO onceward.schema_version VALUES (6, '0.19.0');
GRANT SELECT ON onceward.schema_version TO PUBLIC;

-- A release number in a form that sorts correctly. An unknown release sorts first.
CREATE FUNCTION onceward.release_order(release text) RETURNS integer[] LANGUAGE sql IMMUTABLE SET search_path = pg_catalog, pg_temp AS
$$ SELECT coalesce(string_to_array(substring(release FROM '^[0-9]+[.][0-9]+[.][0-9]+'), '.')::integer[], '{0}') $$;

-- Precedes any feature that older agents would ignore. Fails while such an agent is registered, and refuses them afterwards.
CREATE FUNCTION onceward.require_agents(release text) RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE older text;
BEGIN
  PERFORM FROM onceward.server FOR UPDATE; -- agents register under this lock
  older := (SELECT string_agg(id || ' (' || coalesce(nullif(version, ''), 'unknown release') || ')', ', ' ORDER BY id) FROM onceward.agent
             WHERE seen_at IS NOT NULL AND onceward.release_order(version) < onceward.release_order(release));
  IF older IS NOT NULL THEN
    RAISE EXCEPTION 'these agents are older than %: %. Upgrade and start them, or remove them with `onceward source reassign`', release, older;
  END IF;
  UPDATE onceward.schema_version SET oldest_agent = release WHERE onceward.release_order(oldest_agent) < onceward.release_order(release);
END $$;

-- An agent registers at every start and can claim nothing before that. (An empty version is a placeholder after a failover.)
CREATE FUNCTION onceward.agent_register() RETURNS trigger LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE oldest text := (SELECT oldest_agent FROM onceward.schema_version);
BEGIN
  IF NEW.version <> '' AND onceward.release_order(NEW.version) < onceward.release_order(oldest) THEN
    RAISE EXCEPTION 'this outbox requires Onceward % or later, and this agent is %. Upgrade the agent', oldest, NEW.version;
  END IF;
  RETURN NEW;
END $$;
CREATE TRIGGER agent_register BEFORE INSERT OR UPDATE OF version ON onceward.agent FOR EACH ROW EXECUTE FUNCTION onceward.agent_register();

-- Requests to cancel or reschedule a message, inserted in the transaction that changes the event:
--   INSERT INTO onceward.outbox_request (dedup_key, action, not_before_ms) VALUES ($1, 'reschedule', $2);
CREATE TABLE onceward.outbox_request (
  id             bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, -- requests for one key are numbered in commit order
  dedup_key      text COLLATE "C" NOT NULL,
  action         text NOT NULL,                        -- cancel or reschedule
  not_before_ms  bigint,                               -- the new send time; NULL for cancel
  -- Columns written by a trigger and by the agents.
  request_id     text,                                 -- random, so that a request in a restored database is recognised
  message_id     text,                                 -- the message that had this key when the request was made
  result         text,                                 -- NULL, then APPLIED, TOO_LATE, REFUSED or UNKNOWN_KEY
  reason         text,
  answered_at_ms bigint
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 1000);
CREATE INDEX outbox_request_new ON onceward.outbox_request (id) WHERE result IS NULL;
CREATE INDEX outbox_request_key ON onceward.outbox_request (dedup_key);

CREATE FUNCTION onceward.outbox_request_insert() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  wrong text := CASE
    WHEN length(regexp_replace(NEW.dedup_key, '#0:[0-9a-f]{32}$', '')) NOT BETWEEN 1 AND 200 THEN 'dedup_key must have 1 to 200 characters'
    WHEN NEW.action NOT IN ('cancel', 'reschedule') THEN 'action must be cancel or reschedule'
    WHEN NEW.action = 'cancel' AND NEW.not_before_ms IS NOT NULL THEN 'cancel takes no not_before_ms'
    WHEN NEW.action = 'reschedule' AND coalesce(NEW.not_before_ms, 0) NOT BETWEEN 1000000000000 AND 9999999999999
      THEN 'reschedule needs not_before_ms in milliseconds since 1970 (13 digits)'
    WHEN num_nonnulls(NEW.request_id, NEW.result, NEW.answered_at_ms) > 0 THEN 'leave request_id, result and answered_at_ms NULL' END;
BEGIN
  IF wrong IS NOT NULL THEN RAISE EXCEPTION 'onceward: %', wrong USING ERRCODE = 'check_violation'; END IF;
  -- Older agents would send a cancelled message. They may use this schema until the first request.
  IF (SELECT onceward.release_order(oldest_agent) < '{0,2,0}' FROM onceward.schema_version) THEN
    PERFORM onceward.require_agents('0.2.0');
  END IF;
  -- Blocks until any concurrent transaction with a request for this key has ended.
  PERFORM FROM onceward.outbox_key WHERE dedup_key = NEW.dedup_key FOR NO KEY UPDATE;
  IF current_setting('onceward.by_person', true) IS DISTINCT FROM 'on' THEN
    UPDATE onceward.outbox_key SET latest_ms = NEW.not_before_ms WHERE dedup_key = NEW.dedup_key AND NEW.action = 'reschedule';
    -- Each conflict of the key is a row of its own, and may belong to another agent. The agent that has one moves it with its original.
    INSERT INTO onceward.outbox_request (dedup_key, action, not_before_ms)
    SELECT dedup_key, NEW.action, NEW.not_before_ms FROM onceward.outbox
     WHERE dedup_key > NEW.dedup_key || '#0:' AND dedup_key < NEW.dedup_key || '#0;'
       AND substr(dedup_key, length(NEW.dedup_key) + 4) ~ '^[0-9a-f]{32}$'
       AND (status IN ('PENDING', 'PUBLISHING') OR status = 'PUBLISHED' AND NEW.action = 'cancel');
  END IF;
  NEW.id := nextval('onceward.outbox_request_id_seq');
  NEW.request_id := gen_random_uuid();
  NEW.message_id := (SELECT message_id FROM onceward.outbox WHERE dedup_key = NEW.dedup_key);
  RETURN NEW;
END $$;
CREATE TRIGGER outbox_request_insert BEFORE INSERT ON onceward.outbox_request FOR EACH ROW EXECUTE FUNCTION onceward.outbox_request_insert();

CREATE FUNCTION onceward.outbox_request_keep() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF TG_OP = 'UPDATE' THEN
    RAISE EXCEPTION 'onceward: a request cannot be changed; insert another one';
  ELSIF OLD.result IS NULL AND EXISTS (SELECT FROM onceward.agent) THEN -- a test database has no agent, and can be emptied
    RAISE EXCEPTION 'onceward: an agent may have applied this request already; wait for its result';
  END IF;
  RETURN OLD;
END $$;
CREATE TRIGGER outbox_request_keep BEFORE UPDATE OF dedup_key, action, not_before_ms OR DELETE ON onceward.outbox_request
  FOR EACH ROW EXECUTE FUNCTION onceward.outbox_request_keep();

-- Handles the requests whose message belongs to no active agent. A rescheduled row stays free for any agent. A row to be cancelled is
-- claimed, so that an agent records its end, reports it, and can restore it after a failover. So is a row that would expire before its
-- new time, because the agent must hold it.
CREATE FUNCTION onceward.handle_unowned_requests(me text) RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  request onceward.outbox_request;
  message onceward.outbox;
  answer text[];
  locked_keys text[] := '{}';
BEGIN
  -- As for a claim: PENDING means "not sent" only once every agent has reconciled.
  PERFORM FROM onceward.agent WHERE id = me AND seen_at IS NOT NULL FOR UPDATE;
  IF NOT FOUND THEN RETURN; END IF;
  PERFORM FROM onceward.server FOR UPDATE;
  IF NOT onceward.all_known() THEN RETURN; END IF;
  FOR request IN
    SELECT * FROM onceward.outbox_request AS r WHERE result IS NULL
       AND (SELECT a.seen_at FROM onceward.outbox AS o JOIN onceward.agent AS a ON a.id = o.claimed_by WHERE o.dedup_key = r.dedup_key) IS NULL
     ORDER BY id LIMIT 500
  LOOP
    SELECT * INTO message FROM onceward.outbox WHERE dedup_key = request.dedup_key FOR UPDATE SKIP LOCKED;
    IF NOT FOUND AND EXISTS (SELECT FROM onceward.outbox WHERE dedup_key = request.dedup_key) THEN
      locked_keys := locked_keys || request.dedup_key;
    END IF;
    CONTINUE WHEN request.dedup_key = ANY (locked_keys) OR message.status IN ('PUBLISHING', 'PUBLISHED');
    answer := ARRAY['APPLIED'];
    IF message.id IS NULL AND EXISTS (SELECT FROM onceward.outbox_key WHERE dedup_key = request.dedup_key)
       OR message.status IN ('SENT', 'FAILED', 'ERROR') OR message.reason ~ '^(ADOPTED|MAY_BE_SENT):' THEN
      answer := ARRAY['TOO_LATE', 'ALREADY_STARTED: it has ended, and may have been sent'];
    ELSIF message.id IS NULL OR message.status = 'PENDING' AND message.message_id IS DISTINCT FROM request.message_id THEN
      answer := ARRAY['UNKNOWN_KEY', 'UNKNOWN_KEY: no message had this dedup_key'];
    ELSIF request.action = 'cancel' OR message.status = 'PENDING' AND message.expires_at_ms <= greatest(request.not_before_ms, onceward.now_ms()) THEN
      UPDATE onceward.outbox SET status = 'PUBLISHING', claimed_by = me, claimed_at_ms = onceward.now_ms(), is_aside = false
       WHERE id = message.id AND status = 'PENDING';
      CONTINUE WHEN FOUND;
    ELSIF message.status <> 'PENDING' THEN
      answer := ARRAY['REFUSED', 'ALREADY_ENDED: it is ' || message.status || '. Insert a new message with a new dedup_key'];
    ELSE
      UPDATE onceward.outbox SET not_before_ms = request.not_before_ms WHERE id = message.id;
    END IF;
    UPDATE onceward.outbox_request SET result = answer[1], reason = answer[2], answered_at_ms = onceward.now_ms() WHERE id = request.id;
  END LOOP;
END $$;

-- The last `pause --all-servers` or `resume --all-servers` of each destination. Agents restore a row that a failover has lost.
CREATE TABLE onceward.pause (
  destination text PRIMARY KEY,                        -- ALL stands for every destination
  revision    bigint NOT NULL,                         -- time of the command in milliseconds; increases across all rows
  is_paused   boolean NOT NULL,
  who         text NOT NULL,
  note        text
);
-- The last revision that each agent has applied. Further rows name its jobs of opt-outs.
CREATE TABLE onceward.pause_confirmation (agent text PRIMARY KEY, revision bigint NOT NULL);

-- Delivery reports that an agent received for messages that may belong to another one, and the vendor ids that an opt-out may name.
-- They contain no recipient or text, and are deleted after 30 days.
CREATE TABLE onceward.report (
  id      bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, -- assigned in commit order
  digest  text NOT NULL UNIQUE,                        -- identifies the report
  subject text NOT NULL,                               -- hash of the message id, or else of the vendor's id
  body    text NOT NULL,                               -- the report as JSON
  at_ms   bigint NOT NULL DEFAULT onceward.now_ms()
);
CREATE INDEX report_subject ON onceward.report (subject);

-- The shared outbox of release 0.1.0. With the later files, it defines what each format version looks like.
CREATE SCHEMA onceward;
CREATE FUNCTION onceward.now_ms() RETURNS bigint LANGUAGE sql VOLATILE AS
$$ SELECT (extract(epoch FROM clock_timestamp()) * 1000)::bigint $$;
CREATE TABLE onceward.outbox (
  id            bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  dedup_key     text COLLATE "C" NOT NULL UNIQUE,
  kind          text NOT NULL,
  recipient     text NOT NULL,
  payload       text NOT NULL,
  class         text NOT NULL DEFAULT 'TRANSACTIONAL',
  destination   text NOT NULL DEFAULT '',
  ordering_key  text,
  priority      integer NOT NULL DEFAULT 5,
  not_before_ms bigint,
  expires_at_ms bigint,
  traceparent   text,
  created_at_ms bigint DEFAULT onceward.now_ms(),
  status        text NOT NULL DEFAULT 'PENDING',
  message_id    text NOT NULL DEFAULT 'ow-' || lpad(to_hex(onceward.now_ms()), 11, '0') || left(md5(gen_random_uuid()::text), 16),
  reason        text,
  updated_at_ms bigint,
  claimed_by    text,
  claimed_at_ms bigint,
  is_aside      boolean NOT NULL DEFAULT false
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 1000);
CREATE INDEX outbox_id ON onceward.outbox (message_id);
CREATE INDEX outbox_new ON onceward.outbox (kind, destination, class, priority, coalesce(not_before_ms, 0), id)
  WHERE status = 'PENDING' AND NOT is_aside;
CREATE INDEX outbox_aside ON onceward.outbox (ordering_key) WHERE is_aside;
CREATE INDEX outbox_expires ON onceward.outbox (expires_at_ms) WHERE status = 'PENDING' AND expires_at_ms IS NOT NULL;
CREATE INDEX outbox_claimed ON onceward.outbox (claimed_by, id) WHERE status IN ('PUBLISHING', 'PUBLISHED', 'ERROR');
CREATE INDEX outbox_line ON onceward.outbox (ordering_key, (status = 'PENDING' OR reason IS NOT NULL), id)
  WHERE ordering_key IS NOT NULL AND status IN ('PENDING', 'PUBLISHING', 'PUBLISHED');
CREATE INDEX outbox_to ON onceward.outbox (right(recipient, 4)) WHERE recipient <> '';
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
CREATE TABLE onceward.suppress (
  id          bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  recipient   text NOT NULL CHECK (length(recipient) BETWEEN 1 AND 200),
  destination text NOT NULL DEFAULT '',
  channel     text NOT NULL DEFAULT '',
  class       text NOT NULL DEFAULT '' CHECK (class IN ('', 'TRANSACTIONAL', 'ADVERTISING')),
  opt_in      boolean NOT NULL DEFAULT false,
  note        text,
  at_ms       bigint NOT NULL DEFAULT onceward.now_ms()
);
CREATE FUNCTION onceward.suppress_insert() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM pg_advisory_xact_lock('onceward.suppress'::regclass::oid::bigint);
  NEW.id := nextval('onceward.suppress_id_seq');
  RETURN NEW;
END $$;
CREATE TRIGGER suppress_insert BEFORE INSERT ON onceward.suppress FOR EACH ROW EXECUTE FUNCTION onceward.suppress_insert();
CREATE TABLE onceward.outbox_key (
  dedup_key  text COLLATE "C" PRIMARY KEY,
  content    text,
  deleted_ms bigint
);
CREATE INDEX outbox_key_deleted ON onceward.outbox_key (deleted_ms) WHERE deleted_ms IS NOT NULL;
CREATE TABLE onceward.agent (
  id       text PRIMARY KEY,
  version  text NOT NULL,
  seen_at  timestamptz,
  told     bigint NOT NULL,
  beats    bigint NOT NULL DEFAULT 0,
  compared text,
  run      text
);
CREATE TABLE onceward.server (id text NOT NULL, since timestamptz NOT NULL, line text NOT NULL DEFAULT '');
CREATE FUNCTION onceward.server_id() RETURNS text LANGUAGE sql VOLATILE AS
$$ SELECT system_identifier || '/' || left(pg_walfile_name(pg_current_wal_lsn()), 8) || '/' || 'onceward.outbox'::regclass::oid
            || '/' || oid
     FROM pg_control_system(), pg_database WHERE datname = current_database() $$;
INSERT INTO onceward.server VALUES (onceward.server_id(), clock_timestamp());
CREATE FUNCTION onceward.all_known() RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE this_server text := onceward.server_id();
BEGIN
  RETURN EXISTS (SELECT FROM onceward.server WHERE id = this_server AND since < clock_timestamp() - interval '30 s')
     AND NOT EXISTS (SELECT FROM onceward.agent WHERE seen_at IS NOT NULL AND compared IS DISTINCT FROM this_server);
END $$;
CREATE FUNCTION onceward.look(me text, my_run text, last_beat bigint, OUT this_server text, OUT is_new boolean, OUT now_ms bigint,
                              OUT is_remote boolean, OUT beat bigint, OUT told bigint, OUT is_known boolean, OUT rows_waiting bigint,
                              OUT agents_alive bigint, OUT all_agents text[], OUT must_compare text, OUT missing text, OUT last_opt_out bigint)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '5s'
  SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off AS $$
BEGIN
  this_server := onceward.server_id();
  now_ms := onceward.now_ms();
  is_remote := inet_client_addr() IS DISTINCT FROM inet_server_addr();
  IF last_beat > (SELECT a.beats FROM onceward.agent AS a WHERE a.id = me) THEN
    UPDATE onceward.server SET id = '';
    UPDATE onceward.agent SET compared = NULL, beats = greatest(beats, last_beat) WHERE seen_at IS NOT NULL;
  END IF;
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
CREATE FUNCTION onceward.first_of(line text) RETURNS bigint LANGUAGE sql STABLE AS
$$ SELECT id FROM onceward.outbox WHERE ordering_key = line AND status IN ('PENDING', 'PUBLISHING', 'PUBLISHED')
    ORDER BY (status = 'PENDING' OR reason IS NOT NULL), id LIMIT 1 $$;
CREATE FUNCTION onceward.goes_to(destination text, kind text, route_kinds text[], route_destinations text[]) RETURNS text
LANGUAGE sql IMMUTABLE AS
$$ SELECT coalesce(nullif(destination, ''), (
     SELECT route.destination FROM unnest(route_kinds, route_destinations) WITH ORDINALITY AS route (pattern, destination, place)
      WHERE kind LIKE pattern ORDER BY place LIMIT 1), '') $$;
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
  PERFORM FROM onceward.server FOR UPDATE;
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
         ORDER BY coalesce(o.not_before_ms, 0), o.id FOR UPDATE SKIP LOCKED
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
    chosen := chosen || ARRAY(SELECT o.id FROM onceward.outbox AS o WHERE o.status = 'PENDING' AND o.expires_at_ms <= now_ms - 300000
                               ORDER BY o.expires_at_ms LIMIT most FOR UPDATE SKIP LOCKED);
    UPDATE onceward.outbox AS o SET status = 'PUBLISHING', claimed_by = me, claimed_at_ms = now_ms, is_aside = false
     WHERE o.id = ANY (ARRAY(SELECT c.id FROM onceward.outbox AS c WHERE c.id = ANY (chosen)
                              ORDER BY c.priority, c.class DESC, c.id LIMIT most));
  END IF;
  RETURN QUERY SELECT * FROM onceward.outbox AS o WHERE o.claimed_by = me AND o.status = 'PUBLISHING' ORDER BY o.id LIMIT 500;
END $$;
CREATE FUNCTION onceward.is_doubtful(onceward.outbox) RETURNS boolean LANGUAGE sql STABLE AS
$$ SELECT $1.status = 'PUBLISHING' AND coalesce($1.reason ~ '^(REASSIGNED|MAY_BE_SENT):', false) $$;
CREATE FUNCTION onceward.content(kind text, recipient text, payload text) RETURNS text LANGUAGE plpgsql STABLE
  SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF recipient = '' AND payload LIKE 'content:%' THEN RETURN payload; END IF;
  BEGIN
    payload := payload::jsonb::text;
  EXCEPTION WHEN others THEN NULL;
  END;
  RETURN 'content:' || md5(concat_ws(E'\n', kind, recipient, payload));
END $$;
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
  content text;
  known text;
BEGIN
  NEW.class := coalesce(NEW.class, 'TRANSACTIONAL');
  NEW.destination := coalesce(NEW.destination, '');
  NEW.priority := coalesce(NEW.priority, 5);
  IF NEW.claimed_by IS NOT NULL THEN RETURN NEW; END IF;
  IF wrong IS NOT NULL THEN RAISE EXCEPTION 'onceward: %', wrong USING ERRCODE = 'check_violation'; END IF;
  FOR try IN 1..4 LOOP
    INSERT INTO onceward.outbox_key (dedup_key) VALUES (NEW.dedup_key) ON CONFLICT DO NOTHING;
    IF FOUND THEN RETURN NEW; END IF;
    content := onceward.content(NEW.kind, NEW.recipient, NEW.payload);
    known := coalesce((SELECT onceward.content(o.kind, o.recipient, o.payload) FROM onceward.outbox o WHERE o.dedup_key = NEW.dedup_key),
                      (SELECT k.content FROM onceward.outbox_key k WHERE k.dedup_key = NEW.dedup_key));
    IF known = content THEN RETURN NULL; END IF;
    IF known IS NOT NULL THEN
      NEW.reason := 'OTHER_CONTENT: its dedup_key stands for other content';
      NEW.dedup_key := NEW.dedup_key || '#0:' || substr(content, 9);
    END IF;
  END LOOP;
  RAISE EXCEPTION 'onceward: this dedup_key is being changed by others; try again' USING ERRCODE = 'serialization_failure';
END $$;
CREATE TRIGGER outbox_insert BEFORE INSERT ON onceward.outbox FOR EACH ROW EXECUTE FUNCTION onceward.outbox_insert();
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

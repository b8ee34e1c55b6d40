-- An older agent cannot use this version, so none may be running. One that is stopped can be upgraded later.
IF EXISTS (SELECT FROM onceward.agent WHERE onceward.release_order(version) < '{0,19,0}'
              AND seen_at BETWEEN clock_timestamp() - interval '25 s' AND clock_timestamp()) THEN
  PERFORM onceward.require_agents('0.19.0');
END IF;
UPDATE onceward.schema_version SET oldest_agent = '0.19.0';

ALTER TABLE onceward.outbox_key ADD COLUMN latest text;
ALTER TABLE onceward.outbox_key ADD COLUMN latest_ms bigint;
UPDATE onceward.outbox_key AS k SET latest = 'content:' || right(newest.dedup_key, 32), latest_ms = coalesce(newest.not_before_ms, 0)
  FROM (SELECT DISTINCT ON (1) left(dedup_key, -35) AS first_key, dedup_key, not_before_ms FROM onceward.outbox
         WHERE dedup_key LIKE '%#0:%' AND dedup_key ~ '#0:[0-9a-f]{32}$' ORDER BY 1, id DESC) AS newest
 WHERE k.dedup_key = newest.first_key;

CREATE OR REPLACE FUNCTION onceward.outbox_insert() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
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

CREATE OR REPLACE FUNCTION onceward.outbox_request_insert() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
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

CREATE OR REPLACE FUNCTION onceward.handle_unowned_requests(me text) RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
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

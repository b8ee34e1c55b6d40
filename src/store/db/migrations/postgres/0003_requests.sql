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
  IF NEW.action = 'cancel' THEN
    -- Each conflict of the key is a row of its own, and may belong to another agent.
    INSERT INTO onceward.outbox_request (dedup_key, action)
    SELECT dedup_key, 'cancel' FROM onceward.outbox
     WHERE dedup_key > NEW.dedup_key || '#0:' AND dedup_key < NEW.dedup_key || '#0;'
       AND substr(dedup_key, length(NEW.dedup_key) + 4) ~ '^[0-9a-f]{32}$' AND status IN ('PENDING', 'PUBLISHING', 'PUBLISHED');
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
-- claimed, so that an agent records its end, reports it, and can restore it after a failover.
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
    ELSIF request.action = 'cancel' THEN
      UPDATE onceward.outbox SET status = 'PUBLISHING', claimed_by = me, claimed_at_ms = onceward.now_ms(), is_aside = false
       WHERE id = message.id AND status = 'PENDING';
      CONTINUE WHEN FOUND;
    ELSIF message.status <> 'PENDING' THEN
      answer := ARRAY['REFUSED', 'ALREADY_ENDED: it is ' || message.status || '. Insert a new message with a new dedup_key'];
    ELSIF message.expires_at_ms <= greatest(request.not_before_ms, onceward.now_ms()) THEN
      answer := ARRAY['REFUSED', 'PAST_DEADLINE: it would expire first. Cancel it, and insert a new message with a new dedup_key'];
    ELSE
      UPDATE onceward.outbox SET not_before_ms = request.not_before_ms WHERE id = message.id;
    END IF;
    UPDATE onceward.outbox_request SET result = answer[1], reason = answer[2], answered_at_ms = onceward.now_ms() WHERE id = request.id;
  END LOOP;
END $$;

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

-- Agents that do not own the tables, applications and backups get the privileges on requests that they have on messages.
EXECUTE (
  SELECT coalesce(string_agg(format('GRANT %s ON onceward.outbox_request TO %s;', privilege_type,
                                    CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END), ' '), '')
    FROM pg_class, aclexplode(relacl) WHERE oid = 'onceward.outbox'::regclass AND grantee <> relowner);

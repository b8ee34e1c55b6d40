-- The format version of this schema, and the oldest release whose agents may use it. `onceward migrate` maintains both.
CREATE TABLE onceward.schema_version (version integer PRIMARY KEY, oldest_agent text NOT NULL);
INSERT INTO onceward.schema_version VALUES (2, '0.1.0');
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

ALTER TABLE admission ADD COLUMN message_id TEXT;

ALTER TABLE inbox ADD COLUMN former_options TEXT;
UPDATE inbox SET former_options = (SELECT json_group_array(json_array(not_before_ms, before)) FROM audit WHERE target = message_id AND did = 'FAILOVER')
 WHERE message_id IN (SELECT target FROM audit WHERE did = 'FAILOVER') AND status IN ('PENDING', 'SENDING', 'HELD', 'PARKED', 'ERROR');

-- The outbox row keeps the destination that the application wrote, and gets a new time only later. After schema drift, these values tell
-- the agent's own changes from the application's.
CREATE TRIGGER inbox_former_options AFTER UPDATE OF not_before_ms, destination ON inbox
WHEN NEW.not_before_ms <> OLD.not_before_ms OR NEW.destination <> OLD.destination
BEGIN
  UPDATE inbox SET former_options = json_insert(iif(json_valid(former_options), former_options, '[]'), '$[#]', json_array(OLD.not_before_ms, OLD.destination))
   WHERE id = NEW.id;
END;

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

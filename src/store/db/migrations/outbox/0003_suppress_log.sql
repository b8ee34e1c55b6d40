CREATE TABLE IF NOT EXISTS suppress_log (
  seq    INTEGER PRIMARY KEY,
  token  INTEGER DEFAULT (random()),  -- distinguishes entries with the same seq in different copies of this file
  action TEXT,                        -- ADD, DELETE (by SQL), REMOVE (by command), MERGE (compare both lists), or NULL
  id INTEGER, recipient TEXT, destination TEXT, channel TEXT, class TEXT, note TEXT, at_ms INTEGER
);
DROP TRIGGER IF EXISTS suppress_log_insert;
CREATE TRIGGER suppress_log_insert AFTER INSERT ON suppress
BEGIN
  INSERT INTO suppress_log (action, id, recipient, destination, channel, class, note, at_ms)
  VALUES ('ADD', NEW.id, NEW.recipient, NEW.destination, NEW.channel, NEW.class, NEW.note, NEW.at_ms);
END;
DROP TRIGGER IF EXISTS suppress_log_update;
CREATE TRIGGER suppress_log_update AFTER UPDATE ON suppress
BEGIN
  INSERT INTO suppress_log (action, id, recipient, destination, channel, class, note, at_ms)
  VALUES ('ADD', NEW.id, NEW.recipient, NEW.destination, NEW.channel, NEW.class, NEW.note, NEW.at_ms);
  INSERT INTO suppress_log (action, id, recipient, destination, channel, class)
  SELECT 'DELETE', OLD.id, OLD.recipient, OLD.destination, OLD.channel, OLD.class
   WHERE (OLD.recipient, OLD.destination, OLD.channel, OLD.class) <> (NEW.recipient, NEW.destination, NEW.channel, NEW.class);
  INSERT INTO suppress_log (action) SELECT 'MERGE' WHERE OLD.id <> NEW.id;
END;
DROP TRIGGER IF EXISTS suppress_log_delete;
CREATE TRIGGER suppress_log_delete AFTER DELETE ON suppress
BEGIN
  INSERT INTO suppress_log (action, id, recipient, destination, channel, class)
  VALUES ('DELETE', OLD.id, OLD.recipient, OLD.destination, OLD.channel, OLD.class);
END;
DROP TRIGGER IF EXISTS suppress_log_check;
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
-- Earlier changes are not in the log.
INSERT INTO suppress_log (action) VALUES ('MERGE');

-- What a list's sheet says about each of its messages. A row is deleted when its message is wiped.
CREATE TABLE sheet_row (
  dedup_key TEXT PRIMARY KEY,
  number    INTEGER,                          -- as the spreadsheet numbers it; NULL if the latest update no longer had the row
  key_cell  TEXT,
  name      TEXT,
  due_ms    INTEGER NOT NULL                  -- retention counts from here if the message never reaches this inbox
) STRICT, WITHOUT ROWID;
CREATE INDEX sheet_row_due ON sheet_row (due_ms);

-- A row that an update of its list has removed may return.
DROP TRIGGER inbox_move;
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

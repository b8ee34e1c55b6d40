-- What a mirror has besides the tables of an outbox: every row that was read from the application's onceward_log.
CREATE TABLE log_row (
  dedup_key     TEXT NOT NULL,
  created_at_ms INTEGER NOT NULL,  -- 0 if the row has no time
  log_id        INTEGER NOT NULL,  -- onceward_log.id
  digest        INTEGER NOT NULL,  -- hash of the other columns
  is_message    INTEGER NOT NULL,
  is_disputed   INTEGER NOT NULL DEFAULT 0,  -- a later row has an invalid action for this message
  skipped       TEXT,              -- the fingerprint of a message that was not copied
  reading       INTEGER NOT NULL,  -- the last reading of the table that found this row
  read_at_ms    INTEGER NOT NULL,
  PRIMARY KEY (dedup_key, created_at_ms, log_id, digest)
) WITHOUT ROWID;
CREATE INDEX log_row_skipped ON log_row (dedup_key, skipped) WHERE skipped IS NOT NULL;
CREATE INDEX log_row_id ON log_row (log_id);

-- Keyed hashes of the recipients of recent messages that are wiped, in case the vendor still reports an opt-out.
CREATE TABLE wiped_recipient (
  message_id TEXT NOT NULL,
  digest     TEXT NOT NULL,
  at_ms      INTEGER NOT NULL,                -- the message's last change of status
  PRIMARY KEY (message_id, digest)
) STRICT, WITHOUT ROWID;
CREATE INDEX wiped_recipient_age ON wiped_recipient (at_ms);

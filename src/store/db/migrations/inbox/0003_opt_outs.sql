-- The agent's copy of `suppress` in outbox.db. Only a removal in `suppress_log` deletes a row.
CREATE TABLE opt_out (
  entry       INTEGER PRIMARY KEY,
  id          INTEGER NOT NULL,               -- id to at_ms: as in `suppress`
  recipient   TEXT NOT NULL,
  destination TEXT NOT NULL,
  channel     TEXT NOT NULL,
  class       TEXT NOT NULL,
  note        TEXT,
  at_ms       INTEGER NOT NULL,
  keys        TEXT NOT NULL,                  -- JSON array of normalised recipients, the most likely reading first
  shape       TEXT,                           -- groups rows whose validity depends on the settings; NULL if always valid
  UNIQUE (recipient, destination, channel, class)
);
CREATE INDEX opt_out_shape ON opt_out (shape) WHERE shape IS NOT NULL;
CREATE TABLE opt_out_key (key TEXT NOT NULL, entry INTEGER NOT NULL, PRIMARY KEY (key, entry)) WITHOUT ROWID;
-- The last entry of `suppress_log` that was applied. Empty while the two lists are being merged.
CREATE TABLE opt_out_cursor (seq INTEGER NOT NULL, token INTEGER NOT NULL);
INSERT INTO opt_out_cursor VALUES (0, 0);

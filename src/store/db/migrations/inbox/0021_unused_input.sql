-- Input that was refused or partly ignored: the latest 1,000 of the last seven days.
CREATE TABLE unused_input (
  id        INTEGER PRIMARY KEY,
  at_ms     INTEGER NOT NULL,
  source    TEXT NOT NULL,
  dedup_key TEXT,                             -- NULL if it had none, and after `erase`
  origin    TEXT NOT NULL,                    -- API, enqueue, send, job NAME or source NAME
  field     TEXT NOT NULL,
  cause     TEXT NOT NULL,
  UNIQUE (source, dedup_key)
) STRICT;

CREATE TABLE job_refusal (
  id          INTEGER PRIMARY KEY,
  job         TEXT NOT NULL,
  phone       TEXT NOT NULL,
  key         TEXT NOT NULL,
  destination TEXT NOT NULL,
  channel     TEXT NOT NULL,
  class       TEXT NOT NULL,
  at_ms       INTEGER NOT NULL,
  UNIQUE (key, job, phone, destination, channel, class)
) STRICT;

CREATE TABLE refusing_job (
  name           TEXT PRIMARY KEY,
  note           TEXT,
  unconfirmed    INTEGER,
  doubled_at_ms  INTEGER,
  awaited_scopes TEXT
) STRICT;

ALTER TABLE unused_input ADD COLUMN recipient_clue TEXT NOT NULL DEFAULT '';

-- The wait for a job has its own reason code now. The gate decides again.
UPDATE inbox SET due_ms = not_before_ms, reason = NULL WHERE status = 'PENDING' AND reason GLOB 'OUTBOX: waiting for the first run *';

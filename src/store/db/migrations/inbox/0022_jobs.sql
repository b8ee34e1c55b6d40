-- The watched jobs of `enqueue --job` and `send --job`. Read them through v_job.
CREATE TABLE job (
  name            TEXT PRIMARY KEY,
  command         TEXT NOT NULL,              -- enqueue or send
  overdue_ms      INTEGER NOT NULL,
  is_new          INTEGER NOT NULL,           -- 1: `enqueue` holds its messages
  failure         TEXT,                       -- why the last run failed
  since_ms        INTEGER NOT NULL,           -- the last success, or else the first run
  boot_id         TEXT NOT NULL,              -- the same moment by a clock that never jumps
  uptime_ms       INTEGER NOT NULL,
  agent           TEXT,                       -- the agent that has seen the last success; NULL: there was none
  last_new_ms     INTEGER,                    -- the last new message
  oldest_key_ms   INTEGER,                    -- since when the oldest key of the last success has been retained
  gap_from_ms     INTEGER,                    -- the last two successes that were more than overdue_ms apart
  gap_until_ms    INTEGER,
  cancelled_at_ms INTEGER,                    -- the last run that cancelled most of its list
  doubted         BLOB NOT NULL DEFAULT x'',  -- digests of the keys that were invalid while a period was missing
  reported        BLOB NOT NULL DEFAULT x''   -- digests of the invalid lines of the last success
) STRICT;

CREATE VIEW v_job AS
SELECT name, command,
       CASE WHEN failure IS NOT NULL THEN 'FAILED'
            WHEN EXISTS (SELECT 1 FROM problem WHERE kind = 'JOB_OVERDUE' AND subject = name AND since_ms = job.since_ms + overdue_ms) THEN 'OVERDUE'
            WHEN is_new AND command = 'enqueue' THEN 'NEW'
            ELSE 'OK' END AS state,
       iif(agent IS NULL, NULL, strftime('%Y-%m-%dT%H:%M:%SZ', since_ms / 1000, 'unixepoch')) AS last_success,
       strftime('%Y-%m-%dT%H:%M:%SZ', last_new_ms / 1000, 'unixepoch') AS last_new_message,
       strftime('%Y-%m-%dT%H:%M:%SZ', gap_from_ms / 1000, 'unixepoch') AS gap_from,
       strftime('%Y-%m-%dT%H:%M:%SZ', gap_until_ms / 1000, 'unixepoch') AS gap_until,
       failure
  FROM job;

ALTER TABLE inbox ADD COLUMN limit_state TEXT;

-- Messages that count against [limits]. Times are by a clock that never jumps: see src/inbox/limits/steady.rs.
CREATE TABLE admission (
  seq           INTEGER PRIMARY KEY,
  at_ms         INTEGER NOT NULL,
  recipient     INTEGER NOT NULL,             -- keyed hash of the normalised recipient
  recipient_seq INTEGER NOT NULL,             -- numbers the messages to this recipient
  content       INTEGER NOT NULL,             -- keyed hash of the recipient and the rendered payload
  due_ms        INTEGER NOT NULL              -- the scheduled time, or at_ms
) STRICT;
CREATE INDEX admission_recipient ON admission (recipient, recipient_seq);
CREATE INDEX admission_content ON admission (content, due_ms);

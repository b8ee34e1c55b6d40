ALTER TABLE sheet_row ADD COLUMN name_digest INTEGER;
ALTER TABLE sheet_row ADD COLUMN key_digest INTEGER;
ALTER TABLE sheet_row ADD COLUMN statuses BLOB;
ALTER TABLE sheet_row ADD COLUMN remark TEXT;
ALTER TABLE sheet_row ADD COLUMN text TEXT;

CREATE TABLE mark (
  dedup_key   TEXT NOT NULL,                  -- the reminder that left it or that it holds, or only the key's part for the number
  kind        TEXT NOT NULL,                  -- REMINDED, IN_DOUBT, HELD, CANCELLED, ERASED or WIPED
  time        INTEGER NOT NULL,               -- the appointment's local time, in seconds since 1970
  is_deadline INTEGER NOT NULL,               -- 1: the appointment is unknown, and `time` is the reminder's expires_at_ms
  name_digest INTEGER NOT NULL,               -- 0: unknown, wiped or erased
  key_digest  INTEGER NOT NULL,               -- 0: none
  PRIMARY KEY (dedup_key, kind, time, is_deadline, name_digest, key_digest)
) STRICT, WITHOUT ROWID;
CREATE INDEX mark_time ON mark (is_deadline, time);

-- An update could rename a reminder that had gone. It gets back the name under which it went.
UPDATE sheet_row SET name = (SELECT value ->> 'name' FROM json_each(former) WHERE value ->> 'fate' = 'REQUESTED')
 WHERE json_valid(former) AND instr(former, '"fate":"REQUESTED"')
   AND dedup_key IN (SELECT dedup_key FROM inbox WHERE dedup_key GLOB 'batch:*' AND status IN ('SENDING', 'SENT', 'FAILED', 'ERROR'));

-- The program defines digest_of_name and digest_of_key.
UPDATE sheet_row SET (name_digest, key_digest) = (
  SELECT digest_of_name(value ->> 'secret', name), digest_of_key(value ->> 'secret', key_cell)
    FROM meta WHERE key = substr(dedup_key, 1, 5 + instr(substr(dedup_key, 7), ':')) AND json_valid(value));

-- A former hold under the row's present name counts only while its message has that hold.
INSERT OR IGNORE INTO mark
SELECT dedup_key, replace(one.value ->> 'fate', 'REQUESTED', 'REMINDED'),
       ifnull(unixepoch(substr(one.value ->> 'appointment', 1, 19)), one.value ->> 'expires_at_ms'), one.value ->> 'appointment' IS NULL,
       ifnull(digest_of_name(meta.value ->> 'secret', one.value ->> 'name'), 0),
       ifnull(digest_of_key(meta.value ->> 'secret', iif(one.value ->> 'fate' = 'CANCELLED', one.value ->> 'key_cell', NULL)), 0)
  FROM sheet_row CROSS JOIN json_each(iif(json_valid(former), former, '[]')) AS one
  LEFT JOIN meta ON meta.key = substr(dedup_key, 1, 5 + instr(substr(dedup_key, 7), ':')) AND json_valid(meta.value)
 WHERE one.value ->> 'fate' <> 'HELD' OR one.value ->> 'name' IS NOT name OR name IS NULL AND one.value ->> 'key_cell' IS NOT key_cell
    OR dedup_key IN (SELECT dedup_key FROM inbox WHERE status = 'HELD' AND instr(reason, 'HOLD:'));
UPDATE sheet_row SET former = NULL WHERE former IS NOT NULL;

-- The stopped reminders whose rows have left their list.
INSERT OR IGNORE INTO mark
SELECT dedup_key, iif(reason GLOB 'ROW_REMOVED:*', 'HELD', 'CANCELLED'), ifnull(unixepoch(substr(appointment, 1, 19)), expires_at_ms),
       appointment IS NULL, ifnull(name_digest, 0), iif(reason GLOB 'ROW_REMOVED:*', 0, ifnull(key_digest, 0))
  FROM inbox CROSS JOIN sheet_row USING (dedup_key)
 WHERE status = 'CANCELLED' AND number IS NULL AND expires_at_ms IS NOT NULL
   AND (ifnull(reason, '') NOT GLOB 'ROW_REMOVED:*' OR EXISTS (SELECT 1 FROM fact WHERE subject = message_id AND fact.kind = 'REMOVED_ON_HOLD'));

/*
# Your own application: the messages and cancellations that it inserts into onceward_message.
# Copy this file to /etc/onceward/jobs/messages.sql, and enter your database. See docs/developers/mysql.md.
type = "mysql"
port = 3306
database = "shop"
password = "file:messages.password"
# The table's times do not depend on a zone.
time_zone = "UTC"
overdue = "2m"
*/

-- Whatever the server's default is, a row that may still be rolled back must send nothing.
SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED;

SELECT JSON_OBJECT(
  'action', LOWER(action),
  'dedup_key', dedup_key,
  'kind', kind,
  'recipient', recipient,
  -- This makes an object of the text, and removes the line breaks of indented JSON. No payload can spoil a cancellation.
  'payload', JSON_EXTRACT(IF(LOWER(action) = 'cancel', NULL, payload), '$'),
  'not_before_ms', not_before_ms,
  'expires_at_ms', expires_at_ms,
  -- Empty text would make the row invalid, and so would lower case.
  'class', NULLIF(UPPER(class), ''))
FROM onceward_message
-- Select by the time of the insert. A cancellation has no send time, and the agent keeps a message until it is due.
WHERE inserted_at > UTC_TIMESTAMP() - INTERVAL 7 DAY
-- The first content of a key is its message, and any other is a correction.
ORDER BY inserted_at, id;

-- The new constraint accepts the same rows, so changing its text saves copying the table.
PRAGMA writable_schema = ON;
UPDATE sqlite_schema SET sql = replace(sql,
  'status IN (''PENDING'', ''SENDING'', ''SENT'', ''FAILED'', ''ERROR'', ''HELD'', ''PARKED'', ''SKIPPED'', ''EXPIRED'', ''CANCELLED'')',
  'status = ''PENDING'' OR status = ''SENDING'' OR status = ''SENT'' OR status = ''FAILED'' OR status = ''ERROR''
    OR status = ''HELD'' OR status = ''PARKED'' OR status = ''SKIPPED'' OR status = ''EXPIRED'' OR status = ''CANCELLED''')
 WHERE type = 'table' AND name = 'inbox';
PRAGMA writable_schema = RESET;

-- These also make other connections read the schema again.
DROP VIEW ended_message;
DROP INDEX inbox_ended;
CREATE INDEX inbox_ended ON inbox (status, updated_at_ms) WHERE status <> 'PENDING' AND status <> 'SENDING' AND status <> 'HELD' AND status <> 'PARKED';
CREATE VIEW ended_message AS
SELECT * FROM inbox INDEXED BY inbox_ended WHERE status <> 'PENDING' AND status <> 'SENDING' AND status <> 'HELD' AND status <> 'PARKED';

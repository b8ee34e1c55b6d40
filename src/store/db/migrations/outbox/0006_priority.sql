-- The agent ingests new rows by priority, and within one ordering_key in the order of their ids.
DROP INDEX IF EXISTS outbox_new;
CREATE INDEX IF NOT EXISTS outbox_queue ON outbox (priority) WHERE status = 'PENDING' OR status = 'PUBLISHING';
CREATE INDEX IF NOT EXISTS outbox_line ON outbox (ordering_key) WHERE ordering_key IS NOT NULL AND (status = 'PENDING' OR status = 'PUBLISHING');

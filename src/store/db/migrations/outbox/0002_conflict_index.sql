-- Without this index, every repeated insert scans all conflicts that are waiting for the agent.
CREATE INDEX IF NOT EXISTS outbox_conflict_key ON outbox_conflict (dedup_key);

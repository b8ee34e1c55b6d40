ALTER TABLE admission ADD COLUMN message_id TEXT;

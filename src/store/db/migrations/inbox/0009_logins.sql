-- Existing logins do not get the right to send to a list.
ALTER TABLE page_login ADD COLUMN may_send_lists INTEGER NOT NULL DEFAULT 0;
ALTER TABLE page_login ADD COLUMN id TEXT;

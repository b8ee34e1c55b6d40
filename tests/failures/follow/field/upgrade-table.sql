-- Rows that release 0.4.0 read differently. They are from 2027-01-01, and due an hour later.
CREATE TABLE onceward_log (
  id INTEGER PRIMARY KEY AUTOINCREMENT, created_at_ms DEFAULT 1798761600000, dedup_key, kind DEFAULT 'K', recipient DEFAULT '01000000001',
  payload DEFAULT '{}', action, not_before_ms DEFAULT 1798765200000, expires_at_ms, priority GENERATED ALWAYS AS (3)
);
INSERT INTO onceward_log (dedup_key) VALUES ('generated');
INSERT INTO onceward_log (dedup_key, created_at_ms) VALUES ('iso', '2027-01-01T00:00:00Z'), ('seconds', 1798761600);
INSERT INTO onceward_log (dedup_key, not_before_ms, expires_at_ms) VALUES ('fraction', 1798765200000.5, 0);
INSERT INTO onceward_log (dedup_key, payload) VALUES ('jsonb', x'7c47746578741761');
INSERT INTO onceward_log (dedup_key, action, not_before_ms) VALUES ('iso', 'reschedule', '2027-01-01T01:00:00Z');

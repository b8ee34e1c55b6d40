ALTER TABLE report ADD COLUMN vendor_ref TEXT;
ALTER TABLE report ADD COLUMN failed_channel TEXT;
ALTER TABLE report ADD COLUMN fallback_open INTEGER NOT NULL DEFAULT 0;
ALTER TABLE report ADD COLUMN final_failure INTEGER NOT NULL DEFAULT 0;
ALTER TABLE report ADD COLUMN account_trouble INTEGER NOT NULL DEFAULT 0;
ALTER TABLE report ADD COLUMN opt_out TEXT;
CREATE INDEX report_unmatched ON report (vendor_ref) WHERE message_id = '';
CREATE INDEX report_fallback ON report (at_ms) WHERE fallback_open;
CREATE INDEX inbox_vendor_ref ON inbox (vendor_ref) WHERE vendor_ref IS NOT NULL;
CREATE INDEX inbox_lookup ON inbox (destination, due_ms) WHERE status = 'ERROR';

-- Accepted messages whose final report has to be requested from the vendor.
CREATE TABLE awaited_report (
  message     INTEGER PRIMARY KEY,            -- inbox.id
  destination TEXT NOT NULL,
  since_ms    INTEGER NOT NULL,
  due_ms      INTEGER NOT NULL                -- time of the next request
) STRICT;
CREATE INDEX awaited_report_due ON awaited_report (destination, due_ms);

-- What is known about messages that lookups have not settled.
CREATE TABLE lookup (
  message       INTEGER PRIMARY KEY,          -- inbox.id
  claimed_at_ms INTEGER,                      -- start of a request that a crash kept out of `attempt`
  resemblances  TEXT,                         -- JSON array of the vendor's records that resemble the message
  error         TEXT                          -- why the last lookup failed
) STRICT;

-- The vendor account behind each destination. A row is reset when the destination gets another account.
CREATE TABLE vendor_account (
  destination     TEXT PRIMARY KEY,
  account         TEXT NOT NULL,              -- hash of the type, URL and account name
  trouble         TEXT,                       -- why the account cannot send
  is_reported     INTEGER NOT NULL DEFAULT 0, -- 1: the trouble shows only in delivery reports
  reports_from_ms INTEGER NOT NULL DEFAULT 0, -- reports of earlier requests neither stop nor resume sending
  report_cursor   TEXT,
  opt_out_cursor  TEXT,
  opt_out_error   TEXT,
  balance         REAL,
  balance_unit    TEXT,
  balance_at_ms   INTEGER,
  balance_error   TEXT
) STRICT, WITHOUT ROWID;

-- Opt-outs that vendors have reported. The hash remains, so that a repeated entry does not undo a removal.
CREATE TABLE vendor_opt_out (
  digest     TEXT PRIMARY KEY,
  seen_at_ms INTEGER NOT NULL,
  pending    TEXT,                            -- the opt-out as JSON, until it is in `suppress` and in every shared outbox
  is_copied  INTEGER NOT NULL DEFAULT 0       -- 1: it has been added to `suppress`
) STRICT, WITHOUT ROWID;
CREATE INDEX vendor_opt_out_pending ON vendor_opt_out (is_copied) WHERE pending IS NOT NULL;
CREATE INDEX vendor_opt_out_seen ON vendor_opt_out (seen_at_ms);

//! What a restore does with each table of the files that it replaces.
//!
//! The SQL runs on the restored file, with the replaced one attached as `replaced`. The rules run
//! in the order in which they are listed.
//!
//! # Invariants
//!
//! - **A restore forgets nothing that it can read.** Whatever the replaced files know that prevents
//!   a send or a loss survives. Each table has a rule here, and a test fails for a table without
//!   one. A key of `meta` is declared with its rule, in `src/store/inbox/meta_keys.rs`.

use std::borrow::Cow;
use std::cmp::Ordering;

use rusqlite::Connection;
use rusqlite::functions::FunctionFlags;

use crate::model::revision::Revision;
use crate::store::inbox::Meta;
use crate::store::inbox::meta_keys::OnRestore;
use crate::store::inbox::recovery::forks::FORKED;

pub(crate) struct Table {
    pub(crate) name: &'static str,
    pub(crate) rule: Rule,
}

/// How a restore combines the backup's table with the replaced file's.
pub(crate) enum Rule {
    /// [`crate::store::inbox::recovery::merge`] combines both copies of each message, and fills the
    /// table `merged` for later rules.
    Messages,
    /// `suppress` gets every opt-out that either replaced file has, and the agent rebuilds its
    /// index from that.
    OptOuts,
    /// Takes what the backup lacks.
    Union(&'static str),
    /// Takes the replaced file's state, if that file is the newer one. A new server's is not.
    Newer(&'static str),
    /// Takes both of these.
    UnionAndNewer(&'static str, &'static str),
    /// Applies the rule of each [`Meta`] key, and then these as [`Rule::UnionAndNewer`] does.
    Keys(&'static str, &'static str),
    /// The rule of another table covers it, or nothing in it prevents a send or a loss. The entry
    /// says which.
    Nothing,
}

impl Rule {
    pub(crate) fn apply(
        &self,
        restored: &rusqlite::Connection,
        is_newer: bool,
    ) -> rusqlite::Result<()> {
        restored.execute_batch(&self.sql(is_newer))
    }

    fn sql(&self, is_newer: bool) -> Cow<'static, str> {
        match *self {
            Self::Keys(union, newer) => {
                let keys = String::from_iter(Meta::ALL.iter().map(|key| key_rule(*key, is_newer)));
                format!("{keys}{}", Self::UnionAndNewer(union, newer).sql(is_newer)).into()
            }
            Self::UnionAndNewer(union, newer) if is_newer => format!("{union};{newer}").into(),
            Self::Union(sql) | Self::UnionAndNewer(sql, _) => sql.into(),
            Self::Newer(sql) if is_newer => sql.into(),
            Self::Newer(_) | Self::Messages | Self::OptOuts | Self::Nothing => "".into(),
        }
    }
}

fn key_rule(key: Meta, is_newer: bool) -> String {
    let is_key = key.sql();
    let into = "INTO main.meta SELECT key, value FROM replaced.meta WHERE";
    match key.on_restore() {
        OnRestore::Union => format!("INSERT OR IGNORE {into} {is_key};"),
        OnRestore::Newer if is_newer => format!("INSERT OR REPLACE {into} {is_key};"),
        OnRestore::Highest => format!(
            "INSERT {into} {is_key} ON CONFLICT DO UPDATE SET value = max(CAST(value AS INTEGER), CAST(excluded.value AS INTEGER));"
        ),
        OnRestore::Dropped => format!("DELETE FROM main.meta WHERE {is_key};"),
        OnRestore::Backup | OnRestore::Newer | OnRestore::Merged => String::new(),
    }
}

/// Defines the SQL functions that the rules of an outbox use. Each takes the restored and the
/// replaced file's revision of a row.
pub(crate) fn define_functions(outbox: &Connection) -> rusqlite::Result<()> {
    let flags = FunctionFlags::SQLITE_UTF8 | FunctionFlags::SQLITE_DETERMINISTIC;
    let both = |call: &rusqlite::functions::Context<'_>| {
        Ok::<_, rusqlite::Error>((call.get::<Revision>(0)?, call.get::<Revision>(1)?))
    };

    outbox.create_scalar_function("is_replaced_newer", 2, flags, move |call| {
        both(call).map(|(ours, theirs)| theirs.partial_cmp(&ours) == Some(Ordering::Greater))
    })?;
    outbox.create_scalar_function("fork_reason", 2, flags, move |call| {
        both(call).map(|(ours, theirs)| {
            (ours.partial_cmp(&theirs).is_none() && !ours.merged(&theirs).is_removal())
                .then_some(FORKED)
        })
    })?;
    outbox.create_scalar_function("merged_revision", 2, flags, move |call| {
        both(call).map(|(ours, theirs)| ours.merged(&theirs))
    })
}

const fn table(name: &'static str, rule: Rule) -> Table {
    Table { name, rule }
}

/// Two arguments of `json_set`: the path of an array, and its items in both definitions of a batch.
/// Release 0.3.0 has stored only the `$current` item of a `definition`.
#[rustfmt::skip]
macro_rules! items_of_both {
    ($table:literal, $path:literal, $current:literal) => {
        concat!(
            $path, ", json((WITH side (definition) AS (SELECT ", $table, ".value UNION ALL SELECT excluded.value)
                            SELECT json_group_array(json(item))
                              FROM (SELECT former.value AS item FROM side, json_each(definition, ", $path, ") AS former
                                    UNION SELECT ", $current, " FROM side WHERE definition ->> '$.written.before' IS NOT NULL)
                             WHERE item IS NOT NULL))"
        )
    };
}

/// The definition of each batch with the higher revision, in a table of keys and values, with the
/// lead times and deadlines of both. If the files have started a batch separately, one of its two
/// secrets is lost.
macro_rules! batches {
    ($table:literal) => {
        concat!(
            "INSERT INTO main.", $table, " (key, value) SELECT key, value FROM replaced.", $table, " WHERE key GLOB 'batch:*' AND json_valid(value)
             ON CONFLICT DO UPDATE SET value = iif(NOT json_valid(value), excluded.value, json_set(
               iif(excluded.value ->> 'secret' = value ->> 'secret' AND (excluded.value ->> 'revision', instr(excluded.value, '=(erased)') > 0)
                   > (value ->> 'revision', instr(value, '=(erased)') > 0), excluded.value, value),
               ", items_of_both!($table, "'$.leads'", "json_object('before', definition ->> '$.written.before', 'at', definition ->> 'at')"), ",
               ", items_of_both!($table, "'$.deadlines_ms'", "definition ->> 'expires_at_ms'"), ",
               '$.has_had_sending_day', json(iif(value ->> 'has_had_sending_day' OR excluded.value ->> 'has_had_sending_day', 'true', 'false')),
               '$.has_lost_secret', json(iif(excluded.value ->> 'secret' <> value ->> 'secret' OR value ->> 'has_lost_secret'
                                             OR excluded.value ->> 'has_lost_secret', 'true', 'false'))));"
        )
    };
}

/// The rules for `inbox.db`.
#[rustfmt::skip]
pub(crate) const INBOX: &[Table] = &[
    // A source stays removed unless it was added again later.
    table("source", Rule::UnionAndNewer(
        "INSERT OR IGNORE INTO main.source (name, path, added_at_ms, follows) SELECT name, path, added_at_ms, follows FROM replaced.source;
         DELETE FROM main.source WHERE 'SOURCE_REMOVED' = (
             SELECT kind FROM (SELECT at_ms, id, kind, subject FROM main.fact UNION ALL SELECT at_ms, id, kind, subject FROM replaced.fact)
              WHERE subject = source.name AND kind IN ('SOURCE_ADDED', 'SOURCE_REMOVED') ORDER BY at_ms DESC, id DESC LIMIT 1)
            AND name NOT IN (SELECT name FROM replaced.source JOIN replaced.fact ON subject = name AND kind = 'SOURCE_REMOVED')",
        "UPDATE main.source SET path = r.path, follows = r.follows FROM replaced.source AS r WHERE r.name = source.name",
    )),
    table("inbox", Rule::Messages),
    table("doubt", Rule::Nothing), // with its message
    table("attempt", Rule::Union(
        "INSERT INTO main.attempt (message, number, started_at_ms, connect_us, answer_us, outcome, http_status, code, reason)
         SELECT new_id, (SELECT coalesce(max(number), 0) FROM main.attempt WHERE message = new_id) + row_number() OVER (PARTITION BY new_id ORDER BY number),
                started_at_ms, connect_us, answer_us, outcome, http_status, code, reason
           FROM replaced.attempt AS r JOIN merged ON old_id = message
          WHERE NOT EXISTS (SELECT 1 FROM main.attempt AS own WHERE own.message = new_id
                               AND (own.started_at_ms, own.answer_us, own.outcome) = (r.started_at_ms, r.answer_us, r.outcome))",
    )),
    table("report", Rule::Union(
        "INSERT INTO main.report (at_ms, destination, item, message_id, delivery, code, text, vendor_ref, failed_channel, fallback_open,
                                  final_failure, account_trouble, opt_out)
         SELECT at_ms, destination, item, coalesce(new_message_id, message_id), delivery, code, text, vendor_ref, failed_channel, fallback_open,
                final_failure, account_trouble, opt_out
           FROM replaced.report LEFT JOIN merged ON old_message_id = message_id WHERE TRUE ORDER BY id
         ON CONFLICT DO UPDATE SET message_id = iif(message_id = '', excluded.message_id, message_id),
                                   fallback_open = fallback_open AND excluded.fallback_open, final_failure = final_failure OR excluded.final_failure
          WHERE (message_id, fallback_open, final_failure) <> (excluded.message_id, excluded.fallback_open, excluded.final_failure)",
    )),
    table("fact", Rule::Union(
        "INSERT OR IGNORE INTO main.fact (at_ms, subject, kind, value)
         SELECT at_ms, coalesce(new_message_id, subject), kind, value FROM replaced.fact LEFT JOIN merged ON old_message_id = subject ORDER BY id",
    )),
    table("audit", Rule::Union(
        "INSERT INTO main.audit (at_ms, who, did, target, before, after, note)
         SELECT at_ms, who, did, coalesce(new_message_id, target), before, after, note
           FROM replaced.audit AS r LEFT JOIN merged ON old_message_id = target
          WHERE NOT EXISTS (SELECT 1 FROM main.audit AS own WHERE own.target = coalesce(new_message_id, r.target)
                               AND (own.at_ms, own.who, own.did, own.before, own.after) IS (r.at_ms, r.who, r.did, r.before, r.after))
          ORDER BY id",
    )),
    table("request", Rule::Union(
        "INSERT OR IGNORE INTO main.request (at_ms, source, request_id, message_id, result, reason)
         SELECT at_ms, source, request_id, coalesce(new_message_id, message_id), result, reason
           FROM replaced.request LEFT JOIN merged ON old_message_id = message_id ORDER BY id",
    )),
    table("awaited_report", Rule::Union(
        "INSERT OR IGNORE INTO main.awaited_report (message, destination, since_ms, due_ms)
         SELECT new_id, destination, since_ms, due_ms FROM replaced.awaited_report JOIN merged ON old_id = message;
         DELETE FROM main.awaited_report WHERE (SELECT delivery FROM main.inbox WHERE id = message) IS NOT NULL",
    )),
    table("lookup", Rule::Union(
        "INSERT OR IGNORE INTO main.lookup (message, claimed_at_ms, resemblances, error)
         SELECT new_id, claimed_at_ms, resemblances, error FROM replaced.lookup JOIN merged ON old_id = message",
    )),
    table("wiped_recipient", Rule::Union(
        "INSERT OR IGNORE INTO main.wiped_recipient (message_id, digest, at_ms)
         SELECT new_message_id, digest, at_ms FROM replaced.wiped_recipient JOIN merged ON old_message_id = message_id",
    )),
    // Also the marks that the replaced messages show by their state, unless the backup has the same
    // row for them.
    table("mark", Rule::Union(
        "INSERT OR IGNORE INTO main.mark SELECT * FROM replaced.mark;
         INSERT OR IGNORE INTO main.mark
         SELECT dedup_key, iif(status IN ('SENDING', 'SENT', 'FAILED', 'ERROR'), 'REMINDED', 'IN_DOUBT') AS shown,
                unixepoch(substr(appointment, 1, 19)), 0, ifnull(name_digest, 0), 0
           FROM replaced.inbox CROSS JOIN replaced.sheet_row AS r USING (dedup_key)
          WHERE appointment IS NOT NULL AND (shown = 'REMINDED' OR id IN (SELECT message FROM replaced.doubt) AND not_before_ms <= updated_at_ms)
            AND (appointment, name_digest) IS NOT (SELECT appointment, name_digest FROM main.sheet_row WHERE dedup_key = r.dedup_key);
         UPDATE OR REPLACE main.mark SET name_digest = 0
          WHERE dedup_key IN (SELECT dedup_key FROM main.inbox WHERE fingerprint IS NOT NULL AND dedup_key GLOB 'batch:*')
             OR dedup_key || '-' IN (SELECT rtrim(dedup_key, '0123456789abcdef') FROM main.mark WHERE kind = 'ERASED')",
    )),
    // A wiped message keeps no row. A row without a message may have been erased since the
    // backup. A message that is as the replaced file has it gets that file's row. If the files
    // disagree about any other, it may have the text of either.
    table("sheet_row", Rule::UnionAndNewer(
        "INSERT OR IGNORE INTO main.sheet_row SELECT * FROM replaced.sheet_row;
         UPDATE main.sheet_row SET (appointment, name, name_digest) = (r.appointment, r.name, r.name_digest)
           FROM replaced.inbox AS theirs CROSS JOIN replaced.sheet_row AS r USING (dedup_key) CROSS JOIN main.inbox AS ours USING (source, dedup_key)
          WHERE r.dedup_key = sheet_row.dedup_key AND r.appointment IS NOT NULL
            AND (ours.revision, ours.payload, ours.expires_at_ms) IS (theirs.revision, theirs.payload, theirs.expires_at_ms);
         UPDATE main.sheet_row SET appointment = iif(r.appointment IS sheet_row.appointment, r.appointment, NULL),
                name_digest = iif(r.name_digest IS sheet_row.name_digest, r.name_digest, NULL), starts_held = sheet_row.starts_held | r.starts_held
           FROM replaced.sheet_row AS r WHERE r.dedup_key = sheet_row.dedup_key;
         DELETE FROM main.sheet_row WHERE dedup_key IN (SELECT dedup_key FROM main.inbox WHERE fingerprint IS NOT NULL AND dedup_key GLOB 'batch:*')",
        "UPDATE main.sheet_row SET (number, key_cell, key_digest, name) = (r.number, r.key_cell, r.key_digest, r.name)
           FROM replaced.sheet_row AS r WHERE r.dedup_key = sheet_row.dedup_key;
         DELETE FROM main.sheet_row WHERE dedup_key NOT IN (SELECT dedup_key FROM replaced.sheet_row)
            AND dedup_key NOT IN (SELECT dedup_key FROM main.inbox WHERE dedup_key GLOB 'batch:*')",
    )),
    table("opt_out", Rule::OptOuts),
    table("opt_out_key", Rule::Nothing),    // derived from opt_out
    table("opt_out_cursor", Rule::Nothing), // a position in the backup's own log
    // As with opt-outs, one that has ended or was forgotten may come back.
    table("job_refusal", Rule::Union(
        "INSERT OR IGNORE INTO main.job_refusal (job, phone, key, destination, channel, class, at_ms)
         SELECT job, phone, key, destination, channel, class, at_ms FROM replaced.job_refusal ORDER BY id",
    )),
    // An open question and a wait in either file stay.
    table("refusing_job", Rule::Union(
        "INSERT INTO main.refusing_job SELECT * FROM replaced.refusing_job WHERE TRUE
         ON CONFLICT DO UPDATE SET unconfirmed = coalesce(excluded.unconfirmed, unconfirmed),
                                   awaited_scopes = coalesce(excluded.awaited_scopes, awaited_scopes)",
    )),
    table("vendor_opt_out", Rule::Union("INSERT OR IGNORE INTO main.vendor_opt_out SELECT * FROM replaced.vendor_opt_out")),
    // A pause in either file stays.
    table("destination", Rule::Union(
        "INSERT INTO main.destination (name, paused_at_ms, paused_note)
         SELECT name, paused_at_ms, paused_note FROM replaced.destination WHERE paused_at_ms IS NOT NULL
         ON CONFLICT DO UPDATE SET paused_at_ms = excluded.paused_at_ms, paused_note = excluded.paused_note",
    )),
    // The backup's cursors stay, so that the vendor's lists are read again from there. By the
    // accounts, the next start recognises a destination that has another name in the backup.
    table("vendor_account", Rule::UnionAndNewer(
        "INSERT OR IGNORE INTO main.vendor_account (destination, account) SELECT destination, account FROM replaced.vendor_account",
        "UPDATE main.vendor_account SET trouble = r.trouble, is_reported = r.is_reported, reports_from_ms = r.reports_from_ms,
                answers_plainly = max(vendor_account.answers_plainly, r.answers_plainly), html_responses = r.html_responses
           FROM replaced.vendor_account AS r WHERE (r.destination, r.account) = (vendor_account.destination, vendor_account.account)",
    )),
    // The hashes and times depend on the file's own key and clock, so two tables cannot be mixed.
    table("admission", Rule::Newer(
        "DELETE FROM main.admission;
         INSERT INTO main.admission SELECT * FROM replaced.admission;
         DELETE FROM main.meta WHERE key GLOB 'limits *';
         INSERT INTO main.meta SELECT key, value FROM replaced.meta WHERE key GLOB 'limits *'",
    )),
    // Prometheus reads a lower counter as a reset.
    table("tally", Rule::Newer(
        "DELETE FROM main.tally WHERE day IN (SELECT day FROM replaced.tally);
         INSERT INTO main.tally SELECT * FROM replaced.tally",
    )),
    table("meta", Rule::Keys(
        concat!(batches!("meta"),
        "INSERT OR IGNORE INTO main.meta SELECT key, value FROM replaced.meta WHERE key = 'destination names';
         UPDATE main.meta SET value = json_set(meta.value, '$.former', json_patch(r.value -> 'former', meta.value -> 'former'))
           FROM replaced.meta AS r WHERE r.key = meta.key AND r.key = 'destination names'"),
        "UPDATE main.meta SET value = max(CAST(value AS INTEGER), (SELECT ifnull(max(id), 0) FROM replaced.inbox)) WHERE key = 'counter enqueued';
         UPDATE main.meta SET value = json_set(r.value, '$.former', json_patch(meta.value -> 'former', r.value -> 'former'))
           FROM replaced.meta AS r WHERE r.key = meta.key AND r.key = 'destination names'",
    )),
    // The newer file knows what was handled or erased since.
    table("unused_input", Rule::Newer("DELETE FROM main.unused_input; INSERT INTO main.unused_input SELECT * FROM replaced.unused_input")),
    // A job without a record is new again. But advertising would not wait for a job of opt-outs, so
    // that one stays unless it was removed.
    table("job", Rule::UnionAndNewer(
        "INSERT OR IGNORE INTO main.job SELECT * FROM replaced.job",
        "DELETE FROM main.job WHERE command <> 'suppress' OR name IN (SELECT target FROM replaced.audit WHERE did = 'REMOVE_JOB');
         INSERT OR REPLACE INTO main.job SELECT * FROM replaced.job",
    )),
    table("event", Rule::Nothing),      // each merged result is a new event
    table("day", Rule::Nothing),        // retention counts merged messages from the restore on
    table("calendar", Rule::Nothing),   // derived from the time zone
    table("problem", Rule::Nothing),    // the next agent finds its own
    table("turn", Rule::Nothing),       // numbers the backup's own history
    table("page_login", Rule::Nothing), // all logins end, so that no revoked one returns
];

/// SQL that ranks the status of the outbox row with this alias. A row that an update removed from
/// its list may return, so it still waits.
macro_rules! progress {
    ($row:literal) => {
        concat!(
            "CASE ",
            $row,
            ".status WHEN 'SENT' THEN 5 WHEN 'FAILED' THEN 4 WHEN 'ERROR' THEN 3
                                   WHEN 'PENDING' THEN 0 WHEN 'PUBLISHING' THEN 0 WHEN 'PUBLISHED' THEN 1
                                   ELSE iif(",
            $row,
            ".reason GLOB 'ROW_REMOVED:*' AND ",
            $row,
            ".recipient <> '', 1, 2) END"
        )
    };
}

/// SQL: the restored row `outbox` and the replaced row `r` stand for one message. A wiped row has
/// no content to compare.
macro_rules! same_message {
    () => {
        "r.dedup_key = outbox.dedup_key
         AND (r.message_id = outbox.message_id OR (r.kind, r.recipient, r.payload) = (outbox.kind, outbox.recipient, outbox.payload)
              OR r.recipient = '' OR outbox.recipient = '' OR r.message_id GLOB 'ow-l*' OR outbox.message_id GLOB 'ow-l*')"
    };
}

/// SQL: the revisions of the restored row `outbox` in both files, with `$between` them.
macro_rules! revisions {
    ($between:literal) => {
        concat!(
            "(SELECT value FROM main.outbox_meta WHERE key = 'revision:' || outbox.dedup_key)",
            $between,
            "(SELECT value FROM replaced.outbox_meta WHERE key = 'revision:' || outbox.dedup_key)"
        )
    };
}

/// SQL: the rows `outbox` and `r` are one message that may still go.
macro_rules! both_wait {
    () => {
        concat!(
            same_message!(),
            " AND ",
            progress!("outbox"),
            " < 2 AND ",
            progress!("r"),
            " < 2"
        )
    };
}

/// The rules for an outbox. The triggers that guard its rows against applications are off while
/// they run.
#[rustfmt::skip]
pub(crate) const OUTBOX: &[Table] = &[
    table("suppress", Rule::OptOuts),
    table("suppress_log", Rule::Nothing), // the triggers of suppress write it
    table("outbox_conflict", Rule::Union(
        "INSERT INTO main.outbox_conflict (dedup_key, kind, recipient, payload, class, destination, ordering_key, priority, not_before_ms,
                                           expires_at_ms, traceparent, created_at_ms)
         SELECT dedup_key, kind, recipient, payload, class, destination, ordering_key, priority, not_before_ms, expires_at_ms, traceparent, created_at_ms
           FROM replaced.outbox_conflict AS r
          WHERE (kind, recipient, payload) NOT IN (SELECT kind, recipient, payload FROM main.outbox_conflict WHERE dedup_key = r.dedup_key)
          ORDER BY id",
    )),
    table("outbox", Rule::UnionAndNewer(
        concat!(
        // A waiting row with other content under a key of the backup.
        "INSERT INTO main.outbox_conflict (dedup_key, kind, recipient, payload, class, destination, ordering_key, priority, not_before_ms,
                                           expires_at_ms, traceparent, created_at_ms)
         SELECT r.dedup_key, r.kind, r.recipient, r.payload, r.class, r.destination, r.ordering_key, r.priority, r.not_before_ms,
                r.expires_at_ms, r.traceparent, r.created_at_ms
           FROM replaced.outbox AS r JOIN main.outbox USING (dedup_key) WHERE ", progress!("r"), " < 2 AND NOT (", same_message!(), ");",
        // A row that has come further, with the text that it had by then.
        "UPDATE main.outbox SET (class, payload, expires_at_ms) = (r.class, r.payload, r.expires_at_ms)
           FROM replaced.outbox AS r WHERE ", same_message!(), " AND (r.kind, r.recipient) = (outbox.kind, outbox.recipient) AND r.recipient <> ''
            AND ", progress!("r"), " >= 2 AND ", progress!("outbox"), " < 2;",
        "UPDATE main.outbox SET status = r.status, reason = r.reason, not_before_ms = r.not_before_ms, updated_at_ms = r.updated_at_ms,
                                message_id = iif(outbox.status = 'PENDING', r.message_id, outbox.message_id)
           FROM replaced.outbox AS r WHERE ", same_message!(), "
            AND (", progress!("r"), ", coalesce(r.updated_at_ms, 0)) > (", progress!("outbox"), ", coalesce(outbox.updated_at_ms, 0))
            AND (", progress!("r"), " >= 2 OR ", revisions!(" IS "), ");",
        // A row that the agent has changed since, or differently.
        "UPDATE main.outbox SET (status, reason, class, payload, not_before_ms, expires_at_ms, updated_at_ms, message_id) =
                (r.status, r.reason, r.class, r.payload, r.not_before_ms, r.expires_at_ms, r.updated_at_ms, r.message_id)
           FROM replaced.outbox AS r WHERE ", both_wait!(), "
            AND (is_replaced_newer(", revisions!(", "), ") OR outbox.status = 'CANCELLED' AND fork_reason(", revisions!(", "), ") IS NOT NULL);
         UPDATE main.outbox SET status = 'PUBLISHED', reason = fork_reason(", revisions!(", "), ")
           FROM replaced.outbox AS r WHERE ", both_wait!(), " AND fork_reason(", revisions!(", "), ") IS NOT NULL;",
        // An erasure.
        "UPDATE main.outbox SET recipient = '', payload = r.payload, ordering_key = r.ordering_key
           FROM replaced.outbox AS r WHERE r.dedup_key = outbox.dedup_key AND r.recipient = '' AND r.payload GLOB '[0-9]:*'
            AND (outbox.payload, outbox.ordering_key) IS NOT (r.payload, r.ordering_key) AND ", progress!("outbox"), " >= 2;",
        // A row that the backup lacks.
        "INSERT INTO main.outbox (dedup_key, kind, recipient, payload, class, destination, ordering_key, priority, not_before_ms, expires_at_ms,
                                  traceparent, created_at_ms, status, message_id, reason, updated_at_ms)
         SELECT dedup_key, kind, recipient, payload, class, destination, ordering_key, priority, not_before_ms, expires_at_ms,
                traceparent, created_at_ms, status, message_id, reason, updated_at_ms
           FROM replaced.outbox AS r WHERE NOT EXISTS (SELECT 1 FROM main.outbox WHERE dedup_key = r.dedup_key) ORDER BY id"),
        // An application may change or delete a row until it is ingested. A missing row may also
        // have been lost, so it is only held.
        concat!(
        "UPDATE main.outbox SET (kind, recipient, payload, class, destination, ordering_key, priority, not_before_ms, expires_at_ms) =
                (r.kind, r.recipient, r.payload, r.class, r.destination, r.ordering_key, r.priority, r.not_before_ms, r.expires_at_ms)
           FROM replaced.outbox AS r WHERE (r.dedup_key, r.message_id) = (outbox.dedup_key, outbox.message_id)
            AND ", progress!("outbox"), " < 2 AND ", progress!("r"), " >= ", progress!("outbox"), " AND ", revisions!(" IS "), ";",
        "UPDATE main.outbox SET reason = 'ROW_CHANGED: its row was no longer in the outbox.db that a restore replaced'
          WHERE status = 'PENDING' AND NOT EXISTS (SELECT 1 FROM replaced.outbox AS r WHERE r.dedup_key = outbox.dedup_key)"),
    )),
    table("outbox_request", Rule::Union(
        "UPDATE main.outbox_request SET result = r.result, reason = r.reason, answered_at_ms = r.answered_at_ms
           FROM replaced.outbox_request AS r WHERE r.request_id = outbox_request.request_id AND outbox_request.result IS NULL;
         INSERT INTO main.outbox_request (dedup_key, action, not_before_ms, request_id, message_id, result, reason, answered_at_ms, last_conflict_id)
         SELECT dedup_key, action, not_before_ms, request_id,
                (SELECT message_id FROM main.outbox WHERE dedup_key = r.dedup_key AND r.message_id IS NOT NULL), result, reason, answered_at_ms,
                (SELECT max(id) FROM main.outbox_conflict WHERE dedup_key = r.dedup_key AND r.last_conflict_id IS NOT NULL)
           FROM replaced.outbox_request AS r
          WHERE request_id IS NULL OR request_id NOT IN (SELECT request_id FROM main.outbox_request WHERE request_id IS NOT NULL) ORDER BY id",
    )),
    table("outbox_meta", Rule::Union(concat!(
        batches!("outbox_meta"),
        "INSERT INTO main.outbox_meta SELECT key, value FROM replaced.outbox_meta WHERE key GLOB 'revision:*'
         ON CONFLICT DO UPDATE SET value = merged_revision(value, excluded.value);
         INSERT OR IGNORE INTO main.outbox_meta SELECT key, value FROM replaced.outbox_meta WHERE key GLOB 'correction:*' OR key GLOB 'unused:*' OR key GLOB 'disputed:*'
             OR key GLOB 'repeated:*' OR key GLOB 'refusals:*'",
    ))),
];

/// The rules that a mirror needs besides [`OUTBOX`]. They apply only to an intact file, because a
/// record without its message would hide a row.
#[rustfmt::skip]
pub(crate) const MIRROR: &[Table] = &[
    table("log_row", Rule::UnionAndNewer(
        "INSERT INTO main.log_row SELECT * FROM replaced.log_row WHERE TRUE
         ON CONFLICT DO UPDATE SET is_disputed = 1 WHERE excluded.is_disputed",
        "INSERT OR REPLACE INTO main.outbox_meta SELECT key, value FROM replaced.outbox_meta WHERE key = 'log'",
    )),
];

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::store::db;

    #[test]
    fn every_table_has_exactly_one_rule() {
        for (parts, rules) in [
            (&["inbox"][..], INBOX),
            (&["outbox", "opt-outs"][..], OUTBOX),
        ] {
            let connection = rusqlite::Connection::open_in_memory().unwrap();
            parts
                .iter()
                .for_each(|part| connection.execute_batch(db::schema(part)).unwrap());
            let mut select = connection
                .prepare("SELECT name FROM sqlite_schema WHERE type = 'table'")
                .unwrap();
            let tables: BTreeSet<String> = select
                .query_map([], |row| row.get(0))
                .unwrap()
                .map(Result::unwrap)
                .collect();
            assert_eq!(
                tables,
                rules.iter().map(|table| table.name.to_owned()).collect()
            );
            assert_eq!(tables.len(), rules.len());
        }
    }
}

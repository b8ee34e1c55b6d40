//! Logins for the web page. A login begins as a single-use link, which becomes a browser session
//! when opened.

use rusqlite::{Connection, OptionalExtension, Row, params};
use serde::{Deserialize, Serialize};

use crate::store::inbox::Turn;

const ID_LENGTH: usize = 8;

/// A link or a browser session, without its secret.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct StoredLogin {
    /// The login's id, which stays the same when the link becomes a session.
    pub id: String,
    /// The name in the audit log.
    pub who: String,
    /// The link has not been used yet.
    pub is_link: bool,
    /// False for a read-only login.
    pub may_act: bool,
    /// Whether the login may send to a list.
    pub may_send_lists: bool,
    /// When the link or session expires, UTC milliseconds.
    pub expires_at_ms: i64,
}

impl StoredLogin {
    fn read(row: &Row<'_>) -> rusqlite::Result<Self> {
        let id: Option<String> = row.get("id")?;
        let digest: String = row.get("digest")?;
        Ok(Self {
            id: id.unwrap_or_else(|| login_id(&digest)),
            who: row.get("who")?,
            is_link: row.get("is_link")?,
            may_act: row.get("may_act")?,
            may_send_lists: row.get("may_send_lists")?,
            expires_at_ms: row.get("until_ms")?,
        })
    }
}

pub(crate) fn login_id(link_digest: &str) -> String {
    link_digest.chars().take(ID_LENGTH).collect()
}

impl Turn<'_> {
    pub(crate) fn remove_login(&self, id: &str) -> rusqlite::Result<()> {
        let sql = "DELETE FROM page_login WHERE coalesce(id, substr(digest, 1, length(?1))) = ?1";
        self.execute(sql, [id]).map(drop)
    }

    pub(crate) fn allow_sending_lists(&self, digest: &str) -> rusqlite::Result<()> {
        self.execute(
            "UPDATE page_login SET may_send_lists = 1 WHERE digest = ?1",
            [digest],
        )
        .map(drop)
    }

    /// Adds a single-use link that expires at `until_ms`.
    pub fn add_login_link(
        &self,
        digest: &str,
        who: &str,
        may_act: bool,
        until_ms: i64,
    ) -> rusqlite::Result<()> {
        self.execute("DELETE FROM page_login WHERE until_ms < ?1", [self.now_ms])?;
        self.execute(
            "INSERT INTO page_login (digest, is_link, who, may_act, until_ms) VALUES (?1, 1, ?2, ?3, ?4)",
            params![digest, who, may_act, until_ms],
        )
        .map(drop)
    }

    /// Turns a link into a session, given the digests of both. False if the link is used or
    /// expired.
    pub fn open_login_link(
        &self,
        link: &str,
        browser: &str,
        until_ms: i64,
    ) -> rusqlite::Result<bool> {
        let opened = self.execute(
            "UPDATE page_login SET digest = ?2, is_link = 0, until_ms = ?3, id = ?5 WHERE digest = ?1 AND is_link = 1 AND until_ms > ?4",
            params![link, browser, until_ms, self.now_ms, login_id(link)],
        )?;
        Ok(opened == 1)
    }
}

pub(crate) fn find_login(
    inbox: &Connection,
    digest: &str,
    now_ms: i64,
) -> rusqlite::Result<Option<StoredLogin>> {
    inbox
        .prepare_cached("SELECT * FROM page_login WHERE digest = ?1 AND until_ms > ?2")?
        .query_row(params![digest, now_ms], StoredLogin::read)
        .optional()
}

pub(crate) fn list(inbox: &Connection, now_ms: i64) -> rusqlite::Result<Vec<StoredLogin>> {
    inbox
        .prepare_cached("SELECT * FROM page_login WHERE until_ms > ?1 ORDER BY until_ms DESC")?
        .query_map([now_ms], StoredLogin::read)?
        .collect()
}

/// Deletes all logins from a backup, so that restoring it cannot revive a revoked login.
pub(crate) fn remove_all(inbox: &Connection) -> rusqlite::Result<()> {
    inbox.execute("DELETE FROM page_login", []).map(drop)
}

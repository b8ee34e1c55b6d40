//! Who may use the page. A login is a link first, and the browser's that opens it afterwards.

use rusqlite::{Connection, OptionalExtension, params};

use super::Turn;

/// Somebody who uses the page.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Login {
    /// For the audit trail.
    pub who: String,
    /// False: only look.
    pub may_act: bool,
}

impl Turn<'_> {
    /// Adds a link that can be opened once, until then.
    pub fn add_login_link(&self, digest: &str, login: &Login, until_ms: i64) -> rusqlite::Result<()> {
        self.execute("DELETE FROM page_login WHERE until_ms < ?1", [self.now_ms])?;
        self.execute(
            "INSERT INTO page_login (digest, is_link, who, may_act, until_ms) VALUES (?1, 1, ?2, ?3, ?4)",
            params![digest, login.who, login.may_act, until_ms],
        )
        .map(drop)
    }

    /// Makes a link a browser's login. False if it was opened before, or is too old.
    pub fn open_login_link(&self, link: &str, browser: &str, until_ms: i64) -> rusqlite::Result<bool> {
        let opened = self.execute(
            "UPDATE page_login SET digest = ?2, is_link = 0, until_ms = ?3 WHERE digest = ?1 AND is_link = 1 AND until_ms > ?4",
            params![link, browser, until_ms, self.now_ms],
        )?;
        Ok(opened == 1)
    }
}

/// The login of a browser.
pub fn login(inbox: &Connection, browser: &str, now_ms: i64) -> rusqlite::Result<Option<Login>> {
    inbox
        .prepare_cached(
            "SELECT who, may_act FROM page_login WHERE digest = ?1 AND is_link = 0 AND until_ms > ?2",
        )?
        .query_row(params![browser, now_ms], |row| {
            Ok(Login { who: row.get("who")?, may_act: row.get("may_act")? })
        })
        .optional()
}

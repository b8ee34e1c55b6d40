//! The stored state of a destination's vendor account: trouble, balance, and the cursors for
//! polling reports and opt-outs.

use std::fmt;

use rusqlite::{Connection, OptionalExtension, params};
use serde::{Deserialize, Serialize};

use crate::config::DestinationSettings;
use crate::model::message::DestinationName;
use crate::model::reports::Balance;
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::rules::names::account_hash;
use crate::store::inbox::{Signal, Turn};

/// The part of an account's trouble that survives a restart.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct AccountState {
    /// Why the account cannot send.
    pub trouble: Option<String>,
    /// The vendor accepts messages, and shows the trouble only in their reports.
    pub is_reported: bool,
    /// Reports about requests made before this time neither stop nor resume sending.
    pub reports_from_ms: i64,
}

/// Where the next polls of the vendor's reports and opt-outs continue.
#[derive(Clone, Debug, Default)]
pub(crate) struct Cursors {
    pub report_cursor: Option<String>,
    pub opt_out_cursor: Option<String>,
}

/// The balance that the vendor last reported.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct AccountBalance {
    /// The funds left.
    pub amount: f64,
    /// A currency such as `KRW`.
    pub unit: String,
    /// When it was read, in UTC milliseconds.
    pub at_ms: i64,
    /// Whether it is below `low_balance`.
    pub low: bool,
}

impl AccountBalance {
    pub(crate) fn new(
        Balance { amount, unit }: Balance,
        at_ms: i64,
        destination: &DestinationSettings,
    ) -> Self {
        let threshold = destination
            .low_balance
            .unwrap_or(if unit == "KRW" { 10_000 } else { 10 });
        Self {
            low: threshold > 0 && amount < threshold.into(),
            amount,
            unit,
            at_ms,
        }
    }
}

impl fmt::Display for AccountBalance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", (self.amount * 100.0).round() / 100.0, self.unit)
    }
}

/// What `status` and the alerts show of an account.
#[derive(Default)]
pub(crate) struct AccountFacts {
    pub balance: Option<AccountBalance>,
    pub balance_error: Option<String>,
    pub opt_out_error: Option<String>,
    /// See [`AccountState::is_reported`].
    pub has_reported_trouble: bool,
}

impl AccountFacts {
    pub(crate) fn read(
        inbox: &Connection,
        destination: &DestinationSettings,
    ) -> rusqlite::Result<Self> {
        let can = destination.capabilities();
        let facts = inbox
            .prepare_cached("SELECT * FROM vendor_account WHERE destination = ?1 AND account = ?2")?
            .query_row([&destination.name, &account_hash(destination)], |row| {
                let mut facts = Self {
                    has_reported_trouble: row.get("is_reported")?,
                    ..Self::default()
                };
                if let Some(amount) = row.get::<_, Option<f64>>("balance")?
                    && can.balance
                {
                    let balance = Balance {
                        amount,
                        unit: row.get("balance_unit")?,
                    };
                    let at_ms = row.get("balance_at_ms")?;
                    facts.balance = Some(AccountBalance::new(balance, at_ms, destination));
                }
                if can.balance {
                    facts.balance_error = row.get("balance_error")?;
                }
                if can.poll_opt_outs.is_some() {
                    facts.opt_out_error = row.get("opt_out_error")?;
                }
                Ok(facts)
            });
        Ok(facts.optional()?.unwrap_or_default())
    }
}

impl Turn<'_> {
    /// At startup: loads the state of a destination's account, and discards that of a previous
    /// account.
    pub(crate) fn open_account(
        &self,
        destination: &DestinationSettings,
    ) -> rusqlite::Result<AccountState> {
        let key = [&destination.name, &account_hash(destination)];
        self.execute(
            "DELETE FROM vendor_account WHERE destination = ?1 AND account <> ?2",
            key,
        )?;
        self.execute(
            "INSERT OR IGNORE INTO vendor_account (destination, account) VALUES (?1, ?2)",
            key,
        )?;

        self.query_row(
            "SELECT * FROM vendor_account WHERE destination = ?1",
            [&destination.name],
            |row| from_row!(row => AccountState { trouble, is_reported, reports_from_ms }),
        )
    }

    pub(crate) fn store_account(
        &self,
        destination: &DestinationName,
        state: &AccountState,
    ) -> rusqlite::Result<()> {
        self.execute(
            "UPDATE vendor_account SET trouble = ?2, is_reported = ?3, reports_from_ms = ?4 WHERE destination = ?1",
            params![destination, state.trouble, state.is_reported, state.reports_from_ms],
        )
        .map(drop)
    }

    pub(crate) fn cursors(&self, destination: &DestinationName) -> rusqlite::Result<Cursors> {
        let sql = "SELECT report_cursor, opt_out_cursor FROM vendor_account WHERE destination = ?1";
        let found = self.query_row(
            sql,
            [destination],
            |row| from_row!(row => Cursors { report_cursor, opt_out_cursor }),
        );
        Ok(found.optional()?.unwrap_or_default())
    }

    pub(crate) fn store_report_cursor(
        &self,
        destination: &DestinationName,
        cursor: Option<&str>,
    ) -> rusqlite::Result<()> {
        self.set_account_column(destination, "report_cursor", cursor)
    }

    pub(crate) fn store_opt_out_cursor(
        &self,
        destination: &DestinationName,
        cursor: Option<&str>,
    ) -> rusqlite::Result<()> {
        self.set_account_column(destination, "opt_out_error", None)?;
        self.set_account_column(destination, "opt_out_cursor", cursor)
    }

    pub(crate) fn store_opt_out_error(
        &self,
        destination: &DestinationName,
        error: &str,
    ) -> rusqlite::Result<()> {
        self.set_account_column(destination, "opt_out_error", Some(error))
    }

    pub(crate) fn store_balance_error(
        &self,
        destination: &DestinationName,
        error: &str,
    ) -> rusqlite::Result<()> {
        self.set_account_column(destination, "balance_error", Some(error))
    }

    pub(crate) fn store_balance(
        &self,
        destination: &DestinationName,
        balance: Option<&Balance>,
    ) -> rusqlite::Result<()> {
        let (amount, unit) = balance
            .map(|balance| (balance.amount, &balance.unit))
            .unzip();

        let mut was_lower =
            self.prepare("SELECT 1 FROM vendor_account WHERE destination = ?1 AND balance < ?2")?;
        if was_lower.exists(params![destination, amount])? {
            self.signal(destination, Signal::BalanceRose);
        }

        self.execute(
            "UPDATE vendor_account SET balance = ?2, balance_unit = ?3, balance_at_ms = ?4, balance_error = NULL WHERE destination = ?1",
            params![destination, amount, unit, self.now_ms],
        )
        .map(drop)
    }

    /// Sets one column of `vendor_account`. Writes nothing if the value is unchanged, which avoids
    /// a commit.
    fn set_account_column(
        &self,
        destination: &DestinationName,
        column: &str,
        value: Option<&str>,
    ) -> rusqlite::Result<()> {
        let sql = format!(
            "UPDATE vendor_account SET {column} = ?2 WHERE destination = ?1 AND {column} IS NOT ?2"
        );
        self.execute(&sql, params![destination, value]).map(drop)
    }
}

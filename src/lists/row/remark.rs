//! What the report says about one row.

use serde::{Deserialize, Serialize};

use crate::base::text::remark::{Remark, Remedy};
use crate::model::reason::Reason;
use crate::model::unused::UnusedInput;

#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct RowRemark {
    /// As the spreadsheet numbers it.
    pub(crate) row: u32,
    pub(crate) column: Option<String>,
    /// The customer's, if the sheet has a column for it.
    pub(crate) name: Option<String>,
    /// Its local time, if that can be read.
    pub(crate) appointment: Option<String>,
    #[serde(flatten)]
    pub(crate) remark: Remark,
}

impl RowRemark {
    /// The record of this row as unused input. It has the code instead of the text, which can quote
    /// the cell.
    pub(crate) fn as_unused(&self, origin: &str, key: &str) -> UnusedInput {
        let letter = self
            .column
            .as_ref()
            .and_then(|column| column.split(' ').next());
        let field = format!(
            "row {}{}",
            self.row,
            letter
                .map(|letter| format!(", column {letter}"))
                .unwrap_or_default()
        );
        let why = self.remark.code.to_lowercase().replace('_', " ");

        UnusedInput::new(origin, Some(key), &field, &why)
    }

    pub(crate) fn needs_date_order(&self) -> bool {
        self.remark.remedy == Some(Remedy::DateOrder)
    }

    pub(crate) fn new(row: u32, remark: Remark) -> Self {
        Self {
            row,
            column: None,
            name: None,
            appointment: None,
            remark,
        }
    }

    pub(crate) fn from_reason(row: u32, reason: &str) -> Self {
        let Reason { code, detail } = Reason::parse(reason);
        let remark = Remark::new(code.as_str(), detail.to_owned(), String::new());
        Self::new(row, remark)
    }
}

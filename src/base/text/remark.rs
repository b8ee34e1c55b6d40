//! A sentence about a user's file, in both languages of the page.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct Remark {
    /// Stable, for programs.
    pub(crate) code: String,
    pub(crate) text: String,
    /// Empty if `code` is a reason code, which the page translates itself.
    #[serde(skip)]
    pub(crate) korean: String,
}

macro_rules! remark {
    ($code:expr, $english:literal, $korean:literal) => {
        $crate::base::text::remark::Remark {
            code: $code.to_owned(),
            text: format!($english),
            korean: format!($korean),
        }
    };
}
pub(crate) use remark;

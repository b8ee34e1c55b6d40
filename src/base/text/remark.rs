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
    /// The remedy that the text offers, if the code alone does not tell it.
    #[serde(skip)]
    pub(crate) remedy: Option<Remedy>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Remedy {
    IgnoreColumn,
    KeyColumn,
    /// Say that the text is no advertising.
    Notice,
    /// Upload the file under this list's name.
    OtherList(String),
    /// Say which of a column's values mean that the customer has agreed to advertising.
    Values(Box<ColumnValues>),
    /// Say whether the day or the month comes first.
    DateOrder,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct ColumnValues {
    pub(crate) column: String,
    pub(crate) values: Vec<String>,
    pub(crate) may_ignore: bool,
}

impl Remark {
    pub(crate) fn new(code: &str, text: String, korean: String) -> Self {
        Self {
            code: code.to_owned(),
            text,
            korean,
            remedy: None,
        }
    }

    pub(crate) fn offering(mut self, remedy: Remedy) -> Self {
        self.remedy = Some(remedy);
        self
    }
}

macro_rules! remark {
    ($code:expr, $english:literal, $korean:literal) => {
        $crate::base::text::remark::Remark::new($code, format!($english), format!($korean))
    };
}
pub(crate) use remark;

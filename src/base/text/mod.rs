//! Text as people type, paste and save it: encodings, line endings, invisible characters, dates and
//! times.

pub(crate) mod charset;
pub(crate) mod day_words;
pub(crate) mod euckr;
pub(crate) mod format;
pub(crate) mod identifier;
pub(crate) mod invisible;
pub(crate) mod language;
pub(crate) mod limits;
pub(crate) mod lines;
pub(crate) mod normalize;
pub(crate) mod pattern;
pub(crate) mod remark;
pub(crate) mod shell;
pub(crate) mod spreadsheet;
pub(crate) mod time;

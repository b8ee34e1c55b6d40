//! The commands for lists: `send` uploads one, and `batch` shows its progress.

mod batch;
mod preview;
mod questions;
mod send;

pub(super) use self::batch::{BatchArgs, batch};
pub(super) use self::preview::{print_preview, summary};
pub(super) use self::send::{SendArgs, send};

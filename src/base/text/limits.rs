//! Size limits of all input, as listed in `docs/reference/limits.md`.

use std::fmt;
use std::io::{self, ErrorKind, Read};

/// One line. Holds the largest payload even if JSON escapes every character.
pub(crate) const LINE: Limit = Limit(512 << 10);
pub(crate) const SETTINGS_FILE: Limit = Limit(4 << 20);
pub(crate) const ID_LIST: Limit = Limit(32 << 20);
/// A CSV file or workbook, and the text of all its cells.
pub(crate) const TABLE_FILE: Limit = Limit(128 << 20);
/// A file that is sent to the agent, which reads it in memory.
pub(crate) const UPLOAD: Limit = Limit(10 << 20);
/// The lines of a job's run.
pub(crate) const JOB_OUTPUT: Limit = Limit(64 << 20);
/// The number of those lines, if they exceed [`UPLOAD`].
pub(crate) const JOB_LINES: u64 = 60_000;
/// All parts of an xlsx file after decompression.
pub(crate) const UNPACKED_WORKBOOK: Limit = Limit(256 << 20);
/// The shared strings or styles of an xlsx file. Unlike sheets, they are not streamed.
pub(crate) const WORKBOOK_PART: Limit = Limit(64 << 20);
/// A file of JSON lines, which is streamed.
pub(crate) const MESSAGE_FILE: Limit = Limit(16 << 30);
pub(crate) const CELLS: usize = 10_000_000;
/// Cells in a workbook that the agent itself reads.
pub(crate) const UPLOADED_CELLS: usize = 2_000_000;
/// The text of those cells, and the workbook's shared strings.
pub(crate) const UPLOADED_TEXT: Limit = Limit(24 << 20);
/// The styles of a workbook that the agent itself reads.
pub(crate) const UPLOADED_STYLES: Limit = Limit(4 << 20);
/// Columns in a table, as in Excel.
pub(crate) const COLUMNS: u32 = 16_384;

/// A maximum size in bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limit(pub(crate) u64);

impl Limit {
    /// Reads all of the input, unless it exceeds the limit.
    pub(crate) fn read(self, input: impl Read) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        input.take(self.0 + 1).read_to_end(&mut bytes)?;

        self.check("the file", bytes.len() as u64)?;
        Ok(bytes)
    }

    pub(crate) fn check(self, subject: &str, bytes: u64) -> io::Result<()> {
        if bytes > self.0 {
            return Err(invalid(format!(
                "{subject} is too large: the limit is {self}"
            )));
        }
        Ok(())
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.ilog2() {
            30.. => write!(f, "{} GiB", self.0 >> 30),
            20.. => write!(f, "{} MiB", self.0 >> 20),
            _ => write!(f, "{} KiB", self.0 >> 10),
        }
    }
}

/// An error in the content of a file, as opposed to a failure to read it.
pub(crate) fn invalid(text: impl Into<String>) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, text.into())
}

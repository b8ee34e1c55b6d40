//! Forms with a file (RFC 7578). The server stores no upload: a confirmation form carries the file
//! in a hidden field.

use std::borrow::Cow;

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use memchr::memmem;
use onceward_wire::Head;

use super::words::{Words, say};
use super::{Visit, login, takes};
use crate::base::text::limits::UPLOAD;
use crate::operations::{Kind, Operator, Refusal};
use crate::spreadsheet::table::{self, Sheet};

const FILE: &str = "file";
const CARRIED: &str = "file_base64";
const CARRIED_NAME: &str = "file_name";
/// Maximum fields of a form. The form of a list has a tick for each value of up to 40 columns.
const PARTS_MAX: usize = 2_000;

pub(super) struct Upload<'a> {
    pub name: String,
    pub bytes: Cow<'a, [u8]>,
}

impl Upload<'_> {
    /// Hidden fields from which [`Visit::upload`] reads the file again.
    pub(super) fn fields(&self) -> Vec<(&'static str, String)> {
        vec![
            (CARRIED_NAME, self.name.clone()),
            (CARRIED, BASE64.encode(&self.bytes)),
        ]
    }
}

struct Part<'a> {
    name: String,
    file_name: Option<String>,
    content: &'a [u8],
}

impl<'a> Part<'a> {
    fn parse(bytes: &'a [u8]) -> Option<Self> {
        let end = memmem::find(bytes, b"\r\n\r\n")?;
        let headers = String::from_utf8_lossy(&bytes[..end]);
        // Browsers always quote these values, and percent-encode quotes within them.
        let value = |start: &str| Some(headers.split_once(start)?.1.split_once('"')?.0.to_owned());

        Some(Self {
            name: value("; name=\"")?,
            file_name: value("; filename=\""),
            content: &bytes[end + 4..],
        })
    }
}

fn boundary(head: &Head) -> Option<&str> {
    let parameters = head
        .header("Content-Type")?
        .strip_prefix("multipart/form-data")?;
    let value = parameters
        .split(';')
        .find_map(|parameter| parameter.trim().strip_prefix("boundary="))?;
    Some(value.trim_matches('"'))
}

/// The parts of a multipart body. `None` unless the whole body is well formed, so that a truncated
/// file is never read.
fn parts<'a>(head: &Head, body: &'a [u8]) -> Option<Vec<Part<'a>>> {
    let delimiter = format!("\r\n--{}", boundary(head)?);
    let mut rest = body.strip_prefix(delimiter.trim_start().as_bytes())?;

    let mut parts = Vec::new();
    while !rest.starts_with(b"--") {
        if parts.len() >= PARTS_MAX {
            return None;
        }
        let end = memmem::find(rest, delimiter.as_bytes())?;
        parts.push(Part::parse(&rest[..end])?);
        rest = &rest[end + delimiter.len()..];
    }
    Some(parts)
}

/// The text fields of a form in either encoding.
pub(super) fn form<'a>(head: &Head, body: &'a [u8]) -> Vec<(Cow<'a, str>, Cow<'a, str>)> {
    if boundary(head).is_none() {
        return Head::form(body).collect();
    }

    let texts = parts(head, body)
        .into_iter()
        .flatten()
        .filter(|part| part.file_name.is_none());
    texts
        .map(|part| (part.name.into(), String::from_utf8_lossy(part.content)))
        .collect()
}

/// Whether a signed-in user is posting a form that can hold a file.
pub(in crate::web) fn is_upload(operator: &Operator, head: &Head) -> bool {
    let is_signed_in = |cookie| matches!(operator.session(cookie), Ok(Some(_)));
    takes(head)
        && boundary(head).is_some()
        && login::session_cookie(operator, head).is_some_and(is_signed_in)
}

pub(super) fn too_large(words: &Words) -> String {
    say!(
        words,
        "The file is larger than {UPLOAD}. Split it.",
        "파일이 {UPLOAD}보다 큽니다. 나누어 올려 주세요."
    )
}

impl Visit<'_> {
    /// The file that was chosen in this form, or else the one that the form carries.
    pub(super) fn upload(&self) -> Result<Upload<'_>, Refusal> {
        let text = match self.chosen_file().or_else(|| self.carried_file()) {
            Some(file) if file.bytes.len() as u64 <= UPLOAD.0 => return Ok(file),
            Some(_) => too_large(self.words),
            None => say!(self.words, "Choose a file.", "파일을 선택해 주세요."),
        };
        Err(Refusal::new(Kind::Usage, text))
    }

    pub(super) fn sheets(&self, file: &Upload<'_>) -> Result<Vec<Sheet>, Refusal> {
        table::read_upload(&file.bytes).map_err(|error| {
            let text = say!(
                self.words,
                "{error}",
                "파일을 읽을 수 없습니다. 너무 크면 나누고, 암호 없이 xlsx 또는 CSV로 저장해 다시 올려 주세요."
            );
            Refusal::new(Kind::Usage, text)
        })
    }

    pub(super) fn chosen_file(&self) -> Option<Upload<'_>> {
        let part = parts(self.head, self.body)?
            .into_iter()
            .find(|part| part.name == FILE)?;
        Some(Upload {
            name: part.file_name.filter(|name| !name.is_empty())?,
            bytes: part.content.into(),
        })
    }

    fn carried_file(&self) -> Option<Upload<'_>> {
        let bytes = BASE64.decode(self.field(CARRIED)?).ok()?.into();
        Some(Upload {
            name: self.field(CARRIED_NAME).unwrap_or_default().to_owned(),
            bytes,
        })
    }
}

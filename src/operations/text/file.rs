//! A file inside a request.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::operations::{Kind, Refusal};
use crate::spreadsheet::table::{self, Sheet};

/// The bytes of a file, which are Base64 in JSON.
#[derive(Clone, Default)]
pub(crate) struct FileBytes(pub Vec<u8>);

impl FileBytes {
    pub(crate) fn sheets(&self) -> Result<Vec<Sheet>, Refusal> {
        table::read_upload(&self.0).map_err(|error| Refusal::new(Kind::BadData, error.to_string()))
    }
}

/// Leaves out the content, which is personal data.
impl std::fmt::Debug for FileBytes {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "FileBytes({} bytes)", self.0.len())
    }
}

impl Serialize for FileBytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&BASE64_STANDARD.encode(&self.0))
    }
}

impl<'de> Deserialize<'de> for FileBytes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let bytes = BASE64_STANDARD.decode(String::deserialize(deserializer)?);
        bytes
            .map(Self)
            .map_err(|_| serde::de::Error::custom("must be base64"))
    }
}

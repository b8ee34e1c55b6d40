//! Lists the applications' SQLite files, without opening any.

use serde::{Deserialize, Serialize};

use crate::operations::{Operator, Refusal, Request};
use crate::store::inbox::OWN;
use crate::store::inbox::sources::followed_path::followed_file;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ApplicationFiles {}

#[derive(Serialize, Deserialize)]
pub(crate) struct ApplicationFile {
    pub(crate) source: String,
    pub(crate) path: String,
    pub(crate) is_followed: bool,
}

impl Request for ApplicationFiles {
    const NAME: &'static str = "application_files";
    type Answer = Vec<ApplicationFile>;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Self::Answer, Refusal> {
        let reader = operator.read()?;
        let mut sources = operator.sources(&reader)?;
        sources.retain(|source| source.name != OWN);

        let mut files = Vec::new();
        for source in sources {
            let followed = followed_file(&reader, &source.name)?;
            files.push(ApplicationFile {
                source: source.name,
                is_followed: followed.is_some(),
                path: followed.unwrap_or(source.path),
            });
        }
        Ok(files)
    }
}

//! What this machine remembers of a batch, in a directory that backups and restores do not touch.
//!
//! The databases alone cannot show that they have every row that was ever uploaded: after a
//! restore, a lost row looks new. So each upload writes the batch's revision and number of rows to
//! a *witness* file, before and after its rows. If the databases have less than the witness
//! records, or the witness is missing, `identity.rs` holds the new rows in doubt or refuses the
//! upload.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

use super::identity::{self, Batch};
use super::members;
use crate::base::file::{Draft, Mode};
use crate::operations::{Kind, Operator, Refusal};
use crate::store::inbox;
use crate::store::inbox::recovery::moving::FinalMark;
use crate::store::outbox::OWN;
use crate::store::outbox::batches::Definition;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Witness {
    revision: u64,
    /// The number of rows. A backup copies one database after the other, so it can have the latest
    /// revision and still lack rows.
    rows: usize,
    /// A digest of the machine's id and the batch's secret.
    origin: Option<String>,
    /// The agent whose upload has not finished. `rows` may then be too low.
    uploader: Option<String>,
}

/// A point in an upload, with the number of rows that the batch has then.
#[derive(Clone, Copy)]
pub(crate) enum Stage {
    Started(usize),
    Finished(usize),
}

impl Witness {
    /// Whether the databases have all rows of the batch, as far as this machine can tell.
    pub(crate) fn confirms(operator: &Operator, batch: &Batch) -> Result<bool, Refusal> {
        let Batch {
            definition,
            members,
            is_new,
            ..
        } = batch;

        let path = path(operator, definition);
        let witness = Self::read(&path).map_err(|error| failure(&path, &error))?;
        if *is_new {
            return Ok(members.is_empty() && witness.is_none_or(|witness| witness.revision == 0));
        }

        // The batch is from another machine, which may have added rows after the backup.
        let Some(witness) = witness else {
            return Ok(false);
        };

        let reader = operator.read()?;
        let agent = inbox::agent_id(&reader)?;
        let is_copy = inbox::needs_adopt(&reader)?.is_some();

        // Retention deletes the keys of an old batch.
        let has_all_rows =
            witness.rows <= members.len() || identity::is_too_old(operator, definition);
        Ok(witness.revision <= definition.revision
            && has_all_rows
            && witness
                .origin
                .is_none_or(|known| known == origin(definition))
            && witness
                .uploader
                .is_none_or(|uploader| uploader == agent && !is_copy))
    }

    pub(crate) fn record(
        operator: &Operator,
        batch: &Definition,
        stage: Stage,
    ) -> Result<(), Refusal> {
        let (rows, uploader) = match stage {
            Stage::Started(rows) => (rows, Some(inbox::agent_id(&*operator.read()?)?)),
            Stage::Finished(rows) => (rows, None),
        };
        let witness = Self {
            revision: batch.revision,
            rows,
            origin: Some(origin(batch)),
            uploader,
        };

        let path = path(operator, batch);
        witness.write(&path).map_err(|error| failure(&path, &error))
    }

    fn read(path: &Path) -> io::Result<Option<Self>> {
        match fs::read_to_string(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            text => Self::parse(&text?).map(Some),
        }
    }

    fn parse(text: &str) -> io::Result<Self> {
        // The first format has only the revision.
        if let Ok(revision) = text.trim().parse() {
            return Ok(Self {
                revision,
                ..Self::default()
            });
        }
        Ok(serde_json::from_str(text)?)
    }

    fn write(&self, path: &Path) -> io::Result<()> {
        Draft::new(path, &serde_json::to_vec(self)?, Mode::ByUmask)?.replace()
    }
}

/// Makes this machine confirm each batch as the databases have it.
pub(crate) fn accept_all(operator: &Operator) -> Result<(), Refusal> {
    let mut all = identity::local_definitions(operator)?;
    all.sort_by_key(|batch| batch.revision);
    let latest = BTreeMap::from_iter(
        all.into_iter()
            .filter(|batch| batch.source == OWN)
            .map(|batch| (batch.key(), batch)),
    );

    for batch in latest.values() {
        let members = members::load(operator, batch)?;
        Witness::record(operator, batch, Stage::Finished(members.len()))?;
    }
    Ok(())
}

/// The witnesses of all batches by file name, for a planned move.
pub(crate) fn export(state_dir: &Path) -> Result<BTreeMap<String, String>, Refusal> {
    let folder = inbox::witness_dir(state_dir);
    let read = || -> io::Result<_> {
        let mut all = BTreeMap::new();
        for entry in fs::read_dir(&folder)? {
            let name = entry?.file_name().to_string_lossy().into_owned();
            if is_witness(&name) {
                let text = fs::read_to_string(folder.join(&name))?;
                all.insert(name, text);
            }
        }
        Ok(all)
    };
    read().map_err(|error| failure(&folder, &error))
}

/// Makes this machine confirm exactly the batches that the old one confirmed.
pub(crate) fn import(operator: &Operator, mark: &FinalMark) -> Result<(), Refusal> {
    let definitions = identity::local_definitions(operator)?;
    for (name, text) in &mark.batch_witnesses {
        if !is_witness(name) {
            continue;
        }

        let file = inbox::witness_dir(&operator.settings.agent.state_dir).join(name);
        let mut witness = Witness::parse(text).map_err(|error| failure(&file, &error))?;

        let batch = definitions
            .iter()
            .find(|batch| path(operator, batch) == file);
        if let Some(batch) = batch
            && witness.origin == Some(origin_on(&mark.machine, batch))
        {
            witness.origin = Some(origin(batch));
        }

        witness
            .write(&file)
            .map_err(|error| failure(&file, &error))?;
    }
    Ok(())
}

fn is_witness(file_name: &str) -> bool {
    file_name
        .strip_prefix("batch-")
        .is_some_and(|digest| digest.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

fn path(operator: &Operator, batch: &Definition) -> PathBuf {
    let name = hex::encode(digest(&SHA256, batch.name.as_bytes()));
    inbox::witness_dir(&operator.settings.agent.state_dir).join(format!("batch-{name:.32}"))
}

fn origin(batch: &Definition) -> String {
    origin_on(&inbox::machine(), batch)
}

fn origin_on(machine: &str, batch: &Definition) -> String {
    let text = format!("{machine} {}", batch.secret);
    hex::encode(digest(&SHA256, text.as_bytes()))
}

fn failure(path: &Path, error: &io::Error) -> Refusal {
    Refusal::new(Kind::Io, format!("{}: {error}", path.display()))
}

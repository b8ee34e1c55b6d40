//! `source import-keys`: keys are per source, so an application that moves from SQLite to
//! PostgreSQL has to take them along.

use serde::{Deserialize, Serialize};

use super::status;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::store::inbox::{self, By, Did};
use crate::store::outbox::shared::ImportCounts;

const KEYS_PER_TRANSACTION: u32 = 256;

/// Copies the keys that this agent knows for one source into a PostgreSQL outbox.
#[derive(Clone, Debug, Serialize, Deserialize, clap::Args)]
#[serde(deny_unknown_fields)]
pub(crate) struct ImportKeys {
    /// The PostgreSQL source that the application uses from now on
    #[arg(value_name = "NAME")]
    source: String,
    /// The source that the application used before; `outbox` for outbox.db
    #[arg(long, value_name = "OLD")]
    from: String,
}

impl Request for ImportKeys {
    const NAME: &'static str = "import_keys";
    const ACTS: bool = true;
    type Answer = String;

    fn answer(&self, operator: &Operator, who: &str) -> Result<String, Refusal> {
        let Self { source, from } = self;
        let (mut server, _) = operator.connect(source)?;
        let reader = operator.read()?;
        if let Some(why) = inbox::needs_adopt(&reader)? {
            return Err(Refusal::try_again(format!(
                "{why}, so keys may be missing. Run `onceward adopt` first"
            )));
        }

        let old = status::files(operator, &reader)?
            .into_iter()
            .find(|old| old.name == *from);
        if old.as_ref().is_some_and(|old| old.waiting != Some(0)) {
            return Err(Refusal::try_again(format!(
                "the agent has not ingested all messages of {from} yet. Stop the application, check `onceward source list`, and try again"
            )));
        }

        let mut counts = ImportCounts::default();
        let mut last = None;
        while let ids @ [.., end] =
            &inbox::by_key_after(&reader, from, last, KEYS_PER_TRANSACTION)?[..]
        {
            server.import_keys(&inbox::records(&reader, ids)?, &mut counts)?;
            last = Some(*end);
        }
        let ImportCounts {
            total,
            added,
            held,
            claimed,
        } = counts;
        if total == 0 && old.is_none() {
            return Err(Refusal::not_found(format!(
                "this agent has no keys from a source {from:?}"
            )));
        }

        let by = By::new(who, Did::ImportKeys, Some(from.clone()));
        operator.audit(by, source.clone())?;

        let mut text = format!(
            "Keys from {from}: {added} added to {source}, {} already known.",
            total - added
        );
        if held > 0 {
            text += &format!(
                " Repeated events that were waiting in {source} and will be HELD: {held}."
            );
        }
        if claimed > 0 {
            text += &format!(
                " Repeated events that an agent had already claimed, and may have sent again: {claimed}. See `onceward queue --source {source}`"
            );
            return Err(Refusal::new(Kind::No, text));
        }
        Ok(text)
    }
}

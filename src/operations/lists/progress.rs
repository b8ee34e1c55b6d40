//! `batch`: lists batches, and shows their progress.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::identity::{local_definitions, shared_definitions};
use super::report::Counts;
use super::{BatchName, members};
use crate::base::clock;
use crate::operations::{Operator, Refusal, Request};
use crate::store::inbox::admin::batches::{MemberQuery, PREFIX};
use crate::store::outbox::OWN;
use crate::store::outbox::batches::Definition;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ListBatches {}

#[derive(Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct Batches {
    /// Newest first.
    pub(crate) batches: Vec<BatchSummary>,
}

#[derive(Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct BatchSummary {
    pub(crate) name: String,
    pub(crate) source: String,
    pub(crate) key_column: Option<String>,
    pub(crate) template: Option<String>,
    pub(crate) created_at_ms: i64,
}

impl From<Definition> for BatchSummary {
    fn from(Definition { name, source, key_column, template, created_at_ms, .. }: Definition) -> Self {
        Self { name, source, key_column, template, created_at_ms }
    }
}

impl Request for ListBatches {
    const NAME: &'static str = "batches";
    type Answer = Batches;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Batches, Refusal> {
        let shared = shared_definitions(operator)?.into_iter().filter(|batch| batch.source != OWN);
        let by_name: BTreeMap<_, _> = local_definitions(operator)?
            .into_iter()
            .chain(shared)
            .map(|batch| (batch.name.clone(), batch))
            .collect();
        let mut batches: Vec<BatchSummary> = by_name.into_values().map(Into::into).collect();
        batches.sort_by_key(|batch| Reverse(batch.created_at_ms));
        Ok(Batches { batches })
    }
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ShowBatch {
    pub(crate) name: String,
}

#[derive(Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "BatchProgress")]
pub(crate) struct Progress {
    #[serde(flatten)]
    pub(crate) batch: BatchSummary,
    pub(crate) total: u32,
    pub(crate) counts: Counts,
    pub(crate) states: BTreeMap<String, u32>,
    /// Sent messages that the vendor reported as undelivered.
    pub(crate) undelivered: u32,
    /// When most of the unsent messages are due, if that is in the future.
    pub(crate) not_before_ms: Option<i64>,
}

impl ShowBatch {
    pub(crate) fn find(&self, operator: &Operator) -> Result<BatchSummary, Refusal> {
        let unknown = || Refusal::not_found(format!("unknown batch {:?}. See `onceward batch`", self.name));
        let name = BatchName::parse(&self.name).map_err(|_| unknown())?;
        let named = |all: Vec<Definition>| all.into_iter().find(|batch| batch.name == name.as_str());
        let found = match named(local_definitions(operator)?) {
            // A local batch can be followed and stopped while PostgreSQL is down.
            Some(local) if local.source == OWN => Some(local),
            local => named(shared_definitions(operator)?).filter(|batch| batch.source != OWN).or(local),
        };
        found.map(Into::into).ok_or_else(unknown)
    }
}

impl Request for ShowBatch {
    const NAME: &'static str = "batch";
    type Answer = Progress;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Progress, Refusal> {
        let batch = self.find(operator)?;
        let batch_key = &format!("{PREFIX}{}", batch.name);
        let members =
            members::load(operator, &batch.source, MemberQuery { batch_key, with_payloads: false })?;
        let (mut counts, mut states) = (Counts::default(), BTreeMap::new());
        for known in members.values() {
            counts.add(known);
            if let Some(status) = known.status {
                *states.entry(status.to_string()).or_default() += 1;
            }
        }
        Ok(Progress {
            batch,
            total: members.len() as u32,
            counts,
            states,
            undelivered: members.values().filter(|known| known.is_undelivered).count() as u32,
            not_before_ms: members::usual_time(&members).filter(|time_ms| *time_ms > clock::wall_ms()),
        })
    }
}

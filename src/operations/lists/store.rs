//! The outboxes that can have batches, behind one interface.

use std::path::PathBuf;

use rusqlite::Connection;

use crate::model::message::Message;
use crate::operations::{Operator, Refusal};
use crate::store::db::migrate::OUTBOX;
use crate::store::db::{DbError, Use};
use crate::store::inbox::admin::batches::{Member, MemberQuery};
use crate::store::outbox::batches::Definition;
use crate::store::outbox::shared::SharedStore;
use crate::store::outbox::sqlite;
use crate::store::outbox::sqlite::batches;

pub(super) trait Store {
    /// False while keys that were lost in a failover may still come back.
    fn is_complete(&mut self) -> Result<bool, Refusal>;
    fn definitions(&mut self) -> Result<Vec<Definition>, Refusal>;
    fn define(&mut self, batch: &Definition) -> Result<(), Refusal>;
    fn members(&mut self, query: MemberQuery<'_>, visit: &mut dyn FnMut(Member)) -> Result<(), Refusal>;
    /// Returns the number of messages whose keys were new.
    fn insert(&mut self, messages: &[Message]) -> Result<u32, Refusal>;
}

pub(super) fn open(operator: &Operator, source: &str) -> Result<Box<dyn Store>, Refusal> {
    match source {
        crate::store::outbox::OWN => Ok(Box::new(OwnOutbox::open(operator)?)),
        _ => Ok(Box::new(operator.connect(source)?.0)),
    }
}

pub(crate) struct OwnOutbox {
    path: PathBuf,
    connection: Connection,
}

impl OwnOutbox {
    pub(crate) fn open(operator: &Operator) -> Result<Self, Refusal> {
        let path = sqlite::own_path(&operator.settings.agent.state_dir);
        let purpose = if operator.dispatcher.is_some() { Use::Own } else { Use::Reading };
        Ok(Self { connection: OUTBOX.open(&path, purpose)?, path })
    }

    pub(crate) fn run<T>(
        &mut self,
        work: impl FnOnce(&mut Connection) -> rusqlite::Result<T>,
    ) -> Result<T, Refusal> {
        work(&mut self.connection).map_err(|error| DbError::new(&self.path, error).into())
    }
}

impl Store for OwnOutbox {
    fn is_complete(&mut self) -> Result<bool, Refusal> {
        Ok(true)
    }

    fn definitions(&mut self) -> Result<Vec<Definition>, Refusal> {
        Ok(Definition::parse_all(&self.run(|outbox| batches::definitions(outbox))?))
    }

    fn define(&mut self, batch: &Definition) -> Result<(), Refusal> {
        self.run(|outbox| batches::define(outbox, batch))
    }

    fn members(&mut self, query: MemberQuery<'_>, visit: &mut dyn FnMut(Member)) -> Result<(), Refusal> {
        self.run(|outbox| batches::members(outbox, query, visit))
    }

    fn insert(&mut self, messages: &[Message]) -> Result<u32, Refusal> {
        self.run(|outbox| batches::insert(outbox, messages))
    }
}

impl Store for Box<dyn SharedStore> {
    fn is_complete(&mut self) -> Result<bool, Refusal> {
        Ok(self.has_all_keys()?)
    }

    fn definitions(&mut self) -> Result<Vec<Definition>, Refusal> {
        Ok(Definition::parse_all(&self.batch_definitions()?))
    }

    fn define(&mut self, batch: &Definition) -> Result<(), Refusal> {
        self.define_batches(&[(batch.key(), batch.to_json())])?;
        if self.definitions()?.iter().any(|stored| stored.secret == batch.secret) {
            return Ok(());
        }
        Err(Refusal::try_again(
            "another server has just started a batch with this name. Upload the file again",
        ))
    }

    fn members(&mut self, query: MemberQuery<'_>, visit: &mut dyn FnMut(Member)) -> Result<(), Refusal> {
        Ok(self.batch_members(query, visit)?)
    }

    fn insert(&mut self, messages: &[Message]) -> Result<u32, Refusal> {
        Ok(self.insert_into_batch(messages)?)
    }
}

//! Finds or starts a batch, and makes sure that every upload of it derives the same keys.
//!
//! A row's deduplication key is a digest under the batch's secret, which is part of its
//! `Definition`. With another secret, every row would look new and be sent again.
//!
//! An upload is refused while PostgreSQL is down, and after a database failover until every agent
//! has reconciled.
//!
//! # Invariants
//!
//! - **A list's keys never change.** `save` stores the secret in every database that gets the
//!   batch's keys, before the first row. An upload is refused if keys exist without the secret.
//! - **While a period is missing, new, moved and returning rows are held in doubt,** because a lost
//!   upload may have sent them. `Batch::open` detects this (`may_lack_rows`), and the inbox places
//!   the holds.

use std::collections::{BTreeMap, BTreeSet};

use super::erased_conditions;
use super::members::{self, Marks, Members};
use super::witness::{Stage, Witness};
use crate::base::clock;
use crate::base::text::remark::{Remark, remark};
use crate::lists::options::ListOptions;
use crate::lists::options::error::ListError;
use crate::lists::options::key::BatchName;
use crate::model::fingerprint;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::identity::missing::MissingPeriod;
use crate::store::inbox::rules::holds::whole_list::ListHold;
use crate::store::inbox::{self, Fact};
use crate::store::outbox::OWN;
use crate::store::outbox::batches::{Definition, Written};

/// A batch as it is stored before an upload.
pub(crate) struct Batch {
    pub(crate) definition: Definition,
    pub(crate) members: Members,
    pub(crate) marks: Marks,
    pub(crate) is_new: bool,
    pub(crate) is_on_hold: bool,
    /// Rows that are new here may have been uploaded and sent in a history that is lost.
    pub(crate) may_lack_rows: bool,
    /// If this server's data was ever restored or moved: until when messages may have gone without
    /// a record.
    pub(crate) restored_at_ms: Option<i64>,
}

impl Batch {
    /// Loads the batch that the options name, or makes the definition of a new one. Writes nothing.
    pub(crate) fn open(operator: &Operator, options: &ListOptions) -> Result<Self, ListError> {
        let name = BatchName::parse(&options.batch)?;
        require_complete_sources(operator)?;

        let mut local = local_definitions(operator)?;
        let shared = shared_definitions(operator)?;
        // A restore has lost these lists of this server. Their missing witnesses hold the rows.
        for batch in shared.iter().filter(|batch| batch.source == OWN) {
            if !local.iter().any(|own| own.name == batch.name)
                && is_from_this_server(operator, batch)?
            {
                local.push(batch.clone());
            }
        }
        let stored = choose(&name, local, shared).map_err(ListError::Conflict)?;
        let is_new = stored.is_none();
        let mut definition = match stored {
            Some(stored) => stored,
            None => new_definition(operator, &name, options)?,
        };
        erased_conditions::replace_erased(&mut definition.written, &options.conditions);

        check_usable(operator, &definition).map_err(ListError::Conflict)?;
        if options.update {
            check_updatable(operator, &definition)?;
        }

        let (members, marks) = members::load_with_rows(operator, &definition)?;
        let restored_at_ms = restored_at_ms(&*operator.read()?)?;
        let hold = ListHold::of(&*operator.read()?, &name.key())?;
        let mut batch = Self {
            definition,
            members,
            marks,
            is_new,
            is_on_hold: hold.is_some(),
            may_lack_rows: false,
            restored_at_ms,
        };

        let is_confirmed = Witness::confirms(operator, &batch)?;
        if is_new && !is_confirmed || with_two_secrets(operator)?.contains(&name.key()) {
            return Err(ListError::Conflict(remark!(
                "HISTORY_LOST",
                "part of this list's history is missing, so its customers can no longer be recognised and could get a second message. \
                 Check the vendor's history, and send only to the remaining customers, under a new name",
                "복원이나 서버 이전 등으로 이 발송의 기록이 온전한지 알 수 없어 같은 고객에게 다시 발송될 수 있습니다. \
                 업체의 발송 내역을 확인하고, 받지 못한 고객에게만 새 이름으로 보내 주세요"
            )));
        }

        let is_period_missing = MissingPeriod::read(&*operator.read()?)?.is_some();
        batch.may_lack_rows =
            batch.definition.source == OWN && (is_period_missing || !is_confirmed);
        Ok(batch)
    }
}

fn restored_at_ms(inbox: &rusqlite::Connection) -> rusqlite::Result<Option<i64>> {
    let adopted_ms = inbox::last_adoption_ms(inbox)?;
    let awaiting_adoption_ms = inbox::needs_adopt(inbox)?.map(|_| clock::wall_ms());
    Ok(adopted_ms.max(awaiting_adoption_ms))
}

/// Stores the next revision everywhere. The shared outbox is first, because it decides between two
/// servers that start the same batch.
pub(crate) fn save(
    operator: &Operator,
    batch: &mut Definition,
    stage: Stage,
) -> Result<(), Refusal> {
    if batch.revision == 0 {
        // Otherwise a crash could leave a definition without a witness, as if it came from another
        // machine.
        Witness::record(operator, batch, stage)?;
    }

    batch.revision += 1;
    for source in &operator.settings.sources {
        // An agent that joins later must not start a local list again.
        if batch.source == source.name || batch.source == OWN {
            operator.batch_source(&source.name).define_batch(batch)?;
        }
    }
    operator.batch_source(OWN).define_batch(batch)?;
    let name = batch.name.clone();
    let json = batch.to_json();
    operator.write(move |turn| turn.define_batch(&name, &json))?;

    Witness::record(operator, batch, stage)
}

/// The definitions in `outbox.db` and in the inbox. A batch is usually in both.
pub(crate) fn local_definitions(operator: &Operator) -> Result<Vec<Definition>, Refusal> {
    let mut all = operator.batch_source(OWN).batches()?;
    all.extend(definitions_in_inbox(&*operator.read()?)?);
    Ok(all)
}

/// The keys of the batches that were started twice and then merged. A customer can have two rows in
/// them, which nothing relates.
pub(crate) fn with_two_secrets(operator: &Operator) -> Result<BTreeSet<String>, Refusal> {
    let mut secrets = BTreeMap::new();
    let mut found = BTreeSet::new();
    for batch in local_definitions(operator)? {
        if batch.has_lost_secret {
            found.insert(batch.key());
            continue;
        }

        let first_secret = secrets
            .entry(batch.key())
            .or_insert_with(|| batch.secret.clone());
        if *first_secret != batch.secret {
            found.insert(batch.key());
        }
    }
    Ok(found)
}

pub(crate) fn definitions_in_inbox(
    inbox: &rusqlite::Connection,
) -> rusqlite::Result<Vec<Definition>> {
    let stored = inbox::lists::batches::definitions(inbox)?;
    Ok(Definition::parse_all(&stored))
}

/// The definitions in the shared outboxes. They include the local batches of other servers, whose
/// source is [`OWN`].
pub(crate) fn shared_definitions(operator: &Operator) -> Result<Vec<Definition>, Refusal> {
    let mut all = Vec::new();
    for source in &operator.settings.sources {
        for mut batch in operator.batch_source(&source.name).batches()? {
            // Each server has its own name for the source.
            if batch.source != OWN {
                batch.source.clone_from(&source.name);
            }
            all.push(batch);
        }
    }
    Ok(all)
}

fn is_from_this_server(operator: &Operator, batch: &Definition) -> Result<bool, Refusal> {
    let Some(agent) = &batch.agent else {
        return Ok(false);
    };
    let inbox = operator.read()?;
    Ok(*agent == inbox::agent_id(&inbox)? || Fact::FormerAgent.is_true_of(&inbox, agent)?)
}

/// The lists that other servers keep in their own `outbox.db`, whose rows this one cannot read.
pub(crate) fn of_other_servers(operator: &Operator) -> Result<Vec<Definition>, Refusal> {
    let mut others = Vec::new();
    if operator.settings.sources.is_empty() {
        return Ok(others);
    }

    let local = local_definitions(operator)?;
    for batch in shared_definitions(operator)? {
        let is_local = local.iter().any(|own| own.secret == batch.secret);
        if batch.source == OWN && !is_local && !is_from_this_server(operator, &batch)? {
            others.push(batch);
        }
    }
    Ok(others)
}

/// One definition of each batch whose messages this server can read.
pub(crate) fn latest_definitions(operator: &Operator) -> Result<Vec<Definition>, Refusal> {
    let mut local = local_definitions(operator)?;
    local.retain(|batch| batch.source == OWN);
    local.sort_by_key(|batch| batch.revision);
    let shared = shared_definitions(operator)?
        .into_iter()
        .filter(|batch| batch.source != OWN);

    // Of several definitions with one key, the map keeps the last.
    let all = local.into_iter().chain(shared);
    let by_key = BTreeMap::from_iter(all.map(|batch| (batch.key(), batch)));
    Ok(by_key.into_values().collect())
}

fn require_complete_sources(operator: &Operator) -> Result<(), ListError> {
    for source in &operator.settings.sources {
        if !operator.batch_source(&source.name).has_all_keys()? {
            let name = &source.name;
            return Err(ListError::TryAgain(remark!(
                "RECONCILING",
                "the agents have not all reconciled with the source {name} yet, so earlier uploads may be missing. See `onceward status`",
                "서버들이 {name}의 기록을 맞추는 중이어서 전에 올린 명단을 알 수 없습니다. 잠시 후 다시 올려 주세요"
            )));
        }
    }
    Ok(())
}

/// Chooses the valid copy of a batch's definition: that of its shared outbox, or else the latest
/// local one. Fails if a shared outbox has the name with another secret.
fn choose(
    name: &BatchName,
    local: Vec<Definition>,
    mut shared: Vec<Definition>,
) -> Result<Option<Definition>, Remark> {
    let local = local
        .into_iter()
        .filter(|batch| batch.name == name.as_str())
        .max_by_key(|batch| batch.revision);
    shared.retain(|batch| batch.name == name.as_str());
    let in_shared_source = shared.iter().find(|batch| batch.source != OWN);

    let secret = local
        .as_ref()
        .or(in_shared_source)
        .map(|batch| &batch.secret);
    if let Some(Definition { host, .. }) = shared.iter().find(|batch| Some(&batch.secret) != secret)
    {
        return Err(remark!(
            "OTHER_SERVER",
            "a list with this name was started separately on the server {host}. Upload the file there. If that server is lost, check the vendor's \
             history, and send only to the remaining customers, under a new name",
            "같은 이름의 발송을 {host} 서버에서 따로 시작했습니다. 그 서버에서 파일을 올려 주세요"
        ));
    }

    Ok(in_shared_source.cloned().or(local))
}

/// The first outbox by name that another agent shares, or else `outbox.db`, where a list can be updated.
fn source_for_new<'a>(operator: &'a Operator, options: &ListOptions) -> Result<&'a str, Refusal> {
    if options.update {
        return Ok(OWN);
    }

    let names = operator
        .settings
        .sources
        .iter()
        .map(|source| source.name.as_str());
    for name in BTreeSet::from_iter(names) {
        let (mut store, this) = operator.connect(name)?;
        if store
            .agents(&this)?
            .iter()
            .any(|one| !one.is_this && one.seen_at_ms.is_some())
        {
            return Ok(name);
        }
    }
    Ok(OWN)
}

fn new_definition(
    operator: &Operator,
    name: &BatchName,
    options: &ListOptions,
) -> Result<Definition, Refusal> {
    let settings = &operator.settings;
    let host = rustix::system::uname();

    Ok(Definition {
        name: name.as_str().to_owned(),
        secret: fingerprint::random::<32>(),
        source: source_for_new(operator, options)?.to_owned(),
        host: host.nodename().to_string_lossy().into_owned(),
        agent: Some(inbox::agent_id(&*operator.read()?)?),
        region: settings.agent.region.to_string(),
        key_column: options.key_columns.first().cloned(),
        further_key_columns: options.key_columns.iter().skip(1).cloned().collect(),
        template: options.template.clone(),
        kind: options.kind.clone(),
        destination: options.destination.clone(),
        is_advertising: options.advertising,
        at: options.at.clone(),
        not_before_ms: None,
        created_at_ms: clock::wall_ms(),
        revision: 0,
        expires_at_ms: None,
        written: Written::default(),
        last_update: None,
        has_lost_secret: false,
        last_time_ms: None,
        leads: BTreeSet::new(),
        deadlines_ms: BTreeSet::new(),
        has_had_sending_day: false,
        is_from_job: options.is_job,
        notice: None,
    })
}

/// Whether retention may have deleted some of the batch's keys.
pub(crate) fn is_too_old(operator: &Operator, batch: &Definition) -> bool {
    clock::wall_ms() - batch.created_at_ms > clock::ms(operator.settings.retention.keys)
}

fn check_usable(operator: &Operator, batch: &Definition) -> Result<(), Remark> {
    let source = &batch.source;
    if source != OWN && !operator.is_shared(source) {
        return Err(remark!(
            "SOURCE_REMOVED",
            "this list is in the source {source}, which is no longer in the settings. Add it again",
            "이 발송의 기록은 설정에서 빠진 {source}에 있습니다. 서버 담당자에게 알려 주세요"
        ));
    }

    if is_too_old(operator, batch) && batch.written.before.is_none() {
        return Err(too_old());
    }
    Ok(())
}

pub(crate) fn too_old() -> Remark {
    remark!(
        "TOO_OLD",
        "this list is older than [retention] keys, so its recipients are no longer known. Use a new name",
        "보관 기간이 지나 누구에게 보냈는지 알 수 없는 발송입니다. 새 이름을 사용해 주세요"
    )
}

/// Refuses an update of a batch in a shared outbox, or of restored data before `adopt`. Only this
/// agent's inbox can tell, in the same step as the change, that a message has not been claimed.
fn check_updatable(operator: &Operator, batch: &Definition) -> Result<(), ListError> {
    if batch.source != OWN {
        return Err(ListError::Conflict(remark!(
            "SHARED_BATCH",
            "a list in a shared outbox cannot be updated, because other servers send it too. Cancel the messages that are out of date, \
             and send their rows under a new name",
            "여러 서버가 함께 보내는 명단은 고쳐 올릴 수 없습니다. 바뀐 메시지를 취소하고 그 행만 새 이름으로 보내 주세요"
        )));
    }

    if inbox::needs_adopt(&*operator.read()?)?.is_some() {
        return Err(ListError::Conflict(remark!(
            "NEEDS_ADOPT",
            "the data was restored or moved, so it is not yet known what was sent. Run `onceward adopt` first",
            "복원하거나 옮긴 데이터라 발송 여부를 아직 알 수 없습니다. 서버 담당자에게 알려 주세요"
        )));
    }
    Ok(())
}

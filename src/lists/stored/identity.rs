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
//! - **Every new batch is in the `outbox.db` of one agent** (`owner.rs`). A batch that an earlier release
//!   has put in a shared outbox finishes, and takes no upload.

use std::collections::{BTreeMap, BTreeSet};

use super::erased_conditions;
use super::members::{self, Marks, Members};
use super::owner::Owners;
use super::witness::{Stage, Witness};
use crate::base::clock;
use crate::base::text::remark::{Remark, remark};
use crate::lists::options::ListOptions;
use crate::lists::options::error::ListError;
use crate::lists::options::key::BatchName;
use crate::model::fingerprint;
use crate::operations::{Operator, Refusal};
use crate::store::inbox;
use crate::store::inbox::identity::missing::MissingPeriod;
use crate::store::inbox::rules::holds::whole_list::ListHold;
use crate::store::outbox::OWN;
use crate::store::outbox::batches::Definition;

/// A batch as it is stored before an upload.
pub(crate) struct Batch {
    pub(crate) definition: Definition,
    pub(crate) members: Members,
    pub(crate) marks: Marks,
    pub(crate) is_new: bool,
    /// The whole list is on hold, so every new and changed row is held.
    pub(crate) is_on_hold: bool,
    /// Rows that are new here may have been uploaded and sent in a history that is lost.
    pub(crate) may_lack_rows: bool,
    /// If this server's data was ever restored or moved: until when messages may have gone without
    /// a record.
    pub(crate) restored_at_ms: Option<i64>,
    pub(crate) owners: Owners,
    /// The lists that other servers keep in their own `outbox.db`, whose rows this one cannot read.
    pub(crate) of_other_servers: Vec<Definition>,
}

impl Batch {
    /// Loads the batch that the options name, or makes the definition of a new one. Writes nothing.
    pub(crate) fn open(operator: &Operator, options: &ListOptions) -> Result<Self, ListError> {
        let name = BatchName::parse(&options.batch)?;
        require_complete_sources(operator)?;

        let owners = Owners::read(operator)?;
        let mut local = local_definitions(operator)?;
        let mut shared = shared_definitions(operator)?;
        shared.retain(|batch| !owners.have_given_up(batch));

        let mut of_other_servers = Vec::new();
        for batch in shared.iter().filter(|batch| batch.source == OWN) {
            if local.iter().any(|own| own.secret == batch.secret) {
                continue;
            }
            if !owners.is_own(&*operator.read()?, batch)? {
                of_other_servers.push(batch.clone());
            } else if !local.iter().any(|own| own.name == batch.name) {
                // A restore has lost this list. Its missing witness holds the rows.
                local.push(batch.clone());
            }
        }

        shared.retain(|batch| batch.name == name.as_str());
        let named = local.iter().filter(|batch| batch.name == name.as_str());
        let stored = named.max_by_key(|batch| batch.revision).cloned();
        if let Some(stored) = &stored {
            owners.allow(&*operator.read()?, stored)?;
        }
        check_name(stored.as_ref(), &shared).map_err(ListError::Conflict)?;

        let is_new = stored.is_none();
        if is_new {
            owners.allow_new(&*operator.read()?, &local)?;
        }
        let mut definition = match stored {
            Some(stored) => stored,
            None => new_definition(operator, &name, options)?,
        };
        erased_conditions::replace_erased(&mut definition.written, &options.conditions);

        if is_too_old(operator, &definition) && definition.written.before.is_none() {
            return Err(ListError::Conflict(too_old()));
        }
        if options.update {
            check_updatable(operator)?;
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
            owners,
            of_other_servers,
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
        batch.may_lack_rows = is_period_missing || !is_confirmed;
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
        // A successor must know the list's name, text and days.
        operator.batch_source(&source.name).define_batch(batch)?;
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

/// Fails if a shared outbox has the messages of a batch with this name, or has the name with another
/// secret.
fn check_name(local: Option<&Definition>, shared: &[Definition]) -> Result<(), Remark> {
    if shared.iter().chain(local).any(|batch| batch.source != OWN) {
        return Err(remark!(
            "SHARED_BATCH",
            "this list is in a shared outbox, where its messages still go, but it takes no more uploads. Cancel the messages that are out \
             of date, and send only the new and changed rows, under a new name",
            "여러 서버가 함께 보내는 명단이라 남은 메시지는 발송되지만 더 올릴 수는 없습니다. 바뀐 메시지를 취소하고, 새 행과 바뀐 행만 새 이름으로 보내 주세요"
        ));
    }

    let secret = local.map(|batch| &batch.secret);
    if let Some(Definition { host, .. }) = shared.iter().find(|batch| Some(&batch.secret) != secret)
    {
        return Err(remark!(
            "OTHER_SERVER",
            "a list with this name was started separately on the server {host}. Upload the file there. If that server is lost or removed, \
             first unregister it with `onceward source reassign`",
            "같은 이름의 발송을 {host} 서버에서 따로 시작했습니다. 그 서버에서 파일을 올려 주세요"
        ));
    }
    Ok(())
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
        source: OWN.to_owned(),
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
        created_at_ms: clock::wall_ms(),
        is_from_job: options.is_job,
        ..Definition::default()
    })
}

/// Whether retention may have deleted some of the batch's keys.
pub(crate) fn is_too_old(operator: &Operator, batch: &Definition) -> bool {
    clock::wall_ms() - batch.created_at_ms > clock::ms(operator.settings.retention.keys)
}

pub(crate) fn too_old() -> Remark {
    remark!(
        "TOO_OLD",
        "this list is older than [retention] keys, so its recipients are no longer known. Use a new name",
        "보관 기간이 지나 누구에게 보냈는지 알 수 없는 발송입니다. 새 이름을 사용해 주세요"
    )
}

/// Refuses an update of restored data before `adopt`.
fn check_updatable(operator: &Operator) -> Result<(), ListError> {
    if inbox::needs_adopt(&*operator.read()?)?.is_some() {
        return Err(ListError::Conflict(remark!(
            "NEEDS_ADOPT",
            "the data was restored or moved, so it is not yet known what was sent. Run `onceward adopt` first",
            "복원하거나 옮긴 데이터라 발송 여부를 아직 알 수 없습니다. 서버 담당자에게 알려 주세요"
        )));
    }
    Ok(())
}

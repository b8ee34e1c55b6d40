//! `init` and `adopt`: the only code that chooses offsets. They are commands rather than settings,
//! so that a choice made once is not applied again when offsets are lost.

use std::time::{Duration, Instant};

use crate::error::{Error, Result, cannot};
use crate::group::{Group, POLL_TIMEOUT, Polled};
use crate::offsets::{self, Binding, Commits, Offsets};
use crate::settings::Settings;

/// How long to wait for an assignment. It exceeds the default session timeout, for which a killed
/// member stays in the group.
const JOIN_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Clone, Copy, clap::ValueEnum)]
pub enum Start {
    /// Send every record that the topic still has
    Earliest,
    /// Skip the existing records
    Latest,
}

pub fn init(settings: &Settings, from: Start) -> Result<()> {
    bind(settings, Some(from), |commits| {
        if commits.0.is_empty() {
            return Ok(());
        }
        Err(Error::Fatal(
            "the group already has offsets for this topic, so nothing was changed. Start the service, or see `onceward-kafka adopt --help`".into(),
        ))
    })
}

pub fn adopt(settings: &Settings, from: Option<Start>) -> Result<()> {
    bind(settings, from, |_| Ok(()))
}

/// Commits an offset for every partition, bound to the configured outbox.
fn bind(
    settings: &Settings,
    from: Option<Start>,
    precondition: impl Fn(&Commits) -> Result<()>,
) -> Result<()> {
    let Some(consume) = &settings.consume else {
        return Err(Error::Fatal(
            "the settings have no [consume] section, so there is no group to set up".into(),
        ));
    };

    let group = Group::new(&settings.kafka, consume)?;
    let outbox = consume
        .receiver(&settings.socket)
        .identity()
        .map_err(cannot("use the outbox"))?;
    let partitions = group.partition_count()?;

    // Check before joining too, because joining would interrupt running members.
    precondition(&group.commits(partitions)?)?;

    own_all(&group, partitions)?;
    let commits = group.commits(partitions)?;
    precondition(&commits)?;

    let mut anchors = commits.anchors();
    let committed = commits
        .0
        .iter()
        .map(|(partition, commit)| (*partition, commit.offset))
        .collect();
    let rewritten = group.rewritten(&committed, &anchors)?;

    let mut offsets = Offsets::new();
    let mut report = String::new();
    for partition in 0..partitions {
        let available = group.available(partition)?;
        let resumed = if rewritten.contains(&partition) {
            Err(offsets::rewritten(partition))
        } else {
            commits.resume_at(partition, &available)
        };
        if resumed.is_err() {
            anchors.remove(&partition);
        }

        let (offset, verb) = match (resumed, from) {
            (Ok(offset), _) => (offset, "continues"),
            (Err(_), Some(Start::Earliest)) => (*available.start(), "starts"),
            (Err(_), Some(Start::Latest)) => (group.first_undecided(partition)?, "starts"),
            (Err(error), None) => return Err(error),
        };
        offsets.insert(partition, offset);
        report += &format!(
            "Partition {partition} {verb} at offset {offset}, with a lag of {}.\n",
            (available.end() - offset).max(0)
        );
    }

    let binding = Binding {
        outbox: outbox.id.clone(),
        partitions,
        truncated: false,
        last: None,
    };
    group.commit(&offsets, &binding, &anchors)?;
    group.commits(partitions)?.verify(&outbox)?; // a commit can fail for some partitions only

    println!(
        "{report}The group {} now feeds {} into the outbox {}.",
        consume.group, consume.topic, outbox.id
    );
    Ok(())
}

/// Joins the group and waits to own every partition. That acts as a lock: no other member can
/// consume or commit.
fn own_all(group: &Group, partition_count: i32) -> Result<()> {
    group.join()?;

    let deadline = Instant::now() + JOIN_TIMEOUT;
    while Instant::now() < deadline {
        match group.poll(POLL_TIMEOUT)? {
            Polled::Assigned(owned) if owned.len() == partition_count as usize => return Ok(()),
            Polled::Assigned(_) => {
                return Err(Error::Fatal(
                    "the group has running consumers. Stop them and try again".into(),
                ));
            }
            _ => {}
        }
    }

    Err(Error::Transient(format!(
        "cannot join the group within {} s. Try again",
        JOIN_TIMEOUT.as_secs()
    )))
}

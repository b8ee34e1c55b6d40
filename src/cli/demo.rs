//! `demo`: sends sample messages to a sandbox vendor that injects faults, and prints each status
//! beside the vendor's own counts.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use indicatif::ProgressBar;
use onceward_sandbox::{Options, Sandbox, magic_faults};

use super::init;
use super::print::{self, outln};
use crate::base::clock;
use crate::base::text::shell;
use crate::config::{SAMPLE_PASSWORD_FILE, Settings, sample};
use crate::ingest::json;
use crate::model::condition::DestinationCondition;
use crate::model::lifecycle::Status;
use crate::operations::maintenance::init::{Owner, cannot, init_for};
use crate::operations::messages::intake::enqueue::Put;
use crate::operations::{AddOptOuts, Enqueue, Kind, Operator, Refusal, Request, Show};
use crate::service::agent::Agent;
use crate::store::inbox;

const TIMEOUT: Duration = Duration::from_secs(30);

/// The scenario, the recipient (whose last digits select the vendor's fault), and the expected
/// status. The first meets the outage.
const MESSAGES: [(&str, &str, Status); 9] = [
    (
        "the vendor was down: it waited",
        "01000003333",
        Status::Sent,
    ),
    ("accepted", "01000001234", Status::Sent),
    ("rate limited, then retried", "01000000429", Status::Sent),
    ("token expired, then retried", "01000000401", Status::Sent),
    ("rejected permanently", "01000000400", Status::Failed),
    (
        "unknown outcome: never resent",
        "01000000502",
        Status::Error,
    ),
    (
        "no response, but reported as delivered",
        "01000000501",
        Status::Sent,
    ),
    ("the customer opted out", "01000005678", Status::Skipped),
    (
        "the same event twice: one message",
        "01000002222",
        Status::Sent,
    ),
];

#[derive(clap::Args)]
pub(super) struct Args {
    /// Create the demo's files in this new directory and keep them
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

/// What became of one of the [`MESSAGES`].
struct Row {
    scenario: &'static str,
    message_id: String,
    status: Status,
    is_as_expected: bool,
}

pub(super) fn run(args: &Args) -> Result<(), Refusal> {
    match &args.dir {
        Some(folder) => demo_and_keep(folder)?,
        None => {
            let temporary = tempfile::Builder::new()
                .prefix("onceward-demo-")
                .permissions(Permissions::from_mode(0o700))
                .tempdir()
                .map_err(|error| cannot(&std::env::temp_dir(), &error))?;
            demo(temporary.path())?;
        }
    }

    outln!("\nNext, send a message of your own: docs/tutorial.md");
    Ok(())
}

fn demo_and_keep(folder: &Path) -> Result<(), Refusal> {
    if folder.exists() {
        return Err(Refusal::new(
            Kind::CannotCreate,
            format!("{}: already exists", folder.display()),
        ));
    }

    let folder = std::path::absolute(folder).unwrap_or_else(|_| folder.to_owned());
    demo(&folder)?;
    outln!(
        "\nTo inspect the messages: onceward --config {} queue",
        shell::path(&folder.join("onceward.toml"))
    );
    Ok(())
}

fn demo(folder: &Path) -> Result<(), Refusal> {
    let vendor = Sandbox::start(Options {
        faults: magic_faults(),
        ..Options::default()
    })?;
    let settings = Arc::new(settings(folder, &vendor)?);
    vendor.refuse(true)?;

    let agent = Agent::start(&settings, true)?;
    let result = send(
        &Operator::new(settings, Some(agent.dispatcher().clone())),
        &vendor,
    );
    agent.stop();
    let rows = result?;

    let as_expected = rows.iter().all(|row| row.is_as_expected);
    let table = rows.iter().map(|row| {
        let counts = vendor.ledger().counts(&row.message_id);
        vec![
            row.scenario.to_owned(),
            row.status.as_str().to_owned(),
            counts.arrived.to_string(),
            counts.refused.to_string(),
            counts.accepted.to_string(),
        ]
    });
    print::table(
        &["WHAT HAPPENS", "STATUS", "REQUESTS", "REFUSED", "ACCEPTED"],
        table,
    );

    let totals = vendor.ledger().totals();
    outln!("\nThe last three columns were counted by the sandbox vendor.");
    let duplicates = totals.duplicates;
    if duplicates != 0 {
        let text = format!("{duplicates} messages were sent twice: this is a bug");
        return Err(Refusal::new(Kind::No, text));
    }
    if !as_expected {
        let text = "some messages did not reach their expected status";
        return Err(Refusal::new(Kind::No, text));
    }

    outln!("Every message is accounted for, and none was sent twice.");
    Ok(())
}

/// Creates settings and databases as `init` does, with short timeouts and retry intervals.
fn settings(folder: &Path, vendor: &Sandbox) -> Result<Settings, Refusal> {
    let text = sample(&folder.join("state"), &folder.join("onceward.sock"))
        .replace(
            "http://127.0.0.1:7790",
            &format!("http://{}", vendor.address()),
        )
        .replace(
            "rate = \"20/s\"",
            "timeout = \"2s\"\nreports = { poll = \"1s\" }",
        )
        + "\n[retry]\nquick = { times = 3, every = \"1s\" }\n";

    let config = folder.join("onceward.toml");
    init::make_folder(folder, 0o700)?;
    init::write_new(&config, 0o600, &text)?;
    let password = folder.join(SAMPLE_PASSWORD_FILE);
    init::write_new(&password, 0o600, "demo\n")?;

    let settings = Settings::load_with_secrets(&config)?;
    init_for(Owner::Caller, &settings.agent.state_dir, &[password])?;
    Ok(settings)
}

/// Enqueues the messages, and waits until they have their expected statuses or the time is up.
fn send(operator: &Operator, vendor: &Sandbox) -> Result<Vec<Row>, Refusal> {
    let who = "demo";
    let opt_out = AddOptOuts {
        recipients: vec!["010-0000-5678".into()],
        ..AddOptOuts::default()
    };
    opt_out.answer(operator, who)?;

    let message = |(at, (_, recipient, _)): (usize, &(&str, &str, Status))| {
        let payload = r#"{"text":"Hello from the demo"}"#;
        json::message(&format!(
            r#"{{"dedup_key":"DEMO:{at}","kind":"DEMO","recipient":"{recipient}","payload":{payload}}}"#
        ))
    };
    let messages = MESSAGES
        .iter()
        .enumerate()
        .map(message)
        .collect::<Result<Vec<_>, _>>()?;

    let first = Enqueue {
        messages: messages[..1].to_vec(),
    };
    first.answer(operator, who)?;
    end_outage_once_noticed(operator, vendor)?;

    // Enqueue twice, as if the application had run twice.
    let all = Enqueue { messages };
    all.answer(operator, who)?;
    let repeats = all.answer(operator, who)?.messages;

    let bar = ProgressBar::new(MESSAGES.len() as u64);
    let end = clock::mono() + TIMEOUT;
    loop {
        let mut rows = Vec::new();
        for (put, (scenario, _, expected)) in repeats.iter().zip(MESSAGES) {
            let Put::Same { message_id } = put else {
                return Err(Refusal::new(
                    Kind::No,
                    format!("the same event was accepted twice: {put:?}"),
                ));
            };
            let show = Show::of(message_id);
            let status = show.answer(operator, who)?.message.status;
            rows.push(Row {
                scenario,
                message_id: message_id.clone(),
                status,
                is_as_expected: status == expected,
            });
        }

        let ended = rows.iter().filter(|row| row.is_as_expected).count();
        bar.set_position(ended as u64);
        if ended == MESSAGES.len() || clock::mono() > end {
            bar.finish_and_clear();
            return Ok(rows);
        }
        std::thread::sleep(Duration::from_millis(50));
    }
}

fn end_outage_once_noticed(operator: &Operator, vendor: &Sandbox) -> Result<(), Refusal> {
    let end = clock::mono() + TIMEOUT;
    while clock::mono() < end {
        let destinations = inbox::destinations(&*operator.read()?)?;
        let is_noticed = destinations
            .iter()
            .any(|destination| destination.condition() == Some(DestinationCondition::Closed));
        if is_noticed {
            outln!(
                "The vendor is down, so the first message waits on disk. Bringing the vendor back up.\n"
            );
            return Ok(vendor.refuse(false)?);
        }
        std::thread::sleep(Duration::from_millis(50));
    }

    Err(Refusal::new(
        Kind::No,
        "the agent did not notice that the vendor is down",
    ))
}

//! `sandbox`: runs the mock vendor.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use onceward_sandbox::{FAULTS_HELP, Fault, MAGIC_HELP, Options, Sandbox, magic_faults};
use signal_hook::consts::{SIGINT, SIGTERM};

use super::print::{self, outln};
use crate::net::sandbox_mark;
use crate::operations::{Kind, Refusal};

#[derive(clap::Args)]
#[command(after_long_help = format!("{FAULTS_HELP}\nWith --magic, the last digits of the recipient choose a fault:\n{MAGIC_HELP}"))]
pub(super) struct Args {
    /// Address to listen on
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:7790")]
    listen: SocketAddr,
    /// Inject a fault, such as status=500,every=10; can be repeated
    #[arg(long = "fault", value_name = "FAULT")]
    faults: Vec<Fault>,
    /// Select a fault by the recipient's last digits (listed by --help). Takes precedence over
    /// --fault
    #[arg(long)]
    magic: bool,
    /// Accept only these credentials [default: accept any]
    #[arg(long, value_name = "ACCOUNT:PASSWORD")]
    login: Option<String>,
    /// Post delivery reports to this URL [default: keep them for polling]
    #[arg(long, value_name = "URL")]
    webhook: Option<String>,
    /// Authenticate the webhooks of Solapi and NHN Cloud with this secret
    #[arg(long, value_name = "SECRET", requires = "webhook")]
    webhook_secret: Option<String>,
}

pub(super) fn run(args: Args) -> Result<(), Refusal> {
    let login = match args.login.as_deref().map(|login| login.split_once(':')) {
        Some(None) => {
            return Err(Refusal::new(
                Kind::Usage,
                "--login: expected ACCOUNT:PASSWORD",
            ));
        }
        login => login
            .flatten()
            .map(|(account, password)| (account.to_owned(), password.to_owned())),
    };
    stop_on_signals()?;

    // Only the first matching fault is injected, and a --fault may match every message.
    let mut faults = if args.magic {
        magic_faults()
    } else {
        Vec::new()
    };
    faults.extend(args.faults);
    let options = Options {
        listen: args.listen,
        faults,
        login,
        webhook: args.webhook,
        ..Options::default()
    };

    let sandbox = Sandbox::start(options)
        .map_err(|error| Refusal::unavailable(format!("{}: {error}", args.listen)))?;
    let _mark = sandbox_mark::set(sandbox.address())?;
    sandbox.set_webhook_secret(&args.webhook_secret.unwrap_or_default());

    outln!(
        "Sandbox vendor on http://{}. No message is delivered.",
        sandbox.address()
    );
    outln!(
        "Received requests: http://{}/sandbox/arrivals",
        sandbox.address()
    );
    print::end_if_failed()?;

    loop {
        std::thread::park();
    }
}

/// Handles SIGTERM and SIGINT if this is a container's first process, because the kernel drops the
/// signals for which that process has no handler.
fn stop_on_signals() -> std::io::Result<()> {
    if std::process::id() == 1 {
        for signal in [SIGTERM, SIGINT] {
            signal_hook::flag::register_conditional_shutdown(
                signal,
                0,
                Arc::new(AtomicBool::new(true)),
            )?;
        }
    }
    Ok(())
}

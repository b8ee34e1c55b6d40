//! `onceward-bridge` carries messages between RabbitMQ and Onceward: from a queue to its receiver
//! (`take.rs`), and from the agent to a queue (`publish.rs`). It is a separate program because most
//! agents have no broker.
//!
//! The receiver is the agent on this machine, or an outbox in PostgreSQL that several agents share.
//! Both store a message durably before they respond, ignore duplicates, and report why a message is
//! invalid. While the receiver is down, messages stay in their queue.
//!
//! The bridge keeps no state, and can be killed at any time.

mod broker;
mod publish;
mod queues;
mod take;
mod tls;

use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{ArgGroup, CommandFactory, Parser};
use onceward::internal::config::Secret;
use onceward_bridge::receiver::Receiver;
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::iterator::Signals;

use crate::broker::Broker;

/// Relays messages between RabbitMQ and Onceward
#[derive(Parser)]
#[command(version, arg_required_else_help = true)]
#[command(group(ArgGroup::new("direction").required(true).multiple(true).args(["take", "listen"])))]
struct Settings {
    /// Location of the secret broker URL: credential:NAME (systemd), file:PATH or env:NAME. The URL
    /// has the form amqps://USER:PASSWORD@HOST/%2f
    #[arg(long, value_name = "PLACE", value_parser = Secret::read)]
    broker: Secret,
    /// Consume this queue and pass its messages to the local agent
    #[arg(long, value_name = "QUEUE")]
    take: Option<String>,
    /// Insert consumed messages into a shared PostgreSQL outbox instead. PLACE is the location of a
    /// secret URL of the form postgres://USER:PASSWORD@HOST/DATABASE?sslmode=require
    #[arg(long, value_name = "PLACE", value_parser = Secret::read, requires = "take")]
    outbox: Option<Secret>,
    /// The agent's socket
    #[arg(
        long,
        value_name = "PATH",
        default_value = "/run/onceward/onceward.sock"
    )]
    socket: PathBuf,
    /// CA certificates to trust instead of the system's, for both the broker and the database
    #[arg(long, value_name = "PATH")]
    ca_file: Option<PathBuf>,
    /// CA certificates for the broker only. Overrides --ca-file
    #[arg(long, value_name = "PATH")]
    broker_ca_file: Option<PathBuf>,
    /// CA certificates for the database only. Overrides --ca-file
    #[arg(long, value_name = "PATH", requires = "outbox")]
    outbox_ca_file: Option<PathBuf>,
    /// Listen on this address, such as 127.0.0.1:7781, and publish the agent's requests to RabbitMQ
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<SocketAddr>,
}

fn main() {
    let settings = Settings::parse();
    onceward_bridge::print_warnings();

    let ca_file = settings
        .broker_ca_file
        .as_deref()
        .or(settings.ca_file.as_deref());
    let broker = Broker::new(&settings.broker, ca_file)
        .unwrap_or_else(|why| exit_with_usage_error(format!("--broker: {why}")));
    let broker: &Broker = Box::leak(Box::new(broker));

    // A panic in any thread ends the process, so that systemd restarts it.
    let print_panic = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        print_panic(panic);
        std::process::exit(70);
    }));
    let mut signals = Signals::new([SIGTERM, SIGINT]).expect("signals can be caught");

    if let Some(address) = settings.listen {
        if !address.ip().is_loopback() {
            exit_with_usage_error(
                "--listen: must be a loopback address, like 127.0.0.1:7781".into(),
            );
        }
        let listener = TcpListener::bind(address)
            .unwrap_or_else(|why| exit_with_usage_error(format!("--listen: {why}")));
        std::thread::spawn(move || publish::serve(broker, &listener));
    }

    if let Some(queue) = settings.take {
        let mut receiver = match settings.outbox {
            None => Receiver::Agent(settings.socket),
            Some(address) => {
                Receiver::postgres(&address, settings.outbox_ca_file.or(settings.ca_file))
            }
        };
        std::thread::spawn(move || take::run(broker, &mut receiver, &queue));
    }

    signals.forever().next();
    // The consumer can stop at any point, because unacknowledged messages are redelivered. The
    // publisher must finish, because the agent is waiting for its responses.
    publish::finish();
}

fn exit_with_usage_error(text: String) -> ! {
    Settings::command()
        .error(ErrorKind::ValueValidation, text)
        .exit()
}

//! `pause` and `resume`, for this server or for all that share an outbox with it.

use super::print::outln;
use super::reach::Context;
use crate::operations::destinations::flow::Flow;
use crate::operations::{Kind, Pause, Refusal, Request, Resume, SwitchAllServers};

#[derive(clap::Args)]
pub(super) struct Scoped<R: clap::Args> {
    #[command(flatten)]
    request: R,
    /// Apply to every server that shares a PostgreSQL outbox with this one
    #[arg(long)]
    all_servers: bool,
}

pub(super) fn pause(context: &Context, args: Scoped<Pause>) -> Result<(), Refusal> {
    if !args.all_servers {
        return change(context, &args.request);
    }

    let request = SwitchAllServers {
        pause: true,
        destination: args.request.destination,
        note: args.request.note,
    };
    change_all(context, &request)
}

pub(super) fn resume(context: &Context, args: Scoped<Resume>) -> Result<(), Refusal> {
    if !args.all_servers {
        return change(context, &args.request);
    }

    let request = SwitchAllServers {
        pause: false,
        destination: args.request.destination,
        note: None,
    };
    change_all(context, &request)
}

fn change_all(context: &Context, request: &SwitchAllServers) -> Result<(), Refusal> {
    let state = context.ask(request)?;
    if !state.confirmed {
        return Err(Refusal::new(Kind::TryAgain, state.text));
    }
    outln!("{}", state.text);
    Ok(())
}

fn change(context: &Context, request: &impl Request<Answer = Flow>) -> Result<(), Refusal> {
    outln!("{}", context.ask(request)?.text);
    Ok(())
}

//! `page` and `logins`.

use super::print::{self, errln, outln};
use super::qr;
use super::reach::Context;
use crate::operations::text::words;
use crate::operations::{CreateLogin, ListLogins, Refusal, RevokeLogins};
use crate::store::inbox::StoredLogin;

#[derive(clap::Subcommand)]
pub(super) enum Command {
    /// List logged-in browsers and unused links
    List {
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Revoke logins immediately
    Revoke(RevokeLogins),
}

/// Prints a login link. Only the link goes to standard output, for scripts.
pub(super) fn page(context: &Context, request: &CreateLogin) -> Result<(), Refusal> {
    let url = context.ask(request)?.url;
    outln!("{url}");
    errln!("The link works once and expires in 10 minutes.");

    let local_address = url
        .strip_prefix("http://")
        .and_then(|rest| rest.split('/').next());
    match local_address {
        Some(address) => {
            let port = address.rsplit(':').next().unwrap_or_default();
            errln!(
                "To open it from another computer, first run: ssh -L {port}:{address} THIS_SERVER"
            );
            if !request.local {
                errln!(
                    "For a QR code that a phone can open, set public_url under [listen] and run `onceward reload`."
                );
            }
        }
        None => {
            for line in qr::lines(&url) {
                print::white_on_black(&line);
            }
        }
    }
    Ok(())
}

pub(super) fn run(context: &Context, command: Command) -> Result<(), Refusal> {
    match command {
        Command::List { json: true } => print::json(&context.ask(&ListLogins {})?)?,
        Command::List { json: false } => list(context, &context.ask(&ListLogins {})?.logins),
        Command::Revoke(request) => {
            let revoked = context.ask(&request)?.logins;
            outln!(
                "Revoked {}.",
                words::count(revoked.len() as u32, "login", "logins")
            );
        }
    }
    Ok(())
}

fn list(context: &Context, logins: &[StoredLogin]) {
    if logins.is_empty() {
        return outln!("There are no logins. Create one with `onceward page`.");
    }

    let row = |login: &StoredLogin| {
        let rights = if !login.may_act {
            "view"
        } else if login.may_send_lists {
            "view, change, send lists"
        } else {
            "view, change"
        };
        let state = if login.is_link {
            "unused link"
        } else {
            "logged in"
        };
        let expires = print::time(login.expires_at_ms, &context.settings.agent.timezone);

        vec![
            login.id.clone(),
            login.who.clone(),
            rights.into(),
            state.into(),
            expires,
        ]
    };
    print::table(
        &["ID", "WHO", "RIGHTS", "STATE", "EXPIRES"],
        logins.iter().map(row),
    );
}

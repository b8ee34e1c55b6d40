//! `check`: prints one verdict per line.

use std::io::{IsTerminal, stdin};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use super::data::explain_settings;
use super::print::{self, errln, outln};
use super::reach::Context;
use super::{boot, input, lockout, payload, signals};
use crate::config::Settings;
use crate::model::transcript::Transcript;
use crate::operations::health::check::Check;
use crate::operations::health::first_contact::{
    AlimtalkTrial, BeginContact, Begun, FollowContact, Followed,
};
use crate::operations::health::losses;
use crate::operations::maintenance::ownership::ServiceUser;
use crate::operations::text::words;
use crate::operations::verdicts::{Grade, Verdicts};
use crate::operations::{Kind, Ledger, Refusal, Show, TryAlerts};

const FOLLOW_EVERY: Duration = Duration::from_millis(250);
/// How often an interrupted check looks whether its message is ingested, and can be cancelled.
const INGEST_POLLS: u32 = 20;

#[derive(clap::Args)]
pub(super) struct Args {
    /// Only test the connection and login to this destination
    #[arg(value_name = "DESTINATION")]
    destination: Option<String>,
    /// Test the destination by sending one real message to this number. Checks login, sender,
    /// acceptance, report, lookup and balance
    #[arg(long, value_name = "NUMBER", requires = "destination")]
    send_to: Option<String>,
    /// Send this template's Alimtalk instead of a text, without its fallback
    #[arg(long, value_name = "NAME", requires = "send_to")]
    template: Option<String>,
    /// Value for the placeholder #{NAME} in --template; repeat for each variable
    #[arg(long = "var", value_name = "NAME=VALUE", requires = "template")]
    variables: Vec<String>,
    /// Send this JSON as the payload, instead of a text
    #[arg(
        long,
        value_name = "JSON",
        requires = "send_to",
        conflicts_with = "template"
    )]
    payload: Option<String>,
    /// Also show an HTTP destination's request, its response, and the rule that decided. The output
    /// is then not fit for a bug report
    #[arg(long, requires = "send_to")]
    reveal: bool,
    /// Send the test message without asking
    #[arg(long, requires = "send_to")]
    yes: bool,
    /// Only verify that no message is lost: each has exactly one state, and all databases agree
    #[arg(long, conflicts_with = "destination")]
    ledger: bool,
    /// Only send a test alert
    #[arg(long, conflicts_with_all = ["destination", "ledger"])]
    alerts: bool,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn run(path: &Path, args: &Args) -> Result<(), Refusal> {
    let settings = Settings::load_strictly(path).map_err(explain_settings)?;
    let count = settings.destinations.len();
    let file = settings.file.clone();
    // Before root becomes the state's owner, because systemd does not answer a uid without an account.
    let service = ServiceUser::of(&settings);
    let context = Context::new(settings)?;

    if args.ledger {
        return ledger(&context, args.json);
    }
    if args.alerts {
        return print(&context.ask(&TryAlerts {})?, args.json);
    }
    if let (Some(destination), Some(recipient)) = (&args.destination, &args.send_to) {
        let variables = payload::variables(&args.variables)?;
        let alimtalk = args.template.clone().map(|template| AlimtalkTrial {
            template,
            variables,
        });
        let request = BeginContact {
            destination: destination.clone(),
            recipient: recipient.clone(),
            alimtalk,
            payload: args.payload.clone().map(payload::parse).transpose()?,
            reveal: args.reveal,
        };
        return first_contact(&context, &request, args);
    }

    let mut all = Verdicts::default();
    if args.destination.is_none() {
        let destinations = words::count(count as u32, "destination", "destinations");
        all.add(
            Grade::Ok,
            "settings",
            format!("{}: {destinations}", path.display()),
        );
    }

    if let Some(obstacle) = service.and_then(|service| service.obstacle(&context.settings)) {
        if !context.has_agent() {
            // Every other test would run as the wrong user, and advise giving files to it.
            all.add(Grade::Bad, "service", obstacle);
            return print(&all, args.json);
        }
        // Something other than the unit may run this agent.
        all.add(Grade::Warning, "service", obstacle);
    }

    if !context.has_agent() {
        all.add(Grade::Warning, "agent", "not running; messages stay queued");
    } else if args.destination.is_none()
        && let Some(warning) = boot::warning(&context.settings)
    {
        all.add(Grade::Warning, "service", warning);
    }
    if args.destination.is_none() {
        lockout::check(&context, &mut all);
    }

    match context.ask(&Check {
        destination: args.destination.clone(),
        file: Some(file),
    }) {
        Ok(found) => all.verdicts.extend(found.verdicts),
        Err(refusal) if refusal.kind == Kind::NotFound && args.destination.is_some() => {
            return Err(refusal);
        }
        Err(refusal) => all.add(Grade::Bad, "agent", refusal.text),
    }

    losses::add_recovery(&mut all, &context.settings);
    print(&all, args.json)
}

/// Runs `--send-to`: sends one real message, and waits for the verdicts on it.
fn first_contact(context: &Context, request: &BeginContact, args: &Args) -> Result<(), Refusal> {
    if !context.has_agent() {
        return Err(Refusal::try_again(
            "the agent is not running, and only the agent sends messages. Start it first",
        ));
    }

    if !args.yes {
        let can_ask = !args.json && stdin().is_terminal();
        if can_ask {
            errln!(
                "Send one real message through {}? Each run is a new, real request, which the vendor carries out and may charge for. [y/N]",
                request.destination
            );
        }
        if !(can_ask && input::reads_yes()?) {
            return Err(Refusal::new(
                Kind::No,
                "nothing was sent. To send one real message, add --yes. Each run is a new, real request",
            ));
        }
    }

    let interrupt = Interrupt::listen()?;
    let Begun { verdicts, follow } = context.ask(request)?;
    let rest = match follow {
        Some(follow) => wait_for_verdicts(context, &follow, &interrupt)?,
        None => Followed::default(),
    };
    let all = rest.after(verdicts);

    if args.json {
        print::json(&all)?;
    } else {
        print_verdicts(&all.verdicts);
        all.transcript.iter().for_each(print_transcript);
    }
    fail_if_bad(&all.verdicts)
}

fn wait_for_verdicts(
    context: &Context,
    follow: &FollowContact,
    interrupt: &Interrupt,
) -> Result<Followed, Refusal> {
    let id = &follow.message_id;
    errln!("Waiting for the message {id} and its report. This can take a few minutes.");

    loop {
        if let Some(signal) = interrupt.signal() {
            errln!("{}", abandon(context, follow));
            signal_hook::low_level::emulate_default_handler(signal)?;
        }

        match context.ask(follow) {
            Ok(Some(rest)) => return Ok(rest),
            Ok(None) => std::thread::sleep(FOLLOW_EVERY),
            Err(refusal) => {
                errln!("{}", abandon(context, follow));
                return Err(refusal);
            }
        }
    }
}

/// Cancels the message of a check that ends early, because whoever repeats the check would
/// otherwise send two. Returns what became of the message.
fn abandon(context: &Context, follow: &FollowContact) -> String {
    let id = &follow.message_id;
    let show = Show::of(id);
    for _ in 0..INGEST_POLLS {
        if !context
            .ask(&show)
            .is_ok_and(|story| story.message.in_outbox)
        {
            break;
        }
        std::thread::sleep(FOLLOW_EVERY);
    }

    let why = match context.ask(&follow.cancellation()) {
        Ok(result) => match result.refused.into_iter().next() {
            Some(refused) => refused.why,
            None => return format!("The test message {id} is cancelled."),
        },
        Err(refusal) => refusal.text,
    };
    format!(
        "The test message {id} is not cancelled: {why}. See `onceward show {id}` before you send another."
    )
}

/// The first signal that asks the command to end. A second one ends it at once.
struct Interrupt(Arc<AtomicUsize>);

impl Interrupt {
    fn listen() -> std::io::Result<Self> {
        let received = Arc::new(AtomicUsize::new(0));
        let is_second = Arc::new(AtomicBool::new(false));
        for &signal in signals::stopping() {
            signal_hook::flag::register_conditional_default(signal, is_second.clone())?;
            signal_hook::flag::register(signal, is_second.clone())?;
            signal_hook::flag::register_usize(signal, received.clone(), signal as usize)?;
        }
        Ok(Self(received))
    }

    fn signal(&self) -> Option<i32> {
        match self.0.load(Ordering::SeqCst) {
            0 => None,
            signal => Some(signal as i32),
        }
    }
}

fn print_transcript(transcript: &Transcript) {
    outln!("\nRequest:");
    print::quoted(&transcript.request);

    outln!("\nResponse:");
    print::quoted(
        transcript
            .response
            .as_deref()
            .unwrap_or("None was complete."),
    );

    if let Some(rule) = &transcript.rule {
        outln!("\nRule: {rule}");
    }
}

/// Prints the verdicts, and fails if any is bad.
fn print(all: &Verdicts, json: bool) -> Result<(), Refusal> {
    if json {
        print::json(all)?;
    } else {
        print_verdicts(all);
    }
    fail_if_bad(all)
}

fn print_verdicts(all: &Verdicts) {
    for one in &all.verdicts {
        let grade = match one.verdict {
            Grade::Ok => console::style("ok     ").green(),
            Grade::Warning => console::style("warning").yellow(),
            Grade::Bad => console::style("bad    ").red(),
        };
        print::labelled(&grade, &format!("{:<22} {}", one.what, one.text));
    }
}

fn fail_if_bad(all: &Verdicts) -> Result<(), Refusal> {
    let has_bad = all.verdicts.iter().any(|one| one.verdict == Grade::Bad);
    print::fail_if(has_bad, Kind::No)
}

fn ledger(context: &Context, json: bool) -> Result<(), Refusal> {
    let books = context.ask(&Ledger {})?;

    if json {
        print::json(&books)?;
    } else {
        outln!("{}", books.text);
        if !books.messages.is_empty() {
            outln!();
            let rows = books
                .messages
                .iter()
                .map(|(status, count)| vec![status.as_str().to_owned(), count.to_string()]);
            print::table(&["STATUS", "MESSAGES"], rows);
        }
        for finding in &books.findings {
            let example = finding
                .example
                .as_ref()
                .map(|id| format!(" Example: {id}"))
                .unwrap_or_default();
            outln!("{}: {}{example}", finding.count, finding.text);
        }
    }

    print::fail_if(!books.agree, Kind::No)
}

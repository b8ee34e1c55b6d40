//! `POST /v1/ask/NAME`: how commands reach a running agent. The request and its response or refusal
//! are JSON.

use onceward_wire::{Answer, Head};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::erase::Erase;
use crate::jobs::{
    EnqueueJob, ForgetRefusals, LargeRun, OptOutJob, PreviewJob, PreviewListJob, RemoveJob, SendJob,
};
use crate::lists::{ListBatches, PreviewList, PreviewOrAsk, SendList, ShowBatch};
use crate::operations::health::first_contact::{BeginContact, FollowContact};
use crate::operations::messages::actions::confirmation::{BeginQuestion, CONFIRMED, Confirmed};
use crate::operations::messages::intake::enqueue::PreviewEnqueue;
use crate::operations::messages::intake::other_sources::FindInOtherSources;
use crate::operations::messages::queries::look::LookAtNames;
use crate::operations::sources::application_files::ApplicationFiles;
use crate::operations::sources::forgotten::CheckSourceName;
use crate::operations::{
    AcceptUnused, AddOptOuts, AddSource, Change, Check, CreateLogin, Enqueue, ExportMessages,
    ExportNumbers, FollowSource, GetStatus, ImportKeys, ImportOptOuts, Kind, Ledger, ListLogins,
    ListOptOuts, ListSources, MarkHandled, Metrics, Migrate, MigrationScript, NoteUnused, Operator,
    Pause, Probe, Purge, Queue, ReadEvents, Reassign, Refusal, Reload, RemoveOptOuts, RemoveSource,
    Replace, Request, Reschedule, Resend, Resume, RevokeLogins, Settle, SettleFromList, Show,
    SwitchAllServers, TryAlerts, WhyStopped,
};
use crate::recovery::adopt::{AccountForPeriod, Adopt, AdoptMoved, StepsBeforeAdopt};
use crate::usage::MonthlyReport;

/// Registers the requests that the local API accepts by name.
macro_rules! requests {
    ($($request:ident)*) => {
        /// The names of all requests, except the two that frame a command of several requests.
        pub const REQUESTS: &[&str] = &[$($request::NAME),*];

        impl Operator {
            /// Runs a request of the local API, given its name and JSON body.
            pub fn answer(&self, name: &str, request: &[u8], who: &str) -> Result<Vec<u8>, Refusal> {
                match name {
                    $($request::NAME => self.answer_json::<$request>(request, who),)*
                    BeginQuestion::NAME => self.answer_json::<BeginQuestion>(request, who),
                    CONFIRMED => self.answer_confirmed(request, who),
                    _ => Err(Refusal::not_found(format!("unknown request {name:?}"))),
                }
            }
        }
    };
}
requests! {
    BeginContact FollowContact
    GetStatus Queue Show Change Reschedule Settle Resend Pause Resume Probe ListOptOuts AddOptOuts RemoveOptOuts
    Enqueue ListSources AddSource RemoveSource Adopt AdoptMoved Ledger Check TryAlerts Metrics CreateLogin Purge ReadEvents
    Migrate MigrationScript PreviewEnqueue FindInOtherSources ImportOptOuts
    ExportMessages ExportNumbers MonthlyReport SettleFromList Erase
    Reassign ImportKeys SwitchAllServers FollowSource
    ApplicationFiles CheckSourceName
    StepsBeforeAdopt AccountForPeriod ListLogins RevokeLogins Reload
    PreviewList PreviewOrAsk SendList ListBatches ShowBatch
    MarkHandled NoteUnused AcceptUnused Replace WhyStopped LookAtNames
    EnqueueJob PreviewJob OptOutJob SendJob PreviewListJob RemoveJob ForgetRefusals
}

impl Operator {
    fn answer_json<R: Request>(&self, request: &[u8], who: &str) -> Result<Vec<u8>, Refusal> {
        let request: R = parse(request)?;
        let answer = request.answer(self, who)?;
        serde_json::to_vec(&answer).map_err(|error| Refusal::new(Kind::Io, error.to_string()))
    }

    fn answer_confirmed(&self, envelope: &[u8], who: &str) -> Result<Vec<u8>, Refusal> {
        let confirmed: Confirmed<serde_json::Value> = parse(envelope)?;
        let request = confirmed.request.to_string();
        confirmed
            .context(self)
            .answer(&confirmed.name, request.as_bytes(), who)
    }
}

fn parse<R: DeserializeOwned>(request: &[u8]) -> Result<R, Refusal> {
    crate::ingest::json::parse(request)
        .map_err(|error| Refusal::new(Kind::Usage, format!("invalid request: {error}")))
}

pub(crate) fn by_name(operator: &Operator, name: &str, body: &[u8], who: &str) -> Answer {
    match operator.answer(name, body, who) {
        Ok(answer) => Answer::json(200, answer),
        Err(refusal) => refused(&refusal),
    }
}

/// The one request whose body is not JSON.
pub(super) fn large_run(operator: &Operator, head: &Head, output: &[u8]) -> Answer {
    let request = parse::<LargeRun>(head.header(LargeRun::HEADER).unwrap_or_default().as_bytes());
    match request.and_then(|request| request.answer(operator, output)) {
        Ok(succeeded) => json(200, &succeeded),
        Err(refusal) => refused(&refusal),
    }
}

/// A refusal, with the HTTP status of its kind.
pub(crate) fn refused(refusal: &Refusal) -> Answer {
    let status = refusal.kind.codes().1;
    let answer = json(status, refusal);
    if status == 503 {
        answer.header("Retry-After", "10")
    } else {
        answer
    }
}

pub(crate) fn json(status: u16, value: &impl Serialize) -> Answer {
    match serde_json::to_vec(value) {
        Ok(body) => Answer::json(status, body),
        Err(error) => Answer::text(
            500,
            format!("Cannot serialize the response as JSON: {error}\n"),
        ),
    }
}

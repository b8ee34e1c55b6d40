//! The monthly report, settling from a vendor's list, and erasing a customer.

use onceward_wire::Answer;

use super::call::unknown_parameter;
use super::{Call, Route};
use crate::erase::{Erase, Erased};
use crate::operations::messages::actions::vendor_list::Settlements;
use crate::operations::{Refusal, SettleFromList};
use crate::usage::{MonthlyReport, Usage};
use crate::web::Spreadsheet;
use crate::web::ask::json;
use crate::web::downloads::attachment;

const MONTH: &str = "Such as `2026-12`. The default is the current month.";

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::new("GET /v1/usage", "getMonthlyReport", |call| {
            Ok(json(200, &usage(call, &["month", "batch"])?))
        })
        .summary("Count a month's messages by day, kind, list, destination and type")
        .parameter::<String>("month", MONTH)
        .parameter::<String>("batch", "Count only this list.")
        .refuses(404, "The list does not exist.")
        .returns::<Usage>(200, "The counts."),
        Route::new("GET /v1/usage.csv", "getMonthlyReportAsCsv", usage_file)
            .summary("Download a month's counts as a spreadsheet")
            .parameter::<String>("month", MONTH)
            .parameter::<String>("batch", "Count only this list.")
            .refuses(404, "The list does not exist.")
            .returns_csv("The counts."),
        Route::new("POST /v1/settlements", "settleMessagesFromList", settle)
            .summary("Settle unknown outcomes from a list downloaded from the vendor")
            .body::<SettleFromList>()
            .returns::<Settlements>(200, "The messages that the list concerns.")
            .returns_text(503, ""),
        Route::new("POST /v1/erasures", "eraseCustomer", erase)
            .summary("Cancel a customer's waiting messages, and delete their number and texts")
            .body::<Erase>()
            .returns::<Erased>(200, "What was erased, or would be.")
            .returns::<Erased>(409, "The erasure is incomplete. Or:")
            .refuses(409, "The agent is waiting for `adopt`."),
    ]
}

fn usage(call: &Call<'_>, parameters: &[&str]) -> Result<Usage, Refusal> {
    allow_only(call, parameters)?;
    call.ask(&MonthlyReport {
        month: call.text("month"),
        batch: call.text("batch"),
    })
}

fn usage_file(call: &Call<'_>) -> Result<Answer, Refusal> {
    let usage = usage(call, &["month", "batch", "lang"])?;
    let sheet = Spreadsheet::new(&call.operator.settings, call.language()?);
    Ok(attachment(&usage.month, sheet.usage(&usage)))
}

fn settle(call: &Call<'_>) -> Result<Answer, Refusal> {
    allow_only(call, &[])?; // an ignored `?dry_run` would do harm
    call.reply(&call.fields::<SettleFromList>()?)
}

fn erase(call: &Call<'_>) -> Result<Answer, Refusal> {
    allow_only(call, &[])?;
    let done = call.ask(&call.fields::<Erase>()?)?;

    let is_incomplete = done.erased && !done.complete;
    Ok(json(if is_incomplete { 409 } else { 200 }, &done))
}

fn allow_only(call: &Call<'_>, names: &[&str]) -> Result<(), Refusal> {
    for (name, _) in call.head.parameters() {
        if !names.contains(&&*name) {
            return Err(unknown_parameter(&name));
        }
    }
    Ok(())
}

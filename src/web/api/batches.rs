//! Sending to a list, and following or stopping it. Public names call a list a batch.

use onceward_wire::Answer;
use schemars::{JsonSchema, json_schema};
use serde::Deserialize;

use super::call::{bad_parameter, number, unknown_parameter};
use super::route::{Content, Handler};
use super::{Call, ORIGIN, Route};
use crate::base::text::time::DateOrder;
use crate::lists::{BatchName, Batches, ListBatches, ListOptions, ListReport, Progress, ShowBatch};
use crate::operations::messages::actions::outcome::Changed;
use crate::operations::{Action, Change, Refusal};
use crate::web::ask::json;

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Body {
    /// Only count the messages.
    pub dry_run: bool,
    /// Recorded in the audit log.
    pub note: Option<String>,
}

pub(super) fn routes() -> Vec<Route> {
    let action = |endpoint, operation_id, handler| {
        named(endpoint, operation_id, handler)
            .body::<Body>()
            .returns::<Changed>(200, "The number of changed messages.")
    };

    vec![
        upload_route(),
        Route::new("GET /v1/batches", "listBatches", |call| {
            call.reply(&ListBatches {})
        })
        .summary("Get all lists, newest first")
        .returns::<Batches>(200, "All lists."),
        named("GET /v1/batches/{batch}", "getBatch", |call| {
            call.reply(&ShowBatch::of(&call.subject()))
        })
        .summary("Get the progress of a list")
        .returns::<Progress>(200, "The list's messages, counted by status."),
        action("POST /v1/batches/{batch}/hold", "holdBatch", |call| {
            change(call, Action::Hold)
        })
        .summary("Put the queued messages of a list on hold"),
        action("POST /v1/batches/{batch}/release", "releaseBatch", |call| {
            change(call, Action::Release)
        })
        .summary("Release the held messages of a list"),
        action("POST /v1/batches/{batch}/cancel", "cancelBatch", |call| {
            change(call, Action::Cancel)
        })
        .summary("Cancel the unsent messages of a list"),
    ]
}

fn named(endpoint: &'static str, operation_id: &'static str, handler: Handler) -> Route {
    Route::new(endpoint, operation_id, handler)
        .parameter::<String>("batch", "The name of the list.")
        .refuses(404, "The list does not exist.")
}

fn upload_route() -> Route {
    Route::new("POST /v1/batches", "sendList", upload)
        .summary("Preview a list, or queue its new rows")
        .parameter::<String>("batch", "Required. Uploads under the same name never send a row twice.")
        .parameter::<String>("template", "A template from the settings. Either this or `text` is required.")
        .parameter::<String>("text", "The text, in which `#{heading}` stands for a column.")
        .parameter::<String>("subject", "The subject for `text`.")
        .parameter::<String>("at", "The send time, such as `tomorrow 09:00`.")
        .parameter::<String>(
            "at_column",
            "The column with each row's appointment or send time. Repeat it for a date and a time.",
        )
        .parameter::<String>("date_order", "`day-first` or `month-first`: whether `06/04/2027` in that column is 6 April or June 4.")
        .parameter::<String>(
            "before",
            "How long before the appointment to send, such as `1d`. `at` is then the time of day.",
        )
        .parameter::<String>("expires", "The deadline, in the same formats as `at`. `sending-day` ends each message with its day, as a word such as \"tomorrow\" in the text does. `none` takes both back.")
        .parameter::<bool>(
            "update",
            "Change the waiting messages of changed rows, and cancel those of removed rows.",
        )
        .parameter::<bool>("cancel_most", "Confirms an update that cancels most of the waiting messages.")
        .parameter::<String>("where", "`COLUMN=VALUE` or `COLUMN!=VALUE`: selects rows. Can be repeated.")
        .parameter::<String>("ignore_column", "A column to disregard. Can be repeated.")
        .parameter::<String>("key_column", "A column that tells apart rows with the same number. Can be repeated.")
        .parameter::<bool>("cancel_related", "An update cancels, instead of holding, other lists' reminders of the appointments that it removes or moves.")
        .parameter::<bool>("skip_invalid", "Go on without the invalid rows. The waiting messages that they may contradict are held.")
        .parameter::<u32>("expect_rows", "Refuse the file unless it has this many rows below its headings.")
        .parameter::<String>("column", "The phone column, if it is not certain.")
        .parameter::<String>("sheet", "The sheet, if several have phone numbers.")
        .parameter::<bool>("advertising", "Send as advertising.")
        .parameter::<bool>("notice", "Say that this is no advertising, so that it also goes to the rows that refuse only advertising.")
        .parameter::<String>("kind", "The kind of the messages: `LIST` by default.")
        .parameter::<String>("dest", "The destination, instead of the one that the routes select.")
        .parameter::<String>("confirm", "`confirmation` of the preview. Without it, nothing is queued.")
        .body_as(Content {
            media_type: "application/octet-stream",
            description: "A CSV, xlsx or xls file.",
            schema: |_| json_schema!({"type": "string", "format": "binary"}),
        })
        .returns::<ListReport>(200, "The preview, or the result if `queued` is set.")
        .refuses(409, "The preview is outdated, or the list does not allow this upload.")
        .returns_text(413, "The file is too large.")
        .returns::<ListReport>(422, "Rows are invalid.")
        .refuses(422, "The file or an option is invalid.")
        .returns_text(503, "")
}

fn upload(call: &Call<'_>) -> Result<Answer, Refusal> {
    let mut options = ListOptions {
        is_unattended: true,
        ..ListOptions::default()
    };
    let mut confirmation = None;
    for (name, value) in call.head.parameters() {
        let text = Some(value.to_string());
        match &*name {
            "batch" => options.batch = value.into_owned(),
            "template" => options.template = text,
            "text" => options.text = text,
            "subject" => options.subject = text,
            "at" => options.at = text,
            "at_column" => options.at_columns.extend(text),
            "date_order" => {
                let unknown = || bad_parameter(&name, "must be day-first or month-first");
                options.date_order = Some(DateOrder::parse(&value).ok_or_else(unknown)?);
            }
            "before" => options.before = text,
            "expires" => options.expires = text,
            "update" => options.update = call.flag(&name)?,
            "cancel_most" => options.cancel_most = call.flag(&name)?,
            "where" => options.conditions.extend(text),
            "ignore_column" => options.ignored.extend(text),
            "key_column" => options.key_columns.extend(text),
            "cancel_related" => options.cancel_related = call.flag(&name)?,
            "skip_invalid" => options.skip_invalid = call.flag(&name)?,
            "expect_rows" => options.expect_rows = Some(number(&name, &value)?),
            "column" => options.column = text,
            "sheet" => options.sheet = text,
            "advertising" => options.advertising = call.flag(&name)?,
            "notice" => options.notice = call.flag(&name)?,
            "kind" => options.kind = text,
            "dest" => options.destination = text,
            "confirm" => confirmation = text,
            _ => return Err(unknown_parameter(&name)),
        }
    }

    let report = options
        .upload(call.operator, call.body, confirmation.as_deref(), call.who)
        .map_err(Refusal::from);
    if let Err(refusal) = &report
        && confirmation.is_some()
    {
        call.note_unused(vec![refusal.as_unused(ORIGIN, Some(&options.key()))]);
    }
    let report = report?;

    let status = if report.is_stopped_by_rows() {
        422
    } else {
        200
    };
    Ok(json(status, &report))
}

fn change(call: &Call<'_>, action: Action) -> Result<Answer, Refusal> {
    let Body { dry_run, note } = call.fields()?;
    let batch = ShowBatch::of(&call.subject()).find(call.operator)?;
    let filter = BatchName::filter(&batch.name)?;

    call.reply(&Change {
        action,
        all: Some(filter),
        dry_run,
        note,
        ..Change::default()
    })
}

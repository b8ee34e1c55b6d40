//! Lifting the holds that operators have placed.

use onceward_wire::Answer;
use schemars::JsonSchema;
use serde::Deserialize;

use super::call::unknown_parameter;
use super::{Call, Route, lists};
use crate::operations::messages::actions::lift::OperatorHold;
use crate::operations::messages::actions::outcome::Changed;
use crate::operations::{Action, Change, Refusal};

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct Body {
    /// Which holds to lift. By default, all that `hold` placed.
    operator_hold: OperatorHold,
    /// Only count the messages.
    dry_run: bool,
    /// Recorded in the audit log.
    note: Option<String>,
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        lists::filtered("POST /v1/holds/release", "releaseOperatorHolds", release)
            .summary("Lift only the holds that `hold` placed, from the messages that match")
            .body::<Body>()
            .returns::<Changed>(200, "The number of changed messages."),
    ]
}

fn release(call: &Call<'_>) -> Result<Answer, Refusal> {
    for name in ["after", "limit"] {
        if call.text(name).is_some() {
            return Err(unknown_parameter(name));
        }
    }
    let selection = lists::parse(call, &[])?.filter;
    let body: Body = call.fields()?;

    call.reply(&Change {
        action: Action::Release,
        all: Some(selection),
        dry_run: body.dry_run,
        note: body.note,
        operator_hold: Some(body.operator_hold),
        ..Change::default()
    })
}

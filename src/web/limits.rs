//! `POST /v1/limits/NAME/release` and `POST /v1/limits/NAME/cancel`.

use onceward_wire::Answer;
use serde::Deserialize;

use super::ask::typed;
use super::routes::fields;
use crate::operator::{Action, ChangeOverLimit, Limit, Operator, Refusal};

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Body {
    dry_run: bool,
    note: Option<String>,
}

pub(super) fn change(
    operator: &Operator,
    limit: &str,
    action: Action,
    body: &[u8],
    who: &str,
) -> Result<Answer, Refusal> {
    let Body { dry_run, note } = fields(body)?;
    Ok(typed(operator, &ChangeOverLimit { limit: Limit::parse(limit)?, action, dry_run, note }, who))
}

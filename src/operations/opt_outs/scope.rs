//! Reads `--dest`, `--channel` and `--class`.

use super::Covers;
use crate::model::message::Class;
use crate::operations::{Kind, Operator, Refusal};
use crate::policy::channel;
use crate::policy::opt_out_validity::{Defect, RecipientKind, defect};

/// The scope as it is stored. `all` means no restriction, as in the output of `suppress list`.
pub(super) fn normalize(scope: &Covers, operator: &Operator) -> Result<Covers, Refusal> {
    let mut destination = scope.destination.trim().to_ascii_lowercase();
    if destination == "all" && operator.settings.destination("all").is_none() {
        destination.clear();
    }

    let class = match scope.class.trim().to_ascii_uppercase().as_str() {
        "" | "ALL" => "",
        name => {
            let Some(class) = Class::parse(name) else {
                let text = "must be TRANSACTIONAL or ADVERTISING";
                return Err(Refusal::in_field(Kind::BadData, "class", text));
            };
            class.as_str()
        }
    };

    let channel = match channel::normalize(&scope.channel) {
        standard if standard.is_empty() || !scope.channel.is_ascii() => standard,
        _ => scope.channel.trim().to_ascii_lowercase(),
    };

    Ok(Covers {
        destination,
        channel,
        class: class.to_owned(),
        job: None,
    })
}

/// The scope of a new opt-out, as it is stored.
pub(crate) fn checked(scope: &Covers, operator: &Operator) -> Result<Covers, Refusal> {
    let scope = normalize(scope, operator)?;
    validate(&scope, operator)?;
    Ok(scope)
}

/// Refuses a scope that no message can match.
pub(super) fn validate(scope: &Covers, operator: &Operator) -> Result<(), Refusal> {
    let is_word = scope
        .channel
        .bytes()
        .all(|byte| byte.is_ascii_alphanumeric());
    let hint = match defect(RecipientKind::Phone, scope, &operator.settings) {
        None if is_word => return Ok(()),
        Some(Defect::Destination) => return Err(operator.no_destination(&scope.destination)),
        Some(Defect::CustomChannel) => {
            ". For a payload type of an HTTP destination, name that destination with --dest"
        }
        _ => "",
    };

    Err(Refusal::in_field(
        Kind::BadData,
        "channel",
        format!("must be {}{hint}", channel::NAMES),
    ))
}

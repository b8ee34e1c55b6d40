//! What an alert says about a group of messages.

use crate::config::Settings;
use crate::model::lifecycle::Status;
use crate::model::reason::ReasonCode;
use crate::store::inbox::NewTrouble;

/// A group's headline, such as `ERROR at gateway, no answer within 15 s`. It omits an unknown
/// destination, whose name comes from an application and could contain anything.
pub(super) fn headline(settings: &Settings, trouble: &NewTrouble) -> String {
    let NewTrouble {
        status,
        destination,
        cause,
        ..
    } = trouble;
    let is_known = settings.destination(destination).is_some();
    let place = if is_known {
        format!(" at {destination}")
    } else {
        String::new()
    };

    if *status == Status::Sent {
        return format!("Undelivered{place}");
    }
    if cause.is_empty() {
        format!("{status}{place}")
    } else {
        format!("{status}{place}, {cause}")
    }
}

/// The consequence and the cause. A reason's own detail can quote the application, so only its code
/// is explained.
pub(super) fn meaning(status: Status, code: Option<ReasonCode>) -> String {
    let consequence = match status {
        Status::Error => "The outcome is unknown, so nothing is sent again without proof.",
        Status::Held => "On hold until somebody decides.",
        Status::Parked => "Not sent until the cause is fixed.",
        Status::Failed if code == Some(ReasonCode::VendorRejected) => "Not sent.",
        Status::Failed => "Rejected by the vendor.",
        Status::Expired => "Not sent in time.",
        _ => return "The vendor reports that the delivery has failed.".to_owned(),
    };

    match code {
        None | Some(ReasonCode::Other) => consequence.to_owned(),
        Some(code @ ReasonCode::OtherContent) => {
            format!(
                "{consequence} {} If it is a correction, `onceward release --replace ID` sends it instead.",
                code.meaning()
            )
        }
        Some(code) => format!("{consequence} {}", code.meaning()),
    }
}

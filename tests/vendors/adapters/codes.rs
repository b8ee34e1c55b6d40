//! Documented codes about one message, which must end it without an operator.

use super::*;

fn alimtalk_alone() -> Value {
    json!({"alimtalk": {"template": "order", "text": "No. 7"}})
}

/// Sends one message for each code. The recipient selects the fault.
fn each_reaches(vendor: Vendor, payload: &Value, fault: &str, codes: &[i32], result: &str) {
    let world = vendor.behind_nat();
    let recipient = |at| format!("010000000{at:02}");
    let faults = Vec::from_iter(
        codes
            .iter()
            .enumerate()
            .map(|(at, code)| format!("recipient=00{at:02},{fault}={code}")),
    );
    world.faults(&Vec::from_iter(faults.iter().map(String::as_str)));
    let _agent = world.start();
    for id in Vec::from_iter((0..codes.len()).map(|at| insert(&world, &recipient(at), payload))) {
        reaches(&world, &id, result);
    }
}

#[test]
fn kakaos_limits_on_the_parts_of_an_alimtalk_are_failures_at_nhn() {
    let codes = [2005, 3024, 3026, 3029, 3032, 3034, 3035, 3037, 3039, 3040];
    each_reaches(NHN, &alimtalk_alone(), "report", &codes, "SENT UNDELIVERED");
}

#[test]
fn nhns_own_limits_on_an_item_list_are_refusals() {
    each_reaches(
        NHN,
        &alimtalk_alone(),
        "vendor_code",
        &[-2037, -3038, -3039, -3040],
        "FAILED",
    );
}

#[test]
fn a_number_that_twilio_cannot_text_is_a_refusal() {
    each_reaches(
        TWILIO,
        &text(),
        "vendor_code",
        &[21265, 21266, 21635],
        "FAILED",
    );
}

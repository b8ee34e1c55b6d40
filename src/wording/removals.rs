//! Explains why an update of a list cancelled a message, in English and Korean.

use crate::store::inbox::record::removal::Removal;

#[rustfmt::skip]
pub(crate) fn explain(removal: Removal) -> (&'static str, &'static str) {
    match removal {
        Removal::Unknown => ("An update of the list cancelled it", "명단을 고치면서 취소했습니다"),
        Removal::Deleted => ("It is no longer in the list", "명단에서 빠졌습니다"),
        Removal::Unmatched => ("Its row is gone, but a new row has the same number or name. Check whether the appointment has moved", "명단에서 빠졌지만 번호나 이름이 같은 새 행이 있습니다. 예약이 바뀐 것인지 확인해 주세요"),
        Removal::Struck => ("Its row was struck through", "명단에서 취소선을 그은 행입니다"),
        Removal::Status => ("Its status changed to one that this list does not send", "보내지 않기로 한 상태로 바뀌었습니다"),
        Removal::Condition => ("Its row has a value that this list does not send", "보내지 않기로 한 값이 있는 행입니다"),
        Removal::OtherNumber => ("The phone number changed", "전화번호가 바뀌었습니다"),
        Removal::TooLate => ("Its row changed too late for it to be sent", "명단을 고쳤을 때는 보내기에 이미 늦었습니다"),
        Removal::Duplicate => ("Another list has the same reminder", "다른 명단에 같은 알림이 있습니다"),
        Removal::OtherList => ("The appointment was moved or removed in another list", "다른 명단에서 예약이 바뀌거나 빠졌습니다"),
        Removal::AlreadyReminded => ("This number was already reminded of the new time", "바뀐 시각의 알림을 이 번호로 이미 보냈습니다"),
    }
}

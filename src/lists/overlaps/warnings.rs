//! Decides which overlaps with other batches are reported, and words their warnings. Nothing here
//! changes what is sent.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::DateTime;

use super::{Other, Slots, names_matching};
use crate::base::text::remark::{Remark, remark};
use crate::lists::options::key::RowKey;
use crate::lists::plan::Plan;
use crate::lists::report::Overlap;
use crate::model::remark_code;
use crate::store::inbox::lists::ties::TieKind;

/// The upcoming appointments that another batch has for one number, by name.
pub(super) type Visits = BTreeMap<Option<u64>, BTreeSet<DateTime>>;

/// Whether the other batch has this customer at a time that the file lacks. An unknown name is
/// equal to any.
pub(super) fn has_visit_elsewhere(
    visits: &Visits,
    slots: &Slots,
    key: RowKey,
    name: Option<u64>,
) -> bool {
    visits
        .range(names_matching(name))
        .chain(visits.get_key_value(&None))
        .flat_map(|(_, times)| times)
        .any(|at| !slots.have(key, *at, name))
}

pub(super) fn is_worth_a_warning(plan: &Plan<'_>, other: &Other<'_>, overlap: &Overlap) -> bool {
    overlap.left_out > 0
        || !overlap.rows.is_empty()
        || !overlap.cancelled_rows.is_empty()
        || !overlap.moved_rows.is_empty() && may_be_a_copy(plan, other, overlap)
}

/// Whether the file may be another version of the other batch's sheet. A customer at another
/// time is usually a next visit, unless the lists have days in common or the file has nobody
/// else.
fn may_be_a_copy(plan: &Plan<'_>, other: &Other<'_>, overlap: &Overlap) -> bool {
    let first_and_last_day =
        |times: Vec<DateTime>| Some((times.iter().min()?.date(), times.iter().max()?.date()));
    let our_times = plan
        .in_file
        .values()
        .filter_map(|row| Some(row.appointment?.at));
    let their_times = other.members.values().filter_map(|known| known.appointment);
    let ours = first_and_last_day(our_times.collect());
    let theirs = first_and_last_day(their_times.collect());

    overlap.moved_rows.len() == plan.in_file.len()
        || ours
            .zip(theirs)
            .is_some_and(|(ours, theirs)| ours.0 <= theirs.1 && theirs.0 <= ours.1)
}

pub(crate) fn overlap_warnings(plan: &Plan<'_>) -> Vec<Remark> {
    let mut held = BTreeMap::<_, BTreeSet<u32>>::new();
    for hold in plan.claims.holds.iter().filter(|hold| hold.waits) {
        let rows = held.entry((&hold.batch, hold.tie.kind)).or_default();
        rows.insert(hold.row);
    }

    let mut all = Vec::new();
    for ((batch, kind), rows) in &held {
        let rows = Vec::from_iter(rows.iter().copied());
        all.extend(plan.about_rows(&rows, &why_held(batch, *kind)));
    }
    for overlap in &plan.report.overlaps {
        let Overlap {
            batch,
            left_out,
            uncovered,
            ..
        } = overlap;

        if *left_out > 0 {
            all.push(remark!(
                remark_code::IN_OTHER_BATCH,
                "rows are left out because the list {batch} has their messages: {left_out}. If this is the same sheet, update that list instead",
                "{left_out}개 행은 ‘{batch}’ 명단에 같은 메시지가 있어 보내지 않습니다. 같은 명단이면 그 명단을 다시 올려 주세요"
            ));
        }

        let remark = remark!(
            "OVERLAP",
            "these rows will be sent, although the list {batch} has another reminder of their appointments on the same day",
            "‘{batch}’ 명단에도 같은 날 가는 같은 예약의 알림이 있지만 또 발송합니다"
        );
        all.extend(plan.about_rows(&overlap.same_day_rows, &remark));

        let remark = remark!(
            "OVERLAP",
            "these rows will be sent, although the list {batch} has their text a day earlier or later",
            "‘{batch}’ 명단에도 하루 차이로 가는 같은 내용이 있지만 또 발송합니다"
        );
        all.extend(plan.about_rows(&overlap.next_day_rows, &remark));

        let remark = remark!(
            "OVERLAP",
            "these rows will be sent, although their messages in the list {batch} were not sent",
            "‘{batch}’ 명단에서는 취소했거나 보내지 않은 행이지만 발송합니다"
        );
        all.extend(plan.about_rows(&overlap.cancelled_rows, &remark));

        let remark = remark!(
            "OVERLAP",
            "these rows will be sent, although the list {batch} reminds their customers of another time. One of the sheets may be out of date",
            "‘{batch}’ 명단에는 다른 시각으로 예약된 고객입니다. 두 알림이 모두 발송되니 어느 쪽이 맞는지 확인해 주세요"
        );
        let mut moved_rows = overlap.moved_rows.clone();
        if let Some(rows) = held.get(&(batch, TieKind::Moved)) {
            moved_rows.retain(|row| !rows.contains(row));
        }
        all.extend(plan.about_rows(&moved_rows, &remark));

        if *uncovered > 0 {
            all.push(remark!(
                "LEFT_TO_THIS_BATCH",
                "this update removes or rewords rows that the list {batch} has left to this one, and has no messages for: {uncovered}. If they should still get one, upload {batch} again",
                "여기서 빠지거나 내용이 바뀌는 {uncovered}건은 ‘{batch}’ 명단에도 있지만 거기에는 메시지가 없습니다. 그래도 보내야 한다면 그 명단을 다시 올려 주세요"
            ));
        }
    }
    all
}

fn why_held(batch: &str, kind: TieKind) -> Remark {
    match kind {
        TieKind::Refused => remark!(
            "HOLDS_OTHER_BATCH",
            "advertisements that wait in the list {batch} are put on hold, because these rows refuse them",
            "수신을 거부한 고객이어서 ‘{batch}’ 명단에서 대기 중인 광고를 확인 대기로 돌립니다"
        ),
        TieKind::Moved => remark!(
            "HOLDS_OTHER_BATCH",
            "reminders that wait in the list {batch} are put on hold, because these rows have their customers at another time. Release those of a second visit",
            "예약 시각이 달라 ‘{batch}’ 명단의 예전 알림을 확인 대기로 돌립니다. 예약이 둘이라면 그 알림도 보내 주세요"
        ),
        _ => remark!(
            "HOLDS_OTHER_BATCH",
            "reminders that wait in the list {batch} are put on hold, because these rows say that they are cancelled",
            "취소된 예약이어서 ‘{batch}’ 명단에서 대기 중인 알림을 확인 대기로 돌립니다"
        ),
    }
}

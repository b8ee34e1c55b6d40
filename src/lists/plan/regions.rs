//! After a change of `[agent] region`, a list needs its numbers with their country code, so its rows
//! look new. Their earlier messages were for the same digits in the former region's country. Those
//! have reached the customers all the same if the vendor got the digits without a country code, and
//! only a person knows that.

use std::collections::BTreeSet;

use super::{Checked, Plan};
use crate::base::text::remark::remark;
use crate::lists::options::key::RowKey;
use crate::lists::row::remark::RowRemark;
use crate::lists::stored::members::has_failed;
use crate::model::remark_code;

impl Plan<'_> {
    /// Rejects the new rows whose messages may have arrived under the former region.
    pub(super) fn reject_rows_sent_in_former_region(&mut self) {
        let Some(region) = self.composer.former_region() else {
            return;
        };

        let repeats = self.additions.iter().filter(|new| {
            let keys = self.composer.former_keys_of(&self.row(new.row));
            keys.into_iter().any(|key| self.was_sent_as(new, key))
        });
        let rows = BTreeSet::from_iter(repeats.map(|new| new.row));
        for new in self.additions.extract_if(.., |new| rows.contains(&new.row)) {
            self.in_file.remove(&new.key);
        }

        for row in rows {
            let remark = remark!(
                remark_code::REGION_CHANGED,
                "this list has sent the row to the same digits in the region {region}, and that message may have reached the customer. \
                 If it has, remove the row. Otherwise send the row under a new list name",
                "국가 설정이 {region}일 때 같은 숫자의 번호로 이미 보낸 행이라 고객이 받았을 수 있습니다. \
                 받았다면 이 행을 지우고, 받지 못했다면 새 이름으로 보내 주세요"
            );
            self.reject(&self.row(row), vec![RowRemark::new(row, remark)]);
        }
    }

    fn was_sent_as(&self, new: &Checked, former: RowKey) -> bool {
        self.members.range(former.siblings()).any(|(key, known)| {
            let is_same_row = match new.appointment {
                Some(own) => self.calendar.appointment_of(known) == Some(own.at),
                None => *key == former,
            };
            // If the file still has that row, it is another customer's.
            is_same_row
                && known.was_requested
                && !has_failed(known)
                && !self.in_file.contains_key(key)
        })
    }
}

//! What a person should know before a correction replaces its original: which parts differ, and the
//! reasons to hesitate.

use rusqlite::{Connection, Result};
use serde::{Deserialize, Serialize};

use super::lift::OperatorHold;
use crate::base::clock;
use crate::base::text::remark::{Remark, remark};
use crate::model::fingerprint;
use crate::model::message::{Class, Message};
use crate::model::reason::ReasonCode;
use crate::model::recipient::{self, Region};
use crate::store::inbox::record::event_group::{self, Lineage};
use crate::store::inbox::rules::latest;
use crate::store::inbox::rules::versions::OtherVersions;
use crate::store::inbox::{self, Record};

/// Times are shown to the minute.
const MINUTE_MS: u64 = 60_000;

/// A part in which a correction can differ from its original.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "MessagePart")]
pub enum Part {
    /// The recipient.
    Number,
    /// The payload, as the application wrote it.
    Text,
    /// Transactional or advertising.
    Class,
    /// The send time.
    Time,
    /// The kind.
    Kind,
}

impl Part {
    /// The parts in which a held correction differs from its original. `None` for any other message,
    /// and if the original or its content is gone.
    pub(crate) fn differing(
        inbox: &Connection,
        record: &Record,
        region: Region,
    ) -> Result<Option<Vec<Self>>> {
        if !record.is_held_conflict() || record.wiped {
            return Ok(None);
        }
        let lineage = Lineage::of(inbox, record)?;
        let ids =
            inbox::known_key(inbox, &record.source, lineage.event_key())?.map(|known| known.id);
        let original = inbox::records(inbox, ids.as_slice())?.pop();
        let Some(original) =
            original.filter(|original| original.id != record.id && !original.wiped)
        else {
            return Ok(None);
        };

        Ok(Some(Self::between(&original, record, region)))
    }

    /// The parts in which two versions differ. Both must still have their content.
    pub(crate) fn between(original: &Record, record: &Record, region: Region) -> Vec<Self> {
        let now_ms = clock::wall_ms();
        let number = |Message { recipient, .. }: &Message| {
            recipient::for_sending(recipient, region).unwrap_or_else(|| recipient.clone())
        };
        // Messages that are due go at once, whatever time they had.
        let future_ms = |message: &Message| {
            Some(message.not_before_ms).filter(|ms| *ms > now_ms.max(message.created_at_ms))
        };

        let old = &original.message;
        let new = &record.message;
        let time_differs = match (future_ms(old), future_ms(new)) {
            (Some(old), Some(new)) => old.abs_diff(new) >= MINUTE_MS,
            (old, new) => old != new,
        };
        let parts = [
            (Self::Number, number(old) != number(new)),
            (
                Self::Text,
                fingerprint::canonical(&old.payload) != fingerprint::canonical(&new.payload),
            ),
            (
                Self::Class,
                original.outgoing().class != record.outgoing().class,
            ),
            (Self::Time, time_differs),
            (Self::Kind, old.kind != new.kind),
        ];
        let differing = parts.into_iter().filter(|(_, differs)| *differs);
        differing.map(|(part, _)| part).collect()
    }

    /// Its name in English and in Korean.
    pub(crate) fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Number => ("number", "받는 번호"),
            Self::Text => ("text", "내용"),
            Self::Class => ("class", "광고 여부"),
            Self::Time => ("time", "발송 시각"),
            Self::Kind => ("kind", "종류"),
        }
    }
}

/// A reason to confirm a replacement.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Caution {
    /// It replaces advertising, but is transactional.
    NoLongerAdvertising,
    /// It is due before a version that it replaces.
    Earlier,
    /// Its application has gone back to an earlier version, or its job prints other content.
    NoLongerPrinted,
    /// An operator has put a version that it replaces on hold.
    OriginalOnHold,
    /// It was named, and a version that it cancels is newer.
    CancelsNewer,
    /// Its application has since named another send time.
    OtherTime,
}

impl Caution {
    /// The cautions that apply if `record` replaces the `others`.
    pub(crate) fn of(
        inbox: &Connection,
        record: &Record,
        others: &OtherVersions,
    ) -> Result<Vec<Self>> {
        let mut found = Vec::new();

        if Self::ends_advertising(inbox, record)? {
            found.push(Self::NoLongerAdvertising);
        }

        let due_ms = record.due_ms.max(clock::wall_ms());
        let is_later = |other: &Record| {
            let has_lost_its_time = other.holds().has(ReasonCode::RowChanged);
            has_lost_its_time || other.message.not_before_ms > due_ms
        };
        if others.waiting().any(is_later) {
            found.push(Self::Earlier);
        }

        if latest::is_taken_back(inbox, record)? {
            found.push(Self::NoLongerPrinted);
        }

        if latest::disputed_time(inbox, record)?.is_some() {
            found.push(Self::OtherTime);
        }

        let any_hold = OperatorHold::default();
        if others
            .waiting()
            .any(|other| any_hold.is_among(&other.holds()))
        {
            found.push(Self::OriginalOnHold);
        }
        Ok(found)
    }

    /// See [`Self::NoLongerAdvertising`].
    pub(super) fn ends_advertising(inbox: &Connection, record: &Record) -> Result<bool> {
        let is_advertising = |version: &Record| version.outgoing().class == Class::Advertising;
        if !record.is_held_conflict() || is_advertising(record) {
            return Ok(false);
        }

        let key = Lineage::of(inbox, record)?.event_key().to_owned();
        let versions = event_group::members(inbox, &record.source, &key)?;
        Ok(versions.iter().any(is_advertising))
    }

    pub(crate) fn remark(self) -> Remark {
        match self {
            Self::NoLongerAdvertising => remark!(
                "NO_LONGER_ADVERTISING",
                "the correction is no longer advertising, so it goes without the legal marks, outside the advertising hours, and to customers who opted out of advertising",
                "원본은 광고이지만 이 메시지는 광고가 아닙니다. 광고 표기 없이, 광고 발송 시간과 광고 수신 거부에 상관없이 발송됩니다"
            ),
            Self::Earlier => remark!(
                "EARLIER",
                "the correction is sent on its own schedule, even though a version that it replaces may have been scheduled for later",
                "이 메시지는 원본의 예정 시각보다 먼저 발송될 수 있습니다"
            ),
            Self::NoLongerPrinted => remark!(
                "NO_LONGER_PRINTED",
                "the application has taken this correction back",
                "프로그램에 지금 저장된 내용은 이 메시지와 다릅니다. 고친 내용을 되돌렸을 수 있습니다"
            ),
            Self::OtherTime => remark!(
                "OTHER_TIME",
                "the application has since named another send time, but the correction goes at its own unless you reschedule it",
                "프로그램에서 다른 발송 시각을 요청했지만, 시각을 바꾸지 않으면 원래 시각에 발송됩니다"
            ),
            Self::CancelsNewer => remark!(
                "CANCELS_NEWER",
                "that is a newer version, and the replacement cancels it",
                "더 나중에 고친 메시지이며, 대신 보내면 취소됩니다"
            ),
            Self::OriginalOnHold => remark!(
                "ORIGINAL_ON_HOLD",
                "somebody has put a version that it replaces on hold, and that hold does not stop the correction",
                "담당자가 원본을 확인 대기로 돌려 두었습니다. 대신 보내면 이 메시지는 기다리지 않고 발송됩니다"
            ),
        }
    }
}

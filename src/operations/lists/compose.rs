//! Turns a row into a message. The payload has the finished text instead of a template's name, so neither an edited template nor
//! another server's settings can change what was previewed.

use ring::hmac;

use super::key::RowKey;
use super::{ListError, ListOptions, RowRemark};
use crate::base::text::normalize;
use crate::base::text::remark::{Remark, remark};
use crate::config::Settings;
use crate::ingest::list::mailing::{self, Mailing};
use crate::ingest::table::Row;
use crate::ingest::validate;
use crate::model::content::{Neutral, Number, Template, variables};
use crate::model::message::{Class, DestinationName, Message, MessageId};
use crate::model::recipient::Region;
use crate::operations::Refusal;
use crate::policy::route;
use crate::store::inbox::admin::names::Names;
use crate::store::outbox::batches::Definition;

pub(crate) const DEFAULT_KIND: &str = "LIST";
/// The lowest, so that a list never delays other messages.
const PRIORITY: u8 = 9;

pub(super) struct Composer<'a> {
    pub(super) mailing: Mailing<'a>,
    pub(super) key_column: Option<u32>,
    template: Template,
    /// Each variable with its column.
    variables: Vec<(String, u32)>,
    /// The fields that all rows share, with the batch's key.
    pub(super) blank: Message,
    secret: hmac::Key,
    region: Region,
    first_region: Region,
}

impl<'a> Composer<'a> {
    pub(super) fn new(
        mailing: Mailing<'a>,
        options: &ListOptions,
        batch: &Definition,
        names: &Names,
        settings: &Settings,
    ) -> Result<Self, ListError> {
        let template = template(options, settings)?;
        let with_column = |name: String| mailing.column_titled(&name).map(|column| (name, column));
        let kind = options.kind.as_deref().or(batch.kind.as_deref()).unwrap_or(DEFAULT_KIND);
        validate::name("kind", kind).map_err(Refusal::from)?;
        let blank = Message {
            message_id: MessageId::new("ow-000000000000000000000000000"), // the outbox assigns one of this length
            dedup_key: batch.key(),
            kind: kind.to_owned(),
            class: if options.advertising || batch.is_advertising {
                Class::Advertising
            } else {
                template.class
            },
            destination: destination(
                options
                    .destination
                    .as_deref()
                    .or(batch.destination.as_deref().map(|name| names.current(name))),
                kind,
                settings,
            )?,
            recipient: String::new(),
            payload: String::new(),
            ordering_key: None,
            priority: PRIORITY,
            not_before_ms: 0,
            expires_at_ms: None,
            created_at_ms: crate::base::clock::wall_ms(),
            traceparent: None,
        };
        Ok(Self {
            variables: template.variable_names().into_iter().map(with_column).collect::<Result<_, _>>()?,
            key_column: key_column(&mailing, options, batch)?,
            secret: hmac::Key::new(hmac::HMAC_SHA256, batch.secret.as_bytes()),
            region: settings.agent.region,
            first_region: batch.region.parse().unwrap_or_default(),
            mailing,
            template,
            blank,
        })
    }

    /// The row's key and message, or all problems in its cells.
    pub(super) fn compose(&self, row: &Row<'_>) -> Result<(RowKey, Message), Vec<RowRemark>> {
        self.mailing.check_structure(row).map_err(|remark| vec![RowRemark::new(row.number, remark)])?;
        if !self.variables.is_empty() {
            self.mailing.check_width(row).map_err(|remark| vec![RowRemark::new(row.number, remark)])?;
        }
        let mut problems = std::collections::BTreeMap::new();
        let number =
            self.number(row).map_err(|remark| problems.insert(self.mailing.phone_column, remark)).ok();
        let mut cell = |column| {
            mailing::value(row, column).map_err(|remark| problems.insert(column, remark)).unwrap_or_default()
        };
        let values = self
            .variables
            .iter()
            .map(|(name, column)| (name.clone(), normalize::for_unicode(cell(*column))))
            .collect();
        let key_cell = self.key_column.map(cell);
        let Some(number) = number.filter(|_| problems.is_empty()) else {
            let in_cell = |(column, remark)| RowRemark {
                row: row.number,
                column: Some(self.mailing.describe(column)),
                remark,
            };
            return Err(problems.into_iter().map(in_cell).collect());
        };
        let mut content = self
            .template
            .fill(&values)
            .map_err(|error| vec![RowRemark::from_reason(row.number, &error.reason)])?;
        // The national form is what people and Korean gateways expect. The region keeps its meaning on every server.
        let is_national = number.is_korean() && self.region == Region::KOREA;
        content.region = number.is_korean().then(|| Region::KOREA.to_string());
        let key = RowKey::new(&self.secret, number.e164(), key_cell);
        let message = Message {
            dedup_key: format!("{}:{key}", self.blank.dedup_key),
            recipient: if is_national { number.national() } else { number.e164().to_owned() },
            payload: serde_json::to_string(&content).expect("the content consists of strings"),
            ..self.blank.clone()
        };
        Ok((key, message))
    }

    fn number(&self, row: &Row<'_>) -> Result<Number, Remark> {
        let (number, first) = (self.mailing.number(row, self.region), self.first_region);
        if first != self.region && self.mailing.number(row, first).ok().as_ref() != number.as_ref().ok() {
            return Err(remark!(
                "REGION_CHANGED",
                "this batch was started with the region {first}, which has changed. Write the number with + and its country code",
                "이 발송을 시작한 뒤 국가 설정({first})이 바뀌었습니다. +와 국가 번호를 붙여 적어 주세요"
            ));
        }
        number
    }
}

fn template(options: &ListOptions, settings: &Settings) -> Result<Template, Remark> {
    match (&options.template, &options.text) {
        (Some(name), None) if options.subject.is_none() => {
            let found =
                settings.templates.iter().find(|template| template.name == normalize::for_unicode(name));
            found.cloned().ok_or_else(|| {
                remark!(
                    "NO_TEMPLATE",
                    "the agent's settings have no template {name:?}",
                    "설정에 {name:?} 템플릿이 없습니다"
                )
            })
        }
        (None, Some(text)) => {
            if options.subject.iter().chain([text]).any(|text| variables::names(text).is_err()) {
                return Err(remark!(
                    "INVALID_TEXT",
                    "a placeholder is empty or not closed. Write it as #{{name}}",
                    "비어 있거나 닫히지 않은 변수가 있습니다. #{{이름}}처럼 적어 주세요"
                ));
            }
            // Browsers send line breaks as CR LF.
            let text = Some(text.replace("\r\n", "\n"));
            let content = Neutral { text, subject: options.subject.clone(), alimtalk: None, region: None };
            Ok(Template { name: String::new(), class: Class::Transactional, content })
        }
        _ => Err(remark!(
            "INVALID_TEXT",
            "either choose a template, or write a text with an optional subject",
            "템플릿 선택과 직접 입력(내용, 제목) 중 하나만 사용해 주세요"
        )),
    }
}

fn destination(named: Option<&str>, kind: &str, settings: &Settings) -> Result<DestinationName, Remark> {
    match named.or_else(|| route::destination(&settings.routes, kind)) {
        Some(name) if settings.neutral_destination(name).is_some() => Ok(DestinationName::new(name)),
        Some(name) => Err(remark!(
            "NO_DESTINATION",
            "{name:?} is not a destination that sends text messages. Choose another destination",
            "{name:?} 채널로는 문자를 보낼 수 없습니다. 다른 발송 채널을 선택해 주세요"
        )),
        None => Err(remark!(
            "NO_ROUTE",
            "no [[route]] matches the kind {kind}. Choose a destination",
            "발송 채널을 선택해 주세요"
        )),
    }
}

/// The batch's key column. A later upload may omit it, but not name another.
fn key_column(
    mailing: &Mailing<'_>,
    options: &ListOptions,
    batch: &Definition,
) -> Result<Option<u32>, ListError> {
    let given = options.key_column.as_deref().map(|name| mailing.column(name)).transpose()?;
    match (&batch.key_column, given) {
        (None, None) => Ok(None),
        (Some(name), None) => Ok(Some(mailing.column(name)?)),
        (Some(name), Some(_)) if mailing.column(name).ok() == given => Ok(given),
        (Some(name), Some(_)) => Err(ListError::Conflict(remark!(
            "OTHER_KEY_COLUMN",
            "this batch has the key column {name:?}. With another one, customers could get a second message",
            "이 발송의 구분 열은 {name:?}입니다. 같은 고객에게 다시 발송될 수 있어 바꿀 수 없습니다"
        ))),
        (None, Some(_)) => Err(ListError::Conflict(remark!(
            "OTHER_KEY_COLUMN",
            "this batch was started without a key column. With one, customers could get a second message",
            "구분 열 없이 시작한 발송입니다. 같은 고객에게 다시 발송될 수 있어 구분 열을 추가할 수 없습니다"
        ))),
    }
}

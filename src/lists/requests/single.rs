//! One message to one customer, written on the page. Its key derives from the form and its content,
//! so a repeated confirmation is a duplicate.

use std::collections::BTreeMap;

use ring::hmac;
use serde::Serialize;

use crate::base::clock;
use crate::base::text::remark::{Remark, remark};
use crate::base::text::{format, normalize, time};
use crate::ingest::new_message::NewMessage;
use crate::ingest::render;
use crate::lists::options::error::ListError;
use crate::lists::options::schedule;
use crate::lists::preview::warnings::foreign_placeholder;
use crate::lists::row::compose;
use crate::lists::row::remark::RowRemark;
use crate::model::content::{FinalText, Number, Template, typed_break};
use crate::model::message::Class;
use crate::model::recipient::Region;
use crate::operations::messages::intake::enqueue::Put;
use crate::operations::opt_outs::verdict;
use crate::operations::{Enqueue, Kind, Operator, Refusal, Request};
use crate::policy::{Policy, route};
use crate::store::inbox::queries::repeats;
use crate::store::inbox::{By, Did};
use crate::store::outbox::OWN;

#[derive(Serialize)]
pub(crate) struct SingleMessage {
    /// A random id, new each time the empty form is opened. For the text of a listed row, that
    /// row's key.
    pub(crate) form_id: String,
    pub(crate) number: String,
    pub(crate) template: Option<String>,
    pub(crate) text: Option<String>,
    pub(crate) values: BTreeMap<String, String>,
    pub(crate) at: Option<String>,
    pub(crate) advertising: bool,
    pub(crate) destination: Option<String>,
}

#[derive(Serialize)]
pub(crate) struct SinglePreview {
    pub(crate) recipient: String,
    pub(crate) texts: Vec<FinalText>,
    /// When it goes. `None`: immediately.
    pub(crate) time_ms: Option<i64>,
    pub(crate) is_opted_out: bool,
    #[serde(skip)]
    pub(crate) warnings: Vec<Remark>,
    /// The code that confirms this preview: `TIME.KEY`.
    pub(crate) confirmation: String,
}

impl SingleMessage {
    pub(crate) const KIND: &str = crate::policy::route::MANUAL_KIND;

    fn template(&self, operator: &Operator) -> Result<Template, Remark> {
        compose::template(
            self.template.as_ref(),
            self.text.as_ref(),
            None,
            &operator.settings,
        )
    }

    /// The variables that need a value. Empty until the text is valid.
    pub(crate) fn variables(&self, operator: &Operator) -> Vec<String> {
        self.template(operator)
            .map(|template| template.variable_names())
            .unwrap_or_default()
    }

    pub(crate) fn preview(&self, operator: &Operator) -> Result<SinglePreview, ListError> {
        let settings = &operator.settings;
        let now_ms = clock::wall_ms();

        let at = self
            .at
            .as_deref()
            .map(|text| schedule::parse(text, &settings.agent.timezone))
            .transpose()?;
        schedule::require_upcoming(at, &settings.agent.timezone)?;

        let (new, number) = self.compose(operator, at)?;
        let mut input = new.to_message(now_ms).map_err(Refusal::from)?;
        // The warning would confirm a guess at a hidden text.
        let is_repeat = !route::hides_text(settings, &input.kind)
            && repeats::exists(&*operator.read()?, &input, number.e164(), now_ms)?;
        let outgoing = render::predict(settings, &mut input).apply(input);
        let texts = render::final_texts(settings, &outgoing);

        let not_before_ms = at.filter(|time_ms| *time_ms > now_ms);
        let due_ms = not_before_ms.unwrap_or(now_ms);
        let waits_until_ms = Policy::new(settings).opens_at(&outgoing, due_ms);
        let is_night = schedule::is_at_night(due_ms, &settings.agent.timezone);
        let mut warnings = Vec::new();
        if is_repeat {
            warnings.push(remark!(
                "REPEATED_TEXT",
                "the same text is already queued for this number, or may have just gone, so the customer could get it twice. To move a queued message, open it and press “Change the time”",
                "이 번호로 같은 내용이 이미 등록되었거나 최근에 발송되어, 고객이 두 번 받을 수 있습니다. 시각만 바꾸려면 그 메시지를 열어 ‘발송 시각 변경’을 눌러 주세요"
            ));
        }
        if let Some(time_ms) = waits_until_ms {
            let time = format::date_and_time(time_ms, &settings.agent.timezone);
            warnings.push(remark!(
                "WINDOW",
                "advertising is not allowed at the send time, so it waits until {time}",
                "광고를 보낼 수 없는 시간이므로 {time}에 발송합니다"
            ));
        } else if is_night && !self.at.as_deref().is_some_and(time::names_its_hour) {
            warnings.push(remark!(
                "NIGHT",
                "the message would go out at night, between 21:00 and 08:00",
                "밤(21:00~08:00)에 발송됩니다"
            ));
        }
        if number.is_landline() {
            warnings.push(remark!(
                "LANDLINE",
                "the number is a landline, which usually cannot receive text messages",
                "문자를 받지 못할 수 있는 일반 전화번호입니다"
            ));
        }
        let placeholder = texts
            .iter()
            .find_map(|text| foreign_placeholder(&text.text));
        warnings.extend(placeholder);
        if typed_break::is_in_payload(&outgoing.payload) {
            warnings.push(remark!(
                "TYPED_LINE_BREAK",
                "the text has \\n, which the customer will read as two characters. For a line break, press Enter in the text",
                "내용의 \\n은 줄바꿈이 되지 않고 글자 그대로 발송됩니다. 줄을 바꾸려면 내용에서 Enter를 눌러 주세요"
            ));
        }

        Ok(SinglePreview {
            is_opted_out: verdict::opted_out(operator, &[&outgoing]) == [true],
            confirmation: format!("{}.{}", not_before_ms.unwrap_or(0), new.dedup_key),
            recipient: outgoing.recipient,
            warnings,
            texts,
            time_ms: waits_until_ms.or(not_before_ms),
        })
    }

    /// Queues the previewed message, and returns its id.
    pub(crate) fn send(
        &self,
        operator: &Operator,
        confirmation: &str,
        who: &str,
    ) -> Result<String, ListError> {
        let (time, key) = confirmation.split_once('.').unwrap_or_default();
        let not_before_ms = time.parse().ok().filter(|time_ms| *time_ms > 0);
        let (new, _) = self.compose(operator, not_before_ms)?;
        if new.dedup_key != key {
            return Err(ListError::Conflict(remark!(
                "PREVIEW_OUTDATED",
                "the template has changed since the preview. Nothing was queued; check the message again",
                "미리 보기 이후 템플릿이 바뀌어 등록하지 않았습니다. 내용을 다시 확인해 주세요"
            )));
        }

        schedule::require_upcoming(not_before_ms, &operator.settings.agent.timezone)?;

        let form_id = self.form_id.clone();
        operator.write(move |turn| turn.mark_sent_by_hand(&form_id))?;

        let enqueue = Enqueue {
            messages: vec![new],
        };
        match enqueue.answer(operator, who)?.messages.remove(0) {
            Put::New { message_id, .. } => {
                let by = By::new(who, Did::SendOne, None);
                let target = message_id.clone();
                let form_id = self.form_id.clone();
                operator.write(move |turn| {
                    turn.end_left_out(&form_id)?;
                    turn.audit(&by, &target, None, None)
                })?;
                Ok(message_id)
            }
            Put::Same { message_id } | Put::OtherContent { message_id } => Ok(message_id),
            Put::Bad { field, why } => {
                Err(Refusal::new(Kind::BadData, format!("{field} {why}")).into())
            }
        }
    }

    /// The id of the message that this form has already queued.
    pub(crate) fn queued_id(
        &self,
        operator: &Operator,
        confirmation: Option<&str>,
    ) -> Result<Option<String>, Refusal> {
        // The confirmation has the key even if the template has changed since.
        let key = if let Some((_, key)) = confirmation.and_then(|code| code.split_once('.')) {
            key.to_owned()
        } else if let Ok((new, _)) = self.compose(operator, None) {
            new.dedup_key
        } else {
            return Ok(None);
        };

        match operator.find(&*operator.read()?, &key, Some(OWN)) {
            Ok(found) => Ok(Some(found.into_record().message.message_id.to_string())),
            Err(refusal) if refusal.kind == Kind::NotFound => Ok(None),
            Err(refusal) => Err(refusal),
        }
    }

    fn compose(
        &self,
        operator: &Operator,
        not_before_ms: Option<i64>,
    ) -> Result<(NewMessage, Number), ListError> {
        let settings = &operator.settings;
        let template = self.template(operator)?;
        let number = Number::parse(&self.number, settings.agent.region).map_err(|_| {
            remark!(
                "INVALID_NUMBER",
                "this is not a valid phone number. Check the digits",
                "올바른 전화번호가 아닙니다. 자릿수를 확인해 주세요"
            )
        })?;

        let names = template.variable_names();
        let missing = names.iter().filter(|name| !self.values.contains_key(*name));
        let missing = Vec::from_iter(missing.map(String::as_str)).join(", ");
        if !missing.is_empty() {
            return Err(remark!(
                "MISSING_VALUE",
                "fill in {missing}",
                "{missing} 값을 입력해 주세요"
            )
            .into());
        }

        let values = names
            .iter()
            .map(|name| (name.clone(), normalize::for_unicode(&self.values[name])))
            .collect();
        let unfit = |reason: &str| RowRemark::from_reason(0, reason).remark;
        let mut content = template
            .fill(&values)
            .map_err(|error| unfit(&error.reason))?;
        content.region = number.is_korean().then(|| Region::KOREA.to_string());
        let payload =
            serde_json::value::RawValue::from_string(content.into_payload()).expect("it is JSON");

        let class = if self.advertising {
            Class::Advertising
        } else {
            template.class
        };
        let destination =
            compose::destination(self.destination.as_deref(), Self::KIND, settings)?.to_string();

        let identity = serde_json::json!([number.e164(), payload, self.at]).to_string();
        let secret = hmac::Key::new(hmac::HMAC_SHA256, self.form_id.as_bytes());
        let digest = hmac::sign(&secret, identity.as_bytes());
        let new = NewMessage {
            dedup_key: format!("{}:{:.24}", Self::KIND, hex::encode(digest)),
            kind: Self::KIND.to_owned(),
            recipient: number.for_region(settings.agent.region),
            payload,
            class: Some(class.as_str().to_owned()),
            destination: Some(destination),
            ordering_key: None,
            priority: None,
            not_before_ms,
            expires_at_ms: None,
            traceparent: None,
        };

        let input = new.to_message(clock::wall_ms()).map_err(Refusal::from)?;
        if let Err(error) = render::checked(settings, &input) {
            let remark = match compose::character_in(&error.reason) {
                Some(character) => compose::unfit_character(character),
                None => unfit(&error.reason),
            };
            return Err(remark.into());
        }
        Ok((new, number))
    }
}

//! Warns when a Kakao message's fallback reaches customers whom its sender would not expect. No
//! warning stops a message.

use crate::base::text::remark::{Remark, remark};
use crate::config::Settings;
use crate::model::content::{self, Audience, MessageType, Native, Neutral};
use crate::model::message::{Class, Message};
use crate::policy::route;

/// The warnings for a dry run. `input` has its destination, and is not rendered.
pub(crate) fn notes(settings: &Settings, input: &Message) -> Vec<Remark> {
    if !super::is_neutral(settings, input) {
        if has_native_brand_fallback(input) {
            return vec![fallback_needs_consent()];
        }
        return Vec::new();
    }

    let Ok(Some(expanded)) = content::expand(&input.payload, &settings.templates) else {
        return Vec::new();
    };
    let content = &expanded.content;
    if content.text.is_none() {
        return Vec::new();
    }

    let name = input.destination.as_str();
    if drops_kakao_part(settings, name, content) {
        return vec![remark!(
            "ONLY_FALLBACK",
            "{name} cannot send the Kakao part, so every recipient gets only the fallback text",
            "{name} 발송 업체는 이 카카오 메시지를 보낼 수 없어, 모든 고객에게 대체 문자만 발송합니다"
        )];
    }

    let mut notes = Vec::new();
    if content.brand.is_some() {
        notes.push(fallback_needs_consent());
        notes.extend(partial_audience(content));
    }
    if let Some(fallback) = route::fallback(settings, &input.kind)
        && fallback.route.destination == name
        && drops_kakao_part(settings, &fallback.destination, content)
    {
        let second = &fallback.destination;
        notes.push(remark!(
            "ONLY_FALLBACK",
            "after a failover, {second} gets only the fallback, because it cannot send the Kakao part",
            "{second} 발송 업체로 전환되면 카카오 메시지 없이 대체 문자만 발송합니다"
        ));
    }
    notes
}

/// The warning of [`partial_audience`] for a rendered message.
pub(crate) fn audience_warning(settings: &Settings, outgoing: &Message) -> Option<String> {
    if outgoing.class != Class::Advertising || !super::is_neutral(settings, outgoing) {
        return None;
    }
    let content = Neutral::of(outgoing).ok()??;
    partial_audience(&content).map(|remark| remark.text)
}

/// Warns that Kakao delivers a brand message only to its audience, and that the vendor then sends
/// the fallback to everybody else.
pub(crate) fn partial_audience(content: &Neutral) -> Option<Remark> {
    let audience = content.brand.as_ref()?.audience;
    if content.text.is_none() || audience == Audience::Consenting {
        return None;
    }

    let name = audience.as_str();
    Some(remark!(
        "PARTIAL_AUDIENCE",
        "the audience {name} covers only some recipients, and the rest get the advertisement as a text message. \
         To reach only the audience, send it without a fallback: put the text in brand.text, and leave out the outer text",
        "브랜드 메시지는 대상({name})에게만 가고, 나머지 고객은 같은 광고를 문자로 받습니다. 대상에게만 보내려면 대체 문자가 없는 문구를 사용해 주세요"
    ))
}

fn fallback_needs_consent() -> Remark {
    remark!(
        "BRAND_FALLBACK",
        "the fallback also reaches customers who have blocked the Kakao channel, or who are outside the audience. \
         It needs their consent to advertising by SMS",
        "대체 문자는 채널을 차단했거나 발송 대상이 아닌 고객에게도 갑니다. 문자 광고 수신에 동의한 고객에게만 보내 주세요"
    )
}

fn drops_kakao_part(settings: &Settings, destination: &str, content: &Neutral) -> bool {
    let channels = settings
        .destination(destination)
        .and_then(|destination| destination.capabilities().neutral);
    channels.is_some_and(|channels| {
        content.alimtalk.is_some() && !channels.alimtalk
            || content.brand.is_some() && !channels.brand
    })
}

fn has_native_brand_fallback(message: &Message) -> bool {
    let native = Native::parse(&message.payload);
    native.message_type() == MessageType::Brand && native.channels().count() > 1
}

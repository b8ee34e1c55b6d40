//! Chooses NHN's product and endpoint for a message, and encodes the body.

use serde_json::{Value, json};

use super::{App, NhnSettings};
use crate::adapters::{Unfit, rest};
use crate::model::content::{Alimtalk, Button, Limits, Neutral, Number, Sms, SmsType};
use crate::model::message::{Class, Message};

pub(super) struct Request<'a> {
    pub app: &'a App,
    pub endpoint: &'static str,
    pub body: Value,
}

impl Request<'_> {
    pub(super) fn has_fallback(&self) -> bool {
        self.body["recipientList"][0]["resendParameter"]["isResend"] == true
    }
}

const QUICK_REPLIES_MAX: usize = 5;

pub(super) fn request<'a>(
    settings: &'a NhnSettings,
    message: &Message,
) -> Result<Request<'a>, Unfit> {
    let content = Neutral::required(message)?;
    let to = content.recipient(message)?;

    let mut request = match (&content.alimtalk, content.sms(&to, &Limits::COMMON)?) {
        (Some(alimtalk), fallback) => kakao_message(settings, &to, alimtalk, fallback)?,
        (None, Some(sms)) => text_message(settings, &to, &sms, message.class),
        (None, None) => return Err(Unfit::missing_field("the text is empty")),
    };

    request.body["senderGroupingKey"] = message.message_id.as_str().into();
    Ok(request)
}

fn text_message<'a>(
    settings: &'a NhnSettings,
    to: &Number,
    sms: &Sms,
    class: Class,
) -> Request<'a> {
    // The advertising endpoints check the 080 list, and demand the marks of Korean law.
    let is_korean_ad = class == Class::Advertising && to.is_korean();
    let endpoint = match sms.kind {
        SmsType::Sms if is_korean_ad => "sender/ad-sms",
        SmsType::Sms => "sender/sms",
        SmsType::Lms if is_korean_ad => "sender/ad-mms",
        SmsType::Lms => "sender/mms",
    };

    let recipient = json!({"recipientNo": to.national(), "countryCode": to.country()});
    let mut body = json!({"body": sms.text, "sendNo": settings.from, "recipientList": [recipient]});
    if sms.kind == SmsType::Lms {
        body["title"] = sms.required_subject(&Limits::COMMON).into();
    }

    Request {
        app: &settings.sms,
        endpoint,
        body,
    }
}

fn kakao_message<'a>(
    settings: &'a NhnSettings,
    to: &Number,
    alimtalk: &Alimtalk,
    sms: Option<Sms>,
) -> Result<Request<'a>, Unfit> {
    let kakao = settings.kakao.as_ref().ok_or_else(rest::no_kakao_channel)?;
    let number = if to.is_korean() {
        to.national()
    } else {
        to.e164().replace('+', "")
    };

    let mut recipient = json!({"recipientNo": number, "content": alimtalk.text, "resendParameter": fallback(settings, sms)});
    add_parts(&mut recipient, alimtalk)?;
    let body = json!({"senderKey": kakao.channel, "templateCode": alimtalk.template, "recipientList": [recipient]});
    Ok(Request {
        app: &kakao.app,
        endpoint: "raw-messages",
        body,
    })
}

/// Adds an Alimtalk's buttons and other optional parts. Fails for those that NHN cannot carry.
fn add_parts(recipient: &mut Value, alimtalk: &Alimtalk) -> Result<(), Unfit> {
    if let Some(index) = alimtalk
        .buttons
        .iter()
        .position(|button| button.kind == "MP")
    {
        return Err(rest::cannot_carry(
            "NHN Cloud",
            format_args!("buttons[{index}], of type MP"),
        ));
    }
    if alimtalk.quick_replies.len() > QUICK_REPLIES_MAX {
        return Err(rest::cannot_carry(
            "NHN Cloud",
            format_args!("quick_replies beyond the first {QUICK_REPLIES_MAX}"),
        ));
    }

    let numbered = |(at, button): (u32, &Button)| {
        let mut fields = button.to_json(field_name);
        fields["ordering"] = at.into();
        fields
    };
    let buttons = |all: &[Button]| (1..).zip(all).map(numbered).collect();
    rest::add_alimtalk_parts(recipient, alimtalk, field_name, buttons);
    Ok(())
}

fn field_name(neutral: &'static str) -> &'static str {
    match neutral {
        "quick_replies" => "quickReplies",
        "title" => "templateTitle",
        "header" => "templateHeader",
        "items" => "templateItem",
        "highlight" => "templateItemHighlight",
        "link" => "templateRepresentLink",
        "url" => "linkMo",
        "url_pc" => "linkPc",
        "scheme_android" => "schemeAndroid",
        "scheme_ios" => "schemeIos",
        "chat_extra" => "chatExtra",
        "chat_event" => "chatEvent",
        "biz_form_id" => "bizFormId",
        "plugin_id" => "pluginId",
        "relay_id" => "relayId",
        "oneclick_id" => "oneClickId",
        "product_id" => "productId",
        "tel_number" => "telNumber",
        same => same,
    }
}

/// The `resendParameter` of an Alimtalk. `isResend` is always given, because a setting in NHN's
/// console decides otherwise.
fn fallback(settings: &NhnSettings, sms: Option<Sms>) -> Value {
    let Some(sms) = sms else {
        return json!({"isResend": false});
    };

    let mut fields = json!({"isResend": true, "resendType": "SMS", "resendContent": sms.text, "resendSendNo": settings.from});
    if sms.kind == SmsType::Lms {
        fields["resendType"] = "LMS".into();
        fields["resendTitle"] = sms.required_subject(&Limits::COMMON).into();
    }
    fields
}

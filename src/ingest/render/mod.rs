//! Turns a producer's input into what its destination sends. Needs no secret and no I/O, so any
//! thread or command can call it.
//!
//! A neutral payload is rendered in steps: its template and variables are expanded, the channels
//! that the destination lacks are dropped, and the advertising marks and the default subject are
//! added. Any other payload is passed on unchanged, and only inspected for its type, class and
//! marks. A message is rendered at ingest, and again on release.
//!
//! # Invariants
//!
//! - **`inbox.payload` stays the producer's input,** which fingerprints cover. The result is stored
//!   beside it.
//! - **Policies and adapters see only the rendered message.** The claim renders any row that has no
//!   result yet.
//! - Rendering can make a message advertising, but never the reverse.

pub(crate) mod kakao;

use std::borrow::Cow;

use serde_json::Value;

use crate::adapters::Unfit;
use crate::config::{DestinationSettings, Settings};
use crate::model::content::{
    self, Expanded, FinalText, MessageType, Native, Neutral, Rendered, Template, advertising,
};
use crate::model::message::{Class, DestinationName, Message};
use crate::model::reason::ReasonCode;
use crate::model::recipient::{self, Region};
use crate::policy::fitness;

/// Whether the payload is neutral and its destination reads it as such.
pub(crate) fn is_neutral(settings: &Settings, input: &Message) -> bool {
    settings
        .neutral_destination(input.destination.as_str())
        .is_some()
        && content::is_neutral(&input.payload)
}

/// Renders a message for its destination. The vendor's limits are left to the adapter.
pub(crate) fn render(settings: &Settings, input: &Message) -> Result<Rendered, Unfit> {
    if let Some(destination) = settings.neutral_destination(input.destination.as_str())
        && let Some(expanded) = content::expand(&input.payload, &settings.templates)?
    {
        return render_neutral(input, expanded, destination, settings.agent.region);
    }

    let native = Native::parse(&input.payload);
    let class = strictest(input, native.is_advertising());
    if class == Class::Advertising
        && recipient::may_go_to_korea(&input.recipient, &input.payload, settings.agent.region)
        && let Some(detail) = native.missing_marks()
    {
        return Err(Unfit::new(ReasonCode::AdvertisingMarks.with(detail)));
    }

    Ok(Rendered {
        payload: None,
        class,
        message_type: native.message_type(),
    })
}

/// Renders a message, and checks that its destination can send the result.
pub(crate) fn checked(settings: &Settings, input: &Message) -> Result<Rendered, Unfit> {
    let rendered = render(settings, input)?;
    fitness::check(settings, &rendered.apply(input.clone()))?;
    Ok(rendered)
}

/// Like [`checked`], for a neutral message that moves to another destination. `queued` is the
/// message as it was last rendered.
pub(crate) fn moved(
    settings: &Settings,
    input: &Message,
    queued: Option<&Message>,
    to: &DestinationName,
) -> Result<Rendered, Unfit> {
    let moved = Message {
        destination: to.clone(),
        ..input.clone()
    };
    require_neutral(settings, &moved)?;

    // The input is the better source while it yields the queued text, because it still has the
    // channels that were dropped.
    let is_edited = |queued: &&Message| {
        content::names_template(&input.payload)
            && !render(settings, input).is_ok_and(|now| {
                now.class == queued.class && now.payload.as_ref() == Some(&queued.payload)
            })
    };
    let destinations = [&input.destination, to].map(|name| settings.destination(name.as_str()));
    let (Some(queued), [Some(from), Some(destination)]) = (queued.filter(is_edited), destinations)
    else {
        return checked(settings, &moved);
    };

    // The template has changed since, so start from the queued text.
    let mut content = Neutral::required(queued)?;
    let is_advertising = queued.class == Class::Advertising;
    remove_additions(&mut content, from, is_advertising);

    let expanded = Expanded {
        content,
        is_advertising,
    };
    let rendered = render_neutral(&moved, expanded, destination, settings.agent.region)?;
    fitness::check(settings, &rendered.apply(moved))?;
    Ok(rendered)
}

/// The payload of a rendered message without its destination's advertising marks, default subject
/// and template code.
pub(crate) fn without_additions<'a>(settings: &Settings, rendered: &'a Message) -> Cow<'a, str> {
    let is_advertising = rendered.class == Class::Advertising;
    let strip = || {
        let destination = settings.neutral_destination(rendered.destination.as_str())?;
        let may_have_additions = is_advertising
            || destination.content.default_subject.is_some()
            || !destination.content.alimtalk_templates.is_empty();
        if !may_have_additions {
            return None;
        }

        let mut content = Neutral::of(rendered).ok()??;
        remove_additions(&mut content, destination, is_advertising);
        if is_advertising && let Some(text) = &mut content.text {
            *text = advertising::without_mark(text).to_owned();
        }
        serde_json::to_string(&content).ok()
    };

    strip().map_or(Cow::Borrowed(&rendered.payload), Cow::Owned)
}

/// Undoes what [`render_neutral`] has added for a destination.
fn remove_additions(
    content: &mut Neutral,
    destination: &DestinationSettings,
    is_advertising: bool,
) {
    let own = &destination.content;
    if let Some(default) = &own.default_subject {
        content.subject.take_if(|subject| {
            subject == default || *subject == advertising::mark_subject(default)
        });
    }

    if is_advertising
        && let Some(text) = &mut content.text
        && let Some(advertiser) = &own.advertiser
    {
        *text = advertiser.unmark(text);
    }

    if let Some(alimtalk) = &mut content.alimtalk
        && let Some((name, _)) = own
            .alimtalk_templates
            .iter()
            .find(|(_, code)| **code == alimtalk.template)
    {
        alimtalk.template.clone_from(name);
    }
}

/// Renders a stored message with the current settings. `stored` is the type from its last
/// rendering.
pub(crate) fn again(
    settings: &Settings,
    input: &Message,
    stored: Option<MessageType>,
) -> Result<Rendered, Unfit> {
    if was_neutral(input, stored) {
        require_neutral(settings, input)?;
    }
    render(settings, input)
}

/// Whether the destination of the last rendering read the payload as neutral.
pub(crate) fn was_neutral(input: &Message, stored: Option<MessageType>) -> bool {
    stored.is_some_and(|stored| stored != MessageType::Other) && content::is_neutral(&input.payload)
}

/// Refuses a destination that would pass a neutral payload on without rendering it.
pub(crate) fn require_neutral(settings: &Settings, input: &Message) -> Result<(), Unfit> {
    if is_neutral(settings, input) {
        return Ok(());
    }

    let detail = format!(
        "the payload is neutral, but the destination {} does not have payload = \"neutral\"",
        input.destination
    );
    Err(Unfit::new(ReasonCode::InvalidPayload.with(detail)))
}

/// Whether a stored message must be rendered before it is sent.
pub(crate) fn is_needed(
    settings: &Settings,
    message: &Message,
    stored: Option<MessageType>,
) -> bool {
    match stored {
        None | Some(MessageType::Invalid) => true,
        // The destination may have opted in to neutral payloads since.
        Some(MessageType::Other) => is_neutral(settings, message),
        Some(_) => false,
    }
}

/// What is known about a message that [`render`] has refused.
pub(crate) fn invalid(settings: &Settings, input: &Message) -> Rendered {
    let is_advertising = match content::expand(&input.payload, &settings.templates) {
        Ok(Some(expanded)) => expanded.is_advertising,
        Ok(None) => Native::parse(&input.payload).is_advertising(),
        Err(_) if content::is_brand(&input.payload) => true,
        Err(_) => Template::named_in(&input.payload, &settings.templates)
            .is_some_and(|template| template.class == Class::Advertising),
    };

    Rendered {
        payload: None,
        class: strictest(input, is_advertising),
        message_type: MessageType::Invalid,
    }
}

/// How a message that has no stored rendering would be rendered now. Also assigns its destination.
pub(crate) fn predict(settings: &Settings, input: &mut Message) -> Rendered {
    super::route::assign(input, &settings.routes);
    render(settings, input).unwrap_or_else(|_| invalid(settings, input))
}

/// The texts of a rendered message. Empty if the format of its payload is unknown.
pub(crate) fn final_texts(settings: &Settings, message: &Message) -> Vec<FinalText> {
    let destination = settings.neutral_destination(message.destination.as_str());
    let (Some(destination), Ok(Some(content))) = (destination, Neutral::of(message)) else {
        return Native::parse(&message.payload).final_texts();
    };

    let to = content.recipient(message).ok();
    let limits = destination.adapter().text_limits();
    content.final_texts(to.as_ref(), limits.as_ref())
}

fn strictest(input: &Message, is_advertising: bool) -> Class {
    if is_advertising {
        Class::Advertising
    } else {
        input.class
    }
}

/// Fits expanded content to a destination, and adds the advertising marks and the default subject.
fn render_neutral(
    input: &Message,
    expanded: Expanded,
    destination: &DestinationSettings,
    region: Region,
) -> Result<Rendered, Unfit> {
    let class = strictest(input, expanded.is_advertising);
    let mut content = expanded.content;
    if region != Region::KOREA && !input.recipient.starts_with('+') {
        content.region.get_or_insert_with(|| region.to_string());
    }
    fit_channels(&mut content, destination)?;

    let to = content.recipient(input).ok();
    let needs_marks = class == Class::Advertising
        && match &to {
            Some(to) => to.is_korean(),
            // An HTTP destination may accept a spelling that is too vague for `Number`.
            None => recipient::may_be_korean(&input.recipient, region),
        };
    if needs_marks {
        advertising::add_marks(&mut content, destination.content.advertiser.as_ref())?;
    }

    let text_type = content.text_type(to.as_ref(), destination.adapter().text_limits().as_ref());
    if text_type == MessageType::Lms && content.subject.is_none() {
        let complete = if needs_marks {
            advertising::mark_subject
        } else {
            str::to_owned
        };
        content.subject = destination.content.default_subject.as_deref().map(complete);
    }

    let message_type = content.kakao_type().unwrap_or(text_type);
    Ok(Rendered {
        payload: changed_payload(&content, &input.payload),
        class,
        message_type,
    })
}

/// Drops the channels that the destination lacks, and applies its own code for the Alimtalk
/// template.
fn fit_channels(content: &mut Neutral, destination: &DestinationSettings) -> Result<(), Unfit> {
    if let Some(channels) = destination.capabilities().neutral {
        if !channels.alimtalk {
            content.alimtalk = None;
        }
        if !channels.brand {
            content.brand = None;
        }

        if content.kakao_type().is_none() && content.text.is_none() {
            let detail = format!(
                "the destination {} does not support the message's channel, and the message has no \"text\" to send instead",
                destination.name
            );
            return Err(Unfit::new(ReasonCode::MissingField.with(detail)));
        }
    }

    if let Some(alimtalk) = &mut content.alimtalk
        && let Some(code) = destination
            .content
            .alimtalk_templates
            .get(&alimtalk.template)
    {
        alimtalk.template.clone_from(code);
    }
    Ok(())
}

/// The content as JSON, unless the input already says the same.
fn changed_payload(content: &Neutral, input: &str) -> Option<String> {
    let json = serde_json::to_value(content).expect("the content consists of strings");
    // `content::region` expects its key without JSON escapes.
    let is_same = content.region.is_none()
        && serde_json::from_str::<Value>(input).is_ok_and(|input| input == json);
    (!is_same).then(|| json.to_string())
}

#[cfg(test)]
mod tests;

//! Lifting an opt-out: the question, and the result.

use minijinja::{Value, context};
use onceward_wire::Answer;

use crate::model::message::Class;
use crate::operations::opt_outs::{Covers, Lifting, Listed, Origin, way_to_end};
use crate::operations::text::words::masked;
use crate::operations::{Kind, Refusal};
use crate::store::inbox::opt_outs::alias::is_alias;
use crate::store::inbox::rules::names::Names;
use crate::web::page::words::say;
use crate::web::page::{Privacy, Visit, redirect};

impl Visit<'_> {
    pub(in crate::web::page) fn ask_to_lift(&self) -> Result<Answer, Refusal> {
        self.require_changes()?;
        match self.lifting()? {
            Some(lifting) => self.question(&lifting, Privacy::Masked),
            None => Ok(redirect("/opt-outs")),
        }
    }

    /// Lifts the opt-out, or repeats the question with the full number.
    pub(in crate::web::page) fn lift(&self) -> Result<Answer, Refusal> {
        let who = &self.login.who;
        let seen = self.field("requests");
        let is_as_seen =
            |lifting: &Lifting| seen.is_none_or(|seen| lifting.requests.to_string() == seen);
        let Some(lifting) = self.lifting()?.filter(is_as_seen) else {
            let text = self.words.say(
                "This opt-out may have been lifted, changed or repeated meanwhile, so your click did nothing. Look at it again.",
                "그사이 해제되었거나 바뀌었거나 다시 접수되었을 수 있어 처리하지 않았습니다. 다시 확인해 주세요.",
            );
            return Ok(self.refused(Kind::Conflict, text));
        };

        if self.field("reveal").is_some() {
            lifting.reveal(self.operator, who)?;
            return self.question(&lifting, Privacy::Revealed);
        }
        if !self.is_confirmed() {
            return Err(self.unconfirmed());
        }

        let described = self.describe_lifting(&lifting, Privacy::Masked)?;
        let done = lifting.apply(self.operator, who)?;
        let values = context! {
            ..described,
            ..self.opt_outs_changed(&done)
        };
        Ok(self.render("lift.html", values))
    }

    fn lifting(&self) -> Result<Option<Lifting>, Refusal> {
        match self.number("opt_out").zip(self.number("since")) {
            Some((id, at_ms)) => Lifting::of(self.operator, id, at_ms),
            None => Ok(None),
        }
    }

    fn question(&self, lifting: &Lifting, privacy: Privacy) -> Result<Answer, Refusal> {
        let values = context! {
            fields => vec![("confirm", "yes".to_owned()), ("requests", lifting.requests.to_string())],
            can_reveal => privacy == Privacy::Masked && !is_alias(&lifting.opt_out.recipient),
            ..self.describe_lifting(lifting, privacy)?
        };
        Ok(self.render("lift.html", values))
    }

    fn describe_lifting(&self, lifting: &Lifting, privacy: Privacy) -> Result<Value, Refusal> {
        let words = self.words;
        let one = &lifting.opt_out;
        let number = if is_alias(&one.recipient) {
            say!(words, "Number erased", "삭제된 번호")
        } else if privacy == Privacy::Revealed {
            one.recipient.clone()
        } else {
            masked(&one.recipient)
        };

        let origin = Origin::of(one.note.as_deref(), &Origin::names(self.operator)?);
        let remaining = lifting.remaining.iter();
        Ok(context! {
            number,
            scope => self.scope(&one.covers),
            since => words.time(one.at_ms, "%F %H:%M"),
            origin => self.origin(origin).unwrap_or_else(|| {
                say!(words, "Added by staff or an application", "담당자나 연동 프로그램이 등록")
            }),
            note => own_note(origin).map(|note| self.masked_opt_out_note(note, &one.recipient)),
            remaining => Vec::from_iter(remaining.map(|other| self.scope(&other.covers))),
            ways_back => Vec::from_iter(lifting.ways_back.iter().map(|one| self.remark(one))),
        })
    }

    /// A row of the list of opt-outs.
    pub(super) fn opt_out_row(&self, one: &Listed, names: &Names) -> Result<Value, Refusal> {
        let origin = Origin::of(one.note.as_deref(), names);
        let source = match &one.job {
            Some(job) => Some(self.remark(&way_to_end(&*self.operator.read()?, job)?)),
            None => self.origin(origin),
        };
        let note = own_note(origin).map(|note| self.masked_opt_out_note(note, &one.recipient));
        let note = Vec::from_iter(source.into_iter().chain(note));

        Ok(context! {
            since => self.words.time(one.at_ms, "%F"),
            number => masked(&one.recipient),
            scope => self.scope(&one.covers),
            note => note.join(" · "),
            lift => one.job.is_none().then(|| format!("/opt-outs/lift?opt_out={}&since={}", one.id, one.at_ms)),
        })
    }

    fn scope(&self, covers: &Covers) -> String {
        let class = match Class::parse(&covers.class) {
            _ if covers.class.is_empty() => self.words.say("All messages", "모든 메시지"),
            Some(Class::Advertising) => self.words.say("Advertising", "광고"),
            _ => self.words.say("Notices", "안내 메시지"),
        };

        let mut parts = vec![class, &covers.destination, &covers.channel];
        parts.retain(|part| !part.is_empty());
        parts.join(" · ")
    }

    fn origin(&self, origin: Origin<'_>) -> Option<String> {
        let words = self.words;
        match origin {
            Origin::Vendor(name) => {
                Some(say!(words, "Reported by {name}", "{name} 업체에서 알려 옴"))
            }
            Origin::Job { name, .. } => Some(say!(
                words,
                "Added by the job {name}",
                "자동 작업({name})이 등록"
            )),
            Origin::Other(_) => None,
        }
    }
}

/// What a person has written.
fn own_note(origin: Origin<'_>) -> Option<&str> {
    match origin {
        Origin::Vendor(_) => None,
        Origin::Job { note, .. } | Origin::Other(note) => note,
    }
}

//! Actions on the page. A GET shows a confirmation form, which posts back to the same URL, whose
//! query selects the messages.

use minijinja::context;
use minijinja::value::Serde;
use onceward_wire::Answer;

use super::words::full_stop;
use super::{Visit, redirect};
use crate::model::condition::Scope;
use crate::model::reason::legacy;
use crate::operations::destinations::obstacle::Obstacles;
use crate::operations::messages::named::Found;
use crate::operations::messages::queue::Summary;
use crate::operations::{
    Action, Change, Fate, Filter, Kind, Pause, Queue, Refusal, Replace, Request, Resend, Resume,
    Settle, Show,
};
use crate::store::inbox::Load;

const OTHERS_SHOWN: u32 = 10;

impl Visit<'_> {
    pub(super) fn ask(&self) -> Result<Answer, Refusal> {
        let Some(id) = self.field("id") else {
            return self.ask_about_all();
        };
        let show = Show {
            message: id.to_owned(),
            source: None,
            reveal: false,
        };
        let story = show.answer(self.operator, &self.login.who)?;
        let words = self.words;
        let path = self.head.path();
        let one = &story.message;
        // A stale page can still have the button. A dry run finds the reason.
        let messages = vec![one.message_id.clone()];
        let who = &self.login.who;
        let is_offered = |action| story.you_can.iter().any(|choice| choice.action == action);
        let plan = match path {
            "/release" | "/now" if !is_offered("release") => {
                let action = if path == "/now" {
                    Action::ReleaseNow
                } else {
                    Action::Release
                };
                Change {
                    action,
                    messages,
                    dry_run: true,
                    ..Change::default()
                }
                .apply_to_one(self.operator, who)
            }
            "/replace" => self.replacement(id, true)?.apply_to_one(self.operator, who),
            "/resend" if !is_offered("resend") => Resend {
                messages,
                dry_run: true,
                ..Resend::default()
            }
            .apply_to_one(self.operator, who),
            _ => Ok(()),
        };
        if let Err(denial) = plan {
            return self.denied(denial);
        }
        let is_overdue = path == "/replace" && self.way_to_send(id)? == Some(Action::ReleaseNow);
        let not_before_ms = if path == "/now" || is_overdue {
            0
        } else {
            story.details.not_before_ms
        };
        let free = one.if_released(
            not_before_ms,
            &*self.operator.read()?,
            &Obstacles::now(self.operator)?,
        )?;
        let reason = one
            .reason
            .as_ref()
            .map(|reason| full_stop(&words.reason(Some(reason))));
        let what = format!(
            "{} · {}",
            words.label(one),
            words.day_at(self.send_time(one)?)
        );
        let then = full_stop(&words.waits(&free, &self.overview));
        let back = self.message_url(&one.message_id);
        let to = one.recipient.as_str();
        let fate = self.field("fate");
        let sends = matches!(path, "/release" | "/now" | "/replace");
        let conflict = if sends {
            self.conflict(&story, false)?
        } else {
            None
        };
        Ok(self.render("one.html", context! { may_repeat => one.in_doubt && sends, others => self.other_reminders(one)?, conflict, id, path, fate, to, what, reason, then, back }))
    }

    /// A customer who cancels by phone may have a second reminder in another list.
    fn other_reminders(&self, one: &Summary) -> Result<Vec<(String, String)>, Refusal> {
        if self.head.path() != "/cancel" || one.batch().is_none() {
            return Ok(Vec::new());
        }
        let Found::Taken(record) =
            self.operator
                .find(&*self.operator.read()?, &one.message_id, None)?
        else {
            return Ok(Vec::new());
        };
        if record.wiped {
            return Ok(Vec::new());
        }
        let states = Action::Cancel.states().to_vec();
        let filter = Filter {
            to: Some(record.message.recipient),
            states,
            ..Filter::default()
        };
        let waiting = Queue {
            filter,
            after: None,
            limit: OTHERS_SHOWN,
        }
        .answer(self.operator, &self.login.who)?
        .messages;
        let others = waiting
            .iter()
            .filter(|other| other.message_id != one.message_id && other.batch().is_some());
        Ok(others
            .map(|other| (self.message_url(&other.message_id), self.words.label(other)))
            .collect())
    }

    pub(super) fn ask_to_stop(&self) -> Result<Answer, Refusal> {
        let one = self.field("to");
        let known = self.operator.settings.destinations.iter();
        let known = known.filter(|known| one.is_none_or(|one| one == known.name));
        let longest = known
            .map(|known| known.timeout.as_secs())
            .max()
            .unwrap_or(0);
        let load = self.load(one);
        Ok(self.render(
            "stop.html",
            context! { one, longest, sending => load.sending, waits => count(load) },
        ))
    }

    pub(super) fn ask_to_start(&self) -> Result<Answer, Refusal> {
        let one = self.field("to");
        let all = &self.overview;
        // Resuming everything does not resume a destination that has its own pause.
        let stay = all
            .destinations
            .iter()
            .filter(|known| one.is_none() && known.is_stopped_alone());
        let stay: Vec<(&String, u32)> = stay
            .map(|known| (&known.name, count(&known.load)))
            .collect();
        let waits = count(self.load(one)).saturating_sub(stay.iter().map(|(_, many)| many).sum());
        let then = one.and_then(|_| self.words.all_stopped(all)).map(full_stop);
        let everywhere = self
            .operator
            .is_paused_everywhere(one.map_or(Scope::All, Scope::parse));
        Ok(self.render(
            "start.html",
            context! { one, everywhere, waits, then, stay => Serde(stay) },
        ))
    }

    fn load(&self, one: Option<&str>) -> &Load {
        let all = &self.overview;
        let one = one.and_then(|name| all.destinations.iter().find(|one| one.name == name));
        one.map_or(&all.total, |one| &one.load)
    }

    pub(super) fn stop(&self) -> Result<Answer, Refusal> {
        if self.means_all_servers() {
            return self.switch_all_servers(true);
        }
        let destination = self.field("to").map(Into::into);
        let note = self.field("note").map(Into::into);
        Pause { destination, note }
            .answer(self.operator, &self.login.who)
            .map(|_| redirect("/"))
    }

    pub(super) fn start(&self) -> Result<Answer, Refusal> {
        if self.means_all_servers() {
            return self.switch_all_servers(false);
        }
        let destination = self.field("to").map(Into::into);
        Resume { destination }
            .answer(self.operator, &self.login.who)
            .map(|_| redirect("/"))
    }

    pub(super) fn change(&self, action: Action) -> Result<Answer, Refusal> {
        let Some(id) = self.field("id") else {
            return self.change_all(action);
        };
        let change = Change {
            action,
            messages: vec![id.to_owned()],
            ..Change::default()
        };
        self.go_to(
            change.apply_to_one(self.operator, &self.login.who),
            &self.message_url(id),
        )
    }

    pub(super) fn replace(&self) -> Result<Answer, Refusal> {
        let id = self.field("id").unwrap_or_default();
        let outcome = self
            .replacement(id, false)?
            .apply_to_one(self.operator, &self.login.who);
        self.go_to(outcome, &self.message_url(id))
    }

    /// An overdue correction goes at once, as its question has said.
    fn replacement(&self, id: &str, dry_run: bool) -> Result<Replace, Refusal> {
        let action = self.way_to_send(id)?.unwrap_or(Action::Release);
        Ok(Replace::new(Change {
            action,
            messages: vec![id.to_owned()],
            dry_run,
            ..Change::default()
        }))
    }

    pub(super) fn settle(&self) -> Result<Answer, Refusal> {
        let fate = match self.field("fate") {
            Some("sent") => Fate::Sent,
            Some("failed") => Fate::Failed,
            Some("not_sent") if self.field("asked").is_some() => Fate::NotSent,
            _ => {
                let text = self.words.say(
                    "This sends the message again. Ask the vendor first, then tick the box to confirm.",
                    "메시지가 다시 발송됩니다. 먼저 업체에 확인하고 확인란을 선택해 주세요.",
                );
                return Err(Refusal::new(Kind::Usage, text));
            }
        };
        let id = self.field("id").unwrap_or_default();
        let messages = vec![id.to_owned()];
        let note = Some(legacy::ASKED.to_owned());
        let settle = Settle {
            messages,
            source: None,
            fate,
            note,
        };
        self.go_to(
            settle.apply_to_one(self.operator, &self.login.who),
            &self.message_url(id),
        )
    }
}

fn count(load: &Load) -> u32 {
    load.waiting + load.later
}

//! What the applications and the operator have asked for, kept apart from the program, and compared
//! with the vendors' records.

use std::collections::{BTreeMap, BTreeSet};

use onceward_sandbox::Sandbox;

use crate::support::{World, rows_as_text};

/// How the text of a declined charge begins.
const CHARGE: &str = "charge";

/// What becomes of an event's original.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Fate {
    Delivered,
    Undelivered,
    Rejected,
    /// It is delivered, but the response is lost.
    Lost,
    /// It is due in nine days.
    Scheduled,
    /// It is delivered by a vendor that cannot be asked.
    Unverifiable,
    /// It names the fallback as its destination. Only a long outage inserts one.
    Named,
    /// It is a charge that is declined, and that the application then collects by itself.
    Declined,
}

impl Fate {
    pub const ALL: [Self; 6] = [
        Self::Delivered,
        Self::Undelivered,
        Self::Rejected,
        Self::Lost,
        Self::Scheduled,
        Self::Unverifiable,
    ];
}

#[derive(Clone, Copy)]
pub enum Version {
    Original,
    Correction,
}

#[derive(Clone)]
pub struct Event {
    number: usize,
    scene: u32,
    pub source: &'static str,
    pub fate: Fate,
}

impl Event {
    pub fn key(&self) -> String {
        format!("event:{}", self.number)
    }

    pub fn message_id(&self) -> String {
        format!("{:?}-{}", self.fate, self.number).to_lowercase()
    }

    pub fn recipient(&self) -> String {
        format!("0102000{:04}", self.number)
    }

    pub fn text(&self, version: Version) -> String {
        match version {
            _ if self.fate == Fate::Declined => format!("{CHARGE} for {}", self.key()),
            Version::Original => self.key(),
            Version::Correction => format!("{}, corrected", self.key()),
        }
    }
}

/// A decision that a text must not go any more.
struct Stop {
    scene: u32,
    text: String,
    why: &'static str,
    accepted_before: u32,
}

/// The events of accepted requests, by whether their vendor has faults, and by their id.
type Acceptances = BTreeMap<(bool, String), Vec<String>>;

#[derive(Default)]
pub struct Books {
    pub scene: u32,
    numbers: usize,
    events: Vec<Event>,
    stops: Vec<Stop>,
    /// For each text: how often the operator has released it after a warning.
    excused: BTreeMap<String, u32>,
    noted: BTreeSet<String>,
    /// As of the start of this scene.
    earlier: Acceptances,
}

/// How often the vendors have accepted a text, and how often it has reached the customer.
#[derive(Clone, Copy, Default)]
struct Count {
    accepted: u32,
    delivered: u32,
}

/// The event in the last request that a vendor has accepted with this id.
fn last_event(vendor: &Sandbox, id: &str) -> String {
    if let Some(number) = id.strip_prefix("unverifiable-") {
        return format!("event:{number}");
    }

    let fields = vendor.last_request(id).expect("a request").fields();
    let of_charge = fields["text"].as_str();
    let text = of_charge.or(fields["messages"][0]["text"].as_str());
    // All versions of a reminder are one event.
    let mut parts = text.expect("a text").split(": version");
    parts.next().expect("a text").to_owned()
}

impl Books {
    /// The event of each request that the vendors have accepted.
    fn acceptances(&self, world: &World, fallback: &Sandbox) -> Acceptances {
        let mut all = self.earlier.clone();
        for (vendor, has_faults) in [(&world.vendor, true), (fallback, false)] {
            for (id, requests) in vendor.ledger().all() {
                if requests.accepted > 0 {
                    let event = last_event(vendor, &id);
                    let events = all.entry((has_faults, id)).or_default();
                    events.resize(requests.accepted as usize, event);
                }
            }
        }
        all
    }

    /// A vendor shows only the last text of an id. After a dead disk, a list can give the id of a lost
    /// reminder to a relative with the same slot, so call this before each scene.
    pub fn note_acceptances(&mut self, world: &World, fallback: &Sandbox) {
        self.earlier = self.acceptances(world, fallback);
    }

    fn count(&self, world: &World, fallback: &Sandbox) -> BTreeMap<String, Count> {
        let mut texts = BTreeMap::<String, Count>::new();
        for ((has_faults, id), events) in self.acceptances(world, fallback) {
            let is_lost = has_faults && id.starts_with("undelivered");
            for event in events {
                let count = texts.entry(event).or_default();
                count.accepted += 1;
                count.delivered += u32::from(!is_lost);
            }
        }
        texts
    }

    pub fn accepted(&self, world: &World, fallback: &Sandbox, text: &str) -> u32 {
        let texts = self.count(world, fallback);
        texts.get(text).map_or(0, |count| count.accepted)
    }

    pub fn delivered(&self, world: &World, fallback: &Sandbox, text: &str) -> u32 {
        let texts = self.count(world, fallback);
        texts.get(text).map_or(0, |count| count.delivered)
    }

    pub fn note(&mut self, violations: Vec<String>) {
        self.noted.extend(violations);
    }

    pub fn add_event(&mut self, source: &'static str, fate: Fate) -> Event {
        self.numbers += 1;
        let event = Event {
            number: self.numbers,
            scene: self.scene,
            source,
            fate,
        };
        self.events.push(event.clone());
        event
    }

    pub fn events(&self) -> std::slice::Iter<'_, Event> {
        self.events.iter()
    }

    pub fn stop(
        &mut self,
        event: &Event,
        version: Version,
        why: &'static str,
        world: &World,
        fallback: &Sandbox,
    ) {
        let text = event.text(version);
        let accepted_before = self.accepted(world, fallback, &text);
        self.stops.push(Stop {
            scene: self.scene,
            text,
            why,
            accepted_before,
        });
    }

    /// A dead disk takes the later decisions with it, and the later events of `outbox.db`.
    pub fn lose_all_after(&mut self, scene: u32) {
        self.stops.retain(|stop| stop.scene <= scene);
        self.events
            .retain(|event| event.scene <= scene || event.source != "outbox");
    }

    /// The events of the HELD messages that no lookup can find: their vendor cannot be asked, or
    /// they are rows of a list that may have gone only under another id. For the others, no warning
    /// excuses a duplicate.
    pub fn held(&self, world: &World) -> BTreeSet<String> {
        let sql = "SELECT dedup_key, '' FROM inbox WHERE status = 'HELD' AND destination = 'gateway'
                   UNION SELECT substr(payload ->> 'text', 1, instr(payload ->> 'text', ':') - 1), message_id
                           FROM inbox JOIN doubt ON message = id
                          WHERE status = 'HELD' AND dedup_key GLOB 'batch:*' AND NOT is_traceable";
        let rows = rows_as_text(&world.open("inbox"), sql).expect("read");
        let held = rows.lines().filter_map(|row| row.rsplit_once('|'));
        held.filter(|(_, id)| world.requests(id) == 0)
            .map(|(event, _)| event.to_owned())
            .collect()
    }

    pub fn excuse_duplicates(&mut self, keys: impl Iterator<Item = String>) {
        keys.for_each(|key| *self.excused.entry(key).or_default() += 1);
    }

    pub fn violations(&self, world: &World, fallback: &Sandbox) -> Vec<String> {
        let (texts, mut found) = (
            self.count(world, fallback),
            Vec::from_iter(self.noted.iter().cloned()),
        );
        for (text, count) in &texts {
            if text.starts_with(CHARGE) {
                found.push(format!("the declined {text} was made after all"));
            }
            if count.delivered > 1 + self.excused.get(text).copied().unwrap_or(0) {
                found.push(format!(
                    "{text} reached its customer {} times",
                    count.delivered
                ));
            }
        }
        for Stop {
            scene,
            text,
            why,
            accepted_before,
        } in &self.stops
        {
            if texts
                .get(text)
                .is_some_and(|count| count.accepted > *accepted_before)
            {
                found.push(format!(
                    "{text} was sent after it was {why} in scene {scene}"
                ));
            }
        }
        for event in &self.events {
            let status: Option<String> = world.ask(
                "inbox",
                &format!(
                    "SELECT status FROM inbox WHERE dedup_key = '{}'",
                    event.key()
                ),
            );
            if event.fate == Fate::Named && world.requests(&event.message_id()) > 0 {
                found.push(format!(
                    "{} has left the destination that it names",
                    event.key()
                ));
            }
            let is_at_vendor = texts.contains_key(&event.key());
            match status.as_deref() {
                None if !is_at_vendor => found.push(format!(
                    "{} of {} has vanished unsent",
                    event.key(),
                    event.source
                )),
                Some("SENT") if !is_at_vendor => {
                    found.push(format!("{} is SENT, but no vendor has it", event.key()))
                }
                _ => {}
            }
        }
        let ledger = world.command(&["check", "--ledger"]);
        // A merge can bring both requests of a duplicate that the operator has confirmed, and the
        // ledger then counts it.
        let confirmed = texts
            .iter()
            .filter(|(text, count)| count.accepted > 1 && self.excused.contains_key(*text))
            .count();
        let findings = Vec::from_iter(ledger.out.lines().filter_map(|line| {
            let (count, text) = line.split_once(": ")?;
            Some((count.parse::<usize>().ok()?, text))
        }));
        let is_explained = matches!(findings[..], [(count, text)] if count <= confirmed && text.contains("accepted a message more than once"));
        found.extend(
            (!ledger.out.contains("Inbox and outboxes agree") && !is_explained)
                .then(|| ledger.text()),
        );
        let delivered = texts.values().filter(|count| count.delivered > 0).count();
        println!(
            "{} events, {delivered} texts delivered, {} decisions, {} violations",
            self.numbers,
            self.stops.len(),
            found.len()
        );
        found
    }
}

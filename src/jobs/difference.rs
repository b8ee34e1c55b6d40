//! Compares a run's answers with the job's refusals, and ends those that no longer stand.
//!
//! # Invariants
//!
//! - **Only a written yes ends a refusal,** or a written no that replaces it. An empty flag, and a
//!   query that loses rows, end none.
//! - **A run that would end many ends none, and nor does a later one,** until a person confirms
//!   their number. An inverted query could otherwise end them a few at a time.

use std::cell::LazyCell;
use std::collections::{HashMap, HashSet};

use super::consent::Answers;
use super::refusals::ROWS_PER_TURN;
use crate::model::recipient::{self, Region};
use crate::operations::opt_outs::{Covers, Origin};
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::opt_outs::refusals::{self, RefusingJob};
use crate::store::inbox::{By, Did, opt_outs};

/// The most refusals that a run ends without a person.
const ENDED_MAX: u32 = 50;

/// A stored row that is to be deleted.
#[derive(Clone)]
struct Ending {
    id: i64,
    /// The masked number. `None` if that frees nobody: in the further rows of a number, and if a wider
    /// refusal replaces the row.
    masked: Option<String>,
}

/// The numbers with one answer, normalised. Each has its place among those answers, until it turns out
/// to be known.
struct Numbers(HashMap<String, Option<usize>>);

impl Numbers {
    fn of(texts: &[String], region: Region) -> Self {
        let places = texts.iter().enumerate();
        Self(
            places
                .map(|(at, text)| (phone_of(text, region), Some(at)))
                .collect(),
        )
    }

    /// The texts of those that are not known, in their order.
    fn into_new(self, texts: &[String]) -> Vec<String> {
        let mut places = Vec::from_iter(self.0.into_values().flatten());
        places.sort_unstable();
        places.into_iter().map(|at| texts[at].clone()).collect()
    }
}

fn phone_of(text: &str, region: Region) -> String {
    recipient::keys(text, region).swap_remove(0)
}

/// How a run's answers differ from the job's refusals.
pub(super) struct Difference {
    /// The number of refusals before the run.
    pub(super) stored: u32,
    /// The number of rows that refuse. One without a flag does, unless another row answers for it.
    pub(super) selected: usize,
    /// The numbers that lack their refusal, each once, with its scope. Those with a written no are first.
    pub(super) new: Vec<(Covers, Vec<String>)>,
    /// The normalised numbers that have a yes, and no written no.
    pub(super) agreeing: HashSet<String>,
    endings: Vec<Ending>,
}

impl Difference {
    pub(super) fn of(
        operator: &Operator,
        job: &str,
        answers: &Answers,
        scope: &Covers,
    ) -> Result<Self, Refusal> {
        let region = operator.settings.agent.region;
        let mut refusing = Numbers::of(&answers.refusing, region);
        let yeses = answers.agreeing.iter().map(|text| phone_of(text, region));
        let agreeing = HashSet::from_iter(yeses.filter(|phone| !refusing.0.contains_key(phone)));

        let advertising = scope.only_advertising();
        let mut unflagged = Numbers::of(&answers.unflagged, region);
        unflagged
            .0
            .retain(|phone, _| !agreeing.contains(phone) && !refusing.0.contains_key(phone));
        let selected =
            answers.refusing.len() + advertising.as_ref().map_or(0, |_| unflagged.0.len());

        let inbox = operator.read()?;
        let regions = opt_outs::regions(&inbox)?;
        let former_readings = LazyCell::new(|| former_readings(&answers.agreeing, region, regions));

        let names = Origin::names(operator)?;
        let mut stored = 0;
        let mut endings = Vec::new();
        let mut freed = HashSet::new();
        refusals::for_each(&inbox, job, |refusal| {
            stored += u32::from(refusal.is_main());
            let own = || Covers {
                destination: names.current(&refusal.scope.destination).to_owned(),
                ..refusal.scope.clone()
            };

            // The member who is freed, if the row ends.
            let member = if let Some(place) = refusing.0.get_mut(&refusal.phone) {
                if refusal.scope.is_same(scope) {
                    *place = None;
                    return;
                }
                if !answers.has_consent_column {
                    return;
                }
                // Her flag was empty, or the job's file has another scope now.
                (!scope.includes(&own())).then_some(&refusal.phone)
            } else if let Some(place) = unflagged.0.get_mut(&refusal.phone) {
                if advertising
                    .as_ref()
                    .is_some_and(|wanted| refusal.scope.includes(wanted) || own().includes(wanted))
                {
                    *place = None;
                }
                return;
            } else if agreeing.contains(&refusal.phone) {
                Some(&refusal.phone)
            } else {
                match former_readings.get(&refusal.phone) {
                    Some(phone) if agreeing.contains(phone) => Some(phone),
                    _ => return,
                }
            };

            let counted =
                member.filter(|phone| refusal.is_main() && freed.insert((*phone).clone()));
            endings.push(Ending {
                id: refusal.id,
                masked: counted.map(|phone| words::masked(&recipient::stored_form(phone, region))),
            });
        })?;

        let mut new = vec![(scope.clone(), refusing.into_new(&answers.refusing))];
        new.extend(advertising.map(|scope| (scope, unflagged.into_new(&answers.unflagged))));
        Ok(Self {
            stored,
            selected,
            new,
            agreeing,
            endings,
        })
    }

    pub(super) fn ending(&self) -> u32 {
        self.endings
            .iter()
            .filter(|row| row.masked.is_some())
            .count() as u32
    }

    /// Whether a person must confirm the endings first. `confirmed` is the number that one has agreed to.
    pub(super) fn needs_person(
        &self,
        job: &RefusingJob,
        has_doubled: bool,
        confirmed: Option<u32>,
    ) -> bool {
        let seems_inverted = has_doubled && 2 * self.ending() > self.stored;
        match confirmed {
            Some(count) => self.ending() > count,
            None => self.ending() > ENDED_MAX || seems_inverted || job.unconfirmed.is_some(),
        }
    }

    pub(super) fn end(&self, operator: &Operator, job: &str, who: &str) -> Result<(), Refusal> {
        for rows in self.endings.chunks(ROWS_PER_TURN) {
            let rows = rows.to_vec();
            let by = By::new(who, Did::OptIn, Some(format!("job {job}")));
            operator.write(move |turn| {
                for row in &rows {
                    turn.delete_refusal(row.id)?;
                    if let Some(masked) = &row.masked {
                        turn.audit(&by, masked, None, None)?;
                    }
                }
                Ok(())
            })?;
        }
        Ok(())
    }
}

/// What these numbers have meant under the agent's earlier regions, each with what it means now.
fn former_readings(
    texts: &[String],
    region: Region,
    mut earlier: Vec<Region>,
) -> HashMap<String, String> {
    earlier.push(Region::KOREA);
    earlier.retain(|other| *other != region);

    let mut readings = HashMap::new();
    for other in earlier {
        for text in texts {
            readings.insert(phone_of(text, other), phone_of(text, region));
        }
    }
    readings
}

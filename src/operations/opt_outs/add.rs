//! `suppress add` and `suppress import`.

use std::collections::HashSet;

use serde::{Deserialize, Serialize};

use super::{Covers, OptOutsChanged, find, record, repeats, replicate, scope, sync};
use crate::base::clock;
use crate::base::text::remark::{Remark, remark};
use crate::config::Settings;
use crate::model::recipient::{self, Confidence, Phone, Recipient, RecipientError};
use crate::operations::text::words;
use crate::operations::{Operator, Refusal, Request};
use crate::policy::channel;
use crate::policy::opt_out_validity::{RecipientKind, defect};
use crate::store::inbox::opt_outs::{Identity, OptOutRow};
use crate::store::inbox::{By, Did};
use crate::store::outbox::suppress::{BATCH, rows};

const NEEDS_COUNTRY_CODE: &str = "needs + and its country code, because [agent] region is not set";

/// Adds opt-outs.
#[derive(Clone, Debug, Default, Serialize, Deserialize, clap::Args, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AddOptOuts {
    /// Phone numbers in any format, or other recipients of an HTTP destination
    #[arg(value_name = "NUMBERS", required = true)]
    pub recipients: Vec<String>,
    /// The scope of the opt-outs.
    #[serde(default)]
    #[command(flatten)]
    pub covers: Covers,
    /// Reason or origin of the opt-outs
    #[serde(default)]
    #[arg(long, value_name = "TEXT")]
    pub note: Option<String>,
}

/// Like [`AddOptOuts`], with a dry run. The time taken depends on the request, not on the length of
/// the list.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ImportOptOuts {
    pub recipients: Vec<String>,
    pub covers: Covers,
    pub note: Option<String>,
    /// Only counts. Needs no dispatcher.
    pub dry_run: bool,
}

impl Request for AddOptOuts {
    const NAME: &'static str = "add_opt_outs";
    const ACTS: bool = true;
    type Answer = OptOutsChanged;

    fn answer(&self, operator: &Operator, who: &str) -> Result<OptOutsChanged, Refusal> {
        let request = ImportOptOuts {
            recipients: self.recipients.clone(),
            covers: self.covers.clone(),
            note: self.note.clone(),
            dry_run: false,
        };
        let mut result = request.answer(operator, who)?;

        // The opt-outs are in effect, so a failure to read them back must not fail the request.
        for remark in self.about_earlier_opt_outs(operator).unwrap_or_default() {
            result.text += &format!(" {}", words::sentence(&remark.text));
            result.warn(remark);
        }
        Ok(result)
    }
}

impl AddOptOuts {
    /// Where earlier opt-outs make the result differ from what was asked for.
    fn about_earlier_opt_outs(&self, operator: &Operator) -> Result<Vec<Remark>, Refusal> {
        let scope = scope::checked(&self.covers, operator)?;
        let known = find(operator, &self.recipients)?;
        let mut remarks = Vec::new();

        let mut scopes = known.rows().map(|row| row.identity.scope());
        if scopes.any(|other| other.includes(&scope) && !other.is_same(&scope)) {
            remarks.push(remark!(
                "WIDER_OPT_OUT",
                "an earlier opt-out blocks more than this one, and stays in force until it is lifted",
                "더 넓은 범위를 차단하는 수신 거부가 이미 있으며, 해제할 때까지 그대로 적용됩니다"
            ));
        }

        let lacks_note = |text: &String| {
            let rows = known.exact(text, &scope);
            !rows.is_empty() && rows.iter().all(|row| row.note != self.note)
        };
        if self.note.is_some() && self.recipients.iter().any(lacks_note) {
            remarks.push(remark!(
                "NOTE_NOT_STORED",
                "an opt-out that was already there stays as it is, without the new note",
                "이미 등록된 수신 거부는 그대로 두므로, 새 메모는 저장하지 않았습니다"
            ));
        }
        Ok(remarks)
    }
}

impl Request for ImportOptOuts {
    const NAME: &'static str = "import_opt_outs";
    const ACTS: bool = true;
    type Answer = OptOutsChanged;

    fn answer(&self, operator: &Operator, who: &str) -> Result<OptOutsChanged, Refusal> {
        let scope = scope::checked(&self.covers, operator)?;

        let mut result = OptOutsChanged::default();
        let valid = self.validate(&scope, &operator.settings, &mut result);
        for batch in valid.chunks(5 * BATCH as usize) {
            result.changed += self.add(batch, &scope, operator)?;
        }
        result.unchanged = valid.len() as u32 - result.changed;
        if self.dry_run {
            return Ok(result.summarize("would be added", "already there"));
        }

        repeats::note(&valid, operator.settings.agent.region);
        let by = By::new(who, Did::OptOut, self.note.clone());
        replicate::additions(operator, &valid, &scope, self.note.as_deref(), &mut result)?;
        sync(operator, &mut result);
        record(operator, by, &valid, &mut result);

        Ok(result.summarize("added", "already there"))
    }
}

impl ImportOptOuts {
    /// Returns the valid recipients in their stored form, and records the others in `result`.
    pub(crate) fn validate(
        &self,
        scope: &Covers,
        settings: &Settings,
        result: &mut OptOutsChanged,
    ) -> Vec<String> {
        let region = settings.agent.region;
        let mut valid = Vec::new();
        let mut has_doubtful = false;
        let mut has_numeric_ids = false;
        let lacks_region = settings.lacks_region();

        for (at, text) in self.recipients.iter().enumerate() {
            let parsed = recipient::strict::parse(text, region);
            if lacks_region
                && (matches!(parsed, Ok(Recipient::Phone(_)))
                    || recipient::strict::is_numeric(text))
                && !recipient::has_country_code(text)
            {
                result.bad.push((at, NEEDS_COUNTRY_CODE.to_owned()));
                continue;
            }

            match parsed {
                Ok(Recipient::Phone(Phone { confidence, .. })) => {
                    has_doubtful |= confidence == Confidence::Possible;
                }
                parsed => {
                    let error = parsed.err().unwrap_or(RecipientError::NotAPhoneNumber);
                    let kind = RecipientKind::of(text.trim(), region);
                    if error == RecipientError::SeveralNumbers
                        || text.contains('\0')
                        || defect(kind, scope, settings).is_some()
                    {
                        result.bad.push((at, error.to_string()));
                        continue;
                    }
                    has_numeric_ids |= recipient::strict::is_numeric(text);
                }
            }

            // The agent judges the stored form, so an accepted opt-out must not fail `check` later.
            let stored = recipient::stored_form(text, region);
            if stored != *text
                && defect(RecipientKind::of(&stored, region), scope, settings).is_some()
            {
                result
                    .bad
                    .push((at, RecipientError::NotAPhoneNumber.to_string()));
            } else {
                valid.push(stored);
            }
        }

        if has_doubtful {
            result.warn(remark!(
                "DOUBTFUL_NUMBERS",
                "some numbers are unassigned or not from region {region}: check them, and write foreign numbers with + and the country code",
                "쓰이지 않거나 국내({region}) 번호가 아닌 번호가 있습니다. 번호를 확인하고, 해외 번호는 +와 국가 번호를 붙여 주세요"
            ));
        }
        if has_numeric_ids {
            result.warn(remark!(
                "NOT_PHONE_NUMBERS",
                "some entries are not complete phone numbers. They block only messages to that exact recipient",
                "온전한 전화번호가 아닌 항목이 있습니다. 받는 사람이 그 값과 똑같은 메시지만 차단합니다"
            ));
        }
        if let Some(group) = channel::group_of(&scope.channel) {
            result.warnings.push(format!(
                "This channel is only one of the payload types {}. To block them all, use the channel {group}.",
                channel::members(group).join(", ")
            ));
        }
        if !channel::is_built_in(&scope.channel) {
            result.warnings.push(format!(
                "This channel covers only payloads whose \"type\" is {:?} or absent.",
                scope.channel
            ));
        }

        valid
    }

    /// Adds opt-outs in one transaction. Returns the number of recipients that had no such opt-out
    /// in any spelling.
    fn add(
        &self,
        recipients: &[String],
        scope: &Covers,
        operator: &Operator,
    ) -> Result<u32, Refusal> {
        let at_ms = clock::wall_ms();
        let region = operator.settings.agent.region;
        let known = find(operator, recipients)?;

        let mut new = HashSet::new();
        let mut spellings = recipients.to_vec();
        for text in recipients {
            let keys = recipient::keys(text, region);
            if known.exact(text, scope).is_empty() {
                new.insert(keys[0].clone());
            } else if !known
                .scopes(&keys[..1])
                .iter()
                .any(|known| known.is_same(scope))
            {
                // The same text was stored under another region, and keeps that meaning.
                new.insert(keys[0].clone());
                spellings.push(keys[0].clone());
            }
        }

        if !self.dry_run {
            let is_replicated = !operator.settings.sources.is_empty();
            let note = self.note.as_deref();
            // Known recipients too: the program that wrote another spelling may delete its row.
            let added = Vec::from_iter(
                spellings
                    .iter()
                    .map(|text| OptOutRow::new(text, scope, note, at_ms)),
            );

            let indexed: HashSet<Identity> = known.rows().map(|row| row.identity.clone()).collect();

            operator.outbox.write(added.len(), move |tx| {
                for row in &added {
                    if rows::insert(tx, row)? {
                        continue;
                    }

                    rows::take_over_from_job(tx, row)?;
                    if is_replicated {
                        // An earlier removal on another server may not have arrived yet.
                        rows::set_time(tx, &row.identity, at_ms)?;
                    } else if !indexed.contains(&row.identity) {
                        // Somebody has deleted its copy from the inbox.
                        rows::log_again(tx, &row.identity)?;
                    }
                }

                // A known row may come from a producer that did not sync its commit.
                crate::store::outbox::sqlite::put::force_sync_on_commit(tx)
            })?;
        }

        Ok(new.len() as u32)
    }
}

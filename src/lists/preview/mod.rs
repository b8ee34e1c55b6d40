//! Completes the report of a plan with what a person needs to confirm it. Nothing here writes, or
//! changes what is sent.

pub(super) mod changes;
pub(super) mod confirmation;
pub(super) mod definition;
pub(super) mod expiry;
pub(super) mod forecast;
pub(super) mod outlook;
pub(super) mod statuses;
pub(super) mod warnings;

use std::collections::BTreeSet;

use self::definition::key_names;
use crate::lists::options::schedule::Common;
use crate::lists::plan::Plan;
use crate::lists::report::ColumnRoles;
use crate::spreadsheet::list;

/// Completes the report with the batch, the columns and the confirmation code.
pub(super) fn describe(plan: &mut Plan<'_>, times: Common, given_code: Option<&str>) {
    let batch = &plan.batch.definition;
    let report = &mut plan.report;
    let composer = plan.composer;
    let options = plan.options;
    let mailing = &composer.mailing;

    report.batch.clone_from(&batch.name);
    report.source.clone_from(&batch.source);
    report.destination = composer.blank.destination.to_string();
    report.sheet = Some(mailing.sheet().name.clone()).filter(|name| !name.is_empty());
    report.time_zone = plan.settings.agent.zone_name().to_owned();
    report.phone_column = mailing.describe(mailing.phone_column);
    report.lacks_consent = composer.is_advertising && mailing.selected_consent().is_empty();
    report.key_column = Some(key_names(composer).join(", ")).filter(|names| !names.is_empty());

    let counted = BTreeSet::from_iter(plan.in_file.values().map(|row| row.row));
    let dismissed = composer.used.iter().copied();
    let dismissed = Vec::from_iter(dismissed.chain(mailing.ignored_columns()));
    let mut statuses = list::statuses::of(mailing, &dismissed, |row| counted.contains(&row.number));
    let roles = |column| ColumnRoles {
        column: mailing.describe(column),
        roles: composer.roles(column).into_iter().map(Into::into).collect(),
        values: statuses
            .remove(&column)
            .into_iter()
            .flatten()
            .map(Into::into)
            .collect(),
    };
    report.columns = mailing.columns().map(roles).collect();

    let mut digest = plan.digest.clone();
    let common = serde_json::json!([batch.name, options.kind, options.at, times.not_before_ms]);
    digest.update(common.to_string().as_bytes());
    if composer.day_words.is_some() {
        // After midnight, the word means another day than in the preview.
        digest.update(format!("{:?}", report.expires_at_ms).as_bytes());
    }
    if options.update {
        // The messages of listed rows are omitted, because whether such a row keeps one changes
        // when the agent settles it. The digest already has the row's text.
        for key in plan.kept.keys() {
            if !plan.pairing.unsure.contains_key(key) {
                digest.update(key.to_string().as_bytes());
            }
        }
    }

    let revision = options
        .update
        .then(|| confirmation::revision(given_code, batch));
    report.confirmation =
        (!report.is_stopped_by_rows()).then(|| confirmation::code(times, digest, revision));
}

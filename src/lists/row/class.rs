//! What the sender has to say about consent before any row is read: whether the text is a notice or
//! advertising, and which values of each consent column are sent.
//!
//! The agent cannot tell a notice from an advertisement by its words. So a column about advertising
//! refuses the file until a person has said which it is. Only a reminder that quotes its appointment
//! needs no such word.

use super::compose::Composer;
use crate::base::text::remark::{ColumnValues, Remark, Remedy, remark};
use crate::lists::options::ListOptions;
use crate::model::remark_code;
use crate::spreadsheet::meaning::on_one_line;
use crate::store::outbox::batches::Definition;

pub(super) fn check(
    composer: &Composer<'_>,
    options: &ListOptions,
    batch: &Definition,
) -> Result<(), Remark> {
    if options.notice && composer.is_advertising {
        return Err(is_no_notice());
    }

    if !options.is_trial {
        let is_running = batch.revision > 0 && (options.update || options.is_job);
        check_consent_columns(composer, is_running)?;
    }
    check_selection(composer, options)
}

fn is_no_notice() -> Remark {
    remark!(
        remark_code::NOT_ADVERTISING,
        "the list, its template or the marks in its text say that this is advertising, so it cannot be a notice. Give a notice its own text and list, or send this as advertising",
        "명단이나 템플릿, 내용의 표시가 광고이므로 안내로 보낼 수 없습니다. 안내라면 내용을 따로 써서 새 명단으로 보내고, 광고라면 광고로 보내 주세요"
    )
}

/// Refuses a column of consent that is neither used nor ignored.
fn check_consent_columns(composer: &Composer<'_>, is_running: bool) -> Result<(), Remark> {
    let mailing = &composer.mailing;
    let meaning = |column: &u32| mailing.meaning(*column, false);
    let is_reminder = composer.quotes_appointment() && !composer.is_advertising;

    let mut columns = mailing.undecided_columns(is_running);
    columns.retain(|column| {
        let is_needless = is_reminder && meaning(column).is_about_advertising
            || composer.notice.is_some() && meaning(column).is_only_about_advertising();
        !composer.used.contains(column) && !is_needless
    });

    let about_advertising = |column: &&u32| meaning(column).is_only_about_advertising();
    if !composer.is_advertising
        && let Some(column) = columns.iter().find(about_advertising)
    {
        let name = mailing.describe(*column);
        return Err(remark!(
            remark_code::NEEDS_CLASS,
            "column {name} is about advertising. A notice also goes to the customers who say no there. Advertising goes only to those whom a condition selects",
            "{name} 열은 광고 수신 여부입니다. 광고인지 안내인지 선택해 주세요"
        ));
    }

    let Some((column, others)) = columns.split_first() else {
        return Ok(());
    };
    let (name, title) = (mailing.describe(*column), mailing.name_of(*column));
    let also = match others {
        [] => String::new(),
        _ => format!(
            ". These columns need a decision too: {}",
            mailing.describe_all(others)
        ),
    };
    if !composer.is_advertising {
        return Err(remark!(
            remark_code::CONSENT_COLUMN,
            "column {name} looks like a consent column. Select the values of {title} to send, or ignore the column{also}",
            "{name} 열은 수신 동의 여부로 보입니다. ‘{title}’에서 보낼 값을 고르거나, 이 열과 상관없이 보내기를 선택해 주세요"
        ).offering(Remedy::IgnoreColumn));
    }

    let may_ignore = !meaning(column).binds() && !meaning(column).is_stated;
    let remark = if may_ignore {
        remark!(
            remark_code::CONSENT_COLUMN,
            "column {name} may say who has agreed to advertising. Select the values of {title} that give consent, or ignore the column if it is about something else{also}",
            "{name} 열은 광고 수신 동의 여부일 수 있습니다. ‘{title}’에서 동의한 값을 고르거나, 다른 뜻의 열이라면 이 열과 상관없이 보내기를 선택해 주세요"
        )
    } else {
        remark!(
            remark_code::CONSENT_COLUMN,
            "column {name} looks like a consent column. Select the values of {title} that give consent{also}",
            "{name} 열은 수신 동의 여부로 보입니다. ‘{title}’에서 동의한 값을 골라 주세요"
        )
    };
    Err(remark.offering(Remedy::Values(Box::new(ColumnValues {
        column: mailing.unique_name(*column),
        values: mailing
            .selected_cells(*column)
            .into_iter()
            .map(on_one_line)
            .collect(),
        may_ignore,
    }))))
}

/// Refuses a list that selects its customers by their consent to advertising, and would reach them
/// without the marks, hours and opt-outs of advertising. A notice may have such a condition, but not
/// from a tick, which a person may have set only because the page offers it.
fn check_selection(composer: &Composer<'_>, options: &ListOptions) -> Result<(), Remark> {
    let is_meant = composer.notice.is_some() && !options.has_picked_values;
    if composer.is_advertising || composer.has_appointments() || is_meant {
        return Ok(());
    }

    let mailing = &composer.mailing;
    let selects_consent = |column: &u32| {
        let meaning = mailing.meaning(*column, false);
        let is_about_advertising = match composer.notice {
            Some(_) => meaning.is_only_about_advertising(),
            None => meaning.is_about_advertising,
        };
        is_about_advertising && mailing.filter.selects_consent(*column, &meaning)
    };
    let Some(column) = mailing.filter.columns().find(selects_consent) else {
        return Ok(());
    };

    let name = mailing.describe(column);
    Err(match composer.notice {
        None => remark!(
            remark_code::NEEDS_CLASS,
            "the condition on column {name} selects the customers who accept advertising. A notice needs no such condition",
            "{name} 열에서 광고 수신에 동의한 고객만 골랐습니다. 광고인지 안내인지 선택해 주세요"
        ),
        Some(_) => remark!(
            remark_code::NOT_ADVERTISING,
            "the ticks of column {name} select the customers who accept advertising, but this is a notice. To send it to everybody, tick no value there. Otherwise send it as advertising",
            "{name} 열에서 광고 수신에 동의한 고객만 골랐지만 안내로 표시했습니다. 모두에게 보내려면 그 열의 값을 고르지 마세요. 광고라면 광고로 보내 주세요"
        ),
    })
}

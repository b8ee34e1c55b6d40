//! Decides which columns of which sheets are read from a list of opt-outs.

use std::collections::BTreeSet;

use super::cell::Content;
use super::filter::{Condition, RowFilter};
use super::layout::Layout;
use crate::model::recipient::{Confidence, Region};
use crate::spreadsheet::meaning::heading::Heading;
use crate::spreadsheet::table::UNKNOWN_ENCODING;

#[derive(Default)]
pub(crate) struct Options<'a> {
    pub(crate) region: Region,
    /// The columns to read, as headings, letters or positions. If empty, the column is detected.
    pub(crate) columns: &'a [String],
    /// The sheet to read. `None` reads all sheets.
    pub(crate) sheet: Option<&'a str>,
    /// Recipients need not be phone numbers.
    pub(crate) accepts_ids: bool,
    /// `COLUMN=VALUE` or `COLUMN!=VALUE`. A sheet without the column is read whole.
    pub(crate) conditions: &'a [String],
    pub(crate) ignored: &'a [String],
}

#[derive(Debug, PartialEq, thiserror::Error)]
pub(crate) enum ListError {
    #[error("the file has no phone numbers")]
    NoNumbers,
    #[error(
        "{0} could each hold the recipients. Choose with --column, or use --column all for every phone number"
    )]
    Ambiguous(String),
    #[error("there is no column {0:?}. Use a heading, a letter or a position")]
    NoSuchColumn(String),
    #[error("write the condition {0:?} as COLUMN=VALUE or COLUMN!=VALUE")]
    InvalidCondition(String),
    #[error("the chosen column has no phone numbers")]
    WrongColumn,
    #[error("there is no sheet {0:?}")]
    NoSuchSheet(String),
    #[error("{0} has a phone number that is split across cells. Join the parts in one column")]
    SplitNumber(String),
    #[error(
        "{0} begins another table. Give it the same columns as the first, or import it separately"
    )]
    OtherTable(String),
    #[error(
        "{0} has both customers who refuse messages and customers who do not. Select those who refuse with --where 'COLUMN=VALUE', or import every row with --ignore-column COLUMN"
    )]
    BothAnswers(String),
    #[error(
        "{0} says that every customer accepts messages, so this may be the wrong file. To block them all the same, add --ignore-column COLUMN"
    )]
    AllConsent(String),
    #[error(
        "the condition on {place} selects only customers who accept messages. Select those who refuse with --where '{condition}'"
    )]
    SelectsConsent { place: String, condition: String },
    #[error("{UNKNOWN_ENCODING}")]
    UnknownEncoding,
}

#[derive(Default)]
pub(super) struct Selection {
    pub(super) columns: Vec<u32>,
    /// Chosen by the user, so numbers in other columns are no error.
    pub(super) is_explicit: bool,
    /// Any text in these columns is a recipient.
    pub(super) holds_ids: bool,
}

/// Fails for the first name that no sheet has a column for.
fn require_columns<'a>(
    layouts: &[Layout<'_>],
    mut names: impl Iterator<Item = &'a str>,
) -> Result<(), ListError> {
    let unknown = names.find(|name| layouts.iter().all(|layout| layout.resolve(name).is_empty()));
    unknown.map_or(Ok(()), |name| Err(ListError::NoSuchColumn(name.to_owned())))
}

/// Marks the ignored columns, and returns the filter of each sheet.
pub(super) fn filters(
    layouts: &mut [Layout<'_>],
    options: &Options<'_>,
) -> Result<Vec<RowFilter>, ListError> {
    let parse =
        |text| Condition::parse(text).map_err(|_| ListError::InvalidCondition(text.to_owned()));
    let conditions: Vec<_> = options
        .conditions
        .iter()
        .map(String::as_str)
        .map(parse)
        .collect::<Result<_, _>>()?;

    require_columns(layouts, conditions.iter().map(|condition| condition.column))?;
    require_columns(layouts, options.ignored.iter().map(String::as_str))?;

    let filter_of = |layout: &mut Layout<'_>| {
        layout.ignored = options
            .ignored
            .iter()
            .flat_map(|name| layout.resolve(name))
            .collect();
        let mut filter = RowFilter::default();
        for condition in &conditions {
            for column in layout.resolve(condition.column) {
                filter.add(column, condition);
            }
        }
        filter
    };
    Ok(layouts.iter_mut().map(filter_of).collect())
}

/// Selects the columns of each sheet: the chosen ones if they have numbers, or else the detected
/// one.
pub(super) fn select(
    layouts: &[Layout<'_>],
    options: &Options<'_>,
) -> Result<Vec<Selection>, ListError> {
    require_columns(layouts, options.columns.iter().map(String::as_str))?;

    let is_explicit = !options.columns.is_empty();
    let chosen = |layout: &Layout<'_>| -> Vec<u32> {
        let columns = options.columns.iter().flat_map(|name| layout.resolve(name));
        Vec::from_iter(BTreeSet::from_iter(columns))
    };
    let chose_numbers = |layout: &Layout<'_>| {
        chosen(layout)
            .iter()
            .any(|index| layout.columns[index].numbers > 0)
    };

    let has_recipients = |layout| {
        if is_explicit {
            chose_numbers(layout)
        } else {
            !layout.candidates(options.accepts_ids).is_empty()
        }
    };
    let is_id_list = !layouts.iter().any(has_recipients);

    let select_in = |layout| {
        if is_id_list {
            return select_ids(layout, is_explicit.then(|| chosen(layout)), options);
        }
        if chose_numbers(layout) {
            return Ok(Selection {
                columns: chosen(layout),
                is_explicit,
                holds_ids: false,
            });
        }
        detect(layout, options)
    };
    layouts.iter().map(select_in).collect()
}

fn detect(layout: &Layout<'_>, options: &Options<'_>) -> Result<Selection, ListError> {
    let columns = layout.candidates(options.accepts_ids);
    if columns.len() > 1 {
        let names = layout.describe_all(&columns[..columns.len().min(10)]);
        let place = layout.locate(&format!("columns {names}"));
        return Err(ListError::Ambiguous(place));
    }

    if columns
        .iter()
        .all(|index| layout.columns[index].phones == 0)
    {
        refuse_split_numbers(layout, options.region)?;
    }
    Ok(Selection {
        columns,
        ..Selection::default()
    })
}

/// Selects the columns of a list without phone numbers, which is a list of ids unless its headings
/// say otherwise.
fn select_ids(
    layout: &Layout<'_>,
    chosen: Option<Vec<u32>>,
    options: &Options<'_>,
) -> Result<Selection, ListError> {
    let is_explicit = chosen.is_some();
    if !is_explicit {
        refuse_split_numbers(layout, options.region)?;
    }

    let with_heading = |wanted| layout.columns_where(move |column| column.heading == Some(wanted));
    let default = with_heading(Heading::Phone)
        .chain(with_heading(Heading::Recipient))
        .chain(layout.columns.keys().copied());
    let columns = chosen.unwrap_or_else(|| default.take(1).collect());

    let contradicts = |index| {
        matches!(
            layout.columns[index].heading,
            Some(Heading::Phone | Heading::Name)
        )
    };
    if !options.accepts_ids || columns.iter().any(contradicts) {
        return Err(if is_explicit {
            ListError::WrongColumn
        } else {
            ListError::NoNumbers
        });
    }
    Ok(Selection {
        columns,
        is_explicit,
        holds_ids: true,
    })
}

/// Refuses a sheet in which adjacent cells together form a phone number.
fn refuse_split_numbers(layout: &Layout<'_>, region: Region) -> Result<(), ListError> {
    for row in layout.sheet.rows() {
        let texts: Vec<&str> = row.cells.iter().map(|cell| cell.text).collect();
        let is_number = |parts: &[&str]| {
            parts[0].len() <= 4
                && (parts[0].starts_with(['0', '+']) || parts[0] == "10")
                && matches!(
                    Content::of(&parts.join("-"), region),
                    Content::Phones {
                        confidence: Confidence::Certain,
                        ..
                    }
                )
        };
        // 1,000,002,001 without quotes.
        let is_thousands = |parts: &[&str]| {
            parts[1..].iter().all(|part| part.len() == 3) && parts.concat().parse::<u64>().is_ok()
        };

        if texts.windows(2).chain(texts.windows(3)).any(is_number)
            || texts
                .first_chunk::<4>()
                .is_some_and(|parts| is_thousands(parts))
        {
            let place = layout.locate(&format!("row {}", row.number));
            return Err(ListError::SplitNumber(place));
        }
    }
    Ok(())
}

//! Turns a row into a message. The payload has the finished text instead of a template's name, so
//! neither an edited template nor another server's settings can change what was previewed.

use std::collections::BTreeSet;

use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use ring::hmac;

use super::person::Person;
use super::remark::RowRemark;
use super::row_times::RowTimes;
use super::wording::Wording;
use super::{class, text};
use crate::base::clock;
use crate::base::text::day_words::DayWords;
use crate::base::text::normalize;
use crate::base::text::pattern::captures;
use crate::base::text::remark::{Remark, remark};
use crate::config::Settings;
use crate::ingest::validate;
use crate::lists::options::ListOptions;
use crate::lists::options::error::ListError;
use crate::lists::options::key::RowKey;
use crate::lists::options::schedule::{Appointment, Common, NO_DEADLINE, Timing};
use crate::model::content::{Neutral, Number, Template, variables};
use crate::model::mark::{self, Digest, Identity};
use crate::model::message::{Class, DestinationName, Message, MessageId};
use crate::model::recipient::Region;
use crate::model::remark_code;
use crate::operations::Refusal;
use crate::policy::route;
use crate::spreadsheet::list::mailing::{self, Mailing};
use crate::spreadsheet::meaning::cell::is_unreadable;
use crate::spreadsheet::table::{Cell, Row};
use crate::store::inbox::lists::sheet_rows::SheetRow;
use crate::store::inbox::record::list_keys::PRIORITY;
use crate::store::inbox::rules::names::Names;
use crate::store::outbox::batches::Definition;

pub(crate) const DEFAULT_KIND: &str = "LIST";
/// Maximum length of a name or key cell that is stored for the results.
const KEPT_CHARS_MAX: usize = 100;

/// Turns the rows of one upload into messages, and knows what each column is used for.
pub(crate) struct Composer<'a> {
    pub(crate) mailing: Mailing<'a>,
    pub(crate) key_columns: Vec<u32>,
    pub(crate) row_times: Option<RowTimes>,
    /// Every column that decides whether, when or what a row is sent.
    pub(crate) used: Vec<u32>,
    name_columns: Vec<u32>,
    template: Template,
    /// Each variable with its column.
    variables: Vec<(String, u32)>,
    /// The message fields that all rows share. Its `dedup_key` is the batch's key.
    pub(crate) blank: Message,
    /// By its class, its channel or the marks in its text.
    pub(crate) is_advertising: bool,
    /// The digest of the text, if a person has said that it is a notice, now or in the last upload.
    pub(crate) notice: Option<Digest>,
    /// The words such as "tomorrow" in the text, unless `--expires none` overrules them.
    pub(crate) day_words: Option<DayWords>,
    pub(crate) wording: Wording,
    zone: TimeZone,
    secret: hmac::Key,
    region: Region,
    /// The region when the batch was started, under which its earlier keys were derived.
    first_region: Region,
}

impl<'a> Composer<'a> {
    pub(crate) fn new(
        mut mailing: Mailing<'a>,
        template: Template,
        options: &ListOptions,
        batch: &Definition,
        times: Common,
        names: &Names,
        settings: &Settings,
    ) -> Result<Self, ListError> {
        let kind = options
            .kind
            .as_deref()
            .or(batch.kind.as_deref())
            .unwrap_or(DEFAULT_KIND);
        validate::name("kind", kind).map_err(Refusal::from)?;

        let class = if options.advertising || batch.is_advertising {
            Class::Advertising
        } else {
            template.class
        };
        let batch_destination = batch.destination.as_deref().map(|name| names.current(name));
        let named_destination = options.destination.as_deref().or(batch_destination);
        let blank = Message {
            // A placeholder of the same length as the id that the outbox assigns.
            message_id: MessageId::new("ow-000000000000000000000000000"),
            dedup_key: batch.key(),
            kind: kind.to_owned(),
            class,
            destination: destination(named_destination, kind, settings)?,
            recipient: String::new(),
            payload: String::new(),
            ordering_key: None,
            priority: PRIORITY,
            not_before_ms: times.not_before_ms.unwrap_or(0),
            expires_at_ms: times.expires_at_ms,
            created_at_ms: clock::wall_ms(),
            traceparent: None,
        };

        let with_column = |name: String| mailing.column_titled(&name).map(|column| (name, column));
        let variables: Vec<_> = template
            .variable_names()
            .into_iter()
            .map(with_column)
            .collect::<Result<_, _>>()?;
        let key_columns = key_columns(&mailing, options, batch)?;
        let row_times = RowTimes::new(options, &mailing, &settings.agent)?;

        let mut used = Vec::from_iter(variables.iter().map(|(_, column)| *column));
        text::check(&template, &mailing, &used)?;
        used.extend(&key_columns);
        used.extend(mailing.filter.columns());
        if let Some(times) = &row_times {
            used.extend(&times.columns);
        }
        used.push(mailing.phone_column);

        let expires = options.expires.as_ref().or(batch.written.expires.as_ref());
        let day_words = DayWords::find(&text::own_words(&template), options.before.is_some())
            .filter(|_| expires.is_none_or(|text| text != NO_DEADLINE));

        let is_advertising = class == Class::Advertising || text::is_advertising(&template);
        mailing.is_advertising = is_advertising;
        let content = serde_json::json!(template.content).to_string();
        let notice = Some(mark::name_digest(&batch.digest_key(), &content))
            .filter(|text| !is_advertising && (options.notice || batch.notice == Some(*text)));

        let composer = Self {
            is_advertising,
            notice,
            day_words,
            wording: Wording::new(settings),
            zone: settings.agent.timezone.clone(),
            name_columns: mailing.name_columns(),
            variables,
            key_columns,
            row_times,
            used,
            secret: batch.digest_key(),
            region: settings.agent.region,
            first_region: batch.region.parse().unwrap_or_default(),
            mailing,
            template,
            blank,
        };

        composer.mailing.check_ignored(&composer.used)?;
        class::check(&composer, options, batch)?;
        Ok(composer)
    }

    pub(crate) fn quotes(&self, column: u32) -> bool {
        self.quoted_columns().any(|quoted| quoted == column)
    }

    pub(crate) fn quoted_columns(&self) -> impl Iterator<Item = u32> {
        self.variables.iter().map(|(_, column)| *column)
    }

    /// Whether a used cell or the customer's name is struck through.
    pub(crate) fn is_struck(&self, row: &Row<'_>) -> bool {
        let columns = self.used.iter().chain(&self.name_columns);
        columns
            .filter_map(|column| row.cell_in(*column))
            .any(|cell| cell.is_struck)
    }

    /// The deadline of a message that is due at this time, where zero is now: the earliest of its
    /// own, the list's and, if the text has a word such as "tomorrow", the end of that day.
    pub(crate) fn deadline_ms(&self, due_ms: i64, own_ms: Option<i64>) -> Option<i64> {
        let due_ms = if due_ms == 0 {
            self.blank.created_at_ms
        } else {
            due_ms
        };
        let of_day_ms = self
            .day_words
            .is_some()
            .then(|| clock::end_of_day(due_ms, &self.zone));

        [own_ms, self.blank.expires_at_ms, of_day_ms]
            .into_iter()
            .flatten()
            .min()
    }

    /// What a column is used for.
    pub(crate) fn roles(&self, column: u32) -> Vec<&'static str> {
        let all = [
            ("recipient", column == self.mailing.phone_column),
            ("variable", self.quotes(column)),
            ("time", self.is_time(column)),
            ("key", self.key_columns.contains(&column)),
            ("filter", self.mailing.filter.tests(column)),
            ("name", self.name_columns.contains(&column)),
        ];

        let applying = all.into_iter().filter(|(_, applies)| *applies);
        let mut roles = Vec::from_iter(applying.map(|(role, _)| role));
        if roles.is_empty() {
            roles.push("ignored");
        }
        roles
    }

    /// The row's number, key cell and name as they are stored. [`Self::booking`] adds the
    /// appointment.
    pub(crate) fn sheet_row(&self, row: &Row<'_>) -> SheetRow {
        let kept = |text: &str| text.chars().take(KEPT_CHARS_MAX).collect::<String>();
        let name_cells = self
            .name_columns
            .iter()
            .filter_map(|column| mailing::value(row, *column).ok());
        let name = Vec::from_iter(name_cells).join(" ");
        let key_cell = self.key_cells(row).join(" ");

        SheetRow {
            number: Some(row.number),
            appointment: None,
            key_cell: (!key_cell.trim().is_empty()).then(|| kept(&key_cell)),
            name: (!name.is_empty()).then(|| kept(&name)),
        }
    }

    pub(crate) fn dedup_key(&self, key: RowKey) -> String {
        format!("{}:{key}", self.blank.dedup_key)
    }

    /// The key from a row's phone number and key cells, even if its other cells are invalid.
    pub(crate) fn key_of(&self, row: &Row<'_>) -> Option<RowKey> {
        Some(self.key_with(&self.number(row).ok()?, row))
    }

    fn key_with(&self, number: &Number, row: &Row<'_>) -> RowKey {
        RowKey::new(&self.secret, number.e164(), &self.key_cells(row))
    }

    /// The region in which the batch was started, unless it is still the current one.
    pub(crate) fn former_region(&self) -> Option<Region> {
        (self.first_region != self.region).then_some(self.first_region)
    }

    /// The keys that a row had if the batch's first region read its number without the country code,
    /// with or without a leading 0.
    pub(crate) fn former_keys_of(&self, row: &Row<'_>) -> Vec<RowKey> {
        let Ok(number) = self.number(row) else {
            return Vec::new();
        };

        [number.national(), format!("0{}", number.national())]
            .iter()
            .filter_map(|digits| Number::parse(digits, self.first_region).ok())
            .filter(|former| *former != number)
            .map(|former| self.key_with(&former, row))
            .collect()
    }

    pub(crate) fn key_of_number(&self, number: &Number) -> RowKey {
        RowKey::new(&self.secret, number.e164(), &[])
    }

    /// The key for the sheet row of an appointment that has no message in this batch.
    pub(crate) fn spare_key(&self, number: &Number, at: DateTime, person: Person) -> RowKey {
        // The top bit keeps it apart from the choices of real reminders, which count up from 0.
        let choice = person.name.unwrap_or(0) as u32 | 1 << 31;
        RowKey::of_appointment(&self.secret, number.e164(), at, choice)
    }

    /// The candidate key number `choice` for a row's reminder. With key columns, choice 0 derives
    /// from the key cells. All other choices derive from the appointment.
    ///
    /// A key from key cells also includes the time. Otherwise a visit whose record a restore has lost
    /// would share its key and id with the customer's next one.
    pub(crate) fn appointment_key(&self, row: &Row<'_>, at: DateTime, choice: u32) -> RowKey {
        let number = self.number(row).expect("the row was checked before");

        match choice.checked_sub(u32::from(!self.key_columns.is_empty())) {
            None => self.key_with(&number, row).at_time(&self.secret, at),
            Some(choice) => RowKey::of_appointment(&self.secret, number.e164(), at, choice),
        }
    }

    pub(crate) fn key_cells<'r>(&self, row: &Row<'r>) -> Vec<&'r str> {
        self.key_columns
            .iter()
            .map(|column| row.text_in(*column).unwrap_or_default())
            .collect()
    }

    pub(crate) fn person(&self, row: &Row<'_>) -> Person {
        Person::of(&self.sheet_row(row))
    }

    /// The digests of a row's name and key cell. The name is its name cell, else the other cells
    /// that its text quotes, else its key cells.
    pub(crate) fn identity(&self, row: &Row<'_>) -> Identity {
        let SheetRow { name, key_cell, .. } = self.sheet_row(row);
        let name = name
            .or_else(|| Some(self.quoted(row)).filter(|quoted| !quoted.is_empty()))
            .or_else(|| key_cell.as_deref().map(mark::fold_key_cell));

        Identity {
            name: Some(self.digest(&name.unwrap_or_default())),
            key_cell: key_cell.map(|cell| mark::key_digest(&self.secret, &cell)),
        }
    }

    pub(crate) fn digest(&self, text: &str) -> Digest {
        mark::name_digest(&self.secret, text)
    }

    /// [`Self::other_values`] as one string, sorted so that their order in the text does not
    /// matter.
    pub(crate) fn quoted(&self, row: &Row<'_>) -> String {
        let values = self.other_values(row);
        let mut values = Vec::from_iter(values.iter().map(|value| mark::fold_name(value)));
        values.sort_unstable();
        values.join("|")
    }

    /// Whether the text quotes every name column, so that equal texts imply equal names.
    pub(crate) fn shows_name(&self) -> bool {
        self.name_columns.iter().all(|column| self.quotes(*column))
    }

    /// [`Self::sheet_row`] with its appointment.
    pub(crate) fn booking(&self, row: &Row<'_>) -> SheetRow {
        SheetRow {
            appointment: self.appointment_time(row).map(|at| at.to_string()),
            ..self.sheet_row(row)
        }
    }

    pub(crate) fn has_appointments(&self) -> bool {
        self.row_times.as_ref().is_some_and(RowTimes::catches_up)
    }

    /// A row's times and appointment, even if the row is excluded or its other cells are invalid.
    pub(crate) fn appointment(&self, row: &Row<'_>) -> Option<(Timing, Appointment)> {
        let (timing, appointment) = self.row_times.as_ref()?.of(row).ok()?;
        Some((timing, appointment?))
    }

    pub(crate) fn appointment_time(&self, row: &Row<'_>) -> Option<DateTime> {
        self.row_times.as_ref()?.appointment(row)
    }

    fn is_time(&self, column: u32) -> bool {
        self.row_times
            .as_ref()
            .is_some_and(|times| times.columns.contains(&column))
    }

    /// Whether the list has appointments, and its text tells of them.
    pub(crate) fn reminds(&self) -> bool {
        self.quotes_appointment() || self.has_appointments() && self.day_words.is_some()
    }

    pub(super) fn quotes_appointment(&self) -> bool {
        self.has_appointments() && self.quoted_columns().any(|one| self.is_time(one))
    }

    /// Whether the text quotes every cell of the row's time.
    pub(crate) fn shows_time(&self) -> bool {
        let is_quoted = |column: &u32| self.quotes(*column);
        self.row_times
            .as_ref()
            .is_some_and(|times| times.columns.iter().all(is_quoted))
    }

    /// The cells that the text quotes, except the phone number and the time, which can be spelled
    /// in many ways.
    pub(crate) fn other_values(&self, row: &Row<'_>) -> Vec<String> {
        self.quoted_columns()
            .filter(|column| *column != self.mailing.phone_column && !self.is_time(*column))
            .map(|column| row.text_in(column).unwrap_or_default().to_owned())
            .collect()
    }

    /// The used columns whose values the sender has already decided on. A column that only has `!=`
    /// conditions is not among them: it may have another word for an excluded value.
    pub(crate) fn decided_columns(&self) -> Vec<u32> {
        self.used
            .iter()
            .copied()
            .filter(|column| !self.mailing.filter.passes_any_other(*column))
            .collect()
    }

    /// Whether the row is an unbooked time in an appointment book: it has neither a name nor a
    /// number. Without a column of names, any cell with letters may be a name.
    pub(crate) fn is_free_slot(&self, row: &Row<'_>) -> bool {
        let may_be_name = |cell: &Cell<'_>| match self.name_columns[..] {
            [] => {
                !self.is_time(cell.column)
                    && !cell.is_from_above
                    && cell.text.contains(char::is_alphabetic)
            }
            _ => self.name_columns.contains(&cell.column),
        };

        self.has_appointments()
            && row.cell_in(self.mailing.phone_column).is_none()
            && !row.cells.iter().any(may_be_name)
            && self.has_cells_in_place(row)
    }

    /// Whether the row is a further slot of the appointment above it. A long appointment has its
    /// name and number merged over several slots of one day.
    pub(crate) fn continues_row_above(&self, row: &Row<'_>) -> bool {
        let is_merged = |column: &u32| row.cell_in(*column).is_some_and(|cell| cell.is_from_above);
        if self.name_columns.is_empty()
            || !is_merged(&self.mailing.phone_column)
            || !self.name_columns.iter().all(is_merged)
        {
            return false;
        }

        let time = |row: &Row<'_>| self.appointment_time(row);

        let Some(above) = self.mailing.sheet().rows_from(row.number - 1).next() else {
            return false;
        };
        if above.number >= row.number
            || self.mailing.filter.excludes(&above).is_some()
            || self.is_struck(&above)
        {
            return false;
        }

        time(&above)
            .zip(time(row))
            .is_some_and(|(first, own)| first.date() == own.date() && first <= own)
    }

    /// Whether the row's cells can be trusted to be in their columns.
    pub(crate) fn has_cells_in_place(&self, row: &Row<'_>) -> bool {
        self.mailing.check_structure(row, &self.used).is_ok()
    }

    /// Turns the reason why a text was rejected into a remark. If the reason names a character,
    /// the remark names the cell that has it.
    pub(crate) fn locate(&self, row: &Row<'_>, reason: &str) -> RowRemark {
        let Some(character) = character_in(reason) else {
            return RowRemark::from_reason(row.number, reason);
        };

        let has_it = |column: &u32| {
            row.text_in(*column)
                .is_some_and(|text| normalize::for_unicode(text).contains(character))
        };
        let column = self.quoted_columns().find(has_it);

        RowRemark {
            column: column.map(|column| self.mailing.describe(column)),
            ..RowRemark::new(row.number, unfit_character(character))
        }
    }

    /// Returns the key from the row's cells, its message and its appointment, or else all problems
    /// in its cells.
    pub(crate) fn compose(
        &self,
        row: &Row<'_>,
    ) -> Result<(RowKey, Message, Option<Appointment>), Vec<RowRemark>> {
        self.mailing
            .check_structure(row, &self.used)
            .map_err(|remark| vec![RowRemark::new(row.number, remark)])?;

        // Read every cell before giving up, and keep one problem for each column.
        let mut problems = std::collections::BTreeMap::new();
        let number = self
            .number(row)
            .map_err(|remark| problems.insert(self.mailing.phone_column, remark))
            .ok();
        let mut cell = |column| {
            mailing::value(row, column)
                .and_then(|value| self.check_if_quoted(row, column).map(|()| value))
                .map_err(|remark| problems.insert(column, remark))
                .unwrap_or_default()
        };
        let values = self
            .variables
            .iter()
            .map(|(name, column)| {
                let value = mailing::without_text_mark(cell(*column));
                (name.clone(), normalize::for_unicode(value))
            })
            .collect();
        let key_cells = Vec::from_iter(self.key_columns.iter().copied().map(cell));

        let mut timing = None;
        let mut appointment = None;
        if let Some(times) = &self.row_times {
            match times.checked(row) {
                Ok((own_timing, own_appointment)) => {
                    timing = Some(own_timing);
                    appointment = own_appointment;
                }
                Err((column, remark)) => {
                    problems.insert(column, remark);
                }
            }
        }

        // A word in another encoding may refuse the message. A lost accent hides no such word.
        let may_hide_objection = |cell: &Cell<'_>| {
            is_unreadable(cell.text)
                && !self.name_columns.contains(&cell.column)
                && !self.mailing.is_ignored(cell.column)
        };
        for cell in &row.cells {
            if (self.mailing.filter.tests(cell.column) || may_hide_objection(cell))
                && let Err(remark) = mailing::check_readable(cell)
            {
                problems.insert(cell.column, remark);
            }
        }

        let number = match number {
            Some(number) if problems.is_empty() => number,
            _ => {
                let in_cell = |(column, remark)| RowRemark {
                    column: Some(self.mailing.describe(column)),
                    ..RowRemark::new(row.number, remark)
                };
                return Err(problems.into_iter().map(in_cell).collect());
            }
        };

        let mut content = self
            .template
            .fill(&values)
            .map_err(|error| vec![RowRemark::from_reason(row.number, &error.reason)])?;
        // The region keeps the meaning of a national number on every server.
        content.region = number.is_korean().then(|| Region::KOREA.to_string());

        let key = RowKey::new(&self.secret, number.e164(), &key_cells);
        let own_deadline_ms = timing.and_then(|timing| timing.expires_at_ms);
        let not_before_ms = timing.map_or(self.blank.not_before_ms, |timing| timing.not_before_ms);
        let message = Message {
            dedup_key: self.dedup_key(key),
            not_before_ms,
            expires_at_ms: self.deadline_ms(not_before_ms, own_deadline_ms),
            recipient: number.for_region(self.region),
            payload: content.into_payload(),
            ..self.blank.clone()
        };
        Ok((key, message, appointment))
    }

    fn check_if_quoted(&self, row: &Row<'_>, column: u32) -> Result<(), Remark> {
        let cell = row.cell_in(column).filter(|_| self.quotes(column));
        cell.map_or(Ok(()), mailing::check_quotable)
    }

    /// The row's phone number. It is refused if the batch's first region would read it differently,
    /// because it would then get another key.
    pub(crate) fn number(&self, row: &Row<'_>) -> Result<Number, Remark> {
        let number = self.mailing.number(row, self.region);
        let first = self.first_region;
        if first != self.region
            && self.mailing.number(row, first).ok().as_ref() != number.as_ref().ok()
        {
            return Err(remark!(
                remark_code::REGION_CHANGED,
                "this list was started with the region {first}, which has changed. Write the number with + and its country code",
                "이 발송을 시작한 뒤 국가 설정({first})이 바뀌었습니다. +와 국가 번호를 붙여 적어 주세요"
            ));
        }
        number
    }
}

/// The character that a reason names as `U+1F600`.
pub(crate) fn character_in(reason: &str) -> Option<char> {
    char::from_u32(u32::from_str_radix(&captures!(r"U\+([0-9A-F]+)", reason)?[1], 16).ok()?)
}

pub(crate) fn unfit_character(character: char) -> Remark {
    let shown = if character.is_control() {
        ' '
    } else {
        character
    };
    let code = u32::from(character);

    remark!(
        "INVALID_CHARACTER",
        "the text has {shown} (U+{code:04X}), which a Korean text message cannot carry. Remove it",
        "문자로 보낼 수 없는 글자 ‘{shown}’(U+{code:04X})이(가) 있습니다. 지워 주세요"
    )
}

/// The named template from the settings, or a template made of the given text and subject.
pub(crate) fn template(
    name: Option<&String>,
    text: Option<&String>,
    subject: Option<&String>,
    settings: &Settings,
) -> Result<Template, Remark> {
    match (name, text) {
        (Some(name), None) if subject.is_none() => {
            let found = settings
                .templates
                .iter()
                .find(|template| template.name == normalize::for_unicode(name));
            found.cloned().ok_or_else(|| {
                remark!(
                    "NO_TEMPLATE",
                    "the agent's settings have no template {name:?}",
                    "설정에 {name:?} 템플릿이 없습니다"
                )
            })
        }
        (None, Some(text)) => {
            if subject
                .into_iter()
                .chain([text])
                .any(|text| variables::names(text).is_err())
            {
                return Err(remark!(
                    "INVALID_TEXT",
                    "a placeholder is empty or not closed. Write it as #{{name}}",
                    "비어 있거나 닫히지 않은 변수가 있습니다. #{{이름}}처럼 적어 주세요"
                ));
            }

            // Browsers send line breaks as CR LF.
            let text = Some(text.replace("\r\n", "\n"));
            let content = Neutral {
                text,
                subject: subject.cloned(),
                ..Neutral::default()
            };
            Ok(Template {
                name: String::new(),
                class: Class::Transactional,
                content,
            })
        }
        _ => Err(remark!(
            "INVALID_TEXT",
            "either choose a template, or write a text with an optional subject",
            "템플릿 선택과 직접 입력(내용, 제목) 중 하나만 사용해 주세요"
        )),
    }
}

/// The named destination, or else the one to which the routes send this kind.
pub(crate) fn destination(
    named: Option<&str>,
    kind: &str,
    settings: &Settings,
) -> Result<DestinationName, Remark> {
    match named.or_else(|| route::destination(&settings.routes, kind)) {
        Some(name) if settings.neutral_destination(name).is_some() => {
            Ok(DestinationName::new(name))
        }
        Some(name) => Err(remark!(
            "NO_DESTINATION",
            "{name:?} is not a destination that sends text messages. Choose another destination",
            "{name:?} 발송 업체로는 문자를 보낼 수 없습니다. 다른 발송 업체를 선택해 주세요"
        )),
        None => Err(remark!(
            "NO_ROUTE",
            "no [[route]] matches the kind {kind}. Choose a destination",
            "발송 업체를 선택해 주세요"
        )),
    }
}

/// The batch's key columns. A later upload may omit them, but not name others.
fn key_columns(
    mailing: &Mailing<'_>,
    options: &ListOptions,
    batch: &Definition,
) -> Result<Vec<u32>, ListError> {
    let find = |names: &[String]| {
        names
            .iter()
            .map(|name| mailing.column(name))
            .collect::<Result<Vec<_>, _>>()
    };

    let names = batch.key_columns();
    let given = BTreeSet::from_iter(find(&options.key_columns)?);
    let is_unchanged =
        given.is_empty() || find(&names).is_ok_and(|own| BTreeSet::from_iter(own) == given);
    if is_unchanged {
        return Ok(find(&names)?);
    }

    match names.join(", ").as_str() {
        "" => Err(ListError::Conflict(remark!(
            "OTHER_KEY_COLUMN",
            "this list was started without a key column. With one, customers could get a second message",
            "구분 열 없이 시작한 발송입니다. 같은 고객에게 다시 발송될 수 있어 구분 열을 추가할 수 없습니다"
        ))),
        name => Err(ListError::Conflict(remark!(
            "OTHER_KEY_COLUMN",
            "this list has the key column {name:?}. With another one, customers could get a second message",
            "이 발송의 구분 열은 {name:?}입니다. 같은 고객에게 다시 발송될 수 있어 바꿀 수 없습니다"
        ))),
    }
}

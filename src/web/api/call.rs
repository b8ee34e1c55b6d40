//! A request as its handler sees it, and the parsing that handlers share.

use std::str::FromStr;

use onceward_wire::{Answer, Head};
use serde::de::DeserializeOwned;

use crate::ingest;
use crate::model::unused::UnusedInput;
use crate::operations::{Kind, NoteUnused, Operator, Refusal, Request};
use crate::web::Language;
use crate::web::ask::json;

pub(super) struct Call<'a> {
    pub operator: &'a Operator,
    pub head: &'a Head,
    /// The method, which is GET for a HEAD request.
    pub method: &'a str,
    /// The decoded values of the path's parameters.
    pub arguments: Vec<&'a str>,
    pub body: &'a [u8],
    pub who: &'a str,
}

impl Call<'_> {
    /// The path's first parameter: the message, destination or limit that the request is about.
    pub(super) fn subject(&self) -> String {
        self.arguments[0].to_owned()
    }

    pub(super) fn text(&self, name: &str) -> Option<String> {
        self.head.parameter(name).map(Into::into)
    }

    /// A boolean query parameter. Its name alone means true.
    pub(super) fn flag(&self, name: &str) -> Result<bool, Refusal> {
        let value = self.head.parameter(name);
        match value.map(|value| value.to_ascii_lowercase()).as_deref() {
            Some("" | "true" | "t" | "1" | "yes" | "y" | "on") => Ok(true),
            Some("false" | "f" | "0" | "no" | "n" | "off") | None => Ok(false),
            Some(_) => Err(bad_parameter(name, "must be true or false")),
        }
    }

    pub(super) fn language(&self) -> Result<Language, Refusal> {
        match self.head.parameter("lang").as_deref() {
            None | Some("en") => Ok(Language::En),
            Some("ko") => Ok(Language::Ko),
            Some(_) => Err(bad_parameter("lang", "must be en or ko")),
        }
    }

    /// The JSON body. An empty one is an object without fields.
    pub(super) fn fields<T: DeserializeOwned>(&self) -> Result<T, Refusal> {
        match self.body.trim_ascii() {
            // PHP encodes an empty object as `[]`.
            b"" | b"[]" => Ok(ingest::json::parse(b"{}")?),
            // serde would assign the items to the fields by position.
            [b'[', ..] => Err(Refusal::new(
                Kind::BadData,
                "the body must be a JSON object",
            )),
            body => Ok(ingest::json::parse(body)?),
        }
    }

    pub(super) fn ask<R: Request>(&self, request: &R) -> Result<R::Answer, Refusal> {
        request.answer(self.operator, self.who)
    }

    pub(super) fn note_unused(&self, inputs: Vec<UnusedInput>) {
        let _ = self.ask(&NoteUnused(inputs));
    }

    pub(super) fn reply<R: Request>(&self, request: &R) -> Result<Answer, Refusal> {
        Ok(json(200, &self.ask(request)?))
    }
}

pub(super) fn number<T: FromStr>(name: &str, value: &str) -> Result<T, Refusal> {
    value
        .parse()
        .map_err(|_| bad_parameter(name, "is not a number"))
}

pub(super) fn unknown_parameter(name: &str) -> Refusal {
    bad_parameter(name, "is not a known parameter")
}

pub(super) fn bad_parameter(name: &str, problem: &str) -> Refusal {
    Refusal::in_field(Kind::Usage, name, problem)
}

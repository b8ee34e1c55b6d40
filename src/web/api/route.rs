//! A route: its path, its handler, and what the OpenAPI document says about it.

use std::borrow::Cow;
use std::collections::BTreeMap;

use onceward_wire::Answer;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

use super::Call;
use crate::operations::Refusal;

pub(super) const JSON: &str = "application/json";

pub(super) type Handler = fn(&Call<'_>) -> Result<Answer, Refusal>;
/// Generates a schema, which happens only when the document is requested.
pub(super) type LazySchema = fn(&mut SchemaGenerator) -> Schema;

pub(super) struct Route {
    pub method: &'static str,
    /// The path, with parameters in braces: `/v1/messages/{id}`.
    pub path: &'static str,
    pub handler: Handler,
    /// The name of the function in generated clients.
    pub operation_id: &'static str,
    pub summary: &'static str,
    pub tag: &'static str,
    pub parameters: Vec<Parameter>,
    pub bodies: Vec<Content>,
    pub responses: BTreeMap<u16, Vec<Content>>,
    /// Whether the document says that the route needs the token. Access is decided in `guard.rs`,
    /// and a test compares the two.
    pub needs_token: bool,
}

/// A parameter of the path if the path names it, and otherwise of the query.
pub(super) struct Parameter {
    pub name: &'static str,
    pub description: &'static str,
    pub schema: LazySchema,
}

#[derive(Clone, Copy)]
pub(super) struct Content {
    pub media_type: &'static str,
    pub description: &'static str,
    pub schema: LazySchema,
}

impl Content {
    pub(super) fn of<T: JsonSchema>(media_type: &'static str, description: &'static str) -> Self {
        Self {
            media_type,
            description,
            schema: SchemaGenerator::subschema_for::<T>,
        }
    }
}

impl Route {
    /// A route with the responses that all routes share. `endpoint` is the method and the path:
    /// `"GET /v1/status"`.
    pub(super) fn new(
        endpoint: &'static str,
        operation_id: &'static str,
        handler: Handler,
    ) -> Self {
        let (method, path) = endpoint.split_once(' ').expect("a method and a path");

        Self {
            method,
            path,
            handler,
            operation_id,
            summary: "",
            tag: "",
            parameters: Vec::new(),
            bodies: Vec::new(),
            responses: BTreeMap::new(),
            needs_token: true,
        }
        .refuses(400, "A parameter or the HTTP request is invalid.")
        .returns_text(400, "")
        .returns_text(421, "The Host or Origin header is not local.")
        .returns_text(431, "The request headers are too large.")
        .refuses(500, "The agent failed.")
        .returns_text(500, "")
        .refuses(503, "The agent is temporarily unavailable.")
    }

    pub(super) fn summary(self, summary: &'static str) -> Self {
        Self { summary, ..self }
    }

    pub(super) fn without_token(self) -> Self {
        Self {
            needs_token: false,
            ..self
        }
    }

    pub(super) fn parameter<T: JsonSchema>(
        self,
        name: &'static str,
        description: &'static str,
    ) -> Self {
        self.parameter_with(name, description, SchemaGenerator::subschema_for::<T>)
    }

    pub(super) fn parameter_with(
        mut self,
        name: &'static str,
        description: &'static str,
        schema: LazySchema,
    ) -> Self {
        self.parameters.push(Parameter {
            name,
            description,
            schema,
        });
        self
    }

    /// A JSON body. It is optional if `T` has no required field.
    pub(super) fn body<T: JsonSchema>(self) -> Self {
        self.body_as(Content::of::<T>(JSON, ""))
            .returns_text(413, "The body is too large.")
            .refuses(422, "The body is invalid.")
    }

    pub(super) fn body_as(mut self, content: Content) -> Self {
        self.bodies.push(content);
        self
    }

    pub(super) fn returns<T: JsonSchema>(self, status: u16, description: &'static str) -> Self {
        self.response(status, Content::of::<T>(JSON, description))
    }

    pub(super) fn returns_text(self, status: u16, description: &'static str) -> Self {
        self.response(status, Content::of::<String>("text/plain", description))
    }

    /// Adds a CSV response, and the parameter that [`Call::language`] reads.
    pub(super) fn returns_csv(self, description: &'static str) -> Self {
        self.parameter_with(
            "lang",
            "The language of the file.",
            |_| json_schema!({"type": "string", "enum": ["en", "ko"]}),
        )
        .response(200, Content::of::<String>("text/csv", description))
    }

    pub(super) fn refuses(self, status: u16, description: &'static str) -> Self {
        self.returns::<Refusal>(status, description)
    }

    fn response(mut self, status: u16, content: Content) -> Self {
        self.responses.entry(status).or_default().push(content);
        self
    }

    /// The values of the path's parameters, if the segments match the path.
    pub(super) fn arguments<'a>(&self, segments: &'a [Cow<'_, str>]) -> Option<Vec<&'a str>> {
        let mut patterns = self.path.split('/');
        let mut arguments = Vec::new();

        for segment in segments {
            let pattern = patterns.next()?;
            if pattern.starts_with('{') {
                arguments.push(segment.as_ref());
            } else if pattern != segment {
                return None;
            }
        }
        patterns.next().is_none().then_some(arguments)
    }
}

//! The OpenAPI 3.1 document, generated from the routes and from the types that they parse and
//! serialize.

use onceward_wire::Answer;
use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{Schema, SchemaGenerator};
use serde_json::{Map, Value, json};

use super::route::{Content, JSON, LazySchema, Parameter};
use super::{ROUTES, Route};
use crate::base::standard_webhooks;
use crate::store::inbox::events::ResultEvent;

const DESCRIPTION: &str = "The local API of an Onceward agent. Requests on the Unix socket need no token. Fields that end in `_ms` are \
    Unix time in milliseconds. Sentences are for display and may be reworded, and later releases may add fields to responses.";

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::new("GET /v1/openapi.json", "getOpenApi", |_| {
            Ok(Answer::json(200, format!("{:#}\n", document())))
        })
        .summary("Get this document")
        .returns::<Map<String, Value>>(200, "The OpenAPI document."),
    ]
}

fn document() -> Value {
    let mut writer = Writer::new();
    let mut paths = json!({});
    for route in ROUTES.iter() {
        paths[route.path][route.method.to_lowercase()] = writer.operation(route);
    }

    json!({
        "openapi": "3.1.0",
        "info": {"title": "Onceward", "version": env!("CARGO_PKG_VERSION"), "description": DESCRIPTION},
        "security": [{"token": []}],
        "paths": paths,
        "webhooks": {"resultEvent": {"post": writer.event_webhook()}},
        "components": {
            "securitySchemes": {"token": {"type": "http", "scheme": "bearer", "description": "`[listen] token`"}},
            "schemas": writer.outputs.take_definitions(true),
        },
    })
}

/// Writes the parts of the document. A field with a default is optional in a request and present in
/// a response, so each direction has its own generator.
struct Writer {
    inputs: SchemaGenerator,
    outputs: SchemaGenerator,
}

impl Writer {
    fn new() -> Self {
        let settings = SchemaSettings::draft2020_12().with_transform(RecursiveTransform(simplify));

        let mut inputs = settings.clone().for_deserialize();
        inputs.inline_subschemas = true;

        let mut outputs = settings.for_serialize();
        outputs.definitions_path = "/components/schemas".into();

        Self {
            inputs: inputs.into_generator(),
            outputs: outputs.into_generator(),
        }
    }

    fn operation(&mut self, route: &Route) -> Value {
        let parameters: Vec<Value> = route
            .parameters
            .iter()
            .map(|parameter| self.parameter(route, parameter))
            .collect();
        let mut operation = json!({
            "operationId": route.operation_id,
            "summary": route.summary,
            "tags": [route.tag],
            "parameters": parameters,
            "responses": self.responses(route),
        });

        if !route.bodies.is_empty() {
            operation["requestBody"] = self.request_body(&route.bodies);
        }
        if !route.needs_token {
            operation["security"] = json!([]);
        }
        operation
    }

    fn request_body(&mut self, alternatives: &[Content]) -> Value {
        let mut body = describe(alternatives, &mut self.inputs);
        let mut is_required = true;
        for Content { media_type, .. } in alternatives {
            let schema = &mut body["content"][media_type]["schema"];
            let needs_fields = schema.get("required").or(schema.get("oneOf")).is_some();
            is_required &= needs_fields;
            if !needs_fields && *media_type == JSON && schema.get("properties").is_some() {
                let empty = json!({"type": "array", "items": {}, "maxItems": 0, "description": "PHP's empty object."});
                *schema = json!({"anyOf": [schema, empty]});
            }
        }

        body["required"] = is_required.into();
        body
    }

    fn parameter(&mut self, route: &Route, parameter: &Parameter) -> Value {
        let Parameter {
            name,
            description,
            schema,
        } = parameter;
        let is_in_path = route.path.contains(&format!("{{{name}}}"));
        let mut parameter = json!({
            "name": name,
            "in": if is_in_path { "path" } else { "query" },
            "required": is_in_path,
            "description": description,
            "schema": generate(*schema, &mut self.inputs),
        });

        // The name alone means true.
        if parameter["schema"]["type"] == "boolean" {
            parameter["allowEmptyValue"] = true.into();
        }
        parameter
    }

    fn responses(&mut self, route: &Route) -> Value {
        let mut responses = json!({});
        for (status, alternatives) in &route.responses {
            responses[status.to_string()] = describe(alternatives, &mut self.outputs);
        }

        responses["503"]["headers"]["Retry-After"] =
            json!({"description": "Seconds to wait.", "schema": {"type": "integer"}});
        if route.needs_token {
            let text = Content::of::<String>("text/plain", "The token is missing or wrong.");
            responses["401"] = describe(&[text], &mut self.outputs);
        }
        responses
    }

    fn event_webhook(&mut self) -> Value {
        let header = |name| json!({"name": name, "in": "header", "required": true, "schema": {"type": "string"}});
        let event = Content::of::<ResultEvent>(JSON, "Signed as Standard Webhooks.");
        json!({
            "operationId": "receiveEvent",
            "summary": "A result event, posted to `[events] webhook`",
            "security": [],
            "parameters": standard_webhooks::HEADERS.map(header),
            "requestBody": describe(&[event], &mut self.outputs),
            "responses": {"2XX": {"description": "Acknowledges the event. After any other response, it is posted again."}},
        })
    }
}

/// Describes a request body or a response.
fn describe(alternatives: &[Content], generator: &mut SchemaGenerator) -> Value {
    let mut content = json!({});
    for alternative in alternatives {
        let schema = generate(alternative.schema, generator);
        let place = &mut content[alternative.media_type]["schema"];
        *place = if place.is_null() {
            schema.into()
        } else {
            json!({"anyOf": [place, schema]})
        };
    }

    let descriptions: Vec<&str> = alternatives
        .iter()
        .map(|alternative| alternative.description)
        .collect();
    json!({"description": descriptions.join(" ").trim(), "content": content})
}

fn generate(schema: LazySchema, generator: &mut SchemaGenerator) -> Schema {
    let mut schema = schema(generator);
    schema.ensure_object(); // some generators of clients refuse the schema `true`
    for transform in generator.transforms_mut() {
        transform.transform(&mut schema);
    }
    schema
}

/// Rewrites what OpenAPI tools handle badly: a choice of constants becomes an `enum`, a tuple
/// becomes an array of fixed length, and rustdoc links become plain code.
fn simplify(schema: &mut Schema) {
    let choices = schema
        .get("oneOf")
        .and_then(Value::as_array)
        .cloned()
        .unwrap_or_default();
    if !choices.is_empty() && choices.iter().all(|choice| choice["const"].is_string()) {
        let column = |name: &str| {
            choices
                .iter()
                .map(|choice| choice[name].as_str().unwrap_or_default())
                .collect()
        };
        schema.remove("oneOf");
        schema.insert("type".into(), "string".into());
        schema.insert("enum".into(), column("const"));
        schema.insert("x-enum-descriptions".into(), column("description"));
    }

    if let Some(items) = schema.remove("prefixItems") {
        schema.insert("items".into(), json!({"anyOf": items}));
    }
    if let Some(Value::String(description)) = schema.get_mut("description") {
        *description = description.replace("[`", "`").replace("`]", "`");
    }
}

//! The flags that give `enqueue` the content of one message.

use std::collections::BTreeMap;

use serde_json::json;
use serde_json::value::RawValue;

use crate::operations::{Kind, Refusal};

#[derive(clap::Args)]
pub(super) struct PayloadArgs {
    /// Text of the message, sent as SMS or LMS depending on its length
    #[arg(long, group = "content", requires = "key")]
    text: Option<String>,
    /// Subject for --text, which makes the message an LMS
    #[arg(long, value_name = "TEXT", requires = "text", conflicts_with_all = ["template", "payload"])]
    subject: Option<String>,
    /// Name of a template in the settings
    #[arg(long, value_name = "NAME", group = "content", requires = "key")]
    template: Option<String>,
    /// Value for the placeholder #{NAME} in --template or --text; repeat for each variable
    #[arg(
        long = "var",
        value_name = "NAME=VALUE",
        requires = "key",
        conflicts_with = "payload"
    )]
    variables: Vec<String>,
    /// Message content as JSON: a neutral payload, or the destination's own format
    #[arg(long, value_name = "JSON", group = "content", requires = "key")]
    payload: Option<String>,
}

impl PayloadArgs {
    pub(super) fn needs_rendering(&self) -> bool {
        self.template.is_some() || !self.variables.is_empty()
    }

    pub(super) fn to_json(&self) -> Result<Box<RawValue>, Refusal> {
        match &self.payload {
            Some(json) => parse(json.clone()),
            None => parse(self.neutral()?),
        }
    }

    fn neutral(&self) -> Result<String, Refusal> {
        let mut payload = json!({});
        for (key, value) in [
            ("text", &self.text),
            ("subject", &self.subject),
            ("template", &self.template),
        ] {
            if let Some(value) = value {
                payload[key] = json!(value);
            }
        }

        if !self.variables.is_empty() {
            payload["variables"] = json!(variables(&self.variables)?);
        }
        Ok(payload.to_string())
    }
}

/// Reads the value of `--payload`.
pub(super) fn parse(json: String) -> Result<Box<RawValue>, Refusal> {
    RawValue::from_string(json).map_err(|error| {
        let text = format!(
            r#"is not JSON ({error}). A text is written as {{"text":"Your order is ready."}}"#
        );
        Refusal::in_field(Kind::BadData, "payload", text)
    })
}

/// Reads the values of `--var`.
pub(super) fn variables(pairs: &[String]) -> Result<BTreeMap<String, String>, Refusal> {
    let mut variables = BTreeMap::new();
    for pair in pairs {
        let (name, value) = pair.split_once('=').ok_or_else(|| {
            Refusal::new(Kind::Usage, "--var takes NAME=VALUE, such as --var no=1842")
        })?;
        let earlier = variables.insert(name.to_owned(), value.to_owned());
        if earlier.is_some() {
            return Err(Refusal::new(
                Kind::Usage,
                format!("--var {name} is given twice"),
            ));
        }
    }
    Ok(variables)
}

//! `url` as a template. Only its path and query can depend on a message.

use super::template::url::origin;
use super::template::{Recognised, Scope, Target, Template};
use crate::settings::values;

/// Why there is no `method`.
pub(super) const NO_METHOD: &str = "does not exist: every request is a POST. Proxies such as nginx repeat a GET, PUT or DELETE \
    without telling the client, so a message could arrive twice. Many APIs also take POST; ask the vendor";

/// Compiles a URL if it is a template. The caller still has to validate its origin, or else the
/// whole text.
pub(super) fn template(url: &str, scope: Scope<'_>) -> Result<Option<Template>, String> {
    if origin(url).contains(['{', '}']) {
        return Err(
            "has braces before its path. The scheme, the host, the port and the first / must be literal".into(),
        );
    }

    match Template::recognise(url, Target::Url, scope)? {
        Recognised::Template(template) => Ok(Some(*template)),
        Recognised::Literal(why) if values::url(url).is_err() => Err(why),
        Recognised::Literal(_) | Recognised::Plain => Ok(None),
    }
}

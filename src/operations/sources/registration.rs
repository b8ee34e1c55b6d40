//! What `source add` does with and without `--follow`: it checks the name and the path, and appends
//! warnings to its response.

use std::path::Path;

use crate::config::SourceSettings;
use crate::operations::{Kind, Operator, Refusal};
use crate::store::db::{self, DbError};
use crate::store::inbox;
use crate::store::inbox::identity::forgotten;
use crate::store::inbox::sources::followed_path::followed_file;
use crate::store::inbox::sources::leads_to;
use crate::store::outbox::OWN;
use crate::store::outbox::follow::files;

pub(super) fn with_warnings(
    mut text: String,
    path: &str,
    warnings: impl IntoIterator<Item = String>,
) -> String {
    for warning in warnings {
        text = format!("{text}\nWarning: {path} {warning}.");
    }
    text
}

/// The canonical path of an application's database. Refuses the agent's own files.
pub(super) fn real_path(
    path: &Path,
    state_dir: &Path,
    with_advice: fn(DbError) -> Refusal,
) -> Result<String, Refusal> {
    let shown = path.display();
    let real = path.canonicalize().map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => Refusal::in_field(
            Kind::NotFound,
            &shown.to_string(),
            "no such file. Start the application first, so that it creates its database",
        ),
        std::io::ErrorKind::PermissionDenied => with_advice(DbError::NotPermitted(path.to_owned())),
        _ => Refusal::new(Kind::Io, format!("{shown}: {error}")),
    })?;

    let is_in_state_dir = state_dir
        .canonicalize()
        .is_ok_and(|own| real.starts_with(own));
    if is_in_state_dir || files::is_mirror(&real) {
        return Err(Refusal::new(
            Kind::Usage,
            format!("{shown} is the agent's own database and does not need `source add`"),
        ));
    }

    real.into_os_string().into_string().map_err(|_| {
        Refusal::new(
            Kind::Usage,
            format!("{shown}: the path must be valid UTF-8"),
        )
    })
}

/// Fails if the name has another file, or the file another name. A hard link or a bind mount is the
/// same file.
pub(super) fn check_not_registered(
    operator: &Operator,
    name: &str,
    path: &str,
) -> Result<(), Refusal> {
    let reader = operator.read()?;
    let id = db::place(Path::new(path));

    for other in inbox::sources(&reader)? {
        let file = followed_file(&reader, &other.name)?.unwrap_or(other.path);
        let is_same_file = leads_to(&file, path)
            || other.name != name && id.is_some() && db::place(Path::new(&file)) == id;
        if is_same_file && other.name != name && forgotten::contains(&reader, name)? {
            let text = format!(
                "{file} was added under the wrong name. Run `onceward source remove {}`, and repeat this command",
                other.name
            );
            return Err(Refusal::new(Kind::Conflict, text));
        }
        if (other.name == name) != is_same_file {
            let text = format!(
                "the source {0} is already registered as {file}. To change its path, run `onceward source remove {0}` first, and add it again under the same name",
                other.name
            );
            return Err(Refusal::new(Kind::Conflict, text));
        }
    }
    Ok(())
}

pub(super) fn check_name(name: &str) -> Result<(), Refusal> {
    if !SourceSettings::can_be_called(name) {
        let text = format!(
            "invalid source name {name:?}: use up to 40 letters, digits, - and _. The name {OWN:?} is reserved"
        );
        return Err(Refusal::new(Kind::Usage, text));
    }
    Ok(())
}

//! The warnings of `source add` and `check` about side files that can lock an application out.
//!
//! The command looks at the files itself. Under the unit's `PrivateUsers=`, the agent sees every
//! other user and group as `nobody`, so it cannot tell their files apart.

use std::path::Path;

use super::print::outln;
use super::reach::Context;
use crate::operations::sources::application_files::ApplicationFiles;
use crate::operations::verdicts::{Grade, Verdicts};
use crate::store::db::lockout;

pub(super) fn warn_of_followed(path: &Path) {
    for warning in lockout::sharing_warnings(path) {
        outln!("Warning: {} {warning}.", path.display());
    }
}

pub(super) fn check(context: &Context, verdicts: &mut Verdicts) {
    // The other verdicts report an error of the agent.
    for file in context.ask(&ApplicationFiles {}).unwrap_or_default() {
        let path = Path::new(&file.path);
        let mut warnings = lockout::leftover_warnings(path);
        if file.is_followed {
            warnings.extend(lockout::sharing_warnings(path));
        }

        for warning in warnings {
            let what = format!("source {}", file.source);
            verdicts.add(Grade::Warning, &what, format!("{} {warning}", file.path));
        }
    }
}

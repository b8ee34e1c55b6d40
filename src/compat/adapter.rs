//! Adapters: each encodes a message for one kind of vendor, makes one request, and classifies the
//! response.

pub use crate::adapters::{Fetched, NoReports, Prepared, ReportSource, Unfit, Vendor, http, token};
#[doc(hidden)]
pub use crate::{base::text::euckr, net::client};

#[doc(hidden)]
pub mod fitness {
    pub use crate::adapters::Fit;
    pub use crate::policy::fitness::check;
}

/// Builds the adapter of a destination without connecting. Fails if the CA file or the proxy is
/// unusable.
pub fn build(
    settings: &crate::config::DestinationSettings,
) -> Result<std::sync::Arc<dyn Vendor>, String> {
    Ok(crate::adapters::build(settings)?)
}

/// The adapter for BizPpurio.
pub mod bizppurio {
    pub use crate::adapters::bizppurio::*;

    #[doc(hidden)]
    pub mod reports {
        /// Parses a webhook body with one report or a list. `None` if it is not JSON.
        pub fn read_body(body: &[u8]) -> Option<Vec<crate::model::reports::Report>> {
            let reports = crate::adapters::bizppurio::reports::read_all(body)?;
            Some(reports.into_iter().map(Into::into).collect())
        }
    }
}

//! Adapters: each encodes a message for one kind of vendor, makes one request, and classifies the response.

pub use crate::adapters::{
    Fetched, NoReports, Prepared, ReportSource, Unfit, Vendor, bizppurio, build, http, token,
};
#[doc(hidden)]
pub use crate::{base::text::euckr, net::client};

#[doc(hidden)]
pub mod fitness {
    pub use crate::adapters::Fit;
    pub use crate::policy::fitness::check;
}

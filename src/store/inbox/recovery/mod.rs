//! Detects a copied or restored inbox, and brings it back into service.

pub(crate) mod adopt;
pub(super) mod identity;
pub(super) mod lost_copies;
pub(crate) mod merge;
pub(crate) mod missing;
pub(crate) mod moving;
pub(crate) mod progress;
pub(crate) mod revisions;
pub(crate) mod unadopted;

//! The reader of the settings file, and the sections that do not depend on an adapter.
//! [`crate::config`] assembles them.

pub(crate) mod content;
pub(crate) mod events;
pub(crate) mod limits;
pub(crate) mod postgres_url;
pub(crate) mod proxy;
pub(crate) mod public_url;
pub(crate) mod reader;
pub(crate) mod secret;
pub(crate) mod sections;
pub(crate) mod values;

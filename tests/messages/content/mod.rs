//! Neutral payloads, templates and advertising, checked by the request bodies that reach the
//! vendor.

mod advertising;
mod brand;
mod payloads;
mod shop;
mod templates;

//! The path of a message. A [`relay`] moves it from an outbox to the inbox, the [`dispatcher`]
//! claims it when its [`destination`] has capacity, and a [`worker`] makes the request.

pub mod destination;
pub mod dispatcher;
pub mod relay;
pub mod worker;

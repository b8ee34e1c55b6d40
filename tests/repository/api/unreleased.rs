// Written by pin.py --accept: public since the last release.
implements! { onceward::Embedded: Send + Sync + std::fmt::Debug }
implements! { onceward_client::Log: Send + Sync + std::fmt::Debug }
implements! { onceward_client::Outbox: Send + Sync + std::fmt::Debug }

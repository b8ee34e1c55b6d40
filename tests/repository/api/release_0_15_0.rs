// Written by pin.py from commit fdea1bdb. Never remove or change a line.
implements! { onceward::Embedded: Send + Sync + std::fmt::Debug }
implements! { onceward_client::Log: Send + Sync + std::fmt::Debug }
implements! { onceward_client::Outbox: Send + Sync + std::fmt::Debug }

// Written by pin.py: the bridge's library in every release. Never remove or change a line that was released.
use onceward_bridge::Result as _;
use onceward_bridge::body as _;
use onceward_bridge::body::BYTES_MAX as _;
use onceward_bridge::body::MESSAGES_MAX as _;
use onceward_bridge::body::Parsed as _;
use onceward_bridge::body::parse as _;
use onceward_bridge::body::parse_with_id as _;
use onceward_bridge::print_warnings as _;
use onceward_bridge::receiver as _;
use onceward_bridge::receiver::Identity as _;
use onceward_bridge::receiver::IdentityCache as _;
use onceward_bridge::receiver::Receiver as _;
pin! { fn f() { is::<usize>(&onceward_bridge::body::BYTES_MAX); } }
pin! { fn f() { is::<u16>(&onceward_bridge::body::MESSAGES_MAX); } }
pin! { fn f(a0: &[u8]) -> onceward_bridge::body::Parsed { onceward_bridge::body::parse(a0) } }
pin! { fn f(a0: &[u8], a1: Option<&str>) -> onceward_bridge::body::Parsed { onceward_bridge::body::parse_with_id(a0, a1) } }
pin! { fn f() { onceward_bridge::print_warnings() } }
pin! { fn f(it: &onceward_bridge::receiver::Identity) { is::<String>(&it.id); } }
pin! { fn f(it: &onceward_bridge::receiver::Identity) { is::<&'static str>(&it.changes_when); } }
implements! { onceward_bridge::receiver::Identity: Clone + Send + Sync }
pin! { fn f<'s>(a0: &'s mut onceward_bridge::receiver::IdentityCache, a1: &mut onceward_bridge::receiver::Receiver) -> onceward_bridge::Result<onceward_bridge::receiver::Identity> { onceward_bridge::receiver::IdentityCache::get(a0, a1) } }
pin! { fn f<'s>(a0: &'s mut onceward_bridge::receiver::IdentityCache) { onceward_bridge::receiver::IdentityCache::clear(a0) } }
implements! { onceward_bridge::receiver::IdentityCache: Default + Send + Sync }
pin! { fn f(it: &onceward_bridge::receiver::Receiver) { use onceward_bridge::receiver::Receiver as Enum; match it { Enum::Agent { 0: f0 } => { is::<std::path::PathBuf>(f0); } Enum::Postgres { 0: f0 } => { is::<Box<onceward::outbox::postgres::Server>>(f0); } } } }
pin! { fn f(a0: &onceward::config::Secret, a1: Option<std::path::PathBuf>) -> onceward_bridge::receiver::Receiver { onceward_bridge::receiver::Receiver::postgres(a0, a1) } }
pin! { fn f<'s>(a0: &'s mut onceward_bridge::receiver::Receiver) -> onceward_bridge::Result<onceward_bridge::receiver::Identity> { onceward_bridge::receiver::Receiver::identity(a0) } }
pin! { fn f<'s>(a0: &'s mut onceward_bridge::receiver::Receiver, a1: &[onceward_bridge::body::Parsed]) -> onceward_bridge::Result<Vec<Option<String>>> { onceward_bridge::receiver::Receiver::store(a0, a1) } }
implements! { onceward_bridge::receiver::Receiver: Send + Sync }

//! Every public path of release 0.1.0 still resolves. The test is that this file compiles: never remove a name from it.
#![allow(unused_imports)]

use onceward_client::{Class as _, Enqueued as _, Message as _, OnceError as _, Outbox as _, once as _};

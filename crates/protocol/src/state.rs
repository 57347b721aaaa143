//! What a replica keeps: its `durable` part, the `journal` of changes to that, a `snapshot` and their `validity`, and the
//! `retention` of old instances.

pub mod durable;
pub mod journal;
pub mod log_size;
pub mod retention;
pub mod snapshot;
pub mod validity;

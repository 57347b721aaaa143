//! From commands to values: the `index` finds conflicts, `execution` orders one `component` at a time, and `kv` is the
//! store.

pub mod component;
pub mod execution;
pub mod index;
pub mod keys;
pub mod kv;

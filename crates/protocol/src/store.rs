//! Conflicts, the order of execution, and the key-value store.

pub mod component; // The strongly connected component that an instance is executed in
pub mod execution; // The order in which a replica executes committed instances
pub mod index; // The conflict index: finds the instances that interfere with a command without reading the log
pub mod keys; // Keys: a numeric id for each key in use, and tables with an entry for each key
pub mod kv; // The replicated state: a key-value store

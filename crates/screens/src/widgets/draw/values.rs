//! The key and the values of the writes that the screen offers.

use epaxos_observe::view::View;
use epaxos_protocol::terms::command::Operation;

/// Returns a number above those that the key has, and those that are on their way to it.
pub(super) fn next(view: &View) -> u64 {
    let number = |value: &[u8]| str::from_utf8(value).ok()?.parse::<u64>().ok();
    let mut highest = None;
    for replica in &view.replicas {
        highest = highest.max(replica.store.get(KEY).and_then(|value| number(value)));
        let open = replica.open.iter().rev().take(OPEN_MAX).filter_map(|id| replica.instance(*id));
        for operation in open.filter_map(|instance| instance.payload.operations().next()) {
            if let Operation::Put(key, value) = operation
                && **key == *KEY
            {
                highest = highest.max(number(value));
            }
        }
    }
    highest.unwrap_or(0).saturating_add(1)
}

/// The key of the commands that need no typing.
pub(super) const KEY: &str = "x";

/// The most unexecuted instances of a replica that are searched for a value.
const OPEN_MAX: usize = 20;

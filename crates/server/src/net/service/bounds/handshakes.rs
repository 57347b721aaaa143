//! The TLS handshakes that a server has not completed.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio_util::sync::CancellationToken;

/// The handshakes in progress. Cheap to clone; clones share their state.
#[derive(Clone, Debug, Default)]
pub(crate) struct OpenHandshakes(Arc<Mutex<HandshakeList>>);

/// The handshakes in the order of their start, each with a token that ends it.
#[derive(Debug, Default)]
struct HandshakeList {
    started: u64,
    open: BTreeMap<u64, CancellationToken>,
}

/// A handshake in progress. Dropping it records the end.
#[derive(Debug)]
pub(crate) struct OpenHandshake {
    all: OpenHandshakes,
    number: u64,
    /// Cancelled when a newer handshake takes the place of this one.
    pub displaced: CancellationToken,
}

impl OpenHandshakes {
    fn list(&self) -> MutexGuard<'_, HandshakeList> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts a handshake. If `limit` handshakes are in progress, ends the oldest one.
    pub(crate) fn start(&self, limit: usize) -> OpenHandshake {
        let displaced = CancellationToken::new();
        let mut list = self.list();
        if list.open.len() >= limit
            && let Some((_, oldest)) = list.open.pop_first()
        {
            oldest.cancel();
        }
        list.started += 1;
        let number = list.started;
        list.open.insert(number, displaced.clone());
        drop(list);
        OpenHandshake { all: self.clone(), number, displaced }
    }
}

impl Drop for OpenHandshake {
    fn drop(&mut self) {
        self.all.list().open.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_handshake_displaces_the_oldest_one() {
        let all = OpenHandshakes::default();
        let [first, second] = [all.start(2), all.start(2)];
        drop(second);
        let third = all.start(2);
        assert!(!first.displaced.is_cancelled());
        let fourth = all.start(2);
        assert!(first.displaced.is_cancelled());
        assert!(!third.displaced.is_cancelled() && !fourth.displaced.is_cancelled());
        drop((first, third, fourth));
        assert!(all.list().open.is_empty());
    }
}

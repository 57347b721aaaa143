//! The pages of a long list, all as they were at the moment of one command.
//!
//! Like a [copy](super::store_copy), a pinned list begins when the replica executes a list, which is ordered against all
//! writes. From then on, it keeps the earlier content of each key that a command may write before its page is read.
//!
//! The list has an instance of its own. No page leaves before its answer, which waits for the disk. Pinning changes no
//! step and no message.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::{Arc, Weak};

use crate::replica::Replica;
use crate::terms::command::{
    Command, Key, Listing, PAGE_KEYS_MAX, Page, RequestId, StateMachine, Value,
};

/// Asks a replica to pin the keys of a listing.
#[derive(Clone, Debug)]
pub struct ListOrder {
    moment: Weak<RequestId>,
    /// The next page.
    listing: Listing,
}

impl ListOrder {
    /// Returns an order for the moment of a list with the request `moment`. Dropping that cancels the order.
    pub fn at(moment: &Arc<RequestId>, listing: Listing) -> Self {
        Self { moment: Arc::downgrade(moment), listing }
    }
}

#[derive(Debug)]
pub(super) struct PinnedList {
    order: ListOrder,
    has_begun: bool,
    /// The content at the moment of the list, for the unread keys that may have changed since.
    earlier: BTreeMap<Key, Option<Value>>,
    /// The memory that all entries of `earlier` have taken.
    bytes: usize,
}

impl PinnedList {
    /// Keeps the effects of commands out of the list. Returns whether the list is still wanted and affordable.
    fn preserve(&mut self, commands: &[Command], machine: &impl StateMachine) -> bool {
        let Some(moment) = self.order.moment.upgrade() else { return false };
        self.has_begun |= commands.iter().any(|command| command.request == *moment);
        if !self.has_begun {
            return true;
        }
        let Listing { prefix, after, .. } = &self.order.listing;
        for (key, is_write) in commands.iter().flat_map(|command| command.operation.accesses()) {
            let is_unread = key.starts_with(&**prefix) && Some(key) > after.as_ref();
            if is_write && is_unread && !self.earlier.contains_key(key) {
                let next = machine.contents_from(Bound::Included(key)).next();
                let value = next.filter(|(found, _)| found == key).map(|(_, value)| value);
                self.bytes += ENTRY_BYTES + key.len() + value.as_ref().map_or(0, Value::len);
                self.earlier.insert(key.clone(), value);
            }
        }
        self.bytes <= PRESERVED_BYTES_MAX
    }

    fn next_page(&mut self, machine: &impl StateMachine) -> Page {
        let listing = &mut self.order.listing;
        let present = machine.contents_from(listing.start());
        let unchanged = present
            .take_while(|(key, _)| key.starts_with(&*listing.prefix))
            .filter(|(key, _)| !self.earlier.contains_key(key));
        let changed = self.earlier.range::<Key, _>((listing.start(), Bound::Unbounded));
        let changed = changed.filter_map(|(key, value)| Some((key.clone(), value.clone()?)));
        // One more key shows whether a page follows.
        let candidates = unchanged.take(PAGE_KEYS_MAX + 1).chain(changed.take(PAGE_KEYS_MAX + 1));
        let page = listing.page(candidates.collect::<BTreeMap<_, _>>().iter());
        listing.after = page.continues_after().cloned();
        page
    }
}

impl<M: StateMachine> Replica<M> {
    /// Takes an order, unless too many are open. A restart or a snapshot drops it.
    pub(crate) fn pin_list(&mut self, order: ListOrder) {
        let lists = &mut self.orders.lists;
        lists.retain(|list| list.order.moment.strong_count() > 0);
        if lists.len() < LISTS_MAX {
            lists.push(PinnedList { order, has_begun: false, earlier: BTreeMap::new(), bytes: 0 });
        }
    }

    /// Returns the next page of a pinned list. `None` before its moment, after its last page, and if it was dropped.
    pub(crate) fn read_pinned_page(&mut self, moment: &RequestId) -> Option<Page> {
        let lists = &mut self.orders.lists;
        let is_wanted = |list: &PinnedList| {
            list.has_begun && list.order.moment.upgrade().is_some_and(|own| *own == *moment)
        };
        let index = lists.iter().position(is_wanted)?;
        let page = lists[index].next_page(&self.store.machine);
        if !page.has_more {
            lists.swap_remove(index);
        }
        Some(page)
    }

    /// Call this before the execution of the commands.
    pub(super) fn preserve_lists(&mut self, commands: &[Command]) {
        self.orders.lists.retain_mut(|list| list.preserve(commands, &self.store.machine));
    }
}

/// Each write is compared with every open list.
const LISTS_MAX: usize = 16;

/// A list is dropped if writes change more of its unread keys and values.
const PRESERVED_BYTES_MAX: usize = 64 << 20;

/// The memory of a preserved entry, besides its key and its value.
const ENTRY_BYTES: usize = 64;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::kv::Store;
    use crate::terms::command::Operation;

    fn pinned(moment: &Arc<RequestId>, listing: Listing) -> PinnedList {
        let order = ListOrder::at(moment, listing);
        PinnedList { order, has_begun: false, earlier: BTreeMap::new(), bytes: 0 }
    }

    fn command(request: &RequestId, operation: Operation) -> [Command; 1] {
        [Command { request: request.clone(), operation }]
    }

    #[test]
    fn all_pages_show_the_moment_of_the_list_whatever_is_written_between_them() {
        let moment = Arc::new(RequestId::named("list", 1));
        for seed in 0..300 {
            let mut random = fastrand::Rng::with_seed(seed);
            let mut store = Store::default();
            let after = random.bool().then(|| "b3".into());
            let listing = Listing { prefix: "b".into(), after, limit: random.usize(1..4) };
            let mut list = pinned(&moment, listing.clone());
            let mut write = |list: &mut PinnedList, store: &mut Store, count| {
                for number in 0..count {
                    let key = format!("{}{}", random.char('a'..='c'), random.u8(..10));
                    let operation = match random.u8(..3) {
                        0 => Operation::delete(&key),
                        _ => Operation::put(&key, &random.u32(..).to_string()),
                    };
                    let commands = command(&RequestId::named("writer", number), operation);
                    assert!(list.preserve(&commands, store));
                    store.apply(&commands[0].operation);
                }
            };
            write(&mut list, &mut store, 60);
            let expected = store.page(&Listing { limit: PAGE_KEYS_MAX, ..listing }).entries;
            list.preserve(&command(&moment, Listing::of("").into()), &store);
            let mut entries = Vec::new();
            loop {
                write(&mut list, &mut store, 10);
                let page = list.next_page(&store);
                entries.extend(page.entries);
                if !page.has_more {
                    break;
                }
            }
            assert_eq!(entries, expected, "seed {seed}");
        }
    }

    #[test]
    fn a_list_ends_without_its_reader_or_with_too_much_to_preserve() {
        let moment = Arc::new(RequestId::named("list", 1));
        let mut store = Store::default();
        let value = Value::from(vec![0; PRESERVED_BYTES_MAX / 2]);
        let mut list = pinned(&moment, Listing::of(""));
        for (key, fits) in [("a", true), ("a", true), ("b", false)] {
            store.insert(&key.into(), value.clone());
            assert_eq!(list.preserve(&command(&moment, Operation::delete(key)), &store), fits);
        }
        let mut list = pinned(&moment, Listing::of(""));
        drop(moment);
        assert!(!list.preserve(&[], &store));
    }
}

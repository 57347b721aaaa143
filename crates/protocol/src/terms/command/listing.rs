//! Lists: the keys with a prefix, one page at a time.

use std::ops::Bound;

use serde::{Deserialize, Serialize};

use crate::terms::command::{ANSWER_BYTES_MAX, Key, Value};

/// The most keys on one page. Every replica builds the page, and executes nothing else meanwhile.
pub const PAGE_KEYS_MAX: usize = 1000;

/// A request for one page of the keys with a prefix.
///
/// A list cannot name its keys, since a concurrent write may create one. It is a
/// [scan](crate::terms::command::Command::is_scan).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Listing {
    /// The beginning of the keys. It may be empty.
    pub prefix: Key,
    /// The page has only keys above this one, which is usually the last key of the previous page.
    pub after: Option<Key>,
    /// The most keys on the page. A number outside 1 to [`PAGE_KEYS_MAX`] counts as the nearest one inside.
    pub limit: usize,
}

impl Listing {
    /// Creates the request for the first page, of full length.
    pub fn of(prefix: &str) -> Self {
        Self { prefix: prefix.into(), after: None, limit: PAGE_KEYS_MAX }
    }

    /// Returns where the page begins in the order of all keys.
    pub(crate) fn start(&self) -> Bound<&Key> {
        let after = self.after.as_ref().filter(|after| **after >= self.prefix);
        after.map_or(Bound::Included(&self.prefix), Bound::Excluded)
    }

    /// Returns the page. `entries` are the contents of a store from `Listing::start` on, in key order.
    pub fn page<'a>(&self, entries: impl Iterator<Item = (&'a Key, &'a Value)>) -> Page {
        let (mut page, mut bytes) = (Page::default(), 0);
        for (key, value) in entries.take_while(|(key, _)| key.starts_with(&*self.prefix)) {
            bytes += key.len() + value.len();
            let is_full =
                page.entries.len() >= self.limit.min(PAGE_KEYS_MAX) || bytes > ANSWER_BYTES_MAX;
            if is_full && !page.entries.is_empty() {
                page.has_more = true;
                break;
            }
            page.entries.push((key.clone(), value.clone()));
        }
        page
    }
}

/// A part of the store, as it was at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Page {
    /// The keys and their values, in key order.
    pub entries: Vec<(Key, Value)>,
    /// Whether more keys had the prefix.
    pub has_more: bool,
}

impl Page {
    /// Returns the key [after](Listing::after) which the list continues, if it does.
    pub fn continues_after(&self) -> Option<&Key> {
        self.entries.last().filter(|_| self.has_more).map(|(key, _)| key)
    }

    /// Returns the bytes of all keys and values.
    pub(crate) fn size(&self) -> usize {
        self.entries.iter().map(|(key, value)| key.len() + value.len()).sum()
    }
}

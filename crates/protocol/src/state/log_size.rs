//! The size of a part of the log, which a replica compares with its memory limits.

use std::iter::Sum;
use std::ops::{Add, AddAssign, SubAssign};

use serde::{Deserialize, Serialize};

use crate::terms::instance::Instance;

/// A number of commands, and the bytes of their keys and values. Memory limits need both: a million
/// small commands take memory by their number, a thousand large ones by their values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LogSize {
    /// The number of commands. A no-op counts as one. See `Instance::weight`.
    pub commands: u64,
    /// The bytes of the keys and values. See [`Instance::bytes`].
    pub bytes: u64,
}

impl LogSize {
    /// The size of an empty part.
    pub const NONE: LogSize = LogSize { commands: 0, bytes: 0 };

    /// Returns the size of one instance.
    pub(crate) fn of(instance: &Instance) -> Self {
        Self { commands: instance.weight(), bytes: instance.bytes() }
    }
}

impl Add for LogSize {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { commands: self.commands + other.commands, bytes: self.bytes + other.bytes }
    }
}

impl AddAssign for LogSize {
    fn add_assign(&mut self, other: Self) {
        *self = *self + other;
    }
}

impl SubAssign for LogSize {
    /// Panics if `other` is larger than `self`: one of the counts is wrong then.
    fn sub_assign(&mut self, other: Self) {
        let subtract =
            |mine: u64, theirs| mine.checked_sub(theirs).expect("a size is never negative");
        self.commands = subtract(self.commands, other.commands);
        self.bytes = subtract(self.bytes, other.bytes);
    }
}

impl Sum for LogSize {
    fn sum<I: Iterator<Item = Self>>(sizes: I) -> Self {
        sizes.fold(Self::NONE, Add::add)
    }
}

//! Collects waiting requests into batches. A batch becomes one instance, unless it is [split](super::split).

use std::collections::VecDeque;

use smallvec::{SmallVec, smallvec};

use crate::node::clients::Request;
use crate::node::split::{Member, Splitter};
use crate::replica::Replica;
use crate::rules::node::NodeRules;
use crate::store::kv::Store;
use crate::terms::time::Time;

/// How requests that arrive together become instances.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Grouping {
    /// Each request may share an instance with any others.
    Independent,
    /// All are in the same instance, which may contain others.
    Together,
    /// All are in the same instance, which contains no others.
    Alone,
}

/// The size up to which a node combines requests into one instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchLimits {
    /// The number of commands.
    pub commands: usize,
    /// The size of their keys and values, in bytes.
    pub bytes: usize,
}

impl BatchLimits {
    /// The node combines no requests.
    pub const NONE: Self = Self { commands: 0, bytes: 0 };

    /// The largest batch that a server proposes or accepts.
    pub const SERVER: Self = Self { commands: 1024, bytes: 8 << 20 };
}

/// Whether a request is in the instance of the request before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Joins {
    Always,
    IfItFits,
    Never,
}

/// The requests that are not proposed yet, in order of arrival.
#[derive(Clone, Debug)]
pub(super) struct Batcher<C> {
    limits: BatchLimits,
    waiting: VecDeque<(Joins, Request<C>)>,
    /// Whether the last requests share their instance with no others.
    is_closed: bool,
    splitter: Splitter,
}

impl<C> Batcher<C> {
    pub(crate) fn new(limits: BatchLimits) -> Self {
        Self { limits, waiting: VecDeque::new(), is_closed: false, splitter: Splitter::default() }
    }

    pub(crate) fn len(&self) -> usize {
        self.waiting.len()
    }

    pub(crate) fn add(
        &mut self,
        requests: impl IntoIterator<Item = Request<C>>,
        grouping: Grouping,
        rules: &NodeRules,
    ) {
        let is_alone = grouping == Grouping::Alone;
        let is_one = grouping != Grouping::Independent && rules.keeps_batches;
        let mut joins = if is_alone || self.is_closed { Joins::Never } else { Joins::IfItFits };
        for request in requests {
            self.waiting.push_back((joins, request));
            joins = if is_one { Joins::Always } else { Joins::IfItFits };
            self.is_closed = is_alone;
        }
    }

    /// Puts the requests of the next batch in the order of their parts, and returns the size of each part.
    /// `replica` is `None` if it is down.
    pub(crate) fn arrange(
        &mut self,
        now: Time,
        replica: Option<&Replica<Store>>,
    ) -> SmallVec<[usize; 1]> {
        let count = self.next_batch();
        let members = self.waiting.range(..count).map(|(joins, request)| Member {
            operation: &request.operation,
            is_bound: *joins == Joins::Always,
        });
        let Some(parts) = replica.and_then(|it| self.splitter.split(now, it, members)) else {
            return smallvec![count];
        };
        // Part 0 is usually most of the batch, so it needs no second buffer.
        let mut later = Vec::new();
        for part in parts {
            let request = self.waiting.pop_front().expect("each request has a part");
            match part {
                0 => self.waiting.push_back(request),
                _ => later.push((part, request)),
            }
        }
        later.sort_by_key(|(part, _)| *part);
        let sizes = later.chunk_by(|one, next| one.0 == next.0).map(<[_]>::len);
        let sizes = [count - later.len()].into_iter().chain(sizes).filter(|it| *it > 0).collect();
        self.waiting.extend(later.into_iter().map(|(_, request)| request));
        self.waiting.rotate_right(count);
        sizes
    }

    /// Takes the first requests.
    pub(crate) fn take(&mut self, count: usize) -> impl ExactSizeIterator<Item = Request<C>> {
        self.waiting.drain(..count).map(|(_, request)| request)
    }

    /// Returns the number of requests in the next batch. The first request, with those that must stay
    /// with it, belongs to it even if it exceeds the limits.
    fn next_batch(&self) -> usize {
        let (mut count, mut bytes) = (0, 0);
        while let Some((joins, _)) = self.waiting.get(count) {
            let bound = self.waiting.range(count + 1..).take_while(|it| it.0 == Joins::Always);
            let end = count + 1 + bound.count();
            bytes += self.waiting.range(count..end).map(|it| it.1.operation.size()).sum::<usize>();
            let fits = end <= self.limits.commands && bytes <= self.limits.bytes;
            if count > 0 && (*joins == Joins::Never || !fits) {
                break;
            }
            count = end;
        }
        count
    }
}

#[cfg(test)]
mod tests {
    use super::Grouping::{Alone, Independent, Together};
    use super::*;
    use crate::terms::command::Operation;

    const LIMITS: BatchLimits = BatchLimits { commands: 4, bytes: 100 };

    /// Returns the instances for groups of requests. Each request is given by its size.
    fn instances(limits: BatchLimits, groups: &[(Grouping, &[usize])]) -> Vec<Vec<usize>> {
        let request = |size: &usize| {
            let operation = Operation::get(&"k".repeat(*size));
            Request { id: None, operation, client: *size }
        };
        let mut batcher = Batcher::new(limits);
        for (grouping, sizes) in groups {
            batcher.add(sizes.iter().map(request), *grouping, &NodeRules::STANDARD);
        }
        let next = || {
            let count = batcher.next_batch();
            (count > 0).then(|| batcher.take(count).map(|it| it.client).collect())
        };
        std::iter::from_fn(next).collect()
    }

    #[test]
    fn independent_requests_fill_one_instance_after_another() {
        let groups: [(_, &[_]); _] =
            [(Independent, &[1, 2, 3]), (Independent, &[]), (Independent, &[4, 5, 6, 7, 8, 9])];
        assert_eq!(instances(LIMITS, &groups), [vec![1, 2, 3, 4], vec![5, 6, 7, 8], vec![9]]);
    }

    #[test]
    fn a_batch_of_a_client_stays_together() {
        let groups: [(_, &[_]); _] =
            [(Together, &[1, 2]), (Together, &[3, 4, 5]), (Independent, &[6, 7]), (Together, &[8])];
        assert_eq!(instances(LIMITS, &groups), [vec![1, 2], vec![3, 4, 5, 6], vec![7, 8]]);
        let separate = [vec![1, 2], vec![3, 4, 5], vec![6], vec![7], vec![8]];
        assert_eq!(instances(BatchLimits::NONE, &groups), separate);
    }

    #[test]
    fn requests_can_have_an_instance_of_their_own() {
        let groups: [(_, &[_]); _] = [(Together, &[1]), (Alone, &[2, 3]), (Independent, &[4, 5])];
        assert_eq!(instances(LIMITS, &groups), [vec![1], vec![2, 3], vec![4, 5]]);
    }

    #[test]
    fn the_size_limits_an_instance_too() {
        let groups: [(_, &[_]); _] = [(Independent, &[60, 40, 1, 99]), (Together, &[1, 1])];
        assert_eq!(instances(LIMITS, &groups), [vec![60, 40], vec![1, 99], vec![1, 1]]);
    }

    #[test]
    fn an_oversized_request_becomes_its_own_instance() {
        let groups: [(_, &[_]); _] = [
            (Independent, &[101, 1]),
            (Together, &[1; 5]),
            (Independent, &[102]),
            (Together, &[2; 4]),
        ];
        let expected = [vec![101], vec![1], vec![1; 5], vec![102], vec![2; 4]];
        assert_eq!(instances(LIMITS, &groups), expected);
    }
}

//! The critical paths of the slowest requests. They outlast the steps and the instances from which they follow.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::metrics::series::{Request, RequestKey, Series};
use crate::view::wait::WaitPart;

#[derive(Clone, Debug, Default)]
pub(super) struct KeptPaths {
    paths: BTreeMap<RequestKey, Arc<[WaitPart]>>,
    /// How many paths may be searched at once. It bounds the mean cost of a step, and calm periods save it up for the
    /// many slow answers after a stall.
    credit: usize,
    /// The number of ended requests when no path was missing.
    complete_at: u64,
}

impl KeptPaths {
    pub(super) fn get(&self, request: &Request) -> Option<&Arc<[WaitPart]>> {
        self.paths.get(&request.key())
    }

    /// Returns the paths of the requests that are the slowest now, as far as the credit allows to `search` new ones.
    /// Call it after every [`KEEP_EVERY`] steps.
    pub(super) fn renewed(
        &self,
        series: &Series,
        search: impl Fn(&Request) -> Arc<[WaitPart]>,
    ) -> Self {
        let mut credit = (self.credit + CREDIT_EACH_TIME).min(CREDIT_MAX);
        if series.ended_count() == self.complete_at {
            return Self { credit, ..self.clone() };
        }
        let recent = series.slowest_tenth().into_iter().filter(|request| request.end.is_some());
        let mut paths = BTreeMap::new();
        for request in series.slowest_requests().chain(recent) {
            if let Some(known) = self.get(request) {
                paths.insert(request.key(), known.clone());
            } else if credit > 0 && !paths.contains_key(&request.key()) {
                credit -= 1;
                paths.insert(request.key(), search(request));
            }
        }
        let complete_at = if credit > 0 { series.ended_count() } else { self.complete_at };
        Self { paths, credit, complete_at }
    }
}

/// The distance of the steps at which paths are kept.
pub(super) const KEEP_EVERY: u64 = 512;

/// A tenth of the requests need a path, and a request takes at least five steps.
const CREDIT_EACH_TIME: usize = 10;
const CREDIT_MAX: usize = 100;

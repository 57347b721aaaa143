//! Combines the results of searches through different seeds, such as those of several machines.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::tools::simulate::kinds::ViolationKind;

/// The result of a search, as `sim --json` prints it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct SearchResult {
    #[serde(flatten)]
    counters: Map<String, Value>,
    /// The verdict over all seeds.
    pub verdict: SearchVerdict,
    /// The violation with the lowest seed.
    failure: Option<Value>,
    /// The kinds of violations, if the search has continued after the first one.
    #[serde(default)]
    violations: Vec<ViolationKind>,
    /// Ranges of seeds, each without its end.
    seeds: Vec<(u64, u64)>,
    options: Value,
}

/// The verdict of a search. If two differ, the later one in this list covers both.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum SearchVerdict {
    /// All runs are correct.
    Sound,
    /// The check of some histories reached its limit.
    Undecided,
    /// The search ended before its last seed.
    Interrupted,
    /// A run violates a property.
    Violation,
}

impl SearchResult {
    /// Returns the result of one search through the seeds of both. Fails if the searches have
    /// different options, or a seed in common.
    pub(crate) fn merge(mut self, other: Self) -> Result<Self, String> {
        if self.options != other.options {
            return Err(format!("the options {} differ from {}", other.options, self.options));
        }
        let mut ranges = [std::mem::take(&mut self.seeds), other.seeds].concat();
        ranges.sort_unstable();
        for (start, end) in ranges {
            match self.seeds.last_mut() {
                Some((_, last)) if *last > start => {
                    return Err(format!("seed {start} is in two results, and would count twice"));
                }
                Some((_, last)) if *last == start => *last = end,
                _ => self.seeds.push((start, end)),
            }
        }
        add(&mut self.counters, &other.counters).ok_or("the results have different counters")?;
        self.verdict = self.verdict.max(other.verdict);
        for kind in other.violations {
            kind.add_to(&mut self.violations);
        }
        let failures = self.failure.into_iter().chain(other.failure);
        self.failure = failures.min_by_key(|failure| failure["seed"].as_u64());
        Ok(self)
    }
}

fn add(counters: &mut Map<String, Value>, others: &Map<String, Value>) -> Option<()> {
    for (name, own) in &mut *counters {
        let other = others.get(name)?;
        if let Value::Object(own) = own {
            add(own, other.as_object()?)?;
        } else {
            let combine =
                if MAXIMA.contains(&name.as_str()) { u64::max } else { u64::saturating_add };
            *own = combine(own.as_u64()?, other.as_u64()?).into();
        }
    }
    (counters.len() == others.len()).then_some(())
}

/// The counters that are a maximum over the runs. All others are sums. Only stored results have the last name.
const MAXIMA: [&str; 3] = ["largest_component", "longest_settling_ms", "longest_settling,_ms"];

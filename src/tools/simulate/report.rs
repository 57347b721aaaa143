//! Formats the result of a search, as text and as JSON.

use std::fmt::Write;

use indicatif::HumanCount;
use serde_json::{Map, Value, json};

use crate::tools::simulate::kinds::ViolationKind;
use crate::tools::simulate::{Failure, SearchReport};
use epaxos_core::sim::counter::Counter;
use epaxos_core::sim::coverage::Coverage;
use epaxos_core::sim::rule_pairs::Forgetting;
use epaxos_observe::text::count::counted;
use epaxos_protocol::event::Rule;

impl SearchReport {
    /// Summarizes the result in one line.
    pub(crate) fn verdict(&self) -> String {
        if let Some(Failure { plan, finding, .. }) = &self.failure {
            return format!("violation of {} with seed {}", finding.property, plan.seed);
        }
        let (completed, requested) = (self.coverage[Counter::Schedules], self.requested);
        let plural = if requested == 1 { "" } else { "s" };
        let (all, done) = (HumanCount(requested), HumanCount(completed));
        let runs = if completed < requested {
            format!("interrupted after {done} of {all} run{plural}")
        } else {
            format!("{all} run{plural}")
        };
        match self.coverage[Counter::Undecided] {
            0 => format!("{runs}, no violation"),
            undecided => format!(
                "{runs}, no violation found, {} undecided: the search for a linear order of the \
                 requests reached its limit",
                HumanCount(undecided)
            ),
        }
    }

    /// Summarizes the result in one word, for programs.
    fn verdict_word(&self) -> &'static str {
        match (&self.failure, self.coverage[Counter::Undecided]) {
            (Some(_), _) => "violation",
            (None, _) if self.coverage[Counter::Schedules] < self.requested => "interrupted",
            (None, 0) => "sound",
            (None, _) => "undecided",
        }
    }

    /// Formats the coverage as text, one counter per line.
    pub(crate) fn summary(&self) -> String {
        let mut text = String::new();
        for (name, count) in rows(&self.coverage) {
            writeln!(text, "{name:<24}{count:>14}").expect("infallible");
        }
        let unused = self.coverage.server_mode_rules().filter(|(_, count)| *count == 0);
        let missing = self.coverage.missing().map(Rule::name);
        let missing: Vec<_> = missing.chain(unused.map(|(name, _)| name)).collect();
        if !missing.is_empty() {
            writeln!(text, "not covered: {}", missing.join(", ")).expect("infallible");
        }
        for seed in &self.coverage.withheld {
            writeln!(text, "abstention blocks a change with seed {seed}").expect("infallible");
        }
        text.push_str(&pair_table(&self.coverage));
        for ViolationKind { property, rule, runs, seed } in &self.kinds {
            let rule = rule.as_ref().map(|rule| format!(" after rule {rule}")).unwrap_or_default();
            let runs = counted(*runs, "run");
            writeln!(text, "violation of {property}{rule}: {runs}, first with seed {seed}")
                .expect("infallible");
        }
        text
    }

    /// Formats the result as one JSON object.
    pub(crate) fn to_json(&self) -> Value {
        let coverage = &self.coverage;
        let mut json: Map<_, _> = rows(coverage)
            .into_iter()
            .filter(|(name, _)| !name.starts_with("rule "))
            .map(|(name, count)| (name.replace([' ', '-'], "_").replace(',', ""), json!(count)))
            .collect();
        let rules: Map<_, _> = Rule::ALL
            .into_iter()
            .map(|rule| (rule.name().to_owned(), json!(coverage.rules[rule as usize])))
            .collect();
        json.insert("rules".to_owned(), rules.into());
        let pairs = Rule::ALL.map(|rule| {
            let count =
                |it: Forgetting| (it.name().to_owned(), json!(coverage.pairs.get(rule, it)));
            (rule.name().to_owned(), Map::from_iter(Forgetting::ALL.map(count)).into())
        });
        json.insert("pairs".to_owned(), Map::from_iter(pairs).into());
        json.insert("violations".to_owned(), json!(self.kinds));
        json.insert("requested".to_owned(), json!(self.requested));
        json.insert("verdict".to_owned(), json!(self.verdict_word()));
        let failure = self.failure.as_ref().map_or(Value::Null, Failure::to_json);
        json.insert("failure".to_owned(), failure);
        json.into()
    }
}

/// Formats the pairs of each rule that has applied, as a table.
fn pair_table(coverage: &Coverage) -> String {
    let line = |name: &str, cells: [String; Forgetting::ALL.len()]| {
        format!("{name:<12}{}\n", cells.map(|cell| format!("{cell:>11}")).concat())
    };
    let mut text =
        "runs in which a replica forgot after a rule, and then received a late message:\n"
            .to_owned();
    text.push_str(&line("", Forgetting::ALL.map(|it| it.name().to_owned())));
    for rule in Rule::ALL.into_iter().filter(|rule| coverage.rules[*rule as usize] > 0) {
        let counts = Forgetting::ALL.map(|it| coverage.pairs.get(rule, it).to_string());
        text.push_str(&line(&format!("after {}", rule.name()), counts));
    }
    text
}

/// Returns the counters with their names.
fn rows(coverage: &Coverage) -> Vec<(String, u64)> {
    let rules =
        Rule::ALL.map(|rule| (format!("rule {}", rule.name()), coverage.rules[rule as usize]));
    let derived = [
        ("withheld changes", coverage.withheld.len() as u64),
        ("longest settling, ms", coverage.longest_settling_us / 1000),
    ];
    let named = coverage
        .counts()
        .chain(derived)
        .chain(coverage.modes())
        .chain(coverage.server_mode_rules());
    let mut rows: Vec<_> = named.map(|(name, count)| (name.to_owned(), count)).collect();
    // The rules belong to the recoveries.
    let after_recoveries = Counter::Recovered as usize + 1;
    rows.splice(after_recoveries..after_recoveries, rules);
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_verdict_tells_violations_undecided_and_interrupted_runs_apart() {
        let report = |schedules, undecided| {
            let mut coverage = Coverage::default();
            coverage[Counter::Schedules] = schedules;
            coverage[Counter::Undecided] = undecided;
            SearchReport { requested: 10_000, coverage, failure: None, kinds: Vec::new() }
        };
        let sound = report(10_000, 0);
        assert_eq!(sound.verdict(), "10,000 runs, no violation");
        assert_eq!(sound.verdict_word(), "sound");
        let undecided = report(10_000, 2);
        assert!(undecided.verdict().starts_with("10,000 runs, no violation found, 2 undecided: "));
        assert_eq!(undecided.verdict_word(), "undecided");
        let interrupted = report(1_234, 0);
        let expected = "interrupted after 1,234 of 10,000 runs, no violation";
        assert_eq!(interrupted.verdict(), expected);
        assert_eq!(interrupted.verdict_word(), "interrupted");
    }
}

//! Random runs detect the mutations, with the seeds in `mutation_seeds.txt`.
//!
//! A change of the simulation gives each seed another run. This command then finds a new seed for each row that no
//! longer detects its mutation, which can take minutes for one:
//!
//! ```sh
//! .ci/optimized test --test library rewrite_mutation_seeds -- --ignored --nocapture
//! ```

use std::fmt;
use std::fs;

use epaxos_core::sim::plan::{DiskModel, Plan};
use epaxos_core::sim::simulation::check_random_run;
use epaxos_protocol::rules::Rules;
use epaxos_testkit::mutations;
use epaxos_testkit::size::sample;

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/library/mutation_seeds.txt");

/// The rarest mutation needs about 100,000 runs.
const SEEDS_MAX: u64 = 300_000;

/// A row of the file.
#[derive(Clone, Debug)]
struct Detection {
    rules: &'static Rules,
    kind: String,
    replicas: usize,
    seed: u64,
    property: String,
}

impl Detection {
    /// Returns `None` for a comment.
    fn parse(line: &str) -> Option<Self> {
        if line.starts_with('#') {
            return None;
        }
        let words: Vec<&str> = line.split_whitespace().collect();
        let [name, kind, replicas, seed, property] = words[..] else { panic!("no row: {line}") };
        let mut all = mutations::ALL.iter().chain(mutations::members::OF_CHANGES);
        Some(Self {
            rules: all.find(|rules| rules.name == name).expect(name),
            kind: kind.to_owned(),
            replicas: replicas.parse().unwrap(),
            seed: seed.parse().unwrap(),
            property: property.to_owned(),
        })
    }

    /// Returns the property that the run violates with these rules.
    fn violated(&self, rules: &'static Rules) -> Option<&'static str> {
        let replicas = Some(self.replicas);
        let mut plan = match self.kind.as_str() {
            "plain" => Plan::from_seed(self.seed, replicas),
            "disks" => Plan { disks: DiskModel::Late, ..Plan::from_seed(self.seed, replicas) },
            "members" | "members-no-asking" => Plan::with_changes(self.seed, replicas),
            other => panic!("unknown kind of run: {other}"),
        };
        plan.config.options.ask_after.take_if(|_| self.kind == "members-no-asking");
        plan.config.options.rules = rules;
        check_random_run(&plan).finding.map(|finding| finding.property)
    }

    /// Whether the mutation, and only it, violates the property.
    fn holds(&self) -> bool {
        self.violated(self.rules) == Some(&self.property)
            && self.violated(&Rules::STANDARD).is_none()
    }
}

impl fmt::Display for Detection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { rules, kind, replicas, seed, property } = self;
        write!(f, "{:<28}{kind:<20}{replicas} {seed:>6} {property}", rules.name)
    }
}

fn detections() -> Vec<Detection> {
    fs::read_to_string(FILE).unwrap().lines().filter_map(Detection::parse).collect()
}

/// Returns the names of those of the mutations that have a seed.
pub fn with_seeds(among: &[Rules]) -> impl Iterator<Item = &'static str> {
    let names = detections().into_iter().map(|detection| detection.rules.name);
    names.filter(|name| among.iter().any(|rules| rules.name == *name))
}

#[test]
fn scaled_random_runs_detect_mutations() {
    let mut wrong = Vec::new();
    for detection in sample(detections()) {
        assert_eq!(detection.violated(&Rules::STANDARD), None, "without the mutation: {detection}");
        let found = detection.violated(detection.rules);
        if found != Some(&detection.property) {
            wrong.push(format!("{detection}: found {found:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
#[ignore = "rewrites the seeds of the test above"]
fn rewrite_mutation_seeds() {
    let mut lines: Vec<String> =
        fs::read_to_string(FILE).unwrap().lines().map(String::from).collect();
    let mut undetected = Vec::new();
    for index in 0..lines.len() {
        let Some(old) = Detection::parse(&lines[index]).filter(|old| !old.holds()) else {
            continue;
        };
        let mut candidates = (0..SEEDS_MAX).map(|seed| Detection { seed, ..old.clone() });
        let Some(new) = candidates.find(Detection::holds) else {
            undetected.push(old.rules.name);
            continue;
        };
        println!("{new}");
        lines[index] = new.to_string();
        // An interrupted search keeps the seeds that it has found.
        fs::write(FILE, lines.join("\n") + "\n").unwrap();
    }
    assert!(undetected.is_empty(), "no seed violates the property of {undetected:?}");
}

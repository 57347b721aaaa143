//! Checks challenges, and the runs in which learners have solved them.

use std::path::Path;

use anyhow::{Context, anyhow};

use crate::cli::error::check_unambiguous;
use crate::cli::homework::search::Found;
use crate::cli::output::warn_about;
use epaxos_core::ClusterConfig;
use epaxos_core::challenge::attempt::Attempt;
use epaxos_core::challenge::{CHALLENGES, Challenge};
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::text::count::counted;
use epaxos_protocol::rules::removed::RemovedRule;

/// Returns the text of the built-in challenge with a name, unless a user's file has that name.
pub(super) fn built_in(word: &Path) -> Option<&'static str> {
    let source = CHALLENGES.iter().find(|source| word == source.name)?;
    (!word.is_file()).then_some(source.text)
}

/// Parses the challenge in a file.
pub(super) fn parse(word: &Path, text: &str) -> anyhow::Result<Challenge> {
    Challenge::parse(text).with_context(|| word.display().to_string())
}

/// Returns a line that names the rule that a cluster lacks.
pub(super) fn rule_off(config: &ClusterConfig) -> Option<String> {
    RemovedRule::of(config.options.rules).map(|removed| format!("RULE OFF: {removed}"))
}

/// Holds each run against the challenge that was named last. Before the first, any built-in one counts.
#[derive(Default)]
pub(super) struct Judge {
    /// The name, and the start unless the challenge has an error.
    named: Option<(String, Option<Attempt>)>,
    /// The challenges that were named since the last run.
    unused: Vec<String>,
    /// The number of runs among the arguments so far.
    runs: usize,
}

impl Judge {
    /// Checks a challenge. Returns a line about it.
    pub(crate) fn check_challenge(&mut self, word: &Path, text: &str) -> anyhow::Result<String> {
        let (name, start) = self.named.insert((word.display().to_string(), None));
        self.unused.push(name.clone());
        let challenge = parse(word, text)?;
        check_unambiguous(word, challenge.opening())?;
        let moves = counted(challenge.check().with_context(|| name.clone())?, "move");
        *start = Some(Attempt::new(challenge)?);
        Ok(format!("{name}: the solution wins in {moves}, and a cluster that just runs does not"))
    }

    /// Checks the runs from a file, or else from an argument. Returns a line about each.
    pub(crate) fn check_runs(
        &mut self,
        file: Option<&Path>,
        runs: Vec<Found>,
    ) -> anyhow::Result<String> {
        self.runs += 1;
        let name =
            file.map_or_else(|| format!("run {}", self.runs), |file| file.display().to_string());
        self.unused.pop();
        let skipped = self.unused.drain(..).map(|challenge| {
            format!("not checked for {challenge}; to mark several challenges, name a folder")
        });
        warn_about(Path::new(&name), &skipped.collect::<Vec<_>>());
        let mut lines = Vec::new();
        let mut failures = Vec::new();
        for Found { inside, run } in runs {
            let name = format!("{name}{}", inside.unwrap_or_default());
            match run.map_err(anyhow::Error::msg).and_then(|run| self.judge(&run)) {
                Ok(verdict) => lines.push(format!("{name}: {verdict}")),
                Err(error) => failures.push(format!("{name}: {error:#}")),
            }
        }
        // Beside the win of a named challenge, a learner hands in those of others.
        let has_failed = lines.is_empty() || self.named.is_none() && !failures.is_empty();
        if has_failed {
            lines.append(&mut failures);
        }
        lines.sort();
        lines.dedup();
        if has_failed { Err(anyhow!(lines.join("; "))) } else { Ok(lines.join("\n")) }
    }

    fn judge(&self, run_tree: &RunTree) -> anyhow::Result<String> {
        let mut failure =
            anyhow!("the run lacks the start of a built-in challenge; name yours first");
        for (name, start) in self.candidates(run_tree)? {
            match start.verify(run_tree) {
                Ok(moves) => return Ok(format!("solves {name} in {}", counted(moves, "move"))),
                Err(reason) => failure = anyhow!("{name} is not solved: {reason}"),
            }
        }
        Err(failure)
    }

    /// Returns the challenges that a run may solve, each with its name. The longest start comes last.
    fn candidates(&self, run_tree: &RunTree) -> anyhow::Result<Vec<(String, Attempt)>> {
        if let Some((name, start)) = &self.named {
            let start = start.clone().with_context(|| format!("{name} has an error"))?;
            return Ok(vec![(name.clone(), start)]);
        }
        let mut candidates = Vec::new();
        for source in CHALLENGES {
            let start = Attempt::new(source.parse())?;
            if start.is_start_of(run_tree, BranchId::MAIN) {
                candidates.push((source.name.to_owned(), start));
            }
        }
        candidates.sort_by_key(|(_, start)| start.view().log.len());
        Ok(candidates)
    }
}

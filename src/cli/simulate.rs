//! `epaxos-tui sim`: searches random simulated runs for violations.

use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::anyhow;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

use crate::cli::files::write_error;
use crate::cli::interrupt::Interrupt;
use crate::cli::output::{notify, print};
use crate::cli::{resources, terminal};
use crate::tools::simulate::merge::{SearchResult, SearchVerdict};
use crate::tools::simulate::{Failure, SimulationSearch};
use epaxos_core::sim::SLOW_BUILD;
use epaxos_core::sim::simulation::Finding;
use epaxos_files::output::{Claim, IfExists};
use epaxos_files::streams;
use epaxos_files::{FileKind, read_text};

/// So many runs take only seconds, even without optimization.
const QUICK_RUNS: u64 = 50;

/// Runs a search, shows its progress, and prints the result.
pub fn run(search: &SimulationSearch, json: bool) -> anyhow::Result<()> {
    resources::require(0, resources::processors())?;
    let interrupt = Interrupt::listen()?;
    let search = SimulationSearch { ended: interrupt.token(), ..search.clone() };
    let count = search.seeds.end.saturating_sub(search.seeds.start);
    if let Some(advice) = SLOW_BUILD.filter(|_| count > QUICK_RUNS) {
        writeln!(streams::stderr(), "epaxos-tui: {advice}").ok();
    }
    let bar = ProgressBar::new(count);
    if !terminal::shows_progress() {
        bar.set_draw_target(ProgressDrawTarget::hidden());
    }
    if let Ok(style) =
        ProgressStyle::with_template("{bar:30} {human_pos} of {human_len} runs, {eta} left")
    {
        bar.set_style(style);
    }
    let report = search.run(|runs| bar.inc(runs));
    bar.finish_and_clear();
    let (summary, verdict) = (report.summary(), report.verdict());
    let printed = if json {
        print(&format!("{}\n", search.to_json(&report)))
    } else if let Some(failure) = &report.failure {
        write!(streams::stderr(), "{summary}").ok();
        // The verdict is a comment, so the output is a valid script.
        print(&format!("{}# {verdict}\n", failure.script()))
    } else {
        print(&format!("{summary}{verdict}\n"))
    };
    let failed = report.failure.map(|Failure { finding, plan, .. }| {
        let (Finding { property, sentence, .. }, seed) = (finding, plan.seed);
        anyhow!("violation of {property}: {sentence} (seed {seed})")
    });
    match (interrupt.interrupted(), failed) {
        (None, None) => Ok(printed?),
        (None, Some(failed)) => Err(failed),
        (Some(interrupted), failed) => {
            if let Some(failed) = failed {
                writeln!(streams::stderr(), "epaxos-tui: {failed}").ok();
            }
            Err(interrupted.into())
        }
    }
}

/// Prints the combination of the results in files, which have one JSON object per line.
pub(crate) fn merge(files: &[PathBuf]) -> anyhow::Result<()> {
    let mut all: Option<SearchResult> = None;
    for file in files {
        let text = read_text(file, FileKind::SearchResults)?;
        // The log of a container also has standard error, where a search names its violation.
        let is_result = |line: &str| !line.trim().is_empty() && !line.starts_with("epaxos-tui: ");
        for (line, number) in text.lines().zip(1..).filter(|(line, _)| is_result(line)) {
            let failed = |reason| anyhow!("{}, line {number}: {reason}", file.display());
            let result = serde_json::from_str(line)
                .map_err(|_| failed("this is not a result of 'sim --json'".to_owned()))?;
            all = Some(match all {
                Some(all) => all.merge(result).map_err(failed)?,
                None => result,
            });
        }
    }
    let all = all.ok_or_else(|| anyhow!("the files contain no results"))?;
    let printed = print(&format!("{}\n", serde_json::to_string(&all)?));
    anyhow::ensure!(all.verdict != SearchVerdict::Violation, "a search has found a violation");
    Ok(printed?)
}

/// Records the run of a seed in a file.
pub(crate) fn record(search: &SimulationSearch, seed: u64, file: &Path) -> anyhow::Result<()> {
    let out = Claim::new("--record", file).map_err(write_error)?;
    let recording = search.recording(seed).map_err(|reason| anyhow!("seed {seed}: {reason}"))?;
    let interrupt = Interrupt::listen()?;
    let out = out.file(IfExists::Keep).map_err(write_error)?;
    out.write(recording.as_bytes())?;
    let lacking = search.unrecorded_conditions(seed).join(" and ");
    if !lacking.is_empty() {
        notify(&format!(
            "epaxos-tui: a replay cannot have {lacking}, so {} is the whole run of seed {seed} without them",
            file.display()
        ));
    }
    Ok(interrupt.check()?)
}

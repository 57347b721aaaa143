//! `epaxos-tui replay`: opens or verifies a recording.

use std::path::Path;

use anyhow::{Context, anyhow, bail};

use crate::cli::arguments::screen::ScreenArguments;
use crate::cli::challenges::rule_off;
use crate::cli::error::UsageError;
use crate::cli::output::{notify, print};
use crate::cli::{grade, monitor, rerun, terminal};
use epaxos_core::timeline::branch_format::is_token;
use epaxos_core::timeline::link::Link;
use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_core::timeline::reader::Recorded;
use epaxos_core::timeline::saved_run::SavedRun;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_files::output::{keep_as_private_as, keep_private};
use epaxos_files::{FileKind, read_bytes};
use epaxos_grade::external_cluster::ExternalCluster;
use epaxos_grade::saved_failure::SavedFailure;
use epaxos_observe::events::replay_step::ReplayInput;
use epaxos_observe::text::count::counted;

/// Reads a recording and replays it. The argument, a file or standard input may be a token or a link.
fn read(file: &Path) -> anyhow::Result<OpenedRun> {
    replay(file, &bytes_of(file)?)
}

fn bytes_of(file: &Path) -> anyhow::Result<Vec<u8>> {
    Ok(match packed_kind(file) {
        Some(_) => file.as_os_str().as_encoded_bytes().to_vec(),
        None => read_bytes(file, FileKind::Recording)?,
    })
}

fn replay(file: &Path, bytes: &[u8]) -> anyhow::Result<OpenedRun> {
    if SavedFailure::is_one(bytes) {
        let name = name(file);
        let message =
            format!("{name} is a run of another implementation; only the monitor opens it");
        return Err(UsageError(message).into());
    }
    OpenedRun::read(&name(file), bytes).map_err(anyhow::Error::msg)
}

/// Says what an argument is, if it contains the run itself.
fn packed_kind(file: &Path) -> Option<&'static str> {
    let text = file.to_str()?;
    is_token(text).then_some("the token").or(Link::is_one(text).then_some("the link"))
}

/// Returns the name of a recording for messages. A token or a link is too long to print.
fn name(file: &Path) -> String {
    packed_kind(file).map_or_else(|| file.display().to_string(), str::to_owned)
}

/// Replays a recording in the simulator, and reports whether every step matches.
pub(crate) fn check(file: &Path) -> anyhow::Result<()> {
    let bytes = bytes_of(file)?;
    let OpenedRun { recorded, problems, .. } = replay(file, &bytes)?;
    if SavedRun::is_one(&bytes) {
        return check_saved_run(file, recorded.run_tree);
    }
    let removed = rule_off(recorded.run_tree.config());
    let len = recorded.run_tree.main().len();
    let reason = recorded.why.as_ref();
    let reason = reason.map(|reason| format!("; the recording ends there, since {reason}"));
    let matches = match (recorded.has_comparable_digests, len) {
        (true, 1) => "matches the recording".to_owned(),
        (true, _) => "match the recording".to_owned(),
        (false, _) => format!("replayed; {}", OpenedRun::NOT_COMPARED),
    };
    let verdict = format!("{} {matches}{}", counted(len, "step"), reason.unwrap_or_default());
    let printed = print(&lines(removed.iter().chain(&problems).chain([&verdict])));
    check_complete(file, &recorded, &problems)?;
    Ok(printed?)
}

/// Replays each branch of a saved run. It has only inputs, so the check is that each step is possible.
fn check_saved_run(file: &Path, mut run_tree: RunTree) -> anyhow::Result<()> {
    let branches: Vec<_> = run_tree.iter().map(|(id, branch)| (id, branch.name.clone())).collect();
    for (id, branch) in branches {
        run_tree.at(id, u64::MAX).with_context(|| format!("{}, branch {branch}", name(file)))?;
    }
    Ok(print("every step of the saved run is possible; it has no digests to compare\n")?)
}

/// Replays a recording on a new gRPC cluster, and reports whether every step and state matches.
pub(crate) fn rerun(file: &Path) -> anyhow::Result<()> {
    let OpenedRun { recorded, problems, .. } = read(file)?;
    let printed = print(&lines(&problems));
    let verdict = rerun::rerun(&recorded.run_tree).map_err(|reason| anyhow!(reason))?;
    let printed = printed.and_then(|()| print(&lines([&verdict])));
    check_complete(file, &recorded, &problems)?;
    Ok(printed?)
}

/// Joins sentences, one per line.
fn lines<'a>(sentences: impl IntoIterator<Item = &'a String>) -> String {
    sentences.into_iter().flat_map(|sentence| [sentence.as_str(), "\n"]).collect()
}

/// Fails if a recording has problems. An intact file has one if its replay diverges.
fn check_complete(file: &Path, recorded: &Recorded, problems: &[String]) -> anyhow::Result<()> {
    if problems.is_empty() {
        return Ok(());
    }
    let name = name(file);
    if recorded.damage.is_some() {
        bail!("{name} is damaged");
    }
    // Every replica process has this option.
    if recorded.run_tree.config().options.resumes_snapshots {
        bail!(
            "the replay of {name} diverges; that is expected for an attached cluster after an early takeover \
             or under overload, because a replay lacks those rules"
        );
    }
    bail!("the replay of {name} diverges; the file was changed, or another version wrote it")
}

/// Opens a recording or a saved run in the monitor. `typed` is what the user has called it.
pub(crate) fn open(file: &Path, typed: &Path, screen: &ScreenArguments) -> anyhow::Result<()> {
    if file == Path::new("-") {
        let message = "the monitor cannot open standard input; use a file, --check or --live";
        return Err(UsageError(message.to_owned()).into());
    }
    let bytes = bytes_of(file)?;
    if SavedFailure::is_one(&bytes) {
        let SavedFailure { verdict, config, events } =
            SavedFailure::read(&bytes).with_context(|| name(file))?;
        let cluster = ExternalCluster::ended(config, events).map_err(anyhow::Error::msg)?;
        return grade::failure::show(screen, verdict, cluster);
    }
    if bytes.len() > LARGE_RECORDING && terminal::shows_progress() {
        notify(&format!("checking the steps of {}", name(file)));
    }
    let mut run = replay(file, &bytes)?;
    replay_to_end(&mut run.recorded.run_tree).with_context(|| name(file))?;
    // All files of the state folder are private, whatever they contain.
    if file == typed {
        keep_as_private_as(file);
    }
    keep_stored_values_private(&run.recorded.run_tree);
    let config = run.recorded.run_tree.config().clone();
    let place = if SavedRun::is_one(&bytes) { typed.to_str() } else { None };
    monitor::look_at(screen, config, |monitor| {
        monitor.with_opened_run(&name(typed), run).with_place(place)
    })
}

/// Makes all outputs private if a run shows the state of a stored or attached cluster.
pub(super) fn keep_stored_values_private(run_tree: &RunTree) {
    let mut steps = run_tree.steps(BranchId::MAIN, 0);
    if steps.any(|step| matches!(step.input, ReplayInput::Load(_) | ReplayInput::Show(_))) {
        keep_private();
    }
}

/// Replays a run with a progress bar. The tree keeps the result, so that the monitor opens at once.
pub(super) fn replay_to_end(run_tree: &mut RunTree) -> anyhow::Result<()> {
    let mut seek = run_tree.start_seek(BranchId::MAIN, u64::MAX);
    let bar = terminal::progress_bar()?;
    while !run_tree.continue_seek(&mut seek, STEPS_AT_ONCE)? {
        bar.set_length(seek.at());
        bar.set_message(format!("replaying {}", counted(seek.at(), "step")));
        bar.inc(STEPS_AT_ONCE);
    }
    Ok(())
}

/// The size in bytes from which the check of a recording may take seconds.
const LARGE_RECORDING: usize = 1 << 20;

/// The number of steps between two updates of the progress bar.
const STEPS_AT_ONCE: u64 = 2_000;

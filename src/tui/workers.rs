//! Work that would block the screen: clipboard tools, files, searches and reruns. Each job runs on
//! a separate thread and returns a [`WorkerResult`].

use std::env;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use futures::executor::block_on;
use ratatui::buffer::Buffer;
use tokio::sync::mpsc;

use crate::files::output::{Claim, IfExists, WriteError, write_numbered};
use crate::tui::RerunFn;
use crate::tui::clipboard::{copy_request, copy_with_tool};
use epaxos_core::observe::count::counted;
use epaxos_core::sim::SLOW_BUILD;
use epaxos_core::timeline::branch_format::token;
use epaxos_core::timeline::search::{ScheduleSearch, SearchOutcome};
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_screens::context::Severity;
use epaxos_screens::exporting::Export;
use epaxos_screens::picture;
use epaxos_screens::saving::Save;
use epaxos_screens::theme::Theme;

/// The result of a worker, or a report of its progress.
#[derive(Debug)]
pub(super) struct WorkerResult {
    /// The message to show.
    pub message: String,
    /// The severity of the message.
    pub severity: Severity,
    /// An escape sequence for the terminal. Only the screen may write to the terminal.
    pub escape_sequence: Option<String>,
    /// The title and the text of a window to open.
    pub output: Option<(String, String)>,
    /// The outcome of a schedule search, or the reason why it failed. The flag identifies the
    /// search and tells whether it was cancelled.
    pub search: Option<(Arc<AtomicBool>, Result<SearchOutcome, String>)>,
    /// Whether the worker was to write a file.
    is_of_file: bool,
}

impl WorkerResult {
    fn new(result: Result<String, String>) -> Self {
        let (message, severity) = match result {
            Ok(message) => (message, Severity::Good),
            Err(message) => (message, Severity::Bad),
        };
        Self {
            message,
            severity,
            escape_sequence: None,
            output: None,
            search: None,
            is_of_file: false,
        }
    }
}

/// Starts workers and receives their results.
pub(super) struct Workers {
    sender: mpsc::UnboundedSender<WorkerResult>,
    receiver: mpsc::UnboundedReceiver<WorkerResult>,
    /// The number of files whose results are still to come.
    files: usize,
}

impl Workers {
    pub(crate) fn new() -> Self {
        let (sender, receiver) = mpsc::unbounded_channel();
        Self { sender, receiver, files: 0 }
    }

    /// Waits for the next result.
    pub(crate) async fn next(&mut self) -> WorkerResult {
        match self.receiver.recv().await {
            Some(result) => {
                self.files -= usize::from(result.is_of_file);
                result
            }
            None => std::future::pending().await,
        }
    }

    /// Whether a file has no result yet.
    pub(super) fn is_writing(&self) -> bool {
        self.files > 0
    }

    /// Waits for the files that have no result yet. Returns a sentence about each.
    pub(super) fn finish_files(mut self) -> Vec<Result<String, String>> {
        let mut results = Vec::new();
        while self.is_writing() {
            let WorkerResult { message, severity, is_of_file, .. } = block_on(self.next());
            if is_of_file {
                results.push(if severity == Severity::Bad { Err(message) } else { Ok(message) });
            }
        }
        results
    }

    fn start(&self, job: impl FnOnce() -> WorkerResult + Send + 'static) {
        self.spawn(false, job);
    }

    /// Starts a job that the end of the monitor waits for.
    fn start_file(&mut self, job: impl FnOnce() -> Result<String, String> + Send + 'static) {
        self.files += 1;
        self.spawn(true, move || {
            // Without a result, the end would wait forever.
            let result = catch_unwind(AssertUnwindSafe(job));
            WorkerResult::new(
                result.unwrap_or_else(|_| Err("a defect has ended the export".into())),
            )
        });
    }

    fn spawn(&self, is_of_file: bool, job: impl FnOnce() -> WorkerResult + Send + 'static) {
        let results = self.sender.clone();
        let started = thread::Builder::new().name("worker".to_owned()).spawn(move || {
            // This fails if the monitor has exited in the meantime.
            results.send(WorkerResult { is_of_file, ..job() }).ok();
        });
        if let Err(error) = started {
            let failed = WorkerResult::new(Err(format!("cannot start a thread: {error}")));
            self.sender.send(WorkerResult { is_of_file, ..failed }).ok();
        }
    }

    /// Copies text to the clipboard.
    pub(crate) fn copy(&self, text: String) {
        self.start(move || copy(&text));
    }

    /// Writes the text of an export to its file.
    pub(crate) fn export(
        &mut self,
        target: Export,
        job: Box<dyn FnOnce() -> Result<String, String> + Send>,
    ) {
        self.start_file(move || job().and_then(|text| write_export(&target, &text)));
    }

    /// Copies the main branch of a run as a token, and shows the token.
    pub(crate) fn copy_token(&self, run: RunTree) {
        self.start(move || match token(&run, BranchId::MAIN) {
            // A terminal can ignore the request to copy without a response. The user can then copy
            // the token from the window.
            Ok(token) => {
                WorkerResult { output: Some(("token".to_owned(), token.clone())), ..copy(&token) }
            }
            Err(message) => WorkerResult::new(Err(message)),
        });
    }

    /// Searches for a schedule, and regularly reports the progress.
    pub(crate) fn search(&self, mut search: ScheduleSearch, cancelled: Arc<AtomicBool>) {
        let results = self.sender.clone();
        self.start(move || {
            let mut last_report = Instant::now();
            let outcome = loop {
                if cancelled.load(Ordering::Relaxed) {
                    // The app ignores this outcome, because it has already confirmed the
                    // cancellation.
                    break Ok(SearchOutcome::Nothing);
                }
                // With incorrect rules, an assertion of a replica can fail.
                let result = catch_unwind(AssertUnwindSafe(|| search.advance(STATES_AT_ONCE)));
                match result {
                    Ok(None) => {}
                    Ok(Some(outcome)) => break Ok(outcome),
                    Err(_) => {
                        let goal = search.goal();
                        break Err(format!(
                            "a replica failed during the search for {goal}; see the log"
                        ));
                    }
                }
                if last_report.elapsed() > PROGRESS_INTERVAL {
                    last_report = Instant::now();
                    let advice = search.goal().advice().or(SLOW_BUILD.map(str::to_owned));
                    let advice = advice.map(|advice| format!("; {advice}")).unwrap_or_default();
                    let message = format!(
                        "searching for {}: {}; use cancel to stop{advice}",
                        search.goal(),
                        search.progress()
                    );
                    let progress = WorkerResult::new(Ok(message));
                    results.send(WorkerResult { severity: Severity::Plain, ..progress }).ok();
                }
            };
            let result = WorkerResult::new(Ok(String::new()));
            WorkerResult { search: Some((cancelled, outcome)), ..result }
        });
    }

    /// Repeats a run on a new cluster.
    pub(crate) fn rerun(&self, rerun: RerunFn, run: RunTree) {
        self.start(move || WorkerResult::new(rerun(&run)));
    }

    /// Saves a picture of the screen.
    pub(crate) fn save(&mut self, target: Save, screen: Buffer, theme: Theme) {
        self.start_file(move || save(&target, &screen, theme));
    }
}

/// Copies text with a clipboard tool. Without one, sends the text to the terminal, which does not
/// confirm it. Writes text that is too long for a terminal to a file.
fn copy(text: &str) -> WorkerResult {
    let lines = counted(text.lines().count().max(1), "line");
    let copied = format!("copied {lines}");
    if let Some(tool) = copy_with_tool(text) {
        return WorkerResult::new(Ok(format!("{copied} with {tool}")));
    }
    if let Some(sequence) = copy_request(text) {
        let message = format!("asked the terminal to copy {lines}; it needs OSC 52 for that");
        let result = WorkerResult::new(Ok(message));
        return WorkerResult { escape_sequence: Some(sequence), ..result };
    }
    let write_to = |folder: &Path| write_numbered(folder, "epaxos-copy", "txt", text);
    let file = write_to(Path::new(".")).or_else(|_| write_to(&env::temp_dir()));
    WorkerResult::new(match file {
        Ok(file) => Ok(format!("{copied} to {file}; the text is too long for the terminal")),
        Err(error) => Err(format!("cannot copy: {error}")),
    })
}

/// Writes the text of an export. Returns a sentence about the file.
pub(crate) fn write_export(target: &Export, text: &str) -> Result<String, String> {
    let Export { format, .. } = *target;
    let file = match &target.file {
        None => write_numbered(Path::new("."), "epaxos", format.extension(), text)
            .map_err(|error| error.to_string())?,
        Some(file) => write(file, target.replace, text, &format!("export! {format}"))?,
    };
    Ok(format!("wrote {}, to {file}", format.about()))
}

fn save(target: &Save, screen: &Buffer, theme: Theme) -> Result<String, String> {
    let file = match &target.file {
        None => write_numbered(Path::new("."), "epaxos", "svg", &picture::svg(screen, theme))
            .map_err(|error| error.to_string())?,
        Some(file) => {
            write(file, target.replace, &picture::for_file(file, screen, theme), "save!")?
        }
    };
    Ok(format!("saved the screen to {file}"))
}

/// Writes a file and returns its name. `replacing` is the command that replaces an existing file.
fn write(file: &str, replace: bool, text: &str, replacing: &str) -> Result<String, String> {
    // The user types the name at the prompt, where no shell expands `~`.
    let home = env::home_dir().filter(|home| !home.as_os_str().is_empty());
    let path = match (file.strip_prefix("~/"), home) {
        (Some(rest), Some(home)) => home.join(rest),
        // Standard output is the screen, so `-` is the name of a file here.
        _ if file == "-" => Path::new(".").join(file),
        _ => PathBuf::from(file),
    };
    let if_exists = if replace { IfExists::Replace } else { IfExists::Keep };
    let role = replacing.replace('!', "");
    let written =
        Claim::new(&role, &path).and_then(|claim| claim.file(if_exists)).and_then(|output| {
            if output.is_for_terminal() {
                return Err(WriteError::Terminal(path.clone()));
            }
            output.write(text.as_bytes())
        });
    match written {
        Ok(()) => Ok(file.to_owned()),
        Err(WriteError::Exists(_)) => {
            Err(format!("the file {file} already exists; use {replacing} {file} to replace it"))
        }
        Err(error) => Err(error.to_string()),
    }
}

/// The number of states to search before the next check for cancellation.
const STATES_AT_ONCE: u64 = 50;

/// The interval between two reports of a search.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_core::export::{Format, export};
    use epaxos_core::observe::cluster_event::ClusterConfig;
    use epaxos_core::observe::view::View;
    use epaxos_screens::exporting::ExportFormat;

    #[test]
    fn an_export_replaces_an_existing_file_only_on_request() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("graph.dot").display().to_string();
        let view = View::new(ClusterConfig::new(3));
        let format = ExportFormat::View(Format::Dot);
        let mut target = Export { format, file: Some(file.clone()), replace: false };
        let wrote = format!("wrote the dependency graph, for Graphviz, to {file}");
        assert_eq!(write_export(&target, &export(Format::Dot, &view)), Ok(wrote.clone()));
        let exists =
            format!("the file {file} already exists; use export! dot {file} to replace it");
        assert_eq!(write_export(&target, &export(Format::Dot, &view)), Err(exists));
        target.replace = true;
        assert_eq!(write_export(&target, &export(Format::Dot, &view)), Ok(wrote));
        let text = std::fs::read_to_string(&file).expect("the file exists");
        assert_eq!(text, export(Format::Dot, &view));
    }
}

//! Work that would block the screen: clipboard tools, files, searches and reruns. Each job runs on
//! a separate thread and returns a [`WorkerResult`].

use std::env;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::thread;

use futures::executor::block_on;
use ratatui::buffer::Buffer;
use tokio::sync::mpsc;

use crate::tui::clipboard::{copy_request, copy_with_tool};
use crate::tui::state_folder::StateFolder;
use epaxos_files::output::{Claim, IfExists, WriteError, write_numbered};
use epaxos_observe::text::count::counted;
use epaxos_protocol::terms::command;
use epaxos_screens::Task;
use epaxos_screens::TaskResult;
use epaxos_screens::Ticket;
use epaxos_screens::cells::theme::Theme;
use epaxos_screens::exporting::{Export, ExportedFile};
use epaxos_screens::picture;
use epaxos_screens::saving::Save;

/// The result of a worker.
#[derive(Debug)]
pub(super) struct WorkerResult {
    /// The ticket of its task. Other workers have one that no job shares.
    pub ticket: Ticket,
    /// `None` if the user has cancelled the task.
    pub result: Option<TaskResult>,
    /// An escape sequence for the terminal. Only the screen may write to the terminal.
    pub escape_sequence: Option<String>,
    /// The export that it has written.
    pub written: Option<Export>,
    /// Whether the worker was to write a file.
    is_of_file: bool,
}

impl WorkerResult {
    fn new(said: Result<String, String>) -> Self {
        Self {
            ticket: Ticket::default(),
            result: Some(TaskResult::Said(said)),
            escape_sequence: None,
            written: None,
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
            if let WorkerResult { result: Some(TaskResult::Said(said)), is_of_file: true, .. } =
                block_on(self.next())
            {
                results.push(said);
            }
        }
        results
    }

    /// Starts a worker. The end of the monitor waits for one that writes a file.
    fn spawn(
        &mut self,
        ticket: Ticket,
        is_of_file: bool,
        job: impl FnOnce() -> WorkerResult + Send + 'static,
    ) {
        self.files += usize::from(is_of_file);
        let results = self.sender.clone();
        // This fails if the monitor has exited in the meantime.
        let send = move |result| _ = results.send(WorkerResult { ticket, is_of_file, ..result });
        let send_from_thread = send.clone();
        let started = thread::Builder::new().name("worker".to_owned()).spawn(move || {
            // Without a result, the job would never end. With incorrect rules, an assertion of a replica can fail.
            let failed =
                |_panic| WorkerResult::new(Err("a defect has ended this job; see the log".into()));
            send_from_thread(catch_unwind(AssertUnwindSafe(job)).unwrap_or_else(failed));
        });
        if let Err(error) = started {
            send(WorkerResult::new(Err(format!("cannot start a thread: {error}"))));
        }
    }

    /// Runs a task of the monitor, and writes its file.
    pub(crate) fn run(&mut self, task: Task, folder: Option<StateFolder>) {
        self.spawn(task.ticket(), task.makes_file(), move || match task.run() {
            Some(TaskResult::File(file)) => {
                let said = write_export(&file, folder.as_ref());
                let written = said.is_ok().then_some(file.target);
                WorkerResult { written, ..WorkerResult::new(said) }
            }
            result => WorkerResult { result, ..WorkerResult::new(Ok(String::new())) },
        });
    }

    /// Copies text to the clipboard.
    pub(crate) fn copy(&mut self, text: String) {
        self.spawn(Ticket::default(), false, move || copy(&text));
    }

    /// Saves a picture of the screen.
    pub(crate) fn save(&mut self, target: Save, screen: Buffer, theme: Theme) {
        self.spawn(Ticket::default(), true, move || {
            WorkerResult::new(save(&target, &screen, theme))
        });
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

/// Writes an export, or keeps a run in the state folder. Returns a sentence about it.
pub(crate) fn write_export(
    export: &ExportedFile,
    folder: Option<&StateFolder>,
) -> Result<String, String> {
    let ExportedFile { target, text, about, .. } = export;
    if let Some(name) = target.run_name() {
        let folder = folder.ok_or_else(|| {
            let file = command::text(format!("{name}.json").as_bytes());
            format!("this monitor has no state folder; use save {file}")
        })?;
        folder.keep_run(name, text, target.replace).map_err(|error| format!("{error:#}"))?;
        // The name has no sign that a shell would read within quotation marks.
        let word = if name.contains(' ') { format!("\"{name}\"") } else { name.to_owned() };
        return Ok(export.with_remark(format!("saved {about}; epaxos-tui resume {word} opens it")));
    }
    let file = match &target.file {
        None => write_numbered(Path::new("."), "epaxos", target.format.extension(), text)
            .map_err(|error| error.to_string())?,
        Some(file) => write(file, target.replace, text, &target.replacing())?,
    };
    Ok(export.with_remark(format!("wrote {about}, to {file}")))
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
            let word = command::text(file.as_bytes());
            Err(format!("the file {file} already exists; use {replacing} {word} to replace it"))
        }
        Err(error) => Err(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_analysis::export::{Format, export};
    use epaxos_observe::events::cluster_event::ClusterConfig;
    use epaxos_observe::view::View;
    use epaxos_screens::exporting::{Export, ExportFormat};

    #[test]
    fn an_export_replaces_an_existing_file_only_on_request() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("graph.dot").display().to_string();
        let view = View::new(ClusterConfig::new(3));
        let format = ExportFormat::View(Format::Dot);
        let mut export = ExportedFile {
            target: Export { format, file: Some(file.clone()), replace: false },
            text: export(Format::Dot, &view),
            about: format.about().to_owned(),
            remark: None,
        };
        let wrote = format!("wrote the dependency graph, for Graphviz, to {file}");
        assert_eq!(write_export(&export, None), Ok(wrote.clone()));
        let exists =
            format!("the file {file} already exists; use export! dot {file} to replace it");
        assert_eq!(write_export(&export, None), Err(exists));
        export.target.replace = true;
        assert_eq!(write_export(&export, None), Ok(wrote));
        let text = std::fs::read_to_string(&file).expect("the file exists");
        assert_eq!(text, export.text);
    }
}

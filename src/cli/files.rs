//! The output files of a cluster: the trace, the recording, the counters and the exports.

use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use anyhow::{Context, anyhow};

use crate::cli::arguments::outputs::{ExportArgument, OutputArguments};
use crate::cli::error::UsageError;
use crate::tools::metrics;
use crate::tools::run::TracePrinter;
use epaxos_analysis::export::{Format, export};
use epaxos_core::timeline::recorder::Recorder;
use epaxos_core::timeline::tree::Ended;
use epaxos_files::output::{Claim, IfExists, OutputFile, OutputStream, WriteError};
use epaxos_files::write_alarm::{Alarm, Watched};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent};
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::view::View;
use epaxos_server::live::cluster::LiveCluster;

/// The output files of a run. They are opened before the cluster starts, so that an unwritable path
/// is reported before there are results to lose.
pub(crate) struct OutputFiles {
    trace: Option<Arc<Mutex<TracePrinter<BufWriter<RunStream>>>>>,
    record: Option<RunStream>,
    recording: Option<Arc<Mutex<RecordingWriter>>>,
    metrics: Option<OutputFile>,
    exports: Vec<(Format, OutputFile)>,
}

/// A file that is written during the run.
type RunStream = Watched<OutputStream>;

/// Writes a recording during the run.
struct RecordingWriter {
    recorder: Recorder,
    out: BufWriter<RunStream>,
    /// The first write error. The writer writes nothing after it.
    failed: Option<io::Error>,
}

impl RecordingWriter {
    fn write(&mut self, line: &str) {
        if self.failed.is_none() {
            self.failed = writeln!(self.out, "{line}").err();
        }
    }

    fn flush(&mut self) {
        if self.failed.is_none() {
            self.failed = self.out.flush().err();
        }
    }

    fn note(&mut self, event: &ClusterEvent, view: &View) {
        self.recorder.record_event(event);
        for line in self.recorder.lines(&view.log) {
            self.write(&line);
        }
        // Keeps the file readable up to this event if the process is killed.
        self.flush();
    }

    fn finish(&mut self) -> io::Result<()> {
        let end = self.recorder.end();
        self.write(&end);
        self.flush();
        let refusal = self.recorder.ended().filter(|ended| *ended == Ended::Excerpt);
        let refusal = refusal.map(|why| io::Error::other(format!("--record has stopped: {why}")));
        self.failed.take().or(refusal).map_or(Ok(()), Err)
    }
}

impl OutputFiles {
    /// Opens the files named in the arguments, for a cluster of `replicas`.
    pub(crate) fn create(
        arguments: &OutputArguments,
        replicas: usize,
        alarm: &Alarm,
    ) -> anyhow::Result<Self> {
        // Opening can truncate a file, so all conflicts between paths are checked first.
        let claim = |role: &str, file: Option<&PathBuf>| {
            file.map(|file| Claim::new(role, file)).transpose().map_err(write_error)
        };
        let trace = claim("--trace", arguments.trace.as_ref())?;
        let metrics = claim("--metrics", arguments.metrics.as_ref())?;
        let record = claim("--record", arguments.record.as_ref())?;
        let exports = arguments.export.iter().map(|ExportArgument { format, file }| {
            let claim = Claim::new(&format!("--export {format}"), file).map_err(write_error)?;
            anyhow::Ok((*format, claim))
        });
        let exports: Vec<_> = exports.collect::<anyhow::Result<_>>()?;

        let stream = |claim: Option<Claim>, existing| {
            let open = |claim: Claim| claim.stream(existing).map(|stream| alarm.watch(stream));
            claim.map(open).transpose().map_err(write_error)
        };
        let whole = |claim: Claim| claim.file(IfExists::Replace).map_err(write_error);
        // A recording cannot be reproduced, so an existing file is never overwritten.
        let record = stream(record, IfExists::Keep)?;
        let metrics = metrics.map(whole).transpose()?;
        let exports =
            exports.into_iter().map(|(format, claim)| anyhow::Ok((format, whole(claim)?)));
        let exports = exports.collect::<anyhow::Result<_>>()?;
        let trace = stream(trace, IfExists::Replace)?;
        let printer =
            |file| Arc::new(Mutex::new(TracePrinter::new(BufWriter::new(file), true, replicas)));
        Ok(Self { trace: trace.map(printer), record, recording: None, metrics, exports })
    }

    /// Whether the arguments have named a file.
    pub(super) fn has_any(&self) -> bool {
        self.has_streams() || self.metrics.is_some() || !self.exports.is_empty()
    }

    /// Whether the arguments have named a file that is written during the run.
    pub(super) fn has_streams(&self) -> bool {
        self.record.is_some() || self.recording.is_some() || self.trace.is_some()
    }

    /// Starts the recording of a new cluster, if the arguments request one.
    pub(crate) fn record(&mut self, cluster: &mut LiveCluster) {
        if let Some(recorder) = self.recorder(&cluster.view().config) {
            cluster.on_events(recorder);
        }
    }

    /// Like [`OutputFiles::record`], but returns the function that must receive the events.
    pub(crate) fn recorder(
        &mut self,
        config: &ClusterConfig,
    ) -> Option<impl FnMut(&ClusterEvent, &View) + Send + use<>> {
        let file = self.record.take()?;
        let (recorder, first) = Recorder::new(config);
        let mut recording = RecordingWriter { recorder, out: BufWriter::new(file), failed: None };
        recording.write(&first);
        let recording = Arc::new(Mutex::new(recording));
        self.recording = Some(recording.clone());
        Some(move |event: &ClusterEvent, view: &View| {
            if let Ok(mut recording) = recording.lock() {
                recording.note(event, view);
            }
        })
    }

    /// Returns a function that writes lines of the trace, if the arguments request a trace.
    pub(crate) fn tracer(&self) -> impl FnMut(&[TraceLine]) + Send + use<> {
        let trace = self.trace.clone();
        move |lines| {
            if let Some(printer) = &trace
                && let Ok(mut printer) = printer.lock()
            {
                printer.trace(lines);
                // Keeps the file readable up to this line if the process is killed.
                printer.flush();
            }
        }
    }

    /// Completes all files at the end of the run. After an error, it still writes the other files.
    pub(crate) fn finish(self, view: &View) -> anyhow::Result<()> {
        let mut failed = Vec::new();
        let mut check = |written: Result<(), String>| failed.extend(written.err());
        if let Some(printer) = self.trace
            && let Ok(mut printer) = printer.lock()
        {
            printer.end();
            check(printer.finish().map_err(|error| error.to_string()));
        }
        if let Some(recording) = self.recording
            && let Ok(mut recording) = recording.lock()
        {
            check(recording.finish().map_err(|error| error.to_string()));
        }
        if let Some(file) = self.metrics {
            let json = format!("{:#}\n", metrics::to_json(view));
            check(file.write_figures(json.as_bytes()).map_err(|error| error.to_string()));
        }
        for (format, file) in self.exports {
            let written = file.write(export(format, view).as_bytes());
            check(written.map_err(|error| error.to_string()));
        }
        if failed.is_empty() { Ok(()) } else { Err(anyhow!(failed.join("; "))) }
    }
}

/// Opens a file that the command replaces at its end. `role` names the argument.
pub(super) fn open_output(role: &str, file: &Path) -> anyhow::Result<OutputFile> {
    Claim::new(role, file).and_then(|claim| claim.file(IfExists::Replace)).map_err(write_error)
}

/// Writes files, each with its path below `folder`. Creates the missing folders.
pub(super) fn write_folder(
    role: &str,
    folder: &Path,
    files: Vec<(String, String)>,
) -> anyhow::Result<()> {
    for (name, content) in files {
        let file = folder.join(name);
        let parent = file.parent().unwrap_or(folder);
        std::fs::create_dir_all(parent)
            .with_context(|| format!("cannot create {}", parent.display()))?;
        open_output(role, &file)?.write(content.as_bytes())?;
    }
    Ok(())
}

/// Converts an error with an output file. Errors in the chosen path are usage errors.
pub(super) fn write_error(error: WriteError) -> anyhow::Error {
    match error {
        WriteError::Failed { .. } | WriteError::Terminal(_) => error.into(),
        WriteError::Exists(_) => {
            UsageError(format!("{error}; remove the file, or choose another name")).into()
        }
        WriteError::Taken { .. } | WriteError::Input { .. } => {
            UsageError(format!("{error}; choose another file")).into()
        }
    }
}

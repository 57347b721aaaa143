//! The folder in which the monitor remembers the user's place between two starts.
//!
//! `state.json` has the command history, the theme and the progress in lessons. `wins.json` has the
//! winning runs of challenges, `runs/` the last runs, and `kept/` those with a name.
//! Only their owner can read the files, because
//! commands contain keys and values.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::Context;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use epaxos_core::timeline::saved_run::SavedRun;
use epaxos_files::FileKind;
use epaxos_files::atomic;
use epaxos_files::atomic::{IfExists, Readers};
use epaxos_observe::text::count::size;
use epaxos_protocol::terms::command::text;
use epaxos_screens::Monitor;
use epaxos_screens::Prompt;
use epaxos_screens::Wins;
use epaxos_screens::cells::theme::Theme;
use epaxos_screens::model::context::LessonProgress;
use epaxos_server::storage::private;

/// The state folder.
#[derive(Clone, Debug)]
pub struct StateFolder {
    /// Its path. The first write creates it.
    pub path: PathBuf,
    /// The number of typed runs that it keeps. It keeps as many piped ones.
    pub saved_runs: usize,
}

/// Where the commands of a run came from. A run replaces only runs of its own kind, so that scripts cannot
/// remove the work of a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RunSource {
    Typed,
    Piped,
}

impl RunSource {
    /// Returns the kind of a saved run.
    pub(crate) fn of(file: &Path) -> Self {
        let is_piped = file.to_string_lossy().ends_with(Self::Piped.name_ending());
        if is_piped { Self::Piped } else { Self::Typed }
    }

    fn name_ending(self) -> &'static str {
        match self {
            Self::Typed => ".json",
            Self::Piped => "-piped.json",
        }
    }
}

/// The content of `state.json`.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UserState {
    /// The lines of the prompt, oldest first.
    pub history: Vec<String>,
    /// The theme that the user last chose in the monitor.
    pub theme: Option<Theme>,
    /// The progress in each lesson, by its title.
    pub lessons: BTreeMap<String, LessonProgress>,
}

impl StateFolder {
    /// Reads the state. It is empty before the first start.
    pub fn load(&self) -> anyhow::Result<UserState> {
        self.read(STATE)
    }

    /// Reads the wins of all monitors.
    pub(crate) fn wins(&self) -> anyhow::Result<Wins> {
        self.read(WINS)
    }

    /// Keeps other monitors from replacing a file that this one has read, if the file system has locks.
    fn lock(&self) -> Option<File> {
        private::create_folder(&self.path).ok()?;
        self.make_private();
        File::open(&self.path).ok().filter(|folder| folder.lock().is_ok())
    }

    /// Closes the folder to other users. An earlier release has left it open.
    fn make_private(&self) {
        private::tighten_if_ours(&self.path, |name| [STATE, WINS, RUNS, KEPT].contains(&name));
        private::tighten_if_ours(&self.path.join(RUNS), |name| name.starts_with("run-"));
    }

    /// Adds wins to those of all monitors, and returns all. Keeps a file that it cannot read.
    pub(crate) fn save_wins(&self, new: Wins) -> anyhow::Result<Wins> {
        let _lock = self.lock();
        let saved = self.wins().and_then(|mut wins| {
            wins.add(new);
            write(&self.path, WINS, &serde_json::to_vec(&wins)?).map(|()| wins)
        });
        saved.context("your win is not stored, so type hand in before you quit")
    }

    fn read<T: Default + DeserializeOwned>(&self, name: &str) -> anyhow::Result<T> {
        let file = self.path.join(name);
        let bytes = match fs::read(&file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(T::default()),
            // The file may be sound, so this error must not advise to remove it.
            bytes => bytes.with_context(|| format!("cannot read {}", file.display()))?,
        };
        serde_json::from_slice(&bytes)
            .with_context(|| format!("{} is damaged; remove it to start again", file.display()))
    }

    /// Saves the run of a monitor, and what the user has changed since `start`. Keeps the changes of
    /// other monitors in the meantime, and a file that it cannot read. Returns whether it has saved a run.
    pub(crate) fn save(
        &self,
        kind: RunSource,
        monitor: &Monitor,
        prompt: &Prompt,
        start: &UserState,
        theme: Option<Theme>,
    ) -> anyhow::Result<bool> {
        // After a panic the run may be damaged, and the history must not suffer from that.
        let run = catch_unwind(AssertUnwindSafe(|| self.save_run_of(monitor, kind)))
            .unwrap_or_else(|_| Err(anyhow::anyhow!("cannot save the run")));
        let _lock = self.lock();
        let mut state = self.load()?;
        state.history.retain(|line| !start.history.contains(line));
        state.history.splice(0..0, prompt.history().cloned());
        state.theme = theme.or(state.theme);
        LessonProgress::merge(
            &mut state.lessons,
            &start.lessons,
            &monitor.context().settings.lessons,
        );
        write(&self.path, STATE, &serde_json::to_vec(&state)?).and(run)
    }

    /// Saves the run of a monitor. Returns false if it is not a run to save.
    pub(crate) fn save_run_of(&self, monitor: &Monitor, kind: RunSource) -> anyhow::Result<bool> {
        let cx = &monitor.context();
        if !cx.is_run_saved() {
            return Ok(false);
        }
        let run = SavedRun::new(cx.timeline.run_tree(), cx.timeline.bookmarks());
        let content =
            serde_json::to_vec(&run.map_err(anyhow::Error::msg).context("cannot save the run")?)?;
        // A lecture that was only shown needs no copy, which would remove another run.
        if !cx.timeline.is_live()
            && self.kept_runs().values().any(|file| has_content(file, &content))
        {
            return Ok(false);
        }
        self.save_run(&content, kind).map(|()| true)
    }

    fn save_run(&self, content: &[u8], kind: RunSource) -> anyhow::Result<()> {
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_micros();
        let folder = self.path.join(RUNS);
        let name = |kind: RunSource| format!("run-{now:020}{}", kind.name_ending());
        // A run that the user has resumed and only looked at keeps its file and its kind. A copy would remove
        // another run, or make a piped run count as typed.
        if let Some(saved) = self.runs().into_iter().find(|file| has_content(file, content))
            && fs::rename(&saved, folder.join(name(RunSource::of(&saved)))).is_ok()
        {
            return Ok(());
        }
        write(&folder, &name(kind), content)?;
        let mut bytes = 0;
        for (age, file) in self.runs().iter().filter(|file| RunSource::of(file) == kind).enumerate()
        {
            bytes += fs::metadata(file).map_or(0, |metadata| metadata.len());
            if age >= self.saved_runs || age > 0 && bytes > RUN_BYTES_MAX {
                // Another monitor may have removed it.
                fs::remove_file(file).ok();
            }
        }
        Ok(())
    }

    /// Keeps a run under a name, until the user replaces it or removes its file.
    pub(crate) fn keep_run(&self, name: &str, content: &str, replace: bool) -> anyhow::Result<()> {
        let _lock = self.lock();
        let folder = self.path.join(KEPT);
        let file = format!("{name}.json");
        if !replace && folder.join(&file).exists() {
            let word = text(name.as_bytes());
            anyhow::bail!("a run named {name} already exists; use save! {word} to replace it");
        }
        write(&folder, &file, content.as_bytes())
    }

    /// Returns the runs that have a name, and their files.
    pub(crate) fn kept_runs(&self) -> BTreeMap<String, PathBuf> {
        let named = |entry: fs::DirEntry| {
            Some((entry.file_name().to_str()?.strip_suffix(".json")?.to_owned(), entry.path()))
        };
        fs::read_dir(self.path.join(KEPT))
            .into_iter()
            .flatten()
            .flatten()
            .filter_map(named)
            .collect()
    }

    /// Returns the files of the saved runs, newest first.
    pub fn runs(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.path.join(RUNS)).into_iter().flatten().flatten();
        let runs = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with("run-"));
        let mut files: Vec<_> = runs.map(|entry| entry.path()).collect();
        files.sort_by(|one, other| other.cmp(one));
        files
    }
}

fn has_content(file: &Path, content: &[u8]) -> bool {
    // The size rules out nearly all files, which may be large.
    fs::metadata(file).is_ok_and(|metadata| metadata.len() == content.len() as u64)
        && fs::read(file).is_ok_and(|bytes| bytes == content)
}

/// Replaces a file as a whole. A claim would refuse that, because the file is also an input.
fn write(folder: &Path, name: &str, bytes: &[u8]) -> anyhow::Result<()> {
    let written = || {
        private::create_folder(folder)?;
        let limit = FileKind::Recording.limit();
        if bytes.len() as u64 > limit {
            return Err(io::Error::other(format!("{name} would exceed {}", size(limit))));
        }
        atomic::write(&folder.join(name), bytes, Readers::Owner, IfExists::Replace)
    };
    written().with_context(|| format!("cannot save to {}", folder.display()))
}

const STATE: &str = "state.json";
const WINS: &str = "wins.json";
const RUNS: &str = "runs";
const KEPT: &str = "kept";

/// The total size from which older runs of a kind are removed.
const RUN_BYTES_MAX: u64 = 100_000_000;

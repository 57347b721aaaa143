//! The libraries of the starters, downloaded and compiled once for all submissions.
//!
//! Only the unchanged starters write to this cache, outside of the sandbox.

use std::ffi::OsStr;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::OnceLock;

use crate::processes::Notify;
use crate::sandbox::copy::copy_folder;
use crate::starter::{Language, WriteStarter};
use crate::submission::PROGRAM;
use crate::supervisor::supervised;
use epaxos_files::output::temporary_folder;

/// The place of Go's build cache, below the folder for caches.
pub(super) const GO: &str = "epaxos-lab/go-build";

/// The place where the starter in Python installs gRPC.
const PYTHON: &str = "epaxos-lab";

/// Remembers which starters were built.
#[derive(Debug)]
pub(super) struct Cache {
    write_starter: WriteStarter,
    go: OnceLock<()>,
    python: OnceLock<()>,
}

impl Cache {
    pub(super) fn new(write_starter: WriteStarter) -> Self {
        Self { write_starter, go: OnceLock::new(), python: OnceLock::new() }
    }

    /// Copies the part that a lab needs into its home.
    pub(super) fn copy_for(&self, lab: &Path, home: &Path, notify: Notify) -> io::Result<()> {
        let Some(caches) = caches() else { return Ok(()) };
        let (language, built, part) = match () {
            () if lab.join(".build").exists() => return Ok(()),
            () if lab.join("go.mod").exists() => (Language::Go, &self.go, GO),
            () if lab.join("requirements.txt").exists() => (Language::Python, &self.python, PYTHON),
            () => return Ok(()),
        };
        built.get_or_init(|| {
            notify("building the libraries of the starter, once for the class");
            // Without the cache, each submission builds its own, and reports why that fails.
            build_starter(language, self.write_starter, &caches).ok();
        });
        if !caches.join(part).is_dir() {
            return Ok(());
        }
        let is_of_go = |name: &str| Path::new(GO).ends_with(name);
        copy_folder(&caches.join(part), &home.join(".cache").join(part), is_of_go)
    }
}

/// Returns the user's folder for caches.
fn caches() -> Option<PathBuf> {
    let named = std::env::var_os("XDG_CACHE_HOME").filter(|path| !path.is_empty());
    named.map(PathBuf::from).or_else(|| Some(std::env::home_dir()?.join(".cache")))
}

fn build_starter(language: Language, write: WriteStarter, caches: &Path) -> io::Result<()> {
    let lab = temporary_folder("epaxos-starter-")?;
    write(language, lab.path())?;
    let program = lab.path().join(PROGRAM);
    let words = [program.as_os_str(), OsStr::new("client"), OsStr::new("--help")];
    let mut command = supervised(&std::env::current_exe()?, &words);
    command.env("GOCACHE", caches.join(GO)).stdout(Stdio::null()).stderr(Stdio::null());
    let mut supervisor = command.spawn()?;
    // The supervisor ends the build when its input closes, which `wait` would do.
    let _input = supervisor.stdin.take();
    supervisor.wait().map(drop)
}

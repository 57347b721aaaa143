//! Reads the sources of the project for other tests. Limits the places that open files.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

const GENERATED: &str = "crates/server/generated";

/// `build.rs` says why the server has a copy.
#[test]
fn the_generated_code_of_the_server_is_current() {
    for name in ["epaxos.v1.rs", "epaxos.v1.bin", "epaxos.storage.v1.rs", "plain/epaxos.v1.rs"] {
        let current = fs::read(Path::new(env!("OUT_DIR")).join("server").join(name)).unwrap();
        let copy = Path::new(env!("CARGO_MANIFEST_DIR")).join(GENERATED).join(name);
        if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
            fs::write(&copy, &current).unwrap();
        }
        let is_current = fs::read(&copy).unwrap() == current;
        assert!(is_current, "{name} is outdated; run this test with UPDATE_GOLDENFILES=1");
    }
}

/// A recording must replay in a browser, where pointers have half the size. Only gates ask for the size of a message.
#[test]
fn no_step_depends_on_the_size_of_a_type() {
    for (path, text) in sources("crates/protocol/src") {
        let asks = code(&text).any(|(_, line)| line.contains("size_of::<"));
        assert!(!asks || path.ends_with("message.rs"), "{}", path.display());
    }
}

/// The model also serves a pipe, which has neither cells nor keys.
#[test]
fn the_model_of_the_monitor_imports_no_terminal_types() {
    for (path, text) in sources("crates/screens/src/model") {
        for (number, line) in code(&text) {
            let words = ["ratatui", "crate::input", "KeyPress"];
            assert!(!words.iter().any(|word| line.contains(word)), "{}:{number}", path.display());
        }
    }
}

/// CI selects the long tests by their names, so one with another name would never run.
#[test]
fn each_long_test_has_its_prefix() {
    for (path, text) in ["crates", "src", "tests"].into_iter().flat_map(sources) {
        for test in text.split("#[ignore = \"long\"]\n").skip(1) {
            let (_, rest) = test.split_once("fn ").unwrap();
            let (name, _) = rest.split_once('(').unwrap();
            assert!(name.starts_with("long_"), "{}: {name}", path.display());
        }
    }
}

/// Files outside `epaxos-files` and the `inbox` that open files themselves, with the reason.
const OPENS_FILES: &[(&str, &str)] = &[
    ("cli/interrupt.rs", "reads the state of the process from /proc"),
    ("replica/memory.rs", "reads the memory limits of the process from /proc and /sys"),
    ("cli/resources.rs", "counts the open files of the process"),
    ("processes.rs", "writes to a temporary folder, and creates the log files of replicas"),
    ("cli/grade/starter/files.rs", "writes new files, which no user names"),
    ("submission/program.rs", "reads the first line of a program, which may be a binary"),
    ("storage/folder.rs", "creates the data folder and lists its files"),
    ("storage/private.rs", "lists a folder, to tell whether it is ours"),
    ("live/file_limit.rs", "tests whether the system can open another file"),
    ("tui/state_folder.rs", "lists and replaces its own files, which no user names"),
];

/// `epaxos-files` applies the same rules to all files that a user names: encoding, size, and no output
/// over an input. The `inbox` unpacks the work of a class, which no user names file by file.
#[test]
fn one_module_opens_files() {
    let calls =
        ["File::open", "File::create", "File::options", "OpenOptions", "fs::read", "fs::write"];
    let mut unused: BTreeSet<&str> = OPENS_FILES.iter().map(|(path, _)| *path).collect();
    for (path, text) in
        ["src", "crates/grade/src", "crates/server/src"].into_iter().flat_map(sources)
    {
        let name = path.to_string_lossy().split_once("src/").expect("a source").1.to_owned();
        if name.starts_with("inbox/") {
            continue;
        }
        for (number, line) in
            code(&text).filter(|(_, line)| calls.iter().any(|call| line.contains(call)))
        {
            let known = OPENS_FILES.iter().any(|(path, _)| *path == name);
            assert!(known, "{name}:{number} opens a file; use `files`: {line}");
            unused.remove(name.as_str());
        }
    }
    assert!(unused.is_empty(), "no longer open files: {unused:?}");
}

/// Returns the source folder of each package.
pub fn packages() -> Vec<String> {
    let crates = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("crates"));
    let names = crates.expect("the packages").map(|entry| entry.expect("an entry").path());
    let folders = names
        .filter(|path| path.is_dir())
        .map(|path| format!("crates/{}/src", path.file_name().expect("a name").display()));
    folders.chain(["src".to_owned()]).collect()
}

/// Returns every Rust file below `folder` with its text.
pub fn sources(folder: &str) -> Vec<(PathBuf, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut folders = vec![root.join(folder)];
    let mut files = Vec::new();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("a folder of sources") {
            let path = entry.expect("an entry").path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                let text = fs::read_to_string(&path).expect("a source");
                files.push((path.strip_prefix(root).expect("below the root").to_owned(), text));
            }
        }
    }
    files.sort();
    files
}

/// Returns the numbered lines of a file, without comments and without its test module.
pub fn code(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let lines = text.lines().zip(1..).map(|(line, number)| (number, line.trim()));
    lines
        .take_while(|(_, line)| !line.starts_with("mod tests {"))
        .filter(|(_, line)| !line.starts_with("//"))
}

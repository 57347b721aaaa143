//! Reads the sources of the project for other tests, and limits the length of files.

use std::fs;
use std::path::{Path, PathBuf};

const FILE_LINES_MAX: usize = 600;

#[test]
fn files_are_short() {
    let files = ["crates", "src", "tests"].into_iter().flat_map(sources);
    // Released files never change.
    for (path, text) in files.filter(|(path, _)| !path.starts_with("tests/released")) {
        let lines = text.lines().count();
        assert!(lines <= FILE_LINES_MAX, "{} has {lines} lines", path.display());
    }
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

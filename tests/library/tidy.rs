//! Rules for the sources that the compiler does not check: the dependencies between modules, the
//! purity of some modules, and the length of files.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// Each module and the modules that it may name besides itself. The core comes first and names
/// none. The simulated cluster (`sim`) and the live cluster (`node`) do not name each other, and `tui`
/// does not name the live one.
const LAYERS: &[(&str, &[&str])] = &[
    ("epaxos", &[]),
    ("kv", &["epaxos"]),
    ("observe", &["epaxos", "kv"]),
    ("check", &["epaxos", "kv", "observe"]),
    ("explain", &["epaxos", "kv", "observe"]),
    ("export", &["epaxos", "kv", "observe", "check", "explain"]),
    ("control", &["epaxos", "kv", "observe"]),
    ("script", &["epaxos", "kv", "observe", "explain", "control"]),
    ("sim", &["epaxos", "kv", "observe", "check", "explain", "control", "script"]),
    ("timeline", &["epaxos", "kv", "observe", "check", "explain", "control", "script", "sim"]),
    (
        "lesson",
        &["epaxos", "kv", "observe", "check", "explain", "control", "script", "sim", "timeline"],
    ),
    ("files", &[]),
    ("config", &["epaxos", "files"]),
    ("security", &["epaxos"]),
    ("net", &["epaxos", "config", "security"]),
    ("storage", &["epaxos", "kv", "net"]),
    (
        "node",
        &[
            "epaxos", "kv", "observe", "explain", "control", "script", "config", "security", "net",
            "storage",
        ],
    ),
    ("bench", &["epaxos", "observe", "script", "sim", "security", "net", "node"]),
    (
        "grade",
        &[
            "epaxos", "kv", "observe", "check", "explain", "control", "script", "sim", "timeline",
            "lesson", "config", "security", "net", "node",
        ],
    ),
    (
        "tui",
        &[
            "epaxos", "kv", "observe", "check", "explain", "export", "control", "script", "sim",
            "timeline", "lesson", "files",
        ],
    ),
    (
        "tools",
        &[
            "epaxos", "kv", "observe", "check", "explain", "export", "control", "script", "sim",
            "timeline", "lesson", "config", "files",
        ],
    ),
    (
        "cli",
        &[
            "epaxos", "kv", "observe", "check", "explain", "export", "control", "script", "sim",
            "timeline", "lesson", "files", "config", "security", "net", "storage", "node", "bench",
            "grade", "tui", "tools",
        ],
    ),
];

/// Modules whose output depends only on their input, with the crates that they may use.
const PURE: &[(&str, &[&str])] = &[
    ("epaxos", &["hashbrown", "hipstr", "rustc_hash", "serde", "smallvec", "smol_str", "strum"]),
    ("kv", &["serde"]),
    ("observe", &["hdrhistogram", "serde", "serde_json"]),
    ("check", &["serde", "serde_json", "strsim", "strum", "thiserror"]),
    ("explain", &[]),
    ("export", &["ascii_dag", "serde_json", "strum", "unicode_width"]),
    ("control", &["serde"]),
    ("script", &["clap", "humantime", "shlex", "thiserror"]),
    ("sim", &["fastrand", "strum"]),
    (
        "timeline",
        &[
            "base64",
            "fastrand",
            "miniz_oxide",
            "postcard",
            "serde",
            "serde_json",
            "shlex",
            "strum",
            "thiserror",
        ],
    ),
    ("lesson", &["strum", "thiserror"]),
];

/// Paths that a pure module must not name.
const IMPURE: &[&str] = &[
    "std::time::Instant",
    "std::time::SystemTime",
    "std::net",
    "std::fs",
    "std::thread",
    "std::env",
    "std::process",
    "std::io",
    "thread_rng",
    "RandomState",
];

const FILE_LINES_MAX: usize = 600;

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

/// Returns every source of both packages, with its path below `src` or `core/src`.
pub fn modules() -> Vec<(PathBuf, String)> {
    let of = |folder: &'static str| {
        let below = move |path: PathBuf| path.strip_prefix(folder).expect("a source").to_owned();
        sources(folder).into_iter().map(move |(path, text)| (below(path), text))
    };
    of("core/src").chain(of("src")).collect()
}

/// Returns the top-level module of a source.
fn module(path: &Path) -> String {
    let first = path.components().next().expect("a file has a name");
    first.as_os_str().to_string_lossy().trim_end_matches(".rs").to_owned()
}

/// Returns the numbered lines of a file, without comments and without its test module.
pub fn code(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let lines = text.lines().zip(1..).map(|(line, number)| (number, line.trim()));
    lines
        .take_while(|(_, line)| !line.starts_with("mod tests {"))
        .filter(|(_, line)| !line.starts_with("//"))
}

#[test]
fn modules_name_only_those_below_them() {
    for (path, text) in modules() {
        let module = module(&path);
        if ["lib", "main"].contains(&module.as_str()) {
            continue;
        }
        let (_, allowed) = LAYERS
            .iter()
            .find(|(name, _)| *name == module)
            .unwrap_or_else(|| panic!("{} is missing in LAYERS", path.display()));
        for (number, line) in code(&text) {
            assert!(
                !line.contains("crate::{"),
                "{}:{number} groups crate paths; write one path per line",
                path.display(),
            );
            for named in line.split("crate::").skip(1) {
                let named: String =
                    named.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
                let known = LAYERS.iter().any(|(name, _)| *name == named);
                assert!(
                    !known || named == module || allowed.contains(&named.as_str()),
                    "{}:{number} {module} names {named}",
                    path.display(),
                );
            }
        }
    }
}

#[test]
fn pure_modules_have_no_side_effects() {
    for (path, text) in modules() {
        let module = module(&path);
        let Some((_, crates)) = PURE.iter().find(|(name, _)| *name == module) else { continue };
        if path.ends_with("tests.rs") || path.components().any(|part| part.as_os_str() == "tests") {
            continue;
        }
        for (number, line) in code(&text) {
            for impure in IMPURE {
                assert!(!line.contains(impure), "{}:{number} names {impure}", path.display());
            }
            if let Some(used) = line.strip_prefix("use ").or_else(|| line.strip_prefix("pub use "))
            {
                let first = used.split("::").next().expect("a path has a first part");
                let own = ["crate", "std", "super", "self"].contains(&first);
                assert!(own || crates.contains(&first), "{}:{number} uses {first}", path.display());
            }
        }
    }
}

#[test]
fn files_are_short() {
    for folder in ["core", "src", "tests"] {
        for (path, text) in sources(folder) {
            let lines = text.lines().count();
            assert!(lines <= FILE_LINES_MAX, "{} has {lines} lines", path.display());
        }
    }
}

/// The table of modules in the architecture document must equal [`LAYERS`].
#[test]
fn the_architecture_document_has_the_layers() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let text = fs::read_to_string(root.join("docs/ARCHITECTURE.md")).expect("a document");
    let (_, table) =
        text.split_once("<!-- compared with tests/library/tidy.rs -->").expect("the table");
    let names = |cell: &str| cell.split('`').skip(1).step_by(2).map(str::to_owned).collect();
    let rows = table.trim_start().lines().skip(2).take_while(|line| line.starts_with('|'));
    let documented: Vec<(String, Vec<String>)> = rows
        .map(|row| {
            let cells: Vec<&str> = row.split('|').collect();
            (cells[1].trim().trim_matches('`').to_owned(), names(cells[2]))
        })
        .collect();
    let layers = LAYERS.iter().map(|(module, below)| {
        ((*module).to_owned(), below.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>())
    });
    assert_eq!(documented, layers.collect::<Vec<_>>());
}

/// Words that readers do not understand, or that have another meaning in this field, with the words to
/// use.
const REPLACED_WORDS: &[(&str, &str)] = &[
    ("whoever", "name the subject, such as a replica or a client"),
    ("nobody", "no replica, no client"),
    ("somebody", "a replica, a client, a user"),
    ("let go", "truncate"),
    ("lets go", "truncates"),
    ("letting go", "truncation"),
    ("left behind", "lagging"),
    ("anew", "again"),
    ("hearsay", "inferred events"),
    ("astray", "diverges"),
    ("multiverse", "timeline, run tree"),
    ("cockpit", "overview"),
    ("garbled", "malformed"),
    ("deeds", "commands"),
    ("twin", "duplicate"),
    ("waiter", "responder"),
    ("nameless", "anonymous"),
    ("is told", "receives, learns"),
    ("are told", "receive, learn"),
    ("is had", "name what happens"),
];

/// Sources, documents and texts of the program must use the words of the glossary.
#[test]
fn texts_use_the_words_of_the_field() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut folders = vec![root.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("a folder") {
            let path = entry.expect("an entry").path();
            let name = path.file_name().expect("a name").to_string_lossy().into_owned();
            if path.is_dir() {
                // Released files never change.
                if !name.starts_with('.') && name != "target" && !path.ends_with("tests/released") {
                    folders.push(path);
                }
                continue;
            }
            let kinds = ["rs", "md", "txt", "lesson", "proto", "script"];
            let is_text = path.extension().is_some_and(|own| kinds.iter().any(|kind| own == *kind));
            if !is_text || ["tidy.rs", "former_names.rs", "released.rs"].contains(&name.as_str()) {
                continue;
            }
            let text = fs::read_to_string(&path).expect("a text").to_lowercase();
            let lines = text.lines().zip(1..);
            for (line, number) in lines {
                for (word, better) in REPLACED_WORDS {
                    assert!(
                        !contains_word(line, word),
                        "{}:{number} says \"{word}\"; write: {better}",
                        path.display(),
                    );
                }
            }
        }
    }
}

/// Words with which a heading cannot begin: it names a topic, or a task in the imperative.
const NO_HEADINGS: &[&str] = &[
    "what", "who", "whom", "where", "when", "whether", "how", "which", "there", "so", "and", "but",
    "it", "this", "is", "are", "be",
];

#[test]
fn headings_name_a_topic_or_a_task() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let documents = fs::read_dir(root.join("docs")).expect("the documents");
    let documents = documents.map(|entry| entry.expect("an entry").path());
    for path in documents.chain([root.join("README.md")]) {
        let text = fs::read_to_string(&path).expect("a document");
        let fences = text.lines().scan(false, |code, line| {
            *code ^= line.starts_with("```");
            Some((*code, line))
        });
        for (_, heading) in fences.filter(|(code, line)| !code && line.starts_with('#')) {
            let first = heading.trim_start_matches('#').split_whitespace().next().unwrap_or("");
            let first = first.to_lowercase();
            assert!(!NO_HEADINGS.contains(&first.as_str()), "{}: {heading}", path.display());
        }
    }
}

/// A type name has one meaning in the whole program.
#[test]
fn type_names_are_unique() {
    let mut known: BTreeMap<String, PathBuf> = BTreeMap::new();
    for (path, text) in modules() {
        let is_test = path.ends_with("tests.rs") || path.iter().any(|part| part == "tests");
        for (_, line) in code(&text).filter(|_| !is_test) {
            let mut words = line.split(|c: char| !c.is_alphanumeric() && c != '_');
            let defines = |word: &str| ["struct", "enum", "trait"].contains(&word);
            let visible = |word: &&str| !["pub", "super", "crate", ""].contains(word);
            if !words.by_ref().find(visible).is_some_and(defines) {
                continue;
            }
            let name = words.next().expect("a type has a name").to_owned();
            if let Some(other) = known.insert(name.clone(), path.clone()) {
                panic!("{name} is a type in {} and in {}", other.display(), path.display());
            }
        }
    }
}

/// Whether a line contains a word that is not part of a longer one.
pub fn contains_word(line: &str, word: &str) -> bool {
    line.match_indices(word).any(|(start, _)| {
        let before = line[..start].chars().next_back();
        let after = line[start + word.len()..].chars().next();
        [before, after].into_iter().flatten().all(|c| !c.is_alphanumeric())
    })
}

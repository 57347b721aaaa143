//! The files of a module must not depend on each other in a circle, so that a reader can begin with
//! the files that need no others.

use std::collections::{BTreeMap, BTreeSet};

use crate::tidy::{code, contains_word, modules};

/// Cycles that stay, by the path that all their files share, with the reason. `docs/ARCHITECTURE.md`
/// explains them.
const CYCLES: &[(&str, &str)] = &[
    ("epaxos::replica", "each file has the methods of `Replica` for one phase, and their state"),
    ("node::live", "`lockstep.rs` has the methods of `LiveCluster` for lockstep, and their state"),
    ("tui", "the files of `context/` have the methods of `Context`, which all panes and keys use"),
];

/// The path of a module or an item, without `crate`: `["check", "fact", "Fact"]`.
type ItemPath = Vec<String>;

/// The sources of the crate.
struct Sources {
    /// The code of each file, by its module.
    files: BTreeMap<ItemPath, String>,
    /// For each file, the names that it exports from other files, with their paths.
    exports: BTreeMap<ItemPath, BTreeMap<String, ItemPath>>,
}

impl Sources {
    fn read() -> Self {
        let mut files = BTreeMap::new();
        for (path, text) in modules() {
            let relative = path.with_extension("");
            let names = relative.iter().map(|part| part.to_string_lossy().into_owned());
            let module: ItemPath = names.filter(|name| name != "mod").collect();
            if !module.iter().any(|name| name == "tests") {
                let lines: Vec<&str> = code(&text).map(|(_, line)| line).collect();
                files.insert(module, lines.join("\n"));
            }
        }
        let mut all = Self { files, exports: BTreeMap::new() };
        for (module, text) in &all.files {
            let uses = text.split(';').map(str::trim).filter(|part| part.starts_with("pub use "));
            let paths = uses.flat_map(|part| all.paths(module, part));
            let exports = paths.map(|path| (path.last().expect("a name").clone(), path)).collect();
            all.exports.insert(module.clone(), exports);
        }
        all
    }

    /// Returns the paths in a part of a file. `use a::{b, c}` contains two paths.
    fn paths(&self, module: &ItemPath, text: &str) -> Vec<ItemPath> {
        let mut found = Vec::new();
        let is_path = |c: char| c.is_alphanumeric() || c == '_' || c == ':';
        let mut rest = text;
        while let Some(start) = rest.find(is_path) {
            let end = rest[start..].find(|c| !is_path(c)).map_or(rest.len(), |len| start + len);
            // `text.parse::<u64>()` calls a method.
            let is_method = rest[..start].ends_with('.');
            let path = if is_method { "" } else { &rest[start..end] };
            rest = &rest[end..];
            let Some(mut path) = self.absolute(module, path) else { continue };
            match rest.strip_prefix('{').filter(|_| path.last().is_some_and(String::is_empty)) {
                None => found.push(path),
                Some(list) => {
                    path.pop();
                    let (list, after) = list.split_once('}').expect("the list has an end");
                    let names = list.split(',').map(str::trim).filter(|name| !name.is_empty());
                    found.extend(names.map(|name| {
                        let name = name.split([' ', ':']).next().expect("a name").to_owned();
                        let own = (name != "self").then_some(name);
                        path.iter().cloned().chain(own).collect()
                    }));
                    rest = after;
                }
            }
        }
        found
    }

    /// Returns the full path for a path in a module; `None` for a path into another crate.
    fn absolute(&self, module: &ItemPath, path: &str) -> Option<ItemPath> {
        let mut names = path.split("::").map(str::to_owned).peekable();
        let first = names.peek().filter(|_| path.contains("::"))?.clone();
        let mut base = module.clone();
        let child = [&module[..], std::slice::from_ref(&first)].concat();
        match first.as_str() {
            "crate" => base.clear(),
            "self" | "super" => {}
            _ if self.files.contains_key(&child) => {
                return Some([&base[..], &names.collect::<Vec<_>>()].concat());
            }
            _ => return None,
        }
        while names.next_if(|name| ["crate", "self"].contains(&name.as_str())).is_some() {}
        while names.next_if(|name| name == "super").is_some() {
            base.pop();
        }
        Some(base.into_iter().chain(names).collect())
    }

    /// Returns the file that defines an item. Follows `pub use`.
    fn file(&self, path: &ItemPath) -> Option<ItemPath> {
        let lengths = (1..=path.len()).rev();
        let len = lengths.into_iter().find(|len| self.files.contains_key(&path[..*len]))?;
        let module = path[..len].to_vec();
        let exported = path.get(len).and_then(|name| self.exports.get(&module)?.get(name));
        match exported {
            Some(other) if other != path => self.file(other),
            _ => Some(module),
        }
    }

    /// Returns the other files of its top-level module that a file names.
    fn named(&self, module: &ItemPath) -> BTreeSet<ItemPath> {
        // A file that only exports an item does not depend on it.
        let text = self.files[module].split_inclusive(';');
        let text: String = text.filter(|part| !part.trim().starts_with("pub use ")).collect();
        // Only the names of types are unique enough to find their uses.
        let is_used =
            |name: &str| name.starts_with(char::is_uppercase) && contains_word(&text, name);
        let exports = self.exports[module].iter().filter(|(name, _)| is_used(name));
        let used = exports.map(|(_, path)| path.clone());
        let paths = self.paths(module, &text).into_iter().chain(used);
        let files = paths.filter_map(|path| self.file(&path));
        files.filter(|other| other != module && other[0] == module[0]).collect()
    }
}

#[test]
fn files_do_not_depend_on_each_other_in_a_circle() {
    let sources = Sources::read();
    let named: BTreeMap<&ItemPath, BTreeSet<ItemPath>> =
        sources.files.keys().map(|module| (module, sources.named(module))).collect();
    let reaches = |from: &ItemPath, to: &ItemPath| {
        let (mut seen, mut open) = (BTreeSet::new(), vec![from]);
        while let Some(module) = open.pop() {
            if seen.insert(module) {
                open.extend(&named[module]);
            }
        }
        seen.contains(to)
    };
    let mut cycles = Vec::new();
    let mut unused: BTreeSet<&str> = CYCLES.iter().map(|(path, _)| *path).collect();
    for (module, others) in &named {
        for other in others.iter().filter(|other| reaches(other, module)) {
            let (from, to) = (module.join("::"), other.join("::"));
            let is_within = |path: &str, file: &str| {
                file.strip_prefix(path)
                    .is_some_and(|rest| rest.is_empty() || rest.starts_with("::"))
            };
            let known =
                CYCLES.iter().find(|(path, _)| is_within(path, &from) && is_within(path, &to));
            match known {
                Some((path, _)) => _ = unused.remove(path),
                None => cycles.push(format!("{from} and {to}")),
            }
        }
    }
    assert!(
        cycles.is_empty(),
        "files need each other: {cycles:#?}; move what both need to one of them or to a third file"
    );
    assert!(unused.is_empty(), "no longer cycles: {unused:?}");
}

/// Files outside `src/files` that open files themselves, with the reason.
const OPENS_FILES: &[(&str, &str)] = &[
    ("cli/interrupt.rs", "reads the state of the process from /proc"),
    ("cli/resources.rs", "counts the open files of the process"),
    ("grade/processes.rs", "writes to a temporary folder, and creates the log files of replicas"),
    ("grade/submission.rs", "lists the folders of a class, and opens none of their files"),
    ("storage/folder.rs", "creates the data folder and lists its files"),
    ("node/starved.rs", "tests whether the system can open another file"),
    ("tui/state_folder.rs", "lists and replaces its own files, which no user names"),
];

/// `src/files` applies the same rules to all files that a user names: encoding, size, and no output
/// over an input.
#[test]
fn one_module_opens_files() {
    let calls =
        ["File::open", "File::create", "File::options", "OpenOptions", "fs::read", "fs::write"];
    let mut unused: BTreeSet<&str> = OPENS_FILES.iter().map(|(path, _)| *path).collect();
    for (path, text) in modules() {
        let name = path.to_string_lossy().into_owned();
        if name.starts_with("files") {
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

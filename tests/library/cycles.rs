//! The files of a package must not depend on each other in a circle, and neither must its top-level
//! modules. A reader can then begin with those that need no others.

use std::collections::{BTreeMap, BTreeSet};

use petgraph::algo::tarjan_scc;
use petgraph::graphmap::DiGraphMap;

use crate::sources::{code, packages, sources};

/// Modules whose files may need each other, because they hold the methods of one type.
const ONE_TYPE: &[(&str, &str)] = &[
    ("crates/protocol/src", "replica"),       // `Replica`
    ("crates/server/src", "replica::driver"), // `Driver`
    ("crates/server/src", "live::cluster"),   // `LiveCluster`
];

/// The path of a module or an item, without `crate`: `["check", "fact", "Fact"]`.
type ItemPath = Vec<String>;

/// The sources of a package.
struct Sources {
    /// The code of each file, by its module. Exports are left out: they create no dependency.
    files: BTreeMap<ItemPath, String>,
    /// For each file, the names that it exports from other files, with their paths.
    exports: BTreeMap<ItemPath, BTreeMap<String, ItemPath>>,
}

impl Sources {
    fn read(folder: &str) -> Self {
        let (mut files, mut exported) = (BTreeMap::new(), Vec::new());
        for (path, text) in sources(folder) {
            let relative = path.strip_prefix(folder).expect("a source").with_extension("");
            let names = relative.iter().map(|part| part.to_string_lossy().into_owned());
            let module: ItemPath = names.filter(|name| name != "mod" && name != "lib").collect();
            if !module.iter().any(|name| name == "tests") {
                let (exports, rest) = split_exports(&text);
                files.insert(module.clone(), rest);
                exported.push((module, exports));
            }
        }
        let mut all = Self { files, exports: BTreeMap::new() };
        for (module, text) in exported {
            let paths = all.paths(&module, &text).into_iter();
            let exports = paths.map(|path| (path.last().expect("a name").clone(), path)).collect();
            all.exports.insert(module, exports);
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
        let len = (0..=path.len()).rev().find(|len| self.files.contains_key(&path[..*len]))?;
        let module = path[..len].to_vec();
        let exported = path.get(len).and_then(|name| self.exports.get(&module)?.get(name));
        match exported {
            Some(other) if other != path => self.file(&[&other[..], &path[len + 1..]].concat()),
            _ => Some(module),
        }
    }

    /// Returns the other files that a file names.
    fn named(&self, module: &ItemPath) -> BTreeSet<ItemPath> {
        let text = &self.files[module];
        // Only the names of types are unique enough to find their uses.
        let is_used =
            |name: &str| name.starts_with(char::is_uppercase) && contains_word(text, name);
        let exports = self.exports[module].iter().filter(|(name, _)| is_used(name));
        let used = exports.map(|(_, path)| path.clone());
        let paths = self.paths(module, text).into_iter().chain(used);
        let files = paths.filter_map(|path| self.file(&path));
        files.filter(|other| other != module).collect()
    }
}

/// Returns the `pub use` statements of a file, and its other code.
fn split_exports(text: &str) -> (String, String) {
    let (mut exports, mut rest, mut is_export) = (String::new(), String::new(), false);
    for (_, line) in code(text) {
        is_export |= line.starts_with("pub") && line.split(' ').nth(1) == Some("use");
        let part = if is_export { &mut exports } else { &mut rest };
        part.extend([line, "\n"]);
        is_export &= !line.ends_with(';');
    }
    (exports, rest)
}

/// Whether a text contains a word that is not part of a longer one.
fn contains_word(text: &str, word: &str) -> bool {
    text.match_indices(word).any(|(start, _)| {
        let before = text[..start].chars().next_back();
        let after = text[start + word.len()..].chars().next();
        [before, after].into_iter().flatten().all(|c| !c.is_alphanumeric())
    })
}

/// Returns the imports that lie on a circle between units. `unit` names the unit of a file.
fn circles(folder: &str, unit: impl Fn(&ItemPath) -> String) -> BTreeSet<String> {
    let sources = Sources::read(folder);
    let imports = sources.files.keys().flat_map(|from| {
        sources.named(from).into_iter().map(|to| {
            (unit(from), unit(&to), format!("{folder}: {} uses {}", from.join("::"), to.join("::")))
        })
    });
    let imports: Vec<_> = imports.filter(|(from, to, _)| from != to).collect();
    // `main.rs` imports the library by the name of its package.
    let has_modules = sources.files.keys().flatten().any(|name| name != "main");
    assert!(!imports.is_empty() || !has_modules, "found no imports in {folder}");
    let graph: DiGraphMap<&String, ()> = imports.iter().map(|(from, to, _)| (from, to)).collect();
    let components = tarjan_scc(&graph);
    let is_circular =
        |from, to| components.iter().any(|all| all.contains(&from) && all.contains(&to));
    let circular = imports.iter().filter(|(from, to, _)| is_circular(from, to));
    circular.map(|(.., import)| import.clone()).collect()
}

#[test]
fn files_do_not_depend_on_each_other_in_a_circle() {
    let mut found = BTreeSet::new();
    for folder in packages() {
        found.extend(circles(&folder, |file| {
            let file = format!("{}::", file.join("::"));
            let own = ONE_TYPE.iter().filter(|(package, _)| *package == folder);
            let mut modules = own.map(|(_, module)| format!("{module}::"));
            modules.find(|module| file.starts_with(module)).unwrap_or(file)
        }));
    }
    assert!(found.is_empty(), "{found:#?}; move what both need to one file or to a third");
}

#[test]
fn top_level_modules_do_not_depend_on_each_other_in_a_circle() {
    let top = |file: &ItemPath| file.first().cloned().unwrap_or_default();
    let found: Vec<_> = packages().iter().flat_map(|folder| circles(folder, top)).collect();
    assert!(found.is_empty(), "{found:#?}; move what both need to one module or to a third");
}

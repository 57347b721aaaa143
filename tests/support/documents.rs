//! Reads the documents that tests compare with the program.

use std::fs;
use std::path::Path;

/// Returns the text of a document.
pub fn read(name: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs").join(name);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Returns the guides: the pages for learners, teachers and operators, in the order of the index.
#[allow(dead_code, reason = "some tests read single documents")]
pub fn guides() -> Vec<String> {
    let index = read("README.md");
    let links = index.split("](").skip(1).filter_map(|rest| rest.split_once(')'));
    let is_guide = |link: &&str| {
        ["learn/", "teach/", "operate/"].iter().any(|folder| link.starts_with(folder))
    };
    let mut guides = Vec::new();
    for link in links.map(|(link, _)| link).filter(is_guide) {
        if !guides.iter().any(|known| known == link) {
            guides.push(link.to_owned());
        }
    }
    guides
}

/// Compares a generated document with its file. With `UPDATE_GOLDENFILES`, writes it instead.
#[allow(dead_code, reason = "some tests only read documents")]
pub fn assert_generated(name: &str, text: &str) {
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        write(name, text);
    }
    assert_eq!(read(name), text, "UPDATE_GOLDENFILES=1 updates {name}");
}

/// Writes a document if its text has changed.
#[allow(dead_code, reason = "some tests only read documents")]
pub fn write(name: &str, text: &str) {
    if text != read(name) {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs").join(name);
        fs::write(&path, text).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    }
}

/// Returns the part of a document below a heading, up to the next heading of the same or a higher
/// level.
#[allow(dead_code, reason = "some tests read whole documents")]
pub fn section<'a>(document: &'a str, heading: &str) -> &'a str {
    let start = document
        .find(&format!("\n{heading}\n"))
        .unwrap_or_else(|| panic!("the document has no heading \"{heading}\""));
    let body = &document[start + heading.len() + 2..];
    let level = heading.bytes().take_while(|byte| *byte == b'#').count();
    let ends = (1..=level).filter_map(|level| body.find(&format!("\n{} ", "#".repeat(level))));
    &body[..ends.min().unwrap_or(body.len())]
}

/// Returns the fenced blocks of one language.
pub fn blocks<'a>(text: &'a str, language: &str) -> Vec<&'a str> {
    let open = format!("\n```{language}\n");
    let body = |part: &'a str| part.split("\n```").next().expect("a split has a first part");
    text.split(open.as_str()).skip(1).map(body).collect()
}

/// Returns the rows of all tables, without headings. The cells have no backticks.
#[allow(dead_code, reason = "some tests read no tables")]
pub fn rows(text: &str) -> Vec<Vec<String>> {
    let cells = |line: &str| -> Vec<String> {
        line.trim_matches('|').split('|').map(|cell| cell.trim().replace('`', "")).collect()
    };
    let lines: Vec<_> = text.lines().filter(|line| line.starts_with('|')).collect();
    let is_heading = |index: usize| lines.get(index + 1).is_some_and(|next| next.starts_with("|-"));
    let bodies = lines
        .iter()
        .enumerate()
        .filter(|(index, line)| !line.starts_with("|-") && !is_heading(*index));
    bodies.map(|(_, line)| cells(line)).collect()
}

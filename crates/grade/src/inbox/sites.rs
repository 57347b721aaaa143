//! The names that course sites give to the files of a download.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::{Captures, Regex};

use crate::inbox::names::is_known_extra;

/// The parts of such a name.
#[derive(Debug)]
pub(crate) struct SiteName {
    /// The name and the id, since two students may share a name.
    pub student: String,
    /// What the student has called the file.
    pub own_name: String,
    /// The id of the file or its time, which grow with each upload.
    pub order: Option<i64>,
    pub is_late: bool,
    /// Whether people give such names too.
    pub is_doubtful: bool,
}

pub(crate) fn parse(name: &str) -> Option<SiteName> {
    let found = PATTERNS.iter().find_map(|pattern| pattern.captures(name))?;
    let found =
        if found.name("number").is_some() { of_group(name).unwrap_or(found) } else { found };
    let part = |name| found.name(name).map(|part| part.as_str());
    let file = part("file").unwrap_or(name);
    Some(SiteName {
        student: ["name", "id"].into_iter().filter_map(part).collect::<Vec<_>>().join("_"),
        own_name: if part("number").is_some() { without_version(file) } else { file.to_owned() },
        order: part("number").or(part("time")).and_then(|own| own.replace('-', "").parse().ok()),
        is_late: part("late").is_some(),
        is_doubtful: part("number").is_some() && part("late").or(part("anonymous")).is_none(),
    })
}

/// Canvas keeps the number at the end of a group's name: `team_12_4567_890123_lab.zip`. A student's own file name may
/// begin with a number too, but a user's id is seldom as short as that of a group, and lies below those of new files.
fn of_group(name: &str) -> Option<Captures<'_>> {
    static GROUP: LazyLock<Regex> = LazyLock::new(|| {
        let group = r"(?<name>(?:[^_]|_[^0-9])+_[0-9]{1,3}|.*(?:team|group)_[0-9]+)";
        let rest = r"(?:(?<number>[1-9][0-9]*)_(?<file>.+)|(?:text|link)\.html)";
        Regex::new(&format!("^{group}_(?<id>[1-9][0-9]+)_{rest}$")).expect("a valid pattern")
    });
    let found = GROUP.captures(name)?;
    let value = |part| found.name(part)?.as_str().parse::<u64>().ok();
    value("number").is_none_or(|file| Some(file) > value("id")).then_some(found)
}

/// Parses the names of one folder. `cs_425_3_ann` and `cs_425_3_ben` only resemble the names of Canvas, whose download
/// has students of different names and ids, or else a few files with different ids.
pub(crate) fn parse_all(names: &[&str]) -> Vec<Option<SiteName>> {
    let mut all: Vec<_> = names.iter().map(|name| parse(name)).collect();
    let (people, ids): (BTreeSet<_>, BTreeSet<_>) = all
        .iter()
        .flatten()
        .filter_map(|own| own.student.rsplit_once('_'))
        .map(|(name, id)| (name.to_lowercase(), id))
        .unzip();
    if people.len() > 1 && ids.len() > 1 {
        for own in all.iter_mut().flatten() {
            own.is_doubtful &= own.order < Some(FILE_ID_MIN);
        }
    }
    let file_ids: Vec<_> =
        all.iter().flatten().filter(|own| own.is_doubtful).map(|own| own.order).collect();
    if file_ids.len() > FEW_FILES || file_ids.iter().collect::<BTreeSet<_>>().len() < file_ids.len()
    {
        for name in &mut all {
            name.take_if(|own| own.is_doubtful);
        }
    }
    all
}

/// Returns whether these are the entries of a download with several students. It may have a few other files.
pub(crate) fn is_download<'a>(names: impl Iterator<Item = &'a str>) -> bool {
    let names: BTreeSet<_> = names.filter(|name| !is_known_extra(name)).collect();
    let mut uploads: Vec<_> =
        parse_all(&Vec::from_iter(names.clone())).into_iter().flatten().collect();
    uploads.retain(|own| !own.is_doubtful);
    2 * uploads.len() > names.len() && uploads.iter().any(|own| own.student != uploads[0].student)
}

/// Canvas numbers a file that a student uploads again: `replica-1.py`.
fn without_version(file: &str) -> String {
    static VERSION: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"-[0-9]+(\.[^.]+)?$").expect("a valid pattern"));
    VERSION.replace(file, "$1").into_owned()
}

/// A download may list its files in this one.
pub(crate) const INDEX: &str = "index.html";

/// A lower number rather counts the weeks of a course than all files of a university.
const FILE_ID_MIN: i64 = 100;

const FEW_FILES: usize = 3;

static PATTERNS: LazyLock<[Regex; 6]> = LazyLock::new(|| {
    [
        // Moodle: Ann Lee_1234_assignsubmission_file_lab.zip
        r"^(?<name>.+?)_assignsubmission_[a-z]*_?(?<file>.+)?$",
        // Blackboard: Lab 1_alee_attempt_2026-10-05-23-59-00_lab.zip
        r"^(?<name>.+?)_attempt_(?<time>[0-9]{4}(-[0-9]{2}){5})(_(?<file>.+)|\.txt)$",
        // Brightspace: 1234-5678 - Ann Lee - Oct 5, 2026 1159 PM - lab.zip
        r"^(?<id>[0-9]+)-[0-9]{3,} - (?<name>.+?) ?- .*?[0-9]{4}.*?( - (?<file>.+))?$",
        // Canvas, with anonymous grading: LATE_anon_a1B2c_567890_lab.zip
        r"^(?<late>LATE_)?(?<name>(?<anonymous>anon))_(?<id>[[:alnum:]]{5})_((?<number>[1-9][0-9]*)_)?(?<file>.+)$",
        // Canvas: leeann_LATE_1234_567890_lab.zip
        r"^(?<name>.+?)(?<late>_LATE|_late)?_(?<id>[1-9][0-9]+)_(?<number>[1-9][0-9]*)_(?<file>.+)$",
        // Canvas, for a text or an address: leeann_1234_text.html
        r"^(?<name>.+?)(?<late>_LATE|_late)?_(?<id>[0-9]+)_(?<file>(text|link)\.html)$",
    ]
    .map(|pattern| Regex::new(pattern).expect("a valid pattern"))
});

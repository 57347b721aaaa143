//! Tells from their names whether the files of one row may be the work of several students.
//!
//! `ann/` with `wins.txt` and `week-2.txt` is one student, but `late/` with `cleo.txt` and `dan.txt` is not. No list
//! has all names of people, so any word that is not known to be about the work counts as one.

use std::collections::BTreeSet;

use crate::inbox::item::{Content, Item};
use crate::inbox::names::{split_copy, stem};

/// What is known about the names of one row's files.
pub struct Naming {
    /// The labels of the uploads, which already belong to the row.
    uploads: Vec<String>,
    /// Further words that name no other student.
    own_words: BTreeSet<String>,
    /// Whether a sender vouches for the row. Only two files that count then raise a doubt.
    is_mailed: bool,
}

impl Naming {
    /// `known` has the names of the row and of the tasks.
    pub fn of<'a>(uploads: &[&Item], known: impl Iterator<Item = &'a str>) -> Self {
        Self {
            uploads: uploads.iter().map(|upload| upload.label.clone()).collect(),
            own_words: known.flat_map(words).collect(),
            is_mailed: uploads.iter().all(|upload| upload.content() == Content::Mail),
        }
    }

    /// Returns two files that seem to have different owners, among those that count and those that do not.
    pub fn strangers<'a>(&self, counted: &'a [Item], skipped: &'a [Item]) -> Option<[&'a Item; 2]> {
        let differ = |files: Vec<&'a Item>| {
            let owner = self.owner(files.first()?);
            files.iter().find(|file| self.owner(file) != owner).map(|other| [files[0], *other])
        };
        let among_counted = differ(counted.iter().filter(|file| !file.is_mail_text()).collect());
        if among_counted.is_some() || self.is_mailed || counted.is_empty() {
            return among_counted;
        }
        // A report without a name is no sign of another student.
        differ(counted.iter().chain(skipped).filter(|file| !self.owner(file).is_empty()).collect())
    }

    /// Returns the words in the path of a file that may name a person.
    fn owner(&self, file: &Item) -> BTreeSet<String> {
        let paths =
            self.uploads.iter().filter_map(|upload| file.label.strip_prefix(upload.as_str()));
        let path = paths.min_by_key(|path| path.len()).unwrap_or_default();
        let originals: Vec<_> = path.split('/').map(|name| split_copy(name).0).collect();
        let all = originals.iter().flat_map(|name| words(stem(name)));
        all.filter(|word| !is_in(OF_WORK, word) && !self.own_words.contains(word)).collect()
    }
}

/// Returns whether a name, such as `late` or `all-submissions`, stands for several students.
pub(super) fn is_collective(name: &str) -> bool {
    let mut words = words(name).filter(|word| !is_in(OF_WORK, word)).peekable();
    words.peek().is_some() && words.all(|word| is_in(COLLECTIVE, &word))
}

/// Returns the runs of letters in lower case, and the numbers that may be those of students.
fn words(name: &str) -> impl Iterator<Item = String> {
    let letters = name.split(|sign: char| !sign.is_alphabetic()).filter(|word| !word.is_empty());
    let numbers = name.split(|sign: char| !sign.is_ascii_digit());
    letters
        .chain(numbers.filter(|number| number.len() >= STUDENT_DIGITS_MIN))
        .map(str::to_lowercase)
}

fn is_in(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

/// A shorter number is rather a year, a week or a version.
const STUDENT_DIGITS_MIN: usize = 5;

const OF_WORK: &str = "answer answers assignment at attempt challenge challenges content copy epaxos exercise final first \
                       handin homework hw image img lab link links my new notes old part picture readme report \
                       result results run runs screenshot second solution solutions submission task text token \
                       tokens v week win wins work";

const COLLECTIVE: &str = "all class downloads extension extensions extra extras groups inbox late lates mails misc \
                          others rest resubmission resubmissions resubmitted sick students submissions \
                          teams uploads";

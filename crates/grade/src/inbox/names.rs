//! What the name of a file says about its owner.

use std::ffi::OsStr;
use std::sync::LazyLock;

use regex::Regex;
use unicode_normalization::UnicodeNormalization;

use epaxos_protocol::terms::command::shown;

/// Returns a name with composed accents. Bytes that are not UTF-8 count as Latin-1, so different ones stay apart.
pub(crate) fn readable(name: &OsStr) -> String {
    let chunks = name.as_encoded_bytes().utf8_chunks();
    let signs = chunks.flat_map(|chunk| {
        chunk.valid().chars().chain(chunk.invalid().iter().copied().map(char::from))
    });
    signs.nfc().collect()
}

/// Returns a name as it is, so that a teacher can search for it. Replaces only control characters, which could destroy
/// a table.
pub fn printable(name: &str) -> String {
    name.replace(shown::is_control, "\u{fffd}")
}

/// Like [`printable`], in quotation marks.
pub fn quoted(name: &str) -> String {
    format!("\"{}\"", printable(name))
}

/// Returns whether a file or a folder comes from an operating system or a tool, and has no work of a student.
pub(crate) fn is_known_extra(name: &str) -> bool {
    is_of_other_machine(name)
        || EXTRAS.contains(&name)
        || ["~$", ".~lock.", ".#"].iter().any(|lock| name.starts_with(lock))
        || name.ends_with(":Zone.Identifier")
}

/// Returns whether a file or a folder of this name works only where it was made.
pub fn is_of_other_machine(name: &str) -> bool {
    [".build", ".venv", "venv", "__pycache__", "__MACOSX"].contains(&name) || name.starts_with("._")
}

/// Returns whether a name promises an archive.
pub fn is_archive_name(name: &str) -> bool {
    without(ARCHIVES, name).is_some()
}

/// Returns whether a name promises a text, a picture or data, and no program.
pub fn is_document_name(name: &str) -> bool {
    without(DOCUMENTS, name).is_some() || name.eq_ignore_ascii_case("readme")
}

/// Returns a name without its extensions. Only known ones count, since `j.li` and `j.wu` are two students.
pub(crate) fn stem(name: &str) -> &str {
    let mut stem = without(OTHERS, name).unwrap_or(name);
    while let Some(shorter) = without(ARCHIVES, stem).or_else(|| without(DOCUMENTS, stem)) {
        stem = shorter;
    }
    stem
}

fn without<'a>(extensions: &str, name: &'a str) -> Option<&'a str> {
    let (stem, extension) = name.rsplit_once('.')?;
    let is_known = extensions.split(' ').any(|known| known.eq_ignore_ascii_case(extension));
    (is_known && !stem.is_empty()).then_some(stem)
}

/// Splits a name such as `ann (1).zip` or `ann.tar-1.gz` into the original name and the number of the copy.
/// `team-1.zip` is no copy.
pub(crate) fn split_copy(name: &str) -> (String, Option<&str>) {
    static COPY: LazyLock<Regex> = LazyLock::new(|| {
        let forms = [
            r"^(.+?) ?\(([0-9]{1,2})\)((?:\.[[:alnum:]]+)*)$",
            r"^(.+\.(?i-u:tar))[-_ .]([0-9]+)(\.[[:alnum:]]+)$",
            r"^(.+\.(?:t?gz|zip|tar|txt))\.([0-9]{1,2})()$",
        ];
        Regex::new(&forms.join("|")).expect("a valid pattern")
    });
    match COPY.captures(name).map(|found| found.extract()) {
        Some((_, [start, number, end])) => (format!("{start}{end}"), Some(number)),
        None => (name.to_owned(), None),
    }
}

/// Returns whether a mail program has named a file: after the subject, or with a word that says nothing.
pub(crate) fn is_of_mail_program(name: &str, subject: &str) -> bool {
    // The time of delivery, a unique word, and the host.
    static MAILDIR: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"^[0-9]{10}\.[^.]+\.").expect("a valid pattern"));
    let letters = |text: &str| -> String {
        text.nfc().filter(|sign| sign.is_alphabetic()).flat_map(char::to_lowercase).collect()
    };
    let own = letters(stem(name));
    let whole = letters(subject);
    let is_prefix =
        |part: &&str| part.trim().len() <= "Fwd".len() && !part.contains(char::is_numeric);
    let without_re = letters(&subject.split(':').skip_while(is_prefix).collect::<String>());
    if own.is_empty() {
        return stem(name).len() < STUDENT_NUMBER_MIN;
    }
    without("mbox", name).is_some()
        || MAILDIR.is_match(name)
        || NAMELESS.contains(&own.as_str())
        || [&whole, &without_re].iter().any(|topic| !topic.is_empty() && own.contains(*topic))
        || own.len() >= SHORTENED_MIN && whole.starts_with(&own)
}

const EXTRAS: [&str; 11] = [
    ".DS_Store",
    ".directory",
    ".git",
    ".gitignore",
    ".idea",
    ".localized",
    ".vscode",
    "Thumbs.db",
    "desktop.ini",
    // Gmail and Apple Mail add these to an export.
    "archive_browser.html",
    "table_of_contents",
];

const ARCHIVES: &str = "zip tgz tar gz bz2 tbz2 xz txz zst 7z rar";

const DOCUMENTS: &str = "txt text md markdown pdf doc docx odt rtf pages tex htm html csv xls xlsx ods ppt \
                         pptx png jpg jpeg gif heic svg mp4 mov log json xml out dat p7s asc ics vcf";

const OTHERS: &str = "eml emlx mbox msg rec token link url webloc wins bin py go rs java sh";

const NAMELESS: [&str; 9] =
    ["inbox", "mbox", "mail", "email", "message", "msg", "originalmsg", "nosubject", "untitled"];

/// A shorter number counts the mails.
const STUDENT_NUMBER_MIN: usize = 3;

/// The fewest letters to which a program shortens a subject.
const SHORTENED_MIN: usize = 20;

#[cfg(test)]
mod tests {
    use std::os::unix::ffi::OsStrExt;

    use super::*;

    #[test]
    fn names_in_latin_1_stay_apart() {
        let names = [b"Zo\xeb", b"Zo\xe9"].map(|name| readable(OsStr::from_bytes(name)));
        assert_eq!(names, ["Zoë", "Zoé"]);
    }
}

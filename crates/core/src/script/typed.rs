//! Lines as people type them, or copy them from a page.
//!
//! A line that is valid word for word has no other meaning. If it probably has a slip, it is refused, with the line
//! that means its text. Only an invalid line is repaired, and only if the repair has one reading.

use epaxos_observe::text::abridge::abridged;

mod corrections;
mod likely_mistakes;
mod tokens;
/// A name is far shorter, but a repair may split a word such as `put(x,1)`.
const FIRST_WORD_MAX: usize = 500;

#[cfg(test)]
mod tests;

use crate::script::command::ScriptCommand;
use crate::script::grammar::ParseError;
use crate::script::operations::looks_like_option;
use crate::script::typed::tokens::{closed_words, closing_marks, is_invisible, spellings};
use crate::script::words::{At, command_name};
use epaxos_observe::text::nearest::nearest;
use epaxos_observe::text::quoting;
use epaxos_observe::text::quoting::{UNCLOSED, Word};
use epaxos_protocol::terms::command::shown;
use epaxos_protocol::terms::id::ReplicaId;

pub use crate::script::typed::likely_mistakes::doubled_marks;
pub use crate::script::typed::tokens::is_step_number;

/// A command with a doubt about its line. Only lessons and challenges, which users have stored, may have one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TypedLine {
    /// The command.
    pub command: ScriptCommand,
    /// Why the command may do something else than its author meant.
    pub warning: Option<String>,
}

impl ScriptCommand {
    /// Parses one line. Returns `None` for an empty line or a comment, which starts with `#`.
    pub fn parse(line: &str) -> Result<Option<ScriptCommand>, ParseError> {
        match TypedLine::parse(line)? {
            Some(TypedLine { warning: Some(doubt), .. }) => Err(ParseError(abridged(doubt))),
            typed => Ok(typed.map(|typed| typed.command)),
        }
    }

    /// Like [`Self::parse`], but takes a doubtful line literally.
    pub(crate) fn parse_literally(line: &str) -> Result<Option<ScriptCommand>, ParseError> {
        Ok(TypedLine::parse(line)?.map(|typed| typed.command))
    }
}

impl TypedLine {
    /// Parses one line. Returns `None` for an empty line or a comment, which starts with `#`.
    pub(crate) fn parse(line: &str) -> Result<Option<Self>, ParseError> {
        Self::with_repairs(line).map_err(|ParseError(sentence)| ParseError(abridged(sentence)))
    }

    fn with_repairs(line: &str) -> Result<Option<Self>, ParseError> {
        check_first_word(line).map_err(ParseError)?;
        let mut line = line.trim().to_owned();
        let mut parsed = Self::word_for_word(&line);
        for repair in
            [plain_spaces, plain_quotes, without_semicolon, attached_units, corrections::repaired]
        {
            if parsed.is_ok() {
                break;
            }
            let repaired = repair(&line);
            if repaired != line {
                parsed = Self::word_for_word(&repaired);
                line = repaired;
            }
        }
        parsed.map_err(|error| cause(&line).map_or(error, ParseError))
    }

    fn word_for_word(line: &str) -> Result<Option<Self>, ParseError> {
        let words = closed_words(line).ok_or_else(|| ParseError(UNCLOSED.to_owned()))?;
        if words.is_empty() {
            return Ok(None);
        }
        let command = ScriptCommand::from_words(&words)?;
        let warning = if command_name(&words[0].text()) == "batch" {
            words[1..].iter().find_map(|part| Self::parse(&part.text()).ok()??.warning)
        } else {
            likely_mistakes::of_line(&words, &command)
        };
        Ok(Some(Self { command, warning: doubled_marks(&words).or(warning) }))
    }
}

/// Refuses a line that begins with a huge word, which each attempt to make sense of it would read again.
pub fn check_first_word(line: &str) -> Result<(), String> {
    let line = line.trim_start();
    let is_of_word = |letter: &char| !letter.is_whitespace() && *letter != '#';
    if line.chars().take_while(is_of_word).nth(FIRST_WORD_MAX).is_none() {
        return Ok(());
    }
    let start: String = line.chars().take(20).collect();
    let start = start.escape_debug();
    Err(format!("unknown command '{start}…': it has over {FIRST_WORD_MAX} characters"))
}

/// Returns the error for a word that is no command, with the command that it may mean.
pub(super) fn unknown_command(word: &str) -> String {
    let (typed, commands) = (word.to_lowercase(), ScriptCommand::list());
    let meant = match typed.as_str() {
        "propose" | "write" | "insert" | "update" => Some("put"),
        "read" => Some("get"),
        "remove" | "rm" | "unset" => Some("del"),
        "ls" | "keys" | "scan" => Some("list"),
        "swap" => Some("cas"),
        "transaction" | "begin" => Some("txn"),
        "kill" => Some("crash"),
        "resume" | "continue" => Some("run"),
        "wait" => Some("settle"),
        _ => {
            let names = commands.iter().map(|(name, _)| name.as_str());
            let harmless = names.filter(|name| !FAULTS.contains(name) || is_slip(&typed, name));
            nearest(&typed, harmless.map(|name| (name, name)), SIMILARITY_MIN)
        }
    };
    let advice = match meant {
        Some(name) => format!("; did you mean {name}?"),
        None if ["//", "/*", "--", ";"].iter().any(|sign| word.starts_with(sign)) => {
            "; a comment begins with #".to_owned()
        }
        None => String::new(),
    };
    format!("unknown command '{}'{advice}", word.escape_debug())
}

/// Whether a word begins like a name, and has no other letters. Only such a word gets the suggestion of a
/// command that does harm: `crahs` means `crash`, and `graph` does not.
pub fn is_slip(word: &str, name: &str) -> bool {
    word.chars().next() == name.chars().next() && word.chars().all(|letter| name.contains(letter))
}

fn is_command(word: &str) -> bool {
    ScriptCommand::explain(word).is_some()
}

/// Replaces no-break spaces and their like, and removes invisible characters, outside quotations.
fn plain_spaces(line: &str) -> String {
    let plain = |word: Word| {
        if word.is_quoted {
            return word.written.to_owned();
        }
        word.written.replace(is_invisible, "").replace(char::is_whitespace, " ")
    };
    quoting::words(line).map(plain).collect::<Vec<_>>().join(" ")
}

/// Replaces typographic quotation marks around words.
fn plain_quotes(mut line: &str) -> String {
    let mut plain = String::new();
    while let Some(word) = quoting::words(line).next() {
        plain.push_str(&line[..word.start]);
        if let Some((inside, after)) = typographic_quotation(&line[word.start..]) {
            plain.push_str(&shown::quoted(inside));
            line = after;
        } else {
            plain.push_str(word.written);
            line = &line[word.end()..];
        }
    }
    plain
}

/// If a text begins with a typographic quotation, returns its inside, and the text after it.
fn typographic_quotation(text: &str) -> Option<(&str, &str)> {
    let mut characters = text.chars();
    let marks = closing_marks(characters.next()?)?;
    let text = characters.as_str();
    let mut parts =
        text.match_indices(marks).map(|(at, mark)| (&text[..at], &text[at + mark.len()..]));
    // A mark within a word is an apostrophe.
    parts.find(|(_, after)| after.is_empty() || after.starts_with([' ', ';']))
}

/// Removes a semicolon at the end of the command.
fn without_semicolon(line: &str) -> String {
    let command = spellings(line).collect::<Vec<_>>().join(" ");
    command.strip_suffix(';').unwrap_or(line).to_owned()
}

/// Joins a number and its unit, in the commands that take no text.
fn attached_units(line: &str) -> String {
    let mut words = spellings(line);
    let mut joined = words.next().unwrap_or_default().to_owned();
    let commands = ["sleep", "clock", "delay", "topology", "loss", "dup"];
    if !commands.contains(&command_name(&joined).as_str()) {
        return line.to_owned();
    }
    for word in words {
        let unit = word.split("..").next().unwrap_or_default();
        let is_unit = ["us", "µs", "ms", "s", "sec", "m", "min", "%"].contains(&unit);
        if !is_unit || !joined.ends_with(|c: char| c.is_ascii_digit()) {
            joined.push(' ');
        }
        joined.push_str(word);
    }
    joined
}

/// Returns the cause of an error, if the line shows more about it than the grammar does.
fn cause(line: &str) -> Option<String> {
    let written: Vec<_> = spellings(line).collect();
    let words = closed_words(line)?;
    let name = &words.first()?.text();
    let is_second = |pair: &&[&str]| pair[0].ends_with(';') && is_command(pair[1]);
    if let Some([_, second]) = written.windows(2).find(is_second) {
        return Some(format!("a line has one command; begin a new line before '{second}'"));
    }
    if let Some((word, meant)) = corrections::correction(line) {
        return Some(format!("'{word}' is invalid here; did you mean {meant}?"));
    }
    if name.parse::<At>().is_ok() && words.len() > 1 {
        return ScriptCommand::from_words(&words[1..]).err().map(|error| error.0);
    }
    if !is_command(name) {
        return Some(unknown_command(name));
    }
    let mut firsts = written.iter().filter_map(|word| word.chars().next());
    if let Some(mark) = firsts.find(|first| closing_marks(*first).is_some()) {
        return Some(format!("the quotation mark '{mark}' is not closed"));
    }
    match (command_name(name).as_str(), &written[1..]) {
        ("put", [_, "=" | ":=", _, ..]) => Some(WITHOUT_EQUALS.to_owned()),
        ("put", [pair]) if pair.contains('=') => Some(WITHOUT_EQUALS.to_owned()),
        ("batch", [first, ..]) if is_command(first) => Some(
            r#"put each operation in quotation marks, such as batch "put x 1" "get y""#.to_owned(),
        ),
        // These may end after many numbers of words, and their grammar names what can follow.
        ("txn" | "list", _) => lost_in_comment(line, &words),
        _ => lost_in_comment(line, &words).or_else(|| surplus_word(&words)),
    }
}

/// Explains a missing argument that begins with `#`, as in `put colour #fff`.
fn lost_in_comment(line: &str, words: &[Word]) -> Option<String> {
    let comment = quoting::words(line).find(Word::is_comment)?;
    let written = comment.written;
    if written == "#" {
        return None;
    }
    let command = ScriptCommand::from_words(&[words, &[comment]].concat()).ok()?;
    Some(format!("'{written}' begins a comment; put it in quotation marks: {command}"))
}

/// Explains a word after a complete operation, as in `put x hello world`.
fn surplus_word(words: &[Word]) -> Option<String> {
    let operation = |words: &[Word]| {
        ScriptCommand::from_words(words).ok().filter(|command| command.proposal().is_some())
    };
    let end = (2..words.len().min(OPERATION_WORDS_MAX + 1))
        .find(|end| !looks_like_option(&words[*end]) && operation(&words[..*end]).is_some())?;
    let surplus = words[end].text();
    // The grammar has the better advice for a replica without its @.
    if surplus.starts_with(['R', 'r']) && surplus.parse::<ReplicaId>().is_ok() {
        return None;
    }
    let text_end = (end..words.len()).find(|at| looks_like_option(&words[*at]));
    let text_end = text_end.unwrap_or(words.len());
    let parts: Vec<_> = words[end - 1..text_end].iter().map(|word| word.written).collect();
    let joined = Word { bytes: parts.join(" ").into_bytes(), ..Word::default() };
    let meant = operation(&[&words[..end - 1], &[joined], &words[text_end..]].concat());
    let advice = meant.map(|meant| format!("; quote a text with spaces: {meant}"));
    Some(format!("'{}' is one word too many{}", surplus.escape_debug(), advice.unwrap_or_default()))
}

const WITHOUT_EQUALS: &str = "write the key and the value without '=', such as put x 1";

/// The most words of an operation, with its name, its replica and the name of its request.
const OPERATION_WORDS_MAX: usize = 6;

/// The least similarity of a word to the command that is suggested for it, from 0 to 1.
const SIMILARITY_MIN: f64 = 0.6;

/// The commands that disturb the cluster, or delete something.
const FAULTS: &[&str] = &[
    "crash",
    "cut",
    "del",
    "delay",
    "drop",
    "dup",
    "hold",
    "loss",
    "partition",
    "replace",
    "resize",
    "unreachable",
    "wipe",
];

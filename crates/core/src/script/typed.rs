//! Lines as people type them, or copy them from a page.
//!
//! A line that is valid word for word always keeps that meaning, and may get a warning. Only an
//! invalid line is repaired, and only if the repair has one reading.

mod guesses;
mod quoting;
#[cfg(test)]
mod tests;

use crate::observe::nearest::nearest;
use crate::script::grammar::{ParseError, ScriptCommand};
use crate::script::typed::quoting::{Quoting, is_step_number, spellings, written_words};
use crate::script::words::{At, ProposalWord, command_name};
use epaxos_protocol::command::shown;
use epaxos_protocol::id::ReplicaId;

/// A command with a doubt about its line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TypedLine {
    /// The command.
    pub command: ScriptCommand,
    /// Why the command may do something else than its author meant.
    pub warning: Option<String>,
}

impl ScriptCommand {
    /// Parses one line. Returns `None` for an empty line or a comment, which starts with `#`.
    pub fn parse(line: &str) -> Result<Option<ScriptCommand>, ParseError> {
        Ok(TypedLine::parse(line)?.map(|typed| typed.command))
    }
}

impl TypedLine {
    /// Parses one line. Returns `None` for an empty line or a comment, which starts with `#`.
    pub fn parse(line: &str) -> Result<Option<Self>, ParseError> {
        let mut line = line.trim().to_owned();
        let mut parsed = Self::word_for_word(&line);
        for repair in
            [plain_spaces, plain_quotes, without_semicolon, attached_units, guesses::repaired]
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

    /// Returns the words of a line up to its comment. A step such as `#12` directly after the command
    /// begins none.
    pub fn without_comment(line: &str) -> String {
        let words = written_words(line).enumerate();
        let kept = words.take_while(|(index, word)| {
            !word.starts_with('#') || *index == 1 && is_step_number(word)
        });
        kept.map(|(_, word)| word).collect::<Vec<_>>().join(" ")
    }

    fn word_for_word(line: &str) -> Result<Option<Self>, ParseError> {
        let words = shlex::split(line)
            .ok_or_else(|| ParseError("a quotation mark is not closed".to_owned()))?;
        if words.is_empty() {
            return Ok(None);
        }
        let command = ScriptCommand::from_words(words)?;
        let warning = spellings(line).skip(1).find_map(|word| doubt(word, &command));
        Ok(Some(Self { command, warning }))
    }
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

fn is_invisible(character: char) -> bool {
    matches!(character, '\u{ad}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{2060}' | '\u{feff}')
}

/// Returns the marks that can close a typographic quotation mark. Languages pair them differently.
fn closing_marks(opening: char) -> Option<&'static [char]> {
    match opening {
        '“' | '”' | '„' => Some(&['”', '“', '"']),
        '‘' | '’' | '‚' => Some(&['’', '‘', '\'']),
        '«' | '»' => Some(&['»', '«']),
        _ => None,
    }
}

/// Replaces no-break spaces and their like, and removes invisible characters, outside quotations.
fn plain_spaces(line: &str) -> String {
    let mut quoting = Quoting::default();
    let plain = line.chars().filter_map(|c| match quoting.is_bare(c) {
        true if is_invisible(c) => None,
        true if c.is_whitespace() => Some(' '),
        _ => Some(c),
    });
    plain.collect()
}

/// Replaces typographic quotation marks around words.
fn plain_quotes(line: &str) -> String {
    let (mut plain, mut quoting) = (String::new(), Quoting::default());
    let mut rest = line.chars();
    while let Some(character) = rest.next() {
        let begins_word = quoting.is_bare(character) && plain.ends_with(' ');
        let text = rest.as_str();
        let quotation = closing_marks(character).filter(|_| begins_word).and_then(|marks| {
            // A mark within a word is an apostrophe.
            let mut ends = text.match_indices(marks).map(|(at, mark)| (at, at + mark.len()));
            let (end, after) = ends.find(|(_, after)| {
                text[*after..].chars().next().is_none_or(|next| matches!(next, ' ' | ';'))
            })?;
            Some((shlex::try_quote(&text[..end]).ok()?, &text[after..]))
        });
        match quotation {
            Some((quoted, after)) => {
                plain.push_str(&quoted);
                rest = after.chars();
            }
            None => plain.push(character),
        }
    }
    plain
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

/// Returns why a word of a valid command may not mean what it seems to. Quotation marks show that
/// the author means the text.
fn doubt(word: &str, command: &ScriptCommand) -> Option<String> {
    if matches!(command, ScriptCommand::Batch { .. }) {
        let operation = shlex::split(word)?.pop().filter(|part| !part.starts_with('@'))?;
        return TypedLine::parse(&operation).ok()??.warning;
    }
    let mut quoting = Quoting::default();
    let bare: String = word.chars().filter(|c| quoting.is_bare(*c)).collect();
    let odd = bare.chars().find(|c| c.is_whitespace() || is_invisible(*c));
    let reason = if let Some(odd) = odd {
        let kind = if odd.is_whitespace() { "special space" } else { "invisible character" };
        format!("the {kind} U+{:04X} is part of {}", u32::from(odd), shown::quoted(word))
    } else if word.starts_with(|c| closing_marks(c).is_some()) {
        format!("the typographic quotation mark is part of the text {word}")
    } else if word.ends_with(';') && bare.ends_with(';') {
        format!("the semicolon is part of the text {word}")
    } else if word.ends_with(',') && bare.ends_with(',') {
        format!("the comma is part of the text {word}")
    } else if bare == word && !word.contains(['"', '\'']) {
        let (proposal, at) = command.proposal()?;
        let seems = match word.parse().ok()? {
            ProposalWord::At(_) if at.is_none() => "the replica",
            ProposalWord::As(_) if proposal.request.is_none() => "the name of the request",
            _ => return None,
        };
        format!("{word} is a key or value here, not {seems}")
    } else if drops_backslash(word) {
        format!("the text {word} loses its backslash")
    } else {
        return None;
    };
    Some(format!("{reason}; if you mean this text, put it in 'single quotes'"))
}

/// Returns whether a backslash precedes a letter or digit, which needs none, as in `C:\tmp`.
fn drops_backslash(word: &str) -> bool {
    let mut quoting = Quoting::default();
    let mut pairs = word.chars().zip(word.chars().skip(1));
    pairs.any(|(c, next)| quoting.is_bare(c) && c == '\\' && next.is_alphanumeric())
}

/// Returns the cause of an error, if the line shows more about it than the grammar does.
fn cause(line: &str) -> Option<String> {
    let written: Vec<_> = spellings(line).collect();
    let words = shlex::split(line)?;
    let name = words.first()?;
    let is_second = |pair: &&[&str]| pair[0].ends_with(';') && is_command(pair[1]);
    if let Some([_, second]) = written.windows(2).find(is_second) {
        return Some(format!("a line holds one command; begin a new line before '{second}'"));
    }
    if let Some((word, meant)) = guesses::correction(line) {
        return Some(format!("'{word}' is invalid here; did you mean {meant}?"));
    }
    if name.parse::<At>().is_ok() && words.len() > 1 {
        return ScriptCommand::from_words(words[1..].to_vec()).err().map(|error| error.0);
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
            "put each operation in quotation marks, such as batch 'put x 1' 'get y'".to_owned(),
        ),
        // These may end after many numbers of words, and their grammar names what can follow.
        ("txn" | "list", _) => lost_in_comment(line, &words),
        _ => lost_in_comment(line, &words).or_else(|| surplus_word(&words)),
    }
}

/// Explains a missing argument that begins with `#`, as in `put colour #fff`.
fn lost_in_comment(line: &str, words: &[String]) -> Option<String> {
    let comment = written_words(line).find(|word| word.starts_with('#'))?;
    let whole = words.iter().cloned().chain([comment.to_owned()]);
    let command = ScriptCommand::from_words(whole).ok().filter(|_| comment != "#")?;
    Some(format!("'{comment}' begins a comment; put it in quotation marks: {command}"))
}

/// Explains a word after a complete operation, as in `put x hello world`.
fn surplus_word(words: &[String]) -> Option<String> {
    let operation = |words: &[String]| {
        ScriptCommand::from_words(words.to_vec()).ok().filter(|it| it.proposal().is_some())
    };
    let is_option = |word: &String| ["@", "at=", "as="].iter().any(|sign| word.starts_with(sign));
    let end = (2..words.len().min(OPERATION_WORDS_MAX + 1))
        .find(|end| !is_option(&words[*end]) && operation(&words[..*end]).is_some())?;
    let surplus = &words[end];
    // The grammar has the better advice for a replica without its @.
    if surplus.starts_with(['R', 'r']) && surplus.parse::<ReplicaId>().is_ok() {
        return None;
    }
    let text_end = (end..words.len()).find(|at| is_option(&words[*at])).unwrap_or(words.len());
    let text = words[end - 1..text_end].join(" ");
    let meant = operation(&[&words[..end - 1], &[text], &words[text_end..]].concat());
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

//! Finds the words of a valid line that probably mean something else than they say.

use crate::script::command::ScriptCommand;
use crate::script::typed::tokens::{closing_marks, is_invisible};
use crate::script::words::ProposalWord;
use epaxos_observe::text::quoting::Word;
use epaxos_protocol::terms::command::shown;

/// Returns the first doubt about a line.
pub(super) fn of_line(words: &[Word], command: &ScriptCommand) -> Option<String> {
    of_words(words, command).or_else(|| of_condition(command))
}

/// Finds quotation marks that are doubled as in SQL or CSV. Returns the doubt, with the right form of the word.
pub fn doubled_marks(words: &[Word]) -> Option<String> {
    words.iter().find_map(|word| {
        let meant = shown::quoted(&word.with_doubled_marks()?);
        Some(format!("the text {} loses its doubled quotation marks; write {meant}", word.written))
    })
}

/// Finds a breakpoint or a rule that would never match.
fn of_condition(command: &ScriptCommand) -> Option<String> {
    match command {
        ScriptCommand::Break(query) => query.doubt(),
        ScriptCommand::Hold(rule) if rule.from == rule.to => {
            rule.from.map(|replica| format!("{replica} sends no message to itself"))
        }
        _ => None,
    }
}

/// Returns the doubt about the first such word, with the line that has it as a text.
fn of_words(words: &[Word], command: &ScriptCommand) -> Option<String> {
    let mut line: Vec<String> = words.iter().map(|word| word.written.to_owned()).collect();
    let mut first_reason = None;
    for (word, spelling) in words.iter().zip(&mut line).skip(1) {
        let (reason, text) =
            if let Some(reason) = stray_sign(word).or_else(|| option(word, command)) {
                (reason, &word.bytes[..])
            } else if let Some(reason) = lost_sign(word, command) {
                (reason, word.written.as_bytes())
            } else {
                continue;
            };
        *spelling = shown::quoted(text);
        first_reason.get_or_insert(reason);
    }
    Some(format!("{}; if you mean this text, write {}", first_reason?, line.join(" ")))
}

/// Finds a sign that has become a part of the text.
fn stray_sign(word: &Word) -> Option<String> {
    let Word { written, bare, .. } = word;
    if let Some(odd) = bare.chars().find(|sign| sign.is_whitespace() || is_invisible(*sign)) {
        let kind = if odd.is_whitespace() { "special space" } else { "invisible character" };
        let code = u32::from(odd);
        return Some(format!("the {kind} U+{code:04X} is part of {}", shown::quoted(written)));
    }
    let ends_with = |sign| written.ends_with(sign) && bare.ends_with(sign);
    let is_unpaired = |mark| bare.matches(mark).count() % 2 == 1;
    let sign = if written.starts_with(|mark| closing_marks(mark).is_some()) {
        "typographic quotation mark"
    } else if ends_with(';') {
        "semicolon"
    } else if ends_with(',') {
        "comma"
    } else if is_unpaired('"') || is_unpaired('\'') && ends_with('\'') {
        "quotation mark"
    } else {
        return None;
    };
    Some(format!("the {sign} is part of the text {written}"))
}

/// Finds a key or a value that looks like the replica or the name of the request.
fn option(word: &Word, command: &ScriptCommand) -> Option<String> {
    let (proposal, at) = command.proposal().filter(|_| word.bare == word.written)?;
    let seems = match word.written.parse().ok()? {
        ProposalWord::At(_) if at.is_none() => "the replica",
        ProposalWord::As(_) if proposal.request.is_none() => "the name of the request",
        _ => return None,
    };
    Some(format!("{} is a key or value here, not {seems}", word.written))
}

/// Finds a backslash or quotation marks that the text lacks.
fn lost_sign(word: &Word, command: &ScriptCommand) -> Option<String> {
    let Word { written, bare, is_quoted, .. } = word;
    let escapes_letter =
        written.split('\\').skip(1).any(|after| after.starts_with(char::is_alphanumeric));
    // In JSON, the backslashes belong to the text as its quotation marks do.
    let is_escape_in_json = written.contains('\\') && bare.contains('"');
    if !is_quoted && (escapes_letter && !written.contains(r"\\") || is_escape_in_json) {
        return Some(format!("the text {written} loses its backslash"));
    }
    let is_partly_quoted = *is_quoted && !bare.is_empty() && !written.contains("'^");
    let is_text = command.proposal().is_some() && !written.starts_with("as=");
    (is_partly_quoted && is_text).then(|| format!("the text {written} loses its quotation marks"))
}

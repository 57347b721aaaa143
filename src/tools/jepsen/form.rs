//! Recognizes the form of a file, so that an error is about that form.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    Json,
    Edn,
    /// Jepsen's log, or its table of operations.
    Log,
    Other,
}

impl Form {
    pub(crate) fn of(text: &str) -> Self {
        let mut start = without_title(text);
        // Lists and tags may stand before the first map.
        loop {
            start = start.trim_start_matches(|c: char| "[(".contains(c) || c.is_whitespace());
            let Some(tagged) = start.strip_prefix('#') else { break };
            start = after_tag(tagged);
        }
        match without_title(start).strip_prefix('{').map(without_title) {
            Some(fields) if fields.starts_with('"') => Self::Json,
            Some(fields) if fields.starts_with(':') => Self::Edn,
            _ if has_rows(text) => Self::Log,
            _ if text.contains("\"process\"") && !text.contains(":process") => Self::Json,
            _ => Self::Other,
        }
    }
}

/// Returns a text without the comments at its start, in the style of any language.
pub(super) fn without_title(mut text: &str) -> &str {
    loop {
        text = text.trim_start();
        let (line, rest) = text.split_once('\n').unwrap_or((text, ""));
        if let Some(comment) = text.strip_prefix("/*") {
            text = comment.split_once("*/").map_or("", |(_, rest)| rest);
        } else if line.starts_with(';') || line.starts_with("//") || is_title(line) {
            text = rest;
        } else {
            return text;
        }
    }
}

/// In EDN, the same sign begins a tag, which a bracket follows.
fn is_title(line: &str) -> bool {
    let Some(rest) = line.strip_prefix('#') else { return false };
    let is_tag = !rest.starts_with([' ', '\t', '#'])
        && after_tag(rest).trim_start().starts_with(['[', '(', '{']);
    !is_tag && !rest.starts_with('_')
}

/// Returns a text without the name of a tag at its start.
fn after_tag(text: &str) -> &str {
    text.trim_start_matches(|c: char| !"[({".contains(c) && !c.is_whitespace())
}

/// Returns whether a text has an operation in the columns of a log.
fn has_rows(text: &str) -> bool {
    let is_row = |line| is_operation(line) && split(split(line).1).0.starts_with(':');
    text.lines().any(|line| is_row(message(line).unwrap_or(line)))
}

/// Returns the message of a line from one of the loggers that print operations.
pub(super) fn message(line: &str) -> Option<&str> {
    let (_, rest) = line.split_once("jepsen.util").or_else(|| line.split_once("jepsen.print"))?;
    let (first, after) = split(rest);
    Some(if first == "-" || first == ":" { after } else { rest })
}

pub(super) fn is_operation(row: &str) -> bool {
    let (process, _) = split(row);
    process == ":nemesis" || process.parse::<u64>().is_ok()
}

/// Returns the first word of a text, and the rest.
pub(super) fn split(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    text.split_once(char::is_whitespace).unwrap_or((text, ""))
}

//! The values of a history. Two are equal if Clojure finds them equal: `5N` is `5`, a list is the
//! vector of its items, and `3`, `3.0`, `"3"` and `:3` all differ.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write};

use clojure_reader::edn::{self, Edn};
use clojure_reader::error::Code;
use serde_json::Value;

use epaxos_protocol::terms::command::shown;

/// A value of EDN or JSON.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Datum {
    Nil,
    /// A number, a truth value or a character, in its one spelling.
    Literal(String),
    Text(String),
    Keyword(String),
    Symbol(String),
    List(Vec<Datum>),
    Set(BTreeSet<Datum>),
    Map(BTreeMap<Datum, Datum>),
    Tagged(String, Box<Datum>),
}

impl Datum {
    /// Returns the name that a keyword, a symbol or a string spells.
    pub(super) fn name(&self) -> Option<&str> {
        match self {
            Self::Text(name) | Self::Keyword(name) | Self::Symbol(name) => Some(name),
            _ => None,
        }
    }

    pub(super) fn items(&self) -> &[Self] {
        if let Self::List(items) = self { items } else { &[] }
    }

    pub(super) fn pair(&self) -> Option<&[Self; 2]> {
        self.items().try_into().ok()
    }

    /// Returns a text that no other value has. A string that begins like a word needs no quotes.
    pub(super) fn spelling(&self) -> String {
        match self {
            Self::Text(text)
                if text.starts_with(char::is_alphabetic)
                    && !["nil", "true", "false"].contains(&text.as_str()) =>
            {
                text.clone()
            }
            other => other.to_string(),
        }
    }

    pub(super) fn of_json(value: Value) -> Self {
        match value {
            Value::Null => Self::Nil,
            Value::String(text) => Self::Text(text),
            Value::Array(items) => Self::List(items.into_iter().map(Self::of_json).collect()),
            Value::Object(fields) => Self::Map(
                fields
                    .into_iter()
                    .map(|(name, it)| (Self::Text(name), Self::of_json(it)))
                    .collect(),
            ),
            Value::Bool(_) | Value::Number(_) => Self::Literal(value.to_string()),
        }
    }

    /// Returns `None` if the value is nested too deeply.
    fn of_edn(value: &Edn, depth: usize) -> Option<Self> {
        let inner = |value| if depth < DEPTH_MAX { Self::of_edn(value, depth + 1) } else { None };
        Some(match value {
            Edn::Nil => Self::Nil,
            Edn::Str(text) => Self::Text(text.to_string()),
            Edn::Key(name) => Self::Keyword(name.to_string()),
            Edn::Symbol(name) => match name.strip_prefix(LITERAL_MARK) {
                Some(literal) => Self::Literal(literal.to_owned()),
                None => Self::Symbol(name.to_string()),
            },
            Edn::Vector(items) | Edn::List(items) => {
                Self::List(items.iter().map(inner).collect::<Option<_>>()?)
            }
            Edn::Set(items) => Self::Set(items.iter().map(inner).collect::<Option<_>>()?),
            Edn::Map(fields) => {
                let fields = fields.iter().map(|(name, it)| Some((inner(name)?, inner(it)?)));
                Self::Map(fields.collect::<Option<_>>()?)
            }
            Edn::Tagged(tag, value) => Self::Tagged(tag.to_string(), Box::new(inner(value)?)),
            // Adding zero turns -0.0 into 0.0.
            Edn::Double(number) => Self::Literal(format!("{:?}", number.0 + 0.0)),
            other => Self::Literal(other.to_string()),
        })
    }
}

impl fmt::Display for Datum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fn joined<'a>(items: impl IntoIterator<Item = &'a Datum>) -> String {
            items.into_iter().map(Datum::to_string).collect::<Vec<_>>().join(" ")
        }
        match self {
            Self::Nil => f.write_str("nil"),
            Self::Literal(literal) => f.write_str(literal),
            Self::Text(text) => f.write_str(&shown::quoted(text)),
            Self::Keyword(name) => write!(f, ":{name}"),
            Self::Symbol(name) => write!(f, "'{name}"),
            Self::List(items) => write!(f, "[{}]", joined(items)),
            Self::Set(items) => write!(f, "#{{{}}}", joined(items)),
            Self::Map(fields) => {
                write!(f, "{{{}}}", joined(fields.iter().flat_map(<[_; 2]>::from)))
            }
            Self::Tagged(tag, value) => write!(f, "#{tag} {value}"),
        }
    }
}

/// Reads up to `count` values of EDN. For errors, the text begins at the line `first_line`.
pub(super) fn read_edn(text: &str, count: usize, first_line: usize) -> Result<Vec<Datum>, String> {
    let text = respell(text).ok_or(TOO_DEEP)?;
    let (mut rest, mut values) = (text.as_str(), Vec::new());
    while values.len() < count {
        let (value, after) = match edn::read(rest) {
            Ok(read) => read,
            // Only the end of the text between two values has no position.
            Err(error) if error.code == Code::UnexpectedEOF && error.line.is_none() => break,
            Err(error) => {
                let before = text[..text.len() - rest.len()].matches('\n').count();
                let line = first_line + before + error.line.unwrap_or(1) - 1;
                return Err(format!("invalid EDN at line {line}: {}", describe(&error.code)));
            }
        };
        values.push(Datum::of_edn(&value, 0).ok_or(TOO_DEEP)?);
        rest = after;
    }
    Ok(values)
}

fn describe(code: &Code) -> String {
    match code {
        Code::UnexpectedEOF => "a bracket or a string is not closed, or a field has no value",
        Code::UnmatchedDelimiter(bracket) => return format!("{bracket} closes nothing"),
        Code::HashMapDuplicateKey => "a field occurs twice",
        Code::SetDuplicateKey => "a set has an element twice",
        Code::InvalidNumber | Code::InvalidRadix(_) => "a number is malformed",
        Code::InvalidChar | Code::InvalidEscape => "a backslash begins no known character",
        Code::InvalidKeyword => "a colon has no name",
        _ => "a tag is malformed",
    }
    .to_owned()
}

/// Rewrites the forms that the parser lacks: exact and infinite numbers, and escapes of characters.
/// Every value stays on its line. Returns `None` if the brackets are nested too deeply: the parser would
/// take quadratic time for sets.
fn respell(mut rest: &str) -> Option<String> {
    let ends_word = |c: char| c.is_whitespace() || "\"\\;,()[]{}".contains(c);
    let (mut result, mut in_string) = (String::with_capacity(rest.len()), false);
    let mut depth = 0_usize;
    while let Some(first) = rest.chars().next() {
        let until = |from: usize, ends: &dyn Fn(char) -> bool| {
            rest[from..].find(ends).map_or(rest.len(), |length| from + length)
        };
        if first == '\\'
            && in_string
            && let Some((character, length)) = escape(rest)
        {
            match character {
                '"' | '\\' | '\n' | '\r' => result.extend(character.escape_default()),
                _ => result.push(character),
            }
            rest = &rest[length..];
            continue;
        }
        let two = rest.chars().take(2).map(char::len_utf8).sum();
        let length = match first {
            '\\' if in_string => two,
            '\\' => until(two, &ends_word),
            '"' => 1,
            _ if in_string => until(0, &|c| c == '"' || c == '\\'),
            ';' => until(0, &|c| c == '\n' || c == '\r'),
            _ => until(0, &ends_word).max(first.len_utf8()),
        };
        let word;
        (word, rest) = rest.split_at(length);
        // With spaces around a character, the parser agrees on where it ends, and so on where strings begin.
        let character = || (first == '\\').then(|| word.to_owned());
        match (!in_string).then(|| literal(word).or_else(character)).flatten() {
            Some(literal) => write!(result, " {literal} ").expect("infallible"),
            None => result.push_str(word),
        }
        match first {
            '"' => in_string = !in_string,
            '(' | '[' | '{' if !in_string => {
                depth = Some(depth + 1).filter(|it| *it <= DEPTH_MAX + 1)?;
            }
            ')' | ']' | '}' if !in_string => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    Some(result)
}

/// Decodes `\b`, `\f`, `\uXXXX` or a surrogate pair at the start of a text. Also returns its length.
fn escape(text: &str) -> Option<(char, usize)> {
    [2, 6, 12].into_iter().find_map(|length| {
        let character = serde_json::from_str(&format!("\"{}\"", text.get(..length)?)).ok()?;
        Some((character, length))
    })
}

/// Returns a spelling that the parser reads, for a word that needs one.
fn literal(word: &str) -> Option<String> {
    let character = match word {
        "##Inf" | "##-Inf" | "##NaN" => return Some(format!("{LITERAL_MARK}{word}")),
        "\\formfeed" => Some('\u{c}'),
        "\\backspace" => Some('\u{8}'),
        _ if word.starts_with("\\u") && word.len() == 6 => escape(word).map(|it| it.0),
        _ => None,
    };
    match character {
        Some('\n') => return Some("\\newline".to_owned()),
        Some(character) => return Some(format!("\\{character}")),
        None => {}
    }
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|it| it.is_ascii_digit());
    let unsigned = word.strip_prefix(['+', '-']).unwrap_or(word);
    let sign = if word.starts_with('-') { "-" } else { "" };
    if let Some(decimal) = unsigned.strip_suffix('M') {
        let (mantissa, exponent) = decimal.split_once(['e', 'E']).unwrap_or((decimal, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let digits =
            Some(format!("{whole}{fraction}")).filter(|it| is_digits(whole) && is_digits(it))?;
        let significant = digits.trim_end_matches('0');
        let shift = i64::try_from(significant.len()).ok()? - i64::try_from(whole.len()).ok()?;
        let exponent = exponent.parse::<i64>().ok()?.checked_sub(shift)?;
        return Some(match significant.trim_start_matches('0') {
            "" => format!("{LITERAL_MARK}0M"),
            digits => format!("{LITERAL_MARK}{sign}{digits}e{exponent}M"),
        });
    }
    let digits = Some(unsigned.strip_suffix('N').unwrap_or(unsigned)).filter(|it| is_digits(it))?;
    Some(match word.trim_end_matches('N').parse::<i64>() {
        Ok(number) => number.to_string(),
        Err(_) => format!("{LITERAL_MARK}{sign}{}", digits.trim_start_matches('0')),
    })
}

/// Begins a symbol that carries a literal through the parser. No symbol of EDN begins with it.
const LITERAL_MARK: char = '`';

/// The deepest nesting of values. It bounds the stack.
const DEPTH_MAX: usize = 64;

const TOO_DEEP: &str = "the EDN is nested too deeply: the limit is 64 levels";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_depth_is_checked_before_the_parser_runs() {
        let nested = |depth: usize| format!("{}1{}", "#{".repeat(depth), "}".repeat(depth));
        assert!(read_edn(&nested(DEPTH_MAX), 1, 1).is_ok());
        assert_eq!(read_edn(&nested(DEPTH_MAX + 1), 1, 1), Err(TOO_DEEP.to_owned()));
        for before in ["", r#"a\""#, r#"\a"" "#, "; \"\r"] {
            assert_eq!(respell(&format!("{before}{}", nested(50_000))), None, "{before}");
        }
        let brackets = "[".repeat(100);
        assert!(
            read_edn(&format!("\"{brackets}\" ;{brackets}\n{}", r"\[".repeat(100)), 200, 1).is_ok()
        );
    }

    #[test]
    fn values_are_equal_exactly_if_they_are_in_one_row() {
        let rows = [
            "5 5N +5 +5N 0x5",
            "5.0 5.00 0.5e1",
            "5M 5.0M 0.5E1M",
            "50M 5e1M",
            "-5M",
            "0.0 -0.0",
            r#""5" "\u0035""#,
            r"\5 \u0035",
            ":5",
            r#""5N""#,
            "18446744073709551616 18446744073709551616N",
            "18446744073709551617N",
            "-18446744073709551617N",
            "nil",
            r#""nil""#,
            "true",
            r#""true""#,
            "a",
            ":a",
            r#""a""#,
            r#"":a""#,
            r#""a\"; 5N" "a\u0022; 5N""#,
            r#""\\u0035""#,
            r#""😀\f\b" "\ud83d\ude00\u000c\u0008""#,
            r"\newline \u000a",
            r"\formfeed \u000C",
            r#"\" \u0022"#,
            "[1 2] (1, 2N) [1 #_3 2] [1 ; \"\n 2]",
            "#{1 2} #{2 1}",
            "{1 2}",
            r#"{"1" 2}"#,
            "{:a 1 :b 2} {:b 2, :a 1}",
            r#"#uuid "a""#,
            "##Inf",
            "##-Inf",
        ];
        let mut seen = BTreeSet::new();
        for row in rows {
            let values = read_edn(row, usize::MAX, 1).unwrap();
            let spellings: BTreeSet<_> = values.iter().map(Datum::spelling).collect();
            assert_eq!(spellings.len(), 1, "{row}: {spellings:?}");
            assert!(seen.insert(spellings), "{row}");
        }
    }
}

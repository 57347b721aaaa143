//! Errors in JSON that people have edited.

use serde::de::Error as _;
use serde_json::Error;

/// Returns an error that names the comment, if the parser of `text` has stopped at one. Otherwise
/// returns `error`.
pub fn name_comment(error: Error, text: impl AsRef<[u8]>) -> Error {
    let (line, column) = (error.line(), error.column());
    let rest = line.checked_sub(1).zip(column.checked_sub(1)).and_then(|(line, column)| {
        text.as_ref().split(|byte| *byte == b'\n').nth(line)?.get(column..)
    });
    // An error within a string can stop at the same signs.
    let is_outside = error.is_syntax() && !error.to_string().contains("escape");
    let is_comment = matches!(
        (rest, column),
        (Some([b'/', b'/' | b'*', ..] | [b'#', ..]), _) | (Some([b';', ..]), 1)
    );
    if !is_outside || !is_comment {
        return error;
    }
    Error::custom(format!(
        "JSON has no comments; remove the comment at line {line} column {column}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(text: &str) -> String {
        name_comment(serde_json::from_str::<serde_json::Value>(text).unwrap_err(), text).to_string()
    }

    #[test]
    fn a_comment_is_named_wherever_it_stands() {
        for (text, place) in [
            ("// a\n{}", "1 column 1"),
            ("{\n  # a\n}", "2 column 3"),
            ("{\"a\": /* b */ 1}", "1 column 7"),
            ("{\"a\": 1// b\n}", "1 column 8"),
            ("[1, // b\n2]", "1 column 5"),
            ("{} // a", "1 column 4"),
        ] {
            let expected = format!("JSON has no comments; remove the comment at line {place}");
            assert_eq!(error(text), expected);
        }
        for text in ["{\"a\": \"http://b\",}", "\"\\#\"", "[/]", ""] {
            assert!(!error(text).contains("comment"), "{text}");
        }
    }
}

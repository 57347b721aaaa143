//! Finds the links and tokens in any text, after mail programs and course sites have wrapped, quoted and
//! escaped them.

use std::sync::LazyLock;

use percent_encoding::percent_decode_str;
use regex::{Captures, Regex};

use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_core::timeline::tree::RunTree;

/// Passes on each run in a text, or why it does not open. A mail may have the same one several times.
pub(crate) fn in_text(text: &str, take: &mut dyn FnMut(Result<RunTree, String>)) {
    // Other JSON may be the export of a course site.
    if text.starts_with('{')
        && let Ok(run) = open(text)
    {
        return take(Ok(run));
    }
    let text = joined(&untagged(text));
    let mut words = Vec::new();
    for (sign, prefix) in SIGNS {
        let all = text.split(sign).skip(1).map(first_word).filter(|word| word.len() >= WORD_MIN);
        words.extend(all.map(|word| format!("{prefix}{word}")));
    }
    if words.len() > RUNS_MAX {
        return take(Err(format!("it has more than {RUNS_MAX} links and tokens")));
    }
    // A packed run marks its own end, so the words after it do no harm. They only need a length and last
    // bits that are valid in Base64.
    let padded = |word| open(&format!("{word}A")).or_else(|_| open(&format!("{word}AA")));
    words.into_iter().map(padded).for_each(take);
}

/// Opens a recording, a token or a link, if it is whole.
pub(crate) fn open(text: &str) -> Result<RunTree, String> {
    let run = OpenedRun::read("the run", text.as_bytes())?;
    match run.problems.first() {
        Some(problem) => Err(format!("the run is damaged: {problem}")),
        None => Ok(run.recorded.run_tree),
    }
}

/// Removes the tags of HTML and XML, which may break a link. A sentence can look like a tag, and an anchor has its
/// link inside, so whatever has the sign of a run stays.
fn untagged(text: &str) -> String {
    static TAG: LazyLock<Regex> = LazyLock::new(|| {
        let name = "[[:alpha:]][[:alnum:]:._-]*";
        let value = r#"\\?"[^"<]*"|'[^'<]*'|[^[:space:]<>]+"#;
        Regex::new(&format!(r"<\\?/?{name}(?:[[:space:]]+{name}(?:=(?:{value}))?)* *\\?/?>"))
            .expect("a valid pattern")
    });
    let rest = |tag: &Captures| {
        let inside = joined(&tag[0]);
        if SIGNS.iter().any(|(sign, _)| inside.contains(sign)) {
            tag[0].to_owned()
        } else {
            String::new()
        }
    };
    TAG.replace_all(text, rest).into_owned()
}

/// Undoes the escapes in a text, and removes all that may break a link: spaces, signs of quotation, and the frame of
/// a window.
fn joined(text: &str) -> String {
    // The line breaks of JSON and RTF.
    let unbroken = ["\\r", "\\n", "\\par", "\\line"]
        .iter()
        .fold(text.to_owned(), |text, own| text.replace(own, ""));
    let unescaped = html_escape::decode_html_entities(&unbroken);
    let mut text = percent_decode_str(&unescaped).decode_utf8_lossy().into_owned();
    text.retain(|sign| sign.is_ascii_graphic() && !matches!(sign, '>' | '|' | '\\'));
    // A phone capitalizes the start of a line.
    text.replace("Epaxos:", "epaxos:")
}

fn first_word(text: &str) -> &str {
    let is_in_word = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
    &text[..text.bytes().take(WORD_MAX).take_while(is_in_word).count()]
}

/// What precedes a run in a text, and in the form that opens.
const SIGNS: [(&str, &str); 2] = [("run=", "#at=0&run="), ("epaxos:", "epaxos:")];

/// A shorter word is prose, or the abridged label of a link.
const WORD_MIN: usize = 100;

/// Several times the length of the longest attempt at a challenge.
const WORD_MAX: usize = 50_000;

/// The most runs in a text.
const RUNS_MAX: usize = 200;

//! Finds the links and tokens in any text, after mail programs and course sites have wrapped, quoted and
//! escaped them.

use mail_parser::{Message, MessageParser};
use percent_encoding::percent_decode_str;

use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_core::timeline::tree::RunTree;

/// Returns each run in a text, or why it does not open. A mail may have the same one several times.
pub fn in_text(text: &str) -> Vec<Result<RunTree, String>> {
    // Other JSON may be the export of a course site.
    if text.starts_with('{')
        && let Ok(run) = open(text)
    {
        return vec![Ok(run)];
    }
    let mail = MessageParser::new().parse(text).filter(is_mime);
    let text = joined(&mail.map_or_else(|| text.to_owned(), |mail| parts_of(&mail, FORWARDS_MAX)));
    let mut words = Vec::new();
    for (sign, prefix) in [("run=", "#at=0&run="), ("epaxos:", "epaxos:")] {
        let all = text.split(sign).skip(1).map(first_word).filter(|word| word.len() >= WORD_MIN);
        words.extend(all.map(|word| format!("{prefix}{word}")));
    }
    if words.len() > RUNS_MAX {
        return vec![Err(format!("it has more than {RUNS_MAX} links and tokens"))];
    }
    // A packed run marks its own end, so the words after it do no harm. They only need a length and last
    // bits that are valid in Base64.
    let padded = |word| open(&format!("{word}A")).or_else(|_| open(&format!("{word}AA")));
    words.into_iter().map(padded).collect()
}

/// Opens a recording, a token or a link, if it is whole.
pub fn open(text: &str) -> Result<RunTree, String> {
    let run = OpenedRun::read("the run", text.as_bytes())?;
    match run.problems.first() {
        Some(problem) => Err(format!("the run is damaged: {problem}")),
        None => Ok(run.recorded.run_tree),
    }
}

fn is_mime(mail: &Message) -> bool {
    ["Content-Type", "Content-Transfer-Encoding"].iter().any(|name| mail.header(*name).is_some())
}

/// Returns the decoded bodies and attachments of a mail, and of the mails that it forwards.
fn parts_of(mail: &Message, forwards: u8) -> String {
    let parts = mail.parts.iter().map(|part| match part.message() {
        Some(forwarded) if forwards > 0 => parts_of(forwarded, forwards - 1),
        _ => String::from_utf8_lossy(part.contents()).into_owned(),
    });
    parts.collect::<Vec<_>>().join(".")
}

/// Undoes the escapes in a text, and removes all that may break a link: tags, spaces, signs of quotation, and
/// the frame of a window.
fn joined(text: &str) -> String {
    let mut pieces = text.split('<');
    let untagged: String = pieces.next().into_iter().chain(pieces.map(after_tag)).collect();
    let unescaped = html_escape::decode_html_entities(&untagged);
    let mut text = percent_decode_str(&unescaped).decode_utf8_lossy().into_owned();
    text.retain(|sign| sign.is_ascii_graphic() && !matches!(sign, '>' | '|' | '\\'));
    // A phone capitalizes the start of a line.
    text.replace("Epaxos:", "epaxos:")
}

/// Takes the text after a `<`. The tag of an anchor stays, and so does an address in angle brackets.
fn after_tag(piece: &str) -> &str {
    let Some((tag, rest)) = piece.split_once('>') else { return piece };
    let name = tag.split_whitespace().next().unwrap_or_default().trim_matches('/');
    let is_markup = name.chars().all(char::is_alphanumeric) && !name.eq_ignore_ascii_case("a");
    if is_markup || tag.starts_with('/') { rest } else { piece }
}

fn first_word(text: &str) -> &str {
    let is_in_word = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
    &text[..text.bytes().take(WORD_MAX).take_while(is_in_word).count()]
}

/// A shorter word is prose, or the abridged label of a link.
const WORD_MIN: usize = 100;

/// Several times the length of the longest attempt at a challenge.
const WORD_MAX: usize = 50_000;

/// The most runs in a text.
const RUNS_MAX: usize = 200;

/// How deep mails may be nested.
const FORWARDS_MAX: u8 = 4;

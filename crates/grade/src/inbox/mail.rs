//! Saved mails and mailboxes.

use std::fmt;
use std::io::BufRead;
use std::sync::LazyLock;

use mail_parser::{DateTime, MessageParser, MimeHeaders};
use regex::bytes::Regex;

use crate::inbox::names::readable;

/// What the header of a mail says.
#[derive(Debug)]
pub(crate) struct Head {
    pub sender: Option<Sender>,
    pub subject: String,
    /// Seconds since 1970.
    pub date: Option<i64>,
}

#[derive(Debug)]
pub(crate) struct Sender {
    name: Option<String>,
    address: String,
}

impl Head {
    /// Returns the header with which a file begins, if it is a mail.
    pub(crate) fn of(start: &[u8]) -> Option<Self> {
        // The parser would skip the first line of a lesson or a script.
        if without_mark(start).starts_with(b"#") {
            return None;
        }
        let mail = MessageParser::new().parse_headers(without_mark(start))?;
        let sender = mail.from().and_then(|all| all.first()).and_then(|first| {
            let address = first.address().filter(|address| address.contains('@'))?.to_lowercase();
            Some(Sender { name: first.name().map(|name| readable(name.as_ref())), address })
        });
        let is_mime = mail.content_type().is_some() || mail.content_transfer_encoding().is_some();
        (is_mime || sender.is_some()).then(|| Self {
            sender,
            subject: mail.subject().unwrap_or_default().to_owned(),
            date: mail.date().map(DateTime::to_timestamp),
        })
    }
}

impl Sender {
    /// Returns what tells two people apart. A course site or a mailing list writes for all of them from one address.
    pub(crate) fn key(&self) -> String {
        let is_shared =
            ["reply", "notification", " via "].iter().any(|word| self.to_string().contains(word));
        if is_shared { self.to_string() } else { self.address.clone() }
    }
}

impl fmt::Display for Sender {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.name {
            Some(name) => write!(f, "{name} <{}>", self.address),
            None => f.write_str(&self.address),
        }
    }
}

/// Returns whether a subject is that of a forwarded mail, in some common languages.
pub(crate) fn is_forward(subject: &str) -> bool {
    ["fw:", "fwd:", "wg:", "tr:", "rv:"]
        .iter()
        .any(|start| subject.to_lowercase().starts_with(start))
}

/// A file inside a mail or a mailbox.
pub(crate) struct Part {
    pub name: String,
    pub content: Vec<u8>,
}

/// Returns the decoded text of a mail as [`TEXT`], and then its attachments.
pub(crate) fn parts(bytes: &[u8]) -> Vec<Part> {
    let bytes = without_mark(bytes);
    let mail = MessageParser::new().parse(bytes).unwrap_or_default();
    // A note that begins like a mail may have its token among the headers.
    let header = mail.parts.first().and_then(|root| bytes.get(..root.offset_body as usize));
    let header = header.filter(|header| !header.is_empty()).unwrap_or(bytes);
    let mut parts = vec![Part { name: TEXT.to_owned(), content: header.to_vec() }];
    for part in mail.parts.iter().filter(|part| !part.is_multipart()) {
        let name = match part.attachment_name() {
            Some(name) => name.to_owned(),
            None if part.is_text() => {
                parts[0].content.extend([b".", part.contents()].concat());
                continue;
            }
            None => format!("attachment {}", parts.len()),
        };
        parts.push(Part { name, content: part.contents().to_vec() });
    }
    parts
}

/// Returns whether a mailbox has more than one mail.
pub(crate) fn has_several(mailbox: impl BufRead) -> bool {
    let lines = mailbox.split(b'\n').map_while(Result::ok);
    lines.filter(|line| is_separator(line)).nth(1).is_some()
}

/// Returns the mails of a mailbox.
pub(crate) fn split(mailbox: &[u8]) -> Vec<Part> {
    let mut mails: Vec<Part> = Vec::new();
    for line in mailbox.split_inclusive(|byte| *byte == b'\n') {
        if is_separator(line) {
            mails.push(Part { name: format!("mail {}", mails.len() + 1), content: Vec::new() });
        } else if let Some(mail) = mails.last_mut() {
            mail.content.extend(line);
        }
    }
    mails
}

/// Returns whether a text begins with the line before a mail in a mailbox: "From", a sender and a time. The splitter of
/// `mail_parser` would also end a mail at a sentence that begins with that word.
pub(crate) fn is_separator(text: &[u8]) -> bool {
    static SEPARATOR: LazyLock<Regex> = LazyLock::new(|| {
        let pattern =
            r"(?-u)^From (\S* +(Mon|Tue|Wed|Thu|Fri|Sat|Sun),? .*\d|(-|\S+@\S+)? *\r?(\n|$))";
        Regex::new(pattern).expect("a valid pattern")
    });
    let text = without_mark(text);
    text.starts_with(b"From ") && SEPARATOR.is_match(text)
}

fn without_mark(bytes: &[u8]) -> &[u8] {
    bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes)
}

/// The name of the part with the text of a mail.
pub(crate) const TEXT: &str = "(text).txt";

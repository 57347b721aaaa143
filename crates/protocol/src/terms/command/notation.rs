//! Operations as words, for scripts, the command line, traces and recordings.
//!
//! ```text
//! put KEY VALUE    get KEY    del KEY
//! cas KEY EXPECTED NEW    cas --absent KEY NEW    cas --delete KEY EXPECTED
//! txn OPERATIONS    txn if CONDITIONS [then OPERATIONS] [else OPERATIONS]
//! list [PREFIX [after KEY] [limit N]]
//! ```
//!
//! A condition is `KEY = VALUE`, `KEY != VALUE`, `KEY absent` or `KEY exists`. The word `and` separates
//! conditions, and operations. The position of a word decides its meaning, so any text can be a key or a value.
//!
//! Operations and outcomes print for people. With `{:#}`, they print as in the JSON of a trace. The digests of
//! recordings cover that form, so it must not change.

use std::borrow::Cow;
use std::fmt;

use crate::terms::command::{
    Condition, InvalidTransaction, Key, Listing, Operation, Outcome, PAGE_KEYS_MAX, Transaction,
    Value, shown,
};
use crate::util::fnv::{OFFSET, fnv};

/// Why words are no operation.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotAnOperation {
    /// The words end too early.
    #[error("{0} is missing at the end")]
    Missing(&'static str),
    /// A word does not fit its position.
    #[error("expected {expected}, but found {found}")]
    Unexpected {
        /// What would fit.
        expected: &'static str,
        /// The word.
        found: String,
    },
    /// The parts are no transaction.
    #[error(transparent)]
    Transaction(#[from] InvalidTransaction),
}

impl Operation {
    /// Parses the result of [`Operation::words`].
    pub fn from_words<W: AsRef<[u8]>>(words: &[W]) -> Result<Self, NotAnOperation> {
        let (operation, rest) = Self::from_first_words(words)?;
        let expected = match operation {
            Self::Transaction(_) if words[0].as_ref() == b"txn" => "and, then, else or the end",
            Self::List(_) => "after, limit or the end",
            _ => "the end",
        };
        rest.first().map_or(Ok(operation), |word| Err(unexpected(expected, word.as_ref())))
    }

    /// Parses an operation, and returns it with the words after it.
    pub fn from_first_words<W: AsRef<[u8]>>(words: &[W]) -> Result<(Self, &[W]), NotAnOperation> {
        let mut words = Words(words);
        let operation = if words.skip("cas") {
            words.swap()?.into()
        } else if words.skip("txn") {
            words.transaction()?.into()
        } else if words.skip("list") {
            words.listing()?.into()
        } else {
            words.on_one_key()?
        };
        Ok((operation, words.0))
    }

    /// Returns the operation as words, without quotation marks.
    pub fn words(&self) -> Vec<Cow<'_, [u8]>> {
        let borrowed: Vec<&[u8]> = match self {
            Self::Put(key, value) => vec![b"put", key.as_bytes(), value],
            Self::Get(key) => vec![b"get", key.as_bytes()],
            Self::Delete(key) => vec![b"del", key.as_bytes()],
            Self::Transaction(transaction) => match swap_words(transaction) {
                Some(words) => words,
                None => return transaction_words(transaction),
            },
            Self::List(listing) => return listing_words(listing),
            Self::Sweep(_) => vec![b"sweep"],
        };
        borrowed.into_iter().map(Cow::Borrowed).collect()
    }
}

fn swap_words(transaction: &Transaction) -> Option<Vec<&[u8]>> {
    let (key, expected, new) = transaction.as_swap()?;
    match (expected, new) {
        _ if key.starts_with("--") => None,
        (Some(expected), Some(new)) => Some(vec![b"cas", key.as_bytes(), expected, new]),
        (None, Some(new)) => Some(vec![b"cas", b"--absent", key.as_bytes(), new]),
        (Some(expected), None) => Some(vec![b"cas", b"--delete", key.as_bytes(), expected]),
        (None, None) => None,
    }
}

fn transaction_words(transaction: &Transaction) -> Vec<Cow<'_, [u8]>> {
    let mut words = vec![word("txn")];
    for (index, Condition { key, value, is_equal }) in transaction.conditions().iter().enumerate() {
        words.extend([word(if index == 0 { "if" } else { "and" }), word(key)]);
        words.push(word(match (value, is_equal) {
            (Some(_), true) => "=",
            (Some(_), false) => "!=",
            (None, true) => "absent",
            (None, false) => "exists",
        }));
        words.extend(value.as_deref().map(Cow::Borrowed));
    }
    let then = (!transaction.conditions().is_empty()).then_some("then");
    for (succeeded, first) in [(true, then), (false, Some("else"))] {
        for (index, operation) in transaction.branch(succeeded).iter().enumerate() {
            words.extend(if index == 0 { first } else { Some("and") }.map(word));
            words.extend(operation.words());
        }
    }
    words
}

fn listing_words(Listing { prefix, after, limit }: &Listing) -> Vec<Cow<'_, [u8]>> {
    let mut words = vec![word("list"), word(prefix)];
    words.extend(after.iter().flat_map(|after| [word("after"), word(after)]));
    if *limit < PAGE_KEYS_MAX {
        words.extend([word("limit"), limit.max(&1).to_string().into_bytes().into()]);
    }
    words
}

fn word(text: &str) -> Cow<'_, [u8]> {
    text.as_bytes().into()
}

fn unexpected(expected: &'static str, found: &[u8]) -> NotAnOperation {
    NotAnOperation::Unexpected { expected, found: format!("'{}'", text(found)) }
}

/// The words that are not parsed yet.
struct Words<'a, W>(&'a [W]);

impl<'a, W: AsRef<[u8]>> Words<'a, W> {
    fn is_next(&self, keyword: &str) -> bool {
        self.0.first().is_some_and(|word| word.as_ref() == keyword.as_bytes())
    }

    /// Takes the next word if it is this one.
    fn skip(&mut self, keyword: &str) -> bool {
        self.is_next(keyword) && self.0.split_off_first().is_some()
    }

    fn take(&mut self, what: &'static str) -> Result<&'a [u8], NotAnOperation> {
        self.0.split_off_first().map(AsRef::as_ref).ok_or(NotAnOperation::Missing(what))
    }

    fn key(&mut self) -> Result<Key, NotAnOperation> {
        let word = self.take("a key")?;
        str::from_utf8(word).map(Key::from).map_err(|_| unexpected("a key of UTF-8 text", word))
    }

    fn value(&mut self, what: &'static str) -> Result<Value, NotAnOperation> {
        self.take(what).map(Value::from)
    }

    /// Parses one or more parts with `and` between them.
    fn series<T>(
        &mut self,
        part: fn(&mut Self) -> Result<T, NotAnOperation>,
    ) -> Result<Vec<T>, NotAnOperation> {
        let mut parts = vec![part(self)?];
        while self.skip("and") {
            parts.push(part(self)?);
        }
        Ok(parts)
    }

    fn on_one_key(&mut self) -> Result<Operation, NotAnOperation> {
        let expected = "put, get or del";
        match self.take(expected)? {
            b"put" => Ok(Operation::Put(self.key()?, self.value("a value")?)),
            b"get" => Ok(Operation::Get(self.key()?)),
            b"del" => Ok(Operation::Delete(self.key()?)),
            other => Err(unexpected(expected, other)),
        }
    }

    fn swap(&mut self) -> Result<Transaction, NotAnOperation> {
        let is_absent = self.skip("--absent");
        let deletes = !is_absent && self.skip("--delete");
        let key = self.key()?;
        let expected = (!is_absent).then(|| self.value("the expected value")).transpose()?;
        let new = (!deletes).then(|| self.value("the new value")).transpose()?;
        Ok(Transaction::swap(key, expected, new))
    }

    fn condition(&mut self) -> Result<Condition, NotAnOperation> {
        let (key, expected) = (self.key()?, "=, !=, absent or exists");
        let (value, is_equal) = match self.take(expected)? {
            b"=" | b"==" => (Some(self.value("a value")?), true),
            b"!=" => (Some(self.value("a value")?), false),
            b"absent" => (None, true),
            b"exists" => (None, false),
            other => return Err(unexpected(expected, other)),
        };
        Ok(Condition { key, value, is_equal })
    }

    fn transaction(&mut self) -> Result<Transaction, NotAnOperation> {
        let conditions = if self.skip("if") { self.series(Self::condition)? } else { Vec::new() };
        let has_then = self.skip("then") || conditions.is_empty() && !self.is_next("else");
        let then = if has_then { self.series(Self::on_one_key)? } else { Vec::new() };
        let otherwise = if self.skip("else") { self.series(Self::on_one_key)? } else { Vec::new() };
        Ok(Transaction::new(conditions, then, otherwise)?)
    }

    fn listing(&mut self) -> Result<Listing, NotAnOperation> {
        let mut listing =
            Listing::of(&if self.0.is_empty() { Key::default() } else { self.key()? });
        loop {
            if self.skip("after") {
                listing.after = Some(self.key()?);
            } else if self.skip("limit") {
                let expected = "a limit from 1 to 1000";
                let word = self.take(expected)?;
                let limit = str::from_utf8(word).ok().and_then(|word| word.parse().ok());
                let limit = limit.filter(|limit| (1..=PAGE_KEYS_MAX).contains(limit));
                listing.limit = limit.ok_or_else(|| unexpected(expected, word))?;
            } else {
                return Ok(listing);
            }
        }
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, word) in self.words().iter().enumerate() {
            f.write_str(if index == 0 { "" } else { " " })?;
            let is_sign = matches!(self, Self::Transaction(_)) && **word == *b"!=";
            if is_sign { f.write_str("!=") } else { Text(word).fmt(f) }?;
        }
        Ok(())
    }
}

/// A transaction is `succeeded` or `failed`, with its reads as in `{a=1 b=(none) c=(omitted)}`. A page is
/// `{a=1 b=2}`, and ends with `...` if there is another one.
impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_stable = f.alternate();
        let text = |value: &[u8]| {
            if is_stable { format!("{:#}", Text(value)) } else { Text(value).to_string() }
        };
        let entry = |key: &Key, value: &str| {
            let key = match (key.contains('='), is_stable) {
                (true, true) => format!("{key:?}"),
                (true, false) => shown::quoted(key.as_bytes()),
                (false, _) => text(key.as_bytes()),
            };
            format!("{key}={value}")
        };
        match self {
            Self::Written => f.write_str("ok"),
            Self::Found(value) => Text(value).fmt(f),
            Self::NotFound => f.write_str("not found"),
            Self::Unknown => f.write_str("unknown"),
            Self::Transacted(result) => {
                f.write_str(if result.succeeded { "succeeded" } else { "failed" })?;
                let reads = result.reads.iter().map(|(key, outcome)| match outcome {
                    Self::Found(value) => entry(key, &text(value)),
                    Self::NotFound => entry(key, "(none)"),
                    _ => entry(key, "(omitted)"),
                });
                let reads: Vec<_> = reads.collect();
                if reads.is_empty() { Ok(()) } else { write!(f, " {{{}}}", reads.join(" ")) }
            }
            Self::Listed(page) => {
                let entries = page.entries.iter().map(|(key, value)| entry(key, &text(value)));
                let more = page.has_more.then(|| "...".to_owned());
                write!(f, "{{{}}}", entries.chain(more).collect::<Vec<_>>().join(" "))
            }
        }
    }
}

/// Formats a key or a value on one line. No other one has the same form.
pub fn text(value: &[u8]) -> String {
    shown::word(value)
}

/// A key or a value within a line. Quoted if a script would not read it as one word. Of a long value that is
/// not text, it has the length and a hash.
struct Text<'a>(&'a [u8]);

impl fmt::Display for Text<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (len, is_stable) = (self.0.len(), f.alternate());
        match str::from_utf8(self.0) {
            Ok(text) if is_stable && len > 0 && text.chars().all(shown::is_plain) => {
                f.write_str(text)
            }
            Ok(text) if is_stable => write!(f, "{text:?}"),
            Err(_) if is_stable => write!(f, "<{len} bytes>"),
            Err(_) if len > BINARY_SHOWN => write!(f, "<{len} bytes {:016x}>", fnv(OFFSET, self.0)),
            _ => f.write_str(&shown::word(self.0)),
        }
    }
}

/// The most bytes that a line shows of a value that is not text.
const BINARY_SHOWN: usize = 64;

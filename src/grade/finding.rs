//! A mistake that `grade` has found in a run.

use std::str::FromStr;

use epaxos_protocol::command::Key;

/// A mistake of the replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// What is wrong, in one line.
    pub sentence: String,
    /// The key whose operations show the mistake, if the sentence names no instance that does.
    pub key: Option<Key>,
}

impl Finding {
    /// Returns a finding about the operations on a key.
    pub fn about(key: &Key, sentence: String) -> Self {
        Self { sentence, key: Some(key.clone()) }
    }

    /// Returns the replicas or the instances that the sentence names, in order.
    pub fn named<T: FromStr>(&self) -> impl Iterator<Item = T> {
        let words = self.sentence.split(|c: char| !c.is_alphanumeric() && c != '.');
        let names = words.filter(|word| word.starts_with('R'));
        names.filter_map(|name| name.trim_end_matches('.').parse().ok())
    }
}

impl From<String> for Finding {
    fn from(sentence: String) -> Self {
        Self { sentence, key: None }
    }
}

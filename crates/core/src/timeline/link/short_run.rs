//! The short form of a run in a link. It has the fields of a recording in columns, which compress well.
//!
//! Digests do not compress. But the digest of a replica covers all its earlier steps, so only the last one of
//! each replica is stored. The reader computes the others, and the result is an ordinary recording.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use crate::timeline::digest::Digests;
use crate::timeline::packed_run::{self, Refusal, RunLimits};
use crate::timeline::reader::Recorded;
use crate::timeline::tree::BranchId;
use epaxos_observe::control::cluster::Cluster;

/// The start of a word in this form. No DEFLATE stream begins with these bits, so no word of the first form does.
pub(super) const PREFIX: &str = "v2";

/// Chat programs take `-` and `_` for markup, or for punctuation after the link.
const ESCAPES: [(&str, &str); 3] = [("Z", "Z0"), ("-", "Z1"), ("_", "Z2")];

type Fields = Map<String, Value>;

/// Returns the word for a recording that this program has written.
pub(super) fn pack(recording: &str) -> String {
    let parse = |line| serde_json::from_str(line).expect("a recording has an object on each line");
    let mut lines: Vec<Fields> = recording.lines().map(parse).collect();
    let mut replicas = BTreeSet::new();
    for line in lines.iter_mut().rev() {
        line.shift_remove("n");
        if !replicas.insert(line.get("replica").map(Value::to_string)) {
            line.shift_remove("digest");
        }
    }
    let mut last = Last::default();
    let mut columns: [Vec<Value>; 4] = Default::default();
    for line in lines {
        for (column, cell) in columns.iter_mut().zip(last.split(line)) {
            column.push(cell);
        }
    }
    let word = packed_run::pack(&Value::from(columns).to_string());
    let word = ESCAPES.iter().fold(word, |word, (plain, escape)| word.replace(plain, escape));
    format!("{PREFIX}{word}")
}

/// Returns the recording in a word, which is given without its prefix.
pub(super) fn unpack(word: &str, limits: RunLimits) -> Result<String, Refusal> {
    let word = word.trim_end_matches(['-', '_']).to_owned();
    let word = ESCAPES.iter().rev().fold(word, |word, (plain, escape)| word.replace(escape, plain));
    let text = packed_run::inflate(&word, limits.bytes)?;
    let columns: [Vec<Value>; 4] = serde_json::from_str(&text).map_err(|_| Refusal::Damaged)?;
    let count = columns[0].len();
    if columns.iter().any(|column| column.len() != count) {
        return Err(Refusal::Damaged);
    }
    limits.check_lines(count)?;
    let mut last = Last::default();
    let lines = (0..count).map(|index| last.join(columns.each_ref().map(|column| &column[index])));
    let lines: Vec<Fields> = lines.collect::<Option<_>>().ok_or(Refusal::Damaged)?;
    // Computing the digests is the cost that the limits bound.
    let draft = recording(&lines, &[]);
    limits.check(&draft)?;
    Ok(recording(&lines, &digests_of(&draft)))
}

/// The values that the next line differs from.
#[derive(Default)]
struct Last {
    time: i64,
    /// The number of the last message of each sender.
    numbers: BTreeMap<String, i64>,
}

impl Last {
    /// Returns the cells of a line: its time, its replica, its message, and its other fields.
    fn split(&mut self, mut line: Fields) -> [Value; 4] {
        let time = line.shift_remove("t_us").and_then(|time| time.as_i64());
        let elapsed = time.map(|time| time - std::mem::replace(&mut self.time, time));
        let replica = line.shift_remove("replica");
        let message = line.get("message").and_then(numbered).map(|(sender, number)| {
            let before = self.numbers.insert(sender.to_owned(), number).unwrap_or(0);
            format!("{sender}-{}", number - before)
        });
        // The name of a duplicate has another form, and stays among the other fields.
        if message.is_some() {
            line.shift_remove("message");
        }
        [elapsed.into(), replica.into(), message.into(), line.into()]
    }

    /// Reverses [`Self::split`]. `None` if the cells cannot be its result.
    fn join(&mut self, [elapsed, replica, message, others]: [&Value; 4]) -> Option<Fields> {
        let mut line = others.as_object()?.clone();
        if !elapsed.is_null() {
            self.time = self.time.checked_add(elapsed.as_i64()?)?;
            line.insert("t_us".to_owned(), self.time.into());
            line.insert("replica".to_owned(), replica.clone());
        }
        if !message.is_null() {
            let (sender, difference) = numbered(message)?;
            let number = self.numbers.entry(sender.to_owned()).or_default();
            *number = number.checked_add(difference)?;
            line.insert("message".to_owned(), format!("{sender}-{number}").into());
        }
        Some(line)
    }
}

/// Returns the sender and the number in the name of a message, such as `R1-7`.
fn numbered(message: &Value) -> Option<(&str, i64)> {
    let (sender, number) = message.as_str()?.split_once('-')?;
    Some((sender, number.parse().ok()?))
}

/// Numbers the steps, gives a digest to those that lack one, and returns the text.
fn recording(lines: &[Fields], digests: &[u64]) -> String {
    let mut lines = lines.to_vec();
    for (number, step) in lines.iter_mut().filter(|line| line.contains_key("t_us")).enumerate() {
        step.insert("n".to_owned(), number.into());
        let digest = digests.get(number).unwrap_or(&0);
        step.entry("digest").or_insert(format!("{digest:016x}").into());
    }
    lines.into_iter().map(|line| Value::from(line).to_string() + "\n").collect()
}

/// Returns the digests of the steps, as far as they replay. The reader of the recording reports the rest.
fn digests_of(recording: &str) -> Vec<u64> {
    let Ok(Recorded { run_tree, .. }) = Recorded::read(recording) else { return Vec::new() };
    let mut digests = Digests::new(run_tree.config().replicas());
    let mut cluster = run_tree.start();
    let digest = |at| {
        run_tree.replay_step(BranchId::MAIN, at, &mut cluster).ok()?;
        Some(digests.add(&cluster.view().log.get(at)?.step))
    };
    (0..run_tree.main().len()).map_while(digest).collect()
}

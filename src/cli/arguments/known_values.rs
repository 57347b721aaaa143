//! Known values of arguments, for shell completion. The arguments also accept other values, or need
//! a suffix after the known value.

use std::ffi::OsStr;

use clap::builder::{PossibleValue, TypedValueParser};
use clap::{Arg, Command, Error};

use epaxos_core::challenge::CHALLENGES;
use epaxos_core::lesson::BUILT_IN;
use epaxos_grade::suites::SUITES;
use epaxos_protocol::terms::quorum::CLUSTER_SIZES;

/// A parser that behaves like `P` and also lists known values.
#[derive(Clone, Debug)]
pub(crate) struct KnownValues<P> {
    parser: P,
    values: Vec<&'static str>,
}

impl<P> KnownValues<P> {
    /// Creates a parser that behaves like `parser` and lists `values`.
    pub(crate) fn new(parser: P, values: impl IntoIterator<Item = &'static str>) -> Self {
        Self { parser, values: values.into_iter().collect() }
    }
}

impl<P: TypedValueParser> TypedValueParser for KnownValues<P> {
    type Value = P::Value;

    fn parse_ref(
        &self,
        command: &Command,
        argument: Option<&Arg>,
        value: &OsStr,
    ) -> Result<P::Value, Error> {
        self.parser.parse_ref(command, argument, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(self.values.iter().map(|value| PossibleValue::new(*value))))
    }
}

/// Returns the names of the lessons.
fn lessons() -> impl Iterator<Item = &'static str> {
    BUILT_IN.iter().map(|lesson| lesson.name)
}

/// Returns the names of the lessons and of the challenges.
pub(crate) fn lessons_and_challenges() -> impl Iterator<Item = &'static str> {
    lessons().chain(CHALLENGES.iter().map(|challenge| challenge.name))
}

/// Returns the names of the suites and of the lessons.
pub(crate) fn scenarios() -> impl Iterator<Item = &'static str> {
    SUITES.iter().map(|suite| suite.name).chain(lessons())
}

/// Parses the size of a cluster.
pub(crate) fn parse_cluster_size(text: &str) -> Result<usize, String> {
    match text.parse() {
        Ok(size) if CLUSTER_SIZES.contains(&size) => Ok(size),
        _ => Err("a cluster has 3, 5, 7 or 9 replicas".to_owned()),
    }
}

/// The valid sizes of a cluster.
pub(crate) const SIZES: [&str; 4] = ["3", "5", "7", "9"];

/// The export formats, each with the `=` that separates it from the file.
pub(crate) const EXPORTS: [&str; 9] =
    ["shiviz=", "mermaid=", "dot=", "svg=", "csv=", "html=", "space-time=", "history=", "trace="];

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_analysis::export::Format;

    #[test]
    fn known_values_match_the_accepted_ones() {
        assert_eq!(SIZES.map(str::to_owned), CLUSTER_SIZES.map(|size| size.to_string()));
        assert_eq!(EXPORTS.map(str::to_owned), Format::ALL.map(|format| format!("{format}=")));
    }
}

//! The purposes of input files.

use strum::{Display, VariantArray};

/// The purpose of an input file, which determines its maximum size.
#[derive(Clone, Copy, Debug, Display, PartialEq, Eq, VariantArray)]
#[strum(serialize_all = "lowercase")]
pub enum FileKind {
    /// The endpoints of the replicas.
    Configuration,
    /// Key bindings of the monitor.
    #[strum(to_string = "key file")]
    Keys,
    /// A certificate or a private key.
    Certificate,
    /// Sites and their distances.
    Topology,
    /// Results of `sim --json`.
    #[strum(to_string = "result file")]
    SearchResults,
    /// A script, for `run`.
    Script,
    /// A lesson, for `learn` and `grade`.
    Lesson,
    /// A committed log, for `order`.
    Log,
    /// A recording, for `replay`.
    Recording,
    /// A trace, for `check`. The program reads it line by line.
    Trace,
}

impl FileKind {
    /// Returns the maximum size, in bytes.
    pub fn limit(self) -> u64 {
        match self {
            Self::Configuration | Self::Keys | Self::Certificate | Self::Topology => 1 << 20,
            Self::Script | Self::Lesson | Self::SearchResults => 16 << 20,
            Self::Log | Self::Recording => 256 << 20,
            Self::Trace => 4 << 30,
        }
    }
}

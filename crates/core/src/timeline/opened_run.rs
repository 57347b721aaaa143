//! Opens a run in any of the forms that users pass on: a recording, a token or a link.

use crate::timeline::branch_format::{is_token, of_token};
use crate::timeline::link::Link;
use crate::timeline::reader::Recorded;

/// A run that was read, and replayed once.
#[derive(Debug)]
#[non_exhaustive]
pub struct OpenedRun {
    /// The valid part of the run.
    pub recorded: Recorded,
    /// A sentence about each problem with the rest.
    pub problems: Vec<String>,
    /// The number of steps before the position to show. It may exceed those of the run.
    pub at: u64,
}

impl OpenedRun {
    /// What a user must know about a recording without comparable digests.
    pub const NOT_COMPARED: &str = "the digests of release a9f99f9 cannot be compared";

    /// Whether a text starts like a recording, a token or a link.
    pub fn is_one(text: &str) -> bool {
        text.starts_with('{') || is_token(text) || Link::is_one(text)
    }

    /// Reads a recording, a token or a link. `name` stands in the error about something else.
    pub fn read(name: &str, bytes: &[u8]) -> Result<Self, String> {
        match std::str::from_utf8(bytes) {
            Ok(text) if is_token(text) => Self::replay(name, of_token(text)?, u64::MAX),
            Ok(text) if Link::is_one(text) => match Link::parse(text)? {
                Link::Run(recording, at) => Self::replay(name, recording, at),
                _ => Err("the link has no run; the command share copies one that has".to_owned()),
            },
            _ => Self::replay(name, bytes, u64::MAX),
        }
    }

    /// Reads a recording, and compares each step with its digest.
    pub fn replay(name: &str, recording: impl AsRef<[u8]>, at: u64) -> Result<Self, String> {
        let mut recorded = Recorded::read(recording).map_err(|error| format!("{name}: {error}"))?;
        let difference = recorded.verify().err();
        let mut problems: Vec<String> = recorded.damage.iter().map(ToString::to_string).collect();
        problems.extend(difference.map(|difference| difference.to_string()));
        Ok(Self { recorded, problems, at })
    }
}

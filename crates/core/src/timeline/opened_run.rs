//! Opens a run in any of the forms that users pass on: a recording, a saved run, a token or a link.

use crate::timeline::branch_format::{is_token, of_token};
use crate::timeline::link::Link;
use crate::timeline::reader::Recorded;
use crate::timeline::saved_run::{Bookmarks, SavedRun};

/// A run that was read. If it has digests, it was replayed once to compare them.
#[derive(Debug)]
#[non_exhaustive]
pub struct OpenedRun {
    /// The valid part of the run.
    pub recorded: Recorded,
    /// A sentence about each problem with the rest.
    pub problems: Vec<String>,
    /// The number of steps before the position to show. It may exceed those of the run.
    pub at: u64,
    /// Only a saved run has any.
    pub bookmarks: Bookmarks,
}

impl OpenedRun {
    /// What a user must know about a recording without comparable digests.
    pub const NOT_COMPARED: &str = "the digests of release a9f99f9 cannot be compared";

    /// Whether a text starts like a recording, a token or a link.
    pub fn is_one(text: &str) -> bool {
        text.starts_with('{') || is_token(text) || Link::is_one(text)
    }

    /// Reads a run in any of its forms. `name` stands in the error about something else.
    pub fn read(name: &str, bytes: &[u8]) -> Result<Self, String> {
        match std::str::from_utf8(bytes) {
            Ok(text) if is_token(text) => Self::replay(name, of_token(text)?, u64::MAX),
            Ok(text) if Link::is_one(text) => match Link::parse(text)? {
                Link::Run(recording, at) => Self::replay(name, recording, at),
                _ => Err("the link has no run; the command share copies one that has".to_owned()),
            },
            _ if SavedRun::is_one(bytes) => {
                let (run_tree, bookmarks) = SavedRun::read(bytes)
                    .map_err(|reason| format!("{name}: the saved run is damaged: {reason}"))?;
                Ok(Self {
                    recorded: Recorded::of(run_tree),
                    problems: Vec::new(),
                    at: u64::MAX,
                    bookmarks,
                })
            }
            _ => Self::replay(name, bytes, u64::MAX),
        }
    }

    /// Reads a recording, and compares each step with its digest.
    pub fn replay(name: &str, recording: impl AsRef<[u8]>, at: u64) -> Result<Self, String> {
        let mut recorded = Recorded::read(recording).map_err(|error| format!("{name}: {error}"))?;
        let difference = recorded.verify().err();
        let mut problems: Vec<String> = recorded.damage.iter().map(ToString::to_string).collect();
        problems.extend(difference.map(|difference| difference.to_string()));
        Ok(Self { recorded, problems, at, bookmarks: Bookmarks::new() })
    }
}

//! A failed run in a file. Another implementation may never repeat a run, so the file contains its
//! events, where a recording has only the inputs.
//!
//! The file is the line `FIRST_LINE` and a zlib stream in Base64. The stream has a line of JSON,
//! `Header`, and the events as a session of a monitor encodes them.

use std::io::{self, Read};
use std::path::{Path, PathBuf};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use flate2::bufread::ZlibDecoder;
use miniz_oxide::deflate::compress_to_vec_zlib;
use serde::{Deserialize, Serialize};

use crate::external_cluster::ExternalCluster;
use crate::finding::Cause;
use epaxos_files::output::temporary_folder;
use epaxos_files::output::{Claim, IfExists, WriteError};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent};
use epaxos_observe::text::count::size;
use epaxos_protocol::terms::quorum::Quorums;
use epaxos_server::replica::{pack_events, unpack_events};

/// A failed run.
#[derive(Debug)]
pub struct SavedFailure {
    /// What has failed.
    pub verdict: Verdict,
    /// The configuration of the cluster.
    pub config: ClusterConfig,
    /// The events up to the failure.
    pub events: Vec<ClusterEvent>,
}

/// What has failed in a run.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Verdict {
    /// The test or the step that failed.
    pub title: String,
    /// Why it failed.
    pub reason: String,
    /// What the test had arranged.
    pub situation: Option<String>,
    /// Where it shows. Release 51a4c922 saves none.
    #[serde(default)]
    pub cause: Cause,
}

#[derive(Deserialize, Serialize)]
struct Header {
    replicas: Quorums,
    #[serde(flatten)]
    verdict: Verdict,
}

/// Why a file does not open.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum SavedFailureError {
    /// Its first line names another version.
    #[error("a later version of the program has saved this run")]
    Version,
    /// Its content is incomplete or invalid.
    #[error("the saved run is damaged")]
    Damaged,
    /// It exceeds the limit.
    #[error("the saved run unpacks to more than {}, which is the limit", size(UNPACKED_MAX))]
    TooLarge,
}

impl SavedFailure {
    /// Saves the run of a cluster in `folder`, or else in a new temporary folder. Returns the file.
    pub(crate) fn save(
        cluster: &ExternalCluster,
        verdict: Verdict,
        folder: Option<&Path>,
    ) -> Result<PathBuf, String> {
        let replicas = cluster.view().quorums();
        let header = Header { replicas, verdict };
        let mut content = serde_json::to_vec(&header).expect("text and numbers are valid JSON");
        content.push(b'\n');
        content.extend(pack_events(cluster.events().cloned()));
        let encoded = BASE64_STANDARD.encode(compress_to_vec_zlib(&content, COMPRESSION));
        let bytes = [FIRST_LINE, encoded.as_bytes(), b"\n"].concat();
        let temporary = || temporary_folder("epaxos-failure-");
        let file = match folder {
            Some(folder) => folder.join(FILE),
            None => temporary().map_err(|error| error.to_string())?.keep().join(FILE),
        };
        let write = || -> Result<(), WriteError> {
            Claim::new("the failed run", &file)?.file(IfExists::Replace)?.write(&bytes)
        };
        write().map_err(|error| error.to_string())?;
        Ok(file)
    }

    /// Returns whether the bytes of a file are meant as a saved failure.
    pub fn is_one(bytes: &[u8]) -> bool {
        bytes.starts_with(b"epaxos-failure ")
    }

    /// Reads the bytes of a file.
    pub fn read(bytes: &[u8]) -> Result<Self, SavedFailureError> {
        let rest = bytes.strip_prefix(FIRST_LINE.trim_ascii_end());
        let encoded = rest
            .filter(|rest| rest.first().is_none_or(u8::is_ascii_whitespace))
            .ok_or(SavedFailureError::Version)?;
        // A mail program may have wrapped the line.
        let digits: Vec<_> =
            encoded.iter().copied().filter(|byte| !byte.is_ascii_whitespace()).collect();
        let compressed = BASE64_STANDARD.decode(digits).map_err(|_| SavedFailureError::Damaged)?;
        // A first pass measures the content without keeping it.
        let mut limited = ZlibDecoder::new(&compressed[..]).take(UNPACKED_MAX + 1);
        if io::copy(&mut limited, &mut io::sink()).is_ok_and(|size| size > UNPACKED_MAX) {
            return Err(SavedFailureError::TooLarge);
        }
        Self::decode(&compressed).ok_or(SavedFailureError::Damaged)
    }

    fn decode(compressed: &[u8]) -> Option<Self> {
        let mut content = Vec::new();
        ZlibDecoder::new(compressed).read_to_end(&mut content).ok()?;
        let (header, events) =
            content.split_at(content.iter().position(|byte| *byte == b'\n')? + 1);
        let Header { replicas, verdict } = serde_json::from_slice(header).ok()?;
        let config = ClusterConfig::new(replicas.replicas());
        Some(Self { verdict, config, events: unpack_events(events)? })
    }
}

const FIRST_LINE: &[u8] = b"epaxos-failure 1\n";

const UNPACKED_MAX: u64 = 256 << 20;

const FILE: &str = "failure.run";

/// The fastest level. The names of fields repeat, so it saves most of the bytes.
const COMPRESSION: u8 = 1;

#[cfg(test)]
mod tests {
    use flate2::{Compress, Compression, FlushCompress};

    use super::*;

    #[test]
    fn spaces_after_the_version_are_no_other_version() {
        let saved = include_str!("../../../tests/released/next/cause.run");
        assert!(SavedFailure::read(saved.replace('\n', " \n").as_bytes()).is_ok());
        let later = SavedFailure::read(saved.replacen('\n', "0\n", 1).as_bytes());
        assert_eq!(later.unwrap_err(), SavedFailureError::Version);
    }

    #[test]
    fn a_run_beyond_the_limit_is_refused() {
        let mut compressor = Compress::new(Compression::default(), true);
        let [first, next] = [(); 2].map(|()| {
            let mut block = Vec::with_capacity(1 << 20);
            compressor.compress_vec(&vec![0; 1 << 20], &mut block, FlushCompress::Full).unwrap();
            block
        });
        let encoded = BASE64_STANDARD.encode([first, next.repeat(256)].concat());
        let error = SavedFailure::read(&[FIRST_LINE, encoded.as_bytes()].concat()).unwrap_err();
        assert_eq!(error, SavedFailureError::TooLarge);
    }
}

//! A failed run in a file. Another implementation may never repeat a run, so the file contains its
//! events, where a recording has only the inputs.
//!
//! The file is the line [`FIRST_LINE`] and a zlib stream in Base64. The stream has a line of JSON,
//! [`Header`], and the events as a session of a monitor encodes them.

use std::path::{Path, PathBuf};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use miniz_oxide::deflate::compress_to_vec_zlib;
use miniz_oxide::inflate::decompress_to_vec_zlib_with_limit;
use serde::{Deserialize, Serialize};

use crate::files::FileKind;
use crate::files::output::{Claim, IfExists, WriteError};
use crate::grade::external_cluster::ExternalCluster;
use epaxos_core::control::cluster::Cluster;
use epaxos_core::observe::cluster_event::{ClusterConfig, ClusterEvent};
use epaxos_protocol::quorum::Quorums;
use epaxos_server::replica::{pack_events, unpack_events};

/// A failed run.
#[derive(Debug)]
pub struct SavedFailure {
    /// The test or the step that failed.
    pub title: String,
    /// Why it failed.
    pub reason: String,
    /// The configuration of the cluster.
    pub config: ClusterConfig,
    /// The events up to the failure.
    pub events: Vec<ClusterEvent>,
}

#[derive(Deserialize, Serialize)]
struct Header {
    replicas: Quorums,
    title: String,
    reason: String,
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
}

impl SavedFailure {
    /// Saves the run of a cluster in `folder`, or else in a new temporary folder. Returns the file.
    pub fn save(
        cluster: &ExternalCluster,
        title: &str,
        reason: &str,
        folder: Option<&Path>,
    ) -> Result<PathBuf, String> {
        let replicas = cluster.view().quorums();
        let header = Header { replicas, title: title.to_owned(), reason: reason.to_owned() };
        let mut content = serde_json::to_vec(&header).expect("text and a number are valid JSON");
        content.push(b'\n');
        content.extend(pack_events(cluster.events().cloned()));
        let encoded = BASE64_STANDARD.encode(compress_to_vec_zlib(&content, COMPRESSION));
        let bytes = [FIRST_LINE, encoded.as_bytes(), b"\n"].concat();
        let temporary = || tempfile::Builder::new().prefix("epaxos-failure-").tempdir();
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
        let encoded = bytes.strip_prefix(FIRST_LINE).ok_or(SavedFailureError::Version)?;
        Self::decode(encoded).ok_or(SavedFailureError::Damaged)
    }

    fn decode(encoded: &[u8]) -> Option<Self> {
        // A mail program may have wrapped the line.
        let digits = encoded.iter().copied().filter(|byte| !byte.is_ascii_whitespace());
        let compressed = BASE64_STANDARD.decode(digits.collect::<Vec<_>>()).ok()?;
        let limit = usize::try_from(FileKind::Recording.limit()).ok()?;
        let content = decompress_to_vec_zlib_with_limit(&compressed, limit).ok()?;
        let (header, events) =
            content.split_at(content.iter().position(|byte| *byte == b'\n')? + 1);
        let Header { replicas, title, reason } = serde_json::from_slice(header).ok()?;
        let config = ClusterConfig::new(replicas.replicas());
        Some(Self { title, reason, config, events: unpack_events(events)? })
    }
}

const FIRST_LINE: &[u8] = b"epaxos-failure 1\n";

const FILE: &str = "failure.run";

/// The fastest level. The names of fields repeat, so it saves most of the bytes.
const COMPRESSION: u8 = 1;

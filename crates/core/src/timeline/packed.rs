//! States and messages in a recording, as text: the version of their encoding, a colon, and the
//! compressed value in Base64.

mod size_limit;
mod version_1;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use miniz_oxide::inflate::{TINFLStatus, decompress_to_vec_with_limit};

use epaxos_encoding::{Encoded, decode_with};
use epaxos_observe::events::cluster_event::ShownState;
use epaxos_observe::events::encoding::FORMAT;
use epaxos_protocol::replica::StoredState;
use epaxos_protocol::state::durable::Durable;
use epaxos_protocol::state::validity::{COUNT_MAX, ClusterRange};
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::Envelope;

pub(super) use self::size_limit::Allowance;

/// Writes a value as text.
pub(super) fn pack(value: &impl Encoded) -> String {
    let packed = miniz_oxide::deflate::compress_to_vec(&value.to_bytes(), COMPRESSION);
    format!("{FORMAT}:{}", STANDARD.encode(packed))
}

/// Reads the message of a step in a cluster of `replicas`.
pub(super) fn unpack_message(
    text: &str,
    replicas: usize,
    allowance: &mut Allowance,
) -> Result<Envelope, String> {
    let is_valid = |envelope: &Envelope| ClusterRange(replicas).envelope(envelope);
    unpack(text, allowance, "message", version_1::envelope, is_valid)
}

/// Reads the state that the replica `id` of `replicas` has loaded.
pub(super) fn unpack_stored(
    text: &str,
    id: ReplicaId,
    replicas: usize,
    allowance: &mut Allowance,
) -> Result<StoredState<Store>, String> {
    unpack(text, allowance, "state", version_1::stored_state, |state: &StoredState<Store>| {
        state.store.replica() == id && has_size(&state.durable, replicas)
    })
}

/// Reads the state that the replica `id` of `replicas` has shown.
pub(super) fn unpack_shown(
    text: &str,
    id: ReplicaId,
    replicas: usize,
    allowance: &mut Allowance,
) -> Result<ShownState, String> {
    unpack(text, allowance, "state", version_1::snapshot, |snapshot| {
        let ShownState { skipped, host, sent, held, excerpt } = snapshot;
        excerpt.is_none()
            && host.id() == id
            && has_size(host.durable(), replicas)
            && *skipped.max(sent) < COUNT_MAX
            && held.iter().all(|(it, _)| it.to == id && ClusterRange(replicas).envelope(it))
    })
}

/// Whether a state belongs to a cluster that began with `replicas`.
fn has_size(durable: &Durable, replicas: usize) -> bool {
    durable.membership.is_some() || durable.instances.rows() == replicas
}

fn unpack<T: Encoded>(
    text: &str,
    allowance: &mut Allowance,
    name: &str,
    read_version_1: fn(&[u8], &mut Allowance) -> Result<T, String>,
    fits_step: impl FnOnce(&T) -> bool,
) -> Result<T, String> {
    let damaged = |reason: &str| format!("the {name} is damaged: {reason}");
    let (version, packed) = text.split_once(':').ok_or_else(|| damaged("it has no version"))?;
    let read = match version {
        FORMAT => read_counted,
        version_1::NAME => read_version_1,
        _ => {
            let version: String = version.chars().take(version_1::NAME.len()).collect();
            return Err(format!(
                "the {name} has version {version:?}, and this program reads versions up to {FORMAT}"
            ));
        }
    };
    let packed = STANDARD.decode(packed).map_err(|_| damaged("it is not Base64"))?;
    let value = match decompress_to_vec_with_limit(&packed, allowance.bytes.min(UNPACKED_BYTES_MAX))
    {
        Ok(bytes) => {
            allowance.bytes -= bytes.len();
            read(&bytes, allowance)
        }
        Err(error) => {
            allowance.is_exceeded = error.status == TINFLStatus::HasMoreOutput;
            Err(error.to_string())
        }
    };
    if allowance.is_exceeded {
        return Err(format!(
            "the {name} unpacks to more than a recording of this size may contain"
        ));
    }
    let value = value.map_err(|reason| damaged(&reason))?;
    if fits_step(&value) { Ok(value) } else { Err(damaged("it is impossible in this step")) }
}

fn read_counted<T: Encoded>(bytes: &[u8], allowance: &mut Allowance) -> Result<T, String> {
    decode_with(allowance, bytes).and_then(|()| T::from_bytes(bytes))
}

/// The level of compression, from 1 (fast) to 10.
const COMPRESSION: u8 = 1;

/// The maximum size of an encoded value, in bytes.
const UNPACKED_BYTES_MAX: usize = 1 << 30;

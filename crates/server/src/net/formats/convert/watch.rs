//! The updates of a watch.

use crate::net::wire::WatchResponse;
use crate::net::wire::watch_response::{self as wire, Kind, Reason};
use epaxos_protocol::node::{ResetReason, WatchUpdate};
use epaxos_protocol::store::kv::Change;

impl From<WatchUpdate> for WatchResponse {
    fn from(update: WatchUpdate) -> Self {
        let kind = match update {
            WatchUpdate::Reset(reason) => {
                let reason = match reason {
                    ResetReason::Start => Reason::Start,
                    ResetReason::Snapshot => Reason::Snapshot,
                    ResetReason::SlowClient => Reason::SlowClient,
                };
                Kind::Reset(wire::Reset { reason: reason.into() })
            }
            WatchUpdate::State(entries) => {
                let put = |(key, value)| Change { key, value: Some(value) };
                Kind::State(write(entries.into_iter().map(put)))
            }
            WatchUpdate::Current => Kind::Current(wire::Current {}),
            WatchUpdate::Changes(changes) => Kind::Changes(write(changes.into_iter())),
        };
        Self { kind: Some(kind) }
    }
}

impl WatchResponse {
    /// Returns the update, or `None` if only a later release knows its kind. An unknown reason counts as a start.
    pub(crate) fn read(self) -> Option<WatchUpdate> {
        Some(match self.kind? {
            Kind::Reset(reset) => WatchUpdate::Reset(match reset.reason() {
                Reason::Start | Reason::Unspecified => ResetReason::Start,
                Reason::Snapshot => ResetReason::Snapshot,
                Reason::SlowClient => ResetReason::SlowClient,
            }),
            Kind::State(entries) => WatchUpdate::State(
                read(entries).filter_map(|it| Some((it.key, it.value?))).collect(),
            ),
            Kind::Current(_) => WatchUpdate::Current,
            Kind::Changes(entries) => WatchUpdate::Changes(read(entries).collect()),
        })
    }
}

fn read(entries: wire::Entries) -> impl Iterator<Item = Change> {
    entries
        .entries
        .into_iter()
        .map(|it| Change { key: it.key.into(), value: it.value.map(Into::into) })
}

fn write(changes: impl Iterator<Item = Change>) -> wire::Entries {
    let entry = |Change { key, value }| wire::Entry {
        key: key.into(),
        value: value.map(|value| value.to_vec()),
    };
    wire::Entries { entries: changes.map(entry).collect() }
}

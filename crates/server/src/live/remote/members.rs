//! Keeps a session with each member of a cluster in other processes.

use crate::live::remote::RemoteCluster;
use crate::live::remote::connection::SessionStart;
use crate::net::client::members::{ANSWER_TIMEOUT, MemberState, MembersError, describe};
use epaxos_protocol::terms::epoch::{ChangeRequest, Epoch};
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;

impl RemoteCluster {
    /// Appends addresses to the configured ones.
    pub(in crate::live) fn add_spare(&mut self, spare: &[String]) {
        self.sessions.options.endpoints.extend_from_slice(spare);
    }

    /// Begins a session at the configured address of an ID that has none. Returns whether it has done so.
    pub(in crate::live) fn open_spare(&mut self, id: ReplicaId, is_wiped: bool) -> bool {
        let start = if is_wiped { SessionStart::BeforeWipe } else { SessionStart::Later };
        let address = self.sessions.address(id).filter(|_| !self.ids().contains(id));
        address.map(|address| self.sessions.open(id, address, start)).is_some()
    }

    /// Whether the sessions have yet to follow this epoch.
    pub(in crate::live) fn is_behind(&self, epoch: &Epoch) -> bool {
        epoch.number > self.epoch
    }

    /// Attaches to the members that are new or have moved in an epoch, which the replica `from` has reported.
    /// Returns them. The others keep their addresses, which may be forwarded ports.
    pub(in crate::live) async fn follow(&mut self, epoch: &Epoch, from: ReplicaId) -> ReplicaSet {
        self.epoch = epoch.number;
        let mut listed: Vec<_> = epoch.members.iter().map(|it| it.endpoint.clone()).collect();
        // The epochs of a cluster in one process name no ports.
        if listed.iter().any(String::is_empty) {
            let Some(Ok(state)) = self.member_state(from).await else { return ReplicaSet::NONE };
            listed = state.endpoints;
        }
        let mut changed = ReplicaSet::NONE;
        for (id, endpoint) in ReplicaId::all(REPLICAS_MAX).zip(&listed) {
            if self.listed.get(id.index()) != Some(endpoint) || !self.ids().contains(id) {
                self.sessions.follow(id, endpoint, epoch.number);
                changed.insert(id);
            }
        }
        self.listed = listed;
        changed
    }

    /// Asks the process at the address of an ID. `None` if the ID has no address.
    pub(in crate::live) async fn member_state(
        &self,
        id: ReplicaId,
    ) -> Option<Result<MemberState, MembersError>> {
        let (address, credentials) =
            (self.sessions.address(id)?, &self.sessions.options.credentials);
        Some(describe(&address, id, credentials.as_ref(), ANSWER_TIMEOUT).await)
    }

    /// Checks that a process could execute a wipe. Otherwise says how to start an empty one.
    pub(in crate::live) async fn check_wipe(&self, id: ReplicaId) -> Result<(), String> {
        let (index, size) = (id.index(), self.listed.len());
        let more =
            if index < size { String::new() } else { format!(" --replicas {}", (index + 1) | 1) };
        let start =
            format!("start it with 'epaxos-tui replica --config FILE{more} --id {index} --join'");
        let Some((address, state)) = self.sessions.address(id).zip(self.member_state(id).await)
        else {
            return Err(format!(
                "the configuration has no address for {id}; add one, {start}, and attach again"
            ));
        };
        match state {
            Ok(state) if state.is_joining() || self.ids().contains(id) => Ok(()),
            // It may belong to another cluster.
            Ok(_) => Err(format!("{id} at {address} is not empty; {start} and an empty directory")),
            Err(why) => Err(format!(
                "{id} does not answer at {address}: {why}; {start} and an empty directory"
            )),
        }
    }

    /// Gives the added members in a request to `at` their addresses. Returns them and the replaced ones.
    pub(in crate::live) async fn name_endpoints(
        &self,
        at: ReplicaId,
        request: &mut ChangeRequest,
    ) -> Result<ReplicaSet, String> {
        let present = match self.member_state(at).await {
            Some(Ok(state)) => state.members(),
            Some(Err(why)) => return Err(format!("{at} is unreachable: {why}")),
            None => return Err(format!("the configuration has no address for {at}")),
        };
        let mut new = ReplicaSet::NONE;
        for (id, member) in ReplicaId::all(REPLICAS_MAX).zip(&mut request.members) {
            let before = present.get(id.index());
            if before.is_none() && member.endpoint.is_empty() {
                member.endpoint = self.sessions.address(id).unwrap_or_default();
            }
            if before.is_none_or(|it| it.incarnation != member.incarnation) {
                new.insert(id);
            }
        }
        Ok(new)
    }
}

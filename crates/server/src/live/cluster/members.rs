//! Changes of the members of a live cluster: new replicas in this process, and the way to those in others.

use std::fmt;
use std::sync::Arc;

use crate::live::cluster::replicas::LiveReplicas;
use crate::live::cluster::{LiveCluster, RESPONSE_TIMEOUT};
use crate::replica::driver::UserOperation;
use crate::replica::launch::random_incarnation;
use epaxos_observe::control::error::ControlError;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterEvent, Effect, Step};
use epaxos_protocol::feasibility::MemberReport;
use epaxos_protocol::terms::epoch::{ChangeRequest, Incarnation, Standing};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

/// Fails with a sentence unless the process can run this many replicas.
pub(super) struct RoomCheck(pub Box<dyn Fn(usize) -> Result<(), String> + Send>);

impl fmt::Debug for RoomCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RoomCheck").finish_non_exhaustive()
    }
}

impl LiveCluster {
    /// Sets the check that `resize` makes before it starts replicas. It receives the new cluster size, and its
    /// error is the refusal.
    #[must_use]
    pub fn with_room_check(
        mut self,
        check: impl Fn(usize) -> Result<(), String> + Send + 'static,
    ) -> Self {
        self.room_check = Some(RoomCheck(Box::new(check)));
        self
    }

    /// Tells an attached monitor where `resize` finds new replicas. The addresses continue those of its options.
    #[must_use]
    pub fn with_spare_endpoints(mut self, spare: &[String]) -> Self {
        if let LiveReplicas::Remote(cluster) = &mut self.replicas {
            cluster.add_spare(spare);
        }
        self
    }

    /// Returns an incarnation for a wipe. `counted` is the next one according to the view.
    pub(super) fn unused_incarnation(&self, counted: Incarnation) -> Result<Incarnation, String> {
        if self.lockstep.is_some() || matches!(self.replicas, LiveReplicas::Embedded(_)) {
            // The view lacks the wipes of a throttled replica.
            return Ok(counted.max(Incarnation(self.last_wipe.0.saturating_add(1))));
        }
        // Other monitors count, too. The following numbers must not overflow.
        random_incarnation().map(|it| Incarnation(it.0 / 2)).map_err(|error| error.to_string())
    }

    /// Empties a replica, or adds it. The clock of a new one starts at `now`, or else with that of R0.
    pub(super) fn wipe_at(
        &mut self,
        replica: ReplicaId,
        incarnation: Incarnation,
        now: Option<Time>,
    ) -> Result<(), ControlError> {
        self.replicas.check_access(replica)?;
        self.drain_inbox();
        self.last_wipe = self.last_wipe.max(incarnation);
        let (is_new, conditions) = (!self.replicas.ids().contains(replica), self.gate_conditions());
        let failed = |reason| ControlError::Remote { replica, reason };
        match &mut self.replicas {
            LiveReplicas::Embedded(cluster) if is_new => {
                let added =
                    self.runtime.block_on(cluster.add(replica, incarnation, &conditions, now));
                added.map_err(|error| failed(error.to_string()))?;
                self.connect_clients(replica.into());
                return self.control(replica, UserOperation::SetConditions(conditions.into()));
            }
            LiveReplicas::Embedded(_) => {}
            LiveReplicas::Remote(cluster) => {
                self.runtime.block_on(cluster.check_wipe(replica)).map_err(failed)?;
                self.attach_to(replica)?;
                if let Some(now) = now {
                    self.control(replica, UserOperation::SetClock(now))?;
                }
            }
        }
        self.control(replica, UserOperation::Wipe(incarnation))
    }

    /// Asks the replica itself, since the view may be behind.
    pub(super) fn ask_member(&self, replica: ReplicaId) -> Option<MemberReport> {
        // As in the simulator, a replica in lockstep begins with a wipe.
        if self.lockstep.is_some() && !self.replicas.ids().contains(replica) {
            return None;
        }
        self.runtime.block_on(self.replicas.member_state(replica))?.ok()?.report()
    }

    pub(super) fn begin_change(
        &mut self,
        at: ReplicaId,
        mut request: ChangeRequest,
    ) -> Result<(), ControlError> {
        self.replicas.check_access(at)?;
        if let LiveReplicas::Remote(cluster) = &self.replicas {
            let named = self.runtime.block_on(cluster.name_endpoints(at, &mut request));
            let new = named.map_err(|reason| ControlError::Remote { replica: at, reason })?;
            new.iter().try_for_each(|id| self.attach_to(id))?;
        }
        self.control(at, UserOperation::ChangeMembers(request))
    }

    /// Waits for a session with a process that answers, so that the monitor misses none of its steps.
    fn attach_to(&mut self, replica: ReplicaId) -> Result<(), ControlError> {
        self.drain_inbox();
        if let LiveReplicas::Remote(cluster) = &mut self.replicas
            && cluster.open_spare(replica, self.lockstep.is_some())
        {
            self.connect_clients(replica.into());
            let conditions = self.gate_conditions().into();
            return self.control(replica, UserOperation::SetConditions(conditions));
        }
        self.wait_until(RESPONSE_TIMEOUT, |cluster| cluster.is_reachable(replica));
        Ok(())
    }

    pub(super) fn is_reachable(&self, replica: ReplicaId) -> bool {
        self.view.replicas.get(replica.index()).is_some_and(|it| it.unreachable.is_none())
    }

    /// Attaches to the members that a step in another process has added or moved.
    pub(super) fn follow_members(&mut self, step: &Step) {
        let LiveReplicas::Remote(cluster) = &mut self.replicas else { return };
        let own = &self.view.replica(step.replica).membership;
        let latest = match &own.standing {
            Standing::Removed(by) => Some(by),
            Standing::Member | Standing::Joining => own.decision().or(own.epoch.as_ref()),
        };
        if let Some(epoch) = latest.filter(|epoch| cluster.is_behind(epoch)) {
            let changed = self.runtime.block_on(cluster.follow(epoch, step.replica));
            self.connect_clients(changed);
        }
        // No session would report the arrival of these messages.
        let receivers = step.effects.iter().filter_map(|effect| match effect {
            Effect::Send(envelope) => Some(envelope.to),
            Effect::Reply(_) | Effect::Event(_) => None,
        });
        for replica in receivers.collect::<ReplicaSet>().without(self.replicas.ids()).iter() {
            let failure = Some(Arc::from("the monitor attaches only to members"));
            self.receive(Report::Event(ClusterEvent::Reachability { replica, failure }));
        }
    }

    /// Lets our proposals to these replicas go to their present addresses.
    pub(super) fn connect_clients(&mut self, replicas: ReplicaSet) {
        let _runtime = self.runtime.enter();
        for id in replicas.iter() {
            self.connections[id.index()] = self.replicas.connect(id);
        }
    }
}

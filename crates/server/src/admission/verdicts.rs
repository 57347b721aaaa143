//! The steps of a handshake: a peer calls, answers, or objects.

use std::sync::Arc;
use std::time::Duration;

use crate::admission::peers::{Effect, Introduction, PeerRejection, Peers, Stream};
use crate::net::peers::handshake::history::{Footprint, Roster, Starts};
use crate::net::peers::handshake::{COPY, MOVED, OUTDATED, REMOVED, RESTARTED, Rejection, SECOND};
use crate::net::service::not_ready::TroubleKind;
use epaxos_protocol::terms::epoch::{Incarnation, Standing};
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::time::Time;

/// Why a caller gets no stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Refusal {
    /// This replica takes no part, for this reason.
    Absent(Arc<str>),
    /// A check has failed. The caller must heed that only if it `counts`.
    Rejected { rejection: Rejection, counts: bool },
}

/// The rejection of this replica, as a peer has sent it.
#[derive(Clone, Debug)]
pub(super) struct Objection {
    /// See [`Rejection::kind`].
    pub kind: String,
    pub reason: Arc<str>,
    pub by: Introduction,
}

impl Peers {
    /// Decides on a caller. `own` is the footprint of this replica, taken after the call has arrived. Returns the
    /// number of the new stream, or `None` if the caller only gets an answer.
    pub(crate) fn admit(
        &mut self,
        them: Introduction,
        own: Option<Footprint>,
    ) -> Result<Option<u64>, Refusal> {
        // Only a later epoch can have news for a removed replica: it may name it again.
        if let Standing::Removed(by) = &self.membership().standing
            && !self.is_embedded
            && them.place().epoch <= by.number
        {
            return Err(Refusal::Absent(
                Rejection::Removed(self.me.replica, by.number).to_string().into(),
            ));
        }
        if let Err(rejection) = self.check_single(&them).and_then(|()| self.check_both(&them, own))
        {
            let is_own = self.report_rejection(them.hello.replica, &rejection);
            // The word of a replica that is no member must stop nobody. An empty one may only lack its folder.
            let is_member = self.membership().is_member() && !self.is_founding();
            return Err(Refusal::Rejected { rejection, counts: !is_own && is_member });
        }
        if let Some(trouble) = self.outdated() {
            return Err(Refusal::Absent(trouble.reason));
        }
        if self.is_denied_by(&them) {
            // The caller will reject this replica when it reads the answer. Do not record its incarnation: the
            // caller may be an old process from before a restart of the whole cluster.
            return Ok(None);
        }
        self.learn(&them);
        if self.is_founding() {
            return Ok(None);
        }
        self.opened += 1;
        let epoch = self.place().epoch;
        self.streams.push(Stream { number: self.opened, epoch, caller: Arc::new(them) });
        Ok(Some(self.opened))
    }

    /// Records that the link to an ID dials again.
    pub(crate) fn dial(&mut self, to: ReplicaId) {
        self.all[to.index()].answered = None;
        self.roll_call.call(to, self.listed_peers());
        self.end_former_streams();
    }

    /// Decides on the replica that has answered a call of `to`.
    pub(crate) fn on_answer(&mut self, to: ReplicaId, them: Introduction) -> Result<(), Rejection> {
        let checked = self.check_id(to, &them).and_then(|()| self.check_both(&them, None));
        checked.inspect_err(|rejection| _ = self.report_rejection(to, rejection))?;
        self.learn(&them);
        if self.is_founding() {
            self.count_present(&them);
        } else {
            self.learn_start(&them);
        }
        // The process at the endpoint of the member is the true one.
        self.end_streams(|peers, it| peers.own.is_some() && it.caller.is_twin_of(&them));
        let waits = them.place().is_joining() && self.holder(to) != Some(them.place().incarnation);
        _ = if waits && !self.is_embedded {
            self.waiting.insert(to)
        } else {
            self.waiting.remove(to)
        };
        let peer = &mut self.all[to.index()];
        (peer.reported, peer.accepted, peer.answered) = ([None, None], true, Some(them));
        // An empty replica cannot refute the evidence of its predecessor.
        if peer
            .rejection
            .take_if(|rejection| !(waits && rejection.kind == TroubleKind::Outdated))
            .is_some()
        {
            self.effects.push(Effect::Report(format!("{to} accepts {}", self.me.replica)));
        }
        Ok(())
    }

    /// Checks that the member of the present epoch has answered, and not its successor.
    pub(crate) fn check_predecessor(
        &self,
        to: ReplicaId,
        incarnation: Incarnation,
        them: &Introduction,
    ) -> Result<(), Rejection> {
        self.check_id(to, them)?;
        self.check(them)?;
        if them.place().incarnation == incarnation { Ok(()) } else { Err(Rejection::Restarted(to)) }
    }

    fn check_id(&self, expected: ReplicaId, them: &Introduction) -> Result<(), Rejection> {
        let found = them.hello.replica;
        if found == expected {
            return Ok(());
        }
        self.hello().check(&them.hello, None).and(Err(Rejection::Misdirected { expected, found }))
    }

    /// Records that the replica `to` has rejected a call.
    pub(crate) fn on_objection(&mut self, now: Time, to: ReplicaId, objection: Objection) {
        let Objection { kind, reason, by } = objection;
        let me = self.me.replica;
        if let Err(own) = self.note_displacement(&by) {
            self.report_rejection(to, &own);
            return;
        }
        match (kind == MOVED).then(|| self.check_footprint(&by, None)) {
            Some(Err(own)) => _ = self.report_rejection(to, &own),
            _ => self.report(to, [to, me], &reason),
        }
        if self.place().is_joining() && kind != OUTDATED {
            return;
        }
        let peer = &mut self.all[to.index()];
        // A moved, removed or copied replica waits for its operator. A loop of restarts would not help.
        let before = peer.rejection.as_ref().filter(|_| ![MOVED, REMOVED, COPY].contains(&&*kind));
        peer.rejection = Some(PeerRejection {
            reason,
            incarnation: [RESTARTED, SECOND, OUTDATED, REMOVED, COPY].contains(&&*kind),
            kind: TroubleKind::named(&kind),
            is_copy: kind == COPY,
            replicas: by.hello.endpoints.len(),
            by,
            first: before.map_or(now, |rejection| rejection.first),
            last: now,
        });
        peer.accepted = false;
    }

    /// Forgets each rejection as a copy that its peer no longer repeats. The other process may have been the last
    /// one of this replica, whose end had not reached the peer yet.
    pub(crate) fn expire(&mut self, now: Time) {
        for peer in &mut self.all {
            peer.rejection.take_if(|it| it.is_copy && now.since(it.last) >= COPY_REJECTION_MAX);
        }
    }

    /// Records that an accepted peer knows more about this replica than its folder does.
    pub(crate) fn note_outdated(&mut self, by: ReplicaId, evidence: String) {
        let rejection = Rejection::Outdated(self.me.replica, evidence);
        let rejection = self.all[by.index()].knows_more.get_or_insert(rejection).clone();
        self.report_rejection(by, &rejection);
    }

    /// Checks a peer, and this replica against what the peer knows about it.
    fn check_both(&mut self, them: &Introduction, own: Option<Footprint>) -> Result<(), Rejection> {
        self.note_displacement(them)?;
        self.check(them)?;
        self.check_footprint(them, own)
    }

    /// `own` is the present footprint of this replica, if it was taken after the peer's.
    fn check_footprint(
        &mut self,
        them: &Introduction,
        own: Option<Footprint>,
    ) -> Result<(), Rejection> {
        let (me, id) = (self.me.replica, them.hello.replica);
        // The replica may have used slots again since its start, but no peer knows that yet.
        let own = self.at_start.filter(|_| !self.has_spoken).or(own);
        let own = own.filter(|own| own.place.incarnation == self.place().incarnation);
        let knows_me = !self.place().is_founder()
            || them.history.roster.0[me.index()] == Some(self.me.incarnation);
        let footprints = own.zip(them.history.footprint).filter(|_| knows_me);
        let evidence = footprints.and_then(|(own, known)| own.lacks(me, id, &known));
        let knows_more = &mut self.all[id.index()].knows_more;
        *knows_more = knows_more.take().or(evidence.map(|it| Rejection::Outdated(me, it)));
        knows_more.clone().map_or(Ok(()), Err)
    }

    /// Reports that a check has failed. Returns whether this replica is at fault, and not the peer.
    fn report_rejection(&mut self, peer: ReplicaId, rejection: &Rejection) -> bool {
        let me = self.me.replica;
        let is_own = matches!(rejection, Rejection::Outdated(id, _) | Rejection::Displaced(id, _) if *id == me);
        self.report(peer, if is_own { [peer, me] } else { [me, peer] }, &rejection.to_string());
        is_own
    }

    /// Reports that `by` rejects `target`, unless the last report about the peer said the same.
    fn report(&mut self, peer: ReplicaId, [by, target]: [ReplicaId; 2], why: &str) {
        let message = format!("{by} rejects {target}: {why}");
        let reported = &mut self.all[peer.index()].reported[usize::from(target == self.me.replica)];
        if reported.replace(message.clone()).as_ref() != Some(&message) {
            self.effects.push(Effect::Report(message));
        }
    }

    /// Records what an accepted peer has said.
    pub(crate) fn learn(&mut self, them: &Introduction) {
        if self.is_founding() {
            if !self.has_cluster(them) {
                return;
            }
            self.found(&them.history.roster);
        }
        self.has_spoken = true;
        // Until an epoch names a joining replica, it has nothing in common with the cluster.
        if them.place().is_joining() || self.roster().is_empty() {
            return;
        }
        self.learn_roster(&them.history.roster);
    }

    /// Takes over the roster of an accepted peer.
    pub(crate) fn learn_roster(&mut self, Roster(roster): &Roster) {
        let mut is_new = false;
        let own = self.place().is_founder().then_some(self.me.replica);
        for id in ReplicaId::all(self.founders()).filter(|id| Some(*id) != own) {
            let known = &mut self.all[id.index()].incarnation;
            is_new |= known.is_none() && roster[id.index()].is_some();
            *known = known.or(roster[id.index()]);
        }
        if is_new {
            let known = ReplicaId::all(REPLICAS_MAX).zip(&self.all);
            let known = known.filter_map(|(id, peer)| Some((id, peer.incarnation?)));
            self.effects.push(Effect::StorePeers(known.collect()));
        }
    }

    /// Records the last start of a peer that has accepted this replica. Before that, the peer may still find
    /// its data outdated. Its true folder would then lack the recorded start.
    pub(crate) fn learn_start(&mut self, them: &Introduction) {
        let (id, holder) = (them.hello.replica, them.place().incarnation);
        if let Some(last) = them.history.starts.last().filter(|_| self.holder(id) == Some(holder)) {
            self.change_starts(|starts| starts.set_holder(id, holder) | starts.learn(id, *last));
        }
    }

    pub(crate) fn set_origin(&mut self, origin: Option<u64>) {
        self.origin = origin;
        self.change_starts(|starts| std::mem::replace(&mut starts.origin, origin) != origin);
    }

    /// Stores the starts of a replica with a data folder, if `change` says that they are new.
    fn change_starts(&mut self, change: impl FnOnce(&mut Starts) -> bool) {
        if let Some(starts) = &mut self.starts
            && change(starts)
        {
            self.effects.push(Effect::StoreStarts(starts.clone()));
        }
    }
}

/// How long a rejection as a copy counts. A link dials at least once a second.
const COPY_REJECTION_MAX: Duration = Duration::from_secs(10);

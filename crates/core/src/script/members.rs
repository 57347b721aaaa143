//! The commands `wipe`, `replace` and `resize`.

use std::sync::Arc;

use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::members::{MemberChange, PlannedChange, fresh_incarnation};
use epaxos_observe::control::request::ScriptResult;
use epaxos_observe::view::View;
use epaxos_protocol::host::HostError;
use epaxos_protocol::terms::epoch::{Incarnation, Membership, Standing};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

pub(super) fn wipe(cluster: &mut impl Cluster, replica: ReplicaId) -> ScriptResult {
    if cluster.has_lasting_data() {
        check_majority_remains(cluster, replica)?;
    }
    cluster.wipe(replica, fresh(cluster)?)?;
    Ok(vec![])
}

/// Fails if a wipe would leave less than a majority with the data: of the present members, or of those that a
/// change asks for. A replica that is down still has its data.
fn check_majority_remains(cluster: &impl Cluster, wiped: ReplicaId) -> Result<(), String> {
    let states: Vec<_> = cluster.view().ids().map(|id| present(cluster, id).0).collect();
    let with_data = states.iter().filter(|state| state.is_member());
    let Some(latest) = with_data.max_by_key(|state| (state.number(), state.seal.is_some())) else {
        return Ok(());
    };
    let present = latest.members(cluster.view().config.replicas());
    for members in [&present].into_iter().chain(latest.seal.iter().map(|seal| &seal.wanted)) {
        let has_data = |id: &ReplicaId| {
            let incarnation = members[id.index()].incarnation;
            states
                .get(id.index())
                .is_some_and(|own| own.is_member() && own.incarnation == incarnation)
        };
        let size = members.len();
        let holders: ReplicaSet = ReplicaId::all(size).filter(has_data).collect();
        let kept = holders.without(wiped.into()).len();
        if holders.contains(wiped) && kept <= size / 2 {
            return Err(format!(
                "only {kept} of the {size} members would have the data, which is no majority; first \
                 replace the empty replicas"
            ));
        }
    }
    Ok(())
}

pub(super) fn perform(
    cluster: &mut impl Cluster,
    change: MemberChange,
    at: Option<ReplicaId>,
) -> ScriptResult {
    match change {
        MemberChange::Replace(ids) => replace(cluster, ids, at),
        MemberChange::Resize(size) => resize(cluster, size, at),
    }
}

fn replace(cluster: &mut impl Cluster, ids: ReplicaSet, at: Option<ReplicaId>) -> ScriptResult {
    let view = cluster.view();
    let at = receiver(view, at, ids)?;
    let (_, size) = present(cluster, at);
    if let Some(other) = ids.iter().find(|id| id.index() >= size) {
        return Err(format!("{other} is not among the {size} members; use resize to add replicas"));
    }
    change(cluster, at, MemberChange::Replace(ids))
}

fn resize(cluster: &mut impl Cluster, size: usize, at: Option<ReplicaId>) -> ScriptResult {
    let view = cluster.view();
    let at = receiver(view, at, ReplicaSet::NONE)?;
    let (own, before) = present(cluster, at);
    if before == size && own.seal.is_none() {
        return Ok(vec![format!("the cluster already has {size} members")]);
    }
    change(cluster, at, MemberChange::Resize(size))
}

/// Returns the replica that receives a request: the named one, or the first member of the latest epoch.
fn receiver(
    view: &View,
    named: Option<ReplicaId>,
    replaced: ReplicaSet,
) -> Result<ReplicaId, String> {
    if let Some(at) = named {
        view.check_replica(at)?;
        return match at {
            _ if replaced.contains(at) => {
                Err(format!("{at} cannot replace itself; ask another replica"))
            }
            _ if !view.replica(at).is_available() => Err(HostError::Down(at).into()),
            _ => Ok(at),
        };
    }
    let works = |id: &ReplicaId| {
        view.replica(*id).is_available() && view.replica(*id).membership.is_member()
    };
    let candidates = view.ids().filter(|id| !replaced.contains(*id)).filter(works);
    let first = candidates.rev().max_by_key(|id| view.replica(*id).membership.number());
    first.ok_or_else(|| "no member that could receive the request is up".to_owned())
}

fn change(cluster: &mut impl Cluster, at: ReplicaId, change: MemberChange) -> ScriptResult {
    let view = cluster.view();
    let (options, own) = (view.config.options.of_replica(at), &present(cluster, at).0);
    let planned = change.plan(&options, own, fresh(cluster)?, |id| cluster.member_report(id));
    let PlannedChange { wipes, request } = planned.map_err(|refusal| refusal.to_string())?;
    // A refusal must come before the first new replica starts.
    if let MemberChange::Resize(size) = change
        && !wipes.is_empty()
    {
        cluster.check_room(size)?;
    }
    wipes.into_iter().try_for_each(|(id, incarnation)| cluster.wipe(id, incarnation))?;
    cluster.change_members(at, request)?;
    Ok(vec![])
}

fn fresh(cluster: &impl Cluster) -> Result<Incarnation, String> {
    let known = cluster.view().replicas.iter().map(|replica| &*replica.membership);
    cluster.fresh_incarnation(fresh_incarnation(known))
}

/// Returns the state of a replica, and the size of its epoch. The view of a throttled one may be behind.
fn present(cluster: &impl Cluster, id: ReplicaId) -> (Arc<Membership>, usize) {
    let view = cluster.view();
    let own = cluster
        .member_report(id)
        .map_or_else(|| view.replica(id).membership.clone(), |it| it.membership);
    let size = own.members(view.config.replicas()).len();
    (own, size)
}

/// Returns what `status` says about the epoch of a replica. Empty before the first change.
pub(super) fn status(view: &View, id: ReplicaId) -> String {
    let own = &view.replica(id).membership;
    let epoch = own.number();
    match (&own.standing, &own.seal) {
        (Standing::Joining, _) => " joining".to_owned(),
        (Standing::Removed(_), _) => " removed".to_owned(),
        (_, Some(seal)) if seal.decision.is_some() => format!(" epoch={epoch} cut={}", seal.limit),
        (_, Some(seal)) => format!(" epoch={epoch} limit={}", seal.limit),
        (_, None) if epoch > 0 => format!(" epoch={epoch}"),
        (_, None) => String::new(),
    }
}

//! Which replicas must serve. This follows from the disks, the processes and the network, and not from what
//! any replica says.

use std::collections::BTreeMap;
use std::sync::Arc;

use epaxos_protocol::terms::epoch::{Member, Membership, Standing};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::net::peers::handshake::membership::resembles;

use crate::cluster::{Cluster, Machine, Origin};
use crate::network::{Host, address};

/// The state of a cluster at one moment.
pub struct Truth<'a> {
    cluster: &'a Cluster,
    /// The number of the latest decided epoch.
    pub epoch: u64,
    /// The members of each epoch that a disk names.
    epochs: BTreeMap<u64, Vec<Member>>,
    /// What each folder has stored about the members. `None` if no change has reached it.
    stored: BTreeMap<Host, Option<Arc<Membership>>>,
}

impl<'a> Truth<'a> {
    pub fn of(cluster: &'a Cluster) -> Self {
        let founder = |it: &String| Member { endpoint: it.clone(), ..Member::default() };
        let mut epochs = BTreeMap::from([(0, cluster.founding.iter().map(founder).collect())]);
        let stored: BTreeMap<_, _> =
            cluster.machines.iter().map(|(host, it)| (*host, it.membership())).collect();
        for own in stored.values().flatten() {
            let removal = if let Standing::Removed(by) = &own.standing { Some(by) } else { None };
            let known = own.epoch.iter().chain(own.decision()).chain(removal);
            epochs.extend(known.map(|it| (it.number, it.members.clone())));
        }
        Self { cluster, epoch: *epochs.last_key_value().unwrap().0, epochs, stored }
    }

    /// Returns the members of the latest epoch.
    pub fn members(&self) -> &[Member] {
        &self.epochs[&self.epoch]
    }

    pub fn stored(&self, host: Host) -> &Membership {
        static FOUNDER: Membership = Membership::FOUNDER;
        self.stored[&host].as_deref().unwrap_or(&FOUNDER)
    }

    /// Whether a host has the folder of one of these members, or a copy.
    pub fn claims(&self, host: Host, members: &[Member]) -> bool {
        let Machine { id, origin, .. } = self.cluster.machines[&host];
        let incarnation = members.get(id.index()).map(|it| it.incarnation);
        let has_begun = origin != Origin::Joiner || self.stored[&host].is_some();
        ![Origin::Empty, Origin::Foreign].contains(&origin)
            && has_begun
            && incarnation == Some(self.stored(host).incarnation)
    }

    fn holds(&self, host: Host, members: &[Member]) -> bool {
        self.cluster.machines[&host].origin != Origin::Copy && self.claims(host, members)
    }

    /// Returns the host with the folder of a present member.
    pub fn holder(&self, id: ReplicaId) -> Option<Host> {
        self.hosts()
            .find(|it| self.cluster.machines[it].id == id && self.holds(*it, self.members()))
    }

    /// Returns the hosts with the folder of a member of the latest two epochs.
    pub fn holders(&self) -> Vec<Host> {
        let lists = || self.epochs.range(self.epoch.saturating_sub(1)..).map(|it| it.1);
        self.hosts().filter(|host| lists().any(|it| self.holds(*host, it))).collect()
    }

    fn hosts(&self) -> impl Iterator<Item = Host> {
        self.stored.keys().copied()
    }

    /// Returns the lists of members that an undecided change asks for.
    fn wanted(&self, hosts: &[Host]) -> impl Iterator<Item = &Vec<Member>> {
        let present =
            hosts.iter().map(|it| self.stored(*it)).filter(|it| it.number() == self.epoch);
        present.filter_map(|it| Some(&it.seal.as_ref()?.wanted))
    }

    fn is_majority(&self, hosts: &[Host], members: &[Member]) -> bool {
        hosts.iter().filter(|it| self.holds(**it, members)).count() > members.len() / 2
    }

    /// Whether these hosts have a majority of the latest members, and can begin their epoch.
    fn suffice(&self, hosts: &[Host]) -> bool {
        let has_started = hosts.iter().any(|it| self.stored(*it).number() == self.epoch);
        let previous = || self.epochs.get(&(self.epoch - 1));
        self.is_majority(hosts, self.members())
            && (has_started || previous().is_some_and(|it| self.is_majority(hosts, it)))
    }

    /// Whether the folders would suffice without these, whichever change is decided next.
    pub fn can_lose(&self, lost: &[Host]) -> bool {
        let all: Vec<_> = self.hosts().collect();
        let rest: Vec<_> = self.hosts().filter(|it| !lost.contains(it)).collect();
        self.suffice(&rest) && self.wanted(&all).all(|it| self.is_majority(&rest, it))
    }

    /// Whether one of two running replicas can dial the other, and has been told where.
    fn reaches(&self, from: Host, to: Host, group: &[Host]) -> bool {
        let machines = &self.cluster.machines;
        let config = |host: Host| &machines[&host].started.as_ref().expect("it runs").1;
        let (index, at) = (machines[&to].id.index(), address(to));
        let lists =
            |members: &Vec<Member>| self.holds(to, members) && members[index].endpoint == at;
        let latest = self.epochs.values().rfind(|it| self.holds(to, it));
        let own = self
            .stored(from)
            .epoch
            .as_ref()
            .and_then(|it| it.members.get(machines[&from].id.index()));
        let has_moved = own.is_some_and(|it| it.endpoint != address(from));
        let knows = if group.iter().all(|it| self.stored[it].is_none()) {
            config(from) == config(to)
        } else {
            latest.into_iter().chain(self.wanted(group)).any(lists)
                || config(from).get(index) == Some(&at)
                    && [from, to].map(|it| self.stored(it).is_member()) == [true; 2]
                    && (self.stored(to).number() >= self.stored(from).number() || has_moved)
        };
        // Only its configuration tells a joining replica who belongs to its cluster.
        let waits = self.stored(to).standing == Standing::Joining;
        let endpoints: Vec<_> = self.members().iter().map(|it| it.endpoint.clone()).collect();
        knows
            && (!waits || resembles(config(to), &endpoints))
            && !self.cluster.network.route(from, to).is_cut
    }

    /// Returns the present members that belong to a group of working and connected replicas that suffices.
    pub fn serving(&self) -> Vec<Host> {
        let mut working = self.holders();
        working.retain(|it| self.cluster.machines[it].works());
        let mut serving = Vec::new();
        for bits in 0..1_u32 << working.len() {
            let chosen = working.iter().enumerate().filter(|(index, _)| bits >> index & 1 == 1);
            let group: Vec<_> = chosen.map(|(_, host)| *host).collect();
            let is_connected =
                |one: &Host| group.iter().all(|it| it == one || self.reaches(*one, *it, &group));
            if self.suffice(&group) && group.iter().all(is_connected) {
                serving.extend(group.into_iter().filter(|it| self.holds(*it, self.members())));
            }
        }
        serving.sort_unstable();
        serving.dedup();
        serving
    }
}

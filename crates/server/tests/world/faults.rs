//! What happens to a cluster: failures, the work of its operator, and the operator's mistakes.
//!
//! A run permits a random part of these faults, so that some runs have many of one kind. Each fault comes
//! after a random time, or just after the next message of a random kind.
//!
//! * Processes are killed, frozen or lose power, and disks stall.
//! * Links are slow, or partitioned in one direction or both. In an eighth of the runs, open-loop load saturates one
//!   host.
//! * A replica starts with an empty, stale or foreign data directory, or a stale configuration.
//! * Membership changes overlap, or are interrupted.
//!
//! Normal, flooding and stalled clients run meanwhile. `founding` has further faults.

use std::time::Duration;

use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_server::storage::identity::StorageIdentity;
use epaxos_server::storage::replica_storage::{ReplicaStorage, StorageChanges};
use tokio::time::{sleep, timeout};

use crate::clients::{be_greedy, stall};
use crate::cluster::{Machine, Origin};
use crate::load::{Load, Tally};
use crate::log::tell;
use crate::must_serve::Truth;
use crate::network::{Host, Route, address, host_of};
use crate::operator::Order;
use crate::plan::{millis, one_of};
use crate::run::{ALL_EMPTY, Run, Stop};
use epaxos_testkit::faulty_disk::Image;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    Kill,
    Terminate,
    CutPower,
    Freeze,
    HangDisk,
    SlowDisk,
    Revive,
    CutOneWay,
    CutBothWays,
    Heal,
    SlowLink,
    StallConnections,
    GreedyClient,
    StalledClient,
    FrozenClient,
    LoseDisk,
    ForgetJoin,
    OldCopy,
    SecondCopy,
    ForeignFolder,
    OutdatedConfig,
    Replace,
    Move,
    MoveAll,
    Migrate,
    Resize,
    Interrupt,
    Repeat,
}

use Fault::*;

const FAILURES: [Fault; 12] = [
    Kill,
    Terminate,
    CutPower,
    Freeze,
    HangDisk,
    SlowDisk,
    Revive,
    CutOneWay,
    CutBothWays,
    Heal,
    SlowLink,
    StallConnections,
];
const CLIENTS: [Fault; 3] = [GreedyClient, StalledClient, FrozenClient];
const MISTAKES: [Fault; 6] =
    [LoseDisk, ForgetJoin, OldCopy, SecondCopy, ForeignFolder, OutdatedConfig];
const CHANGES: [Fault; 7] = [Replace, Move, MoveAll, Migrate, Resize, Interrupt, Repeat];

impl Run {
    /// Lets faults happen, and leaves them as they are.
    pub async fn disturb(&mut self) -> Result<(), Stop> {
        let mut permitted = vec![one_of(&mut self.rng, &FAILURES)];
        for (faults, chance) in
            [(&FAILURES[..], 90), (&CLIENTS, 15), (&MISTAKES, 40), (&CHANGES, 65)]
        {
            if self.rng.u8(..100) < chance {
                permitted.push(one_of(&mut self.rng, faults));
                let share = one_of(&mut self.rng, &[10, 30, 60]);
                permitted.extend(faults.iter().filter(|_| self.rng.u8(..100) < share));
            }
        }
        if self.rng.u8(..8) == 0 {
            self.start_overload();
        }
        let (haste, mut last) = (one_of(&mut self.rng, &[0, 30, 90]), Revive);
        for _ in 0..one_of(&mut self.rng, &[2, 4, 8, 14]) {
            let hosts = if self.rng.u8(..100) < haste {
                self.ambush(last).await
            } else {
                self.pause().await?
            };
            last = one_of(&mut self.rng, &permitted);
            self.cause(last, hosts).await?;
            self.start_watches();
        }
        Ok(())
    }

    /// Lets a client write more than the links of one host carry, for half a minute.
    fn start_overload(&mut self) {
        let narrow = self.random_host();
        self.cluster.limit_links(narrow, 100_000);
        let load = Load {
            host: self.random_host(),
            value_bytes: one_of(&mut self.rng, &[10_000, 100_000]),
            bytes_per_second: 300_000,
            deadline: millis(&mut self.rng, &[2000, 60_000]),
        };
        tell(&format!("a client begins with {load:?}"));
        let network = self.cluster.network.clone();
        let peers = self.cluster.hosts();
        self.overload = Some(self.observer.run(async move {
            timeout(Duration::from_secs(30), load.run(Tally::default())).await.ok();
            tell("the load ends, and the links are fast again");
            let widen =
                |route: &mut Route| route.bytes_per_second = Route::default().bytes_per_second;
            for peer in peers {
                network.change(narrow, peer, widen);
                network.change(peer, narrow, widen);
            }
        }));
    }

    /// Returns the host of a configured replica, or now and then any other.
    fn random_host(&mut self) -> Host {
        let (config, mut hosts) = (self.config(), self.cluster.hosts());
        if self.rng.u8(..4) > 0 && hosts.iter().any(|it| config.contains(&address(*it))) {
            hosts.retain(|it| config.contains(&address(*it)));
        }
        one_of(&mut self.rng, &hosts)
    }

    /// Lets some time pass. Returns two hosts.
    async fn pause(&mut self) -> Result<[Host; 2], Stop> {
        let patience = millis(&mut self.rng, &[0, 5000, 5000]);
        self.await_orders(patience).await?;
        sleep(millis(&mut self.rng, &[1, 20, 200, 700, 2500])).await;
        Ok([self.random_host(), self.random_host()])
    }

    /// Waits for the next message of a random kind, most often one that the last fault may cause. Returns its
    /// sender or its receiver, or another host, and a second one.
    async fn ambush(&mut self, last: Fault) -> [Host; 2] {
        use MessageKind as Kind;
        let kinds: &[Kind] = match last {
            _ if self.rng.u8(..4) == 0 => &Kind::ALL,
            _ if CHANGES.contains(&last) => &[
                Kind::Seal,
                Kind::Close,
                Kind::Closed,
                Kind::Started,
                Kind::FetchSnapshot,
                Kind::SnapshotPart,
            ],
            _ => &[Kind::PreAccept, Kind::PreAccept, Kind::Accept, Kind::Commit, Kind::Recover],
        };
        let (kind, bytes) =
            (one_of(&mut self.rng, kinds), if last == GreedyClient { 1 << 10 } else { 0 });
        let delivery = self
            .cluster
            .delivery(move |it| it.message.kind() == kind && it.message.bytes() >= bytes);
        let mut hosts = [self.random_host(), self.random_host(), self.random_host()];
        if let Ok((receiver, envelope)) = timeout(Duration::from_secs(1), delivery).await {
            tell(&format!("h{receiver} receives {kind} from {}", envelope.id.sender));
            let sender = self.config().get(envelope.id.sender.index()).and_then(|it| host_of(it));
            hosts[0] =
                sender.filter(|it| self.cluster.machines.contains_key(it)).unwrap_or(hosts[0]);
            hosts[1] = receiver;
            self.rng.shuffle(&mut hosts);
            let delay = millis(&mut self.rng, &[0, 0, 1, 3]);
            if !delay.is_zero() {
                sleep(delay).await;
            }
        }
        [hosts[0], hosts[1]]
    }

    async fn cause(&mut self, fault: Fault, [host, other]: [Host; 2]) -> Result<(), Stop> {
        if self.rng.u8(..4) == 0 {
            self.copies.insert(other, self.cluster.machines[&other].image());
        }
        if FAILURES.contains(&fault) {
            self.fail(fault, host, other).await;
        } else if CLIENTS.contains(&fault) {
            self.misbehave(fault, host);
        } else if MISTAKES.contains(&fault) {
            // The operator may make a mistake twice, with the same file.
            let config = one_of(&mut self.rng, &self.configs);
            self.blunder(fault, host, &config).await?;
            if fault == ForgetJoin && self.rng.bool() {
                self.blunder(fault, other, &config).await?;
            }
        } else {
            return self.operate(fault, host).await;
        }
        Ok(())
    }

    async fn fail(&mut self, fault: Fault, host: Host, other: Host) {
        let (cluster, rng) = (&mut self.cluster, &mut self.rng);
        let process = cluster.machines[&host].process().cloned();
        match (fault, process) {
            (Kill, _) => cluster.kill(host).await,
            (Terminate, Some(_)) => cluster.terminate(host).await,
            (CutPower, _) => cluster.cut_power(host).await,
            (Freeze, Some(process)) => {
                tell(&format!("h{host} freezes"));
                process.freeze();
            }
            (HangDisk, Some(process)) => {
                tell(&format!("the disk of h{host} hangs"));
                process.state().write_time = None;
            }
            (SlowDisk, Some(process)) => {
                let time = millis(rng, &[5, 30, 150]);
                tell(&format!("the disk of h{host} takes {time:?}"));
                (cluster.machine(host).write_time, process.state().write_time) = (time, Some(time));
            }
            (CutOneWay | CutBothWays, _) if host != other => {
                cluster.set_cut(host, other, true);
                (fault == CutBothWays).then(|| cluster.set_cut(other, host, true));
            }
            (Heal, _) => {
                let cuts = cluster.network.cuts();
                cuts.into_iter()
                    .filter(|_| rng.bool())
                    .for_each(|(from, to)| cluster.set_cut(from, to, false));
            }
            (SlowLink, _) if host != other => {
                cluster.set_delay(host, other, millis(rng, &[5, 40, 40, 150]));
                let speed = one_of(rng, &[10 << 20, 1 << 30]);
                cluster.network.change(host, other, |route| route.bytes_per_second = speed);
            }
            (StallConnections, _) => {
                let time = millis(rng, &[100, 1000, 4000]);
                tell(&format!("the connections of h{host} stall for {time:?}"));
                cluster.network.stall(host, time);
            }
            _ => {
                let stopped = cluster.machines.iter().filter(|it| !it.1.works()).map(|it| *it.0);
                rng.choice(stopped.collect::<Vec<_>>())
                    .into_iter()
                    .for_each(|it| cluster.revive(it));
            }
        }
    }

    fn misbehave(&mut self, fault: Fault, host: Host) {
        let rng = self.rng.fork();
        match (fault, self.writers.last()) {
            (StalledClient, _) => {
                tell(&format!("a client of h{host} reads nothing"));
                self.observer.start(stall(host));
            }
            (FrozenClient, Some(writer)) => {
                tell("the last client freezes");
                writer.freeze();
            }
            _ => {
                tell(&format!("a client sends a large batch to h{host}"));
                self.start_writer(be_greedy(host, rng));
            }
        }
    }

    /// Starts a replica with the wrong folder or configuration, unless its cluster needs the right folder.
    async fn blunder(&mut self, fault: Fault, host: Host, earlier: &[String]) -> Result<(), Stop> {
        let Machine { id, joins, origin, .. } = self.cluster.machines[&host];
        let mut config = self.cluster.machines[&host].config.clone();
        if fault == OutdatedConfig {
            self.cluster.kill(host).await;
            self.cluster.restart_with(host, earlier.to_vec());
            return Ok(());
        }
        if !Truth::of(&self.cluster).can_lose(&[host]) {
            return Ok(());
        }
        if fault == ForgetJoin && earlier.contains(&address(host)) {
            config = earlier.to_vec();
        }
        let (origin, image) = match fault {
            LoseDisk => (Origin::Joiner, Image::default()),
            ForgetJoin => (Origin::Empty, Image::default()),
            ForeignFolder => (Origin::Foreign, self.foreign_folder(id, config.len())),
            _ if !matches!(origin, Origin::Founder | Origin::Joiner) => return Ok(()),
            _ => (Origin::Copy, self.old_copy(host).await),
        };
        let (mut place, is_second) =
            (host, fault == SecondCopy && self.trouble(host).await.is_none());
        if fault == SecondCopy {
            place = self.cluster.new_host();
            config[id.index()] = address(place);
            self.cluster.machine(host).origin = Origin::Copy;
        }
        self.cluster.kill(place).await;
        self.copies.remove(&place);
        let machine = Machine::new(id, origin, &config, image);
        let joins = machine.joins || origin == Origin::Copy && joins;
        self.cluster.install(place, Machine { joins, ..machine });
        if self.are_all_empty(&config) {
            self.risk(ALL_EMPTY);
        }
        if is_second { self.check_twins([host, place]).await } else { Ok(()) }
    }

    /// Returns an earlier state of a folder.
    async fn old_copy(&mut self, host: Host) -> Image {
        tell(&format!("the operator uses a copy of the folder of h{host}"));
        self.risk("a replica ran with an old copy of its folder");
        let copy =
            self.copies.remove(&host).unwrap_or_else(|| self.cluster.machines[&host].image());
        sleep(millis(&mut self.rng, &[1, 300, 1000])).await;
        copy
    }

    fn foreign_folder(&mut self, replica: ReplicaId, replicas: usize) -> Image {
        let folder = Machine::new(replica, Origin::Foreign, &[], Image::default());
        let identity = StorageIdentity { replica, replicas, incarnation: self.rng.u128(..) };
        let peers = replica.successors(replicas).map(|id| (id, self.rng.u128(..))).collect();
        let mut storage = ReplicaStorage::on_media(folder.disk.media(), identity).unwrap();
        storage.write(&StorageChanges { peers: Some(peers), ..StorageChanges::default() }).unwrap();
        folder.image()
    }

    /// Follows a procedure of `docs/operate/membership.md`.
    async fn operate(&mut self, fault: Fault, host: Host) -> Result<(), Stop> {
        let (id, config) = (self.cluster.machines[&host].id, self.config());
        match fault {
            Replace if id.index() < config.len() => self.replace(id, false).await,
            Move => self.relocate(&[host]).await,
            MoveAll => {
                self.relocate(&config.iter().filter_map(|it| host_of(it)).collect::<Vec<_>>())
                    .await;
            }
            // One after another, all members that work go to new hosts.
            Migrate => {
                for (id, old) in
                    ReplicaId::all(config.len()).zip(config.iter().filter_map(|it| host_of(it)))
                {
                    if self.cluster.machines.get(&old).is_some_and(Machine::works) {
                        self.replace(id, true).await;
                        self.await_orders(Duration::from_secs(2)).await?;
                    }
                }
            }
            Resize => self.resize(),
            Interrupt => {
                for order in &self.orders {
                    tell("a command is interrupted");
                    order.process.kill();
                }
            }
            _ => self.orders.push(Order::apply(&mut self.cluster, &config)),
        }
        Ok(())
    }

    /// Returns a new host. It may be far from the present machines.
    fn rent_host(&mut self) -> Host {
        let (host, delay) =
            (self.cluster.new_host(), millis(&mut self.rng, &[0, 0, 0, 0, 40, 150]));
        for other in self.cluster.hosts().into_iter().filter(|_| !delay.is_zero()) {
            self.cluster.set_delay(host, other, delay);
        }
        host
    }

    /// Replaces a member on its host, or on a new one. There it may keep running, or start again with `--join`.
    async fn replace(&mut self, id: ReplicaId, is_migration: bool) {
        let mut config = self.config();
        let old = host_of(&config[id.index()]).unwrap();
        let is_spare =
            self.cluster.machines.contains_key(&old) && Truth::of(&self.cluster).can_lose(&[old]);
        let fate = if !is_spare {
            0
        } else if is_migration {
            1
        } else {
            self.rng.u8(..6)
        };
        if matches!(fate, 1..=3) {
            self.cluster.kill(old).await;
            self.copies.remove(&old);
        }
        if fate == 2 {
            self.cluster.install(old, Machine::new(id, Origin::Joiner, &config, Image::default()));
        }
        let host = if fate == 3 { old } else { self.rent_host() };
        config[id.index()] = address(host);
        self.write_config(&config);
        self.cluster.install(host, Machine::new(id, Origin::Joiner, &config, Image::default()));
        self.orders.push(Order::replace(&mut self.cluster, id, &config));
    }

    /// Stops replicas, and starts their folders on new hosts. A single one may take an old copy along.
    async fn relocate(&mut self, hosts: &[Host]) {
        let (mut config, mut moved) = (self.config(), Vec::new());
        for old in hosts.iter().copied() {
            let Some(&Machine { id, mut origin, joins, .. }) = self.cluster.machines.get(&old)
            else {
                continue;
            };
            if config.get(id.index()) != Some(&address(old)) {
                continue;
            }
            let is_careless =
                hosts.len() == 1 && self.rng.u8(..6) == 0 && origin == Origin::Founder;
            let mut copy = None;
            if is_careless && Truth::of(&self.cluster).can_lose(&[old]) {
                (copy, origin) = (Some(self.old_copy(old).await), Origin::Copy);
            }
            self.cluster.kill(old).await;
            let image = self.cluster.machines.remove(&old).unwrap().image();
            let new = self.cluster.new_host();
            config[id.index()] = address(new);
            moved.push((
                new,
                Machine { joins, ..Machine::new(id, origin, &[], copy.unwrap_or(image)) },
            ));
        }
        self.write_config(&config);
        for (host, machine) in moved {
            self.cluster.install(host, Machine { config: config.clone(), ..machine });
        }
        if hosts.len() == 1 || self.rng.bool() {
            self.orders.push(Order::apply(&mut self.cluster, &config));
        }
    }

    /// Adds or removes two members. A replica that still waits to join serves again.
    fn resize(&mut self) {
        let mut config = self.config();
        let size = match config.len() {
            3 => one_of(&mut self.rng, &[5, 5, 5, 7]),
            5 => one_of(&mut self.rng, &[3, 3, 3, 7]),
            size => size - 2,
        };
        config.truncate(size);
        let (truth, mut new) = (Truth::of(&self.cluster), Vec::new());
        let waiting = |id: ReplicaId| {
            let mut machines =
                self.cluster.machines.iter().filter(|(_, it)| it.id == id && it.joins);
            machines.rfind(|(host, _)| truth.stored(**host).number() == 0).map(|it| *it.0)
        };
        let added: Vec<_> =
            ReplicaId::all(size).skip(config.len()).map(|id| (id, waiting(id))).collect();
        for (id, waiting) in added {
            let host = waiting.unwrap_or_else(|| self.rent_host());
            config.push(address(host));
            new.extend(waiting.is_none().then_some((id, host)));
        }
        self.write_config(&config);
        for (id, host) in new {
            self.cluster.install(host, Machine::new(id, Origin::Joiner, &config, Image::default()));
        }
        self.orders.push(Order::apply(&mut self.cluster, &config));
    }
}

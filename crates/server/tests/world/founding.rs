//! Accidents around the birth of a cluster: it is interrupted, or empty replicas try to repeat it.
//!
//! In a quarter of the runs, initial members are stopped while they meet. In another quarter, all members but one
//! restart with empty or restored data directories, and must neither serve nor expel the remaining one. A test shows
//! that the runs detect a mutation in which a majority founds a cluster.

use std::time::Duration;

use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::net::peers::handshake::history::Starts;
use epaxos_server::storage::identity::StorageIdentity;
use epaxos_server::storage::replica_storage::{ReplicaStorage, StorageChanges};
use fastrand::Rng;
use tokio::time::{sleep, timeout};

use crate::cluster::{Machine, Origin};
use crate::log::{self, tell};
use crate::must_serve::Truth;
use crate::network::address;
use crate::plan::{millis, one_of};
use crate::run::{Property, Run, Stop};
use epaxos_testkit::faulty_disk::Image;

/// What a replica finds in the place of its folder.
#[derive(Clone, Copy, Debug)]
pub enum Substitute {
    Empty,
    /// One of them is restored from a backup, and the others are empty.
    OneRestored,
    /// All are restored from one backup.
    Restored,
    /// A mutation: they have each other in their rosters, as if a majority could found a cluster.
    Acquainted,
}

impl Run {
    /// Stops founders while they meet, and may lose the folder of one. A majority must then serve.
    pub async fn disturb_founding(&mut self, rng: &mut Rng) -> Result<(), Stop> {
        let hosts = self.cluster.hosts();
        let mut unlucky = rng.bool().then(|| one_of(rng, &hosts));
        let lost = unlucky;
        for _ in 0..rng.u8(1..6) {
            sleep(millis(rng, &[0, 1, 3, 8, 12, 25])).await;
            let host = one_of(rng, &hosts);
            if rng.bool() {
                self.cluster.kill(host).await;
            } else {
                self.cluster.cut_power(host).await;
            }
            if unlucky.take_if(|unlucky| *unlucky == host).is_some() {
                tell(&format!("h{host} loses its folder"));
                self.cluster.machine(host).restore(Image::default());
            }
            sleep(millis(rng, &[0, 5, 300])).await;
            self.cluster.restart(host);
        }
        for host in hosts {
            if timeout(FOUNDING_MAX, self.await_readiness(host, true)).await.is_ok() {
                continue;
            }
            if lost != Some(host) {
                let why = format!("h{host} does not found: {:?}", self.trouble(host).await);
                return Err(Property::MajorityServes.violated(why));
            }
            // The roster has its first folder.
            self.cluster.machine(host).origin = Origin::Empty;
        }
        Ok(())
    }

    /// Restarts all members but one without their folders, as after failed mounts, and later with them. None of them
    /// may serve meanwhile, or expel the member that has the data.
    pub async fn fail_mounts(&mut self, substitute: Substitute, rng: &mut Rng) -> Result<(), Stop> {
        let mut hosts = Truth::of(&self.cluster).holders();
        rng.shuffle(&mut hosts);
        let Some(keeper) = hosts.pop() else { return Ok(()) };
        hosts.retain(|host| self.cluster.machines[host].config.contains(&address(keeper)));
        let was_ready = self.trouble(keeper).await.is_none();
        tell(&format!("{hosts:?} get other folders: {substitute:?}"));
        let ids: Vec<_> = hosts.iter().map(|host| self.cluster.machines[host].id).collect();
        let mut unmounted = Vec::new();
        for host in hosts.iter().copied() {
            self.cluster.kill(host).await;
            let own = self.cluster.machines.remove(&host).unwrap();
            let folder = substitute.folder(&own, &ids);
            self.cluster.install(host, Machine::new(own.id, Origin::Empty, &own.config, folder));
            unmounted.push((host, own));
        }
        sleep(millis(rng, &[1500, 4000])).await;
        for host in hosts {
            if self.trouble(host).await.is_none() {
                return Err(
                    Property::Safety.violated(format!("h{host} is ready without its folder"))
                );
            }
        }
        if was_ready && self.cluster.machines[&keeper].process().is_none() {
            return Err(
                Property::Safety.violated(format!("empty replicas have expelled h{keeper}"))
            );
        }
        for (host, own) in unmounted {
            self.cluster.kill(host).await;
            self.cluster.install(host, own);
        }
        Ok(())
    }
}

impl Substitute {
    /// Returns the folder for a machine. `affected` are all replicas that get one.
    fn folder(self, machine: &Machine, affected: &[ReplicaId]) -> Image {
        let incarnation = |id: ReplicaId| 1000 + id.index() as u128;
        let restored = Starts { origin: Some(7), ..Starts::default() };
        let changes = match self {
            Self::Empty => return Image::default(),
            Self::OneRestored if affected[0] != machine.id => return Image::default(),
            Self::OneRestored | Self::Restored => {
                StorageChanges { starts: Some(restored), ..StorageChanges::default() }
            }
            Self::Acquainted => {
                let others = affected.iter().filter(|id| **id != machine.id);
                let peers = others.map(|id| (*id, incarnation(*id))).collect();
                StorageChanges { peers: Some(peers), ..StorageChanges::default() }
            }
        };
        let identity = StorageIdentity {
            replica: machine.id,
            replicas: machine.config.len(),
            incarnation: incarnation(machine.id),
        };
        let folder = Machine::new(machine.id, Origin::Empty, &[], Image::default());
        ReplicaStorage::on_media(folder.disk.media(), identity).unwrap().write(&changes).unwrap();
        folder.image()
    }
}

/// A host without power resets no connection, so its peers may first wait for their timeouts.
const FOUNDING_MAX: Duration = Duration::from_secs(20);

fn fail_mounts(seed: u64, substitute: Substitute) -> Result<(), Stop> {
    let (end, _) = log::record(async {
        let mut run = Run::new(seed);
        run.await_service().await?;
        run.fail_mounts(substitute, &mut Rng::with_seed(seed)).await?;
        run.await_service().await.map(drop)
    });
    end
}

#[test]
fn replicas_without_their_folders_neither_serve_nor_expel() {
    for (seed, substitute) in
        (0..).zip([Substitute::Empty, Substitute::OneRestored, Substitute::Restored])
    {
        assert_eq!(fail_mounts(seed, substitute), Ok(()), "{substitute:?}");
    }
}

#[test]
fn the_runs_detect_a_cluster_that_a_mere_majority_has_founded() {
    let end = fail_mounts(0, Substitute::Acquainted);
    assert!(matches!(end, Err(Stop::Violated(Property::Safety, _))), "{end:?}");
}

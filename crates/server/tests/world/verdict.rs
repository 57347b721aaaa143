//! What a cluster must do after its faults: serve while they last, and be whole again after a repair.
//!
//! A run first repairs only one majority, which it determines without asking any replica. It checks these properties:
//!
//! * `Safety`: the client history is strictly serializable, a backup matches a list, and nothing panics.
//! * `MajorityServes`: within a minute, each replica of the majority writes, reads and lists all keys under load.
//! * `ReadyMeansServing`: these replicas are ready, and each other one serves or is unready.
//! * `WatchIsCurrent`: throughout the run, each watch shows a write within 15 s or has ended. At the end, it matches a
//!   list.
//! * `ClientsAreIsolated`: a flood of large puts neither deadlocks nor starves another client.
//! * `CommandsTellTheTruth`: a successful command has had its stated effect, exactly once.
//! * `Repair`: an operator who follows the manual gets a healthy cluster again.
//!
//! These checks begin after an overload has ended. A documented exception excuses a run only on evidence: a low
//! `--max-lag` counts if a replica of the majority lags, and a stale copy if it has taken part. Nothing excuses a
//! panic, or an answer that was wrong before the operator's error. A search fails if more than two runs plus 1 % are
//! excused.

use std::time::Duration;

use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::epoch::{Membership, Standing};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::net::client::backup::take_backup;
use epaxos_server::net::formats::backup_file::{BackupItem, BackupReader};
use futures::TryStreamExt;
use futures::future::{Either, RemoteHandle, join_all, select};
use tokio::time::{Instant, sleep, timeout};

use crate::clients::{Contents, PREFIX, key, trouble};
use crate::cluster::{Machine, Origin};
use crate::log::tell;
use crate::must_serve::Truth;
use crate::network::{Host, address};
use crate::operator::{Order, status};
use crate::process::Process;
use crate::run::{ALL_EMPTY, Property, Run, Stop};
use epaxos_testkit::faulty_disk::Image;

/// The time in which a live majority must serve. After several attempts, a recovery waits up to 48 s.
const BOUND: Duration = Duration::from_mins(1);

/// The time in which a replica that cannot serve must say so, and a watch must be current.
const NOTICE: Duration = Duration::from_secs(30);

const STEP: Duration = Duration::from_millis(250);

impl Run {
    /// Repairs as little as a majority needs, and checks the cluster with all other faults in place.
    pub async fn judge_lasting_faults(&mut self) -> Result<(), Stop> {
        tell("the faults stay");
        if let Some(overload) = self.overload.take() {
            overload.await;
        }
        let serving = self.await_service().await?;
        self.writers.iter().for_each(Process::kill);
        self.check_readiness(&serving).await?;
        self.check_watches().await
    }

    /// Waits until each replica of a live majority has answered. Returns their hosts.
    pub async fn await_service(&mut self) -> Result<Vec<Host>, Stop> {
        for _ in 0..20 {
            let (serving, start) = (self.restore_majority().await?, Instant::now());
            let epoch = Truth::of(&self.cluster).epoch;
            tell(&format!("{serving:?} must serve in epoch {epoch}"));
            let mut probes: Vec<_> = serving.iter().map(|it| (*it, self.probe(*it))).collect();
            // A change may end meanwhile, and then others must serve.
            while self.serving() == (epoch, serving.clone()) {
                let Some((host, probe)) = probes.last_mut() else {
                    self.longest_wait = self.longest_wait.max(start.elapsed());
                    return Ok(serving);
                };
                if timeout(8 * STEP, probe).await.is_ok() {
                    drop(probes.pop());
                } else if start.elapsed() > BOUND {
                    if self.withholds(&serving) {
                        return Err(Stop::Excused("a replica of the majority withholds"));
                    }
                    let (host, health) =
                        (*host, self.trouble(*host).await.unwrap_or("ready".to_owned()));
                    return Err(Property::MajorityServes
                        .violated(format!("h{host} does not serve: {health}")));
                }
                self.await_orders(Duration::ZERO).await?;
                // With so low a limit, any writer outruns the snapshots of a distant replica.
                if self.cluster.options.retention.max_lag < 100
                    && start.elapsed() > BOUND / 4
                    && self.lags(&serving)
                {
                    self.writers.iter().for_each(Process::kill);
                    self.delay = Some("with a low --max-lag, the writers had to stop");
                }
            }
        }
        Err(Property::MajorityServes.violated("its replicas keep exiting"))
    }

    /// Whether one of these replicas still lags.
    fn lags(&self, hosts: &[Host]) -> bool {
        let lagged = &self.cluster.evidence.lock().unwrap().lagged;
        hosts.iter().filter_map(|host| lagged.get(host)).any(|last| last.elapsed() < 8 * STEP)
    }

    /// Whether one of these replicas has lately stayed out of a recovery.
    fn withholds(&self, hosts: &[Host]) -> bool {
        let withheld = &self.cluster.evidence.lock().unwrap().withheld;
        hosts.iter().filter_map(|it| withheld.get(it)).any(|last| last.elapsed() < NOTICE)
    }

    fn serving(&self) -> (u64, Vec<Host>) {
        let truth = Truth::of(&self.cluster);
        (truth.epoch, truth.serving())
    }

    /// Undoes one random fault after another, until a majority runs and is connected.
    async fn restore_majority(&mut self) -> Result<Vec<Host>, Stop> {
        let (mut is_configured, mut revived) = (false, Vec::new());
        loop {
            let truth = Truth::of(&self.cluster);
            let (serving, mut stopped, cuts) =
                (truth.serving(), truth.holders(), self.cluster.network.cuts());
            if !serving.is_empty() {
                return Ok(serving);
            }
            if !truth.can_lose(&[]) {
                return Err(Stop::Excused("a majority of the folders is lost"));
            }
            stopped.retain(|it| !self.cluster.machines[it].works() && !revived.contains(it));
            let choice = self.rng.usize(..(stopped.len() + cuts.len()).max(1));
            if let Some(host) = stopped.get(choice) {
                // With the wrong configuration, it exits at once.
                self.cluster.revive(*host);
                revived.push(*host);
                sleep(Duration::from_millis(1)).await;
            } else if let Some((from, to)) = cuts.get(choice - stopped.len()) {
                self.cluster.set_cut(*from, *to, false);
            } else if std::mem::replace(&mut is_configured, true) {
                return Err(Stop::Excused("no configuration names a majority"));
            } else {
                self.configure_all().await;
            }
        }
    }

    /// Restarts all members with their present addresses.
    async fn configure_all(&mut self) {
        let truth = Truth::of(&self.cluster);
        let mut config: Vec<_> = truth.members().iter().map(|it| it.endpoint.clone()).collect();
        let holders: Vec<_> =
            ReplicaId::all(config.len()).filter_map(|id| Some((id, truth.holder(id)?))).collect();
        for (id, host) in &holders {
            config[id.index()] = address(*host);
        }
        for (_, host) in &holders {
            self.cluster.kill(*host).await;
        }
        for (_, host) in holders {
            self.configure(host, &config);
            self.cluster.restart(host);
        }
    }

    /// Sets the configuration for the next start. A founder that no change has reached needs the first size.
    fn configure(&mut self, host: Host, config: &[String]) {
        let (mut own, founding) = (config.to_vec(), &self.cluster.founding);
        if Truth::of(&self.cluster).stored(host) == &Membership::FOUNDER {
            own.extend(founding.iter().skip(own.len()).cloned());
            own.truncate(founding.len());
        }
        self.cluster.machine(host).config = own;
    }

    /// Writes and reads each key at a host, and lists them. A list also waits for the writes of all other keys.
    fn probe(&self, host: Host) -> RemoteHandle<()> {
        let (history, keys) = (self.history.clone(), self.keys);
        self.observer.run(async move {
            history.clone().list(host).await;
            for key in (0..keys).map(key) {
                history.clone().call(host, |_| Operation::get(&key)).await;
                history.clone().call(host, |value| Operation::put(&key, value)).await;
            }
        })
    }

    pub fn trouble(&self, host: Host) -> RemoteHandle<Option<String>> {
        self.observer.run(trouble(host, self.cluster.machines[&host].id))
    }

    /// Completes when a replica is ready, or when it is not.
    pub async fn await_readiness(&self, host: Host, is_ready: bool) {
        while self.trouble(host).await.is_none() != is_ready {
            sleep(STEP).await;
        }
    }

    /// Checks that those of the majority are ready, and that all others serve or are not.
    async fn check_readiness(&self, serving: &[Host]) -> Result<(), Stop> {
        let truth = Truth::of(&self.cluster);
        let check = async |(host, machine): (&Host, &Machine)| {
            let (host, violated) = (*host, |why| Err(Property::ReadyMeansServing.violated(why)));
            if serving.contains(&host) {
                let is_late = timeout(NOTICE, self.await_readiness(host, true)).await.is_err();
                if is_late && self.serving().1.contains(&host) {
                    return violated(format!(
                        "h{host} serves, but says {:?}",
                        self.trouble(host).await
                    ));
                }
            } else if machine.process().is_some() && truth.claims(host, truth.members()) {
                let unready = std::pin::pin!(self.await_readiness(host, false));
                if timeout(NOTICE + BOUND, select(unready, self.probe(host))).await.is_err() {
                    return violated(format!("h{host} is ready, but does not serve"));
                }
            }
            Ok(())
        };
        join_all(self.cluster.machines.iter().map(check)).await.into_iter().collect()
    }

    /// Checks that the watches of all running replicas agree with each other, and then with a list.
    /// The list comes last, since it makes each replica look for all earlier writes.
    async fn check_watches(&mut self) -> Result<(), Stop> {
        let (mut start, mut listed) = (Instant::now(), None);
        loop {
            let truth = Truth::of(&self.cluster);
            let runs = |host: &Host| {
                let machine = self.cluster.machines.get(host);
                machine.and_then(Machine::process).is_some()
                    && !matches!(machine.map(|it| it.origin), Some(Origin::Empty))
            };
            let current = self.watches.iter().filter(|it| runs(it.0));
            let copies: Vec<_> =
                current.filter_map(|(host, it)| Some((*host, it.get()?))).collect();
            let agree = copies.iter().all(|(_, it)| *it == copies[0].1);
            if agree && copies.iter().all(|(_, it)| Some(it) == listed.as_ref()) {
                return Ok(());
            }
            if start.elapsed() > NOTICE {
                // A new replica may have joined the cluster of those founders.
                if !agree && self.proven_hazard() == Some(ALL_EMPTY) {
                    return Err(Stop::Excused(ALL_EMPTY));
                }
                return Err(
                    Property::WatchIsCurrent.violated(format!("{copies:?}, and a list {listed:?}"))
                );
            }
            // A replica with a current watch claims to serve, also if its majority needs an old copy.
            let serving = truth.serving();
            if let Some(host) = serving.first().or(copies.first().map(|it| &it.0)).filter(|_| agree)
            {
                listed =
                    timeout(NOTICE, self.observer.run(self.history.clone().list(*host))).await.ok();
                // A change may have removed the replica meanwhile.
                if listed.is_none() && serving.contains(host) && !self.serving().1.contains(host) {
                    start = Instant::now();
                }
            }
            sleep(STEP).await;
        }
    }

    /// Ends all faults, replaces the members without a folder, and checks that the cluster is whole.
    pub async fn judge_repair(&mut self) -> Result<(), Stop> {
        tell("the operator repairs everything");
        self.await_orders(Duration::ZERO).await?;
        self.orders.drain(..).for_each(|order| order.process.kill());
        for (from, to) in self.cluster.network.cuts() {
            self.cluster.set_cut(from, to, false);
        }
        for host in Truth::of(&self.cluster).holders() {
            self.cluster.revive(host);
        }
        let serving = self.await_service().await?;
        self.check_strangers(&serving).await?;
        // A replica may need some time to catch up, and the command gives it 10 s. An earlier change may win.
        let (mut exit, mut config, mut epoch) = (Err(String::new()), Vec::new(), None);
        for _ in 0..6 {
            if epoch.replace(Truth::of(&self.cluster).epoch) != epoch {
                config = self.start_missing().await;
            }
            exit = Order::apply(&mut self.cluster, &config).exit().await;
            if exit.is_ok() {
                break;
            }
        }
        exit.map_err(|why| Property::Repair.violated(why))?;
        let serving = self.await_service().await?;
        let start = Instant::now();
        while let Some((at, why)) =
            self.observer.run(status(config.clone())).await.into_iter().find(|it| it.1.is_some())
        {
            if start.elapsed() > BOUND {
                return Err(Property::Repair.violated(format!("status says about {at}: {why:?}")));
            }
            sleep(STEP).await;
        }
        if self.serving().1.len() < config.len() {
            return Err(Property::CommandsTellTheTruth
                .violated(format!("all are ready, but only {serving:?} serve")));
        }
        self.check_backup(serving[0]).await?;
        self.check_isolation(serving[0]).await
    }

    /// Checks that no replica with the wrong folder is ready where the members look for one.
    async fn check_strangers(&self, serving: &[Host]) -> Result<(), Stop> {
        let truth = Truth::of(&self.cluster);
        let is_listed = |host: Host| truth.members().iter().any(|it| it.endpoint == address(host));
        for (host, machine) in &self.cluster.machines {
            let is_stranger =
                matches!(machine.origin, Origin::Empty | Origin::Foreign) && is_listed(*host);
            if is_stranger && timeout(NOTICE, self.await_readiness(*host, false)).await.is_err() {
                // Only a larger cluster can displace such founders.
                if self.are_all_empty(&machine.config)
                    && machine.config.len() >= truth.members().len()
                {
                    return Err(Stop::Excused(ALL_EMPTY));
                }
                return Err(
                    Property::Safety.violated(format!("h{host} is ready beside {serving:?}"))
                );
            }
        }
        Ok(())
    }

    /// Checks that a copy does not become ready beside a ready replica.
    pub async fn check_twins(&self, hosts: [Host; 2]) -> Result<(), Stop> {
        sleep(8 * STEP).await;
        let troubles = join_all(hosts.map(|it| self.trouble(it))).await;
        if troubles.iter().all(Option::is_none) && self.cluster.network.cuts().is_empty() {
            return Err(
                Property::Safety.violated(format!("{hosts:?} are ready with the same data"))
            );
        }
        Ok(())
    }

    /// Stops all replicas that are no members, and starts one for each lost folder. Returns the configuration.
    async fn start_missing(&mut self) -> Vec<String> {
        let truth = Truth::of(&self.cluster);
        let holders: Vec<_> =
            ReplicaId::all(truth.members().len()).map(|id| truth.holder(id)).collect();
        for host in self.cluster.hosts() {
            if !holders.contains(&Some(host)) {
                self.cluster.kill(host).await;
            }
        }
        let hosts: Vec<_> =
            holders.iter().map(|it| it.unwrap_or_else(|| self.cluster.new_host())).collect();
        let config: Vec<_> = hosts.iter().copied().map(address).collect();
        for (id, host) in ReplicaId::all(hosts.len()).zip(hosts) {
            let Some(machine) = self.cluster.machines.get(&host) else {
                let machine = Machine::new(id, Origin::Joiner, &config, Image::default());
                self.cluster.install(host, machine);
                continue;
            };
            // These have said that their configuration is wrong.
            let is_joining = Truth::of(&self.cluster).stored(host).standing == Standing::Joining;
            if machine.process().is_none() || is_joining && machine.config != config {
                self.cluster.kill(host).await;
                self.configure(host, &config);
            }
            self.cluster.revive(host);
        }
        config
    }

    /// Checks that a backup has the keys that a list shows before or after it.
    async fn check_backup(&self, host: Host) -> Result<(), Stop> {
        let (history, id) = (self.history.clone(), self.cluster.machines[&host].id);
        let comparing = self.observer.run(async move {
            let before = history.clone().list(host).await;
            let saved = backup(host, id).await?;
            let is_stable = before == history.list(host).await;
            if is_stable && saved != before {
                Err(format!("it has {saved:?}, not {before:?}"))
            } else {
                Ok(())
            }
        });
        match select(comparing, std::pin::pin!(sleep(BOUND))).await {
            Either::Left((result, _)) => {
                result.map_err(|why| Property::Safety.violated(format!("a backup: {why}")))
            }
            Either::Right(_) => Err(Property::MajorityServes.violated("a backup does not end")),
        }
    }
}

/// Returns the keys of the history in a backup.
pub async fn backup(host: Host, id: ReplicaId) -> Result<Contents, String> {
    let chunks = take_backup(&address(host), id, None).await.map_err(|it| it.to_string())?;
    let bytes: Vec<u8> =
        chunks.map_ok(|it| it.0).try_concat().await.map_err(|it| it.to_string())?;
    let (mut reader, mut contents) = (BackupReader::open(&bytes[..]).unwrap(), Contents::new());
    while let Some(item) = reader.next_item().unwrap() {
        if let BackupItem::Value(key, value) = item
            && key.starts_with(PREFIX)
        {
            contents.insert(key, value);
        }
    }
    Ok(contents)
}

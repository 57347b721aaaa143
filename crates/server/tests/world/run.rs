//! The state of one seeded run, and its violations.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use epaxos_protocol::terms::id::ReplicaId;
use fastrand::Rng;
use futures::FutureExt;
use futures::future::RemoteHandle;
use tokio::time::timeout;

use crate::clients::{History, WatchedCopy, Worker};
use crate::cluster::{Cluster, Origin};
use crate::network::Host;
use crate::operator::Order;
use crate::plan::{one_of, random_options};
use crate::process::Process;
use epaxos_testkit::faulty_disk::Image;

/// What a run checks. The module `verdict` says what each one means.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Property {
    Safety,
    MajorityServes,
    ReadyMeansServing,
    WatchIsCurrent,
    ClientsAreIsolated,
    CommandsTellTheTruth,
    Repair,
}

/// Why a run ends early.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stop {
    Violated(Property, String),
    /// It has met a limit that the manual names.
    Excused(&'static str),
}

impl Property {
    pub fn violated(self, why: impl fmt::Display) -> Stop {
        Stop::Violated(self, why.to_string())
    }
}

pub const ALL_EMPTY: &str = "all replicas of a configuration were empty";

pub struct Run {
    pub cluster: Cluster,
    pub rng: Rng,
    pub history: History,
    pub keys: usize,
    /// The configuration that the operator has last written, and all earlier ones.
    pub config: Arc<Mutex<Vec<String>>>,
    pub configs: Vec<Vec<String>>,
    /// The commands that have not ended.
    pub orders: Vec<Order>,
    /// The processes of the clients that write.
    pub writers: Vec<Process>,
    /// The process of all other clients.
    pub observer: Process,
    pub watches: BTreeMap<Host, WatchedCopy>,
    /// Earlier contents of folders.
    pub copies: BTreeMap<Host, Image>,
    /// The mistake of the operator after which answers may be wrong, if there was one.
    pub hazard: Option<&'static str>,
    /// The low limit because of which a majority has served late, if it has.
    pub delay: Option<&'static str>,
    /// What was wrong with the history even before the `hazard`.
    pub early_violation: Option<String>,
    /// The first time that a watch has shown an old value as current.
    pub stale_watch: Arc<OnceLock<String>>,
    /// Completes when the load on slow links has ended.
    pub overload: Option<RemoteHandle<()>>,
    /// The longest time that a live majority has taken to serve.
    pub longest_wait: Duration,
}

impl Run {
    pub fn new(seed: u64) -> Self {
        let mut rng = Rng::with_seed(seed);
        let mut cluster = Cluster::start(random_options(&mut rng), rng.fork());
        Self {
            keys: one_of(&mut rng, &[1, 2, 4]),
            config: Arc::new(cluster.founding.clone().into()),
            configs: vec![cluster.founding.clone()],
            observer: cluster.outsider(),
            cluster,
            rng,
            history: History::default(),
            orders: Vec::new(),
            writers: Vec::new(),
            watches: BTreeMap::new(),
            copies: BTreeMap::new(),
            hazard: None,
            delay: None,
            early_violation: None,
            stale_watch: Arc::default(),
            overload: None,
            longest_wait: Duration::ZERO,
        }
    }

    pub fn config(&self) -> Vec<String> {
        self.config.lock().unwrap().clone()
    }

    pub fn write_config(&mut self, config: &[String]) {
        *self.config.lock().unwrap() = config.to_vec();
        self.configs.push(config.to_vec());
    }

    /// Whether all replicas of a configuration have started with an empty folder, and without `--join`.
    pub fn are_all_empty(&self, config: &[String]) -> bool {
        let empty = self.cluster.machines.values().filter(|it| it.origin == Origin::Empty);
        empty.filter(|it| it.config == config).count() >= config.len()
    }

    /// Records a mistake of the operator. It excuses nothing that has happened before.
    pub fn risk(&mut self, hazard: &'static str) {
        if self.proven_hazard().is_none() {
            self.early_violation = self.history.check(&self.cluster.ranks.lock().unwrap()).err();
        }
        self.hazard = Some(hazard);
    }

    /// Returns that mistake, unless the handshakes have kept it harmless.
    pub fn proven_hazard(&self) -> Option<&'static str> {
        if self.cluster.evidence.lock().unwrap().has_impostor { self.hazard } else { None }
    }

    pub fn start_workers(&mut self) {
        let ties_keys = self.rng.bool();
        for number in 0..self.rng.usize(..=3) {
            let id = ReplicaId::from_index(self.rng.usize(..self.cluster.founding.len()));
            let worker = Worker {
                name: format!("worker-{number}"),
                at: self.rng.bool().then_some(id),
                keys: self.keys,
                pause: one_of(&mut self.rng, &[30, 200, 1000]),
                ties_keys,
                config: self.config.clone(),
                history: self.history.clone(),
            };
            let task = worker.run(self.rng.fork());
            self.start_writer(task);
        }
    }

    pub fn start_writer(&mut self, task: impl Future<Output = ()> + Send + 'static) {
        let process = self.cluster.outsider();
        process.start(task);
        self.writers.push(process);
    }

    /// Starts a watch at each host that has none.
    pub fn start_watches(&mut self) {
        for host in self.cluster.machines.keys() {
            self.watches.entry(*host).or_insert_with(|| {
                let copy = WatchedCopy::default();
                self.observer.start(copy.clone().keep(*host));
                let judging = copy.clone().until_stale(*host, self.history.clone());
                let verdict = self.stale_watch.clone();
                self.observer.start(judging.map(move |why| drop(verdict.set(why))));
                copy
            });
        }
    }

    /// Waits up to `limit` for the end of the last command. Then checks all that have ended.
    pub async fn await_orders(&mut self, limit: Duration) -> Result<(), Stop> {
        let last = match self.orders.last_mut() {
            Some(order) => timeout(limit, order.exit()).await.ok(),
            None => None,
        };
        let mut last = Some(last);
        for index in (0..self.orders.len()).rev() {
            let order = &mut self.orders[index];
            let Some(exit) = last.take().unwrap_or_else(|| order.exit().now_or_never()) else {
                continue;
            };
            let order = self.orders.remove(index);
            let success = exit.iter().try_for_each(|it| order.check_success(it, &self.cluster));
            success
                .and(order.check_steps())
                .map_err(|why| Property::CommandsTellTheTruth.violated(why))?;
        }
        Ok(())
    }
}

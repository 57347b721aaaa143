//! The machines of a cluster, and what can happen to each.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_protocol::event::Event;
use epaxos_protocol::host::step::{Effect, Step, StepInput};
use epaxos_protocol::terms::command::RequestId;
use epaxos_protocol::terms::epoch::Membership;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::Envelope;
use epaxos_server::admission::MembershipStatus;
use epaxos_server::replica::event_throttle::Subscriber;
use epaxos_server::replica::standalone::endpoints_in_place_of;
use epaxos_server::storage::replica_storage::ReplicaStorage;
use epaxos_server::{AccessPolicy, ClusterOptions, Standalone};
use fastrand::Rng;
use tokio::sync::{mpsc, oneshot};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::evidence::Evidence;
use crate::log::{self, tell};
use crate::network::{Host, Network, OUTSIDE, address};
use crate::process::Process;
use epaxos_testkit::faulty_disk::{FaultyDisk, Image};

/// Returns the options of `epaxos-tui replica --data data --insecure`.
pub fn default_options(replicas: usize) -> ClusterOptions {
    ClusterOptions {
        // The default depends on the machine.
        max_store_bytes: None,
        data: Some("data".into()),
        access: AccessPolicy::Everyone,
        ..ClusterOptions::new(replicas)
    }
}

/// Where the contents of a folder come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    Founder,
    /// It was empty, and started with `--join`.
    Joiner,
    /// It is an old copy, or a copy of it has run.
    Copy,
    /// It was empty, and started without `--join`.
    Empty,
    Foreign,
}

/// A host with the folder of one replica.
pub struct Machine {
    pub id: ReplicaId,
    pub disk: FaultyDisk,
    pub origin: Origin,
    /// The configuration of its next start.
    pub config: Vec<String>,
    pub joins: bool,
    pub write_time: Duration,
    /// Its last process, and the configuration of that one.
    pub started: Option<(Process, Vec<String>)>,
    pub terminate: CancellationToken,
    /// The last result of [`Machine::membership`], and the operations that the disk had left then.
    pub read: RefCell<Option<(u32, Option<Arc<Membership>>)>>,
}

impl Machine {
    pub fn new(id: ReplicaId, origin: Origin, config: &[String], image: Image) -> Self {
        Self {
            id,
            disk: FaultyDisk::new(image),
            origin,
            config: config.to_vec(),
            joins: origin == Origin::Joiner,
            write_time: Duration::from_millis(1),
            started: None,
            terminate: CancellationToken::new(),
            read: RefCell::default(),
        }
    }

    pub fn process(&self) -> Option<&Process> {
        self.started.as_ref().map(|it| &it.0).filter(|it| it.is_alive())
    }

    pub fn works(&self) -> bool {
        self.process().is_some_and(Process::works)
    }

    pub fn image(&self) -> Image {
        self.disk.state().current.clone()
    }

    /// Replaces the contents of the folder.
    pub fn restore(&mut self, image: Image) {
        (self.disk, self.read) = (FaultyDisk::new(image), RefCell::default());
    }

    /// Returns what the folder has stored about the members. `None` if no change has reached it.
    pub fn membership(&self) -> Option<Arc<Membership>> {
        let (version, mut read) = (self.disk.state().remaining, self.read.borrow_mut());
        read.take_if(|it| it.0 != version);
        let inspect = || {
            let reader = Process::new(0, &Network::default(), self.disk.clone(), Rng::with_seed(0));
            reader.call(|| ReplicaStorage::inspect(Path::new("")).ok()?.membership().ok()?)
        };
        read.get_or_insert_with(|| (version, inspect())).1.clone()
    }
}

/// Waits for the delivery of a message, and receives it with the host of its receiver.
type Ambush = (Box<dyn Fn(&Envelope) -> bool + Send>, oneshot::Sender<(Host, Envelope)>);

pub struct Cluster {
    pub network: Network,
    pub machines: BTreeMap<Host, Machine>,
    /// The first configuration.
    pub founding: Vec<String>,
    pub options: ClusterOptions,
    pub rng: Rng,
    /// For each request, how many others some replica had executed before it.
    pub ranks: Arc<Mutex<BTreeMap<RequestId, usize>>>,
    pub evidence: Arc<Mutex<Evidence>>,
    hosts: usize,
    ambush: Arc<Mutex<Option<Ambush>>>,
}

impl Cluster {
    /// Starts the founders: R0 on `h0`, and so on.
    pub fn start(options: ClusterOptions, rng: Rng) -> Self {
        let founding: Vec<_> = (0..options.replicas).map(address).collect();
        let (network, machines, ranks, evidence, ambush) = Default::default();
        let mut cluster =
            Self { network, machines, founding, options, rng, ranks, evidence, hosts: 0, ambush };
        for id in ReplicaId::all(cluster.founding.len()) {
            let host = cluster.new_host();
            cluster.install(
                host,
                Machine::new(id, Origin::Founder, &cluster.founding, Image::default()),
            );
        }
        cluster
    }

    pub fn new_host(&mut self) -> Host {
        self.hosts += 1;
        self.hosts - 1
    }

    /// Returns the hosts that have a folder.
    pub fn hosts(&self) -> Vec<Host> {
        self.machines.keys().copied().collect()
    }

    pub fn machine(&mut self, host: Host) -> &mut Machine {
        self.machines.get_mut(&host).expect("the host has a folder")
    }

    /// Returns a new process for clients.
    pub fn outsider(&mut self) -> Process {
        Process::new(OUTSIDE, &self.network, FaultyDisk::new(Image::default()), self.rng.fork())
    }

    /// Puts a folder on a host without a process, and starts its replica.
    pub fn install(&mut self, host: Host, machine: Machine) {
        self.machines.insert(host, machine);
        self.restart(host);
    }

    /// Starts the replica of a host that has no process.
    pub fn restart(&mut self, host: Host) {
        let config = self.machine(host).config.clone();
        self.restart_with(host, config);
    }

    /// Like [`Cluster::restart`], with another configuration for this start.
    pub fn restart_with(&mut self, host: Host, config: Vec<String>) {
        self.network.set_power(host, true);
        let machine = self.machines.get_mut(&host).expect("the host has a folder");
        let Machine { id, origin, joins, .. } = *machine;
        assert!(machine.process().is_none(), "h{host} has a process");
        tell(&format!("h{host} starts {id} ({origin:?}) with {}", short(&config)));
        let process = Process::new(host, &self.network, machine.disk.clone(), self.rng.fork());
        process.state().write_time = Some(machine.write_time);
        machine.started = Some((process.clone(), config.clone()));
        machine.terminate = CancellationToken::new();
        let options = ClusterOptions { join: joins, ..self.options.clone() };
        let (terminate, ranks, ambush) =
            (machine.terminate.clone(), self.ranks.clone(), self.ambush.clone());
        let evidence = self.evidence.clone();
        let shows_steps = std::env::var_os("STEPS").is_some();
        let on_step = move |step: &Step| {
            if let Some(envelope) = step.input.message()
                && let Some((_, catcher)) = ambush.lock().unwrap().take_if(|it| it.0(envelope))
            {
                catcher.send((host, envelope.clone())).ok();
            }
            let mut evidence = evidence.lock().unwrap();
            evidence.record(host, step);
            evidence.has_impostor |= matches!(origin, Origin::Copy | Origin::Empty)
                && matches!(step.input, StepInput::Deliver(_));
            rank_executed(step, &mut ranks.lock().unwrap());
            if shows_steps {
                log::note(&format!("{:?} → {:?}", step.input, step.effects));
            }
        };
        process.clone().start(async move {
            if let Err(why) = replica((host, id), config, options, terminate, on_step).await {
                tell(&format!("h{host} exits: {why}"));
            }
            process.kill();
        });
    }

    /// Starts the process of a host, or lets it and its disk continue.
    pub fn revive(&mut self, host: Host) {
        let machine = self.machine(host);
        let Some(process) = machine.process() else { return self.restart(host) };
        if !process.works() {
            tell(&format!("h{host} continues"));
            process.state().write_time = Some(machine.write_time);
            process.thaw();
        }
    }

    /// Sends SIGKILL.
    pub async fn kill(&mut self, host: Host) {
        if let Some(process) = self.machines.get(&host).and_then(Machine::process) {
            tell(&format!("h{host} is killed"));
            process.kill();
        }
        sleep(Duration::from_millis(1)).await;
    }

    /// Sends SIGTERM, and later SIGKILL.
    pub async fn terminate(&mut self, host: Host) {
        tell(&format!("h{host} is terminated"));
        self.machine(host).terminate.cancel();
        for _ in 0..300 {
            if self.machine(host).process().is_some() {
                sleep(Duration::from_millis(10)).await;
            }
        }
        self.kill(host).await;
    }

    /// Cuts the power, perhaps during a write.
    pub async fn cut_power(&mut self, host: Host) {
        tell(&format!("h{host} loses its power"));
        self.network.set_power(host, false);
        let (operations, machine) = (self.rng.u32(..3), &self.machines[&host]);
        machine.disk.state().remaining = operations;
        sleep(machine.write_time).await;
        machine.process().into_iter().for_each(Process::kill);
        let image = machine.disk.after_power_failure(&mut self.rng);
        self.machine(host).restore(image);
        sleep(Duration::from_millis(1)).await;
    }

    /// Cuts or heals the connections that one host opens to another.
    pub fn set_cut(&self, from: Host, to: Host, is_cut: bool) {
        tell(&format!("h{from} → h{to} is {}", if is_cut { "cut" } else { "healed" }));
        self.network.change(from, to, |route| route.is_cut = is_cut);
    }

    /// Sets the delay between two hosts, in each direction.
    pub fn set_delay(&self, one: Host, other: Host, delay: Duration) {
        tell(&format!("h{one} ↔ h{other} takes {delay:?}"));
        self.network.change(one, other, |route| route.delay = delay);
        self.network.change(other, one, |route| route.delay = delay);
    }

    /// Sets the bandwidth of each link between a host and another replica.
    pub fn limit_links(&self, host: Host, bytes_per_second: u32) {
        tell(&format!("the links of h{host} carry {bytes_per_second} bytes per second"));
        for peer in self.hosts() {
            self.network.change(host, peer, |route| route.bytes_per_second = bytes_per_second);
            self.network.change(peer, host, |route| route.bytes_per_second = bytes_per_second);
        }
    }

    /// Returns the next such message that a replica processes from now on, and the host of this replica.
    pub fn delivery<F: Fn(&Envelope) -> bool + Send + 'static>(
        &self,
        matches: F,
    ) -> impl Future<Output = (Host, Envelope)> + use<F> {
        let (sender, caught) = oneshot::channel();
        *self.ambush.lock().unwrap() = Some((Box::new(matches), sender));
        async { caught.await.expect("one ambush at a time") }
    }
}

/// Does what `epaxos-tui replica` does, without its output.
async fn replica(
    (host, id): (Host, ReplicaId),
    config: Vec<String>,
    options: ClusterOptions,
    terminate: CancellationToken,
    on_step: impl Fn(&Step),
) -> Result<(), String> {
    let endpoints =
        endpoints_in_place_of(&config, (Path::new("data"), id), None, false).unwrap_or(config);
    let options =
        ClusterOptions { replicas: endpoints.len(), endpoints: Some(endpoints), ..options };
    let (reports, mut inbox) = mpsc::unbounded_channel();
    let counting = Subscriber { reads_states: false, ..reports.into() };
    let runtime = tokio::runtime::Handle::current();
    let replica =
        Standalone::start(&options, id, Some(counting), &runtime).map_err(|it| it.to_string())?;
    replica.serve_http(&format!("h{host}:80").parse()?, &runtime).map_err(|it| it.to_string())?;
    let mut standing = replica.standing();
    let observing = async {
        while let Some(report) = inbox.recv().await {
            if let Report::Event(ClusterEvent::Step(step)) = report {
                on_step(&step);
            }
        }
    };
    let result = tokio::select! {
        biased;
        () = async { terminate.cancelled().await; replica.leave().await; } => Ok(()),
        excluded = standing.wait_for(|it| matches!(it, MembershipStatus::Excluded(_))) => {
            Err(format!("{:?}", excluded.as_deref()))
        }
        () = observing => Err(format!("{id} has failed")),
    };
    replica.shutdown().await;
    result
}

fn rank_executed(step: &Step, ranks: &mut BTreeMap<RequestId, usize>) {
    for event in step.effects.iter().filter_map(Effect::event) {
        if let Event::Executed { payload, .. } = event {
            for command in payload.commands() {
                let rank = ranks.len();
                ranks.entry(command.request.clone()).or_insert(rank);
            }
        }
    }
}

/// Writes a configuration as `h0 h1 h5`.
pub fn short(config: &[String]) -> String {
    config.join(" ").replace(":7000", "")
}

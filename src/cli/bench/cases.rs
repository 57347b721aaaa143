//! Turns the arguments into the measurements to take: one for each combination of the values in their lists.

use std::time::Duration;

use crate::bench::BenchmarkPlan;
use crate::bench::load::{CallMode, Limit, Load};
use crate::bench::pacing::Pace;
use crate::bench::report::BenchmarkReport;
use crate::bench::settings::{Conditions, Row, Setting};
use crate::bench::wide_area::WideAreaReport;
use crate::bench::workload::Workload;
use crate::cli::arguments::bench::{BenchArguments, CallKindArgument, Switch};
use crate::cli::cluster_options::{cluster_options, read_config};
use crate::cli::error::UsageError;
use epaxos_core::script::topology;
use epaxos_observe::network::links::Delay;
use epaxos_protocol::replica::HOLD_AFTER;
use epaxos_server::ClusterOptions;
use epaxos_server::net::formats::limits::VALUE_MAX;

/// One measurement.
pub(super) struct Case {
    pub options: ClusterOptions,
    pub plan: BenchmarkPlan,
    /// The addresses of the cluster of `--config`.
    pub running: Option<Vec<String>>,
    /// The value of `--replicas`.
    pub requested: Option<usize>,
    /// Whether several clients use the same keys, apart from the conflicts.
    pub shares_keys: bool,
}

/// One value of each list. `None` stands for the default.
#[derive(Clone, Copy, Default)]
struct Choice {
    replicas: Option<usize>,
    delay: Option<Delay>,
    loss: Option<u32>,
    thrifty: Option<Switch>,
    batching: Option<Switch>,
    in_flight: Option<usize>,
    rate: Option<f64>,
    conflict: f64,
}

impl Case {
    pub(super) fn setting(&self) -> Setting {
        let is_own = self.running.is_none();
        let (in_flight, rate) = match self.plan.load.pace {
            Pace::InFlight { max, .. } => (Some(max), None),
            Pace::Rate(rate) => (None, Some(rate)),
        };
        Setting {
            replicas: self.running.as_ref().map_or(self.options.replicas, Vec::len),
            delay_ms: self.options.delay.map(|delay| millis(delay.min)),
            delay_max_ms: self.options.delay.map(|delay| millis(delay.max)),
            loss_percent: self.options.loss,
            thrifty: is_own.then_some(self.options.thrifty),
            batching: is_own.then_some(self.options.batch),
            in_flight,
            rate,
            conflict_percent: self.plan.load.workload.conflict,
        }
    }

    /// Returns the figures of a measurement with all that has determined them.
    pub(super) fn row(&self, arguments: &BenchArguments, report: &BenchmarkReport) -> Row {
        let load = &self.plan.load;
        let own = self.running.is_none().then_some(&self.options);
        let (duration, count) = match load.limit {
            Limit::Time(time) => (Some(time), None),
            Limit::Count(count) => (None, Some(count)),
        };
        let conditions = Conditions {
            is_virtual: arguments.virtual_time,
            topology: self.options.topology.as_deref().map(topology::to_words),
            reply_on: own.map(|_| arguments.behaviour.reply_on.name().to_string()),
            quorum: own.map(|options| options.quorum_order.to_string()),
            single_acceptor: own.map(|options| options.single_acceptor),
            hold_after: own.and_then(|options| Some(options.hold_after?.get())),
            commit_delay_ms: self.options.commit_delay.map(millis),
            on_disk: own.map(|options| options.data.is_some()),
            clients: load.clients,
            call: if load.call == CallMode::Unary { "unary" } else { "stream" },
            think_ms: millis(arguments.think),
            reads_percent: load.workload.reads,
            zipf: load.workload.zipf,
            keys: load.workload.keys,
            value_bytes: load.workload.value_size,
            warm_up_ms: millis(load.warm_up),
            duration_ms: duration.map(millis),
            count,
            seed: load.workload.seed,
        };
        let sites = self.sites(report).map(|sites| sites.sites).unwrap_or_default();
        Row { setting: self.setting(), figures: report.figures(), conditions, sites }
    }

    /// Returns the results of each site, if the cluster has a topology.
    pub(super) fn sites(&self, report: &BenchmarkReport) -> Option<WideAreaReport> {
        let topology = self.options.topology.as_deref()?;
        let stats = &report.rounds.first()?.cluster.by_replica;
        let mut sites = WideAreaReport::new(topology, self.plan.load.workload.conflict, stats);
        // The published figures are for clients with their own keys, on a sound network.
        if self.shares_keys || self.options.loss > Some(0) {
            sites.sites.iter_mut().for_each(|site| site.published_p50_ms = None);
        }
        Some(sites)
    }
}

fn millis(time: Duration) -> f64 {
    time.as_secs_f64() * 1000.0
}

/// Returns all measurements. An impossible one is refused before the first has begun.
pub(super) fn all(arguments: &BenchArguments) -> anyhow::Result<Vec<Case>> {
    let mut choices = vec![Choice::default()];
    vary(&mut choices, &arguments.replicas, |choice, value| choice.replicas = Some(value))?;
    vary(&mut choices, &arguments.delay, |choice, value| choice.delay = Some(value))?;
    vary(&mut choices, &arguments.loss, |choice, value| choice.loss = Some(value))?;
    vary(&mut choices, &arguments.thrifty, |choice, value| choice.thrifty = Some(value))?;
    vary(&mut choices, &arguments.batching, |choice, value| choice.batching = Some(value))?;
    vary(&mut choices, &arguments.in_flight, |choice, value| choice.in_flight = Some(value))?;
    vary(&mut choices, &arguments.rate, |choice, value| choice.rate = Some(value))?;
    vary(&mut choices, &arguments.conflict, |choice, value| choice.conflict = value)?;
    check(arguments, choices.len())?;
    choices.into_iter().map(|choice| case(arguments, choice)).collect()
}

/// Replaces each choice by one for each value of a list.
fn vary<T: Copy>(
    choices: &mut Vec<Choice>,
    values: &[T],
    set: fn(&mut Choice, T),
) -> Result<(), UsageError> {
    if choices.len() * values.len() > SETTINGS_MAX {
        return Err(UsageError(format!("the lists have more than {SETTINGS_MAX} combinations")));
    }
    if values.is_empty() {
        return Ok(());
    }
    for choice in std::mem::take(choices) {
        for value in values {
            let mut choice = choice;
            set(&mut choice, *value);
            choices.push(choice);
        }
    }
    Ok(())
}

/// Refuses options that contradict each other, or that could not act.
fn check(arguments: &BenchArguments, settings: usize) -> Result<(), UsageError> {
    let is_virtual = arguments.virtual_time;
    let is_batched = arguments.behaviour.batch || arguments.batching.contains(&Switch::On);
    let message = match () {
        () if arguments.value_size > VALUE_MAX => &format!(
            "--value-size {} exceeds the maximum of {VALUE_MAX} bytes",
            arguments.value_size
        ),
        // The replicas in this process and the bare transport have no certificates.
        () if arguments.tls.ca.is_some()
            && (arguments.config.is_none() || arguments.compare_transport) =>
        {
            "--tls-ca needs --config, and does not work with --compare-transport"
        }
        () if is_virtual && is_batched => {
            "in virtual time steps take no time, so no batch forms; measure batching without --virtual"
        }
        () if is_virtual
            && arguments.delay.is_empty()
            && arguments.behaviour.topology.is_none() =>
        {
            "in virtual time only messages take time, so --virtual needs --delay or --topology"
        }
        () if is_virtual && arguments.delay.iter().any(|delay| delay.max < VIRTUAL_DELAY_MIN) => {
            "--virtual needs a --delay of at least 1ms"
        }
        () if arguments.behaviour.single_acceptor && arguments.thrifty.contains(&Switch::Off) => {
            "--single-acceptor needs --thrifty on"
        }
        () if arguments.data.is_some() && arguments.replicas.len() > 1 => {
            "the directory of --data stores the size of its cluster, so --replicas takes no list with it"
        }
        () if settings > 1 && (arguments.watch || arguments.compare_transport) => {
            "--watch and --compare-transport measure one setting, and take no lists"
        }
        () => return Ok(()),
    };
    Err(UsageError(message.to_owned()))
}

fn case(arguments: &BenchArguments, choice: Choice) -> anyhow::Result<Case> {
    let usual = cluster_options(choice.replicas, REPLICAS_DEFAULT, &arguments.behaviour)?;
    let options = ClusterOptions {
        hold_after: arguments.behaviour.hold_after(Some(HOLD_AFTER)),
        data: arguments.data.clone(),
        delay: choice.delay,
        loss: choice.loss,
        // A fixed timeout would fire before the reply to a slow message.
        adaptive_timeouts: usual.adaptive_timeouts || choice.delay.is_some(),
        thrifty: choice.thrifty.map_or(usual.thrifty, |switch| switch == Switch::On),
        batch: choice.batching.map_or(usual.batch, |switch| switch == Switch::On)
            && !arguments.virtual_time,
        ..usual
    };
    let mut plan = plan(arguments, choice, options.topology.as_ref().map(|_| options.replicas))?;
    plan.load.credentials = arguments.tls.credentials()?;
    if arguments.config.is_some() || arguments.data.is_some() {
        // This store may have keys of its own.
        plan.load.workload.prefix = format!("bench-{:08x}/", getrandom::u32()?);
    }
    let config = arguments.config.as_deref().map(|path| read_config(path, choice.replicas));
    let running = config.transpose()?.map(|config| config.addresses());
    // In virtual time, each command in flight has a client of its own.
    let clients =
        choice.in_flight.filter(|_count| arguments.virtual_time).unwrap_or(plan.load.clients);
    let shares_keys = plan.load.workload.shares_keys(clients);
    Ok(Case { options, plan, running, requested: choice.replicas, shares_keys })
}

/// Returns the number of clients and their pace. `sites` is the size of the topology, if any.
fn clients(
    arguments: &BenchArguments,
    choice: Choice,
    sites: Option<usize>,
) -> Result<(usize, Pace), UsageError> {
    // Where messages take time, each client waits for its own answer.
    let patient =
        sites.map(|sites| sites * CLIENTS_PER_SITE).or(choice.delay.map(|_| CLIENTS_WITH_DELAY));
    let usual_clients = patient.unwrap_or(CLIENTS_DEFAULT);
    if let Some(rate) = choice.rate {
        return Ok((arguments.clients.unwrap_or(usual_clients), Pace::Rate(rate)));
    }
    let usual = patient.map_or(IN_FLIGHT_DEFAULT, |clients| arguments.clients.unwrap_or(clients));
    let in_flight = choice.in_flight.unwrap_or(usual);
    let clients = arguments.clients.unwrap_or(in_flight.min(usual_clients));
    if in_flight < clients {
        return Err(UsageError(format!("{clients} clients need --in-flight {clients} or more")));
    }
    Ok((clients, Pace::InFlight { max: in_flight as u64, think: arguments.think }))
}

fn plan(
    arguments: &BenchArguments,
    choice: Choice,
    sites: Option<usize>,
) -> Result<BenchmarkPlan, UsageError> {
    let (clients, pace) = clients(arguments, choice, sites)?;
    let round_trips = |count: u32| choice.delay.unwrap_or_default().max.saturating_mul(2 * count);
    let duration = match (sites, arguments.virtual_time) {
        (Some(_), true) => Duration::from_mins(2),
        (Some(_), false) => Duration::from_secs(20),
        (None, true) => round_trips(200),
        (None, false) => Duration::from_secs(3).max(round_trips(30)),
    };
    let compared = arguments.compare_transport || arguments.watch;
    let rounds = if compared { ROUNDS_COMPARED } else { 1 };
    Ok(BenchmarkPlan {
        load: Load {
            clients,
            call: match arguments.call {
                CallKindArgument::Unary => CallMode::Unary,
                CallKindArgument::Stream => CallMode::Stream,
            },
            pace,
            bare: false,
            credentials: None,
            workload: Workload {
                prefix: String::new(),
                value_size: arguments.value_size,
                keys: arguments.keys,
                conflict: choice.conflict,
                zipf: arguments.zipf,
                reads: arguments.reads,
                seed: arguments.behaviour.seed,
            },
            warm_up: arguments.warm_up.unwrap_or(Duration::from_secs(1).max(round_trips(10))),
            limit: match arguments.count {
                Some(count) => Limit::Count(count),
                None => Limit::Time(arguments.duration.unwrap_or(duration)),
            },
        },
        compare: arguments.compare_transport,
        rounds: arguments.rounds.unwrap_or(rounds),
    })
}

const SETTINGS_MAX: usize = 1_000;

/// With less, the warm-up alone would simulate millions of commands.
const VIRTUAL_DELAY_MIN: Duration = Duration::from_millis(1);

/// The number of replicas without `--replicas`.
const REPLICAS_DEFAULT: usize = 3;

const IN_FLIGHT_DEFAULT: usize = 100;

/// The number of clients without `--clients`.
const CLIENTS_DEFAULT: usize = 6;

/// The same for each site of a topology, as in the published measurements.
const CLIENTS_PER_SITE: usize = 10;

/// The same with `--delay`. It is one number for all sizes, so that their throughputs can be compared.
const CLIENTS_WITH_DELAY: usize = 30;

/// The number of rounds with `--compare-transport` or `--watch`.
const ROUNDS_COMPARED: usize = 5;

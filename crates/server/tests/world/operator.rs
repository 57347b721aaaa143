//! The commands `members replace`, `members apply` and `status`.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use epaxos_protocol::terms::epoch::{Incarnation, Member};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::client::members::{Change, Goal};
use epaxos_server::client::status::ask_members;
use epaxos_server::net::service::health::Health;
use futures::FutureExt;
use tokio::sync::oneshot;

use crate::cluster::{Cluster, Machine, Origin, short};
use crate::log::{self, tell};
use crate::must_serve::Truth;
use crate::network::{Host, address};
use crate::process::Process;

/// The epoch and the members that a command prints before it exits with status 0.
pub type Listing = (u64, Vec<Member>);

/// A command that changes the members.
pub struct Order {
    pub goal: Goal,
    pub config: Vec<String>,
    /// The members when it began.
    before: Listing,
    /// The hosts that had a copy of a folder then.
    copies: Vec<Host>,
    pub process: Process,
    /// What it has printed.
    lines: Arc<Mutex<Vec<String>>>,
    exit: oneshot::Receiver<Result<Listing, String>>,
}

impl Order {
    pub fn replace(cluster: &mut Cluster, id: ReplicaId, config: &[String]) -> Self {
        Self::start(cluster, Goal::Replace(id), config)
    }

    pub fn apply(cluster: &mut Cluster, config: &[String]) -> Self {
        Self::start(cluster, Goal::Apply(config.to_vec()), config)
    }

    pub fn start(cluster: &mut Cluster, goal: Goal, config: &[String]) -> Self {
        let (name, known) = match goal {
            Goal::Replace(id) => {
                (format!("members replace {id} ({})", short(config)), config.to_vec())
            }
            _ => (format!("members apply ({})", short(config)), Vec::new()),
        };
        tell(&name);
        let (process, (exited, exit)) = (cluster.outsider(), oneshot::channel());
        let lines = Arc::<Mutex<Vec<String>>>::default();
        let (wanted, output) = (goal.clone(), lines.clone());
        process.start(async move {
            let say = |line: &str| {
                log::note(&format!("{name}: {line}"));
                output.lock().unwrap().push(line.to_owned());
            };
            let survey = Change::new(wanted, None, &say).run(&known, Duration::from_mins(2)).await;
            let listing =
                survey.map(|it| it.latest().map(|it| (it.epoch(), it.members())).unwrap());
            tell(&match &listing {
                Ok((epoch, _)) => format!("{name} succeeds in epoch {epoch}"),
                Err(why) => format!("{name} fails: {why}"),
            });
            exited.send(listing).ok();
        });
        let truth = Truth::of(cluster);
        let mut before = (truth.epoch, truth.members().to_vec());
        // The founders may have moved together, without a change.
        let founders = || cluster.machines.values().filter(|it| it.origin == Origin::Founder);
        for (index, (member, at)) in before.1.iter_mut().zip(config).enumerate() {
            let lists = |it: &&Machine| it.config.get(index) == Some(at);
            if truth.epoch == 0 && founders().filter(lists).count() > 1 {
                member.endpoint.clone_from(at);
            }
        }
        let copies = cluster.machines.iter().filter(|(_, it)| it.origin == Origin::Copy);
        let copies = copies.map(|(host, _)| *host).collect();
        Self { goal, config: config.to_vec(), before, copies, process, lines, exit }
    }

    /// Waits for the end of the command.
    pub async fn exit(&mut self) -> Result<Listing, String> {
        (&mut self.exit).map(|exit| exit.unwrap_or(Err("it was interrupted".to_owned()))).await
    }

    /// Returns the epoch that the first line of the command names, or 0.
    fn first_epoch(&self) -> u64 {
        let named = |line: &String| line.strip_prefix("epoch ")?.split_once(':')?.0.parse().ok();
        self.lines.lock().unwrap().first().and_then(named).unwrap_or(0)
    }

    /// Checks that the command has made each step once.
    pub fn check_steps(&self) -> Result<(), String> {
        let lines = self.lines.lock().unwrap();
        let mut begun: Vec<_> =
            lines.iter().filter_map(|it| Some(it.split_once("begins the change to ")?.1)).collect();
        begun.dedup();
        let grows =
            begun.is_sorted_by(|one, next| one.split(' ').count() < next.split(' ').count());
        if grows {
            Ok(())
        } else {
            Err(format!("one command has begun the changes {}", begun.join(", ")))
        }
    }

    /// Checks that the cluster is as the command has said, unless a later change has followed.
    pub fn check_success(
        &self,
        (epoch, members): &Listing,
        cluster: &Cluster,
    ) -> Result<(), String> {
        let endpoints: Vec<_> = members.iter().map(|it| it.endpoint.clone()).collect();
        let truth = Truth::of(cluster);
        let is_met = match self.goal {
            // Without a working replica at the configured address, the configuration may be outdated.
            Goal::Replace(id) => {
                let meant = &self.config[id.index()];
                let is_there = cluster.machines.iter().any(|(host, it)| {
                    address(*host) == *meant && it.works() && it.joins && it.id == id
                });
                members[id.index()].incarnation != Incarnation::FOUNDER
                    && (endpoints[id.index()] == *meant || !is_there)
            }
            _ => endpoints == self.config,
        };
        if !is_met {
            return Err(format!("it has succeeded with the members {}", short(&endpoints)));
        }
        let is_idle = self.lines.lock().unwrap().last().is_some_and(|it| it == "nothing to change");
        if is_idle || *epoch == self.before.0 || truth.epoch > *epoch {
            return Ok(());
        }
        // It may have found the change of another command, which no disk had stored yet.
        if self.first_epoch() > self.before.0 {
            return Ok(());
        }
        let is_new = |id: ReplicaId| self.before.1.get(id.index()) != members.get(id.index());
        let is_own = |id: ReplicaId| !matches!(self.goal, Goal::Replace(own) if own != id);
        for (host, machine) in
            cluster.machines.iter().filter(|(host, _)| truth.claims(**host, members))
        {
            let is_listed = members[machine.id.index()].endpoint == address(*host);
            if is_listed
                && (machine.origin != Origin::Copy || self.copies.contains(host))
                && is_new(machine.id)
                && is_own(machine.id)
                && truth.stored(*host).number() < *epoch
            {
                return Err(format!("it has succeeded, but h{host} has not started epoch {epoch}"));
            }
        }
        Ok(())
    }
}

/// Runs `status`. Returns the address of each member, and why it is not ready.
pub async fn status(config: Vec<String>) -> Vec<(String, Option<String>)> {
    let members = ask_members(&config, None, Duration::from_secs(3)).await.into_iter();
    let trouble = |health| match health {
        Health::Ready => None,
        Health::Unready(why) | Health::Failed(why) => Some(why.to_string()),
    };
    members
        .map(|(at, answer)| {
            (
                at,
                answer
                    .map_or_else(|error| Some(error.to_string()), |status| trouble(status.health)),
            )
        })
        .collect()
}

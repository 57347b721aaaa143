//! One test on one cluster: its clients, and its control of the network.
//!
//! Only [`Trial::finish`] fails because time has passed. Every other wait merely helps to reach a
//! situation, and the test continues without it.
//!
//! The same replicas should get the same verdict. So a test makes its random choices only while they are at
//! rest, and a *wave* delivers at most one message to each, which leaves no order to a race.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::external_cluster::{Dialling, ExternalCluster, News};
use crate::finding::Finding;
use crate::processes::Notify;
use crate::rules::{Ledger, Scope};
use crate::setup::Setup;
use crate::suites::network::Network;
use epaxos_analysis::check::Property;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::error::ControlError;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_protocol::terms::command::{Command, Operation, Outcome, RequestId};
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, MessageKind};
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_server::net::reserved_port::ReservedPort;

/// A test of a suite.
#[derive(Debug)]
pub(crate) struct Test {
    /// What a correct replica does.
    pub claim: &'static str,
    /// The size of the cluster.
    pub replicas: usize,
    /// The steps.
    pub run: fn(&mut Trial) -> Checked,
}

/// Why a test has not passed.
#[derive(Debug)]
pub(crate) enum Stop {
    /// The replicas have made a mistake.
    Failed(Box<Finding>),
    /// The situation of the test did not come about, for this reason.
    NotReached(String),
}

/// The result of a step of a test.
pub(crate) type Checked<T = ()> = Result<T, Stop>;

/// The outcomes of requests.
pub(crate) type Answers = BTreeMap<RequestId, Outcome>;

impl From<Finding> for Stop {
    fn from(finding: Finding) -> Self {
        Self::Failed(Box::new(finding))
    }
}

impl From<ControlError> for Stop {
    fn from(error: ControlError) -> Self {
        Finding::from(error.to_string()).into()
    }
}

/// A test while it runs.
#[derive(Debug)]
pub(crate) struct Trial {
    /// The replicas.
    pub cluster: ExternalCluster,
    _ports: Vec<ReservedPort>,
    /// How they are started.
    pub setup: Setup,
    /// When they dial.
    pub dialling: Dialling,
    /// What the test is arranging, for the report of a failure.
    pub situation: Option<String>,
    /// The messages in flight.
    pub network: Network,
    /// The source of all choices of the test.
    pub random: fastrand::Rng,
    /// Renews that source after each finish, so that one late message does not change all later choices.
    seeds: fastrand::Rng,
    /// How long [`Trial::finish`] waits for the next answer.
    pub patience: Duration,
    /// How long a test waits for something that a correct replica need not do.
    soft_limit: Duration,
    /// The number of requests so far.
    requests: u64,
    /// The number of keys and values so far.
    names: u64,
    /// The number of messages so far.
    messages: usize,
    /// The time that the test has spent waiting for the replicas, without its own work.
    waited: Duration,
}

impl Trial {
    /// Returns a test whose replicas have yet to start.
    pub(crate) fn prepare(
        setup: &Setup,
        replicas: usize,
        scope: Scope,
        dialling: Dialling,
    ) -> Result<Self, String> {
        let (options, ports) = setup.cluster(replicas)?;
        let endpoints = options.endpoints.iter().map(ToString::to_string).collect();
        let config = ClusterConfig { endpoints, ..ClusterConfig::new(replicas) };
        let mut cluster = ExternalCluster::prepare(&options, config, scope)?;
        cluster.hold_all();
        let mut seeds = fastrand::Rng::with_seed(setup.seed);
        Ok(Self {
            cluster,
            _ports: ports,
            setup: setup.clone(),
            dialling,
            situation: None,
            network: Network::default(),
            random: seeds.fork(),
            seeds,
            patience: PATIENCE.max(PATIENCE_IN_QUIETS * setup.quiet),
            soft_limit: SOFT_LIMIT_IN_QUIETS * setup.quiet,
            requests: 0,
            names: 0,
            messages: 0,
            waited: Duration::ZERO,
        })
    }

    /// Starts the replicas. Returns when they dial.
    pub(crate) fn start(&mut self, notify: Notify) -> Result<Dialling, String> {
        self.dialling = self.cluster.start_replicas(self.dialling, notify)?;
        Ok(self.dialling)
    }

    /// Begins again with new replicas, of which one starts late. Runs `meanwhile` before that, if the others
    /// are ready without it.
    pub(crate) fn start_late(
        &mut self,
        late: ReplicaId,
        meanwhile: impl FnOnce(&mut Self) -> Checked,
    ) -> Checked {
        let replicas = self.cluster.view().config.replicas();
        let scope = self.cluster.rules().scope();
        *self =
            Self::prepare(&self.setup, replicas, scope, self.dialling).map_err(Finding::from)?;
        self.situation = Some(format!(
            "{late} starts later than the others, and refuses their first connections."
        ));
        let early = ReplicaSet::all(replicas).without(late.into());
        if self.cluster.start_some(early, self.dialling).map_err(Finding::from)? {
            meanwhile(self)?;
        }
        self.cluster.start_replicas(self.dialling, &|_| ()).map_err(Finding::from)?;
        Ok(())
    }

    /// Runs a test. If a replica has ended, that is the failure, whatever followed from it.
    pub(crate) fn run(&mut self, test: &Test) -> Checked {
        let result = (test.run)(self);
        if matches!(result, Err(Stop::Failed(_))) {
            std::thread::sleep(EXIT_TIME);
        }
        self.cluster.unexpected_exit().map_or(result, |exit| Err(exit.into()))
    }

    /// Returns a time limit, which grows with the idle timeout.
    pub(crate) fn stretched(&self, limit: Duration) -> Duration {
        let usual = PATIENCE / PATIENCE_IN_QUIETS;
        limit.mul_f64(self.setup.quiet.div_duration_f64(usual).max(1.0))
    }

    /// Returns the running replicas, in random order.
    pub(crate) fn replicas(&mut self) -> Vec<ReplicaId> {
        let running = self.cluster.view().ids().filter(|id| self.cluster.is_up(*id));
        let mut replicas: Vec<_> = running.collect();
        self.random.shuffle(&mut replicas);
        replicas
    }

    /// Returns what the messages have shown of the instances.
    pub(crate) fn ledger(&self) -> &Ledger {
        self.cluster.rules().ledger()
    }

    /// Returns a key that no request has used.
    pub(crate) fn new_key(&mut self) -> String {
        self.names += 1;
        format!("k{}", self.names)
    }

    /// Returns a put of a value that no request has used.
    pub(crate) fn put(&mut self, key: &str) -> Operation {
        self.names += 1;
        Operation::put(key, &self.names.to_string())
    }

    /// Returns a put that interferes with nothing so far.
    pub(crate) fn unrelated_put(&mut self) -> Operation {
        let key = self.new_key();
        self.put(&key)
    }

    /// Sends operations to a replica as one call, each from a new client.
    pub(crate) fn request(&mut self, at: ReplicaId, operations: Vec<Operation>) -> Vec<Command> {
        let command = |operation| {
            self.requests += 1;
            // Only the identity and the number together tell requests apart.
            let request =
                RequestId::named(&format!("c{}", self.requests), self.requests.div_ceil(2));
            Command { request, operation }
        };
        let commands: Vec<_> = operations.into_iter().map(command).collect();
        self.cluster.request(at, commands.clone());
        commands
    }

    /// Like [`Trial::request`], and gives the replica time to send its PreAccept.
    pub(crate) fn propose(&mut self, at: ReplicaId, operations: Vec<Operation>) -> Checked {
        let before = self.network.held().len();
        self.request(at, operations);
        let has_proposed = |trial: &Self| {
            let mut new = trial.network.held()[before..].iter();
            new.any(|own| own.id.sender == at && own.message.kind() == MessageKind::PreAccept)
        };
        // A replica may wait with a batch until its previous one is committed.
        self.deliver_until(|_| false, has_proposed, self.soft_limit / 8)?;
        self.rest(1)
    }

    /// Like [`Trial::request`], and delivers the messages that may pass. Returns whether it is answered.
    pub(crate) fn perform(
        &mut self,
        at: ReplicaId,
        operations: Vec<Operation>,
        passes: impl Fn(&Envelope) -> bool,
    ) -> Checked<bool> {
        self.request(at, operations);
        let is_answered = self.await_answers(&passes)?;
        self.rest(1)?;
        self.flush(passes)?;
        Ok(is_answered)
    }

    /// Returns the number of requests that running replicas have not answered.
    pub(crate) fn open_requests(&self) -> usize {
        self.cluster.open_requests().count()
    }

    /// Waits up to `wait` for news, and checks those that have arrived. Returns whether there were any.
    fn listen(&mut self, wait: Duration) -> Checked<bool> {
        let mut first = self.cluster.next_news(Duration::ZERO);
        if first.is_none() && !wait.is_zero() {
            let began = Instant::now();
            first = self.cluster.next_news(wait);
            self.waited += began.elapsed().min(wait);
        }
        let Some(first) = first else { return Ok(false) };
        self.take(first)?;
        // A flood of messages must not stop their delivery.
        for _ in 1..NEWS_AT_ONCE {
            let Some(news) = self.cluster.next_news(Duration::ZERO) else { break };
            self.take(news)?;
        }
        Ok(true)
    }

    fn take(&mut self, news: News) -> Checked {
        self.messages += 1;
        if let News::Sent(envelope) = news {
            self.network.hold(*envelope);
        }
        if self.messages > MESSAGES_MAX {
            let sentence = format!("the replicas have sent more than {MESSAGES_MAX} messages");
            return Err(Finding::from(sentence).into());
        }
        Ok(self.cluster.first_finding().map_or(Ok(()), Err)?)
    }

    /// Delivers a message.
    pub(crate) fn deliver(&mut self, envelope: &Envelope) -> Checked {
        self.network.deliver(envelope);
        Ok(self.cluster.pass(envelope.id)?)
    }

    /// Loses the messages in flight that meet a condition.
    pub(crate) fn lose(&mut self, mut is_lost: impl FnMut(&Envelope) -> bool) -> Checked {
        let lost = self.network.held().iter().filter(|envelope| is_lost(envelope));
        for id in lost.map(|envelope| envelope.id).collect::<Vec<_>>() {
            self.network.remove(id);
            Cluster::drop(&mut self.cluster, id)?;
        }
        Ok(())
    }

    /// Duplicates a message in flight. Returns the id of the copy.
    pub(crate) fn duplicate(&mut self, envelope: &Envelope) -> Checked<MessageId> {
        let id = self.cluster.view().in_flight.next_copy_id(envelope.id);
        self.cluster.duplicate(envelope.id)?;
        self.network.hold(Envelope { id, ..envelope.clone() });
        Ok(id)
    }

    /// Kills a replica, and loses the messages that it has sent.
    pub(crate) fn crash(&mut self, replica: ReplicaId) -> Checked {
        self.cluster.kill(replica)?;
        self.listen(self.network.pause())?;
        self.lose(|envelope| envelope.id.sender == replica)
    }

    /// Returns one of the messages that may be delivered next and meet a condition.
    pub(crate) fn choose(&mut self, passes: impl Fn(&Envelope) -> bool) -> Option<Envelope> {
        let mut heads: Vec<_> = self.network.heads().filter(|envelope| passes(envelope)).collect();
        heads.sort_by_key(|envelope| (envelope.id.sender, envelope.to));
        self.random.choice(heads).cloned()
    }

    fn oldest(&self, passes: impl Fn(&Envelope) -> bool) -> Option<Envelope> {
        self.network.heads().find(|envelope| passes(envelope)).cloned()
    }

    /// Waits for the replies that are due, and then until the replicas have been quiet for a number of pauses.
    pub(crate) fn rest(&mut self, pauses: u32) -> Checked {
        // A replica that repeats its messages is never quiet.
        let deadline = Instant::now() + self.setup.quiet;
        while Instant::now() < deadline {
            if self.network.awaits_reply() {
                self.listen(self.network.pause())?;
            } else if !self.listen(pauses * self.network.pause())? {
                break;
            }
        }
        Ok(())
    }

    /// Delivers to each replica one of the messages that may pass, and waits for the reactions. A reply may have
    /// none, so the wait lasts a number of pauses then. Returns whether there was a message.
    pub(crate) fn wave(
        &mut self,
        passes: impl Fn(&Envelope) -> bool,
        reply_pauses: u32,
    ) -> Checked<bool> {
        let mut longest = None;
        for to in self.cluster.view().ids() {
            while let Some(envelope) = self.choose(|own| own.to == to && passes(own)) {
                self.deliver(&envelope)?;
                longest = longest.max(Some(match envelope.message.kind() {
                    MessageKind::PreAccept | MessageKind::Accept => 0,
                    MessageKind::PreAcceptReply | MessageKind::AcceptReply => reply_pauses,
                    // A report of progress changes no instance.
                    MessageKind::Executed => continue,
                    _ => 1,
                }));
                break;
            }
        }
        longest.map_or(Ok(false), |count| self.rest(count).map(|()| true))
    }

    /// Delivers the held messages that may pass, all at once.
    fn flush(&mut self, passes: impl Fn(&Envelope) -> bool) -> Checked {
        while let Some(envelope) = self.oldest(&passes) {
            self.deliver(&envelope)?;
        }
        self.rest(1)
    }

    /// Delivers the messages that may pass until a condition holds, and waits at most `limit` for it.
    /// Returns whether it holds.
    pub(crate) fn deliver_until(
        &mut self,
        passes: impl Fn(&Envelope) -> bool,
        is_reached: impl Fn(&Self) -> bool,
        limit: Duration,
    ) -> Checked<bool> {
        let deadline = self.waited + limit;
        while !is_reached(self) {
            let left = deadline.saturating_sub(self.waited);
            if left.is_zero() {
                return Ok(false);
            }
            match self.oldest(&passes) {
                Some(envelope) => self.deliver(&envelope)?,
                None => _ = self.listen(left)?,
            }
        }
        Ok(true)
    }

    /// Delivers the messages that may pass until every request has its answer. Returns whether that came
    /// about.
    pub(crate) fn await_answers(&mut self, passes: impl Fn(&Envelope) -> bool) -> Checked<bool> {
        self.deliver_until(passes, |trial| trial.open_requests() == 0, self.soft_limit)
    }

    /// Delivers the messages that may pass in waves, until none is left. A replica has time to act on each alone.
    pub(crate) fn settle(&mut self, passes: impl Fn(&Envelope) -> bool) -> Checked {
        let deadline = Instant::now() + self.soft_limit;
        while Instant::now() < deadline {
            if !self.wave(&passes, PAUSES_FOR_CERTAINTY)? && !self.listen(self.network.pause())? {
                break;
            }
        }
        Ok(())
    }

    /// Delivers everything, and checks the answers. Returns them.
    pub(crate) fn finish(&mut self) -> Checked<Answers> {
        let answers = self.complete()?;
        self.check_answers()?;
        Ok(answers)
    }

    /// Delivers everything. Every request must get its answer, and without a crash every replica its
    /// Commits.
    fn complete(&mut self) -> Checked<Answers> {
        while let open @ 1.. = self.open_requests() {
            if !self.deliver_until(|_| true, |trial| trial.open_requests() < open, self.patience)? {
                return Err(self.cluster.unanswered().expect("a request is open").into());
            }
        }
        if self.cluster.view().ids().all(|id| self.cluster.is_up(id)) {
            let is_complete = |trial: &Self| trial.cluster.rules().missing_commit().is_none();
            self.deliver_until(|_| true, is_complete, self.patience)?;
            self.cluster.rules().missing_commit().map_or(Ok(()), Err)?;
        }
        self.flush(|_| true)?;
        self.random = self.seeds.fork();
        let answers = self.cluster.take_answers().into_iter();
        Ok(answers.filter_map(|answer| Some((answer.request, answer.result.ok()?))).collect())
    }

    /// Checks that the answers so far are linearizable.
    pub(crate) fn check_answers(&self) -> Checked {
        Ok(self.cluster.unexplained_answers().into_iter().next().map_or(Ok(()), Err)?)
    }

    /// Finishes, and reads keys at every replica. Returns the outcome for each key.
    pub(crate) fn read_everywhere(&mut self, keys: &[String]) -> Checked<Vec<Outcome>> {
        self.finish()?;
        let replicas = self.replicas();
        let mut reads = Vec::new();
        for key in keys {
            let own = replicas.iter().flat_map(|at| self.request(*at, vec![Operation::get(key)]));
            reads.push(own.collect::<Vec<_>>());
        }
        let answers = self.complete()?;
        let mut outcomes = Vec::new();
        for own in &reads {
            let outcome = |read: &Command| &answers[&read.request];
            let votes = |read: &&Command| {
                own.iter().filter(|other| outcome(other) == outcome(read)).count()
            };
            let rarest = own.iter().min_by_key(votes).expect("a replica runs");
            // After a crash, a write without an answer may take effect between two reads.
            if let Some(other) = own.iter().find(|read| outcome(read) != outcome(rarest))
                && self.check_answers().is_err()
            {
                return Err(self.disagreement([rarest, other], &answers).into());
            }
            outcomes.push(outcome(rarest).clone());
        }
        self.check_answers()?;
        Ok(outcomes)
    }

    /// Describes two reads that have seen different last writes.
    fn disagreement(&self, reads: [&Command; 2], answers: &Answers) -> Finding {
        let key = reads[0].operation.key();
        let outcomes = reads.map(|read| &answers[&read.request]);
        let origins = reads.map(|read| self.cluster.origin(&read.request).expect("it is answered"));
        let sentence = format!(
            "after all writes, {} reads {key} = {}, but {} reads {key} = {}",
            origins[0].replica, outcomes[0], origins[1].replica, outcomes[1]
        );
        Finding::breaking(Property::Linearizability.name(), &sentence)
            .by(origins.map(|origin| origin.replica))
            .involving(outcomes.iter().filter_map(|outcome| self.ledger().writer(key, outcome)))
            .on(key)
            .after(origins.iter().map(|origin| origin.step).max())
    }
}

/// How long a test waits for the next answer: this time, or this many quiet periods if that is longer.
const PATIENCE: Duration = Duration::from_secs(10);
const PATIENCE_IN_QUIETS: u32 = 40;

const SOFT_LIMIT_IN_QUIETS: u32 = 4;

/// A directed test has few situations, so it waits longer in each than a random one.
const PAUSES_FOR_CERTAINTY: u32 = 2;

/// The time that a failing replica gets to end, and to write why.
const EXIT_TIME: Duration = Duration::from_millis(200);

const NEWS_AT_ONCE: usize = 64;

/// Far more than the largest test needs.
const MESSAGES_MAX: usize = 200_000;

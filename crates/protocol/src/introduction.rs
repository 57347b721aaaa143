//! An introduction to Egalitarian Paxos.
//!
//! `docs/protocol.md` states the rules, and `docs/safety.md` explains why they are safe.
//!
//! # The problem
//!
//! Several replicas hold copies of a key-value store. Clients send commands to any of them.
//! Replicas may stop, and the network may lose, duplicate, delay and reorder messages. The copies
//! must still agree.
//!
//! With Multi-Paxos or Raft, the replicas elect a leader, which puts all commands into one
//! sequence. Every client depends on this leader: on its load, its distance, and its health.
//! Egalitarian Paxos (Moraru, Andersen, Kaminsky, SOSP 2013) has no such leader. Each replica leads
//! the commands that its own clients send.
//!
//! This is efficient because most commands do not *interfere*. Two commands interfere if they
//! access the same key and at least one of them writes it. A *scan*, such as a list of keys,
//! interferes with every write and every scan. Only the order of interfering commands affects
//! results. So the replicas do not agree on one sequence. For each command, they agree on the
//! interfering commands that it depends on. Each replica derives the order of execution from these
//! dependencies.
//!
//! The benefit: a command usually commits after one round trip between replicas, all replicas share
//! the load, and no crash requires an election. The cost: replicas execute a graph instead of a
//! list.
//!
//! # The log
//!
//! The log has one row for each replica, and each replica assigns the slots of its own row. `R0.1`
//! is slot 1 in the row of replica R0. The entry in a slot is an [`instance`]. For each instance,
//! the replicas agree on three things:
//!
//! * the payload: a batch of [`command`]s, or a no-op;
//! * `deps`, the dependencies: the interfering instances that are executed first, unless they
//!   depend on this one in turn;
//! * `seq`, a number above the `seq` of every interfering instance known when it was computed.
//!   A scan and a write do not raise each other's `seq`.
//!
//! `deps` and `seq` are the [`attributes`] of the instance, written `seq=2 deps={R4.1}`.
//! Dependencies name at most one slot per row, which stands for a prefix: `{R4.1}` means every
//! interfering instance in R4's row up to and including R4.1.
//!
//! # The life of an instance
//!
//! ```text
//!            PreAccept to             a fast quorum             its dependencies
//!            a fast quorum            holds the proposal        are committed
//!  propose ────────────────► pre-accepted ───────────► committed ────────────────► executed
//!                                 │                        ▲
//!                       otherwise │                        │ a majority votes for it
//!                                 └───────► accepted ──────┘
//!                              Accept to a majority
//! ```
//!
//! 1. **Propose.** The replica that receives a command is its *command leader*. It takes the next
//!    slot of its row, and looks up all instances that it knows to interfere ([`index`]). From
//!    these it computes the attributes: its *proposal*. It sends the proposal to other replicas in
//!    a PreAccept.
//! 2. **PreAccept.** Each acceptor adds the interfering instances that it knows itself. It records
//!    the result, and replies with it. From then on it reports this instance to every other leader
//!    that proposes an interfering command. Any two quorums share a replica. So of two interfering
//!    commands that commit, at least one depends on the other.
//! 3. **Fast path.** If a fast quorum, which includes the leader, holds exactly the proposal, the
//!    leader commits it after one round trip. It sends a Commit to all replicas.
//! 4. **Slow path.** Otherwise the leader takes the union of the replies, and a majority votes on
//!    it, as in ordinary Paxos: Accept, AcceptReply, then Commit. This takes two round trips.
//! 5. **Execution.** A replica executes a committed instance after everything that it depends on.
//!    Instances that depend on each other in a cycle are executed together, ordered by `seq`, then
//!    by replica and slot. So all replicas execute interfering commands in the same order
//!    ([`execution`]). The command leader answers the client after the execution, unless
//!    [`replica::ReplyOn`] selects an earlier answer.
//!
//! # Example
//!
//! In a cluster of five, R0 and R4 write the same key at the same time, each with the proposal
//! `seq=1 deps={}`. R0 asks R1 and R2, and R4 asks R0 and R1. R1 receives the PreAccept of R4
//! first.
//!
//! | acceptor | reply to R0 about R0.0 | reply to R4 about R4.0 |
//! |---|---|---|
//! | R0 | | `seq=2 deps={R0.0}` |
//! | R1 | `seq=2 deps={R4.0}` | `seq=1 deps={}` |
//! | R2 | `seq=1 deps={}` | |
//!
//! Each leader receives one reply that differs from its proposal, and takes the slow path. R0.0
//! commits with `seq=2 deps={R4.0}`, and R4.0 with `seq=2 deps={R0.0}`. This is a cycle with equal
//! `seq`, so every replica executes R0.0 before R4.0. The scenario
//! `tests/scenarios/execution/mutual_dependency` runs this example.
//!
//! # Quorums
//!
//! A cluster of N = 2f+1 replicas tolerates f crashes. A *slow quorum* is a majority: N−f replicas.
//! A *fast quorum* has N−e replicas with e = ⌈(f+1)/2⌉. Both include the leader ([`quorum`]).
//!
//! | N | slow quorum | fast quorum |
//! |---|---|---|
//! | 3 | 2 | 2 |
//! | 5 | 3 | 3 |
//! | 7 | 4 | 5 |
//! | 9 | 5 | 6 |
//!
//! By default, a leader is *thrifty*: it asks only as many replicas as it needs. If too few reply
//! in time, it asks all others. It remembers which replicas did not reply, and asks others first
//! until they reply again. Safety does not depend on which replicas a leader asks.
//!
//! # Ballots
//!
//! If a leader crashes, another replica can finish its instances. So each attempt to decide an
//! instance has a *ballot*: a round, and the replica that owns the ballot. Round 0 belongs to the
//! command leader. Later attempts use higher rounds. A replica that joins a ballot promises to act
//! on no lower one. For each instance, it records two ballots: the highest one that it joined, and
//! the one in which it last voted.
//!
//! # Recovery
//!
//! If an instance stays undecided for some seconds, a replica that knows of it recovers it. It asks
//! all replicas to join a higher ballot and to report what they have recorded. It uses the first
//! N−f reports, its own included:
//!
//! 1. If a replica replies with the decision, the recovery is complete (rule Q1). If replicas have
//!    voted, the recovery again proposes the value of the vote in the highest ballot (Q2).
//! 2. Otherwise, only the command leader can have committed, on the fast path. That leaves no
//!    votes, only replicas that hold the leader's proposal unchanged. If the leader itself reports
//!    that it has not committed (Q3), or if too few replicas hold the proposal (Q5), the recovery
//!    proposes a no-op.
//! 3. If enough replicas hold the proposal (Q4), a fast commit is possible. The replica then asks
//!    its quorum for *conflicts*: interfering instances that the proposal does not depend on, and
//!    that do not depend on it. Without conflicts, it proposes the leader's proposal (V1). A
//!    committed conflict proves that no fast commit happened, so it proposes a no-op (V2). If all
//!    conflicts are undecided, it usually waits for their decisions (V4).
//!
//! A majority votes on the new proposal, as on the slow path. If the instance becomes a no-op while
//! clients wait for its commands, the leader proposes them again in a new instance. [`event::Rule`]
//! lists all rules, and `tests/scenarios/recovery` has examples.
//!
//! # Truncation
//!
//! Replicas report to each other what they have executed. Each one truncates the instances that all
//! have executed, except the last ones of each row. A replica that forgets instances no longer knows
//! which commands interfere with them, so it adds all of them to every command: its *fence*. The
//! conflict index and the record of client requests ([`stored_writes`]) are limited,
//! too. If a replica lags too far, the others truncate without it, as long as they are a majority.
//! It then fetches a [`snapshot`] of the state of another replica. [`retention::Retention`] sets the
//! limits.
//!
//! # Changes of the members
//!
//! A cluster can replace, move, add and remove replicas. An *epoch* is one run of the protocol with
//! fixed members. To end it, a majority stops voting in new slots, and agrees on the next members.
//! The replicas decide and execute the remaining instances. The next epoch begins with the resulting
//! store and an empty log. `docs/membership.md` has the rules.
//!
//! # The state machine
//!
//! [`replica::Replica::step`] takes one input: commands of clients, a message, the passage of time,
//! or news of links that fail or return. It appends the outputs that the host must carry out:
//! messages, answers to clients, and events for observers. The host provides the clock, the network
//! and the clients. With the same options, the same inputs at the same times produce the same
//! outputs. So the live cluster, the simulator and the replay of recorded runs use the same code.
//!
//! ```
//! use epaxos_protocol::terms::command::{Command, Operation, RequestId};
//! use epaxos_protocol::terms::id::ReplicaId;
//! use epaxos_protocol::replica::{Input, Options, Output, Replica};
//! use epaxos_protocol::terms::time::Time;
//! use epaxos_protocol::store::kv::Store;
//!
//! let mut replica = Replica::new(Options::textbook(ReplicaId(0), 5), Store::default());
//! let request = RequestId::named("alice", 1);
//! let command = Command { request, operation: Operation::put("x", "1") };
//! let mut out = Vec::new();
//! replica.step(Time(0), Input::Propose(vec![command]), &mut out);
//!
//! // A thrifty leader of five asks two others.
//! let sent: Vec<_> = out
//!     .iter()
//!     .filter_map(|output| match output {
//!         Output::Send { to, message, .. } => Some(format!("{to} {message}")),
//!         _ => None,
//!     })
//!     .collect();
//! assert_eq!(sent, ["R1 PreAccept R0.0 seq=1 deps={}", "R2 PreAccept R0.0 seq=1 deps={}"]);
//! ```
//!
//! # Differences from the 2013 paper
//!
//! The protocol is EPaxos* (Ryabinin, Gotsman, Sutra, OPODIS 2025), whose recovery has a proof. It
//! keeps `seq` from the 2013 paper; EPaxos* itself orders cycles by the names of their instances.
//! `docs/protocol.md` lists the other differences from EPaxos*.
//!
//! * **Fast commits require replies equal to the proposal**, in dependencies *and* `seq`. The paper
//!   requires this only of a leader that asks more replicas than it needs (section 4.4). Otherwise
//!   it accepts replies that equal each other, and its recovery looks for such replies. A commit
//!   rule and a recovery rule must fit each other: the recovery here looks only for the proposal.
//! * **Fast commits have no condition on the dependencies.** The paper's optimized fast path
//!   requires that an acceptor knows each dependency to be committed, so that `seq` survives a
//!   recovery. For up to seven replicas, it can record more in the Accept phase instead. Clients
//!   that are answered after the execution need neither.
//! * **Each instance has two ballots at a replica.** The authors' specification and code have one.
//!   A replica that joined a ballot without a vote then reports its older vote as cast there, and a
//!   recovery can choose the wrong value (Sutra, "On the correctness of Egalitarian Paxos", 2019).
//! * **Acceptors keep the leader's proposal** besides their own attributes. A recovery compares the
//!   two. In the paper, an acceptor at most marks that it has changed nothing.
//! * **Commits are final.** A replica that knows a decision replies to every request about the
//!   instance with the decision.
//! * **Every Accept and Commit carries the commands**, unlike in the authors' code. An acceptor
//!   that missed the PreAccept can still execute what it voted for.
//! * **Clients are answered after the execution.** The paper answers writes after the commit.
//!   [`replica::ReplyOn`] offers this as an option and states its cost.
//!
//! # Limits
//!
//! * **No storage.** [`durable::Durable`] defines what must survive a crash, and [`journal`] lists its
//!   changes. The program around a node writes them to a disk.
//! * **No leases**, and no reads that bypass the log.

#[cfg(doc)]
use crate::state::{durable, journal, retention, snapshot};
#[cfg(doc)]
use crate::store::{execution, index};
#[cfg(doc)]
use crate::terms::{attributes, command, instance, quorum, stored_writes};
#[cfg(doc)]
use crate::{event, replica};

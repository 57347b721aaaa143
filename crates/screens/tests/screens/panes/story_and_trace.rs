//! Each sentence of a story is true: the trace has its steps in the same order, and `why` gives the same reason.

use std::collections::{BTreeMap, BTreeSet};

use epaxos_analysis::explain::question::Question;
use epaxos_analysis::explain::{Story, explain};
use epaxos_core::script::command::ScriptCommand;
use epaxos_observe::events::cluster_event::{Effect, StepInput};
use epaxos_observe::events::log::Entry;
use epaxos_observe::view::View;
use epaxos_protocol::event::{Cause, Event, StatusChange};
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, MessageKind};
use epaxos_screens::command::ids::PaneId;
use fastrand::Rng;

use crate::LARGE;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::viewer::Viewer;
use epaxos_testkit::size::scaled;

/// A sentence about an instance, and a step that may bear it out.
struct Claim<'a> {
    view: &'a View,
    id: InstanceId,
    text: &'a str,
    entry: &'a Entry,
}

type Check = fn(&Claim) -> Option<bool>;

/// The words of each kind of sentence, and its check. The first match counts.
const KINDS: [(&str, Check); 15] = [
    (" began a recovery", |claim| {
        let begins = |event: &Event| matches!(event, Event::Recovering { instance, .. } if *instance == claim.id);
        Some(claim.text.starts_with(&claim.at()) && claim.entry.events().any(begins))
    }),
    (" also asked ", |claim| {
        let silent = &claim.asked_before() - &claim.replied();
        Some(
            claim.asks()?
                && is_named(claim.between("from ", &format!(", {} also", claim.at()))?, &silent),
        )
    }),
    (" asked ", |claim| claim.asks()),
    (" went down ", |claim| {
        let has_committed =
            |entry| change(entry, claim.id).is_some_and(|change| change.to.is_committed());
        Some(
            claim.entry.step.input == StepInput::Crash
                && claim.entry.step.replica == claim.id.replica
                && !claim.before().any(has_committed),
        )
    }),
    (" agreed, ", |claim| {
        let Cause::FastQuorum { equal } = claim.change()?.cause else { return None };
        let others = equal.iter().filter(|at| *at != claim.id.replica).collect();
        Some(
            is_named(claim.between("", " agreed")?, &others)
                && others.is_subset(&claim.asked_before()),
        )
    }),
    (" knew a conflict, ", |claim| {
        let Cause::SlowPath { votes, timed_out } = &claim.change()?.cause else { return None };
        let (voter, vote) =
            votes.iter().find(|(voter, _)| claim.text.starts_with(&voter.to_string()))?;
        let name = claim.between("conflict, ", ", ")?;
        let rival = vote.deps.iter().find(|other| !votes[0].1.deps.contains(*other))?;
        let seen = claim
            .before()
            .filter(|entry| entry.step.replica == *voter)
            .filter_map(|entry| change(entry, rival));
        let command = seen
            .flat_map(|change| change.payload.commands())
            .find(|command| name.split(" +").next() == Some(&command.to_string()))?;
        Some(
            Payload::one(command.clone()).interferes_with(&claim.change()?.payload)
                && *timed_out == claim.text.contains("in time"),
        )
    }),
    (": slow path", |claim| {
        let Cause::SlowPath { votes, timed_out } = &claim.change()?.cause else { return None };
        let mut differing = votes.iter().filter(|(_, vote)| *vote != votes[0].1);
        let is_true = match claim.text[..2].parse::<ReplicaId>() {
            Ok(named) => differing.any(|(voter, _)| *voter == named),
            Err(_) => differing.next().is_none(),
        };
        Some(is_true && *timed_out == claim.text.contains("in time"))
    }),
    (" proposed a no-op", |claim| claim.recovers(true)),
    (" kept the command", |claim| claim.recovers(false)),
    ("A majority accepted ", |claim| {
        let own = claim.change()?;
        let proposal = claim.before().find_map(|entry| change(entry, claim.id))?.after;
        let value = match own.cause {
            Cause::SlowQuorum { .. } if own.after != proposal => "merged replies",
            Cause::RecoveryQuorum { .. } if own.payload == Payload::Noop => "no-op",
            Cause::SlowQuorum { .. } | Cause::RecoveryQuorum { .. } => "command",
            _ => return None,
        };
        Some(claim.text.ends_with(&format!("{value}, so {} committed it.", claim.at())))
    }),
    (" again, as ", |claim| {
        claim.entry.events().find_map(|event| match event {
            Event::Proposed { instance, instead_of, .. } if *instead_of == Some(claim.id) => {
                Some(claim.text.ends_with(&format!(" {instance}.")))
            }
            _ => None,
        })
    }),
    (" a retry, ", |claim| {
        claim.entry.events().find_map(|event| match event {
            Event::Proposed { instance, instead_of: Some(first), .. } if *instance == claim.id => {
                Some(claim.text.contains(&format!(" {first} ")))
            }
            _ => None,
        })
    }),
    ("equal seq", |claim| claim.executes()),
    ("smaller seq", |claim| claim.executes()),
    (" executed it", |claim| claim.executes()),
];

impl Claim<'_> {
    fn at(&self) -> String {
        self.entry.step.replica.to_string()
    }

    fn between(&self, start: &str, end: &str) -> Option<&str> {
        Some(self.text.split_once(start)?.1.split_once(end)?.0)
    }

    fn before(&self) -> impl Iterator<Item = &Entry> {
        self.view.log.iter().map(|entry| &**entry).take_while(|entry| entry.id < self.entry.id)
    }

    fn change(&self) -> Option<&StatusChange> {
        change(self.entry, self.id)
    }

    fn asked_before(&self) -> BTreeSet<ReplicaId> {
        self.before().flat_map(|entry| asked(entry, self.id)).collect()
    }

    fn replied(&self) -> BTreeSet<ReplicaId> {
        let replies =
            self.before().chain([self.entry]).filter_map(|entry| match &entry.step.input {
                StepInput::Deliver(reply)
                    if reply.message.kind() == MessageKind::PreAcceptReply =>
                {
                    Some(reply)
                }
                _ => None,
            });
        replies
            .filter(|reply| reply.message.instance() == self.id)
            .map(|reply| reply.id.sender)
            .collect()
    }

    fn asks(&self) -> Option<bool> {
        let new = &asked(self.entry, self.id) - &self.asked_before();
        Some(is_named(self.between(" asked ", ".")?, &new))
    }

    fn recovers(&self, is_noop: bool) -> Option<bool> {
        let change = self.change()?;
        Some(
            matches!(change.cause, Cause::Recovery(_))
                && (change.payload == Payload::Noop) == is_noop
                && self.text.contains(&self.at()),
        )
    }

    fn executes(&self) -> Option<bool> {
        let executes = |entry: &&Entry| {
            entry.events().any(
                |event| matches!(event, Event::Executed { instance, .. } if *instance == self.id),
            )
        };
        let executors: BTreeSet<_> = self
            .before()
            .chain([self.entry])
            .filter(executes)
            .map(|entry| entry.step.replica)
            .collect();
        let (who, place) = self.text.split_once(" executed it")?;
        let is_all = who == "All" && executors.len() == self.view.replicas.len();
        let has_place =
            place == "." || executors.iter().all(|at| self.has_place(*at, place) == Some(true));
        Some((is_all || is_named(who, &executors)) && has_place)
    }

    /// Checks the order of the first executions at a replica, and the rule of a cycle.
    fn has_place(&self, at: ReplicaId, place: &str) -> Option<bool> {
        let (side, rest) = place.trim_start().split_once(' ')?;
        let name = rest.split(['+', ':', '.']).next()?.trim_end();
        let events = self
            .view
            .log
            .iter()
            .filter(|entry| entry.step.replica == at)
            .flat_map(|entry| entry.events());
        let order: Vec<_> = events
            .filter_map(|event| match event {
                Event::Executed { instance, payload, component, .. } => {
                    Some((*instance, payload, component))
                }
                _ => None,
            })
            .collect();
        let own = order.iter().position(|(id, ..)| *id == self.id)?;
        let theirs = order.iter().position(|(_, payload, _)| {
            payload.commands().iter().any(|command| command.to_string() == name)
        })?;
        let other = order[theirs].0;
        let seq = |id| self.view.best_known(id).unwrap().attributes.seq;
        let rule = match (order[own].2.contains(&other), seq(self.id) == seq(other)) {
            (false, _) => return Some(side == "after" && theirs < own && !rest.contains("cycle")),
            (true, false) => "smaller seq",
            (true, true) if other.replica == self.id.replica => "lower slot",
            (true, true) => "lower replica",
        };
        Some((side == "after") == (theirs < own) && rest.contains(rule))
    }
}

fn change(entry: &Entry, id: InstanceId) -> Option<&StatusChange> {
    entry.events().find_map(|event| match event {
        Event::Status(change) if change.instance == id => Some(change),
        _ => None,
    })
}

fn asked(entry: &Entry, id: InstanceId) -> BTreeSet<ReplicaId> {
    let requests = entry.step.effects.iter().filter_map(|effect| match effect {
        Effect::Send(request) if request.message.kind() == MessageKind::PreAccept => Some(request),
        _ => None,
    });
    requests.filter(|request| request.message.instance() == id).map(|request| request.to).collect()
}

fn is_named(words: &str, replicas: &BTreeSet<ReplicaId>) -> bool {
    let parts = words.split([' ', ',']).filter(|word| word.starts_with('R'));
    let named: BTreeSet<ReplicaId> = parts.map(|name| name.parse().unwrap()).collect();
    words == format!("{} replicas", replicas.len()) || !named.is_empty() && named == *replicas
}

/// Checks what an undecided instance waits for, against the trace and against `why`.
fn check_obstacle(view: &View, id: InstanceId, obstacle: &str) {
    let why = explain(view, &Question::suggested(view, id, None)).paragraph();
    let recoveries =
        view.log.iter().flat_map(|entry| entry.events()).filter_map(|event| match event {
            Event::Recovering { instance, ballot } if *instance == id => Some(*ballot),
            _ => None,
        });
    let proposer = recoveries.max().map_or(id.replica, |ballot| ballot.replica);
    let is_of_loss = |(_, lost): (_, &Envelope)| {
        let message = format!("{} to {}", lost.message.kind(), lost.to);
        obstacle == format!("Its {message} was lost.")
    };
    let is_true = match obstacle.strip_prefix(&proposer.to_string()) {
        None if obstacle.ends_with(" was lost.") => {
            let why_has_loss = why.contains(" was lost") || why.contains(" was dropped");
            view.replica(proposer).up && view.losses(id).any(is_of_loss) && why_has_loss
        }
        Some(rest) => {
            view.replica(proposer).up
                && rest.contains("can get only") == why.contains(&format!("but {proposer} reaches"))
        }
        None => {
            !view.replica(proposer).up
                && obstacle.contains("will then recover") == why.contains("will recover it")
        }
    };
    assert!(is_true, "{obstacle}\n{why}");
}

fn random_line(random: &mut Rng, value: usize) -> String {
    let at = random.usize(..5);
    match random.u8(..20) {
        0..5 => format!("put x {value} @R{at}"),
        5..7 => format!("batch 'put k{value} 1' 'put x {value}' @R{at}"),
        7 => format!("crash R{at}"),
        8..10 => format!("restart R{at}"),
        10 => format!("partition R{at} R{}", (at + 1) % 5),
        11 => format!("loss {}", random.u8(..30)),
        12 => "heal".to_owned(),
        13 => "sleep 5s".to_owned(),
        _ => format!("sleep {}ms", random.u16(50..400)),
    }
}

#[test]
#[ignore = "long"]
fn long_each_claim_has_its_step_in_the_trace_and_no_line_changes() {
    let mut met = BTreeSet::new();
    for seed in 0..scaled(200) {
        let mut random = Rng::with_seed(seed);
        let mut cluster = ScriptedCluster::after(&["slow 100ms"]);
        let mut stories: BTreeMap<InstanceId, Story> = BTreeMap::new();
        for value in 0..50 {
            cluster
                .perform(&ScriptCommand::parse(&random_line(&mut random, value)).unwrap().unwrap());
            let view = cluster.view();
            let known = view.ids().flat_map(|at| {
                view.replica(at).instances.row(at).map(move |(slot, _)| InstanceId::new(at, slot))
            });
            for id in known {
                let story = stories.entry(id).or_insert_with(|| Story::of(view, id).unwrap());
                let told = story.lines.clone();
                story.follow(view);
                assert!(story.lines.starts_with(&told), "seed {seed}: {story:#?}");
                if !view.best_known(id).unwrap().phase.is_committed() {
                    check_obstacle(view, id, &story.obstacle(view).unwrap());
                }
            }
        }
        let view = cluster.view();
        for (&id, story) in &stories {
            let mut step = 0;
            for text in story.lines.iter().map(|line| line.text.as_str()) {
                let (kind, check) =
                    KINDS.iter().find(|(words, _)| text.contains(words)).expect(text);
                let concerns = |entry: &Entry| {
                    entry.step.replica == id.replica
                        || entry.events().any(|event| event.instance() == Some(id))
                };
                let mut later = view.log.iter().filter(|entry| entry.id >= step && concerns(entry));
                let witness =
                    later.find(|entry| check(&Claim { view, id, text, entry }) == Some(true));
                step =
                    witness.unwrap_or_else(|| panic!("seed {seed}: {text}\n{:#?}", story.lines)).id;
                met.insert(kind);
            }
        }
    }
    assert_eq!(met.len(), KINDS.len(), "{met:?}");
}

fn on_stage(lines: &[&str]) -> Viewer {
    let mut viewer = Viewer::new(5, LARGE, lines);
    viewer.press("V");
    viewer
}

#[test]
fn a_cycle_with_equal_seq_is_ordered_by_replica() {
    let story = Story::of(ScriptedCluster::conflict().view(), "R0.0".parse().unwrap()).unwrap();
    let end =
        "All executed it before put x 2: a cycle with equal seq, so the lower replica went first.";
    assert_eq!(story.lines.last().unwrap().text, end);
}

#[test]
fn a_minority_names_the_replica_that_asks_and_the_second_proposal() {
    let mut viewer = on_stage(&["partition R0 R1 / R2 R3 R4", "put x 1"]);
    viewer.watch_for("R1 began a recovery", 7);
    viewer.watch_for("R1 tries to decide it, but can get only 2 of 3 votes.", 3);
    // With its leader in the quorum, the recovery chooses a no-op.
    viewer.enter("partition R0 R1 R2 / R3 R4");
    viewer.watch_for("put x 1 = ok", 10);
    viewer.watch_for("R0 proposed the command again, as R0.1.", 0);
}

#[test]
fn every_replica_that_agrees_was_asked() {
    let mut viewer = on_stage(&["crash R1", "put x 1"]);
    viewer.watch(1);
    let told = [
        "R0 asked R1 and R2.",
        "Without a reply from R1, R0 also asked R3 and R4.",
        "R2 and R3 agreed, so R0 committed it: fast path.",
        "4 replicas executed it.",
    ];
    assert_eq!(viewer.sentences(), told);
}

#[test]
fn a_batch_has_the_name_of_its_conflict_in_every_pane() {
    let mut viewer = Viewer::new(
        5,
        (150, 40),
        &["slow", "batch 'put a 1' 'put x 1'", "batch 'put b 2' 'put x 2' @R4"],
    );
    viewer.watch_for("R0 knew a conflict, put x 1 +1,", 1);
    for (key, pane) in [("1", PaneId::Graph), ("1", PaneId::Logs), ("V", PaneId::Cluster)] {
        viewer.press(key);
        let text = viewer.user.rows_of(pane).unwrap().join("\n");
        assert!(text.contains("put x 1 +1") && text.contains("put x 2 +1"), "{text}");
    }
}

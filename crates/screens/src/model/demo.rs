//! The scenes of the demo, and its state.

pub(crate) mod actions;

use std::time::Duration;

use epaxos_core::script::command::{NetworkChange, ScriptCommand};
use epaxos_observe::network::load::{LoadRate, LoadSettings};
use epaxos_observe::network::slow_motion::SlowMotion;
use epaxos_observe::view::View;
use epaxos_protocol::event::TimerKind;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// The state of the demo.
#[derive(Clone, Debug, Default)]
pub(crate) struct Demo {
    /// The scene, and the time of its start. `None` before the first.
    scene: Option<(DemoScene, Duration)>,
    /// The number of completed rounds of all scenes.
    round: usize,
    /// The time of the last tick.
    ticked: Duration,
    /// What happens now.
    sentence: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DemoScene {
    Load,
    Conflict,
    Order,
    /// The leader that is about to crash proposes a write.
    Proposal,
    /// It has crashed. The instance is its last one, if that is undecided.
    Crash(Option<InstanceId>),
    Recovery,
    Restart,
}

/// What the monitor must do for a new sentence.
pub(crate) struct Cue {
    commands: Vec<ScriptCommand>,
    /// The instance to select.
    subject: Option<InstanceId>,
}

impl Demo {
    /// Whether its sentences are about the instance of the crashed leader, which then stays the subject.
    pub(crate) fn tells_recovery(&self) -> bool {
        matches!(self.scene, Some((DemoScene::Crash(Some(_)) | DemoScene::Recovery, _)))
    }

    /// Returns what happens now.
    pub(crate) fn sentence(&self) -> &str {
        &self.sentence
    }

    /// Follows the clock. `slow` is the motion of the cluster, if it runs.
    pub(crate) fn pass_time(&mut self, now: Duration, slow: Option<SlowMotion>) {
        let passed = now.saturating_sub(std::mem::replace(&mut self.ticked, now));
        // The sentences must not run ahead of messages that the user has slowed down further.
        let pace =
            slow.map_or(0.0, |slow| HOP.div_duration_f64(slow.hop().unwrap_or(HOP).max(HOP)));
        self.scene = self.scene.map(|(scene, since)| (scene, since + passed.mul_f64(1.0 - pace)));
    }

    /// Begins the next scene if the present one is over.
    pub(crate) fn next_scene(&mut self, view: &View, is_presenting: bool) -> Option<Cue> {
        let scene = match self.scene {
            None => DemoScene::Load,
            Some((scene, since)) => {
                self.scene_after(scene, self.ticked.saturating_sub(since), view)?
            }
        };
        self.round += usize::from(scene == DemoScene::Load && self.scene.is_some());
        self.scene = Some((scene, self.ticked));
        self.sentence = self.sentence_of(scene, view, is_presenting);
        let subject = if let DemoScene::Crash(open) = scene { open } else { None };
        Some(Cue { commands: self.commands_of(scene, view), subject })
    }

    /// Fires the recovery timer that would end first, unless a recovery has begun. In slow motion, the
    /// timers take 12 to 24 seconds.
    pub(crate) fn hurry_recovery(&mut self, view: &View) -> Option<Cue> {
        let (scene @ DemoScene::Crash(Some(id)), since) = self.scene? else { return None };
        let holders = || view.ids().filter_map(|at| Some((at, view.replica(at).instance(id)?)));
        if self.ticked < since + RECOVERY_WAIT
            || holders().any(|(_, known)| !known.ballot.is_initial())
        {
            return None;
        }
        let timers = holders().filter_map(|(at, _)| Some((view.replica(at).timer?, at)));
        let (_, replica) = timers
            .filter(|((_, timer), _)| timer.kind == TimerKind::Recover && timer.instance == id)
            .min()?;
        // The reader needs time for this sentence too.
        self.scene = Some((scene, self.ticked));
        self.sentence =
            format!("{replica} waits. The demo skips to the end of its recovery timer.");
        Some(Cue { commands: vec![ScriptCommand::Wake { replica }], subject: Some(id) })
    }

    /// Returns the command that restarts the replica which the demo has crashed.
    pub(crate) fn repair(&self, view: &View) -> Option<ScriptCommand> {
        let is_down = matches!(self.scene?, (DemoScene::Crash(_) | DemoScene::Recovery, _));
        is_down.then(|| ScriptCommand::Restart { replica: self.victim(view) })
    }

    fn scene_after(&self, scene: DemoScene, elapsed: Duration, view: &View) -> Option<DemoScene> {
        let is_decided = |id| view.best_known(id).is_some_and(|it| it.phase.is_committed());
        let victim = self.victim(view);
        Some(match (scene, elapsed.as_secs()) {
            (DemoScene::Load, 5..) => DemoScene::Conflict,
            (DemoScene::Conflict, 3..) => DemoScene::Order,
            (DemoScene::Order, 4..) => DemoScene::Proposal,
            // The tick comes before the replies, unless the machine has stalled.
            (DemoScene::Proposal, _) => {
                let last = view.replica(victim).instances.row(victim).next_back();
                let last = last.map(|(slot, _)| InstanceId::new(victim, slot));
                DemoScene::Crash(last.filter(|id| !is_decided(*id)))
            }
            (DemoScene::Crash(Some(id)), 3..) if is_decided(id) => DemoScene::Recovery,
            // If no other replica has learned of the instance, none recovers it.
            (DemoScene::Crash(None) | DemoScene::Recovery, 4..) | (DemoScene::Crash(_), 30..) => {
                DemoScene::Restart
            }
            (DemoScene::Restart, 4..) => DemoScene::Load,
            _ => return None,
        })
    }

    fn commands_of(&self, scene: DemoScene, view: &View) -> Vec<ScriptCommand> {
        let replica = self.victim(view);
        let put = |key: &str, value: &str, at| ScriptCommand::Propose {
            at: Some(at),
            operations: vec![Operation::put(key, value).into()],
        };
        match scene {
            DemoScene::Load if self.round == 0 => {
                vec![
                    NetworkChange::Slow(SlowMotion::new(HOP)).into(),
                    LOAD,
                    put("v", "1", ReplicaId(1)),
                ]
            }
            DemoScene::Load => vec![put("v", "1", ReplicaId(1))],
            // The screen follows the last write, whose leader asks R0.
            DemoScene::Conflict => vec![put("z", "1", ReplicaId(0)), put("z", "2", last(view))],
            DemoScene::Proposal => vec![put("w", "1", replica)],
            DemoScene::Crash(_) => vec![ScriptCommand::Crash { replica }],
            DemoScene::Restart => vec![ScriptCommand::Restart { replica }],
            DemoScene::Order | DemoScene::Recovery => Vec::new(),
        }
    }

    fn sentence_of(&self, scene: DemoScene, view: &View, is_presenting: bool) -> String {
        let victim = self.victim(view);
        match scene {
            DemoScene::Load => {
                "Every replica leads commands. Without a conflict, one round trip commits them: the \
                 fast path."
                    .to_owned()
            }
            DemoScene::Conflict => {
                format!("R0 and {} write z at once, which costs the slow path.", last(view))
            }
            DemoScene::Order if is_presenting => {
                "Their dependencies give the two writes the same order in every log.".to_owned()
            }
            DemoScene::Order => {
                "Dependencies, the arrows of the graph, give both writes the same order in every log."
                    .to_owned()
            }
            // This scene is too short for a sentence.
            DemoScene::Proposal => self.sentence.clone(),
            DemoScene::Crash(open) => {
                let when = open.map(|id| format!(" before it commits {id}")).unwrap_or_default();
                format!("{victim} crashes{when}. The others continue: there is no leader to elect.")
            }
            DemoScene::Recovery => format!(
                "Another replica has asked a majority, and decided the instance of {victim}: a recovery."
            ),
            DemoScene::Restart => format!("{victim} restarts with its log, and takes part again."),
        }
    }

    /// Returns the replica that crashes in this round.
    fn victim(&self, view: &View) -> ReplicaId {
        ReplicaId::from_index((self.round + 2) % view.replicas.len())
    }
}

fn last(view: &View) -> ReplicaId {
    ReplicaId::from_index(view.replicas.len() - 1)
}

/// Slows messages down for the eye. A round trip must outlast a tick.
const HOP: Duration = Duration::from_millis(400);

const LOAD: ScriptCommand =
    ScriptCommand::Load(Some(LoadSettings { rate: LoadRate { thousandths: 1_000 }, conflict: 20 }));

/// How long the demo shows the running recovery timers.
const RECOVERY_WAIT: Duration = Duration::from_secs(4);

//! The demo: a slow load, and now and then a conflict, a crash and a recovery, each with a sentence. It
//! sends the commands that a person could type, and ends with the first key that is no control of the player.

use std::time::Duration;

use crate::command::UiCommand;
use crate::context::demo::{Demo, DemoScene};
use crate::context::{Context, Severity};
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_protocol::event::TimerKind;
use epaxos_protocol::id::{InstanceId, ReplicaId};

impl Context {
    /// Starts the demo with the next tick.
    pub fn start_demo(&mut self) {
        self.demo = Some(Demo::default());
    }

    /// Executes a control of the player. The cluster waits while the user looks back.
    pub(crate) fn steer_demo(&mut self, control: UiCommand) {
        if self.can_handle(control) != Some(true) {
            return;
        }
        if control == UiCommand::StepBack && !self.stands_still() {
            self.play_lines(&["pause"]);
        }
        self.handle(control);
        // The front end continues only the jobs of the user's own monitor.
        while self.has_job() {
            self.continue_job();
        }
    }

    /// Ends the demo, and returns whether it ran. It leaves a healthy and idle cluster, unless the user has
    /// paused it to have a closer look.
    pub(crate) fn end_demo(&mut self) -> bool {
        let Some(demo) = self.demo.take() else { return false };
        self.play_lines(&["load off"]);
        if self.stands_still() {
            self.notify("the demo has ended; the paused cluster is yours", Severity::Plain);
            return true;
        }
        // A simulated message would take no time at all.
        if !self.front_end().is_in_browser() {
            self.play_lines(&["slow off"]);
        }
        if let Some((DemoScene::Crash(_) | DemoScene::Recovery, _)) = demo.scene {
            self.play_lines(&[format!("restart {}", self.victim(&demo))]);
        }
        self.notify("the demo has ended; the cluster is yours", Severity::Plain);
        true
    }

    /// Begins the next scene if the present one is over.
    pub(super) fn advance_demo(&mut self, now: Duration) {
        let Some(mut demo) = self.demo.take() else { return };
        let passed = now.saturating_sub(std::mem::replace(&mut demo.ticked, now));
        if self.stands_still() {
            demo.scene = demo.scene.map(|(scene, since)| (scene, since + passed));
            self.demo = Some(demo);
            return;
        }
        // The sentences must not run ahead of messages that the user has slowed down further.
        let hop = self.view.conditions.slow.hop().unwrap_or(HOP).max(HOP);
        let waited = passed.mul_f64(1.0 - HOP.div_duration_f64(hop));
        demo.scene = demo.scene.map(|(scene, since)| (scene, since + waited));
        let next = match demo.scene {
            None => Some(DemoScene::Load),
            Some((scene, since)) => self.scene_after(scene, now.saturating_sub(since), &demo),
        };
        if let Some(scene) = next {
            demo.round += usize::from(scene == DemoScene::Load && demo.scene.is_some());
            demo.scene = Some((scene, now));
            demo.sentence = self.begin_scene(scene, &demo);
            self.feedback.revision += 1;
        }
        if let Some((DemoScene::Crash(Some(id)), since)) = demo.scene
            && now.saturating_sub(since) >= RECOVERY_WAIT
        {
            self.hurry_recovery(id, &mut demo);
        }
        self.demo = Some(demo);
    }

    /// Fires the recovery timer that would end first, unless a recovery has begun. In slow motion, the
    /// timers take 12 to 24 seconds.
    fn hurry_recovery(&mut self, id: InstanceId, demo: &mut Demo) {
        let holders =
            || self.view.ids().filter_map(|at| Some((at, self.view.replica(at).instance(id)?)));
        if !self.requests.is_idle() || holders().any(|(_, known)| !known.ballot.is_initial()) {
            return;
        }
        let timers = holders().filter_map(|(at, _)| Some((self.view.replica(at).timer?, at)));
        let recovering =
            timers.filter(|((_, it), _)| it.kind == TimerKind::Recover && it.instance == id);
        if let Some((_, at)) = recovering.min() {
            self.play_lines(&[format!("wake {at}")]);
            self.selection.instance = Some(id);
            // The reader needs time for this sentence too.
            demo.scene = Some((DemoScene::Crash(Some(id)), demo.ticked));
            demo.sentence = format!("{at} waits. The demo skips to the end of its recovery timer.");
            self.feedback.revision += 1;
        }
    }

    fn scene_after(&self, scene: DemoScene, elapsed: Duration, demo: &Demo) -> Option<DemoScene> {
        let is_decided = |id| self.view.best_known(id).is_some_and(|it| it.phase.is_committed());
        let victim = self.victim(demo);
        Some(match (scene, elapsed.as_secs()) {
            (DemoScene::Load, 5..) => DemoScene::Conflict,
            (DemoScene::Conflict, 3..) => DemoScene::Order,
            (DemoScene::Order, 4..) => DemoScene::Proposal,
            // The tick comes before the replies, unless the machine has stalled.
            (DemoScene::Proposal, _) => {
                let last = self.view.replica(victim).instances.row(victim).next_back();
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

    /// Sends the commands of a scene, and returns its sentence.
    fn begin_scene(&mut self, scene: DemoScene, demo: &Demo) -> String {
        let (victim, last) = (self.victim(demo), ReplicaId::from_index(self.replicas() - 1));
        match scene {
            DemoScene::Load => {
                if demo.round == 0 {
                    self.play_lines(&[format!("slow {}ms", HOP.as_millis()).as_str(), LOAD]);
                }
                self.play_lines(&["put v 1 @R1"]);
                "Every replica leads commands. Without a conflict, one round trip commits them: the \
                 fast path."
                    .to_owned()
            }
            DemoScene::Conflict => {
                // The screen follows the last write, whose leader asks R0.
                self.play_lines(&["put z 1 @R0".to_owned(), format!("put z 2 @{last}")]);
                format!(
                    "R0 and {last} write z at once, which costs the slow path."
                )
            }
            DemoScene::Order if self.settings.presenting => {
                "Their dependencies give the two writes the same order in every log.".to_owned()
            }
            DemoScene::Order => {
                "Dependencies, the arrows of the graph, give both writes the same order in every log.".to_owned()
            }
            DemoScene::Proposal => {
                self.play_lines(&[format!("put w 1 @{victim}")]);
                // This scene is too short for a sentence.
 demo.sentence.clone()
            }
            DemoScene::Crash(open) => {
                self.play_lines(&[format!("crash {victim}")]);
                self.selection.instance = open.or(self.selection.instance);
                let when = open.map(|id| format!(" before it commits {id}")).unwrap_or_default();
                format!("{victim} crashes{when}. The others continue: there is no leader to elect.")
            }
            DemoScene::Recovery => format!(
                "Another replica has asked a majority, and decided the instance of {victim}: a recovery."
            ),
            DemoScene::Restart => {
                self.play_lines(&[format!("restart {victim}")]);
                format!("{victim} restarts with its log, and takes part again.")
            }
        }
    }

    /// Returns the replica that crashes in this round.
    fn victim(&self, demo: &Demo) -> ReplicaId {
        ReplicaId::from_index((demo.round + 2) % self.replicas())
    }

    fn play_lines(&mut self, lines: &[impl AsRef<str>]) {
        self.answers.begin();
        for line in lines {
            let command = ScriptCommand::parse(line.as_ref()).ok().flatten();
            self.submit(command.expect("the demo has only valid commands"));
        }
        self.requests.demo_end = self.requests.next;
    }
}

/// Slows messages down for the eye. A round trip must outlast a tick.
const HOP: Duration = Duration::from_millis(400);

const LOAD: &str = "load 1/s conflict=20";

/// How long the demo shows the running recovery timers.
const RECOVERY_WAIT: Duration = Duration::from_secs(4);

//! The scenes of the demo, and its state.

use std::time::Duration;

use epaxos_protocol::id::InstanceId;

/// The state of the demo.
#[derive(Clone, Debug, Default)]
pub struct Demo {
    /// The scene, and the time of its start. `None` before the first.
    pub(super) scene: Option<(DemoScene, Duration)>,
    /// The number of completed rounds of all scenes.
    pub(super) round: usize,
    /// The time of the last tick.
    pub(super) ticked: Duration,
    /// What happens now.
    pub sentence: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DemoScene {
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

impl Demo {
    /// Whether its sentences are about the instance of the crashed leader, which then stays the subject.
    pub fn tells_recovery(&self) -> bool {
        matches!(self.scene, Some((DemoScene::Crash(Some(_)) | DemoScene::Recovery, _)))
    }
}

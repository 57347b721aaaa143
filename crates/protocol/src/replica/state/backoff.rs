//! The instances that a leader has lost in a row, and their commands that wait for a retry.

use crate::event::{Timer, TimerKind};
use crate::image::{LossesImage, RunningImage};
use crate::replica::state::deferred::size;
use crate::terms::command::Command;
use crate::terms::id::InstanceId;
use crate::terms::time::Time;

/// The state of `replica/reproposal.rs`. A crash loses it, together with the connections of the clients.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Losses {
    image: LossesImage,
    /// The approximate size of the waiting commands.
    bytes: u64,
}

impl Losses {
    /// Counts the loss of an own slot, unless it was in use at the last loss. Returns the number of losses.
    pub(crate) fn count(&mut self, slot: u64, next_slot: u64) -> u32 {
        if slot >= self.image.counted_slots {
            self.image.count = self.image.count.saturating_add(1);
            self.image.counted_slots = next_slot;
        }
        self.image.count
    }

    pub(crate) fn has_any(&self) -> bool {
        self.image.count > 0
    }

    /// Forgets the losses, and makes the retry due.
    pub(crate) fn end(&mut self, now: Time) {
        self.image.count = 0;
        self.hurry(now);
    }

    /// Makes the retry due, if commands wait for one.
    pub(crate) fn hurry(&mut self, now: Time) {
        if let Some((due, _)) = &mut self.image.retry {
            *due = now.min(*due);
        }
    }

    /// Lets the commands of an instance wait until `due`, or until the others that wait are due.
    pub(crate) fn put_off(&mut self, commands: Vec<Command>, due: Time, lost: InstanceId) {
        self.bytes += size(&commands);
        self.image.groups.push(commands);
        self.image.retry.get_or_insert((due, lost));
        self.hurry(due);
    }

    /// Takes the commands that wait.
    pub(crate) fn take(&mut self) -> Vec<Vec<Command>> {
        self.bytes = 0;
        self.image.retry = None;
        std::mem::take(&mut self.image.groups)
    }

    pub(crate) fn commands(&self) -> impl Iterator<Item = &Command> {
        self.image.groups.iter().flatten()
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns the timer of the retry. It names a decided instance, so no attempt has the same one.
    pub(crate) fn next_timer(&self) -> Option<(Time, Timer)> {
        let (due, instance) = self.image.retry?;
        Some((due, Timer { instance, kind: TimerKind::Resend }))
    }

    pub(crate) fn store_in(&self, image: &mut RunningImage) {
        image.losses = Some(self.image.clone()).filter(|losses| *losses != LossesImage::default());
    }

    pub(crate) fn restore(&mut self, image: &RunningImage) {
        self.image = image.losses.clone().unwrap_or_default();
        self.bytes = self.image.groups.iter().map(|group| size(group)).sum();
    }
}

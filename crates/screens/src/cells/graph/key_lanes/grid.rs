//! The columns of the picture. All lanes have the same slots, so nothing shifts while instances pass through.

use crate::cells::graph::geometry::signed;

/// What the columns must hold.
#[derive(Clone, Copy)]
pub(super) struct Needs {
    pub columns: usize,
    /// The width of the longest name of a lane.
    pub lane_name: usize,
    /// The width of the longest name of an instance.
    pub label: usize,
    pub has_commands: bool,
    /// The most waiting instances in one lane.
    pub queue: usize,
}

/// From the left: the name of the lane, the slots of executed instances, the divider, and those of waiting ones.
pub(super) struct Grid {
    /// The columns for the name of a lane.
    pub lane_name: usize,
    /// The number of slots for executed instances.
    pub executed: usize,
    /// The number of slots for waiting instances.
    pub waiting: usize,
    /// Whether a queue has taken most of the slots.
    pub has_long_queue: bool,
    /// The distance between two executed instances.
    pitch: usize,
    /// The distance between two waiting instances, which have the letter of their phase.
    waiting_pitch: usize,
    divider: usize,
}

impl Grid {
    pub(super) fn new(needs: Needs) -> Self {
        let lane_name = needs.lane_name.min(LANE_NAME_MAX).min(needs.columns / 5);
        let least = if needs.has_commands { COMMAND + 1 } else { 0 };
        let pitch = (needs.label + GAP).max(least);
        let waiting_pitch = (needs.label + " P".len() + GAP).max(least);
        let room = needs.columns.saturating_sub(lane_name + BEFORE_FIRST);
        let slots = room / waiting_pitch;
        let usual = slots.div_ceil(4).max(1);
        // The divider has two places only. If it followed the length of the queue, it would never stand still.
        let has_long_queue = needs.queue > 2 * usual + QUEUE_SHORT;
        let waiting = if has_long_queue { (slots * 2 / 3).max(usual) } else { usual }.min(slots);
        let for_executed = room - waiting * waiting_pitch;
        Self {
            lane_name,
            executed: for_executed / pitch,
            waiting,
            has_long_queue,
            pitch,
            waiting_pitch,
            divider: (lane_name + BEFORE_FIRST + for_executed).saturating_sub(1),
        }
    }

    pub(super) fn divider(&self) -> i64 {
        signed(self.divider)
    }

    /// Returns the column of the executed instance that is the `age`th from the right, counted from 1.
    pub(super) fn executed_x(&self, age: usize) -> i64 {
        signed(self.divider + 1 - age * self.pitch)
    }

    /// Returns the column of a slot for a waiting instance.
    pub(super) fn waiting_x(&self, slot: usize) -> i64 {
        signed(self.divider + 2 + slot * self.waiting_pitch)
    }

    /// Returns the columns for the command below a label.
    pub(super) fn command(&self) -> usize {
        self.pitch - 1
    }
}

/// Between two labels: the head of an arrow, and a bracket on either side.
const GAP: usize = 3;

/// After the name of a lane: a space, the sign for earlier instances, and a bracket.
const BEFORE_FIRST: usize = 3;

/// The width of `put x 42`.
const COMMAND: usize = 8;

const LANE_NAME_MAX: usize = 12;

/// So many instances of a key wait under an ordinary load, however narrow the picture is.
const QUEUE_SHORT: usize = 6;

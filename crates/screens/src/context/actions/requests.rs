//! Sends commands to the displayed cluster, live or simulated.

use crate::context::Context;
use crate::context::observed::{Observed, Origin};
use crate::effect::UiEffect;
use crate::shell::front_end::FrontEnd;
use epaxos_core::script::command::{ScriptCommand, StepCount};
use epaxos_core::script::service::{Order, ScriptRequest};

impl Context {
    /// Returns what a command means in a monitor, where `step` is that of the player.
    pub(super) fn order_of(&self, command: ScriptCommand) -> Order {
        // A film is a script, whose pictures must not depend on a timer.
        let controls_time = self.waits().is_own && self.front_end() != FrontEnd::Film;
        match command {
            ScriptCommand::Step(StepCount::Some(count @ 1..)) => {
                Order::Step { count, controls_time }
            }
            command => Order::Command(command),
        }
    }

    /// Sends a command to the live cluster, as a script would, also while a replay is shown. Returns the number of the
    /// request.
    pub(crate) fn request_live(&mut self, command: ScriptCommand) -> Option<u64> {
        self.request(Origin::Live, Order::Command(command))
    }

    /// Sends a request that awaits an output. Returns its number, unless the cluster does not exist.
    pub(super) fn request(&mut self, to: Origin, order: Order) -> Option<u64> {
        let Observed { requests, view, .. } = self.timeline.observed_mut(to)?;
        let target = self.selection.target;
        let id = match &order {
            Order::Command(command) => requests.add(command.clone(), target, view),
            Order::Step { count, .. } => {
                requests.add(ScriptCommand::Step(StepCount::Some(*count)), target, view)
            }
            Order::Cancel => {
                requests.note_cancel();
                requests.number()
            }
        };
        self.send(to, id, order);
        Some(id)
    }

    /// Passes a request to its cluster. A branch keeps it until it is served.
    pub(super) fn send(&mut self, to: Origin, id: u64, order: Order) {
        let request = ScriptRequest { id, default_replica: self.selection.target, order };
        match &mut self.timeline.replay {
            Some(replay) if to != Origin::Live => replay.service.receive(request),
            _ => self.feedback.effects.push(UiEffect::Request(request)),
        }
    }
}

//! The log of one replica as a list: its executed instances in its order of execution, and then the
//! waiting ones in the order in which it learned of them.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::ops::Range;

use epaxos_observe::events::log::EntryId;
use epaxos_observe::view::ReplicaView;
use epaxos_protocol::terms::id::InstanceId;
use epaxos_protocol::terms::instance::Phase;

/// The list of one replica. An executed instance has its position in the order of execution, so the
/// positions of different replicas can be compared.
pub(crate) struct Column<'a> {
    pub replica: &'a ReplicaView,
    /// The executed instances that it has not truncated. Those before a truncated one move up to the others.
    executed: Cow<'a, VecDeque<InstanceId>>,
    /// The first waiting instances.
    waiting: Vec<InstanceId>,
}

impl<'a> Column<'a> {
    pub(crate) fn of(replica: &'a ReplicaView) -> Self {
        let mut waiting: Vec<_> = replica.open.iter().take(WAITING_MAX).copied().collect();
        waiting.sort_by_cached_key(|id| arrival(replica, *id));
        let mut executed = Cow::Borrowed(&replica.executed);
        if executed.len() as u64 != replica.in_phase(Phase::Executed) {
            executed.to_mut().retain(|id| !replica.truncated.contains(*id));
        }
        Self { replica, executed, waiting }
    }

    /// Returns the positions that have an instance.
    pub(crate) fn positions(&self) -> Range<u64> {
        let total = self.replica.executed_total();
        total - self.executed.len() as u64..total + self.waiting.len() as u64
    }

    /// Returns the number of instances from a position on.
    pub(crate) fn count_from(&self, position: u64) -> u64 {
        (self.replica.executed_total() + self.replica.open.len() as u64).saturating_sub(position)
    }

    pub(crate) fn get(&self, position: u64) -> Option<InstanceId> {
        let index = usize::try_from(position.checked_sub(self.positions().start)?).ok()?;
        let executed = &self.executed;
        executed.get(index).or_else(|| self.waiting.get(index - executed.len())).copied()
    }

    /// Whether this many waiting instances have arrived since the last execution.
    fn is_stalled_for(&self, count: u64) -> bool {
        let last = self.executed.back().and_then(|id| self.replica.instance(*id));
        let executed_at = last.map(|known| known.since);
        let newer =
            self.waiting.iter().rev().take_while(|id| arrival(self.replica, **id) > executed_at);
        newer.count() as u64 >= count
    }

    pub(crate) fn position(&self, id: InstanceId) -> Option<u64> {
        let known = self.replica.instance(id)?.order.filter(|at| self.get(*at) == Some(id));
        known.or_else(|| self.positions().rfind(|at| self.get(*at) == Some(id)))
    }
}

/// Returns the step in which a replica has learned of an instance.
fn arrival(replica: &ReplicaView, id: InstanceId) -> Option<EntryId> {
    replica.history.get(id)?.first().copied()
}

/// Returns the first visible position of each column. Equal positions share a row, except that no
/// column hides its newest entries, or the instance that it `keeps`. The newest entries are those at the
/// point up to which it has executed, or those at its end if it executes nothing.
pub(super) fn tops(
    columns: &[Column],
    rows: u64,
    keeps: impl Fn(&Column) -> Option<InstanceId>,
    sees_executions: bool,
) -> Vec<u64> {
    let latest = |column: &Column| column.positions().end.saturating_sub(rows);
    let front = |column: &Column| {
        if sees_executions {
            column.replica.executed_total().saturating_sub(1)
        } else {
            latest(column)
        }
    };
    let top = |column: &Column| {
        // Each epoch has its own positions.
        let peers = columns
            .iter()
            .filter(|it| it.replica.membership.number() == column.replica.membership.number());
        let shared = peers.map(|column| latest(column).min(front(column))).max();
        let top = if column.is_stalled_for(rows) {
            latest(column)
        } else {
            shared.unwrap_or(0).min(front(column))
        };
        // The last row may count the instances below it.
        let is_hidden = |at: &u64| {
            let visible = if column.count_from(top) > rows { rows.saturating_sub(1) } else { rows };
            !(top..top + visible).contains(at)
        };
        // In place of a truncated instance, the oldest rows stay. They are the nearest to it.
        let oldest = |id| column.replica.truncated.contains(id).then(|| column.positions().start);
        let kept = keeps(column).and_then(|id| column.position(id).or_else(|| oldest(id)));
        let hidden = kept.filter(is_hidden);
        let around = |at: u64| at.saturating_sub(rows.saturating_sub(1) / 2).min(latest(column));
        let top = hidden.map_or(top, around);
        top.max(column.positions().start)
    };
    columns.iter().map(top).collect()
}

/// The most waiting instances in a list. It bounds the cost of a frame.
const WAITING_MAX: usize = 500;

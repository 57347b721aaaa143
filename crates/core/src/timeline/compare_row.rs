//! One value of two runs.

use epaxos_observe::view::View;
use epaxos_protocol::terms::id::InstanceId;

/// One value, compared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ComparisonRow {
    /// The instance. None if the value belongs to the whole run.
    pub instance: Option<InstanceId>,
    /// What the value is.
    pub label: &'static str,
    /// The value in each run.
    pub values: [String; 2],
}

impl ComparisonRow {
    /// Whether the values differ.
    pub fn differs(&self) -> bool {
        self.values[0] != self.values[1]
    }
}

pub(super) fn row(
    instance: Option<InstanceId>,
    label: &'static str,
    runs: [&View; 2],
    value: impl Fn(&View) -> String,
) -> ComparisonRow {
    ComparisonRow { instance, label, values: runs.map(value) }
}

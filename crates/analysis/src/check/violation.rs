//! Violations of properties.

use std::fmt;

use crate::check::property::Property;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// A violation of a property.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The violated property.
    pub property: Property,
    /// When the violation shows. In a run, this is the number of steps so far, each of which is one
    /// input to a replica with its effects. In a trace file, it is the number `n` of the event.
    /// Violations found only at the end have the number of the last step or event.
    pub at: u64,
    /// The replica at which the violation shows, if it concerns one replica.
    pub replica: Option<ReplicaId>,
    /// The instance that shows the violation, if any.
    pub instance: Option<InstanceId>,
    /// A description of the violation.
    pub sentence: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.property, self.sentence)
    }
}

/// The violations found so far.
#[derive(Clone, Debug, Default)]
pub(super) struct ViolationLog {
    /// The number of the current step or event.
    pub(super) at: u64,
    /// The violations, the first few of each property.
    pub(super) violations: Vec<Violation>,
    /// The histories whose check exceeded its search budget.
    pub(super) undecided: Vec<String>,
}

impl ViolationLog {
    /// Records a violation. A single bug may cause thousands of violations, so the report keeps
    /// only the first few of each property.
    pub(super) fn violation(
        &mut self,
        property: Property,
        replica: impl Into<Option<ReplicaId>>,
        instance: impl Into<Option<InstanceId>>,
        sentence: String,
    ) {
        let mut same = self.violations.iter().filter(|violation| violation.property == property);
        // Every call of `finish` finds the same final violations again.
        let known = same.clone().any(|violation| violation.sentence == sentence);
        if !known && same.by_ref().count() < VIOLATIONS_PER_PROPERTY {
            self.violations.push(Violation {
                property,
                at: self.at,
                replica: replica.into(),
                instance: instance.into(),
                sentence,
            });
        }
    }
}

/// The maximum number of violations kept per property.
const VIOLATIONS_PER_PROPERTY: usize = 8;

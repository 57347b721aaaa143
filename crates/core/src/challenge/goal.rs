//! The parts of a goal and its near misses, in the terms of `expect`, `find` and the checker.

use crate::lesson::expectation::Expectation;
use crate::sim::cluster::SimulatedCluster;
use crate::timeline::goal::Goal;
use epaxos_analysis::check::Property;
use epaxos_observe::control::cluster::Cluster;

/// A sentence for the learner, and the conditions under which it is true.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct GoalPart {
    /// The line in the file, from 1.
    pub line: usize,
    pub text: String,
    expectations: Vec<Expectation>,
    /// The step at which the expectations must hold. Without one, they must hold now.
    moment: Option<Goal>,
    /// The property that the checker must find violated.
    pub violation: Option<Property>,
}

impl GoalPart {
    pub(crate) fn new(line: usize, text: &str) -> Self {
        Self {
            line,
            text: text.to_owned(),
            expectations: Vec::new(),
            moment: None,
            violation: None,
        }
    }

    /// Adds the condition of an `expect` line.
    pub(crate) fn expect(&mut self, line: usize, words: &str) -> Result<(), String> {
        let expectation = Expectation::parse(line, words)?;
        if expectation.is_about_output() {
            return Err("moves print nothing; use trace in place of said".to_owned());
        }
        self.expectations.push(expectation);
        Ok(())
    }

    /// Adds the condition of a `find` line.
    pub(crate) fn find(&mut self, words: &str) -> Result<(), String> {
        match self.moment.replace(Goal::parse(words)?) {
            None => Ok(()),
            Some(_) => Err("a goal has one find; begin another goal for this one".to_owned()),
        }
    }

    /// Adds the condition of a `violation` line.
    pub(crate) fn violates(&mut self, name: &str) -> Result<(), String> {
        let property = Property::ALL.into_iter().find(|own| own.name().eq_ignore_ascii_case(name));
        let names = Property::ALL.map(Property::name).join(", ");
        let unknown = || format!("unknown property \"{name}\"; the properties are {names}");
        match self.violation.replace(property.ok_or_else(unknown)?) {
            None => Ok(()),
            Some(_) => Err("a goal has one violation; begin another goal for this one".to_owned()),
        }
    }

    pub(crate) fn has_conditions(&self) -> bool {
        self.moment.is_some() || self.violation.is_some() || !self.expectations.is_empty()
    }

    /// Whether the part stays true once it has been.
    pub(crate) fn lasts(&self) -> bool {
        self.moment.is_some()
    }

    /// Whether the conditions hold after the last step. `trace` has the lines of the whole run.
    pub(crate) fn holds(&self, cluster: &mut SimulatedCluster, trace: &[String]) -> bool {
        let view = cluster.view();
        let is_now = |moment: &Goal| {
            (!moment.violation || !cluster.violations().is_empty())
                && view.log.iter().next_back().is_some_and(|last| moment.is_seen(last, view))
        };
        // A question can fail, such as one about an instance that does not exist yet.
        self.moment.as_ref().is_none_or(is_now)
            && self.expectations.iter().all(|claim| claim.check(cluster, &[], trace) == Ok(Ok(())))
            && self.violation.is_none_or(|promised| {
                cluster.final_violations().iter().any(|found| found.property == promised)
            })
    }
}

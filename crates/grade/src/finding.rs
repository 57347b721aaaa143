//! A mistake that `grade` has found in a run.

use serde::{Deserialize, Serialize};

use epaxos_protocol::terms::command::Key;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// A mistake of the replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Finding {
    /// What is wrong, in one line.
    pub sentence: String,
    /// The key whose operations show the mistake, if the messages of single instances do not.
    pub key: Option<Key>,
    /// Where to look for it.
    pub cause: Cause,
}

/// The place of a mistake in its run. A saved failure contains it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct Cause {
    /// The name of the broken rule or property.
    pub rule: Option<String>,
    /// The replicas that show the mistake, the most suspect one first.
    pub replicas: Vec<ReplicaId>,
    /// The instances at fault, the most telling one first.
    pub instances: Vec<InstanceId>,
    /// The number of steps after which the mistake shows. `None` is the end of the run.
    pub step: Option<u64>,
}

impl Finding {
    /// Returns the violation of a rule. Its sentence begins with the name of the rule.
    pub(crate) fn breaking(rule: &str, sentence: &str) -> Self {
        let cause = Cause { rule: Some(rule.to_owned()), ..Cause::default() };
        Self { sentence: format!("{rule}: {sentence}"), key: None, cause }
    }

    /// Adds replicas to the cause.
    pub(crate) fn by(mut self, replicas: impl IntoIterator<Item = ReplicaId>) -> Self {
        self.cause.replicas.extend(replicas);
        self
    }

    /// Adds instances to the cause.
    pub(crate) fn involving(mut self, instances: impl IntoIterator<Item = InstanceId>) -> Self {
        for instance in instances {
            if !self.cause.instances.contains(&instance) {
                self.cause.instances.push(instance);
            }
        }
        self
    }

    /// Sets the key.
    pub(crate) fn on(self, key: &Key) -> Self {
        Self { key: Some(key.clone()), ..self }
    }

    /// Sets the step.
    pub(crate) fn after(mut self, step: Option<u64>) -> Self {
        self.cause.step = step;
        self
    }
}

impl From<String> for Finding {
    fn from(sentence: String) -> Self {
        Self { sentence, key: None, cause: Cause::default() }
    }
}

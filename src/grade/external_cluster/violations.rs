//! Violations that do not depend on the expectations of a scenario.

use crate::grade::external_cluster::{ExternalCluster, StartedReplicas};
use epaxos_core::observe::count::counted;
use epaxos_protocol::replica::ReplyOn;

impl ExternalCluster {
    /// Returns the invariants that this run violated.
    pub fn violations(&mut self) -> Vec<String> {
        let found = self.checker.violations().iter();
        let mut found: Vec<_> = found.map(ToString::to_string).collect();
        if self.view.config.reply_on() == ReplyOn::Execute {
            found.extend(self.calls.violations());
        }
        if let Some(StartedReplicas { processes, proxies, .. }) = &mut self.started {
            if let Some(replica) = processes.exited() {
                let errors = processes.last_errors(replica);
                found.push(format!("{replica} exited unexpectedly{errors}"));
            }
            if proxies.rejected() > 0 {
                let messages = counted(proxies.rejected(), "invalid message");
                found.push(format!("the replicas sent {messages}"));
            }
            if proxies.lost() > 0 {
                let messages = counted(proxies.lost(), "message");
                found.push(format!(
                    "{messages} could not be delivered: a running replica does not accept messages \
                     from the others"
                ));
            }
        }
        found
    }
}

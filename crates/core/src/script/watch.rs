//! The command `watch`: the changes that one replica executes, derived from the observed log.

use crate::script::command::WatchRequest;
use crate::script::grammar::errors::with_example;
use crate::script::words::At;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::events::results::{brief, writes};
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::command::{Listing, Outcome, text};
use epaxos_protocol::terms::id::ReplicaId;

impl WatchRequest {
    /// Parses the words after `watch`. The prefix `off` needs a replica after it.
    pub(super) fn parse(words: &[String]) -> Result<Self, String> {
        Ok(match words {
            [] => Self::Show,
            [off] if off == "off" => Self::Off,
            [word] => match word.parse() {
                Ok(At(replica)) => Self::Start(String::new(), Some(replica)),
                Err(_) => Self::Start(word.clone(), None),
            },
            [prefix, at] => {
                let At(replica) = at.parse().map_err(|error| format!("'{at}': {error}"))?;
                Self::Start(prefix.clone(), Some(replica))
            }
            _ => return Err(with_example("too many words", "watch")),
        })
    }

    /// Replaces, ends or describes a watch, and returns the output. `current` is the default replica.
    pub fn perform(
        self,
        watch: &mut Option<Watch>,
        view: &View,
        current: ReplicaId,
    ) -> Result<Vec<String>, String> {
        let none = || "no watch is set; start one, such as watch jobs/ @R1".to_owned();
        match self {
            Self::Off => watch.take().map(|_| Vec::new()).ok_or_else(none),
            Self::Show => watch.as_ref().map(|it| vec![it.state(view)]).ok_or_else(none),
            Self::Start(..) if view.config.external => {
                Err("the executions of these replicas are not visible".to_owned())
            }
            Self::Start(prefix, at) => {
                let replica = at.unwrap_or(current);
                view.check_replica(replica)?;
                Ok(vec![watch.insert(Watch { replica, prefix, next: 0 }).begin_again(view)])
            }
        }
    }
}

/// A watch of a prefix at one replica.
#[derive(Clone, Debug)]
pub struct Watch {
    replica: ReplicaId,
    prefix: String,
    /// The first entry of the log whose changes are not reported.
    next: EntryId,
}

impl Watch {
    /// Returns a line for each change since the last call. If the log lacks some changes, as after a
    /// snapshot, the last line has the present state instead.
    pub fn changes(&mut self, view: &View) -> Vec<String> {
        let mut lines = Vec::new();
        while self.next < view.log.len() {
            let entry = view.log.get(self.next);
            let Some(entry) = entry.filter(|entry| !self.replaces_store(entry)) else {
                lines.push(self.begin_again(view));
                break;
            };
            self.next += 1;
            for event in entry.events().filter(|_| entry.step.replica == self.replica) {
                let Event::Executed { instance, payload, results, .. } = event else { continue };
                let executed = payload.commands().iter().zip(results.iter());
                let changes = executed
                    .flat_map(|(command, result)| writes(command, result))
                    .filter(|write| write.key().starts_with(&self.prefix));
                lines
                    .extend(changes.map(|it| format!("watch {}: {it} ({instance})", self.replica)));
            }
        }
        lines
    }

    /// Skips to the end of the log, and returns the state there.
    pub fn begin_again(&mut self, view: &View) -> String {
        self.next = view.log.len();
        self.state(view)
    }

    fn replaces_store(&self, entry: &Entry) -> bool {
        entry.step.replica == self.replica
            && (matches!(
                entry.step.input,
                StepInput::Restart | StepInput::Load(_) | StepInput::Show(_)
            ) || entry.events().any(|event| matches!(event, Event::SnapshotInstalled { .. })))
    }

    fn state(&self, view: &View) -> String {
        let replica = view.replica(self.replica);
        let page = brief(&Outcome::Listed(replica.store.page(&Listing::of(&self.prefix)).into()));
        let unseen = match replica.omitted.keys {
            0 => String::new(),
            keys => format!(", but the monitor lacks {} of the store", counted(keys, "key")),
        };
        format!("watch {}: {} has {page}{unseen}", self.replica, text(self.prefix.as_bytes()))
    }
}

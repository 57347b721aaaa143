//! The messages between a replica and a monitor in another process. The names of their fields and
//! variants belong to the [encoding](epaxos_observe::events::encoding).

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::replica::driver::UserOperation;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent, Step};
use epaxos_observe::events::encoding::FORMAT;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};

/// Returns the version of these messages. Both ends of a session need the same.
pub(crate) fn format() -> String {
    FORMAT.to_owned()
}

/// How often a monitor shows that it still runs, with an [acknowledgement](MonitorRequest::Acknowledge) of nothing.
pub(crate) const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);

/// A request of a monitor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum MonitorRequest {
    /// The monitor has processed events of this weight.
    Acknowledge {
        weight: u64,
        /// The largest backlog that the monitor accepts. `None` means every event.
        limit: Option<u64>,
    },
    /// Execute an operation, and return its result under this number.
    Execute(u64, UserOperation),
    /// Return the step that an input would cause now, under this number.
    Preview(u64, PendingInput),
    /// The monitor leaves on purpose, and its conditions end at once. The result has this number.
    Leave(u64),
}

/// A report of a replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::large_enum_variant, reason = "most reports are events")]
pub(crate) enum MonitorReport {
    /// The first report.
    Welcome(Box<Welcome>),
    /// The replica has reported its state, unless it has taken no steps.
    Begin,
    /// An event. It follows all its causes at this replica.
    Event(ClusterEvent),
    /// The result of the request with this number. It follows all events of the operation. An error
    /// is a sentence.
    Result(u64, Result<Option<Box<Step>>, String>),
}

/// What a monitor needs to know before the first event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Welcome {
    /// The replica that answers.
    pub id: ReplicaId,
    /// A number that no other process has.
    pub process: u128,
    pub config: ClusterConfig,
    pub conditions: NetworkConditions,
    /// The last message from each replica that has arrived before the state that follows.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub causes: Vec<MessageId>,
}

#[cfg(test)]
mod tests {
    use serde_json::{from_str, json, to_value};

    use super::*;
    use epaxos_observe::events::encoding::{decode, encode};

    /// A monitor of another release uses these names.
    #[test]
    fn messages_keep_their_names() {
        let id = r#"{"sender": 0, "number": 5, "copy": 0}"#;
        let operations = format!(
            r#"[{{"Deliver": {id}}}, {{"Drop": {id}}}, {{"Duplicate": [{id}, {id}]}}, "Wake", "Crash",
            "Restart", {{"Reconnect": 6}}, {{"SetClock": 9}}, "ArmBreakpoints", "ClearBreakpoint"]"#
        );
        assert_eq!(from_str::<Vec<UserOperation>>(&operations).unwrap().len(), 10);
        let conditions = UserOperation::SetConditions(Box::default());
        let requests = [
            MonitorRequest::Acknowledge { weight: 1, limit: Some(2) },
            MonitorRequest::Execute(3, UserOperation::Wake),
            MonitorRequest::Preview(4, PendingInput::Wake(ReplicaId(1))),
        ];
        let expected = json!([
            {"Acknowledge": {"weight": 1, "limit": 2}}, {"Execute": [3, "Wake"]},
            {"Preview": [4, {"Wake": 1}]},
        ]);
        assert_eq!(to_value(requests).unwrap(), expected);
        assert!(to_value(conditions).unwrap()["SetConditions"].is_object());

        let (config, conditions) = (ClusterConfig::new(3), NetworkConditions::default());
        let first = Welcome { id: ReplicaId(1), process: 2, config, conditions, causes: vec![] };
        let later = Welcome { causes: vec![from_str(id).unwrap()], ..first.clone() };
        assert_eq!(to_value(later).unwrap()["causes"][0]["number"], 5);
        assert_eq!(decode(&encode(&first)), Some(first.clone()));
        let welcome = &to_value(MonitorReport::Welcome(first.into())).unwrap()["Welcome"];
        assert!(welcome.as_object().unwrap().keys().eq(["id", "process", "config", "conditions"]));
        let mut config = welcome["config"].as_object().unwrap().keys();
        assert!(
            ["options", "batch", "endpoints", "external"]
                .iter()
                .all(|it| config.any(|own| own == it))
        );
        let reports = r#"["Begin", {"Event": "Armed"}, {"Result": [3, {"Err": "no"}]}]"#;
        assert_eq!(from_str::<Vec<MonitorReport>>(reports).unwrap().len(), 3);
    }
}

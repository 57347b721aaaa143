//! Converts network conditions to script commands and back, for recordings.

use crate::script::command::ScriptCommand;
use crate::script::faults::{self, check_rule_count};
use crate::script::topology;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::links::{LinkId, PerLink};
use epaxos_protocol::terms::id::ReplicaId;

/// Returns the commands that create these conditions in a new cluster. Omits breakpoints, because
/// they do not affect messages.
pub(crate) fn to_commands(conditions: &NetworkConditions) -> Vec<String> {
    let mut lines = Vec::new();
    if conditions.seed != 0 {
        lines.push(format!("seed {}", conditions.seed));
    }
    lines.extend(
        conditions.holds.iter().map(|filter| format!("hold {filter}").trim_end().to_owned()),
    );
    lines.extend(conditions.cuts.iter().map(|LinkId { from, to }| format!("cut {from} {to}")));
    lines.extend(per_link("loss", &conditions.loss, |percent| percent.to_string()));
    lines.extend(per_link("dup", &conditions.duplicates, |percent| percent.to_string()));
    lines.extend(per_link("delay", &conditions.link_delays, |delay| delay.to_string()));
    let delays = conditions.delays.iter();
    lines.extend(delays.map(|(filter, delay)| format!("delay {delay} {filter}")));
    lines.extend(
        conditions.topology.iter().map(|it| format!("topology {}", topology::to_words(it))),
    );
    lines.extend(conditions.slow.hop().map(|_| format!("slow {}", conditions.slow)));
    if conditions.paused {
        lines.push("pause".to_owned());
    }
    lines
}

fn per_link<T: Copy + Default + PartialEq>(
    verb: &str,
    values: &PerLink<T>,
    word: impl Fn(T) -> String,
) -> Vec<String> {
    let all = (values.all() != T::default()).then(|| format!("{verb} {}", word(values.all())));
    let own = values
        .exceptions()
        .map(|(LinkId { from, to }, value)| format!("{verb} {} {from} {to}", word(value)));
    all.into_iter().chain(own).collect()
}

/// Returns the conditions that these commands create in a cluster of `replicas`.
pub(crate) fn from_commands<T: AsRef<str>>(
    lines: &[T],
    replicas: usize,
) -> Result<NetworkConditions, String> {
    let mut conditions = NetworkConditions::default();
    for line in lines {
        let line = line.as_ref();
        let command = ScriptCommand::parse(line).map_err(|error| error.to_string())?;
        match command.ok_or_else(|| "the command is empty".to_owned())? {
            ScriptCommand::Pause => conditions.paused = true,
            ScriptCommand::Hold(rule) => {
                check_rule_count(conditions.holds.len())?;
                conditions.holds.push(rule);
            }
            ScriptCommand::Network(change) => {
                let is_unknown = |id: &ReplicaId| id.index() >= replicas;
                if let Some(id) = change.replicas().into_iter().find(is_unknown) {
                    return Err(format!("unknown replica {id}"));
                }
                conditions = faults::changed(&change, &conditions, replicas)?;
            }
            other => return Err(format!("\"{other}\" does not set network conditions")),
        }
    }
    // A cluster keeps its topology when it grows.
    let larger = conditions.topology.as_ref().filter(|it| it.sites.len() > replicas);
    larger.map_or(Ok(()), |topology| topology.check_size(replicas))?;
    Ok(conditions)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::script::faults::RULES_MAX;

    #[test]
    fn conditions_survive_the_conversion_to_commands() {
        let lines = [
            "seed 7",
            "hold",
            "hold kind=Commit from=R0",
            "cut R0 R2",
            "loss 10",
            "loss 0 R0 R1",
            "dup 5 R1 R2",
            "delay 5ms..40ms",
            "delay 1s R2 R0",
            "delay 10s kind=Commit",
            "topology A-B=10ms A-C=20ms500us B-C=1s jitter=2ms",
            "slow 1s500ms",
            "pause",
        ];
        let conditions = from_commands(&lines, 3).expect("valid conditions");
        assert_eq!(to_commands(&conditions), lines);
        assert_eq!(to_commands(&NetworkConditions::default()), Vec::<String>::new());
        assert!(from_commands(&["cut R0 R7"], 3).is_err());
        assert!(from_commands(&["settle"], 3).is_err());
    }

    #[test]
    fn the_number_of_rules_is_limited() {
        for verb in ["hold", "delay 1s"] {
            let lines: Vec<_> =
                (0..=RULES_MAX).map(|slot| format!("{verb} instance=R0.{slot}")).collect();
            let conditions = from_commands(&lines[1..], 3).expect("the maximum number of rules");
            assert_eq!(to_commands(&conditions).len(), RULES_MAX);
            let error = from_commands(&lines, 3).unwrap_err();
            assert!(error.starts_with("the maximum of 100 such rules"), "{error}");
        }
    }
}

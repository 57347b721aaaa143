//! The meaning of a sign that contains numbers, such as the ballot `b3.R0`. The glossary has only one example of each.

use epaxos_protocol::event::Rule;
use epaxos_protocol::terms::id::{Ballot, InstanceId, MessageId};

/// Explains a ballot, a rule of recovery, an instance, an added dependency, a message or a step.
pub(super) fn explain(word: &str) -> Option<String> {
    if let Ok(ballot @ Ballot { round, replica }) = word.to_lowercase().parse() {
        return Some(format!(
            "{ballot}: Ballot number {round}, owned by {replica}. A leader begins with number 0, and each recovery \
             takes a higher one."
        ));
    }
    if let Some(rule) = Rule::ALL.into_iter().find(|rule| rule.name().eq_ignore_ascii_case(word)) {
        return Some(format!(
            "{}: The rule by which a recovery continues if {}.",
            rule.name(),
            rule.finding()
        ));
    }
    if let Ok(id @ InstanceId { replica, slot }) = word.parse() {
        return Some(format!(
            "{id}: The instance in slot {slot} of the row that {replica} leads. why {id} explains it."
        ));
    }
    if let Some(id) = word.strip_prefix('+').and_then(|id| id.parse::<InstanceId>().ok()) {
        return Some(format!(
            "+{id}: A dependency on {id} that the leader has not proposed. A replica has added it."
        ));
    }
    if let Ok(id @ MessageId { sender, number, copy }) = word.parse() {
        let what = if copy > 0 { "A duplicate of message" } else { "Message" };
        return Some(format!(
            "{id}: {what} number {number} among those that {sender} has sent. why {id} explains it."
        ));
    }
    let step: u64 = word.strip_prefix('#')?.parse().ok()?;
    Some(format!("#{step}: Step number {step}, as the trace counts from 0. goto #{step} shows it."))
}

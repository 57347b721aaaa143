//! Describes the answers of a survey.

use crate::client::discovery::{Survey, SurveyAnswer};
use crate::net::client::members::MemberState;
use epaxos_protocol::terms::id::ReplicaId;

/// Returns the state of a member in one word, and the details.
pub fn state(survey: &Survey, id: ReplicaId) -> (&'static str, Option<String>) {
    let waiting = format!("an empty replica waits; admit it with 'members replace {id}'");
    let waiting = survey.newcomer(id).map(|_| waiting);
    let Some((_, it)) = survey.member(id) else {
        return ("unreachable", waiting.or(survey.of(id).next_back().map(absence)));
    };
    let seal = it.membership.seal.as_deref();
    let word = match seal {
        _ if it.trouble.is_some() => "excluded",
        _ if it.is_lagging => "fetching",
        _ if it.is_joining() => "joining",
        Some(seal) if seal.decision.is_some() => "draining",
        Some(seal) if seal.vote.is_some() => "voted",
        Some(_) => "sealed",
        None if it.epoch() < survey.latest().map_or(0, MemberState::epoch) => "behind",
        None => "working",
    };
    let snapshot = it.snapshot.map(|(parts, all)| format!("{parts} of {all} parts of a snapshot"));
    let withholding =
        it.withholds.then(|| "it stays out of a recovery while another member lags".to_owned());
    (word, it.trouble.as_ref().map(ToString::to_string).or(snapshot).or(waiting).or(withholding))
}

/// Says why an answer is not that of a member.
pub(super) fn absence(answer: &SurveyAnswer) -> String {
    match &answer.state {
        Err(error) => error.to_string(),
        Ok(it) if it.is_joining() => "it waits to join".to_owned(),
        Ok(it) => it
            .trouble
            .as_ref()
            .map_or("the replica there has other data".to_owned(), ToString::to_string),
    }
}

/// Says why a survey has found no member.
pub fn silence(survey: &Survey) -> String {
    let reasons = survey.answers.iter().map(|it| format!("{}: {}", it.address, absence(it)));
    format!("no member has answered: {}", reasons.collect::<Vec<_>>().join("; "))
}

#[cfg(test)]
mod tests {
    use epaxos_protocol::terms::epoch::Membership;

    use super::*;
    use crate::net::peers::handshake::LogIncarnation;
    use crate::net::peers::handshake::history::Roster;

    #[test]
    fn a_member_that_withholds_says_so() {
        let (id, mut founders) = (ReplicaId(0), Roster::default());
        founders.0[0] = Some(LogIncarnation(1));
        let member = MemberState {
            replica: id,
            membership: Membership::FOUNDER.into(),
            latest: None,
            endpoints: ["a:1", "b:2", "c:3"].map(str::to_owned).into(),
            founders,
            is_lagging: false,
            withholds: true,
            snapshot: None,
            trouble: None,
            start: 0,
        };
        let answers = vec![SurveyAnswer { id, address: "a:1".to_owned(), state: Ok(member) }];
        let reason = "it stays out of a recovery while another member lags".to_owned();
        assert_eq!(state(&Survey { answers }, id), ("working", Some(reason)));
    }
}

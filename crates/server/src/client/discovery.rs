//! Finds the present members of a cluster, from addresses that may be outdated.

use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;

use crate::net::client::CallError;
use crate::net::client::members::{MemberState, MembersError, describe};
use crate::net::peers::handshake::history::Roster;
use crate::security::credentials::Credentials;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// What the replicas of a cluster say about their members.
#[derive(Clone, Debug, Default)]
pub struct Survey {
    /// The answers, in the order of the questions.
    pub answers: Vec<SurveyAnswer>,
}

/// The result of one question in a [`Survey`].
#[derive(Clone, Debug)]
pub struct SurveyAnswer {
    /// The replica that was expected.
    pub id: ReplicaId,
    /// The address that was asked.
    pub address: String,
    /// The state of the replica there.
    pub state: Result<MemberState, MembersError>,
}

impl Survey {
    /// Asks the replicas in these lists of addresses, and the members that they name. Each gets the time
    /// `limit`.
    pub async fn take(
        lists: &[&[String]],
        credentials: Option<&Credentials>,
        limit: Duration,
    ) -> Self {
        let numbered = |list: &[String]| ReplicaId::all(REPLICAS_MAX).zip(list.to_vec());
        let mut next: Vec<_> = lists.iter().flat_map(|list| numbered(list)).collect();
        let (mut asked, mut calls, mut survey) =
            (Vec::new(), FuturesUnordered::new(), Self::default());
        loop {
            for question in next.drain(..) {
                if !asked.contains(&question) && asked.len() < QUESTIONS_MAX {
                    asked.push(question.clone());
                    let (id, address) = question;
                    calls.push(async move {
                        let state = describe(&address, id, credentials, limit).await;
                        SurveyAnswer { id, address, state }
                    });
                }
            }
            if calls.is_empty() {
                return survey;
            }
            survey.answers.extend(calls.by_ref().collect::<Vec<_>>().await);
            survey.answers.sort_by_key(|it| {
                asked.iter().position(|(id, at)| (*id, at) == (it.id, &it.address))
            });
            if let Some(latest) = survey.latest() {
                let may_differ = |id| latest.epoch() > 0 || survey.of(id).next().is_none();
                let listed = numbered(&latest.endpoints);
                next.extend(
                    listed.filter(|(id, _)| may_differ(*id) && survey.member(*id).is_none()),
                );
            }
        }
    }

    /// Like [`take`](Self::take), for a caller that cannot go on without an answer. One silent replica delays it
    /// only briefly. If none answers in that time, it asks again, and gives each the time `limit`.
    pub async fn take_patiently(
        known: &[String],
        credentials: Option<&Credentials>,
        limit: Duration,
    ) -> Self {
        let survey = Self::take(&[known], credentials, LOOKUP_TIMEOUT).await;
        if survey.is_silent() { Self::take(&[known], credentials, limit).await } else { survey }
    }

    /// Whether no replica has named the members, but one may only be slow.
    pub fn is_silent(&self) -> bool {
        let may_be_slow = |answer: &SurveyAnswer| {
            matches!(answer.state, Err(MembersError::Call(CallError::Unreachable(_))))
        };
        self.latest().is_none() && self.answers.iter().any(may_be_slow)
    }

    /// Returns the answer with the latest epoch. If several clusters answer, the one with most working replicas counts.
    pub fn latest(&self) -> Option<&MemberState> {
        let states = || self.answers.iter().filter_map(|it| it.state.as_ref().ok());
        let kin = |one: &MemberState| {
            states()
                .filter(|it| it.trouble.is_none() && it.founders.overlaps(&one.founders))
                .count()
        };
        // In epoch 0, a replica that has just moved has a configuration of its own.
        let alike = |one: &MemberState| states().filter(|it| it.endpoints == one.endpoints).count();
        let informed = states().filter(|it| !it.is_joining() || it.latest.is_some());
        informed.rev().max_by_key(|it| {
            (kin(it), it.epoch(), it.trouble.is_none(), it.membership.number(), alike(it))
        })
    }

    /// Returns the [addresses](Self::addresses) or else the `known` ones, and the IDs whose address is foreign.
    pub(super) fn directory(&self, known: &[String]) -> (Vec<String>, ReplicaSet) {
        let addresses = self.addresses().unwrap_or_else(|| known.to_vec());
        let numbered = ReplicaId::all(REPLICAS_MAX).zip(&addresses);
        let foreign = numbered.filter(|(_, at)| self.is_foreign(at)).map(|(id, _)| id).collect();
        (addresses, foreign)
    }

    /// Returns the answers for one ID.
    pub(crate) fn of(&self, id: ReplicaId) -> impl DoubleEndedIterator<Item = &SurveyAnswer> {
        self.answers.iter().filter(move |it| it.id == id)
    }

    /// Returns where a member of the latest epoch has answered, and its state.
    pub(crate) fn member(&self, id: ReplicaId) -> Option<(&str, &MemberState)> {
        let latest = self.latest()?;
        let incarnation = latest.members().get(id.index())?.incarnation;
        let mut states = self.of(id).filter_map(|it| Some((&*it.address, it.state.as_ref().ok()?)));
        states.find(|(_, it)| {
            it.membership.incarnation == incarnation
                && (it.is_joining() || it.founders.overlaps(&latest.founders))
        })
    }

    /// Returns a replica with this ID that waits for an epoch to name it.
    pub(crate) fn newcomer(&self, id: ReplicaId) -> Option<&MemberState> {
        let named = self.member(id).map(|(_, it)| it.membership.incarnation);
        let mut states = self.of(id).filter_map(|it| it.state.as_ref().ok());
        states.find(|it| it.is_joining() && Some(it.membership.incarnation) != named)
    }

    /// Returns the members that have started the latest epoch. Only the word of another one shows that the
    /// start is on the disk.
    pub(crate) fn started(&self) -> ReplicaSet {
        let epoch = self.latest().map_or(0, MemberState::epoch);
        let members = ReplicaId::all(REPLICAS_MAX).filter_map(|id| Some(self.member(id)?.1));
        let present = members.filter(|it| it.membership.number() == epoch);
        present.flat_map(|it| it.membership.started.without(it.replica.into()).iter()).collect()
    }

    /// Whether the replica at this address has other data than the members. In epoch 0 it must also belong to a
    /// cluster that works: a founder that has met nobody shares no founder with the others either.
    pub(crate) fn is_foreign(&self, address: &str) -> bool {
        let Some(latest) = self.latest() else { return false };
        let works_elsewhere = |it: &MemberState| {
            it.trouble.is_none() && it.founders.is_foreign_to(&latest.founders, it.endpoints.len())
        };
        let mut strangers = self.strangers(&latest.founders).filter(|it| it.address == address);
        strangers.any(|it| latest.epoch() > 0 || it.state.as_ref().is_ok_and(works_elsewhere))
    }

    /// Returns the answers of replicas that neither have these founders nor wait to join.
    pub(crate) fn strangers(&self, founders: &Roster) -> impl Iterator<Item = &SurveyAnswer> {
        let differs = move |it: &MemberState| !it.is_joining() && !it.founders.overlaps(founders);
        self.answers.iter().filter(move |it| it.state.as_ref().is_ok_and(differs))
    }

    /// Returns the addresses of the members, unless they have never changed. An address at which a member has
    /// answered stays: a client may reach it through a forwarded port.
    pub fn addresses(&self) -> Option<Vec<String>> {
        let listed = &self.latest().filter(|it| it.epoch() > 0)?.endpoints;
        let address =
            |id: ReplicaId| self.member(id).map_or(&*listed[id.index()], |(at, _)| at).to_owned();
        Some(ReplicaId::all(listed.len()).map(address).collect())
    }
}

/// Returns the addresses of the present members. These are the `known` ones, unless a replica there knows better.
/// Also returns the IDs at whose addresses a foreign replica runs.
pub async fn find_members(
    known: &[String],
    credentials: Option<&Credentials>,
) -> (Vec<String>, ReplicaSet) {
    Survey::take(&[known], credentials, LOOKUP_TIMEOUT).await.directory(known)
}

/// How long a client waits for the members that one replica knows.
pub(super) const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);

/// Ends a survey in which replicas keep naming further addresses.
const QUESTIONS_MAX: usize = 8 * REPLICAS_MAX;

//! Leads a cluster to the members of a goal. Each round begins with what the replicas say, so a repeated
//! command continues where an interrupted one has stopped.
//!
//! Once a change may have begun, the command keeps the processes that it has chosen. If another change then
//! leaves its goal unmet, it fails. It thus never undoes later work.

mod plan;
mod words;

use std::time::Duration;

use tokio::time::{Instant, sleep};

pub use self::plan::Goal;
use self::plan::{Target, newcomer_at, not_joining};
pub use self::words::{silence, state};
use crate::client::discovery::Survey;
use crate::net::client::CallError;
use crate::net::client::members::{ANSWER_TIMEOUT, MemberState, MembersError, change};
use crate::net::peers::handshake::history::Roster;
use crate::security::credentials::Credentials;
use epaxos_protocol::terms::epoch::{ChangeRequest, Member, member_list, member_name};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The state of one command.
pub struct Change<'a> {
    goal: Goal,
    credentials: Option<&'a Credentials>,
    /// The processes that the goal means, once they are final.
    target: Option<Target>,
    /// The last epoch that the command has seen, and the members that it wants next.
    wanted: Option<ChangeRequest>,
    /// Whether that change may have begun.
    has_begun: bool,
    /// The IDs that get another incarnation or endpoint.
    new: ReplicaSet,
    /// The identity of the cluster at the addresses of `--config`.
    founders: Option<Roster>,
    /// The last line of progress.
    said: String,
    on_progress: &'a (dyn Fn(&str) + Sync),
}

/// The result of one round.
enum Round {
    Done,
    /// The replicas work, and are in this state.
    Waiting(String),
    /// The next change cannot begin, for this reason.
    Refused(String),
}

impl<'a> Change<'a> {
    /// Returns a command that passes each line of its progress to `on_progress`.
    pub fn new(
        goal: Goal,
        credentials: Option<&'a Credentials>,
        on_progress: &'a (dyn Fn(&str) + Sync),
    ) -> Self {
        let (wanted, has_begun, new, said) = Default::default();
        Self {
            goal,
            credentials,
            target: None,
            wanted,
            has_begun,
            new,
            said,
            on_progress,
            founders: None,
        }
    }

    /// Returns the survey that shows the goal: its epoch is established, and its new members have started.
    pub async fn run(mut self, known: &[String], limit: Duration) -> Result<Survey, String> {
        let (start, mut refused_since, mut found) = (Instant::now(), None, Vec::new());
        loop {
            let wanted = if let Goal::Apply(endpoints) = &self.goal { &endpoints[..] } else { &[] };
            let survey =
                Survey::take(&[wanted, known, &found], self.credentials, ANSWER_TIMEOUT).await;
            let round = if let Some(why) = self.doubt(known, &survey, start.elapsed()).await {
                Round::Refused(why)
            } else {
                found = survey.addresses().unwrap_or(found);
                self.advance(known, &survey).await?
            };
            let is_late = start.elapsed() >= limit;
            match round {
                Round::Done => {
                    if !self.has_begun && self.new.is_empty() {
                        self.say("nothing to change".to_owned());
                    }
                    return Ok(survey);
                }
                Round::Refused(why) if !self.has_begun => {
                    let since = refused_since.get_or_insert_with(Instant::now).elapsed();
                    if since >= GRACE || is_late {
                        return Err(why);
                    }
                    if since > GRACE / 10 {
                        self.say(format!("waiting: {why}"));
                    }
                }
                Round::Refused(state) | Round::Waiting(state) => {
                    if is_late {
                        return Err(format!(
                            "the change has not finished within {} ({state}); the replicas continue with it, so \
                         start those that are down, and repeat this command",
                            humantime::format_duration(limit)
                        ));
                    }
                    refused_since = None;
                    self.say(state);
                }
            }
            sleep((start.elapsed() / 4).clamp(PAUSE_MIN, PAUSE_MAX)).await;
        }
    }

    /// Returns a reason to think that the operator means other replicas than those that have answered.
    async fn doubt(
        &mut self,
        known: &[String],
        survey: &Survey,
        elapsed: Duration,
    ) -> Option<String> {
        let latest = survey.latest()?;
        let wanted = match &self.goal {
            Goal::Apply(wanted) => wanted,
            Goal::Replace(_) if self.target.is_some() => return None,
            // The new replica may be about to start at the silent address.
            Goal::Replace(id) => {
                let is_silent = survey.of(*id).any(|it| it.state.is_err());
                let is_meant =
                    known.get(id.index()).is_none_or(|at| newcomer_at(survey, *id, at).is_some());
                let is_doubtful = match survey.newcomer(*id) {
                    // Only after a while is the configuration more likely to be outdated.
                    Some(_) => !is_meant && elapsed < GRACE / 2,
                    None => survey.started().contains(*id),
                };
                return (is_doubtful && is_silent).then(|| not_joining(survey, *id));
            }
        };
        if self.founders.is_none() && !known.is_empty() {
            let configured = Survey::take(&[known], self.credentials, ANSWER_TIMEOUT).await;
            let Some(latest) = configured.latest() else { return Some(silence(&configured)) };
            self.founders = Some(latest.founders.clone());
        }
        let founders = self.founders.as_ref().unwrap_or(&latest.founders);
        let is_mistaken = !latest.founders.overlaps(founders);
        let mut strangers = survey.strangers(founders);
        let stranger = strangers.find(|it| {
            is_mistaken
                || wanted.contains(&it.address) && it.state.iter().all(|it| it.trouble.is_none())
        })?;
        Some(format!(
            "{} at {} belongs to another cluster; check the addresses",
            stranger.id, stranger.address
        ))
    }

    async fn advance(&mut self, known: &[String], survey: &Survey) -> Result<Round, String> {
        let Some(latest) = survey.latest() else { return Ok(Round::Refused(silence(survey))) };
        let (epoch, present) = (latest.epoch(), latest.members());
        if self.wanted.as_ref().is_some_and(|wanted| wanted.epoch > epoch) {
            return Ok(Round::Waiting(progress(survey, latest)));
        }
        let target =
            self.target.clone().map_or_else(|| self.goal.resolve(known, survey, latest), Ok);
        let planned = target.as_ref().ok().and_then(|it| it.next_members(&present));
        if self.wanted.as_ref().is_some_and(|it| it.epoch < epoch && it.members != present)
            && planned.as_ref() != Some(&present)
        {
            return Err(format!(
                "a concurrent change has won: epoch {epoch} has the members {}; repeat this command if \
                 you still want its change",
                with_endpoints(&present)
            ));
        }
        let (Some(members), Ok(target)) = (planned, target.clone()) else {
            return Ok(Round::Refused(target.err().unwrap_or_default()));
        };
        let is_same_step = self.wanted.as_ref().is_some_and(|it| it.epoch == epoch);
        if let Goal::Replace(id) = self.goal
            && members == present
            && self.wanted.as_ref().is_some_and(|wanted| is_same_step && wanted.members != present)
        {
            // The new replica has vanished. The member that it should replace is no substitute.
            return Ok(Round::Refused(not_joining(survey, id)));
        }
        self.wanted = Some(ChangeRequest { epoch, members: members.clone() });
        let round = self.take_step(survey, latest, members, is_same_step).await?;
        self.target = matches!(round, Round::Waiting(_)).then_some(target).or(self.target.take());
        Ok(round)
    }

    /// Begins the change to these members, or waits for it.
    async fn take_step(
        &mut self,
        survey: &Survey,
        latest: &MemberState,
        members: Vec<Member>,
        is_same_step: bool,
    ) -> Result<Round, String> {
        let (epoch, present) = (latest.epoch(), latest.members());
        let states: Vec<_> =
            ReplicaId::all(present.len()).filter_map(|id| survey.member(id)).collect();
        let is_sealed =
            |it: &MemberState| it.membership.number() == epoch && it.membership.seal.is_some();
        let is_changing = states.iter().any(|(_, it)| is_sealed(it))
            || latest.latest.iter().any(|it| !it.is_established(survey.started()));
        let is_kept = |id: &ReplicaId| {
            let both = members.get(id.index()).zip(present.get(id.index()));
            both.is_some_and(|(new, old)| new.incarnation == old.incarnation)
        };
        let kept: Vec<_> = states.iter().filter(|(_, it)| is_kept(&it.replica)).collect();
        let joining =
            kept.iter().filter(|(_, it)| it.is_joining()).map(|(_, it)| it.replica).collect();
        let differs = |id: &ReplicaId| present.get(id.index()) != Some(&members[id.index()]);
        self.new = self.new | joining | ReplicaId::all(members.len()).filter(differs).collect();
        let waiting = Round::Waiting(progress(survey, latest));
        // Before the first change, each replica has only its own configuration to go by.
        let is_disputed =
            epoch == 0 && states.iter().any(|(_, it)| it.endpoints != latest.endpoints);
        if members == present && !is_disputed {
            // A minority may have missed a change.
            if states.len() <= present.len() / 2 {
                let progress = progress(survey, latest);
                return Ok(Round::Refused(format!("no majority has answered ({progress})")));
            }
            let is_done = self.have_all_started(survey, latest)? && !is_changing;
            return Ok(if is_done { Round::Done } else { waiting });
        }
        let request = ChangeRequest { epoch, members };
        self.has_begun = is_changing || self.has_begun && is_same_step;
        let has_moved = |id: usize| request.members[id] != present[id];
        // A joining member may need the new endpoints to recognize its cluster.
        if is_changing
            || !joining.is_empty() && !kept.iter().any(|(_, it)| has_moved(it.replica.index()))
        {
            return Ok(waiting);
        }
        // A replica that has moved hears no answers yet.
        let receiver = kept.iter().min_by_key(|(_, it)| {
            (it.trouble.is_some(), it.membership.number() < epoch, has_moved(it.replica.index()))
        });
        let Some((address, receiver)) = receiver else {
            return Ok(Round::Refused("no member that would continue has answered".to_owned()));
        };
        self.request(address, receiver.replica, &request).await
    }

    /// Returns whether all new and moved members have started the latest epoch. Fails if one never will.
    fn have_all_started(&self, survey: &Survey, latest: &MemberState) -> Result<bool, String> {
        let Some(epoch) = &latest.latest else { return Ok(true) };
        let mut have_all = true;
        for id in ReplicaSet::all(epoch.members.len()).without(survey.started()).iter() {
            let is_new = self.new.contains(id) || id.index() >= epoch.previous_size;
            let is_meant = is_new || matches!(self.goal, Goal::Apply(_));
            if is_meant
                && let Some(why) = survey.member(id).and_then(|(_, state)| state.stale_copy())
            {
                return Err(format!("epoch {} has begun, but {why}", epoch.number));
            }
            let successor = newcomer_at(survey, id, &epoch.members[id.index()].endpoint);
            if is_new && successor.is_some_and(|it| !epoch.names(id, it.membership.incarnation)) {
                return Err(format!(
                    "{id} has lost its data again before it could start epoch {}; repeat this command",
                    epoch.number
                ));
            }
            have_all &= !is_new;
        }
        Ok(have_all)
    }

    async fn request(
        &mut self,
        address: &str,
        id: ReplicaId,
        request: &ChangeRequest,
    ) -> Result<Round, String> {
        let state = match change(address, id, self.credentials, request).await {
            Ok(()) => format!("{id} begins the change to {}", member_list(&request.members)),
            Err(MembersError::Call(CallError::Untrusted(why))) => {
                return Err(format!("{why}; a change needs the certificate of an operator"));
            }
            Err(MembersError::Overtaken(why)) => why,
            Err(MembersError::Call(why)) if why.may_take_effect() => format!("{id}: {why}"),
            Err(why) => {
                self.has_begun = false;
                return Ok(Round::Refused(format!("{id} refuses the change: {why}")));
            }
        };
        self.has_begun = true;
        Ok(Round::Waiting(state))
    }

    fn say(&mut self, line: String) {
        if line != self.said {
            (self.on_progress)(&line);
            self.said = line;
        }
    }
}

fn progress(survey: &Survey, latest: &MemberState) -> String {
    let states = ReplicaId::all(latest.endpoints.len()).map(|id| match state(survey, id) {
        (word @ "fetching", Some(parts)) => format!("{id} {word} ({parts})"),
        (word, _) => format!("{id} {word}"),
    });
    format!("epoch {}: {}", latest.epoch(), states.collect::<Vec<_>>().join(", "))
}

fn with_endpoints(members: &[Member]) -> String {
    let names = ReplicaId::all(members.len()).zip(members);
    let names =
        names.map(|(id, it)| format!("{} at {}", member_name(id, it.incarnation), it.endpoint));
    names.collect::<Vec<_>>().join(", ")
}

/// How long a refusal must last. A replica may just be starting.
const GRACE: Duration = Duration::from_secs(10);

/// The time between the first two rounds.
const PAUSE_MIN: Duration = Duration::from_millis(20);

/// The time between the rounds of a long change.
const PAUSE_MAX: Duration = Duration::from_millis(500);

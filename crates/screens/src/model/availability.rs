//! Says whether an action is possible now. Lines, keys, clicks, the hints, the palette and the help all ask here.
//!
//! The check refuses an action that belongs elsewhere. An action that only seems to have no effect is not offered, but
//! still performed, since a cluster may be ahead of the screen.

use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::action::PastAction;
use crate::command::action::PlayerAction;
use crate::command::action::ScreenAction;
use crate::command::ids::PaneId;
use crate::command::pane_key::PaneKey;
use crate::command::rates::RateChange;
use crate::command::suggestion;
use crate::model::context::Context;
use crate::model::course::lesson::ActiveLesson;
use crate::model::course::lesson::letters;
use crate::model::faults::is_faulty;
use crate::model::player::Ahead;
use crate::model::showing::Showing;
use epaxos_core::script::command::Inspection;
use epaxos_core::script::command::NetworkChange;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::command::StepCount;
use epaxos_observe::network::links::LinkId;

/// Why an action is of no use now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Obstacle {
    /// It must not be performed, for this reason.
    Refused(String),
    /// The screen does not offer it. The user may still ask for it, since a cluster can be ahead of the screen.
    NoEffect,
}

impl Context {
    pub(crate) fn check(&self, action: &Action) -> Result<(), Obstacle> {
        if !self.front_end().performs(action) {
            return Err(Obstacle::Refused(self.front_end().refusal(action)));
        }
        check_place(self, action).map_err(Obstacle::Refused)?;
        let is_excluded = self.challenge_in_force().is_some_and(|active| {
            active.excludes(action, &self.timeline, &self.selection, self.playback)
        });
        let is_forbidden =
            self.is_read_only() && (action.changes_cluster() || delivers(self, action));
        if is_excluded || is_forbidden || !has_effect(self, action) {
            return Err(Obstacle::NoEffect);
        }
        Ok(())
    }

    /// Whether the screen may offer an action.
    pub(crate) fn allows(&self, action: &Action) -> bool {
        self.check(action).is_ok()
    }
}

/// Refuses an action that belongs elsewhere.
fn check_place(cx: &Context, action: &Action) -> Result<(), String> {
    let is_playing = || cx.playback.is_on() || cx.has_real_time() && cx.player().is_playing();
    match action {
        Action::Past(
            PastAction::Branch(_) | PastAction::WhatIf(..) | PastAction::Experiment(..),
        )
        | Action::Screen(ScreenAction::DraftWhatIf)
        | Action::Find(_)
        | Action::Until(_)
            if cx.challenge_in_force().is_some() =>
        {
            Err("in a challenge, you make every move yourself".to_owned())
        }
        Action::Player(PlayerAction::Stop) if !is_playing() => {
            Err("stop works only after play".to_owned())
        }
        Action::Screen(ScreenAction::Enlarge(PaneId::Lesson)) if !cx.kind.is_course() => {
            Err("no lesson is open; learn lists them".to_owned())
        }
        // The cluster behind the lessons has a say too.
        Action::Reset if !cx.kind.is_course() => check_reset(cx),
        Action::Course(action) => check_in_course(cx, action),
        Action::Past(PastAction::Experiment(_, change, _)) => {
            change.replicas().into_iter().try_for_each(|replica| cx.view().check_replica(replica))
        }
        // A script may name a replica that a later line adds. At a prompt, it is a mistake.
        Action::Cluster(ScriptCommand::Break(query)) => {
            query.replicas().try_for_each(|replica| cx.view().check_replica(replica))
        }
        Action::Cluster(ScriptCommand::Hold(rule)) => {
            rule.replicas().try_for_each(|replica| cx.view().check_replica(replica))
        }
        _ => Ok(()),
    }
}

fn check_in_course(cx: &Context, action: &CourseAction) -> Result<(), String> {
    let has_challenge = cx.course.shown_challenge().is_some();
    let (name, place) = match action {
        CourseAction::Answer(choice) => return check_answer(cx, *choice),
        CourseAction::Undo if !has_challenge => ("undo", "a challenge"),
        CourseAction::Onward(wanted) if !has_challenge => (wanted.label(), "a challenge"),
        CourseAction::Again if !has_challenge && cx.lesson().is_none() => {
            ("again", "a lesson or a challenge")
        }
        CourseAction::Next | CourseAction::Previous if !cx.kind.is_course() => {
            ("this key", "a lesson or a challenge")
        }
        _ => return Ok(()),
    };
    Err(format!("{name} works only in {place}; learn lists them"))
}

fn check_answer(cx: &Context, choice: u8) -> Result<(), String> {
    match cx.lesson().and_then(ActiveLesson::question) {
        Some((_, Some(_))) => Err("only the first answer counts".to_owned()),
        Some((question, None)) if usize::from(choice) < question.choices.len() => Ok(()),
        Some((question, None)) => Err(format!("answer with {}", letters(question))),
        None => {
            let meant = suggestion::abbreviated(&char::from(b'a' + choice).to_string());
            let advice = meant.map(|name| format!("; did you mean {name}?")).unwrap_or_default();
            Err(format!("no open question has this choice{advice}"))
        }
    }
}

/// Returns why the monitor must not replace this cluster.
pub(crate) fn check_reset(cx: &Context) -> Result<(), String> {
    let reason = if cx.is_elsewhere() {
        "reset does not touch replicas in other processes; epaxos-tui alone starts a new cluster"
    } else if cx.kind.hosting().has_data {
        "reset never deletes stored data; for an empty cluster, start without --data"
    } else if !cx.timeline.is_live() && !cx.front_end().is_in_browser() {
        "a recording has no live cluster to reset; epaxos-tui alone starts one"
    } else {
        return Ok(());
    };
    Err(reason.to_owned())
}

/// Whether an action opens a held message, which delivers it.
fn delivers(cx: &Context, action: &Action) -> bool {
    let selection = &cx.selection;
    *action == PaneKey::Open.into()
        && (selection.focused.previews && selection.input.is_some()
            || selection.flight(cx.view()).is_some())
}

fn has_effect(cx: &Context, action: &Action) -> bool {
    match action {
        Action::Cluster(command) => acts_on_cluster(cx, command),
        Action::Player(PlayerAction::Step) => cx.player().can_step(),
        Action::Player(
            PlayerAction::PauseOrRun | PlayerAction::PlayOrStop | PlayerAction::Play,
        ) => cx.ahead() != Ahead::Nothing || cx.animation().is_some(),
        Action::Player(PlayerAction::Faster) => cx.player().can_change_speed(RateChange::Faster),
        Action::Player(PlayerAction::Slower) => cx.player().can_change_speed(RateChange::Slower),
        Action::Past(PastAction::Start) if cx.showing().is_of_challenge() => true,
        Action::Past(PastAction::StepBack | PastAction::PreviousAction | PastAction::Start) => {
            cx.timeline.position().1 > 0
        }
        Action::Past(PastAction::NextAction | PastAction::NextFork) => cx.has_next_step(),
        &Action::NOW => match cx.showing() {
            _ if cx.kind.is_course() => cx.way_back.is_some(),
            Showing::Live | Showing::Demo => false,
            Showing::Recording => cx.has_next_step(),
            _ => true,
        },
        Action::Course(CourseAction::Previous) => {
            cx.lesson().is_some_and(|active| active.page > 0 || cx.is_within_animation())
        }
        Action::Course(CourseAction::List) => cx.course.listed().is_none(),
        Action::Screen(ScreenAction::DraftWhatIf) => !cx.view().log.is_empty(),
        Action::Screen(ScreenAction::Wake) => {
            cx.view().replica(cx.selection.replica()).timer.is_some()
        }
        _ => true,
    }
}

/// Whether the displayed cluster has something to which a command of this kind applies.
fn acts_on_cluster(cx: &Context, command: &ScriptCommand) -> bool {
    let view = cx.view();
    let conditions = &view.conditions;
    let is_held = || view.in_flight.held().next().is_some();
    let has_timer = || view.replicas.iter().any(|replica| replica.timer.is_some());
    match command {
        ScriptCommand::Pause => cx.playback.is_on() || !conditions.paused,
        ScriptCommand::Run => cx.stands_still(),
        ScriptCommand::Step(StepCount::Some(_)) => cx.player().can_step(),
        ScriptCommand::Step(StepCount::All) | ScriptCommand::Round => {
            conditions.paused && is_held()
        }
        ScriptCommand::Deliver(_) | ScriptCommand::Drop(_) | ScriptCommand::Dup(_) => is_held(),
        ScriptCommand::Inspect(Inspection::Preview(_)) => {
            is_held() || conditions.paused && has_timer()
        }
        ScriptCommand::Release(_) => !conditions.holds.is_empty(),
        ScriptCommand::Unbreak(_) => !conditions.breakpoints.is_empty(),
        ScriptCommand::Wake { .. } => has_timer(),
        ScriptCommand::Restart { .. } => view.replicas.iter().any(|replica| !replica.up),
        ScriptCommand::Members { .. } | ScriptCommand::Wipe { .. } => !view.config.external,
        ScriptCommand::Network(NetworkChange::Heal(None)) => {
            LinkId::all(cx.replicas()).any(|link| is_faulty(conditions, link))
        }
        ScriptCommand::Network(NetworkChange::Uncut(_)) => !conditions.cuts.is_empty(),
        _ => true,
    }
}

//! The one rule for which actions the monitor asks about: by their [`Harm`], and by their [`Source`].

use crate::command::action::{Action, PastAction, ScreenAction};
use crate::command::front_end::FrontEnd;
use crate::model::context::{Context, RunKind, Severity};
use epaxos_core::script::command::ScriptCommand;

/// What an action costs if the user has not meant it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Harm {
    None,
    /// It proposes, as any client does.
    Write,
    /// It stops, slows or steps the cluster, so other clients wait.
    Delay,
    /// It causes a fault or a load, or ends one.
    Fault,
    /// It stops, restarts or discards a replica.
    Crash,
    /// It starts a branch.
    Branch,
    Reset,
    Quit,
}

/// The way in which an action has arrived. Some are more likely to be a slip than others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// Any way. Every command passes here on its way to a cluster.
    Any,
    /// A line that the user has begun while the panes had the keys.
    StrayLine,
    /// A letter in the panes.
    Key,
    Click,
}

impl Context {
    pub(crate) fn harm_of(&self, action: &Action) -> Harm {
        let harm = match action {
            Action::Quit => Harm::Quit,
            Action::Reset => Harm::Reset,
            Action::Past(PastAction::Branch(_)) => Harm::Branch,
            Action::Cluster(command) => harm_of_command(command),
            Action::Screen(ScreenAction::CrashOrRestart) => Harm::Crash,
            Action::Pane(key) if key.changes_cluster() => Harm::Fault,
            other if other.changes_cluster() => Harm::Delay,
            _ => Harm::None,
        };
        // In the past, these only move along the recorded steps.
        let steps = matches!(action, &Action::STEP_ALL | Action::Player(_));
        let changes_past = matches!(harm, Harm::Write | Harm::Delay | Harm::Fault)
            && !steps
            && self.change_starts_branch();
        if changes_past { Harm::Branch } else { harm }
    }

    /// Whether the monitor asks before it performs an action.
    pub(crate) fn needs_confirmation(&self, action: &Action, source: Source) -> bool {
        // A program cannot answer, and means what it sends.
        let has_person = matches!(self.front_end(), FrontEnd::Terminal | FrontEnd::Plain);
        match (source, self.harm_of(action)) {
            (Source::Key, Harm::Quit | Harm::Crash | Harm::Branch) => self.is_elsewhere(),
            (Source::StrayLine, Harm::Reset) => true,
            // A simulated cluster has no other clients, and the user can go back in it.
            _ if !self.showing().is_live() => false,
            (Source::StrayLine, Harm::Crash) => true,
            (Source::StrayLine, Harm::Delay | Harm::Fault)
            | (Source::Click, Harm::Write | Harm::Fault | Harm::Crash) => self.is_elsewhere(),
            (Source::Any, Harm::Delay | Harm::Fault | Harm::Crash) => {
                self.kind == RunKind::Attached && has_person && !self.confirmation.has_consent()
            }
            _ => false,
        }
    }

    /// Whether the monitor waits for the repetition of an action.
    pub(crate) fn asks_about(&self, action: &Action) -> bool {
        self.confirmation.is_about(action, self.clock.unwrap_or_default())
    }

    /// Says what the user would repeat, to end a question with.
    pub(crate) fn effect_of_key(&self, action: &Action) -> String {
        match (action, self.harm_of(action)) {
            (_, Harm::Quit) => "quit".to_owned(),
            (_, Harm::Crash) => self.selection.crash_or_restart(self.view()).to_string(),
            (Action::Player(_), _) => "pause or run".to_owned(),
            _ => "start a branch".to_owned(),
        }
    }
}

fn harm_of_command(command: &ScriptCommand) -> Harm {
    use ScriptCommand as Command;
    match command {
        Command::Settle | Command::Sleep(_) | Command::Load(None) => Harm::None,
        Command::Propose { .. } => Harm::Write,
        Command::Pause
        | Command::Run
        | Command::Step(_)
        | Command::Round
        | Command::Deliver(_)
        | Command::Wake { .. } => Harm::Delay,
        Command::Crash { .. } | Command::Wipe { .. } | Command::Members { .. } => Harm::Crash,
        other if other.is_read_only() => Harm::None,
        _ => Harm::Fault,
    }
}

/// Returns whether the actions of one key or click may go ahead. If not, asks the user.
pub(crate) fn confirm_input(cx: &mut Context, actions: &[Action], source: Source) -> bool {
    let doubtful = actions.iter().filter(|action| cx.needs_confirmation(action, source));
    let doubtful: Vec<Action> = doubtful.cloned().collect();
    let Some(first) = doubtful.first() else { return true };
    if doubtful.iter().all(|action| cx.asks_about(action)) {
        // The user has heard that the cluster is elsewhere, so one question is enough.
        if actions.iter().any(|action| cx.needs_confirmation(action, Source::Any)) {
            cx.confirmation.give_consent();
        }
        return true;
    }
    let elsewhere = "the cluster runs in other processes";
    let question = match (source, first) {
        (Source::Click, _) => format!("{elsewhere}; click again to go ahead"),
        (_, Action::Quit) => {
            let fate = if cx.view().config.external { "end with" } else { "continue without" };
            format!("the replicas {fate} the monitor; quit again to leave")
        }
        _ => format!("{elsewhere}; press the key again to {}", cx.effect_of_key(first)),
    };
    ask_to_repeat(cx, doubtful, question);
    false
}

/// Returns whether a command may go to the displayed cluster. If not, asks the user. An action of several commands
/// calls this before its first effect.
pub(in crate::model) fn confirm_command(cx: &mut Context, command: &ScriptCommand) -> bool {
    let action = Action::Cluster(command.clone());
    if !cx.needs_confirmation(&action, Source::Any) {
        return true;
    }
    if cx.asks_about(&action) {
        cx.confirmation.give_consent();
        return true;
    }
    cx.confirmation.ask_for_consent(action, cx.clock.unwrap_or_default());
    let question = format!("{command} affects all clients of this cluster; repeat it to go ahead");
    cx.notify(question, Severity::Bad);
    false
}

/// Shows a question that the repetition of the actions answers.
pub(crate) fn ask_to_repeat(cx: &mut Context, actions: Vec<Action>, question: impl Into<String>) {
    cx.confirmation.ask(actions);
    cx.notify(question, Severity::Bad);
}

/// Withdraws the open question, since the user has done something else.
pub(crate) fn withdraw_question(cx: &mut Context) {
    cx.confirmation.withdraw(cx.clock.unwrap_or_default());
}

//! Released items that the monitor does not use.

pub(crate) mod parsers;

use crate::context::Context;
use crate::context::following::Following;
use crate::context::selection::Selection;
use crate::effect::UiEffect;
use crate::panes::space_time::rows::SpaceTime;
use crate::panes::trace::list::TraceList;
use crate::shell::prompt_command::ScreenCommand;
use crate::shell::row::Row;
use crate::shell::timeline_command::TimelineCommand;
use crate::theme::Theme;
use epaxos_core::timeline::goal::Goal;
use epaxos_protocol::id::ReplicaId;

impl Theme {
    /// Returns the theme that the environment requires: [`Theme::Mono`] if `NO_COLOR` is set.
    #[deprecated = "a front end reads the environment, and chooses the theme"]
    #[allow(clippy::disallowed_methods, reason = "the released behaviour")]
    pub fn of_environment() -> Option<Self> {
        std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty()).then_some(Self::Mono)
    }
}

impl Selection {
    /// Resumes following if the program suspended it.
    #[deprecated = "every action on the cluster sets `follow`"]
    pub fn follow_again(&mut self) {
        if self.follow_suspended {
            self.release();
        }
    }
}

impl TraceList {
    /// Resumes following if the program suspended it.
    #[deprecated = "every action on the cluster sets `follow`"]
    pub fn follow_again(&mut self) {
        if self.follow_suspended {
            self.release();
        }
    }
}

impl SpaceTime {
    /// Resumes following if the program suspended it.
    #[deprecated = "every action on the cluster sets `follow`"]
    pub fn follow_again(&mut self) {
        if self.follow_suspended {
            self.release();
        }
    }
}

impl Context {
    /// Executes a typed command of the screen, or returns why it is invalid.
    #[deprecated = "`App::update` executes a typed line"]
    pub fn execute_screen_command(&mut self, command: ScreenCommand) -> Result<(), String> {
        self.feedback.message = None;
        match command {
            ScreenCommand::Observe(observer) => {
                observer.map_or(Ok(()), |id| self.view.check_replica(id))?;
                self.selection.observer = observer;
            }
            ScreenCommand::Theme(theme) => self.settings.theme = theme,
            ScreenCommand::Speed(rate) => self.set_rate(rate.parse()?),
            ScreenCommand::Time(command) => {
                let named: Vec<ReplicaId> = match &command {
                    TimelineCommand::Find(goal) => goal.replicas().collect(),
                    TimelineCommand::Until(words) => Goal::parse(words)?.replicas().collect(),
                    _ => Vec::new(),
                };
                named.into_iter().try_for_each(|id| self.view.check_replica(id))?;
                self.execute_timeline_command(command)?;
            }
            ScreenCommand::Glossary(word) => self.explain_term(&word)?,
            ScreenCommand::Export(export) => self.feedback.effects.push(UiEffect::Export(export)),
            ScreenCommand::Save(save) => self.feedback.effects.push(UiEffect::Save(save)),
            // These need the panes.
            ScreenCommand::Ui(_)
            | ScreenCommand::Filter(_)
            | ScreenCommand::Demo
            | ScreenCommand::Learn(_)
            | ScreenCommand::Reset => {}
        }
        Ok(())
    }

    /// Selects the replica that receives proposals which name none.
    #[deprecated = "`App::update` executes a typed line, such as `@R2`"]
    pub fn set_target(&mut self, replica: &str) -> Result<(), String> {
        let replica = replica.parse().map_err(|error| format!("{error}"))?;
        self.view.check_replica(replica)?;
        self.choose_target(replica)
    }

    /// Returns the error for a replica that the cluster does not have.
    #[deprecated = "use `View::check_replica`"]
    pub fn unknown_replica(&self, id: ReplicaId) -> String {
        self.view.check_replica(id).err().unwrap_or_default()
    }

    /// Whether a script command can have an effect now. Only its name is known.
    #[deprecated = "the cluster judges its commands"]
    pub fn can_run_script(&self, name: &str) -> bool {
        Row::named(name).map_or(!self.is_read_only(), |row| self.is_available(row))
    }
}

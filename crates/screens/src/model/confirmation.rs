//! The one open question of a run. The user answers it by repeating the action.

pub(crate) mod rule;

use std::time::Duration;

use crate::command::action::Action;

/// What the monitor has asked, and what the user has agreed to.
#[derive(Debug, Default)]
pub(crate) struct Confirmation {
    /// The actions that the question is about. One input may have several, and the repetition of any is the answer.
    about: Vec<Action>,
    /// The time until which the question outlasts other actions. `None` if the next one withdraws it.
    deadline: Option<Duration>,
    /// Whether the user has agreed to disturb an attached cluster.
    has_consent: bool,
}

impl Confirmation {
    /// Opens a question that only the next action can answer.
    pub(crate) fn ask(&mut self, actions: Vec<Action>) {
        self.about = actions;
        self.deadline = None;
    }

    /// Opens the question for consent, or extends it to a further action.
    pub(crate) fn ask_for_consent(&mut self, action: Action, now: Duration) {
        self.withdraw(now);
        self.about.push(action);
        self.deadline = Some(now + CONSENT_TIME);
    }

    /// Whether this action would answer the open question.
    pub(crate) fn is_about(&self, action: &Action, now: Duration) -> bool {
        self.about.contains(action) && self.deadline.is_none_or(|deadline| now < deadline)
    }

    /// Withdraws the question, since the user has done something else. That for consent stays until its deadline, so
    /// that a paste of several commands can be repeated.
    pub(crate) fn withdraw(&mut self, now: Duration) {
        if self.deadline.is_none_or(|deadline| now >= deadline) {
            self.ask(Vec::new());
        }
    }

    pub(crate) fn has_consent(&self) -> bool {
        self.has_consent
    }

    pub(crate) fn give_consent(&mut self) {
        self.has_consent = true;
        self.deadline = None;
    }
}

/// How long the question for consent waits for its answer. A later key is another slip.
const CONSENT_TIME: Duration = Duration::from_secs(30);

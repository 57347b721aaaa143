//! The challenges of the monitor.

use crate::app::App;
use crate::context::position_of;
use epaxos_core::challenge::attempt::Attempt;
use epaxos_core::challenge::{CHALLENGES, Challenge};

impl App {
    /// Lists the built-in challenges among the lessons on the screen.
    #[must_use]
    pub fn with_challenges(mut self) -> Self {
        self.screens.panes.lesson.list_challenges(&self.context.settings.own_challenges);
        self.settle();
        self
    }

    /// Adds a challenge from a file, in place of an earlier one with the same name.
    pub fn add_challenge(&mut self, name: String, challenge: Challenge) {
        let listed = &mut self.context.settings.own_challenges;
        match listed.iter_mut().find(|(own, _)| *own == name) {
            Some((_, earlier)) => *earlier = challenge,
            None => listed.push((name, challenge)),
        }
    }

    /// Returns the name of the challenge that a word means, in capital or small letters.
    pub fn find_challenge(&self, word: &str) -> Option<&str> {
        let listed = &self.context.settings.own_challenges;
        let own = position_of(listed, word).map(|index| listed[index].0.as_str());
        let mut built_in = CHALLENGES.iter().map(|source| source.name);
        own.or_else(|| built_in.find(|name| name.eq_ignore_ascii_case(word)))
    }

    /// Takes the challenge that a word means, if there is one. The cluster waits behind it.
    pub fn take_challenge(&mut self, word: &str) {
        if let Some(name) = self.find_challenge(word).map(str::to_owned) {
            self.learn(None);
            self.screens.panes.lesson.choose_challenge(&name, &mut self.context);
        }
    }

    /// Returns the name of the challenge on the screen.
    pub fn shown_challenge(&self) -> Option<&str> {
        self.screens.panes.lesson.shown_challenge(&self.context).map(|active| active.name.as_str())
    }

    /// Returns the challenge on the screen, before its first move.
    pub fn challenge_start(&self) -> Option<&Attempt> {
        self.screens.panes.lesson.shown_challenge(&self.context).map(|active| &active.start)
    }
}

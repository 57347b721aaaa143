//! Keeps the user's wins, and hands them in.

use std::mem;

use crate::app::App;
use crate::app::stored_wins::{Win, WinStore, Wins};
use crate::context::Severity;
use crate::context::challenge::progress_key;
use crate::effect::UiEffect;
use epaxos_core::challenge::attempt::Attempt;
use epaxos_core::observe::count::counted;
use epaxos_core::timeline::branch_format::token;
use epaxos_core::timeline::link::{self, LinkedLesson};
use epaxos_core::timeline::tree::{BranchId, RunTree};

impl App {
    /// Lets `hand in` add the wins of other monitors, and write a file.
    pub fn set_win_store(&mut self, store: Box<dyn WinStore>) {
        self.win_store = Some(store);
    }

    /// Takes over the wins that the front end has stored.
    pub fn add_wins(&mut self, wins: Wins) {
        for win in wins.0.values() {
            let progress =
                self.context.settings.lessons.entry(progress_key(&win.title)).or_default();
            progress.score = Some(progress.score.map_or(win.moves, |best| best.min(win.moves)));
        }
        self.wins.add(wins);
    }

    /// Returns the wins since the last call, which the front end should store at once.
    pub fn take_new_wins(&mut self) -> Option<Wins> {
        (!self.new_wins.0.is_empty()).then(|| mem::take(&mut self.new_wins))
    }

    pub(crate) fn wins(&self) -> &Wins {
        &self.wins
    }

    pub(super) fn keep_win(&mut self) {
        let is_in_browser = self.context.front_end().is_in_browser();
        let Some(active) = &mut self.context.challenge else { return };
        let Some(attempt) = active.new_win.take() else { return };
        match packed(&active.name, &attempt, is_in_browser) {
            Ok(run) => {
                let title = attempt.challenge().opening().title.clone();
                let moves = usize::try_from(attempt.moves()).unwrap_or(usize::MAX);
                let won = Wins([(active.name.clone(), Win { title, moves, run })].into());
                self.new_wins.add(won.clone());
                self.add_wins(won);
            }
            Err(reason) => {
                self.context.notify(format!("cannot keep this win: {reason}"), Severity::Bad);
            }
        }
    }

    /// Writes all wins to a file. Returns what the user must know beside their text.
    pub(crate) fn write_wins(&mut self) -> Result<Vec<String>, String> {
        let missing = match self.win_store.as_ref().map(|store| store.load()).transpose() {
            Ok(stored) => {
                self.add_wins(stored.unwrap_or_default());
                self.add_wins(self.new_wins.clone());
                self.unstored_wins()
            }
            Err(reason) => Some(format!("Your stored wins are missing: {reason}")),
        };
        if self.wins.0.is_empty() {
            let none = "you have not won a challenge yet; learn lists them";
            return Err(missing.unwrap_or_else(|| none.to_owned()));
        }
        let file = self.win_store.as_ref().map(|store| {
            match store.write_file(&format!("{}\n", self.wins)) {
                Ok(file) => format!("Hand in this text, or the file {file}"),
                Err(reason) => format!("Copy this text, since it has no file: {reason}"),
            }
        });
        Ok(file.into_iter().chain(missing).collect())
    }

    /// Writes, copies and shows all wins as one text. A terminal may ignore the request to copy.
    pub(super) fn hand_in(&mut self) -> Result<(), String> {
        let mut lines = self.write_wins()?;
        let text = self.wins.to_string();
        lines.extend((!lines.is_empty()).then(String::new));
        lines.extend(text.lines().map(str::to_owned));
        let title = format!("For your teacher: {}", counted(self.wins.0.len(), "win"));
        let feedback = &mut self.context.feedback;
        feedback.message = None;
        feedback.output = Some((title, lines));
        feedback.effects.push(UiEffect::Copy(text));
        Ok(())
    }

    /// Names the challenges of which an earlier release has stored only the number of moves.
    fn unstored_wins(&self) -> Option<String> {
        let prefix = progress_key("");
        let won = self.context.settings.lessons.keys().filter_map(|key| key.strip_prefix(&prefix));
        let lacks_run = |title: &&str| self.wins.0.values().all(|win| win.title != *title);
        let titles = won.filter(lacks_run).collect::<Vec<_>>().join("; ");
        (!titles.is_empty())
            .then(|| format!("Win these again, since their moves were not stored: {titles}"))
    }
}

/// Returns the run of an attempt as the end of a link, or as a token.
fn packed(name: &str, attempt: &Attempt, as_link: bool) -> Result<String, String> {
    let mut run = RunTree::new(attempt.view().config.clone());
    run.record_steps(BranchId::MAIN, &attempt.view().log);
    if !as_link {
        return token(&run, BranchId::MAIN);
    }
    let fragment = link::fragment_of(&run, BranchId::MAIN, run.main().len())?;
    Ok(LinkedLesson::new(name.to_owned(), None).added_to(&fragment))
}

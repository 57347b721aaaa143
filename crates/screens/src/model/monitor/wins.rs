//! Keeps the user's wins, and hands them in.

use std::mem;

use crate::model::context::Severity;
use crate::model::course::challenge::progress_key;
use crate::model::effect::UiEffect;
use crate::model::monitor::Monitor;
use crate::model::wins::{Win, Wins};
use epaxos_core::challenge::attempt::Attempt;
use epaxos_core::timeline::branch_format::token;
use epaxos_core::timeline::link::{self, LinkedLesson};
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::text::count::counted;

impl Monitor {
    /// Takes over the wins that the front end has stored.
    pub fn add_wins(&mut self, wins: Wins) {
        for win in wins.0.values() {
            let progress =
                self.context.settings.lessons.entry(progress_key(&win.title)).or_default();
            progress.score = Some(progress.score.map_or(win.moves, |best| best.min(win.moves)));
        }
        self.wins.add(wins);
    }

    /// Returns the effect that stores the wins since the last call.
    pub(super) fn store_new_wins(&mut self) -> Option<UiEffect> {
        (!self.new_wins.0.is_empty()).then(|| UiEffect::StoreWins(mem::take(&mut self.new_wins)))
    }

    pub(crate) fn wins(&self) -> &Wins {
        &self.wins
    }

    pub(crate) fn keep_win(&mut self) {
        let is_in_browser = self.context.front_end().is_in_browser();
        let Some((name, attempt)) = self.context.course.take_win() else { return };
        match packed(&name, &attempt, is_in_browser) {
            Ok(run) => {
                let title = attempt.challenge().opening().title.clone();
                let moves = usize::try_from(attempt.moves()).unwrap_or(usize::MAX);
                let won = Wins([(name, Win { title, moves, run })].into());
                self.new_wins.add(won.clone());
                self.add_wins(won);
            }
            Err(reason) => {
                self.context.notify(format!("cannot keep this win: {reason}"), Severity::Bad);
            }
        }
    }

    /// Writes all wins to a file. Returns what the user must know beside their text.
    pub(crate) fn write_wins(
        &mut self,
        stored: Result<Wins, String>,
        write_file: impl FnOnce(&str) -> Result<String, String>,
    ) -> Result<Vec<String>, String> {
        let missing = match stored {
            Ok(stored) => {
                self.add_wins(stored);
                unstored_wins(self)
            }
            Err(reason) => Some(format!("Your stored wins are missing: {reason}")),
        };
        if self.wins.0.is_empty() {
            let none = "you have not won a challenge yet; learn lists them";
            return Err(missing.unwrap_or_else(|| none.to_owned()));
        }
        let file = match write_file(&format!("{}\n", self.wins)) {
            Ok(file) => format!("Hand in this text, or the file {file}"),
            Err(reason) => format!("Copy this text, since it has no file: {reason}"),
        };
        Ok([file].into_iter().chain(missing).collect())
    }

    /// Completes [`UiEffect::HandIn`]: shows the wins of all monitors as one text, and returns that to copy.
    /// `write_file` writes it to a file, and returns the name. Errors are sentences for the user.
    pub fn hand_in(
        &mut self,
        stored: Result<Wins, String>,
        write_file: impl FnOnce(&str) -> Result<String, String>,
    ) -> Option<String> {
        let written = self.write_wins(stored, write_file);
        let text = written.is_ok().then(|| self.wins.to_string());
        match written {
            Ok(mut lines) => {
                lines.push(String::new());
                lines.extend(text.iter().flat_map(|text| text.lines()).map(str::to_owned));
                let title = format!("For your teacher: {}", counted(self.wins.0.len(), "win"));
                self.context.feedback.clear_message();
                self.show_window(title, lines);
            }
            Err(sentence) => self.context.notify(sentence, Severity::Bad),
        }
        text
    }
}

/// Names the challenges of which an earlier release has stored only the number of moves.
fn unstored_wins(monitor: &Monitor) -> Option<String> {
    let prefix = progress_key("");
    let won = monitor.context.settings.lessons.keys().filter_map(|key| key.strip_prefix(&prefix));
    let lacks_run = |title: &&str| monitor.wins.0.values().all(|win| win.title != *title);
    let titles = won.filter(lacks_run).collect::<Vec<_>>().join("; ");
    (!titles.is_empty())
        .then(|| format!("Win these again, since their moves were not stored: {titles}"))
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

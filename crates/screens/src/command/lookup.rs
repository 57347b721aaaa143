//! Finds the rows of the table.

use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::action::PastAction;
use crate::command::action::PlayerAction;
use crate::command::action::ScreenAction;
use crate::command::row::Row;
use crate::command::table::TOPICS;
use epaxos_observe::text::former_names::Named;

impl Row {
    /// Returns all rows, in the order of the help.
    pub fn all() -> impl Iterator<Item = &'static Row> {
        TOPICS.iter().flat_map(|topic| topic.rows)
    }

    /// Returns the heading of each topic of the help, with its rows.
    pub fn by_topic() -> impl Iterator<Item = (&'static str, &'static [Row])> {
        TOPICS.iter().map(|topic| (topic.heading, topic.rows))
    }

    /// Returns the row with this name or alias, in capital or small letters.
    pub fn named(name: &str) -> Option<&'static Row> {
        let name = name.to_ascii_lowercase();
        // A stored script may be piped or pasted.
        let name = Named::ScriptCommand.present(&name);
        Self::all().find(|row| row.names().any(|own| own.eq_ignore_ascii_case(name)))
    }

    /// Returns the row whose name alone means an action.
    pub(crate) fn meaning(action: &Action) -> Option<&'static Row> {
        Self::all().find(|row| row.action().as_ref() == Some(action))
    }

    /// Returns the row that a user would type in place of a key. A key that toggles has the first of its two.
    pub(crate) fn of_key(action: &Action) -> Option<&'static Row> {
        Self::named(match action {
            Action::Player(PlayerAction::PauseOrRun) => "pause",
            Action::Player(PlayerAction::PlayOrStop) => "play",
            Action::Past(PastAction::StepBack) | Action::Course(CourseAction::Previous) => "back",
            Action::Course(CourseAction::Next) => "next",
            Action::Screen(ScreenAction::ToggleStage) => "stage",
            other => return Self::meaning(other),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::command::line::Line;
    use epaxos_core::script::command::ScriptCommand;

    #[test]
    fn each_name_has_one_row() {
        let mut seen = BTreeSet::new();
        for name in Row::all().flat_map(Row::names) {
            assert!(seen.insert(name), "{name} has two rows");
        }
    }

    #[test]
    fn each_script_command_has_a_row() {
        for (name, _) in ScriptCommand::list() {
            assert_eq!(Row::named(&name).map(Row::name), Some(name.as_str()));
        }
        assert!(Row::all().all(|row| !row.description().is_empty()));
    }

    #[test]
    fn each_row_reads_its_example_or_its_name() {
        for row in Row::all() {
            let text = row.example().unwrap_or(row.name());
            assert_eq!(Line::parse(text).expect(text).expect(text).row.name(), row.name());
        }
    }
}

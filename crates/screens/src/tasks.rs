//! The commands by task. The palette and `help` list them in this order.

/// The place of a command in the lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    task: usize,
    position: usize,
}

impl Place {
    /// The place of a key that only the focused pane has.
    pub const PANE: Self = Self { task: 1, position: 0 };

    /// Returns the place of a command. One without a task comes last.
    pub fn of(name: &str) -> Self {
        places(name).next().unwrap_or(Self { task: TASKS.len() - 1, position: usize::MAX })
    }

    /// Returns the place of a second entry with this name, which is no essential if the name has a task.
    pub fn second(name: &str) -> Self {
        places(name).last().unwrap_or_else(|| Self::of(name))
    }

    pub fn is_essential(self) -> bool {
        self.task == 0
    }

    /// Returns the heading above the command.
    pub fn heading(self) -> &'static str {
        TASKS[self.task].0
    }
}

fn places(name: &str) -> impl Iterator<Item = Place> {
    TASKS.iter().enumerate().filter_map(move |(task, (_, names))| {
        Some(Place { task, position: names.split(' ').position(|other| other == name)? })
    })
}

/// The headings, each with the names of its commands: those of scripts, of the prompt and of keys.
const TASKS: [(&str, &str); 16] = [
    ("Essentials", "put slow load pause step crash why learn demo present reset quit"),
    ("This pane", "explain-pane"),
    ("Read and write", "get del cas txn list watch batch burst"),
    (
        "Step through messages",
        "run pause-or-run round step-all play speed faster slower preview open deliver drop dup \
         duplicate hold hold-kind release wake clock settle sleep",
    ),
    ("Ask and inspect", "why follow-link status order glossary observer next-observer answered"),
    ("Stop at an event", "break unbreak until find cancel"),
    (
        "Cause faults",
        "restart crash-or-restart partition heal heal-all heal-link cut cut-both-ways uncut loss \
         lose-more delay delay-more duplicate-more unreachable reconnect seed",
    ),
    ("Change the cluster", "resize wipe replace topology"),
    (
        "Go back in time, and branch",
        "step-back now start goto previous-action next-action previous-fork next-fork bookmark \
         branch branches switch what-if compare rename-branch delete-branch run-live",
    ),
    (
        "Take a lesson",
        "lesson lessons next-part previous-part answer-a answer-b answer-c answer-d answer-e",
    ),
    (
        "Choose what you see",
        "screen show-overview show-space-time show-graph show-metrics show-store show-log \
         show-faults show-checks next-pane previous-pane full filter theme next-theme",
    ),
    (
        "Change a diagram or the log",
        "zoom-in zoom-out cone fold hide-lane show-lanes matrix waiting walk walk-forward walk-back \
         log-up log-down log-left log-right log-minus log-plus log-hide log-focus log-off \
         log-page-up log-page-down log-escape",
    ),
    ("Save and share", "copy save save! export export! token share"),
    ("Control the monitor", "help palette prompt mouse redraw suspend exit"),
    (
        "Move",
        "go-up go-down go-left go-right go-page-up go-page-down go-half-up go-half-down go-top \
         go-bottom back",
    ),
    ("Edit the line", "enter complete complete-back history-back history-forward"),
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::prompt_command;
    use epaxos_core::script::grammar::ScriptCommand;

    fn commands() -> Vec<String> {
        let script = ScriptCommand::list().into_iter().map(|(name, _)| name);
        script.chain(prompt_command::names().into_iter().map(str::to_owned)).collect()
    }

    #[test]
    fn every_command_has_one_task() {
        for name in commands() {
            let tasks = places(&name).filter(|place| !place.is_essential()).count();
            assert!(places(&name).next().is_some(), "add {name} to TASKS");
            assert!(tasks <= 1, "{name} has {tasks} tasks");
        }
    }

    #[test]
    fn the_tasks_name_only_commands() {
        let commands = commands();
        for name in TASKS[1..].iter().flat_map(|(_, names)| names.split(' ')) {
            assert!(commands.iter().any(|command| command == name), "{name} is no command");
        }
    }
}

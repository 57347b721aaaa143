//! The signs and words of the diagram.

use ratatui::text::Line;

use crate::cells::text;
use crate::cells::theme::Theme;
use epaxos_analysis::diagram::{COLOURS, Fate, Mark};
use epaxos_protocol::terms::id::InstanceId;
use epaxos_protocol::terms::instance::{Path, Phase};

/// Returns the label of a mark on its line. It begins with the sign of the step. Without a colour, a command has
/// only that.
pub(super) fn on_line(mark: &Mark, has_colour: bool) -> String {
    let differs = mark.arrow.is_some_and(|arrow| arrow.differs);
    let mut label = match mark.phase {
        _ if mark.is_crash => CRASH.to_owned(),
        _ if mark.has_fate(Fate::Lost) => LOST.to_owned(),
        _ if mark.has_fate(Fate::InFlight) && differs => format!("{IN_FLIGHT}{DIFFERS}"),
        _ if mark.has_fate(Fate::InFlight) => IN_FLIGHT.to_owned(),
        Some(phase) if has_colour && !executions(mark).is_empty() => {
            executions(mark).iter().map(|_| phase.letter()).collect()
        }
        Some(phase) if differs && has_colour => format!("{DIFFERS}{}", phase.letter()),
        Some(phase) => phase.letter().to_string(),
        None if differs => DIFFERS.to_owned(),
        None => STEP.to_owned(),
    };
    if mark.instance.is_some() && !has_colour {
        return label;
    }
    if let Some(addition) = mark.addition {
        let words = text::cut(&addition.to_string(), ADDITION_COLUMNS_MAX);
        label.push_str(if words.starts_with('+') { "" } else { " " });
        label.push_str(&words);
    }
    let path = mark.path.map(|path| match path {
        Path::Fast => "fast",
        Path::Slow => "slow",
        Path::Recovery => "recovered",
    });
    for words in mark.remark.as_deref().into_iter().chain(path) {
        label.push(' ');
        label.push_str(words);
    }
    label
}

/// Returns the instances that a step executes together, if each gets a letter of its own.
pub(super) fn executions(mark: &Mark) -> &[InstanceId] {
    let has_letters = (2..=COLOURS).contains(&mark.executed.len());
    if has_letters && mark.phase == Some(Phase::Executed) { &mark.executed } else { &[] }
}

/// Explains the signs of these marks, as far as `columns` have room. The unusual ones come first.
pub(super) fn legend(marks: &[Mark], theme: Theme, columns: usize) -> Line<'static> {
    let occurs = |test: &dyn Fn(&Mark) -> bool| marks.iter().any(test);
    let (adds, differs) = if columns >= LONG_LEGEND {
        ("adds a dependency", "reply differs")
    } else {
        ("adds", "differs")
    };
    let unusual = [
        (occurs(&|mark| mark.addition.is_some()), format!("+ {adds}")),
        (
            occurs(&|mark| mark.arrow.is_some_and(|arrow| arrow.differs)),
            format!("{DIFFERS} {differs}"),
        ),
        (occurs(&|mark| mark.has_fate(Fate::InFlight)), format!("{IN_FLIGHT} in flight")),
        (occurs(&|mark| mark.has_fate(Fate::Lost)), format!("{LOST} lost")),
    ];
    let phases = Phase::ALL.map(|phase| {
        (occurs(&|mark| mark.phase == Some(phase)), format!("{} {phase}", phase.letter()))
    });
    let other = (occurs(&|mark| on_line(mark, false) == STEP), format!("{STEP} other step"));
    let mut legend = String::new();
    let meanings = unusual.into_iter().chain(phases).chain([other]);
    for (_, meaning) in meanings.filter(|(is_due, _)| *is_due) {
        let longer = format!("{legend} {meaning} ");
        if text::width(&longer) <= columns {
            legend = longer;
        }
    }
    Line::styled(legend, theme.dim())
}

/// The columns before the words of a client.
pub(super) const CLIENT_ARROW: i32 = 2;

const STEP: &str = "•";
const DIFFERS: &str = "≠";
const IN_FLIGHT: &str = "○";
const LOST: &str = "×";
const CRASH: &str = "✗";

/// The width from which the legend has room for whole phrases.
const LONG_LEGEND: usize = 110;

/// The width of two added dependencies.
const ADDITION_COLUMNS_MAX: usize = 13;

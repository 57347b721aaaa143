//! The panes that a lesson names, to be shown beside its text.

use strum::{Display, EnumString, VariantArray};

/// A pane of the monitor that a lesson can name.
#[derive(Display, EnumString, VariantArray)]
#[strum(serialize_all = "kebab-case", ascii_case_insensitive)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SidePane {
    /// The space-time diagram.
    SpaceTime,
    /// The logs of the replicas, side by side.
    Logs,
    /// The dependency graph.
    Dependencies,
    /// The counters of messages.
    Messages,
    /// The replicas and their links.
    Cluster,
    /// The grid of instances.
    Instances,
    /// The held messages and the timers.
    Deliverable,
    /// The trace.
    Trace,
}

/// Whether a text is meant as a list of panes. In a step, any other text after `panes:` is a sentence,
/// as it was before lessons could name panes.
pub(super) fn is_list(text: &str) -> bool {
    text.split(',').all(|item| !item.trim().contains(' '))
        || names(text).all(|name| name.parse::<SidePane>().is_ok())
}

/// Parses a list of panes.
pub(super) fn parse(text: &str) -> Result<Vec<SidePane>, String> {
    let mut panes = Vec::new();
    for name in names(text) {
        let pane = name.parse().map_err(|_| {
            let all: Vec<_> = SidePane::VARIANTS.iter().map(ToString::to_string).collect();
            format!("unknown pane \"{name}\"; the panes are {}", all.join(", "))
        })?;
        if panes.contains(&pane) {
            return Err(format!("the pane {pane} is named twice"));
        }
        panes.push(pane);
    }
    match panes.len() {
        1..=PANES_MAX => Ok(panes),
        _ => Err(format!("name 1 to {PANES_MAX} panes, such as \"panes: logs, trace\"")),
    }
}

fn names(text: &str) -> impl Iterator<Item = &str> {
    text.split(|sign: char| sign == ',' || sign.is_whitespace()).filter(|name| !name.is_empty())
}

/// The number of panes that fit beside a lesson.
const PANES_MAX: usize = 3;

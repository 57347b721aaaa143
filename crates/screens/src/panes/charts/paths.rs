//! The names and the colours of the paths on the dashboard.

use ratatui::style::Style;

use crate::cells::theme::Theme;
use epaxos_protocol::terms::instance::{Path, Phase};

pub(crate) fn name(path: Path) -> &'static str {
    match path {
        Path::Fast => "fast",
        Path::Slow => "slow",
        Path::Recovery => "recovered",
    }
}

/// A path has the colour of the last phase before its commit, like the messages of that phase.
pub(crate) fn style(path: Path, theme: Theme) -> Style {
    match path {
        Path::Fast => theme.phase(Phase::PreAccepted),
        Path::Slow => theme.phase(Phase::Accepted),
        Path::Recovery => theme.bad(),
    }
}

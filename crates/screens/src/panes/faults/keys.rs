//! The keys of the pane. Each one sends a command that the user can also type.

use crate::command::action::Action;
use crate::command::action::ScreenAction;
use crate::command::keys::KeyContext;
use crate::command::keys::press::char;
use crate::command::keys::table::{ENTER, RIGHT, TableRow, bind};
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;

/// The context of the keys.
pub(crate) const CONTEXT: KeyContext = KeyContext::Pane("faults");

/// The keys.
pub(crate) const KEYS: &[TableRow] = &[
    bind(
        CONTEXT,
        &[char('x')],
        Action::Pane(PaneKey::Cut),
        "cut",
        "Cut the selected link, or restore it",
    ),
    bind(
        CONTEXT,
        &[char('b')],
        Action::Pane(PaneKey::CutBothWays),
        "both",
        "Cut the selected link in both directions, or restore it",
    ),
    bind(
        CONTEXT,
        &[char('L')],
        Action::Pane(PaneKey::LoseMore),
        "lose",
        "Lose more messages on the selected link; after 100%, none",
    ),
    bind(
        CONTEXT,
        &[char('D')],
        Action::Pane(PaneKey::DelayMore),
        "delay",
        "Delay messages on the selected link more; after 2s, not at all",
    ),
    bind(
        CONTEXT,
        &[char('U')],
        Action::Pane(PaneKey::DuplicateMore),
        "dup",
        "Duplicate more messages on the selected link; after 100%, none",
    ),
    bind(
        CONTEXT,
        &[char('c')],
        Action::Screen(ScreenAction::CrashOrRestart),
        "crash/restart",
        "Crash the replica of the selected row, or restart it",
    ),
    bind(CONTEXT, &[char('H')], Action::HEAL_ALL, "heal all", "Remove all faults from all links"),
    bind(
        CONTEXT,
        &[char('0')],
        Action::Pane(PaneKey::HealLink),
        "heal",
        "Remove all faults from the selected link",
    ),
    bind(
        CONTEXT,
        &[ENTER],
        Action::Pane(PaneKey::Open),
        "type",
        "Type a command for the selected link or replica",
    ),
    bind(
        CONTEXT,
        &[RIGHT],
        Action::Pane(PaneKey::Go(Movement::Right)),
        "",
        "Select the next column",
    ),
];

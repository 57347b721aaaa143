//! The keys of the pane. Each one sends a command that the user can also type.

use crate::command::{Movement, UiCommand};
use crate::keys::KeyContext;
use crate::keys::table::{ENTER, RIGHT, TableRow, bind, char};

/// The context of the keys.
pub(crate) const CONTEXT: KeyContext = KeyContext::Pane("faults");

/// The keys.
pub(crate) const KEYS: &[TableRow] = &[
    bind(CONTEXT, &[char('x')], UiCommand::Cut, "cut", "Cut the selected link, or restore it"),
    bind(
        CONTEXT,
        &[char('b')],
        UiCommand::CutBothWays,
        "both",
        "Cut the selected link in both directions, or restore it",
    ),
    bind(
        CONTEXT,
        &[char('L')],
        UiCommand::LoseMore,
        "lose",
        "Lose more messages on the selected link; after 100%, none",
    ),
    bind(
        CONTEXT,
        &[char('D')],
        UiCommand::DelayMore,
        "delay",
        "Delay messages on the selected link more; after 2s, not at all",
    ),
    bind(
        CONTEXT,
        &[char('U')],
        UiCommand::DuplicateMore,
        "dup",
        "Duplicate more messages on the selected link; after 100%, none",
    ),
    bind(
        CONTEXT,
        &[char('c')],
        UiCommand::CrashOrRestart,
        "crash/restart",
        "Crash the replica of the selected row, or restart it",
    ),
    bind(CONTEXT, &[char('H')], UiCommand::HealAll, "heal all", "Remove all faults from all links"),
    bind(
        CONTEXT,
        &[char('0')],
        UiCommand::HealLink,
        "heal",
        "Remove all faults from the selected link",
    ),
    bind(
        CONTEXT,
        &[ENTER],
        UiCommand::Open,
        "type",
        "Type a command for the selected link or replica",
    ),
    bind(CONTEXT, &[RIGHT], UiCommand::Go(Movement::Right), "", "Select the next column"),
];

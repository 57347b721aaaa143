//! The default key bindings. The palette, the key bar and `help` show their texts.

use crate::command::{Movement, UiCommand};
use crate::ids::Screen;
use crate::input::KeyCode;
use crate::keys::context::KeyContext;
use crate::keys::press::KeyPress;

/// A row of the table. See [`Binding`](crate::keys::Binding) for the fields.
pub(crate) struct TableRow {
    pub context: KeyContext,
    pub keys: &'static [KeyPress],
    pub command: UiCommand,
    pub hint: &'static str,
    pub about: &'static str,
}

/// Returns the key of a character.
pub(crate) const fn char(c: char) -> KeyPress {
    KeyPress { code: KeyCode::Char(c), ctrl: false }
}

/// Returns the key of a character with Ctrl.
pub(crate) const fn ctrl(c: char) -> KeyPress {
    KeyPress { code: KeyCode::Char(c), ctrl: true }
}

/// Returns a key without Ctrl.
const fn key(code: KeyCode) -> KeyPress {
    KeyPress { code, ctrl: false }
}

/// Returns a row of a table.
pub(crate) const fn bind(
    context: KeyContext,
    keys: &'static [KeyPress],
    command: UiCommand,
    hint: &'static str,
    about: &'static str,
) -> TableRow {
    TableRow { context, keys, command, hint, about }
}

/// The key Enter.
pub(crate) const ENTER: KeyPress = key(KeyCode::Enter);
/// The key Esc.
pub(crate) const ESC: KeyPress = key(KeyCode::Esc);
/// The key Up.
pub(crate) const UP: KeyPress = key(KeyCode::Up);
/// The key Down.
pub(crate) const DOWN: KeyPress = key(KeyCode::Down);
/// The key Left.
pub(crate) const LEFT: KeyPress = key(KeyCode::Left);
/// The key Right.
pub(crate) const RIGHT: KeyPress = key(KeyCode::Right);
/// The key Tab.
const TAB: KeyPress = key(KeyCode::Tab);
/// The key Back Tab.
pub(crate) const BACK_TAB: KeyPress = key(KeyCode::BackTab);
/// The key Page Up.
pub(crate) const PAGE_UP: KeyPress = key(KeyCode::PageUp);
/// The key Page Down.
pub(crate) const PAGE_DOWN: KeyPress = key(KeyCode::PageDown);
/// The key Home.
const HOME: KeyPress = key(KeyCode::Home);
/// The key End.
const END: KeyPress = key(KeyCode::End);
/// The key F1.
const F1: KeyPress = key(KeyCode::F(1));

use KeyContext::{Always, Filter, Normal, Output, Palette, Prompt, Why as Answer};
use UiCommand::{
    Back, Bookmark, Branch, Compare, Complete, CompleteBack, Copy, CrashOrRestart, Enter,
    ExplainPane, Export, Faster, FocusBack, FocusNext, FollowLink, Go, HistoryBack, HistoryForward,
    Mouse, NextAction, NextFork, NextTheme, Now, Observer, OpenFilter, OpenPalette, OpenPrompt,
    PauseOrRun, Play, Present, PreviousAction, PreviousFork, Quit, Redraw, Release, Round, Save,
    Show, Slower, Start, Step, StepAll, StepBack, Suspend, Wake, WhatIf, Why, Zoom,
};

/// The bindings that apply in every pane, the most general first.
pub(crate) const GLOBAL: &[TableRow] = &[
    bind(Always, &[F1], OpenPalette, "", "Search the available commands and keys"),
    bind(Always, &[ctrl('s')], Save, "", "Save a picture of the screen to a file"),
    bind(Always, &[ctrl('l')], Redraw, "", "Redraw the screen"),
    bind(Always, &[ctrl('z')], Suspend, "", "Suspend the monitor, and return to the shell"),
    bind(Always, &[ctrl('c')], Quit, "", "Quit the monitor"),
    bind(Normal, &[char(' ')], PauseOrRun, "pause", "Pause or play"),
    bind(
        Normal,
        &[char('n'), char('.'), RIGHT],
        Step,
        "step",
        "Deliver the oldest message, or else fire the next timer",
    ),
    bind(Normal, &[char('p'), char(',')], StepBack, "back", "Go one step back in time"),
    bind(
        Normal,
        &[char('[')],
        PreviousAction,
        "",
        "Go back to the previous step that is not a delivery",
    ),
    bind(Normal, &[char(']')], NextAction, "", "Go to the next step that is not a delivery"),
    bind(
        Normal,
        &[char('{')],
        PreviousFork,
        "",
        "Go back to the previous step at which branches fork",
    ),
    bind(Normal, &[char('}')], NextFork, "", "Go to the next step at which branches fork"),
    bind(Normal, &[char('0')], Start, "", "Go back to the start of the run"),
    bind(Normal, &[char('$')], Now, "back to live", "Return to the present state of the cluster"),
    bind(Normal, &[char('\'')], Bookmark, "", "Bookmark this step, so that goto returns to it"),
    bind(Normal, &[char('=')], Compare, "", "Compare this branch with the one that it forks from"),
    bind(Normal, &[char('B')], WhatIf, "", "Change the selected step in a new branch"),
    bind(
        Normal,
        &[char('N')],
        Round,
        "",
        "Deliver every message that is held now, but no later ones",
    ),
    bind(Normal, &[char('T')], StepAll, "", "Deliver messages until none is left"),
    bind(Normal, &[char('s')], Play, "play", "Play: show the recorded steps, or let time pass"),
    bind(Normal, &[char('<')], Slower, "slower", "Slow down the cluster, or the recorded steps"),
    bind(Normal, &[char('>')], Faster, "faster", "Speed up the cluster, or the recorded steps"),
    bind(
        Normal,
        &[key(KeyCode::F(5)), char('V')],
        Present,
        "",
        "Show or leave the stage, a large picture in which the messages move",
    ),
    bind(Normal, &[char('i'), char('a'), char(':')], OpenPrompt, "command", "Type a command"),
    bind(Normal, &[char('/')], OpenFilter, "filter", "Filter the current list"),
    bind(Normal, &[TAB], FocusNext, "pane", "Go to the next pane"),
    bind(Normal, &[BACK_TAB], FocusBack, "", "Go to the previous pane"),
    bind(Normal, &[char('w')], Why, "why", "Explain the selection"),
    bind(
        Normal,
        &[char('K')],
        ExplainPane,
        "legend",
        "Explain the columns, letters and signs of this pane",
    ),
    bind(Normal, &[char('W')], Wake, "wake", "Fire the next timer of the selected replica"),
    bind(Normal, &[char('b')], Branch, "branch", "Start a branch at this step, in the simulator"),
    bind(Normal, &[char('c')], CrashOrRestart, "", "Crash the selected replica, or restart it"),
    bind(Normal, &[char('r')], Release, "release", "Remove all rules that hold messages"),
    bind(
        Normal,
        &[char('o')],
        Observer,
        "observer",
        "Show the instances as the next replica sees them",
    ),
    bind(
        Normal,
        &[char('f')],
        Zoom,
        "full",
        "Show the pane on the full screen, or all panes again",
    ),
    bind(
        Normal,
        &[char('1')],
        Show(Screen::TABS[0]),
        "",
        "Go to the overview of logs, dependencies, messages and trace",
    ),
    bind(Normal, &[char('2')], Show(Screen::TABS[1]), "", "Go to the space-time diagram"),
    bind(
        Normal,
        &[char('3')],
        Show(Screen::TABS[2]),
        "",
        "Go to the dependency graph and the execution order",
    ),
    bind(Normal, &[char('4')], Show(Screen::TABS[3]), "", "Go to the metrics"),
    bind(Normal, &[char('5')], Show(Screen::TABS[4]), "", "Go to the stores"),
    bind(Normal, &[char('6')], Show(Screen::TABS[5]), "", "Go to the debug log of this program"),
    bind(Normal, &[char('7')], Show(Screen::TABS[6]), "", "Go to the faults of links and replicas"),
    bind(
        Normal,
        &[char('8')],
        Show(Screen::TABS[7]),
        "",
        "Go to the checks of the safety properties",
    ),
    bind(
        Normal,
        &[char('9'), char('L')],
        UiCommand::Lesson,
        "lesson",
        "Return to the lesson, or list the lessons",
    ),
    bind(Normal, &[char('H')], UiCommand::NextPart, "", "Get a hint for a challenge, or go on"),
    bind(Normal, &[char('k'), UP], Go(Movement::Up), "", "Move up"),
    bind(Normal, &[char('j'), DOWN], Go(Movement::Down), "", "Move down"),
    bind(Normal, &[char('h'), LEFT], Go(Movement::Left), "", "Move left"),
    bind(Normal, &[char('l')], Go(Movement::Right), "", "Move right"),
    bind(Normal, &[PAGE_UP], Go(Movement::PageUp), "", "Move one page up"),
    bind(Normal, &[PAGE_DOWN], Go(Movement::PageDown), "", "Move one page down"),
    bind(Normal, &[ctrl('u')], Go(Movement::HalfUp), "", "Move half a page up"),
    bind(Normal, &[ctrl('d')], Go(Movement::HalfDown), "", "Move half a page down"),
    bind(Normal, &[char('g'), HOME], Go(Movement::Top), "", "Go to the start"),
    bind(
        Normal,
        &[char('G'), END],
        Go(Movement::Bottom),
        "",
        "Go to the end, and follow new events",
    ),
    bind(Normal, &[char('y')], Copy, "", "Copy the selection as text"),
    bind(Normal, &[char('e')], Export, "", "Export the run to a file for another program"),
    bind(Normal, &[char('C')], NextTheme, "", "Switch to the next colour theme"),
    bind(
        Normal,
        &[char('m')],
        Mouse,
        "",
        "Switch the mouse between the monitor and text selection",
    ),
    bind(Normal, &[char('?')], OpenPalette, "help", "Search the available commands and keys"),
    bind(Normal, &[ESC], Back, "", "Go back one level"),
    bind(Normal, &[char('q')], Quit, "quit", "Quit the monitor"),
];

/// The bindings for the answer to a question.
pub(crate) const ANSWER: &[TableRow] = &[
    bind(Answer, &[ENTER], FollowLink, "go there", "Go to the evidence for the selected clause"),
    bind(Answer, &[UP, char('k')], Go(Movement::Up), "", "Select the previous clause"),
    bind(Answer, &[DOWN, char('j')], Go(Movement::Down), "clause", "Select the next clause"),
    bind(Answer, &[LEFT, char('h')], Go(Movement::Left), "", "Go to the previous question"),
    bind(Answer, &[RIGHT, char('l')], Go(Movement::Right), "question", "Go to the next question"),
    bind(Answer, &[char('y')], Copy, "", "Copy the answer"),
    bind(Answer, &[ESC], Back, "close", "Close the answer"),
];

/// The bindings for text fields and windows.
pub(crate) const TEXT: &[TableRow] = &[
    bind(Prompt, &[ENTER], Enter, "run", "Run the command; without one, step a paused cluster"),
    bind(Prompt, &[TAB], Complete, "complete", "Complete the word, or try the next completion"),
    bind(Prompt, &[BACK_TAB], CompleteBack, "", "Try the previous completion of the word"),
    bind(Prompt, &[UP], HistoryBack, "history", "Show the previous command of the history"),
    bind(Prompt, &[DOWN], HistoryForward, "", "Show the next command of the history"),
    bind(Prompt, &[ESC], Back, "pane", "Move the focus to the panes, and keep the text"),
    bind(Filter, &[ENTER], Enter, "keep", "Keep the filter"),
    bind(Filter, &[ESC], Back, "clear", "Remove the filter"),
    bind(Palette, &[ENTER], Enter, "run", "Run the selected command"),
    bind(Palette, &[UP, BACK_TAB], Go(Movement::Up), "", "Select the previous command"),
    bind(Palette, &[DOWN, TAB], Go(Movement::Down), "select", "Select the next command"),
    bind(Palette, &[PAGE_UP], Go(Movement::PageUp), "", "Move one page up"),
    bind(Palette, &[PAGE_DOWN], Go(Movement::PageDown), "", "Move one page down"),
    bind(Palette, &[ESC], Back, "close", "Close the palette"),
    bind(Output, &[char('k'), UP], Go(Movement::Up), "", "Scroll up"),
    bind(Output, &[char('j'), DOWN], Go(Movement::Down), "scroll", "Scroll down"),
    bind(Output, &[PAGE_UP], Go(Movement::PageUp), "", "Scroll one page up"),
    bind(Output, &[char(' '), PAGE_DOWN], Go(Movement::PageDown), "page", "Scroll one page down"),
    bind(Output, &[char('g'), HOME], Go(Movement::Top), "", "Scroll to the start"),
    bind(Output, &[char('G'), END], Go(Movement::Bottom), "", "Scroll to the end"),
    bind(Output, &[char('y')], Copy, "", "Copy the output"),
    bind(Output, &[ESC, ENTER, char('q')], Back, "close", "Close the output"),
];

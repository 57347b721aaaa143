//! The default keys that no row of a command has. The palette, the key bar and `help` show their texts.

use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::action::PastAction;
use crate::command::action::PlayerAction;
use crate::command::action::ScreenAction;
use crate::command::keys::KeyContext;
use crate::command::keys::press::KeyPress;
use crate::command::keys::press::{char, ctrl};
use crate::command::pane_key::EditKey;
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::command::saving::Save;
use crate::input::KeyCode;

/// A row of the table. See [`Binding`](crate::command::keys::Binding) for the fields.
#[derive(Clone)]
pub struct TableRow {
    pub(crate) context: KeyContext,
    pub(crate) keys: &'static [KeyPress],
    pub(crate) action: Action,
    pub(crate) hint: &'static str,
    pub(crate) about: &'static str,
}

/// Returns a key without Ctrl.
const fn key(code: KeyCode) -> KeyPress {
    KeyPress { code, ctrl: false }
}

/// Returns a row of a table.
pub(crate) const fn bind(
    context: KeyContext,
    keys: &'static [KeyPress],
    action: Action,
    hint: &'static str,
    about: &'static str,
) -> TableRow {
    TableRow { context, keys, action, hint, about }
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

/// The bindings that apply in every pane, the most general first.
pub(crate) const GLOBAL: &[TableRow] = &[
    bind(
        Always,
        &[F1],
        Action::Screen(ScreenAction::OpenPalette),
        "",
        "Search the available commands and keys",
    ),
    bind(
        Always,
        &[ctrl('s')],
        Action::Screen(ScreenAction::Save(Save { file: None, replace: false })),
        "",
        "Save a picture of the screen to a file",
    ),
    bind(Always, &[ctrl('l')], Action::Screen(ScreenAction::Redraw), "", "Redraw the screen"),
    bind(
        Always,
        &[ctrl('z')],
        Action::Screen(ScreenAction::Suspend),
        "",
        "Suspend the monitor, and return to the shell",
    ),
    bind(Always, &[ctrl('c')], Action::Quit, "", "Quit the monitor"),
    bind(Normal, &[char(' ')], Action::Player(PlayerAction::PauseOrRun), "", "Pause or play"),
    bind(
        Normal,
        &[char('n'), char('.'), RIGHT],
        Action::Player(PlayerAction::Step),
        "",
        "Deliver the oldest message, or else fire the next timer",
    ),
    bind(
        Normal,
        &[char('p'), char(',')],
        Action::Past(PastAction::StepBack),
        "",
        "Go one step back in time",
    ),
    bind(
        Normal,
        &[char('s')],
        Action::Player(PlayerAction::PlayOrStop),
        "",
        "Play: show the recorded steps, or let time pass",
    ),
    bind(
        Normal,
        &[key(KeyCode::F(5)), char('V')],
        Action::Screen(ScreenAction::ToggleStage),
        "",
        "Show or leave the stage, a large picture in which the messages move",
    ),
    bind(
        Normal,
        &[char('i'), char('a'), char(':')],
        Action::Screen(ScreenAction::OpenPrompt),
        "",
        "Type a command",
    ),
    bind(Normal, &[TAB], Action::Screen(ScreenAction::FocusNext), "", "Go to the next pane"),
    bind(
        Normal,
        &[BACK_TAB],
        Action::Screen(ScreenAction::FocusBack),
        "",
        "Go to the previous pane",
    ),
    bind(Normal, &[char('w')], Action::Screen(ScreenAction::Why), "", "Explain the selection"),
    bind(
        Normal,
        &[char('W')],
        Action::Screen(ScreenAction::Wake),
        "",
        "Fire the next timer of the selected replica",
    ),
    bind(
        Normal,
        &[char('c')],
        Action::Screen(ScreenAction::CrashOrRestart),
        "",
        "Crash the selected replica, or restart it",
    ),
    bind(
        Normal,
        &[char('o')],
        Action::Screen(ScreenAction::NextObserver),
        "",
        "Show the instances as the next replica sees them",
    ),
    bind(
        Normal,
        &[char('H')],
        Action::Course(CourseAction::Next),
        "",
        "Get a hint for a challenge, or go on",
    ),
    bind(Normal, &[char('k'), UP], Action::Pane(PaneKey::Go(Movement::Up)), "", "Move up"),
    bind(Normal, &[char('j'), DOWN], Action::Pane(PaneKey::Go(Movement::Down)), "", "Move down"),
    bind(Normal, &[char('h'), LEFT], Action::Pane(PaneKey::Go(Movement::Left)), "", "Move left"),
    bind(Normal, &[char('l')], Action::Pane(PaneKey::Go(Movement::Right)), "", "Move right"),
    bind(Normal, &[PAGE_UP], Action::Pane(PaneKey::Go(Movement::PageUp)), "", "Move one page up"),
    bind(
        Normal,
        &[PAGE_DOWN],
        Action::Pane(PaneKey::Go(Movement::PageDown)),
        "",
        "Move one page down",
    ),
    bind(
        Normal,
        &[ctrl('u')],
        Action::Pane(PaneKey::Go(Movement::HalfUp)),
        "",
        "Move half a page up",
    ),
    bind(
        Normal,
        &[ctrl('d')],
        Action::Pane(PaneKey::Go(Movement::HalfDown)),
        "",
        "Move half a page down",
    ),
    bind(
        Normal,
        &[char('g'), HOME],
        Action::Pane(PaneKey::Go(Movement::Top)),
        "",
        "Go to the start",
    ),
    bind(
        Normal,
        &[char('G'), END],
        Action::Pane(PaneKey::Go(Movement::Bottom)),
        "",
        "Go to the end, and follow new events",
    ),
    bind(
        Normal,
        &[char('C')],
        Action::Screen(ScreenAction::NextTheme),
        "",
        "Switch to the next colour theme",
    ),
    bind(
        Normal,
        &[char('?')],
        Action::Screen(ScreenAction::OpenPalette),
        "",
        "Search the available commands and keys",
    ),
    bind(Normal, &[ESC], Action::Edit(EditKey::Back), "", "Go back one level"),
];

/// The keys of all panes that the key bar shows, by their names in key files, in order and with their words.
pub(super) const KEY_BAR: &[(&str, &str)] = &[
    ("now", "back to live"),
    ("present", ""),
    ("filter", "filter"),
    ("next-pane", "pane"),
    ("why", "why"),
    ("explain-pane", "legend"),
    ("wake", "wake"),
    ("branch", "branch"),
    ("release", "release"),
    ("next-observer", "observer"),
    ("full", "full"),
    ("lesson", "lesson"),
    ("palette", "help"),
    ("quit", "quit"),
];

/// The bindings for the answer to a question.
pub(crate) const ANSWER: &[TableRow] = &[
    bind(
        Answer,
        &[ENTER],
        Action::Screen(ScreenAction::FollowLink),
        "go there",
        "Go to the evidence for the selected clause",
    ),
    bind(
        Answer,
        &[UP, char('k')],
        Action::Pane(PaneKey::Go(Movement::Up)),
        "",
        "Select the previous clause",
    ),
    bind(
        Answer,
        &[DOWN, char('j')],
        Action::Pane(PaneKey::Go(Movement::Down)),
        "clause",
        "Select the next clause",
    ),
    bind(
        Answer,
        &[LEFT, char('h')],
        Action::Pane(PaneKey::Go(Movement::Left)),
        "",
        "Go to the previous question",
    ),
    bind(
        Answer,
        &[RIGHT, char('l')],
        Action::Pane(PaneKey::Go(Movement::Right)),
        "question",
        "Go to the next question",
    ),
    bind(Answer, &[char('y')], Action::Screen(ScreenAction::Copy), "", "Copy the answer"),
    bind(Answer, &[ESC], Action::Edit(EditKey::Back), "close", "Close the answer"),
];

/// The bindings for text fields and windows.
pub(crate) const TEXT: &[TableRow] = &[
    bind(
        Prompt,
        &[ENTER],
        Action::Edit(EditKey::Enter),
        "run",
        "Run the command; without one, step a paused cluster",
    ),
    bind(
        Prompt,
        &[TAB],
        Action::Edit(EditKey::Complete),
        "complete",
        "Complete the word, or try the next completion",
    ),
    bind(
        Prompt,
        &[BACK_TAB],
        Action::Edit(EditKey::CompleteBack),
        "",
        "Try the previous completion of the word",
    ),
    bind(
        Prompt,
        &[UP],
        Action::Edit(EditKey::HistoryBack),
        "history",
        "Show the previous command of the history",
    ),
    bind(
        Prompt,
        &[DOWN],
        Action::Edit(EditKey::HistoryForward),
        "",
        "Show the next command of the history",
    ),
    bind(
        Prompt,
        &[ESC],
        Action::Edit(EditKey::Back),
        "pane",
        "Move the focus to the panes, and keep the text",
    ),
    bind(Filter, &[ENTER], Action::Edit(EditKey::Enter), "keep", "Keep the filter"),
    bind(Filter, &[ESC], Action::Edit(EditKey::Back), "clear", "Remove the filter"),
    bind(Palette, &[ENTER], Action::Edit(EditKey::Enter), "run", "Run the selected command"),
    bind(
        Palette,
        &[UP, BACK_TAB],
        Action::Pane(PaneKey::Go(Movement::Up)),
        "",
        "Select the previous command",
    ),
    bind(
        Palette,
        &[DOWN, TAB],
        Action::Pane(PaneKey::Go(Movement::Down)),
        "select",
        "Select the next command",
    ),
    bind(Palette, &[PAGE_UP], Action::Pane(PaneKey::Go(Movement::PageUp)), "", "Move one page up"),
    bind(
        Palette,
        &[PAGE_DOWN],
        Action::Pane(PaneKey::Go(Movement::PageDown)),
        "",
        "Move one page down",
    ),
    bind(Palette, &[ESC], Action::Edit(EditKey::Back), "close", "Close the palette"),
    bind(Output, &[char('k'), UP], Action::Pane(PaneKey::Go(Movement::Up)), "", "Scroll up"),
    bind(
        Output,
        &[char('j'), DOWN],
        Action::Pane(PaneKey::Go(Movement::Down)),
        "scroll",
        "Scroll down",
    ),
    bind(Output, &[PAGE_UP], Action::Pane(PaneKey::Go(Movement::PageUp)), "", "Scroll one page up"),
    bind(
        Output,
        &[char(' '), PAGE_DOWN],
        Action::Pane(PaneKey::Go(Movement::PageDown)),
        "page",
        "Scroll one page down",
    ),
    bind(
        Output,
        &[char('g'), HOME],
        Action::Pane(PaneKey::Go(Movement::Top)),
        "",
        "Scroll to the start",
    ),
    bind(
        Output,
        &[char('G'), END],
        Action::Pane(PaneKey::Go(Movement::Bottom)),
        "",
        "Scroll to the end",
    ),
    bind(Output, &[char('y')], Action::Screen(ScreenAction::Copy), "", "Copy the output"),
    bind(
        Output,
        &[ESC, ENTER, char('q')],
        Action::Edit(EditKey::Back),
        "close",
        "Close the output",
    ),
];

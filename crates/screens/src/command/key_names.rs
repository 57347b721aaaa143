//! The names that key files have for actions without a command, or with one of another name. Users have stored these
//! names, so they must not change.

use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::action::PastAction;
use crate::command::action::PlayerAction;
use crate::command::action::ScreenAction;
use crate::command::ids::Screen;
use crate::command::pane_key::EditKey;
use crate::command::pane_key::LogKey;
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;

/// Returns the action with one of these names.
pub(crate) fn action(name: &str) -> Option<&'static Action> {
    NAMES.iter().find(|(own, _)| *own == name).map(|(_, action)| action)
}

/// Returns the name of an action, if it has one of these.
pub(crate) fn name(action: &Action) -> Option<&'static str> {
    NAMES.iter().find(|(_, own)| own == action).map(|(name, _)| *name)
}

static NAMES: &[(&str, Action)] = &[
    ("pause-or-run", Action::Player(PlayerAction::PauseOrRun)),
    ("step-all", Action::STEP_ALL),
    ("play", Action::Player(PlayerAction::PlayOrStop)),
    ("open", Action::Pane(PaneKey::Open)),
    ("duplicate", Action::Pane(PaneKey::Duplicate)),
    ("hold-kind", Action::Pane(PaneKey::Hold)),
    ("follow-link", Action::Screen(ScreenAction::FollowLink)),
    ("explain-pane", Action::Screen(ScreenAction::Legend)),
    ("next-observer", Action::Screen(ScreenAction::NextObserver)),
    ("crash-or-restart", Action::Screen(ScreenAction::CrashOrRestart)),
    ("heal-all", Action::HEAL_ALL),
    ("heal-link", Action::Pane(PaneKey::HealLink)),
    ("cut-both-ways", Action::Pane(PaneKey::CutBothWays)),
    ("lose-more", Action::Pane(PaneKey::LoseMore)),
    ("delay-more", Action::Pane(PaneKey::DelayMore)),
    ("duplicate-more", Action::Pane(PaneKey::DuplicateMore)),
    ("step-back", Action::Past(PastAction::StepBack)),
    ("next-part", Action::Course(CourseAction::Next)),
    ("previous-part", Action::Course(CourseAction::Previous)),
    ("answer-a", Action::Course(CourseAction::Answer(0))),
    ("answer-b", Action::Course(CourseAction::Answer(1))),
    ("answer-c", Action::Course(CourseAction::Answer(2))),
    ("answer-d", Action::Course(CourseAction::Answer(3))),
    ("answer-e", Action::Course(CourseAction::Answer(4))),
    ("present", Action::Screen(ScreenAction::ToggleStage)),
    ("show-overview", Action::Screen(ScreenAction::Show(Screen::Overview))),
    ("show-space-time", Action::Screen(ScreenAction::Show(Screen::SpaceTime))),
    ("show-graph", Action::Screen(ScreenAction::Show(Screen::Graph))),
    ("show-metrics", Action::Screen(ScreenAction::Show(Screen::Metrics))),
    ("show-store", Action::Screen(ScreenAction::Show(Screen::Store))),
    ("show-log", Action::Screen(ScreenAction::Show(Screen::Debug))),
    ("show-faults", Action::Screen(ScreenAction::Show(Screen::Faults))),
    ("show-checks", Action::Screen(ScreenAction::Show(Screen::Checks))),
    ("next-pane", Action::Screen(ScreenAction::FocusNext)),
    ("previous-pane", Action::Screen(ScreenAction::FocusBack)),
    ("next-theme", Action::Screen(ScreenAction::NextTheme)),
    ("zoom-in", Action::Pane(PaneKey::ZoomIn)),
    ("zoom-out", Action::Pane(PaneKey::ZoomOut)),
    ("cone", Action::Pane(PaneKey::Cone)),
    ("fold", Action::Pane(PaneKey::Fold)),
    ("hide-lane", Action::Pane(PaneKey::HideLane)),
    ("show-lanes", Action::Pane(PaneKey::ShowLanes)),
    ("sort", Action::Pane(PaneKey::Sort)),
    ("matrix", Action::Pane(PaneKey::Matrix)),
    ("waiting", Action::Pane(PaneKey::Waiting)),
    ("walk", Action::Pane(PaneKey::Walk)),
    ("walk-forward", Action::Pane(PaneKey::WalkForward)),
    ("walk-back", Action::Pane(PaneKey::WalkBack)),
    ("palette", Action::Screen(ScreenAction::OpenPalette)),
    ("prompt", Action::Screen(ScreenAction::OpenPrompt)),
    ("redraw", Action::Screen(ScreenAction::Redraw)),
    ("suspend", Action::Screen(ScreenAction::Suspend)),
    ("back", Action::Edit(EditKey::Back)),
    ("enter", Action::Edit(EditKey::Enter)),
    ("complete", Action::Edit(EditKey::Complete)),
    ("complete-back", Action::Edit(EditKey::CompleteBack)),
    ("history-back", Action::Edit(EditKey::HistoryBack)),
    ("history-forward", Action::Edit(EditKey::HistoryForward)),
    ("go-up", Action::Pane(PaneKey::Go(Movement::Up))),
    ("go-down", Action::Pane(PaneKey::Go(Movement::Down))),
    ("go-left", Action::Pane(PaneKey::Go(Movement::Left))),
    ("go-right", Action::Pane(PaneKey::Go(Movement::Right))),
    ("go-page-up", Action::Pane(PaneKey::Go(Movement::PageUp))),
    ("go-page-down", Action::Pane(PaneKey::Go(Movement::PageDown))),
    ("go-half-up", Action::Pane(PaneKey::Go(Movement::HalfUp))),
    ("go-half-down", Action::Pane(PaneKey::Go(Movement::HalfDown))),
    ("go-top", Action::Pane(PaneKey::Go(Movement::Top))),
    ("go-bottom", Action::Pane(PaneKey::Go(Movement::Bottom))),
    ("log-up", Action::Pane(PaneKey::LogWidget(LogKey::Up))),
    ("log-down", Action::Pane(PaneKey::LogWidget(LogKey::Down))),
    ("log-left", Action::Pane(PaneKey::LogWidget(LogKey::Left))),
    ("log-right", Action::Pane(PaneKey::LogWidget(LogKey::Right))),
    ("log-minus", Action::Pane(PaneKey::LogWidget(LogKey::Minus))),
    ("log-plus", Action::Pane(PaneKey::LogWidget(LogKey::Plus))),
    ("log-hide", Action::Pane(PaneKey::LogWidget(LogKey::Hide))),
    ("log-focus", Action::Pane(PaneKey::LogWidget(LogKey::Focus))),
    ("log-off", Action::Pane(PaneKey::LogWidget(LogKey::Off))),
    ("log-page-up", Action::Pane(PaneKey::LogWidget(LogKey::PageUp))),
    ("log-page-down", Action::Pane(PaneKey::LogWidget(LogKey::PageDown))),
    ("log-escape", Action::Pane(PaneKey::LogWidget(LogKey::Escape))),
];

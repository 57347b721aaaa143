//! Gives each key to the open window, to a text field or to the panes.

use std::time::Duration;

use crate::app::performing::keep_keys;
use crate::app::typing::word::{Names, Word};
use crate::app::typing::{Risk, Stroke, StrokeVerdict, Typing};
use crate::app::typing_guard::BeforeLetter;
use crate::app::{App, Mode};
use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::action::PlayerAction;
use crate::command::action::ScreenAction;
use crate::command::ids::Screen;
use crate::command::keys::KeyPress;
use crate::command::pane_key::EditKey;
use crate::command::pane_key::PaneKey;
use crate::input::{KeyCode, KeyEvent, KeyEventKind, KeyModifiers};
use crate::key_route::KeyHolder;
use crate::model::confirmation::rule::{Harm, Source, ask_to_repeat, confirm_input};
use crate::model::context::Navigation;
use crate::model::context::{Context, MonitorSettings, Severity};
use crate::model::course::animation::actions::finish_animation;
use crate::model::course::lesson::ActiveLesson;
use crate::model::jobs::actions::can_cancel;
use crate::model::player::actions::waits_for_release;
use crate::model::timeline::viewpoint::return_to;
use crate::model::timeline::viewpoint::viewpoint;
use crate::widgets::overlay::Overlay;
use crate::widgets::prompt::editing::Edit;

pub(super) fn on_key(app: &mut App, event: KeyEvent) {
    if event.kind == KeyEventKind::Release {
        return;
    }
    let event = with_english_shortcut(event, &app.monitor.context.settings);
    app.pointer.clicked = None;
    if is_escape_and_key(app, event) {
        on_key(app, KeyEvent::new(KeyCode::Esc, KeyModifiers::NONE));
        app.settle();
        return on_key(app, KeyEvent::new(event.code, event.modifiers - KeyModifiers::ALT));
    }
    let cancels = event.code == KeyCode::Char('c') && event.modifiers == KeyModifiers::CONTROL;
    if cancels && app.edited_line().is_some_and(|line| !line.text().is_empty()) {
        app.guard.has_strayed = false;
        return app.overwrite_line("", 0);
    }
    if cancels && can_cancel(&app.monitor.context) {
        return app.execute(Action::Cancel);
    }
    // No command begins with a sign of the player, so after a refused line it acts as a key.
    if app.prompt.is_selected()
        && app.mode == Mode::Prompt
        && matches!(event.code, KeyCode::Char('.' | ','))
    {
        app.prompt.clear();
    }
    let is_plain = !event.modifiers.intersects(KeyModifiers::CONTROL | KeyModifiers::ALT);
    match (event.code, app.monitor.context.clock) {
        (KeyCode::Char(character), Some(now))
            if is_plain && app.monitor.context.front_end().guards_keys() =>
        {
            on_character(app, character, now);
        }
        _ => press(app, event),
    }
}

/// With Ctrl or Alt, a letter of another script is never text. It means the English one on the same key,
/// unless a key file binds it.
fn with_english_shortcut(event: KeyEvent, settings: &MonitorSettings) -> KeyEvent {
    let keys = &settings.keys;
    let is_bound = |key| keys.command(key, &keys.contexts()).is_some();
    if let KeyCode::Char(typed) = event.code
        && event.modifiers.intersects(KeyModifiers::CONTROL | KeyModifiers::ALT)
        && let Some(english) = settings.keyboard.english(typed)
        && !KeyPress::pressed(&event).is_some_and(is_bound)
    {
        return KeyEvent::new(KeyCode::Char(english), event.modifiers);
    }
    event
}

/// Gives a key to its receiver at once.
fn press(app: &mut App, event: KeyEvent) {
    interrupt(app);
    match (bound_command(app, &event), &mut app.overlay, app.mode) {
        (Some(command), _, _) => execute(app, command),
        (None, Some(Overlay::Palette(palette)), _) => palette.edit(event),
        (None, _, Mode::Prompt) => app.prompt.type_command(event),
        (None, None, Mode::Filter(list)) => app.change_filter(list, |line| line.edit(event)),
        (None, ..) => {}
    }
}

fn execute(app: &mut App, action: Action) {
    app.close_window_for(&action);
    // A held key repeats. The same line is typed only once.
    if action != Action::STEP_ALL || !waits_for_release(&mut app.monitor.context, Action::STEP_ALL)
    {
        app.execute(action);
    }
}

/// Processes a character of a person, who may mean it as a key or as text.
fn on_character(app: &mut App, character: char, at: Duration) {
    let event = KeyEvent::new(KeyCode::Char(character), KeyModifiers::NONE);
    while let Some(word) = app.guard.word {
        let text = word.followed_by(character);
        if word.has_ended(at) || !Names::All.begin_with(&text) {
            end_word(app);
        } else if word.held.is_some()
            || Names::Usual.begin_with(&text) && !is_key_of_lesson(app, &event)
        {
            return continue_at_prompt(app, &text);
        } else {
            app.guard.word = Some(word.holding(character, at));
            return;
        }
    }
    if !app.key_route().is_key(&event, &app.monitor.context.settings) {
        press(app, event);
        return return_taken_letter(app);
    }
    app.guard.taken_letter = app.is_at_empty_prompt().then_some(character);
    let begins_name = Names::All.begin_with(character.encode_utf8(&mut [0; 4]));
    let command = bound_command(app, &event);
    let risk = command.as_ref().map_or(Risk::None, |command| risk(app, command));
    let stroke = Stroke { character, at, command, risk, begins_name };
    let (earlier, own) = app.guard.typing.stroke(stroke);
    follow(app, earlier);
    app.guard.word = begins_name.then(|| Word::new(character, at));
    app.guard.before = begins_name.then(|| before_letter(app));
    follow(app, own);
}

/// Gives the line its first letter back, once it can only be a command with that letter.
fn return_taken_letter(app: &mut App) {
    let rest = app.prompt.text();
    let Some(first) = app.guard.taken_letter.take_if(|_| !Names::All.begin_with(rest)) else {
        return;
    };
    let whole = format!("{first}{rest}");
    if Names::All.begin_with(&whole) {
        app.prompt.set(&whole);
    }
}

/// The keys of a lesson or a challenge follow each other in any order, so two of them prove nothing.
fn is_key_of_lesson(app: &App, event: &KeyEvent) -> bool {
    let command = app.key_route().command(event, &app.monitor.context.settings);
    app.screens.shown == Screen::Lesson && command.is_some_and(|command| app.allows(&command))
}

fn before_letter(app: &App) -> Box<BeforeLetter> {
    Box::new(BeforeLetter {
        viewpoint: viewpoint(&app.monitor.context),
        screens: app.screens.save(),
        window: app.overlay.clone(),
        progress: app.monitor.context.settings.lessons.clone(),
        draft: app.prompt.text().to_owned(),
        was_animation_playing: app.monitor.context.is_animation_playing(),
    })
}

/// Takes back the first letter of a text, and puts the text at the prompt.
fn continue_at_prompt(app: &mut App, text: &str) {
    if let Some(before) = app.guard.before.take() {
        return_to(&mut app.monitor.context, before.viewpoint);
        app.monitor.context.feedback.navigation.retain(|to| *to != Navigation::TextStart);
        app.screens.restore(before.screens);
        if before.was_animation_playing {
            finish_animation(&mut app.monitor.context);
        }
        app.monitor.context.settings.lessons = before.progress;
        app.overlay = before.window;
        app.prompt.set(&before.draft);
    }
    app.guard.word = None;
    app.guard.typing = Typing::default();
    app.guard.has_strayed = true;
    app.mode = Mode::Prompt;
    app.prompt.begin(text);
}

/// Lets the held letter act, since it has continued no command. It may begin one itself.
fn end_word(app: &mut App) {
    if let Some(Word { held: Some(letter), at, .. }) = app.guard.word.take() {
        on_character(app, letter, at);
    }
}

/// Executes the keys that wait, because an input follows that cannot continue a word.
pub(super) fn interrupt(app: &mut App) {
    end_word(app);
    app.guard.word = None;
    app.guard.before = None;
    let verdicts = app.guard.typing.interrupt();
    follow(app, verdicts);
}

/// Executes the keys that have waited long enough.
pub(super) fn release_due(app: &mut App) {
    let Some(now) = app.monitor.context.clock else { return };
    match app.guard.word {
        Some(word) if word.has_ended(now) => end_word(app),
        Some(Word { held: Some(_), .. }) => return,
        _ => {}
    }
    let verdicts = app.guard.typing.release_due(now);
    follow(app, verdicts);
}

/// Terminals send Alt and a key as Esc and the key. If Esc and a key arrive together, from a program or
/// over a slow connection, they look the same. They count as two keys, unless someone edits a line.
fn is_escape_and_key(app: &App, event: KeyEvent) -> bool {
    if !event.modifiers.contains(KeyModifiers::ALT) {
        return false;
    }
    let Some(line) = app.edited_line() else { return true };
    let edits = Edit::of(event).is_some();
    // A shell has more such keys than the prompt, and none of them may reach the panes.
    !edits && (line.text().is_empty() || line.is_selected() || app.mode != Mode::Prompt)
}

/// Returns the command of a key.
fn bound_command(app: &mut App, event: &KeyEvent) -> Option<Action> {
    let route = app.key_route();
    let bound = route.command(event, &app.monitor.context.settings);
    if let (None, KeyCode::Char(typed), KeyHolder::Panes) = (&bound, event.code, route.holder) {
        explain_keyboard(&mut app.monitor.context, typed);
    }
    let is_step = bound == Some(Action::Edit(EditKey::Enter)) && app.is_at_empty_prompt();
    if !is_step && !matches!(&bound, Some(Action::Player(PlayerAction::Step) | Action::STEP_ALL)) {
        app.monitor.context.playback.release_step_key();
    }
    bound
}

/// Explains once why a key has no effect, if the keyboard has letters of another script and its
/// layout is unknown.
fn explain_keyboard(cx: &mut Context, typed: char) {
    if typed <= LATIN_LAST || cx.settings.keyboard.explained {
        return;
    }
    cx.settings.keyboard.explained = true;
    let advice = "switch the keyboard to Latin letters to use the keys";
    cx.notify(format!("'{typed}' is not a key of the monitor; {advice}"), Severity::Bad);
}

fn risk(app: &App, action: &Action) -> Risk {
    let cx = &app.monitor.context;
    let starts_lesson = cx.lesson().is_none_or(ActiveLesson::is_complete);
    match action {
        // People hold this key down, so it cannot wait.
        Action::Player(PlayerAction::Step) => Risk::None,
        Action::Player(PlayerAction::PauseOrRun) if cx.has_next_step() => Risk::None,
        Action::Course(CourseAction::Answer(_))
        | Action::Screen(ScreenAction::Mouse)
        | Action::Pane(PaneKey::LogWidget(_)) => Risk::Change,
        Action::Course(CourseAction::Next) if starts_lesson => Risk::Change,
        _ if action.changes_cluster() && !app.allows(action) => Risk::Change,
        _ => match cx.harm_of(action) {
            Harm::None | Harm::Reset => Risk::None,
            Harm::Write | Harm::Delay | Harm::Fault => Risk::Change,
            Harm::Crash | Harm::Branch | Harm::Quit => Risk::Harm,
        },
    }
}

fn follow(app: &mut App, verdicts: impl IntoIterator<Item = StrokeVerdict>) {
    for verdict in verdicts {
        match verdict {
            StrokeVerdict::Execute(action) => execute_letter(app, action),
            StrokeVerdict::Doubt(key, action) => {
                let cx = &mut app.monitor.context;
                let advice = format!("press the key again to {}", cx.effect_of_key(&action));
                // The repetition of this key must not skip the question about unsaved work.
                let answers = Vec::from_iter((action != Action::Quit).then_some(action));
                ask_to_repeat(cx, answers, format!("'{key}' came amid other letters; {advice}"));
            }
        }
        app.settle();
    }
}

/// Performs the action of a letter that was meant as a key.
fn execute_letter(app: &mut App, action: Action) {
    // The question concerns the cluster, and not the lesson.
    if action == Action::Quit {
        app.monitor.show_home();
        keep_keys(app);
    }
    let risk = risk(app, &action);
    // An answer waits only so that its verdict stays hidden. It can be taken back.
    if risk != Risk::None && !matches!(action, Action::Course(CourseAction::Answer(_))) {
        app.guard.before = None;
    }
    let cx = &mut app.monitor.context;
    if risk != Risk::Harm || confirm_input(cx, std::slice::from_ref(&action), Source::Key) {
        execute(app, action);
    }
}

/// The last letter of the Latin scripts. Keyboards that type these also type the English letters.
const LATIN_LAST: char = '\u{24F}';

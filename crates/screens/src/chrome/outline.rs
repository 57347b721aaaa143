//! The words and offers around the panes, for a web page.
//!
//! Cells suit a diagram, but a browser can neither wrap their sentences nor name their hints. For a
//! [page](crate::FrontEnd::Page), [`render`](crate::render()) therefore draws only the panes. The rest of the screen is an
//! [`Outline`], which comes from the functions that draw it in a terminal.

use crate::app::{App, Mode};
use crate::chrome::player::Control;
use crate::chrome::{actions, header, hints, message_row, narration, prompt_row};
use crate::command::action::Action;
use crate::command::action::ScreenAction;
use crate::command::ids::Screen;
use crate::command::offer::Offer;
use crate::command::pane_key::EditKey;
use crate::model::showing::Showing;
use crate::panes::lesson;
use crate::widgets::draw::{selection_offers, welcome};
use crate::widgets::overlay::{NO_MATCH, Overlay};
use crate::widgets::prose::{Block, BlockKind, ControlState, Piece};

/// Everything on the screen except the cells.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Outline {
    /// The content of each region. An empty one is not on the screen.
    pub regions: Vec<(Region, Vec<Block>)>,
    /// The text field.
    pub field: Field,
    /// Where keys go.
    pub focus: Region,
    /// Whether the panes show anything. Nothing has happened beside the list of lessons.
    pub has_panes: bool,
}

/// A part of the screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr, strum::EnumString)]
#[strum(serialize_all = "lowercase")]
#[non_exhaustive]
pub enum Region {
    /// The names of the screens.
    Tabs,
    /// The offers that control the time.
    Playback,
    /// A lesson, a challenge, or their list.
    Lesson,
    /// The cells.
    Panes,
    /// The open window.
    Window,
    /// The story of the subject, or the last step.
    Narration,
    /// The last message.
    Message,
    /// The offers of the selected replica, message or link.
    Selection,
    /// The text field.
    Field,
    /// The key bar.
    Hints,
}

/// The prompt, or the filter or the search of the palette while the user types one.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Field {
    /// What the text is for.
    pub label: String,
    /// What it shows without text.
    pub placeholder: String,
    /// The text.
    pub text: String,
    /// The number of characters before the cursor.
    pub cursor: usize,
    /// Whether new text replaces it.
    pub is_selected: bool,
    /// Whether the last message is about an error in it.
    pub is_invalid: bool,
}

impl Outline {
    /// Returns the outline of an app.
    pub fn of(app: &App) -> Self {
        let cx = &app.draw_context();
        let is_lesson = app.screens.shown == Screen::Lesson;
        let has_panes = !is_lesson || app.monitor.context.course.listed().is_none();
        let lesson = if is_lesson { lesson::blocks(cx) } else { Vec::new() };
        let window = app.overlay.iter().flat_map(|overlay| overlay.blocks(cx)).collect();
        let is_stage = cx.settings.presenting && app.screens.shown == Screen::Overview;
        let has_tabs = has_panes && !is_stage;
        let mut regions = vec![
            (
                Region::Tabs,
                Vec::from_iter(has_tabs.then(|| header::tab_block(app.screens.shown, cx))),
            ),
            (Region::Playback, Vec::from_iter(has_panes.then(|| playback(app)))),
            (Region::Lesson, lesson),
            (Region::Window, window),
            (Region::Narration, narration_of(app)),
            (Region::Message, Vec::from_iter(message(app))),
            (Region::Selection, Vec::from_iter(selection(app))),
        ];
        let made: Vec<_> =
            regions.iter().flat_map(|(_, own)| own).flat_map(Block::controls).collect();
        let hints = key_bar(app, &made, has_panes);
        regions.push((Region::Hints, Vec::from_iter(hints)));
        let focus = match &app.overlay {
            _ if app.edited_line().is_some() => Region::Field,
            Some(_) => Region::Window,
            None if is_lesson => Region::Lesson,
            None => Region::Panes,
        };
        Self { regions, field: field(app), focus, has_panes }
    }
}

/// The controls keep their places in every state, so that a finger can aim at them.
fn playback(app: &App) -> Block {
    let mut why = app.draw_context().offer(ScreenAction::Why, "why");
    // Its key would end the demo.
    why.keys.retain(|_| !app.monitor.context.is_in_demo());
    let offers = Control::ALL.into_iter().map(|control| control.offer(app)).chain([why]);
    let button = |mut offer: Offer| {
        offer.label[..1].make_ascii_uppercase();
        let is_ready = offer.command().is_some_and(|command| app.allows(command));
        Piece::Control(offer, if is_ready { ControlState::Ready } else { ControlState::Disabled })
    };
    Block::new(BlockKind::Offers, offers.map(button))
}

fn narration_of(app: &App) -> Vec<Block> {
    let cx = &app.monitor.context;
    // The demo has a sentence of its own, and nobody can read two texts at once.
    if cx.is_in_demo() && !cx.is_stepping() {
        return Vec::new();
    }
    let is_told = cx.settings.presenting || app.screens.shows_challenge(cx);
    match () {
        () if !is_told && app.screens.shown != Screen::Overview => Vec::new(),
        () if cx.view().log.is_empty() && cx.showing() == Showing::Live => {
            vec![welcome::block(cx)]
        }
        () => narration::blocks(cx),
    }
}

/// The focus stays in the search of the palette, so the message tells a screen reader what Enter would do.
fn message(app: &App) -> Option<Block> {
    let Some(Overlay::Palette(palette)) = &app.overlay else { return message_row::block(app) };
    let selected = palette.entry(palette.place.selected);
    let words =
        selected.map_or(NO_MATCH.to_owned(), |entry| format!("{}: {}", entry.command, entry.about));
    Some(Block::paragraph(words, app.monitor.context.theme().dim()))
}

fn selection(app: &App) -> Option<Block> {
    let (name, offers) = actions::of_selection(app)?;
    let name = Piece::Text(format!("{name}: "), app.monitor.context.theme().strong());
    let is_shown = !offers.is_empty()
        && !app.monitor.context.is_in_demo()
        && !app.screens.shows_challenge(&app.monitor.context);
    let pieces = [name].into_iter().chain(offers.into_iter().map(Piece::ready));
    is_shown.then(|| Block::new(BlockKind::Offers, pieces))
}

/// Returns the completions of a begun word, or else the hints that no other region has.
fn key_bar(app: &App, made: &[&Offer], has_panes: bool) -> Option<Block> {
    use EditKey::{Back, Complete, Enter, HistoryBack};
    use ScreenAction::{FocusNext, OpenPalette, OpenPrompt};
    let cx = &app.draw_context();
    if cx.is_in_demo() || app.focused_window().is_some() {
        return None;
    }
    if app.completes() {
        let candidates = app.prompt.candidates(&app.known_names()).into_iter();
        let words: Vec<_> = candidates.map(|(word, _)| word).take(HINTS_MAX).collect();
        let complete = Piece::ready(cx.offer(Complete, "complete"));
        return Some(Block::new(
            BlockKind::Offers,
            [complete, Piece::Text(words.join("  "), cx.theme().dim())],
        ));
    }
    let is_needed = |hint: &Offer| match hint.command() {
        Some(Action::Screen(OpenPalette)) => true,
        // The page has a text field.
        Some(Action::Screen(OpenPrompt) | Action::Edit(Complete | HistoryBack | Enter)) => false,
        Some(Action::Edit(Back)) => matches!(app.mode, Mode::Filter(_)),
        // A lesson has its own offers, and others would only distract.
        Some(_) if app.screens.shown == Screen::Lesson => hint.is(FocusNext) && has_panes,
        Some(command) => made.iter().all(|other| other.command() != Some(command)),
        None => made.iter().all(|other| other.action != hint.action),
    };
    let mut hints = [selection_offers::next_steps(cx), hints::all(app)].concat();
    hints.retain(is_needed);
    hints.sort_by_key(|hint| hints::rank(hint, app));
    // The offers of a selection share the row.
    hints.truncate(if selection(app).is_some() { HINTS_MAX / 2 } else { HINTS_MAX });
    // Outside of the panes, Tab belongs to the browser.
    for hint in hints.iter_mut().filter(|hint| hint.is(FocusNext)) {
        *hint = Offer::new("next pane", Vec::new(), hint.action.clone());
    }
    Some(Block::offers(hints))
}

fn field(app: &App) -> Field {
    let label = match (&app.overlay, app.mode) {
        (Some(Overlay::Palette(_)), _) => "Search commands".to_owned(),
        (None, Mode::Filter(_)) => "Filter".to_owned(),
        _ => format!("Command at {}", app.monitor.context.selection.target),
    };
    let placeholder = match app.focused_window() {
        Some(_) => String::new(),
        None if app.monitor.context.is_in_demo() => format!("type {} to take over", welcome::WRITE),
        None => prompt_row::echo(app).unwrap_or_else(|| prompt_row::suggestion(app)),
    };
    let line = app.edited_line().unwrap_or(&app.prompt);
    Field {
        label,
        placeholder,
        text: line.text().to_owned(),
        cursor: line.cursor(),
        is_selected: line.is_selected(),
        is_invalid: line.error().is_some(),
    }
}

/// The palette has all other commands.
const HINTS_MAX: usize = 6;

//! The key bar: the keys that work now, as many as fit.

use ratatui::Frame;
use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use crate::app::App;
use crate::command::UiCommand;
use crate::context::WayBack;
use crate::keys::{Binding, KeyContext};
use crate::text;

/// A key, and one or two words about its command.
struct Hint {
    key: String,
    words: &'static str,
    command: UiCommand,
}

impl Hint {
    fn width(&self) -> usize {
        text::width(&self.key) + text::width(self.words) + 3
    }

    /// Hints of a lower rank get their room first.
    fn rank(&self) -> u8 {
        match self.command {
            // The palette lists all other keys.
            UiCommand::OpenPalette | UiCommand::Now | UiCommand::Present => 0,
            UiCommand::PauseOrRun | UiCommand::Step | UiCommand::FocusNext | UiCommand::Quit => 1,
            _ => 2,
        }
    }
}

/// Draws the available keys, as many as fit.
pub fn render_hints(frame: &mut Frame, area: Rect, app: &App) {
    let theme = app.context.theme();
    let mut line = Line::from(" ");
    if app.context.is_in_demo() {
        line.push_span(Span::styled("DEMO", theme.title(true)));
        let effect = app.context.way_back.map(|back| format!("returns to {}", back.name()));
        let effect = effect.as_deref().unwrap_or("takes over");
        line.push_span(Span::styled(format!("  Any key {effect}."), theme.dim()));
    }
    for Hint { key, words, .. } in fitting(area, app) {
        line.push_span(Span::styled(key, theme.accent()));
        line.push_span(Span::styled(format!(" {words}  "), theme.dim()));
    }
    frame.render_widget(line, area);
}

/// Returns the command whose hint is at a position.
pub fn hint_at(at: Position, app: &App) -> Option<UiCommand> {
    let area = Some(app.screens.layout(&app.context).hints).filter(|area| area.contains(at))?;
    let mut end = usize::from(area.x);
    let clicked = fitting(area, app).into_iter().find(|hint| {
        end += hint.width();
        usize::from(at.x) < end
    });
    clicked.map(|hint| hint.command)
}

/// Returns the hints that the key bar shows, in order.
fn fitting(area: Rect, app: &App) -> Vec<Hint> {
    if app.context.is_in_demo() {
        return Vec::new();
    }
    let mut hints = if app.is_at_empty_prompt() { at_empty_prompt(app) } else { of_contexts(app) };
    // The way back to the live cluster comes first, and the palette last.
    hints.sort_by_key(|it| (it.command != UiCommand::Now, it.command == UiCommand::OpenPalette));
    let mut left = usize::from(area.width).saturating_sub(1);
    for rank in 0..=2 {
        hints.retain(|hint| {
            let fits = hint.rank() != rank || hint.width() <= left;
            left -= if fits && hint.rank() == rank { hint.width() } else { 0 };
            fits
        });
    }
    hints
}

fn of_contexts(app: &App) -> Vec<Hint> {
    let (keys, contexts) = (&app.context.settings.keys, app.key_contexts());
    let narrow = contexts.iter().filter(|context| **context != KeyContext::Always);
    // Another context may bind the same key to another command, which takes precedence.
    let works = |binding: &&Binding| {
        binding.keys.first().and_then(|key| keys.command(*key, &contexts)) == Some(binding.command)
    };
    let bindings = narrow.flat_map(|context| keys.of(*context)).filter(works);
    bindings.filter_map(|binding| hint(app, binding)).collect()
}

/// Returns the keys of the prompt, and those of the panes that begin no line.
fn at_empty_prompt(app: &App) -> Vec<Hint> {
    let cx = &app.context;
    let own = |command, words| Hint { key: cx.key(KeyContext::Prompt, command), words, command };
    let step = Hint { command: UiCommand::Step, ..own(UiCommand::Enter, "step") };
    let chosen = cx.chosen_input().map(|_| own(UiCommand::Enter, "deliver"));
    let mut hints = Vec::from_iter(chosen.or(app.can_execute(UiCommand::Step).then_some(step)));
    let shared =
        [UiCommand::Now, UiCommand::PauseOrRun, UiCommand::Present, UiCommand::OpenPalette];
    let bindings =
        cx.settings.keys.of(KeyContext::Normal).filter(|it| shared.contains(&it.command));
    let is_letter = |key: &str| key.chars().count() == 1 && key.starts_with(char::is_alphabetic);
    let works =
        |it: &Hint| !is_letter(&it.key) || it.command == UiCommand::Present && it.key == "V";
    hints.extend(bindings.filter_map(|it| hint(app, it)).filter(works));
    hints.push(own(UiCommand::Back, "keys"));
    hints.push(own(UiCommand::Complete, "complete"));
    hints.push(own(UiCommand::HistoryBack, "history"));
    hints.push(Hint { key: "Ctrl-D".to_owned(), words: "quit", command: UiCommand::Quit });
    hints.retain(|hint| !hint.key.is_empty() && cx.settings.offers(hint.command.name()));
    hints
}

/// Returns the hint of a binding, if its command has an effect now.
fn hint(app: &App, binding: &Binding) -> Option<Hint> {
    let (cx, command) = (&app.context, binding.command);
    let words = match command {
        UiCommand::Present if cx.settings.presenting => "leave stage",
        _ if binding.hint.is_empty() => return None,
        UiCommand::Open if cx.selection.flight(&cx.view).is_some() => "deliver",
        UiCommand::PauseOrRun if cx.view.conditions.paused => "run",
        UiCommand::Now if cx.way_back == Some(WayBack::Recording) => "back to the recording",
        UiCommand::Now if !cx.timeline.is_live() && cx.way_back.is_none() => return None,
        UiCommand::Lesson if !cx.settings.has_lessons && app.hidden.is_none() => return None,
        _ => binding.hint,
    };
    app.can_execute(command).then(|| Hint { key: binding.key(), words, command })
}

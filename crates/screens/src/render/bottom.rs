//! The lines at the bottom: the last message, and the prompt or the filter.

use ratatui::Frame;
use ratatui::layout::{Margin, Rect};
use ratatui::style::Style;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Block, Clear};
use unicode_segmentation::UnicodeSegmentation;

use crate::app::{App, Mode};
use crate::area::inner;
use crate::command::UiCommand;
use crate::completion::KnownNames;
use crate::context::Severity;
use crate::draw::{draw_lines, reason, situation};
use crate::keys::KeyContext;
use crate::prompt::Prompt;
use crate::screens::layout::Screen;
use crate::text;
use epaxos_core::explain::sentence;

pub use crate::render::hints::{hint_at, render_hints};

/// Draws the last message: an error in the typed line, or the result of a command.
pub fn render_message(frame: &mut Frame, area: Rect, app: &App) {
    let theme = app.context.theme();
    if let Some(demo) = &app.context.demo {
        return render_sentence(frame, area, &demo.sentence, theme.notable().patch(theme.strong()));
    }
    if let Some(warning) = &app.context.feedback.warning {
        let said = app.context.feedback.message.as_ref().map(|(said, _)| format!("{said}; "));
        let sentence = format!("! {}warning: {warning}", said.unwrap_or_default());
        return render_sentence(frame, area, &sentence, theme.notable());
    }
    let news = app.context.watching.news();
    let (mark, said, style) = match (app.prompt.error(), &app.context.feedback.message) {
        (Some(error), _) if app.mode == Mode::Prompt => ("! ", &*error.message, theme.bad()),
        // In a presentation, the last event matters more than the confirmation of a command.
        (_, Some((_, Severity::Plain | Severity::Good)) | None)
            if app.context.settings.presenting =>
        {
            return render_event(frame, area, app);
        }
        (_, Some((said, severity))) => match severity {
            Severity::Plain => ("", &**said, theme.text()),
            Severity::Good => ("", &**said, theme.good()),
            Severity::Bad => ("! ", &**said, theme.bad()),
        },
        (_, None) => {
            return match news {
                Some(news) => render_sentence(frame, area, &news, theme.text()),
                None => render_default(frame, area, app),
            };
        }
    };
    let news = news.filter(|_| mark.is_empty()).map(|news| format!("; {news}"));
    render_sentence(frame, area, &format!("{mark}{said}{}", news.unwrap_or_default()), style);
}

/// Draws a sentence. A long one temporarily covers the rows above.
fn render_sentence(frame: &mut Frame, area: Rect, sentence: &str, style: Style) {
    let columns = usize::from(area.width).saturating_sub(2);
    let lines = text::wrap(sentence, columns);
    let extra = u16::try_from(lines.len().min(SENTENCE_ROWS)).unwrap_or(1).saturating_sub(1);
    let extra = extra.min(area.y);
    let area = Rect { y: area.y - extra, height: area.height + extra, ..area };
    frame.render_widget(Clear, area);
    let lines = lines.into_iter().take(SENTENCE_ROWS);
    draw_lines(frame, area, lines.map(|line| Line::styled(format!(" {line}"), style)).collect());
}

/// The maximum number of rows of a sentence. Longer texts appear in a window.
const SENTENCE_ROWS: usize = 8;

/// Draws the line without a message. In a presentation it describes the last event, otherwise the
/// effect of the message or timer under the cursor, a fault that stops the cluster, or the state of the
/// selected instance.
fn render_default(frame: &mut Frame, area: Rect, app: &App) {
    let cx = &app.context;
    if cx.settings.presenting {
        return render_event(frame, area, app);
    }
    match cx.preview(app.mode == Mode::Prompt).or_else(|| situation::sentence(cx)) {
        Some(sentence) => render_sentence(frame, area, &sentence, cx.theme().notable()),
        None => render_why(frame, area, app),
    }
}

/// Draws one sentence for an audience. It describes the last event. On the stage, a message that the
/// user has chosen comes first, and then a fault that stops a running cluster.
fn render_event(frame: &mut Frame, area: Rect, app: &App) {
    let (cx, theme) = (&app.context, app.context.theme());
    let last = cx.view.log.iter().next_back();
    let event =
        || last.map_or_else(|| "Nothing has happened yet.".to_owned(), |it| sentence(&cx.view, it));
    let (description, rows) = if app.screens.shown == Screen::Overview {
        let preview = cx.chosen_input().and_then(|_| cx.preview(false));
        let fault = || situation::sentence(cx).filter(|_| !cx.stands_still());
        (preview.or_else(fault).unwrap_or_else(event), area.inner(Margin::new(1, 0)))
    } else {
        let title = last.map(|entry| format!(" #{} ", entry.id)).unwrap_or_default();
        frame.render_widget(Block::bordered().border_style(theme.accent()).title(title), area);
        (event(), inner(area))
    };
    let mut lines = text::wrap(&description, usize::from(rows.width));
    // The last row says that the sentence goes on.
    let rest =
        lines.split_off(lines.len().min(usize::from(rows.height).saturating_sub(1))).join(" ");
    lines.push(text::cut(&rest, usize::from(rows.width)));
    draw_lines(
        frame,
        rows,
        lines.into_iter().map(|line| Line::styled(line, theme.strong())).collect(),
    );
}

/// Draws the reason for the state of the selected instance, unless its own pane is visible.
fn render_why(frame: &mut Frame, area: Rect, app: &App) {
    let cx = &app.context;
    if !app.screens.needs_summary(frame.area(), cx) {
        return;
    }
    if let (Some(selected), Some(why)) = (cx.selection.instance, reason::in_short(cx)) {
        let columns = usize::from(area.width).saturating_sub(2);
        let why = text::cut(&format!(" {selected} {why}"), columns);
        frame.render_widget(Line::styled(why, cx.theme().dim()), area);
    }
}

/// Draws the prompt, or the filter while one is typed.
pub fn render(frame: &mut Frame, area: Rect, app: &App) {
    if area.is_empty() {
        return;
    }
    let cx = &app.context;
    let theme = cx.theme();
    if app.mode == Mode::Normal || app.overlay.is_some() {
        return frame.render_widget(without_keys(app, usize::from(area.width)), area);
    }
    frame.buffer_mut().set_style(area, theme.band());
    match app.filter_line() {
        Some(line) => render_line(frame, area, app, " / ", line),
        None => render_line(frame, area, app, &format!(" {}> ", cx.selection.target), &app.prompt),
    }
}

/// Returns the line of the prompt while it does not have the keys. It must not look like a prompt.
fn without_keys(app: &App, columns: usize) -> Line<'static> {
    let key = app.context.key(KeyContext::Normal, UiCommand::OpenPrompt);
    let sentence = match (&app.overlay, app.prompt.text()) {
        (Some(_), _) => " The window has the keys.".to_owned(),
        (None, "") => format!(" The panes have the keys. Press {key} to type a command."),
        (None, draft) => format!(" The panes have the keys. Press {key} to continue: {draft}"),
    };
    Line::styled(text::cut(&sentence, columns), app.context.theme().dim())
}

/// Returns what an empty text field suggests.
fn suggestion(app: &App) -> &'static str {
    let cx = &app.context;
    match app.mode {
        Mode::Filter(_) => "key: leader: kind: path: replica: instance: event: since:#40 !not word",
        _ if cx.demo.is_some() => "",
        _ if cx.is_read_only() => "ask a question, such as why R0.0 or status",
        _ if cx.change_starts_branch() => "a command here starts a simulated branch",
        _ if cx.timeline.replay.is_some() => "commands go to this simulated branch",
        _ => "type a command, such as put x 1 or burst 20 conflict=30",
    }
}

fn render_line(frame: &mut Frame, area: Rect, app: &App, label: &str, prompt: &Prompt) {
    let theme = app.context.theme();
    let room = usize::from(area.width).saturating_sub(text::width(label) + 1);
    let scroll = prompt.scroll(room);
    let mut spans = vec![Span::styled(label.to_owned(), theme.title(true))];
    spans.extend(visible(app, prompt, scroll, room));
    let cursor = prompt.cursor_column().saturating_sub(scroll);
    if prompt.text().is_empty() && prompt.error().is_none() {
        spans.push(Span::styled(text::cut(&format!("  {}", suggestion(app)), room), theme.dim()));
    } else {
        let used: usize = spans.iter().map(Span::width).sum();
        let left = usize::from(area.width).saturating_sub(used + 3);
        spans.push(Span::raw("   "));
        spans.extend(candidates(app, prompt, left));
    }
    frame.render_widget(Line::from(spans), area);
    let x = text::width(label).saturating_add(cursor);
    if x < usize::from(area.width) {
        let x = area.x.saturating_add(u16::try_from(x).unwrap_or(u16::MAX));
        frame.set_cursor_position((x, area.y));
    }
}

/// Returns the visible part of the text, with errors underlined.
fn visible(app: &App, prompt: &Prompt, scroll: usize, room: usize) -> Vec<Span<'static>> {
    let theme = app.context.theme();
    let text = prompt.text();
    let blamed = prompt.error().map(|error| error.span);
    let wrong = theme.bad().add_modifier(ratatui::style::Modifier::UNDERLINED);
    let usual = if prompt.is_selected() { theme.selection() } else { theme.text() };
    let mut spans: Vec<Span<'static>> = Vec::new();
    let mut column = 0;
    for (byte, grapheme) in text.grapheme_indices(true) {
        let width = text::width(grapheme);
        let seen = column >= scroll && column + width <= scroll + room;
        column += width;
        if !seen {
            continue;
        }
        let bad = blamed.is_some_and(|(start, end)| (start..end).contains(&byte));
        let style = if bad { wrong } else { usual };
        match spans.last_mut() {
            Some(last) if last.style == style => last.content.to_mut().push_str(grapheme),
            _ => spans.push(Span::styled(grapheme.to_owned(), style)),
        }
    }
    // If a word is missing, the error is at the end of the text.
    if blamed.is_some_and(|(start, _)| start >= text.len()) {
        spans.push(Span::styled("   ", wrong));
    }
    spans
}

fn candidates(app: &App, prompt: &Prompt, room: usize) -> Vec<Span<'static>> {
    let theme = app.context.theme();
    if app.mode != Mode::Prompt || prompt.error().is_some() {
        return Vec::new();
    }
    let mut left = room;
    let mut spans = Vec::new();
    for (candidate, shown) in prompt.candidates(&KnownNames::at(&app.context)) {
        let needed = text::width(&candidate) + 1;
        if needed > left {
            break;
        }
        left -= needed;
        let style = if shown { theme.selection() } else { theme.dim() };
        spans.push(Span::styled(candidate, style));
        spans.push(Span::raw(" "));
    }
    spans
}

//! The row of the prompt. While nobody types, it shows the command of the last click, and at its end what
//! the selection offers and what to try next. Without a key bar, it also has the keys.

use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use unicode_segmentation::UnicodeSegmentation;

use crate::app::{App, Mode};
use crate::cells::area::split;
use crate::cells::text;
use crate::chrome::actions::{next_steps, of_selection};
use crate::chrome::hints;
use crate::command::action::ScreenAction;
use crate::command::ids::PaneId;
use crate::command::offer::Offer;
use crate::model::failed_test::shows_only_messages;
use crate::screens::layout::has_key_bar;
use crate::widgets::draw::{offers, prompt_hints};
use crate::widgets::frame::Frame;
use crate::widgets::prompt::Prompt;

/// Draws the prompt, or the filter while one is typed.
pub(crate) fn render(frame: &mut Frame, area: Rect, app: &App) {
    let cx = &app.monitor.context;
    let theme = cx.theme();
    if area.is_empty() {
        return;
    }
    if app.needs_no_prompt() && !has_key_bar(frame.area()) {
        // The keys take the whole row.
        return;
    }
    if app.focused_window().is_some() {
        let sentence = echo(app).unwrap_or_else(|| "The window has focus.".to_owned());
        return frame.render_widget(Line::styled(format!(" {sentence}"), theme.dim()), area);
    }
    if app.mode == Mode::Normal {
        return render_without_keys(frame, area, app);
    }
    frame.buffer_mut().set_style(area, theme.band());
    let (label, line) = match app.filter_line() {
        Some(line) => (" / ".to_owned(), line),
        None => (format!(" {}> ", cx.selection.target), &app.prompt),
    };
    render_line(frame, area, app, &label, line);
    if line.text().is_empty() && line.error().is_none() {
        let rest = split(area, offers::columns(&label) + 2).1;
        let sentence = echo(app).unwrap_or_else(|| suggestion(app));
        let rest = render_offers(frame, rest, text::width(&sentence), app);
        frame.render_widget(
            Line::styled(text::cut(&sentence, rest.width.into()), theme.dim()),
            rest,
        );
        let example = app.pointer.echoed.is_none().then(|| Offer::line(&hint(app).1));
        offers::mark(frame, rest, example, cx);
    }
}

/// Draws the row while the panes have the keys. It must not look like a prompt.
fn render_without_keys(frame: &mut Frame, area: Rect, app: &App) {
    let cx = &app.draw_context();
    let draft = app.prompt.text();
    let prompt = cx
        .offer(ScreenAction::OpenPrompt, if draft.is_empty() { "to type" } else { "to continue" });
    let end = if draft.is_empty() { ".".to_owned() } else { format!(": {draft}") };
    let object = if draft.is_empty() { " a command" } else { "" };
    let long = format!("The panes have focus. Press {}{object}{end}", prompt.text());
    let short = if draft.is_empty() { prompt.text() } else { format!("{}{end}", prompt.text()) };
    let least = echo(app).unwrap_or(short);
    let rest = render_offers(frame, split(area, 1).1, text::width(&least), app);
    let is_long = app.pointer.echoed.is_none() && text::width(&long) <= usize::from(rest.width);
    let sentence = text::cut(if is_long { &long } else { &least }, rest.width.into());
    frame.render_widget(Line::styled(sentence, cx.theme().dim()), rest);
    offers::mark(frame, rest, [prompt], cx);
}

pub(crate) fn echo(app: &App) -> Option<String> {
    app.pointer.echoed.as_ref().map(|lines| format!("Your click: {lines}"))
}

/// Draws the offers of the selection at the end of the row, and before them the next steps that leave
/// `reserved` columns free. Returns the free part.
fn render_offers(frame: &mut Frame, area: Rect, reserved: usize, app: &App) -> Rect {
    let cx = &app.monitor.context;
    if cx.is_in_demo() || app.filter_line().is_some() {
        return area;
    }
    let (name, own) = of_selection(app).unwrap_or_default();
    let name = if own.is_empty() { String::new() } else { format!(" {name}: ") };
    let own_width = text::width(&name) + own.iter().map(offers::width).sum::<usize>();
    let free = usize::from(area.width).saturating_sub(own_width);
    let (area, end) = split(area, u16::try_from(free).unwrap_or(u16::MAX));
    let (heading, end) = split(end, offers::columns(&name));
    frame.render_widget(Line::styled(name, cx.theme().strong()), heading);
    offers::render_row(frame, end, own, cx);

    let mut free = usize::from(area.width);
    let mut steps = next_steps(app);
    steps.retain(|step| {
        let fits = reserved + 1 + offers::width(step) <= free;
        free -= if fits { offers::width(step) } else { 0 };
        fits
    });
    if !has_key_bar(frame.area()) {
        let keys = hints::fitting(free.saturating_sub(reserved + 2), steps.len(), app);
        free -= keys.iter().map(offers::width).sum::<usize>();
        steps.extend(keys);
    }
    let (area, end) = split(area, u16::try_from(free).unwrap_or(u16::MAX));
    offers::render_row(frame, end, steps, cx);
    area
}

/// Returns what an empty text field suggests.
pub(crate) fn suggestion(app: &App) -> String {
    let cx = &app.monitor.context;
    let sentence = match app.mode {
        Mode::Filter(_) => "kind= from= to= key= path= replica= instance= since=#40 !not word",
        _ if cx.demo.is_some() => "",
        _ if cx.failed_test.is_some() && shows_only_messages(cx.view()) => {
            "type space-time to see the messages"
        }
        _ if cx.is_read_only()
            || cx.failed_test.is_some()
            || cx.view().config.external && !cx.showing().is_live() =>
        {
            "ask a question, such as why R0.0 or status"
        }
        _ if cx.challenge_in_force().is_some() => "type a move, or a question such as why R0.0",
        // The keys for the chosen message need the room.
        _ if of_selection(app).is_some() && cx.chosen_input().is_some() => "",
        _ if of_selection(app).is_some() => {
            return format!("proposals go to {}", cx.selection.target);
        }
        _ if cx.change_starts_branch() => "a command here starts a simulated branch",
        _ if !cx.showing().is_live() => "commands go to this simulated branch",
        _ => {
            let (advice, line) = hint(app);
            return format!("{advice} {line}");
        }
    };
    sentence.to_owned()
}

/// Returns the start of a sentence, and the line that it suggests.
fn hint(app: &App) -> (&'static str, String) {
    let cx = &app.monitor.context;
    let has_other_clients = cx.view().load.is_some() || cx.is_elsewhere();
    let has_requests = cx.view().series.request_count() > 0;
    if app.screens.focused(cx) == PaneId::Charts && has_other_clients && has_requests {
        return ("for the slowest requests, type", "clients".to_owned());
    }
    prompt_hints::hint(cx)
}

fn render_line(frame: &mut Frame, area: Rect, app: &App, label: &str, prompt: &Prompt) {
    let theme = app.monitor.context.theme();
    let room = usize::from(area.width).saturating_sub(text::width(label) + 1);
    let scroll = prompt.scroll(room);
    let mut spans = vec![Span::styled(label.to_owned(), theme.title(true))];
    spans.extend(visible(app, prompt, scroll, room));
    let cursor = prompt.cursor_column().saturating_sub(scroll);
    if !prompt.text().is_empty() {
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
    let theme = app.monitor.context.theme();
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
    let theme = app.monitor.context.theme();
    if app.mode != Mode::Prompt || prompt.error().is_some() {
        return Vec::new();
    }
    let mut left = room;
    let mut spans = Vec::new();
    for (candidate, shown) in prompt.candidates(&app.known_names()) {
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

//! The last message: the answer to a command, an error, or else a remark about the selection. The
//! narration and the write errors have their own rows above it, so none hides another.

use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Line;

use crate::app::{App, Mode};
use crate::cells::area::take_bottom;
use crate::cells::text;
use crate::chrome::narration;
use crate::command::action::CourseAction;
use crate::command::offer::Offer;
use crate::command::pane_key::EditKey;
use crate::model::context::Severity;
use crate::model::showing::Showing;
use crate::widgets::draw::{draw_lines, fault_advice, offers, reason};
use crate::widgets::frame::Frame;
use crate::widgets::overlay::Overlay;
use crate::widgets::prompt::Prompt;
use crate::widgets::prose::{Block, UNWRAPPED};

/// Draws the last message at the end of an area, and the narration above it.
pub(crate) fn render_message(frame: &mut Frame, mut area: Rect, app: &App) {
    let cx = &app.monitor.context;
    let (sentence, style) = sentence(app, frame.area()).unwrap_or_default();
    let lines = lines(&sentence, area.width, app);
    let own = take_bottom(&mut area, u16::try_from(lines.len().max(1)).unwrap_or(1));
    let errors = write_errors(area.width, app);
    let above = take_bottom(&mut area, u16::try_from(errors.len()).unwrap_or(0));
    draw_lines(frame, above, errors);
    area.height = area.height.min(app.screens.narration_rows(frame.area(), cx));
    if !area.is_empty() {
        narration::render(frame, area, app);
    }
    let lines = lines.into_iter().map(|line| Line::styled(format!(" {line}"), style));
    draw_lines(frame, own, lines.collect());
    if !sentence.is_empty() {
        offers::mark(frame, own, offers_in_messages(app), cx);
    }
}

impl App {
    /// Returns the rows that the last message and the write errors need in a terminal.
    pub(crate) fn sentence_rows(&self, screen: Rect) -> u16 {
        let (sentence, _) = sentence(self, screen).unwrap_or_default();
        let own = lines(&sentence, screen.width, self).len().max(1);
        u16::try_from(own + write_errors(screen.width, self).len()).unwrap_or(1)
    }
}

/// Returns the rows that say which files of the run have ended early.
fn write_errors(width: u16, app: &App) -> Vec<Line<'static>> {
    let style = app.monitor.context.theme().bad();
    let rows = |error| lines(&format!("! {error}"), width, app);
    let rows = app.monitor.write_errors.iter().flat_map(rows);
    rows.map(|row| Line::styled(format!(" {row}"), style)).collect()
}

fn sentence(app: &App, screen: Rect) -> Option<(String, Style)> {
    message_with_tips(app)
        .or_else(|| remark(app, screen, app.screens.narration_rows(screen, &app.monitor.context)))
}

fn message_with_tips(app: &App) -> Option<(String, Style)> {
    if app.monitor.tips.is_empty() || app.monitor.context.is_in_demo() {
        return message(app);
    }
    let tips = app.monitor.tips.join("; ");
    // Below a window, a single row is visible.
    Some(match message(app).filter(|_| app.overlay.is_none()) {
        Some((said, style)) => (format!("{said}; {tips}"), style),
        None => (tips, app.monitor.context.theme().text()),
    })
}

/// Breaks a sentence into rows.
fn lines(sentence: &str, width: u16, app: &App) -> Vec<String> {
    let columns = usize::from(width).saturating_sub(2);
    let mut lines = text::wrap(sentence, columns);
    lines.truncate(SENTENCE_ROWS);
    // A window would cover the first rows.
    if lines.len() > 1 && matches!(app.overlay, Some(Overlay::Output(_) | Overlay::Why)) {
        return vec![text::cut(sentence, columns)];
    }
    lines
}

/// Returns the last message, for a web page.
pub(crate) fn block(app: &App) -> Option<Block> {
    let (sentence, style) = message(app).or_else(|| remark(app, app.area(), 1))?;
    Some(
        Block::paragraph(text::cut(&sentence, UNWRAPPED), style)
            .with_offers(offers_in_messages(app)),
    )
}

/// The maximum number of rows of a sentence. Longer texts appear in a window.
const SENTENCE_ROWS: usize = 8;

/// Returns an error in the typed line, the result of a command, or the news of a watch.
fn message(app: &App) -> Option<(String, Style)> {
    let (cx, theme) = (&app.monitor.context, app.monitor.context.theme());
    if let (Showing::Demo, Some(demo)) = (cx.showing(), &cx.demo) {
        return Some((demo.sentence().to_owned(), theme.strong()));
    }
    let news = cx.derived.watching.news();
    let (said, style) = match (app.edited_line().and_then(Prompt::error), &cx.feedback.message) {
        (Some(error), _) => {
            return Some((format!("! {}", error.message), theme.bad()));
        }
        (_, Some((said, Severity::Bad))) => return Some((format!("! {said}"), theme.bad())),
        (_, Some((said, Severity::Good))) => (said, theme.strong()),
        (_, Some((said, Severity::Plain))) => (said, theme.text()),
        (_, None) => return news.map(|news| (news, theme.text())),
    };
    Some((news.map_or_else(|| said.clone(), |news| format!("{said}; {news}")), style))
}

/// Returns the line without a message: the effect of the message or timer under the cursor, a fault that
/// stops the cluster, or the state of the selected instance. It omits what the narration or a pane says.
fn remark(app: &App, screen: Rect, narration_rows: u16) -> Option<(String, Style)> {
    let cx = &app.monitor.context;
    if narration_rows > 1 && !app.screens.shows_challenge(cx) {
        return None;
    }
    if let Some(sentence) =
        cx.preview(app.mode == Mode::Prompt).or_else(|| fault_advice::sentence(cx))
    {
        return Some((sentence, cx.theme().notable()));
    }
    // At the prompt, a line about the selection would look like the answer to what was typed.
    let has_answers = !app.shows_selection() && cx.feedback.answered > 0;
    if narration_rows > 0 || has_answers || !app.screens.needs_summary(screen, cx) {
        return None;
    }
    let why = format!("{} {}", cx.selection.instance?, reason::in_short(cx)?);
    Some((text::cut(&why, usize::from(screen.width).saturating_sub(3)), cx.theme().dim()))
}

/// Returns the offers that messages make in their words.
fn offers_in_messages(app: &App) -> Vec<Offer> {
    let cx = &app.draw_context();
    let stop = cx.is_replaying().then(|| cx.offer(EditKey::Back, "stops it"));
    let lessons = cx.offer(CourseAction::Return, "returns to the lessons");
    stop.into_iter().chain([lessons]).chain(fault_advice::offer(cx)).collect()
}

//! The answer to a question about the selection.

use crate::command::action::ScreenAction;
use crate::command::keys::KeyContext;
use crate::command::pane_key::PaneKey;
use crate::model::context::Context;
use crate::widgets::draw::{answer, draw_lines, framed, offers};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Handled, Pane, Placement};
use crate::widgets::pane_context::PaneContext;

/// The pane. It has no own state, because the window with the answer shows the same question.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct WhyPane;

impl Pane for WhyPane {
    fn key_context(&self) -> Option<KeyContext> {
        Some(KeyContext::Why)
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Why"]
    }

    fn handle(&mut self, command: PaneKey, _place: Placement, _cx: &mut PaneContext) -> Handled {
        let PaneKey::Go(to) = command else { return Handled::Ignored };
        Handled::action(ScreenAction::MoveInAnswer(to))
    }

    fn can_handle(&self, command: PaneKey, _cx: &Context) -> Option<bool> {
        matches!(command, PaneKey::Go(_)).then_some(true)
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        cx.answer_text()
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let answer = cx.answer();
        let remark = match &answer {
            Some((_, 1, _)) | None => String::new(),
            Some((question, count, _)) => format!("{} of {count} questions", question + 1),
        };
        let rows = framed(frame, place, cx.theme(), "Why", &remark);
        let (width, height) = (usize::from(rows.width), usize::from(rows.height));
        let answer = answer.map(|(.., answer)| answer);
        let lines = answer::lines(cx, answer.as_ref(), width, height, place.framed);
        let below = rows.rows().nth(lines.len()).filter(|_| place.framed);
        draw_lines(frame, rows, lines);
        let offer = |command, label: &str| cx.offer_in_pane(place.focused, command, label);
        offers::render_row(
            frame,
            below.unwrap_or_default(),
            answer::offers(cx, answer.as_ref(), offer),
            cx,
        );
    }
}

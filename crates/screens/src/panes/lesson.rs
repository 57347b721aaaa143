//! Shows the list of lessons and challenges, or the page of the one that the user takes.

mod challenge_page;
mod page;

use ratatui::layout::Position;

use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::keys::KeyContext;
use crate::command::keys::press::char;
use crate::command::keys::table::{ENTER, LEFT, RIGHT, TableRow, bind};
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::model::context::{Context, Navigation};
use crate::model::course::challenge::ActiveChallenge;
use crate::model::course::lesson::ActiveLesson;
use crate::panes::lesson::challenge_page::ChallengePage;
use crate::widgets::draw::{COPIED_COLUMNS, plain};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::list::ListState;
use crate::widgets::pane::{Clicked, Handled, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use crate::widgets::prose::Block;
use epaxos_core::lesson::side_pane::SidePane;

/// The keys of the pane.
const KEYS: &[TableRow] = &[
    bind(
        CONTEXT,
        &[ENTER, char('n'), char('.'), RIGHT],
        Action::Course(CourseAction::Next),
        "continue",
        "Continue the lesson, or start the selected one",
    ),
    bind(
        CONTEXT,
        &[char('p'), char(','), LEFT],
        Action::Course(CourseAction::Previous),
        "back",
        "Go one step back in the lesson",
    ),
    bind(
        CONTEXT,
        &[char('a')],
        Action::Course(CourseAction::Answer(0)),
        "",
        "Answer the question with a",
    ),
    bind(
        CONTEXT,
        &[char('b')],
        Action::Course(CourseAction::Answer(1)),
        "",
        "Answer the question with b",
    ),
    bind(
        CONTEXT,
        &[char('c')],
        Action::Course(CourseAction::Answer(2)),
        "",
        "Answer the question with c",
    ),
    bind(
        CONTEXT,
        &[char('d')],
        Action::Course(CourseAction::Answer(3)),
        "",
        "Answer the question with d",
    ),
    bind(
        CONTEXT,
        &[char('e')],
        Action::Course(CourseAction::Answer(4)),
        "",
        "Answer the question with e",
    ),
    bind(CONTEXT, &[char('l')], Action::Course(CourseAction::List), "lessons", "List all lessons"),
];

const CONTEXT: KeyContext = KeyContext::Pane("lesson");

/// The pane.
#[derive(Clone, Debug, Default)]
pub(crate) struct LessonPane {
    /// The scroll position of the list or of the text.
    scroll: ListState,
    /// Whether it shows a challenge, whose keys are those of the cluster.
    is_challenge: bool,
    /// The number of hints of a challenge, and whether it is at a dead end, when the text last scrolled
    /// by itself.
    news: (usize, bool),
}

/// Returns the panes that the displayed step names. The summary keeps those of the last step.
pub(crate) fn side_panes(cx: &Context) -> &[SidePane] {
    if let Some(active) = cx.course.shown_challenge() {
        return &active.challenge().opening().steps[0].panes;
    }
    let step = cx.lesson().and_then(|active| active.step().or(active.lesson.steps.last()));
    // The titles in the list need the width that the cluster would take.
    let beside_list = &[SidePane::Trace, SidePane::Instances, SidePane::Deliverable];
    step.map_or(beside_list, |step| &step.panes)
}

/// Returns the height that the pane needs at a width, both with the frame.
pub(crate) fn height_needed(width: u16, cx: &DrawContext) -> u16 {
    if let Some(active) = cx.course.shown_challenge() {
        let page = ChallengePage::of(active, cx, usize::from(width.saturating_sub(2)));
        return u16::try_from(page.height_needed(active) + 2).unwrap_or(u16::MAX);
    }
    let Some(lessons) = cx.course.lessons() else { return 0 };
    // Nothing has happened beside the list.
    let Some(active) = lessons.shown() else { return u16::MAX };
    // The lines of text that come before any other pane. After the answer, the user has read them.
    let text = match active.question() {
        None => 11,
        Some((_, None)) => 6,
        Some((_, Some(_))) => 1,
    };
    let rows = page::of(lessons, cx, usize::from(width.saturating_sub(2))).rows_with(text);
    u16::try_from(rows + 2).unwrap_or(u16::MAX)
}

/// Returns how many of the needed rows only show text above the question. After an answer, none does.
pub(crate) fn spare_rows(cx: &Context) -> u16 {
    let question = cx.lesson().and_then(ActiveLesson::question);
    if matches!(question, Some((_, Some(_)))) { 0 } else { 4 }
}

/// Returns the whole text of the pane, for a web page.
pub(crate) fn blocks(cx: &DrawContext) -> Vec<Block> {
    let Some(lessons) = cx.course.lessons() else { return Vec::new() };
    match (cx.course.shown_challenge(), lessons.shown()) {
        (Some(active), _) => challenge_page::blocks(active, cx),
        (None, Some(active)) => page::blocks(lessons, active, cx),
        (None, None) => page::list_blocks(lessons, cx),
    }
}

impl LessonPane {
    /// Moves in the list, or scrolls the text.
    fn go(&mut self, to: Movement, place: Placement, cx: &mut PaneContext) {
        let Some(lessons) = cx.course.lessons() else { return };
        let columns = place.rows(0).width.into();
        let drawn = &cx.for_drawing();
        let by = to.by(match cx.course.shown_challenge() {
            Some(active) => ChallengePage::of(active, drawn, columns).text_rows(place.height(0)),
            None => page::of(lessons, drawn, columns).scrolling_rows(place.height(0)),
        });
        if lessons.listing {
            cx.select_lesson(lessons.place.saturating_add_signed(by));
        } else {
            self.scroll.scroll(by);
        }
    }

    /// Keeps the text of a challenge in view. A new hint, and the end of an attempt, stand at its end.
    fn sync_challenge(&mut self, active: &ActiveChallenge, place: Placement, cx: &DrawContext) {
        let news = match () {
            () if !active.shows_own_moves() || active.win().is_some() => (0, false),
            () => (active.hints(), challenge_page::dead_end(active).is_some()),
        };
        if std::mem::replace(&mut self.news, news) != news {
            self.scroll.offset = if news == (0, false) { 0 } else { usize::MAX };
        }
        let page = ChallengePage::of(active, cx, place.rows(0).width.into());
        self.scroll.clamp_offset(page.text.len(), page.text_rows(place.height(0)));
    }
}

impl Pane for LessonPane {
    fn keys(&self) -> &'static [TableRow] {
        KEYS
    }

    fn key_context(&self) -> Option<KeyContext> {
        (!self.is_challenge).then_some(CONTEXT)
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Lesson"]
    }

    fn sync(&mut self, place: Placement, cx: &mut PaneContext) {
        let cx = &cx.for_drawing();
        self.is_challenge = cx.course.shown_challenge().is_some();
        let area = place.rows(0);
        let Some(lessons) = cx.course.lessons().filter(|_lessons| !area.is_empty()) else {
            return;
        };
        if let Some(active) = cx.course.shown_challenge() {
            self.sync_challenge(active, place, cx);
        } else if lessons.listing {
            let rows = page::list_rows(place);
            self.scroll.clamp_offset(lessons.rows().len(), rows);
            let first = (lessons.place + 1).saturating_sub(rows);
            self.scroll.offset = self.scroll.offset.clamp(first, lessons.place);
        } else {
            let height = area.height.into();
            let end = page::of(lessons, cx, area.width.into()).scroll_end(height);
            self.scroll.restore_offset(end, height);
        }
    }

    fn handle(&mut self, key: PaneKey, place: Placement, cx: &mut PaneContext) -> Handled {
        match key {
            PaneKey::Go(to) => self.go(to, place, cx),
            PaneKey::Open if self.is_challenge => {}
            PaneKey::Open => return Handled::action(CourseAction::Next),
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn can_handle(&self, key: PaneKey, _cx: &Context) -> Option<bool> {
        matches!(key, PaneKey::Go(_) | PaneKey::Open).then_some(true)
    }

    fn navigate(&mut self, to: &Navigation, _cx: &mut PaneContext) {
        match to {
            Navigation::TextStart => self.scroll = ListState::default(),
            Navigation::TextEnd => self.scroll.scroll(isize::MAX),
            _ => {}
        }
    }

    fn click(&mut self, at: Position, place: Placement, cx: &mut PaneContext) -> Option<Clicked> {
        let row = place.row_at(at, 0).filter(|row| *row < page::list_rows(place))?;
        let lessons = cx.course.lessons().filter(|lessons| lessons.listing)?;
        let index = self.scroll.offset + row;
        (index < lessons.rows().len()).then(|| cx.select_lesson(index))?;
        Some(Clicked::Item(index))
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        if let Some(active) = cx.course.shown_challenge() {
            let page = ChallengePage::of(active, cx, COPIED_COLUMNS);
            return Some(plain(&[page.text, page.goal, page.moves].concat()));
        }
        let lines = |lessons| page::of(lessons, cx, COPIED_COLUMNS).lines;
        Some(plain(&cx.course.lessons().map(lines).unwrap_or_default()))
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let Some(lessons) = cx.course.lessons() else { return };
        match cx.course.shown_challenge() {
            Some(active) => challenge_page::render(frame, place, active, self.scroll.offset, cx),
            None => page::render(frame, place, lessons, self.scroll.offset, cx),
        }
    }
}

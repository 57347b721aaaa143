//! The lessons: the list, the page of the active lesson, and the user's answers. The run of a
//! lesson is a branch like any other, so all screens show it. Changes to it start another branch.
//! The pane also lists the challenges, and shows the page of the active one.

pub(crate) mod active;
mod challenge_page;
mod challenges;
mod in_page;
mod list;
mod page;

use ratatui::Frame;
use ratatui::layout::Position;

use crate::command::{Movement, UiCommand};
use crate::context::{Context, Navigation, Severity};
use crate::draw::{COPIED_COLUMNS, plain};
use crate::keys::KeyContext;
use crate::keys::table::{ENTER, LEFT, RIGHT, TableRow, bind, char};
use crate::list::ListState;
use crate::pane::{Handled, Pane, Placement};
use crate::panes::lesson::active::ActiveLesson;
use crate::panes::lesson::challenge_page::ChallengePage;
use crate::panes::lesson::list::{CONTEXT, LessonEntry, Lessons, Row};
use epaxos_core::lesson::side_pane::SidePane;
use epaxos_core::lesson::{BUILT_IN, Lesson, LessonError, LessonQuestion};
use epaxos_core::observe::cluster_event::ClusterConfig;

pub(crate) use crate::panes::lesson::list::Listed;

/// The keys of the pane.
pub(crate) const KEYS: &[TableRow] = &[
    bind(
        CONTEXT,
        &[ENTER, char('n'), char('.'), RIGHT],
        UiCommand::NextPart,
        "continue",
        "Continue the lesson, or start the selected one",
    ),
    bind(
        CONTEXT,
        &[char('p'), char(','), LEFT],
        UiCommand::PreviousPart,
        "back",
        "Go one step back in the lesson",
    ),
    bind(CONTEXT, &[char('a')], UiCommand::Answer(0), "", "Answer the question with a"),
    bind(CONTEXT, &[char('b')], UiCommand::Answer(1), "", "Answer the question with b"),
    bind(CONTEXT, &[char('c')], UiCommand::Answer(2), "", "Answer the question with c"),
    bind(CONTEXT, &[char('d')], UiCommand::Answer(3), "", "Answer the question with d"),
    bind(CONTEXT, &[char('e')], UiCommand::Answer(4), "", "Answer the question with e"),
    bind(CONTEXT, &[char('l')], UiCommand::Lessons, "lessons", "List all lessons"),
];

/// The pane.
#[derive(Clone, Debug, Default)]
pub struct LessonPane {
    /// The lessons. None if the monitor shows a cluster.
    lessons: Option<Lessons>,
    /// Whether the pane has the focus.
    focused: bool,
    is_visible: bool,
    /// The number of hints of a challenge, and whether it is at a dead end, when the text last scrolled
    /// by itself.
    news: (usize, bool),
}

impl LessonPane {
    /// Offers lessons instead of the displayed cluster. Starts the chosen one, or shows the list.
    pub(crate) fn start(
        &mut self,
        lessons: Vec<(String, Lesson)>,
        chosen: Option<usize>,
        cx: &mut Context,
    ) {
        let entry = |(name, lesson)| LessonEntry::new(name, lesson, &cx.settings);
        self.lessons = Some(Lessons {
            entries: lessons.into_iter().map(entry).collect(),
            challenges: Vec::new(),
            place: ListState::new(chosen.unwrap_or(0), 0),
            listing: true,
            listed: Listed::All,
            active: None,
            scroll: ListState::default(),
        });
        cx.settings.has_lessons = true;
        cx.open_cluster(ClusterConfig::new(cx.view().config.replicas()));
        if let Some(index) = chosen {
            self.start_lesson(index, cx);
        }
    }

    /// Opens the built-in lesson with this index, or the list. A lesson from a file follows the built-in
    /// ones there.
    pub(crate) fn choose_built_in(&mut self, chosen: Option<usize>, cx: &mut Context) {
        let entries = self.lessons.as_ref().map_or(&[][..], |lessons| &lessons.entries);
        let (listed, own) = (entries.iter().skip(BUILT_IN.len()), &cx.settings.own_lessons);
        let is_current =
            own.is_empty() || listed.map(|it| &it.lesson).eq(own.iter().map(|it| &it.1));
        if entries.len() < BUILT_IN.len() || !is_current {
            let built_in = BUILT_IN.iter().map(|source| {
                (source.name.to_owned(), Lesson::parse(source.text).expect("a test parses each"))
            });
            let opened = entries.iter().map(|entry| (entry.name.clone(), entry.lesson.clone()));
            let others = if own.is_empty() { opened.collect() } else { own.clone() };
            return self.start(built_in.chain(others).collect(), chosen, cx);
        }
        if let Some(lessons) = &mut self.lessons {
            lessons.listed = Listed::All;
        }
        self.list_lessons(cx);
        if let (Some(index), Some(lessons)) = (chosen, &mut self.lessons) {
            lessons.select(Row::Lesson(index));
            self.open_selected(cx);
        }
    }

    /// Returns the lesson that the pane shows. None if it shows the list, or if there are no lessons.
    pub fn shown_lesson(&self) -> Option<&ActiveLesson> {
        self.lessons.as_ref()?.shown()
    }

    /// Returns the panes that the displayed step names. The summary keeps those of the last step.
    pub(crate) fn side_panes<'a>(&'a self, cx: &'a Context) -> &'a [SidePane] {
        if let Some(active) = self.shown_challenge(cx) {
            return &active.challenge().opening().steps[0].panes;
        }
        let active = self.shown_lesson();
        let step = active.and_then(|active| active.step().or(active.lesson.steps.last()));
        // The titles in the list need the width that the cluster would take.
        let beside_list = &[SidePane::Trace, SidePane::Instances, SidePane::Deliverable];
        step.map_or(beside_list, |step| &step.panes)
    }

    /// Returns the height that the pane needs at a width, both with the frame.
    pub(crate) fn height_needed(&self, width: u16, cx: &Context) -> u16 {
        if let Some(active) = self.shown_challenge(cx) {
            let page = ChallengePage::of(active, cx, usize::from(width.saturating_sub(2)));
            return u16::try_from(page.height_needed(active) + 2).unwrap_or(u16::MAX);
        }
        let Some(lessons) = &self.lessons else { return 0 };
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
    pub(crate) fn spare_rows(&self) -> u16 {
        let question = self.shown_lesson().and_then(ActiveLesson::question);
        if matches!(question, Some((_, Some(_)))) { 0 } else { 4 }
    }

    /// Whether the pane shows the lesson, and the displayed position is that of its current step.
    fn is_in_lesson(&self, cx: &Context) -> bool {
        self.shown_lesson().is_some() && cx.showing().is_lesson()
    }

    /// Starts a lesson, or shows the error if it cannot be played.
    fn start_lesson(&mut self, index: usize, cx: &mut Context) {
        if let Err(error) = self.try_start_lesson(index, cx) {
            cx.notify(error.to_string(), Severity::Bad);
        }
    }

    /// Starts a lesson at its first step.
    fn try_start_lesson(&mut self, index: usize, cx: &mut Context) -> Result<(), LessonError> {
        let Some(lessons) = &mut self.lessons else { return Ok(()) };
        let Some(entry) = lessons.entries.get(index) else { return Ok(()) };
        let mut active = ActiveLesson::new(index, entry.lesson.clone())?;
        let progress = cx.settings.lessons.get(&entry.lesson.title);
        let page =
            progress.map_or(0, |progress| active.resume(progress, cx.front_end().is_in_browser()));
        cx.open_cluster(active.lesson.config.clone());
        (lessons.active, lessons.listing) = (Some(active), false);
        lessons.select(Row::Lesson(index));
        self.show_page(page, cx);
        cx.introduce_step();
        Ok(())
    }

    /// Shows a page of the lesson, and the cluster after its step.
    fn show_page(&mut self, page: usize, cx: &mut Context) {
        let Some(lessons) = &mut self.lessons else { return };
        let Some(active) = &mut lessons.active else { return };
        let entry = lessons.entries.get_mut(active.index);
        let name = entry.as_ref().map_or("", |entry| entry.name.as_str());
        active.go_to(page, name, &mut cx.timeline.run_tree);
        let (branch, film) = active.film();
        cx.timeline.set_lesson_step(branch, film);
        cx.finish_film();
        // The page explains the step. A sentence about its last event would cover the lowest rows.
        cx.feedback.message = None;
        lessons.scroll = ListState::default();
        if active.is_complete()
            && let Some(entry) = entry
        {
            entry.score = Some(active.score());
        }
    }

    /// Returns to the current page of the lesson, and to its position in the run.
    fn return_to_lesson(&mut self, cx: &mut Context) {
        cx.navigate(Navigation::Lesson);
        if let Some(page) = self.shown_lesson().map(|active| active.page)
            && !cx.timeline.is_after_lesson_step()
        {
            self.show_page(page, cx);
        }
    }

    /// Returns to an earlier state of the same lesson. Its branch keeps the steps of a later page.
    pub(crate) fn take_back(&mut self, mut before: Self, cx: &mut Context) {
        let page = |pane: &Self| pane.shown_lesson().map(|active| active.page);
        if let Some((then, now)) = page(&before).zip(page(self))
            && then != now
        {
            self.show_page(then, cx);
            if let Some((earlier, later)) = before.lessons.as_mut().zip(self.lessons.take()) {
                earlier.active = later.active;
            }
        }
        *self = before;
    }

    /// Shows the list of lessons.
    fn list_lessons(&mut self, cx: &mut Context) {
        let Some(lessons) = &mut self.lessons else { return };
        (lessons.listing, lessons.scroll) = (true, ListState::default());
        cx.navigate(Navigation::Lesson);
    }

    /// Opens the selected row: at the current page if it is in progress, otherwise at its start.
    fn open_selected(&mut self, cx: &mut Context) {
        let Some(lessons) = &mut self.lessons else { return };
        let index = match lessons.selected() {
            Some(Row::Lesson(index)) => index,
            Some(Row::Challenge(index)) => return self.open_challenge(index, cx),
            None => return,
        };
        let is_selected = |active: &ActiveLesson| active.index == index && !active.is_complete();
        if lessons.active.as_ref().is_some_and(is_selected) {
            lessons.listing = false;
            self.return_to_lesson(cx);
        } else {
            self.start_lesson(index, cx);
        }
    }

    /// Goes to the next or the previous page, or else opens the selected lesson or returns to the
    /// active one. Replies [`Handled::Shown`] if the page has changed.
    fn turn_page(&mut self, forward: bool, cx: &mut Context) -> Handled {
        match self.shown_lesson() {
            None if forward => self.open_selected(cx),
            None => {}
            Some(_) if !cx.showing().is_lesson() => self.return_to_lesson(cx),
            // A paused film goes on step by step.
            Some(_) if cx.is_within_film() && !cx.playback.on && (forward || !is_at_start(cx)) => {
                match (forward, cx.timeline.is_after_lesson_step()) {
                    (true, true) => cx.finish_film(),
                    (true, false) => _ = cx.handle(UiCommand::Step),
                    (false, _) => _ = cx.handle(UiCommand::StepBack),
                }
            }
            Some(_) if forward => return self.next_page(cx),
            Some(active) => match active.page.checked_sub(1) {
                Some(before) => {
                    self.show_page(before, cx);
                    return Handled::Shown;
                }
                None => cx.notify("this is the start of the lesson", Severity::Plain),
            },
        }
        Handled::Done
    }

    /// Goes to the next page, or from the summary to an unsolved challenge of the lesson, or else to the next
    /// lesson. The first attempt to skip a question only reminds the user.
    fn next_page(&mut self, cx: &mut Context) -> Handled {
        let Some(lessons) = &mut self.lessons else { return Handled::Done };
        let Some(active) = &mut lessons.active else { return Handled::Done };
        if let Some((question, None)) = active.question()
            && !active.reminded
        {
            let letters = letters(question);
            let advice = format!("answer with {letters}, or continue without an answer");
            cx.notify(advice, Severity::Plain);
            active.reminded = true;
            self.go(Movement::Bottom, 1);
            return Handled::Done;
        }
        if !active.is_complete() {
            let next = active.page + 1;
            self.show_page(next, cx);
            cx.introduce_step();
            return Handled::Shown;
        }
        let next = active.index + 1;
        if let Some(challenge) = lessons.unsolved_of(next - 1, &cx.settings) {
            self.open_challenge(challenge, cx);
        } else if next < lessons.entries.len() {
            self.start_lesson(next, cx);
        } else {
            self.list_lessons(cx);
        }
        Handled::Done
    }

    /// Answers the question on this page. Only the first answer counts.
    fn answer_question(&mut self, choice: usize, cx: &mut Context) {
        let active = self.lessons.as_mut().filter(|lessons| !lessons.listing);
        let active = active.and_then(|lessons| lessons.active.as_mut());
        let question = active.as_ref().and_then(|active| active.question());
        let Some((question, answered)) = question else {
            return cx.notify("this page has no question", Severity::Plain);
        };
        if answered.is_some() {
            return cx.notify("only the first answer counts", Severity::Plain);
        }
        let Some(right) = question.choices.get(choice).map(|choice| choice.right) else {
            return cx.notify(format!("answer with {}", letters(question)), Severity::Plain);
        };
        if let Some(active) = active {
            active.answers.insert(active.page, choice);
        }
        let (message, severity) = if right {
            ("right", Severity::Good)
        } else {
            ("not quite; read the explanation", Severity::Plain)
        };
        cx.notify(message, severity);
        // The explanation follows the question.
        self.go(Movement::Bottom, 1);
    }

    /// Returns the number of rows that show the text that scrolls.
    fn scrolling_rows(&self, place: Placement, cx: &Context) -> usize {
        let Some(lessons) = &self.lessons else { return 1 };
        let columns = place.rows(0).width.into();
        match self.shown_challenge(cx) {
            Some(active) => ChallengePage::of(active, cx, columns).text_rows(place.height(0)),
            None => page::of(lessons, cx, columns).scrolling_rows(place.height(0)),
        }
    }

    /// Moves in the list, or scrolls the text of the lesson.
    fn go(&mut self, to: Movement, page: usize) {
        let Some(lessons) = &mut self.lessons else { return };
        if lessons.listing {
            lessons.place.go(to.by(page), lessons.rows().len());
        } else {
            lessons.scroll.scroll(to.by(page));
        }
    }
}

impl Pane for LessonPane {
    fn key_context(&self) -> Option<KeyContext> {
        // The keys of a challenge are those of the cluster.
        let is_challenge = |lessons: &Lessons| !lessons.listing && lessons.active.is_none();
        (!self.lessons.as_ref().is_some_and(is_challenge)).then_some(CONTEXT)
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Lesson"]
    }

    fn sync(&mut self, place: Placement, cx: &mut Context) {
        self.focused = place.focused;
        self.is_visible = !place.area.is_empty();
        if let Some(active) = self.shown_lesson() {
            active.record(cx.settings.lessons.entry(active.lesson.title.clone()).or_default());
            cx.timeline.quiz = active.quiz();
        }
        let area = place.rows(0);
        if !area.is_empty() && self.shown_challenge(cx).is_some() {
            self.sync_challenge(place, cx);
        } else if !area.is_empty()
            && let Some(lessons) = &mut self.lessons
        {
            if lessons.listing {
                let (selected, rows) = (lessons.place.selected, page::list_rows(place));
                lessons.scroll.clamp_offset(lessons.rows().len(), rows);
                let first = (selected + 1).saturating_sub(rows);
                lessons.scroll.offset = lessons.scroll.offset.clamp(first, selected);
            } else {
                let (page, height) = (page::of(lessons, cx, area.width.into()), area.height.into());
                lessons.scroll.clamp_offset(page.scroll_end(height), height);
            }
        }
    }

    fn handle(&mut self, command: UiCommand, place: Placement, cx: &mut Context) -> Handled {
        let is_challenge = self.shown_challenge(cx).is_some();
        match command {
            UiCommand::NextPart if is_challenge => self.continue_challenge(cx),
            UiCommand::Open if is_challenge => {}
            UiCommand::Go(to) => self.go(to, self.scrolling_rows(place, cx)),
            UiCommand::Lesson => self.return_to_lesson(cx),
            UiCommand::Lessons => self.list_lessons(cx),
            UiCommand::Answer(choice) => self.answer_question(usize::from(choice), cx),
            UiCommand::Open | UiCommand::NextPart | UiCommand::PreviousPart => {
                let reply = self.turn_page(command != UiCommand::PreviousPart, cx);
                // The new page gets the focus. Another screen stays, because it shows the new step,
                // too.
                if reply == Handled::Shown && !place.area.is_empty() {
                    cx.navigate(Navigation::Lesson);
                }
                return reply;
            }
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn can_handle(&self, command: UiCommand, cx: &Context) -> Option<bool> {
        let active = self.shown_lesson();
        Some(match command {
            UiCommand::Go(_) | UiCommand::Open => true,
            UiCommand::Answer(choice) => {
                let question = active.and_then(ActiveLesson::question);
                question.is_some_and(|(question, answered)| {
                    answered.is_none() && usize::from(choice) < question.choices.len()
                })
            }
            UiCommand::NextPart => self.lessons.is_some(),
            UiCommand::PreviousPart => {
                active.is_some_and(|active| active.page > 0 || cx.is_within_film())
            }
            UiCommand::Lesson if self.shown_challenge(cx).is_some() => !self.is_visible,
            UiCommand::Lesson => self.lessons.is_some() && !(self.focused && self.is_in_lesson(cx)),
            UiCommand::Lessons => self.lessons.as_ref().is_some_and(|lessons| !lessons.listing),
            _ => return None,
        })
    }

    fn click(&mut self, at: Position, place: Placement, _cx: &mut Context) -> Option<usize> {
        let row = place.row_at(at, 0).filter(|row| *row < page::list_rows(place))?;
        let lessons = self.lessons.as_mut().filter(|lessons| lessons.listing)?;
        let index = lessons.scroll.offset + row;
        (index < lessons.rows().len()).then(|| lessons.place.selected = index)?;
        Some(index)
    }

    fn text_to_copy(&self, cx: &Context) -> Option<String> {
        if let Some(active) = self.shown_challenge(cx) {
            let page = ChallengePage::of(active, cx, COPIED_COLUMNS);
            return Some(plain(&[page.text, page.goal, page.moves].concat()));
        }
        let lines = |lessons| page::of(lessons, cx, COPIED_COLUMNS).lines;
        Some(plain(&self.lessons.as_ref().map(lines).unwrap_or_default()))
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &Context) {
        let Some(lessons) = &self.lessons else { return };
        match self.shown_challenge(cx) {
            Some(active) => challenge_page::render(frame, place, active, lessons.scroll.offset, cx),
            None => page::render(frame, place, lessons, cx),
        }
    }
}

fn is_at_start(cx: &Context) -> bool {
    cx.film().is_none_or(|film| film.start == cx.timeline.position().1)
}

/// Returns the letters of the choices: `a, b or c`.
fn letters(question: &LessonQuestion) -> String {
    let letters: Vec<String> =
        ('a'..).take(question.choices.len()).map(|letter| letter.to_string()).collect();
    match letters.as_slice() {
        [others @ .., last] => format!("{} or {last}", others.join(", ")),
        [] => String::new(),
    }
}

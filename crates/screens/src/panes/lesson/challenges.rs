//! Opens the challenges of the list, and goes on from one to the next.

use crate::context::challenge::ActiveChallenge;
use crate::context::{Context, Navigation, Severity};
use crate::list::ListState;
use crate::pane::Placement;
use crate::panes::lesson::LessonPane;
use crate::panes::lesson::challenge_page::{self, ChallengePage};
use crate::panes::lesson::list::Row;
use crate::shell::action::Onward;
use epaxos_core::challenge::Challenge;

impl LessonPane {
    /// Lists the built-in challenges, and those from files.
    pub(crate) fn list_challenges(&mut self, own: &[(String, Challenge)]) {
        if let Some(lessons) = &mut self.lessons {
            lessons.list_challenges(own);
        }
    }

    /// Opens the listed challenge with a name.
    pub(crate) fn choose_challenge(&mut self, name: &str, cx: &mut Context) {
        if let Some(index) = self.lessons.as_ref().and_then(|lessons| lessons.find_challenge(name))
        {
            self.open_challenge(index, cx);
        }
    }

    /// Returns the challenge that the pane shows.
    pub(crate) fn shown_challenge<'a>(&self, cx: &'a Context) -> Option<&'a ActiveChallenge> {
        if self.lessons.as_ref()?.listing { None } else { cx.course.challenge.as_deref() }
    }

    /// Opens a challenge: as the user has left it if it is in progress, otherwise at its start.
    pub(super) fn open_challenge(&mut self, index: usize, cx: &mut Context) {
        let Some(lessons) = &mut self.lessons else { return };
        let Some(entry) = lessons.challenges.get(index).cloned() else { return };
        let is_open =
            cx.course.challenge.as_ref().is_some_and(|active| {
                *active.challenge() == entry.challenge && active.win().is_none()
            });
        if !is_open {
            match ActiveChallenge::new(entry.name, entry.challenge) {
                Ok(active) => cx.open_challenge(Box::new(active)),
                Err(error) => return cx.notify(error.to_string(), Severity::Bad),
            }
        }
        lessons.select(Row::Challenge(index));
        lessons.active = None;
        lessons.listing = false;
        lessons.scroll = ListState::default();
        cx.navigate(Navigation::Lesson);
    }

    /// Gives the next help for the challenge, or goes on after a win.
    pub(super) fn continue_challenge(&mut self, cx: &mut Context) {
        let Some(active) = &mut cx.course.challenge else { return };
        let Some(lessons) = &self.lessons else { return };
        match active.onward() {
            Onward::Hint => {
                active.hints += 1;
                cx.navigate(Navigation::Lesson);
            }
            Onward::Solution => cx.show_solution(),
            Onward::RealRule => cx.show_real_rule(),
            Onward::NextChallenge => match lessons.unsolved_after(&active.name, &cx.settings) {
                Some(index) => self.open_challenge(index, cx),
                None => self.list_lessons(cx),
            },
        }
    }

    /// Keeps the text of a challenge in view. A new hint, and the end of an attempt, stand at its end.
    pub(super) fn sync_challenge(&mut self, place: Placement, cx: &Context) {
        let Some(active) = self.shown_challenge(cx) else { return };
        let Some(lessons) = &mut self.lessons else { return };
        let news = match () {
            () if !active.shows_own_moves() || active.win().is_some() => (0, false),
            () => (active.hints, challenge_page::dead_end(active).is_some()),
        };
        if std::mem::replace(&mut self.news, news) != news {
            lessons.scroll.offset = if news == (0, false) { 0 } else { usize::MAX };
        }
        let page = ChallengePage::of(active, cx, place.rows(0).width.into());
        lessons.scroll.clamp_offset(page.text.len(), page.text_rows(place.height(0)));
    }
}

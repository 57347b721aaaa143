//! Opens the lessons and the challenges of the list, and turns the pages.

use crate::context::Context;
use crate::context::Navigation;
use crate::context::Severity;
use crate::context::challenge::ActiveChallenge;
use crate::context::course::Course;
use crate::context::course::active::ActiveLesson;
use crate::context::course::active::letters;
use crate::context::course::list::LessonEntry;
use crate::context::course::list::Lessons;
use crate::context::course::list::ListRow;
use crate::context::course::list::Listed;
use crate::shell::action::Onward;
use crate::shell::action::PlayerAction;
use epaxos_core::lesson::BUILT_IN;
use epaxos_core::lesson::Lesson;
use epaxos_core::observe::cluster_event::ClusterConfig;

impl Context {
    /// Offers lessons, which have a name each. Starts the chosen one, or shows the list.
    pub(crate) fn open_lessons(&mut self, lessons: Vec<(String, Lesson)>, chosen: Option<usize>) {
        let entry = |(name, lesson)| LessonEntry::new(name, lesson, &self.settings);
        self.course.lessons = Some(Lessons {
            entries: lessons.into_iter().map(entry).collect(),
            challenges: Vec::new(),
            place: chosen.unwrap_or(0),
            listing: true,
            listed: Listed::All,
            active: None,
        });
        self.open_cluster(ClusterConfig::new(self.view().config.replicas()));
        if let Some(index) = chosen {
            self.start_lesson(index);
        }
    }

    /// Opens the built-in lesson with this index, or the list. A lesson from a file follows the built-in ones there.
    pub(crate) fn choose_lesson(&mut self, chosen: Option<usize>) {
        let entries = self.course.lessons.as_ref().map_or(&[][..], |lessons| &lessons.entries);
        let own = &self.settings.own_lessons;
        let listed = entries.iter().skip(BUILT_IN.len()).map(|entry| &entry.lesson);
        let is_current = own.is_empty() || listed.eq(own.iter().map(|(_, lesson)| lesson));
        if entries.len() < BUILT_IN.len() || !is_current {
            let built_in = BUILT_IN.iter().map(|source| {
                (source.name.to_owned(), Lesson::parse(source.text).expect("a test parses each"))
            });
            let opened = entries.iter().map(|entry| (entry.name.clone(), entry.lesson.clone()));
            let others = if own.is_empty() { opened.collect() } else { own.clone() };
            self.open_lessons(built_in.chain(others).collect(), chosen);
        } else {
            self.open_list();
            if let Some(lessons) = &mut self.course.lessons {
                lessons.listed = Listed::All;
                if let Some(index) = chosen {
                    lessons.select(ListRow::Lesson(index));
                    self.open_selected();
                }
            }
        }
        self.list_challenges();
    }

    /// Adds the built-in challenges to the list, and those from files.
    pub(crate) fn list_challenges(&mut self) {
        if let Some(lessons) = &mut self.course.lessons {
            lessons.list_challenges(&self.settings.own_challenges);
        }
    }

    pub(crate) fn open_list(&mut self) {
        let Some(lessons) = &mut self.course.lessons else { return };
        lessons.listing = true;
        self.navigate(Navigation::TextStart);
        self.navigate(Navigation::Lesson);
    }

    /// Opens the selected row: at the present page if it is in progress, otherwise at its start.
    fn open_selected(&mut self) {
        let Some(lessons) = &mut self.course.lessons else { return };
        let index = match lessons.selected() {
            Some(ListRow::Lesson(index)) => index,
            Some(ListRow::Challenge(index)) => return self.choose_challenge(index),
            None => return,
        };
        if lessons
            .active
            .as_ref()
            .is_some_and(|active| active.index == index && !active.is_complete())
        {
            lessons.listing = false;
            self.return_to_lesson();
        } else {
            self.start_lesson(index);
        }
    }

    /// Starts a lesson where the user has left it, or says why it cannot be played.
    fn start_lesson(&mut self, index: usize) {
        let Some(lessons) = &mut self.course.lessons else { return };
        let Some(entry) = lessons.entries.get(index) else { return };
        let mut active = match ActiveLesson::new(index, entry.lesson.clone()) {
            Ok(active) => active,
            Err(error) => return self.notify(error.to_string(), Severity::Bad),
        };
        let progress = self.settings.lessons.get(&entry.lesson.title);
        let is_shared = self.settings.front_end.is_in_browser();
        let page = progress.map_or(0, |progress| active.resume(progress, is_shared));
        let config = active.lesson.config.clone();
        lessons.active = Some(active);
        lessons.listing = false;
        lessons.select(ListRow::Lesson(index));
        self.open_cluster(config);
        self.play_page(page);
    }

    /// Shows a page of the lesson, and plays its step.
    pub(crate) fn play_page(&mut self, page: usize) {
        self.show_page(page);
        self.introduce_step();
    }

    /// Shows a page of the lesson, and the cluster after its step.
    pub(super) fn show_page(&mut self, page: usize) {
        let Some(Lessons { active: Some(active), entries, .. }) = &mut self.course.lessons else {
            return;
        };
        let entry = &mut entries[active.index];
        active.go_to(page, &entry.name, &mut self.timeline.run_tree);
        if active.is_complete() {
            entry.score = Some(active.score());
        }
        let (branch, film) = active.film();
        self.timeline.set_lesson_step(branch, film);
        self.finish_film();
        // The page explains the step. A sentence about its last event would cover the lowest rows.
        self.feedback.clear_message();
        self.navigate(Navigation::TextStart);
    }

    /// Returns to the present page of the lesson, and to its position in the run.
    pub(crate) fn return_to_lesson(&mut self) {
        self.navigate(Navigation::Lesson);
        if let Some(page) = self.lesson().map(|active| active.page)
            && !self.timeline.is_after_lesson_step()
        {
            self.show_page(page);
        }
    }

    /// Goes on: in the list, in the lesson or in the challenge.
    pub(crate) fn go_on(&mut self) {
        match self.lesson() {
            None if self.course.shown_challenge().is_some() => self.continue_challenge(),
            None => self.open_selected(),
            Some(_) if !self.showing().is_lesson() => self.return_to_lesson(),
            // A paused film goes on step by step.
            Some(_) if self.is_within_film() && !self.playback.on => {
                if self.timeline.is_after_lesson_step() {
                    self.finish_film();
                } else {
                    self.control(PlayerAction::Step);
                }
            }
            Some(_) => self.next_page(),
        }
    }

    /// Goes back by pages, at most to the first one. A paused film goes back step by step.
    pub(crate) fn turn_pages_back(&mut self, count: u32) {
        for _ in 0..count {
            let Some(page) = self.lesson().map(|active| active.page) else { return };
            let is_at_start =
                self.film().is_none_or(|film| film.start == self.timeline.position().1);
            if !self.showing().is_lesson() {
                self.return_to_lesson();
            } else if self.is_within_film() && !self.playback.on && !is_at_start {
                self.step_back(1);
            } else if let Some(before) = page.checked_sub(1) {
                self.show_page(before);
                self.navigate(Navigation::PageTurned);
            } else {
                return self.notify("this is the start of the lesson", Severity::Plain);
            }
        }
    }

    /// Goes to the next page, or from the summary to an unsolved challenge of the lesson, or else to the next
    /// lesson. The first attempt to skip a question only reminds the user.
    fn next_page(&mut self) {
        let Some(lessons) = &mut self.course.lessons else { return };
        let Some(active) = &mut lessons.active else { return };
        if let Some((question, None)) = active.question()
            && !active.reminded
        {
            let advice =
                format!("answer with {}, or continue without an answer", letters(question));
            active.reminded = true;
            self.notify(advice, Severity::Plain);
            return self.navigate(Navigation::TextEnd);
        }
        let index = active.index;
        if !active.is_complete() {
            let next = active.page + 1;
            self.play_page(next);
            self.navigate(Navigation::PageTurned);
        } else if let Some(challenge) = lessons.unsolved_of(index, &self.settings) {
            self.choose_challenge(challenge);
        } else if index + 1 < lessons.entries.len() {
            self.start_lesson(index + 1);
        } else {
            self.open_list();
        }
    }

    /// Answers the open question on this page.
    pub(crate) fn answer_question(&mut self, choice: usize) {
        let Some(active) = self.course.lesson_mut() else { return };
        active.answers.insert(active.page, choice);
        if active.question().is_some_and(|(question, _)| question.choices[choice].right) {
            self.notify("right", Severity::Good);
        } else {
            self.notify("not quite; read the explanation", Severity::Plain);
        }
        // The explanation follows the question.
        self.navigate(Navigation::TextEnd);
    }

    /// Takes back all moves of the challenge, or all answers in the lesson.
    pub(crate) fn start_again(&mut self) {
        let Some(active) = self.course.lesson_mut() else { return self.restart_challenge() };
        active.answers.clear();
        self.play_page(0);
    }

    /// Opens a challenge: as the user has left it if it is in progress, otherwise at its start.
    pub(crate) fn choose_challenge(&mut self, index: usize) {
        let listed = self.course.lessons.as_ref().and_then(|lessons| lessons.challenges.get(index));
        let Some(entry) = listed.cloned() else { return };
        let is_open =
            self.course.challenge.as_ref().is_some_and(|active| {
                *active.challenge() == entry.challenge && active.win().is_none()
            });
        if !is_open {
            match ActiveChallenge::new(entry.name, entry.challenge) {
                Ok(active) => self.open_challenge(Box::new(active)),
                Err(error) => return self.notify(error.to_string(), Severity::Bad),
            }
        }
        if let Some(lessons) = &mut self.course.lessons {
            lessons.select(ListRow::Challenge(index));
            lessons.active = None;
            lessons.listing = false;
        }
        self.navigate(Navigation::TextStart);
        self.navigate(Navigation::Lesson);
    }

    /// Gives the next help for the challenge, or goes on after a win.
    fn continue_challenge(&mut self) {
        let Course { lessons: Some(lessons), challenge: Some(active) } = &mut self.course else {
            return;
        };
        match active.onward() {
            Onward::Hint => {
                active.hints += 1;
                self.navigate(Navigation::Lesson);
            }
            Onward::Solution => self.show_solution(),
            Onward::RealRule => self.show_real_rule(),
            Onward::NextChallenge => match lessons.unsolved_after(&active.name, &self.settings) {
                Some(index) => self.choose_challenge(index),
                None => self.open_list(),
            },
        }
    }

    /// Records the progress in the lesson, and what it still asks.
    pub(crate) fn sync_lesson(&mut self) {
        if let Some(active) = self.course.lessons.as_ref().and_then(Lessons::shown) {
            active.record(self.settings.lessons.entry(active.lesson.title.clone()).or_default());
            self.timeline.quiz = active.quiz();
        }
    }
}

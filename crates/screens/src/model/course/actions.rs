//! Opens the lessons and the challenges of the list, and turns the pages.

use crate::command::action::Onward;
use crate::command::action::PlayerAction;
use crate::model::context::Context;
use crate::model::context::Navigation;
use crate::model::context::Severity;
use crate::model::course::Course;
use crate::model::course::animation::actions::finish_animation;
use crate::model::course::animation::actions::introduce_step;
use crate::model::course::challenge::ActiveChallenge;
use crate::model::course::challenge::actions::open_challenge;
use crate::model::course::challenge::actions::restart_challenge;
use crate::model::course::challenge::actions::show_real_rule;
use crate::model::course::challenge::actions::show_solution;
use crate::model::course::lesson::ActiveLesson;
use crate::model::course::lesson::letters;
use crate::model::course::list::LessonEntry;
use crate::model::course::list::Lessons;
use crate::model::course::list::ListRow;
use crate::model::course::list::Listed;
use crate::model::player::actions::control_player;
use crate::model::timeline::travel::open_cluster;
use crate::model::timeline::travel::step_back;
use epaxos_core::lesson::BUILT_IN;
use epaxos_core::lesson::Lesson;
use epaxos_observe::events::cluster_event::ClusterConfig;

/// Offers lessons, which have a name each. Starts the chosen one, or shows the list.
pub(crate) fn open_lessons(
    cx: &mut Context,
    lessons: Vec<(String, Lesson)>,
    chosen: Option<usize>,
) {
    let entry = |(name, lesson)| LessonEntry::new(name, lesson, &cx.settings);
    cx.course.lessons = Some(Lessons {
        entries: lessons.into_iter().map(entry).collect(),
        challenges: Vec::new(),
        place: chosen.unwrap_or(0),
        listing: true,
        listed: Listed::All,
        active: None,
    });
    open_cluster(cx, ClusterConfig::new(cx.view().config.replicas()));
    if let Some(index) = chosen {
        start_lesson(cx, index);
    }
}

/// Opens the built-in lesson with this index, or the list. A lesson from a file follows the built-in ones there.
pub(crate) fn choose_lesson(cx: &mut Context, chosen: Option<usize>) {
    let entries = cx.course.lessons.as_ref().map_or(&[][..], |lessons| &lessons.entries);
    let own = &cx.settings.own_lessons;
    let listed = entries.iter().skip(BUILT_IN.len()).map(|entry| &entry.lesson);
    let is_current = own.is_empty() || listed.eq(own.iter().map(|(_, lesson)| lesson));
    if entries.len() < BUILT_IN.len() || !is_current {
        let built_in = BUILT_IN.iter().map(|source| {
            (source.name.to_owned(), Lesson::parse(source.text).expect("a test parses each"))
        });
        let opened = entries.iter().map(|entry| (entry.name.clone(), entry.lesson.clone()));
        let others = if own.is_empty() { opened.collect() } else { own.clone() };
        open_lessons(cx, built_in.chain(others).collect(), chosen);
    } else {
        open_list(cx);
        if let Some(lessons) = &mut cx.course.lessons {
            lessons.listed = Listed::All;
            if let Some(index) = chosen {
                lessons.select(ListRow::Lesson(index));
                open_selected(cx);
            }
        }
    }
    list_challenges(cx);
}

/// Adds the built-in challenges to the list, and those from files.
pub(crate) fn list_challenges(cx: &mut Context) {
    if let Some(lessons) = &mut cx.course.lessons {
        lessons.list_challenges(&cx.settings.own_challenges);
    }
}

pub(crate) fn open_list(cx: &mut Context) {
    let Some(lessons) = &mut cx.course.lessons else { return };
    lessons.listing = true;
    cx.navigate(Navigation::TextStart);
    cx.navigate(Navigation::Lesson);
}

/// Opens the selected row: at the present page if it is in progress, otherwise at its start.
fn open_selected(cx: &mut Context) {
    let Some(lessons) = &mut cx.course.lessons else { return };
    let index = match lessons.selected() {
        Some(ListRow::Lesson(index)) => index,
        Some(ListRow::Challenge(index)) => return choose_challenge(cx, index),
        None => return,
    };
    if lessons.active.as_ref().is_some_and(|active| active.index == index && !active.is_complete())
    {
        lessons.listing = false;
        return_to_lesson(cx);
    } else {
        start_lesson(cx, index);
    }
}

/// Starts a lesson where the user has left it, or says why it cannot be played.
fn start_lesson(cx: &mut Context, index: usize) {
    let Some(lessons) = &mut cx.course.lessons else { return };
    let Some(entry) = lessons.entries.get(index) else { return };
    let mut active = match ActiveLesson::new(index, entry.lesson.clone()) {
        Ok(active) => active,
        Err(error) => return cx.notify(error.to_string(), Severity::Bad),
    };
    let progress = cx.settings.lessons.get(&entry.lesson.title);
    let is_shared = cx.settings.front_end.is_in_browser();
    let page = progress.map_or(0, |progress| active.resume(progress, is_shared));
    let config = active.lesson.config.clone();
    lessons.active = Some(active);
    lessons.listing = false;
    lessons.select(ListRow::Lesson(index));
    open_cluster(cx, config);
    play_page(cx, page);
}

/// Shows a page of the lesson, and plays its step.
pub(crate) fn play_page(cx: &mut Context, page: usize) {
    show_page(cx, page);
    introduce_step(cx);
}

/// Shows a page of the lesson, and the cluster after its step.
pub(in crate::model) fn show_page(cx: &mut Context, page: usize) {
    let Some(Lessons { active: Some(active), entries, .. }) = &mut cx.course.lessons else {
        return;
    };
    let entry = &mut entries[active.index];
    active.go_to(page, &entry.name, cx.timeline.run_tree_mut());
    if active.is_complete() {
        entry.score = Some(active.score());
    }
    let animation = active.animation();
    cx.course.step = Some(Box::new(animation));
    finish_animation(cx);
    // The page explains the step. A sentence about its last event would cover the lowest rows.
    cx.feedback.clear_message();
    cx.navigate(Navigation::TextStart);
}

/// Returns to the present page of the lesson, and to its position in the run.
pub(crate) fn return_to_lesson(cx: &mut Context) {
    cx.navigate(Navigation::Lesson);
    if let Some(page) = cx.lesson().map(|active| active.page)
        && !cx.is_after_lesson_step()
    {
        show_page(cx, page);
    }
}

/// Goes on: in the list, in the lesson or in the challenge.
pub(crate) fn go_on(cx: &mut Context) {
    match cx.lesson() {
        None if cx.course.shown_challenge().is_some() => continue_challenge(cx),
        None => open_selected(cx),
        Some(_) if !cx.showing().is_lesson() => return_to_lesson(cx),
        // A paused animation goes on step by step.
        Some(_) if cx.is_within_animation() && !cx.playback.is_on() => {
            if cx.is_after_lesson_step() {
                finish_animation(cx);
            } else {
                control_player(cx, PlayerAction::Step);
            }
        }
        Some(_) => next_page(cx),
    }
}

/// Goes back by pages, at most to the first one. A paused animation goes back step by step.
pub(crate) fn turn_pages_back(cx: &mut Context, count: u32) {
    for _ in 0..count {
        let Some(page) = cx.lesson().map(|active| active.page) else { return };
        let is_at_start =
            cx.animation().is_none_or(|animation| animation.start == cx.timeline.position().1);
        if !cx.showing().is_lesson() {
            return_to_lesson(cx);
        } else if cx.is_within_animation() && !cx.playback.is_on() && !is_at_start {
            step_back(cx, 1);
        } else if let Some(before) = page.checked_sub(1) {
            show_page(cx, before);
            cx.navigate(Navigation::PageTurned);
        } else {
            return cx.notify("this is the start of the lesson", Severity::Plain);
        }
    }
}

/// Goes to the next page, or from the summary to an unsolved challenge of the lesson, or else to the next
/// lesson. The first attempt to skip a question only reminds the user.
fn next_page(cx: &mut Context) {
    let Some(lessons) = &mut cx.course.lessons else { return };
    let Some(active) = &mut lessons.active else { return };
    if let Some((question, None)) = active.question()
        && !active.reminded
    {
        let advice = format!("answer with {}, or continue without an answer", letters(question));
        active.reminded = true;
        cx.notify(advice, Severity::Plain);
        return cx.navigate(Navigation::TextEnd);
    }
    let index = active.index;
    if !active.is_complete() {
        let next = active.page + 1;
        play_page(cx, next);
        cx.navigate(Navigation::PageTurned);
    } else if let Some(challenge) = lessons.unsolved_of(index, &cx.settings) {
        choose_challenge(cx, challenge);
    } else if index + 1 < lessons.entries.len() {
        start_lesson(cx, index + 1);
    } else {
        open_list(cx);
    }
}

/// Answers the open question on this page.
pub(crate) fn answer_question(cx: &mut Context, choice: usize) {
    let Some(active) = cx.course.lesson_mut() else { return };
    active.answers.insert(active.page, choice);
    if active.question().is_some_and(|(question, _)| question.choices[choice].right) {
        cx.notify("right", Severity::Good);
    } else {
        cx.notify("not quite; read the explanation", Severity::Plain);
    }
    // The explanation follows the question.
    cx.navigate(Navigation::TextEnd);
}

/// Takes back all moves of the challenge, or all answers in the lesson.
pub(crate) fn start_again(cx: &mut Context) {
    let Some(active) = cx.course.lesson_mut() else { return restart_challenge(cx) };
    active.answers.clear();
    play_page(cx, 0);
}

/// Opens a challenge: as the user has left it if it is in progress, otherwise at its start.
pub(crate) fn choose_challenge(cx: &mut Context, index: usize) {
    let listed = cx.course.lessons.as_ref().and_then(|lessons| lessons.challenges.get(index));
    let Some(entry) = listed.cloned() else { return };
    let is_open = cx
        .course
        .challenge
        .as_ref()
        .is_some_and(|active| *active.challenge() == entry.challenge && active.win().is_none());
    if !is_open {
        match ActiveChallenge::new(entry.name, entry.challenge) {
            Ok(active) => open_challenge(cx, Box::new(active)),
            Err(error) => return cx.notify(error.to_string(), Severity::Bad),
        }
    }
    if let Some(lessons) = &mut cx.course.lessons {
        lessons.select(ListRow::Challenge(index));
        lessons.active = None;
        lessons.listing = false;
    }
    cx.navigate(Navigation::TextStart);
    cx.navigate(Navigation::Lesson);
}

/// Gives the next help for the challenge, or goes on after a win.
fn continue_challenge(cx: &mut Context) {
    let Course { lessons: Some(lessons), challenge: Some(active), .. } = &mut cx.course else {
        return;
    };
    match active.onward() {
        Onward::Hint => {
            active.hints += 1;
            cx.navigate(Navigation::Lesson);
        }
        Onward::Solution => show_solution(cx),
        Onward::RealRule => show_real_rule(cx),
        Onward::NextChallenge => match lessons.unsolved_after(&active.name, &cx.settings) {
            Some(index) => choose_challenge(cx, index),
            None => open_list(cx),
        },
    }
}

/// Records the progress in the lesson, and lets the animation of its step follow the displayed position.
pub(crate) fn sync_lesson(cx: &mut Context) {
    if let Some(active) = cx.course.lessons.as_ref().and_then(Lessons::shown) {
        active.record(cx.settings.lessons.entry(active.lesson.title.clone()).or_default());
    }
    if let Some(animation) = cx.course.step_mut() {
        animation.follow(cx.timeline.position().1);
    }
}

/// Returns to an earlier state of the same lesson. Its branch keeps the steps of a later page.
pub(in crate::model) fn restore_lessons(cx: &mut Context, mut before: Option<Lessons>) {
    let earlier_page = before.as_ref().and_then(Lessons::shown).map(|active| active.page);
    if let Some((then, now)) = earlier_page.zip(cx.lesson().map(|active| active.page))
        && then != now
    {
        show_page(cx, then);
        if let Some((earlier, later)) = before.as_mut().zip(cx.course.lessons.take()) {
            earlier.active = later.active;
        }
    }
    cx.course.lessons = before;
}

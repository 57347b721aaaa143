//! The monitor within a web page: its outline, its controls, and links to its lessons.

use epaxos_core::challenge::CHALLENGES;
use epaxos_core::challenge::attempt::Attempt;
use epaxos_core::lesson::BUILT_IN;
use epaxos_core::timeline::link::LinkedLesson;
use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_screens::FrontEnd;
use epaxos_screens::action::Action;
use epaxos_screens::action::CourseAction;
use epaxos_screens::chrome::outline::{Outline, Region};
use epaxos_screens::command::offer::Offer;
use epaxos_screens::widgets::prose::Piece;
use epaxos_screens::{MonitorSettings, ScreenEvent, Theme, key_bindings};
use fastrand::Rng;

use epaxos_testkit::monitor::user::User;
use epaxos_testkit::monitor::viewer::Viewer;
use epaxos_testkit::size::{sample, seeds_from};

fn visitor() -> User {
    let mut user = User::new((80, 20));
    *user.app.settings_mut() = MonitorSettings::in_browser(Theme::Dark, key_bindings());
    user
}

fn open(link: &str) -> User {
    let mut user = visitor();
    assert!(user.app.call(|monitor| monitor.open_linked(&LinkedLesson::of(link).unwrap())));
    if let Ok(run) = OpenedRun::read("the link", link.as_bytes()) {
        assert!(
            run.problems.is_empty() && user.app.call(|monitor| monitor.follow_run(&run)),
            "{link}"
        );
    }
    user.send(ScreenEvent::Frame);
    user
}

fn texts(user: &User, region: Region) -> Vec<String> {
    let regions = Outline::of(&user.app).regions.into_iter();
    let blocks = regions.filter(|(own, _)| *own == region).flat_map(|(_, blocks)| blocks);
    let words = |piece| match piece {
        Piece::Text(words, _) => words,
        Piece::Control(offer, _) => offer.label,
        _ => String::new(),
    };
    blocks.flat_map(|block| block.pieces).map(words).collect()
}

fn controls(user: &User) -> Vec<(Region, Offer)> {
    let outline = Outline::of(&user.app);
    let in_panes = epaxos_screens::chrome::offers(&user.app);
    let mut all: Vec<_> = in_panes.into_iter().map(|offer| (Region::Panes, offer)).collect();
    for (region, blocks) in outline.regions {
        for block in blocks {
            all.extend(block.controls().map(|offer| (region, offer.clone())));
        }
    }
    all
}

fn press(user: &mut User, label: &str) {
    let found = controls(user).into_iter().find(|(_, offer)| offer.label == label);
    let (region, offer) =
        found.unwrap_or_else(|| panic!("no {label}: {:?}", texts(user, Region::Lesson)));
    user.app.press(region, &offer);
    user.send(ScreenEvent::Frame);
}

#[test]
#[ignore = "long"]
fn long_every_step_of_every_lesson_has_its_whole_text_and_a_link_to_it() {
    for number in 1..=BUILT_IN.len() {
        let mut user = open(&format!("#lesson={number}"));
        let lesson = user.app.context().lesson().unwrap().lesson.clone();
        for (index, step) in lesson.steps.iter().enumerate() {
            let shown = texts(&user, Region::Lesson);
            for words in step.narration.iter().chain([&step.heading]) {
                assert!(shown.contains(words), "{words}");
            }
            let received = open(&user.app.monitor().link().unwrap());
            assert_eq!(received.app.context().lesson().unwrap().page, index);
            assert!(received.app.context().is_in_lesson(), "{number}.{index}");
            if let Some(question) = &step.question {
                press(
                    &mut user,
                    &question.choices.iter().find(|choice| choice.right).unwrap().text,
                );
            }
            press(&mut user, "continue");
        }
        assert_eq!(
            user.app.context().settings.lessons[&lesson.title].score,
            Some(lesson.questions())
        );
    }
}

#[test]
fn scaled_the_link_of_a_solved_challenge_is_short_and_is_no_win_of_its_receiver() {
    for source in sample(CHALLENGES) {
        let mut user = open(&format!("#lesson={}", source.name));
        let offered = texts(&user, Region::Lesson);
        assert!(
            Attempt::new(source.parse())
                .unwrap()
                .choices()
                .iter()
                .all(|possible| offered.contains(&possible.sentence))
        );
        while !user.app.context().has_next_step() {
            user.send(ScreenEvent::Execute(Action::Course(CourseAction::Next)));
        }
        while user.app.context().has_next_step() {
            press(&mut user, "next move");
        }
        let link = user.app.monitor().link().unwrap();
        println!("{}: {} characters", source.name, link.len());
        assert!(link.len() < 1900);
        let received = open(&link);
        assert!(texts(&received, Region::Lesson).concat().contains("Solved in"), "{}", source.name);
        assert!(received.app.context().settings.lessons.is_empty());
    }
}

#[test]
fn a_slower_demo_keeps_each_sentence_longer() {
    let mut user = visitor();
    user.app.call(epaxos_screens::Monitor::start_demo);
    user.tick(0);
    press(&mut user, "Slower");
    for (second, sentence) in [(9, "Every replica leads"), (11, "write z at once")] {
        user.tick(second);
        assert!(texts(&user, Region::Message).concat().contains(sentence), "{second}");
    }
}

/// A page gives the panes fewer cells than any terminal.
#[test]
#[ignore = "long"]
fn long_random_controls_work_at_every_size() {
    for seed in seeds_from(&[0, 1, 2], 24) {
        let mut rng = Rng::with_seed(seed);
        let mut user = match seed % 3 {
            0 => open(&format!("#lesson={}&step=4", rng.usize(1..=BUILT_IN.len()))),
            1 => open(&format!("#lesson={}", CHALLENGES[rng.usize(..CHALLENGES.len())].name)),
            _ => visitor(),
        };
        for _ in 0..80 {
            let most = if rng.bool() { 50 } else { 130 };
            user.resize(rng.u16(..most), rng.u16(..36));
            match rng.choice(controls(&user)) {
                Some((region, offer)) if rng.u8(..4) > 0 => user.app.press(region, &offer),
                _ => user.click(rng.u16(..40), rng.u16(..14)),
            }
            user.send(ScreenEvent::Frame);
            let context = user.app.context();
            let panes = user.app.screens().layout(context).panes;
            assert!(
                panes.iter().all(|(_, area)| user.app.area().union(*area) == user.app.area()),
                "{seed}"
            );
        }
    }
}

#[test]
fn the_demo_shows_at_most_four_words_for_each_second() {
    let mut viewer = Viewer::new(5, (48, 20), &[]);
    viewer.user.app.settings_mut().front_end = FrontEnd::Page;
    viewer.user.app.call(epaxos_screens::Monitor::start_demo);
    let mut shown = Vec::new();
    for _ in 0..330 {
        viewer.glance();
        shown.push(
            [Region::Narration, Region::Message]
                .map(|own| texts(&viewer.user, own))
                .concat()
                .join(" "),
        );
    }
    let sentences: Vec<_> = shown.chunk_by(PartialEq::eq).collect();
    assert!(sentences.len() > 7);
    for tenths in &sentences[..sentences.len() - 1] {
        assert!(
            10 * tenths[0].split_whitespace().count() <= 4 * tenths.len(),
            "{}: {}",
            tenths[0],
            tenths.len()
        );
    }
}

#[test]
fn a_visitor_who_steps_reads_what_the_next_timer_will_do() {
    let mut viewer =
        Viewer::new(5, (80, 20), &["pause", "put x 1 @R1", "step", "crash R1", "step all"]);
    viewer.user.app.settings_mut().front_end = FrontEnd::Page;
    viewer.glance();
    let narration = texts(&viewer.user, Region::Narration).join(" ");
    assert!(narration.contains(" recovers R1.0 in "), "{narration}");
}

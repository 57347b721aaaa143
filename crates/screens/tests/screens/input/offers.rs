//! Every hint is an offer: a click and its keys do the same, and that is what its label says.

use std::collections::BTreeSet;

use epaxos_observe::events::cluster_event::StepInput;
use epaxos_protocol::terms::instance::Path;
use epaxos_screens::RunKind;
use epaxos_screens::action::Action;
use epaxos_screens::action::CourseAction;
use epaxos_screens::app::Mode;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::chrome::offers;
use epaxos_screens::command::ids::{PaneId, Screen};
use epaxos_screens::command::offer::{Offer, OfferAction};
use epaxos_screens::model::effect::UiEffect;
use epaxos_screens::model::faults::is_faulty;
use epaxos_screens::panes::faults::FaultsPane;

use crate::SMALL;
use crate::course::lessons;
use crate::random_runs::generator::RandomRun;
use crate::{LARGE, SIZES};
use epaxos_protocol::terms::instance::Phase;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::monitor::viewer::Viewer;
use epaxos_testkit::size::{capped, sample, scaled};

/// The keys that lead to the screens under test.
const WAYS: [&str; 16] = [
    "1",
    "1 Tab",
    "1 Tab Tab",
    "1 Tab Tab Tab g",
    "1 BackTab",
    "V",
    "2 G",
    "2 k w",
    "3",
    "3 Tab t",
    "4",
    "7",
    "7 Left",
    "8",
    "1 w",
    "1 p",
];

/// Returns the screen with this number. The same number always gives the same screen.
fn screen(seed: u64, way: usize, is_at_prompt: bool) -> User {
    let mut user = match (WAYS.get(way), seed) {
        (Some(_), 0) => User::new(LARGE),
        (Some(_), 1) => User::held(LARGE),
        (Some(_), _) => {
            let mut run = RandomRun::new(seed);
            (0..12).for_each(|_| run.advance());
            run.user
        }
        (None, _) => lessons::open(seed.checked_sub(1).map(|it| (it % 8) as usize), LARGE),
    };
    user.app.set_window(None);
    user.cluster.settles = false;
    user.app.settings_mut().starts_clusters = true;
    user.press(WAYS.get(way).or(LESSON_WAYS.get(way.saturating_sub(WAYS.len()))).unwrap());
    if is_at_prompt && user.app.window().is_none() {
        user.press(":");
    }
    user.effects.clear();
    // The graph keeps the place of its last frame.
    user.buffer();
    user
}

const LESSON_WAYS: [&str; 4] = ["9", "n n", "Tab", "n n n n n n n n n n n n"];

fn click(user: &mut User, offer: &Offer) {
    user.click(offer.area.right() - 1, offer.area.bottom() - 1);
}

/// Returns all that an offer can change, except where the keys go.
fn outcome(mut user: User) -> (String, Vec<UiEffect>) {
    let prompt =
        (user.app.mode() == Mode::Prompt && !user.app.prompt().text().is_empty()).to_string();
    user.app.set_mode(Mode::Normal);
    user.send(ScreenEvent::Paste(String::new()));
    (prompt + &user.text(), user.effects)
}

fn is_tab(offer: &Offer) -> bool {
    offer.area.y == 1 && offer.command().is_some()
}

fn last_input(user: &User) -> &StepInput {
    &user.view().log.iter().next_back().expect("a step").step.input
}

/// Whether the change from one screen to another is what a label says.
#[expect(clippy::too_many_lines, reason = "a table")]
fn is_as_labelled(offer: &Offer, before: &User, after: &User) -> bool {
    let (old, new) = (before.app.context(), after.app.context());
    let (conditions, text) = (&after.view().conditions, after.text());
    let steps = |user: &User| user.app.context().timeline.position().1;
    let down = |user: &User| user.view().replicas.iter().filter(|it| !it.up).count();
    let hop = |user: &User| user.view().conditions.slow.hop();
    let page = |user: &User| user.app.context().lesson().map(|it| (it.index, it.page));
    let new_steps = || after.view().log.iter().filter(|it| it.id >= before.view().log.len());
    let proposes = |start: &str| {
        let commands = new_steps().filter_map(|entry| match &entry.step.input {
            StepInput::Propose(commands) => Some(commands[0].to_string()),
            _ => None,
        });
        commands.filter(|it| it.starts_with(start)).count()
    };
    let link = before.panes().of::<FaultsPane>().link_cell;
    match offer.label.trim_start_matches("→ ").trim_start_matches("Type ") {
        name if is_tab(offer) => after.shown().name() == name,
        "pause" | "holds every message" => conditions.paused,
        "step" if offer.is(Action::Course(CourseAction::Next)) => {
            page(after) > page(before) || text.contains("answer with")
        }
        "step" | "deliver" => steps(after) > steps(before),
        "back" if before.shown() == Screen::Lesson && page(after) != page(before) => {
            page(after) < page(before)
        }
        "back" if before.shown() != Screen::Graph || offer.area.y > 3 => {
            steps(after) + 1 == steps(before)
        }
        "back to live" | "now" => new.timeline.replay().is_none() && !text.contains("view pinned"),
        "play" => {
            if old.has_next_step() {
                new.playback.is_on()
            } else {
                !conditions.paused
            }
        }
        "slower" if hop(after) == hop(before) => new.playback.interval() > old.playback.interval(),
        "faster" if hop(after) == hop(before) => new.playback.interval() < old.playback.interval(),
        "slower" | "slow" | "type slow" => hop(after) > hop(before),
        "faster" => hop(after) < hop(before),
        "p99" => text.contains("Clients, slowest first"),
        "stage" => new.settings.presenting,
        "leave stage" => !new.settings.presenting,
        "write" | "put x 1" => proposes("put x ") == 1 || text.contains("is down"),
        "read" => proposes("get x") == 1,
        "conflict" => proposes("put x ") == 2,
        "crash" => down(after) == down(before) + 1,
        "restart" => down(after) + 1 == down(before),
        "crash/restart" => down(after) != down(before),
        "fire timer" | "fire the timer" | "wake" => {
            new_steps().any(|it| it.step.input == StepInput::Wake)
        }
        "drop" => matches!(last_input(after), StepInput::Drop(_)),
        "duplicate" => matches!(last_input(after), StepInput::Duplicate(..)),
        "hold kind" => !conditions.holds.is_empty(),
        "release" => conditions.holds.is_empty(),
        "cut" | "cut it" => conditions.cuts.contains(&link),
        "uncut" | "uncut it" => !conditions.cuts.contains(&link),
        "heal" | "heal the link" if offer.command().is_some() => !is_faulty(conditions, link),
        "dim" => text.contains("concurrent steps are dim"),
        "steps/events" => text.contains(" events ┐") != before.text().contains(" events ┐"),
        "hide lane" => text.contains("without R"),
        "heal all" => conditions.cuts.is_empty(),
        "both" => conditions.cuts.contains(&link) == conditions.cuts.contains(&link.reversed()),
        "lose" | "lose more" => conditions.loss.of(link) > old.view().conditions.loss.of(link),
        "delay" | "delay more" => !conditions.link_delays.of(link).is_none(),
        "dup" | "duplicate more" => conditions.duplicates.of(link) > 0,
        "load 3/s conflict=80" => after.view().load.is_some(),
        "delay 100ms, then load 10/s conflict=80" => {
            conditions.delays_any() && after.view().load.is_some()
        }
        "branch" => text.contains("BRANCH alt"),
        "why" => text.contains("┌ Why") || text.contains("select an item"),
        "help" => text.contains("Available commands"),
        "legend" => text.contains("┌ legend"),
        "close" => after.app.window().is_none() && after.focused() != PaneId::Why,
        "quit" => after.effects == [UiEffect::Quit],
        "demo" => new.is_in_demo(),
        "learn" | "lessons" | "all lessons" => text.contains("┌ Lessons"),
        "lesson" | "back to the lesson" => after.focused() == PaneId::Lesson,
        "starts it" | "starts the next lesson" => page(after) > page(before),
        "continue" => page(after) > page(before) || text.contains("answer with"),
        "command" | "to type" | "propose" | "type" => after.app.mode() == Mode::Prompt,
        "pane" if before.app.mode() != Mode::Normal => after.app.mode() == Mode::Normal,
        "complete" => !after.app.prompt().text().is_empty(),
        "history" => {
            after.app.prompt().text() == before.app.prompt().history().last().map_or("", |it| it)
        }
        "filter" => matches!(after.app.mode(), Mode::Filter(_)),
        "pane" => after.focused() != before.focused(),
        "full" => after.app.screens().zoomed,
        "observer" => new.selection.observer != old.selection.observer,
        "requests" => after.rows_of(PaneId::Clients).is_some(),
        "numbers" => after.rows_of(PaneId::Metrics).is_some(),
        "sites, numbers" => after.rows_of(PaneId::Sites).is_some(),
        "follow" => {
            text.matches("view pinned").count() < before.text().matches("view pinned").count()
        }
        "trace" => after.app.screens().zoomed && after.focused() == PaneId::Trace,
        "matrix" => text.contains("┌ Component"),
        "waiting" => text.contains("┌ Waiting"),
        "Tarjan" => text.contains("┌ Search for") != before.text().contains("┌ Search for"),
        "ring" => text.contains(" lanes"),
        _ if matches!(offer.command(), Some(Action::Course(CourseAction::Answer(_)))) => {
            let active = after.app.context().lesson().unwrap();
            active
                .question()
                .is_some_and(|(it, chosen)| it.choices[chosen.unwrap()].text == offer.label)
        }
        // A movement may be at its end already. Its key and its click must still agree.
        "next" | "back" | "clause" | "next clause" | "question" | "next question" | "previous"
        | "open" | "evidence" | "go there" | "expand" | "zoom" | "show" | "lane" | "hide"
        | "select" => true,
        _ => {
            matches!(&offer.action, OfferAction::Type(lines) if *lines == [offer.label.trim_start_matches("→ ").trim_start_matches("Type ")])
        }
    }
}

#[test]
fn scaled_a_click_and_the_named_keys_do_what_the_label_says() {
    let tried = try_offers(false);
    assert!(tried > capped(300), "{tried}");
}

#[test]
fn scaled_at_the_prompt_a_click_and_the_named_keys_do_what_the_label_says() {
    let tried = try_offers(true);
    assert!(tried > capped(200), "{tried}");
}

/// Checks the offers of many screens. Returns how many different ones there are.
fn try_offers(is_at_prompt: bool) -> usize {
    let (mut seen, mut wrong) = (BTreeSet::new(), Vec::new());
    let ways = || 0..WAYS.len() + LESSON_WAYS.len();
    for (seed, way) in (0..scaled(4)).flat_map(|seed| ways().map(move |it| (seed, it))) {
        let before = screen(seed, way, is_at_prompt);
        let mut unseen = offers(&before.app);
        unseen.retain(|offer| {
            let place = (!is_tab(offer))
                .then(|| (before.focused(), offer.area.y + 2 >= before.app.area().height));
            seen.insert(format!("{} {:?} {place:?}", offer.label, offer.keys))
        });
        for offer in sample(unseen) {
            let is_sign = is_tab(&offer) || ["slower", "faster"].contains(&&*offer.label);
            let shown = before.rows_in(offer.area).concat();
            let first_word = offer.label.split(' ').next().unwrap();
            assert!(is_sign || shown.contains(first_word), "{offer:?}\n{}", before.text());
            let mut clicked = screen(seed, way, is_at_prompt);
            click(&mut clicked, &offer);
            if !is_as_labelled(&offer, &before, &clicked) {
                wrong.push(format!("{offer:?}: seed {seed}, way {way}\n{}", clicked.text()));
            }
            if !offer.keys.is_empty() {
                let mut pressed = screen(seed, way, is_at_prompt);
                offer.keys.iter().for_each(|key| pressed.send(ScreenEvent::Key(key.event())));
                let (clicked, pressed) = (outcome(clicked), outcome(pressed));
                if clicked != pressed {
                    wrong.push(format!(
                        "{offer:?}: seed {seed}, way {way}\n{}{}",
                        clicked.0, pressed.0
                    ));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    seen.len()
}

/// Clicks the last offer with a label.
#[track_caller]
fn choose(user: &mut User, label: &str) {
    let offer = offers(&user.app).into_iter().rfind(|it| it.label == label);
    click(user, &offer.unwrap_or_else(|| panic!("no {label}\n{}", user.text())));
}

fn click_on(user: &mut User, text: &str) {
    let (x, y) = user.find(text).unwrap_or_else(|| panic!("no {text}\n{}", user.text()));
    user.click(x, y);
}

#[test]
fn the_first_screen_can_be_clicked() {
    for (size, _) in SIZES {
        for (label, effect) in
            [("put x 1 ", "put x 1 = ok"), ("learn ", "┌ Lessons"), ("hold the", "PAUSED")]
        {
            let mut user = User::new(size);
            user.press(":");
            click_on(&mut user, label);
            assert!(user.text().contains(effect), "{}", user.text());
        }
    }
}

#[test]
fn only_a_choice_answers_a_question() {
    for (size, _) in SIZES {
        let mut user = lessons::open(Some(1), size);
        assert!(!user.text().contains("a answer"), "{}", user.text());
        click_on(&mut user, "  b  ");
        let active = user.app.context().lesson().unwrap();
        assert_eq!(active.question().unwrap().1, Some(1), "{}", user.text());
    }
}

#[test]
fn a_hint_names_the_key_that_works_now() {
    let mut user = User::new(crate::SMALL);
    user.press("4");
    assert!(user.text().contains(" Tab numbers"), "{}", user.text());
    user.press(":");
    assert!(user.text().contains(" Esc Tab numbers"), "{}", user.text());
}

#[test]
fn a_conflict_by_click_takes_the_slow_path_and_shows_its_commands() {
    for replicas in [3, 5, 7, 9] {
        let mut user = User::with(ScriptedCluster::new(replicas), LARGE);
        choose(&mut user, "write");
        user.cluster.settles = false;
        click_on(&mut user, "at R1");
        choose(&mut user, "conflict");
        assert!(
            user.text().contains("Your click: slow; put x 2 @R2; put x 3 @R1"),
            "{}",
            user.text()
        );
        assert_eq!(user.app.prompt().history().last().unwrap(), "put x 3 @R1");
        crate::panes::stage::pass(&mut user, 3_000);
        let subject = user.app.context().selection.instance.unwrap();
        assert_eq!(user.view().best_known(subject).unwrap().path, Some(Path::Slow));
    }
}

#[test]
fn a_covered_offer_takes_no_click() {
    let mut user = User::new(LARGE);
    let (x, y) = user.find("write a value").unwrap();
    user.press("K");
    user.click(x, y);
    assert!(user.view().log.is_empty());
}

#[test]
fn a_click_that_changes_other_processes_asks_first() {
    for label in ["write", "crash"] {
        let mut user = User::new(LARGE);
        user.reopen_as(RunKind::Attached);
        choose(&mut user, label);
        assert!(
            user.view().log.is_empty() && user.text().contains("click again"),
            "{}",
            user.text()
        );
        choose(&mut user, label);
        assert!(!user.view().log.is_empty());
    }
    let mut user = User::conflict(LARGE);
    user.reopen_as(RunKind::ReadOnly);
    assert!(offers(&user.app).iter().all(|it| !["write", "crash", "slower"].contains(&&*it.label)));
}

fn typed_offers(viewer: &Viewer) -> Vec<Offer> {
    let mut all = offers(&viewer.user.app);
    all.retain(|offer| matches!(offer.action, OfferAction::Type(_)));
    all
}

#[test]
fn every_offer_of_the_first_screen_keeps_its_promise() {
    let all = typed_offers(&Viewer::new(5, SMALL, &[]));
    assert_eq!(all.len(), 8, "{all:?}");
    for offer in all {
        let mut viewer = Viewer::new(5, SMALL, &[]);
        viewer.click(offer.area.x, offer.area.y);
        let is_executed = |viewer: &Viewer, id: &str| {
            let known = viewer.user.view().instance(id.parse().unwrap());
            known.iter().all(|known| known.is_some_and(|known| known.phase == Phase::Executed))
        };
        match offer.label.as_str() {
            "put x 1" => {
                viewer.watch_for("put x 1 = ok", 1);
                viewer.enter("get x @R3");
                viewer.watch_for("get x = 1", 1);
            }
            "put x 2 @R1" => {
                viewer.watch(1);
                assert!(is_executed(&viewer, "R1.0"));
            }
            "pause" => {
                viewer.enter("put x 1");
                viewer.watch(1);
                assert_eq!(viewer.user.view().in_flight.held().count(), 2);
            }
            "stage" => {
                viewer.enter("put x 1");
                let mut pictures = Vec::new();
                for _ in 0..10 {
                    viewer.glance();
                    pictures.push(viewer.user.rows_of(PaneId::Cluster).unwrap());
                }
                pictures.dedup();
                assert!(pictures.len() > 3, "{}", viewer.user.text());
            }
            "demo" => {
                viewer.watch_for(" DOWN", 15);
                assert!(viewer.user.view().total().slows > 0);
            }
            "learn" => {
                viewer.press("Enter");
                viewer.watch_for("step 1 of", 0);
            }
            "trace" => assert_eq!(viewer.user.rows_of(PaneId::Trace).unwrap().len(), 16),
            other => panic!("no promise is checked for {other}"),
        }
    }
}

#[test]
fn scaled_the_offer_of_the_empty_dashboard_shows_both_paths() {
    for replicas in sample([3, 5, 9]) {
        let mut viewer = Viewer::new(replicas, SMALL, &["metrics"]);
        let offer = typed_offers(&viewer).remove(0);
        assert!(viewer.user.text().contains(&format!("both paths, type {}.", offer.label)));
        viewer.click(offer.area.x, offer.area.y);
        viewer.watch(5);
        let total = viewer.user.view().total();
        assert!(total.slows >= 5 && total.fasts >= 5, "{replicas}: {total:?}");
    }
}

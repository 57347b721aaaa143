//! Challenges on the screen: moves, undo, hints, the solution, and the run under the real rule.

use epaxos_core::challenge::{CHALLENGES, Challenge};
use epaxos_screens::MonitorSettings;
use epaxos_screens::action::Action;
use epaxos_screens::action::ScreenAction;
use epaxos_screens::app::Mode;
use epaxos_screens::cells::theme::Theme;
use epaxos_screens::chrome::offers;
use epaxos_screens::command::ids::{PaneId, Screen};
use epaxos_screens::model::effect::UiEffect;
use epaxos_screens::screens::key_bindings;
use fastrand::Rng;

use crate::{LARGE, SIZES, SMALL, assert_screen};
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::size::sample;

fn open(name: &str, size: (u16, u16)) -> User {
    let mut user = User::new(size);
    enter(&mut user, &format!("learn {name}"));
    user
}

fn enter(user: &mut User, line: &str) {
    user.press(":");
    user.type_in(line);
    user.press("Enter");
    if user.app.mode() == Mode::Prompt && user.app.prompt().error().is_none() {
        user.press("Esc");
    }
}

/// Checks that the screen has a text, which may continue in the next row of a frame.
#[track_caller]
fn assert_shows(user: &User, text: &str) {
    let screen = user.text();
    let words = screen.replace('│', " ").split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words.contains(text), "no {text}:\n{screen}");
}

fn click(user: &mut User, label: &str) {
    let offer = offers(&user.app).into_iter().find(|offer| offer.label == label);
    let area = offer.unwrap_or_else(|| panic!("no {label}:\n{}", user.text())).area;
    user.click(area.x, area.y);
}

/// Selects a row of the held messages, and clicks the offer to deliver it.
fn deliver(user: &mut User, route: &str) {
    let (column, row) = user.find(route).unwrap_or_else(|| panic!("no {route}:\n{}", user.text()));
    user.click(column, row);
    click(user, "deliver");
}

fn best(user: &User, title: &str) -> Option<usize> {
    user.app.context().settings.lessons.get(&format!("Challenge: {title}"))?.score
}

#[test]
fn scaled_a_challenge_is_solved_by_clicks_and_the_list_has_the_fewest_moves() {
    for size in sample([LARGE, SMALL, (60, 40)]) {
        let mut user = open("both-fast", size);
        assert_shows(&user, "□ put x 2 is sent before put x 1 commits");
        deliver(&mut user, "R0-1→R2");
        click(&mut user, "put x 2 @R2");
        assert_shows(&user, "✓ put x 2 is sent before put x 1 commits");
        click(&mut user, "deliver all");
        assert_shows(&user, "Solved in 9 moves.");
        assert_shows(&user, "R2, R3 and R4 had R2's proposal unchanged");
        click(&mut user, "lessons");
        assert_shows(&user, "► ◆ Challenge: Two writes, both fast 9 moves");
    }
}

#[test]
fn the_stage_names_the_value_in_a_message_and_a_second_click_delivers_it() {
    let mut user = open("decide-twice", LARGE);
    assert!(!user.text().contains("Commit put x 1"));
    let (column, row) = user.find("Commit no-op").unwrap();
    user.click(column, row);
    assert_shows(&user, "0 moves, par 4");
    user.click(column, row);
    assert_shows(&user, "1 move, par 4");
    // These messages have no dependencies, and their columns must fit all the same.
    assert_shows(&open("keep-the-write", LARGE), "inst seq deps ");
    let mut user = open("lose-the-write", SMALL);
    enter(&mut user, "wake R2");
    assert_shows(&user, "more ─┘");
}

#[test]
fn undo_takes_back_a_command_and_starts_no_branch() {
    let mut user = open("four-deliveries", SMALL);
    user.press("Enter T");
    assert_shows(
        &user,
        "Not solved: the limit of 4 moves is reached. Too many peers have received",
    );
    assert_shows(&user, "Undo, or start again.");
    let branches = user.app.context().timeline.run_tree().iter().count();
    click(&mut user, "undo");
    assert_shows(&user, "1 of 4 moves used");
    assert_eq!(user.app.context().timeline.run_tree().iter().count(), branches);
    user.press("p p");
    assert_shows(&user, "this is the start of the challenge");
    user.press("n");
    click(&mut user, "start again");
    assert_shows(&user, "0 of 4 moves used");
    user.press("n n");
    enter(&mut user, "undo");
    assert_shows(&user, "1 of 4 moves used");
    enter(&mut user, "goto start");
    assert_shows(&user, "the run lacks the start of the challenge");
}

#[test]
fn only_the_allowed_moves_are_offered_and_made() {
    let mut user = open("slow-path", LARGE);
    let labels: Vec<_> = offers(&user.app).into_iter().map(|offer| offer.label).collect();
    for label in ["drop", "duplicate", "run", "hold kind", "wake", "undo"] {
        assert!(!labels.contains(&label.to_owned()), "{label}");
    }
    assert!(!user.text().contains("timer R"));
    let start = user.view().log.len();
    for key in ["d", "u", "c"] {
        user.press(key);
        assert_shows(&user, "is not allowed here; the moves are deliver");
    }
    enter(&mut user, "run");
    assert_shows(&user, "is not allowed here; the moves are deliver");
    for line in ["find path=slow", "until path=slow", "what-if #1 drop"] {
        enter(&mut user, line);
        assert_shows(&user, "you make every move yourself");
        user.press("Esc");
    }
    assert_eq!(user.view().log.len(), start);
    user.press("T");
    assert_shows(&user, "Not solved: no move is left.");
}

#[test]
fn scaled_two_hints_come_before_a_solution_that_earns_no_score() {
    for source in sample(CHALLENGES) {
        for size in [LARGE, SMALL] {
            let challenge = source.parse();
            let mut user = open(source.name, size);
            assert_shows(&user, &challenge.situation());
            for hint in challenge.hints() {
                click(&mut user, "hint");
                assert_shows(&user, hint);
            }
            click(&mut user, "solution");
            assert_shows(&user, &challenge.explanation());
            while user.app.context().has_next_step() {
                click(&mut user, "next move");
            }
            assert!(!user.text().contains("□ put") && user.text().contains('✓'), "{}", user.text());
            assert_eq!(best(&user, &challenge.opening().title), None);
        }
    }
}

#[test]
fn a_win_with_a_rule_off_is_repeated_with_the_real_rule() {
    let mut user = open("stale-read", LARGE);
    user.press("n n");
    for line in ["get x @R2", "deliver kind=PreAccept", "deliver kind=PreAcceptReply"] {
        enter(&mut user, line);
    }
    assert_eq!((user.shown(), best(&user, "A stale read")), (Screen::Lesson, Some(5)));
    assert_shows(&user, "The linearizability check fails");
    assert_shows(&user, "The visibility check fails: R2.0 and R0.0 both access x");
    let stored = user.effects.pop();
    assert!(
        matches!(stored, Some(UiEffect::StoreWins(wins)) if wins.to_string().starts_with("stale-read"))
    );
    click(&mut user, "copy to hand in");
    assert_shows(&user, "For your teacher: 1 win");
    let copied = user.effects.pop();
    assert!(
        matches!(&copied, Some(UiEffect::Copy(text)) if text.starts_with("stale-read, 5 moves:\nepaxos:"))
    );
    user.press("Esc");
    for width in [60, 80, 120] {
        user.resize(width, 40);
        for screen in ["1", "3", "8", "9"] {
            user.press(screen);
            assert!(user.text().lines().next().unwrap().contains("RULE OFF: "), "{}", user.text());
        }
    }
    click(&mut user, "real rule");
    for second in 1..10 {
        user.tick(2 * second);
    }
    assert_shows(&user, "It changes the run at move 4.");
    assert_shows(&user, "adds a dependency on R0.0");
    assert!(!user.text().contains("RULE OFF"));
    click(&mut user, "deliver all");
    assert_shows(&user, "get x = 1");
    assert_shows(&user, "checks ok");
    click(&mut user, "next challenge");
    assert_shows(&user, "Challenge: Keep the write");
    click(&mut user, "lessons");
    click(&mut user, "copy to hand in");
    assert_eq!(user.effects.pop(), copied);
}

#[test]
fn a_recording_with_a_rule_off_says_so_and_stops_at_its_violation() {
    let mut user = open("two-orders", LARGE);
    user.press("T");
    assert_shows(&user, "Not solved: the run has stopped at a violation, before the goal.");
    let timeline = &user.app.context().timeline;
    let run_tree = timeline.run_tree().extract(timeline.position().0);
    let mut user = User::new(LARGE);
    user.reopen(run_tree.config().clone(), |monitor| monitor.with_recording(run_tree));
    assert_shows(&user, "RULE OFF: no-union");
    enter(&mut user, "deliver kind=Commit");
    assert_shows(&user, "a run with a rule off stops at its first violation");
    enter(&mut user, "find violation");
    assert_shows(&user, "find cannot search a run with a rule off");
}

#[test]
fn lessons_keep_their_numbers_and_lead_to_their_challenges() {
    let mut user = User::new(LARGE);
    let text = CHALLENGES[0].text.replace("Four deliveries\n", "Mine\n");
    user.app.settings_mut().add_challenge("Week-1".to_owned(), Challenge::parse(&text).unwrap());
    enter(&mut user, "learn 2");
    assert_shows(&user, "Lesson 2");
    user.press(&["n"; 10].join(" "));
    click(&mut user, "learn both-fast");
    assert_eq!(
        (user.app.monitor().shown_challenge(), user.focused()),
        (Some("both-fast"), PaneId::Messages)
    );
    user.press("n Esc Enter");
    assert_shows(&user, "1 move, par 9");
    user.press("Esc j Enter");
    assert_shows(&user, "Lesson 3");
    enter(&mut user, "learn week-1");
    assert_shows(&user, "Challenge: Mine");
}

#[test]
fn scaled_random_keys_and_clicks_never_panic() {
    let keys = "Enter Enter Enter j j k n T p 0 H d W c Tab w Esc 9 2 3 8 s b [ ] { } = N Down";
    let keys: Vec<_> = keys.split(' ').collect();
    for (seed, source) in sample((0..).zip(CHALLENGES)) {
        let mut rng = Rng::with_seed(seed);
        let mut user = open(source.name, *rng.choice(&[LARGE, SMALL, (60, 16)]).unwrap());
        for _ in 0..120 {
            let mut own = offers(&user.app);
            own.retain(|offer| {
                !matches!(
                    offer.command(),
                    Some(&Action::NOW | Action::Screen(ScreenAction::OpenPrompt))
                )
            });
            match rng.choice(own) {
                Some(offer) if rng.u8(..4) == 0 => user.click(offer.area.x, offer.area.y),
                _ => user.press(rng.choice(&keys).unwrap()),
            }
        }
    }
}

#[test]
fn pictures_of_a_challenge() {
    for (size, name) in SIZES {
        let mut user = open("stale-read", size);
        user.press("n n H");
        assert_screen!(format!("challenge_{name}"), user);
    }
}

#[test]
fn the_end_of_a_lesson_leads_to_its_challenge_and_the_win_to_the_next_lesson() {
    let mut user = open("1", LARGE);
    user.press(&["Enter"; 11].join(" "));
    assert_shows(&user, "Enter starts the challenge: Four deliveries.");
    user.press("Enter n n");
    enter(&mut user, "deliver to=R0");
    click(&mut user, "lesson 2");
    assert_shows(&user, "Two writes at once");
    enter(&mut user, "learn 1");
    user.press(&["Enter"; 11].join(" "));
    assert_shows(&user, "Enter starts the next lesson");
}

#[test]
fn an_own_last_move_in_the_solution_is_no_win() {
    let mut user = open("four-deliveries", LARGE);
    user.press("H H H n n n");
    enter(&mut user, "deliver to=R0");
    assert_shows(&user, "Solved in 4 moves, but by the solution.");
    assert_eq!(best(&user, "Four deliveries"), None);
    assert!(!user.effects.iter().any(|effect| matches!(effect, UiEffect::StoreWins(_))));
    enter(&mut user, "hand in");
    assert_shows(&user, "you have not won a challenge yet");
}

#[test]
fn a_released_win_without_its_moves_is_named_when_handing_in() {
    let mut user = User::new(LARGE);
    let progress = &mut user.app.settings_mut().lessons;
    progress.entry("Challenge: Two orders".to_owned()).or_default().score = Some(6);
    enter(&mut user, "hand in");
    assert_shows(&user, "Win these again, since their moves were not stored: Two orders");
}

#[test]
fn a_challenge_is_found_by_the_name_of_its_file() {
    let mut settings = MonitorSettings::new(Theme::Dark, key_bindings());
    for name in ["week11", "Week-1-1", "week-2"] {
        settings.add_challenge(name.to_owned(), CHALLENGES[0].parse());
    }
    for (word, name) in [
        ("week_1.1", Some("Week-1-1")),
        ("WEEK11", Some("week11")),
        ("week_2.challenge", Some("week-2")),
        ("week2", Some("week-2")),
        ("week-2.5", None),
    ] {
        assert_eq!(settings.find_challenge(word), name, "{word}");
    }
}

//! What a newcomer finds: the first screen, the palette and `help`.

use crate::commands::every_row::go;
use crate::time_travel::branches::command;
use epaxos_core::script::command::ScriptCommand;
use epaxos_observe::network::filter::Filter;
use epaxos_screens::Row;
use epaxos_screens::action::Action;
use epaxos_screens::action::PlayerAction;
use epaxos_screens::app::Mode;
use epaxos_screens::command::ids::Screen;
use epaxos_screens::glossary;
use epaxos_screens::pane_key::PaneKey;
use epaxos_screens::widgets::overlay::Overlay;
use epaxos_testkit::size::sample;

use crate::{LARGE, SIZES, SMALL};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

/// Returns the essential commands, except those in `unavailable`.
fn essentials(unavailable: &[&str]) -> Vec<&'static str> {
    let names = "put slow load pause step crash why learn demo stage reset quit".split(' ');
    names.filter(|name| !unavailable.contains(name)).collect()
}

#[test]
#[ignore = "long"]
fn long_the_load_offered_in_slow_motion_shows_slow_paths_and_a_cycle_within_20_seconds() {
    for (replicas, seed) in [3, 5, 7, 9].into_iter().flat_map(|n| (0..4).map(move |seed| (n, seed)))
    {
        let mut user = User::with(ScriptedCluster::new(replicas), LARGE);
        user.meanwhile(&[&format!("seed {seed}"), "slow"]);
        user.press(":");
        let text = user.text();
        let load = &text[text.find("→ load ").unwrap() + "→ ".len()..];
        let load = load.lines().next().unwrap();
        user.cluster.run(&[load, "sleep 20s"]);
        let total = user.cluster.view().total();
        assert!(
            total.slows > 0 && total.components.keys().any(|size| *size > 1),
            "N={replicas}, seed {seed}: {total:?}"
        );
    }
}

#[test]
fn a_load_at_full_speed_points_to_slow_motion_and_a_small_header_counts_its_slow_paths() {
    let screen = |script: &[&str]| {
        let mut cluster = ScriptedCluster::new(5);
        cluster.run(script);
        let user = User::with(cluster, SMALL);
        (user.text(), user.view().total().slows)
    };
    let (text, slows) = screen(&["load 3/s conflict=80", "sleep 10s"]);
    assert!(slows == 0 && text.contains("Type slow to see slow paths"), "{text}");
    let (text, _) = screen(&["load 3/s", "sleep 10s"]);
    assert!(!text.contains("Type slow"), "{text}");
    let (text, slows) = screen(&["slow", "load 3/s conflict=80", "sleep 10s"]);
    assert!(text.lines().next().unwrap().contains(&format!(" slow {slows}")), "{text}");
    assert!(!text.contains("Type slow"), "{text}");
}

#[test]
fn the_first_screen_names_the_program_and_has_its_offers_at_every_size() {
    for replicas in [3, 5, 9] {
        for size in [(60, 16), SMALL, (100, 30), (110, 34), LARGE, (200, 60)] {
            let text = User::with(ScriptedCluster::new(replicas), size).text();
            let offers = ["put x 1 ", "put x 2 @R1 ", "pause ", "stage ", "demo ", "learn "];
            let words = ["epaxos-tui", "Egalitarian Paxos", "see the messages move", "[?] help"];
            for part in offers.into_iter().chain(words) {
                assert!(text.contains(part), "{part}\n{text}");
            }
        }
    }
}

#[test]
fn the_key_of_the_stage_works_at_the_empty_prompt() {
    let mut user = User::new(SMALL);
    user.press(": V");
    assert!(user.app.context().settings.presenting);
    assert!(user.text().contains("V leave stage"), "{}", user.text());
    user.type_in("put V");
    assert_eq!((user.app.mode(), user.app.prompt().text()), (Mode::Prompt, "put V"));
}

#[test]
fn the_palette_begins_with_the_essentials_and_lists_each_command_once() {
    for (size, _) in SIZES {
        for keys in ["?", ": ?"] {
            let mut user = User::new(size);
            user.press(keys);
            let Some(Overlay::Palette(palette)) = &user.app.window() else { panic!("it is open") };
            let names = (0..palette.len()).map(|index| &*palette.entry(index).unwrap().command);
            let names: Vec<_> = names.collect();
            assert!(names.starts_with(&essentials(&["step"])), "{names:?}");
            let last = &palette.entry(palette.len() - 1).unwrap().about;
            assert!(names.last() == Some(&"") && !last.is_empty(), "{last}");
            let mut commands: Vec<_> = names.iter().filter(|name| !name.is_empty()).collect();
            commands.sort();
            assert!(commands.windows(2).all(|pair| pair[0] != pair[1]), "{commands:?}");
            let text = user.text();
            assert!(text.contains("│Essentials") && text.contains(":learn"), "{text}");
            assert_eq!(text.contains("a letter needs Esc first"), keys == ": ?", "{text}");
        }
    }
}

#[test]
fn the_keys_of_the_focused_pane_follow_the_essentials() {
    let mut user = User::held(LARGE);
    user.press("?");
    let row = |text| user.find(text).unwrap_or_else(|| panic!("{text}\n{}", user.text())).1;
    assert!(row(":run ") < row("This pane") && row("This pane") < row("Hold "));
    assert!(row("Hold ") < row("Read and write"));
}

#[test]
fn a_click_in_the_palette_runs_a_command_and_no_heading() {
    let mut user = User::new(LARGE);
    user.press("?");
    let (column, row) = user.find("This pane").unwrap();
    user.click(column, row);
    assert!(matches!(user.app.window(), Some(Overlay::Palette(_))));
    let (column, row) = user.find(":learn").unwrap();
    user.click(column, row);
    assert_eq!(user.shown(), Screen::Lesson);
}

#[test]
fn help_fits_one_screen_and_its_topics_name_each_command_once() {
    let mut user = User::new(SMALL);
    let mut output = |line: &str| {
        go(&mut user, line);
        (user.app.text_to_copy().unwrap(), user.text())
    };
    let (help, screen) = output("help");
    assert!(help.lines().all(|line| screen.contains(line)), "{screen}");
    let examples = help.lines().map_while(|line| Some(line.split_once(' ')?.0));
    assert_eq!(examples.collect::<Vec<_>>(), [vec!["put"], essentials(&[])].concat());

    let (_, topics) = help.split_once("Topics:").unwrap();
    let topics = topics.split(',').map(str::trim).filter(|topic| *topic != "all.");
    let listed =
        topics.map(|topic| output(&format!("help {topic}")).0).collect::<Vec<_>>().join("\n");
    assert!(listed.lines().any(|line| line.starts_with("pause") && line.ends_with("[Space]")));
    assert!(listed.contains("[x in faults]"), "{listed}");
    let names = crate::commands::every_row::names();
    let name_of = |line: &str| {
        let fitting = names.iter().filter(|name| line.starts_with(&format!("{name} ")));
        fitting.max_by_key(|name| name.len()).filter(|_| !line.starts_with("help NAME"))
    };
    let listed: Vec<_> = listed.lines().filter_map(name_of).collect();
    for name in &names {
        // Only the web page has links.
        let expected = usize::from(name != "share");
        assert_eq!(listed.iter().filter(|other| **other == name).count(), expected, "{name}");
    }
}

#[test]
fn opening_help_loses_no_key() {
    let mut user = User::new(LARGE);
    user.press("? p a u s e");
    assert!(user.text().contains("> pause"), "{}", user.text());
}

#[test]
fn the_palette_executes_the_chosen_command() {
    let mut user = User::held(LARGE);
    user.press("?");
    user.type_in("go to the metrics");
    user.press("Enter");
    assert_eq!(user.shown(), Screen::Metrics);
    user.press("?");
    user.type_in(":burst");
    user.press("Enter");
    assert_eq!((user.app.mode(), user.app.prompt().text()), (Mode::Prompt, "burst "));
    for (typed, paused) in [("run", false), ("pause", true), ("hold", true)] {
        user.press("Esc ?");
        user.type_in(typed);
        user.press("Enter");
        assert_eq!(user.cluster.view().conditions.paused, paused, "{typed} needs no arguments");
    }
    assert!(user.cluster.view().conditions.holds.iter().any(Filter::is_any));
    user.press("i F1");
    assert!(matches!(user.app.window(), Some(Overlay::Palette(_))), "F1 works at the prompt");
}

#[test]
fn the_palette_offers_only_available_commands() {
    let offers = |user: &User, command: Action| user.app.allows(&command);
    let user = User::new(LARGE);
    assert!(
        !offers(&user, Action::Pane(PaneKey::Drop))
            && !offers(&user, Action::Player(PlayerAction::Step))
    );
    let user = User::held(LARGE);
    assert!(
        offers(&user, Action::Pane(PaneKey::Drop))
            && offers(&user, Action::Player(PlayerAction::Step))
    );
}

#[test]
fn scaled_each_term_of_the_protocol_is_explained_with_help_and_without() {
    let is_command = |word: &str| {
        ScriptCommand::explain(word).is_some() || Row::all().any(|row| row.name() == word)
    };
    for term in
        sample(glossary::terms().filter(|it| it.panes().next().is_none() || it.term == "deps"))
    {
        let word = term.term.split(", ").next().unwrap();
        let first = word.split(' ').next().unwrap();
        let start: String = term.meaning.chars().take(24).collect();
        // Alone, these words lead to what they name.
        let alone = (!["instance", "stage"].contains(&word)).then(|| word.to_owned());
        for line in alone.iter().chain([&format!("help {word}")]).filter(|_| !is_command(first)) {
            let text = command(&mut User::new((300, 60)), line);
            assert!(text.contains(&start), "{line}\n{text}");
        }
    }
}

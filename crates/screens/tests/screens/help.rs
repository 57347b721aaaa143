//! What a newcomer finds: the first screen, the palette and `help`.

use crate::shell::go;
use epaxos_screens::app::Mode;
use epaxos_screens::command::ids::Screen;
use epaxos_screens::widgets::overlay::Overlay;

use crate::scripted_cluster::ScriptedCluster;
use crate::user::User;
use crate::{LARGE, SIZES, SMALL};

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
    let names = crate::shell::names();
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

//! One prompt: each command of the table works however it is entered, from wherever the user is.

use epaxos_core::challenge::CHALLENGES;
use epaxos_core::lesson::BUILT_IN;
use epaxos_screens::FrontEnd;
use epaxos_screens::app::Mode;
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::completion::{KnownNames, candidates};
use epaxos_screens::model::context::Severity;
use epaxos_screens::widgets::overlay::Overlay;
use epaxos_screens::{Row, ScreenEvent};
use fastrand::Rng;

use crate::SMALL;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::size::scaled;

/// Lines with the way to a place where they have an effect. All other commands work in
/// [`ScriptedCluster::held`], with the example in their help, or else by their name.
const EXAMPLES: &[(&str, &str)] = &[
    ("put y 2", ""),
    ("get x", ""),
    ("del x", ""),
    ("cas x 1 2", ""),
    ("txn put x 1", ""),
    ("watch x", ""),
    ("batch 'get x' 'get y'", ""),
    ("burst 2", ""),
    ("@R2", ""),
    ("stop", "play"),
    ("speed 5", ""),
    ("faster", "slow"),
    ("preview R1-1", ""),
    ("deliver R1-1", ""),
    ("drop R1-1", ""),
    ("dup R1-1", ""),
    ("wake R0", ""),
    ("clock R0 1s", ""),
    ("sleep 1ms", ""),
    ("why R0.0", ""),
    ("observer R1", ""),
    ("answered", "release; run"),
    ("unbreak path=slow", "break path=slow"),
    ("until path=slow", ""),
    ("find path=slow", ""),
    ("cancel", "find path=slow"),
    ("crash R3", ""),
    ("restart R3", "crash R3"),
    ("partition R0", ""),
    ("cut R0 R1", ""),
    ("uncut R0 R1", "cut R0 R1"),
    ("loss 10", ""),
    ("delay 1ms", ""),
    ("unreachable R0", ""),
    ("reconnect R0", ""),
    ("seed 1", ""),
    ("resize 3", ""),
    ("wipe R3", ""),
    ("replace R3", ""),
    ("now", "back"),
    ("goto #1", ""),
    ("next-action", "start"),
    ("previous-fork", "branch; step"),
    ("next-fork", "branch; step; start"),
    ("previous-bookmark", "bookmark; step"),
    ("next-bookmark", "bookmark; start"),
    ("delete-bookmark here", "bookmark here"),
    ("switch main", ""),
    ("what-if #2 drop", ""),
    ("compare", "branch"),
    ("rename-branch mine", "branch"),
    ("delete-branch alt1", "branch"),
    ("again", "learn four-deliveries; step"),
    ("undo", "learn four-deliveries; step"),
    ("hint", "learn four-deliveries"),
    ("solution", "learn four-deliveries; hint; hint; hint"),
    ("real rule", "learn stale-read; hint; hint; hint; solution; deliver all"),
    ("next challenge", "learn four-deliveries; deliver to=R1; deliver to=R2; deliver to=R0"),
    ("hand in", "learn four-deliveries; step 2; deliver to=R0"),
    ("a", "learn five"),
    ("b", "learn five"),
    ("c", "learn five"),
    ("d", "learn five"),
    ("e", "learn five"),
    ("screen graph", ""),
    ("sites", "topology revisited-5"),
    ("to scale", "topology revisited-5"),
    ("filter Commit", ""),
    ("theme light", ""),
    ("export! dot graph.dot", ""),
];

/// A lesson whose question has all five letters.
pub const FIVE: &str =
    "# Five\n## One\nChoose.\n\n? Which?\n+ a\n- b\n- c\n- d\n- e\n= Any.\n## Two\nThe end.";

/// Returns the names of all rows.
pub fn names() -> Vec<String> {
    let mut names: Vec<_> = Row::all().map(|row| row.name().to_owned()).collect();
    names.sort();
    names
}

/// Returns a line for a command, and the way to its place.
pub fn example(name: &str) -> (String, &'static str) {
    let is_of_name = |line: &str| {
        line.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with([' ', '2']))
    };
    match EXAMPLES.iter().find(|(line, _)| is_of_name(line) && name != "next") {
        Some((line, way)) => ((*line).to_owned(), way),
        None => (example_in_help(name).unwrap_or_else(|| name.to_owned()), ""),
    }
}

pub fn example_in_help(name: &str) -> Option<String> {
    Row::named(name)?.example().map(str::to_owned)
}

/// Returns a person at the prompt, whose keys take time.
pub fn person(cluster: ScriptedCluster) -> User {
    let mut user = User::with(cluster, SMALL);
    let settings = user.app.settings_mut();
    settings.front_end = FrontEnd::Terminal;
    settings.starts_clusters = true;
    user.wait(0);
    user.press(":");
    user
}

/// Types a line with this many milliseconds between two keys, and presses Enter.
pub fn type_line(user: &mut User, gap: u64, line: &str) {
    for character in line.chars() {
        user.type_in(&character.to_string());
        hesitate(user, gap);
    }
    user.press("Enter");
}

/// Lets time pass between two keys. A front end wakes the monitor meanwhile, which may then tell the next story.
fn hesitate(user: &mut User, milliseconds: u64) {
    user.wait(milliseconds);
    user.send(ScreenEvent::Frame);
}

/// Enters lines at the prompt. `way` separates them with semicolons.
pub fn go(user: &mut User, way: &str) {
    for line in way.split("; ").filter(|line| !line.is_empty()) {
        user.send(ScreenEvent::Paste(line.to_owned()));
        user.press("Enter");
    }
}

/// The monitor executes a paste of several lines at once.
fn paste(user: &mut User, line: &str) {
    user.send(ScreenEvent::Paste(format!("# a comment\n{line}\n")));
}

/// Returns why the last line was refused.
pub fn refusal(user: &User) -> Option<String> {
    let failed = user.app.context().feedback.message.clone();
    let failed = failed.and_then(|(said, severity)| (severity == Severity::Bad).then_some(said));
    user.app.prompt().error().map(|error| error.message.clone()).or(failed)
}

/// Returns all that a line can change, except the focus of the prompt and the last message.
fn outcome(mut user: User) -> String {
    let refusal = refusal(&user);
    user.app.set_mode(Mode::Normal);
    user.clear_line();
    user.clear_message();
    user.wait(60_000);
    user.send(ScreenEvent::Frame);
    let cx = user.app.context();
    let live = user.cluster.view();
    format!(
        "{}\nrefusal: {refusal:?}\neffects: {:?}\nlive: {} {:?}\nposition: {:?} of {}\nprogress: {:?}\nfocus: {:?}",
        user.text(),
        user.effects,
        live.log.len(),
        live.conditions,
        cx.timeline.position(),
        cx.timeline.run_tree().iter().count(),
        cx.settings.lessons,
        user.focused(),
    )
}

fn before_example(name: &str) -> User {
    let mut user = person(ScriptedCluster::held());
    let settings = user.app.settings_mut();
    if name == "share" {
        settings.front_end = FrontEnd::Page;
    }
    settings.own_lessons =
        vec![("five".to_owned(), epaxos_core::lesson::Lesson::parse(FIVE).unwrap())];
    go(&mut user, example(name).1);
    user.press(":");
    user
}

#[test]
#[ignore = "long"]
fn long_every_row_works_typed_and_pasted() {
    let mut wrong = Vec::new();
    for name in names() {
        let line = &example(&name).0;
        let mut typed = before_example(&name);
        type_line(&mut typed, 0, line);
        wrong.extend(refusal(&typed).map(|reason| format!("{line}: {reason}")));
        let mut pasted = before_example(&name);
        paste(&mut pasted, line);
        let typed = outcome(typed);
        let pasted = outcome(pasted);
        if typed != pasted {
            wrong.push(format!("{line}\n{typed}\n{pasted}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn every_row_has_help_and_completion() {
    let mut user = person(ScriptedCluster::new(5));
    let known = KnownNames::of(user.view());
    for name in names() {
        go(&mut user, &format!("help {name}"));
        let help = match (&user.app.window(), &user.app.context().feedback.message) {
            (Some(Overlay::Output(output)), _) => &output.lines[0],
            (_, said) => &said.as_ref().expect(&name).0,
        };
        let (usage, about) = help.split_once(": ").expect(help);
        assert!(usage.starts_with(&name) && about.len() > 5, "{name}: {help}");
        let (start, words) = candidates(&name[..name.len() - 1], &known);
        assert!(
            name.len() == 1 || words.iter().any(|word| word.starts_with(&name[start..])),
            "{name}: {words:?}"
        );
    }
}

/// Returns a person in some state, and the way there. The same seed gives the same state.
pub fn somewhere(seed: u64) -> (User, String) {
    let mut random = Rng::with_seed(seed);
    let lesson = format!("learn {}", random.usize(1..=BUILT_IN.len()));
    let challenge = format!("learn {}", random.choice(CHALLENGES).unwrap().name);
    let (cluster, place) = match seed % 8 {
        0 => (ScriptedCluster::conflict(), String::new()),
        1 => (ScriptedCluster::held(), String::new()),
        2 => (ScriptedCluster::conflict(), format!("goto #{}", random.u8(..20))),
        3 => (
            ScriptedCluster::conflict(),
            "goto #5; crash R0; run; sleep 20s; branch; run".to_owned(),
        ),
        4 => (ScriptedCluster::held(), lesson + &"; next".repeat(random.usize(..10))),
        5 => (ScriptedCluster::held(), challenge + &"; step".repeat(random.usize(..4))),
        6 => (ScriptedCluster::held(), "learn".to_owned()),
        _ => (ScriptedCluster::new(5), "demo".to_owned()),
    };
    let mut user = person(cluster);
    go(&mut user, &place);
    user.tick(1);
    let (window, keys) = match random.u8(..4) {
        0 => ("", ""),
        1 => (random.choice(["help", "status", "why R0.0", "help all", "putt"]).unwrap(), ""),
        _ => ("", random.choice(["1", "2", "3", "4", "7", "Tab", "K", "w", "?", "V"]).unwrap()),
    };
    go(&mut user, window);
    if !keys.is_empty() {
        if user.app.mode() == Mode::Prompt {
            user.press("Esc");
        }
        user.press(keys);
    }
    user.wait(2_000);
    // The graph keeps the place of its last frame.
    user.buffer();
    (user, format!("{place}; {window}; {keys}"))
}

/// The key that plays also stops, so the palette must not offer it as `play` while time passes.
#[test]
fn play_in_the_palette_never_pauses() {
    let mut user = person(ScriptedCluster::conflict());
    user.press("Esc ?");
    type_line(&mut user, 100, "play");
    assert!(!user.view().conditions.paused);
    user.press("?");
    type_line(&mut user, 100, "stop");
    assert!(user.view().conditions.paused);
}

#[test]
fn a_colon_leads_from_a_window_to_the_prompt() {
    for key in ["w", "K"] {
        let mut user = person(ScriptedCluster::conflict());
        user.press(&format!("Esc {key}"));
        assert!(user.app.window().is_some());
        type_line(&mut user, 100, ":a");
        assert_eq!(refusal(&user).as_deref(), Some("no open question has this choice"));
    }
}

/// No letter of a paste acts as a key, so it shows what the line alone does.
#[test]
#[ignore = "long"]
fn long_a_typed_line_does_what_it_says_and_nothing_else() {
    let names = names();
    let mut wrong = Vec::new();
    for seed in 0..scaled(800) {
        let mut random = Rng::with_seed(!seed);
        let (mut typed, way) = somewhere(seed);
        let line = &example(random.choice(&names).unwrap()).0;
        let is_at_prompt = typed.app.mode() == Mode::Prompt;
        // The key for a step cannot wait for the next letter, and nothing takes back a new delivery.
        let delivers = typed.focused() != PaneId::Lesson && !typed.app.context().has_next_step();
        let steps = line.starts_with('n') && !is_at_prompt && delivers;
        // In the panes, a letter alone is a key.
        let is_key = line.len() == 1 && !is_at_prompt;
        let line = if steps || is_key { &format!(":{line}") } else { line };
        let gap = random.u64(..if is_at_prompt { 5_000 } else { 450 });
        typed.clear_message();
        type_line(&mut typed, gap, line);
        if refusal(&typed).is_some_and(|reason| reason.contains("Enter runs it")) {
            typed.press("Enter");
        }
        let (mut pasted, _) = somewhere(seed);
        pasted.app.set_mode(Mode::Prompt);
        // The first typed letter ends the demo, and the charts mark that moment.
        if pasted.app.context().is_in_demo() {
            pasted.send(ScreenEvent::Paste(String::new()));
        }
        line.chars().for_each(|_letter| hesitate(&mut pasted, gap));
        paste(&mut pasted, line);
        let typed = outcome(typed);
        let pasted = outcome(pasted);
        if typed != pasted {
            let differing = typed.lines().zip(pasted.lines()).find(|(one, other)| one != other);
            wrong.push(format!("seed {seed}: {way}: {line}, every {gap} ms\n{differing:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

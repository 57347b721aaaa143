//! Typed screen commands, custom key bindings, copied text, saved pictures and exports.

use epaxos_analysis::export::Format;
use epaxos_observe::events::trace::TraceLine;
use epaxos_screens::action::Action;
use epaxos_screens::action::ScreenAction;
use epaxos_screens::app::Mode;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::cells::theme::Theme;
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::command::ids::Screen;
use epaxos_screens::command::keys::KeyContext;
use epaxos_screens::exporting::{Export, ExportFormat, ExportedFile};
use epaxos_screens::model::effect::UiEffect;
use epaxos_screens::panes::deliverable::DeliverablePane;
use epaxos_screens::panes::trace::TracePane;
use epaxos_screens::picture;
use epaxos_screens::saving::Save;
use epaxos_screens::screens::key_bindings;
use epaxos_screens::widgets::overlay::Overlay;

use proptest::prelude::*;

use epaxos_testkit::monitor::picture::text;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

const LARGE: (u16, u16) = (120, 40);

/// Types a command line at the prompt and presses Enter.
fn enter(user: &mut User, line: &str) {
    user.press("i C-u");
    user.type_in(line);
    user.press("Enter");
}

/// Presses keys and returns the text that the last one copies.
fn copied(user: &mut User, keys: &str) -> String {
    user.press(keys);
    match user.effects.pop() {
        Some(UiEffect::Copy(text)) => text,
        other => panic!("{other:?} after {keys}: {}", user.text()),
    }
}

#[test]
fn commands_of_keys_can_be_typed() {
    let mut user = User::conflict(LARGE);
    enter(&mut user, "screen graph");
    assert_eq!((user.shown(), user.app.mode()), (Screen::Graph, Mode::Prompt));
    enter(&mut user, "space-time");
    assert_eq!(user.shown(), Screen::SpaceTime);
    enter(&mut user, "filter kind:Commit");
    assert_eq!(user.panes().get(PaneId::SpaceTime).filter().unwrap().text(), "kind:Commit");
    enter(&mut user, "observer R2");
    assert_eq!(
        user.app.context().selection.observer.map(|id| id.to_string()).as_deref(),
        Some("R2")
    );
    enter(&mut user, "observer all");
    assert_eq!(user.app.context().selection.observer, None);
    enter(&mut user, "theme light");
    assert_eq!(user.app.context().settings.theme, Theme::Light);
    user.press("Esc C");
    assert_eq!(user.app.context().settings.theme, Theme::Mono);
    enter(&mut user, "speed 20");
    assert!(user.text().contains("playback rate: 20 steps/s"));
    enter(&mut user, "speed slower");
    assert!(user.text().contains("playback rate: 10 steps/s"));
    enter(&mut user, "quit");
    assert_eq!(user.effects, [UiEffect::Quit]);
}

#[test]
fn script_commands_take_precedence_over_screen_commands() {
    let mut user = User::held(LARGE);
    let before = user.cluster.view().log.len();
    enter(&mut user, "step");
    assert_eq!(user.cluster.view().log.len(), before + 1);
    assert_eq!(user.app.mode(), Mode::Prompt, "more commands may follow");
    // Without arguments, `drop` drops the selected message. Without a selection, it is an error.
    let held = user.view().in_flight.len();
    enter(&mut user, "drop");
    assert_eq!((user.view().in_flight.len(), user.app.mode()), (held - 1, Mode::Prompt));
    let mut user = User::new(LARGE);
    enter(&mut user, "drop");
    assert_eq!(user.app.prompt().text(), "drop");
    assert!(user.text().contains("for example: drop R0-1"), "{}", user.text());
}

/// After any command, typed text goes to the prompt and triggers no key bindings.
#[test]
fn the_prompt_stays_open_after_every_kind_of_command() {
    for line in [
        "put y 2",
        "pause",
        "status R0.0",
        "goto #2",
        "goto start",
        "goto now",
        "bookmark here",
        "branch",
        "switch main",
        "rename-branch main trunk",
        "what-if #0 change 'put x 7'",
        "find path=slow",
        "until path=slow",
        "export svg",
        "token",
        "run-live",
        "compare",
        "screen graph",
        "observer R2",
        "theme light",
        "speed 20",
        "save picture.svg",
        "cone",
        "back",
        "why R0.0",
        "help",
        "branches",
        "nonsense",
    ] {
        let mut user = User::conflict(LARGE);
        enter(&mut user, line);
        // The first Esc closes an overlay.
        if user.app.window().is_some() {
            user.press("Esc");
        }
        assert!(user.app.window().is_none(), "{line}");
        assert_eq!(user.app.mode(), Mode::Prompt, "{line}");
        user.press("C-u");
        user.type_in(":crash R3");
        assert_eq!(user.app.prompt().text(), "crash R3", "{line}");
        assert!(user.view().replicas.iter().all(|replica| replica.up), "{line}");
        user.press("Esc");
        assert_eq!(user.app.mode(), Mode::Normal, "{line}");
    }
}

/// Commands that open a filter, an answer or a draft receive the next keys.
#[test]
fn commands_with_their_own_input_receive_the_next_keys() {
    let mut user = User::conflict(LARGE);
    user.press("Tab");
    enter(&mut user, "filter");
    assert_eq!(user.app.mode(), Mode::Filter(PaneId::Trace));
    user.press("Esc");
    enter(&mut user, "why R0.0");
    user.press("Down Enter");
    assert_eq!((user.shown(), user.app.mode()), (Screen::SpaceTime, Mode::Normal));
    enter(&mut user, "what-if");
    assert!(user.app.prompt().text().starts_with("what-if #"));
}

#[test]
fn invalid_commands_stay_at_the_prompt() {
    let mut user = User::new(LARGE);
    for (line, error) in [
        ("screen moon", "unknown screen \"moon\"; use overview"),
        ("theme pink", "unknown theme \"pink\"; use dark"),
        ("observer R7", "unknown replica R7; the cluster has R0 to R4"),
        ("full 3", "full takes no arguments"),
        ("walk-forward", "walk-forward names a key, and is no command; ? lists the keys"),
        ("present", "present names a key, and is no command; did you mean stage?"),
        ("speed 3", "steps per second: 0.25, 0.5, 1, 2, 5, 10, 20, 40, 60"),
        ("save picture.png", "or in .txt or .svg for the screen"),
        ("save!", "save! needs a name for the run, or a file"),
        ("wlak", "unknown command 'wlak'"),
    ] {
        enter(&mut user, line);
        assert_eq!((user.app.mode(), user.app.prompt().text()), (Mode::Prompt, line));
        assert!(user.text().contains(error), "{line}: {}", user.text());
    }
    assert_eq!(user.effects, []);
}

#[test]
fn command_names_are_completed_listed_and_explained() {
    let mut user = User::conflict(LARGE);
    user.press("i");
    user.type_in("space-");
    user.press("Tab Enter");
    assert_eq!(user.shown(), Screen::SpaceTime);
    enter(&mut user, "help all");
    let Some(Overlay::Output(output)) = &user.app.window() else { panic!("help opens its output") };
    for name in ["burst", "next-fork", "theme NAME", "stage"] {
        assert!(output.lines.iter().any(|line| line.starts_with(name)), "{name}");
    }
    user.press("Esc");
    enter(&mut user, "help legend");
    assert!(user.text().contains("legend: Explain the columns"));
    user.press("Esc ?");
    user.type_in("obse");
    assert!(user.text().contains(":observer"));
}

#[test]
fn a_name_shows_the_same_from_wherever_the_user_is() {
    let after = |lines: &str| {
        let mut user = User::conflict(LARGE);
        lines.split("; ").for_each(|line| enter(&mut user, line));
        user.text()
    };
    for (way, name) in [
        ("stage; stage", "stage"),
        ("stage; graph; stage", "stage"),
        ("trace; stage", "stage"),
        ("stage; overview", "overview"),
        ("stage; metrics; overview", "overview"),
        ("log", "logs"),
        ("stores", "store"),
    ] {
        assert_eq!(after(way), after(name), "{way}");
    }
    assert_ne!(after("stage"), after("overview"));
}

#[test]
fn pasted_lines_may_contain_screen_commands() {
    let mut user = User::new(LARGE);
    user.send(ScreenEvent::Paste("put x 1\rscreen debug\rput x 2\r".to_owned()));
    assert_eq!(user.shown(), Screen::Debug);
    assert_eq!(user.cluster.view().total().proposals, 2);
}

#[test]
fn custom_key_bindings_work_and_appear_in_hints() {
    let mut user = User::held(LARGE);
    let file = "normal x,Left step\nnormal none play\nnormal s show-store\nnormal none step-back\n\
                normal p pause-or-run\n\
                always F2 palette\nnormal none go-left\nprompt Ctrl-G back";
    // Left is available for `step` when `go-left` moves to another key.
    let file = format!("{file}\nnormal h go-left").replace("normal none go-left\n", "");
    user.app.settings_mut().keys = key_bindings().with_file(&file).expect("a file of keys");
    let before = user.cluster.view().log.len();
    user.press("x Left n");
    assert_eq!(user.cluster.view().log.len(), before + 2, "n has no binding");
    assert!(user.text().contains("[p] play"), "{}", user.text());
    user.press("s");
    assert_eq!(user.shown(), Screen::Store);
    user.press("i");
    assert!(user.text().contains("Ctrl-G pane"));
    user.press("C-g");
    assert_eq!(user.app.mode(), Mode::Normal);
    user.press("?");
    user.type_in("step");
    assert!(user.text().contains("x ←"), "{}", user.text());
    assert_eq!(
        user.app
            .context()
            .settings
            .keys
            .key(KeyContext::Always, &Action::Screen(ScreenAction::OpenPalette)),
        "F2"
    );
}

#[test]
fn the_copy_key_copies_the_selection() {
    let mut user = User::conflict(LARGE);
    // No message is deliverable, so the pane has no selection to copy.
    user.focus(PaneId::Messages);
    user.press("y");
    assert!(user.text().contains("nothing is selected here"), "{}", user.text());
    assert_eq!(user.effects, []);
    let step = user.panes().of::<TracePane>().list.selected_step(user.view()).unwrap();
    let events = TraceLine::texts(step);
    assert_eq!(copied(&mut user, "Tab y"), events);
    assert_eq!(copied(&mut user, "b y"), events.lines().last().unwrap());
    user.focus(PaneId::Instances);
    let instance = copied(&mut user, "k y");
    assert!(instance.starts_with("R0.0 put x 1\n  R0 executed slow"), "{instance}");
    assert_eq!(instance.lines().count(), 6);
    let replica = copied(&mut user, "BackTab y");
    assert!(replica.starts_with("R0 127.0.0.1:50051 up: "), "{replica}");
    let event = copied(&mut user, "2 g y");
    assert!(event.starts_with("#0 R0 "), "{event}");
    let order = copied(&mut user, "3 y");
    assert!(order.contains("put x") && order.contains("in one component with"), "{order}");
    let stores = copied(&mut user, "5 y");
    assert!(stores.starts_with("x\n  R0 "), "{stores}");
    assert!(copied(&mut user, "7 Right y").starts_with("R0→R2: no faults"));
    assert!(copied(&mut user, "8 y").contains("no violation found"));
    let answer = copied(&mut user, "1 w y");
    assert!(answer.contains("R0.0") && !answer.contains('\n'), "{answer}");
    user.press("Esc i");
    user.type_in("status");
    user.press("Enter");
    assert!(user.app.text_to_copy().unwrap().starts_with("R0"), "the output is copied unchanged");

    let mut user = User::held(LARGE);
    let message = copied(&mut user, "y");
    let first = user.panes().of::<DeliverablePane>().list.rows()[0];
    assert!(
        !message.is_empty() && user.panes().of::<DeliverablePane>().list.selected() == Some(first)
    );
    assert!(message.contains('→'), "{message}");
    assert!(copied(&mut user, "2 y").starts_with('#'));
}

#[test]
fn a_picture_is_saved_with_or_without_a_file_name() {
    let mut user = User::conflict(LARGE);
    user.press("C-s");
    user.press("? C-s Esc");
    assert_eq!(user.effects, [UiEffect::Save(Save::default()), UiEffect::Save(Save::default())]);
    for (line, file, replace) in
        [("save 'my screen.svg'", "my screen.svg", false), ("save! screen.TXT", "screen.TXT", true)]
    {
        enter(&mut user, line);
        let save = Save { file: Some(file.to_owned()), replace };
        assert_eq!(user.effects.pop(), Some(UiEffect::Save(save)));
        assert_eq!(user.app.mode(), Mode::Prompt, "more commands may follow");
    }
}

/// In every theme, the picture contains the whole text of the screen.
#[test]
fn a_picture_contains_the_whole_screen() {
    for theme in Theme::ALL {
        let mut user = User::with(ScriptedCluster::after(&["put '<&\">' 漢字", "settle"]), LARGE);
        user.app.settings_mut().theme = theme;
        user.press("5");
        let buffer = picture::of(&user.app);
        assert_eq!(buffer, user.buffer());
        let whole = text(&buffer);
        assert_eq!(picture::text(&buffer).trim_end(), whole.trim_end());
        let drawing = picture::svg(&buffer, theme);
        let document = roxmltree::Document::parse(&drawing).expect("XML");
        let words = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        let letters = |text: &str| text.chars().filter(|c| !c.is_whitespace()).collect::<String>();
        let texts = document.descendants().filter(|node| node.has_tag_name("text"));
        let drawn: String = texts.filter_map(|node| node.text()).collect();
        assert_eq!(letters(&drawn), letters(&whole));
        assert!(words(&whole).contains(&r#""<&\">""#.to_owned()));
        assert!(drawing.contains(&picture::frame(&buffer, theme)));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    /// After any sequence of screen commands, the screen can be drawn and saved.
    #[test]
    #[ignore = "long"]
    fn long_no_sequence_of_screen_commands_panics(
        commands in proptest::collection::vec(
            proptest::sample::select(bound_actions()),
            0..40,
        ),
        size in (0u16..160, 0u16..50),
        held in any::<bool>(),
    ) {
        let mut user = if held { User::held(size) } else { User::conflict(size) };
        for command in commands {
            user.send(ScreenEvent::Execute(command));
            let buffer = picture::of(&user.app);
            prop_assert_eq!(&buffer, &user.buffer());
            let drawing = picture::svg(&buffer, user.app.context().settings.theme);
            prop_assert!(roxmltree::Document::parse(&drawing).is_ok());
        }
    }
}

/// Returns the action of every default key.
fn bound_actions() -> Vec<Action> {
    let keys = key_bindings();
    let bindings = keys.contexts().into_iter().flat_map(|context| keys.of(context));
    bindings.map(|binding| binding.action.clone()).collect()
}

#[test]
fn the_export_command_takes_a_format_and_a_file() {
    let mut user = User::conflict(LARGE);
    let steps = user.view().log.len();
    let written = |target: Export, text| {
        let about = format!("{} ({steps} steps of main)", target.format.about());
        UiEffect::Write(ExportedFile { target, text, about, remark: None })
    };
    user.press("e");
    assert_eq!((user.app.mode(), user.app.prompt().text()), (Mode::Prompt, "export "));
    user.type_in("sv");
    user.press("Tab Enter");
    let format = Format::Svg;
    let export = Export { format: ExportFormat::View(format), file: None, replace: false };
    let text = epaxos_analysis::export::export(format, user.view());
    assert_eq!(user.effects.pop(), Some(written(export, text)));
    enter(&mut user, "export! dot ~/graph.dot");
    let file = Some("~/graph.dot".to_owned());
    let format = Format::Dot;
    let export = Export { format: ExportFormat::View(format), file, replace: true };
    let text = epaxos_analysis::export::export(format, user.view());
    assert_eq!(user.effects.pop(), Some(written(export, text)));
    enter(&mut user, "export png");
    assert!(user.text().contains("unknown format"), "{}", user.text());
}

//! Tests of the released parser of the prompt.

use super::*;
use crate::ids::Screen;
use crate::shell::exporting::{Export, ExportFormat};
use crate::theme::Theme;
use epaxos_core::export::Format;
use epaxos_protocol::id::ReplicaId;

fn parsed(line: &str) -> ScreenCommand {
    match parse(line) {
        Ok(Some(PromptLine::Screen(command))) => command,
        other => panic!("{line}: {other:?}"),
    }
}

fn error(line: &str) -> String {
    parse(line).expect_err(line)
}

/// Each name is a command of the screen, or a script command with the same effect.
#[test]
fn every_ui_command_can_be_typed() {
    let scripts = ScriptCommand::list();
    let scripts: Vec<String> = scripts.into_iter().map(|(name, _)| name).collect();
    for command in UiCommand::all() {
        match parse(command.name()) {
            Ok(Some(PromptLine::Screen(own))) => assert_eq!(own, ScreenCommand::Ui(command)),
            Ok(Some(PromptLine::Cluster(script))) => {
                assert!(
                    [UiCommand::Step, UiCommand::Round, UiCommand::Release].contains(&command),
                    "{script}"
                );
            }
            other => panic!("{command:?}: {other:?}"),
        }
    }
    for usage in usages() {
        assert!(!scripts.contains(&usage.name.to_owned()), "{}", usage.name);
    }
}

#[test]
fn the_script_language_takes_precedence() {
    for line in ["step 3", "drop kind=Commit", "why R0.0", "wake R1", "hold", "release"] {
        assert!(matches!(parse(line), Ok(Some(PromptLine::Cluster(_)))), "{line}");
    }
    assert_eq!(parse("# nothing"), Ok(None));
    assert!(error("drop R0").contains("R0"));
}

#[test]
fn arguments_are_parsed() {
    assert_eq!(parsed("screen space-time"), ScreenCommand::Ui(UiCommand::Show(Screen::SpaceTime)));
    assert_eq!(parsed("show Graph"), ScreenCommand::Ui(UiCommand::Show(Screen::Graph)));
    assert_eq!(parsed("observer R2"), ScreenCommand::Observe(Some(ReplicaId(2))));
    assert_eq!(parsed("observer all"), ScreenCommand::Observe(None));
    assert_eq!(parsed("theme contrast"), ScreenCommand::Theme(Theme::Contrast));
    assert_eq!(
        parsed("filter  key:x  !Commit"),
        ScreenCommand::Filter("key:x  !Commit".to_owned())
    );
    assert_eq!(parsed("filter"), ScreenCommand::Ui(UiCommand::OpenFilter));
    assert_eq!(parsed("speed slower"), ScreenCommand::Speed("slower".to_owned()));
    assert_eq!(
        [parsed("q"), parsed("quit")],
        [ScreenCommand::Ui(UiCommand::Quit), ScreenCommand::Ui(UiCommand::Quit)]
    );
    assert_eq!([parsed("QUIT"), parsed("Drop")], [parsed("quit"), parsed("drop")]);
    assert_eq!(parsed("drop"), ScreenCommand::Ui(UiCommand::Drop));
}

#[test]
fn errors_name_the_problem_and_the_alternatives() {
    assert_eq!(
        error("screen moon"),
        "unknown screen \"moon\"; use overview, space-time, graph, metrics, store, debug, \
         faults, checks"
    );
    assert_eq!(error("theme"), "theme needs a name; use dark, light, mono, contrast");
    assert_eq!(error("walk 3"), "walk takes no arguments; remove \"3\"");
    assert!(error("observer moon").contains("moon"));
    assert!(error("nonsense").contains("unknown command 'nonsense'"));
    let export = Export {
        format: ExportFormat::View(Format::Mermaid),
        file: Some("my run.mmd".to_owned()),
        replace: false,
    };
    assert_eq!(parsed("export mermaid 'my run.mmd'"), ScreenCommand::Export(export));
    assert_eq!(parsed("export"), ScreenCommand::Ui(UiCommand::Export));
    let format = error("export png");
    assert!(format.contains("\"png\"") && format.contains("shiviz, mermaid"), "{format}");
    assert_eq!(error("export! dot"), "export! dot needs the name of a file");
    assert_eq!(error("save picture.png"), "\"picture.png\" should end in .txt or .svg");
}

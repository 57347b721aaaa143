//! Tests of the actions that lines ask for, and of their errors.

use super::*;
use crate::cells::theme::Theme;
use crate::command::exporting::{Export, ExportFormat};
use crate::command::ids::Screen;
use crate::command::line::Line;
use crate::command::pane_key::PaneKey;
use epaxos_analysis::export::Format;
use epaxos_core::timeline::what_if::StepChange;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::ReplicaId;

fn parsed(line: &str) -> Action {
    Line::parse(line).expect(line).expect(line).action
}

fn error(line: &str) -> String {
    Line::parse(line).err().expect(line)
}

#[test]
fn the_script_language_takes_precedence() {
    for line in ["step 3", "drop kind=Commit", "why R0.0", "wake R1", "hold", "release"] {
        assert!(matches!(parsed(line), Action::Cluster(_)), "{line}");
    }
    assert!(Line::parse("# nothing").unwrap().is_none());
    assert!(error("drop R0").contains("R0"));
}

#[test]
fn commands_of_the_screen_read_their_arguments() {
    let export = Export {
        format: ExportFormat::View(Format::Mermaid),
        file: Some("my run.mmd".to_owned()),
        replace: false,
    };
    for (line, action) in [
        ("screen space-time", Action::Screen(ScreenAction::Show(Screen::SpaceTime))),
        ("show Graph", Action::Screen(ScreenAction::Show(Screen::Graph))),
        ("observer R2", ScreenAction::Observe(Some(ReplicaId(2))).into()),
        ("observer all", ScreenAction::Observe(None).into()),
        ("theme contrast", ScreenAction::Theme(Theme::Contrast).into()),
        ("filter  key:x  !Commit", ScreenAction::Filter("key:x !Commit".to_owned()).into()),
        ("filter", Action::Screen(ScreenAction::OpenFilter)),
        ("q", Action::Quit),
        ("QUIT", Action::Quit),
        ("Drop", Action::Pane(PaneKey::Drop)),
        ("export", ScreenAction::DraftExport.into()),
        ("export mermaid 'my run.mmd'", Action::Export(export, None)),
    ] {
        assert_eq!(parsed(line), action, "{line}");
    }
}

#[test]
fn errors_name_the_problem_and_the_alternatives() {
    assert_eq!(
        error("screen moon"),
        "unknown screen \"moon\"; use overview, space-time, graph, metrics, store, debug, \
         faults, checks"
    );
    assert_eq!(error("theme"), "theme needs a name; use dark, light, mono, contrast");
    assert_eq!(error("full 3"), "full takes no arguments; remove \"3\"");
    assert!(error("observer moon").contains("moon"));
    assert!(error("nonsense").contains("unknown command 'nonsense'"));
    let format = error("export png");
    assert!(format.contains("\"png\"") && format.contains("shiviz, mermaid"), "{format}");
    assert_eq!(error("export! dot"), "export! dot needs the name of a file");
    assert_eq!(
        error("save picture.png"),
        "\"picture.png\" should end in .json for the run, or in .txt or .svg for the screen"
    );
}

#[test]
fn commands_of_time_travel_read_their_arguments() {
    use PastAction::{Bookmark, GoTo, WhatIf};
    let put = vec![Operation::put("x", "2")];
    let changed = StepChange::Propose(put.clone());
    for (line, command) in [
        ("goto #12", GoTo(Destination::Step(12))),
        ("goto 12", GoTo(Destination::Step(12))),
        ("goto slow", GoTo(Destination::Bookmark("slow".to_owned()))),
        ("bookmark slow", Bookmark(Some("slow".to_owned()))),
        ("what-if #3 change \"put x 2\" as other", WhatIf(Some(3), changed, Some("other".into()))),
        ("what-if add 'put x 2' @R1", WhatIf(None, StepChange::Add(ReplicaId(1), put), None)),
        ("what-if crash R2", WhatIf(None, StepChange::Crash(Some(ReplicaId(2))), None)),
    ] {
        assert_eq!(parsed(line), Action::Past(command), "{line}");
    }
}

#[test]
fn errors_of_time_travel_name_the_problem() {
    assert_eq!(error("goto"), "goto needs a step or a bookmark; for example: goto #1");
    assert!(error("what-if explode").ends_with("for example: what-if #1 drop"));
    assert!(error("what-if add 'put x 2'").contains("@R1"));
    assert!(error("what-if change nonsense").contains("nonsense"));
    assert!(error("what-if many drop").contains("for example: what-if #1 drop"));
    for name in ["start", "now", "end", "12abc", "7", "'#3'"] {
        let error = error(&format!("bookmark {name}"));
        assert!(error.contains("another meaning in goto"), "{error}");
    }
    assert!(error("what-if #0 change 'put x 1 @R3'").starts_with("remove \"@R3\""));
    assert!(error("what-if add 'put x 1 @R3' @R1").starts_with("remove \"@R3\""));
}

//! The released parser of the prompt: commands of the script language, and commands of the screen. Its
//! enums cannot grow, so the table in `shell` wraps it, and has all newer commands.

use crate::command::UiCommand;
use crate::exporting::Export;
use crate::ids::Screen;
use crate::saving::Save;
use crate::theme::Theme;
use crate::timeline_command;
use crate::timeline_command::TimelineCommand;
use epaxos_core::lesson::{BUILT_IN, find_lesson};
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_core::script::typed::TypedLine;
use epaxos_protocol::id::{ParseIdError, ReplicaId};

pub use crate::retired::{explain, help, names, usages};
pub use crate::usage::CommandUsage;

/// A parsed line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PromptLine {
    /// A command for the cluster.
    Cluster(ScriptCommand),
    /// A command for the screen.
    Screen(ScreenCommand),
}

/// A command for the screen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScreenCommand {
    /// A command that a key can execute too.
    Ui(UiCommand),
    /// Show the instances as this replica sees them, or as all replicas together do.
    Observe(Option<ReplicaId>),
    /// Use this colour theme.
    Theme(Theme),
    /// Filter the list that has the focus.
    Filter(String),
    /// Play this number of steps per second, or `faster` or `slower` than so far.
    Speed(String),
    /// Save a picture of the screen.
    Save(Save),
    /// Go to another step, or work with branches.
    Time(TimelineCommand),
    /// Export the run.
    Export(Export),
    /// Explain this word.
    Glossary(String),
    /// Play the demo.
    Demo,
    /// Take the built-in lesson with this index, or list the lessons.
    Learn(Option<usize>),
    /// Replace the live cluster by an empty one.
    Reset,
}

/// Parses a line. Returns `None` for an empty line or a comment. The error is one sentence.
pub fn parse(line: &str) -> Result<Option<PromptLine>, String> {
    let line = line.trim();
    let (name, rest) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
    if let Some(parsed) = screen_command(&name.to_ascii_lowercase(), rest.trim()) {
        return parsed.map(|command| Some(PromptLine::Screen(command)));
    }
    let script = ScriptCommand::parse(line).map_err(|error| error.to_string());
    match (script, UiCommand::parse(&line.to_ascii_lowercase())) {
        // Without arguments, a name such as `drop` is incomplete in the script language. On the
        // screen, it applies to the selection.
        (Err(_), Some(command)) => Ok(Some(PromptLine::Screen(ScreenCommand::Ui(command)))),
        (script, _) => Ok(script?.map(PromptLine::Cluster)),
    }
}

/// Returns why a valid line may not do what the user means.
pub(crate) fn warning(line: &str) -> Option<String> {
    TypedLine::parse(line).ok()??.warning
}

/// Parses a command of the screen. Returns `None` for a command of the script language and for an
/// unknown name.
fn screen_command(name: &str, rest: &str) -> Option<Result<ScreenCommand, String>> {
    let parsed = match (name, rest) {
        ("q" | "exit", "") => Ok(ScreenCommand::Ui(UiCommand::Quit)),
        ("demo", "") => Ok(ScreenCommand::Demo),
        ("reset", "") => Ok(ScreenCommand::Reset),
        ("exit" | "demo" | "reset", rest) => Err(no_arguments(name, rest)),
        ("learn", "") => Ok(ScreenCommand::Learn(None)),
        ("learn", word) => parse_lesson(word).map(|index| ScreenCommand::Learn(Some(index))),
        ("screen" | "show", screen) => {
            parse_screen(screen).map(UiCommand::Show).map(ScreenCommand::Ui)
        }
        ("observer", replica) => parse_observer(replica).map(ScreenCommand::Observe),
        ("theme", theme) => parse_theme(theme).map(ScreenCommand::Theme),
        ("filter", text) if !text.is_empty() => Ok(ScreenCommand::Filter(text.to_owned())),
        ("glossary", word) => Ok(ScreenCommand::Glossary(word.to_owned())),
        ("speed", rate) => Ok(ScreenCommand::Speed(rate.to_owned())),
        ("save" | "save!", file) if !file.is_empty() => {
            Save::parse(file, name == "save!").map(ScreenCommand::Save)
        }
        ("export" | "export!", words) if !words.is_empty() => {
            Export::parse(words, name == "export!").map(ScreenCommand::Export)
        }
        ("export!", _) => {
            Err("export! needs a format and a file, such as dot graph.dot".to_owned())
        }
        ("save!", _) => Err("save! needs the name of a file, such as picture.svg".to_owned()),
        (name, rest) => {
            // Without arguments, the name is that of a key's command.
            let is_key_command = rest.is_empty() && UiCommand::parse(name).is_some();
            if let Some(parsed) = timeline_command::parse(name, rest).filter(|_| !is_key_command) {
                return Some(parsed.map(ScreenCommand::Time));
            }
            let command = UiCommand::parse(name)?;
            if ScriptCommand::list().iter().any(|(script, _)| script == name) {
                return None;
            }
            if rest.is_empty() {
                Ok(ScreenCommand::Ui(command))
            } else {
                Err(no_arguments(name, rest))
            }
        }
    };
    Some(parsed)
}

pub(crate) fn no_arguments(name: &str, rest: &str) -> String {
    format!("{name} takes no arguments; remove \"{rest}\"")
}

fn parse_lesson(word: &str) -> Result<usize, String> {
    find_lesson(&word.to_ascii_lowercase()).ok_or_else(|| unknown_lesson(word))
}

pub(crate) fn unknown_lesson(word: &str) -> String {
    format!("unknown lesson \"{word}\"; choose 1 to {}; learn lists them", BUILT_IN.len())
}

fn parse_screen(name: &str) -> Result<Screen, String> {
    Screen::parse(name).ok_or_else(|| unknown_screen(name))
}

pub(crate) fn unknown_screen(name: &str) -> String {
    unknown("screen", name, &Screen::ALL.map(|screen| screen.name().to_lowercase()))
}

fn parse_theme(name: &str) -> Result<Theme, String> {
    name.parse().map_err(|_| unknown("theme", name, &Theme::ALL.map(Theme::name)))
}

fn parse_observer(word: &str) -> Result<Option<ReplicaId>, String> {
    match word {
        "all" => Ok(None),
        "" => Err("observer needs a replica, such as R2, or all".to_owned()),
        word => word.parse().map(Some).map_err(|error: ParseIdError| error.to_string()),
    }
}

/// Returns the error for a missing or unknown name.
fn unknown<T: AsRef<str>>(what: &str, name: &str, names: &[T]) -> String {
    let names: Vec<&str> = names.iter().map(AsRef::as_ref).collect();
    let names = names.join(", ");
    match name {
        "" => format!("{what} needs a name; use {names}"),
        name => format!("unknown {what} \"{name}\"; use {names}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::exporting::ExportFormat;
    use epaxos_core::export::Format;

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
        assert_eq!(
            parsed("screen space-time"),
            ScreenCommand::Ui(UiCommand::Show(Screen::SpaceTime))
        );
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
}

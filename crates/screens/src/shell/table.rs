//! The table of all commands, by topic. The palette and `help` list them in this order.
//!
//! A row without `about` has the description of its script command, its usage or its key. A row without
//! `means` or `reads` goes to the released parser.

use crate::command::UiCommand;
use crate::prompt_command::PromptLine;
use crate::shell::arguments::{self as tab, Completer};
use crate::usage::CommandUsage;
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_core::script::words::StepCount;

/// What a line asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// A command of the released parsers.
    Released(PromptLine),
    /// Explain a command, a topic or a term. Without a name, show the overview.
    Help(String),
    /// Take the lesson or the challenge with this name. Without a name, list them.
    Learn(String),
    /// Show the screen or the pane with this name.
    Show(String),
    /// Send later proposals to this replica.
    Target(String),
    /// Go this many steps back in the lesson, or else in the run.
    Back(u32),
    /// Go on in the lesson or after the challenge. Elsewhere, execute this command.
    NextOr(ScriptCommand),
    /// Start the lesson or the challenge again.
    Again,
    /// Take the way on that the challenge offers, if it has the name of the row.
    Onward,
    /// Copy all wins as one text.
    HandIn,
}

/// A command.
pub struct Row {
    /// The name, with the arguments and the description if the row has its own.
    pub usage: CommandUsage,
    pub aliases: &'static [&'static str],
    pub syntax: Syntax,
    pub completer: Completer,
    pub needs: Needs,
    pub when: When,
}

/// How a line becomes an action.
#[derive(Clone, Copy, Debug)]
pub enum Syntax {
    Released,
    /// Another name for the command of a key.
    Key(UiCommand),
    /// A command without arguments.
    Bare(fn() -> Action),
    /// A command that reads the text after its name.
    Arguments(fn(&str) -> Result<Action, String>),
}

/// What a command needs from the front end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Needs {
    Nothing,
    /// A terminal or a web page.
    Screen,
    /// A terminal or the plain monitor.
    Process,
    Terminal,
    Page,
}

/// When a command has an effect. For the command of a key, its pane has a say too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum When {
    Always,
    /// Always, although it is a script command and the cluster may be read-only.
    EvenReadOnly,
    Running,
    Paused,
    Playing,
    Steppable,
    Previewable,
    Resettable,
    OwnReplicas,
    Breakpoint,
    HoldRule,
    HeldMessage,
    CutLink,
    CrashedReplica,
    Timer,
    Challenge,
    LessonOrChallenge,
}

/// The commands for one task.
pub struct Topic {
    /// The word after `help`. Several topics may share it.
    pub word: &'static str,
    pub heading: &'static str,
    pub rows: &'static [Row],
}

pub static TOPICS: &[Topic] = &[
    Topic { word: "data", heading: "Read and write", rows: DATA },
    Topic { word: "stepping", heading: "Step through messages", rows: STEPPING },
    Topic { word: "questions", heading: "Ask and inspect", rows: QUESTIONS },
    Topic { word: "breakpoints", heading: "Stop at an event", rows: BREAKPOINTS },
    Topic { word: "faults", heading: "Cause faults", rows: FAULTS },
    Topic { word: "membership", heading: "Change the cluster", rows: MEMBERSHIP },
    Topic { word: "past", heading: "Go back in time, and branch", rows: PAST },
    Topic { word: "learning", heading: "Take a lesson", rows: LEARNING },
    Topic { word: "views", heading: "Choose what you see", rows: VIEWS },
    Topic { word: "keys", heading: "Change a diagram or the log", rows: DIAGRAMS },
    Topic { word: "files", heading: "Save and share", rows: FILES },
    Topic { word: "monitor", heading: "Control the monitor", rows: MONITOR },
    Topic { word: "keys", heading: "Move", rows: MOVES },
    Topic { word: "keys", heading: "Edit the line", rows: EDITING },
];

/// The name of the row for a line that is only a replica, such as `@R3`.
pub const TARGET: &str = "@R";

const DATA: &[Row] = &[
    anywhere("put").also(&["set"]).tab(tab::put),
    anywhere("get").tab(tab::key),
    anywhere("del").also(&["delete"]).tab(tab::key),
    anywhere("cas").tab(tab::cas),
    anywhere("txn").tab(tab::txn),
    anywhere("list").tab(tab::list),
    anywhere("watch").tab(tab::watch).when(When::EvenReadOnly),
    anywhere("batch"),
    anywhere("burst").tab(tab::burst),
    anywhere("load").tab(tab::load),
    anywhere(TARGET)
        .about("", "Send later proposals to a replica, such as @R2")
        .reads(|replica| Ok(Action::Target(replica.to_owned()))),
];

const STEPPING: &[Row] = &[
    anywhere("slow").tab(|line| line.first_of(["400ms", "1s", "off"])),
    anywhere("pause").when(When::Running),
    anywhere("run").when(When::Paused),
    anywhere("pause-or-run"),
    anywhere("step").also(&["next move"]).tab(|line| line.first_of(["all"])).when(When::Steppable),
    anywhere("round").when(When::Steppable),
    anywhere("step-all"),
    on_screen("play"),
    on_screen("stop").about("", "Pause what is playing").key(UiCommand::Play).when(When::Playing),
    on_screen("speed")
        .about("STEPS", "Set the speed of recorded steps: per second, faster or slower")
        .tab(tab::speed),
    on_screen("faster"),
    on_screen("slower"),
    anywhere("preview").tab(tab::preview).when(When::Previewable),
    on_screen("open"),
    anywhere("deliver").tab(tab::messages).when(When::HeldMessage),
    anywhere("deliver all")
        .about("", "Deliver messages until none is left, as step all does")
        .means(|| Action::script(ScriptCommand::Step { count: StepCount::All }))
        .when(When::Steppable),
    anywhere("drop").tab(tab::messages).when(When::HeldMessage),
    anywhere("dup").tab(tab::dup).when(When::HeldMessage),
    on_screen("duplicate"),
    anywhere("hold").tab(tab::conditions),
    on_screen("hold-kind"),
    anywhere("release").tab(tab::release).when(When::HoldRule),
    anywhere("wake").tab(tab::replica).when(When::Timer),
    anywhere("clock").tab(tab::replica),
    anywhere("settle"),
    anywhere("sleep").tab(|line| line.first_of(["100ms", "1s"])),
];

const QUESTIONS: &[Row] = &[
    anywhere("why").tab(tab::why).when(When::EvenReadOnly),
    on_screen("follow-link"),
    anywhere("status").tab(|line| line.first_of(&line.known.instances)).when(When::EvenReadOnly),
    anywhere("order").when(When::EvenReadOnly),
    anywhere("glossary").about("[WORD]", "Explain a word, a column or a sign of the screen"),
    on_screen("explain-pane").also(&["legend"]),
    on_screen("observer")
        .about("R|all", "Show the instances as one replica sees them, or as all do")
        .tab(tab::observer),
    on_screen("next-observer"),
    anywhere("answered"),
];

const BREAKPOINTS: &[Row] = &[
    anywhere("break").tab(tab::event),
    anywhere("unbreak").tab(tab::event).when(When::Breakpoint),
    on_screen("until").tab(tab::goal),
    on_screen("find").tab(tab::goal),
    on_screen("cancel"),
];

const FAULTS: &[Row] = &[
    anywhere("crash").tab(tab::replica),
    anywhere("restart").tab(tab::replica).when(When::CrashedReplica),
    on_screen("crash-or-restart"),
    anywhere("partition").tab(tab::replicas),
    anywhere("heal").tab(tab::link),
    anywhere("heal-all").also(&["heal all"]),
    on_screen("heal-link"),
    anywhere("cut").tab(tab::link),
    on_screen("cut-both-ways"),
    anywhere("uncut").tab(tab::link).when(When::CutLink),
    anywhere("loss").tab(tab::loss),
    on_screen("lose-more"),
    anywhere("delay").tab(tab::delay),
    on_screen("delay-more"),
    on_screen("duplicate-more"),
    anywhere("unreachable").tab(tab::replicas),
    anywhere("reconnect").tab(tab::replicas),
    anywhere("seed"),
];

const MEMBERSHIP: &[Row] = &[
    anywhere("resize").tab(tab::size).when(When::OwnReplicas),
    anywhere("wipe").tab(tab::replica).when(When::OwnReplicas),
    anywhere("replace").tab(tab::replica).when(When::OwnReplicas),
    anywhere("topology").tab(tab::topology),
];

const PAST: &[Row] = &[
    anywhere("back")
        .also(&["rewind"])
        .about("[N]", "Go back one step, or N, in the lesson or in the run")
        .reads(back),
    anywhere("step-back").also(&["step back"]),
    anywhere("now").also(&["live", "back to live", "$"]),
    anywhere("start"),
    anywhere("goto").tab(|line| line.first_of(["start", "end", "now"])),
    anywhere("previous-action"),
    anywhere("next-action"),
    anywhere("previous-fork"),
    anywhere("next-fork"),
    anywhere("bookmark"),
    anywhere("branch"),
    anywhere("branches"),
    anywhere("switch"),
    anywhere("what-if").tab(tab::what_if),
    anywhere("compare"),
    anywhere("rename-branch"),
    anywhere("delete-branch"),
    only(Needs::Terminal, "run-live"),
];

const LEARNING: &[Row] = &[
    anywhere("learn")
        .also(&["challenge", "challenges", "tutorial"])
        .about("[N]", "List the lessons and challenges, or take one")
        .reads(|name| Ok(Action::Learn(name.to_owned())))
        .tab(tab::lesson),
    on_screen("demo").about("", "Watch a conflict, a crash and a recovery"),
    anywhere("next")
        .about("", "Go on in a lesson or after a challenge; elsewhere, step")
        .means(|| Action::NextOr(ScriptCommand::Step { count: StepCount::Some(1) })),
    anywhere("continue")
        .about("", "Go on in a lesson or after a challenge; elsewhere, run")
        .means(|| Action::NextOr(ScriptCommand::Run)),
    anywhere("again")
        .also(&["start again"])
        .about("", "Start the lesson or the challenge again")
        .means(|| Action::Again)
        .when(When::LessonOrChallenge),
    anywhere("undo")
        .about("", "Take back your last move in a challenge")
        .key(UiCommand::StepBack)
        .when(When::Challenge),
    onward("hint", "Get the next hint for the challenge"),
    onward("solution", "Watch the solution of the challenge, after its last hint"),
    onward("real rule", "Repeat your winning moves with the rule that was off"),
    onward("next challenge", "After a win, take the next unsolved challenge"),
    anywhere("hand in")
        .also(&["hand-in", "copy to hand in"])
        .about("", "Save and copy all your wins for your teacher")
        .means(|| Action::HandIn),
    anywhere("lesson")
        .also(&["back to the lesson"])
        .reads(|name| Ok(learn_or(UiCommand::Lesson, name)))
        .tab(tab::lesson),
    anywhere("lessons").also(&["all lessons"]).reads(|name| Ok(learn_or(UiCommand::Lessons, name))),
    anywhere("next-part"),
    anywhere("previous-part"),
    anywhere("answer-a").also(&["a"]),
    anywhere("answer-b").also(&["b"]),
    anywhere("answer-c").also(&["c"]),
    anywhere("answer-d").also(&["d"]),
    anywhere("answer-e").also(&["e"]),
];

const VIEWS: &[Row] = &[
    anywhere("screen")
        .also(&["show"])
        .about("NAME", "Go to a screen, or enlarge a pane, such as trace")
        .reads(|name| Ok(Action::Show(name.to_owned())))
        .tab(tab::screen),
    on_screen("present").also(&["stage"]),
    on_screen("show-overview"),
    on_screen("show-space-time"),
    anywhere("show-graph"),
    anywhere("show-metrics"),
    on_screen("show-store"),
    only(Needs::Terminal, "show-log"),
    on_screen("show-faults"),
    on_screen("show-checks"),
    on_screen("next-pane").also(&["next pane"]),
    on_screen("previous-pane"),
    on_screen("full"),
    on_screen("filter")
        .about("TEXT", "Filter the list that has the focus, or else the trace")
        .tab(tab::filter),
    on_screen("theme")
        .about("NAME", "Change the colours: dark, light, mono or contrast")
        .tab(tab::theme),
    on_screen("next-theme"),
];

const DIAGRAMS: &[Row] = &[
    on_screen("zoom-in"),
    on_screen("zoom-out"),
    on_screen("cone"),
    on_screen("fold"),
    on_screen("hide-lane"),
    on_screen("show-lanes"),
    on_screen("matrix"),
    on_screen("waiting"),
    on_screen("walk"),
    on_screen("walk-forward"),
    on_screen("walk-back"),
    only(Needs::Terminal, "log-up"),
    only(Needs::Terminal, "log-down"),
    only(Needs::Terminal, "log-left"),
    only(Needs::Terminal, "log-right"),
    only(Needs::Terminal, "log-minus"),
    only(Needs::Terminal, "log-plus"),
    only(Needs::Terminal, "log-hide"),
    only(Needs::Terminal, "log-focus"),
    only(Needs::Terminal, "log-off"),
    only(Needs::Terminal, "log-page-up"),
    only(Needs::Terminal, "log-page-down"),
    only(Needs::Terminal, "log-escape"),
];

const FILES: &[Row] = &[
    on_screen("copy"),
    on_screen("save").about("FILE", "Save the screen as text (.txt) or as a picture (.svg)"),
    only(Needs::Terminal, "save!").about("FILE", "Save the screen, and replace an existing file"),
    on_screen("export")
        .about("FORMAT [FILE]", "Export as html, space-time, history, script or another format")
        .tab(tab::format),
    only(Needs::Terminal, "export!")
        .about("FORMAT FILE", "Export, and replace an existing file")
        .tab(tab::format),
    anywhere("token"),
    only(Needs::Page, "share"),
];

const MONITOR: &[Row] = &[
    anywhere("help")
        .also(&["?"])
        .about("[NAME]", "Show the main commands, or explain a command, a topic or a term")
        .reads(|name| Ok(Action::Help(name.to_owned())))
        .when(When::EvenReadOnly),
    on_screen("palette"),
    on_screen("prompt"),
    on_screen("mouse"),
    only(Needs::Terminal, "redraw"),
    only(Needs::Terminal, "suspend"),
    on_screen("reset").about("", "Start again with a new, empty cluster").when(When::Resettable),
    only(Needs::Process, "quit").also(&["q"]),
    only(Needs::Process, "exit").about("", "Quit the monitor, as quit does"),
];

const MOVES: &[Row] = &[
    on_screen("go-up"),
    on_screen("go-down"),
    on_screen("go-left"),
    on_screen("go-right"),
    on_screen("go-page-up"),
    on_screen("go-page-down"),
    on_screen("go-half-up"),
    on_screen("go-half-down"),
    on_screen("go-top"),
    on_screen("go-bottom"),
    // Key files call it `back`.
    on_screen("close").key(UiCommand::Back),
];

const EDITING: &[Row] = &[
    on_screen("enter"),
    on_screen("complete"),
    on_screen("complete-back"),
    on_screen("history-back"),
    on_screen("history-forward"),
];

const fn only(needs: Needs, name: &'static str) -> Row {
    Row {
        usage: CommandUsage { name, arguments: "", about: "" },
        aliases: &[],
        syntax: Syntax::Released,
        completer: |_| Vec::new(),
        needs,
        when: When::Always,
    }
}

const fn anywhere(name: &'static str) -> Row {
    only(Needs::Nothing, name)
}

const fn on_screen(name: &'static str) -> Row {
    only(Needs::Screen, name)
}

const fn onward(name: &'static str, about: &'static str) -> Row {
    anywhere(name).about("", about).means(|| Action::Onward).when(When::Challenge)
}

fn back(count: &str) -> Result<Action, String> {
    match count.parse() {
        Ok(count @ 1..) => Ok(Action::Back(count)),
        _ if count.is_empty() => Ok(Action::Back(1)),
        _ if count.starts_with('#') => {
            Err(format!("back counts steps; did you mean goto {count}?"))
        }
        _ => Err(format!("\"{count}\" is not a number of steps, as in back 5")),
    }
}

fn learn_or(command: UiCommand, name: &str) -> Action {
    if name.is_empty() { Action::key(command) } else { Action::Learn(name.to_owned()) }
}
